//! Runs the hooks for alarms: commands that tell the operator of a problem, and of its end.
//!
//! An [`Alarm`] is a problem of the cluster that this node sees. A hook runs when one has lasted for its time
//! [`AlarmHook::after`], and again when it is over. A hook that fails runs again, at growing intervals. This runner is
//! separate from that of the other hooks, so a command that waits for the network delays no resolver.
//!
//! ```text
//! watch of alarms ── lasted? over? ──► a run, hook by hook ──► HookReport
//! ```

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hosts::{Revision, Timestamp};
use raft_store::blocking::run_blocking;
use raft_store::disk::{Disk, Work, read_to_end, replace};
use tokio::sync::watch;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{Facts, Hook, HookReport, HookResult, Shell, reached, run_once};
use crate::limits;

mod reported;

use reported::{Notice, Reported, State, Step};

/// A problem of a node or of the cluster, as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Alarm {
    /// 16 hexadecimal digits: the same for the same problem on every node, also if it returns later.
    pub id: String,
    /// The kind of problem.
    pub kind: AlarmKind,
    /// The node that has it. For a problem of the whole cluster, this node.
    pub node: String,
    /// One sentence with the problem and the next step.
    pub text: String,
    /// One sentence for the time when it is over.
    pub text_at_end: String,
    /// When this node first saw it, by its wall clock.
    pub since: Timestamp,
    /// The same, to measure how long it lasts.
    pub began: Instant,
    /// Whether the hooks of this node report its beginning. The leader reports other nodes, each node itself.
    pub is_reported_here: bool,
}

/// The kinds of problems.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum AlarmKind {
    /// A node does not answer.
    NodeSilent,
    /// No leader has a majority.
    NoQuorum,
    /// A hosts file lacks changes.
    FileLate,
    /// A hook of a hosts file fails.
    HookFails,
    /// A resolver does not answer from its hosts file.
    ResolverWrong,
    /// A certificate has expired, or expires soon.
    CertificateEnds,
    /// Nodes have different data.
    StatesDiffer,
    /// The flushes of a disk are so slow that changes wait.
    SlowDisk,
    /// A node has saved hosts that contradicted the leader's log.
    HostsSaved,
    /// Two nodes lack the third vote that they should have, or cannot use it.
    ThirdVote,
    /// A clock is wrong.
    ClockWrong,
    /// A reboot would delete the data of a node.
    DataInMemory,
    /// The links of the leader are so slow that changes may fail.
    SlowLinks,
    /// A failover name is not on its first choice.
    NameMoved,
    /// A failover name has no healthy address.
    NameDown,
    /// The check of an address fails.
    AddressDown,
    /// A node that a recovery or a restore has left behind still runs.
    FormerNode,
    /// The schedule of backups has ended.
    BackupMissing,
    /// A virtual address has no holder or several, or a machine cannot take it.
    Vip,
}

impl AlarmKind {
    /// The value of `ROUTER_HOSTS_ALARM`.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NodeSilent => "NODE_SILENT",
            Self::NoQuorum => "NO_QUORUM",
            Self::FileLate => "FILE_LATE",
            Self::HookFails => "HOOK_FAILS",
            Self::ResolverWrong => "RESOLVER_WRONG",
            Self::CertificateEnds => "CERTIFICATE_ENDS",
            Self::StatesDiffer => "STATES_DIFFER",
            Self::SlowDisk => "SLOW_DISK",
            Self::HostsSaved => "HOSTS_SAVED",
            Self::ThirdVote => "THIRD_VOTE",
            Self::ClockWrong => "CLOCK_WRONG",
            Self::DataInMemory => "DATA_IN_MEMORY",
            Self::SlowLinks => "SLOW_LINKS",
            Self::NameMoved => "NAME_MOVED",
            Self::NameDown => "NAME_DOWN",
            Self::AddressDown => "ADDRESS_DOWN",
            Self::FormerNode => "FORMER_NODE",
            Self::BackupMissing => "BACKUP_MISSING",
            Self::Vip => "VIP",
        }
    }

    /// How long such a problem lasts before a hook with this `after` runs. Clients notice a moved name at once, and its
    /// verdict is already confirmed by a majority. A schedule of backups has its own time.
    pub const fn wait(self, after: Duration) -> Duration {
        match self {
            Self::NameMoved | Self::NameDown | Self::BackupMissing => Duration::ZERO,
            _ => after,
        }
    }
}

/// A hook for alarms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AlarmHook {
    /// Its name, command and timeout.
    pub hook: Hook,
    /// How long a problem lasts before the hook runs.
    pub after: Duration,
}

/// The alarm hooks of a node, and what they need.
#[derive(Clone, Debug)]
pub struct AlarmOptions {
    /// The hooks; they run in this order.
    pub hooks: Vec<AlarmHook>,
    /// The node's name.
    pub node: String,
    /// Stores which alarms they have reported.
    pub file: AlarmFile,
}

/// Runs the hooks that are due until `stop`, which kills a running one. `alarms` has the present problems; `None`: they
/// are not known yet. `reports` contains a report for each hook from the start.
pub async fn run(
    stop: CancellationToken,
    mut alarms: watch::Receiver<Option<Vec<Alarm>>>,
    reports: watch::Sender<Vec<HookReport>>,
    shell: Arc<dyn Shell>,
    options: AlarmOptions,
) {
    let AlarmOptions { hooks, node, file } = options;
    if hooks.is_empty() {
        return stop.cancelled().await;
    }
    let never_run = |one: &AlarmHook| HookReport::never_run(&one.hook);
    reports.send_replace(hooks.iter().map(never_run).collect());
    // An alarm may have been reported by an earlier process, and its end must be, too.
    let mut stored = file.read().await;
    let restored = |one: AlarmHook| {
        let reported = Reported::restored(&one.hook.name, &stored);
        (one, reported)
    };
    let mut hooks: Vec<(AlarmHook, Reported)> = hooks.into_iter().map(restored).collect();
    let mut fed = true;
    loop {
        let current = alarms.borrow_and_update().clone();
        let mut has_run = false;
        let mut wake_at = BTreeSet::new();
        for (place, (one, reported)) in hooks.iter_mut().enumerate() {
            let Some(current) = &current else { break };
            let notice = match reported.next(current, one.after, Instant::now()) {
                Step::Run(notice) => notice,
                Step::Wait(until) => {
                    wake_at.extend(until);
                    continue;
                }
            };
            let facts = facts(&node, &notice);
            let run = run_once(&stop, &*shell, &one.hook, &facts, Revision::default(), 0).await;
            let result = run.result.clone();
            reports.send_modify(|reports| {
                if let Some(report) = reports.get_mut(place) {
                    report.record(run);
                }
            });
            if result == HookResult::Stopped {
                break;
            }
            has_run = true;
            let succeeded = result == HookResult::Succeeded;
            reported.note(notice, succeeded, Instant::now());
        }
        let lines = hooks.iter().map(|(one, all)| all.lines(&one.hook.name));
        let lines: String = lines.collect();
        if lines != stored {
            file.write(lines.clone()).await;
            stored = lines;
        }
        if has_run && !stop.is_cancelled() {
            continue;
        }
        tokio::select! {
            biased;
            () = stop.cancelled() => return,
            () = reached(wake_at.first().copied()) => {}
            changed = alarms.changed(), if fed => fed = changed.is_ok(),
        }
    }
}

/// The facts of the beginning and of the end of an alarm that is only a test.
pub(super) fn test_facts(node: &str) -> [Facts; 2] {
    [(State::Begins, "begins"), (State::Ends, "is over")].map(|(state, verb)| {
        let notice = Notice {
            id: "0".repeat(16),
            kind: "TEST".to_owned(),
            state,
            node: node.to_owned(),
            text: format!("A test of the alarms of {node} {verb}."),
            text_at_end: String::new(),
        };
        facts(node, &notice)
    })
}

fn facts(node: &str, notice: &Notice) -> Facts {
    [
        ("ROUTER_HOSTS_ALARM", notice.kind.clone()),
        ("ROUTER_HOSTS_ALARM_STATE", notice.state.as_str().to_owned()),
        ("ROUTER_HOSTS_ALARM_NODE", notice.node.clone()),
        ("ROUTER_HOSTS_ALARM_TEXT", notice.text.clone()),
        ("ROUTER_HOSTS_ALARM_ID", notice.id.clone()),
        ("ROUTER_HOSTS_NODE", node.to_owned()),
    ]
}

/// The file `ALARMS` in the data directory. It stores which alarms the hooks have reported, so that a later process
/// reports their ends. It is written only when a hook has reported an alarm, so it hardly wears flash memory.
#[derive(Clone, Debug)]
pub struct AlarmFile {
    /// The disk of the data directory.
    pub disk: Arc<dyn Disk>,
    /// The data directory, which exists.
    pub directory: PathBuf,
    /// Where reading and writing run.
    pub work: Work,
}

const FILE_NAME: &str = "ALARMS";

impl AlarmFile {
    /// Returns the stored lines; none if the file is missing. An error is logged.
    async fn read(&self) -> String {
        let (disk, path) = (Arc::clone(&self.disk), self.directory.join(FILE_NAME));
        let job = move || match disk.len(&path)? {
            Some(_) => read_to_end(&*disk, &path, limits::ALARM_FILE_BYTES_MAX),
            None => Ok(Vec::new()),
        };
        let read = run_blocking(self.work, job).await;
        match read.map_err(io::Error::from).flatten() {
            Ok(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            Err(cause) => {
                let directory = self.directory.display();
                warn!(%directory, %cause, "cannot read the reported alarms: their ends are not reported");
                String::new()
            }
        }
    }

    /// Stores these lines. An error is logged.
    async fn write(&self, lines: String) {
        let (disk, path) = (Arc::clone(&self.disk), self.directory.join(FILE_NAME));
        let job = move || replace(&*disk, &path, lines.as_bytes()).map(drop);
        let written = run_blocking(self.work, job).await;
        if let Err(cause) = written.map_err(io::Error::from).flatten() {
            let directory = self.directory.display();
            warn!(%directory, %cause, "cannot store the reported alarms: after a restart, their ends are not reported");
        }
    }
}
