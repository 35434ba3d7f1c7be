//! Implements openraft's network with the channels of the peers.
//!
//! Each call has a deadline. An unreachable peer is reported as `Unreachable`, so openraft backs off; a timeout is
//! reported as a plain network error, without backoff. While this node continues alone, the stand-in answers for the other one.

use super::appends::Appends;
use super::calls::{describe, is_from_peer};
use super::commit_notice::DelayedNotice;
use super::{Peer, Peers, Purpose};
use crate::alone::{ContinuesAlone, Receiver};
use crate::limits;
use crate::third_vote::{FileLink, Link, ThirdVote};
use bytes::Bytes;
use futures::Stream;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt as _};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::RPCOption;
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{Envelope, Reply};
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use raft_store::raft::{
    AppendEntriesRequest, AppendResult, Member, RaftSnapshot, RaftVote, SnapshotResponse,
    TransferLeaderRequest, TransferLeaderResponse, TypeConfig, VoteRequest, VoteResponse,
};
use raft_store::record::{self, DecodeError, SnapshotOffer};
use raft_store::snapshot::SnapshotFile;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tonic::transport::Channel;
use tonic::{Response, Status};

/// Creates openraft's connections. They share the channels of [`Peers`].
#[derive(Clone, Debug)]
pub struct Transport {
    /// The channels.
    pub peers: Arc<Peers>,
    /// Answers for the voter that is a file.
    pub third_vote: Arc<ThirdVote>,
    /// Runs the reads of snapshot files.
    pub work: Work,
    /// The timeout of heartbeats and votes: the duration of a leader's lease, which a later answer does not renew.
    pub lease: Duration,
}

/// openraft's connection to one node, for one purpose.
#[derive(Debug)]
pub struct Connection {
    peers: Arc<Peers>,
    work: Work,
    target: u64,
    purpose: Purpose,
    lease: Duration,
    /// The open stream of appends, if it has no unanswered message.
    appends: Option<Appends>,
}

impl RaftNetworkFactory<TypeConfig> for Transport {
    type Network = Link;

    async fn new_client(&mut self, target: u64, node: &Member) -> Link {
        self.link(target, node, Purpose::Calls)
    }

    async fn new_heartbeat_client(&mut self, target: u64, node: &Member) -> Link {
        self.link(target, node, Purpose::Heartbeats)
    }

    async fn new_snapshot_client(&mut self, target: u64, node: &Member) -> Link {
        self.link(target, node, Purpose::Bulk)
    }
}

impl Transport {
    fn link(&self, target: u64, node: &Member, purpose: Purpose) -> Link {
        match is_third_vote(target) {
            true => Link::ThirdVote(FileLink::new(&self.third_vote, node, purpose)),
            false => Link::Node(Box::new(self.connection(target, node, purpose))),
        }
    }

    fn connection(&self, target: u64, node: &Member, purpose: Purpose) -> Connection {
        self.peers.add_member(target, node);
        Connection {
            peers: Arc::clone(&self.peers),
            work: self.work,
            target,
            purpose,
            lease: self.lease,
            appends: None,
        }
    }
}

pub(super) type Rpc<T> = Result<T, RPCError<TypeConfig>>;

impl RaftNetworkV2<TypeConfig> for Connection {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest,
        _: RPCOption,
    ) -> Rpc<AppendResult> {
        if self.receiver(&request.vote)? == Receiver::StandIn {
            return self.confirm_as_stand_in(&request);
        }
        let time = append_time(self.purpose, self.lease);
        let mut appends = self.send_first(&request, time).await?;
        let response = appends.answer().await?;
        if response.is_ok() {
            self.appends = Some(appends);
        }
        Ok(response)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        mut requests: S,
        _: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult>>>>
    where
        S: Stream<Item = AppendEntriesRequest> + Send + Unpin + 'static,
    {
        Box::pin(async move {
            let Some(first) = requests.next().await else {
                return Ok(stream::empty().boxed());
            };
            if self.receiver(&first.vote)? == Receiver::StandIn {
                let all = stream::iter([first]).chain(requests);
                return Ok(all
                    .map(move |request| self.confirm_as_stand_in(&request))
                    .boxed());
            }

            let time = append_time(self.purpose, self.lease);
            let mut stand_in_begins = Box::pin(self.peers.stand_in().until_serving(self.target));
            let appends = tokio::select! {
                biased;
                appends = self.send_first(&first, time) => appends?,
                () = &mut stand_in_begins => return Err(ContinuesAlone.into()),
            };
            let session = Session {
                appends,
                connection: self,
                has_answer: false,
                requests: requests.fuse(),
                notice: DelayedNotice::default(),
            };
            let answers = stream::unfold(Some(session), Session::next);
            Ok(answers.take_until(stand_in_begins).boxed())
        })
    }

    async fn vote(&mut self, request: VoteRequest, _: RPCOption) -> Rpc<VoteResponse> {
        if self.receiver(&request.vote)? == Receiver::StandIn {
            return Ok(VoteResponse::new(request.vote, None, true));
        }
        let body = record::encode_vote_request(&request);
        let call = |mut client: Client, envelope| async move { client.vote(envelope).await };
        let reply = self
            .call(Purpose::Heartbeats, body, self.lease, call)
            .await?;
        decoded(record::decode_vote_response(&reply))
    }

    async fn pre_vote(&mut self, request: VoteRequest, _: RPCOption) -> Rpc<VoteResponse> {
        let term = request.vote.leader_id.term;
        let stand_in = self.peers.stand_in();
        if stand_in.receiver_of_pre_vote(self.target, term)? == Receiver::StandIn {
            return Ok(VoteResponse::new(request.vote, None, true));
        }
        self.peers.note_pre_vote_request();
        let body = record::encode_vote_request(&request);
        let call = |mut client: Client, envelope| async move { client.pre_vote(envelope).await };
        let reply = self
            .call(Purpose::Heartbeats, body, self.lease, call)
            .await?;
        decoded(record::decode_vote_response(&reply))
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest,
        _: RPCOption,
    ) -> Rpc<TransferLeaderResponse> {
        if self.peers.stand_in().absent() == Some(self.target) {
            return Err(ContinuesAlone.into());
        }
        let body = record::encode_transfer_leader_request(&request);
        let call =
            |mut client: Client, envelope| async move { client.transfer_leader(envelope).await };
        let reply = self
            .call(Purpose::Heartbeats, body, self.lease, call)
            .await?;
        decoded(record::decode_transfer_leader_response(&reply))
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse, StreamingError<TypeConfig>> {
        if self.receiver(&vote)? == Receiver::StandIn {
            return Ok(SnapshotResponse::new(vote));
        }
        let peer = self.peer()?;
        let offer = SnapshotOffer {
            vote,
            meta: snapshot.meta,
            len: snapshot.snapshot.len(),
        };
        let head = record::encode_snapshot_offer(&offer);
        let time_limit = snapshot_time(offer.len, option.hard_ttl());
        let route = self.peers.route(self.target);
        let (pieces, received) = tokio::sync::mpsc::channel(limits::SNAPSHOT_PIECES_IN_FLIGHT);
        let work = self.work;
        let reading = async move {
            let (mut body, mut offset) = (head, 0);
            loop {
                let envelope = Envelope {
                    route: Some(route.clone()),
                    body,
                };
                if pieces.send(envelope).await.is_err() {
                    break; // The call has ended and reports the reason.
                }
                let file = snapshot.snapshot.clone();
                let read = run_blocking(work, move || file.read_at(offset, limits::CHUNK_BYTES));
                body = read.await??;
                if body.is_empty() {
                    break;
                }
                offset += body.len() as u64;
            }
            Ok::<_, std::io::Error>(())
        };
        let mut client = peer.client(Purpose::Bulk);
        let stream = tokio_stream::wrappers::ReceiverStream::new(received);
        let sending = tokio::time::timeout(time_limit, client.snapshot(stream));
        let both = async { tokio::join!(reading, sending) };
        let (read, sent) = tokio::select! {
            both = both => both,
            closed = cancel => return Err(StreamingError::Closed(closed)),
            () = self.peers.stand_in().until_serving(self.target) => return Err(Unreachable::new(&ContinuesAlone).into()),
        };
        read.map_err(|cause| NetworkError::new(&cause))?;
        let sent = sent.map_err(|_| silent(time_limit))?;
        peer.record_answer(sent.is_ok());
        match &sent {
            Err(status) if !is_from_peer(status) => peer.note_lost(Purpose::Bulk),
            _ => peer.lost_entries.clear(),
        }
        let reply = sent.map_err(|status| failed(&status))?.into_inner().body;
        peer.note_raft_message();
        Ok(decoded(record::decode_snapshot_response(&reply))?)
    }
}

type Client = PeerServiceClient<Channel>;

/// A running stream: requests from openraft to the peer, and the answers back.
struct Session<'s, S> {
    connection: &'s mut Connection,
    appends: Appends,
    /// Whether a message was answered. Until then only one message is sent: after a failure openraft waits before each
    /// request, so a second one would double the delay of a recovered node.
    has_answer: bool,
    requests: stream::Fuse<S>,
    /// It always has room in `appends`: it was taken when there was some, and nothing is sent while it waits.
    notice: DelayedNotice,
}

impl<S: Stream<Item = AppendEntriesRequest> + Unpin> Session<'_, S> {
    /// Returns the next answer, and the session unless it has ended.
    async fn next(session: Option<Self>) -> Option<(Rpc<AppendResult>, Option<Self>)> {
        let mut session = session?;
        let answered = loop {
            if session.requests.is_done() && !session.appends.awaits() {
                session.connection.appends = Some(session.appends);
                return None;
            }
            let more =
                session.has_answer && session.appends.has_room() && !session.requests.is_done();
            let outgoing = tokio::select! {
                biased;
                answered = session.appends.answer(), if session.appends.awaits() => break answered,
                request = session.requests.next(), if more => match request {
                    Some(request) => session.notice.merge(request, session.connection.is_urgent()),
                    None => session.notice.take(),
                },
                () = session.notice.until_due() => session.notice.take(),
            };
            if let Some(request) = outgoing
                && let Err(error) = session.appends.send(&request)
            {
                break Err(error);
            }
        };
        Some(match answered {
            Ok(result) => {
                session.has_answer = true;
                let more = result.is_ok().then_some(session);
                (Ok(result), more)
            }
            Err(error) => (Err(error), None),
        })
    }
}

impl Connection {
    /// Decides who answers a message with this `vote`.
    fn receiver(&self, vote: &RaftVote) -> Rpc<Receiver> {
        let stand_in = self.peers.stand_in();
        Ok(stand_in.receiver(self.target, vote.leader_id.term)?)
    }

    /// Confirms the entries in the name of the absent node, unless the stand-in has stopped.
    fn confirm_as_stand_in(&self, request: &AppendEntriesRequest) -> Rpc<AppendResult> {
        if self.receiver(&request.vote)? != Receiver::StandIn {
            return Err(ContinuesAlone.into());
        }
        let last = request.entries.last().map(|entry| entry.log_id);
        Ok(Ok(last.or(request.prev_log_id)))
    }

    /// Whether a request without entries must be sent at once.
    fn is_urgent(&self) -> bool {
        self.purpose == Purpose::Heartbeats || self.peers.has_waiting_callers(self.target)
    }

    /// Sends the first message on the open stream, or opens a stream with it.
    async fn send_first(&mut self, request: &AppendEntriesRequest, time: Duration) -> Rpc<Appends> {
        match self.appends.take() {
            Some(mut open) if open.is_usable() => {
                open.send(request)?;
                Ok(open)
            }
            _ => {
                let route = self.peers.route(self.target);
                Appends::open(self.peer()?, self.purpose, route, time, request).await
            }
        }
    }

    async fn call<F>(
        &self,
        purpose: Purpose,
        body: Bytes,
        timeout: Duration,
        call: impl FnOnce(Client, Envelope) -> F,
    ) -> Rpc<Bytes>
    where
        F: Future<Output = Result<Response<Reply>, Status>>,
    {
        let peer = self.peer()?;
        let envelope = Envelope {
            route: Some(self.peers.route(self.target)),
            body,
        };
        let called = tokio::time::timeout(timeout, call(peer.client(purpose), envelope)).await;
        peer.record_answer(match &called {
            Ok(Ok(_)) => true,
            Ok(Err(status)) => {
                self.peers.removal.note(status);
                is_from_peer(status)
            }
            Err(_) => false,
        });
        match called {
            Ok(Ok(reply)) => {
                // An error may come from a suspended node, which takes no part.
                peer.note_raft_message();
                Ok(reply.into_inner().body)
            }
            Ok(Err(status)) => Err(failed(&status)),
            Err(_) => Err(silent(timeout)),
        }
    }

    fn peer(&self) -> Rpc<Arc<Peer>> {
        self.peers.get(self.target).ok_or_else(|| {
            Unreachable::from_string(format!("node {} is not a member", self.target)).into()
        })
    }
}

/// Timeout of an append. Entries on a slow disk or link take longer than a leader's `lease`: with that as timeout, they
/// would be sent again forever.
fn append_time(purpose: Purpose, lease: Duration) -> Duration {
    match purpose {
        Purpose::Heartbeats => lease,
        Purpose::Calls | Purpose::Bulk | Purpose::Waits => limits::APPEND_TIME,
    }
}

/// Timeout of a snapshot with `len` bytes: `there` for the peer to store and check it, plus the transfer over the
/// slowest supported link.
fn snapshot_time(len: u64, there: Duration) -> Duration {
    there + Duration::from_secs(len / limits::SNAPSHOT_BYTES_PER_SECOND_MIN)
}

pub(super) fn failed(status: &Status) -> RPCError<TypeConfig> {
    Unreachable::from_string(describe(status)).into()
}

pub(super) fn silent(timeout: Duration) -> RPCError<TypeConfig> {
    NetworkError::from_string(format!("no answer within {timeout:?}")).into()
}

pub(super) fn decoded<T>(result: Result<T, DecodeError>) -> Rpc<T> {
    result.map_err(|cause| NetworkError::new(&cause).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_timeout_of_a_snapshot_grows_by_a_second_per_128_kib() {
        let there = Duration::from_secs(30);
        for (len, seconds) in [
            (0, 30),
            (128 * 1024 - 1, 30),
            (128 * 1024, 31),
            (10 * 128 * 1024, 40),
            // A million hosts: a fixed timeout cannot suit them and ten hosts.
            (256 * 1024 * 1024, 30 + 2048),
        ] {
            assert_eq!(snapshot_time(len, there).as_secs(), seconds, "{len} bytes");
        }
    }

    #[test]
    fn only_heartbeats_must_be_answered_within_the_lease() {
        let lease = Duration::from_millis(450);
        assert_eq!(append_time(Purpose::Heartbeats, lease), lease);
        for purpose in [Purpose::Calls, Purpose::Bulk] {
            assert_eq!(append_time(purpose, lease), limits::APPEND_TIME);
        }
        assert!(limits::APPEND_TIME > 10 * lease);
    }
}
