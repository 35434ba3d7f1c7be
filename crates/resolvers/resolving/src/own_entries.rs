//! The names in a resolver's own files, and their comparison with the cluster, for the warnings about those files.
//!
//! They come from the reading that the follower converts into rows. This list needs no conversion, so it also serves a
//! resolver that is not followed, or has more entries than can be followed.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;
use std::sync::Arc;

use diagnosis::dns::UNMIGRATED_NAMES_MAX;
use dns::compare::Compared;
use dns::own_lines::{Claim, OwnLine, lines_of_dnsmasq, of_hosts_line};
use dns::{ShortNames, View};
use dnsmasq::fallback::address_of;
use dnsmasq::{Directive, HostEntry, Key, Settings, Target, Value};
use entries::{Syntax, unread_sources};
use findings::faults::following::{FollowFault, RepeatedEntry, SkippedEntry};
use following::{EntryList, Location};
use hosts::{Address, Data, Home, Host, Hostname, Names, Projection, RecordName, RecordType};
use proto::cluster::Fault;
use publish::unbound::settings::LINES_MAX;

/// The first entries of one resolver, without those that block a name or have a loopback address.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OwnEntries {
    entries: Vec<OwnEntry>,
    /// The settings that name a source which the node does not read.
    unread: Vec<SkippedEntry>,
    /// Whether the files of an Unbound have more lines than were read.
    is_cut: bool,
}

/// One name of an entry.
#[derive(Clone, PartialEq, Eq, Debug)]
struct OwnEntry {
    name: RecordName,
    claim: Claim,
    /// Its list and line. `None` if it may stay beside an equal row: a static lease, or a rule of AdGuard Home.
    line: Option<(Arc<Location>, u32)>,
}

/// A name, with its address if it has one.
pub(crate) type Entry = (RecordName, Option<IpAddr>);

impl OwnEntries {
    pub(crate) fn of_dnsmasq(lists: &[EntryList]) -> Self {
        let mut own = Self::with_unread(lists);
        let mut options = Settings::default();
        for list in lists.iter().filter(|list| list.syntax == Syntax::Dnsmasq) {
            let settings = Settings::of_file_at(Path::new(""), &list.text);
            let location = Arc::new(list.location.clone());
            for line in lines_of_dnsmasq(&settings) {
                own.add_line(&line.name, line.claim, Some((&location, line.place.line)));
            }
            for directive in settings.directives() {
                let line = directive.place().map(|place| (&location, place.line));
                for (name, address) in wildcards_of(directive) {
                    own.add(name, Claim::Address(address), line);
                }
            }
            options.extend(settings);
        }

        // OpenWrt generates a line of a hosts file for a static lease.
        let leased = leased_names(lists);
        let short_names = ShortNames::of(&options);
        for list in lists.iter().filter(|list| list.syntax == Syntax::Hosts) {
            let location = Arc::new(list.location.clone());
            for (number, text) in (1..).zip(list.text.lines()) {
                for (name, claim) in of_hosts_line(text, &short_names) {
                    let is_lease = matches!(claim, Claim::Address(address)
                        if leased.contains(&(address, first_label(&name).to_owned())));
                    let line = if is_lease {
                        None
                    } else {
                        Some((&location, number))
                    };
                    own.add_line(&name, claim, line);
                }
            }
        }
        own
    }

    /// `lines` are those of the `lists`.
    pub(crate) fn of_unbound(lines: &[OwnLine], lists: &[EntryList]) -> Self {
        let mut own = Self::with_unread(lists);
        own.is_cut = lines.len() >= LINES_MAX;
        for of_file in lines.chunk_by(|one, next| one.place.file == next.place.file) {
            let mut location = None;
            for OwnLine { place, name, claim } in of_file {
                let file = || Arc::new(Location::File(place.file.to_path_buf()));
                let location = &*location.get_or_insert_with(file);
                own.add_line(name, *claim, Some((location, place.line)));
            }
        }
        own
    }

    /// `names` have an address unless they are CNAMEs.
    pub(crate) fn of_adguard(names: &[(String, Option<IpAddr>)]) -> Self {
        let mut own = Self::default();
        for (name, address) in names {
            if let Ok(name) = name.parse() {
                let cname = Claim::Record(Some(RecordType::CNAME));
                own.add(name, address.map_or(cname, Claim::Address), None);
            }
        }
        own
    }

    fn with_unread(lists: &[EntryList]) -> Self {
        let mut own = Self::default();
        for list in lists.iter().filter(|list| list.syntax != Syntax::Hosts) {
            let remarks = unread_sources(&[list.to_file()]).into_iter();
            own.unread
                .extend(remarks.map(|remark| list.location.skipped(remark)));
        }
        own.unread.truncate(UNREAD_MAX);
        own
    }

    /// A `*` beside an address is no wildcard in a line of a file, so following would not take it.
    fn add_line(&mut self, name: &str, claim: Claim, line: Option<(&Arc<Location>, usize)>) {
        let Ok(name) = name.parse::<RecordName>() else {
            return;
        };
        if name.wildcard && matches!(claim, Claim::Address(_)) {
            return;
        }
        self.add(name, claim, line);
    }

    fn add(&mut self, name: RecordName, claim: Claim, line: Option<(&Arc<Location>, usize)>) {
        let line = line.map(|(location, number)| {
            (
                Arc::clone(location),
                u32::try_from(number).unwrap_or(u32::MAX),
            )
        });
        let gives_name = match claim {
            Claim::Address(address) => is_of_device(address),
            Claim::Record(kind) => kind.is_some_and(|kind| kind != RecordType::PTR),
            Claim::Domain => false,
        };
        if gives_name && !is_of_system(&name) && self.entries.len() < ENTRIES_MAX {
            self.entries.push(OwnEntry { name, claim, line });
        }
    }

    /// The names of the machine: those that begin like its `host_name`, and have its `address`.
    pub(crate) fn machine_names(&self, host_name: &str, address: IpAddr) -> Vec<Hostname> {
        let mut names = Vec::new();
        for OwnEntry { name, claim, .. } in &self.entries {
            if !name.wildcard && is_machine_name(name.hostname.as_str(), *claim, host_name, address)
            {
                names.push(name.hostname.clone());
            }
        }
        names
    }

    /// The first names that the cluster lacks, apart from those `of_machine`.
    pub(crate) fn unshared(&self, of_machine: &[Hostname], view: &View) -> Vec<String> {
        let entries = self.without(of_machine).map(|entry| match entry.claim {
            Claim::Address(address) => (entry.name.clone(), Some(address)),
            Claim::Record(_) | Claim::Domain => (entry.name.clone(), None),
        });
        missing(entries, view)
    }

    /// Keeps those of the `names` of a running Unbound that are known to be in none of its files.
    pub(crate) fn keep_unknown(&self, names: &mut BTreeSet<String>) {
        let known = BTreeSet::from_iter(self.entries.iter().map(|entry| &entry.name));
        let is_unknown =
            |name: RecordName| !name.wildcard && !is_of_system(&name) && !known.contains(&name);
        names.retain(|name| !self.is_cut && name.parse().is_ok_and(is_unknown));
    }

    /// The sources that are not read, and the first entry that repeats a name in `rows`, apart from those `of_machine`.
    pub(crate) fn faults(&self, of_machine: &[Hostname], rows: &Projection) -> Vec<Fault> {
        let unread = self.unread.iter().cloned();
        let unread = unread.map(|entry| FollowFault::Skipped { entry, more: 0 });
        let to_wire = |fault: FollowFault| {
            let (code, values) = fault.to_values();
            let code = code.as_str().to_owned();
            Fault { code, values }
        };
        let faults = unread.chain(self.repeated(of_machine, rows));
        faults.map(to_wire).collect()
    }

    fn repeated(&self, of_machine: &[Hostname], rows: &Projection) -> Option<FollowFault> {
        let mut repeated = Vec::new();
        let mut reported = None;
        for entry in self.without(of_machine) {
            let mut holders = rows.stored_at(&entry.name).into_iter();
            if let Some(line @ (location, number)) = &entry.line
                && let Some(row) = holders.find(|row| entry.repeats(row))
                && reported.replace(line) != Some(line)
            {
                repeated.push(RepeatedEntry {
                    name: entry.name.to_string(),
                    place: location.place(*number, entry.key()),
                    is_adoptable: is_cured_by_following(row),
                });
            }
        }
        FollowFault::of_repeated(&repeated)
    }

    fn without(&self, names: &[Hostname]) -> impl Iterator<Item = &OwnEntry> {
        let entries = self.entries.iter();
        entries.filter(|entry| entry.name.wildcard || !names.contains(&entry.name.hostname))
    }
}

impl OwnEntry {
    /// Its option of dnsmasq, as far as its page depends on that.
    fn key(&self) -> Key {
        match self.claim {
            Claim::Address(_) if self.name.wildcard => Key::Address,
            claim => claim.key(),
        }
    }

    /// Whether a `row` with its name would answer in its place. The row of a machine exists for the other resolvers.
    fn repeats(&self, row: &Host) -> bool {
        if !row.enabled || matches!(row.home(), Home::Machine(_)) {
            return false;
        }
        match self.claim {
            Claim::Address(address) => address_of(row) == Some(address),
            // A CNAME of a host can be stored as its alias.
            Claim::Record(Some(RecordType::CNAME)) if !row.is_record() => {
                row.hostname != self.name.hostname
            }
            Claim::Record(kind) => kind == Some(row.data.kind()),
            Claim::Domain => false,
        }
    }
}

/// Whether `dns follow` ends the repetition of `row`: it adopts the row, or two followed resolvers have equal files.
fn is_cured_by_following(row: &Host) -> bool {
    match row.home() {
        Home::Resolver(_) => true,
        Home::Cluster => row.mac.is_none() && row.policy.is_none() && row.expires.is_none(),
        Home::File(_) | Home::DnsKey(_) | Home::Machine(_) => false,
    }
}

/// Whether `name` begins like the `host_name` of a machine, and has its `address`.
pub(crate) fn is_machine_name(name: &str, claim: Claim, host_name: &str, address: IpAddr) -> bool {
    claim == Claim::Address(address)
        && is_of_device(address)
        && first_label(name).eq_ignore_ascii_case(first_label(host_name))
}

/// The address of each static lease with each of its words, one of which is its name.
fn leased_names(lists: &[EntryList]) -> BTreeSet<(IpAddr, String)> {
    let mut names = BTreeSet::new();
    for list in lists.iter().filter(|list| list.syntax != Syntax::Hosts) {
        for lease in list.text.lines().map(HostEntry) {
            if (lease.is_option() || list.syntax != Syntax::Dnsmasq)
                && let Some(address) = lease.address()
            {
                let words = lease.fields().map(str::to_ascii_lowercase);
                names.extend(words.map(|word| (address.into(), word)));
            }
        }
    }
    names
}

/// The wildcards of an `address=` rule that blocks nothing, each with its address.
pub(crate) fn wildcards_of(directive: &Directive) -> Vec<(RecordName, IpAddr)> {
    let mut wildcards = Vec::new();
    if let Value::Rule(rule) = directive.value()
        && let Target::Address(address) = rule.target
        && let Ok(ip) = address.parse::<IpAddr>()
        && is_of_device(ip)
    {
        let names = rule
            .domains()
            .filter_map(|domain| format!("*.{domain}").parse::<RecordName>().ok());
        wildcards.extend(names.map(|name| (name, ip)));
    }
    wildcards
}

/// The first names that the cluster neither has, nor answers alike through a wildcard, a lease or a short name.
pub(crate) fn missing(entries: impl IntoIterator<Item = Entry>, view: &View) -> Vec<String> {
    let names = Names::of(view.visible());
    let mut missing = BTreeSet::new();
    for (name, address) in entries {
        if !names.data(&name).is_empty() {
            continue;
        }
        let is_answered_alike = address.is_some_and(|ip| {
            let data = Data::from(Address::new(ip));
            let rows = Compared::new(view, name.clone()).rows;
            rows.iter().any(|row| row.cluster.data.contains(&data))
        });
        if !is_answered_alike {
            missing.insert(name.to_string());
        }
        if missing.len() == UNMIGRATED_NAMES_MAX {
            break;
        }
    }
    missing.into_iter().collect()
}

fn first_label(name: &str) -> &str {
    name.split('.').next().unwrap_or_default()
}

fn is_of_system(name: &RecordName) -> bool {
    let label = name.hostname.first_label();
    label == "localhost" || label.starts_with("ip6-")
}

const fn is_of_device(ip: IpAddr) -> bool {
    !(ip.is_unspecified() || ip.is_loopback() || ip.is_multicast())
}

const ENTRIES_MAX: usize = 10_000;

/// The most sources that a report names.
const UNREAD_MAX: usize = 8;

#[cfg(test)]
mod tests {
    use dns::Zones;
    use hosts::{HostFields, Tag, Tags};

    use super::*;

    fn entries(options: &str, hosts: &str) -> OwnEntries {
        let list = |path: &str, syntax, text: &str| EntryList {
            location: Location::File(path.into()),
            syntax,
            text: text.to_owned(),
        };
        OwnEntries::of_dnsmasq(&[
            list("/etc/dnsmasq.conf", Syntax::Dnsmasq, options),
            list("/etc/hosts", Syntax::Hosts, hosts),
        ])
    }

    fn unshared(own: &OwnEntries) -> Vec<String> {
        let view = View::new(&Projection::default(), None, Zones::new(Vec::new(), true));
        own.unshared(&own.machine_names("attic", [10, 0, 0, 2].into()), &view)
    }

    #[test]
    fn a_star_in_a_hosts_file_is_nothing_to_follow() {
        let own = entries(
            "cname=*.app.lan,store.lan",
            "10.0.0.9 *.store.lan store.lan",
        );
        assert_eq!(unshared(&own), ["*.app.lan", "store.lan"]);
    }

    #[test]
    fn a_name_that_begins_like_the_machine_is_unshared_at_another_address() {
        let hosts = "10.0.0.2 attic.lan\nfd00::2 attic.lan\n10.0.0.20 attic.example.com";
        assert_eq!(unshared(&entries("", hosts)), ["attic.example.com"]);
    }

    #[test]
    fn an_entry_repeats_the_cluster_unless_it_is_a_lease_or_of_a_machine() {
        let mut rows = [
            ("nas.lan", "A", "10.0.0.7"),
            ("tv.lan", "A", "10.0.0.8"),
            ("apps.lan", "A", "10.0.0.9"),
            ("*.apps.lan", "A", "10.0.0.9"),
            ("files.lan", "CNAME", "nas.lan"),
            ("cellar.lan", "A", "10.0.0.3"),
        ]
        .map(|(name, kind, data)| HostFields::parse_record(name, kind, data).unwrap());
        rows[5].tags = Tags::new(vec![Tag::parse("address-of-node:cellar").unwrap()]).unwrap();
        let cluster = Projection::default().with_rows(&rows);
        let repeated = |options, hosts| {
            let fault = entries(options, hosts).repeated(&[], &cluster)?;
            Some(fault.to_values().1[..3].join(" "))
        };

        let options = "address=/apps.lan/10.0.0.1\ndhcp-host=00:00:5e:00:53:01,10.0.0.8,tv";
        let hosts = "10.0.0.8 tv.lan\n10.0.0.3 cellar.lan\n10.0.0.70 nas.lan\n10.0.0.6 new.lan";
        assert_eq!(repeated(options, hosts), None);
        assert_eq!(repeated("", hosts).unwrap(), "tv.lan /etc/hosts:1 0");
        assert_eq!(
            repeated("address=/apps.lan/10.0.0.9", "").unwrap(),
            "*.apps.lan /etc/dnsmasq.conf:1 0"
        );
        assert_eq!(
            repeated("cname=files.lan,nas.lan", "10.0.0.7 nas.lan").unwrap(),
            "files.lan /etc/dnsmasq.conf:1 1"
        );
    }
}
