"""The pool of the Locker for asyncio."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager
from types import TracebackType
from typing import Any

from . import _partition
from ._caller import Body
from ._errors import LockLost
from ._hand_over import HAND_OVER_SECONDS
from ._hash import Key, partition_of
from ._held import wait_until_over
from ._partition import Use
from ._pool import BasePool, Serving
from ._statement import report
from ._table import Route
from ._tasks import TaskSleeper, Watcher, poll
from ._worker import Options


class Partition(_partition.Partition):
    """A coordd.Partition whose wait_moving is awaited."""

    _statement: _AsyncWith

    async def wait_moving(self, timeout: float | None = None) -> bool:  # type: ignore[override]
        """Returns True once the partition must move or is lost, or False at the timeout.

        It lets other tasks run, even with a timeout of 0. A loss cancels the task of the function
        or the block, unless it is waiting here.
        """
        use, watcher = self._use, self._statement.watcher
        if not watcher.is_current():
            return await _wait_moving(use, timeout)
        use.is_done, is_over = True, False
        try:
            is_over = await _wait_moving(use, timeout)
            return is_over
        finally:
            use.is_done = is_over and use.loss() is not None
            watcher.look()  # it has ignored what happened meanwhile


async def _wait_moving(use: Use, timeout: float | None) -> bool:
    await asyncio.sleep(0)
    return await wait_until_over(use, TaskSleeper(), timeout)


class Pool(BasePool):
    """Divides keys among workers, so that each has one owner. Tasks and loops may share it."""

    async def run(
        self,
        work: Callable[[Partition], Awaitable[object]] | None = None,
        *,
        id: str,
        address: str = "",
        load: Callable[[Partition], Awaitable[object]] | None = None,
        save: Callable[[Partition], Awaitable[object]] | None = None,
        healthy: Callable[[], object] | None = None,
        ttl: float = 10,
    ) -> None:
        """Works in the pool until leave or Locker.close, as coordd.Pool.run describes.

        Each partition has a task, so their number is not limited. A loss cancels that task. healthy
        may be async, and is then cancelled after 5 s. If run is cancelled, it first hands all
        partitions over.
        """
        await self._run(Options(id, address, ttl, work, load, save, healthy))

    async def leave(self, timeout: float = HAND_OVER_SECONDS) -> bool:
        """Hands all partitions over, so that run returns, as coordd.Pool.leave describes.

        It does not wait in a task that a function or a block of this pool awaits, as with gather.
        """
        if not self._worker():
            await asyncio.sleep(0)  # a task that has just been created for run begins now
        hand_over = self._begin_leave(timeout)
        await poll(hand_over.is_over)
        return hand_over.is_complete()

    def serve(self, key: Key) -> AbstractAsyncContextManager[Partition, None]:
        """Runs an "async with" block if this worker owns the key, as coordd.Pool.serve describes.

        A loss cancels the task that has entered the block, and the block then raises LockLost.
        """
        return _Serve(self, partition_of(key, self._partitions))

    async def owner(self, key: Key, *, newer_than: Route | None = None, wait: float = 5) -> Route:
        """Returns the owner of a key, as coordd.Pool.owner describes."""
        return await self._owner(partition_of(key, self._partitions), newer_than, wait)


class _AsyncWith(Serving):
    def enter(self, use: Use | None) -> Partition | None:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("a key must be served inside a task")
        if not self._begin(use, id(task)):
            return None
        self.watcher = watcher = Watcher(task)
        self._use.watchers.add(watcher.wake)
        watcher.watch(self._use)
        if self._use.grant.loss:  # it has come before the watcher
            watcher.wake()
        return Partition(self._use, self)

    # Type checkers must not assume that every exception may end here.
    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> Any:  # noqa: ANN401
        self._use.watchers.discard(self.watcher.wake)
        loss = self._end()
        is_ours = self.watcher.stop_watching() and isinstance(error, asyncio.CancelledError)
        self.watcher.stop_timer()
        report(loss, None if is_ours else error)
        return is_ours


class _Serve(_AsyncWith):
    def __init__(self, pool: Pool, number: int) -> None:
        super().__init__()
        self._pool, self._number = pool, number

    async def __aenter__(self) -> Partition:
        grant = self._pool._grant(self._number)
        if not grant or grant.is_moving or not grant.is_loaded:
            grant = await self._pool._await_load(self._number)
        return self.enter(Use(grant) if grant else None) or await self._pool._refuse(self._number)


class _Function(_AsyncWith):
    def __init__(self, use: Use) -> None:
        super().__init__()
        self._use = use

    async def __aenter__(self) -> Partition:
        if part := self.enter(self._use):
            return part
        raise LockLost(f"the partition {self._use.grant.name} has moved before its function began")


async def use_partition(use: Use, body: Body) -> None:
    async with _Function(use) as part:
        await body(part)
