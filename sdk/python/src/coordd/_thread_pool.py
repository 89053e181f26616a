"""The pool of the Locker for threads."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from types import TracebackType

from ._hash import Key, partition_of
from ._partition import Grant, Partition
from ._pool import BasePool, Serving
from ._run import Body
from ._sleeper import complete
from ._statement import report
from ._table import Route

_MAX_THREADS = 1024


class Pool(BasePool):
    """Divides keys among workers, so that each has one owner. Threads may share it."""

    def run(
        self,
        work: Callable[[Partition], object] | None = None,
        *,
        id: str,
        address: str = "",
        healthy: Callable[[], object] | None = None,
        ttl: float = 10,
    ) -> None:
        """Works in the pool until Locker.close, and creates the pool if it is missing.

        It calls work on a thread of its own for each partition that this worker owns, and then
        allows at most 1,024 partitions. work must return when Partition.wait_moving is true; only
        then does the partition move. If it raises, that is logged, and it is called again after a
        pause that grows to 10 s. A worker that only uses serve needs no function.

        id, of up to 128 bytes, must be unique in the pool; run waits while it is in use. address,
        of up to 256 bytes, is published for owner. healthy is called every 2 s. If it raises, takes
        5 s, or returns a false value other than None, the cluster may move the partitions away.
        ttl, from 0.5 to one day, is how many seconds they outlive a crash.

        It waits out outages, and joins again after a loss. It hands all partitions over before it
        returns, also at an interrupt. It raises Misconfigured for a refused first join or a deleted
        pool, LockLost after an eviction, LockerClosed after an earlier close, ValueError if the
        pool is being run already, and CoorddError if work has not returned 30 s after a loss.
        """
        if work is not None and self._partitions > _MAX_THREADS:
            raise ValueError(
                f"a worker may get all {self._partitions} partitions, and each needs a thread; use "
                f"a pool with at most {_MAX_THREADS}, coordd.asyncio, or serve without a function"
            )
        complete(self._run(work, id, address, healthy, ttl))

    def serve(self, key: Key) -> AbstractContextManager[Partition, None]:
        """Runs a "with" block if this worker owns the key. A move waits for the block.

        run must be running. Entering the block can raise NotOwner or Parked, and leaving it raises
        LockLost if the partition was lost, as for a lock. An owner sends no request.
        """
        return _Serve(self, partition_of(key, self._partitions))

    def owner(self, key: Key, *, newer_than: Route | None = None, wait: float = 5) -> Route:
        """Returns the owner of a key from a local copy of the table, even during an outage.

        The first call waits up to 5 s for the table, and can raise Unavailable or Misconfigured.
        Any call can raise Parked or LockerClosed. After a worker has refused the key, pass its
        route as newer_than. The call then waits up to wait seconds for a new owner, and returns the
        current route in any case.
        """
        number = partition_of(key, self._partitions)
        route = self._known_route(number, newer_than, wait)
        return route or complete(self._owner(number, newer_than, wait))


class _Serve(Serving):
    def __init__(self, pool: Pool, number: int) -> None:
        super().__init__()
        self._pool, self._number = pool, number

    def __enter__(self) -> Partition:
        if not self._begin(self._pool._grant(self._number)):
            complete(self._pool._refuse(self._number))
        return Partition(self._use, self)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        report(self._end(), error)


async def use_partition(grant: Grant, body: Body) -> None:
    statement = Serving()
    if statement._begin(grant):
        try:
            await body(Partition(statement._use, statement))
        finally:
            statement._end()
