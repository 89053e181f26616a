"""The worker for coordd.Locker. Holds that get signals or fork run on the main thread."""

import os
import signal
import sys
import threading
import time
from functools import partial
from queue import SimpleQueue

import coordd
import coordd.testing
import pools
import protocol
from protocol import Command, emit, seconds

# Like a server, the worker limits its threads in a peak. Several thousand threads that want the GIL
# stall the whole interpreter, also in a program without locks.
MAX_THREADS = 1000

lockers: dict[str, coordd.Locker] = {}
holds: dict[str, coordd.Held] = {}
inboxes: dict[str, SimpleQueue[Command]] = {}
for_main: SimpleQueue[Command | None] = SimpleQueue()


def interrupt(*_: object) -> None:
    raise protocol.InterruptError


def take(locker: coordd.Locker, name: str) -> None:
    with locker.lock(name, wait=20) as held:
        held.check()


def work(command: Command, held: coordd.Held) -> None:
    holds[command["id"]] = held
    protocol.emit_entered(command, held)
    call_inside(command, "block")
    if "work_ms" in command:
        time.sleep(seconds(command, "work_ms"))
        return
    while (order := inboxes[command["id"]].get())["op"] == "fork":
        if os.fork() == 0:
            own = protocol.outcome(lambda: take(lockers[command["locker"]], order["name"]))
            inherited = protocol.check(held, order)["kind"]
            emit(order, "child", pid=os.getpid(), inherited=inherited, **own)
            time.sleep(seconds(order, "stay_ms"))
            return  # The child leaves its copy of the block.
    time.sleep(seconds(order, "block_ms"))
    if "fail" in order:
        raise protocol.WorkError


def hold(command: Command) -> None:
    protocol.context.set(command["id"])

    def run() -> coordd.Outcome | None:
        locker, timed = lockers[command["locker"]], "cancel_after_us" in command
        try:
            if timed:
                signal.setitimer(signal.ITIMER_REAL, int(command["cancel_after_us"]) / 1e6)
            if command["op"] == "pool_serve":
                with pools.pool(locker, command).serve(command["key"]) as part:
                    return work(command, part)
            if (tick := protocol.tick(command)) is not None:
                job, options = partial(work, command), protocol.options(command)
                return locker.once(command["name"], tick, job, **options)
            with protocol.request(locker, command) as held:
                work(command, held)
            return None
        finally:
            if timed:
                signal.setitimer(signal.ITIMER_REAL, 0)

    pid = os.getpid()
    result = protocol.outcome(run)
    if os.getpid() != pid:
        emit(command, "child_left", **result)
        sys.exit()
    emit(command, "left", **result)


def function(command: Command, part: coordd.Partition) -> None:
    if not pools.begin_function(command, part):
        return
    call_inside(command, "function")
    checked = 0
    if "watch" in command:
        while (began := protocol.now_us()) and pools.is_safe(part):
            checked = began
            time.sleep(0.001)
    elif "busy" in command:
        while not part.wait_moving(0):
            pools.compute()
    else:
        part.wait_moving()
        pools.emit_moving(command, part)
        time.sleep(seconds(command, "stop_ms"))
    pools.emit_stopped(command, part, checked)


def load(command: Command, part: coordd.Partition) -> str:
    pools.emit_about(command, "loading", part)
    call_inside(command, "load")
    time.sleep(seconds(command, "load_ms"))
    return pools.end_load(command, part)


def save(command: Command, part: coordd.Partition) -> None:
    pools.emit_about(command, "saving", part)
    call_inside(command, "save")
    time.sleep(seconds(command, "save_ms"))
    pools.end_save(command, part)


def is_healthy(command: Command) -> bool:
    health = pools.health[command["id"]]
    match state := health.begin():
        case "call":
            call_inside(command, "health")
        case "hang-once":
            time.sleep(3600)
    while state == "hang":
        time.sleep(0.01)
        state = health.state
    return pools.health_result(state)


def run_pool(command: Command) -> None:
    protocol.context.set(command["id"])
    options = pools.run_options(command, is_healthy, load, save)
    work = None if "no_work" in command else partial(function, command)
    pools.pool(lockers[command["locker"]], command).run(work, **options)


def leave_pool(command: Command) -> dict[str, object]:
    pool = pools.pool(lockers[command["locker"]], command)
    return {"has_left": int(pool.leave(**pools.leave_options(command)))}


def call_inside(command: Command, place: str) -> None:
    if command.get("inside") != place:
        return
    if command["calls"] == "leave":
        emit(command, "called", **leave_pool(command))
    else:
        lockers[command["locker"]].close()
        emit(command, "called")


def find_owner(command: Command) -> coordd.Route:
    pool = pools.pool(lockers[command["locker"]], command)
    return pools.remember(command, pool.owner(command["key"], **pools.owner_options(command)))


def call(command: Command) -> None:
    match command["op"]:
        case "pool_run":
            emit(command, "left", **protocol.outcome(partial(run_pool, command)))
        case "pool_leave":
            emit(command, "pool_left", **protocol.outcome(partial(leave_pool, command)))
        case "pool_owner":
            emit(command, "route", **protocol.outcome(partial(find_owner, command)))
        case "wait_lost":
            is_lost = holds[command["id"]].wait_lost(protocol.timeout(command))
            emit(command, "waited", lost=int(is_lost))
        case "holder":
            result = protocol.outcome(lambda: lockers[command["locker"]].holder(command["name"]))
            emit(command, "holder", **{"found": 0, **result})
        case "close":
            lockers[command["locker"]].close()
            emit(command, "closed")


def dispatch(command: Command) -> None:
    key = command["id"]
    if "health" in command:  # here, so that the next command finds it
        pools.health[key] = pools.Health(command["health"])
    match command["op"]:
        case "locker":
            make = partial(protocol.make_locker, coordd.Locker, coordd.testing.FakeLocker, command)
            emit(command, "made", **protocol.outcome(lambda: lockers.setdefault(key, make())))
        case "hold" | "pool_serve":
            inboxes[key] = SimpleQueue()
            if "cancel_after_us" in command or "forks" in command:
                for_main.put(command)
            elif "may_shed" in command and threading.active_count() >= MAX_THREADS:
                emit(command, "left", kind="unavailable", message="no thread is free")
            else:
                threading.Thread(target=hold, args=(command,), daemon=True).start()
        case "pool_health" | "pool_partition" | "pool_started":
            pools.answer(lockers[command["locker"]], command)
        case "wait_lost" | "holder" | "close" | "pool_run" | "pool_leave" | "pool_owner":
            threading.Thread(target=call, args=(command,), daemon=True).start()
        case "done":
            holds[key].done()
            emit(command, "did")
        case "fake":
            protocol.control(lockers[command["locker"]], command)
        case "check":
            emit(command, "checked", **protocol.check(holds[key], command))
        case "watch":
            protocol.watch(holds[key], command)
        case _:
            inboxes[key].put(command)


def read() -> None:
    try:
        for command in protocol.commands():
            dispatch(command)
    finally:
        for_main.put(None)


def main() -> None:
    signal.signal(signal.SIGALRM, interrupt)
    threading.Thread(target=read, daemon=True).start()
    emit({"id": "worker"}, "ready")
    while command := for_main.get():
        hold(command)


if __name__ == "__main__":
    main()
