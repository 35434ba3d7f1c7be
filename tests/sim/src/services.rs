//! The services behind failover names, as the nodes reach them. A probe is answered here, without segments.

use crate::clock;
use crate::net::Site;
use crate::trace::note;
use cluster::network::Io;
use std::collections::{BTreeMap, BTreeSet};
use std::future::pending;
use std::io;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A service at every IP address. Clones share their state.
#[derive(Clone, Default)]
pub(crate) struct Services(Arc<Mutex<State>>);

/// How a service fails.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Failure {
    Refuses,
    Silent,
    /// Silent for one node.
    HiddenFrom(Site),
    /// Silent for all nodes but one.
    OnlyFor(Site),
}

#[derive(Default)]
struct State {
    /// The failure of each address, and its end in milliseconds.
    failures: BTreeMap<IpAddr, (Failure, u64)>,
    /// Nodes without a route to any service.
    remote: BTreeSet<Site>,
    /// The addresses that a cut link hides from a node.
    hidden: BTreeSet<(Site, IpAddr)>,
    /// By node and address, for the present process of the node.
    reached: BTreeMap<(Site, IpAddr), Reached>,
}

#[derive(Clone, Copy, Default)]
struct Reached {
    /// Successful probes in a row.
    row: u32,
    /// When they first were enough for an opinion, in milliseconds.
    at: Option<u64>,
}

/// So many probes in a row include one and its repetition, also if a pause voids some.
const ROW_FOR_OPINION: u32 = 6;

impl Services {
    /// Lets the service at `address` fail until this time, in milliseconds.
    pub(crate) fn fail(&self, address: IpAddr, failure: Failure, until: u64) {
        note!("{address}: {failure:?} until {until}");
        self.state().failures.insert(address, (failure, until));
    }

    pub(crate) fn heal(&self) {
        self.state().failures.clear();
    }

    /// Makes `address` silent for `node`, whatever its service does.
    pub(crate) fn hide(&self, node: Site, address: IpAddr) {
        self.state().hidden.insert((node, address));
    }

    /// Ends all of [`Self::hide`].
    pub(crate) fn reveal(&self) {
        self.state().hidden.clear();
    }

    /// Removes the route from `node` to all services.
    pub(crate) fn move_away(&self, node: Site) {
        self.state().remote.insert(node);
    }

    /// Whether `node` has a route to the services.
    pub(crate) fn is_near(&self, node: Site) -> bool {
        !self.state().remote.contains(&node)
    }

    /// Records that a new process of `node` starts.
    pub(crate) fn forget(&self, node: Site) {
        self.state().reached.retain(|(from, _), _| *from != node);
    }

    /// When the process of `node` first found `address` up. From then on it cannot abstain.
    pub(crate) fn reached(&self, node: Site, address: IpAddr) -> Option<u64> {
        self.state().reached.get(&(node, address))?.at
    }

    pub(crate) async fn connect(&self, node: Site, address: IpAddr) -> io::Result<Io> {
        let failure = self.state().probe(node, address);
        match failure {
            None => Ok(Box::new(tokio::io::empty())),
            Some(Failure::Refuses) => Err(io::ErrorKind::ConnectionRefused.into()),
            Some(Failure::Silent | Failure::HiddenFrom(_) | Failure::OnlyFor(_)) => pending().await,
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn probe(&mut self, node: Site, address: IpAddr) -> Option<Failure> {
        let now = clock::now();
        let failure = match self.failures.get(&address) {
            _ if self.remote.contains(&node) || self.hidden.contains(&(node, address)) => {
                Some(Failure::Silent)
            }
            Some((Failure::HiddenFrom(other), _)) if *other != node => None,
            Some((Failure::OnlyFor(other), _)) if *other == node => None,
            Some((failure, until)) if now < *until => Some(*failure),
            _ => None,
        };
        let reached = self.reached.entry((node, address)).or_default();
        reached.row = failure.map_or(reached.row + 1, |_| 0);
        if reached.row == ROW_FOR_OPINION {
            reached.at.get_or_insert(now);
        }
        failure
    }
}
