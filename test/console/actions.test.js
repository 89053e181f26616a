// What a dialog says before an action, and while its request is under way.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, onPage } from './browser.js';
import { startDev } from './coordd.js';
import { open } from './seed.js';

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
 * Goes from the list of locks to one of them, and opens its dialog.
 * @param {string} name
 * @param {(page: Page) => Promise<void>} visit
 */
const inDialog = (name, visit) => onPage(browser, `${dev.url}#/locks`, async (page) => {
  await page.getByRole('link', { name, exact: true }).click();
  await page.getByRole('button', { name: 'Force unlock…' }).click();
  await page.keyboard.type('stuck');
  await visit(page);
});

/**
 * @param {Page} page
 * @param {string} name
 */
const press = (page, name) => page.getByRole('button', { name, exact: true }).click();

/** @param {string} name */
const acquire = async (name) => dev.cli('LOCK.ACQUIRE', name, ...await open(dev.cli, 'holder'));

/** @param {string} name */
const stateOf = async (name) => (await dev.cli('LOCK.INFO', name)).state;

/**
 * Holds back forced unlocks until the result is called.
 * @param {Page} page
 */
async function delayUnlocks(page) {
  let release = () => {};
  const released = new Promise((resolve) => { release = () => resolve(undefined); });
  await page.route('**/force-unlock', (route) => released.then(() => route.continue()));
  return release;
}

test('a Redis key is deleted only after the explicit choice', async () => {
  await dev.cli('SET', 'key', 'me');
  await inDialog('key', async (page) => {
    await press(page, 'Force unlock');
    assert.equal(await stateOf('key'), 'held');
    await page.getByLabel('Delete the key now').check();
    await press(page, 'Force unlock');
    await page.getByText('This lock is free.').waitFor();
  });
});

test('a request that was sent cannot be cancelled', async () => {
  await acquire('slow');
  await inDialog('slow', async (page) => {
    const release = await delayUnlocks(page);
    await press(page, 'Force unlock');
    await page.getByText('cannot be cancelled').waitFor();
    assert.ok(await page.getByRole('button', { name: 'Cancel' }).isDisabled());
    await page.keyboard.press('Escape');
    assert.ok(await page.getByRole('dialog').isVisible());
    await page.goBack();
    await page.getByText('may still take effect').waitFor();
    release();
    await page.getByText('Ended 1 hold of slow.').waitFor();
  });
});

test('a failure is reported after its dialog has closed', async () => {
  const { waiter } = await dev.cli('LOCK.ACQUIRE', 'passed', 'PX', '600000');
  await inDialog('passed', async (page) => {
    const release = await delayUnlocks(page);
    await press(page, 'Force unlock');
    await page.goBack();
    await dev.cli('LOCK.RELEASE', 'passed', waiter);
    await acquire('passed');
    release();
    await page.locator('#notices').getByText('it was not unlocked').waitFor();
  });
});

test('a dialog stays neither over another page nor over the sign-in form', async () => {
  await acquire('left');
  await inDialog('left', async (page) => {
    await page.goBack();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });
  await inDialog('left', async (page) => {
    await page.route('**/status', (route) => route.fulfill({ status: 401, json: {} }));
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });
});

test('a reason needs more than spaces, and a long name makes a short notice', async () => {
  const name = 'n'.repeat(4000);
  await acquire(name);
  await inDialog(name, async (page) => {
    const reason = page.getByRole('dialog').getByRole('textbox');
    await reason.fill('   ');
    await press(page, 'Force unlock');
    assert.equal(await stateOf(name), 'held');
    await reason.fill('stuck');
    await press(page, 'Force unlock');
    const box = await page.locator('.notice').boundingBox();
    assert.ok(box && box.height < 100, `the notice is ${box?.height} px high`);
  });
});

test('a session that is ending says so, and can be ended at once', async () => {
  await dev.cli('LOCK.ACQUIRE', 'hourly', ...await open(dev.cli, 'patient'));
  await onPage(browser, `${dev.url}#/sessions`, async (page) => {
    await page.getByRole('link', { name: 'patient' }).click();
    await press(page, 'End session…');
    await page.getByRole('dialog').getByText('up to 60 min').waitFor();
    await page.keyboard.type('stuck');
    await press(page, 'End session');
    await page.locator('.row.chosen').getByText('Ending').waitFor();
    await press(page, 'End session now…');
    await page.keyboard.type('still stuck');
    await page.getByRole('dialog').getByRole('checkbox').check();
    await press(page, 'End session');
    await page.getByText('This session has ended.').waitFor();
  });
  assert.equal(await stateOf('hourly'), 'free');
});

test('an eviction that is refused is not repeated without its epoch', async () => {
  await dev.cli('POOL.CREATE', 'refusing');
  await dev.cli('POOL.JOIN', 'refusing', 'w', ...await open(dev.cli, 'w'));
  await onPage(browser, `${dev.url}#/pools/refusing`, async (page) => {
    await page.route('**/evict', (route) =>
      route.fulfill({ status: 400, json: { message: 'It is invalid' } }), { times: 1 });
    await press(page, 'Evict w');
    await page.keyboard.type('stuck');
    await press(page, 'Evict worker');
    await page.getByRole('alert').getByText('It is invalid').waitFor();
  });
});

test('an eviction spares a replacement that has joined since its dialog opened', async () => {
  await dev.cli('POOL.CREATE', 'jobs');
  await dev.cli('POOL.JOIN', 'jobs', 'w', ...await open(dev.cli, 'first'));
  await onPage(browser, `${dev.url}#/pools/jobs`, async (page) => {
    await press(page, 'Evict w');
    await page.keyboard.type('it hangs');
    await dev.cli('POOL.EVICT', 'jobs', 'w', 'REASON', 'another operator', 'NOW');
    await dev.cli('POOL.JOIN', 'jobs', 'w', ...await open(dev.cli, 'replacement'));
    await press(page, 'Evict worker');
    await page.getByRole('alert').getByText('Nothing was changed').waitFor();
  });
  assert.equal((await dev.cli('POOL.INFO', 'jobs')).workers[0].state, 'active');
});

// This test is last, because its names push others out of the list's first rows.
test('the other names of a multi-lock are named before and after it is forced', async () => {
  for (const size of [2, 1000]) {
    const names = Array.from({ length: size }, (_, i) => `${size}-part-${i}`);
    await dev.cli('LOCK.MACQUIRE', String(size), ...names, ...await open(dev.cli, 'both'));
    await onPage(browser, `${dev.url}#/locks/${names[0]}`, async (page) => {
      await page.getByRole('region', { name: 'Details' }).getByText(names[size - 1]).waitFor();
      await press(page, 'Force unlock…');
      const listed = page.getByRole('dialog').getByRole('list', { name: 'Other names' });
      assert.deepEqual((await listed.getByRole('listitem').allTextContents()).sort(),
        names.slice(1).sort());
      await page.keyboard.type('stuck');
      await press(page, 'Force unlock');
      await page.getByText(size === 2 ? '2-part-1 ended with it' : 'and 998 more ended').waitFor();
    });
  }
});
