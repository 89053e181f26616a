// One pool: its problems, each worker's share, and the partitions that are moving.

import { get, path, Refusal } from '../api.js';
import { bar } from '../chart.js';
import { heard } from '../clock.js';
import { el, onAct } from '../dom.js';
import { matcher } from '../filters.js';
import { count, counted, duration, percent, plain, rate } from '../format.js';
import { elapsed } from '../holders.js';
import { ambiguityNote } from '../names.js';
import { note, section, table } from '../table.js';
import { watched } from '../watched.js';
import { drain, evict, park, resume } from './pool-actions.js';
import { keyLookup, Owners, partitionLookup } from './pool-lookups.js';
import { lostWorkers, parkedPartitions, problemList, suspectPartitions } from './pool-problems.js';
import { asksForLoad, faults, isReady, remarks, statusText } from './pool-workers.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Pool} Pool */
/** @typedef {import('../types.js').Worker} Worker */
/** @typedef {import('./pool-lookups.js').Partition} Partition */

const partitionsListed = 12;

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function pool(cluster, name, into, signal) {
  const body = el('div', { class: 'stack' });
  const owners = new Owners(name);
  /** @type {Pool | undefined} */
  let shown;
  /** @param {string} id */
  const faultsOf = (id) => {
    const worker = shown?.workers.find((one) => one.worker === id);
    return shown && worker && { status: statusText(worker), faults: faults(worker, shown) };
  };
  const partitions = partitionLookup(cluster, owners, faultsOf, signal);
  const lookups = el('div', { class: 'stack' }, keyLookup(cluster, name, faultsOf, signal),
    partitions.element);
  into.append(ambiguityNote(name), body, lookups);
  /** @returns {Promise<{info?: Pool}>} without info if the pool does not exist */
  const load = async () => {
    try {
      /** @type {Pool} */
      const info = await get(path`pools/${name}`, {}, signal);
      heard(info);
      if (info.draining > 0) {
        await owners.refresh(signal);
      }
      return { info };
    } catch (error) {
      if (error instanceof Refusal && error.code === 'no_pool') {
        return {};
      }
      throw error;
    }
  };
  let filter = '';
  const seen = watched(body, signal, load, ({ info }) => {
    const title = el('h2', { class: 'name' }, plain(name));
    shown = info;
    lookups.hidden = !info;
    if (!info) {
      return [el('div', {}, title, el('p', {}, 'This pool was deleted, or has never existed.'))];
    }
    const draining = info.draining > 0 ? owners.select(({ state }) => state === 'draining') : [];
    return [
      el('div', {}, title, el('p', {}, summary(info))),
      problemList(info),
      workers(cluster, info, filter),
      suspectPartitions(cluster, info),
      parkedPartitions(cluster, info),
      info.draining + info.waiting > 0 && moving(info, draining),
      hottest(info),
      lostWorkers(info),
    ];
  });
  body.addEventListener('input', (event) => {
    filter = /** @type {HTMLInputElement} */ (event.target).value.trim();
    seen.draw();
  });
  /** @param {(name: string, data: DOMStringMap, workers: Worker[]) => Promise<void>} action */
  const act = (action) => async (/** @type {DOMStringMap} */ data) => {
    await action(name, data, shown?.workers ?? []);
    seen.again();
  };
  onAct(into, {
    drain: act(drain), evict: act(evict), park: act(park), resume: act(resume),
    partitions: ({ worker = '' }) => partitions.showWorker(worker),
  });
}

/** @param {Pool} info */
function summary(info) {
  const moves = info.draining + info.waiting;
  const owners = info.workers.filter(({ owned }) => owned > 0);
  const idle = info.workers.length - owners.length;
  const unserved = owners.filter((one) => one.silent_ms || one.unhealthy)
    .reduce((sum, { owned }) => sum + owned, 0);
  return [
    `${counted(owners.length, 'worker owns', 'workers own')} ` +
      `${count(info.owned)} of ${count(info.partitions)} partitions`,
    idle > 0 && `, and ${counted(idle, 'worker owns', 'workers own')} none`, '. ',
    unserved > 0 &&
      `${counted(unserved, 'partition has', 'partitions have')} a silent or unhealthy owner. `,
    moves > 0 ? `${counted(moves, 'partition is', 'partitions are')} moving.`
      : info.free === 0 && 'No partitions are moving.',
    info.overdue > 0 && el('strong', { class: 'state bad' },
      ` ${counted(info.overdue, 'handover has', 'handovers have')} taken longer than ` +
      `${duration(info.drain_ms)}.`),
  ];
}

/**
 * @param {Cluster} cluster
 * @param {Pool} info
 * @param {string} filter
 */
function workers(cluster, info, filter) {
  const loads = asksForLoad(info) || info.workers.some((worker) => worker.load);
  const scale = Math.max(1, ...info.workers.map(({ owned, target }) => Math.max(owned, target)));
  const matches = matcher(filter);
  const rows = info.workers.filter(({ worker, zone, address }) =>
    [worker, zone, address].some(matches)).map((worker) => {
    const below = remarks(worker, info).map((text) => el('small', {}, text));
    const name = plain(worker.worker);
    return {
      key: worker.worker,
      class: isReady(worker) && below.length === 0 ? '' : 'warn',
      values: [worker.worker, worker.zone, worker.owned, worker.target,
        ...(loads ? [worker.load ?? 0] : []), statusText(worker), -worker.since_ms],
      cells: [
        [worker.session ? el('a', { href: `#/sessions/${worker.session}` }, name) : name,
          worker.address && el('small', {}, ` ${plain(worker.address)}`)],
        plain(worker.zone || '–'), share(worker, info.partitions, scale), count(worker.target),
        ...(loads ? [worker.load === undefined || worker.basic ? '–' : rate(worker.load)] : []),
        statusText(worker), elapsed(worker), buttons(cluster, worker),
      ],
      below,
    };
  });
  const label = 'Filter by worker, zone or address';
  return el('section', { class: 'workers' },
    el('div', { class: 'title' }, el('h3', {}, 'Workers'),
      el('input', { type: 'search', placeholder: label, 'aria-label': label, 'data-keep': true })),
    rows.length === 0 ? note('No workers found.') : table('Workers',
      ['Worker', 'Zone', 'Share', 'Target', ...(loads ? ['Load'] : []), 'State', 'Member for', ''],
      rows),
    rows.length > 0 && el('p', { class: 'legend' }, el('span', { class: 'key owned' }, 'Owned'),
      el('span', { class: 'key warn' }, 'Handing over'),
      el('span', { class: 'key target' }, 'Target')));
}

/**
 * @param {Worker} worker
 * @param {number} partitions of the pool
 * @param {number} scale the number of partitions that fills a bar
 */
function share({ owned, draining, target }, partitions, scale) {
  const kept = (owned - draining) / scale;
  return [`${count(owned)} (${percent(owned / partitions)})`,
    bar([{ class: 'owned', to: kept }, { class: 'warn', from: kept, to: owned / scale }],
      target / scale)];
}

/**
 * @param {Cluster} cluster
 * @param {Worker} worker
 */
function buttons(cluster, { worker, epoch, state }) {
  /**
   * @param {string} word
   * @param {string} text
   * @param {string} label
   */
  const button = (word, text, label) => el('button', {
    type: 'button', 'data-act': word, 'data-key': word, 'data-worker': worker, 'data-epoch': epoch,
    'data-state': state, 'aria-label': `${label} ${plain(worker)}`,
  }, text);
  return el('span', { class: 'worker-buttons' },
    button('partitions', 'Partitions', 'Partitions of'),
    cluster.operator && state === 'active' && button('drain', 'Drain…', 'Drain'),
    cluster.operator && button('evict', 'Evict…', 'Evict'));
}

/**
 * @param {Pool} info
 * @param {Partition[]} draining
 */
function moving(info, draining) {
  const byOwner = Map.groupBy(draining, ({ owner }) => owner);
  const rows = info.workers.filter((one) => one.owned !== one.target || one.draining > 0)
    .map(({ worker, owned, target }) => {
      const numbers = (byOwner.get(worker) ?? []).map(({ partition }) => partition);
      const more = numbers.length - partitionsListed;
      return {
        key: worker,
        cells: [plain(worker), owned === target ? 'None'
          : `${owned > target ? 'Gives up' : 'Receives'} ${count(Math.abs(target - owned))}`,
        el('span', { class: 'long-text' }, numbers.slice(0, partitionsListed).join(', ') || '–',
          more > 0 && ` and ${count(more)} more`)],
      };
    });
  return section('h3', 'Moving partitions',
    note(`${count(info.draining)} being handed over now, ${count(info.waiting)} queued.`),
    rows.length > 0 &&
      table('Moving partitions', ['Worker', 'Net change', 'Partitions being handed over'], rows));
}

/** @param {Pool} info */
function hottest({ hottest: partitions }) {
  if (!partitions?.length) {
    return false;
  }
  const scale = Math.max(...partitions.map(({ load }) => load)) || 1;
  return section('h3', 'Hottest partitions',
    table('Hottest partitions', ['Partition', 'Worker', 'Load'],
      partitions.map(({ partition, worker, load }) => ({
        key: String(partition),
        values: [partition, worker, load],
        cells: [partition, plain(worker || '–'),
          [rate(load), bar([{ class: 'owned', to: load / scale }])]],
      }))));
}
