//! Calls about edit sessions, with the types of `hosts`.
//!
//! While a client has an edit session, it sends the session's token with every call about hosts: the node stages
//! changes in the session, and reads include them.

use super::hosts::{each, malformed, service, unreadable};
use crate::{Answer, CHANGE, Client, READ, RequestKey, STREAM, request, revision_of};
use hosts::{Difference, EditCounts, EditToken, SessionId, SessionState};
use proto::convert::difference_from_wire;
use proto::session::session_service_client::SessionServiceClient;
use proto::{session, v1};
use reports::failure::{Failure, reasons};
use tonic::transport::Channel;

impl Client {
    /// Uses this edit session for all further calls about hosts; `None`: no session.
    pub const fn enter(&mut self, session: Option<EditToken>) {
        self.session = session;
    }

    /// The edit session of calls about hosts.
    pub const fn session(&self) -> Option<EditToken> {
        self.session
    }

    /// The token of the session, for a message.
    pub(super) fn edit_token(&self) -> Option<String> {
        self.session.map(|token| token.to_string())
    }

    /// Opens an edit session. Calls use it only after [`enter`](Self::enter).
    pub async fn start_edit(&mut self, key: &RequestKey) -> Result<EditToken, Failure> {
        let limit = Some(self.limit(CHANGE));
        let call = async |channel, attempt| {
            let request = request(v1::StartEditRequest {}, Some(&key.id), attempt)?;
            service(channel).start_edit(request).await
        };
        let answer = self.change("open an edit session", key, limit, call);
        let v1::StartEditResponse { edit_token } = answer.await?.into_inner();
        let token = edit_token.parse();
        token.map_err(|_| malformed("the token of the edit session is not valid"))
    }

    /// Commits all staged changes of a session as one change, and closes it. With `rebase`, hosts that others have
    /// changed meanwhile are left out; without it, they are an error and the session stays open.
    pub async fn finish_edit(
        &mut self,
        session: EditToken,
        rebase: bool,
        key: &RequestKey,
    ) -> Result<Answer<EditCounts>, Failure> {
        let message = v1::FinishEditRequest {
            edit_token: session.to_string(),
            rebase,
        };
        // A session may change as many hosts as an import.
        let limit = Some(self.limit(STREAM));
        let call = async |channel, attempt| {
            let request = request(message.clone(), Some(&key.id), attempt)?;
            service(channel).finish_edit(request).await
        };
        let answer = self.change("finish the edit session", key, limit, call);
        let answer = answer.await?;
        let revision = revision_of(answer.metadata());
        let value = answer.into_inner().try_into();
        Ok(Answer {
            value: value.map_err(|fault| unreadable(&fault))?,
            revision,
        })
    }

    /// Closes the current session without committing its changes.
    pub async fn cancel_edit(&mut self) -> Result<(), Failure> {
        let edit_token = self.required_token()?;
        // Sent as a read: it changes no hosts, and repeating it has no further effect.
        let call = async |channel, attempt| {
            let edit_token = edit_token.clone();
            let request = request(v1::CancelEditRequest { edit_token }, None, attempt)?;
            service(channel).cancel_edit(request).await
        };
        let limit = self.limit(CHANGE);
        self.read("cancel the edit session", limit, call).await?;
        Ok(())
    }

    /// The state of the current session. The call resets its idle timeout.
    pub async fn session_state(&mut self) -> Result<SessionState, Failure> {
        let edit_token = self.required_token()?;
        let call = async |channel, attempt| {
            let edit_token = edit_token.clone();
            let request = request(session::GetSessionRequest { edit_token }, None, attempt)?;
            session_service(channel).get_session(request).await
        };
        let limit = self.limit(READ);
        let answer = self.read("show the edit session", limit, call).await?;
        read_session(answer.into_inner().session)
    }

    /// The hosts that committing the session would change, by address and then by name.
    pub async fn diff_session(&mut self) -> Result<Vec<Difference>, Failure> {
        let edit_token = self.required_token()?;
        let call = async |channel, attempt| {
            let edit_token = edit_token.clone();
            let request = request(
                session::DiffSessionRequest {
                    records: true,
                    edit_token,
                },
                None,
                attempt,
            )?;
            let answer = session_service(channel).diff_session(request).await?;
            let mut found = Vec::new();
            each(answer, |difference| {
                let read = difference_from_wire(difference);
                found.push(read.map_err(|fault| unreadable(&fault)));
            })
            .await?;
            Ok(found)
        };
        let limit = self.limit(STREAM);
        let found = self.read("compare the edit session", limit, call).await?;
        found.into_iter().collect()
    }

    /// The open sessions of all users.
    pub async fn list_sessions(&mut self) -> Result<Vec<SessionState>, Failure> {
        let call = async |channel, attempt| {
            let request = request(session::ListSessionsRequest {}, None, attempt)?;
            session_service(channel).list_sessions(request).await
        };
        let limit = self.limit(READ);
        let answer = self.read("list edit sessions", limit, call).await?;
        let sessions = answer.into_inner().sessions.into_iter();
        sessions.map(|one| read_session(Some(one))).collect()
    }

    /// Closes a session of any user, without committing it. Needs the role admin.
    pub async fn break_session(&mut self, id: SessionId) -> Result<(), Failure> {
        let call = async |channel, attempt| {
            let id = id.to_string();
            let request = request(session::BreakSessionRequest { id }, None, attempt)?;
            session_service(channel).break_session(request).await
        };
        let limit = self.limit(CHANGE);
        self.read("end the edit session", limit, call).await?;
        Ok(())
    }

    /// The current edit session.
    ///
    /// # Errors
    /// A usage failure if there is none.
    pub fn required_session(&self) -> Result<EditToken, Failure> {
        self.session
            .ok_or_else(|| Failure::of(reasons::NO_SESSION, "no edit session is named"))
    }

    fn required_token(&self) -> Result<String, Failure> {
        self.required_session().map(|token| token.to_string())
    }
}

fn session_service(channel: Channel) -> SessionServiceClient<Channel> {
    SessionServiceClient::new(channel)
}

fn read_session(session: Option<session::Session>) -> Result<SessionState, Failure> {
    let session = session.ok_or_else(|| malformed("the session is missing"))?;
    SessionState::try_from(session).map_err(|fault| unreadable(&fault))
}
