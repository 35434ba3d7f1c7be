//! Marks the answers that the present opinions of the observers contradict.

use hosts::failover::{Fault, Opinion, Site, Target};
use hosts::{Hostname, Projection};
use proto::failover::{Candidate, Name};

/// Marks `names`, which are those of `hosts` with their observations.
pub(super) fn mark_contradictions(names: &mut [Name], hosts: &Projection) {
    for name in names {
        let (Ok(hostname), Some(answer)) = (Hostname::parse(&name.name), &mut name.answer) else {
            continue;
        };
        let selection = hosts.select(&hostname, Site::parse(&name.site).ok().as_ref());
        let opinions_on = |address: &str| {
            let candidate = name
                .candidates
                .iter()
                .find(|candidate| candidate.address == address);
            candidate.map(Opinions::of).unwrap_or_default()
        };

        let passes = |target: &Target| opinions_on(&target.address.to_string()).has_up;
        let rivals = selection.rival_primaries(&passes);
        answer.rival_primaries = rivals.iter().map(ToString::to_string).collect();

        let fails = |address: &String| {
            let opinions = opinions_on(address);
            opinions.has_down && !opinions.has_up && !opinions.has_undecided
        };
        if selection.is_healthy()
            && answer.decided_by.is_empty()
            && answer.addresses.iter().all(fails)
        {
            answer.is_failing = true;
            answer.explanation =
                "down for all nodes that answer; the verdict is from before".to_owned();
        }
    }
}

#[derive(Default)]
struct Opinions {
    has_up: bool,
    has_down: bool,
    has_undecided: bool,
}

impl Opinions {
    fn of(candidate: &Candidate) -> Self {
        let mut found = Self::default();
        for seen in &candidate.observations {
            match Opinion::from_name(&seen.opinion, Fault::Other) {
                Some(Opinion::Down(_)) => found.has_down = true,
                Some(Opinion::NeverUp(_) | Opinion::NotAllowed) => {}
                Some(Opinion::Up) => found.has_up = true,
                // The probes have not yet failed for as long as their check allows.
                None => found.has_undecided = true,
            }
        }
        found
    }
}
