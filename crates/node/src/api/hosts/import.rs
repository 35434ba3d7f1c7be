//! Imports: a file in chunks becomes one command. Errors name the lines of the file.

mod clashes;
mod errors;
mod macs;
mod partial;
mod plan;
mod receive;

use self::errors::{error_response, invalid_line, too_small, with_lines};
use self::receive::receive;
use super::HostsApi;
use crate::api::call::{Call, unexpected_outcome};
use crate::api::stream_limits::with_permit;
use crate::api::streaming::AnswerStream;
use crate::api::warnings::{AddOfFile, Begun, OfFile, Warnings};
use crate::api::{grpc_status, metadata};
use cluster::forward::WriteError;
use futures::{StreamExt as _, stream};
use hosts::limits::LISTED_MAX;
use hosts::memory::check_import;
use hosts::{
    Answer, Change, Command, Consequence, Decision, Difference, EditToken, Fingerprint, Holder,
    HostFields, ImportConflict, ImportCounts, ImportRow, ImportedFile, Outcome, Preview,
    Projection, Rejection, Reply, Revision, WarningCode, preview, sort,
};
use hosts_formats::{ConflictCode, ParseErrors, Place};
use node_config::limits;

use proto::convert::{Consistency, change_messages, import_line};
use proto::v1;
use raft_store::Applied;
use raft_store::blocking::{drop_on_thread, run_blocking};
use raft_store::record::MemberTooSmall;
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::Instant;
use tonic::{Code, Response, Status, Streaming};

/// A received and parsed import.
pub(super) struct ReceivedImport {
    command: Arc<Command>,
    /// The edit session that it is staged in.
    token: Option<EditToken>,
    /// Whether to return only the result that it would have.
    dry_run: bool,
    /// Whether a dry run also returns each changed host.
    list_changes: bool,
    /// The revision since which no host may have changed.
    unchanged_since: Option<Revision>,
    /// The position of each row in the file.
    places: Vec<Place>,
    /// The version of each row; empty if no row has an id.
    versions: Arc<[Revision]>,
    /// Invalid lines that are skipped.
    invalid: ParseErrors,
    /// Whether invalid lines are skipped, and so are those that clash.
    skips_invalid: bool,
    /// The lines that are skipped because they clash. They are not among the rows.
    clashes: Vec<v1::ImportLine>,
    /// The fingerprint of the import with these lines; `None` for that of the command.
    fingerprint: Option<Fingerprint>,
    /// The number of lines that only repeat earlier ones, and are not among the rows.
    repeated: usize,
    /// Whether the file is the output of `host list`.
    is_list: bool,
    /// See [`proto::convert::ImportOptions::lists_macs`].
    lists_macs: bool,
    /// The warning that its MAC addresses are left out.
    without_macs: Option<String>,
    /// The permit to run an import on this node, held until the response and all jobs of the import have finished.
    permit: Arc<OwnedSemaphorePermit>,
}

/// The result of a dry run.
struct DryRunResult {
    counts: ImportCounts,
    differences: Vec<Difference>,
    warnings: Warnings,
}

/// An import failed; nothing was changed, unless the status has another reason.
pub(super) struct ImportFailure {
    /// The invalid lines, if they are the reason.
    pub(super) lines: Option<Box<v1::ImportHostsResponse>>,
    /// The status of the call.
    pub(super) status: Status,
}

impl From<Status> for ImportFailure {
    fn from(status: Status) -> Self {
        let lines = None;
        Self { lines, status }
    }
}

impl HostsApi {
    /// Runs an import, and returns its summary.
    ///
    /// # Errors
    /// Nothing was changed, or the outcome is unknown.
    pub(super) async fn import(
        &self,
        mut call: Call,
        chunks: Streaming<v1::ImportHostsRequest>,
    ) -> Result<Response<AnswerStream<v1::ImportHostsResponse>>, ImportFailure> {
        let deadline = metadata::deadline(&call.metadata, limits::IMPORT_TIME);
        let mut import = receive(self, &call, chunks, deadline).await?;
        call.token = import.token;
        let room = self.check_room(&call, &import).await;
        if room.is_ok() {
            import = self.without_clashes(&call, import).await?;
        }
        let answered = match room {
            Err(status) => Err(status.into()),
            Ok(()) if import.dry_run => self.try_import(&call, &import).await,
            Ok(()) => self.run_import(&call, &import, deadline).await,
        };
        drop_on_thread(self.work, import);
        answered
    }

    /// Checks whether this node has the memory to decide the import, or to encode it for the leader.
    async fn check_room(&self, call: &Call, import: &ReceivedImport) -> Result<(), Status> {
        let Some(limit) = self.memory else {
            return Ok(());
        };
        let (hosts, command) = (self.hosts_here(call).await, Arc::clone(&import.command));
        let committed = self.reads.local().projection.len();
        let staged = call.token.map(|_| hosts.len().saturating_sub(committed));
        let check = move || check_import(&hosts, &command, staged, limit);
        let checked = run_blocking(self.work, check).await;
        checked.map_err(grpc_status::internal)?.map_err(|over| {
            let node = self.name.to_string();
            too_small(call, MemberTooSmall { node, over })
        })
    }

    /// Has an import applied, and returns its summary.
    async fn run_import(
        &self,
        call: &Call,
        import: &ReceivedImport,
        deadline: Instant,
    ) -> Result<Response<AnswerStream<v1::ImportHostsResponse>>, ImportFailure> {
        let seen = self.hosts_here(call).await;
        let mut write_request = self.write_request(call, import.with_condition())?;
        write_request.fingerprint = import.fingerprint;
        let written = self.submit(call, write_request, deadline).await;
        let answer = written.map_err(|error| import.refused(&error))?;
        let Outcome::Imported(counts) = &answer.outcome else {
            return Err(unexpected_outcome("an import").into());
        };
        let (begun, file) = (Begun { seen, deadline }, Some(import.of_file()));
        let mut warnings = self.warnings(call, begun, answer.revision, file).await;
        let summary = self.summary(call, import, counts, &mut warnings).await;
        let summary = stream::iter([Ok(summary)]).boxed();
        Ok(warnings.attach(self.respond_at(summary, answer.revision)))
    }

    /// The summary of an import, or of a dry run. It takes the warnings, except those about failover names.
    async fn summary(
        &self,
        call: &Call,
        import: &ReceivedImport,
        counts: &ImportCounts,
        warnings: &mut Warnings,
    ) -> v1::ImportHostsResponse {
        let total = import.invalid.total
            + warnings.found.total()
            + warnings.sites.len()
            + usize::from(import.without_macs.is_some());
        let shown = std::mem::take(&mut warnings.found.shown);
        let (command, permit) = (Arc::clone(&import.command), Arc::clone(&import.permit));
        let numbered = run_blocking(self.work, move || {
            let _permit = permit;
            with_rows(shown, &command)
        });
        let numbered = numbered.await.unwrap_or_default();
        let hosts = self.hosts_here(call).await;
        v1::ImportHostsResponse {
            warnings: import.warnings(std::mem::take(&mut warnings.sites), numbered),
            warnings_total: wire(total),
            ..import.summary(counts, &hosts)
        }
    }

    /// Returns the result that an import would have, on the state of a new linearizable read.
    async fn try_import(
        &self,
        call: &Call,
        import: &ReceivedImport,
    ) -> Result<Response<AnswerStream<v1::ImportHostsResponse>>, ImportFailure> {
        // A client that reads slowly must not keep others from importing: this permit replaces that of the import.
        let response_permit = match import.list_changes {
            true => Some(self.stream_permit(call).await?),
            false => None,
        };
        let (tried, view) = self.compute_import(call, import).await?;
        let DryRunResult {
            counts,
            differences,
            mut warnings,
        } = tried.map_err(|error| import.refused(&error))?;
        let summary = self.summary(call, import, &counts, &mut warnings).await;
        let changes = match import.list_changes {
            true => differences,
            false => Vec::new(),
        };
        let messages = change_messages(changes).chain([summary]);
        let messages = stream::iter(messages.map(Ok)).boxed();
        let answers = match response_permit {
            Some(permit) => with_permit(messages, permit),
            None => messages,
        };
        Ok(warnings.attach(self.respond(answers, &view)))
    }

    async fn compute_import(
        &self,
        call: &Call,
        import: &ReceivedImport,
    ) -> Result<(Result<DryRunResult, WriteError>, Arc<Applied>), Status> {
        let view = self.select_view(call, Consistency::Linearizable, None);
        let view = view.await?;
        let command = call.with_move(import.with_condition());
        let permit = Arc::clone(&import.permit);
        let decided = self.simulate(&view, call.by.clone(), command, Some(permit));
        let decision = match decided.await? {
            Err(error) => return Ok((Err(error), view)),
            Ok(decision) => decision,
        };
        let (Decision::Commit(Change {
            reply: Reply::Imported(counts),
            ..
        })
        | Decision::Unchanged(Answer {
            outcome: Outcome::Imported(counts),
            ..
        })) = &decision
        else {
            return Err(unexpected_outcome("an import"));
        };
        let counts = counts.clone();
        let (base, permit) = (Arc::clone(&view), Arc::clone(&import.permit));
        let previewed = run_blocking(self.work, move || {
            let _permit = permit;
            preview(&base.projection, &decision)
        });
        let tried = match previewed.await.map_err(grpc_status::internal)? {
            Err(rejection) => Err(WriteError::Rejected(rejection)),
            Ok(Preview { hosts, differences }) => {
                let warnings = self.trial_warnings(&view.projection, hosts, Some(import.of_file()));
                Ok(DryRunResult {
                    counts,
                    differences,
                    warnings: warnings.await,
                })
            }
        };
        Ok((tried, view))
    }
}

/// Gives each consequence the index of its row, among the hosts and then the records of an import; `None` if the file
/// lacks that row.
fn with_rows(found: Vec<Consequence>, import: &Command) -> Vec<(Option<usize>, Consequence)> {
    let key = |it: &Consequence| (it.row.data.clone(), it.row.hostname.clone());
    let mut indexes = sort::map(found.iter().map(|it| (key(it), None)));
    if let Command::ImportHosts { rows, records, .. } = import
        && !found.is_empty()
    {
        let records = records.iter().flat_map(|records| &records.rows);
        for (index, row) in rows.iter().map(|row| &row.host).chain(records).enumerate() {
            if let Some(first) = indexes.get_mut(&(row.data.clone(), row.hostname.clone())) {
                first.get_or_insert(index);
            }
        }
    }
    let numbered = |it| (indexes.get(&key(&it)).copied().flatten(), it);
    found.into_iter().map(numbered).collect()
}

impl ReceivedImport {
    /// The command that the leader decides.
    fn with_condition(&self) -> Arc<Command> {
        let import = Arc::clone(&self.command);
        match self.unchanged_since {
            Some(since) => Arc::new(Command::IfUnchanged { since, import }),
            None => import,
        }
    }

    /// Holds the permit until its work ends, also if the call is cancelled.
    fn of_file(&self) -> OfFile {
        let (command, permit) = (Arc::clone(&self.command), Arc::clone(&self.permit));
        let (versions, is_list) = (Arc::clone(&self.versions), self.is_list);
        let lists_macs = self.lists_macs;
        let add: AddOfFile = Box::new(move |before, after, found| {
            let _permit = permit;
            if let Command::ImportHosts {
                rows,
                mode,
                records,
                ..
            } = &*command
            {
                let file = ImportedFile {
                    before,
                    after,
                    rows,
                    versions: &versions,
                    is_list,
                };
                file.add_to(found);
                macs::add_unlisted(file, *mode, lists_macs, found);
                if !mode.is_exact() {
                    let records = records.as_ref().map_or(&[][..], |it| &it.rows);
                    partial::add_kept_records(file, records, found);
                    partial::add_lost_names(file, found);
                }
            }
        });
        let import = Arc::clone(&self.command);
        OfFile { import, add }
    }

    /// The summary without the warnings.
    fn summary(&self, counts: &ImportCounts, hosts: &Projection) -> v1::ImportHostsResponse {
        let left_out = counts.left_out.rows.iter().filter_map(|row| {
            let index = usize::try_from(*row).ok()?.checked_sub(1)?;
            let (place, row) = (self.places.get(index)?, self.rows().get(index)?);
            Some(import_line(*place, "LEFT_OUT", left_out(&row.host, hosts)))
        });
        let summary = v1::ImportHostsResponse::from(counts);
        let repeated = wire(self.repeated);
        let clashes = self.clashes.iter().cloned();
        v1::ImportHostsResponse {
            processed: summary.processed.saturating_add(repeated),
            skipped: summary.skipped.saturating_add(repeated),
            lines: clashes.chain(left_out).take(LISTED_MAX).collect(),
            lines_total: summary.lines_total.saturating_add(wire(self.clashes.len())),
            dry_run: self.dry_run,
            ..summary
        }
    }

    /// The first warnings: those about sites and records, then the others in the order of the file.
    fn warnings(
        &self,
        sites: Vec<String>,
        mut found: Vec<(Option<usize>, Consequence)>,
    ) -> Vec<v1::ImportLine> {
        sort::by_key(&mut found, |(index, _)| *index);
        let found = found.into_iter().map(|(index, it)| {
            let (name, kind) = (it.row.name(), it.row.data.kind());
            match index.and_then(|index| self.places.get(index)) {
                Some(place) => import_line(*place, it.reason.as_str(), it.message),
                None => import_line(
                    NO_LINE,
                    it.reason.as_str(),
                    format!("{name} {kind}: {}", it.message),
                ),
            }
        });
        let sites = sites
            .into_iter()
            .map(|it| import_line(NO_LINE, WarningCode::UnknownSite.as_str(), it));
        let macs = self
            .without_macs
            .clone()
            .map(|it| import_line(NO_LINE, WarningCode::MacLeftOut.as_str(), it));
        let invalid = self.invalid.shown.iter().map(invalid_line);
        let mut warnings: Vec<_> = sites.chain(macs).chain(invalid).chain(found).collect();
        // Clients keep the old entries of names that a resolver lacks, ask before an outdated row is imported, and take
        // a MAC that differs for drift, so other warnings must not displace these.
        let rank = |it: &v1::ImportLine| match WarningCode::from(it.reason.as_str()) {
            WarningCode::OutsideRouter | WarningCode::OutsideZones => 0,
            WarningCode::OutdatedRow => 1,
            WarningCode::MacLeftOut | WarningCode::MacKept => 2,
            WarningCode::UnknownTarget => 3,
            _ => 4,
        };
        sort::by_key(&mut warnings, |it| (rank(it), it.line));
        warnings.truncate(LISTED_MAX);
        sort::by_key(&mut warnings, |it| (it.line, it.record));
        warnings
    }

    /// Converts the error of the leader to errors in lines of the file.
    pub(super) fn refused(&self, error: &WriteError) -> ImportFailure {
        let WriteError::Rejected(rejection @ Rejection::ImportConflicts { shown, total }) = error
        else {
            return grpc_status::previewed_change_failed(error).into();
        };
        let summary = match total {
            1 => "1 line conflicts; nothing was imported".to_owned(),
            _ => format!("{total} lines conflict; nothing was imported"),
        };
        let lines = shown.iter().filter_map(|conflict| self.conflict(conflict));
        let mut response = error_response(&summary, lines.collect(), *total);
        response.processed = wire(self.rows().len());
        response.dry_run = self.dry_run;
        ImportFailure {
            status: grpc_status::refused(
                Code::AlreadyExists,
                rejection.reason().into(),
                with_lines(summary, &response.lines),
            ),
            lines: Some(Box::new(response)),
        }
    }

    fn conflict(&self, conflict: &ImportConflict) -> Option<v1::ImportLine> {
        let ImportConflict {
            row,
            address,
            name,
            held_by,
        } = conflict;
        let (reason, holder) = match held_by {
            Holder::Host(id) => (ConflictCode::Taken, format!("belongs to host {id}")),
            Holder::Row(row) => (
                ConflictCode::Repeated,
                format!("is already on {}", self.place(*row)?),
            ),
            Holder::HostWithId(id) => (ConflictCode::Taken, format!("has the id of host {id}")),
            Holder::RowWithId(row) => {
                let place = self.place(*row)?;
                (
                    ConflictCode::Repeated,
                    format!("has the same id as the host on {place}"),
                )
            }
        };
        let message = format!("{address} {name} {holder}");
        Some(import_line(self.place(*row)?, reason.as_str(), message))
    }

    /// The position of a row, which is counted from 1.
    fn place(&self, row: usize) -> Option<Place> {
        self.places.get(row.checked_sub(1)?).copied()
    }

    fn rows(&self) -> &[ImportRow] {
        match &*self.command {
            Command::ImportHosts { rows, .. } => rows,
            _ => &[],
        }
    }
}

fn left_out(host: &HostFields, hosts: &Projection) -> String {
    let owner = |name| hosts.host(hosts.owner(host.address()?, name)?);
    let macs = match (host.mac, host.names().find_map(owner).map(|it| it.mac)) {
        (Some(new), Some(Some(old))) if new != old => format!(": the MAC {old}, not {new}"),
        (Some(new), Some(None)) => format!(": no MAC, not {new}"),
        _ => String::new(),
    };
    let HostFields {
        data: address,
        hostname,
        aliases,
        ..
    } = host;
    let aliases = match aliases.len() {
        0 => String::new(),
        1 => " with 1 alias".to_owned(),
        n => format!(" with {n} aliases"),
    };
    format!(
        "{address} {hostname}{aliases} is left out: a host with this address and name exists and has other values{macs}"
    )
}

fn wire(count: usize) -> i32 {
    i32::try_from(count).unwrap_or(i32::MAX)
}

/// The place of a warning about a site, a record or a deleted host.
const NO_LINE: Place = Place::line(0);
