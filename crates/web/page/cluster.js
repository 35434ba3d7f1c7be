// What the status and the failover names mean, in the words that several views use.

import { capital } from './format.js';
import { pausedPair, showsVotes, state } from './state.js';

/** @import { DnsState, FailoverName, Hook, Member } from './types.js' */
/** @import { Tone } from './ui.js' */

/** @returns {[Tone, string]} */
export function health() {
  if (state.hasLeft) return ['info', 'Has left'];
  if (state.lostAt) return ['bad', 'No answer'];
  const verdict = state.status?.verdict;
  if (verdict === 'healthy') return failoverNames().some((name) => position(name)[0] === 'bad') ? ['bad', 'A name is down'] : ['ok', 'Healthy'];
  if (pausedPair()) return ['warn', 'Read-only'];
  if (verdict === 'no quorum') return ['bad', showsVotes() ? 'No quorum' : 'Read-only'];
  return verdict ? ['warn', capital(verdict)] : ['wait', 'Connecting'];
}

/** The most important fact about a node. @param {Member} node @returns {[Tone, string]} */
export function standing(node) {
  if (!node.reachable) return ['bad', 'no answer'];
  if (node.memory?.suspended) return ['bad', 'suspended'];
  if (node.alone) return ['warn', 'decides alone'];
  if (node.published?.error) return ['warn', 'cannot write'];
  if (node.resolver?.state === 'wrong') return ['warn', isSilent(node) ? 'no DNS' : 'wrong answer'];
  if (node.hooks.some(hasFailed)) return ['warn', 'hook failed'];
  if (held(node).length) return [held(node).every((it) => it.state === 'works') ? 'ok' : 'warn', 'holds DNS'];
  if (state.status?.verdict === 'no quorum') return ['wait', 'waiting'];
  if (state.status?.alone?.node === node.name) return ['ok', 'alone'];
  if (state.status?.alone?.absent === node.name) return ['wait', 'behind'];
  if (node.role === 'leader' && showsVotes()) return ['ok', 'leader'];
  return behind(node) ? ['wait', `${behind(node)} behind`] : ['ok', 'in sync'];
}

/** Whether the resolver beside a node does not answer at all. @param {Member} node */
export const isSilent = ({ resolver }) => resolver?.state === 'wrong' && resolver.path === 'resolver';

/** The virtual addresses that a node's machine holds. @param {Member} node */
export const held = ({ name }) => state.status?.dns.addresses.filter((it) => it.kind === 'virtual' && it.machine === name) ?? [];

/** The tone of each state of DNS. @type {Record<DnsState, Tone>} */
export const TONES = { works: 'ok', impaired: 'warn', fails: 'bad', unknown: 'info' };

/** The log entries that a node lacks. @param {Member} node */
export const behind = (node) => node.behind ?? Math.max(0, (leader()?.applied ?? 0) - node.applied);

export const leader = () => state.status?.nodes.find((node) => node.role === 'leader' && node.reachable);

/** @param {Hook} hook */
export const hasFailed = (hook) => hook.result === 'failed' || hook.result === 'timed_out';

/** The names with failover, without those that only have a site. */
export const failoverNames = () => state.failover?.names.filter((name) => name.candidates.some((it) => it.priority)) ?? [];

/** Whether a name cannot move, because the cluster takes no change. @param {FailoverName} name */
export const isFrozen = (name) => state.status?.verdict === 'no quorum' && !name.needs_no_quorum;

/** @param {FailoverName} name @returns {[Tone, string]} */
export function position(name) {
  if (name.why === 'all_down') return ['bad', 'All addresses down'];
  if (name.why === 'no_address') return ['bad', 'No address'];
  if (name.lost_family) return ['bad', `No ${name.lost_family} address`];
  if (isFrozen(name)) {
    const observations = name.candidates.filter((target) => name.addresses.includes(target.address)).flatMap((target) => target.observations);
    return observations.length && observations.every(({ opinion }) => opinion === 'down') ? ['bad', 'Down, and frozen'] : ['warn', 'Frozen'];
  }
  if (name.candidates.some((it) => it.mode === 'elected')) return ['ok', 'On the elected server'];
  return ['failover', 'stayed', 'drained'].includes(name.why) ? ['warn', 'On the standby'] : ['ok', 'On the primary'];
}

/** @param {{ name: string, site?: string | null }} name */
export const failoverLink = ({ name, site }) => `#/failover/${[name, site].filter(Boolean).map((it) => encodeURIComponent(it ?? '')).join('/')}`;
