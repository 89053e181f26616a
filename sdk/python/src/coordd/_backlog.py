"""The requests that a pipeline has yet to send, in their queues."""

import heapq
import itertools
from collections import OrderedDict
from dataclasses import dataclass
from typing import Protocol

from . import _time
from ._resp import Command, Reply


@dataclass(frozen=True, eq=False)
class Queue:
    """The rules for one kind of request."""

    share: int  # how many requests it adds to a batch in each turn
    trips: int = 0  # that a request needs before its deadline; with 0, none is dropped
    is_by_deadline: bool = False  # otherwise first in, first out


RENEWALS = Queue(share=7, is_by_deadline=True)
CLOSES = Queue(share=1)
ACQUIRES = Queue(share=2, trips=1)
OPENS = Queue(share=1, trips=2)
READS = Queue(share=1, trips=1)
POOLS = Queue(share=1)


class Request(Protocol):
    @property
    def deadline(self) -> float:
        """The time after which the answer is of no use."""

    def command(self) -> Command | None:
        """Returns the command to send now, or None if the request is not needed any more."""

    def handle(self, command: Command, reply: Reply, sent: float) -> bool:
        """Takes a reply. False means that the request must be repeated at another node."""

    def repeat(self, command: Command) -> None:
        """Submits the request again if it still needs the answer to this command."""

    def drop(self) -> None:
        """Ends a request that is not sent, because it could not succeed before its deadline."""


class _ByArrival(OrderedDict[Request, None]):
    def add(self, request: Request) -> None:
        self[request] = None

    def take(self) -> Request:
        return self.popitem(last=False)[0]


class _ByDeadline(dict[Request, int]):
    """The value is the number of a request's entry in the heap. Other entries are obsolete."""

    def __init__(self) -> None:
        self._heap: list[tuple[float, int, Request]] = []
        self._numbers = itertools.count()

    def add(self, request: Request) -> None:
        if not self:
            self._heap.clear()
        self[request] = number = next(self._numbers)
        heapq.heappush(self._heap, (request.deadline, number, request))

    def take(self) -> Request:
        while True:
            _, number, request = heapq.heappop(self._heap)
            if self.get(request) == number:
                del self[request]
                return request


class Backlog:
    """A request is in at most one queue."""

    def __init__(self, *queues: Queue) -> None:
        self._lines = {q: _ByDeadline() if q.is_by_deadline else _ByArrival() for q in queues}
        self._entries: dict[Request, tuple[Queue, float]] = {}  # with the time of arrival

    def __len__(self) -> int:
        return len(self._entries)

    def count(self, queue: Queue) -> int:
        return len(self._lines[queue])

    def queues(self) -> list[Queue]:
        """Returns the queues that have requests."""
        return [queue for queue, line in self._lines.items() if line]

    def find(self, request: Request) -> tuple[Queue, float] | None:
        """Returns the queue of a request, and when it has arrived there."""
        return self._entries.get(request)

    def add(self, request: Request, queue: Queue) -> None:
        """A request that is in this queue already keeps its place."""
        if request not in self._lines[queue]:
            if request in self._entries:
                self.remove(request)
            self._entries[request] = queue, _time.now()
            self._lines[queue].add(request)

    def remove(self, request: Request) -> None:
        if entry := self._entries.pop(request, None):
            del self._lines[entry[0]][request]

    def take(self, queue: Queue) -> Request | None:
        """Removes and returns the first request of a queue."""
        if not (line := self._lines[queue]):
            return None
        del self._entries[request := line.take()]
        return request
