"""The steps of Locker.once, for threads and for asyncio."""

import enum
from collections.abc import Awaitable, Callable
from typing import Protocol

from ._claim import Claim, check_name, check_seconds, lock_claim
from ._errors import LockBusy
from ._held import Held
from ._marker import Marker
from ._query import Query
from ._sleeper import STALL_SECONDS, Sleeper

_SEPARATOR = "#once:"


class Outcome(enum.Enum):
    """The result of Locker.once."""

    RAN = "ran"
    """This call has done the work."""
    ALREADY_DONE = "already-done"
    """An earlier call has done the work of this tick."""
    RUNNING_ELSEWHERE = "running-elsewhere"
    """The job's lock is taken, and the tick is not done. Its holder may fail, so try again."""


type Work = Callable[[], Awaitable[None]]
type Body = Callable[[Held, Work], Awaitable[None]]


class Caller(Protocol):
    """What a Locker does for the steps."""

    def _sleeper(self) -> Sleeper: ...
    async def _read(self, name: str) -> Query: ...
    async def _hold(self, claim: Claim, body: Body, work: Callable[..., object]) -> None:
        """Runs body in a "with" statement, and gives it a function that runs the user's work."""


class Once:
    """One call of Locker.once. The constructor checks its arguments."""

    def __init__(
        self,
        caller: Caller,
        name: str,
        tick: str | int,
        work: Callable[..., object],
        wait: float,
        keep: float,
        ttl: float,
        max_hold: float | None,
        meta: str,
    ) -> None:
        if isinstance(tick, int) and not isinstance(tick, bool):
            tick = str(int(tick))
        if not isinstance(tick, str):
            raise TypeError("tick must be a str or an int")
        if not tick or _SEPARATOR in tick:
            raise ValueError(f"tick must not be empty, or contain {_SEPARATOR!r}")
        if not callable(work):
            raise TypeError("work must be a function")
        self._caller, self._work = caller, work
        self._job = lock_claim(check_name(name), False, wait, ttl, 0, max_hold, meta)
        mark = check_name(name + _SEPARATOR + tick, f"the mark NAME{_SEPARATOR}TICK")
        self._mark = lock_claim(mark, False, 0, ttl, check_seconds("keep", keep), None, "")
        self._mark.is_mark = True
        self._is_entered = False
        self._outcome: Outcome | None = None

    async def run(self) -> Outcome:
        if await self._is_marked():
            return Outcome.ALREADY_DONE
        try:
            await self._caller._hold(self._job, self._run_under_lock, self._work)
        except LockBusy:
            if self._is_entered:  # the work has raised it
                raise
        if self._outcome:
            return self._outcome
        return Outcome.ALREADY_DONE if await self._is_marked() else Outcome.RUNNING_ELSEWHERE

    async def _run_under_lock(self, held: Held, work: Work) -> None:
        self._is_entered = True
        if await self._is_marked():
            held.done()
            self._outcome = Outcome.ALREADY_DONE
            return
        held.check()
        await work()
        if loss := held._block.loss_to_raise():
            raise loss
        held.done()
        sleeper = self._caller._sleeper()
        marker = Marker(held._block, self._mark, sleeper.wake)
        marker.start()
        self._outcome = Outcome.RAN
        await sleeper.sleep(marker.has_ended, self._mark.ttl + STALL_SECONDS)

    async def _is_marked(self) -> bool:
        return not (await self._caller._read(self._mark.names[0])).is_free
