//! Fits the names into the existing settings of a dnsmasq that leaves the cluster.

use dns::ShortNames;
use dnsmasq::{Cname, HostEntry, SYSTEM_HOSTS, Settings, Value};
use hosts::Address;
use std::collections::{BTreeMap, BTreeSet};

/// The file with the directives. Its name is not that of this program: it is the user's.
pub const DNSMASQ_FILE: &str = "/etc/dnsmasq.d/local-names.conf";

/// The names of the cluster, as lines for dnsmasq.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct DnsmasqNames {
    /// Lines of a hosts file, each with one name. Only there does `expand-hosts` add the domain.
    pub hosts: Vec<String>,
    pub directives: Vec<String>,
}

impl DnsmasqNames {
    /// The lines of an export for [`crate::Resolver::Dnsmasq`].
    pub fn of_export(text: &str) -> Self {
        let mut names = Self::default();
        for line in content(text) {
            let fields = line
                .strip_prefix("host-record=")
                .map(|value| Vec::from_iter(value.split(',')));
            if let Some([name, address, ..]) = fields.as_deref() {
                names.hosts.push(format!("{address} {name}"));
            } else {
                names.directives.push(line.to_owned());
            }
        }
        names.with_single_names_as_hosts()
    }

    /// A CNAME that has become its addresses has an `address=` line. Among the user's entries, that would be a wildcard.
    fn with_single_names_as_hosts(mut self) -> Self {
        let present = BTreeSet::from_iter(self.hosts.clone());
        self.directives.retain(|line| {
            let rule = line.strip_prefix("address=/");
            match rule.and_then(|rule| rule.split_once('/')) {
                Some((name, address)) if !name.starts_with('*') => {
                    let host = format!("{address} {name}");
                    if !present.contains(&host) {
                        self.hosts.push(host);
                    }
                    false
                }
                _ => true,
            }
        });
        self
    }

    /// Leaves out the directives that the `own` settings have, and those that compete with one of them: dnsmasq does
    /// not start with an alias or a reserved address twice. `reservations` has the lines of its files with those.
    pub fn leave_out_present(&mut self, own: &Settings, reservations: &str) {
        let lines: BTreeSet<_> = own.directives().map(ToString::to_string).collect();
        let mut aliases = BTreeSet::new();
        for directive in own.directives() {
            if let Value::Cname(cname) = directive.value() {
                aliases.extend(
                    cname
                        .aliases
                        .iter()
                        .map(|alias| alias.trim_end_matches('.').to_ascii_lowercase()),
                );
            }
        }

        let all = lines
            .iter()
            .map(String::as_str)
            .chain(content(reservations))
            .map(HostEntry);
        let entries: Vec<_> = all
            .filter(|entry| entry.is_option() || !entry.0.contains('='))
            .collect();
        let addresses: BTreeSet<_> = entries.iter().filter_map(|entry| entry.address()).collect();
        let macs: BTreeSet<_> = entries.iter().flat_map(|entry| entry.macs()).collect();

        self.directives.retain(|line| {
            if let Some(cname) = line.strip_prefix("cname=").and_then(Cname::parse) {
                return !cname.aliases.iter().any(|alias| aliases.contains(*alias));
            }
            let entry = HostEntry(line);
            if entry.is_option() {
                let is_reserved = entry
                    .address()
                    .is_some_and(|address| addresses.contains(&address));
                return !is_reserved && !entry.macs().any(|mac| macs.contains(&mac));
            }
            !lines.contains(line)
        });
    }

    /// Gives a host only its short name where dnsmasq completes that. With both, an edit of the full name would give two
    /// addresses.
    pub fn leave_out_completed(&mut self, short_names: &ShortNames) {
        let mut short_lines = BTreeMap::new();
        for line in &self.hosts {
            if let Some((address, name)) = line.split_once(' ')
                && !name.contains('.')
                && let Ok(ip) = address.parse()
                && let Some(domain) = short_names.domain(Address::new(ip))
            {
                short_lines.insert(format!("{line}.{}", domain.as_str()), line.clone());
            }
        }

        // The short name takes the place of the full one, because the first line of an address gives its reverse name.
        for line in &mut self.hosts {
            if let Some(short) = short_lines.get(line) {
                line.clone_from(short);
            }
        }
        let mut seen = BTreeSet::new();
        self.hosts.retain(|line| seen.insert(line.clone()));
    }

    /// The lines for a new hosts file, and for the settings file at `path`.
    pub fn in_own_files(mut self, path: &'static str) -> Vec<(&'static str, Vec<String>)> {
        if !self.hosts.is_empty() {
            self.directives.push(format!("addn-hosts={HOSTS_FILE}"));
        }
        vec![(HOSTS_FILE, self.hosts_lines()), (path, self.directives)]
    }

    /// The lines for /etc/hosts, and for /etc/dnsmasq.conf.
    pub fn in_system_files(self) -> Vec<(&'static str, Vec<String>)> {
        vec![
            (SYSTEM_HOSTS, self.hosts_lines()),
            (MAIN_FILE, self.directives),
        ]
    }

    /// All names as directives, for a dnsmasq that can get no hosts file.
    pub fn into_directives(self) -> Vec<String> {
        let entries = self.host_entries().into_iter();
        let mut lines = Vec::from_iter(
            entries.map(|(address, names)| format!("host-record={},{address}", names.join(","))),
        );
        lines.extend(self.directives);
        lines
    }

    fn hosts_lines(&self) -> Vec<String> {
        let entries = self.host_entries().into_iter();
        entries
            .map(|(address, names)| format!("{address} {}", names.join(" ")))
            .collect()
    }

    /// The address and the names of each entry. A short name shares the entry of its full name, so one edit changes both.
    fn host_entries(&self) -> Vec<(&str, Vec<&str>)> {
        let mut entries = Vec::<(&str, Vec<&str>)>::new();
        let mut by_label = BTreeMap::new();
        for (address, name) in self.hosts.iter().filter_map(|line| line.split_once(' ')) {
            let label = name.split_once('.').map_or(name, |(label, _)| label);
            let first = *by_label.entry((address, label)).or_insert(entries.len());
            match entries.get_mut(first) {
                Some((_, names)) if name == label || *names == [label] => names.push(name),
                _ => entries.push((address, vec![name])),
            }
        }
        entries
    }
}

/// The `text` of a file, and then those of the `lines` that it lacks.
pub fn appended(text: &str, lines: &[String]) -> String {
    let mut present: BTreeSet<_> = content(text).collect();
    let missing: Vec<_> = lines
        .iter()
        .map(String::as_str)
        .filter(|line| present.insert(*line))
        .collect();
    if missing.is_empty() {
        return text.to_owned();
    }
    let gap = if text.is_empty() || text.ends_with('\n') {
        ""
    } else {
        "\n"
    };
    format!("{text}{gap}{HEADER}\n{}\n", missing.join("\n"))
}

/// The lines of a file that are neither empty nor comments.
pub fn content(text: &str) -> impl Iterator<Item = &str> {
    text.lines()
        .map(str::trim)
        .filter(|line| !line.is_empty() && !line.starts_with('#'))
}

/// The file with the hosts.
pub const HOSTS_FILE: &str = "/etc/hosts.local-names";
/// The main file of dnsmasq.
pub const MAIN_FILE: &str = "/etc/dnsmasq.conf";
const HEADER: &str = "# Names from a former router-hosts cluster. No program updates them.";
