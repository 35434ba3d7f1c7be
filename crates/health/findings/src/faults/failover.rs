//! Failover names that are not on their first choice, and addresses that are down.
//!
//! These are faults of the services behind the names, so they leave the verdict about the cluster as it is.

use crate::{AlarmKind, Code, Description, Remedy, Reporter, listed};
use hosts::Timestamp;
use hosts::failover::{Site, Why};

/// A fault of a failover name or of its address.
#[derive(Clone, Debug, PartialEq)]
pub enum FailoverFault {
    /// The node that is the subject has no majority, and follows its own verdicts. The missing majority and each move are
    /// alarms, so this is none.
    DecidesAlone {
        since: Timestamp,
        moved_names: usize,
    },
    /// All nodes of the site that is the subject find an address down that they answer, and the majority finds it up.
    AnswerFails {
        /// As the nodes report it: `10.1.0.21, the answer for www.lan in paris`.
        answer: String,
    },
    /// The name that is the subject has no healthy address.
    NameDown(Name),
    /// More than one server passes the check of the elected name that is the subject.
    TwoPrimaries {
        addresses: Vec<String>,
        /// Whether this node decides alone.
        is_alone: bool,
    },
    /// The name that is the subject is on a standby.
    NameMoved(Name),
    /// A check of the address that is the subject fails.
    AddressDown(DeadAddress),
    /// A host outside the lists weakens a name of the cluster.
    NameMixed { fact: String, remedy: String },
}

/// A name, as the nodes of one site publish it.
#[derive(Clone, Debug, PartialEq)]
pub struct Name {
    /// The hostname, and the site if it has one: `db.lan in berlin`.
    pub label: String,
    /// The hostname alone.
    pub hostname: String,
    /// The published addresses.
    pub answer: String,
    /// Why they are published.
    pub why: Why,
    /// Whether one of them has no check.
    pub is_unchecked: bool,
    /// The best of its addresses that are down, if it has moved for that reason.
    pub left: Option<String>,
    /// The family of addresses of which none is healthy, although another family has one.
    pub lost_family: Option<&'static str>,
    /// Why the service that it lacks may run nevertheless.
    pub possible_cut: Option<PossibleCut>,
    /// Whether the service that it lacks works again, and only waits for its verdict.
    pub is_recovering: bool,
    /// The nodes that should publish the answer, and cannot write their hosts files.
    pub unpublished_on: Vec<String>,
    /// The verdicts from which this follows.
    pub source: Source,
}

/// What a cut link between sites may hide from the nodes that find a name down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PossibleCut {
    /// The answer gives no reply to the nodes of these sites.
    HidesAnswer { observers: Vec<Site> },
    /// The service may have elected a server at a site of which no node answers.
    HidesPrimary,
}

/// The verdicts from which a fault follows, the most recent ones first.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// Those of this node, which decides alone.
    Own,
    /// No verdicts, but the opinions of all nodes that answer, which contradict the last verdicts.
    Opinions,
    /// Those of the cluster.
    Shared,
    /// The last ones of a site of which no node answers.
    LastKnown(Site),
}

/// An address with at least one target that is down.
#[derive(Clone, Debug, PartialEq)]
pub struct DeadAddress {
    /// The checks that fail.
    pub checks: Vec<FailedCheck>,
    /// The sites whose verdicts these are; empty if a verdict of the whole cluster is among them.
    pub sites: Vec<Site>,
    /// Whether the machine gives no reply at all. One that replies is neither off nor behind a broken link.
    pub is_off: bool,
    /// If all its checks pass again: the seconds until the last verdict.
    pub wait: Option<u64>,
    /// Whether a host of these checks is enabled and not drained.
    pub is_in_use: bool,
    /// The verdicts from which this follows.
    pub source: Source,
    /// A site that lists it, and of which no node answers. The address may be behind the same broken link.
    pub unheard_site: Option<Site>,
    /// A site whose nodes find it down, if the verdict of the cluster is "up" for all its checks.
    pub cut_site: Option<Site>,
    /// The node on the machine with this address, if it does not answer.
    pub silent_node: Option<String>,
}

/// A check of an address with the verdict "down".
#[derive(Clone, Debug, PartialEq)]
pub struct FailedCheck {
    /// The check and the reason: `tcp:443: refused`.
    pub text: String,
    /// The sites with this verdict; empty if it is that of the whole cluster.
    pub sites: Vec<Site>,
}

impl FailoverFault {
    pub(crate) fn describe(&self, subject: &str) -> Description {
        match self {
            Self::DecidesAlone { since, moved_names } => {
                let moved = hosts::counted(*moved_names, "name");
                let since = since.short();
                let fact = format!("{subject} decides alone since {since}, and has moved {moved}");
                Code::DecidesAlone
                    .degrades(fact, Remedy::by_hand("repair its link to the other nodes"))
            }
            Self::AnswerFails { answer } => {
                let fact = format!("{answer}, is down for all nodes of that site");
                let remedy = "repair the link, or give the site its own list with `router-hosts failover set --site`";
                let begins = format!("{fact}: {remedy}.");
                let ends =
                    format!("{answer}, is up for that site again, or is no longer answered.");
                Code::AnswerFails
                    .remarks(fact, Remedy::by_hand(remedy))
                    .raises((AlarmKind::AddressDown, "", Reporter::Leader), begins, ends)
                    .about(answer)
            }
            Self::NameDown(name) => name.source.marks(name.down()),
            Self::TwoPrimaries {
                addresses,
                is_alone,
            } => {
                let fact = format!(
                    "{} pass the check of {subject}, which only the primary may pass",
                    listed(addresses)
                );
                let reporter = if *is_alone {
                    Reporter::Everyone
                } else {
                    Reporter::Leader
                };
                let ends = format!("{subject} no longer has two primaries.");
                let begins = format!("{fact}: {TWO_PRIMARIES_REMEDY}.");
                Code::TwoPrimaries
                    .remarks(fact, Remedy::by_hand(TWO_PRIMARIES_REMEDY))
                    .raises((AlarmKind::TwoPrimaries, "", reporter), begins, ends)
                    .about(subject)
            }
            Self::NameMoved(name) => name.source.marks(name.moved()),
            Self::AddressDown(dead) => dead.source.marks(dead.describe(subject)),
            Self::NameMixed { fact, remedy } => {
                Code::NameMixed.remarks(fact.clone(), Remedy::by_hand(remedy))
            }
        }
    }
}

/// Marks a `text` that follows from the verdicts of a `site` of which no node answers.
pub fn last_known(text: &str, site: &str) -> String {
    format!("{text} (last known; no node of {site} answers)")
}

/// Qualifies a move that `nodes` cannot publish. They may have published it before their writes began to fail.
pub fn unpublished_move(nodes: &[String]) -> String {
    let nodes = nodes.join(", ");
    format!(
        "(devices may still get the old address from {nodes}, whose hosts file cannot be written)"
    )
}

impl Source {
    /// Adapts a description to its verdicts. After old ones, the service may run again.
    fn marks(&self, mut described: Description) -> Description {
        described.matters_without_majority = matches!(self, Self::Own | Self::Opinions);
        if let Self::LastKnown(site) = self {
            described.fact = last_known(&described.fact, site.as_str());
            described.remedy =
                Remedy::ByHand(format!("repair the link to {site}, or start its nodes"));
            if let Some(alarm) = &mut described.alarm {
                alarm.begins = format!("{}: {}.", described.fact, described.remedy);
            }
        }
        described
    }
}

impl Name {
    /// A node that decides alone reports its own answers.
    fn reporter(&self) -> Reporter {
        match self.source {
            Source::Own | Source::Opinions => Reporter::Everyone,
            _ => Reporter::Leader,
        }
    }

    fn down(&self) -> Description {
        let Self {
            label,
            hostname,
            answer,
            ..
        } = self;
        let (state, step) = match (self.why, self.lost_family, &self.possible_cut) {
            _ if self.source == Source::Opinions => (
                format!(
                    "has no healthy answer: it stays on {answer}, which is down for all nodes that answer"
                ),
                "repair the link if that address is behind a cut; otherwise start its service, or restore the quorum so \
                 that the name can move",
            ),
            (Why::NoAddress, ..) => (
                "has no address".to_owned(),
                "enable one of its hosts, or resume a drained address",
            ),
            (_, Some(family), _) => (
                format!("has no healthy {family} address"),
                "start its service",
            ),
            (_, None, Some(PossibleCut::HidesAnswer { observers })) => {
                let verb = if observers.len() == 1 { "does" } else { "do" };
                let sites = listed_sites(observers);
                (
                    format!("stays on {answer}, which {sites} {verb} not reach"),
                    "repair the link to that address, or else start its machine",
                )
            }
            (_, None, Some(PossibleCut::HidesPrimary)) => (
                format!("has no primary in reach, and stays on {answer}"),
                "repair the link to the other sites, where the primary may run, or else promote a server",
            ),
            (_, None, None) => (
                format!("has no healthy address, and stays on {answer}"),
                "start its service",
            ),
        };
        let fact = format!("{label} {state}");
        let remedy = if self.is_recovering {
            Remedy::Wait
        } else {
            Remedy::by_hand(step)
        };
        let begins =
            format!("{fact}: {step}; `router-hosts failover show {hostname}` has the reasons.");
        let ends = format!("{label} has a healthy address again, or is no longer checked.");
        Code::NameDown
            .remarks(fact, remedy)
            .raises((AlarmKind::NameDown, "", self.reporter()), begins, ends)
            .about(label)
    }

    fn moved(&self) -> Description {
        let Self {
            label,
            hostname,
            answer,
            ..
        } = self;
        let mut fact = if self.unpublished_on.is_empty() {
            format!("{label} has moved to {answer}")
        } else {
            let caveat = unpublished_move(&self.unpublished_on);
            format!("{label} should move to {answer} {caveat}")
        };
        if self.is_unchecked && self.why == Why::Failover {
            fact += " (not checked, so it may be down, too)";
        }
        let (begins, remedy) = if self.why == Why::Stayed {
            (
                format!(
                    "{fact}, and stays there: `router-hosts failover return {hostname}` moves it back."
                ),
                Remedy::anywhere(&["failover", "return", hostname]),
            )
        } else if self.is_recovering {
            (
                format!("{fact}; its first choice is up again, and waits for its return."),
                Remedy::Wait,
            )
        } else {
            (
                format!(
                    "{fact}, because its first choice is down: `router-hosts failover show {hostname}` has the reasons."
                ),
                Remedy::by_hand("start the service of its first choice"),
            )
        };
        let ends = format!("{hostname} is no longer on a standby because of a failure.");
        // No node reports the address while this one decides alone.
        let left = self.left.as_deref().filter(|_| self.source != Source::Own);
        // The alarm is about the name at all sites, because the label of a move changes with the source of its verdict.
        let described = Code::NameMoved
            .remarks(fact, remedy)
            .following(AlarmKind::AddressDown, left)
            .raises((AlarmKind::NameMoved, "", self.reporter()), begins, ends)
            .about(hostname);
        Description {
            unpublished_on: self.unpublished_on.clone(),
            ..described
        }
    }
}

impl DeadAddress {
    /// Whether only single sites find it down, and get no reply. The service may then be sound.
    pub const fn is_unreached_by_sites(&self) -> bool {
        self.is_off && !self.sites.is_empty()
    }

    fn describe(&self, address: &str) -> Description {
        let fact = self.fact(address);
        let remedy = match (self.wait, &self.unheard_site) {
            (Some(_), _) => Remedy::Wait,
            _ if !self.is_in_use => {
                Remedy::by_hand("start its service before you use the address again")
            }
            _ if let Some(site) = &self.cut_site => Remedy::ByHand(format!(
                "repair the link from {site} to that address, which other nodes reach"
            )),
            (_, Some(site)) if self.is_off => Remedy::ByHand(format!(
                "repair the link to {site} if the address is there, or else start its service"
            )),
            _ if let ([site], true) = (&self.sites[..], self.is_off) => Remedy::ByHand(format!(
                "repair the link from {site} to that address, or else start its service"
            )),
            // A drain needs a majority.
            _ if self.source == Source::Own => Remedy::by_hand("start its service"),
            _ => Remedy::ByHand(format!(
                "start its service, or run `router-hosts failover drain {address}` during maintenance"
            )),
        };
        let begins = format!("{fact}: {remedy}.");
        let silent = self.silent_node.as_deref().filter(|_| self.is_off);
        let mut described = Code::AddressDown
            .remarks(fact, remedy)
            .following(AlarmKind::NodeSilent, silent);
        described.is_unreached_by_sites = self.is_unreached_by_sites();
        if !self.is_in_use {
            return described;
        }
        let ends = format!("{address} is up again, or is no longer in use.");
        described
            .raises((AlarmKind::AddressDown, "", Reporter::Leader), begins, ends)
            .about(address)
    }

    /// What is wrong. The verdict of a site is always printed with that site.
    fn fact(&self, address: &str) -> String {
        let sites = listed_sites(&self.sites);
        if let Some(seconds) = self.wait {
            if self.sites.is_empty() {
                return format!("{address} is up again, and can return in {seconds} s");
            }
            return format!("{address} is up again, and can return in {seconds} s for {sites}");
        }

        let is_unreached = self.is_unreached_by_sites();
        let mut checks = Vec::new();
        for check in self.checks.iter().take(CHECKS_MAX) {
            if is_unreached || check.sites.is_empty() {
                checks.push(check.text.clone());
            } else {
                checks.push(format!(
                    "{} from {}",
                    check.text,
                    listed_sites(&check.sites)
                ));
            }
        }
        if self.checks.len() > CHECKS_MAX {
            checks.push(format!("and {} more", self.checks.len() - CHECKS_MAX));
        }
        let checks = checks.join(", ");

        if !is_unreached {
            return format!("{address} is down ({checks})");
        }
        let verb = if self.sites.len() == 1 { "does" } else { "do" };
        format!("{sites} {verb} not reach {address} ({checks})")
    }
}

fn listed_sites(sites: &[Site]) -> String {
    listed(&Vec::from_iter(sites.iter().map(Site::as_str)))
}

/// What ends [`FailoverFault::TwoPrimaries`].
pub const TWO_PRIMARIES_REMEDY: &str =
    "make the former primary a replica, or use a check that asks for the role";

/// How many failing checks of an address the sentence names.
const CHECKS_MAX: usize = 3;
