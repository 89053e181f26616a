"""Calls the hook of a Locker, on a thread that nothing else depends on."""

import logging
import queue
import sys
from collections.abc import Callable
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
        self._queue: queue.SimpleQueue[Event | None] = queue.SimpleQueue()
        self._added = self._handled = 0  # each is changed by one thread
        self._has_dropped = False

    def add(self, event: Event) -> None:
        if self._queue.qsize() < MAX_QUEUED:
            self._added += 1
            self._queue.put(event)
        elif not self._has_dropped:
            self._has_dropped = True
            self._warn(f"on_event is {MAX_QUEUED} events behind, so further ones are lost")

    def is_busy(self) -> bool:
        return self._handled < self._added

    def stop(self) -> None:
        self._queue.put(None)

    def run(self) -> None:
        while (event := self._queue.get()) and _process.identity() == self._process:
            try:
                self._hook(event)
            except BaseException:
                if sys.is_finalizing():
                    raise
                log.exception("on_event has failed for the event %r", event.kind)
            self._handled += 1
            del event  # the traceback of its error would keep the Locker alive
