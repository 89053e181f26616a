"""A cluster in memory, which an engine uses in place of connections."""

import itertools
import json
import math
from collections.abc import Sequence
from functools import partial
from typing import cast

from . import _time
from ._engine import Engine
from ._errors import NodeError, ReplyError
from ._fake_pools import FakePool
from ._fake_runs import FakeRuns, mark_name
from ._link import Client
from ._loop import Timer
from ._resp import Command, Push, Reply
from ._session import TAKEN_BY_FORCE, Session

_OUTAGE = "the fake cluster is unavailable"
_RECONNECT_SECONDS = 0.02


class _Link:
    """A link to the fake, and also the attempt that leads to it."""

    def __init__(self, cluster: FakeCluster, client: Client) -> None:
        self._cluster, self._client, self._is_open = cluster, client, True

    def start(self) -> None:
        self._cluster.engine.loop.post(self._connect)

    def cancel(self) -> None:
        self._is_open = False

    def send(self, commands: Sequence[Command]) -> None:
        self._cluster.engine.loop.post(partial(self._answer, commands))

    def push(self, push: Push) -> None:
        if self._is_open:
            self._client.on_push(push)

    def close(self, *, quits: bool) -> None:
        self._is_open = False

    def avoid_node(self, error: NodeError) -> None:
        # A longer pause after a refused renewal would delay the closes, and so the user's test.
        self._cluster.reconnect.set(_time.now() + _RECONNECT_SECONDS)

    def _connect(self) -> None:
        if self._is_open:
            self._client.on_connected(self)

    def _answer(self, commands: Sequence[Command]) -> None:
        for command in commands:
            if self._is_open:
                self._client.on_reply(self._cluster.answer(command, self))


class _Entry:
    """A session, and its one acquire. Times are in milliseconds."""

    def __init__(self, cluster: FakeCluster, id: str, client: str, ttl: float) -> None:
        self.id, self.client, self.ttl = id, client, ttl
        self.names: list[str] = []  # in whose lines it stands
        self.job = ""  # its first name, also after a refusal
        self.mode, self.limit = "exclusive", 1.0
        self.link: _Link | None = None  # which gets the push
        self.options: dict[str, Reply] = {}
        self.token = self.losses = self.kept_until = 0
        self.deadline = self.until = math.inf  # of the session, and of max_hold
        self.is_kept = False  # the hold has ended, but its at_least has not
        self.timer = Timer(cluster.engine.loop, partial(cluster.expire, self))

    def is_holder(self) -> bool:
        return bool(self.token and self.names and not self.is_kept)

    def schedule(self) -> None:
        until = self.until if self.names else math.inf
        self.timer.set((self.kept_until if self.is_kept else min(self.deadline, until)) / 1000)


class FakeCluster:
    """A Connector whose links answer the commands of all calls. It runs on the engine's thread."""

    def __init__(self, engine: Engine, partition_counts: dict[str, int]) -> None:
        self._partition_counts = partition_counts
        self._pools: dict[str, FakePool] = {}
        self.engine, self.is_available = engine, True
        self._sessions: dict[str, _Entry] = {}
        self._lines: dict[str, list[_Entry]] = {}  # the holders of a name, and then its waiters
        self._runs = FakeRuns()
        self._ids = itertools.count(1)
        self.reconnect = Timer(engine.loop, engine.reconnect_now)

    def __call__(self, client: Client) -> _Link:
        return _Link(self, client)

    def take(self, name: str) -> None:
        if name in self._lines or self._runs.is_marked(name):
            raise ValueError(f"the lock {name!r} is in use")
        entry = _Entry(self, "", "other", math.inf)
        entry.names, entry.token, self._lines[name] = [name], next(self._ids), [entry]

    def release(self, name: str) -> None:
        line = self._lines.get(name)
        if not line or line[0].id:
            raise ValueError(f"the lock {name!r} was not taken with take")
        self._remove(line[0])

    def lose(self, name: str) -> None:
        line = self._lines.get(name, [])
        if not any(entry.id and entry.is_holder() for entry in line):
            raise ValueError(f"the Locker does not hold the lock {name!r}")
        granted = {entry.id: entry for entry in line if entry.token}
        # A real Locker learns of it at its next renewal, but a test should not have to wait.
        for call in list(self.engine.calls):
            if isinstance(call, Session) and call.credentials and call.credentials[0] in granted:
                call.lose(TAKEN_BY_FORCE)
        for entry in reversed(granted.values()):
            self._remove(entry)

    def pool(self, name: str) -> FakePool:
        return self._pools.setdefault(name, FakePool(name, self._partition_counts, self._ids))

    def is_promised(self, pool: str, number: int) -> bool:
        """Any thread may call it."""
        return self.is_available and pool in self._pools and number in self._pools[pool].promised

    def set_available(self, is_available: bool) -> None:
        self.is_available = is_available
        self._grant_waiters(list(self._lines))

    def answer(self, command: Command, link: _Link) -> Reply:
        # In an outage, closes are still answered, so that the end of a block does not delay a test.
        if not self.is_available and command[0] != "SESSION.CLOSE":
            # A call fails at once at a limit, but a wait keeps its place. The others are repeated.
            code = "LOADING" if command[0] in ("SESSION.RENEW", "JOB.DONE") else "LIMIT"
            return ReplyError(f"{code} {_OUTAGE}")
        if str(command[0]).startswith("POOL."):
            return self.pool(str(command[1])).answer(list(command), link.push)
        match cast(list[Reply], command):
            case ["SESSION.OPEN", _, ttl, _, client]:
                id = str(next(self._ids))
                self._sessions[id] = _Entry(self, id, client, ttl)
                return {"session": id, "secret": "", **self._renew(self._sessions[id])}
            case ["SESSION.RENEW", id, _] if id in self._sessions:
                return self._renew(self._sessions[id])
            case ["SESSION.CLOSE", id, _] if id in self._sessions:
                self._end_hold(self._sessions.pop(id))
                return "OK"
            case ["JOB.DONE", name, _, *options, "SESSION", id, _, "OWNER", _, ending]:
                self._runs.mark(name, dict(zip(options[::2], options[1::2], strict=True)))
                for waiter in [e for e in self._lines.get(name, []) if not e.token]:
                    self._end_refused_wait(waiter)
                if ending == "CLOSE" and id in self._sessions:
                    self._end_hold(self._sessions.pop(id))
                return "OK"
            case ["LOCK.INFO", name, *_]:
                line = self._lines.get(name, [])
                listed = [
                    {"client": e.client, "token": e.token, "meta": e.options.get("META", "")}
                    for e in line
                    if e.is_holder()
                ]
                state = "held" if listed else "reserved" if line else "free"
                return {"state": state, "token": 0, "holders": listed}
            case ["LOCK.AWAIT", _, id, *_] if id in self._sessions:
                entry = self._sessions[id]
                entry.link = link
                if not entry.names and (refusal := self._refusal(entry)):
                    return refusal
                return self._grant(entry) if entry.token else {"queued": 1, "waiter": id}
            case ["LOCK.ACQUIRE", name, "SHARED", *options]:
                return self._acquire(link, [name], "shared", math.inf, options)
            case ["LOCK.ACQUIRE", name, *options]:
                return self._acquire(link, [name], "exclusive", 1, options)
            case ["LOCK.MACQUIRE", count, *rest]:
                return self._acquire(link, rest[:count], "exclusive", 1, rest[count:])
            case ["SEMAPHORE.ACQUIRE", name, limit, *options]:
                return self._acquire(link, [name], "semaphore", limit, options)
        return ReplyError("NOSESSION the session has ended")

    def expire(self, entry: _Entry) -> None:
        now = _time.now() * 1000
        if entry.is_kept:
            self._remove(entry)
        elif entry.names and entry.until <= entry.deadline:
            entry.losses, entry.kept_until = 1, 0
            self._end_hold(entry)
        elif self.is_available:
            self._sessions.pop(entry.id, None)
            self._end_hold(entry)
        else:  # an outage stops the clock of a cluster
            entry.deadline = now + entry.ttl
            entry.schedule()

    def _renew(self, entry: _Entry) -> dict[str, Reply]:
        now = _now_ms()
        entry.deadline = now + entry.ttl
        entry.schedule()
        return {"now_ms": now, "deadline_ms": entry.deadline, "losses_total": entry.losses}

    def _acquire(
        self, link: _Link, names: list[str], mode: str, limit: float, words: list[Reply]
    ) -> Reply:
        # Without the secret, and the flag ASYNC at the end, the options are pairs.
        del words[words[::2].index("SESSION") * 2 + 2]
        options = dict(zip(words[::2], words[1::2], strict=False))
        if not (entry := self._sessions.get(options["SESSION"])):
            return ReplyError("NOSESSION the session has ended")
        if any(name.startswith("coordd:") for name in names):
            return ReplyError("ERR names that begin with coordd: are reserved")
        if not entry.names:
            if "AGE" in options:
                options["BEGAN"] = _now_ms() - options["AGE"]
            entry.job, entry.options = names[0], options
            if refusal := self._refusal(entry):
                return refusal
            for first in (self._lines[name][0] for name in names if name in self._lines):
                if "semaphore" in (mode, first.mode) and (mode, limit) != (first.mode, first.limit):
                    return ReplyError("CONFLICT the name is in use with another mode or limit")
            entry.names, entry.mode, entry.limit = names, mode, limit
            for name in names:
                self._lines.setdefault(name, []).append(entry)
        if entry.token or not (name := self._blocked_name(entry)):
            return self._grant(entry)
        if "WAIT" in options:
            entry.link = link
            return {"queued": 1, "waiter": entry.id}
        details = {"name": name}
        if holder := next((other for other in self._lines[name] if other.is_holder()), None):
            details |= {"session": holder.id, "client": holder.client}
        self._remove(entry)
        return ReplyError(f"HELD it is reserved {json.dumps(details)}")

    def _refusal(self, entry: _Entry) -> ReplyError | None:
        """Returns why the run of a job must not start."""
        if "TICK" in entry.options and mark_name(entry.job, entry.options) in self._lines:
            return ReplyError("DONE the run is marked by a lock")
        return self._runs.refusal(entry.job, entry.options)

    def _end_refused_wait(self, entry: _Entry) -> bool:
        if refusal := self._refusal(entry):
            self._leave_lines(entry)
            assert entry.link
            entry.link.push(Push(["refused", entry.job, entry.id, str(refusal)]))
        return refusal is not None

    def _blocked_name(self, entry: _Entry) -> str:
        for name in entry.names:
            line = self._lines[name]
            ahead = line[: line.index(entry)]
            if ahead and not (ahead[-1].token and ahead[-1].mode == entry.mode):
                return name
            if sum(other.options.get("PERMITS", 1) for other in (*ahead, entry)) > entry.limit:
                return name
        return ""

    def _grant(self, entry: _Entry) -> Reply:
        if not entry.token:
            line, now = self._lines[entry.names[0]], _now_ms()
            readers = (e.token for e in line if e.is_holder() and e.mode == "shared")
            entry.token = next(readers, 0) or next(self._ids)
            entry.kept_until = now + entry.options.get("ATLEAST", 0)
            entry.until = now + entry.options.get("MAXHOLD", math.inf)
            entry.schedule()
        began = entry.options.get("BEGAN", 0)
        return {"token": entry.token, "until_ms": entry.until, "began_ms": began}

    def _grant_waiters(self, names: list[str]) -> None:
        for name in names if self.is_available else []:
            for entry in [e for e in self._lines.get(name, []) if not e.token]:
                if self._blocked_name(entry):
                    break
                if not self._end_refused_wait(entry):
                    assert entry.link
                    entry.link.push(Push(["granted", name, entry.id, self._grant(entry)]))

    def _end_hold(self, entry: _Entry) -> None:
        for pool in self._pools.values():
            if pool.session == entry.id:
                pool.end_membership()
        entry.is_kept = bool(entry.names) and entry.kept_until > _now_ms()
        if entry.is_kept:
            entry.schedule()
        else:
            self._remove(entry)

    def _remove(self, entry: _Entry) -> None:
        self._grant_waiters(self._leave_lines(entry))

    def _leave_lines(self, entry: _Entry) -> list[str]:
        names, entry.names = entry.names, []
        if entry.id in self._sessions:
            entry.schedule()
        else:
            entry.timer.stop()
        for name in names:
            self._lines[name].remove(entry)
            if not self._lines[name]:
                del self._lines[name]
        return names


def _now_ms() -> int:
    return int(_time.now() * 1000)
