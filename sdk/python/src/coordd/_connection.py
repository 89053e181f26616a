"""One connection to a node."""

import math
import os
import socket
import ssl
from collections.abc import Sequence
from contextlib import suppress
from selectors import EVENT_READ, EVENT_WRITE

from . import _resp, _time
from ._endpoint import Endpoint
from ._errors import NodeError, NodeRefused, NodeSilent
from ._link import Listener
from ._loop import Loop, Timer
from ._resp import Command, Push

_READ_BYTES = 1 << 16


class Connection:
    """A socket that never blocks. It is not opened again, and is silent once it is closed.

    TLS runs in memory, so a context that was made before gevent patched the module ssl still works.
    """

    def __init__(
        self,
        loop: Loop,
        endpoint: Endpoint,
        address: str,
        tls: ssl.SSLContext | None,
        listener: Listener,
        timeout: _time.Timeout,
    ) -> None:
        """Raises OSError if the socket cannot be opened. Later failures go to the listener."""
        self.endpoint, self.address = endpoint, address
        self.listener, self.timeout = listener, timeout
        self.waited = 0.0  # for the latest reply
        self.node_id = ""
        self.is_open = True
        self._loop, self._reader = loop, _resp.Reader()
        self._timer = Timer(loop, self._on_timeout)
        self._unanswered = 0
        self._step_began = self._step_limit = 0.0
        self._early = self._unsent = b""  # commands before the handshake, and bytes for the socket
        self._is_connected = self._is_established = False
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        name = endpoint.host.removesuffix(".")
        self._tls = tls and tls.wrap_bio(self._incoming, self._outgoing, server_hostname=name)
        self._socket = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET)
        try:
            self._socket.setblocking(False)
            self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with suppress(BlockingIOError):
                self._socket.connect((address, endpoint.port))
        except OSError:
            self._socket.close()
            raise
        self._events = EVENT_WRITE
        loop.selector.register(self._socket, self._events, self._on_ready)

    def send(self, commands: Sequence[Command]) -> None:
        """Sends commands together. All earlier ones must have been answered."""
        self._unanswered = len(commands)
        try:
            self._write(_resp.encode(commands))
        except OSError as error:
            self.fail(_node_error(error))
        else:
            self._begin_step()

    def close(self, *, quits: bool = False) -> None:
        """quits tells the node that the client lives, so that its waits stay in the queue."""
        if self.is_open:
            if quits:
                with suppress(OSError):
                    self._write(_resp.encode([("QUIT",)]))
            self.is_open = False
            self._timer.stop()
            self._loop.selector.unregister(self._socket)
            self._socket.close()

    def fail(self, error: NodeError) -> None:
        """Reports a failure to the listener, which closes the connection."""
        if self.is_open:
            self.listener.on_failure(error)

    def _begin_step(self) -> None:
        self._step_began, self._step_limit = _time.now(), self.timeout.get()
        self._timer.set(self._step_began + self._step_limit if self._unanswered else math.inf)

    def _on_timeout(self) -> None:
        self.timeout.observe(self._step_limit)
        self.fail(NodeSilent(f"no answer within {self._step_limit:.1f} s"))

    def _on_ready(self, events: int) -> None:
        if not self.is_open:
            return
        try:
            if not self._is_connected:
                self._finish_connect()
            elif events & EVENT_READ:
                self._read()
            else:
                self._flush(b"")
        except (OSError, NodeError) as error:
            self.fail(_node_error(error))

    def _finish_connect(self) -> None:
        if code := self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR):
            raise OSError(code, os.strerror(code))
        self._is_connected = True
        self._handshake()

    def _handshake(self) -> None:
        if self._tls:
            try:
                self._tls.do_handshake()
            except ssl.SSLWantReadError:
                self._flush(self._outgoing.read())
                self._begin_step()
                return
        self._is_established = True
        self._begin_step()
        self._write(self._early)

    def _write(self, data: bytes) -> None:
        if not self._is_established:
            self._early += data
        elif self._tls:
            self._tls.write(data)
            self._flush(self._outgoing.read())
        else:
            self._flush(data)

    def _flush(self, data: bytes) -> None:
        self._unsent += data
        if self._unsent:
            with suppress(BlockingIOError):
                self._unsent = self._unsent[self._socket.send(self._unsent) :]
        events = EVENT_READ | EVENT_WRITE if self._unsent else EVENT_READ
        if events != self._events:
            self._events = events
            self._loop.selector.modify(self._socket, events, self._on_ready)

    def _read(self) -> None:
        try:
            data = self._socket.recv(_READ_BYTES)
        except BlockingIOError:
            return
        if not data:
            raise NodeError("the node has closed the connection")
        if not self._tls:
            self._deliver(data)
            return
        self._incoming.write(data)
        if not self._is_established:
            self._handshake()
        with suppress(ssl.SSLWantReadError):
            while self.is_open and self._is_established:
                if not (data := self._tls.read(_READ_BYTES)):
                    raise NodeError("the node has closed the connection")
                self._deliver(data)

    def _deliver(self, data: bytes) -> None:
        # Time beyond the limit was spent in this process, and says nothing about the node.
        self.waited = min(_time.now() - self._step_began, self._step_limit)
        before = self._unanswered
        for message in self._reader.feed(data):
            if isinstance(message, Push):
                self.listener.on_push(message)
            elif self._unanswered:
                if self._unanswered == before:
                    self.timeout.observe(self.waited)
                self._unanswered -= 1
                self.listener.on_reply(message)
            else:
                raise NodeError(f"the node has ended the connection: {message!s:.200}")
            if not self.is_open:
                return
        if self._unanswered != before:
            self._begin_step()


def _node_error(error: Exception) -> NodeError:
    # A node that starts or stops causes these errors too.
    closed = (ssl.SSLEOFError, ssl.SSLZeroReturnError, ssl.SSLSyscallError)
    if isinstance(error, ssl.SSLError) and not isinstance(error, closed):
        return NodeRefused(f"TLS failed: {error}")
    return error if isinstance(error, NodeError) else NodeError(str(error))
