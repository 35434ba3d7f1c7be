//! The rule for the rank of this machine at one address. It reads no clock and no socket (ADR 49).
//!
//! No machine releases the address: one with a higher rank takes it. A holder cannot see its own firewall, so a standby
//! that gets no answers from the address claims it with a rank above all others.

#[cfg(test)]
mod tests;

use node::vip::Vip;
use node::vip::findings::{CLAIMED, Finding, SILENT};
use std::time::{Duration, Instant};

/// What the port for health checks says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct NodeHealth {
    /// Whether the machine has a node whose state can be asked.
    pub(super) is_expected: bool,
    pub(super) runs: bool,
    pub(super) has_right_names: bool,
    pub(super) is_current: bool,
}

/// The results of one round, which takes a second.
#[derive(Clone, Copy, Debug)]
pub(super) struct Round {
    /// Whether the interface has the address at the end of the round.
    pub(super) holds: bool,
    pub(super) resolver_answers: bool,
    /// `None` if the address was not asked.
    pub(super) address_answers: Option<bool>,
}

/// The state of the rule.
#[derive(Debug, Default)]
pub(super) struct Ranking {
    prefers: bool,
    /// `None` with `--no-upstream-check`.
    upstream: Option<Upstream>,
    node: NodeHealth,
    /// Whether the names were current once since the node's start.
    was_current: bool,
    holds: bool,
    /// The rounds in a row in which the own resolver has answered.
    answers: u8,
    /// The rounds in a row in which the own resolver has answered, and the address has not.
    misses: u8,
    /// The beginning of the claim.
    claim: Option<Instant>,
    no_claim_before: Option<Instant>,
    /// When the rank fell last.
    fell: Option<Instant>,
}

#[derive(Debug, Default)]
struct Upstream {
    /// `None` at first. One answer or three failures decide.
    works: Option<bool>,
    /// The results in a row that contradict `works`.
    against: u8,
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
                Some(since) if now < since + CLAIM_TIME => CLAIMING,
                Some(_) => CLAIMED,
                None => self.own_rank(),
            },
            unanswered: self.misses >= MISSES,
            upstream_answers: settled.and_then(|it| it.works),
        }
    }

    /// The rank without a claim. Each term outweighs all later ones.
    fn own_rank(&self) -> u8 {
        let terms = [
            (
                64,
                self.upstream
                    .as_ref()
                    .is_none_or(|it| it.works == Some(true)),
            ),
            (32, self.node.runs),
            (16, self.node.has_right_names),
            (8, self.node.is_current),
            (
                4,
                self.prefers && (self.was_current || !self.node.is_expected),
            ),
        ];
        let points = terms.iter().map(|(points, has)| points * u8::from(*has));
        if self.is_answering() {
            100 + points.sum::<u8>()
        } else {
            SILENT
        }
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

    pub(super) fn note_round(&mut self, now: Instant, round: Round) {
        let answers = if round.resolver_answers {
            self.answers.saturating_add(1)
        } else {
            0
        };
        self.update(now, |it| it.answers = answers);
        let has_fallen = self.fell.is_some_and(|at| now < at + FALL_TIME);
        if self.holds && !round.holds && !has_fallen {
            // The other machine may have claimed the address. Without a pause, two deaf machines would take turns at once.
            self.no_claim_before = Some(now + PAUSE_AFTER_LOSS);
        }
        self.holds = round.holds;
        let address_answers = round.address_answers.filter(|_| !round.holds);
        let is_miss = address_answers == Some(false) && self.is_answering();
        self.misses = if is_miss {
            self.misses.saturating_add(1)
        } else {
            0
        };
        if address_answers == Some(true) {
            (self.claim, self.no_claim_before) = (None, None);
        }
        let may_claim = self.no_claim_before.is_none_or(|at| now >= at);
        match self.claim {
            Some(since) if !self.holds && now >= since + CLAIM_TIME => self.claim = None,
            Some(since) if now >= since + CLAIMED_TIME => {
                (self.claim, self.fell) = (None, Some(now))
            }
            None if self.misses >= MISSES && may_claim => {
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
        let pause = match upstream {
            Upstream { against: 1.., .. } => UPSTREAM_REPEAT,
            Upstream {
                works: Some(true), ..
            } if !self.holds => UPSTREAM_OF_STANDBY,
            _ => UPSTREAM_INTERVAL,
        };
        upstream.asked.is_none_or(|at| now >= at + pause)
    }

    pub(super) fn note_upstream(&mut self, now: Instant, answers: bool) {
        self.update(now, |it| {
            let Some(upstream) = &mut it.upstream else {
                return;
            };
            upstream.asked = Some(now);
            upstream.against = if upstream.works == Some(answers) {
                0
            } else {
                upstream.against + 1
            };
            if upstream.against == 3 || (answers && upstream.works.is_none()) {
                (upstream.works, upstream.against) = (Some(answers), 0);
            }
        });
    }
}

/// The rank at the beginning of a claim, which beats an earlier claim. 255 would mean "owner" in VRRP.
const CLAIMING: u8 = 250;
const CLAIM_TIME: Duration = Duration::from_secs(3);
const CLAIMED_TIME: Duration = Duration::from_hours(1);

/// The misses before a claim. A holder whose resolver has died loses the address sooner, by its rank.
const MISSES: u8 = 4;

/// How long after its rank has fallen a machine expects to lose the address.
const FALL_TIME: Duration = Duration::from_secs(5);
const PAUSE_AFTER_LOSS: Duration = Duration::from_mins(1);

const UPSTREAM_INTERVAL: Duration = Duration::from_secs(20);
const UPSTREAM_OF_STANDBY: Duration = Duration::from_mins(5);
/// The pause after a result that contradicts the state.
const UPSTREAM_REPEAT: Duration = Duration::from_secs(2);
