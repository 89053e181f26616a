"""What the pools for threads and for asyncio share."""

import dataclasses
from typing import NoReturn, Protocol

from . import _time
from ._call import ANSWER_SECONDS
from ._caller import Caller
from ._claim import check_name, check_seconds
from ._errors import CoorddError, LockLost, Unavailable
from ._hand_over import HandOver
from ._hash import Key, partition_of
from ._locker import Runtime
from ._partition import Grant, Use
from ._router import Router
from ._run import Run
from ._sleeper import POLL_SECONDS, Condition
from ._statement import Finalizer
from ._table import NotOwner, Parked, Route, Table
from ._worker import ONE_PROCESS, Options, Worker

_MAX_ID_BYTES, _MAX_ADDRESS_BYTES = 128, 256
_LOAD_SECONDS = 5.0  # for which serve waits for load


class Source(Caller, Protocol):
    def _waiters(self) -> set[int]: ...
    def _is_promised(self, pool: str, number: int) -> bool: ...
    def _runtime(self) -> Runtime: ...
    def _started_runtime(self) -> Runtime | None: ...


class BasePool:
    """Its state is in the Locker's runtime, so that the child of a fork has none of it."""

    def __init__(self, locker: Source, name: str, partitions: int) -> None:
        self._locker, self._name, self._partitions = locker, name, partitions

    @property
    def name(self) -> str:
        return self._name

    @property
    def partitions(self) -> int:
        return self._partitions

    @property
    def started(self) -> bool:
        """Whether the cluster knows that the worker has started. Use it for a readiness probe.

        It is False again after a loss until the next start, and from the call of leave or close on.
        It sends no request.
        """
        worker = self._worker()
        return worker is not None and worker.has_started()

    def partition(self, key: Key) -> int:
        """Returns the partition of a key, as all clients compute it. It sends no request.

        A str counts as its UTF-8 bytes. One with a lone surrogate raises ValueError.
        """
        return partition_of(key, self._partitions)

    async def _run(self, options: Options) -> None:
        check_name(options.id, "id", _MAX_ID_BYTES)
        if options.address != "":
            check_name(options.address, "address", _MAX_ADDRESS_BYTES)
        functions = options.work, options.load, options.save, options.healthy
        if not all(one is None or callable(one) for one in functions):
            raise TypeError("work, load, save and healthy must be functions")
        options = dataclasses.replace(options, ttl=check_seconds("ttl", options.ttl))
        runtime = self._locker._runtime()
        worker = Worker(runtime.engine, self._name, self._partitions, options, runtime.workers)
        await Run(self._locker, worker).run()

    def _begin_leave(self, timeout: float) -> HandOver:
        if not timeout >= 0:
            raise ValueError("timeout must be 0 or more seconds, or math.inf")
        if worker := self._worker():
            worker.leave()
        return HandOver([worker] if worker else [], timeout, self._locker._waiters())

    def _worker(self) -> Worker | None:
        runtime = self._locker._started_runtime()
        return runtime.workers.get(self._name) if runtime else None

    def _grant(self, number: int) -> Grant | None:
        runtime = self._locker._started_runtime()
        worker = runtime.workers.get(self._name) if runtime else None
        assignment = worker.assignment if worker else None
        return assignment.grants.get(number) if assignment else None

    async def _await_load(self, number: int) -> Grant | None:
        """Is the slow path of serve. Returns None if the block must not run."""
        sleeper, until = self._locker._sleeper(), _time.now() + _LOAD_SECONDS
        while not (grant := self._grant(number)) or grant.is_moving:
            if not self._locker._is_promised(self._name, number) or _time.now() >= until:
                return None
            await sleeper.sleep(lambda: False, POLL_SECONDS)
        use = Use(grant)
        try:
            use.watchers.add(sleeper.wake)
            use.begin(self._locker._runner())
            await sleeper.sleep(lambda: grant.is_loaded or use.is_over(), until - _time.now())
        finally:
            use.end()
        return grant if grant.is_loaded else None

    async def _refuse(self, number: int) -> NoReturn:
        # A worker that is cut off refuses all keys, and must not delay the retries of its callers.
        runtime = self._locker._started_runtime()
        is_cut_off = bool(runtime and runtime.engine.acquires[0].problem)
        try:
            route = await self._owner(number, None, 0, 0 if is_cut_off else ANSWER_SECONDS)
        except Parked:
            raise
        except CoorddError:
            route = None
        reason = self._explain(number, route)
        raise NotOwner(f"this worker does not serve {self._name}/{number}{reason}", route)

    def _explain(self, number: int, route: Route | None) -> str:
        if grant := self._grant(number):
            is_loading = not (grant.is_loaded or grant.is_moving)
            cause = "load has not succeeded yet" if is_loading else "it must move or is lost"
            return f", because {cause}"
        owner = f"; the table names {route.worker!r}" if route and route.worker else ""
        if not (worker := self._worker()):
            return f", because no run is active in this process{owner}; {ONE_PROCESS}"
        if route and route.worker == worker.options.id:
            cause = "so the partition is moving, or another process uses that ID"
            return f"{owner}, which is this worker's own ID, {cause}; {ONE_PROCESS}"
        if route and route.address and route.address == worker.options.address:
            return f"{owner}, which has this worker's own address; {ONE_PROCESS}"
        return owner

    def _known_route(self, number: int, newer_than: Route | None, wait: float) -> Route | None:
        """Returns the result of owner, unless that has to wait."""
        if not wait >= 0:
            raise ValueError("wait must be 0 or more seconds, or math.inf")
        if newer_than is not None and not isinstance(newer_than, Route):
            raise TypeError("newer_than must be a Route")
        runtime = self._locker._started_runtime()
        router = runtime.routers.get(self._name) if runtime else None
        if router and (table := router.table) and _answers(table, number, newer_than):
            return self._route(table, number)
        return None

    async def _owner(
        self, number: int, newer_than: Route | None, wait: float, table_wait: float = ANSWER_SECONDS
    ) -> Route:
        if route := self._known_route(number, newer_than, wait):
            return route
        runtime, sleeper = self._locker._runtime(), self._locker._sleeper()
        new = Router(runtime.engine, self._name, self._partitions, runtime.routers)
        router, until = runtime.routers.setdefault(self._name, new), _time.now() + wait

        def has_answer(newer_than: Route | None) -> Condition:
            def condition() -> bool:
                if error := router.error:
                    raise type(error)(*error.args)  # callers must not share a traceback
                return (table := router.table) is not None and _answers(table, number, newer_than)

            return condition

        try:
            router.watchers.add(sleeper.wake)
            router.refresh()
            if await sleeper.sleep(has_answer(None), table_wait):
                await sleeper.sleep(has_answer(newer_than), until - _time.now())
        finally:
            router.watchers.discard(sleeper.wake)
        if table := router.table:
            return self._route(table, number)
        problem = router.error or router.pipeline.problem or "no node has answered in time"
        raise Unavailable(f"cannot read the pool {self._name!r}: {problem}")

    def _route(self, table: Table, number: int) -> Route:
        if number in table.parked:
            raise Parked(f"the partition {self._name}/{number} is parked")
        return table.route(number)


def _answers(table: Table, number: int, newer_than: Route | None) -> bool:
    if newer_than is None or number in table.parked:
        return True
    route = table.route(number)
    return route.worker != "" and route.token != newer_than.token


class Serving:
    """The object of one "with" statement on a partition, which ends its use however that ends."""

    _use: Use

    def __init__(self) -> None:
        self._unused = [True]  # pop is atomic

    def _begin(self, use: Use | None, runner: int) -> bool:
        """Reports whether the block may run."""
        if not (self._unused and self._unused.pop()):
            raise RuntimeError('call serve again for each "with" statement')
        if not use:
            return False
        self._use = use
        self._finalizer = Finalizer(use)
        if use.begin(runner):
            return True
        self._end()
        return False

    def _end(self) -> LockLost | None:
        """Returns the loss that the block must report."""
        try:
            return self._use.loss()
        finally:
            self._use.end()
            self._finalizer.deactivate()
