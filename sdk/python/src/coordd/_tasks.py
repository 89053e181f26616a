"""Brings the changes on the engine's thread to the tasks of asyncio."""

import asyncio
import math
import weakref
from collections import deque
from collections.abc import Callable
from contextvars import Context

from . import _time
from ._block import Block
from ._call import RELEASE_SECONDS
from ._events import log
from ._partition import Use
from ._sleeper import POLL_SECONDS

_MIN_DELAY = 0.001  # an event loop may round a shorter one to zero
_SHORT_HOLD_SECONDS = 1.0


class TaskSleeper:
    """Lets a task sleep until the engine wakes it."""

    _keeps_timer = False  # from one sleep to the next

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._future: asyncio.Future[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._due = math.inf  # of the timer, on the event loop's clock

    def wake(self) -> None:
        loop = self._loop
        (_calls.get(loop) or _calls.setdefault(loop, _Calls())).add(loop, self._on_change)

    async def sleep(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Returns True once the condition holds, or False after the time."""
        if (loop := asyncio.get_running_loop()) is not self._loop:  # a block may change its loop
            self.stop_timer()
            self._loop = loop
        until = _time.now() + seconds
        try:
            while not condition():
                if (left := until - _time.now()) <= 0:
                    return False
                self._future = loop.create_future()
                self._wake_within(left)
                await self._future
            return True
        finally:
            self._future = None
            if not self._keeps_timer:
                self.stop_timer()

    def stop_timer(self) -> None:
        if self._timer:
            self._timer.cancel()
        self._timer, self._due = None, math.inf

    def _wake_within(self, seconds: float) -> None:
        """Keeps a timer that is due earlier, because a new one costs more than an early wakeup."""
        if (due := self._loop.time() + max(seconds, _MIN_DELAY)) < self._due:
            self.stop_timer()
            # Even a cancelled timer keeps its context, which must not be that of a request.
            self._timer = self._loop.call_at(due, self._on_timer, context=Context())
            self._due = due

    def _on_timer(self) -> None:
        self._timer, self._due = None, math.inf
        self._on_change()

    def _on_change(self) -> None:
        if self._future and not self._future.done():
            self._future.set_result(None)


async def poll(condition: Callable[[], bool]) -> None:
    while not condition():
        await asyncio.sleep(POLL_SECONDS)


class Watcher(TaskSleeper):
    """Also cancels the task of a block at a loss.

    The engine refers to it. So it must not keep the task or the statement alive, or Python would
    never close an abandoned generator.
    """

    _keeps_timer = True

    def __init__(self, task: asyncio.Task[object]) -> None:
        super().__init__()
        self._task = weakref.ref(task)
        self._block: Block | Use | None = None  # while the block runs
        self._has_cancelled = False
        self._earlier_cancels = task.cancelling()
        self._wake_within(_SHORT_HOLD_SECONDS)  # one timer then serves all steps of a short hold

    def watch(self, block: Block | Use) -> None:
        self._block = block
        self._wake_within(block.safe_seconds())  # in case the engine is stalled
        if task := self._task():
            task.add_done_callback(self._on_task_done)

    def is_current(self) -> bool:
        """Reports whether the caller is the task that a loss cancels."""
        return self._task() is asyncio.current_task()

    def look(self) -> None:
        """Looks for a loss now."""
        self._on_change()

    def stop_watching(self) -> bool:
        """Returns whether only a loss has cancelled the task. A repetition returns False."""
        has_cancelled, self._has_cancelled, self._block = self._has_cancelled, False, None
        if not (task := self._task()):
            return False
        task.remove_done_callback(self._on_task_done)
        return has_cancelled and task.uncancel() <= self._earlier_cancels

    async def wait_for_end(
        self, has_ended: Callable[[], bool], error: BaseException | None
    ) -> None:
        """Is the last step of a statement that ends with this error."""
        try:
            if not isinstance(error, GeneratorExit):  # a coroutine that is closed cannot wait
                await self.sleep(has_ended, RELEASE_SECONDS)
        finally:
            self.stop_timer()

    def _on_change(self) -> None:
        super()._on_change()
        block = self._block
        if not block or block.is_left or block.is_done or self._has_cancelled:
            return
        if block.loss():
            task = self._task()
            self._has_cancelled = task is not None and task.cancel()
        else:
            self._wake_within(block.safe_seconds())

    def _on_task_done(self, _: object) -> None:
        if self._block and not self._block.is_left:
            log.warning(
                "the task that took the lock with token %d has ended before its block, so a loss "
                "cancels nothing; call held.check() in the block",
                self._block.token,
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
