//! Stops the nodes that a recovery or a restore has left behind: together they may be a majority, and accept changes.
//!
//! The node that has the file `FORMER` calls their addresses for 90 days, with `JoinService.Supersede`. A node that
//! answers and does not stop is a problem in the status. [`supersede`] is the side of the former node.

use crate::data_dir::Former;
use crate::join::{Enrolment, open_certificates};
use cluster::accept::KnownMember;
use cluster::connect::AnyNode;
use cluster::network::Network;
use cluster::tasks::PartResult;
use futures::future::join_all;
use hosts::error_chain::chain;
use hosts::trust::node_identity;
use identity::clock::Clock;
use identity::tls::{Tls, leads_to};
use monitoring::cluster_status::StatusCollector;
use proto::join::SupersedeRequest;
use proto::join::join_service_client::JoinServiceClient;
use raft_store::Applied;
use std::collections::BTreeMap;
use std::error::Error;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

/// The task that calls the former nodes.
pub(crate) struct FormerNodes {
    pub(crate) former: Former,
    pub(crate) network: Arc<dyn Network>,
    /// Provides members, certificates and time, and gets the nodes that do not stop.
    pub(crate) status: Arc<StatusCollector>,
}

/// How long former nodes are called.
const CALLING_TIME: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// The lowest id of a restored node: the jump of the revision without a clock.
const RESTORED_ID_MIN: u64 = 1_000_000_000;

/// Pause between two calls of an address.
const INTERVAL: Duration = Duration::from_secs(10);

/// Timeout of a call on an open connection.
const ANSWER_TIME: Duration = Duration::from_secs(3);

/// Pause before a call that has stopped no node is repeated: the node may have been stopping already.
const SECOND_CALL_AFTER: Duration = Duration::from_secs(1);

impl FormerNodes {
    /// Calls the former nodes until `stop`.
    ///
    /// # Errors
    /// None: most addresses never answer.
    pub(crate) async fn run(self, stop: CancellationToken) -> PartResult {
        tokio::select! {
            () = self.call_all() => stop.cancelled().await,
            () = stop.cancelled() => {}
        }
        Ok(())
    }

    async fn call_all(&self) {
        // A recovery that was interrupted leaves the file beside the old state, whose nodes must go on.
        let mut applied = self.status.applied.clone();
        let has_reached = |state: &Arc<Applied>| state.index() >= Some(self.former.index);
        if applied.wait_for(has_reached).await.is_err() {
            return;
        }
        let start = Instant::now();
        while start.elapsed() < CALLING_TIME && !is_over(&self.former, &*self.status.clock) {
            let members = self.status.members.nodes();
            let nodes = self.former.nodes.iter();
            let nodes = nodes.filter(|node| members.values().all(|m| m.address != node.address));
            // Several recoveries may have left nodes with one address. The newest one comes first.
            let names: BTreeMap<_, _> = nodes.rev().map(|n| (&n.address, &n.name)).collect();
            let calls = names.into_iter().map(|(address, name)| async move {
                self.keeps_running(address).await?;
                sleep(SECOND_CALL_AFTER).await;
                let cause = self.keeps_running(address).await?;
                Some((format!("{name} at {address}"), cause))
            });
            let running: Vec<_> = join_all(calls).await.into_iter().flatten().collect();
            let nodes = running.iter().map(|(node, _)| node.clone()).collect();
            let known = self.status.former_nodes.send_replace(nodes);
            for (node, cause) in running.iter().filter(|(node, _)| !known.contains(node)) {
                tracing::warn!(node, cause, "a former node runs, and does not stop");
            }
            sleep(INTERVAL).await;
        }
        self.status.former_nodes.send_replace(Vec::new());
    }

    /// Tells the former node at `address` to stop. Returns why it does not; `None` if it does, or none is there.
    async fn keeps_running(&self, address: &str) -> Option<String> {
        let tls: Arc<Tls> = Arc::clone(&self.status.tls.borrow());
        let server = AnyNode::connect(&*self.network, address, tls.join_client()).await;
        let server = server.ok()?;
        let peer = tls.node_of(server.certificates()).ok()?;
        // A member may have the same address under another name.
        let is_member = self.status.members.nodes().contains_key(&peer.node);
        if peer.cluster != self.status.cluster || is_member {
            return None;
        }
        let index = self.former.index;
        let call = async {
            let mut service = JoinServiceClient::new(server.channel().await?);
            let answer = service.supersede(SupersedeRequest { index }).await?;
            Ok::<_, Box<dyn Error + Send + Sync>>(answer.into_inner().stops)
        };
        match timeout(ANSWER_TIME, call).await {
            Ok(Ok(true)) => {
                tracing::info!(address, "a former node has returned, and stops");
                None
            }
            Ok(Ok(false)) => Some("it has a newer recovery".to_owned()),
            Ok(Err(error)) => Some(chain(&*error)),
            Err(_) => Some("no answer in time".to_owned()),
        }
    }
}

/// Whether the time for calls has passed. A recovery without a clock has no date: then each start begins that time.
fn is_over(former: &Former, clock: &dyn Clock) -> bool {
    let age = Duration::from_millis(clock.now().as_millis().saturating_sub(former.time));
    former.time == former.index && age > CALLING_TIME
}

/// Stops this node if its log ends before `index`, at which `member` has continued the cluster. Returns whether it stops;
/// `None` if `member` is no node, or does not count any more: its connection may be older than that.
pub(crate) fn supersede(enrolment: &Enrolment, member: &KnownMember, index: u64) -> Option<bool> {
    let caller = member.caller.peer()?.node;
    let state = enrolment.reads.local();
    let (hosts, applied) = (&state.projection, state.index().unwrap_or(0));
    let counts = match hosts.pass(&node_identity(caller)) {
        Some(pass) => pass.permits(&member.key),
        None if hosts.was_rotated() && !leads_to(&member.chain, &open_certificates(hosts)) => false,
        None if enrolment.members.nodes().contains_key(&caller) => true,
        // A node that was restored or has joined since has an id that this log has not reached. Without invitations,
        // a low id was chosen by hand, and its node was removed.
        None => {
            caller > applied && (caller >= RESTORED_ID_MIN || hosts.authorities().next().is_some())
        }
    };
    // A node that has joined after the recovery has a higher id, also while its log is empty.
    let stops = counts && applied.max(enrolment.own.node) < index;
    if stops {
        tracing::warn!(caller, index, "another node continues this cluster");
        enrolment.members.peers.note_superseded();
    }
    counts.then_some(stops)
}
