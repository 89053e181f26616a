// The page of jobs with none, ten and 10,000, and for a user who may see only some names.

import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';

import { checkLayout, launch, onPage, press, signIn, warning } from './browser.js';
import { commands, coordd } from './coordd.js';
import { pipeline } from './redis.js';
import { hostile, startRun } from './seed.js';
import { startServers } from './servers.js';

/** @typedef {import('playwright-core').Page} Page */

const users = 'operator ops:one\nuser billing:two\nlimit billing names billing:\n';
const longName = `long-${'x'.repeat(600)}`;

/** @type {import('./servers.js').Server} */
let server;
/** @type {import('./seed.js').Cli} */
let cli;
/** @type {import('playwright-core').Browser} */
let browser;
let folder = '';

before(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coordd-console-'));
  await writeFile(join(folder, 'users'), users, { mode: 0o600 });
  [server] = await startServers(folder, 1, ['--users-file', join(folder, 'users')]);
  cli = commands(server.redis, 'ops', 'one');
  browser = await launch();
});

after(async () => {
  await browser?.close();
  await server?.kill();
  await rm(folder, { recursive: true, force: true });
});

/**
 * @param {string} where
 * @param {(page: Page) => Promise<void>} look
 */
const visit = (where, look, user = 'ops', password = 'one') =>
  onPage(browser, `${server.url}#/${where}`, async (page) => {
    await signIn(page, user, password);
    await look(page);
  });

/**
 * @param {Page} page
 * @param {string} title
 */
const column = (page, title) =>
  page.locator(`.jobs .space [data-title="${title}"]`).allTextContents();

/** @param {Page} page */
const detail = (page) => page.getByRole('region', { name: 'Details' });

test('without jobs, the page says how one appears', () => visit('jobs', async (page) => {
  await page.getByText('No jobs found').waitFor();
  await checkLayout(page, 'jobs-none');
  await page.goto(`${server.url}#/jobs/backup`);
  await page.getByText('There is no such job').waitFor();
}));

test('ten jobs are listed with the failing ones first, and the overview warns', async () => {
  for (const name of ['backup', 'billing:invoices', 'report', 'reports', 'vacuum', longName]) {
    await (await startRun(cli, name, '2027-01-07')).succeed();
  }
  await (await startRun(cli, 'backup', '2027-01-08')).fail();
  await (await startRun(cli, 'backup', '2027-01-09', 'cron-2')).lose();
  await startRun(cli, 'backup', '2027-01-10');
  for (const name of ['billing:dunning', 'report*', 'vacuum', hostile]) {
    await (await startRun(cli, name, hostile, hostile)).fail();
  }
  await (await startRun(cli, 'vacuum', '2027-01-08')).succeed();
  await (await startRun(cli, 'sync', '2027-01-08')).mark();
  await assert.rejects(startRun(cli, 'reports', '2027-01-07'), { stdout: /already done/ });
  await visit('', async (page) => {
    await warning(page, /^4 jobs are failing: backup \(2 failures in a row\), <img/).waitFor();
    await checkLayout(page, 'jobs-overview');
    await page.getByRole('link', { name: 'Show failing jobs' }).click();
    await page.getByText('4 shown').waitFor();
    await page.getByLabel('Failing only').uncheck();
    await page.getByText('10 shown').waitFor();
    assert.deepEqual(await column(page, 'Name'), ['backup', hostile, 'billing:dunning', 'report*',
      'sync', 'billing:invoices', longName, 'report', 'reports', 'vacuum']);
    assert.deepEqual(await column(page, 'State'),
      [...Array(4).fill('Failing'), 'Running', ...Array(5).fill('Succeeded')]);
    /** @param {string} title */
    const filled = async (title) =>
      (await column(page, title)).flatMap((text, i) => (/\d/.test(text) ? [i] : []));
    assert.deepEqual(await filled('Last success'), [0, 4, 5, 6, 7, 8, 9]);
    assert.deepEqual(await filled('Last failure'), [0, 1, 2, 3, 9]);
    assert.deepEqual(await filled('Last skip'), [8]);
    assert.deepEqual(await filled('Running for'), [0, 4]);
    await checkLayout(page, 'jobs-ten');
    await page.getByRole('searchbox').fill('REPORT');
    await page.getByText('3 shown').waitFor();
  });
});

test('a job and its lock show the tick and outcome of each run', async () => {
  await visit('jobs/backup', async (page) => {
    await detail(page).getByText('2 failures in a row').waitFor();
    /** @param {string} title */
    const part = (title) => detail(page).locator(`section[data-key="${title}"]`).innerText();
    assert.match(await part('Current run'), /2027-01-10/);
    assert.match(await part('Last failure'), /Lost.*2027-01-09.*cron-2/s);
    assert.match(await part('Last success'), /2027-01-07.*cron-1/s);
    for (const [name, link] of [['job', 'Show its lock'], ['job-lock', 'Show its job']]) {
      await page.getByRole('link', { name: link }).waitFor();
      const history = page.getByRole('table', { name: 'History' });
      assert.deepEqual(
        await history.locator('[data-title="Outcome"], [data-title="Tick"]').allTextContents(),
        ['Lost', '2027-01-09', 'Failed', '2027-01-08', 'Succeeded', '2027-01-07']);
      assert.equal(await history.locator('tr.bad').count(), 2);
      assert.equal(await page.locator('.timeline rect.failed').count(), 2);
      await checkLayout(page, name);
      await page.getByRole('link', { name: link }).click();
    }
    for (const [name, text] of [[hostile, 'No success is recorded'], [longName, 'Last success'],
      ['reports', 'The run was already done'], ['sync', 'marked as done, and still holds']]) {
      await page.goto(`${server.url}#/jobs/${encodeURIComponent(name)}`);
      await detail(page).getByText(text).waitFor();
    }
  });
});

test('a limited user sees only its own jobs, and cannot remove them', () =>
  visit('', async (page) => {
    await warning(page, '1 job is failing: billing:dunning (1 failure).').waitFor();
    await page.getByRole('link', { name: 'billing:dunning' }).first().click();
    await page.getByText('2 shown').waitFor();
    assert.deepEqual(await column(page, 'Name'), ['billing:dunning', 'billing:invoices']);
    assert.ok(await page.getByRole('button', { name: 'Remove job…' }).isDisabled());
    await page.goto(`${server.url}#/jobs/backup`);
    await detail(page).getByText('does not have permission').waitFor();
    assert.doesNotMatch(await detail(page).innerText(), /2027|cron/);
  }, 'billing', 'two'));

test('an operator removes one job, and its marks stay', async () => {
  for (const [name, result] of [['report*', /report\*\.$/], ['vacuum', /stays listed/]]) {
    await visit(`jobs/${name}`, async (page) => {
      await press(page, 'Remove job…');
      await page.getByRole('dialog').getByRole('textbox').fill('retired');
      await press(page, 'Remove job');
      await page.locator('#notices').getByText(result).waitFor();
      await detail(page).getByText('Last failure').waitFor({ state: 'detached' });
      await page.getByText('9 shown').waitFor();
    });
  }
  const [report] = (await cli('JOB.LIST', 'MATCH', 'report')).jobs;
  assert.equal(report.last_success.client, 'cron-1', 'the star is not a wildcard');
  await assert.rejects(startRun(cli, 'vacuum', '2027-01-08'), { stdout: /already done/ });
});

test('before an upgrade is finalized, no job is shown as healthy', () =>
  onPage(browser, `${server.url}#/jobs/report`, async (page) => {
    await page.route('**/status', async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: { ...await response.json(), machine_version: 16 } });
    });
    const old = { name: 'report', tick: '7', period_ms: 0, last_success_unix_ms: 1e12, marks: 1 };
    await page.route('**/v1/jobs?*', (route) =>
      route.fulfill({ json: { cursor: '', jobs: [old] } }));
    await signIn(page, 'ops', 'one');
    await detail(page).getByText('Failures are not recorded').waitFor();
    await detail(page).getByText('Sept 2001').waitFor();
    await page.locator('.filters').getByText('Failures are not recorded').waitFor();
    assert.deepEqual(await column(page, 'State'), ['Unknown']);
    await page.unrouteAll({ behavior: 'wait' });
  }));

test('among 10,000 jobs, the failing ones are listed, and a filter finds any other', async () => {
  const names = Array.from({ length: 10_000 }, (_, i) => `mail:${i}`);
  const grants = await pipeline(server.redis,
    ['AUTH ops one', ...names.map((name) => `LOCK.ACQUIRE ${name} PX 600000 TICK 1`)]);
  const tokens = [...grants.matchAll(/\ntoken\r\n:(\d+)/g)].map((found) => found[1]);
  assert.equal(tokens.length, names.length);
  await pipeline(server.redis, ['AUTH ops one', ...names.map((name, i) => (i % 50 === 0
    ? `LOCK.RELEASE ${name} ${tokens[i]}` : `JOB.DONE ${name} ${tokens[i]} TICK 1`))]);
  await visit('', async (page) => {
    await warning(page, 'At least 100 jobs are failing').waitFor();
    await page.getByRole('link', { name: 'Jobs', exact: true }).click();
    await page.getByText(/^2,\d+ shown. There are more/).waitFor();
    assert.deepEqual((await column(page, 'Name')).slice(0, 8), ['backup', hostile,
      'billing:dunning', 'mail:0', 'mail:50', 'mail:100', 'mail:150', 'mail:200']);
    await checkLayout(page, 'jobs-many');
    await page.getByLabel('Failing only').check();
    await page.getByText(/^203 shown$/).waitFor();
    await page.getByLabel('Failing only').uncheck();
    await page.getByRole('searchbox').fill('mail:999');
    await page.getByText(/^11 shown$/).waitFor();
  });
  await visit('jobs', (page) => page.getByText(/^2 shown$/).waitFor(), 'billing', 'two');
});

test('a job with a period has a mark, which a removal keeps', async () => {
  await coordd('lock', '--endpoints', server.redis, '--user', 'ops', '--password', 'one',
    'clean-up', '--period', '24h', '--', 'true');
  await visit('jobs/clean-up', async (page) => {
    await detail(page).getByText(/period of 24\sh/).waitFor();
    assert.doesNotMatch(await detail(page).innerText(), /Stored\s+0/);
    await press(page, 'Remove job…');
    await page.getByRole('dialog').getByRole('textbox').fill('retired');
    await press(page, 'Remove job');
    const notice = page.locator('#notices').getByText('Removed the job');
    assert.match(await notice.innerText(), /stays listed/);
  });
  assert.equal((await cli('JOB.LIST', 'MATCH', 'clean-up')).jobs.length, 1);
});
