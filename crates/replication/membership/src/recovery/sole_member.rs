//! The step that `cluster recover` and `cluster init --restore` share: a stopped node becomes the only member (ADR 41).
//!
//! The order of the writes is `FORMER`, the new lineage, the snapshot. After a power cut the node has its old state or
//! the new one, and never the new one with the old lineage. With the old state, it gets the old lineage back at its next
//! start or attempt. All functions block on the disk.

use crate::join::identities;
use hosts::{Actor, Projection, Recovery, RecoveryKind, Rejection, Revision, Timestamp};
use identity::clock::Clock;
use identity::uri_name::ClusterId;
use node_config::config::InitialMember;
use node_config::data_dir::{Former, read_lineage, revert_unfinished_recovery, write_lineage};
use raft_store::raft::{Member, RaftMembership};
use raft_store::sole_member::{Logged, OfflineStore, RenewError};
use raft_store::{Environment, Identity, MemoryLimit, OpenError};
use std::io;
use std::path::{Path, PathBuf};
use third_vote::is_third_vote;

/// The new content of a data directory.
#[derive(Debug)]
pub struct Renewal {
    pub cluster: ClusterId,
    /// Its only member.
    pub own: InitialMember,
    /// The other nodes that it had.
    pub former: Vec<InitialMember>,
    /// A new lineage.
    pub lineage: ClusterId,
    /// The result of [`Recovery::apply_to`].
    pub state: Projection,
}

/// A data directory does not have its new content. The attempt can be repeated.
#[derive(Debug, thiserror::Error)]
pub enum RenewalError {
    /// A file cannot be read or written.
    #[error("cannot read or write the files in {directory}")]
    Disk {
        directory: PathBuf,
        #[source]
        cause: io::Error,
    },
    /// The store cannot be opened.
    #[error(transparent)]
    Open(#[from] OpenError),
    /// The state does not take the change.
    #[error("the state does not take the recovery")]
    Rejected(#[from] Box<Rejection>),
    /// The new state cannot be written.
    #[error(transparent)]
    Write(#[from] RenewError),
}

impl Renewal {
    /// The content with which the node `own` continues from its `logged` entries.
    ///
    /// # Errors
    /// [`RenewalError::Rejected`].
    pub fn of_survivor(
        logged: Logged,
        cluster: ClusterId,
        own: InitialMember,
        now: Option<Timestamp>,
        lineage: ClusterId,
    ) -> Result<Self, RenewalError> {
        let mut former = nodes_among(logged.members.iter());
        former.retain(|node| node.id != own.id);
        let last = logged.last.map_or(0, |last| last.index);
        let recovery = Recovery {
            kind: RecoveryKind::Recover,
            revision: Recovery::revision_after(last, now),
            certain: Revision::new(match is_complete(&logged.membership, own.id) {
                true => last,
                false => logged.committed,
            }),
            node: own.id,
            now,
            revoked: identities_of(&former),
            keeps_trust: true,
            trust_events: Vec::new(),
        };
        Ok(Self {
            state: recovery.apply_to(logged.projection).map_err(Box::new)?,
            cluster,
            own,
            former,
            lineage,
        })
    }

    /// Writes it into `data_dir`. Without a `store`, that is opened or created after the other files.
    ///
    /// # Errors
    /// The disk fails.
    pub fn write(
        self,
        environment: &Environment,
        data_dir: &Path,
        store: Option<OfflineStore>,
    ) -> Result<(), RenewalError> {
        let disk = &*environment.disk;
        let before = match &store {
            Some(_) => read_lineage(disk, data_dir, self.cluster, true).map_err(io::Error::other),
            None => Ok(None),
        };
        let before = before.map_err(disk_error(data_dir))?;
        let former = Former {
            index: self.state.revision().get(),
            time: self.state.last_stamp().as_millis(),
            lineages: before.map(|before| [before.to_string(), self.lineage.to_string()]),
            nodes: self.former,
        };
        disk.create_dir_all(data_dir)
            .and_then(|()| former.add_to_file(disk, data_dir))
            .and_then(|()| write_lineage(disk, data_dir, self.lineage))
            .map_err(disk_error(data_dir))?;
        let InitialMember { id, name, address } = self.own;
        let store = match store {
            Some(store) => store,
            None => open(
                environment,
                data_dir,
                self.cluster,
                id,
                MemoryLimit::default(),
            )?,
        };
        Ok(store.renew(self.state, Member { name, address })?)
    }
}

/// Lets the stopped node `own` continue alone, without asking the others. Returns the revision of the recovery.
///
/// # Errors
/// [`RenewalError`].
pub fn recover_directory(
    environment: &Environment,
    data_dir: &Path,
    cluster: ClusterId,
    own: InitialMember,
    now: Option<Timestamp>,
    lineage: ClusterId,
) -> Result<Revision, RenewalError> {
    let store = open(
        environment,
        data_dir,
        cluster,
        own.id,
        MemoryLimit::default(),
    )?;
    let logged = read_log(&store, environment, data_dir)?;
    let renewal = Renewal::of_survivor(logged, cluster, own, now, lineage)?;
    let revision = renewal.state.revision();
    renewal.write(environment, data_dir, Some(store))?;
    Ok(revision)
}

/// Reads the whole log of a survivor, and gives it the lineage that belongs to that log.
pub(crate) fn read_log(
    store: &OfflineStore,
    environment: &Environment,
    data_dir: &Path,
) -> Result<Logged, RenewalError> {
    let logged = store.logged().map_err(disk_error(data_dir))?;
    let last = logged.last.map_or(0, |last| last.index);
    revert_unfinished_recovery(&*environment.disk, data_dir, last)
        .map_err(io::Error::other)
        .map_err(disk_error(data_dir))?;
    Ok(logged)
}

pub(crate) fn open(
    environment: &Environment,
    data_dir: &Path,
    cluster: ClusterId,
    node: u64,
    memory: MemoryLimit,
) -> Result<OfflineStore, OpenError> {
    let cluster = cluster.as_u128();
    OfflineStore::open(
        environment.clone(),
        data_dir,
        Identity { cluster, node },
        memory,
    )
}

pub(crate) fn disk_error(directory: &Path) -> impl FnOnce(io::Error) -> RenewalError + use<> {
    let directory = directory.to_owned();
    move |cause| RenewalError::Disk { directory, cause }
}

/// Whether node `own` has every acknowledged change, because no majority lacks it.
pub(crate) fn is_complete(membership: &RaftMembership, own: u64) -> bool {
    let mut sets = membership.get_joint_config().iter();
    sets.all(|voters| voters.len() <= 2 && voters.contains(&own))
}

/// The time; `None` if the clock is not set.
pub fn time_if_set(clock: &dyn Clock) -> Option<Timestamp> {
    Some(clock.now()).filter(|now| *now >= clock.earliest())
}

/// The members without the third vote.
pub fn nodes_of(membership: &RaftMembership) -> Vec<InitialMember> {
    nodes_among(membership.nodes())
}

pub(crate) fn nodes_among<'a>(
    members: impl Iterator<Item = (&'a u64, &'a Member)>,
) -> Vec<InitialMember> {
    let nodes = members.filter(|(id, _)| !is_third_vote(**id));
    let nodes = nodes.map(|(id, Member { name, address })| InitialMember {
        id: *id,
        name: name.clone(),
        address: address.clone(),
    });
    nodes.collect()
}

/// The identities of these nodes and of their root users.
pub fn identities_of(nodes: &[InitialMember]) -> Vec<Actor> {
    let of_node = |node: &InitialMember| identities(node.id, Some(&node.name));
    nodes.iter().flat_map(of_node).collect()
}

#[cfg(test)]
mod tests;
