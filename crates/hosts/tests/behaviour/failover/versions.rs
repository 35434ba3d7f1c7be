//! Commands about one list: with its version, only to create it, and its return.

use hosts::failover::{ExpectedList, ListVersion};

use super::*;

const D: &str = "10.0.0.10";

fn version(world: &World, in_site: &str) -> ListVersion {
    world.hosts.list_version(&name(DB), site(in_site).as_ref())
}

fn only_if(expected: ExpectedList, command: Command) -> Command {
    let Command::Failover(command) = command else {
        panic!("not a failover command");
    };
    Command::FailoverIf {
        command,
        sites: Vec::new(),
        expected,
    }
}

fn return_list(in_site: &str) -> Command {
    Command::Failover(FailoverCommand::ReturnList {
        name: name(DB),
        site: site(in_site),
    })
}

#[test]
fn the_version_changes_with_the_settings_and_not_with_the_answer() {
    let mut world = pair(Mode::STAY);
    let first = version(&world, "");
    world.down(A);
    world.up(A);
    for command in [fail_back(DB), drain(A), resume(A)] {
        world.admin(&command).unwrap();
        assert_eq!(version(&world, ""), first);
    }

    for command in [
        set(DB, "", &[B, A], "tcp:5432", Mode::STAY),
        set(DB, "", &[A, B, C], "tcp:5432", Mode::STAY),
        set(DB, "", &[A, B], "tcp:22", Mode::STAY),
        set_with(DB, "", &[A, B], Some(check("tcp:5432", 500)), Mode::STAY),
        set(DB, "", &[A, B], "tcp:5432", Mode::Failback),
        end(DB, ""),
    ] {
        let mut changed = world.clone();
        changed.admin(&command).unwrap();
        assert_ne!(version(&changed, ""), first, "{command:?}");
        for late in [set(DB, "", &[A], "", Mode::Failback), end(DB, "")] {
            let late = only_if(ExpectedList::Version(first), late);
            assert_eq!(reason(changed.admin(&late)), "VERSION_MISMATCH");
        }
        world
            .clone()
            .admin(&only_if(ExpectedList::Version(first), command))
            .unwrap();
    }
}

#[test]
fn creating_a_list_replaces_nothing() {
    let mut world = pair(Mode::Failback);
    let create = |in_site, pools: &[&str]| {
        only_if(
            ExpectedList::Absent,
            set(DB, in_site, pools, "", Mode::Failback),
        )
    };
    assert_eq!(reason(world.admin(&create("", &[C]))), "FAILOVER_EXISTS");

    let of_site = in_site("10.0.0.10 db.lan", "berlin");
    world.admin(&Command::AddHost(of_site)).unwrap();
    assert_eq!(
        reason(world.admin(&create("berlin", &[C]))),
        "OTHER_ADDRESS"
    );
    world.admin(&create("berlin", &[C, D])).unwrap();
}

#[test]
fn the_return_of_one_list_leaves_the_other_sites() {
    let mut world = upgraded();
    for (in_site, pools) in [("berlin", [A, B]), ("paris", [C, D])] {
        world
            .admin(&set(DB, in_site, &pools, "tcp:5432", Mode::STAY))
            .unwrap();
    }
    world.judge(&[(A, false), (C, false)]);
    world.judge(&[(A, true), (C, true)]);
    // With a new primary that is as old as the answer, only its sticky pool keeps paris on the standby.
    let mut reordered = upgraded();
    for (in_site, pools) in [
        ("berlin", [B, A]),
        ("paris", [D, C]),
        ("berlin", [A, B]),
        ("paris", [C, D]),
    ] {
        reordered
            .admin(&set(DB, in_site, &pools, "tcp:5432", Mode::STAY))
            .unwrap();
    }

    for mut world in [world, reordered] {
        let answers =
            |world: &World| ["berlin", "paris"].map(|in_site| resolve(&world.hosts, DB, in_site));
        assert_eq!(answers(&world), [B, D]);
        world.admin(&return_list("berlin")).unwrap();
        assert_eq!(answers(&world), [A, D]);
        world.admin(&return_list("paris")).unwrap();
        assert_eq!(answers(&world), [A, C]);
        assert_eq!(reason(world.admin(&return_list(""))), "NO_FAILOVER");
    }
}

#[test]
fn a_return_is_refused_if_a_site_would_leave_the_addresses_without_a_site() {
    let mut world = upgraded();
    for (in_site, pools) in [("", &[D][..]), ("berlin", &[A, B]), ("paris", &[C])] {
        world
            .admin(&set(DB, in_site, pools, "tcp:5432", Mode::STAY))
            .unwrap();
    }
    world.down(C);
    world.up(C);
    assert_eq!(resolve(&world.hosts, DB, "paris"), D);
    assert_eq!(reason(world.admin(&return_list("berlin"))), "OTHER_SITE");
}
