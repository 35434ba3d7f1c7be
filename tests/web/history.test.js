// History: undo with its preview, snapshots and edit sessions.

import assert from 'node:assert/strict';
import { button, field, link, open, scenario, screenshot, sees, signIn } from './browser.js';
import { addHost, api, cli, hostsNamed } from './cluster.js';

scenario('an undo shows what it would do, and leaves later changes alone', async ({ page }) => {
  const { id } = await addHost('wiki.undo.lan', '10.4.0.1');
  const edits = [{ update: { id, ip_address: '10.4.0.2' } }, { add: { hostname: 'git.undo.lan', ip_address: '10.4.0.3' } }];
  const { revision } = await api('POST', '/edits', { edits });
  await signIn(page, `history/${revision}`);
  await sees(page, 'wiki.undo.lan changes back: 10.4.0.2 → 10.4.0.1');

  await api('PATCH', `/hosts/${id}`, { ip_address: '10.4.0.4' });
  await sees(page, /wiki\.undo\.lan stays as it is: dev changed it/);
  await button(page, 'Undo 1 of 2').click();
  await sees(page, 'Change undone');
  assert.deepEqual(await hostsNamed('git.undo.lan'), []);
  assert.equal((await hostsNamed('wiki.undo.lan'))[0].ip_address, '10.4.0.4');
});

scenario('a snapshot is compared and rolled back, and an edit session is ended', async ({ page }) => {
  const { session_id } = await cli('session', 'start');
  await signIn(page, 'history');
  await button(page, 'End it').click();
  await button(page, 'End the session').click();
  await sees(page, 'Edit session ended');
  assert(!(await cli('session', 'list')).some((session) => session.session_id === session_id));

  await button(page, 'New snapshot').click();
  await field(page, 'Name').fill('before');
  await button(page, 'Save').click();
  await sees(page, 'No difference.');
  await addHost('later.undo.lan', '10.4.1.1');
  await sees(page, 'It deletes 1 host.');
  await button(page, 'Roll back').click();
  await sees(page, 'No difference.');
  assert.deepEqual(await hostsNamed('later.undo.lan'), []);
});

scenario('an admin downloads a backup that the command line verifies', async ({ page }) => {
  const { revision } = await api('POST', '/snapshots', { name: 'in the backup' });
  await signIn(page, 'history');
  const [download] = await Promise.all([page.waitForEvent('download'), link(page, 'Download a backup').click()]);
  const verified = await cli('backup', 'verify', await download.path());
  assert(verified.revision >= revision && verified.snapshots > 0);
  assert(download.suggestedFilename().startsWith(`router-hosts-${verified.cluster_id}-${verified.revision}-`));
});

scenario('the history hides the entries of the cluster until they are asked for', async ({ page }) => {
  const { revision } = await api('POST', '/snapshots', { name: 'by a user' });
  await page.route('**/api/v1/changes?limit=*', async (route) => {
    const [last] = await api('GET', `/changes?limit=1&before=${revision + 1}`);
    const own = { ...last, revision: revision + 1, changed_by: 'node:11', action: 'remember machine', object: 'machine attic (node 11)', machine: 'attic' };
    await route.fulfill({ json: [last, own, { ...own, revision: revision + 2, action: 'expire', object: undefined, machine: undefined, hosts: 4000 }] });
  });
  await signIn(page, 'history');
  const entries = page.locator('.changes b');
  const choice = field(page, 'Show the cluster’s own entries (1)');
  await choice.waitFor();
  const usual = await entries.allInnerTexts();
  assert.match(usual.join(), /^Expired: 4,000 hosts,Created [^,]*by a user[^,]*$/);
  await choice.check();
  await sees(entries, 'Saved the settings of attic');
  await choice.uncheck();
  await entries.nth(2).waitFor({ state: 'detached' });
  await field(page, 'Search the history').fill('attic');
  await sees(entries, 'Saved the settings of attic');
});

scenario('the history opens on the newest change, finds a former name, and swaps no snapshot', async ({ page, allow }) => {
  allow(/status of 404.*diff/);
  await addHost('cam.former.lan', '10.4.2.1');
  await signIn(page, 'history');
  await sees(field(page, 'The change'), 'Added cam.former.lan');
  await link(page, 'Names').click();
  await api('PATCH', '/hosts/cam.former.lan', { hostname: 'door.former.lan' });
  const { snapshot_id } = await api('POST', '/snapshots', { name: 'short-lived' });
  await link(page, 'History').click();
  await sees(field(page, 'The change'), /Created .*short-lived/);
  await field(page, 'Search the history').fill('cam.former');
  await sees(field(page, 'The change'), 'Changed door.former.lan');

  await field(page, 'Search the history').fill('');
  await open(page, `snapshots/${snapshot_id}`);
  await sees(page, 'No difference.');
  await api('DELETE', `/snapshots/${snapshot_id}`);
  await sees(page, 'This snapshot no longer exists');
  await screenshot(page, 'deleted snapshot');
});
