//! The rows of machines. A message with an invalid value gives no row, because root acts on a row.

use hosts::failover::Site;
use hosts::trust::{Machine, MachineAddress};

use crate::cluster::{self as wire, NodeStatus, VirtualAddress};

/// A row, which is neither vacant nor replaced.
pub fn machine_to_wire(machine: &Machine) -> wire::Machine {
    let address = |it: &MachineAddress| VirtualAddress {
        address: it.address.to_string(),
        ipv6: it.ipv6.map(|ip| ip.to_string()).unwrap_or_default(),
        router_id: it.router_id.get().into(),
        prefer: it.prefer,
        no_upstream_check: it.no_upstream_check,
        ..VirtualAddress::default()
    };
    wire::Machine {
        node: machine.node,
        name: machine.name.clone(),
        site: Site::text_of(machine.site.as_ref()),
        checks_resolver: machine.checks_resolver,
        addresses: machine.addresses.iter().map(address).collect(),
        upstream_servers: machine.upstream.iter().map(ToString::to_string).collect(),
        vacant: false,
        replaced_by: 0,
        domain_rules: String::new(),
    }
}

/// The row in a status.
pub fn machine_from_wire(row: &wire::Machine) -> Option<Machine> {
    let addresses = row.addresses.iter().map(address);
    let mut addresses = addresses.collect::<Option<Vec<_>>>()?;
    hosts::sort::by_key(&mut addresses, |it| it.address);
    Some(Machine {
        node: row.node,
        name: row.name.clone(),
        site: Site::parse_optional(&row.site).ok()?,
        checks_resolver: row.checks_resolver,
        addresses,
        upstream: row
            .upstream_servers
            .iter()
            .map(|ip| ip.parse().ok())
            .collect::<Option<_>>()?,
    })
}

/// The row that a node reports; `None` if it is silent, of an earlier version, or has not read its virtual addresses.
pub fn reported_machine(node: &NodeStatus) -> Option<Machine> {
    node.has_read_vips.then_some(())?;
    machine_from_wire(&wire::Machine {
        node: node.id,
        name: node.name.clone(),
        site: node.site.clone(),
        checks_resolver: node.resolver.is_some(),
        addresses: node.vips.clone(),
        upstream_servers: Vec::from_iter(
            node.resolver
                .iter()
                .flat_map(|it| it.upstream_servers.clone()),
        ),
        ..wire::Machine::default()
    })
}

fn address(vip: &VirtualAddress) -> Option<MachineAddress> {
    let ipv6 = (!vip.ipv6.is_empty()).then(|| vip.ipv6.parse());
    Some(MachineAddress {
        address: vip.address.parse().ok()?,
        router_id: u8::try_from(vip.router_id).ok()?.try_into().ok()?,
        prefer: vip.prefer,
        ipv6: ipv6.transpose().ok()?,
        no_upstream_check: vip.no_upstream_check,
    })
}
