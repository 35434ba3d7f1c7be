//! The last backup and the state of its schedule, from two gossip entries (ADR 47).

use super::StatusCollector;
use crate::alarms::SharedGossip;
use crate::alarms::gossip::GossipEntry;
use crate::cluster_view::changes_between;
use findings::faults::settings::{BackupEnd, BackupFailure};
use hosts::{Actor, Projection, Revision, Role, Timestamp};
use proto::cluster::{BackupStatus, ReportBackupRequest};
use proto::convert::timestamp_to_wire;
use std::time::Duration;
use tokio::time::Instant;

/// The key of the gossip entry about the last backup. The counter is one above its revision; the text is
/// `MILLISECONDS<tab>CALLER`.
const LAST: &str = "backup";

/// The key of the gossip entry about scheduled runs. The gossip entry is open after a failed run, and its text has the
/// cause.
const RUN: &str = "backup run";

/// The first change that the last backup lacks. It is remembered, because the history may drop the change and the clock
/// may be set back.
#[derive(Clone, Copy, Debug)]
pub(super) struct Unsaved {
    backup: Revision,
    time: Timestamp,
    seen: Instant,
}

impl Unsaved {
    /// A change that a backup lacks is not older than the backup, whatever a wrong clock has stamped.
    fn new(backup: Revision, made_at: Timestamp, changed_at: Timestamp) -> Self {
        Self {
            backup,
            time: changed_at.max(made_at),
            seen: Instant::now(),
        }
    }

    fn age(&self, now: Timestamp) -> Duration {
        let millis = now.as_millis().saturating_sub(self.time.as_millis());
        Duration::from_millis(millis).max(self.seen.elapsed())
    }
}

/// Notes the result of a backup that the caller `by` reports at `now`.
pub fn note_backup(
    gossip: &SharedGossip,
    hosts: &Projection,
    by: &Actor,
    report: &ReportBackupRequest,
    now: Timestamp,
) {
    let [last, run] = both(gossip);
    let has_failed = !report.error.is_empty();
    if !has_failed && report.revision >= last.counter {
        let counter = report.revision.saturating_add(1);
        let text = format!("{}\t{by}", now.as_millis());
        gossip.raise(LAST, &GossipEntry { counter, text });
    }
    let schedule = hosts.backup_schedule();
    if schedule.is_some_and(|it| it.by == *by && it.directory == report.directory)
        && run.is_open() != has_failed
    {
        let (counter, text) = (run.counter.saturating_add(1), report.error.clone());
        gossip.raise(RUN, &GossipEntry { counter, text });
    }
}

impl StatusCollector {
    pub(crate) fn backup_status(&self, hosts: &Projection) -> BackupStatus {
        self.backup_status_and_end(hosts).0
    }

    /// The status, and why the schedule counts as ended.
    pub(super) fn backup_status_and_end(
        &self,
        hosts: &Projection,
    ) -> (BackupStatus, Option<BackupEnd>) {
        let [GossipEntry { counter, text }, run] = both(&self.gossip);
        let revision = counter.saturating_sub(1);
        let (at, by) = text.split_once('\t').unwrap_or_default();
        let (last, schedule) = (Revision::new(revision), hosts.backup_schedule());
        let at = at.parse().ok().map(Timestamp::from_millis);
        let unsaved = self.unsaved(hosts, last, at.unwrap_or_default());
        let end = schedule.and_then(|schedule| {
            let why = if hosts.is_revoked(&schedule.by) {
                self.why_revoked(&schedule.by)
            } else if run.is_open() {
                BackupFailure::Failed(run.text)
            } else {
                let late =
                    unsaved.filter(|it| it.age(self.handles.clock.now()) > schedule.within)?;
                BackupFailure::Late(late.time)
            };
            let (by, directory) = (schedule.by.clone(), schedule.directory.clone());
            Some(BackupEnd { by, directory, why })
        });
        let status = BackupStatus {
            last_at: at.map(timestamp_to_wire),
            last_by: by.to_owned(),
            last_revision: revision,
            schedule_by: schedule.map(|it| it.by.to_string()).unwrap_or_default(),
            directory: schedule.map(|it| it.directory.clone()).unwrap_or_default(),
            within_seconds: schedule.map_or(0, |it| it.within.as_secs()),
            keep: schedule.and_then(|it| it.keep).unwrap_or(0),
            unsaved_since: unsaved.map(|it| timestamp_to_wire(it.time)),
            unsaved_changes: 0,
            problem: end.as_ref().map(BackupEnd::sentence).unwrap_or_default(),
        };
        (status, end)
    }

    /// Why the caller `by` has lost its access. The name of root on a node ends with the id of that node.
    fn why_revoked(&self, by: &Actor) -> BackupFailure {
        let id = by.name.as_str().rsplit('.').next();
        match by.root_of().zip(id.and_then(|id| id.parse::<u64>().ok())) {
            Some((node, id)) if !self.handles.members.nodes().contains_key(&id) => {
                BackupFailure::NodeRemoved(node.to_owned())
            }
            _ => BackupFailure::Revoked,
        }
    }

    /// As [`Self::backup_status`], with the number of changes by users, which takes longer.
    pub(super) fn counted_backup_status(&self, hosts: &Projection) -> BackupStatus {
        let mut status = self.backup_status(hosts);
        let last = Revision::new(status.last_revision);
        status.unsaved_changes = users_changes(hosts, last);
        status
    }

    /// How long the first change that the last backup lacks has waited.
    pub(crate) fn unsaved_time(&self) -> Duration {
        let unsaved = *self.unsaved.lock();
        unsaved.map_or(Duration::ZERO, |it| it.age(self.handles.clock.now()))
    }

    fn unsaved(&self, hosts: &Projection, backup: Revision, made_at: Timestamp) -> Option<Unsaved> {
        let mut known = self.unsaved.lock();
        *known = known.filter(|it| it.backup == backup).or_else(|| {
            let later = hosts.history().rev().take_while(|it| it.revision > backup);
            later
                .last()
                .map(|first| Unsaved::new(backup, made_at, first.time))
        });
        *known
    }
}

/// How many changes users have made after `last`. Beyond the history, those of nodes count, too.
fn users_changes(hosts: &Projection, last: Revision) -> u64 {
    let Ok(changes) = hosts.changes_after(last) else {
        return changes_between(hosts, last, hosts.revision());
    };
    let requests = changes.map(|it| hosts.request_at(it.revision));
    let by_users = requests.filter(|it| it.is_none_or(|it| it.by.role != Role::Node));
    by_users.count() as u64
}

/// The gossip entries [`LAST`] and [`RUN`].
fn both(gossip: &SharedGossip) -> [GossipEntry; 2] {
    [LAST, RUN].map(|key| gossip.read().get(key).clone())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_wrong_clock_makes_no_change_older_than_the_backup_or_younger_than_its_wait() {
        let hour = |hours: u64| Timestamp::from_millis(hours * 3_600_000);
        let changed_at = |hours| Unsaved::new(Revision::new(5), hour(500), hour(hours));
        let all = [20, 502, 900].map(changed_at);
        tokio::time::advance(Duration::from_hours(1)).await;
        let ages = all.map(|it| it.age(hour(504)));
        assert_eq!(ages, [4, 2, 1].map(Duration::from_hours));
    }
}
