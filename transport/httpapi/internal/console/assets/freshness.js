// Whether data that is fetched repeatedly is current, and what to show if it is not.

import { explain, isForbidden } from './api.js';
import { el } from './dom.js';
import { duration } from './format.js';

export class Freshness {
  /** When the data was fetched, in Unix milliseconds; 0 if there is none. */
  fetchedAt = 0;
  /** @type {unknown} why the last request failed; null if it succeeded */
  error = null;

  succeed() {
    this.fetchedAt = Date.now();
    this.error = null;
  }

  /** @param {unknown} error */
  fail(error) {
    this.error = error;
  }

  get failed() {
    return this.error !== null;
  }

  /** Whether the user may not read the data, which is no fault of the cluster. */
  get forbidden() {
    return isForbidden(this.error);
  }

  /** Whether there is data that could not be refreshed. */
  get stale() {
    return this.failed && this.fetchedAt > 0;
  }

  /** The failure and the age of the data, or empty. */
  get text() {
    const age = this.stale
      ? ` The data shown is ${duration(Date.now() - this.fetchedAt)} old.` : '';
    return this.failed ? explain(this.error) + age : '';
  }

  /** A paragraph with the text. While the data is old, the elements after it are dimmed. */
  note() {
    const kind = this.stale ? 'failure before-stale' : this.forbidden ? 'sum' : 'failure';
    return el('p', { class: kind, role: 'status' }, this.text);
  }
}
