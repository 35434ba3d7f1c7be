//! The task of a node that continues alone: it starts the stand-in, watches for the absent node, and deletes the mark.

use super::Marker;
use super::stand_in::{Phase, StandIn};
use crate::Handles;
use crate::backoff::Backoff;
use crate::divergence::{Diverged, Divergence};
use crate::leadership_transfer::resign;
use crate::members::is_suspended;
use crate::raft::led_term;
use crate::stalled_disk::STALLED_AFTER;
use crate::tasks::PartResult;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::Fatal;
use proto::peer::PeerStatus;
use raft_store::blocking::run_blocking;
use raft_store::log::Log;
use raft_store::raft::{RaftLogId, StoredMembership, TypeConfig};
use std::convert::Infallible;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{Meeting, Side, is_third_vote, meet};
use tokio::time::{Instant, sleep};

/// The task. It rests until an admin lets this node continue alone.
#[derive(Debug)]
pub struct Survivor {
    pub handles: Handles,
    pub log: Log,
    pub marker: Arc<Marker>,
    /// Stops this node so that it takes the state of a leader.
    pub divergence: Arc<Divergence>,
}

/// The answer of the absent node.
struct Returned {
    side: Side,
    /// Its leader, unless that is this node.
    leader: Option<Diverged>,
}

/// An error means that Raft has ended.
type RaftResult<T> = Result<T, Fatal<TypeConfig>>;

/// The pause between two calls to the absent node.
const ASK_INTERVAL: Duration = Duration::from_millis(500);

/// How long that node may take to answer.
const ANSWER_TIME: Duration = Duration::from_secs(1);

/// For this time, it must answer before it catches up: a machine that boots often interrupts its node once more.
const STEADY_TIME: Duration = Duration::from_secs(2);

/// How long changes wait for a node that catches up without progress. The time grows with each attempt, because the transfer
/// of a large snapshot shows no progress.
const PATIENCE: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(320));

impl Survivor {
    /// Runs until the node stops.
    ///
    /// # Errors
    /// Raft has ended, or the mark cannot be deleted.
    pub async fn run(self) -> PartResult {
        // After a restart, the other node is asked first: these data may be an older copy.
        let mut asks_first = self.stand_in().absent().is_some();
        loop {
            self.stand_in()
                .until_marked(|mark| mark.absent.is_some())
                .await;
            let Some(absent) = self.stand_in().absent() else {
                continue;
            };
            let name = self.handles.peers.name_of(absent);
            tracing::warn!(without = %name, "this node continues alone");

            tokio::select! {
                biased;
                () = self.until_mark_is_obsolete(absent) => {}
                Err(fatal) = self.continue_without(absent, asks_first) => return Err(fatal.into()),
            }

            let marker = Arc::clone(&self.marker);
            run_blocking(self.handles.work, move || marker.end(Some(absent))).await??;
            tracing::info!(node = %name, "the absent node has all changes, or is removed");
            asks_first = false;
        }
    }

    /// Returns when `absent` has every acknowledged change, or the two nodes are no pair any more.
    async fn until_mark_is_obsolete(&self, absent: u64) {
        let mut states = self.handles.applied.clone();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            let term = state.applied.map_or(0, |last| last.leader_id.term);
            if self.stand_in().stop_after_commit(term) {
                return;
            }

            // After a restart, the applied members may be older than the pair. A removal counts only once it is applied.
            let newest = self.membership();
            let is_current = state.membership.log_id() >= newest.log_id();
            if is_current && other_of_pair(self.handles.id, &state.membership) != Some(absent) {
                return;
            }
            // A third voter has arrived between the check for a pair and the mark, so the stand-in has not begun.
            if newest.voter_ids().count() > 2 {
                return;
            }

            drop(state);
            if states.changed().await.is_err() {
                // Another part reports the end of the state machine.
                pending::<()>().await;
            }
        }
    }

    /// Follows [`meet`] for ever.
    async fn continue_without(&self, absent: u64, asks_first: bool) -> RaftResult<Infallible> {
        self.rule_out_copy().await;
        if !asks_first {
            self.serve(absent).await?;
        }

        let mut patience = PATIENCE.first;
        let mut catch_up_at = None;
        loop {
            let returned = self.ask(absent).await;
            match returned.map(|other| (meet(self.own_side(), other.side), other)) {
                None | Some((Meeting::StandIn, _)) => {
                    patience = PATIENCE.first;
                    catch_up_at = None;
                }
                Some((Meeting::TakeState, other)) => self.take_state(&other),
                Some((Meeting::Yield, _)) => self.yield_to(absent).await,
                Some((Meeting::CatchUp, _)) => {
                    let now = Instant::now();
                    if now >= *catch_up_at.get_or_insert(now + STEADY_TIME) {
                        self.catch_up(absent, patience).await?;
                        // If no attempt succeeds, changes are still possible for a third of the time.
                        catch_up_at = Some(Instant::now() + patience);
                        patience = PATIENCE.after(patience);
                    }
                }
            }
            self.serve(absent).await?;
            sleep(ASK_INTERVAL).await;
        }
    }

    /// Never returns in a clone of a running node, which has its mark, too. The clone stops instead.
    async fn rule_out_copy(&self) {
        let members = self.membership();
        let own = members.membership().get_node(&self.handles.id);
        let address = own.map_or("", |own| own.address.as_str());
        if self.handles.peers.find_original(None, address).await {
            pending::<()>().await;
        }
    }

    /// Lets the stand-in answer, and ends the waits of Raft.
    async fn serve(&self, absent: u64) -> RaftResult<()> {
        let trigger = self.handles.raft.trigger();
        if self.stand_in().enter(Phase::Serving) {
            trigger.reset_backoff([absent]).await?;
            // Without effect on a leader, which keeps its term and its edit session.
            trigger.elect(true).await?;
        }
        Ok(())
    }

    /// Asks `absent` for its vote, so that Raft sends it the log. Returns only if that fails.
    async fn catch_up(&self, absent: u64, patience: Duration) -> RaftResult<()> {
        let Handles { raft, peers, .. } = &self.handles;
        let node = peers.name_of(absent);
        tracing::info!(%node, "the absent node is back; changes wait until it has caught up");
        self.stand_in().enter(Phase::CatchingUp);

        let mut confirmed = None;
        let mut deadline = Instant::now() + patience;
        while Instant::now() < deadline {
            // In each round, because the last vote of the stand-in may arrive late.
            if self.resign_served_term(absent).await {
                raft.trigger().elect(true).await?;
            }
            sleep(ASK_INTERVAL).await;

            let is_still_back = match self.ask(absent).await {
                Some(other) => meet(self.own_side(), other.side) == Meeting::CatchUp,
                None => !peers.is_silent(absent, ANSWER_TIME),
            };
            if !is_still_back {
                break;
            }
            let confirmed_now = self.confirmed_by(absent);
            if confirmed_now > confirmed {
                confirmed = confirmed_now;
                deadline = Instant::now() + patience;
            }
        }
        tracing::warn!(%node, "the absent node has not caught up; continuing alone");
        Ok(())
    }

    /// Votes for `absent`, and takes its state when it leads. Returns if it fails or gets a mark before that.
    async fn yield_to(&self, absent: u64) {
        self.stand_in().enter(Phase::Yielding);
        while let Some(other) = self.ask(absent).await
            && other.side.changes_alone.is_none()
        {
            self.resign_served_term(absent).await;
            self.take_state(&other);
            sleep(ASK_INTERVAL).await;
        }
    }

    fn take_state(&self, other: &Returned) {
        if let Some(leader) = other.leader {
            self.divergence.note(leader);
        }
    }

    /// Ends a leadership in which the stand-in has answered, and returns whether there was one.
    async fn resign_served_term(&self, absent: u64) -> bool {
        let raft = &self.handles.raft;
        let metrics = raft.server_metrics().borrow_watched().clone();
        let is_served =
            metrics.state.is_leader() && self.stand_in().has_served(metrics.vote.leader_id.term);
        if is_served {
            resign(raft, metrics.vote, absent).await;
        }
        is_served
    }

    /// Calls `absent`. `None`: it cannot take part.
    async fn ask(&self, absent: u64) -> Option<Returned> {
        let Handles { id, peers, .. } = &self.handles;
        let status = peers.status(absent, Instant::now() + ANSWER_TIME).await;
        let status = status.ok().filter(takes_part)?;
        let node = status.node?;

        let has_other_leader = ![0, *id].contains(&status.leader);
        let deadline = Instant::now() + ANSWER_TIME;
        let has_quorum =
            has_other_leader && peers.read_index(status.leader, deadline).await.is_ok();
        Some(Returned {
            side: Side {
                id: absent,
                term: node.term,
                last_term: status.last_log_term.unwrap_or(0),
                changes_alone: node.continues_alone.map(|alone| alone.changes),
                has_quorum,
            },
            leader: has_other_leader.then_some(Diverged {
                leader: status.leader,
                term: node.term,
            }),
        })
    }

    fn own_side(&self) -> Side {
        let state = Arc::clone(&self.handles.applied.borrow());
        let applied_term = state.applied.map_or(0, |last| last.leader_id.term);
        let log = self.log.state();
        Side {
            id: self.handles.id,
            term: log.vote.map_or(0, |vote| vote.term),
            last_term: log.last.map_or(0, |last| last.term),
            changes_alone: self.stand_in().changes_in(&state.projection),
            has_quorum: led_term(&self.handles.raft) == Some(applied_term),
        }
    }

    /// The last entry that `absent` itself has confirmed to this leader.
    fn confirmed_by(&self, absent: u64) -> Option<RaftLogId> {
        let metrics = self.handles.raft.metrics().borrow_watched().clone();
        *self.stand_in().confirmed(&metrics)?.get(&absent)?
    }

    /// The newest membership in the log.
    fn membership(&self) -> Arc<StoredMembership> {
        let metrics = self.handles.raft.server_metrics();
        Arc::clone(&metrics.borrow_watched().membership_config)
    }

    fn stand_in(&self) -> &StandIn {
        self.handles.peers.stand_in()
    }
}

/// The other voter, if `own` is one of exactly two nodes that vote, and they have no third vote.
pub fn other_of_pair(own: u64, members: &StoredMembership) -> Option<u64> {
    let (found, others): (Vec<u64>, Vec<u64>) = members.voter_ids().partition(|id| *id == own);
    match others[..] {
        [other] if !found.is_empty() && !is_third_vote(other) => Some(other),
        _ => None,
    }
}

/// Whether the node with this status can vote and store entries.
pub fn takes_part(status: &PeerStatus) -> bool {
    let Some(node) = &status.node else {
        return false;
    };
    let flush_time = Duration::from_millis(node.flush_ms.unwrap_or(0).into());
    status.formed && !is_suspended(node) && flush_time < STALLED_AFTER
}
