//! Scheduled snapshots: when the leader creates one, and which snapshots count as such.
//!
//! The schedule has no state of its own: it follows from the newest scheduled snapshot and the history, so it continues
//! across elections and restarts. The interval begins with the first change after that snapshot. An idle cluster thus
//! gets no snapshot right after a mistake, which could push the one before it beyond the size limit.

use std::time::Duration;

use crate::change::Command;
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::snapshot::{Label, Snapshot};
use crate::value::{Actor, Role, Timestamp};

/// The trigger of scheduled snapshots.
pub(crate) const SCHEDULED: &str = "scheduled";

/// Whether a snapshot with this trigger and caller is a scheduled one. Users may give theirs the same trigger.
pub(crate) fn is_scheduled(trigger: &Label, by: &Actor) -> bool {
    by.role == Role::Node && trigger.as_str() == SCHEDULED
}

impl Snapshot {
    /// Whether a leader has created it by its schedule.
    pub(crate) fn is_scheduled(&self) -> bool {
        is_scheduled(&self.trigger, &self.by)
    }
}

impl Command {
    /// The command with which a leader creates a scheduled snapshot.
    pub fn scheduled_snapshot() -> Self {
        Self::CreateSnapshot {
            name: None,
            trigger: Some(Label::own(SCHEDULED)),
        }
    }
}

impl Projection {
    /// Whether a scheduled snapshot is due at `now`: the first one as soon as there are hosts or records, and each further
    /// one `every` after the first change that the one before lacks, or at once if a wrong clock has put that change
    /// into the future.
    pub fn is_snapshot_due(&self, every: Duration, now: Timestamp) -> bool {
        let Some(last) = self.snapshots().rev().find(|one| one.is_scheduled()) else {
            return self.len() + self.records_len() > 0;
        };
        let mut sizes = self.kept_snapshots().sizes();
        let has_changed = sizes.any(|(one, records)| one.revision >= last.revision && records > 0);
        // If the history has lost the first change, it may be as old as the snapshot.
        let first_change = || {
            let mut later = self.changes_after(last.revision).ok()?;
            Some(later.find(|change| change.hosts > 0)?.time)
        };
        // Below this format every further change would be in the future, too, and get a snapshot.
        let level = self.position().level;
        let has_times = level.is_some_and(|level| level.format >= FormatLevel::CLOCKS);
        has_changed && {
            let first = first_change().unwrap_or(last.created);
            first.plus(every) <= now || (has_times && first > now.plus(AHEAD_MAX))
        }
    }
}

/// How far a change may be in the future: the clocks of two leaders are each up to 5 minutes from the median.
const AHEAD_MAX: Duration = Duration::from_secs(10 * 60);
