// A home as its user sees it: whether DNS works, who answers, and what is wrong. A test cluster has no virtual address, so the status is edited.

import assert from 'node:assert/strict';
import { button, editStatus, open, row, scenario, screenshot, sees, signIn } from './browser.js';
import { api, failoverTargets, untilProbed } from './cluster.js';
import { inspect } from './inspect.js';

const ADDRESS = '192.168.1.53';
const ROUTER = { name: 'gateway', address: '192.168.1.1', kind: 'openwrt', site: null, domains: [], node: 'n1', state: 'right', summary: 'right', detail: null, seconds: 300 };

const asked = (address, kind, machine, more) => ({ address, kind, machine, state: 'works', standbys: [], ipv6: null, site: null, ...more });
const problem = (fact, more) => ({ text: fact, fact, degrades: true, ...more });

/** n1 leads and stands by, n2 holds the address, and n3 is not proven. */
function healthy(status) {
  status.nodes.forEach((node, index) => Object.assign(node, {
    role: index ? 'voter' : 'leader', address: `192.168.1.${11 + index}:50051`, resolver: { state: 'right', summary: 'right', problem: null }, leases: undefined,
    vips: [{ address: ADDRESS, interface: 'eth0', cause: null, state: index === 1 ? 'holds' : 'standby', proven: index < 2 }],
  }));
  const machines = status.nodes.map(({ name }, index) => ({ name, holds: index === 1, state: index < 2 ? 'works' : 'unknown' }));
  const addresses = [asked(ADDRESS, 'virtual', 'n2', { standbys: ['n1'], machines, ipv6: 'fd00::53' }), asked(ROUTER.address, 'router', ROUTER.name)];
  Object.assign(status, {
    verdict: 'healthy', problems: [], alarms: [], routers: [ROUTER], dns: { state: 'works', summary: `DNS works at ${ADDRESS}: n2 answers.`, addresses },
    machines: status.nodes.map(({ id }) => ({ node: id, checks_resolver: true, addresses: [{ address: ADDRESS }] })),
  });
}

/** n2 is dead, and n1 has taken the address, unless the address `isLost`. */
function deadHolder(status, isLost) {
  healthy(status);
  const [first, dead] = status.nodes;
  Object.assign(dead, { reachable: false, problem: 'connection refused', silent_since: new Date().setHours(0, 5), vips: [], resolver: undefined });
  Object.assign(first.vips[0], isLost ? { state: 'stopped', cause: 'keepalived is stopped' } : { state: 'holds' });
  Object.assign(status.dns.addresses[0], { standbys: [] }, isLost ? { machine: null, state: 'fails' } : { machine: 'n1' });
  Object.assign(status.dns.addresses[0].machines[0], isLost ? { state: 'fails' } : { holds: true });
  Object.assign(status.dns, isLost ? { state: 'fails', summary: `DNS fails at ${ADDRESS}: no machine holds it.` } : { summary: `DNS works at ${ADDRESS}: n1 answers.` });
  const remedy = { kind: 'by_hand', command: null, node: null, text: 'check its power and its network' };
  Object.assign(status, { verdict: 'degraded', spare_voters: 0, problems: [problem('n2 has been unreachable for 2 min', { remedy })] });
}

function oneMachine(status) {
  healthy(status);
  const [node] = status.nodes;
  const dns = { state: 'works', summary: 'DNS works at 192.168.1.11: n1 answers.', addresses: [asked('192.168.1.11', 'machine', 'n1')] };
  Object.assign(status, { nodes: [{ ...node, vips: [] }], routers: [], spare_voters: 0, dns });
}

const dnsLine = (page) => page.getByRole('status', { name: 'DNS' });

/** The label and the name of each part below the devices. */
const parts = (page) => page.getByRole('list', { name: 'Machines and routers' }).locator('.link, h2').allInnerTexts();

scenario('the picture begins at the devices, and follows the address', async (test) => {
  const { page } = test;
  let edit = healthy;
  await editStatus(test, (status) => edit(status));
  await signIn(page, 'nodes');
  const devices = page.getByRole('article').first();
  await sees(devices, 'n2 answers');
  assert.match(await devices.innerText(), /^Your devices\s+192\.168\.1\.53\s+fd00::53\s+n2 answers\s+192\.168\.1\.1\s+gateway answers$/);
  assert.deepEqual(await parts(page), [`Holds ${ADDRESS}`, 'n2', 'Stands by', 'n1', 'Stands by, not proven', 'n3', 'Router at 192.168.1.1', 'gateway']);
  await sees(page.getByRole('article', { name: 'n1' }), 'Leader');
  await sees(page.getByRole('link', { name: /^Cluster/ }), /n2\s*holds DNS/);
  const problems = await inspect(page, 'healthy home');

  edit = (status) => deadHolder(status, false);
  await sees(devices, 'n1 answers');
  assert.deepEqual((await parts(page)).slice(0, 6), [`Holds ${ADDRESS}`, 'n1', 'Stands by, not proven', 'n3', 'No answer since 00:05', 'n2']);
  await button(page, 'Replace n2').waitFor();
  problems.push(...(await inspect(page, 'dead holder')));

  edit = (status) => deadHolder(status, true);
  await sees(devices, 'Fails');
  assert.deepEqual((await parts(page)).slice(2, 4), ['Cannot take over', 'n1']);
  problems.push(...(await inspect(page, 'lost address')));

  edit = (status) => (healthy(status), (status.dns.addresses[0].machines[2].holds = true));
  await sees(page, `Also holds ${ADDRESS}`);

  edit = oneMachine;
  await sees(devices, '192.168.1.11');
  assert.deepEqual(await parts(page), ['Asked at 192.168.1.11', 'n1']);
  assert.deepEqual([...problems, ...(await inspect(page, 'one machine'))], []);
});

scenario('one line above every view says whether DNS works, and claims nothing without the node', async (test) => {
  const { page, allow } = test;
  await signIn(page);
  // The test cluster has no resolver.
  await dnsLine(page).and(page.locator('.info')).waitFor();
  assert.doesNotMatch(await dnsLine(page).innerText(), /^Asking/);
  await editStatus(test, (status) => deadHolder(status, true));
  await page.reload();
  for (const view of ['Names', 'Failover', 'Nodes', 'Setup', 'History', 'Access']) {
    await open(page, view.toLowerCase());
    await page.getByRole('heading', { name: view, level: 1 }).waitFor();
    await sees(dnsLine(page).and(page.locator('.bad')), `DNS fails at ${ADDRESS}`);
  }
  await open(page, 'nodes');
  allow(/net::ERR_/);
  await page.route('**/api/v1/**', (route) => route.abort());
  await sees(dnsLine(page), 'Without n1, the web UI cannot tell whether DNS works');
});

scenario('what follows from a problem is below it, and many moved names are one line that opens', async (test) => {
  const { page } = test;
  const moved = Array.from({ length: 13 }, (_, n) => problem(`app${n}.lan has moved to 192.168.1.9`, { degrades: false, alarm: `moved ${n}` }));
  await editStatus(test, (status) => {
    healthy(status);
    status.nodes[2].resolver = { state: 'wrong', summary: 'wrong', path: 'resolver', problem: 'accepts no TCP connection' };
    status.problems = [
      problem('13 names have moved', { degrades: false, members: moved }),
      problem(`n3 cannot take ${ADDRESS}`, { follows: 2, alarm: 'vip', remedy: { kind: 'run', command: 'router-hosts vip list' } }),
      problem('dnsmasq is stopped on n3', { remedy: { kind: 'run', command: 'sudo systemctl start dnsmasq', node: 'n3', text: null } }),
      problem('the hook `reload-dnsmasq` fails on n3', { follows: 2, alarm: 'hook' }),
    ];
    status.alarms = [...moved, ...status.problems].filter((it) => it.alarm).map(({ alarm, text }) => ({ id: alarm, kind: 'OTHER', text, since: null }));
  });
  await signIn(page, 'nodes');
  const lines = page.getByRole('list', { name: 'Problems' }).locator('> li');
  await sees(lines.first(), 'dnsmasq is stopped on n3');
  assert.equal(await lines.count(), 2);
  assert.deepEqual(await lines.locator('.secret code').allInnerTexts(), ['sudo systemctl start dnsmasq']);
  await page.getByText('As a result: 2 more problems').click();
  const effects = lines.first().getByRole('list', { name: 'As a result' }).getByRole('listitem');
  assert.deepEqual(await effects.allInnerTexts(), [`n3 cannot take ${ADDRESS}.`, 'The hook reload-dnsmasq fails on n3.']);
  assert.equal((await lines.last().innerText()).trim(), '13 names have moved.');
  await sees(page.getByRole('article', { name: 'n3' }), /No answer\s*The resolver accepts no TCP connection/);
  const problems = await inspect(page, 'one cause');
  await page.getByText('13 names have moved').click();
  await sees(lines.last(), 'app12.lan has moved');
  assert.equal(await lines.last().getByRole('listitem').count(), 13);
  assert.deepEqual([...problems, ...(await inspect(page, 'moved names'))], []);
});

scenario('the names that a dead server moves are one line', async ({ page }) => {
  const { addresses, port, servers } = await failoverTargets(41);
  const names = ['a', 'b', 'c', 'd', 'e'].map((label) => `${label}.many.lan`);
  for (const name of names) await api('PUT', `/failover/${name}`, { addresses: addresses.map((it) => [it]), check: `tcp:${port}`, interval_ms: 500 });
  await untilProbed(names[4]);
  await signIn(page, 'nodes');
  servers[0].close();
  const problems = page.getByRole('list', { name: 'Problems' });
  await problems.getByRole('listitem').filter({ hasText: `${addresses[0]} is down`, has: page.getByText(/names have moved/) }).getByText(/^As a result/).click();
  await sees(problems.locator('summary'), /names have moved/);
  assert.doesNotMatch(await problems.innerText(), /many\.lan has moved/);
  await screenshot(page, 'dead server');
  await problems.getByText(/names have moved/).click();
  await sees(problems, 'e.many.lan has moved');
  for (const name of names) await api('DELETE', `/failover/${name}`);
});

scenario('a setup with nothing to do has no red mark, and no list of dangers', async (test) => {
  const { page } = test;
  const cost = (part, name, backups, atRouter) => ({
    part, name, is_down: false, changes: 'continues', failover: null, backups,
    dns: [{ address: ADDRESS, site: null, outcome: 'continues' }, { address: ROUTER.address, site: null, outcome: atRouter }],
  });
  const failures = [cost('node', 'n1', 'ends', 'continues'), cost('node', 'n2', 'continues', 'continues'), cost('router', 'gateway', 'continues', 'ends')];
  await page.route('**/api/v1/doctor', (route) => route.fulfill({ json: { danger: null, todo: [], failures } }));
  await editStatus(test, healthy);
  await page.setViewportSize({ width: 390, height: 844 });
  await signIn(page, 'setup');
  await sees(row(page, 'n1'), /^End$/);
  await sees(row(page, 'Router gateway'), /^Ends$/);
  assert.equal(await page.locator('main :is(.bad, .warn)').count(), 0);
  assert.equal(await page.getByRole('heading', { level: 2 }).first().innerText(), 'If this fails');
  assert.deepEqual(await inspect(page, 'finished setup'), []);
});

scenario('the first view transfers at most 115 KiB', async ({ page }) => {
  await signIn(page);
  const session = await page.context().newCDPSession(page);
  await session.send('Network.clearBrowserCache');
  await page.reload();
  await page.getByRole('link', { name: /^Cluster: (?!Connecting)/ }).waitFor();
  await page.locator('.loading').waitFor({ state: 'detached' });
  const bytes = await page.evaluate(() => performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0));
  assert(bytes > 50 * 1024 && bytes <= 115 * 1024, `${bytes} bytes`);
});

scenario('the banner is one line at each width, and leads to its problem', async (test) => {
  const { page } = test;
  let summary = 'DNS works in part: the router 192.168.1.1 gives wrong answers for camera.lan and cloud.example.com.';
  await editStatus(test, (status) => {
    healthy(status);
    status.verdict = 'degraded';
    status.problems = [problem('the hook `notify` fails on n3'), problem('the router 192.168.1.1 answers camera.lan with an old address')];
    Object.assign(status.dns, { state: 'impaired', summary, line: summary, problem: 1 });
  });
  await signIn(page);
  for (const width of [1280, 390]) {
    await page.setViewportSize({ width, height: 800 });
    await open(page, 'names');
    await sees(dnsLine(page), 'DNS works in part');
    assert((await dnsLine(page).boundingBox()).height < 45);
    await dnsLine(page).click();
    await sees(page.locator('li:focus'), 'answers camera.lan with an old address');
  }
  // The problem keeps the focus when the next status is shown.
  summary = 'DNS works in part: the router 192.168.1.1 gives wrong answers for camera.lan, cloud.example.com and nas.lan.';
  await sees(dnsLine(page), 'nas.lan');
  assert.equal(await page.locator('li:focus').count(), 1);
  assert.deepEqual(await inspect(page, 'banner'), []);
});
