//! What the other resolvers of this node's site report about their settings (ADR 82).

use super::cluster;
use crate::resolver::Kind;
use client::client_files::ClientFiles;
use diagnosis::dns::Machine;
use dns::domain_rules::{DomainRules, Route};
use dnsmasq::Settings;
use node_config::config::Config;
use node_config::image::system_directory;
use proto::cluster::NodeStatus;
use reports::status::Machine as Row;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Default)]
pub(crate) struct Site {
    /// The other resolvers whose nodes answer, in the order of the node ids.
    pub(crate) peers: Vec<Peer>,
    /// If the site has no other resolver: the names and rules of its lost ones, this node's predecessor first.
    pub(crate) lost: Vec<Peer>,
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
    /// Where devices ask it.
    pub(crate) address: Option<SocketAddr>,
    pub(crate) upstream: Vec<IpAddr>,
    pub(crate) rules: DomainRules,
    /// The first names that it has by its own files.
    pub(crate) own_names: Vec<String>,
    pub(crate) is_unread: bool,
    /// Whether its node is too old to give it the record that reveals a forwarding loop.
    pub(crate) lacks_marker: bool,
}

impl Site {
    /// Waits for nodes that have just started to read their settings.
    pub(crate) async fn ask(config: &Config) -> Self {
        let files = ClientFiles::new(system_directory());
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
            let mut site = Self::of(config.id, name, machines);
            if site.peers.iter().all(|peer| !peer.is_unread) || Instant::now() >= deadline {
                site.members = cluster::addresses(config, Some(&status));
                site.recall(config.id, &config.name, name, &status.machines);
                return site;
            }
            sleep(PAUSE).await;
        }
    }

    fn of(own_id: u64, name: Option<&str>, mut machines: Vec<Machine<'_>>) -> Self {
        // The stored row of a silent machine may still lack its site and its resolver.
        machines.retain(|machine| {
            machine.site == name || (machine.site.is_none() && !machine.node.reachable)
        });
        hosts::sort::by_key(&mut machines, |machine| machine.node.id);
        let mut site = Self::default();
        let mut silent = None;
        for machine in &machines {
            let node = machine.node;
            site.has_adguard |= machine.has_adguard();
            if node.id == own_id {
                site.own = Peer::of(node);
            } else if node.reachable {
                site.peers.extend(Peer::of(node));
            } else {
                silent = Some(format!("{} does not answer", node.name));
            }
        }
        site.unknown = match site.peers.first() {
            Some(first) if first.is_unread => {
                Some(format!("{} has not read its settings yet", first.name))
            }
            Some(_) => None,
            None => silent,
        };
        site
    }

    /// Finds the lost resolvers of the site among the `rows` of machines.
    fn recall(&mut self, own_id: u64, own_name: &str, site: Option<&str>, rows: &[Row]) {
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
            self.lost.push(Peer {
                name: format!("the old machine {}", row.name),
                rules: DomainRules::parse(&row.domain_rules),
                ..Peer::default()
            });
        }
    }

    /// The resolver whose rules a new one takes.
    pub(crate) fn first(&self) -> Option<&Peer> {
        self.peers.first().or(self.lost.first())
    }

    /// The rules of the first resolver, without those that would make this one depend on a member.
    pub(crate) fn rules(&self) -> DomainRules {
        let mut rules = self
            .first()
            .map(|first| first.rules.clone())
            .unwrap_or_default();
        rules.routes.retain(|(_, route)| !matches!(route, Route::Server(server) if self.members.contains(&server.ip())));
        rules
    }

    /// Names the rules of a lost resolver that are not among these `settings`. The cluster forgets them soon after
    /// the successor is connected, and the user cannot look them up any more.
    pub(crate) fn lost_rules_note(&self, kind: Kind, settings: &Settings) -> Option<String> {
        let lost = self.lost.first()?;
        let mut rules = self.rules();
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
    pub(crate) fn short_name_domains(&self) -> Option<&[String]> {
        let completing = self
            .peers
            .iter()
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
        let (upstream, lines) = match &check.site_settings {
            Some(settings) => (&settings.upstream_servers, settings.domain_rules.clone()),
            // Version 0.7 reports only the names of its domains. The general one is the last.
            None => {
                let domain = check.short_name_domains.last();
                (
                    &check.upstream_servers,
                    Vec::from_iter(domain.map(|domain| format!("domain={domain}\nexpand-hosts"))),
                )
            }
        };
        Some(Self {
            name: node.name.clone(),
            address: lan_address(&check.address, &node.address),
            upstream: upstream.iter().filter_map(|ip| ip.parse().ok()).collect(),
            rules: DomainRules::parse(&lines),
            own_names: check.unmigrated_names.clone(),
            lacks_marker: check.site_settings.is_none(),
            is_unread: check
                .site_settings
                .iter()
                .any(|settings| settings.is_unread),
        })
    }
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
            site.recall(9, "attic", None, &rows[..count]);
            assert_eq!(site.rules().domains.concat(), expected);
        }

        let mut site = Site::default();
        site.peers.push(Peer::default());
        site.recall(9, "attic", None, &rows);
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
                ..NodeStatus::default()
            };
            if reachable {
                let check = node.resolver.get_or_insert_default();
                check.site_settings.get_or_insert_default().is_unread = is_unread;
            }
            let status = StatusResponse {
                nodes: vec![node],
                usable_format: hosts::FormatLevel::MACHINES,
                ..StatusResponse::default()
            };
            let site = Site::of(2, None, judge(&Reports::of(&status)).machines);
            assert_eq!(site.unknown.is_some(), is_unknown);
        }
    }
}
