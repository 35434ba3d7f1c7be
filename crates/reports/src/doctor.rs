//! What the next failure would cost, and what to do about it. `client::doctor` derives it.
//!
//! The fields of these types are the keys of the JSON output.

mod table;

pub use table::{Details, Overview};

use serde::Serialize;
use utoipa::ToSchema;

/// The cost of each single failure, and the steps that would lower it.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, ToSchema)]
pub struct Doctor {
    /// The nodes whose failure would end changes or DNS, or leave them ended. A wait for a confirmation is no end.
    pub critical: Vec<String>,
    /// Whether changes or DNS have ended without a further failure.
    pub has_ended: bool,
    /// What has ended, or would end with which node, in words. Unless it is null, the exit status is 1.
    pub danger: Option<String>,
    /// What the outcomes assume about the devices, in words; null if they assume nothing unknown.
    pub caveat: Option<String>,
    /// The nodes that wait for their vote, or for the service of their virtual IP. That takes some seconds.
    pub starting: Vec<String>,
    /// Each node, each of several sites, the tiebreaker, and each router.
    pub failures: Vec<Cost>,
    /// The present problems, and then what the setup lacks.
    pub todo: Vec<Advice>,
    /// Whether all nodes that answer have sudo. On a node, a command that may run anywhere needs root, too.
    pub has_sudo: bool,
}

/// What still works without one part. A node that does not answer counts as failed in each.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, ToSchema)]
pub struct Cost {
    /// What fails.
    pub part: Part,
    /// The name of the node, site or router; empty for the tiebreaker.
    pub name: String,
    /// Whether the part has failed already.
    pub is_down: bool,
    /// Whether hosts can be changed.
    pub changes: Outcome,
    /// Whether changes end only until an admin runs `cluster continue`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub changes_after_confirmation: bool,
    /// Whether devices get answers. Each cost has the same addresses and sites, in one order.
    pub dns: Vec<DnsOutcome>,
    /// Whether devices get addresses; null unless a node serves DHCP.
    pub dhcp: Option<Outcome>,
    /// Whether failover names move; null if none has a check.
    pub failover: Option<Outcome>,
    /// Whether the daily backup runs; null without a schedule.
    pub backups: Option<Outcome>,
}

impl Cost {
    /// Whether devices lose the Internet names at some address that keeps the names of the cluster.
    pub fn ends_internet_names(&self) -> bool {
        self.dns.iter().any(|it| it.outcome == Outcome::Partly)
    }
}

/// A part that can fail.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Part {
    /// The machine of a node.
    Node,
    /// All machines of a site.
    Site,
    /// The folder of the third vote.
    VoteFile,
    /// A router.
    Router,
}

/// The state of a function after a failure.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// It works.
    Continues,
    /// Of failover names, only the autonomous and the elected ones move. DNS has the names of the cluster, but no upstream server for
    /// Internet names.
    Partly,
    /// It does not work.
    Ends,
    /// The status does not tell.
    Unknown,
}

/// The state of one way on which devices get answers.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, ToSchema)]
pub struct DnsOutcome {
    /// The virtual IP, or that of a router; null for resolvers that devices ask at their own addresses.
    pub address: Option<String>,
    /// The site, if the answer is only for one.
    pub site: Option<String>,
    /// Whether a resolver still answers.
    pub outcome: Outcome,
    /// Why that is unknown, if a report or a test is missing.
    #[serde(skip)]
    pub doubt: Option<String>,
}

/// One thing to do.
#[derive(Serialize, Clone, PartialEq, Eq, Debug, ToSchema)]
pub struct Advice {
    /// How urgent it is.
    pub level: Level,
    /// The problem. Without a command, the text has the next step, if there is one.
    pub text: String,
    /// The command that ends the problem. Words in capitals are for the user to fill in.
    pub command: Option<String>,
    /// The nodes on each of which the command must run; empty: the text names the place, or any place will do.
    pub on: Vec<String>,
    /// Whether it continues the task of the advice before it.
    pub is_next_step: bool,
}

impl Advice {
    /// The first step of a task, for no particular node.
    pub fn new(level: Level, text: impl Into<String>, command: Option<String>) -> Self {
        Self {
            level,
            text: text.into(),
            command,
            on: Vec::new(),
            is_next_step: false,
        }
    }

    /// The same as a further step. It must directly follow an advice of the same level.
    #[must_use]
    pub const fn into_next_step(mut self) -> Self {
        self.is_next_step = true;
        self
    }
}

/// How urgent an advice is.
#[derive(Serialize, Copy, Clone, PartialEq, Eq, Debug, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Level {
    /// A problem of the status that degrades the cluster.
    Problem,
    /// Another problem of the status.
    Warning,
    /// Nothing is broken, but a failure would cost more than necessary.
    Risk,
    /// No fault.
    Suggestion,
}
