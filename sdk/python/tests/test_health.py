"""Health checks that hang, or change their reason."""

import asyncio
import itertools
import threading

import pytest
from conftest import FakeNode, Suspend, eventually
from workers import JOINED, assignment, running

from coordd import Locker
from coordd.testing import AsyncFakeLocker, FakeLocker


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("coordd._checks._CHECK_SECONDS", 0.01)


@pytest.fixture
def short_timeout(monkeypatch: pytest.MonkeyPatch, quick: None) -> None:
    monkeypatch.setattr("coordd._checks.CHECK_TIMEOUT", 0.05)


def test_checks_share_a_thread(quick: None) -> None:
    threads = []
    with running(FakeLocker(), healthy=lambda: threads.append(threading.current_thread())):
        eventually(lambda: len(threads) > 3)
    assert len(set(threads)) == 1
    eventually(lambda: not threads[0].is_alive())


def test_hung_checks_are_abandoned_up_to_three(node: FakeNode, short_timeout: None) -> None:
    hung, counter = [threading.Event() for _ in range(3)], itertools.count()
    calls = []

    def healthy() -> None:
        calls.append(number := next(counter))
        if number < len(hung):
            hung[number].wait(60)

    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment()]}
    with running(Locker(node.address), healthy=healthy) as (pool, _):
        eventually(lambda: len(calls) == 3)
        assert not hung[0].wait(0.3)
        assert (len(calls), pool.started) == (3, False)
        eventually(lambda: any("UNHEALTHY" in sync for sync in node.received("POOL.SYNC")))
        hung[1].set()
        eventually(lambda: pool.started)
        node.script["POOL.SYNC"] = [assignment(state="left")]
    for event in hung:
        event.set()


def test_hung_task_is_cancelled(short_timeout: None) -> None:
    cancelled = []

    async def healthy() -> None:
        try:
            if len(cancelled) < 5:
                await asyncio.Event().wait()
        except asyncio.CancelledError:
            cancelled.append(True)
            raise

    async def main() -> None:
        pool = AsyncFakeLocker().pool("p", partitions=1)
        async with asyncio.timeout(20), asyncio.TaskGroup() as tasks:
            tasks.create_task(pool.run(id="w", healthy=healthy))
            while not pool.started:
                await asyncio.sleep(0.005)
            await pool.leave()

    asyncio.run(main())
    assert len(cancelled) == 5


def test_changed_reason_is_reported_and_logged(
    node: FakeNode, quick: None, suspend: Suspend, caplog: pytest.LogCaptureFixture
) -> None:
    def healthy() -> None:
        calls.append(True)
        raise OSError(reason)

    def reported() -> list[str]:
        return [sync[-1] for sync in node.received("POOL.SYNC") if "UNHEALTHY" in sync]

    def pass_time(seconds: int) -> None:
        for _ in range(seconds):  # a longer step would abandon the check
            count = len(calls)
            suspend(1)
            eventually(lambda count=count: len(calls) > count + 1)

    node.script = {"POOL.JOIN": [JOINED], "POOL.SYNC": [assignment()]}
    reason, calls = "first", []
    with running(Locker(node.address), healthy=healthy, ttl=1000):
        eventually(reported)
        reason = "second"
        pass_time(5)
        assert reported() == ["OSError: first"]
        pass_time(5)
        eventually(lambda: reported()[1:] == ["OSError: second"] and "second" in caplog.text)
        node.script["POOL.SYNC"] = [assignment(state="left")]
