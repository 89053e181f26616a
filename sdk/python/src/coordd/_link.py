"""What a pipeline needs of a cluster. Dial provides it for nodes, and FakeCluster in memory."""

from collections.abc import Callable, Sequence
from typing import Protocol

from ._errors import NodeError
from ._resp import Command, Push, Reply


class Listener(Protocol):
    def on_reply(self, reply: Reply) -> None: ...
    def on_push(self, push: Push) -> None: ...
    def on_failure(self, error: NodeError) -> None: ...


class Link(Protocol):
    """An open connection. It is silent once it is closed."""

    def send(self, commands: Sequence[Command]) -> None:
        """Sends commands together. All earlier ones must have been answered."""

    def close(self, *, quits: bool) -> None:
        """quits tells the node that the client lives, so that it withdraws nothing."""

    def avoid_node(self, error: NodeError) -> None:
        """Makes later attempts prefer other nodes than that of this closed link."""


class Client(Listener, Protocol):
    """Asks for a link, and then listens to it."""

    renews: bool

    def is_needed(self) -> bool: ...
    def on_connected(self, link: Link) -> None: ...
    def on_attempt_failed(self, error: NodeError) -> None:
        """The error is NodeRefused if most endpoints have refused the client."""


class Attempt(Protocol):
    """Ends with on_connected or on_attempt_failed, possibly before start returns."""

    def start(self) -> None: ...
    def cancel(self) -> None: ...


type Connector = Callable[[Client], Attempt]
