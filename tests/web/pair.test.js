// Two real nodes, of which one dies, returns, and is replaced.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { act, button, field, open, prepareMocks, refuseNextChange, row, scenario, screenshot, sees, slowScenario, typeNewName } from './browser.js';
import { until } from './cluster.js';
import { withMachines } from './home-nodes.js';
import { inspect } from './inspect.js';

const CONTINUE = 'Continue without cellar';
const MOVE = 'db.lan from 127.0.0.181 to 127.0.0.182';
const CHECKS = '\n[checks]\nallow = ["127.0.0.0/8"]\n';
const WHOLE = 'If one machine fails, changes continue after a confirmation';

/** Signs in on attic, and lets cellar join. The result has the banners that the page has shown since. */
async function formPair(page, attic, cellar) {
  await attic.setUp('init');
  await page.goto((await attic.cli('web')).url);
  await page.getByRole('link', { name: 'Cluster: Healthy' }).waitFor();
  await open(page, 'nodes');
  const banners = await page.evaluateHandle(() => {
    const shown = [];
    const notices = document.querySelector('.notices');
    new window.MutationObserver(() => shown.push(notices.innerText)).observe(notices, { childList: true });
    return shown;
  });
  await cellar.setUp('join', (await attic.cli('invite')).token);
  await sees(page, WHOLE);
  await lacksVotes(page);
  return banners;
}

async function lacksVotes(page) {
  assert.doesNotMatch(await page.locator('body').innerText(), /quorum|vote|leader|tiebreaker/i);
}

/** Starts a service that accepts connections, and does not keep the tests running. */
async function startService(host, port) {
  const server = createServer((socket) => socket.destroy()).listen(port, host).unref();
  await once(server, 'listening');
  return server;
}

scenario('in a pair, a refused change asks once, and the other machine catches up', ({ page, allow }) => withMachines(async (attic, cellar) => {
  allow(/status of 50[34]/);
  await prepareMocks(page);
  for (const machine of [attic, cellar]) machine.settings = CHECKS;
  const banners = await formPair(page, attic, cellar);
  await open(page, 'setup');
  await sees(row(page, 'cellar'), 'After a confirmation');
  await sees(page.getByRole('list', { name: 'Suggestions' }), 'No destination gets alarms');
  await lacksVotes(page);
  await screenshot(page, 'pair setup');

  await open(page, 'names');
  await cellar.kill();
  await page.getByRole('link', { name: 'Cluster: Read-only' }).waitFor();
  // `join` restarts a node, which can take longer than an election.
  await page.waitForTimeout(4000);
  assert.deepEqual(await banners.jsonValue(), []);

  const question = page.getByRole('dialog', { name: 'cellar does not answer' });
  await typeNewName(page, 'tv.lan', '192.168.1.7');
  await field(page, 'Address').press('Enter');
  await button(question, 'Cancel').click();
  await sees(page.getByRole('dialog'), 'Start cellar, or continue without it.');
  await screenshot(page, 'pair declined');
  assert.equal((await attic.status()).verdict, 'no quorum');

  await field(page, 'Address').press('End');
  await field(page, 'Address').press('Enter');
  await refuseNextChange({ page, allow }, '/cluster/continue', { reason: 'NOT_ABSENT', message: 'cellar is not absent: shed reaches it' });
  await button(question, CONTINUE).click();
  await sees(question, 'check the network between the machines');
  await page.setViewportSize({ width: 320, height: 844 });
  await screenshot(page, 'pair question refused');
  await button(question, CONTINUE).click();
  await row(page, 'tv.lan').waitFor();
  await page.setViewportSize({ width: 1440, height: 900 });
  await page.getByTitle('cellar does not answer').waitFor();
  await typeNewName(page, 'nas.lan', '192.168.1.8');
  await field(page, 'Address').press('Enter');
  await sees(page, '2 changes are only on attic');
  await sees(page, '2 hosts on 1 node');

  const { verdict, alone, third_vote, spare_voters } = await attic.status();
  assert.deepEqual([verdict, alone.absent, alone.changes, third_vote, spare_voters], ['degraded', 'cellar', 2, undefined, 0]);
  await cellar.start();
  await until('cellar has caught up', async () => {
    const status = await cellar.status();
    if (status.alone) assert.equal(status.verdict, 'degraded', status.explanation);
    return status.verdict === 'healthy' && status.nodes.every((node) => node.hosts === 2);
  });
  await page.locator('.notices .notice').waitFor({ state: 'detached' });

  // The question about a followed name continues alone, too. A name that cannot move gets no question.
  await attic.cli('router', 'add', '127.0.0.82:5399', '--name', 'gw', '--kind', 'other', '--print');
  const followed = ['--tag', 'applied-by:resolver=router.gw'];
  await attic.cli('host', 'add', 'fixed.lan', '192.168.1.9', ...followed);
  await attic.cli('host', 'add', 'pc.lan', '192.168.1.10', ...followed, '--tag', 'resolver:movable');
  await cellar.kill();
  await sees(page, 'changes are paused');
  await field(page, 'Select fixed.lan').check();
  await button(page.getByRole('group', { name: 'Selection' }), 'Delete').click();
  await sees(page, 'fixed.lan lives in the router gw: edit it there');
  await button(page, 'Clear the selection').click();
  await act(page, 'pc.lan', 'Delete');
  const move = page.getByRole('dialog', { name: 'Move to the cluster?' });
  await sees(move, 'attic can accept changes alone');
  await screenshot(page, 'pair move');
  await button(move, 'Move and continue').click();
  await sees(page, 'keeps its entry for pc.lan until its node is back');
  await page.close();
}));

slowScenario('in a pair, the banner continues without a dead machine, which is then replaced', ({ page, allow }) => withMachines(async (attic, cellar, shed) => {
  allow(/status of 503/);
  for (const machine of [attic, cellar, shed]) machine.settings = CHECKS;
  await formPair(page, attic, cellar);
  const primary = await startService('127.0.0.181', 0);
  const { port } = primary.address();
  await startService('127.0.0.182', port);
  await attic.cli('failover', 'set', 'db.lan', '--to', '127.0.0.181', '--to', '127.0.0.182', '--check', `tcp:${port}`, '--wait');
  await cellar.kill();
  const banner = page.getByRole('alert').filter({ hasText: 'cellar does not answer, so changes are paused' });
  await banner.waitFor();
  assert.doesNotMatch(await banner.innerText(), /recover|db\.lan/i);
  await lacksVotes(page);
  await sees(page.getByRole('article', { name: 'attic' }), /Hosts file\s*Current/);
  await screenshot(page, 'pair with a dead machine');
  primary.close();
  await sees(banner, MOVE);
  assert.deepEqual(await inspect(page, 'pair paused'), []);

  await button(page, 'Replace cellar').click();
  await button(page, 'Create the invitation').click();
  const question = page.getByRole('dialog', { name: 'cellar does not answer' });
  await sees(question, MOVE);
  await screenshot(page, 'pair question with moves');
  await question.press('Escape');
  await button(page.getByRole('dialog', { name: 'Replace cellar' }), 'Cancel').click();

  await button(banner, CONTINUE).click();
  await sees(page, 'New changes are only on attic, until');
  await sees(row(page, 'attic'), 'Continues alone');
  assert.deepEqual(await inspect(page, 'pair alone'), []);
  await open(page, 'names');
  await page.getByRole('link', { name: 'replaced' }).click();
  await button(page, 'Replace cellar').click();
  await button(page, 'Create the invitation').click();
  const [, ...join] = (await page.locator('.secret code').innerText()).split(' ');
  await shed.setUp(...join);
  await button(page, 'Done').click();
  await sees(page, WHOLE);
  assert.deepEqual((await attic.status()).nodes.map(({ name }) => name), ['attic', 'shed']);
  await page.close();
}));
