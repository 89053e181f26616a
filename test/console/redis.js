// A Redis connection that stays open, as those of applications do.

import { once } from 'node:events';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

/** A reentrant lock in a hash, with the commands and replies of Redisson's. */
const hashLock = `
if redis.call('exists', KEYS[1]) == 0 or redis.call('hexists', KEYS[1], ARGV[1]) == 1 then
  redis.call('hincrby', KEYS[1], ARGV[1], 1)
  redis.call('pexpire', KEYS[1], 1800000)
  return nil
end
return redis.call('pttl', KEYS[1])`;

/**
 * Connects under a client name. It supports only commands whose reply is a single line.
 * @param {string} address
 * @param {{name: string, library: string, user?: string, password?: string}} client
 */
export async function dial(address, { name, library, user, password }) {
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host);
  await once(socket, 'connect');
  const lines = createInterface({ input: socket })[Symbol.asyncIterator]();
  const send = async (/** @type {string[]} */ ...words) => {
    socket.write(`*${words.length}\r\n` +
      words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join(''));
    const { value: reply = '-the connection was closed' } = await lines.next();
    if (reply.startsWith('-')) {
      throw new Error(`${words[0]}: ${reply}`);
    }
    return reply;
  };
  if (user && password) {
    await send('AUTH', user, password);
  }
  await send('CLIENT', 'SETNAME', name);
  await send('CLIENT', 'SETINFO', 'lib-name', library);
  await send('HLEN', 'none'); // waits until a new cluster has enabled hashes, which scripts do not
  return {
    send,
    /** The address that the node sees. */
    address: `${socket.localAddress}:${socket.localPort}`,
    redissonLock: (/** @type {string} */ key, /** @type {string} */ field) =>
      send('EVAL', hashLock, '1', key, field),
    close: () => socket.destroy(),
  };
}

/**
 * Lets a holder work for three times its TTL, while a successor takes the lock.
 * @param {string} key
 * @param {Awaited<ReturnType<typeof dial>>} holder
 * @param {Awaited<ReturnType<typeof dial>>} successor
 */
export async function overrun(key, holder, successor) {
  const [first, second] = ['9f3c52d07a1e', '41be88c6d5f0'];
  await holder.send('SET', key, first, 'NX', 'PX', '500');
  while (await successor.send('EXISTS', key) === ':1') {
    await sleep(50);
  }
  await sleep(200);
  await successor.send('SET', key, second, 'NX', 'PX', '30000');
  await sleep(750);
  await holder.send('DELEX', key, 'IFEQ', first);
  await sleep(300);
  await successor.send('DELEX', key, 'IFEQ', second);
}

/**
 * Sends inline commands without waiting for each, and returns the raw replies.
 * @param {string} address
 * @param {string[]} commands
 */
export async function pipeline(address, commands) {
  const [host, port] = address.split(':');
  const socket = connect(Number(port), host).setEncoding('utf8');
  socket.write([...commands, 'QUIT', ''].join('\r\n'));
  return (await socket.toArray()).join('');
}
