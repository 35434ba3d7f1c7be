//! Stops the nodes that a recovery or a restore has left behind: together they may be a majority, and accept changes.
//!
//! The node that has the file `FORMER` calls their addresses for 90 days, with `JoinService.Supersede`. A node that
//! answers and does not stop is a problem in the status. [`supersede`] is the side of the former node.
//!
//! The first call gets the last change of names of the former node, and the second tells it whether the cluster has
//! that change. If not, the former node saves its rows, and this node keeps a note for the status (ADR 45).

use crate::join::{Enrolment, open_certificates};
use cluster::Handles;
use cluster::accept::KnownMember;
use cluster::alone::changes_names;
use cluster::connect::AnyNode;
use cluster::network::Network;
use hosts::error_chain::chain;
use hosts::trust::node_identity;
use hosts::{Projection, RequestRow, Revision, sort};
use identity::clock::Clock;
use identity::tls::{Tls, leads_to};
use node_config::data_dir::{Former, SAVED_ON};
use proto::concurrent::join_all;
use proto::join::join_service_client::JoinServiceClient;
use proto::join::{SupersedeRequest, SupersedeResponse};
use raft_store::blocking::run_blocking;
use raft_store::disk::replace;
use raft_store::{Applied, LogTail};
use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};

/// The task that calls the former nodes.
pub struct FormerNodes {
    /// The members before the recovery or restore.
    pub former: Former,
    /// Resolves names and connects.
    pub network: Arc<dyn Network>,
    /// The handles of this node.
    pub handles: Handles,
    /// Receives the former nodes that do not stop, for the status.
    pub running: watch::Sender<Vec<String>>,
    /// The disk and the threads for it.
    pub store: raft_store::Environment,
    /// The data directory.
    pub data_dir: PathBuf,
    /// The paths of saved hosts in the status, which include the notes.
    pub saved: watch::Sender<Vec<String>>,
}

/// How long former nodes are called.
const CALLING_TIME: Duration = Duration::from_secs(90 * 24 * 60 * 60);

/// The lowest id of a restored node: the jump of the revision without a clock.
const RESTORED_ID_MIN: u64 = 1_000_000_000;

/// Pause between two calls of an address.
const INTERVAL: Duration = Duration::from_secs(2);

/// How long a voter that the others refuse waits for a call: longer than a round of calls and its pause.
pub const CALL_WAIT: Duration = Duration::from_secs(5);

/// Timeout of a call on an open connection.
const ANSWER_TIME: Duration = Duration::from_secs(3);

/// Pause before a call that has stopped no node is repeated: the node may have been stopping already.
const SECOND_CALL_AFTER: Duration = Duration::from_secs(1);

impl FormerNodes {
    /// Calls the former nodes, as long as one may return. Most addresses never answer.
    pub async fn run(self) {
        // A recovery that was interrupted leaves the file beside the old state, whose nodes must go on.
        let mut applied = self.handles.applied.clone();
        let has_reached = |state: &Arc<Applied>| state.index() >= Some(self.former.index);
        if applied.wait_for(has_reached).await.is_err() {
            return;
        }
        let start = Instant::now();
        while start.elapsed() < CALLING_TIME && !is_over(&self.former, &*self.handles.clock) {
            let members = self.handles.members.nodes();
            let nodes = self.former.nodes.iter();
            let nodes = nodes.filter(|node| members.values().all(|m| m.address != node.address));
            // Several recoveries may have left nodes with one address. The newest one comes first.
            let names = sort::map(nodes.rev().map(|n| (&n.address, &n.name)));
            let calls = names.into_iter().map(async |(address, name)| {
                self.keeps_running(name, address).await?;
                sleep(SECOND_CALL_AFTER).await;
                let cause = self.keeps_running(name, address).await?;
                Some((format!("{name} at {address}"), cause))
            });
            let running: Vec<_> = join_all(calls).await.into_iter().flatten().collect();
            let nodes = running.iter().map(|(node, _)| node.clone()).collect();
            let known = self.running.send_replace(nodes);
            for (node, cause) in running.iter().filter(|(node, _)| !known.contains(node)) {
                tracing::warn!(node, cause, "a former node runs, and does not stop");
            }
            sleep(INTERVAL).await;
        }
        self.running.send_replace(Vec::new());
    }

    /// Tells the former node at `address` to stop. Returns why it does not; `None` if it does, or none is there.
    async fn keeps_running(&self, name: &str, address: &str) -> Option<String> {
        let tls: Arc<Tls> = Arc::clone(&self.handles.tls.borrow());
        let server = AnyNode::connect(&*self.network, address, tls.join_client()).await;
        let server = server.ok()?;
        let peer = tls.node_of(server.certificates()).ok()?;
        // A member may have the same address under another name.
        let is_member = self.handles.members.nodes().contains_key(&peer.node);
        if peer.cluster != self.handles.cluster || is_member {
            return None;
        }
        let index = self.former.index;
        let call = async {
            let mut service = JoinServiceClient::new(server.channel().await?);
            let mut request = SupersedeRequest {
                index,
                asks_first: true,
                known_change: None,
            };
            loop {
                let answer = service.supersede(request).await?.into_inner();
                if answer.last_change == 0 || !request.asks_first {
                    return Ok::<_, Box<dyn Error + Send + Sync>>(answer.stops);
                }
                let hosts = Arc::clone(&self.handles.applied.borrow().projection);
                let is_known = has_change(&hosts, answer.last_change, &answer.last_request);
                if !is_known {
                    self.note_saved(name).await;
                }
                request.asks_first = false;
                request.known_change = Some(if is_known { answer.last_change } else { 0 });
            }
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

    /// Writes the note that the former node `name` has changes that this cluster lacks. The node must stop in any case.
    async fn note_saved(&self, name: &str) {
        tracing::error!(
            node = name,
            "a former node has changes that this cluster lacks, and saves them"
        );
        let path = self
            .data_dir
            .join(format!("{SAVED_ON}{}", name.replace('/', "_")));
        let (disk, shown) = (Arc::clone(&self.store.disk), path.display().to_string());
        let text = b"See docs/operate/recovery.md, Former nodes. Delete this file afterwards.\n";
        let written = run_blocking(self.store.work, move || {
            replace(&*disk, &path, text).map(drop)
        });
        match written.await.map_err(io::Error::from).flatten() {
            Ok(()) => self.saved.send_modify(|paths| {
                paths.retain(|path| *path != shown);
                paths.push(shown);
            }),
            Err(cause) => {
                tracing::error!(%cause, path = shown, "cannot write the note for the status")
            }
        }
    }
}

/// Whether `hosts` has the change that a former node has at `revision`. A change that has left the request table counts
/// unless a recovery may have lost it.
pub fn has_change(hosts: &Projection, revision: u64, request: &str) -> bool {
    let revision = Revision::new(revision);
    if let Some(own) = hosts.request_at(revision) {
        return own.request.as_str() == request;
    }
    let recovery = hosts.position().recovery;
    let has_left = |oldest: &Arc<RequestRow>| revision < oldest.answer.revision;
    hosts.requests().next().is_some_and(has_left)
        && recovery.is_none_or(|last| revision <= last.certain || revision > last.revision)
        && hosts.check_position(revision).is_ok()
}

/// The last request that has changed hosts or records. Without one, the oldest request stands for those that have left
/// the table.
pub fn last_change(hosts: &Projection) -> Option<&Arc<RequestRow>> {
    let changes = hosts
        .requests()
        .filter(|row| changes_names(&row.answer.outcome));
    changes.last().or_else(|| hosts.requests().next())
}

/// Stops this node, unless the caller asks for its last change first. That may be in the log, and not yet applied.
pub async fn supersede(enrolment: &Enrolment, call: SupersedeRequest) -> SupersedeResponse {
    if call.asks_first {
        let (log, state) = (enrolment.log.clone(), enrolment.reads.local());
        let read = run_blocking(enrolment.work, move || {
            let hosts =
                LogTail::read(&log, &state.projection)?.apply_to((*state.projection).clone())?;
            Ok(last_change(&hosts)
                .map(|row| (row.answer.revision.get(), row.request.as_str().to_owned())))
        });
        let last = read.await.map_err(io::Error::from).flatten().unwrap_or_else(|cause| {
            tracing::warn!(%cause, "cannot read the last change; it counts as one that the cluster lacks");
            Some((u64::MAX, String::new()))
        });
        if let Some((last_change, last_request)) = last {
            return SupersedeResponse {
                stops: false,
                last_change,
                last_request,
            };
        }
    }
    tracing::warn!(index = call.index, "another node continues this cluster");
    // An earlier version does not compare the changes.
    enrolment
        .known_change
        .send_replace(Some(call.known_change.unwrap_or(u64::MAX)));
    enrolment.members.peers.note_superseded();
    SupersedeResponse {
        stops: true,
        ..SupersedeResponse::default()
    }
}

/// Whether the time for calls has passed. A recovery without a clock has no date: then each start begins that time.
fn is_over(former: &Former, clock: &dyn Clock) -> bool {
    let age = Duration::from_millis(clock.now().as_millis().saturating_sub(former.time));
    former.time == former.index && age > CALLING_TIME
}

/// Whether the log of this node ends before `index`, at which `member` has continued the cluster;
/// `None` if `member` is no node, or does not count any more: its connection may be older than that.
pub fn is_superseded(enrolment: &Enrolment, member: &KnownMember, index: u64) -> Option<bool> {
    let caller = member.caller.peer()?.node;
    let state = enrolment.reads.local();
    let (hosts, applied) = (&state.projection, state.index().unwrap_or(0));
    let counts = match hosts.pinned_key(&node_identity(caller)) {
        Some(pinned_key) => pinned_key.permits(&member.key),
        None if hosts.was_rotated() && !leads_to(&member.chain, &open_certificates(hosts)) => false,
        None if enrolment.members.nodes().contains_key(&caller) => true,
        // A node that was restored or has joined since has an id that this log has not reached. Without invitations,
        // a low id was chosen by hand, and its node was removed.
        None => {
            caller > applied && (caller >= RESTORED_ID_MIN || hosts.authorities().next().is_some())
        }
    };
    // A node that has joined after the recovery has a higher id, also while its log is empty.
    counts.then_some(applied.max(enrolment.own.node) < index)
}
