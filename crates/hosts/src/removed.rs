//! What users have removed from the cluster, as far as the history reaches.
//!
//! A resolver's own entry for such a name and address is stale, and must not return to the cluster. An undo, a rollback
//! and a migration remove nothing: they take an import back, and so leave the entry to the resolver again.

use std::collections::BTreeSet;
use std::net::IpAddr;

use crate::host::HostFields;
use crate::projection::Projection;
use crate::record::{Data, RecordName, RecordType};
use crate::snapshot::Difference;
use crate::value::RequestId;

/// The removed names, each with its address. A CNAME has `None`, because a list may have it with any address of its target.
#[derive(Clone, Debug, Default)]
pub struct Removed(BTreeSet<(RecordName, Option<IpAddr>)>);

/// The start of the request ids of all migrations.
pub const MIGRATION_REQUEST_PREFIX: &str = "migrate-";

impl Removed {
    /// Reads the whole history of a node.
    pub fn of(state: &Projection) -> Self {
        let mut removed = Self::default();
        for change in state.history() {
            if let Some(differences) = &change.differences
                && let Some(row) = state.request_at(change.revision)
            {
                removed.add_change(row.answer.outcome.action(), &row.request, differences);
            }
        }
        removed
    }

    /// Adds the next change of a history that a client has listed. `action` is that of its [`crate::Outcome`].
    pub fn add_change(&mut self, action: &str, request: &RequestId, differences: &[Difference]) {
        let is_reversal = matches!(action, "undo" | "rollback")
            || request.as_str().starts_with(MIGRATION_REQUEST_PREFIX);
        if !is_reversal {
            let replaced = differences.iter().filter_map(|one| one.before.as_deref());
            self.0.extend(replaced.flat_map(|row| keys_of(row)));
        }

        let written = differences.iter().filter_map(|one| one.after.as_deref());
        for (name, address) in written.flat_map(|row| keys_of(row)) {
            self.0.remove(&(name.clone(), None));
            self.0.remove(&(name, address));
        }
    }

    /// Lets each removed name also stand for its `other_forms`, such as a short name with a domain.
    pub fn add_forms(&mut self, other_forms: impl Fn(&RecordName) -> Vec<RecordName>) {
        for (name, address) in self.0.clone() {
            let forms = other_forms(&name).into_iter();
            self.0.extend(forms.map(|form| (form, address)));
        }
    }

    /// Whether `name` has lost this address.
    pub fn has_address(&self, name: &RecordName, address: IpAddr) -> bool {
        self.0.contains(&(name.clone(), Some(address)))
    }

    /// Whether a name of `row` has lost the address of that row, or a CNAME.
    pub fn has_row(&self, row: &HostFields) -> bool {
        keys_of(row)
            .into_iter()
            .any(|key| self.0.contains(&key) || self.0.contains(&(key.0, None)))
    }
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
