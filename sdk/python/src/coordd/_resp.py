"""Writes commands, and reads the replies and pushes of RESP3."""

from collections.abc import Iterator, Sequence
from typing import Any

from ._errors import NodeRefused, ReplyError

Command = Sequence[str | int]
Reply = Any  # a str, int, list, dict, Push, ReplyError or None

MAX_BYTES = 16 << 20  # of one message; the largest grant has 4 MiB of names
MAX_DEPTH = 8

_STRING, _VERBATIM, _INTEGER, _MAP, _ARRAY, _SET, _PUSH, _ERROR, _NULL = b"$=:%*~>-_"
_KINDS = b"$=:%*~>-_+,#("


class Push(list[Reply]):
    """A message that answers no request."""


class _Incomplete(Exception):
    pass


def encode(commands: Sequence[Command]) -> bytes:
    parts = []
    for command in commands:
        parts.append(b"*%d\r\n" % len(command))
        for word in command:
            text = word if isinstance(word, str) else str(word)  # str would rename an enum's member
            data = text.encode("utf-8", "surrogateescape")
            parts.append(b"$%d\r\n%b\r\n" % (len(data), data))
    return b"".join(parts)


class Reader:
    """Splits the bytes of one connection into messages."""

    def __init__(self) -> None:
        self._rest = b""

    def feed(self, data: bytes) -> Iterator[Reply]:
        """Yields the messages that data completes. Raises NodeRefused for any other protocol."""
        data, start = self._rest + data, 0
        while start < len(data):
            try:
                message, start = _parse(data, start, 0)
            except _Incomplete:
                break
            except ValueError:
                raise NodeRefused("this is not the Redis port of coordd") from None
            yield message
        self._rest = data[start:]
        if len(self._rest) > MAX_BYTES:
            raise NodeRefused(f"a reply has more than {MAX_BYTES} bytes")


def _parse(data: bytes, start: int, depth: int) -> tuple[Reply, int]:
    """Returns the value at start, and the position after it."""
    if start >= len(data):
        raise _Incomplete
    kind, end = data[start], data.find(b"\r\n", start)
    if kind not in _KINDS or depth > MAX_DEPTH:
        raise ValueError
    if end < 0:
        raise _Incomplete
    line, end = data[start + 1 : end], end + 2
    if kind == _INTEGER:
        return int(line), end
    if kind in (_STRING, _VERBATIM, _MAP, _ARRAY, _SET, _PUSH):
        size = int(line)
        if size == -1:
            return None, end
        if not 0 <= size <= MAX_BYTES:
            raise ValueError
        if kind in (_STRING, _VERBATIM):
            start, end = end, end + size
            if end + 2 > len(data):
                raise _Incomplete
            text = data[start:end].decode("utf-8", "surrogateescape")
            return (text if kind == _STRING else text.partition(":")[2]), end + 2
        items = []
        for _ in range(2 * size if kind == _MAP else size):
            item, end = _parse(data, end, depth + 1)
            items.append(item)
        if kind == _MAP:
            return dict(zip(map(str, items[::2]), items[1::2], strict=True)), end
        return (Push(items) if kind == _PUSH else items), end
    text = line.decode("utf-8", "surrogateescape")
    return (ReplyError(text) if kind == _ERROR else None if kind == _NULL else text), end
