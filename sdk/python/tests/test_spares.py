"""The session that a busy Locker opens together with a close."""

import contextlib
import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import GRANTED, FakeNode, Suspend, eventually, run, stalled

from coordd import LockBusy, Locker, LockLost, _time


@pytest.fixture(autouse=True)
def stop_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only suspend advances the clock, so that the speed of the machine does not matter."""
    monkeypatch.setattr(_time, "now", lambda: 1000.0)


def cycle(node: FakeNode, locker: Locker, ttl: float = 30) -> str:
    """Returns the session of the hold."""
    with locker.lock("a", wait=0, ttl=ttl):
        return node.received("LOCK.ACQUIRE")[-1][3]


def open_sessions(node: FakeNode, locker: Locker) -> list[str]:
    for _ in range(2):  # the second read is sent after every earlier open has been answered
        locker.holder("a")
    return list(node.sessions)


def warm_up(node: FakeNode) -> Locker:
    """Returns a Locker with the spare 3-0."""
    locker = Locker(node.address)
    assert [cycle(node, locker), cycle(node, locker)] == ["1-0", "2-0"]
    assert open_sessions(node, locker) == ["3-0"]
    return locker


@pytest.mark.parametrize(
    ("pause", "ttl", "spares"), [(0.99, 30, ["3-0"]), (1.01, 30, []), (0, 31, [])]
)
def test_only_a_hold_soon_after_a_block_with_its_ttl_leaves_a_spare(
    node: FakeNode, suspend: Suspend, pause: float, ttl: float, spares: list[str]
) -> None:
    locker = Locker(node.address)
    cycle(node, locker)
    assert open_sessions(node, locker) == []
    suspend(pause)
    cycle(node, locker, ttl)
    assert open_sessions(node, locker) == spares


def test_each_hold_takes_a_spare_of_its_own_with_its_ttl(node: FakeNode) -> None:
    locker = warm_up(node)
    assert cycle(node, locker, ttl=31) == "4-0"
    assert [cycle(node, locker) for _ in range(3)] == ["3-0", "5-0", "6-0"]
    assert open_sessions(node, locker) == ["7-0"]


@pytest.mark.parametrize(("seconds", "session"), [(0.99, "3-0"), (1.01, "4-0")])
def test_spare_is_not_taken_after_a_second_although_its_timer_is_late(
    node: FakeNode, suspend: Suspend, seconds: float, session: str
) -> None:
    locker = warm_up(node)
    with ThreadPoolExecutor() as pool, stalled(locker):
        suspend(seconds)
        result = pool.submit(cycle, node, locker)
        eventually(lambda: locker._engine().loop._inbox)
    assert result.result() == session


def test_unused_spare_is_closed_and_not_replaced(node: FakeNode, suspend: Suspend) -> None:
    locker = warm_up(node)
    suspend(1.01)
    eventually(lambda: not node.sessions and not locker._engine().calls)
    assert len(node.received("SESSION.OPEN")) == 3


@pytest.mark.parametrize("is_refused", [False, True])
def test_spare_is_taken_while_it_opens(node: FakeNode, is_refused: bool) -> None:
    locker, opens, is_taken = Locker(node.address), itertools.count(1), threading.Event()

    def answer(request: list[str]) -> bytes:
        if request[0] == "SESSION.OPEN" and next(opens) == 3:
            is_taken.wait(20)
            if is_refused:
                return b"-QUOTA too many sessions\r\n"
        return FakeNode.answer(node, request)

    node.answer = answer
    cycle(node, locker)
    cycle(node, locker)
    with ThreadPoolExecutor() as pool:
        result = pool.submit(cycle, node, locker)
        eventually(lambda: not locker._runtime().spares._stacks)
        is_taken.set()
        assert result.result() == "3-0"
    assert open_sessions(node, locker) == ["4-0"]


def test_failed_acquire_and_lost_block_leave_no_spare(node: FakeNode) -> None:
    locker = warm_up(node)
    node.script["LOCK.ACQUIRE"] = [b"-HELD by another client\r\n", GRANTED]
    with pytest.raises(LockBusy):
        cycle(node, locker)
    assert open_sessions(node, locker) == []
    with contextlib.suppress(LockLost), locker.lock("a", wait=0) as held:
        locker._engine().loop.post(locker._engine().on_cluster_changed)
        assert held.wait_lost()
    assert open_sessions(node, locker) == []


def test_jobs_use_spares_as_locks_do(node: FakeNode) -> None:
    locker = Locker(node.address)
    locker.once("job", 1, id)
    assert open_sessions(node, locker) == []
    locker.once("job", 2, id)
    eventually(lambda: open_sessions(node, locker) == ["3-0"])
    locker.once("job", 3, id)
    assert node.received("LOCK.ACQUIRE")[-1][5] == "3-0"


def test_close_ends_spares_and_a_later_block_leaves_none(node: FakeNode) -> None:
    locker = warm_up(node)
    with locker.lock("b", wait=0):
        cycle(node, locker)
        assert open_sessions(node, locker) == ["3-0", "5-0"]
        locker.close()
        assert list(node.sessions) == ["3-0"]
    eventually(lambda: not node.connections)
    assert len(node.received("SESSION.OPEN")) == 5


def test_move_to_another_cluster_closes_the_spare(node: FakeNode) -> None:
    locker = warm_up(node)
    locker._engine().loop.post(locker._engine().on_cluster_changed)
    assert cycle(node, locker) == "4-0"
    eventually(lambda: "3-0" not in node.sessions)


def test_exit_closes_the_spare_and_a_child_leaves_it_alone(node: FakeNode) -> None:
    program = f"""
import coordd, os, sys
coordd._time.now = lambda: 1000.0
locker = coordd.Locker("{node.address}")
def cycle(name):
    with locker.lock(name, wait=30): pass
cycle("a"), cycle("a"), locker.holder("a")
if not (child := os.fork()):
    cycle("child")
    sys.exit()
os.waitpid(child, 0)
cycle("parent")
"""
    result = run(program)
    assert result.returncode == 0, result.stderr
    acquires = [(request[1], request[3]) for request in node.received("LOCK.ACQUIRE")]
    assert acquires[2:] == [("child", "4-0"), ("parent", "3-0")]
    assert [request[1] for request in node.received("SESSION.CLOSE")][2:] == ["4-0", "3-0", "5-0"]
