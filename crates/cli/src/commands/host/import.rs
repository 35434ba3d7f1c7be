//! Runs `import`, `host import` and `record import`: checks a file locally, then imports it as one change.
//!
//! If lines are invalid and not skipped, the command lists them and sends nothing.
//!
//! The command recognises the format, converts the files of other programs with the crate `migrate`, and checks the
//! result with the parser that the nodes use.

mod exact;
mod followed;
mod hosts_file;
mod input;
pub(in crate::commands) mod merge;
mod saved_file;
mod unserved;

use super::all_hosts;
use crate::args::host::Import as Arguments;
use crate::commands::prompt::{Confirmation, Decision, confirm_loss};
use crate::commands::{moving, request_id, wait};
use client::output::{Format, Output, shell_word, to_stderr};
use client::signals::Interrupt;
use client::{
    Answer, Client, Import, ImportFile, ImportRun, Prerequisites, RequestKey, View, required,
};
use hosts::limits::{IMPORT_ROWS_MAX, TEXT_BYTES_MAX};
use hosts::memory::ImportRoom;
use hosts::trust::RouterKind;
use hosts::{Address, ConflictMode, Host, RecordCounts, WarningCode, counted};
use hosts_file::{note_on_names, note_on_old_lines};
use hosts_formats::FileFormat;
use identity::clock::{Clock as _, SystemClock};
use importers::{Content, Options, SheetOptions, Take};
use reports::difference_lines::SHOWN_MAX;
use reports::failure::{Failure, FileLines, reasons};
use reports::import::{Imported, Imports, not_imported};
use reports::table::notes_table;
use reports::{escape_controls, lines_table};

pub(in crate::commands) async fn run(
    arguments: Arguments,
    take: Take,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let Arguments {
        file: path,
        from,
        conflict,
        exact,
        delete_all,
        yes,
        invalid,
        dry_run,
        check,
        no_follow_symlinks,
        sheet,
        moves,
        change,
    } = arguments;
    moves.give_to(client);
    let sheet = SheetOptions::from(*sheet);
    if take == Take::Records && !sheet.is_empty() {
        let failure = Failure::usage("--domain and the column options apply only to hosts");
        return Err(failure.hint("import the CSV file with `router-hosts import`"));
    }
    let bytes = input::read(&path, no_follow_symlinks)?;
    let name = path.display().to_string();
    if bytes.starts_with(hosts::backup::MAGIC) {
        let failure = Failure::usage(format!(
            "{name} is a backup of a cluster, and no file of hosts"
        ));
        return Err(failure.hint(
            "restore it with `router-hosts init --restore FILE`, on a machine that is no node",
        ));
    }
    let refused = |error| not_imported(&name, &error);
    let invalid = invalid.into();
    // A larger file is none of another program.
    let original = if bytes.len() <= TEXT_BYTES_MAX {
        bytes.clone()
    } else {
        Vec::new()
    };
    let mut content = Content::read_with(
        &name,
        bytes,
        Options {
            from,
            invalid,
            take,
            now: SystemClock.now(),
        },
        &sheet,
        ImportRoom::UNLIMITED,
    )
    .map_err(|error| input::with_apply_hint(not_imported(&name, &error), &name, &original))?;
    let mode = match exact {
        true => ConflictMode::Exact,
        false => conflict.into(),
    };
    let original = content.is_converted().then_some(original);
    content = content.for_mode(mode).map_err(refused)?;
    // After an earlier attempt, a failure must say that the outcome is unknown.
    let mut prerequisites = match change.request_since {
        Some(_) => Prerequisites::default(),
        None => client.prerequisites().await?,
    };
    // Beside the rows of the cluster, the content lacks the aliases that it has already.
    let names = followed::names_of(&content)?;
    let existing = existing_for(&content, mode, prerequisites.view(), client).await?;
    if !existing.is_empty() {
        content = content.beside(&existing, mode).map_err(refused)?;
    }
    // With a quorum, the leader asks about the move.
    if prerequisites.is_paused() {
        moving::foresee(&mut prerequisites, client, |_| {
            followed::command_of(&content, mode)
        })
        .await?;
        client.confirm(prerequisites).await?;
    }
    let warnings = FileLines::from(&content.warnings);
    let skipped = FileLines::from(&content.summary.invalid);
    // The table of the report has these lines.
    if output.format() != Format::Table {
        note_lines("warnings", &warnings.folded(), notes_table, output);
        note_lines(
            "skipped lines that are not valid",
            &skipped,
            lines_table,
            output,
        );
    }
    let other = match take {
        Take::Hosts if content.summary.leaves_records => Some("wildcards or other records"),
        Take::Records if content.summary.hosts > 0 => Some("hosts"),
        _ => None,
    };
    let file = escape_controls(&shell_word(&name));
    // Only after a success: for a failure, standard error has only that.
    let note_other = || {
        if let Some(other) = other {
            output.note(&format!(
                "note: the file also has {other}; `router-hosts import {file}` imports these, too"
            ));
        }
    };
    let import = FileImport {
        name,
        skip_invalid: invalid == hosts_formats::Invalid::Skip,
        mode,
        content,
    };
    if dry_run || check {
        let report = import.try_out(delete_all, check, client, output).await?;
        let changed = report.changed();
        if check && changed > 0 {
            let message = format!(
                "an import of {} would change {}",
                import.name,
                counted(changed, "name")
            );
            return Err(Failure::of(reasons::WOULD_CHANGE, message));
        }
        if check && report.has_other_macs() {
            let message = format!(
                "the MAC addresses of the cluster differ from {}",
                import.name
            );
            return Err(Failure::of(reasons::WOULD_CHANGE, message).hint(
                "an import does not change that: correct the file, or the hosts that the warnings name, with `router-hosts host update`",
            ));
        }
        note_other();
        return Ok(());
    }
    let mut request = wait::request(&change, client)?;
    // `Strict` changes no host, and an earlier attempt may have imported the file.
    if !yes
        && import.content.has_ids
        && mode != ConflictMode::Strict
        && change.request_since.is_none()
    {
        import.confirm_outdated(client, output).await?;
    }
    let before = if exact {
        Some(exact::rows(client).await?)
    } else {
        None
    };
    let sent = import.send(delete_all, ImportRun::Change(&request.key), client, output);
    let answer = match sent.await {
        Err(failure) if deletes_all(&failure) => {
            import.confirm_deletion(client, output).await?;
            // The rejected request may be withdrawn, so this is a new one.
            request.key = RequestKey::new(request_id(None)?, None);
            let sent = import.send(true, ImportRun::Change(&request.key), client, output);
            sent.await
        }
        answer => answer,
    };
    let Answer { value, revision } = answer?;
    let mut done = client.finish(&request.comparing(true), revision).await?;
    output.warn_of(&done);
    let records = &import.content.records;
    let created = RecordCounts::from(value.summary.records.unwrap_or_default()).created;
    let is_staged = done.report.staged_in.is_some();
    if original.is_some() && !is_staged && records.len() > created as usize {
        let known = &mut done.report.resolver_warnings;
        let more = unserved::warnings(records, known, client).await;
        output.warn(more.iter().map(|warning| &warning.message));
        known.extend(more);
    }
    let report = import.report(value, Imports::Done(done.report));
    import.warn(&report, output);
    let mut report = report.with_warnings(&warnings);
    let deleted_rows = match before {
        Some(before) => exact::deleted_rows(before, &report, client, output).await,
        None => Vec::new(),
    };
    // A followed name exists already, so its line of a hosts file creates no host.
    let mut followed_note = None;
    if import.content.is_converted() || report.created < report.processed {
        followed_note = followed::note_on_entries(&names, client).await;
    }
    if let Some(original) = original
        && followed_note.is_none()
    {
        let nodes = match report.content.reservations.read {
            0 => Some(Vec::new()),
            _ => addresses_of_nodes(client, output).await,
        };
        let has_records = report.content.records.is_some_and(|count| count > 0);
        let copy_lacks_records = has_records && may_copy_lack_records(client).await;
        report = report.with_cleanup(
            &import.name,
            &import.content,
            &original,
            nodes.as_deref(),
            copy_lacks_records,
        );
    }
    output.report(&exact::ImportReport {
        imported: &report,
        deleted_rows,
        not_compared: Vec::new(),
    })?;
    note_other();
    if let Some(note) = followed_note {
        output.note(&note);
    } else if let Some(file) = import.content.hosts_file()
        && take != Take::Records
    {
        if output.format() == Format::Table
            && let Some(note) = note_on_names(file, report.processed)
        {
            output.note(&note);
        }
        if let Some(note) = note_on_old_lines(&path, file, report.obstacle_to_cleanup()) {
            output.note(&note);
        }
    }
    done.waited
}

/// Whether a router has a copy that is not known to get records, or the cluster does not tell.
async fn may_copy_lack_records(client: &mut Client) -> bool {
    let status = client.status_without_hashes().await;
    let is_copy = |kind: &str| RouterKind::parse(kind).is_some_and(RouterKind::is_copy);
    status.map_or(true, |status| {
        let mut copies = status.routers.iter().filter(|router| is_copy(&router.kind));
        copies.any(|router| router.copy.as_ref().is_none_or(|copy| !copy.takes_records))
    })
}

/// The addresses of the nodes' machines; `None` if they are unknown.
async fn addresses_of_nodes(client: &mut Client, output: &Output) -> Option<Vec<Address>> {
    let status = client.status_without_hashes().await;
    let status = status.inspect_err(|failure| {
        output.warn([format!(
            "cannot tell which reservations are those of nodes: {}",
            failure.message
        )]);
    });
    let mut all = Vec::new();
    for node in status.ok()?.nodes {
        let resolved = tokio::net::lookup_host(node.address).await.ok()?;
        all.extend(resolved.map(|address| Address::new(address.ip())));
    }
    Some(all)
}

/// The hosts and records that decide what the names, aliases and reverse names of a file become, and which fields its records keep.
async fn existing_for(
    content: &Content,
    mode: ConflictMode,
    view: View,
    client: &mut Client,
) -> Result<Vec<Host>, Failure> {
    let mut existing = Vec::new();
    if content.needs_records(mode) {
        existing = client.all_records(view).await?;
    }
    if content.needs_hosts(mode) {
        existing.extend(all_hosts(None, view, client).await?);
    }
    Ok(existing)
}

/// A checked file, and how to import it.
struct FileImport {
    /// The path, for messages.
    name: String,
    content: Content,
    mode: ConflictMode,
    skip_invalid: bool,
}

impl FileImport {
    /// Prints the warnings of the node.
    fn warn(&self, report: &Imported, output: &Output) {
        // A report in CSV has only numbers.
        if output.format() == Format::Csv && self.content.format == FileFormat::Csv {
            if let Some(sheet) = &report.content.sheet {
                output.note(sheet.text().trim_end());
            }
            let omitted = FileLines::from(&self.content.summary.omitted);
            note_lines("rows that are left out", &omitted, notes_table, output);
        }
        if output.format() != Format::Table {
            note_lines("warnings", &report.warnings().folded(), notes_table, output);
        }
    }

    /// Sends the file with a progress bar. Lines in the answer are those of the original file.
    async fn send(
        &self,
        delete_all: bool,
        send: ImportRun<'_>,
        client: &mut Client,
        output: &Output,
    ) -> Result<Answer<Import>, Failure> {
        let bytes = self.content.bytes.clone();
        let size = u64::try_from(bytes.len()).unwrap_or(u64::MAX);
        let file = ImportFile {
            records: self.content.record_import(self.mode),
            bytes,
            format: self.content.format,
            mode: self.content.sent_mode(self.mode),
            skip_invalid: self.skip_invalid,
            delete_all,
            unchanged_since: None,
        };
        let bar = output.progress(size);
        bar.set_message("sending");
        let shown = bar.clone();
        let sent = move |sent| {
            shown.set_position(sent);
            shown.set_message(if sent == size { "waiting" } else { "sending" });
        };
        let answer = client.import_hosts(file, send, sent).await;
        bar.finish_and_clear();
        answer.map_err(|failure| Failure {
            lines: failure.lines.in_original(&self.content),
            ..failure
        })
    }

    /// Reports the changes that the import would make, and returns that report.
    async fn try_out(
        &self,
        delete_all: bool,
        is_check: bool,
        client: &mut Client,
        output: &Output,
    ) -> Result<Imported, Failure> {
        let changes_max = match output.format() {
            Format::Json => IMPORT_ROWS_MAX,
            Format::Table | Format::Csv => SHOWN_MAX,
        };
        let send = ImportRun::DryRun { changes_max };
        let tried = match self.send(delete_all, send, client, output).await {
            Err(failure) if deletes_all(&failure) => {
                output.note(&format!(
                    "warning: --delete-all is needed: {}",
                    failure.message
                ));
                self.send(true, send, client, output).await
            }
            tried => tried,
        };
        let Answer { value, revision } = tried?;
        let revision = required(revision)?.get();
        let failover_warnings = client.take_warnings();
        output.warn(&failover_warnings);
        let mut report = self.report(
            value,
            Imports::DryRun {
                revision,
                failover_warnings,
            },
        );
        self.warn(&report, output);
        if !self.mode.is_exact()
            && self.mode != ConflictMode::Move
            && (report.warnings.iter()).any(|it| it.warning_code() == WarningCode::SecondAddress)
        {
            output.note(
                "note: if a device has a new address, `--conflict move` changes its host instead",
            );
        }
        if report.changes.is_none() {
            output.note("the node is too old to list the changes");
        }
        if output.format() != Format::Json
            && let Some(changes) = report.changes.take()
            && !output.is_quiet()
        {
            to_stderr(&changes.lines(report.changed(), output.colors_errors()));
        }
        let report = report.with_warnings(&FileLines::from(&self.content.warnings));
        let not_compared = if is_check && self.mode.is_exact() {
            exact::not_compared(&self.content)
        } else {
            Vec::new()
        };
        output.report(&exact::ImportReport {
            imported: &report,
            deleted_rows: Vec::new(),
            not_compared,
        })?;
        Ok(report)
    }

    /// Shows the rows that would undo changes after their export, and asks whether to import the file.
    ///
    /// # Errors
    /// The import would fail, there is no terminal, or the user does not agree.
    async fn confirm_outdated(&self, client: &mut Client, output: &Output) -> Result<(), Failure> {
        let tried = self.send(true, ImportRun::DryRun { changes_max: 0 }, client, output);
        let mut shown = tried.await?.value.summary.warnings;
        shown.retain(|line| WarningCode::from(line.reason.as_str()) == WarningCode::OutdatedRow);
        if shown.is_empty() {
            return Ok(());
        }
        let lines = FileLines::from_wire(shown, 0).in_original(&self.content);
        let has_terminal = Confirmation::given().has_terminal();
        if has_terminal {
            note_lines("outdated rows", &lines, notes_table, output);
        }
        let loss = "The file undoes changes that were made after its export.";
        let confirmed = confirm_loss(loss, "Import it?").await;
        confirmed.map_err(|failure| {
            if has_terminal {
                failure
            } else {
                Failure { lines, ..failure }
            }
        })
    }

    /// Shows the hosts that the import would delete, which are all, and asks whether to delete them.
    ///
    /// # Errors
    /// There is no terminal, or the user does not agree.
    async fn confirm_deletion(&self, client: &mut Client, output: &Output) -> Result<(), Failure> {
        let changes_max = SHOWN_MAX;
        let tried = self.send(true, ImportRun::DryRun { changes_max }, client, output);
        let report = self.report(
            tried.await?.value,
            Imports::DryRun {
                revision: 0,
                failover_warnings: client.take_warnings(),
            },
        );
        let hosts = usize::try_from(report.deleted).unwrap_or(0);
        let noun = if report.are_records { "record" } else { "host" };
        let confirmation = Confirmation::given();
        confirmation.can_ask_to_delete_all(&self.name, hosts, noun)?;
        if let Some(changes) = &report.changes {
            to_stderr(&changes.lines(report.changed(), output.colors_errors()));
        }
        let mut interrupt = Interrupt::watch();
        match confirmation
            .ask_to_delete_all(hosts, noun, &mut interrupt)
            .await?
        {
            Decision::Commit => Ok(()),
            Decision::Edit | Decision::Cancel => {
                Err(Failure::of(reasons::DECLINED, "not committed"))
            }
        }
    }

    fn report(&self, Import { summary, changes }: Import, at: Imports) -> Imported {
        Imported::new(summary, changes, &self.content, at)
    }
}

/// Whether the leader rejected an exact import because it would delete all hosts.
fn deletes_all(failure: &Failure) -> bool {
    failure.reason == reasons::DELETES_ALL.reason()
}

/// Lists lines on standard error, if there are any.
fn note_lines(heading: &str, lines: &FileLines, table: fn(&FileLines) -> String, output: &Output) {
    if lines.total > 0 {
        output.note_names(&format!("{heading}:\n{}", table(lines).trim_end()));
    }
}
