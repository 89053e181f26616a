"""A granted lock, from the start of the work to its release."""

import enum
from collections.abc import Callable

from . import _time
from ._call import Call
from ._claim import Claim
from ._errors import LockLost
from ._events import Event
from ._job import FinalMark, Mark
from ._resp import Command, Reply
from ._session import Owner, Session
from ._spares import Spares


class State(enum.Enum):
    RUNNING = enum.auto()  # even if the lock is lost
    CLOSING = enum.auto()
    ENDED = enum.auto()


class Block(Call, Owner):
    """The caller's methods never block. wake is called at a loss and at ENDED."""

    def __init__(
        self,
        spares: Spares,
        claim: Claim,
        session: Session,
        grant: Reply,
        wake: Callable[[], None],
        *,
        opens_spare: bool,
    ) -> None:
        """Takes over the session."""
        self.engine, self.spares, self.claim = spares.engine, spares, claim
        self.token: int = grant["token"]
        self._began_ms = grant.get("began_ms")
        self._session, self._wake, self._opens_spare = session, wake, opens_spare
        self.state = State.RUNNING
        self.is_left = False  # the caller has called end
        self.is_done = False  # the result of the work is durable
        self.needs_mark = False  # the run of its job is yet to be marked
        self.watchers: set[Callable[[], None]] = set()  # are woken at is_over and at ENDED
        self._began = _time.now()
        self._is_reported = False
        self._early_mark: Mark | None = None
        self.engine.add(self)
        session.begin_work(self)

    # The caller's methods.

    def loss(self) -> LockLost | None:
        is_inherited = self.engine.is_inherited()
        reason = "it belongs to the parent process" if is_inherited else self._session.find_loss()
        if not reason:
            return None
        return LockLost(f"the lock {self.claim} with token {self.token} is lost: {reason}")

    def loss_to_raise(self) -> LockLost | None:
        loss = self.loss()  # also records a deadline that has passed, for the log and the hook
        return None if self.is_done else loss

    def is_over(self) -> bool:
        """Reports whether the lock is lost, or the caller has left the block."""
        return self.is_left or self.loss() is not None

    def safe_seconds(self) -> float:
        return self._session.deadline - _time.now()

    def check(self, seconds: float) -> None:
        if self.is_left:
            raise LockLost(f"the block of the lock {self.claim} has ended")
        if loss := self.loss():
            raise loss
        if seconds and not seconds < self.safe_seconds():
            raise LockLost(f"the lock {self.claim} is not safe for {seconds} more seconds")

    def done(self) -> None:
        self.is_done = True
        if self.claim.run and not (self.is_left or self.has_ended()):
            self.needs_mark = True
            self.engine.loop.post(self._mark_early)

    def end(self) -> None:
        """Releases the lock. It may be repeated, also in a finalizer."""
        self.is_left = True
        if not self.has_ended():
            self.engine.loop.post(self._close)

    def has_ended(self) -> bool:
        return self.state is State.ENDED or self.engine.is_inherited()

    def delays_exit(self) -> bool:
        return self.needs_mark and self.is_left

    # The other methods run on the engine's thread.

    def abandon(self) -> None:
        self._wake_all()

    def on_lost(self) -> None:
        self._report_end()
        self._wake()

    def on_closed(self, session: Session) -> None:
        self.state = State.ENDED
        self.engine.remove(self)
        self._wake_all()

    def _close(self) -> None:
        if self.state is State.RUNNING:
            self.state = State.CLOSING
            self._report_end()
            if self._early_mark:
                self._early_mark.stop()
            if self.needs_mark:
                # The session is still renewed, so no other call starts the run before its mark.
                command = self._mark_command("CLOSE")
                FinalMark(self.engine, command, self.claim.ttl, self._on_mark_ended)
            else:
                self._session.close()
            if not self._session.loss:
                self.spares.on_block_ended(self.claim.ttl, opens_spare=self._opens_spare)

    def _mark_early(self) -> None:
        """Keeps a crash during the rest of the block from repeating the work."""
        if self.state is State.RUNNING and not self._early_mark:
            self._early_mark = Mark(self.engine, self._mark_command("HOLD"))

    def _mark_command(self, ending: str) -> Command:
        claim = self.claim
        began = () if claim.called_at is None else ("BEGAN", self._began_ms)
        hold = ("SESSION", *self._session.credentials, "OWNER", "hold", ending)
        return ("JOB.DONE", claim.names[0], self.token, *claim.run, *began, *hold)

    def _on_mark_ended(self, is_marked: bool) -> None:
        self.needs_mark = False
        if is_marked:
            self._session.on_closed_by_owner()
        else:
            self._session.close()
            self._wake_all()

    def _wake_all(self) -> None:
        for wake in self._wake, *self.watchers.copy():
            wake()

    def _report_end(self) -> None:
        if self._is_reported:
            return
        self._is_reported = True
        if loss := self.loss() if self._session.loss else None:
            self.engine.warn(str(loss))
        if self.engine.events and (context := self.claim.context) is not None:
            names, seconds = self.claim.names, _time.now() - self._began
            self.engine.events.add(
                Event("lost" if loss else "released", names, seconds, loss), context
            )
        for wake in self.watchers.copy():
            wake()
