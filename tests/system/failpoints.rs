//! Failures at named places in a node's code: a panic, an error, or a pause of one second.
//!
//! After each failure all acknowledged writes exist on all nodes. A node that could not store something has ended and
//! logged the cause.
//!
//! `ROUTER_HOSTS_FAILPOINTS=N` sets the number of trials; the default is 2. They go through all failpoints and failures
//! in random order, or through the failpoints whose names begin with `ROUTER_HOSTS_FAILPOINT`.

use std::process::{Child, Stdio};
use std::{env, fs};

use raft_store::failpoint::{SITES, Site};
use rustix::process::{Signal, kill_process};

use crate::support::Editor;
use crate::support::{Cluster, Load, binary, process_of, wait_for};

/// The only failpoint that a node reaches when it stops.
const AT_STOP: &str = "hooks.note";

/// What a failpoint does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Failure {
    Panic,
    Error,
    Delay,
}

impl Failure {
    const fn action(self) -> &'static str {
        match self {
            Self::Panic => "1*panic",
            Self::Error => "1*return",
            Self::Delay => "1*sleep(1000)",
        }
    }
}

/// The state of the node afterwards.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeState {
    Ended,
    WentOn,
}

const SETTINGS: &str = "\n[raft]\nsnapshot_after = 500\nkeep_log = \"100ms\"\n\n[[hooks.on_success]]\nname = \"nothing\"\ncommand = \"true\"\n";

#[test]
fn no_failpoint_loses_an_acknowledged_write() {
    let trials = test_support::number("ROUTER_HOSTS_FAILPOINTS", 2);
    let prefix = env::var("ROUTER_HOSTS_FAILPOINT").unwrap_or_default();
    let mut combinations: Vec<(Site, Failure)> = SITES
        .iter()
        .filter(|failpoint| failpoint.name.starts_with(&prefix))
        .flat_map(|&failpoint| {
            [Failure::Panic, Failure::Error, Failure::Delay].map(|failure| (failpoint, failure))
        })
        .filter(|(failpoint, failure)| failpoint.fails || *failure != Failure::Error)
        .collect();
    let mut cluster = Cluster::with(3, SETTINGS);
    for at in (1..combinations.len()).rev() {
        let other = cluster.below(at + 1);
        combinations.swap(at, other);
    }
    assert!(
        !combinations.is_empty(),
        "no failpoint begins with {prefix}"
    );
    let mut ended = 0;
    for (number, &(failpoint, failure)) in combinations.iter().cycle().take(trials).enumerate() {
        if number > 0 {
            // A new cluster has small snapshots: large ones are built too rarely to wait for them.
            cluster.stop();
            cluster = Cluster::with(3, SETTINGS);
        }
        let after = trial(&mut cluster, number, failpoint, failure);
        eprintln!("{number}: {} {failure:?}: {after:?}", failpoint.name);
        ended += usize::from(after == NodeState::Ended);
    }
    eprintln!("{trials} trials, {ended} ended the node; no acknowledged write was lost");
    cluster.stop();
}

/// Whether the node must end: after a panic, if it cannot store the log, the state, or a snapshot of its own or of the
/// leader, and at a failpoint that is reached because the node stops.
fn must_end(failpoint: Site, failure: Failure) -> bool {
    let kinds = [
        "log.",
        "apply",
        "state.",
        "snapshot.b",
        "snapshot.n",
        "snapshot.s",
        "snapshot.install",
    ];
    let stores = kinds.iter().any(|kind| failpoint.name.starts_with(kind));
    failure == Failure::Panic || stores && failure == Failure::Error || failpoint.name == AT_STOP
}

/// Makes one node fail under load, and checks the node and the data.
fn trial(cluster: &mut Cluster, number: usize, failpoint: Site, failure: Failure) -> NodeState {
    let leader = cluster.leader();
    let followers = cluster.others(&leader);
    let follower = cluster.any_of(&followers);
    let acked = cluster.scratch(&format!("acked-{number}"));
    let prefix = format!("f{number}");
    let words = [
        "--writers",
        "8",
        "--readers",
        "2",
        "--payload",
        payload(failpoint),
    ];
    let load = Load::with(cluster, &acked, &prefix, &words);
    load.until_more(50);

    let anywhere = [leader.clone(), follower.clone()][number % 2].clone();
    let victim = match failpoint.name {
        name if name.starts_with("leader.") || name.starts_with("session.") => leader.clone(),
        name if name.starts_with("forward") => follower.clone(),
        "log.vote" | "log.witness" | "snapshot.receive" | "snapshot.install"
        | "snapshot.installed" => follower.clone(),
        "log.truncate" => killed_with_unreplicated_entries(cluster, &load),
        _ => anywhere,
    };
    let seen = cluster.log(&victim).len();
    let file = cluster.node_dir(&victim).join("failpoints");
    let setting = format!("{}={}\n", failpoint.name, failure.action());
    let arm = || fs::write(&file, &setting).unwrap();
    let mut watcher = None;
    match failpoint.name {
        name if name.starts_with("session.") => {
            let editor = Editor::start(cluster.via(&victim));
            cluster.arm(&victim, &setting);
            let host = format!("session-{number}.lan");
            // These calls may fail, as the node does.
            editor.run(&["session", "add", "--hostname", &host, "--ip", "10.9.0.1"]);
            editor.run(&["session", "finish"]);
        }
        "watch" => {
            arm();
            watcher = Some(watch(cluster, &victim));
        }
        "snapshot.receive" | "snapshot.install" | "snapshot.installed" => {
            cluster.kill([&victim]);
            let reached = cluster.status().leader().unwrap().last_log_index;
            cluster.until_purged_beyond(reached);
            arm();
            cluster.try_start(&victim);
        }
        "log.vote" | "log.witness" => {
            arm();
            cluster.kill([&leader]);
        }
        "log.truncate" => {
            arm();
            cluster.try_start(&victim);
        }
        AT_STOP => {
            cluster.arm(&victim, &setting);
            let process = process_of(&cluster.node_dir(&victim)).unwrap();
            kill_process(process, Signal::TERM).unwrap();
        }
        _ => arm(),
    }

    let has_happened = || {
        let log = cluster.log(&victim);
        let log = &log[seen..];
        let named = format!("site=\"{}\"", failpoint.name);
        let line = |what: &str| {
            log.lines()
                .any(|line| line.contains(what) && line.contains(&named))
        };
        let happened = match failure {
            Failure::Panic => log.contains(&format!("failpoint {} panic", failpoint.name)),
            Failure::Error => line("a failpoint fails"),
            Failure::Delay => line("a failpoint caused a delay"),
        };
        happened
            .then_some(())
            .ok_or_else(|| String::from_iter(log.lines().rev().take(3)))
    };
    // A segment is full after a number of writes, however slow the machine is.
    let mut writes = 0;
    while needs_full_segment(failpoint) && writes < 20_000 && has_happened().is_err() {
        load.until_more(100);
        writes += 100;
    }
    wait_for(
        &format!("{} does {failure:?} on {victim}", failpoint.name),
        has_happened,
    );
    load.resume();
    if must_end(failpoint, failure) {
        wait_for(
            &format!("{victim} ends after {} {failure:?}", failpoint.name),
            || {
                (!cluster.runs(&victim))
                    .then_some(())
                    .ok_or_else(|| cluster.log(&victim)[seen..].to_owned())
            },
        );
    }
    if let Some(mut watcher) = watcher {
        // The process may have ended with its node.
        watcher.kill().ok();
        watcher.wait().unwrap();
    }
    let after = match cluster.runs(&victim) {
        true => NodeState::WentOn,
        false => NodeState::Ended,
    };
    fs::remove_file(&file).unwrap();
    for name in cluster.names() {
        wait_for(&format!("{name} runs"), || match cluster.runs(&name) {
            true => Ok(()),
            false => Err(cluster.try_start(&name)),
        });
    }
    cluster.until_healthy();
    load.until_more(1);
    drop(load);
    cluster.assert_kept_everywhere(&acked, &prefix);
    after
}

/// A client that watches the changes at this node.
fn watch(cluster: &Cluster, node: &str) -> Child {
    let mut command = binary(["--quiet", "--config"]);
    command
        .arg(cluster.dir().join("client.toml"))
        .args(["--server", &cluster.address(node), "watch"])
        .stdin(Stdio::null())
        .stdout(Stdio::null());
    command.spawn().unwrap()
}

/// Kills a leader whose last entries are on no other node, and restarts the others, which continue without these
/// entries. `load` is paused: otherwise the others could purge the log position at which the old leader must truncate.
fn killed_with_unreplicated_entries(cluster: &Cluster, load: &Load) -> String {
    wait_for("a leader is killed with unreplicated entries", || {
        load.resume();
        cluster.until_healthy();
        let leader = cluster.leader();
        let others = cluster.others(&leader);
        cluster.kill(&others);
        let reached = cluster.status().node(&leader).last_log_index;
        cluster.kill([&leader]);
        load.pause();
        cluster.restart(&others);
        cluster.leader();
        let behind = cluster.status().leader().unwrap().last_log_index;
        if behind < reached {
            return Ok(leader);
        }
        cluster.restart([&leader]);
        Err(format!(
            "{leader} had reached {reached}, the others {behind}"
        ))
    })
}

/// Segments of the log must fill up before they are closed and removed.
fn needs_full_segment(failpoint: Site) -> bool {
    matches!(failpoint.name, "log.created" | "log.sealed" | "log.remove")
}

/// Bytes per host.
fn payload(failpoint: Site) -> &'static str {
    if needs_full_segment(failpoint) {
        "1024"
    } else {
        "0"
    }
}
