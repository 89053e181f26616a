// Holds on a common time axis, one row each, so that an overlap is visible.

import { el, svg } from './dom.js';
import { preciseDuration } from './format.js';

/**
 * @typedef {object} Bar times are Unix times
 * @property {string} label
 * @property {string} token
 * @property {number} since
 * @property {number} until
 * @property {number} [late] when the holder last used the lock after its expiry
 * @property {string} [failure] the outcome of a job's run that did not succeed
 */

const minWidth = 0.4; // in percent, so that a short hold stays visible

/**
 * The parts of a bar during which a late holder and a later hold were both active.
 * @param {Bar} bar
 * @param {Bar[]} bars
 */
function overlaps(bar, bars) {
  /** @type {(former: Bar, next: Bar) => number[][]} */
  const common = ({ until, late = 0 }, next) => (next.since >= until && next.since < late
    ? [[next.since, Math.min(next.until, late)]] : []);
  return bars.filter((other) => other !== bar)
    .flatMap((other) => [...common(bar, other), ...common(other, bar)]);
}

/** @param {Bar[]} unordered at least one */
export function timeline(unordered) {
  const bars = unordered.toSorted((a, b) => a.since - b.since);
  const start = bars[0].since;
  const span = Math.max(1, ...bars.map((bar) => (bar.late ?? bar.until) - start));
  /** @type {(kind: string, from: number, to: number) => SVGElement} */
  const rect = (kind, from, to) => svg('rect', {
    class: kind, height: '100%', x: `${Math.min(100 * (from - start) / span, 100 - minWidth)}%`,
    width: `${Math.max(100 * (to - from) / span, minWidth)}%`,
  });
  const rows = bars.flatMap((bar) => {
    const shared = overlaps(bar, bars);
    const text = `${bar.label} held the lock for ${preciseDuration(bar.until - bar.since)}` +
      (bar.late ? ` and was ${preciseDuration(bar.late - bar.until)} late` : '') +
      (bar.failure ? `, and its run ${bar.failure === 'lost' ? 'was lost' : 'failed'}` : '') +
      (shared.length > 0 ? ', overlapping with another holder' : '');
    return [
      el('span', { class: 'holder' }, el('span', { title: bar.label }, bar.label),
        el('small', {}, `token ${bar.token}`)),
      svg('svg', { role: 'img', 'aria-label': text }, svg('title', {}, text),
        rect(bar.failure ? 'failed' : 'held', bar.since, bar.until),
        bar.late !== undefined && rect('late', bar.until, bar.late),
        shared.map(([from, to]) => rect('overlap', from, to))),
    ];
  });
  const legend = {
    ...(bars.some((bar) => bar.failure) && { failed: 'Failed or lost run' }),
    ...(bars.some((bar) => bar.late) &&
      { late: 'Expired, still working', overlap: 'Two holders at once' }),
  };
  return el('figure', { class: 'timeline' }, rows,
    el('div', { class: 'axis' }, ['0', preciseDuration(span / 2), preciseDuration(span)]
      .map((label) => el('span', {}, label))),
    Object.keys(legend).length > 0 && el('figcaption', {},
      Object.entries({ held: 'Held', ...legend })
        .map(([kind, text]) => el('span', { class: kind }, text))));
}
