//! Derives the alarms from the problems of the last poll.
//!
//! Every node derives all of them from what it learns anyway: its own state, and the answers to the status requests of
//! the peer monitor. The hooks of the leader report what another node cannot report itself. Any other problem is reported
//! by the node that has it, and a missing majority by every node that sees none. If the responsible node has no alarm
//! hook, the first node with such a hook reports.
//! [`super::hooks`] decides when a hook runs, and [`super::destinations`] which node sends to a destination.

use super::{Alarm, AlarmKind, Seen};
use crate::cluster_status::hooks::is_for_alarms;
use crate::problems::{Origins, Survey, id_of, stands_in_for, takes_part};
use diagnosis::wire::subject_to_wire;
use findings::faults::settings::BackupEnd;
use findings::{AlarmText, Description, Reporter};
use hosts::sort;
use hosts::trust::Destination;
use identity::uri_name::ClusterId;
use node_config::limits::ALARM_AFTER;
use proto::cluster::{NodeStatus, Role};
use proto::convert::timestamp_to_wire;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::time::Instant;

/// What a node needs of the last poll to decide on messages to destinations.
#[derive(Clone, Debug, Default)]
pub struct Outlook {
    /// The destinations. Without a destination, the other fields are empty.
    pub destinations: Vec<Arc<Destination>>,
    /// The problems that this node sees.
    pub seen: Arc<Seen>,
    /// Whether a leader with a majority answers.
    pub has_leader: bool,
    /// The ids of the problems that the leader sees. Without a leader: the missing majority, and this node's own problems.
    pub confirmed: BTreeSet<String>,
    /// The place of this node among those that answer: the leader has 0, and the others follow by id.
    pub rank: u32,
    /// The names of the destinations to which all nodes of a lower rank have failed to send.
    pub turns: Vec<String>,
}

/// The alarms of the status: those that have lasted for the default time of alarm hooks.
pub(crate) fn lasting(seen: Option<&Seen>) -> Vec<proto::cluster::Alarm> {
    let lasting = seen
        .into_iter()
        .flat_map(|it| &it.alarms)
        .filter(|it| has_lasted(it));
    lasting.take(LISTED_MAX).map(to_wire).collect()
}

/// The ids that the node with this `name` tells the others: all if it `leads`, and otherwise those of its own problems.
pub(crate) fn told_ids(seen: &Seen, name: &str, leads: bool) -> Vec<String> {
    seen.ids(|alarm| leads || (alarm.is_present && alarm.node == name && alarm.is_reported_here))
}

/// The outlook after the poll that has found `seen`.
pub(crate) fn outlook(
    destinations: Vec<Arc<Destination>>,
    survey: &Survey,
    seen: &Arc<Seen>,
) -> Outlook {
    if destinations.is_empty() {
        return Outlook::default();
    }
    let leader = survey.leader().ok();
    let place = |id| (leader.is_none_or(|leader| leader.id != id), id);
    let before = survey.nodes.iter();
    let before = before.filter(|node| takes_part(node) && place(node.id) < place(survey.own));
    let with_leader = before
        .clone()
        .filter(|node| leader.is_some_and(|it| !it.unreached.contains(&node.id)));
    let is_turn = |name: &String| {
        with_leader
            .clone()
            .all(|node| node.delivery_errors.contains_key(name))
    };
    let confirmed = match leader.filter(|leader| leader.id != survey.own) {
        Some(leader) => leader.alarm_ids.clone(),
        None => told_ids(seen, survey.own_name(), leader.is_some()),
    };
    Outlook {
        turns: destinations
            .iter()
            .map(|it| it.name.clone())
            .filter(is_turn)
            .collect(),
        destinations,
        seen: Arc::clone(seen),
        has_leader: leader.is_some(),
        confirmed: confirmed.into_iter().collect(),
        rank: before.map(|_| 1).sum(),
    }
}

/// Whether the hooks of this node report a problem of `node`.
fn is_reported_here(survey: &Survey, reporter: Reporter, node: &str) -> bool {
    let leader = survey.leader().ok().map(|leader| leader.id);
    let should = |one: &&NodeStatus| match reporter {
        Reporter::Everyone => true,
        Reporter::Leader => leader == Some(one.id),
        Reporter::Node => one.name == node,
        Reporter::NodeAndLeader => leader == Some(one.id) || one.name == node,
    };
    let has_hook = |one: &&NodeStatus| one.hooks.iter().any(is_for_alarms);
    let answering = || survey.nodes.iter().filter(|one| one.reachable);
    let reporters: Vec<_> = answering().filter(should).collect();
    let stand_in = answering()
        .find(has_hook)
        .filter(|_| !reporters.is_empty() && !reporters.iter().any(has_hook));
    reporters
        .into_iter()
        .chain(stand_in)
        .any(|one| one.id == survey.own)
}

fn has_lasted(alarm: &Alarm) -> bool {
    alarm.due_at(ALARM_AFTER) <= alarm.prolonged_since.unwrap_or_else(Instant::now)
}

fn to_wire(alarm: &Alarm) -> proto::cluster::Alarm {
    proto::cluster::Alarm {
        id: alarm.id.clone(),
        kind: alarm.kind.as_str().to_owned(),
        node: alarm.node.clone(),
        text: alarm.text.clone(),
        since: Some(timestamp_to_wire(alarm.since)),
        code: alarm.code.as_str().to_owned(),
        subject: Some(subject_to_wire(&alarm.subject)),
    }
}

/// The ids of the leaders that reach a majority of the voters, by their own reports. Unlike the status, a poll asks
/// no majority to confirm a leader.
pub(crate) fn reaching_majority(Survey { nodes, voters, .. }: &Survey) -> Vec<u64> {
    let has_majority = |leader: &&NodeStatus| {
        let votes = |id: &&u64| match is_third_vote(**id) {
            true => {
                let folder = leader.vote_folder.as_ref();
                folder.is_some_and(|folder| folder.held_by == leader.id)
            }
            false => stands_in_for(leader, **id) || !leader.unreached.contains(id),
        };
        voters.iter().filter(votes).count() > voters.len() / 2
    };
    let leaders = nodes.iter().filter(|node| node.role() == Role::Leader);
    leaders.filter(has_majority).map(|node| node.id).collect()
}

/// The alarms for all problems of `survey`.
#[cfg(test)]
pub(crate) fn seen(cluster: ClusterId, survey: Arc<Survey>, before: &[Alarm]) -> Seen {
    let problems = survey.problems();
    from_problems(cluster, survey, &problems, before)
}

/// Returns the alarms of a poll. A problem that was there `before` keeps its beginning, and stays until it is known to be
/// over. Silence and a missing majority never stay: this node sees them itself. A recovery wait keeps an alarm open,
/// also one that another node has reported, and begins none.
pub(crate) fn from_problems(
    cluster: ClusterId,
    survey: Arc<Survey>,
    problems: &[Description],
    before: &[Alarm],
) -> Seen {
    let mut before = sort::map(before.iter().map(|it| (&*it.id, it)));
    let (mut alarms, mut ids) = (Vec::new(), BTreeSet::new());
    let mut prolonged = BTreeSet::new();
    let origins = Origins::new(problems);
    let only_prolongs = |problem: &Description| survey.maintenance.only_prolongs(problem);
    let failures = problems.iter().filter(|problem| !only_prolongs(problem));
    let failing = sort::set(
        failures
            .flat_map(|problem| &problem.alarm)
            .map(|text| id_of(text, cluster)),
    );
    for problem in problems {
        let Some(text) = &problem.alarm else { continue };
        // The moves of a name at several sites are one alarm, and a wait at one site must not hide a failure at another.
        if only_prolongs(problem) && failing.contains(&id_of(text, cluster)) {
            continue;
        }
        let mut alarm = alarm(cluster, &survey, problem, text);
        let origin = origins.of(problem).and_then(|it| it.alarm.as_ref());
        alarm.follows = origin.map(|it| (id_of(it, cluster), Instant::now()));
        let earlier = before.remove(&*alarm.id);
        if only_prolongs(problem) {
            prolonged.insert(alarm.id.clone());
            let Some(earlier) = earlier else { continue };
            alarm.is_present = false;
            alarm.is_urgent = earlier.is_urgent;
            alarm.prolonged_since = earlier.prolonged_since.or_else(|| Some(Instant::now()));
        }
        if let Some(earlier) = earlier {
            (alarm.since, alarm.began) = (earlier.since, earlier.began);
            alarm.returns.clone_from(&earlier.returns);
            let recent = earlier.follows.clone();
            let recent = recent.filter(|(_, at)| at.elapsed() < FOLLOWS_ON);
            alarm.follows = alarm.follows.or(recent);
        }
        if ids.insert(alarm.id.clone()) {
            alarms.push(alarm);
        }
    }
    let unknown = before.into_values().filter(|it| {
        !matches!(it.kind, AlarmKind::NodeSilent | AlarmKind::NoQuorum)
            && survey.end(cluster, &it.stored(str::to_owned)).is_none()
    });
    alarms.extend(unknown.map(|it| Alarm {
        is_present: false,
        ..it.clone()
    }));
    sort::by_key(&mut alarms, |it| it.kind.is_about_names());
    Seen::new(cluster, alarms, move |open| {
        if prolonged.contains(&open.id) {
            return None;
        }
        survey.end(cluster, open)
    })
}

/// An alarm that begins now.
fn alarm(cluster: ClusterId, survey: &Survey, problem: &Description, text: &AlarmText) -> Alarm {
    let (own, node) = (survey.own_name(), &*text.node);
    Alarm {
        id: id_of(text, cluster),
        kind: text.kind,
        node: if node.is_empty() { own } else { node }.to_owned(),
        object: text.object.clone(),
        code: problem.code,
        subject: problem.subject.clone(),
        is_alone: text.kind.is_about_names() && text.reporter == Reporter::Everyone,
        unpublished_on: problem.unpublished_on.clone(),
        text: text.begins.clone(),
        text_at_end: text.ends.clone(),
        since: survey.now,
        began: Instant::now(),
        is_reported_here: is_reported_here(survey, text.reporter, node),
        is_present: true,
        prolonged_since: None,
        is_urgent: match text.kind {
            // The address must not come later than its names.
            AlarmKind::AddressDown => survey.outages.affects_names(&text.object),
            // A schedule has a time limit of its own. That of a removed box may be taken over in a moment.
            AlarmKind::BackupMissing => !survey
                .backup_end
                .as_ref()
                .is_some_and(BackupEnd::is_revoked),
            // Devices get old answers already.
            AlarmKind::DiskFull => survey.nodes.iter().any(|status| {
                status.name == node && status.published.iter().any(|file| !file.error.is_empty())
            }),
            _ => false,
        },
        returns: Vec::new(),
        follows: None,
    }
}

/// How long a problem may outlast its cause: a failed hook runs again within 5 minutes.
const FOLLOWS_ON: Duration = Duration::from_mins(6);

/// The most alarms that a status lists: enough for all nodes, and for a hundred failover names with their addresses.
const LISTED_MAX: usize = 256;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::alarms::seen::{Finding, Receiver};
    use crate::problems::tests::{
        NOW, failed_hook, folder, hold, node, outages, pair, recovering, recovering_address,
        silence, survey,
    };
    use hosts::failover::Mode;
    use proto::cluster::{Published, hook};
    use std::collections::BTreeMap;

    /// The alarms of node `own` after a poll of the cluster with this fault.
    fn poll(own: u64, fault: impl FnOnce(&mut Survey), before: &[Alarm]) -> Vec<Alarm> {
        let mut survey = Survey {
            own,
            ..survey(fault)
        };
        survey.confirmed = reaching_majority(&survey);
        seen(ClusterId::from_u128(7), Arc::new(survey), before).alarms
    }

    /// Neither the leader nor this node reaches the nodes with these ids.
    fn lose(survey: &mut Survey, ids: &[u64]) {
        node(survey, 1).unreached = ids.to_vec();
        for id in ids {
            silence(survey, *id);
        }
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
        let [on_leader, on_follower] = [1, 2].map(|own| poll(own, |s| lose(s, &[3]), &[]));
        assert_eq!(shown(&on_leader), ["NODE_SILENT n3!"]);
        assert_eq!(shown(&on_follower), ["NODE_SILENT n3"]);
        assert_eq!(on_leader[0].id, on_follower[0].id);
        let silent = survey(|s| lose(s, &[3]));
        let listed = crate::problems::listed(&silent.problems(), ClusterId::from_u128(7));
        assert_eq!(listed[0].alarm, on_leader[0].id);
        assert_eq!(poll(1, |_| {}, &on_leader), []);
    }

    /// Hooks store the ids of the alarms that they have reported, and nodes of all versions must agree on them.
    #[test]
    fn the_id_of_an_alarm_never_changes() {
        let fault = |s: &mut Survey| {
            lose(s, &[3]);
            node(s, 2).hooks = vec![failed_hook("reload", hook::Event::Success)];
        };
        let ids: Vec<_> = poll(1, fault, &[]).into_iter().map(|one| one.id).collect();
        assert_eq!(ids, ["78adf8071f6cfc63", "a792468e746e1370"]);
    }

    #[tokio::test(start_paused = true)]
    async fn the_status_has_an_alarm_after_two_minutes() {
        let silent = poll(1, |s| lose(s, &[3]), &[]);
        assert!(!has_lasted(&silent[0]));
        tokio::time::advance(ALARM_AFTER).await;
        assert!(has_lasted(&silent[0]));
        let wire = to_wire(&silent[0]);
        assert_eq!((&*wire.kind, &*wire.node), ("NODE_SILENT", "n3"));
        assert_eq!(wire.since, Some(timestamp_to_wire(NOW)));
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_waits_only_while_its_names_have_no_alarm() {
        for (down, expected) in [
            (&[1][..], &[true; 2][..]),
            (&[1, 2], &[true; 3]),
            (&[2], &[false]),
        ] {
            let alarms = poll(1, |s| s.outages = outages(Mode::Failback, 2, down), &[]);
            assert_eq!(Vec::from_iter(alarms.iter().map(has_lasted)), expected);
        }
    }

    #[test]
    fn a_recovery_wait_prolongs_an_alarm_and_begins_none() {
        assert_eq!(poll(1, |s| s.outages = recovering(), &[]), []);

        let open = poll(1, |s| s.outages = outages(Mode::Failback, 2, &[1]), &[]);
        assert_eq!(shown(&open), ["NAME_MOVED n1!", "ADDRESS_DOWN n1!"]);
        let waiting = Arc::new(survey(|s| s.outages = recovering()));
        // A node that has restarted knows the alarms only from its receivers.
        for before in [&open[..], &[]] {
            let seen = seen(ClusterId::from_u128(7), Arc::clone(&waiting), before);
            assert_eq!(lasting(Some(&seen)).len(), before.len());
            let mut receiver = Receiver {
                open: BTreeMap::new(),
                names_max: 9,
                only_causes: false,
                after: Duration::ZERO,
            };
            assert_eq!(seen.beginnings(&receiver, &|_| true, Instant::now()), []);
            let stored = Vec::from_iter(open.iter().map(|alarm| alarm.stored(str::to_owned)));
            receiver
                .open
                .extend(stored.iter().map(|alarm| (&*alarm.id, alarm)));
            for alarm in &stored {
                assert_eq!(seen.finding(&receiver, alarm), Finding::Unknown);
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_delay_of_an_alarm_does_not_end_in_a_recovery_wait() {
        let standby_down = |s: &mut Survey| s.outages = outages(Mode::Failback, 2, &[2]);
        let standby_waits = |s: &mut Survey| s.outages = recovering_address(2);
        let waiting = poll(1, standby_waits, &poll(1, standby_down, &[]));
        tokio::time::advance(ALARM_AFTER).await;
        let waiting = poll(1, standby_waits, &waiting);
        assert!(!waiting[0].is_present && !has_lasted(&waiting[0]));
        let flapping = poll(1, standby_down, &waiting);
        assert!(flapping[0].is_present && has_lasted(&flapping[0]));
    }

    #[tokio::test(start_paused = true)]
    async fn the_backup_of_a_removed_box_waits_and_a_failed_one_does_not() {
        for is_revoked in [false, true] {
            let fault = |s: &mut Survey| {
                crate::problems::tests::end_backups(s, "n1.1");
                if is_revoked {
                    s.backup_end.as_mut().unwrap().why =
                        findings::faults::settings::BackupFailure::Revoked;
                }
            };
            assert_eq!(has_lasted(&poll(1, fault, &[])[0]), !is_revoked);
        }
    }

    #[test]
    fn little_free_space_waits_until_a_write_fails() {
        for (error, is_urgent) in [("", false), ("No space left on device", true)] {
            let fault = |s: &mut Survey| {
                node(s, 2).low_space = Some(proto::cluster::LowSpace::default());
                node(s, 2).published.get_or_insert_default().error = error.into();
            };
            let alarm = poll(2, fault, &[]).pop().unwrap();
            assert_eq!(
                (alarm.kind, has_lasted(&alarm)),
                (AlarmKind::DiskFull, is_urgent)
            );
        }
    }

    #[test]
    fn the_alarm_for_a_node_that_has_stopped_at_a_full_disk_names_the_disk() {
        for (silent, words) in [
            (
                &[2][..],
                "n2 does not answer: free space on its disk, which was nearly full (12 KiB free for /data); if",
            ),
            (
                &[2, 3],
                "; free space on n2, where the disk was nearly full; then start the nodes",
            ),
        ] {
            let fault = |s: &mut Survey| {
                lose(s, silent);
                let space = findings::faults::machine::LowSpace {
                    path: "/data".into(),
                    free_bytes: 12 * 1024,
                    lacks_inodes: false,
                };
                s.last_low_space.insert(2, space);
            };
            let alarm = poll(1, fault, &[]).remove(0);
            assert!(
                alarm.is_reported_here && alarm.text.contains(words),
                "{alarm:?}"
            );
        }
    }

    /// The first second at which an alarm is due, with a poll every 2 s.
    async fn first_due(after: u64, is_silent: fn(u64) -> bool) -> Option<u64> {
        let (mut pauses, mut before) = (super::super::Pauses::default(), Vec::new());
        for second in (0..200).step_by(2) {
            let silent: &[u64] = if is_silent(second) { &[3] } else { &[] };
            let mut alarms = poll(1, |s| lose(s, silent), &before);
            pauses.note(&before, &mut alarms, Instant::now());
            let is_due = |it: &Alarm| it.due_at(Duration::from_secs(after)) <= Instant::now();
            if alarms.iter().any(is_due) {
                return Some(second);
            }
            before = alarms;
            tokio::time::advance(Duration::from_secs(2)).await;
        }
        None
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_pause_that_would_end_an_alarm_restarts_its_wait() {
        assert_eq!(first_due(20, |s| s % 10 < 8).await, Some(20));
        assert_eq!(first_due(120, |s| s % 30 < 4).await, Some(120));
        assert_eq!(first_due(20, |s| s < 10).await, None, "one restart");
        assert_eq!(first_due(20, |s| s % 30 < 10).await, None, "20 s are good");
        assert_eq!(first_due(120, |s| s % 40 < 10).await, None, "30 s are good");
        let long_then_short = |s| s < 4 || (s >= 30 && s % 10 < 8);
        assert_eq!(first_due(20, long_then_short).await, Some(50));
    }

    #[test]
    fn the_first_node_with_an_alarm_hook_reports_for_a_leader_without_one() {
        let reporters = |with_hook: &[u64]| {
            let fault = |s: &mut Survey| {
                crate::problems::tests::end_backups(s, "n1.1");
                for id in with_hook {
                    let event = hook::Event::Alarm.into();
                    node(s, *id).hooks = vec![proto::cluster::Hook {
                        event,
                        ..Default::default()
                    }];
                }
            };
            [1, 2, 3].map(|own| poll(own, fault, &[])[0].is_reported_here)
        };
        assert_eq!(reporters(&[1, 2, 3]), [true, false, false]);
        assert_eq!(reporters(&[2, 3]), [true, true, false]);
        assert_eq!(reporters(&[3]), [true, false, true]);
    }

    #[test]
    fn every_node_that_sees_no_majority_reports_it() {
        let cut_off = poll(1, |s| lose(s, &[2, 3]), &[]);
        let expected = ["NO_QUORUM n1!", "NODE_SILENT n2", "NODE_SILENT n3"];
        assert_eq!(shown(&cut_off), expected);
        assert!(cut_off[0].text.contains("(n2, n3)"), "{cut_off:?}");
        let leaderless = poll(2, |s| node(s, 1).role = Role::Voter.into(), &[]);
        assert_eq!(shown(&leaderless), ["NO_QUORUM n2!"]);
        assert_eq!(leaderless[0].id, cut_off[0].id);
    }

    #[test]
    fn the_third_vote_counts_only_for_the_node_that_holds_it() {
        for (is_held, expected) in [
            (true, &["NODE_SILENT n2!"][..]),
            (false, &["NO_QUORUM n1!", "NODE_SILENT n2"]),
        ] {
            let fault = |s: &mut Survey| {
                pair(s);
                lose(s, &[2]);
                if is_held {
                    hold(s, 1);
                }
            };
            assert_eq!(shown(&poll(1, fault, &[])), expected);
        }
    }

    #[test]
    fn an_unusable_third_vote_lasts_while_its_node_is_silent() {
        let broken = |s: &mut Survey| {
            pair(s);
            folder(s, 2).problem = "it is gone".into();
        };
        let before = poll(1, broken, &[]);
        assert_eq!(shown(&before), ["THIRD_VOTE n1!"]);
        let alone = |s: &mut Survey| {
            pair(s);
            hold(s, 1);
            lose(s, &[2]);
        };
        assert_eq!(
            shown(&poll(1, alone, &before)),
            ["NODE_SILENT n2!", "THIRD_VOTE n1!"]
        );
        assert_eq!(poll(1, pair, &before), []);
    }

    #[test]
    fn each_node_reports_its_own_problems() {
        let fault = |s: &mut Survey| {
            let troubled = node(s, 2);
            troubled.published = Some(Published {
                error: "disk full".into(),
                ..Default::default()
            });
            troubled.hooks = vec![failed_hook("reload", hook::Event::Success)];
            troubled.certificate_expires_at = Some(timestamp_to_wire(NOW));
            troubled.flush_ms = Some(700);
        };
        let own = poll(2, fault, &[]);
        assert_eq!(
            shown(&own),
            [
                "FILE_LATE n2!",
                "HOOK_FAILS n2!",
                "CERTIFICATE_ENDS n2!",
                "SLOW_DISK n2!"
            ]
        );
        for (alarm, words) in own.iter().zip([
            "n2 cannot write its hosts file: disk full.",
            "The hook `reload` of n2 failed: exit status 1; correct its command",
            "The certificate of n2, or its CA, expires at ",
            "The disk of n2 needs 700 ms per flush",
        ]) {
            assert!(alarm.text.starts_with(words), "{alarm:?}");
        }
        let on_leader = poll(1, fault, &[]);
        assert!(
            on_leader.iter().all(|alarm| !alarm.is_reported_here),
            "{on_leader:?}"
        );
        assert_eq!(on_leader.len(), own.len());
    }

    #[tokio::test(start_paused = true)]
    async fn a_problem_keeps_its_beginning_and_lasts_while_its_node_is_silent() {
        let late = |s: &mut Survey| s.stale_since = [(2, NOW)].into();
        let before = poll(1, late, &[]);
        assert_eq!(shown(&before), ["FILE_LATE n2!"]);
        assert_eq!(shown(&poll(2, late, &[])), ["FILE_LATE n2!"]);
        assert_eq!(shown(&poll(3, late, &[])), ["FILE_LATE n2"]);
        tokio::time::advance(Duration::from_secs(8)).await;
        assert_eq!(poll(1, late, &before), before);
        let during = poll(1, |s| lose(s, &[2]), &before);
        assert_eq!(shown(&during), ["NODE_SILENT n2!", "FILE_LATE n2!"]);
        assert_eq!(poll(1, |_| {}, &during), []);
    }

    #[test]
    fn a_node_has_its_turn_for_heartbeats_while_all_before_it_report_a_failure() {
        let turns = |failing: &[u64], unreached: &[u64]| {
            let mut survey = survey(|s| node(s, 1).unreached = unreached.to_vec());
            for id in failing {
                node(&mut survey, *id).delivery_errors =
                    [("phone".into(), "no route".into())].into();
            }
            let all = vec![Arc::new(super::super::destinations::tests::destination(
                true,
            ))];
            [1, 2, 3].map(|own| {
                survey.own = own;
                outlook(all.clone(), &survey, &Arc::default()).turns == ["phone"]
            })
        };
        assert_eq!(turns(&[], &[]), [true, false, false]);
        assert_eq!(turns(&[2], &[]), [true, false, false]);
        assert_eq!(turns(&[1], &[]), [true, true, false]);
        assert_eq!(turns(&[1, 2], &[]), [true, true, true]);
        assert!(turns(&[1], &[2])[2], "n2 has no leader");
    }

    #[test]
    fn different_states_are_over_only_after_a_comparison() {
        let differ =
            |s: &mut Survey| (node(s, 1).digest, node(s, 2).digest) = ("a".into(), "b".into());
        let before = poll(1, differ, &[]);
        assert_eq!(shown(&before), ["STATES_DIFFER n1!"]);
        let ahead = |s: &mut Survey| (node(s, 2).applied, node(s, 2).revision) = (6, 6);
        let [unknown] = &poll(1, ahead, &before)[..] else {
            panic!("not one alarm");
        };
        assert_eq!((&unknown.id, unknown.is_present), (&before[0].id, false));
        assert_eq!(poll(1, |_| {}, &before), []);
    }
}
