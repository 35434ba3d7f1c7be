//! The second import of a file: aliases and MACs that are new to an existing host, and aliases with another target.
//!
//! Nodes know only hosts with names, and not which of those the file has as a CNAME. So the changes of existing hosts are
//! found here, and sent as rows.

use std::collections::{BTreeMap, BTreeSet};

use hosts::limits::ALIASES_MAX;
use hosts::{Address, Aliases, ConflictMode, Host, HostFields, HostId, Hostname, sort};
use hosts_formats::{Place, Row};

use crate::readers::records::Alias;
use crate::readers::{Existing, Migrated};

/// The most targets that are followed from one alias. An alias with more stays where it is.
const TARGETS_MAX: usize = 64;

/// The aliases of a file, compared with the existing hosts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct ChangedAliases {
    /// The line of each alias.
    lines: BTreeMap<Hostname, u32>,
    /// The aliases of existing hosts that the file points elsewhere, with those hosts.
    outdated: BTreeMap<Hostname, BTreeSet<HostId>>,
}

impl ChangedAliases {
    /// `is_in_file` tells whether a host of the file has an address and a name.
    pub(crate) fn find(
        aliases: &[Alias],
        existing: Existing<'_>,
        is_in_file: impl Fn(Address, &Hostname) -> bool,
    ) -> Self {
        let mut found = Self::default();
        if existing.hosts.is_empty() {
            return found;
        }
        let mut targets = BTreeMap::<_, BTreeSet<_>>::new();
        for alias in aliases {
            found.lines.entry(alias.name.clone()).or_insert(alias.line);
            targets
                .entry(&alias.name)
                .or_default()
                .insert(&alias.target);
        }
        // The names that stay at their address, whatever the file says.
        let mut fixed = BTreeSet::new();
        for host in existing.hosts {
            let aliases = host.aliases.iter().filter(|it| !targets.contains_key(it));
            fixed.extend(aliases.chain([&host.hostname]).map(|it| (&host.data, it)));
        }
        for host in existing.hosts.iter().filter(|host| host.enabled) {
            let Some(address) = host.address() else {
                continue;
            };
            let is_here = |name| fixed.contains(&(&host.data, name)) || is_in_file(address, name);
            for name in host.aliases.iter().filter(|it| targets.contains_key(it)) {
                if reached(name, &targets).is_some_and(|all| !all.into_iter().any(is_here)) {
                    let hosts = found.outdated.entry(name.clone()).or_default();
                    hosts.insert(host.id);
                }
            }
        }
        found
    }

    /// Whether an existing host has this alias, and the file points it elsewhere.
    pub(crate) fn is_outdated(&self, name: &Hostname) -> bool {
        self.outdated.contains_key(name)
    }

    /// Whether the file points an alias away from this host.
    pub(crate) fn leaves(&self, name: &Hostname, host: HostId) -> bool {
        self.outdated.get(name).is_some_and(|it| it.contains(&host))
    }
}

/// A name, its targets, and theirs; `None` if they are too many.
fn reached<'a>(
    name: &'a Hostname,
    targets: &BTreeMap<&'a Hostname, BTreeSet<&'a Hostname>>,
) -> Option<Vec<&'a Hostname>> {
    let (mut names, mut next) = (vec![name], 0);
    while let Some(name) = names.get(next) {
        for target in targets.get(name).into_iter().flatten() {
            if names.len() > TARGETS_MAX {
                return None;
            }
            if !names.contains(target) {
                names.push(target);
            }
        }
        next += 1;
    }
    Some(names)
}

impl Migrated {
    /// Adds the existing hosts that get a MAC, or get or lose an alias, to [`Self::changed`]. A host loses one only if
    /// the name is imported elsewhere: with another host, or as one of the `records`.
    pub fn change_aliases(&mut self, existing: Existing<'_>, records: &[HostFields]) {
        let changes = std::mem::take(&mut self.changed_aliases);
        let lines = &changes.lines;
        if existing.hosts.is_empty() || lines.is_empty() && !self.has_macs {
            return;
        }
        let owners = existing.hosts.iter().flat_map(|host| {
            let names = host.names();
            names.map(move |name| ((&host.data, name), host))
        });
        let owners = sort::map(owners);
        let (mut rows_of, mut new_rows) = (BTreeMap::<_, Vec<_>>::new(), Vec::new());
        for row in &self.hosts {
            let (data, mut names) = (&row.host.data, row.host.names());
            match names.find_map(|name| owners.get(&(data, name))) {
                Some(host) => rows_of.entry(host.id).or_default().push(row),
                None => new_rows.push(row),
            }
        }
        let mut moved = BTreeMap::new();
        if existing.mode == ConflictMode::Move {
            moved = moves(existing, &new_rows, |id| rows_of.contains_key(&id));
        }
        let rows = self.hosts.iter().chain(&self.changed);
        let names = rows.flat_map(|row| row.host.names().map(move |name| (name, row.id)));
        let names = names.filter(|(name, id)| id.is_none_or(|id| !changes.leaves(name, id)));
        let names = names.map(|(name, _)| name);
        let plain = records.iter().filter(|row| !row.data.is_wildcard());
        let imported = sort::set(names.chain(plain.map(|row| &row.hostname)));
        let earlier = self.changed.iter().enumerate();
        let earlier = sort::map(earlier.map(|(at, row)| (row.id, (at, row))));
        let (mut edits, mut replaced) = (Vec::new(), BTreeSet::new());
        for host in existing.hosts.iter().filter(|host| host.enabled) {
            let rows = rows_of.get(&host.id);
            let (at, old) = earlier.get(&Some(host.id)).copied().unzip();
            // Its line replaces it.
            if rows.is_some() && old.is_none() && !existing.mode.skips() {
                continue;
            }
            let old = old.map_or(&host.fields, |row| &row.host);
            let leaves = |name: &&Hostname| {
                existing.retargets() && changes.leaves(name, host.id) && imported.contains(name)
            };
            let (mut differing, mut aliases): (Vec<_>, Vec<_>) =
                old.aliases.iter().partition(leaves);
            let new_address = moved.get(&host.id);
            let mut rows = rows.into_iter().flatten().chain(new_address);
            for Row { host: row, .. } in rows.clone() {
                for name in row.names().filter(|name| lines.contains_key(*name)) {
                    let exists = owners.contains_key(&(&row.data, name))
                        || *name == host.hostname
                        || aliases.contains(&name);
                    if !exists && aliases.len() < ALIASES_MAX {
                        aliases.push(name);
                        differing.push(name);
                    }
                }
            }
            let takes_mac = old.mac.is_none() || !existing.mode.skips();
            let reserved = rows.find(|row| takes_mac && row.host.mac.is_some());
            let changing = differing.iter().filter_map(|name| lines.get(*name));
            let Some(line) = changing.chain(reserved.map(|row| &row.place.line)).min() else {
                continue;
            };
            let aliases = Aliases::new(aliases.into_iter().cloned().collect());
            let fields = HostFields {
                aliases: aliases.expect("aliases are added up to the maximum"),
                data: new_address.map_or(&old.data, |row| &row.host.data).clone(),
                mac: reserved.map_or(old.mac, |row| row.host.mac),
                ..old.clone()
            };
            // A row with nothing else would count as a second, skipped host.
            if let Some(Row { host: row, .. }) = reserved
                && (row.comment.is_none() || row.comment == fields.comment)
                && row.names().all(|name| fields.names().any(|it| it == name))
            {
                replaced.insert(row.data.clone());
            }
            edits.push((at, Row::new(Place::line(*line), Some(host.id), fields)));
        }
        self.hosts
            .retain(|row| row.host.mac.is_none() || !replaced.contains(&row.host.data));
        for (at, row) in edits {
            match at.and_then(|at| self.changed.get_mut(at)) {
                Some(earlier) => *earlier = row,
                None => self.changed.push(row),
            }
        }
    }
}

/// The row that gives a host its new address, by the rule of the nodes. They do not move a host that has a row with its id,
/// so that row must have the new address.
fn moves<'a>(
    existing: Existing<'_>,
    new_rows: &[&'a Row],
    has_row: impl Fn(HostId) -> bool,
) -> BTreeMap<HostId, &'a Row> {
    let mut named = BTreeMap::<_, Vec<&Host>>::new();
    for host in existing.hosts {
        if host.enabled && !host.is_record() && !has_row(host.id) {
            let key = (&host.hostname, host.data.kind());
            named.entry(key).or_default().push(host);
        }
    }
    let with_policy = existing.hosts.iter().filter(|host| host.policy.is_some());
    let with_policy = sort::set(with_policy.map(|host| &host.hostname));
    let mut moves = BTreeMap::new();
    for row in new_rows {
        if let Some([host]) = named
            .remove(&(&row.host.hostname, row.host.data.kind()))
            .as_deref()
            && !with_policy.contains(&row.host.hostname)
        {
            moves.insert(host.id, *row);
        }
    }
    moves
}
