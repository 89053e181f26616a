// Summarizes the cluster's health, and what it means for clients.

import { addressOf } from './cluster.js';
import { counted, plain, sentence, shortID } from './format.js';

/** @typedef {import('./cluster.js').NodeHealth} NodeHealth */

/**
 * @typedef {object} Verdict
 * @property {'good' | 'warn' | 'bad' | 'unknown'} level
 * @property {string} title
 * @property {string} text
 */

const and = new Intl.ListFormat('en');

/**
 * @param {import('./cluster.js').Cluster} cluster
 * @returns {Verdict}
 */
export function verdict(cluster) {
  const { level, title, text } = availability(cluster);
  const problems = cluster.freshness.failed ? [] : cluster.nodes.flatMap((node) =>
    node.problems.map((problem) => `Node ${shortID(node.node_id)}: ${plain(problem)}.`));
  return { level, title, text: [text, ...problems].join(' ') };
}

/**
 * @param {import('./cluster.js').Cluster} cluster
 * @returns {Verdict}
 */
function availability(cluster) {
  const { status, nodes } = cluster;
  if (cluster.overdue) {
    return { level: 'warn', title: 'Waiting for this node', text: cluster.freshness.text };
  }
  if (cluster.freshness.failed) {
    return {
      level: 'bad',
      title: cluster.silent ? 'This node is not responding' : 'Cluster status unavailable',
      text: `${cluster.freshness.text} The rest of the cluster may be healthy. The console keeps ` +
        'trying to reconnect.',
    };
  }
  if (cluster.restricted) {
    return {
      level: 'unknown', title: 'Overview',
      text: 'Your user may not see the health of the cluster. That needs the commands ' +
        'coordd.status and coordd.nodes.',
    };
  }
  const name = plain(status?.cluster_name || 'The cluster');
  const voters = nodes.filter((node) => node.voter);
  if (voters.length === 0) {
    return { level: 'bad', title: 'This node has not joined a cluster', text: reason(status) };
  }
  const down = nodes.filter((node) => !node.answers);
  const quorum = Math.floor(voters.length / 2) + 1;
  const spare = voters.filter((node) => node.answers).length - quorum;
  const locations = down.map((node) => location(node, nodes, down.length === 1)).join('');
  if (!status.leader_id || spare < 0) {
    return {
      level: 'bad', title: `${name} has no leader`,
      text: 'Locks cannot be acquired, renewed or released. ' + (spare >= 0
        ? `An election is in progress. ${locations}`
        : `A quorum needs ${quorum} of ${voters.length} nodes, and ${are(down)} not responding. ` +
          locations),
    };
  }
  if (down.length > 0) {
    return {
      level: 'warn', title: `${name} is degraded: ${are(down)} not responding`,
      text: locations + (spare === 0
        ? 'Locks still work, but one more failure would lose the quorum.'
        : `Locks still work, and the cluster tolerates ${counted(spare, 'more failure')}.`),
    };
  }
  const unready = nodes.filter((node) => !node.ready);
  if (unready.length > 0) {
    return {
      level: 'warn', title: `${name} is degraded: ${are(unready)} not ready`,
      text: reason(unready[0]),
    };
  }
  if (nodes.some((node) => node.problems.length > 0)) {
    return {
      level: 'warn', title: `${name} needs attention before a node restarts`,
      text: 'Locks still work.',
    };
  }
  return {
    level: 'good', title: `${name} is healthy`,
    text: `The leader is ${shortID(status.leader_id)}. ` + (nodes.length === 1
      ? 'It is the only node, so locks stop working if it fails.'
      : `All ${nodes.length} nodes are ready, and the cluster tolerates ` +
        `${counted(spare, 'failure')}.`),
  };
}

/** @param {NodeHealth[]} nodes */
const are = (nodes) => (nodes.length === 1 ? `node ${shortID(nodes[0].node_id)} is`
  : `nodes ${and.format(nodes.map((node) => shortID(node.node_id)))} are`);

/**
 * @param {NodeHealth} node
 * @param {NodeHealth[]} all
 * @param {boolean} only whether the title names just this node
 */
function location(node, all, only) {
  const address = addressOf(node, all);
  const [place, ...more] = [node.host, address, node.zone].filter(Boolean).map(plain);
  return `${only ? 'It' : shortID(node.node_id)} runs on ${place}` +
    (more.length > 0 ? ` (${more.join(', ')}). ` : '. ');
}

/** @param {{ready_reason?: string}} node */
const reason = (node) => sentence(node?.ready_reason || 'the node reports no reason');
