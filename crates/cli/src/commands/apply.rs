//! Runs `apply`: plans in the client, which needs only reads, and commits the plan as one change.

use super::{request_id, wait};
use crate::args::apply::Apply;
use crate::output::{PlanReport, PlanState};
use client::choices::Wait;
use client::output::Output;
use client::{Client, Request, RequestKey, View};
use declared::limits::FILE_BYTES_MAX;
use declared::{Action, Conflict, ConflictCause, Declaration, Plan, Rehearsal, RehearsalError};
use hosts::limits::LISTED_MAX;
use hosts::{Host, Label, Revision, counted};
use hosts_formats::Place;
use proto::Reason;
use proto::convert::{CreateSnapshot, plan_to_wire};
use proto::v1::ApplyPlanRequest;
use reports::failure::{Exit, Failure, FileLine, FileLines, chain, reasons};
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

pub(super) async fn run(
    path: &Path,
    arguments: &Apply,
    client: &mut Client,
    output: &Output,
) -> Result<(), Failure> {
    let file = read(path)?;
    if client.session().is_some() {
        return Err(Failure::usage(
            "`apply` is one change by itself, and cannot be staged in an edit session",
        )
        .hint("finish or cancel the session first"));
    }
    let is_dry_run = arguments.dry_run || arguments.check;

    // If another writer changes one of the names meanwhile, the new plan must pass the same checks.
    let mut attempts = 1;
    let mut snapshot_id = None;
    loop {
        let planned = Planned::new(&file, arguments, client, output).await?;
        let result = if is_dry_run {
            planned.show(arguments, client, output).await
        } else {
            planned
                .apply(arguments, &mut snapshot_id, client, output)
                .await
        };
        match result {
            Err(failure) if failure.reason == Reason::Overtaken && attempts < ATTEMPTS_MAX => {
                attempts += 1;
            }
            result => return result,
        }
    }
}

fn read(path: &Path) -> Result<Declaration, Failure> {
    let is_stdin = path == Path::new("-");
    let name = if is_stdin {
        "standard input".into()
    } else {
        path.to_string_lossy()
    };
    let unreadable = |cause| Failure::usage(format!("cannot read {name}: {cause}"));
    let input: Box<dyn Read> = if is_stdin {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path).map_err(unreadable)?)
    };
    let mut bytes = Vec::new();
    let mut limited = input.take(FILE_BYTES_MAX as u64 + 1);
    limited.read_to_end(&mut bytes).map_err(unreadable)?;

    declared::parse(&bytes).map_err(|errors| {
        let lines = errors.into_iter().map(|error| (error.line, error.message));
        with_lines(
            Failure::of(reasons::INVALID_FILE, format!("{name} is not valid")),
            lines,
        )
    })
}

/// A plan that the rules accept.
struct Planned<'a> {
    file: &'a Declaration,
    plan: Plan,
    /// The revision that the file was compared with.
    revision: Revision,
    rehearsal: Rehearsal,
    /// The warnings that no node gives, for the dry run and the apply.
    warnings: Vec<String>,
}

impl<'a> Planned<'a> {
    async fn new(
        file: &'a Declaration,
        arguments: &Apply,
        client: &mut Client,
        output: &Output,
    ) -> Result<Self, Failure> {
        let _spinner = output.waiting("planning");
        let (rows, revision) = client.all_rows(View::default()).await?;
        let planned = if arguments.reorder {
            declared::plan_reordering(file, &rows)
        } else {
            declared::plan(file, &rows)
        };
        let plan = planned.map_err(of_conflicts)?;
        let mut warnings = plan_warnings(&plan, &rows);
        let rehearsal = declared::rehearse(&plan, rows).map_err(not_possible)?;
        if rehearsal.undo_needs_admin {
            let warning = "this change removes a health check, so going back needs the admin role, with `undo` or with the old file";
            warnings.push(warning.to_owned());
        }
        Ok(Self {
            file,
            plan,
            revision,
            rehearsal,
            warnings,
        })
    }

    async fn show(
        &self,
        arguments: &Apply,
        client: &mut Client,
        output: &Output,
    ) -> Result<(), Failure> {
        let mut warnings = self.warnings_of_nodes(client, output).await?;
        warnings.retain(|warning| !self.rehearsal.emptied_lists.contains(warning));
        warnings.extend_from_slice(&self.warnings);
        for emptied in &self.rehearsal.emptied_lists {
            warnings.push(format!("the apply needs --force, because {emptied}"));
        }
        if self.plan.needs_force() && !arguments.force {
            warnings.push(format!("the apply needs --force: {}", self.deletions()));
        }
        if !self.rehearsal.can_be_undone {
            warnings.push(
                "the change is too large for `undo`, so the apply creates a snapshot first"
                    .to_owned(),
            );
        }
        let revision = self.revision.get();
        output.report(&self.report(PlanState::DryRun { revision, warnings }))?;

        self.check_checksum(arguments)?;
        if arguments.check && !self.plan.steps.is_empty() {
            let rows = counted(self.plan.steps.len(), "row");
            return Err(Failure::of(
                reasons::DRIFT,
                format!("the cluster differs from the file in {rows}"),
            ));
        }
        Ok(())
    }

    /// The warnings that the apply would get.
    async fn warnings_of_nodes(
        &self,
        client: &mut Client,
        output: &Output,
    ) -> Result<Vec<String>, Failure> {
        if self.plan.steps.is_empty() {
            return Ok(Vec::new());
        }
        let _spinner = output.waiting("checking the plan");
        client.preview_plan(&self.parts()).await
    }

    fn parts(&self) -> Vec<ApplyPlanRequest> {
        plan_to_wire(self.plan.writes().into_iter(), self.revision)
    }

    /// All attempts of a run share the snapshot in `snapshot_id`.
    async fn apply(
        &self,
        arguments: &Apply,
        snapshot_id: &mut Option<String>,
        client: &mut Client,
        output: &Output,
    ) -> Result<(), Failure> {
        self.check_checksum(arguments)?;
        if self.plan.needs_force() && !arguments.force {
            return Err(Failure::of(reasons::DELETES_MANY, self.deletions()));
        }
        if !self.rehearsal.emptied_lists.is_empty() && !arguments.force {
            let message = format!(
                "with this file, {}",
                self.rehearsal.emptied_lists.join("; ")
            );
            return Err(Failure::of(reasons::LAST_ADDRESS, message)
                .hint("nothing was changed; see `router-hosts failover show`, or use --force"));
        }
        // The history and the log show the request id, and call the change itself only an edit.
        let id = format!("apply-{}-{}", self.file.owner, request_id(None)?);
        let key = RequestKey::new(id.parse().expect("an owner fits into a request id"), None);
        let request = wait::request_with(key, arguments.waits)?;

        // Without a difference, `--wait` still waits for the revision that equals the file.
        let mut revision = Some(self.revision);
        let has_steps = !self.plan.steps.is_empty();
        if has_steps {
            let _spinner = output.waiting("applying");
            if !self.rehearsal.can_be_undone && snapshot_id.is_none() {
                *snapshot_id = Some(self.snapshot(&request.key, client).await?);
            }
            revision = client
                .apply_plan(&self.parts(), &request.key)
                .await
                .map_err(with_retry_hint)?;
        }
        let mut done = client
            .finish(&request.comparing(has_steps), revision)
            .await?;
        done.warnings.extend_from_slice(&self.warnings);
        done.report
            .failover_warnings
            .extend_from_slice(&self.warnings);
        output.committed(done.map(|commit| {
            self.report(PlanState::Applied {
                commit,
                snapshot_id: snapshot_id.clone(),
            })
        }))
    }

    /// An empty plan passes, so that a job can be repeated after its apply.
    fn check_checksum(&self, arguments: &Apply) -> Result<(), Failure> {
        let Some(expected) = &arguments.checksum else {
            return Ok(());
        };
        if self.plan.steps.is_empty() || self.plan.checksum() == *expected {
            return Ok(());
        }
        let message = format!(
            "the plan does not have the checksum {expected}: the file or one of its names has changed"
        );
        Err(Failure::of(reasons::PLAN_CHANGED, message))
    }

    async fn snapshot(&self, key: &RequestKey, client: &mut Client) -> Result<String, Failure> {
        let name = Label::parse("name", &format!("before apply {}", self.file.owner));
        let snapshot = CreateSnapshot {
            name: Some(name.expect("an owner fits into a label")),
            trigger: Some(Label::before_apply()),
        };
        let request = Request::new(key.part("snapshot")?, Wait::Committed);
        let created = client.create_snapshot(&snapshot, &request).await;
        Ok(created.map_err(with_retry_hint)?.report.snapshot_id)
    }

    fn deletions(&self) -> String {
        format!(
            "the plan deletes {}, and the owner `{}` has {}",
            counted(self.plan.count(Action::Delete), "row"),
            self.file.owner,
            self.plan.owned
        )
    }

    fn report(&self, state: PlanState) -> PlanReport<'_> {
        let needs_force = self.plan.needs_force() || !self.rehearsal.emptied_lists.is_empty();
        let denied = self.rehearsal.denied_to_editor.as_ref();
        PlanReport::new(&self.file.owner, &self.plan, needs_force, denied, state)
    }
}

fn plan_warnings(plan: &Plan, rows: &[Host]) -> Vec<String> {
    let mut warnings = Vec::new();
    for host in plan.ended_drains() {
        warnings.push(format!(
            "the drain of {} ends for {}, because the file declares it without a failover",
            host.data, host.hostname
        ));
    }
    for (host, moved) in plan.left_behind(rows).into_iter().take(LISTED_MAX) {
        warnings.push(format!(
            "{} keeps the address {}, which {moved} leaves: to move both, declare it as an alias of {moved}",
            host.hostname, host.data
        ));
    }
    for name in plan.reverse_names.differing.iter().take(LISTED_MAX) {
        let other_way = if name.can_be_reordered {
            "to change it, apply the file again with --reorder"
        } else {
            "a failover name with `stay` cannot be reordered"
        };
        warnings.push(format!(
            "the reverse name of {} is {answered}, although {first} is first in the file: to keep it, move {answered} \
             above {first}; {other_way}",
            name.address,
            answered = name.answered,
            first = name.first_in_file
        ));
    }
    warnings
}

/// A plan needs no request id: a second run finds nothing to do.
pub(super) fn with_retry_hint(failure: Failure) -> Failure {
    if failure.exit == Exit::OutcomeUnknown {
        return failure.hint("run the same command again: it changes only what still differs");
    }
    failure
}

fn of_conflicts(conflicts: Vec<Conflict>) -> Failure {
    let has_other_owner = conflicts
        .iter()
        .any(|conflict| matches!(conflict.cause, ConflictCause::Owner(_)));
    let failure = if has_other_owner {
        let names = counted(conflicts.len(), "name");
        Failure::of(
            reasons::OTHER_OWNER,
            format!("the file declares {names} of another owner"),
        )
    } else {
        let message = "the apply would delete aliases or reservations that the file neither owns nor declares";
        Failure::of(reasons::OTHER_OWNER, message).hint(
            "nothing was changed; declare them in the file with `aliases` and `mac`, or remove them with \
             `router-hosts host update NAME@IP --remove-alias ALIAS` or `--clear-mac`",
        )
    };
    let lines = conflicts
        .into_iter()
        .map(|Conflict { line, name, cause }| match cause {
            ConflictCause::Owner(tag) => (line, format!("{name} has the tag `{tag}`")),
            ConflictCause::Undeclared {
                address,
                aliases,
                mac,
            } => {
                let mut parts =
                    Vec::from_iter(aliases.iter().map(|alias| format!("the alias {alias}")));
                parts.extend(mac.map(|mac| format!("the MAC address {mac}")));
                (line, format!("{name}@{address} has {}", parts.join(", ")))
            }
        });
    with_lines(failure, lines)
}

fn not_possible(error: RehearsalError) -> Failure {
    let message = format!("the file cannot be applied: {}", chain(&error));
    match error {
        RehearsalError::Rows(_) => Failure::of(reasons::MALFORMED_ANSWER, message),
        RehearsalError::Rejected(rejection) => Failure {
            reason: rejection.reason().into(),
            ..Failure::of(reasons::DRIFT, message)
                .hint("nothing was changed; correct the file, or the host or record that it conflicts with")
        },
    }
}

fn with_lines(failure: Failure, lines: impl ExactSizeIterator<Item = (u32, String)>) -> Failure {
    let total = lines.len();
    let at = |(line, message)| FileLine::at(Place::line(line), failure.reason.as_str(), message);
    let shown = lines.take(LISTED_MAX).map(at).collect();
    failure.lines(FileLines { shown, total })
}

/// Plans of one run. More conflicts than this mean that another writer keeps changing the same names.
pub(super) const ATTEMPTS_MAX: u32 = 5;
