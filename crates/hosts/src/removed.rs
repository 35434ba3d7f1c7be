//! What users have removed from the cluster, as far as the history reaches.
//!
//! A resolver's own entry for such a name and address is stale, and must not return to the cluster. An undo, a rollback
//! and a migration remove nothing: they take an import back, and so leave the entry to the resolver again.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::RequestRow;
use crate::change::Outcome;
use crate::host::HostFields;
use crate::origin::Origin;
use crate::projection::Projection;
use crate::record::{Data, RecordName, RecordType};
use crate::snapshot::Difference;
use crate::value::{Actor, Aliases, Hostname, RequestId};

/// The removed names, each with its data.
#[derive(Clone, Debug, Default)]
pub struct Removed {
    /// A CNAME has `None`, because a list may have it with any address of its target.
    addresses: BTreeSet<(RecordName, Option<IpAddr>)>,
    /// The targets that these CNAMEs have had.
    targets: BTreeSet<(RecordName, Hostname)>,
    /// The aliases with a dot that have left a host which stayed, each with that host. A list may have them as CNAMEs.
    aliases: BTreeSet<(Hostname, Hostname)>,
    other_records: BTreeSet<(RecordName, Data)>,
}

impl Removed {
    /// Reads the whole history of a node.
    pub fn of(state: &Projection) -> Self {
        Self::without(state, |_| false)
    }

    /// As [`Self::of`], without what the `ignored` authors have removed.
    pub fn by_others(state: &Projection, ignored: &[Actor]) -> Self {
        Self::without(state, |row| ignored.contains(&row.by))
    }

    /// As [`Self::of`], without what has left the cluster by leaving the files of a followed resolver.
    pub fn by_people(state: &Projection) -> Self {
        Self::without(state, |row| {
            matches!(
                Origin::of(&row.request),
                Some(Origin::Following | Origin::Release)
            )
        })
    }

    fn without(state: &Projection, is_ignored: impl Fn(&RequestRow) -> bool) -> Self {
        let mut removed = Self::default();
        for change in state.history() {
            if let Some(differences) = &change.differences
                && let Some(row) = state.request_at(change.revision)
            {
                if is_ignored(row) {
                    removed.forget_written(differences);
                } else {
                    removed.add_change(row.answer.outcome.action(), &row.request, differences);
                }
            }
        }
        removed
    }

    /// Adds the next change of the history. `action` is that of its [`crate::Outcome`].
    fn add_change(&mut self, action: &str, request: &RequestId, differences: &[Difference]) {
        let is_reversal =
            Outcome::is_reversal(action) || Origin::of(request) == Some(Origin::Migration);
        if !is_reversal {
            let changed = differences.iter().filter(|one| one.after.is_some());
            for row in changed.filter_map(|one| one.before.as_deref()) {
                self.aliases.extend(aliases_of(row));
            }
            let replaced = differences.iter().filter_map(|one| one.before.as_deref());
            for row in replaced {
                self.addresses.extend(keys_of(row));
                self.targets
                    .extend(row.cname_target().map(|target| (row.name(), target)));
                if !row.data.kind().gives_address() {
                    self.other_records.insert((row.name(), row.data.clone()));
                }
            }
        }
        self.forget_written(differences);
    }

    fn forget_written(&mut self, differences: &[Difference]) {
        for row in differences.iter().filter_map(|one| one.after.as_deref()) {
            for (name, address) in keys_of(row) {
                self.addresses.remove(&(name.clone(), None));
                self.addresses.remove(&(name, address));
            }
            let cname = row
                .cname_target()
                .map(|target| (row.hostname.clone(), target));
            for alias in aliases_of(row).chain(cname) {
                self.aliases.remove(&alias);
            }
            self.other_records.remove(&(row.name(), row.data.clone()));
        }
    }

    /// Whether `name` has lost this address.
    pub fn has_address(&self, name: &RecordName, address: IpAddr) -> bool {
        self.addresses.contains(&(name.clone(), Some(address)))
    }

    /// Whether a name of `row` has lost the data of that row, or a CNAME.
    pub fn has_row(&self, row: &HostFields) -> bool {
        if !row.data.kind().gives_address() {
            return self.other_records.contains(&(row.name(), row.data.clone()));
        }
        keys_of(row)
            .into_iter()
            .any(|key| self.addresses.contains(&key) || self.addresses.contains(&(key.0, None)))
    }

    /// As [`Self::has_row`], for one `name` of an entry. A CNAME or an alias with a new target is no removed CNAME.
    pub fn has_name_of(&self, entry: &HostFields, name: &Hostname) -> bool {
        let alone = HostFields {
            hostname: name.clone(),
            aliases: Aliases::default(),
            ..entry.clone()
        };
        let mut targets = Vec::from_iter(entry.cname_target());
        if *name != entry.hostname {
            targets.extend(entry.names().cloned());
        }

        let was_alias = |target: &Hostname| self.aliases.contains(&(name.clone(), target.clone()));
        if targets.iter().any(was_alias) {
            return true;
        }
        let had_target = |target| self.targets.contains(&(alone.name(), target));
        if targets.is_empty() || targets.into_iter().any(had_target) {
            return self.has_row(&alone);
        }
        let address = alone.address();
        address.is_some_and(|address| self.has_address(&alone.name(), address.ip()))
    }
}

fn aliases_of(row: &HostFields) -> impl Iterator<Item = (Hostname, Hostname)> {
    let aliases = row
        .aliases
        .iter()
        .filter(|alias| alias.as_str().contains('.'));
    aliases.map(|alias| (alias.clone(), row.hostname.clone()))
}

fn keys_of(row: &HostFields) -> Vec<(RecordName, Option<IpAddr>)> {
    let address = match &row.data {
        Data::Address(address) => Some(address.ip()),
        Data::Record(record) => record.ip(),
    };
    if !row.enabled || (address.is_none() && row.data.kind() != RecordType::CNAME) {
        return Vec::new();
    }
    let aliases = row.aliases.iter().cloned().map(RecordName::from);
    let names = aliases.chain([row.name()]);
    names.map(|name| (name, address)).collect()
}
