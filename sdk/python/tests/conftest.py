"""A scripted node, for what a real cluster cannot be made to do.

The conformance suite in test/compat runs the package against real clusters.
"""

import itertools
import os
import socket
import socketserver
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest

import coordd
from coordd import _time
from coordd._locker import BaseLocker

TOKEN = 2**63 - 1
Suspend = Callable[[float], None]


def encode(value: object) -> bytes:
    if isinstance(value, dict):
        return b"%%%d\r\n" % len(value) + b"".join(encode(k) + encode(v) for k, v in value.items())
    if isinstance(value, list):
        return b"*%d\r\n" % len(value) + b"".join(map(encode, value))
    return (f":{value}\r\n" if isinstance(value, int) else f"${len(value)}\r\n{value}\r\n").encode()


def encode_map(**values: str | int) -> bytes:
    return encode(values)


def info(state: str, *holders: dict[str, object]) -> dict[str, object]:
    return {"state": state, "token": 7, "holders": list(holders)}


QUEUED = encode_map(queued=1, waiter="9-0", now_ms=0, deadline_ms=10**9)
GRANTED = encode_map(token=TOKEN, waiter="9-0")


def eventually(condition: Callable[[], object]) -> None:
    until = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < until, "the condition did not become true"
        time.sleep(0.002)


def run(*lines: str, **environment: str) -> subprocess.CompletedProcess[str]:
    environment["PYTHONPATH"] = str(Path(coordd.__file__).parents[1])
    command = [sys.executable, "-B", "-W", "ignore", "-c", "\n".join(lines)]
    return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=120)


@contextmanager
def stalled(locker: BaseLocker) -> Iterator[None]:
    """Keeps the engine from running what is posted meanwhile."""
    is_stalled, resumed = threading.Event(), threading.Event()
    locker._engine().loop.post(lambda: (is_stalled.set(), resumed.wait()))
    assert is_stalled.wait(20)
    try:
        yield
    finally:
        resumed.set()


class FakeNode(socketserver.ThreadingTCPServer):
    """Grants every acquire, unless a command has scripted replies left."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Handler)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.script: dict[str, list[bytes]] = {}
        self.requests: list[list[str]] = []
        self.sessions: dict[str, int] = {}  # the TTLs of the open ones
        self.tls: ssl.SSLContext | None = None
        self.queues = False  # each acquire gets a place of its own
        self.connections: set[socket.socket] = set()
        self.subscribers: dict[str, socket.socket] = {}  # by waiter
        self._ids = itertools.count(1)

    def handle_error(self, *arguments: object) -> None:
        if not isinstance(sys.exc_info()[1], OSError):  # a client may refuse the certificate
            super().handle_error(*arguments)

    def received(self, command: str) -> list[list[str]]:
        return [request for request in self.requests if request[0] == command]

    def grant(self, waiter: str) -> None:
        eventually(lambda: waiter in self.subscribers)
        push = f">4\r\n+granted\r\n+a\r\n+{waiter}\r\n".encode() + GRANTED
        self.subscribers.pop(waiter).sendall(push)

    def disconnect(self) -> None:
        self.subscribers.clear()
        for connection in list(self.connections):
            with suppress(OSError):
                connection.shutdown(socket.SHUT_RDWR)

    def answer(self, request: list[str]) -> bytes:
        self.requests.append(request)
        if scripted := self.script.get(request[0]):
            return scripted.pop(0) if len(scripted) > 1 else scripted[0]
        match request:
            case ["INFO", _]:
                return encode("node_id:n1\r\ncluster_id:c1\r\n")
            case ["SESSION.OPEN", _, ttl, *_]:
                session = f"{next(self._ids)}-0"
                self.sessions[session] = ms = int(ttl)
                return encode_map(session=session, secret="s", ttl_ms=ms, now_ms=0, deadline_ms=ms)
            case ["SESSION.RENEW", session, _]:
                ms = self.sessions.get(session, 0)
                return encode_map(now_ms=0, deadline_ms=ms, losses_total=0)
            case ["SESSION.CLOSE", session, _]:
                self.sessions.pop(session, None)
                return b"+OK\r\n"
            case ["JOB.DONE", *_, "SESSION", session, _, _, _, "CLOSE"]:
                self.sessions.pop(session, None)
                return b"+OK\r\n"
            case ["LOCK.INFO", *_]:
                return encode(info("free"))
            case ["LOCK.ACQUIRE", _, _, waiter, *_] | ["LOCK.AWAIT", _, waiter, *_] if self.queues:
                return encode_map(queued=1, waiter=waiter)
        return encode_map(token=TOKEN, waiter="9-0", now_ms=0, deadline_ms=10**9, began_ms=77)


class _Handler(socketserver.StreamRequestHandler):
    server: FakeNode
    disable_nagle_algorithm = True

    def setup(self) -> None:
        if self.server.tls:
            self.request = self.server.tls.wrap_socket(self.request, server_side=True)
        super().setup()
        self.server.connections.add(self.request)

    def finish(self) -> None:
        self.server.connections.discard(self.request)
        super().finish()

    def handle(self) -> None:
        while header := self.rfile.readline():
            request = []
            for _ in range(int(header[1:])):
                length = int(self.rfile.readline()[1:])
                request.append(self.rfile.read(length + 2)[:-2].decode())
            self.wfile.write(reply := self.server.answer(request))
            if request[-1] == "ASYNC" and not reply.startswith(b"-"):
                waiter = request[2] if request[0] == "LOCK.AWAIT" else request[3]
                self.server.subscribers[waiter] = self.request


def write_certificate(directory: Path) -> tuple[Path, Path]:
    """Writes a self-signed certificate for 127.0.0.1, and returns its path and that of its key."""
    certificate, key = directory / "cert.pem", directory / "key.pem"
    command = (
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test "
        "-addext subjectAltName=IP:127.0.0.1"
    )
    arguments = [*command.split(), "-out", certificate, "-keyout", key]
    subprocess.run(arguments, check=True, capture_output=True)
    return certificate, key


@pytest.fixture
def suspend(monkeypatch: pytest.MonkeyPatch) -> Suspend:
    """Advances the package's clock without firing a timer, as a suspended machine does."""
    real, jumps = _time.now, []
    monkeypatch.setattr(_time, "now", lambda: real() + sum(jumps))
    return jumps.append


@pytest.fixture
def node() -> Iterator[FakeNode]:
    with FakeNode() as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(autouse=True)
def clear_variables(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [name for name in os.environ if name.startswith("COORDD_")]:
        monkeypatch.delenv(name)
