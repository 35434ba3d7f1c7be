//! Sends the leader's heartbeats.
//!
//! openraft would send them at a fixed interval. This task sends half as many while they are answered quickly, and one at
//! the moment when the leader must take the third vote.
//!
//! openraft pauses for up to 2 s between its attempts to send entries to an unreachable member. The first answered heartbeat
//! ends that pause: until the entries arrive, the resolver of that member gives old answers.

use crate::peers::Peers;
use crate::raft::{Raft, lease, quorum_silence};
use crate::tasks::PartResult;
use crate::third_vote::ThirdVote;
use openraft::async_runtime::WatchReceiver as _;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// Sends heartbeats while this node leads, until `stop`. `interval` is the time between two on slow links.
///
/// # Errors
/// None: another part reports the end of Raft.
pub async fn run(
    raft: Raft,
    peers: Arc<Peers>,
    third_vote: Arc<ThirdVote>,
    interval: Duration,
    stop: CancellationToken,
) -> PartResult {
    raft.runtime_config().tick(false);
    tokio::select! {
        () = send(&raft, &peers, &third_vote, interval) => {}
        () = stop.cancelled() => {}
    }
    // Raft stops later than this part, and sends heartbeats itself until then.
    raft.runtime_config().tick(true);
    stop.cancelled().await;
    Ok(())
}

/// Sends heartbeats until Raft ends.
async fn send(raft: &Raft, peers: &Peers, third_vote: &ThirdVote, interval: Duration) {
    let mut metrics = raft.server_metrics();
    let mut next = interval;
    let mut silent = BTreeSet::new();
    loop {
        let leads = metrics.borrow_watched().state.is_leader();
        if leads && raft.trigger().heartbeat().await.is_err() {
            return;
        }
        let members = Arc::clone(&metrics.borrow_watched().membership_config);
        let ids = members.membership().nodes().map(|(id, _)| *id);
        let returned = returned(
            &mut silent,
            ids.filter(|id| peers.is_silent(*id, lease(raft))),
        );
        if leads && !returned.is_empty() && raft.trigger().reset_backoff(returned).await.is_err() {
            return;
        }

        next = pause(interval, next, quorum_silence(raft));
        // A heartbeat takes the third vote. The leader must have it before a follower that takes the leader for gone.
        let due = Instant::now() + next;
        let due = third_vote.ask_at().map_or(due, |at| at.min(due));
        tokio::select! {
            changed = metrics.changed() => if changed.is_err() {
                return;
            },
            () = sleep_until(due), if leads => {}
        }
    }
}

/// Replaces the `silent` members with those of `now`, and returns the ones that have left the set.
fn returned(silent: &mut BTreeSet<u64>, now: impl Iterator<Item = u64>) -> Vec<u64> {
    let before = std::mem::replace(silent, now.collect());
    before.difference(silent).copied().collect()
}

/// The time between this heartbeat and the next: twice `interval` if a majority has answered the last one, which was
/// sent `last` ago. `silence` is the age of the newest message that a majority has answered.
///
/// On links with a longer round trip than `interval`, the answers thus renew the leader's lease as often as they can.
fn pause(interval: Duration, last: Duration, silence: Option<Duration>) -> Duration {
    // Timers may be late by half of the interval.
    let is_answered = silence.is_some_and(|silence| silence < last + interval / 2);
    if is_answered { 2 * interval } else { interval }
}

#[cfg(test)]
mod tests {
    use super::*;

    const INTERVAL: Duration = Duration::from_millis(100);

    #[test]
    fn a_member_returns_once_after_each_silence() {
        let mut silent = BTreeSet::new();
        let rounds: [&[u64]; 5] = [&[2, 3], &[3], &[3], &[2, 3], &[]];
        let returns = rounds.map(|now| returned(&mut silent, now.iter().copied()));
        assert_eq!(returns, [vec![], vec![2], vec![], vec![], vec![2, 3]]);
    }

    /// The heartbeats in 20 s on links with this round trip, and the greatest age of the last answered one.
    ///
    /// openraft sends one heartbeat at a time. One that is due meanwhile is sent after the answer, and later ones
    /// replace it. The age counts from the time at which the heartbeat was due.
    fn heartbeats(round_trip: Duration) -> (u32, Duration) {
        let (mut now, mut next, mut last) = (Duration::ZERO, Duration::ZERO, INTERVAL);
        let (mut waiting, mut answered): (Option<Duration>, Option<Duration>) = (None, None);
        let mut in_flight: Option<(Duration, Duration)> = None;
        let (mut sent, mut oldest) = (0, Duration::ZERO);
        while now < Duration::from_secs(20) {
            oldest = oldest.max(answered.map_or(Duration::ZERO, |due| now - due));
            if let Some((due, _)) = in_flight.take_if(|(_, answer)| *answer <= now) {
                answered = Some(due);
            }
            if now == next {
                waiting = Some(now);
                last = pause(INTERVAL, last, answered.map(|due| now - due));
                next += last;
            }
            if in_flight.is_none()
                && let Some(due) = waiting.take()
            {
                in_flight = Some((due, now + round_trip));
                sent += 1;
            }
            now += Duration::from_millis(1);
        }
        (sent, oldest)
    }

    #[test]
    fn fast_links_get_half_of_the_heartbeats() {
        for (round_trip, per_second) in [(1, 5), (90, 5), (110, 9), (200, 5), (250, 4)] {
            let (sent, _) = heartbeats(Duration::from_millis(round_trip));
            assert_eq!(sent / 20, per_second, "{round_trip} ms");
        }
    }

    #[test]
    fn answers_renew_the_lease_in_time_on_links_of_up_to_170_ms() {
        let lease = Duration::from_millis(450);
        for round_trip in (1..=170).map(Duration::from_millis) {
            let (_, oldest) = heartbeats(round_trip);
            assert!(oldest <= lease, "{round_trip:?}: {oldest:?}");
        }
    }
}
