//! Receives a forwarded command. The follower may have more memory than this node, so each step checks the room first.

use super::{PeerApi, readable, truncated};
use crate::api::grpc_status;
use crate::limits;
use bytes::{Bytes, BytesMut};
use cluster::leader::is_long;
use cluster::limits::CHUNK_BYTES;
use hosts::Command;
use hosts::memory::{ImportRoom, OverMemory, check_import};
use proto::peer::ForwardRequest;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::record::{self, ForwardOutcome, MemberTooSmall};
use std::sync::Arc;
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::{Instant, timeout_at};
use tonic::{Status, Streaming};

/// A command, with the permit for an import if the command is large; or the answer that refuses the command.
type Received = Result<(Arc<Command>, Option<OwnedSemaphorePermit>), ForwardOutcome>;

/// The size of an ordinary encoded row, for the message about a command that is not read.
const ENCODED_ROW_BYTES: u64 = 40;

impl PeerApi {
    /// Reads and decodes a command of `promised` bytes, which begins with `first`.
    pub(super) async fn receive_command(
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
