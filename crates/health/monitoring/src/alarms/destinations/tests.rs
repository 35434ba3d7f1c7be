//! Three nodes that follow the rules for one destination, second by second.

use super::*;
use crate::alarms::Seen;
use hosts::Timestamp;
use hosts::trust::SecretUrl;
use identity::uri_name::ClusterId;
use std::sync::Arc;

pub(in crate::alarms) fn destination(is_heartbeat: bool) -> Destination {
    Destination {
        name: "phone".into(),
        url: SecretUrl(String::new()),
        origin: String::new(),
        after: Duration::from_secs(120),
        is_heartbeat,
        summary: false,
        added: Timestamp::default(),
    }
}

struct Cluster<'a> {
    destination: &'a Destination,
    nodes: Vec<(Due<'a>, Outlook)>,
    /// A node fetches the gossip of the others before it sends, so all have the same.
    gossip: Gossip,
    has_route: [bool; 3],
    start: Instant,
    seconds: u64,
}

impl<'a> Cluster<'a> {
    fn new(destination: &'a Destination) -> Self {
        let mut cluster = Self {
            destination,
            nodes: Vec::from_iter((0..3).map(|_| (Due::new(destination), Outlook::default()))),
            gossip: Gossip::default(),
            has_route: [true; 3],
            start: Instant::now(),
            seconds: 0,
        };
        cluster.rank([0, 1, 2]);
        cluster
    }

    fn now(&self) -> Instant {
        self.start + Duration::from_secs(self.seconds)
    }

    fn rank(&mut self, ranks: [u32; 3]) {
        for ((_, outlook), rank) in self.nodes.iter_mut().zip(ranks) {
            (outlook.rank, outlook.has_leader) = (rank, true);
            outlook.turns = Vec::from_iter((rank == 0).then(|| self.destination.name.clone()));
        }
    }

    fn alarm(&self, id: &str) -> Alarm {
        Alarm {
            id: id.into(),
            kind: AlarmKind::NodeSilent,
            node: "shed".into(),
            text: "silent".into(),
            text_at_end: "back".into(),
            since: Timestamp::default(),
            began: self.now(),
            code: findings::Code::NodeSilent,
            subject: findings::Subject::cluster(),
            is_alone: false,
            unpublished_on: Vec::new(),
            is_reported_here: false,
            is_present: true,
            prolonged_since: None,
            is_urgent: false,
            returns: Vec::new(),
            follows: None,
            object: id.into(),
        }
    }

    /// From now on, all nodes see these problems.
    fn see(&mut self, ids: &[&str]) {
        let alarms: Vec<_> = ids.iter().map(|id| self.alarm(id)).collect();
        self.see_all(&alarms);
    }

    fn see_all(&mut self, alarms: &[Alarm]) {
        for node in 0..3 {
            self.see_on(node, alarms, true);
        }
    }

    /// From now on, one node sees these problems, and maybe `has_evidence` that all others are over.
    fn see_on(&mut self, node: usize, alarms: &[Alarm], has_evidence: bool) {
        let end = move |it: &OpenAlarm| has_evidence.then(|| it.text_at_end.clone());
        let seen = Seen::new(ClusterId::from_u128(7), alarms.to_vec(), end);
        let outlook = &mut self.nodes[node].1;
        outlook.confirmed = seen.ids(|_| true).into_iter().collect();
        outlook.seen = Arc::new(seen);
    }

    fn of_kind(&self, kind: AlarmKind, id: &str) -> Alarm {
        Alarm {
            kind,
            ..self.alarm(id)
        }
    }

    /// A dead address with this many names.
    fn dead_proxy(&self, names: usize) -> Vec<Alarm> {
        let names = (0..names).map(|n| self.of_kind(AlarmKind::NameMoved, &format!("{n}.lan")));
        let mut proxy = self.of_kind(AlarmKind::AddressDown, "proxy");
        proxy.is_urgent = true;
        names.chain([proxy]).collect()
    }

    fn restart(&mut self) {
        for (due, _) in &mut self.nodes {
            *due = Due::new(self.destination);
        }
    }

    /// Lets time pass, and returns what has arrived, as `SECOND NODE ID TEXT`.
    fn pass(&mut self, seconds: u64) -> Vec<String> {
        let mut arrived = Vec::new();
        for _ in 0..seconds {
            let now = self.now();
            for (node, ((due, outlook), has_route)) in
                self.nodes.iter_mut().zip(self.has_route).enumerate()
            {
                let Next::Send(post) = due.next(outlook, &self.gossip, now) else {
                    continue;
                };
                if has_route {
                    if let Some((key, entry)) = due.receipt(&post) {
                        self.gossip.merge(&entry.line(&key), &|_| true);
                    }
                    let (id, text) = (&post.message.alarm.id, post.message.text());
                    arrived.push(format!("{} n{node} {id} {text}", self.seconds));
                }
                due.tried(&post, has_route, &self.gossip, now);
            }
            self.seconds += 1;
        }
        arrived
    }
}

const NOTHING: [&str; 0] = [];

#[test]
fn the_leader_sends_a_lasting_problem_and_its_end_once() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.see(&["short"]);
    assert_eq!(cluster.pass(100), NOTHING);
    cluster.see(&["a"]);
    assert_eq!(cluster.pass(900), ["220 n0 a silent"]);
    cluster.see(&[]);
    assert_eq!(cluster.pass(900), ["1030 n0 a back"]);
}

#[test]
fn the_next_node_sends_for_a_leader_without_a_route() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.has_route[0] = false;
    cluster.see(&["a"]);
    assert_eq!(cluster.pass(900), ["140 n1 a silent"]);
}

#[test]
fn after_an_hour_without_a_route_and_an_election_each_alarm_arrives_once() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.has_route = [false; 3];
    cluster.see(&["a", "b", "over"]);
    cluster.pass(1800);
    cluster.see(&["a", "b"]);
    cluster.rank([1, 2, 0]);
    cluster.pass(1800);
    cluster.has_route = [true; 3];
    let arrived = cluster.pass(3600);
    let mut texts: Vec<_> = arrived
        .iter()
        .map(|it| it.splitn(3, ' ').last().unwrap())
        .collect();
    texts.sort_unstable();
    let missed = "over back This alarm had lasted for 29m 59s, and was not delivered: silent";
    assert_eq!(texts, ["a silent", "b silent", missed]);
}

#[test]
fn a_restart_of_all_nodes_repeats_no_beginning_and_loses_no_end() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.see(&["a", "b"]);
    assert_eq!(cluster.pass(200).len(), 2);
    cluster.restart();
    cluster.see(&["a"]);
    assert_eq!(cluster.pass(900), ["230 n0 b back"]);
}

#[test]
fn a_broken_link_causes_no_series_of_messages() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    // Only a follower sees the problem.
    cluster.see_on(1, &[cluster.alarm("link")], false);
    cluster.nodes[1].1.confirmed.clear();
    // The other one does not reach the leader, which has its majority and no evidence about that node.
    cluster.see_on(2, &[cluster.of_kind(AlarmKind::NoQuorum, "quorum")], false);
    (cluster.nodes[2].1.rank, cluster.nodes[2].1.has_leader) = (1, false);
    assert_eq!(cluster.pass(7200), ["140 n2 quorum silent"]);

    // That node never returns to end its alarm, and then the majority is lost.
    cluster.has_route[2] = false;
    cluster.see_on(0, &[cluster.of_kind(AlarmKind::NoQuorum, "quorum")], false);
    cluster.nodes[0].1.has_leader = false;
    assert_eq!(cluster.pass(900), ["7320 n0 quorum silent"]);
}

#[test]
fn a_node_without_a_leader_ends_its_own_alarm_and_begins_it_again() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.nodes[0].1.has_leader = false;
    let arrived = [1, 0, 1].map(|count| {
        cluster.see_on(
            0,
            &[cluster.of_kind(AlarmKind::NameDown, "a")][..count],
            true,
        );
        cluster.pass(100).concat()
    });
    assert_eq!(
        arrived,
        ["0 n0 a silent", "130 n0 a back", "200 n0 a silent"]
    );
}

#[test]
fn a_problem_that_ends_before_the_turn_of_a_node_leaves_it_nothing_to_send() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    cluster.see_on(1, &[cluster.alarm("a")], true);
    assert_eq!(cluster.pass(125), NOTHING);
    cluster.see(&[]);
    assert_eq!(cluster.pass(900), NOTHING);
}

#[test]
fn a_flood_of_names_has_a_limit_and_a_summary_and_delays_no_alarm_of_the_cluster() {
    let phone = Destination {
        after: Duration::ZERO,
        ..destination(false)
    };
    let mut cluster = Cluster::new(&phone);
    let mut alarms = cluster.dead_proxy(300);
    cluster.see_all(&alarms);
    assert_eq!(
        cluster.pass(10)[..2],
        ["0 n0 proxy silent", "1 n0 0.lan silent"]
    );
    alarms.extend((0..100).map(|n| cluster.alarm(&format!("node{n}"))));
    cluster.see_all(&alarms);
    // Long enough for one message a second, and then for the turn of each other node.
    let seconds = test_support::size(240, 600);
    let arrived = cluster.pass(seconds);
    for (second, line) in (10..).zip(&arrived) {
        assert!(line.starts_with(&format!("{second} n0 ")), "{line}");
        assert_eq!(line.contains(" node"), second < 110, "{line}");
    }
    assert_eq!(10 + arrived.len(), 100 + NAMES_MAX + 1);
    let summary = arrived.last().unwrap();
    assert!(
        summary.contains("241 more names have moved: 59.lan, 60.lan, 61.lan, …;"),
        "{summary}"
    );
    cluster.see(&[]);
    assert_eq!(cluster.pass(seconds).len(), 10 + arrived.len());
}

#[test]
fn no_summary_claims_a_move_that_a_node_cannot_publish() {
    for (summary, count, expected) in [
        (true, 1, "silent 0.lan should move (devices"),
        (true, 13, "silent 13 names should move (devices"),
        (false, 300, " more names should move (devices"),
    ] {
        let phone = Destination {
            summary,
            ..destination(false)
        };
        let mut cluster = Cluster::new(&phone);
        let mut alarms = cluster.dead_proxy(count);
        for name in &mut alarms[..count] {
            name.follows = Some(("proxy".into(), cluster.now()));
            name.unpublished_on = vec!["b1".into()];
        }
        cluster.see_all(&alarms);
        let arrived = cluster.pass(600).join("\n");
        assert!(arrived.contains(expected), "{arrived}");
        assert!(arrived.contains("from b1, whose"), "{arrived}");
        assert!(!arrived.contains("moved"), "{arrived}");
    }
}

#[test]
fn only_with_a_summary_a_cause_is_one_message_and_one_end() {
    for (summary, count, text) in [
        (
            true,
            1,
            "0 n0 proxy silent 13 names have moved: 0.lan, 1.lan, 2.lan, …",
        ),
        (false, 14, "0 n0 proxy silent"),
    ] {
        let phone = Destination {
            summary,
            ..destination(false)
        };
        let mut cluster = Cluster::new(&phone);
        let mut alarms = cluster.dead_proxy(13);
        for name in &mut alarms[..13] {
            name.follows = Some(("proxy".into(), cluster.now()));
        }
        cluster.see_all(&alarms);
        let arrived = cluster.pass(600);
        assert_eq!((arrived.len(), &*arrived[0]), (count, text));
        cluster.see(&[]);
        assert_eq!(cluster.pass(600).len(), count);
    }
}

#[test]
fn with_a_summary_other_names_have_a_limit_and_the_summary_ends_with_its_last_name() {
    let phone = Destination {
        summary: true,
        ..destination(false)
    };
    let mut cluster = Cluster::new(&phone);
    let alarms = cluster.dead_proxy(60);
    cluster.see_all(&alarms);
    let arrived = cluster.pass(600);
    assert_eq!((arrived.len(), &*arrived[0]), (5, "0 n0 proxy silent"));
    assert!(
        arrived[4].contains("57 more names have moved"),
        "{arrived:?}"
    );
    cluster.restart();
    cluster.see_all(&[&alarms[..3], &alarms[59..]].concat());
    assert_eq!(cluster.pass(600), NOTHING);
    cluster.see_all(&[&alarms[..3], &alarms[60..]].concat());
    let [end] = &cluster.pass(600)[..] else {
        panic!("not one message");
    };
    assert!(
        end.ends_with("than those with an alarm of their own."),
        "{end}"
    );
}

#[test]
fn heartbeats_come_from_a_node_with_a_leader_and_the_turn_and_leave_no_gossip() {
    let service = destination(true);
    let mut cluster = Cluster::new(&service);
    cluster.see(&["a"]);
    let senders = |arrived: Vec<String>| {
        Vec::from_iter(
            arrived
                .iter()
                .map(|it| it.split(" 00").next().unwrap().to_owned()),
        )
    };
    assert_eq!(senders(cluster.pass(400)), ["0 n0", "300 n0"]);
    cluster.rank([1, 0, 2]);
    assert_eq!(senders(cluster.pass(100)), ["400 n1"]);
    cluster.has_route[1] = false;
    cluster.nodes[0].1.turns = vec!["phone".into()];
    assert_eq!(senders(cluster.pass(400)), ["500 n0", "800 n0"]);
    cluster.nodes[0].1.has_leader = false;
    assert_eq!(cluster.pass(900), NOTHING);
    assert_eq!(cluster.gossip, Gossip::default());
}

#[test]
fn a_problem_that_comes_and_goes_does_not_restart_the_turn_of_a_follower() {
    let destination = destination(false);
    let mut cluster = Cluster::new(&destination);
    cluster.has_route[0] = false;
    let (silent, mut arrived) = ([cluster.alarm("a")], Vec::new());
    for _ in 0..30 {
        cluster.see_all(&silent);
        arrived.extend(cluster.pass(8));
        cluster.see(&[]);
        arrived.extend(cluster.pass(2));
    }
    assert!(
        matches!(&arrived[..], [one] if one.ends_with("n1 a silent")),
        "{arrived:?}"
    );
}
