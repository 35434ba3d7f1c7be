// The routers without a node: their states, and how one is added and removed.

import { url } from '../api.js';
import { capital, count } from '../format.js';
import { Dialog, Field, openDialog, useForm } from '../forms.js';
import { change } from '../sending.js';
import { may, state } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, Card, html, Menu, Notice, Prose, State, Table } from '../ui.js';
import { Copy, Secret } from './secret.js';

/** @import { Router, RouterSteps } from '../types.js' */
/** @import { Tone } from '../ui.js' */

/** The routers, and then the access points. @param {{ routers?: Router[], access_points?: Router[] } | null | undefined} status */
export const allRouters = (status) => [...status?.routers ?? [], ...status?.access_points ?? []];

/** @param {{ routers: Router[] }} props */
export const Routers = ({ routers }) => (routers.length > 0 || may('admin')) && html`
  <${Card} title="Routers" about=${routers.length ? 'They have no node. A node checks what they get.' : 'A router without a node can answer the names, too.'}
    actions=${html`<${Action} needs="admin" icon="plus" onClick=${() => openDialog(html`<${NewRouter} />`)}>Add router<//>`}>
    ${routers.length > 0 && html`<${Table} columns=${['Router', 'Kind', 'Gets', 'Checked by', 'State', '']} long="State" rows=${routers.map(facts)} />`}
  <//>`;

/** @param {Router} router */
function facts(router) {
  const { name, address, kind, site, node, detail, copy } = router;
  const place = [address !== name && address, site].filter(Boolean).join(', ');
  const remark = detail ? `it ${detail}` : copy?.warning;
  const ask = () => openDialog(html`<${Removal} name=${name} kind=${kind} />`);
  const menu = may('admin') && html`
    <${Menu} label="Actions for ${name}">
      <${Action} needs="admin" icon="info" onClick=${() => attempt(() => add({ address, kind, site: site ?? '' }).then(openDialog))}>${WITH_RECEIVER.includes(kind) ? 'Repair' : 'Show the settings'}<//>
      <${Action} needs="admin" icon="trash" onClick=${ask}>Remove<//>
    <//>`;
  const dns = html`<div><${RouterState} router=${router} />${remark && html`<p><small><${Prose} text=${remark} /></small></p>`}</div>`;
  return { key: name, cells: [html`<span>${name}</span>${place && html` <small>${place}</small>`}`, KINDS[kind] ?? kind, gets(router), node ?? 'No node', dns, menu] };
}

/** @param {Router} router */
function gets({ kind, domains, copy }) {
  const devices = copy?.devices === undefined ? 'devices' : count(copy.devices, 'device');
  if (kind === 'access-point') return `Names of ${devices}, for LuCI`;
  if (!WITH_RECEIVER.includes(kind)) return domains.join(', ');
  if (copy?.devices !== undefined) return `A copy; names of ${devices}, for LuCI`;
  return copy?.leases ? `A copy; sends ${count(copy.leases, 'lease')}` : 'A copy';
}

/** @param {{ router: Router }} props */
export const RouterState = ({ router }) => html`<${State} tone=${router.is_checking && router.state === 'right' ? 'wait' : TONES[router.state] ?? 'wait'}>${capital(router.summary)}<//>`;

function NewRouter() {
  const form = useForm({ kind: 'openwrt', address: '', name: '', site: '', domains: '' }, { ROUTER_EXISTS: 'name' });
  const { kind, address, name, site, domains } = form.values;
  const [hasReceiver, isStored] = [WITH_RECEIVER.includes(kind), kind !== 'fritzbox'];
  const hasSites = state.status?.nodes.some((node) => node.site);
  const onSubmit = () => add({
    kind, address: address.trim(), name: name.trim() || undefined, site: site.trim() || undefined,
    domains: hasReceiver ? [] : domains.split(/[\s,]+/).filter(Boolean),
  }).then((result) => (form.close(), openDialog(result)));
  return html`
    <${Dialog} title="Add router" action=${hasReceiver ? 'Show the command' : isStored ? 'Add and show the settings' : 'Show the setting'} form=${form} onSubmit=${onSubmit}>
      <${Field} form=${form} name="kind" label="Kind" options=${Object.entries(KINDS)} />
      ${isStored && html`
        <${Field} form=${form} name="address" label="Address" mono placeholder="192.168.1.1" />
        <${Field} form=${form} name="name" label="Name" optional />`}
      ${isStored && !hasReceiver && html`<${Field} form=${form} name="domains" label="Domains" optional mono help="By default the private ones that have names." />`}
      ${hasSites && html`<${Field} form=${form} name="site" label="Site" optional help="By default that of this node." />`}
    <//>`;
}

/** Stores a router, and returns the dialog with its settings, or with the command for one that needs SSH. @param {{ address: string, kind: string, name?: string, site?: string, domains?: string[] }} body */
async function add(body) {
  const { address, kind, name, site } = body;
  if (!WITH_RECEIVER.includes(kind)) return stepsDialog(`Settings for ${KINDS[kind] ?? kind}`, await change('Router added', '/routers', { method: 'POST', body, once: true, ifLost: 'its menu shows the settings' }));
  const words = ['router-hosts', 'router', 'add', address || 'ADDRESS', '--kind', kind, ...(name ? ['--name', name] : []), ...(site ? ['--site', site] : [])];
  const command = words.map((word) => (/^[\w.:-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`)).join(' ');
  return html`<${Secret} title="Command for ${KINDS[kind]}" text=${command}>Run this on a machine of the cluster, as root. It logs in to the router once with SSH, and asks for its password.<//>`;
}

/** @param {{ name: string, kind: string }} props */
function Removal({ name, kind }) {
  const form = useForm({});
  async function onSubmit() {
    const removed = await save(`${name} removed`, url`/routers/${name}`, { method: 'DELETE', once: true, ifLost: 'delete the settings of router-hosts on the router, if it has any' });
    form.close();
    if (removed.steps.length) openDialog(stepsDialog(`Left to do on ${name}`, removed));
  }
  const loss = kind === 'access-point' ? 'Its LuCI loses the names of devices.' : 'Devices that ask this router lose the names of the cluster.';
  return html`<${Dialog} danger title="Remove ${name}?" action="Remove" gone=${!allRouters(state.status).some((router) => router.name === name) && name} form=${form} onSubmit=${onSubmit}><p>${loss}</p><//>`;
}

/** @param {string} title @param {RouterSteps} report */
const stepsDialog = (title, { steps, warnings = [] }) => html`
  <${Dialog} title=${title}>
    ${steps.map(({ text, lines }) => html`<p><${Prose} text=${lines ? `${text}:` : text} /></p>${lines && html`<${Copy} text=${lines} />`}`)}
    ${warnings.map((text) => html`<${Notice} title=${html`<${Prose} text=${text} />`} />`)}
  <//>`;

/** @type {Record<string, string>} */
export const KINDS = {
  openwrt: 'OpenWrt', 'access-point': 'OpenWrt access point', dnsmasq: 'Linux with dnsmasq', opnsense: 'OPNsense', pfsense: 'pfSense', unifi: 'UniFi', routeros: 'RouterOS',
  fritzbox: 'FRITZ!Box', other: 'Other router',
};
const WITH_RECEIVER = ['openwrt', 'access-point', 'dnsmasq'];
/** @type {Record<string, Tone>} */
const TONES = { right: 'ok', wrong: 'bad', silent: 'bad' };
