//! What the other resolvers of this node's site report about their settings (ADR 82).

use super::cluster;
use client::client_files::ClientFiles;
use dns::domain_rules::{DomainRules, Route};
use node_config::config::Config;
use node_config::image::system_directory;
use proto::cluster::NodeStatus;
use reports::status::Status;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep};

#[derive(Default)]
pub(crate) struct Site {
    /// The other resolvers whose nodes answer, in the order of the node ids.
    pub(crate) peers: Vec<Peer>,
    /// The addresses of all machines of the cluster, and their virtual ones.
    pub(crate) members: Vec<IpAddr>,
}

/// The resolver of another node.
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
    /// Waits for nodes that have just started to read their settings. There are no peers without a status.
    pub(crate) async fn ask(config: &Config) -> Self {
        let files = ClientFiles::new(system_directory());
        let deadline = Instant::now() + READ_TIME;
        loop {
            let status = files
                .status(Vec::new(), Some(cluster::CALL_TIME))
                .await
                .ok();
            let site = Self::of(config, status.as_ref());
            if site.peers.iter().all(|peer| !peer.is_unread) || Instant::now() >= deadline {
                return site;
            }
            sleep(PAUSE).await;
        }
    }

    fn of(config: &Config, status: Option<&Status>) -> Self {
        let mut machines = status
            .map(|status| status.judgement().machines)
            .unwrap_or_default();
        let site = config.site.as_ref().map(|site| site.as_str());
        machines.retain(|machine| machine.node.id != config.id && machine.site == site);
        hosts::sort::by_key(&mut machines, |machine| machine.node.id);
        Self {
            peers: machines
                .iter()
                .filter_map(|machine| Peer::of(machine.node))
                .collect(),
            members: cluster::addresses(config, status),
        }
    }

    /// The rules of the first resolver, without those that would make this one depend on a member.
    pub(crate) fn rules(&self) -> DomainRules {
        let mut rules = self
            .peers
            .first()
            .map(|first| first.rules.clone())
            .unwrap_or_default();
        rules.routes.retain(|(_, route)| !matches!(route, Route::Server(server) if self.members.contains(&server.ip())));
        rules
    }

    /// The `domain` values of the first resolver that completes short names.
    pub(crate) fn short_name_domains(&self) -> Option<&[String]> {
        let completing = self.peers.iter().find(|peer| peer.rules.completes)?;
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
