"""The engine's side of Pool.run, which keeps one membership after another."""

import math
from collections import deque
from collections.abc import Callable
from functools import partial

from . import _time
from ._call import RELEASE_SECONDS, Call
from ._engine import Engine
from ._errors import CoorddError, closed_error
from ._loop import Timer
from ._membership import Member, Membership
from ._partition import Grant
from ._session import State

HEALTH_TIMEOUT = 5.0
NO_RESULT = f"the health check has no result after {HEALTH_TIMEOUT:.0f} s"

_STUCK_SECONDS = 30.0  # for which work may outlast its membership
_POLL_SECONDS = 0.005  # for the close of the last session


class Worker(Call):
    """The caller's methods never block."""

    delays_close = True

    def __init__(
        self, engine: Engine, member: Member, workers: dict[str, Worker], *, has_work: bool
    ) -> None:
        """It is in workers from its start until all its work has returned."""
        self.engine, self.member, self._workers = engine, member, workers
        self.membership: Membership | None = None
        self.new_grants: deque[Grant] = deque(maxlen=None if has_work else 0)
        self.watchers: set[Callable[[], None]] = set()  # are woken by new grants and at the end
        self.error: Exception | None = None
        self._has_ended = False
        self._failures = 0
        self._problem = ""  # the kind of the last one that was logged
        self._timer = Timer(engine.loop, self._join)
        self._health_timer = Timer(engine.loop, partial(self._set_health, NO_RESULT, math.inf))

    # The caller's methods.

    def start(self) -> None:
        self.engine.loop.post(self._start)

    def leave(self) -> None:
        self._post(self.on_locker_closed)

    def report(self) -> None:
        self._post(self._report)

    def set_health(self, illness: str, next_check: float) -> None:
        self._post(partial(self._set_health, illness, next_check))

    def has_ended(self) -> bool:
        return self._has_ended or self.engine.is_inherited()

    def delays_exit(self) -> bool:
        return self.member.is_leaving and not self._has_ended

    def _post(self, call: Callable[[], None]) -> None:
        if not self.has_ended():
            self.engine.loop.post(call)

    # The other methods run on the engine's thread. As a call:

    def fail(self, error: CoorddError) -> None:
        if self.member.has_synced:
            self.on_problem(type(error).__name__, f"keeps trying: {error}")
        elif self.membership:
            self.membership.end(str(error), error)

    def on_locker_closed(self) -> None:
        if self.member.is_leaving or self._has_ended:
            return
        self.member.is_leaving = True
        if self.membership:
            self.membership.report()
        elif not self.error:
            self._finish()

    def abandon(self) -> None:
        self._wake()
        for grant in list(self.membership.grants.values()) if self.membership else ():
            grant.stop("it belongs to the parent process")

    # As the listener of a membership.

    def on_granted(self, grant: Grant) -> None:
        self._failures, self._problem = 0, ""
        self.new_grants.append(grant)
        if len(self.new_grants) == 1:  # otherwise the caller has yet to take the others
            self._wake()

    def on_problem(self, kind: str, message: str) -> None:
        if not kind or kind != self._problem:
            self._problem, member = kind, self.member
            self.engine.warn(f"the worker {member.id!r} of the pool {member.pool!r} {message}")

    def on_ending(self, error: CoorddError | None) -> None:
        self.error = error
        self._after(_STUCK_SECONDS, self._on_stuck)

    def on_stopped(self) -> None:
        assert self.membership
        session, self.membership = self.membership.session, None
        until = _time.now() + RELEASE_SECONDS

        def finish_after_close() -> None:
            if session.state is State.CLOSED or _time.now() >= until:
                self._finish()
            else:
                self._after(_POLL_SECONDS, finish_after_close)

        if self.error or self.member.is_leaving:
            finish_after_close()
        else:
            self._failures += 1
            self._after(_time.pause_after(self._failures), self._join)

    def _after(self, seconds: float, call: Callable[[], None]) -> None:
        self._timer.call = call
        self._timer.set(_time.now() + seconds)

    def _start(self) -> None:
        if self.engine.is_closed:
            self.error = closed_error()
        elif self._workers.setdefault(self.member.pool, self) is not self:
            self.error = ValueError(f"this Locker already runs the pool {self.member.pool!r}")
        if self.error:
            self._finish()
            return
        self.engine.add(self)
        if self.member.illness is None:
            self._health_timer.set(_time.now() + HEALTH_TIMEOUT)
        self._join()

    def _join(self) -> None:
        self.membership = Membership(self.engine, self.member, self)

    def _report(self) -> None:
        if self.membership:
            self.membership.report()

    def _set_health(self, illness: str, next_check: float) -> None:
        if self._has_ended:
            return
        # The timer also finds an event loop that is too blocked to start the next check.
        self._health_timer.set(next_check + HEALTH_TIMEOUT)
        former = self.member.illness
        # The first reason stays, because each new one would cost a write.
        if former is None or bool(former) != bool(illness):
            self.member.illness = illness
            if illness or former:
                self.on_problem("", f"is unhealthy: {illness}" if illness else "is healthy again")
            self._report()

    def _on_stuck(self) -> None:
        assert self.membership
        names = ", ".join([grant.name for grant in self.membership.grants.values()][:3])
        problem = f"has not returned {_STUCK_SECONDS:.0f} s after its loss; end the process"
        self.error, self._has_ended = CoorddError(f"the work on {names} {problem}"), True
        self._wake()

    def _finish(self) -> None:
        self._timer.stop()
        self._health_timer.stop()
        if self._workers.get(self.member.pool) is self:
            del self._workers[self.member.pool]
        self.engine.remove(self)
        self._has_ended = True
        self._wake()

    def _wake(self) -> None:
        for wake in self.watchers.copy():
            wake()
