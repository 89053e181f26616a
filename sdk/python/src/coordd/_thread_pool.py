"""The pool of the Locker for threads."""

import threading
from collections.abc import Callable
from contextlib import AbstractContextManager
from types import TracebackType

from ._caller import Body
from ._hand_over import HAND_OVER_SECONDS
from ._hash import Key, partition_of
from ._partition import Partition, Use
from ._pool import BasePool, Serving
from ._sleeper import complete, poll
from ._statement import report
from ._table import Route
from ._worker import Options

_MAX_THREADS = 1024


class Pool(BasePool):
    """Divides keys among workers, so that each has one owner. Threads may share it."""

    def run(
        self,
        work: Callable[[Partition], object] | None = None,
        *,
        id: str,
        address: str = "",
        load: Callable[[Partition], object] | None = None,
        save: Callable[[Partition], object] | None = None,
        healthy: Callable[[], object] | None = None,
        ttl: float = 10,
    ) -> None:
        """Works in the pool until leave or Locker.close, and creates the pool if it is missing.

        For each partition that this worker owns, it calls load and then work, on a thread of their
        own. The result of load is Partition.state. work must return when Partition.wait_moving is
        true. If either raises, that is logged, and it is called again after a pause that grows to
        10 s. At a move, save is called once, after work and all blocks have ended; the partition
        then moves even if save raises. save is not called after a loss, or unless load has
        succeeded. All three are optional; with any of them, at most 1,024 partitions are allowed.

        id, of up to 128 bytes, must be unique in the pool; run waits while it is in use. address,
        of up to 256 bytes, is published for owner. healthy is called every 2 s. If it raises, takes
        5 s, or returns a false value other than None, the cluster may move the partitions away. A
        call is abandoned after those 5 s; while three such calls run, no further one starts. ttl,
        from 0.5 to one day, is how many seconds the partitions outlive a crash. All functions run
        in a copy of the caller's context.

        It waits out outages, and joins again after a loss. It hands all partitions over before it
        returns, also at an interrupt. It raises Misconfigured for a refused first join or a deleted
        pool, LockLost after an eviction, LockerClosed after an earlier close, ValueError if the
        pool is being run already, and CoorddError if work has not returned 30 s after a loss.
        """
        if (work or load or save) and self._partitions > _MAX_THREADS:
            raise ValueError(
                f"a worker may get all {self._partitions} partitions, and each needs a thread; use "
                f"a pool with at most {_MAX_THREADS}, coordd.asyncio, or only serve"
            )
        complete(self._run(Options(id, address, ttl, work, load, save, healthy)))

    def leave(self, timeout: float = HAND_OVER_SECONDS) -> bool:
        """Hands all partitions over, so that run returns. The Locker and owner keep working.

        It returns True once the worker has ended, or at once if run has not begun. It returns False
        after timeout seconds; the hand-over then goes on, and Locker.close does not wait for it. A
        pool with a warm-up needs a longer timeout.

        It only starts the hand-over, and returns False, if it is called from work, load, save,
        healthy or a block of serve, or from a signal handler that has interrupted those or a run
        with a save.
        """
        hand_over = self._begin_leave(timeout)
        poll(hand_over.is_over)
        return hand_over.is_complete()

    def serve(self, key: Key) -> AbstractContextManager[Partition, None]:
        """Runs a "with" block if this worker owns the key. A move waits for the block.

        run must be running. Entering the block waits up to 5 s for load, and can raise NotOwner or
        Parked. Leaving it raises LockLost if the partition was lost, as for a lock. An owner sends
        no request. Blocks for one key can run concurrently.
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
        grant = self._pool._grant(self._number)
        if not grant or grant.is_moving or not grant.is_loaded:
            grant = complete(self._pool._await_load(self._number))
        if not self._begin(Use(grant) if grant else None, threading.get_ident()):
            complete(self._pool._refuse(self._number))
        return Partition(self._use, self)

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        report(self._end(), error)


async def use_partition(use: Use, body: Body) -> None:
    statement = Serving()
    if statement._begin(use, threading.get_ident()):
        try:
            await body(Partition(use, statement))
        finally:
            statement._end()
