// What happens, as it happens.

import { wallTime } from '../clock.js';
import { el, show } from '../dom.js';
import { eventHolder, eventWord, Feed, isLoss } from '../feed.js';
import { count, plain, reasonText, timeOfDay } from '../format.js';
import { note, table } from '../table.js';

const most = 300; // events drawn
const typing = 250;

/**
 * @param {import('../cluster.js').Cluster} _cluster
 * @param {URLSearchParams} query
 */
export function events(_cluster, query) {
  const controller = new AbortController();
  const search = /** @type {HTMLInputElement} */ (el('input', {
    type: 'search', placeholder: 'Filter by name prefix', 'aria-label': 'Filter by name prefix',
    autocomplete: 'off', spellcheck: 'false', maxlength: 4096, value: query.get('prefix'),
  }));
  const losses = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  const paused = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  const body = el('div', { class: 'stack' });
  const element = el('div', { class: 'page events' }, el('div', { class: 'heading' },
    el('h1', {}, 'Events'), el('div', { class: 'filters' }, search,
      el('label', { class: 'choice' }, losses, 'Expired or lost only'),
      el('label', { class: 'choice' }, paused, 'Pause'))), body);
  /** @type {Feed} */
  let feed;
  let reading = new AbortController();
  const draw = () => {
    if (!paused.checked) {
      show(body, ...page(feed, losses.checked));
    }
  };
  const begin = () => {
    reading.abort();
    reading = new AbortController();
    feed = new Feed({ ...(search.value && { prefix: search.value }), lost: losses.checked },
      reading.signal);
    feed.addEventListener('change', draw, { signal: reading.signal });
    draw();
  };
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  search.addEventListener('input', () => {
    clearTimeout(timer);
    timer = setTimeout(begin, typing);
  });
  losses.addEventListener('change', begin);
  paused.addEventListener('change', draw);
  begin();
  controller.signal.addEventListener('abort', () => reading.abort());
  return { element, title: 'Events', go() {}, stop: () => controller.abort() };
}

/**
 * @param {Feed} feed
 * @param {boolean} losses
 */
function page(feed, losses) {
  const all = feed.events;
  return [
    el('p', { class: 'failure', role: 'status' }, feed.trouble),
    feed.gaps && note('Some events were skipped because there are too many. Filter by name.'),
    all.length > 0 ? eventTable('Events', all.slice(0, most)) : !feed.trouble &&
      note(losses ? 'No lock has expired or been lost recently.' : 'No recent events.'),
    all.length > most && note(`${count(all.length - most)} older events are not shown.`),
  ];
}

/**
 * @param {string} label
 * @param {import('../feed.js').Event[]} list
 */
export function eventTable(label, list) {
  const rows = list.map((event) => {
    const view = event.type.startsWith('pool_') ? 'pools' : 'locks';
    const href = event.name ? `#/${view}/${encodeURIComponent(event.name)}`
      : `#/sessions/${event.session}`;
    return {
      key: event.position,
      cells: [
        el('time', {}, timeOfDay(wallTime(event.at_ms))),
        el('span', { class: isLoss(event) && 'state bad' }, eventWord(event)),
        el('a', { href, class: 'name' }, plain(event.name || `session ${event.session}`)),
        el('span', { class: 'long-text' }, details(event)),
      ],
    };
  });
  return el('div', { class: 'stream' }, table(label, ['Time', 'Event', 'Name', 'Details'], rows));
}

/** @param {import('../feed.js').Event} event */
function details(event) {
  const reason = reasonText(event.reason);
  return [
    eventHolder(event), event.type === 'began' && `token ${event.token}`,
    reason !== eventWord(event).toLowerCase() && reason,
    event.actor && `by ${plain(event.actor)}: “${plain(event.why)}”`,
  ].filter(Boolean).join(' · ');
}
