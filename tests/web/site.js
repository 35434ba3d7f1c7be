// Tests the site of the manual in Chromium, after `mkdocs build`: the search works, and nothing comes from another host.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { launch, PROFILE } from './browser.js';

const SITE = fileURLToPath(new URL('../../target/site', import.meta.url));

/** @type {Record<string, string>} */
const TYPES = { '.html': 'text/html', '.css': 'text/css', '.js': 'text/javascript' };

/** Search terms, each with a page that must be among the results. */
const SEARCHES = {
  RAM: 'start/requirements/',
  nebula: 'guides/sync-tools/',
  idle_timeout: 'reference/configuration/',
  NODE_SILENT: 'reference/problems/',
};

/** Questions of readers, each with the page or section that answers it. The first three results must show it. */
const QUESTIONS = {
  'wildcard reverse proxy': 'use/records/#a-wildcard-for-a-reverse-proxy',
  'forgotten password': 'operate/users/',
  'change IP address of a node': 'operate/nodes/#change-the-ip-address-of-a-node',
  uninstall: 'start/install/',
  ports: 'start/requirements/#ports',
  'SD card': 'start/requirements/#wear-of-an-sd-card',
  logs: 'operate/service/',
  'restore a deleted host': 'use/history/#restore-a-deleted-host',
  VLAN: 'operate/resolvers/#devices-in-another-vlan',
  'name does not resolve': 'operate/troubleshooting/#a-name-does-not-resolve',
  'power outage': 'operate/troubleshooting/#after-a-power-outage',
  'update Pi-hole': 'operate/upgrade/#update-pi-hole',
  'certificate expired': 'operate/troubleshooting/#a-certificate-has-expired',
  'split DNS': 'operate/resolvers/#split-dns',
  Tailscale: 'operate/resolvers/#names-over-tailscale',
  Proxmox: 'start/requirements/#proxmox-synology-and-other-nas-systems',
  Synology: 'start/requirements/#proxmox-synology-and-other-nas-systems',
};

/** Searches, and waits for the results. Those of the previous search are removed first. */
async function search(page, words) {
  const field = page.getByRole('textbox', { name: 'Search' });
  for (const [text, outcome] of [['', 'Type to start searching'], [words, 'matching document']]) {
    await field.fill(text);
    // The search starts when a key is released.
    await field.press('End');
    await page.locator('.md-search-result__meta').getByText(outcome).waitFor();
  }
}

/** @type {import('node:http').RequestListener} */
function serve(request, response) {
  const { pathname } = new URL(request.url, 'http://localhost');
  const file = join(SITE, pathname.replace(/\/$/, '/index.html'));
  if (!existsSync(file)) {
    response.writeHead(404).end();
    return;
  }
  response.writeHead(200, {
    'Content-Type': TYPES[extname(file)] ?? 'application/octet-stream',
    // Chromium blocks each request to another host, and logs an error.
    'Content-Security-Policy': "default-src 'self' 'unsafe-inline' data:",
  });
  response.end(readFileSync(file));
}

for (const name of readdirSync(SITE, { recursive: true }).filter((name) => name.endsWith('.html'))) {
  const external = readFileSync(join(SITE, name), 'utf8').match(/<(?:link [^>]*href|\w+ [^>]*src)="(?:https?:)?\/\/[^"]*/);
  assert(!external, `${name} loads from another host: ${external}`);
}

const server = createServer(serve).listen(0, '127.0.0.1');
await once(server, 'listening');
const browser = await launch();
try {
  const page = await browser.newPage(PROFILE);
  page.setDefaultTimeout(120_000);
  const errors = [];
  page.on('pageerror', (error) => errors.push(error.message));
  page.on('console', (message) => message.type() === 'error' && errors.push(message.text()));

  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  await page.getByRole('textbox', { name: 'Search' }).click();
  await page.getByText('Type to start searching').waitFor();
  for (const [term, path] of Object.entries(SEARCHES)) {
    await search(page, term);
    await page.locator(`.md-search-result__link[href*="${path}"][href*="h=${term.toLowerCase()}"]`).first().waitFor();
    console.log(`"${term}" finds ${path}`);
  }

  const unanswered = {};
  for (const [question, section] of Object.entries(QUESTIONS)) {
    await search(page, question);
    const links = page.locator('.md-search-result__item:nth-child(-n+3) > .md-search-result__link');
    const shown = await links.evaluateAll((all) => all.map((link) => link.pathname.slice(1) + link.hash));
    if (shown.includes(section)) console.log(`"${question}" finds ${section}`);
    else unanswered[question] = shown;
  }
  assert.deepEqual(unanswered, {});
  assert.deepEqual(errors, []);
} finally {
  await browser.close();
  server.close();
}
