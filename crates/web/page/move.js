// The question whether an edit moves its followed names to the cluster. It lies above the form, which keeps what was typed.

import { useEffect } from 'preact/hooks';
import { awaitAnswer } from './clicks.js';
import { decoded } from './format.js';
import { Dialog, useForm } from './forms.js';
import { continueWithout, Offer } from './pair.js';
import { mayContinue, pausedPair, state, update } from './state.js';
import { html } from './ui.js';

/** In a paused pair, the answer also continues without the absent node. @param {{ move: typeof state.moves[0] }} props */
export function MoveQuestion({ move }) {
  const form = useForm({});
  /** @param {boolean} isConfirmed */
  function answer(isConfirmed) {
    move.answer(isConfirmed);
    update({ moves: state.moves.filter((other) => other !== move) });
  }
  useEffect(() => {
    awaitAnswer();
    // The session has ended.
    return () => void (state.me || answer(false));
  }, []);
  const pair = mayContinue() ? pausedPair() : undefined;
  async function onSubmit() {
    if (pair) await continueWithout(pair.absent);
    answer(true);
  }
  return html`
    <${Dialog} title="Move to the cluster?" action=${pair ? 'Move and continue' : 'Move'} form=${form} onSubmit=${onSubmit} onCancel=${() => answer(false)}>
      <p>${decoded(move.text)}</p>
      ${pair && html`<p><b>${pair.absent.name} does not answer, so this also continues without it.</b></p><${Offer} ...${pair} />`}
    <//>`;
}
