//! Tests of the problems of failover names, and fixtures for those of other problems.

use super::super::tests::{status, survey};
use super::*;
use crate::alarms::OpenAlarm;
use crate::alarms::derive::seen;
use crate::problems::{Survey, alarm_id, ends};
use findings::{Description, Remedy};
use hosts::failover::{Check, FailoverCommand, Fault, Judgement, SetFailover, Timing};
use hosts::trust::node_identity;
use hosts::{Command, Decision, Event, FormatLevel, RequestId, Revision, Stamp, Timestamp, decide};
use identity::uri_name::ClusterId;
use proto::cluster::{Alone, OwnMove};

const CLUSTER: ClusterId = ClusterId::from_u128(7);

impl Outages {
    fn problems(&self) -> impl Iterator<Item = Description> {
        self.findings().map(|finding| finding.describe())
    }

    pub(crate) fn of(hosts: &Projection) -> Self {
        Self::without(hosts, &[], &[])
    }
}

/// The outages of `db.lan` with the addresses 10.0.0.1 to `count`, after those in `down` have fallen together.
pub(crate) fn outages(mode: Mode, count: u8, down: &[u8]) -> Outages {
    let mut hosts = named(mode, count, None);
    if !down.is_empty() {
        judge(&mut hosts, down, Some(Fault::Refused));
    }
    Outages::of(&hosts)
}

/// The outages of an autonomous name that also has a plain host.
pub(in super::super) fn mixed(down: &[u8]) -> Outages {
    let mut hosts = named(Mode::Autonomous, 1, Some("paris"));
    let plain = hosts::HostFields::new(address(9), "db.lan".parse().unwrap());
    run(&mut hosts, &Command::AddHost(plain));
    for last in down {
        judge(&mut hosts, &[*last], Some(Fault::Refused));
    }
    Outages::of(&hosts)
}

#[test]
fn a_move_to_an_address_without_a_check_claims_no_health() {
    let text = alarms(&mixed(&[1])).remove(0).2;
    assert!(text.contains("moved to 10.0.0.9 (not checked"), "{text}");
}

pub(in super::super) fn named(mode: Mode, count: u8, site: Option<&str>) -> Projection {
    let check = Check {
        probe: "tcp:5432".parse().unwrap(),
        timing: Timing::new(None, None).unwrap(),
    };
    let pools = (1..=count).map(|last| vec![address(last)]).collect();
    let (name, site) = (
        "db.lan".parse().unwrap(),
        site.map(|it| it.parse().unwrap()),
    );
    let set = SetFailover::new(name, site, pools, Some(check), mode).unwrap();
    let mut hosts = Projection::new();
    run(&mut hosts, &Command::Failover(FailoverCommand::Set(set)));
    hosts
}

pub(in super::super) fn address(last: u8) -> hosts::Address {
    hosts::Address::new([10, 0, 0, last].into())
}

pub(in super::super) fn judge(hosts: &mut Projection, lasts: &[u8], fault: Option<Fault>) {
    let targets = hosts.targets().into_keys();
    let judged = targets.filter(|target| lasts.iter().any(|it| address(*it) == target.address));
    let judged = judged.map(|target| Judgement {
        target,
        fault,
        observations: Vec::new(),
    });
    run(hosts, &Command::Judge(judged.collect()));
}

pub(in super::super) fn run(hosts: &mut Projection, command: &Command) {
    run_at(hosts, command, hosts.revision().get() + 1);
}

pub(in super::super) fn run_at(hosts: &mut Projection, command: &Command, millis: u64) {
    run_with(hosts, command, millis, None);
}

/// Runs `command`, and adds `event` to its change.
fn run_with(hosts: &mut Projection, command: &Command, millis: u64, event: Option<Event>) {
    let index = hosts.revision().get() + 1;
    let stamp = Stamp {
        at: Timestamp::from_millis(millis),
        clock: None,
        by: match command {
            Command::Judge(_) | Command::Withdraw => node_identity(1),
            _ => "admin:ann".parse().unwrap(),
        },
        from: None,
        request: RequestId::parse(&index.to_string()).unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 0,
    };
    let Decision::Commit(mut change) = decide(hosts, command, stamp).unwrap() else {
        panic!("{command:?} changes nothing");
    };
    change.events.extend(event);
    hosts.apply(Revision::new(index), &change).unwrap();
}

/// The kind, the object and the first text of each alarm.
fn alarms(outages: &Outages) -> Vec<(&'static str, String, String)> {
    let alarms = outages.problems().filter_map(|one| one.alarm);
    let alarms = alarms.map(|one| (one.kind.as_str(), one.object.to_owned(), one.begins));
    alarms.collect()
}

fn kinds(outages: &Outages) -> Vec<&'static str> {
    alarms(outages).iter().map(|(kind, ..)| *kind).collect()
}

#[test]
fn an_elected_name_has_a_problem_only_without_a_primary() {
    assert_eq!(outages(Mode::Elected, 3, &[1, 3]).problems().count(), 0);
    assert_eq!(kinds(&outages(Mode::Elected, 2, &[1, 2])), ["NAME_DOWN"]);
}

#[test]
fn a_drained_address_that_is_down_is_listed_without_an_alarm() {
    let mut hosts = named(Mode::Failback, 2, None);
    let drain = FailoverCommand::Drain {
        address: address(1),
    };
    run(&mut hosts, &Command::Failover(drain));
    judge(&mut hosts, &[1], Some(Fault::Timeout));
    let survey = survey(|s| s.outages = Outages::of(&hosts));
    let expected = "all 3 nodes answer; 10.0.0.1 is down (tcp:5432: timeout)";
    assert_eq!(status(&survey), ("healthy", expected.to_owned()));
    assert_eq!(alarms(&survey.outages), []);
    let remedy = survey.outages.problems().next().unwrap().remedy;
    assert!(!remedy.to_string().contains("drain"), "{remedy}");
}

#[test]
fn failed_checks_beyond_the_third_are_counted() {
    let mut hosts = named(Mode::Failback, 2, None);
    for port in 81..=84 {
        let mut check = hosts.hosts().next().unwrap().check().cloned().unwrap();
        check.probe = format!("tcp:{port}").parse().unwrap();
        let name = format!("p{port}.lan").parse().unwrap();
        let pools = vec![vec![address(1)]];
        let set = SetFailover::new(name, None, pools, Some(check), Mode::Failback).unwrap();
        run(&mut hosts, &Command::Failover(FailoverCommand::Set(set)));
    }
    judge(&mut hosts, &[1], Some(Fault::Refused));
    let (_, text) = status(&survey(|s| s.outages = Outages::of(&hosts)));
    assert!(text.contains("tcp:82: refused, and 2 more)"), "{text}");
}

/// The outages while the first choice of a name is up again, and waits for its return.
pub(crate) fn recovering() -> Outages {
    recovering_address(1)
}

pub(crate) fn recovering_address(last: u8) -> Outages {
    let mut hosts = named(Mode::Failback, 2, None);
    judge(&mut hosts, &[last], Some(Fault::Refused));
    let leader = NodeStatus {
        recovery_seconds: [(format!("10.0.0.{last} tcp:5432"), 26)].into(),
        ..NodeStatus::default()
    };
    Outages::without(&hosts, &[], &[leader])
}

#[test]
fn an_address_that_works_again_has_its_wait_and_needs_nothing() {
    let survey = survey(|s| s.outages = recovering());
    let (_, explanation) = status(&survey);
    assert!(
        explanation.ends_with("; 10.0.0.1 is up again, and can return in 26 s"),
        "{explanation}"
    );
    let remedies = Vec::from_iter(survey.outages.problems().map(|it| it.remedy));
    assert_eq!(remedies, [Remedy::Wait, Remedy::Wait]);
}

#[test]
fn targets_that_wait_are_not_counted_as_down_and_follow_no_other_check() {
    let mut hosts = named(Mode::Failback, 6, None);
    let mut web = hosts.hosts().next().unwrap().check().cloned().unwrap();
    web.probe = "tcp:80".parse().unwrap();
    let (name, pools) = ("web.lan".parse().unwrap(), vec![vec![address(1)]]);
    let set = SetFailover::new(name, None, pools, Some(web), Mode::Failback).unwrap();
    run(&mut hosts, &Command::Failover(FailoverCommand::Set(set)));
    judge(&mut hosts, &[1, 2, 3, 4, 5], Some(Fault::Refused));
    let mut leader = NodeStatus::default();
    let waits = (1..=5).map(|last| (format!("10.0.0.{last} tcp:5432"), 26));
    leader.recovery_seconds.extend(waits);
    let survey = survey(|s| s.outages = Outages::without(&hosts, &[], &[leader]));
    let end = "is down (tcp:80: refused); 4 addresses are up again, and wait for their return";
    assert!(status(&survey).1.ends_with(end), "{:?}", status(&survey));
    let moved = survey
        .outages
        .problems()
        .find(|it| it.code == Code::NameMoved)
        .unwrap();
    assert_eq!(moved.cause, None);
    assert!(moved.alarm.unwrap().begins.contains("is up again"));
}

#[test]
fn only_a_silent_address_may_be_behind_a_broken_link() {
    for (fault, expected) in [(Fault::Timeout, true), (Fault::Refused, false)] {
        let mut hosts = named(Mode::Failback, 2, None);
        judge(&mut hosts, &[1], Some(fault));
        let mut outages = Outages::of(&hosts);
        outages.addresses[0].dead.unheard_site = "paris".parse().ok();
        let dead = outages.problems().last().unwrap();
        assert_eq!(dead.remedy.to_string().contains("link"), expected);
    }
}

#[test]
fn a_name_that_stays_is_moved_until_it_returns_and_its_alarm_names_the_site() {
    let mut hosts = named(Mode::STAY, 2, Some("berlin"));
    judge(&mut hosts, &[1], Some(Fault::Timeout));
    judge(&mut hosts, &[1], None);
    let text = "db.lan in berlin has moved to 10.0.0.2, and stays there: `router-hosts failover return db.lan` \
                    moves it back.";
    let expected = ("NAME_MOVED", "db.lan".into(), text.into());
    assert_eq!(alarms(&Outages::of(&hosts)), [expected]);
}

#[test]
fn a_move_names_the_nodes_of_its_list_that_cannot_publish_it() {
    let moved = |list: Option<&str>, site: &str| {
        let mut hosts = named(Mode::Failback, 2, list);
        judge(&mut hosts, &[1], Some(Fault::Refused));
        let mut full = NodeStatus {
            name: "b1".into(),
            site: site.into(),
            reachable: true,
            ..NodeStatus::default()
        };
        full.published.get_or_insert_default().error = "no space".into();
        let outages = Outages::without(&hosts, &[], &[full]);
        outages.problems().next().unwrap()
    };
    let held = moved(Some("paris"), "paris");
    let fact = "db.lan in paris should move to 10.0.0.2 (devices may still get the old address from b1, whose hosts \
                file cannot be written)";
    assert_eq!(held.fact, fact);
    assert!(held.plural().unwrap().starts_with("names should move"));
    assert!(held.alarm.unwrap().begins.starts_with(fact));
    assert_eq!(moved(None, "paris").unpublished_on, ["b1"]);
    assert_eq!(moved(None, "").unpublished_on, ["b1"]);
    let elsewhere = moved(Some("paris"), "berlin");
    assert_eq!(elsewhere.fact, "db.lan in paris has moved to 10.0.0.2");
}

#[test]
fn the_list_of_a_site_without_a_node_has_no_problem() {
    let mut hosts = named(Mode::STAY, 2, Some("paris"));
    judge(&mut hosts, &[1], Some(Fault::Timeout));
    let count = |site: &str| {
        let outages = Outages::without(&hosts, &[site.parse().unwrap()], &[]);
        outages.problems().count()
    };
    assert_eq!((count("rome"), count("paris")), (2, 0));
}

#[test]
fn the_verdicts_of_a_site_of_which_no_node_answers_are_last_known() {
    let mut hosts = named(Mode::Autonomous, 2, Some("paris"));
    judge(&mut hosts, &[1], Some(Fault::Refused));
    let node = |site: &str| NodeStatus {
        reachable: !site.is_empty(),
        site: site.to_owned(),
        ..NodeStatus::default()
    };
    let texts = |sites: [&str; 2]| {
        let alarms = alarms(&Outages::without(&hosts, &[], &sites.map(node)));
        Vec::from_iter(alarms.into_iter().map(|(_, _, text)| text))
    };
    let end =
        "(last known; no node of paris answers): repair the link to paris, or start its nodes.";
    let expected = [
        format!("db.lan in paris has moved to 10.0.0.2 {end}"),
        format!("10.0.0.1 is down (tcp:5432: refused from paris) {end}"),
    ];
    assert_eq!(texts(["berlin", ""]), expected);
    let heard = texts(["paris", ""]).concat();
    assert!(
        heard.contains("start its service") && !heard.contains("last known"),
        "{heard}"
    );
}

#[test]
fn no_answer_is_named_for_a_site_that_has_left_it_alone() {
    let mut hosts = named(Mode::Autonomous, 2, Some("paris"));
    judge(&mut hosts, &[1], Some(Fault::Refused));
    let moved = OwnMove {
        name: "db.lan".into(),
        ..OwnMove::default()
    };
    let paris = NodeStatus {
        reachable: true,
        site: "paris".into(),
        alone: Some(Alone {
            since: None,
            moves: vec![moved],
        }),
        ..NodeStatus::default()
    };
    let cut = survey(|s| s.outages = Outages::without(&hosts, &[], &[paris]));
    let (_, explanation) = status(&cut);
    assert!(!explanation.contains("10.0.0.2"), "{explanation}");

    let open = ends::tests::open(&survey(|s| s.outages = Outages::of(&hosts)));
    let moved = open
        .iter()
        .find(|alarm| alarm.kind == "NAME_MOVED")
        .unwrap();
    assert_eq!(cut.end(CLUSTER, moved), None);
}

#[test]
fn a_name_without_an_address_is_down() {
    let mut hosts = named(Mode::Failback, 2, None);
    run(
        &mut hosts,
        &Command::Failover(FailoverCommand::Drain {
            address: address(1),
        }),
    );
    let id = hosts.hosts().last().unwrap().id;
    run(&mut hosts, &Command::DeleteHost { id, expected: None });
    let [(kind, _, text)] = &alarms(&Outages::of(&hosts))[..] else {
        panic!("not one alarm");
    };
    assert_eq!(*kind, "NAME_DOWN");
    assert!(
        text.starts_with("db.lan has no address: enable one"),
        "{text}"
    );
}

#[test]
fn the_status_counts_many_dead_addresses_and_each_has_its_own_alarm() {
    let survey = survey(|s| s.outages = outages(Mode::Failback, 7, &[2, 3, 4, 5, 6, 7]));
    let (_, explanation) = status(&survey);
    let end = "answer; 6 addresses are down";
    assert!(explanation.ends_with(end), "{explanation}");
    let objects = alarms(&survey.outages)
        .into_iter()
        .map(|(_, object, _)| object);
    assert!(objects.eq((2..=7).map(|last| address(last).to_string())));
}

/// `db.lan` with the same list of `count` addresses in Berlin and in Paris.
fn at_two_sites(count: u8) -> Projection {
    let mut hosts = named(Mode::Autonomous, count, Some("berlin"));
    let check = hosts.hosts().next().unwrap().check().cloned();
    let pools = (1..=count).map(|last| vec![address(last)]).collect();
    let name = "db.lan".parse().unwrap();
    let set = SetFailover::new(name, "paris".parse().ok(), pools, check, Mode::Autonomous);
    run(
        &mut hosts,
        &Command::Failover(FailoverCommand::Set(set.unwrap())),
    );
    hosts
}

/// Gives `site` a verdict on one address.
fn judge_in(hosts: &mut Projection, site: &str, last: u8, fault: Option<Fault>) {
    let mut targets = hosts.targets().into_keys();
    let target = targets
        .find(|target| target.address == address(last))
        .unwrap();
    let judgement = Judgement {
        target: target.with_site(site.parse().ok().as_ref()),
        fault,
        observations: Vec::new(),
    };
    run(hosts, &Command::Judge(vec![judgement]));
}

/// A survey of `hosts`, in which the `waiting` targets pass their checks again.
fn survey_of(hosts: &Projection, waiting: &[Target]) -> Survey {
    let waits = waiting.iter().map(|target| (target.to_string(), 26));
    let leader = NodeStatus {
        reachable: true,
        recovery_seconds: waits.collect(),
        ..NodeStatus::default()
    };
    survey(|s| s.outages = Outages::without(hosts, &[], &[leader]))
}

/// The targets of `site` that are down.
fn down_in(hosts: &Projection, site: &str) -> Vec<Target> {
    let mut targets = hosts.targets();
    targets.retain(|target, state| target.site == site.parse().ok() && !state.is_up());
    targets.into_keys().collect()
}

fn open_moves(survey: &Survey) -> Vec<OpenAlarm> {
    let mut open = ends::tests::open(survey);
    open.retain(|alarm| alarm.kind == "NAME_MOVED");
    open
}

/// The text with which `open` ends in a poll with this survey.
fn end_in(survey: Survey, open: &OpenAlarm) -> Option<String> {
    let mut problems = survey.problems().into_iter();
    let is_present = problems.any(|problem| {
        let alarm = problem.alarm;
        alarm.is_some_and(|alarm| crate::problems::id_of(&alarm, CLUSTER) == open.id)
    });
    if is_present {
        return None;
    }
    survey.end(CLUSTER, open)
}

#[test]
fn a_moved_name_has_one_alarm_which_ends_when_no_site_has_it_moved() {
    let mut hosts = at_two_sites(2);
    judge(&mut hosts, &[1], Some(Fault::Refused));
    let [open] = &open_moves(&survey_of(&hosts, &[]))[..] else {
        panic!("not one alarm");
    };

    judge_in(&mut hosts, "berlin", 1, None);
    assert_eq!(end_in(survey_of(&hosts, &[]), open), None);
    let waiting = down_in(&hosts, "paris");
    assert_eq!(end_in(survey_of(&hosts, &waiting), open), None);

    judge_in(&mut hosts, "paris", 1, None);
    let end = "db.lan in berlin is back on its first choice, 10.0.0.1.";
    assert_eq!(end_in(survey_of(&hosts, &[]), open).unwrap(), end);
}

#[test]
fn a_recovery_wait_at_one_site_does_not_hide_the_move_at_another() {
    let mut hosts = at_two_sites(2);
    judge(&mut hosts, &[1], Some(Fault::Refused));
    let survey = std::sync::Arc::new(survey_of(&hosts, &down_in(&hosts, "berlin")));
    let first = seen(CLUSTER, survey.clone(), &[]).alarms;
    let moved = seen(CLUSTER, survey, &first).alarms.remove(0);
    assert!(moved.is_present, "{moved:?}");
    assert!(
        moved.text.starts_with("db.lan in paris has moved"),
        "{moved:?}"
    );
}

#[test]
fn the_alarm_of_an_earlier_version_about_the_move_at_one_site_lasts_as_long_as_that_move() {
    let mut hosts = at_two_sites(2);
    judge_in(&mut hosts, "paris", 1, Some(Fault::Refused));
    let mut open = open_moves(&survey_of(&hosts, &[])).remove(0);
    open.id = alarm_id(CLUSTER, "NAME_MOVED", "", "db.lan in paris");
    open.finding.as_mut().unwrap().object = "db.lan in paris".into();
    assert_eq!(end_in(survey_of(&hosts, &[]), &open), None);

    judge_in(&mut hosts, "paris", 1, None);
    let end = "db.lan in paris is back on its first choice, 10.0.0.1.";
    assert_eq!(end_in(survey_of(&hosts, &[]), &open).unwrap(), end);
}

#[test]
fn the_alarms_of_a_node_that_has_decided_alone_follow_the_name_to_its_site() {
    let mut shared = named(Mode::Autonomous, 2, None);
    let mut alone = shared.clone();
    judge(&mut alone, &[1], Some(Fault::Timeout));
    let mut moved = open_moves(&survey_of(&alone, &[])).remove(0);
    judge(&mut alone, &[2], Some(Fault::Timeout));
    let mut down = ends::tests::open(&survey_of(&alone, &[])).remove(0);
    assert_eq!(down.kind, "NAME_DOWN");
    for open in [&mut moved, &mut down] {
        open.finding.as_mut().unwrap().was_alone = true;
    }

    // The link is back, and the site has the opinions of that node as its verdicts.
    let format = FormatLevel::SITE_VERDICTS;
    run_with(
        &mut shared,
        &Command::Withdraw,
        2,
        Some(Event::FormatRaised { format }),
    );
    judge_in(&mut shared, "paris", 1, Some(Fault::Timeout));
    let waiting = down_in(&shared, "paris");
    assert_eq!(end_in(survey_of(&shared, &waiting), &moved), None);

    judge_in(&mut shared, "paris", 2, Some(Fault::Timeout));
    assert_eq!(end_in(survey_of(&shared, &[]), &down), None);
    let end = end_in(survey_of(&shared, &[]), &moved).unwrap();
    assert!(
        end.starts_with("db.lan in paris has lost its standby"),
        "{end}"
    );
}

#[test]
fn the_verdict_of_a_site_is_printed_with_that_site() {
    let dead = |sites: &[&str], fault| {
        let mut hosts = at_two_sites(2);
        for site in sites {
            judge_in(&mut hosts, site, 2, Some(fault));
        }
        let problem = Outages::of(&hosts).problems().next().unwrap();
        format!("{}: {}", problem.fact, problem.remedy)
    };
    assert_eq!(
        dead(&["berlin"], Fault::Timeout),
        "berlin does not reach 10.0.0.2 (tcp:5432: timeout): repair the link from berlin to that address, or else \
         start its service"
    );
    let both = dead(&["berlin", "paris"], Fault::Timeout);
    let words = "berlin and paris do not reach 10.0.0.2 (tcp:5432: timeout): start its service";
    assert!(both.starts_with(words), "{both}");
    let stopped = dead(&["berlin", "paris"], Fault::Refused);
    let words = "10.0.0.2 is down (tcp:5432: refused from berlin and paris): start its service";
    assert!(stopped.starts_with(words), "{stopped}");
}

#[test]
fn a_group_of_addresses_and_a_recovery_wait_do_not_pass_for_verdicts_of_the_cluster() {
    let mut hosts = at_two_sites(5);
    judge_in(&mut hosts, "berlin", 2, Some(Fault::Timeout));
    let (_, waiting) = status(&survey_of(&hosts, &down_in(&hosts, "berlin")));
    assert!(
        waiting.ends_with("can return in 26 s for berlin"),
        "{waiting}"
    );

    for last in 3..=5 {
        judge_in(&mut hosts, "berlin", last, Some(Fault::Timeout));
    }
    let (_, many) = status(&survey_of(&hosts, &[]));
    assert!(
        many.ends_with("4 addresses are not reached from a site"),
        "{many}"
    );
}
