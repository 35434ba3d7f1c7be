//! What the rule does otherwise for an elected name: its service has chosen one primary, and the probes only find it (ADR 90).

use super::report::Report;
use super::rule::{Majority, Member, Tally};
use hosts::Projection;
use hosts::failover::{
    Candidate, Fault, Judgement, Mode, Observation, Opinion, Standing, Target, TargetState,
};

/// The other servers of the names of a target, all of which are elected.
pub(super) struct Rivals {
    all: Vec<Target>,
    /// Those that a name answers, and that count as up.
    pub(super) primaries: Vec<Target>,
}

impl Rivals {
    /// `None` if `target` also has a host with another mode.
    pub(super) fn of(hosts: &Projection, target: &Target, state: &TargetState) -> Option<Self> {
        if state
            .hosts
            .iter()
            .any(|host| host.mode() != Some(Mode::Elected))
        {
            return None;
        }
        let mut all = Vec::new();
        let mut primaries = Vec::new();
        for host in &state.hosts {
            let selection = hosts.select(&host.hostname, target.site.as_ref());
            let rivals = selection.rivals_of(target);
            all.extend(rivals.iter().copied().filter_map(Candidate::target));
            let answered = rivals
                .into_iter()
                .filter(|rival| rival.standing == Standing::Answer && rival.is_up());
            primaries.extend(answered.filter_map(Candidate::target));
        }
        Some(Self { all, primaries })
    }

    /// What the observers say of `target`. The only server that passes is the primary, however many observers are cut off
    /// from it: they have no better address, and the clients at its site need this one.
    pub(super) fn majority(&self, target: &Target, members: &[Member<'_>]) -> Option<Majority> {
        let passes = |target: &Target| Tally::of(target, members).passes_where_reached();
        if passes(target) && !self.all.iter().any(passes) {
            return Some(Majority::Up);
        }
        Tally::of(target, members).majority()
    }

    /// The falls of the primaries, if a member has seen `target` succeed all of them while it decided alone. They pass
    /// again only because they have not learnt of that yet, as after the power cut of their site.
    pub(super) fn missed_falls(
        &self,
        target: &Target,
        members: &[Member<'_>],
    ) -> Option<Vec<Judgement>> {
        let witness_of = |old: &Target, new: &Target| {
            let has_seen =
                |report: &Report| report.fallen.contains(old) && report.recovered.contains(new);
            members
                .iter()
                .find(|member| member.report.is_some_and(has_seen))
        };
        let fall_of = |primary: &Target| {
            if witness_of(target, primary).is_some() {
                return None;
            }
            let observation = Observation {
                observer: witness_of(primary, target)?.name.to_owned(),
                opinion: Opinion::Down(Fault::Other),
            };
            Some(Judgement {
                target: primary.clone(),
                fault: Some(Fault::Other),
                observations: vec![observation],
            })
        };
        self.primaries.iter().map(fall_of).collect()
    }
}
