"""One version of the owners of a pool's partitions."""

from dataclasses import dataclass

from ._errors import CoorddError
from ._replies import has_form
from ._resp import Reply

_FORM = {"incarnation": str, "partitions": int, "from": int, "version": int, "changes": list}
_FREE = ("", 0)


@dataclass(frozen=True, slots=True)
class Route:
    """The owner of a partition, as the local copy of the pool's table has it."""

    partition: int
    worker: str
    """The ID of the owner, or an empty string while the partition has none."""
    address: str
    token: int
    incarnation: str
    """It changes when the pool is deleted and created again."""


class NotOwner(CoorddError):
    """The key's partition is elsewhere, must move or is not loaded. The block was not entered."""

    route: Route | None
    """The result of Pool.owner, which may still name this worker, or None if that has failed."""

    def __init__(self, message: str, route: Route | None = None) -> None:
        super().__init__(message)
        self.route = route


class Parked(CoorddError):
    """An operator has parked the key's partition, so no worker serves it until it is resumed."""


class Table:
    """It never changes, so any thread may read it."""

    def __init__(self, update: Reply, former: Table | None) -> None:
        """Applies an update to the former table, which is None for a whole table."""
        self.incarnation: str = update["incarnation"]
        self.version: int = update["version"]
        self.parked = frozenset(update.get("parked") or ())
        self._addresses: dict[str, str] = former._addresses if former else {}
        if (workers := update.get("workers")) is not None:
            self._addresses = dict(zip(workers[::3], workers[2::3], strict=True))
        self._owners: list[tuple[str, int]]
        self._owners = former._owners.copy() if former else [_FREE] * update["partitions"]
        rows = update["changes"]
        for number, worker, token in zip(rows[::4], rows[1::4], rows[2::4], strict=True):
            self._owners[number] = worker, token

    def route(self, number: int) -> Route:
        worker, token = self._owners[number]
        return Route(number, worker, self._addresses.get(worker, ""), token, self.incarnation)


def is_update(reply: Reply) -> bool:
    return has_form(reply, _FORM)


def updated(table: Table | None, update: Reply) -> Table | None:
    """Returns the table after an update, or None if the update leaves a gap."""
    if table and table.incarnation != update["incarnation"]:
        table = None
    if table and update["version"] <= table.version:
        return table
    if update["from"] == 0:
        return Table(update, None)
    # A change gives a partition's whole state, so one that is known already does no harm.
    return Table(update, table) if table and update["from"] <= table.version else None
