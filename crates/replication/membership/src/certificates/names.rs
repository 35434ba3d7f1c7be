//! The IP addresses and DNS names in the certificate of a node (ADR 25).
//!
//! They follow from the replicated state, so the node and the voter that signs for it find the same ones, and a request
//! carries none.

use hosts::trust::WebRoot;
use hosts::{Address, Hostname, Projection, sort};
use raft_store::raft::Member;
use rustls_pki_types::DnsName;
use std::net::SocketAddr;

/// All names for node `id`: its [`member_names`], its virtual addresses, and the permitted names of the hosts at its
/// addresses.
///
/// If there are too many hosts, the names that are `certified` already go before new ones: a client may use them.
pub fn wanted_names(
    id: u64,
    member: &Member,
    hosts: &Projection,
    certified: &[String],
) -> Vec<String> {
    let mut names = member_names(member);
    let rows = hosts.machines().into_iter().filter(|row| row.node == id);
    for vip in rows.flat_map(|row| &row.addresses) {
        names.push(vip.address.to_string());
        names.extend(vip.ipv6.map(|ip| ip.to_string()));
    }

    // The virtual addresses first, because their names survive this node.
    let addresses = names
        .iter()
        .rev()
        .filter_map(|name| Address::parse(name).ok());
    let found = addresses.flat_map(|address| hosts.enabled_names_at(address).take(HOSTS_READ_MAX));
    let permitted = found.filter(|name| is_permitted(name, member));
    let ranked = sort::set(permitted.enumerate().map(|(position, name)| {
        let is_new = !certified.iter().any(|old| old == name.as_str());
        (
            !is_named_after(name, member),
            is_new,
            position,
            name.to_string(),
        )
    }));

    let names_max = names.len() + HOST_NAMES_MAX;
    for (.., name) in ranked {
        if names.len() < names_max && !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// The [`certified_names`] of the member's address, and its name: alone, and in the private domains.
///
/// These need no host, because a resolver may have the name of a machine from DHCP or `/etc/hosts`.
pub fn member_names(Member { name, address }: &Member) -> Vec<String> {
    let mut names = Vec::from(certified_names(address));
    for suffix in ["", ".lan", ".home.arpa", ".internal"] {
        let completed = name.to_ascii_lowercase() + suffix;
        if is_dns_name(&completed) && !names.contains(&completed) {
            names.push(completed);
        }
    }
    names
}

/// The names in every certificate of a node at `address`, `HOST:PORT`. Clients compare them with the host that they call.
pub fn certified_names(address: &str) -> [String; 2] {
    let host = match address.parse::<SocketAddr>() {
        Ok(address) => address.ip().to_string(),
        Err(_) => {
            let host = address.rsplit_once(':').map(|(host, _)| host);
            host.unwrap_or(address).to_owned()
        }
    };
    [host, SHARED_NAME.to_owned()]
}

/// Whether the name of a host may be certified. Editors write hosts, and must not choose just any public name.
fn is_permitted(name: &Hostname, member: &Member) -> bool {
    let is_private = !name.as_str().contains('.') || WebRoot::permits(name.as_str());
    (is_private || is_named_after(name, member)) && is_dns_name(name.as_str())
}

fn is_named_after(name: &Hostname, member: &Member) -> bool {
    name.first_label().eq_ignore_ascii_case(&member.name)
}

fn is_dns_name(name: &str) -> bool {
    DnsName::try_from(name).is_ok()
}

/// A DNS name of all nodes: one gRPC channel can use several nodes.
const SHARED_NAME: &str = "router-hosts";

/// The most names of hosts in a certificate, which every handshake sends.
const HOST_NAMES_MAX: usize = 32;

/// The most names that are read for one address: a block list has very many.
const HOSTS_READ_MAX: usize = 1024;
