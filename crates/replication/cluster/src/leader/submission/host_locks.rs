//! Serializes changes of one host.
//!
//! The leader decides on the applied state, without the changes that are in flight. If it decided on several changes of
//! one host at once, only the first would be accepted; the others would go through the log, be rejected at apply and be
//! decided again.

use dashmap::DashMap;
use hosts::HostId;
use std::sync::Arc;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// A lock for each host that is being changed. Waiters get a lock in the order in which they came.
#[derive(Clone, Debug, Default)]
pub(super) struct HostLocks(Arc<DashMap<HostId, Lock>>);

type Lock = Arc<Mutex<()>>;

/// The right to change one host, released when dropped.
#[derive(Debug)]
pub(super) struct HostGuard {
    // Dropped in this order: `Waiter` removes the lock if no other waiter has it.
    _guard: OwnedMutexGuard<()>,
    _waiter: Waiter,
}

/// A holder of a lock, or a waiter for it.
#[derive(Debug)]
struct Waiter {
    locks: HostLocks,
    host: HostId,
}

impl HostLocks {
    /// Waits for the lock of `host`. A cancelled call leaves the queue.
    pub(super) async fn lock(&self, host: HostId) -> HostGuard {
        let waiter = Waiter {
            locks: self.clone(),
            host,
        };
        let lock = Arc::clone(&self.0.entry(host).or_default());
        HostGuard {
            _guard: lock.lock_owned().await,
            _waiter: waiter,
        }
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let Self { locks, host } = self;
        locks
            .0
            .remove_if(host, |_, lock| Arc::strong_count(lock) == 1);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    #[tokio::test]
    async fn changes_of_one_host_wait_for_each_other_and_leave_no_lock_behind() {
        let locks = HostLocks::default();
        let [nas, tv] = [1, 2].map(HostId::from_u128);
        let first = locks.lock(nas).now_or_never().expect("the lock is free");
        let mut second = locks.lock(nas).boxed();
        assert!((&mut second).now_or_never().is_none());
        let mut third = locks.lock(nas).boxed();
        assert!((&mut third).now_or_never().is_none());
        let other = locks.lock(tv).now_or_never();
        drop(other.expect("another host has its own lock"));

        drop(second);
        drop(first);
        let third = third.now_or_never().expect("a cancelled call is skipped");
        assert_eq!(locks.0.len(), 1);
        drop(third);
        assert!(locks.0.is_empty());
    }
}
