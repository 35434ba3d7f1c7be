//! Determines which hooks are due: the difference between the last notified and the present state. Nothing is queued,
//! and the latest state wins.

use tokio::time::Instant;

use super::{Event, FileHash, Published, Revision};
use crate::limits;

/// The state that the last batches of hooks ran for.
#[derive(Debug, Default)]
pub(super) struct NotifiedState {
    /// The number of writes.
    writes: u64,
    /// The hash of the file that hooks ran for, in an earlier process at first.
    before: Option<FileHash>,
    /// The present error, if hooks ran for it.
    error: Option<String>,
}

/// An event for which hooks must run.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Due {
    pub(super) event: Event,
    pub(super) revision: Revision,
    /// Why the file could not be written; empty for a success.
    pub(super) error: String,
    /// How many earlier writes this run covers, too.
    pub(super) coalesced: u64,
}

/// The version of the file with the names of leases that hooks last ran for.
#[derive(Debug, Default)]
pub(super) struct NotifiedLeases {
    versions: u64,
    pause_ends: Option<Instant>,
}

impl Due {
    /// A run for the hosts file as it is.
    pub(super) const fn again(now: &Published) -> Self {
        Self {
            event: Event::Success,
            revision: now.revision,
            error: String::new(),
            coalesced: 0,
        }
    }
}

impl NotifiedLeases {
    /// When hooks may run for `versions`; `None` if they have.
    pub(super) fn due(&self, versions: u64) -> Option<Instant> {
        (versions > self.versions).then(|| self.pause_ends.unwrap_or_else(Instant::now))
    }

    /// Takes `versions` as notified by a batch that begins now.
    pub(super) fn take(&mut self, versions: u64) {
        // The run after a start must not delay the first lease.
        if versions > self.versions.max(1) {
            self.pause_ends = Some(Instant::now() + limits::LEASE_HOOK_PAUSE);
        }
        self.versions = versions;
    }
}

impl NotifiedState {
    /// The state at the start of a process. `before` is the hash of the file that hooks last ran for.
    pub(super) fn since(before: Option<FileHash>) -> Self {
        Self {
            before,
            ..Self::default()
        }
    }

    /// Returns the events for which hooks must run: a written file, a failed write, or both if a failure followed a
    /// write. An error counts once, not at every attempt. A write counts even if a failure follows it, or if an earlier
    /// process ended before its hooks had run.
    pub(super) fn due(&mut self, now: &Published) -> Vec<Due> {
        let mut due = Vec::new();
        let writes = now.writes.saturating_sub(self.writes);
        // A failed attempt may have replaced the file without counting a write.
        let other = || now.sha256.is_some() && now.sha256 != self.before;
        if writes > 0 || other() {
            due.push(Due {
                event: Event::Success,
                revision: now.revision,
                error: String::new(),
                coalesced: writes.saturating_sub(1),
            });
        }
        match &now.error {
            None => self.error = None,
            Some(error) if self.error.as_ref() == Some(error) => {}
            Some(error) => due.push(Due {
                event: Event::Failure,
                revision: now.attempted,
                error: error.clone(),
                coalesced: 0,
            }),
        }
        due
    }

    /// Returns the same, and takes the present state as notified.
    pub(super) fn take_due(&mut self, now: &Published) -> Vec<Due> {
        let due = self.due(now);
        self.writes = now.writes;
        self.before = now.sha256.clone().or_else(|| self.before.take());
        self.error.clone_from(&now.error);
        due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn published(writes: u64, error: Option<&str>) -> Published {
        let mut now = Published::nothing("/hosts".into());
        now.writes = writes;
        now.error = error.map(str::to_owned);
        now
    }

    fn events(notified: &mut NotifiedState, now: &Published) -> Vec<(Event, u64)> {
        let due = notified.take_due(now);
        due.iter().map(|due| (due.event, due.coalesced)).collect()
    }

    #[test]
    fn writes_are_combined_and_none_is_lost_to_a_failure() {
        let mut notified = NotifiedState::default();
        assert_eq!(events(&mut notified, &published(0, None)), []);
        assert_eq!(
            events(&mut notified, &published(1, None)),
            [(Event::Success, 0)]
        );
        assert_eq!(
            events(&mut notified, &published(5, Some("disk full"))),
            [(Event::Success, 3), (Event::Failure, 0)]
        );
        assert_eq!(events(&mut notified, &published(5, None)), []);
    }

    #[test]
    fn a_file_found_at_the_start_is_due_unless_hooks_ran_for_it() {
        let mut found = published(0, None);
        found.sha256 = Some([7; 32].into());
        let success = [(Event::Success, 0)];
        for (before, expected) in [
            (None, &success[..]),
            (Some([6; 32]), &success[..]),
            (Some([7; 32]), &[]),
        ] {
            let mut notified = NotifiedState::since(before.map(FileHash::from));
            assert_eq!(events(&mut notified, &published(0, None)), []);
            assert_eq!(events(&mut notified, &found), expected, "{before:?}");
            assert_eq!(events(&mut notified, &found), []);
        }
    }

    #[test]
    fn changed_bytes_are_due_without_a_counted_write() {
        let mut notified = NotifiedState::default();
        let mut now = published(1, None);
        now.sha256 = Some([1; 32].into());
        assert_eq!(events(&mut notified, &now), [(Event::Success, 0)]);
        now.sha256 = Some([2; 32].into());
        assert_eq!(events(&mut notified, &now), [(Event::Success, 0)]);
        assert_eq!(events(&mut notified, &now), []);
    }

    #[test]
    fn an_error_is_due_once_until_it_ends_or_changes() {
        let mut notified = NotifiedState::default();
        let failure = [(Event::Failure, 0)];
        assert_eq!(
            events(&mut notified, &published(0, Some("disk full"))),
            failure
        );
        assert_eq!(events(&mut notified, &published(0, Some("disk full"))), []);
        assert_eq!(
            events(&mut notified, &published(0, Some("read only"))),
            failure
        );
        assert_eq!(
            events(&mut notified, &published(1, None)),
            [(Event::Success, 0)]
        );
        assert_eq!(
            events(&mut notified, &published(1, Some("read only"))),
            failure
        );
    }
}
