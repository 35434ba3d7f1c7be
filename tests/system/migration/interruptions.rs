//! Faults at each step of `migrate`. Every step ends or begins with the rename of a file, at which strace injects the fault.

use super::{ANSWERS, EXPECTED, MIGRATE, STATE, UNDO, assert_as_before, assert_migrated, home};
use crate::support::namespaces::Machine;
use std::thread;
use test_support::needs;

/// The command with a fault at the renames that `when` selects.
fn with_fault(command: &str, fault: &str, when: &str) -> String {
    needs::programs(&["strace"]);
    format!(
        "strace -o /tmp/trace -e trace=/^rename -e inject=/^rename:{fault}:when={when} {command}"
    )
}

/// Runs the command with a fault from the rename `step` on. Returns whether the command has that many.
fn is_hit(machine: &Machine, command: &str, fault: &str, step: usize, lasts: bool) -> bool {
    let when = if lasts {
        format!("{step}+")
    } else {
        step.to_string()
    };
    let printed = machine.run(&format!(
        "{} -f table 2>&1 || true",
        with_fault(command, fault, &when)
    ));
    eprintln!("{fault} at step {step}: {printed}");
    let trace = machine.run("cat /tmp/trace");
    trace
        .lines()
        .filter(|line| line.starts_with("rename"))
        .count()
        >= step
}

fn survives_at_each_step(fault: &str, lasts: bool) {
    survives_at_multiples_of(1, fault, lasts);
}

/// Devices keep their answers after the fault, and the next run completes or undoes the migration.
fn survives_at_multiples_of(stride: usize, fault: &str, lasts: bool) {
    let machine = home();
    let before = machine.run(STATE);
    let mut step = stride;
    while is_hit(&machine, MIGRATE, fault, step, lasts) {
        assert_eq!(machine.run(ANSWERS), EXPECTED);
        // Ctrl-C rolls back by itself.
        if machine.run(STATE) != before {
            machine.run(MIGRATE);
            assert_migrated(&machine);
        }
        machine.run(UNDO);
        assert_as_before(&machine, &before);
        step += stride;
    }
    assert!(step > 10, "only {step} steps");
    assert_migrated(&machine);
}

#[test]
fn a_kill_at_every_third_step_loses_nothing() {
    survives_at_multiples_of(3, "signal=KILL", false);
}

#[test]
fn a_kill_at_any_step_loses_nothing() {
    survives_at_each_step("signal=KILL", false);
}

#[test]
fn ctrl_c_at_any_step_loses_nothing() {
    survives_at_each_step("signal=INT", false);
}

#[test]
fn a_full_disk_at_any_step_loses_nothing() {
    survives_at_each_step("error=ENOSPC", true);
}

#[test]
fn a_killed_undo_is_completed() {
    let machine = home();
    let before = machine.run(STATE);
    for step in 1.. {
        machine.run(MIGRATE);
        let was_killed = is_hit(&machine, UNDO, "signal=KILL", step, false);
        assert_eq!(machine.run(ANSWERS), EXPECTED);
        machine.run(UNDO);
        assert_as_before(&machine, &before);
        if !was_killed {
            assert!(step > 4, "only {step} steps");
            break;
        }
    }
}

/// Before the import, the connection, the edits and the restart. Each machine mostly waits for timeouts,
/// so they run at the same time.
#[test]
fn a_lost_quorum_loses_nothing() {
    thread::scope(|scope| {
        for step in [2, 3, 9, 12] {
            scope.spawn(move || lose_quorum_at(step));
        }
    });
}

fn lose_quorum_at(step: usize) {
    let machine = home();
    for (name, address) in [("cellar", "127.0.0.2:50052"), ("garage", "127.0.0.3:50053")] {
        let invitation = machine.json("router-hosts cluster invite");
        machine.run(&format!(
            "cd /run/disk; router-hosts cluster join {} --name {name} --address {address} --dir {name} --no-service
            setsid router-hosts serve --config {name}/node.toml >{name}.log 2>&1 </dev/null & echo $! >/tmp/{name}",
            invitation["token"]
        ));
    }
    // The third one is the leader.
    machine.until("[ $(router-hosts cluster status | grep -o '\"voter\"' | wc -l) = 2 ]");
    let before = machine.run(STATE);
    let migrate = with_fault(
        "sh -c 'echo $$ >/tmp/migrate; exec router-hosts migrate --yes'",
        "signal=STOP",
        &step.to_string(),
    );
    machine.run(&format!("{migrate} >/tmp/printed 2>&1 </dev/null &"));
    machine.until("grep 'stopped by SIGSTOP' /tmp/trace");
    machine.run("kill -STOP $(cat /tmp/cellar /tmp/garage); kill -CONT $(cat /tmp/migrate)");
    machine.run("timeout 180 tail --pid $(cat /tmp/migrate) -f /dev/null");
    eprintln!("step {step}: {}", machine.run("cat /tmp/printed"));
    assert_eq!(machine.run(ANSWERS), EXPECTED);

    machine.run("kill -CONT $(cat /tmp/cellar /tmp/garage)");
    machine.until("router-hosts host list");
    machine.run(UNDO);
    assert_as_before(&machine, &before);
}
