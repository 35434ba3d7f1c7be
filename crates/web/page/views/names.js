// Names: hosts, leases, failover names and records in one table. Only the rows in the window are rendered.

import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import { ApiError, withQuery } from '../api.js';
import { failoverLink, failoverNames, position } from '../cluster.js';
import { ago, amount, amountOf, count, grouped, homeOf, isFixed, letters, listed, moment, nodeOf, remaining, userTags, words } from '../format.js';
import { Confirm, Conflict, Dialog, Field, FieldError, invalid, openDialog, UNASKED_MAX, useForm, Waiting } from '../forms.js';
import { local, useRead } from '../live.js';
import { answer, bits, parseQuery, widened } from '../query.js';
import { may, obstacle, ownNode, state } from '../state.js';
import { attempt, DownloadLink } from '../toast.js';
import { Action, Empty, Failure, Head, html, Icon, Menu, Missing, Name, Notice, Prose, Search, Segments, State, useRested } from '../ui.js';
import { asPair, deletion, deviceKey, saveEdits, twinKey } from './device.js';
import { HomeLabel } from './followed.js';
import { isUnused, leaseAsHost, LeaseRow, useLeases } from './lease.js';
import { asHost, NewName } from './name-form.js';

/** @import { ComponentChildren } from 'preact' */
/** @import { Change, Host, Lease } from '../types.js' */
/** @typedef {{ key: string, kind: string, host: Host, hosts: Host[], changed: string, lease?: Lease, isDeleted?: boolean, hasWildcard?: boolean, isPart?: boolean }} Row a failover name has several hosts, and a device may have two; `isPart`: its name has further rows */
/** @typedef {{ row: Row, field: 'ip_address' | 'data' | 'comment', text: string }} Draft `row` has only the edited hosts, from the time when the field was opened */

/** The search and the order, which stay while another view is open. */
let lastChoice = { text: '', kind: 'all', by: 'Name', isDescending: false };

/** The loaded hosts and records by id. A dialog acts on these, and not on those from its opening. @type {Map<string, Host>} */
let present = new Map();

/** @param {Host[]} hosts */
const asPresent = (hosts) => hosts.flatMap(({ id }) => present.get(id) ?? []);

/** @param {{ path: string[] }} props the path is a text to search for */
export default function Names({ path }) {
  const wanted = path.join('/');
  const [choice, setChoice] = useState(lastChoice);
  const choose = (/** @type {Partial<typeof choice>} */ changes) => setChoice((lastChoice = { ...choice, ...changes }));
  const [picked, setPicked] = useState(/** @type {Set<string>} */ (new Set()));
  const [draft, setDraft] = useState(/** @type {Draft | undefined} */ (undefined));
  const { text, kind, by, isDescending } = choice;
  // A click on a link changes the address before this view is told.
  if (wanted && location.hash.startsWith('#/names/')) {
    history.replaceState(null, '', '#/names');
    choose({ text: wanted, kind: 'all' });
  }

  const first = useRead(local(`/hosts?limit=${LOADED_MAX}&whole_names=true`), { apply: afterChange });
  const records = useRead(local('/records'));
  const rested = useRested(text.trim());
  const isRemote = first.more && Boolean(rested) && !parseQuery(rested).problem;
  const found = useRead(isRemote && local(withQuery('/hosts', { limit: LOADED_MAX, whole_names: true, query: widened(rested) })), { keep: true });
  const hosts = isRemote && found.data ? found : first;
  const leases = useLeases();
  const stored = useMemo(() => paired(rowsOf([...(hosts.data ?? []), ...(records.data ?? []).map(asHost)])), [hosts.data, records.data]);
  present = useMemo(() => new Map(hostsOf(stored).map((host) => [host.id, host])), [stored]);
  const all = useMemo(() => sorted([...stored, ...leaseRows(leases, stored)], by, isDescending), [stored, leases, by, isDescending]);
  const { problem } = parseQuery(text);
  const equal = useMemo(() => search(all, text), [all, text]);
  const matching = useMemo(() => (equal.length || widened(text) === text ? equal : search(all, widened(text))), [all, equal, text]);
  const rows = useMemo(() => withWildcards(matching.filter((row) => isOfKind(row, kind))), [matching, kind]);
  const selection = picked.size ? rows.filter((row) => picked.has(row.key)) : [];
  // A tick ends when its row leaves the list.
  if (selection.length < picked.size) setPicked(new Set(selection.map((row) => row.key)));
  const drafted = draft && present.get(draft.row.key);
  const edited = draft && { ...draft.row, host: drafted ?? draft.row.host, isDeleted: !drafted && !first.more };

  const isSearching = first.more && (text.trim() !== rested || found.loading);
  const hostsTotal = first.more ? ownNode()?.hosts : first.data?.length;
  const onNodes = state.status ? ` on ${count(state.status.nodes.length - (state.status.alone ? 1 : 0), 'node')}` : '';
  const kinds = KINDS.filter(([key]) => key !== 'leases' || leases.length || kind === key).map(([key, label]) => {
    const shown = matching.filter((row) => isOfKind(row, key));
    // All leaves out the leases with unused names, so they have a count of their own.
    const used = shown.filter((row) => isOfKind(row, 'all'));
    const unused = used.length < shown.length ? ` + ${grouped(shown.length - used.length)} unused` : '';
    return [key, html`${label} <b>${grouped(key === 'failover' ? used.length : hostsOf(used).length)}${unused}</b>`];
  });
  const error = first.error ?? found.error ?? records.error;
  const exports = EXPORTS.map(([format, label]) => html`<${DownloadLink} path=${local(`/export?format=${format}`)}><${Icon} name="down" />${label}<//>`);
  const importing = may('editor') && html`<a class="button" href="#/import"><${Icon} name="up" />Import</a>`;
  const add = () => openDialog(html`<${NewName} />`);

  function content() {
    if (!first.data || (!rows.length && !draft && isSearching)) return html`<${Missing} what="the names" error=${error} rows=${10} />`;
    if (rows.length || draft) return html`<${NameTable} ...${{ rows, leases, choice, choose, picked, setPicked, draft, setDraft, edited }} selected=${selection.length} />`;
    if (!text && kind === 'all') return html`<${Empty} icon="names" title="No names yet" text="Add the first one, or import a hosts file or the backup of another program. Every node publishes it at once.">${importing}<//>`;
    return html`
      <${Empty} icon="search" title="No name matches" text="Search for a part of a name, an address, a network, tag:NAME or is:disabled.">
        <button onClick=${() => choose({ text: '', kind: 'all' })}>Show all</button>
        ${/^[\w.-]+\.[a-z][\w-]*$/i.test(text.trim()) && html`<a class="button" href="#/explain/${text.trim()}">Explain this name</a>`}
      <//>`;
  }

  return html`
    <section>
      <${Head} title="Names" about=${hostsTotal !== undefined && html`${amount(hostsTotal, records.data?.length)}<span class="wide">${onNodes}</span>`}>
        <div class="actions wide">${importing}<${Menu} label="Export" look="" face=${html`<${Icon} name="down" />Export`}>${exports}<//></div>
        <${Menu} label="Import and export" look="icon narrow">${importing}${exports}<//>
        <${Action} class="primary" icon="plus" aria-keyshortcuts="n" onClick=${add}>New name<//>
      <//>
      <div class="tools">
        <${Search} label="Search names" placeholder="Name, address, 192.168.1.0/24, tag:media" value=${text} problem=${problem} onInput=${(it) => choose({ text: it })} />
        <${Segments} label="Kind" options=${kinds} value=${kind} onChange=${(it) => choose({ kind: it })} />
      </div>
      ${problem && html`<p id="search-problem" class="error" role="alert"><${Prose} text=${problem} /></p>`}
      ${first.data && error && html`<${Failure} error=${error} />`}
      ${hosts.more && html`
        <${Notice} tone="accent" title="These are the first ${count(LOADED_MAX, isRemote ? 'match' : 'host', isRemote ? 'matches' : 'hosts')}, by address">
          <p>The search covers all of them: it runs on the node.</p>
        <//>`}
      ${matching.length > equal.length && html`<p role="status">No name has ${text}. These addresses begin with it.</p>`}
      <p class="hidden" role="status">${text && !isSearching && `${grouped(rows.length)} found`}</p>
      <div class="card">${content()}</div>
      ${selection.length > 0 && html`
        <div class="selection" role="group" aria-label="Selection">
          <b>${amountOf(hostsOf(selection))} selected</b>
          <div class="actions">
            <${Changes} rows=${selection} /><button class="icon" aria-label="Clear the selection" onClick=${() => setPicked(new Set())}><${Icon} name="x" /></button>
          </div>
        </div>`}
    </section>`;
}

/** The hosts after a change; undefined if they must be read again. @param {Host[]} hosts @param {Change} change */
function afterChange(hosts, { hosts: changed, differences }) {
  const ids = new Set(differences.map(({ before }) => before?.id));
  const next = hosts.filter(({ id }) => !ids.has(id)).concat(differences.flatMap(({ after }) => (after && !after.type ? [after] : [])));
  return differences.length >= changed && next.length <= LOADED_MAX ? next : undefined;
}

/** @param {Host[]} hosts */
function rowsOf(hosts) {
  /** @type {Map<string, Row>} */
  const rows = new Map();
  for (const host of hosts) {
    const kind = host.type ? 'records' : host.policy_priority ? 'failover' : 'hosts';
    // A failover name has a row for each of its lists.
    for (const site of [host.policy_site, ...(host.policy_lists?.match(/[^ =]+(?==)/g) ?? [])]) {
      const key = kind === 'failover' ? `${host.hostname} ${site ?? ''}` : host.id;
      const row = rows.get(key) ?? { key, kind, host: site === host.policy_site ? host : { ...host, policy_site: site }, hosts: [], changed: '' };
      row.hosts.push(host);
      if (host.updated_at > row.changed) row.changed = host.updated_at;
      rows.set(key, row);
    }
  }
  return [...rows.values()];
}

/** The leases, without those that are hosts by now. @param {Lease[]} leases @param {Row[]} stored @returns {Row[]} */
function leaseRows(leases, stored) {
  if (!leases.length) return [];
  const kept = new Set(stored.flatMap((row) => row.hosts).filter((it) => !it.disabled).map((it) => `${it.hostname} ${it.ip_address}`));
  return leases.filter((it) => !kept.has(`${it.name} ${it.ip_address}`)).map((lease) => {
    const host = leaseAsHost(lease);
    return { key: host.id, kind: 'leases', host, hosts: [host], changed: '', lease };
  });
}

/** Joins the rows of a name that has one IPv4 and one IPv6 host. @param {Row[]} rows @returns {Row[]} */
function paired(rows) {
  const devices = Map.groupBy(rows, (row) => (row.kind === 'hosts' ? deviceKey(row.host) : row.key));
  const joined = [...devices.values()].flatMap((parts) => {
    const hosts = asPair(parts.map((row) => row.host));
    return hosts ? { ...parts[0], key: hosts[0].id, host: hosts[0], hosts, changed: parts.map((row) => row.changed).sort()[1] } : parts;
  });
  const names = Map.groupBy(joined, (row) => row.host.hostname);
  return joined.map((row) => (names.get(row.host.hostname)?.length === 1 ? row : { ...row, isPart: true }));
}

/** Shows a wildcard in the row of the host that has its name and address, because an edit changes both. @param {Row[]} rows @returns {Row[]} */
function withWildcards(rows) {
  const all = rows.filter((row) => !row.lease).flatMap((row) => row.hosts);
  const wildcards = new Set(all.filter((host) => host.hostname.startsWith('*.')).map(twinKey));
  const shared = new Set(wildcards.size ? all.filter((host) => !host.type).map(twinKey).filter((key) => wildcards.has(key)) : []);
  if (!shared.size) return rows;
  return rows.flatMap((row) => {
    if (row.lease || !row.hosts.some((host) => shared.has(twinKey(host)))) return row;
    return row.host.type ? [] : { ...row, hasWildcard: true };
  });
}

/** The hosts whose values a row shows. @param {Row} row */
const shownHosts = ({ kind, host, hosts }) => (kind === 'failover' || hosts.length === 1 ? [host] : hosts);

/** @param {Row[]} rows @param {string} text */
function search(rows, text) {
  const { matches } = parseQuery(text);
  return rows.filter((row) => row.hosts.some(matches));
}

/** @param {Row[]} rows */
const hostsOf = (rows) => [...new Set(rows.flatMap((row) => row.hosts))];

/** A lease whose name is not used is shown only among the leases. The addresses of a failover name are hosts. @param {Row} row @param {string} kind */
const isOfKind = (row, kind) => (kind === 'all' ? !(row.lease && isUnused(row.lease)) : row.kind === kind || (row.kind === 'failover' && kind === 'hosts'));

/** @param {Row[]} rows @param {string} by @param {boolean} isDescending */
function sorted(rows, by, isDescending) {
  const keyed = rows.map((row) => ({ row, key: ORDERS[by](row) }));
  keyed.sort((a, b) => (a.key < b.key ? -1 : Number(a.key > b.key)) * (isDescending ? -1 : 1));
  return keyed.map(({ row }) => row);
}

/** The key for each order. Named devices come first and records last, and numbers in names count by value: pc2 comes before pc10. @type {Record<string, (row: Row) => string>} */
const ORDERS = {
  Name: ({ host }) => (host.type ? '2' : host.hostname ? '0' : '1') + (letters(host) || host.ip_address).replace(/\d+/g, (number) => number.padStart(10, '0')),
  Answer: ({ host }) => bits(answer(host))?.padStart(129, ' ') ?? `~${answer(host)}`,
  Details: ({ host }) => `${userTags(host).join(' ')} ${host.comment ?? ''}`.trim().toLowerCase() || '\uffff',
  Changed: (row) => row.changed,
};

/**
 * @param {{ rows: Row[], leases: Lease[], choice: typeof lastChoice, choose: (changes: object) => void, picked: Set<string>,
 *   setPicked: (keys: Set<string>) => void, selected: number, draft?: Draft, setDraft: (draft?: Draft) => void, edited?: Row }} props
 */
function NameTable({ rows: matching, leases, choice: { by, isDescending }, choose, picked, setPicked, selected, draft, setDraft, edited }) {
  // The row with the open field is always rendered: also outside the window, and after it has left the list.
  const last = useRef({ key: edited?.key, index: 0, top: 0 }).current;
  const found = edited ? matching.findIndex((row) => row.kind !== 'failover' && row.hosts.some((host) => host.id === edited.key)) : -1;
  const place = edited && found < 0 ? Math.min(last.index, matching.length) : found;
  const rows = edited && found < 0 ? matching.toSpliced(place, 0, edited) : matching;
  const { body, start, end, tops } = useWindow(rows);
  const indexes = [...new Set([place, ...Array.from({ length: end - start }, (_, index) => start + index)])].filter((index) => index >= 0).sort((a, b) => a - b);
  // While the user types, the field keeps its place on the screen.
  useLayoutEffect(() => {
    if (last.key === edited?.key && document.activeElement?.closest('.cell')) scrollBy(0, tops[place] - last.top);
    Object.assign(last, { key: edited?.key, index: place, top: tops[place] });
  });
  const selectable = matching.filter((row) => !row.lease);
  const gap = (/** @type {number} */ from, /** @type {number} */ to) => to > from && html`<tr class="gap" aria-hidden="true" style=${{ height: `${tops[to] - tops[from]}px` }} />`;
  const toggle = (/** @type {string} */ key) => setPicked(new Set(picked.has(key) ? [...picked].filter((it) => it !== key) : [...picked, key]));
  return html`
    <table class="names" aria-label="Names" aria-rowcount=${rows.length + 1}>
      <thead><tr aria-rowindex="1">
        <td class="pick">${may('editor') && selectable.length > 0 && html`
          <input type="checkbox" aria-label="Select all" checked=${selected === selectable.length} indeterminate=${selected > 0 && selected < selectable.length}
            onChange=${() => setPicked(new Set(selected ? [] : selectable.map((row) => row.key)))} />`}</td>
        ${Object.keys(ORDERS).map((name, index) => html`
          <th class=${['who', 'answer', 'details', 'when'][index]} aria-sort=${name === by ? (isDescending ? 'descending' : 'ascending') : undefined}>
            <button class="plain" onClick=${() => choose({ by: name, isDescending: name === by ? !isDescending : name === 'Changed' })}>${name}${name === by && html`<${Icon} name="sort" />`}</button>
          </th>`)}
        <td class="end" />
      </tr></thead>
      <tbody ref=${body}>
        ${indexes.flatMap((index, at) => {
          const row = rows[index];
          return [gap((indexes[at - 1] ?? -1) + 1, index), row.lease ? html`<${LeaseRow} key=${row.key} lease=${row.lease} index=${index} />` : html`
            <${NameRow} key=${row.key} row=${row} leases=${leases} index=${index} isPicked=${picked.has(row.key)} toggle=${toggle} draft=${index === place ? draft : undefined} setDraft=${setDraft} />`];
        })}
        ${gap(Math.max(end, place + 1), rows.length)}
      </tbody>
    </table>`;
}

/**
 * The range of rows that is in the window or near it, and the top of each row in pixels. A row that was never rendered
 * counts as the lowest one. @param {Row[]} rows
 */
function useWindow(rows) {
  const body = useRef(/** @type {HTMLElement | null} */ (null));
  const [first, setFirst] = useState(0);
  const [{ width, heights }, setMeasured] = useState({ width: innerWidth, heights: /** @type {Map<string, number>} */ (new Map()) });
  const lowest = [...heights.values()].reduce((a, b) => Math.min(a, b), PHONE_ROW_PIXELS);
  const tops = [0];
  for (const [index, row] of rows.entries()) tops.push(tops[index] + (heights.get(row.key) ?? lowest));

  function measure() {
    if (!body.current) return;
    const known = width === innerWidth ? heights : new Map();
    const changed = new Map();
    for (const element of body.current.querySelectorAll('tr[aria-rowindex]')) {
      const { key } = rows[Number(element.getAttribute('aria-rowindex')) - 2];
      const { height } = element.getBoundingClientRect();
      if (height > 0 && Math.abs(height - (known.get(key) ?? 0)) > 1) changed.set(key, height);
    }
    if (changed.size) setMeasured({ width: innerWidth, heights: new Map([...known, ...changed]) });

    const scrolled = Math.max(0, -body.current.getBoundingClientRect().top);
    const above = tops.findLastIndex((top) => top <= scrolled);
    setFirst(above - (above % MARGIN_ROWS));
  }
  useLayoutEffect(() => {
    measure();
    const stop = new AbortController();
    for (const event of ['scroll', 'resize']) addEventListener(event, measure, { passive: true, signal: stop.signal });
    return () => stop.abort();
  });

  const size = Math.ceil(innerHeight / lowest) + 3 * MARGIN_ROWS;
  const start = Math.max(0, Math.min(first - MARGIN_ROWS, rows.length - size));
  return { body, start, end: Math.min(rows.length, start + size), tops };
}

/** @param {{ row: Row, leases: Lease[], index: number, isPicked: boolean, toggle: (key: string) => void, draft?: Draft, setDraft: (draft?: Draft) => void }} props */
function NameRow({ row, leases, index, isPicked, toggle, draft, setDraft }) {
  const { host, hosts } = row;
  const { hostname, policy_site: site = null } = host;
  const [name, own] = [letters(host), shownHosts(row)];
  const aliases = [...new Set(own.flatMap((it) => it.aliases.map((alias) => letters(it, alias))))];
  const followed = own.find(homeOf);
  const isFailover = row.kind === 'failover';
  const failover = isFailover ? failoverNames().find((it) => it.name === hostname && it.site === site) : undefined;
  const [tone, where] = failover ? position(failover) : [];
  const href = isFailover ? failoverLink({ name: hostname, site }) : `#/${host.type ? 'record' : 'host'}/${host.id}`;
  const isOff = hosts.every((it) => it.disabled);
  const isFresh = state.changes.some(({ revision, arrived }) => Date.now() - arrived < FRESH_MS && hosts.some(({ version }) => Number(version) === revision));
  const overridden = !isOff && !host.type && state.leases.find((it) => !it.used && it.name === hostname && hosts.every(({ ip_address }) => ip_address !== it.ip_address));
  const lagging = !isOff && host.mac && !leases.some((it) => it.mac === host.mac && it.ip_address === host.ip_address) && leases.find((it) => it.mac === host.mac);
  const type = host.type && (/^A+$/.test(host.type) ? 'Wildcard' : host.type);
  const shown = (/** @type {Host} */ it) => isFailover ? failover?.addresses.join(', ') : answer(it).replace(/\.$/, '').replace(/^\d+ \d+ (\d+) (\S+)$/, host.type === 'SRV' ? '$2:$1' : '$&');

  /** The hosts with different values in a field. An open field stays, also if its value is gone. @param {'comment' | 'expires_at' | 'mac'} field */
  const having = (field) => own.filter((it, at) => isOpen(it, field) || (it[field] && (at === 0 || it[field] !== host[field])));
  const isOpen = (/** @type {Host} */ it, /** @type {string} */ field) => draft?.field === field && draft.row.key === it.id;

  /** A value that a click turns into a field. @param {Host} it @param {Draft['field']} field @param {ComponentChildren} content */
  function editable(it, field, content) {
    // The row shows an equal comment once.
    const single = { ...row, key: it.id, host: it, hosts: field === 'comment' ? own.filter((other) => other.comment === it.comment) : [it] };
    if (isOpen(it, field)) return html`<${Cell} key=${it.id} draft=${draft} row=${single} setDraft=${setDraft} />`;
    if (!may('editor') || isFailover || isFixed(it) || obstacle()) return content;
    return html`<button class="plain edit" title="Edit in place" onClick=${() => setDraft({ row: single, field, text: it[field] ?? '' })}>${content}</button>`;
  }

  return html`
    <tr class="${isOff || row.isDeleted ? 'off' : ''} ${isFresh ? 'fresh' : ''} ${isPicked ? 'picked' : ''}" aria-rowindex=${index + 2}>
      <td class="pick">${may('editor') && html`<input type="checkbox" aria-label="Select ${name}" checked=${isPicked} onChange=${() => toggle(row.key)} />`}</td>
      <th scope="row">
        <${Name} name=${name} href=${href} />
        ${isFailover && html`<span class="kind failover">Failover</span>`}
        ${[own.some(nodeOf) && 'Node', type, site, isOff && 'Disabled'].map((label) => label && html`<span class="kind">${label}</span>`)}
        ${followed && html`<${HomeLabel} host=${followed} />`}
        ${aliases.length > 0 && html`<small title=${aliases.join(', ')}><span class="wide">${aliases.join(', ')}</span><span class="narrow">+${count(aliases.length, 'alias', 'aliases')}</span></small>`}
      </th>
      <td class="answer"><div class="addresses">${own.map((it) => editable(it, it.type ? 'data' : 'ip_address', html`<code class=${(shown(it)?.length ?? 0) > ANSWER_LETTERS_MAX ? 'tight' : ''} title=${shown(it)}>${shown(it)}</code>`))}
        ${row.hasWildcard && html`<small title="*.${name}">+wildcard</small>`}</div></td>
      <td class="note"><div class="line">
        ${failover && html`<${State} tone=${tone}><span>${where}${tone !== 'ok' && failover.since && html`<span class="wide"> since ${moment(failover.since)}</span>`}</span><//>`}
        ${having('expires_at').map((it) => html`<${State} tone="wait">${hosts.some((other) => !other.expires_at) ? `${it.ip_address} expires` : 'Expires'} in ${remaining(it.expires_at ?? '')}<//>`)}
        ${lagging && html`<${State} tone="warn">Still has ${lagging.ip_address}: connect it again<//>`}
        ${[...new Set(own.flatMap(userTags))].map((tag) => html`<span class="tag">${tag}</span>`)}
        ${having('comment').map((it) => editable(it, 'comment', html`<span title=${it.comment}>${it.comment}</span>`))}
        ${having('mac').map((it) => html`<span title="The address is reserved for this device">${it.mac}</span>`)}
        ${!lagging && overridden && html`<span>Overrides a lease for ${overridden.ip_address}</span>`}
      </div></td>
      <td class="when">${ago(row.changed)}</td>
      <td class="end">${may('editor') && html`
        <${Menu} label="Actions for ${name}">
          ${own.every(isFixed) ? html`<a class="button" href=${href}><${Icon} name="pen" />Where to edit…</a>` : html`
            <a class="button" href=${href}><${Icon} name="pen" />Edit</a><${Changes} rows=${[row]} />`}
        <//>`}</td>
    </tr>`;
}

/** One field, edited in the table. @param {{ draft: Draft, row: Row, setDraft: (draft?: Draft) => void }} props */
function Cell({ draft, row: { host: current, isDeleted }, setDraft }) {
  const { row: { host, hosts }, field, text } = draft;
  const form = useForm({});
  const input = useRef(/** @type {HTMLInputElement | null} */ (null));
  useLayoutEffect(() => {
    input.current?.focus({ preventScroll: true });
    input.current?.select();
  }, []);
  function end() {
    // While the save has waited, another field may have replaced this one.
    if (!input.current) return;
    setDraft(undefined);
    if (input.current.form?.matches(':focus-within')) input.current.closest('tr')?.querySelector('a')?.focus();
  }
  const cancel = () => (form.cancel(), end());
  useLayoutEffect(() => void (form.isDone && end()));

  // A change of another field is no conflict. After the refusal, the user has seen the other value.
  const isRefused = form.error?.status === 412;
  const hasConflict = current[field] !== host[field] && current[field] !== text.trim() && !form.busy;
  const keepMine = () => (draft.row.host = current);
  const onSubmit = form.submit(async () => {
    if (current[field] !== draft.row.host[field] && !isRefused) throw new ApiError(412, { message: 'somebody else has changed this meanwhile' });
    await saveEdits(`${letters(host)} saved`, asPresent(hosts).map(({ id, version }) => ({ update: { id, version, [field]: text.trim() } })));
    end();
  }, `Saving ${letters(host)}`);
  const label = { comment: 'Comment', data: 'Data', ip_address: 'Address' }[field];
  const error = isDeleted ? new ApiError(404, { message: `${letters(host)} was deleted meanwhile`, hint: 'History shows by whom, and can undo that' }) : !(hasConflict && isRefused) && form.error;
  return html`
    <form class="cell" onSubmit=${onSubmit} onKeyDown=${(event) => event.key === 'Escape' && cancel()}>
      <div class="actions">
        <input ref=${input} class=${field === 'comment' ? '' : 'mono'} aria-label=${label} value=${text} readonly=${form.busy} autocapitalize="none" spellcheck=${false}
          aria-invalid=${Boolean(error)} aria-describedby=${error ? 'cell-error' : undefined} onInput=${(event) => setDraft({ ...draft, text: event.currentTarget.value })} />
        <${Action} type="submit" class="primary small" disabled=${isDeleted}>Save<//>
        <button type="button" class="icon" aria-label="Cancel" onClick=${cancel}><${Icon} name="x" /></button>
      </div>
      ${hasConflict && html`<${Conflict} name=${letters(host)} rows=${[[field, current[field] ?? '', text]]} labels=${new Map([[field, label]])} isRefused=${isRefused} onMine=${keepMine} onTheirs=${end} />`}
      ${form.busy && html`<${Waiting} />`}${error && html`<${FieldError} id="cell-error" error=${error} />`}
    </form>`;
}

/** The name of a row, with its answers if that name has further rows. @param {Row} row */
const titleOf = ({ host, hosts, isPart }) => (isPart ? `${letters(host)} (${hosts.map(answer).join(', ')})` : letters(host));

/** The changes for one row or for a selection. Each is one change of the cluster. @param {{ rows: Row[] }} props */
function Changes({ rows }) {
  const hosts = hostsOf(rows);
  const what = rows.length === 1 ? titleOf(rows[0]) : amountOf(hosts);
  const turn = (/** @type {boolean} */ disabled) => () =>
    attempt(() => edit(`${what} ${disabled ? 'disabled' : 'enabled'}`, hosts.filter((it) => it.disabled !== disabled).map(({ id }) => ({ update: { id, disabled } }))));
  const remove = () => edit(`${what} deleted`, asPresent(hosts).map(deletion));
  const names = [...rows.slice(0, NAMED_MAX).map(titleOf), ...(rows.length > NAMED_MAX ? [`${rows.length - NAMED_MAX} more`] : [])];
  const gone = () => !asPresent(hosts).length && 'The selection';
  const ask = () => openDialog(html`<${Confirm} title="Delete ${what}?" action="Delete ${what}" run=${remove} gone=${gone}>No node will answer ${listed(names)} any more.<//>`);
  return html`
    <${Action} icon="tag" onClick=${() => openDialog(html`<${Tags} hosts=${hosts} what=${what} />`)}>Tag<//>
    ${hosts.some((it) => it.disabled) && html`<${Action} icon="ok" onClick=${turn(false)}>Enable<//>`}
    ${hosts.some((it) => !it.disabled) && html`<${Action} icon="pause" onClick=${turn(true)}>Disable<//>`}
    <${Action} icon="trash" disabled=${!may('admin') && hosts.some((host) => host.mac)} onClick=${rows.length > UNASKED_MAX ? ask : () => attempt(remove)}>Delete<//>`;
}

/** @param {string} text @param {object[]} edits */
async function edit(text, edits) {
  if (edits.length > EDITS_MAX) throw new ApiError(413, { message: 'the selection is too large for one change', hint: `choose at most ${count(EDITS_MAX, 'host')} and records` });
  await saveEdits(text, edits);
}

/** @param {{ hosts: Host[], what: string }} props */
function Tags({ hosts: chosen, what }) {
  const hosts = asPresent(chosen);
  const form = useForm({ tags: '', removed: '' });
  const inUse = [...new Set(hosts.flatMap(userTags))];
  async function onSubmit() {
    const [added, removed] = [words(form.values.tags), words(form.values.removed)];
    const tagged = (/** @type {Host} */ host) => [...new Set([...host.tags, ...added])].filter((tag) => !removed.includes(tag));
    const changed = hosts.filter((host) => tagged(host).join() !== host.tags.join());
    if (!changed.length) throw invalid('tags', 'this would change no tag');
    await edit(`${what} tagged`, changed.map((host) => ({ update: { id: host.id, version: host.version, tags: tagged(host) } })));
    form.close();
  }
  return html`
    <${Dialog} title="Tag ${what}" gone=${!hosts.length && what} form=${form} onSubmit=${onSubmit}>
      <${Field} form=${form} name="tags" label="Add tags" placeholder="media, upstairs" />
      ${inUse.length > 0 && html`<${Field} form=${form} name="removed" label="Remove tags" optional help="In use: ${inUse.slice(0, 20).join(', ')}" />`}
    <//>`;
}

const LOADED_MAX = 2000;
const EDITS_MAX = 1000;
const NAMED_MAX = 30;
/** A longer answer gets smaller letters, so that any IPv6 address fits its column. */
const ANSWER_LETTERS_MAX = 32;
const MARGIN_ROWS = 6;
const PHONE_ROW_PIXELS = 64;
const FRESH_MS = 6000;
const KINDS = [['all', 'All'], ['hosts', 'Hosts'], ['leases', 'DHCP'], ['failover', 'Failover'], ['records', 'Records']];
const EXPORTS = [['all', 'Export as JSON'], ['csv', 'CSV, without records'], ['hosts', 'Hosts file, only addresses']];
