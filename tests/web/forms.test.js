// Each form meets a change by somebody else, a lost answer, and a node that returns after the retries have ended.

import assert from 'node:assert/strict';
import { act, button, field, isNightly, open, prepareMocks, scenario, screenshot, sees, signIn, slowScenario } from './browser.js';
import { addHost, api, cli, healing, hostsNamed, members, until, writeLeases } from './cluster.js';

/** The object of one form in one round: a name, and three addresses that nothing else has. */
function subject(index, round) {
  const id = `form${index}r${round}`;
  const [first, mine, theirs] = [1, 2, 3].map((last) => `10.${100 + round}.${index}.${last}`);
  return { id, round, name: `${id}.forms.lan`, first, mine, theirs };
}

const host = async ({ name }) => (await hostsNamed(name))[0];
const hasMyAddress = async (it) => (await hostsNamed(it.name)).some((found) => found.ip_address === it.mine);
const primary = async ({ name }) => (await api('GET', '/failover')).names.find((list) => list.name === name)?.candidates[0].address;
const listed = (path) => async ({ id }) => (await api('GET', path)).find((row) => row.name === id);
const setFailover = (address) => (it) => api('PUT', `/failover/${it.name}`, { addresses: [[it[address]]] });
const create = (it) => addHost(it.name, it.first);
const addMine = (it) => addHost(it.name, it.mine, { comment: 'theirs' });
const readdress = (it) => api('PATCH', `/hosts/${it.name}`, { ip_address: it.theirs });
const post = (path, body) => ({ id }) => api('POST', path, { name: id, ...body });
const search = ({ name }) => `names/${name}`;
/** A node asks a router, so its address must not leave this machine. */
const atLoopback = (address) => `${address.replace(/^10/, '127')}:1`;
const HOOK = 'http://127.0.0.1:1/forms';

/**
 * `steps` are buttons to press, fields to fill, and functions. `theirs` is the change by somebody else; then a form that `edits`
 * shows both values, one that `creates` is refused, and any other one is saved beside it.
 */
const ALL_FORMS = [
  { title: 'import', view: 'import', steps: (it) => [{ 'Or paste lines': `${it.mine} ${it.name}` }, 'Preview'], save: 'Import 1', theirs: addMine, kind: 'creates', isSaved: hasMyAddress },
  { title: 'new host', view: 'names', steps: (it) => ['New name', { Name: it.name, Address: it.mine }], theirs: addMine, kind: 'creates', isSaved: hasMyAddress },
  { title: 'new record', prepare: (it) => addHost(`to.${it.name}`, it.theirs), view: 'names', steps: (it) => ['New name', 'CNAME', { Name: it.name, Target: `to.${it.name}` }], theirs: create, kind: 'creates', isSaved: async (it) => (await api('GET', `/records?name=${it.name}`)).length },
  { title: 'host', prepare: create, view: async (it) => `host/${(await host(it)).id}`, steps: (it) => [{ Address: it.mine }], theirs: readdress, kind: 'edits', isSaved: hasMyAddress },
  { title: 'cell', prepare: create, view: search, steps: (it) => [it.first, { Address: it.mine }], theirs: readdress, kind: 'edits', isSaved: hasMyAddress },
  { title: 'tags', prepare: create, view: search, steps: (it) => [(page) => act(page, it.name, 'Tag'), { 'Add tags': 'mine' }], theirs: readdress, isSaved: async (it) => (await host(it)).tags.includes('mine') },
  { title: 'lease', prepare: (it) => writeLeases('n1', { '*': it.mine }, 90 + it.round), view: (it) => `names/${it.mine}`, steps: (it) => [`Name ${it.mine}`, { Name: it.name }], save: 'Name and reserve', isSaved: hasMyAddress },
  { title: 'new failover', view: 'failover', steps: (it) => ['New failover name', { Name: it.name, Primary: it.mine }], theirs: setFailover('theirs'), kind: 'creates', isSaved: async (it) => (await primary(it)) === it.mine },
  { title: 'failover', prepare: setFailover('first'), view: (it) => `failover/${it.name}`, steps: (it) => ['Edit', { Primary: it.mine }], theirs: setFailover('theirs'), kind: 'edits', isSaved: async (it) => (await primary(it)) === it.mine },
  { title: 'snapshot', view: 'history', steps: (it) => ['New snapshot', { Name: it.id }], theirs: create, isSaved: listed('/snapshots') },
  { title: 'account', view: 'access', steps: (it) => ['New account', { Name: it.id }], theirs: post('/users', { role: 'viewer' }), kind: 'creates', isSaved: listed('/users') },
  { title: 'token', view: 'access', steps: (it) => ['New token', { Name: it.id }], theirs: post('/tokens', { role: 'viewer' }), kind: 'creates', isSaved: listed('/tokens') },
  { title: 'role', prepare: post('/tokens', { role: 'viewer' }), view: 'access', steps: (it) => [(page) => act(page, it.id, 'Change role'), (page) => field(page, 'Role').selectOption('editor')], theirs: (it) => api('PATCH', `/tokens/${it.id}`, { role: 'admin' }), kind: 'edits', isSaved: async (it) => (await listed('/tokens')(it)).role === 'editor' },
  { title: 'invitation', view: 'nodes', steps: (it) => ['Add node', { Name: it.id }], save: 'Create the invitation', isSaved: listed('/cluster/invitations') },
  { title: 'destination', view: 'setup', steps: (it) => ['Add destination', { URL: `${HOOK}/${it.id}`, Name: it.id }], save: 'Add and test', theirs: post('/alarms/destinations', { url: HOOK }), kind: 'creates', isSaved: listed('/alarms/destinations') },
  { title: 'router', view: 'nodes', steps: (it) => ['Add router', (page) => field(page, 'Kind').selectOption('other'), { Address: atLoopback(it.mine), Name: it.id, Domains: 'forms.lan' }], save: 'Add and show the settings', theirs: (it) => post('/routers', { address: atLoopback(it.theirs), kind: 'other', domains: ['forms.lan'] })(it), kind: 'creates', isSaved: listed('/routers') },
];

/** All of them run nightly. These have one of each way to send and to conflict. */
const FORMS = ALL_FORMS.filter(({ title }) => isNightly || ['import', 'host', 'tags', 'new failover', 'failover', 'token'].includes(title));

/** Opens a form, and fills it in. */
async function fill(page, form, it) {
  await open(page, 'explain/localhost');
  await page.getByRole('heading', { name: 'localhost' }).waitFor();
  await open(page, typeof form.view === 'string' ? form.view : await form.view(it));
  for (const step of form.steps(it)) {
    if (typeof step === 'string') await button(page, step).click();
    else if (typeof step === 'function') await step(page);
    else for (const [label, text] of Object.entries(step)) await field(page, label).fill(text);
  }
  await button(page, form.save ?? 'Save').waitFor();
}

/** The pointer moves first, or the page would take this for the second half of a double click. */
async function press(page, name = 'Save') {
  await page.mouse.move(0, 0);
  await button(page, name).click();
}

const isChange = (request) => request.method() !== 'GET' && !/dry_run|preview|\/qr/.test(request.url());

/** Waits until the cluster has the change, and the page no longer offers to save it. */
async function untilSaved(page, form, it) {
  await until(`the ${form.title} is saved`, () => form.isSaved(it));
  await button(page, form.save ?? 'Save').and(page.locator(':enabled')).waitFor({ state: 'detached' });
  await page.getByText(/not known whether/).waitFor({ state: 'detached' });
}

/** Removes what would disturb later tests. */
async function cleanUp() {
  const isOwn = ({ name }) => /^form\d/.test(name ?? '');
  for (const path of ['/failover', '/routers', '/alarms/destinations', '/cluster/invitations', '/users', '/tokens']) {
    const found = await api('GET', path);
    for (const row of (found.names ?? found).filter(isOwn)) await api('DELETE', `${path}/${path.endsWith('invitations') ? row.id : row.name}`);
  }
  writeLeases('n1', {});
}

const EXPECTED_ERRORS = /net::ERR_|status of (400|404|409|412|50[34])/;

scenario('no form replaces what somebody else has changed meanwhile', async ({ page, allow }) => {
  allow(EXPECTED_ERRORS);
  await signIn(page);
  for (const [index, form] of FORMS.entries()) {
    if (!form.theirs) continue;
    const it = subject(index, 1);
    await form.prepare?.(it);
    await fill(page, form, it);
    await form.theirs(it);
    const newest = async () => (await api('GET', '/changes?limit=20')).findLast((change) => !change.changed_by.startsWith('node:')).revision;
    const before = await newest();
    // A form that saves beside their change must have seen it.
    if (!form.kind) await until('the page has it', () => page.evaluate(async (revision) => (await import('/state.js')).state.revision >= revision, before));
    await press(page, form.save);
    if (form.kind) {
      await sees(page.getByRole('alert'), form.kind === 'edits' ? /Not saved: somebody else/ : /./);
      assert.equal(await newest(), before, form.title);
      await screenshot(page, `conflict in ${form.title}`);
    }
    if (form.kind === 'edits') {
      const [theirs, yours] = await page.locator('.both tbody td').allInnerTexts();
      assert.deepEqual([theirs, yours], form.title === 'role' ? ['admin', 'editor'] : [it.theirs, it.mine]);
      await press(page, 'Keep mine');
    }
    if (form.kind !== 'creates') await untilSaved(page, form, it);
  }
  assert.equal((await host(subject(FORMS.findIndex(({ title }) => title === 'tags'), 1))).ip_address.at(-1), '3');
  await cleanUp();
});

scenario('each form finds out that a save without an answer was made', async ({ page, allow }) => {
  allow(EXPECTED_ERRORS);
  let losesAnswer = false;
  await page.route('**/api/v1/**', async (route) => {
    if (!losesAnswer || !isChange(route.request())) return route.fallback();
    losesAnswer = false;
    assert((await route.fetch()).ok());
    return route.abort();
  });
  await signIn(page);
  for (const [index, form] of FORMS.entries()) {
    const it = subject(index, 2);
    await form.prepare?.(it);
    await fill(page, form, it);
    losesAnswer = true;
    await press(page, form.save);
    await untilSaved(page, form, it);
    await sees(page.locator('.toast b:not(.bad)'), /saved|tagged|imported|created|added|role/);
    assert.equal(losesAnswer, false);
    await screenshot(page, `lost answer in ${form.title}`);
    if (await button(page, 'Done').count()) await button(page, 'Done').click();
    await press(page, 'Dismiss');
  }
  await cleanUp();
});

slowScenario('after the return of its node, each form says that its save was not made, and can be saved', async ({ page, allow }) => {
  allow(EXPECTED_ERRORS);
  const { followers: [own] } = await members();
  await signIn(page, 'names', own.name);
  for (const [index, form] of FORMS.entries()) await form.prepare?.(subject(index, 3));
  const tabs = [];
  for (const [index, form] of FORMS.entries()) {
    const tab = { page: await page.context().newPage(), form, it: subject(index, 3) };
    tabs.push(tab);
    await prepareMocks(tab.page);
    await tab.page.goto(own.web_url);
    await fill(tab.page, form, tab.it);
    // The save waits on its way to the node, however long the other tabs take.
    await tab.page.evaluate(() => void (AbortSignal.timeout = () => new AbortController().signal));
    await tab.page.route('**/api/v1/**', (route) => (!tab.held && isChange(route.request()) ? (tab.held = route) : route.fallback()));
  }
  for (const tab of tabs) {
    await press(tab.page, tab.form.save);
    await until(`the ${tab.form.title} is sent`, () => tab.held);
  }

  await healing(async () => {
    await cli('chaos', 'kill', own.name);
    for (const tab of tabs) {
      // Each look at the clock takes longer than the retries may last.
      await tab.page.evaluate(() => {
        const { now } = Date;
        let looks = 0;
        Date.now = () => now() + 31_000 * looks++;
        window.resetClock = () => (Date.now = now);
      });
      await tab.held.abort();
      await sees(tab.page, /not known whether this was saved/);
      await tab.page.evaluate(() => void window.resetClock());
    }
  });

  for (const { page: tab, form, it } of tabs) {
    await sees(tab.getByRole('alert'), 'This was not saved');
    await screenshot(tab, `not saved in ${form.title}`);
    assert(!(await form.isSaved(it)), form.title);
    await press(tab, form.save);
    await untilSaved(tab, form, it);
    await tab.close();
  }
  await cleanUp();
});
