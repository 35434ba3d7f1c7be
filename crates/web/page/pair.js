// A pair with one absent machine: the banners, and the question whether to continue without that machine.

import { useEffect, useState } from 'preact/hooks';
import { send } from './api.js';
import { awaitAnswer } from './clicks.js';
import { count } from './format.js';
import { Dialog, useForm } from './forms.js';
import { mayContinue, pausedPair, state, update } from './state.js';
import { attempt } from './toast.js';
import { html, Notice, Prose } from './ui.js';

/** @import { LoneNode, Member, Problem } from './types.js' */
/** @import { Parent } from './ui.js' */
/** @typedef {{ present: Member, absent: Member }} Pair */

/** @param {Parent & Pair} props */
export function PausedNotice({ present, absent, children }) {
  const notes = new Set(state.status?.problems?.map(note));
  const action = mayContinue() && html`<button onClick=${() => attempt(() => continueWithout(absent))}>Continue without ${absent.name}</button>`;
  return html`
    <${Notice} role="alert" title="${absent.name} does not answer, so changes are paused" action=${action}>
      <${Offer} present=${present} absent=${absent} />
      ${!action && html`<p>An admin can confirm that on ${present.name}.</p>`}
      ${[...notes].map((text) => text && html`<p><${Prose} text=${text} /></p>`)}${children}
    <//>`;
}

/** What a problem adds to the banner. @param {Problem} problem */
function note({ code, text, remedy, follows }) {
  // Its command is the button.
  if (code === 'NO_MAJORITY') return !remedy?.command && remedy?.text;
  if (code === 'LIST_EDITS_WAITING' || code === 'FOLLOW_WAITING') return 'edits that were made in a resolver wait, too';
  return follows === undefined && text;
}

/** @param {LoneNode} props */
export function AloneNotice({ node, absent, changes }) {
  const stored = changes ? `${count(changes, 'change')} ${changes === 1 ? 'is' : 'are'}` : 'New changes are';
  return html`
    <${Notice} tone="accent" role="status" title="${node} continues without ${absent}">
      <p>${stored} only on ${node}, until ${absent} has caught up or is <a class="inline" href="#/nodes/${absent}">replaced</a>.</p>
    <//>`;
}

/** The question for the refused changes. It lies above their form, which keeps what was typed. */
export function Question() {
  const form = useForm({});
  const [pair] = useState(pausedPair);
  useEffect(() => {
    awaitAnswer();
    // The session has ended.
    return () => void (state.me || answer(false));
  }, []);
  // The machine is back, or another admin has confirmed.
  const isObsolete = !pausedPair() && !form.busy;
  useEffect(() => void (isObsolete && answer(true)), [isObsolete]);
  return pair && html`
    <${Dialog} title="${pair.absent.name} does not answer" action="Continue without ${pair.absent.name}" form=${form}
      onSubmit=${() => continueWithout(pair.absent).then(() => answer(true))} onCancel=${() => answer(false)}><${Offer} ...${pair} /><//>`;
}

/** @param {boolean} mayRepeat */
function answer(mayRepeat) {
  for (const resolve of state.refused) resolve(mayRepeat);
  update({ refused: [] });
}

/** @param {Pair} props */
export const Offer = ({ present, absent }) => html`
  ${present.may_lack_changes && html`<p>If ${absent.name} has accepted changes alone, they are missing until it is back.</p>`}
  <p>${present.name} can accept changes alone. ${absent.name} catches up when it is back.</p>
  <${ExpectedMoves} present=${present} />`;

/** The failover names that a confirmation would move. @param {{ present: Member }} props */
function ExpectedMoves({ present }) {
  const moves = state.status?.moves_if_alone;
  return moves && html`
    <p>Only the health checks of ${present.name} count then, so it would move these failover names:</p>
    <ul>${moves.map(({ name, from, to, stays }) => html`
      <li key=${name}>${name} from ${from.join(', ')} to ${to.join(', ')}${stays && ', where it stays'}</li>`)}
    </ul>`;
}

/** @param {Member} absent */
export const continueWithout = ({ name }) => send('/cluster/continue', { method: 'POST', body: { absent: name } });
