// The pools, and the one that was chosen.

import { get } from '../api.js';
import { el } from '../dom.js';
import { counted, plain } from '../format.js';
import { watched } from '../watched.js';
import { pool } from './pool.js';
import { problems } from './pool-problems.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */

/** @param {Cluster} cluster */
export function pools(cluster) {
  const controller = new AbortController();
  const menu = el('div', { class: 'menu' });
  const detail = el('section', { class: 'pool', 'aria-label': 'Pool' });
  const element = el('div', { class: 'page' }, el('h1', {}, 'Pools'), menu, detail);
  let shown = new AbortController();
  let chosen = '';
  let drawn = '';
  /** @param {string} name */
  const open = (name) => {
    if (name === drawn) {
      return;
    }
    shown.abort();
    shown = new AbortController();
    drawn = name;
    const body = el('div', { class: 'stack' });
    detail.replaceChildren(body);
    if (name !== '') {
      pool(cluster, name, body, shown.signal);
    }
  };
  const seen = watched(menu, controller.signal,
    async () => (await get('v1/pools', {}, controller.signal)).pools, (all) => {
      chosen ||= all.map((/** @type {any} */ one) => one.name).sort()[0] ?? '';
      open(chosen);
      return [choices(all, drawn)];
    });
  return {
    element,
    title: 'Pools',
    /** @param {string} name */
    go(name) {
      chosen = name;
      if (name !== '') {
        open(name);
      }
      seen.draw();
    },
    stop() {
      controller.abort();
      shown.abort();
    },
  };
}

/**
 * @param {any[]} all
 * @param {string} chosen
 */
function choices(all, chosen) {
  if (all.length === 0) {
    return el('p', { class: 'sum' }, 'There are no pools. To create one, run ',
      el('code', {}, 'coordd pool create NAME'), '.');
  }
  return el('ul', { class: 'choices' }, all.sort((a, b) => (a.name < b.name ? -1 : 1)).map((one) =>
    el('li', { 'data-key': one.name }, el('a', {
      href: `#/pools/${encodeURIComponent(one.name)}`,
      'aria-current': one.name === chosen ? 'true' : null,
    }, el('strong', {}, plain(one.name)), ' ',
    el('small', {}, `${counted(one.workers_total, 'worker')}, ` +
      counted(one.partitions, 'partition')),
    problems(one).slice(0, 1).map(({ level, text }) =>
      el('small', { class: `problem state ${level}` }, text))))));
}
