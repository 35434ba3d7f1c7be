// Sends every change. It ends as done, refused or unknown, and the history settles an unknown one when the node answers again.
// A change has one request id for all its attempts, also across a reload, so it is applied once.

import { ApiError, confirming, send, SINCE, withQuery } from './api.js';
import { mayContinue, outage, reload, state, update } from './state.js';

/** @import { Options } from './api.js' */
/** @import { Question } from './state.js' */
/** @import { Commit } from './types.js' */
/**
 * @typedef {Options & { once?: boolean, ifLost?: string, isDone?: () => boolean | Promise<boolean>, preview?: (move: boolean) => Promise<string[]> }} ChangeOptions
 *   `once`: never repeat or store it; `ifLost`: the next step if only its answer is lost; `isDone`: settles a change that
 *   the history does not have; `preview`: finds its warnings
 * @typedef {{ label: string, key: string, since: number, request?: string, ifLost?: string, isUnknown?: boolean }} Pending
 */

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
 * Sends a change. Before that, it asks about what can harm, and whether to move followed names to the cluster.
 * @param {string} label the message for its success @param {string} path @param {ChangeOptions} options
 */
export async function change(label, path, options) {
  const signal = cancellation;
  const { move, warnings } = await foresee(path, options);
  if (move || warnings.length) await ask({ move, warnings }, signal);
  const made = async (/** @type {boolean} */ moves) => ({ ...(await deliver(label, withQuery(path, { move: moves }), options, signal)), foreseen: warnings });
  try {
    return await made(Boolean(move));
  } catch (error) {
    if (!(error instanceof ApiError && error.moveQuestion)) throw error;
    await ask({ move: error.moveQuestion, warnings: [] }, signal);
    return made(true);
  }
}

/** The options for a change whose dry run has its warnings. @param {string} path @param {object} body @returns {ChangeOptions} */
export const withDryRun = (path, body) => ({
  method: 'POST', body,
  preview: async (move) => (await send(withQuery(path, { dry_run: true, move }), { method: 'POST', body })).data.warnings ?? [],
});

/** What the user must know before a change. @param {string} path @param {ChangeOptions} options @returns {Promise<Omit<Question, 'answer'>>} */
async function foresee(path, { preview, body }, move = '') {
  if (mayContinue()) return { move: await foreseeMove(path, body), warnings: [] };
  try {
    return { move, warnings: preview && !outage() ? await preview(Boolean(move)) : [] };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.moveQuestion && !move) return foresee(path, { preview, body }, error.moveQuestion);
    // Without a preview, the change itself waits for the cluster, and warns afterwards.
    if (error.status === 0 || error.status >= 500) return { move, warnings: [] };
    throw error;
  }
}

/** Fails unless the user agrees. @param {Omit<Question, 'answer'>} question @param {AbortSignal} [signal] */
async function ask(question, signal) {
  const isConfirmed = !signal?.aborted && await new Promise((answer) => update({ questions: [...state.questions, { ...question, answer }] }));
  if (!isConfirmed) throw new ApiError(409, { message: 'nothing was changed' });
}

/**
 * The question of a change that the paused cluster cannot judge, so that one answer also continues without the absent node.
 * Throws if a name cannot move. @param {string} path @param {any} body @returns {Promise<string | undefined>}
 */
async function foreseeMove(path, body) {
  const [, kind, key] = /^\/(records|failover|edits)(?:\/([^/?]+))?$/.exec(path) ?? [];
  const edits = /** @type {Record<string, { id?: string, hostname?: string, site?: string }>[]} */ (body?.edits ?? []);
  const ids = edits.flatMap((edit) => (edit.update ?? edit.delete)?.id ?? []);
  let added = edits.find(({ add }) => add && !add.site)?.add.hostname;
  if (kind === 'failover' && body && !body.site) added = decodeURIComponent(key);
  if (kind === 'records' && ['A', 'AAAA', 'CNAME'].includes(body.type)) added = body.name;
  if (!ids.length && !added) return undefined;

  const query = { ids: ids.slice(0, FORESEEN_IDS_MAX).join() || undefined, name: added };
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
 * @param {string} label @param {string} path @param {ChangeOptions} options @param {AbortSignal} [signal] ends the retries
 */
async function deliver(label, path, options, signal) {
  // A file does not fit into the storage, and a secret does not belong there.
  const request = options.once || options.body instanceof Blob ? undefined : JSON.stringify({ path, ...options });
  const earlier = request ? stored().find((pending) => pending.request === request) : undefined;
  const pending = { label, request, ifLost: options.ifLost, key: earlier?.key ?? crypto.randomUUID(), since: earlier?.since ?? state.applied };
  const { key } = pending;
  const abandon = () => options.isDone || store(key, { ...pending, isUnknown: true });
  unsettled.delete(key);
  if (request) store(key, pending);
  else abandon();
  // A reload must not complete a cancelled change.
  signal?.addEventListener('abort', () => stored().some((other) => other.key === key) && abandon());

  let mayBeApplied = Boolean(earlier);
  let deadline = Infinity;
  for (let isRetry = Boolean(earlier); ; isRetry = true) {
    try {
      const headers = { 'Idempotency-Key': key, ...(isRetry && { [SINCE]: String(pending.since) }) };
      const answer = await confirming(() => send(path, { ...options, headers }), signal);
      store(key);
      reload();
      if (signal?.aborted) throw new ApiError(409, { message: 'it was too late to cancel, and the change is made', hint: options.ifLost ?? 'look into the history' });
      return answer.data;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (!mayBeApplied && error.since) pending.since = error.since;
      mayBeApplied ||= UNKNOWN_OUTCOME.includes(error.status);
      deadline = Math.min(deadline, Date.now() + RETRY_MS_MAX);
      const isTransient = error.status === 503 || UNKNOWN_OUTCOME.includes(error.status);
      const mayRetry = isTransient && !options.once && !error.isDeclined && Date.now() <= deadline;
      if (mayRetry) await new Promise((resolve) => setTimeout(resolve, RETRY_PAUSE_MS));
      if (mayRetry && !signal?.aborted) continue;

      reload();
      if (!isTransient || !mayBeApplied) {
        store(key);
        throw error;
      }
      abandon();
      const unknown = new ApiError(error.status, { message: `it is not known whether this was saved: ${error.message}`, hint: 'the web UI finds out when the cluster answers again' });
      unknown.outcome = new Promise((resolve) => unsettled.set(key, { ...pending, isDone: options.isDone, resolve }));
      throw unknown;
    }
  }
}

/** The changes whose outcome is unknown, by request id. @type {Map<string, Pending & Pick<ChangeOptions, 'isDone'> & { resolve?: (isDone: boolean) => void, quietSince?: number }>} */
const unsettled = new Map();

/** Asks the history for each unknown change, and reports the outcomes. @param {(pending: Pending, made?: Commit) => void} report */
export async function settle(report) {
  for (const [key, pending] of unsettled) {
    if (outage() || state.status?.verdict === 'no quorum') pending.quietSince = undefined;
    else pending.quietSince ??= performance.now();
    // A proposal may still commit in the first moments after an outage.
    if (performance.now() - (pending.quietSince ?? Infinity) < QUIET_MS) continue;

    pending.quietSince = undefined;
    try {
      const found = pending.isDone ? (await pending.isDone()) && {} : (await send(withQuery('/changes', { request: key }))).data[0];
      // The user may have saved it again meanwhile.
      if (!unsettled.delete(key)) continue;
      store(key);
      pending.resolve?.(Boolean(found));
      report(pending, found ? { revision: found.revision } : undefined);
    } catch (error) {
      // The change stays unknown, and a later call asks again.
      if (!(error instanceof ApiError)) throw error;
    }
  }
}

/** Takes over the changes from before a reload. Returns the interrupted ones, each with a function that sends it again. */
export function interrupted() {
  for (const pending of stored()) if (pending.isUnknown && !unsettled.has(pending.key)) unsettled.set(pending.key, pending);
  return stored().filter((pending) => !pending.isUnknown).map(({ request, label }) => {
    const { path, ...options } = JSON.parse(request ?? '{}');
    return { label, send: () => change(label, path, options) };
  });
}

export function forgetInterrupted() {
  sessionStorage.removeItem(PENDING);
  unsettled.clear();
}

/** @returns {Pending[]} */
const stored = () => JSON.parse(sessionStorage.getItem(PENDING) ?? '[]');

/** Replaces or removes the stored attempt with a request id. @param {string} key @param {Pending} [pending] */
function store(key, pending) {
  const others = stored().filter((other) => other.key !== key).slice(-PENDING_MAX);
  sessionStorage.setItem(PENDING, JSON.stringify(pending ? [...others, pending] : others));
}

const PENDING = 'router-hosts-pending';
const PENDING_MAX = 8;
/** So many ids fit into a URL. */
const FORESEEN_IDS_MAX = 100;
/** No answer, or none behind a proxy, or none from the leader. */
const UNKNOWN_OUTCOME = [0, 502, 504];
const RETRY_MS_MAX = 30_000;
const RETRY_PAUSE_MS = 400;
const QUIET_MS = 2000;
