//! The settings of a dnsmasq, from its command line or its files (dnsmasq(8)).

use crate::{Line, Range};
use hosts::Hostname;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};

/// Options by their long names, in the order in which they were read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Settings(Vec<(String, String)>);

/// A rule for a domain and all names below it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Rule {
    /// In lower case.
    pub domain: String,
    /// The server that gets its queries; `None`: dnsmasq forwards none.
    pub server: Option<String>,
}

/// The file that dnsmasq reads unless it has `no-hosts`.
pub const SYSTEM_HOSTS: &str = "/etc/hosts";

/// The directory whose files the dnsmasq of OpenWrt reads unless it has `ignore_hosts_dir`.
pub const OPENWRT_HOSTS: &str = "/tmp/hosts";

/// The options whose value is a path. That of `conf-dir` may have filters after a comma.
const PATH_OPTIONS: [&str; 10] = [
    "conf-file",
    "conf-dir",
    "servers-file",
    "addn-hosts",
    "hostsdir",
    "dhcp-hostsfile",
    "dhcp-hostsdir",
    "dhcp-leasefile",
    "resolv-file",
    "pid-file",
];

impl Settings {
    /// Parses a configuration file.
    pub fn of_file(text: &str) -> Self {
        let lines = text
            .lines()
            .filter_map(Line::parse)
            .filter(|line| !line.name.is_empty());
        Self(
            lines
                .map(|line| (line.name.into_owned(), line.value.into_owned()))
                .collect(),
        )
    }

    /// Parses the arguments of a process.
    pub fn of_arguments<'a>(mut words: impl Iterator<Item = &'a str>) -> Self {
        let mut options = Vec::new();
        while let Some(word) = words.next() {
            let (key, value) = match word.strip_prefix("--") {
                Some(long) => long.split_once('=').unwrap_or((long, "")),
                None => {
                    let mut known = VALUES.iter().chain(&SWITCHES);
                    let found =
                        known.find_map(|(short, long)| Some((*long, word.strip_prefix(short)?)));
                    let Some(found) = found else { continue };
                    found
                }
            };
            let is_apart = value.is_empty() && !word.ends_with('=');
            let value = match is_apart
                && (key.starts_with("dhcp-hosts") || VALUES.iter().any(|(_, long)| *long == key))
            {
                true => words.next().unwrap_or_default(),
                false => value,
            };
            options.push((key.to_owned(), value.to_owned()));
        }
        Self(options)
    }

    /// Adds the options of another source.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    /// The options with the wanted names.
    #[must_use]
    pub fn only(&self, is_wanted: impl Fn(&str) -> bool) -> Self {
        Self(
            self.0
                .iter()
                .filter(|it| is_wanted(&it.0))
                .cloned()
                .collect(),
        )
    }

    /// Each option with its value, which is empty for a switch.
    pub fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (&**key, &**value))
    }

    /// The files and directories that the options name.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.options()
            .filter_map(|(key, value)| Some(split_path(key, value)?.0))
    }

    /// The settings with each path replaced by the result of `map`. An option goes if its path has no replacement.
    #[must_use]
    pub fn with_paths(&self, map: impl Fn(&Path) -> Option<PathBuf>) -> Self {
        let options = self.options().filter_map(|(key, value)| {
            let value = match split_path(key, value) {
                Some((path, filters)) => format!("{}{filters}", map(path)?.display()),
                None => value.to_owned(),
            };
            Some((key.to_owned(), value))
        });
        Self(options.collect())
    }

    /// Whether dnsmasq gives addresses, and answers no names.
    pub fn is_only_for_dhcp(&self) -> bool {
        self.address().is_none() && self.has_dhcp()
    }

    /// All values of an option.
    pub fn values<'a>(&'a self, key: &'a str) -> impl Iterator<Item = &'a str> {
        let options = self.0.iter().filter(move |(other, _)| other == key);
        options.map(|(_, value)| value.as_str())
    }

    /// Whether an option is set.
    pub fn has(&self, key: &str) -> bool {
        self.values(key).next().is_some()
    }

    /// Whether dnsmasq gives IPv4 addresses. Otherwise its lease file is left over.
    pub fn has_dhcp(&self) -> bool {
        self.values("dhcp-range")
            .any(|range| Range::parse(range).is_some())
    }

    /// The DNS servers that its DHCP options give to any devices; none if it names only itself. `None` if it serves no DHCP,
    /// or has a file with further options.
    pub fn dhcp_dns_servers(&self) -> Option<Vec<Ipv4Addr>> {
        if !self.has_dhcp() || self.has("dhcp-optsfile") || self.has("dhcp-optsdir") {
            return None;
        }
        let options = self
            .values("dhcp-option")
            .chain(self.values("dhcp-option-force"));
        let options = Vec::from_iter(options.filter_map(tags_and_dns_servers));
        // An option with a tag wins over one without, so the latter reaches only the ranges that lack such a tag.
        let has_own_option = |range: &str| {
            let words = range.split(',').map(str::trim);
            let mut tags = words.map(|word| word.trim_start_matches("set:"));
            tags.any(|tag| options.iter().any(|(wanted, _)| *wanted == [tag]))
        };
        let is_overridden = self.values("dhcp-range").all(has_own_option);
        let effective = options
            .iter()
            .filter(|(tags, _)| !tags.is_empty() || !is_overridden);
        Some(
            effective
                .flat_map(|(_, servers)| servers)
                .copied()
                .collect(),
        )
    }

    /// The options that concern DHCP, as lines. Those with reservations come last.
    pub fn dhcp_lines(&self) -> String {
        let is_wanted =
            |name: &str| name.starts_with("dhcp-") || ["leasefile-ro", "port"].contains(&name);
        let others = self
            .options()
            .filter(|(name, _)| is_wanted(name) && *name != "dhcp-host");
        let all = others.chain(self.values("dhcp-host").map(|value| ("dhcp-host", value)));
        all.map(|(name, value)| {
            if value.is_empty() {
                format!("{name}\n")
            } else {
                format!("{name}={value}\n")
            }
        })
        .collect()
    }

    /// Whether dnsmasq reads this hosts file.
    pub fn reads(&self, hosts: &Path) -> bool {
        let mut more = self.values("addn-hosts").chain(self.values("hostsdir"));
        (hosts == Path::new(SYSTEM_HOSTS) && !self.has("no-hosts"))
            || more.any(|path| [Some(hosts), hosts.parent()].contains(&Some(Path::new(path))))
    }

    /// An address at which dnsmasq answers its own machine; `None` with `port=0`, as on a pure DHCP server.
    pub fn address(&self) -> Option<SocketAddr> {
        let ports = self.values("port").filter_map(|port| port.parse().ok());
        let port = ports.last().unwrap_or(53);
        let listed = self
            .values("listen-address")
            .flat_map(|list| list.split(','));
        let listed = listed.filter_map(|address| address.trim().parse::<IpAddr>().ok());
        // `interface` adds loopback, and `listen-address` alone does not.
        let listed = listed.filter(|ip| !ip.is_unspecified() && !self.has("interface"));
        let best = listed.min_by_key(|ip| (!ip.is_loopback(), ip.is_ipv6()));
        (port != 0).then(|| SocketAddr::new(best.unwrap_or(Ipv4Addr::LOCALHOST.into()), port))
    }

    /// The rules of `server`, `local` and `address` for single domains.
    pub fn rules(&self) -> Vec<Rule> {
        let servers = self.values("server").chain(self.values("local"));
        // With an address, queries of other types are still forwarded.
        let empty = self.values("address").filter(|value| value.ends_with('/'));
        let mut rules = Vec::new();
        for value in servers.chain(empty) {
            let parts = value
                .strip_prefix('/')
                .and_then(|rest| rest.rsplit_once('/'));
            let Some((domains, server)) = parts else {
                continue;
            };
            rules.extend(domains.split('/').map(|domain| Rule {
                domain: domain.trim_matches(['.', '*']).to_ascii_lowercase(),
                server: (!server.is_empty()).then(|| server.to_owned()),
            }));
        }
        rules
    }

    /// The domains to which `address` gives an address.
    pub fn addressed(&self) -> impl Iterator<Item = String> {
        let rules = self
            .values("address")
            .filter_map(|value| value.strip_prefix('/')?.rsplit_once('/'));
        let lists = rules.filter(|(_, address)| !address.is_empty());
        let domains = lists.flat_map(|(domains, _)| domains.split('/'));
        domains.map(|domain| domain.trim_matches(['.', '*']).to_ascii_lowercase())
    }

    /// Whether a rule gives this domain to a server.
    pub fn forwards(&self, domain: &str) -> bool {
        let mut rules = self.rules().into_iter();
        rules.any(|rule| rule.domain == domain && rule.server.is_some())
    }

    /// The servers that get the queries without a rule, apart from those in resolver files.
    pub fn servers(&self) -> impl Iterator<Item = SocketAddr> {
        self.values("server").filter_map(|value| {
            let server = value.split('@').next()?;
            let (ip, port) = server.split_once('#').unwrap_or((server, "53"));
            Some(SocketAddr::new(ip.parse().ok()?, port.parse().ok()?))
        })
    }

    /// The domains that its rebind protection lets pass.
    pub fn rebind_domains(&self) -> impl Iterator<Item = Hostname> {
        let domains = self
            .values("rebind-domain-ok")
            .flat_map(|value| value.split('/'));
        domains.filter_map(|domain| Hostname::parse(domain).ok())
    }

    /// The domains of its DHCP names.
    pub fn domains(&self) -> impl Iterator<Item = &str> {
        self.values("domain")
            .filter_map(|value| value.split(',').next())
    }
}

/// The path in the value of an option, and the text after it; `None` for an option without a path.
fn split_path<'a>(key: &str, value: &'a str) -> Option<(&'a Path, &'a str)> {
    let end = value.find(',').filter(|_| key == "conf-dir");
    let (path, rest) = value.split_at_checked(end.unwrap_or(value.len()))?;
    PATH_OPTIONS.contains(&key).then(|| (Path::new(path), rest))
}

/// The first two numbers of the version in the output of `dnsmasq --version` or `pihole-FTL -vv`, or in the answer for
/// `version.bind`.
pub fn version(printed: &str) -> Option<(u32, u32)> {
    let (_, rest) = printed
        .split_once("pi-hole-")
        .or(printed.split_once("Dnsmasq version "))
        .or(printed.split_once("dnsmasq-"))?;
    let (major, rest) = rest.trim_start_matches('v').split_once('.')?;
    let minor = rest.split(|c: char| !c.is_ascii_digit()).next()?;
    Some((major.parse().ok()?, minor.parse().ok()?))
}

/// Whether `conf-dir=DIRECTORY,FILTER,…` with these filters includes the file `name`.
pub fn is_included(name: &str, filters: &[&str]) -> bool {
    let is_backup = name.ends_with('~') || (name.starts_with('#') && name.ends_with('#'));
    let mut wanted = filters
        .iter()
        .filter_map(|one| one.strip_prefix('*'))
        .peekable();
    let mut unwanted = filters.iter().filter(|one| !one.starts_with('*'));
    !is_backup
        && !name.starts_with('.')
        && (wanted.peek().is_none() || wanted.any(|end| name.ends_with(end)))
        && !unwanted.any(|end| name.ends_with(end))
}

/// The words after the keyword `key` in a text in the format of resolv.conf(5).
pub fn resolv_conf<'a>(text: &'a str, key: &'a str) -> impl Iterator<Item = &'a str> {
    let lines = text.lines().map(str::split_whitespace);
    let lines = lines.filter_map(move |mut words| (words.next() == Some(key)).then_some(words));
    lines.flat_map(|words| words.take_while(|word| !word.starts_with(['#', ';'])))
}

/// The short and long names of the options that this module uses, with a value.
const VALUES: [(&str, &str); 15] = [
    ("-7", "conf-dir"),
    ("-A", "address"),
    ("-C", "conf-file"),
    ("-F", "dhcp-range"),
    ("-G", "dhcp-host"),
    ("-H", "addn-hosts"),
    ("-J", "dhcp-ignore"),
    ("-S", "server"),
    ("-X", "dhcp-lease-max"),
    ("-a", "listen-address"),
    ("-i", "interface"),
    ("-l", "dhcp-leasefile"),
    ("-p", "port"),
    ("-r", "resolv-file"),
    ("-s", "domain"),
];

/// Those without a value.
const SWITCHES: [(&str, &str); 4] = [
    ("-9", "leasefile-ro"),
    ("-R", "no-resolv"),
    ("-Z", "read-ethers"),
    ("-h", "no-hosts"),
];

/// The tags and the addresses in the value of a `dhcp-option`; `None` unless it names DNS servers.
fn tags_and_dns_servers(value: &str) -> Option<(Vec<&str>, Vec<Ipv4Addr>)> {
    let words = Vec::from_iter(value.split(',').map(str::trim));
    // Tags come before the option, which is a number or has a prefix.
    let is_option = |word: &&str| word.parse::<u16>().is_ok() || word.starts_with("option");
    let (tags, ["6" | "option:dns-server", servers @ ..]) =
        words.split_at(words.iter().position(is_option)?)
    else {
        return None;
    };
    let tags = tags.iter().map(|tag| tag.trim_start_matches("tag:"));
    let servers = servers.iter().filter_map(|word| word.parse().ok());
    Some((tags.collect(), servers.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_dns_servers_of_devices_are_those_of_option_6_with_any_tag() {
        let servers = |lines: &str| {
            Settings::of_file(&format!("dhcp-range=10.0.0.9,10.0.0.99\n{lines}")).dhcp_dns_servers()
        };
        let given = Some(vec![Ipv4Addr::new(10, 0, 0, 53)]);
        for line in [
            "dhcp-option=lan,6,10.0.0.53",
            "dhcp-option-force=tag:a, option:dns-server, 10.0.0.53",
        ] {
            assert_eq!(servers(line), given, "{line}");
        }
        for line in [
            "dhcp-option=3,10.0.0.1",
            "dhcp-option=23,6",
            "dhcp-option=option6:dns-server,[fd00::53]",
        ] {
            assert_eq!(servers(line), Some(Vec::new()), "{line}");
        }
        assert_eq!(servers("dhcp-optsfile=/etc/options"), None);
        let tagged = "dhcp-range=lan,10.0.0.9,10.0.0.99\ndhcp-option=lan,6,10.0.0.53\ndhcp-option=6,10.0.0.1";
        assert_eq!(Settings::of_file(tagged).dhcp_dns_servers(), given);
        assert_eq!(
            Settings::of_file("dhcp-option=6,10.0.0.53").dhcp_dns_servers(),
            None
        );
    }

    #[test]
    fn a_file_and_the_arguments_give_the_same_settings() {
        let file = "# no-resolv\r\nport = 54 # not 53\nno-hosts\nserver=10.0.0.1#5353\nserver=/A.lan/b.lan/\n\
                    addn-hosts=\"/tmp/hosts\"\nresolv-file=/r\n";
        let arguments = "dnsmasq -x /run/pid -p54 -h --server 10.0.0.1#5353 -S /A.lan/b.lan/ --addn-hosts=/tmp/hosts -r /r";
        for settings in [
            Settings::of_file(file),
            Settings::of_arguments(arguments.split(' ')),
        ] {
            assert_eq!(settings.address(), "127.0.0.1:54".parse().ok());
            assert!(settings.reads(Path::new("/tmp/hosts/router-hosts")));
            assert!(!settings.reads(Path::new("/etc/hosts")));
            assert!(!settings.has("no-resolv"));
            assert!(settings.values("resolv-file").eq(["/r"]));
            assert!(settings.servers().eq("10.0.0.1:5353".parse().ok()));
            let local = |domain: &str| Rule {
                domain: domain.into(),
                server: None,
            };
            assert_eq!(settings.rules(), [local("a.lan"), local("b.lan")]);
        }
    }

    #[test]
    fn the_address_is_one_at_which_dnsmasq_listens() {
        for (text, address) in [
            ("", "127.0.0.1:53"),
            ("listen-address=10.0.0.2", "10.0.0.2:53"),
            ("listen-address=10.0.0.2,::1,127.0.0.2", "127.0.0.2:53"),
            ("listen-address=10.0.0.2\ninterface=eth1", "127.0.0.1:53"),
            ("port=0", "none"),
        ] {
            let found = Settings::of_file(text).address();
            assert_eq!(found, address.parse().ok(), "{text}");
        }
    }

    #[test]
    fn the_version_is_that_of_dnsmasq_also_in_pi_hole() {
        for (printed, expected) in [
            (
                "Dnsmasq version 2.85  Copyright (c) 2000-2021",
                Some((2, 85)),
            ),
            ("Dnsmasq version 2.100rc1", Some((2, 100))),
            (
                "Version: v6.4.1\nVersion: pi-hole-v2.92test21\n",
                Some((2, 92)),
            ),
            ("Dnsmasq version pi-hole-2.81", Some((2, 81))),
            ("Dnsmasq version UNKNOWN  Copyright. 5", None),
            ("", None),
        ] {
            assert_eq!(version(printed), expected, "{printed}");
        }
    }

    #[test]
    fn a_directory_includes_files_by_their_ends() {
        for (name, filters, expected) in [
            ("a.conf", &[][..], true),
            ("a.conf~", &[], false),
            (".a.conf", &[], false),
            ("a.dpkg-old", &[".dpkg-new", ".dpkg-old"], false),
            ("a.conf", &["*.conf"], true),
            ("README", &["*.conf"], false),
        ] {
            assert_eq!(is_included(name, filters), expected, "{name} {filters:?}");
        }
    }
}
