"""The order of load, the function, the blocks and save."""

import asyncio
import threading
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress

import pytest
from conftest import FakeNode, Suspend, eventually, run
from workers import JOINED, PROGRAM, assignment, running, serves

import coordd.asyncio
from coordd import Locker, LockLost, NotOwner, Partition
from coordd.testing import AsyncFakeLocker, FakeLocker


def test_save_follows_the_function_and_the_blocks_and_precedes_the_release() -> None:
    locker, steps = FakeLocker(), []

    def load(part: Partition) -> list[str]:
        steps.append(("load", part.state))
        return steps

    def work(part: Partition) -> None:
        part.wait_moving()
        part.state.append("function")

    def save(part: Partition) -> None:
        part.check(1)
        part.state.append(("save", pool.owner("k").token == part.token, serves(pool)))

    with running(locker, work, load=load, save=save) as (pool, _):
        with pool.serve("k") as part:
            eventually(lambda: len(pool._grant(0).users) == 2)
            locker.revoke(pool, 0)
            eventually(lambda: "function" in steps)
            part.state.append("block")
        eventually(lambda: not pool.owner("k").worker)
    assert steps == [("load", None), "function", "block", ("save", True, False)]


def test_no_update_is_lost_in_moves() -> None:
    locker, stored, acknowledged, stopped = FakeLocker(), [], [], threading.Event()

    def save(part: Partition) -> None:
        stored[:] = part.state

    def update() -> None:
        while not stopped.wait(0.0001):
            with suppress(NotOwner):
                with pool.serve("k") as part:
                    stopped.wait(0.0001)
                    part.state.append(1)
                acknowledged.append(1)

    with (
        running(locker, load=lambda _: stored.copy(), save=save) as (pool, _),
        ThreadPoolExecutor() as threads,
    ):
        calls = [threads.submit(update) for _ in range(4)]
        for _ in range(100):
            locker.revoke(pool, 0)
            locker.assign(pool, 0)
            eventually(lambda: serves(pool))
        stopped.set()
    assert [call.result() for call in calls] == [None] * 4
    assert len(stored) == len(acknowledged) > 0


@pytest.mark.parametrize("state", [Future(), (n for n in [1]), None, 0])
def test_any_object_is_a_state(state: object) -> None:
    with running(FakeLocker(), load=lambda _: state) as (pool, _), pool.serve("k") as part:
        assert part.state is state


def test_failing_load_is_repeated_and_reported_and_saves_nothing(
    node: FakeNode, caplog: pytest.LogCaptureFixture
) -> None:
    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment(0, 7)]}
    calls, locker = [], Locker(node.address)
    with running(locker, calls.append, load=lambda _: 1 / 0, save=calls.append) as (pool, _):
        eventually(lambda: any("FAILING" in sync for sync in node.received("POOL.SYNC")))
        node.script["POOL.SYNC"] = [assignment(0, 7, draining=[0])]
        pool._worker().report()
        eventually(lambda: any("RELEASED" in sync for sync in node.received("POOL.SYNC")))
        node.script["POOL.SYNC"] = [assignment(state="left")]
    assert (calls, caplog.messages[:3]) == ([], ["load for p/0 has failed"] * 3)


@pytest.mark.parametrize("event", ["loaded", "moves", "timeout"])
def test_serve_waits_for_load(suspend: Suspend, event: str) -> None:
    def block() -> object:
        with pool.serve("k") as part:
            return part.state

    locker, may_return, saved = FakeLocker(), threading.Event(), []
    options = {"load": lambda _: may_return.wait(60), "save": saved.append, "ttl": 1000}
    with running(locker, **options) as (pool, _), ThreadPoolExecutor() as threads:
        call = threads.submit(block)
        eventually(lambda: len(pool._grant(0).users) == 2)
        if event == "loaded":
            may_return.set()
            assert call.result(20) is True
        else:
            locker.revoke(pool, 0) if event == "moves" else suspend(5)
            pool._grant(0)._wake_users()  # a sleep does not notice the jump of the clock
            with pytest.raises(NotOwner, match="move" if event == "moves" else "load") as refusal:
                call.result(20)
            assert refusal.value.route.worker == "w"
            may_return.set()
    assert len(saved) == 1


def test_partition_moves_after_a_failed_save(caplog: pytest.LogCaptureFixture) -> None:
    with running(FakeLocker(), save=lambda _: 1 / 0) as (pool, _):
        assert pool.leave()
    assert caplog.messages == ["save for p/0 has failed"]


@pytest.mark.parametrize("loss", ["taken", "taken-during-a-move", "deadline"])
def test_nothing_is_saved_after_a_loss(suspend: Suspend, loss: str) -> None:
    locker, saved = FakeLocker(), []
    with running(locker, save=lambda part: saved.append(part.token), ttl=1000) as (pool, _):
        with pytest.raises(LockLost), pool.serve("k") as part:
            if loss != "taken":
                locker.revoke(pool, 0)
            suspend(1000) if loss == "deadline" else locker.lose_partition(pool, 0)
        assert pool.leave()
    assert part.token not in saved


def test_threads_limit_the_partitions_with_a_state() -> None:
    for name in "load", "save":
        with pytest.raises(ValueError, match="1024"):
            FakeLocker().pool("p", partitions=1025).run(id="w", **{name: id})
        with pytest.raises(TypeError):
            FakeLocker().pool("p", partitions=1).run(id="w", **{name: 1})


def test_interrupted_run_saves() -> None:
    result = run(
        PROGRAM,
        "signal.signal(signal.SIGINT, signal.default_int_handler)",
        "def work(part): os.kill(os.getpid(), signal.SIGINT); part.wait_moving()",
        "try: pool.run(work, id='w', load=lambda _: 'saved', save=lambda part: print(part.state))",
        "except KeyboardInterrupt: print('interrupted')",
    )
    assert (result.stdout.split(), result.stderr) == (["saved", "interrupted"], "")


def test_tasks_save_when_the_event_loop_cancels_them_all() -> None:
    saved = []

    async def load(_: coordd.asyncio.Partition) -> asyncio.Future[None]:
        await asyncio.sleep(0.01)
        return asyncio.Future()

    async def save(part: coordd.asyncio.Partition) -> None:
        await asyncio.sleep(0.01)
        part.check()
        saved.append(type(part.state))

    async def main() -> asyncio.Task[None]:
        locker = AsyncFakeLocker()
        pool, work = locker.pool("p", partitions=1), coordd.asyncio.Partition.wait_moving
        call = asyncio.create_task(pool.run(work, id="w", load=load, save=save))
        locker.assign(pool, 0)
        async with pool.serve("k"):
            return call

    assert asyncio.run(main()).cancelled()
    assert saved == [asyncio.Future]


def test_loss_cancels_a_save() -> None:
    async def main() -> None:
        async def save(_: coordd.asyncio.Partition) -> None:
            locker.lose_partition(pool, 0)
            await asyncio.Event().wait()

        locker = AsyncFakeLocker()
        pool = locker.pool("p", partitions=1)
        call = asyncio.create_task(pool.run(id="w", save=save))
        locker.assign(pool, 0)
        async with pool.serve("k"):
            pass
        assert await pool.leave()
        await call

    asyncio.run(main())


def test_assign_and_serve_need_not_wait_for_run() -> None:
    for _ in range(30):
        locker = FakeLocker()
        pool = locker.pool("p", partitions=1)
        threading.Timer(0.005, pool.run, [Partition.wait_moving], {"id": "w", "load": id}).start()
        for _ in range(2):
            locker.assign(pool, 0)
            assert serves(pool)
            locker.lose_partition(pool, 0)
        locker.close()


def test_partitions_take_turns_at_wait_moving() -> None:
    locker, turns = AsyncFakeLocker(), [0, 0]

    async def work(part: coordd.asyncio.Partition) -> None:
        turns[part.number] = 1
        while 0 in turns and turns[part.number] < 10**6 and not await part.wait_moving(0):
            turns[part.number] += 1
        await locker.close()

    for number in 0, 1:
        locker.assign("p", number)
    asyncio.run(locker.pool("p", partitions=2).run(work, id="w"))
    assert 0 < min(turns) <= max(turns) < 10**6
