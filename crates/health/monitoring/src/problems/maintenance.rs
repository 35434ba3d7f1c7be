//! The problems of failover names that can prolong an alarm, but never begin one: no service is known to fail.

use super::failover::label;
use findings::{AlarmKind, Description, Remedy};
use hosts::failover::{Candidate, Mode, Selection, Standing, Why, hold_down};
use hosts::{Projection, Timestamp, sort};
use std::collections::BTreeSet;
use std::time::Duration;

/// What follows from planned maintenance.
#[derive(Clone, Debug, Default)]
pub(crate) struct Maintenance {
    /// The addresses that were resumed or enabled so recently that their verdict "down" may be out of date.
    resumed: BTreeSet<String>,
    /// The labels of the names that stay on a standby after a drain, and not after a failure.
    staying: BTreeSet<String>,
    /// The labels of the elected names whose primary has just stepped down.
    switching: BTreeSet<String>,
}

impl Maintenance {
    pub(crate) fn of(hosts: &Projection, now: Timestamp) -> Self {
        Self {
            resumed: resumed_addresses(hosts, now),
            staying: staying_names(hosts),
            switching: switching_names(hosts, now),
        }
    }

    /// Whether `problem` is only a recovery wait, or follows from planned maintenance.
    pub(crate) fn only_prolongs(&self, problem: &Description) -> bool {
        let Some((kind, object)) = problem.key() else {
            return false;
        };
        if kind.is_about_names() && problem.remedy == Remedy::Wait {
            return true;
        }
        match (kind, &problem.cause) {
            (AlarmKind::AddressDown, _) => self.resumed.contains(object),
            (AlarmKind::NameMoved, Some((_, address))) => self.resumed.contains(address),
            (AlarmKind::NameMoved, None) => self.staying.contains(&problem.subject.name),
            (AlarmKind::NameDown, _) => self.switching.contains(object),
            _ => false,
        }
    }
}

fn resumed_addresses(hosts: &Projection, now: Timestamp) -> BTreeSet<String> {
    let mut resumed = BTreeSet::new();
    for (target, state) in hosts.targets() {
        let Some(verdict) = state.verdict.as_ref().filter(|verdict| !verdict.is_up()) else {
            continue;
        };
        let probe_time = state.timing.interval() * 2 + state.timing.timeout();
        let is_resumed = state.hosts.iter().any(|host| {
            // A clock that was set back must not extend the time.
            let age = Duration::from_millis(now.as_millis().abs_diff(host.updated.as_millis()));
            verdict.since < host.updated && age < START_TIME + probe_time
        });
        if is_resumed {
            resumed.insert(target.address.to_string());
        }
    }
    resumed
}

fn staying_names(hosts: &Projection) -> BTreeSet<String> {
    let staying = hosts
        .policy_hosts()
        .filter(|host| host.mode().and_then(Mode::stay_since).is_some());
    let mut labels = BTreeSet::new();
    for hostname in sort::set(staying.map(|host| &host.hostname)) {
        for site in hosts.sites_of(hostname) {
            if stays_after_drain(&hosts.select(hostname, site.as_ref())) {
                labels.insert(label(hostname, site.as_ref()));
            }
        }
    }
    labels
}

fn switching_names(hosts: &Projection, now: Timestamp) -> BTreeSet<String> {
    let elected = hosts
        .policy_hosts()
        .filter(|host| host.mode() == Some(Mode::Elected));
    let mut labels = BTreeSet::new();
    for hostname in sort::set(elected.map(|host| &host.hostname)) {
        for site in hosts.sites_of(hostname) {
            let selection = hosts.select(hostname, site.as_ref());
            let mut answer = selection.answer();
            if selection.is_elected() && answer.any(|primary| has_stepped_down(primary, now)) {
                labels.insert(label(hostname, site.as_ref()));
            }
        }
    }
    labels
}

/// Whether `primary` has failed its check for less than a switchover takes. A machine that gives no reply has failed.
fn has_stepped_down(primary: &Candidate, now: Timestamp) -> bool {
    let (Some(verdict), Some(check)) = (&primary.verdict, primary.host.check()) else {
        return false;
    };
    // A clock that was set back must not extend the time.
    let age = Duration::from_millis(now.as_millis().abs_diff(verdict.since.as_millis()));
    let probe_time = check.timing.interval() * 2 + check.timing.timeout();
    verdict.fault.is_some_and(|fault| !fault.lacks_reply()) && age < SWITCHOVER_TIME + probe_time
}

/// Whether each healthy address that comes before the answer was resumed, and has not failed since.
fn stays_after_drain(selection: &Selection) -> bool {
    let Some(answer) = selection.answer().next() else {
        return false;
    };
    let mut preferred = selection.candidates.iter().filter(|candidate| {
        candidate.standing == Standing::Standby
            && candidate.priority.number < answer.priority.number
    });
    selection.why == Why::Stayed
        && preferred.all(|candidate| {
            in_use_since(candidate) > in_use_since(answer) && !has_failed_in_use(candidate)
        })
}

/// When a host with `--stay` was set or last resumed.
fn in_use_since(candidate: &Candidate) -> Option<Timestamp> {
    candidate.host.mode()?.stay_since()
}

/// Whether the last recovery came later than the end of a recovery wait that began with the resume.
fn has_failed_in_use(candidate: &Candidate) -> bool {
    let (Some(verdict), Some(since)) = (&candidate.verdict, in_use_since(candidate)) else {
        return false;
    };
    let millis = verdict
        .up_since
        .as_millis()
        .saturating_sub(since.as_millis());
    Duration::from_millis(millis) > START_TIME + hold_down(verdict.falls)
}

/// How long a service may need to answer after a script has started it and resumed its address.
const START_TIME: Duration = Duration::from_secs(10);

/// How long a planned switchover may take from the demotion of one primary to the promotion of the next.
const SWITCHOVER_TIME: Duration = Duration::from_secs(10);

#[cfg(test)]
mod tests {
    use super::*;
    use crate::problems::Outages;
    use crate::problems::failover::tests::{address, judge, named, run, run_at};
    use hosts::Command;
    use hosts::failover::{FailoverCommand, Fault, Judgement};

    /// A name whose first choice was drained, stopped and resumed, all in the first second.
    fn resumed(mode: Mode) -> Projection {
        let mut hosts = named(mode, 2, None);
        let address = address(1);
        run(
            &mut hosts,
            &Command::Failover(FailoverCommand::Drain { address }),
        );
        judge(&mut hosts, &[1], Some(Fault::Refused));
        run(
            &mut hosts,
            &Command::Failover(FailoverCommand::Resume { address }),
        );
        hosts
    }

    fn judge_first_at(hosts: &mut Projection, second: u64, fault: Option<Fault>) {
        let judgement = Judgement {
            target: hosts.targets().into_keys().next().unwrap(),
            fault,
            observations: Vec::new(),
        };
        run_at(hosts, &Command::Judge(vec![judgement]), second * 1000);
    }

    /// The kinds of the alarms that begin at this second.
    fn beginning(hosts: &Projection, second: u64) -> Vec<&'static str> {
        let maintenance = Maintenance::of(hosts, Timestamp::from_millis(second * 1000));
        let outages = Outages::of(hosts);
        let mut problems = Vec::from_iter(outages.findings().map(|finding| finding.describe()));
        assert_ne!(problems, []);
        problems.retain(|problem| !maintenance.only_prolongs(problem));
        let alarms = problems.into_iter().filter_map(|problem| problem.alarm);
        alarms.map(|alarm| alarm.kind.as_str()).collect()
    }

    #[test]
    fn a_resumed_address_has_some_seconds_to_pass_its_check() {
        let hosts = resumed(Mode::Failback);
        assert_eq!(beginning(&hosts, 10), [""; 0]);
        assert_eq!(beginning(&hosts, 30), ["NAME_MOVED", "ADDRESS_DOWN"]);
    }

    #[test]
    fn an_elected_name_has_some_seconds_for_a_switchover_unless_its_primary_is_silent() {
        let without_primary = |fault| {
            let mut hosts = named(Mode::Elected, 2, None);
            judge(&mut hosts, &[2], Some(Fault::Refused));
            judge_first_at(&mut hosts, 100, Some(fault));
            hosts
        };
        let demoted = without_primary(Fault::Refused);
        assert_eq!(beginning(&demoted, 110), [""; 0]);
        assert_eq!(beginning(&demoted, 130), ["NAME_DOWN"]);
        let silent = without_primary(Fault::Timeout);
        assert_eq!(beginning(&silent, 100), ["NAME_DOWN"]);
    }

    #[test]
    fn a_failure_just_after_a_resume_begins_its_alarms_at_once() {
        let mut hosts = resumed(Mode::Failback);
        judge(&mut hosts, &[1], None);
        judge(&mut hosts, &[1], Some(Fault::Refused));
        assert_eq!(beginning(&hosts, 1), ["NAME_MOVED", "ADDRESS_DOWN"]);
    }

    #[test]
    fn a_name_that_stays_begins_an_alarm_after_a_failure_and_not_after_a_drain() {
        let mut hosts = resumed(Mode::STAY);
        judge_first_at(&mut hosts, 32, None);
        assert_eq!(beginning(&hosts, 40), [""; 0]);

        let name = "db.lan".parse().unwrap();
        run_at(
            &mut hosts,
            &Command::Failover(FailoverCommand::Return { name }),
            50_000,
        );
        judge_first_at(&mut hosts, 51, Some(Fault::Refused));
        judge_first_at(&mut hosts, 112, None);
        assert_eq!(beginning(&hosts, 120), ["NAME_MOVED"]);
    }
}
