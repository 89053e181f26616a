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
