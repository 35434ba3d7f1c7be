//! Forwards commands to the leader, over streams that are used again.
//!
//! A stream carries one command at a time, so an error or a caller that gives up ends only that command, as it would end a
//! call. A further command on a stream costs one frame in each direction.

use super::calls::with_timeout;
use super::{CallError, Peers, Purpose};
use crate::forward::WriteRequest;
use crate::limits::{CHUNK_BYTES, FORWARD_IDLE_TIME, FORWARD_STREAMS_KEPT};
use bytes::Bytes;
use futures::{FutureExt as _, StreamExt as _, stream};
use hosts::Revision;
use parking_lot::Mutex;
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{ForwardHead, ForwardRequest, Reply};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::Instant;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Response, Status, Streaming};

/// The streams to one node that wait for a command.
#[derive(Debug)]
pub(super) struct IdleStreams {
    /// With the time of their last answer, the latest last.
    idle: Mutex<Vec<(Instant, Stream)>>,
    places: Arc<Semaphore>,
}

#[derive(Debug)]
struct Stream {
    commands: mpsc::Sender<Messages>,
    replies: Streaming<Reply>,
    /// `None`: the stream ends after its command.
    place: Option<OwnedSemaphorePermit>,
}

impl Peers {
    /// Forwards an encoded command to `leader`, which answers with an encoded outcome.
    ///
    /// # Errors
    /// After [`CallError::Unanswered`] it is unknown whether the command takes effect.
    pub(crate) async fn forward(
        &self,
        leader: u64,
        request: &WriteRequest,
        since: Revision,
        command: Bytes,
        deadline: Instant,
    ) -> Result<Bytes, CallError> {
        let left = deadline.saturating_duration_since(Instant::now());
        let head = ForwardHead {
            route: Some(self.route(leader)),
            actor: request.by.to_string(),
            request: request.request.to_string(),
            command_bytes: command.len() as u64,
            since: Some(since.get()),
            fingerprint: request
                .fingerprint
                .map(|one| Bytes::copy_from_slice(one.as_bytes())),
            from: request.from.map(|ip| ip.to_string()).unwrap_or_default(),
            key: request
                .key
                .map(|one| Bytes::copy_from_slice(one.as_bytes())),
            timeout_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
        };
        let (purpose, peer) = match command.len() > CHUNK_BYTES {
            true => (Purpose::Bulk, None),
            false => (Purpose::Calls, self.get(leader)),
        };
        let streams = peer.as_ref().map(|peer| &peer.forward_streams);
        let decided = Arc::new(AtomicBool::new(false));
        let messages = Messages::new(head, command, &decided);
        let call = |client, timeout| exchange(client, timeout, streams, messages);
        match self.call(leader, purpose, deadline, call).await {
            Ok(reply) => Ok(reply.body),
            // The transport never requested the first message: there was no connection, or no free stream on it.
            Err(CallError::Unanswered(why)) if !decided.swap(true, Ordering::Relaxed) => {
                Err(CallError::NotSent(why))
            }
            Err(error) => Err(error),
        }
    }
}

/// Sends a command on one of `streams` or on a new stream, and waits for the answer.
async fn exchange(
    mut client: PeerServiceClient<Channel>,
    timeout: Duration,
    streams: Option<&IdleStreams>,
    messages: Messages,
) -> Result<Response<Reply>, Status> {
    let ended = || Status::unavailable("the leader has closed the stream");
    let mut stream = match streams.and_then(IdleStreams::take) {
        Some(stream) => {
            stream.commands.try_send(messages).map_err(|_| ended())?;
            stream
        }
        None => {
            let (commands, further) = mpsc::channel(1);
            let further = ReceiverStream::new(further).flat_map(stream::iter);
            let all = stream::iter(messages).chain(further);
            let response = client.forward(with_timeout(all, timeout)).await?;
            Stream {
                commands,
                replies: response.into_inner(),
                place: streams.and_then(|it| Arc::clone(&it.places).try_acquire_owned().ok()),
            }
        }
    };
    let reply = stream.replies.message().await?.ok_or_else(ended)?;
    if let Some(streams) = streams.filter(|_| stream.place.is_some()) {
        streams.idle.lock().push((Instant::now(), stream));
    }
    Ok(Response::new(reply))
}

impl Default for IdleStreams {
    fn default() -> Self {
        Self {
            idle: Mutex::default(),
            places: Arc::new(Semaphore::new(FORWARD_STREAMS_KEPT)),
        }
    }
}

impl IdleStreams {
    /// A stream that is open, and that the leader is not about to close.
    fn take(&self) -> Option<Stream> {
        let mut idle = self.idle.lock();
        idle.retain(|(since, _)| since.elapsed() < FORWARD_IDLE_TIME / 2);
        while let Some((_, mut stream)) = idle.pop() {
            if stream.replies.message().now_or_never().is_none() {
                return Some(stream);
            }
        }
        None
    }
}

/// The messages that forward a command, in pieces of up to [`CHUNK_BYTES`].
#[derive(Debug)]
struct Messages {
    head: Option<ForwardHead>,
    rest: Bytes,
    /// Set by the first of two events: the transport requests the first message, or the caller gives up and reports that
    /// nothing was sent. In the second case there are no messages, so the report stays true.
    decided: Arc<AtomicBool>,
}

impl Messages {
    fn new(head: ForwardHead, command: Bytes, decided: &Arc<AtomicBool>) -> Self {
        Self {
            head: Some(head),
            rest: command,
            decided: Arc::clone(decided),
        }
    }
}

impl Iterator for Messages {
    type Item = ForwardRequest;

    fn next(&mut self) -> Option<ForwardRequest> {
        let is_over = match self.head {
            Some(_) => self.decided.swap(true, Ordering::Relaxed),
            None => self.rest.is_empty(),
        };
        (!is_over).then(|| ForwardRequest {
            head: self.head.take(),
            command: self.rest.split_to(self.rest.len().min(CHUNK_BYTES)),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_reported_as_not_sent_is_never_sent() {
        let command = Bytes::from(vec![0; CHUNK_BYTES + 1]);
        let decided = Arc::new(AtomicBool::new(false));
        let late = Messages::new(ForwardHead::default(), command.clone(), &decided);
        let sent: Vec<_> = Messages::new(ForwardHead::default(), command, &decided).collect();
        let heads: Vec<bool> = sent.iter().map(|message| message.head.is_some()).collect();
        assert_eq!(heads, [true, false]);
        assert!(decided.load(Ordering::Relaxed), "it may have arrived");
        assert_eq!(late.count(), 0);
    }
}
