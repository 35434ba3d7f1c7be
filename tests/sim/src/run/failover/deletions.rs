//! The operator deletes hosts of a name that stays, and restores them with undos and rollbacks.

use super::{KEPT, Operator};
use hosts::Revision;
use proto::failover::DeleteFailoverRequest;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::history::UndoChangeRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::v1::hosts_service_client::HostsServiceClient;
use proto::v1::{CreateSnapshotRequest, DeleteHostRequest, RollbackToSnapshotRequest};
use std::time::Duration;
use tokio::time::sleep;
use tonic::transport::Channel;
use tonic::{Response, Status};

impl Operator {
    /// One round. After a failed call, the next round sets the name again.
    pub(super) async fn delete_and_restore(&mut self) -> Option<()> {
        let set = self.kept.clone();
        let set = self.ask(async |node| FailoverServiceClient::new(node).set_failover(set).await);
        let mut hosts = set.await?.into_inner().names.pop()?.candidates;
        // Those of users would soon reach the small limit.
        let create = CreateSnapshotRequest {
            trigger: hosts::Label::before_apply().to_string(),
            ..CreateSnapshotRequest::default()
        };
        let created =
            self.ask(async |node| HostsServiceClient::new(node).create_snapshot(create).await);
        let snapshot_id = created.await?.into_inner().snapshot_id;
        let mut deletions = Vec::new();
        if self.rng.percent(25) {
            let request = DeleteFailoverRequest {
                name: KEPT.name.into(),
                site: String::new(),
            };
            let ended = self.change(async |node| {
                FailoverServiceClient::new(node)
                    .delete_failover(request)
                    .await
            });
            deletions.extend(ended.await);
            hosts.clear();
        }
        for host in hosts {
            if host.standing == "answer" || self.rng.percent(40) {
                let request = DeleteHostRequest {
                    id: host.host_id,
                    ..Default::default()
                };
                let deleted = self
                    .change(async |node| HostsServiceClient::new(node).delete_host(request).await);
                deletions.extend(deleted.await);
            }
        }
        sleep(Duration::from_millis(self.rng.within(0, 1500))).await;
        if self.rng.percent(50) {
            for revision in deletions {
                self.undo(revision).await;
            }
            return Some(());
        }
        let request = RollbackToSnapshotRequest {
            snapshot_id,
            dry_run: None,
        };
        let back = self.change(async |node| {
            HostsServiceClient::new(node)
                .rollback_to_snapshot(request)
                .await
        });
        let back = back.await?;
        let forth = self.undo(back).await?;
        self.undo(forth).await.map(drop)
    }

    async fn undo(&mut self, revision: Revision) -> Option<Revision> {
        let request = UndoChangeRequest {
            revision: revision.get(),
            ..Default::default()
        };
        self.change(async |node| HistoryServiceClient::new(node).undo_change(request).await)
            .await
    }

    /// Makes a change, and returns its revision.
    async fn change<T>(
        &mut self,
        call: impl AsyncFnOnce(Channel) -> Result<Response<T>, Status>,
    ) -> Option<Revision> {
        proto::metadata::revision(self.ask(call).await?.metadata())
    }
}
