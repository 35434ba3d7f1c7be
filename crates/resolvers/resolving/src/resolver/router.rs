//! How check and comparison differ at a router: it gets only some names, and `dns connect` does not run there.

use super::compare::{Comparer, Queries};
use diagnosis::wire::set_difference;
use dns::check::{Scope, asked};
use dns::compare::{Cause, Compared, Row, forwarding_remedy};
use dns::routes::directives;
use dns::samples::{Hosts, Paths, Records};
use dns::ways::zone_for;
use dns::{ShortNames, View, Zones};
use findings::faults::resolver::Difference;
use findings::faults::routers::add_command;
use hosts::trust::Router;
use hosts::{Data, Lookup, RecordType};
use monitoring::resolver::ResolverState;
use monitoring::routers::{CopiedRecords, RecordsObstacle};
use proto::cluster::ComparedName;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::timeout;

impl Comparer {
    /// A comparer for `router`, whose check has `state`. [`Self::of_routers`] has it until it is dropped.
    pub(crate) fn for_router(
        &self,
        router: &Arc<Router>,
        state: watch::Sender<ResolverState>,
    ) -> Arc<Self> {
        let domains = router.domains.iter().filter_map(|it| it.parse().ok());
        let (hosts, records) = match router.kind {
            kind if kind.is_copy() => (Hosts::File, Records::Copied),
            kind if kind.is_secondary() => (Hosts::Zones, Records::Transferred),
            _ => (Hosts::Zones, Records::ByZone),
        };
        let comparer = Arc::new(Self {
            network: Arc::clone(&self.network),
            state: Some(state),
            settings: watch::channel(None).1,
            machine: String::new(),
            connection: Default::default(),
            own_address: None,
            applied: self.applied.clone(),
            own: self.own.clone(),
            entries: watch::Sender::default(),
            leases: self.leases.clone(),
            site: self.site.clone(),
            zones: Zones::new(domains.collect(), true),
            paths: Paths {
                hosts,
                records,
                has_second_file: false,
            },
            servers_file: None,
            only_writes: false,
            lacks_local_data: false,
            second_file: None,
            work: self.work,
            queries: Queries::default(),
            is_dev: false,
            router: Some(Arc::clone(router)),
            routers: Default::default(),
        });
        let mut all = self.routers.lock();
        all.retain(|it| it.strong_count() > 0);
        all.push(Arc::downgrade(&comparer));
        comparer
    }

    /// The comparers of the routers that this node looks after.
    pub fn of_routers(&self) -> Vec<Arc<Self>> {
        let all = self.routers.lock();
        all.iter().filter_map(Weak::upgrade).collect()
    }

    /// The records of a router with a copy; unknown for any other resolver.
    pub(crate) fn copied_records(&self) -> CopiedRecords {
        match &self.state {
            Some(state) if self.paths.records == Records::Copied => state.borrow().copied_records,
            _ => CopiedRecords::Unknown,
        }
    }

    /// Notes which records the router has, and has their answers compared if those may have changed.
    pub(crate) fn note_records(&self, now: CopiedRecords) {
        let before = self.copied_records();
        let Some(state) = &self.state else { return };
        if now == before {
            return;
        }
        state.send_modify(|state| state.copied_records = now);

        let has_changed = match now {
            CopiedRecords::At(_) => !matches!(before, CopiedRecords::At(_)),
            CopiedRecords::Lacking(_) => true,
            CopiedRecords::Unknown | CopiedRecords::Due | CopiedRecords::Refused => false,
        };
        if has_changed && self.applied.borrow().projection.records_len() > 0 {
            self.queries
                .wanted
                .send_modify(|wanted| wanted.survey = true);
        }
    }

    /// Notes how a resolver completes short names that is no dnsmasq of this machine.
    pub fn note_short_names(&self, short: ShortNames) {
        *self.queries.short_names.lock() = Some(short);
    }

    /// Has all names compared, because the user has changed the settings of the router.
    pub(crate) fn note_new_settings(&self) {
        self.queries.ask_all();
    }

    /// Waits while the newest records are on their way to the router. Returns false if they still are after `time`.
    pub(super) async fn until_records_copied(&self, time: Duration) -> bool {
        let revision = self.applied.borrow().projection.revision();
        let Some(state) = &self.state else {
            return true;
        };
        if !self.copied_records().are_due(revision) {
            return true;
        }
        let mut state = state.subscribe();
        let copied = state.wait_for(|now| !now.copied_records.are_due(revision));
        timeout(time, copied).await.is_ok()
    }

    pub(super) fn scope(&self) -> Scope {
        match &self.router {
            _ if self.paths.hosts == Hosts::Zones => Scope::Domains(self.zones.clone()),
            Some(_) => Scope::Hosts,
            None => Scope::All,
        }
    }

    /// Whether the check has found the resolver right, and no path fails.
    pub fn follows_changes(&self) -> bool {
        let has_answered = self
            .state
            .iter()
            .any(|state| state.borrow().answered_host.is_some());
        has_answered && self.queries.failing.lock().is_empty()
    }

    /// Whether the resolver forwards the queries for hosts, and so has them in its cache.
    pub fn forwards(&self) -> bool {
        self.paths.hosts == Hosts::Zones && self.paths.records == Records::ByZone
    }

    /// A router has its own answer for a name outside its domains, whatever the difference looks like.
    pub(super) fn note_unserved(&self, compared: &mut Compared) {
        let is_served = self.scope().has(&compared.name.hostname, true);
        if !is_served && !matches!(compared.cause, None | Some(Cause::Stopped)) {
            compared.cause = Some(Cause::NoZone);
        }
    }

    /// Whether `answer` is that of `row` at a router whose dnsmasq has `localise-queries`.
    pub(super) fn is_localised(&self, row: &Row, answer: &BTreeSet<Data>) -> bool {
        let mut copy = self.router.iter().filter(|it| it.kind.is_copy());
        copy.any(|it| is_nearest(it.address.ip(), answer, &row.cluster.data))
    }

    /// A localised answer is no difference.
    pub(super) fn note_localised(&self, compared: &mut Compared) {
        let is_right = |row: &Row| {
            !row.differs
                || row
                    .resolver
                    .iter()
                    .any(|it| self.is_localised(row, &it.data))
        };
        if compared.cause == Some(Cause::OwnData) && compared.rows.iter().all(is_right) {
            (compared.cause, compared.is_answered) = (None, true);
            compared.rows.iter_mut().for_each(|row| row.differs = false);
        }
    }

    /// A copy has some CNAME records only as the addresses to which they lead. Devices then get the right addresses.
    pub(super) fn note_flattened(&self, compared: &mut Compared) {
        let rows = &mut compared.rows;
        let is_alias = rows.iter().any(|row| row.cluster.alias.is_some());
        let is_copied = match self.paths().records {
            Records::Copied => true,
            _ => self.paths.records == Records::Copied && !compared.name.wildcard,
        };
        let is_right = |row: &Row| {
            row.resolver.as_ref().is_some_and(|answer| match row.kind {
                RecordType::CNAME => answer.data.is_empty(),
                _ => answer.data == row.cluster.data,
            })
        };
        let has_address = |row: &Row| row.kind != RecordType::CNAME && !row.cluster.data.is_empty();
        if is_copied && is_alias && rows.iter().any(has_address) && rows.iter().all(is_right) {
            rows.iter_mut().for_each(|row| row.differs = false);
            (compared.cause, compared.is_answered) = (None, true);
        }
    }

    /// A name that differs has no way to a copy if dnsmasq has no directive for one of its records.
    pub(super) fn note_inexpressible(&self, compared: &mut Compared, view: &View) {
        if self.paths.records != Records::Copied
            || matches!(compared.cause, None | Some(Cause::Stopped))
        {
            return;
        }
        let hosts = view.visible();
        if let Some(name) = asked(&compared.name)
            && let Lookup::Rows(rows) | Lookup::Wildcard(rows) = hosts.lookup(name.as_str())
            && rows
                .iter()
                .any(|row| directives::obstacle(hosts, row).is_some())
        {
            compared.cause = Some(Cause::NoPort);
        }
    }

    /// A node without a resolver needs no DNS port if a router of its site has a copy: devices ask that router.
    pub(super) fn note_left_to_router(&self, compared: &mut Compared) {
        if self.state.is_some() || compared.cause != Some(Cause::NoPort) {
            return;
        }
        let applied = self.applied.borrow();
        let routers = applied.projection.routers();
        if routers
            .iter()
            .any(|router| router.kind.is_copy() && router.site == self.site)
        {
            compared.cause = None;
            compared.is_answered = true;
        }
    }

    /// Why a record is not in the copy of `router`, and the remedy.
    fn not_copied(&self, router: &Router) -> (&'static str, String) {
        let add = add_command(router, None);
        match self.copied_records() {
            CopiedRecords::Lacking(RecordsObstacle::OldDnsmasq) => (
                "its dnsmasq is older than 2.86, and so gets no wildcards and no other records",
                "upgrade it, or use hosts instead".to_owned(),
            ),
            CopiedRecords::Lacking(RecordsObstacle::Unread) => (
                "its dnsmasq does not read the file with the records",
                format!("run `{add}`; on OpenWrt, `confdir` must be unset or in /tmp"),
            ),
            _ => (
                "dnsmasq has no setting for a wildcard that leads to no stored address, a CNAME loop, or a record above about 480 bytes",
                "replace the record, or let devices ask the resolver of a node".to_owned(),
            ),
        }
    }

    /// Replaces the remedies that are for the machine of a node.
    pub(super) fn reword(&self, compared: &Compared, name: &mut ComparedName) {
        let (Some(router), cause) = (&self.router, compared.cause) else {
            return;
        };
        let add_domain = match zone_for(&compared.name) {
            Some(domain) => format!("run `{}`", add_command(router, Some(domain.as_str()))),
            None => format!("use a name in {}", router.domains.join(" or ")),
        };
        let (not_copied, get_copied) = self.not_copied(router);
        let (fact, remedy) = match cause {
            Some(Cause::NoPort) => (not_copied, get_copied),
            Some(Cause::NoZone) => ("it is in no domain that the router gets", add_domain),
            Some(Cause::PathMissing(_)) => (
                "the router does not follow the cluster",
                "see `router-hosts status`".to_owned(),
            ),
            Some(Cause::Forwarded) => (
                "the router forwards the other types, such as AAAA and HTTPS, so devices may get the public answer",
                forwarding_remedy(&compared.name.hostname, |domain| {
                    format!("add `local=/{domain}/` to its dnsmasq")
                }),
            ),
            Some(Cause::OwnData) => {
                let has_ours = |row: &Row| {
                    row.resolver
                        .iter()
                        .all(|it| row.cluster.data.is_subset(&it.data))
                };
                name.is_answered |= compared.rows.iter().all(has_ours);
                let further = compared.rows.iter().flat_map(Row::further).next();
                (
                    "the router has an entry of its own, as in its /etc/hosts or its host overrides, or an old answer in its \
                 cache",
                    self.ways_out(compared, further, "delete that entry, or empty the cache"),
                )
            }
            _ => return,
        };
        if matches!(cause, Some(Cause::NoPort | Cause::NoZone)) {
            name.cause = proto::DifferenceCause::NotServed.into();
            let mut with_data = compared
                .rows
                .iter()
                .filter(|row| !row.cluster.data.is_empty())
                .peekable();
            let is_equal = |row: &Row| {
                row.resolver
                    .as_ref()
                    .is_some_and(|it| it.data == row.cluster.data)
            };
            name.has_own_entry = with_data.peek().is_some() && with_data.all(is_equal);
        }
        set_difference(name, Difference::by_hand(fact, remedy));
    }
}

/// Whether `part` has those of `all` that are in a subnet of `router`, with at least 256 addresses, and there are others.
fn is_nearest(router: IpAddr, part: &BTreeSet<Data>, all: &BTreeSet<Data>) -> bool {
    let shared_bits = |data: &Data| match (router, data.address()?.ip()) {
        (IpAddr::V4(a), IpAddr::V4(b)) => Some((a.to_bits() ^ b.to_bits()).leading_zeros().min(24)),
        _ => None,
    };
    let answered = part.iter().filter_map(shared_bits).min();
    let hidden = all.difference(part).filter_map(shared_bits).max();
    part.is_subset(all) && hidden.is_some() && answered > hidden.max(Some(7))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_router_may_hide_only_the_addresses_of_other_subnets() {
        let data = |ip| {
            hosts::HostFields::parse_record("nas.lan", "A", ip)
                .unwrap()
                .data
        };
        for (part, all, expected) in [
            ("10.0.1.20", "10.0.1.20 10.0.2.20", true),
            ("10.0.2.20", "10.0.1.20 10.0.2.20", false),
            ("10.0.1.20", "10.0.1.20 10.0.1.200", false),
            ("10.0.1.21", "10.0.1.20 10.0.2.20", false),
            ("", "10.0.2.20", false),
        ] {
            let [part, all] = [part, all].map(|it| it.split_whitespace().map(data).collect());
            assert_eq!(
                is_nearest([10, 0, 1, 1].into(), &part, &all),
                expected,
                "{part:?}"
            );
        }
    }
}
