//! Recognises lines of a hosts file that only concern the machine that the file is from.
//!
//! They are recognised by their names. A loopback address alone says little, because block lists use it, too. The names
//! are those in the files of Debian, Fedora, SUSE, Alpine, FreeBSD, macOS, OpenWrt and cloud-init, and those that Docker,
//! Podman and Minikube add.

use std::collections::BTreeSet;

use hosts::{Address, Hostname, is_localhost};

/// Whether a line only concerns one machine. `word` is its first word: an address, perhaps with a zone id. `own` are its
/// [`own_names`].
pub(super) fn is_local_line(word: &str, names: &[&str], own: &BTreeSet<String>) -> bool {
    let (address, zone) = word.split_once('%').unwrap_or((word, ""));
    let is_own = |name: &&str| is_local_name(name) || is_own_name(name, own);
    let is_local = OWN_ADDRESSES.contains(&address)
        // The other names cannot be imported with such an address.
        || (matches!(zone, "lo" | "lo0") && names.iter().any(is_own))
        // Published lists begin with `0.0.0.0 0.0.0.0`.
        || names.iter().all(|name| *name == word || is_own(name));
    is_local && !names.is_empty() && Address::parse(address).is_ok()
}

/// The names without a domain at a loopback address that systems give to their own name, in lower case. They are those of the
/// machine that the file is from, as in `127.0.0.1 localhost OpenWrt`. Other loopback addresses are those of services.
pub(super) fn own_names(word: &str, names: &[&str]) -> BTreeSet<String> {
    let is_loopback = ["127.0.0.1", "127.0.0.2", "127.0.1.1"].contains(&word)
        || word == "::1"
        || word.ends_with("%lo")
        || word.ends_with("%lo0");
    if !is_loopback {
        return BTreeSet::new();
    }
    let names = names.iter().map(|name| without_root(name));
    let own = names.filter(|name| !name.contains('.') && Hostname::parse(name).is_ok());
    own.map(str::to_ascii_lowercase).collect()
}

/// Whether a name is one of [`own_names`], perhaps with a domain, as in `::1 web1.example.com web1`.
pub(super) fn is_own_name(name: &str, own: &BTreeSet<String>) -> bool {
    let mut labels = name.split('.');
    let is_own = |label: &str| own.contains(&label.to_ascii_lowercase());
    !own.is_empty() && labels.next().is_some_and(is_own)
}

/// Whether a name means another machine on each machine, at any address.
pub fn is_local_name(name: &str) -> bool {
    let is_one_of = |name: &str, names: &[&str]| names.iter().any(|n| name.eq_ignore_ascii_case(n));
    if is_localhost(name) {
        return true;
    }
    let name = without_root(name);
    if let Some((domain, last)) = name.rsplit_once('.') {
        return last.eq_ignore_ascii_case("internal") && is_one_of(domain, &INTERNAL_NAMES);
    }
    match name.split_once('-') {
        Some((start, rest)) => is_one_of(start, &["ip6", "ipv6"]) && is_one_of(rest, &IPV6_NAMES),
        None => name.eq_ignore_ascii_case("broadcasthost"),
    }
}

fn without_root(name: &str) -> &str {
    name.strip_suffix('.').unwrap_or(name)
}

/// The address that Debian gives the own name of a machine, and that of the metadata service of a cloud.
const OWN_ADDRESSES: [&str; 2] = ["127.0.1.1", "169.254.169.254"];

/// Names after `ip6-`, or `ipv6-` in SUSE.
const IPV6_NAMES: [&str; 5] = [
    "localnet",
    "mcastprefix",
    "allnodes",
    "allrouters",
    "allhosts",
];

/// Names under `.internal`.
const INTERNAL_NAMES: [&str; 7] = [
    "host.docker",
    "gateway.docker",
    "kubernetes.docker",
    "host.containers",
    "host.minikube",
    "control-plane.minikube",
    "metadata.google",
];
