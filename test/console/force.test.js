// Finding a stuck lock and unlocking it.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, onPage } from './browser.js';
import { startDev } from './coordd.js';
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
 * Opens the dialog for a lock, and enters a reason.
 * @param {string} name
 * @param {(page: Page) => Promise<void>} visit
 */
const inDialog = (name, visit) =>
  onPage(browser, `${dev.url}#/locks/${name}`, async (page) => {
    await page.getByRole('button', { name: 'Force unlock…' }).click();
    await page.keyboard.type('stuck');
    await visit(page);
  });

/** @param {Page} page */
const confirm = (page) => page.getByRole('button', { name: 'Force unlock', exact: true }).click();

/**
 * @param {Page} page
 * @param {string} text
 */
const awaitHolder = (page, text) =>
  page.getByRole('dialog').getByRole('listitem').getByText(text).waitFor();

/** @param {string} name */
const stateOf = async (name) => (await dev.cli('LOCK.INFO', name)).state;

test('the successor keeps a native lock, even after a second Enter', async () => {
  const first = await open(dev.cli, 'first');
  const { waiter } = await dev.cli('LOCK.ACQUIRE', 'deploy', ...first);
  await inDialog('deploy', async (page) => {
    await awaitHolder(page, 'first');
    await dev.cli('LOCK.RELEASE', 'deploy', waiter, ...first);
    await dev.cli('LOCK.ACQUIRE', 'deploy', ...await open(dev.cli, hostile));
    await page.locator('.lead').getByText(hostile).waitFor(); // the page behind has refreshed
    await page.keyboard.press('Enter');
    await awaitHolder(page, hostile);
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });
  assert.equal(await stateOf('deploy'), 'held');
});

test('a new reader is shown before all readers and their reservations end', async () => {
  await dev.cli('LOCK.ACQUIRE', 'index', 'SHARED', ...await open(dev.cli, 'reader-1'));
  await inDialog('index', async (page) => {
    await dev.cli('LOCK.ACQUIRE', 'index', 'SHARED', ...await open(dev.cli, 'reader-2'));
    await confirm(page);
    await awaitHolder(page, 'reader-2');
    await confirm(page);
    await page.getByText('Ended 2 holds of index.').waitFor();
  });
  assert.equal(await stateOf('index'), 'reserved');
  await inDialog('index', async (page) => {
    await page.getByLabel('End the reservation').check();
    await confirm(page);
    await page.getByText('This lock is free.').waitFor();
  });
});

test('a key whose value keeps changing needs the explicit choice', async () => {
  await dev.cli('SET', 'changing', 'value-1');
  await inDialog('changing', async (page) => {
    assert.equal(await page.getByLabel('regardless').count(), 0);
    for (const value of ['value-2', 'value-3']) {
      await dev.cli('SET', 'changing', value);
      await page.getByLabel('Delete the key now').check();
      await confirm(page);
      await awaitHolder(page, value);
    }
    await dev.cli('SET', 'changing', 'value-4');
    await page.getByLabel('Delete the key now').check();
    await page.getByLabel('regardless').check();
    await confirm(page);
    await page.getByText('This lock is free.').waitFor();
  });
});

test('only a definite error is said to have changed nothing', async () => {
  await dev.cli('SET', 'proxied', 'me');
  await inDialog('proxied', async (page) => {
    await page.getByLabel('Delete the key now').check();
    const definite = { status: 503, json: { message: 'It is busy', definite: true } };
    const gateway = { status: 504, contentType: 'text/html', body: '<h1>Time-out</h1>' };
    for (const { response, want } of [
      { response: definite, want: /busy.*Nothing was changed/ },
      { response: gateway, want: /504.*may have taken effect/ },
      { response: definite, want: /busy.*may have taken effect/ },
    ]) {
      await page.route('**/force-unlock', (route) => route.fulfill(response), { times: 1 });
      await confirm(page);
      await page.getByRole('alert').getByText(want).waitFor();
    }
  });
});

test('two Tabs reach the button of an opened lock, and closing returns to its row', async () => {
  await dev.cli('LOCK.ACQUIRE', 'queued', ...await open(dev.cli, 'holder'));
  await dev.cli('LOCK.ACQUIRE', 'queued', 'WAIT', '90000', 'ASYNC', ...await open(dev.cli, 'next'));
  await onPage(browser, `${dev.url}#/locks`, async (page) => {
    await page.getByRole('link', { name: 'queued' }).press('Enter');
    await page.getByRole('table', { name: 'Queue' }).waitFor();
    await page.keyboard.press('Tab');
    await page.keyboard.press('Tab');
    assert.equal(await page.locator(':focus').textContent(), 'Force unlock…');
    await page.getByRole('link', { name: 'Close' }).press('Enter');
    await page.locator('a:focus', { hasText: 'queued' }).waitFor();
  });
});

/**
 * Returns the characters of each cell that are not cut off. It runs in the browser.
 * @param {Element[]} cells
 */
const visibleTexts = (cells) => cells.map((cell) => {
  const walker = document.createTreeWalker(cell, NodeFilter.SHOW_TEXT);
  let visible = '';
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    const edge = Math.min(...[cell, node.parentElement ?? cell]
      .map((element) => element.getBoundingClientRect().right));
    const text = node.textContent ?? '';
    for (let i = 0; i < text.length; i++) {
      const range = new Range();
      range.setStart(node, i);
      range.setEnd(node, i + 1);
      const { right, width } = range.getBoundingClientRect();
      visible += width > 0 && right <= edge + 1 ? text[i] : '';
    }
  }
  return visible;
});

test('long names with common parts look different at every width', async () => {
  const names = [1, 10].flatMap((repeats) => ['eu', 'us'].flatMap((region) => [4711, 4712].map(
    (id) => `billing/${'invoice-run/'.repeat(repeats)}${region}-west:tenant-${id}:monthly:lock`)));
  await dev.cli('MSET', ...names.flatMap((name) => [name, 'me']));
  for (const width of [375, 1024, 1366]) {
    await onPage(browser, `${dev.url}#/locks${width > 900 ? '/other' : ''}`, async (page) => {
      await page.getByRole('searchbox').fill('billing ');
      await page.getByText(`${names.length} shown`, { exact: true }).waitFor();
      const texts = await page.locator('.space [data-title="Name"]').evaluateAll(visibleTexts);
      assert.equal(new Set(texts).size, names.length, `at ${width} px: ${texts.join(' ')}`);
    }, { viewport: { width, height: 900 } });
  }
});
