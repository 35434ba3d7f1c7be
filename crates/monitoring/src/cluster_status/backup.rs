//! The last backup and the state of its schedule, from two notes (ADR 47).

use super::StatusCollector;
use crate::cluster_view::changes_between;
use hosts::trust::BackupSchedule;
use hosts::{Actor, Projection, Revision, Timestamp};
use proto::cluster::{BackupStatus, ReportBackupRequest};
use proto::convert::timestamp_to_wire;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The counter is one above the revision of the last backup, and the text `MILLISECONDS<tab>CALLER`.
const LAST: &str = "backup";

/// The counter is odd after a scheduled run has failed, and the text has the cause.
const RUN: &str = "backup run";

/// The first change that the last backup lacks. The history may forget it, and the clock may be set back.
#[derive(Clone, Copy, Debug)]
pub struct Unsaved {
    backup: Revision,
    time: Timestamp,
    seen: Instant,
}

impl StatusCollector {
    /// Notes the result of a backup of the caller `by`.
    pub fn note_backup(&self, by: &Actor, report: &ReportBackupRequest) {
        let hosts = &Arc::clone(&self.applied.borrow()).projection;
        let ((last, _), (runs, _)) = (self.note(LAST), self.note(RUN));
        if report.error.is_empty() && report.revision >= last {
            let text = format!("{}\t{by}", self.clock.now().as_millis());
            self.raise_note(LAST, report.revision.saturating_add(1), &text);
        }
        let schedule = hosts.backup_schedule();
        if schedule.is_some_and(|it| it.by == *by && it.directory == report.directory)
            && (runs % 2 == 0) != report.error.is_empty()
        {
            self.raise_note(RUN, runs.saturating_add(1), &report.error);
        }
    }

    pub(crate) fn backup_status(&self, hosts: &Projection) -> BackupStatus {
        let (counter, text) = self.note(LAST);
        let revision = counter.saturating_sub(1);
        let (at, by) = text.split_once('\t').unwrap_or_default();
        let (last, schedule) = (Revision::new(revision), hosts.backup_schedule());
        let unsaved = self.unsaved(hosts, last);
        let (runs, failure) = self.note(RUN);
        let problem = schedule.and_then(|schedule| {
            let late = unsaved.filter(|it| self.age(it) > schedule.within);
            let failure = (runs % 2 == 1).then_some(&*failure);
            let is_revoked = hosts.is_revoked(&schedule.by);
            problem(schedule, is_revoked, failure, late.map(|it| it.time))
        });
        let at = at.parse().ok().map(Timestamp::from_millis);
        BackupStatus {
            last_at: at.map(timestamp_to_wire),
            last_by: by.to_owned(),
            last_revision: revision,
            schedule_by: schedule.map(|it| it.by.to_string()).unwrap_or_default(),
            directory: schedule.map(|it| it.directory.clone()).unwrap_or_default(),
            within_seconds: schedule.map_or(0, |it| it.within.as_secs()),
            keep: schedule.and_then(|it| it.keep).unwrap_or(0),
            unsaved_since: unsaved.map(|it| timestamp_to_wire(it.time)),
            unsaved_changes: 0,
            problem: problem.unwrap_or_default(),
        }
    }

    /// As [`Self::backup_status`], with the number of changes, which takes longer.
    pub(super) fn counted_backup_status(&self, hosts: &Projection) -> BackupStatus {
        let mut status = self.backup_status(hosts);
        let last = Revision::new(status.last_revision);
        status.unsaved_changes = changes_between(hosts, last, hosts.revision());
        status
    }

    /// How long the first change that the last backup lacks has waited.
    pub(crate) fn unsaved_time(&self) -> Duration {
        let unsaved = *self.unsaved.lock();
        unsaved.map_or(Duration::ZERO, |it| self.age(&it))
    }

    fn age(&self, unsaved: &Unsaved) -> Duration {
        let (now, then) = (self.clock.now().as_millis(), unsaved.time.as_millis());
        Duration::from_millis(now.saturating_sub(then)).max(unsaved.seen.elapsed())
    }

    fn unsaved(&self, hosts: &Projection, backup: Revision) -> Option<Unsaved> {
        let mut known = self.unsaved.lock();
        *known = known.filter(|it| it.backup == backup).or_else(|| {
            let later = hosts.history().rev().take_while(|it| it.revision > backup);
            later.last().map(|first| Unsaved {
                backup,
                time: first.time,
                seen: Instant::now(),
            })
        });
        *known
    }
}

/// Why a schedule counts as ended, and the command that repairs it.
fn problem(
    schedule: &BackupSchedule,
    is_revoked: bool,
    failure: Option<&str>,
    late_since: Option<Timestamp>,
) -> Option<String> {
    let BackupSchedule { by, directory, .. } = schedule;
    let place = by
        .root_of()
        .map_or_else(|| format!("of {by}"), |node| format!("on {node}"));
    let (cause, there) = match (failure, late_since) {
        _ if is_revoked => (
            "has ended, because its access is revoked".to_owned(),
            "on a node",
        ),
        (Some(failure), _) => (format!("has failed ({failure})"), THERE),
        (None, Some(since)) => (format!("has not saved the changes since {since}"), THERE),
        (None, None) => return None,
    };
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/-_.".contains(c);
    let word = match directory.chars().all(is_plain) {
        true => directory.clone(),
        false => format!("'{}'", directory.replace('\'', r"'\''")),
    };
    Some(format!(
        "the daily backup {place} {cause}: run `router-hosts backup schedule {word}` {there}"
    ))
}

const THERE: &str = "there or on another node";
