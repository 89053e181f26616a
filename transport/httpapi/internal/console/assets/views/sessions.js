// The sessions of clients, sorted and filtered in the browser.

import { get } from '../api.js';
import { heard } from '../clock.js';
import { el } from '../dom.js';
import { matcher, pattern } from '../filters.js';
import { count, duration } from '../format.js';
import { originCells, remaining } from '../holders.js';
import { split } from '../split.js';
import { compare } from '../table.js';
import { memberships, session } from './session.js';

/** @typedef {import('../types.js').Session & {partitions?: number}} Row */

const pageSize = 1000;
const maxPages = 5;
const maxPatternBytes = 256; // the limit of SESSION.LIST

/** @param {Row} row */
const nameOf = (row) => row.client || row.origin?.name || `Session ${row.session}`;

/** @type {{title: string, value: (row: Row) => string | number, descending?: boolean}[]} */
const columns = [
  { title: 'Client', value: nameOf },
  { title: 'Session', value: (row) => row.session },
  { title: 'User', value: (row) => row.origin?.user ?? '' },
  { title: 'Address', value: (row) => row.origin?.address ?? '' },
  { title: 'Locks', value: (row) => row.holds_total, descending: true },
  { title: 'Waiting', value: (row) => row.waits_total, descending: true },
  { title: 'Partitions', value: (row) => row.partitions ?? -1, descending: true },
  { title: 'Expires in', value: (row) => row.deadline_ms },
  { title: 'TTL', value: (row) => row.ttl_ms },
];

/** @param {import('../cluster.js').Cluster} cluster */
export function sessions(cluster) {
  const view = split({
    title: 'Sessions',
    home: '#/sessions',
    search: 'Filter by client, user or address',
    detail: (id, into, signal) => session(cluster, id, into, signal),
    load,
    list: {
      label: 'Sessions',
      kind: 'sessions',
      columns: columns.map((column) => ({ ...column, sortable: true })),
      order: { column: 0, descending: false },
      href: (row) => `#/sessions/${row.session}`,
      cells: (row) => [nameOf(row), row.session, ...originCells(row.origin),
        count(row.holds_total), row.waits_total > 0 ? count(row.waits_total) : '',
        row.partitions === undefined ? '' : count(row.partitions),
        row.killed ? el('strong', { class: 'state bad', title: 'An operator has ended it' },
          'Ending') : remaining(row.deadline_ms),
        duration(row.ttl_ms)],
      empty: 'No sessions found.',
      sum: (loaded, total) => `${count(loaded)} shown` +
        (total > loaded ? '. There are more; filter by client name to find them.' : ''),
    },
  });
  return { ...view, title: 'Sessions' };
}

/**
 * @param {string} search
 * @param {import('../table.js').Order} order
 * @param {string} cursor
 * @param {AbortSignal} signal
 * @returns {Promise<import('../pages.js').Page<Row>>}
 */
async function load(search, order, cursor, signal) {
  let { rows, complete } = await read({}, signal);
  if (search !== '' && !complete) {
    // For the node, ? is one byte, and a character may have more.
    const match = pattern(search.replaceAll('?', '?*'), maxPatternBytes);
    ({ rows, complete } = await read({ match }, signal));
  }
  const matches = matcher(search);
  rows = rows.filter((row) =>
    columns.slice(0, 4).some(({ value }) => matches(String(value(row)))));
  const workers = Map.groupBy(await memberships(signal), (worker) => worker.session);
  for (const row of rows) {
    row.partitions = workers.get(row.session)?.reduce((sum, { owned }) => sum + owned, 0);
  }
  const { value } = columns[order.column];
  rows.sort((a, b) => (order.descending ? -1 : 1) * compare(value(a), value(b)));
  return { cursor, rows, next: '', total: complete ? rows.length : Infinity };
}

/**
 * @param {{match?: string}} filter
 * @param {AbortSignal} signal
 */
async function read(filter, signal) {
  /** @type {Row[]} */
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
