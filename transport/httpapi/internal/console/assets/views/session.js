// One session: its client, its locks and its pools.

import { get, path, post, Refusal } from '../api.js';
import { perform } from '../act.js';
import { heard } from '../clock.js';
import { el, onAct } from '../dom.js';
import { count, counted, duration, plain, shortName } from '../format.js';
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
      heard(info);
      return { info, pools: (await memberships(signal)).filter((one) => one.session === id) };
    } catch (error) {
      if (error instanceof Refusal && error.code === 'no_session') {
        return { info: null, pools: [] };
      }
      throw error;
    }
  };
  /** @type {{info: any, pools: Membership[]} | undefined} the last state in which it existed */
  let shown;
  const seen = watched(into, signal, load, ({ info, pools }) => {
    if (!info) {
      return [el('h2', {}, `Session ${plain(id)}`), el('p', { class: 'lead' },
        shown ? 'This session has ended.' : 'There is no such session. It may have ended.')];
    }
    shown = { info, pools };
    return page(cluster, info, pools);
  });
  onAct(into, {
    end: async () => {
      await end(shown?.info, shown?.pools ?? []);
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
  const left = remaining(info.deadline_ms);
  return [
    el('h2', { class: 'name' }, plain(nameOf(info))),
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
    el('p', { 'data-key': 'end' }, el('button',
      { type: 'button', class: 'danger', 'data-act': 'end', disabled: !cluster.operator },
      info.killed ? 'End session now…' : 'End session…'),
    !cluster.operator && el('small', {}, ' Only operators can do this.')),
  ];
}

/** @param {any} info */
const nameOf = (info) => info.client || info.origin?.name || `Session ${info.session}`;

/** @param {any} info */
function held(info) {
  if (info.holds.length === 0) {
    return note('This session holds no locks.');
  }
  return table('Locks held', ['Name', 'Held for', 'Token', 'Owner'],
    info.holds.map((/** @type {any} */ hold) => ({
      key: `${hold.waiter} ${hold.name}`,
      values: [hold.name, -hold.since_ms],
      cells: [lockLink(hold.name), elapsed(hold), hold.token, plain(hold.owner)],
    })));
}

/**
 * @param {any} info
 * @param {Membership[]} pools
 */
function end(info, pools) {
  const [id, name] = [info.session, shortName(nameOf(info))];
  const left = remaining(info.deadline_ms);
  return perform({
    title: `End the session of ${name}?`,
    details: el('p', {}, `It has ${counted(info.holds_total, 'lock')}`,
      info.waits_total > 0 && `, waits for ${count(info.waits_total)}`,
      pools.length > 0 && `, and works in ${counted(pools.length, 'pool')}`, '.'),
    text: info.killed ? `It has been ended, and keeps its locks and partitions for ${left}.`
      : 'The session cannot be renewed, and its waits end. It keeps its locks and partitions ' +
        `until it expires, which takes up to ${duration(info.ttl_ms)} and gives its client time ` +
        'to stop.',
    reason: 'history',
    now: {
      label: 'Release its locks and partitions immediately.',
      text: 'Its client may still be working, so only fencing tokens protect your data.',
      required: info.killed !== '',
    },
    button: 'End session',
    run: async ({ reason, now: immediately }) => {
      const answer = await post(path`sessions/${id}/kill`, { reason, now: immediately });
      const rest = answer.at_ms - answer.now_ms;
      return `The session of ${name} ${rest > 0 ? `ends within ${duration(rest)}` : 'has ended'}.`;
    },
  });
}
