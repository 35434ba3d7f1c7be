//! Shares a resolver's own list of names with the cluster (ADR 78).
//!
//! Each round reads the list, commits its edits as one change, and writes the list. This file has the calls to the
//! cluster, `keeper` the steps between them, `store` the node's files, and `pihole_list` all that knows Pi-hole.

mod keeper;
mod pihole_list;
mod store;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use cluster::Handles;
use cluster::forward::{FirstAttempt, Forwarder, WriteError, WriteRequest};
use cluster::reads::Reads;
use cluster::tasks::PartResult;
use diagnosis::wire::list_faults;
use findings::ListFault;
use hosts::error_chain::chain;
use hosts::{Actor, Command, Projection, RequestId, Revision};
use node_config::config::{Config, SharedList};
use parking_lot::Mutex;
use proto::cluster::SharedList as Report;
use publish::Published;
use raft_store::blocking::run_blocking;
use raft_store::disk::Disk;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep, timeout};

use keeper::Keeper;
use pihole_list::PiholeList;
use store::Store;

/// The task that shares one list.
pub struct Sharing {
    keeper: Arc<Mutex<Keeper>>,
    author: Actor,
    handles: Handles,
    reads: Reads,
    forwarder: Arc<Forwarder>,
}

/// What the task tells the other parts of the node.
#[derive(Clone, Default)]
pub struct Outputs {
    /// For the status.
    pub report: watch::Sender<Option<Report>>,
    /// The last revision for which the list was written, or could not be.
    pub handled: watch::Sender<Revision>,
}

impl Sharing {
    /// Reads no file yet.
    pub fn new(
        config: &Config,
        table: &SharedList,
        disk: Arc<dyn Disk>,
        handles: Handles,
        reads: Reads,
        forwarder: Arc<Forwarder>,
    ) -> Self {
        let cluster = config.cluster.to_string();
        let author = PiholeList::author(&config.name);
        let list = PiholeList::new(table.pihole.clone(), cluster.clone());
        let store = Store::new(disk, config.data_dir.clone());
        Self {
            keeper: Arc::new(Mutex::new(Keeper::new(
                list,
                store,
                cluster,
                author.clone(),
            ))),
            author,
            handles,
            reads,
            forwarder,
        }
    }

    /// Runs until it is dropped, which is safe at any moment.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn run(self, outputs: Outputs) -> PartResult {
        let mut applied = self.reads.follow();
        loop {
            let hosts = Arc::clone(&applied.borrow_and_update().projection);
            if self
                .step(move |keeper| keeper.read(&hosts, Instant::now()))
                .await?
            {
                let outcome = self.commit().await?;
                self.step(|keeper| keeper.note_contact(outcome, Instant::now()))
                    .await?;
            }

            let hosts = Arc::clone(&self.reads.local().projection);
            let revision = hosts.revision();
            let random = self.handles.clock.seed();
            let report = self
                .step(move |keeper| keeper.write(&hosts, random, Instant::now()))
                .await?;
            outputs.report.send_replace(Some(report));
            outputs.handled.send_replace(revision);

            sleep(REST).await;
            tokio::select! {
                Ok(()) = applied.changed() => {}
                () = sleep(POLL) => {}
            }
        }
    }

    /// Sends the queued edits, and waits until this node has applied them. The inner error says why they still wait.
    async fn commit(&self) -> Result<Result<(), String>, JoinError> {
        for _ in 0..COMMIT_STEPS_MAX {
            let hosts = match self.reads.linearizable(Instant::now() + READ_TIME).await {
                Ok(newest) => Arc::clone(&newest.projection),
                Err(error) => return Ok(Err(error.to_string())),
            };
            let newest = Arc::clone(&hosts);
            let random = self.handles.clock.seed();
            let next =
                self.step(move |keeper| keeper.next_request(&newest, random, Instant::now()));
            let Some((request, command)) = next.await? else {
                break;
            };

            let is_withdrawal = command == Command::Withdraw;
            if let Err(error) = self.send(&hosts, request, command).await {
                let is_unknown = matches!(
                    error,
                    WriteError::Unknown { .. } | WriteError::Garbled { .. }
                );
                if !is_unknown && !is_withdrawal {
                    self.step(Keeper::abort_commit).await?;
                }
                return Ok(Err(chain(&error)));
            }
        }
        Ok(Ok(()))
    }

    async fn send(
        &self,
        hosts: &Projection,
        request: RequestId,
        command: Command,
    ) -> Result<(), WriteError> {
        let write = WriteRequest {
            command: Arc::new(command),
            by: self.author.clone(),
            from: None,
            key: None,
            request,
            since: FirstAttempt::New(hosts.revision()),
            fingerprint: None,
        };
        let deadline = Instant::now() + WRITE_TIME;
        self.forwarder.write(write, deadline).await.map(drop)
    }

    async fn step<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Keeper) -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let keeper = Arc::clone(&self.keeper);
        run_blocking(self.handles.work, move || step(&mut keeper.lock())).await
    }
}

/// Passes each state of the hosts file on to the hooks when the list has that revision, too. After an earlier signal,
/// the resolver would answer with the old and the new address of a host.
pub async fn hold_hooks(
    mut written: watch::Receiver<Published>,
    mut handled: watch::Receiver<Revision>,
    for_hooks: watch::Sender<Published>,
) {
    loop {
        let file = written.borrow_and_update().clone();
        let listed = handled.wait_for(|revision| *revision >= file.revision);
        // A slow list must not keep the resolver from its new hosts.
        drop(timeout(HOLD_TIME, listed).await);
        for_hooks.send_replace(file);
        if written.changed().await.is_err() {
            return;
        }
    }
}

/// The end of the path of the file that the resolver generates from its list, while that list follows the cluster.
pub(crate) fn generated_file(report: Option<&Report>) -> Option<&'static str> {
    let is_stopped = list_faults(report?).iter().any(ListFault::stops_sharing);
    (!is_stopped).then_some(pihole_list::GENERATED)
}

/// The pause between two looks at the list. A sync that removes a new row before the next look loses it.
const POLL: Duration = Duration::from_millis(200);

/// The shortest pause between two rounds, in a busy cluster.
const REST: Duration = Duration::from_millis(20);

const HOLD_TIME: Duration = Duration::from_millis(500);
const READ_TIME: Duration = Duration::from_secs(1);
const WRITE_TIME: Duration = Duration::from_secs(5);

/// To withdraw an earlier request, to send a new one, and to see its answer.
const COMMIT_STEPS_MAX: usize = 3;
