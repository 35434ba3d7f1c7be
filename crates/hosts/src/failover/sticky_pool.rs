//! Sticky pools: the last answers of names that stay, from format 13 on.
//!
//! From format 14 on, a sticky pool also remembers the hosts that it has lost. Such a host gets the name again when it is
//! restored, unless the name would move back to a better pool.

use crate::sort;
use std::sync::Arc;

use super::policy::Site;
use super::selection::{Candidate, Selection, Standing};
use crate::digest::{CanonicalEncoder, Fingerprint, Sum};
use crate::host::HostId;
use crate::limits::{EMPTY_STICKY_POOLS_MAX, POLICY_NAME_HOSTS_MAX};
use crate::projection::Projection;
use crate::value::{Hostname, Timestamp};

/// The last answer for a list with [`Mode::Stay`](super::Mode::Stay). The pool of one of its hosts is preferred to all
/// others.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StickyPool {
    pub name: Hostname,
    /// The site of the list.
    pub site: Option<Site>,
    /// The hosts of the answer, by address. A host that gets another address keeps the name.
    pub hosts: Vec<HostId>,
    /// Hosts of earlier answers that were deleted, or whose list no longer stays; the oldest first.
    pub lost: Vec<HostId>,
    /// The time of the last loss; 0 while no host is lost.
    pub lost_at: Timestamp,
}

impl StickyPool {
    /// The hash that is the key of its row.
    pub fn key(&self) -> Fingerprint {
        self.list().fingerprint()
    }

    pub(super) fn sum(&self) -> Sum {
        let mut encoder = self.list();
        encoder.list(&self.hosts, |encoder, id| encoder.id(*id));
        if !self.lost.is_empty() {
            encoder.list(&self.lost, |encoder, id| encoder.id(*id));
            encoder.number(self.lost_at.as_millis());
        }
        encoder.sum()
    }

    fn list(&self) -> CanonicalEncoder {
        let mut encoder = CanonicalEncoder::new(b"hold");
        encoder.text(self.name.as_str()).site(self.site.as_ref());
        encoder
    }

    /// The sticky pool after a change at `now` that may have taken hosts out of its list, or has restored some.
    /// `selection` is the result of the change with this sticky pool.
    fn followed(&self, selection: &Selection, now: Timestamp) -> Self {
        let stays = selection.stays(self.site.as_ref());
        let listed = || {
            let all = selection.candidates.iter();
            all.filter(|it| stays && it.standing != Standing::OtherSite)
        };
        let is_listed = |id: &HostId| listed().any(|it| it.host.id == *id);
        // A later `failover set --stay` is a new beginning.
        let is_restored = |it: &Candidate| {
            self.lost.contains(&it.host.id)
                && matches!(it.standing, Standing::Answer | Standing::Standby)
                && it.stay_since() <= Some(self.lost_at)
        };
        let mut next = self.clone();
        next.lost.retain(|id| !is_listed(id));
        for id in next.hosts.extract_if(.., |id| !is_listed(id)) {
            next.lost.push(id);
            next.lost_at = now;
        }
        let excess = next.lost.len().saturating_sub(POLICY_NAME_HOSTS_MAX);
        next.lost.drain(..excess);
        if listed().any(is_restored) {
            let held = selection.answer();
            let held = held.filter(|it| self.hosts.contains(&it.host.id));
            let all = listed().filter(|it| is_restored(it)).chain(held);
            let last = all.max_by_key(|it| it.preference());
            next.hosts = Vec::from_iter(last.map(|it| it.host.id));
        }
        next
    }
}

impl Selection {
    /// Whether the list of `site` has a host with [`Mode::Stay`](super::Mode::Stay).
    pub(super) fn stays(&self, site: Option<&Site>) -> bool {
        let mut all = self.candidates.iter();
        all.any(|it| it.priority.site.as_ref() == site && it.stay_since().is_some())
    }
}

impl Projection {
    /// Brings the sticky pools of `name` to its present answers; if `is_released`, to those that it has without sticky
    /// pools. Returns the keys of the changed rows.
    pub(crate) fn update_sticky_pools(
        &mut self,
        name: &Hostname,
        is_released: bool,
    ) -> Vec<Fingerprint> {
        let held = self
            .failover()
            .sticky_pools_of(name)
            .map(|it| it.site.clone());
        let mut changed = Vec::new();
        // The list without a site comes first: the others fall back to it.
        for site in sort::set(held.chain(self.sites_of(name))) {
            let list = (name.clone(), site.clone());
            let mut old = self.sticky_pool(name, site.as_ref()).cloned();
            old = old.filter(|_| !is_released);
            if let Some(old) = old.as_mut().filter(|_| self.has_lasting_sticky_pools()) {
                let selection = self.select(name, site.as_ref());
                *old = Arc::new(old.followed(&selection, self.last_stamp()));
            }
            changed.extend(
                self.failover_mut()
                    .set_sticky_pool(list.clone(), old.clone()),
            );
            let selection = self.select(name, site.as_ref());
            let stays = selection.stays(site.as_ref());
            let answer = selection.answer().filter(|_| stays);
            let hosts: Vec<_> = answer.map(|it| it.host.id).collect();
            if stays && hosts.is_empty() {
                continue;
            }
            // A name that a verdict or a drain has moved on has left its lost hosts, too.
            let has_stayed = |old: &StickyPool| {
                old.hosts.is_empty() || old.hosts.iter().any(|id| hosts.contains(id))
            };
            let old = old.filter(|old| !old.lost.is_empty() && has_stayed(old));
            let (lost, lost_at) = old
                .map(|it| (it.lost.clone(), it.lost_at))
                .unwrap_or_default();
            let sticky_pool = (stays || !lost.is_empty()).then(|| StickyPool {
                name: name.clone(),
                site,
                hosts,
                lost,
                lost_at,
            });
            changed.extend(
                self.failover_mut()
                    .set_sticky_pool(list, sticky_pool.map(Arc::new)),
            );
        }
        changed
    }

    /// Deletes the oldest sticky pools without a present host beyond their limit. Returns the keys of their rows.
    pub(crate) fn limit_sticky_pools(&mut self) -> Vec<Fingerprint> {
        let mut empty = Vec::from_iter(
            self.sticky_pools()
                .filter(|it| it.hosts.is_empty())
                .cloned(),
        );
        sort::by_key(&mut empty, |sticky_pool| sticky_pool.lost_at);
        let oldest = empty.iter().rev().skip(EMPTY_STICKY_POOLS_MAX);
        let lists = oldest.map(|sticky_pool| (sticky_pool.name.clone(), sticky_pool.site.clone()));
        Vec::from_iter(lists.filter_map(|list| self.failover_mut().set_sticky_pool(list, None)))
    }

    /// The sticky pool of one list.
    pub(super) fn sticky_pool<'a>(
        &'a self,
        name: &'a Hostname,
        site: Option<&Site>,
    ) -> Option<&'a Arc<StickyPool>> {
        let mut sticky_pools = self.failover().sticky_pools_of(name);
        sticky_pools.find(|it| it.site.as_ref() == site)
    }
}
