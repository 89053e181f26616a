// A list of any length, of which only the rows in sight are drawn.

import { el, show } from './dom.js';
import { Freshness } from './freshness.js';
import { nameLink, roomIn } from './names.js';
import { Pages } from './pages.js';
import { repeat, repeatCostly } from './repeat.js';
import { ariaSort, clickedOrder, sortButton } from './table.js';

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {boolean} sortable
 * @property {boolean} [descending] whether the first click sorts in descending order
 * @property {string} [hint]
 */

/**
 * @template R
 * @typedef {object} Options
 * @property {string} label what the list shows
 * @property {string} kind its class, which has the widths of the columns
 * @property {Column[]} columns
 * @property {import('./table.js').Order} order the initial one
 * @property {(order: import('./table.js').Order, cursor: string, signal: AbortSignal) =>
 *   Promise<import('./pages.js').Page<R>>} load
 * @property {(row: R) => (import('./dom.js').Child)[]} cells the first one is the name
 * @property {(row: R) => string} href
 * @property {(loaded: number, total: number) => string} sum says how much there is
 * @property {string} empty what to say when there is nothing
 */

const overscan = 6; // rows drawn beyond each edge
const refreshPause = 2000;
const tick = 1000;

/** @template R */
export class List {
  /** @param {Options<R>} options */
  constructor(options) {
    this.options = options;
    this.space = el('div', { class: 'space', role: 'rowgroup', 'data-keep': true });
    this.order = options.order;
    this.head = el('div', { class: 'row head', role: 'row' });
    this.head.addEventListener('click', (event) => this.sort(event));
    this.drawHead();
    this.scroller = el('div', { class: `list ${options.kind}`, role: 'table',
      'aria-label': options.label }, el('div', { role: 'rowgroup', class: 'heads' }, this.head),
    this.space);
    this.foot = el('p', { class: 'sum', role: 'status' });
    this.element = el('div', { class: 'long' }, this.scroller, this.foot);
    /** @type {number | undefined} the next drawing */
    this.frame = undefined;
    /** @type {Map<number, HTMLElement>} */
    this.drawn = new Map();
    this.controller = new AbortController();
    this.pages = this.newPages();
    this.freshness = new Freshness();
    this.loading = false;
    this.scroller.addEventListener('scroll', () => this.later(), { passive: true });
    this.scroller.addEventListener('keydown', (event) => this.move(event));
    new ResizeObserver(() => this.draw()).observe(this.scroller);
    const { signal } = this.controller;
    repeatCostly(refreshPause, signal, () => this.refresh());
    repeat(tick, signal, () => this.draw());
  }

  newPages() {
    const { order } = this;
    return new Pages((cursor) => this.options.load(order, cursor, this.controller.signal));
  }

  /** @param {MouseEvent} event */
  sort(event) {
    const order = clickedOrder(event, this.order,
      (column) => this.options.columns[column].descending ?? false);
    if (order) {
      this.order = order;
      this.drawHead();
      this.restart();
    }
  }

  drawHead() {
    show(this.head, this.options.columns.map(({ title, sortable, hint }, i) => el('span', {
      role: 'columnheader', 'data-title': title, 'aria-sort': ariaSort(this.order, i), title: hint,
      class: !sortable && 'fixed',
    }, sortable ? sortButton(title, i) : title)));
  }

  /** Begins anew, as after another search. */
  restart() {
    this.pages = this.newPages();
    this.freshness = new Freshness();
    this.scroller.scrollTop = 0;
    this.refresh();
  }

  stop() {
    this.controller.abort();
  }

  async refresh() {
    const { pages } = this;
    const [first, last] = this.window();
    await this.attempt(() => pages.refresh(first, last));
  }

  async more() {
    // After a failure, the next refresh decides when to try again.
    if (!this.loading && !this.freshness.failed && !this.pages.complete &&
      this.pages.pages.length > 0) {
      this.loading = true;
      await this.attempt(() => this.pages.more());
      this.loading = false;
    }
  }

  /** @param {() => Promise<void>} load */
  async attempt(load) {
    const { freshness } = this;
    try {
      await load();
      freshness.succeed();
    } catch (error) {
      freshness.fail(error);
    }
    if (!this.controller.signal.aborted) {
      this.draw();
    }
  }

  /** The first row in sight, and the one behind the last. */
  window() {
    const height = this.rowHeight();
    const top = this.scroller.scrollTop;
    return [Math.floor(top / height),
      Math.ceil((top + this.scroller.clientHeight) / height)];
  }

  rowHeight() {
    return parseFloat(getComputedStyle(this.scroller).getPropertyValue('--row')) || 44;
  }

  later() {
    this.frame ??= requestAnimationFrame(() => this.draw());
  }

  draw() {
    this.frame = undefined;
    const { rows } = this.pages;
    const height = this.rowHeight();
    const [first, last] = this.window();
    const [from, to] = [Math.max(0, first - overscan), Math.min(rows.length, last + overscan)];
    this.space.style.height = `${rows.length * height}px`;
    for (const [i, element] of this.drawn) {
      const focused = i < rows.length && element.contains(document.activeElement);
      if ((i < from || i >= to) && !focused) {
        element.remove();
        this.drawn.delete(i);
      }
    }
    const names = rows.slice(from, to).map((row) => String(this.options.cells(row)[0]));
    const cell = this.space.querySelector('[role="cell"]');
    const room = cell ? roomIn(cell) : Infinity;
    for (let i = from; i < to; i++) {
      this.drawRow(i, rows[i], height, names, room);
    }
    if (!cell && from < to) {
      this.later(); // the width of the names' column is known only now
    }
    this.scroller.classList.toggle('stale', this.freshness.stale);
    this.scroller.setAttribute('aria-rowcount',
      String(this.pages.complete ? rows.length + 1 : -1));
    this.drawSum();
    if (to > rows.length - 2 * (last - first)) {
      this.more();
    }
  }

  /**
   * @param {number} i
   * @param {R} row
   * @param {number} height
   * @param {string[]} names those of all rows that are drawn
   * @param {number} room the number of characters that fit into the first column
   */
  drawRow(i, row, height, names, room) {
    const { cells, href, columns } = this.options;
    let element = this.drawn.get(i);
    if (!element) {
      element = el('div', { class: 'row', role: 'row', 'aria-rowindex': i + 2 });
      // In their order, since that is how the keys go through them.
      this.space.insertBefore(element, this.drawn.get(i + 1) ?? null);
      this.drawn.set(i, element);
    }
    element.style.transform = `translateY(${i * height}px)`;
    const link = href(row);
    element.classList.toggle('chosen', link === location.hash);
    show(element, cells(row).map((cell, column) => el('span',
      { role: 'cell', 'data-title': columns[column].title },
      column === 0 ? nameLink(link, String(cell), names, room) : cell)));
  }

  drawSum() {
    const { rows, complete, pages, total } = this.pages;
    const [first, last] = this.window();
    const waiting = pages.length === 0 || !complete && rows.length < last - first;
    const text = rows.length === 0 && complete
      ? this.options.empty : this.options.sum(rows.length, total);
    this.foot.classList.toggle('failure', this.freshness.failed);
    show(this.foot, this.freshness.text || (waiting ? 'Loading…' : text));
  }

  /**
   * The arrow keys go from row to row.
   * @param {KeyboardEvent} event
   */
  move(event) {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    const now = [...this.drawn].find(([, row]) => row.contains(document.activeElement));
    if (!step || !now) {
      return;
    }
    event.preventDefault();
    const next = now[0] + step;
    const [height, room] = [this.rowHeight(), this.scroller.clientHeight];
    const headed = this.head.offsetHeight;
    if (next < 0 || next >= this.pages.rows.length) {
      return;
    }
    if (next * height < this.scroller.scrollTop) {
      this.scroller.scrollTop = next * height;
    } else if ((next + 1) * height + headed > this.scroller.scrollTop + room) {
      this.scroller.scrollTop = (next + 1) * height + headed - room;
    }
    this.draw();
    this.drawn.get(next)?.querySelector('a')?.focus({ preventScroll: true });
  }
}
