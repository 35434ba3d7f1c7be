//! A watcher: receives complete sets of the enabled hosts from one node after the other.

use super::{Shared, connections};
use crate::clock;
use crate::net::{Net, Site};
use crate::pki::Pki;
use crate::trace::note;
use oracle::{HostSet, NodeClient, WatchStream};
use std::cell::RefCell;
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;
use test_support::SeededRng;
use tokio::time::{Instant, sleep, timeout_at};
use tonic::Status;

/// A client that watches the enabled hosts.
pub(crate) struct Watcher {
    rng: SeededRng,
    nodes: Vec<NodeClient>,
    shared: Shared,
    /// The name of the last received set.
    newest: Rc<RefCell<String>>,
}

impl Watcher {
    /// Creates a watcher with the network site of client `number`. `newest` always has the name of the last received
    /// set.
    ///
    /// # Errors
    /// The certificate cannot be issued.
    pub(crate) fn new(
        seed: u64,
        number: u32,
        nodes: Site,
        net: &Net,
        pki: &Pki,
        shared: Shared,
        newest: Rc<RefCell<String>>,
    ) -> Result<Self, Box<dyn Error>> {
        Ok(Self {
            rng: SeededRng::new(seed, &format!("watcher {number}")),
            nodes: connections(number, nodes, net, pki)?,
            shared,
            newest,
        })
    }

    /// Watches until the task is aborted. After 0.1 to 20 s, it changes to another node.
    pub(crate) async fn run(mut self) {
        loop {
            let node = self.shared.pick_node(&mut self.rng, self.nodes.len());
            let until = Instant::now() + Duration::from_millis(self.rng.within(100, 20_000));
            let ended = timeout_at(until, self.watch(node)).await;
            note!("watcher of n{}: {ended:?}", node + 1);
            sleep(Duration::from_millis(self.rng.within(1, 300))).await;
        }
    }

    /// Reads one stream and records its sets.
    async fn watch(&self, node: u64) -> Result<(), Status> {
        let mut client = self.nodes[usize::try_from(node).expect("few nodes")].clone();
        let called = now();
        let history = &self.shared.history;
        let on_start = |applied| {
            history.borrow_mut().watches.push(WatchStream {
                called,
                applied,
                sets: Vec::new(),
            });
        };
        let on_set = |set: HostSet| {
            self.newest.borrow_mut().clone_from(&set.change);
            let mut history = history.borrow_mut();
            let watch = history.watches.last_mut().expect("the stream has started");
            watch.sets.push(set);
        };
        client.watch(on_start, on_set, now).await
    }
}

/// Virtual time in nanoseconds, as in the history.
fn now() -> u64 {
    clock::now() * 1_000_000
}
