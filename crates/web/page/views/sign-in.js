// Sign-in: with a password, or with a link that sets one.

import { call } from '../api.js';
import { Check, Field, invalid, Outcome, useForm } from '../forms.js';
import { state } from '../state.js';
import { Failure, html, Notice } from '../ui.js';

/** @import { ApiError } from '../api.js' */

/** @param {{ error?: ApiError, code?: string, name?: string, onDone: () => Promise<void> }} props */
export default function SignIn({ error, code, name, onDone }) {
  const form = useForm({ name: name ?? '', password: '', remember: false }, { WRONG_PASSWORD: 'password', INVALID_PASSWORD: 'password' });
  const onSubmit = form.submit(async () => {
    const { password, remember } = form.values;
    if (!code && !form.values.name.trim()) throw invalid('name', 'enter the name of your account');
    if (!password) throw invalid('password', 'enter a password');
    await call('/login', { method: 'POST', body: { ...(code ? { link: code } : { name: form.values.name.trim() }), password, remember } });
    await onDone();
  });
  return html`
    <form class="card" novalidate onSubmit=${onSubmit}>
      <h1>${code ? `Choose a password for ${name}` : 'Sign in'}</h1>
      ${state.hasSessionEnded && !code && !error && html`<${Notice} role="status" title="Your session has ended" />`}
      ${error && !form.error && html`<${Failure} error=${error} />`}
      <${Field} form=${form} name="name" label="Name" autocomplete="username" readonly=${Boolean(code)} autofocus=${!code} />
      <${Field} form=${form} name="password" label="Password" type="password" autocomplete=${code ? 'new-password' : 'current-password'}
        help=${code && 'At least 12 characters.'} autofocus=${Boolean(code)} />
      <${Check} form=${form} name="remember" label="Stay signed in for 30 days" />
      <${Outcome} form=${form} />
      <button class="primary">Sign in</button>
    </form>
    ${code && html`<p>The link works once. If you have a password already, <button class="plain inline" onClick=${onDone}>sign in with it</button>.</p>`}
    ${!code && html`<p>No account? Run <code>router-hosts web</code> on a machine of the cluster. It prints a link that signs you in.</p>`}`;
}
