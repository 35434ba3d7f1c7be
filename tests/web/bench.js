// The figures of the page, as rows of Markdown. It needs an empty test cluster on Linux, and a quiet machine:
//
//   router-hosts dev --run npm --prefix tests/web run --silent bench [-- NUMBERS OF NAMES]
//
// Each time ends when the browser has drawn the frame with the result.

import { readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { field, launch, PROFILE, signIn } from './browser.js';
import { api, cli, members } from './cluster.js';

const RUNS = 9;
const IDLE_MS = 10_000;
const sizes = process.argv.length > 2 ? process.argv.slice(2).map(Number) : [2000, 100_000];

const median = (values) => values.toSorted((a, b) => a - b)[values.length >> 1];
const report = (what, result) => console.log(`| ${what} | ${result} |`);

async function time(what, measure) {
  const times = [];
  for (let run = 0; run < RUNS; run++) times.push(await measure(run));
  report(what, `${Math.round(median(times))} / ${Math.round(Math.max(...times))} ms`);
}

/** The resident memory of a node in KiB, after a restart with this configuration and some idle time. */
async function idleMemory(path, config) {
  writeFileSync(path, config);
  await cli('chaos', 'restart', 'n3');
  await pause(IDLE_MS);
  const { pid } = (await cli('chaos', 'status')).nodes.find((node) => node.name === 'n3');
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return ['VmRSS', 'RssAnon'].map((key) => Number(status.match(`${key}:\\s*(\\d+)`)[1]));
}

async function memory() {
  const path = `${process.env.ROUTER_HOSTS_DEV}/n3/config.toml`;
  const config = readFileSync(path, 'utf8');
  const without = config.replace(/^\[web\]\n(?:(?!\[).*\n?)*/m, '');
  if (without === config) throw new Error(`${path} has no table [web]`);
  const runs = [];
  while (runs.length < 3) runs.push([await idleMemory(path, without), await idleMemory(path, config)]);
  for (const [kind, name] of ['Resident', 'Anonymous'].entries()) {
    const mebibytes = [0, 1].map((side) => (median(runs.map((run) => run[side][kind])) / 1024).toFixed(2));
    report(`${name} memory of an idle node without / with \`[web]\``, `${mebibytes.join(' / ')} MiB`);
  }
}

/** Runs in the browser: defines `drawn`, which gives the time of the first frame for which a test holds. */
function defineDrawn() {
  window.drawn = (test) => new Promise((resolve) => {
    const look = () => (test(document.querySelector('.names tbody')?.textContent ?? '') ? setTimeout(() => resolve(Date.now())) : requestAnimationFrame(look));
    requestAnimationFrame(look);
  });
  window.usable = window.drawn((text) => text.includes('.lan')).then((at) => at - performance.timeOrigin);
}

/** Opens Names with an empty cache. Returns the page, the time until it has rows, and the bytes until it is live. */
async function firstView(browser, storageState) {
  const context = await browser.newContext({ ...PROFILE, storageState });
  await context.addInitScript(defineDrawn);
  const page = await context.newPage();
  await page.goto(process.env.ROUTER_HOSTS_WEB);
  const usable = await page.evaluate(() => window.usable);
  await page.getByRole('link', { name: /^Cluster: (?!Connecting)/ }).waitFor();
  const bytes = await page.evaluate(() => performance.getEntries().reduce((sum, entry) => sum + (entry.transferSize ?? 0), 0));
  return { page, usable, bytes };
}

async function names(browser, storageState, size) {
  const lines = Array.from({ length: size }, (_, n) => `10.${n >> 16}.${(n >> 8) & 255}.${n & 255} device-${n}.floor${n % 7}.lan # room ${n % 90}\n`);
  await api('POST', '/import?exact=true&wait=published', lines.join(''));
  const label = `${size.toLocaleString('en')} names`;
  await time(`${label}: first view with an empty cache, until it has rows`, async () => {
    const { page, usable } = await firstView(browser, storageState);
    await page.context().close();
    return usable;
  });
  const { page, bytes } = await firstView(browser, storageState);
  report(`${label}: transferred for the first view`, `${Math.ceil(bytes / 1024)} KiB`);
  await time(`${label}: search`, (run) => page.evaluate(async (wanted) => {
    const [input, began] = [document.querySelector('[type=search]'), Date.now()];
    input.value = wanted;
    input.dispatchEvent(new Event('input'));
    return (await window.drawn((text) => text.startsWith(wanted))) - began;
  }, `device-${size - 1 - 97 * run}.`));

  await field(page, 'Search names').fill('');
  const other = (await cli('cluster', 'status')).nodes.at(-1).web_url;
  await time(`${label}: from sending a change to another node, on a new connection, until it is shown`, async (run) => {
    const comment = `change ${size} ${run}`;
    await pause(1000);
    const shown = page.evaluate((wanted) => window.drawn((text) => text.includes(wanted)), comment);
    const began = Date.now();
    await api('PATCH', '/hosts/device-1.floor1.lan', { comment }, other);
    return (await shown) - began;
  });
  await page.context().close();
}

console.log(`| What | Result; times are the median / maximum of ${RUNS} runs |\n|---|---|`);
await memory();
await members();
const browser = await launch();
try {
  const page = await browser.newPage(PROFILE);
  await signIn(page);
  const storageState = await page.context().storageState();
  await page.close();
  for (const size of sizes) await names(browser, storageState, size);
} finally {
  await browser.close();
}
