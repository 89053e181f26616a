"""What the Lockers for threads and for asyncio share."""

import os
import sys
import weakref
from collections.abc import Callable, Sequence

from . import _process
from ._engine import Engine, is_engine_thread
from ._errors import LockLost, Unavailable
from ._hold import DAY, Claim, Hold
from ._resp import Command
from ._settings import Settings

_MIN_TTL = 0.5
_MAX_PERMITS = 65_535


class Held:
    """A granted lock, which the "with" statement returns. Threads may share it."""

    def __init__(self, block: "Block") -> None:
        self._block = block  # keeps the block from being collected, which would end the hold

    @property
    def token(self) -> int:
        """The fencing token. Send it with each write, so that a former holder is refused.

        Readers that hold a lock together share one token, and tokens do not order permits.
        """
        return self._block.hold.token

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the lock is safe for this many more seconds.

        It sends no request. Ask for at most a quarter of the TTL; while renewals succeed, at least
        that much remains. A check that fails only for its seconds does not end the hold.
        """
        if not seconds >= 0:
            raise ValueError("seconds must be 0 or more")
        self._block.hold.check(seconds)


class BaseLocker:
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
    ) -> None:
        """Checks the settings and reads their files, or raises Misconfigured. It does not connect.

        Without endpoints, each unset argument is read from its variable, such as COORDD_ENDPOINTS
        or COORDD_TLS_CA, and the default is "coordd dev". With endpoints, no variable is read.

        endpoints has the nodes or their load balancer, as HOST:PORT or as redis:// or rediss://
        URLs, in a list or separated by commas. tls_ca is a PEM file with the authorities to trust
        instead of the system's. client_cert and client_key are PEM files too, and are read again
        when they change. Each file turns TLS on.
        """
        login = {"user": user, "password": password}
        files = {"tls_ca": tls_ca, "client_cert": client_cert, "client_key": client_key}
        paths = {name: path and os.fspath(path) for name, path in files.items()}
        self._settings = Settings(endpoints, {**login, "tls": tls, **paths})
        self._engines: dict[_process.Identity, Engine] = {}

    def __getstate__(self) -> dict[str, object]:
        """A copy in another process has the same settings, and its own connections."""
        return {**self.__dict__, "_engines": {}}

    def _engine(self) -> Engine:
        process = _process.identity()
        if process not in self._engines:
            try:
                engine = Engine(self._settings)
            except OSError as error:
                raise Unavailable(f"cannot open a socket: {error}") from error
            weakref.finalize(self, _stop, self._engines, process, engine).atexit = False
            engine.start()
            # The engine is published last, so that an interrupt cannot leave one without a thread.
            if self._engines.setdefault(process, engine) is not engine:
                engine.stop()
        return self._engines[process]


def _stop(engines: dict[_process.Identity, Engine], key: _process.Identity, engine: Engine) -> None:
    engines.pop(key, None)  # a generator that is collected with the Locker may still take a lock
    engine.stop()


def lock_claim(name: str, shared: bool, wait: float, ttl: float, at_least: float) -> Claim:
    mode = ("SHARED",) if shared else ()
    return _claim(name, ("LOCK.ACQUIRE", name, *mode), wait, ttl, at_least)


def permit_claim(name: str, limit: int, wait: float, ttl: float, at_least: float) -> Claim:
    if not isinstance(limit, int) or not 1 <= limit <= _MAX_PERMITS:
        raise ValueError(f"limit must be an integer from 1 to {_MAX_PERMITS}")
    return _claim(name, ("SEMAPHORE.ACQUIRE", name, int(limit)), wait, ttl, at_least)


def _claim(name: str, command: Command, wait: float, ttl: float, at_least: float) -> Claim:
    if not isinstance(name, str):
        raise TypeError("the name of a lock must be a str")
    # A name that cannot be encoded, or that a node would not read, must not break the connection
    # that other acquires share.
    if not 1 <= len(name.encode()) <= 4096:
        raise ValueError("the name of a lock must have 1 to 4096 bytes")
    if not wait >= 0:
        raise ValueError("wait must be 0 or more seconds, or math.inf")
    if not _MIN_TTL <= ttl <= DAY:
        raise ValueError(f"ttl must be from {_MIN_TTL} to {DAY} seconds")
    if not 0 <= at_least <= DAY:
        raise ValueError(f"at_least must be from 0 to {DAY} seconds")
    reservation = ("ATLEAST", round(at_least * 1000)) if at_least else ()
    return Claim(name, (*command, *reservation), float(wait), float(ttl))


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
        if is_engine_thread():
            raise Unavailable("a finalizer cannot wait for a lock on the thread of the package")
        self.hold = Hold(self._locker._engine(), claim, wake)
        return self.hold

    def __del__(self) -> None:
        # An exception from a signal handler can skip even the first line of __exit__. But the block
        # may also be in a generator, whose cleanup runs later in this collection or in a task. An
        # object that is created now is destroyed only after that.
        if hasattr(self, "hold") and not self.hold.has_ended():
            self._ender = _Ender(self.hold)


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
