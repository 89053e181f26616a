"""Lets a thread of the caller sleep until the engine wakes it."""

import queue
import threading
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from . import _time
from ._claim import DAY
from ._errors import Unavailable
from ._hold import ANSWER_SECONDS, RELEASE_SECONDS

# An engine that runs ends every call within this time after its wait. The caller allows it twice,
# because the whole process may have been paused during the first.
STALL_SECONDS = ANSWER_SECONDS + RELEASE_SECONDS + 1


def stall_error() -> Unavailable:
    return Unavailable("the thread of the package does not respond; does a finalizer block it?")


class Sleeper:
    def __init__(self) -> None:
        # Unlike an Event, this queue has no mutex that an interrupt could leave locked.
        self._wakeups: queue.SimpleQueue[None] = queue.SimpleQueue()
        self.wake: Callable[[], None] = partial(self._wakeups.put, None)

    def sleep(self, condition: Callable[[], bool], seconds: float) -> bool:
        """Returns True once the condition holds, or False after the time."""
        until = _time.now() + seconds
        # The main thread wakes for signals that did not interrupt it. If thousands of other threads
        # woke too, their competition for the GIL would starve the renewals.
        is_main = threading.get_ident() == threading.main_thread().ident
        while not condition():
            if (left := until - _time.now()) <= 0:
                return False
            with suppress(queue.Empty):
                self._wakeups.get(timeout=min(left, _time.TICK_SECONDS if is_main else DAY))
        return True

    def wait_for_engine(self, condition: Callable[[], bool], wait: float) -> None:
        if not (
            self.sleep(condition, wait + STALL_SECONDS) or self.sleep(condition, STALL_SECONDS)
        ):
            raise stall_error()
