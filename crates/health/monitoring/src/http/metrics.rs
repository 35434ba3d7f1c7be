//! All metrics of a node. docs/operate/monitoring.md describes them.
//!
//! The values are read where they are kept anyway; counters are where the events happen. Labels are names of nodes,
//! hooks and methods, failover names with their addresses, and the subjects of problems; never callers or other hosts.

use crate::cluster_view::changes_between;
use crate::http::Node;
use crate::http::exposition::{Page, seconds};
use crate::http::failover::write_answers;
use crate::http::status::VERSION;
use crate::routers;
use findings::Code;
use hosts::{Projection, Revision, Timestamp};
use node_config::logging::DROPPED_LOG_LINES;
use proto::cluster::{NodeStatus, Role};
use publish::hooks::HookReport;
use std::fs;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

/// How long the leader task may take to tell whether an edit session is open.
const SESSION_TIME: Duration = Duration::from_millis(500);

/// The answer to `/metrics`.
pub(super) async fn page(node: &Node) -> String {
    let deadline = Instant::now() + SESSION_TIME;
    // Only the leader has sessions.
    let session = node.sources.edits.open(deadline).await;
    let has_session = session.is_ok_and(|session| session.is_some());
    let mut page = Page::default();
    let own = node.sources.cluster.own_status();
    write_cluster(&mut page, node, &own);
    write_problems(&mut page, node);
    write_nodes(&mut page, node, &own);
    write_log(&mut page, node, &own);
    node.sources.calls.write(&mut page);
    page.counter(
        "forwarded_total",
        "Calls that this node has sent on to the leader.",
    )
    .value(node.sources.forwarder.forwarded());
    write_names(&mut page, node, &own);
    let applied = node.sources.cluster.handles.applied.borrow().clone();
    let served = node.sources.cluster.served(&applied.projection);
    let nodes = node.sources.cluster.polled();
    node.sources.checks.write(&mut page, &served, &nodes);
    write_answers(&mut page, &served, &own);
    node.sources.dns.write(&mut page);
    write_leases(&mut page, &own);
    write_routers(&mut page, &applied.projection, &nodes);
    write_settings(&mut page, node, &own, &applied.projection);
    write_hooks(&mut page, &node.sources.cluster.board.hooks.borrow());
    let end = node.sources.cluster.handles.tls.borrow().not_after();
    page.gauge(
        "certificate_end_timestamp_seconds",
        "When the certificate of this node, or its CA, expires.",
    )
    .sample(&[("which", "node")], unix_seconds(end))
    .gauge("watchers", "Clients that watch hosts or changes.")
    .value(own.watchers)
    .gauge("edit_sessions", "Open edit sessions, on the leader.")
    .is(has_session)
    .counter(
        "dropped_log_lines_total",
        "Lines that were dropped, because the log was blocked.",
    )
    .value(DROPPED_LOG_LINES.load(Ordering::Relaxed))
    .gauge("build_info", "The version of this node.")
    .sample(&[("version", VERSION)], 1);
    write_process(&mut page, node);
    page.into_text()
}

fn write_cluster(page: &mut Page, node: &Node, own: &NodeStatus) {
    let cluster = &node.sources.cluster;
    let differ = cluster.board.view.borrow().states_differ;
    page.gauge("has_quorum", "Whether changes can be committed.")
        .is(node.contact.has_quorum(cluster))
        .gauge("is_leader", "Whether this node leads.")
        .is(own.role() == Role::Leader)
        .gauge("term", "The Raft term.")
        .value(own.term)
        .counter(
            "leader_changes_total",
            "How often another node became the leader.",
        )
        .value(node.contact.changes())
        .gauge(
            "spare_voters",
            "How many more voters may fail before changes stop.",
        )
        .value(cluster.spare_voters())
        .gauge(
            "states_differ",
            "Whether nodes have different hosts at the same revision.",
        )
        .is(differ);
}

fn write_problems(page: &mut Page, node: &Node) {
    page.gauge("problem", "A problem of the status, as of the last poll.");
    for problem in &node.sources.cluster.board.view.borrow().problems {
        let labels = [
            ("code", problem.code.as_str()),
            ("subject", &problem.subject),
            ("severity", problem.severity),
            ("cause", problem.cause.map_or("", Code::as_str)),
        ];
        page.sample(&labels, 1);
    }
}

/// Writes what the last comparison of the nodes has found about each of them.
fn write_nodes(page: &mut Page, node: &Node, own: &NodeStatus) {
    let cluster = &node.sources.cluster;
    let view = cluster.board.view.borrow().clone();
    let applied = cluster.handles.applied.borrow().clone();
    let nodes = || view.others.values().map(|seen| (&*seen.name, seen));
    page.gauge("node_up", "Whether the node answers this one.")
        .sample(&[("node", &*own.name)], 1);
    for (name, seen) in nodes() {
        page.sample(&[("node", name)], u8::from(seen.is_up));
    }
    let file = |status: &NodeStatus| {
        let file = status.published.as_ref();
        Revision::new(file.map_or(0, |file| file.revision))
    };
    let newest = Revision::new(own.revision).max(view.newest_revision());
    let lacks = |status: &NodeStatus| changes_between(&applied.projection, file(status), newest);
    page.gauge(
        "node_behind_changes",
        "Changes that the hosts file of the node lacks.",
    )
    .sample(&[("node", &*own.name)], lacks(own));
    for (name, seen) in nodes() {
        if let Some(status) = &seen.status {
            page.sample(&[("node", name)], lacks(status));
        }
    }
    let own_offset = cluster.board.clocks.borrow().own_off_ms.unwrap_or(0);
    page.gauge(
        "clock_offset_seconds",
        "How far the clock of the node is ahead of this one; for this one, of the median.",
    )
    .sample(&[("node", &*own.name)], signed_seconds(own_offset));
    for (name, seen) in nodes().filter(|(_, seen)| seen.status.is_some()) {
        page.sample(&[("node", name)], signed_seconds(seen.clock_ahead_ms));
    }
}

fn write_settings(page: &mut Page, node: &Node, own: &NodeStatus, hosts: &Projection) {
    let cluster = &node.sources.cluster;
    let backup = cluster.backup_status(hosts);
    page.gauge("backup_timestamp_seconds", "When the last backup was made.")
        .value(backup.last_at.map_or(0, |at| at.seconds))
        .gauge(
            "backup_unsaved_seconds",
            "The age of the first change that the last backup lacks.",
        )
        .value(cluster.unsaved_time().as_secs())
        .gauge(
            "backup_missing",
            "Whether the schedule of backups has ended.",
        )
        .is(!backup.problem.is_empty())
        .gauge(
            "destination_failing",
            "Whether the last attempt of this node to send to the destination has failed.",
        );
    for name in hosts.destinations().map(|it| &*it.name) {
        page.sample(
            &[("name", name)],
            u8::from(own.delivery_errors.contains_key(name)),
        );
    }
    page.gauge("vip_held", "Whether this machine has the virtual IP.");
    for vip in own.vips.iter().filter(|it| !it.address.is_empty()) {
        page.sample(&[("address", &vip.address)], u8::from(vip.is_here));
    }
}

fn write_log(page: &mut Page, node: &Node, own: &NodeStatus) {
    let stats = &node.sources.cluster.board.stats;
    let sizes = stats.sizes();
    page.gauge("log_index", "The last entry in the log.")
        .value(own.last_log_index)
        .gauge("applied_index", "The last applied entry.")
        .value(own.applied)
        .histogram("flush_seconds", "How long flushes of the log took.")
        .durations(&[], stats.flushes())
        .histogram(
            "commit_seconds",
            "How long changes took from the proposal until they were applied, on the leader.",
        )
        .durations(&[], &node.sources.commits)
        .gauge("store_bytes", "The size of the log and of the snapshot.")
        .sample(&[("part", "log")], sizes.log_bytes)
        .sample(&[("part", "snapshot")], sizes.snapshot_bytes)
        .gauge(
            "disk_space_low",
            "Whether the disk with the data or the hosts file is nearly full.",
        )
        .is(own.low_space.is_some())
        .counter("written_bytes_total", "Bytes written to the log.")
        .value(stats.written_bytes());
}

fn write_names(page: &mut Page, node: &Node, own: &NodeStatus) {
    let published = node.sources.cluster.board.published.borrow().clone();
    page.gauge("hosts", "Host records.")
        .value(own.hosts)
        .gauge(
            "file_revision",
            "The revision up to which the hosts file has all changes.",
        )
        .value(published.revision.get())
        .gauge(
            "file_late_seconds",
            "How long the hosts file has lacked a change.",
        )
        .value(node.lateness.get().as_secs_f64())
        .counter("file_writes_total", "Writes of the hosts file.")
        .value(published.writes)
        .counter(
            "file_failures_total",
            "Failed attempts to write the hosts file.",
        )
        .value(published.failures)
        .counter(
            "file_repairs_total",
            "How often another program had changed the hosts file.",
        )
        .value(published.repairs)
        .histogram(
            "publish_seconds",
            "How long successful writes of the hosts file took.",
        )
        .durations(&[], &node.sources.publications);
    let resolver = node.sources.cluster.board.resolver.as_ref();
    let wrong = resolver.map(|state| state.borrow().wrong_for());
    page.gauge(
        "resolver_wrong_seconds",
        "How long a path from this node to its resolver has failed.",
    )
    .value(wrong.unwrap_or_default().as_secs_f64());
}

fn write_leases(page: &mut Page, own: &NodeStatus) {
    let leases = own.leases.clone().unwrap_or_default();
    page.gauge("leases_own", "Leases with a name that this node has read.")
        .value(leases.own)
        .gauge(
            "leases_used",
            "Leases of all nodes whose names this node uses.",
        )
        .value(leases.used)
        .gauge(
            "leases_skipped",
            "Leases of all nodes whose names it does not use.",
        )
        .value(leases.skipped);
}

fn write_routers(page: &mut Page, hosts: &Projection, nodes: &[NodeStatus]) {
    page.gauge(
        "router_failing",
        "Whether the router is wrong or silent, or no node can look after it.",
    );
    for router in routers::all_to_wire(hosts, nodes) {
        page.sample(
            &[("name", &router.name)],
            u8::from(routers::is_failing(&router)),
        );
    }
}

fn write_hooks(page: &mut Page, reports: &[HookReport]) {
    page.counter("hook_runs_total", "Runs of a hook.");
    for HookReport {
        name,
        runs,
        failures,
        ..
    } in reports
    {
        let (name, succeeded) = (name.as_str(), runs.saturating_sub(*failures));
        page.sample(&[("hook", name), ("result", "succeeded")], succeeded)
            .sample(&[("hook", name), ("result", "failed")], failures);
    }
    page.gauge("hook_failing", "Whether the last run of the hook failed.");
    for report in reports {
        let is_failing = u8::from(report.failed().is_some());
        page.sample(&[("hook", &*report.name)], is_failing);
    }
}

fn write_process(page: &mut Page, node: &Node) {
    if let Some(bytes) = resident_bytes() {
        page.process_gauge("resident_memory_bytes", "Memory that is not swapped out.")
            .value(bytes);
    }
    if let Some(files) = open_files() {
        page.process_gauge("open_fds", "Open files and connections.")
            .value(files);
    }
    page.process_gauge("start_time_seconds", "When this node started.")
        .value(unix_seconds(node.started));
}

/// The seconds since 1970.
fn unix_seconds(time: Timestamp) -> f64 {
    seconds(time.as_millis())
}

/// Milliseconds of either sign as seconds.
fn signed_seconds(ms: i64) -> f64 {
    let size = seconds(ms.unsigned_abs());
    if ms < 0 { -size } else { size }
}

/// The memory of the process that is not swapped out, in bytes. Known only on Linux.
fn resident_bytes() -> Option<u64> {
    resident(&fs::read_to_string("/proc/self/status").ok()?)
}

/// The number of open files and connections. Known only on Linux.
fn open_files() -> Option<usize> {
    // The directory itself is open while it is read.
    let files = fs::read_dir("/proc/self/fd").ok()?;
    Some(files.count().saturating_sub(1))
}

/// Reads a line such as `VmRSS:      5316 kB`.
fn resident(status: &str) -> Option<u64> {
    let value = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = value.trim().strip_suffix(" kB")?.parse().ok()?;
    kib.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_resident_memory_is_read_in_bytes() {
        let status = "VmHWM:\t    9000 kB\nVmRSS:\t    5316 kB\nThreads:\t4\n";
        assert_eq!(resident(status), Some(5316 * 1024));
        assert_eq!(resident("Threads:\t4\n"), None);
    }
}
