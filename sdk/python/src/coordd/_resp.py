"""Writes commands, and reads the replies and pushes of RESP3."""

from collections.abc import Iterator, Sequence
from typing import Any

from ._errors import NodeRefused, ReplyError

Command = Sequence[str | int]
Reply = Any  # a str, int, list, dict, Push, ReplyError or None

MAX_BYTES = 16 << 20  # of one message; the largest grant has 4 MiB of names
MAX_DEPTH = 8

_KINDS = "$=:%*~>-_+,#("
# For the headers of short strings, a lookup is faster than a conversion.
_SHORT = 256
_HEADERS = [f"${size}" for size in range(_SHORT)]
_SIZES = {header: size for size, header in enumerate(_HEADERS)}


class Push(list[Reply]):
    """A message that answers no request."""


def encode(commands: Sequence[Command]) -> bytes:
    lines = []
    for command in commands:
        lines.append(f"*{len(command)}")
        for word in command:
            text = word if isinstance(word, str) else str(word)  # str would rename an enum's member
            size = len(text) if text.isascii() else len(text.encode("utf-8", "surrogateescape"))
            lines += _HEADERS[size] if size < _SHORT else f"${size}", text
    lines.append("")
    return "\r\n".join(lines).encode("utf-8", "surrogateescape")


class Reader:
    """Splits the bytes of one connection into messages.

    It works on lines with one character for each byte, which is several times as fast as slicing.
    """

    def __init__(self) -> None:
        self._rest = ""  # the start of a line or of a string
        self._size = 0  # of the incomplete message
        # The kind, the length and the items of each incomplete aggregate.
        self._open: list[tuple[str, int, list[Reply]]] = []

    def feed(self, data: bytes) -> list[Reply]:
        """Returns the messages that data completes. Raises NodeRefused for any other protocol."""
        lines = (self._rest + data.decode("latin-1")).split("\r\n")
        self._rest = lines.pop()
        try:
            messages = self._parse(iter(lines))
            if self._rest[:1] not in _KINDS:
                raise ValueError
        except ValueError:
            raise NodeRefused("this is not the Redis port of coordd") from None
        self._size = len(self._rest) if messages else self._size + len(data)
        if self._size > MAX_BYTES:
            raise NodeRefused(f"a reply has more than {MAX_BYTES} bytes")
        return messages

    def _parse(self, lines: Iterator[str]) -> list[Reply]:
        messages: list[Reply] = []
        top = ("", -1, messages)
        _, length, items = self._open[-1] if self._open else top
        value: Reply
        for line in lines:
            if line in _SIZES:
                size = _SIZES[line]
                value = next(lines, None)
                if not (value and len(value) == size and value.isascii()):
                    value = self._string(line, size, value, lines)
                    if value is None:
                        break
            elif (kind := line[:1]) == ":":
                value = int(line[1:])
            elif not kind or kind not in _KINDS:
                raise ValueError
            elif kind in "-_+,#(":
                value = _decode(line[1:])
                value = ReplyError(value) if kind == "-" else None if kind == "_" else value
            elif (size := int(line[1:])) == -1:
                value = None
            elif not 0 <= size <= MAX_BYTES:
                raise ValueError
            elif kind in "$=":
                if (value := self._string(line, size, next(lines, None), lines)) is None:
                    break
            elif not size:
                value = _aggregate(kind, [])
            elif len(self._open) < MAX_DEPTH:
                length, items = 2 * size if kind == "%" else size, []
                self._open.append((kind, length, items))
                continue
            else:
                raise ValueError
            items.append(value)
            while len(items) == length:
                value = _aggregate(self._open.pop()[0], items)
                _, length, items = self._open[-1] if self._open else top
                items.append(value)
        return messages

    def _string(self, header: str, size: int, line: str | None, lines: Iterator[str]) -> str | None:
        """Reads a string that begins with line. If it is incomplete, it is kept for later."""
        parts, length = [], -2
        while line is not None:
            parts.append(line)
            if (length := length + len(line) + 2) > size:
                raise ValueError
            if length == size:
                text = _decode("\r\n".join(parts))
                return text.partition(":")[2] if header[0] == "=" else text
            line = next(lines, None)
        self._rest = "\r\n".join([header, *parts, self._rest])
        return None


def _decode(text: str) -> str:
    return text.encode("latin-1").decode("utf-8", "surrogateescape")


def _aggregate(kind: str, items: list[Reply]) -> Reply:
    if kind == "%":
        return dict(zip(map(str, items[::2]), items[1::2], strict=True))
    return Push(items) if kind == ">" else items
