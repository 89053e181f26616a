// Tables, which become cards on a phone and can be sorted by their columns.

import { el } from './dom.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {{column: number, descending: boolean}} Order */

/**
 * @typedef {object} Row
 * @property {string} key
 * @property {string} [class]
 * @property {(Child | Child[])[]} cells
 * @property {Child[]} [below] remarks, which get the full width of the table
 * @property {(string | number)[]} [values] what the first columns are sorted by
 */

/** @type {Map<string, Order>} the order that the user has chosen, by table label */
const orders = new Map();
export const forgetOrders = () => orders.clear();
const collator = new Intl.Collator('en', { numeric: true });

/** Dispatched on the window after the user has sorted a table. Views then draw themselves again. */
export const sorted = 'tablesorted';

/**
 * @param {string | number} a
 * @param {string | number} b
 */
export const compare = (a, b) => (typeof a === 'number' && typeof b === 'number'
  ? a - b || 0 : collator.compare(String(a), String(b)));

/**
 * @param {string} label names the table for screen readers, and must be unique
 * @param {string[]} columns
 * @param {Row[]} rows
 */
export function table(label, columns, rows) {
  const sortable = rows.length > 1 ? rows[0].values?.length ?? 0 : 0;
  const order = sortable > 0 ? orders.get(label) : undefined;
  const ordered = !order ? rows : rows.toSorted((a, b) => (order.descending ? -1 : 1) *
    compare(a.values?.[order.column] ?? '', b.values?.[order.column] ?? ''));
  const heads = columns.map((title, i) => (title === '' ? el('td')
    : el('th', { scope: 'col', 'aria-sort': ariaSort(order, i), class: i >= sortable && 'fixed' },
      i < sortable ? sortButton(title, i) : title)));
  return el('table', { 'aria-label': label, class: sortable > 0 && 'sortable', 'data-key': label },
    el('thead', {}, el('tr', {}, heads)),
    el('tbody', {}, ordered.flatMap((row) => [
      el('tr', { 'data-key': row.key, class: row.class }, row.cells.map((cell, i) =>
        el('td', { 'data-title': columns[i] || null, class: cell === '–' && 'none' },
          ...(Array.isArray(cell) ? cell : [cell])))),
      !!row.below?.length && el('tr', { class: `below ${row.class ?? ''}` },
        el('td', { colspan: columns.length }, row.below)),
    ])));
}

/**
 * @param {string} title
 * @param {number} column
 */
export const sortButton = (title, column) =>
  el('button', { type: 'button', class: 'sort', 'data-column': column }, title);

/**
 * @param {Order | undefined} order
 * @param {number} column
 */
export const ariaSort = (order, column) =>
  order?.column === column && (order.descending ? 'descending' : 'ascending');

/**
 * Returns the order after a click, or undefined if the click was not on a sort button.
 * @param {MouseEvent} event
 * @param {Order | undefined} order
 * @param {(column: number) => boolean} [startsDescending]
 * @returns {Order | undefined}
 */
export function clickedOrder(event, order, startsDescending = () => false) {
  const button = event.target instanceof Element && event.target.closest('button.sort');
  if (!button) {
    return undefined;
  }
  const column = Number(button.getAttribute('data-column'));
  return {
    column, descending: order?.column === column ? !order.descending : startsDescending(column),
  };
}

document.addEventListener('click', (event) => {
  const label = event.target instanceof Element &&
    event.target.closest('table')?.getAttribute('aria-label');
  const order = label && clickedOrder(event, orders.get(label));
  if (order) {
    orders.set(label, order);
    dispatchEvent(new Event(sorted));
  }
});

/**
 * A list of terms and their values. Pairs without a value are left out.
 * @param {[string, Child | Child[]][]} pairs
 */
export function facts(pairs) {
  return el('dl', { class: 'facts' }, pairs.filter(([, value]) => value).map(([term, value]) =>
    el('div', { 'data-key': term }, el('dt', {}, term),
      el('dd', {}, ...(Array.isArray(value) ? value : [value])))));
}

/**
 * A section with a heading.
 * @param {'h2' | 'h3'} level
 * @param {string} title
 * @param {...Child} children
 */
export const section = (level, title, ...children) =>
  el('section', { 'data-key': title }, el(level, {}, title), ...children);

/** @param {...Child} text a remark in a lighter color */
export const note = (...text) => el('p', { class: 'sum' }, ...text);
