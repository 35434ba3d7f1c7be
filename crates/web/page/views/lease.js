// A lease in the table of Names, and the button that makes it a host.

import { url } from '../api.js';
import { capital, moment } from '../format.js';
import { openDialog } from '../forms.js';
import { attempt, save } from '../toast.js';
import { Action, html, Name } from '../ui.js';
import { Secret } from './secret.js';

/** @import { Host, Lease } from '../types.js' */

/** A lease as far as the search and the orders need it. @param {Lease} lease @returns {Host} */
export const leaseAsHost = ({ name, ip_address, node, used }) => ({
  id: `${node} ${ip_address} ${name}`, hostname: name, ip_address, disabled: !used, aliases: [], tags: [], comment: null, version: '', updated_at: '',
});

/** @param {{ lease: Lease, index: number }} props */
export function LeaseRow({ lease, index }) {
  const { name, ip_address, node, source, ends_at, used, note } = lease;
  const isContainer = source === 'container';
  const origin = isContainer ? `Container on ${node}` : `Lease from ${node}${ends_at ? `, ends ${moment(ends_at)}` : ''}`;
  const details = used ? [origin, note].filter(Boolean).join(', ') : `${capital(note ?? 'not used')}. ${origin}`;
  return html`
    <tr class="lease ${used ? '' : 'off'}" aria-rowindex=${index + 2}>
      <td class="pick" />
      <th scope="row"><${Name} name=${name} href=${url`#/explain/${name}`} /><span class="kind dhcp">${isContainer ? 'Container' : 'DHCP'}</span></th>
      <td class="answer"><code>${ip_address}</code></td>
      <td class="note" title=${details}>${details}</td>
      <td class="end" colspan="2">${used && html`<${Action} class="small" aria-label="Keep ${name}" onClick=${() => attempt(() => keep(name))}>Keep<//>`}</td>
    </tr>`;
}

/** @param {string} name */
async function keep(name) {
  const { reservation } = await save(`${name} kept`, url`/leases/${name}/keep`, { method: 'POST' });
  if (reservation) openDialog(html`<${Secret} title="${name} is a host now" text=${reservation.lines.join('\n')}>${reservation.advice}<//>`);
}
