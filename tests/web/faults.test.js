// The page under faults: dead nodes, lost answers, reloads, hidden tabs and upgrades.

import assert from 'node:assert/strict';
import { button, field, link, open, prepareMocks, row, scenario, sees, signIn, slowScenario, typeNewName } from './browser.js';
import { addHost, api, cli, fetchText, healing, hostsNamed, members, until } from './cluster.js';

const NO_ANSWER = /net::ERR_|status of 50[34]/;
const isSave = (request) => request.method() === 'POST' && request.url().endsWith('/edits');

/** Records the headers of each attempt to add a host. */
function attempts(page) {
  const seen = [];
  page.on('request', (request) => isSave(request) && seen.push(request.headers()));
  return seen;
}

scenario('a save whose leader is killed is applied once, with one request id', async ({ page, allow }) => {
  const { leader, followers: [own] } = await members();
  await prepareMocks(page);
  await signIn(page, 'names', own.name);
  const sent = attempts(page);
  allow(NO_ANSWER);
  await healing(async () => {
    // The leader applies the change, and dies before the page has the answer.
    await page.route('**/api/v1/edits', async (route) => {
      assert.equal((await route.fetch()).status(), 200);
      await cli('chaos', 'kill', leader.name);
      await route.abort();
    }, { times: 1 });
    await typeNewName(page, 'once.fault.lan', '10.6.0.1');
    await button(page, 'Save').click();
    await sees(page, 'once.fault.lan saved');
    await page.getByTitle(`${leader.name} does not answer`).waitFor();
    assert.equal((await hostsNamed('once.fault.lan', own.web_url)).length, 1);
  });
  const [first, ...retries] = sent;
  assert.equal(first['router-hosts-request-since'], undefined);
  assert(retries.length > 0);
  for (const retry of retries) {
    assert.equal(retry['idempotency-key'], first['idempotency-key']);
    assert(Number(retry['router-hosts-request-since']) >= own.applied);
  }
});

scenario('a save that a reload interrupts is completed, once', async ({ page, allow }) => {
  await prepareMocks(page);
  await signIn(page);
  const sent = attempts(page);
  allow(NO_ANSWER);
  const applied = new Promise((resolve) => page.route('**/api/v1/edits', (route) => route.fetch().then(resolve), { times: 1 }));
  await typeNewName(page, 'reload.fault.lan', '10.6.0.2');
  await button(page, 'Save').click();
  assert.equal((await applied).status(), 200);
  await sees(page, 'Waiting for the cluster');
  await page.reload();
  await sees(page, 'reload.fault.lan saved');
  assert.deepEqual(sent.map((headers) => headers['idempotency-key']), Array(2).fill(sent[0]['idempotency-key']));
  assert.equal((await hostsNamed('reload.fault.lan')).length, 1);
});

scenario('a save that is repeated before its outcome is known keeps its request id', async ({ page, allow }) => {
  await prepareMocks(page);
  await signIn(page);
  const sent = attempts(page);
  allow(NO_ANSWER);
  let now = Date.now();
  await page.route('**/api/v1/changes?request=*', (route) => route.abort());
  await page.route('**/api/v1/edits', (route) => page.clock.setFixedTime((now += 31_000)).then(() => route.abort()));
  await typeNewName(page, 'late.fault.lan', '10.6.0.9');
  await button(page, 'Save').click();
  await sees(page, /not known whether this was saved/);
  await page.unroute('**/api/v1/edits');
  // A second click at once would be dropped.
  await page.mouse.move(0, 0);
  await button(page, 'Save').click();
  await sees(page, 'late.fault.lan saved');
  assert.deepEqual(sent.map((headers) => headers['idempotency-key']), Array(3).fill(sent[0]['idempotency-key']));
});

scenario('a waiting save closes only its own field, reports its failure, and ends with Cancel', async ({ page, allow }) => {
  for (const last of [1, 2]) await addHost(`n${last}.wait.lan`, `10.6.1.${last}`);
  await prepareMocks(page);
  await signIn(page, 'names/wait.lan');
  allow(NO_ANSWER, /status of 409/);
  const held = [];
  await page.route('**/api/v1/edits', (route) => held.push(route));
  /** Saves an address, and returns its request, which waits. */
  async function save(from, to) {
    await button(page, from).click();
    await field(page, 'Address').fill(to);
    await page.keyboard.press('Enter');
    return until('the save is sent', () => held.pop());
  }
  let request = await save('10.6.1.2', '10.6.1.3');
  await button(page, '10.6.1.1').click();
  await request.continue();
  await sees(page, 'n2.wait.lan saved');
  await page.keyboard.type('typed');
  assert.equal(await field(page, 'Address').inputValue(), 'typed');
  await page.keyboard.press('Escape');

  request = await save('10.6.1.3', '10.6.1.6');
  await open(page, 'history');
  await page.getByRole('heading', { name: 'History' }).waitFor();
  await request.fulfill({ status: 409, json: { error: { message: 'not now' } } });
  await sees(page.locator('.toast'), 'Saving n2.wait.lan: not now');

  await open(page, 'names');
  request = await save('10.6.1.3', '10.6.1.4');
  await button(page, 'Cancel').click();
  assert.match(await page.evaluate(() => sessionStorage.getItem('router-hosts-pending')), /isUnknown/);
  await request.abort();
  await sees(page.locator('.toast'), 'Saving n2.wait.lan: it is not known whether this was saved');
  await sees(page.locator('.toast'), 'This did not happen: n2.wait.lan saved');
  assert.equal(held.length, 0);

  await typeNewName(page, 'n3.wait.lan', '10.6.1.5');
  await button(page, 'Save').click();
  request = await until('the save is sent', () => held.pop());
  await button(page, 'Cancel').click();
  await request.continue();
  await sees(page.locator('.toast'), 'New name: it was too late to cancel');
});

scenario('without quorum the page reads and says why it cannot save; without its node it shows old data', async ({ page, allow }) => {
  const { leader, followers: [own, other] } = await members();
  await signIn(page, 'nodes', own.name);
  await api('PUT', '/failover/frozen.fault.lan', { addresses: [['10.6.2.1'], ['10.6.2.2']] });
  await api('POST', '/hosts?wait=published', { hostname: 'kept.fault.lan', ip_address: '10.6.0.3' });
  allow(NO_ANSWER);
  await healing(async () => {
    for (const node of [leader, other]) await cli('chaos', 'kill', node.name);
    await sees(page.getByRole('alert'), /no quorum, so nothing can be saved/);
    await sees(page.getByRole('article', { name: own.name }), /Hosts file\s*May be behind/);
    await link(page, 'Names').click();
    await field(page, 'Search names').fill('fault.lan');
    await row(page, 'kept.fault.lan').waitFor();
    await sees(row(page, 'frozen.fault.lan').locator('.warn'), 'Frozen');
    assert(await button(page, 'New name').isDisabled());
    assert.match(await button(page, 'New name').getAttribute('title'), /no quorum/);

    await cli('chaos', 'kill', own.name);
    await sees(page.getByRole('alert'), /This data is old/);
    await sees(row(page, 'kept.fault.lan'), '10.6.0.3');
    assert((await link(page, `Open ${other.name}`).getAttribute('href')).startsWith(other.web_url));
    await link(page, 'History').click();
    await sees(page, 'Cannot load this view');
  });
  await page.getByRole('heading', { name: 'History' }).waitFor();
  await link(page, 'Names').click();
  await typeNewName(page, 'again.fault.lan', '10.6.0.4');
  await button(page, 'Save').click();
  await row(page, 'again.fault.lan').waitFor();
  await api('DELETE', '/failover/frozen.fault.lan');
});

scenario('a hidden tab closes its stream, and catches up', async ({ page }) => {
  const setHidden = (value) => page.evaluate((hidden) => {
    Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, value);
  await signIn(page);
  await field(page, 'Search names').fill('hidden.fault.lan');
  await Promise.all([page.waitForEvent('requestfailed', (request) => request.url().endsWith('/events')), setHidden(true)]);
  await addHost('hidden.fault.lan', '10.6.0.5');
  await setHidden(false);
  await row(page, 'hidden.fault.lan').waitFor();
});

scenario('without a stream the page polls, and can save', async ({ page, allow }) => {
  allow(/status of 429/);
  await page.route('**/api/v1/events', (route) => route.fulfill({ status: 429 }));
  await signIn(page);
  await field(page, 'Search names').fill('polled.fault.lan');
  await addHost('polled.fault.lan', '10.6.0.7');
  await row(page, 'polled.fault.lan').waitFor();
  assert(await button(page, 'New name').isEnabled());
});

slowScenario('a node that hangs is noticed', async ({ page, allow }) => {
  await signIn(page);
  allow(NO_ANSWER);
  await healing(async () => {
    await cli('chaos', 'pause', 'n1');
    await page.getByText(/This data is old/).waitFor({ timeout: 15_000 });
  });
  await page.getByRole('alert').waitFor({ state: 'detached' });
});

slowScenario('ten tabs are all live', async ({ page }) => {
  await signIn(page);
  const tabs = [];
  while (tabs.length < 10) {
    tabs.push(await page.context().newPage());
    await tabs.at(-1).goto(page.url());
    await field(tabs.at(-1), 'Search names').fill('tabs.fault.lan');
  }
  await addHost('tabs.fault.lan', '10.6.0.6');
  for (const tab of tabs) await row(tab, 'tabs.fault.lan').waitFor();
});

scenario('after an upgrade the page offers a reload, which asks for its files again', async ({ page }) => {
  const { headers } = await fetchText(`${process.env.ROUTER_HOSTS_WEB}/app.js`);
  assert.match(headers['cache-control'], /no-cache/);
  await prepareMocks(page);
  await signIn(page);
  assert.equal(await button(page, 'Reload').count(), 0);
  await page.route('**/api/v1/changes?*', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, headers: { ...response.headers(), 'router-hosts-version': 'another' } });
  }, { times: 1 });
  await link(page, 'History').click();
  await Promise.all([page.waitForEvent('load'), button(page, 'Reload').click()]);
  await page.getByRole('heading', { name: 'History' }).waitFor();
  assert.equal(await button(page, 'Reload').count(), 0);
});
