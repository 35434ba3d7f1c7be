// The forms for a new name, and the fields that One name and Failover share with them.

import { useState } from 'preact/hooks';
import { send, url } from '../api.js';
import { failoverLink, failoverNames } from '../cluster.js';
import { grouped, homeOf, isFixed, letters, listed, seconds, words } from '../format.js';
import { Dialog, Field, invalid, useForm } from '../forms.js';
import { local, useRead } from '../live.js';
import { bits, storedName } from '../query.js';
import { withDryRun } from '../sending.js';
import { may } from '../state.js';
import { save } from '../toast.js';
import { html, Notice, Segments, useRested } from '../ui.js';
import { addressesIn, BOTH_ADDRESSES, isIpv6, saveEdits } from './device.js';

/** @import { Form } from '../forms.js' */
/** @import { DnsRecord, FailoverName, Host, WeakenedList } from '../types.js' */
/** @import { Parent } from '../ui.js' */

/** A record in the form that it has in differences. @param {DnsRecord} record @returns {Host} */
export const asHost = (record) => ({ ...record, data: record.notation ?? record.data, notation: undefined, hostname: record.name, ip_address: '', aliases: [] });

/** @param {{ type?: string, name?: string, edited?: FailoverName }} props `edited`: the failover list to change */
export function NewName({ type: firstType = 'Address', name = '', edited }) {
  const [type, setType] = useState(firstType);
  const failover = edited && failoverNames().find((list) => list.name === edited.name && list.site === edited.site);
  const form = useForm(
    { hostname: name, ip_address: '', mac: '', data: '', other: 'MX', port: '', priority: '0', weight: '0', tags: '', comment: '', aliases: '', ttl: '', expires: '', ...failoverValues(failover ?? edited) },
    { ...PLACES, data: type === 'Address' ? 'ip_address' : 'data' },
    { edits: edited && name },
  );
  const { values } = form;
  const hostname = values.hostname.trim();
  const isWildcard = hostname.startsWith('*.');
  const rivals = useRivals(type === 'Address' ? hostname : '', values.ip_address);
  // The choice holds only for the addresses that the user has seen.
  const [replaced, setReplaced] = useState('');
  const rivalsKey = rivals.map((host) => `${host.id} ${host.ip_address}`).join();
  const isReplacing = rivals.length > 0 && replaced === rivalsKey;
  const canReplace = new Set(rivals.map((host) => isIpv6(host.ip_address))).size === rivals.length;
  const fixed = rivals.find(isFixed);

  async function onSubmit() {
    if (!hostname) throw invalid('hostname', 'enter a name, such as nas.lan');
    const text = `${hostname} saved`;
    const notes = { tags: some(words(values.tags)), comment: some(values.comment.trim()), ttl: time(values, 'ttl') };
    if (type === 'Failover') {
      const path = url`/failover/${hostname}`;
      const body = failoverBody(values);
      const preview = async () => (await send(`${path}/preview`, { method: 'POST', body })).data.lists?.map(loss) ?? [];
      await save(text, path, { method: 'PUT', body, version: failover?.version, isNew: !edited, preview });
      if (!edited && location.hash.startsWith('#/failover')) history.replaceState(null, '', failoverLink({ name: storedName(hostname), site: body.site }));
    } else if (type !== 'Address' || isWildcard) {
      const [address, second] = type === 'Address' ? addressesIn(values.ip_address) : [];
      if (second) throw invalid('ip_address', 'add the two addresses of a wildcard one after the other');
      const kind = address ? (isIpv6(address) ? 'AAAA' : 'A') : type === 'Other' ? values.other : type;
      const numbers = type === 'SRV' ? ['priority', 'weight', 'port'].map((field) => `${short(values, field)} `).join('') : '';
      await save(text, '/records', withDryRun('/records', { name: hostname, type: kind, data: address ?? numbers + values.data.trim(), ...notes }));
    } else {
      const fields = { aliases: some(words(values.aliases)), site: some(values.site.trim()), expires_in_seconds: time(values, 'expires'), ...notes };
      const addresses = addressesIn(values.ip_address);
      await saveEdits(text, addresses.map((ip_address) => {
        // Only an IPv4 address can be reserved.
        const own = { ...fields, ip_address, mac: addresses.length > 1 && isIpv6(ip_address) ? undefined : some(values.mac.trim()) };
        const old = isReplacing && rivals.find((host) => isIpv6(host.ip_address) === isIpv6(ip_address));
        if (!old) return { add: { hostname, ...own } };
        const [aliases, tags] = /** @type {const} */ (['aliases', 'tags']).map((list) => own[list] && [...new Set([...old[list], ...own[list]])]);
        return { update: { ...own, id: old.id, version: old.version, aliases, tags } };
      }));
    }
    form.close();
  }

  const types = ['Address', ...(may('admin') ? ['Failover'] : []), 'CNAME', 'TXT', 'SRV', 'Other'];
  const [nameExample, dataExample] = OTHER_TYPES[values.other];
  const typed = words(`${values.primary} ${values.standby}`).map(bits);
  const disabled = failover?.candidates.filter((it) => it.standing === 'disabled' && typed.includes(bits(it.address))).map((it) => it.address) ?? [];
  const isHost = type === 'Address' && !isWildcard;
  return html`
    <${Dialog} sheet title=${edited ? `Edit ${name}` : 'New name'} gone=${edited && !failover && `The failover of ${name}`} form=${form} onSubmit=${onSubmit}>
      ${!edited && html`<${Segments} label="Type" options=${types.map((it) => [it, it])} value=${type} disabled=${form.isLocked} onChange=${(it) => (setType(it), form.setError(undefined))} />`}
      ${type === 'Other' && html`<${Field} form=${form} name="other" label="Record type" options=${Object.keys(OTHER_TYPES).map((it) => [it, it])} />`}
      <${Field} form=${form} name="hostname" label="Name" placeholder=${EXAMPLES[type] ?? nameExample} readonly=${Boolean(edited)} />
      ${type === 'Address' && html`<${Field} form=${form} name="ip_address" label="Address" mono placeholder="192.168.1.20" help=${isHost && BOTH_ADDRESSES} />`}
      ${isHost && may('admin') && html`<${MacField} form=${form} />`}
      ${!edited && { Address: values.ip_address, Failover: values.primary, CNAME: values.data }[type] && html`<${NameAdvice} form=${form} />`}
      ${rivals.length > 0 && html`
        <${SecondAddress} name=${hostname} rivals=${rivals} isReplaced=${isReplacing}>
          ${fixed ? html`<p>It lives in ${homeOf(fixed)}: <a class="inline" href="#/host/${fixed.id}" onClick=${form.close}>edit it there</a>.</p>` : canReplace && html`
            <div class="actions">
              <button type="button" class="small" aria-pressed=${isReplacing} disabled=${form.isLocked} onClick=${() => setReplaced(isReplacing ? '' : rivalsKey)}>Replace ${rivals.length === 1 ? 'it' : 'them'}</button>
            </div>`}
        <//>`}
      ${disabled.length > 0 && html`
        <${Notice} role="status" title="Saving enables ${disabled.join(', ')} again"><p>Every address in this form is enabled. You can disable it afterwards, under Names.</p><//>`}
      ${type === 'Other' && html`<${Field} form=${form} name="data" label="Data" mono placeholder=${dataExample} help="As in a zone file." />`}
      ${type === 'TXT' && html`<${Field} form=${form} name="data" label="Text" mono />`}
      ${['CNAME', 'SRV'].includes(type) && html`<${Field} form=${form} name="data" label="Target" placeholder="nas.lan" />`}
      ${type === 'SRV' && html`<div class="pair">${['Port', 'Priority', 'Weight'].map((label) => html`
        <${Field} form=${form} name=${label.toLowerCase()} label=${label} inputmode="numeric" mono />`)}</div>`}
      ${type === 'Failover' ? html`<${FailoverFields} form=${form} isNew=${!edited} />` : html`<${NoteFields} form=${form} /><${RareFields} form=${form} isHost=${isHost} />`}
    <//>`;
}

/** @param {WeakenedList} list */
function loss({ name, site, address, loses_check, loses_autonomy }) {
  const lost = [loses_check && 'a check', loses_autonomy && 'its autonomy'].filter(Boolean).join(' and ');
  return `${name}${site ? ` in ${site}` : ''} loses ${lost}, because it shares ${address} and its settings with another list`;
}

/** @param {{ form: Form }} props */
export const MacField = ({ form }) => html`
  <${Field} form=${form} name="mac" label="MAC address" optional mono placeholder="00:00:5e:00:53:01" readonly=${!may('admin')}
    help=${may('admin') ? 'Connected DHCP servers give the address to this device, as a static lease.' : 'Only an admin can change, move or delete this reservation.'} />`;

/** @param {{ form: Form }} props */
export const NoteFields = ({ form }) => html`
  <${Field} form=${form} name="tags" label="Tags" optional placeholder="media, upstairs" />
  <${Field} form=${form} name="comment" label="Comment" optional placeholder="What is it, and where?" autocapitalize="sentences" />`;

/** @param {{ form: Form, isHost: boolean, isOpen?: boolean, end?: string }} props `end`: about the present expiry */
export const RareFields = ({ form, isHost, isOpen, end }) => html`
  <details open=${isOpen || undefined}>
    <summary>${isHost ? 'Aliases, site, TTL and expiry' : 'TTL'}</summary>
    ${isHost && html`
      <${Field} form=${form} name="aliases" label="Aliases" optional placeholder="files.lan, storage.lan" />
      <${Field} form=${form} name="site" label="Site" optional help="Only the nodes of this site publish it." />`}
    <${Field} form=${form} name="ttl" label="TTL" optional placeholder="60s, 5m" help="How long clients may keep an answer from the built-in DNS server." />
    ${isHost && html`<${Field} form=${form} name="expires" label="Delete after" optional placeholder="2h, 7 days" help=${end} />`}
  </details>`;

/** Warns of a name that devices may not resolve, and offers it in the domain that most hosts have. @param {{ form: Form }} props */
export function NameAdvice({ form }) {
  const hostname = form.values.hostname.trim().replace(/\.$/, '');
  const multicast = [hostname, ...words(form.values.aliases)].find((name) => /\.local\.?$/i.test(name));
  const isBare = /^[^.]+$/.test(hostname);
  /** @type {Host[] | undefined} */
  const hosts = useRead((multicast || isBare) && local('/hosts?limit=200')).data;
  if (!multicast && !isBare) return null;
  const domains = hosts?.flatMap((host) => host.hostname.match(/(?<=\.)(?!(.*\.)?local$).+/)?.[0] ?? []) ?? [];
  const uses = (/** @type {string} */ domain) => domains.filter((it) => it === domain).length;
  const [domain = 'lan'] = [...new Set(domains)].sort((a, b) => uses(b) - uses(a));
  const better = `${hostname.replace(/\.local$/i, '')}.${domain}`;
  return html`
    <${Notice} role="status" title=${isBare ? `${hostname} has no domain` : `Many devices will not find ${multicast}`}>
      <p>${isBare ? `Many devices ask only for ${better}.` : 'They do not ask the resolver: .local is reserved for multicast DNS.'}</p>
      ${hosts && (isBare || multicast === hostname) && html`<div class="actions"><button type="button" class="small" disabled=${form.isLocked} onClick=${() => form.set({ hostname: better })}>Use ${better}</button></div>`}
    <//>`;
}

/** The other hosts that give this name another address of a typed IP version. @param {string} name @param {string} addresses @param {Host[]} [own] */
export function useRivals(name, addresses, own = []) {
  const wanted = storedName(useRested(name)).replace(/\.$/, '');
  /** @type {Host[]} */
  const found = useRead(NAME.test(wanted) && local(url`/hosts?name=${wanted}`)).data ?? [];
  const typed = words(addresses).map(bits);
  const others = found.filter((host) => !host.disabled && own.every(({ id }) => id !== host.id));
  return others.filter((host) => typed.some((address) => address?.length === bits(host.ip_address)?.length) && !typed.includes(bits(host.ip_address)));
}

/** The node refuses the lookup of an invalid name. */
const NAME = /^(?=.{1,253}$)(?![\d.]+$)(?!.*(^|\.)-|.*-(\.|$))[a-z\d-]{1,63}(\.[a-z\d-]{1,63})*$/;

/** @param {Parent & { name: string, rivals: Host[], isReplaced?: boolean }} props */
export const SecondAddress = ({ name, rivals, isReplaced, children }) => html`
  <${Notice} role="status" title="${name} already has ${listed(rivals.slice(0, 4).map((host) => host.ip_address))}">
    <p>${isReplaced ? `Saving changes the address of ${letters(rivals[0])}, and keeps its aliases and tags.` : `Clients would get ${rivals.length === 1 ? 'both' : 'all these'} addresses.`}</p>${children}
  <//>`;

/** @param {{ form: Form, isNew: boolean }} props */
const FailoverFields = ({ form, isNew }) => html`
  <${Field} form=${form} name="primary" label="Primary" mono placeholder="192.168.1.21" help="Several addresses in one line are answered together." />
  <${Field} form=${form} name="standby" label="Standbys" tag="textarea" optional mono placeholder="192.168.1.22" help="One line for each, in the order of preference." />
  <${Field} form=${form} name="check" label="Check" optional mono placeholder="tcp:5432, http:80/health, https:443/health" />
  ${isHttp(form.values) && html`
    <div class="pair">
      <${Field} form=${form} name="status" label="Statuses that pass" optional mono placeholder="200-399" help="With 200, a redirect does not pass." />
      <${Field} form=${form} name="host" label="Host in the request" optional placeholder=${form.values.hostname} />
    </div>
    <${Field} form=${form} name="contains" label="Text in the answer" optional mono />`}
  ${isTcp(form.values) && html`
    <div class="pair">
      <${Field} form=${form} name="send" label="Text to send" optional mono placeholder=${String.raw`INFO replication\r\n`} help="No password: every reader can see it." />
      <${Field} form=${form} name="contains" label="Text in the answer" optional mono placeholder="role:master" />
    </div>`}
  <${Field} form=${form} name="mode" label="When the primary recovers" options=${MODES} />
  <details>
    <summary>Times and site</summary>
    <div class="pair">
      <${Field} form=${form} name="interval_ms" label="Interval in ms" optional inputmode="numeric" placeholder="1000" />
      <${Field} form=${form} name="timeout_ms" label="Timeout in ms" optional inputmode="numeric" />
    </div>
    <${Field} form=${form} name="down_after_ms" label="Down after, in ms" optional inputmode="numeric" help="How long probes must fail, so that a short restart moves nothing." />
    <${Field} form=${form} name="site" label="Site" optional readonly=${!isNew} />
  </details>`;

/** @param {FailoverName} [name] */
function failoverValues(name) {
  const candidates = name?.candidates ?? [];
  const orders = [...new Set(candidates.map((it) => it.priority))];
  const [primary = '', ...standbys] = orders.map((order) => candidates.filter((it) => it.priority === order).map((it) => it.address).join(', '));
  const [first] = candidates;
  return {
    primary, standby: standbys.join('\n'), check: first?.check ?? '', mode: first?.mode ?? 'failback', site: name?.site ?? '',
    interval_ms: String(first?.interval_ms ?? ''), timeout_ms: first?.timeout_ms === first?.interval_ms ? '' : String(first?.timeout_ms),
    status: first?.status ?? '', send: first?.send ?? '', contains: first?.contains ?? '', host: first?.host ?? '', down_after_ms: String(first?.down_after_ms ?? ''),
  };
}

/** @param {Record<string, string>} values */
function failoverBody(values) {
  const pools = [values.primary, ...values.standby.split('\n')].map(words);
  if (!pools[0].length) throw invalid('primary', 'enter an address, such as 192.168.1.21');
  const wrong = pools.flat().find((address) => !bits(address));
  if (wrong) throw invalid(pools[0].includes(wrong) ? 'primary' : 'standby', `\`${wrong}\` is not an IP address`);
  const check = some(values.check.trim());
  const [interval_ms, timeout_ms, down_after_ms = 0] = ['interval_ms', 'timeout_ms', 'down_after_ms'].map((field) => (check && values[field].trim() ? whole(values, field) : undefined));
  // The node keeps an option that the request lacks.
  const [status, host] = ['status', 'host'].map((field) => (isHttp(values) ? values[field].trim() : ''));
  const [send, contains] = [isTcp(values) ? values.send.trim() : '', values.contains.trim()];
  const options = check && { status, send, contains, host, down_after_ms };
  return { addresses: pools.filter((pool) => pool.length), check, interval_ms, timeout_ms, ...(options || {}), mode: values.mode, site: some(values.site.trim()) };
}

/** @param {Record<string, string>} values */
const isHttp = (values) => /^\s*http/i.test(values.check);

/** @param {Record<string, string>} values */
const isTcp = (values) => /^\s*tcp/i.test(values.check);

/** @template {{ length: number }} T @param {T} value */
const some = (value) => (value.length ? value : undefined);

/** @param {Record<string, string>} values @param {string} field */
function whole(values, field, max = 1_000_000_000) {
  if (!/^\d+$/.test(values[field].trim()) || Number(values[field]) > max) throw invalid(field, `enter a whole number up to ${grouped(max)}`);
  return Number(values[field]);
}

/** @param {Record<string, string>} values @param {string} field */
const short = (values, field) => whole(values, field, 65_535);

/** The seconds in a field; undefined if it is empty. @param {Record<string, any>} values @param {string} field */
export function time(values, field) {
  const text = values[field].trim();
  if (text && seconds(text) === undefined) throw invalid(field, `\`${text}\` is not a duration such as 90s, 5m, 2h or 7d`);
  // A TTL is usually written in seconds.
  if (field !== 'ttl' && /\d$/.test(text)) throw invalid(field, `add a unit, as in ${text}m, ${text}h or ${text}d`);
  return text ? seconds(text) : undefined;
}

export const PLACES = {
  name: 'hostname', addresses: 'primary', expires_in_seconds: 'expires', DUPLICATE: 'hostname', FAILOVER_EXISTS: 'hostname', CNAME_CONFLICT: 'hostname', LOCALHOST: 'hostname',
  OTHER_ADDRESS: 'primary', INVALID_TARGET: 'primary', CLOCK_NOT_SET: 'expires', EXPIRY_WITH_POLICY: 'expires',
  MAC_CONFLICT: 'mac', MAC_NOT_POSSIBLE: 'mac',
};
/** @type {Record<string, string>} */
const EXAMPLES = { Address: 'printer.lan, or *.apps.lan', Failover: 'db.lan', CNAME: 'files.lan', TXT: 'lan', SRV: '_ipp._tcp.lan' };
/** The record types without a form of their own, each with an example of a name and of data. @type {Record<string, string[]>} */
const OTHER_TYPES = {
  MX: ['lan', '10 mail.lan'], PTR: ['_ipp._tcp.lan', 'office._ipp._tcp.lan'], CAA: ['lan', '0 issue "ca.lan"'], HTTPS: ['wiki.lan', '1 . alpn=h2'],
  SVCB: ['_dns.lan', '1 dns.lan alpn=dot'], SSHFP: ['nas.lan', '4 2 FINGERPRINT'], TLSA: ['_443._tcp.nas.lan', '3 1 1 HASH'], DHCID: ['laptop.lan', 'BASE64'],
};
const MODES = [['failback', 'Move back by itself'], ['autonomous', 'Move back, and let a node without quorum decide alone'], ['stay', 'Stay until I move it back'], ['elected', 'Follow the server that passes the check']];
