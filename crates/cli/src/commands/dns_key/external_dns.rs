//! The flags of external-dns, and what they cannot achieve.
//!
//! Version 0.22 does not fail over within a list of servers: its second attempt has two signatures or none, and its next round
//! begins at the same server. So it gets a virtual IP, or else chooses a voter at random for each message.
//! `tests/interop/external_dns.py` imitates it.

#[cfg(test)]
mod tests;

use super::settings::{ALGORITHM, Servers, is_reverse};
use findings::listed;
use hosts::trust::KeyName;
use reports::status::{Role, Status};
use std::net::{IpAddr, Ipv4Addr};

/// The flags for the key `name`, one in each line.
pub(super) fn flags(servers: &Servers, name: &KeyName, secret: &str) -> String {
    let mut flags = vec!["provider=rfc2136".to_owned(), "policy=sync".to_owned()];
    let hosts = hosts(servers);
    if let [first, _, ..] = hosts[..] {
        // This strategy never chooses an entry that has the text of the first one.
        flags.push("rfc2136-load-balancing-strategy=random".to_owned());
        flags.push(format!("rfc2136-host={}", other_spelling(first)));
    }
    flags.extend(hosts.iter().map(|host| format!("rfc2136-host={host}")));
    flags.push(format!("rfc2136-port={}", servers.best().port()));

    let Zones { own, excluded } = Zones::of(servers, name);
    flags.extend(own.iter().map(|zone| format!("rfc2136-zone={zone}")));
    // One name outside the domain or the zones would fail its whole batch.
    if !name.domain().is_empty() {
        flags.push(format!("domain-filter={}", name.domain()));
    }
    flags.extend(
        excluded
            .iter()
            .map(|(zone, _)| format!("exclude-domains={zone}")),
    );

    flags.extend([
        // The name that all versions know.
        "rfc2136-tsig-axfr".to_owned(),
        format!("rfc2136-tsig-keyname={name}"),
        format!("rfc2136-tsig-secret-alg={ALGORITHM}"),
        format!("rfc2136-tsig-secret={secret}"),
        "txt-wildcard-replacement=any".to_owned(),
    ]);
    flags.iter().map(|flag| format!("--{flag}\n")).collect()
}

/// The names that external-dns cannot change with these flags, and the failures that stop it.
pub(super) fn warnings(status: &Status, servers: &Servers, name: &KeyName) -> Vec<String> {
    let mut warnings = Zones::of(servers, name).warnings(name);
    let again = format!("`router-hosts dns key show {name} --for external-dns`");

    let silent = status
        .nodes
        .iter()
        .filter(|node| !node.reachable && node.role != Role::Learner);
    let silent = Vec::from_iter(silent.map(|node| node.name.clone()));
    if !silent.is_empty() {
        warnings.push(format!(
            "no answer from {}, so it is unknown whether these flags survive a failure: run {again} when all voters answer",
            listed(&silent)
        ));
        return warnings;
    }

    if status.spare_voters == Some(0) {
        warnings.push(
            "external-dns can change nothing while one voter is down, whatever its flags are: use three nodes, or two with \
             a tiebreaker (`router-hosts cluster vote add`)"
                .to_owned(),
        );
    }
    if status.nodes.len() > 1 && servers.warning.is_none() {
        warnings.extend(address_warning(servers, &again));
    }
    warnings
}

/// Why the address in the flags does not move when its node fails. `again` is the command that prints the flags.
fn address_warning(servers: &Servers, again: &str) -> Option<String> {
    if let Some(vip) = servers.usable_vip() {
        if vip.moves {
            return None;
        }
        return Some(format!(
            "external-dns may stop while the holder of {} is down, because fewer than two machines have the full rank: \
             see `router-hosts vip list`",
            vip.address.ip()
        ));
    }

    let effect = match hosts(servers)[..] {
        [only] => format!("external-dns changes nothing while the node at {only} is down"),
        _ => "while one voter is down, external-dns can need several rounds for a change, and a name can have its old and \
              its new address meanwhile"
            .to_owned(),
    };
    let connect = |port: u16| {
        let zones = servers
            .zones
            .iter()
            .map(|zone| if zone.is_empty() { "." } else { zone.as_str() });
        let zones = Vec::from_iter(zones).join(" --zone ");
        format!("`router-hosts dns connect --apply --zone {zones} --listen 0.0.0.0:{port}`")
    };
    let step = match &servers.vip {
        Some(vip) if !vip.learners.is_empty() => format!(
            "all machines of {} need a vote, so see `router-hosts status` about {}",
            vip.address.ip(),
            listed(&vip.learners)
        ),
        Some(vip) if !vip.closed.is_empty() => {
            format!(
                "run {} on {}",
                connect(vip.address.port()),
                listed(&vip.closed)
            )
        }
        Some(vip) => format!(
            "run `router-hosts vip add {}` and {} on a second voter",
            vip.address.ip(),
            connect(vip.address.port())
        ),
        None => format!(
            "run `router-hosts vip add IP` and {} on at least two voters",
            connect(servers.best().port())
        ),
    };
    Some(format!(
        "{effect}. With a virtual IP, only a round during the failover goes wrong: {step}. Then take the flags from {again}"
    ))
}

/// The servers in the flags, which have one port for all.
fn hosts(servers: &Servers) -> Vec<IpAddr> {
    if let Some(vip) = servers.usable_vip() {
        return vec![vip.address.ip()];
    }
    let hosts = servers
        .all()
        .filter(|server| server.port() == servers.best().port());
    hosts.map(|server| server.ip()).collect()
}

/// The same address in the mixed notation of IPv6.
fn other_spelling(ip: IpAddr) -> String {
    match ip {
        IpAddr::V4(ip) => ip.to_ipv6_mapped().to_string(),
        IpAddr::V6(ip) => {
            let head = ip
                .segments()
                .into_iter()
                .take(6)
                .map(|group| format!("{group:x}:"));
            let [.., a, b, c, d] = ip.octets();
            format!("{}{}", String::from_iter(head), Ipv4Addr::new(a, b, c, d))
        }
    }
}

/// The forward zones of a key. external-dns gives a name to the first zone that ends its text, even within a label: it takes
/// `gitlab.lan` for a name in `lab.lan`. It sorts the zones only by the number of their labels.
struct Zones<'a> {
    /// Those in the flags, the longest first, so that `vlan` precedes `lan`.
    own: Vec<&'a str>,
    /// The subzones that are left to another key.
    excluded: Vec<(&'a str, &'a KeyName)>,
}

impl<'a> Zones<'a> {
    fn of(servers: &'a Servers, name: &KeyName) -> Self {
        let all = servers.zones.iter().map(String::as_str);
        let all = Vec::from_iter(all.filter(|zone| !zone.is_empty() && !is_reverse(zone)));
        let mut own = Vec::new();
        let mut excluded = Vec::new();
        for &zone in &all {
            let mut keys = servers.valid_keys.iter();
            match keys.find(|key| key.covers(zone) && is_subzone(key.domain(), &all, name)) {
                Some(key) => excluded.push((zone, key)),
                None => own.push(zone),
            }
        }
        hosts::sort::by(&mut own, |a, b| b.len().cmp(&a.len()));
        Self { own, excluded }
    }

    fn warnings(&self, name: &KeyName) -> Vec<String> {
        let excluded = self.excluded.iter().map(|(zone, key)| {
            format!("external-dns ignores the names in {zone}, because that zone has the key {key}")
        });
        let subzones = self
            .own
            .iter()
            .filter(|zone| is_subzone(zone, &self.own, name));
        let mistaken = subzones.map(|zone| {
            format!(
                "external-dns takes a name such as my{zone} for one in the zone {zone}, which fails its batch: if it needs no \
                 names in that zone, replace --rfc2136-zone={zone} with --exclude-domains={zone}"
            )
        });
        excluded.chain(mistaken).collect()
    }
}

/// Whether `domain` is one of the `zones` that is below another one, and below the domain of the key.
fn is_subzone(domain: &str, zones: &[&str], key: &KeyName) -> bool {
    let has_parent = zones
        .iter()
        .any(|zone| domain.ends_with(&format!(".{zone}")));
    zones.contains(&domain) && has_parent && key.covers(domain) && domain != key.domain()
}
