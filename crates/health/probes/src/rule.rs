//! The rule from opinions to verdicts. It reads no clock and sends nothing.
//!
//! A majority of a target's observers decides, and a tie changes nothing. A fall takes effect at once. A recovery waits,
//! unless a name needs it to get a healthy answer, or a member has already judged it up alone.
//! One fall waits, too: that of a whole name directly after the leader has got its majority.
//! An elected name keeps its primary for as long as that passes; see `elected`.

use super::elected::Rivals;
use super::report::Report;
use hosts::failover::{
    Fault, Judgement, Mode, Observation, Opinion, Selection, Standing, Target, TargetState, Why,
    recovery_wait,
};
use hosts::{Host, Projection};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::time::Instant;

/// A member that takes part in Raft, or that a voter reaches.
#[derive(Clone, Copy, Debug)]
pub(super) struct Member<'a> {
    pub(super) name: &'a str,
    /// `None`: its report has not arrived. It may be of any site, so it counts as an observer of every target.
    pub(super) report: Option<&'a Report>,
}

/// The state of the rule during one term.
#[derive(Debug, Default)]
pub(super) struct Rule {
    /// The targets with the verdict "down" that a majority finds up, and since when.
    recovering: BTreeMap<Target, Instant>,
    /// Since when the leader has had its majority without a break.
    pub(super) quorum_since: Option<Instant>,
}

/// What most observers of a target say.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Majority {
    Up,
    Down(Fault),
}

impl Rule {
    /// The verdicts that are due at `now`. `targets` are those of `hosts`.
    pub(super) fn due(
        &mut self,
        hosts: &Projection,
        targets: &BTreeMap<Target, TargetState>,
        members: &[Member<'_>],
        now: Instant,
    ) -> Vec<Judgement> {
        let judgement = |target: &Target, fault| Judgement {
            target: target.clone(),
            fault,
            observations: observations(target, members),
        };
        let mut due = Vec::new();
        let before = std::mem::take(&mut self.recovering);
        for (target, state) in targets {
            let found = match Rivals::of(hosts, target, state) {
                Some(rivals) => rivals.majority(target, members),
                None => majority(target, members),
            };
            match found {
                Some(Majority::Down(fault))
                    if state.is_up() && !self.may_be_stale(hosts, target, state, members, now) =>
                {
                    due.push(judgement(target, Some(fault)));
                }
                Some(Majority::Up) if !state.is_up() => {
                    let since = before.get(target).copied().unwrap_or(now);
                    self.recovering.insert(target.clone(), since);
                }
                _ => {}
            }
        }
        for (target, state) in targets {
            if self.follows_an_answer(hosts, target, state) {
                continue;
            }
            if self.recovering.contains_key(target)
                && let Some(mut rivals) = Rivals::of(hosts, target, state)
                && !rivals.primaries.is_empty()
            {
                // It takes over in the change in which the last primary falls, and not earlier.
                rivals
                    .primaries
                    .retain(|primary| due.iter().all(|fall| fall.target != *primary));
                if let Some(falls) = rivals.missed_falls(target, members) {
                    due.extend(falls);
                    due.push(judgement(target, None));
                }
                continue;
            }
            let mut reports = members.iter().filter_map(|member| member.report);
            if let Some(end) = self.end_of_wait(target, state)
                && (now >= end
                    || reports.any(|it| it.recovered.contains(target))
                    || self.is_needed(hosts, target, state))
            {
                due.push(judgement(target, None));
            }
        }
        due
    }

    /// Whether the failed probes of `target` may be from a time in which the observers were cut off, as by a restart of the
    /// switch: the majority has just returned, and no address of the name has replied. Two intervals renew each opinion.
    fn may_be_stale(
        &self,
        hosts: &Projection,
        target: &Target,
        state: &TargetState,
        members: &[Member<'_>],
        now: Instant,
    ) -> bool {
        let is_early = self
            .quorum_since
            .is_some_and(|since| now < since + 2 * state.timing.interval());
        let is_silent = |target: &Target| {
            matches!(
                majority(target, members),
                Some(Majority::Down(Fault::Timeout | Fault::Unreachable))
            )
        };
        is_early
            && state.hosts.iter().all(|host| {
                let mut candidates = hosts
                    .select(&host.hostname, target.site.as_ref())
                    .candidates;
                candidates.retain(|candidate| candidate.standing != Standing::OtherSite);
                // An address without a check can take over at once.
                candidates
                    .iter()
                    .all(|candidate| candidate.target().as_ref().is_some_and(is_silent))
            })
    }

    /// When the waits of the targets end that a majority finds up again.
    pub(super) fn recoveries(
        &self,
        targets: &BTreeMap<Target, TargetState>,
    ) -> Vec<(Target, Instant)> {
        let ends = targets.iter().filter_map(|(target, state)| {
            self.end_of_wait(target, state)
                .map(|end| (target.clone(), end))
        });
        ends.collect()
    }

    fn end_of_wait(&self, target: &Target, state: &TargetState) -> Option<Instant> {
        let falls = state.verdict.as_ref().map_or(0, |verdict| verdict.falls);
        Some(*self.recovering.get(target)? + recovery_wait(falls, state.is_drained()))
    }

    /// Whether the recovery of `target` gives a name without a healthy address a healthy answer, or a name its lost family.
    /// An address without a check is not known to be healthy.
    fn is_needed(&self, hosts: &Projection, target: &Target, state: &TargetState) -> bool {
        let flaps = (state.verdict.as_ref()).is_some_and(|it| it.falls >= FLAPPING_FALLS);
        state.hosts.iter().any(|host| {
            let name = &host.hostname;
            // The site of `target` may have no list, and judge the one without a site.
            let mut sites = hosts.sites_of(name);
            sites.push(target.site.clone());
            sites.iter().any(|site| {
                let present = hosts.select(name, site.as_ref());
                let then = || hosts.select_assuming_up(name, site.as_ref(), target);
                if !flaps && unchecked(&present) > 0 && unchecked(&then()) < unchecked(&present) {
                    return true;
                }
                match present.is_healthy() {
                    true => present.lost_family.is_some() && then().lost_family.is_none(),
                    false if self.is_recovering(&present) => !flaps && answers(&present, target),
                    false => then().addresses() != present.addresses(),
                }
            })
        })
    }

    /// Whether `target` must recover after the answer of a name that stays. Below format 13, such a name selects the
    /// address that has been up longest, so a common recovery would return it to its primary. An answer never waits, so no two targets wait for
    /// each other.
    fn follows_an_answer(&self, hosts: &Projection, target: &Target, state: &TargetState) -> bool {
        if !self.recovering.contains_key(target) {
            return false;
        }
        let stays = |host: &&Arc<Host>| {
            host.failover()
                .is_some_and(|it| matches!(it.mode, Mode::Stay { .. }))
        };
        let mut is_behind = false;
        for hostname in state.hosts.iter().filter(stays).map(|host| &host.hostname) {
            for site in hosts.sites_of(hostname) {
                let present = hosts.select(hostname, site.as_ref());
                if answers(&present, target) {
                    return false;
                }
                is_behind |= present.why == Why::AllDown && self.is_recovering(&present);
            }
        }
        is_behind
    }

    /// Whether all addresses of an answer work again. Such an answer is right: after a common outage, the name must not
    /// leave it for a standby that has recovered with it.
    fn is_recovering(&self, selection: &Selection) -> bool {
        selection.answer().all(|one| {
            let target = one.target();
            target.is_some_and(|target| self.recovering.contains_key(&target))
        })
    }
}

/// The number of answered addresses without a check.
fn unchecked(selection: &Selection) -> usize {
    let answer = selection.answer();
    answer.filter(|one| one.host.check().is_none()).count()
}

fn answers(selection: &Selection, target: &Target) -> bool {
    let mut answer = selection.answer();
    answer.any(|one| one.target().as_ref() == Some(target))
}

/// Ends the verdicts "down" and the site verdicts on the targets that no member probes: no node could change them again.
/// `members` are all members, since one that is silent may be an observer.
pub(super) fn unobserved(
    targets: &BTreeMap<Target, TargetState>,
    members: &[Member<'_>],
) -> Vec<Judgement> {
    let is_unobserved = |target: &Target| {
        let abstains = |report: &Report| {
            !report.observes(target) || report.opinions.get(target) == Some(&Opinion::NotAllowed)
        };
        members.iter().all(|it| it.report.is_some_and(abstains))
    };
    let ended = targets.iter().filter(|(target, state)| {
        (!state.is_up() || !state.is_listed(target)) && is_unobserved(target)
    });
    let judgements = ended.map(|(target, _)| Judgement {
        target: target.clone(),
        fault: None,
        observations: observations(target, members),
    });
    judgements.collect()
}

/// What most observers of `target` say.
pub(super) fn majority(target: &Target, members: &[Member<'_>]) -> Option<Majority> {
    Tally::of(target, members).majority()
}

/// The opinions on one target.
#[derive(Default)]
pub(super) struct Tally {
    up: usize,
    down: Vec<Fault>,
    never_up: Vec<Fault>,
    booting: usize,
    /// The observers without an opinion. They count against both results, because they may yet say either.
    undecided: usize,
}

impl Tally {
    pub(super) fn of(target: &Target, members: &[Member<'_>]) -> Self {
        let mut tally = Self::default();
        for Member { report, .. } in members {
            let Some(report) = report else {
                tally.undecided += 1;
                continue;
            };
            match report.opinions.get(target) {
                _ if !report.observes(target) => {}
                Some(Opinion::Up) => tally.up += 1,
                Some(Opinion::Down(fault)) => tally.down.push(*fault),
                Some(Opinion::NeverUp(fault)) => tally.never_up.push(*fault),
                Some(Opinion::NotAllowed) => {}
                None if report.booting.contains(target) => tally.booting += 1,
                None => tally.undecided += 1,
            }
        }
        tally
    }

    pub(super) fn majority(&self) -> Option<Majority> {
        let down = self.down.len();
        if self.up > down + self.undecided {
            Some(Majority::Up)
        } else if down > self.up + self.undecided {
            most_common(&self.down).map(Majority::Down)
        } else if self.up + down + self.undecided + self.booting == 0 {
            // An observer that has never reached the target may have no route to it, so it counts only if none has.
            most_common(&self.never_up).map(Majority::Down)
        } else {
            None
        }
    }

    /// Whether the target is up for most of the observers that get a reply from it.
    pub(super) fn passes_where_reached(&self) -> bool {
        let refused = self.down.iter().filter(|fault| !fault.lacks_reply());
        self.up > refused.count() + self.undecided
    }
}

fn most_common(faults: &[Fault]) -> Option<Fault> {
    let count = |fault: Fault| faults.iter().filter(|other| **other == fault).count();
    let faults = faults.iter().copied();
    faults.min_by_key(|fault| (Reverse(count(*fault)), *fault))
}

/// The opinions of those members that have one on `target`.
pub(super) fn observations(target: &Target, members: &[Member<'_>]) -> Vec<Observation> {
    let observations = members.iter().filter_map(|Member { name, report }| {
        let report = report.filter(|report| report.observes(target))?;
        Some(Observation {
            opinion: *report.opinions.get(target)?,
            observer: (*name).to_owned(),
        })
    });
    observations.collect()
}

/// From this fall in a row on, the last answer of a name waits, too, and an address with an unchecked fallback. The name
/// may work without their recovery, and each flap would be two entries in the log.
const FLAPPING_FALLS: u32 = 10;

#[cfg(test)]
mod tests;
