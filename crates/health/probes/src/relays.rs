//! The opinions of members that the leader does not reach, as other voters get them: a cut is not a death (ADR 90).

use super::report::Report;
use cluster::peers::Peers;
use futures::stream::{self, BoxStream, StreamExt as _};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The relays by the id of the silent member, and that of the voter that asks it.
#[derive(Default)]
pub(super) struct Relays(BTreeMap<(u64, u64), Relay>);

struct Relay {
    answers: BoxStream<'static, Option<Report>>,
    newest: Option<(Instant, Report)>,
    /// The attempts in a row without a report.
    misses: u32,
}

/// What the voters know of a silent member.
pub(super) enum Relayed<'a> {
    Report(&'a Report),
    /// A voter is still trying to reach it.
    Awaited,
    /// No voter reaches it.
    Unreached,
}

impl Relays {
    /// Lets each of the `voters` ask each `silent` member, and ends all other relays.
    pub(super) fn keep(&mut self, silent: &[u64], voters: &[u64], peers: &Arc<Peers>) {
        self.0
            .retain(|(id, via), _| silent.contains(id) && voters.contains(via));
        for &id in silent {
            for &via in voters.iter().filter(|via| **via != id) {
                self.0.entry((id, via)).or_insert_with(|| Relay {
                    answers: answers(Arc::clone(peers), id, via),
                    newest: None,
                    misses: 0,
                });
            }
        }
    }

    pub(super) fn of(&self, id: u64) -> Relayed<'_> {
        let relays = || {
            self.0
                .range((id, 0)..=(id, u64::MAX))
                .map(|(_, relay)| relay)
        };
        let reports = relays().filter_map(|relay| relay.newest.as_ref());
        match reports.max_by_key(|(at, _)| *at) {
            Some((_, report)) => Relayed::Report(report),
            None if relays().any(|relay| relay.misses == 0) => Relayed::Awaited,
            None => Relayed::Unreached,
        }
    }

    /// Takes all answers that have arrived, and waits if there is none.
    pub(super) async fn changed(&mut self) {
        poll_fn(|context| {
            let mut changed = Poll::Pending;
            for relay in self.0.values_mut() {
                while let Poll::Ready(Some(answer)) = relay.answers.poll_next_unpin(context) {
                    relay.note(answer);
                    changed = Poll::Ready(());
                }
            }
            changed
        })
        .await;
    }
}

impl Relay {
    fn note(&mut self, answer: Option<Report>) {
        if let Some(report) = answer {
            self.newest = Some((Instant::now(), report));
            self.misses = 0;
            return;
        }
        self.misses = self.misses.saturating_add(1);
        // One lost call must not take a whole site out of the verdicts.
        if self.misses > 1 {
            self.newest = None;
        }
    }
}

/// Has `via` ask member `id` again and again.
fn answers(peers: Arc<Peers>, id: u64, via: u64) -> BoxStream<'static, Option<Report>> {
    let answers = stream::unfold((Duration::ZERO, 0_u32), move |(pause, misses)| {
        let peers = Arc::clone(&peers);
        async move {
            sleep(pause).await;
            let report = peers.relayed_checks(via, id).await.map(Report::from_wire);
            let misses = if report.is_some() {
                0
            } else {
                misses.saturating_add(1)
            };
            let pause = if misses < QUICK_MISSES {
                PAUSE
            } else {
                DEAD_PAUSE
            };
            Some((report, (pause, misses)))
        }
    });
    answers.boxed()
}

/// The pause between two requests, by which a relayed opinion is late.
const PAUSE: Duration = Duration::from_millis(250);

/// After so many attempts without a report, the member is dead or far away, and is asked only as often as the status is.
const QUICK_MISSES: u32 = 4;
const DEAD_PAUSE: Duration = Duration::from_secs(2);
