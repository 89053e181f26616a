"""What the two Python workers share. The package's doc.go describes the protocol."""

import math
import os
import threading
import time
from collections.abc import Callable, Iterator
from contextvars import ContextVar
from typing import Any
from urllib.parse import parse_qsl, urlencode

import coordd

Command = dict[str, str]

context = ContextVar("context", default="")  # the ID of the hold or the run
_output: threading.RLock


class WorkError(Exception):
    """The work's own error."""


class InterruptError(Exception):
    """What a signal handler raises."""


KINDS: dict[type[BaseException], str] = {
    coordd.LockBusy: "busy",
    coordd.LockLost: "lost",
    coordd.Unavailable: "unavailable",
    coordd.Misconfigured: "misconfigured",
    coordd.LockerClosed: "closed",
    coordd.NotOwner: "not_owner",
    coordd.Parked: "parked",
    coordd.CoorddError: "base",
    ValueError: "argument",
    InterruptError: "cancelled",
    WorkError: "work",
}


def commands() -> Iterator[Command]:
    """Yields the commands until "exit" or the end of the input."""
    # A forked child could not close sys.stdin if the parent's reader had locked it.
    with open(0, encoding="utf-8", closefd=False) as lines:
        for line in lines:
            command = dict(parse_qsl(line.strip(), keep_blank_values=True))
            if command["op"] == "exit":
                return
            yield command


def now_us() -> int:
    return time.time_ns() // 1000


def _reset_output() -> None:
    global _output
    _output = threading.RLock()  # a pipe mixes the long lines of several threads


_reset_output()
os.register_at_fork(after_in_child=_reset_output)


def emit(command: Command, event: str, **fields: object) -> None:
    head = {"id": command["id"], "event": event, "at_us": now_us(), "context": context.get()}
    data = urlencode(head | fields).encode() + b"\n"
    with _output:
        while data:
            data = data[os.write(1, data) :]


def seconds(command: Command, key: str) -> float:
    return float(command.get(key, 0)) / 1000


def describe(error: BaseException) -> dict[str, object]:
    kind = next((name for cls, name in KINDS.items() if isinstance(error, cls)), "other")
    cause = error.__context__
    while cause is not None and not isinstance(cause, coordd.LockLost):
        cause = cause.__context__
    return {
        "kind": kind,
        "message": f"{error!r} {error}"[:1000],
        "holder": getattr(error, "holder", None) or "",
        "carries_loss": int(cause is not None),
        **(describe_route(route) if (route := getattr(error, "route", None)) else {}),
    }


def describe_route(route: coordd.Route) -> dict[str, object]:
    return {key: getattr(route, key) for key in ("partition", "worker", "address", "token")}


def outcome(call: Callable[[], object]) -> dict[str, object]:
    try:
        result = call()
    except Exception as error:
        return describe(error)
    if isinstance(result, coordd.Outcome):
        return {"kind": "ok", "outcome": result.value}
    if isinstance(result, coordd.Holder):
        return {"kind": "ok", "found": 1, **vars(result)}
    if isinstance(result, coordd.Route):
        return {"kind": "ok", **describe_route(result)}
    if isinstance(result, dict):
        return {"kind": "ok", **result}
    return {"kind": "ok"}


def make_locker(real: type[Any], fake: type[Any], command: Command) -> Any:  # noqa: ANN401
    def hook(event: coordd.Event) -> None:
        error = describe(event.error)["kind"] if event.error else ""
        names, ms = "\n".join(event.names), round(event.seconds * 1000)
        emit(command, "hook", kind=event.kind, names=names, ms=ms, error=error)
        time.sleep(seconds(command, "hook_ms"))
        if "hook_fails" in command:
            raise WorkError

    own = ("op", "id", "fake", "hook", "hook_ms", "hook_fails")
    settings = {key: value for key, value in command.items() if key not in own}
    on_event = hook if "hook" in command else None
    return fake(on_event=on_event) if "fake" in command else real(**settings, on_event=on_event)


def control(fake: Any, command: Command) -> None:  # noqa: ANN401
    if command["do"] in ("down", "up"):
        result = outcome(lambda: fake.set_available(command["do"] == "up"))
    elif "pool" in command:
        arguments = command["pool"], int(command["partition"])
        result = outcome(lambda: getattr(fake, command["do"])(*arguments))
    else:
        result = outcome(lambda: getattr(fake, command["do"])(command["name"]))
    emit(command, "faked", **result)


def options(command: Command) -> dict[str, Any]:
    times = ("wait", "ttl", "at_least", "max_hold", "keep")
    found: dict[str, Any] = {t: seconds(command, t + "_ms") for t in times if t + "_ms" in command}
    if command.get("wait_ms") == "-1":
        found["wait"] = math.inf
    if "meta" in command:
        found["meta"] = command["meta"]
    return found


def tick(command: Command) -> str | coordd.Period | None:
    """Returns what identifies the run, if the hold calls once."""
    if "period_ms" in command:
        return coordd.Period(seconds(command, "period_ms"))
    return command.get("tick")


def request(locker: Any, command: Command) -> Any:  # noqa: ANN401
    """Returns the context manager of a hold, for either kind of Locker."""
    if "limit" in command:
        limit, weight = int(command["limit"]), int(command.get("weight", 1))
        return locker.permit(command["name"], limit, weight=weight, **options(command))
    name: str | list[str] = command.get("name", "")
    if "names" in command:
        name = command["names"].split("\n") if command["names"] else []
    return locker.lock(name, shared="shared" in command, **options(command))


def emit_entered(command: Command, held: coordd.Held | coordd.Partition) -> None:
    if isinstance(held, coordd.Partition):
        emit(command, "entered", token=held.token, partition=held.number, state=held.state or "")
    else:
        emit(command, "entered", token=held.token, names="\n".join(held.names))


def timeout(command: Command) -> float | None:
    return seconds(command, "timeout_ms") if "timeout_ms" in command else None


def check(held: coordd.Held, command: Command) -> dict[str, object]:
    return outcome(lambda: held.check(seconds(command, "margin_ms")))


def watch(held: coordd.Held, command: Command) -> None:
    emit(command, "watching")
    safe, began = 0, now_us()
    while outcome(held.check)["kind"] == "ok":
        safe = began
        time.sleep(0.001)
        began = now_us()
    emit(command, "watched", safe_us=safe)
