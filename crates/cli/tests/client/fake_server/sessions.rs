//! Edit sessions of the fake server.

use super::{Behavior, Service, alice, invalid, refused};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::{
    Decision, EditToken, Outcome, Projection, RequestId, Retention, Revision, SessionError, Stamp,
    Timestamp,
};
use proto::convert::edit_token;
use proto::history::DiffSnapshotResponse;
use proto::session::session_service_server::SessionService;
use proto::{session, v1};
use std::time::Duration;
use tonic::{Code, Request, Response, Status};

/// The constant time of all sessions.
const NOW: Duration = Duration::ZERO;

pub(super) fn status(error: &SessionError) -> Status {
    let code = match error {
        SessionError::Conflicts { .. } => Code::Aborted,
        SessionError::Rejected(rejection) => return super::rejected(rejection),
        _ => Code::FailedPrecondition,
    };
    refused(code, error.reason(), error)
}

impl Service {
    /// The service as a call with this `edit_token` sees it.
    pub(super) fn within(&self, token: Option<&str>) -> Result<Self, Status> {
        let token = edit_token(token).map_err(|e| invalid(&e))?;
        if let Some(token) = &token {
            let mut sessions = self.0.sessions.lock().unwrap();
            let session = sessions.session(token, &alice(), NOW).map(drop);
            session.map_err(|e| status(&e))?;
        }
        Ok(Self(self.0.clone(), token))
    }

    /// The hosts that the current call sees.
    pub(super) fn records(&self) -> Result<Projection, Status> {
        let Some(token) = &self.1 else {
            return Ok(self.0.projection.lock().unwrap().clone());
        };
        let mut sessions = self.0.sessions.lock().unwrap();
        let session = sessions.session(token, &alice(), NOW);
        Ok(session.map_err(|e| status(&e))?.hosts())
    }

    pub(super) async fn open_session(
        &self,
        request: Request<v1::StartEditRequest>,
    ) -> Result<Response<v1::StartEditResponse>, Status> {
        let id = self.enter("StartEdit", &request).await?;
        let id = RequestId::parse(&id.unwrap()).unwrap();
        let at = Timestamp::from_millis(1_795_197_600_000);
        let hosts = self.0.projection.lock().unwrap().clone();
        let mut sessions = self.0.sessions.lock().unwrap();
        let token = sessions.start(&hosts, &alice(), &id, at, 42, NOW);
        let edit_token = token.map_err(|e| status(&e))?.to_string();
        let calls = self.0.calls.lock().unwrap();
        let openings = calls.iter().filter(|(call, _)| *call == "StartEdit");
        if *self.0.behavior.lock().unwrap() == Behavior::LosesTokens && openings.count() <= 2 {
            return Err(Status::unavailable("the line broke"));
        }
        Ok(Response::new(v1::StartEditResponse { edit_token }))
    }

    pub(super) async fn finish_session(
        &self,
        request: Request<v1::FinishEditRequest>,
    ) -> Result<Response<v1::FinishEditResponse>, Status> {
        let id = self.enter("FinishEdit", &request).await?;
        if *self.0.behavior.lock().unwrap() == Behavior::Overtaken {
            self.add_hosts_as("busy", 1);
        }
        let message = request.into_inner();
        let token: EditToken = message.edit_token.parse().map_err(|e| invalid(&e))?;
        let mut projection = self.0.projection.lock().unwrap();
        let next = Revision::new(projection.revision().get() + 1);
        let stamp = Stamp {
            at: Timestamp::from_millis(1_795_197_600_000 + next.get()),
            clock: None,
            by: alice(),
            from: None,
            request: RequestId::parse(&id.unwrap()).unwrap(),
            since: None,
            fingerprint: token.fingerprint(),
            seed: 0,
        };
        let mut sessions = self.0.sessions.lock().unwrap();
        let session = sessions.session(&token, &alice(), NOW).map(|s| &*s);
        let decided = hosts::finish(
            &projection,
            session,
            message.rebase,
            stamp,
            &Retention::default(),
        );
        let answer = match decided.map_err(|e| status(&e))? {
            Decision::Commit(change) => projection.apply(next, &change).unwrap().answer,
            Decision::Answered(answer) | Decision::Unchanged(answer) => answer,
        };
        sessions.finished(&token, &answer);
        let Outcome::Edited(counts) = answer.outcome else {
            panic!("{answer:?}");
        };
        if *self.0.behavior.lock().unwrap() == Behavior::UnsureOfSessions {
            return Err(super::unsure(answer.revision));
        }
        let message = v1::FinishEditResponse::of(counts, answer.revision);
        Ok(self.answer(message, answer.revision))
    }

    pub(super) async fn cancel_session(
        &self,
        request: Request<v1::CancelEditRequest>,
    ) -> Result<Response<v1::CancelEditResponse>, Status> {
        self.enter("CancelEdit", &request).await?;
        let token: EditToken = request.into_inner().edit_token.parse().unwrap();
        let mut sessions = self.0.sessions.lock().unwrap();
        let cancelled = sessions.cancel(&token, &alice(), NOW);
        cancelled.map_err(|e| status(&e))?;
        Ok(Response::new(v1::CancelEditResponse { success: true }))
    }

    fn open(&self) -> Vec<session::Session> {
        let open = self.0.sessions.lock().unwrap().open(NOW);
        open.iter().map(Into::into).collect()
    }
}

impl SessionService for Service {
    async fn get_session(
        &self,
        request: Request<session::GetSessionRequest>,
    ) -> Result<Response<session::GetSessionResponse>, Status> {
        self.enter("GetSession", &request).await?;
        self.within(Some(&request.into_inner().edit_token))?;
        let session = self.open().pop();
        Ok(Response::new(session::GetSessionResponse { session }))
    }

    type DiffSessionStream = BoxStream<'static, Result<DiffSnapshotResponse, Status>>;

    async fn diff_session(
        &self,
        request: Request<session::DiffSessionRequest>,
    ) -> Result<Response<Self::DiffSessionStream>, Status> {
        self.enter("DiffSession", &request).await?;
        let token: EditToken = request.into_inner().edit_token.parse().unwrap();
        let mut sessions = self.0.sessions.lock().unwrap();
        let session = sessions.session(&token, &alice(), NOW);
        let found = session.map_err(|e| status(&e))?.differences();
        let found: Vec<_> = found.iter().map(|one| Ok(one.into())).collect();
        Ok(Response::new(stream::iter(found).boxed()))
    }

    async fn list_sessions(
        &self,
        request: Request<session::ListSessionsRequest>,
    ) -> Result<Response<session::ListSessionsResponse>, Status> {
        self.enter("ListSessions", &request).await?;
        let sessions = self.open();
        Ok(Response::new(session::ListSessionsResponse { sessions }))
    }

    async fn break_session(
        &self,
        request: Request<session::BreakSessionRequest>,
    ) -> Result<Response<session::BreakSessionResponse>, Status> {
        self.enter("BreakSession", &request).await?;
        let id = request.into_inner().try_into().map_err(|e| invalid(&e))?;
        let mut sessions = self.0.sessions.lock().unwrap();
        let broken = sessions.break_off(id, &alice(), NOW);
        broken.map_err(|e| status(&e))?;
        Ok(Response::new(session::BreakSessionResponse {}))
    }
}
