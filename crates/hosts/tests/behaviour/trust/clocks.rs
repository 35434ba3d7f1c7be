//! Wrong clocks: the stamp orders changes, and the reading of the clock gives ends and ages.

use hosts::trust::{LoginAction, NewToken};
use hosts::{
    FormatLevel, Outcome, Reading, Recovery, RecoveryKind, RenderOptions, Sessions, decide,
    decide_expiry, decide_within, finish,
};

use super::logins::{login, new_token, revoke_token, token};
use super::*;
use crate::expiry::expiring;
use crate::world::row;

const MINUTE: u64 = 60_000;
const DAY: u64 = 24 * 60 * MINUTE;

impl Cluster {
    fn in_format_13() -> Self {
        let mut cluster = Self::without_authority();
        cluster.found_with_level([1], FormatLevel::CLOCKS);
        cluster.world.settled = Some(true);
        cluster
    }

    /// Lets an earlier version make `changes` with a clock 200 days ahead. Then the clock is corrected, and has settled.
    fn poisoned(changes: impl FnOnce(&mut Self)) -> Self {
        let mut cluster = Self::without_authority();
        cluster.world.clock += 200 * DAY;
        cluster.found_with_level([1], FormatLevel::RECOVERY);
        changes(&mut cluster);
        cluster.world.clock -= 200 * DAY;
        cluster.world.settled = Some(true);
        cluster
    }

    fn now(&self) -> Timestamp {
        Timestamp::from_millis(self.world.clock)
    }

    fn last_time(&self) -> Timestamp {
        self.world.hosts.history().next_back().unwrap().time
    }

    #[track_caller]
    fn assert_restored(&self) {
        let hosts = &self.world.hosts;
        let restored = Projection::restore(hosts.position(), hosts.rows()).unwrap();
        assert_eq!((&restored, restored.digest()), (hosts, hosts.digest()));
    }
}

#[test]
fn ends_and_times_follow_the_corrected_clock() {
    let mut cluster = Cluster::poisoned(|_| {});
    let two_seconds = Duration::from_secs(2);
    let now = cluster.now();
    let guest = cluster.world.add_for("10.0.0.80 guest.lan", 2);
    assert_eq!(guest.expires, Some(now.plus(two_seconds)));
    assert_eq!(cluster.last_time(), now);
    assert_eq!(cluster.world.expire().outcome, Outcome::Expired(0));

    let now = cluster.now();
    let new = NewToken {
        valid_for: Some(two_seconds),
        ..new_token("ci", None)
    };
    cluster
        .run(&login("ci", LoginAction::AddToken(new)))
        .unwrap();
    let stored = Arc::clone(cluster.world.hosts.login("ci").unwrap());
    assert_eq!(stored.created, now);
    assert!(!stored.has_ended(cluster.now()) && stored.has_ended(now.plus(two_seconds)));
    assert_eq!(cluster.world.expire().outcome, Outcome::Expired(1));

    let now = cluster.now();
    assert_eq!(cluster.world.snapshot("").created, now);
    let now = cluster.now();
    let invited = cluster.invite(invitation(Purpose::Admin, "s")).unwrap();
    assert_eq!(invited.end, now.plus(INVITATION_TIME));
    cluster.wait(INVITATION_TIME);
    assert_eq!(reason(cluster.admit("s", "k", "eve")), "INVITATION_ENDED");
    cluster.assert_restored();
}

#[test]
fn a_new_host_does_not_take_the_reverse_name_of_an_older_one() {
    let mut cluster = Cluster::poisoned(|wrong| drop(wrong.world.add("10.0.0.7 nas.lan")));
    cluster.world.add("10.0.0.7 files.lan");
    let file = hosts_formats::render::render(&cluster.world.hosts, &RenderOptions::default());
    let file = String::from_utf8_lossy(&file);
    assert!(file.ends_with("nas.lan\n10.0.0.7 files.lan\n"), "{file}");
}

#[test]
fn a_node_joins_under_the_name_of_a_removed_one() {
    let mut cluster = Cluster::poisoned(|wrong| drop(wrong.join("k1", "cellar")));
    cluster.invite(invitation(Purpose::Voter, "k2")).unwrap();
    cluster.members.retain(|id, _| *id == 1);
    let now = cluster.now();
    let used = cluster
        .admit("k2", "k2", "cellar")
        .unwrap()
        .used
        .clone()
        .unwrap();
    assert_eq!((used.name.as_str(), used.at), ("cellar", now));
    assert_eq!(cluster.join("k3", "cellar").1, "cellar-2");
    cluster.wait(INVITATION_TIME);
    assert_eq!(cluster.join("k4", "cellar").1, "cellar");
    cluster.assert_restored();
}

#[test]
fn an_invitation_of_the_wrong_clock_is_refused_and_any_change_drops_it() {
    let mut cluster = Cluster::poisoned(|wrong| {
        wrong.invite(invitation(Purpose::Admin, "s")).unwrap();
    });
    assert_eq!(reason(cluster.admit("s", "k", "eve")), "INVITATION_UNKNOWN");
    let id = cluster.world.hosts.invitations().next().unwrap().id;
    let added = cluster
        .world
        .change(&Command::AddHost(row("10.0.0.7 nas.lan")));
    let rows = cluster.world.apply(&added).unwrap().rows;
    assert!(rows.contains(&hosts::RowKey::Trust(trust::TrustKey::Invitation(id))));
    assert_eq!(cluster.world.hosts.invitations().count(), 0);

    let longest = NewInvitation {
        valid_for: INVITATION_TIME_MAX,
        ..invitation(Purpose::Admin, "t")
    };
    cluster.invite(longest).unwrap();
    cluster.world.clock -= 10 * MINUTE;
    cluster.admit("t", "k", "bob").unwrap();
}

#[test]
fn a_clock_that_is_not_settled_deletes_nothing_by_age() {
    for ahead in [200 * DAY, 73 * 365 * DAY] {
        let mut cluster = Cluster::in_format_13();
        cluster.world.add_for("10.0.0.80 guest.lan", 30 * 86_400);
        cluster.world.run(&crate::snapshots::automatic()).unwrap();
        let first = cluster.world.hosts.snapshots().next_back().unwrap().id;
        cluster.join_client("eve");
        cluster.run(&revoke("viewer:eve")).unwrap();
        cluster.run(&token("ci", Some("ci.lan"))).unwrap();
        cluster.run(&revoke_token("ci")).unwrap();
        // Makes each kind of change that deletes by age, and returns what is left of the rows above.
        let kept = |cluster: &mut Cluster, name: &str| {
            let outside = Command::AddHost(row(&format!("10.0.0.9 {name}.lan")));
            let is_limited = cluster.world.run_by("editor:ci", &outside).is_err();
            cluster.world.expire();
            cluster.world.snapshot(name);
            cluster.join_client(name);
            let hosts = &cluster.world.hosts;
            [
                is_limited,
                hosts.next_expiry().is_some(),
                hosts.snapshot(first).is_some(),
                hosts.history_begins() == Revision::default(),
                cluster.pinned_key("viewer:eve").is_some(),
            ]
        };
        cluster.world.clock += ahead;
        cluster.world.settled = Some(false);
        assert_eq!(kept(&mut cluster, "wrong"), [true; 5]);
        cluster.world.clock -= ahead;
        cluster.world.settled = Some(true);
        assert_eq!(kept(&mut cluster, "corrected"), [true; 5]);
        cluster.assert_restored();
        cluster.world.clock += 1201 * DAY;
        assert_eq!(kept(&mut cluster, "later"), [false; 5]);
    }
}

#[test]
fn limits_of_number_and_size_apply_whatever_the_clock_has_done() {
    let mut cluster = Cluster::poisoned(|_| {});
    cluster.world.settled = Some(false);
    let small = Retention {
        changes_max: 2,
        snapshots_bytes_max: 1,
        ..Retention::default()
    };
    let world = &mut cluster.world;
    let nas = world.add("10.0.0.7 nas.lan");
    world.run(&crate::snapshots::automatic()).unwrap();
    let first = world.hosts.snapshots().next_back().unwrap().id;
    world.run(&crate::world::delete(nas.id)).unwrap();
    world.snapshot("second");
    let add = Command::AddHost(row("10.0.0.8 tv.lan"));
    let stamp = world.stamp(&add);
    let Ok(Decision::Commit(change)) = decide_within(&world.hosts, &add, stamp, &small) else {
        panic!("not a change");
    };
    world.apply(&change).unwrap();
    assert_eq!(world.hosts.history_len(), 2);
    assert_eq!(world.hosts.snapshot(first), None);
}

#[test]
fn a_cluster_that_was_off_refuses_ended_invitations_before_its_clock_is_settled() {
    let mut cluster = Cluster::in_format_13();
    cluster.invite(invitation(Purpose::Admin, "s")).unwrap();
    cluster.world.clock += 200 * DAY;
    cluster.world.settled = Some(false);
    assert_eq!(reason(cluster.admit("s", "k", "eve")), "INVITATION_ENDED");
}

#[test]
fn an_expiry_deletes_only_the_ends_that_the_leader_names() {
    let mut world = World::new();
    let ends = [10, 20, 30, 40].map(|n| world.add_for(&format!("10.0.0.1 h{n}.lan"), n).expires);
    world.clock += DAY;
    let (stamp, usual) = (world.stamp(&Command::Expire), Retention::default());
    let due = ends[1].unwrap()..=ends[2].unwrap();
    let Ok(Decision::Commit(change)) = decide_expiry(&world.hosts, Some(due), stamp, &usual) else {
        panic!("not a change");
    };
    world.apply(&change).unwrap();
    assert_eq!(world.lines(), ["10.0.0.1 h10.lan", "10.0.0.1 h40.lan"]);
}

#[test]
fn a_retry_after_the_correction_gets_the_first_answer() {
    let mut world = World::new();
    world.settled = Some(false);
    world.clock += 200 * DAY;
    let command = expiring(row("10.0.0.80 guest.lan"), 2);
    let change = world.change(&command);
    let first = world.apply(&change).unwrap().answer;
    world.clock -= 200 * DAY;
    let retry = Stamp {
        request: change.stamp.request,
        ..world.stamp(&command)
    };
    assert_eq!(
        decide(&world.hosts, &command, retry),
        Ok(Decision::Answered(first))
    );
}

#[test]
fn only_a_time_below_the_stamp_changes_the_digest() {
    let mut world = World::new();
    let change = world.change(&Command::AddHost(row("10.0.0.7 nas.lan")));
    let digest = |behind: Option<u64>| {
        let mut change = change.clone();
        change.stamp.clock = behind.map(|behind| Reading {
            time: Timestamp::from_millis(world.clock - behind),
            settled: false,
        });
        let mut hosts = Projection::new();
        hosts.apply(Revision::new(1), &change).unwrap();
        hosts.digest()
    };
    assert_eq!(digest(None), digest(Some(0)));
    assert_ne!(digest(None), digest(Some(1000)));
}

#[test]
fn a_time_finds_its_revision_beside_changes_of_a_wrong_clock() {
    let mut world = World::new();
    world.settled = Some(false);
    let start = world.clock;
    let [before, _, after] = [(0, "a"), (200 * DAY, "b"), (10 * MINUTE, "c")].map(|(ms, name)| {
        world.clock = start + ms;
        world.add(&format!("10.0.0.1 {name}.lan")).version
    });
    let at = |ms| world.hosts.revision_at(Timestamp::from_millis(ms));
    assert_eq!(at(start - 1), Some(Revision::default()));
    assert_eq!(at(start + 10 * MINUTE - 1), Some(before));
    assert_eq!(at(start + 10 * MINUTE), Some(after));
}

#[test]
fn an_unsaved_change_in_the_future_makes_one_scheduled_snapshot_due() {
    let schedule = |cluster: &mut Cluster| {
        let command = Command::scheduled_snapshot();
        cluster.world.run_by("node:1", &command).unwrap();
    };
    let mut cluster = Cluster::poisoned(|wrong| {
        schedule(wrong);
        wrong.world.add("10.0.0.7 nas.lan");
    });
    let is_due = |cluster: &Cluster| {
        let day = Duration::from_millis(DAY);
        cluster.world.hosts.is_snapshot_due(day, cluster.now())
    };
    assert!(!is_due(&cluster), "in format 12, each change would get one");
    let mut raising = cluster.world.change(&Command::Withdraw);
    let format = FormatLevel::CLOCKS;
    raising.events.push(Event::FormatRaised { format });
    cluster.world.apply(&raising).unwrap();
    assert!(is_due(&cluster));
    schedule(&mut cluster);
    cluster.world.add("10.0.0.8 tv.lan");
    assert!(!is_due(&cluster));
    cluster.world.clock += DAY;
    assert!(is_due(&cluster));
}

#[test]
fn an_edit_session_uses_the_time() {
    let mut cluster = Cluster::poisoned(|_| {});
    let (now, by) = (cluster.now(), actor("editor:alice"));
    let world = &mut cluster.world;
    let mut sessions = Sessions::new(1, Duration::from_secs(60));
    let request = "start".parse().unwrap();
    let token = sessions
        .start(&world.hosts, &by, &request, now, 7, Duration::ZERO)
        .unwrap();
    let session = sessions.session(&token, &by, Duration::ZERO).unwrap();
    let command = expiring(row("10.0.0.80 guest.lan"), 2);
    session.stage(&command, world.stamp(&command)).unwrap();
    let (stamp, usual) = (world.stamp(&Command::Withdraw), Retention::default());
    let Ok(Decision::Commit(change)) = finish(&world.hosts, Ok(session), false, stamp, &usual)
    else {
        panic!("not a change");
    };
    world.apply(&change).unwrap();
    assert_eq!(
        world.hosts.next_expiry(),
        Some(now.plus(Duration::from_secs(2)))
    );
    assert_eq!(cluster.last_time(), now);
}

#[test]
fn a_recovery_has_the_time_of_its_clock_and_deletes_no_revocation() {
    let mut cluster = Cluster::in_format_13();
    cluster.join_client("eve");
    cluster.run(&revoke("viewer:eve")).unwrap();
    for (node, ahead) in [(2, 73 * 365 * DAY), (3, 0)] {
        let now = Timestamp::from_millis(cluster.world.clock + ahead);
        let recovery = Recovery {
            kind: RecoveryKind::Recover,
            revision: Recovery::revision_after(cluster.world.hosts.revision().get(), Some(now)),
            certain: Revision::default(),
            node: 1,
            now: Some(now),
            revoked: vec![node_identity(node)],
            keeps_trust: true,
            trust_events: Vec::new(),
        };
        cluster.world.hosts = recovery.apply_to(cluster.world.hosts.clone()).unwrap();
        assert_eq!(cluster.last_time(), now);
        assert_ne!(cluster.pinned_key("viewer:eve"), None);
        cluster.assert_restored();
    }
}
