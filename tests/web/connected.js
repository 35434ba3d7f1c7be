// The page of a node with a connected dnsmasq. A system test runs this in the network of that machine:
//
//   node connected.js SIGN-IN-LINK MAC
//
// It leaves printer.lan reserved at 192.168.1.20.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { button, field, launch, link, open, PROFILE, screenshot, sees, typeNewName } from './browser.js';
import { until } from './cluster.js';

const [signInLink, mac] = process.argv.slice(2);
const browser = await launch();
const page = await (await browser.newContext(PROFILE)).newPage();

/** Waits until dnsmasq gives this address, and the page of the name says so. */
async function untilAnswered(address) {
  await until(`dnsmasq answers ${address}`, async () => (await promisify(execFile)('dig', ['@127.0.0.1', '+short', 'printer.lan'])).stdout === `${address}\n`);
  await sees(page.locator('td[data-label=Resolver]'), address);
  await sees(page, 'The resolver agrees');
}

async function openPrinter() {
  await open(page, 'names');
  await link(page, 'printer.lan').click();
}

async function readdress(address) {
  await field(page, 'Address').fill(address);
  await button(page, 'Save').click();
  await untilAnswered(address);
}

try {
  await page.goto(signInLink);
  await typeNewName(page, 'printer.lan', '192.168.1.20');
  await field(page, 'MAC address').fill(mac);
  await button(page, 'Save').click();
  await openPrinter();
  await untilAnswered('192.168.1.20');
  await page.locator('.reservation').getByRole('row', { name: /^attic/ }).locator('.ok').waitFor();
  await screenshot(page, 'reservation at a connected dnsmasq');

  await readdress('192.168.1.21');
  await button(page, 'Undo').click();
  await untilAnswered('192.168.1.20');

  await open(page, 'history');
  await button(page, 'New snapshot').click();
  await field(page, 'Name').fill('reserved');
  await button(page, 'Save').click();
  await sees(page, 'No difference.');
  await openPrinter();
  await readdress('192.168.1.22');
  await open(page, 'snapshots');
  await button(page, 'Roll back').click();
  await sees(page, 'Rolled back to');
  await openPrinter();
  await untilAnswered('192.168.1.20');
} finally {
  await screenshot(page, 'end of the connected page');
  await browser.close();
}
