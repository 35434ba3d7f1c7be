//! Aliases and reverse names whose targets are not in the file, but among the hosts that exist: Pi-hole 5 has names and
//! aliases in two files, and a reverse zone has a file of its own.

use std::collections::{BTreeMap, BTreeSet};

use hosts::limits::ALIASES_MAX;
use hosts::{Address, Aliases, ConflictMode, Host, Hostname, RecordType, sort};
use hosts_formats::{Place, Row};

use crate::readers::changed_aliases::ChangedAliases;
use crate::readers::limits::ALIAS_NAMES_MAX;
use crate::readers::records::{Alias, AliasesOf, Records, reverse_address};

/// The hosts that exist before an import.
#[derive(Copy, Clone, Debug)]
pub struct Existing<'a> {
    /// The hosts and the records. Disabled hosts are not targets of aliases, and the name of a
    /// CNAME does not become an alias.
    pub hosts: &'a [Host],
    /// What the import does with them.
    pub mode: ConflictMode,
}

impl Default for Existing<'_> {
    fn default() -> Self {
        Self {
            hosts: &[],
            mode: ConflictMode::Skip,
        }
    }
}

impl<'a> Existing<'a> {
    /// Whether the hosts may get further aliases. If not, the aliases become new hosts with the same address.
    pub(crate) fn may_change(self) -> bool {
        self.mode != ConflictMode::Strict
    }

    /// Whether an existing alias or CNAME record gets the target of the file.
    pub(crate) const fn retargets(self) -> bool {
        matches!(
            self.mode,
            ConflictMode::Move | ConflictMode::Replace | ConflictMode::ReplaceLine
        )
    }

    /// The target of each CNAME record.
    pub(crate) fn cname_targets(self) -> BTreeMap<&'a Hostname, Hostname> {
        self.records(RecordType::CNAME)
            .filter_map(|row| Some((&row.hostname, row.record()?.target()?)))
            .collect()
    }

    /// The records of a type, without wildcards.
    fn records(self, kind: RecordType) -> impl Iterator<Item = &'a Host> {
        let is_wanted = move |row: &&Host| row.data.kind() == kind && !row.data.is_wildcard();
        self.hosts.iter().filter(is_wanted)
    }

    /// The host that gives the reverse name of each address: the oldest one, unless the address has a PTR record.
    pub(crate) fn reverse_hosts(self) -> BTreeMap<Address, &'a Host> {
        let mut first = BTreeMap::new();
        for host in self.hosts.iter().filter(|host| host.enabled) {
            if let Some(address) = host.address() {
                let oldest = first.entry(address).or_insert(host);
                if (host.created, host.id) < (oldest.created, oldest.id) {
                    *oldest = host;
                }
            }
        }
        for row in self.records(RecordType::PTR) {
            reverse_address(row.hostname.as_str()).map(|address| first.remove(&address));
        }
        first
    }

    /// Takes out the aliases that exist as CNAME records with the same target.
    pub(crate) fn take_cnames(self, aliases: &mut Vec<Alias>) -> Vec<Alias> {
        let targets = self.cname_targets();
        aliases
            .extract_if(.., |alias| targets.get(&alias.name) == Some(&alias.target))
            .collect()
    }

    /// Takes out the aliases that are names of a host with their target.
    pub(crate) fn take_aliases(self, aliases: &mut Vec<Alias>) -> Vec<Alias> {
        let hosts = self.hosts.iter().filter(|row| !row.is_record());
        let hosts = sort::map(hosts.flat_map(|host| host.names().map(move |name| (name, host))));
        let exists = |alias: &mut Alias| {
            let host = hosts.get(&alias.name);
            host.is_some_and(|host| host.names().any(|name| *name == alias.target))
        };
        aliases.extract_if(.., exists).collect()
    }

    /// Takes the aliases that lead to an existing host out of `aliases_of`, and returns the changed hosts, with their
    /// ids. Aliases that such a host cannot take are added to `records`.
    ///
    /// A host that already has its aliases is returned, too, so that a repeated import is the same request.
    pub(crate) fn resolve(
        self,
        aliases_of: &mut AliasesOf,
        changes: &ChangedAliases,
        records: &mut Records,
    ) -> Vec<Row> {
        let mut taken = BTreeSet::new();
        for host in self.hosts {
            taken.extend(host.names().map(|name| (&host.data, name)));
        }
        let cnames = self.records(RecordType::CNAME);
        let cnames = sort::set(cnames.map(|row| &row.hostname));
        let is_cname = |alias: &mut Alias| cnames.contains(&alias.name);
        let kept: Vec<_> = aliases_of
            .values_mut()
            .flat_map(|all| all.extract_if(.., is_cname))
            .collect();
        let mut used = BTreeSet::new();
        let mut changed = Vec::new();
        let mut steps_left = ALIAS_NAMES_MAX;
        for host in self
            .hosts
            .iter()
            .filter(|host| host.enabled && !host.is_record())
        {
            let stays = |name: &&Hostname| !(self.retargets() && changes.leaves(name, host.id));
            let found = leading_to(host.names().filter(stays).collect(), aliases_of);
            let Some(line) = found.iter().map(|alias| alias.line).min() else {
                continue;
            };
            let Some(left) = steps_left.checked_sub(found.len()) else {
                records.reject_names_from(line);
                break;
            };
            steps_left = left;
            let address = host.data.to_string();
            let mut aliases: Vec<Hostname> = host.aliases.iter().cloned().collect();
            for Alias {
                line, name, target, ..
            } in found
            {
                used.insert(target.clone());
                if !taken.insert((&host.data, name)) || records.has(&address, name.as_str()) {
                    continue;
                }
                if host.mac.is_some() {
                    records.device_alias.get_or_insert(*line);
                }
                if self.may_change() && aliases.len() < ALIASES_MAX {
                    aliases.push(name.clone());
                } else {
                    records.host(*line, &address, &[name.as_str()], None);
                }
            }
            if self.may_change() {
                let aliases = Aliases::new(aliases).expect("aliases are added up to the maximum");
                let mut fields = host.fields.clone();
                fields.aliases = aliases;
                changed.push(Row::new(Place::line(line), Some(host.id), fields));
            }
        }
        aliases_of.retain(|target, _| !used.contains(target));
        for alias in kept {
            aliases_of
                .entry(alias.target.clone())
                .or_default()
                .push(alias);
        }
        changed
    }
}

/// The aliases of the names of a host, and the aliases of those, in the order of the file.
fn leading_to<'a>(mut targets: Vec<&'a Hostname>, aliases_of: &'a AliasesOf) -> Vec<&'a Alias> {
    let mut visited = BTreeSet::new();
    let mut found = Vec::new();
    while let Some(target) = targets.pop() {
        if let Some(aliases) = aliases_of.get(target)
            && visited.insert(target)
        {
            targets.extend(aliases.iter().map(|alias| &alias.name));
            found.extend(aliases);
        }
    }
    sort::by_key(&mut found, |alias| alias.line);
    found
}
