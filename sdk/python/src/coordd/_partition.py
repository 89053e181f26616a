"""A partition that a worker owns, and the functions and blocks that use it."""

from collections.abc import Callable
from typing import Any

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
        self.state: object = None
        self.is_loaded = False
        self.is_save_due = False  # the engine has asked for the save
        self.is_saved = False  # the save has ended, or was cancelled
        self._unclaimed_save = [True]  # pop is atomic

    def set_state(self, state: object) -> None:
        self.state = state
        self.is_loaded = True
        self._wake_users()

    def claim_save(self) -> bool:
        """Returns True only to its first caller."""
        try:
            return self._unclaimed_save.pop()
        except IndexError:
            return False

    def end_save(self) -> None:
        self.is_saved = True
        self.notify_engine()

    def notify_engine(self) -> None:
        if not self.engine.is_inherited():
            self.engine.loop.post(lambda: self.on_left(self))

    def stop(self, loss: str = "") -> None:
        """Refuses new users, and tells the present ones."""
        if not self.is_moving or (loss and not self.loss):
            self.loss, self.is_moving = loss, True
            self._wake_users()

    def _wake_users(self) -> None:
        for use in self.users.copy():
            use.wake()


class Use:
    """A function or a block on a partition. Any thread may call the methods, and none blocks."""

    def __init__(self, grant: Grant) -> None:
        self.grant, self.token = grant, grant.token
        self.is_left = False
        self.is_done = False  # a loss cancels no task, because that waits for it itself
        self.watchers: set[Callable[[], None]] = set()  # are woken at a move, a loss and the end

    def begin(self, runner: int) -> bool:
        """Reports whether the work may run on this thread or task. end must follow in any case."""
        self.runner = runner
        self.grant.users.add(self)
        return not self.is_over()

    def end(self) -> None:
        """It may be repeated, also in a finalizer."""
        grant, self.is_left = self.grant, True
        grant.users.discard(self)
        if grant.is_moving:
            grant.notify_engine()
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


class SaveUse(Use):
    """The last use of a partition that must move."""

    def begin(self, runner: int) -> bool:
        super().begin(runner)
        return self.loss() is None


class Partition:
    """A partition that this worker owns, during a call by Pool.run or a block of Pool.serve."""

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

    @property
    def state(self) -> Any:  # noqa: ANN401
        """What load has returned for this token. It is None without a load, and during it."""
        return self._use.grant.state

    def check(self, seconds: float = 0) -> None:
        """Raises LockLost unless the partition is safe for this many more seconds, as Held.check.

        A partition that must move stays safe until its function, blocks and save have ended.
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
