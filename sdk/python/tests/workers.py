"""What the tests of pools share."""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager, suppress
from contextvars import copy_context

from conftest import encode, eventually

from coordd import Locker, NotOwner, Partition, Pool
from coordd.testing import FakeLocker

JOINED = encode({"incarnation": "1-0", "partitions": 1, "start_ms": 0})

PROGRAM = """
import os, signal, time, coordd, coordd.testing
locker = coordd.testing.FakeLocker()
pool = locker.pool("p", partitions=1)
locker.assign(pool, 0)
"""


def assignment(
    *owned: int, state: str = "active", draining: Sequence[int] = (), **fields: int
) -> bytes:
    return encode({"state": state, "owned": list(owned), "draining": list(draining), **fields})


def serves(pool: Pool) -> bool:
    with suppress(NotOwner), pool.serve("k"):
        return True
    return False


@contextmanager
def running(
    locker: Locker, work: Callable[[Partition], object] | None = None, **options: object
) -> Iterator[tuple[Pool, Future[None]]]:
    """Runs a pool with one partition, which a fake assigns."""
    pool = locker.pool("p", partitions=1)
    with ThreadPoolExecutor() as threads:
        try:
            call = threads.submit(copy_context().run, pool.run, work, id="w", **options)
            if isinstance(locker, FakeLocker):
                locker.assign(pool, 0)
                eventually(lambda: pool._grant(0))
            yield pool, call
        except BaseException:
            if worker := pool._worker():  # a scripted node may never let it leave
                worker.abort()
            raise
        finally:
            locker.close()
