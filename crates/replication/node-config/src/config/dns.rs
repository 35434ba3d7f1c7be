//! The table `[dns]`: the port at which the node answers DNS queries. Without the table there is none.

use std::fmt::Display;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use dns::{Zone, Zones};
use hosts::Network;
use serde::Deserialize;

use super::checks::{LOOPBACK, PRIVATE, parsed};
use super::{Check, ConfigError, resolver_address};

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DnsTable {
    #[serde(default)]
    zones: Vec<String>,
    listen: Option<Vec<String>>,
    containers: Option<String>,
    allow: Option<Vec<String>>,
    #[serde(default)]
    transfer: Vec<String>,
    servers_file: Option<PathBuf>,
    #[serde(default)]
    local_hosts: bool,
    permitted: Option<Vec<String>>,
}

/// The settings of the DNS port.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DnsConfig {
    /// The zones for which the node answers.
    pub zones: Zones,
    /// The addresses for UDP and TCP, at least one. Port 0 selects a free port.
    pub listen: Vec<SocketAddr>,
    /// The address at which the containers of this machine reach the port. Unless `listen` includes it, other machines get
    /// no reply there.
    pub containers: Option<SocketAddr>,
    /// The networks that may send unsigned queries.
    pub allow: Vec<Network>,
    /// The secondaries: they get NOTIFY, and may query and transfer unsigned.
    pub transfer: Vec<SocketAddr>,
    /// The file that tells dnsmasq which names to ask the node for, and the address of the port in it.
    pub servers_file: Option<(PathBuf, SocketAddr)>,
    /// Whether the servers file keeps dnsmasq from forwarding queries for the names of hosts. It needs dnsmasq 2.86.
    pub local_hosts: bool,
    /// The domains that the rebind protection of the resolver lets pass; `None` if it has no such protection.
    /// The status shows them only if the node cannot read the settings of the resolver.
    pub permitted: Option<Vec<Zone>>,
}

/// The default of `dns.listen`.
pub const DNS_LISTEN: &str = "127.0.0.1:5300";

/// The most zones of a node.
pub const DNS_ZONES_MAX: usize = 32;

const LISTEN_MAX: usize = 8;
const ALLOW_MAX: usize = 64;
const TRANSFER_MAX: usize = 16;
const PERMITTED_MAX: usize = 256;

const LINK_LOCAL: &[&str] = &["169.254.0.0/16", "fe80::/10"];

impl DnsConfig {
    /// The address of the sockets that get the queries of the servers file.
    pub fn socket_for_dnsmasq(&self) -> Option<SocketAddr> {
        let (_, server) = self.servers_file.as_ref()?;
        let mut all = self
            .listen
            .iter()
            .copied()
            .chain(self.only_for_containers());
        all.find(|address| includes(*address, *server))
    }

    /// The address that the port opens only for this machine and its containers.
    pub fn only_for_containers(&self) -> Option<SocketAddr> {
        self.containers
            .filter(|address| !self.listen.iter().any(|open| includes(*open, *address)))
    }
}

/// Whether a socket at `open` gets what is sent to `address`.
pub fn includes(open: SocketAddr, address: SocketAddr) -> bool {
    let is_any = open.ip().is_unspecified() && open.is_ipv4() == address.is_ipv4();
    open == address || (is_any && open.port() == address.port())
}

impl Check<'_> {
    pub(super) fn dns(&self, table: DnsTable, is_witness: bool) -> Result<DnsConfig, ConfigError> {
        let DnsTable {
            zones,
            listen,
            containers,
            allow,
            transfer,
            servers_file,
            local_hosts,
            permitted,
        } = table;
        let listen = listen.unwrap_or_else(|| vec![DNS_LISTEN.into()]);
        let listen = self.list("dns.listen", &listen, LISTEN_MAX, listen_address)?;
        if listen.is_empty() {
            let message = "is empty: name an address, or delete the [dns] table";
            return Err(self.invalid("dns.listen", message.into()));
        }
        let allow = match allow {
            Some(allow) => self.list("dns.allow", &allow, ALLOW_MAX, str::parse::<Network>)?,
            None => [LOOPBACK, PRIVATE, LINK_LOCAL]
                .into_iter()
                .flat_map(parsed)
                .collect(),
        };
        let containers = containers.map(|text| {
            let message = format!(
                "`{text}` is not an address of this machine with a port, such as 192.168.1.11:5300"
            );
            resolver_address(&text).map_err(|_| self.invalid("dns.containers", message))
        });
        let containers = containers.transpose()?;
        let servers_file = servers_file.map(|path| {
            let server = server_for_dnsmasq(&listen, containers, &allow, is_witness);
            let server = server.map_err(|why| self.invalid("dns.servers_file", why.into()))?;
            Ok::<_, ConfigError>((self.resolve(path), server))
        });
        let servers_file = servers_file.transpose()?;
        let zones = self.list("dns.zones", &zones, DNS_ZONES_MAX, str::parse::<Zone>)?;
        let permitted = permitted
            .map(|domains| self.list("dns.permitted", &domains, PERMITTED_MAX, str::parse::<Zone>));
        Ok(DnsConfig {
            zones: Zones::new(zones, servers_file.is_some()),
            listen,
            containers,
            allow,
            transfer: self.list("dns.transfer", &transfer, TRANSFER_MAX, secondary)?,
            servers_file,
            local_hosts,
            permitted: permitted.transpose()?,
        })
    }

    /// Parses the values of a key, and drops repeated ones.
    pub(super) fn list<T: PartialEq, E: Display>(
        &self,
        key: &'static str,
        texts: &[String],
        count_max: usize,
        parse: impl Fn(&str) -> Result<T, E>,
    ) -> Result<Vec<T>, ConfigError> {
        if texts.len() > count_max {
            let message = format!(
                "has {} values: at most {count_max} are possible",
                texts.len()
            );
            return Err(self.invalid(key, message));
        }
        let mut values = Vec::new();
        for text in texts {
            let value = parse(text).map_err(|cause| self.invalid(key, cause.to_string()))?;
            if !values.contains(&value) {
                values.push(value);
            }
        }
        Ok(values)
    }
}

fn listen_address(text: &str) -> Result<SocketAddr, String> {
    let address = text.parse::<SocketAddr>().ok();
    address
        .filter(|address| !address.ip().is_multicast())
        .ok_or_else(|| format!("`{text}` is not an IP address with a port, such as {DNS_LISTEN}"))
}

fn secondary(text: &str) -> Result<SocketAddr, String> {
    resolver_address(text).map_err(|_| {
        format!("`{text}` is not the IP address and port of a secondary, such as 127.0.0.1:53")
    })
}

/// The address at which a dnsmasq on this machine reaches the port.
fn server_for_dnsmasq(
    listen: &[SocketAddr],
    containers: Option<SocketAddr>,
    allow: &[Network],
    is_witness: bool,
) -> Result<SocketAddr, &'static str> {
    if is_witness {
        return Err("a witness writes no files for a resolver: delete this key");
    }
    if let Some(server) = containers {
        return Ok(server);
    }
    let mut local = listen.iter().filter_map(|address| {
        let ip = match address.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => Ipv4Addr::LOCALHOST.into(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => Ipv6Addr::LOCALHOST.into(),
            ip => ip,
        };
        (ip.is_loopback() && address.port() != 0).then(|| SocketAddr::new(ip, address.port()))
    });
    let server = local
        .next()
        .ok_or("needs a loopback address with a fixed port in `listen`, such as 127.0.0.1:5300")?;
    let source = hosts::Address::new(match server {
        SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
        SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
    });
    match allow.iter().any(|network| network.contains(source)) {
        true => Ok(server),
        false => Err("dnsmasq asks from loopback: add 127.0.0.0/8 and ::1 to `allow`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::config::tests::{GOOD, parse};

    fn with(keys: &str) -> Result<DnsConfig, String> {
        parse(&format!("{GOOD}\n[dns]\n{keys}")).map(|config| config.dns.unwrap())
    }

    #[test]
    fn only_the_table_opens_a_port_and_by_default_on_loopback() {
        assert_eq!(parse(GOOD).unwrap().dns, None);
        let config = with("").unwrap();
        assert_eq!(config.listen, [DNS_LISTEN.parse().unwrap()]);
        assert_eq!((config.transfer, config.servers_file), (vec![], None));
        let allows = |ip: &str| {
            config
                .allow
                .iter()
                .any(|it| it.contains(ip.parse().unwrap()))
        };
        assert!(
            ["127.0.0.1", "::1", "192.168.1.7", "fd00::7"]
                .into_iter()
                .all(allows)
        );
        assert!(!["192.0.2.1", "2001:db8::1"].into_iter().any(allows));
    }

    #[test]
    fn zones_are_canonical_and_dnsmasq_gets_a_loopback_address() {
        let keys = "zones = ['LAN.', '.', 'lan']\nlisten = ['10.0.0.1:53', '0.0.0.0:54']\nservers_file = 's'";
        let config = with(keys).unwrap();
        let zones: Vec<_> = config.zones.iter().map(Zone::to_string).collect();
        assert_eq!(zones, [".", "lan"]);
        let file = (
            "/etc/router-hosts/s".into(),
            "127.0.0.1:54".parse().unwrap(),
        );
        assert_eq!(config.servers_file, Some(file));
    }

    #[test]
    fn dnsmasq_gets_the_address_for_containers_which_is_opened_once() {
        let address = "10.0.0.1:5300".parse().ok();
        for (listen, further) in [
            ("127.0.0.1:5300", address),
            ("0.0.0.0:5300", None),
            ("10.0.0.1:5300", None),
        ] {
            let config = with(&format!(
                "listen = ['{listen}']\ncontainers = '10.0.0.1:5300'\nservers_file = 's'"
            ))
            .unwrap();
            assert_eq!(config.only_for_containers(), further);
            assert_eq!(config.servers_file.map(|(_, server)| server), address);
        }
    }

    #[test]
    fn an_error_names_the_key_and_the_remedy() {
        let many: Vec<_> = (0..=DNS_ZONES_MAX).map(|n| format!("z{n}")).collect();
        for (keys, words) in [
            ("zones = ['*.lan']", "dns.zones: `*.lan`"),
            (&format!("zones = {many:?}"), "dns.zones: has 33 values"),
            ("listen = []", "dns.listen: is empty"),
            ("listen = ['localhost:53']", "such as 127.0.0.1:5300"),
            ("allow = ['10.0.0.0/33']", "dns.allow: `10.0.0.0/33`"),
            ("transfer = ['0.0.0.0']", "dns.transfer: `0.0.0.0`"),
            (
                "servers_file = 's'\nlisten = ['10.0.0.1:53']",
                "needs a loopback address",
            ),
            (
                "servers_file = 's'\nlisten = ['127.0.0.1:0']",
                "with a fixed port",
            ),
            (
                "servers_file = 's'\nallow = ['10.0.0.0/8']",
                "add 127.0.0.0/8",
            ),
            ("zone = ['lan']", "zones"),
        ] {
            let error = with(keys).unwrap_err();
            assert!(error.contains(words), "{error}");
        }
    }
}
