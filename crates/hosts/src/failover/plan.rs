//! Validates what a change does to policies and verdicts, and computes that part of its effect.

use crate::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::check::Timing;
use super::decide::in_one_list;
use super::policy::Mode;
use super::rejection::{FailoverLimit, FailoverRejection};
use super::site_verdicts;
use super::table::TargetState;
use super::verdict::{Judgement, Target, Verdict};
use crate::change::Event;
use crate::change::plan::Touched;
use crate::host::{Host, HostId};
use crate::limits::{
    HOST_LISTS_MAX, POLICY_HOSTS_MAX, POLICY_NAME_HOSTS_MAX, PROBES_PER_SECOND_MAX, TARGETS_MAX,
};
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::projection::row::RowKey;
use crate::value::{Hostname, Timestamp};

/// The effect of a change on failover; the default is none.
#[derive(Default)]
pub(crate) struct FailoverPlan {
    /// The new verdicts; `None` deletes that of a target without hosts.
    pub(crate) verdicts: BTreeMap<Target, Option<Arc<Verdict>>>,
    /// The judgements of the change, for the history.
    pub(crate) judgements: Vec<Judgement>,
    /// The names with a policy, before or after, whose answers may change.
    pub(crate) names: BTreeSet<Hostname>,
    /// The names that lose their sticky pools.
    pub(crate) released: Vec<Hostname>,
    /// Whether the rules of format 13 or 17 begin with this change, so that any answer may change.
    pub(crate) is_crossing: bool,
    /// The first target that no host had before.
    pub(crate) new_target: Option<Target>,
}

type TouchedHosts = BTreeMap<HostId, Touched>;

impl FailoverPlan {
    /// Plans a change with these events and their effect on hosts.
    pub(crate) fn new(
        hosts: &Projection,
        events: &[Event],
        touched: &TouchedHosts,
        now: Timestamp,
    ) -> Result<Self, FailoverRejection> {
        let mut plan = Self::default();
        for event in events {
            match event {
                Event::StickyPoolReleased { name } => plan.released.push(name.clone()),
                Event::FormatRaised { format } if *format >= FormatLevel::SITES => {
                    plan.is_crossing = !hosts.has_site_rules()
                        || (*format >= FormatLevel::SITE_VERDICTS && !hosts.allows_site_verdicts());
                }
                _ => {}
            }
        }
        plan.names.extend(plan.released.iter().cloned());
        if plan.is_crossing {
            plan.names.extend(hosts.policy_names().into_iter().cloned());
        }
        let mut judged = events.iter().filter_map(|event| match event {
            Event::Judged { judgement, old } => Some((&**judgement, old.as_deref())),
            _ => None,
        });
        let records = || touched.values().flat_map(Touched::records);
        let has_policy = records().any(|host| host.policy.is_some());
        if has_policy || judged.clone().next().is_some() {
            let (before, after) = (hosts.targets(), targets_after(hosts, touched)?);
            plan.new_target = after.keys().find(|it| !before.contains_key(it)).cloned();
            if plan.is_crossing || hosts.has_site_rules() {
                let inherited = touched.values().flat_map(|it| inherited(hosts, it));
                for verdict in inherited.filter(|it| !before.contains_key(&it.target)) {
                    plan.verdicts
                        .insert(verdict.target.clone(), Some(Arc::new(verdict)));
                }
            }
            judged.try_for_each(|(judgement, old)| {
                let target = &judgement.target;
                let of_site = hosts.site_state(&before, target);
                let is_current = (after.contains_key(target) || of_site.is_some())
                    && hosts.verdict(target).map(AsRef::as_ref) == old
                    && hosts.takes(&before, judgement)
                    && !plan.verdicts.contains_key(target);
                if !is_current {
                    let address = target.address;
                    return Err(FailoverRejection::Outdated { address });
                }
                for state in before.get(target).into_iter().chain(&of_site) {
                    let names = state.hosts.iter().map(|host| host.hostname.clone());
                    plan.names.extend(names);
                }
                let mut verdict = judgement.verdict(old, now);
                let state = before.get(target).or(of_site.as_ref());
                let is_drained = state.is_some_and(TargetState::is_drained);
                if !verdict.is_up() && is_drained && hosts.has_quiet_drains() {
                    verdict.falls = verdict.falls.saturating_sub(1);
                }
                plan.verdicts
                    .insert(target.clone(), Some(Arc::new(verdict)));
                plan.judgements.push(judgement.clone());
                Ok(())
            })?;
            if hosts.has_quiet_drains() {
                plan.end_waits_of_resumed(&before, touched);
            }
            plan.delete_unused_verdicts(hosts, touched, &after);
        }
        if has_policy || hosts.has_policies() {
            check_names(hosts, touched)?;
            let selected =
                records().filter(|host| host.policy.is_some() || hosts.has_policy(&host.hostname));
            plan.names.extend(selected.map(|it| it.hostname.clone()));
        }
        Ok(plan)
    }

    /// Takes the falls from each target that is down, and of which the change resumes a host. It is then up as soon as it
    /// passes its check.
    fn end_waits_of_resumed(
        &mut self,
        targets: &BTreeMap<Target, TargetState>,
        touched: &TouchedHosts,
    ) {
        let is_resumed = |host: &Arc<Host>| {
            let after = touched
                .get(&host.id)
                .and_then(|change| change.after.as_ref());
            host.is_drained() && after.is_some_and(|after| !after.is_drained())
        };
        for (target, state) in targets {
            if let Some(verdict) = &state.verdict
                && !verdict.is_up()
                && state.hosts.iter().any(is_resumed)
            {
                let forgiven = Verdict {
                    falls: 0,
                    ..Verdict::clone(verdict)
                };
                self.verdicts
                    .entry(target.clone())
                    .or_insert(Some(Arc::new(forgiven)));
            }
        }
    }

    /// Deletes the verdicts on targets that no list has after the change, except the site verdicts that stay.
    fn delete_unused_verdicts(
        &mut self,
        hosts: &Projection,
        touched: &TouchedHosts,
        listed: &BTreeMap<Target, Timing>,
    ) {
        let mut autonomous = BTreeSet::new();
        if hosts.allows_site_verdicts() {
            autonomous
                .extend(policy_hosts_after(hosts, touched).filter_map(Host::autonomous_target));
        }
        let is_up = |target: &Target| {
            let planned = self.verdicts.get(target).map(Option::as_ref);
            let verdict = planned.unwrap_or_else(|| hosts.verdict(target));
            verdict.is_none_or(|verdict| verdict.is_up())
        };
        let stored = hosts.verdicts().map(|verdict| &verdict.target);
        let unused = stored.chain(self.verdicts.keys()).filter(|target| {
            !listed.contains_key(target) && !site_verdicts::stays(target, &autonomous, is_up)
        });
        let unused: Vec<_> = unused.map(|target| (target.clone(), None)).collect();
        self.verdicts.extend(unused);
    }
}

impl Projection {
    /// Stores the verdicts of a plan whose hosts are stored, and then the sticky pools. Returns the keys of the changed
    /// rows.
    pub(crate) fn execute_failover(&mut self, plan: &FailoverPlan) -> Vec<RowKey> {
        let mut rows = Vec::new();
        for (target, verdict) in &plan.verdicts {
            rows.push(RowKey::Verdict(target.key()));
            self.failover_mut()
                .set_verdict(target.clone(), verdict.clone());
        }
        for judgement in plan.judgements.iter().filter(|it| it.is_unobserved()) {
            if self.has_lasting_sticky_pools() {
                self.failover_mut()
                    .set_verdict(judgement.target.clone(), None);
            }
        }
        if self.has_site_rules() && !plan.names.is_empty() {
            for name in &plan.names {
                let changed = self.update_sticky_pools(name, plan.released.contains(name));
                rows.extend(changed.into_iter().map(RowKey::StickyPool));
            }
            rows.extend(
                self.limit_sticky_pools()
                    .into_iter()
                    .map(RowKey::StickyPool),
            );
        }
        rows
    }
}

/// The verdicts for the targets of a host that replace targets which are down: an edited check must not move a name to a
/// dead address.
fn inherited(hosts: &Projection, touched: &Touched) -> Vec<Verdict> {
    let Some((before, after)) = touched.before.as_ref().zip(touched.after.as_deref()) else {
        return Vec::new();
    };
    let inherit = |target: Target| {
        let is_replaced =
            |old: &Target| old.address == target.address && after.targets().all(|it| it != *old);
        let old = before
            .targets()
            .filter(is_replaced)
            .min_by_key(|old| old.site != target.site)?;
        let old = hosts.verdict(&old).filter(|verdict| !verdict.is_up())?;
        Some(Verdict {
            target,
            falls: 0,
            ..Verdict::clone(old)
        })
    };
    let mut verdicts = site_verdicts::inherited(hosts, before, after);
    verdicts.extend(after.targets().filter_map(inherit));
    verdicts
}

/// The targets after a change, with their timing. Checks them and the limits of the cluster.
fn targets_after(
    hosts: &Projection,
    touched: &TouchedHosts,
) -> Result<BTreeMap<Target, Timing>, FailoverRejection> {
    let mut targets = BTreeMap::new();
    for (earlier, host) in policy_hosts_after(hosts, touched).enumerate() {
        if earlier == POLICY_HOSTS_MAX {
            return Err(FailoverRejection::Limit(FailoverLimit::Hosts));
        }
        if host.priorities().count() > HOST_LISTS_MAX {
            return Err(FailoverRejection::Limit(FailoverLimit::Lists));
        }
        if host.mode().is_some_and(Mode::is_exclusive) {
            in_one_list(host)?;
        }
        for (target, check) in host.targets().filter_map(|it| Some((it, host.check()?))) {
            if !target.has_unicast_address() {
                let address = target.address;
                return Err(FailoverRejection::InvalidTarget { address });
            }
            let timing = targets.entry(target).or_insert(check.timing);
            *timing = check.timing.min(*timing);
        }
    }
    if targets.len() > TARGETS_MAX {
        return Err(FailoverRejection::Limit(FailoverLimit::Targets));
    }
    let in_1000_seconds = targets.values().map(|it| 1_000_000 / it.interval_ms());
    if in_1000_seconds.sum::<u32>() > 1000 * PROBES_PER_SECOND_MAX {
        return Err(FailoverRejection::Limit(FailoverLimit::Probes));
    }
    Ok(targets)
}

/// Limits the hosts that have a name with a policy, as their hostname or as an alias: each selection reads all of them.
fn check_names(hosts: &Projection, touched: &TouchedHosts) -> Result<(), FailoverRejection> {
    let is_kept = |host: &&Arc<Host>| !touched.contains_key(&host.id);
    let new = written(touched).filter(|host| host.policy.is_some());
    let new = sort::set(new.map(|host| &host.hostname));
    let mut counts = BTreeMap::<&Hostname, usize>::new();
    for name in written(touched).flat_map(|host| host.names()) {
        if new.contains(name) || hosts.failover().of_name(name).any(|host| is_kept(&host)) {
            let kept = || hosts.named(name).into_iter().filter(is_kept).count();
            let count = counts.entry(name).or_insert_with(kept);
            *count += 1;
            if *count > POLICY_NAME_HOSTS_MAX {
                let name = name.clone();
                return Err(FailoverRejection::TooManyAddresses { name });
            }
        }
    }
    Ok(())
}

/// The hosts with a policy after a change.
fn policy_hosts_after<'a>(
    hosts: &'a Projection,
    touched: &'a TouchedHosts,
) -> impl Iterator<Item = &'a Host> {
    let kept = hosts.policy_hosts().map(AsRef::as_ref);
    let kept = kept.filter(|host| !touched.contains_key(&host.id));
    kept.chain(written(touched).filter(|host| host.policy.is_some()))
}

/// The hosts that a change creates or updates.
fn written(touched: &TouchedHosts) -> impl Iterator<Item = &Host> {
    touched.values().filter_map(|it| it.after.as_deref())
}
