//! Calls to one node, without failover, over one connection that many tasks share.
//!
//! [`Client`](super::Client) tries all nodes until one answers; a [`NodeClient`] makes one attempt, and its caller
//! decides about retries. The next call replaces a broken connection. After a failed connect, further calls fail at
//! once for 50 ms, however many tasks make them.

use super::connect::connect;
use super::endpoint::Endpoint;
use super::lookup::look_up;
use super::retry::{self, NodeFailure, Verdict};
use super::tls::{Tls, TlsOutcome};
use super::{Answer, Attempt, CONNECT, RequestKey, request, revision_of};
use hosts::{HostFields, HostId, HostPatch, HostRef, Revision};
use proto::convert::Consistency;
use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient as Service;
use reports::failure::Failure;
use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use tonic::transport::Channel;
use tonic::{Response, Status};

/// A node, and the connection to it.
pub struct NodeClient {
    node: Endpoint,
    tls: Arc<Tls>,
    state: Mutex<State>,
}

/// Why an attempt failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AttemptError {
    /// Every node would refuse the call.
    Refused(Failure),
    /// Another node may answer, or this one later; a change may be applied. Contains the reason code, for statistics.
    Elsewhere(Cow<'static, str>),
}

enum State {
    Closed,
    Open(Channel, Arc<TlsOutcome>),
    /// The last connect failed; no new one before this time.
    Down(Instant, NodeFailure),
}

/// Pause after a failed connect: a hundred tasks must not keep a core busy with it. Short compared to an election.
const RECONNECT_PAUSE: Duration = Duration::from_millis(50);

impl NodeClient {
    /// A client for `node`; it connects with the first call.
    pub fn new(node: Endpoint, tls: Arc<Tls>) -> Self {
        Self {
            node,
            tls,
            state: Mutex::new(State::Closed),
        }
    }

    /// Adds a host and returns its id.
    pub async fn add_host(
        &self,
        host: &HostFields,
        key: &RequestKey,
        limit: Duration,
    ) -> Result<Answer<HostId>, AttemptError> {
        let message = v1::AddHostRequest::from(host);
        let answer = self
            .call(limit, true, |channel| async move {
                let request = request(message, Some(&key.id), attempt(limit, key.since))?;
                Service::new(channel).add_host(request).await
            })
            .await?;
        let revision = revision_of(answer.metadata());
        let v1::AddHostResponse { id, .. } = answer.into_inner();
        let value = id.parse().map_err(|_| malformed())?;
        Ok(Answer { value, revision })
    }

    /// Changes the parts of a host that `patch` names.
    pub async fn update_host(
        &self,
        host: HostId,
        patch: &HostPatch,
        key: &RequestKey,
        limit: Duration,
    ) -> Result<Answer<()>, AttemptError> {
        let message = v1::UpdateHostRequest::from((&HostRef::Id(host), patch));
        let answer = self
            .call(limit, true, |channel| async move {
                let request = request(message, Some(&key.id), attempt(limit, key.since))?;
                Service::new(channel).update_host(request).await
            })
            .await?;
        Ok(done(&answer))
    }

    /// Deletes a host.
    pub async fn delete_host(
        &self,
        host: HostId,
        key: &RequestKey,
        limit: Duration,
    ) -> Result<Answer<()>, AttemptError> {
        let message = v1::DeleteHostRequest::from(&HostRef::Id(host));
        let answer = self
            .call(limit, true, |channel| async move {
                let request = request(message, Some(&key.id), attempt(limit, key.since))?;
                Service::new(channel).delete_host(request).await
            })
            .await?;
        Ok(done(&answer))
    }

    /// Reads a host, and drops it.
    pub async fn get_host(
        &self,
        host: HostId,
        consistency: Consistency,
        limit: Duration,
    ) -> Result<Answer<()>, AttemptError> {
        let message = v1::GetHostRequest {
            id: host.to_string(),
            edit_token: None,
            consistency: consistency.to_wire(),
            at_revision: None,
        };
        let answer = self
            .call(limit, false, |channel| async move {
                let request = request(message, None, attempt(limit, None))?;
                Service::new(channel).get_host(request).await
            })
            .await?;
        Ok(done(&answer))
    }

    async fn call<M, F>(
        &self,
        limit: Duration,
        change: bool,
        call: impl FnOnce(Channel) -> F,
    ) -> Result<Response<M>, AttemptError>
    where
        F: Future<Output = Result<Response<M>, Status>>,
    {
        let deadline = Instant::now() + limit;
        let (channel, tls_outcome) = self
            .connection(deadline)
            .await
            .map_err(|failure| AttemptError::Elsewhere(reason(&failure)))?;
        let answer = timeout_at(deadline, call(channel)).await.ok();
        match retry::classify(answer, &tls_outcome, change) {
            Verdict::Answered(answer) => Ok(answer),
            Verdict::Settled(failure) | Verdict::Refused(failure) => {
                Err(AttemptError::Refused(failure))
            }
            Verdict::Elsewhere(failure) => {
                if is_disconnected(&failure) {
                    self.close(&tls_outcome).await;
                }
                Err(AttemptError::Elsewhere(reason(&failure)))
            }
        }
    }

    /// The current connection, or a new one. Other tasks wait while it is made.
    async fn connection(
        &self,
        deadline: Instant,
    ) -> Result<(Channel, Arc<TlsOutcome>), NodeFailure> {
        let mut state = timeout_at(deadline, self.state.lock())
            .await
            .map_err(|_| NodeFailure::NoTime)?;
        match &*state {
            State::Open(channel, outcome) => return Ok((channel.clone(), Arc::clone(outcome))),
            State::Down(until, failure) if Instant::now() < *until => return Err(failure.clone()),
            State::Down(..) | State::Closed => {}
        }
        let by = deadline.min(Instant::now() + CONNECT);
        match connect(&self.tls, &self.node, look_up(&self.node), by).await {
            Ok((channel, outcome)) => {
                *state = State::Open(channel.clone(), Arc::clone(&outcome));
                Ok((channel, outcome))
            }
            Err(failure) => {
                *state = State::Down(Instant::now() + RECONNECT_PAUSE, failure.clone());
                Err(failure)
            }
        }
    }

    /// Closes the connection with this outcome, unless another task has replaced it.
    async fn close(&self, outcome: &Arc<TlsOutcome>) {
        let mut state = self.state.lock().await;
        if matches!(&*state, State::Open(_, current) if Arc::ptr_eq(current, outcome)) {
            *state = State::Closed;
        }
    }
}

/// Whether the connection is broken. A node that answers, with whatever error, stays connected.
fn is_disconnected(failure: &NodeFailure) -> bool {
    match failure {
        NodeFailure::Unreachable(_)
        | NodeFailure::Slow
        | NodeFailure::Tls(_)
        | NodeFailure::Lost(_) => true,
        NodeFailure::NotNow(_)
        | NodeFailure::Unsure(..)
        | NodeFailure::Refused(_)
        | NodeFailure::NoTime
        | NodeFailure::Interrupted => false,
    }
}

/// The reason code of a failed attempt.
fn reason(failure: &NodeFailure) -> Cow<'static, str> {
    match failure {
        NodeFailure::Unreachable(_) | NodeFailure::Slow => Cow::Borrowed("UNREACHABLE"),
        NodeFailure::Tls(refusal) => Cow::Borrowed(refusal.row().reason()),
        NodeFailure::NotNow(failure)
        | NodeFailure::Unsure(failure, _)
        | NodeFailure::Refused(failure) => failure.reason.clone(),
        NodeFailure::Lost(_) | NodeFailure::NoTime | NodeFailure::Interrupted => {
            Cow::Borrowed("NO_ANSWER")
        }
    }
}

fn done<M>(answer: &Response<M>) -> Answer<()> {
    Answer {
        value: (),
        revision: revision_of(answer.metadata()),
    }
}

const fn attempt(limit: Duration, since: Option<Revision>) -> Attempt {
    Attempt {
        left: Some(limit),
        since,
    }
}

fn malformed() -> AttemptError {
    AttemptError::Elsewhere(Cow::Borrowed("MALFORMED_ANSWER"))
}
