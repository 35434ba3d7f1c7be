//! Finds the problems of the cluster that alarms report.
//!
//! Every node derives all of them from what it learns anyway: its own state, and the answers to the status requests of
//! the peer monitor. The hooks of the leader report what another node cannot report itself. All else is reported by the
//! node that has it, and a missing majority by every node that sees none. [`publish::hooks::alarms`] decides when.

use super::{StatusCollector, certificates, hooks, is_suspended, saved_hosts, slow_disks};
use ::third_vote::is_third_vote;
use hosts::Timestamp;
use identity::uri_name::ClusterId;
use proto::cluster::{NodeStatus, Role};
use proto::convert::timestamp_to_wire;
use publish::hooks::alarms::{Alarm, AlarmKind};
use publish::limits::ALARM_AFTER;
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::iter;
use tokio::time::Instant;

impl StatusCollector {
    /// Returns the present alarms after a poll that the nodes in `others` have answered. `differences` are those between
    /// the states of nodes, `before` the alarms of the last poll.
    pub(crate) fn find_alarms(
        &self,
        own: &NodeStatus,
        others: &[NodeStatus],
        differences: &[String],
        before: &[Alarm],
    ) -> Vec<Alarm> {
        let poll = Poll {
            cluster: self.cluster,
            own,
            others,
            members: &self.members.nodes(),
            voters: &self.members.voters(),
            stale_files: &self.stale_files.all(),
            differences,
            tls_time: self.tls.borrow().now(),
            at: self.clock.now(),
            now: Instant::now(),
        };
        poll.alarms(before)
    }

    /// The alarms of the status: those that have lasted for the default time of alarm hooks.
    pub(super) fn lasting_alarms(&self) -> Vec<proto::cluster::Alarm> {
        let alarms = self.alarms.borrow();
        let lasting = alarms.iter().flatten().filter(|alarm| has_lasted(alarm));
        lasting.map(to_wire).collect()
    }
}

fn has_lasted(alarm: &Alarm) -> bool {
    alarm.began.elapsed() >= ALARM_AFTER
}

fn to_wire(alarm: &Alarm) -> proto::cluster::Alarm {
    proto::cluster::Alarm {
        id: alarm.id.clone(),
        kind: alarm.kind.as_str().to_owned(),
        node: alarm.node.clone(),
        text: alarm.text.clone(),
        since: Some(timestamp_to_wire(alarm.since)),
    }
}

/// What one poll of all nodes has shown.
#[derive(Clone, Copy, Debug)]
struct Poll<'a> {
    cluster: ClusterId,
    /// This node.
    own: &'a NodeStatus,
    /// The other nodes that have answered.
    others: &'a [NodeStatus],
    /// All nodes that belong to the cluster.
    members: &'a BTreeMap<u64, Member>,
    /// The ids of all voters, with that of the third vote.
    voters: &'a [u64],
    /// The nodes whose hosts files lack changes that every file should have.
    stale_files: &'a [u64],
    /// The differences between the states of nodes, one text each.
    differences: &'a [String],
    /// The time that certificates are checked against.
    tls_time: Timestamp,
    /// This node's wall clock.
    at: Timestamp,
    /// The same moment, to measure durations.
    now: Instant,
}

/// Alarms that are kept: far more than a cluster has at one time.
const ALARMS_MAX: usize = 256;

/// Hexadecimal digits of an id: none of the few hundred possible alarms of a cluster share one.
const ID_DIGITS: usize = 16;

impl Poll<'_> {
    /// Returns the present alarms. A problem that was there `before` keeps its beginning.
    fn alarms(&self, before: &[Alarm]) -> Vec<Alarm> {
        let leader = self.leader();
        let leads = leader.is_some_and(|leader| leader.id == self.own.id);
        let mut alarms = Vec::new();
        if leader.is_none() {
            alarms.push(self.no_quorum());
        }
        alarms.extend(self.silent().map(|name| self.silent_node(name, leads)));
        alarms.extend(self.different_states(leads));
        let nodes = iter::once(self.own).chain(self.others);
        alarms.extend(nodes.flat_map(|node| self.problems_of(node, leads)));
        for alarm in &mut alarms {
            if let Some(earlier) = before.iter().find(|earlier| earlier.id == alarm.id) {
                (alarm.since, alarm.began) = (earlier.since, earlier.began);
            }
        }
        let is_gone = |earlier: &&Alarm| !alarms.iter().any(|alarm| alarm.id == earlier.id);
        let unknown = before.iter().filter(|earlier| self.is_unknown(earlier));
        let unknown: Vec<Alarm> = unknown.filter(is_gone).cloned().collect();
        alarms.extend(unknown);
        alarms.truncate(ALARMS_MAX);
        alarms
    }

    /// The leader that reaches a majority of the voters, as far as this node sees.
    fn leader(&self) -> Option<&NodeStatus> {
        let nodes = iter::once(self.own).chain(self.others);
        let leaders = nodes.filter(|node| node.role() == Role::Leader);
        let has_majority = |leader: &&NodeStatus| {
            let votes = |id: &&u64| match is_third_vote(**id) {
                true => {
                    let folder = leader.vote_folder.as_ref();
                    folder.is_some_and(|folder| folder.held_by == leader.id)
                }
                false => !leader.unreached.contains(id),
            };
            self.voters.iter().filter(votes).count() > self.voters.len() / 2
        };
        leaders
            .filter(has_majority)
            .max_by_key(|leader| leader.term)
    }

    /// The names of the members that have not answered.
    fn silent(&self) -> impl Iterator<Item = &str> {
        let answers =
            move |id: u64| id == self.own.id || self.others.iter().any(|node| node.id == id);
        let silent = self.members.iter().filter(move |(id, _)| !answers(**id));
        silent.map(|(_, member)| member.name.as_str())
    }

    /// Whether this poll cannot tell if the problem is over: a silent node may still have it, and states can only be
    /// compared at the same revision.
    fn is_unknown(&self, alarm: &Alarm) -> bool {
        match alarm.kind {
            AlarmKind::NodeSilent | AlarmKind::NoQuorum => false,
            AlarmKind::StatesDiffer => {
                let is_compared = |node: &NodeStatus| {
                    node.applied == self.own.applied || node.revision == self.own.revision
                };
                self.silent().next().is_some() || !self.others.iter().all(is_compared)
            }
            _ => self.silent().any(|name| name == alarm.node),
        }
    }

    fn no_quorum(&self) -> Alarm {
        let silent: Vec<&str> = self.silent().collect();
        let next = match silent.is_empty() {
            true => "run `router-hosts cluster status` for the reason".to_owned(),
            false => format!(
                "start the nodes that do not answer ({}), or repair the network between them",
                silent.join(", ")
            ),
        };
        let text = format!(
            "{} sees no leader with a majority of the nodes, so hosts cannot be changed: {next}.",
            self.own.name
        );
        let over = "A leader has a majority of the nodes again, and hosts can be changed.";
        self.alarm(AlarmKind::NoQuorum, "", true, text, over.to_owned())
    }

    fn silent_node(&self, name: &str, leads: bool) -> Alarm {
        let text = format!(
            "{name} does not answer: check its power and its network, and whether router-hosts runs there."
        );
        let over = format!("{name} answers again, or was removed from the cluster.");
        self.alarm(AlarmKind::NodeSilent, name, leads, text, over)
    }

    fn different_states(&self, leads: bool) -> Option<Alarm> {
        if self.differences.is_empty() {
            return None;
        }
        let text = format!(
            "Nodes have different data: {}.",
            self.differences.join("; ")
        );
        let over = "All nodes have the same data again.".to_owned();
        Some(self.alarm(AlarmKind::StatesDiffer, "", leads, text, over))
    }

    /// The problems of a node that answers.
    fn problems_of(&self, node: &NodeStatus, leads: bool) -> Vec<Alarm> {
        let (name, is_own) = (&node.name, node.id == self.own.id);
        let mut alarms = Vec::new();
        if let Some((text, is_reported_here)) = self.late_file(node, leads) {
            let over = format!("The hosts file of {name} has all changes again.");
            alarms.push(self.alarm(AlarmKind::FileLate, name, is_reported_here, text, over));
        }
        for hook in hooks::failed(node).filter(|hook| !hooks::is_for_alarms(hook)) {
            let text = format!(
                "The hook `{}` of {name} failed: {}; correct its command, or look at the log of {name}.",
                hook.name, hook.detail
            );
            let over = format!("The hook `{}` of {name} no longer fails.", hook.name);
            alarms.push(Alarm {
                id: self.id(AlarmKind::HookFails, name, &hook.name),
                ..self.alarm(AlarmKind::HookFails, name, is_own, text, over)
            });
        }
        if let Some(certificate) = certificates::expiring(node, self.tls_time) {
            let text = format!("{certificate}.").replacen("the", "The", 1);
            let over = format!("The certificate of {name} was renewed.");
            alarms.push(self.alarm(AlarmKind::CertificateEnds, name, is_own, text, over));
        }
        if let Some(problem) = saved_hosts::problem(node) {
            let text = format!("{problem}.");
            let over = format!("The saved hosts of {name} were deleted.");
            alarms.push(self.alarm(AlarmKind::HostsSaved, name, is_own, text, over));
        }
        if let Some(flush_ms) = slow_disks::alarming(node) {
            let text = format!(
                "The disk of {name} needs {flush_ms} ms per flush, and changes wait for it: check it for errors, or \
                 replace it."
            );
            let over = format!("The disk of {name} is faster again.");
            alarms.push(self.alarm(AlarmKind::SlowDisk, name, is_own, text, over));
        }
        alarms
    }

    /// Why the hosts file of `node` lacks changes, if it does, and whether this node reports it.
    fn late_file(&self, node: &NodeStatus, leads: bool) -> Option<(String, bool)> {
        let (name, is_own) = (&node.name, node.id == self.own.id);
        if is_suspended(node) {
            // It runs no hooks.
            let text = format!("{name} no longer writes its hosts file: {}.", node.problem);
            return Some((text, leads));
        }
        let file = node.published.as_ref();
        if let Some(file) = file.filter(|file| !file.error.is_empty()) {
            let text = format!("{name} cannot write its hosts file: {}.", file.error);
            return Some((text, is_own));
        }
        // A node whose disk hangs may not notice it.
        self.stale_files.contains(&node.id).then(|| {
            let text = format!(
                "The hosts file of {name} lacks changes: look at the log of {name} for the reason."
            );
            (text, leads || is_own)
        })
    }

    /// An alarm that begins now. Without a `node`, it is about the whole cluster.
    fn alarm(
        &self,
        kind: AlarmKind,
        node: &str,
        is_reported_here: bool,
        text: String,
        text_at_end: String,
    ) -> Alarm {
        let subject = match node {
            "" => self.own.name.as_str(),
            node => node,
        };
        Alarm {
            id: self.id(kind, node, ""),
            kind,
            node: subject.to_owned(),
            text,
            text_at_end,
            since: self.at,
            began: self.now,
            is_reported_here,
        }
    }

    /// A hash, because names may have characters that are not valid in a URL or a file name.
    fn id(&self, kind: AlarmKind, node: &str, hook: &str) -> String {
        let problem = format!("{} {} {node} {hook}", self.cluster, kind.as_str());
        let hash = hosts::hex(&hosts::sha256(problem));
        hash.chars().take(ID_DIGITS).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proto::cluster::{Hook, Published, VoteFolderStatus, hook};
    use std::time::Duration;

    fn node(id: u64, role: Role) -> NodeStatus {
        NodeStatus {
            id,
            name: format!("n{id}"),
            role: role.into(),
            reachable: true,
            applied: 5,
            revision: 5,
            ..Default::default()
        }
    }

    fn follower(id: u64) -> NodeStatus {
        node(id, Role::Voter)
    }

    /// A leader that does not reach these nodes.
    fn leader(id: u64, unreached: &[u64]) -> NodeStatus {
        NodeStatus {
            unreached: unreached.to_vec(),
            ..node(id, Role::Leader)
        }
    }

    /// The time of all polls.
    const AT: Timestamp = Timestamp::from_millis(1_800_000_000_000);

    /// A poll of a cluster with the members n1, n2 and n3, which all vote.
    fn poll<'a>(
        own: &'a NodeStatus,
        others: &'a [NodeStatus],
        members: &'a BTreeMap<u64, Member>,
    ) -> Poll<'a> {
        Poll {
            cluster: ClusterId::from_u128(7),
            own,
            others,
            members,
            voters: &[1, 2, 3],
            stale_files: &[],
            differences: &[],
            tls_time: AT,
            at: AT,
            now: Instant::now(),
        }
    }

    fn members() -> BTreeMap<u64, Member> {
        let member = |id| Member {
            name: format!("n{id}"),
            address: String::new(),
        };
        (1..=3).map(|id| (id, member(id))).collect()
    }

    fn alarms(own: &NodeStatus, others: &[NodeStatus]) -> Vec<Alarm> {
        poll(own, others, &members()).alarms(&[])
    }

    /// Kind and node of each alarm; those that this node reports have a `!`.
    fn shown(alarms: &[Alarm]) -> Vec<String> {
        let shown = alarms.iter().map(|alarm| {
            let mark = if alarm.is_reported_here { "!" } else { "" };
            format!("{} {}{mark}", alarm.kind.as_str(), alarm.node)
        });
        shown.collect()
    }

    #[test]
    fn a_silent_node_is_known_to_all_and_reported_by_the_leader() {
        let (first, second) = (leader(1, &[3]), follower(2));
        let on_leader = alarms(&first, std::slice::from_ref(&second));
        let on_follower = alarms(&second, std::slice::from_ref(&first));
        assert_eq!(shown(&on_leader), ["NODE_SILENT n3!"]);
        assert_eq!(shown(&on_follower), ["NODE_SILENT n3"]);
        assert_eq!(on_leader[0].id, on_follower[0].id);
        assert_eq!(on_leader[0].id.len(), ID_DIGITS);
        assert_eq!(shown(&alarms(&first, &[second, follower(3)])), [""; 0]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_status_has_an_alarm_after_two_minutes() {
        let silent = alarms(&leader(1, &[3]), &[follower(2)]);
        assert!(!has_lasted(&silent[0]));
        tokio::time::advance(ALARM_AFTER).await;
        assert!(has_lasted(&silent[0]));
        let wire = to_wire(&silent[0]);
        assert_eq!((&*wire.kind, &*wire.node), ("NODE_SILENT", "n3"));
        assert_eq!(wire.since, Some(timestamp_to_wire(AT)));
    }

    #[test]
    fn every_node_that_sees_no_majority_reports_it() {
        let cut_off = alarms(&leader(1, &[2, 3]), &[]);
        let expected = ["NO_QUORUM n1!", "NODE_SILENT n2", "NODE_SILENT n3"];
        assert_eq!(shown(&cut_off), expected);
        assert!(cut_off[0].text.contains("(n2, n3)"), "{cut_off:?}");
        let leaderless = alarms(&follower(2), &[follower(1), follower(3)]);
        assert_eq!(shown(&leaderless), ["NO_QUORUM n2!"]);
        assert_eq!(leaderless[0].id, cut_off[0].id);
    }

    #[test]
    fn the_third_vote_counts_only_for_the_node_that_holds_it() {
        let voters = [1, 2, 1 << 52];
        let mut members = members();
        members.remove(&3);
        for (held_by, expected) in [
            (1, &["NODE_SILENT n2!"][..]),
            (0, &["NO_QUORUM n1!", "NODE_SILENT n2"]),
        ] {
            let own = NodeStatus {
                vote_folder: Some(VoteFolderStatus {
                    held_by,
                    ..Default::default()
                }),
                ..leader(1, &[2])
            };
            let poll = Poll {
                voters: &voters,
                ..poll(&own, &[], &members)
            };
            assert_eq!(shown(&poll.alarms(&[])), expected, "held by {held_by}");
        }
    }

    #[test]
    fn each_node_reports_its_own_problems() {
        let hook = |name: &str, event: hook::Event| Hook {
            name: name.into(),
            event: event.into(),
            result: hook::Result::Failed.into(),
            detail: "exit status 1".into(),
            ..Default::default()
        };
        let troubled = NodeStatus {
            published: Some(Published {
                error: "disk full".into(),
                ..Default::default()
            }),
            hooks: vec![
                hook("reload", hook::Event::Success),
                // A hook that cannot send messages could not send this one.
                hook("mail", hook::Event::Alarm),
            ],
            certificate_expires_at: Some(timestamp_to_wire(AT)),
            flush_ms: Some(700),
            ..follower(2)
        };
        let others = [leader(1, &[]), follower(3)];
        let own = alarms(&troubled, &others);
        assert_eq!(
            shown(&own),
            [
                "FILE_LATE n2!",
                "HOOK_FAILS n2!",
                "CERTIFICATE_ENDS n2!",
                "SLOW_DISK n2!"
            ]
        );
        let texts: Vec<&str> = own.iter().map(|alarm| alarm.text.as_str()).collect();
        for (text, words) in texts.iter().zip([
            "n2 cannot write its hosts file: disk full.",
            "The hook `reload` of n2 failed: exit status 1; correct its command",
            "The certificate of n2, or its CA, expires at ",
            "The disk of n2 needs 700 ms per flush",
        ]) {
            assert!(text.starts_with(words), "{text}");
        }
        let [first, third] = others;
        let on_leader = alarms(&first, &[troubled, third]);
        assert!(
            on_leader.iter().all(|alarm| !alarm.is_reported_here),
            "{on_leader:?}"
        );
        assert_eq!(on_leader.len(), own.len());
    }

    #[test]
    fn the_leader_reports_a_late_file_whose_node_does_not_notice() {
        let members = members();
        let (first, others) = (leader(1, &[]), [follower(2), follower(3)]);
        let poll = Poll {
            stale_files: &[2],
            ..poll(&first, &others, &members)
        };
        assert_eq!(shown(&poll.alarms(&[])), ["FILE_LATE n2!"]);
    }

    #[test]
    fn a_problem_keeps_its_beginning_and_lasts_while_its_node_is_silent() {
        let members = members();
        let (first, all) = (leader(1, &[]), [follower(2), follower(3)]);
        let late = Poll {
            stale_files: &[2],
            ..poll(&first, &all, &members)
        };
        let before = late.alarms(&[]);
        let later = Poll {
            now: late.now + Duration::from_secs(8),
            ..late
        };
        assert_eq!(later.alarms(&before), before);
        let silent = Poll {
            others: &all[1..],
            stale_files: &[],
            ..later
        };
        let during = silent.alarms(&before);
        assert_eq!(shown(&during), ["NODE_SILENT n2!", "FILE_LATE n2!"]);
        let back = Poll {
            others: &all,
            ..silent
        };
        assert_eq!(back.alarms(&during), []);
    }

    #[test]
    fn different_states_are_over_only_after_a_comparison() {
        let members = members();
        let (first, mut others) = (leader(1, &[]), [follower(2), follower(3)]);
        let differences = ["n1 and n2 differ at log index 5".to_owned()];
        let before = Poll {
            differences: &differences,
            ..poll(&first, &others, &members)
        }
        .alarms(&[]);
        assert_eq!(shown(&before), ["STATES_DIFFER n1!"]);
        (others[0].applied, others[0].revision) = (6, 6);
        assert_eq!(poll(&first, &others, &members).alarms(&before), before);
        (others[0].applied, others[0].revision) = (5, 5);
        assert_eq!(poll(&first, &others, &members).alarms(&before), []);
    }
}
