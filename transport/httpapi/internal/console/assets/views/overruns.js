// The holders that outlived their locks, and hold times against TTLs for each class of locks.

import { get } from '../api.js';
import { heard } from '../clock.js';
import { el, onAct, show } from '../dom.js';
import { count, counted, plain, preciseDuration, shortName } from '../format.js';
import { coverage, holdName, lateBy, overrunCard, successorText, timeText } from '../history.js';
import { elapsed, lockLink } from '../holders.js';
import { Polled } from '../polled.js';
import { note, section, sorted, table } from '../table.js';

/** @typedef {import('../types.js').Overrun} Overrun */
/** @typedef {import('../types.js').LockClass} LockClass */
/** @typedef {import('../types.js').HoldReport & {classes: LockClass[], asked: number}} Report */

const rowsShown = 20;
const mostRows = 200;
const recentMs = 3_600_000;
const periods = { '1 h': recentMs, '24 h': 24 * recentMs, '7 days': 168 * recentMs, All: 0 };
/** @type {Record<string, string>} */
const requests = { release: 'Release', renew: 'Renewal', delete: 'Plain DEL' };

/**
 * @param {number} most overruns
 * @param {AbortSignal} signal
 * @param {number} [periodMs] 0 for all records
 * @returns {Promise<Report>}
 */
export async function loadOverruns(most, signal, periodMs = 0) {
  const asked = periodMs && Date.now() - periodMs;
  const report = await get('v1/overruns', { count: most, since_unix_ms: asked }, signal);
  heard(report);
  return { ...report, asked };
}

export function overruns() {
  const controller = new AbortController();
  const { signal } = controller;
  const element = el('div', { class: 'page' });
  let chosen = '';
  let period = 0;
  let rows = rowsShown;
  const draw = () => show(element,
    el('section', {},
      el('div', { class: 'title' }, el('h1', {}, 'Overruns'),
        el('div', { class: 'segments', role: 'group', 'aria-label': 'Period' },
          Object.entries(periods).map(([label, ms]) => el('button', {
            type: 'button', 'data-act': 'period', 'data-ms': ms, 'aria-pressed': `${ms === period}`,
          }, label)))),
      note('An overrun is a holder that released or renewed a lock after it had expired. ',
        'Another client may have done the same work meanwhile.')),
    report.freshness.note(),
    report.value ? page(report.value, chosen) : !report.freshness.failed && note('Loading…'));
  const report = new Polled(3000, signal, () => loadOverruns(rows, signal, period), draw);
  addEventListener(sorted, draw, { signal });
  onAct(element, {
    period({ ms }) {
      period = Number(ms);
      report.refresh();
    },
    more() {
      rows = mostRows;
      report.refresh();
    },
    choose({ overrun = '' }) {
      chosen = overrun;
      draw();
      element.querySelector('.chosen-overrun')?.scrollIntoView({ block: 'nearest' });
    },
  });
  draw();
  return { element, title: 'Overruns', go() {}, stop: () => controller.abort() };
}

/**
 * The overview's warning about an overrun within the last hour.
 * @param {Report | undefined} report
 */
export function overrunWarning(report) {
  const last = report?.overruns.find(({ at_unix_ms: at }) => report.now_unix_ms - at < recentMs);
  return last && el('li', { class: 'warn long-text' },
    `A holder outlived the lock ${shortName(last.name)} at ${timeText(last.at_unix_ms)}. `,
    el('a', { href: '#/overruns' }, 'See overruns'));
}

/** @param {Overrun} overrun */
const keyOf = ({ database, name, holder }) =>
  JSON.stringify([database, name, holder.token, holder.waiter, holder.value]);

/**
 * Only database 0 has pages for its locks.
 * @param {{name: string, database: number}} lock
 */
const nameOf = ({ name, database }) => (database === 0 ? lockLink(name)
  : el('span', { class: 'name' }, `${plain(name)} (database ${database})`));

/**
 * @param {Report} report
 * @param {string} chosen
 */
function page(report, chosen) {
  const shown = report.overruns.find((one) => keyOf(one) === chosen) ?? report.overruns[0];
  const omitted = report.classes.reduce((sum, one) => sum + one.overruns, -report.overruns.length);
  return [
    shown ? el('section', { class: 'chosen-overrun' }, el('h2', {}, nameOf(shown)),
      overrunCard(shown)) : el('p', { class: 'lead' }, omitted > 0
      ? `${counted(omitted, 'older overrun')} counted without details.`
      : 'No overruns are recorded.'),
    shown && section('h2', 'Recent overruns', overrunTable(report.overruns),
      omitted > 0 && note(`${counted(omitted, 'older overrun')} not shown. `,
        report.cursor !== '' && (report.overruns.length < mostRows
          ? el('button', { type: 'button', 'data-act': 'more' }, 'Show more')
          : el('span', {}, el('code', {}, 'coordd overruns --count 0'), ' lists all.')))),
    report.classes.length > 0 && section('h2', 'Classes of locks', classTable(report),
      note('TTL used is the most of its TTL that a holder needed before it renewed or released. ',
        'Like a TTL, the times in this table omit outages of the cluster.')),
    coverage(report, report.asked),
  ];
}

/** @param {Overrun[]} list */
const overrunTable = (list) => table('Recent overruns',
  ['Lock', 'Time', 'Holder', 'TTL', 'Late by', 'Request', 'Held meanwhile by', ''],
  list.map((one) => ({
    key: keyOf(one),
    class: one.successors_total > 0 ? 'bad' : 'warn',
    cells: [nameOf(one), timeText(one.at_unix_ms),
      el('span', { class: 'long-text' }, holdName(one.holder)),
      one.holder.ttl_ms ? preciseDuration(one.holder.ttl_ms) : '–', lateBy(one),
      requests[one.action] ?? plain(one.action),
      el('span', { class: 'long-text' }, successorText(one) || 'No other client'),
      el('button', { type: 'button', 'data-act': 'choose', 'data-overrun': keyOf(one) },
        'Timeline')],
  })));

/** @param {Report} report */
const classTable = ({ classes, asked, known_since_unix_ms: since }) => table('Classes of locks',
  ['Class', 'Overruns', 'Holds', 'Expired', 'Deleted', 'Median', 'Longest', 'TTL', 'TTL used',
    'No TTL'],
  classes.map((one) => {
    const oldest = one.oldest_without_ttl;
    const measured = one.ttl_used_percent > 0 || (one.ttl_ms > 0 && one.holds > one.expired);
    return {
      key: one.class,
      class: one.level,
      values: [one.class, one.overruns, one.holds, one.expired, one.deleted, one.held_p50_ms,
        one.held_max_ms, one.ttl_ms, one.ttl_used_percent, one.without_ttl],
      cells: [
        [el('strong', { class: 'name' }, plain(one.class)),
          el('span', { class: 'long-text advice' }, one.advice,
            one.last_cause_unix_ms && ` This last happened at ${timeText(one.last_cause_unix_ms)}.`,
            oldest && [' ', nameOf(oldest), ` has had no TTL for ${elapsed(oldest)}.`],
            one.known_since_unix_ms > Math.max(since, asked) &&
              ` The number of holds is complete only since ${timeText(one.known_since_unix_ms)}.`)],
        count(one.overruns), count(one.holds), count(one.expired), count(one.deleted),
        one.sampled ? preciseDuration(one.held_p50_ms) : '–',
        one.holds ? preciseDuration(one.held_max_ms) : '–',
        one.ttl_ms ? preciseDuration(one.ttl_ms) : '–',
        measured ? `${count(one.ttl_used_percent)}%` : '–', count(one.without_ttl),
      ],
    };
  }));
