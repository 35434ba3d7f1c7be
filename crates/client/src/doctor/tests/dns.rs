//! The line about DNS in the status, for the homes of these tests.

use super::*;
use reports::status::{Brief, DnsState};

/// Compares the state and the line of a home. Silent nodes have the virtual address by their rows.
#[track_caller]
fn check(nodes: Vec<pb::NodeStatus>, state: DnsState, line: &str) {
    let mut status = status(0, nodes, None);
    edit(&mut status, |answer| {
        let silent = answer.nodes.iter().filter(|it| !it.reachable);
        answer.machines = silent.map(|it| row(&it.name, None)).collect();
    });
    let dns = status.dns;
    assert_eq!((dns.state, &*dns.line.replace(VIP, "VIP")), (state, line));
}

fn holder(change: impl Fn(&mut pb::NodeStatus)) -> pb::NodeStatus {
    let mut holder = node("a", "", Some(State::Holds));
    change(&mut holder);
    holder
}

fn fail(node: &mut pb::NodeStatus, path: &str) {
    let check = node.resolver.get_or_insert_default();
    check.set_state(pb::resolver_check::State::Wrong);
    check.path = path.into();
}

#[test]
fn a_virtual_address_works_or_fails_only_by_a_report() {
    use DnsState::{Fails, Impaired, Unknown, Works};
    let b = |state| node("b", "", Some(state));
    check(
        vec![holder(|_| {}), silent("b")],
        Works,
        "DNS works at VIP: a answers.",
    );
    let unknown = "DNS is not confirmed at VIP: there is no report from a.";
    check(vec![silent("a"), b(State::Stopped)], Unknown, unknown);
    let moving = "DNS is not confirmed at VIP: no machine reports that it holds the address.";
    check(vec![b(State::Standby)], Unknown, moving);
    let new_holder = holder(|it| it.vips[0].seconds = 2);
    let overlap = "DNS is not confirmed at VIP: a and b hold the address.";
    check(vec![new_holder, b(State::Holds)], Unknown, overlap);
    check(
        vec![b(State::Stopped)],
        Fails,
        "DNS fails at VIP: no machine holds the address.",
    );
    let dead = holder(|it| (it.vips[0].state, it.vips[0].rank) = (State::Unfit.into(), 10));
    check(
        vec![dead],
        Fails,
        "DNS fails at VIP: the resolver of a does not answer.",
    );
    let mut asking = b(State::Standby);
    asking.vips[0].unanswered = true;
    let offline = holder(|it| it.vips[0].upstream_answers = Some(false));
    let full = holder(|it| it.published.get_or_insert_default().error = "no space".into());
    let mut differs = full.clone();
    let names = &mut differs.resolver.get_or_insert_default().differences;
    names.push(pb::ComparedName::default());
    names[0].name = "tv.lan".into();
    let old = "a has old answers for the names that were changed last";
    for (nodes, reason) in [
        (vec![full], old),
        (vec![differs], "a gives wrong answers for tv.lan"),
        (
            vec![holder(|it| fail(it, "hosts file"))],
            "a gives wrong answers",
        ),
        (vec![offline], "a gets no answers for public names"),
        (
            vec![holder(|it| it.vips[0].upstream_servers = vec![VIP.into()])],
            "a forwards public names in a loop",
        ),
        (vec![holder(|_| {}), asking], "a does not answer a standby"),
        (
            vec![holder(|_| {}), b(State::Holds)],
            "a and b hold the address",
        ),
    ] {
        check(
            nodes,
            Impaired,
            &format!("DNS works in part at VIP: {reason}."),
        );
    }
    let sites =
        [("a", "berlin"), ("b", "paris")].map(|(name, site)| node(name, site, Some(State::Holds)));
    check(
        sites.into(),
        Works,
        "DNS works at VIP in berlin and VIP in paris: a and b answer.",
    );
}

#[test]
fn a_machine_has_the_names_only_by_a_check() {
    let line = "DNS is not confirmed at VIP: a has no connected resolver.";
    check(
        vec![holder(|it| it.resolver = None)],
        DnsState::Unknown,
        line,
    );
    let [mut unchecked, mut wrong] = ["b", "c"].map(|it| node(it, "", Some(State::Standby)));
    unchecked.resolver = None;
    fail(&mut wrong, "hosts file");
    let status = status(1, vec![holder(|_| {}), unchecked, wrong], None);
    assert_eq!(doctor(&status).failures[0].dns[0].outcome, Outcome::Unknown);
    assert!(status.dns.addresses[0].standbys.is_empty());
}

#[test]
fn without_a_virtual_address_each_resolver_and_each_router_counts() {
    let mut nodes =
        [("a", "10.0.0.1:50051"), ("b", "[fd00::2]:50051")].map(|(name, address)| pb::NodeStatus {
            address: address.into(),
            ..plain(name)
        });
    let both = "DNS works at 10.0.0.1 and fd00::2 for local names: a and b answer.";
    check(nodes.to_vec(), DnsState::Works, both);
    fail(&mut nodes[1], "resolver");
    let one = "DNS fails at fd00::2: the resolver of b does not answer. DNS works at 10.0.0.1 for local names: a answers.";
    check(nodes.to_vec(), DnsState::Impaired, one);

    nodes[0].resolver = None;
    let mut status = status(0, nodes[..1].to_vec(), None);
    assert!(status.dns.line.starts_with("DNS is not checked"));
    for (state, expected) in [
        (pb::router_report::State::Right, DnsState::Works),
        (pb::router_report::State::Silent, DnsState::Fails),
        (pb::router_report::State::Unchecked, DnsState::Unknown),
    ] {
        edit(&mut status, |it| {
            it.routers = vec![router("openwrt", state)]
        });
        assert_eq!(status.dns.state, expected);
    }
}

#[test]
fn the_status_begins_with_the_line_and_marks_the_holder_also_without_a_majority() {
    let standby = |name, proven| {
        let mut node = node(name, "", Some(State::Standby));
        node.vips[0].takes_part = proven;
        node
    };
    // Version 0.4 proves no standby.
    let answer = pb::StatusResponse {
        verdict: pb::Verdict::NoQuorum.into(),
        nodes: vec![
            holder(|_| {}),
            standby("b", true),
            standby("c", false),
            silent("d"),
        ],
        ..Default::default()
    };
    let status = &answer.into();
    let page = Page {
        width: None,
        color: false,
    };
    let table = Brief {
        status,
        is_verbose: false,
    }
    .table(page);
    let first = "DNS works at 192.168.1.53: a answers.\n\nNODE";
    assert!(
        table.starts_with(first) && status.table(page).starts_with(first),
        "{table}"
    );
    let marked = table
        .lines()
        .filter(|it| it.ends_with("right, holds the address"));
    assert!(marked.map(|it| &it[..1]).eq(["a"]), "{table}");
    assert_eq!(status.dns.addresses[0].standbys, ["b"]);
}

#[test]
fn a_holder_works_only_if_a_query_was_answered_at_the_address() {
    let unasked = || holder(|it| it.vips[0].answers_itself = false);
    let unknown =
        "DNS is not confirmed at VIP: no test has reached the resolver of a as devices do.";
    check(vec![unasked()], DnsState::Unknown, unknown);
    let standby = node("b", "", Some(State::Standby));
    check(
        vec![unasked(), standby],
        DnsState::Works,
        "DNS works at VIP: a answers.",
    );

    let mut dead = unasked();
    dead.vips[0].set_state(State::Unfit);
    let address = format!("{VIP}:53");
    set_obstacle(
        &mut dead.vips[0],
        Some(&Obstacle::AddressSilent { address }),
    );
    let fails = "DNS fails at VIP: a holds the address, and its resolver does not answer there.";
    check(vec![dead], DnsState::Fails, fails);
}

#[test]
fn a_router_is_said_to_work_only_for_local_names() {
    let offline = holder(|node| node.vips[0].upstream_answers = Some(false));
    let mut status = status(0, vec![offline], None);
    let gate = router("dnsmasq", pb::router_report::State::Right);
    edit(&mut status, |answer| answer.routers = vec![gate]);
    assert_eq!(
        status.dns.line,
        "DNS works in part at 192.168.1.53: a gets no answers for public names. DNS works at 192.168.1.1 for local \
         names: gate answers."
    );
}

#[test]
fn dns_works_only_at_an_address_that_has_answered() {
    let asked_at = |address: &str, lan| {
        let mut only = plain("a");
        only.address = "10.0.0.1:50051".into();
        let resolver = only.resolver.get_or_insert_default();
        resolver.address = address.into();
        resolver.lan = lan;
        vec![only]
    };
    let other_port = "DNS works at 127.0.0.1:5353 for local names: a answers.";
    check(
        asked_at("127.0.0.1:5353", None),
        DnsState::Works,
        other_port,
    );

    // Version 0.6 asks only on loopback.
    let untested =
        "DNS is not confirmed at 10.0.0.1: no test has reached the resolver of a as devices do.";
    check(asked_at("127.0.0.1:53", None), DnsState::Unknown, untested);

    let test = pb::LanTest {
        outcome: pb::lan_test::Outcome::Answered.into(),
        ip: "192.168.7.1".into(),
        ..Default::default()
    };
    let other_interface = "DNS works at 192.168.7.1 for local names: a answers.";
    check(
        asked_at("127.0.0.1:53", Some(test)),
        DnsState::Works,
        other_interface,
    );
}

#[test]
fn dns_is_not_promised_to_devices_that_also_get_another_server() {
    for (ipv4, ipv6, is_ipv6_known, outcome) in [
        (None, None, true, Outcome::Continues),
        (None, None, false, Outcome::Unknown),
        (Some(OWN), Some("fd00::53"), true, Outcome::Continues),
        (Some("192.0.2.9"), None, true, Outcome::Unknown),
        (None, Some("::"), true, Outcome::Unknown),
    ] {
        let mut gate = router("dnsmasq", pb::router_report::State::Right);
        let copy = gate
            .report
            .get_or_insert_default()
            .copy
            .get_or_insert_default();
        copy.dhcp_options = Some(pb::DhcpOptions {
            dns_servers: ipv4.into_iter().chain([VIP]).map(String::from).collect(),
            ipv6_dns_servers: ipv6.into_iter().map(String::from).collect(),
            is_ipv6_known,
            uses_odhcpd: false,
        });
        let first = holder(|node| node.vips[0].ipv6 = "fd00::53".into());
        let mut status = status(1, vec![first, node("b", "", Some(State::Standby))], None);
        edit(&mut status, |answer| answer.routers = vec![gate]);

        let doctor = doctor(&status);
        assert_eq!(doctor.failures[0].dns[0].outcome, outcome);
        assert_eq!(doctor.caveat, None);
        let advice = doctor
            .todo
            .iter()
            .find(|advice| advice.text.contains("bypass"));
        assert_eq!(advice.is_some(), outcome == Outcome::Unknown);
        if ipv6 == Some("::") {
            assert_eq!(
                advice.unwrap().command.as_deref(),
                Some("dhcp-option=option6:dns-server,[fd00::53]")
            );
        }
    }
}

#[test]
fn one_machine_with_a_static_address_ends_the_warning_about_dhcp() {
    for depends_on_dhcp in [true, false] {
        let first = holder(|node| node.vips[0].depends_on_dhcp = true);
        let mut second = node("b", "", Some(State::Standby));
        second.vips[0].depends_on_dhcp = depends_on_dhcp;
        let todo = doctor(&status(1, vec![first, second], None)).todo;
        assert_eq!(
            todo.iter()
                .any(|advice| advice.text.contains("depends on DHCP")),
            depends_on_dhcp
        );
    }
}

#[test]
fn the_names_that_need_a_node_are_listed_with_a_command_where_one_helps() {
    let mut nodes = vec![plain("a"), plain("b"), plain("c")];
    for node in &mut nodes[..2] {
        let check = node.resolver.get_or_insert_default();
        check.names_needing_node = vec!["*.db.lan".into()];
    }
    let check = nodes[1].resolver.get_or_insert_default();
    check.wildcards_without_fallback = vec!["*.apps.lan".into()];

    let doctor = doctor(&status(1, nodes, None));
    assert!(commands(&doctor).contains(&"dns connect --apply [b]".to_owned()));
    let about = |name: &str| doctor.todo.iter().find(|step| step.text.contains(name));
    assert!(about("*.apps.lan").unwrap().command.is_some());
    let step = about("*.db.lan need the running node on a and b").unwrap();
    assert_eq!(step.command, None);
}

#[test]
fn dns_is_not_said_to_stay_without_the_only_resolver_that_has_a_name() {
    let with_entry = |mut node: pb::NodeStatus| {
        node.resolver.get_or_insert_default().unmigrated_names = vec!["tv.lan".into()];
        node
    };
    let first = with_entry(holder(|_| {}));
    let second = node("b", "", Some(State::Standby));

    let unequal = doctor(&status(1, vec![first.clone(), second.clone()], None));
    assert!(commands(&unequal).contains(&"dns follow [a]".to_owned()));
    assert_eq!(unequal.failures[0].dns[0].outcome, Outcome::Unknown);

    let equal = doctor(&status(1, vec![first, with_entry(second)], None));
    assert!(!commands(&equal).concat().contains("dns follow"));
    assert_eq!(equal.failures[0].dns[0].outcome, Outcome::Continues);
}

#[test]
fn only_a_machine_that_gets_its_upstream_server_by_dhcp_is_told_to_pin_it() {
    let machine = |name: &str, state: State, is_leased: bool, follows: bool| {
        let mut node = node(name, "", Some(state));
        node.vips[0].depends_on_dhcp = is_leased;
        node.resolver.get_or_insert_default().follows_resolv_conf = follows;
        node
    };
    let nodes = vec![
        machine("a", State::Holds, false, true),
        machine("b", State::Standby, true, true),
        machine("c", State::Standby, true, false),
    ];
    assert_eq!(
        commands(&doctor(&status(1, nodes, None))),
        ["dns connect --apply --pin-upstream [b]"]
    );
}

#[test]
fn a_failed_or_missing_test_of_an_internet_name_is_listed() {
    let mut only = plain("a");
    only.resolver.get_or_insert_default().upstream_servers = vec!["192.0.2.9".into()];
    let id = only.id;
    let status = status(0, vec![only], None);
    let advice = |upstream_answers| {
        let result = pb::Comparison {
            id,
            upstream_answers,
            ..Default::default()
        };
        internet::advice(&status, &[result]).pop()
    };
    assert_eq!(advice(Some(true)), None);
    assert_eq!(advice(None).unwrap().level, Level::Suggestion);
    let failed = advice(Some(false)).unwrap();
    assert!(
        failed.level == Level::Risk && failed.text.contains("192.0.2.9"),
        "{failed:?}"
    );
}

#[test]
fn the_table_of_doctor_says_why_an_outcome_is_unknown() {
    let mut unheard = node("b", "", Some(State::Standby));
    unheard.vips[0].takes_part = false;
    let doctor = doctor(&status(0, vec![holder(|_| {}), unheard], None));
    let table = doctor.table(Page {
        width: None,
        color: false,
    });
    let cause = "\nunknown: b is not known to hear the holder\n";
    assert!(table.contains(cause), "{table}");
}
