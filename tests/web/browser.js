// Chromium, and the frame of a test: its own browser profile, and no error in the console that it has not announced.

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { chromium } from 'playwright-core';
import { api, chromiumPath, cli } from './cluster.js';

export const isNightly = process.env.ROUTER_HOSTS_WEB_TESTS === 'all';

export const launch = () =>
  chromium.launch({
    executablePath: chromiumPath,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync'],
  });

/** A time zone in which it is noon now, so that no day ends during the tests. In these names, `+` is west of Greenwich. */
function zoneAtNoon() {
  const hoursWest = new Date().getUTCHours() - 12;
  return `Etc/GMT${hoursWest < 0 ? '' : '+'}${hoursWest}`;
}

// The tests calculate local times, too.
process.env.TZ = zoneAtNoon();

/** The test cluster has its own CA, which Chromium does not know. */
export const PROFILE = { ignoreHTTPSErrors: true, viewport: { width: 1440, height: 900 }, reducedMotion: 'reduce', timezoneId: process.env.TZ };

const scenarios = [];

/** Adds a test. Its function gets `page`, and `allow` for the patterns of console errors that it causes. */
export const scenario = (name, run) => scenarios.push({ name, run });

export const slowScenario = (name, run) => isNightly && scenario(name, run);

/** Runs the tests, one after the other; with words, those that have one of them in their name. */
export async function runScenarios(words) {
  const chosen = scenarios.filter(({ name }) => !words.length || words.some((word) => name.includes(word)));
  assert(chosen.length, `no test has one of these in its name: ${words}`);
  const browser = await launch();
  after(() => browser.close());
  for (const { name, run } of chosen) {
    test(name, async () => {
      const context = await browser.newContext(PROFILE);
      context.setDefaultTimeout(30_000);
      const [errors, allowed] = [[], []];
      context.on('console', (message) => message.type() === 'error' && errors.push(`${message.text()} ${message.location().url}`));
      context.on('weberror', (failure) => errors.push(failure.error().stack));
      const page = await context.newPage();
      const unexpected = () => errors.filter((error) => !allowed.some((pattern) => pattern.test(error)));
      try {
        await run({ page, allow: (...patterns) => allowed.push(...patterns) });
        assert.deepEqual(unexpected(), [], 'the console has errors');
      } catch (failure) {
        console.log('errors in the console:', unexpected());
        await screenshot(page, `failed ${name}`);
        throw failure;
      } finally {
        await context.close();
      }
    });
  }
}

export async function screenshot(page, name) {
  const directory = process.env.ROUTER_HOSTS_WEB_SCREENSHOTS;
  if (directory) await page.screenshot({ path: join(directory, `${name.replace(/\W+/g, '-')}.png`) });
}

/** Signs in with a link, opens a view, and waits for the first status. */
export async function signIn(page, view = 'names', node = 'n1') {
  await page.goto((await cli('web', '--node', node)).url);
  await page.getByRole('link', { name: /^Cluster: (?!Connecting)/ }).waitFor();
  await open(page, view);
}

export const open = (page, view) => page.evaluate((hash) => void (location.hash = hash), `#/${view}`);

export const button = (within, name) => within.getByRole('button', { name, exact: true });
export const link = (within, name) => within.getByRole('link', { name, exact: true });
export const field = (within, name) => within.getByLabel(name, { exact: true });
export const row = (page, name) => page.getByRole('row').filter({ has: page.getByRole('rowheader').getByText(name, { exact: true }) });

/** Waits until this text is visible. */
export const sees = (within, text) => within.getByText(text).filter({ visible: true }).first().waitFor();

/** The text that describes a field, once the field is marked as invalid. */
export async function errorAt(page, name) {
  const input = field(page, name).and(page.locator('[aria-invalid=true]'));
  return page.locator(`[id="${await input.getAttribute('aria-describedby')}"]`).innerText();
}

/** Opens the form for a new name, and fills it in. */
export async function typeNewName(page, name, address) {
  await button(page, 'New name').click();
  await field(page, 'Name').fill(name);
  await field(page, 'Address').fill(address);
}

/**
 * Call this before the page loads, if a mock comes later: a request directly after the first `route` can miss it.
 * Any `route` switches the browser's cache off, so the other tests have none.
 */
export const prepareMocks = (page) => page.route('**/never-requested', (route) => route.abort());

/** Changes each status that the page gets, for states that a test cluster cannot have. Without its stream, the page polls. */
export async function editStatus({ page, allow }, edit) {
  allow(/status of 429/);
  await page.route('**/api/v1/events', (route) => route.fulfill({ status: 429 }));
  await page.route('**/api/v1/cluster', async (route) => {
    const json = await api('GET', '/cluster');
    edit(json);
    await route.fulfill({ json });
  });
}

/** Answers the next change of this path with an error. Reads pass: a view may repeat them at any time. */
export async function refuseNextChange({ page, allow }, path, error) {
  allow(new RegExp(`status of 409.*${path}`));
  let isRefused = false;
  await page.route((url) => url.pathname === `/api/v1${path}`, (route) => {
    if (isRefused || route.request().method() === 'GET') return route.fallback();
    isRefused = true;
    return route.fulfill({ status: 409, json: { error } });
  });
}

/** Chooses an item in the menu of a row. */
export async function act(page, name, item) {
  await button(page, `Actions for ${name}`).click();
  await button(page.locator(':popover-open'), item).click();
}
