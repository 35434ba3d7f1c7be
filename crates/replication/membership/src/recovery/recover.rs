//! `cluster recover` on a stopped node: finds out whether it may continue alone and what is lost then, and does it.
//!
//! The data directory stays locked from the examination to the end. All functions block on the disk.

mod loss;

pub use loss::{Loss, Refusal};

use crate::certificates::{AuthorityKeys, Certificates, signing_certificate};
use crate::recovery::sole_member::{self, Renewal, RenewalError, nodes_of, time_if_set};
use cluster::connect::{Dialer, Timing};
use cluster::peers::Peers;
use futures::FutureExt as _;
use hosts::Revision;
use hosts::error_chain::chain;
use identity::issue::WriteError;
use identity::tls::TlsError;
use identity::uri_name::{ClusterId, Peer};
use loss::Survey;
use node_config::Environment;
use node_config::config::{Config, InitialMember, MemberFile, Stage};
use node_config::data_dir::{FormationError, read_lineage, refuse_missing_log, refuse_removed};
use node_config::node_flags::NodeFlags;
use node_config::owner::AsOwner;
use proto::concurrent::join_all;
use raft_store::MemoryLimit;
use raft_store::blocking::run_on_thread;
use raft_store::raft::RaftMembership;
use raft_store::sole_member::{Logged, OfflineStore};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use third_vote::{FolderError, VoteFileId, VoteFolder};
use tokio::time::{Instant, sleep, timeout};

/// A stopped node that may continue alone.
#[derive(Debug)]
pub struct Survivor<'a> {
    config: &'a Config,
    environment: &'a Environment,
    store: OfflineStore,
    logged: Logged,
    /// What it loses then.
    pub loss: Loss,
}

/// A node that is the only member of its cluster now.
#[derive(Debug)]
pub struct Recovered {
    /// The revision of the recovery.
    pub revision: Revision,
    /// Why the file of the third vote is not deleted, if it could be read before.
    pub vote_file_problem: Option<String>,
}

/// A node does not continue alone.
#[derive(Debug, thiserror::Error)]
pub enum RecoverError {
    /// It must not.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// It was removed, or has lost its data.
    #[error(transparent)]
    Formation(#[from] FormationError),
    /// Root cannot take the rights of the node.
    #[error("cannot work as the owner of the data directory")]
    Owner(#[source] io::Error),
    /// It cannot ask the others.
    #[error("cannot use the certificates")]
    Tls(#[from] TlsError),
    /// Its data cannot be read or written.
    #[error(transparent)]
    Renewal(#[from] RenewalError),
    /// It is recovered, and writes this file at its next start.
    #[error("the node is recovered, but its list of members is not written: start it")]
    Member(#[from] WriteError),
}

impl RecoverError {
    /// The message of this error, for a node whose commands need these flags.
    pub fn message(&self, flags: &NodeFlags) -> String {
        match self {
            Self::Refused(Refusal::Excluded { name }) => loss::excluded(name, flags),
            Self::Formation(error) => error.message(flags),
            _ => self.to_string(),
        }
    }
}

/// How long the other nodes, and the folder of the third vote, have for an answer.
const ANSWER_TIME: Duration = Duration::from_secs(5);

/// How often a node is asked in that time, and the pause after a failure.
const ATTEMPTS: u32 = 3;
const PAUSE: Duration = Duration::from_millis(100);

impl<'a> Survivor<'a> {
    /// Reads the whole log of the node, and asks the other members and the third vote. Changes no state.
    ///
    /// # Errors
    /// [`RecoverError`].
    pub async fn examine(
        config: &'a Config,
        environment: &'a Environment,
    ) -> Result<Self, RecoverError> {
        let (disk, dir) = (&*environment.store.disk, &config.data_dir);
        refuse_removed(disk, dir)?;
        refuse_missing_log(disk, dir)?;
        let memory = MemoryLimit::new(environment.memory(config));
        let (store, logged) = as_owner(config, || {
            let store =
                sole_member::open(&environment.store, dir, config.cluster, config.id, memory);
            let store = store.map_err(RenewalError::from)?;
            let logged = sole_member::read_log(&store, &environment.store, dir)?;
            Ok((store, logged))
        })?;
        let loss = survey(config, environment, &logged).await?.judge(&logged)?;
        Ok(Self {
            config,
            environment,
            store,
            logged,
            loss,
        })
    }

    /// Makes the node the only member, and deletes the file of the third vote.
    ///
    /// # Errors
    /// The disk fails.
    pub async fn recover(self) -> Result<Recovered, RecoverError> {
        let Self {
            config,
            environment,
            store,
            logged,
            loss,
        } = self;
        let own = InitialMember {
            id: config.id,
            name: config.name.clone(),
            address: config.peer_address().to_owned(),
        };
        let (clock, cluster) = (&*environment.clock, config.cluster);
        let file = vote_file(&logged.membership).filter(|_| loss.has_read_vote_file());
        let lineage = ClusterId::new(clock.now(), clock.seed());
        let now = time_if_set(clock);
        let renewal = Renewal::of_survivor(logged, cluster, own.clone(), now, lineage)?;
        let revision = renewal.state.revision();
        as_owner(config, || {
            Ok(renewal.write(&environment.store, &config.data_dir, Some(store))?)
        })?;
        let deleted = match file {
            Some(file) => in_folder(config, environment, file, VoteFolder::delete).await,
            None => Ok(()),
        };
        if config.stage.is_some() {
            let member = MemberFile {
                cluster,
                id: own.id,
                stage: Stage::Belongs,
                members: vec![own],
            };
            as_owner(config, || Ok(member.write(&config.data_dir)?))?;
        }
        Ok(Recovered {
            revision,
            vote_file_problem: deleted.err(),
        })
    }
}

/// Does `work` with the rights of the node. The folder of the third vote may need those of root.
fn as_owner<T>(
    config: &Config,
    work: impl FnOnce() -> Result<T, RecoverError>,
) -> Result<T, RecoverError> {
    let _owner = AsOwner::of(&config.data_dir).map_err(RecoverError::Owner)?;
    work()
}

/// Asks the other members and the third vote, all at once.
async fn survey(
    config: &Config,
    environment: &Environment,
    logged: &Logged,
) -> Result<Survey, RecoverError> {
    let certificates = Certificates::load(config, environment).await?;
    let dialer = Dialer {
        network: Arc::clone(&environment.network),
        tls: certificates.current(),
        timing: Timing::default(),
    };
    let (cluster, node) = (config.cluster, config.id);
    let peers = Peers::new(Peer { cluster, node }, None, dialer, &config.initial);
    peers.set_members(&logged.members);
    let lineage = read_lineage(&*environment.store.disk, &config.data_dir, cluster, true)?;
    peers.set_lineage(lineage.unwrap_or(cluster));
    peers.set_member_since(logged.last.map_or(0, |last| last.index));

    let (peers, deadline) = (&peers, Instant::now() + ANSWER_TIME);
    let others = nodes_of(&logged.membership).into_iter();
    let answers = others
        .filter(|other| other.id != node)
        .map(|other| async move {
            for _ in 0..ATTEMPTS {
                match peers.status(other.id, deadline).await {
                    // One without a log has lost its data.
                    Ok(status) => return status.initialized.then_some((other.id, status)),
                    Err(error) => tracing::debug!(node = %other.name, %error, "no answer"),
                }
                sleep(PAUSE).await;
            }
            None
        });
    let file = async {
        let id = vote_file(&logged.membership)?;
        Some(in_folder(config, environment, id, VoteFolder::poll).await)
    };
    let (answers, vote_file) = tokio::join!(join_all(answers), file);
    let keys = AuthorityKeys::new(&config.data_dir, cluster);
    let signing = signing_certificate(&logged.projection);
    Ok(Survey {
        lacks_key: signing.is_some_and(|signing| !matches!(keys.read(&signing), Ok(Some(_)))),
        own: node,
        name: config.name.clone(),
        answers: answers.into_iter().flatten().collect(),
        is_excluded: peers.until_excluded().now_or_never().is_some(),
        vote_file,
    })
}

fn vote_file(membership: &RaftMembership) -> Option<VoteFileId> {
    let mut members = membership.nodes();
    members.find_map(|(_, member)| VoteFileId::from_address(&member.address))
}

/// Uses the folder of the third vote on a thread, because it may never answer.
async fn in_folder<T: Send + 'static>(
    config: &Config,
    environment: &Environment,
    file: VoteFileId,
    call: fn(&mut VoteFolder) -> Result<T, FolderError>,
) -> Result<T, String> {
    let path = config.vote_folder.clone();
    let path = path.ok_or("this node has no tiebreaker folder")?;
    let mut folder = VoteFolder::new(Arc::clone(&environment.vote_folders), path, file, config.id);
    let called = run_on_thread(environment.store.work, "vote-folder", move || {
        call(&mut folder)
    });
    match timeout(ANSWER_TIME, called).await {
        Ok(Ok(result)) => result.map_err(|error| chain(&error)),
        Ok(Err(error)) => Err(chain(&error)),
        Err(_) => Err("the tiebreaker folder does not answer".to_owned()),
    }
}
