//! What the history says about the rows of an older list: which ones a restore may bring back, and which `undo` does that.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use dns::ShortNames;
use hosts::shell::{Shell, Task};
use hosts::{Command, Difference, Host, HostFields, Projection, RecordName, Revision, Role};

use crate::complete::addresses;
use crate::host_edits::is_bare;
use crate::plan::{management, tried_command};
use crate::{Entries, Entry, is_in_cluster};

/// The entries that are or were ordinary hosts or records. Any other row was made by a node, as the address of a CNAME,
/// or has rules that a list cannot show, such as an expiry time. A restore must not turn it into a host.
pub fn restorable(hosts: &Projection) -> Entries {
    let changes = hosts
        .history()
        .filter_map(|change| change.differences.as_deref());
    let former = changes
        .flatten()
        .filter_map(|difference| difference.before.as_ref());

    // The last state of an entry counts.
    let mut entries = Entries::new();
    for row in former.chain(hosts.by_id().values()) {
        let is_ordinary = management(vec![row]).is_none();
        for entry in entries_of_row(row) {
            if is_ordinary {
                entries.insert(entry);
            } else {
                entries.remove(&entry);
            }
        }
    }
    entries.retain(|entry| management(rows_at(hosts, entry)).is_none());
    entries
}

/// The changes whose reversal brings entries back.
#[derive(Debug, Default)]
pub struct Undoing {
    /// The change that has removed each of these entries.
    pub revisions: BTreeMap<Entry, Revision>,
}

impl Undoing {
    /// Finds such changes for the `missing` entries. Each is tried on a copy of the hosts, and touches no other name.
    pub fn of(hosts: &Projection, missing: &Entries) -> Self {
        let names = BTreeSet::from_iter(missing.iter().map(|entry| entry.name.as_str()));
        let mut undoing = Self::default();
        let mut present = hosts.clone();
        let mut trials = 0;
        for change in hosts.history().rev() {
            let differences = change.differences.as_deref().unwrap_or_default();
            let has_removed = |difference: &Difference| difference.before.is_some();
            if !differences.iter().any(has_removed)
                || !differences.iter().all(|one| loses_nothing(one, &names))
            {
                continue;
            }
            if trials == TRIALS_MAX || undoing.revisions.len() == missing.len() {
                break;
            }
            trials += 1;

            let undo = Command::Undo {
                revision: change.revision,
                partial: false,
            };
            let Ok(after) = tried_command(&present, &undo, Role::Admin) else {
                continue;
            };
            let is_back = |entry: &&Entry| answers(&after, entry) && !answers(&present, entry);
            let is_gone = |entry: &Entry| answers(&present, entry) && !answers(&after, entry);
            let back = Vec::from_iter(missing.iter().filter(is_back).cloned());
            if back.is_empty() || missing.iter().any(is_gone) {
                continue;
            }
            for entry in back {
                undoing.revisions.insert(entry, change.revision);
            }
            present = after;
        }
        undoing
    }

    /// The command line that reverses them, the newest first; empty if there are none.
    pub fn command(&self) -> String {
        let revisions = BTreeSet::from_iter(self.revisions.values());
        let commands = revisions
            .into_iter()
            .rev()
            .map(|revision| Shell::default().spell(Task::Run(&["undo", &revision.to_string()])));
        Vec::from_iter(commands).join(" && ")
    }
}

/// Whether the reversal of a difference takes away at most the present address of one of these `names`.
fn loses_nothing(Difference { before, after }: &Difference, names: &BTreeSet<&str>) -> bool {
    let is_named = |row: &Host| {
        let entries = entries_of_row(row);
        entries.iter().any(|entry| names.contains(&*entry.name))
    };
    match (before, after) {
        (None, None) => true,
        (Some(old), None) => is_named(old),
        (None, Some(new)) => is_named(new) && is_bare(new),
        (Some(old), Some(new)) => {
            let reversed = HostFields {
                data: old.data.clone(),
                enabled: old.enabled,
                aliases: old.aliases.clone(),
                ..new.fields.clone()
            };
            let had = |alias| old.aliases.as_slice().contains(alias);
            is_named(old) && old.enabled && reversed == old.fields && new.aliases.iter().all(had)
        }
    }
}

/// Whether the cluster has this entry, or a CNAME that leads to its address.
fn answers(hosts: &Projection, entry: &Entry) -> bool {
    let leads_there = |row: &Arc<Host>| {
        let found = addresses(hosts, row, &ShortNames::default());
        row.enabled && found.iter().any(|ip| ip.to_string() == entry.value)
    };
    is_in_cluster(hosts, entry) || rows_at(hosts, entry).into_iter().any(leads_there)
}

fn rows_at<'a>(hosts: &'a Projection, entry: &Entry) -> Vec<&'a Arc<Host>> {
    let name = entry.name.parse::<RecordName>();
    name.map(|name| hosts.stored_at(&name)).unwrap_or_default()
}

/// The entries of a host, a wildcard or a CNAME.
fn entries_of_row(row: &Host) -> Vec<Entry> {
    let Some(record) = row.record() else {
        let entry = |name: &hosts::Hostname| Entry {
            name: name.to_string(),
            value: row.data.to_string(),
        };
        return row.names().map(entry).collect();
    };
    if !row.data.kind().gives_address() {
        return Vec::new();
    }
    let address = record.ip().map(|ip| ip.to_string());
    let value = address.or_else(|| Some(record.target()?.to_string()));
    let name = row.name().to_string();
    Vec::from_iter(value.map(|value| Entry { name, value }))
}

/// Bounds the work after each change of the cluster, and the length of the command.
const TRIALS_MAX: usize = 20;
