//! Finds what the node has added to the cluster at its first read of a shared list: the free names of skipped rows.
//!
//! That change is recognized by its content, because an interrupted command does not see it happen.

use super::cluster::ALL_CHANGES;
use super::journal::Move;
use crate::sharing::pihole::rows::pairs_of_hosts;
use client::Client;
use hosts::Revision;
use reports::failure::Failure;

/// The revision of that change, if the history has it. A change that has an edit of a user does not count.
pub(super) async fn revision(
    client: &mut Client,
    record: &Move,
) -> Result<Option<Revision>, Failure> {
    let Some(read) = &record.saved.first_read else {
        return Ok(None);
    };
    let mut changes = client.list_changes(&ALL_CHANGES).await?.value;
    changes.retain(|change| {
        change.revision.get() > read.revision_before && change.by.to_string() == read.author
    });
    let Some(first) = changes.iter().min_by_key(|change| change.revision) else {
        return Ok(None);
    };

    let mut before = Vec::new();
    let mut after = Vec::new();
    for difference in &first.differences {
        before.extend(difference.before.iter().map(|host| host.fields.clone()));
        after.extend(difference.after.iter().map(|host| host.fields.clone()));
    }
    let changed = &pairs_of_hosts(&before) ^ &pairs_of_hosts(&after);
    Ok((!changed.is_empty() && changed.is_subset(&read.free)).then_some(first.revision))
}
