"""What the Lockers for threads and for asyncio share: their settings, and their engine."""

import inspect
import os
import weakref
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, NamedTuple

from . import _process, _time
from ._acquire import Acquire
from ._assignment import list_names
from ._call import RELEASE_SECONDS
from ._claim import Claim, check_name
from ._dial import Dial
from ._engine import Engine, is_engine_thread
from ._errors import Unavailable
from ._events import Hook, log
from ._hand_over import HAND_OVER_SECONDS, HandOver
from ._link import Connector
from ._nodes import Nodes
from ._query import Query
from ._router import Router
from ._settings import Settings
from ._sleeper import Sleeper, wait_for_engine
from ._spares import Spares
from ._worker import Worker

_MAX_PARTITIONS = 65_536


class Runtime(NamedTuple):
    """What a Locker has in one process."""

    engine: Engine
    spares: Spares
    finalizer: weakref.finalize[..., BaseLocker]
    workers: dict[str, Worker]  # by pool
    routers: dict[str, Router]

    def close(self) -> None:
        self.engine.close()
        # The finalizer refers to the hook, which would keep a Locker alive if it refers to that.
        self.finalizer.detach()


class BaseLocker:
    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        user: str | None = None,
        password: str | None = None,
        tls: bool | None = None,
        tls_ca: str | os.PathLike[str] | None = None,
        client_cert: str | os.PathLike[str] | None = None,
        client_key: str | os.PathLike[str] | None = None,
        on_event: Hook | None = None,
    ) -> None:
        """Checks the settings and reads their files, or raises Misconfigured. It does not connect.

        Without endpoints, each unset argument is read from its variable, such as COORDD_ENDPOINTS
        or COORDD_TLS_CA, and the default is "coordd dev". With endpoints, no variable is read.

        endpoints has the nodes or their load balancer, as HOST:PORT or as redis:// or rediss://
        URLs, in a list or separated by commas. tls_ca is a PEM file with the authorities to trust
        instead of the system's. client_cert and client_key are PEM files too, and are read again
        when they change. Each file turns TLS on.

        on_event is called with an Event for each grant, refusal, loss and release, in order, on a
        thread of its own, and in a copy of the context of the lock's caller. Its errors are logged.
        If it is 10,000 events behind, further ones are dropped.
        """
        if on_event is not None and (
            not callable(on_event) or inspect.iscoroutinefunction(on_event)
        ):
            raise TypeError("on_event must be a function that is not async")
        self._hook, self._is_closed = on_event, False
        login = {"user": user, "password": password}
        files = {"tls_ca": tls_ca, "client_cert": client_cert, "client_key": client_key}
        paths = {name: path and os.fspath(path) for name, path in files.items()}
        self._settings = Settings(endpoints, {**login, "tls": tls, **paths})
        self._runtimes: dict[_process.Identity, Runtime] = {}
        self._pools: dict[str, Any] = {}
        self._partition_counts: dict[str, int] = {}  # by pool

    def __getstate__(self) -> dict[str, object]:
        """A copy in another process has the same settings, and its own connections."""
        return {**self.__dict__, "_runtimes": {}}

    def _sleeper(self) -> Sleeper:
        raise NotImplementedError

    def _waiters(self) -> set[int]:
        """Returns the current thread or task, and the tasks that wait for it."""
        raise NotImplementedError

    def _is_promised(self, pool: str, number: int) -> bool:
        """Reports whether a fake is about to give this partition to the pool's worker."""
        return False

    def _connector(self, engine: Engine) -> Connector:
        return partial(Dial, Nodes(engine, self._settings))

    def _new_acquire(self, claim: Claim, wake: Callable[[], None]) -> Acquire:
        return Acquire(self._runtime().spares, claim, wake)

    async def _read(self, name: str) -> Query:
        sleeper = self._sleeper()
        query = Query(self._engine(), name, sleeper.wake)
        try:
            query.start()
            await wait_for_engine(sleeper, query.is_answered, 0)
        finally:
            query.end()
        return query

    def _pool[P](self, make: Callable[[Any, str, int], P], name: str, partitions: int) -> P:
        check_name(name, "the name of a pool")
        if not isinstance(partitions, int) or not 1 <= partitions <= _MAX_PARTITIONS:
            raise ValueError(f"partitions must be an integer from 1 to {_MAX_PARTITIONS}")
        if (count := self._partition_counts.setdefault(name, int(partitions))) != partitions:
            raise ValueError(f"this Locker has the pool {name!r} with {count} partitions")
        pool: P = self._pools.setdefault(name, make(self, name, count))
        return pool

    def _started_runtime(self) -> Runtime | None:
        return self._runtimes.get(_process.identity())

    def _engine(self) -> Engine:
        return self._runtime().engine

    def _runtime(self) -> Runtime:
        if is_engine_thread():
            raise Unavailable("a finalizer cannot wait for a lock on the thread of the package")
        process = _process.identity()
        runtime = self._runtimes.get(process) or self._start(process)
        if self._is_closed:  # close may have come before the engine
            runtime.close()
        return runtime

    def _start(self, process: _process.Identity) -> Runtime:
        try:
            engine = Engine(self._connector, self._hook)
        except OSError as error:
            raise Unavailable(f"cannot open a socket: {error}") from error
        finalizer = weakref.finalize(self, _stop, self._runtimes, process, engine)
        finalizer.atexit = False
        engine.start()
        # The engine is published last, so that an interrupt cannot leave one without a thread.
        new = Runtime(engine, Spares(engine), finalizer, {}, {})
        runtime = self._runtimes.setdefault(process, new)
        if runtime.engine is not engine:
            finalizer.detach()
            engine.stop()
        return runtime

    def _begin_close(self) -> Callable[[], bool]:
        """Returns the condition that the caller of close waits for."""
        self._is_closed = True
        if not (runtime := self._started_runtime()):
            return lambda: True
        runtime.close()
        workers = [one for one in runtime.workers.copy().values() if not one.has_timed_out]
        for worker in workers:
            worker.leave()
        hand_over = HandOver(workers, HAND_OVER_SECONDS, self._waiters())
        until = _time.now() + RELEASE_SECONDS if hand_over.can_wait else 0

        def has_closed() -> bool:
            if not (runtime.engine.has_closed() or _time.now() >= until) or not hand_over.is_over():
                return False
            for worker in hand_over.late:
                log.warning(
                    "close has waited %.0f s for the worker %r of the pool %r, which still has %s",
                    HAND_OVER_SECONDS,
                    worker.options.id,
                    worker.pool,
                    list_names(worker.grants()) or "to hear from the cluster",
                )
            return True

        return has_closed


def _stop(
    runtimes: dict[_process.Identity, Runtime], key: _process.Identity, engine: Engine
) -> None:
    runtimes.pop(key, None)  # a generator that is collected with the Locker may still take a lock
    engine.stop()
