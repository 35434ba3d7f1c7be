//! The faults of the DNS servers that DHCP and router advertisements give to devices.

use crate::{Code, Description, Remedy, listed};
use hosts::counted;
use std::net::IpAddr;
use std::time::Duration;

/// Announced servers that lack the names of the cluster. The subject is their site, or else the cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AnnouncedFault {
    /// At least one server.
    pub servers: Vec<(IpAddr, ServerFault)>,
    /// The name that they were asked for.
    pub name: String,
    /// Whether the network announces further servers.
    pub has_others: bool,
    /// The servers that devices should get, of both families.
    pub wanted: Vec<IpAddr>,
    /// The time since the probe; `None` in the command that has sent it.
    pub age: Option<Duration>,
}

/// What is wrong with an announced server.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServerFault {
    /// Its reply has no address.
    Lacks,
    /// Its reply has only other addresses.
    Differs,
    /// It does not reply.
    Silent,
    /// Its address is neither private nor on the link, so it was not asked.
    Outside,
}

impl AnnouncedFault {
    pub(crate) fn describe(&self, site: &str) -> Description {
        let faults = hosts::sort::set(self.servers.iter().map(|(_, fault)| *fault));
        let clauses = Vec::from_iter(faults.into_iter().map(|fault| self.clause(fault)));
        let also = if self.has_others { " also" } else { "" };
        let mut fact = "devices".to_owned();
        if !site.is_empty() {
            fact += &format!(" at {site}");
        }
        fact += &format!("{also} ask {}", clauses.join(", and "));
        if let Some(age) = self.age {
            fact += &format!(" (seen {} ago)", roughly(age));
        }

        let unwanted = Vec::from_iter(self.servers.iter().map(|(address, _)| *address));
        let remedy = Remedy::ByHand(replacement(&unwanted, &self.wanted));
        Code::AnnouncedDnsWrong.remarks(fact, remedy).advised(": ")
    }

    fn clause(&self, fault: ServerFault) -> String {
        let servers = self.servers.iter().filter(|(_, other)| *other == fault);
        let servers = Vec::from_iter(servers.map(|(address, _)| address.to_string()));
        let (singular, plural, object) = match fault {
            ServerFault::Lacks => ("lacks", "lack", self.name.clone()),
            ServerFault::Differs => ("has", "have", format!("another address for {}", self.name)),
            ServerFault::Silent => ("does", "do", format!("not answer {}", self.name)),
            ServerFault::Outside => ("is", "are", "outside this network".to_owned()),
        };
        let verb = if servers.len() == 1 { singular } else { plural };
        format!("{}, which {verb} {object}", listed(&servers))
    }
}

/// The steps after which devices ask the `wanted` servers instead of the `unwanted` ones. A connected device keeps a server that
/// is no longer announced.
pub fn replacement(unwanted: &[IpAddr], wanted: &[IpAddr]) -> String {
    let wanted_of = |is_of_family: fn(&IpAddr) -> bool| {
        let servers = wanted.iter().copied().filter(is_of_family);
        listed(&Vec::from_iter(servers.map(|server| server.to_string())))
    };
    let mut steps = Vec::new();
    if unwanted.iter().any(IpAddr::is_ipv4) {
        steps.push(match &*wanted_of(IpAddr::is_ipv4) {
            "" => "enter only your resolvers for DNS in the DHCP settings".to_owned(),
            servers => format!("enter only {servers} for DNS in the DHCP settings"),
        });
    }
    if unwanted.iter().any(IpAddr::is_ipv6) {
        let step = match &*wanted_of(IpAddr::is_ipv6) {
            "" => "switch off the DNS server".to_owned(),
            servers => format!("enter only {servers} for DNS"),
        };
        steps.push(format!(
            "{step} in the router's IPv6 settings (docs/high-availability/virtual-ip.md, IPv6)"
        ));
    }
    format!(
        "{}, check with `router-hosts doctor`, and reconnect the devices",
        steps.join(", ")
    )
}

fn roughly(age: Duration) -> String {
    match age.as_secs() / 60 {
        0 => "less than a minute".to_owned(),
        minutes @ 1..120 => counted(minutes, "minute"),
        minutes @ 120..2880 => counted(minutes / 60, "hour"),
        minutes => counted(minutes / 1440, "day"),
    }
}
