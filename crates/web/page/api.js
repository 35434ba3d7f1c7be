// Calls of /api/v1. A change has one request id for all its attempts, also across a reload, so it is applied once.

import { reworded, WITHOUT_QUORUM } from './messages.js';
import { mayContinue, reload, state, update } from './state.js';

/** @import { FileLine } from './types.js' */
/** @typedef {Record<string, string | number | boolean | undefined | null>} Query */
/** @typedef {{ method?: string, body?: unknown, version?: string | number, headers?: Record<string, string> }} Options */
/** @typedef {{ request: string, label: string, key: string, since: number, abandonedAt?: number }} Pending */

/** An error of the API. The status is 0 if the node did not answer. */
export class ApiError extends Error {
  /**
   * @param {number} status
   * @param {{ message: string, reason?: string, hint?: string | null, field?: string, detail?: string, lines?: FileLine[], lines_total?: number, taken?: string, move_question?: string }} error
   */
  constructor(status, { message, reason, hint, field, detail, lines, lines_total, taken, move_question }) {
    super(message);
    this.status = status;
    this.reason = reason;
    this.hint = hint;
    this.field = field;
    /** What is wrong with the field, without its name. */
    this.detail = detail;
    this.lines = lines;
    this.linesTotal = lines_total;
    /** The name whose present use is the cause. */
    this.taken = taken;
    /** The change would succeed if it moved its followed names: the question for the user. */
    this.moveQuestion = move_question;
    /** For the retry after an unknown outcome. */
    this.since = 0;
    /** Whether the user has declined to continue without a node. */
    this.isDeclined = false;
  }
}

/** A path with its query, without the parameters that are absent or false. @param {string} path @param {Query} query */
export function withQuery(path, query) {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== null && value !== false);
  const text = new URLSearchParams(given.map(([key, value]) => [key, String(value)])).toString();
  return text ? `${path}${path.includes('?') ? '&' : '?'}${text}` : path;
}

/** A template for paths and links, which escapes its values. @param {TemplateStringsArray} raw @param {(string | number)[]} values */
export const url = (raw, ...values) => String.raw({ raw }, ...values.map(encodeURIComponent));

/** A call for an action of the user. @param {string} path @param {Options} [options] */
export const call = (path, options) => confirming(() => send(path, options));

/**
 * Makes an attempt. If only the absent node of a pair prevents it, asks whether to continue without that node, and repeats it.
 * @template T @param {() => Promise<T>} attempt @param {AbortSignal} [signal] a cancelled change asks nothing
 */
async function confirming(attempt, signal = cancellation) {
  try {
    return await attempt();
  } catch (error) {
    if (!(error instanceof ApiError && WITHOUT_QUORUM.includes(error.reason ?? '')) || !mayContinue() || signal?.aborted) throw error;
    const mayRepeat = await new Promise((resolve) => update({ refused: [...state.refused, resolve] }));
    if (mayRepeat) return attempt();
    error.isDeclined = true;
    throw error;
  }
}

/**
 * One attempt of a call.
 * @param {string} path
 * @param {Options} [options]
 * @returns {Promise<{ data: any, headers: Headers }>}
 */
export async function send(path, { method = 'GET', body, version, headers = {} } = {}) {
  const isFile = body instanceof Blob;
  if (body !== undefined) headers['Content-Type'] = isFile ? 'application/octet-stream' : 'application/json';
  if (version !== undefined) headers['If-Match'] = `"${version}"`;
  await renewal;
  let response, text;
  try {
    const signal = AbortSignal.timeout(isFile ? IMPORT_MS_MAX : CALL_MS_MAX);
    response = await fetch(API + path, { method, headers, signal, cache: 'no-store', body: isFile ? body : JSON.stringify(body) });
    text = await response.text();
  } catch {
    throw new ApiError(0, { message: `${state.me?.node ?? 'the node'} does not answer`, hint: 'check the network, or use another node' });
  }
  observe(response.headers);
  const data = text && response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : null;
  if (response.ok) return { data, headers: response.headers };
  if (response.status === 401 && state.me !== null) update({ me: null, dialog: undefined, message: undefined });
  const error = new ApiError(response.status, data?.error ? { ...data.error, ...reworded(data.error, body) } : { message: `the answer has the HTTP status ${response.status}` });
  error.since = Number(response.headers.get(SINCE));
  throw error;
}

/** One attempt of a change that has a secret, or that a request id does not cover. @param {string} path @param {Options} options */
export async function changeOnce(path, options) {
  try {
    return (await call(path, options)).data;
  } finally {
    reload();
  }
}

/** Ends when no change of the cookie is under way. */
let renewal = Promise.resolve();

/** A change that ends the session and brings a new one. Other calls wait for its cookie. @param {string} path @param {Options} options */
export function renewSession(path, options) {
  // The confirmation is a call, too, so only the attempt may hold other calls back.
  return confirming(() => {
    const answer = send(path, options).then(({ data }) => data).finally(reload);
    renewal = answer.catch(() => {});
    return answer;
  });
}

/** @type {AbortSignal | undefined} */
let cancellation;

/** Starts work. The signal ends the retries of the change that it sends at its start. @param {() => Promise<unknown>} work @param {AbortSignal} signal */
export function cancellable(work, signal) {
  cancellation = signal;
  try {
    return work();
  } finally {
    cancellation = undefined;
  }
}

/**
 * Sends a change. If it edits followed names, it asks once whether to move them to the cluster.
 * @param {string} label what to report if the page is reloaded meanwhile
 * @param {string} path
 * @param {Options} options
 */
export async function change(label, path, options) {
  const signal = cancellation;
  let question = mayContinue() ? await foreseeMove(path, options.body) : undefined;
  if (!question) {
    try {
      return await sendChange(label, path, options, signal);
    } catch (error) {
      if (!(error instanceof ApiError && error.moveQuestion)) throw error;
      question = error.moveQuestion;
    }
  }
  const text = question;
  const isConfirmed = !signal?.aborted && await new Promise((answer) => update({ moves: [...state.moves, { text, answer }] }));
  if (!isConfirmed) throw new ApiError(409, { message: 'nothing was changed' });
  return sendChange(label, withQuery(path, { move: true }), options, signal);
}

/**
 * The question of a change that the paused cluster cannot judge, so that one answer also continues without the absent node.
 * Throws if a name cannot move. @param {string} path @param {any} body @returns {Promise<string | undefined>}
 */
async function foreseeMove(path, body) {
  const [, kind, key] = /^\/(hosts|records|failover|edits)(?:\/([^/?]+))?$/.exec(path) ?? [];
  const edits = /** @type {Record<string, { id?: string }>[]} */ (body?.edits ?? []);
  const ids = key && kind !== 'failover' ? [key] : edits.flatMap((edit) => (edit.update ?? edit.delete)?.id ?? []);
  const isAddress = body?.ip_address || body?.addresses || ['A', 'AAAA', 'CNAME'].includes(body?.type);
  const added = kind && isAddress && !body.site && (kind === 'failover' ? decodeURIComponent(key) : body.hostname ?? body.name);
  if (!ids.length && !added) return undefined;

  const query = { ids: ids.slice(0, FORESEEN_IDS_MAX).join() || undefined, name: added || undefined };
  const { data } = await send(withQuery('/followed', query)).catch((error) => {
    // The change itself reports an invalid name at its field, and waits for a node that does not answer.
    if (error instanceof ApiError) return { data: {} };
    throw error;
  });
  if (data.refusal) throw new ApiError(409, { message: data.refusal, reason: 'FOLLOWED_NAME' });
  return data.move_question;
}

/**
 * Sends a change until the cluster answers, for at most 30 s after the first failure.
 * @param {string} label @param {string} path @param {Options} options @param {AbortSignal} [signal] ends the retries
 */
async function sendChange(label, path, options, signal) {
  const request = JSON.stringify({ path, ...options });
  const earlier = stored().find((it) => it.request === request);
  const pending = { request, label, key: earlier?.key ?? crypto.randomUUID(), since: earlier?.since ?? state.applied };
  // A file does not fit into the storage. The version of its preview prevents a second import.
  const isStored = !(options.body instanceof Blob);
  if (isStored) store(request, pending);
  const abandon = () => store(request, isStored ? { ...pending, abandonedAt: Date.now() } : undefined);
  // A reload must not complete a cancelled change.
  signal?.addEventListener('abort', () => stored().some((it) => it.key === pending.key) && abandon());
  let [mayBeApplied, isRetry, deadline] = [Boolean(earlier), Boolean(earlier), Infinity];
  for (;;) {
    try {
      const headers = { 'Idempotency-Key': pending.key, ...(isRetry && { [SINCE]: String(pending.since) }) };
      const answer = await confirming(() => send(path, { ...options, headers }), signal);
      store(request);
      if (signal?.aborted) throw new ApiError(409, { message: 'it was too late to cancel, and the change is made', hint: 'look into the history' });
      reload();
      return answer.data;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (!mayBeApplied && error.since) pending.since = error.since;
      mayBeApplied ||= UNKNOWN_OUTCOME.includes(error.status);
      deadline = Math.min(deadline, Date.now() + RETRY_MS_MAX);
      const isTransient = error.status === 503 || UNKNOWN_OUTCOME.includes(error.status);
      const mayRetry = isTransient && !error.isDeclined && Date.now() <= deadline;
      if (mayRetry) await new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE_MS));
      if (!mayRetry || signal?.aborted) {
        const isUnknown = isTransient && mayBeApplied;
        if (isUnknown) abandon();
        else store(request);
        reload();
        const hint = 'look into the history, or save again within 10 minutes: it will not be applied twice';
        throw isUnknown ? new ApiError(error.status, { message: `it is not known whether this was saved: ${error.message}`, hint }) : error;
      }
    }
    isRetry = true;
  }
}

/** The changes that a reload has interrupted, each with a function that sends it again. */
export const interrupted = () =>
  stored().filter((it) => !it.abandonedAt).map(({ request, label }) => {
    const { path, ...options } = JSON.parse(request);
    return { label, send: () => change(label, path, options) };
  });

export const forgetInterrupted = () => sessionStorage.removeItem(PENDING);

/** The stored attempts. Long after one was abandoned, the same request is a new change, and must not get the old answer. */
function stored() {
  /** @type {Pending[]} */
  const all = JSON.parse(sessionStorage.getItem(PENDING) ?? '[]');
  return all.filter(({ abandonedAt }) => !abandonedAt || Date.now() - abandonedAt < ABANDONED_MS_MAX);
}

/** Replaces or removes the stored attempt of a request. @param {string} request @param {Pending} [pending] */
function store(request, pending) {
  const others = stored().filter((it) => it.request !== request).slice(-PENDING_MAX);
  sessionStorage.setItem(PENDING, JSON.stringify(pending ? [...others, pending] : others));
}

/** @type {string | null} */
let firstVersion = null;

/** @param {Headers} headers */
function observe(headers) {
  state.applied = Math.max(state.applied, Number(headers.get('router-hosts-applied')));
  const version = headers.get('router-hosts-version');
  firstVersion ??= version;
  if (version && version !== firstVersion && !state.outdated) update({ outdated: true });
}

export const API = 'api/v1';
const SINCE = 'router-hosts-request-since';
const PENDING = 'router-hosts-pending';
const PENDING_MAX = 8;
/** So many ids fit into a URL. */
const FORESEEN_IDS_MAX = 100;
const ABANDONED_MS_MAX = 600_000;
/** No answer, or none behind a proxy, or none from the leader. */
const UNKNOWN_OUTCOME = [0, 502, 504];
const CALL_MS_MAX = 15_000;
const IMPORT_MS_MAX = 330_000;
const RETRY_MS_MAX = 30_000;
const RETRY_PAUSE_MS = 400;
