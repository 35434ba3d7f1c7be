//! Writes the pinned keys that no admission has written: that of the first node, and those of the administrators of
//! nodes.
//!
//! Without a pinned key, a thief of the authority's key could take such an identity, and a new authority would lock out
//! its owner. Certificates made by hand get none: their owner may replace their keys.
//!
//! An upgrade alone changes nothing in the log, so a node waits for a change that raises the record format. A leader that
//! prepares a rotation does not wait: its own pinned key is that change.

use super::{EnrolError, Enrolment, administrator, format_in_use, open_certificates};
use cluster::forward::WriteError;
use hosts::error_chain::chain;
use hosts::trust::{TrustCommand, node_identity};
use hosts::{Actor, Rejection, Sha256};
use identity::pem_files::read_certificates;
use identity::tls::is_of_cluster;
use identity::uri_name::{Caller, ClusterId};
use identity::x509::Certificate;
use raft_store::Applied;
use raft_store::blocking::run_blocking;
use raft_store::record::RECOVERY;
use rustls_pki_types::CertificateDer;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// Timeout of an attempt.
const WRITE_TIME: Duration = Duration::from_secs(5);

/// Pause after an attempt that has failed.
const RETRY: Duration = Duration::from_secs(1);

impl Enrolment {
    /// Writes the pinned keys for the certificates of this node and of its administrator, in these files, once the
    /// trust table has authorities. An attempt that fails is repeated.
    pub async fn write_missing_pinned_keys(self: Arc<Self>, files: [Option<PathBuf>; 2]) {
        let mut applied = self.reads.follow();
        let is_due = |state: &Arc<Applied>| {
            let hosts = &state.projection;
            hosts.authorities().next().is_some() && format_in_use(hosts) >= RECOVERY
        };
        let is_running = tokio::select! {
            is_running = async { applied.wait_for(is_due).await.is_ok() } => is_running,
            () = self.prepares_rotation.notified() => true,
        };
        if !is_running {
            return;
        }
        let identities = [
            Some(node_identity(self.own.node)),
            administrator(&self.members.own.name, self.own.node),
        ];
        for (identity, file) in identities.into_iter().zip(files) {
            let (Some(identity), Some(file)) = (identity, file) else {
                continue;
            };
            while let Err(error) = self.write_pinned_key(&identity, &file).await {
                if matches!(
                    error,
                    EnrolError::Write(WriteError::Rejected(Rejection::Trust(_)))
                ) {
                    tracing::warn!(%identity, error = chain(&error), "this identity gets no pass");
                    break;
                }
                tracing::debug!(%identity, %error, "this identity has no pass yet");
                sleep(RETRY).await;
            }
        }
    }

    async fn write_pinned_key(&self, identity: &Actor, file: &Path) -> Result<(), EnrolError> {
        if self.reads.local().projection.pinned_key(identity).is_some() {
            return Ok(());
        }
        let (file, cluster, identity) = (file.to_owned(), self.own.cluster, identity.clone());
        let (owner, open) = (
            identity.clone(),
            open_certificates(&self.reads.local().projection),
        );
        let read = run_blocking(self.work, move || issued_key(&file, cluster, &open, &owner));
        let Some(key) = read.await? else {
            tracing::debug!(%identity, "this machine has no certificate that the cluster has issued for this identity");
            return Ok(());
        };
        let pinned_key = TrustCommand::RenewPinnedKey {
            identity,
            old: key,
            new: key,
        };
        let written = self.change_as_node(pinned_key, None, Instant::now() + WRITE_TIME);
        written.await.map(drop)
    }
}

/// The key in the certificate in `file`, if `cluster` has issued it to `identity`. `open` are its authorities.
fn issued_key(
    file: &Path,
    cluster: ClusterId,
    open: &[CertificateDer<'_>],
    identity: &Actor,
) -> Option<Sha256> {
    let chain = read_certificates(file).ok()?;
    let certificate = Certificate::parse(chain.first()?).ok()?;
    let owner = Caller::of(&certificate).ok()?;
    let fits =
        is_of_cluster(&chain, open) && owner.cluster == cluster && owner.actor() == *identity;
    fits.then(|| certificate.key_hash())
}
