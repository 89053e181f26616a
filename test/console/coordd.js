// Real nodes for the tests to look at.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';

const run = promisify(execFile);
/** The program under test, which main.js builds. */
const program = process.env.COORDD ?? 'coordd';

/**
 * @typedef {{node_id: string, redis_address: string, http_address: string, leader: boolean}} Node
 */

/**
 * Runs a subcommand to its end.
 * @param {string[]} words
 */
export const coordd = (...words) => run(program, words);

/**
 * Starts coordd, which says with a line of JSON when it is ready.
 * @param {string[]} words
 * @param {(line: any) => boolean} ready
 */
export async function start(words, ready) {
  const child = spawn(program, [...words, '--json'], { stdio: ['ignore', 'pipe', 'pipe'] });
  let logEnd = '';
  child.stderr.on('data', (text) => { logEnd = (logEnd + text).slice(-2000); });
  const logClosed = once(child.stderr, 'close');
  /** @type {any[]} */
  const said = [];
  for await (const line of createInterface({ input: child.stdout })) {
    said.push(JSON.parse(line));
    if (ready(said[said.length - 1])) {
      return { said, child, stop: () => end(child, 'SIGTERM'), kill: () => end(child, 'SIGKILL') };
    }
  }
  await logClosed;
  throw new Error(`${program} ${words.join(' ')} ended before it was ready:\n${logEnd}`);
}

/**
 * @param {import('node:child_process').ChildProcess} child
 * @param {'SIGTERM' | 'SIGKILL'} signal
 */
async function end(child, signal) {
  if (child.exitCode === null && child.signalCode === null) {
    child.kill(signal);
    await once(child, 'exit');
  }
}

const anyPorts = ['redis', 'http', 'peer', 'gossip'].flatMap((port) => [`--${port}-port`, '0']);

/** Starts three nodes in one process. */
export async function startDev() {
  const dev = await start(['dev', ...anyPorts], (line) => line.ready);
  /** @type {Node[]} */
  const nodes = dev.said[0].nodes;
  return { ...dev, nodes, url: `http://${nodes[0].http_address}/`,
    cli: commands(nodes[0].redis_address) };
}

/**
 * Gives a function that sends a command to a node and gives its answer.
 * @param {string} redis
 * @param {string} [user]
 * @param {string} [password]
 * @param {string} [ca] a file; the connection then uses TLS
 */
export function commands(redis, user, password, ca) {
  const who = user && password ? ['--user', user, '--password', password] : [];
  return async (/** @type {string[]} */ ...words) => {
    const { stdout } = await run(program,
      ['cli', '--endpoints', redis, ...who, ...(ca ? ['--tls-ca', ca] : []), '--json', ...words]);
    return JSON.parse(stdout);
  };
}
