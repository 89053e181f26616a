"""The thread of a Locker, with its sockets and timers.

It does not use asyncio. Under gevent all threads share the running event loop, so the program and
other Lockers would take it for their own.
"""

import heapq
import itertools
import math
import selectors
import socket
import threading
from collections import deque
from collections.abc import Callable
from contextlib import suppress

from . import _time

# So many posted functions, and so many timers, run between two looks at the sockets. A burst of
# calls therefore delays no renewal for long.
MAX_PER_ROUND = 512


class Loop:
    """Only its own thread may call the methods, except for post."""

    def __init__(self) -> None:
        # Unlike epoll, these keep no state in the kernel that the child of a fork would share.
        self.selector: selectors.BaseSelector = getattr(
            selectors, "PollSelector", selectors.SelectSelector
        )()
        self._inbox: deque[Callable[[], None]] = deque()
        self._sleep: object = None  # stands for the present sleep
        self._interrupted: object = None  # the last sleep that a wakeup was sent for
        self._has_ended = False
        self._wakeups, self._waker = socket.socketpair()
        self._wakeups.setblocking(False)
        self._waker.setblocking(False)
        self.selector.register(self._wakeups, selectors.EVENT_READ, self._read_wakeups)
        self._timers: list[tuple[float, int, Timer]] = []
        self._order = itertools.count()
        self._compact_at = 0

    def post(self, call: Callable[[], None]) -> None:
        """Calls a function on the thread. It is safe in signal handlers and finalizers.

        After end, the caller's thread runs the function.
        """
        self._inbox.append(call)
        if self._has_ended:
            self._empty_inbox()
        elif (sleep := self._sleep) and sleep is not self._interrupted:
            with suppress(OSError):  # a full socket wakes the thread too
                self._waker.send(b"\0")
            self._interrupted = sleep  # last, so that an exception cannot lose a wakeup

    def wake(self) -> None:
        """Causes another round without a sleep."""
        self.post(_do_nothing)

    def run_apart[T](self, call: Callable[[], T], then: Callable[[T | Exception], None]) -> None:
        """Runs a call that may block on a thread of its own, and passes its outcome to then."""

        def run() -> None:
            outcome: T | Exception
            try:
                outcome = call()
            except Exception as error:
                outcome = error
            self.post(lambda: then(outcome))

        try:
            threading.Thread(target=run, name="coordd-blocking", daemon=True).start()
        except RuntimeError as error:
            failure = error
            self.post(lambda: then(failure))

    def wait(self) -> tuple[float, list[tuple[selectors.SelectorKey, int]]]:
        """Sleeps until there is something to do, and returns the arguments for dispatch."""
        timers, began = self._timers, _time.now()
        while timers and timers[0][2].due == math.inf:
            self._pop_timer()
        timeout = min(max(timers[0][0] - began, 0), _time.TICK_SECONDS) if timers else None
        self._sleep = object()
        ready = self.selector.select(0 if self._inbox else timeout)
        self._sleep = None
        return began, ready

    def dispatch(self, began: float, ready: list[tuple[selectors.SelectorKey, int]]) -> None:
        for key, events in ready:
            key.data(events)
        for _ in range(min(len(self._inbox), MAX_PER_ROUND)):
            self._inbox.popleft()()
        # A timer fires only if the sockets were read after its time, so that a reply that has
        # arrived while the process was paused is in time.
        for _ in range(MAX_PER_ROUND):
            if not self._timers or self._timers[0][0] > began:
                break
            if timer := self._pop_timer():
                due, timer.due = timer.due, math.inf
                if due <= began:
                    timer.call()
                else:
                    timer.set(due)

    def close(self) -> None:
        """Closes all sockets without sending anything."""
        for key in list(self.selector.get_map().values()):
            if not isinstance(key.fileobj, int):
                key.fileobj.close()  # type: ignore[attr-defined]
        self._waker.close()

    def end(self) -> None:
        """Says that the thread will not call dispatch again."""
        self._has_ended = True
        self._empty_inbox()

    def add_timer(self, timer: Timer) -> None:
        # Most timers are stopped long before they are due.
        if len(self._timers) >= self._compact_at:
            self._timers[:] = [entry for entry in self._timers if entry[2].call is not _do_nothing]
            heapq.heapify(self._timers)
            self._compact_at = 2 * len(self._timers) + 128
        heapq.heappush(self._timers, (timer.due, next(self._order), timer))

    def _empty_inbox(self) -> None:
        while True:
            try:
                call = self._inbox.popleft()  # atomic, so only one thread gets it
            except IndexError:
                return
            call()

    def _pop_timer(self) -> Timer | None:
        queued_for, _, timer = heapq.heappop(self._timers)
        if queued_for != timer.queued_for:  # an entry for an earlier time has replaced this one
            return None
        timer.queued_for = math.inf
        return timer

    def _read_wakeups(self, events: int) -> None:
        with suppress(BlockingIOError):
            self._wakeups.recv(4096)


class Timer:
    """Calls a function at a time of _time.now. Setting a later time is cheap."""

    def __init__(self, loop: Loop, call: Callable[[], None]) -> None:
        self._loop, self.call = loop, call
        self.due = self.queued_for = math.inf

    def set(self, due: float) -> None:
        """Replaces the time. math.inf means never."""
        self.due = due
        if due < self.queued_for:
            self.queued_for = due
            self._loop.add_timer(self)

    def stop(self) -> None:
        """Ends the timer for good, and lets go of its function."""
        self.due, self.call = math.inf, _do_nothing


def _do_nothing() -> None:
    pass
