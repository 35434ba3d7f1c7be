//! The owner of the state's database, to which it writes changed rows or a new generation.
//!
//! The database is closed between jobs, which are rare: sled keeps all that it has read or written in memory, whatever
//! the size of its cache.

use std::collections::BTreeSet;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;

use super::batches::{self, Batches};
use super::keys::StateKey;
use super::rewrite::RewriteCheck;
use super::{Generations, StateError, StateStore, checksums};
use crate::applied::Applied;
use crate::limits::STORED_AFTER_ROWS;
use crate::log::Log;
use crate::{failpoint, freed_memory};

/// Writes the state. Must not be used again after a failure.
#[derive(Debug)]
pub(super) struct Worker {
    generations: Generations,
    log: Log,
    /// The current generation, while it is open.
    store: Option<Box<dyn StateStore>>,
    /// Its first row when it was closed: the position.
    position: Option<(Bytes, Bytes)>,
    rewrite: RewriteCheck,
    /// A job that was ended early, which the next one includes.
    rest: Option<Job>,
}

/// What is to be written.
#[derive(Debug, Default)]
pub(super) struct Job {
    /// A state to write as a new generation, before the keys.
    pub(super) replace: Option<Arc<Applied>>,
    /// The state that has the values of the keys, and the position.
    pub(super) to: Option<Arc<Applied>>,
    /// The changed keys.
    pub(super) keys: BTreeSet<StateKey>,
}

impl Job {
    /// The index of the last entry that the job stores.
    pub(super) fn index(&self) -> Option<u64> {
        self.to.as_ref().or(self.replace.as_ref())?.index()
    }

    /// Adds changed keys. This takes long only if there are many new ones and many earlier ones.
    pub(super) fn add(&mut self, mut keys: BTreeSet<StateKey>) {
        if keys.len() > self.keys.len() {
            mem::swap(&mut keys, &mut self.keys);
        }
        // `append` would rebuild the whole set.
        self.keys.extend(keys);
    }
}

impl Worker {
    /// Continues with `store`, the current generation.
    pub(super) fn new(generations: Generations, store: Box<dyn StateStore>, log: Log) -> Self {
        Self {
            generations,
            log,
            store: Some(store),
            position: None,
            rewrite: RewriteCheck::default(),
            rest: None,
        }
    }

    /// Does a job. Returns false if that was ended early: when `is_unwanted` became true during the
    /// write of a new generation, or if the job is the last one and takes long. What is stored then
    /// remains as it was, and the next job includes this one. Only a stop may end one with `replace`.
    pub(super) fn work(
        &mut self,
        mut job: Job,
        is_last: bool,
        is_unwanted: &dyn Fn() -> bool,
    ) -> Result<bool, StateError> {
        if let Some(state) = job.replace.take() {
            self.rest = None; // the new state has its changes
            match self.new_generation(&state, is_unwanted)? {
                Some(new) => self.switch_to(new)?,
                None => return Ok(false),
            }
        } else if let Some(rest) = self.rest.take() {
            job.to = job.to.or(rest.to);
            job.add(rest.keys);
        }
        let Some(to) = job.to.clone() else {
            return Ok(true);
        };
        let keys = job.keys.len();
        if is_last && keys >= STORED_AFTER_ROWS {
            return Ok(false);
        }
        if !is_last && self.is_rewrite_due(&to, keys)? {
            match self.rewrite(&to, is_unwanted)? {
                Rewrite::Done => return Ok(true),
                Rewrite::Ended => {
                    self.rest = Some(job);
                    return Ok(false);
                }
                Rewrite::Failed => {} // there may be space for the changed rows
            }
        }
        self.write_rows(&to, job.keys)?;
        Ok(true)
    }

    /// Makes all earlier writes durable.
    pub(super) fn flush(&mut self) -> Result<(), StateError> {
        self.store.as_mut().map_or(Ok(()), |store| store.sync())
    }

    /// Closes the database until a job needs it. Call [`Self::flush`] after writes.
    pub(super) fn close(&mut self) -> Result<(), StateError> {
        if let Some(store) = self.store.take() {
            self.position = store.rows().next().transpose()?;
            drop(store);
            freed_memory::return_to_system();
        }
        Ok(())
    }

    /// Writes changed rows to the current generation. This is not ended early: a part of them would
    /// make the generation unusable.
    fn write_rows(&mut self, to: &Applied, keys: BTreeSet<StateKey>) -> Result<(), StateError> {
        self.flush_log()?;
        let pass = failpoint::STATE_WRITE.pass();
        pass.map_err(|cause| self.generations.log_error(cause))?;
        let rows = keys.into_iter();
        let rows = rows.map(|key| checksums::write_for(&to.projection, key));
        batches::write(self.store()?.0, to, rows)?;
        let pass = failpoint::STATE_WRITTEN.pass();
        pass.map_err(|cause| self.generations.log_error(cause))
    }

    /// Whether the whole state is written, and not only `keys` changed ones.
    fn is_rewrite_due(&mut self, to: &Applied, keys: usize) -> Result<bool, StateError> {
        let (store, rewrite) = self.store()?;
        rewrite.is_due(store, &to.projection, keys)
    }

    /// Writes `to` as a new generation. If there is no space for one, the old one remains.
    fn rewrite(
        &mut self,
        to: &Applied,
        is_unwanted: &dyn Fn() -> bool,
    ) -> Result<Rewrite, StateError> {
        self.flush_log()?;
        match self.new_generation(to, is_unwanted) {
            Ok(Some(new)) => self.switch_to(new)?,
            Ok(None) => return Ok(Rewrite::Ended),
            Err(error) => {
                tracing::warn!(error = %hosts::error_chain::Chain(&error), "cannot write the state as a new database; the old one remains");
                self.generations.discard_new()?;
                return Ok(Rewrite::Failed);
            }
        }
        tracing::debug!("the state was written as a new database");
        Ok(Rewrite::Done)
    }

    /// Waits until the log has all entries that were applied: they were appended to it before.
    fn flush_log(&self) -> Result<(), StateError> {
        let flushed = self.log.until_appends_are_durable();
        flushed.map_err(|cause| self.generations.log_error(cause))
    }

    /// Creates a durable generation with `state`, which is not current yet. Returns `None` if it
    /// became unwanted before it was complete.
    fn new_generation(
        &self,
        state: &Applied,
        is_unwanted: &dyn Fn() -> bool,
    ) -> Result<Option<NewGeneration>, StateError> {
        let (number, mut store) = self.generations.begin()?;
        let rows = checksums::all_writes(&state.projection);
        let mut batches = Batches::new(state, rows);
        while batches.write_next(store.as_mut())? {
            if is_unwanted() {
                drop(store); // closed before it is removed
                self.generations.discard_new()?;
                return Ok(None);
            }
        }
        store.sync()?;
        Ok(Some((number, store)))
    }

    /// Makes a new generation current and removes the old one.
    fn switch_to(&mut self, (number, store): NewGeneration) -> Result<(), StateError> {
        drop(self.store.take()); // closed before it is removed
        self.generations.adopt(number)?;
        self.store = Some(store);
        Ok(())
    }

    /// The current generation, which is opened if it is closed, and the check of its size.
    fn store(&mut self) -> Result<(&mut dyn StateStore, &mut RewriteCheck), StateError> {
        let store = match self.store.take() {
            Some(store) => store,
            None => self.generations.reopen(self.position.as_ref())?,
        };
        Ok((self.store.insert(store).as_mut(), &mut self.rewrite))
    }
}

/// A generation that is not current yet: its number and its database.
type NewGeneration = (u64, Box<dyn StateStore>);

/// How the write of a new generation ended.
enum Rewrite {
    Done,
    /// It became unwanted before it was complete.
    Ended,
    Failed,
}
