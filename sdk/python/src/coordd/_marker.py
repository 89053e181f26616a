"""Sets the mark of a finished tick on the engine's thread, where no interrupt reaches it."""

from collections.abc import Callable
from functools import partial

from . import _time
from ._acquire import Acquire
from ._block import Block
from ._call import Call
from ._claim import Claim
from ._errors import CoorddError, LockBusy, LockLost, Unavailable
from ._loop import Timer


class Marker(Call):
    """Keeps the lock of the job until the mark is set, for up to a TTL. Then it calls wake."""

    def __init__(self, job: Block, claim: Claim, wake: Callable[[], None]) -> None:
        self._engine, self._job, self._claim, self._wake = job.engine, job, claim, wake
        self._until = _time.now() + claim.ttl
        self._failures = 0
        self._has_ended = False
        self._attempt: Acquire | None = None
        self._timer = Timer(self._engine.loop, self._try)

    # The caller's methods.

    def start(self) -> None:
        self._engine.loop.post(self._start)

    def has_ended(self) -> bool:
        return self._has_ended or self._engine.is_inherited()

    def delays_exit(self) -> bool:
        return True

    # The other methods run on the engine's thread.

    def abandon(self) -> None:
        self._wake()

    def _start(self) -> None:
        self._engine.add(self)
        self._job.pin()
        self._try()

    def _try(self) -> None:
        wake = partial(self._engine.loop.post, self._check)
        self._attempt = Acquire(self._job.spares, self._claim, wake)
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
        self._job.unpin()
        self._engine.remove(self)
        self._wake()
