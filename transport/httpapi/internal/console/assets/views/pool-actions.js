// What an operator can do to the workers and partitions of a pool.

import { path, post } from '../api.js';
import { perform } from '../act.js';
import { el } from '../dom.js';
import { counted, shortName } from '../format.js';
import { ambiguityNote } from '../names.js';
import { isReady } from './pool-workers.js';

/** @typedef {import('../types.js').Worker} Worker */

/**
 * Returns the button that parks or resumes a partition, if the user may do that.
 * @param {import('../cluster.js').Cluster} cluster
 * @param {number} partition
 * @param {boolean} parked
 */
export function partitionButton(cluster, partition, parked) {
  const verb = parked ? 'Resume' : 'Park';
  return cluster.operator && el('button', {
    type: 'button', 'data-act': verb.toLowerCase(), 'data-partition': partition,
    'aria-label': `${verb} partition ${partition}`,
  }, `${verb}…`);
}

/**
 * @param {string} name of the pool
 * @param {DOMStringMap} data of the button
 */
export const park = (name, { partition }) => perform({
  title: `Park partition ${partition} of ${shortName(name)}?`,
  details: ambiguityNote(name),
  text: 'Its owner hands it back, and requests for its keys fail until you resume it.',
  reason: 'events',
  button: 'Park partition',
  run: async ({ reason }) => {
    await post(path`pools/${name}/park`, { partition: Number(partition), reason });
    return `Parked partition ${partition}.`;
  },
});

/**
 * @param {string} name of the pool
 * @param {DOMStringMap} data of the button
 */
export const resume = (name, { partition }) => perform({
  title: `Resume partition ${partition} of ${shortName(name)}?`,
  details: ambiguityNote(name),
  text: 'It gets an owner again.',
  button: 'Resume partition',
  run: async () => {
    await post(path`pools/${name}/resume`, { partition: Number(partition) });
    return `Resumed partition ${partition}.`;
  },
});

/**
 * Says what happens to the partitions of a worker that is drained or evicted.
 * @param {string} id of the worker
 * @param {Worker[]} workers of the pool
 * @param {boolean} [offline]
 */
function describeDeparture(id, workers, offline = false) {
  if (!workers.some((other) => other.worker !== id && isReady(other))) {
    return {
      warning: 'No other worker is ready to take over. Until one is, partitions may be unserved.',
      text: offline ? 'The worker is offline, and loses its place in the pool.'
        : 'The worker drains its partitions, and leaves the pool.',
    };
  }
  return {
    text: offline ? 'The worker is offline. Its partitions go to the others immediately.'
      : 'The worker drains its partitions, hands them over to the others, and leaves the pool.',
  };
}

/**
 * @param {string} name of the pool
 * @param {DOMStringMap} data of the button
 * @param {Worker[]} workers of the pool
 */
export const drain = (name, { worker = '', epoch }, workers) => perform({
  title: `Drain ${shortName(worker)} of ${shortName(name)}?`,
  details: ambiguityNote(name),
  ...describeDeparture(worker, workers),
  reason: 'events',
  button: 'Drain worker',
  run: async ({ reason }) => {
    const answer = await post(path`pools/${name}/evict`, { worker, epoch, reason });
    return `Draining ${shortName(worker)}, which has ${counted(answer.partitions, 'partition')}.`;
  },
});

/**
 * @param {string} name of the pool
 * @param {DOMStringMap} data of the button
 * @param {Worker[]} workers of the pool
 */
export function evict(name, { worker = '', epoch, state }, workers) {
  const offline = state === 'reserved';
  return perform({
    title: `Evict ${shortName(worker)} from ${shortName(name)}?`,
    details: ambiguityNote(name),
    ...describeDeparture(worker, workers, offline),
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
