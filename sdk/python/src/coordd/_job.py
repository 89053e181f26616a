"""The requests that mark a job's run as done. They run on the engine's thread."""

import math
from collections.abc import Callable

from . import _time
from ._backlog import CLOSES
from ._engine import Engine
from ._errors import ReplyError
from ._loop import Timer
from ._replies import LIMIT_CODES, NODE_CODES
from ._resp import Command, Reply


class Mark:
    """Repeats JOB.DONE after each temporary failure, until stop. It ignores other refusals."""

    deadline = math.inf

    def __init__(self, engine: Engine, command: Command) -> None:
        self._engine, self._command = engine, command
        self._is_stopped = False
        self._problem = ""
        self._refusals = 0
        self._retry = Timer(engine.loop, self._submit)
        self._submit()

    def stop(self) -> None:
        self._is_stopped = True
        self._retry.stop()
        self._engine.renewals.withdraw(self)

    def command(self) -> Command:
        return self._command

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if not isinstance(reply, ReplyError):
            self._end(is_marked=True)
            return True
        self._problem = str(reply)
        if reply.code in LIMIT_CODES:  # leaving the node would delay the renewals of other holds
            self._refusals += 1
            self._retry.set(_time.now() + _time.pause_after(self._refusals))
        elif reply.code not in NODE_CODES:
            self.drop()
        return reply.code not in NODE_CODES

    def repeat(self, command: Command) -> None:
        self._submit()

    def drop(self) -> None:
        self._end(is_marked=False)

    def _submit(self) -> None:
        if not self._is_stopped:
            self._engine.renewals.submit(self, CLOSES)

    def _end(self, *, is_marked: bool) -> None:
        self.stop()


class FinalMark(Mark):
    """The mark at the end of the block. It tries for up to a TTL, and logs a failure."""

    def __init__(
        self, engine: Engine, command: Command, ttl: float, on_end: Callable[[bool], None]
    ) -> None:
        """on_end learns whether the cluster has accepted the command."""
        super().__init__(engine, command)
        self._on_end = on_end
        self._timeout = Timer(engine.loop, self.drop)
        self._timeout.set(_time.now() + ttl)

    def _end(self, *, is_marked: bool) -> None:
        if self._is_stopped:
            return
        self.stop()
        self._timeout.stop()
        if not is_marked:
            problem = self._engine.renewals.problem or self._problem or "no node has answered"
            work = f"the finished work of {self._command[1]!r}"
            self._engine.warn(f"{work} could not be marked, and may run again: {problem}")
        self._on_end(is_marked)
