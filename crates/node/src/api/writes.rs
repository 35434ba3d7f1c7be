//! Executes calls that change hosts: through the leader, or staged in an edit session.
//!
//! A call can identify a host by its name: that is the host that has the name now, or had it when the request first
//! arrived.

use super::hosts::HostsApi;
use super::{grpc_status, metadata};
use crate::limits;
use cluster::forward::{FirstAttempt, WriteError, WriteRequest};
use cluster::leader::is_long;
use hosts::{
    Actor, Answer, Command, Decision, EditToken, ExpiryRejection, HostId, HostRef, IdSeeds,
    Projection, Revision, Stamp, Target,
};
use proto::convert::Consistency;
use raft_store::blocking::run_blocking;
use raft_store::{Applied, record};
use std::sync::Arc;
use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::MetadataMap;

impl HostsApi {
    /// Sends `command` to the leader or stages it, and waits for the answer.
    pub(super) async fn write(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        token: Option<EditToken>,
        command: Arc<Command>,
        deadline: Instant,
    ) -> Result<Result<Answer, WriteError>, Status> {
        let write_request = WriteRequest {
            command,
            by,
            from: metadata::caller_address(metadata),
            key: metadata::caller_key(metadata),
            request: metadata::request_id(metadata, &*self.clock)?,
            since: self.since(metadata)?,
            fingerprint: None,
        };
        Ok(self.submit(token, write_request, deadline).await)
    }

    async fn submit(
        &self,
        token: Option<EditToken>,
        write_request: WriteRequest,
        deadline: Instant,
    ) -> Result<Answer, WriteError> {
        let Some(token) = token else {
            return self.router.write(write_request, deadline).await;
        };
        let WriteRequest {
            command,
            by,
            from,
            key: _,
            request,
            since: _,
            fingerprint,
        } = write_request;
        let fingerprint = match fingerprint {
            Some(fingerprint) => fingerprint,
            None if is_long(&command) => {
                let command = Arc::clone(&command);
                let read = run_blocking(self.work, move || command.fingerprint()).await;
                read.map_err(|_| WriteError::Stopped)?
            }
            None => command.fingerprint(),
        };
        let at = self.clock.now();
        if at < self.clock.earliest() && matches!(*command, Command::AddExpiring { .. }) {
            return Err(WriteError::Rejected(ExpiryRejection::NoClock.into()));
        }
        let stamp = Stamp {
            at,
            by: by.clone(),
            from,
            request,
            since: None,
            fingerprint,
            seed: self.clock.seed(),
        };
        let staged = self.edits.stage(token, by, command, stamp, deadline).await;
        staged.map_err(|error| self.router.not_here(error, Revision::default()))
    }

    /// Executes `command` for the host that `host` refers to, and waits for the answer.
    pub(super) async fn write_to(
        &self,
        metadata: &MetadataMap,
        by: Actor,
        token: Option<EditToken>,
        host: HostRef,
        version: Option<&str>,
        command: impl Fn(HostId) -> Command,
    ) -> Result<Answer, Status> {
        let deadline = metadata::deadline(metadata, limits::CALL_TIME);
        let request = metadata::request_id(metadata, &*self.clock)?;
        let since = self.since(metadata)?;
        let mut write_request = WriteRequest {
            command: Arc::new(Command::Withdraw),
            by,
            from: metadata::caller_address(metadata),
            key: metadata::caller_key(metadata),
            request,
            since,
            fingerprint: None,
        };
        let id = match host {
            HostRef::Id(id) => id,
            HostRef::Name(name) => {
                let fingerprint = Command::fingerprint_by_name(&command, &name);
                write_request.fingerprint = Some(fingerprint);
                let (by, request) = (&write_request.by, &write_request.request);
                let earlier = since.known().filter(|_| token.is_none());
                let view = self.select_view(metadata, by, token, Consistency::default(), None);
                // Without a view the outcome of an earlier attempt is unknown.
                let view = view.await.map_err(|unread| match earlier {
                    Some(since) => grpc_status::write_failed(&WriteError::Unknown { since }),
                    None => unread,
                })?;
                let hosts = &view.projection;
                // Pass only the index that the caller sent: a new call cannot be too old.
                match hosts.target(&name, by, request, &fingerprint, since.known()) {
                    Ok(Target::Host(id)) => id,
                    // Answers in a session have revisions of their own, above all others.
                    Ok(Target::Answered(answer)) => {
                        let revision = answer.revision.min(hosts.revision());
                        return Ok(Answer { revision, ..answer });
                    }
                    Err(error) => {
                        let refusal = Err(WriteError::Lookup(error));
                        let refusal = self
                            .router
                            .last_word(refusal, write_request, earlier, deadline)
                            .await;
                        return refusal.map_err(|error| grpc_status::write_failed(&error));
                    }
                }
            }
        };
        write_request.command = Arc::new(command(id));
        let written = self.submit(token, write_request, deadline).await;
        written.map_err(|error| grpc_status::change_failed(&error, version))
    }

    /// Computes the result of `command` on the hosts of `view` without changing them. Fails if a member has too little
    /// memory for it. `permit` is held until the work ends, also if the call is cancelled.
    pub(super) async fn simulate<T: Send + 'static>(
        &self,
        view: &Arc<Applied>,
        by: Actor,
        command: Arc<Command>,
        permit: T,
    ) -> Result<Result<Decision, WriteError>, Status> {
        let stamp = self.stamp_of_trial(by, &view.projection);
        let (seen, router) = (Arc::clone(view), Arc::clone(&self.router));
        let decide = move || -> Result<Decision, WriteError> {
            let _permit = permit;
            let decision = hosts::decide(&seen.projection, &command, stamp);
            let decision = decision.map_err(WriteError::Rejected)?;
            if let Decision::Commit(change) = &decision {
                record::check_length(change).map_err(WriteError::TooLong)?;
            }
            router.check_memory(&seen.projection, &decision)?;
            Ok(decision)
        };
        run_blocking(self.work, decide)
            .await
            .map_err(grpc_status::internal)
    }

    /// The stamp of a change of `hosts` that is only computed.
    pub(super) fn stamp_of_trial(&self, by: Actor, hosts: &Projection) -> Stamp {
        let (now, random) = (self.clock.now(), self.clock.seed());
        let (at, seed) = IdSeeds::default().next(now, hosts.last_stamp(), random);
        Stamp {
            at,
            by,
            from: None,
            request: metadata::own_request_id(&*self.clock),
            since: Some(hosts.revision()),
            // It is only compared with that of a request with the same id, and there is none.
            fingerprint: Command::Withdraw.fingerprint(),
            seed,
        }
    }

    /// Whether an earlier attempt of the call may exist.
    pub(super) fn since(&self, metadata: &MetadataMap) -> Result<FirstAttempt, Status> {
        Ok(match metadata::request_since(metadata)? {
            Some(since) => FirstAttempt::Known(since),
            None => FirstAttempt::New(Revision::new(self.reads.local().index().unwrap_or(0))),
        })
    }
}
