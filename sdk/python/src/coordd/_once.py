"""The steps of Locker.once, for threads and for asyncio."""

import enum
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from typing import Protocol

from . import _time
from ._claim import DAY, Claim, check_name, check_seconds, lock_claim
from ._errors import AlreadyDone, LockBusy
from ._held import Held
from ._resp import Command
from ._sleeper import STALL_SECONDS, Sleeper

_SEPARATOR = "#once:"
_MAX_SECONDS = 400 * DAY  # of a period, and of keep


class Outcome(enum.Enum):
    """The result of Locker.once."""

    RAN = "ran"
    """This call has done the work."""
    ALREADY_DONE = "already-done"
    """Another call has done the work of this run."""
    RUNNING_ELSEWHERE = "running-elsewhere"
    """This run is not done, and the job's lock is held, possibly for another run. Try again."""


@dataclass(frozen=True, init=False)
class Period:
    """Makes successful calls begin at least half of this time apart; 1 second to 400 days."""

    seconds: float

    def __init__(self, seconds: float | timedelta) -> None:
        if isinstance(seconds, timedelta):
            seconds = seconds.total_seconds()
        object.__setattr__(self, "seconds", check_seconds("a period", seconds, 1, _MAX_SECONDS))


type Tick = str | int | Period | timedelta
type Work = Callable[[], Awaitable[None]]
type Body = Callable[[Held, Work], Awaitable[None]]


class Caller(Protocol):
    """What a Locker does for the steps."""

    def _sleeper(self) -> Sleeper: ...
    async def _hold(self, claim: Claim, body: Body, work: Callable[..., object]) -> None:
        """Runs body in a "with" statement, and gives it a function that runs the user's work."""


class Once:
    """One call of Locker.once. The constructor checks its arguments."""

    def __init__(
        self,
        caller: Caller,
        name: str,
        tick: Tick,
        work: Callable[..., object],
        wait: float,
        keep: float | None,
        ttl: float,
        max_hold: float | None,
        meta: str,
    ) -> None:
        called_at = _time.now()
        if not callable(work):
            raise TypeError("work must be a function")
        self._caller, self._work = caller, work
        self._claim = claim = lock_claim(check_name(name), False, wait, ttl, 0, max_hold, meta)
        claim.run = _run_options(name, tick)
        if keep is not None:
            keep = check_seconds("keep", keep, most=_MAX_SECONDS)
            claim.run = (*claim.run, "KEEP", round(keep * 1000))
        claim.command = (*claim.command, *claim.run)
        claim.called_at = called_at if claim.run[0] == "PERIOD" else None
        self._is_entered = False

    async def run(self) -> Outcome:
        try:
            await self._caller._hold(self._claim, self._run_under_lock, self._work)
        except AlreadyDone:
            return Outcome.ALREADY_DONE
        except LockBusy:
            if self._is_entered:  # the work has raised it
                raise
            return Outcome.RUNNING_ELSEWHERE
        return Outcome.RAN

    async def _run_under_lock(self, held: Held, work: Work) -> None:
        self._is_entered, block = True, held._block
        await work()
        if loss := block.loss_to_raise():
            raise loss
        block.is_done = block.needs_mark = True
        sleeper = self._caller._sleeper()
        block.watchers.add(sleeper.wake)
        block.end()
        limit = self._claim.ttl + STALL_SECONDS
        await sleeper.sleep(lambda: not block.needs_mark or block.has_ended(), limit)


def _run_options(name: str, tick: Tick) -> Command:
    if isinstance(tick, timedelta):
        tick = Period(tick)
    if isinstance(tick, Period):
        return ("PERIOD", round(tick.seconds * 1000))
    if isinstance(tick, int) and not isinstance(tick, bool):
        tick = str(int(tick))
    if not isinstance(tick, str):
        raise TypeError("tick must be a str, an int, a Period or a timedelta")
    if not tick or _SEPARATOR in tick:
        raise ValueError(f"tick must not be empty, or contain {_SEPARATOR!r}")
    check_name(name + _SEPARATOR + tick, f"the mark NAME{_SEPARATOR}TICK")
    return ("TICK", tick)
