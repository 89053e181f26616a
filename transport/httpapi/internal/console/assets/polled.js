// A response that is fetched again and again. The last good one stays when a request fails.

import { explain } from './api.js';
import { repeatCostly } from './repeat.js';

/** @template T */
export class Polled {
  /** @type {T | undefined} */
  value;
  /** Why the last request failed, or empty. */
  trouble = '';
  #requests = 0;

  /**
   * @param {number} pause in milliseconds
   * @param {AbortSignal} signal
   * @param {() => Promise<T>} load
   * @param {() => void} changed is called after each request
   */
  constructor(pause, signal, load, changed) {
    this.signal = signal;
    this.load = load;
    this.changed = changed;
    repeatCostly(pause, signal, () => this.refresh());
  }

  async refresh() {
    const request = ++this.#requests;
    const result = await this.load().then((value) => ({ value, trouble: '' }),
      (error) => ({ trouble: explain(error) }));
    if (request === this.#requests && !this.signal.aborted) {
      Object.assign(this, result);
      this.changed();
    }
  }
}
