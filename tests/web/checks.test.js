// The options of checks.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { button, errorAt, field, row, scenario, sees, signIn } from './browser.js';
import { api } from './cluster.js';

scenario('a redirect is visible, and the form sets, keeps and clears the options of a check', async ({ page, allow }) => {
  allow(/status of 400.*failover/);
  const [name, address] = ['www.options.lan', '127.0.0.61'];
  const server = createServer((_, response) => response.writeHead(301).end('moved')).listen(0, address).unref();
  await once(server, 'listening');
  const port = /** @type {import('node:net').AddressInfo} */ (server.address()).port;
  await api('PUT', `/failover/${name}`, { addresses: [[address]], check: `http:${port}/`, timeout_ms: 20_000 });
  await signIn(page, `failover/${name}`);
  await sees(row(page, address), 'Up (301)');

  await button(page, 'Edit').click();
  await field(page, 'Statuses that pass').fill('2xx');
  await field(page, 'Text in the answer').fill('<b>ok');
  await field(page, 'Host in the request').fill('app.lan');
  await page.getByText('Times and site').click();
  await field(page, 'Down after, in ms').fill('600000');
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Statuses that pass'), /200-299,401/);
  await field(page, 'Statuses that pass').fill('200');
  await button(page, 'Save').click();
  await sees(page, 'status 200, contains “<b>ok”, host app.lan, down after 600 s');
  await sees(row(page, address), /Failing for \d+ s of 600 s/);

  await button(page, 'Edit').click();
  await field(page, 'Text in the answer').fill('');
  await button(page, 'Save').click();
  await sees(page, 'status 200, host app.lan, down after 600 s');
  await api('DELETE', `/failover/${name}`);
  server.close();
});
