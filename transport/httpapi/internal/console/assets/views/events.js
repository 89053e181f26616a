// What happens, as it happens.

import { el, show } from '../dom.js';
import { eventHolder, eventWord, Feed, isLoss, poolWord, withoutSteps } from '../feed.js';
import { restoreFilters } from '../filters.js';
import { count, plain, reasonText } from '../format.js';
import { timeText } from '../history.js';
import { lockLink } from '../holders.js';
import { note, table } from '../table.js';

const most = 300; // events drawn
const typing = 250;

/**
 * @param {import('../cluster.js').Cluster} cluster
 * @param {URLSearchParams} query
 */
export function events(cluster, query) {
  const controller = new AbortController();
  const search = /** @type {HTMLInputElement} */ (el('input', {
    type: 'search', placeholder: 'Filter by name', 'aria-label': 'Filter by name',
    autocomplete: 'off', spellcheck: 'false', maxlength: 512, value: query.get('prefix'),
  }));
  const losses = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  const paused = /** @type {HTMLInputElement} */ (el('input', { type: 'checkbox' }));
  const body = el('div', { class: 'stack' });
  const filters = el('div', { class: 'filters' }, search,
    el('label', { class: 'choice' }, losses, 'Expired or lost only'));
  const saveFilters = restoreFilters(filters);
  filters.append(el('label', { class: 'choice' }, paused, 'Pause'));
  const element = el('div', { class: 'page events' },
    el('div', { class: 'heading' }, el('h1', {}, 'Events'), filters), body);
  /** @type {Feed} */
  let feed;
  let reading = new AbortController();
  const draw = () => {
    if (!paused.checked) {
      show(body, ...page(cluster, feed, losses.checked));
    }
  };
  const begin = () => {
    reading.abort();
    reading = new AbortController();
    feed = new Feed({ search: search.value.trim(), lost: losses.checked }, reading.signal);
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
  cluster.addEventListener('change', draw, { signal: controller.signal });
  begin();
  controller.signal.addEventListener('abort', () => {
    clearTimeout(timer);
    reading.abort();
  });
  return { element, title: 'Events', go: saveFilters, stop: () => controller.abort() };
}

/**
 * @param {import('../cluster.js').Cluster} cluster
 * @param {Feed} feed
 * @param {boolean} losses
 */
function page(cluster, feed, losses) {
  const all = withoutSteps(feed.events, cluster);
  return [
    feed.freshness.note(),
    feed.gaps !== '' && note(feed.gaps),
    all.length > 0 ? eventTable('Events', all.slice(0, most)) : !feed.freshness.failed &&
      note(losses ? 'No lock has expired or been lost recently.' : 'No recent events.'),
    all.length > most && note(`${count(all.length - most)} older events are not shown.`),
  ];
}

/**
 * @param {string} label
 * @param {import('../feed.js').Event[]} list
 */
export function eventTable(label, list) {
  const rows = list.map((event) => ({
    key: event.position,
    cells: [
      event.at_unix_ms ? el('time', {}, timeText(event.at_unix_ms))
        : el('span', { title: 'This node does not report the time of day' }, '–'),
      el('span', { class: isLoss(event) && 'state bad' }, eventWord(event)),
      subject(event),
      el('span', { class: 'long-text' }, details(event)),
    ],
  }));
  return el('div', { class: 'stream' }, table(label, ['Time', 'Event', 'Name', 'Details'], rows));
}

/** @param {import('../feed.js').Event} event */
function subject({ type, name, session }) {
  if (type.startsWith('pool_')) {
    return el('a', { href: `#/pools/${encodeURIComponent(name)}`, class: 'name' }, plain(name));
  }
  return name === '' && session !== ''
    ? el('a', { href: `#/sessions/${session}`, class: 'name' }, `session ${session}`)
    : lockLink(name);
}

/** @param {import('../feed.js').Event} event */
function details(event) {
  const { type, actor, why } = event;
  const reason = !poolWord(event) && reasonText(event.reason);
  const resumed = event.reason === 'resumed'; // its text is the reason for parking
  return [
    type === 'pool_partition' && `partition ${event.partition}`,
    eventHolder(event), type === 'began' && `token ${event.token}`,
    reason !== eventWord(event).toLowerCase() && reason,
    actor && `by ${plain(actor)}${why && !resumed ? `: “${plain(why)}”` : ''}`,
    why && resumed && `had been parked for “${plain(why)}”`,
  ].filter(Boolean).join(' · ');
}
