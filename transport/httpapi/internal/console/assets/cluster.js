// Watches the nodes of the cluster through the one that served the page.

import { get, Refusal, Silence } from './api.js';
import { heard } from './clock.js';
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

/** What is known of the cluster. It sends "change" after each look. */
export class Cluster extends EventTarget {
  /** @type {any} what the node says of itself: /status */
  status = null;
  /** @type {NodeHealth[]} */
  nodes = [];
  /** @type {{name: string, operator: boolean, password: boolean} | null} */
  user = null;
  /** When the node answered last, as a Date's number; 0 for never. */
  answeredAt = 0;
  /** @type {unknown} why the last look failed; null when it did not */
  trouble = null;

  /** Whether the node wants to know who asks. */
  get wantsUser() {
    return this.trouble instanceof Refusal && this.trouble.status === 401;
  }

  get silent() {
    return this.trouble instanceof Silence;
  }

  /** Whether the user may end what others hold. */
  get operator() {
    return this.user?.operator === true;
  }

  /** @param {AbortSignal} signal */
  watch(signal) {
    repeat(interval, signal, () => this.look(signal));
  }

  /** @param {AbortSignal} [signal] */
  async look(signal) {
    try {
      const read = () => Promise.all(['status', 'v1/user', 'v1/nodes']
        .map((where) => get(where, {}, signal, 5000)));
      // A single timeout may be the fault of a busy browser or a laptop that has slept.
      const [status, user, { nodes }] = await read().catch((error) =>
        (error instanceof Silence && !this.silent ? read() : Promise.reject(error)));
      heard(status.now_ms, false);
      Object.assign(this, { status, user, nodes, trouble: null, answeredAt: Date.now() });
    } catch (error) {
      this.trouble = error;
      if (this.wantsUser) {
        this.user = null;
      }
    }
    if (!signal?.aborted) {
      this.dispatchEvent(new Event('change'));
    }
  }
}
