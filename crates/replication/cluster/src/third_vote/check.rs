//! Reads the name of the file on request, so that the status does not show the result of an old poll.

use super::{Inner, ThirdVote};
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long a status waits for the folder. A sleeping disk needs longer: the status then says that it has no answer.
pub const CHECK_TIME: Duration = Duration::from_millis(500);

/// After this time, a job counts as waiting for the folder. A check that has timed out has a job of this age.
const WAITING_AFTER: Duration = Duration::from_millis(400);

/// The shortest time between two requested checks: clients must not keep the folder from the job that takes the file.
const CHECK_PAUSE: Duration = Duration::from_secs(1);

/// How often a check looks whether its job has ended.
const RESULT_INTERVAL: Duration = Duration::from_millis(5);

impl ThirdVote {
    /// Has the keeper read the name now, and waits for the result, for [`CHECK_TIME`] at most. A node that holds the file,
    /// or is trying to take it, uses the folder anyway.
    pub async fn check(&self) {
        if !self.request_poll() {
            return;
        }
        self.wake.notify_one();
        let ended = async {
            while self.inner().is_polling() {
                sleep(RESULT_INTERVAL).await;
            }
        };
        // The report shows a folder that is late.
        let _late = timeout(CHECK_TIME, ended).await;
    }

    /// Makes a poll due, unless one was just requested. Returns whether this node polls at all.
    fn request_poll(&self) -> bool {
        let mut inner = self.inner();
        let is_silent = |other| self.peers.is_silent(other, self.ask_after);
        let is_idle = inner.voter().is_some_and(|file| {
            // A poll would clear the problem that the last attempt to take the file has found.
            let has_failed = file.problem.is_some() && file.other.is_some_and(is_silent);
            file.name.is_none() && !has_failed
        });
        if !is_idle || inner.folder.is_none() || inner.is_leaving || inner.is_waiting() {
            return false;
        }
        let now = Instant::now();
        if inner.checked_at.is_none_or(|at| now >= at + CHECK_PAUSE) {
            inner.checked_at = Some(now);
            if let Some(file) = &mut inner.file {
                file.poll_at = now;
            }
        }
        true
    }
}

impl Inner {
    /// Whether a job has waited for the folder for longer than one that is awake needs.
    pub(super) fn is_waiting(&self) -> bool {
        let is_late = |since: Instant| since.elapsed() >= WAITING_AFTER;
        self.busy_since.is_some_and(is_late)
    }

    /// Whether a poll is due, or a job has not ended.
    fn is_polling(&self) -> bool {
        let file = self.voter().filter(|file| file.name.is_none());
        self.busy_since.is_some() || file.is_some_and(|file| file.poll_at <= Instant::now())
    }
}
