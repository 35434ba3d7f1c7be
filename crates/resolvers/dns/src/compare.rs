//! Compares the answers of a resolver with those of the DNS port, and finds the cause of a difference.
//!
//! Two answers are equal if their codes and their final data are. A further address is accepted if a lease of that name explains it.
//! A reverse answer is right if it has only names of the address.
//! Outside the zones, only names that the cluster has are compared, and of a forwarded name without an address only its own types. For the top of a public domain and a name without a
//! dot, the types that the name lacks may be forwarded: only data from the upstream server are a difference there.

pub mod followed;
pub mod forecast;
mod leased;
mod reverse_names;
pub mod rewrites;

use crate::answer::{Asker, Transport, answer};
use crate::check::{Path, asked};
use crate::codes::rcode;
use crate::local_data;
use crate::local_domain::{domain_of, is_local, is_private, is_public, is_reverse, names_service};
use crate::query::{Answer, Question};
use crate::relay::is_left_by_wildcard;
use crate::routes::is_top_of_public_domain;
use crate::samples::{Hosts, Paths, Records};
use crate::ways::{Ways, zone_for};
use crate::zone::View;
use dnsmasq::{PathOption, Settings, Switch};
use findings::faults::resolver::{Difference, EMPTY_CACHE};
use hosts::{Data, Hostname, Lookup, Names, RecordName, RecordType, Revision, sort};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

pub use reverse_names::ReverseNames;

/// The answers for one name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Compared {
    /// The name, which may be a wildcard.
    pub name: RecordName,
    /// One for each type; none if the name is not the cluster's to answer.
    pub rows: Vec<Row>,
    /// Why devices do not get the cluster's answer.
    pub cause: Option<Cause>,
    /// Whether devices get the name's own data, although other types may differ.
    pub is_answered: bool,
    /// For the reverse name of an address, all names of that address.
    pub reverse_names: ReverseNames,
}

/// The answers for one type.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    pub kind: RecordType,
    /// The answer of the DNS port.
    pub cluster: Answer,
    /// `None` if no resolver was asked.
    pub resolver: Option<Answer>,
    /// Whether the resolver's answer is wrong.
    pub differs: bool,
}

/// Why a resolver answers otherwise than the cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Cause {
    /// There is no connection.
    Stopped,
    /// A record, on a node without `[dns]`.
    NoPort,
    /// A record outside the zones that the resolver gets, on a node without a servers file.
    NoZone,
    /// No rewrite of AdGuard Home can hold these data, and no upstream rule brings them.
    NoRewrite,
    /// A rewrite answers all types of the name, so no upstream rule applies.
    BehindRewrite,
    /// The address is that of a lease, and the resolver is a secondary.
    NoLeases,
    /// The address is that of a lease in the file of a dnsmasq that no longer serves DHCP.
    DhcpOff,
    /// The sample of this path fails, too.
    PathMissing(Path),
    /// `stop-dns-rebind` removes private addresses.
    Rebind,
    /// `dnssec` finds no signature.
    Validation,
    /// The resolver has a rule for the name, or forwards no name without a dot.
    OwnRule,
    /// `filterwin2k` forwards no query for SRV.
    Filtered,
    /// The types that the name lacks are forwarded, until `dns connect` adds `local_hosts`.
    PublicAnswer,
    /// The same for a name that cannot get a line in the servers file.
    Forwarded,
    /// Another line of a hosts file has the name.
    LoopbackLine,
    /// The resolver answers the unspecified address.
    BlockList,
    /// A CNAME leads to no address.
    NoTarget,
    /// A secondary does not follow a CNAME into another zone.
    OtherZone,
    /// A secondary does not follow a CNAME to a name that only a wildcard covers.
    WildcardTarget,
    /// A CNAME is at the top of a zone, where the port omits it.
    AliasAtTop,
    /// dnsmasq asks the port for its sample, and has no data for a wildcard.
    NoWildcards,
    /// A resolver that the node cannot reload has kept the answer of its upstream server.
    Cached,
    /// A resolver that forwards to the DNS port has another address, as it has until an earlier answer expires.
    Unexpired,
    /// Anything else.
    OwnData,
}

/// What a node knows about the ways to its resolver.
#[derive(Clone, Debug)]
pub struct Context<'a> {
    /// Has the zone `.` for loopback, so that hosts outside the zones have answers.
    pub view: &'a View,
    /// The settings of dnsmasq, if they were found.
    pub settings: Option<&'a Settings>,
    /// The paths that the node has.
    pub paths: Paths,
    /// The paths whose last sample has failed.
    pub failing: &'a BTreeSet<Path>,
    /// Whether the node can neither reload the resolver nor see its settings, as from a container.
    pub is_apart: bool,
}

/// The most names of one comparison.
pub const NAMES_MAX: usize = 16;

/// The types that a browser asks for.
const USUAL: [RecordType; 3] = [RecordType::A, RecordType::AAAA, RecordType::HTTPS];

const CONNECT: &str = "router-hosts dns connect --apply";

const FORWARDS: &str = "the resolver forwards the other types, such as AAAA and HTTPS, so devices may get the public answer";

/// One name of each kind and domain, at most [`NAMES_MAX`], among the rows that `revision` has changed, or among all.
/// Records come first, and of a kind and domain the newest row counts. Reads all names.
pub fn select(names: &Names, revision: Option<Revision>) -> Vec<RecordName> {
    let mut newest = BTreeMap::new();
    for row in names.rows() {
        if revision.is_some_and(|revision| row.version != revision) {
            continue;
        }
        // Block lists and reverse names have thousands of domains, and all take one path.
        let is_uniform = is_blocked(&row.data) || row.data.kind() == RecordType::PTR;
        let domain = match row.data.is_wildcard() {
            true => Some(row.hostname.clone()),
            false => domain_of(&row.hostname).filter(|_| !is_uniform),
        };
        let key = (row.data.kind(), row.data.is_wildcard(), domain);
        if newest.len() < NAMES_MAX || newest.contains_key(&key) {
            let kept = newest.entry(key).or_insert(row);
            if kept.version < row.version {
                *kept = row;
            }
        }
    }
    let names = sort::set(newest.into_values().map(|row| row.name()));
    names.into_iter().collect()
}

/// The names that Pi-hole answers with the address of the asked interface, whatever the files say.
pub fn own_names(settings: &Settings, machine: &str) -> Vec<Hostname> {
    let short = machine.split('.').next().unwrap_or_default();
    let full = settings.domains().map(|domain| format!("{short}.{domain}"));
    let all = full.chain(["pi.hole", short, machine].map(String::from));
    all.filter_map(|name| Hostname::parse(&name).ok()).collect()
}

impl Row {
    /// Whether the resolver has all data of the cluster, and further data that all pass `test`.
    fn only_adds(&self, test: impl Fn(&Data) -> bool) -> bool {
        !self.lacks_data() && self.further().next().is_some() && self.further().all(test)
    }

    /// The data that only the resolver has.
    pub fn further(&self) -> impl Iterator<Item = &Data> {
        let answers = self.resolver.iter();
        answers.flat_map(|answer| answer.data.difference(&self.cluster.data))
    }

    /// Whether the resolver was asked, and lacks data of the cluster.
    pub fn lacks_data(&self) -> bool {
        let mut answers = self.resolver.iter();
        answers.any(|answer| !self.cluster.data.is_subset(&answer.data))
    }
}

impl Compared {
    /// The answers of the cluster, to which the caller adds those of the resolver.
    pub fn new(view: &View, name: RecordName) -> Self {
        let mut rows = asked(&name).map(|asked| expected(view, &asked));
        // The DHCP server decides about the IPv6 addresses of a device, and the node's copy may be minutes old.
        for row in rows.iter_mut().flatten() {
            let end = row.cluster.alias.as_ref().unwrap_or(&name.hostname);
            for address in view.leases().ipv6_addresses(end.as_str()) {
                row.cluster.data.remove(&Data::from(*address));
            }
        }
        let rows = rows.unwrap_or_default();
        Self {
            reverse_names: ReverseNames::of(view, &name, &rows),
            name,
            rows,
            cause: None,
            is_answered: true,
        }
    }

    /// Whether the cluster has data for the name.
    pub fn exists(&self) -> bool {
        self.rows.iter().any(|row| row.cluster.has_records())
    }

    /// Whether `answer` has data, and exactly those of the cluster for this type, or names of the address.
    pub fn confirms(&self, kind: RecordType, answer: &Answer) -> bool {
        let is_equal = |row: &Row| row.kind == kind && row.cluster.data == answer.data;
        self.reverse_names.accepts(answer)
            || (!answer.data.is_empty() && self.rows.iter().any(is_equal))
    }

    /// Whether the resolver gives a further address that only a lease explains. That is wrong as soon as the lease ends.
    pub fn has_leased_address(&self) -> bool {
        self.rows.iter().any(|row| {
            let adds = |answer: &Answer| !answer.data.is_subset(&row.cluster.data);
            !row.differs && row.cluster.alias.is_none() && row.resolver.iter().any(adds)
        })
    }

    /// Whether the resolver lacks data of the name, although the name has a way to the resolver.
    pub fn is_missing(&self) -> bool {
        let lacks_data = self.rows.iter().any(|row| row.differs && row.lacks_data());
        lacks_data && !self.is_final()
    }

    /// Whether the name differs, but no data of the cluster is missing or contradicted (ADR 68).
    pub fn is_harmless(&self) -> bool {
        let mut differing = self.rows.iter().filter(|row| row.differs);
        match self.cause {
            // These concern only data that the cluster does not have.
            Some(Cause::NoTarget | Cause::PublicAnswer | Cause::Forwarded) => true,
            // These are known limits of a shared AdGuard Home.
            Some(Cause::NoRewrite | Cause::BehindRewrite) => true,
            Some(Cause::OwnData | Cause::LoopbackLine) if self.exists() => differing
                .all(|row| row.only_adds(|data| row.cluster.data.is_empty() || is_loopback(data))),
            _ => false,
        }
    }

    /// Accepts all addresses of a `machine` for its own name, as OpenWrt answers it. `addresses` is called only for that name.
    pub fn accept_own_addresses(&mut self, machine: &str, addresses: impl FnOnce() -> Vec<IpAddr>) {
        let alias = self.rows.iter().find_map(|row| row.cluster.alias.as_ref());
        let label = alias.unwrap_or(&self.name.hostname).first_label();
        let is_own_name = label.eq_ignore_ascii_case(machine.split('.').next().unwrap_or_default());
        let may_add = matches!(
            self.cause,
            Some(Cause::OwnData | Cause::PublicAnswer | Cause::Forwarded)
        );
        if !is_own_name || !may_add {
            return;
        }

        let own = addresses();
        let is_own = |data: &Data| ip(data).is_some_and(|ip| own.contains(&ip));
        // Two routers can have the same host name.
        let means_machine = self
            .rows
            .iter()
            .flat_map(|row| &row.cluster.data)
            .any(is_own);
        if means_machine
            && self
                .rows
                .iter()
                .all(|row| !row.differs || row.only_adds(is_own))
        {
            self.rows.iter_mut().for_each(|row| row.differs = false);
            self.cause = None;
            self.is_answered = true;
        }
    }

    /// Whether a reload of the resolver cannot change the result.
    pub const fn is_final(&self) -> bool {
        use Cause::{
            AliasAtTop, BehindRewrite, DhcpOff, Forwarded, NoLeases, NoPort, NoRewrite, NoTarget,
            NoZone, OtherZone, PublicAnswer,
        };
        matches!(
            self.cause,
            None | Some(
                AliasAtTop
                    | BehindRewrite
                    | DhcpOff
                    | Forwarded
                    | NoLeases
                    | NoPort
                    | NoRewrite
                    | NoTarget
                    | NoZone
                    | OtherZone
                    | PublicAnswer
            )
        )
    }

    /// Marks the rows that differ, and finds the cause.
    pub fn judge(&mut self, context: &Context<'_>) {
        let (view, exists) = (context.view, self.exists());
        let Some(name) = asked(&self.name) else {
            return;
        };
        if view.visible().leaves_to_resolver(&self.name) {
            return self.judge_followed();
        }
        if context.paths.hosts == Hosts::Rewrites {
            return self.judge_rewrites(context, &name);
        }
        if context.is_flattened(&name) {
            self.rows.retain(|row| row.kind != RecordType::CNAME);
        }
        if exists && context.relays(&name) && !self.has_address() {
            self.rows.retain(|row| row.cluster.has_records());
        }
        let alias = self.rows.iter().find_map(|row| row.cluster.alias.clone());
        let leaves = alias
            .as_ref()
            .is_some_and(|target| expected(view, target).is_empty());
        let device = leased::Device::new(view, alias.as_ref().unwrap_or(&name), &self.rows);
        let optional = followed::completed_data(view, alias.as_ref().unwrap_or(&name));
        let (mut lacking, mut further) = (None, Vec::new());
        for row in &mut self.rows {
            let (ours, Some(theirs)) = (&row.cluster, &row.resolver) else {
                continue;
            };
            if leaves && ours.alias.is_some() && row.kind != RecordType::CNAME {
                // The data of a name on the Internet are not the cluster's.
                continue;
            }
            if self.reverse_names.accepts(theirs) {
                row.differs = false;
                continue;
            }
            let more = theirs.data.difference(&ours.data);
            let more: Vec<_> = more.filter(|data| !device.explains(data)).collect();
            let is_negative = |code| matches!(code, Some(rcode::NOERROR | rcode::NXDOMAIN));
            let is_of_upstream = !ours.has_records() && is_top_of_public_domain(name.as_str());
            // Unbound returns a CNAME whose target does not exist with NOERROR.
            let is_dangling =
                (ours.code, theirs.code) == (Some(rcode::NXDOMAIN), Some(rcode::NOERROR));
            let is_same_code = ours.code == theirs.code
                || is_dangling
                || if exists {
                    is_of_upstream
                } else {
                    is_negative(theirs.code)
                };
            let mut missing = ours.data.difference(&theirs.data);
            let lacks = missing.any(|data| !optional.contains(data));
            row.differs = lacks || !more.is_empty() || !is_same_code;
            self.is_answered &= !row.differs || (ours.data.is_empty() && exists);
            lacking = lacking.or_else(|| lacks.then(|| row.clone()));
            further.extend(more.into_iter().cloned());
        }
        let is_asked = self.rows.iter().all(|row| row.resolver.is_some());
        let unserved = context.unserved(&name);
        if unserved.is_some() {
            (self.cause, self.is_answered) = (unserved, false);
        } else if self.rows.iter().any(|row| row.differs) {
            self.cause = Some(self.cause(context, &name, lacking.as_ref(), &further));
        } else if alias.is_some() && is_asked && self.lacks_address() {
            let first = self.rows.iter_mut().find(|row| row.kind == RecordType::A);
            first.into_iter().for_each(|row| row.differs = true);
            self.cause = Some(Cause::NoTarget);
        }
    }

    /// Whether the cluster has an address or a CNAME for the name.
    fn has_address(&self) -> bool {
        let mut with_data = self.rows.iter().filter(|row| row.cluster.has_records());
        with_data.any(|row| row.kind.gives_address())
    }

    /// Whether the resolver was asked for addresses, and has given none.
    fn lacks_address(&self) -> bool {
        let is_address = |row: &&Row| [RecordType::A, RecordType::AAAA].contains(&row.kind);
        let answers = self.rows.iter().filter(is_address);
        let mut answers = answers.filter_map(|row| row.resolver.as_ref()).peekable();
        answers.peek().is_some() && answers.all(|answer| answer.data.is_empty())
    }

    /// `lacking` is the first row in which data of the cluster are missing, and `further` what only the resolver has.
    fn cause(
        &self,
        context: &Context<'_>,
        name: &Hostname,
        lacking: Option<&Row>,
        further: &[Data],
    ) -> Cause {
        let is_set = |switch| {
            context
                .settings
                .is_some_and(|settings| settings.is_on(switch))
        };
        let wrong = self.rows.iter().filter(|row| row.differs);
        let mut codes = wrong.filter_map(|row| Some(row.resolver.as_ref()?.code));
        if context.failing.contains(&Path::Resolver) && codes.clone().all(|code| code.is_none()) {
            return Cause::Stopped;
        }
        if further.iter().any(is_blocked) {
            return Cause::BlockList;
        }
        if further.iter().any(is_loopback) {
            return Cause::LoopbackLine;
        }
        let is_cached = |row: &Row| {
            let is_relayed = row.resolver.as_ref().is_some_and(|it| it.is_relayed);
            row.differs && is_relayed && !row.cluster.data.is_empty()
        };
        if context.is_apart && self.rows.iter().any(is_cached) {
            return Cause::Cached;
        }
        let is_forwarder =
            context.paths.hosts == Hosts::Zones && context.paths.records != Records::Transferred;
        if is_forwarder && self.rows.iter().any(is_cached) {
            return Cause::Unexpired;
        }
        let is_wildcard = matches!(context.view.lookup(name.as_str()), Lookup::Wildcard(_));
        let is_invalid = |code| matches!(code, None | Some(rcode::SERVFAIL | rcode::NXDOMAIN));
        let Some(row) = lacking else {
            let is_forwarded = match context.settings {
                // No public server has data for such a name.
                _ if is_internal(name) && !further.is_empty() => false,
                // dnsmasq asks the node for each type of a wildcard, so this answer is from before its reload.
                _ if is_wildcard && context.paths.records == Records::ByName => false,
                Some(settings) => !is_local(settings, name),
                None if context.paths.hosts == Hosts::LocalData => false,
                None => context.view.zones().find(name.as_str()).is_none(),
            };
            return match self.is_answered {
                true if is_set(Switch::Dnssec) && codes.any(is_invalid) => Cause::Validation,
                true if is_forwarded && context.can_keep_local(name) => Cause::PublicAnswer,
                true if is_forwarded => Cause::Forwarded,
                _ => Cause::OwnData,
            };
        };
        let end = row.cluster.alias.as_ref().unwrap_or(name);
        if further.is_empty()
            && let Some(cause) = context.unfollowed_cname(name, row)
        {
            return cause;
        }
        let is_lease = context.view.leases().address(end.as_str()).is_some();
        let is_from_zone = context.paths.hosts == Hosts::Zones
            || (row.cluster.alias.is_some() && !context.is_flattened(name));
        if is_lease && is_from_zone && context.paths.records == Records::Transferred {
            return Cause::NoLeases;
        }
        let leases = context.view.leases();
        let is_own =
            |it: &leases::Row| it.name == *name && leases.sample_name(it.address) == Some(name);
        if context.settings.is_some_and(|it| !it.has_dhcp()) && leases.rows().iter().any(is_own) {
            return Cause::DhcpOff;
        }
        // The sample of the port fails for the same reason.
        if row
            .resolver
            .iter()
            .any(|it| fails_validation(it, context.settings))
        {
            return Cause::Validation;
        }
        if let Some(path) = context.failing_path(name, row.kind, is_lease) {
            return Cause::PathMissing(path);
        }
        let code = row.resolver.as_ref().and_then(|answer| answer.code);
        let has_rule = |settings: &Settings| {
            let mut rules = settings.rules().into_iter();
            rules.any(|rule| rule.domain == name.as_str())
        };
        let is_short = !name.as_str().contains('.') && context.paths.hosts == Hosts::File;
        if is_short || context.settings.is_some_and(has_rule) {
            Cause::OwnRule
        } else if is_set(Switch::Filterwin2k) && row.kind == RecordType::SRV && further.is_empty() {
            Cause::Filtered
        } else if is_set(Switch::StopDnsRebind)
            && code == Some(rcode::NOERROR)
            && further.is_empty()
        {
            Cause::Rebind
        } else if is_set(Switch::Dnssec) && is_invalid(code) {
            Cause::Validation
        } else if is_wildcard && further.is_empty() && context.paths.records == Records::ByName {
            Cause::NoWildcards
        } else {
            Cause::OwnData
        }
    }
}

impl Context<'_> {
    /// Whether dnsmasq gets the types that the cluster lacks at `name` from its upstream server, through the node.
    fn relays(&self, name: &Hostname) -> bool {
        self.paths.records == Records::ByName
            && self
                .settings
                .is_some_and(|settings| !is_local(settings, name))
    }

    /// Whether the resolver gets the records of the target in place of the CNAME record of `name`.
    fn is_flattened(&self, name: &Hostname) -> bool {
        self.paths.hosts == Hosts::LocalData && local_data::is_flattened(self.view, name)
    }

    /// Why a secondary has answered `name` with its CNAME, but without the data of the target.
    fn unfollowed_cname(&self, name: &Hostname, row: &Row) -> Option<Cause> {
        if self.paths.records != Records::Transferred
            || row.cluster.alias.is_none()
            || self.is_flattened(name)
        {
            return None;
        }
        let reached = row.resolver.as_ref()?.alias.as_ref()?.as_str();
        let zones = self.view.zones();
        if zones.find(reached) != zones.find(name.as_str()) {
            return Some(Cause::OtherZone);
        }
        let is_leased = self.view.leases().address(reached).is_some();
        let is_covered = matches!(self.view.lookup(reached), Lookup::Wildcard(_));
        (is_covered && !is_leased).then_some(Cause::WildcardTarget)
    }

    /// Why the rows of a name cannot reach the resolver, by the node's own settings.
    fn unserved(&self, asked: &Hostname) -> Option<Cause> {
        let ways = Ways {
            paths: self.paths,
            zones: self.view.zones(),
            // If dnsmasq forwards no zone at all, the failing path is the cause.
            settings: self
                .settings
                .filter(|_| !self.failing.contains(&Path::Port)),
        };
        match self.view.lookup(asked.as_str()) {
            Lookup::Rows(rows) => rows
                .iter()
                .find_map(|row| ways.obstacle(self.view, asked, row)),
            Lookup::Wildcard(rows) => rows
                .iter()
                .find_map(|row| ways.obstacle(self.view, &row.hostname, row)),
            Lookup::Empty | Lookup::Absent => None,
        }
    }

    /// Whether `dns connect` can give this host a line in the servers file.
    fn can_keep_local(&self, name: &Hostname) -> bool {
        let is_free = |it: &Settings| {
            self.paths.records == Records::ByName || !it.has_path(PathOption::ServersFile)
        };
        !is_top_of_public_domain(name.as_str()) && self.settings.is_some_and(is_free)
    }

    /// The path on which this type of a name reaches the resolver, if it fails.
    fn failing_path(&self, name: &Hostname, kind: RecordType, is_lease: bool) -> Option<Path> {
        let is_host = matches!(self.view.lookup(name.as_str()), Lookup::Rows(rows)
            if rows.iter().any(|row| !row.is_record() && row.data.kind() == kind));
        // A reverse name without a record is that of a host or a lease.
        let is_reverse =
            kind == RecordType::PTR && !matches!(self.view.lookup(name.as_str()), Lookup::Rows(_));
        self.failing.iter().copied().find(|path| match path {
            Path::Resolver => false,
            Path::HostsFile => is_host || is_reverse,
            Path::SecondFile | Path::DhcpServer => is_lease || is_reverse,
            Path::Port => !is_host,
            Path::Secondary => true,
        })
    }
}

/// What the DNS port answers for the types of a name; nothing if the name is outside the zones and has no records.
fn expected(view: &View, name: &Hostname) -> Vec<Row> {
    let view = &*view.with_own_entries();
    let (text, mut kinds) = (name.as_str(), BTreeSet::new());
    kinds.extend(is_reverse(text).then_some(RecordType::PTR));
    // No browser asks for the name of a service, and a block list is about its own addresses.
    let mut is_special = is_reverse(text) || names_service(text);
    let found = view.lookup(text);
    if matches!(&found, Lookup::Wildcard(rows) if is_left_by_wildcard(text, rows)) {
        return Vec::new();
    }
    if let Lookup::Rows(rows) | Lookup::Wildcard(rows) = found {
        is_special |= rows.iter().all(|row| is_blocked(&row.data));
        // The public addresses of such a name stay.
        is_special |= is_public(text)
            && !rows.iter().any(|row| row.data.kind().gives_address())
            && view.inherited(text, &rows).is_empty()
            && view.leases().address(text).is_none();
        kinds.extend(rows.iter().map(|row| row.data.kind()));
        kinds.remove(&RecordType::DHCID);
    }
    if !is_special || kinds.is_empty() {
        kinds.extend(USUAL);
    }
    let asker = Asker {
        transport: Transport::Tcp,
        is_allowed: true,
        is_loopback: true,
        may_transfer: false,
        verified: None,
    };
    let row = |kind| {
        let (question, mut reply) = (Question::records(1, name, kind).ok()?, Vec::new());
        answer(question.bytes(), view, asker, &mut reply);
        Some(Row {
            kind,
            cluster: question.answer(&reply).ok()?,
            resolver: None,
            differs: false,
        })
    };
    let mut rows: Vec<_> = kinds.into_iter().filter_map(row).collect();
    if view.zones().find(text).is_none() && !rows.iter().any(|row| row.cluster.has_records()) {
        rows.clear();
    }
    rows
}

/// Whether dnsmasq seems to have rejected an answer because it has no signature.
pub(crate) fn fails_validation(answer: &Answer, settings: Option<&Settings>) -> bool {
    answer.code == Some(rcode::SERVFAIL)
        && settings.is_some_and(|settings| settings.is_on(Switch::Dnssec))
}

/// Whether `name` has a single label, or is in a private domain.
fn is_internal(name: &Hostname) -> bool {
    !name.as_str().contains('.') || is_private(name.as_str())
}

fn ip(data: &Data) -> Option<IpAddr> {
    data.address().map(hosts::Address::ip)
}

/// Whether this is the address that block lists give.
pub fn is_blocked(data: &Data) -> bool {
    ip(data).is_some_and(|ip| ip.is_unspecified())
}

pub(crate) fn is_loopback(data: &Data) -> bool {
    ip(data).is_some_and(|ip| ip.is_loopback())
}

impl Cause {
    /// The code for programs.
    pub const fn code(self) -> &'static str {
        match self {
            Self::Stopped => "RESOLVER_STOPPED",
            Self::NoPort => "NO_PORT",
            Self::NoZone | Self::NoRewrite => "NO_ZONE",
            Self::NoLeases | Self::DhcpOff => "NO_LEASES",
            Self::PathMissing(_) => "PATH_MISSING",
            Self::Rebind => "REBIND_PROTECTION",
            Self::Validation => "VALIDATION",
            Self::OwnRule | Self::Filtered | Self::BehindRewrite => "OWN_RULE",
            Self::PublicAnswer | Self::Forwarded => "PUBLIC_ANSWER",
            Self::LoopbackLine => "LOOPBACK_LINE",
            Self::BlockList => "BLOCK_LIST",
            Self::NoTarget | Self::OtherZone | Self::WildcardTarget => "NO_TARGET",
            Self::AliasAtTop => "ALIAS_AT_TOP",
            Self::Cached | Self::Unexpired => "CACHED",
            Self::NoWildcards | Self::OwnData => "OWN_DATA",
        }
    }

    /// Whether the name has no way to the resolver.
    pub const fn lacks_way(self) -> bool {
        matches!(
            self,
            Self::NoPort | Self::NoZone | Self::NoRewrite | Self::BehindRewrite
        )
    }

    /// The cause in words, with its remedy for `name`.
    pub fn difference(self, name: &RecordName) -> Difference {
        match self {
            Self::Stopped => Difference::by_hand("the resolver does not answer", "start it"),
            Self::NoPort => Difference::until_connected("the built-in DNS server is off", ""),
            Self::NoZone => {
                Difference::by_hand("it is in no zone that the resolver gets", zone_remedy(name))
            }
            Self::NoRewrite => Difference::by_hand(
                "the DNS rewrites of AdGuard Home hold only hosts, wildcards and CNAMEs",
                format!(
                    "{}; then give AdGuard Home the printed upstream rule, and empty its cache",
                    zone_remedy(name)
                ),
            ),
            Self::BehindRewrite => Difference::by_hand(
                "a rewrite of AdGuard Home hides all other data of the name",
                "if devices need those, use a name that no rewrite covers",
            ),
            Self::NoLeases => Difference::by_hand(
                "a secondary gets no names of leases",
                "make the device a host with `router-hosts lease keep`",
            ),
            Self::DhcpOff => Difference::by_hand(
                "the lease is in the file of a dnsmasq that no longer serves DHCP",
                "empty that file",
            ),
            Self::PathMissing(path) => Difference::by_hand(
                format!("the path `{path}` to the resolver fails"),
                "see `router-hosts status` for the remedy",
            ),
            Self::Rebind => Difference::until_connected(
                "rebind protection removes private addresses in its domain",
                "",
            ),
            Self::Validation => Difference::until_connected(
                "DNSSEC validation rejects the unsigned answer",
                "use a private domain such as lan",
            ),
            Self::OwnRule => Difference::by_hand(
                "a rule of the resolver for this name wins, such as `local`, `server` or `domain-needed`",
                "use a name below the domain",
            ),
            Self::Filtered => Difference::by_hand(
                "`filterwin2k` hides SRV records",
                "remove that setting, and restart dnsmasq",
            ),
            Self::PublicAnswer => Difference::until_connected(FORWARDS, ""),
            Self::Forwarded => {
                let keep_local =
                    |domain: &Hostname| format!("run `{CONNECT} --local {domain}` there");
                Difference::by_hand(FORWARDS, forwarding_remedy(&name.hostname, keep_local))
            }
            Self::LoopbackLine => Difference::by_hand(
                "the resolver adds a loopback address",
                "remove the name from that line of /etc/hosts there",
            ),
            Self::BlockList => Difference::by_hand(
                "a block list of the resolver has the name",
                "add it to the allowlist of Pi-hole or AdGuard Home",
            ),
            Self::NoTarget => Difference::by_hand(
                "the CNAME is returned without an address, because its target is not in the cluster",
                "add the target as a host",
            ),
            Self::OtherZone => Difference::by_hand(
                "the target of the CNAME is in another zone, and Unbound does not follow it",
                "replace the record with an alias of the host, or with its address",
            ),
            Self::WildcardTarget => Difference::by_hand(
                "only a wildcard covers the target of the CNAME, and Unbound does not follow it there",
                "add the target as a host, or replace the record with its address",
            ),
            Self::AliasAtTop => Difference::by_hand(
                "a CNAME cannot be at the top of a zone",
                "make the name an alias of the host",
            ),
            Self::NoWildcards => Difference::by_hand(
                "dnsmasq does not ask the node for the wildcard",
                "upgrade it if it is older than 2.86, or look for the domain in its settings",
            ),
            Self::Cached => Difference::by_hand(
                "the resolver has the answer of its upstream server in its cache",
                EMPTY_CACHE,
            ),
            Self::Unexpired => Difference::by_hand(
                "the resolver may keep the earlier address in its cache until the TTL of that answer ends",
                "wait, or empty its cache; if the answer stays, look for the name in its settings",
            ),
            Self::OwnData => Difference::by_hand(
                "the resolver answers from its own data or cache",
                "look for the name in its settings, or empty its cache",
            ),
        }
    }
}

/// What ends the public answers for the types that `name` lacks, without hiding a public domain. `keep_local` gives the
/// order that makes a domain local.
pub fn forwarding_remedy(name: &Hostname, keep_local: impl FnOnce(&Hostname) -> String) -> String {
    let addition = "add such an address or record to the name";
    if is_top_of_public_domain(name.as_str()) {
        return format!("if devices must not get that answer, {addition}");
    }
    let private = domain_of(name).filter(|domain| is_private(domain.as_str()));
    let domain = private.as_ref().unwrap_or(name);
    format!(
        "{addition}, or {}, which also hides the upstream server's names below {domain}",
        keep_local(domain)
    )
}

/// What gives `name` a zone at the resolver of a node.
pub fn zone_remedy(name: &RecordName) -> String {
    let Some(zone) = zone_for(name) else {
        return "use a name in a domain, such as NAME.lan".to_owned();
    };
    let zone = zone.as_str();
    let command = format!("run `{CONNECT} --zone {zone}` there");
    match name.wildcard || is_private(zone) {
        true => command,
        false => format!("{command}, which hides the public names in {zone}"),
    }
}

/// As [`zone_remedy`] for a host. Unlike a CNAME, a host can be at the top of a zone, so a zone of its own name is enough.
pub fn host_zone_remedy(name: &RecordName) -> String {
    match zone_for(name) {
        Some(domain) if !is_private(domain.as_str()) && domain != name.hostname => format!(
            "run `{CONNECT} --zone {name}` there. The zone {domain} would serve all your names in that domain, but hide \
             its public names"
        ),
        _ => zone_remedy(name),
    }
}

#[cfg(test)]
mod tests;
