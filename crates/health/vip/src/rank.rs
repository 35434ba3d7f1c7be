//! The rule for the rank of this machine at one address. It reads no clock and no socket (ADR 49).
//!
//! No machine releases the address: one with a higher rank takes it. A holder cannot see its own firewall, so a standby
//! that gets no answers from the address claims it with a rank above all others. A machine that returns may have old names,
//! so it waits with a low priority until it has caught up.

#[cfg(test)]
mod tests;

use crate::Vip;
use crate::observations::Observation;
use std::time::{Duration, Instant};

pub use diagnosis::rank::{CLAIMED, FULL, SILENT};

/// The lowest rank of a machine whose resolver answers only over IPv4, although the address has a second one.
pub const IPV4_ONLY: u8 = 60;

/// The lowest rank of a machine whose resolver answers.
pub const ANSWERING: u8 = 100;

/// What the port for health checks says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct NodeHealth {
    /// Whether the machine has a node whose state can be asked.
    pub is_expected: bool,
    /// Whether the machine has a node without that port.
    pub is_unseen: bool,
    pub runs: bool,
    pub has_right_names: bool,
    pub is_current: bool,
    /// Whether the node has noted that it is no member any more. No port tells that.
    pub is_removed: bool,
}

/// The results of one round, which takes a second.
#[derive(Clone, Copy, Debug)]
pub struct Round {
    /// Whether the interface has the address at the end of the round.
    pub holds: bool,
    /// Whether ARP is off on the interface, so that no device is reached.
    pub lacks_arp: bool,
    /// Whether keepalived hears a holder. An address that no machine holds needs no claim.
    pub hears_holder: bool,
    /// Whether the machine had an own address at which to ask its resolver. Many lose it with their link.
    pub asks_resolver: bool,
    pub resolver_answers: bool,
    /// Whether the address was this machine's own when it was asked.
    pub held_before: bool,
    /// `None` if the address was not asked.
    pub address_answers: Option<bool>,
    /// The same two results over IPv6; `None` without a second address, or without an own address in its network.
    pub resolver_answers_ipv6: Option<bool>,
    pub ipv6_answers: Option<bool>,
}

/// The state of the rule.
#[derive(Debug, Default)]
pub struct Ranking {
    /// `--prefer`.
    prefers: bool,
    /// Whether the node has chosen this machine by its resolver.
    is_chosen: bool,
    /// `None` with `--no-upstream-check`.
    upstream: Option<Upstream>,
    /// Whether a route keeps the answers from some devices.
    is_misrouted: bool,
    lacks_arp: bool,
    node: NodeHealth,
    /// Whether the names were current once since the node's start.
    was_current: bool,
    /// After a return: until when the machine waits for current names. `None` once it has them.
    waits_until: Option<Instant>,
    holds: bool,
    /// The rounds in a row at whose end the interface had the address.
    held_rounds: u8,
    /// Whether the address has answered this machine as its holder in the last round.
    answers_itself: bool,
    /// The rounds in a row in which it has not, although the own address has.
    own_misses: u8,
    /// The rounds in a row in which the own resolver has answered.
    answers: u8,
    /// Whether the own resolver has ever missed a round.
    has_missed: bool,
    /// Whether it was not asked in the last round that it has missed.
    was_unasked: bool,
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
    /// The answers that the own resolver must yet give before a handover ends.
    hand_over_due: u8,
    /// Until when this machine takes back the address that it has handed over.
    returns_until: Option<Instant>,
    /// The rounds in a row in which it has not got that address, although it was fit again.
    refused_rounds: u8,
    /// When the own resolver was last silent while this machine held the address, unless it has served the address since.
    silent_as_holder: Option<Instant>,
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

impl Upstream {
    /// What the last queries show. The report has it at once, while the rank waits for the other machines.
    fn result(&self) -> Option<bool> {
        match self.against {
            0 => self.works,
            1..UPSTREAM_RESULTS => None,
            UPSTREAM_RESULTS.. => self.works.map(|works| !works),
        }
    }
}

impl Ranking {
    /// The state at the start of the service.
    pub fn new(vip: &Vip, now: Instant) -> Self {
        Self {
            prefers: vip.prefer,
            waits_until: Some(now + CATCH_UP_TIME),
            upstream: (!vip.no_upstream_check).then(Upstream::default),
            ..Self::default()
        }
    }

    /// The rank, and the results that it follows from.
    pub fn observation(&self, now: Instant) -> Observation {
        let upstream = self.upstream.as_ref().filter(|_| self.is_answering());
        Observation {
            rank: match self.claim {
                Some(since) if now < since + CLAIM_TIME => self.claiming_rank(),
                Some(_) => CLAIMED,
                None => self.own_rank(),
            },
            unanswered: self.misses.max(self.unserved) >= MISSES,
            is_starting: !self.has_missed && !self.is_answering(),
            is_unasked: self.was_unasked && !self.is_answering(),
            lacks_arp: self.lacks_arp,
            was_silent_as_holder: self
                .silent_as_holder
                .is_some_and(|at| now < at + SILENCE_REPORT_TIME),
            upstream_answers: upstream.and_then(Upstream::result),
            answers_itself: match self.own_misses {
                0 => self.answers_itself.then_some(true),
                MISSES.. => Some(false),
                _ => None,
            },
            ..Observation::default()
        }
    }

    /// The priority in VRRP. A standby that misses three advertisements takes the address for a moment. With equal
    /// priorities, the higher IP address would then keep it, even on the machine with the bad link. So a holder adds a bonus.
    pub fn priority(&self, now: Instant) -> u8 {
        let rank = self.observation(now).rank;
        if self.is_waiting(now) && (IPV4_ONLY..CLAIMED).contains(&rank) {
            // Of machines that all wait, as after a power cut, the best one takes a free address.
            return WAITING + (rank - IPV4_ONLY) / WAITING_STEP;
        }
        if !(ANSWERING..CLAIMED).contains(&rank) {
            return rank;
        }
        if self.hand_over_due > 0 && rank > HANDING_OVER {
            return HANDING_OVER;
        }
        if self.hand_over_due == 0 && self.is_returning(now) {
            return rank + RETURN_BONUS;
        }
        if self.held_rounds >= SETTLED_ROUNDS {
            return rank + HOLDER_BONUS;
        }
        rank
    }

    /// Whether the machine has returned, and leaves the address to each holder whose resolver answers. The wait has an end,
    /// because a machine without a node or a quorum never catches up, and may be the only one with Internet names.
    fn is_waiting(&self, now: Instant) -> bool {
        self.node.is_expected
            && !self.node.is_current
            && self.held_rounds < SETTLED_ROUNDS
            && self.waits_until.is_some_and(|end| now < end)
    }

    /// Notes that the machine is cut off from the network of the address, and may miss changes.
    pub fn note_no_link(&mut self, now: Instant) {
        self.waits_until = Some(now + CATCH_UP_TIME);
    }

    /// Notes whether the node has chosen this machine as the preferred one. That is no fault, so it ends no claim.
    pub const fn note_preference(&mut self, is_chosen: bool) {
        self.is_chosen = is_chosen;
    }

    /// Notes that a command restarts the resolver. The handover lasts until the resolver has answered twice after the last
    /// call. It changes only the priority, so the status reports no fault.
    pub fn note_hand_over(&mut self, now: Instant) {
        self.hand_over_due = 2;
        self.fell = Some(now);
        if self.holds || self.is_returning(now) {
            self.returns_until = Some(now + RETURN_TIME);
        }
    }

    /// Notes that the own resolver has missed a round, also one that the rank ignores. That explains a standby's claim.
    pub const fn note_silence(&mut self, now: Instant) {
        if self.holds {
            self.silent_as_holder = Some(now);
        }
    }

    /// Ends a claim because the earlier holder reports that its resolver was silent. A new claim stays until the rank of that
    /// machine has had the time to fall.
    pub fn end_needless_claim(&mut self, now: Instant) {
        if self.claim.is_some_and(|since| now >= since + CLAIM_TIME) {
            self.claim = None;
            self.fell = Some(now);
        }
    }

    fn is_returning(&self, now: Instant) -> bool {
        self.returns_until.is_some_and(|end| now < end)
    }

    /// Whether this machine was removed from its cluster, and another one answers at the address.
    pub const fn is_replaced(&self) -> bool {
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
                (self.prefers || self.is_chosen) && (self.was_current || !self.node.is_expected),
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

    /// Notes the state of the node.
    pub fn note_node(&mut self, now: Instant, node: NodeHealth) {
        let has_started = node.runs && !self.node.runs;
        // A node that keeps crashing must not prolong the wait.
        let has_just_waited = self
            .waits_until
            .is_some_and(|end| now < end + CATCH_UP_TIME);
        if node.is_current {
            self.waits_until = None;
        } else if has_started && !has_just_waited {
            self.waits_until = Some(now + CATCH_UP_TIME);
        }
        self.update(now, |it| {
            it.was_current = node.runs && (it.was_current || node.is_current);
            it.node = node;
        });
    }

    /// Notes whether a route keeps the answers from some devices.
    pub fn note_route(&mut self, now: Instant, is_misrouted: bool) {
        self.update(now, |it| it.is_misrouted = is_misrouted);
    }

    /// Notes the results of one round.
    pub fn note_round(&mut self, now: Instant, round: Round) {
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
        if !round.resolver_answers {
            self.note_silence(now);
        } else if round.holds {
            // A claim for the silence may still arrive just after its end.
            self.silent_as_holder.take_if(|at| now >= *at + CLAIM_TIME);
        }
        self.holds = round.holds;
        self.note_own_address(round);
        if round.resolver_answers {
            self.hand_over_due = self.hand_over_due.saturating_sub(1);
        } else {
            self.has_missed = true;
            self.was_unasked = !round.asks_resolver;
        }
        self.note_return(round);
        // A machine that could not serve the second address itself must not claim for it.
        let misses_ipv6 = round.ipv6_answers == Some(false) && ipv6_due == 0;
        let address_answers = round
            .address_answers
            .filter(|_| !round.holds && !round.held_before);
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

    /// If both machines have handed over, both have the bonus. The standby gives up, or the address would move when the
    /// bonus of the holder ends.
    fn note_return(&mut self, round: Round) {
        let is_refused = !round.holds && self.hand_over_due == 0 && self.own_rank() >= FULL;
        self.refused_rounds = if is_refused {
            self.refused_rounds.saturating_add(1)
        } else {
            0
        };
        if self.refused_rounds >= RETURN_ROUNDS {
            self.returns_until = None;
        }
    }

    /// A holder that gets no answers at the address keeps its rank: a standby claims the address, and without one, no rank
    /// helps. A lower rank would end with the move, and `--prefer` would take the address back.
    fn note_own_address(&mut self, round: Round) {
        self.held_rounds = if round.holds {
            self.held_rounds.saturating_add(1)
        } else {
            0
        };
        let answer = round
            .address_answers
            .filter(|_| round.holds && round.held_before);
        self.answers_itself = answer == Some(true);
        let is_miss = answer == Some(false) && round.resolver_answers;
        self.own_misses = if is_miss {
            self.own_misses.saturating_add(1)
        } else {
            0
        };
    }

    /// Whether the upstream server must be asked now.
    pub fn is_upstream_due(&self, now: Instant) -> bool {
        let Some(upstream) = self.upstream.as_ref().filter(|_| self.answers > 0) else {
            return false;
        };
        let pause = match upstream.against {
            0 if upstream.works == Some(false) => UPSTREAM_OUTAGE_INTERVAL,
            0 => UPSTREAM_INTERVAL,
            1..UPSTREAM_RESULTS => Duration::ZERO,
            UPSTREAM_RESULTS.. => UPSTREAM_REPEAT,
        };
        upstream.asked.is_none_or(|at| now >= at + pause)
    }

    /// Notes the result of a query that was sent at `now`. A result that would move the address must last until the other machines have asked their servers, too: a failure
    /// of the holder, and an answer of a standby.
    pub fn note_upstream(&mut self, now: Instant, answers: bool) {
        let wait = UPSTREAM_BEFORE_MOVE * u32::from(self.holds != answers);
        self.update(now, |it| {
            let Some(upstream) = &mut it.upstream else {
                return;
            };
            upstream.asked = Some(now);
            upstream.against = upstream.against.saturating_add(1);
            let since = *upstream.doubted.get_or_insert(now);
            let is_decided = match upstream.works {
                None => answers || upstream.against >= UPSTREAM_RESULTS,
                Some(works) => {
                    works == answers
                        || (upstream.against >= UPSTREAM_RESULTS && now >= since + wait)
                }
            };
            if is_decided {
                (upstream.works, upstream.against, upstream.doubted) = (Some(answers), 0, None);
            }
        });
    }
}

/// Whether a machine with this rank or priority was removed, or has no node that runs or may run.
pub const fn is_without_node(rank: u8) -> bool {
    rank == REMOVED || (ANSWERING <= rank && rank < CLAIMED && (rank - ANSWERING) & (32 + 1) == 0)
}

/// The rank of a removed machine whose resolver answers. Its names are old, so it beats only silent resolvers.
const REMOVED: u8 = 50;

/// The lowest priority of a machine that waits until it has caught up. All of them are below [`IPV4_ONLY`].
const WAITING: u8 = REMOVED + 1;

/// The points of the rank that raise that priority by 1.
const WAITING_STEP: u8 = 20;

/// The longest wait. A router needs some seconds for its node, and then for the restart that disables its outdated entries.
const CATCH_UP_TIME: Duration = Duration::from_mins(1);

/// What a holder adds to its priority: less than any term of the rank that should move the address.
const HOLDER_BONUS: u8 = 2;

/// The rounds after which a holder adds it. The true holder corrects a mistaken takeover within a second.
const SETTLED_ROUNDS: u8 = 3;

/// The highest priority during a handover: just below each machine that has its upstream server and a running node.
const HANDING_OVER: u8 = ANSWERING + 64 + 32 - 1;

/// What the earlier holder adds after a handover: more than the present holder, and less than `--prefer`.
const RETURN_BONUS: u8 = HOLDER_BONUS + 1;
const RETURN_TIME: Duration = Duration::from_secs(30);

/// The rounds in which that bonus moves the address, if it does. keepalived needs less than a second.
const RETURN_ROUNDS: u8 = 5;

/// The highest rank at the beginning of a claim, which beats an earlier claim. 255 would mean "owner" in VRRP.
const CLAIMING: u8 = 250;
const CLAIM_TIME: Duration = Duration::from_secs(3);
const CLAIMED_TIME: Duration = Duration::from_hours(1);
const OLD_NAMES_TIME: Duration = Duration::from_secs(30);

/// How long a machine reports a silence after it has lost the address. Busy nodes need several polls to pass that on.
const SILENCE_REPORT_TIME: Duration = Duration::from_mins(1);

/// The misses before a claim. A holder whose resolver has died loses the address sooner, by its rank.
const MISSES: u8 = 4;

/// How long after its rank has fallen a machine expects to lose the address.
const FALL_TIME: Duration = Duration::from_secs(5);
const PAUSE_AFTER_LOSS: Duration = Duration::from_mins(1);

/// The shortest interval that keeps these queries and those of the resolver check below 10,000 a day.
const UPSTREAM_INTERVAL: Duration = Duration::from_secs(22);
/// The interval while the upstream server fails.
const UPSTREAM_OUTAGE_INTERVAL: Duration = Duration::from_secs(10);
/// Within this time, another machine has begun a query and has three results.
const UPSTREAM_BEFORE_MOVE: Duration = Duration::from_secs(27);
/// The results in a row that count. They are asked one round after the other.
const UPSTREAM_RESULTS: u8 = 3;
/// The pause while further results contradict the state.
const UPSTREAM_REPEAT: Duration = Duration::from_secs(2);
