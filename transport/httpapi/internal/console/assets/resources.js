// Judges the nodes' memory, disks, certificates and quotas.

import { bytes, count, duration, percent, plain, shortID } from './format.js';

/** @typedef {import('./types.js').Resources} Resources */
/** @typedef {'good' | 'warn' | 'bad'} Level */

const day = 24 * 3600 * 1000;

/**
 * @param {number} fraction of a limit that is in use
 * @returns {Level}
 */
export const usageLevel = (fraction) =>
  (fraction >= 0.95 ? 'bad' : fraction >= 0.8 ? 'warn' : 'good');

/**
 * @param {number} expires Unix time in milliseconds
 * @returns {Level}
 */
export function expiryLevel(expires) {
  const left = expires - Date.now();
  return left < 7 * day ? 'bad' : left < 30 * day ? 'warn' : 'good';
}

/** @param {number} expires Unix time in milliseconds */
export const expiryText = (expires) => (expires > Date.now()
  ? `expires in ${duration(expires - Date.now())}`
  : `expired ${duration(Date.now() - expires)} ago`);

/** @param {Resources} node */
export const memoryUsage = (node) =>
  (node.max_state_memory_bytes > 0 ? node.state_memory_bytes / node.max_state_memory_bytes : 0);

/** @param {Resources} node */
export const diskUsage = (node) =>
  (node.disk_total_bytes > 0 ? 1 - node.disk_free_bytes / node.disk_total_bytes : 0);

/**
 * The Raft log is small, so a large disk with a high usage may still have plenty of room.
 * @param {Resources} node
 * @returns {Level}
 */
export const diskLevel = (node) =>
  (node.disk_free_bytes > 10 * 2 ** 30 ? 'good' : usageLevel(diskUsage(node)));

/**
 * Returns a sentence for each resource that is running out, the worst first.
 * @param {Resources[]} nodes
 */
export function warnings(nodes) {
  /** @type {{level: Level, text: string}[]} */
  const all = [];
  // All nodes have the same state and the same limit.
  for (const node of nodes.slice(0, 1)) {
    all.push({
      level: usageLevel(memoryUsage(node)),
      text: `The state uses ${percent(memoryUsage(node))} of its memory limit. ` +
        'At the limit, new locks are refused.',
    });
  }
  for (const node of nodes) {
    const id = shortID(node.node_id);
    all.push({
      level: diskLevel(node),
      text: `Node ${id} has only ${bytes(node.disk_free_bytes)} of disk space left.`,
    }, ...node.certificates.map(({ flag, expires_unix_ms: expires }) => ({
      level: expiryLevel(expires),
      text: `The certificate in --${plain(flag)} of node ${id} ${expiryText(expires)}.`,
    })), ...node.quotas.map(({ user, resource, used, limit }) => ({
      level: usageLevel(used / limit),
      text: `User ${plain(user)} uses ${count(used)} of ${count(limit)} ${plain(resource)} ` +
        `on node ${id}.`,
    })));
  }
  return ['bad', 'warn'].flatMap((level) => all.filter((one) => one.level === level));
}
