"""What the result of a user's function says about its work."""

from types import AsyncGeneratorType, GeneratorType

# Other iterators, such as the cursor of a database, are results of work that has run.
_NOT_STARTED = (GeneratorType, AsyncGeneratorType, map, filter)


def check_started(result: object) -> object:
    """Returns the result, unless it only describes work."""
    if isinstance(result, _NOT_STARTED):
        kind = type(result).__name__
        raise TypeError(
            f"the function has returned a lazy result ({kind}), so its work has not run"
        )
    return result
