"""The pools of the fake cluster. Each has one worker, which owns only what a test assigns."""

from collections.abc import Callable, Iterator

from ._errors import ReplyError
from ._resp import Push, Reply

type Send = Callable[[Push], None]


class FakePool:
    def __init__(self, name: str, counts: dict[str, int], tokens: Iterator[int]) -> None:
        """counts has the numbers of partitions that Locker.pool has been given."""
        self._name, self._counts, self._tokens = name, counts, tokens
        self._assigned: set[int] = set()
        self.promised: set[int] = set()  # the assigned ones, until the worker leaves
        self._owned: dict[int, int] = {}  # the tokens; a partition that is not assigned drains
        self._draining: set[int] = set()
        self._version = 1
        self.session = self._worker = self._address = ""
        self._is_leaving = False
        self._to_worker: Send | None = None
        self._to_router: Send | None = None

    def assign(self, number: int) -> None:
        if not 0 <= number < self._counts.get(self._name, 65_536) or number in self._assigned:
            raise ValueError(f"the partition {number} does not exist, or is assigned already")
        self._assigned.add(number)
        self.promised.add(number)
        self._change()

    def revoke(self, number: int, *, is_lost: bool) -> None:
        if number not in self._assigned and not (is_lost and number in self._owned):
            raise ValueError(f"the partition {number} is not assigned")
        self._assigned.discard(number)
        self.promised.discard(number)
        if is_lost:
            self._owned.pop(number, None)
        self._change()

    def end_membership(self) -> None:
        self.session, self._owned, self._is_leaving = "", {}, False
        self._change()

    def answer(self, command: list[Reply], send: Send) -> Reply:
        match command:
            case ["POOL.JOIN", _, worker, _, session, _, *options]:
                if self.session not in ("", session):
                    self.end_membership()  # only its own worker joins, after its former session
                self.session, self._worker = session, worker
                self._address = options[1] if options[0] == "ADDRESS" else ""
                self._change()
                return self._table()
            case ["POOL.SYNC", _, _, _, session, _, _, *report] if session == self.session:
                self._to_worker = None
                if report:
                    self._take_report(report)
                self._to_worker = send
                return self._assignment()
            case ["POOL.WATCH" | "POOL.TABLE", *_]:
                self._to_router = send
                return self._table()
        return ReplyError("NOSESSION the session has ended")

    def _take_report(self, words: list[Reply]) -> None:
        if "UNHEALTHY" in words:
            del words[words.index("UNHEALTHY") + 1]  # the reason may look like an option
        if "LEAVING" in words:
            self._is_leaving = True
            self.promised.clear()
        pairs = words[words.index("RELEASED") + 2 :] if "RELEASED" in words else []
        for number, token in zip(pairs[::2], pairs[1::2], strict=True):
            if self._owned.get(number) == token:
                del self._owned[number]
        self._change()

    def _assignment(self) -> Reply:
        state = "active" if not self._is_leaving else "leaving" if self._owned else "left"
        owned = [word for pair in self._owned.items() for word in pair]
        return {"state": state, "owned": owned, "draining": [*self._draining], "warmup_ms": 0}

    def _table(self) -> Reply:
        return {
            "incarnation": "1-0",
            "partitions": self._counts[self._name],
            "from": 0,
            "version": self._version,
            "workers": [self._worker, "", self._address],
            "changes": [w for n, token in self._owned.items() for w in (n, self._worker, token, 1)],
        }

    def _change(self) -> None:
        self._version += 1
        wanted = self._assigned if self.session and not self._is_leaving else set()
        self._draining = (self._draining & self._owned.keys()) | (self._owned.keys() - wanted)
        for number in sorted(wanted - self._owned.keys()):
            if number < self._counts[self._name]:
                self._owned[number] = next(self._tokens)
        if self._to_worker:
            self._to_worker(Push(["sync", self._name, self._worker]))
        if self._to_router:
            self._to_router(Push(["pool", self._name, self._table()]))
