//! A follower: reads the change stream, and resumes it at another node after each interruption.

use super::{Shared, connections};
use crate::clock;
use crate::net::{Net, Site};
use crate::pki::Pki;
use crate::trace::note;
use oracle::{ChangeBatch, ChangeStream, NodeClient, is_compacted};
use std::cell::Cell;
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;
use test_support::SeededRng;
use tokio::time::{Instant, sleep, timeout_at};

/// A client that follows the change stream.
pub(crate) struct Follower {
    rng: SeededRng,
    nodes: Vec<NodeClient>,
    shared: Shared,
    /// The revision up to which all changes were received.
    through: Rc<Cell<Option<u64>>>,
}

impl Follower {
    /// Creates a follower with the network site of client `number`. `through` always has the last received revision.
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
        through: Rc<Cell<Option<u64>>>,
    ) -> Result<Self, Box<dyn Error>> {
        Ok(Self {
            rng: SeededRng::new(seed, "follower"),
            nodes: connections(number, nodes, net, pki)?,
            shared,
            through,
        })
    }

    /// Follows until the task is aborted. After 0.1 to 10 s, it changes to another node.
    pub(crate) async fn run(mut self) {
        loop {
            let number = self.shared.pick_node(&mut self.rng, self.nodes.len());
            let until = Instant::now() + Duration::from_millis(self.rng.within(100, 10_000));
            let mut node = self.nodes[usize::try_from(number).expect("few nodes")].clone();
            let after = self.through.get();
            let history = &self.shared.history;
            history.borrow_mut().change_streams.push(ChangeStream {
                after,
                batches: Vec::new(),
                discarded_at: None,
            });
            let on_batch = |batch: ChangeBatch| {
                self.through.set(Some(batch.through));
                let mut history = history.borrow_mut();
                let stream = history
                    .change_streams
                    .last_mut()
                    .expect("the stream has started");
                stream.batches.push(batch);
            };
            let ended = timeout_at(
                until,
                node.follow(after, on_batch, || clock::now() * 1_000_000),
            );
            let ended = ended.await;
            note!("follower of n{} after {after:?}: {ended:?}", number + 1);
            if matches!(&ended, Ok(Err(status)) if is_compacted(status)) {
                self.through.set(None);
                let mut history = history.borrow_mut();
                let stream = history
                    .change_streams
                    .last_mut()
                    .expect("the stream has started");
                stream.discarded_at = Some(clock::now() * 1_000_000);
            }
            sleep(Duration::from_millis(self.rng.within(1, 300))).await;
        }
    }
}
