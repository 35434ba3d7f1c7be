// A name with one IPv4 and one IPv6 host is one thing in the list, on its page and in its form.

import { homeOf, isFixed, words } from '../format.js';
import { invalid } from '../forms.js';
import { withDryRun } from '../sending.js';
import { save } from '../toast.js';

/** @import { Host } from '../types.js' */

/** Hosts with the same key can be the two addresses of one device. @param {Host} host */
export const deviceKey = (host) => (host.type || host.policy_priority ? host.id : [host.hostname, host.policy_site, host.disabled, isFixed(host)].join());

/** The IPv4 and then the IPv6 host, if the hosts with one key are exactly these. @param {Host[]} hosts */
export function asPair(hosts) {
  const [four, six] = [false, true].map((isSix) => hosts.find((host) => isIpv6(host.ip_address) === isSix));
  return hosts.length === 2 && four && six ? [four, six] : undefined;
}

/** A wildcard changes with the host that has the same key, as in hosts/src/change/twins.rs. @param {Host} host */
export const twinKey = (host) => (host.policy_site || host.policy_priority ? host.id : [homeOf(host), host.hostname.replace(/^\*\./, ''), host.data ?? host.ip_address].join());

/** @param {string} address */
export const isIpv6 = (address) => address.includes(':');

/** The addresses in the field of a form. @param {string} text */
export function addressesIn(text) {
  const addresses = words(text);
  if (!addresses.length) throw invalid('ip_address', 'enter an address, such as 192.168.1.20');
  if (new Set(addresses.map(isIpv6)).size < addresses.length) throw invalid('ip_address', 'enter at most one IPv4 and one IPv6 address');
  return addresses;
}

/** Makes one change of hosts and records, after a question about its warnings. @param {string} text @param {object[]} edits */
export const saveEdits = (text, edits) => save(text, '/edits', withDryRun('/edits', { edits }));

/** The edit that deletes a host or record as it was read. @param {Host} host */
export const deletion = ({ id, version }) => ({ delete: { id, version } });

export const BOTH_ADDRESSES = 'An IPv4 address, an IPv6 address, or both.';
