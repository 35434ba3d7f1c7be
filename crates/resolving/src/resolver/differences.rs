//! Keeps the list of names that the resolver answers otherwise than the cluster, for the warnings of the status.
//!
//! It compares some of the changed names, and one name of each kind and domain after a start, changed settings or a
//! repaired path. A name stays in the list until a comparison finds it equal. A name to which a file gives another address
//! is compared again and again, because the resolver may read that file at any time.

use super::{GRACE, IDLE, ResolverCheck};
use dns::compare::{Cause, Compared, NAMES_MAX};
use hosts::RecordName;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{sleep, timeout};

/// The names that wait for a comparison.
#[derive(Debug, Default)]
pub(super) struct Wanted {
    /// At most [`NAMES_MAX`].
    pub(super) changed: BTreeSet<RecordName>,
    /// Also one name of each kind and domain.
    pub(super) survey: bool,
}

impl Wanted {
    pub(super) fn add(&mut self, names: Vec<RecordName>) {
        let room = NAMES_MAX - self.changed.len();
        self.changed.extend(names.into_iter().take(room));
    }
}

/// The pause before a comparison, in which the hooks run.
const SETTLE: Duration = Duration::from_secs(1);

/// The names of the list that are compared again each time. Pi-hole logs each query.
const REPEATED_MAX: usize = 4;

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn follow_differences(
        &self,
        wanted: &watch::Sender<Wanted>,
    ) -> Result<(), JoinError> {
        let (mut changes, mut listed) = (wanted.subscribe(), Vec::<Compared>::new());
        // The names that a failing path has kept from a result. The check may never see a short failure.
        let mut undecided = BTreeSet::new();
        loop {
            let is_due = |it: &Wanted| it.survey || !it.changed.is_empty();
            // Without a change, the names of the list are due.
            drop(timeout(IDLE, changes.wait_for(is_due)).await);
            sleep(SETTLE).await;
            let Wanted {
                mut changed,
                survey,
            } = wanted.send_replace(Wanted::default());
            if survey {
                changed.extend(self.comparer.select(None).await?);
            }
            changed.append(&mut undecided);
            let repeated = listed.iter().filter(|old| !changed.contains(&old.name));
            let repeated = repeated.take(if survey { NAMES_MAX } else { REPEATED_MAX });
            let mut repeated = Vec::from_iter(repeated.map(|old| old.name.clone()));
            let mut suspects = self.comparer.queries.suspects.lock().clone();
            suspects.retain(|name, _| {
                !changed.contains(name) && listed.iter().all(|old| old.name != *name)
            });
            repeated.extend(suspects.into_keys().take(REPEATED_MAX));
            let mut compared = self
                .comparer
                .compare(repeated, Duration::ZERO, None)
                .await?;
            let changed = changed.into_iter().collect();
            compared.extend(self.comparer.compare(changed, GRACE, None).await?);
            for one in compared {
                // A failing path is a problem of its own, and a name that has changed again is compared again.
                if matches!(one.cause, Some(Cause::Stopped | Cause::PathMissing(_)))
                    || wanted.borrow().changed.contains(&one.name)
                {
                    undecided.extend((undecided.len() < REPEATED_MAX).then_some(one.name));
                    continue;
                }
                listed.retain(|old| old.name != one.name);
                if self.comparer.is_remarkable(&one) && listed.len() < NAMES_MAX {
                    listed.push(one);
                }
            }
            let mut names: Vec<_> = listed.iter().map(|it| self.comparer.report(it)).collect();
            hosts::sort::by(&mut names, |a, b| a.name.cmp(&b.name));
            self.state.send_modify(|state| state.differences = names);
        }
    }
}
