"""The caller's side of Pool.run, for threads and for asyncio: it runs the user's functions."""

import math
from collections.abc import Callable, Coroutine
from contextlib import suppress
from functools import partial
from typing import Any, Protocol

from . import _time
from ._errors import LockLost, Unavailable
from ._events import log
from ._held import wait_until_over
from ._partition import Grant, Partition
from ._sleeper import Sleeper
from ._worker import HEALTH_TIMEOUT, NO_RESULT, Worker

_FIRST_PAUSE, _MAX_PAUSE = 0.1, 10.0
_FAILURES_TO_REPORT = 3
_MAX_RECOVERY_SECONDS = 120.0
_HEALTH_SECONDS = 2.0
_MAX_REASON_BYTES = 256

type Function = Callable[..., object]
type Steps = Callable[[], Coroutine[Any, Any, None]]
type Body = Callable[[Partition], Coroutine[Any, Any, None]]


class Caller(Protocol):
    """What differs between threads and asyncio."""

    def _sleeper(self) -> Sleeper: ...
    async def _call(self, function: Function, *arguments: object) -> object: ...

    def _spawn(self, name: str, steps: Steps) -> Callable[[], object]:
        """Runs steps on a new thread or task. The result cancels them, if that is possible."""

    def _is_failure(self, error: BaseException) -> bool:
        """Reports whether the error is a function's own, and does not end its thread or task."""

    async def _use(self, grant: Grant, body: Body) -> None:
        """Runs body as a block on the partition, unless that is moving."""


class Run:
    def __init__(
        self, caller: Caller, worker: Worker, work: Function | None, healthy: Function | None
    ) -> None:
        self._caller, self._worker, self._work, self._healthy = caller, worker, work, healthy

    async def run(self) -> None:
        worker, sleeper, cancel_check = self._worker, self._caller._sleeper(), None
        try:
            worker.watchers.add(sleeper.wake)
            worker.start()
            if self._healthy:
                cancel_check = self._caller._spawn("health", self._check_health)
            while not worker.has_ended():
                while worker.new_grants:
                    grant = worker.new_grants.popleft()
                    self._caller._spawn(grant.name, partial(self._run_function, grant))
                await sleeper.sleep(lambda: bool(worker.new_grants) or worker.has_ended(), math.inf)
        except BaseException as error:
            worker.leave()
            if not isinstance(error, GeneratorExit):  # a coroutine that is closed cannot wait
                await sleeper.sleep(worker.has_ended, math.inf)
            raise
        finally:
            if cancel_check:
                cancel_check()
        if worker.engine.is_inherited():
            raise Unavailable(f"the worker {worker.member.id!r} is the parent process's")
        if worker.error:
            raise worker.error

    async def _run_function(self, grant: Grant) -> None:
        with suppress(LockLost):
            await self._caller._use(grant, self._repeat)

    async def _repeat(self, part: Partition) -> None:
        assert self._work
        use, failures, took, pause = part._use, 0, 0.0, 0.0
        while not use.is_over():
            began = _time.now()
            # A call that runs for clearly longer than the one that failed has recovered.
            recovered_at = began + min(max(2 * took, _MAX_PAUSE), _MAX_RECOVERY_SECONDS)
            use.grant.failing_until = recovered_at if failures >= _FAILURES_TO_REPORT else 0
            try:
                await self._caller._call(self._work, part)
            except BaseException as error:
                if not self._caller._is_failure(error):
                    raise
                if not (isinstance(error, LockLost) and use.loss()):
                    log.error("the function for %s has failed", part.name, exc_info=error)
            else:
                use.grant.failing_until = 0
                if not use.is_over() and not self._worker.member.is_leaving:
                    log.warning("the function for %s has returned early, and has ended", part.name)
                return
            took = _time.now() - began
            failures = 1 if began + took >= recovered_at else failures + 1
            use.grant.failing_until = math.inf if failures >= _FAILURES_TO_REPORT else 0
            if failures == _FAILURES_TO_REPORT:
                self._worker.report()
            pause = min(2 * pause, _MAX_PAUSE) if pause and took <= _MAX_PAUSE else _FIRST_PAUSE
            await wait_until_over(use, self._caller._sleeper(), _time.jitter(pause))

    async def _check_health(self) -> None:
        assert self._healthy
        worker, sleeper = self._worker, self._caller._sleeper()
        worker.watchers.add(sleeper.wake)
        while not worker.has_ended():
            began = _time.now()
            try:
                result = await self._caller._call(self._healthy)
                illness = "" if result or result is None else f"the check has returned {result!r}"
            except BaseException as error:
                if not self._caller._is_failure(error):
                    raise
                illness = f"{type(error).__name__}: {error}"
            if _time.now() - began >= HEALTH_TIMEOUT:
                illness = NO_RESULT
            reason = illness.encode(errors="replace")[:_MAX_REASON_BYTES].decode(errors="ignore")
            next_check = max(began + _HEALTH_SECONDS, _time.now())
            worker.set_health(reason, next_check)
            await sleeper.sleep(worker.has_ended, next_check - _time.now())
