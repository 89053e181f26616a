"""What the fake cluster remembers of the runs of jobs. Times are in milliseconds."""

import math

from . import _time
from ._errors import ReplyError
from ._resp import Reply

_DEFAULT_KEEP = 26 * 3_600_000

type Options = dict[str, Reply]  # of an acquire or of JOB.DONE, with BEGAN for a period


def mark_name(job: str, options: Options) -> str:
    return "#once:".join((job, options["TICK"]))


class FakeRuns:
    def __init__(self) -> None:
        self._marks: dict[str, float] = {}  # with their ends
        self._records: dict[str, tuple[float, float]] = {}  # the begin of a success, and the end

    def is_marked(self, name: str) -> bool:
        return _time.now() * 1000 < self._marks.get(name, -math.inf)

    def mark(self, job: str, options: Options) -> None:
        end = _time.now() * 1000 + options.get("KEEP", _DEFAULT_KEEP)
        if "TICK" in options:
            self._marks[mark_name(job, options)] = end
        elif options["BEGAN"] > self._last_success(job):
            self._records[job] = options["BEGAN"], end + options["PERIOD"]

    def refusal(self, job: str, options: Options) -> ReplyError | None:
        if "TICK" in options and self.is_marked(mark_name(job, options)):
            return ReplyError("DONE the tick is marked")
        if "PERIOD" in options:
            earliest = options["BEGAN"] - options["PERIOD"] / 2
            if self._last_success(job) > earliest:
                return ReplyError("DONE a call of this period has succeeded")
        return None

    def _last_success(self, job: str) -> float:
        began, end = self._records.get(job, (-math.inf, -math.inf))
        return began if _time.now() * 1000 < end else -math.inf
