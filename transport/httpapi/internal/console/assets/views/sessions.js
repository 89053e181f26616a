// The sessions of clients, sorted and filtered in the browser.

import { el } from '../dom.js';
import { matcher, pattern } from '../filters.js';
import { count, duration, plain } from '../format.js';
import { originCells, remaining } from '../holders.js';
import { listSessions, readSessions } from '../sessions.js';
import { split } from '../split.js';
import { compare } from '../table.js';
import { memberships, session } from './session.js';

/** @typedef {import('../types.js').Session & {partitions?: number, workers?: string}} Row */

const maxPatternBytes = 256; // the limit of SESSION.LIST

/** @param {Row} row */
const nameOf = (row) => row.client || row.origin?.name || `Session ${row.session}`;

/** @type {{title: string, value: (row: Row) => string | number, descending?: boolean}[]} */
const columns = [
  { title: 'Client', value: nameOf },
  { title: 'Worker', value: (row) => row.workers ?? '' },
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
    search: 'Filter by client, worker, user or address',
    detail: (id, into, signal) => session(cluster, id, into, signal),
    load,
    list: {
      label: 'Sessions',
      kind: 'sessions',
      columns: columns.map((column) => ({ ...column, sortable: true })),
      order: { column: 0, descending: false },
      href: (row) => `#/sessions/${row.session}`,
      cells: (row) => [nameOf(row), plain(row.workers ?? ''), row.session,
        ...originCells(row.origin), count(row.holds_total),
        row.waits_total > 0 ? count(row.waits_total) : '',
        row.partitions === undefined ? '' : count(row.partitions),
        row.killed ? el('strong', { class: 'state bad', title: 'An operator has ended it' },
          'Ending') : remaining(row.deadline_ms),
        duration(row.ttl_ms)],
      empty: 'No sessions found.',
      sum: (loaded, total) => `${count(loaded)} shown` +
        (total > loaded ? '. There are more; filter by client or worker to find them.' : ''),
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
  const matches = matcher(search);
  const members = await memberships(signal);
  let { rows, complete } = await listSessions({}, signal);
  if (search !== '' && !complete) {
    // For the node, ? is one byte, and a character may have more.
    const match = pattern(search.replaceAll('?', '?*'), maxPatternBytes);
    const named = await listSessions({ match }, signal);
    // The node matches only the names of clients.
    const ofWorkers = await readSessions(
      members.filter(({ worker }) => matches(worker)).map((one) => one.session), signal);
    rows = [...new Map([...named.rows, ...ofWorkers.rows].map((row) => [row.session, row]))
      .values()];
    complete = named.complete && ofWorkers.complete;
  }
  const bySession = Map.groupBy(members, (worker) => worker.session);
  /** @type {Row[]} */
  const found = rows.map((row) => {
    const own = bySession.get(row.session);
    return {
      ...row, partitions: own?.reduce((sum, { owned }) => sum + owned, 0),
      workers: [...new Set(own?.map(({ worker }) => worker))].join(', '),
    };
  }).filter((row) => columns.slice(0, 5).some(({ value }) => matches(String(value(row)))));
  const { value } = columns[order.column];
  found.sort((a, b) => (order.descending ? -1 : 1) * compare(value(a), value(b)));
  return { cursor, rows: found, next: '', total: complete ? found.length : Infinity };
}
