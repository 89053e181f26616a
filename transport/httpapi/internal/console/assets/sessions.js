// Reads sessions, with a limited number of requests.

import { get, path, Refusal } from './api.js';
import { heard } from './clock.js';

/** @typedef {import('./types.js').Session} Session */

const pageSize = 1000;
const maxPages = 5;
const maxSingleReads = 20;

/**
 * Reads the first pages of the list.
 * @param {{match?: string}} filter
 * @param {AbortSignal} signal
 */
export async function listSessions(filter, signal) {
  /** @type {Session[]} */
  const rows = [];
  let cursor = '';
  for (let i = 0; i === 0 || cursor !== '' && i < maxPages; i++) {
    const page = await get('v1/sessions',
      { ...filter, count: pageSize, cursor, origins: true }, signal);
    heard(page);
    rows.push(...page.sessions);
    ({ cursor } = page);
  }
  return { rows, complete: cursor === '' };
}

/**
 * Reads the sessions with these IDs that still exist. If there are many, it looks for them in the
 * list, and may not find all.
 * @param {string[]} ids which may be empty or repeated
 * @param {AbortSignal} signal
 * @returns {Promise<{rows: Session[], complete: boolean}>}
 */
export async function readSessions(ids, signal) {
  const wanted = new Set(ids.filter(Boolean));
  if (wanted.size > maxSingleReads) {
    const { rows, complete } = await listSessions({}, signal);
    return { rows: rows.filter(({ session }) => wanted.has(session)), complete };
  }
  const rows = await Promise.all([...wanted].map((id) =>
    get(path`sessions/${id}`, { origins: true }, signal).catch((error) =>
      (error instanceof Refusal && error.code === 'no_session' ? [] : Promise.reject(error)))));
  return { rows: rows.flat(), complete: true };
}

/**
 * Finds out which of some sessions an operator has ended. It reads a few at a time, in turns, and
 * in the background, so that a slow or failed request does not hold up the page.
 */
export class KilledSessions {
  /** @type {Map<string, string>} the reason or '' by ID, the least recently requested first */
  #reasons = new Map();
  #reading = false;

  /**
   * Returns the operator's reason. It is empty if the session is not known to be ended.
   * @param {string} id
   */
  reason(id) {
    return this.#reasons.get(id) ?? '';
  }

  /**
   * Reads the next of these sessions, and forgets all others. It never fails.
   * @param {string[]} ids which may be empty or repeated
   * @param {AbortSignal} signal
   */
  async refresh(ids, signal) {
    if (this.#reading) {
      return;
    }
    this.#reading = true;
    const wanted = new Set(ids.filter(Boolean));
    const added = [...wanted].filter((id) => !this.#reasons.has(id));
    const known = [...this.#reasons.keys()].filter((id) => wanted.has(id));
    this.#reasons = new Map([...added, ...known].map((id) => [id, this.reason(id)]));
    for (const id of [...this.#reasons.keys()].slice(0, maxSingleReads)) {
      const session = await get(path`sessions/${id}`, {}, signal).catch(() => undefined);
      const reason = session?.killed ?? this.reason(id);
      this.#reasons.delete(id);
      this.#reasons.set(id, reason);
    }
    this.#reading = false;
  }
}
