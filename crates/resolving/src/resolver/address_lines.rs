//! Finds the `address=` lines that answer a deleted name, or have another address than their wildcard (ADR 79).

use super::ResolverCheck;
use super::compare::Comparer;
use super::unmigrated::wildcards;
use dns::own_lines::{Claim, OwnLine};
use dns::samples::Records;
use dnsmasq::Settings;
use dnsmasq::fallback::{AddressLine, RemovedAddresses, address_of, covers};
use findings::contradiction::Contradiction;
use findings::faults::resolver::Difference;
use hosts::{Address, Data, Host, Hostname, Projection, RecordName};
use raft_store::blocking::run_blocking;
use std::cell::LazyCell;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::task::JoinError;

impl ResolverCheck {
    /// Gives the status the present lines.
    pub(super) async fn note_address_lines(&self) -> Result<(), JoinError> {
        let found = self.comparer.settings.borrow().clone().unwrap_or_default();
        let state = Arc::clone(&self.comparer.applied.borrow().projection);
        // Without routes, the lines answer, and the comparison of names reports them.
        let has_routes = self.comparer.paths.records == Records::ByName;
        let find = move || {
            let ignored = if has_routes {
                ignored_lines(&found.settings, &state)
            } else {
                Vec::new()
            };
            (lines_of_deleted_names(&found.settings, &state), ignored)
        };
        let (of_deleted_names, ignored) = run_blocking(self.comparer.work, find).await?;
        self.state.send_modify(|state| {
            state.lines_of_deleted_names = of_deleted_names;
            state.ignored_lines = ignored;
        });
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

/// The first lines that a wildcard with another address overrides.
fn ignored_lines(settings: &Settings, state: &Projection) -> Vec<Difference> {
    let found = settings.directives().filter_map(|directive| {
        let line = AddressLine::of(directive)?;
        let place = directive.place()?;
        let data = Data::from(Address::new(line.ip));
        line.names().filter(|name| name.wildcard).find_map(|name| {
            let rows = covering_rows(state, &name);
            let other = rows.iter().find(|row| row.data.kind() == data.kind())?;
            if rows.iter().any(|row| address_of(row) == Some(line.ip)) {
                return None;
            }
            let present = address_of(other)?;
            let fact = format!(
                "the cluster has {name} {} {present}, unlike {place} ({directive})",
                data.kind()
            );

            // An update would only contradict the other line.
            let has_other_line = wildcards(settings).contains(&(name.clone(), Some(present)));
            let contradiction = Contradiction {
                name: &name,
                data: (!has_other_line).then_some(&data),
                rows: &rows,
            };
            let domain = &name.hostname;
            let correction = if has_other_line {
                format!("remove the entry for {domain}")
            } else if line.domains.len() == 1 {
                format!("give the entry the address {present}")
            } else {
                format!("move {domain} into an entry with {present}")
            };
            let remedy = contradiction.remedy_with_domain(
                &covering_rows(state, &domain.clone().into()),
                &format!("{correction}, and restart the resolver"),
            );
            Some(Difference::by_hand(fact, remedy))
        })
    });
    found.take(LINES_MAX).collect()
}

/// The first lines that answer again, each as `FILE:LINE: TEXT`.
fn lines_of_deleted_names(settings: &Settings, state: &Projection) -> Vec<String> {
    let rows_of = |name: &RecordName| covering_rows(state, name);
    let is_covered = |name: RecordName| !rows_of(&name).is_empty();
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

fn covering_rows<'a>(state: &'a Projection, name: &RecordName) -> Vec<&'a Host> {
    let rows = state.stored_at(name).into_iter().map(|row| &**row);
    rows.filter(|row| covers(row)).collect()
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
