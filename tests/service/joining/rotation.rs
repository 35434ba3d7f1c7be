//! The cluster replaces its authority. Its nodes have certificates made by hand, which must keep working.

use super::{Machine, authority_keys, invitation, invite, join_service};
use crate::support::{CallerIdentity, Cluster, added, refused, until};
use hosts::{Role, Sha256};
use identity::issue::{Authority, Issued, OwnKey, Subject};
use identity::join_token::Pin;
use identity::uri_name::Caller;
use membership::join::AuthorityKeys;
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::cluster::invite_request::Purpose;
use proto::cluster::{RotateAuthorityRequest, RotateAuthorityResponse};
use proto::join::GreetRequest;
use proto::peer::{FetchAuthorityRequest, Route};
use proto::v1::LivenessRequest;
use proto::v1::hosts_service_client::HostsServiceClient;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use std::fs;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};

async fn rotate(
    cluster: &Cluster,
    to: u64,
    generation: u32,
) -> Result<Response<RotateAuthorityResponse>, Status> {
    let request = RotateAuthorityRequest {
        check_only: false,
        generation,
    };
    cluster.admin(to).rotate_authority(request).await
}

/// The only authority whose key node `id` has.
fn stored_authority(cluster: &Cluster, id: u64) -> Option<Authority> {
    let [file] = &authority_keys(cluster, id)[..] else {
        return None;
    };
    let text = fs::read_to_string(file).ok()?;
    Some(Authority::from_pem(cluster.id, &text, &text).unwrap())
}

/// An admin that nobody has invited, with a certificate like those that the cluster issues.
fn uninvited(cluster: &Cluster, authority: &Authority) -> (Issued, OwnKey) {
    let subject = Subject {
        identity: Caller::client(cluster.id, Role::Admin, "eve").unwrap(),
        addresses: Vec::new(),
    };
    let key = OwnKey::generate().unwrap();
    let cert_pem = authority
        .sign(&subject, &key.public_key(), cluster.created)
        .unwrap();
    (
        Issued {
            cert_pem,
            key_pem: key.pem(),
        },
        key,
    )
}

async fn is_accepted(channel: &Channel) -> bool {
    let mut hosts = HostsServiceClient::new(channel.clone());
    hosts.liveness(LivenessRequest {}).await.is_ok()
}

fn certificates(pem: &str) -> Vec<CertificateDer<'static>> {
    CertificateDer::pem_slice_iter(pem.as_bytes())
        .map(Result::unwrap)
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn after_a_rotation_only_pinned_keys_count_under_the_old_authority() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    invite(&cluster, &invitation(1, Purpose::Editor)).await;
    invite(&cluster, &invitation(2, Purpose::Admin)).await;
    let machine = Machine::new();
    let joined = join_service(&cluster, leader, None)
        .enrol(machine.request(1, None))
        .await;
    let guest = Issued {
        cert_pem: joined.unwrap().into_inner().certificate,
        key_pem: machine.key.pem(),
    };
    let old = stored_authority(&cluster, leader).unwrap();
    let (eve, eve_key) = uninvited(&cluster, &old);
    let open = cluster.channel_with(follower, Some(&eve));
    until(async || is_accepted(&open).await).await;
    let mut joining = join_service(&cluster, follower, Some(&eve));
    joining.greet(GreetRequest {}).await.unwrap();

    // An earlier leader has died between the key and the change. Nobody can fetch that key.
    let unused = old.successor(cluster.created).unwrap();
    AuthorityKeys::new(&cluster.data(leader), cluster.id)
        .write(&unused)
        .unwrap();
    let fetch = async |cluster: &Cluster, authority: &Authority| {
        let request = FetchAuthorityRequest {
            route: Some(Route {
                cluster: cluster.lineage(leader).into(),
                from: follower,
                to: leader,
                member_since: None,
                instance: 0,
                is_marked: false,
            }),
            certificate: authority.certificate().to_vec().into(),
        };
        cluster
            .peer(leader, follower)
            .fetch_authority(request)
            .await
    };
    fetch(&cluster, &old).await.unwrap();
    refused(
        fetch(&cluster, &unused).await,
        Code::Unavailable,
        "NO_AUTHORITY_KEY",
        &[],
    );

    let rotated = rotate(&cluster, follower, 2).await.unwrap().into_inner();
    assert_eq!((rotated.generation, rotated.renewed.len()), (3, 3));
    assert_eq!(rotated.clients, ["editor:guest-1"]);
    let again = rotate(&cluster, leader, 2).await.unwrap().into_inner();
    assert_eq!(again, rotated);

    // Neither new connections nor those from before help.
    let node = cluster.issue(&old, CallerIdentity::Node(1 << 40), "", cluster.created);
    for id in 1..=3 {
        for forged in [&eve, &node] {
            assert!(!is_accepted(&cluster.channel_with(id, Some(forged))).await);
        }
    }
    let renewal = proto::certificates::RenewRequest {};
    let mut service = CertificateServiceClient::new(open.clone());
    assert!(service.renew(renewal).await.is_err());
    until(async || !is_accepted(&open).await).await;
    let request = proto::join::RenewRequest {
        certificate_request: eve_key.request().unwrap().into(),
        ..Default::default()
    };
    refused(
        joining.renew(request).await,
        Code::PermissionDenied,
        "NOT_A_MEMBER",
        &[],
    );
    let invited = joining.enrol(Machine::new().request(2, None)).await;
    refused(invited, Code::NotFound, "INVITATION_UNKNOWN", &[]);

    for id in 1..=3 {
        until(async || {
            let only = stored_authority(&cluster, id);
            only.is_some_and(|only| {
                Sha256::of(only.certificate()).to_string() == rotated.fingerprint
            })
        })
        .await;
    }
    let new = stored_authority(&cluster, leader).unwrap();
    fetch(&cluster, &new).await.unwrap();

    // A client with a pinned key keeps working, and gets a certificate of the new authority.
    let channel = cluster.channel_with(follower, Some(&guest));
    added(
        &mut HostsServiceClient::new(channel.clone()),
        "10.0.0.7",
        "nas.lan",
    )
    .await;
    let renewed = CertificateServiceClient::new(channel).renew(renewal).await;
    let chain = certificates(&renewed.unwrap().into_inner().certificate);
    assert!(new.has_issued(&chain[0]) && chain[1..] == *new.links());
    added(&mut cluster.editor(follower), "10.0.0.8", "tv.lan").await;

    // A new client does not trust the old authority, not even before it sends its secret.
    let token = invite(&cluster, &invitation(3, Purpose::Viewer)).await;
    let joined = join_service(&cluster, leader, None)
        .enrol(Machine::new().request(3, None))
        .await;
    let trusted = certificates(&joined.unwrap().into_inner().authorities);
    let expected = [&cluster.authority, &new].map(|one| one.certificate().clone());
    assert_eq!(
        (&trusted[..], token.pin()),
        (&expected[..], Pin::of(&trusted))
    );

    // The rule holds from the start of a node on.
    cluster.stop(follower).await.unwrap();
    cluster.start(follower);
    cluster.until_ready(follower).await;
    assert!(!is_accepted(&cluster.channel_with(follower, Some(&eve))).await);
    assert!(is_accepted(&cluster.channel_with(follower, Some(&guest))).await);
    cluster.end().await;
}
