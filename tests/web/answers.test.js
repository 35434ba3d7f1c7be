// The comparison on the page: the warning after a change, and the answers of each node for any name.

import assert from 'node:assert/strict';
import { button, field, link, open, prepareMocks, row, scenario, screenshot, sees, signIn } from './browser.js';
import { writeLeases } from './cluster.js';

scenario('an import warns of records that are not served, and every kind of name has its answers', async ({ page }) => {
  await prepareMocks(page);
  await signIn(page, 'import');
  await field(page, 'File').setInputFiles({ name: 'apps.conf', mimeType: 'text/plain', buffer: Buffer.from('address=/answers.lan/10.9.0.9\n') });
  await page.getByRole('button', { name: /^Import \d/ }).click();
  // The nodes of this cluster have no DNS port.
  await sees(page.getByRole('status'), /\*\.answers\.lan is not served on n1, n2, n3: .*dev --dns/);
  await screenshot(page, 'not served');
  await button(page, 'Dismiss').click();

  await field(page, 'Search names').fill('answers.lan');
  // It has the address of its host, so only this filter gives it a row of its own.
  await page.getByRole('button', { name: /^Records/ }).click();
  await link(page, '*.answers.lan').click();
  await sees(row(page, 'n2'), '10.9.0.9');
  await sees(row(page, 'n2'), /built-in DNS server is off/);

  await open(page, 'names');
  await page.getByRole('button', { name: /^All/ }).click();
  await field(page, 'Search names').fill('wiki.answers.lan');
  await link(page, 'Explain this name').click();
  await sees(row(page, 'n3'), 'The wildcard *.answers.lan');

  writeLeases('n2', { 'answers-laptop': '10.9.0.120' });
  await open(page, 'names');
  await field(page, 'Search names').fill('answers-laptop');
  await link(page, 'answers-laptop.lan').click();
  await sees(row(page, 'n1'), 'A lease from n2');
  await sees(row(page, 'n1'), '10.9.0.120');
  await sees(row(page, 'n1'), /^Not compared/);

  // These nodes have no resolver, so the test adds its answers.
  await page.route('**/explain/blocked.answers.lan*', async (route) => {
    const answers = [{ type: 'A', cluster: '10.9.0.9', resolver: '0.0.0.0', differs: true }, { type: 'AAAA', cluster: 'no data', resolver: 'no data', differs: false }];
    const comparison = { name: 'blocked.answers.lan', cause: 'BLOCK_LIST', problem: 'a block list has the name', answers };
    await route.fulfill({ json: { nodes: [{ node: 'n1', addresses: [], why: 'plain', comparison }] } });
  });
  await open(page, 'explain/blocked.answers.lan');
  await sees(row(page, 'n1'), 'block list');
  assert.deepEqual(await row(page, 'n1').getByRole('cell').allTextContents(), ['A 10.9.0.9', 'A 0.0.0.0', 'A block list has the name.']);
});
