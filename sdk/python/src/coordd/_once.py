"""One call of Locker.once: its lock, and the mark that says that its work has succeeded."""

import enum
from collections.abc import Callable

from . import _time
from ._claim import Claim, check_name, check_seconds, lock_claim
from ._errors import CoorddError, LockBusy, LockLost, Unavailable
from ._hold import Hold
from ._loop import Timer

_SEPARATOR = "#once:"


class Outcome(enum.Enum):
    """The result of Locker.once."""

    RAN = "ran"
    """This call has done the work."""
    ALREADY_DONE = "already-done"
    """An earlier call has done the work of this tick."""
    RUNNING_ELSEWHERE = "running-elsewhere"
    """The job's lock is taken, and the tick is not done. Its holder may fail, so try again."""


class Once:
    """Checks the arguments. claim is that of the job's lock, and mark is the name of the mark."""

    def __init__(
        self,
        name: str,
        tick: str | int,
        work: object,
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
        self.claim = lock_claim(check_name(name), False, wait, ttl, 0, max_hold, meta)
        self.mark = check_name(name + _SEPARATOR + tick, f"the mark NAME{_SEPARATOR}TICK")
        self._mark_claim = lock_claim(
            self.mark, False, 0, ttl, check_seconds("keep", keep), None, ""
        )
        self._mark_claim.is_mark = True

    def finish(self, job: Hold, wake: Callable[[], None]) -> Marker:
        """Starts to mark the work that has returned, or raises the loss of its lock."""
        if loss := job.loss_to_raise():
            raise loss
        job.is_done = True
        marker = Marker(job, self._mark_claim, wake)
        job.engine.loop.post(marker.start)
        return marker


class Marker:
    """Sets a mark on the engine's thread, where no interrupt or cancellation reaches it."""

    def __init__(self, job: Hold, claim: Claim, wake: Callable[[], None]) -> None:
        self._engine, self._job, self._claim, self._wake = job.engine, job, claim, wake
        self._until = _time.now() + claim.ttl
        self._failures = 0
        self._has_ended = False
        self._attempt: Hold | None = None
        self._timer = Timer(self._engine.loop, self.start)

    def has_ended(self) -> bool:
        return self._has_ended or self._engine.is_inherited()

    def start(self) -> None:
        self._engine.marking.add(self._job)
        self._attempt = Hold(self._engine, self._claim, lambda: self._engine.loop.post(self._check))
        self._attempt.start()

    def _check(self) -> None:
        if not (attempt := self._attempt):
            return
        try:
            if not attempt.can_enter():
                return
        except LockBusy, LockLost:
            pass  # the mark outlasts the hold that has set it
        except CoorddError as error:
            if isinstance(error, Unavailable) and _time.now() < self._until:
                self._attempt, self._failures = None, self._failures + 1
                self._timer.set(_time.now() + _time.pause_after(self._failures))
                return
            self._engine.warn(f"finished work could not be marked, and may run again: {error}")
        attempt.end()
        self._timer.stop()
        self._attempt, self._has_ended = None, True
        self._job.on_marked()
        self._wake()
