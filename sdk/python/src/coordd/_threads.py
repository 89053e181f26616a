"""The Locker for threads."""

import inspect
import time
from collections.abc import Callable, Iterable
from contextlib import AbstractContextManager, suppress
from types import TracebackType

from ._claim import check_name, lock_claim, permit_claim
from ._errors import LockBusy
from ._hold import RELEASE_SECONDS
from ._locker import CLOSE_POLL_SECONDS, BaseLocker, Block, Held, can_wait, report
from ._once import Once, Outcome
from ._query import Holder, Query
from ._sleeper import STALL_SECONDS, Sleeper


class Locker(BaseLocker):
    """Takes locks in one cluster. Create one for the whole program; it needs no closing.

    Threads may share it, and it survives a fork. The child sees its parent's locks as lost.
    """

    def lock(
        self,
        name: str | Iterable[str],
        *,
        wait: float,
        ttl: float = 30,
        shared: bool = False,
        at_least: float = 0,
        max_hold: float | None = None,
        meta: str = "",
    ) -> AbstractContextManager[Held, None]:
        """Holds a lock during a "with" block, and renews it. It is not reentrant.

        name may be a list of up to 1,000 distinct names, which are taken together with one token.
        That needs the permission lock.macquire, and cannot be shared.

        All times are in seconds. wait is how long to queue, from 0 to math.inf; the cluster has 5 s
        more to answer. ttl, from 0.5 to one day, is how long the lock outlives a crash. Shared
        holders exclude only exclusive ones. at_least, up to one day, keeps the lock taken for that
        long after the grant, even if the work fails. max_hold, from 0.5 to one day, frees the lock
        of work that hangs; the holder sees the loss up to a fifth of that time earlier. meta, of up
        to 1,024 bytes, is published for Locker.holder.

        Entering the block can raise LockBusy, Unavailable, Misconfigured, LockerClosed or LockLost.
        A loss does not stop the thread, so call Held.check between steps. Leaving the block waits
        up to 2 s for the release, and raises LockLost if the lock was lost, unless Held.done was
        called. If the block has raised an error itself, that error is raised, with the loss as its
        context.
        """
        return _ThreadBlock(self, lock_claim(name, shared, wait, ttl, at_least, max_hold, meta))

    def permit(
        self,
        name: str,
        limit: int,
        *,
        wait: float,
        ttl: float = 30,
        at_least: float = 0,
        max_hold: float | None = None,
        meta: str = "",
    ) -> AbstractContextManager[Held, None]:
        """Holds one of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured.
        """
        return _ThreadBlock(self, permit_claim(name, limit, wait, ttl, at_least, max_hold, meta))

    def once(
        self,
        name: str,
        tick: str | int,
        work: Callable[[Held], object],
        *,
        wait: float = 0,
        keep: float = 86_400,
        ttl: float = 30,
        max_hold: float | None = None,
        meta: str = "",
    ) -> Outcome:
        """Calls work under the lock name, unless it has succeeded for this tick in any process.

        tick identifies one run of a scheduled job, such as its date. Work that returns marks its
        tick with the lock NAME#once:TICK, which lasts for keep seconds, from 0.5 to one day. Work
        that raises, or loses its lock without Held.done, marks nothing, and its error is raised. A
        crash between the work and the mark repeats the work. So does an outage of more than ttl
        seconds there, which is logged.

        The other arguments and the errors are those of lock, except that a taken lock gives
        Outcome.RUNNING_ELSEWHERE. The user also needs the permission lock.info.
        """
        once = Once(name, tick, work, wait, keep, ttl, max_hold, meta)
        if not self._query(once.mark).is_free:
            return Outcome.ALREADY_DONE
        block, held = _ThreadBlock(self, once.claim), None
        try:
            with block as held:
                if not self._query(once.mark).is_free:
                    held.done()
                    return Outcome.ALREADY_DONE
                held.check()
                if inspect.isawaitable(work(held)):
                    raise TypeError("work is async, so it needs coordd.asyncio.Locker")
                sleeper = Sleeper()
                marker = once.finish(block.hold, sleeper.wake)
                sleeper.sleep(marker.has_ended, once.claim.ttl + STALL_SECONDS)
                return Outcome.RAN
        except LockBusy:
            if held:  # the work has raised it
                raise
        return Outcome.RUNNING_ELSEWHERE if self._query(once.mark).is_free else Outcome.ALREADY_DONE

    def holder(self, name: str) -> Holder | None:
        """Returns the holder of a lock, or the first of several, or None if it has no holder.

        The holder may have changed when the call returns. The cluster has 5 s to answer. It can
        raise Unavailable, Misconfigured or LockerClosed, and needs the permission lock.info.
        """
        return self._query(check_name(name)).holder

    def close(self) -> None:
        """Ends all waits with LockerClosed, and makes later calls fail with it.

        Running blocks keep their locks until they end. It waits up to 2 s for the waits to leave
        their queues. It may be repeated, and a signal handler may call it.
        """
        has_closed = self._begin_close()
        # gevent and eventlet run signal handlers in their hub, which refuses to sleep.
        with suppress(AssertionError, RuntimeError):
            while not has_closed():
                time.sleep(CLOSE_POLL_SECONDS)

    def _query(self, name: str) -> Query:
        sleeper = Sleeper()
        query = Query(self._engine(), name, sleeper.wake)
        try:
            query.start()
            sleeper.wait_for_engine(query.is_answered, 0)
        finally:
            query.end()
        return query


class _ThreadBlock(Block):
    def __enter__(self) -> Held:
        sleeper = Sleeper()
        hold = self._prepare(sleeper.wake)
        self._sleeper = sleeper
        try:
            hold.start()
            sleeper.wait_for_engine(hold.can_enter, hold.claim.wait)
            return Held(self)
        except BaseException:
            self._leave()
            raise

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        try:
            loss = self.hold.loss_to_raise()
        finally:
            self._leave()
        report(loss, error)

    def _leave(self) -> None:
        try:
            self._end()
        except BaseException:  # from a signal handler
            self._end()
            raise
        if can_wait():
            self._sleeper.sleep(self.hold.has_ended, RELEASE_SECONDS)
