use super::*;
use crate::change::CommitInfo;
use crate::failure::{Failure, reasons};
use crate::table::csv;
use crate::{Page, Report};
use hosts::Timestamp;
use hosts::failover::FailoverCommand;
use proto::cluster;
use proto::convert::timestamp_to_wire;

const PIPE: Page = Page {
    width: None,
    color: false,
};

/// A host with a TCP check. Each opinion is `OBSERVER OPINION [REASON [STATUS]]`.
fn candidate(priority: u32, standing: &str, opinions: &[&str]) -> pb::Candidate {
    let check = v1::Check {
        probe: "tcp:5432".to_owned(),
        interval_ms: 1000,
        timeout_ms: 1000,
        ..Default::default()
    };
    let failover = v1::Failover {
        priority,
        check: Some(check),
        ..Default::default()
    };
    let observation = |text: &&str| {
        let mut words = text.split(' ').map(str::to_owned);
        let [observer, opinion, reason] = [(); 3].map(|()| words.next().unwrap_or_default());
        pb::Observation {
            observer,
            opinion,
            reason,
            status: words.next().map_or(0, |code| code.parse().unwrap()),
            ..Default::default()
        }
    };
    pb::Candidate {
        host_id: format!("id{priority}"),
        address: format!("10.0.0.{}", priority + 6),
        policy: Some(v1::Policy {
            site: String::new(),
            failover: Some(failover),
        }),
        standing: standing.to_owned(),
        target: None,
        verdict: (standing == "down").then(|| pb::Verdict {
            up: false,
            since: Some(timestamp_to_wire(Timestamp::from_millis(61_000))),
            falls: 1,
            reason: "timeout".to_owned(),
        }),
        observations: opinions.iter().map(observation).collect(),
    }
}

fn answer(address: &str, why: &str) -> Option<pb::Answer> {
    Some(pb::Answer {
        addresses: vec![address.to_owned()],
        why: why.to_owned(),
        explanation: format!("because of {why}"),
        ..pb::Answer::default()
    })
}

fn name(address: &str, why: &str, candidates: Vec<pb::Candidate>) -> pb::Name {
    pb::Name {
        name: "db.lan".to_owned(),
        answer: answer(address, why),
        candidates,
        ..Default::default()
    }
}

/// The report of one name. `problems` are those of attic and cellar.
fn shown(name: pb::Name, problems: [&str; 2]) -> OneName {
    let observers = ["attic", "cellar"].into_iter().zip(problems);
    let observers = observers.map(|(name, problem)| pb::Observer {
        name: name.to_owned(),
        problem: problem.to_owned(),
        ..Default::default()
    });
    OneName(Names::from(pb::ShowFailoverResponse {
        revision: 61,
        names: vec![name],
        observers: observers.collect(),
    }))
}

#[test]
fn a_moved_name_shows_verdicts_and_groups_equal_opinions() {
    let candidates = vec![
        candidate(
            1,
            "down",
            &["attic down timeout", "cellar never_up refused"],
        ),
        candidate(2, "answer", &["attic up", "cellar up"]),
    ];
    let moved = pb::Name {
        since: Some(timestamp_to_wire(Timestamp::from_millis(61_000))),
        since_revision: 61,
        ..name("10.0.0.8", "failover", candidates)
    };
    let report = shown(moved, ["", ""]);
    let at = Timestamp::from_millis(61_000).to_string();
    let (blank, since) = (
        format!("{:1$}", "-", at.len()),
        format!("{:1$}", "SINCE", at.len()),
    );
    let expected = format!(
        "db.lan resolves to 10.0.0.8 since {at} (revision 61): because of failover\n\
         ORDER  ADDRESS   CHECK     VERDICT  {since}  OBSERVERS\n\
         1      10.0.0.7  tcp:5432  down     {at}  attic: timeout; cellar: never up, refused\n\
         2      10.0.0.8  tcp:5432  up       {blank}  attic, cellar: up\n"
    );
    assert_eq!(report.table(PIPE), expected);
    let last = "db.lan,,failover,id2,10.0.0.8,answer,2,failback,tcp:5432,1000,1000,up,,,0,\"attic, cellar: up\"\n";
    assert!(csv(&report.csv()).ends_with(last), "{:?}", report.csv());
}

#[test]
fn the_heading_explains_a_first_choice_only_if_its_data_has_a_remark() {
    let is_explained = |change: fn(&mut pb::Answer)| {
        let mut name = name("10.0.0.7", "first_choice", Vec::new());
        change(name.answer.as_mut().unwrap());
        shown(name, ["", ""]).table(PIPE).contains("because of")
    };
    assert!(!is_explained(|answer| answer.explanation += "; no: remark"));
    assert!(is_explained(|answer| answer.decided_by = "attic".into()));
    assert!(is_explained(|answer| answer.lost_family = "IPv6".into()));
    assert!(is_explained(|answer| answer.last_known = true));
}

#[test]
fn the_last_observer_is_named() {
    let candidates = vec![candidate(1, "answer", &["attic up"])];
    let report = shown(
        name("10.0.0.7", "first_choice", candidates),
        ["", "refused"],
    );
    let notes = "no opinions of cellar: refused\nattic is the only observer\n";
    for table in [report.table(PIPE), report.0.table(PIPE)] {
        assert!(table.ends_with(notes), "{table}");
    }
}

#[test]
fn an_address_that_no_node_probes_is_not_shown_as_up() {
    let with = |opinions| {
        let candidates = vec![candidate(1, "answer", opinions)];
        name("10.0.0.7", "first_choice", candidates)
    };
    let table = shown(with(&["attic not_allowed"]), ["", ""]).table(PIPE);
    assert!(table.contains("tcp:5432  unchecked"), "{table}");
    assert!(table.contains("no node may probe 10.0.0.7"), "{table}");
    let probed = shown(with(&["attic not_allowed", "cellar up"]), ["", ""]);
    assert_eq!(probed.0.unprobed(), [""; 0]);

    let in_berlin = || pb::Name {
        site: "berlin".to_owned(),
        ..with(&[])
    };
    let unprobed = shown(in_berlin(), ["", ""]).0.unprobed();
    assert!(unprobed[0].contains("none has the site berlin"));
    // The site of a node that does not answer is unknown.
    assert_eq!(shown(in_berlin(), ["", "refused"]).0.unprobed(), [""; 0]);
}

#[test]
fn a_change_names_the_answer_and_the_other_addresses() {
    let report = |command, updated, candidates| FailoverChanged {
        command,
        effect: Effect::from(pb::ChangeFailoverResponse {
            updated,
            names: vec![name("10.0.0.7", "first_choice", candidates)],
            ..Default::default()
        }),
        done: CommitInfo {
            revision: 52,
            request_id: "r".to_owned(),
            staged_in: None,
            published: None,
            asked_resolvers: false,
            ..CommitInfo::default()
        },
    };
    let with = |standing| vec![candidate(1, "answer", &[]), candidate(2, standing, &[])];
    let name = "db.lan".parse().unwrap();
    assert_eq!(
        report(FailoverCommand::Return { name }, 2, with("standby")).table(PIPE),
        "db.lan resolves to 10.0.0.7 (revision 52). Standby: 10.0.0.8.\n"
    );
    let address = "10.0.0.8".parse().unwrap();
    let repeated = report(FailoverCommand::Drain { address }, 0, with("drained"));
    assert_eq!(
        repeated.table(PIPE),
        "10.0.0.8 is drained (no change, revision 52).\ndb.lan resolves to 10.0.0.7. Drained: 10.0.0.8.\n"
    );
    let row = "db.lan,,10.0.0.7,first_choice,false,0,0,0,52,r,\n";
    assert!(csv(&repeated.csv()).ends_with(row), "{:?}", repeated.csv());
    let mut stranded = vec![candidate(1, "down", &[]), candidate(2, "down", &[])];
    stranded[0].standing = "answer".to_owned();
    let (name, width) = ("db.lan".parse().unwrap(), Some(80));
    assert_eq!(
        report(FailoverCommand::Return { name }, 2, stranded).table(Page { width, ..PIPE }),
        "db.lan resolves to 10.0.0.7. Down: 10.0.0.7, 10.0.0.8.\n"
    );
}

#[test]
fn explain_tells_which_nodes_may_answer_otherwise() {
    let node = |id, name: &str, file: Option<u64>, answer| pb::NodeAnswer {
        node: Some(cluster::NodeStatus {
            id,
            name: name.to_owned(),
            reachable: name != "shed",
            site: if name == "attic" { "berlin" } else { "" }.to_owned(),
            resolver: (name == "attic").then(|| cluster::ResolverCheck {
                state: cluster::resolver_check::State::Wrong.into(),
                problem: "no answer".to_owned(),
                wrong_seconds: 9,
                ..Default::default()
            }),
            published: file.map(|revision| cluster::Published {
                revision,
                ..Default::default()
            }),
            ..Default::default()
        }),
        answer,
    };
    let nodes = vec![
        node(1, "attic", Some(61), answer("10.2.0.7", "own_site")),
        node(2, "cellar", Some(60), answer("10.1.0.7", "no_site")),
        node(3, "nas", None, None),
        node(4, "shed", None, None),
    ];
    let message = pb::ExplainResponse {
        records: Vec::new(),
        revision: 61,
        nodes,
    };
    let compared = |id, not_compared, cause| {
        let name = [("files.lan", cause, false)];
        let mut node = crate::comparison::tests::node(id, not_compared, &name);
        let answer = |kind: &str, cluster: &str, resolver: &str| cluster::ComparedAnswer {
            r#type: kind.to_owned(),
            cluster: cluster.to_owned(),
            resolver: if id == 1 { resolver } else { "" }.to_owned(),
            differs: id == 1 && cluster != resolver,
        };
        node.names[0].answers = vec![
            answer("A", "10.2.0.7", "0.0.0.0"),
            answer("AAAA", "no data", "no data"),
        ];
        node
    };
    let compared = vec![
        compared(1, "", "BLOCK_LIST"),
        compared(2, "it checks no resolver", ""),
        crate::comparison::tests::node(3, "it is a witness", &[]),
        crate::comparison::tests::node(4, "it does not answer", &[]),
    ];
    let name = "files.lan".parse().unwrap();
    let mut of_site = message.clone();
    let cellar = of_site.nodes[1].answer.as_mut().unwrap();
    (cellar.addresses, cellar.why) = (Vec::new(), "no_address".to_owned());
    assert_eq!(
        Explanation::new(&name, of_site, Ok(Vec::new())).nodes[1]
            .answer
            .explanation,
        "only the nodes of the site berlin have an address for it"
    );
    assert_eq!(
        Explanation::new(&name, message.clone(), Ok(compared)).table(PIPE),
        "NODE    SITE    ANSWER    DNS            WHY\n\
         attic   berlin  10.2.0.7  wrong for 9 s  because of own_site; no answer\n\
         cellar  -       10.1.0.7  -              because of no_site; its file is still at revision 60\n\
         nas     -       -         -              writes no hosts file\n\
         shed    -       -         -              does not answer\n\
         \n\
         NODE    TYPE  CLUSTER   RESOLVER  CAUSE\n\
         attic   A     10.2.0.7  0.0.0.0   BLOCK_LIST\n\
         attic   AAAA  no data   no data   -\n\
         cellar  A     10.2.0.7  -         not compared: it checks no resolver\n\
         cellar  AAAA  no data   -         not compared: it checks no resolver\n\
         nas     -     -         -         not compared: it is a witness\n\
         shed    -     -         -         not compared: it does not answer\n\
         files.lan is not served on n1: block_list\n"
    );
    let why = "interrupted";
    let failure = Failure::of(reasons::INTERRUPTED, why);
    let attic = &Explanation::new(&name, message, Err(failure)).nodes[0];
    assert_eq!(
        (&attic.comparison, attic.not_compared.as_deref()),
        (&None, Some(why))
    );
}

fn of_one_node(candidates: Vec<pb::Candidate>) -> Names {
    Names::from(pb::ShowFailoverResponse {
        names: vec![name("10.0.0.8", "failover", candidates)],
        observers: vec![pb::Observer::default()],
        revision: 9,
    })
}

#[test]
fn an_address_that_is_up_again_shows_its_wait_and_a_failing_one_its_status_code() {
    let mut recovered = candidate(1, "down", &["attic up"]);
    recovered.verdict.as_mut().unwrap().falls = 3;
    let names = of_one_node(vec![
        recovered,
        candidate(2, "down", &["attic down status 401"]),
    ]);
    let waits = names.names[0].candidates.iter().map(|it| it.wait_seconds);
    assert!(waits.eq([Some(120), None]));
    let table = OneName(names).table(PIPE);
    assert!(
        table.contains("10.0.0.7 is up again; waits 2 min after 3 falls\n"),
        "{table}"
    );
    assert!(table.contains("attic: status 401"), "{table}");
}

#[test]
fn a_set_that_waits_warns_of_checks_that_have_never_passed() {
    use hosts::failover::{Check, Mode, SetFailover, Timing};
    use std::time::Duration;
    let (probe, timing) = (
        "tcp:5432".parse().unwrap(),
        Timing::new(None, None).unwrap(),
    );
    let pools = vec![vec!["10.0.0.7".parse().unwrap()]];
    let set = SetFailover::new(
        "db.lan".parse().unwrap(),
        None,
        pools,
        Some(Check { probe, timing }),
        Mode::Failback,
    )
    .unwrap();
    let warnings = |opinions: &[&str], seconds: Option<u64>| {
        let shown = of_one_node(vec![candidate(1, "answer", opinions)]);
        shown
            .check_warnings(&set, seconds.map(Duration::from_secs))
            .map(|all| all.join("|"))
    };
    assert_eq!(warnings(&[], None).unwrap(), "");
    assert_eq!(warnings(&[], Some(4)), None);
    assert_eq!(warnings(&["attic up"], Some(0)).unwrap(), "");
    for (opinions, seconds, words) in [
        (
            &[][..],
            5,
            "10.0.0.7 has no result of the check tcp:5432 yet",
        ),
        (
            &["attic never_up status 404"],
            5,
            "10.0.0.7 answers 404 to the check",
        ),
        (
            &["attic never_up refused"],
            5,
            "fails the check tcp:5432 (attic: never up, refused)",
        ),
    ] {
        let text = warnings(opinions, Some(seconds)).unwrap();
        assert!(text.contains(words), "{text}");
    }
}

#[test]
fn a_list_is_shown_as_autonomous_only_if_all_of_its_enabled_hosts_are() {
    for (standing, expected) in [("standby", false), ("disabled", true)] {
        let mut first = candidate(1, "answer", &[]);
        let policy = first.policy.as_mut().unwrap();
        policy.failover.as_mut().unwrap().autonomous = true;
        let candidates = vec![first, candidate(2, standing, &[])];
        let table = shown(name("10.0.0.7", "preferred", candidates), ["", ""]).table(PIPE);
        assert_eq!(table.contains("autonomous"), expected, "{table}");
    }
}
