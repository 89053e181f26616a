// How holds are named, and how they look after an operator has ended them.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch, onPage } from './browser.js';
import { startDev } from './coordd.js';
import { pipeline } from './redis.js';
import { hostile, open } from './seed.js';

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
 * @param {string} where
 * @param {(page: Page) => Promise<void>} visit
 * @param {number} [width]
 */
const visit = (where, visit, width = 1440) =>
  onPage(browser, `${dev.url}#/${where}`, visit, { viewport: { width, height: 900 } });

/**
 * @param {string} where below /v1/locks
 * @param {object} body
 * @returns {Promise<any>}
 */
const post = async (where, body) => (await fetch(`${dev.url}v1/locks/${where}`, {
  method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body),
})).json();

/**
 * Confirms the open dialog.
 * @param {Page} page
 * @param {string} reason
 * @param {string} [choice]
 */
async function confirm(page, reason, choice) {
  await page.getByRole('dialog').getByRole('textbox').fill(reason);
  if (choice) {
    await page.getByLabel(choice).check();
  }
  await page.getByRole('button', { name: 'Force unlock', exact: true }).click();
  await page.getByRole('dialog').waitFor({ state: 'detached' });
}

test('an ended permit is marked, and its reservation can be ended', async () => {
  for (const client of ['first', 'second']) {
    await dev.cli('SEMAPHORE.ACQUIRE', 'gpu', '2', ...await open(dev.cli, client));
  }
  await visit('locks/gpu', async (page) => {
    const row = page.getByRole('table', { name: 'Holders' }).getByRole('row', { name: /first/ });
    await row.getByRole('button', { name: 'End hold…' }).click();
    await confirm(page, 'stuck');
    await row.getByText(/Ended, reserved for up to 59 min/).waitFor();
    assert.match(await page.locator('.lead').innerText(), /^Held by second .* 1 ended hold/);
    await row.getByRole('button', { name: 'End reservation…' }).click();
    await confirm(page, 'it is down', 'End the reservation now');
    await page.getByRole('table', { name: 'Holders' }).getByText('first')
      .waitFor({ state: 'detached' });
  });
  assert.equal((await dev.cli('LOCK.INFO', 'gpu')).used, 1);
});

test('a holder without a session stays known after it is forced', async () => {
  await post('export/acquire', { ttl_ms: 600_000, owner: 'exporter-2' });
  await dev.cli('LOCK.FORCE', 'export', 'REASON', 'stuck');
  await visit('locks/export', async (page) => {
    const row = page.getByRole('table', { name: 'Holder' }).getByRole('row', { name: /Ended/ });
    assert.match(await row.innerText(), /exporter-2.*127\.0\.0\.1:\d+/s);
    assert.equal(await page.getByText('The client is unknown').count(), 0);
  });
});

// The console reads up to 20 sessions at each refresh.
for (const holders of [1, 21]) {
  test(`a lock with ${holders} holders shows that an operator has ended a session`, async () => {
    const name = `shared-by-${holders}`;
    let session = [''];
    for (let i = 0; i < holders; i++) {
      session = await open(dev.cli, `reader-${i}`);
      await dev.cli('LOCK.ACQUIRE', name, ...session, 'SHARED');
    }
    await visit(`locks/${name}`, async (page) => {
      const lead = page.locator('.lead');
      assert.doesNotMatch(await lead.innerText(), /operator/);
      await dev.cli('SESSION.KILL', session[1], 'REASON', 'it hangs');
      await lead.getByText(/An operator has ended (its session|the session of 1 holder)/).waitFor();
      await page.getByRole('row', { name: `reader-${holders - 1} ` })
        .getByText('Its session was ended: “it hangs”').waitFor();
    });
  });
}

test('the hold of a reserved lock stops growing', async () => {
  await dev.cli('LOCK.ACQUIRE', 'report', ...await open(dev.cli, 'cron'));
  await dev.cli('LOCK.FORCE', 'report', 'REASON', 'stuck');
  await visit('locks/report', async (page) => {
    const heldFor = page.getByRole('table', { name: 'Holders' }).locator('[data-title="Held for"]');
    const first = await heldFor.innerText();
    await sleep(2500);
    assert.equal(await heldFor.innerText(), first);
    assert.match(await page.locator('.lead').innerText(), /^Reserved for up to 59 min/);
  });
});

test('the history has the reason for ending a reservation', async () => {
  await dev.cli('LOCK.ACQUIRE', 'import', ...await open(dev.cli, 'cron'));
  await dev.cli('LOCK.FORCE', 'import', 'REASON', 'stuck');
  await visit('locks/import', async (page) => {
    await page.getByRole('button', { name: 'Force unlock…' }).click();
    await confirm(page, hostile, 'End the reservation now');
    const history = page.locator('section[data-key=History]');
    await history.getByText(`“${hostile}”`).waitFor();
    await history.getByText('“stuck”').waitFor();
  });
});

test('a lock without holders offers no forced unlock', async () => {
  await dev.cli('LOCK.ACQUIRE', 'from', ...await open(dev.cli, 'holder'));
  await dev.cli('LOCK.MACQUIRE', '2', 'from', 'to', 'WAIT', '600000', 'ASYNC',
    ...await open(dev.cli, 'transfer'));
  await visit('locks/to', async (page) => {
    await page.getByText('its queue waits for').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Force unlock…' }).count(), 0);
  });
});

test('owners name the holders that share a connection', async () => {
  const { waiter } = await post('job/acquire', { owner: 'slow-A', ttl_ms: 100 });
  await post('job/acquire', { owner: 'next-B', ttl_ms: 600_000, wait_ms: 20_000 });
  await post('job/release', { hold: waiter });
  await visit('overruns', async (page) => {
    await page.getByRole('row', { name: /job.*slow-A.*next-B/ }).waitFor();
    await page.getByRole('navigation').getByRole('link', { name: 'Locks' }).click();
    await page.getByRole('row', { name: /job.*next-B/ }).waitFor();
  });
});

test('a timeline shows whole tokens on a phone', async () => {
  const { waiter } = await post('phone/acquire', { ttl_ms: 60_000 });
  await post('phone/release', { hold: waiter });
  for (const width of [320, 390]) {
    await visit('locks/phone', async (page) => {
      const label = page.locator('.timeline .holder');
      await label.getByText(/token \d{14}/).waitFor();
      assert.ok(await label.evaluate((e) => e.scrollWidth <= e.clientWidth), `at ${width} px`);
    }, width);
  }
});

test('events say who has queued', async () => {
  await dev.cli('LOCK.ACQUIRE', 'busy', ...await open(dev.cli, 'holder'));
  const session = await open(dev.cli, 'next');
  await dev.cli('LOCK.ACQUIRE', 'busy', 'WAIT', '600000', 'ASYNC', ...session);
  await post('busy/acquire', { owner: 'deploy-7', ttl_ms: 1000, wait_ms: 100 });
  await visit('events', async (page) => {
    for (const row of [`Queued busy session ${session[1]}`, 'Queued busy .*deploy-7',
      'Left the queue busy .*deploy-7']) {
      await page.getByRole('row', { name: new RegExp(row) }).waitFor();
    }
  });
});

test('a lock is refreshed although its sessions cannot be read', async () => {
  await dev.cli('LOCK.ACQUIRE', 'unread', ...await open(dev.cli, 'reader'), 'SHARED');
  await visit('locks/unread', async (page) => {
    await page.getByText('Held by reader').waitFor();
    await page.route('**/v1/sessions/*', (route) => route.fulfill({ status: 502 }));
    await dev.cli('LOCK.ACQUIRE', 'unread', ...await open(dev.cli, 'second'), 'SHARED');
    await page.getByText('Held by 2 holders').waitFor();
  });
});

// This test is last, because it leaves many sessions.
test('an ended session of a holder is found among 5,000 others, without listing them', async () => {
  await pipeline(dev.nodes[0].redis_address, Array(5000).fill('SESSION.OPEN PX 600000'));
  let last = '';
  for (let i = 0; i < 21; i++) {
    const session = await open(dev.cli, `reader-${i}`);
    await dev.cli('LOCK.ACQUIRE', 'crowded', ...session, 'SHARED');
    last = session[1];
  }
  await visit('locks/crowded', async (page) => {
    let lists = 0;
    page.on('request', (request) => { lists += Number(request.url().includes('/sessions?')); });
    await page.getByText('Held by 21 holders').waitFor();
    await dev.cli('SESSION.KILL', last, 'REASON', hostile);
    await page.getByRole('row', { name: 'reader-20 ' }).getByText(hostile).waitFor();
    assert.equal(lists, 0);
  });
});
