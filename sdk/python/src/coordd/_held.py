"""What the work can ask about its lock."""

import math
from collections.abc import Callable
from typing import Protocol

from . import _time
from ._block import Block
from ._sleeper import Sleeper, ThreadSleeper, complete


class Held:
    """A granted lock, which the "with" statement returns. Threads may share it."""

    def __init__(self, block: Block, statement: object) -> None:
        self._block = block
        self._statement = statement  # its collection would end the block

    @property
    def token(self) -> int:
        """The fencing token. Send it with each write, so that a former holder is refused.

        Readers that hold a lock together share one token, and tokens do not order permits.
        """
        return self._block.token

    @property
    def names(self) -> tuple[str, ...]:
        """The distinct names, sorted by their UTF-8 bytes. Call guards in this order."""
        return self._block.claim.names

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the lock is safe for this many more seconds.

        It sends no request. Ask for at most a quarter of the TTL; while renewals succeed, at least
        that much remains until max_hold ends. A check that fails only for its seconds does not end
        the hold.
        """
        check_margin(seconds)
        self._block.check(seconds)

    def done(self) -> None:
        """Says that the result of the work is durable, as after the commit of a fenced transaction.

        The end of the block then raises no loss, even if the loss came first, and coordd.asyncio
        cancels nothing. check and wait_lost still report a loss. The lock is held until the block
        ends, and max_hold still applies. It never raises or waits, and may be repeated.

        In the work of Locker.once, it also marks the run at once. The run is then not repeated if
        the work raises an error afterwards, or if the process crashes after the mark has arrived.
        """
        self._block.done()

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Returns True once the lock is lost or its block has ended, or False at the timeout.

        timeout is in seconds. It sends no request, and any number of threads may wait.
        """
        return complete(wait_until_over(self._block, ThreadSleeper(), timeout))


class Lease(Protocol):
    """The block of a lock, or the use of a partition."""

    watchers: set[Callable[[], None]]

    def is_over(self) -> bool: ...
    def safe_seconds(self) -> float: ...


def check_margin(seconds: float) -> None:
    if not seconds >= 0:
        raise ValueError("seconds must be 0 or more")


async def wait_until_over(lease: Lease, sleeper: Sleeper, timeout: float | None) -> bool:
    if timeout is not None and not timeout >= 0:
        raise ValueError("timeout must be 0 or more seconds, or None")
    until = math.inf if timeout is None else _time.now() + timeout
    try:
        lease.watchers.add(sleeper.wake)
        # It also wakes at the deadline, in case the engine is stalled.
        while not await sleeper.sleep(
            lease.is_over, min(until - _time.now(), lease.safe_seconds())
        ):
            if _time.now() >= until:
                return False
        return True
    finally:
        lease.watchers.discard(sleeper.wake)
