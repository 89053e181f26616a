// The cluster's health, its activity, and the locks that need attention.

import { get } from '../api.js';
import { chart } from '../chart.js';
import { el, onAct, show } from '../dom.js';
import { Feed } from '../feed.js';
import { bytes, count, latency, rate } from '../format.js';
import { heldFor, holderText, kindText, lockLink } from '../holders.js';
import { Polled } from '../polled.js';
import { memoryUsage, warnings } from '../resources.js';
import { note, section, table } from '../table.js';
import { verdict } from '../verdict.js';
import { eventTable } from './events.js';
import { jobWarning, loadFailing } from './jobs.js';
import { omitted, top } from './locks.js';
import { moveList } from './moves.js';
import { nodeTable } from './nodes.js';
import { loadOverruns, overrunWarning } from './overruns.js';
import { poolWarnings } from './pool-problems.js';

/** @typedef {import('../types.js').Metrics} Metrics */
/** @typedef {import('../types.js').PoolSummary} PoolSummary */
/** @typedef {import('../types.js').TopPage} TopPage */

const rowsShown = 5;
const minute = 60_000;
const windows = { '5 min': 5 * minute, '1 hour': 60 * minute, '6 hours': 360 * minute };

/** @param {import('../cluster.js').Cluster} cluster */
export function overview(cluster) {
  const controller = new AbortController();
  const { signal } = controller;
  const element = el('div', { class: 'page' });
  let period = windows['5 min'];
  const draw = () => {
    if (cluster.freshness.fetchedAt === 0) {
      show(element, !cluster.freshness.failed && note('Loading…'));
      return;
    }
    const { level, title, text } = verdict(cluster);
    show(element,
      el('section', { class: `verdict ${level}` }, el('h1', {}, title), el('p', {}, text)),
      warningList(metrics.current, [jobWarning(failing.current), overrunWarning(overruns.value)],
        pools.current?.pools ?? []),
      numbers(metrics.current, oldest.current),
      omitted(oldest.current) !== '' && note(omitted(oldest.current)),
      nodeTable(cluster, false),
      moveList(moves),
      el('div', { class: 'pair' }, contendedList(contended), oldestList(oldest)),
      activity(metrics, period),
      losses(feed));
  };
  /** @type {Polled<Metrics>} */
  const metrics = new Polled(2500, signal,
    () => get('v1/metrics', { window_ms: period }, signal), draw);
  const oldest = new Polled(3000, signal, () => top({ count: rowsShown }, signal), draw);
  const contended = new Polled(3000, signal,
    () => top({ count: rowsShown, by: 'contention', desc: true, contended: true }, signal), draw);
  /** @type {Polled<{moves: import('./moves.js').Move[]}>} */
  const moves = new Polled(5000, signal, () => get('v1/moves', {}, signal), draw);
  const overruns = new Polled(15_000, signal, () => loadOverruns(1, signal), draw);
  /** @type {Polled<{pools: PoolSummary[]}>} */
  const pools = new Polled(5000, signal, () => get('v1/pools', {}, signal), draw);
  const failing = new Polled(5000, signal, () => loadFailing(cluster, signal), draw);
  const feed = new Feed({ lost: true }, signal);
  cluster.addEventListener('change', draw, { signal });
  feed.addEventListener('change', draw, { signal });
  onAct(element, {
    period({ ms }) {
      period = Number(ms);
      metrics.refresh();
    },
  });
  draw();
  return { element, title: 'Overview', go() {}, stop: () => controller.abort() };
}

/**
 * @param {Metrics | undefined} metrics
 * @param {(HTMLElement | undefined)[]} first
 * @param {PoolSummary[]} pools
 */
function warningList(metrics, first, pools) {
  const all = warnings(metrics?.nodes ?? []);
  const items = all.slice(0, rowsShown).map(({ level, text }) =>
    el('li', { class: level }, text, ' ', el('a', { href: '#/nodes' }, 'Details')));
  if (all.length > rowsShown) {
    items.push(el('li', { class: 'warn' }, `${count(all.length - rowsShown)} more warnings. `,
      el('a', { href: '#/nodes' }, 'Details')));
  }
  return el('ul', { class: 'warnings', 'aria-label': 'Warnings' },
    first, items, poolWarnings(pools));
}

/**
 * @param {Metrics | undefined} metrics
 * @param {TopPage | undefined} locks
 */
function numbers(metrics, locks) {
  const nodes = metrics?.nodes ?? [];
  const point = metrics?.points.findLast((one) => one.commits > 0 &&
    one.end_unix_ms >= metrics.end_unix_ms - metrics.step_ms);
  const disks = nodes.filter((node) => node.disk_total_bytes > 0);
  const limited = nodes.length > 0 && nodes[0].max_state_memory_bytes > 0;
  /** @type {[string, string | false | undefined, string][]} */
  const all = [
    ['Keys and locks', locks && count(locks.total), '#/locks'],
    ['Waiters', locks && count(locks.queued), '#/locks?contended'],
    ['Sessions', metrics && count(metrics.sessions), '#/sessions'],
    ['Commit latency p99', point && latency(point.commit_p99_us), '#/nodes'],
    [limited ? `Memory (${Math.round(100 * memoryUsage(nodes[0]))}% of limit)` : 'State memory',
      nodes.length > 0 && bytes(nodes[0].state_memory_bytes), '#/nodes'],
    ['Lowest free disk',
      disks.length > 0 && bytes(Math.min(...disks.map((node) => node.disk_free_bytes))), '#/nodes'],
  ];
  return el('ul', { class: 'numbers' }, all.map(([label, value, href]) =>
    el('li', {}, el('a', { href }, el('strong', {}, value || '–'), ' ', el('span', {}, label)))));
}

/**
 * A short list of locks, with a link to the full one.
 * @param {string} title
 * @param {string} href
 * @param {Polled<TopPage>} source
 * @param {string} empty
 * @param {string[]} columns after the name
 * @param {(row: import('../types.js').TopLock) => string[]} cells
 */
function lockList(title, href, source, empty, columns, cells) {
  const rows = source.value?.locks.map((row) =>
    ({ key: row.name, cells: [lockLink(row.name), ...cells(row)] }));
  return el('section', { class: 'top-locks' },
    el('div', { class: 'title' }, el('h2', {}, title),
      el('a', { href, 'aria-label': `Show all: ${title}` }, 'Show all')),
    source.freshness.note(),
    rows?.length ? table(title, ['Name', ...columns], rows)
      : !source.freshness.failed && note(rows ? empty : 'Loading…'));
}

/** @param {Polled<TopPage>} source */
const contendedList = (source) => lockList('Most contended', '#/locks?contended', source,
  'No client has found a lock of database 0 held in the last five minutes.',
  ['Holder', 'Waiters', 'Conflicts'],
  (row) => [holderText(row), count(row.queued), count(row.conflicts)]);

/** @param {Polled<TopPage>} source */
const oldestList = (source) => lockList('Held longest', '#/locks', source,
  'No locks are held in database 0.', ['Holder', 'Type', 'Held for'],
  (row) => [holderText(row), kindText(row.kind, row.holder), heldFor(row)]);

/**
 * @param {string} title
 * @param {'commands' | 'grants' | 'conflicts' | 'losses'} field
 * @returns {import('../chart.js').Chart}
 */
const perSecond = (title, field) => ({
  title, format: rate, unit: '/s', least: 1, bad: field === 'losses',
  lines: [{ value: (point) => 1000 * point[field] / point.span_ms }],
});

/** @type {import('../chart.js').Chart[]} */
const charts = [
  {
    title: 'Commit latency', format: latency, least: 1000,
    lines: [
      { label: 'p99', value: (point) => (point.commits > 0 ? point.commit_p99_us : NaN) },
      { label: 'p50', value: (point) => (point.commits > 0 ? point.commit_p50_us : NaN) },
    ],
  },
  perSecond('Locks acquired', 'grants'),
  perSecond('Lock conflicts', 'conflicts'),
  perSecond('Commands', 'commands'),
  perSecond('Locks expired or lost', 'losses'),
  {
    title: 'State memory', format: bytes, least: 2048, binary: true,
    lines: [{ value: (point) => point.state_memory_bytes }],
  },
];

/**
 * @param {Polled<Metrics>} metrics
 * @param {number} period in milliseconds
 */
function activity({ value, freshness }, period) {
  return el('section', {},
    el('div', { class: 'title' }, el('h2', {}, 'Activity'),
      el('div', { class: 'segments', role: 'group', 'aria-label': 'Period' },
        Object.entries(windows).map(([label, ms]) => el('button', {
          type: 'button', 'data-act': 'period', 'data-ms': ms, 'aria-pressed': `${ms === period}`,
        }, label)))),
    freshness.note(),
    value ? el('div', { class: 'charts' }, charts.map((spec) => chart(spec, value)))
      : !freshness.failed && note('Loading…'));
}

/** @param {Feed} feed */
function losses(feed) {
  const title = 'Recently expired or force-unlocked';
  return section('h2', title, feed.freshness.note(),
    feed.events.length > 0 ? eventTable(title, feed.events.slice(0, rowsShown))
      : !feed.freshness.failed && note('No lock has expired or been force-unlocked recently.'),
    el('p', {}, el('a', { href: '#/events' }, 'Show all events')));
}
