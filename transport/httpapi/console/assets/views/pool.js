// One pool: the ring of its partitions, and its workers.

import { get, path } from '../api.js';
import { heard, now } from '../clock.js';
import { el } from '../dom.js';
import { count, counted, duration, plain } from '../format.js';
import { repeat } from '../repeat.js';
import { colour, Ring } from '../ring.js';
import { table } from '../table.js';
import { watched } from '../watched.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */

const patience = 10_000; // how long to wait for a change of the table, in milliseconds
const pause = 250; // at least, between two changes

/**
 * @param {Cluster} _cluster
 * @param {string} name
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function pool(_cluster, name, into, signal) {
  const ring = new Ring();
  const middle = el('p', { class: 'middle' });
  const about = el('div', { class: 'about' });
  into.append(el('div', { class: 'drawing' }, ring.element, middle), about);
  const partitions = new Partitions(name, signal);
  const colours = new Colours();
  const seen = watched(about, signal, async () => {
    const info = await get(path`pools/${name}`, {}, signal);
    heard(info.now_ms);
    return info;
  }, (info) => {
    middle.replaceChildren(el('strong', {}, count(info.partitions)), ' partitions');
    return page(info, colours);
  });
  repeat(pause, signal, async () => {
    if (await partitions.follow()) {
      ring.show(partitions.cells, colours.of(partitions.workers),
        `Who owns the partitions of ${plain(name)}; the table says the same`);
      seen.again();
    }
  });
  about.addEventListener('pointerover', (event) => ring.choose(workerAt(event.target)));
  about.addEventListener('pointerleave', () => ring.choose(''));
}

/** @param {EventTarget | null} target */
const workerAt = (target) => (target instanceof Element
  ? target.closest('tbody tr')?.getAttribute('data-key') ?? '' : '');

/** Gives each worker a colour, which it keeps. */
class Colours {
  /** @type {Map<string, string>} */
  all = new Map();

  /** @param {string[]} workers */
  of(workers) {
    for (const worker of workers) {
      if (!this.all.has(worker)) {
        this.all.set(worker, colour(this.all.size));
      }
    }
    return this.all;
  }
}

/** Who owns each partition, kept up with what changes. */
class Partitions {
  /** @type {import('../ring.js').Cell[]} */
  cells = [];
  /** @type {string[]} */
  workers = [];
  version = 0;
  incarnation = '';

  /**
   * @param {string} name
   * @param {AbortSignal} signal
   */
  constructor(name, signal) {
    this.name = name;
    this.signal = signal;
  }

  /** Waits for a change, and reports whether there was one. */
  async follow() {
    try {
      /** @type {Record<string, string | number>} */
      const known = this.version > 0
        ? { since: this.version, incarnation: this.incarnation, block_ms: patience } : {};
      const change = await get(path`pools/${this.name}/table`, known, this.signal, 2 * patience);
      const news = change.version !== this.version || change.incarnation !== this.incarnation;
      this.take(change);
      return news;
    } catch {
      this.version = 0; // the table is read whole next time; what is wrong is told beside it
      await new Promise((resolve) => {
        setTimeout(resolve, 1000);
      });
      return false;
    }
  }

  /** @param {any} change */
  take(change) {
    if (!change.delta) {
      this.cells = Array.from({ length: change.partitions }, () => ({ owner: '', state: 'free' }));
    }
    for (const { partition, owner, state } of change.changes ?? []) {
      this.cells[partition] = { owner, state };
    }
    if (change.workers) {
      this.workers = change.workers.map((/** @type {any} */ worker) => worker.worker).sort();
    }
    ({ version: this.version, incarnation: this.incarnation } = change);
  }
}

/**
 * @param {any} info
 * @param {Colours} colours
 */
function page(info, colours) {
  colours.of(info.workers.map((/** @type {any} */ worker) => worker.worker).sort());
  return [
    el('h2', { class: 'name' }, plain(info.name)),
    el('p', { class: 'lead' }, summary(info)),
    info.workers.length > 0 && table('Workers',
      ['Worker', 'Owns', 'Should own', 'Hands over', 'State', 'Member for'],
      info.workers.map((/** @type {any} */ worker) => ({
        key: worker.worker,
        class: worker.state === 'active' ? '' : 'warn',
        cells: [
          [swatch(colours.all.get(worker.worker) ?? ''), ' ',
            el('a', { href: `#/sessions/${worker.session}` }, plain(worker.worker)),
            worker.zone && el('small', {}, ` zone ${plain(worker.zone)}`)],
          count(worker.owned), count(worker.target), worker.draining ? count(worker.draining) : '–',
          state(worker), duration(Math.max(0, now() - worker.since_ms)),
        ],
      }))),
  ];
}

/** @param {string} fill */
function swatch(fill) {
  const element = el('span', { class: 'swatch' });
  element.style.background = fill;
  return element;
}

/** @param {any} worker */
function state(worker) {
  if (worker.state === 'reserved') {
    return `gone; its place is kept for ${duration(Math.max(0, worker.until_ms - now()))}`;
  }
  return worker.state;
}

/** @param {any} info */
function summary(info) {
  const moving = info.draining + info.waiting;
  const owns = info.workers_total === 1 ? 'owns' : 'own';
  const parts = [`${counted(info.workers_total, 'worker')} ${owns} ` +
    `${count(info.owned)} of ${count(info.partitions)} partitions.`];
  if (info.overdue > 0) {
    parts.push(`${counted(info.overdue, 'hand-over')} ${info.overdue === 1 ? 'takes' : 'take'} ` +
      `longer than ${duration(info.drain_ms)}: look at the workers that hand over.`);
  } else if (moving > 0) {
    parts.push(`${count(moving)} move to another worker.`);
  } else if (info.free === 0) {
    parts.push('Nothing moves.');
  }
  return parts.join(' ');
}
