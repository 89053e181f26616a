"""What the steps of Pool.run need of the Locker for threads, or of that for asyncio."""

from collections.abc import Callable, Coroutine
from typing import Any, Protocol

from ._partition import Partition, Use
from ._sleeper import Sleeper

type Steps = Callable[[], Coroutine[Any, Any, None]]
type Body = Callable[[Partition], Coroutine[Any, Any, None]]


class Caller(Protocol):
    def _sleeper(self) -> Sleeper: ...

    def _runner(self) -> int:
        """Identifies the current thread or task."""

    async def _call(self, function: Callable[..., object], *arguments: object) -> object:
        """Calls the function, and also waits for a future that it returns."""

    async def _evaluate(self, function: Callable[..., object], *arguments: object) -> object:
        """Calls the function for its result, which may be any object."""

    def _spawn(
        self, name: str, steps: Steps, on_cancelled: Callable[[], None] | None = None
    ) -> Callable[[], object]:
        """Runs steps on a new thread or task, in a copy of the current context.

        The result cancels them, if that is possible.
        """

    def _is_failure(self, error: BaseException) -> bool:
        """Reports whether the error is a function's own, and does not end its thread or task."""

    async def _use(self, use: Use, body: Body) -> None:
        """Runs body as a block on the partition, unless the use may not begin."""
