//! Why DNS at an address is not known to work. `diagnosis::dns` has the conditions.

use crate::{Obstacle, listed};
use std::fmt;

/// Why devices do not get the right answers from a machine or an address, or why that is unknown. The strings without a
/// field name are names of nodes or routers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Doubt {
    /// The node does not answer, or does not report the address.
    NoReport(String),
    /// All machines of the address report that they cannot hold it.
    NoHolder,
    /// No machine reports the address as its own, but one may have it.
    HolderUnknown,
    /// These machines all have the address.
    SeveralHolders(Vec<String>),
    /// No machine of the address or the site is left.
    NoMachine,
    /// The service of the address has just started.
    Starting(String),
    /// The machine does not hold the address, and cannot take it.
    CannotTake(String, Option<Obstacle>),
    /// The resolver gives no answer at all.
    ResolverSilent(String),
    /// The resolver listens at no LAN address.
    LoopbackOnly(String),
    /// The resolver refuses or ignores its node at the LAN address. Its rules may still permit devices.
    LanUnanswered(String),
    /// The holder gets no answer when it asks the address itself.
    AddressSilent(String),
    /// The holder has an obstacle, and may still answer some devices.
    HolderUnfit(String),
    /// The service of the address does not test the machine.
    Untested(String),
    /// The machine lacks the result of a test, or gives up the address.
    Unproven(String, Obstacle),
    /// The keepalived of a standby is not known to hear the holder.
    Unheard(String),
    /// No query is known to have been answered at this machine from outside, or at the address.
    Unasked(String),
    /// The holder does not answer a standby.
    StandbyUnanswered(String),
    /// The address does not answer a standby, and the fault may be on any of its machines.
    AddressUnanswered,
    /// Packets between the machines of the address are lost.
    PacketsLost,
    /// The standby would answer fewer devices than another machine.
    Narrower(String),
    /// The resolver forwards to its own virtual address, or to a member that forwards back.
    Loop(String),
    /// The resolver gets no answers from its upstream server.
    NoPublicAnswers(String),
    /// The last queries for a public name have no clear result.
    PublicAnswersUnknown(String),
    /// The node checks no resolver.
    NoResolver(String),
    /// No check of the resolver has passed since the start of the node.
    Unchecked(String),
    /// The check of the resolver fails.
    WrongAnswers(String),
    /// The resolver answers these names otherwise than the cluster.
    WrongNames(String, Vec<String>),
    /// The hosts file lacks changes.
    OldNames(String),
    /// The router does not answer.
    RouterSilent(String),
    /// The check of the router fails.
    RouterWrong(String),
    /// The router answers these names otherwise than the cluster.
    RouterNames(String, Vec<String>),
    /// No node has checked the router.
    RouterUnchecked(String),
    /// No answer shows to which resolver the router forwards.
    RouterTargetUnknown(String),
}

impl Doubt {
    /// Whether a failure for this reason leaves devices without any answer.
    pub const fn is_total(&self) -> bool {
        matches!(
            self,
            Self::NoHolder
                | Self::NoMachine
                | Self::CannotTake(..)
                | Self::ResolverSilent(_)
                | Self::LoopbackOnly(_)
                | Self::AddressSilent(_)
                | Self::RouterSilent(_)
        )
    }
}

impl fmt::Display for Doubt {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&match self {
            Self::NoReport(node) => format!("there is no report from {node}"),
            Self::NoHolder => "no machine holds the address".to_owned(),
            Self::HolderUnknown => "no machine reports that it holds the address".to_owned(),
            Self::SeveralHolders(nodes) => format!("{} hold the address", listed(nodes)),
            Self::NoMachine => "no machine is left".to_owned(),
            Self::Starting(node) => format!("{node} is starting"),
            Self::CannotTake(node, None) => format!("{node} cannot take the address"),
            Self::CannotTake(node, Some(obstacle)) => {
                format!("{node} cannot take the address ({obstacle})")
            }
            Self::ResolverSilent(node) => format!("the resolver of {node} does not answer"),
            Self::LoopbackOnly(node) => format!("the resolver of {node} listens only on loopback"),
            Self::LanUnanswered(node) => {
                format!("the resolver of {node} does not answer a test query there")
            }
            Self::AddressSilent(node) => {
                format!("{node} holds the address, and its resolver does not answer there")
            }
            Self::HolderUnfit(node) => format!("{node} holds the address, and has a fault"),
            Self::Untested(node) => format!("{node} has the address, and does not test it"),
            Self::Unproven(node, Obstacle::Leaving) => {
                format!("a command on {node} is giving up the address")
            }
            Self::Unproven(node, obstacle) => format!("{node} reports: {obstacle}"),
            Self::Unheard(node) => format!("{node} is not known to hear the holder"),
            Self::Unasked(node) => {
                format!("no test has reached the resolver of {node} as devices do")
            }
            Self::StandbyUnanswered(node) => format!("{node} does not answer a standby"),
            Self::AddressUnanswered => "the address does not answer a standby".to_owned(),
            Self::PacketsLost => "packets between the machines of the address are lost".to_owned(),
            Self::Narrower(node) => {
                format!("{node} would answer fewer devices than another machine")
            }
            Self::Loop(node) => format!("{node} forwards public names in a loop"),
            Self::NoPublicAnswers(node) => format!("{node} gets no answers for public names"),
            Self::PublicAnswersUnknown(node) => {
                format!("{node} is not known to get answers for public names")
            }
            Self::NoResolver(node) => format!("{node} has no connected resolver"),
            Self::Unchecked(node) => format!("the check of {node} has not passed yet"),
            Self::WrongAnswers(node) => format!("{node} gives wrong answers"),
            Self::WrongNames(node, names) => {
                format!("{node} gives wrong answers for {}", first_names(names))
            }
            Self::OldNames(node) => {
                format!("{node} has old answers for the names that were changed last")
            }
            Self::RouterSilent(router) => format!("the router {router} does not answer"),
            Self::RouterWrong(router) => format!("the router {router} has wrong or old names"),
            Self::RouterNames(router, names) => {
                format!(
                    "the router {router} gives wrong answers for {}",
                    first_names(names)
                )
            }
            Self::RouterUnchecked(router) => format!("the router {router} is not checked"),
            Self::RouterTargetUnknown(router) => {
                format!("it is not known to which machine the router {router} forwards")
            }
        })
    }
}

fn first_names(names: &[String]) -> String {
    let mut first = Vec::from_iter(names.iter().take(NAMES_MAX).map(String::as_str));
    if names.len() > NAMES_MAX {
        first.push("other names");
    }
    listed(&first)
}

/// How many wrong names a doubt lists.
const NAMES_MAX: usize = 3;
