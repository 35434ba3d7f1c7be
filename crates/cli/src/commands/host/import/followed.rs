//! Takes the followed names of an imported file over, before the report advises removing their entries (ADR 86).

use client::output::Output;
use client::{Client, Release, RequestKey};
use hosts::{RecordName, counted};
use hosts_formats::{Invalid, parse};
use migrate::Content;
use reports::failure::{Failure, reasons};
use std::collections::BTreeSet;

/// The names of a file from which a resolver can answer. An export or a spreadsheet has none: it gets no such advice.
pub(super) fn names_of(content: &Content) -> Result<BTreeSet<RecordName>, Failure> {
    if !content.is_converted() && content.hosts_file().is_none() {
        return Ok(BTreeSet::new());
    }
    let parsed = parse(content.format, &content.bytes, Invalid::Skip)
        .map_err(|cause| Failure::of(reasons::INVALID_FILE, cause))?;
    let hosts = parsed.rows.iter().map(|row| &row.host);
    let sets = hosts
        .chain(&content.records)
        .flat_map(|row| row.record_sets());
    Ok(sets.map(|set| set.name).collect())
}

/// Releases the followed rows with these names. That is never staged: a session does not outlast their entries.
pub(super) async fn take_over(
    names: &BTreeSet<RecordName>,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if names.is_empty() {
        return Ok(());
    }
    client.enter(None);
    let key = RequestKey::random()?;
    let released = client.release(Release::Names(names), &key).await;
    let released = released.map_err(|failure| {
        failure.hint(
            "the file is imported, but its names may still follow a resolver: keep its entries, and run the command again",
        )
    })?;
    if let Some(source) = released.value.iter().find_map(|row| row.followed_from()) {
        output.note(&format!(
            "note: the cluster has taken over {} from {source}, and follows its edits of them no longer",
            counted(released.value.len(), "name")
        ));
    }
    Ok(())
}
