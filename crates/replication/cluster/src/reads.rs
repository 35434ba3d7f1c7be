//! Consistent reads on any node.
//!
//! For a linearizable read, the node requests a read index from the leader, waits until it has applied that index, and
//! answers from its own projection. Reads that arrive during a request share the next one: a request that began before
//! a read cannot serve it.

use crate::forward::{Forwarder, ReadError};
use crate::limits::{CATCH_UP_TIME_MAX, CATCH_UP_TIME_MIN};
use raft_store::Applied;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::Instant;

/// Handle for reads.
#[derive(Clone, Debug)]
pub struct Reads {
    forwarder: Arc<Forwarder>,
    rounds: mpsc::Sender<Waiter>,
    applied: watch::Receiver<Arc<Applied>>,
}

/// The task that requests read indexes.
#[derive(Debug)]
pub struct Rounds {
    forwarder: Arc<Forwarder>,
    waiters: mpsc::Receiver<Waiter>,
}

type Waiter = (Instant, oneshot::Sender<Result<u64, Arc<ReadError>>>);

/// The most reads that wait for a read index. Further ones wait for a place in the queue.
const WAITERS_MAX: usize = 4096;

impl Reads {
    /// Creates the handle and its task.
    pub fn new(
        forwarder: Arc<Forwarder>,
        applied: watch::Receiver<Arc<Applied>>,
    ) -> (Self, Rounds) {
        let (rounds, waiters) = mpsc::channel(WAITERS_MAX);
        let reads = Self {
            forwarder: Arc::clone(&forwarder),
            rounds,
            applied,
        };
        (reads, Rounds { forwarder, waiters })
    }

    /// Returns what this node has applied, without waiting; other nodes may be ahead.
    pub fn local(&self) -> Arc<Applied> {
        Arc::clone(&self.applied.borrow())
    }

    /// Returns a receiver of the applied state, now and later.
    pub fn follow(&self) -> watch::Receiver<Arc<Applied>> {
        self.applied.clone()
    }

    /// Returns a view that contains every write acknowledged before this call began.
    ///
    /// # Errors
    /// No leader was confirmed by `deadline`, or this node did not catch up in time.
    pub async fn linearizable(&self, deadline: Instant) -> Result<Arc<Applied>, Arc<ReadError>> {
        let (sender, index) = oneshot::channel();
        let stopped = || Arc::new(ReadError::Stopped);
        let round = async {
            let waiting = self.rounds.send((deadline, sender)).await;
            waiting.map_err(|_| stopped())?;
            index.await.map_err(|_| stopped())?
        };
        // The request may take as long as the latest deadline of its readers; this one's may be earlier.
        let index = match tokio::time::timeout_at(deadline, round).await {
            Ok(index) => index?,
            Err(_) => return Err(Arc::new(ReadError::NoLeader(self.forwarder.missing()))),
        };
        let mut applied = self.applied.clone();
        let caught_up = applied.wait_for(|applied| applied.index() >= Some(index));
        let now = Instant::now();
        let catch_up = catch_up_time(deadline.saturating_duration_since(now));
        match tokio::time::timeout_at(now + catch_up, caught_up).await {
            Ok(Ok(applied)) => Ok(Arc::clone(&applied)),
            Ok(Err(_)) => Err(stopped()),
            Err(_) => Err(Arc::new(ReadError::Behind { index })),
        }
    }
}

/// How long a read whose deadline is in `left` waits for this node to catch up. After that, the client still has time
/// to try another node.
fn catch_up_time(left: Duration) -> Duration {
    (left / 2)
        .clamp(CATCH_UP_TIME_MIN, CATCH_UP_TIME_MAX)
        .min(left)
}

impl Rounds {
    /// Requests read indexes. Readers get the error of a failed request.
    pub async fn run(mut self) {
        let mut batch = Vec::new();
        while self.waiters.recv_many(&mut batch, WAITERS_MAX).await > 0 {
            // The latest deadline counts.
            let deadline = batch.iter().map(|(deadline, _)| *deadline).max();
            let Some(deadline) = deadline else { continue };
            let result = self.forwarder.read_index(deadline).await.map_err(Arc::new);
            for (_, waiter) in batch.drain(..) {
                // The reader may have gone.
                let _gone = waiter.send(result.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_that_is_behind_leaves_time_for_another_one() {
        for (left, waits) in [(120, 10), (10, 5), (1, 1), (0, 0)] {
            let left = Duration::from_secs(left);
            assert_eq!(catch_up_time(left), Duration::from_secs(waits), "{left:?}");
        }
    }
}
