// The routers in the view Nodes.

import assert from 'node:assert/strict';
import { act, button, editStatus, field, row, scenario, screenshot, sees, signIn } from './browser.js';
import { addHost, api } from './cluster.js';

scenario('a router is added with its settings and removed, and one with SSH gets its command', async ({ page, allow }) => {
  allow(/status of 400.*routers/);
  await addHost('nas.routers.lan', '10.8.0.7');
  await signIn(page, 'nodes');
  const dialog = page.getByRole('dialog');
  await button(page, 'Add router').click();
  await field(page, 'Address').fill('192.168.1.2');
  await field(page, 'Name').fill("it's");
  await button(page, 'Show the command').click();
  await sees(dialog, "router-hosts router add 192.168.1.2 --kind openwrt --name 'it'\\''s'");
  await button(page, 'Done').click();

  await button(page, 'Add router').click();
  await field(page, 'Kind').selectOption('pfsense');
  await field(page, 'Address').fill('gateway');
  await button(page, 'Add and show the settings').click();
  await sees(dialog, /not the IP address of a router/);
  await field(page, 'Address').fill('127.0.0.81:1');
  await field(page, 'Name').fill('gate');
  await field(page, 'Domains').fill('routers.lan');
  await button(page, 'Add and show the settings').click();
  await sees(dialog, /auth-zone:\s+name: "routers\.lan\."/);
  await sees(dialog, /Custom options:\s*server:/);
  await screenshot(page, 'settings of a router');
  await button(page, 'Done').click();
  await sees(row(page, 'gate'), 'Silent');
  await act(page, 'gate', 'Show the settings');
  await sees(dialog, 'Custom options');
  await button(page, 'Done').click();

  await act(page, 'gate', 'Remove');
  await button(dialog, 'Remove').click();
  await sees(dialog, /delete the lines of router-hosts/);
  assert.deepEqual(await api('GET', '/routers'), []);
});

scenario('a right, a wrong and a silent router fit each width', async (test) => {
  const { page } = test;
  await editStatus(test, (status) => {
    const router = { site: null, domains: ['lan'], node: 'n1', detail: null, seconds: 300 };
    status.routers = [
      { ...router, name: '192.168.1.2', address: '192.168.1.2', kind: 'openwrt', state: 'right', summary: 'right', copy: { leases: 12, warning: null } },
      { ...router, name: 'firewall', address: '192.168.1.1', kind: 'opnsense', state: 'wrong', summary: 'wrong for 300 s', detail: 'answers nas.lan with 10.0.0.7 instead of 10.0.0.8' },
      { ...router, name: 'gateway', address: '10.1.0.1', site: 'cabin', kind: 'unifi', state: 'silent', summary: 'silent for 300 s', detail: 'does not answer nas.lan within 2 s' },
    ];
    status.access_points = [
      { ...router, name: 'loft', address: '192.168.1.3', kind: 'access-point', state: 'right', summary: 'right', copy: { leases: 0, devices: 14, warning: null } },
    ];
  });
  await signIn(page, 'nodes');
  for (const width of [1440, 390, 320]) {
    await page.setViewportSize({ width, height: 900 });
    await sees(row(page, '192.168.1.2'), 'sends 12 leases');
    await sees(row(page, 'loft'), 'Names of 14 devices');
    await sees(row(page, 'firewall'), /It answers nas\.lan with 10\.0\.0\.7/);
    await sees(row(page, 'gateway'), 'Silent for 300 s');
    await row(page, 'gateway').scrollIntoViewIfNeeded();
    await screenshot(page, `routers ${width}`);
    assert(await page.evaluate(() => [document.documentElement, ...document.querySelectorAll('.card')].every((it) => it.scrollWidth <= it.clientWidth + 1)));
  }
});
