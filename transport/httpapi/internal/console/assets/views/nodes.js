// The nodes with their memory, disks, certificates and quotas.

import { get, post } from '../api.js';
import { perform } from '../act.js';
import { bar } from '../chart.js';
import { addressOf, hasOwnConsole } from '../cluster.js';
import { el, onAct, show } from '../dom.js';
import {
  bytes, count, duration, latency, percent, plain, sentence, shortID, timeOfDay,
} from '../format.js';
import { Polled } from '../polled.js';
import {
  diskLevel, diskUsage, expiryLevel, expiryText, memoryUsage, usageLevel,
} from '../resources.js';
import { note, section, sorted, table } from '../table.js';

/** @typedef {import('../cluster.js').Cluster} Cluster */
/** @typedef {import('../cluster.js').NodeHealth} NodeHealth */
/** @typedef {import('../types.js').Resources} Resources */

/** @param {Cluster} cluster */
export function nodes(cluster) {
  const controller = new AbortController();
  const { signal } = controller;
  const element = el('div', { class: 'page' });
  const draw = () => {
    const reports = metrics.value?.nodes;
    show(element, el('h1', {}, 'Nodes'), nodeTable(cluster, true),
      metrics.freshness.note(),
      ...(reports ? [
        section('h2', 'Memory and disk', resourceTable(reports)),
        section('h2', 'Certificates', certificateTable(reports)),
        section('h2', 'Quotas', quotaTable(reports)),
      ] : [!metrics.freshness.failed && note('Loading…')]));
  };
  /** @type {Polled<import('../types.js').Metrics>} */
  const metrics = new Polled(2000, signal, () => get('v1/metrics', {}, signal), draw);
  cluster.addEventListener('change', draw, { signal });
  addEventListener(sorted, draw, { signal });
  onAct(element, { lead: ({ id = '' }) => transferLeadership(cluster, id) });
  draw();
  return { element, title: 'Nodes', go() {}, stop: () => controller.abort() };
}

/**
 * @param {Cluster} cluster
 * @param {boolean} detailed adds the version and the operator's actions, and allows sorting
 */
export function nodeTable(cluster, detailed) {
  if (cluster.nodes.length === 0) {
    return detailed && cluster.restricted && note('Your user may not see the nodes.');
  }
  const newest = Math.max(...cluster.nodes.map((node) => node.commit_index));
  const columns = ['Node', 'Host', 'Zone', 'Address', 'Role', 'Status', 'Lag', 'RTT', 'Uptime',
    ...(detailed ? ['Version', ''] : [])];
  return table('Nodes', columns, cluster.nodes.map((node) => {
    const address = addressOf(node, cluster.nodes);
    const role = node.leader ? 'Leader' : node.voter ? 'Follower' : 'Non-voter';
    const known = node.answers && !cluster.freshness.failed;
    const measured = [
      count(newest - node.applied_index), node.self ? 'this node' : latency(node.round_trip_us),
      duration(node.uptime_ms), plain(node.version),
    ].map((text) => (known ? text : '–'));
    const cells = [
      node.answers ? nodeLink(node, cluster.nodes)
        : el('span', { title: node.node_id }, shortID(node.node_id)),
      el('span', { class: 'long-text' }, plain(node.host || '–')), plain(node.zone || '–'),
      el('span', { title: `Peer address: ${node.peer_address}` }, plain(address)),
      known ? el(node.leader ? 'strong' : 'span', {}, role) : '–',
      statusOf(cluster, node), ...measured,
      cluster.operator && known && node.ready && node.voter && !node.leader &&
        el('button', { type: 'button', 'data-act': 'lead', 'data-id': node.node_id },
          'Make leader'),
    ];
    return {
      key: node.node_id,
      class: node.answers ? (node.ready ? '' : 'warn') : 'bad',
      values: detailed ? [node.node_id, node.host, node.zone, address, role,
        Number(node.answers) + Number(node.ready)] : undefined,
      cells: cells.slice(0, columns.length),
    };
  }));
}

/**
 * @param {Cluster} cluster
 * @param {NodeHealth} node
 */
function statusOf(cluster, node) {
  if (cluster.freshness.failed) {
    return node.self && cluster.silent ? el('span', { class: 'state bad' }, 'Not responding')
      : 'Unknown';
  }
  if (node.answers) {
    return node.ready ? el('span', { class: 'state good' }, 'Ready')
      : [el('span', { class: 'state warn' }, 'Not ready'),
        el('small', {}, ` ${sentence(node.ready_reason)}`)];
  }
  /** @type {{node_id: string, state: string, since: string}[]} */
  const gossip = cluster.status?.gossip ?? [];
  const gone = gossip.find((one) => one.node_id === node.node_id && one.state !== 'alive');
  return [el('span', { class: 'state bad' }, 'Not responding'),
    el('small', { title: node.problem }, ` ${problemText(node.problem)}`,
      gone && ` Noticed at ${timeOfDay(new Date(gone.since))}.`)];
}

/** @type {[RegExp, string][]} */
const problems = [
  [/connection refused/, 'Connection refused.'],
  [/no such host|lookup /, 'Its name does not resolve.'],
  [/no route|unreachable/, 'Its host is unreachable.'],
  [/within|timeout|deadline/, 'Timed out.'],
  [/tls:|x509|certificate/i, 'TLS handshake failed.'],
];

/** @param {string} problem an error message, which is too long for a table */
const problemText = (problem) =>
  problems.find(([pattern]) => pattern.test(problem))?.[1] ?? 'Connection failed.';

/**
 * A node's ID, as a link to its own console if it has one.
 * @param {NodeHealth} node
 * @param {NodeHealth[]} all
 */
export function nodeLink(node, all) {
  const name = shortID(node.node_id);
  const address = `${location.protocol}//${node.http_address}/`;
  if (node.self || !hasOwnConsole(node, all) || !URL.canParse(address)) {
    return el('span', { title: node.node_id }, name);
  }
  return el('a', { href: address, title: `Open the console at ${node.http_address}` }, name);
}

/**
 * @param {string} text
 * @param {number} fraction
 * @param {string} level
 */
const usage = (text, fraction, level) => [text, bar([{ class: level, to: fraction }])];

/** @param {Resources[]} reports */
function resourceTable(reports) {
  return table('Resources',
    ['Node', 'State memory', 'Process memory', 'Disk', 'Disk sync p99', 'Redis connections'],
    reports.map((node) => ({
      key: node.node_id,
      values: [node.node_id, node.state_memory_bytes, node.process_memory_bytes, diskUsage(node),
        node.disk_sync_p99_us, node.connections],
      cells: [
        shortID(node.node_id),
        node.max_state_memory_bytes === 0 ? `${bytes(node.state_memory_bytes)}, no limit`
          : usage(`${bytes(node.state_memory_bytes)} of ${bytes(node.max_state_memory_bytes)}`,
            memoryUsage(node), usageLevel(memoryUsage(node))),
        bytes(node.process_memory_bytes),
        node.disk_total_bytes === 0 ? '–'
          : usage(`${percent(diskUsage(node))} used, ${bytes(node.disk_free_bytes)} free`,
            diskUsage(node), diskLevel(node)),
        node.disk_sync_p99_us > 0 ? latency(node.disk_sync_p99_us) : '–',
        count(node.connections),
      ],
    })));
}

/** @type {Record<string, string>} */
const purposes = {
  'tls-cert': 'Client ports', 'tls-client-ca': 'CA for clients',
  'peer-tls-cert': 'Peer port', 'peer-tls-ca': 'CA for peers',
};

/** @param {Resources[]} reports */
function certificateTable(reports) {
  const rows = reports.flatMap(({ node_id: id, certificates }) =>
    certificates.map(({ flag, expires_unix_ms: expires }) => ({
      key: `${id} ${flag}`,
      class: expiryLevel(expires),
      values: [id, flag, expires],
      cells: [shortID(id), `${purposes[flag] ?? 'Other'} (--${plain(flag)})`,
        timeOfDay(new Date(expires)),
        el('span', { class: `state ${expiryLevel(expires)}` },
          sentence(expiryText(expires), ''))],
    })));
  return rows.length === 0 ? note('The nodes do not use TLS.')
    : table('Certificates', ['Node', 'Certificate', 'Valid until', 'Status'], rows);
}

/** @param {Resources[]} reports */
function quotaTable(reports) {
  const rows = reports.flatMap(({ node_id: id, quotas }) =>
    quotas.map(({ user, resource, used, limit }) => ({
      key: `${id} ${user} ${resource}`,
      class: usageLevel(used / limit),
      values: [user, resource, id, used / limit],
      cells: [plain(user), plain(resource), shortID(id),
        resource === 'requests' ? `Limit of ${count(limit)} per second`
          : usage(`${count(used)} of ${count(limit)}`, used / limit, usageLevel(used / limit))],
    })));
  rows.sort((a, b) => Number(b.values[3]) - Number(a.values[3]));
  return rows.length === 0 ? note('There are no quotas that your user can see.')
    : table('Quotas', ['User', 'Resource', 'Node', 'Usage'], rows);
}

/**
 * @param {Cluster} cluster
 * @param {string} id
 */
async function transferLeadership(cluster, id) {
  await perform({
    title: `Make ${shortID(id)} the leader?`,
    text: 'Requests are delayed briefly during the transfer. No locks are lost.',
    button: 'Transfer leadership',
    run: async () => {
      await post('v1/leadership/transfer', { to: id });
      return `${shortID(id)} is now the leader.`;
    },
  });
  cluster.look();
}
