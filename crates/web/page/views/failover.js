// Failover: what each node sees of each target, the verdicts, and a timeline of verdicts and moves.

import { useState } from 'preact/hooks';
import { url, withQuery } from '../api.js';
import { failoverLink, failoverNames, isFrozen, position } from '../cluster.js';
import { author, capital, checkOptions, clock, count, date, decoded, elapsed, listed, moment } from '../format.js';
import { Confirm, Dialog, Field, openDialog, useForm } from '../forms.js';
import { local, useRead } from '../live.js';
import { storedName } from '../query.js';
import { may, state } from '../state.js';
import { attempt, save } from '../toast.js';
import { Action, Empty, Head, html, Icon, Menu, Missing, Name, Notice, Segments, State } from '../ui.js';
import { NewName } from './name-form.js';

/** @import { Candidate, Change, FailoverName, Observation } from '../types.js' */
/** @import { Tone } from '../ui.js' */

/** @param {{ path: string[] }} props */
export default function Failover({ path: [typed = '', site] }) {
  const [names, wanted] = [failoverNames(), storedName(typed)];
  const [worst] = ['bad', 'warn', 'ok'].flatMap((tone) => names.filter((it) => position(it)[0] === tone));
  // The first name that is shown stays, also after its end: another one must not slip under the pointer.
  const [shown] = useState(new Set());
  const exact = names.find((it) => it.name === wanted && it.site === (site ?? null));
  const similar = wanted ? names.find((it) => it.name === wanted || it.candidates.some(({ address }) => address === wanted)) : worst;
  const current = exact ?? (site || shown.has(failoverLink({ name: wanted })) ? undefined : similar);
  if (current && location.hash.startsWith('#/failover')) {
    shown.add(failoverLink(current));
    if (!exact) history.replaceState(null, '', failoverLink(current));
  }
  const add = () => openDialog(html`<${NewName} type="Failover" />`);
  const text = `A failover name has several addresses. Every node checks them, and all move the name to a standby when a majority sees its server fail.${may('admin') ? '' : ' An admin can add one.'}`;
  return html`
    <section>
      <${Head} title="Failover" about=${state.failover && `${count(new Set(names.map((it) => it.name)).size, 'name')}, watched by ${count(state.failover.observers.filter((it) => !it.problem).length, 'node')}`}>
        <${Action} needs="admin" class="primary" icon="plus" aria-keyshortcuts="n" aria-label="New failover name" onClick=${add}><span>New<span class="wide"> failover name</span></span><//>
      <//>
      ${!state.failover && html`<div class="card"><${Missing} what="the failover names" /></div>`}
      ${state.failover && !names.length && html`<div class="card"><${Empty} icon="failover" title="No failover names yet" text=${text} /></div>`}
      ${names.length > 0 && html`
        <div class="choices">${names.map((name) => html`
          <a key=${failoverLink(name)} class="card choice" href=${failoverLink(name)} aria-current=${name === current ? 'true' : undefined}>
            <span><${Name} name=${name.name} />${name.site && html` <span class="kind">${name.site}</span>`}</span><code>${name.addresses[0]}${name.addresses.length > 1 && ', …'}</code>
            <${State} tone=${position(name)[0]}>${position(name)[1]}${name.since && name.why !== 'all_down' && ` for ${elapsed(name.since)}`}<//>
          </a>`)}
        </div>
        ${current ? html`<${Detail} key=${failoverLink(current)} name=${current} />`
          : html`<div class="card"><${Empty} icon="failover" title="${decoded(wanted)} has no failover${site ? ` in ${site}` : ''}" text="It may have ended. Choose another name above." /></div>`}`}
    </section>`;
}

/** @param {{ name: FailoverName }} props */
function Detail({ name }) {
  const [{ check, mode, interval_ms }] = name.candidates;
  const options = checkOptions(name.candidates[0]);
  const [title, path] = [decoded(name.name), url`/failover/${name.name}`];
  const observers = state.failover?.observers.filter((it) => !name.site || it.site === name.site) ?? [];
  const canReturn = name.why === 'stayed';
  const onReturn = () => attempt(() => save(`${name.name} returned to the primary${name.site ? ` in ${name.site}` : ''}`, withQuery(`${path}/return`, { site: others.length ? name.site ?? '' : undefined }), { method: 'POST' }));
  const others = othersOf(name);
  const isVacant = hasNoNode(name);
  const { sites, deleted, end } = endOf(name);
  const onEnd = () => (sites.length || deleted.length ? openDialog(html`<${ConfirmEnd} ended=${name} />`) : attempt(end));
  /** @param {Candidate} target */
  function onDrain({ address, standing }) {
    const verb = standing === 'drained' ? 'resume' : 'drain';
    // The other names that a drain, or a resume, of the whole address would change.
    const isAffected = (/** @type {Candidate} */ target) => target.address === address && Boolean(target.priority) && (target.standing === 'drained') === (verb === 'resume');
    const affected = failoverNames().filter((list) => list.name !== name.name && list.candidates.some(isAffected));
    const sites = others.filter((list) => verb === 'drain' && list.candidates.some(isAffected));
    if (affected.length) return openDialog(html`<${ChooseScope} verb=${verb} address=${address} name=${name.name} others=${[...new Set(affected.map((list) => decoded(list.name)))]} />`);
    if (!sites.length) return attempt(() => maintain(verb, address));
    const titles = sites.map((list) => title + (list.site ? ` in ${list.site}` : ''));
    return openDialog(html`<${Confirm} title="Drain ${address}?" action="Drain" run=${() => maintain(verb, address)}>This also takes the address out of ${listed(titles)}.<//>`);
  }
  const whyNoReturn = name.candidates[0].standing === 'drained' ? 'The primary is drained' : position(name)[0] === 'ok' ? 'It is on the primary' : 'The primary is not up';
  return html`
    <div class="card detail">
      <header>
        <div>
          <h2>${title} <${Icon} name="to" /> <code>${name.addresses.join(', ') || 'no address'}</code>${name.site && ` in ${name.site}`}</h2>
          ${others.length > 0 && html`<p>${others.map((it) => html`<a href=${failoverLink(it)}>${it.site ? `In ${it.site}` : 'Elsewhere'}: <code>${it.addresses.join(', ') || 'no address'}</code></a>. `)}</p>`}
          <p>${check ? html`Check <code>${check}</code> every ${(interval_ms ?? 0) / 1000} s${options && `: ${options}`}. ${MODES[mode === 'autonomous' && !name.autonomous ? 'failback' : mode ?? '']}` : 'It has no check, and moves only when an address is drained.'}</p>
        </div>
        <div class="actions">
          <${Action} needs="admin" onClick=${() => openDialog(html`<${NewName} type="Failover" name=${title} edited=${name} />`)}>Edit<//>
          ${mode === 'stay' && html`
            <${Action} disabled=${!canReturn} title=${canReturn ? undefined : whyNoReturn} onClick=${onReturn}>Return to primary<//>`}
          ${may('admin') && html`<${Menu} label="Actions for ${title}"><${Action} icon="x" onClick=${onEnd}>End the failover, and keep the answer<//><//>`}
        </div>
      </header>
      ${isFrozen(name) && html`<${Notice} role="status" title="This name is frozen"><p>It cannot move until the cluster takes changes again. The verdicts are from before.</p><//>`}
      ${name.rival_primaries && html`<${Notice} role="status" title="${listed(name.rival_primaries)} pass the check"><p>Only the primary may pass it. The name keeps its answer meanwhile.</p><//>`}
      ${(name.decided_by || name.lost_family || name.last_known || name.is_failing) && html`<${Notice} role="status" title=${decoded(capital(name.explanation))} />`}
      <table class="matrix" aria-label="Observations">
        <thead><tr><th>Target</th>${observers.map((it) => html`<th>Seen from ${it.name}</th>`)}<th>Verdict</th></tr></thead>
        <tbody>${name.candidates.map((target) => html`
          <tr key=${target.id}>
            <th scope="row"><a href="#/host/${target.id}"><code>${target.address}</code></a><small>${rank(name, target)}${STANDINGS[target.standing]}</small></th>
            ${observers.map((observer) => {
              const [tone, text] = opinion(target.observations.find((it) => it.observer === observer.name), target, observer.problem);
              return html`<td class="seen ${tone}" data-node=${observer.name} title=${observer.problem}><${State} tone=${tone}>${text}<//></td>`;
            })}
            <td class="verdict"><div>${isVacant ? html`<b class="wait">Unchecked</b><small>No node has this site</small>` : html`<${Verdict} target=${target} />`}</div>${target.priority && target.standing !== 'disabled' && html`
              <${Action} class="small" aria-label="${drainVerb(target)} ${target.address}" onClick=${() => onDrain(target)}>${drainVerb(target)}<//>`}</td>
          </tr>`)}
        </tbody>
      </table>
      <${Timeline} name=${name} />
    </div>`;
}

/** Drains or resumes an address, for all its names or for one. @param {string} verb @param {string} address @param {string} [name] */
function maintain(verb, address, name) {
  const done = `${address} ${verb === 'drain' ? 'drained' : 'resumed'}${name ? ` for ${decoded(name)}` : ''}`;
  return save(done, withQuery(url`/addresses/${address}/${verb}`, { name }), { method: 'POST' });
}

/** Asks whether a drain or a resume is for the whole machine or for one service. @param {{ verb: string, address: string, name: string, others: string[] }} props */
function ChooseScope({ verb, address, name, others }) {
  const form = useForm({ scope: 'name' });
  const scopes = [['name', `Only ${decoded(name)}`], ['all', 'All names of this address']];
  const onSubmit = () => maintain(verb, address, form.values.scope === 'name' ? name : undefined).then(form.close);
  return html`
    <${Dialog} title="${capital(verb)} ${address}?" action=${capital(verb)} form=${form} onSubmit=${onSubmit}>
      <p>The address is also ${verb === 'drain' ? 'in' : 'drained for'} ${listed(others)}.</p>
      <${Field} form=${form} name="scope" label="${capital(verb)} it for" options=${scopes} />
    <//>`;
}

/** The lists of the other sites for this name. @param {FailoverName} name */
const othersOf = ({ name, site }) => failoverNames().filter((list) => list.name === name && list.site !== site);

/** @param {FailoverName} name */
function hasNoNode({ site }) {
  const observers = state.failover?.observers ?? [];
  return Boolean(site) && observers.length > 0 && observers.every((observer) => observer.site !== site && !observer.problem);
}

/** What the end of a list does: the other sites at which it ends, too, and the addresses whose hosts it deletes. @param {FailoverName} name */
function endOf(name) {
  // A request without a site ends the failover at all sites. Lists that share an address end only together, unless the site has no node.
  const others = othersOf(name);
  const isShared = others.some((list) => list.candidates.some(({ id }) => name.candidates.some((own) => own.id === id)));
  const alsoEnded = (isShared && !hasNoNode(name)) || !name.site ? others : [];
  const site = alsoEnded.length ? null : name.site;

  const addressesOf = (/** @type {FailoverName} */ list) => list.candidates.map(({ address }) => address);
  const ended = [name, ...alsoEnded];
  const kept = [name, ...others].flatMap((list) => (ended.includes(list) ? list.addresses : addressesOf(list)));
  const options = { method: 'DELETE', version: site === name.site ? name.version : undefined };
  return {
    sites: alsoEnded.map((list) => list.site ?? 'the other sites'),
    deleted: [...new Set(ended.flatMap(addressesOf))].filter((address) => !kept.includes(address)),
    end: () => save(`${name.name} is an ordinary name now${site ? ` at ${site}` : ''}`, withQuery(url`/failover/${name.name}`, { site }), options),
  };
}

/** @param {{ ended: FailoverName }} props */
function ConfirmEnd({ ended }) {
  const present = failoverNames().find((list) => list.name === ended.name && list.site === ended.site);
  const { sites, deleted, end } = endOf(present ?? ended);
  const title = `failover of ${decoded(ended.name)}`;
  return html`
    <${Confirm} title="End the ${title}${sites.length ? ' at all sites' : ''}?" action=${sites.length ? 'End everywhere' : 'End the failover'} run=${end} gone=${() => !present && `The ${title}`}>
      ${sites.length > 0 && `This also ends it at ${sites.join(', ')}. `}The present answer stays. ${deleted.length > 0 && `This deletes the ${deleted.length > 1 ? 'hosts' : 'host'} at ${listed(deleted)}, with tags and comment.`}
    <//>`;
}

/** @param {Candidate} target */
const drainVerb = ({ standing }) => (standing === 'drained' ? 'Resume' : 'Drain');

/** @param {FailoverName} name @param {Candidate} target */
function rank({ candidates }, { priority, mode }) {
  const orders = [...new Set(candidates.map((it) => it.priority))];
  const place = orders.indexOf(priority);
  if (mode === 'elected') return `Server ${place + 1}`;
  return place === 0 ? 'Primary' : orders.length > 2 ? `Standby ${place}` : 'Standby';
}

/** @param {Observation | undefined} seen @param {Candidate} target @param {string | null} problem @returns {[Tone, string]} */
function opinion(seen, target, problem) {
  if (!seen) return ['wait', problem ? 'Offline' : target.check ? 'No result' : 'No check'];
  if (seen.opinion === 'up') return seen.status ? ['warn', `Up (${seen.status})`] : ['ok', 'Up'];
  if (seen.down_after_ms) return ['warn', `Failing for ${Math.floor((seen.failing_ms ?? 0) / 1000)} s of ${seen.down_after_ms / 1000} s`];
  if (seen.opinion === 'not_allowed') return ['wait', 'Not allowed'];
  return ['bad', seen.reason === 'status' && seen.status ? `Status ${seen.status}` : REASONS[seen.reason ?? ''] ?? capital(seen.reason ?? 'down')];
}

/** @param {{ target: Candidate }} props */
function Verdict({ target: { verdict, observations, since, falls, standing, wait_seconds: wait } }) {
  const opinions = observations.filter((it) => it.opinion !== 'not_allowed');
  if (!verdict || (observations.length && !opinions.length)) return html`<b class="wait">Unchecked</b>${verdict && html`<small>Not in [checks] allow</small>`}`;
  const agreeing = opinions.filter((it) => ['up', 'failing'].includes(it.opinion) === (verdict === 'up')).length;
  const basis = wait ? `Up again; ${standing === 'drained' ? 'a resume ends its wait' : `waits ${wait < 60 ? `${wait} s` : `${wait / 60} min`} after ${count(falls, 'fall')}`}` : `${agreeing} of ${opinions.length}`;
  const isOutdated = verdict === 'up' && opinions.length > 0 && !agreeing;
  return html`<b class=${isOutdated ? 'warn' : verdict === 'up' ? 'ok' : 'bad'}>${isOutdated ? 'Was up' : capital(verdict)}</b><small>${basis}${since && !wait && `, since ${moment(since)}`}</small>`;
}

/** @param {{ name: FailoverName }} props */
function Timeline({ name }) {
  const { data, error } = useRead(local(url`/changes?limit=${CHANGES_MAX}&failover=${name.name}`));
  const [period, setPeriod] = useState('6 h');
  if (!data) return html`<${Missing} what="the timeline" error=${error} rows=${3} />`;
  const changes = /** @type {Change[]} */ (data).map((change) => ({
    ...change, at: Date.parse(change.changed_at),
    move: change.moves?.find((it) => it.name === name.name && it.site === name.site),
    judged: change.verdicts?.filter((it) => it.site === name.site && name.candidates.some(({ address, check }) => address === it.address && check === it.check)) ?? [],
  })).filter((change) => change.move || change.judged.length);
  const end = Math.max(Date.now(), changes.at(-1)?.at ?? 0);
  // Nothing is known from before the name existed, or from before the changes that were read.
  const known = data.length === CHANGES_MAX ? changes[0]?.at : changes.findLast((it) => it.move?.before.length === 0)?.at;
  const start = Math.max(end - PERIODS[period] * 3_600_000, known ?? 0);

  /** @template T @param {T} first @param {[number, T][]} steps @param {(value: T) => [string, string]} look */
  function lane(first, steps, look) {
    const all = /** @type {[number, T][]} */ ([[0, first], ...steps]);
    return all.map(([from, value], index) => {
      const length = (all[index + 1]?.[0] ?? end + 1) - Math.max(from, start);
      const [tone, text] = look(value);
      return length > 0 && html`<i class=${tone} style=${{ flexGrow: String((1000 * length) / (end + 1 - start)), flexBasis: '0' }}><span>${text}</span></i>`;
    });
  }
  /** @param {string[]} addresses @returns {[string, string]} */
  function place(addresses) {
    const target = name.candidates.find((it) => addresses.includes(it.address));
    if (!target) return ['unknown', addresses[0] ?? ''];
    return [target.mode === 'elected' || rank(name, target) === 'Primary' ? 'first' : 'second', rank(name, target)];
  }
  const moves = changes.flatMap(({ at, move }) => (move ? [{ at, ...move }] : []));
  const tick = (/** @type {number} */ time) => (end - start > 2 * 86_400_000 ? date(time) : clock(time, end - start < 600_000));
  return html`
    <div class="subhead"><h3>Timeline</h3><${Segments} label="Period" options=${Object.keys(PERIODS).map((it) => [it, it])} value=${period} onChange=${setPeriod} /></div>
    <div class="timeline" role="img" aria-label="Answers and verdicts of the last ${period}; the list below has them as text">
      <div class="lane answers"><span>Answer</span><div>${lane(moves[0]?.before ?? name.addresses, moves.map((it) => [it.at, it.after]), place)}</div></div>
      ${name.candidates.filter((it) => it.check).map((target) => {
        const steps = changes.flatMap(({ at, judged }) => judged.filter((it) => it.address === target.address).map((it) => /** @type {[number, string]} */ ([at, it.verdict])));
        const first = steps.length ? (steps[0][1] === 'up' ? 'down' : 'up') : (target.verdict ?? 'up');
        return html`<div class="lane"><span title=${target.address}>${rank(name, target)}</span><div>${lane(first, steps, (verdict) => [verdict, ''])}</div></div>`;
      })}
      <div class="lane axis"><span /><div>${[0, 1, 2, 3, 4, 5].map((step) => html`<i class=${step % 3 ? 'wide' : ''}>${tick(start + ((end - start) * step) / 6)}</i>`)}<i>Now</i></div></div>
    </div>
    <ol class="moves">${changes.filter((it) => it.at >= start).toReversed().slice(0, LISTED_MAX).map(({ revision, at, move, judged, changed_by, differences }) => {
      const target = move && place(move.after)[1].toLowerCase();
      const moved = !move?.before.length ? 'Created' : differences.some((row) => row.change !== 'changed') ? 'Edited' : target === 'primary' ? 'Returned to the primary' : `Moved to ${target === 'standby' ? 'the standby' : target || 'no address'}`;
      const causes = judged.map(({ address, verdict, observations }) => {
        const agreeing = observations.filter((it) => it.opinion !== 'not_allowed' && (it.opinion === 'up') === (verdict === 'up')).map((it) => it.observer);
        if (!agreeing.length && verdict === 'up') return `No node probes ${address} any more`;
        return `${listed(agreeing)} saw ${address} ${verdict === 'up' ? 'recover' : 'fail'}`;
      });
      return html`
        <li key=${revision}>
          <time>${moment(at)}</time><b>${move ? moved : `${judged[0].address} is ${judged[0].verdict}`}</b>
          <span>${causes.join('; ') || `Requested by ${author(changed_by)}`}</span><a class="more" href="#/history/${revision}">Details</a>
        </li>`;
    })}</ol>`;
}

/** @type {Record<string, string>} */
const MODES = { failback: 'Moves back when the primary has recovered.', autonomous: 'Moves back when the primary has recovered. A node without quorum decides alone.', stay: 'Stays on the standby until you move it back.', elected: 'Follows the server that passes the check, also without quorum.' };
/** @type {Record<string, string>} */
const STANDINGS = { answer: ', in use', drained: ', drained', disabled: ', disabled' };
/** @type {Record<string, string>} */
const REASONS = { timeout: 'No answer', tls: 'TLS failed', status: 'Error status', not_http: 'Not HTTP', content: 'Text missing', other: 'Failed' };
/** In hours. @type {Record<string, number>} */
const PERIODS = { '1 h': 1, '6 h': 6, '24 h': 24, '7 d': 168, '30 d': 720 };
const CHANGES_MAX = 200;
const LISTED_MAX = 20;
