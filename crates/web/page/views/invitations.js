// Invitations: the open ones, and the form that adds or replaces a node.

import { url } from '../api.js';
import { author, capital, remaining } from '../format.js';
import { Dialog, Field, openDialog, useForm } from '../forms.js';
import { useRead } from '../live.js';
import { change } from '../sending.js';
import { outage, ROLES, state } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, Card, Failure, html, Table } from '../ui.js';
import { Secret } from './secret.js';

/** @import { Invitation } from '../types.js' */

/** The open invitations of clients, or those of nodes. @param {{ ofClients?: boolean }} props */
export function Invitations({ ofClients = false }) {
  const { data, error } = useRead(!outage() && '/cluster/invitations');
  const open = /** @type {Invitation[]} */ (data ?? []).filter((it) => ROLES.includes(it.role) === ofClients && (!it.ends_at || Date.parse(it.ends_at) > Date.now()));
  const cancel = (/** @type {string} */ id) => attempt(() => save('Invitation cancelled', url`/cluster/invitations/${id}`, { method: 'DELETE', once: true }));
  const rows = open.map(({ id, name, role, replaces, created_by, ends_at }) => ({
    key: id,
    cells: [name ?? 'Any name', ({ learner: 'No vote', voter: 'Node' }[role] ?? capital(role)) + (replaces ? `, replaces ${replaces}` : ''), author(created_by), ends_at ? `In ${remaining(ends_at)}` : '–', html`<${Action} class="small" aria-label="Cancel the invitation of ${name ?? 'any name'}" onClick=${() => cancel(id)}>Cancel<//>`],
  }));
  if (error && error.status !== 503) return html`<${Failure} error=${error} />`;
  return rows.length > 0 && html`<${Card} title="Open invitations"><${Table} columns=${['Name', 'Role', 'Created by', 'Expires', '']} rows=${rows} /><//>`;
}

export const LOST_INVITATION = 'its text was lost with the answer: cancel it, and create another one';

/** @param {{ replaced?: string }} props */
export function Invite({ replaced = '' }) {
  const form = useForm({ name: '', role: 'voter', replaces: replaced }, { NAME_TAKEN: 'name' });
  const { name, role, replaces } = form.values;
  async function onSubmit() {
    const body = { role, name: name.trim() || undefined, replaces: replaces || undefined };
    const { token } = await change('Invitation created', '/cluster/invitations', { method: 'POST', body, once: true, ifLost: LOST_INVITATION });
    form.close();
    // The second of two nodes needs the folder of the third vote.
    const staying = state.status?.nodes.filter((node) => node.name !== replaces) ?? [];
    const folder = role === 'voter' && staying.length === 1 && staying[0].vote_folder;
    openDialog(html`
      <${Secret} title="The invitation" text="router-hosts join ${token}${folder ? ` --vote '${folder.replaceAll("'", "'\\''")}'` : ''}" withQr>
        Run this on the new machine, as root, within 15 minutes. It works once. Keep it secret.${folder && ' Change the folder of --vote if that machine has another path.'}
      <//>`);
  }
  const replaceable = state.status?.nodes.map((node) => [node.name, node.name]) ?? [];
  const makesPair = role === 'voter' && replaceable.length - Number(Boolean(replaces)) < 2;
  return html`
    <${Dialog} title=${replaces ? `Replace ${replaces}` : 'Add node'} action="Create the invitation" form=${form} onSubmit=${onSubmit}>
      <${Field} form=${form} name="name" label="Name" optional help="Without one, the machine chooses its own." />
      ${!makesPair && html`<${Field} form=${form} name="role" label="Kind" options=${[['voter', 'Node: votes and writes a hosts file'], ['witness', 'Witness: only votes']]} />`}
      <${Field} form=${form} name="replaces" label="Replaces" optional options=${[['', 'No node'], ...replaceable]} help="That node is removed when the new one joins." />
    <//>`;
}
