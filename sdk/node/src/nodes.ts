import type { Connection } from "./connection.js";
import { Endpoint } from "./endpoint.js";
import { NodeError, NodeSilent } from "./failures.js";
import type { ConnectorHost } from "./link.js";
import type { Settings } from "./settings.js";
import { Timeout } from "./time.js";
import { warn } from "./warn.js";

/** The first connection waits this long for the first name, to follow the order of the endpoints. */
const FIRST_LOOKUP_MS = 100;

export interface Cluster {
  id: string;
  predecessors: string[];
}

/** A node belongs to another cluster than the pinned one. */
export class OtherCluster extends NodeError {
  constructor(readonly cluster: Cluster) {
    super(`the node belongs to another cluster, ${cluster.id}`);
  }
}

/** The order in which the nodes are tried, and the cluster that they must be in. */
export class Nodes {
  /** Those that have failed most recently come last. */
  readonly endpoints: Endpoint[];
  /** The connections that have passed the check of the cluster. */
  readonly connections = new Set<Connection>();
  readonly replyTimeout = new Timeout();
  /** Behind a load balancer, handshakes with a silent node must not prolong waits for others. */
  readonly handshakeTimeout = new Timeout();
  /** The dials that wait for the first lookup. It is undefined once that wait is over. */
  #firstDials: (() => void)[] | undefined = [];
  #cluster: Cluster = { id: "", predecessors: [] };

  constructor(
    readonly host: ConnectorHost,
    readonly settings: Settings,
  ) {
    this.endpoints = settings.endpoints.map(({ host, port }) => new Endpoint(host, port));
  }

  /** Starts the lookups that are due, and calls `dial` as soon as a connection may be tried. */
  resolve(dial: () => void): void {
    for (const endpoint of this.endpoints) {
      endpoint.resolve(this.host.loop, (hasNewAddress) => {
        if (hasNewAddress) this.host.reconnectNow();
        if (hasNewAddress && endpoint === this.endpoints[0]) this.#startFirstDials();
        if (endpoint.lookupError && endpoint.addresses.length > 0) {
          warn(`using the last addresses of ${endpoint.host}: ${endpoint.lookupError}`);
        }
      });
    }
    if (!this.#firstDials) return dial();
    this.#firstDials.push(dial);
    if (this.endpoints[0]?.addresses.length) this.#startFirstDials();
    else this.host.loop.after(FIRST_LOOKUP_MS, () => this.#startFirstDials());
  }

  recordFailure(endpoint: Endpoint, address: string): void {
    this.endpoints.sort((a, b) => Number(a === endpoint) - Number(b === endpoint));
    endpoint.recordFailure(address);
  }

  /** Makes new connections try a node last. A silent node also loses the other connections. */
  leave(failed: Connection, error: NodeError): void {
    this.recordFailure(failed.endpoint, failed.address);
    for (const other of error instanceof NodeSilent ? this.connections : []) {
      if (identify(other) === identify(failed)) other.fail(new NodeError(error.message));
    }
  }

  /** Throws an OtherCluster unless a node is in the pinned cluster or in a successor. */
  admit(cluster: Cluster): void {
    const pinned = this.#cluster;
    if (!pinned.id || pinned.id === cluster.id) {
      if (cluster.predecessors.length >= pinned.predecessors.length) this.#cluster = cluster;
    } else if (cluster.predecessors.includes(pinned.id)) {
      this.moveTo(cluster);
    } else {
      throw new OtherCluster(cluster);
    }
  }

  /** Pins another cluster, unless the pinned one has replaced it. */
  moveTo(cluster: Cluster): void {
    if (cluster.id === this.#cluster.id || this.#cluster.predecessors.includes(cluster.id)) return;
    warn(`moving from cluster ${this.#cluster.id} to cluster ${cluster.id}`);
    this.#cluster = cluster;
    for (const connection of this.connections) {
      connection.fail(new NodeError("the client has moved to another cluster"));
    }
    this.host.onClusterChanged();
  }

  #startFirstDials(): void {
    const dials = this.#firstDials ?? [];
    this.#firstDials = undefined;
    for (const dial of dials) dial();
  }
}

function identify({ nodeId, address, endpoint }: Connection): string {
  return nodeId || `${address} ${endpoint.port}`;
}
