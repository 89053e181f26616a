"""Lets a caller sleep until the engine wakes it.

The steps that threads and tasks share are coroutines that take a Sleeper. A thread's Sleeper blocks
instead of suspending, so a thread runs those steps with complete, and needs no event loop.
"""

import queue
import threading
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any, Protocol, cast

from . import _time
from ._claim import DAY
from ._errors import Unavailable

# An engine that runs ends every call well within this time after its wait.
STALL_SECONDS = 10.0
POLL_SECONDS = 0.005

type Condition = Callable[[], bool]


class Sleeper(Protocol):
    @property
    def wake(self) -> Callable[[], None]:
        """Makes sleep test its condition. Any thread may call it."""

    async def sleep(self, condition: Condition, seconds: float) -> bool:
        """Returns True once the condition holds, or False after the time."""


def stall_limits(wait: float) -> tuple[float, float]:
    """Returns the sleeps after which a call that may queue for wait seconds must have ended.

    The whole process may be paused during the first. The second then still leaves the engine the
    time for a last answer and a close.
    """
    return wait + 0.2 * STALL_SECONDS, 0.8 * STALL_SECONDS


def stall_error() -> Unavailable:
    return Unavailable("the thread of the package does not respond; does a finalizer block it?")


async def wait_for_engine(sleeper: Sleeper, condition: Condition, wait: float) -> None:
    first, second = stall_limits(wait)
    if not (await sleeper.sleep(condition, first) or await sleeper.sleep(condition, second)):
        raise stall_error()


class ThreadSleeper:
    def __init__(self) -> None:
        # Unlike an Event, this queue has no mutex that an interrupt could leave locked.
        self._wakeups: queue.SimpleQueue[None] = queue.SimpleQueue()
        self.wake: Callable[[], None] = partial(self._wakeups.put, None)

    async def sleep(self, condition: Condition, seconds: float) -> bool:
        return self.block(condition, seconds)

    def block(self, condition: Condition, seconds: float) -> bool:
        until = _time.now() + seconds
        # The main thread wakes for signals that did not interrupt it. If thousands of other threads
        # woke too, their competition for the GIL would starve the renewals.
        is_main = threading.get_ident() == threading.main_thread().ident
        while not condition():
            if (left := until - _time.now()) <= 0:
                return False
            try:  # noqa: SIM105 - suppress is slow, and this runs twice for each lock
                self._wakeups.get(timeout=min(left, _time.TICK_SECONDS if is_main else DAY))
            except queue.Empty:
                pass
        return True


def poll(condition: Condition) -> None:
    """Blocks until the condition holds. A signal handler may call it."""
    # gevent and eventlet run signal handlers in their hub, which refuses to sleep.
    with suppress(AssertionError, RuntimeError):
        while not condition():
            time.sleep(POLL_SECONDS)


def complete[T](steps: Coroutine[Any, Any, T]) -> T:
    """Runs steps that sleep only with a ThreadSleeper, and returns their result."""
    try:
        steps.send(None)
    except StopIteration as end:
        return cast(T, end.value)
    raise AssertionError("the steps of a thread were suspended")
