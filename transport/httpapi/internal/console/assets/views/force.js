// The dialog of a forced unlock. It names the holders, and ends no others.

import { get, path, post, Refusal } from '../api.js';
import { perform } from '../act.js';
import { el } from '../dom.js';
import { count, counted, duration, nameText, plain, shortName } from '../format.js';
import { elapsed, partyName, redissonFields } from '../holders.js';
import { ambiguityNote } from '../names.js';

/** @typedef {import('../act.js').Act} Act */
/** @typedef {import('../types.js').Lock} Lock */

/**
 * Whether there is a hold or a reservation to end. A lock that only has a queue has neither.
 * @param {Lock} info
 */
export const canForce = (info) => info.mode === 'redis' || info.holders_total > 0;

/**
 * The native holds that a forced unlock concerns.
 * @param {Lock} info
 * @param {string} [waiter]
 */
const chosen = (info, waiter) =>
  info.holders.filter((holder) => !waiter || holder.waiter === waiter);

/**
 * @param {Lock} info
 * @param {string} [waiter]
 */
const onlyReserved = (info, waiter) =>
  (waiter ? chosen(info, waiter).some(({ kept }) => kept) : info.state === 'reserved');

/**
 * @param {string} name
 * @param {Lock} info the lock as the operator sees it
 * @param {string} [waiter] ends only this hold
 */
export const forceUnlock = (name, info, waiter) => perform(unlockAct(name, info, waiter, false));

/**
 * @param {string} name
 * @param {Lock} info
 * @param {string | undefined} waiter
 * @param {boolean} changed whether an attempt has just found other holders
 * @returns {Act}
 */
function unlockAct(name, info, waiter, changed) {
  const condition = waiter ? { waiter } : { fingerprint: info.fingerprint };
  return {
    title: `Force unlock ${shortName(name)}?`,
    warning: changed ? 'The lock has changed since you looked, so it was not unlocked. ' +
      'Check who holds it now.' : undefined,
    details: [ambiguityNote(name), listHolders(info, waiter), otherNames(info)],
    ...describeEffect(info, waiter),
    reason: 'history',
    override: !changed ? undefined : {
      label: 'Unlock regardless of who holds it.',
      text: 'This is needed if a library changes the value with each renewal. ' +
        'It can end the hold of a healthy client, and all names of its multi-lock.',
    },
    button: 'Force unlock',
    run: async ({ reason, now, override }) => {
      try {
        const answer = await post(path`locks/${name}/force-unlock`,
          { reason, now, ...(!override && condition) });
        const rest = answer.until_ms - answer.now_ms;
        return `Ended ${counted(answer.ended, 'hold')} of ${shortName(name)}.` +
          (override ? '' : describeOthersEnded(info)) +
          (answer.until_ms > 0 ? ` It can be acquired again within ${duration(rest)}.` : '');
      } catch (error) {
        const current = !waiter && await inspectAfterMismatch(name, info, error);
        if (!current) {
          throw error;
        }
        return canForce(current) ? unlockAct(name, current, undefined, true)
          : `${shortName(name)} is already free.`;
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
  const identify = (/** @type {Lock} */ info) => JSON.stringify([info.state, info.fingerprint]);
  const current = await get(path`locks/${name}/inspect`).catch(() => null);
  return current && identify(current) !== identify(seen) ? current : null;
}

/**
 * @param {Lock} info
 * @param {string} [waiter]
 * @returns {Pick<Act, 'text' | 'now'>}
 */
function describeEffect(info, waiter) {
  if (info.mode === 'redis') {
    return {
      text: 'The holder of a Redis key cannot be told to stop. Stop it first if you can.',
      now: {
        label: 'Delete the key now.',
        text: 'Its holder may keep working, so only fencing tokens protect your data.',
        required: true,
      },
    };
  }
  const risk = 'Two clients may then work at the same time, so only fencing tokens protect your ' +
    'data.';
  if (onlyReserved(info, waiter)) {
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
  const lines = info.mode === 'redis' ? describeKeyHolders(info) : chosen(info, waiter)
    .map((holder) =>
      `${partyName(holder)}, acquired ${elapsed(holder)} ago${holder.kept ? ', ended' : ''}`);
  const omitted = waiter || info.type === 'list' ? 0
    : info.holders_total - info.holders.length + info.members_total - info.members.length;
  return lines.length > 0 && el('div', {},
    el('strong', {}, onlyReserved(info, waiter) ? 'Last held by' : 'Held by'),
    el('ul', { 'aria-label': 'Holders', tabindex: 0 }, lines.map((line) => el('li', {}, line)),
      omitted > 0 && el('li', {}, `and ${count(omitted)} more`)));
}

/**
 * Lists the names that end together with this one.
 * @param {Lock} info
 */
export function otherNames(info) {
  const { other_names: names = [], other_names_total: total = 0 } = info;
  return total > 0 && el('div', { class: 'other-names' },
    el('strong', {}, 'This is a multi-lock. A forced unlock also ends its other names:'),
    el('ul', { 'aria-label': 'Other names', tabindex: 0 },
      names.map((name) => el('li', { class: 'name' }, nameText(name))),
      total > names.length &&
        el('li', {}, `${counted(total - names.length, 'name')} that your user may not see`)));
}

/** @param {Lock} info */
function describeOthersEnded(info) {
  const { other_names: [first] = [], other_names_total: total = 0 } = info;
  if (total === 0) {
    return '';
  }
  return first === undefined ? ' The other names of its multi-lock ended too.'
    : ` ${shortName(first)}${total > 1 ? ` and ${count(total - 1)} more` : ''} ended with it.`;
}

/** @param {Lock} info */
function describeKeyHolders(info) {
  const fields = redissonFields(info);
  const members = fields.length > 0 ? fields : info.members;
  const holders = members.length > 0 ? members : [{ member: info.value, origin: info.origin }];
  return holders.map(({ member, origin }) =>
    plain((origin?.name || origin?.address || 'A Redis client') + (member && `: “${member}”`)));
}
