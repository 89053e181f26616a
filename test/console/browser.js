// Chromium, and pages that remember what went wrong in them.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { chromium } from 'playwright-core';

/** @typedef {import('playwright-core').Page} Page */

/** Starts the browser that CHROMIUM names, or else the one on the PATH. */
export function launch() {
  const executablePath = process.env.CHROMIUM ??
    execFileSync('which', ['chromium'], { encoding: 'utf8' }).trim();
  return chromium.launch({ executablePath, args: ['--disable-quic', '--no-first-run',
    '--disable-background-networking', '--disable-component-update', '--disable-sync'] });
}

/**
 * Opens a page, does something there, and fails if a script failed, a dialog opened, or another
 * host was asked.
 * @param {import('playwright-core').Browser} browser
 * @param {string} url
 * @param {(page: Page) => Promise<void>} visit
 * @param {import('playwright-core').BrowserContextOptions} [options]
 */
export async function onPage(browser, url, visit, options = {}) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 }, ...options });
  page.setDefaultTimeout(30_000);
  /** @type {string[]} */
  const faults = [];
  const { host } = new URL(url);
  page.on('pageerror', (error) => faults.push(`a script failed: ${error.message}`));
  page.on('dialog', (dialog) => {
    faults.push(`a dialog opened: ${dialog.message()}`);
    dialog.dismiss();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|TrustedHTML/.test(message.text())) {
      faults.push(message.text());
    }
  });
  page.on('request', (request) => {
    if (new URL(request.url()).host !== host) {
      faults.push(`another host was asked: ${request.url()}`);
    }
  });
  await page.goto(url);
  await visit(page);
  await page.close();
  assert.deepEqual(faults, []);
}

/**
 * @param {Page} page
 * @param {string} name
 * @param {string} password
 */
export async function signIn(page, name, password) {
  await page.getByLabel('User name').fill(name);
  await page.getByLabel('Password').fill(password);
  await page.getByRole('button', { name: 'Sign in' }).click();
}

/**
 * @param {Page} page
 * @param {string} name of a button
 */
export const press = (page, name) =>
  page.getByRole('button', { name, exact: true }).first().click();

/**
 * @param {Page} page
 * @param {string | RegExp} text
 */
export const warning = (page, text) =>
  page.getByRole('list', { name: 'Warnings' }).getByText(text);

/**
 * Checks that a page fits screens of all sizes. SCREENSHOTS names a folder for pictures.
 * @param {Page} page
 * @param {string} name
 */
export async function checkLayout(page, name) {
  for (const width of [390, 720, 1280, 1440]) {
    await page.setViewportSize({ width, height: 1300 });
    if (process.env.SCREENSHOTS) {
      await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}.png`) });
    }
    assert.deepEqual(await page.locator('html, main, table, .list').evaluateAll((all) =>
      all.filter((e) => e.scrollWidth > e.clientWidth + 1).map((e) => e.localName)), []);
  }
}
