// A list with a search beside the details of what was chosen. On a phone the details take the place
// of the list.

import { el } from './dom.js';
import { restoreFilters } from './filters.js';
import { List } from './list.js';

const typing = 250; // a search begins so long after the last key, in milliseconds

/**
 * @template R
 * @param {object} options
 * @param {string} options.title
 * @param {string} options.home the address of the list alone
 * @param {string} options.search what one can search for
 * @param {import('./dom.js').Child[]} [options.filters] other choices, which begin the list anew
 * @param {Omit<import('./list.js').Options<R>, 'load'>} options.list
 * @param {(search: string, order: import('./table.js').Order, cursor: string,
 *   signal: AbortSignal) => Promise<import('./pages.js').Page<R>>} options.load returns a page of
 *   matching rows
 * @param {(chosen: string, into: HTMLElement, signal: AbortSignal) => void} options.detail draws
 *   the details, until the signal
 */
export function split(options) {
  const search = /** @type {HTMLInputElement} */ (el('input', {
    type: 'search', placeholder: options.search, 'aria-label': options.search, autocomplete: 'off',
    spellcheck: 'false', maxlength: 512,
  }));
  const detail = el('section', { class: 'detail', 'aria-label': 'Details', tabindex: -1 });
  const filters = el('div', { class: 'filters' }, search, options.filters ?? []);
  const saveFilters = restoreFilters(filters);
  const list = new List({ ...options.list,
    load: (order, cursor, signal) => options.load(search.value.trim(), order, cursor, signal) });
  const element = el('div', { class: 'split' },
    el('section', { class: 'pane' },
      el('div', { class: 'heading' }, el('h1', {}, options.title), filters), list.element), detail);
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  filters.addEventListener('input', (event) => {
    clearTimeout(timer);
    timer = setTimeout(() => list.restart(), event.target === search ? typing : 0);
  });
  let shown = new AbortController();
  return {
    element,
    /** @param {string} chosen */
    go(chosen) {
      saveFilters();
      shown.abort();
      shown = new AbortController();
      const previous = list.element.querySelector('.chosen a');
      const hadFocus = detail.contains(document.activeElement);
      element.classList.toggle('open', chosen !== '');
      const back = el('a', { class: 'back', href: options.home }, 'Close');
      const body = el('div');
      detail.replaceChildren(...(chosen === '' ? [] : [back, body]));
      if (chosen !== '') {
        options.detail(chosen, body, shown.signal);
        detail.focus();
      } else if (hadFocus) {
        (previous instanceof HTMLElement ? previous : search).focus();
      }
      list.draw();
    },
    stop() {
      shown.abort();
      list.stop();
    },
  };
}
