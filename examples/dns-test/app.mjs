// A sound program for `router-hosts dev --test`: sends an HTTP request to db.lan:18000 three times a second.

import { setTimeout } from 'node:timers/promises';

for (;;) {
  try {
    // `fetch` looks the name up for each new connection, and tries all its addresses.
    await fetch('http://db.lan:18000/', { method: 'HEAD', signal: AbortSignal.timeout(5000) });
  } catch (error) {
    console.error(error);
  }
  await setTimeout(300);
}
