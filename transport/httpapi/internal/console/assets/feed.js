// The last events of the cluster, read in pages. If there are too many to read, some are
// left out.

import { get, Refusal } from './api.js';
import { literalPart, matcher } from './filters.js';
import { plain } from './format.js';
import { Freshness } from './freshness.js';
import { repeat } from './repeat.js';

/**
 * @typedef {object} Event a change, as /v1/events tells it
 * @property {string} position
 * @property {number} [at_unix_ms] missing if the node does not know the time of day
 * @property {string} type
 * @property {string} name
 * @property {string} token
 * @property {string} mode empty for Redis values
 * @property {string} session
 * @property {string} waiter
 * @property {string} owner
 * @property {string} holder
 * @property {string} reason
 * @property {string} actor
 * @property {string} why
 * @property {number} [partition]
 */

const kept = 2000;
const pageSize = 1000;
const pause = 1000;
const enough = 300; // events to start with
const maxProbes = 12;
const pagesAtOnce = 4;

/** It sends "change" when there are new events, while reading fails, and when it resumes. */
export class Feed extends EventTarget {
  /** @type {Event[]} newest first */
  events = [];
  /** Why some were left out, or empty. */
  gaps = '';
  after = '';
  freshness = new Freshness();

  /**
   * @param {{search?: string, lost: boolean}} filter
   * @param {AbortSignal} signal
   */
  constructor({ search = '', lost }, signal) {
    super();
    this.lost = lost;
    /** The node's filter. It is less exact than matches, but leaves fewer events to read. */
    this.contains = literalPart(search);
    this.matches = matcher(search);
    this.signal = signal;
    repeat(pause, signal, () => this.read());
  }

  async read() {
    const { failed } = this.freshness;
    const { gaps } = this;
    try {
      if (this.after === '') {
        await this.begin();
      }
      for (let i = 1; await this.readPage(); i++) {
        if (i === pagesAtOnce) {
          this.after = '$'; // the next page is empty, and says where to go on
          this.gaps = 'Some events were skipped because there are too many. Filter by name.';
        }
      }
      this.freshness.succeed();
    } catch (error) {
      if (error instanceof Refusal && error.code === 'too_old') {
        this.after = error.details.oldest ?? '$';
        this.gaps = this.events.length > 0
          ? 'Some events may be missing, because the node does not have them.' : '';
      } else { // the next attempt continues at the same position
        this.freshness.fail(error);
      }
    }
    if ((failed || this.freshness.failed || gaps !== this.gaps) && !this.signal.aborted) {
      this.dispatchEvent(new CustomEvent('change'));
    }
  }

  /**
   * Reads the most recent events. The API only reads forward, so this searches for a position after
   * which there are enough events, but less than a page.
   */
  async begin() {
    let late = parseInt((await this.ask('$')).position);
    let early = 0;
    let best = { position: '$', events: [] };
    for (let i = 0; i < maxProbes && best.events.length < enough; i++) {
      const index = i === 0 ? 0 : Math.ceil((early + late) / 2);
      const page = await this.ask(`${index}-0`).catch((error) => {
        if (error instanceof Refusal && error.code === 'too_old') {
          return this.ask(error.details.oldest);
        }
        throw error;
      });
      if (page.events.length === pageSize) {
        early = parseInt(page.events[0].position);
      } else {
        [best, late] = [page, index];
      }
      if (late - early <= 1) {
        break;
      }
    }
    this.take(best);
  }

  /** Reads one page, and reports whether there may be more. */
  async readPage() {
    return this.take(await this.ask(this.after));
  }

  /** @param {string} after */
  ask(after) {
    const { lost, contains } = this;
    return get('v1/events',
      { lost, ...(contains && { contains }), after, count: pageSize }, this.signal);
  }

  /** @param {{position: string, events: Event[]}} page */
  take(page) {
    this.after = page.position;
    const matching = page.events.filter(({ name }) => this.matches(name));
    if (matching.length > 0) {
      this.events = matching.reverse().concat(this.events).slice(0, kept);
      this.dispatchEvent(new CustomEvent('change'));
    }
    return page.events.length === pageSize;
  }
}

const poolReasonsVersion = 17; // the machine version from which a pool's changes have a reason

/**
 * Omits the events that only announce a pool's next version, as each step of a hand-over does.
 * Until the upgrade is finalized, a pool's creation and an operator's changes look the same, so
 * all are kept.
 * @param {Event[]} events
 * @param {import('./cluster.js').Cluster} cluster
 */
export const withoutSteps = (events, { status }) => (status?.machine_version >= poolReasonsVersion
  ? events.filter(({ type, reason }) => type !== 'pool_changed' || reason !== '') : events);

const given = ['released', 'closed', 'cancelled', 'transferred', 'deleted', 'overwritten'];

/**
 * Whether a hold ended without a release.
 * @param {Event} event
 */
export const isLoss = (event) => event.type === 'session_killed' ||
  event.type === 'ended' && !given.includes(event.reason);

/** @type {Record<string, string>} */
const types = {
  began: 'Acquired', ended: 'Released', queued: 'Queued', waiter_granted: 'Granted to waiter',
  waiter_gone: 'Left the queue', reserved: 'Reserved', vacant: 'Free',
  described: 'Metadata changed', lost: 'Holder notified', acknowledged: 'Loss acknowledged',
  session_ended: 'Session ended', session_killed: 'Session killed', pool_changed: 'Pool changed',
  pool_worker: 'Worker changed',
};

/** @type {Record<string, string>} */
const losses = { expired: 'Expired', session_ended: 'Expired', forced: 'Force-unlocked' };

/** @type {Record<string, Record<string, string>>} by type and reason */
const poolWords = {
  pool_changed: { created: 'Pool created', altered: 'Settings changed', deleted: 'Pool deleted' },
  pool_partition: {
    parked: 'Partition parked', resumed: 'Partition resumed', pinned: 'Partition pinned',
    unpinned: 'Partition unpinned',
  },
  pool_worker: {
    joined: 'Worker joined', left: 'Worker left', lost: 'Worker lost',
    unhealthy: 'Worker unhealthy', restarts: 'Worker restarting', evicting: 'Worker being evicted',
    evicted: 'Worker evicted', expired: 'Worker did not return', taken_over: 'Worker taken over',
  },
};

/**
 * The label of a pool's event, which includes its reason. It is undefined for other events.
 * @param {Event} event
 * @returns {string | undefined}
 */
export const poolWord = ({ type, reason }) => poolWords[type]?.[reason];

/**
 * A short label for what happened.
 * @param {Event} event
 */
export const eventWord = (event) => (isLoss(event) && event.type === 'ended'
  ? losses[event.reason] ?? 'Lost' : poolWord(event) ?? types[event.type] ?? plain(event.type));

/**
 * The holder or waiter in an event. For a Redis collection, events contain only its type.
 * @param {Event} event
 */
export function eventHolder({ holder, mode, session, owner, waiter }) {
  if (mode === '') {
    return /^a (hash|z?set|list)$/.test(holder) ? `Redis ${holder.slice(2)}` : plain(holder);
  }
  // Events of a queue have no holder, and that of the others lacks an owner without a session.
  return plain([session ? `session ${session}` : waiter && `lock ${waiter}`,
    owner && `owner ${owner}`].filter(Boolean).join(' '));
}
