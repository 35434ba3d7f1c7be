//! The names of the options of dnsmasq, by which its files are recognised.

use std::net::IpAddr;

use crate::text::Fit;

/// Options that no other program has, besides those that begin with `dhcp-`.
const DISTINCTIVE: [&str; 23] = [
    "addn-hosts",
    "bind-dynamic",
    "bind-interfaces",
    "bogus-priv",
    "cache-size",
    "conf-dir",
    "conf-file",
    "domain-needed",
    "expand-hosts",
    "host-record",
    "hostsdir",
    "interface-name",
    "listen-address",
    "log-queries",
    "mx-host",
    "no-hosts",
    "no-resolv",
    "ptr-record",
    "read-ethers",
    "rev-server",
    "srv-host",
    "strict-order",
    "txt-record",
];

/// How a line fits a configuration of dnsmasq.
pub(super) fn fit(line: &str) -> Fit {
    let line = line.strip_prefix("--").unwrap_or(line);
    let (name, value) = line.split_once('=').unwrap_or((line, ""));
    let name = name.split('#').next().unwrap_or_default().trim();
    let is_distinctive = match name {
        "address" | "local" => value.trim_start().starts_with('/'),
        "server" => {
            let address = value.split(['#', '@']).next().unwrap_or_default().trim();
            address.starts_with('/') || address.parse::<IpAddr>().is_ok()
        }
        "cname" => value.contains(','),
        _ => DISTINCTIVE.contains(&name) || name.starts_with("dhcp-") && !value.is_empty(),
    };
    match (is_name(name), is_distinctive) {
        (false, _) => Fit::Odd,
        (true, false) => Fit::Valid,
        (true, true) => Fit::Distinctive,
    }
}

/// Whether a text can be the name of an option. That of a blank line is empty.
pub(super) fn is_name(name: &str) -> bool {
    name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
}
