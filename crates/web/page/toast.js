// The message after a change: what happened, which nodes and routers have it, and a way back.

import { useEffect, useState } from 'preact/hooks';
import { API, ApiError, call, url } from './api.js';
import { once } from './clicks.js';
import { decoded } from './format.js';
import { local, useRead } from './live.js';
import { change, interrupted, settle } from './sending.js';
import { state, update } from './state.js';
import { Action, html, Icon, Prose, State } from './ui.js';

/** @import { ChangeOptions } from './sending.js' */
/** @import { Message } from './state.js' */
/** @import { Change, Commit, Member, Router } from './types.js' */

/**
 * Makes a change, and reports that, with a button that reverses it if that is possible. Errors go to the caller.
 * @param {string} text @param {string} path @param {ChangeOptions} options @param {Message['back']} [back]
 */
export async function save(text, path, options, back) {
  const answer = await change(text, path, options);
  report(text, answer, back);
  return answer;
}

/** Whether a request has made a change. If not, its answer has the newest revision, which is somebody else's. @param {Commit} answer */
function hasChanged(answer) {
  if (answer.changed !== undefined) return answer.changed;
  if (answer.created === undefined) return true;
  return [answer, answer.records].some((counts) => counts?.created || counts?.updated || counts?.deleted);
}

/** @param {string} text @param {Commit} answer @param {Message['back']} back */
function report(text, answer, back = 'Undo') {
  const { revision, foreseen = [], warnings: ofNode = [], failover_warnings: ofNames = [], resolver_warnings: compared = [] } = answer;
  const all = new Set([...ofNode.filter((warning) => typeof warning === 'string'), ...ofNames, ...compared.map(({ message }) => message)]);
  const warnings = [...all].filter((warning) => !foreseen.includes(warning));
  update({ message: hasChanged(answer) ? { text, warnings, stays: warnings.length > 0, revision, back } : { text: 'Nothing has changed' } });
}

setInterval(() => settle(({ label, ifLost }, made) => {
  const done = { revision: made?.revision, text: label, detail: ifLost ?? 'only the answer was lost', back: /** @type {const} */ ('Undo'), stays: true };
  update({ message: made ? done : { text: 'the change without an answer was not made', detail: `This did not happen: ${label}`, tone: 'bad' } });
}), 500);

/** A link to a file of the node. A browser would hide a failure of a plain one. @param {{ path: string, children: import('preact').ComponentChildren }} props */
export function DownloadLink({ path, children, ...rest }) {
  async function download() {
    const { data, headers } = await call(path, { isDownload: true });
    const [, name = ''] = /filename="(.*)"/.exec(headers.get('content-disposition') ?? '') ?? [];
    const href = URL.createObjectURL(data);
    Object.assign(document.createElement('a'), { href, download: name }).click();
    setTimeout(() => URL.revokeObjectURL(href), SHOWN_MS);
  }
  return html`<a class="button" href=${API + path} ...${rest} onClick=${(event) => (event.preventDefault(), attempt(download))}>${children}</a>`;
}

/** Does work that has no form: its progress and its error become the message. @param {() => Promise<unknown>} work */
export async function attempt(work) {
  /** @type {Message} */
  const waiting = { text: 'Waiting for the cluster…', tone: 'wait' };
  const timer = setTimeout(() => update({ message: waiting }), 400);
  try {
    await once(work);
    if (state.message === waiting) update({ message: undefined });
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    update({ message: { text: error.message, detail: error.hint ?? undefined, tone: 'bad' } });
  } finally {
    clearTimeout(timer);
  }
}

/** Completes the changes that a reload has interrupted. */
export async function resume() {
  for (const { label, send } of interrupted()) await attempt(async () => report(label, await send()));
}

/** Reverses a change; with `isRedo`, that change was an undo. @param {number} revision */
export const undo = (revision, { partial = false, isRedo = false }) =>
  save(isRedo ? 'Change redone' : 'Change undone', url`/changes/${revision}/undo?partial=${String(partial)}`, { method: 'POST' }, isRedo ? 'Undo' : 'Redo');

export function Toast() {
  const { message } = state;
  const [isHeld, setHeld] = useState(false);
  const close = () => {
    setHeld(false);
    update({ message: undefined });
  };
  useEffect(() => {
    if (!message || message.tone || message.stays || isHeld) return undefined;
    const timer = setTimeout(close, SHOWN_MS);
    return () => clearTimeout(timer);
  }, [message, isHeld]);
  const revision = message?.revision ?? 0;
  const streamed = state.changes.find((commit) => commit.revision === revision);
  const read = useRead(revision > 0 && !streamed && local(`/changes?limit=1&after=${revision - 1}&before=${revision + 1}`));
  /** @type {Change | undefined} */
  const made = streamed ?? read.data?.[0];
  const isOfNames = Boolean(made?.hosts || made?.records || made?.moves?.length);
  const writers = state.status?.nodes.filter((node) => node.published || !node.reachable) ?? [];
  const onUndo = () => {
    close();
    attempt(() => undo(revision, { isRedo: message?.back === 'Redo' }));
  };
  return html`
    <div role="status">${message && html`
      <div class="toast" onPointerEnter=${() => setHeld(true)} onPointerLeave=${() => setHeld(false)} onfocusin=${() => setHeld(true)} onfocusout=${() => setHeld(false)}>
        <div>
          <b class=${message.tone === 'bad' ? 'bad' : ''}>${message.tone === 'bad' ? html`<${Icon} name="warn" /> <${Prose} text=${message.text} />` : decoded(message.text)}</b>
          ${message.detail && html`<p><${Prose} text=${message.detail} /></p>`}
          ${message.warnings?.map((text) => html`<p><${State} tone="warn"><span><${Prose} text=${text} /></span><//></p>`)}
        </div>
        ${isOfNames && html`<span>${writers.map((node) => html`<${Written} key=${node.name} node=${node} revision=${revision} />`)}
          ${state.status?.routers?.map((router) => html`<${Answered} key=${router.name} router=${router} revision=${revision} />`)}</span>`}
        <div class="actions">
          ${made?.undoable && html`<${Action} icon="undo" onClick=${onUndo}>${message.back}<//>`}
          <button class="icon" aria-label="Dismiss" onClick=${close}><${Icon} name="x" /></button>
        </div>
      </div>`}
    </div>`;
}

/** @param {{ node: Member, revision: number }} props */
function Written({ node, revision }) {
  const has = node.reachable && (node.published?.revision ?? 0) >= revision;
  const problem = node.reachable ? node.published?.error && 'cannot write its file' : 'does not answer';
  const words = has ? 'has written it' : problem || 'has not written it yet';
  return html`<${Tick} name=${node.name} tone=${has ? 'ok' : problem ? 'bad' : 'wait'} words=${words} />`;
}

/** A router gets its tick once a node has checked its answers for this revision. @param {{ router: Router, revision: number }} props */
function Answered({ router, revision }) {
  const { name, detail } = router;
  if (isOutsideDomains(router, revision)) return html`<${Tick} name=${name} tone="warn" words="gets only the names in ${router.domains.join(', ')}" />`;
  const isRight = router.state === 'right' || router.is_right_in_domains;
  if (!isRight && ['wrong', 'silent'].includes(router.state)) return html`<${Tick} name=${name} tone="bad" words=${detail ?? `is ${router.state}`} />`;
  if (isRight && router.answered_revision >= revision) return html`<${Tick} name=${name} tone="ok" words="is up to date" />`;
  return html`<${Tick} name=${name} tone="wait" words="is not checked yet" />`;
}

/** Whether a change has saved a name that a router does not get. @param {Router} router @param {number} revision */
function isOutsideDomains({ domains }, revision) {
  const differences = state.changes.find((commit) => commit.revision === revision)?.differences ?? [];
  return domains.length > 0 && differences.some(({ after }) => after && !domains.some((domain) => `.${after.hostname}`.endsWith(`.${domain}`)));
}

/** @param {{ name: string, tone: string, words: string }} props */
const Tick = ({ name, tone, words }) => html`<span title="${name} ${words}"><${State} tone=${tone}>${name}<span class="hidden"> ${words}</span><//></span>`;

const SHOWN_MS = 12_000;
