//! Limits concurrent test clusters. Tests are threads of one process; each cluster has up to four processes.

use parking_lot::{Condvar, Mutex};

/// Permission to run a cluster, released when dropped.
pub(crate) struct ClusterPermit;

/// Two clusters keep two cores busy; with more, elections would be late.
const CLUSTERS_MAX: usize = 2;

static RUNNING: Mutex<usize> = Mutex::new(0);
static RELEASED: Condvar = Condvar::new();

impl ClusterPermit {
    /// Waits for a free slot.
    pub(crate) fn take() -> Self {
        let mut running = RUNNING.lock();
        RELEASED.wait_while(&mut running, |running| *running >= CLUSTERS_MAX);
        *running += 1;
        Self
    }
}

impl Drop for ClusterPermit {
    fn drop(&mut self) {
        *RUNNING.lock() -= 1;
        RELEASED.notify_one();
    }
}
