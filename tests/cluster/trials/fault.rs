//! The faults of trials, and the evidence that they took effect.

use std::sync::Arc;
use std::time::Duration;

use test_support::SeededRng;

use crate::cluster::TrialCluster;
use crate::file_reader::FileReader;
use crate::namespaces::Namespaces;
use crate::net::Network;

mod clock;
mod combined;
mod damage;
mod disk;
mod members;
mod network;
mod process;
mod resource;

/// One kind of fault.
pub(crate) struct Fault {
    /// The name in reports.
    pub(crate) name: &'static str,
    pub(crate) target: Target,
    /// The shortest duration of the fault.
    pub(crate) lasts: Duration,
    /// Prepares the cluster before the load begins.
    pub(crate) prepare: fn(&mut Context<'_>),
    /// Starts the fault.
    pub(crate) begin: fn(&mut Context<'_>) -> Ongoing,
}

/// The nodes that a fault affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Target {
    /// Only the leader: another node takes over, and the write gap is the failover time.
    Leader,
    /// Only one follower.
    Follower,
    /// Several nodes, or a random one.
    Any,
    /// The leader or the members change during another fault. These trials have clusters of their own.
    Members,
}

/// The cluster in which a fault happens.
pub(crate) struct Context<'a> {
    pub(crate) namespaces: &'a Namespaces,
    pub(crate) network: &'a Arc<Network>,
    pub(crate) cluster: &'a mut TrialCluster,
    pub(crate) file_reader: &'a FileReader,
    pub(crate) rng: &'a mut SeededRng,
    /// The leader when the fault began.
    pub(crate) leader: usize,
}

/// Ends a fault and returns the evidence.
pub(crate) type Ongoing = Box<dyn FnOnce(&mut Context<'_>) -> Evidence>;

/// Whether a fault took effect.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Evidence {
    /// It did; the text says what was observed.
    Seen(String),
    /// Not observed: the trial is inconclusive.
    Missing(String),
    /// It did, and a node reacted in a wrong way.
    Wrong(String),
}

/// All faults, in the order of the printed table.
pub(crate) fn all() -> Vec<&'static Fault> {
    let kinds = [
        process::FAULTS,
        network::FAULTS,
        disk::FAULTS,
        damage::FAULTS,
        resource::FAULTS,
        combined::FAULTS,
        clock::FAULTS,
        members::FAULTS,
    ];
    kinds.into_iter().flatten().collect()
}

impl Context<'_> {
    /// A random follower.
    pub(crate) fn follower(&mut self) -> usize {
        let others = self.cluster.others(self.leader);
        others[self.rng.below(others.len())]
    }
}

impl Evidence {
    /// The evidence of two simultaneous faults.
    fn and(self, other: Self) -> Self {
        use Evidence::{Missing, Seen, Wrong};
        match (self, other) {
            (Wrong(one), Wrong(two)) => Wrong(format!("{one}; {two}")),
            (Wrong(wrong), _) | (_, Wrong(wrong)) => Wrong(wrong),
            (Missing(missing), _) | (_, Missing(missing)) => Missing(missing),
            (Seen(one), Seen(two)) => Seen(format!("{one}; {two}")),
        }
    }

    /// `Seen` if `happened`, otherwise `Missing`.
    fn of(happened: bool, what: impl Into<String>) -> Self {
        match happened {
            true => Self::Seen(what.into()),
            false => Self::Missing(what.into()),
        }
    }
}

fn nothing(_: &mut Context<'_>) {}

/// Longer than an election: the longest election timeout is 0.6 s.
const SHORT: Duration = Duration::from_millis(1500);
