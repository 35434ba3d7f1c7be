//! Streams a backup, and derives the recovery key.
//!
//! A thread encodes one frozen view as the client reads it, so a backup needs a few frames of memory, and no disk.

use super::auth::{Permission, caller};
use super::cluster::ClusterApi;
use super::streaming::AnswerStream;
use super::{grpc_status, metadata};
use crate::certificates::signing_certificate;
use crate::{backup, limits};
use bytes::Bytes;
use futures::future::ready;
use futures::{StreamExt as _, stream};
use hosts::Projection;
use hosts::backup::FileName;
use hosts::error_chain::chain;
use identity::issue::Authority;
use identity::pem_files::read_certificates;
use identity::recovery_key::RecoveryKey;
use proto::cluster::{
    BackupRequest, BackupResponse, GetRecoveryKeyRequest, GetRecoveryKeyResponse,
};
use proto::convert::Consistency;
use raft_store::blocking::{run_blocking, run_on_thread};
use raft_store::disk::Work;
use std::io;
use std::sync::Arc;
use tokio::sync::mpsc;
use tokio::time::timeout_at;
use tonic::{Code, Request, Response, Status};

impl ClusterApi {
    pub(super) async fn stream_backup(
        &self,
        request: Request<BackupRequest>,
    ) -> Result<Response<AnswerStream<BackupResponse>>, Status> {
        let by = caller(&request, Permission::Manage)?;
        let (metadata, _, BackupRequest { local }) = request.into_parts();
        let consistency = match local {
            true => Consistency::Local,
            false => Consistency::Linearizable,
        };
        let deadline = metadata::deadline(&metadata, limits::CALL_TIME);
        let turn = Arc::clone(&self.backups).acquire_owned();
        let Ok(Ok(turn)) = timeout_at(deadline, turn).await else {
            let message = format!(
                "this node sends {} backups already: try again later",
                limits::BACKUPS_AT_ONCE
            );
            return Err(grpc_status::refused(Code::Unavailable, "BUSY", message));
        };
        let view = self.hosts.view(&metadata, consistency).await?;
        let authority = match consistency {
            Consistency::Linearizable => self.authority(&view.projection).await?,
            // Without a majority, this node cannot know that its trust table is the current one.
            Consistency::Local => None,
        };
        let (cluster, now) = (self.enrolment.own.cluster, self.hosts.clock.now());
        let revision = view.projection.revision();
        let first = BackupResponse {
            file_name: FileName::new(cluster.as_u128(), revision.get(), now).to_string(),
            digest: view.projection.digest().to_string(),
            has_authority_key: authority.is_some(),
            chunk: Bytes::new(),
        };
        tracing::info!(%by, %revision, "a backup is requested");
        let chunks = from_thread(move |sender| {
            let _turn = turn;
            backup::write(
                cluster,
                &view,
                authority.as_deref(),
                now,
                &mut |bytes: &[u8]| {
                    let sent = sender.blocking_send(Bytes::copy_from_slice(bytes));
                    sent.map_err(|_| io::Error::from(io::ErrorKind::BrokenPipe))
                },
            )
        });
        let answers = stream::iter([Ok(first)]).chain(chunks).boxed();
        Ok(self.hosts.respond_at(answers, revision))
    }

    pub(super) async fn recovery_key(
        &self,
        request: Request<GetRecoveryKeyRequest>,
    ) -> Result<Response<GetRecoveryKeyResponse>, Status> {
        let by = caller(&request, Permission::Manage)?;
        let view = self
            .hosts
            .view(request.metadata(), Consistency::Linearizable)
            .await?;
        let Some(authority) = self.authority(&view.projection).await? else {
            let message = "the cluster issues no certificates, so it has no recovery key";
            return Err(grpc_status::refused(
                Code::NotFound,
                "NO_RECOVERY_KEY",
                message,
            ));
        };
        tracing::info!(%by, "the recovery key is sent");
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
            let message = format!("{} {why}", self.cluster.members.own.name);
            grpc_status::refused(Code::Unavailable, "NO_AUTHORITY_KEY", message)
        };
        for certificate in &certificates {
            match self.enrolment.authorities.here(certificate).await {
                Ok(None) => {}
                Ok(found) => return Ok(found),
                Err(error) => return Err(lacks(chain(&error))),
            }
        }
        match is_needed {
            true => Err(lacks("lacks the key of the cluster's authority".to_owned())),
            false => Ok(None),
        }
    }
}

/// Runs `write` on a thread, and streams what it sends. Its sends fail when the client has left, or has stopped
/// reading; the stream then ends with an error.
fn from_thread(
    write: impl FnOnce(mpsc::Sender<Bytes>) -> io::Result<()> + Send + 'static,
) -> AnswerStream<BackupResponse> {
    let (made, mut pieces) = mpsc::channel(1);
    let (sender, mut receiver) = mpsc::channel(1);
    // A task, because nothing polls the stream of a client that does not read.
    let pass_on = async move {
        while let Some(piece) = pieces.recv().await {
            if sender
                .send_timeout(piece, limits::BACKUP_STALL)
                .await
                .is_err()
            {
                let seconds = limits::BACKUP_STALL.as_secs();
                let message = format!("the backup was not read for {seconds} s");
                return Err(grpc_status::refused(Code::Unavailable, "BUSY", message));
            }
        }
        Ok(())
    };
    let task = tokio::spawn(async move {
        // Never inline: `write` waits for this task.
        let thread = run_on_thread(Work::Threads, "backup", move || write(made));
        let (written, passed) = tokio::join!(thread, pass_on);
        passed?;
        written
            .and_then(|written| written)
            .map_err(grpc_status::internal)
    });
    let end = stream::once(task).filter_map(|ended| {
        let ended: Result<(), Status> =
            ended.unwrap_or_else(|cause| Err(grpc_status::internal(cause)));
        ready(ended.err().map(Err))
    });
    let chunks = stream::poll_fn(move |context| receiver.poll_recv(context)).map(|chunk| {
        Ok(BackupResponse {
            chunk,
            ..BackupResponse::default()
        })
    });
    chunks.chain(end).boxed()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::sync::oneshot;

    #[tokio::test(start_paused = true)]
    async fn a_backup_that_is_not_read_holds_few_pieces_and_ends_with_an_error() {
        let (ended, count) = oneshot::channel();
        let unread = from_thread(move |sender| {
            let sent = (0..100).take_while(|_| sender.blocking_send(Bytes::new()).is_ok());
            ended.send(sent.count()).unwrap();
            Ok(())
        });
        assert!(count.await.unwrap() <= 3);
        let error = unread.collect::<Vec<_>>().await.pop().unwrap().unwrap_err();
        assert!(error.message().contains("was not read"), "{error:?}");
    }
}
