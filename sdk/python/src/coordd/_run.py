"""The caller's side of Pool.run, for threads and for asyncio: it runs the user's functions."""

import math
import threading
from collections.abc import Awaitable, Callable
from contextlib import suppress
from functools import partial

from . import _time
from ._caller import Body, Caller
from ._checks import Checks
from ._errors import LockLost, Unavailable
from ._events import log
from ._held import wait_until_over
from ._partition import Grant, Partition, SaveUse, Use
from ._sleeper import Sleeper
from ._worker import Worker

_FIRST_PAUSE, _MAX_PAUSE = 0.1, 10.0
_FAILURES_TO_REPORT = 3
_MAX_RECOVERY_SECONDS = 120.0


class Run:
    def __init__(self, caller: Caller, worker: Worker) -> None:
        self._caller, self._worker, self._options = caller, worker, worker.options
        self._checks = Checks(caller, worker)

    async def run(self) -> None:
        worker, sleeper = self._worker, self._caller._sleeper()
        try:
            worker.watchers.add(sleeper.wake)
            if self._options.save:  # a signal handler that waits would keep it from starting those
                worker.runners.add(threading.get_ident())
            worker.start()
            await self._dispatch(sleeper)
        except BaseException as error:
            worker.leave()
            if not isinstance(error, GeneratorExit):  # a coroutine that is closed cannot wait
                worker.new_grants.clear()
                await self._dispatch(sleeper)
            raise
        finally:
            worker.runners.clear()
            self._checks.stop()
            if self._options.save:  # after a second interrupt, a move would wait for it in vain
                worker.abort()
        if worker.engine.is_inherited():
            raise Unavailable(f"the worker {self._options.id!r} is the parent process's")
        if worker.error:
            raise worker.error

    async def _dispatch(self, sleeper: Sleeper) -> None:
        """Starts threads or tasks until the worker has ended."""
        worker, spawn = self._worker, self._caller._spawn

        def has_news() -> bool:
            return bool(worker.new_grants or worker.due_saves) or worker.has_ended()

        while not worker.has_ended():
            while worker.new_grants:
                grant = worker.new_grants.popleft()
                spawn(grant.name, partial(self._use, Use(grant), self._load_and_work))
            while worker.due_saves:
                # It stays in the queue meanwhile, so that an interrupt cannot skip the save.
                grant = worker.due_saves[0]
                spawn(grant.name, partial(self._run_save, grant), grant.end_save)
                worker.due_saves.popleft()
            await sleeper.sleep(has_news, self._checks.supervise())

    async def _use(self, use: Use, body: Body) -> None:
        with suppress(LockLost):
            await self._caller._use(use, body)

    async def _load_and_work(self, part: Partition) -> None:
        load, work, use = self._options.load, self._options.work, part._use
        if load:

            async def load_state() -> None:
                use.grant.set_state(await self._caller._evaluate(load, part))

            await self._repeat("load", part, load_state)
        if work:
            await self._repeat("the function", part, partial(self._caller._call, work, part))
            if not use.is_over() and not self._worker.is_leaving():
                log.warning("the function for %s has returned early, and has ended", part.name)

    async def _run_save(self, grant: Grant) -> None:
        async def body(part: Partition) -> None:
            assert self._options.save
            await self._attempt("save", part, partial(self._caller._call, self._options.save, part))

        if grant.claim_save():
            try:
                await self._use(SaveUse(grant), body)
            finally:
                grant.end_save()

    async def _repeat(
        self, what: str, part: Partition, call: Callable[[], Awaitable[object]]
    ) -> None:
        """Returns when a call has succeeded, or the partition must move."""
        use, failures, took, pause = part._use, 0, 0.0, 0.0
        while not use.is_over():
            began = _time.now()
            # A call that runs for clearly longer than the one that failed has recovered.
            recovered_at = began + min(max(2 * took, _MAX_PAUSE), _MAX_RECOVERY_SECONDS)
            use.grant.failing_until = recovered_at if failures >= _FAILURES_TO_REPORT else 0
            if await self._attempt(what, part, call):
                use.grant.failing_until = 0
                return
            took = _time.now() - began
            failures = 1 if began + took >= recovered_at else failures + 1
            use.grant.failing_until = math.inf if failures >= _FAILURES_TO_REPORT else 0
            if failures == _FAILURES_TO_REPORT:
                self._worker.report()
            pause = min(2 * pause, _MAX_PAUSE) if pause and took <= _MAX_PAUSE else _FIRST_PAUSE
            await wait_until_over(use, self._caller._sleeper(), _time.jitter(pause))

    async def _attempt(
        self, what: str, part: Partition, call: Callable[[], Awaitable[object]]
    ) -> bool:
        """Reports whether the call has succeeded, and logs its failure."""
        try:
            await call()
        except BaseException as error:
            if not self._caller._is_failure(error):
                raise
            if not (isinstance(error, LockLost) and part._use.loss()):
                log.error("%s for %s has failed", what, part.name, exc_info=error)
            return False
        return True
