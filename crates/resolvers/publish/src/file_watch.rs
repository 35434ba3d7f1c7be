//! Tells a task when to look at its files again: after a change that inotify reports, or else by a poll (ADR 14).
//!
//! A watch only chooses the moment. Its task still compares the metadata, so an event that is missed delays a change by
//! [`SLOW_POLL`] at most, and a needless one costs one look. Each round of a task has three steps:
//!
//! ```text
//! look at the files, and `set_paths` ──► `changed`, or another cause ──► `settle`
//! ```

#[cfg(target_os = "linux")]
mod inotify;
#[cfg(not(target_os = "linux"))]
#[path = "file_watch/unsupported.rs"]
mod inotify;

use std::collections::BTreeSet;
use std::ffi::OsString;
use std::mem;
use std::path::PathBuf;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout, timeout_at};

use crate::{Work, next_tick};
use inotify::Subscription;

/// The files and directories of one task. They need not exist, and may be behind symbolic links.
#[derive(Debug)]
pub struct FileWatch {
    /// `None` without inotify.
    subscription: Option<Subscription>,
    /// Marked as changed at each event.
    events: watch::Receiver<OpenFiles>,
    sender: watch::Sender<OpenFiles>,
    writers: Writers,
    poll: Duration,
    pace: Pace,
    paths: Vec<PathBuf>,
    /// When the watches for `paths` were added; `None` after an event, which may have replaced a file or a link.
    added_at: Option<std::time::Instant>,
    is_complete: bool,
    last_event: Instant,
}

/// How other programs write the files of a watch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writers {
    /// They close or rename a file when it is complete, as editors do.
    Close,
    /// They keep it open, as DHCP servers do. The task must recognise a part of a file by itself.
    KeepOpen,
}

/// The files that were written and not closed since, each as a watch descriptor with a name in that directory.
type OpenFiles = BTreeSet<(i32, OsString)>;

impl FileWatch {
    /// A watch without paths. `poll` is the time between two looks while a path cannot be watched, and during a storm of
    /// events. With [`Work::Inline`] it only polls, so that a simulation stays deterministic.
    pub fn new(work: Work, writers: Writers, poll: Duration) -> Self {
        let (sender, events) = watch::channel(OpenFiles::new());
        let subscription = match work {
            Work::Inline => None,
            Work::Threads => Subscription::new(sender.clone()),
        };
        Self {
            subscription,
            events,
            sender,
            writers,
            poll,
            pace: Pace::new(poll, LOOKS_BURST),
            paths: Vec::new(),
            added_at: None,
            is_complete: false,
            last_event: Instant::now(),
        }
    }

    /// Watches the `paths` of the last look; of a directory, the list of its entries. Blocks.
    pub fn set_paths(&mut self, paths: Vec<PathBuf>) {
        let Some(subscription) = &self.subscription else {
            return;
        };
        let is_recent = self.added_at.is_some_and(|at| at.elapsed() < SLOW_POLL);
        if is_recent && paths == self.paths {
            return;
        }
        self.is_complete = subscription.replace(&paths, self.writers);
        self.paths = paths;
        self.added_at = Some(std::time::Instant::now());
    }

    /// Whether inotify covers all paths. It does not on a network file system, without permission, or beyond its limits.
    pub const fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// Whether an event has come since the last [`Self::settle`].
    pub fn has_event(&self) -> bool {
        self.events.has_changed().unwrap_or(false)
    }

    /// Whether nothing has happened to the files for this `time`.
    pub fn is_quiet_for(&self, time: Duration) -> bool {
        !self.has_event() && self.last_event.elapsed() >= time
    }

    /// Returns at the next event, or when a poll is due. It may be cancelled.
    pub async fn changed(&mut self) {
        let poll = if self.is_complete {
            next_tick(Work::Threads, SLOW_POLL)
        } else {
            Instant::now() + self.poll
        };
        if timeout_at(poll, self.events.changed()).await.is_ok() {
            self.events.mark_changed();
        }
    }

    /// Waits until the files are complete: closed, and without an event for a moment. Call it before each further look.
    pub async fn settle(&mut self) {
        if !self.has_event() {
            return;
        }
        sleep(self.pace.delay(Instant::now())).await;
        if timeout(WRITE_TIME_MAX, self.until_quiet()).await.is_err() {
            self.sender
                .send_if_modified(|open| !mem::take(open).is_empty());
            self.events.mark_unchanged();
        }
        self.added_at = None;
        self.last_event = Instant::now();
    }

    async fn until_quiet(&mut self) {
        loop {
            let is_open = !self.events.borrow_and_update().is_empty();
            if is_open && self.writers == Writers::Close {
                // This value has a sender.
                _ = self.events.changed().await;
            } else if timeout(QUIET_TIME, self.events.changed()).await.is_err() {
                return;
            }
        }
    }
}

/// Lets a burst of rounds pass at once, and then one in each interval.
#[derive(Debug)]
struct Pace {
    interval: Duration,
    burst: u32,
    /// When the earlier rounds would have ended without a burst.
    busy_until: Option<Instant>,
}

impl Pace {
    const fn new(interval: Duration, burst: u32) -> Self {
        Self {
            interval,
            burst,
            busy_until: None,
        }
    }

    /// Counts a round, and returns how long it must wait.
    fn delay(&mut self, now: Instant) -> Duration {
        let end = self.busy_until.map_or(now, |end| end.max(now)) + self.interval;
        self.busy_until = Some(end);
        (end - now).saturating_sub(self.interval * self.burst)
    }
}

/// The time between two looks without an event. They find what inotify does not report, such as a new mount.
pub const SLOW_POLL: Duration = Duration::from_secs(10);

/// The longest gap between the steps of one save, such as the rename of the old file and the creation of the new one.
const QUIET_TIME: Duration = Duration::from_millis(10);

/// A file that stays open for longer is read as it is.
const WRITE_TIME_MAX: Duration = Duration::from_secs(1);

/// An edit with a restart of the resolver causes about 8 looks.
const LOOKS_BURST: u32 = 32;
