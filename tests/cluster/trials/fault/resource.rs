//! Too little memory, CPU time and descriptors.

use std::fs;
use std::net::TcpStream;
use std::path::{Path, PathBuf};
use std::time::Duration;

use test_support::process::run;

use super::Target::{Any, Leader};
use super::{Context, Evidence, Fault, Ongoing, nothing};
use crate::net::address_of;

pub(super) const FAULTS: &[Fault] = &[
    Fault {
        name: "leader's memory taken",
        target: Leader,
        lasts: Duration::from_millis(2500),
        prepare: nothing,
        begin: memory,
    },
    Fault {
        name: "leader at 5 % CPU",
        target: Any,
        lasts: Duration::from_secs(2),
        prepare: nothing,
        begin: processor,
    },
    Fault {
        name: "leader's descriptors used up",
        target: Any,
        lasts: Duration::from_secs(2),
        prepare: nothing,
        begin: descriptors,
    },
];

/// Restarts the leader with half of the memory that it used, so that the kernel kills it.
fn memory(context: &mut Context<'_>) -> Ongoing {
    let node = context.leader;
    let group = context.namespaces.group("memory", "little");
    let process = context.cluster.node(node).pid().as_raw_nonzero();
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    let own = status
        .lines()
        .find_map(|line| line.strip_prefix("RssAnon:"))
        .unwrap();
    let kib: u64 = own.trim().trim_end_matches(" kB").parse().unwrap();
    context.cluster.node(node).kill();
    fs::write(
        group.join("memory.limit_in_bytes"),
        (kib * 1024 / 2).to_string(),
    )
    .unwrap();
    let before = killed(&group);
    context.cluster.node(node).start();
    let process = context
        .cluster
        .node(node)
        .pid()
        .as_raw_nonzero()
        .to_string();
    fs::write(group.join("cgroup.procs"), process).unwrap();
    Box::new(move |context| {
        let count = killed(&group) - before;
        context.cluster.node(node).kill();
        context.cluster.node(node).start();
        Evidence::of(count > 0, format!("n{node} killed by the OOM killer"))
    })
}

/// Number of processes that the kernel has killed in this control group.
fn killed(group: &Path) -> u64 {
    let control = fs::read_to_string(group.join("memory.oom_control")).unwrap();
    let line = control
        .lines()
        .find_map(|line| line.strip_prefix("oom_kill "));
    line.unwrap().parse().unwrap()
}

fn processor(context: &mut Context<'_>) -> Ongoing {
    let node = context.leader;
    let group = context.namespaces.group("cpu", "slow");
    fs::write(group.join("cpu.cfs_quota_us"), "5000").unwrap();
    let process = context
        .cluster
        .node(node)
        .pid()
        .as_raw_nonzero()
        .to_string();
    let before = throttled(&group);
    fs::write(group.join("cgroup.procs"), &process).unwrap();
    Box::new(move |context| {
        let count = throttled(&group) - before;
        fs::write(group.join("cpu.cfs_quota_us"), "-1").unwrap();
        if context.cluster.node(node).runs() {
            fs::write(root(&group).join("cgroup.procs"), &process).unwrap();
        }
        Evidence::of(count > 5, format!("n{node} throttled {count} times"))
    })
}

fn throttled(group: &Path) -> u64 {
    let stat = fs::read_to_string(group.join("cpu.stat")).unwrap();
    let line = stat
        .lines()
        .find_map(|line| line.strip_prefix("nr_throttled "));
    line.unwrap().parse().unwrap()
}

fn root(group: &Path) -> PathBuf {
    let root = group.parent().and_then(Path::parent);
    root.expect("it is in a controller").to_owned()
}

/// Sets the limit of open files to the current number, so that the node can open neither files nor connections.
fn descriptors(context: &mut Context<'_>) -> Ongoing {
    let node = context.leader;
    let from = context.cluster.node(node).log_length();
    let process = context
        .cluster
        .node(node)
        .pid()
        .as_raw_nonzero()
        .to_string();
    let open = fs::read_dir(format!("/proc/{process}/fd")).unwrap().count();
    let usual = limit(&process);
    set_limit(&process, &open.to_string(), &usual.1);
    // Incoming connections need descriptors; they stay open until the fault ends.
    let connections: Vec<_> = (0..4)
        .map(|_| TcpStream::connect((address_of(node), 7000)))
        .collect();
    Box::new(move |context| {
        if context.cluster.node(node).runs() {
            set_limit(&process, &usual.0, &usual.1);
        }
        drop(connections);
        // A failed open may end the node a moment later.
        let settled = context.cluster.settled(node);
        let output = context.cluster.node(node).log(from);
        let how = match settled {
            Ok(None) => "continued",
            Ok(Some(_)) => {
                context.cluster.node(node).start();
                "ended"
            }
            Err(seen) => return Evidence::Wrong(seen),
        };
        let felt = output.contains("Too many open files");
        Evidence::of(felt, format!("n{node} had no descriptors left, and {how}"))
    })
}

/// The soft and the hard limit of open files.
fn limit(process: &str) -> (String, String) {
    let output = run(&[
        "prlimit",
        "--pid",
        process,
        "--nofile",
        "--noheadings",
        "--raw",
        "-o",
        "SOFT,HARD",
    ]);
    let (soft, hard) = output.trim().split_once(' ').unwrap();
    (soft.to_owned(), hard.trim().to_owned())
}

fn set_limit(process: &str, soft: &str, hard: &str) {
    run(&[
        "prlimit",
        "--pid",
        process,
        &format!("--nofile={soft}:{hard}"),
    ]);
}
