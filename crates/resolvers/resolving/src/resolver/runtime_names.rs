//! Reports the names that only the running Unbound has. No other resolver gets them.

use super::{Machine, ResolverCheck};
use publish::unbound::names_beside_cluster;
use raft_store::blocking::run_blocking;
use std::collections::BTreeSet;
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::sleep;

impl ResolverCheck {
    /// Beside an Unbound, it returns only if a thread panics.
    pub(super) async fn watch_runtime_names(&self, machine: &Machine) -> Result<(), JoinError> {
        let Some(places) = &machine.unbound else {
            return Ok(());
        };
        let mut earlier = BTreeSet::new();
        let mut pause = CONFIRMATION_PAUSE;
        loop {
            sleep(pause).await;
            pause = PAUSE;
            let places = places.clone();
            let list = move || names_beside_cluster(&places);
            let mut present = match run_blocking(self.comparer.work, list).await? {
                Ok(Some(names)) => names,
                Ok(None) => {
                    pause = LARGE_PAUSE;
                    BTreeSet::new()
                }
                // The status names the cause. The last report stays.
                Err(error) => {
                    tracing::debug!(%error, "cannot list the local data of Unbound");
                    continue;
                }
            };
            let Some(own) = machine.own_entries.borrow().clone() else {
                continue;
            };
            own.keep_unknown(&mut present);

            // A deleted name leaves its file a moment before it leaves Unbound.
            let lasting = present.intersection(&earlier).take(NAMES_MAX);
            let lasting = Vec::from_iter(lasting.cloned());
            if lasting.is_empty() && !present.is_empty() {
                pause = CONFIRMATION_PAUSE;
            }
            self.state
                .send_modify(|state| state.runtime_names = lasting);
            earlier = present;
        }
    }
}

/// The most names in the report.
const NAMES_MAX: usize = 5;

const PAUSE: Duration = Duration::from_secs(30);
const CONFIRMATION_PAUSE: Duration = Duration::from_secs(3);

/// The pause after Unbound has had too much local data for a comparison.
const LARGE_PAUSE: Duration = Duration::from_hours(24);
