// Pools with bad workers and partitions. SCREENSHOTS names a folder for pictures of the pages.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { checkLayout, launch, onPage, press, warning } from './browser.js';
import { startDev } from './coordd.js';
import { pipeline } from './redis.js';
import { hostile } from './seed.js';

/** @typedef {import('playwright-core').Page} Page */

/** @type {Awaited<ReturnType<typeof startDev>>} */
let dev;
/** @type {import('playwright-core').Browser} */
let browser;
/** @type {Promise<void>} until the worker of the pool "waits" is proven */
let proven;

before(async () => {
  dev = await startDev();
  browser = await launch();
  await create('waits', 8);
  await join('waits', 'old');
  proven = sleep(121_000, undefined, { ref: false });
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
 * @param {number} [ttlMs]
 * @param {string[]} options
 */
async function join(pool, worker, ttlMs = 3_600_000, ...options) {
  const { session, secret } = await dev.cli('SESSION.OPEN', 'PX', String(ttlMs));
  const member = [pool, worker, 'SESSION', session, secret];
  await dev.cli('POOL.JOIN', ...member, ...options);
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
 * @param {string} worker
 */
const remarks = (page, worker) => page.locator(`.workers tr[data-key="${worker}"] + .below`);

test('a worker that stops renewing is silent, and its partitions are unserved', async () => {
  await create('silent', 60);
  await onPool('silent', async (page) => {
    await join('silent', 'w', 30_000);
    await page.getByRole('textbox', { name: 'Key' }).fill('customer:7');
    await press(page, 'Look up');
    await page.getByRole('spinbutton').fill('3');
    await press(page, 'Show partition');
    await page.getByRole('table', { name: 'Workers' }).getByText(/No renewal for \d+/).waitFor();
    await warning(page, '60 partitions are unserved').waitFor();
    await warning(page, '1 worker is silent').waitFor();
    await page.getByText('60 partitions have a silent or unhealthy owner').waitFor();
    for (const result of await page.locator('.result').all()) {
      await result.getByText('Requests to w may fail. No renewal').waitFor();
      assert.doesNotMatch(await result.innerText(), /It owns it/);
    }
    await checkLayout(page, 'pools-silent');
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
    assert.equal(await page.locator('.workers').getByRole('link').count(), 0, 'it has no session');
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
    assert.equal(await page.getByRole('button', { name: 'Park partition 0' }).count(), 0);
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

test('the last worker is drained only after a warning', async () => {
  await create('last', 4);
  await join('last', 'only');
  await onPool('last', async (page) => {
    const alert = page.getByRole('dialog').getByText('No other worker is ready to take over');
    for (const button of ['Drain only', 'Evict only']) {
      await press(page, button);
      await alert.waitFor();
      assert.doesNotMatch(await page.getByRole('dialog').innerText(), /to the others/);
      await press(page, 'Cancel');
    }
    await join('last', 'second');
    await page.getByRole('link', { name: 'second' }).waitFor();
    await press(page, 'Drain only');
    await page.getByRole('dialog').getByText('hands them over to the others').waitFor();
    assert.equal(await alert.count(), 0);
  });
});

test('shared addresses and settings that a worker cannot follow are warnings', async () => {
  await create('setup', 1);
  for (const [worker, address] of [['a', hostile], ['b', hostile], ['c', '10.0.0.3:80']]) {
    const { member } = await join('setup', worker, undefined, 'ADDRESS', address);
    await dev.cli('POOL.SYNC', ...member, ...(worker === 'c' ? ['BASIC'] : []), 'REPORT', '1');
  }
  await onPool('setup', async (page) => {
    await warning(page, '2 workers share addresses').waitFor();
    await remarks(page, 'a').getByText('It has the same address as b,').waitFor();
    await page.getByText('1 worker owns 1 of 1 partitions, and 2 workers own none.').waitFor();
    const load = page.getByRole('columnheader', { name: 'Load' });
    assert.equal(await load.count(), 0);
    assert.doesNotMatch(await page.locator('.pool').innerText(), /cannot/);
    await dev.cli('POOL.ALTER', 'setup', 'BALANCE', 'load', 'WARMUP', '1000');
    const ignored = 'cannot warm up partitions or take part in balancing by load';
    await remarks(page, 'c').getByText(ignored).waitFor();
    await load.waitFor();
    await checkLayout(page, 'pools-setup');
    await page.goto(`${dev.url}#/`);
    await page.route('**/v1/pools', async (route) => { // the overview lists only five pools
      const { pools } = await (await route.fetch()).json();
      await route.fulfill({ json: { pools: pools.filter(({ name = '' }) => name === 'setup') } });
    });
    await warning(page, `2 workers share addresses. 1 worker ${ignored}.`).waitFor();
    await page.unrouteAll({ behavior: 'wait' });
  });
});

test('a long name and a long error take few lines, and the error is the current one', async () => {
  const name = 'billing-invoice-worker-7c9f8d6b54-x2x7q.production.svc.cluster.local';
  await create('long', 8);
  await join('long', 'healthy');
  const { member, report } = await join('long', name, undefined, 'ZONE', 'eu-central-1a',
    'ADDRESS', '10.244.113.207:8080');
  await report('UNHEALTHY', 'disk full');
  await onPool('long', async (page) => {
    await remarks(page, name).getByText('disk full').waitFor();
    await dev.cli('POOL.SYNC', ...member, 'REPORT', '2', 'STARTED', 'UNHEALTHY',
      'FATAL: remaining connection slots are reserved for superusers; '.repeat(4).slice(0, 240));
    await remarks(page, name).getByText('FATAL').waitFor();
    await checkLayout(page, 'pools-long');
    await page.setViewportSize({ width: 1280, height: 900 });
    const box = await page.getByRole('table', { name: 'Workers', exact: true }).boundingBox();
    assert.ok(box && box.height < 300, `two workers take ${box?.height} px`);
  });
});

test('events have the partition, user and reason of a park, and no empty rows', async () => {
  await create('events', 20);
  const { member } = await join('events', 'w');
  await onPool('events', async (page) => {
    await page.getByRole('spinbutton').fill('0');
    await press(page, 'Show partition');
    await press(page, 'Park partition 0');
    await dev.cli('POOL.PARK', 'events', '0', 'REASON', 'another operator');
    await page.getByRole('dialog').getByRole('textbox').fill(hostile);
    await press(page, 'Park partition');
    await page.getByRole('table', { name: 'Parked partitions' }).getByText(hostile).waitFor();
    await dev.cli('POOL.RESUME', 'events', '0');
    await join('events', 'w', undefined, 'TAKEOVER', ...member.slice(3));
    await page.goto(`${dev.url}#/events?prefix=events`);
    await page.getByText('Worker taken over').waitFor();
    const rows = await page.locator('tbody tr').evaluateAll((all) =>
      all.map(({ children }) => `${children[1].textContent}: ${children[3].textContent}`));
    assert.deepEqual(rows.reverse().map((row) => row.replace(/ by [^“·]*?(: | ·)/, ' by USER$1')), [
      'Pool created: ', 'Worker joined: w',
      'Partition parked: partition 0 · by USER: “another operator”',
      `Partition parked: partition 0 · by USER: “${hostile}”`,
      `Partition resumed: partition 0 · by USER · had been parked for “${hostile}”`,
      'Worker taken over: w', 'Worker joined: w',
    ]);
    await checkLayout(page, 'pools-events');
  });
});

test('a session is found by its worker, and its end shows in the pool', async () => {
  await create('ended', 4);
  const { member } = await join('ended', 'ingest-17');
  await onPage(browser, `${dev.url}#/sessions`, async (page) => {
    for (const others of [0, 5001]) { // the console lists 5,000
      await pipeline(dev.nodes[0].redis_address, Array(others).fill('SESSION.OPEN PX 600000'));
      await join('ended', `late-${others}`);
      await page.getByRole('searchbox').fill(`LATE-${others}`);
      await page.locator('.space [data-title="Worker"]').getByText(`late-${others}`).waitFor();
      await page.getByText(/^1 shown$/).waitFor();
    }
    await checkLayout(page, 'sessions-worker');
    await dev.cli('SESSION.KILL', member[3], 'REASON', 'stuck');
    await page.goto(`${dev.url}#/pools/ended`);
    await page.locator('tr[data-key="ingest-17"]').getByText('Session ended').waitFor();
    await remarks(page, 'ingest-17').getByText('An operator has ended its session').waitFor();
  });
});

// This test is last, so that the others use the time until a worker is proven.
test('a worker waits after two deaths, and another is drained', async () => {
  await proven;
  await onPool('waits', async (page) => {
    const workers = page.getByRole('table', { name: 'Workers', exact: true });
    await workers.getByText('Active').waitFor();
    await (await join('waits', hostile)).crash();
    await (await join('waits', hostile)).crash();
    await join('waits', 'new');
    await remarks(page, 'new').getByText(/^It gets a share in .*\d\ss, because/)
      .filter({ hasText: `it replaces ${hostile} after 2 failures in a row` }).waitFor();
    await page.getByText('2 deaths since the pool was created').waitFor();
    await checkLayout(page, 'pools-waiting');
    await press(page, 'Drain old');
    await page.getByRole('dialog').getByRole('textbox').fill('maintenance');
    await press(page, 'Drain worker');
    await workers.getByText('Leaving').waitFor();
  });
});
