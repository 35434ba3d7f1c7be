//! How long the hosts file has lacked a change that this node knows of.

use crate::cluster_status::StatusCollector;
use hosts::Revision;
use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The revision that the hosts file should have, and since when.
#[derive(Debug, Default)]
pub(super) struct FileLateness(Mutex<Option<Goal>>);

#[derive(Clone, Copy, Debug)]
struct Goal {
    revision: Revision,
    since: Instant,
}

impl FileLateness {
    /// Compares the hosts file with the changes that this node has applied, or that others have reported. Never
    /// returns.
    pub(super) async fn follow(&self, cluster: &StatusCollector) {
        let mut applied = cluster.handles.applied.clone();
        let mut published = cluster.board.published.clone();
        let mut view = cluster.board.view.clone();
        loop {
            let own = applied.borrow_and_update().projection.revision();
            let known = own.max(view.borrow_and_update().newest_revision());
            let in_file = published.borrow_and_update().revision;
            let is_late = self.note(known, in_file);
            // While the file lacks a change, later ones do not matter: under load, there are thousands in a second.
            let changed = tokio::select! {
                changed = published.changed() => changed,
                changed = applied.changed(), if !is_late => changed,
                changed = view.changed(), if !is_late => changed,
            };
            if changed.is_err() {
                // The node is about to stop.
                std::future::pending::<()>().await;
            }
        }
    }

    /// Records the newest known revision and the revision in the file. Returns whether the file lacks a change.
    fn note(&self, known: Revision, in_file: Revision) -> bool {
        let mut goal = self.0.lock();
        if goal.is_some_and(|goal| in_file >= goal.revision) {
            *goal = None;
        }
        if goal.is_none() && in_file < known {
            *goal = Some(Goal {
                revision: known,
                since: Instant::now(),
            });
        }
        goal.is_some()
    }

    /// How long the file has lacked a change; zero if it has all that this node knows of.
    pub(super) fn get(&self) -> Duration {
        let goal = *self.0.lock();
        goal.map_or(Duration::ZERO, |goal| goal.since.elapsed())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::advance;

    #[tokio::test(start_paused = true)]
    async fn only_a_change_that_stays_out_of_the_file_makes_it_late() {
        const SECOND: Duration = Duration::from_secs(1);
        let lateness = FileLateness::default();
        let note = |known, in_file| lateness.note(Revision::new(known), Revision::new(in_file));
        // The file is always one change behind, and still never late.
        for revision in 1..=10 {
            assert!(note(revision, revision - 1));
            advance(SECOND).await;
            assert_eq!(lateness.get(), SECOND);
        }
        assert!(note(20, 9));
        advance(4 * SECOND).await;
        assert_eq!(lateness.get(), 5 * SECOND);
        assert!(!note(20, 20));
        assert_eq!(lateness.get(), Duration::ZERO);
    }
}
