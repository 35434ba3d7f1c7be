//! The resolver check: a task that asks the resolver of this machine after each write of the hosts file.
//!
//! `dns::check` selects the names and judges the answers; this task decides when to ask. It repeats a round after 50 ms,
//! doubling to 5 s, and asks one name a minute when idle. After 5 s of wrong answers it reports them and has the hooks
//! run again. A deleted name that still resolves then ends its round instead: it may come from DHCP.

mod ask;
#[cfg(test)]
mod tests;

pub use ask::{NoAnswer, ask};

use cluster::backoff::Backoff;
use cluster::network::Network;
use dns::check::Check;
use hosts::Revision;
use monitoring::resolver::{Path, ResolverState, Wrong};
use publish::limits::{HOOK_REPEAT, HOOK_REPEAT_MAX};
use publish::{Work, Written};
use raft_store::blocking::run_blocking;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;

/// The pauses before the attempts of a round. The hooks run in the first one. The longest one is the time until a
/// repaired resolver is noticed.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(50), Duration::from_secs(5));

/// The pauses between runs of the hooks while the answers are wrong.
const HOOK_PAUSES: Backoff = Backoff::new(HOOK_REPEAT, HOOK_REPEAT_MAX);

/// How long answers may be wrong: hooks rest for 1 s, and dnsmasq reads 100,000 lines in up to 2 s.
const GRACE: Duration = Duration::from_secs(5);

/// The pause between two rounds without a change.
const IDLE: Duration = Duration::from_secs(60);

/// The task.
pub(crate) struct ResolverCheck {
    pub(crate) network: Arc<dyn Network>,
    /// The content of the hosts file, from the publisher.
    pub(crate) written: watch::Receiver<Option<Written>>,
    /// The domains whose records reach the resolver. The root is the empty text.
    pub(crate) domains: Arc<[String]>,
    pub(crate) state: watch::Sender<ResolverState>,
    /// Makes the hooks for a written file run again.
    pub(crate) run_hooks: Arc<Notify>,
    /// Where two sets of names are compared.
    pub(crate) work: Work,
}

/// Attempts that have failed in a row.
struct Trouble {
    since: Instant,
    /// When the hooks run again, and the pause after that.
    hooks_at: Instant,
    hooks_pause: Duration,
}

impl ResolverCheck {
    /// # Errors
    /// The thread that compares names has panicked.
    pub(crate) async fn run(mut self, stop: CancellationToken) -> Result<(), JoinError> {
        stop.run_until_cancelled(self.follow())
            .await
            .unwrap_or(Ok(()))
    }

    async fn follow(&mut self) -> Result<(), JoinError> {
        let Written { revision, names } = self.next_written().await;
        let mut check = run_blocking(self.work, move || Check::new(revision, names)).await?;
        let (mut pause, mut trouble) = (PAUSES.first, None);
        let mut due = Instant::now() + pause;
        loop {
            tokio::select! {
                biased;
                () = sleep_until(due) => {
                    trouble = self.attempt(&mut check, trouble).await;
                    pause = match trouble {
                        Some(_) => PAUSES.after(pause),
                        None => PAUSES.first,
                    };
                    due = Instant::now() + check.round().map_or(IDLE, |_| pause);
                    let end = trouble.as_ref().map(|trouble| trouble.since + GRACE);
                    due = end.filter(|_| self.state.borrow().wrong.is_empty()).map_or(due, |end| end.min(due));
                }
                Written { revision, names } = self.next_written() => {
                    if check.has(&names) {
                        check.written(revision, names);
                    } else {
                        let job = move || {
                            check.written(revision, names);
                            check
                        };
                        check = run_blocking(self.work, job).await?;
                        if check.round().is_some() {
                            pause = PAUSES.first;
                            due = due.min(Instant::now() + pause);
                        }
                    }
                }
            }
            self.state.send_modify(|state| {
                state.answered = check.answered();
                state.is_checking = check.round().is_some();
            });
        }
    }

    /// Waits for the next write. After the end of the publisher, the node is about to stop.
    async fn next_written(&mut self) -> Written {
        while self.written.changed().await.is_ok() {
            if let Some(Written { revision, names }) = self.written.borrow_and_update().clone() {
                let names = names.with_records_in(Arc::clone(&self.domains));
                return Written { revision, names };
            }
        }
        pending().await
    }

    /// Asks the queries of the open round or a new one, and ends it unless an answer is wrong.
    async fn attempt(&self, check: &mut Check, trouble: Option<Trouble>) -> Option<Trouble> {
        let (address, began) = (self.state.borrow().address, Instant::now());
        let revision = check.begin();
        let (answer, is_deleted) = match ask(&*self.network, address, &check.queries()).await {
            Err(cause) => (cause.to_string(), false),
            Ok(answers) => match check.judge(&answers) {
                Err(mismatch) => (mismatch.to_string(), mismatch.is_deleted()),
                Ok(()) => {
                    self.end(check, revision, None);
                    return None;
                }
            },
        };
        let mut trouble = trouble.unwrap_or(Trouble {
            since: began,
            hooks_at: began + GRACE,
            hooks_pause: HOOK_PAUSES.first,
        });
        let since = trouble.since;
        if since.elapsed() < GRACE {
            return Some(trouble);
        }
        if is_deleted {
            tracing::info!(%address, %revision, "the resolver {answer}: it may have that name from DHCP");
            self.end(check, revision, Some(answer));
            return None;
        }
        if Instant::now() >= trouble.hooks_at {
            self.run_hooks.notify_one();
            trouble.hooks_at = Instant::now() + trouble.hooks_pause;
            trouble.hooks_pause = HOOK_PAUSES.after(trouble.hooks_pause);
        }
        self.state.send_modify(|state| {
            if state.wrong.is_empty() {
                tracing::warn!(%address, %revision, "the resolver {answer}");
            }
            let wrong = Wrong {
                since,
                revision,
                answer,
            };
            state.wrong.insert(Path::HostsFile, wrong);
        });
        Some(trouble)
    }

    /// Ends the round for `revision`. `lingering` is the answer for a deleted name that still resolves.
    fn end(&self, check: &mut Check, revision: Revision, lingering: Option<String>) {
        let first = Revision::new(check.answered().unwrap_or_default().get() + 1);
        check.end();
        self.state.send_modify(|state| {
            if state.wrong.remove(&Path::HostsFile).is_some() {
                tracing::info!(address = %state.address, %revision, "the resolver answers the hosts file again");
            }
            state.answered = check.answered();
            if let Some(answer) = lingering {
                state.unanswered = Some((first..=revision, answer));
            }
        });
    }
}
