//! Gives a vote to learners that have proved reliable, and spreads the votes over sites.
//!
//! A new node is a learner: it gets all changes, and delays none of them while it catches up. Clusters have 1, 2, 3, 5
//! or 7 voters, because with an even number above that no more of them may fail than with one less. So a fourth node
//! stays in reserve until a voter is removed or a fifth node is reliable, too. `cluster::layout` chooses the voters. The file
//! that is the third vote of two nodes does not count, and leaves before a third node gets its vote.

use super::guards::check_removal;
use super::{ANSWER_TIME, Basis, Membership, MembershipError};
use cluster::layout::{Seat, next_change};
use cluster::members::{is_due, is_suspended};
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use proto::concurrent::join_all;
use proto::peer::PeerStatus;
use raft_store::raft::TypeConfig;
use raft_store::record;
use std::collections::BTreeMap;
use std::future::pending;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::{Instant, MissedTickBehavior, interval};

/// Time between two checks of the learners.
const INTERVAL: Duration = Duration::from_secs(1);

/// How many of the log entries that existed at the last check a learner may lack.
const LACKED_MAX: u64 = 64;

/// How long a learner must have had nearly all entries.
const STEADY_TIME: Duration = Duration::from_secs(10);

/// With no more nodes than these, all of them vote.
const FEWEST_SPREAD: usize = 3;

/// Timeout for a promotion.
const PROMOTION_TIME: Duration = Duration::from_secs(5);

/// Since when the learners have had nearly all log entries.
#[derive(Debug, Default)]
struct Progress {
    steady_since: BTreeMap<u64, Instant>,
    /// The last log index at the previous check.
    last: u64,
}

impl Progress {
    /// Reads the log indexes that the learners have `confirmed`; `last` is the last one of this node.
    fn note(&mut self, last: u64, confirmed: &BTreeMap<u64, u64>, now: Instant) {
        let due = self.last.saturating_sub(LACKED_MAX);
        self.last = last;
        let steady = confirmed.iter().filter(|(_, index)| **index >= due);
        self.steady_since = steady
            .map(|(id, _)| (*id, self.steady_since.get(id).copied().unwrap_or(now)))
            .collect();
    }

    /// The learners that have been steady for long enough.
    fn steady(&self, now: Instant) -> Vec<u64> {
        let since = self.steady_since.iter();
        let long = since.filter(|(_, since)| now.duration_since(**since) >= STEADY_TIME);
        long.map(|(id, _)| *id).collect()
    }
}

impl Membership {
    /// Gives and takes votes while this node leads. Never returns.
    pub(super) async fn arrange_votes(&self) {
        loop {
            self.until_votes_may_change().await;
            let mut progress = Progress::default();
            // The steady learners at the last attempt that has changed nothing, and when to ask again.
            let mut rest: Option<(Vec<u64>, Instant)> = None;
            let mut ticks = interval(INTERVAL);
            ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
            while may_change_votes(&self.raft.server_metrics().borrow_watched()) {
                ticks.tick().await;
                let now = Instant::now();
                let (last, confirmed) = self.confirmed_by_learners();
                progress.note(last, &confirmed, now);
                let steady = progress.steady(now);
                if rest
                    .as_ref()
                    .is_some_and(|(known, until)| *known == steady && now < *until)
                {
                    continue;
                }
                let has_changed = self.change_one_vote(&steady).await;
                rest = (!has_changed).then(|| (steady, now + STEADY_TIME));
            }
        }
    }

    /// Returns when this node leads, and has so many members that a vote could change.
    async fn until_votes_may_change(&self) {
        let mut metrics = self.raft.server_metrics();
        while !may_change_votes(&metrics.borrow_watched()) {
            if metrics.changed().await.is_err() {
                // Raft has ended, and the node is about to stop.
                pending::<()>().await;
            }
        }
    }

    /// The last log index, and the last one that each learner has confirmed.
    fn confirmed_by_learners(&self) -> (u64, BTreeMap<u64, u64>) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        let learners = metrics.membership_config.membership().non_write_voter_ids();
        let replicated = self.peers.stand_in().confirmed(&metrics);
        let confirmed = |id: u64| Some((id, replicated.as_ref()?.get(&id)?.as_ref()?.index));
        let last = metrics.last_log_index.unwrap_or(0);
        (last, learners.filter_map(confirmed).collect())
    }

    /// Gives or takes one vote, if that is due. Only a `steady` learner gets one. Returns whether it did.
    async fn change_one_vote(&self, steady: &[u64]) -> bool {
        let stored = self.stored();
        let voting = stored.voter_ids().filter(|id| !is_third_vote(*id));
        let voting = Vec::from_iter(voting);
        if steady.is_empty() && voting.len() <= FEWEST_SPREAD {
            return false;
        }
        let nodes = stored
            .nodes()
            .map(|(id, _)| *id)
            .filter(|id| !is_third_vote(*id));
        let seats = nodes.map(|id| self.seat(id, voting.contains(&id), steady.contains(&id)));
        let Some(id) = next_change(&join_all(seats).await, self.own) else {
            return false;
        };

        // A request of an operator goes first.
        let Ok(_turn) = self.turn.try_lock() else {
            return false;
        };
        let deadline = Instant::now() + PROMOTION_TIME;
        match self.basis(deadline).await {
            Ok(basis) if basis.stored.log_id() != stored.log_id() => false,
            Ok(basis) if voting.contains(&id) => self.take_vote(&basis, id, deadline).await,
            Ok(basis) => self.promote(basis, id, deadline).await,
            Err(_) => false,
        }
    }

    /// Asks member `id` for what decides on its vote.
    async fn seat(&self, id: u64, has_vote: bool, is_steady: bool) -> Seat {
        let silent = Seat {
            id,
            place: None,
            is_witness: false,
            has_vote,
            may_vote: false,
            is_sound: false,
        };
        if id == self.own {
            return Seat {
                place: Some(self.place.clone()),
                is_witness: self.is_witness,
                is_sound: true,
                ..silent
            };
        }
        let Ok(status) = self.peers.status(id, Instant::now() + ANSWER_TIME).await else {
            return silent;
        };
        let mut seat = status
            .node
            .as_ref()
            .map_or(silent, |node| Seat::of(node, has_vote));
        if !has_vote && seat.may_vote {
            // The layout waits for a learner that may vote later.
            seat.may_vote = is_steady && self.may_vote(id, &status);
            seat.is_sound &= seat.may_vote;
        }
        seat
    }

    /// Makes voter `id` a learner. Returns whether it did.
    async fn take_vote(&self, basis: &Basis, id: u64, deadline: Instant) -> bool {
        let mut voting = basis.voting();
        voting.remove(&id);
        match self.write(basis, voting, basis.nodes(), deadline).await {
            Ok(index) => {
                tracing::info!(node = %self.name(id), id, index, "this node is in reserve from now on, so that the votes are spread");
                true
            }
            Err(error) => {
                tracing::info!(node = %self.name(id), id, %error, "this node keeps its vote for now");
                false
            }
        }
    }

    /// Gives a vote to learner `id`, unless something prevents that now. Returns whether it did.
    async fn promote(&self, basis: Basis, id: u64, deadline: Instant) -> bool {
        let holds_third_vote = basis.third_vote().is_some() && self.third_vote.is_held();
        if holds_third_vote || self.peers.stand_in().absent().is_some() {
            // The other node still lacks changes, and would delay the next one.
            return false;
        }
        // Every voter may have to certify new members.
        if let Err(error) = self.authorities.share(id, deadline).await {
            tracing::info!(node = %self.name(id), id, %error, "this learner did not get a vote");
            return false;
        }
        match self.give_vote(basis, id, deadline).await {
            Ok(index) => {
                tracing::info!(node = %self.name(id), id, index, "this learner votes from now on");
                true
            }
            Err(error) => {
                tracing::info!(node = %self.name(id), id, %error, "this learner did not get a vote");
                false
            }
        }
    }

    /// Gives a vote to node `id`, and returns the index of the log entry.
    async fn give_vote(
        &self,
        mut basis: Basis,
        id: u64,
        deadline: Instant,
    ) -> Result<u64, MembershipError> {
        let third_vote = basis.third_vote();
        if let Some(file_id) = third_vote {
            // With four voters, changes would need three. From here to the next entry, they need both nodes.
            let voters = self.voters(&basis).await;
            check_removal(&voters, file_id.voter_id(), true)?;
            self.write_without_third_vote(&basis, file_id, deadline)
                .await?;
            basis = self.basis(deadline).await?;
        }
        let (mut voting, nodes) = (basis.voting(), basis.nodes());
        voting.insert(id);
        // The voters that answer are a majority, and so they are together with the new one.
        let written = self.write(&basis, voting, nodes, deadline).await;
        if let Some(file_id) = third_vote {
            self.delete_file(file_id).await;
        }
        written
    }

    /// Whether this learner answers and may vote: by its own status, its clock, and the record format that it reads.
    pub(super) async fn is_reliable(&self, id: u64) -> bool {
        let status = self.peers.status(id, Instant::now() + ANSWER_TIME).await;
        status.is_ok_and(|status| self.may_vote(id, &status))
    }

    fn may_vote(&self, id: u64, status: &PeerStatus) -> bool {
        let Some(node) = &status.node else {
            return false;
        };
        let level = self.applied.borrow().projection.position().level;
        let level = level.map_or(record::UNREPORTED, |level| level.format);
        let reason = [&node.problem, &node.vote_obstacle].into_iter();
        let reason = reason.map(String::as_str).find(|why| !why.is_empty());
        if let Some(why) = reason {
            tracing::debug!(node = %node.name, id, why, "this learner does not get a vote");
        }
        reason.is_none()
            && !is_suspended(node)
            && status.newest_format >= level
            && !self.clocks.borrow().others_off.contains(&id)
    }
}

/// Whether this node leads, and a learner could get a vote, or the votes could be spread in another way.
fn may_change_votes(metrics: &RaftServerMetrics<TypeConfig>) -> bool {
    let membership = metrics.membership_config.membership();
    let voters = membership
        .voter_ids()
        .filter(|id| !is_third_vote(*id))
        .count();
    let learners = membership.non_write_voter_ids().count();
    metrics.current_leader == Some(metrics.id)
        && (is_due(voters, learners) || voters + learners > FEWEST_SPREAD)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn there_are_one_two_three_five_or_seven_voters() {
        for (learners, expected) in [
            (0, [0, 1, 2, 3, 4, 5, 6, 7]),
            (1, [0, 2, 3, 3, 5, 5, 7, 7]),
            (2, [0, 3, 3, 5, 5, 7, 7, 7]),
            (8, [0, 7, 7, 7, 7, 7, 7, 7]),
        ] {
            for (before, expected) in expected.into_iter().enumerate() {
                let (mut voters, mut left) = (before, learners);
                while is_due(voters, left) {
                    (voters, left) = (voters + 1, left - 1);
                }
                assert_eq!(voters, expected, "{before} and {learners}");
            }
        }
    }

    #[test]
    fn a_learner_must_keep_up_for_some_time() {
        let start = Instant::now();
        let mut progress = Progress::default();
        // Seconds, the last log index of the leader and of two learners, and the learners that are reliable then.
        for (second, last, confirmed, steady) in [
            (0, 1000, [10, 1000], &[][..]),
            (5, 5000, [950, 5000], &[]),
            (10, 9000, [4936, 9000], &[1, 2]),
            (11, 9100, [8935, 9100], &[2]),
            (12, 9100, [9100, 9036], &[2]),
            (21, 9100, [9100, 9100], &[2]),
            (22, 9100, [9100, 9100], &[1, 2]),
        ] {
            let now = start + Duration::from_secs(second);
            progress.note(
                last,
                &BTreeMap::from([(1, confirmed[0]), (2, confirmed[1])]),
                now,
            );
            assert_eq!(progress.steady(now), steady, "after {second} s");
        }
    }
}
