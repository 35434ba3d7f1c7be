//! The verdicts of single sites on the targets that all nodes probe, for autonomous names (ADR 84).
//!
//! A *site verdict* is stored under the shared target with the site added. It exists only while it differs from the shared
//! verdict: a site without one follows the cluster. If a list of that site has the same target, its verdict serves both.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::policy::{Mode, Site};
use super::table::TargetState;
use super::verdict::{Judgement, Target, Verdict};
use crate::host::Host;
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::sort;
use crate::value::Hostname;

impl Projection {
    /// Whether every member applies site verdicts.
    pub fn allows_site_verdicts(&self) -> bool {
        let level = self.position().level;
        level.is_some_and(|level| level.format >= FormatLevel::SITE_VERDICTS)
    }

    /// The targets on which a site can have a verdict of its own, once for each host.
    pub fn autonomous_targets(&self) -> impl Iterator<Item = Target> {
        self.policy_hosts()
            .filter_map(|host| host.autonomous_target())
    }

    /// [`Projection::sites_of`], and the sites with a verdict of their own on a host of `name`.
    pub fn judging_sites(&self, name: &Hostname) -> Vec<Option<Site>> {
        let mut sites = sort::set(self.sites_of(name));
        let hosts = self.failover().of_name(name);
        for shared in hosts.filter_map(|host| host.autonomous_target()) {
            let verdicts = self.site_verdicts(&shared);
            sites.extend(verdicts.map(|verdict| verdict.target.site.clone()));
        }
        sites.into_iter().collect()
    }

    /// [`Projection::sites_of`], and the sites whose own verdicts give `name` another answer, or another reason for it.
    pub fn answering_sites(&self, name: &Hostname) -> Vec<Option<Site>> {
        let listed = self.sites_of(name);
        let answer = |site: Option<&Site>| {
            let selection = self.select(name, site);
            (selection.addresses(), selection.why)
        };
        let mut sites = self.judging_sites(name);
        sites.retain(|site| listed.contains(site) || answer(site.as_ref()) != answer(None));
        sites
    }

    /// The verdicts with which a node of `site` begins to decide alone: those of its site replace the shared ones.
    pub fn verdicts_for(&self, site: Option<&Site>) -> Vec<Arc<Verdict>> {
        let verdicts = self.verdicts();
        let mut verdicts = sort::map(verdicts.map(|all| (all.target.clone(), Arc::clone(all))));
        for shared in self.autonomous_targets() {
            let mut of_sites = self.site_verdicts(&shared);
            if let Some(own) = of_sites.find(|verdict| verdict.target.site.as_ref() == site) {
                let moved = Verdict {
                    target: shared.clone(),
                    ..Verdict::clone(own)
                };
                verdicts.insert(shared.clone(), Arc::new(moved));
            }
        }
        verdicts.into_values().collect()
    }

    /// The verdicts of single sites on the target `shared`.
    pub(super) fn site_verdicts<'a>(
        &'a self,
        shared: &'a Target,
    ) -> impl Iterator<Item = &'a Arc<Verdict>> {
        let is_allowed = self.allows_site_verdicts();
        let verdicts = self.failover().verdicts_of_check(shared);
        verdicts.filter(move |verdict| is_allowed && verdict.target.site.is_some())
    }

    /// The state of the shared target for the site of `target`, if that site can have a verdict of its own on it.
    pub(super) fn site_state(
        &self,
        targets: &BTreeMap<Target, TargetState>,
        target: &Target,
    ) -> Option<TargetState> {
        if target.site.is_none() || !self.allows_site_verdicts() {
            return None;
        }
        targets.get(&target.with_site(None))?.for_sites()
    }

    /// Whether a change may have `judgement`. `targets` are those of this projection.
    pub(super) fn takes(
        &self,
        targets: &BTreeMap<Target, TargetState>,
        judgement: &Judgement,
    ) -> bool {
        let target = &judgement.target;
        let old = self.verdict(target).map(AsRef::as_ref);
        // The first verdict of a site can be "up", and one that is "up" can lose its observers.
        let is_first_or_last = old.is_none() || judgement.is_unobserved();
        if is_first_or_last && self.site_state(targets, target).is_some() {
            return true;
        }
        targets.contains_key(target) && judgement.changes(old)
    }

    /// Adds the targets of the site verdicts to `targets`, which has those of all lists.
    pub(super) fn add_site_targets(&self, targets: &mut BTreeMap<Target, TargetState>) {
        for verdict in self.verdicts() {
            let Some(mut state) = self.site_state(targets, &verdict.target) else {
                continue;
            };
            state.verdict = Some(Arc::clone(verdict));
            match targets.get_mut(&verdict.target) {
                Some(listed) => {
                    state.hosts.retain(|host| !listed.hosts.contains(host));
                    listed.hosts.append(&mut state.hosts);
                }
                None => {
                    targets.insert(verdict.target.clone(), state);
                }
            }
        }
    }
}

impl TargetState {
    /// This state of a shared target, with only the hosts that each site judges for itself. `None` if there are none.
    pub fn for_sites(&self) -> Option<Self> {
        let mut state = self.clone();
        state
            .hosts
            .retain(|host| host.mode() == Some(Mode::Autonomous));
        (!state.hosts.is_empty()).then_some(state)
    }

    /// Whether a list has `target`, whose state this is. Otherwise it only has a site verdict, and needs no probes.
    pub fn is_listed(&self, target: &Target) -> bool {
        let mut listed = self.hosts.iter().flat_map(|host| host.targets());
        listed.any(|other| other == *target)
    }
}

impl Host {
    /// Its target in the list without a site, if it is autonomous.
    pub(super) fn autonomous_target(&self) -> Option<Target> {
        if self.mode() != Some(Mode::Autonomous) {
            return None;
        }
        self.target_at(&self.priority_in(None)?)
    }
}

impl Target {
    /// The same address and check, as the nodes of `site` observe it.
    #[must_use]
    pub fn with_site(&self, site: Option<&Site>) -> Self {
        Self {
            site: site.cloned(),
            ..self.clone()
        }
    }
}

/// Whether `hosts`, which have one hostname, include an enabled one that the nodes of `site` could publish, and all of those
/// have a `wanted` mode.
pub(super) fn all_have_mode(
    hosts: &[&Arc<Host>],
    site: Option<&Site>,
    wanted: fn(Mode) -> bool,
) -> bool {
    let used = hosts
        .iter()
        .filter(|host| host.enabled && host.priority_for(site).is_some());
    let mut modes = used.map(|host| host.mode()).peekable();
    modes.peek().is_some() && modes.all(|mode| mode.is_some_and(wanted))
}

/// The site verdicts for the new check of a host: an edit must not move a site to an address that it cannot reach.
pub(super) fn inherited(hosts: &Projection, before: &Host, after: &Host) -> Vec<Verdict> {
    let Some((old, new)) = before.autonomous_target().zip(after.autonomous_target()) else {
        return Vec::new();
    };
    if old == new || old.address != new.address {
        return Vec::new();
    }
    let verdicts = hosts.site_verdicts(&old).map(|verdict| Verdict {
        target: new.with_site(verdict.target.site.as_ref()),
        falls: 0,
        ..Verdict::clone(verdict)
    });
    verdicts.collect()
}

/// Whether the verdict on `target`, which no list has, stays as a site verdict. `autonomous` are the
/// [`Projection::autonomous_targets`] after a change, and `is_up` gives the verdicts after it.
pub(super) fn stays(
    target: &Target,
    autonomous: &BTreeSet<Target>,
    is_up: impl Fn(&Target) -> bool,
) -> bool {
    let shared = target.with_site(None);
    autonomous.contains(&shared) && is_up(target) != is_up(&shared)
}
