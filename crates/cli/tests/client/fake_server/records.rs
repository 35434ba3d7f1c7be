//! `RecordService` of the fake server, which has only hosts.

use super::Service;
use futures::stream::{Empty, empty};
use proto::records as pb;
use proto::records::record_service_server::RecordService;
use tonic::{Request, Response, Status};

impl RecordService for Service {
    async fn add_record(
        &self,
        _: Request<pb::AddRecordRequest>,
    ) -> Result<Response<pb::AddRecordResponse>, Status> {
        Err(Status::unimplemented("no test calls it"))
    }

    async fn update_record(
        &self,
        _: Request<pb::UpdateRecordRequest>,
    ) -> Result<Response<pb::UpdateRecordResponse>, Status> {
        Err(Status::unimplemented("no test calls it"))
    }

    async fn delete_records(
        &self,
        _: Request<pb::DeleteRecordsRequest>,
    ) -> Result<Response<pb::DeleteRecordsResponse>, Status> {
        Err(Status::unimplemented("no test calls it"))
    }

    type ListRecordsStream = Empty<Result<pb::ListRecordsResponse, Status>>;

    async fn list_records(
        &self,
        _: Request<pb::ListRecordsRequest>,
    ) -> Result<Response<Self::ListRecordsStream>, Status> {
        Ok(self.read(empty()))
    }
}
