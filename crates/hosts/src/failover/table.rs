//! The part of a projection about failover: an index of the hosts with a policy, the verdicts and the sticky pools.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;

use super::alone::Own;
use super::check::Timing;
use super::policy::Site;
use super::sticky_pool::StickyPool;
use super::verdict::{Target, Verdict};
use crate::digest::{Fingerprint, Sum};
use crate::host::Host;
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::value::{Address, Hostname};

/// The hosts with a policy, the verdicts on their targets, and the sticky pools of their names.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct FailoverTable {
    /// Derived from the hosts, so it is not part of the digest.
    hosts: OrdMap<(Hostname, Address), Arc<Host>>,
    verdicts: OrdMap<Target, Arc<Verdict>>,
    sticky_pools: OrdMap<List, Arc<StickyPool>>,
    /// The sum of the verdicts and sticky pools.
    sum: Sum,
    /// Only in a result of [`Projection::served`], like the offset of the serial.
    pub(super) own: Own,
    pub(super) offset: u32,
}

/// A hostname with the site of one of its lists.
type List = (Hostname, Option<Site>);

/// A target with its verdict and its hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TargetState {
    /// The shortest times among its hosts.
    pub timing: Timing,
    /// `None` if it has never been down.
    pub verdict: Option<Arc<Verdict>>,
    /// Its hosts by hostname, drained and disabled ones included.
    pub hosts: Vec<Arc<Host>>,
}

impl TargetState {
    /// Whether the target is up.
    pub fn is_up(&self) -> bool {
        self.verdict.as_deref().is_none_or(Verdict::is_up)
    }

    /// Whether all its hosts are drained.
    pub fn is_drained(&self) -> bool {
        self.hosts.iter().all(|host| host.is_drained())
    }
}

impl FailoverTable {
    /// Adds a host to the index if it has a policy.
    pub(crate) fn insert(&mut self, host: &Arc<Host>) {
        if let Some(address) = host.policy.as_ref().and(host.address()) {
            let key = (host.hostname.clone(), address);
            self.hosts.insert(key, Arc::clone(host));
        }
    }

    pub(crate) fn remove(&mut self, host: &Host) {
        if let Some(address) = host.policy.as_ref().and(host.address()) {
            self.hosts.remove(&(host.hostname.clone(), address));
        }
    }

    /// Sets or deletes the verdict on a target. Returns whether it had one.
    pub(crate) fn set_verdict(&mut self, target: Target, verdict: Option<Arc<Verdict>>) -> bool {
        let old = match verdict {
            Some(verdict) => {
                self.sum.add(verdict.sum());
                self.verdicts.insert(target, verdict)
            }
            None => self.verdicts.remove(&target),
        };
        old.inspect(|old| self.sum.remove(old.sum())).is_some()
    }

    /// Sets or deletes the sticky pool of a list. Returns the key of its row if that has changed.
    pub(crate) fn set_sticky_pool(
        &mut self,
        list: List,
        sticky_pool: Option<Arc<StickyPool>>,
    ) -> Option<Fingerprint> {
        let old = self.sticky_pools.get(&list).cloned();
        let key = sticky_pool
            .as_ref()
            .or(old.as_ref())
            .filter(|_| sticky_pool != old)?
            .key();
        old.inspect(|old| self.sum.remove(old.sum()));
        match sticky_pool.inspect(|sticky_pool| self.sum.add(sticky_pool.sum())) {
            Some(sticky_pool) => self.sticky_pools.insert(list, sticky_pool),
            None => self.sticky_pools.remove(&list),
        };
        Some(key)
    }

    /// The sticky pools of a name, by site.
    pub(crate) fn sticky_pools_of<'a>(
        &'a self,
        name: &'a Hostname,
    ) -> impl Iterator<Item = &'a Arc<StickyPool>> {
        let from = self
            .sticky_pools
            .range((name.clone(), None)..)
            .map(|(_, sticky_pool)| sticky_pool);
        from.take_while(move |sticky_pool| sticky_pool.name == *name)
    }

    /// Deletes the verdicts and sticky pools.
    pub(crate) fn clear_verdicts(&mut self) {
        (self.verdicts, self.sticky_pools, self.sum, self.own) = Default::default();
    }

    /// The verdicts of the cluster and of all sites on the address and check of `shared`, which has no site.
    pub(super) fn verdicts_of_check<'a>(
        &'a self,
        shared: &'a Target,
    ) -> impl Iterator<Item = &'a Arc<Verdict>> {
        let from = self.verdicts.range(shared.clone()..);
        from.take_while(|(target, _)| {
            target.address == shared.address && target.probe == shared.probe
        })
        .filter(|(target, _)| target.hostname == shared.hostname)
        .map(|(_, verdict)| verdict)
    }

    pub(crate) fn verdict_with_key(&self, key: Fingerprint) -> Option<&Arc<Verdict>> {
        let mut verdicts = self.verdicts.values();
        verdicts.find(|verdict| verdict.target.key() == key)
    }

    /// The number of verdicts and sticky pools.
    pub(crate) fn rows(&self) -> usize {
        self.verdicts.len() + self.sticky_pools.len()
    }

    pub(crate) const fn sum(&self) -> Sum {
        self.sum
    }

    /// The hosts with a policy and this hostname.
    pub(super) fn of_name<'a>(&'a self, name: &'a Hostname) -> impl Iterator<Item = &'a Arc<Host>> {
        let from = self.hosts.range((name.clone(), Address::before_all())..);
        let hosts = from.map(|(_, host)| host);
        hosts.take_while(move |host| host.hostname == *name)
    }
}

impl Projection {
    /// Whether any host has a policy. O(1).
    pub fn has_policies(&self) -> bool {
        !self.failover().hosts.is_empty()
    }

    /// Whether a host with this hostname has a policy.
    pub fn has_policy(&self, name: &Hostname) -> bool {
        self.has_policies() && self.failover().of_name(name).next().is_some()
    }

    /// Whether this address is in a failover name, and is drained in all of them.
    pub(crate) fn is_drained(&self, address: Address) -> bool {
        let members = self.policy_hosts().filter(|host| host.failover().is_some());
        let mut members = members.filter(|host| host.data == address).peekable();
        members.peek().is_some() && members.all(|host| host.is_drained())
    }

    /// Whether `other` is known to have the same hosts with a policy, verdicts and sticky pools. O(1): it compares
    /// pointers, so it is false for equal projections that were restored separately.
    pub fn same_failover(&self, other: &Self) -> bool {
        let has_same_rules = self.allows_site_verdicts() == other.allows_site_verdicts();
        let (own, other) = (self.failover(), other.failover());
        let both_empty = own.hosts.is_empty() && other.hosts.is_empty();
        has_same_rules && own.sum == other.sum && (both_empty || own.hosts.ptr_eq(&other.hosts))
    }

    /// The hosts with a policy, by hostname, then by address.
    pub fn policy_hosts(&self) -> impl Iterator<Item = &Arc<Host>> {
        self.failover().hosts.values()
    }

    /// The hostnames of these hosts, in order.
    pub fn policy_names(&self) -> Vec<&Hostname> {
        let mut names: Vec<_> = self.policy_hosts().map(|host| &host.hostname).collect();
        names.dedup();
        names
    }

    /// Whether the rules of format 13 apply. Below that level, all versions must select alike.
    pub(crate) fn has_site_rules(&self) -> bool {
        let level = self.position().level;
        level.is_some_and(|level| level.format >= FormatLevel::SITES)
    }

    /// Whether sticky pools remember lost hosts, and a target without observers loses its verdict.
    pub(crate) fn has_lasting_sticky_pools(&self) -> bool {
        let level = self.position().level;
        level.is_some_and(|level| level.format >= FormatLevel::LASTING_STICKY_POOLS)
    }

    /// Whether a drained target collects no falls, and a resume ends its recovery wait.
    pub(super) fn has_quiet_drains(&self) -> bool {
        let level = self.position().level;
        level.is_some_and(|level| level.format >= FormatLevel::QUIET_DRAINS)
    }

    /// This earlier state with the verdicts and sticky pools of `other`, since the history has none.
    #[must_use]
    pub fn with_verdicts_of(mut self, other: &Self) -> Self {
        let table = self.failover_mut();
        *table = FailoverTable {
            hosts: table.hosts.clone(),
            ..other.failover().clone()
        };
        self
    }

    /// All sticky pools, by name and site.
    pub fn sticky_pools(&self) -> impl Iterator<Item = &Arc<StickyPool>> {
        self.failover().sticky_pools.values()
    }

    /// All targets of lists and of site verdicts. With own verdicts, a target of a host that needs no quorum has those, and site
    /// verdicts do not count.
    pub fn targets(&self) -> BTreeMap<Target, TargetState> {
        let mut targets = BTreeMap::new();
        let hosts = self.policy_hosts();
        let checked = hosts.filter_map(|host| Some((host, host.check()?)));
        for (target, (host, check)) in checked.flat_map(|it| it.0.targets().map(move |to| (to, it)))
        {
            let own = match self.own_verdicts() {
                Some(own) if host.needs_no_quorum() => Some(own.verdict(&target).cloned()),
                _ => None,
            };
            let state = targets
                .entry(target)
                .or_insert_with_key(|target| TargetState {
                    timing: check.timing,
                    verdict: self.verdict(target).cloned(),
                    hosts: Vec::new(),
                });
            state.timing = state.timing.shared_with(check.timing);
            state.verdict = own.unwrap_or(state.verdict.take());
            state.hosts.push(Arc::clone(host));
        }
        if self.own_verdicts().is_none() {
            self.add_site_targets(&mut targets);
        }
        targets
    }

    /// The shared verdict on a target; `None` if it has never been down.
    pub fn verdict(&self, target: &Target) -> Option<&Arc<Verdict>> {
        self.failover().verdicts.get(target)
    }

    /// All verdicts, by target.
    pub fn verdicts(&self) -> impl Iterator<Item = &Arc<Verdict>> {
        self.failover().verdicts.values()
    }
}
