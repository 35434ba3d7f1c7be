//! What a server reports for the comparison with another one.
//!
//! The lines follow [`crate::DhcpSettings::text`].

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use dnsmasq::{AddressOption, Line, Range};
use hosts::sort;
use ipnet::Ipv4Net;

use crate::Server;

impl Server<'_> {
    /// Its settings, as text for other nodes. `written` has the addresses in its reservations file.
    pub fn report(&self, written: &[Ipv4Addr]) -> String {
        let ranges = self.settings.ranges();
        let is_in_pool =
            |address: &Ipv4Addr| ranges.iter().any(|range| range.has_in_pool(*address));
        let reserved = self
            .settings
            .reserved_addresses()
            .chain(written.iter().copied());
        let excluded = sort::set(reserved.filter(is_in_pool));

        // One lease of each other server is enough for a finding.
        let mut foreign = BTreeMap::new();
        for grant in self.leases.grants() {
            let is_free = is_in_pool(&grant.address) && !excluded.contains(&grant.address);
            let mut same_address = self.leases.grants_of(grant.address).iter();
            if is_free
                && grant.site.as_ref() == self.site
                && !same_address.any(|own| *own.node == *self.name)
            {
                foreign.entry(&*grant.node).or_insert(grant.address);
            }
        }

        let mut lines = String::new();
        for option in self.settings.compared_options() {
            lines += &format!("{OPTION}{option}\n");
        }
        for address in excluded {
            lines += &format!("{EXCLUDED}{address}\n");
        }
        for (server, address) in foreign {
            lines += &format!("{FOREIGN_LEASE}{address},{server}\n");
        }
        // A part of the lines could cause a false finding.
        if lines.len() > LINES_BYTES_MAX {
            lines.clear();
        }
        self.settings.text() + &lines
    }
}

/// Whether the report has this option of dnsmasq.
pub(crate) fn is_compared(name: &str, value: &str) -> bool {
    match name {
        "dhcp-range" | "dhcp-authoritative" | "dhcp-reply-delay" | "dhcp-optsfile"
        | "dhcp-optsdir" => true,
        "dhcp-option" | "dhcp-option-force" => AddressOption::ALL
            .iter()
            .any(|option| option.parse(value).is_some()),
        _ => false,
    }
}

/// The lines of one server, as another node reads them.
#[derive(Clone, Default, Debug)]
pub(super) struct Report<'a> {
    options: Vec<Line<'a>>,
    /// The reserved addresses in its pools.
    pub(super) excluded: Vec<Ipv4Addr>,
    /// Free addresses of its pools, each with the server that has leased it.
    pub(super) foreign_leases: Vec<(Ipv4Addr, &'a str)>,
}

impl<'a> Report<'a> {
    pub(super) fn parse(text: &'a str) -> Self {
        let mut report = Self::default();
        for line in text.lines() {
            if let Some(option) = line.strip_prefix(OPTION) {
                report.options.extend(Line::parse(option));
            } else if let Some(address) = line.strip_prefix(EXCLUDED) {
                report.excluded.extend(address.parse::<Ipv4Addr>());
            } else if let Some(lease) = line.strip_prefix(FOREIGN_LEASE)
                && let Some((address, server)) = lease.split_once(',')
                && let Ok(address) = address.parse()
            {
                report.foreign_leases.push((address, server));
            }
        }
        report
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.options.iter().any(|option| option.name == name)
    }

    fn values(&self, prefix: &'static str) -> impl Iterator<Item = &str> {
        let options = self
            .options
            .iter()
            .filter(move |option| option.name.starts_with(prefix));
        options.map(|option| &*option.value)
    }

    /// The first and last address of each pool.
    pub(super) fn pools(&self, network: Ipv4Net) -> Vec<(Ipv4Addr, Ipv4Addr)> {
        let ranges = self.values("dhcp-range").filter_map(Range::parse);
        ranges
            .filter(|range| network.contains(&range.start))
            .filter_map(|range| Some((range.start, range.end?)))
            .collect()
    }

    /// `None` if the delay depends on a tag.
    pub(super) fn delay_seconds(&self) -> Option<u32> {
        let mut seconds = 0;
        for value in self.values("dhcp-reply-delay") {
            seconds = value.parse().ok()?;
        }
        Some(seconds)
    }

    /// What an ordinary device gets; 0.0.0.0 is the server itself. `None` if a file or an unknown tag may decide it.
    pub(super) fn addresses(
        &self,
        option: AddressOption,
        network: Ipv4Net,
    ) -> Option<Vec<Ipv4Addr>> {
        if !self.has("dhcp-range") || self.has("dhcp-optsfile") || self.has("dhcp-optsdir") {
            return None;
        }
        let mut lines = Vec::from_iter(
            self.values("dhcp-option")
                .filter_map(|value| option.parse(value)),
        );
        if lines.is_empty() {
            return Some(vec![Ipv4Addr::UNSPECIFIED]);
        }

        let mut range_words = Vec::new();
        for value in self.values("dhcp-range") {
            if Range::parse(value).is_some_and(|range| network.contains(&range.start)) {
                range_words.extend(
                    value
                        .split(',')
                        .map(|word| word.trim().trim_start_matches("set:")),
                );
            }
        }
        lines.retain(|(tags, _)| tags.iter().all(|tag| range_words.contains(tag)));
        // A line with a tag wins over one without, and otherwise the last one.
        let (_, addresses) = lines.into_iter().max_by_key(|(tags, _)| !tags.is_empty())?;
        Some(addresses)
    }
}

const OPTION: &str = "compared=";
const EXCLUDED: &str = "excluded=";
const FOREIGN_LEASE: &str = "foreign-lease=";

/// Each poll of a node carries the lines.
const LINES_BYTES_MAX: usize = 16 * 1024;
