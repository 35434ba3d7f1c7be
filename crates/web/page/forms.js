// Forms and dialogs. A form keeps what was typed, and shows an error at the field that it is about.

import { useEffect, useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError } from './api.js';
import { once } from './clicks.js';
import { capital } from './format.js';
import { cancellable } from './sending.js';
import { obstacle, outage, showsVotes, state, update } from './state.js';
import { Action, Failure, Hint, html, Icon, Notice, Progress, Prose } from './ui.js';

/** @import { ComponentChild, ComponentChildren, VNode } from 'preact' */
/** @import { Parent } from './ui.js' */
/** @typedef {ReturnType<typeof useForm<Record<string, any>>>} Form */

/**
 * The state of a form.
 * @template {Record<string, any>} Values
 * @param {Values} given the first values; with `edits`, the present ones, which each field shows until the user types in it
 * @param {Record<string, string>} [places] the field for a reason, or for a field of the request with another name
 * @param {{ edits?: string, revision?: number }} [options] `edits`: the name of the stored object. With the `revision` of
 *   its values, the form stays open after a save, and takes input meanwhile
 */
export function useForm(given, places = {}, { edits, revision } = {}) {
  const [error, setError] = useState(/** @type {ApiError | undefined} */ (undefined));
  const [busy, setBusy] = useState(false);
  const [, render] = useState({});
  const life = useRef({
    isOver: false, isDone: false, retries: new AbortController(), base: given,
    typed: /** @type {Partial<Values>} */ ({}), saved: /** @type {{ revision: number, values: Values } | undefined} */ (undefined),
  }).current;
  useLayoutEffect(() => () => void (life.isOver = true), [life]);

  const stored = edits ? given : life.base;
  const differing = (/** @type {Partial<Values>} */ some, /** @type {Values} */ others) => Object.entries(some).filter(([field, value]) => value !== others[field]);
  if (life.saved && (revision ?? 0) >= life.saved.revision) {
    Object.assign(life, { typed: Object.fromEntries(differing(life.typed, life.saved.values)), base: stored, saved: undefined });
  }
  const typed = Object.fromEntries(differing(life.typed, stored));
  const isUsed = Object.keys(typed).length > 0;
  if (!isUsed && edits && !busy) Object.assign(life, { base: stored, typed: {} });
  const values = /** @type {Values} */ ({ ...stored, ...typed });
  const theirs = isUsed && !busy && !life.saved ? differing(stored, life.base).filter(([field]) => life.typed[field] !== stored[field]) : [];
  const place = error && (places[error.reason ?? ''] ?? places[error.field ?? ''] ?? error.field);

  /** @param {ApiError} failure @param {string} subject */
  async function fail(failure, subject) {
    if (life.isOver) return update({ message: { text: `${subject}: ${failure.message}`, detail: failure.hint ?? undefined, tone: 'bad' } });
    setError(failure);
    if (!failure.outcome) return undefined;
    const sent = JSON.stringify(life.typed);
    const isDone = await failure.outcome;
    life.isDone = isDone && sent === JSON.stringify(life.typed);
    return setError((shown) => (shown !== failure ? shown : isDone ? undefined : new ApiError(409, { message: 'this was not saved', hint: 'you can save it again' })));
  }

  return {
    values, typed, isUsed, error, busy, place, setError,
    isLocked: busy && revision === undefined,
    /** Whether a save without an answer has turned out to be made. */
    isDone: life.isDone,
    /** The label of each field on the screen; they add themselves. @type {Map<string, string>} */
    shown: new Map(),
    /** What somebody else has changed since the user began: the field, their value and the typed one. */
    conflict: theirs.length > 0 && {
      name: edits,
      rows: [...new Set([...theirs.map(([field]) => field), ...Object.keys(typed)])].map((field) => [field, stored[field], typed[field]]),
      onMine: () => (life.base = stored),
    },
    /** @param {Partial<Values>} changes */
    set(changes) {
      life.typed = { ...life.typed, ...changes };
      if (place && place in changes) setError(undefined);
      render({});
    },
    discard() {
      life.typed = {};
      setError(undefined);
      render({});
    },
    /** Once this revision has arrived, the form shows the stored values, except in the fields edited since the submit. @param {number} [saved] */
    setSaved: (saved = 0) => (life.saved = { revision: saved, values }),
    /** Closes the dialog of this form, and none that the user has opened since. */
    close() {
      if (!life.isOver) closeDialog();
      life.isOver = true;
    },
    /** Ends the retries of a waiting change. */
    cancel: () => busy && life.retries.abort(),
    /**
     * The handler of an event that does this work, one at a time.
     * @param {() => Promise<unknown>} work @param {string} [subject] for the message about a failure after the form has closed
     */
    submit: (work, subject = 'Your last change') => async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (busy) return;
      // The first save only shows the conflict. After that, the user has seen both values.
      if (theirs.length && life.base !== stored && error?.status !== 412) return setError(new ApiError(412, { message: 'somebody else has changed this meanwhile' }));
      life.base = stored;
      setBusy(true);
      setError(undefined);
      try {
        await once(() => cancellable(work, life.retries.signal));
      } catch (failure) {
        if (!(failure instanceof ApiError)) throw failure;
        fail(failure, subject);
      } finally {
        setBusy(false);
      }
    },
  };
}

/** An error in a field, found before anything is sent. @param {string} field @param {string} message */
export const invalid = (field, message) => new ApiError(400, { field, message });

/**
 * A text field, or with `options` a list. Further properties go to the element.
 * @param {{ form: Form, name: string, label: string, optional?: boolean, help?: ComponentChildren, mono?: boolean,
 *   tag?: string, options?: [string, string][] }} props
 */
export function Field({ form, name, label, optional, help, mono, options, tag = options ? 'select' : 'input', ...rest }) {
  const id = useId();
  const error = form.place === name ? form.error : undefined;
  form.shown.set(name, label);
  useLayoutEffect(() => {
    const element = error && document.getElementById(id);
    element?.closest('details')?.setAttribute('open', '');
    element?.focus();
  }, [error, id]);
  return html`
    <div class="field">
      <span><label for=${id}>${label}</label>${optional && html` <small>optional</small>`}</span>
      <${tag} id=${id} name=${name} class=${mono ? 'mono' : ''} value=${form.values[name]} autocomplete="off" autocapitalize="none"
        spellcheck=${false} required=${!optional} aria-invalid=${Boolean(error)} aria-describedby=${error || help ? `${id}-about` : undefined}
        onInput=${(event) => form.set({ [name]: event.currentTarget.value })} ...${rest} ...${form.isLocked && { [options ? 'disabled' : 'readonly']: true }}>${options?.map(([value, text]) => html`<option value=${value}>${text}</option>`)}<//>
      ${error ? html`<${FieldError} id="${id}-about" error=${error} />` : help && html`<small id="${id}-about">${help}</small>`}
    </div>`;
}

/** @param {{ id: string, error: ApiError }} props */
export const FieldError = ({ id, error }) => html`
  <p id=${id} class="error" role="alert"><${Prose} text=${error.detail ?? error.message} /><small><${Hint} error=${error} /></small></p>`;

/** @param {{ form: Form, name: string, label: string, disabled?: boolean }} props */
export const Check = ({ form, name, label, disabled }) => html`
  <label class="check"><input type="checkbox" checked=${form.values[name]} disabled=${disabled || form.isLocked}
    onChange=${(event) => form.set({ [name]: event.currentTarget.checked })} />${label}</label>`;

/** The progress of a form, and an error that belongs to no field. It follows the fields. @param {{ form: Form }} props */
export function Outcome({ form }) {
  const { busy, conflict, error, shown, place } = form;
  if (busy) return html`<${Waiting} />`;
  const isRefused = error?.status === 412;
  return html`
    ${conflict && html`<${Conflict} ...${conflict} labels=${shown} isRefused=${isRefused} onTheirs=${form.discard} />`}
    ${error && !(conflict && isRefused) && !shown.has(place ?? '') && html`<${Failure} error=${error} />`}`;
}

/**
 * Both versions of what two people have changed. *Keep mine* submits the form.
 * @param {{ name: string, rows: [string, unknown, unknown][], labels: Map<string, string>, isRefused: boolean, onMine?: () => void, onTheirs: () => void }} props
 */
export function Conflict({ name, rows, labels, isRefused, onMine, onTheirs }) {
  // As a submit button, it would also take the Enter that was meant for Save.
  const keepMine = (/** @type {Event & { currentTarget: HTMLButtonElement }} */ event) => (onMine?.(), event.currentTarget.form?.requestSubmit());
  const text = (/** @type {unknown} */ value) => (typeof value === 'boolean' ? (value ? 'Yes' : 'No') : String(value ?? 'Not edited') || '–');
  return html`
    <${Notice} role="alert" title="${isRefused ? 'Not saved: somebody' : 'Somebody'} else has changed ${name} meanwhile">
      <table class="both">
        <thead><tr><td /><th>Theirs</th><th>Yours</th></tr></thead>
        <tbody>${rows.map(([field, theirs, yours]) => html`<tr><th scope="row">${labels.get(field) ?? capital(field)}</th><td>${text(theirs)}</td><td>${text(yours)}</td></tr>`)}</tbody>
      </table>
      <div class="actions"><${Action} class="small" onClick=${keepMine}>Keep mine<//><button type="button" class="small" onClick=${onTheirs}>Take theirs</button></div>
    <//>`;
}

export function Waiting() {
  const hasLeader = state.status?.nodes.some((node) => node.role === 'leader' && node.reachable) ?? true;
  const why = outage() ?? (hasLeader || !showsVotes() ? undefined : 'The cluster is electing a leader');
  return html`<${Progress} after=${0.5}>${why ? `${why}. Trying again…` : 'Waiting for the cluster…'}<//>`;
}

/** Opens a dialog, or lets it wait for the open one: a late result must not replace a form. @param {VNode} dialog */
export const openDialog = (dialog) => update({ dialogs: [...state.dialogs, dialog] });
export const closeDialog = () => update({ dialogs: state.dialogs.slice(1) });

/**
 * A modal form. Without `onSubmit` it only shows something.
 * @param {Parent & { title: string, form?: Form, onSubmit?: () => Promise<unknown>, action?: string, sheet?: boolean,
 *   danger?: boolean, disabled?: boolean, gone?: string | false, onCancel?: () => void }} props `gone`: its object has ended
 */
export function Dialog({ title, form, onSubmit, action = 'Save', sheet, danger, disabled, gone, onCancel = closeDialog, children }) {
  const titleId = useId();
  const dialog = useRef(/** @type {HTMLDialogElement | null} */ (null));
  useLayoutEffect(() => {
    const element = /** @type {HTMLDialogElement} */ (dialog.current);
    element.showModal();
    /** @type {HTMLElement | null} */ (element.querySelector('.field :is(input:read-write, select), footer button'))?.focus();
    // Closing returns the focus to the button that opened it.
    return () => element.close();
  }, []);
  // A question or an error after a submit appears above the buttons, and would push them out of the window. A field shows its own error.
  const wasBusy = useRef(false);
  useLayoutEffect(() => {
    if (wasBusy.current && !form?.busy && !form?.shown.has(form.place ?? '')) dialog.current?.querySelector('footer')?.scrollIntoView({ block: 'nearest' });
    wasBusy.current = Boolean(form?.busy);
  });
  useEffect(() => void (form?.isDone && form.close()), [form?.isDone]);
  const why = form && obstacle();
  const cancel = () => (form?.cancel(), onCancel());
  // Without a role, header and footer would be landmarks of the whole page.
  return html`
    <dialog ref=${dialog} class=${sheet ? 'sheet' : ''} aria-labelledby=${titleId} oncancel=${cancel}>
      <form novalidate onSubmit=${form && onSubmit && form.submit(onSubmit, title.replace(/\?$/, ''))}>
        <header role="none"><h2 id=${titleId}>${title}</h2><button type="button" class="icon" aria-label="Close" onClick=${cancel}><${Icon} name="x" /></button></header>
        ${children}
        ${form && html`<${Outcome} form=${form} />`}
        ${gone && !form?.busy && html`<${Notice} role="alert" title="${gone} no longer exists" />`}
        ${why && !form.busy && html`<${Notice} role="status" title=${why}><p>Nothing can be saved now. The form keeps what you have typed.</p><//>`}
        <footer role="none">
          <button type="button" onClick=${cancel}>${form ? 'Cancel' : 'Done'}</button>
          ${form && html`<button class=${danger ? 'danger' : 'primary'} disabled=${disabled || Boolean(why || gone)}>${action}</button>`}
        </footer>
      </form>
    </dialog>`;
}

/** Asks before a change that cannot be undone. @param {Parent & { title: string, action: string, run: () => Promise<unknown>, warning?: ComponentChild, gone?: () => string | false }} props */
export function Confirm({ title, action, run, warning, gone, children }) {
  const form = useForm({});
  const onSubmit = () => run().then(form.close);
  return html`<${Dialog} danger title=${title} action=${action} gone=${gone?.()} form=${form} onSubmit=${onSubmit}><p>${children}</p>${warning}<//>`;
}

/** The most names that are deleted without a question. */
export const UNASKED_MAX = 10;
