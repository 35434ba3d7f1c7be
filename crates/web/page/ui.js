// The parts that all views use. Text from the cluster only ever becomes text nodes.

import htm from 'htm';
import { h, options } from 'preact';
import { useEffect, useId, useRef, useState } from 'preact/hooks';
import { decoded, moment, sentence, visible } from './format.js';
import { parts } from './messages.js';
import { may, obstacle, reload, state } from './state.js';

/** @import { ComponentChildren } from 'preact' */
/** @import { ApiError } from './api.js' */
/** @import { Role } from './types.js' */
/** @typedef {{ children?: ComponentChildren }} Parent */
/** @typedef {'ok' | 'warn' | 'bad' | 'wait' | 'info'} Tone */

/** @type {(strings: TemplateStringsArray, ...values: (ComponentChildren | ((argument: any) => unknown))[]) => any} */
export const html = htm.bind(h);

// The properties of a text node are its text.
options.vnode = (/** @type {{ props: unknown }} */ node) => void (typeof node.props === 'string' && (node.props = visible(node.props)));

/** @param {{ name: string }} props */
export const Icon = ({ name }) => html`<svg class="i" aria-hidden="true"><use href="#i-${name}" /></svg>`;

/** A state, by colour and icon. @param {Parent & { tone: Tone }} props */
export const State = ({ tone, children }) => html`<span class="state ${tone}"><${Icon} name=${tone === 'bad' ? 'x' : tone} />${children}</span>`;

/** A name with its first label stressed. @param {{ name: string, href?: string }} props */
export function Name({ name, href }) {
  const [, first, domain] = /^((?:\*\.|_[^.]*\.(?=_))?[^.]*)(.*)$/s.exec(decoded(name)) ?? [];
  return h(href ? 'a' : 'span', { class: 'name', href }, first, h('span', null, domain));
}

/** @param {Parent & { title: ComponentChildren, about?: ComponentChildren }} props */
export const Head = ({ title, about, children }) =>
  html`<header class="head"><div><h1>${title}</h1><p>${about || '\u00a0'}</p></div><div class="actions">${children}</div></header>`;

/** A card with a heading and its actions. @param {Parent & { title: string, about?: ComponentChildren, actions?: ComponentChildren }} props */
export const Card = ({ title, about, actions, children }) => html`
  <div class="card">
    <div class="title"><div><h2>${title}</h2>${about && html`<p>${about}</p>`}</div>${actions && html`<div class="actions">${actions}</div>`}</div>
    ${children}
  </div>`;

/**
 * A table whose rows become blocks on a phone. The first cell of a row is its heading; the column '' has its actions.
 * @param {{ columns: string[], rows: { key: string, cells: ComponentChildren[] }[], long?: string }} props
 */
export const Table = ({ columns, rows, long }) => html`
  <table class="facts">
    <thead><tr>${columns.map((name) => (name ? html`<th>${name}</th>` : html`<td />`))}</tr></thead>
    <tbody>${rows.map(({ key, cells: [first, ...cells] }) => html`
      <tr key=${key}><th scope="row">${first}</th>${cells.map((cell, index) => {
        const column = columns[index + 1];
        return column ? html`<td data-label=${column} class=${column === long ? 'long' : ''}>${cell}</td>` : html`<td class="end">${cell}</td>`;
      })}</tr>`)}
    </tbody>
  </table>`;

/**
 * A button that changes the cluster. It is absent for lesser roles, and disabled, with the reason, during an outage.
 * @param {Parent & { needs?: Role, icon?: string, disabled?: boolean, title?: string }} props
 */
export function Action({ needs = 'editor', icon, disabled, title, children, ...rest }) {
  const why = obstacle();
  return may(needs) && html`
    <button type="button" ...${rest} disabled=${disabled || Boolean(why)} title=${why ?? title}>${icon && html`<${Icon} name=${icon} />`}${children}</button>`;
}

/** A button with a list of actions. @param {Parent & { label: string, face?: ComponentChildren, look?: string }} props */
export function Menu({ label, face, look = 'icon', children }) {
  const id = useId();
  const button = useRef(/** @type {HTMLElement | null} */ (null));
  // A table has many menus: their items are rendered when they are first needed.
  const [wasOpened, setOpened] = useState(false);
  /** @param {Event & { currentTarget: HTMLElement }} event */
  function place({ currentTarget: menu }) {
    const { top, bottom, right } = /** @type {HTMLElement} */ (button.current).getBoundingClientRect();
    const opensUp = innerHeight - bottom < Math.min(top, 300);
    setOpened(true);
    menu.style.top = `${scrollY + (opensUp ? top - 4 : bottom + 4)}px`;
    menu.style.left = `${Math.max(right, 200)}px`;
    menu.style.translate = `-100% ${opensUp ? '-100%' : '0'}`;
  }
  return html`
    <button type="button" ref=${button} class=${look} popovertarget=${id} aria-label=${face ? undefined : label}>${face ?? html`<${Icon} name="more" />`}</button>
    <div id=${id} class="menu" popover="auto" onbeforetoggle=${place} onClick=${(event) => event.currentTarget.hidePopover()}>${wasOpened && children}</div>`;
}

/** A choice of one. @param {{ label: string, options: [string, ComponentChildren][], value: string, disabled?: boolean, onChange: (value: string) => void }} props */
export const Segments = ({ label, options, value, disabled, onChange }) => html`
  <div class="segments" role="group" aria-label=${label}>${options.map(([key, text]) => html`
    <button type="button" key=${key} aria-pressed=${key === value} disabled=${disabled} onClick=${() => onChange(key)}>${text}</button>`)}
  </div>`;

/** @param {{ label: string, placeholder: string, value: string, problem?: string, onInput: (value: string) => void }} props */
export const Search = ({ label, placeholder, value, problem, onInput }) => html`
  <label class="search"><${Icon} name="search" />
    <input type="search" aria-label=${label} placeholder=${placeholder} value=${value} maxlength="250" autocapitalize="none" spellcheck=${false}
      aria-invalid=${Boolean(problem)} aria-describedby=${problem && 'search-problem'} onInput=${(event) => onInput(event.currentTarget.value)} />
    <kbd aria-hidden="true">/</kbd>
  </label>`;

/** @param {Parent & { tone?: 'warn' | 'bad' | 'accent', title: ComponentChildren, action?: ComponentChildren, role?: string }} props */
export const Notice = ({ tone = 'warn', title, action, role, children }) => html`
  <div class="notice ${tone}" role=${role}><${Icon} name=${tone === 'accent' ? 'info' : 'warn'} /><div><b>${title}</b>${children}</div>${action}</div>`;

/** A message of the API as a sentence, with its code and links, and its times in local time. @param {{ text: string }} props */
export const Prose = ({ text }) => parts(sentence(text)).map(({ text: part, href, isCode }) =>
  (href && href !== location.hash ? html`<a class="inline" href=${href}>${decoded(part)}</a>` : isCode ? html`<code>${part}</code>` : decoded(part).replace(TIME, (time) => moment(time.replace(' UTC', 'Z').replace(' ', 'T')))));

const TIME = /\d{4}-\d\d-\d\d(?:T[\d:.]+Z| \d\d:\d\d UTC)/g;

/** The next step after an error. @param {{ error: Pick<ApiError, 'hint' | 'taken'> }} props */
export const Hint = ({ error: { hint, taken } }) => (taken ? html`<a class="inline" href="#/names/${encodeURIComponent(decoded(taken))}">Show ${decoded(taken)}</a>` : hint && html`<${Prose} text=${hint} />`);

/** @param {{ error: ApiError }} props */
export const Failure = ({ error }) => html`<${Notice} tone="bad" role="alert" title=${html`<${Prose} text=${error.message} />`}><p><${Hint} error=${error} /></p><//>`;

/** @param {Parent & { icon: string, title: string, text?: ComponentChildren, failed?: boolean }} props */
export const Empty = ({ icon, title, text, failed, children }) => html`
  <div class="empty ${failed ? 'failed' : ''}" role=${failed ? 'alert' : undefined}>
    <span class="glyph"><${Icon} name=${icon} /></span><h2>${title}</h2><p>${text}</p>${children && html`<div class="actions">${children}</div>`}
  </div>`;

/** What a view shows in place of data that it does not have: the error, or placeholders. @param {{ what: string, error?: ApiError, rows?: number }} props */
export function Missing({ what, error, rows = 6 }) {
  if (!error) return html`<div class="loading" role="status"><span class="hidden">Loading ${what}</span>${Array.from({ length: rows }, () => html`<i />`)}</div>`;
  const text = html`<${Prose} text=${error.message} /> <${Hint} error=${error} />`;
  return html`<${Empty} failed icon="warn" title="Cannot load ${what}" text=${text}><button onClick=${reload}>Try again</button><//>`;
}

/** Work of unknown length, with its time so far. @param {Parent & { after?: number }} props `after`: seconds until it appears */
export function Progress({ after = 0, children }) {
  const [passed, setPassed] = useState(0);
  useEffect(() => {
    // During a question, the work waits for the user.
    const timer = setInterval(() => setPassed((before) => (state.questions.length ? -0.5 : before + 0.5)), 500);
    return () => clearInterval(timer);
  }, []);
  return passed >= after && html`
    <div class="progress" role="status"><span>${children}<span aria-hidden="true">${passed >= 2 && ` ${Math.floor(passed)} s`}</span></span><i /></div>`;
}

/** A value that follows another once that has rested. @template T @param {T} value @returns {T} */
export function useRested(value, milliseconds = 100) {
  const [rested, setRested] = useState(value);
  useEffect(() => {
    const timer = setTimeout(() => setRested(value), milliseconds);
    return () => clearTimeout(timer);
  }, [value, milliseconds]);
  return rested;
}
