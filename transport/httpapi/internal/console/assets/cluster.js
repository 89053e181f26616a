// Watches the nodes of the cluster through the one that served the page.

import { get, isForbidden, isUnauthorized, Silence } from './api.js';
import { signedInAs, signIn, signOut } from './credentials.js';
import { Freshness } from './freshness.js';
import { repeat } from './repeat.js';

/**
 * @typedef {object} NodeHealth a node as /v1/nodes tells it
 * @property {string} node_id
 * @property {boolean} voter
 * @property {boolean} leader
 * @property {boolean} self
 * @property {string} http_address
 * @property {string} redis_address
 * @property {string} peer_address
 * @property {string} gossip
 * @property {boolean} answers
 * @property {string} problem
 * @property {string[]} problems those that fail coordd status --check
 * @property {number} round_trip_us
 * @property {string} role
 * @property {boolean} ready
 * @property {string} ready_reason
 * @property {number} commit_index
 * @property {number} applied_index
 * @property {number} uptime_ms
 * @property {string} version
 * @property {string} host
 * @property {string} zone
 * @property {number} [wanted_voters]
 */

/**
 * @param {NodeHealth} node
 * @param {NodeHealth[]} all
 */
const sharesName = (node, all) =>
  all.some((other) => other.node_id !== node.node_id && other.redis_address === node.redis_address);

/**
 * The address that tells a node from the others.
 * @param {NodeHealth} node
 * @param {NodeHealth[]} all
 */
export const addressOf = (node, all) =>
  (sharesName(node, all) ? '' : node.redis_address) || node.peer_address;

/**
 * Whether a browser can open the node at its own address. The certificate of identical instances
 * has only the name that they share.
 * @param {NodeHealth} node
 * @param {NodeHealth[]} all
 */
export const hasOwnConsole = (node, all) => node.http_address !== '' &&
  !(location.protocol === 'https:' && all.some((one) => one.wanted_voters) &&
    sharesName(node, all));

const interval = 2000;
/** Older data is marked while its refresh is pending. Nodes wait a second for a silent peer. */
const maxAge = 4000;
const tick = 1000;

/** A request that has not timed out yet, although its response is late. */
class Overdue extends Error {}

/**
 * What is known of the cluster. It sends "change" after each look, and before that "signout" if
 * the user has left, or "replaced" if another cluster has responded.
 */
export class Cluster extends EventTarget {
  /** @type {any} what the node says of itself: /status */
  status = null;
  /** @type {NodeHealth[]} */
  nodes = [];
  /** @type {{name: string, operator: boolean, password: boolean} | null} null if unknown */
  user = null;
  freshness = new Freshness();
  /** Whether the user may not read the status or the nodes. */
  restricted = false;
  /** Whether the node has asked for a password, and has not accepted one since. */
  wantsUser = false;
  /** Counts sign-ins and sign-outs, so that a response for one user never reaches the next. */
  #logins = 0;

  get silent() {
    return this.freshness.error instanceof Silence;
  }

  get overdue() {
    return this.freshness.error instanceof Overdue;
  }

  /** Whether to offer an operator's actions. If the role is unknown, the node decides. */
  get operator() {
    return this.user?.operator ?? this.freshness.fetchedAt > 0;
  }

  /**
   * @param {string} name
   * @param {string} password one that the node has accepted
   */
  signIn(name, password) {
    signIn(name, password);
    this.#reset(false);
    this.dispatchEvent(new Event('change'));
    this.look();
  }

  signOut() {
    const hadUser = signedInAs() !== undefined;
    signOut();
    this.#reset(true);
    if (hadUser) {
      this.dispatchEvent(new Event('signout'));
    }
    this.dispatchEvent(new Event('change'));
  }

  /** @param {boolean} wantsUser */
  #reset(wantsUser) {
    this.#logins++;
    Object.assign(this, {
      status: null, nodes: [], user: null, freshness: new Freshness(), restricted: false, wantsUser,
    });
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    repeat(interval, signal, () => this.look(signal));
  }

  /** @param {AbortSignal} [signal] */
  async look(signal) {
    const logins = this.#logins;
    const read = () => Promise.all(['status', 'v1/user', 'v1/nodes'].map((where) =>
      get(where, {}, signal, 5000)
        .catch((error) => (isForbidden(error) ? null : Promise.reject(error)))));
    const timer = setInterval(() => this.#markIfOld(), tick);
    // A single timeout may be the fault of a busy browser or a laptop that has slept.
    const result = await read()
      .catch((error) => (error instanceof Silence && !this.silent ? read() : Promise.reject(error)))
      .then((responses) => ({ responses }), (error) => ({ error }));
    clearInterval(timer);
    if (signal?.aborted || logins !== this.#logins) {
      return;
    }
    if ('responses' in result) {
      this.#accept(result.responses);
    } else if (isUnauthorized(result.error)) {
      this.signOut();
      return;
    } else {
      this.freshness.fail(result.error);
    }
    this.dispatchEvent(new Event('change'));
  }

  #markIfOld() {
    const { freshness } = this;
    if (!freshness.failed && freshness.fetchedAt > 0 && Date.now() - freshness.fetchedAt > maxAge) {
      freshness.fail(new Overdue('The node has not responded yet.'));
    }
    if (freshness.stale) { // the age has changed
      this.dispatchEvent(new Event('change'));
    }
  }

  /** @param {any[]} responses null for each that the user may not read */
  #accept([status, user, list]) {
    const [before, now] = [this.status?.cluster_id, status?.cluster_id];
    Object.assign(this,
      { status, user, nodes: list?.nodes ?? [], restricted: !status || !list, wantsUser: false });
    this.freshness.succeed();
    if (before && before !== now) {
      this.dispatchEvent(new Event('replaced'));
    }
  }
}
