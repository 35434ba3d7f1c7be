//! `router_hosts.join.v1.JoinService`: machines that join the cluster, and members that renew their certificate.
//!
//! Only the leader admits and certifies. Another node sends such a request to it, over one hop at most, and says who
//! asks. This is safe to repeat: the same key gets the same answer.

use super::auth::key_hash;
use super::call::CallResult;
use super::cluster::leader_calls::{answer_of_leader, may_have_moved};
use super::grpc_status;
use super::metadata;
use cluster::accept::{Connection, JoinConnection};
use cluster::forward::LeaderLocation;
use diagnosis::version::is_too_old;
use futures::FutureExt as _;
use futures::future::BoxFuture;
use hosts::trust::node_identity;
use hosts::{Actor, ActorName, Role, Sha256, Timestamp, hex};
use identity::issue::RequestedKey;
use identity::join_token::SECRET_BYTES;
use identity::renewal::client_may_return;
use identity::uri_name::{Caller, Principal};
use membership::join::{
    EnrolError, Enrolment, Joined, Joining, JoiningNode, Sender, certified_names, format_in_use,
    open_certificates,
};
use membership::recovery::former_nodes::{has_change, is_superseded, supersede};
use node_config::limits;
use proto::Reason;
use proto::join::join_service_client::JoinServiceClient;
use proto::join::join_service_server::JoinService;
use proto::join::{
    CheckNodeRequest, CheckNodeResponse, EnrolRequest, EnrolResponse, GreetRequest, GreetResponse,
    Member, NewNode, RenewRequest, RenewResponse, SupersedeRequest, SupersedeResponse,
};
use proto::metadata::{CALLER, FROM, KEY};
use rustls_pki_types::ServerName;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};
use tonic::metadata::{AsciiMetadataValue, MetadataMap};
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};

/// The service of one node.
#[derive(Clone, Debug)]
pub struct JoinApi(pub Arc<Enrolment>);

/// Answers a call on this node, which leads.
type AnswerHere<M, T> =
    for<'a> fn(&'a Enrolment, M, &'a Sender, Instant) -> BoxFuture<'a, Result<T, Status>>;

/// Sends a call to another node.
type AskLeader<M, T> =
    fn(JoinServiceClient<Channel>, Request<M>) -> BoxFuture<'static, CallResult<T>>;

/// Pause before a call is repeated.
const PAUSE: Duration = Duration::from_millis(100);

impl JoinService for JoinApi {
    async fn greet(&self, _: Request<GreetRequest>) -> CallResult<GreetResponse> {
        let view = self.0.reads.local();
        let authorities = open_certificates(&view.projection);
        Ok(Response::new(GreetResponse {
            authorities: authorities.iter().map(|der| der.to_vec().into()).collect(),
            node: self.0.members.own.name.clone(),
            clock_ms: self.0.clock.now().as_millis(),
            format: format_in_use(&view.projection),
        }))
    }

    async fn enrol(&self, request: Request<EnrolRequest>) -> CallResult<EnrolResponse> {
        check_version(&request).map_err(|error| grpc_status::enrolment_failed(&error))?;
        self.by_leader(
            request,
            |enrolment, message, sender, deadline| {
                enrol(enrolment, message, sender, deadline).boxed()
            },
            |mut leader, request| async move { leader.enrol(request).await }.boxed(),
        )
        .await
    }

    async fn renew(&self, request: Request<RenewRequest>) -> CallResult<RenewResponse> {
        let now = self.0.now(&self.0.reads.local().projection);
        check_renewable(&request, now)?;
        self.by_leader(
            request,
            |enrolment, message, sender, deadline| {
                renew(enrolment, message, sender, deadline).boxed()
            },
            |mut leader, request| async move { leader.renew(request).await }.boxed(),
        )
        .await
    }

    async fn supersede(&self, request: Request<SupersedeRequest>) -> CallResult<SupersedeResponse> {
        let connection = request.extensions().get::<JoinConnection>();
        let connection = connection.ok_or_else(|| invalid("this call is never forwarded"))?;
        let member = connection.member.as_ref();
        let call = *request.get_ref();
        let stops = member.and_then(|member| is_superseded(&self.0, member, call.index));
        let stops = stops.ok_or_else(|| {
            let message = "only a node that was not removed may stop another one";
            grpc_status::refused(Code::PermissionDenied, Reason::PermissionDenied, message)
        })?;
        Ok(Response::new(match stops {
            true => supersede(&self.0, call).await,
            false => SupersedeResponse::default(),
        }))
    }

    async fn check_node(
        &self,
        request: Request<CheckNodeRequest>,
    ) -> CallResult<CheckNodeResponse> {
        let deadline = metadata::deadline(request.metadata(), limits::JOIN_TIME);
        let CheckNodeRequest {
            node,
            last_change,
            last_request,
        } = request.into_inner();
        // The caller replaces its data if it is no member, and it may have joined a moment ago.
        let state = self.0.reads.linearizable(deadline).await;
        let state = state.map_err(|error| grpc_status::read_failed(&error))?;
        Ok(Response::new(CheckNodeResponse {
            is_member: state.membership.nodes().any(|(id, _)| *id == node),
            has_change: has_change(&state.projection, last_change, &last_request),
        }))
    }
}

impl JoinApi {
    /// Has the leader answer `request`.
    async fn by_leader<M, T>(
        &self,
        request: Request<M>,
        here: AnswerHere<M, T>,
        there: AskLeader<M, T>,
    ) -> CallResult<T>
    where
        M: Clone + Send + Sync + 'static,
        T: Send + 'static,
    {
        let (sender, was_forwarded) = sender(&request)?;
        let deadline = metadata::deadline(request.metadata(), limits::JOIN_TIME);
        let message = request.into_inner();
        let forwarder = &self.0.forwarder;
        if was_forwarded && !forwarder.leads_here().await {
            return Err(grpc_status::no_leader());
        }
        loop {
            let location = match was_forwarded {
                true => LeaderLocation::Here,
                false => {
                    let found = forwarder.leading(deadline).await;
                    found.map_err(|error| grpc_status::read_failed(&error))?
                }
            };
            let answer = match location {
                LeaderLocation::Here => here(&self.0, message.clone(), &sender, deadline).await,
                LeaderLocation::There { id, peer } => {
                    let request = in_the_name_of(&sender, message.clone(), deadline)?;
                    let client = JoinServiceClient::new(peer.forwarded_calls());
                    let call = there(client, request);
                    answer_of_leader(forwarder, id, &peer, call, deadline).await
                }
            };
            match answer {
                Err(status)
                    if !was_forwarded
                        && may_have_moved(&status)
                        && Instant::now() + PAUSE < deadline =>
                {
                    tracing::debug!(%status, "the leader did not answer a request to join");
                    sleep(PAUSE).await;
                }
                answer => return answer.map(Response::new),
            }
        }
    }
}

/// Refuses a new node of a version before 0.10.0. Only its user agent tells that: version 0.9 reads the same records.
fn check_version(request: &Request<EnrolRequest>) -> Result<(), EnrolError> {
    let agent = request.metadata().get("user-agent");
    let product = agent.and_then(|agent| agent.to_str().ok()?.split(' ').next());
    if let Some(version) = product.and_then(|product| product.strip_prefix("router-hosts/"))
        && request.get_ref().node.is_some()
        && is_too_old(version)
    {
        let version = version.to_owned();
        return Err(EnrolError::TooOld { version });
    }
    Ok(())
}

async fn enrol(
    enrolment: &Enrolment,
    message: EnrolRequest,
    sender: &Sender,
    deadline: Instant,
) -> Result<EnrolResponse, Status> {
    let EnrolRequest {
        secret,
        certificate_request,
        name,
        node,
    } = message;
    if secret.len() != SECRET_BYTES {
        return Err(invalid("the secret of the invitation has a wrong length"));
    }
    // The name goes into a certificate, where fewer characters are permitted than elsewhere.
    Caller::client(enrolment.own.cluster, Role::Viewer, &name)
        .map_err(|error| grpc_status::invalid(&error))?;
    let joining = Joining {
        secret: Sha256::of(&secret),
        key: key(&certificate_request)?,
        name: ActorName::parse(&name).map_err(|error| grpc_status::invalid(&error))?,
        node: node.map(joining_node).transpose()?,
    };
    let joined = enrolment.admit(joining, sender, deadline).await;
    let joined = joined.map_err(|error| grpc_status::enrolment_failed(&error))?;
    let Joined {
        identity,
        name,
        certificate,
        administrator_certificate,
        authorities,
        members,
    } = joined;
    tracing::info!(%identity, %name, from = ?sender.from, "joined the cluster");
    let members = members.into_iter();
    Ok(EnrolResponse {
        identity: identity.to_string(),
        name: name.to_string(),
        certificate,
        administrator_certificate,
        authorities,
        members: members
            .map(|(id, member)| Member {
                id,
                name: member.name,
                address: member.address,
            })
            .collect(),
    })
}

async fn renew(
    enrolment: &Enrolment,
    message: RenewRequest,
    sender: &Sender,
    deadline: Instant,
) -> Result<RenewResponse, Status> {
    let RenewRequest {
        certificate_request,
        administrator_request,
    } = message;
    let is_for_root = !administrator_request.is_empty();
    let key = key(if is_for_root {
        &administrator_request
    } else {
        &certificate_request
    })?;
    let renewed = enrolment.renew(&key, is_for_root, sender, deadline).await;
    let (certificate, authorities) =
        renewed.map_err(|error| grpc_status::enrolment_failed(&error))?;
    Ok(RenewResponse {
        certificate,
        authorities,
        clock_ms: enrolment.clock.now().as_millis(),
    })
}

/// Refuses to renew a certificate that was made by hand, because the operator decides how long those last, and
/// that of a client that has ended too long ago.
fn check_renewable(request: &Request<RenewRequest>, now: Timestamp) -> Result<(), Status> {
    let connection = request.extensions().get::<JoinConnection>();
    let message = match connection.and_then(|connection| connection.member.as_ref()) {
        Some(member) if !member.is_renewable => {
            "this is an external certificate: renew it with its certificate authority"
        }
        Some(member)
            if member.caller.peer().is_none() && !client_may_return(member.not_after, now) =>
        {
            "this certificate has ended too long ago: ask for a new invitation"
        }
        _ => return Ok(()),
    };
    let code = Code::PermissionDenied;
    Err(grpc_status::refused(
        code,
        Reason::PermissionDenied,
        message,
    ))
}

fn joining_node(message: NewNode) -> Result<JoiningNode, Status> {
    let NewNode {
        address,
        newest_format,
        administrator_request,
    } = message;
    let port = address.rsplit_once(':').map(|(_, port)| port.parse());
    // Its certificate will contain the host.
    let [host, _] = certified_names(&address);
    if !matches!(port, Some(Ok(1_u16..))) || ServerName::try_from(&*host).is_err() {
        return Err(invalid("the address of the new node is not `HOST:PORT`"));
    }
    Ok(JoiningNode {
        address,
        newest_format,
        administrator: key(&administrator_request)?,
    })
}

fn key(certificate_request: &[u8]) -> Result<RequestedKey, Status> {
    let key = RequestedKey::from_request(certificate_request);
    key.map_err(|error| grpc_status::invalid(&error))
}

fn invalid(message: &str) -> Status {
    grpc_status::refused(Code::InvalidArgument, Reason::InvalidArgument, message)
}

/// The sender of a request, and whether another node has forwarded it.
fn sender<M>(request: &Request<M>) -> Result<(Sender, bool), Status> {
    let extensions = request.extensions();
    if let Some(JoinConnection { member, remote }) = extensions.get() {
        let member = member.as_ref().map(|member| {
            let identity = match &member.caller.principal {
                Principal::Node(id) => node_identity(*id),
                Principal::Client(client) => client.clone(),
            };
            (identity, member.key)
        });
        let from = Some(remote.ip());
        return Ok((Sender { member, from }, false));
    }
    match extensions.get::<Connection>() {
        Some(connection) if connection.caller.peer().is_some() => {
            Ok((forwarded_sender(request.metadata())?, true))
        }
        _ => Err(grpc_status::internal("the connection has no identity")),
    }
}

/// The original sender, as the first node has noted it.
fn forwarded_sender(metadata: &MetadataMap) -> Result<Sender, Status> {
    let text = |name| {
        let value = metadata.get(name);
        value.map(|value| String::from_utf8_lossy(value.as_bytes()).into_owned())
    };
    let member = match (text(CALLER), text(KEY)) {
        (Some(identity), Some(key)) => {
            let identity: Actor = identity
                .parse()
                .map_err(|error| grpc_status::invalid(&error))?;
            let key = key_hash(&key).ok_or_else(|| invalid("the hash of a key is malformed"))?;
            Some((identity, key))
        }
        _ => None,
    };
    let from = metadata::caller_address(metadata);
    Ok(Sender { member, from })
}

/// The request for the leader.
fn in_the_name_of<M>(sender: &Sender, message: M, deadline: Instant) -> Result<Request<M>, Status> {
    let mut request = Request::new(message);
    let mut add = |name: &'static str, text: String| {
        let value = AsciiMetadataValue::try_from(text).map_err(grpc_status::internal)?;
        request.metadata_mut().insert(name, value);
        Ok::<_, Status>(())
    };
    if let Some((identity, key)) = &sender.member {
        add(CALLER, identity.to_string())?;
        add(KEY, hex(key.as_bytes()))?;
    }
    if let Some(from) = sender.from {
        add(FROM, from.to_string())?;
    }
    request.set_timeout(deadline.saturating_duration_since(Instant::now()));
    Ok(request)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sender_of_a_forwarded_request_is_kept() {
        let key = Sha256::of("key");
        for member in [None, Some(("node:41".parse().unwrap(), key))] {
            let sender = Sender {
                member,
                from: Some([10, 0, 0, 7].into()),
            };
            let deadline = Instant::now() + PAUSE;
            let request = in_the_name_of(&sender, (), deadline).unwrap();
            let Sender { member, from } = forwarded_sender(request.metadata()).unwrap();
            assert_eq!((member, from), (sender.member, sender.from));
        }
    }

    #[test]
    fn a_malformed_hash_of_a_key_is_refused() {
        let good = hex(&[7; 32]);
        assert_eq!(key_hash(&good), Some(Sha256::from_bytes([7; 32])));
        for text in [
            "",
            "07",
            &good[1..],
            &good.replace('7', "x"),
            &format!("{good}0"),
        ] {
            assert_eq!(key_hash(text), None, "{text}");
        }
    }
}
