// What the console shows during and after a time in which no node ran.

import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch, onPage } from './browser.js';
import { commands } from './coordd.js';
import { open } from './seed.js';
import { startServers } from './servers.js';

/** @type {import('playwright-core').Browser} */
let browser;
/** @type {import('./servers.js').Server} */
let server;
let folder = '';

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  browser = await launch();
  [server] = await startServers(folder, 1);
});

after(async () => {
  await browser?.close();
  await server?.kill();
  await rm(folder, { recursive: true, force: true });
});

test('durations include an outage', async () => {
  const outageSeconds = 30;
  const cli = commands(server.redis);
  const session = await open(cli, 'worker');
  await cli('LOCK.ACQUIRE', 'held', ...session);
  const done = await cli('LOCK.ACQUIRE', 'done', ...session);
  await cli('LOCK.ACQUIRE', 'held', 'WAIT', '600000', 'ASYNC', ...await open(cli, 'next'));
  const slow = await cli('LOCK.ACQUIRE', 'slow', 'PX', '100');
  await cli('LOCK.ACQUIRE', 'slow', 'PX', '600000', 'WAIT', '20000');
  await cli('POOL.CREATE', 'orders', 'PARTITIONS', '4');
  await cli('POOL.PARK', 'orders', '0', 'REASON', 'it is corrupt');
  for (const worker of ['died', 'sick']) {
    const own = await open(cli, worker);
    await cli('POOL.JOIN', 'orders', worker, ...own);
    await cli('POOL.SYNC', 'orders', worker, ...own, 'REPORT', '1', 'STARTED',
      ...(worker === 'died' ? ['CRASHED'] : ['UNHEALTHY', 'disk full']));
    if (worker === 'died') {
      await cli('SESSION.CLOSE', ...own.slice(1));
    }
  }
  const brief = await cli('SESSION.OPEN', 'PX', '10000');
  await cli('POOL.JOIN', 'orders', 'cut-off', 'SESSION', brief.session, brief.secret);
  await server.kill();
  await sleep(1000 * outageSeconds);
  await server.again();
  await onPage(browser, server.url, async (page) => {
    await page.getByRole('heading', { name: 'is healthy' }).waitFor();
    await cli('LOCK.RELEASE', 'done', done.waiter, ...session);
    await assert.rejects(cli('LOCK.RELEASE', 'slow', slow.waiter));
    /** @type {(table: string, column: string) => string} */
    const cell = (table, column) => `table[aria-label="${table}"] td[data-title="${column}"]`;
    for (const [where, selector] of [
      ['locks', '.space [data-title="Held for"]'], ['locks/held', '.lead'],
      ['locks/held', cell('Holders', 'Held for')], ['locks/held', cell('Queue', 'Waiting for')],
      ['locks/done', cell('History', 'Held for')], ['locks/done', '.axis span:last-child'],
      ['overruns', cell('Recent overruns', 'Late by')], ['overruns', '.overrun p'],
      [`sessions/${session[1]}`, cell('Locks held', 'Held for')],
      ['pools/orders', cell('Parked partitions', 'Parked for')],
      ['pools/orders', '.below:has-text("disk full")'],
      ['pools/orders', cell('Workers', 'Member for')],
      ['pools/orders', 'tr[data-key$=" died"] [data-title="Lost"]'],
      ['', '.warnings li:has-text("A worker died")'],
    ]) {
      await page.goto(`${server.url}#/${where}`);
      await page.reload(); // no page may depend on what another one has loaded
      const text = await page.locator(selector).first().innerText();
      const [, amount, unit] = /([\d.]+)\s(ms|s|min)\b/.exec(text) ?? [];
      assert.ok(unit === 'min' || unit === 's' && Number(amount) >= outageSeconds,
        `${where} ${selector}: ${text}`);
    }
    await page.goto(`${server.url}#/pools/orders`);
    await page.getByRole('table', { name: 'Lost workers' }).getByRole('row', { name: /cut-off/ })
      .getByText('Outage of the cluster').waitFor();
  });
});

// Timers of the page advance only when the test says so.
for (const hiddenMs of [0, 24_000]) {
  test(`a silent node is not shown as healthy, after ${hiddenMs} ms in the background`, () =>
    onPage(browser, server.url, async (page) => {
      const hide = (/** @type {boolean} */ value) => page.evaluate((value) => {
        Object.defineProperty(document, 'hidden', { value, configurable: true });
        document.dispatchEvent(new Event('visibilitychange'));
      }, value);
      const healthy = page.getByRole('heading', { name: 'is healthy' });
      await page.clock.install();
      await page.clock.pauseAt(Date.now() + 600_000);
      await page.reload();
      await healthy.waitFor();
      await page.route('**/status', () => {}); // the request gets no response
      await hide(true);
      await page.clock.runFor(hiddenMs);
      await hide(false);
      await page.clock.runFor(hiddenMs > 0 ? 1000 : 5000);
      assert.equal(await healthy.count(), 0);
      assert.match(await page.locator('#banner').innerText(), /The data shown is \d+ s old/);
      await page.unrouteAll({ behavior: 'ignoreErrors' });
      await page.clock.resume();
      await healthy.waitFor();
    }));
}
