// A router in the answers for a name, and after a save. The mock has one name, so the cluster must have no others yet.

import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { button, field, open, row, scenario, sees, signIn } from './browser.js';
import { addHost, api } from './cluster.js';
import { inspect } from './inspect.js';

/** A DNS server on loopback that answers each query for A with its `address`, and all others without data. @param {string} address */
async function mockRouter(address) {
  const socket = createSocket('udp4').unref();
  const router = { address, socket };
  socket.on('message', (query, sender) => {
    const end = query.indexOf(0, 12) + 5;
    const isA = query.readUInt16BE(end - 4) === 1;
    const header = [query[0], query[1], 0x85, 0x80, 0, 1, 0, Number(isA), 0, 0, 0, 0];
    const record = isA ? [0xc0, 12, 0, 1, 0, 1, 0, 0, 0, 0, 0, 4, ...router.address.split('.').map(Number)] : [];
    socket.send(Buffer.from([...header, ...query.subarray(12, end), ...record]), sender.port, sender.address);
  });
  await once(socket.bind(0, '127.0.0.82'), 'listening');
  return router;
}

scenario("a name shows the router's answer, and a save gets the router's tick only once it answers", async ({ page }) => {
  const router = await mockRouter('192.168.13.21');
  const { id } = await addHost('nas.tick.lan', router.address);
  const outside = await addHost('tv.other.lan', '192.168.13.30');
  await api('POST', '/routers', { name: 'gateway', kind: 'other', address: `127.0.0.82:${router.socket.address().port}`, domains: ['tick.lan'] });
  try {
    await signIn(page, `host/${id}`);
    await sees(row(page, 'gateway'), 'The router agrees');
    await sees(page, 'DNS works in part');
    await field(page, 'Address').fill('192.168.13.22');
    await button(page, 'Save').click();
    // The message stays while the pointer is on it.
    const message = page.locator('.toast');
    await message.hover();
    await sees(row(page, 'gateway'), '192.168.13.22');
    await sees(row(page, 'gateway'), '192.168.13.21');
    assert.equal(await message.getByTitle('gateway is up to date').count(), 0);

    router.address = '192.168.13.22';
    await message.getByTitle('gateway is up to date').waitFor();
    await sees(row(page, 'gateway'), 'The router agrees');
    assert.deepEqual(await inspect(page, 'answer of a router'), []);

    await open(page, `host/${outside.id}`);
    await sees(page.getByRole('heading', { level: 1 }), 'tv.other.lan');
    await field(page, 'Address').fill('192.168.13.31');
    await button(page, 'Save').click();
    await sees(page.getByRole('dialog'), 'gateway');
    await button(page, 'Change all the same').click();
    await message.getByTitle('gateway gets only the names in tick.lan').waitFor();
  } finally {
    await page.close();
    await api('DELETE', '/routers/gateway');
    await api('DELETE', `/hosts/${id}`);
    await api('DELETE', `/hosts/${outside.id}`);
    router.socket.close();
  }
});
