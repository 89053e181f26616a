// What is wrong in a pool.

import { el } from '../dom.js';
import { count, counted, duration, plain, shortName } from '../format.js';
import { note, section, table } from '../table.js';
import { partitionButton } from './pool-actions.js';
import { ageMs, ignoredSettings, since } from './pool-workers.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Pool} Pool */
/** @typedef {import('../types.js').PoolSummary} PoolSummary */
/** @typedef {{level: 'bad' | 'warn', text: string}} Problem */

/** How long the death of a worker is a warning, in milliseconds. */
const recentLoss = 15 * 60_000;
const poolsListed = 5;

/**
 * Returns a sentence for each problem of a pool, the worst first.
 * @param {PoolSummary} pool
 * @returns {Problem[]}
 */
export function problems(pool) {
  const ignored = ignoredSettings(pool);
  /** @type {[Problem['level'], number | undefined, string, string][]} */
  const counts = [
    ['bad', pool.unserved, 'partition is unserved', 'partitions are unserved'],
    ['bad', pool.overdue, 'handover is overdue', 'handovers are overdue'],
    ['bad', pool.suspects, 'partition seems to crash its owners',
      'partitions seem to crash their owners'],
    ['bad', pool.failing_functions, 'function keeps failing', 'functions keep failing'],
    ['warn', pool.silent_workers, 'worker is silent', 'workers are silent'],
    ['warn', pool.unhealthy_workers, 'worker is unhealthy', 'workers are unhealthy'],
    ['warn', pool.waiting_workers, 'worker waits for a share', 'workers wait for a share'],
    ['warn', pool.same_address_workers, 'worker shares an address', 'workers share addresses'],
    ['warn', ignored ? pool.basic_workers : 0, `worker cannot ${ignored}`,
      `workers cannot ${ignored}`],
    ['warn', pool.parked, 'partition is parked', 'partitions are parked'],
  ];
  const all = counts.flatMap(([level, n, one, many]) =>
    (n ? [{ level, text: `${counted(n, one, many)}.` }] : []));
  const { last_lost_ms: lost, last_lost_unix_ms: lostUnix } = pool;
  if (lost && ageMs(pool, lost, lostUnix) < recentLoss) {
    all.push({ level: 'warn', text: `A worker died ${since(pool, lost, lostUnix)} ago.` });
  }
  return all;
}

/**
 * Returns the overview's warnings, one for each pool with a problem.
 * @param {PoolSummary[]} pools
 */
export function poolWarnings(pools) {
  const all = pools.map((pool) => ({ name: pool.name, found: problems(pool) }))
    .filter(({ found }) => found.length > 0)
    .sort((a, b) => a.found[0].level.localeCompare(b.found[0].level) || (a.name < b.name ? -1 : 1));
  const items = all.slice(0, poolsListed).map(({ name, found }) =>
    el('li', { class: found[0].level }, 'Pool ',
      el('a', { href: `#/pools/${encodeURIComponent(name)}` }, shortName(name)), ': ',
      found.map(({ text }) => text).join(' ')));
  const more = all.length - poolsListed;
  if (more > 0) {
    items.push(el('li', { class: 'warn' },
      `${counted(more, 'more pool has', 'more pools have')} problems. `,
      el('a', { href: '#/pools' }, 'Details')));
  }
  return items;
}

/**
 * Returns the warnings at the top of a pool's page.
 * @param {Pool} info
 */
export function problemList(info) {
  const all = problems(info);
  if (info.shared_failure) {
    all.push({
      level: 'warn', text: 'So many workers are unhealthy that all keep their partitions.',
    });
  }
  return el('ul', { class: 'warnings', 'aria-label': 'Warnings' },
    [...Map.groupBy(all, ({ level }) => level)].map(([level, found]) =>
      el('li', { class: level }, found.map(({ text }) => text).join(' '))));
}

/**
 * @param {Cluster} cluster
 * @param {Pool} info
 */
export function suspectPartitions(cluster, info) {
  const title = 'Suspect partitions';
  const parked = new Set(info.parked_partitions?.map((one) => one.partition));
  const rows = (info.suspect_partitions ?? []).map((suspect) => {
    const { partition, deaths, delayed_until_ms: end } = suspect;
    return {
      key: String(partition),
      cells: [partition, count(deaths), end ? duration(end - info.now_ms) : '–',
        partitionButton(cluster, partition, parked.has(partition))],
    };
  });
  return rows.length > 0 && section('h3', title,
    note('Their owners keep dying soon after getting them.'),
    table(title, ['Partition', 'Deaths in a row', 'Next owner in', ''], rows));
}

/**
 * @param {Cluster} cluster
 * @param {Pool} info
 */
export function parkedPartitions(cluster, info) {
  const title = 'Parked partitions';
  const rows = (info.parked_partitions ?? []).map((one) => ({
    key: String(one.partition),
    cells: [one.partition, el('span', { class: 'long-text' }, plain(one.reason)),
      plain(one.actor || '–'), since(info, one.since_ms, one.since_unix_ms),
      partitionButton(cluster, one.partition, true)],
  }));
  return rows.length > 0 &&
    section('h3', title, table(title, ['Partition', 'Reason', 'By', 'Parked for', ''], rows));
}

/** @param {Pool} info */
export function lostWorkers(info) {
  const title = 'Lost workers';
  const { lost = [], lost_in_outages: inOutages = [], lost_workers: deaths = 0 } = info;
  const rows = [...lost, ...inOutages].sort((a, b) => b.at_ms - a.at_ms).map((one) => ({
    key: `${one.at_ms} ${one.worker}`,
    cells: [el('span', { class: 'long-text' }, plain(one.worker)),
      `${since(info, one.at_ms, one.at_unix_ms)} ago`,
      inOutages.includes(one) ? 'Outage of the cluster' : 'Death', duration(one.lifetime_ms),
      count(one.partitions)],
  }));
  return rows.length > 0 && section('h3', title,
    deaths > 0 && note(`${counted(deaths, 'death')} since the pool was created.`),
    table(title, ['Worker', 'Lost', 'Cause', 'Ran for', 'Partitions'], rows));
}
