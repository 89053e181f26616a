"""Several names, max_hold, holder and close, as a node sees them."""

import enum
import gc
import math
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import GRANTED, QUEUED, TOKEN, FakeNode, Suspend, encode, encode_map, eventually, info

from coordd import (
    Event,
    Holder,
    LockBusy,
    Locker,
    LockerClosed,
    LockLost,
    Misconfigured,
    Unavailable,
)

QUOTA = b"-QUOTA too many\r\n"


def test_names_are_distinct_and_in_the_order_of_their_bytes(node: FakeNode) -> None:
    locker = Locker(node.address)
    with locker.lock(["😀", "\uffff", "b", "b"], wait=0, meta="m") as held:
        assert held.names == ("b", "\uffff", "😀")
    assert node.received("LOCK.MACQUIRE")[0][1:7] == ["3", *held.names, "META", "m"]
    with locker.lock(["a"] * 2000, wait=0, shared=True) as held:
        assert held.names == ("a",)
    assert node.received("LOCK.ACQUIRE")[0][1:3] == ["a", "SHARED"]


def test_member_of_an_enum_is_sent_as_its_value(node: FakeNode) -> None:
    class Name(str, enum.Enum):  # noqa: UP042 - unlike in a StrEnum, str() is not the value
        JOB = "job"

    Locker(node.address).once(Name.JOB, Name.JOB, lambda _: None)
    assert node.received("LOCK.ACQUIRE")[0][1:4] == ["job", "TICK", "job"]


def test_refusal_has_few_names_and_blames_no_permission_itself(node: FakeNode) -> None:
    node.script = dict.fromkeys(["LOCK.MACQUIRE", "LOCK.INFO"], (b"-NOPERM no access\r\n",))
    locker = Locker(node.address)
    with (
        pytest.raises(Misconfigured, match=r"and 997 more: NOPERM no access$"),
        locker.lock(map(str, range(1000)), wait=0),
    ):
        pytest.fail("the block was entered")
    with pytest.raises(Misconfigured, match=r"job.*: NOPERM no access$"):
        locker.holder("job")


@pytest.mark.parametrize(("seconds", "is_lost"), [(2400, False), (2455, True)])
def test_max_hold_counts_from_the_request_of_the_session(
    node: FakeNode, suspend: Suspend, seconds: float, is_lost: bool
) -> None:
    node.script["LOCK.ACQUIRE"] = [encode_map(token=TOKEN, now_ms=-(10**9), until_ms=3_000_000)]
    with Locker(node.address).lock("a", wait=0, ttl=80_000, max_hold=3000) as held:
        suspend(seconds)
        assert held.wait_lost(0) == is_lost
        if is_lost:
            with pytest.raises(LockLost, match="max_hold"):
                held.check()
        held.done()


def test_max_hold_after_a_wait_needs_a_renewal(node: FakeNode, suspend: Suspend) -> None:
    node.script = {"LOCK.ACQUIRE": [QUEUED], "LOCK.AWAIT": [QUEUED]}
    renewed = encode_map(now_ms=9_000_000, deadline_ms=89_000_000, losses_total=0)
    node.script["SESSION.RENEW"] = [renewed]

    def grant() -> None:
        eventually(lambda: node.received("LOCK.AWAIT"))
        suspend(9000)
        node.script["LOCK.AWAIT"] = [encode_map(token=TOKEN, until_ms=10_000_000)]

    threading.Thread(target=grant).start()
    with Locker(node.address).lock("a", wait=math.inf, ttl=80_000, max_hold=1000) as held:
        held.check(750)
        with pytest.raises(LockLost, match="not safe"):
            held.check(819)


@pytest.mark.parametrize(("seconds", "renewals"), [(240, 0), (260, 1)])
def test_renewal_is_due_after_a_quarter_of_max_hold(
    node: FakeNode, suspend: Suspend, seconds: float, renewals: int
) -> None:
    node.script["LOCK.ACQUIRE"] = [encode_map(token=TOKEN, until_ms=1_000_000), GRANTED]
    locker = Locker(node.address)
    with locker.lock("a", wait=0, ttl=80_000, max_hold=1000):
        suspend(seconds)
        with locker.lock("b", wait=0):  # its close follows the renewal
            pass
        assert len(node.received("SESSION.RENEW")) == renewals


def test_forced_loss_is_named(node: FakeNode) -> None:
    node.script["SESSION.RENEW"] = [encode_map(now_ms=0, deadline_ms=3000, losses_total=1)]
    locker = Locker(node.address)
    with pytest.raises(LockLost, match="by force"), locker.lock("a", wait=30, ttl=3) as held:
        held.wait_lost()


def test_slow_renewal_takes_back_no_time_of_max_hold(node: FakeNode, suspend: Suspend) -> None:
    node.script["LOCK.ACQUIRE"] = [encode_map(token=TOKEN, until_ms=2_000_000)]
    slow = encode_map(now_ms=1_500_000, deadline_ms=4_500_000, losses_total=0)
    node.script["SESSION.RENEW"] = [slow]
    locker = Locker(node.address)
    with locker.lock("a", wait=0, ttl=3000, max_hold=2000) as held:
        held.check(1500)
        suspend(1000)
        eventually(lambda: node.received("SESSION.RENEW"))
        node.script["LOCK.ACQUIRE"] = []
        with locker.lock("b", wait=0):  # its close follows the renewal
            pass
        held.check(500)
        with pytest.raises(LockLost, match="not safe"):
            held.check(637)


def test_holder_skips_former_holders_and_survives_a_failover(node: FakeNode) -> None:
    former = {"client": "old", "token": 1, "meta": "", "kept": "floor"}
    live = {"client": "new", "token": 2, "meta": "m", "kept": ""}
    replies = [info("held", former), info("held", former, live), info("reserved", former)]
    node.script["LOCK.INFO"] = [b"-LOADING no leader\r\n", *map(encode, [*replies, info("held")])]
    locker = Locker(node.address)
    assert locker.holder("a") == Holder("new", 2, "m")
    assert locker.holder("a") is None
    assert locker.holder("a") == Holder("", 7, "")
    assert not node.received("SESSION.OPEN")


def test_holder_gives_up(node: FakeNode, suspend: Suspend) -> None:
    node.script["LOCK.INFO"] = [b"-LOADING no leader\r\n"]
    with ThreadPoolExecutor() as pool:
        result = pool.submit(Locker(node.address).holder, "a")
        eventually(lambda: len(node.received("LOCK.INFO")) >= 2)
        suspend(5)
        with pytest.raises(Unavailable, match="no leader"):
            result.result()


def test_connections_of_a_closed_locker_end_with_its_last_block(node: FakeNode) -> None:
    locker = Locker(node.address)
    with locker.lock("a", wait=30, ttl=3) as held:
        locker.close()
        eventually(lambda: node.received("SESSION.RENEW"))
        held.check()
    eventually(lambda: not node.connections)


def test_closed_locker_frees_its_threads_and_the_owner_of_its_hook(node: FakeNode) -> None:
    kinds, before = [], set(threading.enumerate())

    def has_threads() -> bool:
        return any(t.name.startswith("coordd") for t in set(threading.enumerate()) - before)

    class Service:
        def __init__(self) -> None:
            self.locker = Locker(node.address, on_event=self.count)

        def count(self, event: Event) -> None:
            kinds.append(event.kind)

    service = Service()
    with service.locker.lock("a", wait=30):
        service.locker.close()
        assert has_threads()
    eventually(lambda: not has_threads() and not node.connections)
    with pytest.raises(LockerClosed), service.locker.lock("a", wait=30):
        pytest.fail("the block was entered")
    eventually(lambda: kinds == ["granted", "released", "refused"] and not has_threads())
    reference = weakref.ref(service)
    del service
    gc.collect()
    assert reference() is None


def test_calls_that_race_with_the_end_of_the_thread_are_refused_once(node: FakeNode) -> None:
    def call(locker: Locker) -> None:
        for _ in range(10):
            with pytest.raises(LockerClosed), locker.lock("a", wait=30):
                pytest.fail("the block was entered")
            with pytest.raises(LockerClosed):
                locker.holder("a")

    events: list[Event] = []
    with ThreadPoolExecutor(4) as pool:
        for _ in range(25):
            locker = Locker(node.address, on_event=events.append)
            locker.close()
            list(pool.map(call, [locker] * 4))
    eventually(lambda: len(events) == 25 * 4 * 10)


@pytest.mark.parametrize(
    ("weight", "words"), [(1, ["SESSION", "1-0"]), (2, ["PERMITS", "2"]), (5, ["PERMITS", "5"])]
)
def test_weight_is_sent_only_above_one(node: FakeNode, weight: int, words: list[str]) -> None:
    with Locker(node.address).permit("a", 5, weight=weight, wait=0):
        assert node.received("SEMAPHORE.ACQUIRE")[0][1:5] == ["a", "5", *words]


@pytest.mark.parametrize("weight", [0, -1, 6, 1.5, "2", None])
def test_invalid_weight(node: FakeNode, weight: object) -> None:
    with pytest.raises(ValueError, match="weight"):
        Locker(node.address).permit("a", 5, weight=weight, wait=0)


@pytest.mark.parametrize(("session", "is_own"), [('"2-0"', True), ('"1-0"', False), ("[]", False)])
def test_busy_error_says_if_this_locker_has_the_lock(
    node: FakeNode, session: str, is_own: bool
) -> None:
    held = f'-HELD it is held {{"name":"a","session":{session},"client":"h[1] p"}}\r\n'
    node.script["LOCK.ACQUIRE"] = [GRANTED, GRANTED, held.encode()]
    locker = Locker(node.address)
    with locker.lock("ended", wait=0, ttl=60):
        pass
    with locker.lock("a", wait=0), pytest.raises(LockBusy) as raised, locker.lock("a", wait=0):
        pytest.fail("the block was entered")
    assert ("another call of this Locker" in str(raised.value)) == is_own
    assert raised.value.holder == "h[1] p"


def test_locker_that_is_closed_first_never_connects(node: FakeNode) -> None:
    locker = Locker(node.address)
    locker.close()
    with pytest.raises(LockerClosed), locker.lock("a", wait=30):
        pytest.fail("the block was entered")
    assert not node.requests
