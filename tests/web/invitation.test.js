// Invitations of new nodes.

import assert from 'node:assert/strict';
import { button, field, row, scenario, signIn } from './browser.js';
import { cli } from './cluster.js';

scenario('an invitation is shown with its QR code, and is cancelled', async ({ page }) => {
  const invited = async () => (await cli('cert', 'list')).invitations.map(({ name }) => name);
  await signIn(page, 'nodes');
  await button(page, 'Add node').click();
  await field(page, 'Name').fill('garage');
  await button(page, 'Create the invitation').click();
  assert.match(await page.locator('.secret code').innerText(), /^router-hosts cluster join \S+$/);
  await page.getByRole('img', { name: /QR code/ }).locator('path[d^=M]').waitFor();
  assert.deepEqual(await invited(), ['garage']);
  await button(page, 'Done').click();
  await button(page, 'Cancel the invitation of garage').click();
  await row(page, 'garage').waitFor({ state: 'detached' });
  assert.deepEqual(await invited(), []);
});
