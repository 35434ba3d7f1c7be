// Signing in, accounts, tokens, and what each role sees.

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { act, button, errorAt, field, link, open, prepareMocks, row, scenario, sees, signIn, typeNewName } from './browser.js';
import { addHost, api, cli, fetchText, until } from './cluster.js';

const PASSWORD = 'correct horse battery';

/** Returns a function that waits until the page has all that it reads. A read that a sign-out overtakes would get a 401. */
function watchReads(page) {
  const pending = new Set();
  page.on('request', (request) => request.resourceType() === 'fetch' && pending.add(request));
  page.on('response', (response) => pending.delete(response.request()));
  return async () => {
    await page.getByRole('link', { name: /^Cluster: (?!Connecting)/ }).waitFor();
    await page.locator('.loading').first().waitFor({ state: 'detached' });
    await until('all reads have their answers', () => pending.size === 0);
  };
}

scenario('a link signs in once, also after a preview has fetched it', async ({ page, allow }) => {
  const { url } = await cli('web');
  assert.equal((await fetchText(url)).status, 200);
  const untilLoaded = watchReads(page);
  await page.goto(url);
  await page.getByRole('heading', { name: 'Names', exact: true }).waitFor();
  assert.doesNotMatch(page.url(), /login/);

  await link(page, 'Access').click();
  await sees(page, 'Who may see and change names');
  await untilLoaded();
  await button(page.getByRole('main'), 'Sign out').click();
  await button(page, 'Sign in').waitFor();
  allow(/status of 401.*login/);
  await page.goto(url);
  await sees(page.getByRole('alert'), /link was used/);
});

scenario('a new account chooses a password, signs in, and gets the controls of its role', async ({ page, allow }) => {
  await addHost('seen.access.lan', '10.1.0.1');
  await prepareMocks(page);
  await signIn(page, 'access');
  await button(page, 'New account').click();
  await field(page, 'Name').fill('guest');
  await field(page, 'Role').selectOption('admin');
  await sees(page, /obtain the CA key/);
  await field(page, 'Role').selectOption('viewer');
  await button(page, 'Save').click();
  const url = await page.locator('.secret code').innerText();
  await page.getByRole('img', { name: /QR code/ }).locator('path[d^=M]').waitFor();

  allow(/status of 40[01].*login/);
  await page.goto(url);
  await field(page, 'Password').fill('short');
  await button(page, 'Sign in').click();
  assert.match(await errorAt(page, 'Password'), /12/);
  await field(page, 'Password').fill(PASSWORD);
  const untilLoaded = watchReads(page);
  await button(page, 'Sign in').click();
  await row(page, 'seen.access.lan').waitFor();
  await untilLoaded();
  await page.getByRole('button', { name: /^guest/ }).click();
  await button(page, 'Sign out').click();

  await field(page, 'Name').fill('guest');
  await field(page, 'Password').fill('not the password');
  await button(page, 'Sign in').click();
  assert.match(await errorAt(page, 'Password'), /wrong/i);
  await field(page, 'Password').fill(PASSWORD);
  await button(page, 'Sign in').click();
  await row(page, 'seen.access.lan').waitFor();
  const changing = page.getByRole('main').getByRole('button', { name: /New|Add|Undo|Transfer|Select|Invite|Actions for .*lan/ });
  for (const [view, text] of [['names', 'seen.access.lan'], ['nodes', 'Leader'], ['setup', 'If this fails'], ['history', /^Today at/], ['access', 'You are guest']]) {
    await open(page, view);
    await sees(page.getByRole('main'), text);
    assert.deepEqual(await changing.allInnerTexts(), [], view);
  }

  allow(/status of 403.*password/);
  await button(page, 'Change password').click();
  await field(page, 'Current password').fill('not the password');
  await field(page, 'New password').fill(`${PASSWORD} staple`);
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Current password'), /wrong/i);
  await field(page, 'Current password').fill(PASSWORD);
  // The old session's stream ends before the page has the answer with the new cookie.
  const isStream = (request) => request.url().endsWith('/events');
  const ended = Promise.race(['requestfinished', 'requestfailed'].map((event) => new Promise((resolve) => page.on(event, (request) => isStream(request) && resolve()))));
  await page.route('**/password', async (route) => {
    const request = route.request();
    const cookie = (await page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join('; ');
    const answer = await fetchText(request.url(), { method: 'PUT', headers: { cookie, 'content-type': 'application/json' }, body: request.postData() });
    await ended;
    await sees(page, 'Waiting for the cluster');
    await route.fulfill({ status: answer.status, json: JSON.parse(answer.text), headers: { 'set-cookie': answer.headers['set-cookie'][0] } });
  });
  await button(page, 'Save').click();
  await sees(page, 'Password changed');

  // The stream ends with the role, and the page asks again who it is.
  allow(/status of 401/);
  await open(page, 'names');
  await api('PATCH', '/users/guest', { role: 'editor' });
  await button(page, 'New name').waitFor();

  // The role changes between the answer to that question and the new stream.
  await page.route('**/events', async (route) => {
    await api('PATCH', '/users/guest', { role: 'viewer' });
    await route.continue();
  }, { times: 1 });
  await api('PATCH', '/users/guest', { role: 'admin' });
  await button(page, 'New name').waitFor({ state: 'detached' });
  await api('DELETE', '/users/guest');
  await button(page, 'Sign in').waitFor();
});

scenario('the only admin account gets a warning before its end, and the history finds it in any case', async ({ page }) => {
  const { url } = await api('POST', '/users', { name: 'Ada', role: 'admin' });
  await page.goto(url);
  await field(page, 'Password').fill(PASSWORD);
  await button(page, 'Sign in').click();
  await typeNewName(page, 'by.access.lan', '10.1.0.2');
  await button(page, 'Save').click();
  await sees(page, 'by.access.lan saved');
  await open(page, 'history');
  await addHost('other.access.lan', '10.1.0.3');
  await sees(page, 'Added other.access.lan');
  await field(page, 'Search the history').fill('Ada');
  await page.locator('.changes').getByText('Added other.access.lan').waitFor({ state: 'detached' });
  await sees(page.locator('.changes'), 'Added by.access.lan');
  await open(page, 'access');
  await act(page, 'Ada', 'Change role');
  await field(page, 'Role').selectOption('viewer');
  await sees(page, 'Ada is the only admin account');
  await button(page, 'Cancel').click();
  await act(page, 'Ada', 'Remove');
  await sees(page, 'Ada is the only admin account');
});

scenario('a token is shown once, works, and ends when it is revoked', async ({ page, allow }) => {
  await signIn(page, 'access');
  await button(page, 'New token').click();
  await field(page, 'Name').fill('deploy');
  await button(page, 'Save').click();
  const headers = { Authorization: `Bearer ${await page.locator('.secret code').innerText()}` };
  const status = async () => (await fetchText(`${process.env.ROUTER_HOSTS_WEB}/api/v1/hosts?limit=1`, { headers })).status;
  assert.equal(await status(), 200);
  await button(page, 'Done').click();

  await act(page, 'deploy', 'Change role');
  await field(page, 'Role').selectOption('viewer');
  await button(page, 'Save').click();
  await sees(row(page, 'deploy'), 'Viewer');
  await act(page, 'deploy', 'Revoke');
  await button(page.getByRole('dialog'), 'Revoke').click();
  await sees(page, 'deploy revoked');
  await row(page, 'deploy').waitFor({ state: 'detached' });
  assert.equal(await status(), 401);

  allow(/status of 400.*tokens/);
  await button(page, 'New token').click();
  await field(page, 'Name').fill('limited');
  await field(page, 'Domain').fill('*.ci.lan');
  await button(page, 'Save').click();
  assert.match(await errorAt(page, 'Domain'), /did you mean ci\.lan\?/);
  await field(page, 'Domain').fill('ci.lan');
  await button(page, 'Save').click();
  await page.getByRole('heading', { name: 'The token limited' }).waitFor();
  await page.keyboard.press('Escape');
  await button(page, 'Actions for limited').click();
  await button(page, 'Revoke').waitFor();
  assert.equal(await button(page, 'Change role').count(), 0);
});

scenario('the curl example of the manual adds a name, which an open page shows', async ({ page }) => {
  await signIn(page);
  const [, script] = /```sh\n(curl.*?)```/s.exec(readFileSync(new URL('../../docs/use/web-ui.md', import.meta.url), 'utf8'));
  assert.match(execFileSync('sh', ['-ec', script], { encoding: 'utf8' }), /\[\s*\{[^\]]*scanner\.lan/);
  await sees(row(page, 'scanner.lan'), '10.0.0.23');
});
