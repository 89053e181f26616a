"""What the Lockers for threads and for asyncio share."""

import inspect
import math
import os
import sys
import weakref
from collections.abc import Callable, Sequence

from . import _process, _time
from ._claim import Claim
from ._engine import Engine, is_engine_thread
from ._errors import LockLost, Unavailable
from ._events import Hook
from ._hold import RELEASE_SECONDS, Hold
from ._settings import Settings
from ._sleeper import Sleeper

CLOSE_POLL_SECONDS = 0.005


class Held:
    """A granted lock, which the "with" statement returns. Threads may share it."""

    def __init__(self, block: Block) -> None:
        self._block = block  # keeps the block from being collected, which would end the hold

    @property
    def token(self) -> int:
        """The fencing token. Send it with each write, so that a former holder is refused.

        Readers that hold a lock together share one token, and tokens do not order permits.
        """
        return self._block.hold.token

    @property
    def names(self) -> tuple[str, ...]:
        """The distinct names, sorted by their UTF-8 bytes. Call guards in this order."""
        return self._block.hold.claim.names

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the lock is safe for this many more seconds.

        It sends no request. Ask for at most a quarter of the TTL; while renewals succeed, at least
        that much remains until max_hold ends. A check that fails only for its seconds does not end
        the hold.
        """
        if not seconds >= 0:
            raise ValueError("seconds must be 0 or more")
        self._block.hold.check(seconds)

    def done(self) -> None:
        """Says that the result of the work is durable, as after the commit of a fenced transaction.

        The end of the block then raises no loss, even if the loss came first, and coordd.asyncio
        cancels nothing. check and wait_lost still report a loss. The lock is held until the block
        ends, and max_hold still applies. It never raises, and may be repeated.
        """
        self._block.hold.is_done = True

    def wait_lost(self, timeout: float | None = None) -> bool:
        """Returns True once the lock is lost or its block has ended, or False at the timeout.

        timeout is in seconds. It sends no request, and any number of threads may wait.
        """
        hold, sleeper, until = self._block.hold, Sleeper(), end_of_timeout(timeout)
        try:
            hold.watchers.add(sleeper.wake)
            while not sleeper.sleep(hold.is_over, min(until - _time.now(), hold.safe_seconds())):
                if _time.now() >= until:
                    return False
            return True
        finally:
            hold.watchers.discard(sleeper.wake)


def end_of_timeout(timeout: float | None) -> float:
    if timeout is not None and not timeout >= 0:
        raise ValueError("timeout must be 0 or more seconds, or None")
    return math.inf if timeout is None else _time.now() + timeout


class BaseLocker:
    _engine_class = Engine

    def __init__(
        self,
        endpoints: str | Sequence[str] | None = None,
        *,
        user: str | None = None,
        password: str | None = None,
        tls: bool | None = None,
        tls_ca: str | os.PathLike[str] | None = None,
        client_cert: str | os.PathLike[str] | None = None,
        client_key: str | os.PathLike[str] | None = None,
        on_event: Hook | None = None,
    ) -> None:
        """Checks the settings and reads their files, or raises Misconfigured. It does not connect.

        Without endpoints, each unset argument is read from its variable, such as COORDD_ENDPOINTS
        or COORDD_TLS_CA, and the default is "coordd dev". With endpoints, no variable is read.

        endpoints has the nodes or their load balancer, as HOST:PORT or as redis:// or rediss://
        URLs, in a list or separated by commas. tls_ca is a PEM file with the authorities to trust
        instead of the system's. client_cert and client_key are PEM files too, and are read again
        when they change. Each file turns TLS on.

        on_event is called with an Event for each grant, refusal, loss and release, in order, on a
        thread of its own. Its errors are logged. If it is 10,000 events behind, further ones are
        dropped.
        """
        if on_event is not None and (
            not callable(on_event) or inspect.iscoroutinefunction(on_event)
        ):
            raise TypeError("on_event must be a function that is not async")
        self._hook, self._is_closed = on_event, False
        login = {"user": user, "password": password}
        files = {"tls_ca": tls_ca, "client_cert": client_cert, "client_key": client_key}
        paths = {name: path and os.fspath(path) for name, path in files.items()}
        self._settings = Settings(endpoints, {**login, "tls": tls, **paths})
        self._engines: dict[_process.Identity, Engine] = {}

    def __getstate__(self) -> dict[str, object]:
        """A copy in another process has the same settings, and its own connections."""
        return {**self.__dict__, "_engines": {}}

    def _engine(self) -> Engine:
        if is_engine_thread():
            raise Unavailable("a finalizer cannot wait for a lock on the thread of the package")
        process = _process.identity()
        if process not in self._engines:
            try:
                engine = self._engine_class(self._settings, self._hook)
            except OSError as error:
                raise Unavailable(f"cannot open a socket: {error}") from error
            weakref.finalize(self, _stop, self._engines, process, engine).atexit = False
            engine.start()
            # The engine is published last, so that an interrupt cannot leave one without a thread.
            if self._engines.setdefault(process, engine) is not engine:
                engine.stop()
        if self._is_closed:  # close may have come before the engine
            self._engines[process].close()
        return self._engines[process]

    def _begin_close(self) -> Callable[[], bool]:
        """Returns the condition that the caller of close waits for."""
        self._is_closed = True
        if not (engine := self._engines.get(_process.identity())):
            return lambda: True
        engine.close()
        until = _time.now() + RELEASE_SECONDS if can_wait() else 0
        return lambda: engine.has_closed() or _time.now() >= until


def can_wait() -> bool:
    """Daemon threads have stopped during finalization, and an engine cannot wait for itself."""
    return not sys.is_finalizing() and not is_engine_thread()


def _stop(engines: dict[_process.Identity, Engine], key: _process.Identity, engine: Engine) -> None:
    engines.pop(key, None)  # a generator that is collected with the Locker may still take a lock
    engine.stop()


class Block:
    """The object of one "with" statement."""

    hold: Hold

    def __init__(self, locker: BaseLocker, claim: Claim) -> None:
        self._locker = locker
        self._unused = [claim]  # pop is atomic

    def _prepare(self, wake: Callable[[], None]) -> Hold:
        try:
            claim = self._unused.pop()
        except IndexError:
            raise RuntimeError('call lock or permit again for each "with" statement') from None
        self.hold = Hold(self._locker._engine(), claim, wake)
        self._finalizer = _Finalizer(self.hold)
        return self.hold

    def _end(self) -> None:
        self.hold.end()
        # Python ignores what a signal handler raises during __del__, so a finalizer that ran after
        # each block would sometimes lose a Ctrl-C. Only a class without the method runs no code.
        self._finalizer.__class__ = _Inactive  # type: ignore[assignment]


class _Inactive:
    pass


class _Finalizer:
    """Ends the hold of a block that is collected without having ended it."""

    def __init__(self, hold: Hold) -> None:
        self._hold = hold

    def __del__(self) -> None:
        # An exception from a signal handler can skip even the first line of __exit__. But the block
        # may also be in a generator, whose cleanup runs later in this collection or in a task. An
        # object that is created now is destroyed only after that.
        if hasattr(self, "_hold") and not self._hold.has_ended():
            self._ender = _Ender(self._hold)


class _Ender:
    def __init__(self, hold: Hold) -> None:
        self._hold = hold

    def __del__(self) -> None:
        if not sys.is_finalizing():
            self._hold.end()


def report(loss: LockLost | None, error: BaseException | None) -> None:
    """Raises the loss, or adds it to the traceback of the work's own error."""
    if loss and error is None:
        raise loss
    if loss and error is not None and not isinstance(error, LockLost):
        loss.__context__, error.__context__ = error.__context__, loss
