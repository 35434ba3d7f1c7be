//! The followed names of an imported file. They are taken over before the report advises removing their entries (ADR 86).

use client::output::Output;
use client::{Client, Release, RequestKey};
use hosts::{Command, ConflictMode, ImportRow, RecordName, counted};
use hosts_formats::{FileFormat, Invalid, parse};
use importers::{Content, Take};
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

/// The command that the leader makes of the file, to foresee which names it moves.
pub(super) fn command_of(content: &Content, mode: ConflictMode) -> Option<Command> {
    let records = content.record_import(mode);
    let mut rows = Vec::new();
    if content.take != Take::Records {
        let parsed = parse(content.format, &content.bytes, Invalid::Skip).ok()?;
        rows.extend(parsed.rows.into_iter().map(ImportRow::from));
    }
    let mode = match (content.format, content.sent_mode(mode)) {
        (FileFormat::Hosts, ConflictMode::Replace) => ConflictMode::ReplaceLine,
        (FileFormat::Hosts, ConflictMode::Exact) => ConflictMode::ExactLine,
        (_, mode) => mode,
    };
    Some(Command::ImportHosts {
        rows,
        mode,
        delete_all: true,
        records,
    })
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
