//! Killed, stopped and paused processes.

use std::fs;
use std::time::Duration;

use rustix::process::Signal;

use super::Target::{Any, Follower, Leader};
use super::{Context, Evidence, Fault, Ongoing, SHORT, nothing};

pub(super) const FAULTS: &[Fault] = &[
    Fault {
        name: "kill -9 of the leader",
        target: Leader,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| kill(context, vec![context.leader]),
    },
    Fault {
        name: "kill -9 of a follower",
        target: Follower,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| {
            let follower = context.follower();
            kill(context, vec![follower])
        },
    },
    Fault {
        name: "kill -9 of all nodes",
        target: Any,
        lasts: Duration::from_millis(300),
        prepare: nothing,
        begin: |context| kill(context, context.cluster.numbers()),
    },
    Fault {
        name: "SIGTERM to the leader",
        target: Leader,
        lasts: SHORT,
        prepare: nothing,
        begin: stop,
    },
    Fault {
        name: "pause of the leader",
        target: Leader,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| pause(context, context.leader),
    },
    Fault {
        name: "pause of a follower",
        target: Follower,
        lasts: SHORT,
        prepare: nothing,
        begin: |context| {
            let follower = context.follower();
            pause(context, follower)
        },
    },
];

pub(super) fn kill(context: &mut Context<'_>, nodes: Vec<usize>) -> Ongoing {
    for &node in &nodes {
        context.cluster.node(node).kill();
    }
    Box::new(move |context| {
        for &node in &nodes {
            context.cluster.node(node).start();
        }
        Evidence::Seen(format!("{nodes:?} killed"))
    })
}

fn stop(context: &mut Context<'_>) -> Ongoing {
    let node = context.leader;
    context.cluster.node(node).signal(Signal::TERM);
    Box::new(move |context| {
        let ended = context.cluster.node(node).end_within(STOPPED);
        let evidence = match ended {
            Some(status) if status.success() => Evidence::Seen(format!("n{node} stopped")),
            Some(status) => Evidence::Wrong(format!("n{node} did not stop cleanly: {status}")),
            None => {
                context.cluster.node(node).kill();
                Evidence::Wrong(format!("n{node} did not stop"))
            }
        };
        context.cluster.node(node).start();
        evidence
    })
}

/// A stop takes at most 45 s (`docs/operate/service.md`, `crates/replication/node-config/src/limits.rs`).
const STOPPED: Duration = Duration::from_secs(45);

pub(super) fn pause(context: &mut Context<'_>, node: usize) -> Ongoing {
    context.cluster.node(node).signal(Signal::STOP);
    Box::new(move |context| {
        let stat = format!(
            "/proc/{}/stat",
            context.cluster.node(node).pid().as_raw_nonzero()
        );
        let stat = fs::read_to_string(stat).unwrap();
        context.cluster.node(node).signal(Signal::CONT);
        let stopped = stat
            .rsplit(") ")
            .next()
            .unwrap_or_default()
            .starts_with('T');
        Evidence::of(stopped, format!("n{node} was paused"))
    })
}
