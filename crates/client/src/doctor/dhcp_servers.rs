//! Whether devices still get addresses after a failure, and what the DHCP servers lack for that.

use diagnosis::dns::Machine;
use dnsmasq::AddressOption;
use leases::pair::{self, Conflict, ReportedServer, Scope};
use leases::{DhcpSettings, Source};
use proto::cluster::{NodeStatus, ReservationFile, Router, resolver_check, router_report};
use reports::doctor::{Advice, Level, Outcome, Part};
use reports::status::Status;
use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddrV4};

pub(super) struct DhcpServers<'a> {
    nodes: &'a [NodeStatus],
    routers: &'a [Router],
    networks: Vec<Vec<Scope<'a>>>,
}

impl<'a> DhcpServers<'a> {
    pub(super) fn of(status: &'a Status) -> Self {
        let nodes = &status.answer.nodes;
        let routers = &status.answer.routers;
        Self {
            nodes,
            routers,
            networks: diagnosis::dhcp::networks(nodes, routers),
        }
    }

    /// Whether all nodes have reported, and none of them and no router with a copy serves DHCP.
    pub(super) fn are_absent(&self) -> bool {
        let may_serve = |node: &NodeStatus| !node.reachable || self.has_other_kind(&node.site);
        self.networks.is_empty() && !self.nodes.iter().any(may_serve)
    }

    /// The worst outcome among the networks; `None` unless a node serves DHCP.
    pub(super) fn without(&self, part: Part, name: &str) -> Option<Outcome> {
        if self
            .networks
            .iter()
            .flatten()
            .all(|scope| scope.server.is_router)
        {
            return None;
        }
        let outcomes = Vec::from_iter(
            self.networks
                .iter()
                .map(|scopes| self.outcome(scopes, part, name)),
        );
        [Outcome::Ends, Outcome::Unknown, Outcome::Continues]
            .into_iter()
            .find(|outcome| outcomes.contains(outcome))
    }

    /// Whether `machine` gets its own address by DHCP in a network that the failure leaves without a server.
    pub(super) fn ends_lease(&self, machine: &Machine<'_>, part: Part, name: &str) -> bool {
        let addresses = leased_networks(machine.node);
        let serves_machine = |scope: &Scope<'_>| {
            scope.server.site == machine.node.site
                && addresses.iter().any(|address| scope.contains(*address))
        };
        self.networks.iter().any(|scopes| {
            scopes.iter().any(serves_machine) && self.outcome(scopes, part, name) == Outcome::Ends
        })
    }

    fn outcome(&self, scopes: &[Scope<'_>], part: Part, name: &str) -> Outcome {
        let is_lost = |server: ReportedServer<'_>| match part {
            Part::Node => !server.is_router && server.name == name,
            Part::Router => server.is_router && server.name == name,
            Part::Site => server.site == name,
            Part::VoteFile => false,
        };
        let left = Vec::from_iter(scopes.iter().filter(|scope| !is_lost(scope.server)));
        if left.is_empty() {
            let may_stay = part != Part::Site
                && scopes
                    .iter()
                    .any(|scope| self.has_other_kind(scope.server.site));
            return if may_stay {
                Outcome::Unknown
            } else {
                Outcome::Ends
            };
        }

        let is_sound = scopes.iter().all(Scope::is_known) && pair::conflicts(scopes).is_empty();
        let needs_pool = scopes.iter().any(Scope::has_pool);
        for scope in left {
            let (answers, file) = self.state(scope.server);
            let is_current = file.is_some_and(|file| {
                !file.is_unread && !file.needs_restart && file.problem.is_empty()
            });
            let replaces_others = is_sound && is_current && scope.has_pool() == needs_pool;
            if answers && (scopes.len() == 1 || replaces_others) {
                return Outcome::Continues;
            }
        }
        Outcome::Unknown
    }

    /// Whether the resolver of `server` gives right answers, and the state of its reservations.
    fn state(&self, server: ReportedServer<'_>) -> (bool, Option<&'a ReservationFile>) {
        if server.is_router {
            let mut routers = self.routers.iter();
            let router = routers.find(|router| router.name == server.name);
            let report = router.and_then(|router| router.report.as_ref());
            return (
                report.is_some_and(|report| report.state() == router_report::State::Right),
                router.and_then(diagnosis::dhcp::file_of),
            );
        }
        let node = self.nodes.iter().find(|node| node.name == server.name);
        let check = node.and_then(|node| node.resolver.as_ref());
        (
            check.is_some_and(|check| check.state() == resolver_check::State::Right),
            node.and_then(|node| node.reservations.as_ref()),
        )
    }

    /// Whether a node at `site` reads the leases of a server such as Kea, whose settings are unknown.
    fn has_other_kind(&self, site: &str) -> bool {
        let nodes = self.nodes.iter().filter(|node| node.site == site);
        nodes
            .flat_map(|node| &node.leases)
            .filter(|leases| !leases.is_left_over && leases.own > 0)
            .flat_map(|leases| &leases.sources)
            .any(|source| {
                !matches!(
                    Source::parse(source),
                    Some(Source::Dnsmasq | Source::PiHole | Source::Container)
                )
            })
    }

    /// The machines that would lose their own addresses with another node.
    pub(super) fn lease_advice(&self, machines: &[Machine<'_>]) -> Vec<Advice> {
        let mut all = Vec::new();
        for server in machines.iter().map(Machine::name) {
            for machine in machines {
                let name = machine.name();
                if name != server && self.ends_lease(machine, Part::Node, server) {
                    let text = format!(
                        "If {server} fails, {name} loses its own address when its DHCP lease ends. Set a static address in the \
                         network settings of {name}; a static lease is not enough"
                    );
                    all.push(Advice::new(Level::Risk, text, None));
                }
            }
        }
        all
    }

    pub(super) fn advice(&self) -> Vec<Advice> {
        let mut texts = BTreeSet::new();
        for scopes in &self.networks {
            // A gateway takes the Internet with it anyway, and a silent node may be the second server.
            if let [only] = scopes.as_slice()
                && only.has_other_gateway()
                && self.nodes.iter().all(|node| node.reachable)
                && !self.has_other_kind(only.server.site)
            {
                texts.insert(format!("Only {} gives addresses. Add a second DHCP server: docs/high-availability/dhcp.md", only.server.name));
            }
            for (server, other, conflict) in pair::conflicts(scopes) {
                if let Conflict::Differs(option, own, others) = conflict {
                    texts.insert(self.difference(option, (other, &others), (server, &own)));
                }
            }
        }
        texts
            .into_iter()
            .map(|text| Advice::new(Level::Risk, text, None))
            .collect()
    }

    fn network_count(&self, server: ReportedServer<'_>) -> usize {
        let scopes = self.networks.iter().flatten();
        scopes
            .filter(|scope| scope.server.name == server.name)
            .count()
    }

    fn difference(
        &self,
        option: AddressOption,
        (first, of_first): Given<'_>,
        (second, of_second): Given<'_>,
    ) -> String {
        let has_other_networks = self.network_count(first) > 1 || self.network_count(second) > 1;
        let (role, wanted) = match option {
            // The settings do not tell which gateway is the right one.
            AddressOption::Router => ("gateways", "GATEWAY".to_owned()),
            AddressOption::DnsServer => {
                let nodes = self.nodes.iter().filter(|node| node.site == first.site);
                let mut vips = nodes
                    .flat_map(|node| &node.vips)
                    .filter_map(|vip| vip.address.parse::<Ipv4Addr>().ok());
                let given = of_first | of_second;
                let served = DhcpSettings::parse(first.settings, "");
                let vip = vips.find(|vip| {
                    given.contains(vip) || !(has_other_networks || served.is_outside(*vip))
                });
                (
                    "DNS servers",
                    vip.map_or_else(|| list(&given), |vip| vip.to_string()),
                )
            }
        };
        // A line without a tag applies to all networks of a server.
        let (tag, meaning) = if has_other_networks {
            ("tag:TAG,", " with the tag of that network's `dhcp-range`")
        } else {
            ("", "")
        };
        format!(
            "Devices get different {role} from {} ({}) and {} ({}). Give both DHCP servers `dhcp-option={tag}{},{wanted}`{meaning}, and restart them",
            first.name,
            list(of_first),
            second.name,
            list(of_second),
            option.name()
        )
    }
}

/// An address of each network in which the machine of `node` needs DHCP.
fn leased_networks(node: &NodeStatus) -> Vec<Ipv4Addr> {
    let vips = node.vips.iter().filter(|vip| vip.depends_on_dhcp);
    let mut addresses = Vec::from_iter(vips.flat_map(|vip| vip.address.parse::<Ipv4Addr>()));
    if node.services.iter().any(|machine| machine.depends_on_dhcp)
        && let Ok(own) = node.address.parse::<SocketAddrV4>()
    {
        addresses.push(*own.ip());
    }
    addresses
}

/// A server, and the addresses that it gives in an option.
type Given<'a> = (ReportedServer<'a>, &'a BTreeSet<Ipv4Addr>);

fn list(addresses: &BTreeSet<Ipv4Addr>) -> String {
    if addresses.is_empty() {
        return "none".to_owned();
    }
    Vec::from_iter(addresses.iter().map(Ipv4Addr::to_string)).join(",")
}
