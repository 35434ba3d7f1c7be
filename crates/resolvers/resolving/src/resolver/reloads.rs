//! Holds back the queries for a change until the hooks have reloaded the resolver.
//!
//! Before the reload, the resolver would forward a new name. With a silent upstream server, that query gets no reply,
//! and dnsmasq lets equal queries wait for it, also after the reload.

use super::compare::{Comparer, RELOAD_TIME, SLOW_RELOAD_TIME};
use super::{ResolverCheck, next};
use futures::future::join;
use hosts::Revision;
use publish::hooks::{Event, HookReport};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

impl ResolverCheck {
    /// Notes when the queries for a revision may begin, and when their wrong answers count. Never returns.
    pub(super) async fn watch_reloads(&self) {
        let queries = &self.comparer.queries;
        join(
            self.follow_hooks(&queries.hooks_ended, SLOW_RELOAD_TIME),
            self.follow_hooks(&queries.reloaded, RELOAD_TIME),
        )
        .await;
    }

    /// Sends to `reached` each revision whose hooks have run, or have had `time` for that. Never returns.
    async fn follow_hooks(&self, reached: &watch::Sender<Option<Revision>>, time: Duration) {
        let mut written = self.written.clone();
        let mut reports = self.hook_reports.clone();
        let mut last = next(&mut written).await;
        loop {
            reached.send_replace(Some(last.revision));
            let new = next(&mut written).await;
            if !new.names.is_clone_of(&last.names) {
                // A change that leaves all files equal starts no hook.
                let ran = reports.wait_for(|reports| have_run(reports, new.revision));
                drop(timeout(time, ran).await);
            }
            last = new;
        }
    }
}

fn have_run(reports: &[HookReport], revision: Revision) -> bool {
    let mut for_files = reports.iter().filter(|hook| hook.event == Event::Success);
    for_files.all(|hook| {
        hook.last
            .as_ref()
            .is_some_and(|run| run.revision >= revision)
    })
}

impl Comparer {
    /// Whether this node has yet to write `revision` and run its hooks, or to send it to the router.
    pub(super) fn is_delivering(&self, revision: Revision) -> bool {
        if self.router.is_some() {
            return self.copied_records().are_due(revision);
        }
        let ended = *self.queries.hooks_ended.borrow();
        ended.is_some_and(|ended| ended < revision)
    }

    /// Waits, with a timeout, until the node has reloaded the resolver for `revision`. Without a running resolver check,
    /// it does not wait. Returns the part of the wait that exceeded [`RELOAD_TIME`].
    pub(super) async fn until_reloaded(&self, revision: Revision) -> Duration {
        let began = Instant::now();
        let time = if self.router.is_some() {
            RELOAD_TIME
        } else {
            SLOW_RELOAD_TIME
        };
        let mut reloaded = self.queries.reloaded.subscribe();
        let reached = reloaded.wait_for(|last| last.is_none_or(|last| last >= revision));
        drop(timeout(time, reached).await);
        began.elapsed().saturating_sub(RELOAD_TIME)
    }
}
