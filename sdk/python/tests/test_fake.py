"""The fakes, and the behaviour that they share with a real Locker."""

import asyncio
import gc
import math
import threading
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress

import pytest
from conftest import Suspend, eventually

import coordd.asyncio
from coordd import (
    Event,
    Held,
    Holder,
    LockBusy,
    LockerClosed,
    LockLost,
    Misconfigured,
    Outcome,
    Unavailable,
    _events,
)
from coordd.testing import AsyncFakeLocker, FakeLocker


def cycle(locker: FakeLocker, name: object = "a", wait: float = 0, **options: object) -> int:
    with locker.lock(name, wait=wait, **options) as held:
        return held.token


def enqueue(locker: FakeLocker, call: Callable[[], object]) -> Future[object]:
    waits = locker._engine().acquires[0]._subscribers
    before, result = len(waits), ThreadPoolExecutor(1).submit(call)
    eventually(lambda: len(waits) > before)
    return result


def test_waits_are_served_in_order(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COORDD_TLS_CA", "/missing")
    locker = FakeLocker()
    locker.take("b")
    with pytest.raises(LockBusy, match="'b'") as raised:
        cycle(locker, ["a", "b"])
    assert raised.value.holder == locker.holder("b").client == "other"
    results = [
        enqueue(locker, lambda names=names: cycle(locker, names, math.inf))
        for names in (["a", "b"], "a", ["b", "a"])
    ]
    locker.release("b")
    first, second, third = (result.result() for result in results)
    assert first < second < third
    assert locker.holder("b") is None


def test_readers_permits_and_at_least(suspend: Suspend) -> None:
    locker = FakeLocker()
    with locker.lock("a", wait=0, shared=True, at_least=60, meta="m") as held:
        assert cycle(locker, shared=True) == held.token
        assert locker.holder("a") == Holder(locker._engine().client_name, held.token, "m")
    assert locker.holder("a") is None
    with pytest.raises(LockBusy):
        cycle(locker)
    suspend(60)
    cycle(locker, wait=20)
    with locker.permit("a", 2, wait=0), locker.permit("a", 2, wait=0):
        with pytest.raises(LockBusy), locker.permit("a", 2, wait=0):
            pytest.fail("the block was entered")
        with pytest.raises(Misconfigured), locker.permit("a", 3, wait=0):
            pytest.fail("the block was entered")


def test_light_permit_does_not_pass_a_heavy_one() -> None:
    locker = FakeLocker()

    def permit(weight: int, wait: float) -> int:
        with locker.permit("a", 5, weight, wait=wait) as held:
            return held.token

    with locker.permit("a", 5, weight=3, wait=0):
        permit(2, 0)
        with pytest.raises(LockBusy, match="another call of this Locker"):
            permit(3, 0)
        heavy = enqueue(locker, lambda: permit(5, 30))
        light = enqueue(locker, lambda: permit(1, 30))
    assert heavy.result() < light.result()


def test_controls_refuse_what_cannot_happen() -> None:
    locker = FakeLocker()
    with pytest.raises(ValueError):
        locker.lose("a")
    with locker.lock("a", wait=0):
        with pytest.raises(ValueError):
            locker.take("a")
        with pytest.raises(ValueError):
            locker.release("a")


def test_outage_refuses_calls_and_ends_holds(suspend: Suspend) -> None:
    locker = FakeLocker()
    with pytest.raises(LockLost, match="unavailable"), locker.lock("a", wait=0) as held:
        locker.set_available(False)
        with pytest.raises(Unavailable):
            cycle(locker, "b", math.inf)
        with pytest.raises(Unavailable):
            locker.holder("a")
        suspend(11)
        eventually(lambda: locker._engine().renewals.problem)
        held.check()
        suspend(14)
    locker.set_available(True)
    cycle(locker)


def test_outage_keeps_waits_and_ends_in_time_for_a_renewal(suspend: Suspend) -> None:
    locker = FakeLocker()
    locker.take("b")
    with locker.lock("a", wait=0) as held:
        waiting = enqueue(locker, lambda: cycle(locker, "b", math.inf))
        locker.set_available(False)
        suspend(11)
        eventually(lambda: locker._engine().renewals.problem)
        locker.release("b")
        assert not waiting.done()
        locker.set_available(True)
        assert waiting.result(20) > held.token
        eventually(lambda: held._block.safe_seconds() > 20)


def test_max_hold_frees_the_lock_of_done_work(suspend: Suspend) -> None:
    locker = FakeLocker()
    with locker.lock("a", wait=0, ttl=3000, max_hold=60) as held:
        held.done()
        suspend(60)
        assert cycle(locker, wait=20) > held.token
        with pytest.raises(LockLost, match="max_hold"):
            held.check()


@pytest.mark.parametrize("is_lost", [False, True])
def test_all_waiting_threads_see_the_end(is_lost: bool) -> None:
    locker = FakeLocker()
    with ThreadPoolExecutor(20) as pool, locker.lock("a", wait=0, ttl=3000) as held:
        assert not held.wait_lost(0.01)
        results = [pool.submit(held.wait_lost) for _ in range(20)]
        eventually(lambda: len(held._block.watchers) == 20)
        if is_lost:
            locker.lose("a")
            assert all(result.result(20) for result in results)
            held.done()
    assert all(result.result() for result in results)


def test_done_attaches_no_loss_to_an_error() -> None:
    locker = FakeLocker()
    with pytest.raises(KeyError) as raised, locker.lock("a", wait=0) as held:
        held.done()
        locker.lose("a")
        raise KeyError
    assert raised.value.__context__ is None


@pytest.mark.parametrize("order", ["done first", "cancellation pending", "cancellation delivered"])
def test_done_work_of_a_task_is_not_cancelled(order: str) -> None:
    locker, steps = AsyncFakeLocker(), []

    async def work(held: coordd.asyncio.Held) -> None:
        if order == "done first":
            held.done()
        locker.lose("a")
        try:
            if order == "cancellation delivered":
                await asyncio.Event().wait()
        finally:
            held.done()
        await asyncio.sleep(0.01)
        steps.append(await held.wait_lost())

    async def main() -> None:
        async with locker.lock("a", wait=0) as held:
            await work(held)
        assert await locker.once("a", 1, work) is Outcome.RAN
        assert await locker.once("a", 1, work) is Outcome.ALREADY_DONE
        assert not getattr(asyncio.current_task(), "cancelling", int)()

    asyncio.run(main())
    assert steps == ([] if order == "cancellation delivered" else [True, True])


def test_done_keeps_the_cancellation_of_the_caller() -> None:
    async def main() -> None:
        async with AsyncFakeLocker().lock("a", wait=0) as held:
            held.done()
            asyncio.current_task().cancel()
            await held.wait_lost()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())


def test_once_marks_only_work_that_succeeds(suspend: Suspend) -> None:
    locker, runs = FakeLocker(), []

    def work(held: Held) -> None:
        assert locker.once("job", 1, pytest.fail) is Outcome.RUNNING_ELSEWHERE
        runs.append(held.names)

    with pytest.raises(LockBusy):
        locker.once("job", 1, lambda _: cycle(locker, "job"))
    with pytest.raises(LockLost):
        locker.once("job", 1, lambda _: locker.lose("job"))
    with pytest.raises(StopIteration):
        locker.once("job", 1, lambda _: next(iter([])))
    with closing(asyncio.sleep(0)) as coroutine, pytest.raises(TypeError):
        locker.once("job", 1, lambda _: coroutine)
    assert locker.once("job", 1, work, keep=60) is Outcome.RAN
    with locker.lock("job", wait=0):
        assert locker.once("job", "1", work) is Outcome.ALREADY_DONE
    suspend(60)
    eventually(lambda: locker.once("job", 1, work) is Outcome.RAN)
    assert runs == [("job",)] * 2


def test_waiting_copy_of_a_job_sees_the_mark() -> None:
    locker, copies = FakeLocker(), []

    def work(_: Held) -> None:
        copies.append(enqueue(locker, lambda: locker.once("job", 1, pytest.fail, wait=30)))

    assert locker.once("job", 1, work) is Outcome.RAN
    assert copies[0].result() is Outcome.ALREADY_DONE


def test_close_ends_waits_but_no_work_and_no_mark() -> None:
    locker = FakeLocker()

    def work(held: Held) -> None:
        waiting = enqueue(locker, lambda: cycle(locker, "job", math.inf))
        locker.close()
        locker.close()
        assert type(waiting.exception()) is LockerClosed
        with pytest.raises(LockerClosed):
            cycle(locker)
        with pytest.raises(LockerClosed):
            locker.holder("job")
        held.check()

    assert locker.once("job", 1, work) is Outcome.RAN
    with pytest.raises(ValueError):
        locker.take("job#once:1")
    locker.take("job")


def test_hook_gets_one_end_for_each_grant(suspend: Suspend) -> None:
    events: list[Event] = []

    def hook(event: Event) -> None:
        events.append(event)
        raise SystemExit

    locker = FakeLocker(on_event=hook)
    with locker.lock(["b", "a"], wait=0, ttl=3000):
        suspend(100)
        with pytest.raises(LockBusy):
            cycle(locker)
    with suppress(LockLost), locker.lock("c", wait=0):
        locker.lose("c")
        eventually(lambda: len(events) == 5)
    with locker.lock("d", wait=0) as held:
        held.done()
        suspend(25)
    locker.once("job", 1, id)
    eventually(lambda: len(events) >= 9)
    assert [(e.kind, "".join(e.names), e.error and type(e.error)) for e in events] == [
        ("granted", "ab", None),
        ("refused", "a", LockBusy),
        ("released", "ab", None),
        ("granted", "c", None),
        ("lost", "c", LockLost),
        ("granted", "d", None),
        ("lost", "d", LockLost),
        ("granted", "job", None),
        ("released", "job", None),
    ]
    assert events[0].seconds < 100 <= events[2].seconds


def test_blocked_hook_drops_events_and_delays_nothing(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(_events, "MAX_QUEUED", 5)
    resumed, events = threading.Event(), []
    before = set(threading.enumerate())
    locker = FakeLocker(on_event=lambda event: (events.append(event), resumed.wait()))
    with locker.lock("a", wait=0):
        eventually(lambda: events)
    for _ in range(20):
        cycle(locker)
    started = set(threading.enumerate()) - before
    resumed.set()
    del locker
    gc.collect()
    eventually(lambda: "behind" in caplog.text and not any(t.is_alive() for t in started))
    assert (len(events), caplog.text.count("behind")) == (6, 1)
