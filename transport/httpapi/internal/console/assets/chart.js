// Line charts with a time axis and a value axis, and bars that show a fraction.

import { el, svg } from './dom.js';
import { timeOfDay } from './format.js';

/** @typedef {import('./types.js').Point} Point */

/**
 * @typedef {object} Chart
 * @property {string} title
 * @property {(value: number) => string} format for the axis and the current value
 * @property {string} [unit] follows the current value
 * @property {number} least the smallest top of the value axis
 * @property {boolean} [binary] whether the values are bytes
 * @property {boolean} [bad] whether any value above zero is a problem
 * @property {{label?: string, value: (point: Point) => number}[]} lines NaN is a gap
 */

const steps = 60;
const height = 100;
const minutes = new Intl.DateTimeFormat('en-GB', { timeStyle: 'short' });

/**
 * @param {Chart} spec
 * @param {import('./types.js').Metrics} metrics
 */
export function chart(spec, { points, step_ms: step, end_unix_ms: end }) {
  /** @param {Point} point */
  const x = (point) => steps - Math.round((end - point.end_unix_ms) / step);
  const values = points.flatMap((point) => spec.lines.map((line) => line.value(point)));
  const peak = Math.max(0, ...values.filter(Number.isFinite));
  const top = axisTop(Math.max(peak, spec.least), spec.binary);
  /** @param {number} value */
  const text = (value) => (Number.isFinite(value) ? spec.format(value) + (spec.unit ?? '') : '–');
  /** @param {Point | undefined} point */
  const reading = (point) => spec.lines.map((line) =>
    [line.label, text(point ? line.value(point) : NaN)].filter(Boolean).join(' '));
  // The newest step may not have been sampled yet.
  const current = reading(points.findLast((point) => x(point) >= steps - 1));
  const drawing = svg('svg', {
    viewBox: `0 0 ${steps} ${height}`, preserveAspectRatio: 'none', role: 'img',
    'aria-label': `${spec.title}: now ${current.join(', ')}; peak ${text(peak)}`,
  },
  svg('path', { class: 'grid', d: `M0 0H${steps}M0 ${height / 2}H${steps}` }),
  spec.lines.map((line, i) => svg('path', {
    class: `line line-${i}`,
    d: pathOf(points.map((point) => [x(point), height * (1 - line.value(point) / top)])),
  })),
  points.map((point) => svg('rect', { x: x(point) - 0.5, y: 0, width: 1, height },
    svg('title', {}, `${timeOfDay(new Date(point.end_unix_ms))}: ${reading(point).join(', ')}`))));
  /** @param {number} back steps before the end */
  const time = (back) => (step < 30_000 ? timeOfDay : minutes.format)(new Date(end - back * step));
  return el('figure', { class: spec.bad && peak > 0 ? 'chart bad' : 'chart' },
    el('figcaption', {}, el('span', {}, spec.title), ' ', el('span', { class: 'now' },
      current.map((part, i) =>
        el('b', { class: spec.lines.length > 1 && `key line-${i}` }, part)))),
    el('div', { class: 'axis y' }, [top, top / 2, 0].map((v) => el('span', {}, spec.format(v)))),
    drawing,
    el('div', { class: 'axis x' },
      [steps, steps / 2, 0].map((back) => el('span', {}, time(back)))));
}

/**
 * The smallest round number that is at least the value, and whose half is round too.
 * @param {number} value
 * @param {boolean} [binary]
 */
function axisTop(value, binary) {
  if (binary) {
    return 2 ** Math.ceil(Math.log2(value));
  }
  const power = 10 ** Math.floor(Math.log10(value));
  return power * ([1, 2, 4, 6, 8].find((factor) => factor * power >= value) ?? 10);
}

/**
 * Connects neighboring points. A point without neighbors is drawn as a dot.
 * @param {number[][]} points pairs of x and y
 */
function pathOf(points) {
  const known = points.filter(([, y]) => Number.isFinite(y));
  return known.map(([x, y], i) => (known[i - 1]?.[0] === x - 1
    ? `L${x} ${y.toFixed(1)}` : `M${x} ${y.toFixed(1)}h0`)).join('') || 'M0 0';
}

/**
 * A horizontal bar. It is decoration, so the same figure must stand beside it as text. It is drawn
 * with SVG because the page's security policy forbids style attributes.
 * @param {{class: string, from?: number, to: number}[]} parts fractions from 0 to 1
 * @param {number} [mark] a fraction at which to draw a line
 */
export function bar(parts, mark) {
  /** @param {number} fraction */
  const percent = (fraction) => `${(100 * Math.min(1, Math.max(0, fraction))).toFixed(2)}%`;
  return svg('svg', { class: 'bar', 'aria-hidden': 'true' },
    parts.map(({ from = 0, to, ...part }) => svg('rect',
      { class: part.class, x: percent(from), width: percent(to - from), height: '100%' })),
    mark !== undefined &&
      svg('line', { x1: percent(mark), x2: percent(mark), y1: '-25%', y2: '125%' }));
}
