// Names and One name.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { act, button, errorAt, field, link, prepareMocks, refuseNextChange, row, scenario, screenshot, sees, signIn, slowScenario, typeNewName } from './browser.js';
import { addHost, api, cli, hostsNamed, until } from './cluster.js';

const search = (page, text) => field(page, 'Search names').fill(text);
const shownNames = (page) => page.locator('.names tbody .name').allInnerTexts();

scenario('a name is added by keyboard, arrives on every node, and is undone', async ({ page, allow }) => {
  await signIn(page);
  await button(page, 'New name').waitFor();
  await page.keyboard.press('n');
  await page.keyboard.type('printer.add.lan');
  assert.equal(await page.getByRole('dialog').getByRole('banner').count(), 0);
  await page.keyboard.press('Tab');
  await page.keyboard.type('10.2.0.300');
  allow(/status of 400.*edits/);
  await page.keyboard.press('Enter');
  assert.match(await errorAt(page, 'Address'), /not an IP address/);
  assert.equal(await field(page, 'Name').inputValue(), 'printer.add.lan');

  await page.keyboard.press('Backspace');
  await page.keyboard.press('Enter');
  await sees(row(page, 'printer.add.lan'), '10.2.0.30');
  for (const node of ['n1', 'n2', 'n3']) {
    await page.getByTitle(`${node} has written it`).waitFor();
    assert.match(readFileSync(`${process.env.ROUTER_HOSTS_DEV}/${node}/hosts`, 'utf8'), /10\.2\.0\.30\s+printer\.add\.lan/);
  }
  await page.keyboard.press('/');
  assert(await field(page, 'Search names').evaluate((input) => input === document.activeElement));
  await button(page, 'Undo').click();
  await row(page, 'printer.add.lan').waitFor({ state: 'detached' });
  assert.deepEqual(await hostsNamed('printer.add.lan'), []);
});

scenario('the place, the words and the link of an error follow from its data, whatever its message is', async ({ page, allow }) => {
  await prepareMocks(page);
  await signIn(page);
  await button(page, 'New name').click();
  await button(page, 'CNAME').click();
  await field(page, 'Name').fill('data.errors.lan');
  await field(page, 'Target').fill('a..lan');
  allow(/status of 400.*records/);
  await page.keyboard.press('Enter');
  assert.doesNotMatch(await errorAt(page, 'Target'), /record/);
  await screenshot(page, 'error in the data of a record');
  await field(page, 'Target').fill('');
  await page.keyboard.press('Enter');
  await sees(page.getByRole('alert'), 'The data is empty');

  async function refuse(error, text) {
    await refuseNextChange({ page, allow }, '/records', error);
    await field(page, 'Target').fill('b.lan');
    await page.keyboard.press('Enter');
    await sees(page.getByRole('dialog').getByRole('alert'), text);
  }
  await refuse({ reason: 'DUPLICATE_RECORD', message: 'other words', name: 'c.lan' }, /^c\.lan already has this record\.\s*Show c\.lan$/);
  // Not every error has a name.
  await refuse({ reason: 'CNAME_CONFLICT', message: 'd.lan is in use at revision 7' }, /^d\.lan is in use at revision 7\.$/);
});

scenario('a MAC address is entered, rejected at its field, and removed', async ({ page, allow }) => {
  await addHost('first.nic.lan', '10.2.7.1', { mac: '00:00:5e:00:53:71', tags: ['office'], comment: 'Second floor' });
  await signIn(page);
  await typeNewName(page, 'second.nic.lan', '10.2.7.2');
  allow(/status of 40[09].*edits/);
  for (const [mac, error] of [['00:00', /not a MAC address/], ['00005e005371', /conflicts with host first\.nic\.lan/]]) {
    await field(page, 'MAC address').fill(mac);
    await button(page, 'Save').click();
    assert.match(await errorAt(page, 'MAC address'), error);
  }
  await screenshot(page, 'mac rejected');
  await field(page, 'MAC address').fill('00-00-5E-00-53-72');
  await button(page, 'Save').click();
  await sees(page.getByRole('dialog'), 'No DHCP server gets the reservation');
  await button(page, 'Change all the same').click();
  await sees(row(page, 'second.nic.lan'), '00:00:5e:00:53:72');
  await screenshot(page, 'mac added');
  await link(page, 'second.nic.lan').click();
  await sees(page, /no DHCP server gets it/i);
  await sees(page, /no lease with this MAC/i);
  await field(page, 'MAC address').fill('');
  await screenshot(page, 'mac form');
  await button(page, 'Save').click();
  await sees(page, /00:00:5e:00:53:72 → none/);
  assert.equal((await hostsNamed('second.nic.lan'))[0].mac, undefined);
});

scenario('a second address is pointed out while typing, and can replace the first', async ({ page }) => {
  await addHost('twice.lan', '10.2.1.1', { aliases: ['scan.twice.lan'], tags: ['office'] });
  await signIn(page);
  await typeNewName(page, 'Twice.lan', '10.2.1.2');
  await sees(page, /already has 10\.2\.1\.1/);
  await field(page, 'Tags').fill('new');
  await button(page, 'Save').click();
  const question = page.getByRole('dialog', { name: 'Make this change?' });
  await sees(question, /10\.2\.1\.1/);
  await screenshot(page, 'warning before a save');
  await question.press('Escape');
  await button(page, 'Replace it').click();
  await button(page, 'Save').click();
  await sees(row(page, 'twice.lan'), '10.2.1.2');
  assert.deepEqual((await hostsNamed('twice.lan')).map(({ aliases, tags }) => [aliases, tags]), [[['scan.twice.lan'], ['new', 'office']]]);
});

scenario('the second of two editors sees both versions, and keeps what was typed', async ({ page, allow }) => {
  const { id } = await addHost('shared.lan', '10.2.2.1');
  await signIn(page, `host/${id}`);
  await sees(row(page, 'n3'), '10.2.2.1');
  await field(page, 'Address').fill('10.2.2.2');
  await api('PATCH', `/hosts/${id}`, { ip_address: '10.2.2.3', comment: 'theirs' });
  await sees(row(page, 'n3'), '10.2.2.3');
  assert.equal(await field(page, 'Address').inputValue(), '10.2.2.2');
  assert(await field(page, 'Address').evaluate((input) => input === document.activeElement));

  allow(/status of 412/);
  await button(page, 'Save').click();
  await sees(page, /Not saved: somebody else/);
  assert.deepEqual(await row(page, 'Address').getByRole('cell').allInnerTexts(), ['10.2.2.3', '10.2.2.2']);
  assert.equal((await hostsNamed('shared.lan'))[0].ip_address, '10.2.2.3');
  await button(page, 'Keep mine').click();
  await sees(page, 'shared.lan saved');
  const [host] = await hostsNamed('shared.lan');
  assert.deepEqual([host.ip_address, host.comment], ['10.2.2.2', 'theirs']);
});

scenario('an address is edited in place, and a selection is changed as one', async ({ page, allow }) => {
  for (const n of [1, 2, 10]) await addHost(`pc${n}.bulk.lan`, `10.2.3.${20 - n}`);
  await signIn(page);
  await search(page, 'bulk.lan');
  await button(page, '10.2.3.19').click();
  await field(page, 'Address').fill('10.2.3.99');
  await api('PATCH', '/hosts/pc1.bulk.lan', { ip_address: '10.2.3.50' });
  allow(/status of 412/);
  await page.keyboard.press('Enter');
  await sees(page.getByRole('alert'), /10\.2\.3\.50/);
  // A second Enter at once would be dropped.
  await page.keyboard.press('End');
  await page.keyboard.press('Enter');
  await button(page, '10.2.3.99').waitFor();
  assert.deepEqual(await shownNames(page), ['pc1.bulk.lan', 'pc2.bulk.lan', 'pc10.bulk.lan']);
  await button(page, 'Answer').click();
  assert.deepEqual(await shownNames(page), ['pc10.bulk.lan', 'pc2.bulk.lan', 'pc1.bulk.lan']);

  const selection = page.getByRole('group', { name: 'Selection' });
  await field(page, 'Select all').check();
  await button(selection, 'Tag').click();
  await field(page, 'Add tags').fill('desk');
  await button(page, 'Save').click();
  await sees(page, '3 hosts tagged');
  await page.getByTitle('n2 has written it').waitFor();
  await button(selection, 'Disable').click();
  await sees(page, '3 hosts disabled');
  assert.equal((await cli('host', 'search', 'tag:desk is:disabled')).length, 3);
  await sees(row(page, 'pc2.bulk.lan'), 'Disabled');
  await button(selection, 'Delete').click();
  await sees(page, 'No name matches');
  await sees(page, '3 hosts deleted');
  // *Undo* is where *Delete* was, so a second click at once would be dropped.
  await page.mouse.move(0, 0);
  await button(page, 'Undo').click();
  await row(page, 'pc10.bulk.lan').waitFor();
  // The ticks have ended with their rows.
  assert.equal(await selection.count(), 0);
});

scenario('a field keeps its place, text and focus when names arrive above it, and when its host is deleted', async ({ page }) => {
  const { id } = await addHost('z.stay.lan', '10.2.12.100');
  await signIn(page, 'names/stay.lan');
  await button(page, '10.2.12.100').click();
  await page.keyboard.type('10.');
  const { revision } = await api('POST', '/import', Array.from({ length: 60 }, (_, n) => `10.2.12.${n + 1} h${n}.stay.lan\n`).join(''));
  await row(page, 'h59.stay.lan').waitFor();
  assert((await field(page, 'Address').boundingBox()).y < page.viewportSize().height);
  await page.keyboard.type('2.');
  await api('POST', `/changes/${revision}/undo`);
  await api('DELETE', `/hosts/${id}`);
  assert.match(await errorAt(page, 'Address'), /^z\.stay\.lan was deleted meanwhile/);
  await page.keyboard.type('n');
  assert.equal(await field(page, 'Address').inputValue(), '10.2.n');
  await page.keyboard.press('Escape');
  await sees(page, 'No name matches');
});

scenario('deleting more than ten names asks first, with their number', async ({ page }) => {
  await api('POST', '/import', Array.from({ length: 11 }, (_, n) => `10.2.11.${n + 1} h${n}.ask.lan\n`).join(''));
  await api('POST', '/records', { name: 'note.ask.lan', type: 'TXT', data: 'text' });
  await signIn(page);
  await search(page, '.ask.lan');
  await row(page, 'h10.ask.lan').waitFor();
  await field(page, 'Select all').check();
  const remove = button(page.getByRole('group', { name: 'Selection' }), 'Delete');
  await remove.click();
  await sees(page, 'Delete 11 hosts and 1 record?');
  await button(page, 'Cancel').click();
  assert.equal((await cli('host', 'search', '.ask.lan')).length, 11);
  await remove.click();
  await button(page, 'Delete 11 hosts and 1 record').click();
  await sees(page, '11 hosts and 1 record deleted');
  await link(page, 'History').click();
  await sees(page, 'Deleted 11 hosts and 1 record');
  assert.equal((await cli('host', 'search', '.ask.lan')).length, 0);
});

scenario('records are added, edited and deleted', async ({ page, allow }) => {
  await addHost('nas.records.lan', '10.2.4.1');
  await signIn(page);
  await search(page, 'records.lan');
  await typeNewName(page, '*.records.lan', '10.2.4.9');
  await button(page, 'Save').click();
  await sees(row(page, '*.records.lan'), 'Wildcard');
  assert.deepEqual(await shownNames(page), ['nas.records.lan', '*.records.lan']);
  await button(page, '10.2.4.9').click();
  await field(page, 'Data').fill('10.2.4.10');
  await page.keyboard.press('Enter');
  await button(page, '10.2.4.10').waitFor();

  await button(page, 'New name').click();
  await button(page, 'CNAME').click();
  await field(page, 'Name').fill('nas.records.lan');
  await field(page, 'Target').fill('other.lan');
  allow(/status of 409.*records/);
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Name'), /CNAME must be alone at its name\.\s+Show nas\.records\.lan$/);
  await button(page, 'SRV').click();
  await field(page, 'Name').fill('_smb._tcp.records.lan');
  await field(page, 'Port').fill('445');
  await button(page, 'Save').click();
  await sees(row(page, '_smb._tcp.records.lan'), 'other.lan:445');

  await act(page, '*.records.lan', 'Delete');
  await row(page, '*.records.lan').waitFor({ state: 'detached' });
  await link(page, '_smb._tcp.records.lan').click();
  await field(page, 'Comment').fill('file server');
  await field(page, 'Data').fill('nas.lan');
  allow(/status of 400.*edits/);
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Data'), /PRIORITY WEIGHT PORT NAME/);
  await field(page, 'Data').fill('0 0 139 nas.lan');
  await button(page, 'Save').click();
  await sees(page, '0 0 445 other.lan. → 0 0 139 nas.lan.; Comment: none → file server');
});

scenario('a wildcard with the address of its host is in that row, and changes with it', async ({ page }) => {
  await addHost('nas.twin.lan', '10.2.13.1');
  await api('POST', '/records', { name: '*.nas.twin.lan', type: 'A', data: '10.2.13.1' });
  await signIn(page, 'names/twin.lan');
  await sees(row(page, 'nas.twin.lan'), '+wildcard');
  await link(page, 'nas.twin.lan').click();
  await sees(page, '*.nas.twin.lan changes and ends with this name');
  await field(page, 'Address').fill('10.2.13.2');
  await button(page, 'Save').click();
  await sees(page, 'nas.twin.lan saved');
  assert.deepEqual((await api('GET', '/records?name=nas.twin.lan')).map((record) => record.data), ['10.2.13.2']);
});

scenario('the form has every type of record that the node has', async ({ page }) => {
  const refusal = await api('POST', '/records', { name: 'types.lan', type: 'NONE', data: '' }).catch((error) => error.message);
  await signIn(page, 'names/types.lan');
  await button(page, 'New name').click();
  await button(page, 'Other').click();
  const others = await field(page, 'Record type').getByRole('option').allTextContents();
  assert.deepEqual(['A', 'AAAA', 'CNAME', 'TXT', 'SRV', ...others].sort(), /one of ([A-Z, ]+)/.exec(refusal)[1].split(', ').sort());
  await field(page, 'Record type').selectOption('PTR');
  await field(page, 'Name').fill('_ipp._tcp.types.lan');
  await field(page, 'Data').fill('office.types.lan');
  await button(page, 'Save').click();
  await sees(row(page, '_ipp._tcp.types.lan'), 'PTR');

  // The JSON has the data of this type in hexadecimal digits.
  await api('POST', '/records', { name: 'types.lan', type: 'CAA', data: '0 issue "ca.lan"' });
  await button(page, '0 issue "ca.lan"').click();
  assert.equal(await field(page, 'Data').inputValue(), '0 issue "ca.lan"');
  await field(page, 'Data').fill('0 issue "new.lan"');
  await page.keyboard.press('Enter');
  await button(page, '0 issue "new.lan"').waitFor();
  await link(page, 'types.lan').click();
  await sees(row(page, 'n1'), '0 issue "new.lan"');
  await sees(page, '0 issue "ca.lan" → 0 issue "new.lan"');
});

scenario('the end of a host is changed and removed', async ({ page }) => {
  const { id } = await addHost('guest.end.lan', '10.2.6.1', { expires_in_seconds: 7200 });
  await signIn(page, `host/${id}`);
  assert.equal(await field(page, 'Delete after').inputValue(), '2 h');
  await field(page, 'Delete after').fill('7');
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Delete after'), /add a unit/i);
  await field(page, 'Delete after').fill('1 week');
  await button(page, 'Save').click();
  await sees(page, 'guest.end.lan saved');
  await sees(page, /expires in 7 days/);
  await field(page, 'Delete after').fill('');
  await button(page, 'Save').click();
  await sees(page, /^Expires: .* → none$/);
  assert(!(await hostsNamed('guest.end.lan'))[0].expires_at);
});

scenario('a name in .local or without a domain gets a warning and an offer, and a taken name a link', async ({ page, allow }) => {
  await addHost('mac.lan', '10.2.7.1', { aliases: ['studio.lan'] });
  await signIn(page);
  await typeNewName(page, 'mac.local', '10.2.7.1');
  await sees(page, 'Many devices will not find mac.local');
  await field(page, 'Name').fill('mac');
  await sees(page, 'mac has no domain');
  const offer = page.getByRole('button', { name: /^Use mac\./ });
  const offered = (await offer.innerText()).slice('Use '.length);
  await offer.click();
  assert.equal(await field(page, 'Name').inputValue(), offered);
  await offer.waitFor({ state: 'detached' });

  allow(/status of 409/);
  await field(page, 'Name').fill('mac.lan');
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Name'), /^mac\.lan already has this address\.\s+Show mac\.lan$/);
  await button(page, 'Failover').last().click();
  await field(page, 'Primary').fill('10.2.7.2');
  await button(page, 'Save').click();
  assert.doesNotMatch(await errorAt(page, 'Primary'), /router-hosts/);
  await api('PATCH', '/hosts/mac.lan', { site: 'cabin' });
  await field(page, 'Primary').fill('10.2.7.1');
  // Only a name that stays cannot share a host with another site.
  await field(page, 'When the primary recovers').selectOption('stay');
  await button(page, 'Save').click();
  await sees(page.getByRole('alert'), /^A host of mac\.lan has another site: [^-]+$/);
  await api('PATCH', '/hosts/mac.lan', { site: '' });
  await link(page, 'Show mac.lan').click();
  await sees(row(page, 'mac.lan'), 'studio.lan');
  assert.deepEqual(await shownNames(page), ['mac.lan']);
});

scenario('the search in the browser finds what the node finds', async ({ page }) => {
  await addHost('nas.find.lan', '10.3.0.1', { tags: ['Media'], comment: 'Große Kiste', aliases: ['store.find.lan'] });
  await addHost('nas2.find.lan', '10.3.1.10', { tags: ['media'], mac: '00:00:5e:00:53:3a' });
  await addHost('küche.find.lan', 'fd00:3::1');
  await api('PATCH', '/hosts/nas2.find.lan', { disabled: true });
  await signIn(page);
  await row(page, 'nas2.find.lan').waitFor();
  const queries = ['NAS', 'tag:media', 'tag:Media', 'name:store', 'comment:GROßE', '10.3.0.1', '10.3.1.1', '10.3.', 'ip:10.3.0.0/23', '10.3.1.77/24',
    'fd00:3::/32', 'FD00:3:0::1', 'is:disabled', 'n*2*lan', '*.lan', 'find.lan.', 'nas.', 'küche', 'üch', 'media kiste', 'other:key',
    'mac:*', 'mac:5E', '5e', '53:3A', '0000.5e00.533a', 'mac:00-00-5E-00-53-3A'];
  for (const query of queries.map((it) => `find.lan ${it}`)) {
    await search(page, query);
    const wanted = (await api('GET', `/hosts?query=${encodeURIComponent(query)}`)).map((host) => host.unicode?.[host.hostname] ?? host.hostname);
    assert.deepEqual((await shownNames(page)).sort(), wanted.sort(), query);
  }
  await addHost('nas3.find.lan', '10.3.0.11');
  for (const [query, name] of [['10.3.0.11', 'nas3'], ['10.3.0.1', 'nas'], ['10.3.1.1', 'nas2'], ['fd00:3::1', 'küche']]) {
    await search(page, query);
    await row(page, `${name}.find.lan`).waitFor();
    assert.deepEqual(await shownNames(page), [`${name}.find.lan`], query);
  }
  await search(page, '10.3.0.0/33');
  assert.match(await errorAt(page, 'Search names'), /not a network/);
});

scenario('markup stays text, and an export is a download', async ({ page }) => {
  const comment = '<img src=x onerror=alert(1)><b>bold</b>\\u{202e}.';
  await api('POST', '/records', { name: 'exported.lan', type: 'TXT', data: 'in the export' });
  const { id } = await addHost('markup.lan', '10.2.5.1', { comment: comment.replace('\\u{202e}', '\u202e') });
  await signIn(page);
  await search(page, 'markup');
  await sees(row(page, 'markup.lan'), comment);
  await button(page, 'Export').click();
  const [download] = await Promise.all([page.waitForEvent('download'), link(page, 'Export as JSON').click()]);
  const exported = readFileSync(await download.path(), 'utf8');
  assert(exported.includes(id) && exported.includes('in the export'));
  await link(page, 'History').click();
  await sees(page.locator('.diff'), comment);
  assert.equal(await page.locator('main img').count(), 0);
});

slowScenario('with more than 2,000 hosts, few rows are rendered and the node searches', async ({ page }) => {
  const lines = Array.from({ length: 2100 }, (_, n) => `10.200.${n >> 8}.${n & 255} h${n}.many.lan\n`);
  const { revision } = await api('POST', '/import', lines.join(''));
  await signIn(page);
  await sees(page, /first 2,000 hosts/);
  assert((await shownNames(page)).length < 60);
  await page.mouse.wheel(0, 50 * 1000);
  await until('rows in the middle are shown', async () => (await shownNames(page)).includes('h990.many.lan'));
  await search(page, 'h2099.many');
  await row(page, 'h2099.many.lan').waitFor();
  await search(page, '');
  await addHost('a.many.lan', '10.0.0.250');
  await addHost('a.many.lan', 'fd00:200::1');
  await page.mouse.wheel(0, -50 * 1000);
  await sees(row(page, 'a.many.lan'), 'fd00:200::1');
  await api('POST', `/changes/${revision}/undo`);
});

scenario('a save that changes nothing offers no undo of the newest change', async ({ page }) => {
  await api('POST', '/records', { name: 'same.noop.lan', type: 'TXT', data: 'text', comment: 'same' });
  const host = await addHost('host.noop.lan', '10.2.9.1');
  async function changesNothing() {
    await sees(page, 'Nothing has changed');
    assert.equal(await button(page.locator('.toast'), 'Undo').count(), 0);
    await button(page, 'Dismiss').click();
  }
  await prepareMocks(page);
  await signIn(page);
  await search(page, 'noop.lan');
  await link(page, 'same.noop.lan').click();
  await field(page, 'Comment').fill('same ');
  await button(page, 'Save').click();
  await changesNothing();
  await field(page, 'Comment').fill('other');
  await button(page, 'Save').click();
  await button(page.locator('.toast'), 'Undo').waitFor();
  await button(page, 'Dismiss').click();

  // Somebody else is a moment faster with the same edit.
  await link(page, 'Names').first().click();
  await search(page, 'noop.lan');
  await page.route('**/api/v1/edits', (route) => api('PATCH', `/hosts/${host.id}`, { disabled: true }).then(() => route.continue()), { times: 1 });
  await act(page, 'host.noop.lan', 'Disable');
  await changesNothing();
  await act(page, 'same.noop.lan', 'Disable');
  await button(page.locator('.toast'), 'Undo').click();
  await sees(page, 'Change undone');
});

scenario('the IPv4 and IPv6 address of a device have one row and one form', async ({ page, allow }) => {
  allow(/status of 404/);
  await addHost('tv.pair.lan', 'fd00:9::1', { comment: 'By cable', tags: ['six'] });
  await addHost('tv.pair.lan', '10.9.0.1', { comment: 'Living room' });
  for (const last of [2, 3]) await addHost('two.pair.lan', `10.9.0.${last}`);
  await signIn(page, 'names/pair.lan');
  const tv = row(page, 'tv.pair.lan');
  await sees(tv, 'By cable');
  assert.deepEqual(await shownNames(page), ['tv.pair.lan', 'two.pair.lan', 'two.pair.lan']);
  assert.deepEqual(await tv.getByTitle('Edit in place').allInnerTexts(), ['10.9.0.1', 'fd00:9::1', 'Living room', 'By cable']);
  await button(tv, 'fd00:9::1').click();
  await field(page, 'Address').fill('fd00:9::2');
  await page.keyboard.press('Enter');
  await button(tv, 'fd00:9::2').waitFor();
  const addresses = async () => (await hostsNamed('tv.pair.lan')).map((host) => host.ip_address).sort();
  assert.deepEqual(await addresses(), ['10.9.0.1', 'fd00:9::2']);

  // The form has both addresses, and each field is for both.
  await link(page, 'tv.pair.lan').click();
  await page.getByRole('heading', { name: 'tv.pair.lan' }).waitFor();
  assert.equal(await field(page, 'Address').inputValue(), '10.9.0.1, fd00:9::2');
  await screenshot(page, 'two addresses');
  for (const typed of ['fd00:9::2', '10.9.0.1 fd00:9::2']) {
    await field(page, 'Address').fill(typed);
    await button(page, 'Save').click();
    await button(page, 'Discard').waitFor({ state: 'detached' });
    assert.deepEqual(await addresses(), typed.split(' '));
  }
  assert.deepEqual((await hostsNamed('tv.pair.lan')).map((host) => host.tags), [['six'], ['six']]);
  await link(page, 'All names').click();

  await act(page, 'tv.pair.lan', 'Disable');
  await sees(page, 'tv.pair.lan disabled');
  await sees(tv, 'Disabled');
  assert((await hostsNamed('tv.pair.lan')).every((host) => host.disabled));
  // A search that finds one address shows the whole name.
  await search(page, 'pair.lan fd00:9::/32');
  await row(page, 'two.pair.lan').first().waitFor({ state: 'detached' });
  await button(tv, '10.9.0.1').waitFor();
  await act(page, 'tv.pair.lan', 'Delete');
  await sees(page, 'tv.pair.lan deleted');
  assert.deepEqual(await addresses(), []);

  await typeNewName(page, 'tv.pair.lan', '10.9.0.1, fd00:9::3');
  await button(page, 'Save').click();
  await sees(tv, 'fd00:9::3');
  await link(page, 'tv.pair.lan').click();
  await button(page, 'Delete').click();
  await sees(page, 'tv.pair.lan deleted');
  assert.deepEqual(await addresses(), []);
});
