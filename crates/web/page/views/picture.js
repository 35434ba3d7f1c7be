// The picture in Nodes: the devices, the addresses that they ask, and the machines and routers that answer or stand by.

import { held, isSilent, leader, standing, TONES } from '../cluster.js';
import { capital, count, elapsed, grouped, listed, moment } from '../format.js';
import { openDialog } from '../forms.js';
import { ownNode, pausedPair, showsVotes, state } from '../state.js';
import { Action, html, Icon, Prose, State } from '../ui.js';
import { Invite } from './invitations.js';
import { KINDS, RouterState } from './routers.js';

/** @import { ComponentChildren } from 'preact' */
/** @import { DnsAddress, Member, Router, Status, ThirdVote } from '../types.js' */
/** @import { Parent, Tone } from '../ui.js' */
/** @typedef {{ key: string, edge: string, link: string, look: string, box: ComponentChildren }} Part `edge` is one of `EDGES`; `link` is its label */

/** @param {{ status: Status }} props */
export function Picture({ status }) {
  const { nodes, routers = [], third_vote: vote, votes, dns: { addresses } } = status;
  const place = (/** @type {Part} */ { edge }) => EDGES.indexOf(edge);
  const machines = nodes.map((node) => machine(node, status)).sort((a, b) => place(a) - place(b));
  const parts = [...machines, ...routers.map(router), ...(vote ? [thirdVote(vote)] : [])].sort((a, b) => Number(a.edge === 'apart') - Number(b.edge === 'apart'));
  const columns = Math.min(parts.length, 4);
  return html`
    <div class="card map">
      <dl class="figures"><div><dt>Hosts</dt><dd>${grouped((leader() ?? ownNode())?.hosts ?? 0)}</dd></div></dl>
      ${showsVotes() && votes && html`
        <dl class="figures right"><div><dt>Votes</dt><dd>${votes.present} <small>of ${votes.all}, ${votes.needed} needed</small></dd></div></dl>`}
      <div class="top"><${Devices} addresses=${addresses} /></div>
      <div class="below" style=${{ '--columns': String(columns) }}>
        <div class="edges" aria-hidden="true">${parts.slice(0, columns).map(({ edge }, index) => {
          const step = index - (columns - 1) / 2;
          return edge !== 'apart' && html`<i class="edge ${edge} ${step < 0 ? 'mirrored' : step ? '' : 'straight'}" style=${{ '--step': String(Math.abs(step)) }} />`;
        })}</div>
        <ul class="others" aria-label="Machines and routers">${parts.map(({ key, edge, link, look, box }) => html`
          <li key=${key} class="${edge} ${look}">${link && html`<p class="link">${link}</p>`}${box}</li>`)}
        </ul>
      </div>
    </div>`;
}

/** @param {{ addresses: DnsAddress[] }} props */
const Devices = ({ addresses }) => html`
  <${Box} icon="device" name="Your devices" id="devices">
    ${addresses.length ? html`<ul class="asked">${addresses.map(({ address, ipv6, site, state: found, machine: name }) => html`
      <li>
        <div><code>${address}</code>${site && html` <small>in ${site}</small>`}${ipv6 && html`<small>${ipv6}</small>`}</div>
        <${State} tone=${TONES[found]}>${{ works: `${name} answers`, impaired: 'Impaired', fails: 'Fails', unknown: 'Unknown' }[found]}<//>
      </li>`)}</ul>`
    : html`<p><span><${Prose} text="No DNS address is known. \`router-hosts dns connect\` connects the resolver of a machine" /></span></p>`}
  <//>`;

/** @param {Member} node @param {Status} status @returns {Part} */
function machine(node, status) {
  const [edge, link] = duty(node, status);
  const look = !node.reachable ? 'gone' : edge === 'failing' || ['warn', 'bad'].includes(standing(node)[0]) ? 'problem' : '';
  return { key: node.name, edge, link, look, box: html`<${MemberBox} node=${node} />` };
}

/** What a machine does for devices: its edge, and the label. @param {Member} node @param {Status} status @returns {[string, string]} */
function duty(node, { dns: { addresses }, machines = [] }) {
  const { id, name, reachable, published, silent_since: since, vips = [] } = node;
  if (!reachable) return [machines.some((it) => it.node === id && (it.checks_resolver || it.addresses.length)) ? 'lost' : 'apart', `No answer${since ? ` since ${moment(since)}` : ''}`];
  const own = addresses.filter((it) => it.kind !== 'router' && it.machine === name);
  if (own.length) {
    const edge = own.every((it) => it.state === 'works') ? 'serving' : own.every((it) => it.state === 'unknown') ? 'unproven' : 'failing';
    return [edge, `${held(node).length ? 'Holds' : 'Asked at'} ${listed(own.map((it) => it.address))}`];
  }
  // The node has judged each machine of each address.
  const judged = addresses.flatMap((address) => (address.machines ?? []).filter((it) => it.name === name).map((it) => ({ ...it, address: address.address })));
  const second = judged.find((it) => it.holds);
  if (second) return ['failing', `Also holds ${second.address}`];
  if (judged.some((it) => it.state === 'works')) return ['standby', 'Stands by'];
  if (judged.some((it) => it.state !== 'fails')) return ['unproven', 'Stands by, not proven'];
  if (vips.length) return ['failing', 'Cannot take over'];
  return ['apart', published && !published.path ? 'Only votes' : ''];
}

/** @param {Router} it @returns {Part} */
function router(it) {
  const [edge, look] = { right: ['serving', ''], wrong: ['failing', 'problem'], silent: ['lost', 'gone'] }[it.state] ?? ['unproven', ''];
  const box = html`
    <${Box} icon="router" name=${it.name} id="router-${it.name}" place=${[KINDS[it.kind] ?? it.kind, it.site].filter(Boolean).join(', ')}>
      <${Values} values=${[['DNS', undefined, html`<${RouterState} router=${it} />`]]} />
    <//>`;
  return { key: ` router ${it.name}`, edge, link: `Router at ${it.address}`, look: `router ${look}`, box };
}

/** @param {ThirdVote} vote @returns {Part} */
function thirdVote({ state: holding, held_by, seen_at, problem, changes_on_one_node }) {
  const folder = state.status?.nodes.find((node) => node.vote_folder)?.vote_folder;
  const box = html`
    <${Box} icon="file" name="Tiebreaker" id="third-vote" place=${folder}>
      <${Values} values=${[['Held by', undefined, held_by ?? (holding === 'free' ? 'Nobody' : 'Unknown')], ['On one node', undefined, count(changes_on_one_node, 'change')], ['Usable', problem ? 'warn' : 'ok', problem ? 'No' : 'Yes']]} />
      ${problem && html`<p><span><${Prose} text=${problem} /></span></p>`}
    <//>`;
  return { key: ' vote', edge: 'apart', look: 'vote', link: seen_at ? `Checked ${elapsed(seen_at)} ago` : 'Not seen', box };
}

/** @param {Parent & { icon: string, name: string, id: string, place?: string, mark?: string }} props */
const Box = ({ icon, name, id, place, mark, children }) => html`
  <article class="node" id=${id} tabindex="-1" aria-label=${name}>
    <header><span class="glyph"><${Icon} name=${icon} /></span><div><h2>${name}</h2><code>${place}</code></div>${mark && html`<span class="kind">${mark}</span>`}</header>${children}
  </article>`;

/** @param {{ values: [string, Tone | undefined, ComponentChildren][] }} props */
const Values = ({ values }) => html`
  <dl>${values.map(([label, tone, text]) => html`<div><dt>${label}</dt><dd>${tone ? html`<${State} tone=${tone}>${text}<//>` : text}</dd></div>`)}</dl>`;

/** @param {{ node: Member }} props */
function MemberBox({ node }) {
  const { name, address, site, role, reachable, problem, published, resolver } = node;
  const isCurrent = state.status?.nodes.every((it) => !it.reachable || it.revision <= (published?.revision ?? 0));
  // Nodes that do not answer may have newer changes. In a pair, that takes a confirmation while this node was away.
  const mayBeBehind = pausedPair() ? node.may_lack_changes : state.status?.verdict === 'no quorum';
  const current = mayBeBehind ? [undefined, 'May be behind'] : ['ok', 'Current'];
  const file = !published?.path ? [undefined, published ? 'None (witness)' : '–'] : published.error ? ['bad', 'Not written'] : isCurrent ? current : ['wait', 'Outdated'];
  const dns = isSilent(node) ? ['bad', 'No answer'] : resolver ? [RESOLVER[resolver.state], capital(resolver.summary)] : [undefined, 'Not checked'];
  const trouble = problem ?? published?.error ?? (resolver?.problem && `the resolver ${resolver.problem}`);
  return html`
    <${Box} icon="machine" name=${name} id="node-${name}" place=${address.replace(/:50051$/, '') + (site ? `, ${site}` : '')} mark=${reachable && role === 'leader' && showsVotes() && 'Leader'}>
      ${reachable ? html`<${Values} values=${[['Hosts file', ...file], ['DNS', ...dns]]} />${trouble && html`<p><span><${Prose} text=${trouble} /></span></p>`}` : html`
        <div class="silent">
          <details><summary>Cause</summary><p><${Prose} text=${problem ?? 'the cause is not known'} /></p></details>
          <${Action} needs="admin" class="small" aria-label="Replace ${name}" onClick=${() => openDialog(html`<${Invite} replaced=${name} />`)}>Replace<//>
        </div>`}
    <//>`;
}

/** The kinds of edges, in the order of their machines. A part that is `apart` has none. */
const EDGES = ['serving', 'standby', 'unproven', 'failing', 'lost', 'apart'];

/** @type {Record<string, Tone>} */
const RESOLVER = { right: 'ok', checking: 'wait', wrong: 'warn' };
