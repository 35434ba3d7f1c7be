//! The warnings about public answers that a new row hides, at the resolvers that cannot keep them (ADR 79).
//!
//! A dnsmasq whose node relays gets none.

use super::ttl::has_dnsmasq;
use super::zones::zones;
use dns::View;
use dns::local_data::is_derived;
use dns::local_domain::{is_public, names_service};
use dns::routes::is_top_of_public_domain;
use findings::connection::ResolverKind;
use hosts::{
    Consequences, Difference, Host, Lookup, Projection, WarningCode, has_public_top_level,
};
use proto::cluster::NodeStatus;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The resolvers of a cluster that cannot always be right, by the names of their machines.
#[derive(Default)]
struct Resolvers {
    /// Each with the hosts in its zones.
    unbounds: Vec<(View, String)>,
    /// The routers with a copy.
    routers: Vec<String>,
    /// The nodes that know no upstream server of their dnsmasq, or are too old to relay.
    without_relay: Vec<String>,
    /// Whether there is a resolver, and each one is a dnsmasq whose node relays.
    all_relay: bool,
}

/// Adds one warning of each kind for a name. Most changes do not call `nodes`.
pub(super) fn warn(
    found: &mut Consequences,
    hosts: &Projection,
    changed: &[Difference],
    nodes: impl FnOnce() -> Vec<NodeStatus>,
) {
    let resolvers = LazyCell::new(|| Resolvers::of(nodes(), hosts));
    let mut judged = BTreeSet::new();
    for Difference { before, after } in changed {
        let Some(row) = after.as_ref().filter(|row| may_hide(row)) else {
            continue;
        };
        let existed = before
            .iter()
            .any(|old| old.enabled && old.name() == row.name());
        let has_hidden_before = |other: &&Arc<Host>| {
            let hides_as_much =
                other.data.kind().gives_address() || !row.data.kind().gives_address();
            other.enabled && other.version < row.version && hides_as_much
        };
        let has_older_row = hosts.stored_at(&row.name()).iter().any(has_hidden_before);
        if existed || has_older_row || !judged.insert(row.name()) {
            continue;
        }
        if row.data.is_wildcard() {
            resolvers.warn_of_wildcard(found, hosts, row);
        } else {
            resolvers.warn_of_name(found, hosts, row);
        }
    }

    found.remove(|warning| {
        let target = warning.row.cname_target();
        warning.reason == WarningCode::UnknownTarget
            && target.is_some_and(|target| is_public(target.as_str()))
            && resolvers.all_relay
    });
}

/// A host below a domain is meant to replace its name, and rarely has other public records.
fn may_hide(row: &Host) -> bool {
    let name = row.hostname.as_str();
    row.enabled
        && has_public_top_level(name)
        && !names_service(name)
        && !dns::compare::is_blocked(&row.data)
        && (row.is_record() || is_top_of_public_domain(name))
}

impl Resolvers {
    fn of(nodes: Vec<NodeStatus>, hosts: &Projection) -> Self {
        let routers = hosts.routers();
        let copies = routers.iter().filter(|router| router.kind.is_copy());
        let mut resolvers = Self {
            routers: copies.map(|router| router.name.to_string()).collect(),
            ..Self::default()
        };
        let mut has_relay = false;
        let mut has_other = !routers.is_empty();
        for node in nodes {
            let port = node.dns.clone().unwrap_or_default();
            let shell = node.shell.as_ref();
            let kind = shell.and_then(|shell| ResolverKind::parse(&shell.resolver_kind));
            has_relay |= port.relays;
            has_other |= !port.relays && (kind.is_some() || !node.reachable);
            if kind == Some(ResolverKind::Unbound) && !port.is_only_way {
                let view = View::new(hosts, None, zones(&port.zones));
                resolvers.unbounds.push((view, node.name));
            } else if has_dnsmasq(&node) && port.has_servers_file && !port.relays {
                resolvers.without_relay.push(node.name);
            }
        }
        resolvers.all_relay = has_relay && !has_other;
        resolvers
    }

    fn warn_of_wildcard(&self, found: &mut Consequences, hosts: &Projection, row: &Arc<Host>) {
        let domain = row.hostname.as_str();
        let redirecting = self
            .unbounds
            .iter()
            .filter(|(view, _)| is_derived(view, row));
        let unbounds = Vec::from_iter(redirecting.map(|(_, name)| name.clone()));
        if !unbounds.is_empty() && matches!(hosts.lookup(domain), Lookup::Empty | Lookup::Absent) {
            let message = format!(
                "Unbound on {} also answers {domain} itself from *.{domain}, which hides any public address and MX record \
                 of {domain}. If you need those, replace the wildcard with hosts, or move it to a subdomain",
                unbounds.join(", ")
            );
            found.add(WarningCode::HidesName, row, message);
        }

        let mut machines = [unbounds, self.without_relay.clone()].concat();
        if !gives_address(hosts, row) {
            if !machines.is_empty() {
                let message = format!(
                    "at the resolver of {}, *.{domain} hides the public addresses below {domain}. Add an address for \
                     *.{domain}, or keep the record in the public zone",
                    machines.join(", ")
                );
                found.add(WarningCode::HidesDomain, row, message);
            }
            return;
        }
        machines.extend_from_slice(&self.routers);
        if !machines.is_empty() {
            let message = format!(
                "at the resolver of {}, *.{domain} also hides the public TXT, MX and other records below {domain}, apart \
                 from _acme-challenge.{domain}. For the certificate of another name, let the ACME client ask a public resolver",
                machines.join(", ")
            );
            found.add(WarningCode::HidesPublicRecords, row, message);
        }
    }

    fn warn_of_name(&self, found: &mut Consequences, hosts: &Projection, row: &Arc<Host>) {
        let name = row.hostname.as_str();
        if !gives_address(hosts, row) {
            if !self.without_relay.is_empty() {
                let message = format!(
                    "at the resolver of {}, this record hides the public addresses of {name}, because its node cannot ask an \
                     upstream server. Add an address for {name}, or keep the record in the public zone",
                    self.without_relay.join(", ")
                );
                found.add(WarningCode::HidesName, row, message);
            }
        } else if is_top_of_public_domain(name) && !self.unbounds.is_empty() {
            let machines = Vec::from_iter(self.unbounds.iter().map(|(_, name)| name.as_str()));
            let message = format!(
                "Unbound on {} hides the public MX and TXT records of {name}, because it has a local address for that name. \
                 If you need those, add them as records, or use a name below {name}",
                machines.join(", ")
            );
            found.add(WarningCode::HidesName, row, message);
        }
    }
}

/// Whether the name of `row` has an address.
fn gives_address(hosts: &Projection, row: &Host) -> bool {
    let rows = hosts.stored_at(&row.name());
    rows.iter()
        .any(|row| row.enabled && row.data.kind().gives_address())
}

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{Address, HostFields, HostId, Hostname, Revision, Timestamp};

    #[test]
    fn a_host_hides_public_records_only_in_a_domain_of_the_internet() {
        for (name, hides) in [
            ("example.com", true),
            ("app.test", false),
            ("nas.local", false),
            ("nas.lan", false),
        ] {
            let address = Address::new([10, 0, 0, 7].into());
            let row = Host {
                id: HostId::from_u128(1),
                fields: HostFields::new(address, Hostname::parse(name).unwrap()),
                version: Revision::new(1),
                created: Timestamp::default(),
                updated: Timestamp::default(),
            };
            assert_eq!(may_hide(&row), hides, "{name}");
        }
    }
}
