// A name that follows a resolver: the label of its home, and where to edit it if it cannot move to the cluster.

import { url } from '../api.js';
import { homeOf, letters, machineOf } from '../format.js';
import { useRead } from '../live.js';
import { html, Notice, Prose } from '../ui.js';

/** @import { Host } from '../types.js' */

/** @param {{ host: Host }} props */
export const HomeLabel = ({ host }) => html`<span class="kind home" title="Lives in ${homeOf(host)}">on ${machineOf(host)}</span>`;

/** @param {{ host: Host }} props */
export function NotMovable({ host }) {
  /** @type {string | undefined} */
  const refusal = useRead(url`/followed?ids=${host.id}`).data?.refusal;
  return html`
    <${Notice} tone="accent" title="${letters(host)} cannot be edited here">
      <p><${Prose} text=${refusal ?? `It lives in ${homeOf(host)}: edit it there`} /></p>
    <//>`;
}
