//! The followed names of an imported file. The report must not advise deleting their entries, which would delete them.

use client::Client;
use hosts::{Command, ConflictMode, ImportRow, RecordName};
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

/// The note for a file with some of these `names` that live in a resolver; `None` for any other file.
pub(super) async fn note_on_entries(
    names: &BTreeSet<RecordName>,
    client: &mut Client,
) -> Option<String> {
    if names.is_empty() {
        return None;
    }
    // A session does not outlast the entries, so only the committed rows count.
    client.enter(None);
    let rows = match client.followed_rows().await {
        Ok(rows) => rows.value,
        Err(failure) => {
            return Some(format!(
                "warning: cannot tell whether names of this file live in a resolver ({}): delete no entry yet, and import the file again",
                failure.message
            ));
        }
    };
    let row = rows
        .iter()
        .find(|row| row.record_sets().any(|set| names.contains(&set.name)))?;
    Some(format!(
        "note: {} lives in {}: keep the entries there, because deleting one deletes its name",
        row.name(),
        row.followed_from()?
    ))
}
