//! What a DNS rewrite means, and how AdGuard Home combines several.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The end of the domain of a marker, after `CLUSTER.TOKEN`.
pub const MARKER_SUFFIX: &str = ".shared-by.router-hosts.invalid";

/// What an enabled rewrite does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Meaning<'a> {
    /// It names the write of a node from which a shared list descends.
    Marker {
        cluster: &'a str,
        token: &'a str,
    },
    /// It sends queries for its domain upstream: those of one address type, or all.
    Exception,
    Address(IpAddr),
    /// It leads to this name, which may be invalid.
    Cname(&'a str),
}

impl<'a> Meaning<'a> {
    /// Reads the two fields of a rewrite.
    pub fn of(domain: &'a str, answer: &'a str) -> Self {
        let labels = domain.strip_suffix(MARKER_SUFFIX);
        if let Some((cluster, token)) = labels.and_then(|labels| labels.split_once('.')) {
            return Self::Marker { cluster, token };
        }
        if matches!(answer, "A" | "AAAA") || answer.eq_ignore_ascii_case(domain) {
            return Self::Exception;
        }
        answer.parse().map_or(Self::Cname(answer), Self::Address)
    }
}

/// A name with addresses of one type, which gets those of the other type from a wildcard. In DNS, it would have none.
#[derive(Debug, PartialEq, Eq)]
pub struct Inherited<'a> {
    pub name: &'a str,
    /// `A` or `AAAA`.
    pub kind: &'static str,
    pub wildcard: &'a str,
}

/// Finds such names among the enabled `rewrites`, which are pairs of a domain and an answer.
pub fn inherited<'a>(rewrites: impl Iterator<Item = (&'a str, &'a str)>) -> Vec<Inherited<'a>> {
    let mut addresses = BTreeMap::<_, BTreeSet<_>>::new();
    // A CNAME and an exception match both types, and a blocked name is no host.
    let mut settled = BTreeSet::new();
    for (domain, answer) in rewrites {
        match Meaning::of(domain, answer) {
            Meaning::Address(ip) if !ip.is_unspecified() => {
                let kind = if ip.is_ipv4() { "A" } else { "AAAA" };
                addresses.entry(domain).or_default().insert(kind)
            }
            _ => settled.insert(domain),
        };
    }

    let source = |name: &str, kind: &str| {
        for (dot, _) in name.match_indices('.') {
            let pattern = format!("*{}", name.get(dot..)?);
            if settled.contains(pattern.as_str()) {
                return None;
            }
            if let Some((wildcard, kinds)) = addresses.get_key_value(pattern.as_str())
                && kinds.contains(kind)
            {
                return Some(*wildcard);
            }
        }
        None
    };
    let mut found = Vec::new();
    for (&name, kinds) in &addresses {
        for kind in ["A", "AAAA"] {
            if !kinds.contains(kind)
                && !settled.contains(name)
                && let Some(wildcard) = source(name, kind)
            {
                found.push(Inherited {
                    name,
                    kind,
                    wildcard,
                });
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_inherits_the_address_type_that_it_lacks_from_any_wildcard_above() {
        let rewrites = [
            ("*.web.lan", "10.0.0.1"),
            ("*.web.lan", "fd00::1"),
            ("web.lan", "10.0.0.1"),
            ("nas.web.lan", "10.0.0.2"),
            ("*.nas.web.lan", "fd00::2"),
            ("both.web.lan", "10.0.0.3"),
            ("both.web.lan", "fd00::3"),
            ("exempt.web.lan", "10.0.0.4"),
            ("exempt.web.lan", "AAAA"),
            ("ads.web.lan", "0.0.0.0"),
        ];
        let found = inherited(rewrites.into_iter());
        let found = Vec::from_iter(found.iter().map(|one| (one.name, one.kind, one.wildcard)));
        assert_eq!(
            found,
            [
                ("*.nas.web.lan", "A", "*.web.lan"),
                ("nas.web.lan", "AAAA", "*.web.lan")
            ]
        );
    }
}
