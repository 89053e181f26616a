// Users and outages, with TLS and behind a load balancer.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch, onPage, signIn } from './browser.js';
import { startBehindProxy } from './haproxy.js';
import { open } from './seed.js';

/** @typedef {import('playwright-core').Page} Page */

/** @type {Awaited<ReturnType<typeof startBehindProxy>>} */
let cluster;
/** @type {import('playwright-core').Browser} */
let browser;

before(async () => {
  cluster = await startBehindProxy();
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await cluster?.stop();
});

/**
 * @param {string} where
 * @param {(page: Page) => Promise<void>} visit
 */
const visit = (where, visit) =>
  onPage(browser, cluster.url + where, visit, { ignoreHTTPSErrors: true, timezoneId: 'UTC' });

/**
 * @param {Page} page
 * @param {string} name
 */
const goTo = (page, name) => page.getByRole('navigation').getByRole('link', { name }).click();

const stopAll = () => Promise.all(cluster.servers.map((server) => server.kill()));

async function startAll() {
  await Promise.all(cluster.servers.map((server) => server.again()));
  for (let attempt = 0; ; attempt++) {
    try {
      return await cluster.cli('SET', 'probe', 'me');
    } catch (error) {
      assert.ok(attempt < 20, String(error));
      await sleep(500);
    }
  }
}

test('nothing of one user remains for the next', async () => {
  await cluster.cli('SET', 'secret:merger', 'me');
  await visit('#/locks/secret%3Amerger', async (page) => {
    await signIn(page, 'ops', 'one');
    await page.getByRole('searchbox').fill('merger');
    await page.getByRole('button', { name: 'Force unlock…' }).click();
    await page.keyboard.type('stuck');
    await page.getByRole('dialog').getByRole('checkbox').evaluateAll((boxes) =>
      boxes.forEach((box) => /** @type {HTMLElement} */ (box).click()));
    await page.getByRole('button', { name: 'Force unlock', exact: true }).click();
    await page.getByText('Ended 1 hold of secret:merger.').waitFor();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    assert.doesNotMatch(await page.content() + page.url(), /merger|>prod</);
    await signIn(page, 'billing', 'three');
    await goTo(page, 'Nodes');
    await page.getByText('Your user may not see the nodes.').waitFor();
    assert.doesNotMatch(await page.content(), /zone-a|merger/);
    await goTo(page, 'Locks');
    assert.equal(await page.getByRole('searchbox').inputValue(), '');
  });
});

test("Back shows no address of another user's", () =>
  visit('#/locks/secret%3Afirst', async (page) => {
    const shown = async () => page.url() + await page.title() + await page.content();
    const back = async () => {
      await page.evaluate(() => new Promise((resolve) => {
        addEventListener('hashchange', resolve, { once: true });
        history.back();
      }));
    };
    await signIn(page, 'ops', 'one');
    for (const name of ['first', 'second', 'third', 'fourth']) {
      await page.goto(`${cluster.url}#/locks/secret%3A${name}`);
      await page.getByRole('heading', { name: `secret:${name}` }).waitFor();
      await page.evaluate(() => location.assign(location.hash)); // as a link to itself does
    }
    await page.reload();
    await signIn(page, 'ops', 'one');
    await page.getByRole('heading', { name: 'secret:fourth' }).waitFor();
    await back();
    await page.getByRole('heading', { name: 'secret:third' }).waitFor();
    await page.getByRole('button', { name: 'Sign out' }).click();
    await back();
    assert.doesNotMatch(await shown(), /secret/);
    await signIn(page, 'billing', 'three');
    await page.locator('#who').getByText('billing').waitFor();
    await back();
    assert.doesNotMatch(await shown(), /secret/);
  }));

test('a user with few commands sees its locks, its name and no alarm', async () => {
  await cluster.cli('LOCK.ACQUIRE', 'billing:run', ...await open(cluster.cli, 'worker'));
  await visit('', async (page) => {
    await signIn(page, 'billing', 'three');
    await page.getByRole('table', { name: 'Held longest' }).getByText('billing:run').waitFor();
    await page.locator('#who').getByText('billing').waitFor();
    await page.getByText('Loading…').first().waitFor({ state: 'detached' });
    assert.equal(await page.locator('.banner, .verdict.bad, .failure:not(:empty)').count(), 0);
    await page.getByRole('button', { name: 'Sign out' }).click();
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  });
});

test('the sign-in form stays after a wrong password without a quorum', () =>
  visit('', async (page) => {
    await page.getByRole('heading', { name: 'Sign in' }).waitFor();
    await stopAll();
    try {
      await cluster.servers[0].again(); // it cannot load the users that are in the log
      await signIn(page, 'ops', 'wrong');
      await page.locator('.signin').getByRole('alert').getByText(/may be wrong/).waitFor();
      await signIn(page, 'ops', 'one');
      await page.getByRole('heading', { name: 'has no leader' }).waitFor();
    } finally {
      await stopAll();
      await startAll();
    }
  }));

test("a dead cluster is not shown as ready behind the proxy's error page", () =>
  visit('#/nodes', async (page) => {
    await signIn(page, 'ops', 'one');
    const nodes = page.getByRole('table', { name: 'Nodes' });
    await nodes.getByText('Ready', { exact: true }).nth(2).waitFor();
    await stopAll();
    try {
      await page.locator('#banner').getByText(/status 50[23].*data shown is .* old/).waitFor();
      assert.equal(await nodes.getByText('Unknown').count(), 3);
      assert.equal(await nodes.getByText(/Ready|Leader|Make leader/).count(), 0);
      assert.equal(await page.locator('main').evaluate((e) => getComputedStyle(e).opacity), '0.6');
    } finally {
      await startAll();
    }
    await nodes.getByText('Ready', { exact: true }).nth(2).waitFor();
  }));

test('every view marks its data as old if only its own requests fail', async () => {
  await cluster.cli('SET', 'old', 'me');
  const [, session] = await open(cluster.cli, 'idle');
  await cluster.cli('POOL.CREATE', 'orders');
  const failures = [
    { status: 502, contentType: 'text/html', body: '<h1>Bad Gateway</h1>' },
    { status: 200, contentType: 'text/html', body: '<h1>Log in to the network</h1>' },
  ];
  await visit('', async (page) => {
    await signIn(page, 'ops', 'one');
    for (const [i, [where, api, text]] of [
      ['locks', 'top', 'old'], ['locks/old', 'locks', 'Fencing token'], ['events', 'events', 'old'],
      [`sessions/${session}`, 'sessions/', 'holds no locks'], ['pools', 'pools/', 'No workers'],
      ['overruns', 'overruns', 'No overruns are recorded'], ['nodes', 'metrics', 'Disk sync p99'],
      ['', 'metrics', 'Locks acquired'],
    ].entries()) {
      await page.goto(`${cluster.url}#/${where}`);
      const data = page.locator('main').getByText(text, { exact: text === 'old' }).first();
      await data.waitFor();
      await page.route(new RegExp(`/v1/${api}`), (route) => route.fulfill(failures[i % 2]));
      const note = page.locator('main').getByText(/The data shown is .* old/);
      await note.waitFor();
      assert.ok(await data.evaluate((e) => e.closest('.stale, .before-stale ~ *') !== null), where);
      await page.unrouteAll({ behavior: 'wait' });
      await note.waitFor({ state: 'detached' }); // the list stays beside a lock, with its note
    }
  });
});

test('times of day are right on both sides of an outage', async () => {
  /** Takes a lock, and returns the times of day that may be shown for it. */
  const take = async (/** @type {string} */ name) => {
    const times = [];
    const began = Date.now();
    await cluster.cli('LOCK.ACQUIRE', name, 'PX', '600000');
    for (let at = began - 1000; at < Date.now() + 2000; at += 1000) {
      times.push(new Date(at).toISOString().slice(11, 19));
    }
    return { name, time: new RegExp(times.join('|')) };
  };
  const locks = [await take('before')];
  await visit('#/events', async (page) => {
    const checkEvents = async () => {
      for (const { name, time } of locks) {
        const row = page.getByRole('row').filter({ hasText: name });
        assert.match(await row.locator('time').innerText(), time, name);
      }
    };
    await signIn(page, 'ops', 'one');
    await checkEvents();
    await stopAll();
    await sleep(10_000);
    await startAll();
    locks.push(await take('after'));
    await checkEvents();
    await page.reload();
    await signIn(page, 'ops', 'one');
    await checkEvents();
    for (const { name, time } of locks) {
      await page.goto(`${cluster.url}#/locks/${name}`);
      await page.getByRole('heading', { name }).waitFor();
      assert.match(await page.locator('[data-key="Acquired"] dd').innerText(), time, name);
    }
  });
});
