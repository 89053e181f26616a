"""One attempt to take a lock, which ends with an error or a block."""

import enum
import math
from collections.abc import Callable
from contextvars import copy_context

from . import _time
from ._backlog import ACQUIRES
from ._block import Block
from ._call import ANSWER_SECONDS, RELEASE_SECONDS, Call
from ._claim import DAY, Claim
from ._errors import AlreadyDone, CoorddError, Misconfigured, ReplyError, Unavailable, closed_error
from ._events import Event, Kind
from ._loop import Timer
from ._pipeline import TOO_MANY_CALLS
from ._replies import (
    GRANT,
    JOB_GRANT,
    LIMIT_CODES,
    LIMITED_GRANT,
    NODE_CODES,
    PLACE,
    as_error,
    busy_error,
    has_form,
    outcome_of,
    refusal,
)
from ._resp import Command, Push, Reply
from ._session import Owner, Session
from ._spares import Spares

_REFUSED_AWAIT_PAUSE = 1.0
_MAX_RENEWALS_BEFORE_WORK = 3


class State(enum.IntEnum):
    """An acquire that loses its session returns to OPENING."""

    OPENING = enum.auto()  # it needs a session
    ACQUIRING = enum.auto()  # it asks for the lock
    WAITING = enum.auto()  # it has a place in the queue
    GRANTED = enum.auto()  # it needs a renewal, or the connection for renewals
    CLOSING = enum.auto()  # it has failed, and the caller waits for the close of the session
    ENDED = enum.auto()


_ASKING = (State.ACQUIRING, State.WAITING)  # the states that have reserved a subscription


class Subscription(enum.Enum):
    """Whether the node will push the end of the wait."""

    ACTIVE = enum.auto()
    NEEDS_ACQUIRE = enum.auto()
    NEEDS_AWAIT = enum.auto()  # because a quota has refused to repeat the acquire


class Acquire(Call, Owner):
    """The caller's methods never block. wake is called at ENDED, and then by the block."""

    needs_renewals = delays_close = True

    def __init__(self, spares: Spares, claim: Claim, wake: Callable[[], None]) -> None:
        self._engine = engine = spares.engine
        self._spares, self.claim, self._wake = spares, claim, wake
        if engine.events:
            claim.context = copy_context()
        self.block: Block | None = None
        self._error: CoorddError | None = None
        self._state = State.OPENING
        self._session: Session | None = None
        self._pipeline = engine.acquires[0]
        self._command: Command | None = None  # whose reply is expected
        self._waiter, self._subscription = "", Subscription.NEEDS_ACQUIRE  # while WAITING
        self._grant: Reply = None  # while GRANTED
        self._late_renewals = 0
        self._restarts = 0
        self._spare: Session | None = None  # that it has taken
        self._opens_spare = False  # at the end of the block
        self._began = _time.now()
        self._wait_until = self._began + claim.wait
        self._is_wait_over = False
        self._give_up_at = self._wait_until + ANSWER_SECONDS
        self._has_queued = False  # with the present session
        self._timer = Timer(engine.loop, self._on_timer)
        self._retry = Timer(engine.loop, self._on_retry)

    # The caller's methods.

    def start(self) -> None:
        self._engine.loop.post(self._start)

    def can_enter(self) -> bool:
        """Reports whether the block may run. Raises if the acquire has failed."""
        state = self._state  # first, because the engine sets it after the block
        if self.block:
            self.block.check(0)
            return True
        if state is State.ENDED or self._engine.is_inherited():
            error, self._error = self._error, None  # its traceback will refer to this acquire
            raise error or Unavailable(f"the wait for {self.claim} is the parent process's")
        return False

    def end(self) -> None:
        """Ends the wait or the block. It may be repeated, also in a finalizer."""
        if self.block:
            self.block.end()
        elif not self.has_ended():
            self._engine.loop.post(self._cancel)

    def has_ended(self) -> bool:
        """Reports whether the acquire has ended, and its block too if it has one."""
        state = self._state  # first, because the engine sets it after the block
        if self.block:
            return self.block.has_ended()
        return state is State.ENDED or self._engine.is_inherited()

    # The other methods run on the engine's thread. As a call:

    def fail(self, error: CoorddError) -> None:
        if self._state < State.CLOSING:
            self._error = error
            self._report("refused", error)
            self._close()

    def on_locker_closed(self) -> None:
        self.fail(closed_error())

    def on_renewals_connected(self) -> None:
        self._try_to_enter()

    def abandon(self) -> None:
        self._wake()

    # As the owner of a session.

    def on_opened(self) -> None:
        self._change(State.ACQUIRING)

    def on_open_refused(self, error: ReplyError | None) -> None:
        was_spare, self._session = self._session is self._spare, None
        if was_spare:  # a quota may have counted it together with the session that it replaces
            self._open()
        elif error:
            self.fail(refusal(f"cannot acquire {self.claim}", error))
        else:
            self.drop()

    def on_renewed(self) -> None:
        self._try_to_enter()
        if self._state is State.GRANTED:
            self._late_renewals += 1
            if self._late_renewals >= _MAX_RENEWALS_BEFORE_WORK:  # or the lock would stay unused
                limit = "max_hold" if self.claim.max_hold < self.claim.ttl else "TTL"
                seconds = min(self.claim.ttl, self.claim.max_hold)
                self._give_up(f"replies take too long for a {limit} of {seconds} s")

    def on_renewal_refused(self, error: ReplyError) -> None:
        if error.code == "NOPERM":
            self.fail(Misconfigured(f"cannot renew {self.claim}: {error}"))

    def on_lost(self) -> None:
        if session := self._session:
            self._session, self._has_queued = None, False
            session.close()
            self._restarts += 1
            self._change(State.OPENING)
            self._retry.set(_time.now() + _time.pause_after(self._restarts))

    def on_closed(self, session: Session) -> None:
        if session is self._session:
            self._finish()

    # As a request and a subscriber.

    @property
    def deadline(self) -> float:
        return math.inf if self._has_queued else self._give_up_at

    def command(self) -> Command | None:
        claim, command = self.claim, None
        if self._state is State.WAITING and self._subscription is not Subscription.NEEDS_ACQUIRE:
            mode = () if self._subscription is Subscription.ACTIVE else ("ASYNC",)
            command = ("LOCK.AWAIT", claim.names[0], self._waiter, *mode)
        elif self._state in _ASKING and self._session:
            # Only the secret lets a new connection have the wait withdrawn if this process dies.
            command = (*claim.command, "SESSION", *self._session.credentials, "OWNER", "hold")
            if claim.called_at is not None:
                command = (*command, "AGE", int((_time.now() - claim.called_at) * 1000))
            # Without WAIT, the command leaves the queue and learns who holds the lock.
            if (left := self._wait_until - _time.now()) > 0:
                wait_ms = math.ceil(min(left + ANSWER_SECONDS, DAY) * 1000)
                command = (*command, "WAIT", wait_ms, "ASYNC")
        self._command = command
        return command

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if command is not self._command:
            pass  # the state has changed meanwhile
        elif isinstance(reply, ReplyError) and reply.code in NODE_CODES:
            return False
        elif has_form(reply, PLACE):
            self._on_queued(reply["waiter"], is_subscribed=command[-1] == "ASYNC")
        else:
            self._on_outcome(reply)
        return True

    def repeat(self, command: Command) -> None:
        if command is self._command:
            self._submit()

    def drop(self) -> None:
        self._give_up(TOO_MANY_CALLS)

    def on_push(self, push: Push) -> None:
        self._on_outcome(outcome_of(push))

    def resubscribe(self) -> None:
        self._subscription = Subscription.NEEDS_ACQUIRE
        self._submit()

    # The steps, in their order.

    def _start(self) -> None:
        if self._engine.is_closed:
            self.fail(closed_error())
            return
        self._engine.add(self)
        if _time.now() < self._wait_until:
            self._timer.set(self._wait_until)
        else:
            self._end_wait()
        self._spare = self._spares.take(self.claim.ttl)
        self._opens_spare = bool(self._spare) or self._spares.follows_block(self.claim.ttl)
        if self._spare:
            self._adopt(self._spare)
        else:
            self._open()

    def _adopt(self, session: Session) -> None:
        self._session, session.owner = session, self
        session.open_by(self._give_up_at)
        if session.credentials:
            self.on_opened()

    def _open(self) -> None:
        self._session = Session(self._engine, self, self.claim.ttl, self._give_up_at)

    def _submit(self) -> None:
        self._pipeline.submit(self, ACQUIRES)

    def _on_queued(self, waiter: str, *, is_subscribed: bool) -> None:
        self._has_queued = True
        if self._is_wait_over:  # it has ended while the request was on its way
            self._change(State.ACQUIRING)
            return
        if waiter != self._waiter:
            self._change(State.WAITING)
            self._waiter = waiter
            self._pipeline.subscribe(waiter, self)
        if is_subscribed:
            self._subscription = Subscription.ACTIVE

    def _on_outcome(self, outcome: Reply) -> None:
        session = self._session
        assert session
        form = LIMITED_GRANT if self.claim.max_hold < math.inf else GRANT
        if has_form(outcome, form) and (not self.claim.run or has_form(outcome, JOB_GRANT)):
            self._on_granted(session, outcome)
            return
        error, is_waiting = as_error(outcome), self._state is State.WAITING
        if error.code == "HELD":
            self.fail(busy_error(str(self.claim), str(error), self._engine.session_ids))
        elif error.code == "DONE" and self.claim.run:
            self._error = AlreadyDone()
            self._close()
        elif error.code == "TIMEOUT" and is_waiting:
            self._change(State.ACQUIRING)
        elif error.code in ("NOSESSION", "CANCELLED", "NOTHELD"):
            # The session may keep a loss, which its next renewal would blame on the next grant.
            session.lose(str(error))
        elif error.code in (*LIMIT_CODES, *NODE_CODES) and is_waiting:
            if error.code in NODE_CODES:  # in a push, which has used the subscription
                self._subscription = Subscription.NEEDS_ACQUIRE
            elif self._subscription is Subscription.NEEDS_ACQUIRE:
                self._subscription = Subscription.NEEDS_AWAIT
            self._retry.set(_time.now() + _time.jitter(_REFUSED_AWAIT_PAUSE))
        else:
            self.fail(refusal(f"cannot acquire {self.claim}", error))

    def _on_granted(self, session: Session, grant: Reply) -> None:
        if self.claim.max_hold < math.inf:
            session.limit(grant["until_ms"], self.claim.max_hold)
        self._change(State.GRANTED)
        self._grant, self._late_renewals = grant, 0
        self._try_to_enter()

    def _try_to_enter(self) -> None:
        session = self._session
        if self._state is not State.GRANTED or not session:
            return
        if session.deadline - _time.now() < min(self.claim.ttl, self.claim.max_hold) / 4:
            if session.is_limited:  # otherwise a renewal is due already
                session.renew_now()
        # Opening that connection during the work could take longer than the lock lasts.
        elif self._engine.renewals.is_connected():
            self._report("granted", None)
            self.block = Block(
                self._spares,
                self.claim,
                session,
                self._grant,
                self._wake,
                opens_spare=self._opens_spare,
            )
            self._finish()

    def _on_retry(self) -> None:
        if self._state is State.OPENING:
            self._open()
        else:
            self._submit()

    def _on_timer(self) -> None:
        if self._state is State.CLOSING:
            self._finish()
        elif not self._is_wait_over:
            self._end_wait()
        elif self._is_overloaded():
            self.drop()
        else:
            problem = self._pipeline.problem or self._engine.renewals.problem
            self._give_up(problem or "no node has answered in time")

    def _is_overloaded(self) -> bool:
        request = self._session if self._state is State.OPENING else self
        return request is not None and self._pipeline.is_overloaded_for(request)

    def _end_wait(self) -> None:
        # This time starts when the end of the wait is noticed, so a paused process still asks.
        self._is_wait_over, self._give_up_at = True, _time.now() + ANSWER_SECONDS
        self._timer.set(self._give_up_at)
        if self._session:
            self._session.open_by(self._give_up_at)
        if self._state is State.WAITING:
            self._change(State.ACQUIRING)

    def _give_up(self, reason: str) -> None:
        self.fail(Unavailable(f"cannot acquire {self.claim}: {reason}"))

    def _cancel(self) -> None:
        if self.block:
            self.block.end()
        elif self._state < State.CLOSING:
            self._close()

    def _close(self) -> None:
        self._change(State.CLOSING)
        session = self._session
        if session and session.credentials:
            self._timer.set(_time.now() + RELEASE_SECONDS)
        else:  # no lock can be taken, so the caller need not wait
            self._finish()
        if session:
            session.close()

    def _finish(self) -> None:
        self._state, self._session, self._spare = State.ENDED, None, None
        self._timer.stop()
        self._retry.stop()
        self._engine.remove(self)
        self._wake()

    def _change(self, state: State) -> None:
        """Leaves the request of the former state, and submits that of the new one."""
        if self._state in _ASKING:
            self._pipeline.withdraw(self)
            self._pipeline.unsubscribe(self._waiter)
            if state is not State.WAITING:
                self._pipeline.reserved -= 1
        self._state, self._command, self._waiter = state, None, ""
        self._retry.set(math.inf)
        if state is State.OPENING:
            self._pipeline = self._engine.acquires[0]
        elif state is State.ACQUIRING:
            self._pipeline = self._engine.reserve_subscription()
            self._submit()

    def _report(self, kind: Kind, error: CoorddError | None) -> None:
        if self._engine.events and (context := self.claim.context) is not None:
            event = Event(kind, self.claim.names, _time.now() - self._began, error)
            self._engine.events.add(event, context)
