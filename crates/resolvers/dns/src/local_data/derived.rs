//! The local data that stand for CNAME records and wildcards which no transferred zone answers.
//!
//! Unbound follows no CNAME into local data, so such a name gets the records of its target. A wildcard becomes the records
//! of its domain, to which Unbound redirects the names below.

use super::{Source as _, fits, leased_records, rendered};
use crate::local_domain::is_private;
use crate::zone::View;
use hosts::limits::CNAMES_MAX;
use hosts::{Host, Hostname, Lookup, RecordName, RecordType};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A wildcard in the local data.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Wildcard {
    /// All records of its domain, as lines of a zone file.
    pub records: Vec<String>,
    /// Names below the domain that it must not cover, even if they have no local data.
    pub exceptions: BTreeSet<String>,
}

/// Whether `asked` has a CNAME record for which the local data have the records of the target.
pub fn is_flattened(view: &View, asked: &Hostname) -> bool {
    let (Lookup::Rows(rows) | Lookup::Wildcard(rows)) = view.visible().lookup(asked.as_str())
    else {
        return false;
    };
    cname_among(&rows).is_some_and(|cname| is_derived(view, cname))
}

/// Whether `row` is a wildcard or a CNAME record that the local data answer.
pub fn is_derived(view: &View, row: &Host) -> bool {
    if row.data.is_wildcard() {
        return wildcard_records(view, &row.hostname).is_some();
    }
    row.data.kind() == RecordType::CNAME && flattened(view, row).is_some()
}

pub(super) fn cname_among<'a>(rows: &[&'a Arc<Host>]) -> Option<&'a Host> {
    let mut rows = rows.iter().map(|row| &***row);
    rows.find(|row| row.data.kind() == RecordType::CNAME)
}

/// The records at the end of the chain that `cname` begins, under its name. `None` if there is no address, or if Unbound
/// follows the whole chain in one zone.
pub(super) fn flattened(view: &View, cname: &Host) -> Option<Vec<String>> {
    let name = cname.hostname.as_str();
    if view.zones().exactly(name).is_some() {
        return None;
    }
    let published = view.visible();
    let view = &*view.with_own_entries();
    let zone = view.transferred_zone(name);
    let mut is_followed = zone.is_some();
    let mut link = cname;
    let mut ttl_max = u32::MAX;

    for _ in 0..CNAMES_MAX {
        ttl_max = ttl_max.min(view.ttl([link].into_iter()));
        let target = link.record()?.target()?;
        // A transferred zone has the data of the cluster, which the resolver's own entry may have replaced.
        is_followed &= !published.leaves_to_resolver(&target.clone().into());
        let target = target.as_str();
        is_followed &= view.zones().find(target) == zone;
        // A transferred zone has no completed names.
        is_followed &= view
            .short_names()
            .completed(view.visible(), target)
            .is_empty();
        let rows = match view.lookup(target) {
            Lookup::Rows(rows) => rows,
            Lookup::Wildcard(rows) if view.leases().address(target).is_none() => {
                is_followed = false;
                rows
            }
            _ => Vec::new(),
        };
        if let Some(next) = cname_among(&rows) {
            link = next;
            continue;
        }

        let leased = leased_records(view, name, target, &rows);
        let has_address = rows.iter().any(|row| row.data.kind().gives_address());
        let needs_copy = if has_address {
            !is_followed
        } else {
            !leased.is_empty()
        };
        if !needs_copy {
            return None;
        }
        let held = Vec::from_iter(rows.iter().map(|row| &***row).filter(|row| fits(row)));
        return Some([rendered(view, name, &held, ttl_max), leased].concat());
    }
    None
}

/// The wildcards in the local data, by their domain. Reads all records.
pub(super) fn wildcards(view: &View) -> BTreeMap<String, Wildcard> {
    let enabled = || view.visible().records().filter(|row| row.enabled);
    let rows = enabled().filter(|row| row.data.is_wildcard());
    let mut found = BTreeMap::new();
    for domain in hosts::sort::set(rows.map(|row| &row.hostname)) {
        if let Some(records) = wildcard_records(view, domain) {
            let exceptions = public_challenge(domain.as_str()).into_iter().collect();
            let wildcard = Wildcard {
                records,
                exceptions,
            };
            found.insert(domain.as_str().to_owned(), wildcard);
        }
    }

    // A zone may answer such a record. Another zone below the domain is an exception by itself.
    for row in enabled() {
        let name = row.hostname.as_str();
        let mut rest = name;
        while let Some((_, domain)) = rest.split_once('.') {
            if let Some(wildcard) = found.get_mut(domain)
                && view.zones().find(name) == view.zones().find(domain)
            {
                wildcard.exceptions.insert(name.to_owned());
            }
            rest = domain;
        }
    }
    found
}

/// The name that the renewal of a certificate for `domain` reads in the public zone.
pub fn public_challenge(domain: &str) -> Option<String> {
    let challenge = format!("_acme-challenge.{domain}");
    (!is_private(domain) && Hostname::is_stored(&challenge)).then_some(challenge)
}

/// The records of `domain` with its wildcard. `None` if a zone answers the wildcard, or the domain needs other records.
fn wildcard_records(view: &View, domain: &Hostname) -> Option<Vec<String>> {
    let name = domain.as_str();
    let mut rows = view.visible().stored_at(&RecordName {
        hostname: domain.clone(),
        wildcard: true,
    });
    rows.retain(|row| row.enabled);

    let below = if let Some(cname) = cname_among(&rows) {
        flattened(view, cname)?
    } else if view.transferred_zone(name).is_none() && rows.iter().all(|row| fits(row)) {
        let rows = Vec::from_iter(rows.iter().map(|row| &***row));
        rendered(view, name, &rows, u32::MAX)
    } else {
        return None;
    };
    if below.is_empty() {
        return None;
    }
    let view = &*view.with_own_entries();
    if !matches!(view.visible().lookup(name), Lookup::Rows(_)) {
        return Some(below);
    }

    // The domain may have further types, such as MX, which then also answer for the names below it.
    let own = view.records(name);
    let wanted = types_and_data(&below);
    let mut present = types_and_data(&own);
    present.retain(|(kind, _)| {
        BROWSER_TYPES.contains(kind) || wanted.iter().any(|(other, _)| other == kind)
    });
    (present == wanted).then_some(own)
}

fn types_and_data(records: &[String]) -> BTreeSet<(&str, &str)> {
    records
        .iter()
        .filter_map(|record| record.split_once(" IN ")?.1.split_once(' '))
        .collect()
}

/// A, AAAA and HTTPS, as the records have them.
const BROWSER_TYPES: [&str; 3] = ["A", "AAAA", "TYPE65"];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;
    use crate::zone::Zones;

    fn view(rows: &str) -> View {
        let zones = Zones::new(vec!["lan".parse().unwrap()], true);
        View::new(&projection(rows), None, zones)
    }

    #[test]
    fn a_cname_gets_the_addresses_of_its_target_unless_one_zone_has_both() {
        let view = view(
            "nas.lan A 10.0.0.5; *.apps.lan A 10.0.0.5; a.lan CNAME nas.lan; b.example.com CNAME a.lan; \
             c.lan CNAME b.example.com; d.lan CNAME x.apps.lan; e.example.com CNAME example.net",
        );
        for name in ["b.example.com", "c.lan", "d.lan"] {
            assert_eq!(view.records(name), [format!("{name}. 60 IN A 10.0.0.5")]);
        }
        for name in ["a.lan", "e.example.com"] {
            assert!(view.records(name).is_empty(), "{name}");
        }
    }

    #[test]
    fn a_cname_changes_with_its_target() {
        let rows = "nas.lan A 10.0.0.5; www.example.com CNAME nas.lan";
        let after = view(&format!("{rows}; nas.lan A 10.0.0.6"));
        assert!(after.changed_since(&view(rows)).contains("www.example.com"));
    }

    #[test]
    fn a_wildcard_outside_the_zones_has_local_data_unless_its_domain_has_other_addresses() {
        let found = wildcards(&view(
            "*.apps.lan A 10.0.0.9; *.a.com A 10.0.0.9; x.a.com CNAME example.net; b.com A 10.0.0.9; b.com TXT a; \
             *.b.com CNAME b.com; c.com A 10.0.0.5; *.c.com A 10.0.0.9",
        ));
        assert_eq!(Vec::from_iter(found.keys()), ["a.com", "b.com"]);
        assert_eq!(found["a.com"].records, ["a.com. 60 IN A 10.0.0.9"]);
        assert_eq!(
            Vec::from_iter(&found["a.com"].exceptions),
            ["_acme-challenge.a.com", "x.a.com"]
        );
    }
}
