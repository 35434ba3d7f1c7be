//! The resolver check of a node.

use super::{NodeStatus, some};
use crate::comparison::ComparedName;
use diagnosis::dns::{Evidence, Judgement};
use findings::Doubt;
use proto::cluster as pb;
use serde::Serialize;
use std::collections::BTreeMap;

/// Whether the resolver beside a node answers from its hosts file.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Resolver {
    /// Its IP address and port.
    pub address: String,
    /// The result of all tests, also at the addresses that devices ask.
    pub state: ResolverState,
    /// The state in a few words, as in the column DNS.
    pub summary: String,
    /// The newest revision whose check has ended.
    pub answered_revision: u64,
    /// What it does, if a path fails.
    pub problem: Option<String>,
    /// How long that has lasted.
    pub wrong_seconds: Option<u64>,
    /// The first path that fails: `resolver`, `hosts file`, `second file`, `DHCP server`, `port` or `secondary`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// At most 16 names that the resolver answers otherwise than the cluster.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub differences: Vec<ComparedName>,
    /// Why the settings of the resolver cannot be read completely.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settings_problem: Option<String>,
    /// What `dns connect` would add to a dnsmasq that answers rightly without it.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub optional_steps: Vec<String>,
    /// Whether dnsmasq serves no DHCP, and takes upstream servers from resolv.conf.
    #[serde(skip)]
    pub follows_resolv_conf: bool,
    /// Whether it is an Unbound that gets local data from the node.
    #[serde(skip)]
    pub is_unbound: bool,
    /// For IPv4 addresses of the machine: a name whose addresses in other networks dnsmasq hides there.
    #[serde(skip)]
    pub localised_names: BTreeMap<String, String>,
}

/// The result of the check.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum ResolverState {
    /// The answers agree with the file.
    Right,
    /// The node still waits for right answers.
    Checking,
    /// An answer has been wrong or missing for 5 s or longer.
    Wrong,
    /// No test confirms that devices get answers, or this version does not know the state.
    Unknown,
}

impl ResolverState {
    /// The word in JSON and CSV.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Right => "right",
            Self::Checking => "checking",
            Self::Wrong => "wrong",
            Self::Unknown => "unknown",
        }
    }

    /// The result after a wait; `None` if there was no check.
    pub(super) fn after_wait(result: i32) -> Option<Self> {
        use pb::publish_outcome::Resolver as Outcome;
        match Outcome::try_from(result) {
            Ok(Outcome::Unspecified) => None,
            Ok(Outcome::Right) => Some(Self::Right),
            Ok(Outcome::Wrong) => Some(Self::Wrong),
            Ok(Outcome::Pending) => Some(Self::Checking),
            Err(_) => Some(Self::Unknown),
        }
    }
}

impl NodeStatus {
    /// The cell of the column DNS; `-` without a check.
    pub fn dns(&self) -> String {
        self.resolver
            .as_ref()
            .map_or("-", |check| &check.summary)
            .to_owned()
    }
}

impl Resolver {
    /// Replaces the result of the check of node `id` with the judgement, from which the first line follows, too.
    pub(super) fn judged(self, id: u64, judgement: &Judgement<'_>) -> Self {
        use ResolverState::{Checking, Right, Unknown, Wrong};
        let Some(machine) = judgement
            .machines
            .iter()
            .find(|machine| machine.node.id == id)
        else {
            return self;
        };
        if self.state == Wrong {
            return self;
        }

        let is_checking = self.state == Checking || machine.is_checking_names();
        let (state, summary) = match judgement.resolver_now(machine) {
            Evidence::Failed(Doubt::LoopbackOnly(_)) if !judgement.is_needed(machine) => {
                (Unknown, "loopback only")
            }
            Evidence::Failed(doubt) => (Wrong, failure_summary(&doubt)),
            _ if is_checking => (Checking, "checking"),
            Evidence::Unknown(_) => (Unknown, "unconfirmed"),
            Evidence::Seen => (Right, "right"),
        };
        Self {
            state,
            summary: summary.to_owned(),
            ..self
        }
    }
}

const fn failure_summary(doubt: &Doubt) -> &'static str {
    match doubt {
        Doubt::LoopbackOnly(_) => "loopback only",
        Doubt::WrongNames(..) | Doubt::WrongAnswers(_) => "differs",
        Doubt::OldNames(_) => "outdated",
        Doubt::NoPublicAnswers(_) | Doubt::Loop(_) => "no upstream",
        _ if doubt.is_total() => "no answer",
        _ => "impaired",
    }
}

impl From<pb::ResolverCheck> for Resolver {
    fn from(message: pb::ResolverCheck) -> Self {
        use pb::resolver_check::State;
        let state = match State::try_from(message.state) {
            Ok(State::Right) => ResolverState::Right,
            Ok(State::Checking) => ResolverState::Checking,
            Ok(State::Wrong) => ResolverState::Wrong,
            Ok(State::Unspecified) | Err(_) => ResolverState::Unknown,
        };
        let summary = match state {
            ResolverState::Wrong => format!("wrong for {} s", message.wrong_seconds),
            _ => state.as_str().to_owned(),
        };
        Self {
            summary,
            address: message.address,
            state,
            answered_revision: message.answered_revision,
            problem: some(message.problem),
            wrong_seconds: (state == ResolverState::Wrong).then_some(message.wrong_seconds),
            path: some(message.path),
            differences: message.differences.into_iter().map(Into::into).collect(),
            settings_problem: some(message.settings_problem),
            is_unbound: message.is_unbound,
            optional_steps: message.optional_steps,
            follows_resolv_conf: message.follows_resolv_conf,
            localised_names: message.localised_names.into_iter().collect(),
        }
    }
}
