// Nodes in processes of their own, which a test can kill and start again.

import { createSocket } from 'node:dgram';
import { createServer } from 'node:net';
import { once } from 'node:events';
import { join } from 'node:path';

import { start } from './coordd.js';

/** @typedef {Awaited<ReturnType<typeof startServers>>[number]} Server */

// Systems give outgoing connections ports above this range, so none of them takes a node's port
// before the node binds it, or while the node is down.
const lowestPort = 20000;
const highestPort = 31999;
/** The ports are tried in order, so that no two nodes get the same one. */
let nextPort = lowestPort + Math.floor(Math.random() * (highestPort - lowestPort) / 2);

/**
 * Reports whether a socket could be bound, and closes it.
 * @param {import('node:net').Server | import('node:dgram').Socket} socket
 */
async function binds(socket) {
  const bound = await once(socket, 'listening').then(() => true, () => false);
  await new Promise((resolve) => socket.close(() => resolve(undefined)));
  return bound;
}

/** An address of loopback that is free for TCP and UDP, and was not given before. */
export async function freePort() {
  while (nextPort <= highestPort) {
    const port = nextPort++;
    if (await binds(createServer().listen(port, '127.0.0.1')) &&
      await binds(createSocket('udp4').bind(port, '127.0.0.1'))) {
      return `127.0.0.1:${port}`;
    }
  }
  throw new Error(`found no free port up to ${highestPort} on 127.0.0.1`);
}

/**
 * Founds a cluster of so many processes.
 * @param {string} folder for their data
 * @param {number} count
 * @param {string[]} [more] settings of each
 * @param {{name?: string, randomIDs?: boolean}} [options] by default, the IDs are s1, s2 and so on
 */
export async function startServers(folder, count, more = [], options = {}) {
  const nodes = [];
  for (let i = 0; i < count; i++) {
    const [redis, http, peer, gossip] = [
      await freePort(), await freePort(), await freePort(), await freePort()];
    nodes.push({ redis, http, peer, gossip });
  }
  const founders = nodes.map(({ gossip }) => gossip).join(',');
  const name = options.name ?? `c${Date.now()}`;
  return Promise.all(nodes.map(async (node, i) => {
    const words = ['serve', '--cluster-name', name, '--zone', `zone-${'abc'[i % 3]}`,
      ...(options.randomIDs ? [] : ['--node-id', `s${i + 1}`]),
      '--data-dir', join(folder, `${name}-${i}`), '--bootstrap-expect', String(count),
      '--redis-addr', node.redis, '--http-addr', node.http, '--peer-addr', node.peer,
      '--gossip-addr', node.gossip, ...(count > 1 ? ['--join', founders] : []), ...more];
    const launch = (/** @type {string} */ until) =>
      start(words, (line) => line.event === until);
    let running = await launch('ready');
    return {
      url: `http://${node.http}/`,
      redis: node.redis,
      kill: () => running.kill(),
      /** Starts it again, and does not wait for the others. */
      again: async () => {
        running = await launch('listening');
      },
    };
  }));
}
