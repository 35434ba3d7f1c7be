//! How check and comparison differ at a router: it gets only some names, and `dns connect` does not run there.

use super::compare::{Comparer, Queries};
use diagnosis::wire::set_difference;
use dns::Zones;
use dns::check::Scope;
use dns::compare::{Cause, Compared, Row};
use dns::samples::{Hosts, Paths, Records};
use dns::ways::zone_for;
use findings::faults::resolver::Difference;
use findings::faults::routers::add_command;
use hosts::trust::Router;
use hosts::{Data, RecordType};
use monitoring::resolver::ResolverState;
use proto::cluster::ComparedName;
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::{Arc, Weak};
use tokio::sync::watch;

impl Comparer {
    /// A comparer for `router`, whose check has `state`. [`Self::of_routers`] has it until it is dropped.
    pub(crate) fn for_router(
        &self,
        router: &Arc<Router>,
        state: watch::Sender<ResolverState>,
    ) -> Arc<Self> {
        let domains = router.domains.iter().filter_map(|it| it.parse().ok());
        let (hosts, records) = match router.kind {
            kind if kind.is_copy() => (Hosts::File, Records::None),
            kind if kind.is_secondary() => (Hosts::Zones, Records::Transferred),
            _ => (Hosts::Zones, Records::ByZone),
        };
        let comparer = Arc::new(Self {
            network: Arc::clone(&self.network),
            state: Some(state),
            settings: watch::channel(None).1,
            machine: String::new(),
            own_address: None,
            applied: self.applied.clone(),
            own: self.own.clone(),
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

    /// A copy has a CNAME that leads to a host as a further name of that host. Devices then get the right addresses.
    pub(super) fn note_flattened(&self, compared: &mut Compared) {
        let has_copy = self.router.iter().any(|it| it.kind.is_copy());
        let is_right = |row: &Row| {
            row.resolver.as_ref().is_some_and(|answer| match row.kind {
                RecordType::CNAME => answer.data.is_empty(),
                _ => answer.data == row.cluster.data,
            })
        };
        let has_address = |row: &Row| row.kind != RecordType::CNAME && !row.cluster.data.is_empty();
        let rows = &mut compared.rows;
        let is_alias =
            !compared.name.wildcard && rows.iter().any(|row| row.cluster.alias.is_some());
        if has_copy && is_alias && rows.iter().any(has_address) && rows.iter().all(is_right) {
            rows.iter_mut().for_each(|row| row.differs = false);
            (compared.cause, compared.is_answered) = (None, true);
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
        let (fact, remedy) = match cause {
            Some(Cause::NoPort) => (
                "a copy of the hosts file has no wildcards and no other records",
                "let devices ask the resolver of a node or the virtual address, or use hosts instead",
            ),
            Some(Cause::NoZone) => ("it is in no domain that the router gets", &*add_domain),
            Some(Cause::PathMissing(_)) => (
                "the router does not follow the cluster",
                "see `router-hosts status`",
            ),
            Some(Cause::Forwarded) => (
                "the router forwards the other types, such as AAAA and HTTPS, so devices may get the public answer",
                "add the router again; if another program has the `servers-file` of its dnsmasq, add `local=/NAME/` there",
            ),
            Some(Cause::OwnData) => {
                let has_ours = |row: &Row| {
                    row.resolver
                        .iter()
                        .all(|it| row.cluster.data.is_subset(&it.data))
                };
                name.is_answered |= compared.rows.iter().all(has_ours);
                (
                    "the router has an entry of its own, as in its /etc/hosts or its host overrides, or an old answer in its \
                 cache",
                    "delete that entry, or empty the cache",
                )
            }
            _ => return,
        };
        if matches!(cause, Some(Cause::NoPort | Cause::NoZone)) {
            "NOT_SERVED".clone_into(&mut name.cause);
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
