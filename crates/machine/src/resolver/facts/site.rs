//! What the other resolvers of this node's site report about their settings (ADR 82).
//!
//! A resolver in another network may be at another place, also if neither node has a site yet. So it is no source of settings.

use super::cluster;
use crate::resolver::Kind;
use client::client_files::ClientFiles;
use diagnosis::dns::{Lans, Machine, SiteMap};
use dns::domain_rules::{DomainRules, Route};
use dns::local_domain::is_private_server;
use dnsmasq::Settings;
use findings::connection::ResolverKind;
use node_config::config::Config;
use node_config::image::system_directory;
use proto::cluster::NodeStatus;
use reports::status::Machine as Row;
use resolving::lan::lan_networks;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Default)]
pub(crate) struct Site {
    /// The other resolvers in this machine's networks whose nodes answer, in the order of the node ids.
    pub(crate) peers: Vec<Peer>,
    /// The same in other networks.
    pub(crate) distant: Vec<Peer>,
    /// Without `peers`: the names and rules of the site's lost resolvers, this node's predecessor first.
    pub(crate) lost: Vec<Peer>,
    /// The same for those that seem to have been in another network.
    pub(crate) lost_distant: Vec<Peer>,
    /// The networks of the other sites.
    pub(crate) map: SiteMap,
    /// Whether this node has a connected resolver already.
    pub(crate) is_connected: bool,
    /// The addresses of all machines of the cluster, and their virtual ones.
    pub(crate) members: Vec<IpAddr>,
    /// Why the settings of the first resolver are unknown. Empty `peers` then prove nothing.
    pub(crate) unknown: Option<String>,
    /// Whether a node has an AdGuard Home, which lacks the record that reveals a forwarding loop.
    pub(crate) has_adguard: bool,
    /// The resolver of this node.
    pub(crate) own: Option<Peer>,
}

/// The resolver of a node.
#[derive(Default)]
pub(crate) struct Peer {
    pub(crate) name: String,
    pub(crate) kind: Option<ResolverKind>,
    /// Where devices ask it.
    pub(crate) address: Option<SocketAddr>,
    pub(crate) upstream: Vec<IpAddr>,
    pub(crate) rules: DomainRules,
    /// The first names that it has by its own files.
    pub(crate) own_names: Vec<String>,
    pub(crate) is_unread: bool,
    /// Whether a virtual IP prefers its machine.
    pub(crate) is_preferred: bool,
}

impl Site {
    /// Waits for nodes that have just started to read their settings.
    pub(crate) async fn ask(config: &Config) -> Self {
        let files = ClientFiles::new(system_directory());
        let address = config.peer_address().parse().ok();
        let own_ip = address.map(|address: SocketAddr| address.ip());
        let lans = Lans::new(&lan_networks(own_ip), own_ip);
        let deadline = Instant::now() + READ_TIME;
        loop {
            let status = match files.status(Vec::new(), Some(cluster::CALL_TIME)).await {
                Ok(status) => status,
                Err(failure) => {
                    return Self {
                        unknown: Some(failure.message.clone()),
                        members: cluster::addresses(config, None),
                        ..Self::default()
                    };
                }
            };
            let name = config.site.as_ref().map(|site| site.as_str());
            let mut machines = status.judgement().machines;
            // The lost machine that this one replaces can still be a member.
            let replaced = status
                .machines
                .iter()
                .find(|row| row.replaced_by == Some(config.id));
            machines.retain(|machine| {
                machine.node.reachable || replaced.is_none_or(|row| row.node != machine.node.id)
            });
            let mut site = Self::of(config.id, name, &lans, machines);
            if site.others().all(|peer| !peer.is_unread) || Instant::now() >= deadline {
                site.is_connected = config.resolver.is_some();
                site.members = cluster::addresses(config, Some(&status));
                site.recall(config.id, &config.name, name, &lans, &status.machines);
                return site;
            }
            sleep(PAUSE).await;
        }
    }

    fn of(own_id: u64, name: Option<&str>, lans: &Lans, mut machines: Vec<Machine<'_>>) -> Self {
        let mut site = Self {
            map: SiteMap::seen_from(name, &machines),
            ..Self::default()
        };
        site.map.add_own(lans.clone());

        // The stored row of a silent machine may still lack its site and its resolver.
        machines.retain(|machine| {
            machine.site == name || (machine.site.is_none() && !machine.node.reachable)
        });
        hosts::sort::by_key(&mut machines, |machine| machine.node.id);
        let mut silent = None;
        for machine in &machines {
            let node = machine.node;
            site.has_adguard |= machine.has_adguard();
            if node.id == own_id {
                site.own = Peer::of(node);
            } else if !node.reachable {
                silent = Some(format!("{} does not answer", node.name));
            } else if let Some(peer) = Peer::of(node) {
                let is_near = lans
                    .contain_machine(machine)
                    .unwrap_or_else(|| seems_near(lans, &peer.upstream));
                if is_near {
                    site.peers.push(peer);
                } else {
                    site.distant.push(peer);
                }
            }
        }
        // The networks of a machine are among its unread settings.
        let unread = site.distant.iter().find(|peer| peer.is_unread);
        site.unknown = match site.peers.first().or(unread) {
            Some(first) if first.is_unread => {
                Some(format!("{} has not read its settings yet", first.name))
            }
            Some(_) => None,
            None => silent,
        };
        site
    }

    /// The other resolvers of the site whose nodes answer, in any network.
    pub(crate) fn others(&self) -> impl Iterator<Item = &Peer> {
        self.peers.iter().chain(&self.distant)
    }

    /// Finds the lost resolvers of the site among the `rows` of machines.
    fn recall(
        &mut self,
        own_id: u64,
        own_name: &str,
        site: Option<&str>,
        lans: &Lans,
        rows: &[Row],
    ) {
        if !self.peers.is_empty() || self.unknown.is_some() {
            return;
        }
        let mut rows = Vec::from_iter(rows.iter().filter(|row| {
            let is_lost = row.vacant || row.replaced_by == Some(own_id);
            is_lost
                && row.checks_resolver
                && row.site.as_deref() == site
                && !row.domain_rules.is_empty()
        }));
        hosts::sort::by_key(&mut rows, |row| {
            (
                row.replaced_by != Some(own_id),
                row.name != own_name,
                row.node,
            )
        });
        for row in rows {
            let peer = Peer {
                name: format!("the old machine {}", row.name),
                rules: DomainRules::parse(&row.domain_rules),
                ..Peer::default()
            };
            // A row lacks the address of its machine.
            let vips = row.addresses.iter().map(|vip| &vip.address);
            let used = vips.chain(&row.upstream_servers);
            let used = Vec::from_iter(used.filter_map(|ip| ip.parse().ok()));
            // The network of a predecessor can have new numbers, as after a change of the router.
            let is_predecessor = row.replaced_by == Some(own_id) || row.name == own_name;
            if is_predecessor || seems_near(lans, &used) {
                self.lost.push(peer);
            } else {
                self.lost_distant.push(peer);
            }
        }
    }

    /// The resolver whose rules a new one takes.
    pub(crate) fn first(&self) -> Option<&Peer> {
        self.peers.first().or(self.lost.first())
    }

    /// The rules of the first resolver, without those that would make this one depend on a member.
    pub(crate) fn rules(&self) -> DomainRules {
        self.first()
            .map(|first| self.rules_of(first))
            .unwrap_or_default()
    }

    fn rules_of(&self, peer: &Peer) -> DomainRules {
        let mut rules = peer.rules.clone();
        rules.routes.retain(|(_, route)| !matches!(route, Route::Server(server) if self.members.contains(&server.ip())));
        rules
    }

    /// Names the rules of a lost resolver that are not among these `settings`. The cluster forgets them soon after
    /// the successor is connected, and the user cannot look them up any more.
    pub(crate) fn lost_rules_note(&self, kind: Kind, settings: &Settings) -> Option<String> {
        let lost = self.lost.first().or(self.lost_distant.first())?;
        let mut rules = self.rules_of(lost);
        if kind == Kind::Unbound {
            // Its node completes the short names.
            rules.domains.clear();
            rules.completes = false;
        }
        // Other steps choose the local domains.
        rules.routes.retain(|(_, route)| *route != Route::Local);

        let own = DomainRules::of(settings).lines();
        let mut missing = rules.lines();
        missing.retain(|line| !own.contains(line));
        if missing.is_empty() {
            return None;
        }
        Some(format!(
            "{kind} keeps its own settings. If devices need these rules of {}, add them: {}",
            lost.name,
            missing.join(" ")
        ))
    }

    /// The `domain` values of the first resolver that completes short names.
    ///
    /// The status expects the same names in the whole site, and recommends another `dns connect` for that. So a connected
    /// resolver also follows those in other networks.
    pub(crate) fn short_name_domains(&self) -> Option<&[String]> {
        let distant: &[Peer] = if self.is_connected {
            &self.distant
        } else {
            &[]
        };
        let completing = self
            .peers
            .iter()
            .chain(distant)
            .chain(&self.lost)
            .find(|peer| peer.rules.completes)?;
        Some(&completing.rules.domains)
    }

    /// The same for the resolver of this node.
    pub(crate) fn own_short_name_domains(&self) -> Option<&[String]> {
        let completing = self.own.as_ref().filter(|own| own.rules.completes)?;
        Some(&completing.rules.domains)
    }
}

impl Peer {
    fn of(node: &NodeStatus) -> Option<Self> {
        let check = node.resolver.as_ref()?;
        let settings = check.site_settings.clone().unwrap_or_default();
        Some(Self {
            name: node.name.clone(),
            kind: diagnosis::wire::machine(node).connection.kind,
            address: lan_address(&check.address, &node.address),
            upstream: settings
                .upstream_servers
                .iter()
                .filter_map(|ip| ip.parse().ok())
                .collect(),
            rules: DomainRules::parse(&settings.domain_rules),
            own_names: check.unmigrated_names.clone(),
            is_preferred: node.vips.iter().any(|vip| vip.prefer || vip.is_preferred),
            is_unread: settings.is_unread,
        })
    }
}

/// Whether a machine that has `used` these addresses can be in one of the `lans`. Only private IPv4 addresses tell.
fn seems_near(lans: &Lans, used: &[IpAddr]) -> bool {
    let mut private = used
        .iter()
        .filter(|ip| ip.is_ipv4() && !ip.is_loopback() && is_private_server(**ip))
        .peekable();
    private.peek().is_none() || private.any(|ip| lans.contain(*ip))
}

fn lan_address(resolver: &str, node: &str) -> Option<SocketAddr> {
    let mut address: SocketAddr = resolver.parse().ok()?;
    if address.ip().is_loopback() {
        address.set_ip(node.parse::<SocketAddr>().ok()?.ip());
    }
    Some(address)
}

const READ_TIME: Duration = Duration::from_secs(5);
const PAUSE: Duration = Duration::from_millis(200);

#[cfg(test)]
mod tests {
    use super::*;
    use diagnosis::dns::{Reports, judge};
    use proto::cluster::StatusResponse;

    fn home() -> Lans {
        Lans::new(&["10.2.0.0/16".into(), "fd00::/64".into()], None)
    }

    #[test]
    fn only_a_resolver_in_the_own_network_gives_its_settings() {
        for (address, networks, is_near) in [
            ("10.2.7.11", "10.2.0.0/16", true),
            ("10.1.0.11", "10.1.0.0/16 fd00::/64", false),
            // The nodes talk through a VPN.
            ("100.64.0.1", "10.2.7.0/24", true),
            ("100.64.0.1", "10.1.0.0/16", false),
            ("attic.lan", "10.2.0.0/16", true),
            // An earlier version.
            ("10.2.7.11", "", true),
            ("10.1.0.11", "", false),
            ("attic.lan", "", false),
        ] {
            let mut node = NodeStatus {
                id: 1,
                reachable: true,
                address: format!("{address}:50051"),
                ..NodeStatus::default()
            };
            let check = node.resolver.get_or_insert_default();
            let settings = check.site_settings.get_or_insert_default();
            settings.networks = networks.split_whitespace().map(String::from).collect();
            settings.upstream_servers = vec!["10.1.0.1".into()];
            settings.domain_rules = vec!["domain=lan".into(), "expand-hosts".into()];
            let status = StatusResponse {
                nodes: vec![node],
                ..StatusResponse::default()
            };

            let mut site = Site::of(2, None, &home(), judge(&Reports::of(&status)).machines);
            assert_eq!(site.first().is_some(), is_near, "{address} {networks}");
            assert_eq!(site.short_name_domains().is_some(), is_near);
            site.is_connected = true;
            assert!(site.short_name_domains().is_some());
        }
    }

    #[test]
    fn the_rules_of_a_lost_resolver_in_another_network_are_only_named() {
        for (name, upstream, is_taken) in [
            ("cellar", "10.2.0.1", true),
            ("cellar", "203.0.113.1", true),
            ("cellar", "10.1.0.1", false),
            ("attic", "10.1.0.1", true),
        ] {
            let row = Row {
                name: name.into(),
                checks_resolver: true,
                vacant: true,
                upstream_servers: vec![upstream.into()],
                domain_rules: vec!["domain=lan".into()],
                ..Row::default()
            };
            let mut site = Site::default();
            site.recall(9, "attic", None, &home(), &[row]);
            assert_eq!(site.first().is_some(), is_taken, "{name} {upstream}");
            let note = site.lost_rules_note(Kind::Dnsmasq, &Settings::of_file(""));
            assert!(note.unwrap().ends_with("domain=lan"));
        }
    }

    #[test]
    fn the_only_resolver_of_a_site_takes_the_rules_of_its_predecessor() {
        let row = |node, name: &str| Row {
            node,
            name: name.into(),
            checks_resolver: true,
            vacant: true,
            domain_rules: vec![format!("domain={name}")],
            ..Row::default()
        };
        let rows = [
            Row {
                site: Some("oslo".into()),
                ..row(1, "far")
            },
            Row {
                vacant: false,
                ..row(2, "member")
            },
            row(3, "cellar"),
            row(4, "attic"),
            Row {
                replaced_by: Some(9),
                vacant: false,
                ..row(5, "shed")
            },
        ];
        for (count, expected) in [(2, ""), (3, "cellar"), (4, "attic"), (5, "shed")] {
            let mut site = Site::default();
            site.recall(9, "attic", None, &home(), &rows[..count]);
            assert_eq!(site.rules().domains.concat(), expected);
        }

        let mut site = Site::default();
        site.peers.push(Peer::default());
        site.recall(9, "attic", None, &home(), &rows);
        assert!(site.lost.is_empty());
    }

    #[test]
    fn the_settings_of_a_silent_or_starting_node_are_unknown() {
        for (reachable, is_unread, is_unknown) in [
            (false, false, true),
            (true, true, true),
            (true, false, false),
        ] {
            let mut node = NodeStatus {
                id: 1,
                reachable,
                address: "10.2.0.11:50051".into(),
                ..NodeStatus::default()
            };
            if reachable {
                let check = node.resolver.get_or_insert_default();
                check.site_settings.get_or_insert_default().is_unread = is_unread;
            }
            let status = StatusResponse {
                nodes: vec![node],
                ..StatusResponse::default()
            };
            let site = Site::of(2, None, &home(), judge(&Reports::of(&status)).machines);
            assert_eq!(site.unknown.is_some(), is_unknown);
        }
    }
}
