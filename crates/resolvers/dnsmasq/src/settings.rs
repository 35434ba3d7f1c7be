//! The settings of a dnsmasq, from its command line or its files (dnsmasq(8)).

use crate::dhcp::{AddressOption, is_proxy};
use crate::domain::{plain_server, server_address};
use crate::line::words;
use crate::{
    Directive, Domain, DomainRule, Key, Line, PathOption, Place, Range, Switch, Target, Value,
};
use hosts::Hostname;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The options of a dnsmasq, in the order in which they were read.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Settings(Vec<Directive>);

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

impl Settings {
    /// Parses lines of a configuration that come from no known file.
    pub fn of_file(text: &str) -> Self {
        Self::parse(text, None)
    }

    /// Parses the text of the file at `path`. Each directive gets its place.
    pub fn of_file_at(path: &Path, text: &str) -> Self {
        Self::parse(text, Some(&path.into()))
    }

    fn parse(text: &str, file: Option<&Arc<Path>>) -> Self {
        let mut directives = Vec::new();
        for (line, content) in (1..).zip(text.lines()) {
            if let Some(Line { name, value, .. }) = Line::parse(content)
                && !name.is_empty()
            {
                let place = file.cloned().map(|file| Place { file, line });
                directives.push(Directive::new(&name, &value, place));
            }
        }
        Self(directives)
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
            options.push(Directive::new(key, value, None));
        }
        Self(options)
    }

    /// Adds the options of another source.
    pub fn extend(&mut self, other: Self) {
        self.0.extend(other.0);
    }

    pub(crate) fn push(&mut self, option: Directive) {
        self.0.push(option);
    }

    /// The wanted options.
    #[must_use]
    pub fn only(&self, is_wanted: impl Fn(&Directive) -> bool) -> Self {
        Self(
            self.directives()
                .filter(|directive| is_wanted(directive))
                .cloned()
                .collect(),
        )
    }

    /// The `domain` options alone, for a caller that asks about many addresses.
    #[must_use]
    pub fn only_domains(&self) -> Self {
        self.only(|directive| directive.key == Key::Domain)
    }

    /// All options.
    pub fn directives(&self) -> impl Iterator<Item = &Directive> {
        self.0.iter()
    }

    /// Whether a switch is set.
    pub fn is_on(&self, switch: Switch) -> bool {
        self.has(Key::Switch(switch))
    }

    /// Whether this option is set, also with an unmounted path.
    pub fn has_path(&self, option: PathOption) -> bool {
        self.has(Key::Path(option))
    }

    /// The files and directories of this machine that the options name.
    pub fn paths(&self) -> impl Iterator<Item = &Path> {
        self.mounted().filter_map(Directive::path)
    }

    /// The files or directories of this machine that one option names.
    pub fn paths_of(&self, option: PathOption) -> impl Iterator<Item = &Path> {
        self.mounted()
            .filter(move |directive| directive.key == Key::Path(option))
            .filter_map(Directive::path)
    }

    /// The directories of this machine that `conf-dir` names, each with its filters for [`is_included`].
    pub fn directories(&self) -> impl Iterator<Item = (&Path, Vec<&str>)> {
        self.mounted()
            .filter_map(|directive| match directive.value() {
                Value::Path {
                    option: PathOption::ConfDir,
                    path,
                    filters,
                } => Some((path, filters)),
                _ => None,
            })
    }

    /// Each `servers-file`, also with an unmounted path. dnsmasq does not start with more than one.
    pub fn servers_files(&self) -> impl Iterator<Item = &Directive> {
        self.with_key(Key::Path(PathOption::ServersFile))
    }

    /// Whether a `servers-file` names another path than `own`.
    pub fn has_other_servers_file(&self, own: &Path) -> bool {
        self.servers_files()
            .any(|directive| directive.path() != Some(own))
    }

    /// The lease file, if an option names one on this machine.
    pub fn lease_file(&self) -> Option<&Path> {
        self.paths_of(PathOption::LeaseFile).last()
    }

    /// The settings with each path replaced by the result of `map`. An option without a replacement keeps its path, and
    /// [is unmounted](Directive::is_unmounted).
    #[must_use]
    pub fn with_paths(&self, map: impl Fn(&Path) -> Option<PathBuf>) -> Self {
        Self(
            self.directives()
                .map(|directive| directive.with_path(&map))
                .collect(),
        )
    }

    /// The [unmounted](Directive::is_unmounted) paths that can have entries. `/usr` has only files of the image, such as the
    /// trust anchors.
    pub fn unmounted_sources(&self) -> impl Iterator<Item = &Path> {
        let unmounted = self.directives().filter(|option| option.is_unmounted());
        let sources = unmounted.filter(|option| {
            matches!(
                option.key,
                Key::Path(
                    PathOption::ConfFile
                        | PathOption::ConfDir
                        | PathOption::AddnHosts
                        | PathOption::HostsDir
                        | PathOption::DhcpHostsFile
                        | PathOption::DhcpHostsDir
                )
            )
        });
        let paths = sources.filter_map(Directive::path);
        paths.filter(|path| !path.starts_with("/usr"))
    }

    /// Whether dnsmasq gives addresses, and answers no names.
    pub fn is_only_for_dhcp(&self) -> bool {
        self.address().is_none() && self.has_dhcp()
    }

    /// Each `dhcp-range`, also those of IPv6 and of a proxy.
    pub fn dhcp_ranges(&self) -> impl Iterator<Item = &Directive> {
        self.with_key(Key::DhcpRange)
    }

    /// The `dhcp-range` whose pool has this address.
    pub fn pool_with(&self, address: Ipv4Addr) -> Option<&Directive> {
        self.dhcp_ranges().find(|directive| {
            Range::parse(&directive.text).is_some_and(|range| range.has_in_pool(address))
        })
    }

    /// Whether dnsmasq has the port of DHCP only to add boot options to the leases of another server.
    pub fn is_only_dhcp_proxy(&self) -> bool {
        self.values(Key::DhcpRange).any(is_proxy) && !self.has_dhcp()
    }

    /// Whether dnsmasq gives IPv4 addresses. Otherwise its lease file is left over.
    pub fn has_dhcp(&self) -> bool {
        self.values(Key::DhcpRange)
            .any(|range| Range::parse(range).is_some())
    }

    /// The DNS servers that its DHCP options give to any devices; none if it names only itself. `None` if it serves no DHCP,
    /// or has a file with further options.
    pub fn dhcp_dns_servers(&self) -> Option<Vec<Ipv4Addr>> {
        if !self.has_dhcp() || self.has(Key::DhcpOptionFiles) {
            return None;
        }
        let options = self.values(Key::DhcpOption);
        let options =
            Vec::from_iter(options.filter_map(|value| AddressOption::DnsServer.parse(value)));
        // An option with a tag wins over one without, so the latter reaches only the ranges that lack such a tag.
        let has_own_option = |range: &str| {
            let words = range.split(',').map(str::trim);
            let mut tags = words.map(|word| word.trim_start_matches("set:"));
            tags.any(|tag| options.iter().any(|(wanted, _)| *wanted == [tag]))
        };
        let is_overridden = self.values(Key::DhcpRange).all(has_own_option);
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
        let (hosts, others): (Vec<_>, Vec<_>) = self
            .mounted()
            .filter(|directive| {
                directive.has_dhcp_prefix()
                    || matches!(directive.key, Key::Switch(Switch::LeasefileRo) | Key::Port)
            })
            .partition(|directive| directive.key == Key::DhcpHost);
        others
            .into_iter()
            .chain(hosts)
            .map(|directive| format!("{directive}\n"))
            .collect()
    }

    /// The files and directories with reservations that dnsmasq reads.
    pub fn reservation_paths(&self) -> impl Iterator<Item = &Path> {
        let ethers = self
            .is_on(Switch::ReadEthers)
            .then_some(Path::new("/etc/ethers"));
        self.paths_of(PathOption::DhcpHostsFile)
            .chain(self.paths_of(PathOption::DhcpHostsDir))
            .chain(ethers)
    }

    /// The hosts files that dnsmasq reads, and its directories of such files.
    pub fn hosts_paths(&self) -> impl Iterator<Item = &Path> {
        let system = (!self.is_on(Switch::NoHosts)).then_some(Path::new(SYSTEM_HOSTS));
        self.paths_of(PathOption::AddnHosts)
            .chain(self.paths_of(PathOption::HostsDir))
            .chain(system)
    }

    /// Whether dnsmasq reads this hosts file.
    pub fn reads(&self, hosts: &Path) -> bool {
        self.hosts_paths()
            .any(|path| path == hosts || Some(path) == hosts.parent())
    }

    /// An address at which dnsmasq answers its own machine; `None` with `port=0`, as on a pure DHCP server.
    pub fn address(&self) -> Option<SocketAddr> {
        let ports = self.values(Key::Port).filter_map(|port| port.parse().ok());
        let port = ports.last().unwrap_or(53);
        // `interface` adds loopback, and `listen-address` alone does not.
        let listed = self
            .listen_addresses()
            .filter(|ip| !ip.is_unspecified() && !self.has(Key::Interface));
        let best = listed.min_by_key(|ip| (!ip.is_loopback(), ip.is_ipv6()));
        (port != 0).then(|| SocketAddr::new(best.unwrap_or(Ipv4Addr::LOCALHOST.into()), port))
    }

    /// The addresses of `listen-address`.
    pub fn listen_addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.values(Key::ListenAddress)
            .flat_map(words)
            .filter_map(|address| address.parse().ok())
    }

    /// Whether dnsmasq would answer at an address that the machine gets after dnsmasq has started.
    pub fn would_listen_at(&self, ip: IpAddr) -> bool {
        let is_listed = self.listen_addresses().any(|listed| {
            listed == ip || (listed.is_unspecified() && listed.is_ipv4() == ip.is_ipv4())
        });
        let mut interfaces = self.values(Key::Interface).flat_map(words);
        let by_interface = !self.has(Key::ListenAddress) || interfaces.any(|name| name != "lo");
        is_listed || (by_interface && !self.is_on(Switch::BindInterfaces))
    }

    /// Whether dnsmasq answers only the networks of its machine. Four options cancel `local-service`.
    pub fn is_local_only(&self) -> bool {
        let cancelling = [
            Key::Interface,
            Key::ExceptInterface,
            Key::ListenAddress,
            Key::AuthServer,
        ];
        self.is_on(Switch::LocalService) && !cancelling.into_iter().any(|key| self.has(key))
    }

    /// Whether dnsmasq may answer from its cache after the TTL has ended.
    pub fn caches_beyond_ttl(&self) -> bool {
        self.has(Key::LongerCache)
    }

    /// Whether a `trust-anchor` is for this zone.
    pub fn has_trust_anchor(&self, zone: &str) -> bool {
        self.values(Key::TrustAnchor)
            .filter_map(|anchor| words(anchor).next())
            .any(|name| name.trim_end_matches('.').eq_ignore_ascii_case(zone))
    }

    /// The rules of `server` and `local`, and then those of `address`. Among the former, those with a server come first.
    pub fn domain_rules(&self) -> impl Iterator<Item = DomainRule<'_>> {
        let forwarding = self
            .rules_of(Key::Server)
            .filter(|rule| rule.target != Target::Local);
        let local = self
            .rules_of(Key::Server)
            .filter(|rule| rule.target == Target::Local);
        forwarding.chain(local).chain(self.rules_of(Key::Address))
    }

    /// The rules that decide about forwarding, for single domains.
    pub fn rules(&self) -> Vec<Rule> {
        let mut rules = Vec::new();
        for rule in self.domain_rules() {
            let server = match rule.target {
                Target::Local => None,
                Target::Server(server) => Some(server),
                // Queries of other types are still forwarded.
                Target::Address(_) => continue,
            };
            rules.extend(rule.domains().map(|domain| Rule {
                domain,
                server: server.map(str::to_owned),
            }));
        }
        rules
    }

    /// The domains to which `address` gives an address.
    pub fn addressed(&self) -> impl Iterator<Item = String> {
        self.rules_of(Key::Address)
            .filter(|rule| rule.target != Target::Local)
            .flat_map(DomainRule::domains)
    }

    /// Whether a rule gives this domain to a server.
    pub fn forwards(&self, domain: &str) -> bool {
        let mut rules = self.rules().into_iter();
        rules.any(|rule| rule.domain == domain && rule.server.is_some())
    }

    /// Whether a rule gives a pattern such as `lan` or `*.lan` to this server.
    pub fn forwards_to(&self, pattern: &str, server: SocketAddr) -> bool {
        self.rules_of(Key::Server)
.filter(|rule| matches!(rule.target, Target::Server(text) if server_address(text) == Some(server)))
.flat_map(DomainRule::patterns).any(|other| other.eq_ignore_ascii_case(pattern))
    }

    /// The servers that get the queries without a rule, apart from those in resolver files.
    pub fn servers(&self) -> impl Iterator<Item = SocketAddr> {
        self.values(Key::Server).filter_map(server_address)
    }

    /// Those of [`Self::servers`] that have no source address and no interface.
    pub fn plain_servers(&self) -> impl Iterator<Item = SocketAddr> {
        self.values(Key::Server).filter_map(plain_server)
    }

    /// The domains that a `trust-anchor` without a key exempts from validation, in lower case.
    pub fn unsigned_domains(&self) -> impl Iterator<Item = String> {
        self.values(Key::TrustAnchor)
            .filter(|anchor| !anchor.contains(','))
            .map(|domain| domain.trim_end_matches('.').to_ascii_lowercase())
    }

    /// The domains that its rebind protection lets pass.
    pub fn rebind_domains(&self) -> impl Iterator<Item = Hostname> {
        let domains = self
            .values(Key::RebindDomainOk)
            .flat_map(|value| value.split('/'));
        domains.filter_map(|domain| Hostname::parse(domain).ok())
    }

    /// The domains of its DHCP names.
    pub fn domains(&self) -> impl Iterator<Item = &str> {
        self.scoped_domains().map(|domain| domain.name)
    }

    /// The domains of its DHCP names, each with its addresses.
    pub fn scoped_domains(&self) -> impl Iterator<Item = Domain<'_>> {
        self.values(Key::Domain).filter_map(Domain::parse)
    }

    /// Whether its DHCP names have any domain.
    pub fn has_domain(&self) -> bool {
        self.has(Key::Domain)
    }

    fn rules_of(&self, key: Key) -> impl Iterator<Item = DomainRule<'_>> {
        self.values(key)
            .filter_map(move |text| DomainRule::parse(key, text))
    }

    /// All options but those with an unmounted path.
    fn mounted(&self) -> impl Iterator<Item = &Directive> {
        self.directives()
            .filter(|directive| !directive.is_unmounted())
    }

    fn with_key(&self, key: Key) -> impl Iterator<Item = &Directive> {
        self.directives()
            .filter(move |directive| directive.key == key)
    }

    pub(crate) fn values(&self, key: Key) -> impl Iterator<Item = &str> {
        self.with_key(key).map(|directive| &*directive.text)
    }

    fn has(&self, key: Key) -> bool {
        self.with_key(key).next().is_some()
    }
}

/// Whether all lines are rules that forward nothing. The last line may be cut.
pub fn is_block_list(text: &str) -> bool {
    let blocks = |line: &str| match line.split_once("=/") {
        Some(("address", _)) => true,
        Some(("local" | "server", rule)) => rule.ends_with(['/', '#']),
        _ => line.is_empty() || line.starts_with('#'),
    };
    let whole = text.rsplit_once('\n');
    whole.is_some_and(|(lines, _)| lines.lines().all(blocks))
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

#[cfg(test)]
mod tests;
