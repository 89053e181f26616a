// The dialog of a forced unlock. It names the holders, and ends no others.

import { get, path, post, Refusal } from '../api.js';
import { perform } from '../act.js';
import { el } from '../dom.js';
import { count, counted, duration, plain } from '../format.js';
import { elapsed, partyName, redissonFields } from '../holders.js';

/** @typedef {import('../act.js').Act} Act */
/** @typedef {import('../types.js').Lock} Lock */

/**
 * @param {string} name
 * @param {Lock} info the lock as the operator sees it
 * @param {string} [waiter] ends only this hold
 */
export const forceUnlock = (name, info, waiter) => perform(unlockAct(name, info, waiter, false));

/**
 * Returns the fields of the request that restrict it to these holders, or null if there are none.
 * @param {Lock} info
 * @param {string} [waiter]
 */
function conditionOf(info, waiter) {
  if (waiter) {
    return { waiter };
  }
  if (info.fingerprint) {
    return { fingerprint: info.fingerprint };
  }
  // A cluster whose upgrade is not finalized can still check the ID of one hold.
  return info.holders_total === 1 ? { waiter: info.holders[0].waiter } : null;
}

/**
 * @param {string} name
 * @param {Lock} info
 * @param {string | undefined} waiter
 * @param {boolean} changed whether an attempt has just found other holders
 * @returns {Act}
 */
function unlockAct(name, info, waiter, changed) {
  const condition = conditionOf(info, waiter);
  return {
    title: `Force unlock ${plain(name)}?`,
    warning: changed ? 'The lock has changed since you looked, so it was not unlocked. ' +
      'Check who holds it now.' : undefined,
    details: listHolders(info, waiter),
    ...describeEffect(info),
    reason: true,
    override: condition && !changed ? undefined : {
      label: 'Unlock regardless of who holds it.',
      text: condition ? 'This is needed if a library changes the value with each renewal. ' +
        'It can end the hold of a healthy client.'
        : 'The cluster cannot check the holders until its upgrade is finalized.',
      required: !condition,
    },
    button: 'Force unlock',
    run: async ({ reason, now, override }) => {
      try {
        const answer = await post(path`locks/${name}/force-unlock`,
          { reason, now, ...(!override && condition) });
        const rest = answer.until_ms - answer.now_ms;
        return `Ended ${counted(answer.ended, 'hold')} of ${plain(name)}.` + (answer.until_ms > 0
          ? ` It can be acquired again within ${duration(rest)}.` : '');
      } catch (error) {
        const current = !waiter && await inspectAfterMismatch(name, info, error);
        if (!current) {
          throw error;
        }
        return current.state === 'free' ? `${plain(name)} is already free.`
          : unlockAct(name, current, undefined, true);
      }
    },
  };
}

/**
 * Returns the current lock if an unlock was refused because the lock has changed, and else null.
 * @param {string} name
 * @param {Lock} seen
 * @param {unknown} error
 * @returns {Promise<Lock | null>}
 */
async function inspectAfterMismatch(name, seen, error) {
  if (!(error instanceof Refusal) || !['conflict', 'not_held'].includes(error.code)) {
    return null;
  }
  const identify = (/** @type {Lock} */ info) => JSON.stringify([info.state, conditionOf(info)]);
  const current = await get(path`locks/${name}/inspect`).catch(() => null);
  return current && identify(current) !== identify(seen) ? current : null;
}

/**
 * @param {Lock} info
 * @returns {Pick<Act, 'text' | 'now'>}
 */
function describeEffect(info) {
  if (info.mode === 'redis') {
    return {
      text: 'The key is deleted immediately. Its holder is not notified and may keep working, so ' +
        'only fencing tokens protect your data.',
    };
  }
  const risk = 'Two clients may then work at the same time, so only fencing tokens protect your ' +
    'data.';
  if (info.state === 'reserved') {
    return {
      text: 'The hold has ended, but the lock is still reserved.',
      now: { label: 'End the reservation now.', text: risk, required: true },
    };
  }
  return {
    text: 'The holder is told to stop. The next waiter gets the lock when the holder confirms, ' +
      'or when its lease expires.',
    now: { label: 'Do not wait for the holder.', text: risk },
  };
}

/**
 * @param {Lock} info
 * @param {string} [waiter]
 */
function listHolders(info, waiter) {
  const lines = info.mode === 'redis' ? describeKeyHolders(info) : info.holders
    .filter((holder) => !waiter || holder.waiter === waiter)
    .map((holder) => `${partyName(holder)}, acquired ${elapsed(holder.since_ms)} ago`);
  const omitted = waiter || info.type === 'list' ? 0
    : info.holders_total - info.holders.length + info.members_total - info.members.length;
  return lines.length > 0 && el('div', {},
    el('strong', {}, info.state === 'reserved' ? 'Last held by' : 'Held by'),
    el('ul', { 'aria-label': 'Holders', tabindex: 0 }, lines.map((line) => el('li', {}, line)),
      omitted > 0 && el('li', {}, `and ${count(omitted)} more`)));
}

/** @param {Lock} info */
function describeKeyHolders(info) {
  const fields = redissonFields(info);
  const members = fields.length > 0 ? fields : info.members;
  const holders = members.length > 0 ? members : [{ member: info.value, origin: info.origin }];
  return holders.map(({ member, origin }) =>
    plain((origin?.name || origin?.address || 'A Redis client') + (member && `: “${member}”`)));
}
