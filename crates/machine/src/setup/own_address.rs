//! Finds the address of this machine for other nodes.

use crate::vip::UsersKeepalived;
use client::endpoint::{Endpoint, PORT};
use reports::failure::Failure;
use std::net::{IpAddr, SocketAddr};

/// An address of this machine, and the name of its interface.
type Local = (IpAddr, String);

/// The address of this machine, unless the user has `typed` one. `used` is the address from which it reached the cluster.
///
/// # Errors
/// There is none, or there are several. The message lists them.
pub(super) fn find(typed: Option<&Endpoint>, used: Option<IpAddr>) -> Result<String, Failure> {
    if let Some(typed) = typed {
        return Ok(typed.to_string());
    }
    let interfaces = vip::Interfaces::list();
    // A virtual address moves to other machines.
    let of_keepalived = UsersKeepalived::running_addresses();
    let moves = |ip: &IpAddr| interfaces.is_virtual(*ip) || of_keepalived.contains(ip);
    let all = interfaces.all().filter(|(ip, _)| !moves(ip));
    let all = all.map(|(ip, name)| (ip, name.to_owned()));
    let used = used.filter(|ip| !moves(ip));
    let chosen = choose(all.collect(), used).map_err(Failure::usage)?;
    Ok(SocketAddr::new(chosen, PORT).to_string())
}

/// Takes `used`, else the IPv4 address of OpenWrt's LAN, else the only private one, else the only one.
/// Other machines do not reach a bridge for containers or virtual machines.
fn choose(mut all: Vec<Local>, used: Option<IpAddr>) -> Result<IpAddr, String> {
    let is_on_bridge = |used: &IpAddr| {
        all.iter()
            .any(|(ip, name)| ip == used && is_for_guests(name))
    };
    if let Some(used) = used.filter(|used| !is_on_bridge(used)) {
        return Ok(used);
    }
    all.retain(|(ip, _)| match ip {
        IpAddr::V4(ip) => !ip.is_loopback() && !ip.is_link_local(),
        IpAddr::V6(ip) => !ip.is_loopback() && !ip.is_unicast_link_local(),
    });
    hosts::sort::ascending(&mut all);
    all.dedup_by_key(|(ip, _)| *ip);
    let in_lan = all
        .iter()
        .filter(|(ip, name)| ip.is_ipv4() && name == "br-lan");
    if let [(only, _)] = Vec::from_iter(in_lan).as_slice() {
        return Ok(*only);
    }
    let usable = all.iter().filter_map(|(ip, name)| match ip {
        IpAddr::V4(ip) if !is_for_guests(name) => Some(*ip),
        _ => None,
    });
    let (private, public): (Vec<_>, Vec<_>) = usable.partition(|ip| ip.is_private());
    if let ([only], _) | ([], [only]) = (&private[..], &public[..]) {
        return Ok(IpAddr::V4(*only));
    }
    if all.is_empty() {
        return Err("the address of this machine was not found: name it with --address".into());
    }
    let shown = |(ip, name): &Local| format!("{} ({name})", SocketAddr::new(*ip, PORT));
    let known: Vec<_> = all.iter().map(shown).collect();
    Err(format!(
        "the address of this machine is not obvious: name the one that the other nodes reach with --address, such as {}",
        known.join(" or ")
    ))
}

/// Whether an interface with this name leads to containers or virtual machines. `br-lan`, `br0` and `vmbr0` usually are
/// the LAN.
fn is_for_guests(name: &str) -> bool {
    // Docker names the bridge of a network by its id.
    let is_id = |id: &str| id.len() == 12 && id.bytes().all(|b| b.is_ascii_hexdigit());
    name.strip_prefix("br-").is_some_and(is_id)
        || GUESTS.iter().any(|start| name.starts_with(start))
}

/// How the names of such interfaces begin.
const GUESTS: [&str; 14] = [
    "cali", "cilium", "cni", "docker", "flannel", "hassio", "incusbr", "kube-", "lxcbr", "lxdbr",
    "podman", "vboxnet", "virbr", "vmnet",
];

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(all: &str, used: Option<&str>) -> Result<String, String> {
        let all = all.split(' ').map(|one| one.split_once('@').unwrap());
        let all = all.map(|(ip, name)| (ip.parse().unwrap(), name.to_owned()));
        choose(all.collect(), used.map(|ip| ip.parse().unwrap())).map(|ip| ip.to_string())
    }

    #[test]
    fn no_bridge_for_containers_is_taken() {
        let docker = "127.0.0.1@lo 203.0.113.7@eth0 172.17.0.1@docker0";
        for (all, used, expected) in [
            (
                "10.0.0.2@wan 10.0.1.1@br-lan 10.0.2.1@br-guest",
                None,
                "10.0.1.1",
            ),
            (docker, None, "203.0.113.7"),
            (docker, Some("172.17.0.1"), "203.0.113.7"),
            (docker, Some("127.0.0.1"), "127.0.0.1"),
            (
                "10.0.0.1@br-lan 203.0.113.7@wan fd00::1@br-lan",
                None,
                "10.0.0.1",
            ),
            (
                "10.0.0.2@vmbr0 192.168.122.1@virbr0 172.18.0.1@br-3f2a9c01d4e7",
                None,
                "10.0.0.2",
            ),
            ("203.0.113.7@eth0 169.254.3.4@eth1", None, "203.0.113.7"),
        ] {
            assert_eq!(chosen(all, used).as_deref(), Ok(expected), "{all}");
        }
    }

    #[test]
    fn without_an_obvious_address_all_are_named() {
        for (all, words) in [
            (
                "10.0.0.1@eth0 10.0.1.1@eth1",
                "10.0.0.1:50051 (eth0) or 10.0.1.1:50051 (eth1)",
            ),
            (
                "10.88.0.1@podman0 fd00::1@eth0",
                "(podman0) or [fd00::1]:50051 (eth0)",
            ),
            ("127.0.0.1@lo fe80::1@eth0", "was not found"),
        ] {
            let refusal = chosen(all, None).unwrap_err();
            assert!(refusal.contains(words), "{refusal}");
        }
    }
}
