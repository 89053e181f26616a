"""Prints the public names of the package for sdk/check-names.

Each line is one promise, so that a compatible change only adds lines.
"""

import importlib
import inspect
import pkgutil
from collections.abc import Callable, Iterator
from types import ModuleType

import coordd
import coordd.asyncio

CREATED_BY_THE_PACKAGE = (coordd.Held, coordd.Partition, coordd.Pool, coordd.asyncio.Pool)


def module_names(module: ModuleType) -> Iterator[str]:
    for name, value in vars(module).items():
        defined_here = getattr(value, "__module__", None) == module.__name__
        if name in module.__all__ or (defined_here and not name.startswith("_")):
            path = f"{module.__name__}.{name}"
            yield path
            if inspect.isclass(value):
                yield from class_names(path, value)
            elif callable(value):
                yield from parameters(path, value)


def class_names(path: str, cls: type) -> Iterator[str]:
    for base in cls.__mro__:
        if base is not cls and issubclass(base, Exception):
            yield f"{path} extends {base.__name__}"
        if not base.__module__.startswith("coordd"):
            continue
        for name in {*vars(base), *inspect.get_annotations(base)}:
            member = getattr(cls, name, None)
            if name == "__init__" and not issubclass(cls, CREATED_BY_THE_PACKAGE):
                yield from parameters(path, member)
            elif not name.startswith("_"):
                yield f"{path}.{name}"
                if callable(member):
                    yield from parameters(f"{path}.{name}", member)


def parameters(path: str, function: Callable[..., object]) -> Iterator[str]:
    for position, parameter in enumerate(inspect.signature(function).parameters.values()):
        if parameter.name == "self":
            continue
        name = f"{path}({parameter.name})"
        if parameter.kind in (parameter.POSITIONAL_ONLY, parameter.POSITIONAL_OR_KEYWORD):
            yield f"{name} at position {position}"
        if parameter.kind is not parameter.POSITIONAL_ONLY:
            yield f"{name} by keyword"
        if parameter.default is not parameter.empty:
            yield f"{name} defaults to {parameter.default!r}"


if __name__ == "__main__":
    public = [each.name for each in pkgutil.iter_modules(coordd.__path__) if each.name[0] != "_"]
    for module in (coordd, *(importlib.import_module(f"coordd.{name}") for name in public)):
        print(*module_names(module), sep="\n")
