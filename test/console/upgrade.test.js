// The console of a cluster whose upgrade is not finalized.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { launch, onPage } from './browser.js';
import { commands } from './coordd.js';
import { startRun } from './seed.js';
import { startServers } from './servers.js';

/** @type {import('./servers.js').Server} */
let server;
/** @type {import('./seed.js').Cli} */
let cli;
/** @type {import('playwright-core').Browser} */
let browser;
let folder = '';

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  [server] = await startServers(folder, 1, ['--machine-version', '16']);
  cli = commands(server.redis);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.kill();
  await rm(folder, { recursive: true, force: true });
});

test('events show that a pool was created and changed', async () => {
  const { incarnation } = await cli('POOL.CREATE', 'orders');
  await cli('POOL.ALTER', 'orders', 'DEBOUNCE', '100');
  await cli('POOL.PARK', 'orders', '0', 'REASON', 'bad data');
  await cli('POOL.DELETE', 'orders', incarnation);
  await onPage(browser, `${server.url}#/events`, async (page) => {
    await page.getByRole('row', { name: 'orders' }).first().waitFor();
    await page.locator('#cluster').getByText(/./).waitFor(); // the version is known
    assert.equal(await page.getByRole('row', { name: 'orders' }).count(), 4);
  });
});

test('a job that has only failed is not said to be absent', async () => {
  await (await startRun(cli, 'backup', '1')).fail();
  await onPage(browser, `${server.url}#/jobs/backup`, (page) =>
    page.locator('.lead').getByText('Failures are not recorded').waitFor());
});
