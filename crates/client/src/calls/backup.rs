//! Calls for a backup and for the recovery key.

use super::{Cluster, start};
use crate::{Call, Client, READ, STREAM};
use proto::cluster::{
    BackupRequest, BackupResponse, GetRecoveryKeyRequest, ReportBackupRequest, ReportBackupResponse,
};
use proto::convert::Consistency;
use reports::failure::Failure;
use std::ops::ControlFlow;
use std::time::Duration;
use tokio::sync::Mutex;

impl Client {
    /// Passes the messages of a backup to `take`, until it breaks or fails. If a node fails, the next one begins again:
    /// only the first message of each has a file name.
    pub async fn backup(
        &mut self,
        consistency: Consistency,
        take: impl FnMut(BackupResponse) -> Result<ControlFlow<()>, Failure> + Send,
    ) -> Result<(), Failure> {
        let take = &Mutex::new(take);
        let local = consistency == Consistency::Local;
        let attempt = |transport, metadata| async move {
            let answer = start(
                transport,
                metadata,
                BackupRequest { local },
                Cluster::backup,
            )
            .await;
            let mut stream = answer?.into_inner();
            while let Some(message) = stream.message().await? {
                let taken = (*take.lock().await)(message);
                match taken {
                    Ok(ControlFlow::Continue(())) => {}
                    ended => return Ok(ended.map(drop)),
                }
            }
            Ok(Ok(()))
        };
        let call = Call::read("make a backup", self.limit(STREAM));
        self.call(call, attempt).await?
    }

    /// Tells a node the result of a backup.
    pub async fn report_backup(
        &mut self,
        report: ReportBackupRequest,
    ) -> Result<ReportBackupResponse, Failure> {
        let attempt = |transport, metadata| {
            start(transport, metadata, report.clone(), Cluster::report_backup)
        };
        let call = Call::read("report the backup", self.limit(Duration::from_secs(5)));
        Ok(self.call(call, attempt).await?.into_inner())
    }

    /// Reads the recovery key.
    pub async fn recovery_key(&mut self) -> Result<String, Failure> {
        let attempt = |transport, metadata| {
            let message = GetRecoveryKeyRequest {};
            start(transport, metadata, message, Cluster::get_recovery_key)
        };
        let call = Call::read("get the recovery key", self.limit(READ));
        Ok(self.call(call, attempt).await?.into_inner().recovery_key)
    }
}
