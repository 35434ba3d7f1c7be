// One name: the form of its hosts or of a record, the answer of each node, and its history.

import { useMemo, useState } from 'preact/hooks';
import { url } from '../api.js';
import { ChangeList, fields } from '../changes.js';
import { ago, homeOf, isFixed, isOwnTag, letters, moment, nodeOf, remaining, userTags, words } from '../format.js';
import { Check, Field, invalid, Outcome, useForm } from '../forms.js';
import { local, useRead } from '../live.js';
import { may } from '../state.js';
import { attempt } from '../toast.js';
import { Action, Card, Empty, Head, html, Icon, Missing, Notice } from '../ui.js';
import { Answers } from './answers.js';
import { addressesIn, asPair, BOTH_ADDRESSES, deletion, deviceKey, isIpv6, saveEdits, twinKey } from './device.js';
import { HomeLabel, NotMovable } from './followed.js';
import { asHost, MacField, NameAdvice, NoteFields, PLACES, RareFields, SecondAddress, time, useRivals } from './name-form.js';
import { RenameEffects } from './rename.js';
import { Reservation } from './reservation.js';

/** @import { Change, DnsRecord, Host } from '../types.js' */

/** @typedef {{ key: string, hosts: Host[], siblings: Host[], revision: number }} Shown `siblings`: the other hosts with that name */

/**
 * The record with this id, or its host together with that of the other IP version. They outlive their deletion, so that
 * the form keeps what was typed. @param {string} view @param {string} id
 */
function useShown(view, id) {
  const [seen] = useState(/** @type {Map<string, Shown>} */ (new Map()));
  const byId = useRead(view === 'host' && local(url`/hosts/${id}`));
  const name = byId.data?.hostname ?? seen.get(id)?.hosts[0].hostname;
  const read = useRead(view === 'record' ? local('/records') : name && local(url`/hosts?name=${name}`));
  /** @type {Host[]} */
  const rows = (view === 'record' ? /** @type {DnsRecord[] | undefined} */ (read.data)?.map(asHost) : read.data) ?? [];

  // After the deletion of one address, the view stays with the other.
  const isDeleted = byId.error?.status === 404;
  const ids = isDeleted ? seen.get(id)?.hosts.map((host) => host.id) ?? [] : [id];
  const own = rows.find((row) => ids.includes(row.id));
  if (own) {
    const hosts = asPair(rows.filter((row) => deviceKey(row) === deviceKey(own))) ?? [own];
    const siblings = own.type ? [] : rows.filter((row) => row.hostname === own.hostname && !hosts.includes(row));
    const shown = { key: seen.get(id)?.key ?? id, hosts, siblings, revision: read.revision };
    for (const key of [id, own.id]) seen.set(key, shown);
    if (own.id !== id && location.hash === url`#/host/${id}`) location.replace(url`#/host/${own.id}`);
  }
  return { shown: seen.get(id), isGone: !own && (isDeleted || (view === 'record' && Boolean(read.data))), error: byId.error ?? read.error };
}

/** @param {{ view: string, path: string[] }} props */
export default function OneName({ view, path: [id = ''] }) {
  const { shown, isGone, error } = useShown(view, id);
  const back = html`<a class="back" href="#/names"><${Icon} name="back" />All names</a>`;
  if (!shown) {
    const gone = html`<${Empty} icon="search" title="This name does not exist" text="It may have been deleted. History shows by whom, and can undo that."><a class="button" href="#/history">Open the history</a><//>`;
    return html`<section>${back}<${Head} title="One name" /><div class="card">${isGone ? gone : html`<${Missing} what="the name" error=${error} />`}</div></section>`;
  }
  const { hosts, siblings } = shown;
  const [host] = hosts;
  const what = siblings.length ? `${letters(host)} at ${hosts.map((own) => own.ip_address).join(', ')}` : letters(host);
  const remove = () => attempt(() => saveEdits(`${what} deleted`, hosts.map(deletion)).then(() => (location.hash = '#/names')));
  const about = `Changed ${ago(host.updated_at).replace(/^[JY]/, (letter) => letter.toLowerCase())}${host.expires_at ? `, expires in ${remaining(host.expires_at)}` : ''}`;
  return html`
    <section>
      ${back}
      <${Head} title=${html`${letters(host)}${[nodeOf(host) && 'Node', host.type, host.disabled && 'Disabled'].map((label) => label && html`<span class="kind">${label}</span>`)}${homeOf(host) && html`<${HomeLabel} host=${host} />`}`} about=${about}>
        <${Action} icon="trash" disabled=${isGone || isFixed(host) || (Boolean(host.mac) && !may('admin'))} onClick=${remove}>Delete<//>
      <//>
      ${isGone && html`<${Notice} role="alert" title="${letters(host)} was deleted"><p>Its history below can undo that.</p><//>`}
      ${!isGone && isFixed(host) && html`<${NotMovable} host=${host} />`}
      <div class="split">
        <div class="card detail">${may('editor') && !isFixed(host) ? html`<${HostForm} ...${shown} isGone=${isGone} />` : hosts.map((own) => html`<${Facts} host=${own} />`)}</div>
        <div class="column">${!isGone && html`<${Answers} name=${host.hostname} />`}${!isGone && host.mac && !host.disabled && html`<${Reservation} id=${host.id} />`}<${Past} hosts=${hosts} /></div>
      </div>
    </section>`;
}

/** The form shows all that any of the hosts has. @param {Host[]} hosts */
function valuesOf(hosts) {
  const [first] = hosts;
  const all = (/** @type {(host: Host) => string | string[]} */ of, separator = ', ') => [...new Set(hosts.flatMap(of))].filter(Boolean).join(separator);
  return {
    hostname: letters(first), ip_address: all((host) => host.ip_address), mac: all((host) => host.mac ?? ''), data: first.data ?? '',
    tags: all(userTags), comment: all((host) => host.comment ?? '', '; '), aliases: all((host) => host.aliases.map((alias) => letters(host, alias))),
    site: first.policy_site ?? '', ttl: String(first.ttl ?? hosts[1]?.ttl ?? ''), disabled: first.disabled, renamesAll: true,
  };
}

/** The edits for what the user has typed. Other fields stay as they are. @param {Host[]} hosts @param {Record<string, any>} values @param {Record<string, any>} typed */
function editsOf(hosts, values, typed) {
  const texts = Object.fromEntries(['hostname', 'data', 'comment', 'site', 'mac'].map((field) => [field, values[field].trim()]));
  /** @type {Record<string, any>} */
  const all = { ...texts, aliases: words(values.aliases), tags: words(values.tags), ttl: time(values, 'ttl') ?? null, disabled: values.disabled };
  const patch = Object.fromEntries(Object.entries(all).filter(([field]) => field in typed));
  if ('expires' in typed) patch.expires_in_seconds = time(values, 'expires') ?? null;

  const addresses = hosts[0].type ? [''] : addressesIn(values.ip_address);
  const isSingle = hosts.length === 1 && addresses.length === 1;
  const kept = addresses.map((address) => hosts.find((host) => isSingle || isIpv6(host.ip_address) === isIpv6(address)));
  const edits = addresses.map((ip_address, index) => {
    const host = kept[index];
    // Only an IPv4 address can be reserved.
    const own = { ...(host ? patch : all), ...(!isSingle && isIpv6(ip_address) && { mac: undefined }) };
    if (host) {
      const tags = 'tags' in typed ? [...host.tags.filter(isOwnTag), ...all.tags] : undefined;
      return { update: { ...own, tags, id: host.id, version: host.version, ip_address: 'ip_address' in typed ? ip_address : undefined } };
    }
    if (values.disabled) throw invalid('ip_address', 'enable the name before you add an address');
    const end = hosts[0].expires_at && Math.max(1, Math.round((Date.parse(hosts[0].expires_at) - Date.now()) / 1000));
    const expires_in_seconds = ('expires' in typed ? patch.expires_in_seconds : end) || undefined;
    return { add: { ...own, ip_address, expires_in_seconds, data: undefined, disabled: undefined, comment: all.comment || undefined } };
  });
  return [...edits, ...hosts.filter((host) => !kept.includes(host)).map(deletion)];
}

/** @param {Shown & { isGone: boolean }} props */
function HostForm({ hosts, siblings, revision, isGone }) {
  const [host] = hosts;
  const end = hosts.find((own) => own.expires_at)?.expires_at;
  // The remaining time shrinks, which is no change of the host.
  const expires = useMemo(() => (end ? remaining(end) : ''), [end]);
  const form = useForm({ ...valuesOf(hosts), expires }, PLACES, { edits: letters(host), revision });
  const { values, typed, isUsed } = form;
  /** @type {DnsRecord[]} */
  const records = useRead(!host.type && local('/records')).data ?? [];
  const hasWildcard = records.some((record) => record.name.startsWith('*.') && hosts.some((own) => twinKey(own) === twinKey(asHost(record))));
  const rivals = useRivals('hostname' in typed || 'ip_address' in typed ? values.hostname.trim() : '', values.ip_address, hosts);

  const onSubmit = form.submit(async () => {
    const hostname = values.hostname.trim();
    const renamed = 'hostname' in typed && values.renamesAll ? siblings.map(({ id, version }) => ({ update: { id, version, hostname } })) : [];
    form.setSaved((await saveEdits(`${hostname} saved`, [...editsOf(hosts, values, typed), ...renamed])).revision);
  }, `Saving ${letters(host)}`);

  return html`
    <form novalidate onSubmit=${onSubmit}>
      <${Field} form=${form} name="hostname" label="Name" readonly=${Boolean(host.type)} />
      ${'hostname' in typed && html`<${RenameEffects} form=${form} hosts=${hosts} siblings=${siblings} />`}
      ${host.type ? html`<${Field} form=${form} name="data" label="Data" mono />` : html`<${Field} form=${form} name="ip_address" label="Address" mono help=${BOTH_ADDRESSES + (hasWildcard ? ` *.${letters(host)} changes and ends with this name.` : '')} />`}
      ${(host.mac || (may('admin') && !host.type && !host.policy_priority)) && html`<${MacField} form=${form} />`}
      ${('hostname' in typed || 'aliases' in typed) && html`<${NameAdvice} form=${form} />`}
      ${rivals.length > 0 && html`<${SecondAddress} name=${values.hostname} rivals=${rivals} />`}
      <${NoteFields} form=${form} />
      <${RareFields} form=${form} isHost=${!host.type} isOpen=${hosts.some((own) => own.aliases.length > 0) || Boolean(end)}
        end=${end && `It ends at ${moment(end)}. A new time counts from now; without one, the host stays.`} />
      <${Check} form=${form} name="disabled" label="Disabled: no node publishes it" />
      <${Outcome} form=${form} />
      <footer>
        <p>${isUsed && 'Not saved yet'}</p>
        ${isUsed && html`<button type="button" onClick=${form.discard}>Discard</button>`}
        <${Action} type="submit" class="primary" disabled=${isGone || !isUsed}>Save<//>
      </footer>
    </form>`;
}

/** The fields for a viewer. @param {{ host: Host }} props */
const Facts = ({ host }) => html`
  <dl class="column">${Object.entries(fields(host)).map(([label, text]) => text && html`<div><dt>${label}</dt><dd>${text}</dd></div>`)}</dl>`;

/** @param {{ hosts: Host[] }} props */
function Past({ hosts }) {
  const ids = hosts.map((host) => host.id);
  const { data, error } = useRead(local(url`/changes?limit=20&host=${ids[0]}`));
  const ofOther = useRead(ids.length > 1 && local(url`/changes?limit=20&host=${ids[1]}`)).data ?? [];
  /** @type {Map<number, Change> | undefined} */
  const byRevision = data && new Map([...data, ...ofOther].map((change) => [change.revision, change]));
  const changes = byRevision && [...byRevision.values()].sort((a, b) => a.revision - b.revision).map((change) => {
    const differences = change.differences.filter(({ before, after }) => ids.includes((after ?? before)?.id ?? ''));
    return { ...change, hosts: differences.length || 1, records: 0, differences };
  });
  return html`
    <${Card} title="Its history">
      ${!changes && html`<${Missing} what="its history" error=${error} rows=${3} />`}
      ${changes && (changes.length ? html`<div class="changes"><${ChangeList} level="h3" changes=${changes.toReversed()} /></div>` : html`<p class="none">The history has no change of it.</p>`)}
    <//>`;
}
