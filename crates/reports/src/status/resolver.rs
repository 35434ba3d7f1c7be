//! The resolver check of a node.

use super::{NodeStatus, some};
use crate::comparison::ComparedName;
use proto::cluster as pb;
use serde::Serialize;
use std::collections::BTreeMap;

/// Whether the resolver beside a node answers from its hosts file.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, utoipa::ToSchema)]
pub struct Resolver {
    /// Its IP address and port.
    pub address: String,
    /// The result of the check.
    pub state: ResolverState,
    /// The newest revision whose check has ended.
    pub answered_revision: u64,
    /// What it does, if that is wrong.
    pub problem: Option<String>,
    /// How long that has lasted.
    pub wrong_seconds: Option<u64>,
    /// The first path that fails: `resolver`, `hosts file`, `second file`, `DHCP server`, `port` or `secondary`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// At most 16 names that the resolver answers otherwise than the cluster. They do not change the state.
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
    /// A state that this version does not know.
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
    /// The cell of the column DNS: `right`, `differs`, `outdated`, `checking`, `wrong for 14 s`, or `-` without a check.
    pub fn dns(&self) -> String {
        let Some(check) = &self.resolver else {
            return "-".to_owned();
        };
        let mut causes = check.differences.iter().map(|it| it.cause.as_deref());
        let has_foreign = causes.any(|it| matches!(it, Some("OWN_DATA" | "LOOPBACK_LINE")));
        match check.wrong_seconds {
            None if has_foreign => "differs".to_owned(),
            None if self.is_outdated => "outdated".to_owned(),
            Some(seconds) => format!("{} for {seconds} s", check.state.as_str()),
            None => check.state.as_str().to_owned(),
        }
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
        Self {
            address: message.address,
            state,
            answered_revision: message.answered_revision,
            problem: some(message.problem),
            wrong_seconds: (state == ResolverState::Wrong).then_some(message.wrong_seconds),
            path: some(message.path),
            differences: message.differences.into_iter().map(Into::into).collect(),
            settings_problem: some(message.settings_problem),
            optional_steps: message.optional_steps,
            follows_resolv_conf: message.follows_resolv_conf,
            localised_names: message.localised_names.into_iter().collect(),
        }
    }
}
