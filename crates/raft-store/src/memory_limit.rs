//! The memory limit of a node.
//!
//! A node must notice that its hosts exceed the limit before it builds a state for which the kernel
//! would kill it. So the limit is checked while a state is loaded, and before a change is applied.
//! The first excess is recorded, and the node stops taking part in Raft.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hosts::memory::{self, OverMemory};
use hosts::{Change, Projection, Reply};
use tokio::sync::watch;

use crate::freed_memory;
use crate::limits::SMALL_NODE_BYTES;

/// The part of the memory that the log's cache may take: 1 MiB of 32 MiB. Entries that are not in
/// it are read from disk.
const LOG_CACHE_SHARE: u64 = 32;

/// The memory that a node may use, and whether its hosts exceed it. Clones share the result. The
/// default has no limit.
#[derive(Debug, Clone, Default)]
pub struct MemoryLimit {
    bytes: Option<u64>,
    exceeded: watch::Sender<Option<OverMemory>>,
    /// The memory of the applied state, which stays while a received snapshot is loaded.
    held: Arc<AtomicU64>,
}

impl MemoryLimit {
    /// A limit in bytes; `None`: unlimited.
    pub fn new(bytes: Option<u64>) -> Self {
        Self {
            bytes,
            ..Self::default()
        }
    }

    /// The limit in bytes.
    pub const fn bytes(&self) -> Option<u64> {
        self.bytes
    }

    /// Whether the node saves memory at the cost of time: it has no state store.
    pub(crate) fn is_small(&self) -> bool {
        self.bytes.is_some_and(|limit| limit <= SMALL_NODE_BYTES)
    }

    /// Makes the allocator of a small node keep little free memory. Call it before threads start.
    pub fn configure_allocator(&self) {
        if self.is_small() {
            freed_memory::share_between_threads();
        }
    }

    /// Notes the applied state.
    pub(crate) fn hold(&self, hosts: &Projection) {
        self.held.store(hosts.own_bytes(), Ordering::Relaxed);
    }

    /// The size of the log's cache: `most`, or less on a small node.
    pub(crate) fn log_cache_bytes(&self, most: usize) -> usize {
        let share = self.bytes.map(|limit| limit / LOG_CACHE_SHARE);
        let share = share.and_then(|share| usize::try_from(share).ok());
        share.map_or(most, |share| share.min(most))
    }

    /// The first excess, if there was one.
    pub fn exceeded(&self) -> Option<OverMemory> {
        *self.exceeded.borrow()
    }

    /// Waits for the first excess.
    pub async fn until_exceeded(&self) -> OverMemory {
        let mut exceeded = self.exceeded.subscribe();
        loop {
            if let Some(over) = self.exceeded() {
                return over;
            }
            // This cannot fail, because `self` has a sender.
            let _changed = exceeded.changed().await;
        }
    }

    /// Checks a state that needs this much memory, and is loaded beside the applied one. A node
    /// without room for both gets the snapshot again while it is suspended, and has no state.
    pub(crate) fn check(&self, needed: u64) -> Result<(), OverMemory> {
        let needed = needed.saturating_add(self.held.load(Ordering::Relaxed));
        self.checked(|limit| memory::check(needed, limit))
    }

    /// Checks `change` before it is applied to `hosts`.
    pub(crate) fn check_change(
        &self,
        hosts: &Projection,
        change: &Change,
    ) -> Result<(), OverMemory> {
        self.checked(|limit| hosts.memory_for(change).check_apply(limit))
    }

    /// Checks a change in parts before its events are decoded: `reply` returns its reply, if that
    /// can be decoded.
    pub(crate) fn check_reply(
        &self,
        hosts: &Projection,
        reply: impl FnOnce() -> Option<Reply>,
    ) -> Result<(), OverMemory> {
        self.checked(|limit| match reply() {
            Some(reply) => hosts.memory_for_reply(&reply).check_apply(limit),
            None => Ok(()),
        })
    }

    /// Checks the parts of a change that wait for their commit.
    pub(crate) fn check_parts(&self, len: usize) -> Result<(), OverMemory> {
        self.checked(|limit| memory::check_parts(len as u64, limit))
    }

    fn checked(&self, check: impl FnOnce(u64) -> Result<(), OverMemory>) -> Result<(), OverMemory> {
        let checked = self.bytes.map_or(Ok(()), check);
        if let Err(over) = checked {
            self.exceeded.send_if_modified(|exceeded| {
                let is_first = exceeded.is_none();
                exceeded.get_or_insert(over);
                is_first
            });
        }
        checked
    }
}
