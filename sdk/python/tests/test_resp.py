import random

import pytest

from coordd._errors import NodeRefused, ReplyError
from coordd._resp import MAX_BYTES, MAX_DEPTH, Push, Reader, encode

STREAM = (
    b"%2\r\n+a\r\n:-9223372036854775807\r\n$1\r\nb\r\n*3\r\n_\r\n$-1\r\n,1.5\r\n"
    b">2\r\n$4\r\n\xc3\xa9\r\n\r\n~0\r\n=6\r\ntxt:hi\r\n"
)
MESSAGES = [{"a": -(2**63) + 1, "b": [None, None, "1.5"]}, ["é\r\n", []], "hi"]


def read(*chunks: bytes) -> list[object]:
    reader = Reader()
    return [message for chunk in chunks for message in reader.feed(chunk)]


def test_messages_may_be_split_anywhere() -> None:
    for i in range(len(STREAM)):
        messages = read(STREAM[:i], STREAM[i:])
        assert messages == MESSAGES and isinstance(messages[1], Push)


def test_errors_and_commands() -> None:
    [error] = read(b"-HELD by \xff\r\n")
    assert isinstance(error, ReplyError) and error.code == "HELD"
    assert read(encode([("A", "é\r\n", 1)])) == [["A", "é\r\n", "1"]]


def test_limits() -> None:
    assert read(b"*1\r\n" * MAX_DEPTH + b":1\r\n")
    assert read(b"$%d\r\n" % (MAX_BYTES - 20), b"x" * (MAX_BYTES - 20), b"\r\n")
    too_deep, endless = b"*1\r\n" * (MAX_DEPTH + 1) + b":1\r\n", b"+" * (MAX_BYTES + 1)
    for data in too_deep, endless, b"$%d\r\n" % (MAX_BYTES + 1), b"*-2\r\n", b":x\r\n", b"H":
        with pytest.raises(NodeRefused):
            read(data)


def test_damaged_input_is_read_alike_in_pieces_or_refused() -> None:
    def outcome(*chunks: bytes) -> str:
        try:
            return repr(read(*chunks))
        except NodeRefused:
            return "refused"

    generator, outcomes = random.Random(1), set()
    for _ in range(20_000):
        data = bytearray(STREAM)
        for _ in range(generator.randint(1, 4)):
            at = generator.randrange(len(data))
            data[at : at + generator.randint(0, 2)] = generator.sample(
                STREAM, generator.randint(0, 2)
            )
        at = generator.randrange(len(data))
        outcomes.add(whole := outcome(bytes(data)))
        assert outcome(bytes(data[:at]), bytes(data[at:])) == whole
    assert "refused" in outcomes and len(outcomes) > 100
