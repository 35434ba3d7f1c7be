// The question before a change: about its warnings, or whether it moves followed names to the cluster. It lies above the
// form, which keeps what was typed.

import { useEffect } from 'preact/hooks';
import { awaitAnswer } from './clicks.js';
import { decoded } from './format.js';
import { Dialog, useForm } from './forms.js';
import { continueWithout, Offer } from './pair.js';
import { mayContinue, pausedPair, state, update } from './state.js';
import { html, Notice, Prose } from './ui.js';

/** In a paused pair, the answer also continues without the absent node. @param {{ question: import('./state.js').Question }} props */
export function ChangeQuestion({ question }) {
  const form = useForm({});
  /** @param {boolean} isConfirmed */
  function answer(isConfirmed) {
    question.answer(isConfirmed);
    update({ questions: state.questions.filter((other) => other !== question) });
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
  const { move, warnings } = question;
  const [title, action] = move ? ['Move to the cluster?', 'Move'] : ['Make this change?', 'Change'];
  return html`
    <${Dialog} title=${title} action=${pair ? `${action} and continue` : move ? action : 'Change all the same'} form=${form} onSubmit=${onSubmit} onCancel=${() => answer(false)}>
      ${move && html`<p>${decoded(move)}</p>`}
      ${warnings.map((text) => html`<${Notice} title="Warning"><p><${Prose} text=${text} /></p><//>`)}
      ${pair && html`<p><b>${pair.absent.name} does not answer, so this also continues without it.</b></p><${Offer} ...${pair} />`}
    <//>`;
}
