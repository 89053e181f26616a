// A cluster as it runs in production: with TLS and users, behind HAProxy in HTTP mode.

import { spawn } from 'node:child_process';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { once } from 'node:events';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { commands, coordd } from './coordd.js';
import { freePort, startServers } from './servers.js';

/** The limits of billing are those of docs/reference/access.md. */
const users = `operator ops:one
user app:two
user billing:three
limit billing names billing: invoices:
limit billing commands @connection @session @lock @semaphore @fence @scripting @transaction \
info fence get set del delex unlink exists pttl expire pexpire
`;

/** @param {string} address */
async function awaitListener(address) {
  const [host, port] = address.split(':');
  for (let attempt = 0; attempt < 300; attempt++) {
    const socket = connect(Number(port), host);
    const connected = await once(socket, 'connect').then(() => true, () => false);
    socket.destroy();
    if (connected) {
      return;
    }
    await sleep(100);
  }
  throw new Error(`HAProxy does not listen on ${address}`);
}

/** Starts three nodes and the proxy. The browser must accept an unknown certificate authority. */
export async function startBehindProxy() {
  const folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  const file = (/** @type {string} */ name) => join(folder, '127.0.0.1', name);
  const ca = join(folder, 'ca.pem');
  await coordd('cert', '--dir', folder, '--cluster-name', 'prod', '127.0.0.1');
  await writeFile(file('users'), users, { mode: 0o600 });
  await writeFile(file('proxy.pem'),
    [await readFile(file('server.pem')), await readFile(file('server.key'))], { mode: 0o600 });
  const servers = await startServers(folder, 3, ['--users-file', file('users'),
    '--tls-cert', file('server.pem'), '--tls-key', file('server.key'),
    '--peer-tls-cert', file('node.pem'), '--peer-tls-key', file('node.key'),
    '--peer-tls-ca', file('nodes-ca.pem')], { name: 'prod' });
  const address = await freePort();
  await writeFile(file('haproxy.cfg'), `global
  maxconn 100
defaults
  mode http
  timeout connect 1s
  timeout client 1m
  timeout server 1m
  retries 3
  option redispatch 1
listen console
  bind ${address} ssl crt ${file('proxy.pem')}
  balance roundrobin
${servers.map(({ url }, i) =>
    `  server s${i + 1} ${new URL(url).host} ssl ca-file ${ca}\n`).join('')}`);
  const proxy = spawn('haproxy', ['-db', '-f', file('haproxy.cfg')], { stdio: 'inherit' });
  await once(proxy, 'spawn');
  await awaitListener(address);
  return {
    url: `https://${address}/`,
    servers,
    cli: commands(servers.map(({ redis }) => redis).join(','), 'ops', 'one', ca),
    async stop() {
      proxy.kill();
      await Promise.all(servers.map((server) => server.kill()));
      await rm(folder, { recursive: true, force: true });
    },
  };
}
