//! Claims: tags such as `migrated-cellar-17` on the rows that a migration needs and has not imported itself.
//!
//! The journals of two resolvers are on different machines, so only the cluster can tell an undo which rows must stay.

use super::cluster;
use super::journal::Move;
use super::rewrite::{Rewrites, key_of, rewrite};
use client::Client;
use hosts::{Host, HostId, Origin, Revision, Tag};
use reports::failure::Failure;
use std::collections::BTreeSet;

/// The claim of a migration that begins at `revision`, for this router or this machine.
pub(super) fn new_claim(router: Option<&str>, revision: Revision) -> String {
    // The name only helps a reader, so any machine can do without it.
    let machine = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    Tag::claim_text(router.unwrap_or(&machine).trim(), revision)
}

/// Claims those of the `shared` rows that the undo of another migration could take away.
pub(super) async fn claim(
    client: &mut Client,
    record: &Move,
    shared: &BTreeSet<HostId>,
) -> Result<(), Failure> {
    let safe = safe_rows(client, record).await?;
    let (rows, revision) = cluster::rows(client).await?;
    let mut rewrites = Rewrites::new();
    for row in rows
        .iter()
        .filter(|row| shared.contains(&row.id) && !safe.contains(&row.id))
    {
        // No undo takes a declared row away, and a tag would differ from its file.
        if row.applied_by().is_some() {
            continue;
        }
        let mut tags = tags_of(row);
        if tags.insert(&record.claim) {
            rewrites.insert(key_of(row), Some(vec![("tags", serde_json::json!(tags))]));
        }
    }
    rewrite(client, &rewrites, revision).await
}

/// Removes the claim from all rows. Returns whether one had it.
pub(super) async fn release(client: &mut Client, claim: &str) -> Result<bool, Failure> {
    let (rows, revision) = cluster::rows(client).await?;
    let mut rewrites = Rewrites::new();
    for row in &rows {
        let mut tags = tags_of(row);
        if tags.remove(claim) {
            rewrites.insert(key_of(row), Some(vec![("tags", serde_json::json!(tags))]));
        }
    }
    rewrite(client, &rewrites, revision).await?;
    Ok(!rewrites.is_empty())
}

/// The rows whose whole history is known, and has no other migration.
async fn safe_rows(client: &mut Client, record: &Move) -> Result<BTreeSet<HostId>, Failure> {
    let mut created = BTreeSet::new();
    let mut migrated = BTreeSet::new();
    for change in client.list_changes(&cluster::ALL_CHANGES).await?.value {
        let request = change.request.to_string();
        let is_own = record.imports.iter().any(|import| import.id == request);
        let is_other_migration = Origin::of(&change.request) == Some(Origin::Migration) && !is_own;
        if is_other_migration && change.differences.is_empty() {
            // The change is too large for the history, and may have extended any host.
            return Ok(BTreeSet::new());
        }
        for difference in &change.differences {
            if is_other_migration {
                migrated.extend(difference.id());
            } else if difference.before.is_none() {
                // A restored row is older than the change that has restored it.
                let new = difference
                    .after
                    .iter()
                    .filter(|row| row.created == row.updated);
                created.extend(new.map(|row| row.id));
            }
        }
    }
    Ok(&created - &migrated)
}

fn tags_of(row: &Host) -> BTreeSet<&str> {
    row.tags.iter().map(Tag::as_str).collect()
}
