"""The Locker for threads."""

import inspect
import sys
import threading
from collections.abc import Callable, Iterable
from concurrent.futures import Future
from contextlib import AbstractContextManager
from contextvars import copy_context
from types import TracebackType

from ._call import RELEASE_SECONDS
from ._caller import Steps
from ._claim import Claim, check_name, lock_claim, permit_claim
from ._engine import can_sleep
from ._errors import Unavailable
from ._held import Held
from ._locker import BaseLocker
from ._once import Body, Once, Outcome, Tick
from ._query import Holder
from ._results import check_started
from ._sleeper import ThreadSleeper, complete, poll, stall_error, stall_limits
from ._statement import Statement, report
from ._thread_pool import Pool, use_partition

_ASYNC_FUNCTION = "the function is async, so it needs coordd.asyncio.Locker"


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
        return _With(self, lock_claim(name, shared, wait, ttl, at_least, max_hold, meta))

    def permit(
        self,
        name: str,
        limit: int,
        weight: int = 1,
        *,
        wait: float,
        ttl: float = 30,
        at_least: float = 0,
        max_hold: float | None = None,
        meta: str = "",
    ) -> AbstractContextManager[Held, None]:
        """Holds weight of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured. weight
        is from 1 to limit. Calls are served in order, so a light one does not pass a heavy one.
        """
        return _With(self, permit_claim(name, limit, weight, wait, ttl, at_least, max_hold, meta))

    def once(
        self,
        name: str,
        tick: Tick,
        work: Callable[[Held], object],
        *,
        wait: float = 0,
        keep: float | None = None,
        ttl: float = 30,
        max_hold: float | None = None,
        meta: str = "",
    ) -> Outcome:
        """Calls work under the lock name, unless this run of a scheduled job has succeeded.

        tick identifies the run by its scheduled time, such as by its date. A plain number is a tick
        too. With a Period or a timedelta instead, successful calls begin at least half a period
        apart. That suits work for which any call will do, such as a clean-up.

        The work must commit before it returns, so never call once inside a transaction. A Future
        that it returns is waited for, and a generator raises TypeError. Work that returns or calls
        Held.done marks its run for keep seconds, from 0.5 to 400 days. The default is 26 hours;
        keep must outlast the schedule's step. Work that raises or loses its lock before that marks
        nothing, and its error is raised. A crash between the commit and the mark repeats the work.
        So does an outage of more than ttl seconds there, which is logged.

        The other arguments and the errors are those of lock, except that a taken lock gives
        Outcome.RUNNING_ELSEWHERE. Pass wait, so that this call takes over if that run fails.
        """
        once = Once(self, name, tick, work, wait, keep, ttl, max_hold, meta)
        try:
            return complete(once.run())
        except _WorkStopped as stopped:
            raise stopped.args[0]  # noqa: B904 - the loss may be in the context

    def holder(self, name: str) -> Holder | None:
        """Returns the holder of a lock, or the first of several, or None if it has no holder.

        The holder may have changed when the call returns. The cluster has 5 s to answer. It can
        raise Unavailable, Misconfigured or LockerClosed, and needs the permission lock.info.
        """
        return complete(self._read(check_name(name))).holder

    def pool(self, name: str, *, partitions: int) -> Pool:
        """Returns the worker pool of this name. It sends no request.

        partitions, from 1 to 65,536, must be the same in all programs, and cannot be changed later.
        """
        return self._pool(Pool, name, partitions)

    def close(self) -> None:
        """Ends all waits with LockerClosed, and makes later calls fail with it.

        Running blocks keep their locks until they end. It waits up to 2 s for the waits to leave
        their queues. Workers leave as by Pool.leave, and it waits up to 25 s for all of them,
        except for those whose leave or close has timed out before. It returns at once where
        Pool.leave does. The threads and connections of the Locker end with its last block. It may
        be repeated, and a signal handler may call it.
        """
        poll(self._begin_close())

    def _sleeper(self) -> ThreadSleeper:
        return ThreadSleeper()

    def _runner(self) -> int:
        return threading.get_ident()

    def _waiters(self) -> set[int]:
        return {threading.get_ident()}

    def _spawn(
        self, name: str, steps: Steps, on_cancelled: Callable[[], None] | None = None
    ) -> Callable[[], object]:
        def run() -> None:
            complete(steps())

        try:
            threading.Thread(target=run, name=name, daemon=True, context=copy_context()).start()
        except RuntimeError as error:
            raise Unavailable(f"cannot start a thread for {name}: {error}") from error
        return lambda: None

    def _is_failure(self, error: BaseException) -> bool:
        return not sys.is_finalizing()

    _use = staticmethod(use_partition)

    async def _call(self, function: Callable[..., object], *arguments: object) -> object:
        try:
            result = function(*arguments)
            while isinstance(result, Future):
                result = result.result()
        except StopIteration as error:
            raise _WorkStopped(error) from None
        if inspect.isawaitable(result):
            raise TypeError(_ASYNC_FUNCTION)
        return check_started(result)

    async def _evaluate(self, function: Callable[..., object], *arguments: object) -> object:
        if inspect.iscoroutine(result := function(*arguments)):
            raise TypeError(_ASYNC_FUNCTION)
        return result

    async def _hold(self, claim: Claim, body: Body, work: Callable[..., object]) -> None:
        async def run_work() -> None:
            await self._call(work, held)

        with _With(self, claim) as held:
            await body(held, run_work)


class _WorkStopped(Exception):
    """Carries the work's StopIteration, which a coroutine would turn into a RuntimeError."""


class _With(Statement):
    def __enter__(self) -> Held:
        sleeper = ThreadSleeper()
        acquire = self._prepare(sleeper.wake)
        self._sleeper = sleeper
        try:
            acquire.start()
            first, second = stall_limits(acquire.claim.wait)
            if not (
                sleeper.block(acquire.can_enter, first) or sleeper.block(acquire.can_enter, second)
            ):
                raise stall_error()
            assert acquire.block
            return Held(acquire.block, self)
        except BaseException:
            self._leave()
            raise

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        try:
            loss = self._loss_to_raise()
        finally:
            self._leave()
        report(loss, error)

    def _leave(self) -> None:
        try:
            self._end()
        except BaseException:  # from a signal handler
            self._end()
            raise
        if can_sleep():
            self._sleeper.block(self._acquire.has_ended, RELEASE_SECONDS)
