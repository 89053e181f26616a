"""A coordd lock over HTTP. Copy this file into your project; it needs only Python 3.15.

    coordd = Coordd(["http://127.0.0.1:7480", "http://127.0.0.1:7481", "http://127.0.0.1:7482"])
    with coordd.lock("export") as held:
        for item in items:
            held.check(1)  # raises LockLost unless the lock is safe for one more second
            write(item, held.token)

It waits in the lock's queue, renews in the background, moves to another node if one fails, and
releases the lock even after an exception. Threads may share the Coordd object.

- A lost lock does not interrupt your code. Call held.check before each step, with the longest time
  that the step can take, or read held.lost. Choose a ttl of at least four times that time. Unlike
  the block of the package coordd, this one raises no error of its own at its end.
- After wait seconds, lock raises LockBusy, or Unavailable if it cannot reach the cluster. A standby
  passes wait=math.inf. The logger "coordd" warns of each node that fails.
- A wrong password, an untrusted certificate or a wrong path raises CoorddError at once. A wrong
  host or port looks like a cluster that has not started yet, so lock warns and keeps trying.
- For a deployed cluster, use https URLs, and pass user, password and
  tls=ssl.create_default_context(cafile="ca.pem") to Coordd.

Each block has its own session. Closing that session ends the wait or the hold, and a request that
arrives later has no effect. Every request can therefore be repeated at any node.
"""

import base64
import http.client
import json
import logging
import socket
import ssl
import sys
import threading
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from typing import Any
from urllib.parse import quote, urlsplit

_log = logging.getLogger("coordd")
_Json = dict[str, Any]

_SAFE_SHARE = 0.8  # of the TTL; the rest allows for clocks that run at different speeds
_QUEUE_MS = 86_400_000  # the longest wait that coordd accepts; a standby then queues again
_POLL_SECONDS = 20.0  # below the timeouts of common proxies
_WAIT_ENDED = {"no_session", "wait_timeout", "not_held", "cancelled"}


class CoorddError(Exception):
    """A failure. If coordd refused a request, code is its error code, and otherwise empty."""

    def __init__(self, message: str, code: str = "") -> None:
        super().__init__(message)
        self.code = code


class Unavailable(CoorddError):
    """No node could serve a request in time."""


class LockBusy(CoorddError):
    """The lock was not granted in time."""


class LockLost(CoorddError):
    """The lock is lost, or may be lost before the next step ends."""


def _now() -> float:
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)  # also counts while the machine sleeps
    return time.monotonic()


class Held:
    """A granted lock. Send its fencing token with each write. Threads may share it."""

    def __init__(self, token: int, deadline: float) -> None:
        self.token = token
        self._deadline = deadline
        self._ended = threading.Event()

    @property
    def lost(self) -> bool:
        """Whether the work must stop. Once true, it stays true."""
        if _now() >= self._deadline:  # a renewal may still be waiting for a silent node
            self._ended.set()
        return self._ended.is_set()

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the lock is safe for seconds, at most a quarter of the TTL."""
        if self.lost or _now() + seconds >= self._deadline:
            raise LockLost(f"the lock with token {self.token} may be lost")


class Coordd:
    """The nodes of a cluster, or its load balancer. Threads may share it."""

    def __init__(
        self,
        urls: Sequence[str],
        *,
        user: str = "default",
        password: str = "",
        tls: ssl.SSLContext | None = None,
    ) -> None:
        self._nodes = [urlsplit(url.strip().rstrip("/")) for url in urls]
        schemes = ("https",) if tls else ("http", "https")
        if not self._nodes or any(
            node.scheme not in schemes or not node.hostname or node.port == 0 or "@" in node.netloc
            for node in self._nodes
        ):
            raise ValueError(f"urls must be a list of URLs of the form {schemes[0]}://HOST:7480")
        self._preferred = 0
        self._tls = tls
        self._headers = {"Content-Type": "application/json"}
        if password:
            credentials = base64.b64encode(f"{user}:{password}".encode()).decode()
            self._headers["Authorization"] = f"Basic {credentials}"

    @contextmanager
    def lock(self, name: str, *, ttl: float = 10, wait: float = 60) -> Iterator[Held]:
        """Holds an exclusive lock during a with block. It is not reentrant.

        ttl is how many seconds the lock outlives a crash. wait is how many seconds to wait for
        the cluster and the lock, and may be 0 or math.inf; silent nodes can prolong it. Entering
        the block can raise CoorddError. Leaving it does not, because the work has taken effect.
        """
        until = _now() + wait
        while True:
            with closing(_Session(self, ttl, until)) as session:
                if held := session.acquire(name, until):
                    try:
                        threading.Thread(target=session.keep, args=[held], daemon=True).start()
                        yield held
                    finally:
                        held._ended.set()
                    return
            if _now() >= until:
                raise LockBusy(f"the lock {name!r} was not granted within {wait} seconds")

    def _call(
        self, path: str, body: _Json | None, secret: str, timeout: float, until: float
    ) -> tuple[_Json, float]:
        """Tries each node at least once. Returns the response, and when its request was sent."""
        errors: dict[int, Exception] = {}
        index, pause = self._preferred, 0.05
        while True:
            try:
                sent = _now()
                response = self._send(index, path, body, secret, timeout)
                self._preferred = index
                return response, sent
            except (Unavailable, OSError, ValueError, http.client.HTTPException) as error:
                if index not in errors:
                    _log.warning("coordd at %s: %r", self._nodes[index].geturl(), error)
                errors[index] = error
            if len(errors) == len(self._nodes):
                report = "; ".join(f"{self._nodes[i].geturl()}: {e}" for i, e in errors.items())
                if all(map(_is_misconfigured, errors.values())):
                    raise CoorddError(f"check the address and the TLS settings: {report}")
                if _now() >= until:
                    raise Unavailable(f"is coordd running, and is this its HTTP port? {report}")
                time.sleep(pause)
                pause = min(2 * pause, 0.5)
            index = (index + 1) % len(self._nodes)

    def _send(
        self, index: int, path: str, body: _Json | None, secret: str, timeout: float
    ) -> _Json:
        """Sends a POST to one node, or a DELETE if there is no body."""
        node = self._nodes[index]
        connection = (
            http.client.HTTPSConnection(node.netloc, timeout=timeout, context=self._tls)
            if node.scheme == "https"
            else http.client.HTTPConnection(node.netloc, timeout=timeout)
        )
        method, data = ("DELETE", None) if body is None else ("POST", json.dumps(body).encode())
        headers = self._headers | {"Coordd-Session-Secret": secret}
        with closing(connection):
            connection.request(method, f"{node.path}/v1/{path}", data, headers)
            response = connection.getresponse()
            status, text = response.status, response.read()
        fields: _Json = json.loads(text) if text.startswith(b"{") else {}
        if (status == 204 and body is None) or (status < 300 and "now_ms" in fields):
            return fields
        message = f"status {status}: {fields.get('message', text[:100])}"
        if status >= 500 or (status == 429 and fields.get("code") != "limit"):
            raise Unavailable(message)
        if "definite" not in fields or fields["code"] == "not_found":
            raise ValueError(message)  # not the API of coordd
        raise CoorddError(message, fields["code"])


def _is_misconfigured(error: Exception) -> bool:
    if isinstance(error, (ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError)):
        return False  # a node that starts or stops causes these too
    return isinstance(error, (ValueError, ssl.SSLError, http.client.BadStatusLine))


class _Session:
    """The session of one with block."""

    def __init__(self, coordd: Coordd, ttl: float, until: float) -> None:
        self._coordd, self._ttl = coordd, ttl
        self._interval = min(ttl / 5, _POLL_SECONDS)
        self._timeout = min(max(ttl / 5, 0.5), 5)  # leaves time to renew at another node
        body = {"ttl_ms": round(ttl * 1000), "name": socket.gethostname()}
        opened, _ = coordd._call("sessions", body, "", self._timeout, until)
        self._id, self._secret = opened["session"], opened["secret"]

    def acquire(self, name: str, until: float) -> Held | None:
        """Returns None if the time, the wait or the session has ended."""
        path = f"locks/{quote(name, safe='')}"
        # The owner makes a repeated request continue the first one.
        body = {"session": self._id, "owner": "lock", "wait_ms": _QUEUE_MS, "async": True}
        try:
            state, _ = self._call(f"{path}/acquire", body, until)
            # A renewal also follows the grant, which may be old when it arrives.
            while deadline := self._renew(until):
                if "token" in state and _now() < deadline:
                    return Held(int(state["token"]), deadline)
                seconds = min(self._interval, until - _now())
                if seconds <= 0:
                    break
                body = {"waiter": state["waiter"], "timeout_ms": int(seconds * 1000) + 1}
                try:
                    timeout = seconds + self._timeout
                    state, _ = self._coordd._call(f"{path}/await", body, "", timeout, 0)
                except Unavailable:  # nodes limit waiting requests, so ask without waiting
                    time.sleep(seconds / 2)
                    with suppress(Unavailable):
                        state, _ = self._call(f"{path}/await", {"waiter": state["waiter"]}, 0)
        except CoorddError as error:
            if error.code not in _WAIT_ENDED:
                raise
        return None

    def keep(self, held: Held) -> None:
        """Renews the session until the lock is lost or its block ends."""
        try:
            while not held._ended.wait(self._interval) and not held.lost:
                held._deadline = self._renew(held._deadline)
        except CoorddError as error:
            if not held._ended.is_set():
                _log.warning("coordd: the lock with token %d is lost: %s", held.token, error)
        finally:
            held._ended.set()

    def close(self) -> None:
        try:
            self._call(f"sessions/{self._id}", None, _now() + self._timeout)
        except CoorddError as error:
            _log.warning("coordd: the lock may stay taken until its TTL ends: %s", error)

    def _renew(self, until: float) -> float:
        """Returns the new deadline, or 0 if the lock was revoked."""
        renewed, sent = self._call(f"sessions/{self._id}/renew", {}, until)
        return 0 if renewed["losses_total"] else sent + self._ttl * _SAFE_SHARE

    def _call(self, path: str, body: _Json | None, until: float) -> tuple[_Json, float]:
        return self._coordd._call(path, body, self._secret, self._timeout, until)
