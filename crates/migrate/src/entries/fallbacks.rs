//! Decides which `address=` lines stay to answer while the node is stopped, and which the cluster has outdated (ADR 79).
//!
//! A line stays only where the connection cannot add one in its place: no route hides its answer for the domain itself.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use dnsmasq::fallback::{ADDED_LINES_MAX, AddressLine, is_current, only_addresses};
use hosts::RecordName;

use super::item::{EntryKind, Items};
use super::reading::Reading;
use super::{Cluster, Plan, SettingsFile, Unreadable, remarks};

/// A name that was deleted in the cluster, and that an outdated line answers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeletedName {
    pub name: RecordName,
    pub address: IpAddr,
}

impl DeletedName {
    /// Whether a query for `asked` is one for this host, or below this wildcard.
    pub fn matches(&self, asked: &str) -> bool {
        match asked.strip_suffix(self.name.hostname.as_str()) {
            Some(rest) if self.name.wildcard => rest.ends_with('.'),
            rest => rest == Some(""),
        }
    }
}

impl Plan {
    /// Notes the outdated lines, and returns their numbers. They are disabled without an import.
    pub(super) fn add_outdated(
        &mut self,
        items: &Items<'_>,
        held: &BTreeSet<u32>,
        cluster: Cluster<'_>,
    ) -> BTreeSet<u32> {
        let Some(removed) = cluster.removed else {
            return BTreeSet::new();
        };
        let rows_of = |name: &RecordName| {
            let rows = cluster.rows.iter().filter(|row| {
                row.data.is_wildcard() == name.wildcard
                    && row.names().any(|own| *own == name.hostname)
            });
            Vec::from_iter(rows)
        };
        let mut reasons = BTreeMap::new();
        for (number, line) in address_lines(items).filter(|(number, _)| !held.contains(number)) {
            let Some(deleted) = line.outdated(removed, &rows_of) else {
                continue;
            };
            let remaining = Vec::from_iter(
                line.names()
                    .filter(|name| name.wildcard && !deleted.contains(name)),
            );
            // Such a resolver has no other source for a wildcard.
            if cluster.keeps_records && !remaining.is_empty() {
                continue;
            }
            self.record_names
                .extend(remaining.iter().map(RecordName::to_string));
            let why = match deleted.last() {
                Some(name) => format!("{name} was deleted in the cluster"),
                None => "its address was changed in the cluster".to_owned(),
            };
            reasons.insert(number, why);
            let address = line.ip;
            self.deleted_names.extend(
                deleted
                    .into_iter()
                    .map(|name| DeletedName { name, address }),
            );
        }
        self.outdated = remarks(items, &reasons);
        reasons.into_keys().collect()
    }

    /// Notes the lines that stay although the cluster replaces them, and returns their numbers. The plan has its rows
    /// and its record names already.
    pub(super) fn add_fallbacks(
        &mut self,
        files: &[SettingsFile],
        items: &Items<'_>,
        reading: &Reading,
        cluster: Cluster<'_>,
    ) -> Result<BTreeSet<u32>, Unreadable> {
        if !cluster.covers_address_lines {
            return Ok(BTreeSet::new());
        }
        let stays =
            |number: &u32| reading.whole.contains(number) || reading.kept.contains_key(number);
        let mut lines =
            BTreeMap::from_iter(address_lines(items).filter(|(number, _)| stays(number)));

        // The node uncovers the lines of a domain only if they have all data of its wildcard.
        let mut current = BTreeMap::<RecordName, BTreeSet<IpAddr>>::new();
        for line in lines.values() {
            for name in line.names().filter(|name| name.wildcard) {
                current.entry(name).or_default().insert(line.ip);
            }
        }
        let mut wildcards = BTreeMap::<RecordName, Vec<_>>::new();
        let existing = cluster.rows.iter().map(|row| &row.fields);
        for row in existing.chain(self.rows.iter().map(|(_, row)| row)) {
            if row.data.is_wildcard() {
                wildcards.entry(row.name()).or_default().push(row);
            }
        }
        current.retain(|name, addresses| {
            is_current(
                addresses,
                wildcards.get(name).into_iter().flatten().copied(),
            )
        });

        let mut to_add = BTreeMap::new();
        for (name, rows) in &wildcards {
            to_add
                .extend(only_addresses(rows.iter().copied()).map(|all| (name.clone(), all.len())));
        }
        let gets_lines =
            cluster.adds_fallbacks && to_add.values().sum::<usize>() <= ADDED_LINES_MAX;
        if gets_lines {
            let mut replaced = BTreeSet::from_iter(lines.keys().copied());
            replaced.retain(|number| reading.whole.contains(number));
            let disabled = can_be_disabled(files, items, &replaced)?;
            lines.retain(|number, _| !disabled.contains(number));
            for name in to_add.keys() {
                self.record_names.remove(&name.to_string());
            }
        }

        // A route also covers a line that stays for another reason.
        for (number, record) in &reading.records {
            if lines.contains_key(number) {
                self.record_names.insert(record.name().to_string());
            }
        }
        for name in current.keys() {
            self.record_names.remove(&name.to_string());
        }

        lines.retain(|number, line| {
            reading.whole.contains(number) && line.names().any(|name| current.contains_key(&name))
        });
        let reasons = lines.keys().map(|number| (*number, WHY_STAYING.to_owned()));
        self.fallbacks = remarks(items, &reasons.collect());
        Ok(lines.into_keys().collect())
    }
}

/// Those entries among `numbers` that need no step of the user.
fn can_be_disabled(
    files: &[SettingsFile],
    items: &Items<'_>,
    numbers: &BTreeSet<u32>,
) -> Result<BTreeSet<u32>, Unreadable> {
    let mut found = BTreeSet::new();
    for file in files {
        let mut of_file = numbers.clone();
        of_file.retain(|number| {
            items
                .get(*number)
                .is_some_and(|item| item.file.path == file.path)
        });
        let mut trial = Plan::default();
        trial.disable_all(std::slice::from_ref(file), items, &of_file)?;
        if trial.manual.is_empty() {
            found.append(&mut of_file);
        }
    }
    Ok(found)
}

fn address_lines(items: &Items<'_>) -> impl Iterator<Item = (u32, AddressLine)> {
    items
        .numbered()
        .filter(|(_, item)| item.kind == Some(EntryKind::Wildcard) && item.held.is_none())
        .filter_map(|(number, item)| Some((number, AddressLine::parse(&item.text)?)))
}

const WHY_STAYING: &str = "it answers while router-hosts is stopped; other nodes get such a line when you run `dns connect --apply` or `join` there";
