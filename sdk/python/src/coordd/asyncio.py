"""The Locker for asyncio.

    from coordd.asyncio import Locker

    locker = Locker()
    async with locker.lock("wallet:1", wait=60) as held:
        await write(held.token)

The errors and Held are those of the package coordd.
"""

import asyncio
import sys
import weakref
from collections import deque
from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from types import TracebackType

from ._engine import log
from ._hold import Hold, State
from ._locker import BaseLocker, Block, Held, lock_claim, permit_claim, report

__all__ = ["Locker"]


class Locker(BaseLocker):
    """Takes locks in one cluster. Create one for the whole program; it needs no closing.

    Tasks and event loops may share it, and it survives a fork. A thread of the package renews the
    locks, so a blocked event loop loses none.
    """

    def lock(
        self, name: str, *, wait: float, ttl: float = 30, shared: bool = False, at_least: float = 0
    ) -> AbstractAsyncContextManager[Held, None]:
        """Holds a lock during an "async with" block, with the arguments of coordd.Locker.lock.

        A loss cancels the task that has entered the block, and the block then raises LockLost. If
        another task continues the block, as with a generator or an exit stack, call Held.check.
        Cancelling does not stop a thread, such as that of asyncio.to_thread, and the lock is
        released as soon as the block has ended.
        """
        return _TaskBlock(self, lock_claim(name, shared, wait, ttl, at_least))

    def permit(
        self, name: str, limit: int, *, wait: float, ttl: float = 30, at_least: float = 0
    ) -> AbstractAsyncContextManager[Held, None]:
        """Holds one of the limit permits of a semaphore, as lock holds a lock.

        All callers must give the same limit, from 1 to 65,535, or they get Misconfigured.
        """
        return _TaskBlock(self, permit_claim(name, limit, wait, ttl, at_least))


class _TaskBlock(Block):
    async def __aenter__(self) -> Held:
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("a lock must be taken inside a task")
        watcher = self._watcher = _Watcher(task)
        hold = self._prepare(watcher.wake)
        try:
            hold.start()
            await watcher.sleep_until(hold.can_enter)
            watcher.watch(hold)
            return Held(self)
        except BaseException as error:
            hold.end()
            if not isinstance(error, GeneratorExit):  # a coroutine that is closed cannot wait
                await watcher.sleep_until(hold.has_ended)
            raise

    async def __aexit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        try:
            loss = self.hold.loss()
        finally:
            self.hold.end()
        was_cancelled_by_loss = self._watcher.stop_watching()
        if not isinstance(error, GeneratorExit):
            await self._watcher.sleep_until(self.hold.has_ended)
        if was_cancelled_by_loss and isinstance(error, asyncio.CancelledError):
            error = None
        report(loss, error)


class _Watcher:
    """Brings the changes of a hold to its task.

    The engine refers to it. So it must not keep the task or the block alive, or Python would never
    close an abandoned generator.
    """

    def __init__(self, task: "asyncio.Task[object]") -> None:
        self._task, self._loop = weakref.ref(task), task.get_loop()
        self._sleeper: asyncio.Future[None] | None = None
        self._hold: Hold | None = None  # while the block runs
        self._has_cancelled = False
        if sys.version_info >= (3, 11):
            self._earlier_cancels = task.cancelling()

    def wake(self) -> None:
        loop = self._loop
        (_calls.get(loop) or _calls.setdefault(loop, _Calls())).add(loop, self._on_change)

    async def sleep_until(self, condition: Callable[[], bool]) -> None:
        self._loop = asyncio.get_running_loop()  # a block may end on another loop than it began on
        while not condition():
            self._sleeper = self._loop.create_future()
            try:
                await self._sleeper
            finally:
                self._sleeper = None

    def watch(self, hold: Hold) -> None:
        self._hold = hold
        if task := self._task():
            task.add_done_callback(self._on_task_done)

    def stop_watching(self) -> bool:
        """Returns whether only a loss has cancelled the task."""
        self._hold = None
        if not (task := self._task()):
            return False
        task.remove_done_callback(self._on_task_done)
        if sys.version_info >= (3, 11):
            return self._has_cancelled and task.uncancel() <= self._earlier_cancels
        else:
            return self._has_cancelled

    def _on_change(self) -> None:
        if self._sleeper and not self._sleeper.done():
            self._sleeper.set_result(None)
        elif self._hold and self._hold.loss() and not self._has_cancelled:
            task = self._task()
            self._has_cancelled = task is not None and task.cancel()

    def _on_task_done(self, _: object) -> None:
        if self._hold and self._hold.state is State.ENTERED:
            log.warning(
                "the task that took the lock with token %d has ended before its block, so a loss "
                "cancels nothing; call held.check() in the block",
                self._hold.token,
            )


class _Calls:
    """Wakes an event loop once for many calls. Its socket also carries signals, and holds few."""

    def __init__(self) -> None:
        self._waiting: deque[Callable[[], None]] = deque()
        self._is_scheduled = False

    def add(self, loop: asyncio.AbstractEventLoop, call: Callable[[], None]) -> None:
        self._waiting.append(call)
        if not self._is_scheduled or loop.is_closed():
            self._is_scheduled = True
            try:
                loop.call_soon_threadsafe(self._run)
            except RuntimeError:  # the event loop is closed
                self._waiting.clear()

    def _run(self) -> None:
        self._is_scheduled = False
        while self._waiting:
            self._waiting.popleft()()


_calls: weakref.WeakKeyDictionary[asyncio.AbstractEventLoop, _Calls] = weakref.WeakKeyDictionary()
