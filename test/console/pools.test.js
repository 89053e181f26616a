// Pools with bad workers and partitions. SCREENSHOTS names a folder for pictures of the pages.

import assert from 'node:assert/strict';
import { join as joinPath } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch, onPage } from './browser.js';
import { startDev } from './coordd.js';
import { hostile } from './seed.js';

/** @typedef {import('playwright-core').Page} Page */

/** @type {Awaited<ReturnType<typeof startDev>>} */
let dev;
/** @type {import('playwright-core').Browser} */
let browser;

before(async () => {
  dev = await startDev();
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await dev?.stop();
});

/**
 * @param {string} pool
 * @param {number} partitions
 */
const create = (pool, partitions) =>
  dev.cli('POOL.CREATE', pool, 'PARTITIONS', String(partitions), 'DEBOUNCE', '0');

/**
 * Joins with a session that is never renewed.
 * @param {string} pool
 * @param {string} worker
 */
async function join(pool, worker, ttlMs = 3_600_000) {
  const { session, secret } = await dev.cli('SESSION.OPEN', 'PX', String(ttlMs));
  const member = [pool, worker, 'SESSION', session, secret];
  await dev.cli('POOL.JOIN', ...member);
  /** @param {string[]} words */
  const report = (...words) => dev.cli('POOL.SYNC', ...member, 'REPORT', '1', 'STARTED', ...words);
  const crash = async () => {
    await report('CRASHED');
    await dev.cli('SESSION.CLOSE', session, secret);
  };
  return { member, report, crash };
}

/**
 * @param {string} pool
 * @param {(page: Page) => Promise<void>} visit
 */
const onPool = (pool, visit) => onPage(browser, `${dev.url}#/pools/${pool}`, visit);

/**
 * @param {Page} page
 * @param {string} name
 */
const press = (page, name) => page.getByRole('button', { name, exact: true }).first().click();

/**
 * @param {Page} page
 * @param {string | RegExp} text
 */
const warning = (page, text) => page.getByRole('list', { name: 'Warnings' }).getByText(text);

/**
 * Checks that a page fits a desktop and a phone.
 * @param {Page} page
 * @param {string} name
 */
async function checkLayout(page, name) {
  for (const width of [390, 1440]) {
    await page.setViewportSize({ width, height: 1700 });
    assert.deepEqual(await page.locator('html, main, table').evaluateAll((all) =>
      all.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.localName)), []);
    if (process.env.SCREENSHOTS) {
      await page.screenshot({ path: joinPath(process.env.SCREENSHOTS, `${name}-${width}.png`) });
    }
  }
}

test('a worker that stops renewing is silent, and its partitions are unserved', async () => {
  await create('silent', 60);
  await onPool('silent', async (page) => {
    await join('silent', 'w', 30_000);
    await page.getByRole('table', { name: 'Workers' }).getByText(/No renewal for \d+/).waitFor();
    await warning(page, '60 partitions are unserved').waitFor();
    await warning(page, '1 worker is silent').waitFor();
  });
});

test('lookups follow the pool, until it is deleted', async () => {
  const { incarnation } = await create('lookups', 4);
  await join('lookups', 'first');
  await onPool('lookups', async (page) => {
    const [byKey, byNumber] = [0, 1].map((i) => page.locator('.result').nth(i));
    await press(page, 'Partitions of first');
    await byNumber.getByText('0, 1, 2, 3').waitFor();
    assert.equal(await page.locator('.warnings li').count(), 0);
    await page.getByRole('spinbutton').fill('4');
    await press(page, 'Show partition');
    await byNumber.getByText('The partitions are 0 to 3').waitFor();
    await page.getByRole('spinbutton').fill('3');
    await press(page, 'Show partition');
    await page.getByRole('textbox', { name: 'Key' }).fill('customer:7');
    await press(page, 'Look up');
    for (const result of [byKey, byNumber]) {
      await result.getByText('first', { exact: true }).waitFor();
    }
    await dev.cli('POOL.EVICT', 'lookups', 'first', 'REASON', 'test', 'NOW');
    for (const result of [byKey, byNumber]) {
      await result.getByText('None', { exact: true }).waitFor();
    }
    await dev.cli('POOL.DELETE', 'lookups', incarnation);
    await page.getByText('This pool was deleted').waitFor();
    assert.doesNotMatch(await page.locator('.pool').innerText(), /data shown|create it|Workers/);
  });
});

test('reserved partitions are a warning on the page, the list and the overview', async () => {
  await create('absent', 20);
  const { member } = await join('absent', 'away');
  await dev.cli('POOL.LEAVE', ...member, 'RESTART', '600000');
  await onPool('absent', async (page) => {
    await warning(page, '20 partitions are unserved').waitFor();
    await page.locator('.choices').getByText('20 partitions are unserved').waitFor();
    await page.getByRole('textbox', { name: 'Key' }).fill('customer:7');
    await press(page, 'Look up');
    await page.locator('.result [data-key="Waiting for"]').getByText('away').waitFor();
    assert.doesNotMatch(await page.locator('.result').first().innerText(), /Owner away/);
    await page.goto(`${dev.url}#/`);
    await warning(page, /Pool absent: 20 partitions are unserved/).waitFor();
    await checkLayout(page, 'pools-overview');
  });
});

test('a suspect is parked and resumed, and reasons stay text', async () => {
  await create('bad', 1);
  for (let i = 1; i <= 5; i++) {
    await (await join('bad', `crashed-${i}`)).crash();
  }
  await onPool('bad', async (page) => {
    await page.getByRole('table', { name: 'Lost workers' }).getByText('crashed-5').waitFor();
    await warning(page, '1 partition seems to crash its owners').waitFor();
    await press(page, 'Park partition 0');
    await page.getByRole('dialog').getByRole('textbox').fill(hostile);
    await press(page, 'Park partition');
    const parked = page.getByRole('table', { name: 'Parked partitions' });
    await parked.getByText(hostile).waitFor();
    const { report } = await join('bad', 'sick');
    await report('UNHEALTHY', `${hostile}\n${'x'.repeat(200)}`, 'FAILING', '1');
    const workers = page.getByRole('table', { name: 'Workers', exact: true });
    await workers.getByText(`${hostile}␊xxx`).waitFor();
    await workers.getByText('1 function keeps failing').waitFor();
    await checkLayout(page, 'pools-bad');
    await press(page, 'Resume partition 0');
    await press(page, 'Resume partition');
    await parked.waitFor({ state: 'detached' });
  });
  assert.equal((await dev.cli('POOL.INFO', 'bad')).parked, 0);
});

test('a worker waits after two deaths, and another is drained', async () => {
  await create('waits', 8);
  await join('waits', 'old');
  await sleep(120_000); // until it is proven
  await onPool('waits', async (page) => {
    const workers = page.getByRole('table', { name: 'Workers', exact: true });
    await workers.getByText('Active').waitFor();
    await (await join('waits', 'crashed')).crash();
    await (await join('waits', 'crashed')).crash();
    await join('waits', 'new');
    await workers.getByText('It gets a share in').waitFor();
    await press(page, 'Drain old');
    await page.getByRole('dialog').getByRole('textbox').fill('maintenance');
    await press(page, 'Drain worker');
    await workers.getByText('Leaving').waitFor();
  });
});
