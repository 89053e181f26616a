// One lock: its holders, its queue and its history.

import { get, path } from '../api.js';
import { heard } from '../clock.js';
import { el, onAct } from '../dom.js';
import { count, counted, databases, nameText, plain } from '../format.js';
import { historySections, holdTime, timeText } from '../history.js';
import {
  elapsed, kindText, lockLink, originCells, originFacts, partyName, redissonFields, remaining,
  unknownOrigin,
} from '../holders.js';
import { jobPath } from '../jobs.js';
import { ambiguityNote, isAmbiguous } from '../names.js';
import { KilledSessions } from '../sessions.js';
import { watched } from '../watched.js';
import { facts, note, section, table } from '../table.js';
import { canForce, forceUnlock, otherNames } from './force.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../types.js').Lock} Lock */
/** @typedef {import('../types.js').Party} Party */

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {HTMLElement} into
 * @param {AbortSignal} signal
 */
export function lock(cluster, name, into, signal) {
  const killed = new KilledSessions();
  const load = async () => {
    const [info, history] = await Promise.all([
      get(path`locks/${name}/inspect`, {}, signal), get(path`locks/${name}/history`, {}, signal),
    ]);
    heard(info.now_unix_ms ? info : history);
    /** @type {Party[]} */
    const parties = info.holders;
    killed.refresh(parties.filter(({ kept }) => !kept).map(({ session }) => session), signal);
    return { info, history };
  };
  /** @type {Lock} */
  let shown;
  const seen = watched(into, signal, load, ({ info, history }) => {
    completeHolders(info.holders, history.history, killed);
    shown = info;
    return page(cluster, name, info, history);
  });
  onAct(into, {
    force: async ({ waiter }) => {
      await forceUnlock(name, shown, waiter);
      seen.again();
    },
  });
}

/**
 * Adds what a lock does not report: the client of an ended hold, which only its history has, and
 * whether an operator has ended a holder's session.
 * @param {Party[]} holders
 * @param {import('../types.js').Hold[]} history
 * @param {KilledSessions} killed
 */
function completeHolders(holders, history, killed) {
  for (const holder of holders) {
    holder.origin ??= history.find(({ waiter }) => waiter === holder.waiter)?.origin;
    holder.killed = !holder.kept && killed.reason(holder.session);
  }
}

/**
 * @param {Cluster} cluster
 * @param {string} name
 * @param {Lock} info
 * @param {Parameters<typeof historySections>[0]} history
 */
function page(cluster, name, info, history) {
  return [
    el('h2', { class: 'name' }, nameText(name)),
    el('p', { class: 'lead' }, summary(name, info)),
    ambiguityNote(name),
    history.history.some((hold) => hold.outcome) &&
      el('p', { 'data-key': 'job' }, el('a', { href: jobPath(name) }, 'Show its job')),
    otherNames(info),
    canForce(info) && el('p', { 'data-key': 'force' }, el('button',
      { type: 'button', class: 'danger', 'data-act': 'force', disabled: !cluster.operator },
      'Force unlock…'),
    !cluster.operator && el('small', {}, ' Only operators can do this.')),
    info.state === 'held' && facts(factsOf(info)),
    info.mode === 'redis' && keyClient(info),
    info.members.length > 0 && members(info),
    info.holders.length > 0 && holders(cluster, info, history.history),
    info.waiters.length > 0 && waiters(info),
    ...historySections(history, currentHolds(info)),
  ];
}

/** @type {Record<string, string>} */
const reservations = {
  delay: 'the last holder did not release it, and its lock delay is running',
  floor: 'its minimum hold time has not passed',
  unacknowledged: 'the last holder has not confirmed that it has stopped',
  handover: 'the next waiter gets it, but may need another lock first',
};

/**
 * @param {string} name
 * @param {Lock} info
 */
function summary(name, info) {
  const queue = info.queued > 0 ? ` ${count(info.queued)} waiting.` : '';
  if (info.state === 'free') {
    const free = isAmbiguous(name) ? 'The state of this lock is unknown.' : 'This lock is free.';
    return info.other_databases.length === 0 ? free
      : `This name is held in ${databases(info.other_databases)}, but not in database 0.`;
  }
  if (info.waits_for) {
    return el('span', {}, 'Not held, but its queue waits for ', lockLink(info.waits_for),
      `, which a multi-lock needs too.${queue}`);
  }
  if (info.state === 'reserved') {
    const rest = info.until_ms ? ` for up to ${remaining(info.until_ms)}` : '';
    return `Reserved${rest}: ${reservations[info.reserved] ?? plain(info.reserved)}.${queue}`;
  }
  const age = info.since_ms ? ` for ${elapsed(info)}` : '';
  const ended = info.holders.filter(({ kept }) => kept).length;
  const reserved = ended > 0
    ? ` ${counted(ended, 'ended hold is', 'ended holds are')} still reserved.` : '';
  const killed = info.holders.filter((holder) => holder.killed).length;
  const ending = killed === 0 ? '' : ' An operator has ended ' +
    (info.holders_total === 1 ? 'its session.' : `the session of ${counted(killed, 'holder')}.`);
  return `Held by ${heldBy(info, info.holders_total - ended)}${age}.${ending}${reserved}${queue}`;
}

/**
 * @param {Lock} info
 * @param {number} total of the native holds that have not ended
 */
function heldBy(info, total) {
  if (info.mode !== 'redis') {
    const first = info.holders.find(({ kept }) => !kept);
    return total === 1 && first ? partyName(first) : counted(total, 'holder');
  }
  const fields = redissonFields(info);
  if (fields.length > 1) {
    return counted(fields.length, 'Redisson thread');
  }
  const origin = fields[0]?.origin ?? info.origin;
  const value = info.value || fields[0]?.member;
  return plain(origin?.name || origin?.address || (value ? `“${value}”` : 'a Redis client'));
}

/**
 * @param {Lock} info
 * @returns {[string, import('../dom.js').Child][]}
 */
function factsOf(info) {
  return [
    ['Type', kindText(info.type || info.mode, redissonFields(info)[0]?.member)],
    ['Fencing token', info.token],
    ['Acquired', info.since_unix_ms ? timeText(info.since_unix_ms)
      : !info.since_ms && 'Before the nodes restarted'],
    ['Expires in', remaining(info.deadline_ms)],
    ['Permits in use', info.limit > 0 && `${count(info.used)} of ${count(info.limit)}`],
    ['Items', info.type === 'list' && count(info.members_total)],
    ['Value', info.value && el('code', {}, plain(info.value))],
  ];
}

/** @param {Lock} info */
function keyClient({ origin, missing_nodes: missing }) {
  return section('h3', origin?.renewed ? 'Renewed by' : 'Acquired by',
    origin ? facts(originFacts(origin)) : note(unknownOrigin(missing)));
}

/** @param {Lock} info */
function members(info) {
  const fields = redissonFields(info);
  const shown = fields.length > 0 ? fields : info.members;
  const [title, ...columns] = fields.length > 0
    ? ['Holders', 'Redisson ID and thread', 'Hold count']
    : info.type === 'hash' ? ['Fields', 'Field', 'Value'] : ['Members', 'Member', 'Score'];
  const rows = shown.map(({ member, value, origin }) => ({
    key: member,
    cells: [el('code', {}, plain(member)), plain(value), plain(origin?.name ?? ''),
      ...(origin ? originCells(origin) : ['', ''])],
  }));
  return section('h3', title, table(title, [...columns, 'Client name', 'User', 'Address'], rows),
    omitted(info.members_total - info.members.length));
}

/** @param {number} n */
const omitted = (n) => n > 0 && note(`${count(n)} more not shown.`);

/**
 * @param {Cluster} cluster
 * @param {Lock} info
 * @param {import('../types.js').Hold[]} history
 */
function holders(cluster, info, history) {
  const several = info.holders_total > 1;
  const heldFor = (/** @type {Party} */ holder) => {
    const past = history.find(({ waiter }) => waiter === holder.waiter);
    return past ? holdTime(past) : holder.kept ? '–' : elapsed(holder);
  };
  return section('h3', several ? 'Holders' : 'Holder',
    table('Holders', ['Client', 'User', 'Address', 'Held for', 'Metadata', ''],
      info.holders.map((holder) => ({
        key: holder.waiter,
        class: holder.kept || holder.killed ? 'warn' : '',
        cells: [
          [partyLink(holder), holder.kept && el('small', { class: 'ended' },
            ` Ended, reserved for up to ${remaining(holder.deadline_ms)}`),
          holder.killed && el('small', { class: 'ended' }, ' Its session was ended: ' +
            `“${plain(holder.killed)}”. The hold expires in ${remaining(holder.deadline_ms)}.`)],
          ...originCells(holder.origin), heldFor(holder), plain(holder.meta),
          several && cluster.operator && el('button',
            { type: 'button', 'data-act': 'force', 'data-waiter': holder.waiter },
            holder.kept ? 'End reservation…' : 'End hold…'),
        ],
      }))),
    omitted(info.holders_total - info.holders.length),
    info.holders.some((holder) => !holder.origin && !holder.kept) &&
      note(unknownOrigin(info.missing_nodes)));
}

/** @param {Party} party */
const partyLink = (party) => (party.session
  ? el('a', { href: `#/sessions/${party.session}` }, partyName(party)) : partyName(party));

/** @param {Lock} info */
function waiters(info) {
  return section('h3', 'Queue',
    table('Queue', ['Client', 'Position', 'User', 'Address', 'Waiting for', 'Times out in'],
      info.waiters.map((waiter) => ({
        key: waiter.waiter,
        cells: [partyLink(waiter), count(waiter.queued), ...originCells(waiter.origin),
          elapsed(waiter), remaining(waiter.deadline_ms)],
      }))),
    omitted(info.queued - info.waiters.length));
}

/**
 * @param {Lock} info
 * @returns {import('../types.js').Hold[]}
 */
function currentHolds(info) {
  if (info.mode !== 'redis') {
    return info.holders.filter(({ kept }) => !kept)
      .map((holder) => ({ token: info.token, ...holder }));
  }
  const { token, since_ms, since_unix_ms, origin } = info;
  const value = info.value || redissonFields(info)[0]?.member;
  return since_ms ? [{ token, since_ms, since_unix_ms, value, origin }] : [];
}
