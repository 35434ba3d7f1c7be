// A lease in the table of Names, and the buttons that make it a host.

import { useMemo } from 'preact/hooks';
import { url } from '../api.js';
import { capital, moment } from '../format.js';
import { Dialog, Field, invalid, openDialog, useForm } from '../forms.js';
import { useRead } from '../live.js';
import { may, state } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, html, Name } from '../ui.js';
import { NameAdvice, PLACES, SecondAddress, useRivals } from './name-form.js';
import { Secret } from './secret.js';

/** @import { Host, Lease } from '../types.js' */

/** The leases. Those of devices without a name have an empty one. @returns {Lease[]} */
export function useLeases() {
  const named = useMacs(state.leases, '/leases');
  const nameless = useMacs(state.nameless, '/leases?nameless=true');
  return useMemo(() => [...named, ...nameless], [named, nameless]);
}

/** Adds the MAC addresses. The stream of events lacks them, because only an admin may read them. @param {Lease[]} leases @param {string} path */
function useMacs(leases, path) {
  const tick = useMemo(() => leases.length && performance.now(), [leases]);
  /** @type {Lease[] | undefined} */
  const read = useRead(may('admin') && leases.length > 0 && path, { tick }).data;
  return useMemo(() => {
    const macs = new Map(read?.map((it) => [keyOf(it), it.mac]));
    return leases.map((it) => ({ ...it, mac: macs.get(keyOf(it)) }));
  }, [leases, read]);
}

/** Whether a device has sent a name that it does not get. @param {Lease} lease */
export const isUnused = ({ name, used }) => Boolean(name) && !used;

const keyOf = (/** @type {Lease} */ { node, ip_address, name }) => `${node} ${ip_address} ${name}`;

/** A lease as far as the search and the orders need it. @param {Lease} lease @returns {Host} */
export const leaseAsHost = (lease) => ({
  id: keyOf(lease), hostname: lease.name, ip_address: lease.ip_address, disabled: isUnused(lease), aliases: [], tags: [], comment: null, mac: lease.mac, version: '', updated_at: '',
});

/** The device, the origin and the end of a lease. @param {Lease} lease */
export function aboutLease({ name, node, source, ends_at, used, note, mac }) {
  const origin = source === 'container' ? `Container on ${node}` : `Lease from ${node}${ends_at ? `, ends ${moment(ends_at)}` : ''}`;
  if (!name) return [mac, origin].filter(Boolean).join(' · ');
  return (used ? [mac, origin, note] : [capital(note ?? 'not used'), mac, origin]).filter(Boolean).join(' · ');
}

/** @param {{ lease: Lease, index: number }} props */
export function LeaseRow({ lease, index }) {
  const { name, ip_address, source, used } = lease;
  const details = aboutLease(lease);
  const askForName = () => openDialog(html`<${NameDevice} lease=${lease} />`);
  return html`
    <tr class="lease ${isUnused(lease) ? 'off' : ''}" aria-rowindex=${index + 2}>
      <td class="pick" />
      <th scope="row">${name ? html`<${Name} name=${name} href=${url`#/explain/${name}`} />` : html`<i>No name</i>`}<span class="kind dhcp">${source === 'container' ? 'Container' : 'DHCP'}</span></th>
      <td class="answer"><code>${ip_address}</code></td>
      <td class="note" colspan="2" title=${details}><div>${details}</div></td>
      <td class="end">
        ${used && html`<${Action} class="small" aria-label="Keep ${name}" onClick=${() => attempt(() => keep(name))}>Keep<//>`}
        ${!name && html`<${Action} class="small" aria-label="Name ${ip_address}" onClick=${askForName}>Name<//>`}
      </td>
    </tr>`;
}

/** The form that names a device, and for an admin also reserves its address. @param {{ lease: Lease }} props */
function NameDevice({ lease }) {
  const form = useForm({ hostname: '', aliases: '' }, PLACES);
  const name = form.values.hostname.trim();
  const rivals = useRivals(name, lease.ip_address);
  async function onSubmit() {
    if (!name) throw invalid('hostname', 'enter a name, such as plug.lan');
    const { reservation } = await save(`${name} saved`, url`/leases/${name}/keep?ip_address=${lease.ip_address}`, KEEPING);
    form.close();
    if (reservation) showReservation(name, reservation);
  }
  return html`
    <${Dialog} title="Name the device at ${lease.ip_address}" action=${may('admin') ? 'Name and reserve' : 'Save'} form=${form} onSubmit=${onSubmit}>
      <p>${aboutLease(lease)}</p>
      <${Field} form=${form} name="hostname" label="Name" placeholder="plug.lan" help=${!may('admin') && 'Only an admin can also reserve the address.'} />
      <${NameAdvice} form=${form} />
      ${rivals.length > 0 && html`<${SecondAddress} name=${name} rivals=${rivals} />`}
    <//>`;
}

/** A repetition would find the host instead of the lease, and report no change. */
const KEEPING = { method: 'POST', once: true };

/** @param {string} name */
async function keep(name) {
  const { reservation } = await save(`${name} kept`, url`/leases/${name}/keep`, KEEPING);
  if (reservation) showReservation(name, reservation);
}

/** Shows the lines for a DHCP server that gets no reservations from the cluster. @param {string} name @param {{ advice: string, lines: string[] }} reservation */
const showReservation = (name, { advice, lines }) => openDialog(html`<${Secret} title="${name} is a host now" text=${lines.join('\n')}>${advice}<//>`);
