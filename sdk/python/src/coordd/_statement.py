"""The object of one "with" statement, which ends its hold however the statement ends."""

import sys
from collections.abc import Callable
from typing import Protocol

from ._acquire import Acquire
from ._claim import Claim
from ._errors import LockLost


class Source(Protocol):
    def _new_acquire(self, claim: Claim, wake: Callable[[], None]) -> Acquire: ...


class Statement:
    _acquire: Acquire

    def __init__(self, locker: Source, claim: Claim) -> None:
        self._locker = locker
        self._unused = [claim]  # pop is atomic

    def _prepare(self, wake: Callable[[], None]) -> Acquire:
        try:
            claim = self._unused.pop()
        except IndexError:
            raise RuntimeError('call lock or permit again for each "with" statement') from None
        self._acquire = self._locker._new_acquire(claim, wake)
        self._finalizer = Finalizer(self._acquire)
        return self._acquire

    def _loss_to_raise(self) -> LockLost | None:
        block = self._acquire.block
        return block.loss_to_raise() if block else None

    def _end(self) -> None:
        self._acquire.end()
        self._finalizer.deactivate()


class Hold(Protocol):
    def end(self) -> None: ...
    def has_ended(self) -> bool: ...


class _Inactive:
    def deactivate(self) -> None:
        pass


class Finalizer:
    """Ends the hold of a statement that is collected without having ended it."""

    def __init__(self, hold: Hold) -> None:
        self._hold = hold

    def deactivate(self) -> None:
        # Python ignores what a signal handler raises during __del__, so a finalizer that ran after
        # each block would sometimes lose a Ctrl-C. Only a class without the method runs no code.
        self.__class__ = _Inactive  # type: ignore[assignment]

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
