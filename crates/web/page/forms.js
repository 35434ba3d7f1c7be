// Forms and dialogs. A form keeps what was typed, and shows an error at the field that it is about.

import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiError, cancellable } from './api.js';
import { once } from './clicks.js';
import { obstacle, outage, showsVotes, state, update } from './state.js';
import { Failure, Hint, html, Icon, Notice, Progress, Prose } from './ui.js';

/** @import { ComponentChild, ComponentChildren } from 'preact' */
/** @import { Parent } from './ui.js' */
/** @typedef {ReturnType<typeof useForm<Record<string, any>>>} Form */

/**
 * The state of a form.
 * @template {Record<string, any>} Values
 * @param {Values} initial
 * @param {Record<string, string>} [places] the field for a reason, or for a field of the request with another name
 * @param {{ staysOpen?: boolean }} [options] a form that ends with its save takes no input meanwhile, which would be lost
 */
export function useForm(initial, places = {}, { staysOpen = false } = {}) {
  const [values, setValues] = useState(initial);
  const [error, setError] = useState(/** @type {ApiError | undefined} */ (undefined));
  const [busy, setBusy] = useState(false);
  const life = useRef({ isOver: false, retries: new AbortController() }).current;
  useLayoutEffect(() => () => void (life.isOver = true), [life]);
  const place = error && (places[error.reason ?? ''] ?? places[error.field ?? ''] ?? error.field);
  return {
    values, error, busy, place, setError,
    isLocked: busy && !staysOpen,
    /** The fields on the screen; they add themselves. @type {Set<string>} */
    shown: new Set(),
    /** @param {Partial<Values>} changes */
    set(changes) {
      setValues((before) => ({ ...before, ...changes }));
      if (place && place in changes) setError(undefined);
    },
    /** Takes the saved values, except in the fields that were edited since the submit. @param {Values} saved */
    setSaved: (saved) => setValues((now) => ({ ...saved, ...Object.fromEntries(Object.entries(now).filter(([field, value]) => value !== values[field])) })),
    /** Closes the dialog of this form, and none that the user has opened since. */
    close: () => void (life.isOver || closeDialog()),
    /** Ends the retries of a waiting change. */
    cancel: () => busy && life.retries.abort(),
    /**
     * The handler of an event that does this work, one at a time.
     * @param {() => Promise<unknown>} work @param {string} [subject] for the message about a failure after the form has closed
     */
    submit: (work, subject = 'Your last change') => async (/** @type {Event} */ event) => {
      event.preventDefault();
      if (busy) return;
      setBusy(true);
      setError(undefined);
      try {
        await once(() => cancellable(work, life.retries.signal));
      } catch (failure) {
        if (!(failure instanceof ApiError)) throw failure;
        if (life.isOver) update({ message: { text: `${subject}: ${failure.message}`, detail: failure.hint ?? undefined, tone: 'bad' } });
        else setError(failure);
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
  form.shown.add(name);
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
  if (form.busy) return html`<${Waiting} />`;
  return form.error && !form.shown.has(form.place ?? '') && html`<${Failure} error=${form.error} />`;
}

export function Waiting() {
  const hasLeader = state.status?.nodes.some((node) => node.role === 'leader' && node.reachable) ?? true;
  const why = outage() ?? (hasLeader || !showsVotes() ? undefined : 'The cluster is electing a leader');
  return html`<${Progress} after=${0.5}>${why ? `${why}. Trying again…` : 'Waiting for the cluster…'}<//>`;
}

/** @param {ComponentChild} dialog */
export const openDialog = (dialog) => update({ dialog });
export const closeDialog = () => update({ dialog: undefined });

/**
 * A modal form. Without `onSubmit` it only shows something.
 * @param {Parent & { title: string, form?: Form, onSubmit?: () => Promise<unknown>, action?: string, sheet?: boolean,
 *   danger?: boolean, disabled?: boolean, onCancel?: () => void }} props
 */
export function Dialog({ title, form, onSubmit, action = 'Save', sheet, danger, disabled, onCancel = closeDialog, children }) {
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
  const why = form && obstacle();
  const cancel = () => (form?.cancel(), onCancel());
  // Without a role, header and footer would be landmarks of the whole page.
  return html`
    <dialog ref=${dialog} class=${sheet ? 'sheet' : ''} aria-labelledby=${titleId} oncancel=${cancel}>
      <form novalidate onSubmit=${form && onSubmit && form.submit(onSubmit, title.replace(/\?$/, ''))}>
        <header role="none"><h2 id=${titleId}>${title}</h2><button type="button" class="icon" aria-label="Close" onClick=${cancel}><${Icon} name="x" /></button></header>
        ${children}
        ${form && html`<${Outcome} form=${form} />`}
        ${why && !form.busy && html`<${Notice} role="status" title=${why}><p>Nothing can be saved now. The form keeps what you have typed.</p><//>`}
        <footer role="none">
          <button type="button" onClick=${cancel}>${form ? 'Cancel' : 'Done'}</button>
          ${form && html`<button class=${danger ? 'danger' : 'primary'} disabled=${disabled || Boolean(why)}>${action}</button>`}
        </footer>
      </form>
    </dialog>`;
}

/** Asks before a change that cannot be undone. @param {Parent & { title: string, action: string, run: () => Promise<unknown>, warning?: ComponentChild }} props */
export function Confirm({ title, action, run, warning, children }) {
  const form = useForm({});
  const onSubmit = () => run().then(form.close);
  return html`<${Dialog} danger title=${title} action=${action} form=${form} onSubmit=${onSubmit}><p>${children}</p>${warning}<//>`;
}

/** The most names that are deleted without a question. */
export const UNASKED_MAX = 10;
