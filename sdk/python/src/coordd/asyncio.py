"""The Locker for asyncio.

    from coordd.asyncio import Locker

    locker = Locker()
    async with locker.lock("wallet:1", wait=60) as held:
        await write(held.token)

The errors and the other classes are those of the package coordd.
"""

import asyncio
import inspect
from collections.abc import Awaitable, Callable, Iterable
from contextlib import AbstractAsyncContextManager
from types import TracebackType
from typing import Any

from . import _locker, _time
from ._claim import check_name, lock_claim, permit_claim
from ._errors import LockBusy
from ._hold import RELEASE_SECONDS
from ._locker import CLOSE_POLL_SECONDS, BaseLocker, Block, end_of_timeout, report
from ._once import Once, Outcome
from ._query import Holder, Query
from ._sleeper import STALL_SECONDS
from ._tasks import TaskSleeper, Watcher

__all__ = ["Held", "Locker"]


class Held(_locker.Held):
    """A coordd.Held whose wait_lost is awaited."""

    async def wait_lost(self, timeout: float | None = None) -> bool:  # type: ignore[override]
        """Returns True once the lock is lost or its block has ended, or False at the timeout.

        The task that has entered the block is cancelled at a loss instead, unless done was called.
        """
        hold, sleeper, until = self._block.hold, TaskSleeper(), end_of_timeout(timeout)
        try:
            hold.watchers.add(sleeper.wake)
            while not await sleeper.sleep(
                hold.is_over, min(until - _time.now(), hold.safe_seconds())
            ):
                if _time.now() >= until:
                    return False
            return True
        finally:
            hold.watchers.discard(sleeper.wake)


class Locker(BaseLocker):
    """Takes locks in one cluster. Create one for the whole program; it needs no closing.

    Tasks and event loops may share it, and it survives a fork. A thread of the package renews the
    locks, so a blocked event loop loses none.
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
    ) -> AbstractAsyncContextManager[Held, None]:
        """Holds a lock during an "async with" block, with the arguments of coordd.Locker.lock.

        A loss cancels the task that has entered the block, and the block then raises LockLost. If
        another task continues the block, as with a generator or an exit stack, call Held.check.
        Cancelling does not stop a thread, such as that of asyncio.to_thread, and the lock is
        released as soon as the block has ended.

        After Held.done, a loss cancels nothing. If the cancellation came first, it ends the block
        without an error.
        """
        return _TaskBlock(self, lock_claim(name, shared, wait, ttl, at_least, max_hold, meta))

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
    ) -> AbstractAsyncContextManager[Held, None]:
        """Holds one of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured.
        """
        return _TaskBlock(self, permit_claim(name, limit, wait, ttl, at_least, max_hold, meta))

    async def once(
        self,
        name: str,
        tick: str | int,
        work: Callable[[Held], Awaitable[object]],
        *,
        wait: float = 0,
        keep: float = 86_400,
        ttl: float = 30,
        max_hold: float | None = None,
        meta: str = "",
    ) -> Outcome:
        """Awaits work unless it has succeeded for this tick, as coordd.Locker.once describes.

        Work that has returned is marked even if the task is cancelled afterwards.
        """
        once = Once(name, tick, work, wait, keep, ttl, max_hold, meta)
        if not (await self._query(once.mark)).is_free:
            return Outcome.ALREADY_DONE
        block, held = _TaskBlock(self, once.claim), None
        try:
            async with block as held:
                if not (await self._query(once.mark)).is_free:
                    held.done()
                    return Outcome.ALREADY_DONE
                held.check()
                try:
                    if inspect.isawaitable(result := work(held)):
                        await result
                except asyncio.CancelledError:
                    if not (block.hold.is_done and block.watcher.stop_watching()):
                        raise
                sleeper = TaskSleeper()
                marker = once.finish(block.hold, sleeper.wake)
                await sleeper.sleep(marker.has_ended, once.claim.ttl + STALL_SECONDS)
                return Outcome.RAN
        except LockBusy:
            if held:  # the work has raised it
                raise
        mark = await self._query(once.mark)
        return Outcome.RUNNING_ELSEWHERE if mark.is_free else Outcome.ALREADY_DONE

    async def holder(self, name: str) -> Holder | None:
        """Returns the holder of a lock, as coordd.Locker.holder describes."""
        return (await self._query(check_name(name))).holder

    async def close(self) -> None:
        """Ends all waits and refuses later calls, as coordd.Locker.close describes."""
        has_closed = self._begin_close()
        while not has_closed():
            await asyncio.sleep(CLOSE_POLL_SECONDS)

    async def _query(self, name: str) -> Query:
        sleeper = TaskSleeper()
        query = Query(self._engine(), name, sleeper.wake)
        try:
            query.start()
            await sleeper.wait_for_engine(query.is_answered, 0)
        finally:
            query.end()
        return query


class _TaskBlock(Block):
    async def __aenter__(self) -> Held:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("a lock must be taken inside a task")
        watcher = Watcher(task)
        hold = self._prepare(watcher.wake)
        self.watcher = watcher
        try:
            hold.start()
            await watcher.wait_for_engine(hold.can_enter, hold.claim.wait)
            watcher.watch(hold)
            return Held(self)
        except BaseException as error:
            self._end()
            if not isinstance(error, GeneratorExit):  # a coroutine that is closed cannot wait
                await watcher.sleep(hold.has_ended, RELEASE_SECONDS)
            raise

    # Type checkers must not assume that every exception may end here.
    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> Any:  # noqa: ANN401
        try:
            loss = self.hold.loss_to_raise()
        finally:
            self._end()
        is_ours = self.watcher.stop_watching() and isinstance(error, asyncio.CancelledError)
        if not isinstance(error, GeneratorExit):
            await self.watcher.sleep(self.hold.has_ended, RELEASE_SECONDS)
        report(loss, None if is_ours else error)
        return is_ours
