//! Tells which rows of a stale list the users of the cluster have removed since.

use super::rows::names_of;
use crate::migration::cluster::ALL_CHANGES;
use client::Client;
use dns::ShortNames;
use dnsmasq::fallback::MIGRATION_REQUEST_PREFIX;
use hosts::{HostFields, RecordType};
use reports::failure::Failure;
use std::collections::BTreeSet;

/// The removed names with their addresses, as far as the history reaches. A CNAME has `None`, because a list may have it
/// with any address of its target.
#[derive(Default)]
pub(super) struct RemovedRows(BTreeSet<(String, Option<String>)>);

impl RemovedRows {
    pub(super) async fn read(client: &mut Client) -> Result<Self, Failure> {
        let mut changes = client.list_changes(&ALL_CHANGES).await?.value;
        hosts::sort::by_key(&mut changes, |change| change.revision);
        let mut removed = BTreeSet::new();
        for change in &changes {
            // The undo of a migration gives the rows back to the list.
            if !change
                .request
                .as_str()
                .starts_with(MIGRATION_REQUEST_PREFIX)
            {
                let replaced = change
                    .differences
                    .iter()
                    .filter_map(|one| one.before.as_deref());
                removed.extend(replaced.flat_map(|row| keys_of(row)));
            }
            let written = change
                .differences
                .iter()
                .filter_map(|one| one.after.as_deref());
            for (name, address) in written.flat_map(|row| keys_of(row)) {
                removed.remove(&(name.clone(), None));
                removed.remove(&(name, address));
            }
        }
        Ok(Self(removed))
    }

    /// Adds the completed form of each short name.
    pub(super) fn complete(&mut self, short_names: &ShortNames) {
        for (name, address) in self.0.clone() {
            self.0.extend(
                short_names
                    .full_names(&name)
                    .map(|full| (full, address.clone())),
            );
        }
    }

    pub(super) fn has(&self, rewrite: &HostFields) -> bool {
        keys_of(rewrite)
            .into_iter()
            .any(|key| self.0.contains(&key) || self.0.contains(&(key.0, None)))
    }
}

fn keys_of(row: &HostFields) -> Vec<(String, Option<String>)> {
    let kind = row.data.kind();
    if !row.enabled || !kind.gives_address() {
        return Vec::new();
    }
    let address = (kind != RecordType::CNAME).then(|| row.data.to_string());
    names_of(row)
        .into_iter()
        .map(|name| (name, address.clone()))
        .collect()
}
