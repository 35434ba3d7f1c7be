// Numbers, times and messages as text.

/** `2,000`. The first call of `toLocaleString` would delay the first view. @param {number} number */
export const grouped = (number) => String(number).replace(/\B(?=(\d{3})+$)/g, ',');

/** `1 name`, `2,000 names`. @param {number} number @param {string} one @param {string} [many] */
export const count = (number, one, many = `${one}s`) => `${grouped(number)} ${number === 1 ? one : many}`;

/** `3 hosts and 1 record`: the page counts as the status does. @param {number} hosts @param {number} [records] */
export const amount = (hosts, records = 0) => [(hosts || !records) && count(hosts, 'host'), records && count(records, 'record')].filter(Boolean).join(' and ');

/** The same for a list of both. @param {{ type?: string }[]} rows */
export const amountOf = (rows) => amount(rows.filter((it) => !it.type).length, rows.filter((it) => it.type).length);

/** A name of a host or record, with its letters instead of punycode. @param {{ hostname: string, unicode?: Record<string, string> }} host */
export const letters = (host, name = host.hostname) => (name.includes('xn--') && host.unicode?.[name]) || name;

/** A text with the letters of each label in punycode, if these lead back to the label. @param {string} text */
export const decoded = (text) =>
  text.replace(/(?<![\w-])xn--([a-z\d-]{1,59})(?![\w-])/g, (label, code) => {
    const name = fromPunycode(code);
    return /^[\p{L}\p{M}\p{N}-]+$/u.test(name) && URL.canParse(`https://${name}`) && new URL(`https://${name}`).hostname === label ? name : label;
  });

/** RFC 3492, section 6.2, which browsers do not offer. An invalid code gives some text. @param {string} code */
function fromPunycode(code) {
  const split = code.lastIndexOf('-');
  const output = [...code.slice(0, Math.max(split, 0))];
  let [point, place, bias, delta, weight, step, damp] = [128, 0, 72, 0, 1, 36, 700];
  for (const letter of code.slice(split + 1)) {
    const [digit, threshold] = [(parseInt(letter, 36) + 26) % 36, Math.min(Math.max(step - bias, 1), 26)];
    [delta, weight, step] = [delta + digit * weight, weight * (36 - threshold), step + 36];
    if (digit >= threshold) continue;
    const length = output.length + 1;
    [point, place] = [point + Math.floor((place + delta) / length), (place + delta) % length];
    output.splice(place++, 0, String.fromCodePoint(Math.min(point, 0x10ffff)));
    delta = Math.floor(delta / damp);
    for (delta += Math.floor(delta / length), bias = 0; delta > 455; bias += 36) delta = Math.floor(delta / 35);
    [bias, delta, weight, step, damp] = [bias + Math.floor((36 * delta) / (delta + 38)), 0, 1, 36, 2];
  }
  return output.join('');
}

/** A text with `\u{202e}` for each character that hides text or changes its direction, as in hosts/src/shell.rs. @param {string} text */
export const visible = (text) =>
  text.replace(/[\xad\u061c\u180e\u200b\u200e\u200f\u2028-\u202e\u2060-\u206f\ufeff\ufff9-\ufffb\u{e0000}-\u{e007f}]/gu, (it) => `\\u{${it.codePointAt(0)?.toString(16)}}`);

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** A message of the API as a sentence. One that begins with a name keeps its case. @param {string} text */
export const sentence = (text) => (STARTS.test(text) ? capital(text) : text) + (/[.?:]$/.test(text) ? '' : '.');

const STARTS = /^(?:an?|the|it|its|this|that|there|no|not|all|only|one|use|run|see|check|try|wait|look|give|read|ask|name|change|correct|repeat|start|add|choose|enter|cannot|another|invalid|wrong|too|if|you|sign|somebody|set|leave|roll|open|remove|delete|revoke|renew|replace|changes|updates|nothing|hosts|without) /;

/** The words of a list that was typed with spaces or commas. @param {string} text */
export const words = (text) => text.split(/[\s,]+/).filter(Boolean);

/** `a, b and c`. @param {string[]} items */
export const listed = (items) => (items.length > 1 ? `${items.slice(0, -1).join(', ')} and ${items.at(-1)}` : items.join(''));

/** @param {number} milliseconds */
export function duration(milliseconds, round = Math.floor) {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${round(seconds / 60)} min`;
  return seconds < 2 * 86_400 ? `${round(seconds / 3600)} h` : count(round(seconds / 86_400), 'day');
}

/** @param {string} time */
export const elapsed = (time) => duration(Date.now() - Date.parse(time));

/** @param {string} time */
export const remaining = (time) => duration(Date.parse(time) - Date.now(), Math.round);

const two = (/** @type {number} */ number) => String(number).padStart(2, '0');

/** `18:02`, or `18:02:11`, in the browser's time zone. @param {string | number} time */
export function clock(time, withSeconds = false) {
  const at = new Date(time);
  return [at.getHours(), at.getMinutes(), ...(withSeconds ? [at.getSeconds()] : [])].map(two).join(':');
}

/** `12 Dec`, with the year unless it is this one. @param {string | number} time */
export function date(time) {
  const at = new Date(time);
  const year = at.getFullYear() === new Date().getFullYear() ? '' : ` ${at.getFullYear()}`;
  return `${at.getDate()} ${MONTHS[at.getMonth()]}${year}`;
}

const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** `Today`, `Yesterday` or the date. @param {string | number} time */
export function day(time) {
  const midnight = (/** @type {string | number} */ at) => new Date(at).setHours(0, 0, 0, 0);
  return ['Today', 'Yesterday'][Math.round((midnight(Date.now()) - midnight(time)) / 86_400_000)] ?? date(time);
}

/** The time of day, with the date unless it is today's. @param {string | number} time */
export const moment = (time) => (day(time) === 'Today' ? clock(time) : `${date(time)}, ${clock(time)}`);

/** @param {string} time */
export function ago(time) {
  const age = Date.now() - Date.parse(time);
  if (age < 60_000) return 'Just now';
  return age < 86_400_000 ? `${duration(age)} ago` : day(time);
}

/** The name in an identity: `family` for `editor:family`, `root on nas` for `admin:root@nas.11`. @param {string} identity */
export function author(identity) {
  if (identity.startsWith('node:')) return 'the cluster';
  return identity.replace(/^\w+:/, '').replace(/^root@(\S+)\.\d+$/, 'root on $1');
}

/** The seconds of a duration such as `90s`, `1h30m` or `2 weeks`; undefined if it is none. @param {string} text */
export function seconds(text) {
  if (!/^(\d+ ?([smhdw]|(sec|second|min|minute|hour|day|week)s?) ?)*\d*$/.test(text)) return undefined;
  /** @type {Record<string, number>} */
  const units = { m: 60, h: 3600, d: 86_400, w: 604_800 };
  return [...text.matchAll(/(\d+) ?([smhdw]?)/g)].reduce((sum, [, number, unit]) => sum + Number(number) * (units[unit] ?? 1), 0);
}

/** The options of a check in words. @param {Record<string, any>} source @param {string} [prefix] that of their keys */
export function checkOptions(source, prefix = '') {
  const [status, send, contains, host, wait] = ['status', 'send', 'contains', 'host', 'down_after_ms'].map((key) => source[prefix + key]);
  return [status && `status ${status}`, send && `send “${send}”`, contains && `contains “${contains}”`, host && `host ${host}`, wait && `down after ${wait / 1000} s`].filter(Boolean).join(', ');
}

/** The node whose address a host follows. @param {{ tags: string[] }} host */
export const nodeOf = ({ tags }) => tags.find(isNodeTag)?.slice(NODE_TAG.length);
/** @param {{ tags: string[] }} host */
export const userTags = ({ tags }) => tags.filter((tag) => !isOwnTag(tag));
/** Whether the product has set a tag, and the page shows it in other words. @param {string} tag */
export const isOwnTag = (tag) => isNodeTag(tag) || isResolverTag(tag) || tag === MOVABLE_TAG;
/** @param {string} tag */
const isNodeTag = (tag) => tag.startsWith(NODE_TAG);
const NODE_TAG = 'address-of-node:';

/** The resolver in which a followed name lives, in words. @param {{ tags: string[] }} host */
export function homeOf({ tags }) {
  const machine = tags.find(isResolverTag)?.slice(RESOLVER_TAG.length);
  if (machine === undefined) return undefined;
  return machine.startsWith('router.') ? `the router ${machine.slice('router.'.length)}` : `the resolver on ${machine}`;
}
/** The name of the machine with that resolver. @param {{ tags: string[] }} host */
export const machineOf = ({ tags }) => tags.find(isResolverTag)?.slice(RESOLVER_TAG.length).replace(/^router\./, '');
/** Whether a name can be edited only in its resolver. @param {{ tags: string[] }} host */
export const isFixed = ({ tags }) => tags.some(isResolverTag) && !tags.includes(MOVABLE_TAG);
/** @param {string} tag */
const isResolverTag = (tag) => tag.startsWith(RESOLVER_TAG);
const RESOLVER_TAG = 'applied-by:resolver=';
const MOVABLE_TAG = 'resolver:movable';
