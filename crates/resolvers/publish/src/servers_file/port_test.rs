//! Holds back the route of a new wildcard that dnsmasq answers by itself, until a query has passed through the DNS port.
//!
//! An earlier result is no proof: the resolver check samples the port only while there are records, and only every 30 s.

use std::collections::BTreeSet;
use std::sync::Arc;

use dns::routes::Routes;
use hosts::Hostname;
use tokio::sync::{Notify, watch};
use tokio::time::Instant;

/// The channels to the resolver check, and the wildcards that wait for it.
#[derive(Clone, Debug)]
pub struct PortTest {
    request: Arc<Notify>,
    passed: watch::Receiver<Option<Instant>>,
    /// The domains of all wildcards at the last update; `None` before the first one.
    known: Option<BTreeSet<Hostname>>,
    /// As [`Routes::untested`].
    untested: Vec<Hostname>,
    /// When the last of these has appeared.
    requested: Option<Instant>,
}

impl PortTest {
    /// `request` makes the check begin an attempt. `passed` is the start of the last one that got a reply from the port.
    pub const fn new(request: Arc<Notify>, passed: watch::Receiver<Option<Instant>>) -> Self {
        Self {
            request,
            passed,
            known: None,
            untested: Vec::new(),
            requested: None,
        }
    }

    pub(super) fn untested(&self) -> &[Hostname] {
        &self.untested
    }

    pub(super) const fn requested(&self) -> Option<Instant> {
        self.requested
    }

    /// Requests a test if `routes` have a new wildcard with `address=` lines.
    pub(super) fn update(&mut self, routes: &Routes<'_>) {
        let wildcards = routes
            .hosts
            .records()
            .filter(|row| row.enabled && row.data.is_wildcard());
        let present = BTreeSet::from_iter(wildcards.map(|row| row.hostname.clone()));
        self.untested.retain(|domain| present.contains(domain));

        let mut new = &present - self.known.as_ref().unwrap_or(&present);
        self.known = Some(present);
        if !new.is_empty() {
            new = &new & &routes.domains_with_fallback();
        }
        if new.is_empty() {
            return;
        }
        self.untested.extend(new);
        self.untested.sort_unstable();
        self.requested = Some(Instant::now());
        self.request.notify_one();
    }

    /// Waits for a passed test, and releases the untested wildcards; `None` if there are none, or the check has ended.
    pub(super) async fn until_passed(&mut self) -> Option<()> {
        if self.untested.is_empty() {
            return None;
        }
        let passed = self.passed.wait_for(|began| *began >= self.requested);
        passed.await.ok()?;
        self.untested.clear();
        Some(())
    }
}
