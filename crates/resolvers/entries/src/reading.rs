//! Gives the items of all files to an importer at once, and decides which entries the result replaces.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use ::dnsmasq::{Settings, Switch};
use hosts::{Address, HostFields, Hostname, Mac, RecordType, sort};
use hosts_formats::{ParseFault, Row, hosts_file};

use super::holding::NEEDS_ZONE;
use super::item::{EntryKind, Form, Item, Items};
use super::{Cluster, Unreadable};
use crate::readers::dnsmasq::domains::Domains;
use crate::readers::dnsmasq::{self, Setting};
use crate::readers::records::{Records, completed};
use crate::readers::{Existing, LeftOut, Needed, Take, WhyLeftOut, unbound};

/// What the items say. All numbers and lines are those of [`Items::numbered`].
#[derive(Default)]
pub(super) struct Reading {
    pub(super) hosts: Vec<Row>,
    pub(super) records: Vec<(u32, HostFields)>,
    /// The names of the records that repeat a wildcard below a host.
    pub(super) repeated_wildcards: BTreeSet<String>,
    /// The entries that these rows replace.
    pub(super) whole: BTreeSet<u32>,
    /// The entries that stay, each with the reason.
    pub(super) kept: BTreeMap<u32, String>,
    /// Whether the settings are those of a DHCP server.
    pub(super) serves_dhcp: bool,
    /// The entries whose rows would change answers, such as a static lease that dnsmasq may never give.
    withheld: BTreeSet<u32>,
}

impl Reading {
    pub(super) fn of(items: &Items<'_>, cluster: Cluster<'_>) -> Result<Self, Unreadable> {
        Self::without(items, &BTreeSet::new(), cluster)
    }

    /// What the items would say if those with the numbers `excluded` were disabled.
    pub(super) fn without(
        items: &Items<'_>,
        excluded: &BTreeSet<u32>,
        cluster: Cluster<'_>,
    ) -> Result<Self, Unreadable> {
        let first = Self::once(items, excluded, cluster)?;
        if first.withheld.is_empty() {
            return Ok(first);
        }
        let mut reading = Self::once(items, &(excluded | &first.withheld), cluster)?;
        reading.kept.extend(
            first
                .kept
                .into_iter()
                .filter(|(number, _)| first.withheld.contains(number)),
        );

        // The order of the entries for one MAC or address decides which of them counts.
        let withheld = first
            .withheld
            .iter()
            .filter_map(|number| items.get(*number));
        let contested = sort::set(withheld.flat_map(lease_keys));
        for (number, item) in items.numbered() {
            if item.kind == Some(EntryKind::Lease)
                && lease_keys(item).any(|key| contested.contains(&key))
            {
                reading.keep(number, "another entry with its MAC or address stays");
            }
        }
        Ok(reading)
    }

    fn once(
        items: &Items<'_>,
        excluded: &BTreeSet<u32>,
        cluster: Cluster<'_>,
    ) -> Result<Self, Unreadable> {
        let unreadable = |(number, fault): (u32, ParseFault)| {
            let path = items
                .get(number)
                .map_or("the settings", |item| &item.file.path);
            Unreadable::new(path, fault.to_string())
        };
        let mut reading = Self::default();
        let mut excluded = excluded.clone();
        for (number, item) in items.numbered() {
            if let Some(why) = item.held {
                excluded.insert(number);
                reading.keep(number, why);
            }
        }

        let records = if items.numbered().any(|(_, item)| item.form == Form::Unbound) {
            read_unbound(items, &excluded)
        } else {
            reading.read_dnsmasq(items, &excluded)
        };
        let mut migrated = records
            .finish(Existing::default(), Take::All)
            .map_err(unreadable)?;
        if !cluster.keeps_records {
            reading.records = migrated.records_with_lines();
            migrated.take_records().map_err(unreadable)?;
        }
        reading.whole = migrated.fates.lines(Needed::default()).whole;
        reading.hosts = migrated.hosts;

        reading.keep_left_out(items, &migrated.left_out, cluster);
        reading.keep_needed(items, &migrated.fates.reserved, cluster);
        reading.withhold_cnames_of_unbound(items);
        reading.add_comments(items);
        super::generated::add_tags(items, &mut reading.hosts);
        let below_hosts = super::below_hosts::wildcards(items, &reading);
        let names = below_hosts
            .iter()
            .map(|(_, record)| record.name().to_string());
        reading.repeated_wildcards = names.collect();
        reading.records.extend(below_hosts);
        Ok(reading)
    }

    fn read_dnsmasq(&mut self, items: &Items<'_>, excluded: &BTreeSet<u32>) -> Records {
        let options = items.numbered().filter(|(_, item)| item.kind.is_none());
        let options: Vec<_> = options.map(|(_, item)| item.text.as_str()).collect();
        let settings = Settings::of_file(&options.join("\n"));
        self.serves_dhcp =
            settings.dhcp_ranges().next().is_some() && !settings.is_only_dhcp_proxy();
        let mut expansion = Domains::default();
        if settings.is_on(Switch::ExpandHosts) {
            let parsed = options.iter().filter_map(|text| Setting::parse(1, text));
            expansion = Domains::new(parsed.filter(|setting| setting.name == "domain"));
        }

        let mut lines = Vec::new();
        // An `address=` line has given no reverse name, so its host comes last.
        let mut last_lines = Vec::new();
        for (number, item) in items
            .numbered()
            .filter(|(number, _)| !excluded.contains(number))
        {
            if item.kind == Some(EntryKind::Lease) && !self.serves_dhcp {
                self.keep(number, "the DHCP server is off");
            } else if item.kind == Some(EntryKind::Lease)
                && item.addresses().filter(IpAddr::is_ipv4).count() > 1
            {
                self.keep(
                    number,
                    "it has several IPv4 addresses, of which dnsmasq uses one",
                );
            } else if let (Form::Option, Some(host)) = (item.form, &item.generated) {
                let HostFields { hostname, data, .. } = &host.fields;
                last_lines.push((number, format!("host-record={hostname},{data}")));
            } else if item.form == Form::Option {
                lines.push((number, item.text.clone()));
            } else if let Some(record) = host_record(item, &expansion) {
                lines.push((number, record));
            } else {
                self.keep(
                    number,
                    "it is invalid, or has a name that concerns only this machine",
                );
            }
        }
        lines.append(&mut last_lines);

        let mut records = Records::default();
        records.is_literal = true;
        dnsmasq::add(
            records,
            lines.iter().map(|(number, text)| (*number, text.as_str())),
        )
    }

    /// Keeps the entries with a part that is not imported, and those on which their effect depends.
    fn keep_left_out(&mut self, items: &Items<'_>, left_out: &[LeftOut], cluster: Cluster<'_>) {
        let mut needed_names = BTreeSet::new();
        for LeftOut { line, record, why } in left_out {
            let Some(item) = items.get(*line).filter(|item| item.kind.is_some()) else {
                continue;
            };
            if matches!(why, WhyLeftOut::NotReserved(_) | WhyLeftOut::Displaced(_)) {
                self.withheld.insert(*line);
            }
            match why {
                WhyLeftOut::ReverseOfHost | WhyLeftOut::OtherTarget => {}
                WhyLeftOut::Displaced(_) => {
                    self.keep(*line, "dnsmasq prefers a later entry with the same MAC");
                }
                WhyLeftOut::Overridden => {
                    needed_names.extend(record.split(' ').skip(1).map(str::to_ascii_lowercase));
                    self.keep(*line, &why.to_string());
                }
                // A `redirect` zone of a block list.
                WhyLeftOut::Subdomains if item.form == Form::Unbound => {}
                _ if cluster.keeps_records => self.keep(*line, &why.to_string()),
                _ => self.keep(*line, &why.beside_records()),
            }
        }
        for (number, item) in items.numbered() {
            if item.kind == Some(EntryKind::Host)
                && self.whole.contains(&number)
                && item
                    .words()
                    .any(|word| needed_names.contains(&word.to_ascii_lowercase()))
            {
                self.keep(
                    number,
                    "another entry for its name stays, and would answer differently without it",
                );
            }
        }
    }

    /// Keeps the entries that are needed although the cluster has them. `reserved` are those of static leases.
    fn keep_needed(
        &mut self,
        items: &Items<'_>,
        reserved: &[(u32, Address)],
        cluster: Cluster<'_>,
    ) {
        for (number, address) in reserved {
            if cluster.node_addresses.contains(address) {
                self.keep(*number, OF_NODE);
            }
        }
        for (number, item) in items.numbered() {
            if !self.whole.contains(&number) {
                continue;
            }
            let is_of_node = |ip| cluster.node_addresses.contains(&Address::new(ip));
            if let Some(why) = item.pinned {
                self.keep(number, why);
            } else if item.kind == Some(EntryKind::Lease) && cluster.keeps_leases {
                self.keep(
                    number,
                    "this DHCP server gets no static leases from the cluster",
                );
            } else if item.kind == Some(EntryKind::Lease) && item.addresses().any(is_of_node) {
                self.keep(number, OF_NODE);
            }
        }
        for number in super::device_names::renamed(items, reserved, &self.hosts) {
            self.keep(
                number,
                "without it, DHCP would give its device another name",
            );
        }

        // The nodes refuse names such as `localhost`.
        let local = self.hosts.extract_if(.., |row| {
            let names: Vec<_> = row.host.names().map(Hostname::as_str).collect();
            !is_importable(&format!("{} {}", row.host.data, names.join(" ")))
        });
        let mut numbers = sort::set(local.map(|row| row.place.line));
        let records = self
            .records
            .extract_if(.., |(_, record)| record.takes_localhost(&record.hostname));
        numbers.extend(records.map(|(number, _)| number));
        for number in numbers {
            self.keep(number, "it has a name that concerns only this machine");
        }
    }

    fn withhold_cnames_of_unbound(&mut self, items: &Items<'_>) {
        for (number, record) in &self.records {
            let is_of_unbound = items
                .get(*number)
                .is_some_and(|item| item.form == Form::Unbound);
            if is_of_unbound && record.data.kind() == RecordType::CNAME {
                self.withheld.insert(*number);
                self.kept.insert(*number, NEEDS_ZONE.to_owned());
            }
        }
    }

    fn add_comments(&mut self, items: &Items<'_>) {
        let hosts = self
            .hosts
            .iter_mut()
            .map(|row| (row.place.line, &mut row.host));
        let records = self
            .records
            .iter_mut()
            .map(|(number, record)| (*number, record));
        for (number, row) in hosts.chain(records) {
            if row.comment.is_none() {
                row.comment = items.get(number).and_then(|item| item.comment.clone());
            }
        }

        // A static lease may have become a part of the host of another entry.
        let leases = items
            .numbered()
            .filter(|(_, item)| item.kind == Some(EntryKind::Lease));
        let comments = sort::map(
            leases.filter_map(|(_, item)| Some((item.addresses().next()?, item.comment.clone()?))),
        );
        for Row { host, .. } in &mut self.hosts {
            if host.mac.is_some() && host.comment.is_none() {
                host.comment = host
                    .address()
                    .and_then(|address| comments.get(&address.ip()))
                    .cloned();
            }
        }
    }

    fn keep(&mut self, number: u32, why: &str) {
        self.whole.remove(&number);
        self.kept.entry(number).or_insert_with(|| why.to_owned());
    }
}

fn read_unbound(items: &Items<'_>, excluded: &BTreeSet<u32>) -> Records {
    let mut text = String::new();
    for (number, item) in items.numbered() {
        if item.form == Form::Unbound && !excluded.contains(&number) {
            text.push_str(&item.text);
        }
        text.push('\n');
    }
    let mut records = unbound::records(&text);
    records.is_literal = true;
    records
}

/// The MACs and addresses of a static lease, each in its usual form.
fn lease_keys(item: &Item<'_>) -> impl Iterator<Item = String> {
    let macs = item.words().filter_map(Mac::parse_observed);
    macs.map(|mac| mac.to_string())
        .chain(item.addresses().map(|address| address.to_string()))
}

/// The option with the same answers as a line of a hosts file; `None` unless the cluster can have the whole line.
fn host_record(item: &Item<'_>, expansion: &Domains) -> Option<String> {
    let mut words = item.text.split_whitespace();
    let address = words.next()?;
    let mut names = Vec::new();
    for name in words {
        Hostname::parse(name).ok()?;
        names.extend([completed(name, expansion.of(address)), name.to_owned()]);
    }
    names.dedup();
    is_importable(&item.text).then(|| format!("host-record={},{address}", names.join(",")))
}

fn is_importable(hosts_line: &str) -> bool {
    hosts_file::parse(hosts_line.as_bytes()).is_ok_and(|parsed| parsed.skipped_local == 0)
}

const OF_NODE: &str = "a node needs its address before the cluster runs";
