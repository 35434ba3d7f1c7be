// Calls of /api/v1. Changes go through sending.js.

import { reworded, WITHOUT_QUORUM } from './messages.js';
import { mayContinue, state, update } from './state.js';

/** @import { FileLine } from './types.js' */
/** @typedef {Record<string, string | number | boolean | undefined | null>} Query */
/** @typedef {{ method?: string, body?: unknown, version?: string | number, headers?: Record<string, string>, isNew?: boolean, isDownload?: boolean, renewsSession?: boolean }} Options `isNew`: only create */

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
    /** After an unknown outcome, this tells later whether the change was made. @type {Promise<boolean> | undefined} */
    this.outcome = undefined;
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
export async function confirming(attempt, signal) {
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

/** Ends when no change of the cookie is under way. @type {Promise<unknown>} */
let renewal = Promise.resolve();

/** One attempt of a call. Other calls wait for one that `renewsSession`, because it ends their cookie. @param {string} path @param {Options} [options] */
export function send(path, options = {}) {
  const answer = renewal.then(() => exchange(path, options));
  if (options.renewsSession) renewal = Promise.allSettled([answer]);
  return answer;
}

/** @param {string} path @param {Options} options @returns {Promise<{ data: any, headers: Headers }>} */
async function exchange(path, { method = 'GET', body, version, isNew, isDownload, headers = {} }) {
  const isFile = body instanceof Blob;
  if (body !== undefined) headers['Content-Type'] = isFile ? 'application/octet-stream' : 'application/json';
  if (version !== undefined) headers['If-Match'] = `"${version}"`;
  if (isNew) headers['If-None-Match'] = '*';
  let response, text;
  try {
    const signal = AbortSignal.timeout(isFile || isDownload ? FILE_MS_MAX : CALL_MS_MAX);
    response = await fetch(API + path, { method, headers, signal, cache: 'no-store', body: isFile ? body : JSON.stringify(body) });
    if (isDownload && response.ok) return { data: await response.blob(), headers: response.headers };
    text = await response.text();
  } catch {
    throw new ApiError(0, { message: `${state.me?.node ?? 'the node'} does not answer`, hint: 'check the network, or use another node' });
  }
  observe(response.headers);
  const data = text && response.headers.get('content-type')?.includes('json') ? JSON.parse(text) : null;
  if (response.ok) return { data, headers: response.headers };
  if (response.status === 401 && state.me) update({ me: null, hasSessionEnded: true, dialogs: [], message: undefined });
  const error = new ApiError(response.status, data?.error ? { ...data.error, ...reworded(data.error, body) } : { message: `the answer has the HTTP status ${response.status}` });
  error.since = Number(response.headers.get(SINCE));
  throw error;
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
export const SINCE = 'router-hosts-request-since';
const CALL_MS_MAX = 15_000;
const FILE_MS_MAX = 330_000;
