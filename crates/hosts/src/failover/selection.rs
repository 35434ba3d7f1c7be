//! Selects the hosts of a hostname that the nodes of a site publish.
//!
//! 1. Take the enabled, undrained hosts of the site or without a site.
//! 2. Leave out those that are down. If none remains, take those that went down last, so that the answer stays.
//! 3. Prefer the own site; then, with [`Mode::Stay`], the host that has been healthy for longest; then the lowest
//!    priority. Hosts without a priority come last. All hosts that tie are the answer.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;

use super::policy::{Mode, Site};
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
}

/// A host of a name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Candidate {
    /// The host.
    pub host: Arc<Host>,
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
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum Why {
    /// The hosts have no policy.
    Plain,
    /// They are the first choice, and belong to the site.
    OwnSite,
    /// They are the first choice of a site without hosts of its own; other sites have some.
    NoSite,
    /// They are the first choice of a failover name.
    FirstChoice,
    /// All preferred hosts are drained.
    Drained,
    /// All preferred hosts are down or drained, and one is down.
    Failover,
    /// A preferred host is up, and the name stays.
    Stayed,
    /// All hosts are down, and the last answer is kept.
    AllDown,
    /// The name has no address for the site.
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
        for hostname in hostnames.collect::<BTreeSet<_>>() {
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
        Selection { candidates, why }
    }

    /// A copy without the enabled hosts that the nodes of `site` do not publish, for hosts files and sinks.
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
        self.overlaid(&hidden)
    }

    /// The sites of the hosts with this hostname, in order; `None` is first if a host has no site.
    pub fn sites_of(&self, name: &Hostname) -> Vec<Option<Site>> {
        let sites = self.with_hostname(name).map(|host| host.site().cloned());
        sites.collect::<BTreeSet<_>>().into_iter().collect()
    }

    /// The hosts with this hostname, by address.
    pub(super) fn with_hostname<'a>(
        &'a self,
        name: &'a Hostname,
    ) -> impl Iterator<Item = &'a Arc<Host>> {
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
        let candidates = hosts.map(|host| {
            let verdict = host.target().and_then(|target| self.verdict(&target));
            let verdict = verdict.map(|verdict| match Some(&verdict.target) == recovered {
                true => Arc::new(Verdict {
                    fault: None,
                    up_since: Timestamp::from_millis(u64::MAX),
                    ..Verdict::clone(verdict)
                }),
                false => Arc::clone(verdict),
            });
            Candidate::new(host, verdict, site)
        });
        Selection::among(candidates.collect())
    }
}

impl Selection {
    /// Chooses the answer among candidates that have none yet.
    fn among(mut candidates: Vec<Candidate>) -> Self {
        let eligible = candidates.iter().filter(|it| it.is_eligible());
        let best = eligible.map(Candidate::rank).min();
        for candidate in &mut candidates {
            if candidate.is_eligible() && Some(candidate.rank()) == best {
                candidate.standing = Standing::Answer;
            }
        }
        let why = why(&candidates);
        Self { candidates, why }
    }

    /// The published hosts.
    pub fn answer(&self) -> impl Iterator<Item = &Candidate> {
        let candidates = self.candidates.iter();
        candidates.filter(|it| it.standing == Standing::Answer)
    }

    /// The published addresses, in order.
    pub fn addresses(&self) -> Vec<Address> {
        self.answer().filter_map(|it| it.host.address()).collect()
    }

    /// Whether there is an answer, and it is up.
    pub const fn is_healthy(&self) -> bool {
        !matches!(self.why, Why::AllDown | Why::NoAddress)
    }

    /// Whether a host of the site, or without a site, has [`Mode::Elected`].
    pub fn is_elected(&self) -> bool {
        let candidates = self.candidates.iter();
        let own = candidates.filter(|it| it.standing != Standing::OtherSite);
        let mut places = own.filter_map(|it| it.host.failover());
        places.any(|failover| failover.mode == Mode::Elected)
    }
}

fn why(candidates: &[Candidate]) -> Why {
    let mut answers = candidates.iter();
    let Some(answer) = answers.find(|it| it.standing == Standing::Answer) else {
        return Why::NoAddress;
    };
    let preferred = |standing| {
        let mut others = candidates.iter();
        others.any(|it| it.standing == standing && it.preference() < answer.preference())
    };
    if !answer.is_up() {
        Why::AllDown
    } else if preferred(Standing::Standby) {
        Why::Stayed
    } else if preferred(Standing::Down) {
        Why::Failover
    } else if preferred(Standing::Drained) {
        Why::Drained
    } else if answer.host.site().is_some() {
        Why::OwnSite
    } else if candidates.iter().any(|it| it.host.site().is_some()) {
        Why::NoSite
    } else if answer.host.failover().is_some() {
        Why::FirstChoice
    } else {
        Why::Plain
    }
}

/// The order of choice; the lowest is the answer. Fields are compared from first to last.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// `None` if it is up; otherwise later falls come first.
    down_since: Option<std::cmp::Reverse<Timestamp>>,
    without_site: bool,
    without_priority: bool,
    /// 0 unless the mode is [`Mode::Stay`].
    healthy_since: Timestamp,
    priority: u8,
}

impl Candidate {
    fn new(host: &Arc<Host>, verdict: Option<Arc<Verdict>>, site: Option<&Site>) -> Self {
        let standing = if !host.enabled {
            Standing::Disabled
        } else if host.site().is_some_and(|own| Some(own) != site) {
            Standing::OtherSite
        } else if host.failover().is_some_and(|failover| failover.drained) {
            Standing::Drained
        } else if verdict.as_deref().is_none_or(Verdict::is_up) {
            Standing::Standby
        } else {
            Standing::Down
        };
        Self {
            host: Arc::clone(host),
            verdict,
            standing,
        }
    }

    /// Whether its target is up, or it has none.
    pub fn is_up(&self) -> bool {
        self.verdict.as_deref().is_none_or(Verdict::is_up)
    }

    const fn is_eligible(&self) -> bool {
        matches!(self.standing, Standing::Standby | Standing::Down)
    }

    fn rank(&self) -> Rank {
        let verdict = self.verdict.as_deref();
        let down = verdict.filter(|verdict| !verdict.is_up());
        let up_since = verdict.map(|verdict| verdict.up_since).unwrap_or_default();
        let stay_since = self.host.failover().and_then(|it| it.mode.stay_since());
        Rank {
            down_since: down.map(|verdict| std::cmp::Reverse(verdict.since)),
            healthy_since: stay_since.map_or_else(Timestamp::default, |since| since.max(up_since)),
            ..self.preference()
        }
    }

    /// The rank that the operator has given it: without verdicts and times.
    fn preference(&self) -> Rank {
        let failover = self.host.failover();
        Rank {
            down_since: None,
            without_site: self.host.site().is_none(),
            without_priority: failover.is_none(),
            healthy_since: Timestamp::default(),
            priority: failover.map_or(0, |failover| failover.priority),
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

impl fmt::Display for Why {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Plain => "address without a policy",
            Self::OwnSite => "address of this site",
            Self::NoSite => "address without a site",
            Self::FirstChoice => "first choice",
            Self::Drained => "the preferred address is drained",
            Self::Failover => "the preferred address is down",
            Self::Stayed => "stays here, although a preferred address is up",
            Self::AllDown => "all addresses are down, so the last answer stays",
            Self::NoAddress => "no enabled address for this node",
        })
    }
}
