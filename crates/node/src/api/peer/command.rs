//! Executes forwarded commands. The follower may have more memory than this node, so each step checks the room first.

use super::{PeerApi, readable, truncated};
use crate::api::{auth, grpc_status, metadata};
use bytes::{Bytes, BytesMut};
use cluster::accept::Connection;
use cluster::leader::{Submission, WriteOperation, is_long};
use cluster::limits::{CHUNK_BYTES, FORWARD_IDLE_TIME};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::memory::{ImportRoom, OverMemory, check_import};
use hosts::{Actor, Command, Fingerprint, RequestId, Revision, Sha256};
use node_config::limits;
use proto::metadata::ACCEPTS_MORE;
use proto::peer::{ForwardHead, ForwardRequest, Reply};
use raft_store::blocking::{drop_on_thread, run_blocking};
use raft_store::disk::Work;
use raft_store::record::{self, ForwardOutcome, MemberTooSmall};
use std::net::AddrParseError;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::metadata::MetadataValue;
use tonic::{Request, Response, Status, Streaming};

/// A command, with the permit for an import if the command is large; or the answer that refuses the command.
type Received = Result<(Arc<Command>, Option<OwnedSemaphorePermit>), ForwardOutcome>;

/// The size of an ordinary encoded row, for the message about a command that is not read.
const ENCODED_ROW_BYTES: u64 = 40;

impl PeerApi {
    /// Executes the commands of a stream, one after the other.
    pub(super) async fn execute_commands(
        &self,
        request: Request<Streaming<ForwardRequest>>,
    ) -> Result<Response<BoxStream<'static, Result<Reply, Status>>>, Status> {
        let connection = auth::connection(&request)?.clone();
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME);
        let mut messages = request.into_inner();
        let first = messages.message().await?.ok_or_else(truncated)?;
        let first = self.execute(&connection, first, &mut messages, deadline);
        let first = stream::iter([Ok(first.await?)]);
        let further = stream::try_unfold(
            Box::new((self.clone(), connection, messages)),
            async |mut open| {
                let reply = open.0.execute_next(&open.1, &mut open.2).await?;
                Ok(reply.map(|reply| (reply, open)))
            },
        );
        let mut response = Response::new(first.chain(further).boxed());
        let metadata = response.metadata_mut();
        metadata.insert(ACCEPTS_MORE, MetadataValue::from_static("1"));
        Ok(response)
    }

    /// `None`: no command has come in time, or the node stops.
    async fn execute_next(
        &self,
        connection: &Connection,
        messages: &mut Streaming<ForwardRequest>,
    ) -> Result<Option<Reply>, Status> {
        let next = timeout(FORWARD_IDLE_TIME, messages.message());
        let next = self.closing.run_until_cancelled(next).await;
        let Some(next) = next.and_then(Result::ok).transpose()?.flatten() else {
            return Ok(None);
        };
        auth::refuse_revoked(connection, |node| self.membership.has_removed(node, 0))?;
        let time = next.head.as_ref().map_or(0, |head| head.timeout_ms);
        let deadline = metadata::deadline_in(Duration::from_millis(time.into()));
        let reply = self.execute(connection, next, messages, deadline).await?;
        Ok(Some(reply))
    }

    async fn execute(
        &self,
        connection: &Connection,
        ForwardRequest { head, command }: ForwardRequest,
        messages: &mut Streaming<ForwardRequest>,
        deadline: Instant,
    ) -> Result<Reply, Status> {
        let ForwardHead {
            route,
            actor,
            request,
            command_bytes,
            since,
            fingerprint,
            from: address,
            key,
            timeout_ms: _,
        } = head.ok_or_else(truncated)?;
        let follower = auth::node_of(connection)?;
        self.check(follower, route.as_ref())?;
        self.handles.peers.note_forwarded_call(follower);
        let by: Actor = actor
            .parse()
            .map_err(|error| grpc_status::invalid(&error))?;
        let key = key.as_deref().map(key_from).transpose()?;
        auth::check_revocation(connection, &by, key.as_ref())?;
        let address = match address.as_str() {
            "" => None,
            ip => Some(
                ip.parse()
                    .map_err(|error: AddrParseError| grpc_status::invalid(&error))?,
            ),
        };
        let request = RequestId::parse(&request).map_err(|error| grpc_status::invalid(&error))?;
        let received = self.receive_command(command, command_bytes, messages, deadline);
        let (command, permit) = match received.await? {
            Ok(received) => received,
            Err(refusal) => return Ok(reply(&refusal)),
        };
        if !auth::may_send(by.role, &command) {
            return Err(grpc_status::forbidden(&by, auth::Permission::Write));
        }
        let submission = Submission {
            order: WriteOperation::Command(Arc::clone(&command)),
            by,
            from: address,
            request,
            since: since.map(Revision::new),
            fingerprint: fingerprint.as_deref().map(fingerprint_from).transpose()?,
            deadline,
        };
        let outcome = self.forwarder.write_here(submission).await;
        if is_long(&command) {
            drop_on_thread(self.handles.work, (command, permit));
        }
        Ok(reply(&outcome))
    }

    /// Reads and decodes a command of `promised` bytes, which begins with `first`.
    async fn receive_command(
        &self,
        first: Bytes,
        promised: u64,
        messages: &mut Streaming<ForwardRequest>,
        deadline: Instant,
    ) -> Result<Received, Status> {
        let bound = limits::COMMAND_BYTES_MAX;
        let Some(len) = usize::try_from(promised).ok().filter(|len| *len <= bound) else {
            return Err(grpc_status::too_large(format!(
                "a command may have at most {bound} bytes"
            )));
        };
        let too_small = |over: OverMemory| {
            let node = self.hosts.name.to_string();
            ForwardOutcome::MemberTooSmall(MemberTooSmall { node, over })
        };
        let room = self.hosts.import_room();
        if len > room.file_bytes_max(2) {
            return Ok(Err(too_small(room.over(promised / ENCODED_ROW_BYTES))));
        }
        let bytes = gather(first, len, messages).await?;
        // The wait comes after the stream: an unread one would block the other calls of the follower.
        let (work, permit) = if len > CHUNK_BYTES {
            let permit = Arc::clone(&self.hosts.imports).acquire_owned();
            let Ok(Ok(permit)) = timeout_at(deadline, permit).await else {
                return Ok(Err(ForwardOutcome::Busy));
            };
            (self.handles.work, Some(permit))
        } else {
            (Work::Inline, None)
        };
        let hosts = Arc::clone(&self.hosts.reads.local().projection);
        let limit = self.hosts.memory;
        let decode = move || -> Result<_, Status> {
            let room = ImportRoom::beside(&hosts, limit);
            let rows = readable(record::import_rows(&bytes))?;
            let left = room.after(promised).and_then(|left| left.after_rows(rows));
            if left.is_none() {
                return Ok(Err(room.over(rows as u64)));
            }
            let command = readable(record::decode_command(&bytes))?;
            let checked = match limit {
                Some(limit) if is_long(&command) => check_import(&hosts, &command, None, limit),
                _ => Ok(()),
            };
            Ok(checked.map(|()| (Arc::new(command), permit)))
        };
        let decoded = run_blocking(work, decode).await;
        Ok(decoded.map_err(grpc_status::internal)??.map_err(too_small))
    }
}

fn reply(outcome: &ForwardOutcome) -> Reply {
    let body = record::encode_forward_outcome(outcome);
    Reply { body }
}

fn fingerprint_from(bytes: &[u8]) -> Result<Fingerprint, Status> {
    let bytes = bytes.try_into().map_err(|_| truncated())?;
    Ok(Fingerprint::from_bytes(bytes))
}

fn key_from(bytes: &[u8]) -> Result<Sha256, Status> {
    let bytes = bytes.try_into().map_err(|_| truncated())?;
    Ok(Sha256::from_bytes(bytes))
}

/// Reads the rest of a command, up to the length in its head.
async fn gather(
    first: Bytes,
    promised: usize,
    messages: &mut Streaming<ForwardRequest>,
) -> Result<Bytes, Status> {
    if first.len() == promised {
        return Ok(first);
    }
    let mut command = BytesMut::from(first);
    while command.len() < promised {
        let Some(ForwardRequest { command: more, .. }) = messages.message().await? else {
            return Err(truncated());
        };
        command.extend_from_slice(&more);
    }
    if command.len() > promised {
        return Err(truncated());
    }
    Ok(command.freeze())
}
