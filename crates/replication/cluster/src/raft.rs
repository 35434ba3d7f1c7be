//! openraft with this node's types, and what callers need of it: the leader, the led term and read indexes.

use crate::peers::{Peers, Transport};
use futures::future::BoxFuture;
use openraft::errors::{LinearizableReadError, RaftError};
use openraft::metrics::RaftServerMetrics;
use openraft::{Config, ConfigError, Instant as _, LinearizerOption};
use raft_store::raft::TypeConfig;
use raft_store::{LogStore, StateMachine};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

// For readers of the metrics.
pub use openraft::ServerState;
pub use openraft::async_runtime::WatchReceiver;

/// openraft with the types and the state machine of this project.
pub type Raft = openraft::Raft<TypeConfig, StateMachine>;

/// Starts the tasks of openraft for node `id`. The future is boxed, so that they are compiled here, and not again after
/// each edit in `node`.
///
/// # Errors
/// The log or the state cannot be read.
pub fn start(
    id: u64,
    config: Config,
    transport: Transport,
    log: LogStore,
    machine: StateMachine,
) -> BoxFuture<'static, Result<Raft, RaftError<TypeConfig, ConfigError>>> {
    Box::pin(Raft::new(id, Arc::new(config), transport, log, machine))
}

/// Why there is no read index.
#[derive(Debug, thiserror::Error)]
pub enum ReadIndexError {
    /// This node does not lead.
    #[error("this node does not lead")]
    NotLeader,
    /// A majority did not confirm the leader.
    #[error("a majority of the voters did not answer")]
    NoQuorum,
    /// The node is stopping, or its log has failed.
    #[error("the node is stopping")]
    Stopped,
}

/// Returns the log index that a linearizable read must have applied, confirmed by a majority after the call began. Only
/// the leader can answer (Raft thesis, 6.4).
///
/// # Errors
/// [`ReadIndexError`]; nothing has changed.
pub async fn read_index(raft: &Raft) -> Result<u64, ReadIndexError> {
    // openraft sends one heartbeat at a time, so the one that confirms this read may have to wait for another.
    let wait = 2 * Duration::from_millis(raft.config().election_timeout_max);
    let confirmed_now = LinearizerOption::new(Some(Duration::ZERO), true).with_wait_timeout(wait);
    match raft.get_read_log_id(confirmed_now).await {
        Ok((read, _applied)) => Ok(read.log_id().index),
        Err(RaftError::APIError(LinearizableReadError::ForwardToLeader(_))) => {
            Err(ReadIndexError::NotLeader)
        }
        Err(RaftError::APIError(LinearizableReadError::QuorumNotEnough(_))) => {
            Err(ReadIndexError::NoQuorum)
        }
        Err(RaftError::Fatal(_)) => Err(ReadIndexError::Stopped),
    }
}

/// The leader that this node knows of; it may have died since.
pub fn known_leader(raft: &Raft) -> Option<u64> {
    raft.server_metrics().borrow_watched().current_leader
}

/// The members that lack entries of this leader, and take none although they answer its heartbeats.
pub fn stalled_members(raft: &Raft, peers: &Peers) -> Vec<u64> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let confirmed = peers.stand_in().confirmed(&metrics);
    let replicated = confirmed.iter().flatten();
    let behind = replicated.filter(|(_, last)| last.map(|it| it.index) < metrics.last_log_index);
    let behind = behind.map(|(id, _)| *id);
    behind.filter(|id| peers.is_stalled(*id)).collect()
}

/// Waits until this node leads, and returns its term. `None`: Raft has ended.
pub async fn term_begun(raft: &Raft) -> Option<u64> {
    let mut metrics = raft.server_metrics();
    loop {
        {
            let metrics = metrics.borrow_watched();
            if metrics.current_leader == Some(metrics.id) {
                return Some(metrics.vote.leader_id.term);
            }
        }
        metrics.changed().await.ok()?;
    }
}

/// Returns when this node no longer leads in `term`, or Raft has ended.
pub async fn term_over(raft: &Raft, term: u64) {
    let mut metrics = raft.server_metrics();
    let leads = |metrics: &RaftServerMetrics<TypeConfig>| {
        metrics.current_leader == Some(metrics.id) && metrics.vote.leader_id.term == term
    };
    while leads(&metrics.borrow_watched()) {
        if metrics.changed().await.is_err() {
            return;
        }
    }
}

/// The term that this node leads in, if a majority has answered it within the longest election timeout. After that, the
/// others may have elected another leader: a change that is appended then may never get an outcome, so it is refused.
pub fn led_term(raft: &Raft) -> Option<u64> {
    led_term_within(raft, lease(raft))
}

/// As [`led_term`], but if the lease has ended, waits for as long as one lasts: a late answer may renew it. Over slow
/// links, an answer takes nearly that long.
pub async fn led_term_soon(raft: &Raft) -> Option<u64> {
    let end = Instant::now() + lease(raft);
    while led_term(raft).is_none() && Instant::now() < end {
        led_term_within(raft, 2 * lease(raft))?;
        sleep(LEASE_CHECK_INTERVAL).await;
    }
    led_term(raft)
}

/// The term that this node leads in, if a majority has answered a message that is younger than `silence_max`.
fn led_term_within(raft: &Raft, silence_max: Duration) -> Option<u64> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    if metrics.current_leader != Some(metrics.id) {
        return None;
    }
    let voters = metrics.membership_config.membership().voter_ids();
    let alone = voters.eq([metrics.id]);
    let acknowledged = metrics.last_quorum_acked.as_deref();
    let fresh = acknowledged.is_some_and(|at| at.elapsed() < silence_max);
    (alone || fresh).then_some(metrics.current_term)
}

/// Returns when this node no longer leads in `term`, or no majority has answered it for so long that the others have
/// probably elected another leader: one lease, and one election.
pub async fn leadership_lost(raft: &Raft, term: u64) {
    while led_term_within(raft, 2 * lease(raft)) == Some(term) {
        // A majority that becomes silent changes no metrics.
        sleep(LEADERSHIP_CHECK_INTERVAL).await;
    }
}

/// The duration of a leader's lease, which is also the longest election timeout.
pub fn lease(raft: &Raft) -> Duration {
    Duration::from_millis(raft.config().election_timeout_max)
}

/// The shortest time without a heartbeat after which a follower starts an election.
pub(crate) fn election_silence(raft: &Raft) -> Duration {
    lease(raft) + Duration::from_millis(raft.config().election_timeout_min)
}

/// How often a caller looks whether a lease was renewed. Over slow links, a new one may last for a few milliseconds.
pub const LEASE_CHECK_INTERVAL: Duration = Duration::from_millis(5);

/// How often [`leadership_lost`] looks: some times per lease.
const LEADERSHIP_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// How long ago the newest message was sent that a majority has answered. `None`: no message yet, or this node does not
/// lead.
pub fn quorum_silence(raft: &Raft) -> Option<Duration> {
    let metrics = raft.metrics();
    let metrics = metrics.borrow_watched();
    let at = metrics.last_quorum_acked.as_deref()?;
    Some(at.elapsed())
}
