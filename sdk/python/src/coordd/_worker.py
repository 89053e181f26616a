"""The engine's side of Pool.run, which keeps one membership after another."""

import enum
import logging
import math
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from . import _time
from ._assignment import Assignment, list_names
from ._backlog import POOLS
from ._call import RELEASE_SECONDS, Call
from ._engine import Engine
from ._errors import CoorddError, LockLost, Misconfigured, ReplyError, closed_error
from ._health import Health
from ._loop import Timer
from ._partition import Grant
from ._replies import (
    ASSIGNMENT,
    LIMIT_CODES,
    NODE_CODES,
    POOL,
    as_error,
    has_form,
    other_count_error,
    refusal,
    split_details,
)
from ._resp import Command, Push, Reply
from ._session import Owner, Session

ONE_PROCESS = (
    "a worker is one process with its own ID and address, so it cannot be shared by the processes "
    "of a server that forks or reloads"
)

_BUSY = "if many partitions are busy, they can delay its renewals; use fewer, or a longer ttl"
_NO_MEMBER = "the worker is no member any more"
_SILENCE_SECONDS = 5.0  # after which it asks, because a node that has stopped sends no push
_REFUSED_SECONDS = 10.0  # for which a refused leave is repeated
_STUCK_SECONDS = 30.0  # for which work may outlast its membership

type Function = Callable[..., object]


@dataclass(frozen=True)
class Options:
    """The arguments of Pool.run."""

    id: str
    address: str
    ttl: float
    work: Function | None
    load: Function | None
    save: Function | None
    healthy: Function | None


class State(enum.IntEnum):
    OPENING = enum.auto()  # it waits for a session, or pauses before it asks for one
    CREATING = enum.auto()
    JOINING = enum.auto()
    MEMBER = enum.auto()
    STOPPING = enum.auto()  # the membership has ended, and its work has not
    CLOSING = enum.auto()
    ENDED = enum.auto()


class Worker(Call, Owner):
    """The caller's methods never block."""

    deadline = math.inf

    def __init__(
        self, engine: Engine, pool: str, count: int, options: Options, workers: dict[str, Worker]
    ) -> None:
        """It is in workers from its start until all its work has returned."""
        self.engine, self.pool, self.options = engine, pool, options
        self._count, self._workers, self._pipeline = count, workers, engine.acquires[0]
        self._name = f"the worker {options.id!r} of the pool {pool!r}"
        # The caller takes these, and starts their load and function, or their save.
        self.new_grants: deque[Grant] = deque(maxlen=None if options.work or options.load else 0)
        self.due_saves: deque[Grant] = deque()
        self.watchers: set[Callable[[], None]] = set()  # are woken for those, and at the end
        self.runners: set[int] = set()  # of health checks, and run's thread if it starts saves
        self.has_timed_out = False  # a leave or a close has given up waiting
        self.assignment: Assignment | None = None
        self.error: Exception | None = None
        self._state = State.OPENING
        self._session: Session | None = None
        self._expected: Command | None = None  # the command whose reply counts
        self._timer = Timer(engine.loop, self._on_timer)
        self._health = Health(engine.loop, self._on_health, checks=options.healthy is not None)
        self._failures = self._joins = 0
        self._deletions = "0"
        self._warning = ""  # the kind of the last one
        self._has_synced = False  # so the settings were right, and a refusal may be temporary
        self._is_told_to_leave = False  # by the caller, who does not wait for the engine
        self._is_leaving = self._is_stuck = False
        self._give_up_at = math.inf  # is finite while the cluster refuses the leave
        # These describe the last membership.
        self._incarnation = ""
        self._takeover: Command = ()
        self._start_at = math.inf
        self._reports_start = self._is_start_answered = self._is_waiting = False

    # The caller's methods.

    def start(self) -> None:
        self._workers.setdefault(self.pool, self)  # here, so that the next leave finds it
        self.engine.loop.post(self._start)

    def leave(self) -> None:
        self._is_told_to_leave = True
        self._post(self.on_locker_closed)

    def abort(self) -> None:
        """Ends the membership as at a loss."""
        self._post(partial(self._end, None))

    def report(self) -> None:
        self._post(self._submit)

    def set_health(self, illness: str, next_check: float) -> None:
        self._post(partial(self._health.set, illness, next_check))

    def is_leaving(self) -> bool:
        return self._is_told_to_leave or self._is_leaving

    def has_started(self) -> bool:
        assignment = self.assignment
        is_member = (
            self._state is State.MEMBER and assignment and not assignment.session.find_loss()
        )
        return bool(is_member) and self._is_start_answered and not self.is_leaving()

    def has_ended(self) -> bool:
        """Reports whether run must return."""
        return self._state is State.ENDED or self._is_stuck or self.engine.is_inherited()

    def is_stuck(self) -> bool:
        """Reports whether run has given up on work that is still running."""
        return self._is_stuck and self._state is not State.ENDED

    def delays_exit(self) -> bool:
        return self.is_leaving() and not (self.has_ended() or self.has_timed_out)

    def grants(self) -> list[Grant]:
        assignment = self.assignment
        return list(assignment.grants.copy().values()) if assignment else []

    def _post(self, call: Callable[[], None]) -> None:
        if not self.has_ended():
            self.engine.loop.post(call)

    # The other methods run on the engine's thread. As a call:

    def fail(self, error: CoorddError) -> None:
        if self._has_synced:  # it waits for a repair, as it does in an outage
            self.warn(f"keeps trying: {error}", type(error).__name__)
        else:
            self._end(error)

    def on_locker_closed(self) -> None:
        if self._state is not State.MEMBER:
            self._end(None)
        elif not self._is_leaving:
            self._is_leaving = True
            self._inform("starts to leave")
            self._submit()

    def abandon(self) -> None:
        self._wake()
        for grant in self.grants():
            grant.stop("it belongs to the parent process")

    # As the owner of a session.

    def on_opened(self) -> None:
        self._joins = 1
        self._ask(State.JOINING)

    def on_open_refused(self, error: ReplyError | None) -> None:
        self._session = None
        self._on_refused("SESSION.OPEN", as_error(error))

    def on_renewal_refused(self, error: ReplyError) -> None:
        if error.code == "NOPERM":
            self.fail(Misconfigured(f"cannot renew the session of {self._name}: {error}"))

    def on_lost(self) -> None:
        if self._session and self._state < State.STOPPING:
            self.warn(f"has lost its partitions: {self._session.loss}; {_BUSY}")
            self._stop(self._session.loss)

    def on_closed(self, session: Session) -> None:
        self._finish()

    # As the listener of an assignment.

    def on_granted(self, grant: Grant) -> None:
        self._hand_to_caller(self.new_grants, grant)

    def on_save_due(self, grant: Grant) -> None:
        self._hand_to_caller(self.due_saves, grant)

    def on_work_ended(self) -> None:
        if self._state is State.STOPPING and self.assignment and not self.assignment.grants:
            self._close_session()
        else:
            self._submit()

    def warn(self, message: str, kind: str = "") -> None:
        """Logs the message, unless the last one was of the same kind."""
        if not kind or kind != self._warning:
            self._warning = kind
            self.engine.warn(f"{self._name} {message}")

    # As a request and a subscriber.

    def command(self) -> Command:
        assert self._session
        options = self.options
        words = (self.pool, options.id, "SESSION", *self._session.credentials)
        if self._state is State.CREATING:
            size = ("PARTITIONS", self._count)
            self._expected = ("POOL.CREATE", self.pool, *size, "DELETIONS", self._deletions)
        elif self._state is State.JOINING:
            address = ("ADDRESS", options.address) if options.address else ()
            number = ("REQUEST", self._joins, "LOW", self._joins - 1)
            self._expected = ("POOL.JOIN", *words, *address, *self._takeover, "STARTING", *number)
        else:
            self._expected = ("POOL.SYNC", *words, "BASIC", *self._report())
        return self._expected

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if command is not self._expected:
            return True  # the state has changed meanwhile
        assert self._session
        code = reply.code if isinstance(reply, ReplyError) else ""
        if code in NODE_CODES:
            return False
        self._joins += self._state is State.JOINING  # the cluster has stored this reply
        if code == "NOSESSION":
            self._session.lose("its session has ended")
        elif self._state is State.CREATING:
            self._on_created(reply, code)
        elif code == "NOPOOL" and not self._incarnation:
            self._ask(State.CREATING)
        elif code in ("NOPOOL", "NOWORKER"):  # a pool may be deleted after its last worker left
            error = self._deleted() if code == "NOPOOL" else self._evicted()
            self._end(None if self._is_leaving else error)
        elif self._state is State.JOINING and has_form(reply, POOL):
            self._on_joined(self._session, reply)
        elif self._state is State.MEMBER and has_form(reply, ASSIGNMENT):
            self._on_synced(reply)
        else:
            self._on_refused(str(command[0]), as_error(reply))
        return True

    def repeat(self, command: Command) -> None:
        self._submit()

    def drop(self) -> None:
        raise AssertionError("a request without a deadline was dropped")

    def on_push(self, push: Push) -> None:
        self._submit()

    def resubscribe(self) -> None:
        self._submit()

    # The steps, in their order.

    def _start(self) -> None:
        if self._state is State.ENDED:  # a leave on another thread came first
            return
        if self.engine.is_closed:
            self.error = closed_error()
        elif self._workers.setdefault(self.pool, self) is not self:
            self.error = ValueError(f"this Locker already runs the pool {self.pool!r}")
        if self.error:
            self._finish()
            return
        self.engine.add(self)
        self._health.start()
        self._on_timer()

    def _on_created(self, reply: Reply, code: str) -> None:
        if code == "POOLEXISTS" or has_form(reply, POOL):  # the join compares the partitions
            self._ask(State.JOINING)
        elif code == "CONFLICT" and (current := split_details(str(reply))[1].get("current")):
            self._deletions = str(current)
            self._ask(State.CREATING)
        else:
            self._on_refused("POOL.CREATE", as_error(reply))

    def _on_joined(self, session: Session, reply: Reply) -> None:
        if self._incarnation not in ("", reply["incarnation"]):
            self._end(self._deleted())
        elif reply["partitions"] != self._count:
            self._end(other_count_error(self.pool, reply["partitions"], self._count))
        else:
            self._incarnation = reply["incarnation"]
            self._takeover = ("TAKEOVER", *session.credentials)
            self._start_at = _time.now() + reply.get("start_ms", 0) / 1000
            self._reports_start = self._is_start_answered = self._is_waiting = False
            loads, saves = self.options.load is not None, self.options.save is not None
            self.assignment = Assignment(self.engine, session, self, loads=loads, saves=saves)
            self._ask(State.MEMBER)
            self._pipeline.listen(f"sync {self.pool}", self)
            session.begin_work(self)
            self._inform("has joined")

    def _report(self) -> Command:
        assert self.assignment
        illness = self._health.illness
        self._reports_start |= illness == "" and _time.now() >= self._start_at
        flags: list[str | int] = ["STARTED"] if self._reports_start else []
        if self._is_leaving:
            flags += ["LEAVING"]
        if illness:
            flags += ["UNHEALTHY", illness]
        if failing := self.assignment.count_failing():
            flags += ["FAILING", failing]
        return self.assignment.report(flags)

    def _on_synced(self, reply: Reply) -> None:
        assert self.assignment
        self._has_synced, self._failures, self._warning = True, 0, ""
        self._give_up_at = math.inf
        if reply["state"] in ("leaving", "left") and not self._is_leaving:
            self.error = self._evicted()
            self.on_locker_closed()
        wait = math.ceil(reply.get("wait_ms", 0) / 1000)
        if wait and not self._is_waiting:
            self._inform(f"waits {wait} s for its share, because workers before it have failed")
        self._is_waiting, self._is_start_answered = wait > 0, self._reports_start
        will_start = not self._reports_start and self._health.illness == ""
        start_at = self._start_at if will_start else math.inf
        self._timer.set(min(_time.now() + _SILENCE_SECONDS, start_at))
        if reply["state"] == "left":
            self._end(None)
        else:
            self.assignment.apply(reply, is_leaving=self._is_leaving)

    def _on_refused(self, command: str, error: ReplyError) -> None:
        if not self._has_synced and error.code not in (*LIMIT_CODES, "WORKERBUSY"):
            self._end(refusal(f"cannot join the pool {self.pool!r}", error))
            return
        if error.code == "WORKERBUSY":  # the node advises a takeover, which run does not offer
            problem = "waits for its ID, which another process has, or had before a crash"
            self.warn(f"{problem}; {ONE_PROCESS}", error.code)
        else:
            self.warn(f"will repeat {command}: {error}", error.code)
        self._pause()
        if self._is_leaving and self.assignment:
            self._on_leave_refused(self.assignment)

    def _on_leave_refused(self, assignment: Assignment) -> None:
        """The renewals may still succeed, so nothing else would end the worker."""
        self._give_up_at = min(self._give_up_at, _time.now() + _REFUSED_SECONDS)
        if _time.now() >= self._give_up_at:
            assignment.move_all()
            if not assignment.grants:
                self._end(None)

    def _on_health(self, former: str | None) -> None:
        illness = self._health.illness
        if illness or former:
            self.warn(f"is unhealthy: {illness}" if illness else "is healthy again")
        if self._state is State.MEMBER:
            self._submit()

    def _on_timer(self) -> None:
        if self._state is State.STOPPING:
            problem = f"has not returned {_STUCK_SECONDS:.0f} s after its loss; end the process"
            self.error = CoorddError(f"the work on {list_names(self.grants())} {problem}")
            self._is_stuck = True
            self._health.stop()
            self._wake()
        elif self._state is State.CLOSING:
            self._finish()
        else:
            self._timer.set(_time.now() + _SILENCE_SECONDS)
            if not self._session:
                self._session = Session(self.engine, self, self.options.ttl, math.inf)
            elif self._state < State.MEMBER and self._pipeline.problem:
                self.warn(f"cannot join yet: {self._pipeline.problem}", "outage")
            self._submit()

    def _end(self, error: CoorddError | None) -> None:
        """Ends the worker without a hand-over."""
        self._is_leaving = True
        if self._state < State.STOPPING:
            self.error = self.error or error
            self._stop(str(error or _NO_MEMBER))

    def _stop(self, loss: str) -> None:
        self._change(State.STOPPING)
        self._timer.set(_time.now() + _STUCK_SECONDS)
        if self.assignment:
            self.assignment.lose_all(loss)
        if not self.grants():
            self._close_session()

    def _close_session(self) -> None:
        """The close frees the partitions, so it must follow the end of all work."""
        session, self._session, self.assignment = self._session, None, None
        if not (self._is_leaving or self.error):
            self._change(State.OPENING)
            self._pause()
        elif session and session.credentials:
            self._change(State.CLOSING)
            self._timer.set(_time.now() + RELEASE_SECONDS)
        else:
            self._finish()
        if session:
            session.owner = self if self._state is State.CLOSING else None
            session.close()

    def _finish(self) -> None:
        if self._state is State.ENDED:
            return
        if self._incarnation:
            self._inform("has left")
        if self._workers.get(self.pool) is self:
            del self._workers[self.pool]
        self._state = State.ENDED  # after that, so that the caller can run the pool again
        self._timer.stop()
        self._health.stop()
        self.engine.remove(self)
        self._wake()

    def _ask(self, state: State) -> None:
        self._change(state)
        self._timer.set(_time.now() + _SILENCE_SECONDS)
        self._submit()

    def _change(self, state: State) -> None:
        if self._state is State.MEMBER:
            self._pipeline.unsubscribe(f"sync {self.pool}")
        self._state, self._expected = state, None
        self._pipeline.withdraw(self)

    def _submit(self) -> None:
        if State.CREATING <= self._state <= State.MEMBER:
            self._pipeline.submit(self, POOLS)

    def _pause(self) -> None:
        self._failures += 1
        self._timer.set(_time.now() + _time.pause_after(self._failures))

    def _evicted(self) -> CoorddError:
        return LockLost(f"{self._name} has been evicted")

    def _deleted(self) -> CoorddError:
        return Misconfigured(f"the pool {self.pool!r} has been deleted")

    def _inform(self, message: str) -> None:
        self.engine.log(logging.INFO, f"{self._name} {message}")

    def _hand_to_caller(self, queue: deque[Grant], grant: Grant) -> None:
        queue.append(grant)
        if len(queue) == 1:  # otherwise the caller has yet to take the others
            self._wake()

    def _wake(self) -> None:
        for wake in self.watchers.copy():
            wake()
