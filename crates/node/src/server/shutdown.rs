//! Graceful shutdown, each step bounded.
//!
//! Leadership is transferred while calls still finish, the virtual addresses move, a third vote is given back, another
//! node learns of the last alarms, the page finishes its requests, the port closes, the parts stop, then Raft, and the
//! store is flushed. A step that exceeds its time is abandoned, and the next start recovers as after a power cut.
//! The limits are [`limits::STOP_TIME`], [`limits::RAFT_STOP_TIME`] and [`limits::STORE_CLOSE_TIME`].
//!
//! A write of the hosts file that is in progress is completed, and a change without a majority is answered "outcome
//! unknown". If the disk hangs, the node exits with status 1.

use super::{Node, NodeError};
use cluster::leadership_transfer;
use hosts::error_chain::chain;
use node_config::limits;
use raft_store::blocking::run_on_thread;
use raft_store::disk::Work;
use std::error::Error;
use std::io;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

impl Node {
    /// Stops the node and returns the first error.
    pub(super) async fn stop(self) -> Result<(), NodeError> {
        let deadline = Instant::now() + limits::STOP_TIME;
        // After a failed transfer, openraft would let this node campaign again.
        self.raft.runtime_config().elect(false);
        let off = self.clocks.borrow().others_off.clone();
        leadership_transfer::transfer_leadership(&self.raft, &self.peers, self.serving.id, &off)
            .await;
        self.stop_by(deadline).await
    }

    /// Stops a node that is about to take the leader's state. It starts no election and causes none: the leader must stay.
    pub(super) async fn stop_for_repair(self) -> Result<(), NodeError> {
        self.raft.runtime_config().elect(false);
        self.stop_by(Instant::now() + limits::STOP_TIME).await
    }

    async fn stop_by(mut self, deadline: Instant) -> Result<(), NodeError> {
        self.stopping.cancel();
        self.hand_over.run().await;
        // While the port is open: this node must know that the other one leads.
        self.third_vote.leave().await;
        let _silence = self.alarms.leave().await;
        // While the port is open: a change in a pair needs the vote of this node.
        self.web_port.close().await;
        self.port.cancel();
        let closed = self.port_closed.wait_for(|closed| *closed);
        if timeout(limits::CALLS_END_TIME, closed).await.is_err() {
            tracing::warn!("open calls did not end in time and are aborted");
        }
        let parts = self
            .tasks
            .stop(deadline.saturating_duration_since(Instant::now()))
            .await;
        match timeout(limits::RAFT_STOP_TIME, self.raft.shutdown()).await {
            Ok(Ok(())) => {}
            Ok(Err(error)) => tracing::warn!(%error, "Raft did not stop cleanly"),
            Err(_) => tracing::warn!("Raft did not stop in time"),
        }
        let store = self.store;
        let close = close(self.work, move || store.close(), limits::STORE_CLOSE_TIME);
        let closed = close.await;
        if let (Err(_), Err(error)) = (&parts, &closed) {
            // The caller gets the first failure.
            tracing::warn!(error = chain(error), "another failure while stopping");
        }
        parts?;
        closed?;
        tracing::info!("stopped");
        Ok(())
    }
}

/// Closes the port of the page and the REST API.
#[derive(Clone, Default)]
pub(super) struct WebPort {
    /// Cancelled when the port must refuse new requests.
    pub(super) closing: CancellationToken,
    /// Has a receiver while the port may have open requests.
    pub(super) open: watch::Sender<()>,
}

impl WebPort {
    /// Refuses new requests, and waits for the open ones. The port limits their time.
    async fn close(&self) {
        self.closing.cancel();
        self.open.closed().await;
    }
}

/// Runs `step`, the last one, for `limit` at most, on a thread of its own that is abandoned after that: the shared
/// blocking threads may all hang where the disk does.
pub(super) async fn close<E: Into<Box<dyn Error + Send + Sync>> + Send + 'static>(
    work: Work,
    step: impl FnOnce() -> Result<(), E> + Send + 'static,
    limit: Duration,
) -> Result<(), NodeError> {
    let failed = |cause: io::Error| NodeError::Close(cause.into());
    match timeout(limit, run_on_thread(work, "close", step)).await {
        Ok(Ok(closed)) => closed.map_err(|cause| NodeError::Close(cause.into())),
        Ok(Err(no_end)) => Err(failed(no_end)),
        Err(_) => Err(failed(io::Error::new(
            io::ErrorKind::TimedOut,
            format!("the disk did not respond within {limit:?}"),
        ))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc;

    const LIMIT: Duration = Duration::from_secs(10);

    #[tokio::test(start_paused = true)]
    async fn a_disk_that_hangs_does_not_keep_a_node_from_ending() {
        let (resume, hangs) = mpsc::channel::<()>();
        let step = move || {
            let _resumed = hangs.recv();
            Ok::<(), io::Error>(())
        };
        let message = chain(&close(Work::Threads, step, LIMIT).await.unwrap_err());
        assert!(message.contains("did not respond within 10s"), "{message}");
        drop(resume);
    }

    #[tokio::test]
    async fn the_result_of_closing_the_store_is_returned() {
        let well = || Ok::<(), io::Error>(());
        close(Work::Threads, well, LIMIT).await.unwrap();
        let full = || Err(io::Error::other("no space left"));
        let message = chain(&close(Work::Threads, full, LIMIT).await.unwrap_err());
        assert!(message.contains("no space left"), "{message}");
        let panics = || -> Result<(), io::Error> { panic!("dropped") };
        let message = chain(&close(Work::Threads, panics, LIMIT).await.unwrap_err());
        assert!(message.contains("panicked"), "{message}");
    }
}
