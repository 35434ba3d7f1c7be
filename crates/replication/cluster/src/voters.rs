//! Counts the votes of a cluster, for the status and for the leader's guard of removals.
//!
//! Only the voters that answer now count: others may never return. The third vote of two nodes is a voter, too, and a
//! file. It answers if a node holds it, or could take it.

use std::collections::BTreeMap;
use std::fmt;

/// The voters of a membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voters(BTreeMap<u64, Voter>);

/// A node that votes, or the third vote of two nodes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Voter {
    /// Its name, for messages.
    pub name: String,
    /// Whether it answers now, and takes part in Raft.
    pub answers: bool,
    /// False for the third vote.
    pub is_node: bool,
}

impl Voters {
    /// The voter with this id; `None` for a learner.
    pub fn get(&self, id: u64) -> Option<&Voter> {
        self.0.get(&id)
    }

    /// The number of all votes.
    pub fn all(&self) -> usize {
        self.0.len()
    }

    /// The number of nodes that vote.
    pub fn nodes(&self) -> usize {
        self.0.values().filter(|voter| voter.is_node).count()
    }

    /// Whether this voter answers now.
    pub fn answers(&self, id: u64) -> bool {
        self.get(id).is_some_and(|voter| voter.answers)
    }

    /// The number of voters that answer now.
    pub fn answering(&self) -> usize {
        self.0.values().filter(|voter| voter.answers).count()
    }

    /// The number of votes that a change needs.
    pub fn majority(&self) -> usize {
        self.all() / 2 + 1
    }

    /// How many of the answering voters may fail before changes do; `None` if changes fail already.
    pub fn spare(&self) -> Option<usize> {
        self.answering().checked_sub(self.majority())
    }

    /// The voters after the removal of `id`.
    #[must_use]
    pub fn without(&self, id: u64) -> Self {
        let mut after = self.clone();
        if after.0.remove(&id).is_some_and(|voter| voter.is_node) {
            // The third vote belongs to two nodes, and leaves with either.
            after.0.retain(|_, voter| voter.is_node);
        }
        after
    }

    /// How many voters may fail after the removal of `id`. `None` if that removal is impossible: the voters before it
    /// must confirm the leader, and those after it must commit the change.
    pub fn spare_without(&self, id: u64) -> Option<usize> {
        self.spare()?;
        self.without(id).spare()
    }
}

impl FromIterator<(u64, Voter)> for Voters {
    fn from_iter<T: IntoIterator<Item = (u64, Voter)>>(voters: T) -> Self {
        Self(voters.into_iter().collect())
    }
}

/// How many voters changes need, and how many there are: `changes need 2 of 3 voters, and n2 does not answer`.
impl fmt::Display for Voters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.majority(), self.0.len()) {
            (1, 1) => f.write_str("changes need the only node left")?,
            (2, 2) => f.write_str("changes need both nodes")?,
            (majority, all) => write!(f, "changes need {majority} of {all} voters")?,
        }
        let silent = self.0.values().filter(|voter| !voter.answers);
        let silent: Vec<&str> = silent.map(|voter| &*voter.name).collect();
        match &silent[..] {
            [] => Ok(()),
            [one] => write!(f, ", and {one} does not answer"),
            more => write!(f, ", and {} do not answer", more.join(", ")),
        }
    }
}
