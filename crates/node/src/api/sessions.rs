//! Calls about edit sessions.
//!
//! They run on the leader: [`super::leader_proxy`] forwards them.

use super::auth::{Permission, caller};
use super::hosts::{HostsApi, parsed, unexpected_outcome};
use super::stream_limits::with_permit;
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use crate::limits;
use cluster::forward::{FirstAttempt, WriteError};
use cluster::leader::{ProposeError, Submission, WriteOperation};
use futures::{StreamExt as _, stream};
use hosts::{
    Actor, Decision, EditToken, Outcome, Projection, Retention, Revision, Session, SessionId,
    SessionState, Stamp, finish,
};
use proto::convert::{InvalidMessage, edit_token};
use proto::history::DiffSnapshotResponse;
use proto::session::session_service_server::SessionService;
use proto::session::{
    BreakSessionRequest, BreakSessionResponse, DiffSessionRequest, GetSessionRequest,
    GetSessionResponse, ListSessionsRequest, ListSessionsResponse,
};
use proto::v1;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::record::{self, ChangeTooLong};
use std::sync::Arc;
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct SessionApi(pub HostsApi);

impl HostsApi {
    /// Opens a session on the current hosts.
    pub(super) async fn open_session(
        &self,
        metadata: &MetadataMap,
        by: Actor,
    ) -> Result<Response<v1::StartEditResponse>, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let request = metadata::request_id(metadata, &*self.clock)?;
        let view = self.reads.linearizable(deadline).await;
        let view = view.map_err(|error| grpc_status::read_failed(&error))?;
        let (at, secret) = (self.clock.now(), self.clock.seed());
        let hosts = Arc::clone(&view.projection);
        let started = self.edits.start(hosts, by, request, at, secret, deadline);
        let token = started.await.map_err(|error| self.refused(error))?;
        let message = v1::StartEditResponse {
            edit_token: token.to_string(),
        };
        Ok(self.respond(message, &view))
    }

    /// Commits the staged changes as one change.
    pub(super) async fn finish_session(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        message: v1::FinishEditRequest,
    ) -> Result<Response<v1::FinishEditResponse>, Status> {
        let since = self.since(metadata)?;
        let (FirstAttempt::New(begun) | FirstAttempt::Known(begun)) = since;
        let token = required(&message.edit_token)?;
        let submission = Submission {
            order: WriteOperation::FinishEdit {
                token,
                rebase: message.rebase,
            },
            by,
            from: metadata::caller_address(metadata),
            request: metadata::request_id(metadata, &*self.clock)?,
            since: Some(begun),
            fingerprint: None,
            deadline: metadata::deadline(metadata, limits::CALL_TIME),
        };
        let finished = self.router.finish(submission, &token, since).await;
        let answer = finished.map_err(|error| grpc_status::write_failed(&error))?;
        let Outcome::Edited(counts) = answer.outcome else {
            return Err(unexpected_outcome("the end of an edit session"));
        };
        let message = v1::FinishEditResponse::of(counts, answer.revision);
        Ok(self.respond_at(message, answer.revision))
    }

    /// Discards a session and its staged changes.
    pub(super) async fn cancel_session(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        message: v1::CancelEditRequest,
    ) -> Result<Response<v1::CancelEditResponse>, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let token = required(&message.edit_token)?;
        let cancelled = self.edits.cancel(token, by, deadline).await;
        cancelled.map_err(|error| self.refused(error))?;
        let message = v1::CancelEditResponse { success: true };
        Ok(self.respond(message, &self.reads.local()))
    }

    /// A view of the hosts of a session.
    pub(super) async fn view_of_session(
        &self,
        metadata: &MetadataMap,
        by: &Actor,
        token: EditToken,
    ) -> Result<Arc<Applied>, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let session = self.edits.session(token, by.clone(), deadline).await;
        let session = session.map_err(|error| self.refused(error))?;
        Ok(self.reads.local().with_projection(session.hosts()))
    }

    /// The public state of a session, for its owner.
    pub(super) async fn session_state(
        &self,
        metadata: &MetadataMap,
        by: &Actor,
        token: EditToken,
    ) -> Result<SessionState, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let state = self.edits.state(token, by.clone(), deadline).await;
        state.map_err(|error| self.refused(error))
    }

    /// Converts an error of the leader to a status.
    fn refused(&self, error: ProposeError) -> Status {
        grpc_status::write_failed(&self.router.not_here(error, Revision::default()))
    }
}

#[tonic::async_trait]
impl SessionService for SessionApi {
    type DiffSessionStream = AnswerStream<DiffSnapshotResponse>;

    async fn get_session(
        &self,
        request: Request<GetSessionRequest>,
    ) -> Result<Response<GetSessionResponse>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let token = required(&message.edit_token)?;
        let state = api.session_state(&metadata, &by, token).await?;
        Ok(Response::new(GetSessionResponse {
            session: Some((&state).into()),
        }))
    }

    async fn diff_session(
        &self,
        request: Request<DiffSessionRequest>,
    ) -> Result<Response<AnswerStream<DiffSnapshotResponse>>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Write)?;
        let (metadata, _, message) = request.into_parts();
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let token = required(&message.edit_token)?;
        let permit = api
            .session_stream_permit(&metadata, &by, Some(token))
            .await?;
        let session = api.edits.session(token, by.clone(), deadline).await;
        let session = session.map_err(|error| api.refused(error))?;
        let live = api.reads.local();
        let view = live.with_projection(session.hosts());
        let stamp = api.stamp_of_trial(by, &live.projection);
        let found = run_blocking(api.work, move || {
            let checked = check_length(&live.projection, &session, stamp);
            checked.map(|()| session.differences())
        });
        let found = found.await.map_err(grpc_status::internal)?;
        let mut found =
            found.map_err(|error| grpc_status::write_failed(&WriteError::TooLong(error)))?;
        found.retain(|difference| message.records || !difference.is_record());
        // These are pointers into the session; the messages are created as the client reads them.
        let answers = stream::iter(found).map(|difference| Ok((&difference).into()));
        Ok(api.respond(with_permit(answers.boxed(), permit), &view))
    }

    async fn list_sessions(
        &self,
        request: Request<ListSessionsRequest>,
    ) -> Result<Response<ListSessionsResponse>, Status> {
        let Self(api) = self;
        caller(&request, Permission::Read)?;
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME);
        let open = api.edits.open(deadline).await;
        let open = open.map_err(|error| api.refused(error))?;
        Ok(Response::new(ListSessionsResponse {
            sessions: open.iter().map(Into::into).collect(),
        }))
    }

    async fn break_session(
        &self,
        request: Request<BreakSessionRequest>,
    ) -> Result<Response<BreakSessionResponse>, Status> {
        let Self(api) = self;
        let by = caller(&request, Permission::Manage)?;
        let (metadata, _, message) = request.into_parts();
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let id: SessionId = parsed(message.try_into())?;
        let broken = api.edits.break_off(id, by, deadline).await;
        broken.map_err(|error| api.refused(error))?;
        Ok(Response::new(BreakSessionResponse {}))
    }
}

/// Checks that the change which would finish `session` is not too long for the log. Conflicts are reported when the
/// session is finished.
fn check_length(live: &Projection, session: &Session, stamp: Stamp) -> Result<(), ChangeTooLong> {
    match finish(live, Ok(session), false, stamp, &Retention::default()) {
        Ok(Decision::Commit(change)) => record::check_length(&change),
        _ => Ok(()),
    }
}

/// Parses a required token.
fn required(text: &str) -> Result<EditToken, Status> {
    let missing = InvalidMessage::Missing {
        field: "edit_token",
    };
    parsed(edit_token(Some(text)).and_then(|token| token.ok_or(missing)))
}
