//! Finds the names that cannot reach a resolver. Only the node's own settings count, so no entry of the resolver can hide
//! that a name has no way.

use crate::compare::{Cause, is_blocked, rewrites};
use crate::local_data;
use crate::local_domain::{domain_of, is_private};
use crate::samples::{Hosts, Paths, Records};
use crate::zone::{View, Zone, Zones, is_within};
use dnsmasq::Settings;
use hosts::{Host, Hostname, RecordName, RecordType};
use std::collections::BTreeMap;

/// The ways from a node to one resolver.
#[derive(Copy, Clone, Debug)]
pub struct Ways<'a> {
    pub paths: Paths,
    /// The zones of the DNS port, or the domains of a router.
    pub zones: &'a Zones,
    /// The settings of a dnsmasq, which may forward only some of the zones.
    pub settings: Option<&'a Settings>,
}

/// The most names without a way that a node reports for one resolver.
const UNREACHED_MAX: usize = 8;

impl Ways<'_> {
    /// Why `row` cannot reach the resolver under this name.
    pub fn obstacle(&self, view: &View, name: &Hostname, row: &Host) -> Option<Cause> {
        if !self.needs_port(view, name, row) {
            return None;
        }
        // Only a query can show whether the user has added an upstream rule.
        if self.paths.hosts == Hosts::Rewrites {
            return Some(rewrites::limit(view.visible(), name));
        }
        let is_alias = row.data.kind() == RecordType::CNAME && !row.data.is_wildcard();
        if self.paths.records == Records::None {
            return Some(Cause::NoPort);
        }
        if is_alias && self.zones.exactly(name.as_str()).is_some() {
            return Some(Cause::AliasAtTop);
        }
        (self.paths.records != Records::ByName && !self.gets_zone_of(name)).then_some(Cause::NoZone)
    }

    /// Whether the resolver can get `row` only from the DNS port.
    fn needs_port(&self, view: &View, name: &Hostname, row: &Host) -> bool {
        match self.paths.hosts {
            Hosts::File => row.is_record() && self.paths.records != Records::Copied,
            Hosts::LocalData => {
                !local_data::can_hold(self.zones, name, row) && !local_data::is_derived(view, row)
            }
            Hosts::Zones => true,
            Hosts::Rewrites => !rewrites::is_rewrite(row),
        }
    }

    /// Whether the resolver gets the reverse name that the nodes derive from a host.
    pub fn gets_reverse(&self, name: &Hostname) -> bool {
        match self.paths.hosts {
            Hosts::File | Hosts::LocalData => true,
            Hosts::Zones => self.gets_zone_of(name),
            Hosts::Rewrites => false,
        }
    }

    fn gets_zone_of(&self, name: &Hostname) -> bool {
        let is_forwarded = |settings: &Settings| {
            let mut rules = settings.rules().into_iter();
            rules.any(|rule| rule.server.is_some() && is_within(name.as_str(), &rule.domain))
        };
        let forwarder = self
            .settings
            .filter(|_| self.paths.records == Records::ByZone);
        self.zones.find(name.as_str()).is_some() && forwarder.is_none_or(is_forwarded)
    }

    /// One name without a way for each of the first domains. Reads all names.
    pub fn unreached(&self, view: &View) -> Vec<RecordName> {
        let mut by_domain = BTreeMap::new();
        for (name, row) in view.visible().zone_rows("") {
            // Devices complete an alias without a dot with their search domain, and a block list is no home for names.
            let is_short_alias = *name != row.hostname && !name.as_str().contains('.');
            let is_asked =
                !is_short_alias && !is_blocked(&row.data) && row.data.kind() != RecordType::DHCID;
            if !is_asked || self.obstacle(view, name, row).is_none() {
                continue;
            }
            let name = RecordName {
                hostname: name.clone(),
                wildcard: row.data.is_wildcard(),
            };
            by_domain.entry(zone_for(&name)).or_insert(name);
            if by_domain.len() == UNREACHED_MAX {
                break;
            }
        }
        by_domain.into_values().collect()
    }
}

/// The zone that gives `name` a way and hides the fewest other names; `None` for a name without a domain.
pub fn zone_for(name: &RecordName) -> Option<Hostname> {
    match name.wildcard {
        true => Some(name.hostname.clone()),
        false => domain_of(&name.hostname),
    }
}

/// As [`zone_for`], unless that zone could hide public names.
pub fn private_zone_for(name: &RecordName) -> Option<Zone> {
    let zone = zone_for(name)?;
    is_private(zone.as_str()).then(|| zone.into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answer::tests::projection;

    const ROWS: &str = "nas.lan A 10.0.0.5; a.example.com A 10.0.0.6; b.example.com A 10.0.0.7; ads.example.net A 0.0.0.0; \
        *.apps.lan A 10.0.0.9; *.home.example.org A 10.0.0.9; example.org TXT x; www.example.net CNAME nas.lan";

    #[test]
    fn each_kind_of_resolver_lacks_a_way_for_other_names() {
        let zones = Zones::new(vec!["lan".parse().unwrap()], true);
        let view = View::new(&projection(ROWS), None, zones.clone());
        for (hosts, records, expected) in [
            (Hosts::File, Records::ByName, ""),
            (
                Hosts::File,
                Records::None,
                "*.apps.lan www.example.net example.org *.home.example.org",
            ),
            (Hosts::LocalData, Records::Transferred, ""),
            (
                Hosts::Zones,
                Records::Transferred,
                "a.example.com www.example.net example.org *.home.example.org",
            ),
        ] {
            let paths = Paths {
                hosts,
                records,
                has_second_file: false,
            };
            let ways = Ways {
                paths,
                zones: &zones,
                settings: None,
            };
            let names = Vec::from_iter(ways.unreached(&view).iter().map(ToString::to_string));
            assert_eq!(names.join(" "), expected, "{paths:?}");
        }
    }
}
