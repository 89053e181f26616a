"""The partition of a key, as docs/protocol/pools.md defines it."""

import struct

_P1, _P2, _P3 = 0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9
_P4, _P5 = 0x85EBCA77C2B2AE63, 0x27D4EB2F165667C5
_MASK = 2**64 - 1
# The bytes after the last stripe of 32 are read as words of 8 and 4 bytes, and then singly.
_WORDS = [struct.Struct(f"<{count}Q").unpack_from for count in range(4)]
_STRIPES = struct.Struct("<4Q").iter_unpack

type Key = str | bytes | bytearray


def partition_of(key: Key, partitions: int) -> int:
    if isinstance(key, str):
        try:
            key = key.encode()
        except UnicodeEncodeError:
            raise ValueError(
                "the key has a lone surrogate, which UTF-8 cannot encode; repair it, or pass bytes"
            ) from None
    elif not isinstance(key, (bytes, bytearray)):
        raise TypeError("a key must be a str or bytes")
    return xxhash64(key) * partitions >> 64


def xxhash64(data: bytes | bytearray) -> int:
    """Returns XXH64 with the seed 0.

    Calls would double its time, so the rotations are written out. Each leaves bits above the 64th,
    which do not affect the lower bits of the product that follows.
    """
    size = len(data)
    at = size & ~31
    h = (_hash_stripes(data[:at]) if at else _P5) + size & _MASK
    for word in _WORDS[size >> 3 & 3](data, at):
        word = word * _P2 & _MASK
        h ^= (word << 31 | word >> 33) * _P1 & _MASK
        h = (h << 27 | h >> 37) * _P1 + _P4 & _MASK
    if size & 4:
        at = size & ~7
        h ^= int.from_bytes(data[at : at + 4], "little") * _P1 & _MASK
        h = (h << 23 | h >> 41) * _P2 + _P3 & _MASK
    for byte in data[size & ~3 :]:
        h ^= byte * _P5 & _MASK
        h = (h << 11 | h >> 53) * _P1 & _MASK
    h = (h ^ h >> 33) * _P2 & _MASK
    h = (h ^ h >> 29) * _P3 & _MASK
    return h ^ h >> 32


def _hash_stripes(data: bytes | bytearray) -> int:
    a, b, c, d = _P1 + _P2, _P2, 0, -_P1
    for w, x, y, z in _STRIPES(data):
        a, b, c, d = _round(a, w), _round(b, x), _round(c, y), _round(d, z)
    h = (a << 1 | a >> 63) + (b << 7 | b >> 57) + (c << 12 | c >> 52) + (d << 18 | d >> 46)
    for lane in a, b, c, d:
        h = (h ^ _round(0, lane)) * _P1 + _P4 & _MASK
    return h


def _round(lane: int, word: int) -> int:
    lane = lane + word * _P2 & _MASK
    return (lane << 31 | lane >> 33) * _P1 & _MASK
