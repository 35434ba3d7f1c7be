//! The `address=` lines that answer the wildcards of the cluster while the node is stopped (ADR 79).

use crate::{Directive, DomainRule, Key, Line, Settings, Target, Value};
use hosts::{Host, HostFields, Hostname, RecordName, Removed};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;

/// An `address=/DOMAIN/…/IP` that blocks nothing and has no `*`, so that a rule for `*.DOMAIN` is a longer match.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddressLine {
    pub domains: Vec<Hostname>,
    pub ip: IpAddr,
}

/// An `address=/*.DOMAIN/MARKER/IP` of `dns connect`. It is no [`DomainRule`], so nothing takes it for an entry of the user.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AddedLine {
    pub domain: Hostname,
    pub ip: IpAddr,
}

/// The `address=` lines of the user, which decide whether a wildcard gets an [`AddedLine`].
#[derive(Debug)]
pub struct UserLines {
    addresses: BTreeMap<Hostname, BTreeSet<IpAddr>>,
    /// Also the domains of lines that block, or have a `*`.
    domains: BTreeSet<String>,
}

/// The most lines that a resolver gets. Each domain costs 39 rules in the servers file, which dnsmasq reads after every change.
pub const ADDED_LINES_MAX: usize = 64;

/// The second domain of an [`AddedLine`]. A comment would not outlast `uci`.
pub const MARKER_NAME: &str = "fallback.router-hosts.invalid";

impl AddressLine {
    /// `None` for any other line.
    pub fn parse(text: &str) -> Option<Self> {
        let line = Line::parse(text)?;
        Self::of_rule(DomainRule::parse(Key::of(&line.name), &line.value)?)
    }

    /// `None` for any other option.
    pub fn of(directive: &Directive) -> Option<Self> {
        let Value::Rule(rule) = directive.value() else {
            return None;
        };
        Self::of_rule(rule)
    }

    /// `None` for any other rule.
    pub fn of_rule(rule: DomainRule<'_>) -> Option<Self> {
        let Target::Address(address) = rule.target else {
            return None;
        };
        let ip: IpAddr = address.parse().ok()?;
        if ip.is_unspecified() || ip.is_loopback() {
            return None;
        }
        let domains = rule
            .patterns()
            .map(|pattern| Hostname::parse(pattern.trim_matches('.')).ok())
            .collect::<Option<_>>()?;
        Some(Self { domains, ip })
    }

    /// The host and the wildcard of each domain.
    pub fn names(&self) -> impl Iterator<Item = RecordName> {
        self.domains.iter().flat_map(|domain| {
            [false, true].map(|wildcard| RecordName {
                hostname: domain.clone(),
                wildcard,
            })
        })
    }

    /// `Some` if the cluster has had all names of the line, and one of them has lost its address there. It then has
    /// the deleted names, which the line answers again. `rows_of` gives the present rows of a name.
    pub fn outdated<'a>(
        &self,
        removed: &Removed,
        rows_of: &dyn Fn(&RecordName) -> Vec<&'a Host>,
    ) -> Option<Vec<RecordName>> {
        if !self.names().any(|name| removed.has_address(&name, self.ip)) {
            return None;
        }
        let mut is_outdated = false;
        let mut deleted = Vec::new();
        for name in self.names() {
            let mut rows = rows_of(&name);
            rows.retain(|row| covers(row));
            if rows.iter().any(|row| address_of(row) == Some(self.ip)) {
                continue;
            }
            if removed.has_address(&name, self.ip) {
                is_outdated = true;
                if rows.is_empty() {
                    deleted.push(name);
                }
            } else if rows.is_empty() {
                return None;
            }
        }
        is_outdated.then_some(deleted)
    }
}

impl AddedLine {
    /// Parses the value of an `address` option; `None` for one of the user.
    pub fn of_value(text: &str) -> Option<Self> {
        let (domain, rest) = text.strip_prefix("/*.")?.split_once('/')?;
        let ip = rest.strip_prefix(MARKER_NAME)?.strip_prefix('/')?;
        Some(Self {
            domain: Hostname::parse(domain).ok()?,
            ip: ip.parse().ok()?,
        })
    }

    /// All such lines of a dnsmasq.
    pub fn all(settings: &Settings) -> impl Iterator<Item = Self> {
        settings.values(Key::Address).filter_map(Self::of_value)
    }
}

impl UserLines {
    /// Those of a dnsmasq.
    pub fn of(settings: &Settings) -> Self {
        Self {
            addresses: of_user(settings),
            domains: settings.addressed().collect(),
        }
    }

    /// Whether one of them is an [`AddressLine`] for exactly `domain`.
    pub fn answer(&self, domain: &Hostname) -> bool {
        self.addresses.contains_key(domain)
    }

    /// The addresses of the lines to add for the wildcard of `domain`, which has these `rows`. That is all of them, unless
    /// it has other data or blocks names, or the user's lines decide.
    pub fn wanted(&self, domain: &Hostname, rows: &[&HostFields]) -> BTreeSet<IpAddr> {
        let addresses = only_addresses(rows.iter().copied()).unwrap_or_default();
        let is_wanted = match self.addresses.get(domain) {
            // The resolver of a followed line answers only that line.
            Some(_) if rows.iter().any(|row| row.followed_from().is_some()) => false,
            Some(kept) => kept.is_subset(&addresses) && *kept != addresses,
            None => !self.domains.contains(domain.as_str()),
        };
        if !is_wanted || addresses.iter().any(IpAddr::is_unspecified) {
            return BTreeSet::new();
        }
        addresses
    }
}

impl fmt::Display for AddedLine {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "address=/*.{}/{MARKER_NAME}/{}",
            self.domain.as_str(),
            self.ip
        )
    }
}

/// Whether dnsmasq prefers `row` to an [`AddressLine`] for its name.
pub fn covers(row: &HostFields) -> bool {
    row.enabled && (row.data.is_wildcard() || row.data.kind().gives_address())
}

/// Whether lines with these `addresses` answer exactly as the `rows` of a wildcard do.
pub fn is_current<'a>(
    addresses: &BTreeSet<IpAddr>,
    rows: impl Iterator<Item = &'a HostFields>,
) -> bool {
    only_addresses(rows).as_ref() == Some(addresses)
}

/// The addresses of the enabled `rows`; `None` if one of these has other data.
pub fn only_addresses<'a>(rows: impl Iterator<Item = &'a HostFields>) -> Option<BTreeSet<IpAddr>> {
    rows.filter(|row| row.enabled).map(address_of).collect()
}

/// The addresses that the user's lines give each domain.
fn of_user(settings: &Settings) -> BTreeMap<Hostname, BTreeSet<IpAddr>> {
    let mut addresses = BTreeMap::<_, BTreeSet<_>>::new();
    for line in settings.domain_rules().filter_map(AddressLine::of_rule) {
        for domain in line.domains {
            addresses.entry(domain).or_default().insert(line.ip);
        }
    }
    addresses
}

/// Each wildcard that has lines of the user or added ones, with the addresses of both.
pub fn wildcards(settings: &Settings) -> impl Iterator<Item = (RecordName, BTreeSet<IpAddr>)> {
    let mut addresses = of_user(settings);
    for line in AddedLine::all(settings) {
        addresses.entry(line.domain).or_default().insert(line.ip);
    }
    addresses.into_iter().map(|(hostname, of_lines)| {
        (
            RecordName {
                hostname,
                wildcard: true,
            },
            of_lines,
        )
    })
}

/// The address of a host or a wildcard.
pub fn address_of(row: &HostFields) -> Option<IpAddr> {
    match row.address() {
        Some(address) => Some(address.ip()),
        None => row.record()?.ip(),
    }
}
