// The stream of events, which keeps the shared state current, and the reads of the views, which follow it.

import { useRef } from 'preact/hooks';
import { API, ApiError, call, send, withQuery } from './api.js';
import { ownNode, pausedPair, state, update } from './state.js';

/** @import { Change, Status } from './types.js' */
/** @typedef {{ data: any, more: boolean, revision: number }} Read */

/** @type {EventSource | undefined} */
let stream;
let [silence, retry, majority, frame, heardAt] = [0, 0, 0, 0, Date.now()];

/**
 * Finds out who is signed in, and opens the stream. Repeats that until the node answers.
 * @param {boolean} [mustPoll] the last stream had no event: the node has too many, or a proxy holds them back
 */
export async function connect(mustPoll = false) {
  disconnect();
  if (state.hasLeft) return;
  const doubt = setTimeout(() => update({ lostAt: heardAt }), ANSWER_MS_MAX);
  try {
    const { data: me } = await call('/me?optional=true');
    clearTimeout(doubt);
    update(me ? { me, hasSessionEnded: false } : { me, hasSessionEnded: state.hasSessionEnded || Boolean(state.me), lostAt: undefined, dialogs: [] });
    if (me && mustPoll) {
      takeStatus((await call('/cluster')).data);
      update({ failover: (await call(local('/failover'))).data, leases: (await call('/leases')).data, nameless: (await call('/leases?nameless=true')).data });
    }
    if (me) listen();
  } catch (error) {
    clearTimeout(doubt);
    if (error instanceof ApiError && error.status === 401) return;
    disconnect();
    retry = setTimeout(connect, RECONNECT_MS);
    update({ lostAt: heardAt });
  }
}

function listen() {
  disconnect();
  // A browser has few connections, and a node few streams: a hidden tab needs none.
  if (document.hidden) return;
  const isFirst = !state.status;
  const source = (stream = new EventSource(`${API}/events`));
  let hasEvents = false;
  // The end of a stream may also mean a new role, or the end of the session.
  function reconnect() {
    disconnect();
    retry = setTimeout(() => connect(!hasEvents), hasEvents ? 0 : RECONNECT_MS);
  }
  // The stream does not end for a role that has changed before it began.
  async function confirmRole() {
    const role = await call('/me?optional=true').then(({ data: me }) => me?.role, () => undefined);
    if (role !== state.me?.role && source.readyState === EventSource.OPEN) reconnect();
  }
  /** @param {string} name @param {(data: any) => void} handle */
  const on = (name, handle) =>
    source.addEventListener(name, (event) => {
      // Changes may have been missed, and a new cluster has lower revisions.
      if (!hasEvents && !isFirst) Object.assign(state, { epoch: state.epoch + 1, revision: 0, changes: [] });
      if (!hasEvents) confirmRole();
      hasEvents = true;
      clearTimeout(silence);
      silence = setTimeout(reconnect, SILENCE_MS_MAX);
      handle(JSON.parse(event.data));
      // One rendering for a burst of events.
      frame ||= requestAnimationFrame(() => {
        frame = 0;
        update();
      });
    });
  on('status', takeStatus);
  on('change', takeChange);
  on('failover', (failover) => (state.failover = failover));
  on('leases', (leases) => (state.leases = leases));
  on('nameless', (nameless) => (state.nameless = nameless));
  on('reset', () => state.epoch++);
  on('left', noteDeparture);
  source.onerror = reconnect;
  silence = setTimeout(reconnect, SILENCE_MS_MAX);
}

/** The node that serves the page has left the cluster, and will not answer again. */
export function noteDeparture() {
  disconnect();
  update({ hasLeft: true, lostAt: heardAt });
  // The links to the other nodes are at the top.
  scrollTo(0, 0);
}

function disconnect() {
  stream?.close();
  clearTimeout(silence);
  clearTimeout(retry);
}

/** @param {Status} status */
function takeStatus(status) {
  // The status has no URL for a node that does not answer, which may be back when this one is gone.
  for (const node of status.nodes) if (!node.reachable) node.web_url ??= state.status?.nodes.find((it) => it.name === node.name)?.web_url;
  if (state.status?.verdict === 'no quorum' && status.verdict !== 'no quorum') state.epoch++;
  const wasPaused = pausedPair();
  state.status = status;
  [state.lostAt, heardAt] = [undefined, Date.now()];
  state.revision = Math.max(state.revision, ownNode()?.revision ?? 0);
  state.applied = Math.max(state.applied, ownNode()?.applied ?? 0);
  // The election after a confirmation, or after the return of the machine, is no outage.
  const resumes = wasPaused && !pausedPair();
  if (status.verdict === 'no quorum' && !resumes) {
    majority ||= setTimeout(() => update({ noMajority: true }), graceMs(status));
  } else {
    clearTimeout(majority);
    [majority, state.noMajority] = [0, false];
  }
}

/** How long changes may be impossible without a banner. One of two nodes may only restart, as `join` makes it do. @param {Status} status */
function graceMs({ nodes, alone }) {
  if (nodes.length !== 2 || alone) return ELECTION_MS_MAX;
  const since = nodes.find((node) => node.silent_since)?.silent_since;
  const silentMs = since ? Math.max(0, Date.now() - new Date(since).getTime()) : 0;
  return Math.max(0, RESTART_MS_MAX - silentMs);
}

/** @param {Change} change */
function takeChange(change) {
  state.revision = Math.max(state.revision, change.revision);
  state.changes = [...state.changes.slice(1 - CHANGES_MAX), { ...change, arrived: Date.now() }];
}

document.addEventListener('visibilitychange', () => (document.hidden ? disconnect() : connect()));

/** Forgets everything that was read with a session that has ended. */
export function forget() {
  disconnect();
  cache.clear();
  update({ status: undefined, failover: undefined, leases: [], nameless: [], changes: [], lostAt: undefined });
}

/** The last answer for each path: a view opens at once, and also while the node is gone. @type {Map<string, Read>} */
const cache = new Map();

/** The path of a read from the node's own copy, which needs no majority. @param {string} path */
export const local = (path) => withQuery(path, { consistency: 'local' });

/**
 * Reads a path, and again after each change. One read is under way at a time, and slow ones are repeated less often.
 * @param {string | undefined | false} path nothing is read without one
 * @param {{ method?: string, keep?: boolean, tick?: unknown, apply?: (data: any, change: Change) => any }} [options]
 *   `keep` shows the data of the previous path meanwhile; a new `tick` reads again; `apply` saves a read if it returns
 *   the data after the change
 * @returns {{ data: any, more: boolean, revision: number, error: ApiError | undefined, loading: boolean, isFresh: boolean }}
 *   `more`: there is a next page; `isFresh`: the data is not only that of an earlier visit
 */
export function useRead(path, { method, keep, tick, apply } = {}) {
  const reader = useRef({
    path, wanted: '', revision: 0, busy: false, isFresh: false,
    read: /** @type {Read | undefined} */ (undefined),
    error: /** @type {ApiError | undefined} */ (undefined),
  });
  if (reader.current.path !== path) {
    reader.current = { path, wanted: '', revision: 0, busy: false, isFresh: false, read: keep ? reader.current.read : undefined, error: undefined };
  }
  const it = reader.current;
  it.read = (path && cache.get(path)) || it.read;
  for (const change of state.changes) {
    const data = path && it.read?.revision === change.previous && !it.read.more && apply?.(it.read.data, change);
    if (!data) continue;
    cache.set(path, (it.read = { data, more: false, revision: change.revision }));
    it.revision = Math.max(it.revision, change.revision);
  }
  const wanted = `${state.epoch} ${tick}`;
  const isDue = Boolean(path) && !it.busy && (it.wanted !== wanted || it.revision < state.revision);

  async function read(/** @type {string} */ from) {
    Object.assign(it, { busy: true, wanted, revision: state.revision });
    const began = performance.now();
    try {
      const { data, headers } = await send(from, { method });
      it.read = { data, more: headers.has('link'), revision: Number(headers.get('router-hosts-revision')) };
      it.revision = Math.max(it.revision, it.read.revision);
      it.error = undefined;
      cache.delete(from);
      if (!method && state.me) cache.set(from, it.read);
      if (cache.size > CACHED_MAX) cache.delete(cache.keys().next().value ?? '');
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      it.error = error;
    }
    it.isFresh = true;
    update();
    // A failure of the node or the cluster may end without an event. The return of a lost node has one.
    const mustRepeat = it.error && (it.error.status === 0 || it.error.status >= 500) && !state.lostAt;
    await new Promise((resolve) => setTimeout(resolve, mustRepeat ? PAUSE_MS_MAX : Math.min(2 * (performance.now() - began), PAUSE_MS_MAX)));
    if (mustRepeat) it.wanted = '';
    it.busy = false;
    if (it.wanted !== `${state.epoch} ${tick}` || it.revision < state.revision) update();
  }

  // Not in an effect, which would wait for the next frame.
  if (path && isDue) read(path);
  const error = state.lostAt && it.read ? undefined : it.error;
  return { data: it.read?.data, more: it.read?.more ?? false, revision: it.read?.revision ?? 0, isFresh: it.isFresh, error, loading: Boolean(path) && !it.error && !cache.has(path || '') && it.busy };
}

/** The node repeats its status every 6 s. */
const SILENCE_MS_MAX = 8000;
const ANSWER_MS_MAX = 2000;
const RECONNECT_MS = 1500;
const ELECTION_MS_MAX = 3000;
const RESTART_MS_MAX = 15_000;
const PAUSE_MS_MAX = 2000;
const CHANGES_MAX = 20;
const CACHED_MAX = 24;
