"""The requests of once, and the results of its work."""

import asyncio
import math
import time
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta

import pytest
from conftest import TOKEN, FakeNode, Suspend, encode_map, eventually

import coordd.asyncio
from coordd import Held, Locker, Misconfigured, Outcome, Period
from coordd.testing import AsyncFakeLocker, FakeLocker

QUOTA, OK = b"-QUOTA too many\r\n", b"+OK\r\n"


def test_period_is_sent_with_its_age_and_marked_with_its_begin(node: FakeNode) -> None:
    assert Locker(node.address).once("job", timedelta(hours=1), id, keep=2) is Outcome.RAN
    run, hold = ["PERIOD", "3600000", "KEEP", "2000"], ["SESSION", "1-0", "s", "OWNER", "hold"]
    assert node.received("LOCK.ACQUIRE")[0][1:-1] == ["job", *run, *hold, "AGE"]
    done = ["JOB.DONE", "job", str(TOKEN), *run, "BEGAN", "77", *hold, "CLOSE"]
    assert node.received("JOB.DONE") == [done]
    assert not node.received("SESSION.CLOSE")


def test_acquire_without_a_check_does_not_run_the_work(node: FakeNode) -> None:
    node.script["LOCK.ACQUIRE"] = [encode_map(token=1)]
    with pytest.raises(Misconfigured):
        Locker(node.address).once("job", 1, pytest.fail)


def test_mark_is_repeated_under_the_lock_of_a_cancelled_task(node: FakeNode) -> None:
    node.script["JOB.DONE"] = [QUOTA, b"-LOADING wait\r\n", OK]

    async def work(_: Held) -> None:
        asyncio.current_task().cancel()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(coordd.asyncio.Locker(node.address).once("job", 5, work))
    eventually(lambda: len(node.received("JOB.DONE")) == 3)
    assert not node.received("SESSION.CLOSE")


@pytest.mark.parametrize("refusal", [QUOTA, b"-NOPERM no\r\n"])
def test_finished_work_without_a_mark_has_still_run(
    node: FakeNode, caplog: pytest.LogCaptureFixture, refusal: bytes
) -> None:
    node.script["JOB.DONE"] = [refusal]
    assert Locker(node.address).once("job", 1, Held.done, ttl=1) is Outcome.RAN
    eventually(lambda: "may run again" in caplog.text and not node.sessions)


def marks(node: FakeNode) -> list[str]:
    return [request[-1] for request in node.received("JOB.DONE")]


@pytest.mark.parametrize("tick", ["monday", Period(60)])
def test_done_marks_the_run_once_and_keeps_the_lock(node: FakeNode, tick: str) -> None:
    def work(held: Held) -> None:
        held.done()
        eventually(lambda: marks(node))
        held.done()
        assert locker.holder("job") is None  # the engine has seen the second call
        assert node.sessions

    locker = Locker(node.address)
    assert locker.once("job", tick, work, keep=90) is Outcome.RAN
    early, final = node.received("JOB.DONE")
    assert (early, final[-1]) == ([*final[:-1], "HOLD"], "CLOSE")


def test_done_sends_nothing_for_a_lock_or_after_the_block(node: FakeNode) -> None:
    locker, failed = Locker(node.address), []
    with locker.lock("a", wait=0) as held:
        held.done()
    with pytest.raises(ZeroDivisionError):
        locker.once("job", 1, lambda held: (failed.append(held), 1 / 0))
    failed[0].done()
    locker.once("job", 2, id)
    assert [request[4] for request in node.received("JOB.DONE")] == ["2"]


def test_early_mark_is_repeated_after_temporary_failures(node: FakeNode) -> None:
    node.script["JOB.DONE"] = [QUOTA, b"-LOADING wait\r\n", OK]
    Locker(node.address).once("job", 1, lambda h: (h.done(), eventually(lambda: marks(node)[2:])))
    assert marks(node) == ["HOLD", "HOLD", "HOLD", "CLOSE"]


def test_refused_early_mark_disturbs_nothing(
    node: FakeNode, caplog: pytest.LogCaptureFixture
) -> None:
    def work(held: Held) -> None:
        connections = set(node.connections)
        held.done()
        eventually(lambda: marks(node))
        renewals = len(node.received("SESSION.RENEW"))
        eventually(lambda: len(node.received("SESSION.RENEW")) > renewals)
        held.check()
        assert node.connections == connections

    node.script["JOB.DONE"] = [b'-ERR JOB.DONE does not know "HOLD"\r\n', OK]
    assert Locker(node.address).once("job", 1, work, ttl=3) is Outcome.RAN
    assert (marks(node), caplog.text) == (["HOLD", "CLOSE"], "")


@pytest.mark.parametrize("is_lost", [False, True])
def test_run_is_done_while_its_work_cleans_up(is_lost: bool) -> None:
    def work(held: Held) -> None:
        if is_lost:
            locker.lose("job")
        held.done()
        assert locker.once("job", 1, pytest.fail, wait=20) is Outcome.ALREADY_DONE
        assert (locker.holder("job") is None) == is_lost

    locker = FakeLocker()
    assert locker.once("job", 1, work) is Outcome.RAN


@pytest.mark.parametrize(("share", "outcome"), [(0.49, Outcome.ALREADY_DONE), (0.51, Outcome.RAN)])
def test_period_ends_at_its_half(suspend: Suspend, share: float, outcome: Outcome) -> None:
    locker = FakeLocker()
    assert locker.once("job", Period(3600), lambda _: suspend(1000), ttl=86_400) is Outcome.RAN
    suspend(share * 3600 - 1000)
    assert locker.once("job", Period(timedelta(hours=1)), id) is outcome


def call_once(interface: str, *works: Callable[[Held], object]) -> Iterator[Outcome | type]:
    """Yields the outcome or the error's class for each attempt at one tick."""
    locker = FakeLocker() if interface == "threads" else AsyncFakeLocker()
    for work in works:
        try:
            result = locker.once("job", 1, work)
            yield result if interface == "threads" else asyncio.run(result)
        except Exception as error:
            yield type(error)


@pytest.mark.parametrize("interface", ["threads", "asyncio"])
def test_work_that_fails_after_done_is_not_repeated(interface: str) -> None:
    outcomes = call_once(interface, lambda held: (held.done(), 1 / 0), pytest.fail)
    assert list(outcomes) == [ZeroDivisionError, Outcome.ALREADY_DONE]


def generate(_: Held) -> Iterator[None]:
    yield pytest.fail("the generator has started")


async def generate_async(_: Held) -> AsyncIterator[None]:
    yield pytest.fail("the generator has started")


@pytest.mark.parametrize("interface", ["threads", "asyncio"])
@pytest.mark.parametrize("lazy", [generate, generate_async, lambda _: map(pytest.fail, "a")])
def test_work_that_has_not_started_is_refused(interface: str, lazy: Callable[..., object]) -> None:
    cursor = iter([])
    assert list(call_once(interface, lazy, lambda _: cursor)) == [TypeError, Outcome.RAN]


@pytest.mark.parametrize("interface", ["threads", "asyncio"])
def test_returned_future_is_waited_for(interface: str) -> None:
    finished = []

    def finish(divisor: int) -> None:
        time.sleep(0.05)
        finished.append(1 / divisor)

    with ThreadPoolExecutor() as threads:
        outcomes = call_once(
            interface,
            lambda _: threads.submit(finish, 0),
            lambda held: threads.submit(generate, held),
            lambda _: threads.submit(finish, 1),
        )
        assert list(outcomes) == [ZeroDivisionError, TypeError, Outcome.RAN]
        assert finished == [1]


def test_task_that_a_coroutine_returns_is_awaited() -> None:
    async def fail() -> None:
        await asyncio.sleep(0.01)
        raise KeyError

    async def start(_: Held) -> asyncio.Task[None]:
        return asyncio.create_task(fail())

    assert list(call_once("asyncio", start, id)) == [KeyError, Outcome.RAN]


def test_result_that_awaits_to_itself_is_a_success() -> None:
    class Row:
        """Is like a model of Tortoise ORM, or a client of redis.asyncio."""

        awaits = 0

        def __await__(self) -> Iterator[None]:
            self.awaits += 1
            assert self.awaits < 100, "it is awaited without end"
            yield from ()
            return self

    async def create(_: Held) -> Row:
        return Row()

    assert list(call_once("asyncio", create, pytest.fail)) == [Outcome.RAN, Outcome.ALREADY_DONE]


@pytest.mark.parametrize(
    "arguments",
    [
        {"tick": ""},
        {"tick": "a#once:b"},
        {"tick": "x" * 4088},
        {"tick": 1.5},
        {"tick": True},
        {"tick": timedelta(milliseconds=999)},
        {"tick": timedelta(days=400, seconds=1)},
        {"name": ["a", "b"]},
        {"keep": 0.49},
        {"keep": math.nan},
        {"keep": 400 * 86_400 + 1},
        {"work": None},
    ],
)
def test_invalid_arguments(node: FakeNode, arguments: dict[str, object]) -> None:
    with pytest.raises((TypeError, ValueError)):
        Locker(node.address).once(**{"name": "job", "tick": 1, "work": id, **arguments})
    assert not node.requests
