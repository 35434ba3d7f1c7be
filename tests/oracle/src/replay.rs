//! Replays the committed changes and keeps the projection after each.

use std::collections::BTreeMap;

use hosts::{Answer, Change, Projection, Rejection, Revision};

use crate::log::{CommittedLog, LogError};

/// All states of the log. Projections share unchanged data.
#[derive(Clone, Debug)]
pub struct Replay {
    /// The projection after each accepted change; 0 is the initial one.
    states: BTreeMap<u64, Projection>,
    accepted: Vec<(u64, Change, Answer)>,
    refused: Vec<(u64, Rejection)>,
    /// The term of each accepted change.
    terms: BTreeMap<u64, u64>,
}

impl Replay {
    /// Applies the log to an empty projection.
    ///
    /// # Errors
    /// [`LogError`] if the log has a gap or cannot be decoded.
    pub fn of(log: &CommittedLog) -> Result<Self, LogError> {
        let mut replay = Self {
            states: BTreeMap::from([(0, Projection::new())]),
            accepted: Vec::new(),
            refused: Vec::new(),
            terms: BTreeMap::new(),
        };
        let mut state = Projection::new();
        for (index, change) in log.changes()? {
            match state.apply(Revision::new(index), &change) {
                Ok(applied) => {
                    replay.states.insert(index, state.clone());
                    replay
                        .terms
                        .extend(log.term(index).map(|term| (index, term)));
                    replay.accepted.push((index, change, applied.answer));
                }
                Err(rejection) => replay.refused.push((index, rejection)),
            }
        }
        Ok(replay)
    }

    /// The projection of a node that has applied the entry at `index`.
    pub fn at(&self, index: u64) -> &Projection {
        self.states
            .range(..=index)
            .next_back()
            .expect("there is a state before every change")
            .1
    }

    /// The revision of that projection: the last accepted change up to `index`.
    pub fn revision_at(&self, index: u64) -> u64 {
        self.at(index).revision().get()
    }

    /// The term of the log entry with this revision.
    pub fn term(&self, revision: u64) -> Option<u64> {
        self.terms.get(&revision).copied()
    }

    /// The projection after the last change.
    pub fn last(&self) -> &Projection {
        self.at(u64::MAX)
    }

    /// The accepted changes with their answers, in order.
    pub fn accepted(&self) -> impl Iterator<Item = &(u64, Change, Answer)> {
        self.accepted.iter()
    }

    /// The first accepted change after this index.
    pub(crate) fn after(&self, index: u64) -> Option<&(u64, Change, Answer)> {
        let place = self.accepted.partition_point(|(at, ..)| *at <= index);
        self.accepted.get(place)
    }

    /// The states in a range of revisions, both ends included; empty if `to` is before `from`.
    pub(crate) fn states(&self, from: u64, to: u64) -> impl Iterator<Item = (u64, &Projection)> {
        let states = (from <= to).then(|| self.states.range(from..=to));
        states
            .into_iter()
            .flatten()
            .map(|(&revision, state)| (revision, state))
    }

    /// The number of log entries whose change was refused when it was applied.
    pub fn refused(&self) -> usize {
        self.refused.len()
    }
}
