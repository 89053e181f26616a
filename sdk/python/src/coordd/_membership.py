"""A worker's place in a pool, for the life of one session."""

import math
import re
from dataclasses import dataclass
from typing import Protocol

from . import _time
from ._backlog import POOLS
from ._engine import Engine
from ._errors import CoorddError, LockLost, Misconfigured, ReplyError
from ._loop import Timer
from ._partition import Grant
from ._replies import LIMIT_CODES, NODE_CODES, Form, as_error, has_form, other_count_error, refusal
from ._resp import Command, Push, Reply
from ._session import Owner, Session

_JOINED: Form = {"incarnation": str, "partitions": int}
_ASSIGNMENT: Form = {"state": str, "owned": list, "draining": list}
_SILENCE_SECONDS = 5.0  # after which it asks, because a node that has stopped sends no push
_REFUSAL_PAUSE = 0.5


@dataclass
class Member:
    """What lasts from one membership of a worker to the next."""

    pool: str
    partitions: int
    id: str
    address: str
    ttl: float
    illness: str | None  # why it is unhealthy; None before the first check
    incarnation: str = ""  # of the pool, from the first join on
    is_leaving: bool = False
    has_synced: bool = False  # so the settings were right, and a refusal may be temporary


class Listener(Protocol):
    def on_granted(self, grant: Grant) -> None: ...
    def on_problem(self, kind: str, message: str) -> None: ...

    def on_ending(self, error: CoorddError | None) -> None:
        """Says that all partitions are lost. With an error, the worker must not join again."""

    def on_stopped(self) -> None:
        """Follows on_ending when all work has returned."""


class Membership(Owner):
    """Any thread may read grants. The methods run on the engine's thread."""

    deadline = math.inf

    def __init__(self, engine: Engine, member: Member, listener: Listener) -> None:
        self._engine, self._member, self._listener = engine, member, listener
        self._pipeline = engine.acquires[0]
        self.grants: dict[int, Grant] = {}  # until their work has stopped
        self._owned: dict[int, int] = {}  # the tokens of the last assignment
        self._draining: set[int] = set()
        self._released: dict[int, int] = {}
        self._join_number = 1
        self._deletions: str | None = None  # is set while the pool must be created
        self._start_at = math.inf  # is finite once it has joined
        self._is_started = self._is_evicted = self._is_ending = self._has_released = False
        self._flags: Command = []  # of the last report
        self._report: Command = ()  # that the cluster has yet to store
        self._report_number = 0
        self._timer = Timer(engine.loop, self._on_timer)
        self._timer.set(_time.now() + _SILENCE_SECONDS)
        self.session = Session(engine, self, member.ttl, math.inf)

    def report(self) -> None:
        """Tells the cluster of a change in the member or in the failures of functions."""
        if self._start_at < math.inf:
            self._submit()
        elif self._member.is_leaving:
            self.end("the worker has left", None)

    def end(self, loss: str, error: CoorddError | None) -> None:
        if self._is_ending:
            return
        self._is_ending, self._owned = True, {}
        self._timer.stop()
        self._pipeline.withdraw(self)
        self._pipeline.unsubscribe(f"sync {self._member.pool}")
        for grant in list(self.grants.values()):
            grant.stop(loss)
            if not grant.users:
                del self.grants[grant.number]
        self._listener.on_ending(error)
        self._stop_if_idle()

    # As the owner of a session.

    def on_opened(self) -> None:
        self._submit()

    def on_open_refused(self, error: ReplyError | None) -> None:
        self.end("", self._final_error(as_error(error), "SESSION.OPEN"))

    def on_renewal_refused(self, error: ReplyError) -> None:
        if error.code == "NOPERM":
            self._listener.on_problem(error.code, f"cannot renew its session: {error}")

    def on_lost(self) -> None:
        if not self._is_ending:
            self._listener.on_problem("", f"has lost its partitions: {self.session.loss}")
            self.end(self.session.loss, self._eviction())

    def on_closed(self, session: Session) -> None:
        pass

    # As a request and a subscriber.

    def command(self) -> Command:
        member = self._member
        words = (member.pool, member.id, "SESSION", *self.session.credentials)
        if self._start_at < math.inf:
            self._update_report()
            return ("POOL.SYNC", *words, "BASIC", *self._report)
        if self._deletions is not None:
            size = ("PARTITIONS", member.partitions)
            return ("POOL.CREATE", member.pool, *size, "DELETIONS", self._deletions)
        address = ("ADDRESS", member.address) if member.address else ()
        number = ("REQUEST", self._join_number, "LOW", self._join_number - 1)
        return ("POOL.JOIN", *words, *address, "STARTING", *number)

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if self._is_ending:
            pass
        elif command[0] == "POOL.SYNC" and has_form(reply, _ASSIGNMENT):
            self._on_assignment(reply)
        elif command[0] == "POOL.JOIN" and has_form(reply, _JOINED):
            self._on_joined(reply)
        elif command[0] == "POOL.CREATE" and has_form(reply, _JOINED):
            self._create(None)
        elif (error := as_error(reply)).code in NODE_CODES:
            return False
        else:
            self._on_refused(str(command[0]), error)
        return True

    def repeat(self, command: Command) -> None:
        self._submit()

    def drop(self) -> None:
        raise AssertionError("a request without a deadline was dropped")

    def on_push(self, push: Push) -> None:
        self._submit()

    def resubscribe(self) -> None:
        self._submit()

    def _submit(self) -> None:
        if self.session.credentials and not self._is_ending:
            self._pipeline.submit(self, POOLS)

    def _on_timer(self) -> None:
        self._timer.set(_time.now() + _SILENCE_SECONDS)
        if self._start_at == math.inf and self._pipeline.problem:
            self._listener.on_problem("outage", f"cannot join yet: {self._pipeline.problem}")
        self._submit()

    def _create(self, deletions: str | None) -> None:
        self._deletions = deletions
        self._submit()

    def _on_joined(self, reply: Reply) -> None:
        member = self._member
        if reply["partitions"] != member.partitions:
            self.end("", other_count_error(member.pool, reply["partitions"], member.partitions))
        elif member.incarnation not in ("", reply["incarnation"]):
            self._on_deleted()
        else:
            member.incarnation = reply["incarnation"]
            self._start_at = _time.now() + reply.get("start_ms", 0) / 1000
            self._pipeline.listen(f"sync {member.pool}", self)
            self.session.begin_work(self)
            self._submit()

    def _on_deleted(self) -> None:
        message = f"the pool {self._member.pool!r} has been deleted"
        self.end(message, Misconfigured(message))

    def _on_refused(self, command: str, error: ReplyError) -> None:
        member = self._member
        self._join_number += 1
        if error.code == "NOSESSION":
            self.session.lose("its session has ended")
        elif error.code == "NOWORKER":
            self._is_evicted |= not member.is_leaving
            self.end("the worker is no member any more", self._eviction())
        elif error.code == "NOPOOL" and member.is_leaving:  # deleted after its last worker left
            self.end("the worker is no member any more", self._eviction())
        elif error.code == "NOPOOL" and member.incarnation:
            self._on_deleted()
        elif error.code in ("NOPOOL", "POOLEXISTS"):  # the join then compares the partitions
            self._create("0" if error.code == "NOPOOL" else None)
        elif error.code == "CONFLICT" and (found := re.findall(r'"current":"?(\d+)', str(error))):
            self._create(found[-1])
        elif final := self._final_error(error, command):
            self.end(str(error), final)
        elif member.is_leaving and error.code not in LIMIT_CODES:
            self.end(f"it cannot be handed over: {error}", None)
        else:
            self._timer.set(_time.now() + _time.jitter(_REFUSAL_PAUSE))

    def _final_error(self, error: ReplyError, command: str) -> CoorddError | None:
        """Returns the error of run, or logs a refusal that is worth a retry."""
        if self._member.has_synced or error.code in (*LIMIT_CODES, "WORKERBUSY"):
            self._listener.on_problem(error.code, f"will repeat {command}: {error}")
            return None
        return refusal(f"cannot join the pool {self._member.pool!r}", error)

    def _eviction(self) -> CoorddError | None:
        who = f"the worker {self._member.id!r} of the pool {self._member.pool!r}"
        return LockLost(f"{who} has been evicted") if self._is_evicted else None

    def _update_report(self) -> None:
        member, now = self._member, _time.now()
        self._is_started |= now >= self._start_at and member.illness == ""
        failing = sum(now < grant.failing_until for grant in self.grants.values())
        flags: list[str | int] = ["STARTED"] if self._is_started else []
        if member.is_leaving:
            flags += ["LEAVING"]
        if member.illness:
            flags += ["UNHEALTHY", member.illness]
        if failing:
            flags += ["FAILING", failing]
        if flags != self._flags or self._has_released:
            self._flags, self._has_released = flags, False
            self._report_number += 1
            pairs = [word for pair in self._released.items() for word in pair]
            released: Command = ("RELEASED", len(self._released), *pairs) if pairs else ()
            self._report = ("REPORT", self._report_number, *flags, *released)

    def _on_assignment(self, reply: Reply) -> None:
        self._member.has_synced, now = True, _time.now()
        self._report = ()
        is_due = not self._is_started and self._member.illness == ""
        self._timer.set(min(now + _SILENCE_SECONDS, self._start_at if is_due else math.inf))
        self._is_evicted |= reply["state"] in ("leaving", "left") and "LEAVING" not in self._flags
        if reply["state"] == "left":
            self.end("the worker is no member any more", self._eviction())
            return
        owned = self._owned = dict(zip(reply["owned"][::2], reply["owned"][1::2], strict=True))
        self._draining = set(reply["draining"])
        self._released = {n: token for n, token in self._released.items() if owned.get(n) == token}
        for grant in list(self.grants.values()):
            if owned.get(grant.number) != grant.token:
                grant.stop("the cluster has taken it away")
            elif grant.number in self._draining:
                grant.stop()
            if grant.is_moving:
                self._on_left(grant)
        for number in owned:
            self._adopt(number)

    def _adopt(self, number: int) -> None:
        """Starts the work on an owned partition, unless that of a former token still runs."""
        token = self._owned.get(number)
        if not token or number in self.grants or self._released.get(number) == token:
            return
        if number in self._draining:
            self._release(number, token)
        else:
            pool = self._member.pool
            grant = Grant(self._engine, self.session, pool, number, token, self._on_left)
            self.grants[number] = grant
            self._listener.on_granted(grant)

    def _on_left(self, grant: Grant) -> None:
        if grant.users or self.grants.get(grant.number) is not grant:
            return
        del self.grants[grant.number]
        if self._owned.get(grant.number) == grant.token:
            self._release(grant.number, grant.token)
        self._adopt(grant.number)
        self._stop_if_idle()

    def _release(self, number: int, token: int) -> None:
        self._released[number], self._has_released = token, True
        self._submit()

    def _stop_if_idle(self) -> None:
        if self._is_ending and not self.grants:
            self.session.close()
            self._listener.on_stopped()
