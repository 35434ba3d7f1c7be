//! `CertificateService` of the fake server, whose clients have external certificates.

use super::Service;
use hosts::Command;
use hosts::trust::TrustCommand;
use proto::certificates as pb;
use proto::certificates::certificate_service_server::CertificateService;
use tonic::{Request, Response, Status};

impl CertificateService for Service {
    async fn list(
        &self,
        _: Request<pb::ListRequest>,
    ) -> Result<Response<pb::ListResponse>, Status> {
        Ok(self.read(pb::ListResponse {
            has_unknown_clients: true,
            ..Default::default()
        }))
    }

    async fn cancel_invitation(
        &self,
        _: Request<pb::CancelInvitationRequest>,
    ) -> Result<Response<pb::CancelInvitationResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn discover(
        &self,
        _: Request<pb::DiscoverRequest>,
    ) -> Result<Response<pb::DiscoverResponse>, Status> {
        let node = |address: &str| pb::Node {
            address: address.to_owned(),
            was_invited: false,
        };
        Ok(Response::new(pb::DiscoverResponse {
            nodes: vec![node("n1.lan:50051"), node("n2.lan:50051")],
            ..Default::default()
        }))
    }

    async fn list_seen(
        &self,
        _: Request<pb::ListSeenRequest>,
    ) -> Result<Response<pb::ListSeenResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn create_dns_key(
        &self,
        _: Request<pb::CreateDnsKeyRequest>,
    ) -> Result<Response<pb::DnsKey>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn get_dns_key(
        &self,
        _: Request<pb::GetDnsKeyRequest>,
    ) -> Result<Response<pb::DnsKey>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn revoke(
        &self,
        request: Request<pb::RevokeRequest>,
    ) -> Result<Response<pb::RevokeResponse>, Status> {
        let id = self.enter("Revoke", &request).await?;
        let identity = request.into_inner().identity.parse().unwrap();
        let command = Command::Trust(TrustCommand::Revoke { identity });
        let answer = self.change(id, command).await?;
        Ok(self.answer(pb::RevokeResponse {}, answer.revision))
    }

    async fn renew(
        &self,
        request: Request<pb::RenewRequest>,
    ) -> Result<Response<pb::RenewResponse>, Status> {
        self.enter("Renew", &request).await?;
        let certificate = self.0.renewed.lock().unwrap().clone();
        Ok(Response::new(pb::RenewResponse { certificate }))
    }
}
