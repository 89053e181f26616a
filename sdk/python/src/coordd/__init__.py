"""Distributed locks with fencing tokens, for a coordd cluster.

    from coordd import Locker

    locker = Locker()
    with locker.lock("wallet:1", wait=60) as held:
        write(held.token)

coordd.asyncio has the same Locker for "async with", and coordd.testing has fakes of both.
"""

from ._errors import CoorddError, LockBusy, LockerClosed, LockLost, Misconfigured, Unavailable
from ._events import Event
from ._held import Held
from ._once import Outcome, Period
from ._partition import Partition
from ._query import Holder
from ._table import NotOwner, Parked, Route
from ._thread_pool import Pool
from ._threads import Locker

__all__ = [
    "CoorddError",
    "Event",
    "Held",
    "Holder",
    "LockBusy",
    "LockLost",
    "Locker",
    "LockerClosed",
    "Misconfigured",
    "NotOwner",
    "Outcome",
    "Parked",
    "Partition",
    "Period",
    "Pool",
    "Route",
    "Unavailable",
]
