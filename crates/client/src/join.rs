//! Joins a cluster: the side of the new machine.
//!
//! [`greet`] finds a node at one of the addresses in the invitation, and checks that it belongs to the right cluster.
//! Only then does [`enrol`] send the secret. Both can be repeated at any time: the same key gets the same answer.

use super::connect::{Closed, begin_http2};
use super::endpoint::Endpoint;
use super::lookup::look_up;
use super::retry::{self, Verdict};
use super::tls::{NodeStream, TlsOutcome, tls_error};
use hosts::Actor;
use identity::issue::{OwnKey, PkiError};
use identity::join_token::{JoinToken, Pin, SECRET_BYTES};
use identity::tls::join::{join_client, node_of_cluster};
use identity::uri_name::ClusterId;
use proto::happy_eyeballs;
use proto::join as pb;
use proto::join::join_service_client::JoinServiceClient as Service;
use reports::failure::reasons::{self, FailureReason};
use reports::failure::{Failure, chain};
use rustls::AlertDescription as Alert;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_rustls::TlsConnector;
use tonic::transport::Channel;

/// How a machine finds the cluster that it joins.
pub struct JoinTarget {
    /// Addresses of nodes, `HOST:PORT`, in the order in which to try them.
    pub addresses: Vec<String>,
    /// How it recognises the cluster.
    pub cluster: Known,
    /// The certificate of a node that joins again, and its key.
    pub own: Option<(Vec<CertificateDer<'static>>, PrivateKeyDer<'static>)>,
    /// Sent only to the right cluster, which keeps its hash.
    pub secret: [u8; SECRET_BYTES],
}

/// How a machine recognises a cluster.
pub enum Known {
    /// By the pin of its authorities.
    Pin(Pin),
    /// By some of its authorities.
    Authorities(Vec<CertificateDer<'static>>),
}

impl From<&JoinToken> for JoinTarget {
    fn from(token: &JoinToken) -> Self {
        Self {
            addresses: token.addresses().to_vec(),
            cluster: Known::Pin(token.pin()),
            own: None,
            secret: *token.secret(),
        }
    }
}

/// A node of the cluster, and a connection to it.
pub struct Greeted {
    /// The node's name.
    pub node: String,
    /// The address at which it answers.
    pub endpoint: Endpoint,
    /// The address of this machine on the way to the node.
    pub own_address: IpAddr,
    /// The newest record format of the cluster. A new node must read it.
    pub format: u32,
    pub cluster: ClusterId,
    channel: Channel,
    tls_outcome: Arc<TlsOutcome>,
}

/// A machine that wants to join.
#[derive(Debug)]
pub struct Applicant<'a> {
    /// Its private key, which is stored already.
    pub key: &'a OwnKey,
    /// The name that it wants.
    pub name: &'a str,
    /// `None` for a client.
    pub node: Option<NewNode<'a>>,
}

/// What only a node has.
#[derive(Debug)]
pub struct NewNode<'a> {
    /// Its address for other nodes and clients, `HOST:PORT`.
    pub address: &'a str,
    /// The newest record format that it reads.
    pub newest_format: u32,
    /// The private key of its administrator.
    pub administrator: &'a OwnKey,
}

/// A new node or client of a cluster.
#[derive(Clone, Debug)]
pub struct Enrolled {
    /// Its identity. The name of a node is its id.
    pub identity: Actor,
    /// Its name, which differs from the wanted one if that was taken.
    pub name: String,
    /// Its certificate, PEM.
    pub certificate: String,
    /// The certificate of its administrator, PEM; empty for a client.
    pub administrator_certificate: String,
    /// The authorities of the cluster, PEM.
    pub authorities: String,
    /// All members of the cluster.
    pub members: Vec<Member>,
}

/// A node of the cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    pub id: u64,
    pub name: String,
    /// Its address, `HOST:PORT`.
    pub address: String,
}

/// Time for the connection to one node, and for its answer.
const GREET: Duration = Duration::from_secs(5);

/// Time for the whole enrolment: some elections.
const ENROL: Duration = Duration::from_secs(60);

/// Pause before a further attempt.
const PAUSE: Duration = Duration::from_secs(1);

/// Finds a node of the cluster.
///
/// # Errors
/// No address answers, or another cluster does. Nothing secret was sent.
pub async fn greet(target: &JoinTarget) -> Result<Greeted, Failure> {
    let mut failed = Vec::new();
    for address in &target.addresses {
        let greeted = match address.parse::<Endpoint>() {
            Ok(node) => timeout(GREET, greet_node(node, target))
                .await
                .unwrap_or_else(|_| Err(NotGreeted::Unreachable("no answer in time".to_owned()))),
            Err(cause) => Err(NotGreeted::Unreachable(cause.to_string())),
        };
        match greeted {
            Ok(greeted) => return Ok(greeted),
            Err(cause) => {
                tracing::info!(address, cause = cause.text(), "not a node to join");
                failed.push((address, cause));
            }
        }
    }
    let list: Vec<_> = failed
        .iter()
        .map(|(address, cause)| format!("{address}: {}", cause.text()))
        .collect();
    let row = failed.iter().map(|(_, cause)| cause.row());
    // The reasons have the order in which the user can do something about them.
    let row = row.min_by_key(|row| PRECEDENCE.iter().position(|one| one == row));
    Err(Failure::of(
        row.unwrap_or(reasons::JOIN_UNREACHABLE),
        format!("cannot join: {}", list.join("; ")),
    ))
}

/// Uses the invitation. `greeted` is the connection for the first attempt.
///
/// # Errors
/// The cluster refuses, or does not answer for a minute.
pub async fn enrol(
    target: &JoinTarget,
    greeted: Greeted,
    applicant: &Applicant<'_>,
) -> Result<Enrolled, Failure> {
    let request = applicant.request(target.secret).map_err(no_request)?;
    let deadline = Instant::now() + ENROL;
    let mut greeted = Ok(greeted);
    loop {
        let failure = match greeted {
            Ok(node) => match node.enrol(request.clone(), deadline).await {
                Verdict::Answered(answer) => return Enrolled::read(answer),
                Verdict::Settled(failure) | Verdict::Refused(failure) => return Err(failure),
                Verdict::Elsewhere(failure) => {
                    let why = retry::describe(&failure);
                    Failure::of(reasons::JOIN_UNANSWERED, format!("{}: {why}", node.node))
                }
            },
            Err(failure) => failure,
        };
        if Instant::now() + PAUSE >= deadline {
            return Err(failure);
        }
        tracing::info!(failure = failure.message, "trying again");
        sleep(PAUSE).await;
        greeted = greet(target).await;
    }
}

/// Asks the cluster about a node whose data this machine has.
///
/// # Errors
/// No node answers, or the cluster has no leader.
pub async fn check_node(
    target: &JoinTarget,
    request: pb::CheckNodeRequest,
) -> Result<pb::CheckNodeResponse, Failure> {
    let greeted = greet(target).await?;
    let mut service = Service::new(greeted.channel.clone());
    greeted.read(timeout(ENROL, service.check_node(request)).await.ok())
}

/// Whether the node at `endpoint` refuses the certificate in `target` as revoked.
pub async fn is_revoked(endpoint: Endpoint, target: &JoinTarget) -> bool {
    let greeted = timeout(GREET, greet_node(endpoint, target)).await;
    matches!(greeted, Ok(Err(NotGreeted::Revoked)))
}

/// Renews the certificate of a member, which may have ended, for the same key. `greeted` is a connection with it.
/// Returns the new certificate, PEM.
///
/// # Errors
/// The cluster refuses, or does not answer.
pub async fn renew(greeted: &Greeted, key: &OwnKey) -> Result<String, Failure> {
    let request = pb::RenewRequest {
        certificate_request: key.request().map_err(no_request)?.into(),
        ..Default::default()
    };
    Ok(certify(greeted, request).await?.certificate)
}

/// Gets a certificate for root on the node whose connection `greeted` is, with the authorities of the cluster.
///
/// # Errors
/// The cluster refuses, or does not answer.
pub async fn certify_root(greeted: &Greeted, key: &OwnKey) -> Result<pb::RenewResponse, Failure> {
    let request = pb::RenewRequest {
        administrator_request: key.request().map_err(no_request)?.into(),
        ..Default::default()
    };
    certify(greeted, request).await
}

async fn certify(
    greeted: &Greeted,
    request: pb::RenewRequest,
) -> Result<pb::RenewResponse, Failure> {
    let mut service = Service::new(greeted.channel.clone());
    greeted.read(timeout(ENROL, service.renew(request)).await.ok())
}

/// Why a server was not greeted.
enum NotGreeted {
    Unreachable(String),
    /// It demands a certificate, because the cluster has no invitation.
    Closed,
    /// It refuses the certificate of this node as revoked.
    Revoked,
    /// It does not know the protocol.
    Old,
    /// It belongs to another cluster, or is no node.
    Foreign(String),
}

/// The rows of [`NotGreeted`], the most useful one first.
const PRECEDENCE: [FailureReason; 4] = [
    reasons::INVITATION_FOREIGN,
    reasons::INVITATION_CLOSED,
    reasons::JOIN_OLD_NODE,
    reasons::JOIN_UNREACHABLE,
];

impl NotGreeted {
    fn row(&self) -> FailureReason {
        match self {
            Self::Unreachable(_) | Self::Revoked => reasons::JOIN_UNREACHABLE,
            Self::Closed => reasons::INVITATION_CLOSED,
            Self::Old => reasons::JOIN_OLD_NODE,
            Self::Foreign(_) => reasons::INVITATION_FOREIGN,
        }
    }

    fn text(&self) -> &str {
        match self {
            Self::Unreachable(cause) => cause,
            Self::Closed => "the invitation has ended, or was cancelled",
            Self::Revoked => {
                "it refuses the certificate of this node as revoked: run `router-hosts join INVITATION` here"
            }
            Self::Old => "it has a version without invitations, or is not a node",
            Self::Foreign(cause) => cause,
        }
    }

    fn of_tls(error: &rustls::Error) -> Self {
        match error {
            rustls::Error::AlertReceived(Alert::CertificateRequired) => Self::Closed,
            rustls::Error::AlertReceived(Alert::CertificateRevoked) => Self::Revoked,
            rustls::Error::AlertReceived(Alert::NoApplicationProtocol)
            | rustls::Error::NoApplicationProtocol => Self::Old,
            other => Self::Unreachable(other.to_string()),
        }
    }
}

async fn greet_node(endpoint: Endpoint, target: &JoinTarget) -> Result<Greeted, NotGreeted> {
    let unreachable = NotGreeted::Unreachable;
    let found = look_up(&endpoint).await;
    let found = found.map_err(|cause| unreachable(cause.to_string()))?;
    let stream = happy_eyeballs::connect(&found).await;
    let stream = stream.map_err(|cause| unreachable(cause.to_string()))?;
    let own_address = stream.local_addr();
    let own_address = own_address.map_err(|cause| unreachable(cause.to_string()))?;
    let own = target.own.as_ref();
    let own = own.map(|(chain, key)| (chain.clone(), key.clone_key()));
    let tls = join_client(own).map_err(|cause| unreachable(cause.to_string()))?;
    let connected = TlsConnector::from(tls).connect(endpoint.name(), stream);
    let stream = connected.await.map_err(|cause| match tls_error(&cause) {
        Some(error) => NotGreeted::of_tls(error),
        None => unreachable(cause.to_string()),
    })?;
    let server = stream.get_ref().1.peer_certificates().unwrap_or_default();
    let server = server.to_vec();
    let (stream, first_bytes) = NodeStream::new(stream);
    let tls_outcome = stream.outcome();
    let channel = begin_http2(stream, first_bytes, &endpoint).await;
    let channel = channel.map_err(|closed| match closed {
        Closed::Tls(error) => NotGreeted::of_tls(&error),
        Closed::Other(cause) => unreachable(cause),
    })?;
    let mut service = Service::new(channel.clone());
    let answer = service.greet(pb::GreetRequest {}).await;
    let answer = answer.map_err(|status| unreachable(status.message().to_owned()))?;
    let pb::GreetResponse {
        authorities,
        node,
        clock_ms: _,
        format,
    } = answer.into_inner();
    let announced = authorities.iter();
    let announced = announced.map(|der| CertificateDer::from(der.to_vec()));
    let announced: Vec<_> = announced.collect();
    let authorities = match &target.cluster {
        Known::Pin(pin) if Pin::of(&announced) != *pin => {
            let cause = "the node there belongs to another cluster than the invitation";
            return Err(NotGreeted::Foreign(cause.to_owned()));
        }
        Known::Pin(_) => &announced,
        Known::Authorities(known) => known,
    };
    let peer = node_of_cluster(&server, authorities).map_err(|error| {
        NotGreeted::Foreign(format!(
            "the server there pretends to be a node: {}",
            chain(&error)
        ))
    })?;
    Ok(Greeted {
        node,
        endpoint,
        own_address: own_address.ip().to_canonical(),
        format,
        cluster: peer.cluster,
        channel,
        tls_outcome,
    })
}

impl Greeted {
    /// The result of a call to this node; `answer` is `None` after a timeout.
    fn read<T>(
        &self,
        answer: Option<Result<tonic::Response<T>, tonic::Status>>,
    ) -> Result<T, Failure> {
        let answer = answer.map(|answer| answer.map(tonic::Response::into_inner));
        match retry::classify(answer, &self.tls_outcome, false) {
            Verdict::Answered(answer) => Ok(answer),
            Verdict::Settled(failure) | Verdict::Refused(failure) => Err(failure),
            Verdict::Elsewhere(failure) => {
                let message = format!("{}: {}", self.node, retry::describe(&failure));
                Err(Failure::of(reasons::JOIN_UNANSWERED, message))
            }
        }
    }

    async fn enrol(
        &self,
        request: pb::EnrolRequest,
        deadline: Instant,
    ) -> Verdict<pb::EnrolResponse> {
        let mut service = Service::new(self.channel.clone());
        let answer = timeout_at(deadline, service.enrol(request)).await.ok();
        let answer = answer.map(|answer| answer.map(tonic::Response::into_inner));
        // A repeated request has the same answer, like a read.
        retry::classify(answer, &self.tls_outcome, false)
    }
}

impl Applicant<'_> {
    fn request(&self, secret: [u8; SECRET_BYTES]) -> Result<pb::EnrolRequest, PkiError> {
        let node = self.node.as_ref().map(|node| {
            Ok::<_, PkiError>(pb::NewNode {
                address: node.address.to_owned(),
                newest_format: node.newest_format,
                administrator_request: node.administrator.request()?.into(),
            })
        });
        Ok(pb::EnrolRequest {
            secret: secret.to_vec().into(),
            certificate_request: self.key.request()?.into(),
            name: self.name.to_owned(),
            node: node.transpose()?,
        })
    }
}

impl Enrolled {
    fn read(answer: pb::EnrolResponse) -> Result<Self, Failure> {
        let pb::EnrolResponse {
            identity,
            name,
            certificate,
            administrator_certificate,
            authorities,
            members,
        } = answer;
        let identity = identity.parse::<Actor>().map_err(|cause| {
            Failure::of(
                reasons::MALFORMED_ANSWER,
                format!("the cluster gave this machine no identity: {cause}"),
            )
        })?;
        let members = members.into_iter();
        Ok(Self {
            identity,
            name,
            certificate,
            administrator_certificate,
            authorities,
            members: members
                .map(|pb::Member { id, name, address }| Member { id, name, address })
                .collect(),
        })
    }
}

fn no_request(cause: PkiError) -> Failure {
    Failure::of(reasons::RANDOM, chain(&cause))
}
