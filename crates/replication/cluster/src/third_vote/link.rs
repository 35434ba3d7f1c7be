//! openraft's connections: to a node, or to the file, for which this node answers itself.
//!
//! The file has an entry only after this node has flushed it. openraft sends entries before its own flush: if the file
//! answered at once, an entry could count as stored twice and be on one disk only, or on none.

use super::ThirdVote;
use crate::peers::{Connection, Purpose};
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use futures::{FutureExt as _, Stream};
use openraft::RaftNetworkV2;
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use raft_store::blocking::run_blocking;
use raft_store::raft::{
    AppendEntriesRequest, AppendResult, Member, RaftLogId, RaftSnapshot, RaftVote,
    SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, TypeConfig, VoteRequest,
    VoteResponse,
};
use raft_store::snapshot::SnapshotFile;
use std::error::Error;
use std::future::Future;
use std::iter;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{Hold, NotHeld, VoteFileId};
use tokio::time::timeout;

/// openraft's connection to a voter.
#[derive(Debug)]
pub enum Link {
    /// To a node.
    Node(Box<Connection>),
    /// To the file.
    ThirdVote(FileLink),
}

/// openraft's connection to the file, for one purpose.
#[derive(Debug)]
pub struct FileLink {
    third_vote: Arc<ThirdVote>,
    /// The file; `None` if the address of the member names none.
    file_id: Option<VoteFileId>,
    purpose: Purpose,
}

/// How long entries wait until this node holds the file. If they failed at once, an idle leader would read and send them
/// again for ever. If they waited for ever, openraft would never purge them from the log.
const HELD_WAIT: Duration = Duration::from_secs(10);

/// The pause between attempts. Those to other nodes become rare, but changes wait for this one.
const PAUSE: Duration = Duration::from_millis(200);

type Rpc<T> = Result<T, RPCError<TypeConfig>>;

impl FileLink {
    /// A connection to the file that `member` names.
    pub(crate) fn new(third_vote: &Arc<ThirdVote>, member: &Member, purpose: Purpose) -> Self {
        Self {
            third_vote: Arc::clone(third_vote),
            file_id: VoteFileId::from_address(&member.address),
            purpose,
        }
    }

    /// Answers in `term` that the file has the log up to `last`. This node has flushed that then, also if openraft sends no
    /// entries with it.
    async fn store(&self, term: u64, last: Option<RaftLogId>) -> Rpc<()> {
        let last = last.map(super::keeper::position);
        if self.purpose == Purpose::Heartbeats {
            // A heartbeat must not wait for a folder. The next one finds the result.
            let _started = self.third_vote.ask().now_or_never();
        } else {
            self.until_held().await?;
        }
        let (answering, is_flushed) =
            self.with_hold(|hold| Ok((hold.begin(term)?, hold.is_flushed(last))))?;
        if !is_flushed {
            let log = self.third_vote.log.clone();
            let flush = move || log.until_appends_are_durable();
            let flushed = run_blocking(self.third_vote.work, flush).await;
            flushed
                .map_err(|panicked| failed(&panicked))?
                .map_err(|cause| failed(&cause))?;
        }
        self.with_hold(|hold| hold.finish(answering, last))
    }

    /// Waits until this node holds the file.
    async fn until_held(&self) -> Rpc<()> {
        let mut is_held = self.third_vote.is_held.subscribe();
        let waited = timeout(HELD_WAIT, is_held.wait_for(|held| *held)).await;
        match waited.is_ok_and(|held| held.is_ok()) {
            true => Ok(()),
            false => Err(failed(&NotHeld)),
        }
    }

    /// Applies a rule to the file, if this connection is to the one that votes now.
    fn with_hold<T>(&self, rule: impl FnOnce(&mut Hold) -> Result<T, NotHeld>) -> Rpc<T> {
        let mut inner = self.third_vote.inner();
        let file = self.file_id.and_then(|file_id| inner.voter_with(file_id));
        let result = file.ok_or(NotHeld).and_then(|file| rule(&mut file.hold));
        result.map_err(|not_held| Unreachable::new(&not_held).into())
    }
}

/// An error after which openraft tries again.
fn failed(cause: &(impl Error + 'static)) -> RPCError<TypeConfig> {
    NetworkError::new(cause).into()
}

impl RaftNetworkV2<TypeConfig> for FileLink {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest,
        _: RPCOption,
    ) -> Rpc<AppendResult> {
        let term = request.vote.leader_id.term;
        let last = request.entries.last().map(|entry| entry.log_id);
        let last = last.or(request.prev_log_id);
        // The file needs no entries, and this may wait.
        drop(request);
        self.store(term, last).await?;
        Ok(Ok(last))
    }

    async fn vote(&mut self, request: VoteRequest, _: RPCOption) -> Rpc<VoteResponse> {
        // openraft has flushed this node's own vote for itself.
        self.third_vote.ask().await;
        self.with_hold(|hold| hold.vote(request.vote.leader_id.term))?;
        Ok(VoteResponse::new(request.vote, None, true))
    }

    async fn pre_vote(&mut self, request: VoteRequest, _: RPCOption) -> Rpc<VoteResponse> {
        self.third_vote.ask().await;
        self.with_hold(|hold| hold.pre_vote())?;
        Ok(VoteResponse::new(request.vote, None, true))
    }

    async fn transfer_leader(
        &mut self,
        _: TransferLeaderRequest,
        _: RPCOption,
    ) -> Rpc<TransferLeaderResponse> {
        Err(Unreachable::from_string("the tiebreaker cannot lead").into())
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse, StreamingError<TypeConfig>> {
        let last = snapshot.meta.last_log_id;
        // It keeps its file on the disk, which the third vote does not need.
        drop(snapshot);
        tokio::select! {
            stored = self.store(vote.leader_id.term, last) => stored?,
            closed = cancel => return Err(StreamingError::Closed(closed)),
        }
        Ok(SnapshotResponse::new(vote))
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(iter::repeat(PAUSE)))
    }
}

impl RaftNetworkV2<TypeConfig> for Link {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest,
        option: RPCOption,
    ) -> Rpc<AppendResult> {
        match self {
            Self::Node(node) => node.append_entries(request, option).await,
            Self::ThirdVote(file) => file.append_entries(request, option).await,
        }
    }

    fn stream_append<'s, S>(
        &'s mut self,
        requests: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Rpc<BoxStream<'s, Rpc<AppendResult>>>>
    where
        S: Stream<Item = AppendEntriesRequest> + Send + Unpin + 'static,
    {
        match self {
            Self::Node(node) => node.stream_append(requests, option),
            Self::ThirdVote(file) => file.stream_append(requests, option),
        }
    }

    async fn vote(&mut self, request: VoteRequest, option: RPCOption) -> Rpc<VoteResponse> {
        match self {
            Self::Node(node) => node.vote(request, option).await,
            Self::ThirdVote(file) => file.vote(request, option).await,
        }
    }

    async fn pre_vote(&mut self, request: VoteRequest, option: RPCOption) -> Rpc<VoteResponse> {
        match self {
            Self::Node(node) => node.pre_vote(request, option).await,
            Self::ThirdVote(file) => file.pre_vote(request, option).await,
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest,
        option: RPCOption,
    ) -> Rpc<TransferLeaderResponse> {
        match self {
            Self::Node(node) => node.transfer_leader(request, option).await,
            Self::ThirdVote(file) => file.transfer_leader(request, option).await,
        }
    }

    async fn full_snapshot(
        &mut self,
        vote: RaftVote,
        snapshot: RaftSnapshot,
        cancel: impl Future<Output = ReplicationClosed> + Send + 'static,
        option: RPCOption,
    ) -> Result<SnapshotResponse, StreamingError<TypeConfig>> {
        match self {
            Self::Node(node) => node.full_snapshot(vote, snapshot, cancel, option).await,
            Self::ThirdVote(file) => file.full_snapshot(vote, snapshot, cancel, option).await,
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        match self {
            Self::Node(node) => node.backoff(),
            Self::ThirdVote(file) => file.backoff(),
        }
    }
}
