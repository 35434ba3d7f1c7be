// The browser tests. They need a test cluster, and Chromium in PATH:
//
//   router-hosts dev --chaos --run npm --prefix tests/web test [-- WORDS IN THE NAME OF A TEST]
//
// ROUTER_HOSTS_WEB_TESTS=all adds the slow tests and all combinations of width and colour scheme; `core` runs those of CI.
// ROUTER_HOSTS_WEB_SCREENSHOTS=DIR keeps a picture of each view, and of the page after a failure.
// ROUTER_HOSTS_REQUIRE_BROWSER_TESTS=1 makes a missing tool a failure.

import { existsSync } from 'node:fs';
import { chromiumPath } from './cluster.js';

const missing = [
  !chromiumPath && 'chromium is not in PATH',
  !existsSync(new URL('node_modules/playwright-core', import.meta.url)) && 'run `npm --prefix tests/web ci` first',
].filter(Boolean);

if (missing.length) {
  console.log(`not run: ${missing.join('; ')}`);
  process.exit(process.env.ROUTER_HOSTS_REQUIRE_BROWSER_TESTS ? 1 : 0);
}
if (!process.env.ROUTER_HOSTS_WEB) {
  console.error('there is no cluster: run `router-hosts dev --chaos --run npm --prefix tests/web test`');
  process.exit(2);
}

// The first file needs an empty cluster.
// No name moves in the first minute after a restart, and the first invitation adds an authority: hence this order.
const files = ['router-answers', 'access', 'names', 'rename', 'move', 'leases', 'answers', 'history', 'import', 'accidents', 'nodes', 'routers', 'checks', 'home', 'layout', 'setup', 'faults', 'invitation', 'forms', 'pair'];
// CI has time only for signing in, the edits of names, and saves that meet a fault.
const inCi = ['router-answers', 'access', 'names', 'rename', 'move', 'faults'];
const isCore = process.env.ROUTER_HOSTS_WEB_TESTS === 'core';
for (const file of isCore ? inCi : files) await import(`./${file}.test.js`);
await (await import('./browser.js')).runScenarios(process.argv.slice(2));
