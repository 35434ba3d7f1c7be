//! Compares the rows of a resolver with those of the cluster: each is present, missing, or a contradiction.
//!
//! Nothing is added to a row or a record set of an applied file, because the next `apply` would remove it.

use std::collections::{BTreeMap, BTreeSet};

use dnsmasq::fallback::AddressLine;
use findings::contradiction::Contradiction;
use hosts::{
    Address, Aliases, Data, Host, HostFields, HostId, Hostname, Mac, RecordName, RecordType, sort,
};

use super::Cluster;
use super::item::{EntryKind, Items};
use super::reading::Reading;

/// What the cluster lacks. The numbers are those of [`Items::numbered`].
#[derive(Default)]
pub(super) struct Missing {
    pub(super) rows: Vec<(Option<HostId>, HostFields)>,
    /// The existing rows that have data of the entries.
    pub(super) shared: BTreeSet<HostId>,
    /// The entries that these rows come from.
    pub(super) sources: BTreeSet<u32>,
    /// The entries that contradict the cluster, each with what the cluster has.
    pub(super) conflicts: BTreeMap<u32, String>,
    /// The existing hosts that gain aliases or a MAC.
    extended: BTreeMap<HostId, HostFields>,
    /// The names that become hosts of their own, because a file declares their host.
    separate: BTreeSet<(Hostname, Option<Address>)>,
}

pub(super) fn missing(reading: &Reading, items: &Items<'_>, cluster: Cluster<'_>) -> Missing {
    let index = RowIndex::of(cluster.rows);
    let mut missing = Missing::default();
    for number in &reading.retargeted {
        let mut why = "the name has another target in the cluster".to_owned();
        let alias = items
            .get(*number)
            .and_then(|item| item.words().nth(1)?.parse::<RecordName>().ok());
        if let Some(alias) = alias {
            why += &format!("; {}", index.ways_out(&alias, None, &[]));
        }
        missing.conflicts.insert(*number, why);
    }

    // An alias has become a name of its target's host, and has an entry of its own.
    let aliases = items.numbered().filter(|(number, item)| {
        item.kind == Some(EntryKind::Cname) && reading.whole.contains(number)
    });
    let aliases =
        sort::map(aliases.filter_map(|(number, item)| {
            Some((Hostname::parse(item.words().nth(1)?).ok()?, number))
        }));
    for alias in aliases.keys() {
        let owners = index.by_name.get(&RecordName::from(alias.clone()));
        missing
            .shared
            .extend(owners.into_iter().flatten().map(|row| row.id));
    }
    for row in &reading.hosts {
        let number = row.place.line;
        let of_name = row.host.names().find_map(|name| {
            let why = index.contradiction(&name.clone().into(), &row.host, &[])?;
            Some((aliases.get(name).copied().unwrap_or(number), why))
        });
        let conflict = of_name
            .or_else(|| Some((number, index.other_lease(&row.host)?)))
            .or_else(|| Some((number, index.missing_declaration(&row.host)?)));
        match conflict {
            Some(conflict) => missing.conflicts.extend([conflict]),
            None => missing.add_host(number, &row.host, &index),
        }
    }

    let mut seen = BTreeSet::new();
    for (number, record) in &reading.records {
        let name = record.name();
        let line = items
            .get(*number)
            .and_then(|item| AddressLine::parse(&item.text));
        let domain_rows = match line {
            Some(line) if line.domains.contains(&name.hostname) => {
                index.rows_of(&name.hostname.clone().into())
            }
            _ => &[],
        };
        if let Some(why) = index.contradiction(&name, record, domain_rows) {
            missing.conflicts.insert(*number, why);
        } else if let Some(equal) = index.equal(&name, record) {
            missing.shared.insert(equal.id);
        } else if seen.insert((name, &record.data)) {
            missing.rows.push((None, record.clone()));
            missing.sources.insert(*number);
        }
    }
    let extended = std::mem::take(&mut missing.extended);
    missing
        .rows
        .extend(extended.into_iter().map(|(id, host)| (Some(id), host)));
    missing
}

impl Missing {
    fn add_host(&mut self, number: u32, host: &HostFields, index: &RowIndex<'_>) {
        let owner = |name: &Hostname| index.equal(&name.clone().into(), host);
        let lease = host.mac.and_then(|mac| index.by_mac.get(&mac).copied());
        let shared = host.names().filter_map(owner).chain(lease);
        self.shared.extend(shared.map(|row| row.id));

        let mac = host.mac.filter(|mac| !index.by_mac.contains_key(mac));
        let new_names: Vec<_> = host.names().filter(|name| owner(name).is_none()).collect();
        if new_names.is_empty() && mac.is_none() {
            return;
        }
        self.sources.insert(number);
        let Some(existing) = host.names().find_map(owner) else {
            return self.rows.push((
                None,
                HostFields {
                    mac,
                    ..host.clone()
                },
            ));
        };

        if existing.applied_by().is_some() {
            for name in new_names {
                if self.separate.insert((name.clone(), host.address())) {
                    self.rows
                        .push((None, HostFields::new(host.data.clone(), name.clone())));
                }
            }
            return;
        }

        let fields = self
            .extended
            .entry(existing.id)
            .or_insert_with(|| existing.fields.clone());
        fields.mac = fields.mac.or(mac);
        for name in new_names {
            let aliases: Vec<_> = fields.aliases.iter().chain([name]).cloned().collect();
            match Aliases::new(aliases) {
                Ok(aliases) => fields.aliases = aliases,
                // The host has the maximum of aliases.
                Err(_) => self
                    .rows
                    .push((None, HostFields::new(host.data.clone(), name.clone()))),
            }
        }
    }
}

/// The rows of the cluster.
#[derive(Default)]
struct RowIndex<'a> {
    by_name: BTreeMap<RecordName, Vec<&'a Host>>,
    by_mac: BTreeMap<Mac, &'a Host>,
    reserved: BTreeMap<Address, &'a Host>,
}

impl<'a> RowIndex<'a> {
    fn of(rows: &'a [Host]) -> Self {
        let mut index = Self::default();
        for row in rows {
            let aliases = row.aliases.iter().cloned().map(RecordName::from);
            for name in aliases.chain([row.name()]) {
                index.by_name.entry(name).or_default().push(row);
            }
            if let (Some(mac), Some(address), true) = (row.mac, row.address(), row.enabled) {
                index.by_mac.insert(mac, row);
                index.reserved.insert(address, row);
            }
        }
        index
    }

    /// The row that gives `name` the data of `new`.
    fn equal(&self, name: &RecordName, new: &HostFields) -> Option<&'a Host> {
        self.by_name
            .get(name)?
            .iter()
            .copied()
            .find(|row| row.data == new.data)
    }

    /// What the cluster answers for `name` instead of the data of `new`. `domain_rows` are the rows at the domain of a
    /// wildcard, if its entry answers that name, too.
    fn contradiction(
        &self,
        name: &RecordName,
        new: &HostFields,
        domain_rows: &[&Host],
    ) -> Option<String> {
        if let Some(equal) = self.equal(name, new) {
            return (!equal.enabled).then(|| format!("{name} is disabled in the cluster"));
        }
        let kind = new.data.kind();
        let competes =
            |other| other == kind || other == RecordType::CNAME || kind == RecordType::CNAME;
        let rows = self.by_name.get(name)?;
        for row in rows {
            let other = row.data.kind();
            if let Some(owner) = row.applied_by()
                && (other == kind || (other.gives_address() && kind.gives_address()))
            {
                return Some(format!(
                    "the file of the owner `{owner}` declares {name} without {}: add it there, and apply the file",
                    new.data
                ));
            }
        }
        let other = rows
            .iter()
            .find(|row| row.enabled && competes(row.data.kind()))?;
        Some(format!(
            "the cluster has {name} {} {}; {}",
            other.data.kind(),
            other.data,
            self.ways_out(name, Some(&new.data), domain_rows)
        ))
    }

    /// The remedy for an entry that gives `name` other `data` than the cluster.
    fn ways_out(&self, name: &RecordName, data: Option<&Data>, domain_rows: &[&Host]) -> String {
        let rows = self.rows_of(name);
        Contradiction { name, data, rows }.remedy_with_domain(domain_rows, "delete that entry")
    }

    fn rows_of(&self, name: &RecordName) -> &[&'a Host] {
        self.by_name
            .get(name)
            .map(Vec::as_slice)
            .unwrap_or_default()
    }

    /// What `new` adds to a declared host, if no separate host can have it: a MAC, or a name that follows a policy.
    fn missing_declaration(&self, new: &HostFields) -> Option<String> {
        let host_of = |name: &Hostname| self.equal(&name.clone().into(), new);
        let host = new.names().find_map(host_of)?;
        let owner = host.applied_by()?;
        let missing = match new.mac {
            Some(mac) if !self.by_mac.contains_key(&mac) => format!("the MAC address {mac}"),
            _ if host.policy.is_some() => {
                let alias = new.names().find(|name| host_of(name).is_none())?;
                format!("the alias {alias}")
            }
            _ => return None,
        };
        Some(format!(
            "the file of the owner `{owner}` declares {} without {missing}: add it there, and apply the file",
            host.hostname
        ))
    }

    /// The static lease of the cluster that has only the MAC or only the address of `new`.
    fn other_lease(&self, new: &HostFields) -> Option<String> {
        let related = [
            self.by_mac.get(&new.mac?),
            self.reserved.get(&new.address()?),
        ];
        let other = related
            .into_iter()
            .flatten()
            .find(|row| row.mac != new.mac || row.data != new.data)?;
        Some(format!(
            "the cluster reserves {} for {}",
            other.data, other.mac?
        ))
    }
}
