"""The package in surroundings that change Python: patches, forks, generators and other tasks."""

import asyncio
import gc
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import AsyncExitStack, nullcontext
from pathlib import Path
from types import FrameType

import pytest
from conftest import FakeNode, Suspend, eventually, run, write_certificate

import coordd.asyncio
from coordd import LockBusy, Locker, LockLost, Unavailable, _sleeper

PATCHES = {
    "gevent": "import gevent.monkey; gevent.monkey.patch_all()",
    "eventlet": "import eventlet; eventlet.monkey_patch()",
    "truststore": "import truststore; truststore.inject_into_ssl()",
    "no CLOCK_BOOTTIME": "import time; vars(time).pop('CLOCK_BOOTTIME', None)",
}
CYCLE = "with locker.lock('a', wait=30) as held: held.check()"


def serve_tls(node: FakeNode, directory: Path) -> Path:
    certificate, key = write_certificate(directory)
    node.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    node.tls.load_cert_chain(certificate, key)
    return certificate


@pytest.mark.parametrize("is_first", [True, False])
@pytest.mark.parametrize("patch", PATCHES)
def test_patch_before_or_after_the_locker(
    node: FakeNode, tmp_path: Path, patch: str, is_first: bool
) -> None:
    authority = serve_tls(node, tmp_path)
    make = f"import coordd; locker = coordd.Locker('{node.address}', tls_ca=r'{authority}')"
    steps = [PATCHES[patch], make] if is_first else [make, PATCHES[patch]]
    fork = "import os; child = os.fork()"
    result = run(*steps, CYCLE, fork, CYCLE, "if child: assert os.waitpid(child, 0)[1] == 0")
    assert result.returncode == 0, result.stderr
    assert len(node.received("LOCK.ACQUIRE")) == 3 and not node.sessions


def test_truststore_adds_no_authority(node: FakeNode, tmp_path: Path) -> None:
    of_system = serve_tls(node, tmp_path)
    (tmp_path / "other").mkdir()
    other, _ = write_certificate(tmp_path / "other")
    make = f"import coordd; locker = coordd.Locker('{node.address}', tls=True, tls_ca=%r)"
    for authority, succeeds in (None, True), (str(other), False):
        result = run(PATCHES["truststore"], make % authority, CYCLE, SSL_CERT_FILE=str(of_system))
        assert succeeds == (result.returncode == 0), result.stderr
        assert succeeds != ("CERTIFICATE_VERIFY_FAILED" in result.stderr)


def test_child_of_a_fork_keeps_no_connection_open(node: FakeNode) -> None:
    program = f"""
import coordd, os, sys
locker = coordd.Locker("{node.address}")
{CYCLE}
if not os.fork():
    sys.stdin.read()
"""
    with subprocess.Popen([sys.executable, "-B", "-c", program], stdin=subprocess.PIPE) as parent:
        assert parent.wait() == 0
        eventually(lambda: not node.connections)


def test_first_lock_without_a_thread_is_unavailable(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    def refuse(_: object) -> None:
        raise RuntimeError("can't create new thread at interpreter shutdown")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    with pytest.raises(Unavailable, match="shutdown"), Locker(node.address).lock("a", wait=30):
        pytest.fail("the block was entered")


def test_collected_generator_keeps_its_lock_during_its_cleanup(node: FakeNode) -> None:
    locker, sessions = Locker(node.address), []

    def generate(_: object) -> Iterator[None]:
        with locker.lock("a", wait=30):
            try:
                yield
            finally:
                time.sleep(0.3)
                sessions.extend(node.sessions)

    cycle: list[Iterator[None]] = []
    cycle.append(generate(cycle))
    next(cycle[0])
    del cycle
    gc.collect()
    assert sessions == ["1-0"]
    eventually(lambda: not node.sessions)


def test_collection_on_the_thread_of_the_package_does_not_stop_it(node: FakeNode) -> None:
    program = f"""
import coordd, gc, queue
locker, outcomes = coordd.Locker("{node.address}"), queue.SimpleQueue()
def generate(_):
    try:
        with locker.lock("a", wait=30):
            yield
    finally:
        try:
            {CYCLE}
        except coordd.Unavailable as error:
            outcomes.put(error)
gc.disable()
cycle = []
cycle.append(generate(cycle))
next(cycle[0])
del cycle
locker._engine().loop.post(gc.collect)
assert "finalizer" in str(outcomes.get(timeout=20))
{CYCLE}
"""
    result = run(program)
    assert result.returncode == 0, result.stderr
    assert not node.sessions


def test_end_of_a_block_returns_while_the_engine_is_stalled(node: FakeNode) -> None:
    locker, resumed, stalled = Locker(node.address), threading.Event(), threading.Event()

    def stall() -> None:
        stalled.set()
        resumed.wait(20)
        stalled.clear()

    with locker.lock("a", wait=30):
        locker._engine().loop.post(stall)
        assert stalled.wait(20)
    assert stalled.is_set()
    resumed.set()
    eventually(lambda: not node.sessions)


def test_stalled_engine_hides_no_loss_and_prolongs_no_call(
    node: FakeNode, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(_sleeper, "STALL_SECONDS", 0.05)
    threads, tasks = Locker(node.address), coordd.asyncio.Locker(node.address)
    resumed = threading.Event()

    async def main() -> None:
        with pytest.raises(LockLost):
            async with tasks.lock("a", wait=30, ttl=2):
                tasks._engine().loop.post(resumed.wait)
                await asyncio.sleep(20)
                pytest.fail("the block was not cancelled")
        with pytest.raises(Unavailable, match="finalizer"):
            await tasks.holder("a")

    try:
        asyncio.run(main())
        with pytest.raises(LockLost), threads.lock("a", wait=30, ttl=2) as held:
            threads._engine().loop.post(resumed.wait)
            assert held.wait_lost()
        with pytest.raises(Unavailable, match="finalizer"), threads.lock("a", wait=0):
            pytest.fail("the block was entered")
    finally:
        resumed.set()


@pytest.mark.parametrize(
    ("seconds", "is_stalled"), [((62.1, 1), False), ((62.1, 8), True), ((900, 1), False)]
)
def test_stalled_call_ends_ten_seconds_after_its_wait_unless_the_process_was_paused(
    suspend: Suspend, seconds: tuple[float, float], is_stalled: bool
) -> None:
    jumps = list(seconds)

    def has_ended() -> bool:
        if not jumps:
            return True
        suspend(jumps.pop(0))
        return False

    with pytest.raises(Unavailable) if is_stalled else nullcontext():
        _sleeper.complete(_sleeper.wait_for_engine(_sleeper.ThreadSleeper(), has_ended, 60))


@pytest.mark.parametrize("patch", ["pass", PATCHES["gevent"], PATCHES["eventlet"]])
def test_signal_handler_closes_the_locker_of_its_waiting_thread(node: FakeNode, patch: str) -> None:
    node.queues = True
    program = f"""
import coordd, signal
locker = coordd.Locker("{node.address}", on_event=lambda event: print(event.kind))
signal.signal(signal.SIGALRM, lambda *_: locker.close())
signal.setitimer(signal.ITIMER_REAL, 0.5)
try:
    {CYCLE}
except coordd.LockerClosed:
    pass
"""
    result = run(patch, program)
    assert (result.returncode, result.stdout) == (0, "refused\n"), result.stderr
    assert "Traceback" not in result.stderr


@pytest.mark.parametrize("is_busy", [False, True])
@pytest.mark.parametrize("is_async", [False, True])
def test_finished_block_runs_no_finalizer(node: FakeNode, is_async: bool, is_busy: bool) -> None:
    """Python ignores what a signal handler raises in a finalizer, so a Ctrl-C would be lost."""
    if is_busy:
        node.script["LOCK.ACQUIRE"] = [b"-HELD by another client\r\n"]
    calls: list[str] = []

    def record(frame: FrameType, event: str, _: object) -> None:
        is_ours = frame.f_globals.get("__package__") == "coordd"
        if is_ours and event == "call" and frame.f_code.co_name == "__del__":
            calls.append(frame.f_code.co_qualname)

    def cycle() -> None:
        with locker.lock("a", wait=0):
            pass

    async def async_cycle() -> None:
        async with async_locker.lock("a", wait=0):
            pass

    locker, async_locker = Locker(node.address), coordd.asyncio.Locker(node.address)
    gc.collect()
    sys.setprofile(record)
    try:
        with pytest.raises(LockBusy) if is_busy else nullcontext():
            asyncio.run(async_cycle()) if is_async else cycle()
        gc.collect()
    finally:
        sys.setprofile(None)
    assert calls == []


def test_exit_waits_for_a_slow_hook(node: FakeNode) -> None:
    hook = "lambda event: (time.sleep(0.2), print(event.kind))"
    make = f"import coordd, time; locker = coordd.Locker('{node.address}', on_event={hook})"
    assert run(make, CYCLE, "del locker, held").stdout == "granted\nreleased\n"


def test_abandoned_async_generator_releases_after_its_cleanup(node: FakeNode) -> None:
    locker, sessions = coordd.asyncio.Locker(node.address), []

    async def generate() -> AsyncIterator[None]:
        async with locker.lock("a", wait=30):
            try:
                yield
            finally:
                await asyncio.sleep(0.3)
                sessions.extend(node.sessions)

    async def consume() -> None:
        task = asyncio.current_task()  # the task, its exception and this frame form a cycle
        generator = generate()
        await anext(generator)
        raise KeyError(task)

    async def main() -> None:
        await asyncio.gather(consume(), return_exceptions=True)
        for _ in range(400):
            if node.sessions:
                await asyncio.sleep(0.05)
                gc.collect()
        assert sessions == ["1-0"] and not node.sessions

    asyncio.run(main())


@pytest.mark.parametrize("is_other_task", [False, True])
def test_block_that_outlives_its_task_is_reported(
    node: FakeNode, caplog: pytest.LogCaptureFixture, is_other_task: bool
) -> None:
    async def main() -> None:
        async with AsyncExitStack() as stack:
            entry = stack.enter_async_context(
                coordd.asyncio.Locker(node.address).lock("a", wait=30)
            )
            await (asyncio.create_task(entry) if is_other_task else entry)
            await asyncio.sleep(0)

    asyncio.run(main())
    assert ("held.check" in caplog.text) == is_other_task
