//! `ApplyPlan` and `PreviewPlan`: receive the edits of a plan within the limits of an import, and commit or try them as one change.

use super::errors::{too_many_imports, too_small};
use crate::api::call::{Call, CallResult, unexpected_outcome};
use crate::api::grpc_status;
use crate::api::hosts::HostsApi;
use dns::compare::{NAMES_MAX, forecast};
use hosts::limits::{CHANGE_BYTES_MAX, IMPORT_ROWS_MAX};
use hosts::{
    Actor, Command, Host, HostEdit, Lookup, Outcome, Preview, Revision, Role, WarningCode, preview,
};
use node_config::limits;
use proto::Reason;
use proto::convert::{Consistency, PlanEdits, planned_rows_to_wire};
use proto::v1;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};
use tonic::{Code, Status, Streaming};

impl HostsApi {
    /// Commits a plan, unless one of its names has changed since it was made.
    pub(in crate::api::hosts) async fn commit_plan(
        &self,
        call: Call,
        parts: Streaming<v1::ApplyPlanRequest>,
    ) -> CallResult<v1::FinishEditResponse> {
        let call = call.for_all_hosts();
        let deadline = call.deadline();
        let _permit = self.plan_permit(deadline).await?;
        let command = self.receive_plan(&call, parts, deadline).await?;

        let begun = self.begin(&call).await;
        let answer = self.write(&call, command).await?;
        let Outcome::Edited(counts) = answer.outcome else {
            return Err(unexpected_outcome("a plan"));
        };
        let mut warnings = self.warnings(&call, begun, answer.revision, None).await;
        warnings.found.remove_all(&WarningCode::OwnedName);
        let message = v1::FinishEditResponse::of(counts, answer.revision);
        Ok(warnings.attach(self.respond_at(message, answer.revision)))
    }

    /// Answers with the warnings that [`Self::commit_plan`] would give.
    pub(in crate::api::hosts) async fn try_plan(
        &self,
        call: Call,
        parts: Streaming<v1::ApplyPlanRequest>,
    ) -> CallResult<v1::PreviewPlanResponse> {
        let call = call.for_all_hosts();
        let deadline = call.deadline().min(Instant::now() + PREVIEW_RECEIVE_TIME);
        let permit = Arc::new(self.plan_permit(deadline).await?);
        let command = self.receive_plan(&call, parts, deadline).await?;
        let command = call.with_move(Arc::new(command));

        // The role that will apply the plan is unknown. This decision is never proposed.
        let admin = Actor {
            role: Role::Admin,
            ..call.by.clone()
        };
        let view = self
            .select_view(&call, Consistency::Linearizable, None)
            .await?;
        let decided = self.simulate(&view, admin, command, Some(Arc::clone(&permit)));
        let decision = decided
            .await?
            .map_err(|error| grpc_status::write_failed(&error))?;

        let before = Arc::clone(&view);
        let previewed = run_blocking(self.work, move || {
            preview(&before.projection, &decision).map(|result| {
                let changed = result
                    .differences
                    .iter()
                    .filter_map(|change| change.after.as_deref());
                let mut sample = forecast::sample(&result.hosts, &Vec::from_iter(changed));
                sample.extend(vanished(&result));
                (result.hosts, planned_rows_to_wire(&sample), permit)
            })
        });
        let (after, planned_rows, _permit) = previewed
            .await
            .map_err(grpc_status::internal)?
            .map_err(|rejection| grpc_status::rejected(&rejection))?;

        let mut warnings = self.trial_warnings(&view.projection, after, None).await;
        warnings.found.remove_all(&WarningCode::OwnedName);
        Ok(warnings.attach(self.respond(v1::PreviewPlanResponse { planned_rows }, &view)))
    }

    async fn plan_permit(&self, deadline: Instant) -> Result<OwnedSemaphorePermit, Status> {
        // The other half of the time is for receiving the plan.
        let half = deadline.saturating_duration_since(Instant::now()) / 2;
        timeout_at(deadline - half, Arc::clone(&self.imports).acquire_owned())
            .await
            .map_err(|_| too_many_imports(self.memory))?
            .map_err(grpc_status::internal)
    }

    async fn receive_plan(
        &self,
        call: &Call,
        mut parts: Streaming<v1::ApplyPlanRequest>,
        deadline: Instant,
    ) -> Result<Command, Status> {
        let incomplete = || {
            let message = "the last part of the plan has not arrived; nothing was changed";
            grpc_status::refused(Code::InvalidArgument, Reason::Truncated, message)
        };
        let mut room = self.import_room();
        let mut edits = PlanEdits::default();
        let mut rows = 0;
        let mut bytes = 0;
        loop {
            let until = deadline.min(Instant::now() + limits::IMPORT_SILENCE);
            let part = timeout_at(until, parts.message()).await;
            let part = part.map_err(|_| incomplete())??.ok_or_else(incomplete)?;

            for edit in part.edits {
                let edit = edits
                    .add(edit)
                    .map_err(|error| grpc_status::invalid(&error))?;
                rows += 1;
                bytes += edit.bytes();
                // The event of a row, and its place in the decision, take as much memory as the row.
                let left = match edit {
                    HostEdit::Add(fields)
                    | HostEdit::AddExpiring { host: fields, .. }
                    | HostEdit::Replace { fields, .. } => room
                        .after_row(fields)
                        .and_then(|left| left.after_row(fields)),
                    HostEdit::Update { .. } | HostEdit::Delete { .. } => room.after_rows(1),
                };
                room = left.ok_or_else(|| too_small(call, room.refusal(&self.name)))?;
            }
            if rows > IMPORT_ROWS_MAX || bytes > CHANGE_BYTES_MAX {
                return Err(grpc_status::too_large(format!(
                    "a plan may have at most {IMPORT_ROWS_MAX} edits and {CHANGE_BYTES_MAX} bytes; nothing was changed"
                )));
            }

            if let Some(revision) = part.planned_at {
                return Ok(Command::IfUnchanged {
                    since: Revision::new(revision),
                    import: Arc::new(Command::Edits(edits.into_edits())),
                });
            }
            yield_now().await;
        }
    }
}

/// The first deleted rows whose names have no answer any more, as disabled rows. A resolver may have entries for them.
fn vanished(result: &Preview) -> impl Iterator<Item = Host> {
    let deletions = result
        .differences
        .iter()
        .filter(|change| change.after.is_none());
    deletions
        .filter_map(|change| change.before.as_deref())
        .filter(|row| {
            matches!(
                result.hosts.lookup(row.hostname.as_str()),
                Lookup::Absent | Lookup::Empty
            )
        })
        .take(NAMES_MAX)
        .map(|row| {
            let mut row = row.clone();
            row.fields.enabled = false;
            row
        })
}

/// How long the preview of a viewer who sends slowly can keep an import waiting.
const PREVIEW_RECEIVE_TIME: Duration = Duration::from_secs(30);
