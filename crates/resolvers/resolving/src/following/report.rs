//! What the writer of one resolver reports: the result of a round, and the entries that wait to be disabled.

use std::mem::discriminant;
use std::time::Duration;

use findings::faults::following::{FollowFault, SkippedEntry};
use following::{FixedNames, KeptName, OldCopy, Outdated, Plan};
use hosts::Projection;
use proto::cluster::{Fault, FixedEntries, FollowedResolver};
use tokio::time::Instant;

use super::readings::JobState;

/// The result of one round.
#[derive(Default)]
pub(super) struct Round {
    pub(super) report: FollowedResolver,
    pub(super) faults: Vec<FollowFault>,
}

/// What the last plan has said about moving names. It outlasts a round without a plan.
#[derive(Default)]
pub(super) struct Moves {
    /// `None` before the first plan.
    outdated: Option<Outdated>,
    /// Since when some entry is outdated.
    since: Option<Instant>,
    /// Whether an old copy has returned since then.
    has_old_copy: bool,
    /// The last old copies whose data the cluster lacks, and when they were read.
    returned: Option<(Vec<OldCopy>, Instant)>,
    /// The last names that have outlasted their entries, and since when.
    kept: Option<(Vec<KeptName>, Instant)>,
    /// The warning for those that still live elsewhere.
    kept_fault: Option<FollowFault>,
    fixed: Vec<FixedEntries>,
}

impl Round {
    /// Reports the first skipped entry of each reason.
    pub(super) fn describe(&mut self, plan: &Plan) {
        self.report.rows = u32::try_from(plan.rows).unwrap_or(u32::MAX);
        if let Some(lost) = plan.held {
            self.faults.push(FollowFault::DeletionHeld { lost });
        }
        let mut groups: Vec<(SkippedEntry, usize)> = Vec::new();
        for entry in &plan.skipped {
            let mut group = groups
                .iter()
                .position(|(first, _)| first.reason == entry.reason);
            if group.is_none() && groups.len() >= REASONS_MAX {
                let kind = discriminant(&entry.reason);
                group = groups
                    .iter()
                    .rposition(|(first, _)| discriminant(&first.reason) == kind);
            }
            match group.and_then(|index| groups.get_mut(index)) {
                Some((_, more)) => *more += 1,
                None => groups.push((entry.clone(), 0)),
            }
        }
        for (entry, more) in groups {
            self.faults.push(FollowFault::Skipped { entry, more });
        }
    }

    /// The report for the resolver of `router`, which is empty for the one beside the node.
    pub(super) fn into_report(
        mut self,
        router: &str,
        moves: &Moves,
        job: JobState,
    ) -> FollowedResolver {
        self.faults
            .extend(moves.fault(job.delay).or_else(|| moves.old_copies()));
        self.faults.extend(moves.kept_fault.clone());
        let to_wire = |fault: &FollowFault| {
            let (code, values) = fault.to_values();
            let code = code.as_str().to_owned();
            Fault { code, values }
        };
        let allows_edits = job.obstacles.is_some();
        let mut fixed = moves.fixed.clone();
        if !allows_edits {
            fixed.iter_mut().for_each(|list| list.why.clear());
        }
        let ready = moves.outdated.iter().filter(|outdated| outdated.is_ready);
        let names = moves.outdated.iter().flat_map(|outdated| &outdated.names);
        FollowedResolver {
            router: router.to_owned(),
            faults: self.faults.iter().map(to_wire).collect(),
            allows_edits,
            outdated: ready.flat_map(|outdated| outdated.keys.clone()).collect(),
            outdated_names: names.cloned().collect(),
            may_answer_old: allows_edits && (moves.outdated.is_none() || moves.since.is_some()),
            fixed,
            disabled: job.disabled,
            files: job.files,
            ..self.report
        }
    }
}

impl Moves {
    /// Until the reading `is_settled`, the resolver may still have loaded an entry that its files have lost.
    pub(super) fn note(&mut self, plan: &Plan, is_settled: bool) {
        if !plan.outdated.entries.is_empty() {
            self.since.get_or_insert_with(Instant::now);
        } else if is_settled {
            self.since = None;
            self.has_old_copy = false;
        }
        if !plan.outdated.returned.is_empty() {
            self.has_old_copy = true;
            self.returned = Some((plan.outdated.returned.clone(), Instant::now()));
        }
        if !plan.kept.is_empty() {
            self.kept = Some((plan.kept.clone(), Instant::now()));
        }
        if let (Some((names, _)), Some(reading)) = (&mut self.kept, &plan.memory.reading) {
            names.retain(|name| !name.is_in(reading));
        }
        self.outdated = Some(plan.outdated.clone());

        let to_wire = |FixedNames { place, why, names }| FixedEntries { place, why, names };
        self.fixed = plan.fixed.iter().cloned().map(to_wire).collect();
        if let Some(largest) = self.fixed.last_mut() {
            largest.names.clear();
        }
    }

    /// Forgets the old copies whose data a user has given to the cluster, the kept names that have ended, and all after a while.
    pub(super) fn expire(&mut self, hosts: &Projection) {
        self.returned
            .take_if(|(_, read)| read.elapsed() >= OLD_COPY_TIME);
        if let Some((copies, _)) = &mut self.returned {
            copies.retain(|copy| !copy.is_in(hosts));
        }

        self.kept
            .take_if(|(_, read)| read.elapsed() >= OLD_COPY_TIME);
        let names = self.kept.iter().flat_map(|(names, _)| names);
        let mut homes = names.filter_map(|name| Some((name, name.home_in(hosts)?)));
        self.kept_fault = homes.next().map(|(name, home)| FollowFault::NameStays {
            name: name.name().to_owned(),
            home: home.to_string(),
            more: homes.count(),
        });
    }

    /// When a warning next begins or ends by itself.
    pub(super) fn next_change(&self) -> Option<Instant> {
        let returned = self.returned.iter().map(|(_, read)| *read);
        let kept = self.kept.iter().map(|(_, read)| *read);
        let ends = returned.chain(kept).map(|read| read + OLD_COPY_TIME);
        ends.chain(self.warning_time()).min()
    }

    /// When an outdated entry becomes a warning, if that is still to come.
    fn warning_time(&self) -> Option<Instant> {
        let time = self.since? + DISABLING_TIME;
        (Instant::now() < time).then_some(time)
    }

    /// The warning for the old copies, once they have left the files.
    fn old_copies(&self) -> Option<FollowFault> {
        let (first, others) = self.returned.as_ref()?.0.split_first()?;
        self.since.is_none().then(|| FollowFault::OldCopy {
            name: first.set.name.to_string(),
            place: first.place.clone(),
            more: others.len(),
        })
    }

    /// The user may delete an entry only once the cluster has the other names in it.
    fn fault(&self, delay: Option<String>) -> Option<FollowFault> {
        let outdated = self
            .outdated
            .as_ref()
            .filter(|outdated| outdated.is_ready)?;
        let (first, others) = outdated.entries.split_first()?;
        // The warning lowers the rank for a virtual IP. An ordinary move needs that rank, but an old copy gives wrong answers.
        let is_due = self.has_old_copy && self.warning_time().is_some();
        let delay =
            delay.or_else(|| is_due.then(|| "the resolver has only just loaded it".to_owned()));
        let is_waiting = first.obstacle.is_none() && delay.is_some();
        let why = match first.obstacle.clone().or(delay) {
            Some(why) => why,
            None if self.warning_time().is_some() => return None,
            None => format!("nothing has disabled it within {DISABLING_TIME:?}"),
        };
        Some(FollowFault::Outdated {
            name: first.name.clone(),
            place: first.place.clone(),
            more: others.len(),
            why,
            is_waiting,
        })
    }
}

/// How long an entry is outdated before the status says so.
const DISABLING_TIME: Duration = Duration::from_secs(30);

/// How long the status names an old copy or a kept name, for a user who wonders why an edit does nothing.
const OLD_COPY_TIME: Duration = Duration::from_mins(10);

/// Beyond this number of warnings, a skipped entry is counted with the last one of its code.
const REASONS_MAX: usize = 8;

#[cfg(test)]
mod tests {
    use findings::faults::following::SkipReason;

    use super::*;

    #[test]
    fn each_reason_has_its_own_warning_up_to_a_limit() {
        let skipped = |why: char| SkippedEntry {
            name: "nas.lan".to_owned(),
            place: "/etc/hosts:1".to_owned(),
            reason: SkipReason::Unsupported(why.to_string()),
        };
        let mut round = Round::default();
        round.describe(&Plan {
            skipped: "abcdefghija".chars().map(skipped).collect(),
            ..Plan::default()
        });
        let expected = "abcdefgh"
            .chars()
            .map(skipped)
            .zip([1, 0, 0, 0, 0, 0, 0, 2]);
        let expected = expected.map(|(entry, more)| FollowFault::Skipped { entry, more });
        assert_eq!(round.faults, Vec::from_iter(expected));
    }
}
