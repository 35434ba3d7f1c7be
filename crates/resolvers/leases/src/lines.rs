//! The lines of the second file, with which a resolver answers a device as its DHCP server does.
//!
//! The usual line is `ADDRESS phone.lan phone.attic.lan phone`; its first name is the answer for PTR. A dnsmasq that serves
//! DHCP also reads hosts files for its leases, which causes two exceptions:
//!
//! - It gives a first name in its own domain to the next device that gets the address. So for an address in its pool, the
//!   name below the node is first.
//! - It takes the address of a short name for a reservation with that name. So that short name is left out.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::Ipv4Addr;
use std::sync::Arc;

use hosts::{Address, Hostname, RecordName};

use crate::file::Source;
use crate::names::Input;
use crate::notes::Row;

/// The IPv6 addresses that DHCP servers answer for their devices, by the node, the name and the address of the IPv4 lease.
pub type Ipv6Addresses = BTreeMap<(Arc<str>, Hostname, Ipv4Addr), Vec<Address>>;

/// A line of the second file. Its order does not depend on ranks, which change with renewals.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Line {
    address: Address,
    /// Whether the lease has lost its name.
    is_unused: bool,
    names: Vec<Hostname>,
}

impl fmt::Display for Line {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}", self.address)?;
        for name in &self.names {
            write!(out, " {name}")?;
        }
        writeln!(out)
    }
}

/// The names that a resolver cannot know.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) struct Lines {
    pub(crate) all: BTreeSet<Line>,
    /// The IPv6 addresses in the lines, by the full name of the device, and by its followed aliases.
    pub(crate) ipv6: BTreeMap<String, Vec<Address>>,
    /// The name of each of these addresses.
    pub(crate) ipv6_names: BTreeMap<Address, Hostname>,
    /// The names of devices to which hosts give a further address.
    pub(crate) with_other_address: BTreeSet<Hostname>,
}

impl Lines {
    pub(crate) fn new(input: &Input<'_>, rows: &[Row]) -> Self {
        let mut by_label = BTreeMap::<&str, Vec<&Row>>::new();
        for row in rows.iter().filter(|row| row.is_named_device()) {
            by_label
                .entry(label(row.name.as_str()))
                .or_default()
                .push(row);
        }

        let mut lines = Self::default();
        for row in rows {
            let namesakes = by_label.get(label(row.name.as_str()));
            match namesakes {
                Some(namesakes) if row.is_named_device() => lines.add_device(input, row, namesakes),
                _ => lines.add_below_node(row),
            }
        }
        lines
    }

    /// Adds a container, or a lease that has lost its name.
    fn add_below_node(&mut self, row: &Row) {
        let Some(node_name) = &row.node_name else {
            return;
        };
        let mut names = vec![node_name.clone()];
        if row.is_used() {
            names.push(row.name.clone());
        }
        self.add(row, Address::new(row.address.into()), names);
    }

    /// `namesakes` are the devices with the same first label, `row` among them.
    fn add_device(&mut self, input: &Input<'_>, row: &Row, namesakes: &[&Row]) {
        let leased = Address::new(row.address.into());
        let others = other_addresses(input, &row.name, leased);
        if !others.is_empty() {
            self.with_other_address.insert(row.name.clone());
            // A line would keep an address that failover or a site has withdrawn.
            let mut with_policy = input.records.policy_hosts();
            if others.iter().any(|other| other.ip().is_ipv4())
                || with_policy.any(|host| host.hostname == row.name)
            {
                return;
            }
        }
        let is_answered = namesakes
            .iter()
            .any(|other| other.name == row.name && input.is_answered_by_resolver(other));
        if is_answered {
            return;
        }
        let short = short_name(input, row, namesakes);
        let short_for = |address| {
            let is_accepted = input
                .resolver
                .accepts_short_name(&row.name, row.address, address);
            if is_accepted { short.clone() } else { None }
        };

        if let Some(node_name) = &row.node_name {
            let mut names = vec![row.name.clone(), node_name.clone()];
            if input.resolver.has_in_pool(row.address) {
                names.reverse();
            }
            names.extend(short_for(leased));
            self.add(row, leased, names);
        } else if input.resolver.has_static_lease(&row.name) {
            // The resolver has neither the lease nor its host.
            let mut names = vec![row.name.clone()];
            names.extend(short_for(leased));
            self.add(row, leased, names);
        } else if let Some(short) = short_for(leased)
            && stored_addresses(input, &short).is_empty()
            && input.records.reverse(leased) == Some(&row.name)
        {
            // The lease is kept as a host, which lacks only the short name.
            self.add(row, leased, vec![row.name.clone(), short]);
        }

        // The DHCP server is the source of these addresses, so they would never end there.
        if row.node != *input.own.node()
            && others.is_empty()
            && let Some(addresses) =
                input
                    .ipv6
                    .get(&(Arc::clone(&row.node), row.name.clone(), row.address))
        {
            let aliases = followed_aliases(input, row);
            for &address in addresses {
                let mut names = vec![row.name.clone()];
                // A short name with only IPv6 addresses would hide the missing IPv4 address.
                names.extend(short_for(leased).and(short_for(address)));
                let accepted = aliases
                    .iter()
                    .filter(|alias| accepts_alias(input, row, alias, address));
                names.extend(accepted.cloned());
                self.add(row, address, names);
                self.ipv6_names
                    .entry(address)
                    .or_insert_with(|| row.name.clone());
                for name in aliases.iter().chain([&row.name]) {
                    // A kept device can have leases at two servers.
                    let of_name = self.ipv6.entry(name.as_str().to_owned()).or_default();
                    if !of_name.contains(&address) {
                        of_name.push(address);
                    }
                }
            }
        }
    }

    fn add(&mut self, row: &Row, address: Address, names: Vec<Hostname>) {
        self.all.insert(Line {
            address,
            is_unused: !row.is_used(),
            names,
        });
    }
}

impl Input<'_> {
    /// Whether the resolver has given this lease, and answers its name.
    pub(crate) fn is_answered_by_resolver(&self, row: &Row) -> bool {
        let is_current = row.node == *self.own.node() && !row.remembered;
        let is_of_resolver = matches!(
            row.source,
            Source::Dnsmasq | Source::PiHole | Source::AdGuard
        );
        is_current && is_of_resolver && self.resolver.names_lease(row.address)
    }
}

/// The first label of a device's name, unless anything else in the cluster is called so.
fn short_name(input: &Input<'_>, row: &Row, namesakes: &[&Row]) -> Option<Hostname> {
    let text = label(row.name.as_str());
    let is_shared = namesakes.iter().any(|other| other.address != row.address);
    let is_of_machine = input
        .members
        .values()
        .any(|member| label(member).eq_ignore_ascii_case(text));
    // A container has an /etc/hosts of its own with such names, which no node reads.
    let is_of_system = text.starts_with("ip6-");
    if is_shared || is_of_machine || is_of_system {
        return None;
    }
    let short = Hostname::parse(text).ok()?;
    let leased = Some(Address::new(row.address.into()));
    let is_free = stored_addresses(input, &short)
        .iter()
        .all(|address| *address == leased);
    is_free.then_some(short)
}

/// The further names of the followed host of a device, unless they have other addresses. Its resolver has them as CNAMEs,
/// which also lead to the IPv6 addresses of the device.
fn followed_aliases(input: &Input<'_>, row: &Row) -> BTreeSet<Hostname> {
    let leased = Address::new(row.address.into());
    let mut own_names = vec![row.name.clone()];
    own_names.extend(Hostname::parse(label(row.name.as_str())).ok());

    let mut aliases = BTreeSet::new();
    for name in &own_names {
        for host in input.records.stored_at(&RecordName::from(name.clone())) {
            if host.enabled && host.followed_from().is_some() && host.address() == Some(leased) {
                aliases.extend(host.names().cloned());
            }
        }
    }
    aliases.retain(|alias| {
        !own_names.contains(alias) && other_addresses(input, alias, leased).is_empty()
    });
    aliases
}

/// Whether a line can give `address` to an alias of a device. One without a dot is a short name for the resolver.
fn accepts_alias(input: &Input<'_>, row: &Row, alias: &Hostname, address: Address) -> bool {
    if alias.as_str().contains('.') {
        return true;
    }
    let (_, domain) = row.name.as_str().split_once('.').unwrap_or_default();
    Hostname::stored(&format!("{}.{domain}", alias.as_str())).is_ok_and(|full| {
        input
            .resolver
            .accepts_short_name(&full, row.address, address)
    })
}

fn other_addresses(input: &Input<'_>, name: &Hostname, leased: Address) -> Vec<Address> {
    let stored = stored_addresses(input, name).into_iter().flatten();
    stored
        .chain(input.resolver.completed(name))
        .filter(|address| *address != leased)
        .collect()
}

/// The address of each enabled row with this name; `None` for a DNS record.
fn stored_addresses(input: &Input<'_>, name: &Hostname) -> Vec<Option<Address>> {
    let name = RecordName::from(name.clone());
    let rows = input.records.stored_at(&name);
    rows.iter()
        .filter(|row| row.enabled)
        .map(|row| row.address())
        .collect()
}

pub(crate) fn label(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}
