"""The Locker for threads."""

import math
import queue
import sys
import threading
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from functools import partial
from types import TracebackType

from . import _time
from ._engine import is_engine_thread
from ._hold import RELEASE_SECONDS, Claim
from ._locker import BaseLocker, Block, Held, lock_claim, permit_claim, report


class Locker(BaseLocker):
    """Takes locks in one cluster. Create one for the whole program; it needs no closing.

    Threads may share it, and it survives a fork. The child sees its parent's locks as lost.
    """

    def lock(
        self, name: str, *, wait: float, ttl: float = 30, shared: bool = False, at_least: float = 0
    ) -> AbstractContextManager[Held, None]:
        """Holds a lock during a "with" block, and renews it. It is not reentrant.

        All times are in seconds. wait is how long to queue, from 0 to math.inf; the cluster has 5 s
        more to answer. ttl, from 0.5 to one day, is how long the lock outlives a crash. Shared
        holders exclude only exclusive ones. at_least, up to one day, keeps the lock taken for that
        long after the grant, so that a scheduled job runs once.

        Entering the block can raise LockBusy, Unavailable, Misconfigured or LockLost. A loss does
        not stop the thread, so call Held.check between steps. Leaving the block waits up to 2 s for
        the release, and raises LockLost if the lock was lost. If the block has raised an error
        itself, that error is raised, with the loss as its context.
        """
        return _ThreadBlock(self, lock_claim(name, shared, wait, ttl, at_least))

    def permit(
        self, name: str, limit: int, *, wait: float, ttl: float = 30, at_least: float = 0
    ) -> AbstractContextManager[Held, None]:
        """Holds one of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured.
        """
        return _ThreadBlock(self, permit_claim(name, limit, wait, ttl, at_least))


class _ThreadBlock(Block):
    def __init__(self, locker: BaseLocker, claim: Claim) -> None:
        super().__init__(locker, claim)
        # Unlike an Event, this queue has no mutex that an interrupt could leave locked.
        self._wakeups: queue.SimpleQueue[None] = queue.SimpleQueue()

    def __enter__(self) -> Held:
        hold = self._prepare(partial(self._wakeups.put, None))
        try:
            hold.start()
            self._sleep_until(hold.can_enter)
            return Held(self)
        except BaseException:
            self._leave()
            raise

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        try:
            loss = self.hold.loss()
        finally:
            self._leave()
        report(loss, error)

    def _leave(self) -> None:
        try:
            self.hold.end()
        except BaseException:  # from a signal handler
            self.hold.end()
            raise
        # Daemon threads have stopped during finalization, and an engine cannot wait for itself.
        if not sys.is_finalizing() and not is_engine_thread():
            self._sleep_until(self.hold.has_ended, _time.now() + RELEASE_SECONDS)

    def _sleep_until(self, condition: Callable[[], bool], until: float = math.inf) -> None:
        # The main thread wakes for signals that did not interrupt it. If thousands of other threads
        # woke too, their competition for the GIL would starve the renewals.
        is_main = threading.get_ident() == threading.main_thread().ident
        while not condition() and (left := until - _time.now()) > 0:
            seconds = min(left, _time.TICK_SECONDS) if is_main else left
            with suppress(queue.Empty):
                self._wakeups.get(timeout=seconds if seconds < math.inf else None)
