//! Collects the records of a file, and makes hosts of them.
//!
//! Hosts keep the order of the file, because the first name of an address is its reverse name. An alias becomes a
//! further name of every host that has its target, which may come later in the file or be an alias itself.

pub mod dns;
mod names;
pub mod reservations;

use std::collections::{BTreeMap, BTreeSet, HashMap, btree_map, hash_map};
use std::mem::{Discriminant, discriminant};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use hosts::limits::{ALIASES_MAX, COMMENT_BYTES_MAX, IMPORT_ROWS_MAX, RECORDS_MAX};
use hosts::memory::ImportRoom;
use hosts::{Address, Aliases, Comment, ConflictMode, HostFields, Hostname, Mac, sort};
use hosts_formats::{ParseFault, Place, Row};

use self::dns::{Attributes, Candidate, Entry};
use self::reservations::{ReservationCounts, Reservations};
use crate::readers::changed_aliases::ChangedAliases;
use crate::readers::dnsmasq::families::OneFamily;
use crate::readers::existing::Existing;
use crate::readers::fates::Fates;
pub use crate::readers::left_out::{LeftOut, WhyLeftOut};
use crate::readers::limits::{
    ALIAS_NAMES_MAX, INVALID_MAX, LEFT_OUT_MAX, NAMES_MAX, RECORD_CHARS_MAX,
};
use crate::readers::{Take, unreadable};

/// The content of a file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Migrated {
    /// Its hosts, in the order of the file. None has tags, and all are enabled.
    pub hosts: Vec<Row>,
    /// Existing hosts with the aliases that the file has for them. Each has its id, and all its fields.
    pub changed: Vec<Row>,
    /// The first records of each kind that are not completely among the hosts, by line.
    pub left_out: Vec<LeftOut>,
    /// The number of all such records.
    pub left_out_total: usize,
    /// Whether it has a MAC for an address, which may be that of an existing host.
    pub has_macs: bool,
    /// Whether its format has reservations, so that a host without a MAC has none.
    pub lists_macs: bool,
    pub reservations: ReservationCounts,
    /// The first line that gives a host a TTL, which is not imported.
    pub host_ttl: Option<u32>,
    /// The first lease whose host has no domain.
    pub short_lease: Option<u32>,
    /// A line whose CNAME becomes an alias of a host with a reservation.
    pub device_alias: Option<u32>,
    pub has_aliases: bool,
    pub(crate) changed_aliases: ChangedAliases,
    /// Whether it has reverse names that none of its hosts has.
    pub has_reverse_records: bool,
    candidates: Vec<Candidate>,
    pub fates: Fates,
    /// The names whose other address family the program asks its upstream server for.
    pub one_family: OneFamily,
}

impl Migrated {
    /// The first `max` records that are left out for each reason, so that many of one kind do not hide the others.
    pub fn first_left_out(&self, max: usize) -> impl Iterator<Item = &LeftOut> {
        let mut kinds = Kinds::default();
        let left_out = self.left_out.iter();
        left_out.filter(move |record| kinds.count(&record.why) <= max)
    }
}

/// The number of records that are left out for each reason.
#[derive(Debug, Default)]
struct Kinds(HashMap<Discriminant<WhyLeftOut>, usize>);

impl Kinds {
    /// Counts a record, and returns its number among those of its kind.
    fn count(&mut self, why: &WhyLeftOut) -> usize {
        let number = self.0.entry(discriminant(why)).or_default();
        *number += 1;
        *number
    }
}

/// A name, completed with `domain` if it has no dot: `nas` becomes `nas.lan`.
pub fn completed(name: &str, domain: Option<&str>) -> String {
    match domain.map(|domain| domain.trim_matches('.')) {
        Some(domain) if !domain.is_empty() && !name.contains('.') => format!("{name}.{domain}"),
        _ => name.to_owned(),
    }
}

/// A name without a dot, completed with `domain`.
fn device(name: &Hostname, domain: Option<&str>) -> Option<Hostname> {
    let domain = domain.filter(|_| !name.as_str().contains('.'))?;
    Hostname::parse(&completed(name.as_str(), Some(domain))).ok()
}

/// The records of a file so far.
///
/// A file that exceeds a limit is rejected as a whole: a part of its hosts could be taken for all of them. Readers stop
/// then ([`Records::is_rejected`]).
#[derive(Debug, Default)]
pub struct Records {
    hosts: Vec<Named>,
    /// The host that has an address and name. No two hosts have the same.
    owners: HashMap<(Address, Hostname), usize>,
    aliases: Vec<Alias>,
    /// The reverse names that the file defines.
    reverse: BTreeMap<Address, (u32, Hostname, Attributes)>,
    /// Further reverse names of an address. They are records if the first one is.
    further_reverse: Vec<(Entry, Address, Hostname, Attributes)>,
    /// Domains that have only the names in the file.
    local_domains: Vec<(u32, String)>,
    left_out: Vec<LeftOut>,
    left_out_total: usize,
    /// The unknown keys among them.
    unknown: BTreeSet<String>,
    last_left_out: Entry,
    /// The DNS records that can replace those left out; one more than the maximum.
    candidates: Vec<Candidate>,
    /// Domains whose subdomains have the same answers.
    redirects: BTreeMap<Hostname, Entry>,
    /// For the DNS records and aliases that are added next.
    pub attributes: Attributes,
    /// The domain of DHCP devices, for the aliases that are added next.
    pub domain: Option<String>,
    /// Whether the result must give exactly the answers of the program: short names get no domain that it does not add, and
    /// an address keeps all its reverse names.
    pub is_literal: bool,
    /// The memory that is left for the names that aliases add; `None`: unlimited.
    pub room: Option<ImportRoom>,
    pub reservations: Reservations,
    /// As in [`Migrated`].
    pub host_ttl: Option<u32>,
    pub short_lease: Option<u32>,
    pub device_alias: Option<u32>,
    pub fates: Fates,
    pub(crate) one_family: OneFamily,
    kinds: Kinds,
    /// The number of invalid records among those left out.
    invalid: usize,
    /// The line and the reason because of which the file is rejected.
    rejected: Option<(u32, ParseFault)>,
}

#[derive(Debug)]
struct Named {
    line: u32,
    address: Address,
    names: Vec<Hostname>,
    comment: Option<Comment>,
    mac: Option<Mac>,
}

/// A name that stands for another one, before its target is looked up.
#[derive(Debug)]
pub struct Alias {
    pub line: u32,
    pub name: Hostname,
    pub target: Hostname,
    /// The full name of a DHCP device that is called `target`, if that has no dot.
    device: Option<Hostname>,
    /// For the CNAME that it becomes if no host has its target.
    attributes: Attributes,
}

/// Aliases by their target.
pub(crate) type AliasesOf = BTreeMap<Hostname, Vec<Alias>>;

impl Records {
    /// No records yet, for a text that is read several times. It is rejected if it has more lines than names are allowed.
    pub fn of_lines(text: &str) -> Self {
        let mut records = Self::default();
        if let Some((line, _)) = (1..).zip(text.lines()).nth(NAMES_MAX) {
            records.reject(line, &format!("the file has more than {NAMES_MAX} lines"));
        }
        records
    }

    /// Makes room for more hosts. Otherwise, each name is hashed again whenever the map grows.
    pub fn reserve(&mut self, hosts: usize) {
        self.owners.reserve(hosts);
    }

    /// Whether the file is rejected, so that the rest of it has no effect.
    pub const fn is_rejected(&self) -> bool {
        self.rejected.is_some()
    }

    /// Rejects the file, unless an earlier reason has.
    pub(crate) fn reject(&mut self, line: u32, why: &str) {
        self.rejected.get_or_insert_with(|| unreadable(line, why));
    }

    /// Adds an address with its names, the canonical one first. Invalid names are listed as left out; the others are
    /// added. If an earlier host has the address and one of the names, it gets the others.
    pub fn host(&mut self, line: u32, address: &str, names: &[&str], comment: Option<&str>) {
        if self.is_rejected() {
            return;
        }
        let address = match Address::parse(address) {
            Ok(address) => address,
            Err(fault) => {
                let record = format!("{address} {}", names.join(" "));
                return self.leave_out(line, &record, ParseFault::from(fault).into());
            }
        };
        if names.is_empty() {
            return self.leave_out(line, &address.to_string(), WhyLeftOut::NoName);
        }
        let names = names.get(..NAMES_MAX).unwrap_or(names);
        let mut valid = Vec::with_capacity(names.len());
        for name in names {
            match Hostname::parse(name) {
                Ok(name) => valid.push(name),
                Err(fault) => {
                    self.leave_out(line, &format!("{address} {name}"), fault.into());
                    if let Some(domain) = name.strip_prefix("*.") {
                        self.wildcard_instead(domain, &address.to_string());
                    }
                }
            }
            if self.is_rejected() {
                return;
            }
        }
        if valid.is_empty() {
            return;
        }
        self.fates.name(line);
        if self.attributes.ttl.is_some() {
            self.host_ttl.get_or_insert(line);
        }
        let owned = |name: &Hostname| self.owners.get(&(address, name.clone())).copied();
        let index = valid.iter().find_map(owned).unwrap_or(self.hosts.len());
        if index == IMPORT_ROWS_MAX {
            return self.reject_hosts_from(line);
        }
        let comment = comment.and_then(one_line);
        match self.hosts.get_mut(index) {
            Some(host) => host.comment = host.comment.take().or(comment),
            None => self.hosts.push(Named {
                line,
                address,
                names: Vec::with_capacity(valid.len()),
                comment,
                mac: None,
            }),
        }
        for name in valid {
            self.name(line, index, name);
        }
    }

    /// Adds a further name for a host, which may come later in the file.
    pub fn alias(&mut self, line: u32, name: &str, target: &str) {
        self.fates.name(line);
        match (Hostname::parse(name), Hostname::parse(target)) {
            (Ok(_), Ok(_)) if self.aliases.len() == NAMES_MAX => self.reject_names_from(line),
            (Ok(name), Ok(target)) => self.aliases.push(Alias {
                line,
                name,
                device: device(&target, self.domain.as_deref()),
                target,
                attributes: self.attributes.clone(),
            }),
            (Err(fault), _) | (_, Err(fault)) => {
                self.leave_out(line, &format!("{name} {target}"), fault.into());
                if name.starts_with("*.") {
                    self.instead(name, "CNAME", target);
                }
            }
        }
    }

    /// Defines the name that a reverse lookup of an address returns. The address may be in the form
    /// `5.0.0.10.in-addr.arpa`. The record is left out if no host has this address and name, or for a second name.
    pub fn reverse(&mut self, line: u32, address: &str, name: &str) {
        self.fates.name(line);
        let record = format!("{address} {name}");
        let parsed = match reverse_address(address) {
            Some(address) => Ok(address),
            None => Address::parse(address).map_err(ParseFault::from),
        };
        match (parsed, Hostname::parse(name)) {
            (Ok(address), Ok(name)) => match self.reverse.entry(address) {
                btree_map::Entry::Vacant(entry) => {
                    entry.insert((line, name, self.attributes.clone()));
                }
                btree_map::Entry::Occupied(entry) if entry.get().1 == name => {}
                btree_map::Entry::Occupied(_) => {
                    self.leave_out(line, &record, WhyLeftOut::OtherRecord);
                    if self.further_reverse.len() <= RECORDS_MAX {
                        let further = (self.last_left_out, address, name, self.attributes.clone());
                        self.further_reverse.push(further);
                    }
                }
            },
            // As in service discovery (RFC 6763).
            (Err(fault), _) => {
                self.leave_out(line, &record, fault.into());
                if Hostname::parse(address).is_ok() {
                    self.instead(address, "PTR", name);
                }
            }
            (_, Err(fault)) => self.leave_out(line, &record, fault.into()),
        }
    }

    /// Adds a domain for which the program answers only with names of the file. It is left out if it has none.
    pub(crate) fn local_domain(&mut self, line: u32, domain: &str) {
        if self.local_domains.len() == NAMES_MAX {
            return self.reject_names_from(line);
        }
        let domain = domain.trim_end_matches('.').to_ascii_lowercase();
        self.local_domains.push((line, domain));
    }

    /// Whether a host has an address and a name.
    pub fn has(&self, address: &str, name: &str) -> bool {
        match (Address::parse(address), Hostname::parse(name)) {
            (Ok(address), Ok(name)) => self.owners.contains_key(&(address, name)),
            _ => false,
        }
    }

    /// The names of all hosts, aliases and records so far, without wildcards.
    pub fn names(&self) -> BTreeSet<Hostname> {
        let hosts = self.owners.keys().map(|(_, name)| name);
        let aliases = self.aliases.iter().map(|alias| &alias.name);
        hosts
            .chain(aliases)
            .chain(self.record_names())
            .cloned()
            .collect()
    }

    /// Each name of a host with its address, and each alias with its target, after their lines.
    pub fn answers(&self) -> Vec<(u32, Hostname, String)> {
        let hosts = self.hosts.iter().flat_map(|host| {
            let names = host.names.iter();
            names.map(|name| (host.line, name.clone(), host.address.to_string()))
        });
        let aliases = self.aliases.iter();
        let aliases = aliases.map(|it| (it.line, it.name.clone(), it.target.as_str().to_owned()));
        hosts.chain(aliases).collect()
    }

    /// Lists an unknown key once, however many entries have it. Its value is not shown: it may be a secret.
    pub fn unknown(&mut self, line: u32, key: &str) {
        self.unknown_with(line, key, true);
    }

    /// As [`Self::unknown`]. Only a value that `is_text` may hold a name.
    pub fn unknown_with(&mut self, line: u32, key: &str, is_text: bool) {
        if self.unknown.contains(key) {
            return self.fates.leave_out(line);
        }
        if self.unknown.len() < LEFT_OUT_MAX {
            self.unknown.insert(key.to_owned());
        }
        self.leave_out(line, key, WhyLeftOut::unknown(is_text));
    }

    /// Rejects the file, because the host in `line` exceeds the maximum of one import.
    pub fn reject_hosts_from(&mut self, line: u32) {
        self.rejected.get_or_insert((line, ParseFault::TooManyRows));
    }

    /// Rejects the file, because it has too many names up to `line`.
    pub(crate) fn reject_names_from(&mut self, line: u32) {
        let why =
            format!("the file has more than {NAMES_MAX} names, or {ALIAS_NAMES_MAX} by aliases");
        self.reject(line, &why);
    }

    /// Lists a record that does not become a host, or only in part.
    pub fn leave_out(&mut self, line: u32, record: &str, why: WhyLeftOut) {
        if matches!(why, WhyLeftOut::Invalid(_) | WhyLeftOut::Syntax(_)) {
            self.invalid += 1;
            if self.invalid > INVALID_MAX {
                let why =
                    format!("more than {INVALID_MAX} records are invalid, this one too: {why}");
                self.reject(line, &why);
            }
        }
        if why != WhyLeftOut::ReverseOfHost {
            self.fates.leave_out(line);
        }
        self.left_out_total += 1;
        let is_listed = self.kinds.count(&why) <= LEFT_OUT_MAX;
        self.last_left_out = Entry {
            number: self.left_out_total,
            line,
            listed: is_listed.then_some(self.left_out.len()),
        };
        if is_listed {
            // Control characters could change the terminal that shows the record.
            let chars = record.trim().chars();
            let end = chars.clone().nth(RECORD_CHARS_MAX).map(|_| '…');
            let shown = chars
                .take(RECORD_CHARS_MAX - usize::from(end.is_some()))
                .chain(end);
            let record = shown.map(|c| if c.is_control() { ' ' } else { c });
            let record = record.collect();
            self.left_out.push(LeftOut { line, record, why });
        }
    }

    /// Resolves all aliases.
    ///
    /// # Errors
    /// The line and the reason because of which the file is rejected.
    pub fn finish(
        mut self,
        existing: Existing<'_>,
        take: Take,
    ) -> Result<Migrated, (u32, ParseFault)> {
        let has_aliases = !self.aliases.is_empty();
        let has_macs = !self.reservations.is_empty();
        self.assign_macs(existing);
        for alias in existing.take_cnames(&mut self.aliases) {
            self.cname(alias, WhyLeftOut::Exists);
        }
        let keeps_targets = take != Take::Records && existing.mode == ConflictMode::Skip;
        let cnames = existing.cname_targets();
        let (mut changed_aliases, mut of_records) = (ChangedAliases::default(), Vec::new());
        if keeps_targets || (take != Take::Records && existing.retargets()) {
            // A CNAME record stays one, whatever its target is now.
            of_records.extend(
                self.aliases
                    .extract_if(.., |it| cnames.contains_key(&it.name)),
            );
            changed_aliases = ChangedAliases::find(&self.aliases, existing, |address, name| {
                self.owners.contains_key(&(address, name.clone()))
            });
            let stays = |it: &mut Alias| keeps_targets && changed_aliases.is_outdated(&it.name);
            for alias in self.aliases.extract_if(.., stays).collect::<Vec<_>>() {
                self.other_target(&alias);
            }
        }
        let (mut unknown, changed) = if take == Take::Records {
            for alias in existing.take_aliases(&mut self.aliases) {
                let record = format!("{} {}", alias.name, alias.target);
                self.leave_out(alias.line, &record, WhyLeftOut::Exists);
            }
            (std::mem::take(&mut self.aliases), Vec::new())
        } else {
            if self.is_literal {
                self.add_existing_targets(existing);
            }
            let mut unknown = self.resolve_aliases();
            let changed = existing.resolve(&mut unknown, &changed_aliases, &mut self);
            (unknown.into_values().flatten().collect(), changed)
        };
        unknown.append(&mut of_records);
        self.complete_targets(&mut unknown, existing);
        for alias in unknown {
            match cnames.get(&alias.name) {
                Some(target) if *target == alias.target => self.cname(alias, WhyLeftOut::Exists),
                Some(_) if keeps_targets => self.other_target(&alias),
                Some(_) => self.cname(alias, WhyLeftOut::OtherTarget),
                None => {
                    let why = WhyLeftOut::UnknownTarget(alias.target.to_string());
                    self.cname(alias, why);
                }
            }
        }
        if let Some(rejected) = self.rejected.take() {
            return Err(rejected);
        }
        self.check_local_domains();
        self.one_family.finish();
        let has_reverse_records = self.order_reverse_names(take, existing);
        self.attributes = Attributes::default();
        let candidates = self.finish_records();
        let mut hosts = Vec::with_capacity(self.hosts.len());
        for mut host in std::mem::take(&mut self.hosts) {
            for names in host.names.chunks(1 + ALIASES_MAX) {
                if hosts.len() == IMPORT_ROWS_MAX {
                    return Err((host.line, ParseFault::TooManyRows));
                }
                if let Some((hostname, aliases)) = names.split_first() {
                    let place = Place::line(host.line);
                    let aliases = Aliases::new(aliases.to_vec());
                    let host = HostFields {
                        aliases: aliases.expect("a chunk has at most the maximum of aliases"),
                        comment: host.comment.clone(),
                        mac: host.mac.take(),
                        ..HostFields::new(host.address, hostname.clone())
                    };
                    hosts.push(Row::new(place, None, host));
                }
            }
        }
        let mut migrated = Migrated {
            hosts,
            changed,
            left_out: self.left_out,
            left_out_total: self.left_out_total,
            has_macs,
            lists_macs: false,
            reservations: self.reservations.counts,
            host_ttl: self.host_ttl,
            short_lease: self.short_lease,
            device_alias: self.device_alias,
            has_aliases,
            changed_aliases,
            has_reverse_records,
            candidates,
            fates: self.fates,
            one_family: self.one_family,
        };
        dns::sort_by_line(&mut migrated);
        Ok(migrated)
    }

    /// Takes each short target that is no host and no alias for a DHCP device. Nodes know a device only by its full name.
    fn complete_targets(&self, aliases: &mut [Alias], existing: Existing<'_>) {
        let hosts = self.owners.keys().map(|(_, name)| name);
        let names = hosts.chain(existing.hosts.iter().flat_map(|host| host.names()));
        let names = names.chain(aliases.iter().map(|alias| &alias.name));
        let short = names.filter(|name| !name.as_str().contains('.'));
        let known = sort::set(short.cloned());
        for alias in aliases {
            // `cname=laptop.lan,laptop` must not become a loop.
            if let Some(device) = alias.device.take().filter(|it| *it != alias.name)
                && !known.contains(&alias.target)
            {
                alias.target = device;
            }
        }
    }

    /// Leaves an alias out of the hosts, and adds its record.
    fn cname(&mut self, alias: Alias, why: WhyLeftOut) {
        let record = format!("{} {}", alias.name, alias.target);
        self.leave_out(alias.line, &record, why);
        self.attributes = alias.attributes;
        self.instead(alias.name.as_str(), "CNAME", alias.target.as_str());
    }

    /// Leaves out an alias whose name keeps its present target.
    fn other_target(&mut self, alias: &Alias) {
        let record = format!("{} {}", alias.name, alias.target);
        self.leave_out(alias.line, &record, WhyLeftOut::OtherTarget);
    }

    /// Adds a name to a host, unless a host with the same address has it.
    fn name(&mut self, line: u32, index: usize, name: Hostname) {
        let Some(host) = self.hosts.get_mut(index) else {
            return;
        };
        let key = (host.address, name);
        if self.owners.len() == NAMES_MAX {
            if !self.owners.contains_key(&key) {
                self.reject_names_from(line);
            }
            return;
        }
        if let hash_map::Entry::Vacant(entry) = self.owners.entry(key) {
            host.names.push(entry.key().1.clone());
            entry.insert(index);
        }
    }

    /// Leaves out the local domains without a host.
    fn check_local_domains(&mut self) {
        let backwards = |name: &str| name.chars().rev().collect::<String>();
        let domains = std::mem::take(&mut self.local_domains);
        if domains.is_empty() {
            return;
        }
        let names = self.owners.keys().map(|(_, name)| name.as_str());
        let names = sort::set(names.map(backwards));
        for (line, domain) in domains {
            let last = backwards(&domain);
            let below = format!("{last}.");
            let next = names.range(below.clone()..).next();
            if !names.contains(&last) && !next.is_some_and(|name| name.starts_with(&below)) {
                self.leave_out(line, &domain, WhyLeftOut::LocalDomain);
            }
        }
    }
}

/// The address of a name such as `5.0.0.10.in-addr.arpa` or `….ip6.arpa`.
pub(crate) fn reverse_address(name: &str) -> Option<Address> {
    let name = name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase();
    let ip: IpAddr = if let Some(octets) = name.strip_suffix(".in-addr.arpa") {
        let octets: Vec<_> = octets.split('.').rev().collect();
        octets.join(".").parse::<Ipv4Addr>().ok()?.into()
    } else {
        let digits = name.strip_suffix(".ip6.arpa")?;
        let is_digit = |digit: &str| digit.len() == 1 && digit != "+";
        if digits.split('.').count() != 32 || !digits.split('.').all(is_digit) {
            return None;
        }
        let digits: String = digits.split('.').rev().collect();
        Ipv6Addr::from_bits(u128::from_str_radix(&digits, 16).ok()?).into()
    };
    Some(Address::new(ip))
}

/// A comment on one line, shortened to the maximum length; `None` without text. The mark of an enabled line is no part of it.
pub fn one_line(text: &str) -> Option<Comment> {
    let breaks = |c: char| c.is_whitespace() || c.is_control();
    let text = hosts_formats::mark::strip(text);
    let words: Vec<_> = text.split(breaks).filter(|word| !word.is_empty()).collect();
    let text = words.join(" ");
    let end = text.floor_char_boundary(COMMENT_BYTES_MAX);
    Comment::parse(text.get(..end)?).ok()
}
