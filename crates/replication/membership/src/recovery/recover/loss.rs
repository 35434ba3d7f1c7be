//! Decides from the answers of the other members whether a node may continue alone, and describes what it loses.

use crate::recovery::sole_member::{is_complete, nodes_among};
use hosts::{Revision, Timestamp};
use node_config::config::InitialMember;
use node_config::node_flags::NodeFlags;
use proto::peer::PeerStatus;
use raft_store::sole_member::Logged;
use std::collections::BTreeMap;
use std::fmt;
use third_vote::{State, VoteFile, is_third_vote};

/// What the others have answered.
#[derive(Debug)]
pub(super) struct Survey {
    pub(super) own: u64,
    pub(super) name: String,
    /// The other nodes that answer and have a log.
    pub(super) answers: BTreeMap<u64, PeerStatus>,
    /// Whether one refuses this node as removed or revoked.
    pub(super) is_excluded: bool,
    /// Whether this node lacks the key of the authority that signs.
    pub(super) lacks_key: bool,
    /// The file of the third vote, or why it cannot be read; `None` without a third vote.
    pub(super) vote_file: Option<Result<VoteFile, String>>,
}

/// Why a node must not continue alone.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum Refusal {
    /// It has a majority, with the voters that are named.
    #[error("{name} needs no recovery: it has quorum {with}")]
    Majority {
        name: String,
        /// Such as "with nas".
        with: String,
    },
    /// Another voter that answers has a newer log.
    #[error("{newer} answers and has a newer log than {name}: run this on {newer}")]
    Newer { name: String, newer: String },
    /// It has no vote, and so lacks the key of the authority.
    #[error(
        "{name} has no vote: run this on a voter. If none is left, save what {name} has with `router-hosts backup create \
         --consistency local`, and restore that with `router-hosts init --restore`"
    )]
    Learner { name: String },
    /// It votes, but has not got the key of the authority. Voters that return would delete the last copies.
    #[error(
        "{name} lacks the cluster's CA key, so it could admit no node and renew no certificate: run this on \
         another voter. If none is left, save what {name} has with `router-hosts backup create --consistency local`, and \
         restore that with `router-hosts init --restore`"
    )]
    NoKey { name: String },
    /// The cluster continues without it.
    #[error("{}", excluded(name, &NodeFlags::default()))]
    Excluded { name: String },
}

pub(super) fn excluded(name: &str, flags: &NodeFlags) -> String {
    format!(
        "another node refuses {name}, because the cluster has removed it or was recovered without it: to join \
         again, run `router-hosts join INVITATION{flags}` here (docs/operate/recovery.md, Former nodes)"
    )
}

/// What a node has, and what is lost if it continues alone. It is displayed as three lines.
#[derive(Debug)]
pub struct Loss {
    name: String,
    /// The names of the other nodes.
    pub removed: Vec<String>,
    /// Whether the node has every change that a quorum has acknowledged.
    pub is_complete: bool,
    silent: Vec<String>,
    /// Learners that answer, and have a newer log.
    newer: Vec<String>,
    vote_file: Option<Result<VoteFile, String>>,
    hosts: usize,
    revision: Revision,
    time: Option<Timestamp>,
}

impl Survey {
    /// Decides for the node with this log.
    pub(super) fn judge(self, logged: &Logged) -> Result<Loss, Refusal> {
        let (own, name) = (self.own, self.name.clone());
        let sets = logged.membership.get_joint_config();
        let votes = |id: u64| sets.iter().any(|voters| voters.contains(&id));
        if self.is_excluded {
            return Err(Refusal::Excluded { name });
        }
        if !votes(own) {
            return Err(Refusal::Learner { name });
        }
        let mut others = nodes_among(logged.members.iter());
        others.retain(|node| node.id != own);
        let names = |is_meant: &dyn Fn(u64) -> bool| -> Vec<String> {
            let meant = others.iter().filter(|node| is_meant(node.id));
            meant.map(|node| node.name.clone()).collect()
        };
        let has_majority = sets.iter().all(|voters| {
            voters.iter().filter(|id| self.takes_part(**id)).count() > voters.len() / 2
        });
        if has_majority {
            let with = match names(&|id| votes(id) && self.takes_part(id)) {
                voters if !voters.is_empty() => format!("with {}", listed(&voters)),
                _ if self.vote_file.is_some() => "with the tiebreaker".to_owned(),
                _ => "as the only voter".to_owned(),
            };
            return Err(Refusal::Majority { name, with });
        }
        let last = logged.last.map_or((0, 0), |last| (last.term, last.index));
        let end = |id| self.log_end(id, last.0).filter(|end| *end > last);
        let newer = others.iter().filter(|node| votes(node.id));
        let newer = newer.filter_map(|node| Some((end(node.id)?, node)));
        if let Some((_, InitialMember { name: newer, .. })) = newer.max_by_key(|(end, _)| *end) {
            let newer = newer.clone();
            return Err(Refusal::Newer { name, newer });
        }
        if self.lacks_key {
            return Err(Refusal::NoKey { name });
        }
        Ok(Loss {
            name,
            removed: names(&|_| true),
            is_complete: is_complete(&logged.membership, own),
            silent: names(&|id| !self.takes_part(id)),
            newer: names(&|id| end(id).is_some()),
            vote_file: self.vote_file.clone(),
            hosts: logged.projection.len(),
            revision: logged.projection.revision(),
            time: Some(logged.projection.last_stamp()),
        })
    }

    /// Whether this node can get the vote of a member.
    fn takes_part(&self, id: u64) -> bool {
        match &self.vote_file {
            Some(Ok(file)) if is_third_vote(id) => match file.state {
                State::Free => true,
                State::Held { by, .. } => by == self.own,
            },
            _ => id == self.own || self.answers.contains_key(&id),
        }
    }

    /// Term and index of the last entry of a node that answers. Earlier versions report no term, so only the indexes count.
    fn log_end(&self, id: u64, own_term: u64) -> Option<(u64, u64)> {
        let status = self.answers.get(&id)?;
        let index = status.node.as_ref()?.last_log_index;
        Some((status.last_log_term.unwrap_or(own_term), index))
    }
}

impl Loss {
    /// The loss that the status of the running node `name` suggests. `silent` are among the `removed` nodes.
    pub const fn expected(
        name: String,
        removed: Vec<String>,
        silent: Vec<String>,
        is_complete: bool,
        hosts: usize,
        revision: Revision,
    ) -> Self {
        Self {
            name,
            removed,
            is_complete,
            silent,
            newer: Vec::new(),
            vote_file: None,
            hosts,
            revision,
            time: None,
        }
    }

    /// Whether a user who has agreed to the `expected` loss has also agreed to this one.
    pub fn is_within(&self, expected: &Self) -> bool {
        (self.is_complete || !expected.is_complete)
            && self.newer.is_empty()
            && self.removed.iter().all(|it| expected.removed.contains(it))
    }

    pub(super) const fn has_read_vote_file(&self) -> bool {
        matches!(self.vote_file, Some(Ok(_)))
    }

    /// The sentence about the changes that are lost.
    fn changes(&self) -> String {
        let silent = listed(&self.silent);
        let held = |file: &VoteFile| match file.state {
            State::Held { since, .. } => Some(Timestamp::from_millis(since.saturating_mul(1000))),
            State::Free => None,
        };
        match self.vote_file.as_ref().map(|file| file.as_ref().map(held)) {
            _ if self.is_complete => format!(
                "No acknowledged change is lost, unless an admin has let {silent} continue alone."
            ),
            Some(Ok(Some(since))) => {
                format!("{silent} has continued alone since {since}: its later changes are lost.")
            }
            Some(Err(why)) => {
                format!("{silent} may have continued alone ({why}): its later changes are lost.")
            }
            _ => format!("Later changes that {silent} accepted are lost."),
        }
    }
}

impl fmt::Display for Loss {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, hosts, revision) = (&self.name, self.hosts, self.revision);
        let (silent, removed) = (listed(&self.silent), listed(&self.removed));
        let advice = match self.silent.len() {
            1 => "does not answer. If it is only off or cut off, start it instead",
            _ => "do not answer. If they are only off or cut off, start them instead",
        };
        writeln!(out, "{silent} {advice}.")?;
        write!(out, "{name} has {}", hosts::counted(hosts, "host"))?;
        if revision > Revision::default() {
            write!(out, ", up to revision {revision}")?;
            self.time.map_or(Ok(()), |time| write!(out, " of {time}"))?;
        }
        write!(out, ". {}", self.changes())?;
        for learner in &self.newer {
            write!(
                out,
                " {learner} has a newer log, but no vote: export its hosts first, with `--consistency local`."
            )?;
        }
        let effect = match self.removed.len() {
            1 => "is removed: if it returns, it stops",
            _ => "are removed: if they return, they stop",
        };
        write!(
            out,
            "\n{removed} {effect}. History, snapshots and clients stay."
        )
    }
}

/// "a", "a and b", or "a, b and c".
fn listed(names: &[String]) -> String {
    match names.split_last() {
        Some((last, rest)) if !rest.is_empty() => format!("{} and {last}", rest.join(", ")),
        _ => names.concat(),
    }
}

#[cfg(test)]
mod tests;
