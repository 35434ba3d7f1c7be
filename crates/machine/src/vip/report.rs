//! Reports of `vip add` and `vip remove`.

use client::output::shell_word;
use reports::user_command;
use reports::{Csv, Page, Report, escape_controls};
use serde::Serialize;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;

/// An address that this machine shares now.
#[derive(Serialize, Debug)]
pub struct VipAdded {
    pub(crate) address: Ipv4Addr,
    #[serde(skip)]
    pub(crate) ipv6: Option<Ipv6Addr>,
    pub(crate) interface: String,
    /// The resolver that has answered at the address.
    pub(crate) resolver: String,
    /// Whether this machine takes the address back from one that is no better.
    pub(crate) is_preferred: bool,
    /// Whether the service runs, and a machine holds the address.
    pub(crate) is_running: bool,
    /// The other nodes with a resolver that lack the address.
    pub(crate) missing_on: Vec<String>,
    /// Where the setting goes; `None` if the kind of the DHCP server is unknown.
    #[serde(skip)]
    pub(crate) dhcp_place: Option<String>,
    /// The DHCP servers that have answered the probe, apart from the router.
    #[serde(skip)]
    pub(crate) dhcp_servers: Vec<String>,
    pub(crate) dhcp_setting: String,
    /// The line of dnsmasq for IPv6.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) dhcp_ipv6_setting: Option<String>,
    /// The commands that follow that setting on an OpenWrt.
    pub(crate) dhcp_commands: Vec<String>,
    /// The router in this network that has a copy of the names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) router_with_copy: Option<String>,
    /// Which DNS servers devices get now, as sentences.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) probe_result: Vec<String>,
    pub(crate) config: PathBuf,
}

impl Report for VipAdded {
    const CSV: Csv = Csv::Keys(&[
        "address",
        "interface",
        "is_running",
        "missing_on",
        "dhcp_setting",
    ]);

    fn table(&self, _: Page) -> String {
        let Self {
            address,
            interface,
            resolver,
            dhcp_setting,
            ..
        } = self;
        let mut text = format!(
            "This machine can take {address} on {interface}, and {resolver} listens at it.\n"
        );
        text += "Devices that ask this address get answers from whichever of its machines is in the best state.\n";
        if self.is_preferred {
            text += "The address prefers this machine; `--no-prefer` ends that.\n";
        }
        if let Some(router) = &self.router_with_copy {
            text += &format!(
                "Devices that ask the router {router} do not need this address: it has a copy of the names, and answers while all \
                 nodes are off. Devices that ask only {address} have no DNS while all its machines are off.\n"
            );
        }
        text += "\n";
        if !self.is_running {
            let config = shell_word(&self.config.to_string_lossy());
            let run = user_command::spelled("router-hosts vip run");
            text += &format!("Start keepalived for it:\n  {run} --config {config}\n");
        }
        if !self.missing_on.is_empty() {
            text += &format!(
                "Run the same command on {}.\n",
                self.missing_on.join(" and ")
            );
        }
        text += &match &self.dhcp_place {
            Some(place) => {
                format!("Give devices only this DNS server, {place}:\n  {dhcp_setting}\n")
            }
            None if !self.dhcp_servers.is_empty() => format!(
                "In the DHCP settings of {}, {address} should be the only DNS server.\n",
                findings::listed(&self.dhcp_servers)
            ),
            None => format!(
                "In the settings of your DHCP server, usually the router, {address} should be the only DNS server.\n"
            ),
        };
        if self.dhcp_commands.is_empty() {
            if self.dhcp_place.is_some() {
                text += "Then restart that server.\n";
            }
            if let Some(ip) = self.ipv6 {
                text += &format!("For IPv6, let the router announce only {ip}.\n");
            }
        }
        for command in &self.dhcp_commands {
            text += &format!("  {command}\n");
        }
        if !self.probe_result.is_empty() {
            text += &format!("\n{}\n", self.probe_result.join("\n"));
        }
        escape_controls(&text)
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

/// An address that this machine shares no longer.
#[derive(Serialize, Debug)]
pub struct VipRemoved {
    pub(crate) removed: Ipv4Addr,
    /// Whether a service has handed the address over.
    pub(crate) is_stopped: bool,
}

impl Report for VipRemoved {
    const CSV: Csv = Csv::Keys(&["removed", "is_stopped"]);

    fn table(&self, _: Page) -> String {
        let next = if self.is_stopped {
            ""
        } else {
            " Stop `router-hosts vip run` to hand it over."
        };
        format!(
            "{} is removed from the settings of this machine.{next}\n",
            self.removed
        )
    }

    fn quotes_commands(&self) -> bool {
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_result_of_the_probe_follows_the_last_step() {
        for (place, ipv6, step) in [
            (None, None, "should be the only DNS server"),
            (Some("here"), None, "restart that server"),
            (Some("here"), Some("fd00::53"), "announce only fd00::53"),
        ] {
            let added = VipAdded {
                is_preferred: false,
                address: [192, 168, 1, 53].into(),
                ipv6: ipv6.map(|it| it.parse().unwrap()),
                interface: "eth0".into(),
                resolver: "dnsmasq".into(),
                is_running: true,
                missing_on: Vec::new(),
                dhcp_place: place.map(str::to_owned),
                dhcp_servers: Vec::new(),
                router_with_copy: None,
                dhcp_setting: String::new(),
                dhcp_ipv6_setting: None,
                dhcp_commands: Vec::new(),
                probe_result: vec!["Result.".into()],
                config: PathBuf::new(),
            };
            let text = added.table(Page {
                width: None,
                color: false,
            });
            assert!(text.ends_with(&format!("{step}.\n\nResult.\n")), "{text}");
        }
    }
}
