// What follows the new name of a host: its short alias, by the leader's rule, and on request the other hosts of that name.

import { letters, listed } from '../format.js';
import { Check } from '../forms.js';
import { html } from '../ui.js';

/** @import { Form } from '../forms.js' */
/** @import { Host } from '../types.js' */

/** Says what else a new name changes. @param {{ form: Form, hosts: Host[], siblings: Host[] }} props `siblings`: the hosts with the old name that the form does not show */
export function RenameEffects({ form, hosts, siblings }) {
  const [oldLabel, newLabel] = [letters(hosts[0]), form.values.hostname].map((name) => name.trim().split('.')[0]);
  const hasAlias = hosts.some((host) => host.aliases.some((alias) => letters(host, alias) === oldLabel));
  // A number is no name by itself.
  const effect = /^\d*$/.test(newLabel) ? 'is removed' : `becomes ${newLabel}`;
  return html`
    ${hasAlias && !('aliases' in form.typed) && newLabel !== oldLabel && html`<p role="status"><small>The alias ${oldLabel} ${effect}.</small></p>`}
    ${siblings.length > 0 && html`<${Check} form=${form} name="renamesAll" label="Also rename ${listed(siblings.slice(0, 4).map((sibling) => sibling.ip_address))}${siblings.length > 4 ? ', and more' : ''}" />`}`;
}
