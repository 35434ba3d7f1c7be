//! Turns failover commands into events about ordinary hosts, and judgements into verdicts.

use crate::sort;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use super::alone::Rejoin;
use super::command::{FailoverCommand, SetFailover};
use super::maintenance::Machine;
use super::policy::{Failover, Mode, Policy, Site, with_failover};
use super::rejection::FailoverRejection;
use super::selection::{Candidate, Standing, Why};
use super::take_over::{Priorities, TakeOver};
use super::verdict::{Judgement, Target};
use crate::change::decide::{Draft, Drafted, NewIds, unconditional, update_events};
use crate::change::plan::count;
use crate::change::{DeleteReason, EditCounts, Event, Expected, Outcome, Reply};
use crate::host::{Host, HostFields};
use crate::projection::Projection;
use crate::value::{Hostname, Role, Stamp, Timestamp};

/// Decides a failover command. No node has one of the `vacant` sites. The `waiting` targets pass their checks, but still
/// have the verdict "down".
pub(crate) fn draft(
    hosts: &Projection,
    command: &FailoverCommand,
    vacant: &[Site],
    waiting: &[Target],
    stamp: &Stamp,
) -> Result<Drafted, FailoverRejection> {
    let mut edit = Edit {
        hosts,
        vacant,
        waiting,
        stamp,
        events: Vec::new(),
        counts: EditCounts::default(),
        names: BTreeSet::new(),
    };
    match command {
        FailoverCommand::Set(set) => edit.set(set),
        FailoverCommand::Delete { name, site } => edit.delete(name, site.as_ref()),
        FailoverCommand::Drain { .. }
        | FailoverCommand::DrainAll { .. }
        | FailoverCommand::DrainName { .. } => edit.drain(&command.machines(), command.only_name()),
        FailoverCommand::Resume { .. }
        | FailoverCommand::ResumeAll { .. }
        | FailoverCommand::ResumeName { .. } => {
            edit.resume(&command.machines(), command.only_name())
        }
        FailoverCommand::Return { name } => edit.fail_back(name),
        FailoverCommand::ReturnList { name, site } => edit.fail_back_list(name, site.as_ref()),
    }?;
    Ok(edit.finish())
}

/// Decides on judgements. Those that change nothing are left out, so that an edited check does not delay the others.
pub(crate) fn judge(
    hosts: &Projection,
    judgements: &[Judgement],
    stamp: &Stamp,
) -> Result<Drafted, FailoverRejection> {
    if stamp.by.role != Role::Node {
        return Err(FailoverRejection::NeedsNode);
    }
    let targets = hosts.targets();
    let mut judged = BTreeSet::new();
    let mut events = Vec::new();
    for judgement in judgements {
        if judged.insert(&judgement.target) && hosts.takes(&targets, judgement) {
            events.push(Event::Judged {
                judgement: Box::new(judgement.clone()),
                old: hosts.verdict(&judgement.target).cloned(),
            });
        }
    }
    Ok(match count(events.len()) {
        0 => Drafted::Nothing(Outcome::Judged(0)),
        verdicts => unconditional(events, Reply::Judged(verdicts)),
    })
}

/// Decides on the return of a node that has decided alone.
pub(crate) fn rejoin(rejoin: &Rejoin, stamp: &Stamp) -> Result<Drafted, FailoverRejection> {
    if stamp.by.role != Role::Node {
        return Err(FailoverRejection::NeedsNode);
    }
    let by = rejoin.moves.saturating_add(1);
    let reply = Reply::Rejoined(rejoin.clone());
    Ok(unconditional(vec![Event::SerialRaised { by }], reply))
}

/// A change under construction.
struct Edit<'a> {
    hosts: &'a Projection,
    vacant: &'a [Site],
    waiting: &'a [Target],
    stamp: &'a Stamp,
    events: Vec<Event>,
    counts: EditCounts,
    /// The names whose hosts the decision relies on.
    names: BTreeSet<&'a Hostname>,
}

impl<'a> Edit<'a> {
    fn set(&mut self, set: &'a SetFailover) -> Result<(), FailoverRejection> {
        let (hosts, name, site) = (self.hosts, set.name(), set.site());
        self.names.insert(name);
        let (listed, fallbacks) = self.delete_omitted(set)?;
        let take_over = TakeOver::new(hosts, set, &listed, &fallbacks);
        let in_list = hosts.with_hostname(name);
        let mut in_list = in_list.filter(|host| host.priority_in(site).is_some());
        let of_list = in_list.find_map(|host| host.check());
        let mut ids = NewIds::new(hosts, self.stamp);
        let mut result = Vec::new();
        for (priority, pool) in (1..).zip(set.pools()) {
            for &address in pool {
                let old = listed.iter().find(|host| host.data == address);
                let failover = Failover {
                    priority,
                    check: set.check_after(old.and_then(|host| host.check()).or(of_list)),
                    drained: match old.and_then(|host| host.failover()) {
                        Some(old) => old.drained,
                        None => hosts.is_drained(address),
                    },
                    lists: BTreeMap::new(),
                    mode: match set.mode() {
                        Mode::Stay { .. } => Mode::Stay {
                            since: self.stay_since(old.map(|host| &***host), set),
                        },
                        mode => mode,
                    },
                };
                let new = || HostFields {
                    aliases: take_over.aliases.clone(),
                    ..HostFields::new(address, name.clone())
                };
                let old_host = old.map(|host| &***host);
                let mut priorities = take_over.priorities(old_host, priority);
                priorities.extend(other_priorities(old_host, site));
                priorities.insert(site.cloned(), priority);
                let fields = HostFields {
                    enabled: true,
                    policy: placed(failover, priorities),
                    ..old.map_or_else(new, |host| take_over.fields_of(host))
                };
                match old {
                    Some(host) => self.update(host, &fields),
                    None => {
                        let (id, fields) = (ids.next_id(), fields.clone());
                        self.events.push(Event::HostCreated { id, fields });
                        self.counts.created += 1;
                    }
                }
                result.push(fields);
            }
        }
        for host in &fallbacks {
            let fields = take_over.fields_of(host);
            self.update(host, &fields);
            result.push(fields);
        }
        for fields in listed
            .iter()
            .chain(&fallbacks)
            .filter_map(|host| take_over.left_behind(host))
        {
            let id = ids.next_id();
            self.events.push(Event::HostCreated { id, fields });
            self.counts.created += 1;
        }
        check_result(&result)
    }

    /// Takes the hosts with a policy that `set` omits out of its list. Returns the hosts that it lists, and the enabled hosts
    /// without a site that its site falls back to.
    fn delete_omitted(&mut self, set: &SetFailover) -> Result<SetHosts<'a>, FailoverRejection> {
        let (mut listed, mut fallbacks) = (Vec::new(), Vec::new());
        for host in self.hosts.named(set.name()) {
            let Some(address) = host.address() else {
                continue;
            };
            let name = set.name().clone();
            let is_listed = set.pools().iter().flatten().any(|it| *it == address);
            if host.hostname != name {
                if host.enabled {
                    let hostname = host.hostname.clone();
                    return Err(FailoverRejection::Alias {
                        name,
                        address,
                        hostname,
                    });
                }
                continue;
            }
            let is_in_list = host.priority_in(set.site()).is_some();
            if is_listed {
                let is_shared = !is_in_list || host.has_lists();
                let may_share = host.mode().is_none_or(|mode| !mode.is_exclusive());
                match is_shared && (!may_share || set.mode().is_exclusive()) {
                    true if is_in_list => {
                        return Err(FailoverRejection::SeveralLists { name, address });
                    }
                    true => return Err(FailoverRejection::OtherSite { name, address }),
                    false => listed.push(host),
                }
                continue;
            }
            if host.enabled && host.site().is_none() && set.site().is_some() {
                fallbacks.push(host);
            }
            match host.failover() {
                _ if !is_in_list => {}
                Some(failover) if host.has_lists() => self.unlist(host, failover, set.site()),
                _ if host.policy.is_some() => self.remove(host),
                _ if host.enabled => return Err(FailoverRejection::OtherAddress { name, address }),
                _ => {}
            }
        }
        Ok((listed, fallbacks))
    }

    /// The time of [`Mode::Stay`] for a host of `set`. The name must not move because the command is repeated, or because
    /// a new check has no verdicts yet.
    fn stay_since(&self, old: Option<&Host>, set: &SetFailover) -> Timestamp {
        let old = old.filter(|host| host.enabled);
        let since = old.and_then(|host| host.failover()?.mode.stay_since());
        let Some((host, since)) = old.zip(since) else {
            return self.stamp.at;
        };
        let probe = set.check_after(host.check()).map(|check| check.probe);
        let replaced = host.target().filter(|it| Some(&it.probe) != probe.as_ref());
        match replaced.and_then(|target| self.hosts.verdict(&target)) {
            None => since,
            Some(verdict) if verdict.is_up() => since.max(verdict.up_since),
            Some(_) => self.stamp.at,
        }
    }

    fn delete(&mut self, name: &'a Hostname, only: Option<&Site>) -> Result<(), FailoverRejection> {
        let members = self.members(name)?;
        let sites = members.iter().flat_map(|(host, _)| host.priorities());
        let sites = sites.map(|priority| priority.site);
        let sites = sort::set(sites.filter(|it| only.is_none() || it.as_ref() == only));
        if sites.is_empty() {
            let name = name.clone();
            return Err(FailoverRejection::UnknownName { name });
        }
        // The hosts of these lists, each with the sites that keep it.
        let mut kept = BTreeMap::new();
        for site in sites {
            let candidates = self
                .hosts
                .select(name, site.as_ref())
                .candidates
                .into_iter();
            for Candidate { host, standing, .. } in candidates.filter(|it| it.priority.site == site)
            {
                if let Some(failover) = host.failover().filter(|_| host.has_lists())
                    && self.is_vacant(only)
                {
                    self.unlist(&host, failover, only);
                    continue;
                }
                if only.is_some() {
                    in_one_list(&host)?;
                }
                let (_, sites) = kept.entry(host.address()).or_insert((host, Vec::new()));
                if matches!(standing, Standing::Answer | Standing::Disabled) {
                    sites.push(site.clone());
                }
            }
        }
        for (host, sites) in kept.into_values() {
            match sites.as_slice() {
                [] => self.remove(&host),
                [site] => self.set_policy(&host, Policy::new(site.clone(), None)),
                _ => self.set_policy(&host, None),
            }
        }
        Ok(())
    }

    fn drain(
        &mut self,
        machines: &[Machine],
        only: Option<&'a Hostname>,
    ) -> Result<(), FailoverRejection> {
        let members = self.members_on(machines, only)?;
        let ids = sort::set(members.iter().map(|(host, _)| host.id));
        for name in sort::set(members.iter().map(|(host, _)| &host.hostname)) {
            for site in self.hosts.judging_sites(name) {
                let site = site.as_ref();
                if self.is_vacant(site) {
                    continue;
                }
                let without_drained = |recovered| {
                    let others = self.hosts.with_hostname(name);
                    let others = others.filter(|other| !ids.contains(&other.id));
                    self.hosts.select_among(others, site, recovered)
                };
                let after = without_drained(None);
                // A target ends its wait as soon as a name needs it.
                let mut recovered = self
                    .waiting
                    .iter()
                    .map(|target| without_drained(Some(target)));
                let stays_healthy = after.is_healthy() || recovered.any(|then| then.is_healthy());
                let before = self.hosts.select(name, site);
                if ((before.is_healthy() && !stays_healthy) || after.why == Why::NoAddress)
                    && let Some(last) = before.answer().find(|it| ids.contains(&it.host.id))
                    && let Some(address) = last.host.address()
                {
                    let name = name.clone();
                    return Err(FailoverRejection::LastAddress { name, address });
                }
            }
        }
        for (host, failover) in members {
            let drained = Failover {
                drained: true,
                ..failover.clone()
            };
            self.put_failover(host, drained);
        }
        Ok(())
    }

    fn resume(
        &mut self,
        machines: &[Machine],
        only: Option<&'a Hostname>,
    ) -> Result<(), FailoverRejection> {
        for (host, failover) in self.members_on(machines, only)? {
            if failover.drained {
                let resumed = Failover {
                    drained: false,
                    ..failover.healthy_from(self.stamp.at)
                };
                self.put_failover(host, resumed);
            }
        }
        Ok(())
    }

    fn fail_back(&mut self, name: &'a Hostname) -> Result<(), FailoverRejection> {
        for (host, failover) in self.members(name)? {
            self.put_failover(host, failover.healthy_from(self.stamp.at));
        }
        if self.hosts.failover().sticky_pools_of(name).next().is_some() {
            let name = name.clone();
            self.events.push(Event::StickyPoolReleased { name });
        }
        Ok(())
    }

    fn fail_back_list(
        &mut self,
        name: &'a Hostname,
        site: Option<&Site>,
    ) -> Result<(), FailoverRejection> {
        let mut members = self.members(name)?;
        members.retain(|(host, _)| host.priority_in(site).is_some());
        if members.is_empty() {
            let name = name.clone();
            return Err(FailoverRejection::UnknownName { name });
        }
        for (host, failover) in members {
            self.put_failover(host, failover.healthy_from(self.stamp.at));
        }
        if self.hosts.sticky_pool(name, site).is_none() {
            return Ok(());
        }

        // The event releases the sticky pools of all sites.
        for other in self.hosts.failover().sticky_pools_of(name) {
            if other.site.as_ref() != site {
                self.keep_answer(name, other.site.as_ref())?;
            }
        }
        let name = name.clone();
        self.events.push(Event::StickyPoolReleased { name });
        Ok(())
    }

    /// Keeps the answer of a list that loses its sticky pool. The host that has been healthy longest wins then, so each
    /// standby that would win counts as healthy only after this change.
    fn keep_answer(
        &mut self,
        name: &Hostname,
        site: Option<&Site>,
    ) -> Result<(), FailoverRejection> {
        let selection = self.hosts.select(name, site);
        let Some(answer) = selection.answer().min_by_key(|answer| answer.seniority()) else {
            return Ok(());
        };
        let after_change = self.stamp.at.plus(Duration::from_millis(1));
        for standby in &selection.candidates {
            if standby.standing != Standing::Standby || standby.priority.site.as_ref() != site {
                continue;
            }
            if answer.priority.site.as_ref() != site {
                let name = name.clone();
                return Err(FailoverRejection::OtherSiteReturns { name });
            }
            if let Some(failover) = standby.host.failover()
                && standby.seniority() < answer.seniority()
            {
                self.put_failover(&standby.host, failover.healthy_from(after_change));
            }
        }
        Ok(())
    }

    /// The hosts of a failover name; at least one.
    fn members(&mut self, name: &'a Hostname) -> Result<Members<'a>, FailoverRejection> {
        let members = self.rely_on(self.hosts.failover().of_name(name).map(|it| &**it));
        members.ok_or_else(|| FailoverRejection::UnknownName { name: name.clone() })
    }

    /// The hosts of all failover names, or of `only` that one, on `machines`; at least one on each.
    fn members_on(
        &mut self,
        machines: &[Machine],
        only: Option<&'a Hostname>,
    ) -> Result<Members<'a>, FailoverRejection> {
        let hosts = self.hosts;
        if let Some(name) = only {
            self.members(name)?;
        }
        let is_unused = |machine: &&Machine| {
            hosts
                .members_on(std::slice::from_ref(machine), only)
                .is_empty()
        };
        match (machines.iter().find(is_unused).cloned(), only) {
            (Some(machine), Some(name)) => Err(FailoverRejection::NotListed {
                name: name.clone(),
                machine,
            }),
            (Some(Machine::Address(address)), None) => {
                Err(FailoverRejection::UnknownAddress { address })
            }
            (Some(Machine::Name(name)), None) => Err(FailoverRejection::UnknownMachine { name }),
            (None, _) => Ok(self
                .rely_on(hosts.members_on(machines, only).into_iter())
                .unwrap_or_default()),
        }
    }

    fn rely_on(&mut self, hosts: impl Iterator<Item = &'a Host>) -> Option<Members<'a>> {
        let members = hosts.filter_map(|host| Some((host, host.failover()?)));
        let members: Members<'a> = members.collect();
        let names = members.iter().map(|(host, _)| &host.hostname);
        self.names.extend(names);
        (!members.is_empty()).then_some(members)
    }

    fn is_vacant(&self, site: Option<&Site>) -> bool {
        site.is_some_and(|site| self.vacant.contains(site))
    }

    /// Takes a host that is in several lists out of the list of `site`.
    fn unlist(&mut self, host: &Host, failover: &Failover, site: Option<&Site>) {
        self.set_policy(
            host,
            placed(failover.clone(), other_priorities(Some(host), site)),
        );
    }

    /// Gives a host another failover.
    fn put_failover(&mut self, host: &Host, failover: Failover) {
        self.set_policy(host, with_failover(host.policy.as_deref(), Some(failover)));
    }

    fn set_policy(&mut self, host: &Host, policy: Option<Arc<Policy>>) {
        let fields = HostFields {
            policy,
            ..host.fields.clone()
        };
        self.update(host, &fields);
    }

    fn update(&mut self, host: &Host, fields: &HostFields) {
        let events = update_events(host, fields);
        self.counts.updated += u32::from(!events.is_empty());
        self.events.extend(events);
    }

    fn remove(&mut self, host: &Arc<Host>) {
        self.events.push(Event::HostDeleted {
            id: host.id,
            reason: DeleteReason::Requested,
            old: Arc::clone(host),
        });
        self.counts.deleted += 1;
    }

    fn finish(self) -> Drafted {
        if self.events.is_empty() {
            return Drafted::Nothing(Outcome::Edited(self.counts));
        }
        // Of two drains that each leave the other address, the second must be decided again.
        let names = self.names.iter();
        let relied_on = names.flat_map(|name| self.hosts.with_hostname(name));
        let expected = relied_on.map(|host| Expected {
            id: host.id,
            version: host.version,
        });
        Drafted::Change(Draft {
            expected: expected.collect(),
            events: self.events,
            reply: Reply::Edited(self.counts),
        })
    }
}

/// Hosts with their roles in failover names.
type Members<'a> = Vec<(&'a Host, &'a Failover)>;

/// The existing hosts that a command lists, and those that its site falls back to.
type SetHosts<'a> = (Vec<&'a Arc<Host>>, Vec<&'a Arc<Host>>);

/// The priorities of `host` in the lists other than that of `site`.
fn other_priorities(host: Option<&Host>, site: Option<&Site>) -> Priorities {
    let all = host.into_iter().flat_map(|host| host.priorities());
    let others = all.filter(|priority| priority.site.as_ref() != site);
    others
        .filter_map(|priority| Some((priority.site, priority.number?)))
        .collect()
}

/// The policy with the settings of `failover` and these priorities.
fn placed(mut failover: Failover, mut priorities: Priorities) -> Option<Arc<Policy>> {
    let first;
    (first, failover.priority) = priorities.pop_first()?;
    failover.lists = priorities
        .into_iter()
        .filter_map(|(site, it)| Some((site?, it)))
        .collect();
    Policy::new(first, Some(failover))
}

/// Rejects a host that is in several lists.
pub(crate) fn in_one_list(host: &HostFields) -> Result<(), FailoverRejection> {
    let Some(address) = host.data.address().filter(|_| host.has_lists()) else {
        return Ok(());
    };
    let name = host.hostname.clone();
    Err(FailoverRejection::SeveralLists { name, address })
}

/// Checks the hosts among which a site selects after a command: they hide each other, and one must be published.
fn check_result(result: &[HostFields]) -> Result<(), FailoverRejection> {
    for host in result {
        let is_own = |alias: &&Hostname| {
            let mut others = result.iter();
            others.any(|other| !other.aliases.as_slice().contains(alias))
        };
        if let Some((alias, address)) = host.aliases.iter().find(is_own).zip(host.address()) {
            return Err(FailoverRejection::DifferentAliases {
                name: host.hostname.clone(),
                address,
                alias: alias.clone(),
            });
        }
    }
    match result
        .first()
        .and_then(|first| Some((first, first.address()?)))
    {
        Some((first, address)) if result.iter().all(HostFields::is_drained) => {
            Err(FailoverRejection::LastAddress {
                name: first.hostname.clone(),
                address,
            })
        }
        _ => Ok(()),
    }
}
