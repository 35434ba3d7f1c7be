//! The problems of a node's machine: its memory, its disk, and the faults that the node reports in its own words.

use super::{AlarmKind, Cause, Problem, Remedy, Reporter, files};
use cluster::members::is_suspended;
use cluster::stalled_disk::STALLED_AFTER;
use hosts::shell::word;
use proto::cluster::NodeStatus;
use std::time::Duration;

/// What a node that answers reports about itself, except for a wrong clock and lost files, which are problems of their own.
pub(super) fn fault(status: &NodeStatus) -> Option<Problem<'_>> {
    let (node, cause) = (&*status.name, &*status.problem);
    let sentence = || format!("{node}: {cause}");
    let look = Remedy::by_hand(format!("look at the log of {node}"));
    if is_suspended(status) {
        // The leader reports it, because a suspended node runs no hooks.
        return Some(
            Cause::Suspended
                .degrades(sentence(), look)
                .divided("; ")
                .raises(
                    (AlarmKind::FileLate, node, Reporter::Leader),
                    format!("{node} no longer writes its hosts file: {cause}."),
                    files::is_complete(node),
                ),
        );
    }
    let is_new =
        !cause.is_empty() && cause != status.clock_problem && cause != status.start_problem;
    // The node ends its text with the remedy.
    let joint = ["; ", ": "]
        .into_iter()
        .find(|it| cause.contains(it))
        .unwrap_or("; ");
    (status.reachable && is_new).then(|| Cause::NodeFault.degrades(sentence(), look).divided(joint))
}

/// Only remarks: DNS works until the next boot, and a backup that fails has its own problem.
pub(super) fn services(status: &NodeStatus) -> Vec<Problem<'_>> {
    let is_system = status.shell.iter().all(|it| it.directory.is_empty());
    let (node, Some(services), true) = (&status.name, &status.services, is_system) else {
        return Vec::new();
    };
    let has_sudo = status.shell.as_ref().is_some_and(|it| it.has_sudo);
    let sudo = if has_sudo { "sudo " } else { "" };
    let has_procd = status.shell.as_ref().is_some_and(|it| it.has_procd);
    let disabled = services.disabled.iter().map(|unit| {
        let (name, makes_backups) = (word(unit), unit == "cron" || unit.contains("backup"));
        let script = format!("{sudo}/etc/init.d/{name}");
        let remedy = Remedy::Run {
            on: node.clone(),
            command: match (has_procd, makes_backups) {
                (true, true) => format!("{script} enable && {script} start"),
                (true, false) => format!("{script} enable"),
                (false, _) => format!("{sudo}systemctl enable --now {name}"),
            },
            note: String::new(),
        };
        let fact = match makes_backups {
            true => format!("{unit} is stopped or disabled, so {node} may make no backups"),
            false => format!("{unit} does not start when {node} boots"),
        };
        Cause::ServiceDisabled.remarks(fact, remedy)
    });
    let directory = Some(&services.missing_directory).filter(|it| !it.is_empty());
    let missing = directory.map(|path| {
        let fact = format!("{node} lacks {path}, the directory for its backups");
        Cause::BackupMissing.remarks(fact, Remedy::by_hand("mount or create it"))
    });
    disabled.chain(missing).map(|it| it.advised(": ")).collect()
}

/// A node has no memory for new hosts, so the leader refuses them.
pub(super) fn full_memory(status: &NodeStatus) -> Option<Problem<'_>> {
    let (node, memory) = (&status.name, status.memory);
    let memory = memory.filter(|it| it.limit_bytes > 0 && !it.suspended)?;
    let hosts = hosts::memory::hosts_to_delete(memory.needed_bytes, memory.limit_bytes)?;
    let fact = format!("{node} has no memory for new hosts and records");
    let remedy = format!(
        "delete {}, or give it more memory",
        hosts::counted(hosts, "host")
    );
    Some(
        Cause::MemoryFull
            .degrades(fact, Remedy::ByHand(remedy))
            .advised(": "),
    )
}

/// Only a remark: changes succeed on slow disks, and some machines have no other disk.
pub(super) fn slow_disk(status: &NodeStatus) -> Option<Problem<'_>> {
    let node = &*status.name;
    let flush_ms = status.flush_ms.filter(|ms| *ms >= SLOW_FLUSH_MS)?;
    let remedy = "check it for errors, or replace it";
    let problem = match Duration::from_millis(flush_ms.into()) < STALLED_AFTER {
        true => Cause::SlowDisk.remarks(
            format!("the disk of {node} needs {flush_ms} ms per flush, which can delay changes"),
            Remedy::by_hand(remedy),
        ),
        // The node reports a stalled disk as its fault.
        false => Cause::SlowDisk.hidden(),
    };
    Some(problem.raises(
        (AlarmKind::SlowDisk, node, Reporter::Node),
        format!(
            "The disk of {node} needs {flush_ms} ms per flush, and changes wait for it: {remedy}."
        ),
        format!("The disk of {node} is faster again."),
    ))
}

/// From this duration on, flushes are a problem: some machines always need more than 100 ms.
const SLOW_FLUSH_MS: u32 = 500;
