//! Reports the settings that a fresh resolver of the site takes, and the upstream servers that forward back (ADR 82).

use super::{LIVENESS, Machine, ResolverCheck, ask};
use crate::lan::lan_networks;
use cluster::network::Network;
use dns::domain_rules::DomainRules;
use dns::local_domain::is_private_server;
use dns::{ShortNames, loop_marker};
use dnsmasq::Settings;
use hosts::{Hostname, RecordType};
use proto::cluster::resolver_check::SiteSettings;
use publish::resolver_settings::upstream_addresses;
use publish::unbound::{Places, settings::Settings as UnboundSettings};
use raft_store::blocking::run_blocking;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::task::JoinError;
use tokio::time::sleep;

/// Whether a server passes queries on to a resolver of the cluster; `None` without a reply. A public server is not asked.
pub async fn forwards_back(network: &dyn Network, server: IpAddr) -> Option<bool> {
    if server.is_loopback() || !is_private_server(server) {
        return Some(false);
    }
    let name = Hostname::parse(loop_marker::NAME).ok()?;
    let answer = ask(network, SocketAddr::new(server, 53), &name, RecordType::TXT).await;
    Some(loop_marker::is_in(&answer.ok()?))
}

impl ResolverCheck {
    /// Never returns, unless a thread panics.
    pub(super) async fn watch_site_settings(&self, machine: &Machine) -> Result<(), JoinError> {
        let mut report = SiteSettings {
            is_unread: true,
            ..SiteSettings::default()
        };
        self.show_site_settings(&report);
        let mut changes = self.comparer.settings.clone();
        let mut unbound = None;
        let mut pause = LIVENESS;
        loop {
            // New settings get a second look soon: the resolvers and the hosts may not be ready yet.
            pause = tokio::select! {
                biased;
                Ok(()) = changes.changed() => LIVENESS,
                () = sleep(pause) => INTERVAL,
            };
            let found = changes.borrow_and_update().clone();
            let places = machine.unbound.clone();
            let node_address = machine.address;
            let short_names = self.comparer.short_names();
            let (_, view) = self.comparer.cluster_view().await?;
            let read = move || {
                let settings = match places {
                    Some(places) => as_dnsmasq(&places, &mut unbound),
                    None => found.map_or_else(
                        || Settings::of_file(&completing(&short_names).join("\n")),
                        |found| found.settings.clone(),
                    ),
                };
                let report = SiteSettings {
                    is_unread: false,
                    upstream_servers: upstream_servers(&settings),
                    forwarding_back: report.forwarding_back,
                    domain_rules: DomainRules::of(&settings).lines(),
                    completed_names: short_names.added_names(view.visible(), COMPLETED_MAX),
                    networks: lan_networks(node_address),
                };
                (report, unbound)
            };
            (report, unbound) = run_blocking(self.comparer.work, read).await?;
            self.show_site_settings(&report);

            if !machine.is_on_loopback {
                report.forwarding_back = self.forwarding_back(&report).await;
                self.show_site_settings(&report);
            }
        }
    }

    /// A silent server keeps its last result.
    async fn forwarding_back(&self, report: &SiteSettings) -> Vec<String> {
        let mut found = Vec::new();
        for server in &report.upstream_servers {
            let Ok(ip) = server.parse() else { continue };
            let result = forwards_back(&*self.comparer.network, ip).await;
            if result.unwrap_or_else(|| report.forwarding_back.contains(server)) {
                found.push(server.clone());
            }
        }
        found
    }

    fn show_site_settings(&self, report: &SiteSettings) {
        self.state
            .send_modify(|state| state.site_settings = Some(report.clone()));
    }
}

/// Without settings, the resolver is no dnsmasq, so resolv.conf says nothing about it.
fn upstream_servers(settings: &Settings) -> Vec<String> {
    if settings.directives().next().is_none() {
        return Vec::new();
    }
    upstream_addresses(settings)
        .iter()
        .map(ToString::to_string)
        .collect()
}

/// The options of dnsmasq that stand for the settings of Unbound. `known` spares it another reading of unchanged block lists.
fn as_dnsmasq(places: &Places, known: &mut Option<UnboundSettings>) -> Settings {
    known.take_if(|settings| settings.is_changed());
    let own = known.get_or_insert_with(|| {
        UnboundSettings::read_mounted(&places.settings, &places.mounts, None)
    });

    let mut lines = completing(&places.short_names);
    lines.extend(own.static_zones().map(|zone| format!("local=/{zone}/")));
    for server in &own.forwarders {
        lines.push(format!("server={}#{}", server.ip(), server.port()));
    }
    for (zone, server) in &own.zone_forwarders {
        lines.push(format!("server=/{zone}/{}#{}", server.ip(), server.port()));
    }
    Settings::of_file(&lines.join("\n"))
}

/// The options of a dnsmasq that completes short names in this way, and has no upstream servers.
fn completing(short_names: &ShortNames) -> Vec<String> {
    let mut lines = vec!["no-resolv".to_owned(), "expand-hosts".to_owned()];
    lines.extend(
        short_names
            .options()
            .iter()
            .map(|domain| format!("domain={domain}")),
    );
    lines
}

/// The pause between two reports, unless the settings change.
const INTERVAL: Duration = Duration::from_mins(1);

const COMPLETED_MAX: usize = 8;
