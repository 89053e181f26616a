"""A cluster in memory, and an engine that uses it in place of connections."""

import itertools
import json
import math
from functools import partial
from typing import cast

from . import _time
from ._engine import Engine
from ._errors import ReplyError, Unavailable
from ._events import Hook
from ._hold import Hold
from ._loop import Timer
from ._pipeline import Pipeline
from ._query import Query
from ._resp import Command, Push, Reply
from ._settings import Settings


class _Entry:
    """A session, and its one acquire. Times are in milliseconds."""

    def __init__(self, cluster: FakeCluster, id: str, client: str, ttl: float) -> None:
        self.id, self.client, self.ttl = id, client, ttl
        self.names: list[str] = []  # in whose lines it stands
        self.mode, self.limit = "exclusive", 1.0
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
    """Answers the commands of holds, sessions and queries. It runs on the engine's thread."""

    def __init__(self, engine: Engine) -> None:
        self.engine, self.is_available = engine, True
        self._sessions: dict[str, _Entry] = {}
        self._lines: dict[str, list[_Entry]] = {}  # the holders of a name, and then its waiters
        self._ids = itertools.count(1)

    def take(self, name: str) -> None:
        if name in self._lines:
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
        for session in list(self.engine.sessions):
            if session.credentials[0] in granted:
                session.lose("it was taken away")
        for entry in reversed(granted.values()):
            self._remove(entry)

    def set_available(self, is_available: bool) -> None:
        self.is_available = is_available
        self._grant_waiters(list(self._lines))

    def answer(self, command: Command) -> Reply:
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
            case ["LOCK.INFO", name, *_]:
                line = self._lines.get(name, [])
                listed = [
                    {"client": e.client, "token": e.token, "meta": e.options.get("META", "")}
                    for e in line
                    if e.is_holder()
                ]
                state = "held" if listed else "reserved" if line else "free"
                return {"state": state, "token": 0, "holders": listed}
            case ["LOCK.ACQUIRE", name, "SHARED", *options]:
                return self._acquire([name], "shared", math.inf, options)
            case ["LOCK.ACQUIRE", name, *options]:
                return self._acquire([name], "exclusive", 1, options)
            case ["LOCK.MACQUIRE", count, *rest]:
                return self._acquire(rest[:count], "exclusive", 1, rest[count:])
            case ["SEMAPHORE.ACQUIRE", name, limit, *options]:
                return self._acquire([name], "semaphore", limit, options)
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

    def _acquire(self, names: list[str], mode: str, limit: float, words: list[Reply]) -> Reply:
        # Without the secret, and the flag ASYNC at the end, the options are pairs.
        del words[words[::2].index("SESSION") * 2 + 2]
        options = dict(zip(words[::2], words[1::2], strict=False))
        if not (entry := self._sessions.get(options["SESSION"])):
            return ReplyError("NOSESSION the session has ended")
        if any(name.startswith("coordd:") for name in names):
            return ReplyError("ERR names that begin with coordd: are reserved")
        if not entry.names:
            for first in (self._lines[name][0] for name in names if name in self._lines):
                if "semaphore" in (mode, first.mode) and (mode, limit) != (first.mode, first.limit):
                    return ReplyError("CONFLICT the name is in use with another mode or limit")
            entry.names, entry.mode, entry.limit, entry.options = names, mode, limit, options
            for name in names:
                self._lines.setdefault(name, []).append(entry)
        if entry.token or not (name := self._blocked_name(entry)):
            return self._grant(entry)
        if "WAIT" in options:
            return {"queued": 1, "waiter": entry.id}
        holder = next((other.client for other in self._lines[name] if other.is_holder()), "")
        self._remove(entry)
        return ReplyError(f"HELD it is reserved {json.dumps({'name': name, 'client': holder})}")

    def _blocked_name(self, entry: _Entry) -> str:
        for name in entry.names:
            line = self._lines[name]
            if (place := line.index(entry)) >= entry.limit:
                return name
            if place and not (line[place - 1].token and line[place - 1].mode == entry.mode):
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
        return {"token": entry.token, "until_ms": entry.until}

    def _grant_waiters(self, names: list[str]) -> None:
        for name in names if self.is_available else []:
            for entry in [e for e in self._lines.get(name, []) if not e.token]:
                if self._blocked_name(entry):
                    break
                push = Push(["granted", name, entry.id, self._grant(entry)])
                for pipeline in self.engine.acquires:
                    pipeline.on_push(push)

    def _end_hold(self, entry: _Entry) -> None:
        entry.is_kept = bool(entry.names) and entry.kept_until > _now_ms()
        if entry.is_kept:
            entry.schedule()
        else:
            self._remove(entry)

    def _remove(self, entry: _Entry) -> None:
        names, entry.names = entry.names, []
        if entry.id in self._sessions:
            entry.schedule()
        else:
            entry.timer.stop()
        for name in names:
            self._lines[name].remove(entry)
            if not self._lines[name]:
                del self._lines[name]
        self._grant_waiters(names)


def _now_ms() -> int:
    return int(_time.now() * 1000)


class _FakePipeline(Pipeline):
    def is_connected(self) -> bool:
        return True

    def flush(self) -> None:
        cluster = cast(FakeEngine, self._owner).cluster
        self.problem = "" if cluster.is_available else "the fake cluster is unavailable"
        for queue in self._queue, self._opens:
            for request in list(queue):
                command = request.command() if request in queue else None
                # Closes are answered, so that the end of a block does not delay a test.
                if self.problem and command and command[0] == "SESSION.RENEW":
                    continue
                queue.pop(request, None)
                if self.problem and isinstance(request, Hold | Query):
                    request.fail(Unavailable(self.problem))
                elif command:
                    sent = _time.now()
                    request.handle(command, cluster.answer(command), sent)
                self._timer.set(0)  # the answer may have led to further requests


class FakeEngine(Engine):
    pipeline_class = _FakePipeline

    def __init__(self, settings: Settings, hook: Hook | None) -> None:
        super().__init__(settings, hook)
        self.cluster = FakeCluster(self)
