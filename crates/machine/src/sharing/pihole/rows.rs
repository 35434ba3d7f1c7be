//! What a migration and its undo do with the rows of a shared list. All functions are pure.

use hosts::HostFields;
use migrate::entries::{Plan, SettingsFile, Syntax};
use pihole::rows::{Pair, is_marker, is_shared, pairs, without_marker, without_pairs};
use pihole::{Document, HOSTS};
use reports::failure::{Failure, reasons};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

pub(crate) type Pairs = BTreeSet<Pair>;

/// The state just before the node has begun to share the list.
#[derive(Serialize, Deserialize)]
pub(crate) struct ListStart {
    pub(crate) rows: Vec<String>,
    /// What the hosts file of the node had.
    pub(crate) published: Pairs,
}

impl ListStart {
    /// The earlier rows, with the changes that the `present` ones have had since. A row counts as deleted only if the node
    /// no longer has it `published` either: a sync may have emptied the list.
    pub(crate) fn restored(&self, present: &[&str], published: &Pairs) -> Vec<String> {
        let listed: Pairs = present.iter().flat_map(|row| pairs(row)).collect();
        let deleted = &(&self.published - &listed) - published;
        let earlier = without_marker(&Vec::from_iter(self.rows.iter().map(String::as_str)));
        let mut rows = Vec::from_iter(
            earlier
                .iter()
                .filter_map(|row| without_pairs(row, &deleted)),
        );

        let mut known = self.published.clone();
        known.extend(earlier.iter().flat_map(|row| pairs(row)));
        for row in without_marker(present) {
            if !earlier.contains(&row) {
                rows.extend(without_pairs(row, &known));
            }
        }
        rows
    }
}

/// What identifies the change that the node makes at its first read of the list: the free names of skipped rows.
#[derive(Serialize, Deserialize)]
pub(crate) struct FirstRead {
    pub(crate) author: String,
    pub(crate) revision_before: u64,
    /// The pairs of the list whose names the cluster lacks for that IP version.
    pub(crate) free: Pairs,
}

impl FirstRead {
    pub(super) fn of(start: &ListStart, node: &str, revision_before: u64) -> Self {
        let published = start.published.iter();
        let taken = BTreeSet::from_iter(published.map(|(ip, name)| (ip.is_ipv4(), name.as_str())));
        let mut free = Pairs::from_iter(start.rows.iter().flat_map(|row| pairs(row)));
        free.retain(|(ip, name)| !taken.contains(&(ip.is_ipv4(), name.as_str())));
        Self {
            author: format!("editor:pihole-{node}"),
            revision_before,
            free,
        }
    }
}

pub(crate) fn pairs_of_hosts(hosts: &[HostFields]) -> Pairs {
    let mut all = Pairs::new();
    for host in hosts {
        for name in host.names() {
            all.extend(pairs(&format!("{} {}", host.data, name.as_str())));
        }
    }
    all
}

/// As [`hide_list`], if the list has a marker, because its rows are then the cluster's hosts.
pub(crate) fn hide_shared(file: &mut SettingsFile) -> Option<String> {
    if !is_shared(&document_of(file)?.list(HOSTS)) {
        return None;
    }
    hide_list(file)
}

/// Empties the list if `file` has one, and returns the earlier text. All lines keep their numbers.
pub(crate) fn hide_list(file: &mut SettingsFile) -> Option<String> {
    let document = document_of(file)?;
    let mut text = document.with_lists(&[(HOSTS, Vec::new())]).ok()?;
    let lost_lines = file.text.lines().count() - text.lines().count();
    text.insert_str(document.offset(HOSTS)? + 1, &"\n".repeat(lost_lines));
    Some(std::mem::replace(&mut file.text, text))
}

/// Makes the plan leave the list as it is: a sync could copy an emptied one. `unhidden` is the result of [`hide_shared`].
pub(crate) fn spare_list(plan: &mut Plan, unhidden: Option<String>) -> Result<(), Failure> {
    let mut edits = plan.edits.iter_mut();
    let Some(edit) = edits.find(|edit| edit.syntax == Syntax::PiHole) else {
        return Ok(());
    };
    if let Some(text) = unhidden {
        edit.before = text;
    }
    let before = Document::parse(&edit.before).map_err(invalid)?;
    let after = Document::parse(&edit.after).map_err(invalid)?;
    let other_lists = OTHER_LISTS.map(|key| (key, after.list(key)));
    edit.after = before.with_lists(&other_lists).map_err(invalid)?;

    // Beside other edits, one without a change tells an undo which entries are old.
    if plan.edits.iter().all(|edit| edit.before == edit.after) {
        plan.edits.clear();
    }
    Ok(())
}

/// Makes the plan remove a marker that a sync has brought. With it, a sync back would look like a deletion of the rows.
pub(crate) fn drop_marker(plan: &mut Plan) -> Result<(), Failure> {
    for edit in &mut plan.edits {
        if edit.syntax == Syntax::PiHole {
            let before = Document::parse(&edit.before).map_err(invalid)?;
            let after = Document::parse(&edit.after).map_err(invalid)?;
            if before.list(HOSTS) != after.list(HOSTS) {
                let rows = without_marker(&after.list(HOSTS));
                edit.after = after.with_lists(&[(HOSTS, rows)]).map_err(invalid)?;
            }
        }
    }
    Ok(())
}

/// The `restored` text of the `present` file without a marker that has returned with the entries; `None` if it has no list.
pub(crate) fn without_old_marker(present: &SettingsFile, restored: &str) -> Option<String> {
    let present = document_of(present)?;
    let restored = Document::parse(restored).ok()?;
    let mut rows = restored.list(HOSTS);
    rows.retain(|row| !is_marker(row) || present.list(HOSTS).contains(row));
    restored.with_lists(&[(HOSTS, rows)]).ok()
}

/// Whether the plan takes rows out of the list.
pub(crate) fn removes_rows(plan: &Plan) -> bool {
    let count = |text: &str| Document::parse(text).map_or(0, |document| document.list(HOSTS).len());
    let mut edits = plan.edits.iter();
    edits.any(|edit| edit.syntax == Syntax::PiHole && count(&edit.after) < count(&edit.before))
}

pub(super) fn owned(rows: &[&str]) -> Vec<String> {
    rows.iter().map(|row| (*row).to_owned()).collect()
}

/// `None` unless it is a valid pihole.toml. The planner reports an invalid one.
fn document_of(file: &SettingsFile) -> Option<Document<'_>> {
    if file.syntax != Syntax::PiHole {
        return None;
    }
    Document::parse(&file.text).ok()
}

fn invalid(cause: impl std::fmt::Display) -> Failure {
    Failure::of(reasons::RESOLVER_SETUP, format!("pihole.toml: {cause}"))
}

const OTHER_LISTS: [&str; 4] = [
    pihole::HOST_RECORD,
    pihole::CNAME_RECORDS,
    pihole::DHCP_HOSTS,
    pihole::DNSMASQ_LINES,
];

#[cfg(test)]
mod tests {
    use super::*;
    use migrate::entries::{Cluster, plan};

    const MARKER: &str = "0.0.0.0 shared-by.router-hosts.invalid # 1 2";

    fn published(rows: &[&str]) -> Pairs {
        rows.iter().flat_map(|row| pairs(row)).collect()
    }

    fn settings(lines: &str) -> SettingsFile {
        SettingsFile {
            path: "pihole.toml".to_owned(),
            syntax: Syntax::PiHole,
            text: format!(
                "[dns]\nhosts = [\n'10.0.0.8 nas.lan',\n'{MARKER}'\n]\n[misc]\ndnsmasq_lines = [{lines}]\n"
            ),
            is_writable: true,
        }
    }

    fn plan_of(file: SettingsFile) -> Plan {
        plan(&[file], Cluster::default()).unwrap()
    }

    #[test]
    fn an_undo_gives_the_earlier_rows_with_the_later_edits() {
        let start = ListStart {
            rows: owned(&["10.0.0.8 NAS box # mine", "10.0.0.7 tv", "0.0.0.0 ads"]),
            published: published(&["10.0.0.8 nas box alias", "10.0.0.7 tv"]),
        };
        let present = ["10.0.0.8 nas", "10.0.0.8 alias", "10.0.0.9 tv", MARKER];
        let wanted = ["10.0.0.8 nas # mine", "0.0.0.0 ads", "10.0.0.9 tv"];
        assert_eq!(start.restored(&present, &published(&present)), wanted);
        assert_eq!(start.restored(&wanted, &Pairs::new()), wanted);
        assert_eq!(start.restored(&[], &start.published), start.rows);
    }

    #[test]
    fn a_migration_that_shares_imports_the_rows_and_leaves_them() {
        let mut plan = plan_of(settings(""));
        spare_list(&mut plan, None).unwrap();
        assert_eq!((plan.rows.len(), plan.edits.len()), (1, 0));
    }

    #[test]
    fn a_later_migration_moves_only_the_other_entries() {
        let original = settings("'host-record=tv.lan,10.0.0.7'");
        let mut file = original.clone();
        let unhidden = hide_shared(&mut file);
        assert_eq!(file.text.lines().count(), original.text.lines().count());

        let mut plan = plan_of(file);
        spare_list(&mut plan, unhidden).unwrap();
        assert_eq!(plan.rows.len(), 1);
        assert_eq!(plan.edits[0].before, original.text);
        assert_eq!(plan.edits[0].after, settings("").text);
    }

    #[test]
    fn an_emptied_list_has_no_marker() {
        let mut plan = plan_of(settings(""));
        drop_marker(&mut plan).unwrap();
        assert!(plan.edits[0].after.contains("hosts = []"));
    }
}
