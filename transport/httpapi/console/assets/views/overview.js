// How the cluster is: its nodes, its rates, and what was lost lately.

import { get, post } from '../api.js';
import { perform } from '../act.js';
import { chart } from '../chart.js';
import { now } from '../clock.js';
import { el, onAct, show } from '../dom.js';
import { Feed } from '../feed.js';
import { count, duration, plain, shortID } from '../format.js';
import { repeat } from '../repeat.js';
import { table } from '../table.js';
import { verdict } from '../verdict.js';
import { line } from './events.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */

const lossesShown = 6;

/** @param {Cluster} cluster */
export function overview(cluster) {
  const controller = new AbortController();
  const { signal } = controller;
  const element = el('div', { class: 'overview' });
  const feed = new Feed({ lost: true }, signal);
  /** @type {any[]} */
  let seconds = [];
  const draw = () => show(element, ...page(cluster, seconds, feed));
  repeat(2000, signal, async () => {
    try {
      ({ seconds } = await get('v1/rates', {}, signal));
    } catch {
      // The verdict tells what is wrong, and the charts stand still.
    }
    draw();
  });
  cluster.addEventListener('change', draw, { signal });
  feed.addEventListener('change', draw, { signal });
  onAct(element, { lead: ({ id = '' }) => lead(cluster, id) });
  draw();
  return { element, title: 'Overview', go() {}, stop: () => controller.abort() };
}

/**
 * @param {Cluster} cluster
 * @param {any[]} seconds
 * @param {Feed} feed
 */
function page(cluster, seconds, feed) {
  if (!cluster.status) {
    return [el('p', { class: 'sum' }, 'Loading…')];
  }
  const { level, title, text } = verdict(cluster);
  return [
    el('section', { class: `verdict ${level}`, 'data-key': 'verdict' },
      el('h1', {}, title), el('p', {}, text)),
    numbers(cluster.status),
    rates(seconds),
    el('section', { 'data-key': 'nodes' }, el('h2', {}, 'Nodes'), nodes(cluster)),
    losses(feed),
  ];
}

/** @param {any} status */
function numbers(status) {
  /** @type {[string, number, string][]} */
  const all = [['Names taken', status.names, '#/locks'],
    ['Waiting', status.waiters, '#/locks?queued'],
    ['Sessions of clients and nodes', status.sessions, '#/sessions']];
  return el('ul', { class: 'numbers', 'data-key': 'numbers' }, all.map(([what, n, href]) =>
    el('li', {}, el('a', { href }, el('strong', {}, count(n)), ' ', el('span', {}, what)))));
}

/** @param {any[]} seconds */
function rates(seconds) {
  const at = now();
  /** @param {string} field */
  const of = (field) => seconds.map((second) => ({ at_ms: second.at_ms, count: second[field] }));
  return el('section', { class: 'rates', 'data-key': 'rates', 'aria-label': 'Rates' },
    chart('Locks taken', 'locks', of('grants'), at),
    chart('Commands', 'commands', of('commands'), at),
    chart('Began to wait', 'waits', of('queued'), at),
    chart('Locks lost', 'losses', of('losses'), at, true));
}

/** @param {Cluster} cluster */
function nodes(cluster) {
  const newest = Math.max(...cluster.nodes.map((node) => node.commit_index));
  const columns = ['Node', 'Role', 'State', 'Behind', 'Answers in', 'Up for', 'Version', 'Host',
    ''];
  return table('Nodes', columns, cluster.nodes.map((node) => ({
    key: node.node_id,
    class: node.answers ? (node.ready ? '' : 'warn') : 'bad',
    cells: [
      nodeLink(node),
      node.leader ? el('strong', {}, 'leader') : node.voter ? 'follower' : 'no vote',
      stateOf(node),
      node.answers ? count(newest - node.applied_index) : '–',
      node.self ? 'this node' : node.answers ? `${(node.round_trip_us / 1000).toFixed(1)} ms` : '–',
      node.answers ? duration(node.uptime_ms) : '–',
      node.answers ? plain(node.version) : '–',
      plain([node.host, node.zone].filter(Boolean).join(', ') || '–'),
      cluster.operator && node.answers && node.voter && !node.leader &&
        el('button', { type: 'button', 'data-act': 'lead', 'data-id': node.node_id },
          'Make leader'),
    ],
  })));
}

/** @param {import('../cluster.js').NodeHealth} node */
function stateOf(node) {
  if (!node.answers) {
    return el('span', { class: 'state bad' }, 'does not answer',
      el('small', {}, ` ${node.problem}`));
  }
  return node.ready ? el('span', { class: 'state good' }, 'ready')
    : el('span', { class: 'state warn' }, 'cannot serve', el('small', {}, ` ${node.ready_reason}`));
}

/**
 * A node's name, with the way to its own console.
 * @param {import('../cluster.js').NodeHealth} node
 */
export function nodeLink(node) {
  const name = shortID(node.node_id);
  const address = `${location.protocol}//${node.http_address}/`;
  if (node.self || node.http_address === '' || !URL.canParse(address)) {
    return el('span', { title: node.node_id }, name);
  }
  return el('a', { href: address, title: `the console at ${node.http_address}` }, name);
}

/** @param {Feed} feed */
function losses(feed) {
  const lost = feed.events.slice(0, lossesShown);
  return el('section', { 'data-key': 'losses' },
    el('h2', {}, 'Lost lately'),
    lost.length === 0
      ? el('p', { class: 'sum' }, 'No lock was taken from its holder, and none ran out.')
      : el('div', { class: 'stream' }, el('ol', {}, lost.map(line))),
    el('p', {}, el('a', { href: '#/events' }, 'All events')));
}

/**
 * @param {Cluster} cluster
 * @param {string} id
 */
async function lead(cluster, id) {
  await perform({
    title: `Make ${shortID(id)} the leader?`,
    text: 'Requests wait for the moment that this takes. Nothing is lost.',
    button: 'Hand over',
    run: async () => {
      await post('v1/leadership/transfer', { to: id });
      return `${shortID(id)} leads now.`;
    },
  });
  cluster.look();
}

