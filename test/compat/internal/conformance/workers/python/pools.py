"""What the two Python workers share of the commands for pools."""

import time
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any

import coordd
import protocol
from protocol import Command, emit, seconds

type Function = Callable[..., object]


@dataclass
class Health:
    """The state of a run's health check."""

    state: str
    calls: int = 0
    hung: int = 0
    context: str = ""

    def begin(self) -> str:
        """Returns the state for a new call."""
        state, self.context = self.state, protocol.context.get()
        self.calls += 1
        self.hung += state == "hang"
        if state in ("hang-once", "call"):
            self.state = "ok"
        return state


def health_result(state: str) -> bool:
    if state not in ("ok", "fail", "call", "hang-once"):
        raise protocol.WorkError(state)
    return state != "fail"


health: dict[str, Health] = {}  # by the ID of the run
_calls: Counter[tuple[str, str, int]] = Counter()
_routes: dict[tuple[str, str], coordd.Route] = {}


def pool(locker: Any, command: Command) -> Any:  # noqa: ANN401
    return locker.pool(command["pool"], partitions=int(command["partitions"]))


def run_options(
    command: Command, check: Function, load: Function, save: Function
) -> dict[str, Any]:
    options: dict[str, Any] = {"id": command["worker"], "address": command.get("address", "")}
    if "health" in command:
        options["healthy"] = partial(check, command)
    if "load" in command:
        options["load"] = partial(load, command)
    if "save" in command:
        options["save"] = partial(save, command)
    return options | protocol.options(command)


def emit_about(command: Command, event: str, part: coordd.Partition, **fields: object) -> None:
    emit(command, event, partition=part.number, token=part.token, state=part.state or "", **fields)


def fail_at_first(command: Command, times: str, part: coordd.Partition) -> None:
    key = command["id"], times, part.number
    _calls[key] += 1
    if _calls[key] <= int(command.get(times, 0)):
        raise protocol.WorkError


def begin_function(command: Command, part: coordd.Partition) -> bool:
    """Reports whether the function goes on."""
    emit_about(command, "started", part, name=part.name)
    fail_at_first(command, "fail_times", part)
    return "returns" not in command


def end_load(command: Command, part: coordd.Partition) -> str:
    fail_at_first(command, "load_fail_times", part)
    emit_about(command, "loaded", part)
    return f"state-{part.token}"


def end_save(command: Command, part: coordd.Partition) -> None:
    emit_about(command, "saved", part, lost=int(not is_safe(part)))
    if "save_fails" in command:
        raise protocol.WorkError


def compute() -> None:
    until = time.monotonic() + 0.001
    while time.monotonic() < until:
        pass


def is_safe(part: coordd.Partition) -> bool:
    return protocol.outcome(part.check)["kind"] == "ok"


def emit_moving(command: Command, part: coordd.Partition) -> None:
    emit_about(command, "moving", part, lost=int(not is_safe(part)))


def emit_stopped(command: Command, part: coordd.Partition, checked_us: int) -> None:
    emit_about(command, "stopped", part, checked_us=checked_us)


def leave_options(command: Command) -> dict[str, Any]:
    return {"timeout": seconds(command, "timeout_ms")} if "timeout_ms" in command else {}


def owner_options(command: Command) -> dict[str, Any]:
    options: dict[str, Any] = {"wait": seconds(command, "wait_ms")} if "wait_ms" in command else {}
    if "newer" in command:
        options["newer_than"] = _routes[command["locker"], command["key"]]
    return options


def remember(command: Command, route: coordd.Route) -> coordd.Route:
    _routes[command["locker"], command["key"]] = route
    return route


def answer(locker: Any, command: Command) -> None:  # noqa: ANN401
    """Serves the commands that do not wait."""
    if command["op"] == "pool_health":
        check = health[command["run"]]
        check.state = command.get("is", check.state)
        emit(command, "health", calls=check.calls, hung=check.hung, context=check.context)
        return
    if command["op"] == "pool_started":
        emit(command, "readiness", started=int(pool(locker, command).started))
        return
    key = bytes.fromhex(command["hex"]) if "hex" in command else command["key"]
    result = protocol.outcome(lambda: {"partition": pool(locker, command).partition(key)})
    emit(command, "partition", **result)
