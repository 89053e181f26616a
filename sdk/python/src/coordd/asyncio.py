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
from concurrent.futures import Future
from contextlib import AbstractAsyncContextManager
from types import TracebackType
from typing import Any

from . import _held
from ._caller import Steps
from ._claim import Claim, check_name, lock_claim, permit_claim
from ._locker import BaseLocker
from ._once import Body, Once, Outcome, Tick
from ._query import Holder
from ._results import check_started
from ._sleeper import wait_for_engine
from ._statement import Statement, report
from ._task_pool import Partition, Pool, use_partition
from ._tasks import TaskSleeper, Watcher, poll

__all__ = ["Held", "Locker", "Partition", "Pool"]

_tasks: set[asyncio.Task[None]] = set()  # an event loop has only weak references to them


class Held(_held.Held):
    """A coordd.Held whose wait_lost is awaited."""

    async def wait_lost(self, timeout: float | None = None) -> bool:  # type: ignore[override]
        """Returns True once the lock is lost or its block has ended, or False at the timeout.

        The task that has entered the block is cancelled at a loss instead, unless done was called.
        """
        return await _held.wait_until_over(self._block, TaskSleeper(), timeout)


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
        return _AsyncWith(self, lock_claim(name, shared, wait, ttl, at_least, max_hold, meta))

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
    ) -> AbstractAsyncContextManager[Held, None]:
        """Holds weight of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured. weight
        is from 1 to limit. Calls are served in order, so a light one does not pass a heavy one.
        """
        return _AsyncWith(
            self, permit_claim(name, limit, weight, wait, ttl, at_least, max_hold, meta)
        )

    async def once(
        self,
        name: str,
        tick: Tick,
        work: Callable[[Held], Awaitable[object]],
        *,
        wait: float = 0,
        keep: float | None = None,
        ttl: float = 30,
        max_hold: float | None = None,
        meta: str = "",
    ) -> Outcome:
        """Awaits work unless this run has succeeded, as coordd.Locker.once describes.

        The work must commit before it returns. A task or a future that it returns is awaited too.
        Work that has returned is marked even if the task is cancelled afterwards.
        """
        return await Once(self, name, tick, work, wait, keep, ttl, max_hold, meta).run()

    async def holder(self, name: str) -> Holder | None:
        """Returns the holder of a lock, as coordd.Locker.holder describes."""
        return (await self._read(check_name(name))).holder

    def pool(self, name: str, *, partitions: int) -> Pool:
        """Returns the worker pool of this name. It sends no request.

        partitions, from 1 to 65,536, must be the same in all programs, and cannot be changed later.
        """
        return self._pool(Pool, name, partitions)

    async def close(self) -> None:
        """Ends all waits and refuses later calls, as coordd.Locker.close describes."""
        await poll(self._begin_close())

    def _sleeper(self) -> TaskSleeper:
        return TaskSleeper()

    def _runner(self) -> int:
        return id(asyncio.current_task())

    def _waiters(self) -> set[int]:
        # A context would not tell a task that a function awaits from one that it has only started.
        waiters, graphs = set[int](), [asyncio.capture_call_graph()]
        while graphs:
            if graph := graphs.pop():
                waiters.add(id(graph.future))
                graphs += graph.awaited_by
        return waiters

    def _spawn(
        self, name: str, steps: Steps, on_cancelled: Callable[[], None] | None = None
    ) -> Callable[[], object]:
        def on_done(task: asyncio.Task[None]) -> None:
            _tasks.discard(task)
            if on_cancelled and task.cancelled():  # possibly before its first step
                on_cancelled()

        _tasks.add(task := asyncio.create_task(steps(), name=name))
        task.add_done_callback(on_done)
        return task.cancel

    def _is_failure(self, error: BaseException) -> bool:
        if isinstance(error, asyncio.CancelledError):  # it may be that of another task or future
            return (task := asyncio.current_task()) is not None and not task.cancelling()
        return isinstance(error, Exception)

    _use = staticmethod(use_partition)

    async def _call(self, function: Callable[..., object], *arguments: object) -> object:
        result = function(*arguments)
        while isinstance(result, Future) or inspect.isawaitable(result):
            awaited = asyncio.wrap_future(result) if isinstance(result, Future) else result
            if (result := await awaited) is awaited:  # as the rows of some ORMs are
                break
        return check_started(result)

    async def _evaluate(self, function: Callable[..., object], *arguments: object) -> object:
        result = function(*arguments)
        return await result if inspect.isawaitable(result) else result

    async def _hold(self, claim: Claim, body: Body, work: Callable[..., object]) -> None:
        async def run_work() -> None:
            try:
                await self._call(work, held)
            except asyncio.CancelledError:
                # Work that is done is marked, although a loss has cancelled it.
                if not (held._block.is_done and statement.watcher.stop_watching()):
                    raise

        statement = _AsyncWith(self, claim)
        async with statement as held:
            await body(held, run_work)


class _AsyncWith(Statement):
    async def __aenter__(self) -> Held:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("a lock must be taken inside a task")
        watcher = Watcher(task)
        acquire = self._prepare(watcher.wake)
        self.watcher = watcher
        try:
            acquire.start()
            await wait_for_engine(watcher, acquire.can_enter, acquire.claim.wait)
            assert acquire.block
            watcher.watch(acquire.block)
            return Held(acquire.block, self)
        except BaseException as error:
            self._end()
            await watcher.wait_for_end(acquire.has_ended, error)
            raise

    # Type checkers must not assume that every exception may end here.
    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> Any:  # noqa: ANN401
        try:
            loss = self._loss_to_raise()
        finally:
            self._end()
        is_ours = self.watcher.stop_watching() and isinstance(error, asyncio.CancelledError)
        await self.watcher.wait_for_end(self._acquire.has_ended, error)
        report(loss, None if is_ours else error)
        return is_ours
