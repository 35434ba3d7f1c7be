//! Warnings about the leases of this node. There is one for each cause, with an example, and up to three for networks.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use hosts::{Address, Network, counted, sort};

use crate::containers::NAMES_MAX;
use crate::file::Source;
use crate::list::LEASES_MAX;
use crate::names::Input;
use crate::notes::{Row, Unused};
use crate::route::network;

/// What this node has read, and has not put into its list.
#[derive(Clone, Default, Debug)]
pub(crate) struct Omissions {
    pub(crate) invalid_names: LeftOut,
    pub(crate) containers: LeftOut,
    pub(crate) beyond_limit: usize,
    pub(crate) odd_lines: usize,
}

impl Omissions {
    pub(crate) const fn names(&self) -> usize {
        self.invalid_names.count + self.containers.count + self.beyond_limit
    }
}

/// A number of names, and the first of them as printable ASCII.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct LeftOut {
    count: usize,
    example: String,
}

impl LeftOut {
    pub(crate) fn add(&mut self, name: &str) {
        if self.count == 0 {
            self.example = name
                .chars()
                .take(40)
                .flat_map(char::escape_default)
                .collect();
        }
        self.count += 1;
    }

    pub(crate) fn merge(&mut self, other: &Self) {
        if self.count == 0 {
            self.example.clone_from(&other.example);
        }
        self.count += other.count;
    }
}

/// Each is one line with the next step. Names that are not valid are escaped.
pub(crate) fn warnings(input: &Input<'_>, rows: &[Row]) -> Vec<String> {
    let leases = rows.iter().filter(|row| row.source != Source::Container);
    let (own, others): (Vec<&Row>, Vec<&Row>) =
        leases.partition(|row| row.node == *input.own.node());
    let (outside, own): (Vec<&Row>, Vec<&Row>) = own
        .into_iter()
        .partition(|row| row.unused == Some(Unused::Outside));
    let mut texts = outside_networks(&outside, input.networks);
    // The report of the reservations has the leases of their addresses.
    let reserved = input.records.reservations(input.own.site.as_ref());
    let reserved = sort::set(reserved.map(|(_, address, _)| address));
    let own = Vec::from_iter(own.into_iter().filter(|it| !reserved.contains(&it.address)));
    texts.extend(overlap(&own, &others));
    texts.extend(missing_reservation(&own, input));
    texts.extend(omitted(input.omissions));
    texts
}

fn outside_networks(rows: &[&Row], networks: &[Network]) -> Vec<String> {
    let mut counts = BTreeMap::new();
    for row in rows {
        *counts.entry(row.address.to_bits() & !0xff).or_insert(0) += 1;
    }
    let mut counts: Vec<(u32, usize)> = counts.into_iter().collect();
    sort::by_key(&mut counts, |(_, count)| Reverse(*count));
    let present: String = networks.iter().map(|it| format!("\"{it}\", ")).collect();
    let text = |(first, count): (u32, usize)| {
        let (leases, missing) = (
            counted(count, "lease"),
            network(Ipv4Addr::from_bits(first).into(), 24),
        );
        format!(
            "{leases} left out: {missing} is not in `networks`; unless it is a guest network, write \
             networks = [{present}\"{missing}\"] in [leases]"
        )
    };
    counts.into_iter().take(3).map(text).collect()
}

/// Addresses that this node's server and another one have given to different devices.
fn overlap(own: &[&Row], others: &[&Row]) -> Option<String> {
    let own = sort::map(own.iter().map(|row| (row.address, *row)));
    let mut pairs = others.iter().filter_map(|other| {
        let row = own.get(&other.address)?;
        let is_here = !matches!(other.unused, Some(Unused::OtherSite | Unused::Outside));
        (is_here && row.mac != other.mac).then_some((row, other))
    });
    let (row, other) = pairs.next()?;
    Some(format!(
        "the ranges of two DHCP servers overlap: {} is leased to {} on {} and to {} on {}{}; give each server a range of \
         its own",
        row.address,
        row.name,
        row.node,
        other.name,
        other.node,
        more(pairs.count())
    ))
}

/// Addresses of hosts that are leased to a device with another name.
fn missing_reservation(own: &[&Row], input: &Input<'_>) -> Option<String> {
    let mut pairs = own.iter().filter_map(|row| {
        let address = Address::new(row.address.into());
        let mut hosts = input.records.enabled_names_at(address).peekable();
        let host = *hosts.peek()?;
        let label = row.name.as_str().split('.').next();
        let is_same_device = hosts.any(|name| name.as_str().split('.').next() == label);
        (!is_same_device).then_some((row, host))
    });
    let (row, host) = pairs.next()?;
    Some(format!(
        "{} is the address of the host {host}, and is leased to {}{}; if these are two devices, give {host} its MAC with \
         `host update --mac`",
        row.address,
        row.name,
        more(pairs.count())
    ))
}

fn omitted(omissions: &Omissions) -> impl Iterator<Item = String> {
    let Omissions {
        invalid_names,
        containers,
        beyond_limit,
        odd_lines,
    } = omissions;
    let (name, label) = (&invalid_names.example, &containers.example);
    let causes = [
        (
            *beyond_limit,
            "lease",
            format!("a node uses only its newest {LEASES_MAX}; shorten the lease time"),
        ),
        (
            invalid_names.count,
            "lease",
            format!("a name such as \"{name}\" is no host name; rename the device"),
        ),
        (
            *odd_lines,
            "line",
            "not in the format of the lease file".to_owned(),
        ),
        (
            containers.count,
            "container name",
            format!(
                "a name such as \"{label}\" is not in `domains` of [leases.containers], is invalid, or is beyond the \
                 first {NAMES_MAX}"
            ),
        ),
    ];
    let causes = causes.into_iter().filter(|(count, ..)| *count > 0);
    causes.map(|(count, noun, why)| format!("{} left out: {why}", counted(count, noun)))
}

fn more(count: usize) -> String {
    match count {
        0 => String::new(),
        _ => format!(" (and {})", counted(count, "more such lease")),
    }
}
