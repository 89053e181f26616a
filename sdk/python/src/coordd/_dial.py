"""One round of attempts to connect, which tries each known address once."""

from collections import deque
from collections.abc import Callable, Sequence

from ._connection import Connection
from ._endpoint import Endpoint
from ._errors import NodeError, NodeRefused, ReplyError
from ._link import Client
from ._nodes import Cluster, Nodes, OtherCluster
from ._replies import LIMIT_CODES
from ._resp import Command, Push, Reply

_TEMPORARY = ("LOADING", "BUSY", *LIMIT_CODES, "ERR max number of clients")


class NodeLink:
    """A connection that has passed the checks of a Dial."""

    def __init__(self, nodes: Nodes, connection: Connection, client: Client) -> None:
        self._nodes, self._connection = nodes, connection
        connection.listener, connection.timeout = client, nodes.reply_timeout
        nodes.connections.add(connection)

    def send(self, commands: Sequence[Command]) -> None:
        self._connection.send(commands)

    def close(self, *, quits: bool) -> None:
        self._nodes.connections.discard(self._connection)
        self._connection.close(quits=quits)

    def avoid_node(self, error: NodeError) -> None:
        self._nodes.leave(self._connection, error)


class Dial:
    def __init__(self, nodes: Nodes, client: Client) -> None:
        self._nodes, self._client = nodes, client
        self._errors: dict[Endpoint, dict[str, NodeError]] = {e: {} for e in nodes.endpoints}
        self._connection: Connection | None = None
        self._checks: deque[Callable[[Reply], None]] = deque()  # one for each unanswered command
        self._is_cancelled = False

    def start(self) -> None:
        self._nodes.resolve(then=self._try_next)

    def cancel(self) -> None:
        self._is_cancelled = True
        if self._connection:
            self._connection.close()

    def on_reply(self, reply: Reply) -> None:
        assert self._connection
        self._nodes.reply_timeout.observe(self._connection.waited)
        self._checks.popleft()(reply)  # a NodeError comes back to on_failure
        if not self._checks:
            self._client.on_connected(NodeLink(self._nodes, self._connection, self._client))

    def on_push(self, push: Push) -> None:
        pass

    def on_failure(self, error: NodeError) -> None:
        assert self._connection
        self._connection.close()
        self._record(self._connection.endpoint, self._connection.address, error)

    def _try_next(self) -> None:
        if self._is_cancelled:
            return
        for endpoint in self._nodes.endpoints if self._client.is_needed() else []:
            for address in endpoint.addresses:
                if address not in self._errors[endpoint]:
                    self._connect(endpoint, address)
                    return
        self._give_up()

    def _connect(self, endpoint: Endpoint, address: str) -> None:
        settings = self._nodes.settings
        steps: list[tuple[Command, Callable[[Reply], None]]] = []
        if settings.login:
            steps.append((("AUTH", *settings.login), self._check_login))
        steps.append((("HELLO", 3), _check_greeting))
        if not self._client.renews:  # a node that refuses this still serves the waits
            steps.append((("CLIENT", "CAPA", "WITHDRAW-WAITS"), lambda reply: None))
        steps.append((("INFO", "coordd"), self._check_cluster))
        self._checks = deque(check for _, check in steps)
        tls, timeout = settings.tls_context(), self._nodes.handshake_timeout
        try:
            self._connection = Connection(self._nodes.loop, endpoint, address, tls, self, timeout)
        except OSError as error:
            self._record(endpoint, address, NodeError(str(error)))
        else:
            self._connection.send([command for command, _ in steps])

    def _record(self, endpoint: Endpoint, address: str, error: NodeError) -> None:
        self._errors[endpoint][address] = error
        self._nodes.record_failure(endpoint, address)
        self._try_next()

    def _check_login(self, reply: Reply) -> None:
        _check_greeting(reply, self._nodes.settings.login_advice)

    def _check_cluster(self, info: Reply) -> None:
        assert self._connection
        code = info.code if isinstance(info, ReplyError) else ""
        # A quota must not keep renewals out, and another cluster cannot renew a session.
        if code == "NOPERM" or (code == "QUOTA" and self._client.renews):
            return
        _check_greeting(info)
        fields = dict(line.partition(":")[::2] for line in str(info).splitlines())
        if "node_id" not in fields:
            raise NodeRefused("this server is not coordd")
        if not fields.get("cluster_id"):
            raise NodeError("the node has not joined a cluster yet")
        predecessors = [one for one in fields.get("predecessors", "").split(",") if one]
        self._nodes.admit(Cluster(fields["cluster_id"], predecessors))
        self._connection.node_id = fields["node_id"]

    def _give_up(self) -> None:
        others = [_other_cluster(errors) for errors in self._errors.values()]
        if all(others) and others[0]:
            self._nodes.move_to(others[0])
        problems = [
            f"{endpoint.host}:{endpoint.port}: {problem}"
            for endpoint, errors in self._errors.items()
            for problem in errors.values() or [endpoint.lookup_error or "no address is known yet"]
        ]
        refusing = sum(
            any(isinstance(error, NodeRefused) for error in errors.values())
            for errors in self._errors.values()
        )
        kind = NodeRefused if 2 * refusing > len(self._errors) else NodeError
        self._client.on_attempt_failed(kind("; ".join(problems)))


def _check_greeting(reply: Reply, advice: str = "") -> None:
    if isinstance(reply, ReplyError):
        # Servers quote the arguments of an unknown command, which may be the password.
        message = "".join(str(reply).partition("unknown command")[:2])
        raise (
            NodeError(message) if message.startswith(_TEMPORARY) else NodeRefused(message + advice)
        )


def _other_cluster(errors: dict[str, NodeError]) -> Cluster | None:
    """Judges IPv4 and IPv6 separately, because a node may listen on only one of them."""
    for ipv6 in (False, True):
        family = [error for address, error in errors.items() if (":" in address) == ipv6]
        others = [error.cluster for error in family if isinstance(error, OtherCluster)]
        if others and len(others) == len(family):
            return others[0]
    return None
