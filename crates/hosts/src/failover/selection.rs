//! Selects the hosts of a hostname that the nodes of a site publish.
//!
//! 1. Take the enabled, undrained hosts with a priority in the list of the site, or in the list without a site.
//! 2. Leave out those that are down. If none remains, take those that went down last, so that the answer stays.
//! 3. Prefer the sticky pool of the site; then the own list; then the sticky pool of the list without a site; then the
//!    lowest priority. Hosts without a priority come last. All hosts that tie are the answer.
//! 4. If the answer has lost an address family, add the best healthy hosts of that family.
//!
//! Below format 13 there are no sticky pools and no step 4, as in the versions that read only earlier formats. Without
//! a sticky pool, a name with [`Mode::Stay`] prefers the host that has been healthy for longest.

use crate::sort;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;

use super::alone::Own;
use super::policy::{Mode, Priority, Site};
use super::site_verdicts::all_have_mode;
use super::sticky_pool::StickyPool;
use super::verdict::{Target, Verdict};
use crate::host::Host;
use crate::projection::Projection;
use crate::snapshot::OldHosts;
use crate::value::{Address, Hostname, Timestamp};

/// The hosts of a name as the nodes of one site see them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Selection {
    /// All hosts of the name, by address.
    pub candidates: Vec<Candidate>,
    /// The reason for the answer.
    pub why: Why,
    /// `IPv4` or `IPv6`, if a healthy answer lacks this family although its pool or a better one has it.
    pub lost_family: Option<&'static str>,
    /// The own verdicts, if they have decided.
    pub own: Own,
}

/// A host of a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    pub host: Arc<Host>,
    /// Its priority for the site; the first one if it belongs to other sites.
    pub priority: Priority,
    /// The site whose nodes judge it; `None`: all nodes. For an autonomous name, a site also judges the list without a site.
    pub judging_site: Option<Site>,
    /// The verdict on its target; `None` without a check, or if it has never been down.
    pub verdict: Option<Arc<Verdict>>,
    /// Whether it is published, or why not.
    pub standing: Standing,
}

/// Whether a host is published, or why not.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Standing {
    /// It is published. If all hosts are down, it is down, too.
    Answer,
    /// It is up, and another host is preferred.
    Standby,
    /// It is down.
    Down,
    /// It is drained.
    Drained,
    /// It is disabled.
    Disabled,
    /// It belongs to another site.
    OtherSite,
}

/// The reason for an answer. Displayed as a phrase.
#[derive(Copy, Clone, PartialEq, Eq, Debug, derive_more::Display)]
pub enum Why {
    /// The hosts have no policy.
    #[display("address without a policy")]
    Plain,
    /// They are the first choice, and belong to the site.
    #[display("address of this site")]
    OwnSite,
    /// They are the first choice of a site without hosts of its own; other sites have some.
    #[display("address without a site")]
    NoSite,
    /// They are the first choice of a failover name.
    #[display("first choice")]
    FirstChoice,
    /// All preferred hosts are drained.
    #[display("the preferred address is drained")]
    Drained,
    /// All preferred hosts are down or drained, and one is down.
    #[display("the preferred address is down")]
    Failover,
    /// A preferred host is up, and the name stays.
    #[display("stays here, although a preferred address is up")]
    Stayed,
    /// All hosts are down, and the last answer is kept.
    #[display("all addresses are down, so the last answer stays")]
    AllDown,
    /// The name has no address for the site.
    #[display("no enabled address for this node")]
    NoAddress,
}

impl Projection {
    /// The selection among the hosts with this hostname, for the nodes of `site`.
    pub fn select(&self, name: &Hostname, site: Option<&Site>) -> Selection {
        self.select_among(self.with_hostname(name), site, None)
    }

    /// As [`Projection::select`], after a recovery of `target` that is later than all changes.
    pub fn select_assuming_up(
        &self,
        name: &Hostname,
        site: Option<&Site>,
        target: &Target,
    ) -> Selection {
        self.select_among(self.with_hostname(name), site, Some(target))
    }

    /// The selection among the hosts with this hostname or alias. A host is published or hidden as a whole, by the
    /// selection of its hostname.
    pub fn explain(&self, name: &Hostname, site: Option<&Site>) -> Selection {
        let hostnames = self.named(name).into_iter().map(|host| &host.hostname);
        let (mut by_address, mut why) = (BTreeMap::new(), Why::NoAddress);
        for hostname in sort::set(hostnames) {
            let mut selection = self.select(hostname, site);
            let has_name = |it: &Candidate| it.host.names().any(|other| other == name);
            selection.candidates.retain(has_name);
            if selection.answer().next().is_some() && (hostname == name || why == Why::NoAddress) {
                why = selection.why;
            }
            let candidates = selection.candidates.into_iter();
            by_address.extend(candidates.map(|it| (it.host.address(), it)));
        }
        let candidates = by_address.into_values().collect();
        Selection {
            candidates,
            why,
            lost_family: None,
            own: None,
        }
    }

    /// A copy without the enabled hosts that the nodes of `site` do not publish, and without `localhost`, for hosts files
    /// and sinks.
    #[must_use]
    pub fn visible(&self, site: Option<&Site>) -> Self {
        let mut hidden = OldHosts::new();
        for name in self.policy_names() {
            for Candidate { host, standing, .. } in self.select(name, site).candidates {
                if !matches!(standing, Standing::Answer | Standing::Disabled) {
                    hidden.insert(host.id, None);
                }
            }
        }
        self.overlaid(&hidden).without_localhost()
    }

    /// The sites of the lists of this hostname, in order; `None` is first if a host has no site.
    pub fn sites_of(&self, name: &Hostname) -> Vec<Option<Site>> {
        let sites = self.with_hostname(name).flat_map(|host| host.priorities());
        let sites = sites.map(|priority| priority.site);
        sort::set(sites).into_iter().collect()
    }

    /// The hosts with this hostname, by address.
    pub fn with_hostname<'a>(&'a self, name: &'a Hostname) -> impl Iterator<Item = &'a Arc<Host>> {
        let named = self.named(name).into_iter();
        named.filter(move |host| host.hostname == *name)
    }

    /// The selection among `hosts`, with the verdicts of this projection except for a `recovered` target.
    pub(super) fn select_among<'a>(
        &self,
        hosts: impl Iterator<Item = &'a Arc<Host>>,
        site: Option<&Site>,
        recovered: Option<&Target>,
    ) -> Selection {
        let hosts: Vec<_> = hosts.collect();
        let own = self.own_verdicts().filter(|own| own.decide(&hosts, site));
        let site_judges = own.is_none()
            && self.allows_site_verdicts()
            && all_have_mode(&hosts, site, |mode| mode == Mode::Autonomous);
        let stored =
            |target: &Target| own.map_or_else(|| self.verdict(target), |own| own.verdict(target));
        // A site without a verdict of its own follows that on the target of the list.
        let verdict_on = |judged: &Target, listed: &Target| {
            let verdict = stored(judged).or_else(|| stored(listed))?;
            if recovered != Some(judged) && recovered != Some(&verdict.target) {
                return Some(Arc::clone(verdict));
            }
            Some(Arc::new(Verdict {
                fault: None,
                up_since: Timestamp::from_millis(u64::MAX),
                ..Verdict::clone(verdict)
            }))
        };
        let candidates = hosts
            .iter()
            .map(|host| Candidate::new(host, site, site_judges, &verdict_on));
        let mut candidates: Vec<_> = candidates.collect();
        let sticky_pools =
            [site, None].map(|site| Some(&**self.sticky_pool(&hosts.first()?.hostname, site)?));
        answer_best(&mut candidates, sticky_pools, &|_| true);
        let mut used = candidates
            .iter()
            .filter(|it| it.standing != Standing::OtherSite);
        if !used.any(|it| it.host.mode().is_some_and(Mode::is_exclusive))
            && self.has_site_rules()
            && let Some(family) = lost_family(&candidates)
        {
            answer_best(&mut candidates, sticky_pools, &|it| {
                it.is_up() && it.family() == family
            });
        }
        Selection {
            why: why(&candidates),
            lost_family: lost_family(&candidates),
            own: own.cloned(),
            candidates,
        }
    }
}

/// Adds the best of the `wanted` candidates to the answer. `sticky_pools` are those of the site and of the list without
/// a site.
fn answer_best(
    candidates: &mut [Candidate],
    sticky_pools: [Option<&StickyPool>; 2],
    wanted: &dyn Fn(&Candidate) -> bool,
) {
    let rank = |it: &Candidate| {
        (it.is_eligible() && wanted(it)).then(|| it.rank(candidates, sticky_pools))
    };
    let ranks: Vec<_> = candidates.iter().map(rank).collect();
    let best = ranks.iter().flatten().min();
    for (candidate, rank) in candidates.iter_mut().zip(&ranks) {
        if rank.is_some() && rank.as_ref() == best {
            candidate.standing = Standing::Answer;
        }
    }
}

fn lost_family(candidates: &[Candidate]) -> Option<&'static str> {
    let answer = || {
        candidates
            .iter()
            .filter(|it| it.standing == Standing::Answer)
    };
    let pool = answer()
        .filter(|it| it.is_up())
        .map(Candidate::preference)
        .min()?;
    let is_out = |it: &&Candidate| matches!(it.standing, Standing::Down | Standing::Drained);
    let out = candidates
        .iter()
        .filter(is_out)
        .filter(|it| it.preference() <= pool);
    let mut families = out.map(Candidate::family);
    families.find(|family| answer().all(|it| it.family() != *family))
}

impl Selection {
    /// The published hosts.
    pub fn answer(&self) -> impl Iterator<Item = &Candidate> {
        let candidates = self.candidates.iter();
        candidates.filter(|it| it.standing == Standing::Answer)
    }

    /// The published addresses, in order.
    pub fn addresses(&self) -> Vec<Address> {
        self.answer().filter_map(|it| it.host.address()).collect()
    }

    /// The hosts that stay, are down, and are preferred to the host that a return would select.
    pub fn down_before_return(&self) -> impl Iterator<Item = &Candidate> {
        let all = || self.candidates.iter();
        let usable = all().filter(|it| matches!(it.standing, Standing::Answer | Standing::Standby));
        let best = usable.map(Candidate::preference).min();
        all().filter(move |it| {
            it.standing == Standing::Down
                && it.stay_since().is_some()
                && Some(it.preference()) < best
        })
    }

    /// Whether there is an answer, and it is up.
    pub const fn is_healthy(&self) -> bool {
        !matches!(self.why, Why::AllDown | Why::NoAddress)
    }

    /// Whether a failover name has no address, no healthy one, or none of a family that it should have.
    pub fn is_down(&self) -> bool {
        let mut used = self
            .candidates
            .iter()
            .filter(|it| it.standing != Standing::OtherSite);
        (!self.is_healthy() || self.lost_family.is_some())
            && used.any(|it| it.priority.number.is_some())
    }

    /// Whether a host of the site, or without a site, has [`Mode::Elected`].
    pub fn is_elected(&self) -> bool {
        let candidates = self.candidates.iter();
        let own = candidates.filter(|it| it.standing != Standing::OtherSite);
        let mut roles = own.filter_map(|it| it.host.failover());
        roles.any(|failover| failover.mode == Mode::Elected)
    }
}

fn why(candidates: &[Candidate]) -> Why {
    let answers = || {
        candidates
            .iter()
            .filter(|it| it.standing == Standing::Answer)
    };
    // The answer has two pools if it has got an address family from the second.
    let best = answers().min_by_key(|it| it.preference());
    let Some((answer, last)) = best.zip(answers().max_by_key(|it| it.preference())) else {
        return Why::NoAddress;
    };
    let preferred = |standing, to: &Candidate| {
        let mut others = candidates.iter();
        others.any(|it| it.standing == standing && it.preference() < to.preference())
    };
    if !answer.is_up() {
        Why::AllDown
    } else if preferred(Standing::Standby, answer) {
        Why::Stayed
    } else if preferred(Standing::Down, last) {
        Why::Failover
    } else if preferred(Standing::Drained, last) {
        Why::Drained
    } else if answer.priority.site.is_some() {
        Why::OwnSite
    } else if candidates
        .iter()
        .any(|it| it.host.site().is_some() || it.host.has_lists())
    {
        Why::NoSite
    } else if answer.host.failover().is_some() {
        Why::FirstChoice
    } else {
        Why::Plain
    }
}

/// The order of choice; the lowest is the answer. Fields are compared from first to last.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the keys of one order")]
pub(super) struct Rank {
    is_down: bool,
    is_unheld_by_site: bool,
    /// Later falls come first.
    down_since: Option<Reverse<Timestamp>>,
    without_site: bool,
    is_unheld_without_site: bool,
    without_priority: bool,
    /// 0 unless the mode is [`Mode::Stay`] and there is no sticky pool.
    healthy_since: Timestamp,
    priority: u8,
}

impl Candidate {
    fn new(
        host: &Arc<Host>,
        site: Option<&Site>,
        site_judges: bool,
        verdict_on: &dyn Fn(&Target, &Target) -> Option<Arc<Verdict>>,
    ) -> Self {
        let used = host.priority_for(site);
        let priority = used.clone().unwrap_or_else(|| host.priority());
        let judging_site = if site_judges && used.is_some() {
            site.cloned()
        } else {
            priority.site.clone()
        };
        let verdict = host
            .target_at(&priority)
            .and_then(|listed| verdict_on(&listed.with_site(judging_site.as_ref()), &listed));
        let standing = if !host.enabled {
            Standing::Disabled
        } else if used.is_none() {
            Standing::OtherSite
        } else if host.is_drained() {
            Standing::Drained
        } else if verdict.as_deref().is_none_or(Verdict::is_up) {
            Standing::Standby
        } else {
            Standing::Down
        };
        Self {
            host: Arc::clone(host),
            priority,
            judging_site,
            verdict,
            standing,
        }
    }

    /// The target of its priority, for the nodes that judge it.
    pub fn target(&self) -> Option<Target> {
        let listed = self.host.target_at(&self.priority)?;
        Some(listed.with_site(self.judging_site.as_ref()))
    }

    /// Whether its target is up, or it has none.
    pub fn is_up(&self) -> bool {
        self.verdict.as_deref().is_none_or(Verdict::is_up)
    }

    pub(super) fn stay_since(&self) -> Option<Timestamp> {
        self.host.mode()?.stay_since()
    }

    /// Its order among the healthy hosts of a list without a sticky pool; the lowest is the answer.
    pub(super) fn seniority(&self) -> Rank {
        self.rank(&[], [None, None])
    }

    pub(super) fn family(&self) -> &'static str {
        let is_v4 = self.host.address().is_some_and(|it| it.ip().is_ipv4());
        if is_v4 { "IPv4" } else { "IPv6" }
    }

    const fn is_eligible(&self) -> bool {
        matches!(self.standing, Standing::Standby | Standing::Down)
    }

    fn rank(&self, all: &[Self], [of_site, without_site]: [Option<&StickyPool>; 2]) -> Rank {
        let is_unheld = |sticky_pool: Option<&StickyPool>| {
            let mut pool = all.iter().filter(|it| it.priority == self.priority);
            sticky_pool
                .is_none_or(|sticky_pool| !pool.any(|it| sticky_pool.hosts.contains(&it.host.id)))
        };
        let sticky_pool = of_site.or(without_site.filter(|_| self.priority.site.is_none()));
        let verdict = self.verdict.as_deref();
        let up_since = verdict.map(|verdict| verdict.up_since).unwrap_or_default();
        let stay_since = self.stay_since().filter(|_| sticky_pool.is_none());
        Rank {
            is_down: !self.is_up(),
            is_unheld_by_site: is_unheld(of_site),
            down_since: verdict.filter(|it| !it.is_up()).map(|it| Reverse(it.since)),
            is_unheld_without_site: is_unheld(without_site),
            healthy_since: stay_since.map_or_else(Timestamp::default, |since| since.max(up_since)),
            ..self.preference()
        }
    }

    /// The rank that the operator has given it: without verdicts, sticky pools and times.
    pub(super) fn preference(&self) -> Rank {
        Rank {
            without_site: self.priority.site.is_none(),
            without_priority: self.priority.number.is_none(),
            priority: self.priority.number.unwrap_or(0),
            ..Rank::default()
        }
    }
}

impl Standing {
    /// Its name, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Answer => "answer",
            Self::Standby => "standby",
            Self::Down => "down",
            Self::Drained => "drained",
            Self::Disabled => "disabled",
            Self::OtherSite => "other_site",
        }
    }
}

impl Why {
    /// Its name, stable across versions.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Plain => "plain",
            Self::OwnSite => "own_site",
            Self::NoSite => "no_site",
            Self::FirstChoice => "first_choice",
            Self::Drained => "drained",
            Self::Failover => "failover",
            Self::Stayed => "stayed",
            Self::AllDown => "all_down",
            Self::NoAddress => "no_address",
        }
    }

    /// Whether the name is healthy but not on its first choice, for another reason than maintenance.
    pub const fn is_moved(self) -> bool {
        matches!(self, Self::Failover | Self::Stayed)
    }
}
