//! The part of a projection about failover: an index of the hosts with a policy, and the verdicts.

use std::collections::BTreeMap;
use std::sync::Arc;

use imbl::OrdMap;

use super::check::Timing;
use super::verdict::{Target, Verdict};
use crate::digest::{Fingerprint, Sum};
use crate::host::Host;
use crate::projection::Projection;
use crate::value::{Address, Hostname};

/// The hosts with a policy, and the verdicts on their targets.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct FailoverTable {
    /// Derived from the hosts, so it is not part of the digest.
    hosts: OrdMap<(Hostname, Address), Arc<Host>>,
    verdicts: OrdMap<Target, Arc<Verdict>>,
    /// The sum of the verdicts.
    sum: Sum,
}

/// A target with its verdict and its hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TargetState {
    /// The timing with the shortest interval among its hosts.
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

    pub(crate) fn clear_verdicts(&mut self) {
        (self.verdicts, self.sum) = Default::default();
    }

    pub(crate) fn verdict_with_key(&self, key: Fingerprint) -> Option<&Arc<Verdict>> {
        let mut verdicts = self.verdicts.values();
        verdicts.find(|verdict| verdict.target.key() == key)
    }

    pub(crate) fn verdicts_len(&self) -> usize {
        self.verdicts.len()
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

    /// Whether `other` is known to have the same hosts with a policy and the same verdicts. O(1): it compares pointers,
    /// so it is false for equal projections that were restored separately.
    pub fn same_failover(&self, other: &Self) -> bool {
        let (own, other) = (self.failover(), other.failover());
        let both_empty = own.hosts.is_empty() && other.hosts.is_empty();
        own.sum == other.sum && (both_empty || own.hosts.ptr_eq(&other.hosts))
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

    /// All targets.
    pub fn targets(&self) -> BTreeMap<Target, TargetState> {
        let mut targets = BTreeMap::new();
        for host in self.policy_hosts() {
            let Some((target, check)) = host.target().zip(host.check()) else {
                continue;
            };
            let state = targets
                .entry(target)
                .or_insert_with_key(|target| TargetState {
                    timing: check.timing,
                    verdict: self.verdict(target).cloned(),
                    hosts: Vec::new(),
                });
            state.timing = state.timing.min(check.timing);
            state.hosts.push(Arc::clone(host));
        }
        targets
    }

    /// The verdict on a target; `None` if it has never been down.
    pub fn verdict(&self, target: &Target) -> Option<&Arc<Verdict>> {
        self.failover().verdicts.get(target)
    }

    /// All verdicts, by target.
    pub fn verdicts(&self) -> impl Iterator<Item = &Arc<Verdict>> {
        self.failover().verdicts.values()
    }
}
