// A list of 100,000 locks.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { startDev } from './coordd.js';
import { launch, onPage } from './browser.js';
import { pipeline } from './redis.js';

const many = 100_000;

/** @type {Awaited<ReturnType<typeof startDev>>} */
let dev;

before(async () => {
  dev = await startDev();
  await pipeline(dev.nodes[0].redis_address, Array.from({ length: many }, (_, i) =>
    `SET lock:${i} holder-${i % 97} NX PX 3600000`));
});

after(async () => {
  await dev?.stop();
});

test('a list of 100,000 locks draws only the rows in sight, and sorts all of them', async () => {
  const browser = await launch();
  try {
    await onPage(browser, `${dev.url}#/locks`, async (page) => {
      await page.getByText('of 100,000 shown').waitFor();
      const list = page.getByRole('table', { name: 'Locks' });
      // Down to the 20,000th row, page after page.
      const rows = await list.evaluate(async (element) => {
        let most = 0;
        while (element.scrollHeight < 20_000 * 40) {
          element.scrollTop = element.scrollHeight;
          await new Promise((resolve) => {
            requestAnimationFrame(() => setTimeout(resolve));
          });
          most = Math.max(most, element.querySelectorAll('[role="row"]').length);
        }
        return most;
      });
      assert.ok(rows > 10 && rows < 80, `${rows} rows were drawn at once`);
      // The order covers all locks, not only the loaded ones.
      await list.getByRole('button', { name: 'Name' }).click();
      await list.getByRole('button', { name: 'Name' }).click();
      await list.locator('[aria-rowindex="2"]').getByText('lock:99999').waitFor();
      await page.getByRole('searchbox').fill('lock:99999');
      await page.getByText('1 shown').waitFor();
      await page.getByRole('link', { name: 'lock:99999' }).click();
      await page.locator('.detail').getByText('holder-89', { exact: true }).waitFor();
    });
  } finally {
    await browser.close();
  }
});
