// What the cluster and the resolver of each node answer for a name. Names without a form have only this view.

import { url } from '../api.js';
import { capital, decoded } from '../format.js';
import { local, useRead } from '../live.js';
import { state } from '../state.js';
import { Card, Head, html, Icon, Missing, Prose, State, Table } from '../ui.js';
import { aboutLease, useLeases } from './lease.js';

/** @import { DnsRecord, Explanation } from '../types.js' */

/** @param {{ path: string[] }} props */
export default function AnyName({ path: [name = ''] }) {
  const lease = useLeases().find((it) => it.name === name && it.used);
  return html`<section><a class="back" href="#/names"><${Icon} name="back" />All names</a><${Head} title=${decoded(name)} about=${lease && aboutLease(lease)} /><${Answers} key=${name} name=${name} /></section>`;
}

/** @param {{ name: string }} props */
export function Answers({ name }) {
  const nodes = state.status?.nodes.map(({ reachable, published, resolver }) => [reachable, published?.revision, resolver?.state, resolver?.answered_revision, resolver?.differences?.length]);
  const leases = state.leases.filter((lease) => lease.name === name).map((lease) => lease.ip_address);
  const { data, error } = useRead(local(url`/explain/${name}`), { keep: true, tick: `${nodes} ${leases}` });
  /** @type {DnsRecord[]} */
  const records = useRead(local('/records')).data ?? [];
  const rows = error?.status === 404 ? undefined : /** @type {Explanation | undefined} */ (data)?.nodes.map((node) => row(node, records));
  return html`
    <${Card} title="What each node answers">
      ${rows ? html`<div class="answers"><${Table} columns=${['Node', 'Cluster', 'Resolver', 'Cause']} long="Cause" rows=${rows} /></div>` : html`<${Missing} what="the answers" error=${error} rows=${3} />`}
    <//>`;
}

/** @param {Explanation['nodes'][number]} answer @param {DnsRecord[]} records they have the usual notation of their data */
function row({ node, site, addresses, why, explanation, dns, problem, comparison, not_compared }, records) {
  // Types for which both have nothing would only hide the others.
  const asked = comparison?.answers ?? [];
  const telling = asked.filter(({ cluster, differs }) => differs || !EMPTY.includes(cluster));
  const answers = telling.length ? telling : asked.slice(0, 1);
  const usual = (/** @type {string | null} */ text) => text?.replace(/\\# \d+ \w+/g, (data) => records.find((it) => it.data === data)?.notation ?? data);
  const lines = (/** @type {'cluster' | 'resolver'} */ side) => answers.map((it) => html`<div><small>${it.type}</small> <code>${usual(it[side])}</code></div>`);
  const cluster = answers.length ? lines('cluster') : addresses.length ? html`<code>${addresses.join(', ')}</code>` : 'None';
  const isAsked = answers.some((it) => it.resolver);
  const trouble = comparison?.problem ?? problem;
  const tone = why === 'unreachable' ? 'bad' : dns === 'wrong' || trouble ? 'warn' : isAsked ? 'ok' : 'wait';
  const verdict = trouble ?? (isAsked ? 'the resolver agrees' : `not compared: ${not_compared ?? 'the resolver was not asked'}`);
  const cause = html`<${State} tone=${tone}><span><${Prose} text=${verdict} /></span><//>`;
  return { key: node, cells: [site ? `${node} (${site})` : node, html`${cluster}${why !== 'plain' && html`<p><small>${decoded(capital(explanation))}</small></p>`}`, isAsked ? lines('resolver') : 'Not asked', cause] };
}

const EMPTY = ['no data', 'NXDOMAIN'];
