// Changes and differences of hosts and records, as History, Import and One name show them.

import { amount, amountOf, author, capital, checkOptions, clock, day, decoded, homeOf, letters, listed, moment, nodeOf, userTags } from './format.js';
import { answer } from './query.js';
import { html, Icon, Name } from './ui.js';

/** @import { ComponentChildren } from 'preact' */
/** @import { Change, Difference, Host } from './types.js' */

/** The fields of a host or record as text, by label. @param {Host | null} host @returns {Record<string, string>} */
export function fields(host) {
  if (!host) return {};
  const every = host.policy_interval_ms && `every ${host.policy_interval_ms} ms, timeout ${host.policy_timeout_ms} ms`;
  return {
    Name: letters(host),
    [host.type ?? 'Address']: answer(host),
    'MAC address': host.mac ?? '',
    Aliases: host.aliases.map((alias) => letters(host, alias)).join(' '),
    Node: nodeOf(host) ?? '',
    Tags: userTags(host).join(' '),
    'Lives in': homeOf(host) ?? '',
    Comment: host.comment ?? '',
    State: host.disabled ? 'disabled' : '',
    Site: host.policy_site ?? '',
    Failover: host.policy_priority ? [`order ${host.policy_priority}`, host.policy_lists && `also ${host.policy_lists}`, host.policy_check, checkOptions(host, 'policy_'), every, host.policy_mode].filter(Boolean).join(', ') : '',
    Drained: host.policy_drained ? host.ip_address : '',
    TTL: typeof host.ttl === 'number' ? `${host.ttl} s` : '',
    Expires: host.expires_at ? moment(host.expires_at) : '',
  };
}

/** The fields that differ: label, old text, new text. @param {Pick<Difference, 'before' | 'after'>} difference */
function differing({ before, after }) {
  const [old, now] = [fields(before), fields(after)];
  const labels = Object.keys({ ...old, ...now }).filter((label) => label !== 'Name' || (before && after));
  return labels.map((label) => [label, old[label] ?? '', now[label] ?? '']).filter(([, from, to]) => from !== to);
}

/** @param {Difference} difference */
export const subject = ({ before, after }) => /** @type {Host} */ (after ?? before);

/** What differs in a host that stays, in one line. @param {Difference} difference */
export const inBrief = (difference) =>
  differing(difference).map(([label, from, to]) => {
    if (label === 'State') return to ? 'Disabled' : 'Enabled';
    return `${['Address', subject(difference).type].includes(label) ? '' : `${label}: `}${from || 'none'} → ${to || 'none'}`;
  }).join('; ');

/** @param {{ differences: Difference[], total?: number, remark?: (difference: Difference) => ComponentChildren }} props */
export const Differences = ({ differences, total = differences.length, remark }) => html`
  ${differences.slice(0, DIFFERENCES_MAX).map((difference) => html`
    <article class="diff">
      <header><${Name} name=${letters(subject(difference))} /><small>${difference.change}</small>${remark?.(difference)}</header>
      ${differing(difference).map(([label, from, to]) => html`
        ${from && html`<div class="del"><span>−</span><span>${label}</span><code>${marked(from, to)}</code></div>`}
        ${to && html`<div class="ins"><span>+</span><span>${label}</span><code>${marked(to, from)}</code></div>`}`)}
    </article>`)}
  ${total > DIFFERENCES_MAX && differences.length > 0 && html`<p>And ${total - DIFFERENCES_MAX} more.</p>`}`;

/** A text, with a mark on what lies between the start and the end that it shares with another. @param {string} text @param {string} other */
function marked(text, other) {
  const [own, theirs] = [text, other].map((it) => it.split(/([\s.:,]+)/));
  let [start, end] = [0, 0];
  while (start < own.length && own[start] === theirs[start]) start++;
  while (start + end < Math.min(own.length, theirs.length) && own.at(-1 - end) === theirs.at(-1 - end)) end++;
  if (start + end === 0 || start + end === own.length) return text;
  const middle = own.slice(start, own.length - end).join('');
  return html`${own.slice(0, start).join('')}${middle.startsWith(' ') && ' '}<mark>${middle.trimStart()}</mark>${own.slice(own.length - end).join('')}`;
}

/** @param {Change} change @returns {{ kind: string, icon: string, title: string, detail: string }} */
export function summary({ action, hosts, records = 0, differences, verdicts = [], moves = [], rejoined, object = '', machine, drained, resumed }) {
  if (rejoined) return { kind: 'failover', icon: 'failover', title: rejoined, detail: 'It follows the cluster again' };
  const names = [...new Set(differences.slice(0, 50).map((difference) => letters(subject(difference))))];
  if (drained || resumed) return { kind: 'failover', icon: 'failover', title: drained ? `Drained ${listed(drained)}` : `Resumed ${listed(resumed ?? [])}`, detail: names.slice(0, 6).join(', ') };
  const judged = verdicts.map(({ address, verdict }) => `${address} is ${verdict}`);
  const [move] = moves;
  if (verdicts.length || (names.length === 1 && move && differences.some((it) => subject(it).policy_priority))) {
    const moved = move && (move.before.length && move.after.length ? `${move.name} moved to ${move.after.join(', ')}${move.site ? ` in ${move.site}` : ''}` : `${move.after.length ? 'Added' : 'Deleted'} ${move.name}`);
    return { kind: 'failover', icon: 'failover', title: decoded(moved ?? judged[0]), detail: (move && judged.join(', ')) || verdicts[0]?.check || 'Failover name' };
  }
  if (machine) return { kind: 'access', icon: 'nodes', title: `${action === 'forget machine' ? 'Deleted' : 'Saved'} the settings of ${machine}`, detail: 'For a machine that replaces it' };
  const verb = VERBS[action];
  if (!hosts && !records && !differences.length) {
    const [kind, icon] = action.endsWith('snapshot') ? ['snapshots', 'snapshot'] : verb ? ['edits', 'names'] : ['access', 'key'];
    const [before, after] = TITLES[action]?.split('*') ?? [capital(action)];
    if (after === undefined) return { kind, icon, title: before, detail: capital(object) };
    return { kind, icon, title: object ? before + object + after : capital(action), detail: '' };
  }
  const icon = { undo: 'undo', rollback: 'snapshot', import: 'up', expire: 'wait' }[action];
  const all = (/** @type {string} */ kind) => differences.length > 0 && differences.every((it) => it.change === kind);
  const [did, shape] = all('added') ? ['Added', 'plus'] : all('deleted') ? ['Deleted', 'trash'] : ['Changed', 'pen'];
  // An import can delete, too. Without its differences, that is not known.
  const done = action === 'import' && all('deleted') ? did : action === 'import' && !differences.length ? 'Imported or deleted' : verb || did;
  if (differences.length !== 1) {
    const [deleted, others] = [true, false].map((is) => differences.filter((it) => (it.change === 'deleted') === is).map(subject));
    const isMixed = (!verb || action === 'import') && deleted.length > 0 && others.length > 0;
    const what = names.length === 1 ? names[0] : isMixed ? `${amountOf(others)}, deleted ${amountOf(deleted)}` : amount(hosts, records);
    return { kind: 'edits', icon: icon ?? 'names', title: `${done} ${what}`, detail: names.length === 1 ? amount(hosts, records) : names.slice(0, 6).join(', ') };
  }
  return { kind: 'edits', icon: icon ?? shape, title: `${done} ${names[0]}`, detail: all('changed') ? inBrief(differences[0]) : answer(subject(differences[0])) };
}

/** Changes by day. @param {{ changes: Change[], current?: number, level?: string }} props `changes`: the newest first */
export const ChangeList = ({ changes, current, level = 'h2' }) =>
  [...new Set(changes.map((change) => day(change.changed_at)))].map((title) => html`
    <${level} key=${title} class="day">${title}<//>
    <ol key="${title} list">${changes.filter((change) => day(change.changed_at) === title).map((change) => html`
      <${Entry} key=${change.revision} href="#/history/${change.revision}" isCurrent=${change.revision === current} ...${summary(change)}
        time=${clock(change.changed_at)} by=${change.action === 'judge' ? 'health check' : author(change.changed_by)} />`)}
    </ol>`);

/** @param {{ href: string, isCurrent: boolean, icon: string, title: string, detail: string, time: string, by: string }} props */
export const Entry = ({ href, isCurrent, icon, title, detail, time, by }) => html`
  <li><a href=${href} aria-current=${isCurrent ? 'true' : undefined}>
    <span class="glyph"><${Icon} name=${icon} /></span><span class="what"><b>${title}</b><small>${detail}</small></span>
    <span class="by"><time>${time}</time><small>${by}</small></span>
  </a></li>`;

/** The actions that change names; an empty verb follows from the differences. @type {Record<string, string>} */
const VERBS = { import: 'Imported', rollback: 'Rolled back', undo: 'Undid a change of', expire: 'Expired:' };
/** The other actions. `*` is the object. @type {Record<string, string>} */
const TITLES = {
  'create snapshot': 'Created *', 'delete snapshot': 'Deleted *', 'add authority': 'Added a certificate authority', invite: 'Invited *',
  join: 'Admitted *', 'renew certificate': 'Issued a certificate for *', revoke: 'Revoked *', 'cancel invitation': 'Cancelled the invitation of *',
  'add web root': 'Created the root certificate', 'add user': 'Added *', 'update user': 'Changed *', 'remove user': 'Removed *',
  'create token': 'Created *', 'update token': 'Changed *', 'revoke token': 'Revoked *', 'create key': 'Created *',
  'reset password': 'Reset the password of *', 'set password': 'Set the password of *', 'sign out': 'Signed out * everywhere',
  recover: 'Recovered the cluster', restore: 'Restored a backup', 'replace authority': 'Replaced the certificate authority',
  'add router': 'Added *', 'remove router': 'Removed *', 'replace key': 'Replaced the key for *', 'install key': 'Installed the new key on *',
  'add destination': 'Added *', 'remove destination': 'Removed *', 'schedule backups': 'Scheduled backups', 'unschedule backups': 'Turned the daily backup off',
};
const DIFFERENCES_MAX = 50;
