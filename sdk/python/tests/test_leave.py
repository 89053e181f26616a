"""Pool.leave, the wait of Locker.close, and what a worker says about itself."""

import asyncio
import logging
import math
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext

import pytest
from conftest import FakeNode, Suspend, encode, eventually, run, stalled
from workers import JOINED, PROGRAM, assignment, running, serves

import coordd.asyncio
from coordd import Locker, NotOwner, Partition
from coordd.testing import AsyncFakeLocker, FakeLocker

LEFT = assignment(state="left")


class Stuck:
    """A function that ignores a move until it may return."""

    def __init__(self) -> None:
        self.entered, self.told, self.may_return = (threading.Event() for _ in range(3))

    def __call__(self, part: Partition) -> None:
        self.entered.set()
        part.wait_moving()
        self.told.set()
        self.may_return.wait(60)


def test_locker_works_after_a_leave_and_may_join_again(caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level(logging.INFO, "coordd")
    locker = FakeLocker()
    assert locker.pool("p", partitions=1).leave()
    with running(locker, Partition.wait_moving) as (pool, call):
        eventually(lambda: pool.started)
        assert locker.pool("p", partitions=1).leave()
        assert call.result(20) is None
        assert not pool.started
        with pytest.raises(NotOwner, match="no run is active") as refusal, pool.serve("k"):
            pytest.fail("the block was entered")
        assert refusal.value.route == pool.owner("k")
        with locker.lock("a", wait=0):
            eventually(lambda: len(caplog.records) == 3)
        for record, text in zip(caplog.records, ["joined", "to leave", "left"], strict=True):
            assert (record.levelname, record.message.endswith(text)) == ("INFO", True)
        threading.Thread(target=pool.run, kwargs={"id": "w"}).start()
        eventually(lambda: serves(pool))


@pytest.mark.parametrize("timeout", [-1, math.nan])
def test_invalid_timeout_starts_no_leave(timeout: float) -> None:
    with running(FakeLocker()) as (pool, _):
        with pytest.raises(ValueError):
            pool.leave(timeout)
        eventually(lambda: pool.started)


def test_close_does_not_wait_again_after_a_leave_has_timed_out(
    caplog: pytest.LogCaptureFixture,
) -> None:
    locker, work = FakeLocker(), Stuck()
    with running(locker, work) as (pool, call):
        assert work.entered.wait(20)
        assert not pool.leave(0.05)
        locker.close()
        assert (call.done(), caplog.text) == (False, "")
        work.may_return.set()
        assert pool.leave()


def test_close_waits_for_25_seconds_and_only_once(
    suspend: Suspend, caplog: pytest.LogCaptureFixture
) -> None:
    locker, work = FakeLocker(), Stuck()
    with running(locker, work, ttl=1000), ThreadPoolExecutor() as threads:
        assert work.entered.wait(20)
        has_closed = locker._begin_close()
        assert work.told.wait(20)
        suspend(9)
        with stalled(locker):
            assert "p/0" not in caplog.text
        suspend(1)
        eventually(lambda: "still waits for the work on p/0" in caplog.text)
        suspend(10)
        assert not has_closed()
        suspend(5)
        assert has_closed()
        threads.submit(locker.close).result(20)
        assert [record.message.count("p/0") for record in caplog.records] == [1, 1]
        work.may_return.set()


def test_overdue_partitions_are_logged_in_one_short_line(
    suspend: Suspend, caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async def work(part: coordd.asyncio.Partition) -> None:
            await may_return.wait()

        locker, may_return = AsyncFakeLocker(), asyncio.Event()
        pool = locker.pool("p", partitions=100)
        call = asyncio.create_task(pool.run(work, id="w", ttl=1000))
        for number in range(100):
            locker.assign(pool, number)
        await asyncio.sleep(0)
        while sum(len(grant.users) for grant in pool._worker().grants()) < 100:
            await asyncio.sleep(0.001)
        assert not await pool.leave(0)
        eventually(lambda: pool._grant(99).is_moving)
        suspend(10)
        eventually(lambda: caplog.records)
        may_return.set()
        await call

    asyncio.run(main())
    [line] = caplog.messages
    assert "p/9 and 90 more" in line


@pytest.mark.parametrize("stop", ["leave", "close"])
@pytest.mark.parametrize("place", ["work", "load", "save", "healthy", "block"])
def test_stop_does_not_wait_for_itself(
    monkeypatch: pytest.MonkeyPatch, place: str, stop: str
) -> None:
    monkeypatch.setattr("coordd._locker.HAND_OVER_SECONDS", 3600)
    locker, results, may_stop = FakeLocker(), [], threading.Event()

    def call_stop(*_: object) -> None:
        may_stop.wait(20)
        results.append(pool.leave(3600) if stop == "leave" else locker.close())

    with running(locker, **({} if place == "block" else {place: call_stop})) as (pool, call):
        if place == "save":
            may_stop.set()
            locker.revoke(pool, 0)
        else:
            # The block keeps the hand-over from ending before the call has returned.
            with nullcontext() if place == "load" else pool.serve("k"):
                may_stop.set()
                if place == "block":
                    call_stop()
                eventually(lambda: results)
        assert call.result(20) is None
    assert results[0] is (False if stop == "leave" else None)


@pytest.mark.parametrize("stop", ["pool.leave(3600)", "locker.close()"])
def test_signal_handler_does_not_wait_for_the_thread_that_saves(stop: str) -> None:
    result = run(
        PROGRAM,
        f"signal.signal(signal.SIGTERM, lambda *_: print(bool({stop})))",
        "def work(part): os.kill(os.getpid(), signal.SIGTERM); part.wait_moving()",
        "pool.run(work, id='w', save=lambda _: print('saved'))",
    )
    assert (result.stdout.split(), result.stderr) == (["False", "saved"], "")


@pytest.mark.parametrize("stop", ["pool.leave(3600)", "locker.close()"])
def test_signal_handler_may_end_the_process_after_the_hand_over(stop: str) -> None:
    result = run(
        PROGRAM,
        f"signal.signal(signal.SIGTERM, lambda *_: ({stop}, os._exit(0)))",
        "def work(part):",
        "    os.kill(os.getpid(), signal.SIGTERM)",
        "    part.wait_moving(); time.sleep(0.2); print('stopped', flush=True)",
        "pool.run(work, id='w')",
    )
    assert (result.stdout.split(), result.stderr) == (["stopped"], "")


def test_worker_whose_leave_is_refused_for_ten_seconds_saves_and_ends(
    node: FakeNode, suspend: Suspend
) -> None:
    def await_refusal() -> None:
        count = len(node.received("POOL.SYNC"))
        eventually(lambda: len(node.received("POOL.SYNC")) > count + 1)

    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment(0, 7), b"-NOPERM no\r\n"]}
    work, saved = Stuck(), []
    with running(Locker(node.address), work, save=saved.append, ttl=1000) as (pool, call):
        assert work.entered.wait(20)
        pool.leave(0)
        await_refusal()
        assert serves(pool)
        suspend(10)
        assert work.told.wait(20)
        await_refusal()
        assert not node.received("SESSION.CLOSE")
        work.may_return.set()
        assert call.result(20) is None
    assert (len(saved), bool(node.sessions)) == (1, False)


def test_signal_handler_waits_for_a_worker_on_another_thread() -> None:
    result = run(
        PROGRAM,
        "import threading",
        "signal.signal(signal.SIGTERM, lambda *_: print(pool.leave()))",
        "options = {'id': 'w', 'save': lambda _: print('saved')}",
        "threading.Thread(target=pool.run, kwargs=options).start()",
        "with pool.serve('k'): pass",
        "signal.raise_signal(signal.SIGTERM)",
    )
    assert (result.stdout.split(), result.stderr) == (["saved", "True"], "")


@pytest.mark.parametrize(
    ("how", "has_waited"), [("direct", False), ("gather", False), ("detached", True)]
)
def test_task_waits_unless_a_function_waits_for_it(how: str, has_waited: bool) -> None:
    async def main() -> None:
        async def leave() -> None:
            result.set_result(await pool.leave(3600))

        async def work(part: coordd.asyncio.Partition) -> None:
            if how == "detached":
                tasks.append(asyncio.create_task(leave()))
            else:
                await (leave() if how == "direct" else asyncio.gather(leave()))
            await part.wait_moving()

        locker, result, tasks = AsyncFakeLocker(), asyncio.Future(), []
        pool = locker.pool("p", partitions=1)
        locker.assign(pool, 0)
        async with asyncio.timeout(20):
            await pool.run(work, id="w")
            assert await result is has_waited

    asyncio.run(main())


def test_leave_waits_in_a_task_group_around_run() -> None:
    async def main() -> None:
        pool = AsyncFakeLocker().pool("p", partitions=1)
        async with asyncio.TaskGroup() as tasks:
            leave = tasks.create_task(pool.leave())
            await pool.run(id="w")
        assert leave.result()

    asyncio.run(main())


def test_leave_stops_a_run_whose_task_has_not_begun() -> None:
    async def main() -> None:
        pool = AsyncFakeLocker().pool("p", partitions=1)
        call = asyncio.create_task(pool.run(id="w"))
        assert await pool.leave()
        await asyncio.wait_for(call, 20)

    asyncio.run(main())


@pytest.mark.parametrize(
    ("fields", "hurries"), [({"warmup_ms": 0}, True), ({"warmup_ms": 1}, False), ({}, False)]
)
def test_leaving_worker_moves_the_rest_after_two_seconds_without_a_warm_up(
    node: FakeNode, suspend: Suspend, fields: dict[str, int], hurries: bool
) -> None:
    def sync() -> None:
        """Returns when the worker has taken a further reply."""
        for _ in range(2):
            count = len(node.received("POOL.SYNC"))
            pool._worker().report()
            eventually(lambda count=count: len(node.received("POOL.SYNC")) > count)

    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment(0, 7, **fields)]}
    work = Stuck()
    with running(Locker(node.address), work, ttl=1000) as (pool, _):
        assert work.entered.wait(20)
        pool.leave(0)
        suspend(5)  # the time counts from the answer
        sync()
        node.script["POOL.SYNC"] = [assignment(0, 7, state="leaving", **fields)]
        assert serves(pool)
        sync()
        assert serves(pool)
        suspend(2)
        sync()
        assert serves(pool) != hurries
        assert not any("RELEASED" in request for request in node.requests)
        work.may_return.set()
        if hurries:
            eventually(lambda: node.received("POOL.SYNC")[-1][-4:] == ["RELEASED", "1", "0", "7"])
        node.script["POOL.SYNC"] = [LEFT]
        pool._worker().report()


def test_started_follows_the_answer_to_the_start(
    node: FakeNode, suspend: Suspend, caplog: pytest.LogCaptureFixture
) -> None:
    def starts() -> int:
        return sum("STARTED" in sync for sync in node.received("POOL.SYNC"))

    caplog.set_level(logging.INFO, "coordd")
    joined = encode({"incarnation": "1-0", "partitions": 1, "start_ms": 90_000})
    node.script = {"POOL.JOIN": [joined], "POOL.SYNC": [assignment(0, 7, wait_ms=119_001)]}
    locker = Locker(node.address)
    with running(locker, ttl=1000) as (pool, _):
        eventually(lambda: serves(pool) and "waits 120 s" in caplog.text)
        assert not pool.started
        node.script["POOL.SYNC"] = [b"-QUOTA too many\r\n"]
        suspend(90)
        eventually(lambda: starts() > 1)
        assert not pool.started
        node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment()]}
        eventually(lambda: pool.started)
        with stalled(locker):
            suspend(1000)
            assert not pool.started
        eventually(lambda: pool.started)
        assert "busy" in caplog.text
        first, second = node.received("POOL.JOIN")
        assert ("TAKEOVER" in first, second[6:9]) == (False, ["TAKEOVER", first[4], "s"])
        with stalled(locker):
            pool.leave(0)
            assert not pool.started
            node.script["POOL.SYNC"] = [LEFT]


def test_pauses_after_refusals_grow(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    failures = []
    monkeypatch.setattr("coordd._time.pause_after", lambda n: (failures.append(n), 0.001)[1])
    node.script["POOL.JOIN"] = [b"-WORKERBUSY take it over\r\n"]
    with running(Locker(node.address)):
        eventually(lambda: len(failures) > 3 and caplog.records)
    assert failures[:3] == [1, 2, 3]
    assert ["one process" in message for message in caplog.messages] == [True]


def test_creation_reads_the_detail_and_not_the_name(node: FakeNode) -> None:
    conflict = b'-CONFLICT pool x {"current":"1"} {"current":"3","note":"\\"current\\":9 {"}\r\n'
    node.script = {
        "POOL.JOIN": [b"-NOPOOL none\r\n", JOINED],
        "POOL.CREATE": [conflict, JOINED],
        "POOL.SYNC": [assignment()],
    }
    with running(Locker(node.address)) as (pool, _):
        eventually(lambda: pool.started)
        node.script["POOL.SYNC"] = [LEFT]
    assert [create[-1] for create in node.received("POOL.CREATE")] == ["0", "3"]


@pytest.mark.parametrize(
    ("owner", "address", "text"),
    [("w", "b:1", "own ID"), ("v", "a:1", "own address"), ("v", "b:1", "names 'v'$")],
)
def test_refusal_explains_a_server_that_forks(
    node: FakeNode, owner: str, address: str, text: str
) -> None:
    table = {"incarnation": "1-0", "partitions": 1, "from": 0, "version": 1}
    table |= {"workers": [owner, "", address], "changes": [0, owner, 7, 1]}
    node.script = {"POOL.JOIN": [b"-WORKERBUSY no\r\n"], "POOL.WATCH": [encode(table)]}
    with running(Locker(node.address), address="a:1") as (pool, _):
        eventually(lambda: node.received("POOL.JOIN"))
        with pytest.raises(NotOwner, match=text), pool.serve("k"):
            pytest.fail("the block was entered")
