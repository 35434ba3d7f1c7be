//! What the settings and the hosts files of a dnsmasq mean for the names of leases that it gets.

use dns::ShortNames;
use dns::own_lines::{Claim, of_dnsmasq};
use dnsmasq::{Key, Line, Settings};
use hosts::{Address, Hostname, Projection, RecordName};
use leases::{DhcpSettings, LocalResolver, Names, SECOND_FILE_HEADER};
use proto::cluster::LeaseLimits;
use publish::resolver_settings::{ResolverSettings, dhcp_text, text};
use publish::{Work, readable};
use raft_store::blocking::run_blocking;

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use tokio::task::JoinError;
use tokio::time::Instant;

/// The pools and the own short names of a dnsmasq.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct DnsmasqFacts {
    pools: Vec<dnsmasq::Range>,
    completion: ShortNames,
    /// Sorted, each with its address, if its entry has one. `None` if the hosts files are unknown.
    short_names: Option<Vec<(String, Option<IpAddr>)>>,
}

impl DnsmasqFacts {
    /// `dhcp` is the text for [`DhcpSettings::parse`], and `hosts` has the lines of the hosts files.
    pub(super) fn new(settings: &Settings, dhcp: &str, hosts: Option<&str>) -> Self {
        let dhcp = DhcpSettings::parse(dhcp, "");
        Self {
            pools: dhcp.ranges().to_vec(),
            completion: ShortNames::of(settings),
            short_names: hosts.map(|hosts| short_names(settings, &dhcp, hosts)),
        }
    }

    fn has_in_pool(&self, address: Ipv4Addr) -> bool {
        self.pools.iter().any(|pool| pool.has_in_pool(address))
    }

    /// The domain that `expand-hosts` would add to the first label of `name`, unless it is that of `name`.
    fn other_domain(&self, name: &Hostname, address: Address) -> Option<&Hostname> {
        let (_, domain) = name.as_str().split_once('.')?;
        self.completion
            .domain(address)
            .filter(|added| added.as_str() != domain)
    }

    /// Reads the files of the dnsmasq on this machine. Blocks.
    fn read(settings: &Settings) -> Self {
        let mut hosts = String::new();
        for file in files(settings.hosts_paths().map(PathBuf::from).collect()) {
            let content = text(&file);
            if !content.starts_with(SECOND_FILE_HEADER) {
                hosts.extend([&content, "\n"]);
            }
        }
        Self::new(settings, &dhcp_text(settings, None), Some(&hosts))
    }

    /// The modification times of the files that [`Self::read`] reads. Blocks.
    fn file_times(settings: &Settings) -> Vec<Option<SystemTime>> {
        let paths = settings.hosts_paths().chain(settings.reservation_paths());
        let files = files(paths.map(PathBuf::from).collect());
        files
            .iter()
            .map(|file| Some(readable::status(file).ok()?.modified()))
            .collect()
    }
}

/// The facts of the dnsmasq on this machine, and what they were read from.
#[derive(Default)]
pub(super) struct OwnDnsmasq {
    /// `None` without complete settings.
    pub(super) facts: Option<Arc<DnsmasqFacts>>,
    settings: Option<Arc<ResolverSettings>>,
    file_times: Vec<Option<SystemTime>>,
    checked: Option<Instant>,
}

impl OwnDnsmasq {
    /// Follows the settings and the files, and returns whether the facts have changed.
    pub(super) async fn refresh(
        &mut self,
        found: Option<Arc<ResolverSettings>>,
        work: Work,
    ) -> Result<bool, JoinError> {
        let is_same = self.settings == found;
        if is_same
            && self
                .checked
                .is_some_and(|checked| checked.elapsed() < CHECK_INTERVAL)
        {
            return Ok(false);
        }
        self.settings.clone_from(&found);
        self.checked = Some(Instant::now());
        let Some(found) = found.filter(|found| found.problem.is_none()) else {
            return Ok(self.facts.take().is_some());
        };

        let known_times = self.file_times.clone();
        let read = move || {
            let times = DnsmasqFacts::file_times(&found.settings);
            if is_same && times == known_times {
                return None;
            }
            Some((times, DnsmasqFacts::read(&found.settings)))
        };
        let Some((times, facts)) = run_blocking(work, read).await? else {
            return Ok(false);
        };
        let has_changed = self.facts.as_deref() != Some(&facts);
        self.file_times = times;
        self.facts = Some(Arc::new(facts));
        Ok(has_changed)
    }
}

/// These paths, with each directory replaced by its files.
fn files(paths: Vec<PathBuf>) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for path in paths {
        match readable::list(&path) {
            Ok(entries) => files.extend(entries),
            Err(_) => files.push(path),
        }
    }
    files.truncate(FILES_MAX);
    files
}

fn short_names(
    settings: &Settings,
    dhcp: &DhcpSettings<'_>,
    hosts: &str,
) -> Vec<(String, Option<IpAddr>)> {
    let mut names = Vec::new();
    let mut add = |name: &str, address: Option<IpAddr>| {
        if !name.contains('.') {
            names.push((name.to_ascii_lowercase(), address));
        }
    };

    for (name, claim) in of_dnsmasq(settings) {
        match claim {
            Claim::Address(address) => add(&name, Some(address)),
            Claim::Record(_) | Claim::Domain => add(&name, None),
        }
    }
    for option in settings.directives().map(ToString::to_string) {
        if let Some(Line { name, value, .. }) = Line::parse(&option)
            && Key::of(&name) == Key::InterfaceName
        {
            add(value.split(',').next().unwrap_or_default().trim(), None);
        }
    }
    if dhcp.serves() {
        for (name, address) in dhcp.reserved_names() {
            add(name, address.map(IpAddr::V4));
        }
    }
    for line in hosts.lines() {
        let mut words = line
            .split('#')
            .next()
            .unwrap_or_default()
            .split_ascii_whitespace();
        let address = words.next().and_then(|word| word.parse().ok());
        for name in words {
            add(name, address);
        }
    }
    hosts::sort::ascending(&mut names);
    names
}

/// The resolver of a node or a router, beside one state of the records.
pub(super) struct ResolverBeside<'a> {
    /// A result of [`Projection::beside`].
    pub(super) view: &'a Projection,
    /// The completion that gives hosts further names.
    pub(super) completion: &'a ShortNames,
    /// `None` unless it is a dnsmasq with known settings.
    pub(super) facts: Option<&'a DnsmasqFacts>,
    /// As [`LocalResolver::names_lease`].
    pub(super) names_lease: &'a dyn Fn(Ipv4Addr) -> bool,
}

impl LocalResolver for ResolverBeside<'_> {
    fn completed(&self, name: &Hostname) -> Vec<Address> {
        let records = self.view.with_own_entries();
        let hosts = self.completion.completed(records, name.as_str());
        hosts.iter().filter_map(|host| host.address()).collect()
    }

    fn names_lease(&self, address: Ipv4Addr) -> bool {
        (self.names_lease)(address)
    }

    fn has_static_lease(&self, name: &Hostname) -> bool {
        let name = RecordName::from(name.clone());
        if !self.view.leaves_to_resolver(&name) {
            return false;
        }
        let rows = self.view.with_own_entries().stored_at(&name);
        rows.iter().any(|row| row.mac.is_some())
    }

    fn has_in_pool(&self, address: Ipv4Addr) -> bool {
        self.facts.is_none_or(|facts| facts.has_in_pool(address))
    }

    fn accepts_short_name(&self, name: &Hostname, leased: Ipv4Addr, address: Address) -> bool {
        let Some(facts) = self.facts else {
            return false;
        };
        let Some(own) = &facts.short_names else {
            return false;
        };
        let (label, _) = name.as_str().split_once('.').unwrap_or_default();
        let first = own.partition_point(|(short, _)| short.as_str() < label);
        let is_taken = own
            .iter()
            .skip(first)
            .take_while(|(short, _)| short == label)
            .any(|(_, holder)| *holder != Some(IpAddr::V4(leased)));
        !is_taken && facts.other_domain(name, address).is_none()
    }
}

/// What the dnsmasq of the node or router `machine` lacks of the devices of other DHCP servers; `None` if nothing.
pub(super) fn limits(
    facts: Option<&DnsmasqFacts>,
    names: &Names,
    machine: &str,
) -> Option<LeaseLimits> {
    let mut limits = LeaseLimits::default();
    for row in names.rows() {
        if !row.is_named_device() || *row.node == *machine {
            continue;
        }
        limits.has_unread_files = facts.is_none_or(|facts| facts.short_names.is_none());
        let Some(facts) = facts else {
            break;
        };
        if let Some(name) = &row.node_name
            && facts.has_in_pool(row.address)
        {
            name.as_str().clone_into(&mut limits.long_reverse_name);
        }
        if let Some(domain) = facts.other_domain(&row.name, Address::new(row.address.into())) {
            domain.as_str().clone_into(&mut limits.other_domain);
        }
    }
    (limits != LeaseLimits::default()).then_some(limits)
}

/// The least time between two looks at the files: every second round of an idle node.
const CHECK_INTERVAL: Duration = Duration::from_millis(1500);

/// The most hosts files that are read.
const FILES_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;
    use hosts::{FollowedEntries, HostFields, Owner, ResolverEntries};

    #[test]
    fn only_a_followed_entry_with_a_mac_is_an_own_static_lease() {
        let host = |name: &str, number: u8, mac: &str| HostFields {
            mac: mac.parse().ok(),
            ..HostFields::new(
                Address::new([10, 0, 0, number].into()),
                Hostname::parse(name).unwrap(),
            )
        };
        let followed = FollowedEntries {
            edited: Default::default(),
            owner: Owner::of_resolver("attic"),
            rows: Some(vec![
                host("cam.lan", 1, "02:00:00:00:00:01"),
                host("nas.lan", 2, ""),
            ]),
        };
        let entries = ResolverEntries {
            followed: Some(Arc::new(followed)),
            ..ResolverEntries::default()
        };
        let cluster = Projection::new().with_rows(&[host("tv.lan", 3, "02:00:00:00:00:03")]);
        let resolver = ResolverBeside {
            view: &cluster.beside(&entries),
            completion: &ShortNames::default(),
            facts: None,
            names_lease: &|_| true,
        };
        let found = ["cam.lan", "nas.lan", "tv.lan"]
            .map(|name| resolver.has_static_lease(&Hostname::parse(name).unwrap()));
        assert_eq!(found, [true, false, false]);
    }

    #[test]
    fn a_short_name_is_accepted_unless_dnsmasq_has_another_use_for_it() {
        let pool = "dhcp-range=10.0.0.100,10.0.0.200";
        let reserved = "dhcp-host=02:00:00:00:00:01,phone";
        for (options, hosts, is_accepted) in [
            (
                "domain=lan\nexpand-hosts",
                Some("10.0.0.9 tv # phone"),
                true,
            ),
            ("domain=home\nexpand-hosts", Some(""), false),
            ("", None, false),
            ("", Some("127.0.1.1 phone.home Phone"), false),
            ("", Some("10.0.0.5 phone"), true),
            ("host-record=phone,10.0.0.9", Some(""), false),
            ("interface-name=phone,eth0", Some(""), false),
            ("local=/phone/", Some(""), false),
            (reserved, Some(""), true),
            (&format!("{pool}\n{reserved}"), Some(""), false),
            (&format!("{pool}\n{reserved},10.0.0.5"), Some(""), true),
        ] {
            let settings = Settings::of_file(options);
            let facts = DnsmasqFacts::new(&settings, &settings.dhcp_lines(), hosts);
            let resolver = ResolverBeside {
                view: &Projection::new(),
                completion: &ShortNames::default(),
                facts: Some(&facts),
                names_lease: &|_| true,
            };
            let leased = Ipv4Addr::new(10, 0, 0, 5);
            let name = Hostname::parse("phone.lan").unwrap();
            let found = resolver.accepts_short_name(&name, leased, Address::new(leased.into()));
            assert_eq!(found, is_accepted, "{options} {hosts:?}");
        }
    }
}
