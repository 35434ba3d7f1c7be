// Import.

import assert from 'node:assert/strict';
import { button, field, link, row, scenario, sees, signIn } from './browser.js';
import { addHost, api, hostsNamed } from './cluster.js';

scenario('an import shows problems first, and a new preview if the names have changed', async ({ page, allow }) => {
  await addHost('old.import.lan', '10.5.0.1');
  await signIn(page);
  await link(page, 'Import').click();
  const buffer = Buffer.from('10.5.0.1 old.import.lan alias.import.lan\n10.5.0.2 a.import.lan\n<b>10.5.0.3</b> bad.import.lan\n10.5.0.4 b.import.lan\n');
  await field(page, 'File').setInputFiles({ name: 'home.hosts', mimeType: 'text/plain', buffer });
  await button(page, 'Import 2, skip 1').waitFor();
  assert.match(await page.getByRole('row').nth(1).innerText(), /Not imported\s+Line 3\s.*<b>10\.5\.0\.3<\/b>/s);
  await button(page, 'Match the file exactly').click();
  await page.getByRole('button', { name: /^Import 3/ }).waitFor();
  await button(page, 'Update').click();
  await button(page, 'Import 3, skip 1').waitFor();
  await sees(row(page, 'old.import.lan'), 'alias.import.lan');
  assert.deepEqual(await hostsNamed('a.import.lan'), []);

  await addHost('b.import.lan', '10.5.0.4');
  allow(/status of 412/);
  await button(page, 'Import 3, skip 1').click();
  await sees(page, /Nothing was imported/);
  assert.deepEqual(await hostsNamed('a.import.lan'), []);
  await button(page, 'Import 2, skip 1').click();
  await field(page, 'Search names').fill('import.lan');
  await row(page, 'a.import.lan').waitFor();
  assert.deepEqual((await hostsNamed('old.import.lan'))[0].aliases, ['alias.import.lan']);
});

scenario('an import takes the records of a file, too', async ({ page }) => {
  await signIn(page, 'import');
  const buffer = Buffer.from('address=/wild.import.lan/10.5.1.1\ntxt-record=note.import.lan,"hello"\n');
  await field(page, 'File').setInputFiles({ name: 'dnsmasq.conf', mimeType: 'text/plain', buffer });
  await sees(page, /dnsmasq, 1 host, 2 records/);
  await row(page, '*.wild.import.lan').waitFor();
  await button(page, 'Import 3').click();
  await button(page, 'Undo').waitFor();
  assert.deepEqual((await api('GET', '/records?name=import.lan')).map((it) => it.type).sort(), ['A', 'TXT']);
});
