"""The order of requests in a backlog, and the requests that are not sent."""

import asyncio
import math
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial

import pytest
from conftest import FakeNode, Suspend, stalled

import coordd.asyncio
from coordd import Unavailable, _time
from coordd._backlog import ACQUIRES, CLOSES, OPENS, READS, RENEWALS, Queue
from coordd._engine import Engine
from coordd._errors import NodeError
from coordd._loop import MAX_PER_ROUND, Timer
from coordd._pipeline import Pipeline

BATCH = 128


@dataclass(eq=False)
class Request:
    name: str
    deadline: float
    is_dropped: bool = False

    def command(self) -> tuple[str, float]:
        return self.name, self.deadline

    def handle(self, *_: object) -> bool:
        return True

    def repeat(self, _: object) -> None:
        pass

    def drop(self) -> None:
        self.is_dropped = True


class Driver:
    """The link of a pipeline whose engine has no thread."""

    def __init__(self, pipeline: Pipeline) -> None:
        self.pipeline, self.batch = pipeline, []
        pipeline.on_connected(self)

    def send(self, commands: Sequence[tuple[str, float]]) -> None:
        self.batch = list(commands)

    def close(self, *, quits: bool) -> None:
        pass

    def avoid_node(self, error: NodeError) -> None:
        pass

    def add(self, count: int, name: str, queue: Queue, left: float = math.inf) -> list[Request]:
        requests = [Request(name, _time.now() + left) for _ in range(count)]
        for request in requests:
            self.pipeline.submit(request, queue)
        return requests

    def answer(self) -> None:
        batch, self.batch = self.batch, []
        for _ in batch:
            self.pipeline.on_reply("OK")

    def next_batch(self) -> Counter[str]:
        self.answer()
        self.pipeline.flush()
        return Counter(name for name, _ in self.batch)


@pytest.fixture
def engine(monkeypatch: pytest.MonkeyPatch) -> Iterator[Engine]:
    monkeypatch.setattr(_time, "now", lambda: 1000.0)  # request it before the fixture suspend
    engine = Engine(lambda _: None, None)
    yield engine
    engine.loop.close()


def test_renewals_go_first_by_their_deadline_and_closes_get_a_share(engine: Engine) -> None:
    driver = Driver(engine.renewals)
    driver.add(5000, "close", CLOSES)
    renewals = [driver.add(1, "renew", RENEWALS, 200 - i)[0] for i in range(200)]
    engine.renewals.withdraw(renewals.pop())
    engine.renewals.submit(renewals.pop(), CLOSES)
    assert driver.next_batch() == {"renew": 112, "close": 16}
    assert [due for name, due in driver.batch if name == "renew"] == list(range(1003, 1115))
    assert driver.next_batch() == {"renew": 86, "close": 42}
    assert driver.next_batch() == {"close": BATCH}


def test_acquires_opens_and_reads_share_a_batch(engine: Engine) -> None:
    driver = Driver(engine.acquires[0])
    driver.add(1000, "read", READS)
    driver.add(40, "open", OPENS)
    driver.add(70, "acquire", ACQUIRES)
    assert driver.next_batch() == {"acquire": 64, "open": 32, "read": 32}
    assert driver.next_batch() == {"acquire": 6, "open": 8, "read": 114}


@pytest.mark.parametrize(("waiting", "opens"), [(BATCH, 1), (BATCH + 1, 0)])
def test_opens_wait_while_renewals_are_behind(engine: Engine, waiting: int, opens: int) -> None:
    renewals, acquires = Driver(engine.renewals), Driver(engine.acquires[0])
    renewals.add(waiting, "renew", RENEWALS)
    renewals.add(1000, "close", CLOSES)
    acquires.add(1, "open", OPENS)
    acquires.add(1, "acquire", ACQUIRES)
    assert acquires.next_batch() == Counter(acquire=1, open=opens)
    renewals.next_batch()
    assert acquires.next_batch() == Counter(open=1 - opens)


@pytest.mark.parametrize(("queue", "needed"), [(OPENS, 1.05), (ACQUIRES, 0.65), (READS, 0.65)])
@pytest.mark.parametrize(
    ("others", "spare", "is_dropped"),
    [(BATCH, -0.01, True), (BATCH, 0.01, False), (BATCH - 1, -0.6, False)],
)
def test_request_in_a_backlog_needs_time_for_its_round_trips(
    engine: Engine,
    suspend: Suspend,
    queue: Queue,
    needed: float,
    others: int,
    spare: float,
    is_dropped: bool,
) -> None:
    driver = Driver(engine.acquires[0])
    for seconds in 9, 0.1, 0.2, 3:  # the median of the last three is 0.2
        driver.add(1, "earlier", READS)
        driver.next_batch()
        suspend(seconds)
    (request,) = driver.add(1, "late", queue, needed + spare)
    driver.add(others, "other", queue)
    assert ("late" not in driver.next_batch()) == is_dropped
    assert len(driver.batch) == BATCH
    driver.pipeline.flush()
    assert request.is_dropped == is_dropped


@pytest.mark.parametrize(
    ("batches", "is_refused", "pause", "is_dropped"),
    [(1, False, 0, False), (3, True, 0, False), (3, False, 1.01, False), (3, False, 0.99, True)],
)
def test_only_several_slow_batches_that_were_just_served_drop_a_burst(
    engine: Engine, suspend: Suspend, batches: int, is_refused: bool, pause: float, is_dropped: bool
) -> None:
    driver = Driver(engine.acquires[0])
    for _ in range(batches):
        (earlier,) = driver.add(1, "earlier", READS)
        earlier.handle = lambda *_: not is_refused
        driver.pipeline.flush()
        suspend(2)
        driver.answer()
        driver.pipeline.on_connected(driver)
    suspend(pause)
    burst = driver.add(300, "open", OPENS, 5)
    driver.next_batch()
    driver.pipeline.flush()
    assert burst[0].is_dropped == is_dropped


def test_dropped_requests_use_no_share_and_fail_in_portions(engine: Engine) -> None:
    driver = Driver(engine.acquires[0])
    late = driver.add(1000, "late", OPENS, 0)
    driver.add(1000, "open", OPENS)
    driver.add(1000, "read", READS)
    assert driver.next_batch() == {"open": 64, "read": 64}
    driver.pipeline.withdraw(late[-1])
    for dropped in [*range(BATCH, 999, BATCH), 999]:
        driver.pipeline.flush()
        assert sum(request.is_dropped for request in late) == dropped


@pytest.mark.parametrize("is_timer", [False, True])
def test_burst_is_spread_over_rounds_of_the_loop(engine: Engine, is_timer: bool) -> None:
    loop, done, count = engine.loop, [], 2 * MAX_PER_ROUND + 1
    for number in range(count):
        call = partial(done.append, number)
        Timer(loop, call).set(0) if is_timer else loop.post(call)
    for expected in MAX_PER_ROUND, 2 * MAX_PER_ROUND, count:
        loop.dispatch(*loop.wait())
        assert done == list(range(expected))


def test_overload_is_blamed_only_while_the_nodes_answer(engine: Engine, suspend: Suspend) -> None:
    driver = Driver(pipeline := engine.acquires[0])
    first, *_, last = driver.add(1000, "read", READS)
    driver.next_batch()
    suspend(1)
    assert not pipeline.is_overloaded_for(last)
    driver.next_batch()
    assert pipeline.is_overloaded_for(last) and not pipeline.is_overloaded_for(first)
    pipeline.on_failure(NodeError("broken"))
    assert not pipeline.is_overloaded_for(last)


def test_renewals_are_blamed_for_an_open_only_while_they_are_answered(
    engine: Engine, suspend: Suspend
) -> None:
    renewals, acquires = Driver(engine.renewals), Driver(engine.acquires[0])
    renewals.add(1000, "renew", RENEWALS)
    (request,) = acquires.add(1, "open", OPENS)
    renewals.next_batch()
    suspend(1)
    assert not acquires.pipeline.is_overloaded_for(request)
    renewals.next_batch()
    assert acquires.pipeline.is_overloaded_for(request)


@pytest.mark.parametrize(
    ("command", "seconds"),
    [("SESSION.OPEN", 4.8), ("LOCK.INFO", 4.8), ("SESSION.OPEN", 6), ("LOCK.INFO", 6)],
)
def test_callers_in_a_backlog_learn_that_the_locker_has_too_many_calls(
    node: FakeNode, suspend: Suspend, command: str, seconds: float
) -> None:
    locker, count = coordd.asyncio.Locker(node.address), 1000

    async def lock() -> None:
        async with locker.lock("a", wait=0):
            pass

    def delay(request: list[str]) -> bytes:
        if request[0] == command and len(node.received(command)) == 2 * BATCH:
            suspend(seconds)
        return FakeNode.answer(node, request)

    async def run() -> list[object]:
        calls = [lock() if command == "SESSION.OPEN" else locker.holder("a") for _ in range(count)]
        with stalled(locker):  # so that the calls begin together
            tasks = [asyncio.create_task(call) for call in calls]
            await asyncio.sleep(0)
        return await asyncio.gather(*tasks, return_exceptions=True)

    node.answer = delay
    errors = [error for error in asyncio.run(run()) if error]
    assert all(isinstance(error, Unavailable) for error in errors)
    assert sum("this Locker has too many calls" in str(error) for error in errors) >= count / 3
    assert len(node.received(command)) <= 4 * BATCH
