//! Drains of several addresses, and of host names.

use hosts::failover::Machine;

use super::*;

const A6: &str = "fd00::7";

fn machines(words: &str) -> Vec<Machine> {
    words.split(' ').map(|it| it.parse().unwrap()).collect()
}

fn drain_all(words: &str) -> Command {
    Command::Failover(FailoverCommand::drain(machines(words)))
}

/// `db.lan` on two machines with both families. The first has the name `db1.lan`.
fn dual_stack(pools: &[&str]) -> World {
    let mut world = upgraded();
    world.add("10.0.0.7 db1.lan");
    world.add("fd00::7 db1.lan");
    world
        .admin(&set(DB, "", pools, "tcp:80", Mode::Failback))
        .unwrap();
    world
}

#[test]
fn several_addresses_or_a_host_name_are_drained_and_resumed_in_one_change() {
    for words in ["10.0.0.7 fd00::7", "db1.lan", "db1.lan 10.0.0.7"] {
        let mut world = dual_stack(&["10.0.0.7,fd00::7", "10.0.0.8,fd00::8"]);
        world.run(&drain_all(words)).unwrap();
        world.assert_db("10.0.0.8,fd00::8", Why::Drained);
        assert_eq!(world.db_at(A).version, world.db_at(A6).version);
        assert_eq!(
            world.hosts.undrained_families(&machines(words), None),
            [""; 0]
        );
        world
            .run(&Command::Failover(FailoverCommand::resume(machines(words))))
            .unwrap();
        world.assert_db("10.0.0.7,fd00::7", Why::FirstChoice);
    }
}

#[test]
fn a_drain_is_rejected_as_a_whole() {
    let mut world = dual_stack(&["10.0.0.7,fd00::7", B]);
    world.add("10.0.0.20 tv.lan");
    for (words, expected) in [
        ("db1.lan 10.0.0.8", "LAST_ADDRESS"),
        (DB, "LAST_ADDRESS"),
        ("db1.lan 10.0.0.20", "NO_FAILOVER"),
        ("10.0.0.7 tv.lan", "NO_FAILOVER"),
        ("db9.lan", "NO_FAILOVER"),
    ] {
        assert_eq!(reason(world.run(&drain_all(words))), expected, "{words}");
    }
    for mistyped in ["10.0.0.777", "10.0.0.7:80", "10.0.0.0/8", "", "db 1"] {
        assert!(mistyped.parse::<Machine>().is_err(), "{mistyped}");
    }
}

#[test]
fn a_drain_of_one_family_names_the_other() {
    for (pools, drained, start) in [
        (
            &["10.0.0.7,fd00::7", B][..],
            A,
            "fd00::7 is still answered for db.lan",
        ),
        (&[B, A, A6], A6, "10.0.0.7 is still a standby of db.lan"),
        (
            &["10.0.0.8,fd00::8", A],
            B,
            "fd00::8 is still answered for db.lan",
        ),
    ] {
        let mut world = dual_stack(pools);
        world.run(&drain(drained)).unwrap();
        let found = world.hosts.undrained_families(&machines(drained), None);
        assert!(
            matches!(&found[..], [one] if one.starts_with(start)),
            "{found:?}"
        );
    }
    let mut world = dual_stack(&["10.0.0.7,fd00::7,10.0.0.8,fd00::8"]);
    world.run(&drain_all("db1.lan")).unwrap();
    assert_eq!(
        world.hosts.undrained_families(&machines("db1.lan"), None),
        [""; 0]
    );
}

#[test]
fn a_drain_of_one_name_leaves_the_other_names_of_its_address() {
    let mut world = pair(Mode::Elected);
    world.down(B);
    world
        .admin(&set("www.lan", "", &[A, B], "tcp:80", Mode::Failback))
        .unwrap();
    let only = |command: FailoverCommand, hostname| {
        Command::Failover(command.limited_to(Some(name(hostname))))
    };
    let drain_of = |words, hostname| only(FailoverCommand::drain(machines(words)), hostname);
    assert_eq!(reason(world.run(&drain(A))), "LAST_ADDRESS");
    assert_eq!(reason(world.run(&drain_of(A, DB))), "LAST_ADDRESS");
    assert_eq!(reason(world.run(&drain_of(A, "tv.lan"))), "NO_FAILOVER");
    let unlisted = world.run(&drain_of(C, DB)).unwrap_err().to_string();
    assert!(
        unlisted.contains("10.0.0.9 is not among the addresses of db.lan"),
        "{unlisted}"
    );

    world.run(&drain_of(A, "www.lan")).unwrap();
    world
        .admin(&set("new.lan", "", &[A, B], "", Mode::Failback))
        .unwrap();
    let answers = |world: &World| {
        ["www.lan", DB, "new.lan"].map(|hostname| resolve(&world.hosts, hostname, ""))
    };
    assert_eq!(answers(&world), [B, A, A]);
    world
        .run(&only(FailoverCommand::resume(machines(A)), "www.lan"))
        .unwrap();
    assert_eq!(answers(&world), [A, A, A]);
}

#[test]
fn from_format_18_on_a_drained_address_collects_no_falls_and_a_resume_ends_its_wait() {
    for (format, while_drained, after_resume) in [(17, 3, 3), (18, 1, 0)] {
        let mut world = pair(Mode::Failback);
        world.raise(format, &Command::Withdraw);
        let falls = |world: &World| {
            world
                .hosts
                .verdict(&world.db_at(A).target().unwrap())
                .unwrap()
                .falls
        };
        world.down(A);
        world.run(&drain(A)).unwrap();
        for _ in 0..2 {
            world.up(A);
            world.down(A);
        }
        assert_eq!(falls(&world), while_drained);
        world.run(&resume(A)).unwrap();
        assert_eq!(falls(&world), after_resume);
        world.assert_db(B, Why::Failover);
        world.assert_restorable();
    }
}
