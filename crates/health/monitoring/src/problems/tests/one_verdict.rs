//! Generated reports: the verdict of the node agrees with the first line, the rows and the banner that clients show.

use super::files::test_unbound;
use super::*;
use proptest::prelude::*;
use proto::cluster::lan_test::Outcome;
use proto::cluster::{ComparedName, Overview, Router, RouterReport, StatusResponse, router_report};
use reports::status::{DnsState, ResolverState, RouterCheck, Status};

/// A change of the report of the node with this id, or of the router.
type Change = fn(&mut Survey, u64);

/// States in which no device is known to get a wrong answer.
const NOTES: &[Change] = &[
    |home, id| check(home, id).is_asking_all = true,
    |home, id| add_name(&mut check(home, id).differences).is_harmless = true,
    |home, id| add_name(&mut check(home, id).differences).is_pending = true,
    |home, id| test_unbound(home, id, Outcome::Closed),
    |home, id| test_unbound(home, id, Outcome::Refused),
    |home, _| router(home).is_checking = true,
    |home, _| add_name(&mut router(home).differences).has_own_entry = true,
    |home, _| add_name(&mut router(home).differences).is_harmless = true,
];

const WRONG_ANSWERS: &[Change] = &[
    |home, id| check(home, id).set_state(resolver_check::State::Wrong),
    |home, id| _ = add_name(&mut check(home, id).differences),
    |home, id| add_name(&mut check(home, id).differences).is_missing = true,
    |home, _| _ = add_name(&mut router(home).differences),
    |home, _| router(home).set_state(router_report::State::Wrong),
    |home, _| router(home).set_state(router_report::State::Silent),
];

const OTHER_FAULTS: &[Change] = &[
    |home, id| test_unbound(home, id, Outcome::Differs),
    |home, id| check(home, id).set_state(resolver_check::State::Checking),
    |home, id| node(home, id).published.get_or_insert_default().error = "disk full".into(),
    |home, _| router(home).set_state(router_report::State::Unchecked),
    |home, id| at_vip(home, id, |vip| vip.is_here = !vip.is_here),
    |home, id| at_vip(home, id, |vip| vip.unanswered = true),
    |home, id| at_vip(home, id, |vip| vip.upstream_answers = Some(false)),
    |home, id| at_vip(home, id, |vip| vip.set_state(State::Unfit)),
    |home, id| at_vip(home, id, |vip| vip.seconds = 0),
];

proptest! {
    #![proptest_config(test_support::cases(1000))]

    #[test]
    fn the_first_line_the_verdict_the_rows_and_the_banner_agree(
        home in homes([NOTES, WRONG_ANSWERS, OTHER_FAULTS].concat(), 0),
        has_router in any::<bool>(),
    ) {
        let mut home = home;
        home.routers.truncate(has_router.into());
        let is_healthy = status(&home).0 == "healthy";
        let shown = shown(&home);
        prop_assert_eq!(shown.verdict.as_str(), status(&home).0);

        let has_banner = matches!(shown.dns.state, DnsState::Impaired | DnsState::Fails);
        prop_assert_eq!(has_banner, shown.dns.problem.is_some());
        prop_assert!(!(has_banner && is_healthy));
        for (name, row) in rows_of(&shown) {
            prop_assert!(!(row == ResolverState::Wrong && is_healthy), "{name}");
            for address in shown.dns.addresses.iter().filter(|address| address.machine.as_deref() == Some(name)) {
                let agrees = match address.state {
                    DnsState::Works => matches!(row, ResolverState::Right | ResolverState::Checking),
                    DnsState::Impaired | DnsState::Fails => row == ResolverState::Wrong,
                    DnsState::Unknown => matches!(row, ResolverState::Unknown | ResolverState::Checking),
                };
                prop_assert!(agrees, "{name} is {row:?} below: {}", shown.dns.line);
            }
        }
    }

    #[test]
    fn a_wrong_answer_degrades_with_a_problem_of_its_own(home in homes(WRONG_ANSWERS.to_vec(), 1)) {
        prop_assert_eq!(status(&home).0, "degraded");
        prop_assert!(home.problems().iter().all(|problem| problem.code != Code::DnsImpaired));
        prop_assert!(rows_of(&shown(&home)).iter().any(|(_, row)| *row == ResolverState::Wrong));
    }

    #[test]
    fn a_note_raises_no_banner_and_a_running_check_shows(home in homes(NOTES.to_vec(), 1)) {
        let shown = shown(&home);
        prop_assert_eq!((shown.verdict.as_str(), shown.dns.state), ("healthy", DnsState::Works));
        for (reported, row) in home.nodes.iter().zip(&shown.nodes) {
            if reported.resolver.as_ref().unwrap().is_asking_all {
                prop_assert!(shown.dns.line.ends_with("still running.") && row.dns() != "right");
            }
        }
        let is_checking = home.routers[0].report.as_ref().unwrap().is_checking;
        prop_assert_eq!(shown.routers[0].summary == "checking", is_checking);
    }
}

#[test]
fn a_closed_resolver_degrades_if_the_router_sends_devices_there() {
    let mut home = sound_home(false);
    test_unbound(&mut home, 2, Outcome::Closed);
    assert_eq!(shown(&home).nodes[1].dns(), "loopback only");
    assert_eq!(status(&home).0, "healthy");

    let copy = router(&mut home).copy.get_or_insert_default();
    copy.dhcp_options.get_or_insert_default().dns_servers = vec!["10.0.0.2".into()];
    assert_eq!(alarms(&home), ["RESOLVER_WRONG n2 by Node"]);
    assert!(
        shown(&home)
            .dns
            .summary
            .starts_with("DNS fails at 10.0.0.2")
    );
}

fn homes(changes: Vec<Change>, changes_min: usize) -> impl Strategy<Value = Survey> {
    let changes = prop::collection::vec((prop::sample::select(changes), 1..=3_u64), changes_min..6);
    (any::<bool>(), changes).prop_map(|(has_vip, changes)| {
        let mut home = sound_home(has_vip);
        for (change, id) in changes {
            change(&mut home, id);
        }
        home
    })
}

/// Three resolvers and a router. n1 and n2 may share a virtual IP.
fn sound_home(has_vip: bool) -> Survey {
    survey(|home| {
        if has_vip {
            vips(home, &[State::Holds, State::Standby]);
        }
        for id in 1..=3 {
            test_unbound(home, id, Outcome::Answered);
            at_vip(home, id, |vip| {
                vip.cause.clear();
                vip.takes_part = true;
                vip.upstream_answers = Some(true);
            });
        }
        home.routers.push(Router {
            name: "gate".into(),
            ..Router::default()
        });
        router(home).set_state(router_report::State::Right);
    })
}

/// The status that a client makes of the node's answer.
fn shown(home: &Survey) -> Status {
    let problems = home.problems();
    Status::from(StatusResponse {
        verdict: verdict(&problems, home.nodes.len()).0.into(),
        nodes: home.nodes.clone(),
        routers: home.routers.clone(),
        overview: Some(Overview {
            problems: listed(&problems, ClusterId::from_u128(7)),
            ..Overview::default()
        }),
        ..StatusResponse::default()
    })
}

fn rows_of(shown: &Status) -> Vec<(&str, ResolverState)> {
    let nodes = shown
        .nodes
        .iter()
        .map(|node| (&*node.name, node.resolver.as_ref().unwrap().state));
    let routers = shown.routers.iter().map(|router| match router.state {
        RouterCheck::Right => (&*router.name, ResolverState::Right),
        RouterCheck::Wrong | RouterCheck::Silent => (&*router.name, ResolverState::Wrong),
        _ => (&*router.name, ResolverState::Unknown),
    });
    nodes.chain(routers).collect()
}

fn check(home: &mut Survey, id: u64) -> &mut ResolverCheck {
    node(home, id).resolver.get_or_insert_default()
}

fn router(home: &mut Survey) -> &mut RouterReport {
    home.routers[0].report.get_or_insert_default()
}

fn at_vip(home: &mut Survey, id: u64, change: fn(&mut VirtualAddress)) {
    node(home, id).vips.iter_mut().for_each(change);
}

fn add_name(differences: &mut Vec<ComparedName>) -> &mut ComparedName {
    differences.push(ComparedName {
        name: "tv.lan".into(),
        ..ComparedName::default()
    });
    differences.last_mut().unwrap()
}
