//! The hosts service of the fake node, with the calls for edit sessions and snapshots.

use super::{Service, invalid, rejected};
use futures::stream::{self, BoxStream, StreamExt as _};
use hosts::{Command, Host, HostPatch, HostRef, Outcome, Rejection};
use proto::convert::{Get, List, Search};
use proto::v1;
use proto::v1::hosts_service_server::HostsService;
use tonic::{Request, Response, Status};

impl HostsService for Service {
    async fn add_host(
        &self,
        request: Request<v1::AddHostRequest>,
    ) -> Result<Response<v1::AddHostResponse>, Status> {
        let id = self.enter("AddHost", &request).await?;
        let service = self.within(request.get_ref().edit_token.as_deref())?;
        let host = request.into_inner().try_into().map_err(|e| invalid(&e))?;
        let before = service.records()?;
        let answer = service.change(id, Command::AddHost(host)).await?;
        let host = host_of(&answer.outcome);
        let message = v1::AddHostResponse {
            id: host.id.to_string(),
            entry: Some(host.into()),
            warnings: service.warnings(&before)?,
        };
        Ok(self.answer(message, answer.revision))
    }

    async fn get_host(
        &self,
        request: Request<v1::GetHostRequest>,
    ) -> Result<Response<v1::GetHostResponse>, Status> {
        self.enter("GetHost", &request).await?;
        let service = self.within(request.get_ref().edit_token.as_deref())?;
        let Get { id, at, .. } = request.into_inner().try_into().map_err(|e| invalid(&e))?;
        let host = service.at(at)?.host(id).cloned();
        let host = host.ok_or_else(|| rejected(&Rejection::NotFound { id }))?;
        Ok(self.read(v1::GetHostResponse {
            entry: Some((&*host).into()),
        }))
    }

    async fn update_host(
        &self,
        request: Request<v1::UpdateHostRequest>,
    ) -> Result<Response<v1::UpdateHostResponse>, Status> {
        let request_id = self.enter("UpdateHost", &request).await?;
        let message: v1::UpdateHostRequest = request.into_inner();
        let service = self.within(message.edit_token.as_deref())?;
        let (host, patch, expected): (HostRef, HostPatch, _) =
            message.try_into().map_err(|e| invalid(&e))?;
        let command = |id| Command::UpdateHost {
            id,
            patch: patch.clone(),
            expected,
        };
        let before = service.records()?;
        let answer = service.change_of(request_id, &host, command).await?;
        let host = host_of(&answer.outcome);
        let message = v1::UpdateHostResponse {
            entry: Some(host.into()),
            warnings: service.warnings(&before)?,
        };
        Ok(self.answer(message, answer.revision))
    }

    async fn delete_host(
        &self,
        request: Request<v1::DeleteHostRequest>,
    ) -> Result<Response<v1::DeleteHostResponse>, Status> {
        let request_id = self.enter("DeleteHost", &request).await?;
        let message: v1::DeleteHostRequest = request.into_inner();
        let service = self.within(message.edit_token.as_deref())?;
        let (host, expected) = message.try_into().map_err(|e| invalid(&e))?;
        let command = |id| Command::DeleteHost { id, expected };
        let answer = service.change_of(request_id, &host, command).await?;
        let Outcome::Deleted(id) = answer.outcome else {
            panic!("{answer:?}");
        };
        let message = v1::DeleteHostResponse {
            success: true,
            id: id.to_string(),
            warnings: Vec::new(),
        };
        Ok(self.answer(message, answer.revision))
    }

    type ListHostsStream = BoxStream<'static, Result<v1::ListHostsResponse, Status>>;

    async fn edit_hosts(
        &self,
        _: Request<v1::EditHostsRequest>,
    ) -> Result<Response<v1::EditHostsResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    type ApplyPlanStream = BoxStream<'static, Result<v1::FinishEditResponse, Status>>;

    async fn apply_plan(
        &self,
        _: Request<tonic::Streaming<v1::ApplyPlanRequest>>,
    ) -> Result<Response<Self::ApplyPlanStream>, Status> {
        Err(Status::unimplemented(""))
    }

    type PreviewPlanStream = BoxStream<'static, Result<v1::PreviewPlanResponse, Status>>;

    async fn preview_plan(
        &self,
        _: Request<tonic::Streaming<v1::ApplyPlanRequest>>,
    ) -> Result<Response<Self::PreviewPlanStream>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn list_hosts(
        &self,
        request: Request<v1::ListHostsRequest>,
    ) -> Result<Response<Self::ListHostsStream>, Status> {
        self.enter("ListHosts", &request).await?;
        let service = self.within(request.get_ref().edit_token.as_deref())?;
        let List {
            filter,
            limit,
            offset,
            at,
            ..
        } = request.into_inner().try_into().map_err(|e| invalid(&e))?;
        let entries = service.found(filter.as_ref(), at)?.into_iter().skip(offset);
        let entries: Vec<_> = entries.take(limit.unwrap_or(usize::MAX)).collect();
        Ok(self.read(
            stream::iter(entries)
                .map(|entry| Ok(v1::ListHostsResponse { entry: Some(entry) }))
                .boxed(),
        ))
    }

    type SearchHostsStream = BoxStream<'static, Result<v1::SearchHostsResponse, Status>>;

    async fn search_hosts(
        &self,
        request: Request<v1::SearchHostsRequest>,
    ) -> Result<Response<Self::SearchHostsStream>, Status> {
        self.enter("SearchHosts", &request).await?;
        let service = self.within(request.get_ref().edit_token.as_deref())?;
        let Search { query, at, .. } = request.into_inner().try_into().map_err(|e| invalid(&e))?;
        Ok(self.read(
            stream::iter(service.found(Some(&query), at)?)
                .map(|entry| Ok(v1::SearchHostsResponse { entry: Some(entry) }))
                .boxed(),
        ))
    }

    type ImportHostsStream = BoxStream<'static, Result<v1::ImportHostsResponse, Status>>;

    async fn import_hosts(
        &self,
        request: Request<tonic::Streaming<v1::ImportHostsRequest>>,
    ) -> Result<Response<Self::ImportHostsStream>, Status> {
        self.import(request).await
    }

    type ExportHostsStream = BoxStream<'static, Result<v1::ExportHostsResponse, Status>>;

    async fn export_hosts(
        &self,
        request: Request<v1::ExportHostsRequest>,
    ) -> Result<Response<Self::ExportHostsStream>, Status> {
        self.export(request).await
    }

    type WatchHostsStream = BoxStream<'static, Result<v1::WatchHostsResponse, Status>>;

    async fn watch_hosts(
        &self,
        _: Request<tonic::Streaming<v1::WatchHostsRequest>>,
    ) -> Result<Response<Self::WatchHostsStream>, Status> {
        Err(Status::unimplemented("no client calls it"))
    }

    type BulkAddHostsStream = BoxStream<'static, Result<v1::BulkAddHostsResponse, Status>>;

    async fn bulk_add_hosts(
        &self,
        _: Request<tonic::Streaming<v1::BulkAddHostsRequest>>,
    ) -> Result<Response<Self::BulkAddHostsStream>, Status> {
        Err(Status::unimplemented("no client calls it"))
    }

    async fn start_edit(
        &self,
        request: Request<v1::StartEditRequest>,
    ) -> Result<Response<v1::StartEditResponse>, Status> {
        self.open_session(request).await
    }

    async fn finish_edit(
        &self,
        request: Request<v1::FinishEditRequest>,
    ) -> Result<Response<v1::FinishEditResponse>, Status> {
        self.finish_session(request).await
    }

    async fn cancel_edit(
        &self,
        request: Request<v1::CancelEditRequest>,
    ) -> Result<Response<v1::CancelEditResponse>, Status> {
        self.cancel_session(request).await
    }

    async fn compact_aggregates(
        &self,
        _: Request<v1::CompactAggregatesRequest>,
    ) -> Result<Response<v1::CompactAggregatesResponse>, Status> {
        Err(Status::unimplemented("no client calls it"))
    }

    async fn create_snapshot(
        &self,
        request: Request<v1::CreateSnapshotRequest>,
    ) -> Result<Response<v1::CreateSnapshotResponse>, Status> {
        self.make_snapshot(request).await
    }

    type ListSnapshotsStream = BoxStream<'static, Result<v1::ListSnapshotsResponse, Status>>;

    async fn list_snapshots(
        &self,
        request: Request<v1::ListSnapshotsRequest>,
    ) -> Result<Response<Self::ListSnapshotsStream>, Status> {
        self.snapshots(request).await
    }

    async fn rollback_to_snapshot(
        &self,
        request: Request<v1::RollbackToSnapshotRequest>,
    ) -> Result<Response<v1::RollbackToSnapshotResponse>, Status> {
        self.rollback(request).await
    }

    async fn rollback_if_unchanged(
        &self,
        _: Request<v1::RollbackIfUnchangedRequest>,
    ) -> Result<Response<v1::RollbackToSnapshotResponse>, Status> {
        Err(Status::unimplemented("no command calls it"))
    }

    async fn delete_snapshot(
        &self,
        request: Request<v1::DeleteSnapshotRequest>,
    ) -> Result<Response<v1::DeleteSnapshotResponse>, Status> {
        self.drop_snapshot(request).await
    }

    async fn liveness(
        &self,
        _: Request<v1::LivenessRequest>,
    ) -> Result<Response<v1::LivenessResponse>, Status> {
        Ok(Response::new(v1::LivenessResponse { alive: true }))
    }

    async fn readiness(
        &self,
        _: Request<v1::ReadinessRequest>,
    ) -> Result<Response<v1::ReadinessResponse>, Status> {
        Ok(Response::new(v1::ReadinessResponse {
            ready: false,
            reason: "no leader".to_owned(),
        }))
    }

    async fn health(
        &self,
        _: Request<v1::HealthRequest>,
    ) -> Result<Response<v1::HealthResponse>, Status> {
        Ok(Response::new(v1::HealthResponse::default()))
    }
}

fn host_of(outcome: &Outcome) -> &Host {
    match outcome {
        Outcome::Added(host) | Outcome::Updated(host) => host,
        other => panic!("{other:?}"),
    }
}
