// An application for dns-test.sh: looks db.lan up until that succeeds. With --no-retry, it gives up at once.

import { lookup } from 'node:dns/promises';
import { setTimeout } from 'node:timers/promises';

/**
 * @param {string} name
 * @param {boolean} retries
 * @returns {Promise<string>}
 */
async function resolve(name, retries) {
  for (;;) {
    try {
      return (await lookup(name)).address;
    } catch (error) {
      console.error(`cannot resolve ${name}: ${error}`);
      if (!retries) process.exit(1);
      await setTimeout(200);
    }
  }
}

console.log(await resolve('db.lan', !process.argv.includes('--no-retry')));
