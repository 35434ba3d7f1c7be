// A text to copy: a command, an invitation, a token, a link that sets a password, or the reservation of an address.

import { useEffect, useState } from 'preact/hooks';
import { call } from '../api.js';
import { Dialog } from '../forms.js';
import { html, Icon } from '../ui.js';

/** @import { Parent } from '../ui.js' */

/** @param {Parent & { title: string, text: string, withQr?: boolean }} props */
export const Secret = ({ title, text, withQr, children }) => html`
  <${Dialog} title=${title}><p>${children}</p><${Copy} text=${text} />${withQr && html`<${Qr} text=${text} />`}<//>`;

/** @param {{ text: string }} props */
export function Copy({ text }) {
  const [label, setLabel] = useState('Copy');
  const copy = () => navigator.clipboard.writeText(text).then(() => setLabel('Copied'), () => setLabel('Select it manually'));
  // A browser would wrap an option after its hyphens.
  const words = text.split(/(\s+)/).map((word) => (word.includes('-') ? html`<span class="word">${word}</span>` : word));
  return html`<div class="secret"><code>${words}</code><button type="button" class="small" aria-live="polite" onClick=${copy}><${Icon} name="copy" />${label}</button></div>`;
}

/** @param {{ text: string }} props */
function Qr({ text }) {
  const [rows, setRows] = useState(/** @type {string[] | Error} */ ([]));
  useEffect(() => void call('/qr', { method: 'POST', body: { text } }).then(({ data }) => setRows(data.rows), setRows), [text]);
  if (rows instanceof Error) return html`<small>No QR code: ${rows.message}</small>`;
  const squares = rows.flatMap((row, y) => [...row.matchAll(/1+/g)].map((run) => `M${run.index} ${y}h${run[0].length}v1H${run.index}z`));
  return html`<svg class="qr" role="img" aria-label="The same as a QR code" viewBox="-4 -4 ${rows.length + 8} ${rows.length + 8}"><path d=${squares.join('')} /></svg>`;
}
