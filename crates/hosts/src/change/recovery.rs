//! The change with which one node continues a cluster: after the loss of a majority, or from a backup (ADR 41).
//!
//! It is applied while the node is stopped, at a revision far above all that the cluster can have used. The revisions
//! between the last certain one and that of the recovery may have meant other changes to a client, so none of them is
//! accepted as a position in the history.

use crate::sort;

use crate::change::{Change, Event, Outcome, Rejection, Reply};
use crate::digest::CanonicalEncoder;
use crate::history::HistoryUnavailable;
use crate::projection::Projection;
use crate::projection::format_level::FormatLevel;
use crate::trust::{self, TrustEvent, node_identity};
use crate::value::{Actor, Reading, RequestId, Revision, Role, Stamp, Timestamp};

/// Where the state comes from that a node continues with.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum RecoveryKind {
    /// From its own log.
    Recover,
    /// From a backup.
    Restore,
}

/// The newest recovery of a cluster.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub struct LastRecovery {
    pub revision: Revision,
    /// The last earlier revision that is known to mean the same to every client.
    pub certain: Revision,
    /// The serial of the zones at its revision.
    pub serial: u32,
}

/// A recovery to be applied.
#[derive(Clone, Debug)]
pub struct Recovery {
    /// Where the state comes from.
    pub kind: RecoveryKind,
    /// Its revision, from [`Recovery::revision_after`].
    pub revision: Revision,
    /// The last log index that is known to be committed.
    pub certain: Revision,
    /// The only member afterwards.
    pub node: u64,
    /// The time; `None` if the clock is not set.
    pub now: Option<Timestamp>,
    /// The identities to revoke, besides all other nodes that have a pinned key.
    pub revoked: Vec<Actor>,
    /// If false, the trust table is emptied first, except for the rows of machines.
    pub keeps_trust: bool,
    /// Further changes of the trust table, which are applied last.
    pub trust_events: Vec<TrustEvent>,
}

impl Recovery {
    /// The revision of a recovery of a log that ends at `last_index`: the Unix time in milliseconds, so that two restores
    /// of one backup get different ones.
    pub fn revision_after(last_index: u64, now: Option<Timestamp>) -> Revision {
        let time = now.map(Timestamp::as_millis);
        let time = time.filter(|time| *time > last_index);
        Revision::new(time.unwrap_or(last_index.saturating_add(REVISIONS_SKIPPED)))
    }

    /// Returns `state` after the recovery. It has no invitations, and keeps its whole history.
    ///
    /// # Errors
    /// The revision is not above that of `state`, or the trust table does not take the events.
    pub fn apply_to(&self, mut state: Projection) -> Result<Projection, Rejection> {
        if !self.keeps_trust {
            *state.trust_mut() = state.trust().only_machines();
        }
        let change = self.change(&state);
        state.apply(self.revision, &change)?;
        Ok(state)
    }

    fn change(&self, state: &Projection) -> Change {
        let (by, at) = (node_identity(self.node), self.now.unwrap_or_default());
        let at = at.max(state.last_stamp());
        let request = RequestId::parse(&format!("recovery-{}", self.revision));
        let stamp = Stamp {
            at,
            // Nothing tells how long the clock has been running.
            clock: Some(Reading {
                time: self.now.unwrap_or(at),
                settled: false,
            }),
            by: by.clone(),
            from: None,
            request: request.expect("a word and a number are a request id"),
            since: None,
            fingerprint: CanonicalEncoder::new(b"recovery").fingerprint(),
            seed: 0,
        };
        let pinned_keys = state.pinned_keys().map(|pinned_key| &pinned_key.identity);
        let nodes = pinned_keys.filter(|identity| identity.role == Role::Node && **identity != by);
        let revoked = sort::set(nodes.chain(&self.revoked));
        let ended = trust::end_all(state, revoked, &stamp).into_iter();
        let trust = ended.chain(self.trust_events.iter().cloned());
        let mut events = vec![
            Event::FormatRaised {
                format: FormatLevel::CLOCKS,
            },
            // Begins a history if there is none, and removes nothing.
            Event::HistoryKept {
                after: Revision::default(),
            },
            Event::Recovered {
                certain: self.certain,
                serial: self.serial(state),
            },
        ];
        events.extend(trust.map(Event::Trust));
        Change {
            events,
            reply: Reply::Recovered(self.kind),
            expected: Vec::new(),
            stamp,
        }
    }

    /// A serial above those of the lost changes. It grows with the time also where the old one is ahead of the clock, so
    /// that a later restore of the same backup has a higher one.
    fn serial(&self, state: &Projection) -> u32 {
        let now = self.now.map_or(0, |now| now.as_millis() / 1000);
        let elapsed = now.saturating_sub(state.last_stamp().as_millis() / 1000);
        let serial = now.max(u64::from(state.serial()) + elapsed) + SERIALS_SKIPPED;
        let [b0, b1, b2, b3, ..] = serial.to_le_bytes();
        u32::from_le_bytes([b0, b1, b2, b3])
    }
}

/// The jump of the revision without a clock.
const REVISIONS_SKIPPED: u64 = 1_000_000_000;

/// The jump of the zone serial: more than the changes that may be lost.
const SERIALS_SKIPPED: u64 = 1_000_000;

impl Projection {
    /// Checks that a revision which a client names cannot be from the part of a log that a recovery has lost.
    ///
    /// # Errors
    /// [`HistoryUnavailable::Lost`], with the newest such recovery.
    pub fn check_position(&self, requested: Revision) -> Result<(), HistoryUnavailable> {
        let last = self.position().recovery;
        if last.is_none_or(|last| requested >= last.revision) {
            return Ok(());
        }
        // Requests are kept at least as long as the history.
        let answers = self.requests().map(|row| &row.answer);
        let recoveries = answers.filter_map(|answer| match answer.outcome {
            Outcome::Recovered { certain, .. } => Some((certain, answer.revision)),
            _ => None,
        });
        let around = recoveries.filter(|(certain, at)| *certain < requested && requested < *at);
        match around.last() {
            Some((_, oldest)) => Err(HistoryUnavailable::Lost { requested, oldest }),
            None => Ok(()),
        }
    }
}
