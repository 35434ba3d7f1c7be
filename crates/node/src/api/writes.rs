//! Executes calls that change hosts: through the leader, or staged in an edit session.
//!
//! A call can identify a host by its name: that is the host that has the name now, or had it when the request first
//! arrived.

use super::call::Call;
use super::hosts::HostsApi;
use super::{grpc_status, metadata};
use cluster::forward::{FirstAttempt, WriteError, WriteRequest};
use cluster::leader::is_long;
use hosts::{
    Address, Answer, Command, EditToken, ExpiryRejection, HostId, HostLookupError, HostRef,
    Reading, Revision, Stamp, Target,
};
use proto::convert::Consistency;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::MetadataMap;

impl HostsApi {
    /// Sends `command` to the leader or stages it, and waits for the answer.
    pub(super) async fn write(&self, call: &Call, command: Command) -> Result<Answer, Status> {
        self.write_expecting(call, command, None).await
    }

    /// Like [`Self::write`]. `version` is the one that the command expects, as the caller has sent it.
    pub(super) async fn write_expecting(
        &self,
        call: &Call,
        command: Command,
        version: Option<String>,
    ) -> Result<Answer, Status> {
        self.check_reservable(&command)?;
        let write_request = self.write_request(call, Arc::new(command))?;
        let written = self.submit(call, write_request, call.deadline()).await;
        written.map_err(|error| grpc_status::change_failed(&error, version.as_deref()))
    }

    /// `command` with the caller and the request id of `call`.
    pub(super) fn write_request(
        &self,
        call: &Call,
        command: Arc<Command>,
    ) -> Result<WriteRequest, Status> {
        let Call { by, metadata, .. } = call;
        let (from, key) = call.origin();
        Ok(WriteRequest {
            command,
            by: by.clone(),
            from,
            key,
            request: metadata::request_id(metadata, &*self.clock)?,
            since: self.since(metadata)?,
            fingerprint: None,
        })
    }

    /// Sends a request to the leader, or stages it in the edit session of `call`.
    pub(super) async fn submit(
        &self,
        call: &Call,
        mut write_request: WriteRequest,
        deadline: Instant,
    ) -> Result<Answer, WriteError> {
        write_request.command = call.with_move(write_request.command);
        let written = match call.token {
            None => self.forwarder.write(write_request, deadline).await,
            Some(token) => Box::pin(self.stage(token, write_request, deadline)).await,
        };
        written.map_err(|error| self.with_place(error))
    }

    async fn stage(
        &self,
        token: EditToken,
        write_request: WriteRequest,
        deadline: Instant,
    ) -> Result<Answer, WriteError> {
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
        if at < self.clock.earliest() && command.sets_end() {
            return Err(WriteError::Rejected(ExpiryRejection::NoClock.into()));
        }
        let stamp = Stamp {
            at,
            // The session raises `at` to the last stamp. It deletes nothing by age.
            clock: Some(Reading {
                time: at,
                settled: false,
            }),
            by: by.clone(),
            from,
            request,
            since: None,
            fingerprint,
            seed: self.clock.seed(),
        };
        let staged = self.edits.stage(token, by, command, stamp, deadline).await;
        staged.map_err(|error| self.forwarder.not_here(error, Revision::default()))
    }

    /// Executes `command` for the host that `host` refers to, and waits for the answer. Among several hosts with that name,
    /// a `new_address` selects the only one of its family.
    pub(super) async fn write_to(
        &self,
        call: &Call,
        host: HostRef,
        new_address: Option<Address>,
        version: Option<String>,
        command: &(dyn Fn(HostId) -> Command + Sync),
    ) -> Result<Answer, Status> {
        let (token, deadline) = (call.token, call.deadline());
        let mut write_request = self.write_request(call, Arc::new(Command::Withdraw))?;
        let since = write_request.since;
        let id = match host {
            HostRef::Id(id) => id,
            HostRef::Name(name) => {
                let fingerprint = Command::fingerprint_by_name(command, &name);
                write_request.fingerprint = Some(fingerprint);
                let (by, request) = (&write_request.by, &write_request.request);
                let earlier = since.known().filter(|_| token.is_none());
                let view = self.select_view(call, Consistency::default(), None);
                // Without a view the outcome of an earlier attempt is unknown.
                let view = view.await.map_err(|unread| match earlier {
                    Some(since) => grpc_status::write_failed(&WriteError::Unknown { since }),
                    None => unread,
                })?;
                let hosts = &view.projection;
                // Pass only the index that the caller sent: a new call cannot be too old.
                let target = hosts.target(&name, by, request, &fingerprint, since.known());
                match target.or_else(|error| select_by_family(error, new_address)) {
                    Ok(Target::Host(id)) => id,
                    // Answers in a session have revisions of their own, above all others.
                    Ok(Target::Answered(answer)) => {
                        let revision = answer.revision.min(hosts.revision());
                        return Ok(Answer { revision, ..answer });
                    }
                    Err(error) => {
                        let refusal = Err(WriteError::Lookup(error));
                        let refusal = self
                            .forwarder
                            .last_word(refusal, write_request, earlier, deadline)
                            .await;
                        return refusal.map_err(|error| grpc_status::write_failed(&error));
                    }
                }
            }
        };
        write_request.command = Arc::new(command(id));
        self.check_reservable(&write_request.command)?;
        let written = self.submit(call, write_request, deadline).await;
        written.map_err(|error| grpc_status::change_failed(&error, version.as_deref()))
    }

    /// Whether an earlier attempt of the call may exist.
    pub(super) fn since(&self, metadata: &MetadataMap) -> Result<FirstAttempt, Status> {
        Ok(match metadata::request_since(metadata)? {
            Some(since) => FirstAttempt::Known(since),
            None => FirstAttempt::New(Revision::new(self.reads.local().index().unwrap_or(0))),
        })
    }
}

/// The only one of the ambiguous hosts whose address has the family of `new_address`; otherwise the `error`.
fn select_by_family(
    error: HostLookupError,
    new_address: Option<Address>,
) -> Result<Target, HostLookupError> {
    if let HostLookupError::Ambiguous { hosts, .. } = &error
        && let Some(new) = new_address
    {
        let has_family = |old: Address| old.ip().is_ipv4() == new.ip().is_ipv4();
        let mut of_family = hosts
            .iter()
            .filter(|host| host.address().is_some_and(has_family));
        if let (Some(host), None) = (of_family.next(), of_family.next()) {
            return Ok(Target::Host(host.id));
        }
    }
    Err(error)
}
