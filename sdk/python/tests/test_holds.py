import asyncio
import gc
import itertools
import math
import os
import sys
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import FrameType

import pytest
from conftest import GRANTED, QUEUED, TOKEN, FakeNode, Suspend, encode_map, eventually

import coordd.asyncio
from coordd import LockBusy, Locker, LockLost, Misconfigured, Unavailable, _time


@pytest.mark.parametrize(("seconds", "is_lost"), [(2400, False), (2455, True)])
def test_deadline_follows_the_formula(
    node: FakeNode, suspend: Suspend, seconds: float, is_lost: bool
) -> None:
    node.script["SESSION.RENEW"] = [b"-LOADING no leader\r\n"]
    losses = []
    try:
        with Locker(node.address).lock("a", wait=0, ttl=3000) as held:  # safe for 2454.5 s
            assert held.token == TOKEN
            suspend(seconds)
    except LockLost as error:
        losses.append(error)
    assert bool(losses) == is_lost


def test_lost_hold_stays_open_until_its_block_ends(node: FakeNode, suspend: Suspend) -> None:
    with pytest.raises(KeyError) as raised, Locker(node.address).lock("a", wait=0) as held:
        with pytest.raises(LockLost, match="not safe"):
            held.check(25)
        with pytest.raises(ValueError):
            held.check(-1)
        held.check(1)
        suspend(25)
        with pytest.raises(LockLost, match="is lost"):
            held.check()
        assert node.sessions
        raise KeyError
    assert isinstance(raised.value.__context__, LockLost)
    eventually(lambda: not node.sessions)


def test_check_fails_after_the_block(node: FakeNode) -> None:
    with Locker(node.address).lock("a", wait=0) as held:
        held.check()
    with pytest.raises(LockLost):
        held.check()


def test_old_grant_needs_a_renewal_before_the_block(node: FakeNode) -> None:
    old = encode_map(session="7-0", secret="s", ttl_ms=600, now_ms=0, deadline_ms=100)
    node.script["SESSION.OPEN"] = [old]
    node.script["SESSION.RENEW"] = [encode_map(now_ms=0, deadline_ms=60_000, losses_total=0)]
    with Locker(node.address).lock("a", wait=30, ttl=0.6):
        assert node.received("SESSION.RENEW")


def test_grant_that_is_never_safe_is_given_back(node: FakeNode) -> None:
    node.script["SESSION.OPEN"] = [
        encode_map(session="7-0", secret="s", ttl_ms=600, now_ms=0, deadline_ms=100)
    ]
    node.script["SESSION.RENEW"] = [encode_map(now_ms=0, deadline_ms=100, losses_total=0)]
    with (
        pytest.raises(Unavailable, match="too long"),
        Locker(node.address).lock("a", wait=10, ttl=0.6),
    ):
        pytest.fail("the block was entered")
    eventually(lambda: node.received("SESSION.CLOSE"))


def test_wait_that_ends_during_a_pause_still_asks(node: FakeNode, suspend: Suspend) -> None:
    node.script["LOCK.ACQUIRE"] = [QUEUED, b"-LOADING no leader\r\n"]
    node.script["LOCK.AWAIT"] = [QUEUED]

    def pause() -> None:
        eventually(lambda: node.received("LOCK.AWAIT"))
        suspend(100)
        time.sleep(3 * _time.TICK_SECONDS)  # so that the timer fires before the answer
        node.script["LOCK.ACQUIRE"] = [b"-HELD by another client\r\n"]

    threading.Thread(target=pause).start()
    with pytest.raises(LockBusy), Locker(node.address).lock("a", wait=60, ttl=3600):
        pytest.fail("the block was entered")


def test_waiting_thread_sleeps_until_its_grant(node: FakeNode) -> None:
    node.script = {"LOCK.ACQUIRE": [QUEUED], "LOCK.AWAIT": [b"-QUOTA too many\r\n"]}
    calls = []

    def wait() -> None:
        sys.setprofile(lambda *_: calls.append(None))
        with Locker(node.address).lock("a", wait=math.inf):
            pass

    with ThreadPoolExecutor() as pool:
        result = pool.submit(wait)
        try:
            eventually(lambda: len(node.received("LOCK.AWAIT")) >= 2)
            before = len(calls)
            time.sleep(2 * _time.TICK_SECONDS)
            assert len(calls) == before
        finally:
            node.script["LOCK.AWAIT"] = [GRANTED]
        result.result()


def test_suspension_does_not_prolong_a_wait_without_a_cluster(
    node: FakeNode, suspend: Suspend
) -> None:
    node.script["LOCK.ACQUIRE"] = [b"-LOADING no leader\r\n"]

    def wait() -> None:
        with Locker(node.address).lock("a", wait=60, ttl=3600):
            pass

    with ThreadPoolExecutor() as pool:
        result = pool.submit(wait)
        eventually(lambda: len(node.received("LOCK.ACQUIRE")) >= 2)
        suspend(100)
        assert isinstance(result.exception(timeout=30), Unavailable)


def test_new_sessions_back_off(node: FakeNode) -> None:
    node.script["LOCK.ACQUIRE"] = [b"-NOSESSION it has ended\r\n"] * 5 + [GRANTED]
    began = time.monotonic()
    with Locker(node.address).lock("a", wait=30):
        assert time.monotonic() - began >= 0.025 + 0.05 + 0.1 + 0.2 + 0.4


@pytest.mark.parametrize("reply", [b"+OK\r\n", b":1\r\n", b"$-1\r\n", encode_map(other=1)])
@pytest.mark.parametrize("command", ["SESSION.OPEN", "LOCK.ACQUIRE", "LOCK.AWAIT"])
def test_unexpected_reply_fails_only_its_acquire(
    node: FakeNode, command: str, reply: bytes
) -> None:
    locker = Locker(node.address)
    node.script = {"LOCK.ACQUIRE": [QUEUED], "LOCK.AWAIT": [QUEUED], command: [reply]}
    with pytest.raises(Misconfigured, match="unexpected"), locker.lock("a", wait=30):
        pytest.fail("the block was entered")
    node.script = {}
    with locker.lock("a", wait=30):
        pass
    eventually(lambda: not node.sessions)


def test_unexpected_reply_to_a_renewal_is_repeated(node: FakeNode, suspend: Suspend) -> None:
    renewed = encode_map(now_ms=0, deadline_ms=9_000_000, losses_total=0)
    node.script["SESSION.RENEW"] = [b"+OK\r\n", encode_map(losses_total=0), renewed]
    with Locker(node.address).lock("a", wait=30, ttl=3000) as held:
        suspend(1000)
        eventually(lambda: len(node.received("SESSION.RENEW")) == 3)
        held.check()


def test_error_of_another_server_does_not_show_the_password(node: FakeNode) -> None:
    node.script["AUTH"] = [b"-ERR unknown command 'AUTH', with args beginning with: 'hunter2'\r\n"]
    locker = Locker(node.address, password="hunter2")
    with pytest.raises(Misconfigured) as raised, locker.lock("a", wait=30):
        pytest.fail("the block was entered")
    assert "hunter2" not in str(raised.value)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_descendant_may_get_the_process_id_of_its_ancestor(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    pid, locker = os.getpid(), Locker(node.address)
    monkeypatch.setattr(os, "getpid", lambda: pid)
    with locker.lock("a", wait=30, ttl=3600) as held:
        if not (child := os.fork()):
            status = 1
            try:
                with pytest.raises(LockLost):
                    held.check()
                with locker.lock("b", wait=30):
                    status = 0
            finally:
                os._exit(status)
        assert os.waitpid(child, 0)[1] == 0


def test_unlimited_wait_queues_again_after_a_day(node: FakeNode) -> None:
    node.script["LOCK.ACQUIRE"] = [QUEUED, GRANTED]
    node.script["LOCK.AWAIT"] = [b"-TIMEOUT the wait has ended\r\n"]
    with Locker(node.address).lock("a", wait=math.inf):
        pass
    waits = [request[-3:] for request in node.received("LOCK.ACQUIRE")]
    assert waits == [["WAIT", "86400000", "ASYNC"]] * 2
    assert len(node.received("SESSION.OPEN")) == 1


@pytest.mark.parametrize("code", ["NOSESSION", "NOTHELD", "CANCELLED"])
def test_acquire_begins_again_with_a_new_session(node: FakeNode, code: str) -> None:
    node.script["LOCK.ACQUIRE"] = [QUEUED, GRANTED]
    node.script["LOCK.AWAIT"] = [f"-{code} it has ended\r\n".encode()]
    with Locker(node.address).lock("a", wait=30):
        eventually(lambda: list(node.sessions) == ["2-0"])


@pytest.mark.parametrize(
    ("reply", "kind"),
    [
        ("QUOTA too many", Unavailable),
        ("LIMIT too many", Unavailable),
        ("OOM full", Unavailable),
        ("CONFLICT another limit", Misconfigured),
        ("NOPERM not this name", Misconfigured),
        ("HELD without details", LockBusy),
    ],
)
def test_refusals(node: FakeNode, reply: str, kind: type[Exception]) -> None:
    node.script["LOCK.ACQUIRE"] = [f"-{reply}\r\n".encode()]
    with pytest.raises(kind, match=reply), Locker(node.address).lock("a", wait=math.inf):
        pytest.fail("the block was entered")
    eventually(lambda: not node.sessions)


def test_details_that_nest_too_deeply_are_ignored(node: FakeNode) -> None:
    node.script["LOCK.ACQUIRE"] = [b'-HELD it is held {"name":' + b"[" * 200_000 + b"\r\n"]
    with pytest.raises(LockBusy), Locker(node.address).lock("a", wait=0):
        pytest.fail("the block was entered")


def test_name_cannot_forge_the_holder(node: FakeNode) -> None:
    reply = r"""-HELD 'a {"name":"x"}' is held {"name":"a {\"name\":\"x\"}","client":"h[1] p"}"""
    node.script["LOCK.ACQUIRE"] = [f"{reply}\r\n".encode()]
    with pytest.raises(LockBusy) as raised, Locker(node.address).lock('a {"name":"x"}', wait=0):
        pass
    assert raised.value.holder == "h[1] p"


@pytest.mark.parametrize(
    "arguments",
    [
        {"name": ""},
        {"name": "x" * 4097},
        {"name": "\ud800"},
        {"wait": -1},
        {"wait": math.nan},
        {"ttl": 0.49},
        {"ttl": 86_401},
        {"at_least": -1},
        {"name": []},
        {"name": ["a", ""]},
        {"name": map(str, range(1001))},
        {"name": ["a", "b"], "shared": True},
        {"max_hold": 0},
        {"max_hold": 0.49},
        {"max_hold": 86_401},
        {"max_hold": 1, "at_least": 1.1},
        {"meta": "é" * 513},
    ],
)
def test_invalid_arguments(node: FakeNode, arguments: dict[str, object]) -> None:
    with pytest.raises(ValueError):
        Locker(node.address).lock(**{"name": "a", "wait": 0, **arguments})
    assert not node.requests


class Interrupt(BaseException):
    pass


@pytest.mark.parametrize("has_spare", [False, True])
def test_interrupt_at_any_line_leaves_no_session(node: FakeNode, has_spare: bool) -> None:
    locker = Locker(node.address)

    def is_interrupted(step: int) -> bool:
        steps = itertools.count()

        def trace(frame: FrameType, event: str, argument: object) -> object:
            if frame.f_globals["__name__"].startswith("coordd") and next(steps) == step:
                raise Interrupt
            return trace

        gc.disable()  # an exception in a finalizer would not reach this function
        sys.settrace(trace)
        try:
            with (block := locker.lock("a", wait=30, ttl=3600)):
                pass
        except Interrupt:
            return True
        finally:
            sys.settrace(None)
            gc.enable()
        del block
        return False

    step = 0
    while is_interrupted(step):
        for _ in range(2):  # their requests follow those of the interrupted acquire
            with locker.lock("b", wait=30, ttl=3600 if has_spare else 3000):
                pass
        eventually(lambda: not any(r[3] in node.sessions for r in node.received("LOCK.ACQUIRE")))
        step += 1
    eventually(lambda: not node.sessions)
    assert step > 50


def test_threads_end_with_their_locker(node: FakeNode) -> None:
    before = set(threading.enumerate())
    with Locker(node.address).lock("a", wait=0):
        started = [t for t in set(threading.enumerate()) - before if t.name.startswith("coordd")]
    assert started
    eventually(lambda: not any(thread.is_alive() for thread in started))


def test_finished_holds_leave_no_renewals_in_memory(node: FakeNode) -> None:
    locker = Locker(node.address)
    with locker.lock("first", wait=0, ttl=3000):  # its renewal stays in front of the others
        for _ in range(500):
            with locker.lock("a", wait=0, ttl=3600):
                pass
        assert len(locker._engine().loop._timers) < 200


@pytest.mark.parametrize("seconds", [0, 1.1])
def test_finished_task_leaves_no_timer(node: FakeNode, seconds: float) -> None:
    async def run() -> None:
        locker = coordd.asyncio.Locker(node.address)
        async with locker.lock("a", wait=600):
            await asyncio.sleep(seconds)
        await locker.holder("a")
        assert all(timer.cancelled() for timer in asyncio.get_running_loop()._scheduled)

    asyncio.run(run())


def test_asyncio_turns_only_its_own_cancellation_into_a_loss(
    node: FakeNode, suspend: Suspend
) -> None:
    locker = coordd.asyncio.Locker(node.address)

    async def work(entered: asyncio.Event) -> None:
        async with locker.lock("a", wait=0):
            entered.set()
            await asyncio.Event().wait()

    async def run(disturb: Callable[[asyncio.Task[None]], object]) -> None:
        entered = asyncio.Event()
        task = asyncio.create_task(work(entered))
        await entered.wait()
        disturb(task)
        await task

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(run(lambda task: task.cancel()))
    with pytest.raises(LockLost):
        asyncio.run(run(lambda task: suspend(25)))
    eventually(lambda: not node.sessions)


def test_timeout_grows_and_shrinks(suspend: Suspend) -> None:
    timeout = _time.Timeout()
    timeout.observe(0.4)
    assert timeout.get() == 1
    for _ in range(5):
        timeout.observe(timeout.get())
    assert 4 < timeout.get() <= 8
    suspend(15)
    assert timeout.get() == 1
