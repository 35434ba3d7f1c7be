// Nodes of `init` and `join`, beside the test cluster. Each has a loopback address of its own.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { until } from './cluster.js';

/** Does work with three machines that are no nodes yet, and removes them. */
export async function withMachines(work) {
  // /tmp may be in memory, and such a node gets no vote.
  const home = mkdtempSync('/var/tmp/router-hosts-web-');
  const machines = ['attic', 'cellar', 'shed'].map((name, index) => new Machine(name, join(home, name), `127.0.0.${171 + index}:30951`));
  try {
    await work(...machines);
  } finally {
    await Promise.all(machines.map((machine) => machine.kill()));
    rmSync(home, { recursive: true });
  }
}

class Machine {
  constructor(name, directory, address) {
    Object.assign(this, { name, directory, address });
  }

  /** Runs `init` or `join`, adds `this.settings` to the configuration, and starts the node. */
  async setUp(...command) {
    await run(...command, '--dir', this.directory, '--name', this.name, '--address', this.address, '--no-service');
    appendFileSync(join(this.directory, 'node.toml'), this.settings ?? '');
    await this.start();
  }

  async start() {
    this.process = spawn('router-hosts', ['serve', '--config', join(this.directory, 'node.toml')], { env, stdio: 'ignore' });
    this.ended = once(this.process, 'exit');
    await until(`${this.name} serves its page`, async () => (await this.status()).nodes?.some((node) => node.name === this.name && node.web_url));
  }

  async kill() {
    this.process?.kill('SIGKILL');
    await this.ended;
  }

  cli(...args) {
    return run(...args, '--config', join(this.directory, 'client.toml'));
  }

  /** The status with any verdict; empty if no node answers. */
  status() {
    return this.cli('status').catch((error) => JSON.parse(error.stdout || '{}'));
  }
}

const run = async (...args) => JSON.parse((await promisify(execFile)('router-hosts', ['-f', 'json', ...args], { env })).stdout);

/** Without the variables that select the test cluster. */
const env = { PATH: process.env.PATH, ROUTER_HOSTS_NO_LAN_PROBE: '1' };
