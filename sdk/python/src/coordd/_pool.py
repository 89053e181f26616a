"""What the pools for threads and for asyncio share."""

from typing import NoReturn, Protocol

from . import _time
from ._call import ANSWER_SECONDS
from ._claim import check_name, check_seconds
from ._errors import CoorddError, LockLost, Unavailable
from ._hash import Key, partition_of
from ._locker import Runtime
from ._membership import Member
from ._partition import Grant, Use
from ._router import Router
from ._run import Caller, Function, Run
from ._sleeper import Condition
from ._statement import Finalizer
from ._table import NotOwner, Parked, Route, Table
from ._worker import Worker

_MAX_ID_BYTES, _MAX_ADDRESS_BYTES = 128, 256


class Source(Caller, Protocol):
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

    def partition(self, key: Key) -> int:
        """Returns the partition of a key, as all clients compute it. It sends no request.

        A str counts as its UTF-8 bytes. One with a lone surrogate raises ValueError.
        """
        return partition_of(key, self._partitions)

    async def _run(
        self, work: Function | None, id: str, address: str, healthy: Function | None, ttl: float
    ) -> None:
        check_name(id, "id", _MAX_ID_BYTES)
        if address != "":
            check_name(address, "address", _MAX_ADDRESS_BYTES)
        if not all(one is None or callable(one) for one in (work, healthy)):
            raise TypeError("work and healthy must be functions")
        ttl, illness = check_seconds("ttl", ttl), None if healthy else ""
        member = Member(self._name, self._partitions, id, address, ttl, illness)
        runtime = self._locker._runtime()
        worker = Worker(runtime.engine, member, runtime.workers, has_work=work is not None)
        await Run(self._locker, worker, work, healthy).run()

    def _grant(self, number: int) -> Grant | None:
        runtime = self._locker._started_runtime()
        worker = runtime.workers.get(self._name) if runtime else None
        membership = worker.membership if worker else None
        return membership.grants.get(number) if membership else None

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
        owner = f"; the table names {route.worker!r}" if route and route.worker else ""
        raise NotOwner(f"this worker does not serve {self._name}/{number}{owner}", route)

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

    def _begin(self, grant: Grant | None) -> bool:
        """Reports whether the block may run."""
        if not (self._unused and self._unused.pop()):
            raise RuntimeError('call serve again for each "with" statement')
        if not grant:
            return False
        self._use = use = Use(grant)
        self._finalizer = Finalizer(use)
        if use.begin():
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
