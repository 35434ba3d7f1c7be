//! Extends the rule to sites: for an autonomous name, each site also judges the list without a site (ADR 84).
//!
//! A site follows the shared verdict until its own observers contradict it. A service that fails for all sites therefore
//! causes one move, and one alarm.

use super::rule::{Majority, Member, Rule, majority, observations};
use hosts::failover::{Judgement, Site, Target, TargetState};
use hosts::{Projection, sort};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tokio::time::Instant;

/// The state of the rule for the cluster and for its sites during one term.
#[derive(Debug, Default)]
pub(super) struct SiteRule {
    pub(super) rule: Rule,
    /// The targets of sites that follow the cluster, and since when a verdict of their own has been due.
    departing: BTreeMap<Target, Instant>,
    /// When the waits of the recovering targets end.
    pub(super) recoveries: Vec<(Target, Instant)>,
}

impl SiteRule {
    /// The verdicts of the cluster and of its sites that are due at `now`. `targets` are those of `hosts`.
    pub(super) fn due(
        &mut self,
        hosts: &Projection,
        targets: &BTreeMap<Target, TargetState>,
        members: &[Member<'_>],
        now: Instant,
    ) -> Vec<Judgement> {
        let following = following(hosts, targets, members);
        let mut all = following.clone();
        all.extend(targets.clone());
        let mut due = self.rule.due(hosts, &all, members, now);
        self.recoveries = self.rule.recoveries(&all);

        let departing = std::mem::take(&mut self.departing);
        for (target, state) in &following {
            let shared = target.with_site(None);
            let of_cluster = due.iter().find(|judgement| judgement.target == shared);
            let of_cluster = of_cluster.map(Judgement::is_up);

            // A list of the site has this target, so the rule has judged it as one that is up.
            if targets.contains_key(target) {
                if !of_cluster.unwrap_or(state.is_up()) {
                    due.extend(objection(target, false, members));
                }
                continue;
            }

            let of_site = due.extract_if(.., |judgement| judgement.target == *target);
            let of_site = of_site.last();
            if let Some(is_up) = of_cluster {
                // The site keeps its verdict in the same change, so that it is never on an address that it cannot reach.
                if has_healthy_answer(hosts, target, state) {
                    due.extend(objection(target, is_up, members));
                }
            } else if let Some(judgement) = of_site {
                // The other observers may only be later in their interval.
                let since = departing.get(target).copied().unwrap_or(now);
                self.departing.insert(target.clone(), since);
                if now >= since + state.timing.interval() + REPORT_TIME {
                    due.push(judgement);
                }
            }
        }
        due
    }
}

/// The sites in which one of `members` publishes names.
pub(super) fn publishing_sites<'a>(members: &[Member<'a>]) -> BTreeSet<&'a Site> {
    let reports = members.iter().filter_map(|member| member.report);
    let publishing = reports.filter(|report| !report.is_witness);
    sort::set(publishing.filter_map(|report| report.site.as_ref()))
}

/// The targets on which a site could have a verdict of its own and has none, each with the shared verdict.
fn following(
    hosts: &Projection,
    targets: &BTreeMap<Target, TargetState>,
    members: &[Member<'_>],
) -> BTreeMap<Target, TargetState> {
    let mut following = BTreeMap::new();
    if !hosts.allows_site_verdicts() {
        return following;
    }
    let sites = publishing_sites(members);
    for (shared, state) in targets.iter().filter(|(target, _)| target.site.is_none()) {
        let Some(state) = state.for_sites() else {
            continue;
        };
        for site in &sites {
            let target = shared.with_site(Some(site));
            if hosts.verdict(&target).is_none() {
                following.insert(target, state.clone());
            }
        }
    }
    following
}

/// The verdict of the site of `target`, if a majority of its observers contradicts the shared verdict `is_up`.
fn objection(target: &Target, is_up: bool, members: &[Member<'_>]) -> Option<Judgement> {
    let fault = match majority(target, members)? {
        Majority::Up => None,
        Majority::Down(fault) => Some(fault),
    };
    (fault.is_none() != is_up).then(|| Judgement {
        target: target.clone(),
        fault,
        observations: observations(target, members),
    })
}

/// Whether a name of `target` has a healthy answer at its site. Otherwise a shared verdict can take nothing from the site.
fn has_healthy_answer(hosts: &Projection, target: &Target, state: &TargetState) -> bool {
    let mut names = state.hosts.iter().map(|host| &host.hostname);
    names.any(|name| hosts.select(name, target.site.as_ref()).is_healthy())
}

/// The time in which a changed opinion reaches the leader: twice the longest supported round trip.
const REPORT_TIME: Duration = Duration::from_millis(500);

#[cfg(test)]
mod tests;
