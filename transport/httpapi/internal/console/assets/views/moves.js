// The moves from Redis, and which service serves each.

import { count } from '../format.js';
import { section, table } from '../table.js';

/**
 * @typedef {object} Move
 * @property {string} move
 * @property {'redis' | 'coordd' | 'unknown'} side
 * @property {string} redis
 * @property {string[]} prefixes
 * @property {string[]} [pending]
 */

const sides = { redis: 'Redis', coordd: 'coordd', unknown: 'Unknown since a restore' };
const prefixesShown = 3;

/** @param {string[]} prefixes */
function summary(prefixes) {
  const more = prefixes.length - prefixesShown;
  const shortest = prefixes.toSorted((a, b) => a.length - b.length).slice(0, prefixesShown);
  return (shortest.join(' ') || '–') + (more > 0 ? ` and ${count(more)} more` : '');
}

/**
 * Returns nothing for a cluster without moves.
 * @param {import('../polled.js').Polled<{moves: Move[]}>} source
 */
export function moveList({ value, freshness }) {
  const title = 'Moves from Redis';
  const rows = (value?.moves ?? []).map(({ move, side, redis, prefixes, pending = [] }) =>
    ({ key: move, cells: [move, sides[side], redis, summary(prefixes), summary(pending)] }));
  return rows.length > 0 && section('h2', title, freshness.note(),
    table(title, ['Move', 'Served by', 'Redis', 'Prefixes', 'Added, still in Redis'], rows));
}
