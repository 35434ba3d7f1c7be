// Nodes: the problems, the facts of each node, and its members' coming and going. The picture is in picture.js.

import { useEffect, useState } from 'preact/hooks';
import { ApiError, url, withQuery } from '../api.js';
import { behind, hasFailed, leader } from '../cluster.js';
import { ago, capital, count, elapsed, grouped, listed, remaining } from '../format.js';
import { Check, Dialog, invalid, openDialog, useForm } from '../forms.js';
import { noteDeparture } from '../live.js';
import { may, outage, pausedPair, showsVotes, state } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, Card, Head, html, Icon, Menu, Missing, Notice, Prose, State, Table } from '../ui.js';
import { Invitations, Invite } from './invitations.js';
import { Picture } from './picture.js';
import { allRouters, Routers } from './routers.js';
import { Copy } from './secret.js';

/** @import { Member, Problem, Remedy, Status } from '../types.js' */

/** @param {{ view: string, path: string[] }} props the node in the path gets the focus; in the view `problem`, the cause of the banner does */
export default function Nodes({ view, path: [wanted] }) {
  const { status } = state;
  useEffect(() => {
    if (!status || !(wanted || view === 'problem')) return;
    history.replaceState(null, '', '#/nodes');
    const target = wanted ? document.getElementById(`node-${wanted}`) : document.getElementById('dns-problem') ?? document.querySelector('.problems > li');
    /** @type {HTMLElement | null} */ (target)?.focus();
  });
  if (!status) return html`<section><${Head} title="Nodes" /><div class="card"><${Missing} what="the nodes" /></div></section>`;
  const { nodes } = status;
  const hasLeases = nodes.some(({ leases }) => leases?.own || leases?.problem);
  return html`
    <section>
      <${Head} title="Nodes" about=${summary(status)}>
        <${Action} needs="admin" class="primary" icon="plus" aria-keyshortcuts="n" onClick=${() => openDialog(html`<${Invite} />`)}>Add node<//>
      <//>
      ${!outage() && !pausedPair() && html`<${Problems} status=${status} />`}
      <${Picture} status=${status} />
      <div class="card"><${Table} columns=${['Node', ...(showsVotes() ? ['Role'] : []), 'Changes', 'Version', 'Memory', 'Disk write', 'Hosts', ...(hasLeases ? ['Leases'] : []), 'Certificate', '']} rows=${nodes.map((node) => facts(node, hasLeases))} /></div>
      <${Routers} routers=${allRouters(status)} />
      ${may('admin') && html`<${Invitations} />`}
      <${Hooks} nodes=${nodes} /><${Sinks} nodes=${nodes} />
    </section>`;
}

/** Which failure the cluster survives, or why it takes no changes. @param {Status} status */
function summary({ verdict, spare_voters: spare, nodes, alone }) {
  if (!showsVotes() && (verdict === 'no quorum' || !leader())) return 'Changes are paused';
  if (verdict === 'no quorum') return pausedPair() ? 'Changes are paused' : 'No quorum';
  if (!leader()) return 'The voters are electing a leader';
  if (spare) return `${count(spare, 'machine')} may fail`;
  if (!alone && nodes.filter((node) => node.other_of_pair).length === 2) return 'If one machine fails, changes continue after a confirmation';
  return spare === 0 && nodes.length > 1 ? 'The next failure can stop changes' : count(nodes.length, 'machine');
}

/** One line for each cause, the worst first, with what follows from it. An alarm has the better sentence, unless that would repeat the remedy. @param {{ status: Status }} props */
function Problems({ status: { dns, nodes, problems = [], alarms = [] } }) {
  const alarmsOf = (/** @type {Problem[]} */ all) => {
    const ids = new Set(all.flatMap((it) => [it, ...(it.members ?? [])]).map((it) => it.alarm));
    return alarms.filter(({ id }) => ids.has(id));
  };
  const causes = problems.flatMap((problem, index) => {
    if (problem.follows !== undefined) return [];
    const effects = problems.filter((it) => it.follows === index);
    const alarm = alarms.find(({ id }) => id === problem.alarm);
    const isBad = [problem, ...effects].some((it) => it.degrades) || alarmsOf([problem, ...effects]).some(isDown);
    const isOfBanner = [problem, ...effects].includes(problems[dns.problem ?? -1]);
    return [{ ...problem, isOfBanner, text: alarm && !problem.remedy?.text ? alarm.text : factOf(problem), since: alarm?.since, effects, isBad }];
  });
  // A full group has more alarms than it lists.
  const cut = alarmsOf(problems.filter((it) => it.members?.length === MEMBERS_MAX)).map((it) => it.kind);
  const known = new Set([...alarmsOf(problems), ...alarms.filter((it) => cut.includes(it.kind))]);
  const remarks = nodes.flatMap(({ name, reachable, leases, web_problem }) => [
    web_problem && `${name} serves no web UI: ${web_problem}`,
    ...(reachable && leases ? [leases.problem, ...leases.warnings] : []).map((text) => text && `Leases on ${name}: ${text}`),
  ]);
  /** @type {{ text: string, isBad?: boolean, isOfBanner?: boolean, since?: string | null, remedy?: Remedy, names?: string[], code?: string | null, members?: Problem[], effects?: Problem[] }[]} */
  const lines = [...causes, ...alarms.filter((it) => !known.has(it)).map((it) => ({ ...it, isBad: isDown(it) })), ...remarks.flatMap((text) => (text ? [{ text }] : []))];
  return lines.length > 0 && html`
    <ul class="card problems" aria-label="Problems">${[...lines.filter((it) => it.isBad), ...lines.filter((it) => !it.isBad)].map(({ text, code, isBad, isOfBanner, since, remedy, names = [], members, effects = [] }) => html`
      <li key=${members ? code : text} id=${isOfBanner ? 'dns-problem' : undefined} tabindex="-1"><${State} tone=${isBad ? 'bad' : since ? 'warn' : 'info'} /><div>
        <${Fact} text=${text} members=${members} />${since && html` <small>Alarm for ${elapsed(since)}</small>`}${remedy && !members && html`<${Steps} ...${remedy} />`}
        ${names.length > 0 && html`<p>Explain: ${names.map((name, index) => html`${index > 0 && ', '}<a class="inline" href="#/explain/${name}">${name}</a>`)}</p>`}
        ${effects.length > 0 && html`
          <details class="effects"><summary>As a result: ${count(effects.length, 'more problem')}</summary>
            <ul aria-label="As a result">${effects.map((it) => html`<li><${Fact} text=${factOf(it)} members=${it.members} /></li>`)}</ul>
          </details>`}
      </div></li>`)}
    </ul>`;
}

const factOf = (/** @type {Problem} */ { fact, text }) => fact ?? text;
const isDown = (/** @type {{ kind: string }} */ { kind }) => kind === 'NAME_DOWN';

/** A sentence. That of a group opens to its members, with their advice. @param {{ text: string, members?: Problem[] }} props */
const Fact = ({ text, members }) => (members ? html`
  <details><summary><${Prose} text=${text} /></summary><ul>${members.map((it) => html`<li><${Prose} text=${it.text} /></li>`)}</ul></details>` : html`<${Prose} text=${text} />`);

/** The remedy of a problem. @param {Remedy} props */
const Steps = ({ kind, text, command, node }) => html`
  ${kind === 'wait' && html`<p>It ends by itself.</p>`}${text && html`<p><${Prose} text=${text} /></p>`}
  ${command && html`<p>${node ? `Run on ${node}:` : 'Run:'}</p><${Copy} text=${command} />`}`;

/** @param {Member} node @param {boolean} hasLeases */
function facts(node, hasLeases) {
  const { name, role, reachable, version, memory, flush_ms, hosts, leases, certificate_expires_at: end, web_url } = node;
  const size = (/** @type {number} */ bytes) => (bytes < 2 ** 30 ? `${Math.ceil(bytes / 2 ** 20)} MiB` : `${(bytes / 2 ** 30).toFixed(1)} GiB`);
  const share = memory?.limit_bytes && { width: `${Math.max(2, (100 * memory.needed_bytes) / memory.limit_bytes)}%` };
  const leased = leases && (leases.problem ? html`<${State} tone="warn">Failed<//>` : leases.own ? `${grouped(leases.own)} from ${listed(leases.sources.map((it) => SOURCES[it] ?? it)) || 'before its restart'}` : 'None');
  const since = state.status?.leader_since;
  const standing = !node.has_vote ? 'No vote' : capital(role) + (role === 'leader' && since ? ` for ${elapsed(since)}` : '');
  const cells = [
    ...(showsVotes() ? [standing] : []),
    progress(node),
    version,
    memory && html`${share && html`<span class="meter" aria-hidden="true"><i style=${share} /></span>`}${size(memory.needed_bytes)}${memory.limit_bytes && ` of ${size(memory.limit_bytes)}`}`,
    flush_ms === undefined ? '–' : `${flush_ms || '<1'} ms`,
    grouped(hosts),
    ...(hasLeases ? [leased] : []),
    end && (Date.parse(end) > Date.now() ? `Valid for ${remaining(end)}` : html`<${State} tone="bad">Expired<//>`),
  ];
  const page = name !== state.me?.node && web_url?.startsWith('https://') && html`<a class="button" href="${web_url}/#/nodes"><${Icon} name="to" />Open its web UI</a>`;
  const menu = (page || may('admin')) && html`
    <${Menu} label="Actions for ${name}">
      ${page}
      ${reachable && role === 'voter' && showsVotes() && html`<${Action} needs="admin" icon="nodes" onClick=${() => attempt(() => transfer(name))}>Make it the leader<//>`}
      <${Action} needs="admin" icon="trash" onClick=${() => openDialog(html`<${Remove} name=${name} />`)}>Remove<//>
    <//>`;
  return { key: name, cells: [name, ...cells.map((cell, index) => (reachable ? cell : index === 0 && 'No answer') || '–'), menu] };
}

/** Whether a node has all changes. @param {Member} node */
function progress(node) {
  const alone = state.status?.alone;
  if (pausedPair()) return 'Paused';
  if (alone?.node === node.name) return 'Continues alone';
  if (alone?.absent === node.name) return 'Behind';
  if (!leader()) return showsVotes() ? 'Waits for a leader' : 'Paused';
  const trip = node.round_trip_ms;
  const delay = trip === undefined ? '' : ` · ${trip < 1 ? '<1' : Math.round(trip)} ms`;
  return (behind(node) ? `${grouped(behind(node))} behind` : 'In sync') + delay;
}

/** @param {{ nodes: Member[] }} props */
function Hooks({ nodes }) {
  const rows = nodes.flatMap((node) => node.hooks.filter((hook) => hasFailed(hook) || !BUILT_IN.includes(hook.name)).map((hook) => {
    const tone = hasFailed(hook) ? 'warn' : hook.result === 'succeeded' ? 'ok' : 'wait';
    const result = html`<${State} tone=${tone}>${capital(hook.result.replace('_', ' '))}${hasFailed(hook) && hook.detail && `: ${hook.detail}`}<//>`;
    return { key: `${node.name} ${hook.event} ${hook.name}`, cells: [hook.name, node.name, capital(hook.event), `${hook.runs}${hook.failures ? `, ${hook.failures} failed` : ''}`, result] };
  }));
  return rows.length > 0 && html`
    <${Card} title="Hooks" about="Commands that the nodes run. They are set in each node's configuration."><${Table} columns=${['Hook', 'Node', 'Runs after', 'Runs', 'Last run']} long="Last run" rows=${rows} /><//>`;
}

/** @param {{ nodes: Member[] }} props */
function Sinks({ nodes }) {
  const rows = nodes.flatMap((node) => node.sinks.listed.map((sink) => {
    const problem = sink.consecutive_failures ? 'Cannot write its file' : sink.reload_failed ? 'Cannot reload its resolver' : !sink.connected && 'Not connected';
    const result = html`<${State} tone=${problem ? 'warn' : sink.current ? 'ok' : 'wait'}>${problem || (sink.current ? 'Current' : 'Behind')}<//>`;
    return { key: `${node.name} ${sink.client} ${sink.instance}`, cells: [sink.instance, sink.client, node.name, sink.heard_at ? ago(sink.heard_at) : '–', result] };
  }));
  return rows.length > 0 && html`
    <${Card} title="Sinks" about="Clients that write a hosts file of their own."><${Table} columns=${['Sink', 'Client', 'Node', 'Last report', 'State']} rows=${rows} /><//>`;
}

/** @param {string} node */
const transfer = (node) => save(`${node} is the leader`, '/cluster/leader', { method: 'PUT', body: { node }, once: true, isDone: () => leader()?.name === node });

/** @param {{ name: string }} props */
function Remove({ name }) {
  const form = useForm({ without_spare: false });
  const [wasRefused, setRefused] = useState(false);
  const member = () => state.status?.nodes.find((node) => node.name === name);
  const others = state.status?.nodes.filter((node) => node.has_vote && node.name !== name) ?? [];
  const silent = others.filter((node) => !node.reachable).map((node) => node.name);
  const spare = member()?.spare_without ?? Infinity;
  const leavesPair = others.length === 2 && !state.status?.third_vote;
  const isLastSpare = spare >= 0 && (wasRefused || spare === 0);
  async function onSubmit() {
    if (isLastSpare && !form.values.without_spare) throw invalid('', 'nothing was removed: tick the checkbox above to confirm');
    try {
      await save(`${name} removed`, withQuery(url`/cluster/nodes/${name}`, form.values), { method: 'DELETE', once: true, isDone: () => !member() });
    } catch (error) {
      // The leader may know of a silent node that this status lacks.
      if (error instanceof ApiError && error.reason === 'NO_SPARE_VOTER') setRefused(true);
      throw error;
    }
    form.close();
    if (name === state.me?.node) noteDeparture();
  }
  return html`
    <${Dialog} danger title="Remove ${name}?" action="Remove" disabled=${spare < 0} gone=${!member() && name} form=${form} onSubmit=${onSubmit}>
      <p>It leaves the cluster and keeps its last hosts file. To come back, it needs a new invitation.${name === state.me?.node && ' It serves this web UI.'}</p>
      ${spare < 0 && html`
        <${Notice} tone="bad" role="alert" title=${silent.length ? `Without ${name}, ${showsVotes() ? 'the cluster has no quorum' : 'no changes are possible'}` : `${name} is the only full member`}>
          <p>${silent.length ? `First start, replace or remove ${listed(silent)}, which ${silent.length > 1 ? 'do' : 'does'} not answer.` : 'Add another node first.'}</p>
        <//>`}
      ${isLastSpare && html`
        <${Notice} title="Without ${name}, another failure ${leavesPair ? 'pauses changes until an admin confirms' : 'stops all changes'}"><p>Names keep resolving. Add or replace a node first to avoid that risk.</p><//>
        <${Check} form=${form} name="without_spare" label="Remove it all the same" />`}
    <//>`;
}

/** The most members that the status lists for a group. */
const MEMBERS_MAX = 100;

/** The hooks that `dns connect` writes. They are listed only after a failure. */
const BUILT_IN = ['reload-dnsmasq', 'reload-pihole'];

/** @type {Record<string, string>} */
const SOURCES = { kea: 'Kea', isc: 'ISC DHCP', adguard: 'AdGuard Home', container: 'containers' };
