//! Forms a cluster from nodes with empty data directories.
//!
//! The first node in the configuration initializes the cluster, after every other node has confirmed that it is empty
//! and has durably written a marker that it belongs to the cluster. An empty node in an existing cluster has lost its
//! data: under its old id it could vote twice in one term, so it never takes part in Raft again. Neither does a node
//! that was removed from the cluster, although the configuration still lists it.
//!
//! Each formation has a new lineage, which the marker contains: a node with the log of an earlier formation takes no part in
//! this one ([`Peers::lineage`]). Earlier versions wrote an empty marker.
//!
//! A node that has formed its cluster alone has no other one in its configuration to ask. It records those that join
//! beside that ([`FormedCluster`](node_config::config::FormedCluster)).

use cluster::peers::Peers;
use cluster::raft::Raft;
use hosts::sort;
use identity::uri_name::{ClusterId, Peer};
use node_config::config::InitialMember;
use node_config::data_dir::{FORMED, FormationError, has_marker};
use openraft::async_runtime::WatchReceiver as _;
use parking_lot::Mutex;
use proto::concurrent::join_all;
use raft_store::Identity;
use raft_store::disk::{Disk, replace};
use raft_store::raft::Member;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Whether this node belongs to a formed cluster, and the procedure that forms one.
#[derive(Debug)]
pub struct Formation {
    raft: Raft,
    peers: Arc<Peers>,
    disk: Arc<dyn Disk>,
    directory: PathBuf,
    /// The node had a log or a vote when it started. openraft's metrics are empty at first and show the log a moment
    /// later.
    has_log: bool,
    formed: AtomicBool,
    /// Held while the marker is written: a leader requests that while this node joins.
    marker: Mutex<()>,
}

/// Pause between two rounds of requests to the other nodes.
const ROUND: Duration = Duration::from_millis(100);

/// Pause between two rounds of a node that joins an existing cluster. The leader sends it the log without a request.
const JOIN_ROUND: Duration = Duration::from_secs(2);

/// Timeout of a request to another node.
pub(crate) const ANSWER_TIME: Duration = Duration::from_secs(1);

/// How often the log repeats that this node waits for another one.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

impl Formation {
    /// Reads the marker in `directory`. `has_log` is whether the store has a log or a vote.
    ///
    /// # Errors
    /// The directory cannot be read.
    pub fn open(
        raft: Raft,
        peers: Arc<Peers>,
        disk: Arc<dyn Disk>,
        directory: PathBuf,
        has_log: bool,
    ) -> Result<Self, FormationError> {
        let is_formed = has_marker(&*disk, &directory, FORMED)?;
        Ok(Self {
            raft,
            peers,
            disk,
            directory,
            has_log,
            formed: AtomicBool::new(has_log || is_formed),
            marker: Mutex::new(()),
        })
    }

    /// Whether this node may take part in Raft.
    pub fn is_formed(&self) -> bool {
        self.formed.load(Ordering::Acquire)
    }

    /// Whether the node has a log entry, a snapshot, or had a vote when it started.
    pub fn is_initialized(&self) -> bool {
        self.has_log || self.has_entries()
    }

    /// Whether the node has a log entry or a snapshot.
    fn has_entries(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow_watched();
        metrics.last_log_index.is_some() || metrics.snapshot.is_some()
    }

    /// Writes the marker durably: this node belongs to the cluster. If its log is still empty, it will have this `lineage`.
    ///
    /// # Errors
    /// The marker cannot be written.
    pub fn prepare(&self, lineage: Option<ClusterId>) -> Result<(), FormationError> {
        let _marker = self.marker.lock();
        let known = self.peers.lineage();
        let new = lineage.filter(|new| known != Some(*new) && !self.is_initialized());
        if self.is_formed() && new.is_none() {
            return Ok(());
        }
        let text = new.or(known).map(|lineage| format!("{lineage}\n"));
        let path = self.directory.join(FORMED);
        let written = replace(&*self.disk, &path, text.unwrap_or_default().as_bytes());
        written.map_err(|cause| FormationError::Marker {
            file: FORMED,
            directory: self.directory.clone(),
            cause,
        })?;
        if let Some(new) = new {
            self.peers.set_lineage(new);
        }
        self.formed.store(true, Ordering::Release);
        Ok(())
    }

    /// Takes part in an existing cluster, which has added this node under a new id. Returns when this node has a log.
    ///
    /// # Errors
    /// The marker cannot be written.
    pub async fn join(&self, own: u64, members: &[InitialMember]) -> Result<(), FormationError> {
        let peers = &self.peers;
        // The other nodes name the lineage.
        self.prepare(None)?;
        peers.set_added();
        // A vote is not enough: a leader sends it before the first entry, and the log names the members.
        while !self.has_entries() {
            // If this node was removed meanwhile, one of the others says so.
            let deadline = Instant::now() + ANSWER_TIME;
            let others = members.iter().filter(|member| member.id != own);
            join_all(others.map(|member| peers.status(member.id, deadline))).await;
            self.entries_within(JOIN_ROUND).await;
        }
        Ok(())
    }

    /// Forms the cluster from the initial members, with the lineage `new` unless an earlier attempt has chosen one. Returns
    /// when this node is a member with a log.
    ///
    /// # Errors
    /// [`FormationError`]; the node must stop.
    pub async fn form(
        &self,
        own: Peer,
        initial: &[InitialMember],
        new: ClusterId,
    ) -> Result<(), FormationError> {
        let own = own.node;
        let first = initial.first().is_some_and(|member| member.id == own);
        let mut last_logged = BTreeMap::new();
        while !self.is_initialized() {
            let are_empty = self
                .are_others_empty(own, initial, &mut last_logged)
                .await?;
            let lineage = self.peers.lineage().unwrap_or(new);
            if first && are_empty && self.all_prepared(own, initial, lineage).await? {
                self.initialize(initial).await?;
                break;
            }
            self.entries_within(ROUND).await;
        }
        self.prepare(None)
    }

    /// Whether all other members answer, and none has a log. `last_logged` has the time of the last log line for each node that did not
    /// answer.
    async fn are_others_empty(
        &self,
        own: u64,
        initial: &[InitialMember],
        last_logged: &mut BTreeMap<u64, Instant>,
    ) -> Result<bool, FormationError> {
        let mut are_empty = true;
        for InitialMember { id, name, .. } in initial.iter().filter(|member| member.id != own) {
            match self.peers.status(*id, Instant::now() + ANSWER_TIME).await {
                // A node is initialized only after this node has written its marker. With neither marker nor log, this
                // node has lost both.
                Ok(status) if status.initialized && !self.is_formed() => {
                    return Err(FormationError::LostItsData {
                        directory: self.directory.clone(),
                        member: name.clone(),
                    });
                }
                Ok(status) => {
                    if status.initialized {
                        // The first entry names this node. If it was removed since then, the next answer says so.
                        self.peers.set_member_since(0);
                    }
                    are_empty &= !status.initialized;
                }
                Err(error) => {
                    if last_logged
                        .get(id)
                        .is_none_or(|at| at.elapsed() >= LOG_INTERVAL)
                    {
                        last_logged.insert(*id, Instant::now());
                        tracing::info!(node = %name, %error, "waiting for another initial member");
                    }
                    are_empty = false;
                }
            }
        }
        Ok(are_empty)
    }

    /// Requests that every member writes its marker with this lineage, after this node has written its own. Returns whether
    /// all did.
    async fn all_prepared(
        &self,
        own: u64,
        initial: &[InitialMember],
        lineage: ClusterId,
    ) -> Result<bool, FormationError> {
        self.prepare(Some(lineage))?;
        for InitialMember { id, name, .. } in initial.iter().filter(|member| member.id != own) {
            match self.peers.prepare(*id, Instant::now() + ANSWER_TIME).await {
                Ok(status) if !status.initialized => {}
                // It was empty in this round and no longer is: start another round.
                Ok(_) => return Ok(false),
                Err(error) => {
                    tracing::warn!(node = %name, %error, "an initial member could not write its marker");
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    async fn initialize(&self, initial: &[InitialMember]) -> Result<(), FormationError> {
        let members = sort::map(initial.iter().map(|InitialMember { id, name, address }| {
            (
                *id,
                Member {
                    name: name.clone(),
                    address: address.clone(),
                },
            )
        }));
        tracing::info!(members = members.len(), "initializing the cluster");
        let initialized = self.raft.initialize(members).await;
        initialized.map_err(|cause| FormationError::Initialize(Box::new(cause)))
    }

    /// Waits for the first log entry or snapshot.
    async fn entries_within(&self, time: Duration) {
        let mut metrics = self.raft.metrics();
        let appended = async {
            while !self.has_entries() {
                if metrics.changed().await.is_err() {
                    std::future::pending::<()>().await;
                }
            }
        };
        // After a timeout, too, the caller checks the state again.
        let _timed_out = tokio::time::timeout(time, appended).await;
    }
}

/// Checks that this node has not lost its data: a directory without a log must have no marker, and no other node in
/// `initial` may be a member of the cluster yet. The log is created before the marker, so a marker alone proves a loss.
/// Nothing is written, so repeated starts of such a node do not wear out flash memory.
///
/// # Errors
/// [`FormationError::Emptied`], [`FormationError::LostItsData`], or [`FormationError::Marker`] if the directory cannot
/// be read.
pub async fn refuse_lost_data(
    disk: &dyn Disk,
    directory: &Path,
    own: u64,
    initial: &[InitialMember],
    peers: &Peers,
) -> Result<(), FormationError> {
    let is_formed = has_marker(disk, directory, FORMED)?;
    // If the identity file cannot be read, opening the store reports the reason.
    if !matches!(Identity::read(disk, directory), Ok(None)) {
        return Ok(());
    }
    let directory = directory.to_owned();
    if is_formed {
        return Err(FormationError::Emptied { directory });
    }
    let deadline = Instant::now() + ANSWER_TIME;
    let others = initial.iter().filter(|member| member.id != own);
    let answers = others.map(|InitialMember { id, name, .. }| async move {
        let status = peers.status(*id, deadline).await;
        status
            .is_ok_and(|status| status.initialized)
            .then_some(name)
    });
    match join_all(answers).await.into_iter().flatten().next() {
        Some(member) => Err(FormationError::LostItsData {
            directory,
            member: member.clone(),
        }),
        None => Ok(()),
    }
}
