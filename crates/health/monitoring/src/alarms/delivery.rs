//! Sends alarms and heartbeats to the destinations of the cluster, and stores the gossip (ADR 47).
//!
//! ```text
//! poll ──► Outlook ──► Due ──► request ──► gossip ──► the other nodes, at their next poll
//! ```
//!
//! Each destination has a task of its own on every node, so one that hangs delays no other. Without a destination, nothing
//! has a timer. [`Due`] decides what is sent; `hook_task` is the task of the alarm hooks.

use super::request::Courier;
use super::{TextFile, Undelivered};
use crate::alarms::destinations::{Due, test_message};
use crate::alarms::gossip::GOSSIP_BYTES_MAX;
use crate::alarms::{Message, Next, Outlook, SharedGossip};
use cluster::Handles;
use cluster::tasks::{PartResult, at};
use futures::StreamExt as _;
use futures::future::join;
use futures::stream::FuturesUnordered;
use hosts::trust::Destination;
use proto::cluster::Delivery;
use proto::concurrent::join_all;
use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{RwLock, RwLockWriteGuard, watch};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// The part of a node that sends to destinations.
#[derive(Debug)]
pub struct Alarms {
    /// The handles of this node.
    pub handles: Handles,
    /// The alarms, as the last poll has found them.
    pub outlook: watch::Receiver<Outlook>,
    /// The gossip of this node.
    pub gossip: SharedGossip,
    /// Why the last attempt has failed, by the name of the destination.
    pub errors: watch::Sender<HashMap<String, String>>,
    /// Makes the requests.
    pub courier: Courier,
    /// Stores the gossip.
    pub file: TextFile,
    /// Each request has a read lock until its gossip entry is raised.
    pub requests: RwLock<()>,
}

impl Alarms {
    /// Reads the gossip entries that this node had when it ended. Call it before the first poll.
    pub fn read_gossip(&self) {
        match self.file.read(GOSSIP_BYTES_MAX) {
            Ok(lines) => self.gossip.merge(&lines),
            Err(cause) => {
                tracing::warn!(path = %self.file.path().display(), %cause, "cannot read the notes: using those of the other nodes")
            }
        }
    }

    /// Runs until `stop`.
    ///
    /// # Errors
    /// None: the status shows failed attempts.
    pub fn run(self: Arc<Self>, stop: CancellationToken) -> impl Future<Output = PartResult> {
        let mut gossip = self.gossip.subscribe();
        async move {
            let store = async {
                // A gossip entry that has risen is written before the stop.
                while tokio::select! { biased; risen = gossip.changed() => risen.is_ok(), () = stop.cancelled() => false }
                {
                    let lines = gossip.borrow_and_update().to_string();
                    self.write_gossip(lines).await;
                }
            };
            join(store, stop.run_until_cancelled(self.serve_all())).await;
            Ok(())
        }
    }

    /// Prepares the stop while the port is open: another node must know of each delivery, or it repeats the message. No
    /// request begins while the result lives; it is `None` if a destination is slow.
    pub async fn leave(&self) -> Option<RwLockWriteGuard<'_, ()>> {
        let silence = timeout(LAST_REQUEST_TIME, self.requests.write()).await;
        if timeout(SHARE_TIME, self.gossip.until_shared())
            .await
            .is_err()
        {
            tracing::warn!("no node has requested the notes: the last alarm may be repeated");
        }
        silence.ok()
    }

    async fn write_gossip(&self, lines: String) {
        if let Err(cause) = self.file.write(lines).await {
            tracing::warn!(%cause, "cannot store the notes: a restart of all nodes may repeat alarms");
        }
    }

    async fn serve_all(&self) {
        let mut outlook = self.outlook.clone();
        let (mut served, mut running) = (Vec::new(), FuturesUnordered::new());
        loop {
            for destination in outlook.borrow_and_update().destinations.clone() {
                if !served.contains(&destination) {
                    served.push(Arc::clone(&destination));
                    running.push(self.serve(destination));
                }
            }
            tokio::select! {
                Some(ended) = running.next() => served.retain(|it| *it != ended),
                // The peer monitor ends only when the node stops.
                changed = outlook.changed() => if changed.is_err() { return },
            }
        }
    }

    /// Sends to `destination` until it is removed or changed, and returns it then.
    async fn serve(&self, destination: Arc<Destination>) -> Arc<Destination> {
        let mut outlook = self.outlook.clone();
        let look_up = async {
            loop {
                self.courier.warm_up(&destination).await;
                sleep(LOOKUP_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            true = async { outlook.wait_for(|now| !now.destinations.contains(&destination)).await.is_ok() } => {}
            () = self.send_due(&destination) => {}
            () = look_up => {}
        }
        if !self.has(&destination) {
            self.forget_error(&destination.name);
        }
        destination
    }

    async fn send_due(&self, destination: &Destination) {
        let (mut outlook, mut gossip) = (self.outlook.clone(), self.gossip.subscribe());
        let (mut due, mut has_fetched) = (Due::new(destination), false);
        // The end of the pause that the destination has asked for.
        let mut not_before = Instant::now();
        loop {
            let seen = outlook.borrow_and_update().clone();
            let next = match due.next(&seen, &gossip.borrow_and_update(), Instant::now()) {
                Next::Send(_) if Instant::now() < not_before => Next::WaitUntil(not_before),
                next => next,
            };
            let is_gossip_fresh = std::mem::take(&mut has_fetched);
            match next {
                // Another node may have sent the message since the last poll.
                Next::Send(_) if !is_gossip_fresh => {
                    self.gossip.fetch().await;
                    has_fetched = true;
                }
                Next::Send(_) if !self.has(destination) => sleep(Duration::from_secs(1)).await,
                Next::Send(post) => {
                    let _request = self.requests.read().await;
                    let sent = self.send(destination, &post.message).await;
                    let is_sent = sent.is_ok();
                    if let Err(refusal) = sent {
                        not_before = Instant::now() + refusal.retry_after;
                    }
                    if is_sent && let Some((key, entry)) = due.receipt(&post) {
                        self.gossip.raise(&key, &entry.at(self.handles.clock.now()));
                    }
                    due.tried(&post, is_sent, &gossip.borrow(), Instant::now());
                }
                Next::WaitUntil(_) | Next::Idle => tokio::select! {
                    () = at(next.wake_at()) => {}
                    Ok(()) = outlook.changed() => {}
                    Ok(()) = gossip.changed() => {}
                },
            }
        }
    }

    /// Whether the newest state has `destination`, maybe with other options.
    fn has(&self, destination: &Destination) -> bool {
        let hosts = &self.handles.applied.borrow().projection;
        hosts.destinations().any(|it| it.key() == destination.key())
    }

    /// Sends a test to each of these destinations.
    pub async fn test(&self, destinations: &[Arc<Destination>]) -> Vec<Delivery> {
        let node = &self.handles.members.own.name;
        let tests = destinations.iter().map(|it| async move {
            let sent = self.send(it, &test_message(node, it.is_heartbeat)).await;
            Delivery {
                destination: it.name.clone(),
                node: node.clone(),
                error: sent.err().map(|it| it.cause).unwrap_or_default(),
            }
        });
        join_all(tests).await
    }

    async fn send(&self, destination: &Destination, message: &Message) -> Result<(), Undelivered> {
        let (name, now) = (&destination.name, self.handles.tls.borrow().now());
        let sender = &self.handles.members.own.name;
        let sent = self.courier.post(destination, message, sender, now).await;
        match &sent {
            Ok(()) => {
                tracing::debug!(destination = name, alarm = message.alarm.kind, "delivered");
                self.forget_error(name);
            }
            Err(Undelivered { cause, .. }) => self.errors.send_modify(|errors| {
                if errors.insert(name.clone(), cause.clone()).as_ref() != Some(cause) {
                    tracing::warn!(destination = name, cause, "cannot send to a destination");
                }
            }),
        }
        sent
    }

    fn forget_error(&self, destination: &str) {
        self.errors.send_modify(|all| drop(all.remove(destination)));
    }
}

/// How long a node that stops waits for the answers of destinations.
const LAST_REQUEST_TIME: Duration = Duration::from_secs(1);

/// How long it then waits for a request for its gossip. After a transfer of leadership, the nodes poll within 2 s.
const SHARE_TIME: Duration = Duration::from_secs(3);

/// How often each host is looked up, so that its last address is known when the resolver fails.
const LOOKUP_INTERVAL: Duration = Duration::from_hours(1);
