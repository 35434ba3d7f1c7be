//! The faults of the files with reservations, on nodes and on routers.

use crate::{Code, Description, Machine, Remedy};
use hosts::counted;
use std::net::Ipv4Addr;

/// A fault of the DHCP server of the node or the router that is the subject.
#[derive(Clone, Debug, PartialEq)]
pub enum ReservationFault {
    /// The server does not read the file, which has reservations that devices need. A router has no `machine`.
    Unread {
        needed: u32,
        machine: Option<Machine>,
    },
    /// The file cannot be written.
    Unwritten { error: String },
    /// The settings of the server are newer than its process.
    Outdated,
    /// The server's own reservations win over hosts: the first `differences` in words, and `more`.
    Overridden {
        differences: Vec<String>,
        more: usize,
        /// Whether a device would lose its IPv6 address and name with its entry.
        is_beside_odhcpd: bool,
    },
    /// A device has leased the address in the server's own entry, so its name stays wrong until the user acts.
    Moved {
        host: String,
        reserved: String,
        leased: String,
    },
    /// A device has a lease for another address than its reserved one.
    Lags(Lag),
    /// As [`Self::Lags`], and `node` listens at the leased address, so a new lease cuts it off.
    NodeLags { node: String, lag: Lag },
    /// Another device has a reserved address.
    Taken { fact: String, remedy: String },
    /// The pools of the server and of `other` both have the addresses from `first` to `last`.
    PoolsOverlap {
        other: String,
        first: Ipv4Addr,
        last: Ipv4Addr,
    },
    /// The pool has an address that only `other` reserves.
    PoolHasReserved { other: String, address: Ipv4Addr },
    /// The pool has an address that only `other` has leased.
    PoolHasLeased { other: String, address: Ipv4Addr },
    /// The server and `other` are authoritative, and have the same reply delay.
    EqualDelays { other: String, seconds: u32 },
    /// The node that is the subject has its address from `server`, which has no entry of its own for it.
    NodeLeased {
        server: String,
        address: String,
        /// The host that reserves the address; `None` if the address is from the pool.
        host: Option<String>,
    },
}

/// A device with a lease for another address than its reserved one. The lease is the fault, and settings only explain it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lag {
    /// The name of its host.
    pub host: String,
    /// The address of that host.
    pub reserved: String,
    /// The address of its lease.
    pub leased: String,
    /// Whether no DHCP server has a network with the reserved address.
    pub is_outside: bool,
    /// Options of the server whose effect is not known, in quotes; may be empty.
    pub options: String,
}

impl Lag {
    /// What is wrong.
    pub fn fact(&self) -> String {
        format!(
            "{} still has {} instead of {}",
            self.host, self.leased, self.reserved
        )
    }

    /// What to do.
    pub fn remedy(&self) -> String {
        match (self.is_outside, &*self.options) {
            (true, _) => {
                "no `dhcp-range` has the network of the reserved address, so correct the host"
                    .to_owned()
            }
            (false, "") => "connect the device again".to_owned(),
            (false, options) => format!(
                "connect the device again; if it keeps that address, check {options} in the settings of DHCP"
            ),
        }
    }
}

/// How a router gets the file with the reservations.
pub const CONNECT_ROUTER: &str =
    "run `router-hosts router add` for it again; OpenWrt must have no other dhcphostsfile";

impl ReservationFault {
    pub(crate) fn describe(&self, name: &str) -> Description {
        let server = format!("the DHCP server of {name}");
        match self {
            Self::Unread { needed, machine } => {
                let lacking = counted(*needed, "reservation");
                let fact =
                    format!("{server} lacks {lacking}, and gives such a device another address");
                let remedy = match machine {
                    Some(machine) => machine.connect(),
                    None => Remedy::by_hand(CONNECT_ROUTER),
                };
                Code::ReservationsUnread.remarks(fact, remedy).advised(": ")
            }
            Self::Unwritten { error } => {
                let fact = format!("{server} keeps its old reservations: {error}");
                let remedy = format!("correct that on {name}; the file is then written by itself");
                Code::ReservationsUnwritten.degrades(fact, Remedy::ByHand(remedy))
            }
            Self::Outdated => {
                let fact = format!(
                    "{server} has not read its changed settings, and may give other addresses than the reserved ones"
                );
                let remedy =
                    format!("restart dnsmasq or Pi-hole on {name}; a reload is not enough");
                Code::ReservationsOutdated
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::Overridden {
                differences,
                more,
                is_beside_odhcpd,
            } => overridden(&server, differences, *more, *is_beside_odhcpd),
            Self::Moved {
                host,
                reserved,
                leased,
            } => moved(&server, host, reserved, leased),
            Self::Lags(lag) => Code::ReservationLags
                .remarks(lag.fact(), Remedy::ByHand(lag.remedy()))
                .advised(": "),
            Self::NodeLags { node, lag } => {
                let Lag {
                    host,
                    reserved,
                    leased,
                    ..
                } = lag;
                let fact = format!(
                    "the node {node} uses {leased}, but the host {host} reserves {reserved} for its machine, so the next lease cuts the node off"
                );
                let remedy = format!(
                    "keep the address with `router-hosts host update {host} --ip {leased}`"
                );
                Code::ReservationLags
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::NodeLeased {
                server,
                address,
                host,
            } => {
                let fact = match host {
                    Some(host) => format!(
                        "only the cluster's host {host} reserves {address} for {name}, so a reset of {server} takes that address away"
                    ),
                    None => format!(
                        "{name} has {address} from the DHCP pool of {server}, and can get another address"
                    ),
                };
                let remedy = format!(
                    "reserve {address} for {name} in the settings of {server} itself, or set it on the machine"
                );
                Code::NodeAddressLeased
                    .remarks(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::PoolsOverlap { other, first, last } => overlap(
                format!("the DHCP ranges of {other} and {name} both have {first} to {last}"),
                format!(
                    "take these addresses out of {RANGE} on {name}, and restart its DHCP server"
                ),
            ),
            Self::PoolHasReserved { other, address } => overlap(
                format!("the DHCP range of {name} has {address}, which only {other} reserves"),
                format!(
                    "add that device as a host with its MAC, or take the address out of {RANGE} on {name}"
                ),
            ),
            Self::PoolHasLeased { other, address } => overlap(
                format!("the DHCP range of {name} has {address}, which {other} has leased"),
                format!("take the address out of {RANGE} on {name} until that lease ends"),
            ),
            Self::EqualDelays { other, seconds } => {
                let fact = format!(
                    "the DHCP servers of {other} and {name} refuse each other's offers, so a device may get no address"
                );
                let change = match seconds {
                    0 => "add `dhcp-reply-delay=1` to".to_owned(),
                    _ => format!("delete `dhcp-reply-delay={seconds}` from"),
                };
                let remedy = format!(
                    "only on {name}, {change} the settings of dnsmasq (Pi-hole: `misc.dnsmasq_lines`), and restart it"
                );
                Code::DhcpServersRace
                    .degrades(fact, Remedy::ByHand(remedy))
                    .advised(": ")
            }
            Self::Taken { fact, remedy } => Code::ReservationTaken
                .remarks(fact.clone(), Remedy::by_hand(remedy))
                .advised(": "),
        }
    }
}

fn overridden(
    server: &str,
    differences: &[String],
    more: usize,
    is_beside_odhcpd: bool,
) -> Description {
    let mut fact = format!("{server} uses its own {}", differences.join(", and "));
    if more > 0 {
        fact += &format!(", and {}", counted(more, "more difference"));
    }
    let action = if is_beside_odhcpd {
        "correct"
    } else {
        "correct or delete"
    };
    let remedy = format!("{action} that entry in its settings and restart it, or change the host");
    Code::ReservationDiffers
        .remarks(fact, Remedy::ByHand(remedy))
        .advised(": ")
}

fn moved(server: &str, host: &str, reserved: &str, leased: &str) -> Description {
    let fact = format!(
        "{server} uses its own static lease for {host}, so the device has {leased}, but its name resolves to {reserved}"
    );
    let remedy = format!(
        "run `router-hosts host update {host} --ip {leased}`, or change that static lease to {reserved} and restart the server"
    );
    Code::ReservationDiffers
        .degrades(fact, Remedy::ByHand(remedy))
        .advised(": ")
}

fn overlap(fact: String, remedy: String) -> Description {
    Code::DhcpRangesOverlap
        .degrades(
            fact + ", so two devices can get one address",
            Remedy::ByHand(remedy),
        )
        .advised(": ")
}

const RANGE: &str = "`dhcp-range` (Pi-hole: `dhcp.start`, `dhcp.end`)";
