//! Limits concurrent test clusters by the number of cores: on an overloaded machine, elections would be late.
//!
//! Tests are threads of one process; each cluster has up to four processes.

use std::thread;

use parking_lot::{Condvar, Mutex};

/// Permission to run a cluster, released when dropped. It holds the shares that the cluster uses.
pub(crate) struct ClusterPermit(usize);

/// The shares of one core.
const CORE: usize = 8;

/// The shares of a cluster under load.
const BUSY: usize = 4;

/// The shares of a cluster whose test mostly waits.
const WAITING: usize = 2;

/// The modules whose tests put a cluster under load.
const LOADED: &[&str] = &[
    "assertion",
    "chaos",
    "copies",
    "disk",
    "failpoints",
    "kill",
    "large",
    "membership",
    "overload",
    "pause",
    "power_cut",
    "small_node",
    "two_boxes",
    "write",
];

/// This test compares pauses of writes. The load of another cluster would be a pause, too.
const ALONE: &str = "no_change_of_the_members_interrupts_writes_for_longer_than_an_election";

static USED: Mutex<usize> = Mutex::new(0);
static RELEASED: Condvar = Condvar::new();

impl ClusterPermit {
    /// Waits until enough shares are free for the calling test.
    pub(crate) fn take() -> Self {
        // The harness names the thread after the test.
        let test = thread::current();
        let module = test.name().and_then(|name| name.split_once("::"));
        // Some tests have two clusters.
        let all = CORE * thread::available_parallelism().map_or(2, |cores| cores.get().max(2));
        let shares = match module {
            Some((_, ALONE)) => all,
            Some((module, _)) if !LOADED.contains(&module) => WAITING,
            _ => BUSY,
        };
        let mut used = USED.lock();
        RELEASED.wait_while(&mut used, |used| *used + shares > all);
        *used += shares;
        Self(shares)
    }
}

impl Drop for ClusterPermit {
    fn drop(&mut self) {
        *USED.lock() -= self.0;
        RELEASED.notify_all();
    }
}
