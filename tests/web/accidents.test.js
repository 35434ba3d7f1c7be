// Second clicks, and imports that would delete by mistake.

import assert from 'node:assert/strict';
import { button, field, link, open, scenario, screenshot, sees, signIn } from './browser.js';
import { addHost, api, hostsNamed } from './cluster.js';

/** Clicks a button, waits for `next` to appear, and clicks there again. The page's clock stands still, so that is at once. */
async function clickTwice(page, first, next, press = (x, y) => page.mouse.click(x, y)) {
  await first.hover();
  const { x, y, width, height } = await first.boundingBox();
  await page.evaluate(() => {
    const [now, { fetch }] = [performance.now(), window];
    performance.now = () => now;
    window.sent = [];
    window.fetch = (path, options) => (options?.method && options.method !== 'GET' && !path.includes('dry_run') && window.sent.push(path), fetch(path, options));
    window.resume = () => (delete performance.now, (window.fetch = fetch), window.sent);
  });
  await press(x + width / 2, y + height / 2);
  await next.waitFor();
  await press(x + width / 2, y + height / 2);
  const sent = await page.evaluate(() => window.resume());
  assert.equal(sent.length, 1, `two clicks have sent ${sent}`);
  await next.waitFor();
}

scenario('a second click does not reverse an undo, a drain or a change of a selection', async ({ page }) => {
  const { id } = await addHost('nas.twice.lan', '10.9.0.1');
  const { revision } = await api('PATCH', `/hosts/${id}`, { ip_address: '10.9.0.2' });
  const address = async () => (await hostsNamed('nas.twice.lan'))[0].ip_address;
  await signIn(page, `history/${revision}`);
  await button(page, 'Undo').click();
  const toast = page.locator('.toast');
  await clickTwice(page, button(toast, 'Redo'), toast.getByText('Change redone'));
  assert.equal(await address(), '10.9.0.2');
  await page.mouse.move(0, 0);
  await clickTwice(page, button(toast, 'Undo'), button(toast, 'Redo'));
  await screenshot(page, 'redo');
  assert.equal(await address(), '10.9.0.1');

  await open(page, 'names/twice.lan');
  await field(page, 'Select nas.twice.lan').check();
  await clickTwice(page, button(page, 'Disable'), button(page, 'Enable'));
  assert((await hostsNamed('nas.twice.lan'))[0].disabled);

  await api('PUT', '/failover/db.twice.lan', { addresses: [['10.9.1.1'], ['10.9.1.2']] });
  await open(page, 'failover/db.twice.lan');
  await button(page, 'Drain 10.9.1.1').focus();
  await clickTwice(page, button(page, 'Drain 10.9.1.1'), button(page, 'Resume 10.9.1.1'), () => page.keyboard.press('Enter'));
  await api('DELETE', '/failover/db.twice.lan');
});

scenario('after a rollback, its snapshot stays open', async ({ page }) => {
  const { id } = await addHost('tv.twice.lan', '10.9.2.1');
  await api('POST', '/snapshots', { name: 'twice' });
  await api('PATCH', `/hosts/${id}`, { ip_address: '10.9.2.2' });
  await signIn(page, 'snapshots');
  await button(page, 'Roll back').click();
  await page.getByRole('listitem').first().getByText('Pre rollback snapshot').waitFor();
  assert.equal(await field(page, 'The snapshot').getByRole('heading', { level: 2 }).innerText(), 'twice');
  await sees(page, 'No difference.');
  await screenshot(page, 'rolled back');
});

scenario('an exact import needs consent to skip invalid lines and to delete all hosts', async ({ page, allow }) => {
  for (const last of [1, 2]) await addHost(`n${last}.exact.lan`, `10.9.3.${last}`);
  const before = (await api('GET', '/hosts')).length;
  allow(/status of 400.*import/);
  await signIn(page, 'import');
  await field(page, 'File').setInputFiles({ name: 'typos.hosts', mimeType: 'text/plain', buffer: Buffer.from('192.168.1.300 nas.lan\n192.168.1.301 tv.lan\n') });
  await button(page, 'Match the file exactly').click();
  const start = page.getByRole('button', { name: /^Import 0, delete \d+, skip 2$/ });
  assert(await start.isDisabled());
  await screenshot(page, 'exact import');
  await field(page, 'Import it without the invalid lines').check();
  await start.click();
  await sees(page.getByRole('dialog'), 'The file has none of the present hosts.');
  await screenshot(page, 'exact import asks');
  assert.equal((await api('GET', '/hosts')).length, before);

  await page.getByRole('dialog').getByRole('button', { name: /^Delete \d+ hosts$/ }).click();
  await sees(page, /typos\.hosts imported, \d+ hosts deleted/);
  assert.deepEqual(await hostsNamed('n1.exact.lan'), []);
  await link(page, 'History').click();
  await page.getByRole('heading', { name: /^Deleted \d+ hosts$/ }).waitFor();
  await screenshot(page, 'deleted by an import');
  await button(field(page, 'The change'), 'Undo').click();
  await sees(page, 'Change undone');
  assert.equal((await api('GET', '/hosts')).length, before);
});
