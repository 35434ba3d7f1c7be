// Import: a dry run of a file, problems first, and then exactly that change.

import { useEffect, useRef, useState } from 'preact/hooks';
import { ApiError, call, withQuery } from '../api.js';
import { inBrief, subject } from '../changes.js';
import { amount, capital, count, grouped, letters } from '../format.js';
import { Check, closeDialog, Confirm, Field, openDialog, UNASKED_MAX, useForm } from '../forms.js';
import { answer } from '../query.js';
import { may, outage } from '../state.js';
import { save } from '../toast.js';
import { Action, Empty, Failure, Head, html, Icon, Name, Notice, Progress, Prose, Segments } from '../ui.js';

/** @import { FileLine, Host, Imported } from '../types.js' */
/** @typedef {{ name: string, bytes: Blob }} Source */

export default function Import() {
  const [source, setSource] = useState(/** @type {Source | undefined} */ (undefined));
  const [mode, setMode] = useState('skip');
  const [from, setFrom] = useState('');
  const [round, setRound] = useState(0);
  const [{ preview, deletesAll, invalid = 0, error }, setResult] = useState(/** @type {{ preview?: Imported, deletesAll?: boolean, invalid?: number, error?: ApiError }} */ ({}));
  const [isOver, setOver] = useState(false);
  const picker = useRef(/** @type {HTMLInputElement | null} */ (null));
  const form = useForm({ lines: '', skips: false });
  const sheetForm = useForm(NO_SHEET_OPTIONS);
  const typed = Object.fromEntries(Object.entries(sheetForm.values).map(([key, value]) => [key, value.trim()]).filter(([, value]) => value));
  const [sheet, setSheet] = useState(/** @type {Record<string, string>} */ ({}));
  const path = withQuery('/import', { name: source?.name, from: from || undefined, ...sheet, invalid: 'skip', ...(mode === 'exact' ? { exact: true } : { conflict: mode }) });

  useEffect(() => {
    if (!source) return undefined;
    let isWanted = true;
    setResult({});
    tryOut(path, source.bytes)
      .then(async (result) => ({ ...result, invalid: mode === 'exact' ? await invalidLines(path, source.bytes, result.preview) : 0 }))
      .catch((failure) => ({ error: failure }))
      .then((result) => isWanted && setResult(result));
    return () => (isWanted = false);
  }, [source, path, round]);

  /** @param {File | undefined} file */
  async function take(file) {
    if (!file) return;
    form.setError(undefined);
    form.set({ skips: false });
    setFrom('');
    setSheet({});
    sheetForm.set(NO_SHEET_OPTIONS);
    try {
      if ((await file.slice(0, BACKUP.length).text()) === BACKUP) throw new ApiError(400, { message: 'it is a backup', hint: RESTORE });
      if (/^(image|audio|video)\/|\/pdf$/.test(file.type)) throw new Error('it is not a text file');
      if (file.size > FILE_BYTES_MAX) throw new Error('it is larger than 128 MiB');
      // A copy, so that the import has the bytes of its preview.
      setSource({ name: file.name, bytes: new Blob([await file.arrayBuffer()]) });
    } catch (failure) {
      setSource(undefined);
      const { message, hint } = /** @type {ApiError} */ (failure);
      setResult({ error: new ApiError(400, { message: `cannot import ${file.name}: ${message}`, hint: hint ?? 'choose another file' }) });
    }
  }

  const [created, updated, deleted, skipped] = COUNTS.map((key) => (preview ? preview[key] + preview.records[key] : 0));
  const lost = amount(preview?.deleted ?? 0, preview?.records.deleted);
  const onImport = form.submit(async () => {
    try {
      const text = `${source?.name} imported${deleted ? `, ${lost} deleted` : ''}`;
      await save(text, withQuery(path, { delete_all: deletesAll }), { method: 'POST', body: source?.bytes, version: preview?.revision });
      location.hash = '#/names';
    } catch (failure) {
      if (failure instanceof ApiError && failure.status === 412) setRound(round + 1);
      throw failure;
    }
  });
  useEffect(() => void (form.isDone && (location.hash = '#/names')), [form.isDone]);
  const outdated = preview?.warnings.filter((it) => it.reason === 'OUTDATED_ROW') ?? [];
  const deletesMany = deletesAll || deleted > UNASKED_MAX;
  const ask = (/** @type {Event} */ event) => openDialog(html`
    <${Confirm} title=${deletesMany ? `Delete ${lost}?` : 'Undo later changes?'} action=${deletesMany ? `Delete ${lost}` : 'Undo them and import'}
      warning=${outdated.slice(0, OUTDATED_MAX).map(({ message }) => html`<p><${Prose} text=${message} /></p>`)} run=${async () => (closeDialog(), void onImport(event))}>
      ${deletesAll ? 'The file has none of the present hosts. ' : ''}${deletesMany && 'No node will answer the names that the file lacks. '}
      ${outdated.length > 0 && `The file undoes changes that were made after its export${outdated.length > OUTDATED_MAX ? '; the preview lists more than these' : ''}.`}
    <//>`);

  if (!may('editor')) return html`<section><${Head} title="Import" /><div class="card"><${Empty} icon="key" title="An import needs the editor role" text="Ask an admin for it." /></div></section>`;
  const dropping = {
    onDragOver: (/** @type {DragEvent} */ event) => (event.preventDefault(), setOver(true)),
    onDragLeave: () => setOver(false),
    onDrop: (/** @type {DragEvent} */ event) => (event.preventDefault(), setOver(false), take(event.dataTransfer?.files[0])),
  };
  const choose = () => picker.current?.click();
  const isPasted = source?.name === PASTED;
  const changed = created + updated + deleted;
  const left = preview ? preview.invalid_total + preview.omitted_total : 0;
  const reserved = preview?.reservations ? `, ${count(preview.reservations, 'reservation')}` : '';
  const isSheet = ['csv', 'names-first'].includes(preview?.format ?? '') || Object.keys(sheet).length > 0 || (error?.field ?? '') in NO_SHEET_OPTIONS;
  // The import uses the options of its preview, so it waits until those are the typed ones.
  const isStale = JSON.stringify(typed) !== JSON.stringify(sheet);
  const isUnknown = !from && preview?.format === 'hosts' && !preview.processed && preview.invalid_total > 0;
  return html`
    <section ...${dropping}>
      <${Head} title="Import" about=${source ? 'A preview: nothing has changed yet' : 'You see a preview before anything changes'} />
      <input ref=${picker} type="file" hidden aria-label="File" onChange=${({ currentTarget: input }) => take(input.files[0]).then(() => (input.value = ''))} />
      ${form.error?.status === 412 && html`
        <${Notice} role="alert" title="Nothing was imported: the names have changed since the preview"><p>This is a new preview. Check it, and import again.</p><//>`}
      ${!source && error && html`<${Failure} error=${error} />`}
      ${!source && html`
        <div class="card drop ${isOver ? 'over' : ''}">
          <${Empty} icon="up" title="Drop a file here" text="A hosts file, CSV, JSON or a zone file, or the settings of Pi-hole, AdGuard Home, Blocky, CoreDNS, dnsmasq, OpenWrt, unbound, MikroTik, UniFi, OPNsense or pfSense.">
            <${Action} class="primary" onClick=${choose}>Choose a file<//>
          <//>
        </div>
        <form class="card detail" onSubmit=${(event) => (event.preventDefault(), take(new File([form.values.lines], PASTED)))}>
          <${Field} form=${form} name="lines" label="Or paste lines" tag="textarea" mono wrap="off" placeholder=${'192.168.1.20 printer.lan\n192.168.1.21 nas.lan files.lan'} />
          <div class="actions"><${Action} type="submit" disabled=${!form.values.lines.trim()}>Preview<//></div>
        </form>`}
      ${source && html`
        <div class="card">
          <div class="source">
            <span class="glyph"><${Icon} name="file" /></span>
            <div><b>${source.name}</b><p>${isUnknown ? 'Unknown format: no line is a valid line of a hosts file' : preview ? `${FORMATS[preview.format] ?? preview.format}, ${amount(preview.processed, preview.records.processed)}${reserved}` : count(source.bytes.size, 'byte')}</p></div>
            <button class="small" disabled=${form.busy} onClick=${isPasted ? () => (setSource(undefined), setResult({})) : choose}>${isPasted ? 'Edit the text' : 'Choose another file'}</button>
            <div class="mode"><span>Existing names</span><${Segments} label="Existing names" options=${MODES} value=${mode} onChange=${(it) => form.busy || setMode(it)} /></div>
          </div>
          ${preview && html`<${Totals} numbers=${[created, updated, deleted, skipped, left]} />`}
          ${!preview && !error && html`<${Progress}>Sending the file, and comparing it with the names…<//>`}
        </div>`}
      ${source && error && html`<${Failure} error=${error} />`}
      ${source && (isSheet || isStale) && html`<${SheetOptions} form=${sheetForm} sheet=${preview?.sheet} isStale=${isStale && !form.busy} onApply=${() => setSheet(typed)} />`}
      ${source && (error || from || isUnknown) && html`
        <div class="actions">
          <label class="field"><select aria-label="Format" value=${from} onChange=${(event) => setFrom(event.currentTarget.value)}>
            <option value="">Detect the format</option>${Object.entries(FORMATS).map(([key, name]) => html`<option value=${key}>${name}</option>`)}
          </select></label>
          ${error && html`<button onClick=${() => setRound(round + 1)}>Try again</button>`}
        </div>`}
      ${error?.lines && html`<div class="card"><table class="preview">${HEAD}<tbody>${lines('Invalid', error.lines, error.lines.length)}</tbody></table></div>`}
      ${form.error && form.error.status !== 412 && html`<${Failure} error=${form.error} />`}
      ${['skip', 'replace'].includes(mode) && preview?.warnings.some((it) => it.reason === 'SECOND_ADDRESS') && html`
        <${Notice} title="A name would get a second address">
          <p>Skip and Update concern hosts with the same name and address. If a device has a new address, choose Move.</p>
        <//>`}
      ${invalid > 0 && html`
        <${Notice} role="alert" title="The file has ${count(invalid, 'invalid line')}">
          <p>An exact import deletes a host whose line is invalid. Correct the file first.</p>
          <${Check} form=${form} name="skips" label="Import it without the invalid lines" />
        <//>`}
      ${preview && html`
        <div class="card">
          <${Preview} preview=${preview} changed=${changed} />
        </div>
        <div class="card decision">
          ${form.busy && html`<${Progress}>${outage() ? `${outage()}. Trying again…` : `Making ${count(changed, 'change')}…`}<//>`}
          <footer>
            <p>All names are imported as one change${changed <= UNDOABLE_MAX ? ', which you can undo.' : '. It may be too large for Undo: create a snapshot first.'}</p>
            <a class="button" href="#/names">Cancel</a>
            <${Action} class=${deleted ? 'danger' : 'primary'} disabled=${!changed || isStale || form.busy || (invalid > 0 && !form.values.skips)}
              onClick=${deletesMany || outdated.length ? ask : onImport}>
              Import ${created + updated}${deleted > 0 && `, delete ${deleted}`}${left > 0 && `, skip ${left}`}
            <//>
          </footer>
        </div>`}
    </section>`;
}

/** A dry run. The leader tells whether the import deletes all hosts. @param {string} path @param {Blob} body */
async function tryOut(path, body) {
  const run = async (deletesAll = false) =>
    ({ deletesAll, preview: (await call(withQuery(path, { dry_run: true, move: true, delete_all: deletesAll }), { method: 'POST', body })).data });
  return run().catch((failure) => (failure.reason === 'DELETES_ALL' ? run(true) : Promise.reject(failure)));
}

/**
 * The number of lines for which the command rejects an exact import. A preview has those of another program among the
 * omitted ones, so only a dry run that does not skip them tells.
 * @param {string} path @param {Blob} body @param {Imported} preview
 */
async function invalidLines(path, body, preview) {
  if (preview.invalid_total || !preview.omitted_total) return preview.invalid_total;
  const strict = withQuery(path.replace('invalid=skip', 'invalid=reject'), { dry_run: true, move: true, delete_all: true });
  return call(strict, { method: 'POST', body }).then(() => 0, (failure) => failure.linesTotal ?? Promise.reject(failure));
}

/**
 * The domain and the columns of a CSV file.
 * @param {{ form: import('../forms.js').Form, sheet: Imported['sheet'], isStale: boolean, onApply: () => void }} props
 */
function SheetOptions({ form, sheet, isStale, onApply }) {
  const column = (/** @type {string} */ field, /** @type {string} */ label) => {
    const taken = sheet?.columns.find((one) => one.field === field);
    const help = taken && `Read from column ${taken.number}${taken.title && `, ${taken.title}`}`;
    return html`<${Field} form=${form} name="${field}_column" label=${label} optional placeholder="Title or number" help=${help} />`;
  };
  const aboutDomain = sheet?.short_names ? `${count(sheet.short_names, 'name')} without a domain` : 'Appended to names without a dot';
  return html`
    <form class="card detail sheet-options" aria-label="Domain and columns" onSubmit=${(event) => (event.preventDefault(), onApply())}>
      <${Field} form=${form} name="domain" label="Domain" optional placeholder="For example, lan" help=${aboutDomain} />
      ${column('name', 'Name column')}${column('ip', 'IP column')}${column('mac', 'MAC column')}
      <div class="actions"><button type="submit" disabled=${!isStale}>Refresh the preview</button></div>
    </form>`;
}

/** @param {{ numbers: number[] }} props */
const Totals = ({ numbers }) => html`
  <dl class="totals">${[['New', 'ok'], ['Changed', 'accent'], ['Deleted', 'bad'], ['Unchanged', ''], ['Not imported', 'warn']].map(([label, tone], index) => html`
    <div><dt>${label}</dt><dd class=${numbers[index] ? tone : ''}>${grouped(numbers[index])}</dd></div>`)}
  </dl>`;

/** @param {{ preview: Imported, changed: number }} props */
function Preview({ preview, changed }) {
  const { invalid, omitted, left_out, warnings, changes = [] } = preview;
  const shown = ['deleted', 'changed', 'added'].flatMap((kind) => changes.filter((it) => it.change === kind)).slice(0, ROWS_MAX);
  const why = preview.processed + preview.records.processed ? 'The cluster already has every name of this file.' : 'The file is empty, or has no names.';
  if (!changed && ![invalid, omitted, left_out, warnings].flat().length) return html`<${Empty} icon="ok" title="Nothing to import" text=${why} />`;
  return html`
    <table class="preview" aria-label="Preview">${HEAD}<tbody>
      ${lines('Not imported', invalid, preview.invalid_total)}${lines('Not imported', omitted, preview.omitted_total)}
      ${lines('Skipped', left_out, preview.left_out_total)}${lines('Warning', warnings, preview.warnings_total)}
      ${shown.map((difference) => html`
        <tr>
          <td><span class="kind ${difference.change}">${difference.change === 'added' ? 'New' : capital(difference.change)}</span></td>
          <th scope="row"><${Name} name=${letters(subject(difference))} /></th>
          <td><code>${answer(subject(difference))}</code></td>
          <td class="note">${difference.change === 'changed' ? inBrief(difference) : aboutRow(subject(difference))}</td>
        </tr>`)}
      ${further(changed - shown.length, 'more change')}
    </tbody></table>`;
}

/** @param {Host} host */
const aboutRow = (host) => [host.type, host.aliases.map((alias) => letters(host, alias)).join(', '), host.mac && `MAC ${host.mac}`, host.comment].filter(Boolean).join(' · ');

/** @param {string} result @param {FileLine[]} shown @param {number} total */
const lines = (result, shown, total) => html`
  ${shown.map(({ line, record, message }) => html`
    <tr>
      <td><span class="kind left">${result}</span></td>
      <th scope="row">${line ? `Line ${line}` : record ? `Entry ${record}` : 'The file'}</th><td class="note" colspan="2"><${Prose} text=${message} /></td>
    </tr>`)}
  ${further(total - shown.length, 'more such line')}`;

/** @param {number} number @param {string} what */
const further = (number, what) => number > 0 && html`<tr><td /><td class="note" colspan="3">And ${count(number, what)}</td></tr>`;

const COUNTS = /** @type {const} */ (['created', 'updated', 'deleted', 'skipped']);
const NO_SHEET_OPTIONS = { domain: '', name_column: '', ip_column: '', mac_column: '' };
const HEAD = html`<thead><tr><th>Result</th><th>Name</th><th>Answer</th><th>Details</th></tr></thead>`;
const MODES = [['skip', 'Skip'], ['replace', 'Update'], ['move', 'Move'], ['exact', 'Match the file exactly']];
/** @type {Record<string, string>} */
const FORMATS = {
  hosts: 'Hosts file', csv: 'CSV', json: 'JSON', zone: 'Zone file', pihole: 'Pi-hole', adguard: 'AdGuard Home', dnsmasq: 'dnsmasq',
  openwrt: 'OpenWrt', unbound: 'unbound', mikrotik: 'MikroTik', opnsense: 'OPNsense', pfsense: 'pfSense',
  kea: 'Leases of Kea', dhcpd: 'Leases of ISC dhcpd', blocky: 'Blocky', coredns: 'Corefile', unifi: 'UniFi', 'names-first': 'Names before addresses',
};
const FILE_BYTES_MAX = 128 * 1024 * 1024;
/** The first bytes of a backup. It has secrets, so it is not sent. */
const BACKUP = 'RHBACKUP';
const RESTORE = 'To restore it, run `router-hosts init --restore FILE` on a machine that is no node. For earlier names in this cluster, use the history';
const PASTED = 'Pasted text';
const ROWS_MAX = 200;
const OUTDATED_MAX = 3;
/** The history keeps 1 MiB of differences for one change. */
const UNDOABLE_MAX = 1000;
