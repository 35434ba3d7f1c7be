// The form of one host: a new name for its device, typing during a save, the host of a node, and a followed name.

import assert from 'node:assert/strict';
import { button, field, prepareMocks, row, scenario, screenshot, sees, signIn, typeNewName } from './browser.js';
import { addHost, api, hostsNamed } from './cluster.js';
import { inspect } from './inspect.js';

scenario('a rename takes the short alias and a further host along', async ({ page, allow }) => {
  // The view may ask for the old name once more.
  allow(/status of 404.*explain\/radio/);
  const hosts = [
    await addHost('radio.rename.lan', '10.8.2.1', { aliases: ['radio', 'music.rename.lan'] }),
    await addHost('radio.rename.lan', 'fd00:8:2::1', { aliases: ['radio'] }),
  ];
  // A disabled host is no part of the same row.
  await api('PATCH', `/hosts/${hosts[1].id}`, { disabled: true });
  const names = async () => (await Promise.all(hosts.map(({ id }) => api('GET', `/hosts/${id}`)))).map((host) => [host.hostname, ...host.aliases].join(' '));
  await signIn(page, `host/${hosts[0].id}`);
  await field(page, 'Name').fill('tuner.rename.lan');
  await sees(page, 'The alias radio becomes tuner.');
  assert(await field(page, 'Also rename fd00:8:2::1').isChecked());
  assert.deepEqual(await inspect(page, 'rename'), []);
  await button(page, 'Save').click();
  await sees(page, 'tuner.rename.lan saved');
  await button(page, 'Discard').waitFor({ state: 'detached' });
  assert.deepEqual(await names(), ['tuner.rename.lan tuner music.rename.lan', 'tuner.rename.lan tuner']);

  // The checkbox vanishes for a moment when the view gets the new name.
  await sees(page.getByRole('heading', { level: 1 }), 'tuner.rename.lan');
  await field(page, 'Name').fill('amp.rename.lan');
  await field(page, 'Also rename fd00:8:2::1').uncheck();
  await button(page, 'Save').click();
  await sees(page, 'amp.rename.lan saved');
  assert.deepEqual(await names(), ['amp.rename.lan amp music.rename.lan', 'tuner.rename.lan tuner']);
});

scenario('what is typed during a save stays in the form', async ({ page }) => {
  const { id } = await addHost('slow.rename.lan', '10.8.2.2');
  await prepareMocks(page);
  await signIn(page, `host/${id}`);
  await page.route('**/api/v1/edits', async (route) => {
    if (route.request().postData()?.includes('first')) await field(page, 'Comment').fill('second');
    await route.continue();
  });
  await field(page, 'Comment').fill('first');
  await field(page, 'Tags').fill('b a');
  await button(page, 'Save').click();
  await page.waitForFunction(() => document.querySelector('[name=tags]').value === 'a, b');
  assert.equal(await field(page, 'Comment').inputValue(), 'second');
  await field(page, 'Comment').press('Enter');
  await button(page, 'Discard').waitFor({ state: 'detached' });
  assert.equal((await api('GET', `/hosts/${id}`)).comment, 'second');
});

scenario('a dialog takes no input during its save, and takes it again after a failure', async ({ page, allow }) => {
  allow(/status of 409.*edits/);
  let hold;
  const held = new Promise((resolve) => (hold = resolve));
  await page.route('**/api/v1/edits', hold);
  await signIn(page);
  await typeNewName(page, 'locked.rename.lan', '10.8.2.5');
  const dialog = page.getByRole('dialog');
  await field(dialog, 'Comment').fill('first');
  await page.keyboard.press('Enter');
  await sees(dialog, 'Waiting for the cluster');
  const save = await held;
  await page.keyboard.type(' lost');
  assert.equal(await field(dialog, 'Comment').inputValue(), 'first');
  assert.deepEqual(await dialog.locator(':read-write, :is(button, select):enabled:not(header *, footer *)').allInnerTexts(), []);

  await save.fulfill({ status: 409, json: { error: { message: 'not now' } } });
  await sees(dialog, /not now/i);
  await page.unroute('**/api/v1/edits');
  await page.keyboard.type(' second\n');
  await dialog.waitFor({ state: 'detached' });
  assert.equal((await hostsNamed('locked.rename.lan'))[0].comment, 'first second');
});

scenario('the host of a machine is marked as a node, and keeps its hidden tag', async ({ page }) => {
  const { id } = await addHost('attic.rename.lan', '10.8.2.3', { aliases: ['attic'], tags: ['address-of-node:attic'] });
  await signIn(page, 'names/attic.rename');
  await sees(row(page, 'attic.rename.lan'), /^Node$/);
  assert.doesNotMatch(await page.locator('main').innerText(), /address-of-node/);
  await screenshot(page, 'host of a node');
  await row(page, 'attic.rename.lan').getByRole('link').click();
  assert.equal(await field(page, 'Tags').inputValue(), '');
  await field(page, 'Tags').fill('dns');
  await button(page, 'Save').click();
  await sees(page, 'attic.rename.lan saved');
  assert.deepEqual((await api('GET', `/hosts/${id}`)).tags, ['address-of-node:attic', 'dns']);
});

scenario('a link opens its name also if the list is drawn again during the click', async ({ page }) => {
  const { id } = await addHost('link.rename.lan', '10.8.2.4');
  await signIn(page, 'names');
  await row(page, 'link.rename.lan').waitFor();
  await page.evaluate(async (link) => {
    const tick = () => new Promise((resolve) => setTimeout(resolve));
    location.hash = '#/names/link.rename';
    while (location.hash !== '#/names') await tick();
    location.hash = link;
    const search = document.querySelector('input[type=search]');
    search.value = 'link';
    search.dispatchEvent(new Event('input', { bubbles: true }));
  }, `#/host/${id}`);
  await field(page, 'Tags').waitFor({ timeout: 10_000 });
});
