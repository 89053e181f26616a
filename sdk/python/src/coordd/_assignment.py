"""The partitions of one membership of a worker, and its reports about them."""

import math
from collections.abc import Iterable
from typing import Protocol

from . import _time
from ._engine import Engine
from ._loop import Timer
from ._partition import Grant
from ._resp import Command, Reply
from ._session import Session

_OVERDUE_SECONDS = 10.0  # after which a partition that has not moved is logged
_PACED_SECONDS = 2.0  # for which a leaving worker moves only what the cluster asks for
_MAX_LISTED = 10


class Listener(Protocol):
    pool: str

    def on_granted(self, grant: Grant) -> None: ...
    def on_save_due(self, grant: Grant) -> None: ...
    def on_work_ended(self) -> None: ...
    def warn(self, message: str, kind: str = "") -> None: ...


class Assignment:
    """Any thread may read grants and session. The methods run on the engine's thread."""

    def __init__(
        self, engine: Engine, session: Session, listener: Listener, *, loads: bool, saves: bool
    ) -> None:
        self._engine, self.session, self._listener = engine, session, listener
        self._loads, self._saves = loads, saves
        self.grants: dict[int, Grant] = {}  # until their work has ended
        self._owned: dict[int, int] = {}  # the tokens of the last reply
        self._draining: set[int] = set()
        self._is_leaving = self._is_hurrying = False
        self._released: dict[int, int] = {}  # until the cluster has stopped listing them
        self._has_released = False  # since the last report
        self._flags: Command = ()  # of the last report
        self._report: Command = ()  # that the cluster has yet to answer
        self._report_number = 0
        self._overdue_at: dict[Grant, float] = {}  # of moving partitions, until they are logged
        self._overdue_timer = Timer(engine.loop, self._log_overdue)
        self._hurry_timer = Timer(engine.loop, self.move_all)

    def report(self, flags: Command) -> Command:
        """Returns the worker's whole state if the cluster lacks it. News get a new number."""
        if flags != self._flags or self._has_released:
            self._flags, self._has_released = flags, False
            self._report_number += 1
            pairs = [word for pair in self._released.items() for word in pair]
            released: Command = ("RELEASED", len(self._released), *pairs) if pairs else ()
            self._report = ("REPORT", self._report_number, *flags, *released)
        return self._report

    def count_failing(self) -> int:
        now = _time.now()
        return sum(now < grant.failing_until for grant in self.grants.values())

    def apply(self, reply: Reply, *, is_leaving: bool) -> None:
        """Takes the reply to POOL.SYNC, which also answers the last report."""
        self._report, self._is_leaving = (), is_leaving
        owned = self._owned = dict(zip(reply["owned"][::2], reply["owned"][1::2], strict=True))
        self._draining = set(reply["draining"])
        self._released = {n: token for n, token in self._released.items() if owned.get(n) == token}
        if reply["state"] == "leaving" and reply.get("warmup_ms") == 0 and not self._is_hurrying:
            self._is_hurrying = True
            self._hurry_timer.set(_time.now() + _PACED_SECONDS)
        overdue_at = _time.now() + _OVERDUE_SECONDS
        for grant in list(self.grants.values()):
            if owned.get(grant.number) != grant.token:
                self._stop(grant, overdue_at, "the cluster has taken it away")
            elif grant.number in self._draining:
                self._stop(grant, overdue_at)
        for number in owned:
            self._adopt(number)

    def lose_all(self, reason: str) -> None:
        """Ends the membership. A grant stays in grants until its work has ended."""
        self._owned = {}
        self._overdue_timer.stop()
        self._hurry_timer.stop()
        for grant in list(self.grants.values()):
            grant.stop(reason)
            if not grant.users:
                del self.grants[grant.number]

    def move_all(self) -> None:
        overdue_at = _time.now() + _OVERDUE_SECONDS
        for grant in list(self.grants.values()):
            self._stop(grant, overdue_at)

    def _stop(self, grant: Grant, overdue_at: float, loss: str = "") -> None:
        if not grant.is_moving:
            self._overdue_at[grant] = overdue_at
            self._overdue_timer.set(min(self._overdue_timer.due, overdue_at))
        grant.stop(loss)
        self._on_left(grant)

    def _adopt(self, number: int) -> None:
        """Starts the work on an owned partition, unless that of a former token still runs."""
        token = self._owned.get(number)
        if not token or number in self.grants or self._released.get(number) == token:
            return
        if self._is_leaving or number in self._draining:
            self._release(number, token)
            self._listener.on_work_ended()
        else:
            pool = self._listener.pool
            grant = Grant(self._engine, self.session, pool, number, token, self._on_left)
            grant.is_loaded = not self._loads
            self.grants[number] = grant
            self._listener.on_granted(grant)

    def _on_left(self, grant: Grant) -> None:
        if grant.users or self.grants.get(grant.number) is not grant:
            return
        if self._saves and grant.is_loaded and not (grant.is_saved or grant.loss):
            if not grant.is_save_due:
                grant.is_save_due = True
                self._listener.on_save_due(grant)
            return
        del self.grants[grant.number]
        self._overdue_at.pop(grant, None)
        if self._owned.get(grant.number) == grant.token:
            self._release(grant.number, grant.token)
        self._adopt(grant.number)
        self._listener.on_work_ended()

    def _release(self, number: int, token: int) -> None:
        self._released[number], self._has_released = token, True

    def _log_overdue(self) -> None:
        now = _time.now()
        if any(at <= now for at in self._overdue_at.values()):
            awaited = list_names(grant for grant in self.grants.values() if grant.is_moving)
            seconds = f"{_OVERDUE_SECONDS:.0f} s"
            self._listener.warn(f"still waits for the work on {awaited}, {seconds} into a move")
        self._overdue_at = {grant: at for grant, at in self._overdue_at.items() if at > now}
        self._overdue_timer.set(min(self._overdue_at.values(), default=math.inf))


def list_names(grants: Iterable[Grant]) -> str:
    """Returns a text of bounded length."""
    numbers = sorted((grant.number, grant.name) for grant in grants)
    first = ", ".join(name for _, name in numbers[:_MAX_LISTED])
    return f"{first} and {len(numbers) - _MAX_LISTED} more" if numbers[_MAX_LISTED:] else first
