// Reads the list of jobs, and describes jobs and their runs.

import { get } from './api.js';
import { el } from './dom.js';
import { literal, pattern } from './filters.js';
import { counted, duration, plain } from './format.js';

/** @typedef {import('./types.js').Job} Job */

const pageSize = 1000;
const maxPatternBytes = 512; // the limit of JOB.LIST
const firstVersion = 17; // the machine version from which the cluster records failures

/**
 * Reads jobs until it has enough. A page can be empty although more follow.
 * @param {{match?: string, failing?: boolean}} filter
 * @param {number} enough
 * @param {AbortSignal} [signal]
 */
export async function readJobs(filter, enough, signal) {
  /** @type {Job[]} */
  const jobs = [];
  let cursor = '';
  do {
    const count = Math.min(pageSize, enough - jobs.length);
    const page = await get('v1/jobs', { ...filter, count, cursor }, signal);
    jobs.push(...page.jobs);
    ({ cursor } = page);
  } while (cursor !== '' && jobs.length < enough);
  return { jobs, complete: cursor === '' };
}

/**
 * Returns a pattern that selects at least the names that pass a filter.
 * @param {string} search
 */
export const jobPattern = (search) =>
  pattern(search.replaceAll('?', '?*'), maxPatternBytes); // for the node, ? is one byte

/**
 * @param {string} name
 * @param {AbortSignal} [signal]
 */
export async function readJob(name, signal) {
  const fits = new TextEncoder().encode(literal(name)).length <= maxPatternBytes;
  const match = fits ? literal(name) : jobPattern(name);
  return (await readJobs({ match }, Infinity, signal)).jobs.find((job) => job.name === name);
}

/**
 * Whether failing jobs can be requested. If the user may not read the status, the node decides.
 * @param {import('./cluster.js').Cluster} cluster
 */
export const recordsFailures = ({ status }) =>
  (status?.machine_version ?? firstVersion) >= firstVersion;

/** @param {string} name */
export const jobPath = (name) => `#/jobs/${encodeURIComponent(name)}`;

/**
 * Returns how a job is doing. A lower rank is worse. A run in progress does not hide the failures
 * before it.
 * @param {Job} job
 */
export function jobState({ failures, running, last_skip: skip, last_success_unix_ms: success }) {
  if (failures) {
    return { rank: -failures, level: 'bad', text: 'Failing' };
  }
  if (skip?.reason === 'no_room' && skip.at_unix_ms > success) {
    return { rank: 1, level: 'bad', text: 'Refused' };
  }
  if (running) {
    return { rank: 2, level: '', text: 'Running' };
  }
  return failures === undefined || !success ? { rank: 3, level: '', text: 'Unknown' }
    : { rank: 4, level: 'good', text: 'Succeeded' };
}

/** @param {{level: string, text: string}} state */
export const stateLabel = ({ level, text }) =>
  el(level === 'bad' ? 'strong' : 'span', { class: `state ${level}` }, text);

/** @type {Record<string, {level: string, text: string}>} */
const outcomes = {
  succeeded: { level: 'good', text: 'Succeeded' },
  failed: { level: 'bad', text: 'Failed' },
  lost: { level: 'bad', text: 'Lost' },
};

/** @param {string} outcome of a run */
export const outcomeOf = (outcome) => outcomes[outcome] ?? { level: '', text: plain(outcome) };

/**
 * A run's tick, or else its period. It is empty for a hold that is not a run.
 * @param {{tick?: string, period_ms?: number}} run
 */
export const tickText = ({ tick, period_ms: period }) =>
  (tick ? plain(tick) : period ? `period of ${duration(period)}` : '');

/** @param {Job} job */
export const failuresText = ({ failures = 0 }) =>
  counted(failures, 'failure', 'failures in a row');
