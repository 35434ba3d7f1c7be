//! The long-running tasks of a node, called parts: each has a name, a stop token and an owner that awaits it.
//!
//! The first part that ends early, with or without an error, stops the node, and the last line of the log names it.

use futures::FutureExt as _;
use futures::future::BoxFuture;
use std::collections::BTreeMap;
use std::error::Error;
use std::future::{Future, pending};
use std::time::Duration;
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The result of a part.
pub type PartResult = Result<(), Box<dyn Error + Send + Sync>>;

/// The running parts of one node.
#[derive(Debug, Default)]
pub struct Tasks {
    parts: JoinSet<(&'static str, PartResult)>,
    /// The names of the running parts, to name one that panics.
    names: BTreeMap<Id, &'static str>,
    stop: CancellationToken,
}

/// A part that ended although the node was not stopping, or that did not stop in time.
#[derive(Debug, thiserror::Error)]
#[error("the part `{part}` ended early")]
pub struct PartEnded {
    /// The part's name.
    pub part: &'static str,
    /// Its error, if it had one.
    #[source]
    pub cause: Option<Box<dyn Error + Send + Sync>>,
}

impl Tasks {
    /// Starts `part`, which cannot fail, and drops it at the stop. If it returns earlier, the node goes on: the part has
    /// done its work, or Raft has ended, which another part reports.
    pub fn until_stop(
        &mut self,
        name: &'static str,
        part: impl Future<Output = ()> + Send + 'static,
    ) {
        self.try_until_stop(name, part.then(|()| pending()));
    }

    /// Starts `part`, and drops it at the stop. If it returns earlier, the node stops.
    pub fn try_until_stop(
        &mut self,
        name: &'static str,
        part: impl Future<Output = PartResult> + Send + 'static,
    ) {
        let part = part.boxed();
        self.spawn(name, |stop| unless_stopped(part, stop));
    }

    /// Starts a `part` that must finish something at the stop. It must return soon after its token is cancelled.
    pub fn spawn<F, P>(&mut self, name: &'static str, part: P)
    where
        P: FnOnce(CancellationToken) -> F,
        F: Future<Output = PartResult> + Send + 'static,
    {
        self.spawn_boxed(name, Box::pin(part(self.stop.clone())));
    }

    /// Takes a boxed future, so that tokio's code for a task is compiled once, and not for each part.
    fn spawn_boxed(&mut self, name: &'static str, future: BoxFuture<'static, PartResult>) {
        let handle = self.parts.spawn(async move { (name, future.await) });
        self.names.insert(handle.id(), name);
    }

    /// Waits until a part ends before the node stops.
    pub async fn ended_early(&mut self) -> PartEnded {
        match self.parts.join_next().await {
            Some(Ok((part, result))) => PartEnded {
                part,
                cause: result.err(),
            },
            Some(Err(panicked)) => panicked_part(&self.names, panicked),
            None => pending().await,
        }
    }

    /// Stops all parts and waits for them, `grace` at most.
    ///
    /// # Errors
    /// The first part that failed while stopping, or did not stop in time.
    pub async fn stop(mut self, grace: Duration) -> Result<(), PartEnded> {
        self.stop.cancel();
        let mut failed = None;
        let drained = tokio::time::timeout(grace, async {
            while let Some(joined) = self.parts.join_next().await {
                let ended = match joined {
                    Ok((_, Ok(()))) => continue,
                    Ok((part, Err(cause))) => PartEnded {
                        part,
                        cause: Some(cause),
                    },
                    Err(panicked) => panicked_part(&self.names, panicked),
                };
                failed.get_or_insert(ended);
            }
        })
        .await;
        if drained.is_err() {
            let cause = format!("{} parts did not stop within {grace:?}", self.parts.len());
            self.parts.shutdown().await;
            failed.get_or_insert(PartEnded {
                part: "shutdown",
                cause: Some(cause.into()),
            });
        }
        failed.map_or(Ok(()), Err)
    }
}

async fn unless_stopped(
    part: BoxFuture<'static, PartResult>,
    stop: CancellationToken,
) -> PartResult {
    tokio::select! {
        biased;
        () = stop.cancelled() => Ok(()),
        ended = part => ended,
    }
}

fn panicked_part(names: &BTreeMap<Id, &'static str>, panicked: JoinError) -> PartEnded {
    PartEnded {
        part: names.get(&panicked.id()).copied().unwrap_or("task"),
        cause: Some(panicked.into()),
    }
}

/// Returns at `time`, or never.
pub async fn at(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => pending().await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_part_that_ends_early_is_named() {
        let mut tasks = Tasks::default();
        tasks.spawn("steady", |stop| async move {
            stop.cancelled().await;
            Ok(())
        });
        tasks.spawn("brittle", |_| async { Err("glass".into()) });
        let ended = tasks.ended_early().await;
        assert_eq!(ended.part, "brittle");
        assert_eq!(ended.cause.unwrap().to_string(), "glass");
        tasks.stop(Duration::from_secs(5)).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_part_that_can_fail_stops_the_node_by_returning() {
        let mut tasks = Tasks::default();
        tasks.until_stop("done", async {});
        tasks.until_stop("endless", pending());
        tasks.try_until_stop("waiting", pending());
        tasks.try_until_stop("late", tokio::time::sleep(Duration::from_secs(1)).map(Ok));
        assert_eq!(tasks.ended_early().await.part, "late");
        tasks.stop(Duration::from_secs(5)).await.unwrap();
    }

    #[tokio::test(start_paused = true)]
    async fn a_part_that_does_not_stop_is_aborted_after_the_grace_period() {
        let mut tasks = Tasks::default();
        tasks.spawn("deaf", |_| pending());
        let ended = tasks.stop(Duration::from_secs(1)).await.unwrap_err();
        assert_eq!(ended.part, "shutdown");
    }

    #[tokio::test]
    async fn a_part_that_panics_is_named() {
        let mut tasks = Tasks::default();
        tasks.spawn("glass", |_| async { panic!("dropped") });
        let ended = tasks.ended_early().await;
        assert_eq!(ended.part, "glass");
        assert!(ended.cause.is_some());
    }
}
