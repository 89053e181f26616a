// The last events of the cluster, read in pages. If there are too many to read, some are
// left out.

import { explain, get, Refusal } from './api.js';
import { plain } from './format.js';
import { repeat } from './repeat.js';

/**
 * @typedef {object} Event a change, as /v1/events tells it
 * @property {string} position
 * @property {number} at_ms
 * @property {string} type
 * @property {string} name
 * @property {string} token
 * @property {string} mode empty for Redis values
 * @property {string} session
 * @property {string} holder
 * @property {string} reason
 * @property {string} actor
 * @property {string} why
 */

const kept = 2000;
const pageSize = 1000;
const pause = 1000;
const enough = 300; // events to start with
const maxProbes = 12;
const pagesAtOnce = 4;

/** It sends "change" when there are new events, and when reading fails or resumes. */
export class Feed extends EventTarget {
  /** @type {Event[]} newest first */
  events = [];
  /** Whether some were left out. */
  gaps = false;
  after = '';
  /** Why events cannot be read at the moment, or empty. */
  trouble = '';

  /**
   * @param {Record<string, string | boolean>} filter of /v1/events
   * @param {AbortSignal} signal
   */
  constructor(filter, signal) {
    super();
    this.filter = filter;
    this.signal = signal;
    repeat(pause, signal, () => this.read());
  }

  async read() {
    let trouble = '';
    try {
      if (this.after === '') {
        await this.begin();
      }
      for (let i = 1; await this.readPage(); i++) {
        if (i === pagesAtOnce) {
          this.after = '$'; // the next page is empty, and says where to go on
          this.gaps = true;
        }
      }
    } catch (error) {
      if (error instanceof Refusal && error.code === 'too_old') {
        this.after = error.details.oldest ?? '$';
        this.gaps = this.events.length > 0;
      } else { // the next attempt continues at the same position
        trouble = `Events are paused, and the console is reconnecting. ${explain(error)}`;
      }
    }
    if (trouble !== this.trouble && !this.signal.aborted) {
      this.trouble = trouble;
      this.dispatchEvent(new CustomEvent('change'));
    }
  }

  /**
   * Reads the most recent events. The API only reads forward, so this searches for a position after
   * which there are enough events, but less than a page.
   */
  async begin() {
    let { applied_index: late } = await get('status', {}, this.signal);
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
    return get('v1/events', { ...this.filter, after, count: pageSize }, this.signal);
  }

  /** @param {{position: string, events: Event[]}} page */
  take(page) {
    this.after = page.position;
    if (page.events.length > 0) {
      page.events.reverse();
      this.events = page.events.concat(this.events).slice(0, kept);
      this.dispatchEvent(new CustomEvent('change'));
    }
    return page.events.length === pageSize;
  }
}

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

/**
 * A short label for what happened.
 * @param {Event} event
 */
export const eventWord = (event) => (isLoss(event) && event.type === 'ended'
  ? losses[event.reason] ?? 'Lost' : types[event.type] ?? plain(event.type));

/**
 * The holder in an event. For a Redis collection, events contain only its type.
 * @param {Event} event
 */
export const eventHolder = ({ holder, mode }) =>
  (mode === '' && /^a (hash|z?set|list)$/.test(holder)
    ? `Redis ${holder.slice(2)}` : plain(holder));
