// Every view on a phone and a desktop, with a healthy cluster and with a dead node: nothing is cut
// off or broken across lines, and axe finds no accessibility problem.
//
// SCREENSHOTS=DIR also saves a picture of each. WARMUP=300 first runs traffic for that many
// seconds, which fills the charts.

import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { commands, coordd } from './coordd.js';
import { launch, onPage, signIn } from './browser.js';
import { dial, overrun } from './redis.js';
import { join as joinPool, open, redissonField, seed, startRun } from './seed.js';
import { startServers } from './servers.js';

/** @typedef {import('playwright-core').Page} Page */

const sizes = { phone: { width: 390, height: 844 }, desktop: { width: 1440, height: 900 } };
const users = 'operator ops:one\nuser shop:two\nlimit shop locks 500\nlimit shop requests 5000\n';

/** @type {import('./servers.js').Server[]} */
let servers = [];
/** @type {import('playwright-core').Browser} */
let browser;
/** @type {Record<string, [string, string | RegExp]>} an address, and a text that it must show */
let views;
let axe = '';
let folder = '';

before(async () => {
  axe = await readFile(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
  folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  await writeFile(join(folder, 'users'), users, { mode: 0o600 });
  await coordd('cert', '--dir', folder, '--cluster-name', 'prod', '127.0.0.1');
  const file = (/** @type {string} */ name) => join(folder, '127.0.0.1', name);
  servers = await startServers(folder, 3, ['--users-file', join(folder, 'users'),
    '--tokens-from-clock', // tokens and session IDs are as long as in production
    '--peer-tls-cert', file('node.pem'), '--peer-tls-key', file('node.key'),
    '--peer-tls-ca', file('nodes-ca.pem')], { name: 'prod', randomIDs: true });
  const cli = commands(servers[0].redis, 'ops', 'one');
  browser = await launch();
  await traffic(async () => {
    await seed(cli);
    await sleep(1000 * Number(process.env.WARMUP ?? 0));
  });
  const [, session, secret] = await open(cli, 'deploy-4');
  await cli('LOCK.ACQUIRE', 'deploy', 'SESSION', session, secret);
  await (await startRun(cli, 'backup', '2027-01-07')).succeed();
  await (await startRun(cli, 'backup', '2027-01-08')).fail();
  views = {
    overview: ['#/', /^p99 \d/],
    locks: ['#/locks', /^\d+ shown$/],
    lock: ['#/locks/payout%3A4711', '2 waiting.'],
    redisson: ['#/locks/inventory%3Asku-1', 'Held by checkout-5d8f'],
    jobs: ['#/jobs', '1 shown'],
    job: ['#/jobs/backup', 'Failed or lost run'],
    overruns: ['#/overruns', 'Two holders at once'],
    overrun: ['#/locks/invoice%3A7', 'Two holders at once'],
    sessions: ['#/sessions', /^\d+ shown$/],
    session: [`#/sessions/${session}`, 'unless its client renews it'],
    pools: ['#/pools', 'workers own'],
    nodes: ['#/nodes', 'Limit of 5,000 per second'],
    events: ['#/events', 'Acquired'],
  };
});

after(async () => {
  await browser?.close();
  await Promise.all(servers.map((server) => server.kill()));
  await rm(folder, { recursive: true, force: true });
});

/**
 * Takes and releases Redis locks while something else runs.
 * @param {() => Promise<void>} meanwhile
 */
async function traffic(meanwhile) {
  const shop = { user: 'shop', password: 'two' };
  const java = await dial(servers[1].redis,
    { ...shop, name: 'checkout-5d8f', library: 'Redisson' });
  const cron = await dial(servers[2].redis, { ...shop, name: 'cron-2', library: 'redis-py' });
  await java.redissonLock('inventory:sku-1', redissonField(71));
  await cron.send('SET', 'nightly-export', '6c7c79fc9d9542149b165e0d', 'NX', 'PX', '1800000');
  await cron.send('SETNX', 'import:catalog', 'cron-2');
  await overrun('invoice:7', cron, java);
  let running = true;
  const load = async () => {
    for (let i = 0; running; i++) {
      await cron.send('SET', `cart:${i % 7}`, `request-${i}`, 'NX', 'PX', '2000');
      await cron.send('DEL', `cart:${i % 7}`);
      if (i % 400 === 0) {
        await cron.send('SET', `email:${i}`, `request-${i}`, 'NX', 'PX', '500'); // expires
      }
      if (i % 10 === 0) {
        await java.redissonLock('inventory:sku-1', redissonField(72));
      }
      await sleep(40);
    }
  };
  await Promise.all([load(), meanwhile().finally(() => { running = false; })]);
  java.close();
  cron.close();
}

/** Runs in the page. It returns what is too wide, and the words that are split across lines. */
function layoutFaults() {
  const faults = [];
  // Session IDs differ only in their last digits.
  const complete = 'html, main, nav, .detail, .list, table, .row [data-title="Session"]';
  for (const element of document.querySelectorAll(complete)) {
    if (element.scrollWidth > element.clientWidth + 1 && !element.closest('.open .pane')) {
      faults.push(`${element.localName} ${element.ariaLabel} is cut off`);
    }
  }
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    for (const word of texts.currentNode.textContent?.matchAll(/\b\w{2,12}\b/g) ?? []) {
      const range = new Range();
      range.setStart(texts.currentNode, word.index);
      range.setEnd(texts.currentNode, word.index + word[0].length);
      const lines = new Set([...range.getClientRects()].map(({ top }) => top));
      if (lines.size > 1 && !texts.currentNode.parentElement?.closest('code, .name')) {
        faults.push(`"${word[0]}" is split`);
      }
    }
  }
  return faults;
}

/**
 * @param {Page} page
 * @param {string} name
 */
async function screenshot(page, name) {
  const { width, height } = page.viewportSize() ?? sizes.desktop;
  const hidden = await page.evaluate(() => Math.max(
    ...[...document.querySelectorAll('main, .detail')]
      .map((e) => e.scrollHeight - e.clientHeight)));
  await page.setViewportSize({ width, height: Math.min(height + hidden, 3600) });
  await page.screenshot({ path: join(process.env.SCREENSHOTS ?? '', `${name}.png`) });
  await page.setViewportSize({ width, height });
}

/**
 * @param {string} state of the cluster
 * @param {keyof typeof sizes} device
 * @param {'light' | 'dark'} colorScheme
 * @param {string | RegExp} verdict
 */
const checkViews = (state, device, colorScheme, verdict) =>
  onPage(browser, servers[0].url, async (page) => {
    await signIn(page, 'ops', 'one');
    await page.getByRole('heading', { name: verdict }).waitFor();
    await page.mouse.move(0, 0);
    await page.evaluate(axe);
    const faults = [];
    for (const [name, [address, text]] of Object.entries(views)) {
      await page.goto(servers[0].url + address);
      await page.locator('main').getByText(text).first().waitFor();
      await page.getByText('Loading…').first().waitFor({ state: 'detached' });
      if (process.env.SCREENSHOTS) {
        await screenshot(page, `${state}-${device}-${colorScheme}-${name}`);
      }
      const found = await page.evaluate(layoutFaults);
      // The markup does not depend on the state enough to repeat this slow check.
      if (state === 'healthy' || name === 'overview') {
        found.push(...await page.evaluate(async () => {
          const { violations } = await /** @type {any} */ (window).axe
            .run({ exclude: ['.events tbody tr:nth-child(n+20)'] });
          return violations.map((/** @type {any} */ one) => `${one.id}: ${one.nodes[0].html}`);
        }));
      }
      faults.push(...found.map((fault) => `${name}: ${fault}`));
    }
    assert.deepEqual(faults, []);
  }, { viewport: sizes[device], colorScheme });

test('healthy, on a desktop', () => checkViews('healthy', 'desktop', 'light', 'prod is healthy'));

test('healthy, on a phone', () => checkViews('healthy', 'phone', 'dark', 'prod is healthy'));

test('with a dead node, on a desktop', async () => {
  await joinPool(commands(servers[0].redis, 'ops', 'one'), 'orders-3', 'a');
  await servers[2].kill();
  await checkViews('dead', 'desktop', 'dark', /prod is degraded/);
});

test('with a dead node, on a phone', () => checkViews('dead', 'phone', 'light', /is degraded/));
