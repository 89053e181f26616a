// Who owns a key or a partition, and what a worker owns. Each result follows the pool's changes.

import { get, path } from '../api.js';
import { el } from '../dom.js';
import { counted, plain, sentence } from '../format.js';
import { facts, note, section } from '../table.js';
import { watched } from '../watched.js';
import { partitionButton } from './pool-actions.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {{partition: number, owner: string, token: string, state: string}} Partition */
/** @typedef {(worker: string) => {status: string, faults: string[]} | undefined} FaultsOf */

/** A copy of a pool's table, which is updated with the changes since its version. */
export class Owners {
  /** @type {Map<number, Partition>} the partitions that were ever granted */
  rows = new Map();
  /** @type {number[]} */
  parked = [];
  partitions = 0;
  #version = 0;
  #incarnation = '';

  /** @param {string} name of the pool */
  constructor(name) {
    this.name = name;
  }

  /** @param {AbortSignal} signal */
  async refresh(signal) {
    const known = { since: this.#version, incarnation: this.#incarnation };
    const table = await get(path`pools/${this.name}/table`, known.incarnation ? known : {}, signal);
    if (known.since !== this.#version || known.incarnation !== this.#incarnation) {
      return this; // another request has overtaken this one
    }
    if (!table.delta) {
      this.rows.clear();
    }
    for (const row of table.changes ?? []) {
      this.rows.set(row.partition, row);
    }
    this.parked = table.parked ?? [];
    this.partitions = table.partitions;
    this.#version = table.version;
    this.#incarnation = table.incarnation;
    return this;
  }

  /** @param {(row: Partition) => boolean} wanted */
  select(wanted) {
    return [...this.rows.values()].filter(wanted).sort((a, b) => a.partition - b.partition);
  }
}

/**
 * Returns an element, and a function that keeps the latest question's answer in it.
 * @param {AbortSignal} pageSignal
 */
function liveResult(pageSignal) {
  const element = el('div', { class: 'result', role: 'status' });
  let controller = new AbortController();
  /**
   * @template T
   * @param {(signal: AbortSignal) => Promise<T>} load
   * @param {(known: T) => import('../dom.js').Child[]} page
   */
  const follow = (load, page) => {
    controller.abort();
    controller = new AbortController();
    const signal = AbortSignal.any([pageSignal, controller.signal]);
    watched(element, signal, () => load(signal), page);
  };
  return { element, follow };
}

/**
 * @param {HTMLElement} input
 * @param {string} button
 * @param {(value: string) => void} submit
 */
function lookupForm(input, button, submit) {
  const form = el('form', { class: 'lookup' }, input, el('button', { type: 'submit' }, button));
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    submit(/** @type {HTMLInputElement} */ (input).value);
  });
  return form;
}

/**
 * @param {Cluster} cluster
 * @param {FaultsOf} faultsOf
 * @param {Partition & {parked?: boolean, address?: string, target?: string}} found
 */
function ownership(cluster, faultsOf, found) {
  const { partition, owner, token, state, parked = false, ...more } = found;
  const { status = '', faults = [] } = faultsOf(owner) ?? {};
  const target = !parked && more.target !== owner && plain(more.target ?? '');
  return [
    facts([['Partition', String(partition)], ['Owner', plain(owner || 'None')],
      ['Address', plain(more.address ?? '')], [owner ? 'Fencing token' : 'Last token', token],
      [owner ? 'Moving to' : 'Waiting for', target],
      ['State', parked ? 'Parked' : !owner ? 'Unserved' : state === 'draining' && 'Handing over'],
      ['State of the owner', status]]),
    faults.length > 0 && el('p', { class: 'failure' },
      `Requests to ${plain(owner)} may fail. ${faults.join(' ')}`),
    el('div', {}, partitionButton(cluster, partition, parked)),
  ];
}

/**
 * @param {Cluster} cluster
 * @param {string} name of the pool
 * @param {FaultsOf} faultsOf
 * @param {AbortSignal} pageSignal
 */
export function keyLookup(cluster, name, faultsOf, pageSignal) {
  const { element, follow } = liveResult(pageSignal);
  const input = el('input', {
    required: true, placeholder: 'Key', 'aria-label': 'Key', autocomplete: 'off',
    autocapitalize: 'none', spellcheck: 'false',
  });
  const form = lookupForm(input, 'Look up', (key) =>
    follow((signal) => get(path`pools/${name}/explain`, { key }, signal), (found) => {
      // The explanation calls the planned owner "owner", and does not know its faults.
      const agrees = found.target === found.owner && !faultsOf(found.owner)?.faults.length;
      const lines = agrees ? String(found.text).trim().split('\n') : [];
      return [...ownership(cluster, faultsOf, found),
        ...lines.map((line) => note(sentence(plain(line.trim()))))];
    }));
  return section('h3', 'Find the owner of a key', form, element);
}

/**
 * Returns the section that shows one partition, or those of one worker.
 * @param {Cluster} cluster
 * @param {Owners} owners
 * @param {FaultsOf} faultsOf
 * @param {AbortSignal} pageSignal
 */
export function partitionLookup(cluster, owners, faultsOf, pageSignal) {
  const { element, follow } = liveResult(pageSignal);
  const refresh = (/** @type {AbortSignal} */ signal) => owners.refresh(signal);
  const input = el('input', {
    type: 'number', min: 0, required: true, placeholder: 'Number',
    'aria-label': 'Partition number',
  });
  const form = lookupForm(input, 'Show partition', (value) => follow(refresh, () => {
    const partition = Number(value);
    if (partition >= owners.partitions) {
      return [el('p', { class: 'failure' }, `The partitions are 0 to ${owners.partitions - 1}.`)];
    }
    const row = owners.rows.get(partition) ?? { partition, owner: '', token: '', state: 'free' };
    return ownership(cluster, faultsOf, { ...row, parked: owners.parked.includes(partition) });
  }));
  const whole = section('h3', 'Partitions', form, element);
  /** @param {string} worker */
  const showWorker = (worker) => {
    follow(refresh, () => {
      const numbers = owners.select(({ owner }) => owner === worker).map((row) => row.partition);
      return [el('p', {}, `${plain(worker)} owns ${counted(numbers.length, 'partition')}.`),
        note(numbers.join(', '))];
    });
    whole.scrollIntoView();
  };
  return { element: whole, showWorker };
}
