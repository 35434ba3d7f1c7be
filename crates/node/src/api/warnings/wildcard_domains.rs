//! The warning about a new wildcard that hides its own public domain at Unbound (ADR 62).

use super::zones::zones;
use dns::View;
use dns::local_data::is_derived;
use dns::local_domain::is_private;
use findings::connection::ResolverKind;
use hosts::{Consequences, Difference, Host, Lookup, Projection, WarningCode};
use proto::cluster::NodeStatus;
use std::cell::LazyCell;
use std::collections::BTreeSet;

/// Adds one warning for each such domain. Most changes do not call `nodes`.
pub(super) fn warn(
    found: &mut Consequences,
    hosts: &Projection,
    changed: &[Difference],
    nodes: impl FnOnce() -> Vec<NodeStatus>,
) {
    let unbounds = LazyCell::new(|| {
        let with_view = |node: NodeStatus| Some((unbound_view(&node, hosts)?, node.name));
        Vec::from_iter(nodes().into_iter().filter_map(with_view))
    });
    let mut judged = BTreeSet::new();
    for Difference { before, after } in changed {
        let Some(row) = after.as_ref().filter(|row| is_in_public_domain(row, hosts)) else {
            continue;
        };
        let domain = &row.hostname;
        let existed = before
            .iter()
            .any(|old| old.enabled && old.name() == row.name());
        if existed || !judged.insert(domain) {
            continue;
        }

        let hiding = unbounds.iter().filter(|(view, _)| is_derived(view, row));
        let names = Vec::from_iter(hiding.map(|(_, name)| name.as_str()));
        if !names.is_empty() {
            let message = format!(
                "Unbound on {} also answers {domain} itself from *.{domain}, which hides any public address and MX record \
                 of {domain}. If you need those, replace the wildcard with hosts, or move it to a subdomain",
                names.join(", ")
            );
            found.add(WarningCode::HidesName, row, message);
        }
    }
}

/// Whether `row` is an enabled wildcard whose domain the cluster leaves to the public servers.
fn is_in_public_domain(row: &Host, hosts: &Projection) -> bool {
    let domain = row.hostname.as_str();
    row.enabled
        && row.data.is_wildcard()
        && !is_private(domain)
        && matches!(hosts.lookup(domain), Lookup::Empty | Lookup::Absent)
}

/// The hosts with the zones of `node`; `None` unless its resolver is an Unbound with local data.
fn unbound_view(node: &NodeStatus, hosts: &Projection) -> Option<View> {
    let kind = ResolverKind::parse(&node.shell.as_ref()?.resolver_kind)?;
    let port = node.dns.clone().unwrap_or_default();
    (kind == ResolverKind::Unbound && !port.is_only_way)
        .then(|| View::new(hosts, None, zones(&port.zones)))
}
