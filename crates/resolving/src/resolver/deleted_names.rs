//! Finds the `address=` lines that answer again, because the cluster no longer covers them (ADR 79).

use super::ResolverCheck;
use super::compare::Comparer;
use dns::own_lines::{Claim, OwnLine};
use dnsmasq::Settings;
use dnsmasq::fallback::{AddressLine, RemovedAddresses, covers};
use hosts::{Hostname, Projection, RecordName};
use raft_store::blocking::run_blocking;
use std::cell::LazyCell;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::task::JoinError;

impl ResolverCheck {
    /// Gives the status the present lines.
    pub(super) async fn note_deleted_names(&self) -> Result<(), JoinError> {
        let found = self.comparer.settings.borrow().clone().unwrap_or_default();
        let state = Arc::clone(&self.comparer.applied.borrow().projection);
        let lines =
            run_blocking(self.comparer.work, move || lines(&found.settings, &state)).await?;
        self.state
            .send_modify(|state| state.lines_of_deleted_names = lines);
        Ok(())
    }
}

impl Comparer {
    /// The first `address=` line of this machine's resolver for exactly `domain`, and its address.
    pub(super) fn address_line(&self, domain: &Hostname) -> Option<(OwnLine, IpAddr)> {
        if self.router.is_some() {
            return None;
        }
        let found = self.settings.borrow().clone()?;
        found.settings.directives().find_map(|directive| {
            let line = AddressLine::of(directive).filter(|line| line.domains.contains(domain))?;
            let own = OwnLine {
                place: directive.place()?.clone(),
                name: domain.as_str().to_owned(),
                claim: Claim::Domain,
            };
            Some((own, line.ip))
        })
    }
}

/// The first such lines, each as `FILE:LINE: TEXT`.
fn lines(settings: &Settings, state: &Projection) -> Vec<String> {
    let rows_of =
        |name: &RecordName| Vec::from_iter(state.stored_at(name).into_iter().map(|row| &**row));
    let is_covered = |name: RecordName| rows_of(&name).into_iter().any(|row| covers(row));
    let removed = LazyCell::new(|| removed_addresses(state));
    let found = settings.directives().filter_map(|directive| {
        let line = AddressLine::of(directive)?;
        if line.names().all(is_covered) || line.outdated(&removed, &rows_of)?.is_empty() {
            return None;
        }
        Some(format!("{}: {directive}", directive.place()?))
    });
    found.take(LINES_MAX).collect()
}

fn removed_addresses(state: &Projection) -> RemovedAddresses {
    let mut removed = RemovedAddresses::default();
    for change in state.history() {
        if let Some(differences) = &change.differences
            && let Some(row) = state.request_at(change.revision)
        {
            removed.add_change(row.answer.outcome.action(), &row.request, differences);
        }
    }
    removed
}

const LINES_MAX: usize = 5;
