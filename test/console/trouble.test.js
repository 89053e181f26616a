// What people see when a cluster has no leader, a node is gone, or they may not do something.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';

import { commands, coordd } from './coordd.js';
import { launch, onPage, signIn } from './browser.js';
import { dial } from './redis.js';
import { open } from './seed.js';
import { startServers } from './servers.js';

/** @type {import('playwright-core').Browser} */
let browser;
let folder = '';

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await rm(folder, { recursive: true, force: true });
});

test('a lost leader and a lost node are told, and the page recovers by itself', async () => {
  const servers = await startServers(folder, 3);
  const [first, second, third] = servers;
  try {
    await onPage(browser, `${first.url}#/locks`, async (page) => {
      await commands(first.redis)('SET', 'job', 'me', 'NX', 'PX', '600000');
      await page.getByRole('link', { name: 'job', exact: true }).waitFor();
      const warning = page.locator('#banner');

      await third.kill();
      await warning.getByText('is degraded: node s3 is not responding').waitFor();
      await warning.getByText(`It runs on ${hostname()} (${third.redis}, zone-c).`).waitFor();
      await second.kill();
      await warning.getByText('has no leader').waitFor();
      await warning.getByText('needs 2 of 3 nodes, and nodes s2 and s3 are not').waitFor();
      await page.getByRole('link', { name: 'Nodes' }).click();
      const dead = page.getByRole('table', { name: 'Nodes' }).locator('[data-key="s3"]');
      await dead.getByText('Connection refused.').waitFor();
      await page.getByRole('table', { name: 'Resources' }).getByText('s1').waitFor();
      await page.getByRole('link', { name: 'Locks' }).click();
      await page.getByText('Unavailable while the cluster has no leader.').waitFor();

      await first.kill();
      await warning.getByText('This node is not responding').waitFor();
      const other = warning.getByRole('link', { name: 's2' });
      assert.equal(await other.getAttribute('href'), second.url);

      await Promise.all([first.again(), second.again(), third.again()]);
      await warning.getByRole('paragraph').waitFor({ state: 'detached' });
      await page.getByRole('link', { name: 'job', exact: true }).click();
      await page.getByText(/Held by “me”/).waitFor();
    });
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
});

test('a holder whose node has died is identified again by its next renewal', async () => {
  const servers = await startServers(folder, 3);
  const client = { name: 'cron-1', library: 'redis-py' };
  try {
    const first = await dial(servers[2].redis, client);
    await first.send('SET', 'job', 'me', 'NX', 'PX', '600000');
    first.close();
    await onPage(browser, `${servers[0].url}#/locks/job`, async (page) => {
      const detail = page.getByRole('region', { name: 'Details' });
      await detail.getByText(first.address).waitFor();
      await servers[2].kill();
      await detail.getByText('It may have connected through s3').waitFor();
      await detail.getByText(/Held by “me” for/).waitFor();
      const second = await dial(servers[1].redis, client);
      await second.send('PEXPIRE', 'job', '600000');
      second.close();
      await detail.getByRole('heading', { name: 'Renewed by' }).waitFor();
      await detail.getByText(second.address).waitFor();
    });
  } finally {
    await Promise.all(servers.map((server) => server.kill()));
  }
});

test('the overview warns about a certificate and a quota that are running out', async () => {
  const users = join(folder, 'users');
  await writeFile(users, 'operator ops:one\nuser app:two\nlimit app locks 1\n', { mode: 0o600 });
  await coordd('cert', '--dir', folder, '--cluster-name', 'old', '--days', '3', '127.0.0.1');
  const file = (/** @type {string} */ name) => join(folder, '127.0.0.1', name);
  const [server] = await startServers(folder, 1, ['--users-file', users,
    '--peer-tls-cert', file('node.pem'), '--peer-tls-key', file('node.key'),
    '--peer-tls-ca', file('nodes-ca.pem')], { name: 'old' });
  try {
    await commands(server.redis, 'app', 'two')('SET', 'job', 'me');
    await onPage(browser, server.url, async (page) => {
      await signIn(page, 'ops', 'one');
      await page.getByText(/--peer-tls-cert of node s1 expires in [23] d/).waitFor();
      await page.getByText('User app uses 1 of 1 locks on node s1.').waitFor();
      await page.getByRole('link', { name: 'Nodes' }).click();
      await page.getByRole('table', { name: 'Quotas' }).getByText('1 of 1').waitFor();
      await page.getByRole('table', { name: 'Resources' }).getByText(/used, .*B free/).waitFor();
    });
  } finally {
    await server.kill();
  }
});

test('users sign in, and only operators take locks away', async () => {
  const [server] = await startServers(folder, 1,
    ['--operator', 'ops:geheim-ü', '--user', 'app:one']);
  const cli = commands(server.redis, 'ops', 'geheim-ü');
  await cli('LOCK.ACQUIRE', 'job', ...await open(cli, 'worker'));
  try {
    await onPage(browser, `${server.url}#/locks/job`, async (page) => {
      await signIn(page, 'app', 'two');
      await page.getByText('Wrong user name or password.').waitFor();
      await signIn(page, 'app', 'one');
      const force = page.getByRole('button', { name: 'Force unlock…' });
      await force.waitFor();
      assert.ok(await force.isDisabled(), 'a user who is no operator');
      await page.getByRole('button', { name: 'Sign out' }).click();
      await signIn(page, 'ops', 'geheim-ü');
      await page.getByRole('link', { name: 'job', exact: true }).first().click();
      await force.waitFor();
      assert.ok(await force.isEnabled(), 'an operator');
      const kept = await page.evaluate(() => [localStorage.length, sessionStorage.length,
        document.cookie].join());
      assert.equal(kept, '0,0,', 'nothing is kept where other scripts can read it');
      await page.reload();
      await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    });
  } finally {
    await server.kill();
  }
});

test('a node that would not restart and keys in other databases are shown', async () => {
  const config = join(folder, 'coordd.toml');
  await writeFile(config, '');
  const [server] = await startServers(folder, 1, ['--config', config]);
  try {
    await commands(server.redis)('-n', '1', 'SET', 'report', 'me');
    await onPage(browser, server.url, async (page) => {
      await page.getByRole('heading', { name: 'is healthy' }).waitFor();
      await page.getByText('Keys in database 1 are not shown').waitFor();
      await writeFile(config, 'log-level = "warning"');
      await page.getByRole('heading', { name: 'needs attention' }).waitFor();
      await page.goto(`${server.url}#/locks/report`);
      await page.locator('#banner').getByText('Node s1: it would not start again').waitFor();
      await page.getByText('This name is held in database 1').waitFor();
      await page.getByText('Keys in database 1 are not shown').waitFor();
    });
  } finally {
    await server.kill();
  }
});
