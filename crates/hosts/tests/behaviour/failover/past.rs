//! Policies in the history, in snapshots and in edit sessions.

use std::time::Duration;

use hosts::failover::Move;
use hosts::{Retention, Revision, Sessions, SnapshotId, Timestamp, finish};

use super::*;

pub(super) fn snapshot(world: &mut World) -> SnapshotId {
    let (name, trigger) = (None, None);
    match world
        .run(&Command::CreateSnapshot { name, trigger })
        .unwrap()
        .outcome
    {
        Outcome::SnapshotCreated(made) => made.id,
        other => panic!("{other:?}"),
    }
}

/// The moves of the last change, as `name@site: before -> after`.
fn last_moves(world: &World) -> Vec<String> {
    let list = |all: &[Address]| {
        all.iter()
            .map(Address::to_string)
            .collect::<Vec<_>>()
            .join(",")
    };
    let text = |it: &Move| {
        let site = Site::text_of(it.site.as_ref());
        format!(
            "{}@{site}: {} -> {}",
            it.name,
            list(&it.before),
            list(&it.after)
        )
    };
    let last = world.hosts.history().next_back().unwrap();
    last.moves.iter().map(text).collect()
}

#[test]
fn the_history_has_the_verdicts_and_moves_of_every_change() {
    let mut world = pair(Mode::Failback);
    assert_eq!(last_moves(&world), ["db.lan@:  -> 10.0.0.7"]);
    world
        .admin(&set(DB, "berlin", &[C], "tcp:5432", Mode::Failback))
        .unwrap();
    assert_eq!(last_moves(&world), ["db.lan@berlin: 10.0.0.7 -> 10.0.0.9"]);
    world.judge(&[(A, false), (C, false)]);
    let both = [
        "db.lan@: 10.0.0.7 -> 10.0.0.8",
        "db.lan@berlin: 10.0.0.9 -> 10.0.0.8",
    ];
    assert_eq!(last_moves(&world), both);
    let last = world.hosts.history().next_back().unwrap();
    let expected = [A, C].map(|ip| judgement(world.db_at(ip).target().unwrap(), false));
    assert_eq!((last.hosts, &last.verdicts[..]), (0, &expected[..]));
    // A host without a policy is the last choice.
    world.down(B);
    world.add("10.0.0.1 db.lan");
    assert_eq!(last_moves(&world)[0], "db.lan@: 10.0.0.8 -> 10.0.0.1");
    world.add("10.0.0.1 router.lan");
    assert_eq!(last_moves(&world), [""; 0]);
    world.assert_restorable();
}

#[test]
fn the_timeline_of_a_name_has_its_moves_and_the_verdicts_on_its_targets() {
    let mut world = pair(Mode::Failback);
    world
        .admin(&set("web.lan", "", &[C], "tcp:80", Mode::Failback))
        .unwrap();
    world.add("10.0.0.1 router.lan");
    world.down(B);
    world.down(C);
    let timeline = |name: Option<Hostname>| {
        let changes = world.hosts.history();
        let changes = changes.filter(|it| it.is_about_failover(name.as_ref(), &world.hosts));
        changes.map(|it| it.revision.get()).collect::<Vec<_>>()
    };
    assert_eq!(timeline(None), [1, 2, 4, 5]);
    assert_eq!(timeline(Some(name(DB))), [1, 4]);
    assert_eq!(
        world.hosts.last_moves()[&(&name(DB), None)].revision.get(),
        1
    );
}

#[test]
fn a_verdict_that_moves_hundreds_of_names_is_stored_in_small_rows() {
    let mut world = World::new();
    let label = "x".repeat(60);
    let records = (0..1000).map(|n| {
        let (ip, priority) = [(A, 1), (B, 2)][n % 2];
        format!("{ip},{label}.{label}.n{}.lan,{priority},tcp:80\n", n / 2)
    });
    let header = "ip,hostname,policy_priority,policy_check\n".to_owned();
    let text = header + &records.collect::<String>();
    world
        .admin(&import(FileFormat::Csv, &text, ConflictMode::Strict))
        .unwrap();
    world.down(A);
    let last = world.hosts.history().next_back().unwrap();
    assert_eq!(last.moves.len(), 500);
    assert!(last.bytes() > 500 * 130, "moves count towards the history");
    for row in world.hosts.rows() {
        assert!(!matches!(row, Row::Past(past) if past.moves.len() > 30));
    }
    assert_eq!(world.hosts.rows_len(), world.hosts.rows().count());
    world.assert_restorable();
}

#[test]
fn earlier_states_have_their_policies_and_no_verdicts() {
    let mut world = pair(Mode::Failback);
    let judged = world.down(A).revision;
    let id = snapshot(&mut world);
    assert_eq!(resolve(&world.hosts.as_of(judged).unwrap(), DB, ""), A);
    assert_eq!(resolve(&world.hosts.as_of_snapshot(id).unwrap(), DB, ""), A);
    world.run(&end(DB, "")).unwrap();
    let earlier = world.hosts.as_of(Revision::new(1)).unwrap();
    assert_eq!(
        (earlier.len(), resolve(&earlier, DB, "")),
        (2, A.to_owned())
    );
}

#[test]
fn a_rollback_restores_policies_and_never_verdicts() {
    let mut world = pair(Mode::Failback);
    let before = [A, B].map(|ip| world.db_at(ip).fields.clone());
    let to = snapshot(&mut world);
    world.run(&drain(B)).unwrap();
    world.down(A);
    world.run(&Command::RollBack { to }).unwrap();
    world.assert_db(B, Why::Failover);

    world.run(&end(DB, "")).unwrap();
    assert_eq!(
        reason(world.run(&Command::RollBack { to })),
        "PERMISSION_DENIED"
    );
    world.admin(&Command::RollBack { to }).unwrap();
    assert_eq!([A, B].map(|ip| world.db_at(ip).fields.clone()), before);
    world.assert_db(A, Why::FirstChoice);
    world.assert_restorable();
}

#[test]
fn a_session_survives_verdicts_and_merges_with_a_drain() {
    let mut world = World::new();
    world
        .admin(&set(DB, "", &[A, B, C], "tcp:80", Mode::Failback))
        .unwrap();
    let by: Actor = "admin:root".parse().unwrap();
    let mut sessions = Sessions::new(1, Duration::from_secs(900));
    let began = Timestamp::from_millis(world.clock);
    let token = sessions
        .start(
            &world.hosts,
            &by,
            &"s1".parse().unwrap(),
            began,
            7,
            Duration::ZERO,
        )
        .unwrap();
    let mut session = sessions
        .session(&token, &by, Duration::ZERO)
        .unwrap()
        .clone();
    let patch = HostPatch {
        site: Some(site("berlin")),
        ..HostPatch::default()
    };
    let command = update(world.db_at(C).id, patch);
    session
        .stage(&command, world.stamp_of("admin:root", &command))
        .unwrap();
    let finished = |world: &mut World, by, rebase| {
        let stamp = world.stamp_of(by, &Command::Withdraw);
        finish(
            &world.hosts,
            Ok(&session),
            rebase,
            stamp,
            &Retention::default(),
        )
    };
    world.judge(&[(A, false), (C, false)]);
    assert!(finished(&mut world, "admin:root", false).is_ok());
    let refused = finished(&mut world, "editor:alice", false).unwrap_err();
    assert_eq!(refused.reason(), "PERMISSION_DENIED");

    world.run(&drain(C)).unwrap();
    assert!(finished(&mut world, "admin:root", false).is_err());
    let Ok(Decision::Commit(change)) = finished(&mut world, "admin:root", true) else {
        panic!("not a change");
    };
    world.apply(&change).unwrap();
    let host = world.db_at(C);
    assert_eq!(host.site(), site("berlin").as_ref());
    assert!(host.failover().unwrap().drained);
}
