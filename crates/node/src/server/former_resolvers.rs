//! The task that releases the rows of resolvers that have left the cluster, while this node leads (ADR 86).
//!
//! No user could edit those rows otherwise. One rule covers every way to lose a node or a router: leaving, removal,
//! replacement, recovery and restore. The task reads all rows only when a term begins, and when the machines change.

use super::core::Core;
use cluster::reads::Reads;
use cluster::tasks::Tasks;
use hosts::{Command, HostEdit, Origin, Owner, Projection, Revision};
use node_config::Environment;
use probes::own_changes::{OwnChanges, SUBMIT_TIME, while_leading};
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Starts the task.
pub(super) fn spawn(tasks: &mut Tasks, core: &Core, environment: &Environment) {
    let releaser = Releaser {
        changes: core.own_changes(environment),
        reads: core.reads.clone(),
        work: core.handles.work,
    };
    let raft = core.handles.raft.clone();
    tasks.until_stop("former-resolvers", async move {
        while_leading(&raft, || releaser.run()).await;
    });
}

struct Releaser {
    changes: OwnChanges,
    reads: Reads,
    work: Work,
}

impl Releaser {
    /// Returns when the store is closed.
    async fn run(&self) {
        let mut applied = self.reads.follow();
        let mut checked = Vec::new();
        while let Ok(state) = applied
            .wait_for(|state| owners(state) != checked)
            .await
            .map(|state| Arc::clone(&state))
        {
            checked = owners(&state);
            drop(state);

            let mut has_warned = false;
            while let Err(cause) = self.release().await {
                if !has_warned {
                    tracing::warn!(%cause, "the names of a former resolver are not released yet");
                }
                has_warned = true;
                sleep(RETRY_PAUSE).await;
            }
        }
    }

    async fn release(&self) -> Result<(), String> {
        if self.edits(self.reads.local()).await?.is_empty() {
            return Ok(());
        }

        // A new leader may not have applied the entry that adds a machine.
        let state = self.reads.linearizable(Instant::now() + SUBMIT_TIME).await;
        let state = state.map_err(|error| error.to_string())?;
        let applied = Revision::new(state.index().unwrap_or(0));
        let edits = self.edits(state).await?;
        let rows = edits.len();
        let command = Command::Edits(edits);
        let submitted = self
            .changes
            .submit(Origin::Release.kind(), command, applied);
        if let Some(answer) = submitted.await? {
            tracing::info!(rows, revision = %answer.revision, "the names of a former resolver are released");
        }
        Ok(())
    }

    async fn edits(&self, state: Arc<Applied>) -> Result<Vec<HostEdit>, String> {
        let search = move || releases(&state.projection, &owners(&state));
        let edits = run_blocking(self.work, search).await;
        edits.map_err(|error| error.to_string())
    }
}

/// The owners of all resolvers that the cluster could follow.
fn owners(state: &Applied) -> Vec<Owner> {
    let nodes = state.membership.nodes();
    let nodes = nodes.map(|(_, member)| Owner::of_resolver(&member.name));
    let routers = state.projection.routers().into_iter();
    let routers = routers.map(|router| Owner::of_router(router.name.as_str()));
    nodes.chain(routers).collect()
}

/// The edits that release the rows of all other resolvers.
fn releases(hosts: &Projection, owners: &[Owner]) -> Vec<HostEdit> {
    following::release_all(hosts, |name| {
        owners.iter().all(|owner| owner.as_str() != name)
    })
}

const RETRY_PAUSE: Duration = Duration::from_secs(1);
