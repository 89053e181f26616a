// The state of a pool's workers, and why one does not work as it should.

import { counted, duration, plain } from '../format.js';
import { remaining, seconds } from '../holders.js';

/** @typedef {import('../types.js').Pool} Pool */
/** @typedef {import('../types.js').PoolSummary} PoolSummary */
/** @typedef {import('../types.js').Worker} Worker */

const workersNamed = 3;

/**
 * Returns the time since an event. It includes outages if the node knows the Unix times.
 * @param {PoolSummary} pool
 * @param {number} instant on the cluster's clock
 * @param {number} [unixMs] the same instant
 */
export const ageMs = (pool, instant, unixMs) =>
  (unixMs && pool.now_unix_ms ? pool.now_unix_ms - unixMs : pool.now_ms - instant);

/** @param {Parameters<typeof ageMs>} event */
export const since = (...event) => seconds(ageMs(...event));

/** @param {PoolSummary} pool */
export const asksForLoad = (pool) => pool.balance === 'load' || (pool.report_ms ?? 0) > 0;

/**
 * Returns what the pool's settings ask for and a basic worker cannot do. It is empty for nothing.
 * @param {PoolSummary} pool
 */
export const ignoredSettings = (pool) => [
  pool.warmup_ms && 'warm up partitions',
  asksForLoad(pool) && (pool.balance === 'load' ? 'take part in balancing by load' : 'report load'),
].filter(Boolean).join(' or ');

/** @type {Record<string, string>} */
const statusNames = {
  reserved: 'Offline', silent: 'Silent', leaving: 'Leaving', unhealthy: 'Unhealthy',
  starting: 'Starting', waiting: 'Waiting', active: 'Active',
};

/** @param {Worker} worker */
export const statusText = ({ status, session_ended: ended }) =>
  (ended ? 'Session ended' : statusNames[status] ?? plain(status));

/**
 * Whether a worker can take over partitions now.
 * @param {Worker} worker
 */
export const isReady = (worker) => worker.status === 'active' && !worker.session_ended;

/**
 * Returns a sentence for each reason why requests to a worker may fail.
 * @param {Worker} worker
 * @param {Pool} info
 */
export function faults(worker, info) {
  return [
    worker.session_ended &&
      'An operator has ended its session, so it loses its partitions when that expires.',
    worker.silent_ms && `No renewal for ${duration(worker.silent_ms)}.`,
    worker.same_address && sameAddress(worker, info),
    worker.unhealthy && 'Its check has failed for ' +
      `${since(info, worker.unhealthy_since_ms ?? 0, worker.unhealthy_since_unix_ms)}: ` +
      plain(worker.unhealthy),
  ].flatMap((text) => text || []);
}

/**
 * Returns the faults of a worker, and the other reasons why it does not do its full share.
 * @param {Worker} worker
 * @param {Pool} info
 */
export function remarks(worker, info) {
  const { status } = worker;
  return [
    ...faults(worker, info),
    status === 'reserved' && `Its share is kept for ${remaining(worker.until_ms)}.`,
    status === 'waiting' &&
      `It gets a share in ${remaining(worker.waiting_until_ms ?? 0)}, ${waitReason(worker)}.`,
    worker.failing && `${counted(worker.failing, 'function keeps', 'functions keep')} failing.`,
    worker.basic && ignoredSettings(info) && `Its client cannot ${ignoredSettings(info)}.`,
  ].flatMap((text) => text || []);
}

/** @param {Worker} worker */
function waitReason({ worker, failed_worker: failed, failures = 0 }) {
  if (!failed) { // it is not recorded until the upgrade is finalized
    return 'because a worker has failed early';
  }
  const streak = `after ${counted(failures, 'failure')} in a row`;
  return failed === worker ? streak : `because it replaces ${plain(failed)} ${streak}`;
}

/**
 * @param {Worker} worker
 * @param {Pool} info
 */
function sameAddress(worker, info) {
  const others = info.workers.filter((other) =>
    other !== worker && other.same_address && other.address === worker.address);
  const names = others.slice(0, workersNamed).map((other) => plain(other.worker)).join(', ');
  const more = others.length > workersNamed ? ` and ${others.length - workersNamed} more` : '';
  return `It has the same address as ${names}${more}, so requests reach the wrong worker.`;
}
