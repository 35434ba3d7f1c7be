//! Verdicts, and how they move names.

use super::*;

#[test]
fn a_name_moves_to_the_standby_and_back() {
    let mut world = pair(Mode::Failback);
    let hosts_before: Vec<_> = world.hosts.hosts().cloned().collect();
    let answer = world.down(A);
    assert_eq!(answer.outcome, Outcome::Judged(1));
    assert_eq!(answer.outcome.action(), "judge");
    world.assert_db(B, Why::Failover);
    assert_eq!(
        world.hosts.rendered(&RenderOptions::default()),
        answer.revision
    );
    world.up(A);
    world.assert_db(A, Why::FirstChoice);
    assert!(
        world.hosts.hosts().eq(&hosts_before),
        "versions have changed"
    );
}

#[test]
fn a_pool_is_answered_without_its_dead_addresses() {
    let mut world = World::new();
    let pools = ["10.0.0.7,10.0.0.8,fd00::7", C];
    world
        .admin(&set(DB, "", &pools, "tcp:80", Mode::Failback))
        .unwrap();
    world.assert_db("10.0.0.7,10.0.0.8,fd00::7", Why::FirstChoice);
    world.down(A);
    world.assert_db("10.0.0.8,fd00::7", Why::FirstChoice);
    world.judge(&[(B, false), ("fd00::7", false)]);
    world.assert_db(C, Why::Failover);
}

#[test]
fn a_name_that_stays_returns_only_on_request() {
    let mut world = pair(Mode::STAY);
    world.down(A);
    world.up(A);
    world.assert_db(B, Why::Stayed);
    for probe in ["tcp:5432", "http:8008/"] {
        world
            .admin(&set(DB, "", &[A, B], probe, Mode::STAY))
            .unwrap();
        world.assert_db(B, Why::Stayed);
    }
    world.run(&fail_back(DB)).unwrap();
    world.assert_db(A, Why::FirstChoice);
    world.run(&drain(A)).unwrap();
    world.run(&resume(A)).unwrap();
    world.assert_db(B, Why::Stayed);
}

#[test]
fn a_name_that_stays_does_not_return_to_a_host_that_is_enabled_again() {
    for by_set in [false, true] {
        let mut world = pair(Mode::STAY);
        let id = world.db_at(A).id;
        let switch = |enabled| {
            let patch = HostPatch {
                enabled: Some(enabled),
                ..Default::default()
            };
            Command::UpdateHost {
                id,
                patch,
                expected: None,
            }
        };
        world.admin(&switch(false)).unwrap();
        let enable = match by_set {
            true => set(DB, "", &[A, B], "tcp:5432", Mode::STAY),
            false => switch(true),
        };
        world.admin(&enable).unwrap();
        world.assert_db(B, Why::Stayed);
    }
}

#[test]
fn the_last_answer_stays_when_all_addresses_die() {
    let together: &[&[&str]] = &[&[A, B]];
    for (falls, last) in [(together, A), (&[&[A], &[B]], B), (&[&[B], &[A]], A)] {
        let mut world = pair(Mode::Failback);
        for addresses in falls {
            let verdicts: Vec<_> = addresses.iter().map(|ip| (*ip, false)).collect();
            // A clock that stands still, or was set back, must not make the falls simultaneous.
            world.clock = 0;
            world.judge(&verdicts);
        }
        world.assert_db(last, Why::AllDown);
    }
    let mut world = pair(Mode::STAY);
    world.down(A);
    world.up(A);
    world.judge(&[(A, false), (B, false)]);
    world.assert_db(B, Why::AllDown);
    let target = world.db_at(A).target().unwrap();
    let recovered = world.hosts.select_assuming_up(&name(DB), None, &target);
    assert_eq!(recovered.addresses(), [address(A)]);
}

#[test]
fn the_verdict_of_an_edited_check_is_rejected() {
    let mut world = pair(Mode::Failback);
    let verdict = world.verdicts(&[(A, false)]);
    let Ok(Decision::Commit(in_flight)) = world.decide_as("node:1", &verdict) else {
        panic!("not a change");
    };
    world
        .admin(&set(DB, "", &[A, B], "tcp:5433", Mode::Failback))
        .unwrap();
    assert_eq!(reason(world.apply(&in_flight)), "MOVED");
    let again = world.decide_as("node:1", &verdict);
    assert!(matches!(again, Ok(Decision::Unchanged(_))), "{again:?}");
    world.assert_db(A, Why::FirstChoice);
}

#[test]
fn a_verdict_that_another_has_overtaken_is_rejected() {
    let mut world = pair(Mode::Failback);
    let verdict = world.verdicts(&[(A, false)]);
    let Ok(Decision::Commit(in_flight)) = world.decide_as("node:1", &verdict) else {
        panic!("not a change");
    };
    world.down(A);
    world.up(A);
    assert_eq!(reason(world.apply(&in_flight)), "MOVED");
}

#[test]
fn only_changed_verdicts_of_nodes_enter_the_log() {
    let mut world = pair(Mode::Failback);
    let verdicts = world.verdicts(&[(A, false), (B, true)]);
    assert_eq!(reason(world.admin(&verdicts)), "PERMISSION_DENIED");
    let first = world.run_as("node:1", &verdicts).unwrap();
    assert_eq!(first.outcome, Outcome::Judged(1));
    let second = world.run_as("node:1", &verdicts).unwrap();
    assert_eq!(
        (second.outcome, second.revision),
        (Outcome::Judged(0), first.revision)
    );
}

#[test]
fn another_interval_keeps_the_verdict() {
    let mut world = pair(Mode::Failback);
    world.down(A);
    let faster = Some(check("tcp:5432", 200));
    world
        .admin(&set_with(DB, "", &[A, B], faster, Mode::Failback))
        .unwrap();
    world.assert_db(B, Why::Failover);
}

#[test]
fn names_share_a_tcp_target_until_its_last_host_is_gone() {
    let mut world = pair(Mode::Failback);
    world.down(A);
    let faster = Some(check("tcp:5432", 200));
    world
        .admin(&set_with("pg.lan", "", &[A, B], faster, Mode::Failback))
        .unwrap();
    assert_eq!(resolve(&world.hosts, "pg.lan", ""), B);
    let targets = world.hosts.targets();
    let intervals: Vec<_> = targets.values().map(|it| it.timing.interval_ms()).collect();
    assert_eq!(intervals, [200, 200]);

    world.run(&end("pg.lan", "")).unwrap();
    let key = world.db_at(A).target().unwrap().key();
    assert!(world.hosts.row(RowKey::Verdict(key)).is_some());
    let change = world.change(&delete(world.db_at(A).id));
    assert!(
        world
            .apply(&change)
            .unwrap()
            .rows
            .contains(&RowKey::Verdict(key))
    );
    assert_eq!(world.hosts.row(RowKey::Verdict(key)), None);

    for hostname in ["a.lan", "b.lan"] {
        world
            .admin(&set(hostname, "", &[C], "http:80/", Mode::Failback))
            .unwrap();
    }
    assert_eq!(world.hosts.targets().len(), 3, "HTTP sends the name");
}

#[test]
fn falls_are_counted_until_the_target_was_up_for_an_hour() {
    let mut world = pair(Mode::Failback);
    let mut falls = Vec::new();
    for minutes_up in [0, 0, 59, 60, 1] {
        world.clock += minutes_up * 60_000;
        world.down(A);
        falls.extend(world.hosts.verdicts().map(|verdict| verdict.falls));
        world.up(A);
    }
    assert_eq!(falls, [1, 2, 3, 1, 2]);
}

#[test]
fn verdicts_are_part_of_the_digest_and_need_their_target() {
    let mut world = pair(Mode::Failback);
    let before = world.hosts.clone();
    world.down(A);
    world.assert_restorable();
    assert!(!world.hosts.same_failover(&before));
    let restore = |keep: &dyn Fn(&Row) -> bool| {
        Projection::restore(world.hosts.position(), world.hosts.rows().filter(keep))
    };
    let without_verdict = restore(&|row| !matches!(row, Row::Verdict(_)));
    assert_ne!(without_verdict.unwrap().digest(), world.hosts.digest());
    let without_hosts = restore(&|row| !matches!(row, Row::Host(_)));
    assert!(matches!(without_hosts, Err(RestoreError::Verdict { .. })));

    let before = world.hosts.clone();
    world.add("10.0.0.1 router.lan");
    assert!(world.hosts.same_failover(&before));
}
