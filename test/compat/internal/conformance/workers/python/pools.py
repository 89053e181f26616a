"""What the two Python workers share of the commands for pools."""

from collections import Counter
from typing import Any

import coordd
import protocol
from protocol import Command, emit, seconds

health: dict[str, str] = {}  # the state of each run's check
_calls: Counter[tuple[str, int]] = Counter()
_routes: dict[tuple[str, str], coordd.Route] = {}


def pool(locker: Any, command: Command) -> Any:  # noqa: ANN401
    return locker.pool(command["pool"], partitions=int(command["partitions"]))


def run_options(command: Command, check: object) -> dict[str, Any]:
    options = {"id": command["worker"], "address": command.get("address", "")}
    if "health" in command:
        health[command["id"]] = command["health"]
        options["healthy"] = check
    return options | protocol.options(command)


def begin_function(command: Command, part: coordd.Partition) -> bool:
    """Reports whether the function goes on."""
    emit(command, "started", partition=part.number, token=part.token, name=part.name)
    _calls[command["id"], part.number] += 1
    if _calls[command["id"], part.number] <= int(command.get("fail_times", 0)):
        raise protocol.WorkError
    return "returns" not in command


def is_safe(part: coordd.Partition) -> bool:
    return protocol.outcome(part.check)["kind"] == "ok"


def emit_moving(command: Command, part: coordd.Partition) -> None:
    emit(command, "moving", partition=part.number, token=part.token, lost=int(not is_safe(part)))


def emit_stopped(command: Command, part: coordd.Partition, checked_us: int) -> None:
    emit(command, "stopped", partition=part.number, token=part.token, checked_us=checked_us)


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
        health[command["run"]] = command["is"]
        emit(command, "health_set")
        return
    key = bytes.fromhex(command["hex"]) if "hex" in command else command["key"]
    result = protocol.outcome(lambda: {"partition": pool(locker, command).partition(key)})
    emit(command, "partition", **result)
