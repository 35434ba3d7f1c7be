//! Asks the resolver for all names: after its settings have changed, after it has restarted, and once an hour.
//!
//! The user's old entries answer like the cluster until the user deletes them, so only a later question finds that a name
//! does not arrive. Each name gets one query for each of its types. `differences` then compares those that deviate.

use super::compare::NEXT_RESTART_TIME;
use super::{LIVENESS, ResolverCheck};
use dns::all_names::questions;
use dns::check::Path;
use dns::compare::NAMES_MAX;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::task::JoinError;
use tokio::time::{sleep, timeout};

/// The longest time between two passes.
const INTERVAL: Duration = Duration::from_hours(1);

/// The least time between two queries, so that those of devices do not wait.
const QUERY_PAUSE: Duration = Duration::from_millis(5);

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn watch_all_names(&self) -> Result<(), JoinError> {
        let mut due = self.comparer.queries.all_due.subscribe();
        for turn in 0.. {
            // Without a change, the hour is over.
            let has_changed = timeout(INTERVAL, due.wait_for(|is_due| *is_due))
                .await
                .is_ok();
            self.state
                .send_modify(|state| state.is_asking_all = has_changed);
            // An editor and a restart of the resolver cause several signals.
            sleep(LIVENESS).await;
            // Names that are on their way to a router would displace those that really differ.
            self.comparer.until_records_copied(NEXT_RESTART_TIME).await;
            while self.is_silent() {
                sleep(LIVENESS).await;
            }
            self.comparer.queries.all_due.send_replace(false);
            self.ask_for_all(turn).await?;
            let is_due_again = *due.borrow();
            self.state
                .send_modify(|state| state.is_asking_all = is_due_again);
        }
        Ok(())
    }

    pub(super) fn is_silent(&self) -> bool {
        self.comparer
            .queries
            .failing
            .lock()
            .contains(&Path::Resolver)
    }

    async fn ask_for_all(&self, turn: usize) -> Result<(), JoinError> {
        let (comparer, view) = (Arc::clone(&self.comparer), self.comparer.view().await?);
        let revision = view.0.projection.revision();
        let list = move || comparer.with_ways(|ways| questions(&view.1, &ways, turn));
        let comparer = &self.comparer;
        let mut questions = run_blocking(comparer.work, list).await?;
        let (address, own) = (self.state.borrow().address, comparer.own_names());
        questions.retain(|question| !own.contains(&question.asked));
        comparer.until_reloaded(revision).await;
        let mut deviating = Vec::new();
        for question in questions {
            comparer.until_half_free().await;
            sleep(QUERY_PAUSE).await;
            let answer = comparer.ask(address, &question.asked, question.kind).await;
            if self.is_silent() {
                // The next pass begins when the resolver is back.
                comparer.queries.ask_all();
                return Ok(());
            }
            // A missing reply lacks the data, too.
            let deviation = question.judge(&answer.unwrap_or_default());
            deviating.extend(deviation.map(|deviation| (deviation, question.name)));
        }
        hosts::sort::ascending(&mut deviating);
        let needs_comparison = !deviating.is_empty();
        let (done, compared) = oneshot::channel();
        let names = deviating.into_iter().map(|(_, name)| name);
        comparer.queries.wanted.send_modify(|wanted| {
            wanted.changed.extend(names.take(NAMES_MAX));
            wanted.listed = true;
            wanted.done = Some(done);
        });
        if needs_comparison {
            // The closed channel is the signal.
            let _closed = compared.await;
        }
        Ok(())
    }
}
