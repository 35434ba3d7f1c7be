//! The evidence that one machine answers devices, and that it has the names.

use super::{Machine, forwarding_loop, narrowness};
use crate::{rank, wire};
use findings::{Doubt, Obstacle};
use proto::CheckPath;
use proto::cluster::lan_test::Outcome;
use proto::cluster::virtual_address::State;
use proto::cluster::{ComparedName, NodeStatus, VirtualAddress, resolver_check};
use std::net::SocketAddr;

/// What the reports show about a claim such as "this machine answers devices".
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Evidence {
    /// A test has shown it.
    Seen,
    /// No report tells.
    Unknown(Doubt),
    /// A test has shown the opposite, for all answers or for some.
    Failed(Doubt),
}

impl Evidence {
    /// Whether a test has shown the claim.
    pub const fn is_seen(&self) -> bool {
        matches!(self, Self::Seen)
    }

    /// Whether a test has shown that devices get no answers at all.
    pub const fn has_ended(&self) -> bool {
        matches!(self, Self::Failed(doubt) if doubt.is_total())
    }

    /// Why the claim is not seen.
    pub const fn doubt(&self) -> Option<&Doubt> {
        match self {
            Self::Seen => None,
            Self::Unknown(doubt) | Self::Failed(doubt) => Some(doubt),
        }
    }

    /// The evidence that both claims hold: the worse one, or else the first.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        if other.merit() < self.merit() {
            other
        } else {
            self
        }
    }

    /// The evidence that either claim holds: the better one, or else the first.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        if other.merit() > self.merit() {
            other
        } else {
            self
        }
    }

    const fn merit(&self) -> u8 {
        match self {
            Self::Failed(doubt) if doubt.is_total() => 0,
            Self::Failed(_) => 1,
            Self::Unknown(_) => 2,
            Self::Seen => 3,
        }
    }

    fn seen_if(is_seen: bool, otherwise: Doubt) -> Self {
        if is_seen {
            Self::Seen
        } else {
            Self::Unknown(otherwise)
        }
    }
}

/// A machine at a virtual address, beside the other machines of its LAN.
pub(super) struct AtAddress<'a> {
    pub(super) node: &'a NodeStatus,
    pub(super) report: &'a VirtualAddress,
    pub(super) others: Vec<&'a VirtualAddress>,
    pub(super) nodes: &'a [NodeStatus],
}

impl AtAddress<'_> {
    /// Whether the machine answers devices at the address: now if it holds it, or else after a move.
    pub(super) fn answers(&self) -> Evidence {
        let own_state = self.own_state();
        if own_state.has_ended() || matches!(own_state, Evidence::Unknown(Doubt::Starting(_))) {
            return own_state;
        }
        let tested = if self.report.is_here {
            self.as_holder()
        } else {
            self.as_standby()
        };
        let public = self.public_names();
        // Of equal failures, that of a test tells more than an obstacle. Of unknowns, the obstacle is the reason.
        let all = match own_state {
            Evidence::Failed(_) => [tested, public, own_state],
            _ => [own_state, tested, public],
        };
        all.into_iter()
            .fold(Evidence::Seen, Evidence::and)
            .and(self.link())
    }

    fn name(&self) -> String {
        self.node.name.clone()
    }

    /// What the machine has found about itself.
    fn own_state(&self) -> Evidence {
        let (report, name) = (self.report, self.name());
        let is_silent = report.rank == u32::from(rank::SILENT);
        match (report.state(), wire::obstacle(report)) {
            (_, Some(Obstacle::ServiceStarting)) if is_new(report) => {
                Evidence::Unknown(Doubt::Starting(name))
            }
            (State::Unfit | State::Stopped, obstacle) if !report.is_here => {
                Evidence::Failed(Doubt::CannotTake(name, obstacle))
            }
            (State::Unfit, _) if is_silent => Evidence::Failed(Doubt::ResolverSilent(name)),
            (State::Unfit, Some(Obstacle::AddressSilent { .. })) => {
                Evidence::Failed(Doubt::AddressSilent(name))
            }
            (State::Unfit, _) => Evidence::Failed(Doubt::HolderUnfit(name)),
            // A holder whose service hangs may still answer.
            (State::Stopped | State::Unspecified, _) => Evidence::Unknown(Doubt::Untested(name)),
            (State::Holds | State::Standby, Some(obstacle)) => {
                Evidence::Unknown(Doubt::Unproven(name, obstacle))
            }
            (State::Holds | State::Standby, None) => Evidence::Seen,
        }
    }

    /// A query must have been answered at the address itself. A standby that takes part asks there each second.
    fn as_holder(&self) -> Evidence {
        if self.others.iter().any(|other| other.unanswered) {
            return Evidence::Failed(Doubt::StandbyUnanswered(self.name()));
        }
        // A machine that hears nothing keeps the address beside the one that has claimed it, and still answers itself.
        let has_claimed = |other: &&VirtualAddress| {
            other.is_here && other.rank >= rank::CLAIMED.into() && other.rank > self.report.rank
        };
        if self.others.iter().any(has_claimed) {
            return Evidence::Unknown(Doubt::AddressUnanswered);
        }
        let asks_holder = |other: &&VirtualAddress| {
            other.state() == State::Standby
                && other.takes_part
                && wire::obstacle(other) != Some(Obstacle::CannotAsk)
        };
        let is_answered = self.report.answers_itself || self.others.iter().any(asks_holder);
        Evidence::seen_if(is_answered, Doubt::Unasked(self.name()))
    }

    /// Its keepalived must hear the holder, and another machine must get answers from it: no machine sees its own firewall.
    fn as_standby(&self) -> Evidence {
        let (report, others) = (self.report, &self.others);
        if report.unanswered || others.iter().any(|other| other.unanswered) {
            return Evidence::Unknown(Doubt::AddressUnanswered);
        }
        if !report.takes_part {
            return Evidence::Unknown(Doubt::Unheard(self.name()));
        }
        if others
            .iter()
            .any(|other| narrowness(report, other).is_some())
        {
            return Evidence::Unknown(Doubt::Narrower(self.name()));
        }
        // One answer outweighs all misses, because the asker may be at fault.
        let has_result = |ip: &String, result| {
            others
                .iter()
                .any(|other| other.answers.get(ip) == Some(&result))
        };
        let is_reached = report
            .own_addresses
            .first()
            .is_some_and(|ip| has_result(ip, true));
        let is_missed = |ip: &String| !has_result(ip, true) && has_result(ip, false);
        let is_proven = is_reached && !report.own_addresses.iter().any(is_missed);
        Evidence::seen_if(is_proven, Doubt::Unasked(self.name()))
    }

    fn public_names(&self) -> Evidence {
        if let failed @ Evidence::Failed(_) = without_loop(self.node, self.nodes) {
            return failed;
        }
        match self.report.upstream_answers {
            Some(false) => Evidence::Failed(Doubt::NoPublicAnswers(self.name())),
            Some(true) => Evidence::Seen,
            None => Evidence::seen_if(
                self.report.no_upstream_check,
                Doubt::PublicAnswersUnknown(self.name()),
            ),
        }
    }

    /// A machine that misses advertisements cannot tell whether its own link is bad, or that of the holder.
    fn link(&self) -> Evidence {
        let is_missed =
            self.report.is_here && self.others.iter().any(|other| other.loss_percent > 0);
        Evidence::seen_if(
            self.report.loss_percent == 0 && !is_missed,
            Doubt::PacketsLost,
        )
    }
}

/// Whether the state of a report has only just begun. A service needs some seconds for its first findings.
pub(super) fn is_new(report: &VirtualAddress) -> bool {
    report.seconds.max(report.unfit_seconds) < START_SECONDS
}

const START_SECONDS: u64 = 10;

/// Fails if the resolver of `node` forwards in a loop.
pub(super) fn without_loop(node: &NodeStatus, nodes: &[NodeStatus]) -> Evidence {
    match forwarding_loop(node, nodes) {
        Some(_) => Evidence::Failed(Doubt::Loop(node.name.clone())),
        None => Evidence::Seen,
    }
}

/// Whether the resolver of `node` answers at an address of its own machine that devices can ask.
pub(super) fn at_lan_address(node: &NodeStatus) -> Evidence {
    let name = node.name.clone();
    let Some(check) = &node.resolver else {
        return Evidence::Unknown(Doubt::NoReport(name));
    };
    let Some(test) = &check.lan else {
        // In all other cases, the status names the address that the resolver check asks.
        let needs_test = is_on_loopback(&check.address)
            && check.address.ends_with(":53")
            && !is_on_loopback(&node.address);
        return Evidence::seen_if(!needs_test, Doubt::Unasked(name));
    };
    match test.outcome() {
        Outcome::Answered => Evidence::Seen,
        Outcome::Closed => Evidence::Failed(Doubt::LoopbackOnly(name)),
        Outcome::Differs => Evidence::Failed(Doubt::WrongAnswers(name)),
        Outcome::Refused | Outcome::Silent => Evidence::Unknown(Doubt::LanUnanswered(name)),
        Outcome::Unspecified => Evidence::Unknown(Doubt::Unasked(name)),
    }
}

/// Whether `address`, as `HOST:PORT`, can be reached only from its own machine.
pub fn is_on_loopback(address: &str) -> bool {
    match address.parse::<SocketAddr>() {
        Ok(address) => address.ip().is_loopback(),
        Err(_) => address.starts_with("localhost:"),
    }
}

/// Whether the resolver of a machine has the names, by the check of its node.
pub(super) fn names(machine: &Machine<'_>) -> Evidence {
    use resolver_check::State::{Checking, Right, Wrong};
    let name = machine.name().to_owned();
    let Some(check) = &machine.node.resolver else {
        let doubt = if machine.node.reachable {
            Doubt::NoResolver(name)
        } else {
            Doubt::NoReport(name)
        };
        return Evidence::Unknown(doubt);
    };
    match check.state() {
        Right => Evidence::Seen,
        Checking if check.answered_revision > 0 => Evidence::Seen,
        Wrong if check.failing_path() == CheckPath::Resolver => {
            Evidence::Failed(Doubt::ResolverSilent(name))
        }
        Wrong => Evidence::Failed(Doubt::WrongAnswers(name)),
        _ => Evidence::Unknown(Doubt::Unchecked(name)),
    }
}

/// The single names that a resolver has wrongly or late, although its check passes.
pub(super) fn flaw(machine: &Machine<'_>) -> Option<Doubt> {
    let name = machine.name().to_owned();
    let wrong = wrong_names(&machine.node.resolver.as_ref()?.differences);
    if !wrong.is_empty() {
        return Some(Doubt::WrongNames(name, wrong));
    }
    machine.is_outdated.then_some(Doubt::OldNames(name))
}

/// Whether devices get a wrong answer for a name that differs. Any other difference is only a note.
pub const fn is_wrong(name: &ComparedName) -> bool {
    name.is_missing || !(name.has_own_entry || name.is_harmless || name.is_pending)
}

pub(super) fn wrong_names(differences: &[ComparedName]) -> Vec<String> {
    let wrong = differences.iter().filter(|compared| is_wrong(compared));
    wrong.map(|compared| compared.name.clone()).collect()
}
