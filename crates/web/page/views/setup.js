// Setup: the DNS address, alarms and backups.

import { capital, listed } from '../format.js';
import { state } from '../state.js';
import { Card, Head, html, Missing, Prose, State, Table } from '../ui.js';
import { Alarms, Backups } from './alarms.js';

/** @import { Member } from '../types.js' */

export default function Setup() {
  const { status } = state;
  if (!status) return html`<section><${Head} title="Setup" /><div class="card"><${Missing} what="the setup" /></div></section>`;
  return html`
    <section>
      <${Head} title="Setup" />
      <${Addresses} nodes=${status.nodes} /><${Alarms} status=${status} /><${Backups} status=${status} />
    </section>`;
}

/** @param {{ nodes: Member[] }} props */
function Addresses({ nodes }) {
  const shared = nodes.flatMap((node) => (node.vips ?? []).map((vip) => ({ node: node.name, ...vip })));
  const rows = shared.map(({ node, address, interface: port, state: role, cause, rank, unanswered }) => {
    const problem = cause ? capital(cause) : unanswered && 'Gets no answers from the address';
    const state = html`<${State} tone=${problem ? 'warn' : role === 'holds' ? 'ok' : 'wait'}>${problem || (role === 'holds' ? 'Holds it' : 'Stands by')}<//>`;
    return { key: node + address, cells: [address || '–', node, port, String(rank ?? '–'), state] };
  });
  const servers = shared.length ? [...new Set(shared.map((it) => it.address).filter(Boolean))] : nodes.filter((node) => node.resolver).map((node) => node.address.replace(/:\d+$/, ''));
  const advice = shared.length ? '' : ' With one address from `router-hosts vip add IP`, no device waits for a machine that is off.';
  return servers.length > 0 && html`
    <${Card} title="DNS servers" about=${html`<${Prose} text="In the settings of the DHCP server, give devices ${listed(servers)}.${advice}" />`}>
      ${rows.length > 0 && html`<${Table} columns=${['Address', 'Node', 'Interface', 'Rank', 'State']} long="State" rows=${rows} />`}
    <//>`;
}
