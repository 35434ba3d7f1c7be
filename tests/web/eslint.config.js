// ESLint runs in the root of the repository, for the page, its tests and the examples.

import js from '@eslint/js';
import globals from 'globals';

export default [
  { ignores: ['crates/web/page/vendor/'] },
  js.configs.recommended,
  { rules: { eqeqeq: 'error', 'no-var': 'error', 'prefer-const': ['error', { destructuring: 'all' }], 'no-eval': 'error', 'no-implied-eval': 'error' } },
  { files: ['crates/web/page/**'], languageOptions: { globals: globals.browser }, rules: { 'no-console': 'error' } },
  { files: ['examples/**'], languageOptions: { globals: globals.node } },
  // Functions in the tests also run in the browser.
  { files: ['tests/web/**'], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
