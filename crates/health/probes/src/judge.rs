//! The leader's part: collects the reports of the members, and submits the verdicts that `rule` finds due.
//!
//! All due verdicts are one change, and only one change is in flight. It is never forwarded: a node that no longer leads
//! does not know which members take part.

use super::observers::{Observers, Reports};
use super::relays::{Relayed, Relays};
use super::report::Report;
use super::rule::{Member, unobserved};
use super::site_rule::{SiteRule, publishing_sites};
use super::targets::Targets;
use crate::own_changes::{OwnChanges, while_leading};
use cluster::members::Members;
use cluster::peers::RELAY_TIME;
use cluster::raft::led_term;
use cluster::tasks::at;
use futures::{FutureExt as _, StreamExt as _};
use hosts::failover::{Fault, Judgement, Target};
use hosts::{Command, FormatLevel, Outcome, Projection, Revision, sort};
use monitoring::http::CheckCounts;
use raft_store::Applied;
use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// The part of a node that judges while it leads.
pub struct Judge {
    /// Submits the changes of this node.
    pub changes: OwnChanges,
    /// The reports of the members.
    pub observers: Observers,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// Gets the times at which the recoveries are due.
    pub recoveries: watch::Sender<Vec<(Target, Instant)>>,
    /// The duration of a leader's lease.
    pub lease: Duration,
    /// The newest record format that this node reads.
    pub newest_format: u32,
    /// The counters for the metrics.
    pub counts: Arc<CheckCounts>,
}

/// The streams of the members that take part in Raft, by id.
#[derive(Default)]
struct Feeds(BTreeMap<u64, Feed>);

struct Feed {
    reports: Reports,
    newest: Option<Arc<Report>>,
}

/// A time in which the leader has run and had its majority.
#[derive(Clone, Copy)]
struct Contact {
    since: Instant,
    last: Instant,
}

impl Judge {
    /// Judges in each term that this node leads. Verdicts that are not committed are due again.
    pub async fn run(self) {
        while_leading(&self.observers.members.raft, || self.judge()).await;
    }

    async fn judge(&self) {
        let mut targets = Targets::new(self.applied.clone());
        let (mut rule, mut feeds) = (SiteRule::default(), Feeds::default());
        let mut relays = Relays::default();
        let (mut contact, mut failure) = (None, None);
        let raise_from = Instant::now() + RAISE_DELAY;
        loop {
            let now = Instant::now();
            if targets.all.is_empty() {
                (rule, feeds, relays) = Default::default();
            } else if led_term(&self.observers.members.raft).is_some() {
                let contact = *contact.insert(Contact::renewed(contact, now));
                let nodes = self.observers.members.nodes();
                let all = Vec::from_iter(nodes.keys().copied());
                self.connect(&all, contact, &mut feeds, &mut relays);
                let members = nodes.iter().filter_map(|(id, node)| {
                    let report = match (feeds.0.get(id), relays.of(*id)) {
                        (Some(feed), _) => feed.newest.as_deref(),
                        (None, Relayed::Report(report)) => Some(report),
                        (None, Relayed::Awaited) => None,
                        (None, Relayed::Unreached) => return None,
                    };
                    let name = &node.name;
                    Some(Member { name, report })
                });
                let members: Vec<_> = members.collect();
                let hosts = &targets.state.projection;
                rule.rule.quorum_since = Some(contact.since);
                let mut due = rule.due(hosts, &targets.all, &members, now);
                self.recoveries.send_replace(rule.recoveries.clone());
                if members.len() == all.len() {
                    due.extend(unobserved(&targets.all, &members));
                }
                if !due.is_empty() || (now >= raise_from && self.must_raise_level(hosts, &members))
                {
                    let applied = Revision::new(targets.state.index().unwrap_or(0));
                    let result = if due.is_empty() {
                        self.raise_level(applied).await
                    } else {
                        self.submit(due, applied).await
                    };
                    let before = std::mem::replace(&mut failure, result);
                    if let Some(cause) = &failure {
                        if failure != before {
                            tracing::warn!(%cause, "verdicts are not committed");
                        }
                        sleep(CHECK_INTERVAL).await;
                    }
                }
            }
            // Members become silent and waits end without an event.
            let next = (!targets.all.is_empty()).then(|| now + CHECK_INTERVAL);
            tokio::select! {
                biased;
                () = targets.changed() => {}
                () = feeds.changed() => {}
                () = relays.changed() => {}
                () = at(next) => {}
            }
            // The next decision needs the newest values of all.
            targets.update();
            feeds.changed().now_or_never();
            relays.changed().now_or_never();
        }
    }

    /// Opens the streams of the members that take part in Raft, and has the voters among those ask the others. They begin so
    /// early that the answer is there when a member stops taking part.
    fn connect(&self, all: &[u64], contact: Contact, feeds: &mut Feeds, relays: &mut Relays) {
        let members = &self.observers.members;
        let direct = sort::set(
            all.iter()
                .copied()
                .filter(|id| self.takes_part(*id, contact)),
        );
        let mut voters = members.voters();
        voters.retain(|id| *id != members.id && direct.contains(id));

        let early = SILENCE.max(self.lease).saturating_sub(RELAY_TIME);
        let is_silent = |id: &u64| *id != members.id && members.peers.is_silent(*id, early);
        let silent = Vec::from_iter(all.iter().copied().filter(is_silent));
        relays.keep(&silent, &voters, &members.peers);
        feeds.keep(direct, &self.observers);
    }

    /// Whether member `id` reports by itself: it answers Raft, or has not had the time for that yet.
    fn takes_part(&self, id: u64, contact: Contact) -> bool {
        let Members { id: own, peers, .. } = &self.observers.members;
        id == *own
            || contact.last < contact.since + ANSWER_TIME
            || !peers.is_silent(id, SILENCE.max(self.lease))
    }

    /// Whether a site could need verdicts of its own, and only the format level prevents them. The level cannot wait for
    /// the first of them: it rises only while all members answer, and they are needed in a cut.
    fn must_raise_level(&self, hosts: &Projection, members: &[Member<'_>]) -> bool {
        let all = &self.observers.members;
        let shared_format = || {
            let ids = all.nodes().into_keys();
            all.peers.shared_format(self.newest_format, ids)
        };
        !hosts.allows_site_verdicts()
            && !publishing_sites(members).is_empty()
            && hosts.autonomous_targets().next().is_some()
            && shared_format() >= FormatLevel::SITE_VERDICTS
    }

    /// Submits a change without an effect of its own, with which the leader raises the level. Returns why that failed.
    async fn raise_level(&self, applied: Revision) -> Option<String> {
        let submitted = self.changes.submit("format", Command::Withdraw, applied);
        submitted.await.err()
    }

    /// Submits `due`, which was decided on the state at `applied`. Returns why that failed.
    async fn submit(&self, due: Vec<Judgement>, applied: Revision) -> Option<String> {
        let command = Command::Judge(due.clone());
        let answer = match self.changes.submit("judge", command, applied).await {
            // `None`: the targets or their verdicts have changed meanwhile.
            Ok(answer) => answer?,
            Err(cause) => return Some(cause),
        };
        if let Outcome::Judged(count) = answer.outcome {
            self.counts.judged(count);
        }
        for Judgement { target, fault, .. } in &due {
            let (up, reason) = (fault.is_none(), fault.map(Fault::as_str));
            tracing::info!(%target, up, reason, revision = %answer.revision, "verdict");
        }
        None
    }
}

impl Contact {
    /// The contact at `now`, when the leader has its majority. After a pause or a partition, a new one begins.
    fn renewed(before: Option<Self>, now: Instant) -> Self {
        let unbroken = before.filter(|before| now < before.last + GAP_MAX);
        Self {
            since: unbroken.map_or(now, |before| before.since),
            last: now,
        }
    }
}

impl Feeds {
    /// Opens the missing streams of the members `ids`, and closes the others. A member that returns from silence may
    /// have restarted, so its earlier report is void.
    fn keep(&mut self, ids: BTreeSet<u64>, observers: &Observers) {
        self.0.retain(|id, _| ids.contains(id));
        for id in ids {
            self.0.entry(id).or_insert_with(|| Feed {
                reports: observers.reports(id),
                newest: None,
            });
        }
    }

    /// Takes all reports that have arrived, and waits if there is none. A stream that ends is removed without a return,
    /// so that it is opened again only at the next check.
    async fn changed(&mut self) {
        poll_fn(|context| {
            let mut changed = Poll::Pending;
            self.0.retain(|id, feed| {
                while let Poll::Ready(next) = feed.reports.poll_next_unpin(context) {
                    match next {
                        Some(Ok(report)) => feed.newest = Some(report),
                        Some(Err(error)) => {
                            tracing::debug!(node = id, %error, "no opinions");
                            return false;
                        }
                        None => return false,
                    }
                    changed = Poll::Ready(());
                }
                true
            });
            changed
        })
        .await;
    }
}

/// After this time without an answer to Raft, the opinions of a member are void unless a voter relays them, or after a lease if that is longer.
/// Otherwise the last "up" of a dead box would tie with the other box for ever.
const SILENCE: Duration = Duration::from_secs(1);

/// How long all members count after a contact begins: the longest supported round trip. The leader has its majority
/// with the first answers, and those members alone may be a minority on a target.
const ANSWER_TIME: Duration = Duration::from_millis(250);

/// The longest time between two checks of one contact. With a lease, it is shorter than [`SILENCE`].
const GAP_MAX: Duration = Duration::from_millis(500);

/// How long a node leads before it raises the format level by itself. Until then, an upgrade that fails can be taken back.
const RAISE_DELAY: Duration = Duration::from_mins(2);

/// How often the leader applies the rule without an event, while there are targets.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
