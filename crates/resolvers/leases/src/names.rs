//! The rules for names. Nodes of one site with equal lists and records get the same result.
//!
//! Records win over containers, containers over leases, and among these the highest rank.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use hosts::{Address, Hostname, Network, Projection, RecordName, RecordType, Timestamp};

use crate::file::Source;
use crate::grant::Grant;
use crate::lines::{Ipv6Addresses, Lines, label};
use crate::list::{Entry, List};
use crate::notes::{Row, Unused};
use crate::resolver::LocalResolver;
use crate::table::ROUTER_IDS;
use crate::time::{Millis, Now};
use crate::warnings::{Omissions, warnings};

/// The leases of all nodes, and the names that they give on this node.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Names {
    rows: Vec<Row>,
    /// Sorted by address.
    grants: Vec<Grant>,
    /// Sorted by address.
    nameless: Vec<Grant>,
    /// Sorted by name.
    addresses: Vec<(Hostname, Ipv4Addr)>,
    names: BTreeMap<Ipv4Addr, Hostname>,
    samples: BTreeMap<Ipv4Addr, Hostname>,
    lines: Lines,
    warnings: Vec<String>,
    counts: Counts,
    sources: Vec<Source>,
}

/// Numbers of leases, with the names of containers.
#[derive(Copy, Clone, Default, PartialEq, Eq, Debug)]
pub struct Counts {
    /// The rows of this node.
    pub own: usize,
    /// The used rows of all nodes.
    pub used: usize,
    /// The other rows, and the names of this node that are in no list.
    pub skipped: usize,
}

/// What the rules need besides the lists.
pub(crate) struct Input<'a> {
    pub(crate) own: &'a List,
    pub(crate) networks: &'a [Network],
    pub(crate) members: &'a BTreeMap<u64, String>,
    pub(crate) node_addresses: &'a BTreeMap<u64, Ipv4Addr>,
    pub(crate) omissions: &'a Omissions,
    pub(crate) records: &'a Projection,
    pub(crate) resolver: &'a dyn LocalResolver,
    pub(crate) ipv6: &'a Ipv6Addresses,
    pub(crate) now: Now,
}

impl Names {
    pub(crate) fn new<'a>(
        input: &'a Input<'a>,
        mut entries: Vec<(&'a List, &'a Entry)>,
        sources: Vec<Source>,
    ) -> Self {
        let grants = entries
            .iter()
            .filter_map(|(of, it)| grant(of, it, input.now));
        let mut grants = Vec::from_iter(grants);
        hosts::sort::by(&mut grants, |a, b| {
            (a.address, &a.node).cmp(&(b.address, &b.node))
        });
        let nameless = nameless(input, &entries);
        entries.retain(|(_, it)| !it.is_nameless());
        entries
            .sort_by_key(|&(of, it)| (!it.is_container(), Reverse(it.rank), of.node(), it.address));
        let mut rules = Rules {
            input,
            owners: BTreeMap::new(),
        };
        let mut rows: Vec<Row> = entries.iter().map(|&(of, it)| rules.row(of, it)).collect();
        // Of several leases with one address, the first gives the answer for PTR.
        rows.sort_by_key(|row| !row.is_used());
        let mut names = BTreeMap::new();
        let mut samples = BTreeMap::new();
        for row in &rows {
            let Some(node_name) = &row.node_name else {
                continue;
            };
            let name = if row.is_named_device() {
                &row.name
            } else {
                node_name
            };
            let sample = if input.is_answered_by_resolver(row) {
                name
            } else {
                node_name
            };
            names.entry(row.address).or_insert_with(|| name.clone());
            samples.entry(row.address).or_insert_with(|| sample.clone());
        }
        rows.sort_by(|a, b| {
            (&a.name, !a.is_used(), a.address).cmp(&(&b.name, !b.is_used(), b.address))
        });
        let used = rows.iter().filter(|row| row.is_used()).count();
        Self {
            addresses: rules
                .owners
                .into_iter()
                .map(|(name, (_, it))| (name, it.address))
                .collect(),
            names,
            samples,
            lines: Lines::new(input, &rows),
            warnings: warnings(input, &rows),
            counts: Counts {
                own: rows
                    .iter()
                    .filter(|row| row.node == *input.own.node())
                    .count(),
                used,
                skipped: rows.len() - used + input.omissions.names(),
            },
            sources,
            grants,
            nameless,
            rows,
        }
    }

    /// The leases of all nodes by name, a used one before the others of its name.
    pub fn rows(&self) -> &[Row] {
        &self.rows
    }

    /// The leases of all nodes that have a MAC, also those without a name.
    pub fn grants(&self) -> &[Grant] {
        &self.grants
    }

    /// Those of one address.
    pub fn grants_of(&self, address: Ipv4Addr) -> &[Grant] {
        let first = self.grants.partition_point(|it| it.address < address);
        let after = self.grants.partition_point(|it| it.address <= address);
        self.grants.get(first..after).unwrap_or_default()
    }

    /// The devices at this site that have sent no valid name, and whose address no host has. Sorted by address.
    pub fn nameless(&self) -> &[Grant] {
        &self.nameless
    }

    /// The second file: the names that this node's resolver cannot know. Equal names give equal bytes.
    pub fn file(&self) -> String {
        let mut text = String::from(SECOND_FILE_HEADER);
        text.extend(self.lines.all.iter().map(ToString::to_string));
        text
    }

    /// The address of a name in lower case and without a last dot.
    pub fn address(&self, name: &str) -> Option<Ipv4Addr> {
        let place = self
            .addresses
            .binary_search_by(|(it, _)| it.as_str().cmp(name));
        Some(self.addresses.get(place.ok()?)?.1)
    }

    /// The name of an address, for PTR.
    pub fn name(&self, address: Ipv4Addr) -> Option<&Hostname> {
        self.names.get(&address)
    }

    /// The name that shows whether the lease of an address reaches the resolver: the plain name for the resolver's own lease,
    /// and otherwise the name below the node, which no upstream server has.
    pub fn sample_name(&self, address: Ipv4Addr) -> Option<&Hostname> {
        self.samples.get(&address)
    }

    /// The IPv6 addresses that the DHCP server of another node or of a router answers for a name.
    pub fn ipv6_addresses(&self, name: &str) -> &[Address] {
        self.lines.ipv6.get(name).map_or(&[], Vec::as_slice)
    }

    /// The names that have [`Self::ipv6_addresses`].
    pub fn with_ipv6(&self) -> impl Iterator<Item = &str> {
        self.lines.ipv6.keys().map(String::as_str)
    }

    /// As [`Self::name`], also for the addresses of [`Self::ipv6_addresses`].
    pub fn reverse(&self, address: Address) -> Option<&Hostname> {
        match address.ip() {
            IpAddr::V4(ip) => self.name(ip),
            IpAddr::V6(_) => self.lines.ipv6_names.get(&address),
        }
    }

    /// Whether hosts give the name of a device a further address, which its DHCP server then answers, too.
    pub fn has_other_address(&self, name: &Hostname) -> bool {
        self.lines.with_other_address.contains(name)
    }

    /// Whether `name` is the short name of a device with this address.
    pub fn is_short_name_of(&self, name: &Hostname, address: Address) -> bool {
        self.rows.iter().any(|row| {
            row.is_named_device()
                && label(row.name.as_str()) == name.as_str()
                && (address.ip() == row.address
                    || self.ipv6_addresses(row.name.as_str()).contains(&address))
        })
    }

    /// What the operator should know about this node's leases.
    pub fn warnings(&self) -> &[String] {
        &self.warnings
    }

    /// The numbers for the status and the metrics.
    pub const fn counts(&self) -> Counts {
        self.counts
    }

    /// The kinds of this node's lease files that are not empty, and its containers.
    pub fn sources(&self) -> &[Source] {
        &self.sources
    }
}

/// Gives names to entries, the strongest first.
struct Rules<'a> {
    input: &'a Input<'a>,
    owners: BTreeMap<Hostname, (&'a List, &'a Entry)>,
}

impl<'a> Rules<'a> {
    fn row(&mut self, list: &'a List, entry: &'a Entry) -> Row {
        let mut row = Row {
            name: entry.name.clone(),
            node_name: None,
            address: entry.address,
            node: list.node().clone(),
            on_openwrt: list.on_openwrt,
            source: entry.source,
            mac: entry.mac,
            ends: entry.ends.map(|ends| whole_second(self.input.now, ends)),
            remembered: entry.remembered,
            unused: None,
        };
        row.unused = self.give_names(&mut row, list, entry).err();
        row
    }

    fn give_names(
        &mut self,
        row: &mut Row,
        list: &'a List,
        entry: &'a Entry,
    ) -> Result<(), Unused> {
        self.check_name(list, entry)?;
        if !entry.is_container() {
            row.name = joined(&[entry.name.as_str(), list.domain.as_str()])?;
        }
        if list.site != self.input.own.site {
            return Err(Unused::OtherSite);
        }
        if entry.outside {
            return Err(Unused::Outside);
        }
        let lost = self.holder(&row.name, entry);
        if let Some(why) = lost
            .clone()
            .filter(|why| matches!(why, Unused::Kept { .. }) || entry.is_container())
        {
            return Err(why);
        }
        let node = self.node_label(list.node());
        let below_node = |label: &str| joined(&[label, &node, list.domain.as_str()]);
        let mut first = below_node(if entry.is_container() {
            "containers"
        } else {
            entry.name.as_str()
        })?;
        let is_own = self
            .owners
            .get(&first)
            .is_some_and(|(_, it)| it.address == entry.address);
        if !is_own && self.holder(&first, entry).is_some() {
            if let Some(why) = lost {
                return Err(why);
            }
            first = below_node(&format!("ip-{}", entry.address).replace('.', "-"))?;
        }
        self.owners.entry(first.clone()).or_insert((list, entry));
        row.node_name = Some(first);
        if let Some(why) = lost {
            return Err(why);
        }
        self.owners.insert(row.name.clone(), (list, entry));
        Ok(())
    }

    fn check_name(&self, list: &List, entry: &Entry) -> Result<(), Unused> {
        let name = entry.name.as_str();
        let (label, domain) = name.split_once('.').unwrap_or((name, list.domain.as_str()));
        let is_node = |member: &String| {
            let node = member.split('.').next().unwrap_or_default();
            let is_beside_leases = domain == list.domain.as_str();
            name.eq_ignore_ascii_case(member)
                || (is_beside_leases && label.eq_ignore_ascii_case(node))
        };
        if is_forbidden(label) {
            return Err(Unused::Forbidden);
        }
        for (id, member) in self.input.members {
            if !is_node(member) {
                continue;
            }
            // The lease of the node's own machine may have its name.
            if entry.is_container() || self.input.node_addresses.get(id) != Some(&entry.address) {
                return Err(Unused::Node);
            }
        }
        Ok(())
    }

    /// Who has a name already. A wildcard does not, and neither does a record such as TXT.
    fn holder(&self, name: &Hostname, lease: &Entry) -> Option<Unused> {
        let address = lease.address;
        let exact = RecordName {
            hostname: name.clone(),
            wildcard: false,
        };
        let mut records = self.input.records.stored_at(&exact);
        records.retain(|it| {
            it.enabled && (it.address().is_some() || it.data.kind() == RecordType::CNAME)
        });
        let mut held: Vec<_> = records.iter().map(|it| it.address()).collect();
        held.extend(self.input.resolver.completed(name).into_iter().map(Some));
        if held.iter().flatten().any(|it| it.ip() == address) {
            let mut reserved = records.iter().filter_map(|it| it.reservation());
            let is_reserved = reserved.any(|(mac, ip)| lease.mac == Some(mac) && ip == address);
            return Some(Unused::Kept { is_reserved });
        }
        if let Some(&address) = held.first() {
            return Some(Unused::Record { address });
        }
        let (list, entry) = self.owners.get(name)?;
        let node = list.node().clone();
        Some(if entry.is_container() {
            Unused::Container { node }
        } else {
            Unused::Newer {
                node,
                address: entry.address,
            }
        })
    }

    /// The name of a node as one DNS label.
    fn node_label(&self, node: &str) -> String {
        let label = node.to_ascii_lowercase();
        if !label.contains('.') && Hostname::is_stored(&label) {
            return label;
        }
        let member = self.input.members.iter().find(|(_, name)| *name == node);
        match member.map_or(0, |(id, _)| *id) {
            // Usually an address.
            ROUTER_IDS.. => {
                let parts = label.split(|c: char| !c.is_ascii_alphanumeric());
                let parts = parts.filter(|part| !part.is_empty());
                parts.fold("router".to_owned(), |all, part| all + "-" + part)
            }
            id => format!("node-{id}"),
        }
    }
}

fn nameless(input: &Input<'_>, entries: &[(&List, &Entry)]) -> Vec<Grant> {
    let mut devices = Vec::new();
    for (list, entry) in entries {
        let is_local = list.site == input.own.site && !entry.outside;
        let address = Address::new(entry.address.into());
        if entry.is_nameless() && is_local && input.records.reverse(address).is_none() {
            devices.extend(grant(list, entry, input.now));
        }
    }
    hosts::sort::by_key(&mut devices, |device| device.address);
    devices
}

fn grant(list: &List, entry: &Entry, now: Now) -> Option<Grant> {
    Some(Grant {
        address: entry.address,
        mac: entry.mac?,
        node: list.node().clone(),
        site: list.site.clone(),
        ends: entry.ends.map(|ends| whole_second(now, ends)),
        label: (!entry.is_nameless()).then(|| entry.name.clone()),
        source: entry.source,
        on_openwrt: list.on_openwrt,
        remembered: entry.remembered,
    })
}

/// The nearest second of the wall clock. The two clocks are not read at once, which must not change a row.
fn whole_second(now: Now, instant: Millis) -> Timestamp {
    Timestamp::from_millis((now.wall_at(instant).as_millis() + 500) / 1000 * 1000)
}

fn joined(parts: &[&str]) -> Result<Hostname, Unused> {
    Hostname::stored(&parts.join(".")).map_err(|_| Unused::TooLong)
}

/// Whether no device may have this label: it means each machine itself, or programs find a proxy, a tunnel or the settings
/// for mail by it.
pub fn is_forbidden(label: &str) -> bool {
    let services = ["wpad", "isatap", "autoconfig", "autodiscover"];
    hosts::is_localhost(label) || services.iter().any(|name| label.eq_ignore_ascii_case(name))
}

/// The first line of the second file.
pub const SECOND_FILE_HEADER: &str =
    "# Names of DHCP devices and containers. router-hosts replaces this file.\n";
