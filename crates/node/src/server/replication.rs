//! The tasks that keep the log going, and those that stop the node when its log, state or memory fails.

use super::core::Core;
use cluster::alone::Survivor;
use cluster::raft::Raft;
use cluster::stalled_disk::DiskWatch;
use cluster::tasks::{PartResult, Tasks};
use cluster::{heartbeats, purge};
use node_config::config::Config;
use openraft::async_runtime::WatchReceiver as _;
use raft_store::state::{StateFault, StoredState};
use std::sync::Arc;
use tokio::sync::watch;

/// Spawns the tasks.
pub(super) fn spawn(tasks: &mut Tasks, core: &Core, config: &Config, state: StoredState) {
    let raft = || core.handles.raft.clone();
    tasks.spawn("third-vote", |stop| {
        Arc::clone(&core.handles.third_vote).run(raft(), stop)
    });
    tasks.spawn("heartbeats", |stop| {
        heartbeats::run(
            raft(),
            Arc::clone(&core.handles.peers),
            Arc::clone(&core.handles.third_vote),
            config.raft.heartbeat,
            stop,
        )
    });
    let disk_watch = DiskWatch {
        own: config.id,
        raft: raft(),
        peers: Arc::clone(&core.handles.peers),
        clocks: core.clocks.clone(),
        third_vote: Arc::clone(&core.handles.third_vote),
        store: core.stats.clone(),
    };
    tasks.until_stop("disk-watch", disk_watch.run());
    let (snapshots, stats) = (core.snapshots.clone(), core.stats.clone());
    let fault = state.fault();
    let purged = purge::run(raft(), snapshots, state, stats, config.raft.clone());
    tasks.try_until_stop("purge", purged);
    tasks.try_until_stop("raft", alive(raft()));
    tasks.try_until_stop("state", sound(fault));
    let memory = core.memory.clone();
    if memory.bytes().is_some() {
        tasks.try_until_stop("memory", async move {
            Err(memory.until_exceeded().await.into())
        });
    }
}

/// Spawns the task with which one node of a pair continues alone.
pub(super) fn spawn_survivor(tasks: &mut Tasks, core: &Core) {
    let survivor = Survivor {
        handles: core.handles.clone(),
        log: core.log.clone(),
        marker: Arc::clone(&core.marker),
        divergence: Arc::clone(&core.divergence),
    };
    tasks.try_until_stop("survivor", survivor.run());
}

/// Ends with an error when Raft does: its log has failed, and nothing may be acknowledged.
async fn alive(raft: Raft) -> PartResult {
    // The server metrics close when Raft ends. Unlike `Raft::metrics`, they do not change with each entry.
    let mut metrics = raft.server_metrics();
    while metrics.changed().await.is_ok() {}
    match &raft.metrics().borrow_watched().running_state {
        Err(fatal) => Err(fatal.clone().into()),
        Ok(()) => Err("Raft has ended".into()),
    }
}

/// Ends with an error when the state can no longer be stored.
async fn sound(mut fault: watch::Receiver<Option<StateFault>>) -> PartResult {
    let fault = fault.wait_for(Option::is_some).await;
    match fault.ok().and_then(|fault| fault.clone()) {
        Some(fault) => Err(fault.into()),
        None => Err("the thread of the state store has ended".into()),
    }
}
