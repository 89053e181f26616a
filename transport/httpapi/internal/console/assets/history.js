// The past of a lock: its overruns, its timeline and its previous holders.

import { began, unixNow } from './clock.js';
import { el } from './dom.js';
import { count, plain, preciseDuration, reasonText, shortID, timeOfDay } from './format.js';
import { outcomeOf, stateLabel, tickText } from './jobs.js';
import { note, section, table } from './table.js';
import { timeline } from './timeline.js';

/** @typedef {import('./types.js').Hold} Hold */
/** @typedef {import('./types.js').Overrun} Overrun */
/** @typedef {import('./types.js').HoldReport} HoldReport */

const barsShown = 12;
const overrunsShown = 3;
const minOutageMs = 2000; // less is an election or a correction of the clock

/**
 * Past times come as Unix times, because the cluster's own time stops during an outage.
 * @param {number} unixMs
 */
export const timeText = (unixMs) => timeOfDay(new Date(unixMs));

/** @param {Hold} hold */
export function holdName({ client, origin, value, session, waiter, owner }) {
  const name = client || origin?.name || (!session && owner) || origin?.address || value ||
    (session && `session ${session}`) || (waiter ? `hold ${waiter}` : 'Unknown client');
  return plain(owner && owner !== name ? `${name} (${owner})` : name);
}

/** @param {Hold} hold one that has ended */
export const holdTime = (hold) => preciseDuration((hold.ended_unix_ms ?? 0) - began(hold));

/** @param {Overrun} overrun */
export const lateBy = ({ at_unix_ms: at, holder }) =>
  preciseDuration(at - (holder.ended_unix_ms ?? at));

/** @param {Hold} hold */
const hasFailed = ({ outcome }) => outcome === 'failed' || outcome === 'lost';

/** @param {Hold} hold */
const keyOf = ({ token, waiter, value }) => `${token} ${waiter || value}`;

/**
 * Names the holder whose lock was deleted, or else the first successor. It is empty for none.
 * @param {Overrun} overrun
 */
export function successorText({ action, successors, successors_total: total }) {
  const named = successors.at(action === 'delete' ? -1 : 0);
  return named ? holdName(named) + (total > 1 ? ` and ${count(total - 1)} more` : '') : '';
}

/**
 * @param {Hold} hold
 * @param {Overrun[]} overruns
 */
const overrunOf = (hold, overruns) => overruns.find(({ holder }) => keyOf(holder) === keyOf(hold));

/**
 * @param {Hold} hold
 * @param {Overrun[]} overruns
 * @param {number} end of the drawing
 * @returns {import('./timeline.js').Bar}
 */
const barOf = (hold, overruns, end) => ({
  label: holdName(hold), token: hold.token, since: began(hold),
  until: Math.min(hold.ended_unix_ms || end, end), late: overrunOf(hold, overruns)?.at_unix_ms,
  failure: hasFailed(hold) ? hold.outcome : undefined,
});

/**
 * Explains an overrun, and draws it up to shortly after the late request.
 * @param {Overrun} overrun
 */
export function overrunCard(overrun) {
  const { holder, successors, action, at_unix_ms: at } = overrun;
  const needed = at - began(holder);
  const outage = needed - (overrun.at_ms - holder.since_ms);
  const end = Math.min(at + needed / 4, Math.max(unixNow(), at));
  const did = action === 'delete' ? 'deleted its successor’s lock'
    : `tried to ${plain(action)} the lock`;
  return el('div', { class: 'overrun', 'data-key': keyOf(holder) },
    el('p', { class: 'long-text' }, `At ${timeText(at)}, `,
      el('strong', {}, holdName(holder)), ` ${did}, ${lateBy(overrun)} after its `,
      `TTL${holder.ttl_ms ? ` of ${preciseDuration(holder.ttl_ms)}` : ''} had run out. Meanwhile `,
      successors.length > 0 ? el('strong', {}, successorText(overrun)) : 'no other client',
      ' held it.',
      outage >= minOutageMs && ` The holder needed ${preciseDuration(needed)}, which includes ` +
        `${preciseDuration(outage)} in which the cluster was down and no TTL ran.`),
    timeline([holder, ...successors].map((hold) => barOf(hold, [overrun], end))));
}

/**
 * Says which period a report covers.
 * @param {HoldReport} report
 * @param {number} [asked] the Unix time since which it was requested
 */
export function coverage(report, asked = 0) {
  const { known_since_unix_ms: since, missing_nodes: missing } = report;
  const losses = report.losses_known_since_unix_ms ?? since;
  return note(`This covers the time since ${timeText(Math.max(since, asked))}.`,
    asked < since && ' Earlier records may be missing. A lock that was acquired earlier ' +
      'appears only after its next renewal or release.',
    losses < since &&
      ` Overruns and holds that were not released are complete since ${timeText(losses)}.`,
    missing.length > 0 &&
      ` Clients may be missing, because ${missing.map(shortID).join(' and ')} did not report.`);
}

/**
 * @param {HoldReport & {history: Hold[]}} report
 * @param {Hold[]} current the holders at this moment
 */
export function historySections(report, current) {
  const { history, overruns } = report;
  const ended = new Set(history.map(keyOf));
  const holds = [...current.filter((hold) => !ended.has(keyOf(hold))), ...history];
  const end = Math.max(unixNow(), report.now_unix_ms);
  const drawn = overruns.slice(0, 1).flatMap((one) => [one.holder, ...one.successors].map(keyOf));
  return [
    overruns.length > 0 && section('h3', 'Overruns',
      ...overruns.slice(0, overrunsShown).map(overrunCard),
      overruns.length > overrunsShown && note(`The newest ${overrunsShown} are shown.`)),
    section('h3', 'History',
      history.length > 0 && holds.some((hold) => !drawn.includes(keyOf(hold))) &&
        timeline(holds.slice(0, barsShown).map((hold) => barOf(hold, overruns, end))),
      history.length > 0 ? historyTable(history, overruns) : note('No previous holders.'),
      ...(report.ended_reservations ?? []).map(({ at_unix_ms: at, actor, why }) =>
        el('p', { class: 'long-text' },
          `At ${timeText(at)}, ${plain(actor)} ended a reservation: “${plain(why)}”`)),
      report.cursor ? note('Older holds are not shown. ', el('code', {}, 'coordd history --since'),
        ' lists them.') : coverage(report)),
  ];
}

/** @param {Hold} hold */
const runCells = (hold) => (!hold.outcome ? ['–', '–']
  : [stateLabel(outcomeOf(hold.outcome)), el('span', { class: 'long-text' }, tickText(hold))]);

/**
 * @param {Hold[]} history
 * @param {Overrun[]} overruns
 */
function historyTable(history, overruns) {
  const hasRuns = history.some((hold) => hold.outcome);
  return table('History',
    ['Holder', ...(hasRuns ? ['Outcome', 'Tick'] : []), 'Ended', 'Token', 'Held for', 'TTL',
      'Reason'],
    history.map((hold) => {
      const overrun = overrunOf(hold, overruns);
      const name = holdName(hold);
      const details = [hold.origin?.address, hold.value].map((text) => plain(text ?? ''))
        .filter((text) => text && text !== name);
      return {
        key: keyOf(hold),
        class: hold.actor || overrun || hasFailed(hold) ? 'bad' : '',
        cells: [
          el('span', { class: 'long-text' }, name,
            details.flatMap((text) => [' ', el('small', { class: 'name' }, text)])),
          ...(hasRuns ? runCells(hold) : []),
          timeText(hold.ended_unix_ms ?? 0), hold.token,
          (hold.began_earlier ? '>\u00a0' : '') + holdTime(hold),
          hold.ttl_ms ? preciseDuration(hold.ttl_ms)
            : hold.waiter || hold.began_earlier ? '–' : 'none',
          el('span', { class: 'long-text' }, reasonText(hold.reason ?? ''),
            hold.unchecked && ' with a plain DEL, which another task may have sent',
            hold.actor && ` by ${plain(hold.actor)}: “${plain(hold.why ?? '')}”`,
            overrun && `; its holder was ${lateBy(overrun)} late`),
        ],
      };
    }));
}
