// The start of the page: signs in, selects a view by the fragment of the URL, and loads its module.

import { h, render } from 'preact';
import { useEffect, useLayoutEffect, useReducer, useState } from 'preact/hooks';
import { ApiError, call } from './api.js';
import { capital } from './format.js';
import { Brand, DnsLine, Notices, Side } from './frame.js';
import { connect, forget } from './live.js';
import { Question } from './pair.js';
import { ChangeQuestion } from './question.js';
import { onUpdate, state, update } from './state.js';
import { resume, Toast } from './toast.js';
import { Empty, html, Missing } from './ui.js';

/** @typedef {() => Promise<{ default: Function }>} Loader */

// Views of one module share its loader. Otherwise a step between them would show the placeholder, and lose the focus.
const loadName = () => import('./views/name.js');
const loadNodes = () => import('./views/nodes.js');
const loadHistory = () => import('./views/history.js');

/** The module of each view, and the tab that it belongs to. @type {Map<string, [string, Loader]>} */
const VIEWS = new Map(Object.entries({
  names: ['names', () => import('./views/names.js')],
  host: ['names', loadName],
  record: ['names', loadName],
  explain: ['names', () => import('./views/answers.js')],
  import: ['names', () => import('./views/import.js')],
  failover: ['failover', () => import('./views/failover.js')],
  nodes: ['nodes', loadNodes],
  problem: ['nodes', loadNodes],
  setup: ['setup', () => import('./views/setup.js')],
  history: ['history', loadHistory],
  snapshots: ['history', loadHistory],
  access: ['access', () => import('./views/access.js')],
  'sign-in': ['', () => import('./views/sign-in.js')],
}));

/** @type {Map<Loader, Function>} */
const loaded = new Map();
/** What a link has brought for Sign-in. @type {{ error?: ApiError, code?: string, name?: string }} */
let arrival = {};

/** The view and its arguments: `#/failover/db.lan` gives `['failover', 'db.lan']`. */
function route() {
  // Unlike decodeURIComponent, this accepts any text.
  const parts = location.hash.replace(/^#\/?/, '').split('/').map((part) => new URLSearchParams(`p=${part}`).get('p') ?? '');
  return VIEWS.has(parts[0]) && parts[0] !== 'sign-in' ? parts : ['names'];
}

/** The component of a view; a placeholder until its module is there. @param {string} name */
function view(name) {
  const [, load] = /** @type {[string, Loader]} */ (VIEWS.get(name));
  if (!loaded.has(load)) {
    loaded.set(load, Loading);
    const done = (/** @type {Function} */ component) => loaded.set(load, component) && update();
    load().then((module) => done(module.default), () => done(Unloadable));
  }
  return loaded.get(load);
}

const Loading = () => html`<div class="card"><${Missing} what="the view" /></div>`;

/** A browser remembers a failed import, so only a reload helps. That waits until the node is back. */
function Unloadable() {
  const [epoch] = useState(state.epoch);
  useEffect(() => void (state.epoch > epoch && !state.lostAt && !state.dialogs.length && location.reload()));
  return html`
    <div class="card"><${Empty} failed icon="warn" title="Cannot load this view" text="The node did not answer, or now runs another version.">
      <button onClick=${() => location.reload()}>Reload</button>
    <//></div>`;
}

function App() {
  const [, refresh] = useReducer((/** @type {number} */ count) => count + 1, 0);
  onUpdate(() => refresh(0));
  const [name, ...path] = route();
  const isSignedIn = Boolean(state.me) && !arrival.code;
  const tab = VIEWS.get(name)?.[0] ?? '';
  useLayoutEffect(() => {
    document.title = `${isSignedIn ? capital(name === 'import' ? name : tab) : 'Sign in'} · router-hosts`;
    scrollTo(0, 0);
  }, [name, tab, isSignedIn]);
  useEffect(() => {
    if (isSignedIn) resume();
    else if (state.me === null) forget();
  }, [isSignedIn]);

  if (state.me === null || arrival.code) return html`<main class="entry"><${Brand} /><${view('sign-in')} key=${arrival.code} ...${arrival} onDone=${enter} /></main>`;
  if (!state.me) {
    const error = state.lostAt && new ApiError(0, { message: 'the node does not answer', hint: 'the web UI tries again by itself' });
    return error && html`<main class="entry"><h1><${Brand} /></h1><div class="card"><${Missing} what="the web UI" error=${error} /></div></main>`;
  }
  // Preact would skip the stored node of a dialog, which then could not follow the state.
  const [dialog] = state.dialogs;
  return html`
    <div class="frame ${state.lostAt ? 'old' : ''}">
      <button class="skip" onClick=${() => document.querySelector('main')?.focus()}>Skip to the content</button>
      <${Side} current=${tab} />
      <main tabindex="-1"><${DnsLine} /><${Notices} /><${view(name)} view=${name} path=${path} /><${Toast} /></main>
    </div>
    ${dialog && h(/** @type {any} */ (dialog.type), { ...dialog.props, key: dialog })}
    ${state.questions.length > 0 && html`<${ChangeQuestion} key=${state.questions[0]} question=${state.questions[0]} />`}
    ${state.refused.length > 0 && html`<${Question} />`}`;
}

function enter() {
  arrival = {};
  return connect();
}

/** Uses a link, if the fragment is one. Its code leaves the address bar and the browser's history first. */
async function arrive() {
  const link = new URLSearchParams(location.hash.slice(1));
  const [login, code] = [link.get('login'), link.get('password')];
  if (login || code) history.replaceState(null, '', '#/names');
  if (code) arrival = { code, name: link.get('name') ?? '' };
  if (login) {
    await call('/login', { method: 'POST', body: { link: login } }).then(() => (arrival = {}), (error) => (arrival = { error }));
  }
  if (login || state.me === undefined) await connect();
  if (state.me) delete arrival.error;
  update();
}

addEventListener('hashchange', () => {
  update({ dialogs: [] });
  arrive();
});

// `/` goes to the search, `n` opens the form for something new.
addEventListener('keydown', (event) => {
  const isTyping = event.target instanceof Element && event.target.matches('input:not([type=checkbox]), textarea, select');
  if (isTyping || state.dialogs.length || event.ctrlKey || event.metaKey || event.altKey) return;
  const target = document.querySelector({ '/': '[type=search]', n: '[aria-keyshortcuts=n]' }[event.key] ?? ':not(*)');
  if (!(target instanceof HTMLElement)) return;
  event.preventDefault();
  target.focus();
  target.click();
});

view(route()[0]);
render(html`<${App} />`, /** @type {HTMLElement} */ (document.getElementById('app')));
arrive();
