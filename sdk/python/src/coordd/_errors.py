"""The exceptions of the package."""


class CoorddError(Exception):
    """The base class of all errors of this package, except for invalid arguments.

    It is raised itself only for an unexpected error inside the package, which is its cause.
    """


class LockBusy(CoorddError):
    """The lock was still taken when the wait ended. The block was not entered."""

    holder: str | None
    """The client that held the lock, or None if it is not known, as for a Redis key."""

    def __init__(self, message: str, holder: str | None = None) -> None:
        super().__init__(message)
        self.holder = holder


class LockLost(CoorddError):
    """The lock is lost, or is not safe for long enough. Another client may hold it."""


class Unavailable(CoorddError):
    """No node answered in time, or a quota or limit was reached. A later attempt may succeed."""


class Misconfigured(CoorddError):
    """A setting, the login, a permission or the request is wrong, so a retry would fail again."""


class LockerClosed(CoorddError):
    """Locker.close has ended the call, or came before it. The block was not entered."""


def closed_error() -> LockerClosed:
    return LockerClosed("the Locker is closed")


class AlreadyDone(CoorddError):
    """Ends the acquire of a job whose run is done. It never reaches the user."""


class ReplyError(Exception):
    """An error reply of a node."""

    @property
    def code(self) -> str:
        return str(self).partition(" ")[0]


class NodeError(Exception):
    """A node could not be used. A request that was sent to it may have taken effect."""


class NodeSilent(NodeError):
    """A node did not answer in time."""


class NodeRefused(NodeError):
    """The login or the certificate failed, or the port is not the Redis port of coordd."""
