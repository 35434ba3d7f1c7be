//! Configuration files of dnsmasq.
//!
//! If several settings define a name, dnsmasq answers from the first kind of these: `host-record`, `dhcp-host` (while
//! the device has a lease), `address`. The records are added in this order, so that the reverse names are the same, too.

mod devices;
mod dns;
pub mod domains;
mod ethers;
pub mod families;
mod host_file;

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::iter::successors;
use std::net::IpAddr;

use ::dnsmasq::fallback::{AddedLine, AddressLine};
pub(crate) use dnsmasq::is_lease_time;
use dnsmasq::{
    Cname, DomainRule, HostRecord, Key, Line, PathOption, Settings, Switch, Target, Word,
};
use hosts::limits::{FILE_LINE_BYTES_MAX, IMPORT_ROWS_MAX};
use hosts_formats::ParseFault;

use self::devices::{Device, LastEntries, Later};
use self::domains::Domains;
use crate::readers::known::Known;
use crate::readers::leases;
use crate::readers::left_out::is_of_node;
use crate::readers::limits::{LEFT_OUT_MAX, NAMES_MAX};
use crate::readers::records::{Records, WhyLeftOut, completed};
use crate::readers::text::{Fit, fits, statements};

/// Whether a text is a configuration file, a lease file or a file for `dhcp-hostsfile` or `read-ethers` of dnsmasq.
pub fn recognises(text: &str) -> bool {
    fits(statements(text).map(fit))
        || leases::recognises(text)
        || host_file::recognises(text)
        || ethers::recognises(text)
}

/// Reads options of dnsmasq, or its lease file at the time `now`.
pub fn records(text: &str, now: hosts::Timestamp) -> Records {
    if leases::recognises(text) {
        return leases::records(text, now);
    }
    if host_file::has_form(text) {
        return host_file::records(text);
    }
    if ethers::recognises(text) {
        return ethers::records(text);
    }
    add(Records::of_lines(text), (1..).zip(text.lines()))
}

/// Adds the hosts that lines of a configuration define. The iterator is used several times.
pub fn add<'a>(
    mut records: Records,
    lines: impl Iterator<Item = (u32, &'a str)> + Clone,
) -> Records {
    let mut kinds = Kinds::default();
    for (line, text) in lines.clone() {
        if records.is_rejected() {
            return records;
        }
        if text.len() > FILE_LINE_BYTES_MAX {
            records.leave_out(line, text, ParseFault::LineTooLong.into());
        } else if let Some(setting) = Setting::parse(line, text) {
            kinds.count(&setting);
        } else {
            let why = WhyLeftOut::Syntax("a quote is never closed");
            records.leave_out(line, text, why);
        }
    }
    read_counted(records, &kinds, || {
        let lines = lines.clone();
        let lines = lines.filter(|(_, text)| text.len() <= FILE_LINE_BYTES_MAX);
        lines.filter_map(|(line, text)| Setting::parse(line, text))
    })
}

/// Adds the hosts that settings define. They are read several times and never collected: a file may have millions.
pub(crate) fn read<'a, I>(records: Records, settings: impl Fn() -> I) -> Records
where
    I: Iterator<Item = Setting<'a>>,
{
    if records.is_rejected() {
        return records;
    }
    let mut kinds = Kinds::default();
    for setting in settings() {
        kinds.count(&setting);
    }
    read_counted(records, &kinds, settings)
}

/// How many settings there are of each kind.
#[derive(Default)]
struct Kinds(Vec<(Key, usize)>);

/// The kinds that define names with an address.
const DEFINING: [Key; 3] = [Key::Address, Key::DhcpHost, Key::HostRecord];

impl Kinds {
    fn count(&mut self, setting: &Setting<'_>) {
        let key = setting.key();
        match self.0.iter_mut().find(|(other, _)| *other == key) {
            Some((_, number)) => *number += 1,
            None => self.0.push((key, 1)),
        }
    }

    fn number(&self, key: Key) -> usize {
        self.0
            .iter()
            .find(|(other, _)| *other == key)
            .map_or(0, |(_, number)| *number)
    }
}

/// Adds the hosts that settings define. `kinds` has counted them.
fn read_counted<'a, I>(mut records: Records, kinds: &Kinds, settings: impl Fn() -> I) -> Records
where
    I: Iterator<Item = Setting<'a>>,
{
    if records.is_rejected() {
        return records;
    }
    // Reading a setting takes most of the time, so each pass ends with the last setting of its kind.
    let named = |key: Key| {
        let settings = settings().filter(move |setting| setting.key() == key);
        settings.take(kinds.number(key))
    };
    let numbers = DEFINING.map(|kind| kinds.number(kind));
    let hosts = numbers.iter().sum::<usize>().min(IMPORT_ROWS_MAX);
    records.reserve(hosts);
    let has_several = numbers.iter().filter(|number| **number > 0).count() > 1;
    let needs_kinds = has_several || kinds.number(Key::Domain) > 0;
    let mut reader = Reader {
        records,
        domains: Domains::new(named(Key::Domain)),
        only_full_names: kinds.number(Key::Switch(Switch::DhcpFqdn)) > 0,
        defined: needs_kinds.then(|| HashMap::with_capacity(hosts)),
        aliases: HashSet::new(),
        short: Vec::new(),
        addressed: BTreeSet::new(),
        last_entries: LastEntries::of(named(Key::DhcpHost)),
    };
    if let Some(domain) = reader.domains.general() {
        reader.records.domain = Some(domain.to_owned());
    }
    reader.each(named(Key::HostRecord), Reader::host_record);
    reader.each(named(Key::DhcpHost), Reader::dhcp_host);
    reader.each(named(Key::Address), Reader::address);
    reader.fill_gaps();
    reader.each(named(Key::Cname), Reader::cname);
    reader.each(settings(), Reader::other);
    if !reader.records.is_literal {
        reader.complete_hosts();
        reader.each(named(Key::Cname), Reader::complete_aliases);
    }
    reader.records.domain = None;
    reader.records
}

/// The name of a setting for an entry that another program does not pass to dnsmasq. It is only listed.
pub const DISABLED: &str = "(disabled)";

/// A setting. The value has no quotes and no comment.
#[derive(Clone)]
pub(crate) struct Setting<'a> {
    pub line: u32,
    /// The text that is shown if the setting is left out.
    pub text: Cow<'a, str>,
    pub name: Cow<'a, str>,
    pub value: Cow<'a, str>,
    /// The comment at the end of its line, which its hosts get.
    pub comment: Option<&'a str>,
    /// Whether no dnsmasq that runs reads it.
    pub is_off: bool,
}

impl<'a> Setting<'a> {
    /// Parses a line; `None` if it has an open quote. The name of a blank line or a comment is empty.
    pub(crate) fn parse(line: u32, text: &'a str) -> Option<Self> {
        let Line {
            name,
            value,
            comment,
        } = Line::parse(text)?;
        let text = text.into();
        Some(Self {
            line,
            text,
            name,
            value,
            comment,
            is_off: false,
        })
    }

    fn key(&self) -> Key {
        Key::of(&self.name)
    }
}

/// The kinds of settings that define names, the first one with the highest precedence.
#[derive(Copy, Clone, PartialEq, Eq)]
enum Kind {
    HostRecord,
    Lease,
    Address,
}

struct Reader {
    records: Records,
    domains: Domains,
    /// `dhcp-fqdn`: devices have no short names.
    only_full_names: bool,
    /// The kind of setting that defines a name, for IPv4 (`true`) and IPv6. `None` if it has no effect: all names are of
    /// one kind, and no domain completes them.
    defined: Option<HashMap<(String, bool), Kind>>,
    /// Names of aliases.
    aliases: HashSet<String>,
    /// Short names, which may be completed if nothing else defines the long one.
    short: Vec<(u32, IpAddr, String)>,
    /// The first domains of `address` apart from those of block lists, each with its line and its address.
    addressed: BTreeSet<(String, u32, String)>,
    last_entries: LastEntries,
}

impl Reader {
    /// Reads settings until the file is rejected.
    fn each<'a>(
        &mut self,
        settings: impl Iterator<Item = Setting<'a>>,
        read: fn(&mut Self, &Setting<'_>),
    ) {
        for setting in settings {
            if self.records.is_rejected() {
                break;
            }
            read(self, &setting);
        }
    }

    fn host_record(&mut self, setting: &Setting<'_>) {
        let host = HostRecord::parse(&setting.value);
        if host.addresses.is_empty() {
            return self.leave_out(setting, WhyLeftOut::NoAddress);
        }
        if host.has_ttl {
            self.records.host_ttl.get_or_insert(setting.line);
        }
        for address in &host.addresses {
            if host.answered().any(|answered| answered == *address) {
                self.host(
                    setting.line,
                    address,
                    &host.names,
                    Kind::HostRecord,
                    setting.comment,
                );
            } else {
                let record = format!("{address} {}", host.names.join(" "));
                let why = WhyLeftOut::Overridden;
                self.records.leave_out(setting.line, &record, why);
            }
        }
    }

    fn dhcp_host(&mut self, setting: &Setting<'_>) {
        let device = Device::parse(setting);
        let later = self.last_entries.displacing(&device);
        if self.last_entries.has_several_networks(&device) && !device.is_ignored {
            // The name has only the address of the present lease, so no host can replace the entry.
            self.records.reservations.counts.left_out += 1;
            return self.leave_out(setting, WhyLeftOut::SeveralNetworks);
        }
        let mut entry = device.entry;
        if device.is_ignored {
            return self.leave_out(setting, WhyLeftOut::Ignores);
        }
        match later {
            Some(Later::Everywhere(line)) => {
                return self.leave_out(setting, WhyLeftOut::Displaced(line));
            }
            Some(Later::InItsSubnet) => entry.inactive = Some("a later one has its MAC"),
            None => {}
        }
        if !device.other_names.is_empty() {
            let why = WhyLeftOut::Unused("of several names in an entry, dnsmasq takes the last");
            self.records
                .leave_out(setting.line, &device.other_names.join(" "), why);
        }
        if entry.has_suffix && entry.addresses.is_empty() {
            self.leave_out(setting, WhyLeftOut::UnknownAddress);
        }
        self.records.reservation(&entry);
        let Some(name) = entry.name else { return };
        if entry.addresses.is_empty() && entry.macs.is_empty() && !entry.has_suffix {
            self.leave_out(setting, WhyLeftOut::NoAddress);
        }
        for address in entry.addresses {
            let short = name.split('.').next().unwrap_or_default();
            let full = match self.domains.of(address) {
                Some(domain) => completed(short, Some(domain)),
                None => name.to_owned(),
            };
            let short = (!self.only_full_names).then_some(short);
            let names: Vec<_> = [full.as_str()].into_iter().chain(short).collect();
            self.host(setting.line, address, &names, Kind::Lease, setting.comment);
        }
    }

    fn address(&mut self, setting: &Setting<'_>) {
        if AddedLine::of_value(&setting.value).is_some() {
            return;
        }
        let Some(rule) = DomainRule::parse(Key::Address, &setting.value) else {
            return self.leave_out(setting, WhyLeftOut::Syntax("it is not `/NAME/ADDRESS`"));
        };
        let names = rule.patterns();
        let Target::Address(address) = rule.target else {
            return self.local_domains(setting.line, names);
        };
        if AddressLine::of_rule(rule).is_some() {
            self.records.fates.fallback(setting.line);
        } else if address
            .parse::<IpAddr>()
            .is_ok_and(|ip| !ip.is_unspecified())
        {
            self.records.fates.wildcard(setting.line);
        }
        let addresses: &[&str] = match address {
            "#" => &["0.0.0.0", "::"],
            _ if address.parse::<IpAddr>().is_ok() => &[address],
            // It is listed as invalid.
            _ => {
                let names: Vec<_> = names.collect();
                return self.records.host(setting.line, address, &names, None);
            }
        };
        for name in names {
            self.address_of(setting.line, name, address, addresses, setting.comment);
            let domain = canonical(name.trim_start_matches(['*', '.']));
            let answers = address
                .parse::<IpAddr>()
                .is_ok_and(|ip| !ip.is_unspecified());
            if answers && self.addressed.len() < LEFT_OUT_MAX {
                self.addressed
                    .insert((domain, setting.line, address.to_owned()));
            }
        }
    }

    /// Adds the host and the wildcard for one name of `address`. `addresses` are those that the text `address` stands for.
    fn address_of(
        &mut self,
        line: u32,
        name: &str,
        address: &str,
        addresses: &[&str],
        comment: Option<&str>,
    ) {
        let record = format!("/{name}/{address}");
        let domain = name.trim_start_matches(['*', '.']);
        // `*nas.lan` matches `mynas.lan`, too.
        let is_suffix = name.starts_with('*') && !name.starts_with("*.");
        let (name, why) = match name.strip_prefix('.').unwrap_or(name) {
            "#" | "" => (None, WhyLeftOut::Wildcard),
            name if name.starts_with('*') => (None, WhyLeftOut::Wildcard),
            name => (Some(name), WhyLeftOut::Subdomains),
        };
        self.records.leave_out(line, &record, why);
        for address in addresses
            .iter()
            .filter(|_| !matches!(domain, "#" | "") && !is_suffix)
        {
            self.records.wildcard_instead(domain, address);
        }
        for address in addresses.iter().filter(|_| name.is_some()) {
            self.host(line, address, name.as_slice(), Kind::Address, comment);
            self.records.one_family.add(line, domain, address);
        }
    }

    /// `address` also answers for the names between its domain and a name of another `address` below. In the cluster, those
    /// names exist, so no wildcard covers them: each gets the entries of the domain.
    fn fill_gaps(&mut self) {
        let addressed = std::mem::take(&mut self.addressed);
        let at = |domain: &str| {
            let from = addressed.range((domain.to_owned(), 0, String::new())..);
            Vec::from_iter(from.take_while(|(other, ..)| other == domain))
        };
        let mut gaps = BTreeSet::new();
        for (name, ..) in &addressed {
            let above = successors(Some(name.as_str()), |name| Some(name.split_once('.')?.1));
            let above = Vec::from_iter(above.skip(1));
            let Some(count) = above.iter().position(|domain| !at(domain).is_empty()) else {
                continue;
            };
            let (between, rest) = above.split_at(count);
            for (_, line, address) in rest.iter().take(1).flat_map(|domain| at(domain)) {
                gaps.extend(between.iter().map(|gap| (*line, *gap, address)));
            }
            if gaps.len() >= LEFT_OUT_MAX {
                break;
            }
        }
        for (line, gap, address) in gaps {
            self.address_of(line, gap, address, &[address], None);
        }
    }

    fn cname(&mut self, setting: &Setting<'_>) {
        let Some(Cname { aliases, target }) = Cname::parse(&setting.value) else {
            return self.leave_out(setting, WhyLeftOut::Syntax("it is not `NAME,TARGET`"));
        };
        for name in aliases {
            self.aliases.insert(canonical(name));
            self.records.alias(setting.line, name, target);
        }
    }

    /// Lists records that a hosts file cannot represent.
    fn other(&mut self, setting: &Setting<'_>) {
        let why = match setting.key() {
            // These are read in other passes.
            Key::Address | Key::Cname | Key::DhcpHost | Key::HostRecord => return,
            Key::Record(option) => {
                let domain = self.domains.general();
                return dns::add(&mut self.records, option, setting, domain);
            }
            Key::OtherRecords => WhyLeftOut::OtherRecord,
            Key::RevServer => WhyLeftOut::Forwarder,
            Key::Domain if domains::is_of_interface(setting) => WhyLeftOut::DomainOfInterface,
            Key::InterfaceName => WhyLeftOut::UnknownAddress,
            Key::Server => match DomainRule::parse(Key::Server, &setting.value) {
                Some(rule) if rule.target == Target::Local => {
                    return self.local_domains(setting.line, rule.patterns());
                }
                Some(rule) if rule.patterns().next() != Some("#") => WhyLeftOut::Forwarder,
                // An upstream server.
                _ => return,
            },

            Key::Path(PathOption::LeaseFile | PathOption::PidFile | PathOption::ResolvFile) => {
                return;
            }
            Key::Path(
                PathOption::AddnHosts | PathOption::DhcpHostsFile | PathOption::ServersFile,
            ) if is_of_node(&setting.value) => return,
            Key::Path(PathOption::ConfDir) if setting.value.ends_with(",*.router-hosts") => return,
            Key::Path(_) | Key::Switch(Switch::ReadEthers) | Key::ConfScript => {
                WhyLeftOut::OtherFile
            }

            _ if setting.name == DISABLED => WhyLeftOut::Disabled,
            _ if !is_option_name(&setting.name) => WhyLeftOut::Syntax("it is not `OPTION=VALUE`"),
            // A blank line has no name.
            _ if setting.name.is_empty() || WITHOUT_NAMES.has(&setting.name) => return,
            _ => WhyLeftOut::unknown(!setting.value.bytes().all(|b| b.is_ascii_digit())),
        };
        self.leave_out(setting, why);
    }

    /// Adds domains that are not forwarded.
    fn local_domains<'a>(&mut self, line: u32, names: impl Iterator<Item = &'a str>) {
        for name in names {
            self.records.one_family.keep_local(name);
            // An empty one stands for names without a dot.
            if !name.is_empty() && !self.domains.contains(name) {
                self.records.local_domain(line, name);
            }
        }
    }

    /// Completes the short names that dnsmasq answers only as they are, unless another setting defines the long name.
    fn complete_hosts(&mut self) {
        for (line, address, short) in std::mem::take(&mut self.short) {
            if self.records.is_rejected() {
                return;
            }
            let address = address.to_string();
            let full = completed(&short, self.domains.of(&address));
            if !self.defines(&full) {
                self.records.host(line, &address, &[&short, &full], None);
            }
        }
    }

    /// Completes the short names of aliases in the same way.
    fn complete_aliases(&mut self, setting: &Setting<'_>) {
        let Some(Cname { aliases, target }) = Cname::parse(&setting.value) else {
            return;
        };
        for name in aliases {
            let full = completed(name, self.domains.general());
            if !self.defines(&full) {
                self.records.alias(setting.line, &full, target);
            }
        }
    }

    fn defines(&self, name: &str) -> bool {
        let name = canonical(name);
        self.aliases.contains(&name)
            || self.defined.as_ref().is_some_and(|defined| {
                defined.contains_key(&(name.clone(), true)) || defined.contains_key(&(name, false))
            })
    }

    /// Adds the names that no setting with a higher precedence defines.
    fn host(
        &mut self,
        line: u32,
        address: &str,
        names: &[&str],
        kind: Kind,
        comment: Option<&str>,
    ) {
        let Some(defined) = &mut self.defined else {
            return self.records.host(line, address, names, comment);
        };
        let v4 = !address.contains(':');
        let mut free = Vec::with_capacity(names.len());
        let mut repeated = None;
        for name in names {
            let key = (canonical(name), v4);
            if defined.len() == NAMES_MAX && !defined.contains_key(&key) {
                return self.records.reject_names_from(line);
            }
            if *defined.entry(key).or_insert(kind) == kind {
                free.push(*name);
            } else if self.records.is_literal && kind == Kind::Address {
                // The entry answers only for the names below, and its wildcard replaces it.
            } else if self.records.has(address, name) {
                repeated = Some(*name);
            } else {
                let record = format!("{address} {name}");
                self.records
                    .leave_out(line, &record, WhyLeftOut::Overridden);
            }
        }
        // OpenWrt repeats the full name of a static lease in a hosts file. The short name and the MAC belong to that host.
        if self.records.is_literal && kind == Kind::Lease && !free.is_empty() {
            free.extend(repeated);
        }
        if !free.is_empty() || names.is_empty() {
            self.records.host(line, address, &free, comment);
        }
        if self.short.len() >= NAMES_MAX {
            return self.records.reject_names_from(line);
        }
        if let Ok(address) = address.parse()
            && kind != Kind::Lease
        {
            let short = free.into_iter().filter(|name| !name.contains('.'));
            let short = short.filter(|name| !self.domains.contains(name));
            self.short
                .extend(short.map(|name| (line, address, name.to_owned())));
        }
    }

    fn leave_out(&mut self, setting: &Setting<'_>, why: WhyLeftOut) {
        self.records.leave_out(setting.line, &setting.text, why);
    }
}

/// Whether a line sets this option.
pub fn sets(line: &str, key: Key) -> bool {
    Line::parse(line).is_some_and(|line| Key::of(&line.name) == key)
}

/// The domain that a line gives to the names of devices.
pub fn domain_of(line: &str) -> Option<String> {
    Settings::of_file(line).domains().next().map(str::to_owned)
}

fn canonical(name: &str) -> String {
    name.strip_suffix('.').unwrap_or(name).to_ascii_lowercase()
}

/// A hardware address in the usual form. dnsmasq permits the type of Ethernet in front, and bytes of one digit.
fn ethernet_address(word: &str) -> String {
    let bytes = word.strip_prefix("01-").or(word.strip_prefix("1-"));
    let bytes = bytes.unwrap_or(word).split(':');
    let bytes = bytes.map(|byte| format!("{}{byte}", if byte.len() == 1 { "0" } else { "" }));
    bytes.collect::<Vec<_>>().join(":")
}

/// Options that no other program has, besides those that begin with `dhcp-`.
const DISTINCTIVE_OPTIONS: [&str; 23] = [
    "addn-hosts",
    "bind-dynamic",
    "bind-interfaces",
    "bogus-priv",
    "cache-size",
    "conf-dir",
    "conf-file",
    "domain-needed",
    "expand-hosts",
    "host-record",
    "hostsdir",
    "interface-name",
    "listen-address",
    "log-queries",
    "mx-host",
    "no-hosts",
    "no-resolv",
    "ptr-record",
    "read-ethers",
    "rev-server",
    "srv-host",
    "strict-order",
    "txt-record",
];

/// How a line fits a configuration of dnsmasq.
fn fit(line: &str) -> Fit {
    let line = line.strip_prefix("--").unwrap_or(line);
    let (name, value) = line.split_once('=').unwrap_or((line, ""));
    let name = name.split('#').next().unwrap_or_default().trim();
    let is_distinctive = match name {
        "address" | "local" => value.trim_start().starts_with('/'),
        "server" => {
            let address = value.split(['#', '@']).next().unwrap_or_default().trim();
            address.starts_with('/') || address.parse::<IpAddr>().is_ok()
        }
        "cname" => value.contains(','),
        _ => DISTINCTIVE_OPTIONS.contains(&name) || name.starts_with("dhcp-") && !value.is_empty(),
    };
    match (is_option_name(name), is_distinctive) {
        (false, _) => Fit::Odd,
        (true, false) => Fit::Valid,
        (true, true) => Fit::Distinctive,
    }
}

/// Whether a text can be the name of an option. That of a blank line is empty.
fn is_option_name(name: &str) -> bool {
    name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-')
}

/// The options in `dnsmasq --help` that define no names.
static WITHOUT_NAMES: Known = Known::new(
    "add-cpe-id add-mac add-subnet alias all-servers auth-peer auth-sec-servers auth-server auth-soa auth-ttl
    bind-dynamic bind-interfaces bogus-nxdomain bogus-priv bootp-dynamic bridge-interface cache-rr cache-size
    clear-on-reload connmark-allowlist connmark-allowlist-enable conntrack dhcp-alternate-port dhcp-authoritative
    dhcp-boot dhcp-broadcast dhcp-circuitid dhcp-client-update dhcp-duid dhcp-fqdn dhcp-generate-names dhcp-ignore
    dhcp-ignore-clid dhcp-ignore-names dhcp-lease-max dhcp-leasefile dhcp-luascript dhcp-mac dhcp-match dhcp-name-match
    dhcp-no-override dhcp-option dhcp-option-force dhcp-option-pxe dhcp-optsdir dhcp-optsfile dhcp-proxy dhcp-pxe-vendor
    dhcp-range dhcp-rapid-commit dhcp-relay dhcp-remoteid dhcp-reply-delay dhcp-script dhcp-scriptuser
    dhcp-sequential-ip dhcp-split-relay dhcp-subscrid dhcp-ttl dhcp-userclass dhcp-vendorclass dns-forward-max
    dns-loop-detect dnssec* do-0x20-encode domain domain-needed dumpfile dumpmask edns-packet-max enable-dbus enable-ra
    enable-tftp enable-ubus except-interface expand-hosts fast-dns-retry filter-A filter-AAAA filter-rr filterwin2k
    group ignore-address interface ipset keep-in-foreground leasefile-ro leasequery listen-address local-service
    local-ttl localise-queries log-* max-cache-ttl max-port max-tcp-connections max-ttl min-cache-ttl min-port mx-target
    neg-ttl nftset no-0x20-encode no-daemon no-dhcp-interface no-dhcpv4-interface no-dhcpv6-interface no-hosts no-ident
    no-negcache no-ping no-poll no-resolv no-round-robin pid-file port port-limit proxy-dnssec pxe-prompt pxe-service
    query-port quiet-* ra-param rebind-domain-ok rebind-localhost-ok resolv-file script-arp script-on-renewal
    shared-network stop-dns-rebind strict-order strip-mac strip-subnet tag-if tftp-* trust-anchor umbrella
    use-stale-cache user",
);
