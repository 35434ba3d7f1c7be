//! The warning about a new record that dnsmasq answers only while its node runs (ADR 79).

use super::ttl::has_dnsmasq;
use dns::ShortNames;
use dns::routes::aliases;
use hosts::{Consequences, Difference, Host, Projection, RecordType, WarningCode, counted, sort};
use proto::cluster::NodeStatus;

/// Adds one warning for the whole change. Most changes do not call `nodes`.
pub(super) fn warn(
    found: &mut Consequences,
    hosts: &Projection,
    changed: &[Difference],
    short: Option<&ShortNames>,
    nodes: impl FnOnce() -> Vec<NodeStatus>,
) {
    let mut rows = Vec::new();
    for Difference { before, after } in changed {
        if let Some(row) = after
            && !before
                .iter()
                .any(|old| old.enabled && old.name() == row.name())
            && may_need_node(row)
        {
            rows.push(row);
        }
    }
    if rows.iter().any(|row| row.data.kind() == RecordType::CNAME) {
        // The second hosts file has those that lead to a host.
        let aliases = aliases(hosts, &short.cloned().unwrap_or_default());
        let in_file = sort::set(aliases.iter().map(|alias| alias.name));
        rows.retain(|row| row.data.is_wildcard() || !in_file.contains(&row.hostname));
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
fn may_need_node(row: &Host) -> bool {
    let Some(record) = row.record() else {
        return false;
    };
    row.enabled && record.kind() != RecordType::DHCID && record.ip().is_none()
}
