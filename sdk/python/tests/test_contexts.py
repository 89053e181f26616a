"""The context variables that the user's code sees, and how long the package keeps them."""

import asyncio
import gc
import weakref
from collections.abc import Callable
from contextvars import ContextVar

import pytest
from conftest import eventually, run
from workers import running

from coordd import LockBusy, LockLost
from coordd.testing import AsyncFakeLocker, FakeLocker

request: ContextVar[object] = ContextVar("request", default=None)
FUNCTIONS = "work", "load", "save", "healthy"


def recorders(seen: dict[str, object]) -> dict[str, Callable[..., None]]:
    return {name: lambda *_, name=name: seen.update({name: request.get()}) for name in FUNCTIONS}


def test_threads_of_a_worker_have_the_context_of_run() -> None:
    seen = {}
    with request.set("run"), running(FakeLocker(), **recorders(seen)), request.set("close"):
        eventually(lambda: len(seen) == 3)
    assert seen == dict.fromkeys(FUNCTIONS, "run")


def test_tasks_of_a_worker_have_the_context_of_run() -> None:
    async def main() -> None:
        locker = AsyncFakeLocker()
        with request.set("run"):
            call = asyncio.create_task(
                locker.pool("p", partitions=1).run(id="w", **recorders(seen))
            )
        locker.assign("p", 0)
        while len(seen) < 3:
            await asyncio.sleep(0.002)
        await locker.close()
        await call

    seen = {}
    asyncio.run(main())
    assert seen == dict.fromkeys(FUNCTIONS, "run")


def test_hook_has_the_context_of_the_caller() -> None:
    seen = []
    locker = FakeLocker(on_event=lambda event: seen.append((event.kind, request.get())))
    with request.set(1), pytest.raises(LockLost), locker.lock("a", wait=0):
        with request.set(2), pytest.raises(LockBusy), locker.lock("a", wait=0):
            pass
        with request.set(3):
            locker.lose("a")
    with request.set(4):
        locker.once("job", 1, id)
    eventually(lambda: len(seen) == 5)
    assert seen == [("granted", 1), ("refused", 2), ("lost", 1), ("granted", 4), ("released", 4)]


def test_lock_copies_no_context_without_a_hook(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("coordd._acquire.copy_context", pytest.fail)
    with FakeLocker().lock("a", wait=0):
        pass


@pytest.mark.parametrize("hook", [None, id])
def test_no_timer_keeps_a_request(hook: None) -> None:
    class Request:
        pass

    async def handle() -> weakref.ref[Request]:
        request.set(Request())
        async with locker.lock("a", wait=0):
            return weakref.ref(request.get())

    async def main() -> None:
        # An event loop drops a cancelled timer only when no earlier one is left.
        asyncio.get_running_loop().call_later(0.5, id, None)
        reference = await asyncio.create_task(handle())
        await asyncio.sleep(0)
        eventually(lambda: (gc.collect(), reference() is None)[1])

    locker = AsyncFakeLocker(on_event=hook)
    asyncio.run(main())


def test_no_thread_keeps_the_first_request() -> None:
    result = run(
        "import contextvars, gc, time, weakref, coordd.testing",
        "locker, request = coordd.testing.FakeLocker(on_event=id), contextvars.ContextVar('r')",
        "def handle():",
        "    request.set(set())",
        "    with locker.lock('a', wait=0): return weakref.ref(request.get())",
        "reference = contextvars.Context().run(handle)",
        "while gc.collect() or reference() is not None: time.sleep(0.01)",
        PYTHON_THREAD_INHERIT_CONTEXT="1",
    )
    assert (result.returncode, result.stderr) == (0, "")
