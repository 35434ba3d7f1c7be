//! The node's side of the job that disables outdated entries and renews derived lines (ADR 86).
//!
//! The node only asks for a run, and reads the report. `machine::job` does the work in the root service.

use std::collections::BTreeMap;

use std::io::{self, ErrorKind, Read as _};

use std::path::{Path, PathBuf};

use std::time::Duration;

use dns::compare::Cause;
use dns::derived_lines::Changes;
use dns::ways::private_zone_for;
use following::Obstacles;
use hosts::RecordName;
use monitoring::resolver::ResolverState;
use node_config::image::system_directory;
use proto::cluster::{ComparedName, DisabledEntry, FollowedResolver};
use publish::root::{self, Request};
use publish::{FileMark, Work, readable};
use raft_store::blocking::run_blocking;
use serde::{Deserialize, Serialize};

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
        let file = match readable::open(path) {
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

    report_path: PathBuf,
    /// The metadata of the file that `report` is from.
    report_mark: Option<FileMark>,
    report: JobReport,
    followed: watch::Receiver<BTreeMap<String, FollowedResolver>>,
    resolver: Option<watch::Sender<ResolverState>>,
    /// The changes of `resolver`.
    checks: Option<watch::Receiver<ResolverState>>,
    /// The work that the last request was made for.
    requested: Due,
    requested_at: Instant,
    /// Whether something has changed since.
    is_wanted: bool,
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

impl Job {
    /// `root` is the directory with `etc`.
    pub(super) fn new(
        root: &Path,
        followers: &super::Followers,
        resolver: Option<watch::Sender<ResolverState>>,
    ) -> Self {
        let path = JobReport::path();
        Self {
            work: followers.handles.work,
            report_path: root.join(path.strip_prefix("/").unwrap_or(&path)),
            report_mark: None,
            report: without_report("the job that disables entries there has not run yet".into()),
            followed: followers.reports.subscribe(),
            checks: resolver.as_ref().map(watch::Sender::subscribe),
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
        let is_absent = root::service().is_none();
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
    pub(super) async fn request_if_due(&mut self, have_files_changed: bool) {
        let due = self.due();
        let waited = self.requested_at.elapsed();
        let has_work = self.has_work(&due);
        // A run is cheap enough to notice a new mode of a file.
        self.is_wanted |=
            have_files_changed || due != self.requested || (has_work && waited >= WORK_PAUSE);

        if !self.is_wanted {
            return;
        }
        let Some(service) = root::service() else {
            return;
        };
        let request = async { service.begin(&Request::Review)?.answer::<()>().await };
        match request.await {
            Ok(()) => {
                self.is_wanted = false;
                self.requested = due;
                self.requested_at = Instant::now();
            }
            // The status names a service that is absent, and the next poll asks again.
            Err(error) => tracing::debug!(%error, "cannot request the job that disables entries"),
        }
    }

    /// Whether a request must be repeated, even if nothing changes.
    pub(super) fn is_pending(&self) -> bool {
        root::service().is_some() && (self.is_wanted || self.has_work(&self.requested))
    }

    /// The file in which the job reports.
    pub(super) fn report_path(&self) -> &Path {
        &self.report_path
    }

    /// Returns when the follower has reported a change, or the resolver check has found other work.
    pub(super) async fn until_reported(&mut self) {
        loop {
            let checked = async { self.checks.as_mut()?.changed().await.ok() };
            tokio::select! {
                biased;
                Ok(()) = self.followed.changed() => return,
                Some(()) = checked => {}
                else => std::future::pending().await,
            }
            if !self.is_wanted && self.due() != self.requested {
                return;
            }
        }
    }

    fn has_work(&self, due: &Due) -> bool {
        let is_left = |domain: &String| self.report.left_domains.contains(domain);
        let has_stale_lines = !due.lines.is_empty() || !due.domains.iter().all(is_left);
        !due.outdated.is_empty() || (has_stale_lines && !self.report.leaves_lines)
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

/// `None` if there is no report, or if it still has the mark `known`.
fn read_if_changed(path: &Path, known: Option<FileMark>) -> Option<(FileMark, JobReport)> {
    let mark = readable::status(path).ok()?.mark;
    if known == Some(mark) {
        return None;
    }
    let report = match JobReport::read(path) {
        Ok(report) => report,
        // The next poll reads it again.
        Err(cause) if cause.kind() == ErrorKind::NotConnected => None,
        Err(cause) => Some(without_report(format!(
            "{} is unreadable: {cause}",
            path.display()
        ))),
    };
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

const ABSENT: &str = "the node runs without `--root-service`";

/// The time between two requests for the same work.
const WORK_PAUSE: Duration = Duration::from_secs(5);

const OBSTACLE_PAUSE: Duration = Duration::from_secs(60);

/// An obstacle for each name of 10,000 rows fits.
const REPORT_BYTES_MAX: u64 = 32 << 20;
