// Setup: what the next failure would cost, what to do about it, and the DNS address, alarms and backups.

import { capital, listed } from '../format.js';
import { openDialog } from '../forms.js';
import { useRead } from '../live.js';
import { parts } from '../messages.js';
import { may, state } from '../state.js';
import { attempt } from '../toast.js';
import { Action, Card, Head, html, Missing, Prose, State, Table } from '../ui.js';
import { NewLogin } from './access.js';
import { Alarms, Backups, NewDestination } from './alarms.js';
import { saveEdits } from './device.js';
import { Invite } from './invitations.js';
import { Copy } from './secret.js';

/** @import { Doctor, Member, Outcome } from '../types.js' */
/** @import { Tone } from '../ui.js' */

export default function Setup() {
  const { status } = state;
  /** @type {{ data?: Doctor, error?: Error }} */
  const { data: doctor, error } = useRead('/doctor', { tick: Math.floor(Date.now() / REFRESH_MS) });
  return html`
    <section class="setup">
      <${Head} title="Setup" about=${doctor && !error && summary(doctor)} />
      ${doctor && !error ? html`<${Report} ...${doctor} />` : html`<div class="card"><${Missing} what="the cost of failures" error=${error} /></div>`}
      ${state.me?.credential === 'link' && html`<${PasswordSuggestion} />`}
      ${status && html`<${Addresses} nodes=${status.nodes} hasRouter=${Boolean(status.routers?.length)} /><${Alarms} status=${status} /><${Backups} status=${status} />`}
    </section>`;
}

function PasswordSuggestion() {
  const about = `Your link works only once. With an account, you need no command line to sign in.${may('admin') ? '' : ' Ask an admin for one.'}`;
  const create = () => openDialog(html`<${NewLogin} kind="account" defaultRole="admin" />`);
  return html`<${Card} title="Sign in with a password" about=${about} actions=${html`<${Action} needs="admin" icon="user" onClick=${create}>Create an account<//>`} />`;
}

/** @param {Doctor} doctor */
function summary({ danger, has_ended, failures, caveat }) {
  const nodes = failures.filter(({ part }) => part === 'node');
  const isPair = !has_ended && nodes.every((node) => node.changes_after_confirmation);
  const clauses = [danger, isPair && 'if one node fails, changes continue after a confirmation'].filter(Boolean);
  if (clauses.length > 0) return capital(clauses.join('; '));
  if (nodes.some((it) => it.changes === 'unknown' || it.dns.some(({ outcome }) => outcome === 'unknown'))) return 'The cost of some failures is unknown';
  if (caveat) return 'No failure of one machine is known to end changes or DNS';
  return `${nodes[0]?.dns.length ? 'Changes and DNS' : 'Changes'} survive the failure of any one machine`;
}

/** @param {Doctor} props */
function Failures({ failures, todo, caveat }) {
  // Red asks for action. The backups end with their machine in every setup, and so does the DNS of a lost site.
  const isFinished = todo.every(isSuggestion);
  /** Title, the words for `continues` and `ends`, and the outcome in a row. @type {[string, string, string, (cost: Doctor['failures'][number]) => Outcome | null][]} */
  const all = [['Changes', 'Continue', 'End', (it) => it.changes]];
  failures[0]?.dns.forEach(({ address, site }, index) => all.push([`DNS${address ? ` at ${address}` : ''}${site ? ` in ${site}` : ''}`, 'Stays', 'Ends', (it) => it.dns[index].outcome]));
  all.push(['Failover names', 'Move', 'Freeze', (it) => it.failover], ['Backups', 'Continue', 'End', (it) => it.backups], ['DHCP', 'Stays', 'Ends', (it) => it.dhcp ?? null]);
  const columns = all.filter(([, , , outcome]) => failures.some(outcome));
  const rows = failures.map((cost) => {
    const label = { node: cost.name, site: `Site ${cost.name}`, vote_file: 'Tiebreaker', router: `Router ${cost.name}` }[cost.part];
    const cells = columns.map(([title, continues, ends, of]) => {
      if (title === 'Changes' && cost.changes_after_confirmation) return html`<${State} tone="ok">After a confirmation<//>`;
      const outcome = of(cost) ?? 'unknown';
      const isExpected = ['ends', 'partly'].includes(outcome) && (isFinished || title === 'Backups');
      return html`<${State} tone=${isExpected ? 'info' : TONES[outcome]}>${{ continues, ends, partly: title.startsWith('DNS') ? 'Only your names' : 'Some move', unknown: 'Unknown' }[outcome]}<//>`;
    });
    return { key: cost.part + cost.name, cells: [html`${label}${cost.is_down && html` <span class="kind deleted">Down</span>`}`, ...cells] };
  });
  const notes = [caveat && `${caveat}.`, failures.some((it) => it.is_down) && 'What is down counts as failed in every row.'];
  return html`
    <${Card} title="If this fails" about=${notes.filter(Boolean).join(' ')}>
      <div class="costs"><${Table} columns=${['Part', ...columns.map(([title]) => title)]} rows=${rows} /></div>
    <//>`;
}

/** @param {Doctor} props */
function Report(props) {
  /** The steps of each task. @type {Doctor['todo'][]} */
  const tasks = [];
  for (const step of props.todo) {
    if (step.is_next_step) tasks.at(-1)?.push(step);
    else tasks.push([step]);
  }
  const dangers = tasks.filter(([first]) => !isSuggestion(first));
  const suggestions = tasks.filter(([first]) => isSuggestion(first));
  // Dangers keep their order of urgency. Suggestions with a button come first.
  suggestions.sort(([one], [other]) => Number(!buttonFor(one.command)) - Number(!buttonFor(other.command)));
  return html`
    <${Tasks} title="Dangers" tasks=${dangers} hasSudo=${props.has_sudo} />
    <${Failures} ...${props} />
    <${Tasks} title="Suggestions" tasks=${suggestions} hasSudo=${props.has_sudo} />`;
}

/** @param {Doctor['todo'][number]} step */
const isSuggestion = ({ level }) => level === 'suggestion';

/** @param {{ title: string, tasks: Doctor['todo'][], hasSudo?: boolean }} props */
const Tasks = ({ title, tasks, hasSudo }) => tasks.length > 0 && html`
  <${Card} title=${title}>
    <ul class="problems" aria-label=${title}>${tasks.map((steps) => html`
      <li key=${steps[0].text}>${!isSuggestion(steps[0]) && html`<${State} tone=${TONES[steps[0].level]} />`}
        <div class="column">${steps.map((step) => html`<${Step} ...${step} hasSudo=${hasSudo} />`)}</div>
      </li>`)}
    </ul>
  <//>`;

/**
 * A step has a command only if the web UI cannot do it. The browser's machine may have no client, so that is spelled for a node.
 * @param {Doctor['todo'][number] & { hasSudo?: boolean }} props
 */
function Step({ text, command, on, hasSudo }) {
  const prose = html`<${Prose} text=${text} />`;
  if (!command) return html`<div>${prose}</div>`;
  const button = buttonFor(command);
  if (button) {
    return html`
      <div class="offer">
        <div>${prose}${!may('admin') && ' Ask an admin.'}</div>
        <${Action} needs="admin" icon="plus" onClick=${button.run}>${button.label}<//>
      </div>`;
  }
  const link = parts(`\`${command}\``).find(({ href }) => href);
  if (link) return html`<div>${prose} Go to <a class="inline" href=${link.href}>${link.text}</a>.</div>`;
  const place = on.length ? listed(on) : /^(sudo )?router-hosts /.test(command) && 'a node';
  return html`<div>${prose}${place && ` Run on ${place}:`}<${Copy} text=${hasSudo ? command.replace(/^router-hosts /, 'sudo $&') : command} /></div>`;
}

/** The button that does the same as a command. @param {string | null} command */
function buttonFor(command) {
  const [, hostname, ip_address, options] = /^router-hosts host add (\S+) (\S+)((?: --(?:alias|tag) [^\s']+)*)$/.exec(command ?? '') ?? [];
  if (!hostname) return BUTTONS.find((button) => button.command === command);
  const values = (/** @type {string} */ option) => [...options.matchAll(new RegExp(` --${option} (\\S+)`, 'g'))].map(([, value]) => value);
  const body = { hostname, ip_address, aliases: values('alias'), tags: values('tag') };
  return { label: `Add ${hostname}`, run: () => attempt(() => saveEdits(`${hostname} saved`, [{ add: body }])) };
}

/** @param {{ nodes: Member[], hasRouter: boolean }} props */
function Addresses({ nodes, hasRouter }) {
  const shared = nodes.flatMap((node) => (node.vips ?? []).map((vip) => ({ node: node.name, ...vip })));
  const rows = shared.map(({ node, address, interface: port, state: role, cause, unanswered, proven }) => {
    const problem = cause ? capital(cause) : unanswered && 'Gets no answers from the address';
    const state = html`<${State} tone=${problem ? 'warn' : role === 'holds' || proven ? 'ok' : 'wait'}>${problem || (role === 'holds' ? 'Holds it' : proven === false ? 'Stands by, not proven' : 'Stands by')}<//>`;
    return { key: node + address, cells: [address || '–', node, port, state] };
  });
  const servers = shared.length ? [...new Set(shared.map((it) => it.address).filter(Boolean))] : nodes.filter((node) => node.resolver).map((node) => node.address.replace(/:\d+$/, ''));
  const text = hasRouter && !shared.length
    ? `Devices can keep asking the router. The nodes answer at ${listed(servers)}.`
    : `In the settings of the DHCP server, give devices ${listed(servers)}.`;
  return servers.length > 0 && html`
    <${Card} title="DNS servers" about=${html`<${Prose} text=${text} />`}>
      ${rows.length > 0 && html`<${Table} columns=${['Address', 'Machine', 'Interface', 'State']} long="State" rows=${rows} />`}
    <//>`;
}

const BUTTONS = [
  { command: 'router-hosts invite', label: 'Add node', run: () => openDialog(html`<${Invite} />`) },
  { command: 'router-hosts alarm add URL --summary', label: 'Set up alarms', run: () => openDialog(html`<${NewDestination} />`) },
  { command: 'router-hosts alarm add URL --heartbeat', label: 'Set up a heartbeat', run: () => openDialog(html`<${NewDestination} isHeartbeat />`) },
];

/** @type {Record<string, Tone>} */
const TONES = { continues: 'ok', partly: 'warn', ends: 'bad', unknown: 'wait', problem: 'bad', warning: 'warn', risk: 'warn' };

/** The page renders with each status, and then reads the costs again if they are this old. */
const REFRESH_MS = 4000;
