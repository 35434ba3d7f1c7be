//! The faults of a resolver that answers its node, but not at the LAN address of its machine.

use crate::{AlarmKind, Code, Description, Remedy, Reporter, listed};

/// A failed test of the resolver of the node that is the subject.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LanFault {
    /// The address that was asked.
    pub address: LanAddress,
    /// What happened there.
    pub failure: LanFailure,
    /// Selects the lines of the remedy.
    pub syntax: SettingsSyntax,
    /// Whether devices get no answers, and depend on this address.
    pub ends_dns: bool,
}

/// An address of a machine at which devices can ask.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LanAddress {
    /// The IP address.
    pub ip: String,
    /// The name of its interface.
    pub interface: String,
    /// All networks of that interface, in CIDR notation.
    pub networks: Vec<String>,
}

/// How a query at a LAN address has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LanFailure {
    /// Port 53 is closed at every LAN address.
    Closed,
    /// The reply is REFUSED.
    Refused,
    /// There is no usable reply.
    Silent,
    /// The reply lacks a host that the resolver answers on loopback.
    Differs,
}

/// The kind of settings that a resolver has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SettingsSyntax {
    /// unbound.conf(5).
    Unbound,
    /// dnsmasq(8).
    Dnsmasq,
    /// Those of any other resolver.
    Unknown,
}

impl LanFault {
    /// The object of the alarm.
    pub const ALARM_OBJECT: &str = "lan";

    pub(crate) fn describe(&self, node: &str) -> Description {
        let fact = format!("the resolver of {node} {}", self.behavior());
        let remedy = Remedy::ByHand(self.remedy());
        let code = match self.failure {
            LanFailure::Closed => Code::ResolverLoopbackOnly,
            _ => Code::ResolverLanUnconfirmed,
        };
        if !self.ends_dns {
            let is_wrong = self.failure == LanFailure::Differs;
            return code
                .remarks(fact, remedy)
                .advised(": ")
                .degrading_if(is_wrong);
        }

        let ends = format!("The resolver of {node} answers at its LAN address.");
        code.degrades(fact, remedy)
            .advised(": ")
            .announces((AlarmKind::ResolverWrong, node, Reporter::Node), ends)
            .about(Self::ALARM_OBJECT)
            .capitalized()
    }

    /// What the resolver does, as the end of a sentence.
    pub fn behavior(&self) -> String {
        let ip = &self.address.ip;
        match self.failure {
            LanFailure::Closed => {
                format!("listens only on loopback, so devices get no answers at {ip}")
            }
            LanFailure::Refused => {
                format!("refuses a test query at {ip}, so it may refuse devices, too")
            }
            LanFailure::Silent => format!("answers on loopback, but not a test query at {ip}"),
            LanFailure::Differs => {
                format!("answers a host on loopback, but gives another answer at {ip}")
            }
        }
    }

    /// The settings that open the resolver. No command writes them, because the resolver may be closed on purpose.
    pub fn remedy(&self) -> String {
        let LanAddress {
            ip,
            interface,
            networks,
        } = &self.address;
        let step = match (self.syntax, self.failure) {
            (SettingsSyntax::Unbound, LanFailure::Differs) => {
                return "add `view-first: yes` to each `view:` clause of Unbound, and restart Unbound".to_owned();
            }
            (_, LanFailure::Differs) => {
                return format!(
                    "let the DNS server at {ip} give the names of the cluster to all clients"
                );
            }
            (SettingsSyntax::Unbound, failure) => {
                let mut lines = Vec::new();
                let mut exception = "";
                if failure != LanFailure::Refused {
                    exception = "; beside systemd-resolved, use the lines in docs/guides/unbound.md instead";
                    lines.push("`interface-automatic: yes`".to_owned());
                }
                for network in networks {
                    lines.push(format!("`access-control: {network} allow`"));
                }
                format!(
                    "add {} below `server:` in the settings of Unbound, and restart Unbound{exception}",
                    listed(&lines)
                )
            }
            (SettingsSyntax::Dnsmasq, _) => {
                format!(
                    "add `interface={interface}` to the settings of dnsmasq, and restart dnsmasq"
                )
            }
            (SettingsSyntax::Unknown, _) => {
                format!(
                    "let the resolver listen at port 53 of {ip}, and permit clients in {}",
                    listed(networks)
                )
            }
        };
        let firewall = match self.failure {
            LanFailure::Silent => "; the firewall must pass port 53",
            _ => "",
        };
        format!("if devices should ask this machine, {step}{firewall}")
    }
}
