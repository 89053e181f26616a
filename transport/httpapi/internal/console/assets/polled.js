// A response that is fetched again and again. The last good one stays when a request fails.

import { Freshness } from './freshness.js';
import { repeatCostly } from './repeat.js';

/** @template T */
export class Polled {
  /** @type {T | undefined} */
  value;
  freshness = new Freshness();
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

  /** The response, unless it could not be refreshed. */
  get current() {
    return this.freshness.failed ? undefined : this.value;
  }

  async refresh() {
    const request = ++this.#requests;
    const result = await this.load().then((value) => ({ value }), (error) => ({ error }));
    if (request === this.#requests && !this.signal.aborted) {
      if ('value' in result) {
        this.value = result.value;
        this.freshness.succeed();
      } else {
        this.freshness.fail(result.error);
      }
      this.changed();
    }
  }
}
