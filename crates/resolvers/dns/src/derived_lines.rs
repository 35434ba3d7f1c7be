//! The lines that a dnsmasq needs because of the records, and that it reads only at its start (ADR 79).
//!
//! These are the fallback lines of wildcards, the exemptions from rebind protection and DNSSEC, and a local domain that must
//! give way. The node, its job and `dns connect` all use these rules, so each change that the node reports is one that the
//! other two make.

use crate::local_domain::{self, is_private, is_public, private_top};
use crate::routes::{is_top_of_public_domain, name_and_parents};
use crate::zone::{Zone, is_within};
use dnsmasq::fallback::{ADDED_LINES_MAX, AddedLine, UserLines};
use dnsmasq::{Settings, Switch};
use hosts::{HostFields, Hostname, Owner, RecordType};
use std::collections::{BTreeMap, BTreeSet};

/// What makes the lines of one dnsmasq current.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Changes {
    pub removed: Vec<AddedLine>,
    pub added: Vec<AddedLine>,
    /// The domains that lack their exemption.
    pub exempted: Vec<Zone>,
    /// The domains whose `local=` line must go, because it hides an `address=` line of the user.
    pub hiding: Vec<String>,
}

/// The first items of a list that has a limit.
#[derive(Debug)]
pub struct Limited<T> {
    pub items: Vec<T>,
    /// The domain at which the limit has ended the list.
    pub ended_at: Option<String>,
}

/// The most domains that pass the rebind protection: each is a line.
pub const EXEMPTIONS_MAX: usize = 256;

impl Changes {
    /// No change.
    pub const NONE: Self = Self {
        removed: Vec::new(),
        added: Vec::new(),
        exempted: Vec::new(),
        hiding: Vec::new(),
    };

    /// Compares the `settings` of the resolver with all `records` of the cluster. It answers those of its `owner` by
    /// itself. Its fallback lines stay as they are unless it `has_routes`, which hide them.
    pub fn of(
        settings: &Settings,
        records: &[&HostFields],
        owner: Option<&Owner>,
        has_routes: bool,
    ) -> Self {
        let mut changes = Self::NONE;
        if has_routes {
            changes = Self::of_fallbacks(settings, &fallbacks(settings, records).items);
        }
        let mut asked = records.to_vec();
        asked.retain(|row| row.enabled && owner.is_none_or(|owner| !row.is_owned_by(owner)));
        changes.exempted = missing_exemptions(settings, &[], &asked).items;
        changes.hiding = local_domain::added::hiding(settings);
        changes
    }

    /// The changes after which the `settings` have exactly the `wanted` fallback lines.
    pub fn of_fallbacks(settings: &Settings, wanted: &[AddedLine]) -> Self {
        let mut removed = Vec::from_iter(AddedLine::all(settings));
        let mut added = wanted.to_vec();
        added.retain(|line| !removed.contains(line));
        removed.retain(|line| !wanted.contains(line));
        Self {
            removed,
            added,
            ..Self::NONE
        }
    }

    /// Whether all lines are current.
    pub fn is_empty(&self) -> bool {
        *self == Self::NONE
    }

    /// Whether answers are dropped or hidden now, or a line is left over. The other changes matter only while the node is stopped.
    pub fn is_urgent(&self) -> bool {
        !self.exempted.is_empty() || !self.hiding.is_empty() || !self.left_over().is_empty()
    }

    /// The domains whose wildcards lack a line.
    pub fn unprotected(&self) -> BTreeSet<&Hostname> {
        self.added.iter().map(|line| &line.domain).collect()
    }

    /// The domains that lose a line, and get none. Such a line is a longer match than an `address=/DOMAIN/` of the user,
    /// so only the running node can answer an entry that is typed there.
    pub fn left_over(&self) -> BTreeSet<&Hostname> {
        let with_outdated_line = BTreeSet::from_iter(self.removed.iter().map(|line| &line.domain));
        &with_outdated_line - &self.unprotected()
    }
}

/// The fallback lines that a dnsmasq with these `settings` gets for all `records` of the cluster.
pub fn fallbacks(settings: &Settings, records: &[&HostFields]) -> Limited<AddedLine> {
    let mut wildcards = BTreeMap::<_, Vec<_>>::new();
    for row in records {
        if row.enabled && row.data.is_wildcard() {
            wildcards.entry(&row.hostname).or_default().push(*row);
        }
    }
    let user_lines = UserLines::of(settings);

    let mut lines = Vec::new();
    for (domain, rows) in wildcards {
        let addresses = user_lines.wanted(domain, &rows);
        if lines.len() + addresses.len() > ADDED_LINES_MAX {
            return Limited::ended(lines, domain.as_str());
        }
        lines.extend(addresses.into_iter().map(|ip| AddedLine {
            domain: domain.clone(),
            ip,
        }));
    }
    Limited::complete(lines)
}

/// With rebind protection, dnsmasq drops private addresses in the answers of other servers, the node included. These are
/// the `zones`, and the domains of the `records`, that must still be exempted from it.
pub fn missing_exemptions(
    settings: &Settings,
    zones: &[Zone],
    records: &[&HostFields],
) -> Limited<Zone> {
    let mut missing = Vec::new();
    if !settings.is_on(Switch::StopDnsRebind) {
        return Limited::complete(missing);
    }
    let present = Vec::from_iter(settings.rebind_domains().map(Zone::from));
    let with_address = records.iter().filter(|row| may_give_address(row));
    let mut of_records = Vec::from_iter(with_address.map(|row| Zone::from(row.hostname.clone())));
    // A domain covers those below it.
    hosts::sort::by_key(&mut of_records, |domain| domain.as_str().len());

    for domain in zones.iter().cloned().chain(of_records) {
        let mut exempted = present.iter().chain(&missing);
        if domain.is_root() || exempted.any(|above| above.contains(domain.as_str())) {
            continue;
        }
        if present.len() + missing.len() >= EXEMPTIONS_MAX {
            return Limited::ended(missing, domain.as_str());
        }
        missing.push(domain);
    }
    Limited::complete(missing)
}

/// The exemptions in the `settings` that are for none of the `zones` and `records`.
pub fn unused_exemptions(
    settings: &Settings,
    zones: &[Zone],
    records: &[&HostFields],
) -> Vec<Zone> {
    let is_unused = |domain: &Hostname| {
        let with_address = records.iter().filter(|row| may_give_address(row));
        let names = with_address.map(|row| row.hostname.as_str());
        let mut names = names.chain(zones.iter().map(Zone::as_str));
        !names.any(|name| is_within(name, domain.as_str()))
    };
    let unused = settings.rebind_domains().filter(is_unused);
    unused.map(Zone::from).collect()
}

/// The line that exempts `domain` from rebind protection.
pub fn exemption(domain: &Zone) -> String {
    format!("rebind-domain-ok=/{domain}/")
}

/// With DNSSEC, dnsmasq asks the Internet whether a private domain is signed, and then rejects the answers of the node. These
/// are the private domains of the `records` and among the `zones` that still lack a trust anchor without a key.
pub fn missing_trust_anchors(
    settings: &Settings,
    zones: &[Zone],
    records: &[&HostFields],
) -> Vec<Zone> {
    let mut missing = Vec::<Zone>::new();
    if !settings.is_on(Switch::Dnssec) {
        return missing;
    }
    let mut require = |name: &str, anchor: Zone| {
        let parents = name
            .match_indices('.')
            .filter_map(|(at, _)| name.get(at + 1..));
        let mut domains = parents.chain([name]);
        let is_covered = domains.any(|domain| settings.has_trust_anchor(domain))
            || missing.iter().any(|above| above.contains(name));
        if !is_covered {
            missing.push(anchor);
        }
    };
    for row in records.iter().filter(|row| row.enabled) {
        let name = row.hostname.as_str();
        if let Some(top) = private_top(name) {
            require(name, top.into());
        }
    }
    for zone in zones.iter().filter(|zone| is_private(zone.as_str())) {
        require(zone.as_str(), zone.clone());
    }
    missing
}

/// In a signed public domain, dnsmasq rejects the answers of the node, too. These are the smallest domains that would
/// exempt the public `records`, and those of the `hosts` that are the top of a domain, from validation.
///
/// That also ends the validation of public names, so only a command that says so adds these.
pub fn missing_public_anchors(
    settings: &Settings,
    zones: &[Zone],
    records: &[&HostFields],
    hosts: &[Hostname],
) -> Vec<Zone> {
    if !settings.is_on(Switch::Dnssec) {
        return Vec::new();
    }
    let of_records = records.iter().filter(|row| row.enabled);
    let tops = hosts
        .iter()
        .filter(|name| is_top_of_public_domain(name.as_str()));
    let names = of_records.map(|row| &row.hostname).chain(tops);
    // Dynamic updates add names to a zone all the time.
    let anchor_for = |name: &Hostname| {
        let mut around = zones.iter().filter(|zone| !zone.is_root());
        let zone = around.find(|zone| zone.contains(name.as_str()));
        zone.cloned().unwrap_or_else(|| name.clone().into())
    };
    let mut wanted = Vec::from_iter(
        names
            .filter(|name| is_public(name.as_str()))
            .map(anchor_for),
    );
    hosts::sort::by_key(&mut wanted, |domain| domain.as_str().len());

    let mut exempted = BTreeSet::from_iter(settings.unsigned_domains());
    let mut missing = Vec::new();
    for domain in wanted {
        // A key of the user for that domain stays.
        let is_covered = name_and_parents(domain.as_str()).any(|above| exempted.contains(above))
            || settings.has_trust_anchor(domain.as_str());
        if !is_covered && exempted.len() < EXEMPTIONS_MAX {
            exempted.insert(domain.as_str().to_owned());
            missing.push(domain);
        }
    }
    missing
}

/// The line that exempts `domain` from the validation of DNSSEC.
pub fn trust_anchor(domain: &Zone) -> String {
    format!("trust-anchor={domain}")
}

fn may_give_address(record: &HostFields) -> bool {
    [RecordType::A, RecordType::AAAA, RecordType::CNAME].contains(&record.data.kind())
}

impl<T> Limited<T> {
    const fn complete(items: Vec<T>) -> Self {
        Self {
            items,
            ended_at: None,
        }
    }

    fn ended(items: Vec<T>, domain: &str) -> Self {
        Self {
            items,
            ended_at: Some(domain.to_owned()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = "address=/*.a.lan/fallback.router-hosts.invalid/10.0.0.9";

    fn rows(text: &str) -> Vec<HostFields> {
        let row = |row: &str| {
            let words = Vec::from_iter(row.split_whitespace());
            HostFields::parse_record(words[0], words[1], words[2]).unwrap()
        };
        text.split_terminator(';').map(row).collect()
    }

    fn changes(settings: &str, records: &[HostFields]) -> Changes {
        let records = Vec::from_iter(records);
        Changes::of(&Settings::of_file(settings), &records, None, true)
    }

    #[test]
    fn only_a_dropped_answer_and_a_left_over_line_are_urgent() {
        let beside_own = &*format!("{LINE}\naddress=/a.lan/10.0.0.8");
        let exempt = &*format!("{LINE}\nstop-dns-rebind\nrebind-domain-ok=/lan/");
        for (settings, records, expected) in [
            (LINE, "*.a.lan A 10.0.0.9", None),
            (exempt, "*.a.lan A 10.0.0.9; b.org TXT b", None),
            ("", "*.a.lan A 10.0.0.9", Some(false)),
            (LINE, "*.a.lan A 10.0.0.8", Some(false)),
            (LINE, "", Some(true)),
            (beside_own, "*.a.lan A 10.0.0.8", Some(true)),
            (
                exempt,
                "*.a.lan A 10.0.0.9; b.org CNAME c.a.lan",
                Some(true),
            ),
        ] {
            let found = changes(settings, &rows(records));
            let is_urgent = (!found.is_empty()).then(|| found.is_urgent());
            assert_eq!(is_urgent, expected, "{records} beside {settings}");
        }
    }

    #[test]
    fn a_resolver_needs_no_line_for_its_own_wildcard() {
        let owner = Owner::of_resolver("attic");
        let mut own = rows("*.a.org A 10.0.0.9").remove(0);
        own.tags = hosts::Tags::new(vec![owner.tag()]).unwrap();
        let settings = Settings::of_file("stop-dns-rebind\naddress=/a.org/10.0.0.9");
        assert!(Changes::of(&settings, &[&own], Some(&owner), true).is_empty());
        assert!(Changes::of(&settings, &[&own], None, true).is_urgent());
    }

    #[test]
    fn the_changes_end_at_the_limits() {
        let wildcard = |number| format!("*.n{number}.org A 10.0.0.9;");
        let records = rows(&String::from_iter((0..=EXEMPTIONS_MAX).map(wildcard)));
        let first = changes("stop-dns-rebind", &records);
        assert_eq!(first.added.len(), ADDED_LINES_MAX);
        assert_eq!(first.exempted.len(), EXEMPTIONS_MAX);

        let mut lines = vec!["stop-dns-rebind".to_owned()];
        lines.extend(first.added.iter().map(AddedLine::to_string));
        lines.extend(first.exempted.iter().map(exemption));
        assert!(changes(&lines.join("\n"), &records).is_empty());
    }

    #[test]
    fn a_private_domain_needs_one_trust_anchor_and_only_with_dnssec() {
        let zones = ["lan", "example.org"].map(|zone| zone.parse().unwrap());
        let records = rows("*.k8s.internal A 10.0.0.9; a.b.internal TXT a; example.org TXT b");
        for (settings, expected) in [
            ("", ""),
            ("dnssec", "internal lan"),
            (
                "dnssec\ntrust-anchor=lan\ntrust-anchor=b.internal",
                "internal",
            ),
            (
                "dnssec\ntrust-anchor=k8s.internal\ntrust-anchor=b.internal",
                "lan",
            ),
            ("dnssec\ntrust-anchor=internal\ntrust-anchor=lan", ""),
        ] {
            let found = Settings::of_file(settings);
            let missing = missing_trust_anchors(&found, &zones, &Vec::from_iter(&records));
            let missing = Vec::from_iter(missing.iter().map(Zone::as_str));
            assert_eq!(missing.join(" "), expected, "{settings}");
        }
    }

    #[test]
    fn a_public_name_ends_the_validation_of_the_fewest_other_names() {
        let zones = ["lan", "dyn.a.org"].map(|zone| zone.parse().unwrap());
        let records = rows("*.h.a.org A 10.0.0.9; x.h.a.org TXT a; x.dyn.a.org TXT b; a.lan TXT c");
        let hosts = ["b.org", "www.c.org"].map(|name| name.parse().unwrap());
        for (settings, expected) in [
            ("", ""),
            ("dnssec", "b.org h.a.org dyn.a.org"),
            ("dnssec\ntrust-anchor=a.org", "b.org"),
        ] {
            let found = Settings::of_file(settings);
            let missing = missing_public_anchors(&found, &zones, &Vec::from_iter(&records), &hosts);
            let missing = Vec::from_iter(missing.iter().map(Zone::as_str));
            assert_eq!(missing.join(" "), expected, "{settings}");
        }
    }

    #[test]
    fn an_exemption_is_unused_without_a_zone_or_an_address_in_it() {
        let settings = Settings::of_file("rebind-domain-ok=/lan/a.org/b.org/");
        let zones = [Zone::from(Hostname::parse("lan").unwrap())];
        let records = rows("*.x.a.org A 10.0.0.9; b.org TXT b");
        let unused = unused_exemptions(&settings, &zones, &Vec::from_iter(&records));
        assert_eq!(Vec::from_iter(unused.iter().map(Zone::as_str)), ["b.org"]);
    }
}
