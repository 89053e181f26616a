"""What only Python's pools have. The conformance suite in test/compat covers the rest."""

import asyncio
import gc
import pickle
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from conftest import FakeNode, Suspend, eventually, run, stalled
from workers import JOINED, PROGRAM, assignment, running, serves

import coordd.asyncio
from coordd import (
    CoorddError,
    Locker,
    LockerClosed,
    LockLost,
    NotOwner,
    Partition,
    Pool,
    Unavailable,
)
from coordd._hash import xxhash64
from coordd.testing import AsyncFakeLocker, FakeLocker


@pytest.mark.parametrize(
    ("key", "digest"),
    [
        (b"", 0xEF46DB3751D8E999),
        (b"a", 0xD24EC4F1A98C6E5B),
        (b"customer-1", 0x7C29938F9B3E2F98),
        (b"Call me Ishmael. Some years ago--never mind how long precisely-", 0x02A2E85470D6FD96),
    ],
)
def test_hash(key: bytes, digest: int) -> None:
    assert xxhash64(key) == xxhash64(bytearray(key)) == digest


@pytest.mark.parametrize("key", [1, None, ["a"]])
def test_invalid_key(key: str) -> None:
    pool = FakeLocker().pool("p", partitions=8)
    for call in pool.partition, pool.serve, pool.owner:
        with pytest.raises(TypeError):
            call(key)


@pytest.mark.parametrize("key", ["a\ud83d", "\ude00a"])
def test_key_with_lone_surrogate(key: str) -> None:
    pool = FakeLocker().pool("p", partitions=8)
    for call in pool.partition, pool.serve, pool.owner:
        with pytest.raises(ValueError, match="lone surrogate"):
            call(key)


@pytest.mark.parametrize(
    ("partitions", "work", "error"),
    [(1024, id, LockerClosed), (1025, id, ValueError), (65_536, None, LockerClosed)],
)
def test_threads_limit_the_partitions(partitions: int, work: None, error: type[Exception]) -> None:
    locker = FakeLocker()
    locker.close()
    with pytest.raises(error):
        locker.pool("p", partitions=partitions).run(work, id="w")


def test_controls_have_taken_effect_when_they_return() -> None:
    locker = FakeLocker()
    with running(locker) as (pool, _):
        for _ in range(100):
            locker.revoke("p", 0)
            assert not serves(pool)
            assert pool.owner("k").worker == ""
            locker.assign("p", 0)
            with pytest.raises(LockLost), pool.serve("k") as part:
                assert pool.owner("k").token == part.token
                locker.lose_partition("p", 0)
            locker.assign("p", 0)
        for control, number in (locker.assign, 0), (locker.assign, 1), (locker.revoke, 1):
            with pytest.raises(ValueError):
                control(pool, number)


def test_new_token_waits_for_the_work_of_the_lost_one() -> None:
    locker, tokens, may_return = FakeLocker(), [], threading.Event()

    def work(part: Partition) -> None:
        tokens.append(part.token)
        may_return.wait(20)

    with running(locker, work) as (pool, _):
        eventually(lambda: tokens)
        locker.lose_partition(pool, 0)
        locker.assign(pool, 0)
        assert pool.owner("k").token > tokens[0]
        assert pool._grant(0).token == tokens[0]
        may_return.set()
        eventually(lambda: tokens[1:] == [pool.owner("k").token])


def test_serve_and_owner_need_no_engine_and_see_the_deadline(suspend: Suspend) -> None:
    locker = FakeLocker()
    with running(locker, ttl=1000) as (pool, _):
        route = pool.owner("k")
        with stalled(locker):
            with pytest.raises(LockLost), pool.serve("k") as part:
                part.check(400)
                with pytest.raises(LockLost):
                    part.check(900)
                suspend(900)
                assert part.wait_moving(0)
            with pytest.raises(NotOwner) as refusal, pool.serve("k"):
                pytest.fail("the block was entered")
            assert refusal.value.route == route
        eventually(lambda: serves(pool))


def test_no_block_overlaps_the_next_token() -> None:
    locker, stopped, overlaps = FakeLocker(), threading.Event(), []

    def call(pool: Pool) -> None:
        while not stopped.wait(0.0001):
            with suppress(NotOwner), pool.serve("k") as part:
                stopped.wait(0.0001)
                if pool.owner("k").token != part.token:
                    overlaps.append(part.token)

    with running(locker) as (pool, _), ThreadPoolExecutor() as threads:
        calls = [threads.submit(call, pool) for _ in range(4)]
        for _ in range(200):
            locker.revoke(pool, 0)
            locker.assign(pool, 0)
            eventually(lambda: serves(pool))
        stopped.set()
    assert [call.result() for call in calls] == [None] * 4
    assert not overlaps


def test_block_whose_exit_is_skipped_does_not_delay_a_move() -> None:
    locker = FakeLocker()
    with running(locker) as (pool, _):
        part = pool.serve("k").__enter__()
        locker.revoke(pool, 0)
        assert pool.owner("k").worker == "w"
        del part
        eventually(lambda: pool.owner("k").worker == "")


def test_work_that_outlasts_its_loss_ends_run(suspend: Suspend) -> None:
    locker, entered, may_return = FakeLocker(), threading.Event(), threading.Event()
    with running(locker, lambda _: (entered.set(), may_return.wait(60))) as (pool, call):
        assert entered.wait(20)
        suspend(10)
        eventually(lambda: locker._runtime().workers["p"].grants()[0].loss)
        suspend(25)
        with pytest.raises(TimeoutError):
            call.result(0.7)
        suspend(5)
        with pytest.raises(CoorddError, match=r"p/0 has not returned"):
            call.result(20)
        with pytest.raises(ValueError):
            pool.run(id="w")
        assert not pool.leave()
        may_return.set()
        eventually(pool.leave)


def test_health_is_reported_once(node: FakeNode) -> None:
    def healthy() -> None:
        raise OSError("é" * 500)

    def reports() -> list[list[str]]:
        return [sync[7:] for sync in node.received("POOL.SYNC") if "UNHEALTHY" in sync]

    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment()]}
    locker = Locker(node.address)
    with running(locker, healthy=healthy) as (pool, _):
        eventually(reports)
        assert reports()[0] == ["REPORT", "1", "UNHEALTHY", "OSError: " + "é" * 123]
        count = len(node.received("POOL.SYNC"))
        pool._worker().report()
        eventually(lambda: len(node.received("POOL.SYNC")) > count)
        assert len(reports()) == 1
        node.script["POOL.SYNC"] = [b"-NOWORKER gone\r\n"]


def test_later_refusal_ends_no_work_and_no_leave(node: FakeNode) -> None:
    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment(0, 7), b"-NOPERM no\r\n"]}
    with running(Locker(node.address)) as (pool, call):
        eventually(lambda: node.received("POOL.SYNC"))
        node.disconnect()
        eventually(lambda: len(node.received("POOL.SYNC")) > 3)
        assert serves(pool)
        assert not pool.leave(0)
        eventually(lambda: sum("LEAVING" in sync for sync in node.received("POOL.SYNC")) > 1)
        assert serves(pool)
        node.script["POOL.SYNC"] = [assignment(state="left")]
    assert call.result() is None
    assert not node.sessions


def test_pool_may_be_deleted_after_a_leave_whose_reply_is_lost(node: FakeNode) -> None:
    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment(0, 7)]}
    locker = Locker(node.address)
    with running(locker) as (pool, call):
        eventually(lambda: serves(pool))
        with stalled(locker):
            node.script["POOL.SYNC"] = [b"-NOPOOL none\r\n"]
            locker._begin_close()
    assert call.result() is None


def test_refusal_in_an_outage_waits_for_no_table(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("coordd._pool.ANSWER_SECONDS", 3600)
    node.script = {key: [b"-LOADING no leader\r\n"] for key in ["SESSION.OPEN", "POOL.WATCH"]}
    with ThreadPoolExecutor() as threads, running(Locker(node.address)) as (pool, _):
        eventually(lambda: len(node.received("SESSION.OPEN")) > 1)
        assert not threads.submit(serves, pool).result(20)


def test_missing_pool_is_unavailable_for_a_router(node: FakeNode) -> None:
    node.script["POOL.WATCH"] = [b"-NOPOOL none\r\n"]
    with pytest.raises(Unavailable, match="NOPOOL"):
        Locker(node.address).pool("p", partitions=1).owner("k")


def test_router_does_not_keep_the_thread_of_a_collected_locker() -> None:
    locker = FakeLocker()
    locker.pool("p", partitions=1).owner("k")
    engine = weakref.ref(locker._engine())
    del locker
    eventually(lambda: (gc.collect(), engine() is None)[1])


def test_pool_can_be_pickled() -> None:
    locker = FakeLocker()
    with running(locker) as (pool, _):
        assert not serves(pickle.loads(pickle.dumps(pool)))


@pytest.mark.parametrize(
    ("handler", "output"),
    [("lambda *_: locker.close()", "returned"), ("signal.default_int_handler", "interrupted")],
)
def test_signal_hands_over_first(handler: str, output: str) -> None:
    result = run(
        PROGRAM,
        f"signal.signal(signal.SIGTERM, {handler})",
        "def work(part):",
        "    os.kill(os.getpid(), signal.SIGTERM)",
        "    part.wait_moving(); time.sleep(0.1); part.check(); print('stopped')",
        "try: pool.run(work, id='w'); print('returned')",
        "except KeyboardInterrupt: print('interrupted')",
    )
    assert (result.stdout.split(), result.stderr) == (["stopped", output], "")


def test_child_of_a_fork_has_no_partition_and_no_table() -> None:
    result = run(
        PROGRAM,
        "def work(part):",
        "    print(pool.owner('k').worker, flush=True)",
        "    if os.fork() == 0:",
        "        print(part.wait_moving(0), pool.owner('k').worker or 'none')",
        "        try: pool.serve('k').__enter__()",
        "        except coordd.NotOwner: print('refused')",
        "        try: part.check()",
        "        except coordd.LockLost: print('lost', flush=True)",
        "        os._exit(0)",
        "    os.wait(); part.check(); locker.close()",
        "pool.run(work, id='w')",
    )
    assert (result.stdout.split(), result.stderr) == (["w", "True", "none", "refused", "lost"], "")


def test_worker_under_gevent() -> None:
    result = run(
        "from gevent import monkey; monkey.patch_all()",
        PROGRAM,
        "signal.signal(signal.SIGTERM, lambda *_: locker.close())",
        "def work(part): os.kill(os.getpid(), signal.SIGTERM); print(part.wait_moving())",
        "pool.run(work, id='w', healthy=lambda: True)",
    )
    assert (result.stdout, result.stderr) == ("True\n", "")


@pytest.mark.parametrize("waits_for_it", [False, True])
def test_loss_cancels_a_task_unless_it_waits_for_that(waits_for_it: bool) -> None:
    locker, steps = AsyncFakeLocker(), []

    async def work(part: coordd.asyncio.Partition) -> None:
        assert not await part.wait_moving(0.01)
        asyncio.get_running_loop().call_soon(locker.lose_partition, "p", 0)
        try:
            await (part.wait_moving() if waits_for_it else asyncio.Event().wait())
            await asyncio.sleep(0.01)
            steps.append("told")
        except asyncio.CancelledError:
            steps.append("cancelled")
            raise
        finally:
            locker._begin_close()

    locker.assign("p", 0)
    asyncio.run(locker.pool("p", partitions=1).run(work, id="w"))
    assert steps == ["told" if waits_for_it else "cancelled"]


def test_cancelled_run_hands_over_and_a_cancelled_future_is_a_failure() -> None:
    locker, steps = AsyncFakeLocker(), []

    async def main() -> None:
        async def work(part: coordd.asyncio.Partition) -> None:
            if not steps:
                steps.append("failed")
                raise asyncio.CancelledError
            call.cancel()
            await part.wait_moving()
            await asyncio.sleep(0.05)
            part.check()
            steps.append("stopped")

        pool = locker.pool("p", partitions=1)
        call = asyncio.create_task(pool.run(work, id="w", healthy=asyncio.Event().wait))
        await asyncio.wait([call])
        assert call.cancelled()
        assert steps == ["failed", "stopped"]
        await asyncio.sleep(0)
        assert len(asyncio.all_tasks()) == 1

    locker.assign("p", 0)
    asyncio.run(main())


def test_loss_cancels_a_block_and_raises() -> None:
    async def main() -> None:
        locker = AsyncFakeLocker()
        pool = locker.pool("p", partitions=1)
        call = asyncio.create_task(pool.run(id="w"))
        locker.assign(pool, 0)
        with pytest.raises(LockLost):
            async with pool.serve("k"):
                locker.lose_partition(pool, 0)
                await asyncio.Event().wait()
        assert not asyncio.current_task().cancelling()
        await locker.close()
        await call

    asyncio.run(main())
