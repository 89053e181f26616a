"""Keeps the local copy of a pool's table up to date."""

import math
from collections.abc import Callable

from . import _time
from ._backlog import POOLS
from ._call import Call
from ._engine import Engine
from ._errors import CoorddError, Unavailable, closed_error
from ._loop import Timer
from ._replies import NODE_CODES, as_error, other_count_error, refusal
from ._resp import Command, Push, Reply
from ._table import Table, is_update, updated

_SILENCE_SECONDS = 2.0  # after which it asks, because a node that has stopped sends no push


class Router(Call):
    """Any thread may read table and error. Once error is set, a new Router must take over."""

    deadline = math.inf

    def __init__(self, engine: Engine, name: str, count: int, routers: dict[str, Router]) -> None:
        """It removes itself from routers at its end."""
        self._engine, self._name, self._count, self._routers = engine, name, count, routers
        self.pipeline = engine.acquires[0]
        self.table: Table | None = None
        self.error: CoorddError | None = None
        self.watchers: set[Callable[[], None]] = set()  # are woken when either changes
        self._base: Table | None = None  # table, unless that is of a former cluster
        self._is_watching = False
        self._refusal = ""  # the code of the last one that was logged
        self._timer = Timer(engine.loop, self._submit)

    def refresh(self) -> None:
        """Starts the router, or asks for the changes. Any thread may call it."""
        self._engine.loop.post(self._refresh)

    # The other methods run on the engine's thread. As a call:

    def fail(self, error: CoorddError) -> None:
        if not self.table:
            self._end(error)

    def on_locker_closed(self) -> None:
        self._end(closed_error())

    def on_locker_collected(self) -> None:
        self._end(closed_error())

    def on_cluster_changed(self) -> None:
        self._base = None
        self.resubscribe()

    def abandon(self) -> None:
        self.error = Unavailable(f"the table of the pool {self._name!r} is the parent process's")
        self._wake()

    # As a request and a subscriber.

    def command(self) -> Command:
        base = self._base
        since = ("SINCE", base.version, "INCARNATION", base.incarnation) if base else ()
        return ("POOL.TABLE" if self._is_watching else "POOL.WATCH", self._name, *since)

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        if self.error:
            return True
        if is_update(reply):
            self._is_watching = True
            self._apply(reply)
            return True
        error, problem = as_error(reply), f"cannot read the pool {self._name!r}"
        if error.code in NODE_CODES:
            return False
        if error.code == "NOPOOL":  # its first worker may be about to create it
            self._end(Unavailable(f"{problem}: {error}"))
        elif not self.table:
            self._end(refusal(problem, error))
        else:
            if self._refusal != error.code:
                self._refusal = error.code
                self._engine.warn(f"{problem}, so its routes may be outdated: {error}")
            self._timer.set(_time.now() + _time.jitter(_SILENCE_SECONDS))
        return True

    def repeat(self, command: Command) -> None:
        self._submit()

    def drop(self) -> None:
        raise AssertionError("a request without a deadline was dropped")

    def on_push(self, push: Push) -> None:
        if is_update(push[2]):
            self._apply(push[2])
        else:  # the pool was deleted, which has ended the watch
            self.resubscribe()

    def resubscribe(self) -> None:
        self._is_watching = False
        self._submit()

    def _refresh(self) -> None:
        if self._engine.is_closed:
            self._end(closed_error())
        elif not self.error:
            self._engine.add(self)
            self.pipeline.listen(f"pool {self._name}", self)
            self._submit()

    def _submit(self) -> None:
        if not self.error:
            self.pipeline.submit(self, POOLS)

    def _apply(self, update: Reply) -> None:
        self._timer.set(_time.now() + _SILENCE_SECONDS)
        if update["partitions"] != self._count:
            self._end(other_count_error(self._name, update["partitions"], self._count))
        elif not (table := updated(self._base, update)):
            self._submit()
        elif table is not self.table:
            self.table = self._base = table
            self._wake()

    def _end(self, error: CoorddError) -> None:
        if self.error:
            return
        self._routers.pop(self._name, None)
        self.error, self.table = error, None
        self._timer.stop()
        self.pipeline.withdraw(self)
        self.pipeline.unsubscribe(f"pool {self._name}")
        self._engine.remove(self)
        self._wake()

    def _wake(self) -> None:
        for wake in self.watchers.copy():
            wake()
