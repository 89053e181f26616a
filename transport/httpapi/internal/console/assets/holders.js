// Labels for locks and the clients that hold them.

import { began, now, unixNow } from './clock.js';
import { el } from './dom.js';
import { count, duration, nameText, plain, shortID } from './format.js';

/** @typedef {import('./types.js').Lock} Lock */
/** @typedef {import('./types.js').Origin} Origin */
/** @typedef {import('./types.js').Party} Party */
/** @typedef {import('./types.js').TopLock} TopLock */

/** @type {Record<string, string>} */
const kinds = {
  exclusive: 'Lock', shared: 'Shared lock', semaphore: 'Semaphore', multi: 'Multi-lock',
  string: 'Redis key', hash: 'Redis hash', set: 'Redis set', zset: 'Sorted set',
  list: 'Redis list', reserved: 'Reserved', free: 'Free',
};

/**
 * Redisson names the holder of a lock by its client's UUID and the number of its thread.
 * @param {string} field
 */
export const isRedissonField = (field) => /^[0-9a-f]{8}-[0-9a-f-]{27}:-?\d+(:write)?$/.test(field);

/**
 * @param {string} kind
 * @param {string} [member] one that is typical of a collection
 */
export const kindText = (kind, member = '') =>
  (kind === 'hash' && isRedissonField(member) ? 'Redisson lock' : kinds[kind] ?? plain(kind));

/** @param {Lock} info */
export const redissonFields = (info) =>
  info.members.filter(({ member }) => info.type === 'hash' && isRedissonField(member));

/**
 * Without a session, the owner is a label, which says more than an address that clients may share.
 * @param {Pick<Party, 'client' | 'session' | 'owner' | 'waiter' | 'origin'>} party
 */
export function partyName({ client, session, owner, waiter, origin }) {
  const name = client || origin?.name ||
    (session ? `session ${session}` : owner || origin?.address || `hold ${waiter}`);
  return plain(owner && owner !== name ? `${name} (${owner})` : name);
}

/**
 * The best name for the first holder of a row, and how many more there are.
 * @param {TopLock} row
 */
export function holderText(row) {
  if (row.holders_total === 0) {
    return row.kind === 'free' ? 'Currently free' : '–';
  }
  if (row.kind === 'list') {
    return plain(row.origin?.name || '–');
  }
  const name = plain((row.session ? row.holder : row.owner) || row.origin?.name || row.holder ||
    (row.session ? `Session ${row.session}` : 'Unnamed client'));
  return row.holders_total > 1 ? `${name} and ${count(row.holders_total - 1)} more` : name;
}

/** @param {Parameters<typeof began>[0]} row */
export const elapsed = (row) => seconds(unixNow() - began(row));

/** @param {number} deadline a replicated instant, or 0 for none */
export const remaining = (deadline) => (deadline ? seconds(deadline - now()) : 'never');

/** @param {number} ms */
export const seconds = (ms) => (ms < 1000 ? '<\u00a01\u00a0s' : duration(ms));

/** @param {TopLock} row */
export function heldFor(row) {
  if (row.holders_total === 0) {
    return '–';
  }
  return row.since_ms ? elapsed(row) : 'unknown';
}

/** @param {string} name */
export const lockPath = (name) => `#/locks/${encodeURIComponent(name)}`;

/** @param {string} name */
export const lockLink = (name) => (name === '' ? el('em', {}, nameText(name))
  : el('a', { href: lockPath(name), class: 'name' }, nameText(name)));

/**
 * @param {Origin | undefined} origin
 * @returns {[string, string][]} pairs for a list of facts
 */
export function originFacts(origin) {
  return !origin ? [] : [
    ['Client name', plain(origin.name)], ['User', plain(origin.user)],
    ['Address', plain(origin.address)], ['Library', plain(origin.library)],
    ['Via node', shortID(origin.node_id)],
  ];
}

/**
 * The cells of the columns User and Address.
 * @param {Origin | undefined} origin
 */
export const originCells = (origin) => [plain(origin?.user || '–'), plain(origin?.address || '–')];

/**
 * Explains why a client is not shown.
 * @param {string[]} missing IDs of the nodes that did not report
 */
export const unknownOrigin = (missing) => (missing.length > 0
  ? `The client is unknown. It may have connected through ${missing.map(shortID).join(' or ')}, ` +
    'which did not report.'
  : 'The client is unknown: the node that served it has restarted, or your user may not see it.');
