// Setup.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { act, button, editStatus, field, link, row, scenario, screenshot, sees, signIn } from './browser.js';
import { api, cli, healing, members } from './cluster.js';
import { inspect } from './inspect.js';

scenario('Setup has the cost of each failure and the commands to copy, and follows the loss of a node', async ({ page }) => {
  const { leader, followers: [lost] } = await members();
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await page.route('**/api/v1/doctor', async (route) => route.fulfill({ json: { ...await api('GET', '/doctor'), has_sudo: true } }));
  await signIn(page, 'setup', leader.name);
  await sees(page, 'Changes survive the failure of any one machine');
  await sees(row(page, leader.name), 'Continue');
  const items = (name) => page.getByRole('list', { name }).getByRole('listitem');
  const backups = items('Suggestions').filter({ hasText: 'backup schedule' });
  await button(backups, 'Copy').click();
  await sees(backups, 'Copied');
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), 'sudo router-hosts backup schedule DIR');
  assert.equal(await items('Suggestions').locator('.state').count(), 0);
  await screenshot(page, 'dangers and suggestions');
  await page.unrouteAll({ behavior: 'wait' });
  await healing(async () => {
    await cli('chaos', 'kill', lost.name);
    await sees(page, new RegExp(`^Changes end if .*${leader.name}`));
    await sees(page.getByRole('row', { name: new RegExp(`^${lost.name} Down`) }), 'Continue');
    await sees(row(page, leader.name).locator('.bad'), /^End$/);
    await sees(items('Dangers').first(), new RegExp(`^${lost.name} (has been unreachable|cannot be reached)`));
  });
});

scenario('Setup offers buttons before commands', async ({ page }) => {
  await signIn(page, 'setup');
  const first = page.getByRole('list', { name: 'Suggestions' }).getByRole('listitem').first();
  for (const [label, isHeartbeat] of [['Set up alarms', false], ['Set up a heartbeat', true]]) {
    await button(first, label).click();
    assert.equal(await page.getByLabel('Send a sign of life').isChecked(), isHeartbeat);
    await button(page, 'Cancel').click();
  }
  assert.equal(await button(first, 'Copy').count(), 0);
  assert.doesNotMatch(await first.textContent(), /router-hosts/);
  await screenshot(page, 'setup with buttons');
});

scenario('Setup has a command only for what needs root, and links to a guide', async ({ page }) => {
  const doctor = await api('GET', '/doctor');
  const step = (text, command, on = []) => ({ level: 'suggestion', text, command, on });
  doctor.todo = [
    step('Give the address of attic to all resolvers', 'router-hosts host add attic.setup.lan 10.8.4.1 --alias attic-setup --tag lab'),
    step('Give tv its full name', 'router-hosts host update tv --add-alias tv.lan'),
    step('Only attic gives addresses. Add a second DHCP server: docs/high-availability/dhcp.md', null),
    step('Save a backup every day', 'sudo router-hosts backup schedule DIR', ['attic']),
  ];
  await page.route('**/api/v1/doctor', (route) => route.fulfill({ json: doctor }));
  await signIn(page, 'setup');
  const steps = page.getByRole('list', { name: 'Suggestions' });
  assert.equal(await link(steps, 'the aliases of tv').getAttribute('href'), '#/names/tv');
  assert.deepEqual((await steps.textContent()).match(/router-hosts \w+|docs\//g), ['router-hosts backup']);
  assert.deepEqual(await inspect(page, 'setup steps'), []);

  await button(steps, 'Add attic.setup.lan').click();
  await sees(page, 'attic.setup.lan saved');
  const { aliases, tags } = await api('GET', '/hosts/attic.setup.lan');
  assert.deepEqual([aliases, tags], [['attic-setup'], ['lab']]);
  await api('DELETE', '/hosts/attic.setup.lan');
  await link(steps, 'the DHCP guide').click();
  await sees(page, /dhcp-reply-delay/);
});

scenario('Setup suggests a password only to someone who came by a link', async ({ page }) => {
  await signIn(page, 'setup');
  await button(page, 'Create an account').click();
  await field(page, 'Name').fill('owner');
  await field(page, 'Name').press('Enter');
  const url = await page.getByRole('dialog').locator('.secret code').innerText();
  await page.goto('about:blank');
  await page.goto(url);
  await field(page, 'Password').fill('a long enough password');
  await field(page, 'Password').press('Enter');
  await link(page, 'Setup').click();
  await button(page, 'Set up alarms').waitFor();
  assert.equal(await page.getByText('Sign in with a password').count(), 0);
  await page.close();
  await cli('user', 'remove', 'owner');
});

scenario('Setup has a column for DHCP if a node serves it', async ({ page }) => {
  const doctor = await api('GET', '/doctor');
  doctor.failures.forEach((cost, index) => Object.assign(cost, { dhcp: index ? 'continues' : 'ends' }));
  await page.route('**/api/v1/doctor', (route) => route.fulfill({ json: doctor }));
  await signIn(page, 'setup');
  await sees(row(page, doctor.failures[0].name), 'Ends');
  await sees(row(page, doctor.failures[1].name), 'Stays');
  assert.deepEqual(await inspect(page, 'setup with DHCP'), []);
  await page.setViewportSize({ width: 360, height: 844 });
  assert.equal(await page.getByText('--apply', { exact: true }).first().evaluate((option) => option.getClientRects().length), 1);
});

scenario('a destination is added, tested and removed, and a downloaded backup is the last one', async ({ page, allow }) => {
  allow(/status of 400.*destinations/);
  let received = 0;
  const receiver = createServer((_, response) => response.end(String(++received))).listen(0, '127.0.0.1').unref();
  await once(receiver, 'listening');
  await signIn(page, 'setup');
  await button(page, 'Add destination').click();
  await field(page, 'URL').fill('ntfy.sh/hush');
  await button(page, 'Add and test').click();
  await sees(page, /does not begin with https/);
  await field(page, 'URL').fill(`http://127.0.0.1:${receiver.address().port}/hush`);
  await field(page, 'Name').fill('phone');
  await button(page, 'Add and test').click();
  await sees(page.getByRole('dialog').getByRole('row', { name: /^n3/ }), 'Delivered');
  await button(page, 'Done').click();
  await sees(page, /with summaries/);
  await act(page, 'phone', 'Test');
  await button(page, 'Done').click();
  assert.equal(received, 6);
  assert.doesNotMatch(await page.content(), /hush/);
  const [download] = await Promise.all([page.waitForEvent('download'), link(page, 'Download a backup').click()]);
  await download.path();
  await sees(page, /^0 changes$/);
  await screenshot(page, 'alarms and backups');
  await act(page, 'phone', 'Remove');
  await button(page.getByRole('dialog'), 'Remove').click();
  await sees(page, /No destination yet/);
});

scenario('the card of DNS servers has the nodes with a resolver, or else their virtual IP', async (test) => {
  const { page } = test;
  const vip = { address: '192.168.1.53', interface: 'eth0', cause: null };
  let vips = [];
  await editStatus(test, ({ nodes }) => nodes.slice(0, 2).forEach((node, index) => Object.assign(node, {
    address: `192.168.1.${11 + index}:50051`, resolver: { state: 'right', summary: 'right', problem: null }, vips: vips[index],
  })));
  await signIn(page, 'setup');
  const card = page.locator('.card', { has: page.getByRole('heading', { name: 'DNS servers' }) });
  await sees(card, /give devices 192\.168\.1\.11 and 192\.168\.1\.12\.$/);
  vips = [[{ ...vip, state: 'holds', rank: 220 }], [{ ...vip, state: 'unfit', cause: 'its resolver does not answer' }]];
  await sees(card, /give devices 192\.168\.1\.53\.$/);
  assert.deepEqual(await card.getByRole('cell').allInnerTexts(), ['n1', 'eth0', 'Holds it', 'n2', 'eth0', 'Its resolver does not answer']);
  vips[1] = [{ ...vip, state: 'standby', unanswered: true }];
  await sees(card.getByRole('cell').last(), /Gets no answers from the address/);
});

scenario('the card of DNS servers leaves devices at a router that has the names', async (test) => {
  const { page } = test;
  await editStatus(test, (status) => {
    Object.assign(status.nodes[0], { address: '192.168.1.11:50051', resolver: { state: 'right', summary: 'right', problem: null } });
    status.routers = [{ name: 'hall', kind: 'openwrt', address: '192.168.1.1', state: 'right', summary: 'right', site: null, domains: [], node: 'n1' }];
  });
  await signIn(page, 'setup');
  await sees(page.locator('.card', { has: page.getByRole('heading', { name: 'DNS servers' }) }), /keep asking the router/);
});

scenario('the schedule of backups says that its node does not answer', async (test) => {
  await editStatus(test, (status) => {
    status.backup = { ...status.backup, schedule: { node: 'n3', by: 'admin:root@n3.3', directory: '/mnt/nas' } };
    status.nodes.find((node) => node.name === 'n3').reachable = false;
  });
  await signIn(test.page, 'setup');
  await sees(test.page.locator('.state.warn'), 'Interrupted on n3, which does not answer');
});

scenario('a failure of the only upstream server leaves only the names of the cluster', async ({ page }) => {
  await page.route('**/api/v1/doctor', async (route) => {
    const json = await api('GET', '/doctor');
    json.failures.forEach((cost, index) => {
      cost.dns = [{ address: '192.168.1.53', site: null, outcome: index ? 'continues' : 'partly' }];
    });
    await route.fulfill({ json });
  });
  await signIn(page, 'setup');
  await sees(page, /Only your names/);
});
