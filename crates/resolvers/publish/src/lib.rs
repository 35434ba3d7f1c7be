//! Writes the hosts file from the applied projection.
//!
//! An output file is always the complete rendering of some revision, and revisions on a node never go back, not even
//! across restarts: the publisher writes nothing older than a rendering of this cluster that it finds at the start. (That of
//! an earlier cluster with the same id does not count.) The latest projection wins: ten quick changes are one write, and
//! equal bytes are none. A failed write keeps the last good file, is reported in [`Published`] and is retried; it never
//! stops the node. In a file that others write, too, only the block between two marker lines is the rendering
//! ([`Mode::Block`]), and all this holds for the block.
//!
//! The servers file of dnsmasq and the aliases in the second hosts file are written first, so that one run of the hooks
//! covers all three files.
//!
//! ```text
//! projection ── render ──► bytes ── same as the file? ── replace ──► Published
//! ```

#![forbid(unsafe_code)]

use std::fmt::Debug;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{io, mem};

use futures::future::BoxFuture;
use hosts::failover::{Own, Site};
use hosts::{HostFields, Names, Projection, ResolverEntries, Revision};
use raft_store::Applied;
use raft_store::histogram::Histogram;
use raft_store::log::Log;
use tokio::sync::{Notify, watch};
use tokio::task::JoinError;
use tokio::time::{Instant, sleep_until, timeout};
use tokio_util::sync::CancellationToken;

use identity::uri_name::ClusterId;
use output::Output;

mod atomic_replace;
mod attempt;
mod backoff;
pub mod container;
mod current_file;
mod file_hash;
mod file_system;
pub mod file_watch;
pub mod hooks;
pub mod lease_file;
pub mod limits;
pub mod memory;
pub mod mounts;
mod output;
pub mod outputs;
pub mod own_name;
pub mod readable;
pub mod reservation_file;
pub mod resolver_settings;
pub mod root;
pub mod servers_file;
mod target_path;
mod tick;
pub mod unbound;
mod wait;
mod withdraw;

pub use atomic_replace::RealFiles;
pub use file_hash::FileHash;
pub use file_system::{Content, FileMark, Files, Overwrite, ReadSeek, ReplaceError, Replaced};
pub use raft_store::disk::Work;
pub use tick::{next_tick, tick};
pub use wait::{Waited, wait_published};
pub use withdraw::{WithdrawError, withdraw};

/// The state of the hosts file, and why it is not newer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Published {
    /// The path as configured; symbolic links are not resolved.
    pub path: PathBuf,
    /// Every change up to this revision is in the file. Never goes back, except from that of an earlier cluster with the
    /// same id. It is newer than the revision in the file's header if later changes rendered the same.
    pub revision: Revision,
    /// The file has changes that this node has not applied yet; it stays until the node has caught up.
    pub ahead: bool,
    /// The newest revision that the publisher tried to write, successfully or not.
    pub attempted: Revision,
    /// SHA-256 of the rendering in the file: of the whole file, or of the inside of its block. `None` until the file
    /// was written, or a rendering of this cluster was found in it.
    pub sha256: Option<FileHash>,
    /// How often this process has written the file.
    pub writes: u64,
    /// How often another process had changed the file, and the publisher repaired it.
    pub repairs: u64,
    /// How many attempts of this process to write the file have failed.
    pub failures: u64,
    /// Hosts in the newest rendering, without disabled and unselected ones; `None` before the first.
    pub entries: Option<usize>,
    /// Why the last attempt failed and what to do, in one line; `None` after a success.
    pub error: Option<String>,
    /// Problems of a file that was written, one line each.
    pub warnings: Vec<String>,
    /// Why the servers file of dnsmasq cannot be written. `warnings` has that, too.
    pub servers_error: Option<String>,
    /// The one of `warnings` about names that have a further address outside the block.
    pub other_lines_warning: Option<String>,
}

/// The content of the hosts file, as the publisher has written it.
#[derive(Clone, Debug)]
pub struct Written {
    /// As [`Published::revision`].
    pub revision: Revision,
    /// The names in the file.
    pub names: Names,
}

/// Describes a file that is [`Published::ahead`], for logs and statuses.
pub const AHEAD: &str = "ahead of this node, and stays until the node has caught up";

/// Which part of the file the node writes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize, serde::Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Mode {
    /// The lines between two markers. A file without markers gets them at its end. This is the default, because
    /// it removes no lines of others.
    #[default]
    Block,
    /// The whole file.
    Whole,
}

impl Published {
    /// The state before the file at `path` was read.
    pub fn nothing(path: PathBuf) -> Self {
        Self {
            path,
            revision: Revision::default(),
            ahead: false,
            attempted: Revision::default(),
            sha256: None,
            writes: 0,
            entries: None,
            repairs: 0,
            failures: 0,
            error: None,
            warnings: Vec::new(),
            servers_error: None,
            other_lines_warning: None,
        }
    }
}

/// Options of the publisher.
#[derive(Clone, Debug)]
pub struct PublishOptions {
    /// The hosts file, or a symbolic link to it.
    pub path: PathBuf,
    /// Which part of it the node writes.
    pub mode: Mode,
    /// Whether the file contains the comments of hosts.
    pub comments: bool,
    /// The site of the node, which selects among the hosts of names with a policy.
    pub site: Option<Site>,
    /// The verdicts of this node while it decides alone.
    pub own: watch::Receiver<Own>,
    /// What the resolver has by itself, and so does not get from the node.
    pub entries: watch::Receiver<ResolverEntries>,
    /// The rows in Pi-hole's shared list. They leave the file at a stop, so that an edit of the list counts without the node.
    pub listed: Option<watch::Receiver<Arc<[HostFields]>>>,
    /// The log, whose commit index is flushed before a revision with an autonomous or elected name is written.
    pub log: Option<Log>,
    /// Named in the file's header: the revision of another cluster's file does not count.
    pub cluster: ClusterId,
    /// The least time between two writes, 100 ms by default; the first change after a quiet time is written at once.
    ///
    /// The reason for 100 ms: each hosts file costs two flushes, of the file and of its directory, on the disk that
    /// also holds the log (unless `path` is on another file system, such as a tmpfs).
    pub debounce: Duration,
    /// How often the file is compared with what was written.
    pub check_every: Duration,
    /// Where rendering and writing run.
    pub work: Work,
    /// Notified when a file that is ahead of the node has a revision that the cluster does not have: an earlier cluster with
    /// the same id has written it.
    pub outdated: Arc<Notify>,
    /// Gets the duration of each successful attempt, with the rendering.
    pub durations: Arc<Histogram>,
    /// Gets the content of the file after each successful attempt, and each later revision that renders the same.
    pub written: Option<watch::Sender<Option<Written>>>,
    /// The servers file of dnsmasq, if the node writes one.
    pub servers_file: Option<servers_file::ServersFile>,
    /// The second hosts file, which gets the aliases of hosts, if the node has one.
    pub alias_file: Option<lease_file::LeaseFile>,
    /// The last revision in the file with the static leases, if the node has one.
    pub reserved: Option<watch::Receiver<Revision>>,
    /// Awaited before each write of a large file.
    pub turn: Option<Arc<dyn Turn>>,
}

/// Orders the writes of several nodes, because a resolver answers nothing while it reads a large file.
pub trait Turn: Debug + Send + Sync {
    /// Returns when this node may write `revision`.
    fn wait(&self, revision: Revision) -> BoxFuture<'_, ()>;
}

impl PublishOptions {
    /// Options for a node of `cluster` with its hosts file at `path`: whole file, no comments, no site, at most one write
    /// in 100 ms, a check every 2 s, work on a thread.
    pub fn new(path: PathBuf, cluster: ClusterId) -> Self {
        Self {
            path,
            mode: Mode::Whole,
            comments: false,
            site: None,
            own: watch::channel(None).1,
            entries: watch::Sender::default().subscribe(),
            listed: None,
            log: None,
            cluster,
            debounce: Duration::from_millis(100),
            check_every: limits::FILE_CHECK,
            work: Work::Threads,
            outdated: Arc::default(),
            durations: Arc::default(),
            written: None,
            servers_file: None,
            alias_file: None,
            reserved: None,
            turn: None,
        }
    }
}

/// Why the publisher stopped early. Errors of the output files are not among these: they are reported, and the write is
/// retried.
#[derive(Debug, thiserror::Error)]
pub enum PublishError {
    /// The thread that renders and writes panicked.
    #[error("the thread that writes the hosts file panicked")]
    Panicked(#[source] JoinError),
    /// The log has failed.
    #[error("cannot flush the commit index")]
    Log(#[source] io::Error),
}

/// Keeps the hosts file at the newest applied projection until `stop`, and reports its state in `published`. A write in
/// progress is finished before the return, and the [listed](PublishOptions::listed) rows leave the file.
/// If `source` is closed, its last value stays valid.
///
/// # Errors
/// [`PublishError`] if the worker thread panics, or the log fails.
pub async fn run(
    stop: CancellationToken,
    mut source: watch::Receiver<Arc<Applied>>,
    published: watch::Sender<Published>,
    files: Arc<dyn Files>,
    options: PublishOptions,
) -> Result<(), PublishError> {
    let outdated = Arc::clone(&options.outdated);
    let (mut own, turn) = (options.own.clone(), options.turn.clone());
    let mut entries = options.entries.clone();
    let mut root = root::Returns::from_now();
    stop.run_until_cancelled(until_read(&entries)).await;
    let mut output = Output::new(files, options, published).await;
    output.clean().await?;
    let mut fed = true;
    loop {
        let due = output.due(&served(&mut source, &mut own));
        let next_check = output.next_check();
        tokio::select! {
            biased;
            () = stop.cancelled() => {
                return output.leave_to_list(served(&mut source, &mut own)).await;
            }
            () = outdated.notified() => output.forget_revision(),
            () = root.next() => output.retry_now(),
            () = reached(due) => {
                let large = Some(served(&mut source, &mut own)).filter(|it| it.len() >= limits::LARGE_FILE_HOSTS);
                if let Some((turn, revision)) = turn.as_ref().zip(large.map(|it| it.revision())) {
                    stop.run_until_cancelled(turn.wait(revision)).await;
                }
                output.step(served(&mut source, &mut own)).await?;
            }
            () = sleep_until(next_check) => output.check().await?,
            cause = output.servers_cause() => {
                output.update_servers(served(&mut source, &mut own), cause).await?;
            }
            changed = source.changed(), if fed => fed = changed.is_ok(),
            Ok(()) = own.changed() => {}
            Ok(()) = entries.changed() => {}
        }
    }
}

/// Waits for the first reading of a followed resolver's entries, so that its files do not get them for a moment.
pub async fn until_read(entries: &watch::Receiver<ResolverEntries>) {
    let mut entries = entries.clone();
    let read = entries.wait_for(ResolverEntries::is_read);
    // Without them, the resolver still gets none of its own rows.
    let _unread = timeout(limits::ENTRIES_WAIT, read).await;
}

/// The newest state from which this node answers. It holds no lock of the channels.
fn served(
    source: &mut watch::Receiver<Arc<Applied>>,
    own: &mut watch::Receiver<Own>,
) -> Arc<Projection> {
    let own = own.borrow_and_update().clone();
    let shared = Arc::clone(&source.borrow_and_update().projection);
    shared.served(&own)
}

/// Reports every applied change as published until `stop`, for a node that writes no hosts file: calls that wait for
/// the files of all nodes do not wait for this one.
///
/// # Errors
/// None.
pub async fn without_file(
    stop: CancellationToken,
    mut source: watch::Receiver<Arc<Applied>>,
    published: watch::Sender<Published>,
) -> Result<(), PublishError> {
    let mut fed = true;
    loop {
        let revision = source.borrow_and_update().projection.revision();
        published.send_if_modified(|now| {
            now.attempted = revision;
            mem::replace(&mut now.revision, revision) != revision
        });
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            changed = source.changed(), if fed => fed = changed.is_ok(),
        }
    }
}

async fn reached(moment: Option<Instant>) {
    match moment {
        // A timer rounds up to whole milliseconds; an elapsed moment must not wait.
        Some(moment) if moment <= Instant::now() => {}
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}
