//! The warning about a new record that dnsmasq answers only while its node runs (ADR 79).

use super::ttl::{has_dnsmasq, is_in_hosts_file};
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
            && !before
                .iter()
                .any(|old| old.enabled && old.name() == row.name())
            && needs_node(row, hosts)
        {
            rows.push(row);
        }
    }
    let Some(first) = rows.first() else {
        return;
    };
    let with_dnsmasq = nodes().into_iter().filter(has_dnsmasq);
    let machines = Vec::from_iter(with_dnsmasq.map(|node| node.name));
    if machines.is_empty() {
        return;
    }

    let others = match sort::set(rows.iter().map(|row| row.name())).len() - 1 {
        0 => String::new(),
        more => format!(" and the records of {}", counted(more, "more name")),
    };
    let message = format!(
        "dnsmasq on {} gets {} {}{others} only while router-hosts runs there. Hosts, and wildcards with addresses, also \
         resolve while it is stopped",
        machines.join(", "),
        first.name(),
        first.data.kind()
    );
    found.add(WarningCode::NeedsNode, first, message);
}

/// A wildcard with an address can get a fallback line. Only its machine knows whether it has one, and tells the status.
fn needs_node(row: &Host, hosts: &Projection) -> bool {
    let Some(record) = row.record() else {
        return false;
    };
    row.enabled
        && record.kind() != RecordType::DHCID
        && record.ip().is_none()
        && !is_in_hosts_file(row, hosts)
}
