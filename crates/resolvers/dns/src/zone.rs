//! The zones of a node, and the state from which it answers.
//!
//! Names are text here: lower case, labels joined by dots, no final dot. The root is the empty text.

use crate::local_domain::{is_public, names_service};
use crate::name_set::NameSet;
use crate::reverse;
use crate::routes::name_and_parents;
use crate::short_names::ShortNames;
use dnsmasq::Settings;
use hosts::failover::Site;
use hosts::{
    Data, FollowedEntries, Host, HostFields, Hostname, InvalidHostname, Lookup, Owner, Projection,
    RecordName, RecordSet, ResolverEntries, Revision, WaitingEdits,
};
use leases::Names;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::str::FromStr;
use std::sync::Arc;

/// The name of a zone. Displayed without the final dot; the root is `.`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, derive_more::Display)]
#[display("{}", _0.as_ref().map_or(".", Hostname::as_str))]
pub struct Zone(Option<Hostname>);

/// The zones of a node. A clone costs one pointer.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Zones {
    sorted: Arc<[Zone]>,
    root_for_loopback: bool,
}

/// The zones of a node at one revision. A clone costs a few pointers.
#[derive(Clone, Debug)]
pub struct View {
    zones: Zones,
    /// The rows that the site of the node publishes.
    visible: Projection,
    /// All rows: the TTL of a name depends on the checks of its hidden hosts, too.
    all: Projection,
    leases: Arc<Names>,
    short_names: Arc<ShortNames>,
    /// The static zones in the user's settings of Unbound.
    static_zones: Arc<[String]>,
    serial: u32,
    /// Whether the resolver of this machine also caches records with a TTL of 0.
    caches_all: bool,
}

impl Zone {
    /// The zone `.`, which contains all names.
    pub const fn root() -> Self {
        Self(None)
    }

    /// Whether this is the zone `.`.
    pub const fn is_root(&self) -> bool {
        self.0.is_none()
    }

    /// The name; empty for the root.
    pub fn as_str(&self) -> &str {
        self.0.as_ref().map_or("", Hostname::as_str)
    }

    /// Whether `name` is the zone's own name or one below it.
    pub fn contains(&self, name: &str) -> bool {
        is_within(name, self.as_str())
    }
}

/// Whether `name` is `domain` or below it. The empty domain is the root.
pub fn is_within(name: &str, domain: &str) -> bool {
    let rest = name.strip_suffix(domain);
    domain.is_empty() || rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

impl FromStr for Zone {
    type Err = InvalidHostname;

    fn from_str(text: &str) -> Result<Self, InvalidHostname> {
        match text {
            "." => Ok(Self::root()),
            _ => Hostname::parse(text).map(Self::from),
        }
    }
}

impl From<Hostname> for Zone {
    fn from(name: Hostname) -> Self {
        Self(Some(name))
    }
}

impl Zones {
    /// With `root_for_loopback`, queries from loopback for names outside `zones` are answered from the zone `.`, which
    /// is neither transferred nor updated.
    pub fn new(mut zones: Vec<Zone>, root_for_loopback: bool) -> Self {
        hosts::sort::ascending(&mut zones);
        zones.dedup();
        Self {
            sorted: zones.into(),
            root_for_loopback,
        }
    }

    /// The configured zones, in order.
    pub fn iter(&self) -> impl Iterator<Item = &Zone> {
        self.sorted.iter()
    }

    /// The innermost configured zone that contains `name`.
    pub fn find(&self, name: &str) -> Option<&Zone> {
        let around = self.iter().filter(|zone| zone.contains(name));
        around.max_by_key(|zone| zone.as_str().len())
    }

    /// The configured zone with this name.
    pub fn exactly(&self, name: &str) -> Option<&Zone> {
        self.iter().find(|zone| zone.as_str() == name)
    }

    /// The zone from which a query for `name` is answered.
    pub(crate) fn answering(&self, name: &str, is_loopback: bool) -> Option<&Zone> {
        static ROOT: Zone = Zone::root();
        let root = (is_loopback && self.root_for_loopback).then_some(&ROOT);
        self.find(name).or(root)
    }

    /// Whether a zone begins at or below `name`, which exists then.
    fn has_within(&self, name: &str) -> bool {
        name.is_empty() || self.iter().any(|zone| is_within(zone.as_str(), name))
    }
}

impl View {
    /// The view of a node of `site`. The cost grows with the names that have a policy, and not with the others.
    pub fn new(projection: &Projection, site: Option<&Site>, zones: Zones) -> Self {
        Self {
            zones,
            visible: projection.visible(site),
            all: projection.clone(),
            leases: Arc::default(),
            short_names: Arc::default(),
            static_zones: Arc::default(),
            serial: projection.serial(),
            caches_all: false,
        }
    }

    /// The same view for a resolver that has these entries by itself.
    #[must_use]
    pub fn beside(self, entries: &ResolverEntries) -> Self {
        let visible = self.visible.beside(entries);
        Self { visible, ..self }
    }

    /// The same view as [`Projection::for_zones_of`]. It reads all rows.
    #[must_use]
    pub fn for_zones_of(self, owner: &Owner) -> Self {
        let visible = self.visible.for_zones_of(owner);
        Self { visible, ..self }
    }

    /// The same view with all that its resolver answers, as [`Projection::with_own_entries`].
    pub(crate) fn with_own_entries(&self) -> Cow<'_, Self> {
        let complete = self.visible.with_own_entries();
        if std::ptr::eq(complete, &self.visible) {
            return Cow::Borrowed(self);
        }
        Cow::Owned(Self {
            visible: complete.clone(),
            ..self.clone()
        })
    }

    /// The same view after the edits of a resolver that the cluster lacks, as without a quorum; `None` if there is no
    /// such edit. The resolver asks the DNS port for a deleted name that is below a wildcard. It may read all rows.
    pub fn with_uncommitted_edits(&self, entries: &ResolverEntries) -> Option<Self> {
        let followed = entries.followed.as_deref();
        let is_outdated = followed.is_some_and(|followed| self.has_outdated_row(followed));
        if !is_outdated && *entries.waiting == WaitingEdits::default() {
            return None;
        }
        Some(self.clone().beside(entries).with_own_entries().into_owned())
    }

    /// Whether a row of the `followed` resolver has a name or data that its files have lost.
    fn has_outdated_row(&self, followed: &FollowedEntries) -> bool {
        let Some(entries) = &followed.rows else {
            return false;
        };
        let in_files = BTreeSet::from_iter(entries.iter().flat_map(sets_with_data));
        let rows = self.visible.by_id().values();
        rows.filter(|row| row.is_owned_by(&followed.owner))
            .flat_map(|row| sets_with_data(&row.fields))
            .any(|stored| !in_files.contains(&stored))
    }

    /// The same view with these names of DHCP devices. Only unsigned queries see them.
    #[must_use]
    pub fn with_leases(self, leases: Arc<Names>) -> Self {
        Self { leases, ..self }
    }

    /// The same view with the names that the resolver completes. Only unsigned queries see them.
    #[must_use]
    pub fn with_short_names(self, short_names: ShortNames) -> Self {
        let short_names = Arc::new(short_names);
        Self {
            short_names,
            ..self
        }
    }

    /// The same view for an Unbound with these static zones of its user.
    #[must_use]
    pub fn with_static_zones(self, static_zones: Arc<[String]>) -> Self {
        Self {
            static_zones,
            ..self
        }
    }

    /// The same view for a machine whose dnsmasq has these settings.
    #[must_use]
    pub fn with_cache(self, settings: Option<&Settings>) -> Self {
        let caches_all = settings.is_some_and(Settings::caches_beyond_ttl);
        Self { caches_all, ..self }
    }

    /// The same view with another serial, for a secondary that would not accept the true one.
    #[must_use]
    pub fn with_serial(self, serial: u32) -> Self {
        Self { serial, ..self }
    }

    /// The zones.
    pub const fn zones(&self) -> &Zones {
        &self.zones
    }

    /// The zone from which Unbound answers `name`. No query in a deeper static zone reaches a transferred one.
    pub(crate) fn transferred_zone(&self, name: &str) -> Option<&Zone> {
        let zone = self.zones.find(name)?;
        let hides = |own: &String| is_within(name, own) && own.len() > zone.as_str().len();
        (!self.static_zones.iter().any(hides)).then_some(zone)
    }

    /// The serial of all zones. It is the same at all sites.
    pub const fn serial(&self) -> u32 {
        self.serial
    }

    /// The last change that it contains.
    pub const fn revision(&self) -> Revision {
        self.all.revision()
    }

    pub(crate) const fn caches_all(&self) -> bool {
        self.caches_all
    }

    pub(crate) const fn leases(&self) -> &Arc<Names> {
        &self.leases
    }

    pub(crate) fn short_names(&self) -> &ShortNames {
        &self.short_names
    }

    /// The rows that the site of the node publishes.
    pub const fn visible(&self) -> &Projection {
        &self.visible
    }

    /// The names and reverse names whose rows may differ from those in `before`, apart from the TTL of a CNAME. The cost
    /// is that of the changes and of the failover names.
    pub(crate) fn changed_names(&self, before: &Self) -> NameSet {
        let differences = self.visible.changed_since(&before.visible);
        let changed = differences
            .iter()
            .flat_map(|row| row.before.iter().chain(&row.after));
        // The health check of one host shortens the TTL of all hosts with its name.
        let mut failover = Vec::new();
        for all in [&before.all, &self.all] {
            let names = hosts::sort::set(all.policy_hosts().map(|host| &host.hostname));
            failover.extend(names.into_iter().flat_map(|name| all.named(name)));
        }

        let names = changed.chain(failover).flat_map(|row| {
            let own = row.names().map(|name| name.as_str().to_owned());
            own.chain(row.address().map(hosts::Address::reverse_name))
        });
        names.collect()
    }

    /// The rows that a device gets for a name.
    pub(crate) fn lookup(&self, name: &str) -> Lookup<'_> {
        self.short_names.lookup(&self.visible, name)
    }

    /// The addresses that a public name keeps from the wildcard above it, because none of its own `rows` is about addresses.
    /// In a zone, the rules of RFC 4592 apply instead, as they do at its secondaries.
    pub(crate) fn inherited<'a>(&'a self, name: &str, rows: &[&Arc<Host>]) -> Vec<&'a Arc<Host>> {
        let gives_address = |row: &&Arc<Host>| row.data.kind().gives_address();
        if rows.iter().any(gives_address)
            || !is_public(name)
            || names_service(name)
            || self.zones.find(name).is_some()
            || self.leases.address(name).is_some()
        {
            return Vec::new();
        }

        let wildcards = name_and_parents(name).skip(1);
        let mut wildcards = wildcards.map(|domain| self.wildcard_of(domain));
        let mut nearest = wildcards.find(|rows| !rows.is_empty()).unwrap_or_default();
        // A CNAME cannot be beside the records of the name.
        if let Some(target) = nearest.first().and_then(|row| row.cname_target()) {
            let answered = self.visible.with_own_entries();
            return self.short_names.hosts(answered, target.as_str());
        }
        nearest.retain(gives_address);
        nearest
    }

    /// The enabled rows of the wildcard for `domain`.
    pub(crate) fn wildcard_of(&self, domain: &str) -> Vec<&Arc<Host>> {
        let Ok(hostname) = Hostname::stored(domain) else {
            return Vec::new();
        };
        let mut rows = self.visible.with_own_entries().stored_at(&RecordName {
            hostname,
            wildcard: true,
        });
        rows.retain(|row| row.enabled);
        rows
    }

    /// Whether generated records make `name` exist: a zone, or the reverse name of a host, is at or below it.
    pub(crate) fn generates(&self, name: &str) -> bool {
        let has_host = |(first, last)| self.visible.has_address_in(first, last);
        reverse::addresses(name).is_some_and(has_host) || self.zones.has_within(name)
    }

    /// The TTL of a set, in seconds: the lowest of its rows (RFC 2181, section 5.2).
    pub(crate) fn ttl<'a>(&self, set: impl Iterator<Item = &'a Host>) -> u32 {
        let lowest = set.map(|row| self.all.ttl(row)).min();
        lowest.map_or(0, |ttl| ttl.seconds())
    }
}

fn sets_with_data(row: &HostFields) -> impl Iterator<Item = (RecordSet, &Data)> {
    row.record_sets().map(|set| (set, &row.data))
}
