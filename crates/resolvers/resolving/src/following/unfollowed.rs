//! Ends following that is switched off, so that no row waits for a writer that does not run.

use std::sync::Arc;
use std::time::Duration;

use cluster::tasks::PartResult;
use hosts::error_chain::chain;
use hosts::{Origin, Owner, Projection};
use raft_store::blocking::run_blocking;
use tokio::time::sleep;

use super::{Followers, state};

impl Followers {
    /// Forgets the resolvers that the node called `node` does not follow. Unless it `follows_own`, it also releases the
    /// rows of its own resolver, whenever it finds some: a restore, an undo or an import can bring them back.
    ///
    /// # Errors
    /// A thread has panicked.
    pub async fn end_unfollowed(self, node: String, follows_own: bool) -> PartResult {
        let own = Owner::of_resolver(&node);
        let mut followed: Vec<_> = self
            .routers
            .iter()
            .map(|name| Owner::of_router(name))
            .collect();
        if follows_own {
            followed.push(own.clone());
        }
        let mut kept = Vec::new();
        for owner in &followed {
            kept.push(state::path(&self.directory, owner));
            kept.push(state::request_path(&self.directory, owner));
        }
        let disk = Arc::clone(&self.disk);
        let directory = self.directory.clone();
        let forget = move || state::delete(&*disk, &directory, |file| !kept.contains(file));
        let forgotten = run_blocking(self.handles.work, forget).await?;
        let forgotten = forgotten.unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot delete the state of a resolver that is no longer followed");
            Vec::new()
        });
        if follows_own {
            return std::future::pending().await;
        }

        // With a state, a user has switched following off. Without one, the rows are those of an earlier machine.
        let origin = if forgotten.contains(&state::path(&self.directory, &own)) {
            Origin::Following
        } else {
            Origin::Release
        };
        let mut applied = self.handles.applied.clone();
        // The last state without such rows. Only the rows that have changed since are searched.
        let mut clean = Arc::new(Projection::default());
        loop {
            let hosts = Arc::clone(&applied.borrow_and_update().projection);
            let revision = hosts.revision();
            let owner = own.clone();
            let find = move || {
                let changed = hosts.changed_since(&clean);
                let rows = changed.iter().filter_map(|change| change.after.as_ref());
                let edits = following::release_among(rows, |name| name == owner.as_str());
                // The other state is dropped on this thread, because it can be large.
                let clean = if edits.is_empty() { hosts } else { clean };
                (clean, edits)
            };
            let edits;
            (clean, edits) = run_blocking(self.handles.work, find).await?;
            let mut is_done = true;
            if !edits.is_empty()
                && let Err(error) = self.commit(&own, origin, edits, revision).await
            {
                tracing::debug!(error = chain(&error), "the release of followed rows waits");
                is_done = false;
            }
            sleep(PAUSE).await;
            if is_done && applied.changed().await.is_err() {
                return std::future::pending().await;
            }
        }
    }
}

/// The least time between two searches.
const PAUSE: Duration = Duration::from_secs(2);
