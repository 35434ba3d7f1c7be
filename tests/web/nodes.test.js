// Failover and Nodes.

import assert from 'node:assert/strict';
import { domainToASCII } from 'node:url';
import { act, button, editStatus, errorAt, field, link, open, prepareMocks, row, scenario, screenshot, sees, signIn, slowScenario } from './browser.js';
import { api, cli, failoverTargets, members, untilProbed } from './cluster.js';

async function failOver(page, name, first) {
  const { addresses: [primary, standby], port, servers } = await failoverTargets(first);
  await signIn(page, `failover/${name}`);
  await button(page, 'New failover name').click();
  await field(page, 'Name').fill(name);
  await field(page, 'Primary').fill(primary);
  await field(page, 'Standbys').fill('nonsense');
  await field(page, 'Check').fill(`tcp:${port}`);
  await field(page, 'When the primary recovers').selectOption('stay');
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Standbys'), /not an IP address/);
  await field(page, 'Standbys').fill(standby);
  await button(page, 'Save').click();
  await sees(row(page, primary), 'Primary, in use');
  await untilProbed(name);

  servers[0].close();
  await sees(row(page, standby), 'Standby, in use');
  await row(page, primary).getByRole('cell', { name: 'Refused' }).nth(2).waitFor();
  await sees(page, 'Moved to the standby');
  await page.locator('.timeline .down').waitFor();
  return () => servers[0].listen(port, primary);
}

scenario('a failover appears with the observation of each node, and in the timeline', async ({ page }) => {
  await failOver(page, 'db.move.lan', 21);
  assert(await button(page, 'Return to primary').isDisabled());
  await link(page, 'Names').click();
  await field(page, 'Search names').fill('move.lan');
  await sees(row(page, 'db.move.lan'), /On the standby since/);
  await link(page, 'db.move.lan').click();
  await act(page, 'db.move.lan', 'End the failover, and keep the answer');
  await sees(page.getByRole('dialog'), 'This deletes the host at 127.0.0.21');
  await button(page, 'End the failover').click();
  await sees(page, 'db.move.lan is an ordinary name now');
});

scenario('the name with a problem opens first, with the answer of each site, and an address is drained and resumed', async ({ page, allow }) => {
  allow(/status of 409.*drain/);
  const { addresses: [first, second], port } = await failoverTargets(25);
  await api('PUT', '/failover/a.drain.lan', { addresses: [['127.0.0.27']] });
  await api('PUT', '/failover/z.drain.lan', { addresses: [[first], [second]], check: `tcp:${port}`, mode: 'autonomous' });
  await api('PUT', '/failover/z.drain.lan', { addresses: [['127.0.0.28']], site: 'paris' });
  await signIn(page, 'failover/z.drain.lan');
  await sees(page, 'In paris: 127.0.0.28');
  await button(page, `Drain ${first}`).click();
  await sees(row(page, second), 'Standby, in use');
  await button(page, `Drain ${second}`).click();
  await sees(page, /has no other healthy address/);
  await open(page, 'failover');
  await page.getByRole('heading', { name: /z\.drain\.lan/ }).waitFor();
  await screenshot(page, 'drained address');
  await page.setViewportSize({ width: 390, height: 844 });
  await screenshot(page, 'drained address on a phone');
  await open(page, 'failover/z.drain.lan');
  await button(page, `Resume ${first}`).click();
  await sees(row(page, first), 'Primary, in use');
  await open(page, 'history');
  for (const verb of ['Drained', 'Resumed']) await sees(page, `${verb} ${first}`);
  await open(page, 'failover/z.drain.lan');
  await button(page, `Drain ${first}`).waitFor();
  await api('DELETE', '/failover/z.drain.lan');
  await sees(page, 'z.drain.lan has no failover');
  await api('DELETE', '/failover/a.drain.lan');
});

scenario('an address of two names is drained for one of them, and a TCP check gets its texts', async ({ page }) => {
  const [first, second] = ['127.0.0.71', '127.0.0.72'];
  for (const name of ['web', 'db']) await api('PUT', `/failover/${name}.one.lan`, { addresses: [[first], [second]] });
  await signIn(page, 'failover/web.one.lan');
  await button(page, `Drain ${first}`).click();
  await sees(page.getByRole('dialog'), 'The address is also in db.one.lan');
  await screenshot(page, 'drain of one name');
  await button(page.getByRole('dialog'), 'Drain').click();
  await sees(row(page, second), 'Standby, in use');
  assert.deepEqual((await cli('failover', 'show', 'db.one.lan')).names[0].addresses, [first]);
  await button(page, `Resume ${first}`).click();
  await sees(row(page, first), 'Primary, in use');

  await button(page, 'Edit').click();
  await page.getByLabel(/^Check/).fill('tcp:6379');
  await page.getByLabel(/^Text to send/).fill('ROLE\\r\\n');
  await page.getByLabel(/^Text in the answer/).fill('master');
  await screenshot(page, 'texts of a TCP check');
  await button(page.getByRole('dialog'), 'Save').click();
  await sees(page, 'send “ROLE\\r\\n”, contains “master”');
  for (const name of ['web', 'db']) await api('DELETE', `/failover/${name}.one.lan`);
});

slowScenario('a name that stays is returned to its recovered primary', async ({ page }) => {
  const recover = await failOver(page, 'mail.move.lan', 23);
  recover();
  await button(page, 'Return to primary').click({ timeout: 90_000 });
  await sees(page, 'Returned to the primary');
  await page.getByTitle('n1 has written it').waitFor();
  assert.equal(await button(page, 'Undo').count(), 0);
  await api('DELETE', '/failover/mail.move.lan');
});

scenario('leadership is transferred, and the removal of the last spare voter warns at once', async ({ page }) => {
  const { followers: [next] } = await members();
  await prepareMocks(page);
  await signIn(page, 'nodes');
  await sees(page, '1 machine may fail');
  await act(page, next.name, 'Make it the leader');
  await sees(page.getByRole('article', { name: next.name }), 'Leader');
  assert.equal((await cli('cluster', 'status')).nodes.find((node) => node.role === 'leader').name, next.name);

  await act(page, 'n3', 'Remove');
  await sees(page, 'Without n3, another failure pauses changes until an admin confirms');
  await button(page.getByRole('dialog'), 'Remove').click();
  await sees(page, /Nothing was removed/);
  // The other tests need the node.
  await page.route('**/cluster/nodes/n3?without_spare=true', (route) => route.fulfill({ json: {} }));
  await page.getByRole('checkbox', { name: 'Remove it all the same' }).check();
  await button(page.getByRole('dialog'), 'Remove').click();
  await sees(page, 'n3 removed');

  await page.route('**/cluster/nodes/n1?without_spare=true', (route) => route.fulfill({ json: {} }));
  await act(page, 'n1', 'Remove');
  await page.getByRole('checkbox', { name: 'Remove it all the same' }).check();
  await button(page.getByRole('dialog'), 'Remove').click();
  await sees(page.getByRole('alert'), 'n1 has left the cluster');
  await link(page, 'Open n2').waitFor();
  await screenshot(page, 'node has left');
});

scenario('each problem has one line, the worst first, with links instead of commands', async (test) => {
  const { page } = test;
  await editStatus(test, (status) => {
    const text = 'www.lan has moved to 10.0.0.2, because its first choice is down: `router-hosts failover show www.lan` has the reasons.';
    status.alarms = [{ id: 'a', kind: 'NAME_MOVED', text, since: new Date(Date.now() - 300_000).toISOString() }];
    status.problems = [
      { text: 'www.lan has moved to 10.0.0.2', degrades: false, alarm: 'a' },
      { text: 'the answer for a.lan, b.lan differs on n1: a path fails; see `router-hosts status`', names: ['a.lan', 'b.lan'], degrades: false },
      { text: 'n2: the hook `reload` failed: exit status 1', degrades: true, alarm: 'b' },
      { text: 'n1 continues alone: 2 changes are on n1 only', degrades: true },
    ];
    const revision = 1798287231677;
    for (const node of status.nodes) Object.assign(node, { revision, published: { ...node.published, revision }, leases: undefined });
    const hook = { name: 'reload-dnsmasq', event: 'success', detail: '', runs: 1, failures: 0 };
    status.nodes.forEach((node, index) => (node.hooks = [{ ...hook, result: index ? 'succeeded' : 'failed' }]));
  });
  await signIn(page, 'nodes');
  const problems = page.getByRole('list', { name: 'Problems' });
  await problems.waitFor();
  assert.deepEqual(await problems.getByRole('listitem').allInnerTexts(), [
    'n2: the hook reload failed: exit status 1.',
    'n1 continues alone: 2 changes are on n1 only.',
    'www.lan has moved to 10.0.0.2, because its first choice is down: the page of www.lan has the reasons. Alarm for 5 min',
    'The answer for a.lan, b.lan differs on n1: a path fails; see Nodes.\n\nExplain: a.lan, b.lan',
  ]);
  assert.doesNotMatch(await page.getByRole('main').innerText(), /\d{13}/);
  assert.equal(await link(problems, 'b.lan').getAttribute('href'), '#/explain/b.lan');
  assert.equal(await row(page, 'reload-dnsmasq').count(), 1);
  await link(problems, 'the page of www.lan').click();
  await page.getByRole('heading', { name: 'Failover', exact: true }).waitFor();
});

scenario('a problem has its remedy below it, and a button copies the command', async (test) => {
  const { page } = test;
  const command = "sudo router-hosts backup schedule '/mnt/<b>  nas'";
  await editStatus(test, (status) => {
    const problem = (fact, remedy) => ({ text: `${fact}: advice`, fact, degrades: true, remedy });
    status.alarms = [];
    status.problems = [
      problem('the daily backup has failed', { kind: 'run', command, node: 'n2', text: 'the directory must exist' }),
      problem('n3 is new', { kind: 'wait', command: null, node: null, text: null }),
    ];
  });
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
  await signIn(page, 'nodes');
  const problems = page.getByRole('list', { name: 'Problems' }).getByRole('listitem');
  await button(problems.first(), 'Copy').click();
  await sees(problems.first(), 'Copied');
  assert.equal(await page.evaluate(() => navigator.clipboard.readText()), command);
  assert.match(await problems.first().innerText(), /^The daily backup has failed\.\s+The directory must exist\.\s+Run on n2:/);
  await sees(problems.nth(1), 'It ends by itself.');
});

scenario('names have their letters also where the API has only punycode', async ({ page }) => {
  await api('PUT', '/failover/k%C3%BCche.move.lan', { addresses: [['127.0.0.35'], ['127.0.0.36']] });
  await signIn(page, 'failover/küche.move.lan');
  await act(page, 'küche.move.lan', 'End the failover, and keep the answer');
  await button(page, 'End the failover').click();
  await sees(page, 'küche.move.lan is an ordinary name now');
  await api('POST', '/records', { name: 'cook.move.lan', type: 'CNAME', data: 'küche.move.lan' });
  await open(page, 'history');
  await sees(page, 'Added cook.move.lan');
  assert.doesNotMatch(await page.getByRole('main').innerText(), /xn--/);
  await field(page, 'Search the history').fill('küch');
  await page.getByText('Added cook.move.lan').first().waitFor({ state: 'detached' });
  await sees(page, 'Added küche.move.lan');
  const names = ['größenänderung.lan', 'пример.испытание', '他们为什么不说中文.lan', 'a-ü-1.lan'];
  const others = ['xn--abc-.lan', 'xn--99999999999a.lan', 'xn--ls8h.lan', 'axn--kche-0ra.lan'];
  const texts = [...names.map(domainToASCII), ...others];
  assert.deepEqual(await page.evaluate(async (all) => all.map((await import('/format.js')).decoded), texts), [...names, ...others]);
});

scenario('a failover name warns before it enables an address, and before it ends at other sites', async ({ page }) => {
  const { names } = await api('PUT', '/failover/sites.move.lan', { addresses: [['127.0.0.31'], ['127.0.0.32']] });
  await api('PATCH', `/hosts/${names[0].candidates[1].id}`, { disabled: true });
  await api('PUT', '/failover/sites.move.lan', { addresses: [['127.0.0.33'], ['127.0.0.34']], site: 'cabin' });
  await signIn(page, 'failover/sites.move.lan');
  await button(page, 'Edit').click();
  await sees(page, 'Saving enables 127.0.0.32 again');
  await button(page, 'Cancel').click();
  await act(page, 'sites.move.lan', 'End the failover, and keep the answer');
  await sees(page.getByRole('dialog'), /also ends it at cabin/);
  await button(page, 'End everywhere').click();
  await sees(page, 'sites.move.lan is an ordinary name now');
});

scenario('a failover name asks before it weakens the list of another site', async ({ page }) => {
  const list = { addresses: [['192.0.2.41']], check: 'tcp:443' };
  await api('PUT', '/failover/weak.move.lan', { ...list, mode: 'autonomous' });
  await signIn(page, 'failover/weak.move.lan');
  await button(page, 'New failover name').click();
  await field(page, 'Name').fill('weak.move.lan');
  await field(page, 'Primary').fill('192.0.2.41');
  await page.getByText('Times and site').click();
  await field(page, 'Site').fill('cabin');
  await button(page, 'Save').click();
  const question = page.getByRole('dialog', { name: 'Make this change?' });
  await sees(question, /weak\.move\.lan loses a check and its autonomy, because it shares 192\.0\.2\.41 and its settings with another list\./);
  await screenshot(page, 'weaker list asks');
  assert.equal((await api('GET', '/failover/weak.move.lan')).names[0].autonomous, true);
  await question.press('Escape');
  // The question is for these values only.
  await field(page, 'Primary').fill('192.0.2.42');
  await button(page, 'Save').click();
  await page.getByRole('heading', { name: /weak\.move\.lan .* in cabin/ }).waitFor();

  await api('PUT', '/failover/weak.move.lan', { ...list, addresses: [['192.0.2.42']], site: 'cabin' });
  const cabin = async () => JSON.stringify((await api('GET', '/failover/weak.move.lan')).names.find((it) => it.site === 'cabin'));
  assert.match(await cabin(), /tcp:443/);
  await page.getByRole('link', { name: /^Elsewhere/ }).click();
  await sees(page, 'In cabin');
  await button(page, 'Edit').click();
  await field(page, 'Primary').fill('192.0.2.42');
  await field(page, 'Check').fill('');
  await field(page, 'When the primary recovers').selectOption('failback');
  await button(page, 'Save').click();
  await button(question, 'Change all the same').click();
  await page.getByRole('dialog', { name: 'Edit weak.move.lan' }).waitFor({ state: 'detached' });
  assert.doesNotMatch(await cabin(), /tcp:443/);
  await api('DELETE', '/failover/weak.move.lan');
});
