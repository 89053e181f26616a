import { Connection } from "./connection.js";
import type { Endpoint } from "./endpoint.js";
import { NodeError, NodeRefused, NodeSilent } from "./failures.js";
import type { Connector, ConnectorHost, LinkUser, Listener } from "./link.js";
import { Timer } from "./loop.js";
import { type Cluster, Nodes, OtherCluster } from "./nodes.js";
import { type Command, type Reply, ReplyError } from "./resp.js";
import type { Settings } from "./settings.js";
import { now } from "./time.js";

const TEMPORARY = /^(LOADING|BUSY|QUOTA|LIMIT|OOM|ERR max number of clients)/;

/** A process that has nothing else to do exits during this pause between two TCP handshakes. */
const EXIT_PAUSE_MS = 20;

/** Returns the Connector for the nodes of a real cluster. */
export function dialer(host: ConnectorHost, settings: Settings): Connector {
  const nodes = new Nodes(host, settings);
  return (user) => {
    const dial = new Dial(nodes, user);
    nodes.resolve(() => dial.tryNext());
    return () => dial.cancel();
  };
}

type Check = (reply: Reply) => void;

/** One round of attempts to connect, which tries each known address once. */
class Dial implements Listener {
  readonly #errors: Map<Endpoint, Map<string, NodeError>>;
  readonly #timer: Timer;
  #connection: Connection | undefined;
  /** One for each unanswered command. */
  #checks: Check[] = [];
  #isCancelled = false;

  constructor(
    private readonly nodes: Nodes,
    private readonly user: LinkUser,
  ) {
    this.#errors = new Map(nodes.endpoints.map((one) => [one, new Map<string, NodeError>()]));
    this.#timer = new Timer(nodes.host.loop, () => this.tryNext());
  }

  tryNext(): void {
    if (this.#isCancelled) return;
    for (const endpoint of this.user.isNeeded() ? this.nodes.endpoints : []) {
      const address = endpoint.addresses.find((one) => !this.#errors.get(endpoint)?.has(one));
      if (address) return this.#connect(endpoint, address);
    }
    this.#giveUp();
  }

  cancel(): void {
    this.#isCancelled = true;
    this.#timer.stop();
    this.#connection?.close();
  }

  onReply(reply: Reply): void {
    const connection = this.#connection!;
    this.nodes.replyTimeout.observe(connection.waitedMs);
    this.#checks.shift()?.(reply);
    if (this.#checks.length === 0) this.#handOver(connection);
  }

  onPush(): void {}

  onFailure(error: NodeError): void {
    const { endpoint, address } = this.#connection!;
    this.#connection?.close();
    this.#errors.get(endpoint)?.set(address, error);
    this.nodes.recordFailure(endpoint, address);
    if (error instanceof NodeSilent) this.#timer.set(now() + EXIT_PAUSE_MS);
    else this.tryNext();
  }

  #connect(endpoint: Endpoint, address: string): void {
    const { login, loginAdvice, tls } = this.nodes.settings;
    const steps: [Command, Check][] = [];
    if (login().length > 0) {
      steps.push([["AUTH", ...login()], (reply) => checkGreeting(reply, loginAdvice)]);
    }
    steps.push([["HELLO", 3], checkGreeting]);
    // A node that refuses this still serves the waits.
    if (!this.user.renews) steps.push([["CLIENT", "CAPA", "WITHDRAW-WAITS"], () => undefined]);
    steps.push([["INFO", "coordd"], (reply) => this.#checkCluster(reply)]);
    this.#checks = steps.map(([, check]) => check);
    const { host, handshakeTimeout } = this.nodes;
    this.#connection = new Connection(
      host.loop,
      endpoint,
      address,
      tls?.(),
      this,
      handshakeTimeout,
    );
    this.#connection.send(steps.map(([command]) => command));
  }

  #checkCluster(info: Reply): void {
    const code = info instanceof ReplyError ? info.code : "";
    // A quota must not keep renewals out, and another cluster cannot renew a session.
    if (code === "NOPERM" || (code === "QUOTA" && this.user.renews)) return;
    checkGreeting(info);
    const lines = typeof info === "string" ? info : "";
    const field = (name: string) => new RegExp(`^${name}:(.*)`, "m").exec(lines)?.[1];
    const id = field("cluster_id");
    if (id === undefined) throw new NodeRefused("this is not the Redis port of coordd");
    if (!id) throw new NodeError("the node has not joined a cluster yet");
    this.nodes.admit({ id, predecessors: field("predecessors")?.split(",").filter(Boolean) ?? [] });
    this.#connection!.nodeId = field("node_id") ?? "";
  }

  #handOver(connection: Connection): void {
    const { nodes, user } = this;
    [connection.listener, connection.timeout] = [user, nodes.replyTimeout];
    nodes.connections.add(connection);
    user.onConnected({
      send: (commands) => connection.send(commands),
      close: (keepSubscriptions) => {
        nodes.connections.delete(connection);
        connection.close(keepSubscriptions);
      },
      avoidNode: (error) => nodes.leave(connection, error),
    });
  }

  #giveUp(): void {
    const others = [...this.#errors.values()].map(otherCluster);
    if (others[0] && others.every(Boolean)) this.nodes.moveTo(others[0]);
    const problems: string[] = [];
    let refusing = 0;
    for (const [{ host, port, lookupError }, byAddress] of this.#errors) {
      const errors = [...byAddress.values()];
      if (errors.some((error) => error instanceof NodeRefused)) refusing++;
      const messages = errors.map(({ message }) => message).join(", ");
      problems.push(`${host}:${port}: ${messages || lookupError || "no address is known yet"}`);
    }
    const kind = 2 * refusing > this.#errors.size ? NodeRefused : NodeError;
    this.user.onConnectFailed(new kind(problems.join("; ")));
  }
}

function checkGreeting(reply: Reply, advice = ""): void {
  if (!(reply instanceof ReplyError)) return;
  // Servers quote the arguments of an unknown command, which may be the password.
  const message = reply.text.replace(/(unknown command).*/s, "$1");
  throw TEMPORARY.test(message) ? new NodeError(message) : new NodeRefused(message + advice);
}

/** Judges IPv4 and IPv6 separately, because a node may listen on only one of them. */
function otherCluster(errors: Map<string, NodeError>): Cluster | undefined {
  for (const ipv6 of [false, true]) {
    const family = [...errors].filter(([address]) => address.includes(":") === ipv6);
    const others = family.flatMap(([, error]) => (error instanceof OtherCluster ? [error] : []));
    if (others[0] && others.length === family.length) return others[0].cluster;
  }
  return undefined;
}
