//! Saves what a node has accepted alone, so that one command can merge it (ADR 88).
//!
//! The file with the hosts gets two companions: the base from before these changes, and a summary for the status.

use super::SavedHosts;
use cluster::alone::{ChangesSince, Mark};
use hosts::trust::MemberNames;
use hosts::{Difference, Labels, Projection, Revision, Role};
use hosts_formats::Export;
use node_config::data_dir::{SAVED_BASE, SAVED_SUMMARY, saved_beside};
use proto::cluster::SavedChanges;
use raft_store::MarkFiles;
use raft_store::disk::{DiskFile, read_to_end, replace, replace_with};
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// The changes that the cluster lacks.
#[derive(Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
struct Summary {
    /// The number of changed hosts and records.
    changes: u64,
    /// The others, which no file has: "revoke: client laptop (writer)".
    unsaved: Vec<String>,
}

/// The most entries of [`Summary::unsaved`] in a status.
const UNSAVED_SHOWN_MAX: usize = 10;

/// The maximum size of a summary in bytes: a line for each row of the request table.
const SUMMARY_BYTES_MAX: usize = 4 << 20;

const COPY_BYTES: usize = 64 << 10;

impl SavedHosts {
    /// Saves the `hosts` of a node with this `mark` durably, and returns their file. `kept` is the state of the cluster, if
    /// it is known. `None`: the cluster lacks no change. Blocks.
    pub fn save_changes(
        &self,
        hosts: Projection,
        mark: Mark,
        kept: Option<&Projection>,
    ) -> io::Result<Option<PathBuf>> {
        // The other node may have more than this one had applied at the mark. A merge must not repeat those changes.
        let marked = Revision::new(mark.revision);
        let shared = kept
            .and_then(|kept| last_shared(&hosts, kept))
            .unwrap_or(marked);
        let summary = Summary::after(shared, &hosts, kept);
        let is_complete = shared.get() == 0 || hosts.request_at(shared).is_some();
        if is_complete && summary == Summary::default() {
            return Ok(None);
        }

        let disk = &*self.disk;
        let from_history = hosts.as_of(shared);
        let path = self.draft(hosts)?;
        let base = saved_beside(&path, SAVED_BASE);
        let base_of_mark = MarkFiles::of(&self.directory).base;
        if let Ok(earlier) = from_history {
            replace_with(disk, &base, |file| {
                Export::complete(earlier).try_for_each(|piece| file.append(&piece))
            })?;
        } else if marked <= shared && disk.len(&base_of_mark)?.is_some() {
            let source = disk.open(&base_of_mark)?;
            replace_with(disk, &base, |file| copy(&*source, file))?;
        }

        let text = toml::to_string(&summary).map_err(io::Error::other)?;
        replace(disk, &saved_beside(&path, SAVED_SUMMARY), text.as_bytes())?;
        self.keep(&path)?;
        Ok(Some(path))
    }

    /// Describes the saved hosts at `path`; `None` unless they have both companions. Blocks.
    pub(super) fn changes_in(&self, path: &Path) -> io::Result<Option<SavedChanges>> {
        let base = saved_beside(path, SAVED_BASE);
        let summary = saved_beside(path, SAVED_SUMMARY);
        if self.disk.len(&base)?.is_none() || self.disk.len(&summary)?.is_none() {
            return Ok(None);
        }

        let bytes = read_to_end(&*self.disk, &summary, SUMMARY_BYTES_MAX)?;
        let Summary {
            changes,
            mut unsaved,
        } = toml::from_str(&String::from_utf8_lossy(&bytes)).map_err(io::Error::other)?;
        if unsaved.len() > UNSAVED_SHOWN_MAX {
            let more = unsaved.drain(UNSAVED_SHOWN_MAX..).count();
            unsaved.push(format!("{more} more in {}", summary.display()));
        }
        Ok(Some(SavedChanges {
            file: path.display().to_string(),
            base: base.display().to_string(),
            changes,
            unsaved,
        }))
    }
}

impl Summary {
    /// The changes of `hosts` after `shared`, without those that `kept` has, too.
    fn after(shared: Revision, hosts: &Projection, kept: Option<&Projection>) -> Self {
        let mut changes = ChangesSince::of(hosts, shared);
        if let Some(kept) = kept {
            changes.rows.retain(|row| !has_result(kept, row));
            if shared < hosts.history_begins() {
                // Nothing shows which of the two nodes has moved a name.
                let pools = hosts.sticky_pools();
                changes.moves =
                    Vec::from_iter(pools.map(|pool| (pool.name.clone(), pool.site.clone())));
            }
        }

        let mut unsaved = Vec::new();
        for (name, site) in &changes.moves {
            let answer_in = |state: &Projection| state.select(name, site.as_ref()).addresses();
            let answer = answer_in(hosts);
            if answer.is_empty() || kept.is_some_and(|kept| answer_in(kept) == answer) {
                continue;
            }
            let addresses = Vec::from_iter(answer.iter().map(ToString::to_string)).join(", ");
            unsaved.push(match site {
                Some(site) => format!("move: {name} in {site} to {addresses}"),
                None => format!("move: {name} to {addresses}"),
            });
        }

        // The history has no earlier values of access, settings and snapshots.
        let labels = Labels::new(hosts, MemberNames::new());
        for row in hosts.requests().filter(|row| row.answer.revision > shared) {
            let outcome = &row.answer.outcome;
            if row.by.role != Role::Node
                && let Some(object) = labels.object(outcome)
            {
                unsaved.push(format!("{}: {object}", outcome.action()));
            }
        }
        Self {
            changes: changes.row_count(),
            unsaved,
        }
    }
}

/// Whether `hosts` has the row as it is after `change`.
fn has_result(hosts: &Projection, change: &Difference) -> bool {
    let present = change.id().and_then(|id| hosts.host(id));
    present.map(|row| &row.fields) == change.after.as_ref().map(|row| &row.fields)
}

/// The last change before the two states part, if both request tables reach back to it.
fn last_shared(own: &Projection, kept: &Projection) -> Option<Revision> {
    let oldest_kept = kept.requests().next()?.answer.revision;
    let comparable = own
        .requests()
        .skip_while(|row| row.answer.revision < oldest_kept);
    let shared = comparable.take_while(|row| kept.request_at(row.answer.revision) == Some(row));
    shared.last().map(|row| row.answer.revision)
}

fn copy(source: &dyn DiskFile, target: &mut dyn DiskFile) -> io::Result<()> {
    let mut piece = vec![0; COPY_BYTES];
    for offset in (0..source.len()?).step_by(COPY_BYTES) {
        let read = source.read_at(&mut piece, offset)?;
        piece.truncate(read);
        target.append(&piece)?;
    }
    Ok(())
}
