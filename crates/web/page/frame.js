// What surrounds each view: navigation, the health of the cluster and of DNS, and notices about the connection.

import { call } from './api.js';
import { failoverNames, health, position, standing, TONES } from './cluster.js';
import { author, capital, clock, count } from './format.js';
import { AloneNotice, PausedNotice } from './pair.js';
import { forgetInterrupted } from './sending.js';
import { outage, pausedPair, state, update } from './state.js';
import { attempt } from './toast.js';
import { html, Icon, Menu, Notice, Prose, State } from './ui.js';

export const Brand = () => html`<a class="brand" href="#/names"><img src="icon.svg" alt="" width="28" height="28" />router-hosts</a>`;

/** @param {{ current: string }} props */
export function Side({ current }) {
  const [tone, verdict] = health();
  const moved = failoverNames().filter((name) => position(name)[0] !== 'ok').length;
  const { identity = '', role = '', node = '', credential } = state.me ?? {};
  const name = author(identity);
  const face = html`<span class="glyph" aria-hidden="true">${name.charAt(0)}</span><span><b>${name}</b><small>${capital(role)}, on ${node}</small></span>`;
  return html`
    <header class="side">
      <${Brand} />
      <nav aria-label="Views">${TABS.map(([view, icon]) => html`
        <a href="#/${view}" aria-current=${view === current ? 'page' : undefined}><${Icon} name=${icon} />${capital(view)}
          ${view === 'failover' && moved > 0 && html`<b aria-hidden="true" title="${count(moved, 'name')} not safely on the primary">${moved}</b>`}
        </a>`)}
      </nav>
      <a class="health" href="#/nodes">
        <span class="hidden">Cluster: </span><b><${State} tone=${tone}>${verdict}<//></b>
        <span class="wide">${!state.lostAt && state.status?.nodes.slice(0, 7).map((member) => html`
          <span key=${member.name}><i class="dot ${standing(member)[0]}" />${member.name}<small>${standing(member)[1]}</small></span>`)}
        </span>
      </a>
      <div class="wide">
        <${Menu} label="Account" look="account" face=${face}>
          <a class="button" href="#/access">Your access</a>
          ${credential !== 'proxy' && html`<button onClick=${() => signOut()}>Sign out</button>`}
        <//>
      </div>
    </header>`;
}

export const signOut = (everywhere = false) =>
  attempt(async () => {
    await call('/logout', { method: 'POST', body: everywhere ? { everywhere } : undefined });
    forgetInterrupted();
    update({ me: null, hasSessionEnded: false, message: undefined });
  });

/** Whether DNS works. The line is there before the first status, so that the view does not move. */
export function DnsLine() {
  const { lostAt, status, me } = state;
  const dns = lostAt ? undefined : status?.dns;
  const tone = TONES[dns?.state ?? 'unknown'];
  const text = dns?.summary ?? (lostAt ? `Without ${me?.node}, the web UI cannot tell whether DNS works` : 'Asking whether DNS works');
  const hasProblem = tone === 'warn' || tone === 'bad';
  return html`
    <p class="dns ${tone}" role="status" aria-label="DNS" title=${dns?.line ?? text}>
      <${State} tone=${dns?.is_checking && !hasProblem ? 'wait' : tone} /><span class="text"><${Prose} text=${text} /></span>
      ${hasProblem && html`<a class="inline" href="#/problem">Show<span class="wide"> the problem</span></a>`}
    </p>`;
}

export function Notices() {
  const { lostAt, hasLeft, noMajority, outdated, status, me } = state;
  const pair = pausedPair();
  const others = status?.nodes.filter((node) => node.name !== me?.node && node.web_url?.startsWith('https://') && (lostAt || node.reachable)) ?? [];
  const links = others.length > 0 && html`
    <div class="actions">${others.map((node) => html`<a class="button small" href="${node.web_url}/${location.hash}">Open ${node.name}</a>`)}</div>`;
  return html`
    <div class="notices">
      ${hasLeft && html`
        <${Notice} tone="accent" role="alert" title="${me?.node} has left the cluster"><p>This page is no longer current. Open the web UI of another node, and sign in there.</p>${links}<//>`}
      ${lostAt && !hasLeft && html`
        <${Notice} tone="bad" role="alert" title="${me?.node} does not answer">
          <p>This data is old: it is from ${clock(lostAt, true)}. Nothing can be saved here. The web UI reconnects by itself.</p>${links}
        <//>`}
      ${!lostAt && status?.alone && html`<${AloneNotice} ...${status.alone} />`}
      ${!lostAt && noMajority && pair && html`<${PausedNotice} ...${pair}>${links}<//>`}
      ${!lostAt && noMajority && !pair && html`
        <${Notice} tone="bad" role="alert" title="${outage()}, so nothing can be saved">
          ${status?.problems?.filter((it) => it.follows === undefined).map(({ text }) => html`<p><${Prose} text=${text} /></p>`)}<p>You see the copy on ${me?.node}, which may be behind.</p>${links}
        <//>`}
      ${outdated && html`
        <${Notice} tone="accent" role="status" title="${me?.node} now runs another version"
          action=${html`<button class="small" onClick=${() => location.reload()}>Reload</button>`}><p>Reload the page to use it.</p><//>`}
    </div>`;
}

const TABS = [['names', 'names'], ['failover', 'failover'], ['nodes', 'nodes'], ['setup', 'shield'], ['history', 'history'], ['access', 'key']];
