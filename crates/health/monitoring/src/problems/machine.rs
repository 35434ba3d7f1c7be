//! The problems of a node's machine: its services, its memory, its disk, and the faults that the node reports itself.

use cluster::stalled_disk::STALLED_AFTER;
use diagnosis::wire;
use findings::faults::machine::{LowSpace, MachineFault};
use findings::faults::settings::SettingFault;
use findings::{Finding, NodeFault, Subject};
use proto::cluster::NodeStatus;
use std::time::Duration;

/// What a node that answers reports about itself.
pub(super) fn reported(node: &NodeStatus) -> impl Iterator<Item = Finding> {
    wire::node_faults(node)
        .map(|fault| Subject::node(&node.name).has(MachineFault::Reported(fault)))
}

/// Whether `node` reports a fault that can keep it from following the leader. A file that is ahead only waits for that.
pub(super) fn has_own_fault(node: &NodeStatus) -> bool {
    let mut faults = wire::node_faults(node);
    let only_waits = matches!(
        (faults.next(), faults.next()),
        (Some(NodeFault::FileAhead { .. }), None)
    );
    !node.problem.is_empty() && !only_waits
}

/// Replaces the findings that follow from the stopped root service of `node` by one finding with one remedy.
pub(super) fn blame_root_service(node: &NodeStatus, all: &mut Vec<Finding>) {
    if !node.services.iter().any(|report| report.lacks_root_service) {
        return;
    }
    let subject = Subject::node(&node.name);
    all.retain(|other| other.subject != subject || !other.describe().code.may_be_of_root_service());
    all.push(subject.has(MachineFault::RootServiceStopped(wire::machine(node))));
}

pub(super) fn services(node: &NodeStatus) -> Vec<Finding> {
    let machine = wire::machine(node);
    // A node with its own directory has no services.
    let (Some(services), true) = (&node.services, machine.directory.is_empty()) else {
        return Vec::new();
    };
    let mut all = Vec::new();
    for unit in &services.disabled {
        all.push(
            Subject::node(&node.name).has(MachineFault::ServiceDisabled {
                unit: unit.clone(),
                makes_backups: unit == "cron" || unit.contains("backup"),
                machine: machine.clone(),
            }),
        );
    }
    if !services.missing_directory.is_empty() {
        let path = services.missing_directory.clone();
        all.push(Subject::node(&node.name).has(SettingFault::BackupDirectoryMissing { path }));
    }
    all
}

pub(super) fn full_memory(node: &NodeStatus) -> Option<Finding> {
    let memory = node
        .memory
        .filter(|it| it.limit_bytes > 0 && !it.suspended)?;
    let hosts_to_delete = hosts::memory::hosts_to_delete(memory.needed_bytes, memory.limit_bytes)?;
    Some(Subject::node(&node.name).has(MachineFault::MemoryFull { hosts_to_delete }))
}

pub(super) fn slow_disk(node: &NodeStatus) -> Option<Finding> {
    let flush_ms = node.flush_ms.filter(|ms| *ms >= SLOW_FLUSH_MS)?;
    let is_stalled = Duration::from_millis(flush_ms.into()) >= STALLED_AFTER;
    Some(Subject::node(&node.name).has(MachineFault::SlowDisk {
        flush_ms,
        is_stalled,
    }))
}

pub(super) fn full_disk(node: &NodeStatus) -> Option<Finding> {
    Some(Subject::node(&node.name).has(MachineFault::DiskFull(low_space(node)?)))
}

/// The lack of disk space in the report of a node.
pub(crate) fn low_space(node: &NodeStatus) -> Option<LowSpace> {
    let proto::cluster::LowSpace {
        path,
        free_bytes,
        lacks_inodes,
    } = node.low_space.clone()?;
    Some(LowSpace {
        path,
        free_bytes,
        lacks_inodes,
    })
}

/// From this duration on, flushes are a problem: some machines always need more than 100 ms.
const SLOW_FLUSH_MS: u32 = 500;
