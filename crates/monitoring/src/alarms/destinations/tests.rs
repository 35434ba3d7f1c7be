//! Three nodes that follow the rules for one destination, second by second.

use super::*;
use crate::alarms::AlarmKind;
use hosts::Timestamp;
use hosts::trust::SecretUrl;

fn destination(is_heartbeat: bool) -> Destination {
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
    /// A node fetches the notes of the others before it sends, so all have the same.
    notes: Notes,
    has_route: [bool; 3],
    start: Instant,
    seconds: u64,
}

impl<'a> Cluster<'a> {
    fn new(destination: &'a Destination) -> Self {
        let mut cluster = Self {
            destination,
            nodes: Vec::from_iter((0..3).map(|_| (Due::new(destination), Outlook::default()))),
            notes: Notes::default(),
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
            is_reported_here: false,
        }
    }

    /// From now on, all nodes see these problems.
    fn see(&mut self, ids: &[&str]) {
        let alarms: Vec<_> = ids.iter().map(|id| self.alarm(id)).collect();
        for (_, outlook) in &mut self.nodes {
            outlook.alarms.clone_from(&alarms);
            outlook.confirmed = ids.iter().map(|id| (*id).to_owned()).collect();
        }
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
                let Next::Send(post) = due.next(outlook, &self.notes, now) else {
                    continue;
                };
                if has_route {
                    if let Some((key, note)) = due.receipt(&post) {
                        self.notes.merge(&note.line(&key), &|_| true);
                    }
                    let (id, text) = (&post.message.alarm.id, post.message.text());
                    arrived.push(format!("{} n{node} {id} {text}", self.seconds));
                }
                due.tried(&post, has_route, &self.notes, now);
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
    assert_eq!(texts, ["a silent", "b silent", "over back"]);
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
    cluster.nodes[1].1.alarms = vec![cluster.alarm("link")];
    // The other one does not reach the leader, which has its majority.
    cluster.nodes[2].1 = Outlook {
        alarms: vec![cluster.alarm("quorum")],
        confirmed: vec!["quorum".into()],
        rank: 1,
        ..Outlook::default()
    };
    assert_eq!(
        cluster.pass(7200),
        ["140 n2 quorum silent", "171 n0 quorum back"]
    );
}

#[test]
fn a_flood_is_sent_by_one_node_at_one_message_per_second_up_to_a_limit() {
    let phone = destination(false);
    let mut cluster = Cluster::new(&phone);
    let ids: Vec<_> = (0..100).map(|n| n.to_string()).collect();
    cluster.see(&ids.iter().map(String::as_str).collect::<Vec<_>>());
    let arrived = cluster.pass(600);
    assert_eq!(arrived.len(), OPEN_MAX);
    for (second, line) in (120..).zip(arrived) {
        assert!(line.starts_with(&format!("{second} n0 ")), "{line}");
    }
}

#[test]
fn heartbeats_come_from_a_leader_with_a_majority_and_leave_no_note() {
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
    cluster.nodes[1].1.has_leader = false;
    assert_eq!(cluster.pass(900), NOTHING);
    assert_eq!(cluster.notes, Notes::default());
}
