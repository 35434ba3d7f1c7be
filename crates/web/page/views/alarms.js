// The cards of Setup that outlive a machine: the destinations of alarms, and the backups.

import { call, url } from '../api.js';
import { ago, author, count, duration } from '../format.js';
import { Check, Confirm, Dialog, Field, openDialog, useForm } from '../forms.js';
import { local } from '../live.js';
import { change } from '../sending.js';
import { may, reload, state } from '../state.js';
import { attempt, DownloadLink, save } from '../toast.js';
import { Action, Card, html, Icon, Menu, State, Table } from '../ui.js';

/** @import { Delivery, Status } from '../types.js' */

/** @param {{ status: Status }} props */
export function Alarms({ status: { destinations = [] } }) {
  const rows = destinations.map(({ name, origin, heartbeat, summary, after_seconds: after, error }) => {
    const path = url`/alarms/destinations/${name}`;
    const remove = () => save(`${name} removed`, path, { method: 'DELETE' });
    const gone = () => !state.status?.destinations?.some((other) => other.name === name) && name;
    const ask = () => openDialog(html`<${Confirm} title="Remove ${name}?" action="Remove" run=${remove} gone=${gone}>It gets no more messages. To add it again, you need its URL.<//>`);
    const menu = may('admin') && html`
      <${Menu} label="Actions for ${name}">
        <${Action} needs="admin" icon="to" onClick=${() => attempt(() => call(`${path}/test`, { method: 'POST' }).then(({ data }) => showTest(data)))}>Test<//>
        <${Action} needs="admin" icon="trash" onClick=${ask}>Remove<//>
      <//>`;
    const when = after ? `after ${duration(after * 1000)}` : 'at once';
    const gets = heartbeat ? 'Heartbeats' : `Alarms ${when}${summary ? ', with summaries' : ''}`;
    return { key: name, cells: [name, origin, gets, error ? html`<${State} tone="warn">${error}<//>` : 'None', menu] };
  });
  return html`
    <${Card} title="Alarms" about=${rows.length ? 'The nodes send notifications of problems to these destinations.' : 'No destination yet: a problem reaches no phone.'}
      actions=${html`<${Action} needs="admin" icon="plus" onClick=${() => openDialog(html`<${NewDestination} />`)}>Add destination<//>`}>
      ${rows.length > 0 && html`<${Table} columns=${['Name', 'Service', 'Gets', 'Last error', '']} long="Last error" rows=${rows} />`}
    <//>`;
}

/** @param {{ isHeartbeat?: boolean }} props */
export function NewDestination({ isHeartbeat = false }) {
  const form = useForm({ url: '', name: '', summary: true, heartbeat: isHeartbeat }, { DESTINATION_EXISTS: 'name' });
  const { name, summary, heartbeat } = form.values;
  const body = { ...form.values, name: name.trim(), summary: summary && !heartbeat };
  async function onSubmit() {
    const tested = await change('Destination added', '/alarms/destinations', { method: 'POST', body, once: true, ifLost: 'test it from its menu' });
    form.close();
    showTest(tested);
  }
  return html`
    <${Dialog} title="Add destination" action="Add and test" form=${form} onSubmit=${onSubmit}>
      <${Field} form=${form} name="url" label="URL" mono placeholder="https://ntfy.sh/SECRET"
        help="Of ntfy, Gotify, Telegram, Slack, Discord, Mattermost or Home Assistant. It is never shown again." />
      <${Field} form=${form} name="name" label="Name" optional />
      <${Check} form=${form} name="summary" label="Send one summary if many names fail at once" disabled=${heartbeat} />
      <${Check} form=${form} name="heartbeat" label="Send a sign of life every 5 minutes instead of alarms" />
    <//>`;
}

/** @param {{ deliveries: Delivery[] }} tested */
function showTest({ deliveries }) {
  const rows = deliveries.map(({ node, error }) => ({ key: node, cells: [node, html`<${State} tone=${error ? 'bad' : 'ok'}>${error ?? 'Delivered'}<//>`] }));
  reload();
  openDialog(html`<${Dialog} title="Test of ${deliveries[0]?.destination}"><${Table} columns=${['From', 'Result']} long="Result" rows=${rows} /><//>`);
}

/** @param {{ status: Status }} props */
export function Backups({ status: { backup, nodes } }) {
  const { last, schedule, unsaved_changes: unsaved = 0, problem } = backup ?? {};
  const place = (/** @type {{ node: string | null, by: string }} */ { node, by }) => (node ? `on ${node}` : `by ${author(by)}`);
  const isSilent = nodes.some((node) => node.name === schedule?.node && !node.reachable);
  const cells = [
    last?.at ? `${ago(last.at)} ${place(last)}` : 'None',
    last ? count(unsaved, 'change') : 'Everything',
    schedule ? html`<${State} tone=${problem || isSilent ? 'warn' : 'ok'}>${problem ? 'Ended' : isSilent ? 'Interrupted' : 'Daily'} ${place(schedule)}, ${isSilent ? 'which does not answer' : `in ${schedule.directory}`}<//>`
      : 'None',
  ];
  return html`
    <${Card} title="Backups" actions=${may('admin') && html`<${Download} />`}>
      <${Table} columns=${['Last backup', 'Not saved', 'Schedule']} long="Schedule" rows=${[{ key: '', cells }]} />
    <//>`;
}

/** Without a majority, the node sends its own copy, which lacks the key of the authority. */
export function Download() {
  const [path, label] = state.noMajority ? [local('/backup'), 'Download this node’s copy'] : ['/backup', 'Download a backup'];
  const about = state.noMajority ? 'After a restore of this backup, clients need invitations.' : 'The command “router-hosts backup key” prints the recovery key.';
  return html`<${DownloadLink} path=${path} aria-label=${label} title="Keep the file private. ${about}"><${Icon} name="down" /><span class="wide">${label}</span><//>`;
}
