//! What a node needs for the names of DHCP devices: the table `[leases]`.

use super::additions::in_block;
use super::find::Resolver;
use super::settings;
use dnsmasq::{Scope, Settings};
use hosts::Hostname;
use node_config::config::{Config, usual_lease_files};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;
use toml::Value;

/// A key of `[leases]`, and its value as TOML.
pub(super) type Key = (&'static str, String);

/// The table of a new node in the directories of the system, in the block of `dns connect`. `hosts` is its hosts file,
/// unless it is a witness. `dnsmasq` has the settings of OpenWrt; on other systems, none.
pub(crate) fn first_table(hosts: Option<&Path>, dnsmasq: &Settings) -> String {
    let mut keys = keys_for(dnsmasq, true);
    keys.extend(hosts.and_then(no_file_on_disk));
    in_block(&table(&keys))
}

pub(super) fn table(keys: &[Key]) -> String {
    let lines = keys.iter().map(|(key, value)| format!("{key} = {value}\n"));
    format!("[leases]\n{}", lines.collect::<String>())
}

/// The key that prevents a second file beside a hosts file on a disk: each new device would write to it.
pub(super) fn no_file_on_disk(hosts: &Path) -> Option<Key> {
    (!is_in_memory(hosts)).then(|| ("path", Value::from("").to_string()))
}

fn is_in_memory(path: &Path) -> bool {
    ["/tmp", "/run", "/var/run"]
        .iter()
        .any(|top| path.starts_with(top))
}

/// The keys in which a dnsmasq with these settings differs from the defaults.
pub(super) fn keys_for(dnsmasq: &Settings, on_openwrt: bool) -> Vec<Key> {
    // A domain with a range is that of one network only. Of the others, dnsmasq takes the last.
    let general = dnsmasq
        .scoped_domains()
        .filter(|domain| domain.scope == Scope::All)
        .map(|domain| domain.name)
        .last();
    let domain = general
        .into_iter()
        .chain(dnsmasq.domains())
        .find_map(|domain| Hostname::parse(domain).ok());
    let domain = domain.filter(|domain| domain.as_str() != "lan");
    let file = dnsmasq.lease_file().and_then(Path::to_str);
    let usual = usual_lease_files(on_openwrt);
    let file = file.filter(|file| file.starts_with('/') && !usual.contains(&PathBuf::from(*file)));
    let domain = domain.map(|domain| ("domain", Value::from(domain.as_str()).to_string()));
    let files = file.map(|file| ("files", Value::from(vec![file]).to_string()));
    domain.into_iter().chain(files).collect()
}

/// The lease file of a resolver whose DHCP is off, if the node finds names there. The resolver itself ignores that file.
pub(super) fn leftover_file(resolver: &Resolver, config: &Config) -> Option<PathBuf> {
    if !resolver.is_own_dnsmasq() || resolver.settings.has_dhcp() {
        return None;
    }
    let usual = if resolver.kind.profile().is_pihole {
        PIHOLE_LEASES
    } else {
        DNSMASQ_LEASES
    };
    let file = resolver.settings.lease_file().unwrap_or(Path::new(usual));
    let chosen = config
        .leases
        .as_ref()
        .and_then(|table| table.files.as_ref());
    if chosen.is_some_and(|files| files.iter().all(|other| other != file)) {
        return None;
    }

    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    has_name_at(&settings::text(file), now.as_secs()).then(|| file.to_owned())
}

/// Whether the `text` of a lease file has an IPv4 lease with a name that lasts beyond this Unix time.
fn has_name_at(text: &str, seconds: u64) -> bool {
    let leases = text.lines().filter_map(::leases::DnsmasqLine::parse);
    let named = leases.filter(|lease| lease.name != "*" && !lease.address.contains(':'));
    // The expiry 0 stands for no end.
    named
        .filter_map(|lease| lease.expiry.parse::<u64>().ok())
        .any(|expiry| expiry == 0 || expiry > seconds)
}

pub(crate) const DNSMASQ_LEASES: &str = "/var/lib/misc/dnsmasq.leases";
const PIHOLE_LEASES: &str = "/etc/pihole/dhcp.leases";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_has_what_differs_from_the_defaults() {
        for (settings, keys) in [
            ("domain=lan\ndhcp-leasefile=/tmp/dhcp.leases", ""),
            ("domain=#", ""),
            ("domain=local\ndomain=home", "domain = \"home\"\n"),
            ("domain=home\ndomain=lan\ndomain=guest,10.3.0.0/24", ""),
            (
                "domain=guest,10.3.0.0/24\ndomain=Home.arpa",
                "domain = \"home.arpa\"\n",
            ),
            ("domain=home,10.0.0.0/24,local", "domain = \"home\"\n"),
            (
                "dhcp-leasefile=/mnt/usb/leases",
                "files = [\"/mnt/usb/leases\"]\n",
            ),
        ] {
            let found = keys_for(&Settings::of_file(settings), true);
            assert_eq!(table(&found), format!("[leases]\n{keys}"));
        }
    }

    #[test]
    fn a_lease_file_in_tmp_is_named_unless_the_system_is_openwrt() {
        let found = keys_for(&Settings::of_file("dhcp-leasefile=/tmp/dhcp.leases"), false);
        assert_eq!(table(&found), "[leases]\nfiles = [\"/tmp/dhcp.leases\"]\n");
    }

    #[test]
    fn a_new_node_has_a_second_file_only_in_memory() {
        let has_none = |hosts: Option<&str>| {
            first_table(hosts.map(Path::new), &Settings::default()).contains("path = \"\"")
        };
        assert!(has_none(Some("/etc/lan.hosts")));
        assert!(!has_none(Some("/tmp/hosts/router-hosts")) && !has_none(None));
    }
}
