// One pool: each worker's share, the partitions that are moving, and the owner of a key.

import { explain, get, path, post } from '../api.js';
import { perform } from '../act.js';
import { bar } from '../chart.js';
import { heard } from '../clock.js';
import { el, onAct, show } from '../dom.js';
import { matcher } from '../filters.js';
import { count, counted, duration, percent, plain, rate, sentence, shortName } from '../format.js';
import { elapsed, remaining } from '../holders.js';
import { ambiguityNote } from '../names.js';
import { facts, note, section, table } from '../table.js';
import { watched } from '../watched.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Pool} Pool */
/** @typedef {import('../types.js').Worker} Worker */
/** @typedef {{partition: number, owner: string, state: string}} Partition */

const partitionsListed = 12;

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function pool(cluster, name, into, signal) {
  const body = el('div', { class: 'stack' });
  into.append(ambiguityNote(name), body, keyLookup(name, signal));
  const load = async () => {
    /** @type {Pool} */
    const info = await get(path`pools/${name}`, {}, signal);
    heard(info);
    /** @type {{changes?: Partition[] | null}} */
    const { changes } = info.draining > 0 ? await get(path`pools/${name}/table`, {}, signal) : {};
    return { info, draining: (changes ?? []).filter(({ state }) => state === 'draining') };
  };
  let filter = '';
  const seen = watched(body, signal, load, ({ info, draining }) => [
    el('div', {}, el('h2', { class: 'name' }, plain(info.name)), el('p', {}, summary(info))),
    workers(cluster, info, filter),
    info.draining + info.waiting > 0 && moving(info, draining),
    hottest(info),
  ]);
  body.addEventListener('input', (event) => {
    filter = /** @type {HTMLInputElement} */ (event.target).value.trim();
    seen.draw();
  });
  onAct(body, {
    evict: async ({ worker = '', epoch = '', state = '' }) => {
      await evict(name, { worker, epoch, state });
      seen.again();
    },
  });
}

/** @param {Pool} info */
function summary(info) {
  const moves = info.draining + info.waiting;
  return [
    `${counted(info.workers_total, 'worker')} ${info.workers_total === 1 ? 'owns' : 'own'} ` +
      `${count(info.owned)} of ${count(info.partitions)} partitions. `,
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
  const loads = info.workers.some((worker) => worker.load !== undefined);
  const scale = Math.max(1, ...info.workers.map(({ owned, target }) => Math.max(owned, target)));
  const matches = matcher(filter);
  const rows = info.workers.filter(({ worker, zone, address }) =>
    [worker, zone, address].some(matches)).map((worker) => ({
    key: worker.worker,
    class: worker.state === 'active' && !worker.starting ? '' : 'warn',
    values: [worker.worker, worker.zone, worker.owned, worker.target,
      ...(loads ? [worker.load ?? 0] : []), worker.state, -worker.since_ms],
    cells: [
      [el('a', { href: `#/sessions/${worker.session}` }, plain(worker.worker)),
        worker.address && el('small', {}, ` ${plain(worker.address)}`)],
      plain(worker.zone || '–'), share(worker, info.partitions, scale), count(worker.target),
      ...(loads ? [worker.load === undefined ? '–' : rate(worker.load)] : []),
      stateOf(worker), elapsed(worker),
      cluster.operator && el('button', {
        type: 'button', 'data-act': 'evict', 'data-worker': worker.worker,
        'data-epoch': worker.epoch, 'data-state': worker.state,
        'aria-label': `Evict ${plain(worker.worker)}`,
      }, 'Evict…'),
    ],
  }));
  const label = 'Filter by worker, zone or address';
  return el('section', { class: 'workers' },
    el('div', { class: 'title' }, el('h3', {}, 'Workers'),
      el('input', { type: 'search', placeholder: label, 'aria-label': label, 'data-keep': true })),
    rows.length === 0 ? note('No workers found.') : table('Workers',
      ['Worker', 'Zone', 'Share', 'Target', ...(loads ? ['Load'] : []), 'State', 'Member for', ''],
      rows),
    rows.length > 0 && el('p', { class: 'legend' }, el('span', { class: 'key owned' }, 'Owned'),
      el('span', { class: 'key warn' }, 'Handing over'),
      el('span', { class: 'key target' }, 'Target'),
      el('span', {}, '“Member for” omits outages of the cluster.')));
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

/** @param {Worker} worker */
function stateOf(worker) {
  if (worker.state === 'reserved') {
    return ['Offline', el('small', {}, ` Its share is kept for ${remaining(worker.until_ms)}.`)];
  }
  if (worker.state === 'active' && worker.starting) {
    return 'Starting';
  }
  return worker.state === 'active' ? 'Active' : 'Leaving';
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

/**
 * @param {string} name of the pool
 * @param {AbortSignal} signal
 */
function keyLookup(name, signal) {
  const key = /** @type {HTMLInputElement} */ (el('input', {
    required: true, placeholder: 'Key', 'aria-label': 'Key', autocomplete: 'off',
    autocapitalize: 'none', spellcheck: 'false',
  }));
  const form = el('form', { class: 'lookup' }, key, el('button', { type: 'submit' }, 'Look up'));
  const result = el('div', { class: 'result', role: 'status' });
  form.addEventListener('submit', async (event) => {
    event.preventDefault();
    try {
      const found = await get(path`pools/${name}/explain`, { key: key.value }, signal);
      show(result, facts([['Partition', String(found.partition)],
        ['Owner', plain(found.owner || 'None')], ['Address', plain(found.address)],
        ['Fencing token', found.token],
        ['Moving to', found.target !== found.owner && plain(found.target)]]),
      String(found.text).trim().split('\n').map((line) => note(sentence(plain(line.trim())))));
    } catch (error) {
      show(result, el('p', { class: 'failure' }, explain(error)));
    }
  });
  return section('h3', 'Find the owner of a key', form, result);
}

/**
 * @param {string} name of the pool
 * @param {Pick<Worker, 'worker' | 'epoch' | 'state'>} member
 */
function evict(name, { worker, epoch, state }) {
  const offline = state === 'reserved';
  return perform({
    title: `Evict ${shortName(worker)} from ${shortName(name)}?`,
    details: ambiguityNote(name),
    text: offline ? 'The worker is offline. Its partitions go to the others immediately.'
      : 'The worker drains its partitions, hands them over to the others, and leaves the pool.',
    reason: 'events',
    now: offline ? undefined : {
      label: 'Do not wait for the worker to drain.',
      text: 'It may still be working, so only fencing tokens protect your data.',
    },
    button: 'Evict worker',
    run: async ({ reason, now }) => {
      const answer = await post(path`pools/${name}/evict`, { worker, epoch, reason, now });
      return `Evicting ${shortName(worker)}, which had ${counted(answer.partitions, 'partition')}.`;
    },
  });
}
