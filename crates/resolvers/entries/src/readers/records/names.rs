//! Gives the collected hosts their aliases and the order of their reverse names.

use super::{Alias, AliasesOf, Records};
use crate::readers::Take;
use crate::readers::existing::Existing;
use crate::readers::left_out::WhyLeftOut;
use crate::readers::limits::ALIAS_NAMES_MAX;
use crate::readers::memory::{ALIAS_NAME_BYTES, NO_ROOM};
use hosts::{Host, Hostname, sort};
use std::collections::{BTreeMap, BTreeSet};

impl Records {
    /// Puts the reverse name of each address first. It becomes a record if no imported host has it, and no existing host
    /// gives it: the record would outlast a rename of that host. Returns whether there are such records.
    pub(super) fn order_reverse_names(&mut self, take: Take, existing: Existing<'_>) -> bool {
        let mut given = existing.reverse_hosts();
        // One PTR record hides the name of the host, so several names of an address are all records.
        let mut with_several = BTreeSet::new();
        for (_, address, ..) in &self.further_reverse {
            given.remove(address);
            with_several.insert(*address);
        }
        let mut with_record = BTreeSet::new();
        let mut first_of = BTreeMap::new();
        for (index, host) in self.hosts.iter().enumerate() {
            first_of.entry(host.address).or_insert(index);
        }
        if self.is_literal {
            first_of.retain(|address, _| !with_several.contains(address));
        }
        for (address, (line, name, attributes)) in std::mem::take(&mut self.reverse) {
            let key = (address, name);
            let (owner, first) = (self.owners.get(&key), first_of.get(&address));
            let (Some(&index), Some(&first)) = (owner.filter(|_| take != Take::Records), first)
            else {
                let record = format!("{} {}", key.0, key.1);
                // With a site or a priority, a host is not in every hosts file.
                let gives_it = |host: &&Host| host.hostname == key.1 && host.policy.is_none();
                if take == Take::All && given.get(&address).is_some_and(gives_it) {
                    self.leave_out(line, &record, WhyLeftOut::ReverseOfHost);
                    continue;
                }
                self.leave_out(line, &record, WhyLeftOut::OtherRecord);
                self.attributes = attributes;
                self.instead(&address.reverse_name(), "PTR", key.1.as_str());
                with_record.insert(address);
                continue;
            };
            if let Some(host) = self.hosts.get_mut(index) {
                host.names.retain(|name| *name != key.1);
                host.names.insert(0, key.1);
                self.hosts.swap(first, index);
            }
        }
        for (entry, address, name, attributes) in std::mem::take(&mut self.further_reverse) {
            if with_record.contains(&address) {
                (self.last_left_out, self.attributes) = (entry, attributes);
                self.instead(&address.reverse_name(), "PTR", name.as_str());
            }
        }
        !with_record.is_empty()
    }

    /// Adds the addresses that the target of an alias has only in the cluster, if the file has others. A CNAME leads to
    /// all of them.
    pub(super) fn add_existing_targets(&mut self, existing: Existing<'_>) {
        let in_file = sort::set(self.owners.keys().map(|(_, name)| name));
        let aliases = self
            .aliases
            .iter()
            .filter(|alias| in_file.contains(&alias.target));
        let lines = sort::map(aliases.map(|alias| (alias.target.clone(), alias.line)));
        for host in existing
            .hosts
            .iter()
            .filter(|host| host.enabled && !host.is_record())
        {
            for name in host.names() {
                if let Some(line) = lines.get(name) {
                    self.host(*line, &host.data.to_string(), &[name.as_str()], None);
                }
            }
        }
    }

    /// Adds each alias to the hosts that have its target, and returns the others.
    pub(super) fn resolve_aliases(&mut self) -> AliasesOf {
        if self.aliases.is_empty() || self.is_rejected() {
            return AliasesOf::new();
        }
        let mut hosts_of: BTreeMap<Hostname, Vec<usize>> = BTreeMap::new();
        for ((_, name), index) in &self.owners {
            hosts_of.entry(name.clone()).or_default().push(*index);
        }
        let mut aliases_of = AliasesOf::new();
        let mut known = Vec::new();
        for alias in std::mem::take(&mut self.aliases) {
            if hosts_of.contains_key(&alias.target) {
                known.push(alias);
            } else {
                let target = alias.target.clone();
                aliases_of.entry(target).or_default().push(alias);
            }
        }
        // Each pass resolves the aliases of the names that the pass before has added.
        let mut steps_left = ALIAS_NAMES_MAX;
        while !known.is_empty() {
            let mut next = Vec::new();
            for Alias {
                line, name, target, ..
            } in known
            {
                let steps = hosts_of.get(&target).map_or(0, Vec::len);
                let Some(left) = steps_left.checked_sub(steps) else {
                    self.reject_names_from(line);
                    return AliasesOf::new();
                };
                steps_left = left;
                let added = (ALIAS_NAMES_MAX - left) as u64 * ALIAS_NAME_BYTES;
                if self.room.is_some_and(|room| room.after(added).is_none()) {
                    self.rejected = Some(NO_ROOM);
                    return AliasesOf::new();
                }
                let indexes = hosts_of.get(&target).cloned().unwrap_or_default();
                for index in &indexes {
                    self.name(line, *index, name.clone());
                    if self
                        .hosts
                        .get(*index)
                        .is_some_and(|host| host.mac.is_some())
                    {
                        self.device_alias.get_or_insert(line);
                    }
                }
                next.extend(aliases_of.remove(&name).unwrap_or_default());
                hosts_of.entry(name).or_insert(indexes);
            }
            known = next;
        }
        aliases_of
    }
}
