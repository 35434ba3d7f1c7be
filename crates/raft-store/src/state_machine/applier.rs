//! Applies batches of entries: stores and publishes the result, then answers the proposers.
//!
//! A large change takes seconds, so its batch runs on a thread of its own.

use std::collections::BTreeSet;
use std::io;
use std::mem;
use std::sync::Arc;

use hosts::{Change, Revision, RowKey};
use openraft::storage::ApplyResponder;
use tokio::sync::watch;

use super::batch::{Batch, CommittedEntry, Content};
use crate::applied::Applied;
use crate::change_parts::Parts;
use crate::failpoint;
use crate::log_store::{UnreadableEntry, log_id_of};
use crate::memory_limit::MemoryLimit;
use crate::raft::{RaftLogId, Response, StoredMembership, TypeConfig};
use crate::record::{DecodeError, InvalidParts, Proposal, join_parts, reply_of_parts};
use crate::state::StateWriter;

/// The applied state, and what is needed to continue from it.
#[derive(Debug)]
pub(super) struct Applier {
    publish: watch::Sender<Arc<Applied>>,
    writer: Arc<StateWriter>,
    memory: MemoryLimit,
    parts: Parts,
    /// The state before the first pending part. While parts are pending, nothing newer may be
    /// stored or written to a snapshot.
    before_parts: Option<Arc<Applied>>,
    /// Rows that changed since the last call of the state writer.
    dirty: BTreeSet<RowKey>,
}

/// The state after the entries of a batch so far, and their answers.
struct Step {
    state: Applied,
    answers: Vec<(ApplyResponder<TypeConfig>, Response)>,
}

impl Applier {
    pub(super) fn new(state: Applied, writer: Arc<StateWriter>, memory: MemoryLimit) -> Self {
        memory.hold(&state.projection);
        Self {
            publish: watch::Sender::new(Arc::new(state)),
            writer,
            memory,
            parts: Parts::default(),
            before_parts: None,
            dirty: BTreeSet::new(),
        }
    }

    /// The newest applied state.
    pub(super) fn applied(&self) -> watch::Receiver<Arc<Applied>> {
        self.publish.subscribe()
    }

    /// The newest state that a snapshot may contain.
    pub(super) fn complete_state(&self) -> Arc<Applied> {
        let complete = self.before_parts.clone();
        complete.unwrap_or_else(|| Arc::clone(&self.publish.borrow()))
    }

    /// Applies the entries of `batch`. Those before an undecodable one remain applied.
    pub(super) fn apply(&mut self, batch: Batch) -> io::Result<()> {
        let before = Arc::clone(&self.publish.borrow());
        let is_long = batch.is_long();
        let mut step = Step {
            state: Applied::clone(&before),
            answers: Vec::new(),
        };
        let mut entries = batch.entries.into_iter();
        let applied = entries.try_for_each(|entry| self.apply_entry(&mut step, entry));
        if step.state.applied != before.applied || !step.answers.is_empty() {
            if is_long {
                step.state.separate_from(&before);
            }
            self.finish(step)?;
        }
        applied
    }

    /// Applies one entry to `step`.
    fn apply_entry(&mut self, step: &mut Step, entry: CommittedEntry) -> io::Result<()> {
        let CommittedEntry {
            log_id,
            content,
            responder,
        } = entry;
        let response = match step.state.applied >= Some(log_id) {
            true => Response::None, // applied before the last restart
            false => self.apply_content(step, log_id, content)?,
        };
        let answer = responder.map(|responder| (responder, response));
        step.answers.extend(answer);
        Ok(())
    }

    fn apply_content(
        &mut self,
        step: &mut Step,
        log_id: RaftLogId,
        content: Content,
    ) -> io::Result<Response> {
        failpoint::APPLY.pass()?;
        self.parts.discard_void(log_id);
        let response = match content {
            Content::Blank => Response::None,
            Content::Membership(membership) => {
                step.state.membership = StoredMembership::new(Some(log_id), membership);
                Response::None
            }
            Content::Proposal(Ok(proposal)) => self.apply_proposal(step, log_id, *proposal)?,
            Content::Proposal(Err(cause)) => return Err(unreadable(log_id, cause)),
        };
        step.state.applied = Some(log_id);
        if self.parts.is_empty() {
            self.before_parts = None;
        }
        Ok(response)
    }

    fn apply_proposal(
        &mut self,
        step: &mut Step,
        at: RaftLogId,
        proposal: Proposal,
    ) -> io::Result<Response> {
        if proposal.term() != at.leader_id.term {
            return Ok(Response::WrongTerm);
        }
        match proposal {
            Proposal::Change { term: _, change } => self.apply_change(step, at, &change),
            Proposal::Part {
                term: _,
                format: _,
                id,
                number: 0,
                bytes,
            } => {
                self.store_before_parts(step)?;
                self.parts.begin(at, id, bytes);
                Ok(Response::None)
            }
            Proposal::Part {
                term: _,
                format: _,
                id,
                number,
                bytes,
            } => {
                self.parts.add(id, number, bytes);
                let checked = self.memory.check_parts(self.parts.bytes_len());
                checked.map_err(io::Error::other)?;
                Ok(Response::None)
            }
            Proposal::Commit {
                term: _,
                format: _,
                id,
                parts,
                digest,
            } => {
                let Some(parts) = self.parts.commit(id, parts) else {
                    return Ok(Response::WrongTerm);
                };
                let reply = || reply_of_parts(&parts);
                let checked = self.memory.check_reply(&step.state.projection, reply);
                checked.map_err(io::Error::other)?;
                match join_parts(&parts, &digest) {
                    Ok(change) => self.apply_change(step, at, &change),
                    // All logs have the same bytes, so the change is void on all nodes.
                    Err(InvalidParts::Digest { .. }) => Ok(Response::WrongTerm),
                    Err(InvalidParts::Decode(cause)) => Err(unreadable(at, cause)),
                }
            }
        }
    }

    fn apply_change(
        &mut self,
        step: &mut Step,
        at: RaftLogId,
        change: &Change,
    ) -> io::Result<Response> {
        let checked = self.memory.check_change(&step.state.projection, change);
        checked.map_err(io::Error::other)?;
        let revision = Revision::new(at.index);
        let projection = Arc::make_mut(&mut step.state.projection);
        Ok(match projection.apply(revision, change) {
            Ok(hosts::AppliedChange { answer, mut rows }) => {
                if rows.len() > self.dirty.len() {
                    mem::swap(&mut rows, &mut self.dirty); // a large change has many
                }
                self.dirty.extend(rows);
                Response::Answered(answer)
            }
            Err(rejection) => Response::Refused(rejection),
        })
    }

    /// Stores the state before the first part of a change. Nothing newer is stored or written to a
    /// snapshot until the commit.
    fn store_before_parts(&mut self, step: &Step) -> io::Result<()> {
        let before = Arc::new(step.state.clone());
        let rows = mem::take(&mut self.dirty);
        self.writer.store_before_parts(Arc::clone(&before), rows)?;
        self.before_parts = Some(before);
        Ok(())
    }

    fn store(&mut self, state: &Arc<Applied>) -> io::Result<()> {
        let rows = mem::take(&mut self.dirty);
        self.writer.store(Arc::clone(state), rows)?;
        Ok(())
    }

    /// Stores and publishes the new state, then answers the proposers.
    fn finish(&mut self, Step { state, answers }: Step) -> io::Result<()> {
        let state = Arc::new(state);
        failpoint::APPLY_STORE.pass()?;
        if self.before_parts.is_none() {
            self.store(&state)?;
        }
        failpoint::APPLY_PUBLISH.pass()?;
        self.publish(state);
        for (responder, response) in answers {
            responder.send(response);
        }
        Ok(())
    }

    /// Discards what belongs to the current state, before a snapshot replaces it. Returns the state
    /// to publish when it is stored.
    pub(super) fn replace_with(&mut self, state: &Applied) -> Arc<Applied> {
        self.parts.clear();
        self.before_parts = None;
        self.dirty.clear();
        let mut state = state.clone();
        state.separate_from(&self.publish.borrow());
        Arc::new(state)
    }

    pub(super) fn publish(&self, state: Arc<Applied>) {
        self.memory.hold(&state.projection);
        self.publish.send_replace(state);
    }
}

fn unreadable(at: RaftLogId, cause: DecodeError) -> io::Error {
    let id = log_id_of(at);
    io::Error::new(io::ErrorKind::InvalidData, UnreadableEntry { id, cause })
}
