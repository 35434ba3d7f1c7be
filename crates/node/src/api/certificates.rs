//! `router_hosts.certificates.v1.CertificateService`: who has access, revocation and renewal.

mod dns_keys;
mod list;

use super::auth::{Permission, caller, check_certificate, connection};
use super::call::{Call, CallResult};
use super::grpc_status;
use super::hosts::HostsApi;
use cluster::Handles;
use hosts::error_chain::chain;
use hosts::trust::{TrustCommand, node_identity};
use hosts::{Actor, Answer, Command};
use identity::tls::is_of_cluster;
use identity::x509::Certificate;
use membership::certificates::{
    AuthorityKeys, SeenCertificates, authorities_after_rotation, wanted_names,
};
use membership::join::{Enrolment, administrator, certificates};
use monitoring::cluster_status::StatusCollector;
use proto::Reason;
use proto::certificates::certificate_service_server::CertificateService;
use proto::certificates::{
    CancelInvitationRequest, CancelInvitationResponse, CreateDnsKeyRequest, DiscoverRequest,
    DiscoverResponse, DnsKey, GetDnsKeyRequest, ListRequest, ListResponse, ListSeenRequest,
    ListSeenResponse, Node, RenewRequest, RenewResponse, RevokeRequest, RevokeResponse,
};
use proto::convert::{Consistency, timestamp_to_wire};
use proto::metadata::CALLER;
use raft_store::blocking::run_blocking;
use std::sync::Arc;
use tonic::{Code, Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct CertificateApi {
    /// Sends changes to the leader.
    pub(crate) hosts: HostsApi,
    /// Collects the states of the nodes.
    pub(crate) cluster: Arc<StatusCollector>,
    /// Adds the first authority, and has the one that signs.
    pub(crate) enrolment: Arc<Enrolment>,
    /// Signs certificates.
    pub(crate) keys: AuthorityKeys,
    /// The ends of certificates that this node has seen.
    pub(crate) seen: Arc<SeenCertificates>,
    /// Whether `cluster init` or `cluster join` has set up this node. Others have certificates from outside.
    pub(crate) was_set_up: bool,
    /// Knows the members, and the time that certificates are checked against.
    pub(crate) handles: Handles,
}

impl CertificateService for CertificateApi {
    async fn list(&self, request: Request<ListRequest>) -> CallResult<ListResponse> {
        caller(&request, Permission::Manage)?;
        let metadata = request.metadata();
        let view = self.hosts.view(metadata, Consistency::Linearizable).await?;
        let list = self.list_of(&view.projection).await;
        Ok(self.hosts.respond_at(list, view.projection.revision()))
    }

    async fn cancel_invitation(
        &self,
        request: Request<CancelInvitationRequest>,
    ) -> CallResult<CancelInvitationResponse> {
        let (call, CancelInvitationRequest { id }) = Call::open(request, Permission::Manage)?;
        let id = id.parse().map_err(|error| grpc_status::invalid(&error))?;
        let cancel = TrustCommand::CancelInvitation { id };
        self.change(call, cancel).await
    }

    async fn discover(&self, request: Request<DiscoverRequest>) -> CallResult<DiscoverResponse> {
        caller(&request, Permission::Read)?;
        let hosts = &self.hosts.reads.local().projection;
        let authorities = certificates(hosts).into_iter();
        let nodes = self.handles.members.nodes().into_iter();
        let nodes = nodes.map(|(id, member)| Node {
            address: member.address,
            was_invited: hosts.pinned_key(&node_identity(id)).is_some(),
        });
        let tls = Arc::clone(&self.handles.tls.borrow());
        // The client will trust only these, and may know no other node.
        let mut open = tls.revocation().open_authorities();
        if tls.has_replaced_issuer() {
            open.clear();
        }
        Ok(Response::new(DiscoverResponse {
            open_authorities: open.iter().map(|der| der.to_vec().into()).collect(),
            authorities: authorities.map(|der| der.to_vec().into()).collect(),
            nodes: nodes.collect(),
        }))
    }

    async fn list_seen(&self, request: Request<ListSeenRequest>) -> CallResult<ListSeenResponse> {
        caller(&request, Permission::Peer)?;
        let ends = self.seen.ends().into_iter();
        let ends = ends.map(|(identity, end)| (identity.to_string(), timestamp_to_wire(end)));
        Ok(Response::new(ListSeenResponse {
            ends: ends.collect(),
        }))
    }

    async fn revoke(&self, request: Request<RevokeRequest>) -> CallResult<RevokeResponse> {
        let (call, RevokeRequest { identity }) = Call::open(request, Permission::Manage)?;
        let identity: Actor = identity
            .parse()
            .map_err(|error| grpc_status::invalid(&error))?;
        self.check_revocable(&identity, &call.by)?;
        let revoke = TrustCommand::Revoke { identity };
        self.change(call, revoke).await
    }

    async fn create_dns_key(&self, request: Request<CreateDnsKeyRequest>) -> CallResult<DnsKey> {
        let (call, CreateDnsKeyRequest { name }) = Call::open(request, Permission::Manage)?;
        self.create_key(call, &name).await
    }

    async fn get_dns_key(&self, request: Request<GetDnsKeyRequest>) -> CallResult<DnsKey> {
        let (call, GetDnsKeyRequest { name }) = Call::open(request, Permission::Manage)?;
        self.get_key(call, &name).await
    }

    async fn renew(&self, request: Request<RenewRequest>) -> CallResult<RenewResponse> {
        caller(&request, Permission::Read)?;
        let connection = connection(&request)?;
        let certificate = connection
            .certificate
            .clone()
            .ok_or_else(no_authority_key)?;
        let node = connection.caller.peer().map(|peer| peer.node);
        if request.metadata().contains_key(CALLER) {
            // The connection is that of the node that forwards the call.
            return Err(no_authority_key());
        }
        let state = self.hosts.reads.local();
        let names = match node {
            Some(id) => {
                let members = self.handles.members.nodes();
                let member = members.get(&id).ok_or_else(|| grpc_status::removed(id))?;
                let old = Certificate::parse(&certificate).map_err(grpc_status::internal)?;
                wanted_names(id, member, &state.projection, &old.addresses)
            }
            None => Vec::new(),
        };
        let (keys, now) = (self.keys.clone(), self.handles.tls.borrow().now());
        check_certificate(connection, &state.projection)?;
        let open = authorities_after_rotation(&state.projection);
        drop(state);
        let signing = open
            .last()
            .filter(|_| is_of_cluster(&connection.chain, &open))
            .cloned();
        let renew = move || match &signing {
            Some(signing) => keys.adopt(signing, &certificate, &names, now),
            None => keys.renew(&certificate, &names, now),
        };
        let renewed = run_blocking(self.hosts.work, renew).await;
        let renewed = renewed.map_err(grpc_status::internal)?;
        match renewed.map_err(|error| grpc_status::internal(chain(&error)))? {
            Some(certificate) => {
                self.seen.note_signed(&certificate);
                Ok(Response::new(RenewResponse { certificate }))
            }
            None => Err(no_authority_key()),
        }
    }
}

impl CertificateApi {
    /// Changes the trust table for the caller, and answers with an empty message.
    async fn change<T: Default>(&self, call: Call, command: TrustCommand) -> CallResult<T> {
        let answer = self.write(&call, command).await?;
        Ok(self.hosts.respond_at(T::default(), answer.revision))
    }

    /// Changes the trust table for the caller.
    pub(super) async fn write(&self, call: &Call, command: TrustCommand) -> Result<Answer, Status> {
        self.hosts.write(call, Command::Trust(command)).await
    }

    /// Refuses a revocation that would lock out its caller or separate a member.
    fn check_revocable(&self, identity: &Actor, by: &Actor) -> Result<(), Status> {
        let members = self.handles.members.nodes();
        let mut roots = members
            .iter()
            .filter(|(id, node)| administrator(&node.name, **id).as_ref() == Some(identity));
        if let Some((_, node)) = roots.next() {
            let message = format!(
                "{identity} is root on the node {0}, which needs it: remove the node with `router-hosts cluster remove {0}`",
                node.name
            );
            return Err(grpc_status::refused(
                Code::FailedPrecondition,
                Reason::RootOfMember,
                message,
            ));
        }
        let message = if identity == by {
            format!("{by} cannot revoke itself: use the certificate of another admin")
        } else if members.keys().any(|id| node_identity(*id) == *identity) {
            format!("{identity} is a member of the cluster: remove it from the cluster first")
        } else {
            return Ok(());
        };
        let code = Code::InvalidArgument;
        Err(grpc_status::refused(code, Reason::InvalidArgument, message))
    }
}

fn no_authority_key() -> Status {
    grpc_status::refused(
        Code::Unavailable,
        Reason::NoAuthorityKey,
        "this node does not have the key of the CA that issued the certificate",
    )
}
