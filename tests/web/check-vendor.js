// Checks that the page's vendored files are those of the packages in package.json.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';

const FILES = {
  'preact.js': 'preact/dist/preact.mjs',
  'hooks.js': 'preact/hooks/dist/hooks.mjs',
  'htm.js': 'htm/dist/htm.mjs',
  'LICENSE-preact.txt': 'preact/LICENSE',
  'LICENSE-htm.txt': 'htm/LICENSE',
};
const read = (path) => readFileSync(new URL(path, import.meta.url));

for (const [name, source] of Object.entries(FILES)) {
  assert(read(`../../crates/web/page/vendor/${name}`).equals(read(`node_modules/${source}`)), `vendor/${name} differs from ${source}: copy it again`);
}
