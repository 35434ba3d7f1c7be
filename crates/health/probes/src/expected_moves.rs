//! Predicts the failover names that one node of a pair would move after a confirmation (ADR 88).
//!
//! That node is then the only observer. The prediction ignores all waits: a target whose probes have begun to fail counts
//! as down, and one that has recovered counts as up.

use super::observers::Observers;
use super::report::Report;
use super::rule::{Majority, Member, majority};
use hosts::failover::{Judgement, Mode, Opinion, Selection, Site, Standing};
use hosts::trust::node_identity;
use hosts::{
    Command, Decision, Hostname, Projection, RequestId, Revision, Stamp, Timestamp, decide,
};
use proto::cluster::ExpectedMove;
use std::time::Duration;

impl Observers {
    /// The names of `hosts` that would move if only the probes of this node counted, in order.
    pub fn moves_if_alone(&self, hosts: &Projection) -> Vec<ExpectedMove> {
        let report = Report::clone(&self.report.borrow());
        expected_moves(hosts, report)
    }
}

fn expected_moves(hosts: &Projection, mut report: Report) -> Vec<ExpectedMove> {
    for (target, failing) in &report.failing {
        let opinion = Opinion::Down(failing.fault);
        report.opinions.insert(target.clone(), opinion);
    }
    let Some(judged) = after_verdicts(hosts, verdicts_of(hosts, &report)) else {
        return Vec::new();
    };
    let names = hosts.policy_names().into_iter();
    names
        .filter_map(|name| move_of(name, report.site.as_ref(), hosts, &judged))
        .collect()
}

/// The verdicts that follow from `report` alone, and differ from those in `hosts`.
fn verdicts_of(hosts: &Projection, report: &Report) -> Vec<Judgement> {
    let observer = Member {
        name: "",
        report: Some(report),
    };
    let mut verdicts = Vec::new();
    for (target, state) in hosts.targets() {
        let fault = match majority(&target, &[observer]) {
            Some(Majority::Down(fault)) if state.is_up() => Some(fault),
            Some(Majority::Up) if !state.is_up() => None,
            _ => continue,
        };
        verdicts.push(Judgement {
            target,
            fault,
            observations: Vec::new(),
        });
    }
    verdicts
}

/// A copy of `hosts` with these verdicts; `None` if they change nothing.
fn after_verdicts(hosts: &Projection, verdicts: Vec<Judgement>) -> Option<Projection> {
    // The selection compares the times of verdicts, so the new ones must be the latest.
    let latest = hosts.verdicts().map(|verdict| verdict.since).max();
    let latest = latest.unwrap_or(Timestamp::from_millis(0));
    let command = Command::Judge(verdicts);
    let stamp = Stamp {
        at: latest.plus(Duration::from_millis(1)),
        clock: None,
        by: node_identity(0),
        from: None,
        request: RequestId::parse("prediction").expect("a word is a valid request id"),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 0,
    };

    // Verdicts that the rules reject would move nothing at the leader, either.
    let Ok(Decision::Commit(change)) = decide(hosts, &command, stamp) else {
        return None;
    };
    let mut judged = hosts.clone();
    let revision = Revision::new(hosts.revision().get() + 1);
    judged.apply(revision, &change).ok()?;
    Some(judged)
}

/// The move of `name` at the site of this node, or else in another of its lists.
fn move_of(
    name: &Hostname,
    own_site: Option<&Site>,
    before: &Projection,
    after: &Projection,
) -> Option<ExpectedMove> {
    let listed = before.sites_of(name);
    let mut sites = std::iter::once(own_site).chain(listed.iter().map(Option::as_ref));
    sites.find_map(|site| {
        let present = before.select(name, site);
        let moved = after.select(name, site);
        // A node without a quorum moves an autonomous or elected name anyway.
        if present.addresses() == moved.addresses() || needs_no_quorum(&present) {
            return None;
        }
        let mut modes = moved.answer().map(|candidate| candidate.host.mode());
        Some(ExpectedMove {
            name: name.to_string(),
            from: addresses_of(&present),
            to: addresses_of(&moved),
            stays: modes.any(|mode| matches!(mode, Some(Mode::Stay { .. }))),
        })
    })
}

fn needs_no_quorum(selection: &Selection) -> bool {
    let candidates = selection.candidates.iter();
    candidates
        .filter(|candidate| !matches!(candidate.standing, Standing::OtherSite | Standing::Disabled))
        .all(|candidate| candidate.host.needs_no_quorum())
}

fn addresses_of(selection: &Selection) -> Vec<String> {
    let addresses = selection.addresses();
    addresses.iter().map(ToString::to_string).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::failing::Failing;
    use crate::test_support::{NAME, Names, target};
    use hosts::FormatLevel;
    use hosts::failover::Fault;
    use tokio::time::Instant;

    const PRIMARY: &str = "10.0.0.7";
    const STANDBY: &str = "10.0.0.8";
    const DOWN: Opinion = Opinion::Down(Fault::Timeout);

    fn names(site: Option<Site>, mode: Mode) -> Names {
        let mut names = Names::default();
        names.raise(FormatLevel::SITES);
        names.set_mode(site, &[&[PRIMARY], &[STANDBY]], mode);
        names
    }

    fn report(primary: Opinion, standby: Opinion) -> Report {
        let mut report = Report::new(Site::parse("paris").ok(), false);
        report.opinions.insert(target(PRIMARY, "tcp:1"), primary);
        report.opinions.insert(target(STANDBY, "tcp:1"), standby);
        report
    }

    fn moved(from: &str, to: &str, stays: bool) -> [ExpectedMove; 1] {
        [ExpectedMove {
            name: NAME.to_owned(),
            from: vec![from.to_owned()],
            to: vec![to.to_owned()],
            stays,
        }]
    }

    #[test]
    fn a_name_moves_if_the_node_reaches_only_its_standby() {
        for (mode, stays) in [(Mode::Failback, false), (Mode::STAY, true)] {
            let hosts = names(None, mode).hosts;
            assert_eq!(
                expected_moves(&hosts, report(DOWN, Opinion::Up)),
                moved(PRIMARY, STANDBY, stays)
            );
            for (primary, standby) in [
                (Opinion::Up, Opinion::Up),
                (Opinion::Up, DOWN),
                (DOWN, DOWN),
            ] {
                assert_eq!(expected_moves(&hosts, report(primary, standby)), []);
            }
        }
    }

    #[test]
    fn probes_that_have_just_begun_to_fail_count() {
        let mut report = report(Opinion::Up, Opinion::Up);
        let failing = Failing {
            since: Instant::now(),
            fault: Fault::Timeout,
            status: 0,
            down_after_ms: 60_000,
        };
        report.failing.insert(target(PRIMARY, "tcp:1"), failing);
        assert_eq!(
            expected_moves(&names(None, Mode::Failback).hosts, report),
            moved(PRIMARY, STANDBY, false)
        );
    }

    #[test]
    fn a_name_returns_to_a_primary_that_has_recovered() {
        let mut names = names(None, Mode::Failback);
        names.judge(verdicts_of(&names.hosts, &report(DOWN, Opinion::Up)));
        assert_eq!(
            expected_moves(&names.hosts, report(Opinion::Up, Opinion::Up)),
            moved(STANDBY, PRIMARY, false)
        );
    }

    #[test]
    fn a_confirmation_moves_neither_autonomous_names_nor_the_lists_of_other_sites() {
        let berlin = Site::parse("berlin").ok();
        for names in [names(None, Mode::Autonomous), names(berlin, Mode::STAY)] {
            assert_eq!(expected_moves(&names.hosts, report(DOWN, Opinion::Up)), []);
        }
    }
}
