"""The interface of everything that an engine runs."""

from ._errors import CoorddError

ANSWER_SECONDS = 5.0  # how long the cluster has for a call's last answer
RELEASE_SECONDS = 2.0  # how long the end of a block, Locker.close and an exit wait for closes


class Call:
    """A piece of work in Engine.calls. The engine's thread runs all methods but delays_exit."""

    needs_renewals = False
    """The connection for renewals stays open while the call exists."""
    delays_close = False
    """Locker.close waits until the call has ended."""

    def delays_exit(self) -> bool:
        """Reports whether an exit of the process should wait for the call."""
        return False

    def fail(self, error: CoorddError) -> None:
        """Gives the error to a caller that waits. Running work keeps its lock."""

    def on_locker_closed(self) -> None:
        pass

    def on_locker_collected(self) -> None:
        pass

    def on_exit(self) -> None:
        pass

    def on_renewals_connected(self) -> None:
        pass

    def on_cluster_changed(self) -> None:
        pass

    def abandon(self) -> None:
        """Wakes the callers in the child of a fork."""
