// The scheduled jobs, sorted in the browser, and the overview's warning about those that fail.

import { el } from '../dom.js';
import { matcher } from '../filters.js';
import { count, counted, duration, shortName } from '../format.js';
import { timeText } from '../history.js';
import {
  failuresText, jobPath, jobPattern, jobState, readJobs, recordsFailures, stateLabel,
} from '../jobs.js';
import { split } from '../split.js';
import { compare } from '../table.js';
import { job } from './job.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Job} Job */

const jobsListed = 2000; // of up to 100,000, which are too many to read at each refresh
const failuresCounted = 100;
const failuresNamed = 3;

/** @type {{title: string, value: (row: Job) => string | number, descending?: boolean,
 *   hint?: string}[]} */
const columns = [
  { title: 'Name', value: (row) => row.name },
  { title: 'State', value: (row) => jobState(row).rank },
  { title: 'Failures', value: (row) => row.failures ?? 0, descending: true,
    hint: 'Runs that failed or were lost since the last success' },
  { title: 'Last success', value: (row) => row.last_success_unix_ms },
  { title: 'Last failure', value: (row) => row.last_failure?.at_unix_ms ?? 0, descending: true },
  { title: 'Last skip', value: (row) => row.last_skip?.at_unix_ms ?? 0, descending: true,
    hint: 'When a call last did not run, which is normal with several instances' },
  { title: 'Running for', value: (row) => row.running?.duration_ms ?? -1, descending: true },
];

/**
 * @param {Cluster} cluster
 * @param {URLSearchParams} query
 */
export function jobs(cluster, query) {
  const failing = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  failing.checked = query.has('failing');
  const remark = el('small', {});
  const view = split({
    title: 'Jobs',
    home: '#/jobs',
    search: 'Filter by name',
    filters: [el('label', { class: 'choice' }, failing, 'Failing only'), remark],
    detail: (name, into, signal) => job(cluster, name, into, signal),
    load: async (search, order, cursor, signal) => {
      remark.textContent = recordsFailures(cluster) ? ''
        : 'Failures are not recorded until the upgrade is finalized.';
      const { jobs: rows, complete } = await read(cluster, search, failing.checked, signal);
      const { value } = columns[order.column];
      rows.sort((a, b) => (order.descending ? -1 : 1) * compare(value(a), value(b)) ||
        compare(a.name, b.name));
      return { cursor, rows, next: '', total: complete ? rows.length : Infinity };
    },
    list: {
      label: 'Jobs',
      kind: 'jobs',
      columns: columns.map((column) => ({ ...column, sortable: true })),
      order: { column: 1, descending: false },
      href: (row) => jobPath(row.name),
      cells: (row) => [
        row.name, stateLabel(jobState(row)), row.failures ? count(row.failures) : '',
        row.last_success_unix_ms ? timeText(row.last_success_unix_ms) : 'never',
        row.last_failure ? timeText(row.last_failure.at_unix_ms) : '',
        row.last_skip ? timeText(row.last_skip.at_unix_ms) : '',
        row.running ? duration(row.running.duration_ms) : '',
      ],
      empty: 'No jobs found. A job appears with its first run under a tick or a period.',
      sum: (loaded, total) => `${count(loaded)} shown` +
        (total > loaded ? '. There are more; filter by name to find them.' : ''),
    },
  });
  return { ...view, title: 'Jobs' };
}

/**
 * Reads the matching jobs. If there are too many, the failing ones are read separately, so that
 * healthy ones do not hide them.
 * @param {Cluster} cluster
 * @param {string} search
 * @param {boolean} failing
 * @param {AbortSignal} signal
 */
async function read(cluster, search, failing, signal) {
  const filter = search ? { match: jobPattern(search) } : {};
  const first = await readJobs({ ...filter, failing }, jobsListed, signal);
  const failed = failing || first.complete || !recordsFailures(cluster) ? []
    : (await readJobs({ ...filter, failing: true }, jobsListed, signal)).jobs;
  const matches = matcher(search);
  const byName = new Map([...first.jobs, ...failed].map((one) => [one.name, one]));
  return { ...first, jobs: [...byName.values()].filter(({ name }) => matches(name)) };
}

/**
 * @param {Cluster} cluster
 * @param {AbortSignal} signal
 */
export const loadFailing = async (cluster, signal) => (recordsFailures(cluster)
  ? readJobs({ failing: true }, failuresCounted, signal) : { jobs: [], complete: true });

/**
 * Returns the overview's warning, if a job has failed since its last success.
 * @param {Awaited<ReturnType<typeof loadFailing>> | undefined} failing
 */
export function jobWarning(failing) {
  if (!failing?.jobs.length) {
    return undefined;
  }
  const all = failing.jobs
    .toSorted((a, b) => (b.failures ?? 0) - (a.failures ?? 0) || compare(a.name, b.name));
  // Another instance often repeats a run that has failed once.
  return el('li', { class: (all[0].failures ?? 0) > 1 ? 'bad' : 'warn' },
    !failing.complete && 'At least ', `${counted(all.length, 'job is', 'jobs are')} failing: `,
    all.slice(0, failuresNamed).flatMap((one, i) => [i > 0 && ', ',
      el('a', { href: jobPath(one.name) }, shortName(one.name)), ` (${failuresText(one)})`]),
    all.length > failuresNamed
      ? [' and others. ', el('a', { href: '#/jobs?failing' }, 'Show failing jobs')] : '.');
}
