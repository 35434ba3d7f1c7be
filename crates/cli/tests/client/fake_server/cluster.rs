//! `ClusterService` of the fake server: two nodes, one of them unreachable.

use super::{Service, refused};
use hosts::Timestamp;
use proto::cluster as pb;
use proto::cluster::change_third_vote_request::Action;
use proto::cluster::cluster_service_server::ClusterService;
use proto::convert::timestamp_to_wire;
use tonic::{Code, Request, Response, Status};

/// The folder of the third vote.
const FOLDER: &str = "/mnt/nas/home";

impl ClusterService for Service {
    type BackupStream = futures::stream::Empty<Result<pb::BackupResponse, Status>>;

    async fn backup(
        &self,
        _: Request<pb::BackupRequest>,
    ) -> Result<Response<Self::BackupStream>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn get_recovery_key(
        &self,
        _: Request<pb::GetRecoveryKeyRequest>,
    ) -> Result<Response<pb::GetRecoveryKeyResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn change_setting(
        &self,
        _: Request<pb::ChangeSettingRequest>,
    ) -> Result<Response<pb::ChangeSettingResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn test_destinations(
        &self,
        _: Request<pb::TestDestinationsRequest>,
    ) -> Result<Response<pb::TestDestinationsResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn add_router(
        &self,
        _: Request<pb::AddRouterRequest>,
    ) -> Result<Response<pb::AddRouterResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn remove_router(
        &self,
        _: Request<pb::RemoveRouterRequest>,
    ) -> Result<Response<pb::RemoveRouterResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn report_announced_dns(
        &self,
        _: Request<pb::AnnouncedDns>,
    ) -> Result<Response<pb::ReportAnnouncedDnsResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn report_backup(
        &self,
        _: Request<pb::ReportBackupRequest>,
    ) -> Result<Response<pb::ReportBackupResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn status(
        &self,
        request: Request<pb::StatusRequest>,
    ) -> Result<Response<pb::StatusResponse>, Status> {
        self.enter("Status", &request).await?;
        let node = |id: u64, reachable| pb::NodeStatus {
            id,
            name: format!("n{id}"),
            address: format!("n{id}.lan:50051"),
            role: pb::Role::Voter.into(),
            reachable,
            problem: if reachable { "" } else { "refused" }.to_owned(),
            vote_folder: reachable.then(|| pb::VoteFolderStatus {
                path: FOLDER.to_owned(),
                ..Default::default()
            }),
            ..Default::default()
        };
        let since = timestamp_to_wire(Timestamp::from_millis(900_000));
        Ok(Response::new(pb::StatusResponse {
            backup: None,
            machines: Vec::new(),
            announced_dns: Vec::new(),
            moves_if_alone: Vec::new(),
            routers: Vec::new(),
            access_points: Vec::new(),
            destinations: Vec::new(),
            overview: None,
            usable_format: 0,
            cluster_id: "01ARYZ6S41TSV4RRFFQ69G5FAV".to_owned(),
            verdict: pb::Verdict::Degraded.into(),
            explanation: "n2 is unreachable".to_owned(),
            nodes: vec![node(1, true), node(2, false)],
            answered_by: 1,
            third_vote: Some(pb::ThirdVote {
                held_by: 1,
                since: Some(since),
                seen_at: Some(since),
                changes_alone: 12,
                first_alone: 431,
                problem: String::new(),
            }),
            alarms: vec![pb::Alarm {
                code: String::new(),
                subject: None,
                id: "c0ffee".to_owned(),
                kind: "NODE_SILENT".to_owned(),
                node: "n2".to_owned(),
                text: "n2 does not answer".to_owned(),
                since: Some(since),
            }],
        }))
    }

    async fn wait_published(
        &self,
        request: Request<pb::WaitPublishedRequest>,
    ) -> Result<Response<pb::WaitPublishedResponse>, Status> {
        self.enter("WaitPublished", &request).await?;
        let revision = request.into_inner().revision;
        let mut nodes = self.0.published.lock().unwrap().clone();
        nodes.iter_mut().for_each(|node| node.revision = revision);
        Ok(Response::new(pb::WaitPublishedResponse { nodes }))
    }

    async fn compare(
        &self,
        _: Request<pb::CompareRequest>,
    ) -> Result<Response<pb::CompareResponse>, Status> {
        Ok(Response::new(pb::CompareResponse::default()))
    }

    async fn create_sign_in_link(
        &self,
        _: Request<pb::CreateSignInLinkRequest>,
    ) -> Result<Response<pb::CreateSignInLinkResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn transfer_leader(
        &self,
        request: Request<pb::TransferLeaderRequest>,
    ) -> Result<Response<pb::TransferLeaderResponse>, Status> {
        self.enter("TransferLeader", &request).await?;
        let id = request.into_inner().to.max(1);
        Ok(Response::new(pb::TransferLeaderResponse {
            id,
            name: format!("n{id}"),
        }))
    }

    async fn remove_node(
        &self,
        request: Request<pb::RemoveNodeRequest>,
    ) -> Result<Response<pb::RemoveNodeResponse>, Status> {
        self.enter("RemoveNode", &request).await?;
        if !request.into_inner().without_spare {
            let message = "without n2, changes need the only node left";
            return Err(refused(Code::FailedPrecondition, "NO_SPARE_VOTER", message));
        }
        Ok(Response::new(pb::RemoveNodeResponse { voters: 1 }))
    }

    /// Each node has the folder in the request, else its earlier one.
    async fn rotate_authority(
        &self,
        _: Request<pb::RotateAuthorityRequest>,
    ) -> Result<Response<pb::RotateAuthorityResponse>, Status> {
        Err(Status::unimplemented(""))
    }

    async fn continue_alone(
        &self,
        request: Request<pb::ContinueAloneRequest>,
    ) -> Result<Response<pb::ContinueAloneResponse>, Status> {
        let mut behavior = self.0.behavior.lock().unwrap();
        if *behavior != super::Behavior::LacksItsPeer {
            return Err(Status::unimplemented(""));
        }
        if !request.get_ref().check_only {
            *behavior = super::Behavior::Well;
        }
        Ok(Response::new(pb::ContinueAloneResponse {
            node: "n1".to_owned(),
            absent: "n2".to_owned(),
            ..Default::default()
        }))
    }

    async fn change_third_vote(
        &self,
        request: Request<pb::ChangeThirdVoteRequest>,
    ) -> Result<Response<pb::ChangeThirdVoteResponse>, Status> {
        self.enter("ChangeThirdVote", &request).await?;
        let request = request.into_inner();
        if request.action() == Action::Remove {
            return Ok(Response::new(pb::ChangeThirdVoteResponse::default()));
        }
        let folders = [1, 2].map(|node| {
            let mut named = request.folders.iter();
            let named = named.find(|folder| [0, node].contains(&folder.node));
            pb::VoteFolder {
                node,
                path: named.map_or_else(|| FOLDER.to_owned(), |folder| folder.path.clone()),
            }
        });
        Ok(Response::new(pb::ChangeThirdVoteResponse {
            folders: folders.into(),
            rounds: 200,
            average_ms: 14,
            slowest_ms: 31,
        }))
    }

    /// The token lists the fields of the request.
    async fn invite(
        &self,
        request: Request<pb::InviteRequest>,
    ) -> Result<Response<pb::InviteResponse>, Status> {
        self.enter("Invite", &request).await?;
        let request = request.into_inner();
        let purpose = request.purpose().as_str_name();
        let (name, replaces) = (&request.name, request.replaces);
        Ok(Response::new(pb::InviteResponse {
            token: format!("{purpose} {name} {replaces} {}", request.secret.len()),
            ends_at: Some(timestamp_to_wire(Timestamp::from_millis(900_000))),
        }))
    }
}
