//! Runs `import --base`: plans a three-way merge in the client, and commits it as one change.

use super::input;
use super::saved_file::SavedFile;
use crate::args::host::Import;
use crate::commands::apply::{ATTEMPTS_MAX, with_retry_hint};
use crate::commands::{moving, wait};
use crate::output::{MergeReport, PlanState};
use client::Client;
use client::output::Output;
use declared::ExportedRow;
use hosts::{Command, ConflictMode};
use hosts_formats::{FileFormat, Invalid, parse};
use importers::{Content, ImportFormat, Options, Take};
use proto::Reason;
use proto::convert::plan_to_wire;
use reports::failure::{Failure, chain, reasons};
use reports::import::not_imported;
use std::path::Path;

pub(in crate::commands) async fn run(
    arguments: &Import,
    base: &Path,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    if client.session().is_some() {
        let message = "a merge is one change by itself, and cannot be staged in an edit session";
        return Err(Failure::usage(message).hint("finish or cancel the session first"));
    }
    arguments.moves.give_to(client);
    let saved_file = SavedFile::at(&arguments.file);
    let path = saved_file
        .as_ref()
        .map_or(arguments.file.as_path(), SavedFile::present_path);
    let saved = read(path, arguments.no_follow_symlinks)?;
    let base = read(base, arguments.no_follow_symlinks)?;

    let mut attempts = 1;
    loop {
        match merge_once(&base, &saved, arguments, client, output).await {
            Err(failure) if failure.reason == Reason::Overtaken && attempts < ATTEMPTS_MAX => {
                attempts += 1
            }
            result => break result?,
        }
    }
    match saved_file {
        Some(file) if !arguments.dry_run => file.mark_as_merged(output),
        _ => Ok(()),
    }
}

/// Plans the merge for the present rows, commits it unless it is a dry run, and prints it.
async fn merge_once(
    base: &[ExportedRow],
    saved: &[ExportedRow],
    arguments: &Import,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let request = wait::request(&arguments.change, client)?;
    let mut prerequisites = client.prerequisites().await?;
    let (rows, planned_at) = client.all_rows(prerequisites.view()).await?;
    let merge = declared::merge(base, saved, &rows)
        .map_err(|error| Failure::of(reasons::MALFORMED_ANSWER, chain(&error)))?;
    let has_steps = !merge.plan.steps.is_empty();
    let parts = plan_to_wire(merge.plan.writes().into_iter(), planned_at);

    if arguments.dry_run {
        let mut warnings = Vec::new();
        if has_steps {
            warnings = client.preview_plan(&parts).await?;
        }
        output.warn(&warnings);
        let revision = planned_at.get();
        return output.report(&MergeReport::new(
            &merge,
            PlanState::DryRun { revision, warnings },
        ));
    }

    // With a quorum, the leader asks about the move.
    if prerequisites.is_paused() {
        let edits = Command::Edits(merge.plan.edits());
        moving::foresee(&mut prerequisites, client, |_| Some(edits)).await?;
        client.confirm(prerequisites).await?;
    }
    let mut revision = Some(planned_at);
    if has_steps {
        revision = client
            .apply_plan(&parts, &request.key)
            .await
            .map_err(with_retry_hint)?;
    }
    let done = client
        .finish(&request.comparing(has_steps), revision)
        .await?;
    output.committed(done.map(|commit| {
        MergeReport::new(
            &merge,
            PlanState::Applied {
                commit,
                snapshot_id: None,
            },
        )
    }))
}

/// Reads a complete export. Another file would seem to have deleted the rows and fields that it cannot have.
fn read(path: &Path, no_follow_symlinks: bool) -> Result<Vec<ExportedRow>, Failure> {
    let name = path.display().to_string();
    let incomplete = || {
        Failure::of(
            reasons::INVALID_FILE,
            format!("{name} is no complete export"),
        )
        .hint("use files that a node has saved, or that `router-hosts export` has written")
    };
    let options = Options {
        from: Some(ImportFormat::File(FileFormat::Json)),
        take: Take::All,
        ..Options::default()
    };
    let bytes = input::read(path, no_follow_symlinks)?;
    let content =
        Content::read(&name, bytes, options).map_err(|error| not_imported(&name, &error))?;
    let records = content
        .record_import(ConflictMode::Exact)
        .ok_or_else(incomplete)?;
    let hosts = parse(content.format, &content.bytes, Invalid::Reject)
        .map_err(|cause| Failure::of(reasons::INVALID_FILE, cause))?;
    if hosts.rows.iter().any(|row| row.id.is_none()) {
        return Err(incomplete());
    }

    let hosts = hosts.rows.into_iter().map(|row| (row.id, row.host));
    let records = records.rows.into_iter().map(|fields| (None, fields));
    Ok(hosts
        .chain(records)
        .map(|(id, fields)| ExportedRow { id, fields })
        .collect())
}
