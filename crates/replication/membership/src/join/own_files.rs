//! Files of this node that follow the log: the authorities that the cluster has added, and the last known members.
//!
//! They are needed before the log can be read: a node with a wrong clock first asks the others for the time, and one
//! that has lost its data must find them.

use super::certificates;
use hosts::error_chain::chain;
use identity::issue::write_private;
use identity::pem_files::{read_certificates, to_pem};
use identity::uri_name::ClusterId;
use node_config::config::{Config, FormedCluster, InitialMember, MemberFile, Stage, more_cas};
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use rustls_pki_types::CertificateDer;
use std::error::Error;
use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::sync::{Notify, watch};
use tokio::time::sleep;

/// The files, and their content.
#[derive(Debug)]
pub struct OwnFiles {
    data_dir: PathBuf,
    cluster: ClusterId,
    /// This node. The configuration has its address before the log.
    own: InitialMember,
    /// The members in the file MEMBER; `None` if the configuration has them.
    members: Option<Vec<InitialMember>>,
    /// The file beside a configuration that names no other node, and its content.
    record: Option<(PathBuf, Option<FormedCluster>)>,
    /// The authorities in their file.
    authorities: Vec<CertificateDer<'static>>,
    reload: Arc<Notify>,
    work: Work,
}

/// Pause between two looks at the state: it changes with every write.
const PAUSE: Duration = Duration::from_millis(500);

/// The same after an error of the disk.
const RETRY: Duration = Duration::from_secs(10);

impl OwnFiles {
    /// The files of the node with this configuration. `reload` is notified when the authorities have changed. Blocks on
    /// the disk.
    pub fn new(config: &Config, reload: Arc<Notify>, work: Work) -> Self {
        let members = config.stage.map(|stage| match stage {
            Stage::Belongs => config.initial.clone(),
            // The file is written again when the node has a log.
            Stage::Founds | Stage::Joins => Vec::new(),
        });
        Self {
            data_dir: config.data_dir.clone(),
            cluster: config.cluster,
            own: InitialMember {
                id: config.id,
                name: config.name.clone(),
                address: config.peer_address().to_owned(),
            },
            members,
            record: config.record.clone().map(|path| {
                // A file that cannot be read is written again.
                let formed = config.formed_cluster().unwrap_or_default();
                (path, formed)
            }),
            // A file that cannot be read is written again.
            authorities: read_certificates(&more_cas(&config.data_dir)).unwrap_or_default(),
            reload,
            work,
        }
    }

    /// Updates the files until the state machine ends. An error of the disk is logged, and the files are written later.
    pub async fn run(mut self, mut applied: watch::Receiver<Arc<Applied>>) {
        let mut seen = None;
        loop {
            let newest = Arc::clone(&applied.borrow_and_update());
            let version = (
                newest.projection.trust_digest(),
                *newest.membership.log_id(),
            );
            if seen != Some(version) {
                if let Err(error) = self.update(&newest).await {
                    let error = chain(&*error);
                    tracing::warn!(error, "cannot save the CAs or members of the cluster");
                    sleep(RETRY).await;
                    continue;
                }
                seen = Some(version);
            }
            drop(newest);
            if applied.changed().await.is_err() {
                return;
            }
            sleep(PAUSE).await;
        }
    }

    /// Writes the files whose content has changed.
    async fn update(&mut self, newest: &Applied) -> Result<(), Box<dyn Error + Send + Sync>> {
        let authorities = certificates(&newest.projection);
        if !authorities.is_empty() && authorities != self.authorities {
            let (path, pem) = (more_cas(&self.data_dir), to_pem(&authorities));
            run_blocking(self.work, move || {
                if let Some(directory) = path.parent() {
                    let mut missing = DirBuilder::new();
                    missing.recursive(true).mode(0o700).create(directory)?;
                }
                write_private(&path, &pem).map_err(std::io::Error::other)
            })
            .await??;
            self.authorities = authorities;
            self.reload.notify_one();
        }
        let members = self.members_in(newest);
        self.update_record(&members).await?;
        if let Some(known) = &mut self.members
            && !members.is_empty()
            && *known != members
        {
            let file = MemberFile {
                cluster: self.cluster,
                id: self.own.id,
                stage: Stage::Belongs,
                members: members.clone(),
            };
            let data_dir = self.data_dir.clone();
            run_blocking(self.work, move || file.write(&data_dir)).await??;
            *known = members;
        }
        Ok(())
    }

    /// Writes the file beside the configuration if the members or authorities have changed. A node that has always been
    /// alone needs none: it may form its cluster again.
    async fn update_record(
        &mut self,
        members: &[InitialMember],
    ) -> Result<(), Box<dyn Error + Send + Sync>> {
        let Some((path, recorded)) = &mut self.record else {
            return Ok(());
        };
        let formed = FormedCluster {
            members: members.to_vec(),
            authorities: self.authorities.clone(),
        };
        let is_due = match recorded {
            Some(recorded) => !members.is_empty() && *recorded != formed,
            None => members.len() > 1,
        };
        if is_due {
            let (file, path, cluster) = (formed.clone(), path.clone(), self.cluster);
            run_blocking(self.work, move || file.write(&path, cluster)).await??;
            *recorded = Some(formed);
        }
        Ok(())
    }

    /// The nodes in the log; none if this node is not among them.
    fn members_in(&self, newest: &Applied) -> Vec<InitialMember> {
        let nodes = newest.membership.nodes();
        let nodes = nodes.filter(|(id, _)| !is_third_vote(**id));
        let members = nodes.map(|(id, member)| match *id == self.own.id {
            true => self.own.clone(),
            false => InitialMember {
                id: *id,
                name: member.name.clone(),
                address: member.address.clone(),
            },
        });
        let members: Vec<_> = members.collect();
        match members.contains(&self.own) {
            true => members,
            false => Vec::new(),
        }
    }
}
