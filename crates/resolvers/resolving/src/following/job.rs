//! The node's side of the job that disables outdated entries and renews derived lines (ADR 86).
//!
//! The node only asks for a run, and reads the report. `machine::job` does the work as root.

use std::collections::BTreeMap;
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use dns::compare::Cause;
use dns::derived_lines::Changes;
use dns::ways::private_zone_for;
use following::Obstacles;
use hosts::RecordName;
use monitoring::resolver::ResolverState;
use node_config::config::Config;
use node_config::data_dir::FOLLOWING;
use node_config::image::{is_image, system_directory};
use proto::cluster::{ComparedName, DisabledEntry, FollowedResolver};
use publish::Work;
use raft_store::blocking::run_blocking;
use serde::{Deserialize, Serialize};
use tokio::process::{Child, Command};
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::Instant;

use super::readings::Readings;

/// What the job has found at its last run. Each reason is the end of a sentence.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct JobReport {
    /// Why it can disable no entry.
    pub obstacle: Option<String>,
    /// Why it cannot disable the entries of a key.
    pub obstacles: BTreeMap<String, String>,
    /// Why a change that is due waits.
    pub delay: Option<String>,
    /// Whether it leaves the stale lines to the user.
    pub leaves_lines: bool,
    /// The private domains whose trust anchor or zone it does not add.
    pub left_domains: Vec<String>,
    /// The last entries that it has disabled.
    pub disabled: Vec<ReportedEntry>,
}

/// A disabled entry in a [`JobReport`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ReportedEntry {
    /// The names of its group.
    pub names: Vec<String>,
    pub path: String,
    pub text: String,
    pub unix_millis: u64,
}

impl JobReport {
    /// The path of the report. Only root writes it, and only when it changes.
    pub fn path() -> PathBuf {
        system_directory().join("edits.json")
    }

    /// `None` before the first run.
    ///
    /// # Errors
    /// The file cannot be read, or is invalid.
    pub fn read(path: &Path) -> io::Result<Option<Self>> {
        let file = match File::open(path) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(None),
            opened => opened?,
        };
        let reader = io::BufReader::new(file.take(REPORT_BYTES_MAX));
        Ok(Some(serde_json::from_reader(reader)?))
    }

    /// When to run again without a request. No file shows the end of each obstacle, such as a read-only mount.
    pub fn pause(&self) -> Option<Duration> {
        let has_obstacle = self.obstacle.is_some() || !self.obstacles.is_empty();
        (has_obstacle || self.delay.is_some() || self.leaves_lines).then_some(OBSTACLE_PAUSE)
    }
}

/// The empty file by which the node asks the service of the job for a run.
pub fn request_path(config: &Config) -> PathBuf {
    config.data_dir.join(FOLLOWING).join("EDITS_REQUEST")
}

/// The names among the `differences` of a resolver that a zone could serve.
pub fn unreached_names<'a>(differences: impl Iterator<Item = &'a ComparedName>) -> Vec<RecordName> {
    let codes = [Cause::NoPort, Cause::NoZone].map(Cause::code);
    let unreached = differences.filter(|name| codes.contains(&name.cause.as_str()));
    unreached
        .filter_map(|name| name.name.parse().ok())
        .collect()
}

/// Requests the job, and passes its report on.
pub(super) struct Job {
    work: Work,
    starter: Starter,
    report_path: PathBuf,
    /// The inode and the time of the file that `report` is from.
    report_mark: Option<Mark>,
    report: JobReport,
    followed: watch::Receiver<BTreeMap<String, FollowedResolver>>,
    resolver: Option<watch::Sender<ResolverState>>,
    /// The work that the last request was made for.
    requested: Due,
    requested_at: Instant,
    /// Whether something has changed since.
    is_wanted: bool,
}

enum Starter {
    /// systemd runs a service that waits for this file. It has the time since which the file waits.
    Service(PathBuf, Option<Instant>),
    /// The node runs the job, as on OpenWrt and in the image. It has the last process, and the pause after a failure.
    Node(Option<Child>, Duration),
}

/// The work for the job.
#[derive(Clone, PartialEq, Default)]
struct Due {
    outdated: Vec<String>,
    lines: Changes,
    /// The private domains that lack a trust anchor or a zone.
    domains: Vec<String>,
    /// Counts the restarts of the resolver while there are such domains. An upgraded dnsmasq may take a trust anchor.
    settings_changes: u64,
}

type Mark = (u64, i64, i64);

/// What a poll has found in the files of the resolver.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FileChange {
    Nothing,
    /// Only metadata, or text that is no entry.
    Touched,
    Edited,
}

impl Job {
    /// `root` is the directory with `etc`.
    pub(super) fn new(
        config: &Config,
        root: &Path,
        followers: &super::Followers,
        resolver: Option<watch::Sender<ResolverState>>,
    ) -> Self {
        let has_systemd = root.join("run/systemd/system").is_dir();
        let starter = if is_image() || (!has_systemd && root.join("sbin/procd").exists()) {
            Starter::Node(None, ERROR_PAUSE_MIN)
        } else {
            Starter::Service(request_path(config), None)
        };
        let path = JobReport::path();
        Self {
            work: followers.handles.work,
            starter,
            report_path: root.join(path.strip_prefix("/").unwrap_or(&path)),
            report_mark: None,
            report: without_report("the job that disables entries there has not run yet".into()),
            followed: followers.reports.subscribe(),
            resolver,
            requested: Due::default(),
            requested_at: Instant::now(),
            is_wanted: true,
        }
    }

    /// Gives `readings` the newest report.
    pub(super) async fn pass_report(&mut self, readings: &Readings) -> Result<(), JoinError> {
        let path = self.report_path.clone();
        let known = self.report_mark;
        let read = run_blocking(self.work, move || read_if_changed(&path, known)).await?;
        if let Some((mark, report)) = read {
            self.report_mark = Some(mark);
            self.report = report;
        }

        let report = &self.report;
        readings.set_obstacles(Some(Obstacles {
            of_all: report.obstacle.clone(),
            by_key: report.obstacles.clone(),
        }));
        let is_absent = matches!(self.starter, Starter::Service(_, Some(since)) if since.elapsed() >= ABSENCE_TIME);
        if is_absent {
            readings.set_delay(Some(ABSENT.to_owned()));
        } else {
            readings.set_delay(report.delay.clone());
        }
        readings.set_disabled(report.disabled.iter().map(to_wire).collect());

        let renews_lines = !is_absent && !report.leaves_lines;
        if let Some(resolver) = &self.resolver {
            resolver.send_if_modified(|state| {
                let is_changed =
                    state.renews_lines != renews_lines || state.left_domains != report.left_domains;
                state.renews_lines = renews_lines;
                state.left_domains.clone_from(&report.left_domains);
                is_changed
            });
        }
        Ok(())
    }

    /// Asks for a run if there is new work, if work is left, or if the obstacles may have changed.
    pub(super) async fn request_if_due(&mut self, change: FileChange) -> Result<(), JoinError> {
        let due = self.due();
        let waited = self.requested_at.elapsed();
        let is_left = |domain: &String| self.report.left_domains.contains(domain);
        let has_stale_lines = !due.lines.is_empty() || !due.domains.iter().all(is_left);
        let has_work = !due.outdated.is_empty() || (has_stale_lines && !self.report.leaves_lines);
        self.is_wanted |= change == FileChange::Edited
            || due != self.requested
            || (has_work && waited >= WORK_PAUSE);

        let is_requested = match &mut self.starter {
            Starter::Service(path, since) => {
                // A run of the service is cheap enough to notice a new mode of a file.
                self.is_wanted |= change == FileChange::Touched;
                request_service(path, since, self.is_wanted, self.work).await?
            }
            Starter::Node(child, error_pause) => {
                self.is_wanted |= self.report.pause().is_some_and(|pause| waited >= pause);
                let run = Run::of(child);
                let starts = match run {
                    Run::Running => false,
                    Run::Ended => self.is_wanted,
                    Run::Failed => self.is_wanted || waited >= *error_pause,
                };
                if starts {
                    *error_pause = match run {
                        Run::Failed => OBSTACLE_PAUSE.min(*error_pause * 2),
                        Run::Running | Run::Ended => ERROR_PAUSE_MIN,
                    };
                    *child = start();
                }
                starts
            }
        };
        if is_requested {
            self.is_wanted = false;
            self.requested = due;
            self.requested_at = Instant::now();
        }
        Ok(())
    }

    /// Returns when the follower has reported a change.
    pub(super) async fn until_reported(&mut self) {
        if self.followed.changed().await.is_err() {
            std::future::pending().await
        }
    }

    fn due(&self) -> Due {
        let mut due = Due::default();
        if let Some(own) = self.followed.borrow().get("") {
            due.outdated.clone_from(&own.outdated);
        }
        if let Some(resolver) = &self.resolver {
            let state = resolver.borrow();
            due.lines = state.stale_lines.clone();
            let mut domains = state.lacking_trust_anchor.clone();
            let unreached = unreached_names(state.differences.iter());
            domains.extend(unreached.iter().filter_map(private_zone_for));
            due.domains = domains.iter().map(ToString::to_string).collect();
            if !domains.is_empty() {
                due.settings_changes = state.settings_changes;
            }
        }
        due
    }
}

/// Creates the request if it `is_wanted`, and returns whether it did. `since` ends when the service has taken the request.
async fn request_service(
    path: &Path,
    since: &mut Option<Instant>,
    is_wanted: bool,
    work: Work,
) -> Result<bool, JoinError> {
    if !is_wanted && since.is_none() {
        return Ok(false);
    }
    let path = path.to_owned();
    let has_waited = since.is_some_and(|since| since.elapsed() >= WORK_PAUSE);
    let request = move || {
        let was_open = path.exists();
        if was_open && has_waited && is_changing_resolver() {
            return Ok(Request::BehindChange);
        }
        if is_wanted && !was_open {
            path.parent().map_or(Ok(()), fs::create_dir_all)?;
            File::create(&path)?;
        }
        io::Result::Ok(if was_open {
            Request::Open
        } else {
            Request::Taken
        })
    };
    match run_blocking(work, request).await? {
        Ok(Request::BehindChange) => *since = Some(Instant::now()),
        Ok(Request::Taken) => *since = is_wanted.then(Instant::now),
        Ok(Request::Open) => _ = since.get_or_insert_with(Instant::now),
        Err(error) => tracing::warn!(%error, "cannot request the job that disables entries"),
    }
    Ok(is_wanted)
}

/// The state of the last request to the service.
enum Request {
    Taken,
    Open,
    /// The service takes none while it changes the resolver, and the restart of a hung one takes minutes.
    BehindChange,
}

/// Whether the job has the lock that it takes for a change. The user's commands only share that lock.
fn is_changing_resolver() -> bool {
    let directory = File::open(system_directory());
    directory.is_ok_and(|open| matches!(open.try_lock_shared(), Err(TryLockError::WouldBlock)))
}

/// The state of the last process that the node has started.
#[derive(Clone, Copy)]
enum Run {
    Running,
    Ended,
    /// Also after a kill, when the next run must finish its change.
    Failed,
}

impl Run {
    fn of(child: &mut Option<Child>) -> Self {
        match child.as_mut().map(Child::try_wait) {
            Some(Ok(None)) => Self::Running,
            None => Self::Ended,
            Some(Ok(Some(status))) if status.success() => Self::Ended,
            Some(Ok(Some(_)) | Err(_)) => Self::Failed,
        }
    }
}

/// The process outlives a node that stops, so that it ends its change. It logs where the node does.
fn start() -> Option<Child> {
    let started = std::env::current_exe().and_then(|program| {
        let mut command = Command::new(program);
        command.args(["dns", "edits"]).stdin(Stdio::null()).spawn()
    });
    started
        .inspect_err(|error| tracing::warn!(%error, "cannot start the job that disables entries"))
        .ok()
}

/// `None` if there is no report, or if it still has the mark `known`.
fn read_if_changed(path: &Path, known: Option<Mark>) -> Option<(Mark, JobReport)> {
    let file = path.metadata().ok()?;
    let mark = (file.ino(), file.ctime(), file.ctime_nsec());
    if known == Some(mark) {
        return None;
    }
    let report = JobReport::read(path).unwrap_or_else(|cause| {
        let path = path.display();
        Some(without_report(format!("{path} is unreadable: {cause}")))
    });
    Some((mark, report?))
}

fn without_report(why: String) -> JobReport {
    JobReport {
        obstacle: Some(why),
        ..JobReport::default()
    }
}

fn to_wire(entry: &ReportedEntry) -> DisabledEntry {
    DisabledEntry {
        names: entry.names.clone(),
        place: entry.path.clone(),
        text: entry.text.clone(),
        unix_millis: entry.unix_millis,
    }
}

const ABSENT: &str = "the service router-hosts-edits does not respond";

/// How long a request may wait while the service changes nothing. A run waits 15 s for its turn.
const ABSENCE_TIME: Duration = Duration::from_secs(25);

/// The time between two requests for the same work.
const WORK_PAUSE: Duration = Duration::from_secs(5);

const ERROR_PAUSE_MIN: Duration = Duration::from_secs(1);
const OBSTACLE_PAUSE: Duration = Duration::from_secs(60);

/// An obstacle for each name of 10,000 rows fits.
const REPORT_BYTES_MAX: u64 = 32 << 20;
