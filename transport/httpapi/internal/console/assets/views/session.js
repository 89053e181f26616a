// One session: its client, its locks and its pools.

import { get, path, post, Refusal } from '../api.js';
import { perform } from '../act.js';
import { heard } from '../clock.js';
import { el, onAct } from '../dom.js';
import { count, duration, plain } from '../format.js';
import { elapsed, lockLink, originFacts, remaining } from '../holders.js';
import { facts, note, section, table } from '../table.js';
import { watched } from '../watched.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Worker & {pool: string}} Membership */

const maxPools = 32; // each costs a request

/**
 * Returns the workers of all pools. A pool that cannot be read is left out, so that a user without
 * access to pools can still list sessions.
 * @param {AbortSignal} signal
 * @returns {Promise<Membership[]>}
 */
export async function memberships(signal) {
  /** @type {{pools: {name: string}[]}} */
  const { pools } = await get('v1/pools', {}, signal).catch(() => ({ pools: [] }));
  /** @type {PromiseSettledResult<import('../types.js').Pool>[]} */
  const results = await Promise.allSettled(
    pools.slice(0, maxPools).map(async ({ name }) => get(path`pools/${name}`, {}, signal)));
  return results.flatMap((result) => (result.status === 'rejected' ? []
    : result.value.workers.map((worker) => ({ ...worker, pool: result.value.name }))));
}

/**
 * @param {Cluster} cluster
 * @param {string} id
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function session(cluster, id, into, signal) {
  const load = async () => {
    try {
      const info = await get(path`sessions/${id}`, { origins: true }, signal);
      heard(info.now_ms);
      return { info, pools: (await memberships(signal)).filter((one) => one.session === id) };
    } catch (error) {
      if (error instanceof Refusal && error.code === 'no_session') {
        return { info: null, pools: [] };
      }
      throw error;
    }
  };
  const seen = watched(into, signal, load, ({ info, pools }) => (info ? page(cluster, info, pools)
    : [el('h2', {}, `Session ${plain(id)}`),
      el('p', { class: 'lead' }, 'This session has ended.')]));
  onAct(into, {
    end: async ({ name = '' }) => {
      await end(id, name);
      seen.again();
    },
  });
}

/**
 * @param {Cluster} cluster
 * @param {any} info
 * @param {Membership[]} pools
 */
function page(cluster, info, pools) {
  const name = plain(info.client || info.origin?.name || `Session ${info.session}`);
  const left = remaining(info.deadline_ms);
  return [
    el('h2', { class: 'name' }, name),
    el('p', { class: 'lead' }, info.killed
      ? `An operator ended this session: “${plain(info.killed)}”. Its locks expire in ${left}.`
      : `Expires in ${left} unless its client renews it.`),
    facts([['Session', info.session], ['TTL', duration(info.ttl_ms)], ...originFacts(info.origin),
      ['Unacknowledged lost locks', info.losses_total > 0 && count(info.losses_total)],
      ['Metadata', plain(info.meta)]]),
    section('h3', 'Locks', held(info), info.holds_total > info.holds.length &&
      note(`${count(info.holds_total - info.holds.length)} more not shown.`)),
    info.waits.length > 0 && section('h3', 'Waiting for',
      table('Waiting for', ['Name', 'Position', 'Times out in'],
        info.waits.map((/** @type {any} */ wait) => ({
          key: `${wait.waiter} ${wait.name}`,
          cells: [lockLink(wait.name), count(wait.queued), remaining(wait.deadline_ms)],
        })))),
    pools.length > 0 && section('h3', 'Pools', table('Pools', ['Pool', 'Worker', 'Partitions'],
      pools.map(({ pool, worker, owned }) => ({
        key: `${pool} ${worker}`,
        cells: [el('a', { href: `#/pools/${encodeURIComponent(pool)}` }, plain(pool)),
          plain(worker), count(owned)],
      })))),
    !info.killed && el('p', { 'data-key': 'end' }, el('button', {
      type: 'button', class: 'danger', 'data-act': 'end', 'data-name': name,
      disabled: !cluster.operator,
    }, 'End session…'), !cluster.operator && el('small', {}, ' Only operators can do this.')),
  ];
}

/** @param {any} info */
function held(info) {
  if (info.holds.length === 0) {
    return note('This session holds no locks.');
  }
  return table('Locks held', ['Name', 'Held for', 'Token', 'Owner'],
    info.holds.map((/** @type {any} */ hold) => ({
      key: `${hold.waiter} ${hold.name}`,
      values: [hold.name, -hold.since_ms],
      cells: [lockLink(hold.name), elapsed(hold.since_ms), hold.token, plain(hold.owner)],
    })));
}

/**
 * @param {string} id
 * @param {string} name
 */
function end(id, name) {
  return perform({
    title: `End the session of ${name}?`,
    text: 'The session can no longer be renewed. Its locks are released when its TTL expires, ' +
      'which gives its client time to stop.',
    reason: true,
    now: {
      label: 'Release its locks immediately.',
      text: 'Its client may still be working, so only fencing tokens protect your data.',
    },
    button: 'End session',
    run: async ({ reason, now: immediately }) => {
      const answer = await post(path`sessions/${id}/kill`, { reason, now: immediately });
      const rest = answer.at_ms - answer.now_ms;
      return `The session of ${name} ${rest > 0 ? `ends within ${duration(rest)}` : 'has ended'}.`;
    },
  });
}
