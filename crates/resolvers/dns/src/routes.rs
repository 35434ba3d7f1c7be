//! The servers file of dnsmasq, and the aliases in the second hosts file.
//!
//! The addresses of a host are answered from a hosts file. The node gets the other queries for the names of the cluster, and
//! [relays](crate::relay) those that no row is about.
//!
//! | Name | Lines |
//! |---|---|
//! | with an enabled record | `server=/NAME/PORT` |
//! | of a wildcard that `address=/DOMAIN/` answers alike | the same, with a mark: parking removes it (ADR 79) |
//! | below the domain of an `address=` line of `dns connect` | also `server=/*a.DOMAIN/…` and so on, which hide that line |
//! | of a public host, if dnsmasq would forward its other types, and the node can relay them | `server=/NAME/PORT`, with a mark |
//! | of another host or a lease, if dnsmasq would forward its other types | `server=/NAME/` |
//! | below one of these, without a wildcard | `server=/*.NAME/BEFORE`: what applies without the line above |
//! | `_acme-challenge` directly below the public domain of a wildcard, or below a host in it | `server=/NAME/BEFORE`, which needs no relay |
//! | the reverse name of a host with the address of a wildcard | `server=/NAME/PORT`, because a reload can drop that name |
//! | of an `address=` line of the user below a `local=` of `dns connect` | `server=/NAME/`, so its other types are not denied |
//! | with a `server=` rule of its own that leads elsewhere | none |
//! | of a CNAME that leads to a host | also `ADDRESS FIRST-NAME ALIAS` in the second hosts file |
//!
//! The completed name of a short one ([`ShortNames`]) counts as the name of a host.
//!
//! The files have only validated names, addresses, and servers from the settings of dnsmasq: no text of an editor.

mod added_lines;
mod challenges;
pub mod directives;
mod own_lines;
mod reverse_names;

pub use own_lines::{name_in_directive, name_in_route};

use crate::compare::is_loopback;
use crate::local_domain::{added, is_private, is_public};
use crate::relay::Upstreams;
use crate::short_names::ShortNames;
use crate::zone::is_within;
use dnsmasq::fallback::{self, AddedLine};
use dnsmasq::{Settings, Switch, Target};
use hosts::{Address, Host, Hostname, Lookup, Projection, RecordType};
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

/// The input of a servers file.
#[derive(Copy, Clone, Debug)]
pub struct Routes<'a> {
    /// The rows that the site of the node publishes.
    pub hosts: &'a Projection,
    /// The names of leases that dnsmasq answers, each with its address.
    pub leases: &'a [(Hostname, Address)],
    /// The node's DNS port.
    pub port: SocketAddr,
    /// The name with which the resolver check samples the port.
    pub sample: &'a Hostname,
    /// The complete settings of the dnsmasq that reads the file. Without them, only names with records get lines.
    pub settings: Option<&'a Settings>,
    /// The upstream servers by these settings.
    pub upstreams: &'a Upstreams,
    /// The `address=` lines of `dns connect`. They must be hidden even if the settings are incomplete.
    pub added_lines: &'a [AddedLine],
    /// The domains of wildcards that are newer than the last reply from the port, sorted. While `address=` lines answer
    /// such a wildcard alike, it gets no line.
    pub untested: &'a [Hostname],
    /// Whether hosts outside wildcards get lines. dnsmasq before 2.86 would hide all names below these.
    pub local_hosts: bool,
    /// Whether dnsmasq reads the [`aliases`].
    pub has_aliases: bool,
}

/// A line of the second hosts file for a CNAME.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct Alias<'a> {
    /// An address of the host at which the chain ends.
    pub address: Address,
    /// The first name of this address in the hosts file, which must stay the answer for PTR.
    pub first: &'a Hostname,
    /// The name of the CNAME record.
    pub name: &'a Hostname,
}

/// The first line of a servers file.
pub const HEADER: &str =
    "# Written by router-hosts: the names that have DNS records. Changes are overwritten.\n";

/// The last line of a [`Routes::blocked_file`].
pub const BLOCKED_FOOTER: &str = "# dnsmasq does not reach the DNS port of the node.\n";

impl Routes<'_> {
    /// The servers file while the port is open.
    pub fn servers_file(&self) -> String {
        self.lines(false)
    }

    /// The servers file while dnsmasq cannot reach the open port, as behind a firewall. A name that a rule of the user
    /// answers gets no line, and the other lines are [`parked`]. Only the sample leads to the port, and shows the repair.
    pub fn blocked_file(&self) -> String {
        let lines = parked(&self.lines(true), self.port);
        let sample = self.sample.as_str();
        format!(
            "{lines}server=/{sample}/{}\n{BLOCKED_FOOTER}",
            server(self.port)
        )
    }

    fn lines(&self, is_blocked: bool) -> String {
        let port = server(self.port);
        let mut file = File {
            text: HEADER.to_owned(),
            rules: self.settings.map(rules).unwrap_or_default(),
            has_settings: self.settings.is_some(),
            port: &port,
            relay: Some((self.upstreams, self.port)),
        };
        let answered = self.hosts.with_own_entries();
        let with_added_line = BTreeSet::from_iter(self.added_lines.iter().map(|line| &line.domain));
        let mut records: Vec<_> = enabled_records(self.hosts).collect();
        // An added line, or the rules that hide it, would also hide the resolver's own line for that domain.
        records.extend(enabled_records(answered).filter(|row| {
            row.data.is_wildcard()
                && with_added_line.contains(&row.hostname)
                && self.hosts.leaves_to_resolver(&row.name())
        }));
        if is_blocked {
            records.retain(|row| !file.user_may_answer(row));
        } else {
            // Without `*.`, which dnsmasq before 2.86 ignores.
            file.line("", self.sample.as_str(), &port, "");
            file.line("", crate::loop_marker::NAME, &port, "");
        }
        records.dedup_by_key(|row| (&row.hostname, row.data.is_wildcard()));
        let with_fallback = self.domains_with_fallback();
        let mut wildcards = Vec::new();
        for row in records.iter().filter(|row| row.data.is_wildcard()) {
            let domain = row.hostname.as_str();
            let has_fallback = with_fallback.contains(&row.hostname);
            let is_untested = self.untested.binary_search(&row.hostname).is_ok();
            let is_own = self.hosts.leaves_to_resolver(&row.name());
            let stays_with_lines =
                has_fallback && (is_own || is_untested || self.drops_answers(domain));
            if file.leads_elsewhere(domain, true) || stays_with_lines {
                continue;
            }
            let mark = if !has_fallback {
                ""
            } else if with_added_line.contains(&row.hostname) {
                // Beside that line, a local rule gives the other types an empty answer instead of NXDOMAIN.
                MARK
            } else {
                FALLBACK_MARK
            };
            file.line("*.", domain, &port, mark);
            wildcards.push(Rule::new(domain, true, Some(&port)));
        }
        let domains = Vec::from_iter(wildcards.iter().map(|rule| rule.domain.as_str()));
        let challenges = file.challenges(answered, &domains);
        file.text
            .extend([challenges.of_domains, challenges.of_hosts]);

        let has_wildcards = !wildcards.is_empty();
        file.rules.append(&mut wildcards);
        hosts::sort::by(&mut file.rules, |a, b| a.key().cmp(&b.key()));
        let short = self.settings.map(ShortNames::of).unwrap_or_default();
        let all_aliases = self.has_aliases.then(|| aliases(self.hosts, &short));
        let all_aliases = all_aliases.as_deref().unwrap_or_default();
        let aliased: BTreeSet<_> = all_aliases.iter().map(|alias| alias.name).collect();
        for row in records.iter().filter(|row| !row.data.is_wildcard()) {
            let name = &row.hostname;
            let is_host = rows(answered, name).any(|row| !row.is_record())
                || !short.completed(answered, name.as_str()).is_empty();
            let mark = if is_host && is_top_of_public_domain(name.as_str()) && file.relays(name) {
                RUNNING_MARK
            } else if is_host || aliased.contains(name) {
                MARK
            } else {
                ""
            };
            file.name(name.as_str(), &port, mark);
        }
        file.add_reverse_names(self.hosts);
        if file.has_settings && (self.local_hosts || has_wildcards) {
            let aliases = all_aliases.iter().map(|it| (it.name, it.address));
            let leases = self.leases.iter().map(|(name, address)| (name, *address));
            file.add_hosts(self.hosts, &short, self.local_hosts, aliases.chain(leases));
        }
        for domain in with_added_line {
            file.hide_added_line(domain, &with_fallback);
        }
        if let Some(settings) = self.settings
            && self.local_hosts
        {
            file.add_denied_names(settings);
        }
        file.text
    }

    /// The domains whose wildcards `address=` lines answer alike.
    pub fn domains_with_fallback(&self) -> BTreeSet<Hostname> {
        let wildcards = self.settings.into_iter().flat_map(fallback::wildcards);
        let current = wildcards.filter(|(name, of_lines)| {
            let rows = self.hosts.with_own_entries().stored_at(name);
            fallback::is_current(of_lines, rows.into_iter().map(|row| &row.fields))
        });
        current.map(|(name, _)| name.hostname).collect()
    }

    /// Whether rebind protection would drop the node's addresses in `domain`, as it does until the next `dns connect`.
    fn drops_answers(&self, domain: &str) -> bool {
        self.settings.is_some_and(|settings| {
            let mut permitted = settings.rebind_domains();
            settings.is_on(Switch::StopDnsRebind)
                && !permitted.any(|above| is_within(domain, above.as_str()))
        })
    }
}

/// The servers file of a router that takes no records. It has only the lines for hosts, so their other types stay local there, too.
pub fn local_names(hosts: &Projection, settings: &Settings) -> String {
    let mut file = File {
        text: HEADER.to_owned(),
        rules: rules(settings),
        has_settings: true,
        port: "",
        relay: None,
    };
    file.add_hosts(hosts, &ShortNames::of(settings), true, std::iter::empty());
    file.text
}

/// The plain CNAME records whose chain ends at a host, once for each address, in the order of the records.
pub fn aliases<'a>(hosts: &'a Projection, short: &ShortNames) -> Vec<Alias<'a>> {
    let mut aliases = Vec::new();
    let is_alias = |row: &&Host| row.data.kind() == RecordType::CNAME && !row.data.is_wildcard();
    let answered = hosts.with_own_entries();
    // Finding a reverse name reads all hosts of the address, and a proxy can have thousands.
    let mut first_names = BTreeMap::new();
    for row in enabled_records(hosts).filter(is_alias) {
        let ends = short.hosts(answered, row.hostname.as_str());
        aliases.extend(ends.into_iter().filter_map(|host| {
            let address = host.address()?;
            let first = first_names.entry(address);
            Some(Alias {
                address,
                first: (*first.or_insert_with(|| answered.reverse(address)))?,
                name: &row.hostname,
            })
        }));
        if aliases.len() >= NAMES_MAX {
            break;
        }
    }
    aliases
}

/// The servers file while `port` is not open: as [`without_marks`], and the other lines to the port get port 0, for which
/// dnsmasq answers REFUSED at once. Without these lines, a device would get NXDOMAIN, which is final.
pub fn parked(text: &str, port: SocketAddr) -> String {
    let open = server(port);
    let closed = server(SocketAddr::new(port.ip(), 0));
    let park = |line: &str| match line.rsplit_once('/') {
        Some((rule, server)) if server == open => format!("{rule}/{closed}\n"),
        _ => format!("{line}\n"),
    };
    without_marks(text)
        .split_terminator('\n')
        .map(park)
        .collect()
}

/// The servers file in which only the names that need the node lead to its port, so that no other query waits for a
/// restart. Names with addresses in a hosts file are local, and a line is removed if dnsmasq has its answers without it.
pub fn without_marks(text: &str) -> String {
    let park = |line: &str| match line.rsplit_once('/') {
        Some((_, server)) if server.ends_with(FALLBACK_MARK) || server.ends_with(RUNNING_MARK) => {
            String::new()
        }
        Some((rule, server)) if server.ends_with(MARK) => format!("{rule}/\n"),
        _ => format!("{line}\n"),
    };
    text.split_terminator('\n').map(park).collect()
}

/// A rule of dnsmasq for one domain.
struct Rule<'a> {
    domain: String,
    /// Whether it is `*.DOMAIN`, which does not cover the domain's own name.
    is_below: bool,
    /// The text after the last `/`, empty for a local domain; `None` for an address or an invalid server, which our file cannot have.
    server: Option<&'a str>,
}

impl<'a> Rule<'a> {
    fn new(domain: &str, is_below: bool, server: Option<&'a str>) -> Self {
        Self {
            domain: domain.trim_matches(['.', '*']).to_ascii_lowercase(),
            is_below,
            server,
        }
    }

    fn key(&self) -> (&str, bool) {
        (&self.domain, self.is_below)
    }
}

/// The rules of `server`, `local` and `address`, sorted.
fn rules(settings: &Settings) -> Vec<Rule<'_>> {
    let mut rules = Vec::new();
    for rule in settings.domain_rules() {
        let server = match rule.target {
            Target::Local => Some(""),
            Target::Server(server) => own_lines::is_server(server).then_some(server),
            Target::Address(_) => None,
        };
        for pattern in rule.patterns() {
            rules.push(Rule::new(pattern, pattern.starts_with("*."), server));
        }
    }
    hosts::sort::by(&mut rules, |a, b| a.key().cmp(&b.key()));
    rules
}

/// A servers file, with the rules that apply without its lines for plain names.
struct File<'a> {
    text: String,
    rules: Vec<Rule<'a>>,
    has_settings: bool,
    port: &'a str,
    /// The servers behind that port, and its address; `None` for a router.
    relay: Option<(&'a Upstreams, SocketAddr)>,
}

impl<'a> File<'a> {
    /// Adds the line of a plain name, and those that leave the names below it as they are.
    fn name(&mut self, name: &str, server: &str, mark: &str) {
        if self.leads_elsewhere(name, false) {
            return;
        }
        self.line("", name, server, mark);
        let before = self.below(name);
        if self.has_settings && self.at(name, true).is_empty() && can_repeat(before) {
            let mut servers: Vec<_> = before.iter().filter_map(|rule| rule.server).collect();
            servers.extend(before.is_empty().then_some("#"));
            servers.dedup();
            for server in servers {
                self.line("*.", name, server, "");
            }
        }
    }

    /// Adds the hosts and `more` names whose other types dnsmasq would forward. Most hosts cost only a comparison of their domain.
    fn add_hosts<'n>(
        &mut self,
        projection: &'n Projection,
        short: &'n ShortNames,
        local_hosts: bool,
        more: impl Iterator<Item = (&'n Hostname, Address)>,
    ) {
        let (mut last_domain, mut is_forwarded, mut added) = ("", false, BTreeSet::new());
        let hosts = projection.with_own_entries().zone_rows("");
        let hosts = hosts.filter_map(|(name, row)| Some((name, row.address()?, Some(&**row))));
        let all = hosts.chain(more.map(|(name, address)| (name, address, None)));
        for (stored, address, host) in all {
            if address.ip().is_unspecified() {
                continue;
            }
            let completed = || Some((stored.as_str(), short.domain(address)?.as_str()));
            let Some((label, domain)) = stored.as_str().split_once('.').or_else(completed) else {
                continue;
            };
            if domain != last_domain {
                (last_domain, is_forwarded) = (domain, self.forwards(domain, local_hosts));
            }
            if is_forwarded
                && let Ok(name) = Hostname::stored(&format!("{label}.{domain}"))
                && self.is_free(name.as_str())
                && rows(projection, &name).all(|row| !row.is_record())
                && let Some((server, mark)) = self.way_of_host(projection, &name, stored, host)
                && added.insert(name.clone())
            {
                self.name(name.as_str(), server, mark);
                if added.len() == NAMES_MAX {
                    return;
                }
            }
        }
    }

    /// Adds the [`added::denied_patterns`] that have no line yet.
    fn add_denied_names(&mut self, settings: &Settings) {
        let rules = self
            .text
            .lines()
            .filter_map(|line| line.strip_prefix("server=/"));
        let routed = rules.filter_map(|rule| rule.split('/').next());
        let denied = added::denied_patterns(settings, &added::domains(settings), routed);
        for pattern in denied.iter().take(NAMES_MAX) {
            self.line("", pattern, "", "");
        }
    }

    /// The server and the mark in the line for `name`, which is `stored` or completes it. A lease is no `host`.
    fn way_of_host(
        &self,
        projection: &Projection,
        name: &Hostname,
        stored: &Hostname,
        host: Option<&Host>,
    ) -> Option<(&'a str, &'static str)> {
        let is_relayed = host.is_some() && self.relays(name);
        if let Some(host) = host
            && projection.leaves_to_resolver(&stored.clone().into())
        {
            // A static lease has its name only during the lease, and a loopback address is from a block list.
            let is_lasting = host.mac.is_none() && !is_loopback(&host.data);
            return (is_relayed && is_lasting).then_some((self.port, RUNNING_MARK));
        }
        // A local line would hide the MX and SOA records at the top of a domain.
        match (is_relayed, is_top_of_public_domain(name.as_str())) {
            (true, true) => Some((self.port, RUNNING_MARK)),
            (true, false) => Some((self.port, MARK)),
            (false, true) => None,
            (false, false) => Some(("", "")),
        }
    }

    /// Whether the node can relay the other types of a host. A private name has no public records, and must not wait for a
    /// node that hangs.
    fn relays(&self, name: &Hostname) -> bool {
        let name = name.as_str();
        self.relay.is_some_and(|(upstreams, port)| {
            is_public(name)
                && upstreams.takes_unsigned(name)
                && !upstreams.servers(name, port).is_empty()
        })
    }

    /// Whether no rule of the user stands against a line for `name`. An `address=` rule forwards the other types, and a line
    /// beside it changes no other name if a wildcard has those below.
    fn is_free(&self, name: &str) -> bool {
        let has_wildcard = !self.at(name, true).is_empty();
        self.at(name, false)
            .iter()
            .all(|rule| rule.server.is_none() && has_wildcard)
    }

    /// Whether dnsmasq forwards the names in `domain`, and a line for a host may prevent that.
    fn forwards(&self, domain: &str, local_hosts: bool) -> bool {
        let rules = self.below(domain);
        let is_wildcard = |rule: &Rule<'_>| rule.is_below && rule.server == Some(self.port);
        let is_local = !rules.is_empty() && rules.iter().all(|rule| rule.server == Some(""));
        (local_hosts || rules.iter().any(is_wildcard)) && !is_local && can_repeat(rules)
    }

    fn line(&mut self, prefix: &str, name: &str, server: &str, mark: &str) {
        self.text
            .extend(["server=/", prefix, name, "/", server, mark, "\n"]);
    }

    /// Whether a rule of the user gives the name of `row` an address or another server, or the rules are unknown.
    fn user_may_answer(&self, row: &Host) -> bool {
        let name = row.hostname.as_str();
        let rules = match self.at(name, false) {
            _ if row.data.is_wildcard() => self.below(name),
            [] => self.below(name.split_once('.').map_or("", |(_, parent)| parent)),
            rules => rules,
        };
        let answers = |rule: &Rule<'_>| rule.server != Some("") && rule.server != Some(self.port);
        !self.has_settings || rules.iter().any(answers)
    }

    fn leads_elsewhere(&self, domain: &str, is_below: bool) -> bool {
        let mut servers = self.at(domain, is_below).iter().filter_map(|it| it.server);
        servers.any(|server| !server.is_empty() && server != self.port)
    }

    /// The rules that apply to the names directly below `domain`: those of the longest match. `#` matches all names.
    fn below(&self, domain: &str) -> &[Rule<'a>] {
        let all = name_and_parents(domain).chain(["#"]);
        let mut all = all.flat_map(|domain| [self.at(domain, true), self.at(domain, false)]);
        all.find(|rules| !rules.is_empty()).unwrap_or_default()
    }

    fn at(&self, domain: &str, is_below: bool) -> &[Rule<'a>] {
        let key = (domain, is_below);
        let begin = self.rules.partition_point(|rule| rule.key() < key);
        let end = self.rules.partition_point(|rule| rule.key() <= key);
        self.rules.get(begin..end).unwrap_or_default()
    }
}

pub(crate) fn name_and_parents(name: &str) -> impl Iterator<Item = &str> {
    std::iter::successors(Some(name), |name| Some(name.split_once('.')?.1))
}

/// Whether lines of a servers file can have the effect of these rules.
fn can_repeat(rules: &[Rule<'_>]) -> bool {
    rules.iter().all(|rule| rule.server.is_some())
}

fn enabled_records(hosts: &Projection) -> impl Iterator<Item = &Host> {
    hosts.records().map(|row| &**row).filter(|row| row.enabled)
}

/// The enabled hosts and records of a name, without those of a wildcard.
fn rows<'a>(hosts: &'a Projection, name: &Hostname) -> impl Iterator<Item = &'a Host> + use<'a> {
    let rows = match hosts.lookup(name.as_str()) {
        Lookup::Rows(rows) => rows,
        _ => Vec::new(),
    };
    rows.into_iter().map(|row| &**row)
}

/// Whether a name has no dot or seems to be a registered domain, whose MX and SOA must stay visible.
pub fn is_top_of_public_domain(name: &str) -> bool {
    let (_, suffix) = name.split_once('.').unwrap_or_default();
    let is_suffix = suffix
        .split_once('.')
        .is_none_or(|(second, country)| country.len() == 2 && SECOND_LEVELS.contains(&second));
    is_suffix && !is_private(name)
}

/// An address as dnsmasq writes it.
fn server(address: SocketAddr) -> String {
    format!("{}#{}", address.ip(), address.port())
}

/// The comment on a line to the port whose name has addresses in a hosts file or an [`AddedLine`]. Parking makes it local.
const MARK: &str = " # in a hosts file";

/// The comment on a line to the port without which dnsmasq gives the same addresses. The service files in `deploy` know
/// all marks.
const FALLBACK_MARK: &str = " # covers an address line";

/// The comment on the line of a host that must not become local. Parking removes it, so dnsmasq forwards the other types.
const RUNNING_MARK: &str = " # only while the node runs";

/// The most hosts with lines, and the number of aliases after which no further name gets one. dnsmasq reads the lines of
/// so many hosts in 40 ms.
const NAMES_MAX: usize = 10_000;

/// The usual labels below the domain of a country at which others register, as in `example.co.uk`.
const SECOND_LEVELS: [&str; 10] = [
    "ac", "co", "com", "edu", "gov", "me", "ne", "net", "or", "org",
];

#[cfg(test)]
mod tests;
