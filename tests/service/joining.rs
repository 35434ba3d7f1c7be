//! Machines join a running cluster with an invitation.

mod clients;
mod former_nodes;
mod lost_data;
mod removal;
mod replacement;
mod rotation;

use crate::roles::call_all;
use crate::support::{CallerIdentity, Cluster, address, reason, refused, until};
use cluster::network::{Listener, Network as _};
use hosts::{Role, Timestamp};
use hyper_util::rt::TokioIo;
use identity::issue::{Authority, Issued, OwnKey};
use identity::join_token::{JoinToken, Pin};
use identity::tls::join::{join_client, node_of_cluster};
use proto::certificates::RevokeRequest;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::cluster::invite_request::Purpose;
use proto::cluster::{InviteRequest, RemoveNodeRequest};
use proto::join::join_service_client::JoinServiceClient;
use proto::join::{EnrolRequest, EnrolResponse, GreetRequest, NewNode};
use proto::v1::LivenessRequest;
use proto::v1::hosts_service_client::HostsServiceClient;
use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use std::fs;
use std::path::PathBuf;
use std::sync::Arc;
use tokio_rustls::TlsConnector;
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Response, Status};
use tower::service_fn;

/// The address of the new machine.
const NEW: &str = "new.test:50051";

/// A client at the join endpoint of node `to`, with this certificate or without one.
fn join_service(cluster: &Cluster, to: u64, own: Option<&Issued>) -> JoinServiceClient<Channel> {
    JoinServiceClient::new(join_channel(cluster, to, own))
}

/// Connects to the join endpoint of node `to`, with this certificate or without one.
fn join_channel(cluster: &Cluster, to: u64, own: Option<&Issued>) -> Channel {
    channel_of_version(cluster, to, own, env!("CARGO_PKG_VERSION"))
}

/// As [`join_channel`], with the user agent of this `version`.
fn channel_of_version(cluster: &Cluster, to: u64, own: Option<&Issued>, version: &str) -> Channel {
    let own = own.map(|Issued { cert_pem, key_pem }| {
        let certificate = CertificateDer::from_pem_slice(cert_pem.as_bytes()).unwrap();
        let key = PrivateKeyDer::from_pem_slice(key_pem.as_bytes()).unwrap();
        (vec![certificate], key)
    });
    let tls = TlsConnector::from(join_client(own).unwrap());
    let network = Arc::new(cluster.network.connect_node(None));
    let connector = service_fn(move |_| {
        let (network, tls) = (Arc::clone(&network), tls.clone());
        async move {
            let io = network.connect(&address(to)).await?;
            let name = ServerName::try_from("router-hosts").unwrap();
            tls.connect(name, io).await.map(TokioIo::new)
        }
    });
    let endpoint = Endpoint::from_static("http://router-hosts");
    let endpoint = endpoint.user_agent(format!("router-hosts/{version}"));
    endpoint.unwrap().connect_with_connector_lazy(connector)
}

/// Creates an invitation, as soon as the cluster has a leader.
async fn invite(cluster: &Cluster, request: &InviteRequest) -> JoinToken {
    let mut found = None;
    until(async || {
        let answer = cluster.admin(1).invite(request.clone()).await;
        found = answer.ok().map(|answer| answer.into_inner().token);
        found.is_some()
    })
    .await;
    found.unwrap().parse().unwrap()
}

/// The files on node `id` with keys of the cluster's authorities.
fn authority_keys(cluster: &Cluster, id: u64) -> Vec<PathBuf> {
    let Ok(files) = fs::read_dir(cluster.data(id).join("pki")) else {
        return Vec::new();
    };
    let files = files.map(|file| file.unwrap());
    let keys = files.filter(|file| file.file_name().to_string_lossy().ends_with(".key"));
    keys.map(|file| file.path()).collect()
}

/// An invitation for a node that chooses its own name, or for a client.
fn invitation(secret: u8, purpose: Purpose) -> InviteRequest {
    InviteRequest {
        secret: vec![secret; 16].into(),
        purpose: purpose.into(),
        name: match purpose {
            Purpose::Voter | Purpose::Witness => String::new(),
            _ => format!("guest-{secret}"),
        },
        ..Default::default()
    }
}

/// A machine with its keys.
struct Machine {
    key: OwnKey,
    administrator: OwnKey,
}

impl Machine {
    fn new() -> Self {
        let [key, administrator] = [(); 2].map(|()| OwnKey::generate().unwrap());
        Self { key, administrator }
    }

    /// The request to join as a node at `address`, or as a client.
    fn request(&self, secret: u8, address: Option<&str>) -> EnrolRequest {
        EnrolRequest {
            secret: vec![secret; 16].into(),
            certificate_request: self.key.request().unwrap().into(),
            name: "new".into(),
            node: address.map(|address| NewNode {
                address: address.into(),
                newest_format: u32::MAX,
                administrator_request: self.administrator.request().unwrap().into(),
            }),
        }
    }
}

fn identity(answer: Result<Response<EnrolResponse>, Status>) -> String {
    answer.unwrap().into_inner().identity
}

/// Listens at the address of the new machine, as `cluster join` does.
async fn listening(cluster: &Cluster) -> Box<dyn Listener> {
    let network = cluster.network.connect_node(Some(NEW.into()));
    network.listen(NEW).await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_invitation_admits_one_machine_through_any_node() {
    let cluster = Cluster::of(3).await;
    let closed = join_service(&cluster, 1, None).greet(GreetRequest {}).await;
    assert!(
        closed.is_err(),
        "without an invitation, strangers cannot connect"
    );

    let request = invitation(1, Purpose::Voter);
    let token = invite(&cluster, &request).await;
    let again = invite(&cluster, &request).await;
    assert_eq!((again.secret(), again.pin()), (token.secret(), token.pin()));
    assert_eq!(token.addresses()[0], address(1));

    let leader = cluster.leader().await;
    let follower = cluster.followers().await[0];
    for to in [leader, follower] {
        until(async || {
            let greeted = join_service(&cluster, to, None)
                .greet(GreetRequest {})
                .await;
            greeted.is_ok_and(|greeted| {
                let authorities = greeted.into_inner().authorities.into_iter();
                let authorities: Vec<_> = authorities
                    .map(|der| CertificateDer::from(der.to_vec()))
                    .collect();
                Pin::of(&authorities) == token.pin()
            })
        })
        .await;
    }

    let machine = Machine::new();
    let mut joiner = join_service(&cluster, follower, None);
    let wrong = joiner.enrol(machine.request(9, Some(NEW))).await;
    refused(
        wrong,
        Code::NotFound,
        "INVITATION_UNKNOWN",
        &["ask for a new one"],
    );
    let unreachable = joiner.enrol(machine.request(1, Some(NEW))).await;
    refused(
        unreachable,
        Code::FailedPrecondition,
        "ADDRESS_UNREACHABLE",
        &[NEW, "--address"],
    );
    let taken = joiner.enrol(machine.request(1, Some(&address(2)))).await;
    refused(taken, Code::AlreadyExists, "ADDRESS_TAKEN", &["n2"]);
    let mut old = machine.request(1, Some(NEW));
    old.node.as_mut().unwrap().newest_format = 1;
    let old = joiner.enrol(old).await;
    refused(
        old,
        Code::FailedPrecondition,
        "OLD_VERSION",
        &["newer version"],
    );
    let mut too_old = JoinServiceClient::new(channel_of_version(&cluster, 2, None, "0.9.0"));
    refused(
        too_old.enrol(machine.request(1, Some(NEW))).await,
        Code::FailedPrecondition,
        "OLD_VERSION",
        &["version 0.9.0", "install version 0.10.0"],
    );
    let client = joiner.enrol(machine.request(1, None)).await;
    assert!(client.is_err(), "the invitation is for a node");

    let _open = listening(&cluster).await;
    let joined = joiner.enrol(machine.request(1, Some(NEW))).await;
    let joined = joined.unwrap().into_inner();
    assert_eq!(joined.name, "new");
    let members = joined.members.iter();
    let own = members.map(|member| format!("node:{}", member.id));
    assert!(
        own.into_iter().any(|own| own == joined.identity),
        "{joined:?}"
    );
    let certificate = CertificateDer::from_pem_slice(joined.certificate.as_bytes()).unwrap();
    let authorities = CertificateDer::pem_slice_iter(joined.authorities.as_bytes());
    let authorities: Vec<_> = authorities.map(Result::unwrap).collect();
    let node = node_of_cluster(&[certificate], &authorities).unwrap();
    assert_eq!(format!("node:{}", node.node), joined.identity);

    // A lost answer wastes no invitation, and a second machine gets nothing.
    let again = joiner.enrol(machine.request(1, Some(NEW))).await;
    assert_eq!(identity(again), joined.identity);
    let second = joiner.enrol(Machine::new().request(1, Some(NEW))).await;
    refused(
        second,
        Code::FailedPrecondition,
        "INVITATION_USED",
        &["new"],
    );
    let nodes = cluster.status(leader).await.nodes;
    assert_eq!(nodes.len(), 4);

    // The invitation does not bring back a removed node.
    let request = RemoveNodeRequest {
        id: node.node,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(request).await.unwrap();
    let removed = joiner.enrol(machine.request(1, Some(NEW))).await;
    refused(removed, Code::PermissionDenied, "REVOKED", &["revoked"]);
    let nodes = cluster.status(leader).await.nodes;
    assert_eq!(nodes.len(), 3);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_join_endpoint_leads_to_one_service_and_refuses_invalid_certificates() {
    let cluster = Cluster::of(1).await;
    let (own, created) = (&cluster.authority, cluster.created);
    let admin = CallerIdentity::Client(Role::Admin);
    let valid = cluster.issue(own, admin, "ada", created);
    // Strangers may enter now.
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    for certificate in [None, Some(&valid)] {
        for (method, answer) in call_all(join_channel(&cluster, 1, certificate)).await {
            let is_missing = answer
                .as_ref()
                .is_err_and(|status| status.code() == Code::Unimplemented);
            let is_of_join_service = method.starts_with("forwarded ");
            assert_eq!(is_missing, !is_of_join_service, "{method}: {answer:?}");
        }
    }

    let hours = |hours: i64| {
        Timestamp::from_millis(created.as_millis().saturating_add_signed(hours * 3_600_000))
    };
    let revoked = cluster.issue(own, admin, "gone", created);
    let mut client = CertificateServiceClient::new(cluster.channel(1, admin));
    let identity = "admin:gone".to_owned();
    client.revoke(RevokeRequest { identity }).await.unwrap();
    // The node follows its applied state a moment later.
    until(async || {
        let mut hosts = HostsServiceClient::new(cluster.channel_with(1, Some(&revoked)));
        hosts.liveness(LivenessRequest {}).await.is_err()
    })
    .await;
    let other = Authority::new(cluster.id, created).unwrap();
    for (state, certificate) in [
        ("expired", cluster.issue(own, admin, "late", hours(-2))),
        (
            "not yet valid",
            cluster.issue(own, admin, "early", hours(2)),
        ),
        (
            "of another CA",
            cluster.issue(&other, admin, "other", created),
        ),
        ("revoked", revoked),
    ] {
        let greeted = join_service(&cluster, 1, Some(&certificate))
            .greet(GreetRequest {})
            .await;
        // An answer of the node would have a reason.
        let refusal = greeted.unwrap_err();
        assert_eq!(reason(&refusal), "", "{state}: {refusal:?}");
    }
    cluster.end().await;
}

/// It may have been away when the others stored the key, and they may fail later.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_voter_gets_the_key_of_the_authority_that_it_lacks() {
    let mut cluster = Cluster::of(3).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    until(async || !authority_keys(&cluster, 3).is_empty()).await;
    cluster.stop(3).await.unwrap();
    for key in authority_keys(&cluster, 3) {
        fs::remove_file(key).unwrap();
    }
    cluster.start(3);
    until(async || !authority_keys(&cluster, 3).is_empty()).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn of_two_machines_with_one_invitation_at_once_one_joins() {
    let cluster = Cluster::of(1).await;
    invite(&cluster, &invitation(1, Purpose::Viewer)).await;
    let mut joiners = [(); 2].map(|()| join_service(&cluster, 1, None));
    let [first, second] = &mut joiners;
    let (first, second) = tokio::join!(
        first.enrol(Machine::new().request(1, None)),
        second.enrol(Machine::new().request(1, None)),
    );
    let refusals: Vec<Status> = [first, second]
        .into_iter()
        .filter_map(Result::err)
        .collect();
    assert_eq!(refusals.len(), 1, "{refusals:?}");
    assert_eq!(reason(&refusals[0]), "INVITATION_USED");
    assert!(
        refusals[0].message().contains("was used at"),
        "{refusals:?}"
    );
    cluster.end().await;
}
