// Edits of followed names. The test cluster has no resolver, so the tests set the tags of a follower.

import assert from 'node:assert/strict';
import { act, button, field, link, open, PROFILE, row, scenario, screenshot, sees, signIn, typeNewName } from './browser.js';
import { api } from './cluster.js';
import { inspect } from './inspect.js';

const FIXED = ['applied-by:resolver=router.gw'];
const MOVABLE = [...FIXED, 'resolver:movable'];

/** The rows below moved.lan, each with its answer, and a `*` while it follows the router. */
async function stored() {
  const rows = [...(await api('GET', '/hosts?query=moved.lan')), ...(await api('GET', '/records')).filter(({ name }) => name.endsWith('moved.lan'))];
  return rows.map((it) => `${it.hostname ?? it.name} ${it.ip_address ?? it.data}${it.tags.some((tag) => MOVABLE.includes(tag)) ? ' *' : ''}`.replace('.moved.lan', '')).sort();
}

scenario('a followed name moves after one question, and one that cannot says where to edit it', async ({ page, allow }) => {
  // After the rename, the page may still ask for the answers of the old name.
  allow(/status of 409/, /status of 404.*explain/);
  const hosts = [['nas', '10.8.3.7'], ['nas', 'fd00::7'], ['pc', '10.8.3.8'], ['apps', '10.8.3.9'], ['b', '10.8.3.9']];
  await api('POST', '/edits', { edits: hosts.map(([name, ip_address]) => ({ add: { hostname: `${name}.moved.lan`, ip_address, tags: MOVABLE } })) });
  for (const name of ['apps', 'b']) await api('POST', '/records', { name: `*.${name}.moved.lan`, type: 'A', data: '10.8.3.9', tags: MOVABLE });
  const fixed = await api('POST', '/hosts', { hostname: 'tv.moved.lan', ip_address: '10.8.3.5', tags: FIXED });
  await signIn(page, 'names/moved.lan');
  await row(page, 'apps.moved.lan').getByTitle('*.apps.moved.lan').waitFor();
  assert.equal(await page.getByRole('rowheader').filter({ hasText: 'on gw' }).count(), 5);
  assert.doesNotMatch(await page.getByRole('table').innerText(), /Wildcard|applied-by|movable/);
  assert.deepEqual(await inspect(page, 'followed names'), []);
  await page.setViewportSize({ width: 320, height: 844 });
  const isCut = (label) => [label, label.closest('th, td')].some((box) => box.scrollWidth > box.clientWidth);
  assert.equal(await row(page, 'apps.moved.lan').getByText('+wildcard').evaluate(isCut), false);
  await page.setViewportSize(PROFILE.viewport);

  const question = page.getByRole('dialog', { name: 'Move to the cluster?' });
  await row(page, 'apps.moved.lan').getByTitle('Edit in place').click();
  await field(page, 'Address').fill('10.8.3.19');
  await field(page, 'Address').press('Enter');
  await sees(question, 'apps.moved.lan and *.apps.moved.lan live in the router gw');
  assert.deepEqual(await inspect(page, 'move question'), []);
  await question.press('Escape');
  await sees(page, 'Nothing was changed');
  await field(page, 'Address').press('End');
  await field(page, 'Address').press('Enter');
  await button(question, 'Move').click();
  await sees(page, 'apps.moved.lan saved');

  await act(page, 'pc.moved.lan', 'Delete');
  await button(question, 'Move').click();
  await sees(page, 'pc.moved.lan deleted');
  await button(page, 'Undo').click();
  await sees(page, 'Change undone');

  // The form must send the tags of the resolver back, or it would move the name without the question.
  await link(page, 'nas.moved.lan').click();
  await field(page, 'Tags').fill('media');
  await field(page, 'Name').fill('files.moved.lan');
  await screenshot(page, 'a movable name');
  await button(page, 'Save').click();
  await button(question, 'Move').click();
  await sees(page, 'files.moved.lan saved');
  assert.deepEqual(await stored(), [
    '*.apps 10.8.3.19', '*.b 10.8.3.9 *', 'apps 10.8.3.19', 'b 10.8.3.9 *', 'files 10.8.3.7', 'files fd00::7', 'pc 10.8.3.8', 'tv 10.8.3.5 *',
  ]);

  await open(page, 'names/moved.lan');
  await row(page, 'tv.moved.lan').waitFor();
  assert.equal(await row(page, 'tv.moved.lan').getByTitle('Edit in place').count(), 0);
  await typeNewName(page, 'tv.moved.lan', '10.8.3.15');
  await link(page, 'edit it there').click();
  await sees(page, 'router-hosts dns follow --entries follow --router gw');
  assert.equal(await field(page, 'Address').count(), 0);
  await screenshot(page, 'a name that cannot move');

  // The next leader would release these rows, in the middle of another test.
  await api('PATCH', `/hosts/${fixed.id}`, { tags: [] });
  await api('DELETE', '/hosts/b.moved.lan?move=true');
});
