// Every view, on a cluster at work.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { startDev } from './coordd.js';
import { launch, onPage } from './browser.js';
import { dial } from './redis.js';
import { hostile, join, open, redissonField, seed } from './seed.js';

/** @type {Awaited<ReturnType<typeof startDev>>} */
let dev;
/** @type {import('playwright-core').Browser} */
let browser;

before(async () => {
  dev = await startDev();
  await seed(dev.cli);
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await dev?.stop();
});

/**
 * @param {string} where
 * @param {(page: import('playwright-core').Page) => Promise<void>} visit
 * @param {import('playwright-core').BrowserContextOptions} [options]
 */
const visit = (where, visit, options) => onPage(browser, dev.url + where, visit, options);

test('the overview says who leads, how the nodes are, and what was lost', () =>
  visit('', async (page) => {
    await page.getByRole('heading', { name: 'dev is healthy' }).waitFor();
    const nodes = page.getByRole('table', { name: 'Nodes' }).locator('tbody tr');
    assert.equal(await nodes.count(), 3);
    assert.equal(await nodes.getByText('Ready', { exact: true }).count(), 3);
    assert.equal(await nodes.getByText('Leader', { exact: true }).count(), 1);
    await page.getByText('the import hangs').waitFor();
    const first = (/** @type {string} */ name) =>
      page.getByRole('table', { name }).locator('tbody tr').first();
    await first('Most contended').getByText('payout:4711').waitFor();
    await first('Held longest').getByText('invoices/eu').waitFor();
    await page.getByRole('link', { name: '7 Sessions' }).waitFor();
    const latency = page.locator('figure', { hasText: 'Commit latency' });
    await latency.getByRole('img', { name: /now p99 [\d.,]+ m?s/ }).waitFor();
    assert.equal(await latency.locator('.axis.y').getByText(/^[\d.,]+ m?s$/).count(), 3);
    await page.getByRole('button', { name: '1 hour' }).click();
    await latency.locator('.axis.x').getByText(/^\d\d:\d\d$/).first().waitFor();
  }));

test('locks are searched, and chosen with the keyboard', () => visit('#/locks', async (page) => {
  await page.getByRole('searchbox').fill('invoices');
  const names = page.getByRole('table', { name: 'Locks' }).getByRole('link');
  await page.getByText('2 shown').waitFor();
  assert.deepEqual((await names.allTextContents()).sort(), ['invoices/eu', 'invoices/us']);
  await names.first().focus();
  await page.keyboard.press('ArrowDown');
  const second = await names.nth(1).textContent();
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: second ?? '?' }).waitFor();
  await page.getByRole('searchbox').fill('payout:?71*');
  await page.getByText('1 shown').waitFor();
}));

test('a lock shows its holder, token and queue', () =>
  visit('#/locks/payout%3A4711', async (page) => {
    const detail = page.getByRole('region', { name: 'Details' });
    await detail.getByText(/Held by billing-7c9f for .*\. 2 waiting\./).waitFor();
    const queue = detail.getByRole('table', { name: 'Queue' }).getByRole('link');
    assert.deepEqual(await queue.allTextContents(), ['billing-b21e', 'reports-0']);
    await page.getByRole('checkbox', { name: 'Contended only' }).check();
    await page.getByText('2 shown').waitFor();
  }));

test('locks are sorted by a column and filtered by type', () => visit('#/locks', async (page) => {
  const list = page.getByRole('table', { name: 'Locks' });
  const first = list.locator('[aria-rowindex="2"]');
  await first.getByText('invoices/eu').waitFor();
  await list.getByRole('button', { name: 'Waiters' }).click();
  await first.getByText('payout:4711').waitFor();
  await page.getByRole('combobox', { name: 'Type' }).selectOption('Semaphores');
  await page.getByText('1 shown').waitFor();
  await first.getByText('gpu').waitFor();
}));

test('a Redisson lock shows its thread, client and conflicts from another node', async () => {
  const java = await dial(dev.nodes[1].redis_address, { name: 'checkout-1', library: 'Redisson' });
  for (const thread of [71, 71, 72, 72, 72]) {
    await java.redissonLock('stock', redissonField(thread));
  }
  java.close();
  await visit('#/locks/stock', async (page) => {
    await page.getByText(/Held by checkout-1 for/).waitFor();
    const cells = page.getByRole('table', { name: 'Holders' }).locator('td');
    assert.deepEqual(await cells.allTextContents(),
      [redissonField(71), '2', 'checkout-1', 'default', java.address]);
    await page.locator('.row.chosen [data-title="Conflicts"]').getByText('3').waitFor();
  });
});

test('a Redis lock shows who had it before', async () => {
  for (const holder of ['host-1', 'host-2', 'host-3']) {
    await dev.cli('SET', 'cron:mail', holder, 'NX', 'PX', '600000');
    await dev.cli('DEL', 'cron:mail');
  }
  await dev.cli('SET', 'cron:mail', 'host-4', 'NX', 'PX', '600000');
  await visit('#/locks/cron%3Amail', async (page) => {
    const history = page.getByRole('table', { name: 'History' });
    await history.getByText('host-3').waitFor();
    assert.deepEqual(await history.getByText(/host-/).allTextContents(),
      ['host-3', 'host-2', 'host-1']);
    assert.equal(await history.getByText('deleted').count(), 3);
  });
});

test('names stay text', async () => {
  const [, session] = await open(dev.cli, hostile);
  await visit('#/locks', async (page) => {
    await page.getByRole('link', { name: hostile }).click();
    await page.getByRole('heading', { name: hostile }).waitFor();
    await page.getByRole('table', { name: 'Holders' }).getByText(hostile).waitFor();
    for (const view of ['#/sessions', `#/sessions/${session}`, '#/events', '#/']) {
      await page.goto(dev.url + view);
      await page.getByText(view === '#/' ? 'Activity' : hostile, { exact: true }).first().waitFor();
    }
    assert.equal(await page.locator('main img').count(), 0);
  });
});

test('a lock is taken away with a reason, which its history tells', async () => {
  const holder = await open(dev.cli, 'stuck');
  await dev.cli('LOCK.ACQUIRE', 'away', ...holder);
  await visit('#/locks/away', async (page) => {
    await page.getByRole('button', { name: 'Force unlock…' }).click();
    const dialog = page.getByRole('dialog', { name: 'Force unlock away?' });
    await dialog.getByRole('button', { name: 'Force unlock' }).click();
    assert.equal((await dev.cli('LOCK.INFO', 'away')).state, 'held', 'without a reason');
    await dialog.getByRole('textbox').fill('<b>it hangs</b>');
    await dialog.getByRole('checkbox').check();
    await dialog.getByRole('button', { name: 'Force unlock' }).click();
    await page.getByText('Ended 1 hold of away.').waitFor();
    await page.getByText('This lock is free.').waitFor();
    await page.getByRole('table', { name: 'History' }).getByText('“<b>it hangs</b>”').waitFor();
  });
  assert.equal((await dev.cli('LOCK.INFO', 'away')).state, 'free');
});

test('a session shows what it holds, and is ended', async () => {
  const [, id, secret] = await open(dev.cli, 'worker-9');
  await dev.cli('LOCK.ACQUIRE', 'nine', 'SESSION', id, secret);
  await visit('#/sessions', async (page) => {
    await page.getByRole('link', { name: 'worker-9' }).click();
    const holds = page.getByRole('table', { name: 'Locks held' });
    await holds.getByRole('link', { name: 'nine' }).waitFor();
    await page.getByRole('button', { name: 'End session…' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByRole('textbox').fill('its machine is down');
    await dialog.getByRole('checkbox').check();
    await dialog.getByRole('button', { name: 'End session' }).click();
    await page.getByText('This session has ended.').waitFor();
  });
  assert.equal((await dev.cli('LOCK.INFO', 'nine')).state, 'free');
});

test('sessions are sorted and filtered', () => visit('#/sessions', async (page) => {
  const list = page.getByRole('table', { name: 'Sessions' });
  const first = list.locator('[aria-rowindex="2"]');
  await list.getByRole('button', { name: 'Locks' }).click();
  await first.getByText('billing-7c9f').waitFor();
  await first.getByText(/^127\.0\.0\.1:\d+$/).waitFor();
  await page.getByRole('searchbox').fill('orders-1');
  await page.getByText('1 shown').waitFor();
  await first.getByText(/^1,36[56]$/).waitFor();
}));

test('a pool shows shares, moves and the owner of a key', () => visit('#/pools', async (page) => {
  await page.getByText('3 workers own 4,096 of 4,096 partitions. No partitions are').waitFor();
  const workers = page.getByRole('table', { name: 'Workers' });
  assert.equal(await workers.getByText(/^1,36[56] \(33%\)$/).count(), 3);
  const { owner } = await dev.cli('POOL.EXPLAIN', 'orders', 'customer:7');
  await page.getByRole('textbox', { name: 'Key' }).fill('customer:7');
  await page.getByRole('button', { name: 'Look up' }).click();
  await page.locator('.result').getByText(owner, { exact: true }).waitFor();

  await join(dev.cli, 'orders-3', 'a');
  const moving = page.getByRole('table', { name: 'Moving partitions' });
  await moving.locator('[data-key="orders-3"]').getByText('Receives 1,024').waitFor();
  await moving.getByText(/^\d+, \d+, /).first().waitFor();
  await workers.getByRole('button', { name: 'Share' }).click();
  await workers.locator('tbody tr').first().getByText('orders-3').waitFor();

  await page.getByRole('searchbox').fill('orders-0');
  await workers.getByText('orders-3').waitFor({ state: 'detached' });
  await workers.getByRole('button', { name: 'Evict orders-0' }).click();
  await page.getByRole('dialog').getByRole('textbox').fill('maintenance');
  await page.getByRole('button', { name: 'Evict worker' }).click();
  await workers.getByText('Leaving').waitFor();
}));

test('a pool shows loads if the node reports them', () => visit('#/pools', async (page) => {
  await page.route('**/v1/pools/orders', async (route) => {
    const pool = await (await route.fetch()).json();
    pool.workers[0].load = 4321;
    pool.hottest = [{ partition: 77, worker: 'orders-1', load: 1234 }];
    await route.fulfill({ json: pool });
  });
  await page.getByRole('table', { name: 'Workers' }).getByText('4,321').waitFor();
  assert.deepEqual(
    await page.getByRole('table', { name: 'Hottest partitions' }).locator('td').allTextContents(),
    ['77', 'orders-1', '1,234']);
  await page.unrouteAll({ behavior: 'wait' });
}));

test('events come as they happen, and resume after status 503', () =>
  visit('#/events', async (page) => {
    const event = (/** @type {string} */ name) => page.getByRole('row').filter({ hasText: name });
    await page.getByRole('searchbox').fill('fresh');
    await page.getByText('No recent events.').waitFor();
    await dev.cli('SET', 'fresh:1', 'me', 'NX', 'PX', '300000');
    await event('fresh:1').getByText('Acquired').waitFor();

    await page.route('**/v1/events?*',
      (route) => route.fulfill({ status: 503, json: { code: 'no_leader' } }));
    await page.getByText('Unavailable while the cluster has no leader.').waitFor();
    await dev.cli('SET', 'fresh:2', 'me', 'NX', 'PX', '300000');
    await page.unrouteAll({ behavior: 'wait' });
    await event('fresh:2').waitFor();
    await page.getByText('Unavailable while').waitFor({ state: 'detached' });

    await page.getByRole('checkbox', { name: 'Expired or lost only' }).check();
    await page.getByText('No lock has expired or been lost recently.').waitFor();
  }));

test('the last events are found after a burst and a quiet period', () =>
  visit('#/pools', async (page) => {
    // Entries 1 to 7,000 have an event each, and the later ones have none.
    await page.route('**/v1/events?*', (route) => {
      const position = new URL(route.request().url()).searchParams.get('after') ?? '';
      const after = position === '$' ? 10_000 : parseInt(position);
      const events = Array.from({ length: Math.min(1000, 7000 - after) }, (_, i) => ({
        position: `${after + i + 1}-0`, name: `job:${after + i + 1}`, type: 'began', at_ms: 1,
        token: '1', mode: '', holder: '', reason: '',
      }));
      return route.fulfill({ json: { events, position: events.at(-1)?.position ?? `${after}-0` } });
    });
    await page.getByRole('link', { name: 'Events' }).click();
    await page.getByRole('link', { name: 'job:7000' }).waitFor();
    await page.unrouteAll({ behavior: 'wait' });
  }));

test('leadership is handed over', () => visit('#/nodes', async (page) => {
  const nodes = page.getByRole('table', { name: 'Nodes' }).locator('tbody tr');
  const row = nodes.filter({ hasText: 'Follower' }).first();
  await row.waitFor();
  const id = await row.getAttribute('data-key');
  await row.getByRole('button', { name: 'Make leader' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Transfer leadership' }).click();
  await page.getByText(`${id} is now the leader.`).waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByText(`The leader is ${id}. All 3 nodes are ready`).waitFor();
}));

test('the overview shows which service serves a move', async () => {
  await dev.cli('MOVE.CREATE', 'shop', 'redis://shop.example:6379', '0', '<b>moved:');
  await visit('', async (page) => {
    const moves = page.getByRole('table', { name: 'Moves from Redis' });
    await moves.getByText('<b>moved:').waitFor();
    await moves.locator('tbody').getByText('Redis', { exact: true }).waitFor();
  });
});
