// The page's own words for messages that the nodes write for the API and the command line. They follow from the reason
// and the data of a failure: nothing here reads the words of a message.

import { mayContinue, pausedPair } from './state.js';

/** @typedef {{ message: string, reason?: string, hint?: string | null, field?: string, detail?: string, name?: string }} Failure */
/** @typedef {{ text: string, href?: string, isCode?: boolean }} Part */

/**
 * A failure of the API without ids, and with a hint that the page can follow.
 * @param {Failure} failure @param {any} body that of the request
 */
export function reworded(failure, body) {
  const { message, reason = '', hint, field = '', detail, name } = failure;
  const pair = WITHOUT_QUORUM.includes(reason) && pausedPair();
  if (pair) {
    const { present, absent } = pair;
    const step = mayContinue() ? 'continue without it' : `let an admin continue without it on ${present.name}`;
    return { message: `${absent.name} does not answer`, hint: `start ${absent.name}, or ${step}` };
  }
  const isEmpty = reason === 'INVALID_ARGUMENT' && body?.[field] === '';
  const own = isEmpty ? EMPTY_FIELDS[field] : aboutName(failure) ?? MESSAGES[reason];
  return {
    message: own ?? message,
    detail: own ?? detail,
    hint: HINTS[reason] ?? (USABLE_HINTS.includes(reason) ? hint : undefined),
    taken: name,
  };
}

/** The words for a name in use, where the message has an id or options. @param {Failure} failure */
function aboutName({ reason, field, name }) {
  if (!name) return undefined;
  if (reason === 'DUPLICATE') return `${name} already has this address`;
  if (reason === 'FAILOVER_EXISTS') return `${name} is a failover name already`;
  if (reason === 'DUPLICATE_RECORD') return `${name} already has this record`;
  if (reason === 'OTHER_SITE' && field === 'site') return `a host of ${name} has another site: enter the same site here, or change the site of the host`;
  return undefined;
}

/** A text in parts: `quoted` ones are code, and a command that a view replaces is a link. @param {string} text @returns {Part[]} */
export const parts = (text) => text.split(/`([^`]*)`/).flatMap((part, index) => (index % 2 === 1 ? quoted(part) : withGuide(part)));

/** Replaces the path of the guide that the node serves by a link. @param {string} text @returns {Part[]} */
function withGuide(text) {
  const link = { text: 'the DHCP guide', href: DHCP_GUIDE };
  return text.split(DHCP_GUIDE).flatMap((part, index) => (index ? [link, { text: part }] : { text: part }));
}

const DHCP_GUIDE = 'docs/high-availability/dhcp.md';

/** @param {string} code @returns {Part} */
function quoted(code) {
  for (const [command, label, href] of LINKS) {
    if (command.test(code)) return { text: code.replace(command, label), href: code.replace(command, href) };
  }
  return { text: code, isCode: true };
}

/** A whole command, and the label and target of its link. A label is a noun, so that it fits where the command does. @type {[RegExp, string, string][]} */
const LINKS = [
  [/^router-hosts failover show ([\w.-]+)$/, 'the page of $1', '#/failover/$1'],
  [/^router-hosts failover return ([\w.-]+)$/, 'Return to primary', '#/failover/$1'],
  [/^router-hosts failover drain ([\da-f.:]+)$/, 'Drain $1', '#/failover/$1'],
  [/^(?:router-hosts )?failover (?:show|set --site)$/, 'the Failover page', '#/failover'],
  [/^--autonomous$/, 'the mode that lets a node decide alone', '#/failover'],
  [/^router-hosts (?:cluster )?status$/, 'Nodes', '#/nodes'],
  [/^router-hosts vip list$/, 'Setup', '#/setup'],
  [/^router-hosts alarm test \S+$/, 'the test under Setup', '#/setup'],
  [/^router-hosts (?:cluster )?invite --cancel$/, 'its button under Access or Nodes', '#/nodes'],
  [/^router-hosts host update ([\w.-]+) --add-alias \S+$/, 'the aliases of $1', '#/names/$1'],
  [/^router-hosts (?:record add.*|lease keep)$/, 'the Names page', '#/names'],
];

export const WITHOUT_QUORUM = ['NO_LEADER', 'NO_QUORUM'];

/** The reasons whose hint from the node is shown. The other hints are for the command line, or for programs. */
const USABLE_HINTS = [
  // Only a command helps.
  'LINK_UNKNOWN', 'NO_LEADER', 'NO_QUORUM', 'NODE_TOO_SMALL',
  // Signing in, and access.
  'WRONG_PASSWORD', 'INVALID_PASSWORD', 'OTHER_ACCOUNT', 'TOKEN_SHOWN', 'PERMISSION_DENIED', 'OUTSIDE_DOMAIN', 'CROSS_ORIGIN', 'WRONG_HOST',
  // Limits.
  'TOO_MANY_REQUESTS', 'TOO_MANY_HOSTS', 'TOO_MANY_RECORDS', 'TOO_LARGE', 'FILE_TOO_LARGE', 'IMPORT_TOO_LARGE', 'CHANGE_TOO_LARGE', 'RESOURCE_EXHAUSTED',
  // Others.
  'AMBIGUOUS', 'INVALID_RECORD', 'LOCALHOST', 'LEASE_NOT_USED', 'TOO_FEW_VOTERS', 'NO_RECOVERY_KEY',
];

/** The words for a field of the request that must not be empty. @type {Record<string, string>} */
const EMPTY_FIELDS = {
  address: 'enter an address, such as 192.168.1.1',
  data: 'the data is empty',
};

/** @type {Record<string, string>} */
const MESSAGES = {
  VERSION_MISMATCH: 'somebody else has changed this meanwhile',
  CHANGE_NOT_FOUND: 'this change is no longer in the history',
  NOT_UNDOABLE: 'this change cannot be undone',
  UNDO_CONFLICT: 'a name of this change was changed again later',
  SNAPSHOT_NOT_FOUND: 'this snapshot no longer exists',
};

/** @type {Record<string, string>} */
const HINTS = {
  VERSION_MISMATCH: 'check the new values, and try again',
  NOT_FOUND: 'look into the history: it may have been deleted',
  BUSY: 'wait a moment, and try again',
  NOT_ABSENT: 'wait a moment, or check the network between the machines',
  CONTINUES_ALONE: 'start the absent machine, or replace it',
  CLOCK_NOT_SET: 'set the clock of a machine, or leave “Delete after” empty',
  EXPIRY_WITH_POLICY: 'leave “Delete after” empty',
  MAC_CONFLICT: 'change the other host first, or remove its MAC address',
  MAC_NOT_POSSIBLE: 'remove the MAC address of the host',
  IMPORT_CONFLICTS: 'correct these lines, or change the choice for existing names',
  INVALID_FILE: 'choose another file, or select its format below',
  NOT_UNDOABLE: 'roll back to a snapshot instead',
  UNDO_CONFLICT: 'open the change in the history, which can undo it for the other names',
  NO_LEASE: 'it may have ended',
  TOO_MANY_ACCOUNTS: 'remove one first',
  TOO_MANY_NODES: 'remove or replace a node first',
  ROUTER_NOT_FOUND: 'it may have been removed',
  TOO_MANY_SNAPSHOTS: 'delete one first',
  TOO_MANY_TOKENS: 'revoke one first; expired tokens count, too',
};
