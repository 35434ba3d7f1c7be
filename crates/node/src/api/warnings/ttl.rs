//! The warning about a new TTL that dnsmasq cannot give, because it gets the name in a hosts file.

use findings::connection::ResolverKind;
use hosts::{Consequences, Difference, Host, Projection, RecordType, WarningCode, counted, sort};
use proto::cluster::NodeStatus;

/// Adds one warning for the whole change. Most changes do not call `nodes`.
pub(super) fn warn(
    found: &mut Consequences,
    hosts: &Projection,
    changed: &[Difference],
    nodes: impl FnOnce() -> Vec<NodeStatus>,
) {
    let mut rows = Vec::new();
    for Difference { before, after } in changed {
        if let Some(row) = after
            && row.enabled
            && row.ttl.is_some()
            && !before.iter().any(|old| old.enabled && old.ttl == row.ttl)
            && is_in_hosts_file(row, hosts)
        {
            rows.push(row);
        }
    }
    let Some(first) = rows.first() else {
        return;
    };

    let with_dnsmasq = nodes().into_iter().filter(has_dnsmasq);
    let mut machines = Vec::from_iter(with_dnsmasq.map(|node| node.name));
    let copies = hosts
        .routers()
        .into_iter()
        .filter(|router| router.kind.is_copy());
    machines.extend(copies.map(|router| router.name.as_str().to_owned()));
    if machines.is_empty() {
        return;
    }

    let others = match sort::set(rows.iter().map(|row| &row.hostname)).len() - 1 {
        0 => String::new(),
        more => format!(" and of {}", counted(more, "more name")),
    };
    let message = format!(
        "dnsmasq on {} ignores the TTL of {}{others}: it answers all hosts with its `local-ttl` setting, 0 by default",
        machines.join(", "),
        first.hostname
    );
    found.add(WarningCode::TtlIgnored, first, message);
}

/// Whether `row` is a host, or a CNAME record to one.
fn is_in_hosts_file(row: &Host, hosts: &Projection) -> bool {
    let Some(record) = row.record() else {
        return true;
    };
    record.kind() == RecordType::CNAME
        && !row.data.is_wildcard()
        && record
            .target()
            .is_some_and(|target| hosts.named(&target).iter().any(|host| host.enabled))
}

pub(super) fn has_dnsmasq(node: &NodeStatus) -> bool {
    let shell = node.shell.as_ref();
    let kind = shell.and_then(|shell| ResolverKind::parse(&shell.resolver_kind));
    let forwards_hosts = node.dns.as_ref().is_some_and(|port| port.is_only_way);
    matches!(kind, Some(ResolverKind::Dnsmasq | ResolverKind::PiHole)) && !forwards_hosts
}
