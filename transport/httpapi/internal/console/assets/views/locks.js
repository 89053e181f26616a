// All locks and Redis keys, sorted and filtered by the node.

import { get } from '../api.js';
import { heard } from '../clock.js';
import { el } from '../dom.js';
import { pattern } from '../filters.js';
import { count, databases } from '../format.js';
import { heldFor, holderText, kindText, lockPath, originCells, remaining } from '../holders.js';
import { split } from '../split.js';
import { lock } from './lock.js';

const pageSize = 500;
const maxPatternBytes = 512; // the limit of LOCK.TOP

/** by is the node's name for the order. A reversed one lists the longest time first. */
const columns = [
  { title: 'Name', by: 'name' },
  { title: 'Type', by: 'kind' },
  { title: 'Holder' },
  { title: 'User' },
  { title: 'Address' },
  { title: 'Held for', by: 'since', reversed: true, descending: true },
  { title: 'Expires in', by: 'deadline' },
  { title: 'Waiters', by: 'queued', descending: true },
  { title: 'Conflicts', by: 'conflicts', descending: true,
    hint: 'Attempts in the last five minutes that found the lock held' },
];

const kinds = {
  '': 'All types', native: 'Native locks', semaphore: 'Semaphores', shared: 'Shared locks',
  redis: 'All Redis keys', string: 'Redis strings', hash: 'Redis hashes',
};

/**
 * Reads a page of /v1/top.
 * @param {Record<string, string | number | boolean>} query
 * @param {AbortSignal} signal
 * @returns {Promise<import('../types.js').TopPage>}
 */
export async function top(query, signal) {
  const page = await get('v1/top', query, signal);
  heard(page);
  return page;
}

/**
 * Returns a sentence about the keys that a page of /v1/top does not cover, if there are any.
 * @param {import('../types.js').TopPage | undefined} page
 */
export const omitted = (page) => (page?.other_databases.length
  ? `Keys in ${databases(page.other_databases)} are not shown; use coordd cli -n.` : '');

/**
 * @param {import('../cluster.js').Cluster} cluster
 * @param {URLSearchParams} query
 */
export function locks(cluster, query) {
  const contended = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  contended.checked = query.has('contended') || query.has('queued');
  const kind = /** @type {HTMLSelectElement} */ (el('select', { 'aria-label': 'Type' },
    Object.entries(kinds).map(([value, label]) => el('option', { value }, label))));
  const first = contended.checked ? 'conflicts' : 'since';
  const elsewhere = el('small', {});
  const view = split({
    title: 'Locks',
    home: '#/locks',
    search: 'Filter by name',
    filters: [kind, el('label', { class: 'choice' }, contended, 'Contended only'), elsewhere],
    detail: (name, into, signal) => lock(cluster, name, into, signal),
    load: async (search, order, cursor, signal) => {
      const { by = 'name', reversed = false } = columns[order.column];
      const utf8 = search.includes('?');
      const page = await top({
        by, desc: order.descending !== reversed, contended: contended.checked, cursor,
        count: pageSize, ...(search && { match: pattern(search, maxPatternBytes) }),
        ...(utf8 && { utf8 }), ...(kind.value && { kind: kind.value }),
      }, signal);
      elsewhere.textContent = omitted(page);
      return { cursor, rows: page.locks, next: page.cursor, total: page.total };
    },
    list: {
      label: 'Locks',
      kind: 'locks',
      columns: columns.map((column) => ({ ...column, sortable: column.by !== undefined })),
      order: { column: columns.findIndex(({ by }) => by === first), descending: true },
      href: (row) => lockPath(row.name),
      cells: (row) => [
        row.name, kindText(row.kind, row.holder), holderText(row),
        ...originCells(row.origin), heldFor(row),
        row.kind === 'free' ? '–' : remaining(row.deadline_ms),
        row.queued > 0 ? count(row.queued) : '', row.conflicts > 0 ? count(row.conflicts) : '',
      ],
      empty: 'No locks or keys found in database 0.',
      sum: (loaded, total) => (loaded >= total ? `${count(loaded)} shown`
        : `${count(loaded)} of ${count(total)} shown. Scroll to load more.`),
    },
  });
  return { ...view, title: 'Locks' };
}
