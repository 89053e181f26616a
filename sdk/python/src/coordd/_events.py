"""Calls the hook of a Locker, on a thread that nothing else depends on."""

import logging
import queue
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import Context
from dataclasses import dataclass
from typing import Literal

from . import _process
from ._errors import CoorddError

log = logging.getLogger("coordd")

MAX_QUEUED = 10_000

Kind = Literal["granted", "refused", "lost", "released"]


@dataclass(frozen=True)
class Event:
    """What the hook on_event receives. Each "granted" is followed by one "lost" or "released"."""

    kind: Kind
    names: tuple[str, ...]
    seconds: float
    """The time of the wait for "granted" and "refused", and otherwise that of the hold."""
    error: CoorddError | None
    """The reason for "refused" and "lost"."""


Hook = Callable[[Event], object]


class Events:
    def __init__(self, hook: Hook, warn: Callable[[str], None]) -> None:
        self._hook, self._warn, self._process = hook, warn, _process.identity()
        self._queue: queue.SimpleQueue[tuple[Event, Context] | None] = queue.SimpleQueue()
        self._added = self._handled = 0
        self._has_dropped = self._is_stopped = False
        self._no_thread = [True]  # pop is atomic, so there is at most one

    def start(self) -> None:
        """Starts the thread unless it runs. Raises RuntimeError if Python refuses that."""
        with suppress(IndexError):
            self._no_thread.pop()
            try:
                threading.Thread(
                    target=self._run, name="coordd-hook", daemon=True, context=Context()
                ).start()
            except RuntimeError:
                self._no_thread.append(True)
                raise

    def add(self, event: Event, context: Context) -> None:
        """The hook will run in this context, which no other thread may enter."""
        if self._queue.qsize() < MAX_QUEUED:
            self._added += 1
            self._queue.put((event, context))
            if self._is_stopped:  # a closed Locker still reports its refusals
                self._restart()
        elif not self._has_dropped:
            self._has_dropped = True
            self._warn(f"on_event is {MAX_QUEUED} events behind, so further ones are lost")

    def is_busy(self) -> bool:
        return self._handled < self._added

    def stop(self) -> None:
        """Lets the thread end whenever no event is waiting."""
        self._is_stopped = True
        self._queue.put(None)

    def _restart(self) -> None:
        with suppress(RuntimeError):
            if not self._queue.empty():
                self.start()

    def _run(self) -> None:
        while not (self._is_stopped and self._queue.empty()):
            entry = self._queue.get()
            if _process.identity() != self._process:  # with gevent, it also runs after a fork
                return
            if entry:
                entry[1].run(self._call_hook, entry[0])
            del entry  # it would keep the Locker and the caller's context alive
        self._no_thread.append(True)
        self._restart()

    def _call_hook(self, event: Event) -> None:
        try:
            self._hook(event)
        except BaseException:
            if sys.is_finalizing():
                raise
            log.exception("on_event has failed for the event %r", event.kind)
        self._handled += 1
