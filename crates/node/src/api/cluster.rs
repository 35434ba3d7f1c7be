//! `router_hosts.cluster.v1.ClusterService`: the state of the cluster, its leader and its members.

mod announced;
mod backup;
pub(super) mod compare;
pub(super) mod leader_calls;
mod rotation;
pub mod routers;
pub(super) mod settings;
pub mod sign_in_links;

use super::access::without_password;
use super::auth::{Permission, caller};
use super::call::{Call, CallResult, StreamResult};
use super::hosts::HostsApi;
use super::streaming::AnswerStream;
use super::vote_folder::{folder_from_wire, millis};
use super::{auth, grpc_status, metadata};
use cluster::Handles;
use cluster::peers::ANSWER_GRACE;
use futures::FutureExt as _;
use hosts::limits::INVITATION_TIME;
use hosts::trust::{NewInvitation, Purpose, TrustCommand};
use hosts::{ActorName, Command, Revision, Role, Sha256, Timestamp};
use identity::join_token::SECRET_BYTES;
use identity::uri_name::Caller;
use identity::x509::Certificate;
use membership::join::Enrolment;
use membership::members::{FolderProblem, FolderTest, Membership, MembershipError};
use monitoring::WebState;
use monitoring::alarms::Alarms;
use monitoring::cluster_status::StatusCollector;
use node_config::limits;
use probes::Observers;
use proto::Reason;
use proto::cluster::cluster_service_server::ClusterService;
use proto::cluster::{
    AddRouterRequest, AddRouterResponse, AnnouncedDns, BackupRequest, BackupResponse,
    ChangeSettingRequest, ChangeSettingResponse, ChangeThirdVoteRequest, ChangeThirdVoteResponse,
    CompareRequest, CompareResponse, ContinueAloneRequest, ContinueAloneResponse,
    CreateSignInLinkRequest, CreateSignInLinkResponse, ExpectedMove, GetRecoveryKeyRequest,
    GetRecoveryKeyResponse, InviteRequest, InviteResponse, RemoveNodeRequest, RemoveNodeResponse,
    RemoveRouterRequest, RemoveRouterResponse, ReportAnnouncedDnsResponse, ReportBackupRequest,
    ReportBackupResponse, RotateAuthorityRequest, RotateAuthorityResponse, StatusRequest,
    StatusResponse, TestDestinationsRequest, TestDestinationsResponse, TransferLeaderRequest,
    TransferLeaderResponse, VoteFolder, WaitPublishedRequest, WaitPublishedResponse,
    change_third_vote_request, invite_request,
};
use proto::convert::{Consistency, timestamp_to_wire};
use resolving::resolver::compare::Comparer;
use routers::RouterAccess;
use sign_in_links::{LINK_TIME, SignIn, SignInLinks};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::{Code, Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct ClusterApi {
    /// Raft, the members and the peers.
    pub handles: Handles,
    /// Collects the states of the nodes.
    pub cluster: Arc<StatusCollector>,
    /// Provides views and the limits of open streams.
    pub hosts: HostsApi,
    /// Changes the leader and the members.
    pub membership: Arc<Membership>,
    /// Invites new members, and removes nodes.
    pub enrolment: Arc<Enrolment>,
    /// Asks the resolver of this node.
    pub comparer: Arc<Comparer>,
    /// Sends to the destinations of alarms.
    pub alarms: Arc<Alarms>,
    /// The results of the probes.
    pub observers: Observers,
    /// Reaches the routers.
    pub routers: RouterAccess,
    /// The open links to the page of this node.
    pub links: Arc<SignInLinks>,
    /// A permit for each backup that may be sent at once.
    pub backups: Arc<Semaphore>,
}

impl ClusterService for ClusterApi {
    type BackupStream = AnswerStream<BackupResponse>;

    async fn backup(&self, request: Request<BackupRequest>) -> StreamResult<BackupResponse> {
        self.stream_backup(request).await
    }

    async fn get_recovery_key(
        &self,
        request: Request<GetRecoveryKeyRequest>,
    ) -> CallResult<GetRecoveryKeyResponse> {
        self.recovery_key(request).await
    }

    async fn change_setting(
        &self,
        request: Request<ChangeSettingRequest>,
    ) -> CallResult<ChangeSettingResponse> {
        self.configure(request).await
    }

    async fn test_destinations(
        &self,
        request: Request<TestDestinationsRequest>,
    ) -> CallResult<TestDestinationsResponse> {
        self.test_everywhere(request).await
    }

    async fn add_router(
        &self,
        request: Request<AddRouterRequest>,
    ) -> CallResult<AddRouterResponse> {
        self.put_router(request).await
    }

    async fn remove_router(
        &self,
        request: Request<RemoveRouterRequest>,
    ) -> CallResult<RemoveRouterResponse> {
        self.delete_router(request).await
    }

    async fn report_announced_dns(
        &self,
        request: Request<AnnouncedDns>,
    ) -> CallResult<ReportAnnouncedDnsResponse> {
        self.note_announced_dns(request).await
    }

    async fn report_backup(
        &self,
        request: Request<ReportBackupRequest>,
    ) -> CallResult<ReportBackupResponse> {
        self.note_backup(request).await
    }

    async fn status(&self, request: Request<StatusRequest>) -> CallResult<StatusResponse> {
        caller(&request, Permission::Read)?;
        let StatusRequest {
            without_file_hash,
            reads_codes: _,
        } = request.into_inner();
        let mut status = self.cluster.status(!without_file_hash).await;
        // The members refuse the calls of a removed node, which would report that as a lost quorum.
        if self.handles.peers.is_excluded() {
            return Err(grpc_status::stopping());
        }
        let own = status.nodes.iter().find(|node| node.id == self.handles.id);
        let is_of_pair = own.is_some_and(|own| own.other_of_pair != 0);
        if is_of_pair && status.verdict() == proto::cluster::Verdict::NoQuorum {
            status.moves_if_alone = self.moves_if_alone();
        }
        Ok(Response::new(status))
    }

    async fn wait_published(
        &self,
        request: Request<WaitPublishedRequest>,
    ) -> CallResult<WaitPublishedResponse> {
        let (call, message) = Call::open(request, Permission::Read)?;
        // End before the caller's deadline, with time for the answers of slow peers.
        let caller = metadata::deadline(&call.metadata, limits::CALL_TIME_MAX);
        let WaitPublishedRequest {
            revision,
            timeout_ms,
            answering,
        } = message;
        let requested = Instant::now() + Duration::from_millis(timeout_ms.into());
        let deadline = requested.min(caller - ANSWER_GRACE.min(caller - Instant::now()));
        let _permit = self.hosts.stream_permit(&call).await?;
        // A revision that does not exist yet may never exist: refuse it, or all nodes would wait for it.
        let (known, now) = (Revision::new(revision), Consistency::Local);
        self.hosts
            .view_reaching(&call.metadata, now, Some(known))
            .await?;
        let nodes = self
            .cluster
            .wait_published(revision, answering, deadline)
            .await;
        Ok(Response::new(WaitPublishedResponse { nodes }))
    }

    async fn compare(&self, request: Request<CompareRequest>) -> CallResult<CompareResponse> {
        self.compare_everywhere(request).await
    }

    async fn transfer_leader(
        &self,
        request: Request<TransferLeaderRequest>,
    ) -> CallResult<TransferLeaderResponse> {
        self.by_leader(
            request,
            |api, message, leader| api.moved_leadership(message, leader),
            |api, message, deadline| api.transfer_from_here(message, deadline).boxed(),
            |mut leader, request| async move { leader.transfer_leader(request).await }.boxed(),
        )
        .await
    }

    async fn invite(&self, request: Request<InviteRequest>) -> CallResult<InviteResponse> {
        let (call, message) = Call::open(request, Permission::Manage)?;
        let deadline = metadata::deadline(&call.metadata, limits::JOIN_TIME);
        let (secret, invitation) = self.invitation(message)?;
        let command = Command::Trust(TrustCommand::Invite(invitation.clone()));
        let write = self.hosts.write_request(&call, Arc::new(command))?;
        let invited = self
            .enrolment
            .invite(secret, &invitation, write, deadline)
            .await;
        let (token, invitation) = invited.map_err(|error| grpc_status::enrolment_failed(&error))?;
        Ok(Response::new(InviteResponse {
            token: token.to_string(),
            ends_at: Some(timestamp_to_wire(invitation.end)),
        }))
    }

    async fn create_sign_in_link(
        &self,
        request: Request<CreateSignInLinkRequest>,
    ) -> CallResult<CreateSignInLinkResponse> {
        let actor = caller(&request, Permission::Read)?;
        if actor.role == Role::Node {
            return Err(invalid(
                "a node cannot sign in: use the certificate of a client",
            ));
        }
        let no_page = |why: &str| {
            let message = format!("{} serves no web UI{why}", self.handles.members.own.name);
            grpc_status::refused(Code::FailedPrecondition, Reason::NoPage, message)
        };
        let url = match self.cluster.board().web.borrow().clone() {
            WebState::Open(url) => url,
            WebState::Off => return Err(no_page("")),
            WebState::Problem(problem) => return Err(no_page(&format!(": {problem}"))),
        };
        let create = |sign_in| self.links.create(sign_in, self.handles.clock.seed());
        let url = match request.get_ref().account.as_str() {
            "" => {
                let certificate = auth::connection(&request)?.certificate.as_deref();
                let certificate = certificate.and_then(|der| Certificate::parse(der).ok());
                let sign_in = SignIn {
                    actor,
                    key: auth::caller_key(&request)?,
                    not_after: certificate.map(|certificate| certificate.not_after),
                    version: None,
                };
                format!("{url}/#login={}", create(sign_in))
            }
            name => {
                let account = without_password(&self.hosts, &request, name).await?;
                let name = account.actor.name.clone();
                format!("{url}/#password={}&name={name}", create(account))
            }
        };
        let now = self.handles.tls.borrow().now().as_millis();
        let end = Timestamp::from_millis(now + LINK_TIME.as_secs() * 1000);
        Ok(Response::new(CreateSignInLinkResponse {
            url,
            expires_at: Some(timestamp_to_wire(end)),
        }))
    }

    async fn remove_node(
        &self,
        request: Request<RemoveNodeRequest>,
    ) -> CallResult<RemoveNodeResponse> {
        self.by_leader(
            request,
            |_, _, _| None,
            |api, message, deadline| api.remove_from_here(message, deadline).boxed(),
            |mut leader, request| async move { leader.remove_node(request).await }.boxed(),
        )
        .await
    }

    async fn rotate_authority(
        &self,
        request: Request<RotateAuthorityRequest>,
    ) -> CallResult<RotateAuthorityResponse> {
        let by = caller(&request, Permission::Manage)?;
        self.by_leader(
            request.map(|message| (message, by)),
            |_, _, _| None,
            |api, (message, by), deadline| api.rotate_from_here(message, by, deadline).boxed(),
            |mut leader, request| {
                let request = request.map(|(message, _)| message);
                async move { leader.rotate_authority(request).await }.boxed()
            },
        )
        .await
    }

    async fn continue_alone(
        &self,
        request: Request<ContinueAloneRequest>,
    ) -> CallResult<ContinueAloneResponse> {
        let by = caller(&request, Permission::Manage)?;
        let deadline = metadata::deadline(request.metadata(), limits::CALL_TIME);
        let ContinueAloneRequest { absent, check_only } = request.into_inner();
        let named = Some(absent.as_str()).filter(|name| !name.is_empty());
        let was_alone = self.handles.peers.stand_in().absent().is_some();

        let absent = if check_only {
            self.membership.absent_voter(named).await
        } else {
            tracing::info!(%by, "an admin asks this node to continue alone");
            self.membership.continue_alone(named, deadline).await
        };
        let absent = absent.map_err(|error| grpc_status::membership_refused(&error))?;
        Ok(Response::new(ContinueAloneResponse {
            node: self.handles.members.own.name.clone(),
            absent: self.membership.name(absent),
            was_alone,
            may_lack_changes: self.handles.peers.last_heard(absent).is_none(),
            moves_if_alone: self.moves_if_alone(),
        }))
    }

    async fn change_third_vote(
        &self,
        request: Request<ChangeThirdVoteRequest>,
    ) -> CallResult<ChangeThirdVoteResponse> {
        self.by_leader(
            request,
            |_, _, _| None,
            |api, message, deadline| api.change_third_vote_here(message, deadline).boxed(),
            |mut leader, request| async move { leader.change_third_vote(request).await }.boxed(),
        )
        .await
    }
}

impl ClusterApi {
    /// The failover names that this node would move after a confirmation; none if it has one.
    fn moves_if_alone(&self) -> Vec<ExpectedMove> {
        if self.handles.peers.stand_in().absent().is_some() {
            return Vec::new();
        }
        let applied = Arc::clone(&self.handles.applied.borrow());
        self.observers.moves_if_alone(&applied.projection)
    }

    /// Reads a request for an invitation, and returns its secret with it.
    fn invitation(
        &self,
        message: InviteRequest,
    ) -> Result<([u8; SECRET_BYTES], NewInvitation), Status> {
        use invite_request::Purpose as Wire;
        let InviteRequest {
            secret,
            purpose,
            name,
            valid_seconds,
            replaces,
        } = message;
        let secret = <[u8; SECRET_BYTES]>::try_from(&secret[..]);
        let secret = secret.map_err(|_| invalid("the secret must have 16 bytes"))?;
        let purpose = match Wire::try_from(purpose) {
            Ok(Wire::Voter) => Purpose::Voter,
            Ok(Wire::Witness) => Purpose::Witness,
            Ok(Wire::Admin) => Purpose::Admin,
            Ok(Wire::Editor) => Purpose::Editor,
            Ok(Wire::Viewer) => Purpose::Viewer,
            Ok(Wire::Unspecified) | Err(_) => {
                return Err(invalid(
                    "the purpose of the invitation is missing or unknown",
                ));
            }
        };
        let name = match name.as_str() {
            "" => None,
            name => {
                // It goes into a certificate.
                Caller::client(self.enrolment.own.cluster, Role::Viewer, name)
                    .map_err(|error| invalid_name(&error))?;
                Some(ActorName::parse(name).map_err(|error| invalid_name(&error))?)
            }
        };
        let invitation = NewInvitation {
            purpose,
            name,
            secret: Sha256::of(secret),
            valid_for: match valid_seconds {
                0 => INVITATION_TIME,
                seconds => Duration::from_secs(seconds.into()),
            },
            replaces: (replaces > 0).then_some(replaces),
        };
        Ok((secret, invitation))
    }

    async fn remove_from_here(
        &self,
        RemoveNodeRequest { id, without_spare }: RemoveNodeRequest,
        deadline: Instant,
    ) -> Result<RemoveNodeResponse, Status> {
        let left = self.enrolment.remove(id, without_spare, deadline).await;
        let left = left.map_err(|error| grpc_status::enrolment_failed(&error))?;
        Ok(RemoveNodeResponse {
            voters: u32::try_from(left).unwrap_or(u32::MAX),
        })
    }

    async fn change_third_vote_here(
        &self,
        ChangeThirdVoteRequest { action, folders }: ChangeThirdVoteRequest,
        deadline: Instant,
    ) -> Result<ChangeThirdVoteResponse, Status> {
        use change_third_vote_request::Action;
        let tested = match Action::try_from(action) {
            Ok(Action::Add) => {
                let folders = folders_from_wire(&folders)?;
                match self.vote_obstacle() {
                    Some(error) => Err(error),
                    None => self.membership.add_third_vote(folders, deadline).await,
                }
            }
            Ok(Action::Check) => self.membership.test_third_vote(deadline).await,
            Ok(Action::Remove) => {
                let removed = self.membership.remove_third_vote(deadline).await;
                removed.map_err(|error| grpc_status::membership_refused(&error))?;
                return Ok(ChangeThirdVoteResponse::default());
            }
            Ok(Action::Unspecified) | Err(_) => {
                return Err(invalid("the action is missing or unknown"));
            }
        };
        let FolderTest {
            folders,
            rounds,
            average,
            slowest,
        } = tested.map_err(|error| grpc_status::membership_refused(&error))?;
        let folders = folders.into_iter().map(|(node, path)| VoteFolder {
            node,
            path: path.display().to_string(),
        });
        Ok(ChangeThirdVoteResponse {
            folders: folders.collect(),
            rounds,
            average_ms: millis(average),
            slowest_ms: millis(slowest),
        })
    }

    /// Why this node must not continue alone: it could lose the changes that only it has.
    fn vote_obstacle(&self) -> Option<MembershipError> {
        let why = self.cluster.own_status().vote_obstacle;
        let is_obstacle = !why.is_empty() && !self.membership.is_on_one_machine();
        is_obstacle.then(|| MembershipError::VoteFolder {
            node: self.handles.members.own.name.clone(),
            folder: "a folder".to_owned(),
            why: FolderProblem::other(why),
        })
    }

    /// The answer if leadership was to leave a node, and has left it: a repeated request must not move it again.
    fn moved_leadership(
        &self,
        TransferLeaderRequest { to, from }: &mut TransferLeaderRequest,
        leader: u64,
    ) -> Option<TransferLeaderResponse> {
        if *to > 0 {
            return None;
        }
        if *from == 0 {
            *from = leader;
        }
        (*from != leader).then(|| self.leads(leader))
    }

    async fn transfer_from_here(
        &self,
        TransferLeaderRequest { to, from: _ }: TransferLeaderRequest,
        deadline: Instant,
    ) -> Result<TransferLeaderResponse, Status> {
        let to = (to > 0).then_some(to);
        let leader = self.membership.transfer_leader(to, deadline).await;
        let id = leader.map_err(|error| grpc_status::membership_refused(&error))?;
        Ok(self.leads(id))
    }

    fn leads(&self, id: u64) -> TransferLeaderResponse {
        TransferLeaderResponse {
            id,
            name: self.membership.name(id),
        }
    }
}

/// The folders in a request, by the id of the node; 0: both.
fn folders_from_wire(folders: &[VoteFolder]) -> Result<BTreeMap<u64, PathBuf>, Status> {
    let mut read = BTreeMap::new();
    for VoteFolder { node, path } in folders {
        if read.insert(*node, folder_from_wire(path)?).is_some() {
            return Err(invalid("a node has two folders"));
        }
    }
    Ok(read)
}

fn invalid_name(error: &dyn std::error::Error) -> Status {
    grpc_status::invalid_field("name", hosts::error_chain::chain(error))
}

fn invalid(what: &str) -> Status {
    grpc_status::refused(Code::InvalidArgument, Reason::InvalidArgument, what)
}
