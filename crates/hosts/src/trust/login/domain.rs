//! The rule for tokens with a domain. It looks at the effect of a change, so it holds for every command.

use super::decide::is_over;
use super::{LoginRejection, key_of};
use crate::change::plan::Plan;
use crate::change::{Change, DropReason, Event, Rejection};
use crate::projection::Projection;
use crate::value::{Hostname, Stamp};

/// Rejects a change by a token with a domain, unless all names of its hosts and records are in that domain, before and
/// after, and it changes nothing else.
pub(crate) fn check_domain(
    hosts: &Projection,
    change: &Change,
    plan: &Plan,
) -> Result<(), Rejection> {
    let Some(domain) = domain_of(hosts, &change.stamp) else {
        return Ok(());
    };
    let rows = plan.touched.values().flat_map(|touched| touched.records());
    let mut names = rows.flat_map(|row| row.names());
    let rejection = match names.find(|name| !is_in(name, domain)) {
        Some(name) => LoginRejection::OutsideDomain {
            domain: domain.clone(),
            name: name.clone(),
        },
        None if change.events.iter().all(is_permitted) => return Ok(()),
        None => LoginRejection::OnlyNames(domain.clone()),
    };
    Err(Rejection::Trust(rejection.into()))
}

fn domain_of<'a>(hosts: &'a Projection, stamp @ Stamp { by, .. }: &Stamp) -> Option<&'a Hostname> {
    let row = hosts.trust().login_row(&key_of(by.name.as_str()))?;
    // After the revocation, a client may get the identity.
    let is_client = || hosts.pass(by).is_some_and(|pass| pass.key.is_some());
    let is_gone = row.is_revoked() && (is_over(row, stamp) || is_client());
    row.domain().filter(|_| row.identity == *by && !is_gone)
}

fn is_in(name: &Hostname, domain: &Hostname) -> bool {
    let before = name.as_str().strip_suffix(domain.as_str());
    before.is_some_and(|before| before.is_empty() || before.ends_with('.'))
}

/// Whether it is about a host or record, or the leader adds it to any change.
fn is_permitted(event: &Event) -> bool {
    match event {
        Event::HistoryKept { .. } | Event::FormatRaised { .. } => true,
        Event::SnapshotDeleted { reason, .. } => *reason == DropReason::Retired,
        other => other.host().is_some(),
    }
}
