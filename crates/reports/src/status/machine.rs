//! What the cluster remembers of each machine.

use super::some;
use crate::{Csv, Page, Report, escape_controls};
use proto::cluster as pb;
use serde::Serialize;

/// The row of a machine. One without a site, a resolver and a virtual IP has none.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct Machine {
    /// The id of its node.
    pub node: u64,
    /// The name of its node.
    pub name: String,
    /// The site of its node.
    pub site: Option<String>,
    /// Whether its node checks a resolver.
    pub checks_resolver: bool,
    /// Its virtual IPs.
    pub addresses: Vec<MachineAddress>,
    /// The last upstream servers of its dnsmasq that were outside the cluster.
    pub upstream_servers: Vec<String>,
    /// The last domain rules of its resolver, as options of dnsmasq.
    #[serde(skip)]
    pub domain_rules: Vec<String>,
    /// Whether its node is no member any more.
    pub vacant: bool,
    /// The id of the node that has joined to replace it.
    pub replaced_by: Option<u64>,
}

/// A virtual IP with the options of `vip add`.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, Default, utoipa::ToSchema)]
pub struct MachineAddress {
    /// The address.
    pub address: String,
    /// The second address, which moves with the first.
    pub ipv6: Option<String>,
    /// The id of VRRP.
    pub router_id: u32,
    /// Whether the address returns to this machine.
    pub prefer: bool,
    /// Whether the rank ignores the upstream server.
    pub no_upstream_check: bool,
}

impl From<pb::Machine> for Machine {
    fn from(message: pb::Machine) -> Self {
        let addresses = message.addresses.into_iter().map(|it| MachineAddress {
            address: it.address,
            ipv6: some(it.ipv6),
            router_id: it.router_id,
            prefer: it.prefer,
            no_upstream_check: it.no_upstream_check,
        });
        Self {
            node: message.node,
            name: message.name,
            site: some(message.site),
            checks_resolver: message.checks_resolver,
            addresses: addresses.collect(),
            upstream_servers: message.upstream_servers,
            domain_rules: message
                .domain_rules
                .split_whitespace()
                .map(str::to_owned)
                .collect(),
            vacant: message.vacant,
            replaced_by: Some(message.replaced_by).filter(|id| *id != 0),
        }
    }
}

/// The vacant rows that `cluster remove` has deleted.
#[derive(Serialize, Debug)]
pub struct Forgotten {
    /// The rows.
    pub forgotten: Vec<Machine>,
}

impl Report for Forgotten {
    const CSV: Csv = Csv::Keys(&["forgotten"]);

    fn table(&self, _: Page) -> String {
        let rows = self.forgotten.iter();
        let lines = rows.map(|it| format!("The cluster has forgotten what {} had.\n", it.name));
        escape_controls(&lines.collect::<String>())
    }
}
