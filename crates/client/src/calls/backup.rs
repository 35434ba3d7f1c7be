//! Calls for a backup and for the recovery key.

use crate::retry::DOMAIN;
use crate::{Client, READ, STREAM, request};
use proto::cluster::cluster_service_client::ClusterServiceClient as Service;
use proto::cluster::{BackupRequest, BackupResponse, GetRecoveryKeyRequest};
use proto::convert::Consistency;
use reports::failure::Failure;
use std::cell::RefCell;
use std::ops::ControlFlow;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};

impl Client {
    /// Passes the messages of a backup to `take`, until it breaks or fails. If a node fails, the next one begins again:
    /// only the first message of each has a file name.
    pub async fn backup(
        &mut self,
        consistency: Consistency,
        take: impl FnMut(BackupResponse) -> Result<ControlFlow<()>, Failure>,
    ) -> Result<(), Failure> {
        let take = RefCell::new(take);
        self.read(
            "make a backup",
            self.limit(STREAM),
            async |channel, attempt| {
                let local = consistency == Consistency::Local;
                let message = request(BackupRequest { local }, None, attempt)?;
                let answer = Service::new(channel).backup(message).await;
                let mut stream = answer.map_err(try_another_if_old)?.into_inner();
                while let Some(message) = stream.message().await? {
                    let taken = (*take.borrow_mut())(message);
                    match taken {
                        Ok(ControlFlow::Continue(())) => {}
                        ended => return Ok(ended.map(drop)),
                    }
                }
                Ok(Ok(()))
            },
        )
        .await?
    }

    /// Reads the recovery key.
    pub async fn recovery_key(&mut self) -> Result<String, Failure> {
        let answer = self
            .read(
                "get the recovery key",
                self.limit(READ),
                async |channel, attempt| {
                    let message = request(GetRecoveryKeyRequest {}, None, attempt)?;
                    let answer = Service::new(channel).get_recovery_key(message).await;
                    answer.map_err(try_another_if_old)
                },
            )
            .await?;
        Ok(answer.into_inner().recovery_key)
    }
}

/// Each node answers these calls by itself, so one of this version is enough.
fn try_another_if_old(status: Status) -> Status {
    if status.code() != Code::Unimplemented {
        return status;
    }
    let message = "the node runs an earlier version, which makes no backups: upgrade it";
    let details = ErrorDetails::with_error_info("OLD_VERSION", DOMAIN, []);
    Status::with_error_details(Code::Unavailable, message, details)
}
