"""Sessions that a busy Locker opens in advance, so that a hold waits for one commit, not two.

There is one rule. If a hold began less than a second after a block with the same TTL had ended, the
end of its own block opens a spare session, together with the close.
"""

import math

from . import _time
from ._call import Call
from ._engine import Engine
from ._errors import ReplyError
from ._loop import Timer
from ._session import Owner, Session

_SECONDS = 1.0

type _Stacks = dict[float, dict[_Spare, None]]  # by TTL, the newest last


class Spares:
    """Its methods run on the engine's thread."""

    def __init__(self, engine: Engine) -> None:
        self.engine = engine
        self._stacks: _Stacks = {}
        self._last_ttl, self._last_end = 0.0, -math.inf

    def follows_block(self, ttl: float) -> bool:
        """Reports whether a hold that begins now will be followed by a spare."""
        return ttl == self._last_ttl and _time.now() - self._last_end < _SECONDS

    def take(self, ttl: float) -> Session | None:
        """Returns the newest spare, which may still be opening. The caller becomes its owner."""
        stack = self._stacks.get(ttl)
        return next(reversed(stack)).take() if stack else None

    def on_block_ended(self, ttl: float, *, opens_spare: bool) -> None:
        self._last_ttl, self._last_end = ttl, _time.now()
        if opens_spare and not (self.engine.is_closed or self.engine.is_exiting):
            _Spare(self.engine, ttl, self._stacks)


class _Spare(Call, Owner):
    """Owns a session until it is taken or has been closed."""

    delays_close = True

    def __init__(self, engine: Engine, ttl: float, stacks: _Stacks) -> None:
        self._engine, self._ttl, self._stacks = engine, ttl, stacks
        self._until = _time.now() + _SECONDS
        self._session = Session(engine, self, ttl, self._until)
        self._timer = Timer(engine.loop, self._close)
        self._timer.set(self._until)
        stacks.setdefault(ttl, {})[self] = None
        engine.add(self)

    def take(self) -> Session | None:
        if _time.now() >= self._until:  # the timer is late if the process has been paused
            return None
        self._end()
        return self._session

    def delays_exit(self) -> bool:
        return True

    def on_locker_closed(self) -> None:
        self._close()

    def on_exit(self) -> None:
        self._close()

    def on_cluster_changed(self) -> None:
        self._close()

    def on_open_refused(self, error: ReplyError | None) -> None:
        self._end()

    def on_lost(self) -> None:
        self._close()

    def on_closed(self, session: Session) -> None:
        self._end()

    def _close(self) -> None:
        self._withdraw()
        self._session.close()

    def _end(self) -> None:
        self._withdraw()
        self._engine.remove(self)

    def _withdraw(self) -> None:
        self._timer.stop()
        if stack := self._stacks.get(self._ttl):
            stack.pop(self, None)
            if not stack:
                del self._stacks[self._ttl]
