//! Sets up this machine as the only node of a cluster with the state of a backup.
//!
//! The file MEMBER is written into the directory `RESTORING` before any data, and moved into place last. So a data
//! directory that has it there holds an interrupted restore, which [`discard_interrupted`] deletes, and no other one does.

use super::{FIRST, Founded, NewNode, SetupError, administrator_subject, as_owner};
use crate::certificates::{AuthorityKeys, certified_names};
use crate::join::{certificates, open_certificates, time_of_day};
use crate::recovery::backup::Backup;
use crate::recovery::sole_member::{Renewal, identities_of, nodes_of, time_if_set};
use cluster::connect::AnyNode;
use cluster::network::Network;
use hosts::trust::{self, Accepts, AuthorityCertificate, TrustEvent};
use hosts::{Projection, Recovery, RecoveryKind, Revision, Timestamp};
use identity::clock::Clock;
use identity::issue::{Authority, OwnKey, Subject, write_private};
use identity::pem_files::to_pem;
use identity::tls::join::{join_client, node_of_cluster};
use identity::uri_name::{ClusterId, Peer};
use monitoring::cluster_status::domain_rules::restored_gossip;
use node_config::config::{self, Config, InitialMember, MemberFile, Stage, member_tls};
use node_config::data_dir::{
    FORMED, FORMER, GOSSIP, MEMBER, PKI, RESTORING, VOTE_FOLDER, is_in_use,
};
use proto::concurrent::join_all;
use raft_store::disk::{Disk as _, RealDisk};
use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

/// A restore that is checked, and has written nothing yet. Its functions block.
pub struct Restore {
    new: NewNode,
    renewal: Renewal,
    /// That of the backup, or a new one for a separate cluster.
    authority: Authority,
    key: OwnKey,
    certificate: String,
    administrator: Subject,
    /// The gossip file, with the domain rules of the lost machines.
    gossip: String,
    /// The time for certificates.
    now: Timestamp,
}

impl Restore {
    /// Plans that `new` continues the cluster of `backup` if that has its authority, else begins a separate one.
    ///
    /// # Errors
    /// The node cannot get its certificates, or the state does not take the change.
    pub fn plan(new: NewNode, backup: Backup, clock: &dyn Clock) -> Result<Self, SetupError> {
        let (state, keeps_trust) = (backup.state, backup.authority.is_some());
        let (time, certain) = (time_if_set(clock), state.index().unwrap_or(0));
        let revision = Recovery::revision_after(certain, time);
        let now = clock.now().max(clock.earliest());
        let lineage = ClusterId::new(now, clock.seed());
        let (cluster, id, former, authority, now) = match backup.authority {
            Some(authority) => {
                let former = nodes_of(state.membership.membership());
                let now = time_of_day(clock, &state.projection);
                (backup.cluster, revision.get(), former, authority, now)
            }
            None => {
                // The rows of the machines stay, and none is the row of this node.
                let is_taken = state
                    .projection
                    .machines()
                    .iter()
                    .any(|it| it.node == FIRST);
                let id = if is_taken { revision.get() } else { FIRST };
                (lineage, id, vec![], Authority::new(lineage, now)?, now)
            }
        };
        let own = InitialMember {
            id,
            name: new.config.name.clone(),
            address: new.config.peer_address().to_owned(),
        };
        let administrator = administrator_subject(cluster, &own.name, id)?;
        let node = Subject {
            identity: Peer { cluster, node: id }.into(),
            addresses: certified_names(&own.address).into(),
        };
        let key = OwnKey::generate()?;
        let certificate = authority.sign(&node, &key.public_key(), now)?;
        // The former nodes are revoked, and a revocation needs a trust table.
        let founds = !keeps_trust || state.projection.authorities().next().is_none();
        let recovery = Recovery {
            kind: RecoveryKind::Restore,
            revision,
            certain: Revision::new(certain),
            node: id,
            now: time,
            revoked: identities_of(&former),
            keeps_trust,
            trust_events: founds.then(|| first(&authority)).into_iter().collect(),
        };
        let state = recovery.apply_to(Projection::clone(&state.projection));
        let renewal = Renewal {
            cluster,
            own,
            former,
            lineage,
            state: state.map_err(|cause| SetupError::Restore(cause.into()))?,
        };
        Ok(Self {
            new,
            renewal,
            authority,
            key,
            certificate,
            administrator,
            gossip: restored_gossip(&backup.trailer.domain_rules),
            now,
        })
    }

    /// The configuration. Its id, cluster and members are not valid yet.
    pub const fn config(&self) -> &Config {
        &self.new.config
    }

    /// The first revision after the restore.
    pub fn revision(&self) -> Revision {
        self.renewal.state.revision()
    }

    /// The nodes that the restored one will stop; none in a separate cluster.
    pub fn former(&self) -> &[InitialMember] {
        &self.renewal.former
    }

    /// The former nodes at whose addresses a node of the cluster answers now. No call is made.
    pub async fn answering(&self, network: &dyn Network) -> Vec<&InitialMember> {
        // A node that has missed a rotation has a certificate of an earlier authority.
        let authorities = &certificates(&self.renewal.state);
        let answers = self.former().iter().map(|former| async move {
            let server = AnyNode::connect(network, &former.address, join_client(None).ok()?).await;
            let node = node_of_cluster(server.ok()?.certificates(), authorities).ok()?;
            (node.cluster == self.renewal.cluster).then_some(former)
        });
        join_all(answers).await.into_iter().flatten().collect()
    }

    /// Writes all files of the node. `write_client` gets the certificate for `administrator_key`, before the last one.
    ///
    /// # Errors
    /// A file cannot be written. The machine is no node then, and the restore can be repeated.
    pub fn write<E>(
        self,
        administrator_key: &OwnKey,
        write_client: impl FnOnce(&Founded) -> Result<(), E>,
        failed: impl Fn(SetupError) -> E,
    ) -> Result<Config, E> {
        let (new, founded) = self.write_data(administrator_key).map_err(&failed)?;
        write_client(&founded)?;
        complete(&new).map_err(failed)
    }

    fn write_data(self, administrator_key: &OwnKey) -> Result<(NewNode, Founded), SetupError> {
        let (new, renewal, authority) = (self.new, self.renewal, self.authority);
        let public = administrator_key.public_key();
        let founded = Founded {
            member: MemberFile {
                cluster: renewal.cluster,
                id: renewal.own.id,
                stage: Stage::Belongs,
                members: vec![renewal.own.clone()],
            },
            administrator_certificate: authority.sign(&self.administrator, &public, self.now)?,
            authorities: to_pem(&open_certificates(&renewal.state)),
        };
        let data_dir = &new.config.data_dir;
        let owner = as_owner(data_dir)?;
        new.create_directories()?;
        let marker = data_dir.join(RESTORING);
        let created = RealDisk.create_dir_all(&marker);
        let created = created.and_then(|()| RealDisk.sync_dir(data_dir));
        created.map_err(disk_error(&marker))?;
        founded.member.write(&marker)?;
        write_private(&member_tls(data_dir).key, &self.key.pem())?;
        AuthorityKeys::new(data_dir, renewal.cluster).write(&authority)?;
        new.certify(&self.certificate, &founded.authorities)?;
        if !self.gossip.is_empty() {
            write_private(&data_dir.join(GOSSIP), &self.gossip)?;
        }
        let written = renewal.write(&raft_store::Environment::real(), data_dir, None);
        written.map_err(|cause| SetupError::Restore(cause.into()))?;
        drop(owner);
        Ok((new, founded))
    }
}

impl std::fmt::Debug for Restore {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Restore").finish_non_exhaustive()
    }
}

/// The event that adds `authority` to an empty trust table.
fn first(authority: &Authority) -> TrustEvent {
    let certificate = AuthorityCertificate::from_der(authority.certificate());
    TrustEvent::AuthorityAdded(Arc::new(trust::Authority {
        generation: 1,
        certificate: certificate.expect("the certificates of this binary have less than 1 KiB"),
        accepts: Accepts::Anyone,
        link: None,
    }))
}

/// As [`NewNode::finish`], with the file MEMBER that is written already.
fn complete(new: &NewNode) -> Result<Config, SetupError> {
    if let Some(text) = &new.text {
        write_private(&new.path, text)?;
    }
    let data_dir = &new.config.data_dir;
    let owner = as_owner(data_dir)?;
    if let Some(folder) = &new.vote {
        config::vote_folder::write(data_dir, Some(folder))?;
    }
    let marker = data_dir.join(RESTORING);
    fs::rename(marker.join(MEMBER), data_dir.join(MEMBER))
        .and_then(|()| fs::remove_dir_all(&marker))
        .and_then(|()| RealDisk.sync_dir(data_dir))
        .map_err(disk_error(&marker))?;
    drop(owner);
    Ok(Config::load(&new.path)?)
}

/// Deletes what an interrupted restore has written into `data_dir`. No node has run on it, and the backup has all of it.
pub(super) fn discard_interrupted(data_dir: &Path) -> Result<(), SetupError> {
    let marker = data_dir.join(RESTORING);
    if !marker.join(MEMBER).exists() || is_in_use(data_dir)? {
        return Ok(());
    }
    let _owner = as_owner(data_dir)?;
    for name in ["raft", PKI, VOTE_FOLDER, FORMED, FORMER, GOSSIP, RESTORING] {
        let path = data_dir.join(name);
        let removed = match path.is_dir() {
            true => fs::remove_dir_all(&path),
            false => fs::remove_file(&path),
        };
        match removed {
            Err(cause) if cause.kind() == ErrorKind::NotFound => {}
            // The marker goes last, also after a power cut.
            removed => removed
                .and_then(|()| RealDisk.sync_dir(data_dir))
                .map_err(disk_error(&path))?,
        }
    }
    Ok(())
}

fn disk_error(path: &Path) -> impl FnOnce(io::Error) -> SetupError + use<> {
    let path = path.to_owned();
    move |cause| SetupError::Disk { path, cause }
}
