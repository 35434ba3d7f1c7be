// The cluster of `router-hosts dev`, through its command line and its JSON API.

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { createServer } from 'node:net';
import { delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';

const { env } = process;

export const chromiumPath = env.PATH.split(delimiter).flatMap((dir) => ['chromium', 'chromium-browser'].map((name) => join(dir, name))).find(existsSync);

/** Runs the program, and returns its JSON. */
export async function cli(...args) {
  const { stdout } = await promisify(execFile)('router-hosts', ['-f', 'json', ...args], { maxBuffer: 2 ** 28 });
  return stdout && JSON.parse(stdout);
}

/** One request with the cluster's CA. */
export async function fetchText(url, { body, ...options } = {}) {
  const sent = request(url, { ca: readFileSync(env.ROUTER_HOSTS_WEB_CA), agent: false, ...options }).end(body);
  const [response] = await once(sent, 'response');
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

/** A call as `admin:dev`, which must succeed. */
export async function api(method, path, body, node = env.ROUTER_HOSTS_WEB) {
  const headers = { Authorization: `Bearer ${env.ROUTER_HOSTS_WEB_TOKEN}`, ...(body && { 'Content-Type': 'application/json' }) };
  const answer = await fetchText(`${node}/api/v1${path}`, { method, headers, body: typeof body === 'string' ? body : JSON.stringify(body) });
  assert(answer.status < 300, `${method} ${path}: ${answer.status} ${answer.text}`);
  return JSON.parse(answer.text);
}

export const addHost = (hostname, ip_address, more) => api('POST', '/hosts', { hostname, ip_address, ...more });

/** Gives a node a lease file of dnsmasq, with an address for each name. */
export function writeLeases(node, devices, firstMac = 10) {
  const end = Math.floor(Date.now() / 1000) + 3600;
  const lines = Object.entries(devices).map(([name, address], index) => `${end} 02:00:00:00:00:${firstMac + index} ${address} ${name} *\n`);
  writeFileSync(join(env.ROUTER_HOSTS_DEV, node, 'dhcp.leases'), lines.join(''));
}

/** The hosts with exactly this name. */
export const hostsNamed = async (name, node) => (await api('GET', `/hosts?query=name:${name}`, undefined, node)).filter((host) => host.hostname === name);

/** Waits until a function returns something, and returns that. */
export async function until(what, probe) {
  const deadline = Date.now() + 60_000;
  for (;;) {
    const result = await probe();
    if (result) return result;
    assert(Date.now() < deadline, `waited a minute until ${what}`);
    await pause(50);
  }
}

/** The leader and the followers, once all nodes answer and serve their page. */
export const members = () =>
  until('the cluster is whole', async () => {
    const { nodes } = await cli('cluster', 'status').catch((error) => JSON.parse(error.stdout || '{}'));
    const leader = nodes?.find((node) => node.role === 'leader');
    return leader && nodes.every((node) => node.reachable && node.web_url) && { leader, followers: nodes.filter((node) => node !== leader) };
  });

/** Does work that kills nodes, and starts them again. */
export async function healing(work) {
  try {
    await work();
  } finally {
    await cli('chaos', 'heal');
    await members();
  }
}

/** Two servers with one port, at 127.0.0.FIRST and the next address. */
export async function failoverTargets(first) {
  const addresses = [first, first + 1].map((last) => `127.0.0.${last}`);
  const servers = addresses.map(() => createServer((socket) => socket.on('error', () => {}).end()).unref());
  await once(servers[0].listen(0, addresses[0]), 'listening');
  const { port } = servers[0].address();
  await once(servers[1].listen(port, addresses[1]), 'listening');
  return { addresses, port, servers };
}

/** Waits until every node has seen each target of a name up. */
export const untilProbed = (name) =>
  until(`all nodes see ${name} up`, async () => {
    const { names, observers } = await api('GET', `/failover/${name}`);
    return names[0].candidates.every(({ observations }) => observations.filter((it) => it.opinion === 'up').length === observers.length);
  });
