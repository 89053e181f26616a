import { Connection, type Listener } from "./connection.js";
import type { Endpoint } from "./endpoint.js";
import { NodeError, NodeRefused, NodeSilent } from "./failures.js";
import { Timer } from "./loop.js";
import { type Cluster, type Nodes, OtherCluster } from "./nodes.js";
import { type Command, type Reply, ReplyError } from "./resp.js";
import { now, type Timeout } from "./time.js";

const TEMPORARY = /^(LOADING|BUSY|QUOTA|LIMIT|OOM|ERR max number of clients)/;

/** A process that has nothing else to do exits during this pause between two TCP handshakes. */
const EXIT_PAUSE_MS = 20;

interface Owner {
  readonly renews: boolean;
  isNeeded(): boolean;
  onConnected(connection: Connection): void;
  /** The error is a NodeRefused if most endpoints have refused the client. */
  onDialFailed(error: NodeError): void;
}

type Check = (reply: Reply) => void;

/** One round of attempts to connect, which tries each known address once. */
export class Dial implements Listener {
  readonly timeout: Timeout;
  readonly #errors: Map<Endpoint, Map<string, NodeError>>;
  readonly #timer: Timer;
  #connection: Connection | undefined;
  /** One for each unanswered command. */
  #checks: Check[] = [];

  constructor(
    private readonly nodes: Nodes,
    private readonly owner: Owner,
  ) {
    this.timeout = nodes.handshakeTimeout;
    this.#errors = new Map(nodes.endpoints.map((one) => [one, new Map<string, NodeError>()]));
    this.#timer = new Timer(nodes.loop, () => this.tryNext());
  }

  tryNext(): void {
    for (const endpoint of this.owner.isNeeded() ? this.nodes.endpoints : []) {
      const address = endpoint.addresses.find((one) => !this.#errors.get(endpoint)?.has(one));
      if (address) return this.#connect(endpoint, address);
    }
    this.#giveUp();
  }

  cancel(): void {
    this.#timer.stop();
    this.#connection?.close();
  }

  onReply(reply: Reply, waitedMs: number): void {
    this.timeout.observe(waitedMs);
    this.nodes.replyTimeout.observe(waitedMs);
    this.#checks.shift()?.(reply);
    if (this.#checks.length === 0) this.owner.onConnected(this.#connection!);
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
    if (!this.owner.renews) steps.push([["CLIENT", "CAPA", "WITHDRAW-WAITS"], () => undefined]);
    steps.push([["INFO", "coordd"], (reply) => this.#checkCluster(reply)]);
    this.#checks = steps.map(([, check]) => check);
    this.#connection = new Connection(this.nodes.loop, endpoint, address, tls?.(), this);
    this.#connection.send(steps.map(([command]) => command));
  }

  #checkCluster(info: Reply): void {
    const code = info instanceof ReplyError ? info.code : "";
    // A quota must not keep renewals out, and another cluster cannot renew a session.
    if (code === "NOPERM" || (code === "QUOTA" && this.owner.renews)) return;
    checkGreeting(info);
    const lines = typeof info === "string" ? info : "";
    const field = (name: string) => new RegExp(`^${name}:(.*)`, "m").exec(lines)?.[1];
    const id = field("cluster_id");
    if (id === undefined) throw new NodeRefused("this is not the Redis port of coordd");
    if (!id) throw new NodeError("the node has not joined a cluster yet");
    this.nodes.admit({ id, predecessors: field("predecessors")?.split(",").filter(Boolean) ?? [] });
    this.#connection!.nodeId = field("node_id") ?? "";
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
    this.owner.onDialFailed(new kind(problems.join("; ")));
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
