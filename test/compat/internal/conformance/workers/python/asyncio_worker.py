"""The worker for coordd.asyncio.Locker.

The event loop runs on a daemon thread, so that an exit ends no block.
"""

import asyncio
import os
import sys
import threading
import time
from collections.abc import Coroutine
from functools import partial

import coordd
import coordd.asyncio
import coordd.testing
import pools
import protocol
from protocol import Command, emit, seconds

lockers: dict[str, coordd.asyncio.Locker] = {}
holds: dict[str, coordd.asyncio.Held] = {}
inboxes: dict[str, asyncio.Queue[Command]] = {}
tasks: set[asyncio.Task[None]] = set()


async def work(command: Command, held: coordd.asyncio.Held) -> None:
    holds[command["id"]] = held
    protocol.emit_entered(command, held)
    await call_inside(command, "block")
    if "work_ms" in command:
        await asyncio.sleep(seconds(command, "work_ms"))
        return
    inbox, cancelled = inboxes[command["id"]], None
    try:
        order = await inbox.get()
    except asyncio.CancelledError as error:
        emit(command, "signalled")
        order, cancelled = await inbox.get(), error  # The block's clean-up takes until then.
    time.sleep(seconds(order, "block_ms"))
    if "fail" in order:
        raise protocol.WorkError
    if cancelled:
        raise cancelled


async def hold(command: Command) -> None:
    protocol.context.set(command["id"])

    async def run() -> coordd.Outcome | None:
        locker = lockers[command["locker"]]
        if command["op"] == "pool_serve":
            async with pools.pool(locker, command).serve(command["key"]) as part:
                return await work(command, part)
        if (tick := protocol.tick(command)) is not None:
            job, options = partial(work, command), protocol.options(command)
            return await locker.once(command["name"], tick, job, **options)
        async with protocol.request(locker, command) as held:
            await work(command, held)
        return None

    task = asyncio.create_task(run())
    if "cancel_after_us" in command:
        asyncio.get_running_loop().call_later(int(command["cancel_after_us"]) / 1e6, task.cancel)
    await asyncio.wait([task])
    result = {"kind": "cancelled"} if task.cancelled() else protocol.outcome(task.result)
    emit(command, "left", **result)


async def function(command: Command, part: coordd.asyncio.Partition) -> None:
    if not pools.begin_function(command, part):
        return
    await call_inside(command, "function")
    checked = 0
    try:
        if "watch" in command:
            while (began := protocol.now_us()) and pools.is_safe(part):
                checked = began
                await asyncio.sleep(0.001)
        elif "busy" in command:
            while not await part.wait_moving(0):
                pools.compute()
        else:
            await part.wait_moving()
            pools.emit_moving(command, part)
            await asyncio.sleep(seconds(command, "stop_ms"))
    finally:  # a loss cancels the task
        pools.emit_stopped(command, part, checked)


async def load(command: Command, part: coordd.asyncio.Partition) -> str:
    pools.emit_about(command, "loading", part)
    await call_inside(command, "load")
    await asyncio.sleep(seconds(command, "load_ms"))
    return pools.end_load(command, part)


async def save(command: Command, part: coordd.asyncio.Partition) -> None:
    pools.emit_about(command, "saving", part)
    await call_inside(command, "save")
    await asyncio.sleep(seconds(command, "save_ms"))
    pools.end_save(command, part)


async def is_healthy(command: Command) -> bool:
    health = pools.health[command["id"]]
    match state := health.begin():
        case "call":
            await call_inside(command, "health")
        case "hang-once":
            await asyncio.sleep(3600)
    while state == "hang":
        await asyncio.sleep(0.01)
        state = health.state
    return pools.health_result(state)


async def run_pool(command: Command) -> None:
    protocol.context.set(command["id"])
    options = pools.run_options(command, is_healthy, load, save)
    work = None if "no_work" in command else partial(function, command)
    await pools.pool(lockers[command["locker"]], command).run(work, **options)


async def leave_pool(command: Command) -> dict[str, object]:
    pool = pools.pool(lockers[command["locker"]], command)
    return {"has_left": int(await pool.leave(**pools.leave_options(command)))}


async def call_inside(command: Command, place: str) -> None:
    if command.get("inside") != place:
        return
    if command["calls"] == "leave":
        emit(command, "called", **await leave_pool(command))
    else:
        await lockers[command["locker"]].close()
        emit(command, "called")


async def find_owner(command: Command) -> coordd.Route:
    pool = pools.pool(lockers[command["locker"]], command)
    return pools.remember(command, await pool.owner(command["key"], **pools.owner_options(command)))


async def outcome(coroutine: Coroutine[None, None, object]) -> dict[str, object]:
    task = asyncio.create_task(coroutine)
    await asyncio.wait([task])
    return protocol.outcome(task.result)


async def call(command: Command) -> None:
    match command["op"]:
        case "pool_run":
            emit(command, "left", **await outcome(run_pool(command)))
        case "pool_leave":
            emit(command, "pool_left", **await outcome(leave_pool(command)))
        case "pool_owner":
            emit(command, "route", **await outcome(find_owner(command)))
        case "wait_lost":
            is_lost = await holds[command["id"]].wait_lost(protocol.timeout(command))
            emit(command, "waited", lost=int(is_lost))
        case "holder":
            result = await outcome(lockers[command["locker"]].holder(command["name"]))
            emit(command, "holder", **{"found": 0, **result})
        case "close":
            await lockers[command["locker"]].close()
            emit(command, "closed")


def start(coroutine: Coroutine[None, None, None]) -> None:
    task = asyncio.create_task(coroutine)
    tasks.add(task)
    task.add_done_callback(tasks.discard)


def dispatch(command: Command) -> None:
    key = command["id"]
    if "health" in command:  # here, so that the next command finds it
        pools.health[key] = pools.Health(command["health"])
    match command["op"]:
        case "locker":
            classes = coordd.asyncio.Locker, coordd.testing.AsyncFakeLocker
            make = partial(protocol.make_locker, *classes, command)
            emit(command, "made", **protocol.outcome(lambda: lockers.setdefault(key, make())))
        case "hold" | "pool_serve":
            inboxes[key] = asyncio.Queue()
            start(hold(command))
        case "pool_health" | "pool_partition" | "pool_started":
            pools.answer(lockers[command["locker"]], command)
        case "wait_lost" | "holder" | "close" | "pool_run" | "pool_leave" | "pool_owner":
            start(call(command))
        case "done":
            holds[key].done()
            emit(command, "did")
        case "fake":
            protocol.control(lockers[command["locker"]], command)
        case "check":
            emit(command, "checked", **protocol.check(holds[key], command))
        case "watch":
            protocol.watch(holds[key], command)
        case "block":
            time.sleep(seconds(command, "block_ms"))
            emit(command, "blocked")
        case _:
            inboxes[key].put_nowait(command)


async def take(locker: coordd.asyncio.Locker, name: str) -> None:
    async with locker.lock(name, wait=20) as held:
        held.check()


def fork(command: Command) -> None:
    """An event loop does not survive a fork, so the child starts its own."""
    if os.fork() == 0:
        locker = lockers[command["locker"]]
        own = protocol.outcome(lambda: asyncio.run(take(locker, command["name"])))
        inherited = protocol.check(holds[command["id"]], command)["kind"]
        emit(command, "child", pid=os.getpid(), inherited=inherited, **own)
        time.sleep(seconds(command, "stay_ms"))
        sys.exit()


def main() -> None:
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    emit({"id": "worker"}, "ready")
    for command in protocol.commands():
        if command["op"] == "fork":
            fork(command)
        else:
            loop.call_soon_threadsafe(dispatch, command)


if __name__ == "__main__":
    main()
