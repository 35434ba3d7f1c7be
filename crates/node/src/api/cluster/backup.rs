//! Streams a backup, and derives the recovery key.
//!
//! A thread encodes one frozen view as the client reads it, so a backup needs a few frames of memory, and no disk.

use super::ClusterApi;
use crate::api::auth::Permission;
use crate::api::call::{Call, CallResult, StreamResult};
use crate::api::grpc_status;
use crate::api::streaming::AnswerStream;
use bytes::Bytes;
use futures::{StreamExt as _, stream};
use hosts::Projection;
use hosts::backup::FileName;
use hosts::error_chain::chain;
use identity::issue::Authority;
use identity::pem_files::read_certificates;
use identity::recovery_key::RecoveryKey;
use membership::certificates::signing_certificate;
use membership::recovery::backup;
use node_config::limits;
use parking_lot::Mutex;
use proto::Reason;
use proto::cluster::{
    BackupRequest, BackupResponse, GetRecoveryKeyRequest, GetRecoveryKeyResponse,
};
use proto::convert::Consistency;
use raft_store::blocking::run_blocking;
use std::sync::{Arc, mpsc};
use std::time::Duration;
use std::{io, thread};
use tokio::time::timeout_at;
use tonic::{Code, Request, Status};

impl ClusterApi {
    pub(super) async fn stream_backup(
        &self,
        request: Request<BackupRequest>,
    ) -> StreamResult<BackupResponse> {
        let (call, BackupRequest { local }) = Call::open(request, Permission::Manage)?;
        let consistency = match local {
            true => Consistency::Local,
            false => Consistency::Linearizable,
        };
        let turn = Arc::clone(&self.backups).acquire_owned();
        let Ok(Ok(turn)) = timeout_at(call.deadline(), turn).await else {
            let message = format!(
                "this node sends {} backups already: try again later",
                limits::BACKUPS_AT_ONCE
            );
            return Err(grpc_status::refused(
                Code::Unavailable,
                Reason::Busy,
                message,
            ));
        };
        let view = self.hosts.view(&call.metadata, consistency).await?;
        let authority = match consistency {
            Consistency::Linearizable => self.authority(&view.projection).await?,
            // Without a majority, this node cannot know that its trust table is the current one.
            Consistency::Local => None,
        };
        let (cluster, now) = (self.enrolment.own.cluster, self.hosts.clock.now());
        let revision = view.projection.revision();
        let domain_rules = self.cluster.domain_rules_for_backup(&view.projection);
        let first = BackupResponse {
            file_name: FileName::new(cluster.as_u128(), revision.get(), now).to_string(),
            digest: view.projection.digest().to_string(),
            has_authority_key: authority.is_some(),
            domain_rules: domain_rules.clone().into_iter().collect(),
            chunk: Bytes::new(),
        };
        tracing::info!(by = %call.by, %revision, "a backup is requested");
        let chunks = from_thread(limits::BACKUP_STALL, move |take| {
            let _turn = turn;
            backup::write(
                cluster,
                &view,
                domain_rules,
                authority.as_deref(),
                now,
                take,
            )
        })?;
        let answers = stream::iter([Ok(first)]).chain(chunks).boxed();
        Ok(self.hosts.respond_at(answers, revision))
    }

    pub(super) async fn recovery_key(
        &self,
        request: Request<GetRecoveryKeyRequest>,
    ) -> CallResult<GetRecoveryKeyResponse> {
        let (call, _) = Call::open(request, Permission::Manage)?;
        let view = self.hosts.view(&call.metadata, Consistency::Linearizable);
        let view = view.await?;
        let Some(authority) = self.authority(&view.projection).await? else {
            let message = "the cluster issues no certificates, so it has no recovery key";
            return Err(grpc_status::refused(
                Code::NotFound,
                Reason::NoRecoveryKey,
                message,
            ));
        };
        tracing::info!(by = %call.by, "the recovery key is sent");
        let recovery_key = RecoveryKey::of(&authority).to_string();
        Ok(self
            .hosts
            .respond(GetRecoveryKeyResponse { recovery_key }, &view))
    }

    /// The authority that signs; `None` if the cluster issues no certificates.
    async fn authority(&self, hosts: &Projection) -> Result<Option<Arc<Authority>>, Status> {
        let signing = signing_certificate(hosts);
        let is_needed = signing.is_some();
        let certificates = match signing {
            Some(certificate) => vec![certificate],
            // Until the first invitation, only the files of the node have the authority of `cluster init`.
            None => {
                let ca = self.enrolment.ca.clone();
                let read = run_blocking(self.hosts.work, move || read_certificates(&ca)).await;
                let read = read.map_err(grpc_status::internal)?;
                read.map_err(|error| grpc_status::internal(chain(&error)))?
            }
        };
        let lacks = |why: String| {
            let message = format!("{} {why}", self.handles.members.own.name);
            grpc_status::refused(Code::Unavailable, Reason::NoAuthorityKey, message)
        };
        for certificate in &certificates {
            match self.enrolment.authorities.here(certificate).await {
                Ok(None) => {}
                Ok(found) => return Ok(found),
                Err(error) => return Err(lacks(chain(&error))),
            }
        }
        match is_needed {
            true => Err(lacks("lacks the cluster's CA key".to_owned())),
            false => Ok(None),
        }
    }
}

/// Takes the next bytes of a backup.
type Take<'a> = dyn FnMut(&[u8]) -> io::Result<()> + Send + Sync + 'a;

/// Runs `write` on a thread, and streams its pieces. The thread waits until each is taken. It ends when the client has
/// left, or has taken none for `stall`; the stream then ends with an error.
fn from_thread(
    stall: Duration,
    write: impl FnOnce(&mut Take<'_>) -> io::Result<()> + Send + 'static,
) -> Result<AnswerStream<BackupResponse>, Status> {
    // Each has one message at most, and the error.
    let (sender, pieces) = futures::channel::mpsc::unbounded::<io::Result<Bytes>>();
    let (taken, was_taken) = mpsc::channel::<()>();
    let run = move || {
        let was_taken = Mutex::new(was_taken);
        let written = write(&mut |bytes: &[u8]| {
            let sent = sender.unbounded_send(Ok(Bytes::copy_from_slice(bytes)));
            let was_taken = was_taken.lock();
            match sent.is_ok() && was_taken.recv_timeout(stall).is_ok() {
                true => Ok(()),
                false => Err(io::Error::other(
                    "the client has stopped reading the backup",
                )),
            }
        });
        if let Err(error) = written {
            tracing::info!(%error, "a backup is incomplete");
            // This fails if the client has left.
            sender.unbounded_send(Err(error)).ok();
        }
    };
    let thread = thread::Builder::new().name("backup".to_owned());
    thread.spawn(run).map_err(grpc_status::internal)?;
    let chunks = pieces.map(move |piece| {
        // This fails if the thread has ended.
        taken.send(()).ok();
        let message = |chunk| BackupResponse {
            chunk,
            ..BackupResponse::default()
        };
        piece.map(message).map_err(grpc_status::internal)
    });
    Ok(chunks.boxed())
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[tokio::test]
    async fn a_backup_that_is_not_read_holds_one_piece_and_ends_with_an_error() {
        let (ended, has_ended) = oneshot::channel();
        let unread = from_thread(Duration::from_millis(1), move |take| {
            let written = (0..100).try_for_each(|_| take(b"piece"));
            ended.send(()).unwrap();
            written
        });
        has_ended.await.unwrap();
        let messages: Vec<_> = unread.unwrap().collect().await;
        let [Ok(_), Err(error)] = messages.as_slice() else {
            panic!("{messages:?}");
        };
        assert!(error.message().contains("stopped reading"), "{error:?}");
    }
}
