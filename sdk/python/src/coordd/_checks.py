"""Calls the health check of a worker, and replaces a call that hangs."""

import math
from collections.abc import Callable

from . import _time
from ._caller import Caller
from ._health import CHECK_TIMEOUT, NO_RESULT
from ._worker import Function, Worker

_CHECK_SECONDS = 2.0
_MAX_ABANDONED = 3
_MAX_REASON_BYTES = 256


class Checks:
    """Only the thread or task of Pool.run calls the methods."""

    def __init__(self, caller: Caller, worker: Worker) -> None:
        self._caller, self._worker = caller, worker
        self._current: _Checker | None = None
        self._abandoned: list[_Checker] = []
        self._resume_at = -math.inf

    def supervise(self) -> float:
        """Returns the seconds after which it must be called again."""
        worker, now = self._worker, _time.now()
        if not (check := worker.options.healthy):
            return math.inf
        if self._current and now >= self._current.deadline:
            self._abandoned.append(self._current)
            self.stop()
            # Without a pause, the next result could replace this one before it is reported.
            self._resume_at = now + _CHECK_SECONDS
            worker.set_health(NO_RESULT, self._resume_at)
        if now < self._resume_at:
            return self._resume_at - now
        self._abandoned = [checker for checker in self._abandoned if checker.is_calling]
        if len(self._abandoned) >= _MAX_ABANDONED:
            worker.set_health(NO_RESULT, math.inf)
            return _CHECK_SECONDS
        self._current = self._current or _Checker(self._caller, worker, check)
        return self._current.deadline - now

    def stop(self) -> None:
        if self._current:
            self._current.stop()
        self._current = None


class _Checker:
    """One thread or task for many calls, because a check may keep a connection for its thread."""

    def __init__(self, caller: Caller, worker: Worker, check: Function) -> None:
        self._caller, self._worker, self._check = caller, worker, check
        self.deadline = _time.now() + CHECK_TIMEOUT  # of the present or the next call
        self.is_calling = self._is_stopped = False
        self._sleeper = caller._sleeper()
        self._cancel: Callable[[], object] = caller._spawn("health", self._run)

    def stop(self) -> None:
        self._is_stopped = True
        self._sleeper.wake()
        self._cancel()

    async def _run(self) -> None:
        self._worker.runners.add(runner := self._caller._runner())
        try:
            while not (self._is_stopped or self._worker.has_ended()):
                began = _time.now()
                self.deadline = began + CHECK_TIMEOUT
                illness = await self._call()
                if self._is_stopped:
                    return
                if _time.now() >= self.deadline:  # it has blocked the event loop
                    illness = NO_RESULT
                reason = illness.encode(errors="replace")[:_MAX_REASON_BYTES]
                next_check = max(began + _CHECK_SECONDS, _time.now())
                self.deadline = next_check + CHECK_TIMEOUT
                self._worker.set_health(reason.decode(errors="ignore"), next_check)
                await self._sleeper.sleep(lambda: self._is_stopped, next_check - _time.now())
        finally:
            self._worker.runners.discard(runner)

    async def _call(self) -> str:
        """Returns why the worker is unhealthy, or an empty string."""
        try:
            self.is_calling = True
            result = await self._caller._call(self._check)
            return "" if result or result is None else f"the check has returned {result!r}"
        except BaseException as error:
            if not self._caller._is_failure(error):
                raise
            return f"{type(error).__name__}: {error}"
        finally:
            self.is_calling = False
