// Names in any script, and the filters that find them.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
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
 * @param {string} where
 * @param {(page: Page) => Promise<void>} visit
 */
const visit = (where, visit) => onPage(browser, dev.url + where, visit);

/** @param {string[]} names */
const hold = (...names) => dev.cli('MSET', ...names.flatMap((name) => [name, 'me']));

test('a name that is not UTF-8 is not taken for another', async () => {
  const [host, port] = dev.nodes[0].redis_address.split(':');
  const socket = connect(Number(port), host);
  socket.write(Buffer.from('*3\r\n$3\r\nSET\r\n$4\r\ncaf\xe9\r\n$1\r\nv\r\n', 'latin1'));
  await once(socket, 'data');
  socket.destroy();
  await visit('#/locks', async (page) => {
    await page.getByRole('link', { name: 'caf\ufffd' }).click();
    await page.getByText('cannot open a name that is not valid UTF-8').waitFor();
    assert.doesNotMatch(await page.locator('.detail .lead').innerText(), /free/);
    assert.equal(await page.getByRole('button', { name: 'Force unlock…' }).count(), 0);
  });
});

test('a name with U+FFFD opens, and its dialog says which name it unlocks', async () => {
  const name = 'valid\ufffd';
  await dev.cli('LOCK.ACQUIRE', name, ...await open(dev.cli, 'its-holder'));
  await visit(`#/locks/${encodeURIComponent(name)}`, async (page) => {
    await page.locator('.lead').getByText('its-holder').waitFor();
    await page.getByRole('button', { name: 'Force unlock…' }).click();
    await page.getByRole('dialog').getByText('concerns only the name that contains').waitFor();
  });
});

test('a session that never existed is not said to have ended', () =>
  visit('#/sessions/999999-0', (page) => page.getByText('There is no such session.').waitFor()));

test('names keep their order, and can be copied and searched', async () => {
  const long = `order:${'0'.repeat(200)}432:pay`;
  const names = ['חשבוניות', 'חשבונות', 'الفواتير', 'می\u200cخواهم', 'order:00432:pay',
    'order:00433:pay', 'two  spaces', long, long.replace('432', '433')];
  await hold(...names);
  await visit('#/locks', async (page) => {
    await page.getByRole('link', { name: long }).waitFor();
    await page.locator('.gap').first().waitFor({ state: 'attached' });
    for (const name of names) {
      const seen = await page.locator(`a[href="#/locks/${encodeURIComponent(name)}"]`)
        .evaluate((link, text) => {
          getSelection()?.selectAllChildren(link);
          const copied = String(getSelection());
          const lefts = [];
          const walker = document.createTreeWalker(link, NodeFilter.SHOW_TEXT);
          for (let node = walker.nextNode(); node; node = walker.nextNode()) {
            for (let i = 0; i < (node.textContent?.length ?? 0); i++) {
              const range = new Range();
              range.setStart(node, i);
              range.setEnd(node, i + 1);
              lefts.push(range.getBoundingClientRect().left);
            }
          }
          getSelection()?.removeAllRanges();
          return { copied, lefts, found: /** @type {any} */ (window).find(text) };
        }, name);
      assert.equal(seen.copied, name);
      assert.ok(seen.found, `the browser does not find ${name}`);
      const direction = /^[a-z]/.test(name) ? 1 : -1;
      assert.deepEqual(seen.lefts, seen.lefts.toSorted((a, b) => direction * (a - b)), name);
    }
  });
});

test('an empty name has a label', async () => {
  await hold('');
  await visit('#/locks', async (page) => {
    await page.getByText('(empty name)').waitFor();
    await page.getByRole('link', { name: 'Events' }).click();
    await page.getByRole('table', { name: 'Events' }).getByText('(empty name)').waitFor();
  });
});

const filters = [
  ['invoice', 'Invoice:Export'], ['p?id=7', 'https://x.test/p?id=7&q=1'],
  ['nightly*', 'billing:nightly-report'], ['übergröße', 'x:ÜBERGRÖßE'], ['СЧЕТ', 'расчет:1'],
  ['[a]\\', 'list[a]\\b'], ['Z'.repeat(10), `a${'z'.repeat(10)}`],
  ['k?se', 'käse'], ['Ä?x', 'ä😀x'],
];

test('a filter finds a part of a name in any case, on every page', async () => {
  await dev.cli('POOL.CREATE', 'filtered');
  for (const [, name] of filters) {
    const session = await open(dev.cli, name);
    await dev.cli('LOCK.ACQUIRE', name, ...session);
    await dev.cli('POOL.JOIN', 'filtered', name, ...session);
  }
  for (const where of ['locks', 'sessions', 'events', 'pools/filtered']) {
    await visit(`#/${where}`, async (page) => {
      const links = page.getByRole('table').first().getByRole('link');
      for (const [filter, name] of filters) {
        await page.getByRole('searchbox').fill(filter);
        await links.getByText(name, { exact: true }).first().waitFor();
        await links.filter({ hasNotText: name }).first().waitFor({ state: 'detached' });
      }
    });
  }
});

test('a filter as long as a pattern may be finds its name', async () => {
  const names = [120, 130, 600].map((length) => `${length}:${'Ab'.repeat(length / 2)}`);
  await hold(...names);
  await visit('#/locks', async (page) => {
    for (const name of names) {
      await page.getByRole('searchbox').fill(name.slice(0, 512));
      await page.getByRole('link', { name, exact: true }).waitFor();
      await page.getByText('1 shown', { exact: true }).waitFor();
    }
  });
});

test('a long filter finds its session if the list is incomplete', async () => {
  const names = [60, 64, 250].map((length) => `${length}:${'Cd'.repeat(length / 2)}`);
  await open(dev.cli, 'größe');
  for (const name of names) {
    await open(dev.cli, name);
  }
  await visit('#/sessions', async (page) => {
    await page.route((url) => url.pathname === '/v1/sessions' && !url.searchParams.has('match'),
      (route) => route.fulfill({ json: { sessions: [], cursor: '1-0', now_ms: 1 } }));
    await page.reload();
    for (const name of names) {
      await page.getByRole('searchbox').fill(name);
      await page.getByRole('link', { name, exact: true }).waitFor();
    }
    await page.getByRole('searchbox').fill('gr??e');
    await page.getByRole('link', { name: 'größe', exact: true }).waitFor();
  });
});

test('Back keeps the filter', async () => {
  await dev.cli('LOCK.ACQUIRE', 'kept', ...await open(dev.cli, 'keeper'));
  await dev.cli('LOCK.ACQUIRE', 'kept', 'WAIT', '600000', 'ASYNC', ...await open(dev.cli, 'next'));
  await visit('', async (page) => {
    await page.getByRole('link', { name: 'Show all: Most contended' }).click();
    await page.getByRole('searchbox').fill('kep');
    await page.getByRole('link', { name: 'kept' }).click();
    await page.getByRole('link', { name: 'keeper' }).click();
    await page.getByRole('heading', { name: 'Sessions' }).waitFor();
    for (const state of /** @type {const} */ (['visible', 'detached'])) {
      await page.goBack();
      await page.getByRole('heading', { name: 'kept' }).waitFor({ state });
      assert.equal(await page.getByRole('searchbox').inputValue(), 'kep');
      assert.ok(await page.getByLabel('Contended only').isChecked());
    }
  });
});

test('the owner of a key is explained in lines', async () => {
  await dev.cli('POOL.CREATE', 'lines');
  await visit('#/pools/lines', async (page) => {
    await page.getByRole('textbox', { name: 'Key' }).fill('customer:7');
    await page.getByRole('button', { name: 'Look up' }).click();
    await page.locator('.result p').nth(1).waitFor();
    assert.doesNotMatch(await page.locator('.result').first().innerText(), /␊/);
  });
});

test('the events of a cluster that was replaced disappear', async () => {
  await hold('former');
  await visit('#/events', async (page) => {
    await page.getByRole('link', { name: 'former' }).waitFor();
    const next = await startDev();
    try {
      await next.cli('SET', 'fresh', 'me');
      await page.route(/\/(v1|status)/, async (route) => route.fulfill({
        response: await route.fetch({ url: route.request().url().replace(dev.url, next.url) }),
      }));
      await page.getByRole('link', { name: 'former' }).waitFor({ state: 'detached' });
      await page.getByRole('link', { name: 'fresh' }).waitFor();
      assert.equal(await page.getByText('Some events').count(), 0);
      await page.unrouteAll({ behavior: 'wait' });
    } finally {
      await next.stop();
    }
  });
});
