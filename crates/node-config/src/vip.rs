//! Virtual addresses: the file `vip.toml`, and their state on this machine (ADR 49).
//!
//! `vip run` ranks the machine, and keepalived moves the addresses. The node only reports on them. The functions of this
//! file block.

pub mod findings;
pub mod questions;
pub mod vrrp;
pub mod witness;

use findings::{Finding, Findings, Proof};
use if_addrs::{IfAddr, Ifv4Addr};
use monitoring::{VIP_FILTERED, VIP_MISROUTED, VIP_SHARED, VIP_UNTESTED};
use proto::cluster::{Reach, VirtualAddress, virtual_address::State};
use rustix::io::Errno;
use rustix::process::{Pid, test_kill_process};
use serde::{Deserialize, Serialize};
use std::io::{ErrorKind, Read as _};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::num::NonZeroU8;
use std::path::{Path, PathBuf};
use std::{env, fs};

/// The name of the file beside `node.toml`.
pub const FILE: &str = "vip.toml";

/// The directory with the files of `vip run` and of keepalived. OpenWrt has no `/run` before version 21.
pub const RUNTIME_DIRECTORY: &str = "/var/run/router-hosts-vip";

/// The cause that a machine reports while [`is_leaving`].
pub const LEAVING: &str = "a command is giving up an address of this machine";

/// The addresses of one machine, such as one for each VLAN.
pub const ADDRESSES_MAX: usize = 8;

/// The age of findings, in seconds, above which they prove nothing, and above which the service hangs.
const LAPSED_SECONDS: u64 = 4;
const HUNG_SECONDS: u64 = 10;

/// One address in the file. Each field is safe in the configuration of keepalived.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Vip {
    pub address: Ipv4Addr,
    /// The interface whose network had it at `vip add`. It is only preferred: see [`Vip::lan`].
    pub interface: String,
    /// The id of VRRP.
    pub router_id: NonZeroU8,
    /// Whether the address returns to this machine.
    #[serde(default)]
    pub prefer: bool,
    /// Whether the resolver is Pi-hole.
    #[serde(default)]
    pub pihole: bool,
    /// A second address that moves with the first.
    pub ipv6: Option<Ipv6Addr>,
    /// Whether the rank ignores the upstream server. Version 0.3 refuses a file with this key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub no_upstream_check: bool,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct File {
    #[serde(default)]
    vip: Vec<Vip>,
}

/// The addresses in the file at `path`; none if it is missing.
///
/// # Errors
/// Why the file cannot be used, with its path.
pub fn read(path: &Path) -> Result<Vec<Vip>, String> {
    let mut text = String::new();
    let all =
        match fs::File::open(path).and_then(|file| file.take(16 << 10).read_to_string(&mut text)) {
            Err(cause) if cause.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
            Err(cause) => Err(cause.to_string()),
            Ok(_) => parse(&text),
        };
    all.map_err(|cause| format!("cannot use {}: {cause}", path.display()))
}

/// Whether `vip remove` or `cluster leave` has locked the file at `path`. The lock ends with the command, also after a crash.
pub fn is_leaving(path: &Path) -> bool {
    fs::File::open(path).is_ok_and(|it| matches!(it.try_lock(), Err(fs::TryLockError::WouldBlock)))
}

/// The addresses in the text of a file.
///
/// # Errors
/// Why keepalived could not use them.
pub fn parse(text: &str) -> Result<Vec<Vip>, String> {
    let File { vip } = toml::from_str(text).map_err(|cause| cause.message().to_owned())?;
    check(&vip).map(|()| vip)
}

/// The text of a file with these addresses.
///
/// # Errors
/// Why keepalived could not use them.
pub fn text(all: &[Vip]) -> Result<String, String> {
    check(all)?;
    let text = toml::to_string(&File { vip: all.to_vec() }).map_err(|cause| cause.to_string())?;
    Ok(format!(
        "# Change this file with `router-hosts vip add` and `vip remove`.\n{text}"
    ))
}

fn check(all: &[Vip]) -> Result<(), String> {
    if all.len() > ADDRESSES_MAX {
        return Err(format!(
            "a machine can have {ADDRESSES_MAX} virtual addresses"
        ));
    }
    for (
        n,
        Vip {
            address,
            interface,
            router_id,
            ipv6,
            ..
        },
    ) in all.iter().enumerate()
    {
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        if !(1..16).contains(&interface.len())
            || !interface.bytes().all(is_plain)
            || interface.starts_with('-')
        {
            return Err(format!("the interface of {address} has no valid name"));
        }
        if ipv6.is_some_and(|ip| ip.is_unspecified() || ip.is_loopback() || ip.is_multicast()) {
            return Err(format!(
                "the second address of {address} is no address of a device"
            ));
        }
        let clashes = |other: &&Vip| {
            other.address == *address
                || (other.router_id == *router_id && other.interface == *interface)
        };
        if let Some(other) = all.iter().take(n).find(clashes) {
            return Err(format!(
                "{} and {address} have the same address or router id",
                other.address
            ));
        }
    }
    Ok(())
}

impl Vip {
    /// The address, and the second one.
    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> + use<> {
        [self.address.into()]
            .into_iter()
            .chain(self.ipv6.map(IpAddr::V6))
    }

    /// The interface that is now in the network of the address, with the machine's own address there.
    pub fn lan<'a>(&self, interfaces: &'a Interfaces) -> Option<(&'a str, Ipv4Addr)> {
        let all = interfaces.lans_of(self.address);
        let (name, own) = all.min_by_key(|(name, _)| *name != self.interface)?;
        Some((name, own.ip))
    }

    /// The machine's own address in the network of the second address. Without one, it cannot ask that address.
    pub fn own_ipv6(&self, interfaces: &Interfaces) -> Option<Ipv6Addr> {
        let second = self.ipv6.filter(|ip| !ip.is_unicast_link_local())?;
        let (name, _) = self.lan(interfaces)?;
        interfaces.0.iter().find_map(|it| match &it.addr {
            IfAddr::V6(own) if it.name == name && own.ip != second => {
                (own.ip & own.netmask == second & own.netmask).then_some(own.ip)
            }
            _ => None,
        })
    }

    /// Whether the address has a second one, which the interface refuses.
    pub fn is_ipv6_off(&self, interfaces: &Interfaces) -> bool {
        self.ipv6
            .and(self.lan(interfaces))
            .is_some_and(|(name, _)| {
                let setting =
                    fs::read_to_string(format!("/proc/sys/net/ipv6/conf/{name}/disable_ipv6"));
                !setting.is_ok_and(|it| it.trim() == "0")
            })
    }

    /// The second address, if this machine has only the first. The list of interfaces may omit link-local addresses.
    pub fn missing_ipv6(&self, interfaces: &Interfaces) -> Option<Ipv6Addr> {
        let second = self.ipv6.filter(|ip| !ip.is_unicast_link_local())?;
        (interfaces.have(self.address.into()) && !interfaces.have(second.into())).then_some(second)
    }

    fn reach(&self, interfaces: &Interfaces, found: &Finding) -> Option<Reach> {
        let lengths = interfaces
            .lans_of(self.address)
            .map(|(_, own)| own.prefixlen);
        let routes = fs::read_to_string("/proc/net/route").ok()?;
        // The columns are in proc_net(5). A route that rejects packets has the interface `*`.
        let is_default = |line: &str| {
            !line.starts_with('*') && line.split_whitespace().nth(7) == Some("00000000")
        };
        Some(Reach {
            prefix_length: lengths.min()?.into(),
            has_default_route: routes.lines().any(is_default),
            is_local_only: found.is_local_only,
            lacks_ipv6: self.is_ipv6_off(interfaces),
        })
    }

    /// The state of a service that runs. Only a fit machine has no cause.
    fn state(&self, interfaces: &Interfaces, found: Option<&Finding>) -> (State, String) {
        let Some((name, own)) = self.lan(interfaces) else {
            let cause = format!("{} has no address in that network", self.interface);
            return (State::Unfit, cause);
        };
        let Some(found) = found else {
            let cause = "the service router-hosts-vip runs with earlier settings or an earlier version: restart it";
            return (State::Unspecified, cause.to_owned());
        };
        let times = findings::uptime_seconds().zip(found.written);
        let age = times.map_or(0, |(now, written)| now.saturating_sub(written));
        let is_here = interfaces.have(self.address.into());
        let role = if is_here {
            State::Holds
        } else {
            State::Standby
        };
        let silent = |ip: IpAddr| {
            let address = SocketAddr::new(ip, 53);
            format!("the resolver does not answer at {address}")
        };
        let lacks_ipv6 = (findings::IPV4_ONLY..findings::ANSWERING).contains(&found.rank);
        let silent_ipv6 = self.own_ipv6(interfaces).filter(|_| lacks_ipv6);
        let deaf = found.listening_problem.as_ref().filter(|_| !is_here);
        match (found.keepalived, silent_ipv6) {
            _ if age > HUNG_SECONDS => (State::Stopped, monitoring::VIP_HANGS.to_owned()),
            _ if !interfaces.is_up(name) => (State::Unfit, format!("{name} has no link")),
            _ if found.lacks_arp => (State::Unfit, format!("ARP is off on {name}")),
            _ if found.is_starting => {
                let cause = "the service router-hosts-vip has just started, or keeps ending";
                (State::Unfit, cause.to_owned())
            }
            _ if found.rank == findings::SILENT => (State::Unfit, silent(own.into())),
            _ if self.is_ipv6_off(interfaces) => (State::Unfit, format!("IPv6 is off on {name}")),
            _ if let Some(ip) = self.missing_ipv6(interfaces) => {
                (State::Unfit, format!("{name} lacks {ip}"))
            }
            (_, Some(own)) => (State::Unfit, silent(own.into())),
            _ if let Some(cause) = deaf => (State::Unfit, cause.clone()),
            _ if let Some(route) = &found.stray_route => {
                (State::Unfit, format!("{VIP_MISROUTED} `{route}`"))
            }
            (Some(Proof::Fails), _) if is_here => {
                (State::Stopped, "its keepalived sends nothing".to_owned())
            }
            (Some(Proof::Fails), _) => {
                let cause = format!("its keepalived hears no holder on {name}");
                (State::Unfit, cause)
            }
            (proof, _) if proof == Some(Proof::Lapsed) || age > LAPSED_SECONDS => {
                (role, "not proven for some seconds".to_owned())
            }
            _ if is_here && let Some(mac) = &found.other_owner => {
                (State::Unfit, format!("{VIP_SHARED} {mac}"))
            }
            _ if !is_here && let Some(rule) = &found.unequal_rule => {
                (role, format!("{VIP_FILTERED} `{rule}`"))
            }
            _ if !is_here && let Some(failure) = &found.failed_look => {
                (role, format!("{VIP_UNTESTED} {failure}"))
            }
            _ if found.cannot_ask => {
                let cause = "cannot ask the address: its own firewall drops the queries";
                (role, format!("{VIP_UNTESTED} {cause}"))
            }
            _ => (role, String::new()),
        }
    }
}

/// The states of `all`.
pub fn states(all: &[Vip]) -> Vec<VirtualAddress> {
    if all.is_empty() {
        return Vec::new();
    }
    let (interfaces, findings) = (Interfaces::list(), is_running().then(Findings::read));
    let state = |vip: &Vip| {
        let found = findings.as_ref().and_then(|it| it.0.get(&vip.address));
        let (state, cause) = match findings {
            Some(_) => vip.state(&interfaces, found),
            None if keepalived().is_none() => {
                (State::Stopped, "keepalived is not installed".into())
            }
            None => (State::Stopped, monitoring::VIP_STOPPED.into()),
        };
        let found = found.cloned().unwrap_or_default();
        let lan = vip.lan(&interfaces);
        let own = lan.map(|(_, ip)| ip.to_string()).into_iter();
        let own = own.chain(vip.own_ipv6(&interfaces).map(|ip| ip.to_string()));
        let is_fit =
            cause.is_empty() || cause.starts_with(VIP_FILTERED) || cause.starts_with(VIP_UNTESTED);
        let takes_part = is_fit && found.keepalived == Some(Proof::Works);
        VirtualAddress {
            address: vip.address.to_string(),
            interface: lan.map_or(&*vip.interface, |(name, _)| name).to_owned(),
            ipv6: vip.ipv6.map(|ip| ip.to_string()).unwrap_or_default(),
            is_here: interfaces.have(vip.address.into()),
            state: state.into(),
            takes_part,
            proven: takes_part && cause.is_empty(),
            own_addresses: own.collect(),
            reach: vip.reach(&interfaces, &found),
            cause,
            rank: found.rank.into(),
            unanswered: found.unanswered,
            upstream_answers: found.upstream_answers,
            loss_percent: found.loss_percent.map_or(0, u32::from),
            upstream_servers: Vec::from_iter(found.upstream_servers.iter().map(IpAddr::to_string)),
            router_id: vip.router_id.get().into(),
            prefer: vip.prefer,
            no_upstream_check: vip.no_upstream_check,
            ..VirtualAddress::default()
        }
    };
    all.iter().map(state).collect()
}

/// The path of keepalived, if it is installed.
pub fn keepalived() -> Option<PathBuf> {
    let path = env::var_os("PATH").unwrap_or_default();
    let directories = env::split_paths(&path).chain(["/usr/sbin".into()]);
    let mut paths = directories.map(|it| it.join("keepalived"));
    paths.find(|it| it.is_file())
}

/// Whether the keepalived of `vip run` runs.
pub fn is_running() -> bool {
    let text = fs::read_to_string(format!("{RUNTIME_DIRECTORY}/keepalived.pid"));
    let id = text
        .ok()
        .and_then(|text| Pid::from_raw(text.trim().parse::<i32>().ok()?.max(0)));
    id.is_some_and(|id| match fs::read_to_string(format!("/proc/{id}/comm")) {
        Ok(name) => name == "keepalived\n",
        // The unit of the node hides other processes.
        Err(_) => test_kill_process(id) != Err(Errno::SRCH),
    })
}

/// The addresses of this machine.
#[derive(Debug)]
pub struct Interfaces(Vec<if_addrs::Interface>);

impl Interfaces {
    /// The present ones; none if they cannot be listed.
    pub fn list() -> Self {
        let all = if_addrs::get_if_addrs();
        Self(
            all.inspect_err(
                |error| tracing::debug!(%error, "cannot list the addresses of this machine"),
            )
            .unwrap_or_default(),
        )
    }

    /// Each address with the name of its interface.
    pub fn all(&self) -> impl Iterator<Item = (IpAddr, &str)> {
        self.0.iter().map(|it| (it.ip(), &*it.name))
    }

    /// Whether `ip` is one of them.
    pub fn have(&self, ip: IpAddr) -> bool {
        self.all().any(|(own, _)| own == ip)
    }

    /// Whether the interface with this name is up, and has a carrier.
    pub fn is_up(&self, name: &str) -> bool {
        let mut up = self.0.iter().filter(|it| it.is_oper_up());
        up.any(|it| it.name.split(':').next() == Some(name))
    }

    /// The interface whose network has `ip` as the address of a device, with the machine's own address there.
    pub fn lan_of(&self, ip: Ipv4Addr) -> Option<(&str, &Ifv4Addr)> {
        self.lans_of(ip).next()
    }

    fn lans_of(&self, ip: Ipv4Addr) -> impl Iterator<Item = (&str, &Ifv4Addr)> {
        self.0.iter().filter_map(move |it| {
            let IfAddr::V4(own) = &it.addr else {
                return None;
            };
            let (network, device) = (own.ip & own.netmask, ip & !own.netmask);
            let is_inside =
                ip & own.netmask == network && !device.is_unspecified() && device != !own.netmask;
            // An alias such as eth0:1 is no interface.
            let name = it.name.split(':').next().unwrap_or_default();
            (is_inside && own.ip != ip && !ip.is_loopback()).then_some((name, own))
        })
    }

    /// Whether `ip` is here as a virtual address: without a network of its own, beside another address in its network.
    pub fn is_virtual(&self, ip: IpAddr) -> bool {
        let is_it =
            |own: &Ifv4Addr| own.ip == ip && own.prefixlen == 32 && self.lan_of(own.ip).is_some();
        self.0
            .iter()
            .any(|it| matches!(&it.addr, IfAddr::V4(own) if is_it(own)))
    }
}
