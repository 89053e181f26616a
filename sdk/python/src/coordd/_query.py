"""One request without a session, which reads the state of a lock."""

import math
from collections.abc import Callable
from dataclasses import dataclass

from . import _time
from ._backlog import READS
from ._call import ANSWER_SECONDS, Call
from ._engine import Engine
from ._errors import CoorddError, ReplyError, Unavailable, closed_error
from ._loop import Timer
from ._pipeline import TOO_MANY_CALLS
from ._replies import HOLDER, INFO, NODE_CODES, as_error, has_form, refusal
from ._resp import Command, Reply


@dataclass(frozen=True)
class Holder:
    """The holder of a lock at the time of Locker.holder."""

    client: str
    """The host, process ID and program. It is empty if it is not known, as for a Redis key."""
    token: int
    meta: str
    """The value that the holder has published, or an empty string."""


class Query(Call):
    """The caller's methods never block. wake is called when the query has ended."""

    def __init__(self, engine: Engine, name: str, wake: Callable[[], None]) -> None:
        self._engine, self._pipeline, self._wake = engine, engine.acquires[0], wake
        self._command: Command = ("LOCK.INFO", name, "BRIEF")
        self._problem = f"cannot read the lock {name!r}"
        self.deadline = math.inf
        self.holder: Holder | None = None
        self._has_ended = False
        self._error: CoorddError | None = None
        self._timer = Timer(engine.loop, self._on_timeout)

    # The caller's methods.

    def start(self) -> None:
        self._engine.loop.post(self._start)

    def is_answered(self) -> bool:
        """Raises if the query has failed."""
        if self._engine.is_inherited():
            raise Unavailable(f"{self._problem}: the request is the parent process's")
        if not self._has_ended:
            return False
        if self._error:
            try:
                raise self._error
            finally:
                self._error = None  # its traceback refers to this query
        return True

    def end(self) -> None:
        if not self._has_ended:
            self._engine.loop.post(self._finish)

    # The other methods run on the engine's thread.

    def command(self) -> Command:
        return self._command

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if self._has_ended:
            return True
        if isinstance(reply, ReplyError) and reply.code in NODE_CODES:
            return False
        if not has_form(reply, INFO) or not all(has_form(h, HOLDER) for h in reply["holders"]):
            self.fail(refusal(self._problem, as_error(reply)))
            return True
        # The list includes former holders whose at_least has not passed.
        first = next((one for one in reply["holders"] if not one.get("kept")), None)
        if first:
            self.holder = Holder(first["client"], first["token"], first["meta"])
        elif reply["state"] == "held" and reply["holders"] and len(command) > 2:
            self._command = command[:2]
            self._pipeline.submit(self, READS)
            return True
        elif reply["state"] == "held":
            self.holder = Holder("", reply["token"], "")
        self._finish()
        return True

    def repeat(self, command: Command) -> None:
        if not self._has_ended:
            self._pipeline.submit(self, READS)

    def drop(self) -> None:
        self.fail(Unavailable(f"{self._problem}: {TOO_MANY_CALLS}"))

    def fail(self, error: CoorddError) -> None:
        if not self._has_ended:
            self._error = error
            self._finish()

    def on_locker_closed(self) -> None:
        self.fail(closed_error())

    def abandon(self) -> None:
        self._wake()

    def _start(self) -> None:
        if self._engine.is_closed:
            self.fail(closed_error())
        else:
            self._engine.add(self)
            self.deadline = _time.now() + ANSWER_SECONDS
            self._timer.set(self.deadline)
            self._pipeline.submit(self, READS)

    def _on_timeout(self) -> None:
        if self._pipeline.is_overloaded_for(self):
            self.drop()
        else:
            reason = self._pipeline.problem or "no node has answered in time"
            self.fail(Unavailable(f"{self._problem}: {reason}"))

    def _finish(self) -> None:
        self._timer.stop()
        self._pipeline.withdraw(self)
        self._engine.remove(self)
        self._has_ended = True
        self._wake()
