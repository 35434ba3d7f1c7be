//! The rounds of one list, with their calls to the cluster.

use std::sync::Arc;
use std::time::Duration;

use cluster::forward::WriteError;
use hosts::error_chain::chain;
use hosts::failover::Own;
use hosts::{Actor, Command, Projection, RequestId};
use parking_lot::Mutex;
use proto::cluster::SharedList as Report;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep};

use super::Sharing;
use super::adapter::ListAdapter;
use super::keeper::Keeper;
use crate::commit::commit;

/// A keeper on a running node.
pub(super) struct Rounds<L> {
    node: Sharing,
    keeper: Arc<Mutex<Keeper<L>>>,
    author: Actor,
    applied: watch::Receiver<Arc<Applied>>,
    /// The node's own verdicts in the last round.
    own: Own,
}

impl<L: ListAdapter> Rounds<L> {
    pub(super) fn new(node: Sharing, keeper: Keeper<L>) -> Self {
        Self {
            author: keeper.author.clone(),
            keeper: Arc::new(Mutex::new(keeper)),
            applied: node.reads.follow(),
            own: None,
            node,
        }
    }

    /// Reads, commits and writes.
    pub(super) async fn round(&mut self) -> Result<Report, JoinError> {
        let own = self.node.own.borrow_and_update().clone();
        if own != self.own {
            self.own.clone_from(&own);
            self.step(Keeper::outdate).await?;
        }
        let hosts = Arc::clone(&self.applied.borrow_and_update().projection);
        let has_work = self.step(move |keeper| keeper.read(&hosts.served(&own), Instant::now()));
        if has_work.await? {
            let outcome = self.commit().await?;
            self.step(|keeper| keeper.note_contact(outcome, Instant::now()))
                .await?;
        }

        let hosts = Arc::clone(&self.node.reads.local().projection);
        let own = self.own.clone();
        let random = self.node.handles.clock.seed();
        self.step(move |keeper| keeper.write(&hosts.served(&own), random, Instant::now()))
            .await
    }

    /// Gives the other writers for this list's resolver the edits that the cluster cannot take now.
    pub(super) async fn publish_waiting(&self) -> Result<(), JoinError> {
        let hosts = Arc::clone(&self.node.reads.local().projection);
        let waiting = self.step(move |keeper| keeper.waiting_edits(&hosts, Instant::now()));
        let waiting = waiting.await?;
        self.node.entries.send_if_modified(|entries| {
            let is_new = entries.waiting != waiting;
            entries.waiting = waiting;
            is_new
        });
        Ok(())
    }

    /// Waits for a change of the node's answers, or for the next `poll`.
    pub(super) async fn rest(&mut self, poll: Duration) {
        // The shortest pause, in a busy cluster.
        let least = poll / 10;
        sleep(least).await;
        tokio::select! {
            () = self.until_other_answers() => {}
            () = sleep(poll - least) => {}
        }
    }

    /// Waits for a change of the node's answers.
    pub(super) async fn until_other_answers(&mut self) {
        tokio::select! {
            Ok(()) = self.applied.changed() => {}
            Ok(()) = self.node.own.changed() => {}
            else => std::future::pending().await,
        }
    }

    /// Sends the queued edits, and waits until this node has applied them. The inner error says why they still wait.
    async fn commit(&self) -> Result<Result<(), String>, JoinError> {
        for _ in 0..COMMIT_STEPS_MAX {
            let hosts = match self
                .node
                .reads
                .linearizable(Instant::now() + READ_TIME)
                .await
            {
                Ok(newest) => Arc::clone(&newest.projection),
                Err(error) => return Ok(Err(error.to_string())),
            };
            let newest = Arc::clone(&hosts);
            let random = self.node.handles.clock.seed();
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
        let author = self.author.clone();
        commit(
            &self.node.forwarder,
            author,
            request,
            command,
            hosts.revision(),
        )
        .await
        .map(drop)
    }

    pub(super) async fn step<T: Send + 'static>(
        &self,
        step: impl FnOnce(&mut Keeper<L>) -> T + Send + 'static,
    ) -> Result<T, JoinError> {
        let keeper = Arc::clone(&self.keeper);
        run_blocking(self.node.handles.work, move || step(&mut keeper.lock())).await
    }
}

const READ_TIME: Duration = Duration::from_secs(1);

/// To withdraw an earlier request, to send a new one, and to see its answer.
pub(super) const COMMIT_STEPS_MAX: usize = 3;
