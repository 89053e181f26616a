"""Lockers for unit tests, which need no server.

    locker = FakeLocker()
    locker.take("wallet:1")
    with pytest.raises(LockBusy):
        pay(locker, "wallet:1")

Each fake has a cluster of its own in memory, and reads no variable or file. It behaves as a real
Locker does, in real time. The controls have taken effect when they return, and are never awaited.
"""

import math
from collections.abc import Callable
from typing import cast

from . import _threads, asyncio
from ._claim import check_name
from ._engine import Engine
from ._events import Hook
from ._fake import FakeCluster
from ._fake_pools import FakePool
from ._locker import BaseLocker
from ._pool import BasePool
from ._sleeper import ThreadSleeper

__all__ = ["AsyncFakeLocker", "FakeLocker"]

_MAX_ROUNDS = 100  # of the engine; a join needs about ten


class _Controls(BaseLocker):
    def __init__(self, *, on_event: Hook | None = None) -> None:
        """on_event is the hook of a real Locker."""
        super().__init__("unused.invalid:1", on_event=on_event)

    def take(self, name: str) -> None:
        """Lets another client, "other", hold a lock. Raises ValueError if the name is in use."""
        self._control(lambda cluster: cluster.take(name), name)

    def release(self, name: str) -> None:
        """Ends the hold that take has begun. Raises ValueError if there is none."""
        self._control(lambda cluster: cluster.release(name), name)

    def lose(self, name: str) -> None:
        """Takes a name from the blocks that hold it. Raises ValueError if there is none."""
        self._control(lambda cluster: cluster.lose(name), name)

    def assign(self, pool: BasePool | str, number: int) -> None:
        """Gives a partition to the pool's worker, now or when Pool.run joins.

        Pool.serve waits up to 5 s for that, so run may still be starting on another thread or task.
        The worker owns no others. Raises ValueError if the partition is assigned already.
        """
        self._control_pool(pool, lambda fake: fake.assign(number))

    def revoke(self, pool: BasePool | str, number: int) -> None:
        """Moves a partition once its work has ended. Raises ValueError if it is not assigned."""
        self._control_pool(pool, lambda fake: fake.revoke(number, is_lost=False))

    def lose_partition(self, pool: BasePool | str, number: int) -> None:
        """Takes a partition from its work at once. Raises ValueError if it is not assigned."""
        self._control_pool(pool, lambda fake: fake.revoke(number, is_lost=True))

    def set_available(self, available: bool) -> None:
        """While the cluster is unavailable, new calls raise Unavailable at once.

        Renewals get no answer, so running blocks lose their locks within a TTL.
        """
        self._control(lambda cluster: cluster.set_available(available))

    def _connector(self, engine: Engine) -> FakeCluster:
        return FakeCluster(engine, self._partition_counts)

    def _is_promised(self, pool: str, number: int) -> bool:
        if self._is_closed or not (runtime := self._started_runtime()):
            return False
        return cast(FakeCluster, runtime.engine.connector).is_promised(pool, number)

    def _control_pool(self, pool: BasePool | str, change: Callable[[FakePool], None]) -> None:
        name, idle = pool if isinstance(pool, str) else pool.name, list[bool]()
        self._control(lambda cluster: change(cluster.pool(name)), name)
        while not any(idle) and len(idle) < _MAX_ROUNDS:  # until the worker knows of the change
            self._control(lambda cluster: idle.append(cluster.engine.acquires[0].is_idle()))

    def _control(self, change: Callable[[FakeCluster], None], *names: str) -> None:
        for name in names:
            check_name(name)
        engine, sleeper = self._engine(), ThreadSleeper()
        outcomes: list[Exception | None] = []

        def run() -> None:
            try:
                change(cast(FakeCluster, engine.connector))
                outcomes.append(None)
            except Exception as error:
                outcomes.append(error)
            sleeper.wake()

        engine.loop.post(run)
        sleeper.block(lambda: bool(outcomes), math.inf)
        if error := outcomes.pop():
            raise error


class FakeLocker(_Controls, _threads.Locker):
    """A coordd.Locker on a cluster in memory."""


class AsyncFakeLocker(_Controls, asyncio.Locker):
    """A coordd.asyncio.Locker on a cluster in memory."""
