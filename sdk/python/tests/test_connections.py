import asyncio
import logging
import math
import socket
import sys
import threading
from collections import Counter
from concurrent.futures import Future, ThreadPoolExecutor

import pytest
from conftest import GRANTED, QUEUED, FakeNode, Suspend, eventually

import coordd.asyncio
from coordd import CoorddError, Locker, _acquire, _connection, _engine, _session


def cycle(locker: Locker) -> None:
    with locker.lock("a", wait=30, ttl=3600):
        pass


def start_cycle(locker: Locker) -> Future[None]:
    return ThreadPoolExecutor(1).submit(cycle, locker)


@pytest.mark.parametrize("is_over_quota", [False, True])
def test_wait_asks_for_its_push_again_after_a_reconnect(
    node: FakeNode, is_over_quota: bool
) -> None:
    node.queues = True
    result = start_cycle(Locker(node.address))
    eventually(lambda: node.received("LOCK.AWAIT"))
    if is_over_quota:
        node.script["LOCK.ACQUIRE"] = [b"-QUOTA too many waiters\r\n"]
    node.disconnect()
    node.grant("1-0")
    result.result()
    assert (["LOCK.AWAIT", "a", "1-0", "ASYNC"] in node.requests) == is_over_quota
    assert len(node.received("SESSION.OPEN")) == 1


def test_waiter_that_leaves_a_silent_node_keeps_its_place(node: FakeNode) -> None:
    node.script = {"LOCK.ACQUIRE": [QUEUED, GRANTED], "LOCK.AWAIT": [b""]}
    cycle(Locker(node.address))
    assert ["CLIENT", "CAPA", "WITHDRAW-WAITS"] in node.requests
    eventually(lambda: node.received("QUIT"))


@pytest.mark.parametrize(("waits", "connections"), [(5, 2), (6, 3), (11, 4)])
def test_further_connection_opens_beyond_the_limit_of_waits(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch, waits: int, connections: int
) -> None:
    monkeypatch.setattr(_engine, "MAX_SUBSCRIPTIONS", 5)
    node.queues, locker, results = True, Locker(node.address), []
    for _ in range(waits):
        results.append(start_cycle(locker))
        eventually(lambda: len(node.subscribers) == len(results))
    eventually(lambda: len(node.connections) == connections)
    for waiter, result in zip(list(node.subscribers), results, strict=True):
        node.grant(waiter)
        result.result()


def test_burst_of_waits_overfills_no_connection(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_engine, "MAX_SUBSCRIPTIONS", 5)
    node.queues, locker = True, coordd.asyncio.Locker(node.address)

    async def wait() -> None:
        async with locker.lock("a", wait=math.inf):
            pass

    async def run() -> None:
        tasks = [asyncio.create_task(wait()) for _ in range(50)]
        await asyncio.sleep(0)
        eventually(lambda: len(node.subscribers) == len(tasks))
        assert max(Counter(node.subscribers.values()).values()) == 5

    asyncio.run(run())


def test_renewals_have_a_connection_before_and_during_the_block(node: FakeNode) -> None:
    with Locker(node.address).lock("a", wait=30, ttl=3600):
        assert len(node.received("INFO")) == 2
        node.disconnect()
        eventually(lambda: len(node.received("INFO")) == 3)


def test_answered_renewal_counts_although_the_next_is_not(node: FakeNode, suspend: Suspend) -> None:
    locker = Locker(node.address)
    renewed = b"%3\r\n+now_ms\r\n:0\r\n+deadline_ms\r\n:9000000\r\n+losses_total\r\n:0\r\n"
    node.script["SESSION.RENEW"] = [renewed, b""]

    def is_extended() -> bool:
        sessions = [c for c in list(locker._engine().calls) if isinstance(c, _session.Session)]
        return any(session.deadline - coordd._time.now() > 5000 for session in sessions)

    with locker.lock("a", wait=30, ttl=3000), locker.lock("b", wait=30, ttl=3000):
        suspend(1001)
        eventually(is_extended)
        node.script.clear()


def test_lookup_that_hangs_delays_no_known_address(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    resolve, hosts, ended = socket.getaddrinfo, [], threading.Event()

    def look_up(host: str, *arguments: int, **options: int) -> object:
        hosts.append(host)
        if host == "silent.test" or hosts.count(host) > 1:
            ended.wait()
        return resolve("127.0.0.1", *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    port = node.server_address[1]
    locker = Locker(f"silent.test:{port},a.test:{port},b.test:{port}")
    try:
        cycle(locker)
        eventually(lambda: len(hosts) == 3)
        node.script["LOCK.ACQUIRE"] = [b"-LOADING no leader\r\n"] * 3 + [GRANTED]
        cycle(locker)
        assert hosts.count("a.test") == 2
    finally:
        ended.set()


@pytest.mark.parametrize(("seconds", "lookups"), [(0, 1), (11, 2)])
def test_new_connection_looks_up_old_names_of_unused_endpoints(
    node: FakeNode, suspend: Suspend, monkeypatch: pytest.MonkeyPatch, seconds: int, lookups: int
) -> None:
    resolve, hosts = socket.getaddrinfo, []

    def look_up(host: str, *arguments: int, **options: int) -> object:
        hosts.append(host)
        return resolve("127.0.0.1", *arguments, **options)

    monkeypatch.setattr(socket, "getaddrinfo", look_up)
    locker = Locker(f"{node.address},spare.test:{node.server_address[1]}")
    cycle(locker)
    (nodes,) = locker._engine().connector.args
    eventually(lambda: all(endpoint.addresses for endpoint in nodes.endpoints))
    suspend(seconds)
    node.disconnect()
    cycle(locker)
    eventually(lambda: hosts.count("spare.test") == lookups)


@pytest.mark.parametrize(
    ("owner", "name"), [(_connection.Connection, "_read"), (_acquire.Acquire, "_on_outcome")]
)
def test_unexpected_error_reaches_the_caller_and_costs_no_lock(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch, owner: type, name: str
) -> None:
    locker = Locker(node.address)
    with locker.lock("held", wait=30, ttl=9) as held:
        with monkeypatch.context() as patch, pytest.raises(CoorddError) as raised:
            patch.setattr(owner, name, lambda *_, **__: 1 / 0)
            cycle(locker)
        assert type(raised.value) is CoorddError
        assert isinstance(raised.value.__cause__, ZeroDivisionError)
        cycle(locker)
        eventually(lambda: node.received("SESSION.RENEW"))
        held.check()


def test_engine_survives_an_exception_of_a_signal_handler(node: FakeNode) -> None:
    node.queues, locker = True, Locker(node.address)
    result = start_cycle(locker)
    eventually(lambda: node.subscribers)
    locker._engine().loop.post(sys.exit)
    assert isinstance(result.exception(timeout=20).__cause__, SystemExit)
    node.queues = False
    cycle(locker)


def test_blocked_log_handler_delays_no_request(node: FakeNode) -> None:
    entered, ended = threading.Event(), threading.Event()
    handler, logger = logging.Handler(), logging.getLogger("coordd")
    handler.emit = lambda _: (entered.set(), ended.wait())
    logger.addHandler(handler)
    locker = Locker(node.address)
    node.script["SESSION.RENEW"] = [b"-NOSESSION it has ended\r\n"]
    try:
        with pytest.raises(coordd.LockLost), locker.lock("a", wait=30, ttl=3):
            assert entered.wait(20)
            start_cycle(locker).result(timeout=20)
    finally:
        ended.set()
        logger.removeHandler(handler)


def test_renewals_wake_no_event_loop_and_grants_share_one_wake(
    node: FakeNode, suspend: Suspend, monkeypatch: pytest.MonkeyPatch
) -> None:
    node.queues, locker, count = True, coordd.asyncio.Locker(node.address), 300

    async def hold() -> None:
        async with locker.lock("a", wait=math.inf, ttl=3000):
            pass

    async def run() -> None:
        loop, wakes = asyncio.get_running_loop(), []
        tasks = [asyncio.create_task(hold()) for _ in range(count)]
        await asyncio.sleep(0)
        wake = loop.call_soon_threadsafe
        monkeypatch.setattr(loop, "call_soon_threadsafe", lambda call: wakes.append(wake(call)))
        eventually(lambda: len(node.subscribers) == count)  # these waits block the event loop
        for waiter in list(node.subscribers):
            node.grant(waiter)
        suspend(1001)
        eventually(lambda: len(node.received("SESSION.RENEW")) >= count)
        assert len(wakes) == 1
        await asyncio.gather(*tasks)

    asyncio.run(run())
