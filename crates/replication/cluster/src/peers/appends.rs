//! A stream of append requests to one peer, and of its answers in the same order.
//!
//! In a stream, a message costs one frame in each direction; a separate call would cost three, and a slot in the peer's
//! table of calls. Each message has a timeout. A stream that failed or has unanswered messages is closed by dropping
//! it. A heartbeat that is equal to the last one is sent as an empty message, if the peer accepts that.

use super::calls::is_from_peer;
use super::network::{Rpc, decoded, failed, silent};
use super::{Peer, Purpose};
use crate::limits;
use bytes::Bytes;
use openraft::errors::{NetworkError, Unreachable};
use proto::peer::{Envelope, Reply, Route};
use raft_store::raft::{AppendEntriesRequest, AppendResult, RaftLogId, TypeConfig};
use raft_store::record;
use std::collections::VecDeque;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, Sleep, sleep_until, timeout};
use tonic::{Status, Streaming};

/// An open stream of appends.
#[derive(Debug)]
pub(super) struct Appends {
    peer: Arc<Peer>,
    route: Route,
    purpose: Purpose,
    /// How long each message may wait for its answer.
    answer_timeout: Duration,
    requests: mpsc::Sender<Envelope>,
    replies: Streaming<Reply>,
    /// The body of the last message if that was a heartbeat; otherwise empty.
    last_heartbeat: Bytes,
    unanswered: VecDeque<Sent>,
    /// Total size of the unanswered messages.
    unanswered_bytes: usize,
    /// Expires when the oldest message is overdue, or earlier.
    timer: Pin<Box<Sleep>>,
}

/// An unanswered message.
#[derive(Clone, Debug)]
struct Sent {
    previous: Option<RaftLogId>,
    last: Option<RaftLogId>,
    bytes: usize,
    at: Instant,
    overdue: Instant,
}

impl Appends {
    /// Opens a stream to `peer` on its channel for `purpose`, within `answer_timeout`. The first message is sent
    /// together with the request, so a heartbeat on a new stream also takes one round trip.
    pub(super) async fn open(
        peer: Arc<Peer>,
        purpose: Purpose,
        route: Route,
        answer_timeout: Duration,
        first: &AppendEntriesRequest,
    ) -> Rpc<Self> {
        let (requests, messages) = mpsc::channel(limits::APPENDS_UNANSWERED);
        let (sent, envelope) = sealed(first, &route, answer_timeout);
        let last_heartbeat = heartbeat(first, &envelope);
        requests
            .try_send(envelope)
            .map_err(Unreachable::from_string)?;
        let messages = tokio_stream::wrappers::ReceiverStream::new(messages);
        let mut client = peer.client(purpose);
        let opened = timeout(answer_timeout, client.append(messages)).await;
        let replies = match opened {
            Ok(Ok(replies)) => replies,
            Ok(Err(status)) => return Err(broken(&peer, purpose, &status)),
            Err(_) => {
                peer.record_answer(false);
                peer.note_lost(purpose);
                return Err(silent(answer_timeout));
            }
        };
        Ok(Self {
            peer,
            route,
            purpose,
            answer_timeout,
            requests,
            replies: replies.into_inner(),
            last_heartbeat,
            unanswered_bytes: sent.bytes,
            timer: Box::pin(sleep_until(sent.overdue)),
            unanswered: VecDeque::from([sent]),
        })
    }

    /// Whether the stream is open and has no unanswered message.
    pub(super) fn is_usable(&self) -> bool {
        !self.requests.is_closed() && self.unanswered.is_empty()
    }

    /// Whether a message is unanswered.
    pub(super) fn awaits(&self) -> bool {
        !self.unanswered.is_empty()
    }

    /// Whether the limits allow another message before an answer arrives.
    pub(super) fn has_room(&self) -> bool {
        self.unanswered.len() < limits::APPENDS_UNANSWERED
            && self.unanswered_bytes < limits::APPEND_BYTES_UNANSWERED
    }

    /// Sends a message. The caller has checked [`Appends::has_room`].
    pub(super) fn send(&mut self, request: &AppendEntriesRequest) -> Rpc<()> {
        let (sent, mut envelope) = sealed(request, &self.route, self.answer_timeout);
        let heartbeat = heartbeat(request, &envelope);
        // An empty message repeats the last heartbeat.
        if !heartbeat.is_empty() && heartbeat == self.last_heartbeat {
            envelope = Envelope::default();
        }
        self.last_heartbeat = heartbeat;
        self.unanswered_bytes += sent.bytes;
        self.unanswered.push_back(sent);
        match self.requests.try_send(envelope) {
            // The answers of a closed stream report why it was closed.
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(()),
            Err(error @ mpsc::error::TrySendError::Full(_)) => {
                Err(NetworkError::from_string(error).into())
            }
        }
    }

    /// Waits for the answer to the oldest unanswered message. Dropping the future loses nothing.
    pub(super) async fn answer(&mut self) -> Rpc<AppendResult> {
        let replied = loop {
            tokio::select! {
                biased;
                replied = self.replies.message() => break replied,
                () = self.timer.as_mut() => {
                    let overdue = self.unanswered.front().map(|sent| sent.overdue);
                    let now = Instant::now();
                    if overdue.is_some_and(|overdue| overdue <= now) {
                        self.peer.record_answer(false);
                        self.peer.note_lost(self.purpose);
                        return Err(silent(self.answer_timeout));
                    }
                    self.timer.as_mut().reset(overdue.unwrap_or(now + self.answer_timeout));
                }
            }
        };
        let Reply { body } = match replied {
            Ok(Some(reply)) => reply,
            Ok(None) => {
                // The peer shuts down properly. This is not reported as unreachable, because the peer may restart
                // immediately.
                return Err(NetworkError::from_string("the peer closed the stream").into());
            }
            Err(status) => return Err(broken(&self.peer, self.purpose, &status)),
        };
        self.peer.record_answer(true);
        self.peer.note_raft_message();
        let response = decoded(record::decode_append_entries_response(&body))?;
        let Some(sent) = self.unanswered.pop_front() else {
            return Err(
                NetworkError::from_string("the peer sent an answer without a request").into(),
            );
        };
        self.unanswered_bytes -= sent.bytes;
        if self.purpose == Purpose::Heartbeats {
            self.peer.heartbeat_times.note(sent.at.elapsed());
        } else if sent.last != sent.previous {
            self.peer.lost_entries.clear();
        }
        if let Some(next) = self.unanswered.front_mut() {
            // The next message waited for this answer: its timeout starts now, because only a standstill counts.
            next.overdue = next.overdue.max(Instant::now() + self.answer_timeout);
        }
        response
            .into_result(sent.previous, sent.last)
            .ok_or_else(|| {
                let text = "the peer reports a conflict before the first log entry";
                NetworkError::from_string(text).into()
            })
    }
}

/// Encodes a request, and returns it with the data needed until its answer.
fn sealed(
    request: &AppendEntriesRequest,
    route: &Route,
    answer_timeout: Duration,
) -> (Sent, Envelope) {
    let body = record::encode_append_entries_request(request);
    let last = request.entries.last().map(|entry| entry.log_id);
    let sent = Sent {
        previous: request.prev_log_id,
        last: last.or(request.prev_log_id),
        bytes: body.len(),
        at: Instant::now(),
        overdue: Instant::now() + answer_timeout,
    };
    let envelope = Envelope {
        route: Some(route.clone()),
        body,
    };
    (sent, envelope)
}

/// The body of a message without entries; otherwise empty.
fn heartbeat(request: &AppendEntriesRequest, envelope: &Envelope) -> Bytes {
    match request.entries.is_empty() {
        true => envelope.body.clone(),
        false => Bytes::new(),
    }
}

fn broken(
    peer: &Peer,
    purpose: Purpose,
    status: &Status,
) -> openraft::errors::RPCError<TypeConfig> {
    peer.removal.note(status);
    peer.record_answer(is_from_peer(status));
    if !is_from_peer(status) {
        peer.note_lost(purpose);
    }
    failed(status)
}
