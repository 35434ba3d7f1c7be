//! The names that an AdGuard Home answers without the cluster: those of its custom rules, and its local rewrites.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use shared_list::Entries;
use tokio::time::Instant;

use crate::adguard::Api;

/// Names and wildcards, each with its address unless it is a CNAME; `None` while they are unknown.
pub type OwnNames = Option<Arc<[(String, Option<IpAddr>)]>>;

/// Remembers the names of the rules between two calls.
#[derive(Default)]
pub(super) struct OwnNamesReader {
    of_rules: Option<Vec<(String, Option<IpAddr>)>>,
    rules_asked: Option<Instant>,
}

impl OwnNamesReader {
    /// Takes the `local` entries of a current list, and reads the rules if they are due.
    pub(super) async fn update(&mut self, local: Entries, api: &mut Api) -> OwnNames {
        if self.rules_asked.is_none_or(|at| at.elapsed() >= RULES_POLL) {
            self.rules_asked = Some(Instant::now());
            let names = api.rule_names().await;
            self.of_rules = names
                .inspect_err(|cause| tracing::debug!(%cause, "the custom rules are unknown"))
                .ok();
        }

        let local = local
            .into_iter()
            .map(|entry| (entry.name, entry.value.parse().ok()));
        Some(self.of_rules.clone()?.into_iter().chain(local).collect())
    }
}

/// The reply has all custom rules, also those that only block.
const RULES_POLL: Duration = Duration::from_secs(30);
