//! AdGuard Home. It reads the /etc/hosts beside it, and gets all else by a forwarding rule that the user adds.
//!
//! With shared rewrites, it needs neither. The rule then adds what the list cannot have.

use super::{Adapter, Kind, Profile, unknown_service};
use crate::resolver::facts::{Facts, Installation};
use crate::resolver::find::{Resolver, native_process};
use crate::resolver::plan::{Planner, port::Port};
use crate::resolver::{listeners, settings};
use crate::system::Service;
use dns::own_lines::Claim;
use dnsmasq::{SYSTEM_HOSTS, Settings};
use findings::connection::ResolverKind;
use findings::faults::lan::SettingsSyntax;
use reports::failure::Failure;
use resolving::lan::DEVICE_PORT;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

pub(super) struct AdGuard;

const PROGRAM: &str = "AdGuardHome";

const PROFILE: Profile = Profile {
    name: "AdGuard Home",
    config_kind: ResolverKind::AdGuard,
    program: Some(PROGRAM),
    dnsmasq: None,
    is_often_upstream: false,
    restarts_itself: false,
    serves_own_line: true,
    is_pihole: false,
    syntax: SettingsSyntax::Unknown,
    listening_remedy: None,
};

impl Adapter for AdGuard {
    fn profile(&self) -> &'static Profile {
        &PROFILE
    }

    fn running(&self) -> Option<Settings> {
        native_process(PROGRAM).map(|_| Settings::default())
    }

    /// The place of its settings varies, so its sockets say where it answers.
    fn address(&self, settings: &Settings) -> Option<SocketAddr> {
        let all = native_process(PROGRAM).into_iter().flat_map(listeners::of);
        let own = all.filter(|listener| listener.has_udp && listener.is_own == Some(true));
        plain_dns_address(own.map(|listener| listener.address)).or_else(|| settings.address())
    }

    /// The places of its installer and of OpenWrt's package. Those in a container are unknown.
    fn settings_files(&self, resolver: &Resolver) -> Vec<PathBuf> {
        let usual = [
            "/opt/AdGuardHome/AdGuardHome.yaml",
            "/etc/adguardhome/adguardhome.yaml",
            "/etc/adguardhome.yaml",
        ]
        .map(PathBuf::from);
        usual
            .into_iter()
            .filter(|file| resolver.container.is_none() && file.exists())
            .collect()
    }

    fn inspect(&self, _: &Resolver) -> Installation {
        let service = settings::text(Path::new("/etc/init.d/adguardhome"));
        Installation {
            is_jailed: service.contains("procd_add_jail"),
            ..Installation::default()
        }
    }

    fn obstacle(&self, facts: &Facts<'_>) -> Option<String> {
        if !facts.shares_files() || has_rewrites(facts) {
            return None;
        }
        let is_unread = facts.unread_hosts_file().is_some();
        // Its jail would keep the file that the node replaces.
        if facts.system.is_openwrt && (is_unread || facts.installation.is_jailed) {
            return Some(ON_OPENWRT.to_owned());
        }
        let config = facts.node.path.display();
        is_unread.then(|| {
            format!("AdGuard Home reads only {SYSTEM_HOSTS}: write that as `path` into {config}")
        })
    }

    fn plan(&self, planner: &mut Planner<'_>) -> Result<(), Failure> {
        let facts = planner.facts;
        let only_zones = !facts.shares_files() && !has_rewrites(facts);
        planner.refuse_dnsmasq_flags()?;
        if has_rewrites(facts) {
            // An earlier connection by the rule counts again when the sharing ends.
            planner.resolver_table(facts.node.config.resolver_gets_only_zones);
        } else {
            planner.resolver_table(only_zones);
            planner.note(SHARING);
            if !only_zones {
                planner.note(WATCHES_HOSTS);
            }
        }
        planner.remove_earlier_dnsmasq();
        planner.remove_earlier_unbound();
        planner.hosts_file_steps();
        if facts.installation.starts_sharing {
            planner.dhcp_steps_without_names();
            return Ok(());
        }

        let table = planner.port_table(&[])?;
        if let Some(port) = planner.open_port(table, only_zones)? {
            let rule = forwarding_rule(&port);
            planner.note(if only_zones {
                format!(
                    "Add `{rule}` to the upstream DNS servers of AdGuard Home. It gets the names only from the node, so they do \
                     not resolve there while the node is stopped."
                )
            } else if has_rewrites(facts) {
                format!("For the names and records that its rewrites lack, add `{rule}` to its upstream DNS servers.")
            } else {
                format!("For wildcards and other records, add `{rule}` to its upstream DNS servers.")
            });
            planner.finish_forwarding(&port, only_zones, Some(PORT_REMEDY));
            planner.note(SYNC_TOOL);
        }
        planner.dhcp_steps_without_names();
        Ok(())
    }

    fn claims(&self, _: &Resolver) -> Option<Vec<(String, Claim)>> {
        Some(Vec::new())
    }

    /// No command changes its settings.
    fn check_settings(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn restart(&self, _: Service) -> Result<(), Failure> {
        Err(unknown_service(Kind::AdGuard))
    }
}

/// The entry for its list of upstream DNS servers.
pub(super) fn forwarding_rule(port: &Port) -> String {
    format!("[/{}/]{}", port.domains().join("/"), port.server)
}

/// The best address for this machine's queries among those with TCP and UDP: port 53 is first, then loopback and IPv4.
fn plain_dns_address(listening: impl Iterator<Item = SocketAddr>) -> Option<SocketAddr> {
    let plain = listening.filter(|address| !ENCRYPTED_PORTS.contains(&address.port()));
    let reachable = plain.map(|address| {
        if address.ip().is_unspecified() {
            return (Ipv4Addr::LOCALHOST, address.port()).into();
        }
        address
    });
    reachable.min_by_key(|address: &SocketAddr| {
        let is_elsewhere = address.port() != DEVICE_PORT;
        (is_elsewhere, !address.ip().is_loopback(), *address)
    })
}

fn has_rewrites(facts: &Facts<'_>) -> bool {
    facts.installation.starts_sharing || facts.node.config.resolver_rewrites().is_some()
}

/// The usual ports of DNS over HTTPS, TLS and QUIC.
const ENCRYPTED_PORTS: [u16; 2] = [443, 853];

const SHARING: &str =
    "`router-hosts dns follow` shares the names as its DNS rewrites instead, which needs no rule.";

const ON_OPENWRT: &str = "On OpenWrt, AdGuard Home cannot follow the hosts file: share its DNS rewrites with \
    `router-hosts dns follow`";

const WATCHES_HOSTS: &str = "AdGuard Home watches /etc/hosts and needs no hook. Devices keep its answers for 10 s, and get these \
    names only while filtering is enabled for them.";

const SYNC_TOOL: &str = "The rule for the node is for this machine only. If you use adguardhome-sync, set \
    `FEATURES_DNS_SERVER_CONFIG=false`, so that it does not copy the upstream DNS servers.";

const PORT_REMEDY: &str = "add the rule for the node to its upstream DNS servers. While its DHCP server is on, it forwards no \
    address query in `local_domain_name`: set that to a domain that is no zone of the node";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn plain_dns_is_asked_at_port_53_and_on_loopback_if_possible() {
        for (listening, expected) in [
            ("[::]:853 [::]:5353", "127.0.0.1:5353"),
            ("10.0.0.2:54 127.0.0.1:54", "127.0.0.1:54"),
            ("[::]:5443 10.0.0.2:53", "10.0.0.2:53"),
        ] {
            let listening = listening.split(' ').map(|text| text.parse().unwrap());
            assert_eq!(plain_dns_address(listening), expected.parse().ok());
        }
    }
}
