//! Probes the targets of this node at their intervals, and forms its opinions.
//!
//! A result that differs from the opinion is repeated a quarter interval after its start; two equal results change the
//! opinion. The probes of one check start together for all addresses, and their opinions are reported together, so a common
//! outage moves no name. Different checks are spread over the interval, so that a small server gets no burst.
//! With `--down-after`, probes must also have failed for that time. All times are monotonic.

use super::failing::Failing;
use super::probe::{Permitted, Prober};
use super::reached::{Reached, is_in_history};
use super::report::Report;
use super::targets::Targets;
use cluster::tasks::{PartResult, at};
use futures::stream::{self, AbortHandle, Abortable, BoxStream, SelectAll, StreamExt as _};
use hosts::failover::{
    Candidate, Fault, Mode, Opinion, Own, Probe, Standing, Target, TargetState, Timing,
};
use hosts::{Hostname, Projection};
use monitoring::cluster_status::failover::Opinions;
use monitoring::http::CheckCounts;
use raft_store::Applied;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The part of a node that probes.
pub struct Observer {
    /// This node's id.
    pub own: u64,
    /// Makes the probes.
    pub prober: Prober,
    /// The newest applied projection.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// The last index in the log when the node started.
    pub logged: u64,
    /// The targets that the node had found down before its start, while it decided alone. They are not booting.
    pub found_down: Vec<Target>,
    /// The own verdicts of this node.
    pub own_verdicts: watch::Receiver<Own>,
    /// The targets that this node has once found up.
    pub reached: Reached,
    /// Gets the opinions, for the status.
    pub opinions: watch::Sender<Opinions>,
    /// Has the site of this node from the beginning.
    pub report: watch::Sender<Arc<Report>>,
    /// The counters for the metrics.
    pub counts: Arc<CheckCounts>,
}

/// The observed targets.
struct Observed<'a> {
    observer: &'a Observer,
    /// The origin of all intervals.
    started: Instant,
    /// The first applied membership with this node. A node that joins has an empty log at its start.
    admitted: Option<u64>,
    /// The targets with the verdict "down".
    down: Vec<Target>,
    /// The targets without a site that the site of this node also judges for itself.
    judged_by_site: BTreeSet<Target>,
    /// The [`standbys`] of each target, during [`BOOT_TIME`].
    standbys: BTreeMap<Target, Vec<Target>>,
    targets: BTreeMap<Target, Watched>,
    /// The slot of each check; see [`phase`].
    slots: BTreeMap<(Probe, Option<Hostname>), u8>,
    changes: SelectAll<Abortable<BoxStream<'a, (Target, Seen)>>>,
}

/// What the probes of a target show: the opinion, the status code behind it, and failures that do not count yet.
type Seen = (Option<Opinion>, u16, Option<Failing>);

struct Watched {
    timing: Timing,
    opinion: Option<Opinion>,
    /// The status code behind the opinion, or 0.
    status: u16,
    failing: Option<Failing>,
    /// Whether the target existed when the node started.
    is_old: bool,
    /// Ends its probes.
    abort: AbortHandle,
}

/// The probes of one target.
struct Series<'a> {
    permitted: Permitted<'a>,
    counts: &'a CheckCounts,
    timing: Timing,
    origin: Instant,
    /// The time of its probes within each interval.
    phase: Duration,
    next: Instant,
    opinion: Option<Opinion>,
    status: u16,
    /// The failures since the last success, while the opinion does not have them.
    failing: Option<Failing>,
}

impl Observer {
    /// Probes until `stop`.
    ///
    /// # Errors
    /// None: a failed probe is an opinion.
    pub async fn run(self, stop: CancellationToken) -> PartResult {
        stop.run_until_cancelled(self.observe()).await;
        Ok(())
    }

    async fn observe(&self) {
        let mut targets = Targets::new(self.applied.clone());
        let mut observed = Observed {
            observer: self,
            started: Instant::now(),
            admitted: None,
            down: Vec::new(),
            judged_by_site: BTreeSet::new(),
            standbys: BTreeMap::new(),
            targets: BTreeMap::new(),
            slots: BTreeMap::new(),
            changes: SelectAll::new(),
        };
        observed.follow(&targets);
        let mut own_verdicts = self.own_verdicts.clone();
        // When changed opinions are reported.
        let mut gathered = None;
        loop {
            if gathered.is_none() {
                observed.report();
            }
            let booted = observed.has_booting().then(|| observed.started + BOOT_TIME);
            tokio::select! {
                biased;
                () = targets.changed() => observed.follow(&targets),
                Some((target, seen)) = observed.changes.next() => {
                    observed.note(&target, seen);
                    gathered.get_or_insert(Instant::now() + GATHER_TIME);
                }
                Ok(()) = own_verdicts.changed() => {}
                () = at(gathered.or(booted)) => gathered = None,
            }
        }
    }
}

impl Observed<'_> {
    /// Starts and ends probes, so that they are those of `targets`.
    fn follow(&mut self, Targets { state, all, .. }: &Targets) {
        let Observer { own, logged, .. } = self.observer;
        let members = &state.membership;
        if self.admitted.is_none() && members.membership().get_node(own).is_some() {
            self.admitted = members.log_id().map(|id| id.index);
        }
        let start = self.admitted.map_or(u64::MAX, |index| index.max(*logged));
        let report = Arc::clone(&self.observer.report.borrow());
        let down = all.iter().filter(|(_, state)| !state.is_up());
        self.down = down.map(|(target, _)| target.clone()).collect();
        self.judged_by_site.clear();
        if state.projection.allows_site_verdicts() {
            self.judged_by_site
                .extend(state.projection.autonomous_targets());
        }
        let is_early = self.started.elapsed() < BOOT_TIME;
        let early = all.iter().filter(|_| is_early);
        self.standbys = early
            .map(|(it, known)| (it.clone(), standbys(&state.projection, it, known)))
            .collect();
        if let Some(node) = members.membership().get_node(own).filter(|_| is_early) {
            let reached = &self.observer.reached;
            for target in &self.down {
                if !reached.has(target) && is_in_history(&state.projection, target, &node.name) {
                    reached.add(target, all.keys());
                }
            }
        }
        self.slots
            .retain(|check, _| all.keys().any(|it| check_of(it) == *check));
        let mut before = std::mem::take(&mut self.targets);
        let listed = all.iter().filter(|(target, known)| known.is_listed(target));
        for (target, TargetState { timing, hosts, .. }) in listed {
            let watched = match before.remove(target) {
                _ if !report.observes(target) => continue,
                Some(watched) if watched.timing == *timing => watched,
                Some(watched) => self.watch(target, *timing, watched.opinion, watched.is_old),
                None => {
                    let is_old = hosts.iter().any(|host| host.version.get() <= start)
                        && !self.observer.found_down.contains(target);
                    self.watch(target, *timing, None, is_old)
                }
            };
            self.targets.insert(target.clone(), watched);
        }
    }

    fn watch(
        &mut self,
        target: &Target,
        timing: Timing,
        mut opinion: Option<Opinion>,
        is_old: bool,
    ) -> Watched {
        let (abort, registration) = AbortHandle::new_pair();
        let free = (0..=u8::MAX).find(|slot| self.slots.values().all(|it| it != slot));
        let slot = *self
            .slots
            .entry(check_of(target))
            .or_insert(free.unwrap_or(0));
        match self.observer.prober.permit(target) {
            Some(permitted) => {
                let series = Series {
                    permitted,
                    counts: &self.observer.counts,
                    timing,
                    origin: self.started,
                    phase: phase(slot, timing.interval()),
                    next: Instant::now() + phase(slot, timing.interval().min(FIRST_PROBE_MAX)),
                    opinion,
                    status: 0,
                    failing: None,
                };
                let changes = stream::unfold(series, |mut series| async move {
                    let seen = series.changed().await;
                    Some(((series.permitted.target.clone(), seen), series))
                });
                self.changes
                    .push(Abortable::new(changes.boxed(), registration));
            }
            None => {
                tracing::warn!(%target, "the target is not probed: see `[checks] allow`");
                opinion = Some(Opinion::NotAllowed);
            }
        }
        Watched {
            timing,
            opinion,
            status: 0,
            failing: None,
            is_old,
            abort,
        }
    }

    fn note(&mut self, target: &Target, (opinion, status, failing): Seen) {
        tracing::debug!(%target, ?opinion, "opinion changed");
        if opinion == Some(Opinion::Up) {
            self.observer.reached.add(target, self.targets.keys());
        }
        if let Some(watched) = self.targets.get_mut(target) {
            (watched.opinion, watched.status, watched.failing) = (opinion, status, failing);
        }
    }

    fn has_booting(&self) -> bool {
        !self.observer.report.borrow().booting.is_empty()
    }

    /// Sends the opinions, if they have changed.
    fn report(&self) {
        let before = Arc::clone(&self.observer.report.borrow());
        let mut report = Report::new(before.site.clone(), before.is_witness);
        let is_early = self.started.elapsed() < BOOT_TIME;
        for (target, watched) in &self.targets {
            let has_reached = || self.observer.reached.has(target);
            // A target that is down already, for this site or for another one, needs no time to boot.
            let is_down = |it: &Target| {
                it.address == target.address
                    && check_of(it) == check_of(target)
                    && (it.site != target.site || has_reached())
            };
            let mut standbys = self.standbys.get(target).into_iter().flatten();
            let has_standby = standbys
                .any(|it| self.targets.get(it).and_then(|it| it.opinion) == Some(Opinion::Up));
            let may_boot =
                || is_early && watched.is_old && !has_standby && !self.down.iter().any(is_down);
            let failing = watched.failing.map(|failing| (target.clone(), failing));
            report.failing.extend(failing);
            match watched.opinion {
                Some(Opinion::NeverUp(_)) if may_boot() => {
                    report.booting.insert(target.clone());
                }
                Some(opinion) => {
                    let opinion = match opinion {
                        Opinion::NeverUp(fault) if has_reached() => Opinion::Down(fault),
                        opinion => opinion,
                    };
                    report.opinions.insert(target.clone(), opinion);
                    let status =
                        (watched.status > 0).then(|| (target.clone(), watched.status.into()));
                    report.statuses.extend(status);
                }
                None => {}
            }
        }
        if let Some(own) = &*self.observer.own_verdicts.borrow() {
            for verdict in own
                .verdicts
                .iter()
                .filter(|verdict| verdict.since >= own.since)
            {
                let targets = if verdict.is_up() {
                    &mut report.recovered
                } else {
                    &mut report.fallen
                };
                targets.insert(verdict.target.clone());
            }
        }
        for shared in &self.judged_by_site {
            // A list of the site may have the same target, with probes of its own.
            let of_site = shared.with_site(report.site.as_ref());
            if !self.targets.contains_key(&of_site) {
                report.repeat_for_site(shared);
            }
        }
        if report != *before {
            self.observer
                .opinions
                .send_modify(|known| known.update(&report.opinions));
            self.observer.report.send_replace(Arc::new(report));
        }
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        self.abort.abort();
    }
}

impl Series<'_> {
    /// Probes until the opinion or its reason changes.
    async fn changed(&mut self) -> Seen {
        let before = (self.opinion, self.status, self.failing);
        loop {
            sleep_until(self.next).await;
            let start = Instant::now();
            let result = self.confirmed(start).await;
            self.next = self.round_after(start);
            self.failing = self
                .failing
                .filter(|it| it.is_early() && self.passes() != Some(false));
            let result = result.filter(|_| self.failing.is_none());
            let opinion = result.map(|result| match (result, self.opinion) {
                (Ok(()), _) => Opinion::Up,
                (Err(fault), Some(Opinion::Up | Opinion::Down(_))) => Opinion::Down(fault),
                (Err(fault), _) => Opinion::NeverUp(fault),
            });
            if opinion.is_some() {
                (self.opinion, self.status) = (opinion, self.permitted.status());
            }
            if (self.opinion, self.status, self.failing) != before {
                return (self.opinion, self.status, self.failing);
            }
        }
    }

    /// Whether the opinion is that probes pass.
    fn passes(&self) -> Option<bool> {
        self.opinion.map(|opinion| opinion == Opinion::Up)
    }

    /// The result of a probe that agrees with the opinion, or of two that agree with each other.
    async fn confirmed(&mut self, start: Instant) -> Option<Result<(), Fault>> {
        let was_failing = self.failing.is_some();
        let first = self.probe().await?;
        if self.passes() == Some(first.is_ok()) || (was_failing && first.is_err()) {
            return Some(first);
        }
        let repeat = Instant::now().max(start + self.timing.interval() / 4);
        sleep_until(repeat).await;
        if self.is_late(repeat) {
            return None;
        }
        let second = self.probe().await?;
        (second.is_ok() == first.is_ok()).then_some(second)
    }

    /// `None`: the node was paused meanwhile, so a timeout says nothing about the target.
    async fn probe(&mut self) -> Option<Result<(), Fault>> {
        let since = self.failing.take().map_or_else(Instant::now, |it| it.since);
        let deadline = Instant::now() + self.timing.timeout();
        let result = self.permitted.probe(self.timing.timeout()).await;
        if self.is_late(deadline) {
            return None;
        }
        self.counts.probed(result);
        self.failing = result.err().map(|fault| Failing {
            since,
            fault,
            status: self.permitted.status().into(),
            down_after_ms: self.timing.down_after_ms(),
        });
        Some(result)
    }

    fn is_late(&self, due: Instant) -> bool {
        Instant::now() >= due + self.timing.interval()
    }

    /// The next time of its phase after `start`. One that has just passed still counts: a probe whose timeout is
    /// the interval ends a moment after it.
    fn round_after(&self, start: Instant) -> Instant {
        let interval = self.timing.interval();
        let after = start + start.elapsed().saturating_sub(interval / 4);
        let into_round =
            (after + interval - self.phase - self.origin).as_nanos() % interval.as_nanos();
        after + (interval - Duration::from_nanos_u128(into_round))
    }
}

/// The targets whose success ends the time that `target` has to boot. Any address of an autonomous or elected name may serve,
/// also one that was down before the start. A name that fails back has only the better addresses, to which it would return anyway.
fn standbys(hosts: &Projection, target: &Target, state: &TargetState) -> Vec<Target> {
    let mut takes_any = true;
    for host in &state.hosts {
        match host.mode() {
            Some(Mode::Autonomous | Mode::Elected) => {}
            Some(Mode::Failback) => takes_any = false,
            Some(Mode::Stay { .. }) | None => return Vec::new(),
        }
    }
    let place = |it: &Candidate| (it.priority.site.is_none(), it.priority.number);
    let usable = state.hosts.iter().flat_map(|host| {
        let selection = hosts.select(&host.hostname, target.site.as_ref());
        let answer = selection.answer().map(place).min();
        let all = selection.candidates.into_iter();
        all.filter(move |it| match it.standing {
            Standing::Answer | Standing::Standby => takes_any,
            Standing::Down => takes_any || Some(place(it)) < answer,
            Standing::Drained | Standing::Disabled | Standing::OtherSite => false,
        })
    });
    let probed = usable.filter_map(|candidate| candidate.host.target_at(&candidate.priority));
    probed.collect()
}

/// What the targets of one name have in common.
fn check_of(target: &Target) -> (Probe, Option<Hostname>) {
    (target.probe.clone(), target.hostname.clone())
}

/// The time of a slot within an interval: 0, 1/2, 1/4, 3/4, 1/8 and so on. A new check thus moves no other one.
fn phase(slot: u8, interval: Duration) -> Duration {
    interval * u32::from(slot.reverse_bits()) / 256
}

/// How long after the start of a node its targets may still be booting: after a power cut, routers start first.
pub(super) const BOOT_TIME: Duration = Duration::from_secs(60);

/// The time over which first probes are spread, if the interval is longer. `failover set --wait` waits for them.
const FIRST_PROBE_MAX: Duration = Duration::from_secs(1);

/// How long a changed opinion waits for those of the same round. If they were reported one by one, a name whose
/// addresses all fail would move to the one that fails last.
const GATHER_TIME: Duration = Duration::from_millis(20);

#[cfg(test)]
mod tests;
