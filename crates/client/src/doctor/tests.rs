mod announced;
mod consistency;
mod dhcp_servers;
mod dns;
mod links;
mod pair;
mod router_loss;
mod site;

use super::*;
use diagnosis::wire::set_obstacle;
use findings::Obstacle;
use proto::cluster::{self as pb, virtual_address::State};
use reports::doctor::{Advice, Level};
use reports::status::{Backups, Destination, ListedProblem, Schedule, Verdict};
use reports::{Page, Report as _};

const VIP: &str = "192.168.1.53";

/// The own address of each machine. The tests need not tell them apart.
const OWN: &str = "192.168.1.11";

/// A voter with a connected resolver. At the address, it has passed all tests, and gets answers from the other machines.
fn node(name: &str, site: &str, vip: Option<State>) -> pb::NodeStatus {
    let vip = vip.map(|state| pb::VirtualAddress {
        address: VIP.into(),
        state: state.into(),
        is_here: state == State::Holds,
        takes_part: true,
        answers_itself: state == State::Holds,
        upstream_answers: Some(true),
        own_addresses: vec![OWN.into()],
        answers: [(OWN.into(), true)].into(),
        seconds: 60,
        ..Default::default()
    });
    let mut node = pb::NodeStatus {
        id: name.bytes().map(u64::from).sum(),
        name: name.into(),
        site: site.into(),
        role: pb::Role::Voter.into(),
        reachable: true,
        has_codes: true,
        vips: vip.into_iter().collect(),
        ..Default::default()
    };
    node.published.get_or_insert_default().path = "/etc/hosts".into();
    node.shell.get_or_insert_default().has_sudo = true;
    let check = node.resolver.get_or_insert_default();
    check.set_state(pb::resolver_check::State::Right);
    node
}

fn plain(name: &str) -> pb::NodeStatus {
    node(name, "", None)
}

fn silent(name: &str) -> pb::NodeStatus {
    pb::NodeStatus {
        id: plain(name).id,
        name: name.into(),
        ..Default::default()
    }
}

/// A cluster with alarms and a heartbeat, whose node `a` makes the backups.
fn status(spare: u32, nodes: Vec<pb::NodeStatus>, vote: Option<pb::ThirdVote>) -> Status {
    let destination = |heartbeat| Destination {
        heartbeat,
        ..pb::Destination::default().into()
    };
    let schedule = Schedule {
        node: Some("a".into()),
        by: String::new(),
        directory: "/mnt/nas".into(),
        within_seconds: 0,
        keep: None,
    };
    let answer = pb::StatusResponse {
        verdict: pb::Verdict::Healthy.into(),
        third_vote: vote,
        usable_format: 14,
        nodes,
        ..Default::default()
    };
    Status {
        spare_voters: Some(spare),
        destinations: [false, true].map(destination).into(),
        backup: Some(Backups {
            schedule: Some(schedule),
            ..Backups::default()
        }),
        ..answer.into()
    }
}

/// Changes the answer of the node, and keeps the settings of [`status`].
fn edit(status: &mut Status, change: impl FnOnce(&mut pb::StatusResponse)) {
    let mut answer = status.answer.clone();
    change(&mut answer);
    *status = Status {
        spare_voters: status.spare_voters,
        destinations: status.destinations.clone(),
        backup: status.backup.clone(),
        ..answer.into()
    };
}

fn row(name: &str, site: Option<&str>) -> pb::Machine {
    let address = pb::VirtualAddress {
        address: VIP.into(),
        ipv6: "fd00::53".into(),
        router_id: 7,
        prefer: true,
        no_upstream_check: true,
        ..Default::default()
    };
    pb::Machine {
        node: plain(name).id,
        name: name.into(),
        site: site.unwrap_or_default().into(),
        checks_resolver: true,
        addresses: vec![address],
        ..Default::default()
    }
}

fn router(kind: &str, state: pb::router_report::State) -> pb::Router {
    let mut router = pb::Router {
        name: "gate".into(),
        address: "192.168.1.1".into(),
        kind: kind.into(),
        ..Default::default()
    };
    router.report.get_or_insert_default().set_state(state);
    router
}

fn name(site: &str, mode: &'static str) -> Name {
    let mut name = Name::from(proto::failover::Name {
        site: site.into(),
        candidates: vec![Default::default()],
        ..Default::default()
    });
    name.candidates[0].check = Some("tcp:443".into());
    name.candidates[0].mode = Some(mode.into());
    name.needs_no_quorum = ["autonomous", "elected"].contains(&mode);
    name
}

fn doctor(status: &Status) -> Doctor {
    examine(status, Some(&[]))
}

/// The table with its titles, with commas between the cells.
fn cells(doctor: &Doctor) -> Vec<String> {
    doctor.csv().iter().map(|row| row.join(",")).collect()
}

/// The commands without the name of the program, each with its nodes.
fn commands(doctor: &Doctor) -> Vec<String> {
    let command = |it: &Advice| {
        let (_, words) = it.command.as_ref()?.split_once("router-hosts ")?;
        Some(format!("{words} {:?}", it.on).replace('"', ""))
    };
    doctor.todo.iter().filter_map(command).collect()
}

#[test]
fn one_new_box_lacks_everything_and_the_problems_come_first() {
    let mut only = plain("a");
    only.resolver = None;
    let mut status = status(0, vec![only], None);
    (status.destinations, status.backup) = (Vec::new(), None);
    let problem = |text: &str, degrades| ListedProblem {
        text: text.into(),
        degrades,
        ..ListedProblem::default()
    };
    status.problems = vec![problem("late\x1b", false), problem("full", true)];
    let doctor = doctor(&status);
    let page = Page {
        width: None,
        color: false,
    };
    let expected = "\
Result: changes end if a fails.

IF THIS FAILS  CHANGES
a              end

Dangers
  Problem: full
  Warning: late\\u{1b}
  Only a can change the names. Add a second node:
      router-hosts invite
  A node has no connected resolver. On a:
      sudo router-hosts dns connect --apply

Suggestions
  No destination gets alarms:
      router-hosts alarm add URL --summary
    A heartbeat also reveals the failure of all nodes:
      router-hosts alarm add URL --heartbeat
  No node makes a daily backup:
      sudo router-hosts backup schedule DIR
";
    assert_eq!(doctor.table(page), expected);
    assert_eq!(doctor.danger.unwrap(), "changes end if a fails");
}

#[test]
fn only_the_voter_that_takes_no_entries_may_fail() {
    let mut leader = plain("a");
    (leader.role, leader.stalled) = (pb::Role::Leader.into(), vec![plain("c").id]);
    let doctor = doctor(&status(0, vec![leader, plain("b"), plain("c")], None));
    assert_eq!(doctor.critical, ["a", "b"]);
}

#[test]
fn two_boxes_need_a_vote_file_which_helps_only_its_holder() {
    let pair = || vec![plain("a"), plain("b")];
    let without = doctor(&status(0, pair(), None));
    assert_eq!(without.critical, ["a", "b"]);
    let with = |spare, vote| cells(&doctor(&status(spare, pair(), Some(vote))));
    let mut vote = pb::ThirdVote::default();
    let expected = [
        "IF THIS FAILS,CHANGES,DNS,BACKUPS",
        "a,continue,stays,end",
        "b,continue,stays,continue",
        "vote file,continue,stays,unknown",
    ];
    assert_eq!(with(1, vote.clone()), expected);
    vote.held_by = plain("a").id;
    let held = with(0, vote.clone());
    assert_eq!(held[1..3], ["a,end,stays,end", expected[2]]);
    (vote.held_by, vote.problem) = (0, "not mounted".into());
    assert_eq!(
        with(0, vote)[2..],
        [
            "b,end,stays,continue",
            "vote file (down),continue,stays,unknown"
        ]
    );
}

#[test]
fn an_address_on_one_of_three_boxes_gets_a_command_with_its_options() {
    let mut holder = node("a", "", Some(State::Holds));
    holder.vips[0].ipv6 = "fd00::53".into();
    let mut status = status(1, vec![holder, plain("b"), plain("c")], None);
    edit(&mut status, |it| it.machines = vec![row("a", None)]);
    let alone = doctor(&status);
    assert_eq!(alone.critical, ["a"]);
    assert_eq!(alone.danger.as_deref(), Some("DNS ends if a fails"));
    let add = "vip add 192.168.1.53 --ipv6 fd00::53 --router-id 7 --no-upstream-check";
    assert_eq!(commands(&alone), [format!("{add} [b, c]")]);
    assert_eq!(alone.todo[0].level, Level::Risk);

    for (state, outcome) in [
        (State::Standby, Outcome::Continues),
        (State::Unfit, Outcome::Ends),
        (State::Unspecified, Outcome::Unknown),
    ] {
        edit(&mut status, |it| it.nodes[1] = node("b", "", Some(state)));
        let shared = doctor(&status);
        assert_eq!(shared.failures[0].dns[0].outcome, outcome);
        assert_eq!(shared.danger.is_some(), outcome == Outcome::Ends);
        assert_eq!(commands(&shared), [format!("{add} [c]")]);
        assert_eq!(shared.todo[0].level, Level::Suggestion);
    }
}

#[test]
fn a_holder_beside_a_claim_supports_no_promise() {
    let mut nodes = ["a", "b"].map(|name| node(name, "", Some(State::Holds)));
    nodes[0].vips[0].rank = 240;
    nodes[1].vips[0].rank = 220;
    let report = doctor(&status(0, nodes.into(), None));
    assert_eq!(report.failures[0].dns[0].outcome, Outcome::Unknown);
    assert_eq!(report.failures[1].dns[0].outcome, Outcome::Continues);
}

#[test]
fn only_a_proven_standby_counts_and_a_holder_with_a_fault_may_answer() {
    for (state, is_here, rank, outcome) in [
        (State::Standby, false, 220, Outcome::Unknown),
        (State::Stopped, true, 220, Outcome::Unknown),
        (State::Unfit, true, 10, Outcome::Ends),
    ] {
        let mut second = node("b", "", Some(state));
        let vip = &mut second.vips[0];
        (vip.takes_part, vip.is_here, vip.rank) = (false, is_here, rank);
        let status = status(1, vec![node("a", "", Some(State::Holds)), second], None);
        assert_eq!(doctor(&status).failures[0].dns[0].outcome, outcome);
    }
}

#[test]
fn a_silent_box_with_its_own_site_may_be_in_the_lan_of_the_others() {
    let nodes = vec![
        node("a", "", Some(State::Holds)),
        node("b", "", Some(State::Standby)),
        silent("c"),
    ];
    let mut status = status(0, nodes, None);
    edit(&mut status, |it| {
        it.machines = vec![row("c", Some("garden"))]
    });
    let doctor = doctor(&status);
    assert_eq!(
        cells(&doctor)[3],
        "c (down),continue,stays,unknown,continue"
    );
    assert_eq!((doctor.has_ended, doctor.todo), (false, Vec::new()));
}

#[test]
fn a_resolver_counts_after_its_first_right_answer() {
    for (revision, outcome) in [(0, Outcome::Unknown), (7, Outcome::Continues)] {
        let mut started = plain("b");
        let check = started.resolver.get_or_insert_default();
        check.set_state(pb::resolver_check::State::Checking);
        check.answered_revision = revision;
        let status = status(0, vec![plain("a"), started], None);
        assert_eq!(doctor(&status).failures[0].dns[0].outcome, outcome);
    }
}

#[test]
fn a_witness_votes_and_needs_no_resolver_and_a_learner_costs_no_vote() {
    let (mut witness, mut learner) = (plain("w"), plain("l"));
    (witness.resolver, witness.published) = (None, Some(Default::default()));
    learner.set_role(pb::Role::Learner);
    let mut status = status(1, vec![plain("a"), witness, plain("b"), learner], None);
    assert_eq!(doctor(&status).danger, None);
    assert_eq!(commands(&doctor(&status)), ["vip add IP [a, b, l]"]);
    edit(&mut status, |it| it.nodes[2] = silent("b"));
    status.spare_voters = Some(0);
    assert_eq!(doctor(&status).critical, ["a", "w"]);
}

#[test]
fn a_silent_box_has_failed_already_and_keeps_its_row() {
    let nodes = vec![silent("a"), node("b", "", Some(State::Holds)), plain("c")];
    let mut status = status(0, nodes, None);
    edit(&mut status, |it| it.machines = vec![row("a", None)]);
    let expected = [
        "IF THIS FAILS,CHANGES,DNS AT 192.168.1.53,FAILOVER NAMES,BACKUPS",
        "a (down),continue,stays,unknown,end",
        "b,end,ends,unknown,end",
        "c,end,stays,unknown,end",
    ];
    assert_eq!(cells(&examine(&status, None)), expected);
    assert_eq!(doctor(&status).todo[0].level, Level::Suggestion);
    let both = "changes end if b or c fails, and DNS ends if b fails";
    assert_eq!(doctor(&status).danger.unwrap(), both);

    edit(&mut status, |it| it.nodes[2] = silent("c"));
    status.verdict = Verdict::NoQuorum;
    let danger = doctor(&status).danger;
    assert_eq!(danger.unwrap(), "changes have ended already");
}

#[test]
fn an_address_that_only_a_former_box_had_has_ended() {
    let mut status = status(1, vec![plain("a"), plain("b"), plain("c")], None);
    let vacant = pb::Machine {
        vacant: true,
        ..row("d", None)
    };
    edit(&mut status, |it| it.machines = vec![vacant]);
    status.problems = vec![ListedProblem {
        text: format!("run `router-hosts vip add {VIP}`"),
        degrades: true,
        ..ListedProblem::default()
    }];
    let doctor = doctor(&status);
    assert_eq!(doctor.todo[0].text, status.problems[0].text);
    assert_eq!(cells(&doctor)[1], "a,continue,ends,stays,end");
    assert_eq!(doctor.danger.unwrap(), "DNS has ended already");
}

#[test]
fn the_virtual_ip_of_a_silent_site_has_ended_only_if_a_node_answers_there() {
    for (site_of_c, expected) in [("paris", Outcome::Unknown), ("berlin", Outcome::Ends)] {
        let nodes = vec![silent("a"), silent("b"), node("c", site_of_c, None)];
        let mut status = status(0, nodes, None);
        let rows = vec![row("a", Some("berlin")), row("b", Some("berlin"))];
        edit(&mut status, |answer| answer.machines = rows);

        let doctor = doctor(&status);
        assert_eq!(doctor.failures[2].dns[0].outcome, expected);
        assert_eq!(doctor.has_ended, expected == Outcome::Ends);
    }
}

#[test]
fn the_dns_of_a_silent_site_is_unknown() {
    let paris = pb::NodeStatus {
        reachable: false,
        ..node("c", "paris", None)
    };
    let nodes = vec![node("a", "berlin", None), node("b", "berlin", None), paris];
    let doctor = doctor(&status(0, nodes, None));
    assert!(!doctor.has_ended, "{:?}", doctor.danger);
    let in_paris = |row: usize| doctor.failures[row].dns[1].outcome;
    assert_eq!([0, 2].map(in_paris), [Outcome::Unknown, Outcome::Ends]);
}

#[test]
fn each_of_two_sites_has_its_own_dns_and_its_own_lists() {
    let nodes = |in_paris| {
        vec![
            node("a", "berlin", Some(State::Holds)),
            node("b", "berlin", Some(State::Standby)),
            node("c", "paris", in_paris),
        ]
    };
    let apart = status(1, nodes(Some(State::Holds)), None);
    let mut names = vec![name("berlin", "stay"), name("paris", "autonomous")];
    let expected = [
        "IF THIS FAILS,CHANGES,DNS AT 192.168.1.53 IN berlin,DNS AT 192.168.1.53 IN paris,FAILOVER NAMES,BACKUPS",
        "a,continue,stays,stays,move,end",
        "b,continue,stays,stays,move,continue",
        "c,continue,stays,ends,move,continue",
        "site berlin,end,ends,stays,move,end",
        "site paris,continue,stays,ends,move,continue",
    ];
    assert_eq!(cells(&examine(&apart, Some(&names))), expected);
    let without_berlin = |names: &[Name]| examine(&apart, Some(names)).failures[3].failover;
    names.push(name("", "failback"));
    assert_eq!(without_berlin(&names), Some(Outcome::Partly));
    assert_eq!(without_berlin(&names[2..]), Some(Outcome::Ends));
    // As with a plain host beside the list.
    names[1].needs_no_quorum = false;
    assert_eq!(without_berlin(&names[..2]), Some(Outcome::Ends));

    let one_lan = doctor(&status(1, nodes(Some(State::Standby)), None));
    assert_eq!((one_lan.danger, one_lan.todo), (None, Vec::new()));
    let own_address = doctor(&status(1, nodes(None), None));
    let titles = "IF THIS FAILS,CHANGES,DNS AT 192.168.1.53,DNS IN paris,BACKUPS";
    assert_eq!(cells(&own_address)[0], titles);
    assert_eq!(own_address.todo, []);
}

#[test]
fn a_survivor_that_cannot_write_its_file_supports_no_promise() {
    use Outcome::{Continues, Unknown};
    let holds = Some(State::Holds);
    let standby = Some(State::Standby);
    for (of_a, of_b, without_c) in [
        (None, None, Continues),
        (standby, holds, Continues),
        (holds, standby, Unknown),
    ] {
        let mut full = node("a", "berlin", of_a);
        full.published.get_or_insert_default().error = "no space".into();
        let nodes = vec![full, node("b", "berlin", of_b), node("c", "paris", None)];
        let status = status(1, nodes, None);
        let rows = |site| {
            let failures = examine(&status, Some(&[name(site, "autonomous")])).failures;
            [0, 1, 2].map(|row| {
                (
                    failures[row].dns[0].outcome,
                    failures[row].failover.unwrap(),
                )
            })
        };
        let expected = [
            (Continues, Continues),
            (Unknown, Unknown),
            (without_c, Unknown),
        ];
        assert_eq!(rows("berlin"), expected);
        assert_eq!(rows(""), expected);
        assert_eq!(rows("paris")[1], (Unknown, Continues));
    }
}

#[test]
fn the_caveat_names_the_node_that_alone_answers_short_lease_names() {
    for (source, resolver, is_named) in [
        ("pihole", "unbound", true),
        ("pihole", "pihole", false),
        ("container", "unbound", false),
    ] {
        let mut holder = node("a", "", Some(State::Holds));
        let leases = holder.leases.get_or_insert_default();
        leases.own = 3;
        leases.sources = vec![source.into()];
        let mut standby = node("b", "", Some(State::Standby));
        standby.shell.get_or_insert_default().resolver_kind = resolver.into();
        let nodes = vec![holder, standby];
        let caveat = doctor(&status(0, nodes, None)).caveat.unwrap();
        assert_eq!(caveat.contains("If a fails, the names"), is_named);
    }
}

#[test]
fn an_address_that_does_not_answer_a_standby_stays_in_no_row() {
    let states = [
        ("a", State::Holds),
        ("b", State::Standby),
        ("c", State::Standby),
    ];
    let mut nodes = states.map(|(name, state)| node(name, "", Some(state)));
    nodes[1].vips[0].unanswered = true;
    let rows = doctor(&status(1, nodes.into(), None)).failures;
    let outcomes = Vec::from_iter(rows.iter().map(|it| it.dns[0].outcome));
    assert_eq!(outcomes, [Outcome::Unknown; 3]);
}

#[test]
fn a_forwarder_may_use_any_one_resolver_also_beside_a_virtual_address() {
    use Outcome::{Continues, Ends, Unknown};
    let at_router = |kind: &str, nodes| {
        let mut status = status(1, nodes, None);
        edit(&mut status, |it| {
            it.routers = vec![router(kind, pb::router_report::State::Right)]
        });
        let failures = doctor(&status).failures.into_iter();
        let of_nodes = failures.filter(|it| it.part == Part::Node);
        Vec::from_iter(of_nodes.map(|it| it.dns.last().unwrap().outcome))
    };
    let pair = || vec![plain("a"), plain("b")];
    assert_eq!(at_router("unifi", pair()), [Unknown; 2]);
    assert_eq!(at_router("opnsense", pair()), [Continues; 2]);
    let sharing = [("a", State::Holds), ("b", State::Standby)];
    let sharing = sharing.map(|(name, state)| node(name, "", Some(state)));
    assert_eq!(at_router("unifi", sharing.into()), [Unknown; 2]);
    let mut one = pair();
    one[1].resolver = None;
    assert_eq!(at_router("unifi", one), [Ends, Continues]);
}

#[test]
fn a_new_node_and_a_new_service_are_starting_and_one_that_keeps_ending_is_not() {
    for (unfit_seconds, danger) in [
        (9, "changes end if a or b fails; still starting: b, c"),
        (
            10,
            "changes end if a or b fails, and DNS ends if a fails; still starting: c",
        ),
    ] {
        let (mut new, mut learner) = (node("b", "", Some(State::Unfit)), plain("c"));
        set_obstacle(&mut new.vips[0], Some(&Obstacle::ServiceStarting));
        (new.vips[0].seconds, new.vips[0].unfit_seconds) = (0, unfit_seconds);
        learner.set_role(pb::Role::Learner);
        let mut status = status(
            0,
            vec![node("a", "", Some(State::Holds)), new, learner],
            None,
        );
        status.problems = vec![ListedProblem {
            code: Some(Code::Learner.as_str().into()),
            subject: Some(diagnosis::wire::subject_to_wire(&findings::Subject::node("c")).into()),
            ..ListedProblem::default()
        }];
        let doctor = doctor(&status);
        assert_eq!(doctor.danger.unwrap(), danger);
        let warnings = doctor.todo.iter().filter(|it| it.level == Level::Warning);
        let expected = doctor
            .starting
            .iter()
            .map(|it| format!("{it} is starting: look again in some seconds"));
        assert!(warnings.map(|it| it.text.clone()).eq(expected));

        // Time gives no vote while a node of the pair is absent.
        status.alone = Some(reports::status::LoneNode {
            node: "a".to_owned(),
            absent: "b".to_owned(),
            since: None,
            changes: 0,
        });
        assert!(!self::doctor(&status).starting.contains(&"c".to_owned()));
    }
}

#[test]
fn a_router_with_the_names_needs_no_resolver_on_the_node() {
    for (kind, is_advised) in [("openwrt", false), ("opnsense", false), ("unifi", true)] {
        let mut only = plain("a");
        only.resolver = None;
        let mut status = status(0, vec![only], None);
        let gate = router(kind, pb::router_report::State::Right);
        edit(&mut status, |answer| answer.routers = vec![gate]);
        let connect = "dns connect --apply [a]".to_owned();
        assert_eq!(
            commands(&doctor(&status)).contains(&connect),
            is_advised,
            "{kind}"
        );
    }
}

#[test]
fn one_machine_and_a_copy_keep_the_names_and_changes_need_the_machine() {
    use pb::router_report::State::{Right, Unchecked};
    let both_end = "changes and DNS end if a fails";
    for (kind, state, danger) in [
        (
            "openwrt",
            Right,
            "if a fails, the router keeps the names, but they cannot be changed",
        ),
        ("openwrt", Unchecked, both_end),
        ("unifi", Right, both_end),
    ] {
        let mut status = status(0, vec![plain("a")], None);
        edit(&mut status, |it| it.routers = vec![router(kind, state)]);
        assert_eq!(doctor(&status).danger.as_deref(), Some(danger));
    }
}

#[test]
fn a_standby_without_public_names_is_not_proven() {
    let faults: [fn(&mut pb::VirtualAddress); 3] = [
        |it| it.upstream_servers = vec![VIP.into()],
        |it| it.upstream_answers = Some(false),
        |it| it.upstream_answers = None,
    ];
    for fault in faults {
        let (holder, mut standby) = (
            node("a", "", Some(State::Holds)),
            node("b", "", Some(State::Standby)),
        );
        fault(&mut standby.vips[0]);
        let status = status(1, vec![holder.clone(), standby], None);
        assert!(!status.nodes[1].vips[0].proven && status.dns.addresses[0].standbys.is_empty());
        assert_eq!(doctor(&status).failures[0].dns[0].outcome, Outcome::Unknown);
        assert!(
            !status
                .judgement()
                .after_leaving(VIP, Some(holder.id))
                .is_seen()
        );
    }
}

#[test]
fn the_failure_of_the_only_upstream_server_leaves_only_the_names_of_the_cluster() {
    let home = |of_b: &[&str], of_router: &[&str]| {
        let owned = |servers: &[&str]| servers.iter().map(|it| (*it).to_owned()).collect();
        let mut nodes = vec![
            node("a", "", Some(State::Holds)),
            node("b", "", Some(State::Standby)),
        ];
        nodes[0].address = format!("{OWN}:50051");
        nodes[0].vips[0].upstream_servers = owned(&["192.168.1.1"]);
        nodes[1].vips[0].upstream_servers = owned(of_b);
        let mut gate = router("openwrt", pb::router_report::State::Right);
        let report = gate.report.get_or_insert_default();
        report.copy.get_or_insert_default().upstream_servers = owned(of_router);
        let mut status = status(1, nodes, None);
        edit(&mut status, |answer| answer.routers = vec![gate]);
        doctor(&status)
    };
    let found = home(&["192.168.1.1"], &[]);
    assert_eq!(
        cells(&found)[3],
        "router gate,continue,only your names,ends,continue"
    );
    assert_eq!(found.danger, None);
    let advice = found.todo.last().unwrap();
    assert_eq!(
        advice.command.as_deref(),
        Some("sudo router-hosts dns connect --apply --upstream IP")
    );
    assert_eq!(advice.on, ["a", "b"]);

    let found = home(&["192.168.1.1", "192.0.2.53"], &[OWN]);
    assert_eq!(cells(&found)[1], "a,continue,stays,only your names,end");
    assert_eq!(cells(&found)[3], "router gate,continue,stays,ends,continue");
    assert_eq!(
        found.danger.as_deref(),
        Some("Internet names end if a fails")
    );
    assert_eq!(found.critical, ["a"]);
}
