//! Finds the `address=` lines that answer a deleted name, or no longer answer their wildcard while the node is stopped,
//! and the lines of `dns connect` that the records have outdated (ADR 79).

use super::ResolverCheck;
use super::compare::Comparer;
use crate::own_entries::wildcards_of;
use dns::derived_lines::{Changes, missing_trust_anchors};
use dns::own_lines::{Claim, OwnLine};
use dns::samples::Records;
use dns::without_node::NeedingNode;
use dnsmasq::Settings;
use dnsmasq::fallback::{self, AddedLine, AddressLine, UserLines, address_of, covers};
use findings::contradiction::Contradiction;
use findings::faults::resolver::Difference;
use hosts::{Address, Data, Host, Hostname, Projection, RecordName, Removed};
use raft_store::blocking::run_blocking;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;
use tokio::task::JoinError;

impl ResolverCheck {
    /// Gives the status the present lines, and the names that have none.
    pub(super) async fn note_address_lines(&self) -> Result<(), JoinError> {
        let found = self.comparer.settings.borrow().clone();
        let asks_port = found.is_some() && self.comparer.paths.records != Records::None;
        let hides_lines = self.comparer.paths().records == Records::ByName;
        let found = found.unwrap_or_default();
        let state = Arc::clone(&self.comparer.applied.borrow().projection);
        // Without routes, the lines answer, and the comparison of names reports them.
        let has_routes = self.comparer.paths.records == Records::ByName;
        let entries = self.comparer.entries.borrow().clone();
        let zones = Vec::from_iter(self.comparer.zones.iter().cloned());
        let find = move || {
            let view = Projection::clone(&state).beside(&entries);
            let needing_node = if asks_port {
                NeedingNode::of(&view, &found.settings, hides_lines)
            } else {
                NeedingNode::default()
            };
            let ignored = if has_routes {
                ignored_lines(&found.settings, view.with_own_entries())
            } else {
                Vec::new()
            };
            // A line that was not read may be there.
            let mut stale = Changes::NONE;
            let mut anchors = Vec::new();
            if asks_port && found.problem.is_none() {
                let records = Vec::from_iter(state.records().map(|row| &row.fields));
                let owner = entries.followed.as_ref().map(|followed| &followed.owner);
                stale = Changes::of(&found.settings, &records, owner, hides_lines);
                anchors = missing_trust_anchors(&found.settings, &zones, &records);
            }
            (
                lines_of_deleted_names(&found.settings, &state),
                ignored,
                needing_node,
                stale,
                anchors,
            )
        };
        let (of_deleted_names, ignored, needing_node, stale, anchors) =
            run_blocking(self.comparer.work, find).await?;
        self.state.send_modify(|state| {
            state.lines_of_deleted_names = of_deleted_names;
            state.ignored_lines = ignored;
            state.needing_node = needing_node;
            state.stale_lines = stale;
            state.lacking_trust_anchor = anchors;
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

/// The first lines that stay hidden while the node is stopped. The outdated lines of `dns connect` are among the
/// [`Changes`].
pub(super) fn ignored_lines(settings: &Settings, state: &Projection) -> Vec<Difference> {
    let (contradicted, mut found): (Vec<_>, Vec<_>) =
        contradicted_lines(settings, state).into_iter().unzip();
    let user_lines = UserLines::of(settings);
    for (name, of_lines) in fallback::wildcards(settings) {
        let is_reported = contradicted
            .iter()
            .any(|line| line.domains.contains(&name.hostname));
        if found.len() < LINES_MAX && !is_reported && user_lines.answer(&name.hostname) {
            found.extend(ended_fallback(settings, state, &name, &of_lines));
        }
    }

    let added = BTreeSet::from_iter(AddedLine::all(settings).map(|line| line.domain));
    found.extend(
        added
            .iter()
            .filter_map(|domain| hidden_by_left_over(settings, state, domain)),
    );
    found.truncate(LINES_MAX);
    found
}

/// `Some` if the wildcard `name` has other data than the addresses of its lines.
fn ended_fallback(
    settings: &Settings,
    state: &Projection,
    name: &RecordName,
    of_lines: &BTreeSet<IpAddr>,
) -> Option<Difference> {
    let rows = covering_rows(state, name);
    if rows.is_empty() {
        return None;
    }
    let addresses = fallback::only_addresses(rows.iter().map(|row| &row.fields));
    if addresses.as_ref() == Some(of_lines) {
        return None;
    }

    let domain = &name.hostname;
    let further = rows
        .iter()
        .find(|row| address_of(row).is_none_or(|ip| !of_lines.contains(&ip)));
    let fact = match further {
        Some(row) => format!("the cluster has {name} {} {}", row.data.kind(), row.data),
        None => {
            let is_gone = |ip: &&IpAddr| rows.iter().all(|row| address_of(row) != Some(**ip));
            let gone = of_lines.iter().find(is_gone)?;
            format!("the cluster does not give {name} the address {gone}")
        }
    };

    // `dns connect` can add addresses to those of the user, but takes none away.
    let obstacle = settings.directives().find(|directive| {
        AddressLine::of(directive).is_some_and(|line| {
            line.domains.contains(domain)
                && addresses.as_ref().is_none_or(|all| !all.contains(&line.ip))
        })
    });
    Some(match obstacle {
        Some(directive) => Difference::by_hand(
            format!("{fact}, unlike {} ({directive})", directive.place()?),
            format!(
                "take that change of the wildcard back, or remove that entry for {domain} and restart the resolver"
            ),
        ),
        None if further.is_none() => Difference::until_connected(
            &format!(
                "{fact}, unlike an outdated fallback line beside the `address=` entry for {domain}"
            ),
            "",
        ),
        None => Difference::until_connected(
            &format!("{fact}, unlike the `address=` entry for {domain}"),
            "",
        ),
    })
}

/// The added line of a deleted wildcard is harmless, unless the rules that hide it also hide another line.
fn hidden_by_left_over(
    settings: &Settings,
    state: &Projection,
    domain: &Hostname,
) -> Option<Difference> {
    let name = RecordName {
        hostname: domain.clone(),
        wildcard: true,
    };
    if !covering_rows(state, &name).is_empty() {
        return None;
    }
    let others = AddedLine::all(settings).filter(|line| line.domain != *domain);
    let mut addressed = settings
        .addressed()
        .chain(others.map(|line| line.domain.as_str().to_owned()));
    let above = addressed.find(|above| dns::is_within(domain.as_str(), above))?;
    let fact = format!(
        "below {domain}, the line for a deleted wildcard hides the `address=` entry for {above}"
    );
    Some(Difference::until_connected(&fact, ""))
}

/// The first lines of the user that a wildcard with another address overrides.
fn contradicted_lines(settings: &Settings, state: &Projection) -> Vec<(AddressLine, Difference)> {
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
            let mut of_lines = settings.directives().flat_map(wildcards_of);
            let has_other_line = of_lines.any(|other| other == (name.clone(), present));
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
            Some((line.clone(), Difference::by_hand(fact, remedy)))
        })
    });
    found.take(LINES_MAX).collect()
}

/// The first lines that answer again, each as `FILE:LINE: TEXT`.
fn lines_of_deleted_names(settings: &Settings, state: &Projection) -> Vec<String> {
    let rows_of = |name: &RecordName| covering_rows(state, name);
    let is_covered = |name: RecordName| !rows_of(&name).is_empty();
    let removed = LazyCell::new(|| Removed::of(state));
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

const LINES_MAX: usize = 5;
