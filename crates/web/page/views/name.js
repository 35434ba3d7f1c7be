// One name: the form of a host or record, the answer of each node, and its history.

import { useState } from 'preact/hooks';
import { url } from '../api.js';
import { ChangeList, differing, fields } from '../changes.js';
import { ago, homeOf, isFixed, isOwnTag, letters, moment, nodeOf, remaining, userTags, words } from '../format.js';
import { Check, Field, Outcome, useForm } from '../forms.js';
import { local, useRead } from '../live.js';
import { may } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, Card, Empty, Head, html, Icon, Missing, Notice } from '../ui.js';
import { Answers } from './answers.js';
import { HomeLabel, NotMovable } from './followed.js';
import { asHost, MacField, NameAdvice, NoteFields, pathOf, PLACES, RareFields, SecondAddress, time, useRivals } from './name-form.js';
import { aliasesAfterRename, RenameEffects, saveWithSiblings } from './rename.js';
import { Reservation } from './reservation.js';

/** @import { Change, DnsRecord, Host } from '../types.js' */

/** @param {{ view: string, path: string[] }} props */
export default function OneName({ view, path: [id = ''] }) {
  const read = useRead(local(view === 'record' ? '/records' : url`/hosts/${id}`));
  const record = view === 'record' && /** @type {DnsRecord[] | undefined} */ (read.data)?.find((it) => it.id === id);
  /** @type {Host | undefined} */
  const found = view === 'record' ? record && asHost(record) : read.data;
  const isGone = read.error?.status === 404 || Boolean(read.data && !found);
  // The form outlives a deletion by somebody else, with what was typed.
  const [seen] = useState(/** @type {Map<string, Host>} */ (new Map()));
  if (found) seen.set(id, found);
  const host = seen.get(id);
  const back = html`<a class="back" href="#/names"><${Icon} name="back" />All names</a>`;
  if (!host) {
    const gone = html`<${Empty} icon="search" title="This name does not exist" text="It may have been deleted. History shows by whom, and can undo that."><a class="button" href="#/history">Open the history</a><//>`;
    return html`<section>${back}<${Head} title="One name" /><div class="card">${isGone ? gone : html`<${Missing} what="the name" error=${read.error} />`}</div></section>`;
  }
  function remove() {
    location.hash = '#/names';
    if (host) attempt(() => save(`${letters(host)} deleted`, pathOf(host), { method: 'DELETE', version: host.version }));
  }
  const about = `Changed ${ago(host.updated_at).replace(/^[JY]/, (letter) => letter.toLowerCase())}${host.expires_at ? `, expires in ${remaining(host.expires_at)}` : ''}`;
  return html`
    <section>
      ${back}
      <${Head} title=${html`${letters(host)}${[nodeOf(host) && 'Node', host.type, host.disabled && 'Disabled'].map((label) => label && html`<span class="kind">${label}</span>`)}${homeOf(host) && html`<${HomeLabel} host=${host} />`}`} about=${about}>
        <${Action} icon="trash" disabled=${isGone || isFixed(host)} onClick=${remove}>Delete<//>
      <//>
      ${isGone && html`<${Notice} role="alert" title="${letters(host)} was deleted"><p>Its history below can undo that.</p><//>`}
      ${!isGone && isFixed(host) && html`<${NotMovable} host=${host} />`}
      <div class="split">
        <div class="card detail">${may('editor') && !isFixed(host) ? html`<${HostForm} key=${id} host=${host} isGone=${isGone} />` : html`<${Facts} host=${host} />`}</div>
        <div class="column">${!isGone && html`<${Answers} name=${host.hostname} />`}${!isGone && host.mac && !host.disabled && html`<${Reservation} id=${host.id} />`}<${Past} id=${host.id} /></div>
      </div>
    </section>`;
}

/** @param {Host} host */
const valuesOf = (host) => ({
  hostname: letters(host), ip_address: host.ip_address, mac: host.mac ?? '', data: host.data ?? '', tags: userTags(host).join(', '), comment: host.comment ?? '',
  aliases: host.aliases.map((alias) => letters(host, alias)).join(', '), site: host.policy_site ?? '', ttl: String(host.ttl ?? ''),
  expires: host.expires_at ? remaining(host.expires_at) : '', disabled: host.disabled, renamesAll: true,
});

/** @param {{ host: Host, isGone: boolean }} props `host` follows the cluster; the form does not, once it is in use */
function HostForm({ host, isGone }) {
  // The remaining time shrinks, so the first values are kept.
  const [{ base, before }, setBase] = useState({ base: host, before: /** @type {Record<string, any>} */ (valuesOf(host)) });
  const form = useForm(before, PLACES, { staysOpen: true });
  const { values } = form;
  const tags = [...host.tags.filter(isOwnTag), ...words(values.tags)];
  const typed = Object.fromEntries(Object.entries(values).filter(([field, value]) => field !== 'renamesAll' && value !== before[field]));
  const isUsed = Object.keys(typed).length > 0;
  const isOvertaken = Number(host.version) > Number(base.version);
  const rivals = useRivals('hostname' in typed || 'ip_address' in typed ? values.hostname.trim() : '', values.ip_address, host.id);
  /** @type {Host[]} */
  const similar = useRead(!host.type && local(url`/hosts?limit=200&query=name:${host.hostname}.`)).data ?? [];
  const siblings = similar.filter((other) => other.hostname === host.hostname && other.id !== host.id);

  /** @param {Host} newest @param {(values: Record<string, any>) => void} setValues */
  function take(newest, setValues = form.set) {
    const fresh = valuesOf(newest);
    setBase({ base: newest, before: fresh });
    setValues(fresh);
    form.setError(undefined);
  }
  if (isOvertaken && !isUsed && !form.busy && !document.activeElement?.closest('.field')) take(host);

  /** Sends only the changed fields. @param {string} version */
  const send = (version) => form.submit(async () => {
    /** @type {Record<string, unknown>} */
    const lists = { tags, aliases: words(values.aliases), ttl: time(values, 'ttl') ?? null };
    const body = Object.fromEntries(Object.entries({ ...values, ...lists }).filter(([field]) => field in typed).map(([field, value]) => [field, typeof value === 'string' ? value.trim() : value]));
    const end = 'expires' in typed && { expires: undefined, expires_in_seconds: time(values, 'expires') ?? null };
    if ('hostname' in typed) {
      const aliases = 'aliases' in typed ? words(values.aliases) : host.aliases;
      body.aliases = aliasesAfterRename(aliases, host.hostname, values.hostname);
      if (values.renamesAll && siblings.length) {
        take(await saveWithSiblings({ ...body, ...end, id: host.id, version, hostname: values.hostname.trim() }, siblings), form.setSaved);
        return;
      }
    }
    const saved = await save(`${values.hostname} saved`, pathOf(host), { method: 'PATCH', body: { ...body, ...end }, version });
    take(host.type ? asHost(saved) : saved, form.setSaved);
  }, `Saving ${letters(host)}`);

  const mine = { ...host, ...typed, ...('tags' in typed && { tags }), ...('aliases' in typed && { aliases: words(values.aliases) }) };
  const yours = /** @type {Record<string, string>} */ ({ ...fields(mine), ...('site' in typed && { Site: values.site }), ...('ttl' in typed && { TTL: values.ttl }), ...('expires' in typed && { Expires: values.expires }) });
  const labels = [...new Set([...differing({ before: base, after: host }).map(([label]) => label), ...Object.keys(yours).filter((label) => yours[label] !== fields(host)[label])])];
  const hasConflict = isOvertaken && isUsed && !form.busy;
  return html`
    <form novalidate onSubmit=${send(base.version)}>
      <${Field} form=${form} name="hostname" label="Name" readonly=${Boolean(host.type)} />
      ${'hostname' in typed && html`<${RenameEffects} form=${form} host=${host} aliases=${words(values.aliases)} siblings=${siblings} />`}
      ${host.type ? html`<${Field} form=${form} name="data" label="Data" mono />` : html`<${Field} form=${form} name="ip_address" label="Address" mono />`}
      ${(base.mac || (may('admin') && !host.type && !host.policy_priority)) && html`<${MacField} form=${form} />`}
      ${('hostname' in typed || 'aliases' in typed) && html`<${NameAdvice} form=${form} />`}
      ${rivals.length > 0 && html`<${SecondAddress} name=${values.hostname} rivals=${rivals} />`}
      <${NoteFields} form=${form} />
      <${RareFields} form=${form} isHost=${!host.type} isOpen=${base.aliases.length > 0 || Boolean(base.expires_at)}
        end=${host.expires_at && `It ends at ${moment(host.expires_at)}. A new time counts from now; without one, the host stays.`} />
      <${Check} form=${form} name="disabled" label="Disabled: no node publishes it" />
      ${hasConflict && html`
        <${Notice} role="alert" title="${form.error?.status === 412 ? 'Not saved: somebody' : 'Somebody'} else has changed ${letters(base)} meanwhile">
          <table class="both">
            <thead><tr><td /><th>Theirs</th><th>Yours</th></tr></thead>
            <tbody>${labels.map((label) => html`<tr><th scope="row">${label}</th><td>${fields(host)[label] || '–'}</td><td>${yours[label] || '–'}</td></tr>`)}</tbody>
          </table>
          <div class="actions"><${Action} class="small" onClick=${send(host.version)}>Keep mine<//><button type="button" class="small" onClick=${() => take(host)}>Take theirs</button></div>
        <//>`}
      ${!(hasConflict && form.error?.status === 412) && html`<${Outcome} form=${form} />`}
      <footer>
        <p>${isUsed && 'Not saved yet'}</p>
        ${isUsed && html`<button type="button" onClick=${() => take(host)}>Discard</button>`}
        <${Action} type="submit" class="primary" disabled=${isGone || !isUsed}>Save<//>
      </footer>
    </form>`;
}

/** The fields for a viewer. @param {{ host: Host }} props */
const Facts = ({ host }) => html`
  <dl class="column">${Object.entries(fields(host)).map(([label, text]) => text && html`<div><dt>${label}</dt><dd>${text}</dd></div>`)}</dl>`;

/** @param {{ id: string }} props */
function Past({ id }) {
  const { data, error } = useRead(local(url`/changes?limit=20&host=${id}`));
  const changes = /** @type {Change[] | undefined} */ (data)?.map((it) => ({ ...it, hosts: 1, records: 0, differences: it.differences.filter((one) => (one.after ?? one.before)?.id === id) }));
  return html`
    <${Card} title="Its history">
      ${!changes && html`<${Missing} what="its history" error=${error} rows=${3} />`}
      ${changes && (changes.length ? html`<div class="changes"><${ChangeList} level="h3" changes=${changes.toReversed()} /></div>` : html`<p class="none">The history has no change of it.</p>`)}
    <//>`;
}
