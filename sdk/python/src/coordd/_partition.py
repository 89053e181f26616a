"""A partition that a worker owns, and the functions and blocks that use it."""

from collections.abc import Callable

from . import _time
from ._engine import Engine
from ._errors import LockLost
from ._held import check_margin, wait_until_over
from ._session import Session
from ._sleeper import ThreadSleeper, complete


class Grant:
    """One token of a partition. The engine's thread ends it, and any thread may use it.

    A user adds itself and then reads is_moving, and the engine does both in the opposite order. So
    either the user is refused or the engine waits for it, without a mutex.
    """

    def __init__(
        self,
        engine: Engine,
        session: Session,
        pool: str,
        number: int,
        token: int,
        on_left: Callable[[Grant], None],
    ) -> None:
        """on_left is called on the engine's thread after a user has left a moving partition."""
        self.engine, self.session, self.on_left = engine, session, on_left
        self.name, self.number, self.token = f"{pool}/{number}", number, token
        self.users: set[Use] = set()
        self.is_moving = False  # also after a loss
        self.loss = ""
        self.failing_until = 0.0  # its function counts as failing before this time

    def stop(self, loss: str = "") -> None:
        """Refuses new users, and tells the present ones."""
        if not self.is_moving or (loss and not self.loss):
            self.loss, self.is_moving = loss, True
            for use in self.users.copy():
                use.wake()


class Use:
    """A function or a block on a partition. Any thread may call the methods, and none blocks."""

    def __init__(self, grant: Grant) -> None:
        self.grant, self.token = grant, grant.token
        self.is_left = False
        self.is_done = False  # a loss cancels no task, because that waits for it itself
        self.watchers: set[Callable[[], None]] = set()  # are woken at a move, a loss and the end

    def begin(self) -> bool:
        """Reports whether the work may run. end must follow in any case."""
        self.grant.users.add(self)
        return not self.is_over()

    def end(self) -> None:
        """It may be repeated, also in a finalizer."""
        grant, self.is_left = self.grant, True
        grant.users.discard(self)
        if grant.is_moving and not grant.engine.is_inherited():
            grant.engine.loop.post(lambda: grant.on_left(grant))
        if self.watchers:
            self.wake()

    def has_ended(self) -> bool:
        return False  # an interrupt may have stopped end at any point

    def is_over(self) -> bool:
        return self.is_left or self.grant.is_moving or self.loss() is not None

    def loss(self) -> LockLost | None:
        grant = self.grant
        if grant.engine.is_inherited():
            reason = "it belongs to the parent process"
        elif not (reason := grant.loss or grant.session.find_loss()):
            return None
        return LockLost(f"the partition {grant.name} with token {grant.token} is lost: {reason}")

    def safe_seconds(self) -> float:
        return self.grant.session.deadline - _time.now()

    def wake(self) -> None:
        for wake in self.watchers.copy():
            wake()


class Partition:
    """A partition that this worker owns, during a function of Pool.run or a block of Pool.serve."""

    def __init__(self, use: Use, statement: object) -> None:
        self._use = use
        self._statement = statement  # its collection would end the block

    @property
    def number(self) -> int:
        return self._use.grant.number

    @property
    def name(self) -> str:
        """The name of the partition's fence, such as "outbox/17". Give it to the guard."""
        return self._use.grant.name

    @property
    def token(self) -> int:
        """The fencing token. Send it with each write, so that a former owner is refused."""
        return self._use.token

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the partition is safe for this many more seconds, as Held.check.

        A partition that must move stays safe until its function and its blocks have ended.
        """
        check_margin(seconds)
        use = self._use
        if use.is_left:
            raise LockLost(f"the work on the partition {self.name} has ended")
        if loss := use.loss():
            raise loss
        if seconds and not seconds < use.safe_seconds():
            raise LockLost(f"the partition {self.name} is not safe for {seconds} more seconds")

    def wait_moving(self, timeout: float | None = None) -> bool:
        """Returns True once the partition must move or is lost, or False at the timeout.

        timeout is in seconds. It sends no request, and any number of threads may wait.
        """
        return complete(wait_until_over(self._use, ThreadSleeper(), timeout))
