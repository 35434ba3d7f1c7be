//! Detects that what this node has applied contradicts the leader's log (ADR 30).
//!
//! That happens after two nodes have continued alone, or one has run on an older copy of its data. openraft assumes that it
//! does not, so it must not get such messages. They are refused here, and the node then takes the leader's state.

use crate::Handles;
use crate::raft::led_term;
use hosts::{Projection, Revision};
use raft_store::log::Log;
use raft_store::log_id_of;
use raft_store::raft::{AppendEntriesRequest, RaftLogId, RaftVote};
use raft_store::record::SnapshotOffer;
use raft_store::snapshot::SnapshotFile;
use std::sync::Arc;
use tokio::sync::watch;

/// Compares the messages of leaders with this node's data.
#[derive(Debug)]
pub struct Divergence {
    handles: Handles,
    log: Log,
    found: watch::Sender<Option<Diverged>>,
}

/// This node's data contradicts that of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this node has applied other changes than node {leader}, the leader of term {term}")]
pub struct Diverged {
    /// The id of the leader.
    pub leader: u64,
    pub term: u64,
}

impl Divergence {
    /// Compares with this log and state.
    pub fn new(handles: Handles, log: Log) -> Self {
        Self {
            handles,
            log,
            found: watch::Sender::new(None),
        }
    }

    /// Checks the entries of an append, and the one before them.
    ///
    /// # Errors
    /// openraft must not get the request.
    pub fn check_append(&self, request: &AppendEntriesRequest) -> Result<(), Diverged> {
        let entries = request.entries.iter().map(|entry| entry.log_id);
        self.check(
            &request.vote,
            request.prev_log_id.into_iter().chain(entries),
        )
    }

    /// Checks a received snapshot: its last entry, and that its history has the last change of this node.
    ///
    /// # Errors
    /// openraft must not install it.
    pub fn check_snapshot(
        &self,
        offer: &SnapshotOffer,
        file: &SnapshotFile,
    ) -> Result<(), Diverged> {
        let vote = &offer.vote;
        self.check(vote, offer.meta.last_log_id)?;
        // One that is not newer than this node's snapshot is not loaded, but openraft would still store its vote.
        let Some(theirs) = file.loaded() else {
            return Ok(());
        };
        let own = Arc::clone(&self.handles.applied.borrow());
        let is_present = (self.log.state().vote).is_none_or(|own| own.term <= vote.leader_id.term);
        let is_later = theirs.index() >= own.index();
        match is_present && is_later && lacks_last_change(&theirs.projection, &own.projection) {
            true => Err(self.note(Diverged::from_leader(vote))),
            false => Ok(()),
        }
    }

    /// Checks a message of a leader that has a mark. If this node has one, too, both have taken the third vote (ADR 88).
    /// That shows even when no log and no history reaches back to their separation.
    ///
    /// # Errors
    /// openraft must not get the message.
    pub fn check_marked_leader(&self, vote: &RaftVote) -> Result<(), Diverged> {
        let Some(mark) = self.handles.peers.stand_in().mark() else {
            return Ok(());
        };
        let diverged = Diverged::from_leader(vote);
        let is_deposed = self
            .log
            .state()
            .vote
            .is_some_and(|own| own.term > diverged.term);
        // A stream of an earlier term still names the mark that its leader had before this node took the file.
        if is_deposed || diverged.term <= mark.term {
            return Ok(());
        }
        Err(self.note(diverged))
    }

    /// Records a contradiction, and returns it.
    pub fn note(&self, diverged: Diverged) -> Diverged {
        self.found.send_replace(Some(diverged));
        diverged
    }

    /// Returns the next contradiction after this call. One that lasts is found again and again.
    pub async fn next(&self) -> Diverged {
        let mut found = self.found.subscribe();
        loop {
            // This value owns the sender, so the wait cannot fail.
            if found.changed().await.is_ok()
                && let Some(diverged) = *found.borrow()
            {
                return diverged;
            }
        }
    }

    /// Checks `ids`, entries in the log of the leader with this `vote`.
    fn check(
        &self,
        vote: &RaftVote,
        ids: impl IntoIterator<Item = RaftLogId>,
    ) -> Result<(), Diverged> {
        let diverged = Diverged::from_leader(vote);
        let Diverged { leader, term } = diverged;
        let own = self.log.state().vote;
        if own.is_some_and(|own| own.committed && own.term == term && own.node != Some(leader)) {
            // Two leaders of one term. One that still has the third vote, or a majority, keeps its changes.
            let stays = self.handles.third_vote.doubt() || led_term(&self.handles.raft).is_some();
            return Err(match stays {
                true => diverged,
                false => self.note(diverged),
            });
        }
        let applied = self.handles.applied.borrow().applied.map(log_id_of);
        let ids = ids.into_iter().map(log_id_of);
        match self.log.first_contradiction(term, applied, ids) {
            Some(_) => Err(self.note(diverged)),
            None => Ok(()),
        }
    }
}

impl Diverged {
    const fn from_leader(vote: &RaftVote) -> Self {
        Self {
            leader: vote.leader_id.voted_for,
            term: vote.leader_id.term,
        }
    }
}

/// Whether the history of `later` reaches back to the last change of `own`, and lacks it.
fn lacks_last_change(later: &Projection, own: &Projection) -> bool {
    let Some(last) = own.history().next_back() else {
        return false;
    };
    let before = Revision::new(last.revision.get().saturating_sub(1));
    later.changes_after(before).is_ok_and(|mut changes| {
        let first = changes.next();
        first.is_none_or(|first| (first.revision, first.at) != (last.revision, last.at))
    })
}
