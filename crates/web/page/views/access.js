// Access: one's own session, accounts, tokens, client certificates, and the root certificate for browsers.

import { url } from '../api.js';
import { author, capital, date, decoded, listed, remaining } from '../format.js';
import { Confirm, Dialog, Field, invalid, openDialog, useForm } from '../forms.js';
import { signOut } from '../frame.js';
import { useRead } from '../live.js';
import { change } from '../sending.js';
import { may, ROLES, state } from '../state.js';
import { attempt, DownloadLink, save } from '../toast.js';
import { Action, Card, Head, html, Icon, Menu, Missing, Notice, State, Table } from '../ui.js';
import { Invitations, LOST_INVITATION } from './invitations.js';
import { Secret } from './secret.js';

/** @import { ComponentChild } from 'preact' */
/** @import { Form } from '../forms.js' */
/** @import { Certificate, Login } from '../types.js' */

export default function Access() {
  const { identity = '', role = 'viewer', node, credential = '', account } = state.me ?? {};
  const actions = html`
    ${account && credential !== 'proxy' && html`
      <${Action} needs="viewer" onClick=${() => openDialog(html`<${NewPassword} account=${account} />`)}>Change password<//>
      <${Action} needs="viewer" onClick=${() => signOut(true)}>Sign out everywhere<//>`}
    ${credential !== 'proxy' && html`<button onClick=${() => signOut()}>Sign out</button>`}`;
  return html`
    <section class="access">
      <${Head} title="Access" about=${may('admin') ? 'Who may see and change names' : 'An admin manages accounts and tokens'} />
      <${Card} title="You are ${author(identity)}" about="${capital(role)}: ${RIGHTS[role]}. Signed in on ${node} with a ${credential}." actions=${actions} />
      ${may('admin') && html`<${Accounts} /><${Tokens} /><${Certificates} /><${Invitations} ofClients />`}
      <${Trust} />
    </section>`;
}

/** @param {{ what: string, read: ReturnType<typeof useRead>, none: string, columns: string[], rows?: unknown[] }} props */
const List = ({ what, read, none, columns, rows }) =>
  !rows ? html`<${Missing} what=${what} error=${read.error} rows=${2} />` : rows.length ? html`<${Table} columns=${columns} rows=${rows} />` : html`<p class="none">${none}</p>`;

/** @param {string} role */
const badge = (role) => html`<span class="kind ${role === 'admin' ? 'changed' : ''}">${capital(role)}</span>`;

/** @param {Login} login */
const created = ({ created_at, created_by }) => `${date(created_at)} by ${author(created_by)}`;

/** The present state of an account or token; undefined after its end. @param {string} list its path @param {Login} login */
function useLogin(list, login) {
  /** @type {Login[] | undefined} */
  const all = useRead(list).data;
  return all ? all.find(({ name }) => name === login.name) : login;
}

/** Asks, and then deletes. @param {{ verb: string, name: string, path: string, warning?: ComponentChild, gone?: () => string | false, children: string }} props */
const End = ({ verb, name, path, ...rest }) => html`
  <${Confirm} title="${verb} ${name}?" action=${verb} run=${() => save(`${name} ${verb === 'Remove' ? 'removed' : 'revoked'}`, path, { method: 'DELETE' })} ...${rest} />`;

/** @param {{ list: string, login: Login, verb: string, warning?: ComponentChild, children: string }} props */
function EndLogin({ list, login, ...rest }) {
  const exists = useLogin(list, login);
  return html`<${End} name=${login.name} path=${list + url`/${login.name}`} gone=${() => !exists && login.name} ...${rest} />`;
}

/** @param {{ name: string, url: string }} account */
const showLink = ({ name, url: link }) => openDialog(html`
  <${Secret} title="The link for ${name}" text=${link} withQr>With this link, ${name} chooses a password. It works once, within 10 minutes.<//>`);

function Accounts() {
  const read = useRead('/users');
  const rows = /** @type {Login[] | undefined} */ (read.data)?.map((user, _, users) => {
    const warning = user.role === 'admin' && users.filter((it) => it.role === 'admin').length === 1 && html`
      <${Notice} role="status" title="${user.name} is the only admin account"><p>Afterwards, an admin can sign in only with a link from <code>router-hosts web</code>.</p><//>`;
    // A reset would end this session, and with it the dialog that has the link.
    const isOwn = user.name === state.me?.account;
    const reset = () => openDialog(html`<${Reset} login=${user} />`);
    const menu = html`
      <${Menu} label="Actions for ${user.name}">
        <${Action} icon="user" onClick=${() => openDialog(html`<${NewRole} list="/users" login=${user} warning=${warning} />`)}>Change role<//>
        ${!isOwn && html`<${Action} icon="key" onClick=${reset}>Reset password<//>`}
        <${Action} icon="trash" onClick=${() => openDialog(html`<${EndLogin} list="/users" login=${user} verb="Remove" warning=${warning}>The account and its sessions end at once.<//>`)}>Remove<//>
      <//>`;
    return { key: user.name, cells: [user.name, badge(user.role), html`<${State} tone=${user.has_password ? 'ok' : 'wait'}>${user.has_password ? 'Set' : 'Not set yet'}<//>`, created(user), menu] };
  });
  return html`
    <${Card} title="Accounts" about="For people. They sign in with a password on every node."
      actions=${html`<${Action} icon="plus" aria-keyshortcuts="n" onClick=${() => openDialog(html`<${NewLogin} kind="account" />`)}>New account<//>`}>
      <${List} what="the accounts" read=${read} rows=${rows} columns=${['Name', 'Role', 'Password', 'Created', '']} none="No accounts yet. Without one, signing in needs a link from the command line." />
    <//>`;
}

function Tokens() {
  const read = useRead('/tokens');
  const rows = /** @type {Login[] | undefined} */ (read.data)?.map((token) => {
    const end = token.expired ? html`<${State} tone="bad">Expired<//>` : token.expires_at ? `In ${remaining(token.expires_at)}` : 'Never';
    const menu = html`
      <${Menu} label="Actions for ${token.name}">
        ${!token.domain && html`<${Action} icon="user" onClick=${() => openDialog(html`<${NewRole} list="/tokens" login=${token} />`)}>Change role<//>`}
        <${Action} icon="trash" onClick=${() => openDialog(html`<${EndLogin} list="/tokens" login=${token} verb="Revoke">Programs that use this token are refused at once.<//>`)}>Revoke<//>
      <//>`;
    return { key: token.name, cells: [token.name, html`${badge(token.role)}${token.domain && `only ${decoded(token.domain)}`}`, end, created(token), menu] };
  });
  return html`
    <${Card} title="Tokens" about="For scripts that use the REST API." actions=${html`<${Action} icon="plus" onClick=${() => openDialog(html`<${NewLogin} kind="token" />`)}>New token<//>`}>
      <${List} what="the tokens" read=${read} rows=${rows} columns=${['Name', 'Role', 'Expires', 'Created', '']} none="No tokens yet." />
    <//>`;
}

function Certificates() {
  const read = useRead('/certificates');
  const clients = /** @type {Certificate[] | undefined} */ (read.data?.certificates)?.filter((it) => it.role !== 'node');
  const revoked = clients?.filter((it) => it.state === 'revoked') ?? [];
  const rows = clients?.filter((it) => it.state !== 'revoked').map(({ identity, role, valid_until, state: validity }) => {
    const warning = identity === state.me?.identity && html`<${Notice} role="status" title="You are signed in with this certificate" />`;
    const onRevoke = () => openDialog(html`
      <${End} verb="Revoke" name=${author(identity)} path=${url`/certificates/${identity}`} warning=${warning}>Its certificate is refused at once, and an account or token of this identity ends, too.<//>`);
    const isOfMember = state.status?.nodes.some((node) => identity === `admin:root@${node.name}.${node.id}`);
    const menu = !isOfMember && html`<${Menu} label="Actions for ${author(identity)}"><${Action} icon="trash" onClick=${onRevoke}>Revoke<//><//>`;
    const tone = validity === 'valid' ? 'ok' : validity === 'unknown' ? 'wait' : 'bad';
    return { key: identity, cells: [author(identity), badge(role), html`<${State} tone=${tone}>${capital(validity)}<//>`, valid_until ? date(valid_until) : '–', menu] };
  });
  return html`
    <${Card} title="Client certificates" about="For the command line and other programs.${read.data?.has_unknown_clients ? ' External certificates are listed only if they are revoked.' : ''}"
      actions=${html`<${Action} icon="plus" onClick=${() => openDialog(html`<${NewLogin} kind="client" />`)}>Invite a client<//>`}>
      <${List} what="the certificates" read=${read} rows=${rows} columns=${['Name', 'Role', 'State', 'Valid until', '']} none="No client has a certificate from an invitation." />
      ${revoked.length > 0 && html`<details class="none"><summary>${revoked.length} revoked</summary><p>${revoked.map((it) => `${author(it.identity)} (${it.role})`).join(', ')}</p></details>`}
    <//>`;
}

function Trust() {
  const { data, error } = useRead('/trust');
  const create = () => attempt(() => save('Root certificate created', '/trust', { method: 'POST' }));
  const actions = data && (data.created
    ? html`<${DownloadLink} path="/trust/root.crt"><${Icon} name="down" />Download the root<//>`
    : html`<${Action} needs="admin" icon="shield" onClick=${create}>Create the root<//>`);
  const about = data && `Browsers warn about this web UI until they have the cluster's root certificate. It is valid only for private addresses and names in ${listed(data.domains)}.`;
  return html`
    <${Card} title="Trust this web UI" about=${about} actions=${actions}>
      ${!data && html`<${Missing} what="the root certificate" error=${error} rows=${2} />`}
      ${data?.created && html`
        <ol class="steps">
          <li>Download the root, and compare its SHA-256 with that of <b>router-hosts web trust</b> on a machine of the cluster:<br /><code>${data.sha256}</code></li>
          <li>Install it as a certificate authority (CA) for websites, in the settings of your system or browser. On iOS, also turn it on under Certificate Trust Settings.</li>
          <li>Restart the browser.</li>
        </ol>`}
    <//>`;
}

/** @param {{ form: Form }} props */
const RoleField = ({ form }) => html`
  <${Field} form=${form} name="role" label="Role" options=${ROLES.map((role) => [role, `${capital(role)}: ${RIGHTS[role]}`])} />
  ${form.values.role === 'admin' && html`
    <${Notice} role="status" title="An admin has full control"><p>An admin can invite a node, and so obtain the CA key.</p><//>`}`;

/** @param {{ kind: 'account' | 'token' | 'client', defaultRole?: string }} props */
export function NewLogin({ kind, defaultRole = 'editor' }) {
  const form = useForm({ name: '', role: defaultRole, expires: '90d', domain: '' }, { NAME_TAKEN: 'name' });
  const { role, expires, domain } = form.values;
  async function onSubmit() {
    const name = form.values.name.trim();
    if (!name) throw invalid('name', 'enter a name');
    /** @param {string} path @param {string} ifLost */
    async function post(path, ifLost, more = {}) {
      const created = await change(`${capital(kind)} ${name} created`, path, { method: 'POST', body: { name, role, ...more }, once: true, ifLost });
      form.close();
      return created;
    }
    if (kind === 'account') return showLink(await post('/users', LOST_LINK));
    if (kind === 'client') {
      const { token } = await post('/cluster/invitations', LOST_INVITATION);
      return openDialog(html`<${Secret} title="The invitation for ${name}" text="router-hosts join ${token}" withQr>Run this on the machine that is to have access, within 15 minutes. It works once.<//>`);
    }
    const { token } = await post('/tokens', 'its secret was lost with the answer: revoke it, and create another one', { expires: expires || undefined, domain: (role === 'editor' && domain.trim()) || undefined });
    return openDialog(html`<${Secret} title="The token ${name}" text=${token}>Copy it now: it is not shown again. Send it in the header <code>Authorization: Bearer</code>.<//>`);
  }
  return html`
    <${Dialog} title=${kind === 'client' ? 'Invite a client' : `New ${kind}`} form=${form} onSubmit=${onSubmit}>
      <${Field} form=${form} name="name" label="Name" placeholder=${{ account: 'family', token: 'ci-deploy', client: 'laptop' }[kind]} />
      <${RoleField} form=${form} />
      ${kind === 'token' && html`
        <${Field} form=${form} name="expires" label="Expires" required=${false} options=${[['7d', 'In 7 days'], ['30d', 'In 30 days'], ['90d', 'In 90 days'], ['365d', 'In a year'], ['', 'Never']]} />
        ${role === 'editor' && html`<${Field} form=${form} name="domain" label="Domain" optional placeholder="ci.lan" help="The token can change only names in it." />`}`}
    <//>`;
}

/** @param {{ list: string, login: Login, warning?: ComponentChild }} props `warning`: about the loss of the present role */
function NewRole({ list, login, warning }) {
  const present = useLogin(list, login);
  const { name, role, version } = present ?? login;
  const form = useForm({ role }, {}, { edits: name });
  const onSubmit = () => save(`${name} has the ${form.values.role} role`, list + url`/${name}`, { method: 'PATCH', body: form.values, version }).then(form.close);
  return html`<${Dialog} title="The role of ${name}" gone=${!present && name} form=${form} onSubmit=${onSubmit}><${RoleField} form=${form} />${form.isUsed && warning}<//>`;
}

/** @param {{ login: Login }} props */
function Reset({ login }) {
  const { name } = login;
  const exists = useLogin('/users', login);
  const form = useForm({});
  async function onSubmit() {
    const account = await change(`The password of ${name} is reset`, url`/users/${name}/password`, { method: 'DELETE', once: true, ifLost: LOST_LINK });
    form.close();
    showLink(account);
  }
  return html`
    <${Dialog} danger title="Reset the password of ${name}?" action="Reset" gone=${!exists && name} form=${form} onSubmit=${onSubmit}>
      <p>The password and all sessions of the account end. You get a link with which to choose a new one.</p>
    <//>`;
}

/** @param {{ account: string }} props */
function NewPassword({ account }) {
  const form = useForm({ current_password: '', password: '' }, { WRONG_PASSWORD: 'current_password', INVALID_PASSWORD: 'password' });
  async function onSubmit() {
    await save('Password changed', url`/users/${account}/password`, { method: 'PUT', body: form.values, once: true, renewsSession: true });
    form.close();
  }
  return html`
    <${Dialog} title="Change password" form=${form} onSubmit=${onSubmit}>
      <input hidden autocomplete="username" value=${account} />
      <${Field} form=${form} name="current_password" label="Current password" type="password" autocomplete="current-password" />
      <${Field} form=${form} name="password" label="New password" type="password" autocomplete="new-password" help="At least 12 characters. Your other sessions end." />
    <//>`;
}

const LOST_LINK = 'the link was lost with the answer: reset the password to get a new one';
/** @type {Record<string, string>} */
const RIGHTS = { viewer: 'sees names, history and nodes', editor: 'changes names', admin: 'manages names, nodes and access' };
