//! The rules of format 14: a sticky pool outlives its hosts.

use hosts::limits::EMPTY_STICKY_POOLS_MAX;
use hosts::{Revision, SnapshotId};
use hosts_formats::Export;
use proptest::prelude::*;

use super::past::snapshot;
use super::*;

/// `db.lan` has moved from [`A`] to the second of `pools`, and [`A`] is up again. The snapshot has no host.
fn moved(format: u32, pools: &[&str]) -> (World, SnapshotId) {
    let mut world = World::new();
    world.raise(format, &Command::Withdraw);
    let empty = snapshot(&mut world);
    world.admin(&stay(pools)).unwrap();
    world.down(A);
    world.up(A);
    (world, empty)
}

fn stay(pools: &[&str]) -> Command {
    set(DB, "", pools, "tcp:5432", Mode::STAY)
}

fn undo(revision: Revision) -> Command {
    let partial = false;
    Command::Undo { revision, partial }
}

impl World {
    /// Runs a command. Returns its undo, and its warnings without their remedies.
    fn warned(&mut self, command: &Command) -> (Command, String) {
        let before = self.hosts.clone();
        let revision = self.admin(command).unwrap().revision;
        self.assert_restorable();
        let found = warnings(&before, &self.hosts);
        let facts = found.iter().map(|it| it.split(": ").next().unwrap());
        (undo(revision), facts.collect::<Vec<_>>().join("; "))
    }

    fn delete_db(&mut self, ip: &str) -> Command {
        self.warned(&delete(self.db_at(ip).id)).0
    }
}

const UNKNOWN: &str = "db.lan has --stay, and the cluster does not know where it stayed last";

#[test]
fn the_undo_of_a_rollback_finds_the_sticky_pool_from_format_14_on_and_warns_before() {
    for (format, answer, warning) in [(14, B, ""), (13, A, UNKNOWN)] {
        let (mut world, to) = moved(format, &[A, B]);
        let (back, _) = world.warned(&Command::RollBack { to });
        assert_eq!(
            world.hosts.sticky_pools().count(),
            usize::from(format == 14)
        );
        assert_eq!(world.warned(&back).1, warning);
        assert_eq!(world.db().0, answer);
    }
}

#[test]
fn the_deletion_of_the_standby_warns_and_its_undo_moves_the_name_there_again() {
    for (format, answer) in [(14, B), (13, A)] {
        let (mut world, _) = moved(format, &[A, B]);
        let (back, warning) = world.warned(&delete(world.db_at(B).id));
        assert_eq!(
            warning,
            "db.lan moves from 10.0.0.8 to 10.0.0.7, although it was set with --stay"
        );
        world.warned(&back);
        assert_eq!(world.db().0, answer);
    }
}

#[test]
fn a_restored_host_does_not_get_a_name_that_has_moved_on_or_would_move_back() {
    let (mut world, _) = moved(14, &[A, B, C]);
    let back = world.delete_db(B);
    let mut returned = world.clone();
    world.down(A);
    world.up(A);
    world.warned(&back);
    world.assert_db(C, Why::Stayed);

    returned.run(&fail_back(DB)).unwrap();
    returned.warned(&back);
    returned.assert_db(A, Why::FirstChoice);
    let back = returned.delete_db(A);
    returned.warned(&back);
    returned.assert_db(B, Why::Stayed);
}

#[test]
fn a_return_cannot_be_undone_and_is_not_in_the_way_of_an_earlier_change() {
    let (mut world, _) = moved(14, &[A, B]);
    let other_check = set(DB, "", &[A, B], "tcp:5433", Mode::STAY);
    let edited = world.admin(&other_check).unwrap().revision;
    let returned = world.admin(&fail_back(DB)).unwrap().revision;
    assert!(!world.hosts.change_at(returned).unwrap().is_undoable());
    assert_eq!(reason(world.admin(&undo(returned))), "NOT_UNDOABLE");
    assert!(world.hosts.change_at(edited).unwrap().is_undoable());
    world.admin(&undo(edited)).unwrap();
}

#[test]
fn an_undo_resumes_the_stay_and_a_new_command_begins_at_the_first_choice() {
    for ending in [
        end(DB, ""),
        set(DB, "", &[A, B], "tcp:5432", Mode::Failback),
    ] {
        let (mut world, _) = moved(14, &[A, B]);
        let (back, _) = world.warned(&ending);
        let mut again = world.clone();
        world.warned(&back);
        world.assert_db(B, Why::Stayed);
        again.admin(&stay(&[A, B])).unwrap();
        again.assert_db(A, Why::FirstChoice);
    }
}

#[test]
fn an_import_creates_other_hosts_and_warns_that_their_sticky_pool_is_unknown() {
    let (mut world, to) = moved(14, &[A, B]);
    let file = Export::new(world.hosts.clone(), FileFormat::Json).flatten();
    let file = String::from_utf8(file.collect()).unwrap();
    let command = import(FileFormat::Json, &file, ConflictMode::Exact);
    world.warned(&Command::RollBack { to });
    assert_eq!(world.warned(&command).1, UNKNOWN);
    assert_eq!(upgraded().warned(&command).1, UNKNOWN);
}

#[test]
fn the_oldest_sticky_pool_without_hosts_goes_at_the_limit() {
    let (mut world, to) = moved(14, &[A, B]);
    let (back, _) = world.warned(&Command::RollBack { to });
    let mut lose = |names: std::ops::Range<usize>| {
        let rows = names.map(|n| format!("10.0.0.7,n{n}.lan,1,stay\n"));
        let header = "ip,hostname,policy_priority,policy_mode\n".to_owned();
        let file = rows.fold(header, |file, row| file + &row);
        let command = import(FileFormat::Csv, &file, ConflictMode::Replace);
        world.admin(&command).unwrap();
        world.admin(&Command::RollBack { to }).unwrap();
        assert_eq!(world.hosts.sticky_pools().count(), EMPTY_STICKY_POOLS_MAX);
        world.clone().warned(&back).1
    };
    assert_eq!(lose(1..EMPTY_STICKY_POOLS_MAX), "");
    assert_eq!(lose(0..1), UNKNOWN);
}

proptest! {
    #![proptest_config(test_support::cases(32))]

    #[test]
    fn deletions_and_their_undos_in_any_order_leave_the_name_on_its_last_pool(
        deleted in Just(vec![A, B, C]).prop_shuffle(),
        restored in Just(vec![0_usize, 1, 2]).prop_shuffle(),
        count in 1..=3_usize,
    ) {
        let (mut world, _) = moved(14, &[A, B, C]);
        world.judge(&[(A, false), (B, false)]);
        world.judge(&[(A, true), (B, true)]);
        let undos: Vec<_> = deleted[..count].iter().map(|ip| world.delete_db(ip)).collect();
        for back in restored.into_iter().filter_map(|index| undos.get(index)) {
            world.warned(back);
        }
        world.assert_db(C, Why::Stayed);
    }
}
