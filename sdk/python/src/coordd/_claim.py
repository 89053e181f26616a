"""The checks of arguments, and the acquire that they describe."""

import math
from collections.abc import Iterable
from contextvars import Context
from dataclasses import dataclass

from ._resp import Command

DAY = 86_400  # the longest wait, TTL, max_hold and at_least that a node accepts
_MIN_SECONDS = 0.5
_MAX_PERMITS = 65_535
# The largest acquire stays below the 4 MiB beyond which a node closes the connection.
_MAX_NAMES, _MAX_NAME_BYTES, _MAX_META_BYTES = 1000, 4096, 1024


@dataclass(slots=True)
class Claim:
    """What to acquire. command lacks the options for the session and the wait."""

    names: tuple[str, ...]
    command: Command
    wait: float
    ttl: float
    max_hold: float  # math.inf without a limit
    run: Command = ()  # the options that name the run of a job
    called_at: float | None = None  # when the call of a job with a period began
    context: Context | None = None  # a copy of the caller's, if the Locker has a hook

    def __str__(self) -> str:
        first = ", ".join(map(repr, self.names[:3]))
        return f"{first} and {len(self.names) - 3} more" if len(self.names) > 3 else first


def lock_claim(
    name: str | Iterable[str],
    shared: bool,
    wait: float,
    ttl: float,
    at_least: float,
    max_hold: float | None,
    meta: str,
) -> Claim:
    if isinstance(name, str) or not isinstance(name, Iterable):
        names: tuple[str, ...] = (check_name(name),)
    else:
        names = tuple(sorted(set(map(check_name, name))))  # the order of UTF-8 is the same
    if not 1 <= len(names) <= _MAX_NAMES:
        raise ValueError(f"a lock must have 1 to {_MAX_NAMES} distinct names")
    command: Command
    if len(names) == 1:
        command = ("LOCK.ACQUIRE", *names, "SHARED") if shared else ("LOCK.ACQUIRE", *names)
    elif shared:
        raise ValueError("a lock with several names cannot be shared")
    else:
        command = ("LOCK.MACQUIRE", len(names), *names)
    return _claim(names, command, wait, ttl, at_least, max_hold, meta)


def permit_claim(
    name: str,
    limit: int,
    weight: int,
    wait: float,
    ttl: float,
    at_least: float,
    max_hold: float | None,
    meta: str,
) -> Claim:
    if not isinstance(limit, int) or not 1 <= limit <= _MAX_PERMITS:
        raise ValueError(f"limit must be an integer from 1 to {_MAX_PERMITS}")
    if not isinstance(weight, int) or not 1 <= weight <= limit:
        raise ValueError(f"weight must be an integer from 1 to the limit, {limit}")
    permits: Command = ("PERMITS", int(weight)) if weight > 1 else ()
    command = ("SEMAPHORE.ACQUIRE", check_name(name), int(limit), *permits)
    return _claim((name,), command, wait, ttl, at_least, max_hold, meta)


def check_name(name: str, what: str = "the name of a lock", most: int = _MAX_NAME_BYTES) -> str:
    if not isinstance(name, str):
        raise TypeError(f"{what} must be a str")
    # A name that cannot be encoded, or that a node would not read, must not break the connection
    # that other acquires share.
    if not 1 <= len(name.encode()) <= most:
        raise ValueError(f"{what} must have 1 to {most} bytes")
    return name


def check_seconds(
    what: str, seconds: float, least: float = _MIN_SECONDS, most: float = DAY
) -> float:
    if not least <= seconds <= most:
        raise ValueError(f"{what} must be from {least} to {most} seconds")
    return float(seconds)


def _claim(
    names: tuple[str, ...],
    command: Command,
    wait: float,
    ttl: float,
    at_least: float,
    max_hold: float | None,
    meta: str,
) -> Claim:
    if not wait >= 0:
        raise ValueError("wait must be 0 or more seconds, or math.inf")
    if not 0 <= at_least <= DAY:
        raise ValueError(f"at_least must be from 0 to {DAY} seconds")
    if not isinstance(meta, str):
        raise TypeError("meta must be a str")
    if at_least:
        command = (*command, "ATLEAST", round(at_least * 1000))
    if max_hold is not None:
        max_hold = check_seconds("max_hold", max_hold)
        if at_least > max_hold:
            raise ValueError("at_least must not exceed max_hold")
        command = (*command, "MAXHOLD", round(max_hold * 1000))
    if meta:
        if len(meta.encode()) > _MAX_META_BYTES:
            raise ValueError(f"meta must have at most {_MAX_META_BYTES} bytes")
        command = (*command, "META", meta)
    return Claim(names, command, float(wait), check_seconds("ttl", ttl), max_hold or math.inf)
