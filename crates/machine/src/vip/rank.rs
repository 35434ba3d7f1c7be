//! The rule for the rank of this machine at one address. It reads no clock and no socket (ADR 49).
//!
//! No machine releases the address: one with a higher rank takes it. A holder cannot see its own firewall, so a standby
//! that gets no answers from the address claims it with a rank above all others.

#[cfg(test)]
mod tests;

use node_config::vip::Vip;
use node_config::vip::findings::{ANSWERING, CLAIMED, Finding, IPV4_ONLY, SILENT};
use std::time::{Duration, Instant};

/// What the port for health checks says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeHealth {
    /// Whether the machine has a node whose state can be asked.
    pub(super) is_expected: bool,
    /// Whether the machine has a node without that port.
    pub(super) is_unseen: bool,
    pub(super) runs: bool,
    pub(super) has_right_names: bool,
    pub(super) is_current: bool,
    /// Whether the node has noted that it is no member any more. No port tells that.
    pub(super) is_removed: bool,
}

/// The results of one round, which takes a second.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    /// Whether the interface has the address at the end of the round.
    pub(super) holds: bool,
    /// Whether ARP is off on the interface, so that no device is reached.
    pub(super) lacks_arp: bool,
    /// Whether keepalived hears a holder. An address that no machine holds needs no claim.
    pub(super) hears_holder: bool,
    pub(super) resolver_answers: bool,
    /// `None` if the address was not asked.
    pub(super) address_answers: Option<bool>,
    /// The same two results over IPv6; `None` without a second address, or without an own address in its network.
    pub(super) resolver_answers_ipv6: Option<bool>,
    pub(super) ipv6_answers: Option<bool>,
}

/// The state of the rule.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    prefers: bool,
    /// `None` with `--no-upstream-check`.
    upstream: Option<Upstream>,
    /// Whether a route keeps the answers from some devices.
    is_misrouted: bool,
    lacks_arp: bool,
    node: NodeHealth,
    /// Whether the names were current once since the node's start.
    was_current: bool,
    holds: bool,
    /// The rounds in a row in which the own resolver has answered.
    answers: u8,
    /// Whether the own resolver has ever missed a round.
    has_missed: bool,
    /// The answers that the own resolver must yet give over IPv6, after a miss.
    ipv6_due: u8,
    /// Whether another machine has answered at the address in the last round.
    is_served: bool,
    /// The rounds in a row in which the own resolver has answered, and the address has not.
    misses: u8,
    /// The last of these rounds in which a holder was heard.
    misses_of_holder: u8,
    /// The rounds in a row in which a holder was heard and has not answered, whatever the own resolver did.
    unserved: u8,
    /// The beginning of the claim.
    claim: Option<Instant>,
    no_claim_before: Option<Instant>,
    /// How many claims have run out since another machine has answered at the address.
    ended_claims: u32,
    /// When the rank fell last.
    fell: Option<Instant>,
}

#[derive(Debug, Default)]
struct Upstream {
    /// `None` at first. One answer or three failures decide.
    works: Option<bool>,
    /// The results in a row that contradict `works`.
    against: u8,
    /// The time of the first of them.
    doubted: Option<Instant>,
    asked: Option<Instant>,
}

impl Ranking {
    pub(super) fn new(vip: &Vip) -> Self {
        Self {
            prefers: vip.prefer,
            upstream: (!vip.no_upstream_check).then(Upstream::default),
            ..Self::default()
        }
    }

    pub(super) fn finding(&self, now: Instant) -> Finding {
        let settled = self
            .upstream
            .as_ref()
            .filter(|it| it.against == 0 && self.is_answering());
        Finding {
            rank: match self.claim {
                Some(since) if now < since + CLAIM_TIME => self.claiming_rank(),
                Some(_) => CLAIMED,
                None => self.own_rank(),
            },
            unanswered: self.misses.max(self.unserved) >= MISSES,
            is_starting: !self.has_missed && !self.is_answering(),
            lacks_arp: self.lacks_arp,
            upstream_answers: settled.and_then(|it| it.works),
            ..Finding::default()
        }
    }

    /// Whether this machine was removed from its cluster, and another one answers at the address.
    pub(super) const fn is_replaced(&self) -> bool {
        self.node.is_removed && self.is_served
    }

    /// The rank without a claim. Each term outweighs all later ones.
    fn own_rank(&self) -> u8 {
        let terms = [
            (
                64,
                self.upstream
                    .as_ref()
                    .is_none_or(|it| it.works == Some(true))
                    && !self.is_misrouted
                    && !self.lacks_arp,
            ),
            (32, self.node.runs),
            (16, self.node.has_right_names),
            (8, self.node.is_current),
            (
                4,
                self.prefers && (self.was_current || !self.node.is_expected),
            ),
            (1, self.node.is_unseen),
        ];
        let points = terms.iter().map(|(points, has)| points * u8::from(*has));
        match points.sum::<u8>() {
            _ if !self.is_answering() => SILENT,
            _ if self.node.is_removed => REMOVED,
            points if self.ipv6_due > 0 => IPV4_ONLY + points / 4,
            points => ANSWERING + points,
        }
    }

    /// The rank at the beginning of a claim. Of two machines that claim at once, the better one wins.
    fn claiming_rank(&self) -> u8 {
        let steps = [32, 64, 64 + 32, 64 + 32 + 16 + 8];
        let lacking = steps.map(|points| u8::from(self.own_rank() < ANSWERING + points));
        CLAIMING - lacking.iter().sum::<u8>()
    }

    /// The misses before a claim, and its duration. A machine whose names may be old lets the others claim first. It soon
    /// gives them another chance, but less and less often, because each chance for a deaf machine is a gap.
    fn claim_terms(&self) -> (u8, Duration) {
        if !self.node.is_expected || (self.node.has_right_names && self.node.is_current) {
            return (MISSES, CLAIMED_TIME);
        }
        let time = OLD_NAMES_TIME * 2_u32.saturating_pow(self.ended_claims);
        (MISSES + 1, time.min(CLAIMED_TIME))
    }

    const fn is_answering(&self) -> bool {
        self.answers >= 2
    }

    /// Applies `change`. A rank that falls ends a claim.
    fn update(&mut self, now: Instant, change: impl FnOnce(&mut Self)) {
        let before = self.own_rank();
        change(self);
        if self.own_rank() < before {
            (self.claim, self.fell) = (None, Some(now));
        }
    }

    pub(super) fn note_node(&mut self, now: Instant, node: NodeHealth) {
        self.update(now, |it| {
            it.was_current = node.runs && (it.was_current || node.is_current);
            it.node = node;
        });
    }

    pub(super) fn note_route(&mut self, now: Instant, is_misrouted: bool) {
        self.update(now, |it| it.is_misrouted = is_misrouted);
    }

    pub(super) fn note_round(&mut self, now: Instant, round: Round) {
        let answers = if round.resolver_answers {
            self.answers.saturating_add(1)
        } else {
            0
        };
        let ipv6_due = match round.resolver_answers_ipv6 {
            Some(false) => 2,
            _ => self.ipv6_due.saturating_sub(1),
        };
        self.update(now, |it| {
            (it.answers, it.ipv6_due, it.lacks_arp) = (answers, ipv6_due, round.lacks_arp);
        });
        let has_fallen = self.fell.is_some_and(|at| now < at + FALL_TIME);
        if self.holds && !round.holds && !has_fallen {
            // The other machine may have claimed the address. Without a pause, two deaf machines would take turns at once.
            self.no_claim_before = Some(now + PAUSE_AFTER_LOSS);
        }
        self.holds = round.holds;
        self.has_missed |= !round.resolver_answers;
        // A machine that could not serve the second address itself must not claim for it.
        let misses_ipv6 = round.ipv6_answers == Some(false) && ipv6_due == 0;
        let address_answers = round.address_answers.filter(|_| !round.holds);
        self.is_served = address_answers == Some(true);
        let address_answers = address_answers.map(|answers| answers && !misses_ipv6);
        let is_miss = address_answers == Some(false) && self.is_answering();
        self.misses = if is_miss {
            self.misses.saturating_add(1)
        } else {
            0
        };
        self.misses_of_holder = match is_miss && round.hears_holder {
            true => self.misses_of_holder.saturating_add(1),
            false => 0,
        };
        self.unserved = match address_answers == Some(false) && round.hears_holder {
            true => self.unserved.saturating_add(1),
            false => 0,
        };
        if address_answers == Some(true) {
            (self.claim, self.no_claim_before, self.ended_claims) = (None, None, 0);
        }
        let (misses, claimed_time) = self.claim_terms();
        let may_claim = !self.node.is_removed && self.no_claim_before.is_none_or(|at| now >= at);
        match self.claim {
            Some(since) if !self.holds && now >= since + CLAIM_TIME => self.claim = None,
            Some(since) if now >= since + claimed_time => {
                (self.claim, self.fell) = (None, Some(now));
                self.ended_claims = self.ended_claims.saturating_add(1);
            }
            None if self.misses_of_holder >= misses && may_claim => {
                (self.claim, self.no_claim_before) = (Some(now), Some(now + 2 * CLAIM_TIME));
            }
            _ => {}
        }
    }

    /// Whether the upstream server must be asked now.
    pub(super) fn is_upstream_due(&self, now: Instant) -> bool {
        let Some(upstream) = self.upstream.as_ref().filter(|_| self.answers > 0) else {
            return false;
        };
        let pause = match upstream.against {
            1.. => UPSTREAM_REPEAT,
            _ => UPSTREAM_INTERVAL,
        };
        upstream.asked.is_none_or(|at| now >= at + pause)
    }

    /// A result that would move the address must last until the other machines have asked their servers, too: a failure
    /// of the holder, and an answer of a standby.
    pub(super) fn note_upstream(&mut self, now: Instant, answers: bool) {
        let wait = UPSTREAM_BEFORE_MOVE * u32::from(self.holds != answers);
        self.update(now, |it| {
            let Some(upstream) = &mut it.upstream else {
                return;
            };
            upstream.asked = Some(now);
            upstream.against = upstream.against.saturating_add(1);
            let since = *upstream.doubted.get_or_insert(now);
            let is_decided = match upstream.works {
                None => answers || upstream.against >= 3,
                Some(works) => works == answers || (upstream.against >= 3 && now >= since + wait),
            };
            if is_decided {
                (upstream.works, upstream.against, upstream.doubted) = (Some(answers), 0, None);
            }
        });
    }
}

/// Whether a machine with this rank was removed, or has no node that runs or may run.
pub(super) const fn is_without_node(rank: u8) -> bool {
    rank == REMOVED || (ANSWERING <= rank && rank < CLAIMED && (rank - ANSWERING) & (32 + 1) == 0)
}

/// The rank of a removed machine whose resolver answers. Its names are old, so it beats only silent resolvers.
const REMOVED: u8 = 50;

/// The highest rank at the beginning of a claim, which beats an earlier claim. 255 would mean "owner" in VRRP.
const CLAIMING: u8 = 250;
const CLAIM_TIME: Duration = Duration::from_secs(3);
const CLAIMED_TIME: Duration = Duration::from_hours(1);
const OLD_NAMES_TIME: Duration = Duration::from_secs(30);

/// The misses before a claim. A holder whose resolver has died loses the address sooner, by its rank.
const MISSES: u8 = 4;

/// How long after its rank has fallen a machine expects to lose the address.
const FALL_TIME: Duration = Duration::from_secs(5);
const PAUSE_AFTER_LOSS: Duration = Duration::from_mins(1);

const UPSTREAM_INTERVAL: Duration = Duration::from_secs(10);
/// Within this time, another machine has begun a query and has three results.
const UPSTREAM_BEFORE_MOVE: Duration = Duration::from_secs(20);
/// The pause after a result that contradicts the state.
const UPSTREAM_REPEAT: Duration = Duration::from_secs(2);
