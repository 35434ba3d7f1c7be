//! The keys of the cluster's authorities, which all voters have.
//!
//! A key is on a majority of the voters before the trust table names its certificate, and on every node before it
//! votes. So every leader can sign, and no single failure destroys a key.
//!
//! The third vote of two nodes is a file and has no keys. While this node holds it, every majority contains this node, so
//! the file counts like one more copy here. The other node gets the key when it is back: each voter looks for a key that it
//! lacks.

use super::{AuthorityKeyError, AuthorityKeys};
use cluster::forward::WriteError;
use cluster::peers::Peers;
use cluster::third_vote::ThirdVote;
use hosts::error_chain::chain;
use hosts::trust::{Accepts, AuthorityCertificate, TrustRejection};
use hosts::{Projection, Rejection};
use identity::issue::{Authority, PkiError};
use identity::uri_name::Peer;
use proto::concurrent::join_all;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::disk::Work;
use rustls_pki_types::CertificateDer;
use std::sync::Arc;
use std::time::Duration;
use third_vote::is_third_vote;
use tokio::sync::watch;
use tokio::task::JoinError;
use tokio::time::{Instant, sleep};

/// The authorities, and the nodes that have their keys.
#[derive(Debug)]
pub struct Authorities {
    /// This node.
    pub own: Peer,
    /// The keys on its disk.
    pub keys: AuthorityKeys,
    /// The other nodes.
    pub peers: Arc<Peers>,
    /// The third vote, as this node uses it.
    pub third_vote: Arc<ThirdVote>,
    /// The trust table, and the members.
    pub applied: watch::Receiver<Arc<Applied>>,
    /// Where files are read and written.
    pub work: Work,
}

/// Why the key of an authority cannot be read or shared.
#[derive(Debug, thiserror::Error)]
pub enum AuthorityError {
    /// The trust table has no authority, or members are too old for one.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// No voter that answers has the key that signs.
    #[error("no node that answers has the cluster's CA key: start the other nodes")]
    NoKey,
    /// Another node did not store a key.
    #[error("{node} did not store the cluster's CA key: {cause}")]
    KeyNotShared { node: String, cause: String },
    /// This node's keys cannot be used.
    #[error(transparent)]
    Keys(#[from] AuthorityKeyError),
    /// The key from another node does not belong to the certificate.
    #[error(transparent)]
    InvalidKey(#[from] PkiError),
    /// A thread panicked.
    #[error("a thread has panicked")]
    Panicked(#[from] JoinError),
}

/// How long the other voters may take to send or store a key.
const FETCH_TIME: Duration = Duration::from_secs(5);

/// Pause after an attempt to get a key.
const RETRY: Duration = Duration::from_secs(10);

/// Pause between two looks at the state: it changes with every write.
const PAUSE: Duration = Duration::from_millis(500);

impl Authorities {
    /// Gets the key that signs whenever this voter lacks it: the voter may have been away when the others got the key.
    /// Deletes the keys of replaced authorities. Repeats an attempt that fails, and returns when the state machine ends.
    pub async fn complete(self: Arc<Self>) {
        let mut applied = self.applied.clone();
        let mut complete = None;
        loop {
            let newest = Arc::clone(&applied.borrow_and_update());
            let version = (
                newest.projection.trust_digest(),
                *newest.membership.log_id(),
            );
            let is_complete = complete == Some(version) || self.has_right_keys(&newest).await;
            // It would keep replaced hosts in memory.
            drop(newest);
            if !is_complete {
                sleep(RETRY).await;
                continue;
            }
            complete = Some(version);
            if applied.changed().await.is_err() {
                return;
            }
            sleep(PAUSE).await;
        }
    }

    async fn has_right_keys(&self, newest: &Applied) -> bool {
        let has_key = self.has_key(newest).await;
        let deleted = self.delete_replaced(&newest.projection).await;
        if let Err(error) = &deleted {
            tracing::warn!(
                error = chain(error),
                "the key of a replaced CA is not deleted yet"
            );
        }
        has_key && deleted.is_ok()
    }

    async fn delete_replaced(&self, hosts: &Projection) -> Result<(), AuthorityError> {
        let newest = hosts.authorities().next_back();
        let Some((signing, link)) =
            newest.and_then(|one| Some((der(&one.certificate), one.link.clone()?)))
        else {
            return Ok(());
        };
        let replaced = hosts
            .authorities()
            .filter(|one| one.accepts != Accepts::Anyone);
        let replaced: Vec<_> = replaced.map(|one| der(&one.certificate)).collect();
        let keys = self.keys.clone();
        let delete = move || keys.delete_replaced(&replaced, &signing, link.as_der());
        let deleted = run_blocking(self.work, delete).await??;
        if deleted > 0 {
            tracing::info!(deleted, "the keys of replaced CAs are deleted");
        }
        Ok(())
    }

    /// Whether this node has the key that signs, if necessary from another voter, or needs none.
    async fn has_key(&self, newest: &Applied) -> bool {
        let hosts = &newest.projection;
        let votes = newest.membership.voter_ids().any(|id| id == self.own.node);
        let signs = votes
            && hosts
                .authorities()
                .any(|authority| authority.accepts == Accepts::Anyone);
        if !signs {
            return true;
        }
        let found = self.signing(hosts, Instant::now() + FETCH_TIME).await;
        if let Err(error) = &found {
            tracing::debug!(%error, "this node lacks the cluster's CA key");
        }
        found.is_ok()
    }

    /// Gives all keys to node `id`, which is about to vote, and returns when it has stored them.
    ///
    /// # Errors
    /// This node lacks the key that signs, or the other one does not confirm a key.
    pub async fn share(&self, id: u64, deadline: Instant) -> Result<(), AuthorityError> {
        let applied = Arc::clone(&self.applied.borrow());
        let hosts = &applied.projection;
        if hosts.authorities().next().is_none() {
            return Ok(());
        }
        self.signing(hosts, deadline).await?;
        for certificate in open_certificates(hosts) {
            if let Some(authority) = self.here(&certificate).await? {
                self.give(&authority, id, deadline).await?;
            }
        }
        Ok(())
    }

    /// The newest authority that accepts anyone. A voter that lacks its key gets it from another one.
    pub async fn signing(
        &self,
        hosts: &Projection,
        deadline: Instant,
    ) -> Result<Arc<Authority>, AuthorityError> {
        let missing = WriteError::Rejected(Rejection::Trust(TrustRejection::NoAuthority));
        let certificate = signing_certificate(hosts).ok_or(missing)?;
        if let Some(authority) = self.here(&certificate).await? {
            return Ok(authority);
        }
        for id in self.voters().into_iter().filter(|id| !is_third_vote(*id)) {
            let fetched = self.peers.fetch_authority(id, &certificate, deadline);
            if let Ok(key) = fetched.await {
                let fetched = Authority::from_der(self.own.cluster, &certificate, &key)?;
                let authority = Arc::new(fetched);
                self.give(&authority, self.own.node, deadline).await?;
                return Ok(authority);
            }
        }
        Err(AuthorityError::NoKey)
    }

    /// Stores the key of a new authority on a majority of the voters.
    pub(crate) async fn spread(
        &self,
        authority: &Arc<Authority>,
        deadline: Instant,
    ) -> Result<(), AuthorityError> {
        let voters = self.voters();
        let (files, nodes): (Vec<u64>, Vec<u64>) =
            voters.iter().partition(|id| is_third_vote(**id));
        // A node that is off must not use up the time of the others, or that for the change.
        let deadline = deadline.min(Instant::now() + FETCH_TIME);
        let given = join_all(nodes.iter().map(|id| self.give(authority, *id, deadline))).await;
        let mut stored = usize::from(!files.is_empty() && self.third_vote.is_held());
        let mut failed = None;
        for (id, given) in nodes.iter().zip(given) {
            match given {
                Ok(()) => stored += 1,
                // What this node lacks is more useful to know than that another one does not answer.
                Err(error) if *id == self.own.node => failed = Some(error),
                Err(error) => failed = failed.or(Some(error)),
            }
        }
        match failed {
            Some(error) if stored <= voters.len() / 2 => Err(error),
            _ => Ok(()),
        }
    }

    /// The authority with this certificate, if this node has its key.
    pub async fn here(
        &self,
        certificate: &CertificateDer<'static>,
    ) -> Result<Option<Arc<Authority>>, AuthorityError> {
        let (keys, certificate) = (self.keys.clone(), certificate.clone());
        let read = run_blocking(self.work, move || keys.read(&certificate)).await??;
        Ok(read.map(Arc::new))
    }

    /// Stores a key on node `id`.
    async fn give(
        &self,
        authority: &Arc<Authority>,
        id: u64,
        deadline: Instant,
    ) -> Result<(), AuthorityError> {
        if id == self.own.node {
            let (keys, authority) = (self.keys.clone(), Arc::clone(authority));
            return Ok(run_blocking(self.work, move || keys.write(&authority)).await??);
        }
        let given = self.peers.keep_authority(id, authority, deadline);
        given.await.map_err(|cause| AuthorityError::KeyNotShared {
            node: match self.peers.get(id) {
                Some(peer) => peer.name().to_owned(),
                None => format!("node {id}"),
            },
            cause: cause.to_string(),
        })
    }

    fn voters(&self) -> Vec<u64> {
        self.applied.borrow().membership.voter_ids().collect()
    }
}

/// The certificates of all authorities in the trust table, also replaced ones, the oldest first.
pub fn certificates(hosts: &Projection) -> Vec<CertificateDer<'static>> {
    let authorities = hosts.authorities();
    authorities
        .map(|authority| der(&authority.certificate))
        .collect()
}

/// The certificates of the authorities that were not replaced, the oldest first: those that a new machine trusts. The pin
/// of an invitation depends on their order.
pub fn open_certificates(hosts: &Projection) -> Vec<CertificateDer<'static>> {
    let open = hosts.open_authorities();
    open.map(|authority| der(&authority.certificate)).collect()
}

/// The certificate of the newest authority that accepts anyone.
pub fn signing_certificate(hosts: &Projection) -> Option<CertificateDer<'static>> {
    let mut newest = hosts.authorities().rev();
    let signing = newest.find(|authority| authority.accepts == Accepts::Anyone);
    signing.map(|authority| der(&authority.certificate))
}

fn der(certificate: &AuthorityCertificate) -> CertificateDer<'static> {
    CertificateDer::from(certificate.as_der().to_vec())
}
