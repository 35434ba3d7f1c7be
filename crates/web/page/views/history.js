// History: every change with its differences and its undo, snapshots, and open edit sessions.

import { useEffect, useMemo, useState } from 'preact/hooks';
import { send, url, withQuery } from '../api.js';
import { ChangeList, Differences, Entry, inBrief, subject, summary } from '../changes.js';
import { amount, amountOf, author, capital, clock, count, day, decoded, elapsed, letters, listed, moment } from '../format.js';
import { Check, Confirm, Dialog, Field, openDialog, Outcome, useForm } from '../forms.js';
import { local, useRead } from '../live.js';
import { answer } from '../query.js';
import { may, outage, state } from '../state.js';
import { save, undo } from '../toast.js';
import { Action, Empty, Failure, Head, html, Icon, Menu, Missing, Notice, Progress, Prose, Search, Segments, State, useRested } from '../ui.js';
import { Download } from './alarms.js';

/** @import { Change, Difference, EditSession, Snapshot } from '../types.js' */

/** @param {{ view: string, path: string[] }} props */
export default function History({ view, path: [chosen] }) {
  const [text, setText] = useState('');
  const [kind, setKind] = useState('all');
  const isSnapshots = view === 'snapshots';
  function choose(/** @type {string} */ next) {
    if (next !== 'snapshots') setKind(next);
    location.hash = next === 'snapshots' ? '#/snapshots' : '#/history';
  }
  useEffect(() => void (chosen && matchMedia('(width <= 960px)').matches && scrollTo(0, 0)), [chosen]);
  return html`
    <section class="history ${chosen ? 'open' : ''}">
      <${Head} title="History" about="Who changed what, and when">
        ${may('admin') && html`<${Download} />`}
        <${Action} icon="snapshot" aria-keyshortcuts="n" aria-label="New snapshot" onClick=${() => openDialog(html`<${NewSnapshot} />`)}><span>New<span class="wide"> snapshot</span></span><//>
      <//>
      <${Sessions} />
      <div class="tools">
        <${Search} label="Search the history" placeholder=${isSnapshots ? 'Name of a snapshot' : 'A name, an address or an author'} value=${text} onInput=${setText} />
        <${Segments} label="Kind" options=${KINDS.map((it) => [it, capital(it)])} value=${isSnapshots ? 'snapshots' : kind} onChange=${choose} />
      </div>
      ${isSnapshots ? html`<${Snapshots} chosen=${chosen} text=${text.trim().toLowerCase()} />` : html`<${Changes} chosen=${Number(chosen)} kind=${kind} text=${text.trim()} />`}
    </section>`;
}

/**
 * The key of the entry that is open without a choice: the newest one at first, and after each new filter. It stays, so that
 * no other one slips under its button. @template Key @param {Key | undefined} newest @param {string} filter
 */
function usePinned(newest, filter) {
  const pinned = useMemo(() => /** @type {{ key?: Key }} */ ({}), [filter]);
  pinned.key ??= newest;
  return pinned.key;
}

/** @param {{ chosen: number, kind: string, text: string }} props */
function Changes({ chosen, kind, text }) {
  const [limit, setLimit] = useState(PAGE);
  const wanted = useRested(text);
  const { data, error, loading, isFresh } = useRead(local(withQuery('/changes', { limit, query: wanted || undefined, failover: kind === 'failover' ? '' : undefined })), { keep: true });
  const all = /** @type {Change[]} */ (data ?? []).toReversed();
  const isEdit = (/** @type {Change} */ change) => change.differences.length > 0 && !change.changed_by.startsWith('node:');
  const matching = all.filter((it) => ['all', 'failover'].includes(kind) || summary(it).kind === kind || (kind === 'edits' && isEdit(it)));
  // A search and the kind Failover ask for the cluster's own entries.
  const routine = new Set(wanted || kind === 'failover' ? [] : matching.filter(isRoutine));
  const form = useForm({ routine: false });
  const changes = matching.filter((it) => form.values.routine || !routine.has(it));
  const choice = routine.size > 0 && html`<${Check} form=${form} name="routine" label="Show the cluster’s own entries (${routine.size})" />`;
  const pinned = usePinned(isFresh ? changes[0]?.revision : undefined, `${wanted} ${kind} ${form.values.routine}`);
  const opened = chosen || pinned;
  const listedOne = all.find((it) => it.revision === opened);
  const older = useRead(opened !== undefined && Number.isInteger(opened) && Boolean(data) && !listedOne && local(`/changes?limit=1&before=${opened + 1}`));
  const current = listedOne ?? /** @type {Change[] | undefined} */ (older.data)?.find((it) => it.revision === opened);
  const more = all.length >= limit && html`<button onClick=${() => setLimit(limit + 4 * PAGE)}>Show older changes</button>`;

  if (!data) return html`<div class="card"><${Missing} what="the history" error=${error} rows=${10} /></div>`;
  if (!matching.length && !chosen) {
    const [title, about] = all.length || wanted || kind !== 'all' ? ['No change matches', all.length ? `Among the newest ${count(all.length, 'change')}.` : 'The search covers the whole history.'] : ['No changes yet', 'Every change appears here, with its author and a way to undo it.'];
    return html`<div class="card"><${Empty} icon="history" title=${title} text=${about}>${more || undefined}<//></div>`;
  }
  const missing = chosen ? html`<${Empty} icon="search" title="This change is not in the history" text="It is too old, or it was no change." />`
    : html`<${Empty} icon="history" title="No changes by users" text="Among the newest ${count(all.length, 'change')}." />`;
  return html`
    ${error && html`<${Failure} error=${error} />`}
    <div class="split">
      <div class="card changes">${choice}<${ChangeList} changes=${changes} current=${current?.revision} />${loading ? html`<${Progress}>Loading…<//>` : more}</div>
      <div class="card detail" tabindex="0" role="region" aria-label="The change">
        <a class="back narrow" href="#/history"><${Icon} name="back" />All changes</a>
        ${current ? html`<${OneChange} key=${current.revision} change=${current} newer=${all} wanted=${wanted} />` : older.loading || !isFresh ? html`<${Missing} what="the change" />` : missing}
      </div>
    </div>`;
}

/** Whether the cluster has made a change by itself, without adding or deleting a name. @param {Change} change */
const isRoutine = ({ changed_by: by, hosts, records }) => by.startsWith('node:') && !hosts && !records;

/** @param {{ change: Change, newer: Change[], wanted: string }} props `newer`: the newest first; `wanted`: the search */
function OneChange({ change, newer, wanted }) {
  const { revision, changed_at: at, changed_by: by, changed_from: from, hosts, records, differences, verdicts = [], moves = [] } = change;
  const canUndo = may('editor') && change.undoable;
  // Only the first differences of a large change are shown.
  const isWanted = (/** @type {Difference} */ row) => Number(decoded(JSON.stringify(row)).toLowerCase().includes(wanted.toLowerCase()));
  const ordered = wanted ? differences.toSorted((a, b) => isWanted(b) - isWanted(a)) : differences;
  const trial = useRead(canUndo && !outage() && url`/changes/${revision}/undo?partial=true&dry_run=true&move=true`, { method: 'POST' });
  const form = useForm({});
  const restored = /** @type {Difference[]} */ (trial.data?.differences ?? []);
  const ids = new Set(restored.map((it) => subject(it).id));
  const kept = trial.data?.left_out ? differences.filter((it) => !ids.has(subject(it).id)) : [];
  const all = restored.length + (trial.data?.left_out ?? 0);
  const role = by.startsWith('node:') ? '' : ` (${by.split(':')[0]})`;

  /** @param {Difference} difference */
  function why(difference) {
    const last = newer.find((it) => it.revision > revision && it.differences.some((one) => subject(one).id === subject(difference).id));
    return last ? `${author(last.changed_by)} changed it at ${moment(last.changed_at)}` : 'it was changed again';
  }
  const effect = (/** @type {Difference} */ it) => (it.change === 'changed' ? `changes back: ${inBrief(it)}` : it.after ? `comes back with ${answer(it.after)}` : `loses ${answer(subject(it))}`);
  const item = (/** @type {string} */ tone, /** @type {Difference} */ it, /** @type {string} */ text) => html`<li><${State} tone=${tone} /><span><b>${letters(subject(it))}</b> ${text}</span></li>`;
  return html`
    <header><div><h2>${summary(change).title}</h2><p title="Revision ${revision}">${day(at)} at ${clock(at)} by ${author(by)}${role}${from && `, from ${from}`}</p></div></header>
    ${verdicts.map(({ address, check, verdict, observations }) => html`
      <article class="diff">
        <header><code>${address}</code><small>${check}</small><${State} tone=${verdict === 'up' ? 'ok' : 'bad'}>${capital(verdict)}<//></header>
        ${observations.map(({ observer, opinion, reason }) => html`<div><span /><span>${observer}</span><code>${(reason ?? opinion).replace('_', ' ')}</code></div>`)}
      </article>`)}
    ${moves.map(({ name, site, before, after }) => html`
      <article class="diff">
        <header><b>${decoded(name)}</b><small>answer${site && ` in ${site}`}</small></header>
        ${before.length > 0 && html`<div class="del"><span>−</span><span>Answer</span><code>${before.join(', ')}</code></div>`}
        ${after.length > 0 && html`<div class="ins"><span>+</span><span>Answer</span><code>${after.join(', ')}</code></div>`}
      </article>`)}
    <${Differences} differences=${ordered} remark=${(it) => kept.includes(it) && html`<${State} tone="warn">Changed again later<//>`} />
    ${!differences.length && html`<p>${hosts || records ? `It changed ${amount(hosts, records)}: too many to keep the differences, or to undo it. A snapshot can be rolled back.`
      : verdicts.length ? 'A verdict follows the checks, and cannot be undone.' : 'It changed no name, so there is nothing to undo.'}</p>`}
    ${differences.length > 0 && !change.undoable && html`<p>An undo cannot reverse this change.</p>`}
    ${canUndo && html`
      <div class="undo">
        <h3>If you undo this change</h3>
        ${outage() ? html`<p>${outage()}.</p>` : trial.error ? html`<${Failure} error=${trial.error} />` : !trial.data && html`<${Progress}>Comparing it with the present names…<//>`}
        ${trial.data?.warnings?.map((/** @type {string} */ text) => html`<p><${State} tone="warn"><span><${Prose} text=${text} /></span><//></p>`)}
        ${trial.data && !trial.error && html`
          <ul>
            ${restored.slice(0, EFFECTS_MAX).map((it) => item('ok', it, effect(it)))}${kept.slice(0, EFFECTS_MAX).map((it) => item('warn', it, `stays as it is: ${why(it)}`))}
            ${!all && html`<li>Nothing happens: the names are already as before it.</li>`}
            ${Math.max(restored.length, kept.length) > EFFECTS_MAX && html`<li>In all, it changes ${amountOf(restored.map(subject))} back.</li>`}
          </ul>`}
        <${Outcome} form=${form} />
        <footer>
          <p>An undo is a new change, and can be undone.</p>
          <${Action} class="primary" icon="undo" disabled=${!restored.length || Boolean(trial.error)} onClick=${form.submit(() => undo(revision, { partial: kept.length > 0 }))}>
            Undo${kept.length > 0 && ` ${restored.length} of ${all}`}
          <//>
        </footer>
      </div>`}`;
}

/** @param {Snapshot} snapshot */
const titleOf = ({ name, trigger }) => name ?? `${capital(trigger.replace(/[-_]/g, ' '))} snapshot`;

/** @param {{ chosen?: string, text: string }} props */
function Snapshots({ chosen, text }) {
  const { data, error, isFresh } = useRead(local('/snapshots'));
  const [hidden, hide] = useState('');
  const all = /** @type {Snapshot[]} */ (data ?? []).filter((it) => it.snapshot_id !== hidden).toSorted((a, b) => b.created_at.localeCompare(a.created_at));
  const shown = all.filter((it) => titleOf(it).toLowerCase().includes(text));
  const pinned = usePinned(isFresh ? shown[0]?.snapshot_id : undefined, `${text} ${chosen}`);
  const current = all.find((it) => it.snapshot_id === (chosen || pinned));
  if (!data || !isFresh) return html`<div class="card"><${Missing} what="the snapshots" error=${error} /></div>`;
  if (!shown.length && !chosen) return html`<div class="card"><${Empty} icon="snapshot" title=${all.length ? 'No snapshot matches' : 'No snapshots yet'} text="A snapshot keeps all names as they are now. You can compare with it, and roll back to it." /></div>`;
  return html`
    <div class="split">
      <div class="card changes"><h2 class="day">${count(shown.length, 'snapshot')}</h2><ol>${shown.map((it) => html`
        <${Entry} key=${it.snapshot_id} href="#/snapshots/${it.snapshot_id}" isCurrent=${it === current} icon="snapshot" title=${titleOf(it)}
          detail=${count(it.entry_count, 'host')} time=${moment(it.created_at)} by=${author(it.created_by)} />`)}</ol>
      </div>
      <div class="card detail" tabindex="0" role="region" aria-label="The snapshot">
        <a class="back narrow" href="#/snapshots"><${Icon} name="back" />All snapshots</a>
        ${current ? html`<${OneSnapshot} key=${current.snapshot_id} snapshot=${current} others=${all.filter((it) => it !== current)} hide=${hide} />`
          : html`<${Empty} icon="search" title="This snapshot no longer exists" text="Choose another one in the list." />`}
      </div>
    </div>`;
}

/** @param {{ snapshot: Snapshot, others: Snapshot[], hide: (id: string) => void }} props */
function OneSnapshot({ snapshot, others, hide }) {
  const form = useForm({ to: '' });
  const { to } = form.values;
  const path = url`/snapshots/${snapshot.snapshot_id}`;
  const other = others.find((it) => it.snapshot_id === to);
  const { data, error, revision } = useRead((!to || Boolean(other)) && local(withQuery(`${path}/diff`, { to: to || undefined })));
  const differences = /** @type {Difference[] | undefined} */ (data);
  const title = titleOf(snapshot);
  const effects = [['deleted', 'restores'], ['changed', 'changes back'], ['added', 'deletes']].flatMap(([kind, verb]) => {
    const rows = differences?.filter((it) => it.change === kind).map(subject) ?? [];
    return rows.length ? [`${verb} ${amountOf(rows)}`] : [];
  });
  async function remove() {
    // Its differences are not read again while it disappears.
    hide(snapshot.snapshot_id);
    await save('Snapshot deleted', path, { method: 'DELETE' }).finally(() => setTimeout(hide, 1000, ''));
    location.hash = '#/snapshots';
  }
  const onDelete = () => openDialog(html`<${Confirm} title="Delete “${title}”?" action="Delete" run=${remove}>The names stay as they are. The snapshot cannot be brought back.<//>`);
  return html`
    <header>
      <div><h2>${title}</h2><p>${day(snapshot.created_at)} at ${clock(snapshot.created_at)} by ${author(snapshot.created_by)}</p></div>
      ${may('editor') && html`<${Menu} label="Actions for the snapshot"><${Action} icon="trash" onClick=${onDelete}>Delete<//><//>`}
    </header>
    <${Field} form=${form} name="to" label="Compare with" required=${false} options=${[['', 'The present names'], ...others.map((it) => [it.snapshot_id, `${titleOf(it)}, ${moment(it.created_at)}`])]} />
    ${differences && html`<p>${differences.length ? `From “${title}” (−) to ${other ? `“${titleOf(other)}”` : 'the present names'} (+):` : 'No difference.'}</p>`}
    ${differences ? html`<${Differences} differences=${differences} />` : to && !other ? html`<${Notice} role="status" title="The other snapshot no longer exists" />` : html`<${Missing} what="the differences" error=${error} rows=${3} />`}
    ${may('editor') && !to && effects.length > 0 && html`
      <div class="undo">
        <h3>If you roll back to it</h3><p>It ${listed(effects)}.</p>
        <${Outcome} form=${form} />
        <footer>
          <p>The present names are kept in a new snapshot.</p>
          <${Action} class="primary" icon="undo" onClick=${form.submit(() => save(`Rolled back to “${title}”`, `${path}/rollback`, { method: 'POST', version: revision }))}>Roll back<//>
        </footer>
      </div>`}`;
}

function NewSnapshot() {
  const form = useForm({ name: '' }, { SNAPSHOT_TAKEN: 'name' });
  async function onSubmit() {
    const { snapshot_id } = await save('Snapshot created', '/snapshots', { method: 'POST', body: { name: form.values.name.trim() || undefined } });
    form.close();
    location.hash = url`#/snapshots/${snapshot_id}`;
  }
  return html`<${Dialog} title="New snapshot" form=${form} onSubmit=${onSubmit}><${Field} form=${form} name="name" label="Name" optional placeholder="before-the-new-switch" /><//>`;
}

/** The ids from the last answer, for the question about one of them. @type {string[]} */
let openSessions = [];

function Sessions() {
  // Sessions are no changes, so no event tells of them; only the leader knows them.
  const { data } = useRead(state.status && state.status.verdict !== 'no quorum' && !outage() && '/edit-sessions', { tick: Math.floor(Date.now() / SESSIONS_MS) });
  const sessions = /** @type {EditSession[]} */ (data ?? []);
  if (data) openSessions = sessions.map((session) => session.session_id);
  return sessions.map(({ session_id: id, owner, began_at, staged }) => {
    const isDone = async () => /** @type {EditSession[]} */ ((await send('/edit-sessions')).data).every((session) => session.session_id !== id);
    const run = () => save('Edit session ended', url`/edit-sessions/${id}`, { method: 'DELETE', once: true, isDone });
    const gone = () => !openSessions.includes(id) && 'This session';
    const end = () => openDialog(html`<${Confirm} title="End the session of ${author(owner)}?" action="End the session" run=${run} gone=${gone}>Its staged changes are dropped.<//>`);
    return html`
      <${Notice} key=${id} tone="accent" title="${author(owner)} has had an edit session open for ${elapsed(began_at)}" action=${html`<${Action} needs="admin" class="small" onClick=${end}>End it<//>`}>
        <p>It has ${count(staged, 'staged change')}, which nobody else sees yet.</p>
      <//>`;
  });
}

const KINDS = ['all', 'edits', 'failover', 'access', 'snapshots'];
const PAGE = 50;
const EFFECTS_MAX = 6;
const SESSIONS_MS = 4000;
