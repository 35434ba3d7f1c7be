// The search syntax of `host search`, for names that are already in the browser. The rules are in hosts/src/query.rs.

import { decoded, letters } from './format.js';

/** @import { Host } from './types.js' */
/** @typedef {(host: Host) => boolean} Test */

/** @param {string} text @returns {{ matches: Test, problem?: string }} */
export function parseQuery(text) {
  const terms = text.split(/\s+/).filter(Boolean).map((term) => ({ term, test: parseTerm(term) }));
  const wrong = terms.find(({ test }) => typeof test === 'string');
  return {
    matches: (host) => terms.every(({ test }) => typeof test === 'string' || test(host)),
    problem: wrong && `\`${wrong.term}\` is not ${wrong.test}`,
  };
}

/** A query that is one IPv4 address, as the beginning of addresses. Any other stays as it is. @param {string} text */
export const widened = (text) => (bits(text.trim())?.length === 32 ? `${text.trim()}*` : text);

/** @param {string} term @returns {Test | string} a test, or what the term should be */
function parseTerm(term) {
  const network = inNetwork(term);
  if (network) return network;
  if (/^([\d.]+|[\da-f.]*:[\da-f:.]*)\/\P{L}*$/iu.test(term)) return 'a network such as 10.0.0.0/8';
  const [, key, value] = /^(tag|name|comment|ip|is|mac):(.*)$/.exec(term) ?? [term, '', term];
  if (key === 'ip') return inNetwork(value) ?? 'an address or a network such as 10.0.0.0/8';
  if (key === 'is') return ['enabled', 'disabled'].includes(value) ? (host) => host.disabled === (value === 'disabled') : 'is:enabled or is:disabled';
  if (key === 'mac') {
    const [inMac, inText] = [macFinder(value), finder(folded(term))];
    return (host) => inMac(host) || [host.comment ?? '', ...host.tags].some((text) => inText(folded(text)));
  }
  if (!value) return 'a key with a value';
  if (key === 'tag') return (host) => host.tags.some((tag) => folded(tag) === folded(value));
  const [inText, inName] = [finder(folded(value)), finder(storedName(value))];
  const dot = value.endsWith('.') ? '.' : '';
  /** @type {Test} */
  const inNames = (host) => [host.hostname, ...host.aliases].some((name) => inName(name + dot) || inText(letters(host, name) + dot));
  /** @type {Test} */
  const inComment = (host) => Boolean(host.comment) && inText(folded(host.comment ?? ''));
  if (key) return key === 'name' ? inNames : inComment;
  const inMac = (MAC.test(value) || value.includes(':')) && macFinder(value);
  return (host) => inNames(host) || inComment(host) || host.tags.some((tag) => inText(folded(tag))) || inText(folded(answer(host))) || (inMac && inMac(host));
}

/** A whole MAC address in the spellings without colons. */
const MAC = /^([\da-f]{12}|([\da-f]{2}-){5}[\da-f]{2}|([\da-f]{4}\.){2}[\da-f]{4})$/i;

/** @param {string} text @returns {Test} */
function macFinder(text) {
  const inText = finder(folded(MAC.test(text) ? text.replace(/[-.]/g, '').replace(/..(?!$)/g, '$&:') : text));
  return ({ mac }) => mac !== undefined && inText(mac);
}

/** The address of a host, or the data of a record. @param {Host} host */
export const answer = ({ type, notation, data, ip_address }) => (NAMING.includes(type ?? '') ? decoded(notation ?? data ?? '') : (notation ?? data ?? ip_address));

/** The types of records whose data is a name, or ends with one. */
const NAMING = ['CNAME', 'MX', 'PTR', 'SRV'];

const folded = (/** @type {string} */ text) => text.toLowerCase().normalize();

/** A name as the cluster has it: in lower case, and in punycode. @param {string} name */
export function storedName(name) {
  return /\P{ASCII}/u.test(name) && URL.canParse(`https://${name}`) ? new URL(`https://${name}`).hostname : folded(name);
}

/** A test whether a text contains `wanted`, or all of it matches with `*` for any characters. @param {string} wanted */
function finder(wanted) {
  const [start, ...middle] = wanted.split('*');
  const end = middle.pop();
  return (/** @type {string} */ text) => {
    if (text.includes(wanted)) return true;
    if (end === undefined || !text.startsWith(start) || !text.endsWith(end)) return false;
    let at = start.length;
    for (const part of middle) {
      at = text.indexOf(part, at);
      if (at < 0) return false;
      at += part.length;
    }
    return at <= text.length - end.length;
  };
}

/** @param {string} text an address or a network @returns {Test | undefined} */
function inNetwork(text) {
  const [, address = '', prefix] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const wanted = bits(address);
  if (!wanted || Number(prefix) > wanted.length) return undefined;
  const start = wanted.slice(0, Number(prefix ?? wanted.length));
  return (host) => {
    const own = bits(answer(host));
    return own?.length === wanted.length && own.startsWith(start);
  };
}

/** An address as 32 or 128 binary digits; undefined if the text is none. @param {string} text */
export function bits(text) {
  const digits = (/** @type {number[]} */ parts, /** @type {number} */ width) => parts.map((part) => part.toString(2).padStart(width, '0')).join('');
  if (/^((0|[1-9]\d{0,2})\.){3}(0|[1-9]\d{0,2})$/.test(text)) {
    const bytes = text.split('.').map(Number);
    return bytes.every((byte) => byte < 256) ? digits(bytes, 8) : undefined;
  }
  if (!/^[\da-f.]*:[\da-f:.]+$/i.test(text) || !URL.canParse(`https://[${text}]`)) return undefined;
  const groups = (/** @type {string} */ half) => digits(half.split(':').filter(Boolean).map((group) => parseInt(group, 16)), 16);
  const [left, right = ''] = new URL(`https://[${text}]`).hostname.slice(1, -1).split('::').map(groups);
  return left.padEnd(128 - right.length, '0') + right;
}
