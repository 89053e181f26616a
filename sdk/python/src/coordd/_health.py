"""The health that a worker reports. The checks themselves are in _checks."""

import math
from collections.abc import Callable

from . import _time
from ._loop import Loop, Timer

CHECK_TIMEOUT = 5.0
NO_RESULT = f"the health check has no result after {CHECK_TIMEOUT:.0f} s"

_REASON_SECONDS = 10.0  # between the reports of changed reasons, because each costs a write


class Health:
    """The methods run on the engine's thread."""

    def __init__(
        self, loop: Loop, on_change: Callable[[str | None], None], *, checks: bool
    ) -> None:
        """on_change gets the former illness."""
        self.illness = None if checks else ""  # None before the first check; "" if it is healthy
        self._on_change, self._changed_at = on_change, -math.inf
        # The timer also finds an event loop that is too blocked to start the next check.
        self._timer = Timer(loop, lambda: self.set(NO_RESULT, math.inf))

    def start(self) -> None:
        if self.illness is None:
            self._timer.set(_time.now() + CHECK_TIMEOUT)

    def stop(self) -> None:
        self._timer.stop()

    def set(self, illness: str, next_check: float) -> None:
        self._timer.set(next_check + CHECK_TIMEOUT)
        former, now = self.illness, _time.now()
        is_too_soon = illness and former and now < self._changed_at + _REASON_SECONDS
        if illness != former and not is_too_soon:
            self.illness, self._changed_at = illness, now
            self._on_change(former)
