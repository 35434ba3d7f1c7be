//! The problems of a cluster, each with its effect on the verdict, its sentence in the status, its remedy and its alarm.
//!
//! [`Survey::problems`] finds them in the states of the nodes. The verdict and the alarms are both derived from this list,
//! so they cannot disagree about a condition. Only their inputs differ: the status asks all nodes and has the leader
//! confirmed, and the alarms use the last poll. Health checks do not use the list: they must not depend on other nodes.
//!
//! Each subject has a file, in which one function has both the condition and the words of a problem. A new problem is
//! such a function, a [`Cause`], and a line in [`Survey::problems`]. The tests then demand a row in their table, and one
//! in `docs/monitoring.md`. A remedy with a command also needs a row in `tests/system/remedies.rs`.
//! `ends` has the evidence that a problem is over, and `list` puts a problem below the one from which it follows.

mod certificates;
mod clocks;
mod data;
mod ends;
mod failover;
mod files;
mod leader;
mod links;
mod list;
mod machine;
mod members;
mod reach;
mod remedy;
mod reservations;
mod resolver;
mod routers;
mod saved_hosts;
mod settings;
mod survey;
#[cfg(test)]
pub(crate) mod tests;
mod third_vote;
mod vacancies;
mod vip;

pub(crate) use failover::Outages;
pub use files::servers_failure;
pub(crate) use leader::{is_blocked, takes_part};
pub(crate) use list::{Origins, listed, verdict};
pub use reach::narrower;
pub(crate) use reach::with_better_names;
pub use saved_hosts::SAVED_ON;
pub(crate) use survey::Survey;
pub(crate) use vacancies::{SITES_MAX, missing_site};
pub use vip::{
    CLAIMED_RANK, FULL_RANK, VIP_FILTERED, VIP_HANGS, VIP_MISROUTED, VIP_SHARED, VIP_STOPPED,
    VIP_UNTESTED, talks_in_lan,
};

use crate::alarms::AlarmKind;
use identity::uri_name::ClusterId;
use remedy::Remedy;

/// Something that an operator should know.
#[derive(Debug, PartialEq)]
pub(crate) struct Problem<'a> {
    cause: Cause,
    effect: Effect,
    /// What is wrong. The status does not show a problem without it.
    fact: Option<String>,
    /// What follows the fact in the explanation, which earlier clients show without the remedy.
    advice: String,
    remedy: Remedy,
    /// Whether it follows from the own verdicts of this node, which need no majority.
    is_own: bool,
    /// The [`Self::key`] of the problem that explains this one, if the survey has that problem.
    follows: Option<(AlarmKind, String)>,
    pub(crate) alarm: Option<AlarmText<'a>>,
}

/// The conditions that make a problem. `docs/monitoring.md` describes each.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Cause {
    NoMajority,
    NodeSilent,
    NodeAlone,
    ThirdVoteUnusable,
    ThirdVoteMissing,
    ThirdVoteWaiting,
    ThirdVoteHeld,
    NotFollowing,
    CutOff,
    Stalled,
    LeaderUncalled,
    SlowLinks,
    FileUnwritable,
    FileStale,
    HookFails,
    ResolverWrong,
    ResolverStopped,
    PortClosed,
    NamesDiffer,
    SettingsUnreadable,
    StepMissing,
    ResolverUnchecked,
    HookOutdated,
    SecondaryWrong,
    CertificateEnds,
    Suspended,
    MemoryFull,
    ClockWrong,
    ClocksDiffer,
    DataInMemory,
    FilesLost,
    ServiceDisabled,
    NodeFault,
    StatesDiffer,
    HostsSaved,
    FormerNode,
    NoClock,
    WorkHeld,
    SlowDisk,
    Learner,
    DecidesAlone,
    AnswerFails,
    VipHolders,
    VipUnanswered,
    VipClaimed,
    VipOptions,
    VipLoss,
    VipUnfit,
    VipLoop,
    VipUpstream,
    VipAlone,
    VipSites,
    VipVacant,
    SiteVacant,
    SiteUnknown,
    SiteMissing,
    BackupMissing,
    DestinationFails,
    RouterWrong,
    RouterSilent,
    RouterUnattended,
    ReservationsUnwritten,
    ReservationDiffers,
    ReservationsUnread,
    NameDown,
    NameMoved,
    AddressDown,
    NameMixed,
}

/// What a problem does to the verdict. The explanation has the sentences in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    /// The verdict is "no quorum".
    Stops,
    /// The verdict is "degraded".
    Degrades,
    /// The verdict stays as it is.
    Remark,
}

/// The part of an alarm that depends only on its problem.
#[derive(Debug, PartialEq)]
pub(crate) struct AlarmText<'a> {
    pub(crate) kind: AlarmKind,
    /// The node that has the problem; empty if the whole cluster has it.
    pub(crate) node: &'a str,
    /// Tells apart problems of one kind on one node, such as two hooks; otherwise empty.
    pub(crate) object: &'a str,
    pub(crate) reporter: Reporter,
    /// One sentence with the problem and the next step.
    pub(crate) begins: String,
    /// One sentence for the time when it is over.
    pub(crate) ends: String,
}

impl AlarmText<'_> {
    pub(crate) fn id(&self, cluster: ClusterId) -> String {
        alarm_id(cluster, self.kind.as_str(), self.node, self.object)
    }
}

/// The id of an alarm, equal on all nodes. It is a hash, because names may have characters that are not valid in a URL or a file name.
pub(crate) fn alarm_id(cluster: ClusterId, kind: &str, node: &str, object: &str) -> String {
    let hash = hosts::sha256(format!("{cluster} {kind} {node} {object}"));
    hosts::hex(&hash).chars().take(ID_DIGITS).collect()
}

/// The nodes whose hooks run for an alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reporter {
    /// Every node that sees the problem.
    Everyone,
    Leader,
    /// The node that has the problem.
    Node,
    NodeAndLeader,
}

impl Cause {
    /// Whether the problem can be why there is no majority, or follows from that. Nodes that have diverged may refuse each
    /// other as leader.
    const fn concerns_majority(self) -> bool {
        matches!(
            self,
            Self::NoMajority | Self::Suspended | Self::StatesDiffer | Self::DecidesAlone
        )
    }

    /// Whether the problem is one of a resolver, a virtual address or a router, which devices use with or without a majority.
    const fn concerns_address(self) -> bool {
        matches!(
            self,
            Self::ResolverStopped
                | Self::VipHolders
                | Self::VipUnanswered
                | Self::VipClaimed
                | Self::VipOptions
                | Self::VipLoss
                | Self::VipUnfit
                | Self::VipLoop
                | Self::RouterWrong
                | Self::RouterSilent
                | Self::RouterUnattended
        )
    }

    /// A problem without an alarm.
    const fn problem<'a>(
        self,
        effect: Effect,
        fact: Option<String>,
        remedy: Remedy,
    ) -> Problem<'a> {
        Problem {
            cause: self,
            effect,
            fact,
            advice: String::new(),
            remedy,
            is_own: false,
            follows: None,
            alarm: None,
        }
    }

    /// A problem that makes the verdict "degraded".
    const fn degrades<'a>(self, fact: String, remedy: Remedy) -> Problem<'a> {
        self.problem(Effect::Degrades, Some(fact), remedy)
    }

    /// A problem that leaves the verdict as it is.
    const fn remarks<'a>(self, fact: String, remedy: Remedy) -> Problem<'a> {
        self.problem(Effect::Remark, Some(fact), remedy)
    }

    /// A problem that the status does not show.
    const fn hidden<'a>(self) -> Problem<'a> {
        self.problem(Effect::Remark, None, Remedy::Wait)
    }
}

impl<'a> Problem<'a> {
    /// The problem's part of the explanation in the status.
    fn sentence(&self) -> Option<String> {
        Some(format!("{}{}", self.fact.as_ref()?, self.advice))
    }

    /// The kind of its alarm, with the object of that alarm, or else its node.
    fn key(&self) -> Option<(AlarmKind, &'a str)> {
        let it = self.alarm.as_ref()?;
        let subject = [it.object, it.node].into_iter().find(|it| !it.is_empty());
        Some((it.kind, subject?))
    }

    /// Lists the problem below the one with an alarm of this `kind` about `subject`. No chain may lead in a circle.
    fn following(self, kind: AlarmKind, subject: Option<&str>) -> Self {
        let follows = subject.map(|it| (kind, it.to_owned()));
        Self { follows, ..self }
    }

    /// Continues the sentence with `advice`, which begins with its punctuation.
    fn adding(self, advice: String) -> Self {
        Self { advice, ..self }
    }

    /// Continues the sentence with `joint` and the remedy.
    fn advised(self, joint: &str) -> Self {
        let advice = format!("{joint}{}", self.remedy);
        self.adding(advice)
    }

    /// Takes the remedy from the end of a fact that another component has written, if `joint` is in that text.
    fn divided(mut self, joint: &str) -> Self {
        let Some((fact, remedy)) = self.fact.as_ref().and_then(|it| it.rsplit_once(joint)) else {
            return self;
        };
        (self.fact, self.remedy) = (Some(fact.to_owned()), Remedy::by_hand(remedy));
        self.advised(joint)
    }

    /// Adds an alarm; [`AlarmText`] describes its parts.
    fn raises(
        self,
        (kind, node, reporter): (AlarmKind, &'a str, Reporter),
        begins: String,
        ends: String,
    ) -> Self {
        let alarm = Some(AlarmText {
            kind,
            node,
            object: "",
            reporter,
            begins,
            ends,
        });
        Self { alarm, ..self }
    }

    /// Adds an alarm that begins with the sentence of the status.
    fn announces(self, alarm: (AlarmKind, &'a str, Reporter), ends: String) -> Self {
        let begins = format!("{}.", self.sentence().unwrap_or_default());
        self.raises(alarm, begins, ends)
    }

    /// Begins the text of the alarm with a capital letter. A text that begins with a name keeps its case.
    fn capitalized(mut self) -> Self {
        if let Some(first) = self.alarm.as_mut().and_then(|it| it.begins.get_mut(..1)) {
            first.make_ascii_uppercase();
        }
        self
    }

    /// Adds the `cause` of the problem to the text of the alarm.
    fn because(mut self, cause: Option<String>) -> Self {
        if let Some((alarm, cause)) = self.alarm.as_mut().zip(cause) {
            alarm.begins = format!("{}; {cause}.", alarm.begins.trim_end_matches('.'));
        }
        self
    }

    /// Sets [`AlarmText::object`].
    fn about(self, object: &'a str) -> Self {
        let alarm = self.alarm.map(|alarm| AlarmText { object, ..alarm });
        Self { alarm, ..self }
    }
}

/// Hexadecimal digits of an id: none of the few hundred possible alarms of a cluster share one.
const ID_DIGITS: usize = 16;
