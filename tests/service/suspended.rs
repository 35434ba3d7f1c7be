//! The code and the reason with which a suspended node answers each call that it does not forward.

use crate::support::{Bytes, CallerIdentity, Cluster, chunks, import, reason, until};
use hosts::Role;
use proto::cluster::StatusRequest;
use std::fmt::Write as _;
use tonic::transport::Channel;
use tonic::{Code, Request};

/// A code and a reason.
type Answer = (Code, &'static str);

const OK: Answer = (Code::Ok, "");
/// A client then tries another node.
const UNAVAILABLE: Answer = (Code::Unavailable, "NODE_SUSPENDED");
/// A node then knows that its call has had no effect.
const NO_EFFECT: Answer = (Code::FailedPrecondition, "NODE_SUSPENDED");
const DENIED: Answer = (Code::PermissionDenied, "PERMISSION_DENIED");
/// A node then takes the other one for an earlier version.
const UNKNOWN: Answer = (Code::Unimplemented, "");

/// The answers to clients and to nodes, whatever their role.
const FOR_ALL: [(&str, Answer); 23] = [
    ("cluster.v1.ClusterService/Status", OK),
    ("cluster.v1.ClusterService/Backup", UNAVAILABLE),
    ("cluster.v1.ClusterService/GetRecoveryKey", UNAVAILABLE),
    ("cluster.v1.ClusterService/TransferLeader", UNAVAILABLE),
    ("cluster.v1.ClusterService/ChangeSetting", UNAVAILABLE),
    ("cluster.v1.ClusterService/TestDestinations", UNAVAILABLE),
    ("cluster.v1.ClusterService/AddRouter", UNAVAILABLE),
    ("cluster.v1.ClusterService/RemoveRouter", UNAVAILABLE),
    ("cluster.v1.ClusterService/ReportBackup", UNAVAILABLE),
    ("cluster.v1.ClusterService/ReportAnnouncedDns", UNAVAILABLE),
    ("cluster.v1.ClusterService/Invite", UNAVAILABLE),
    ("cluster.v1.ClusterService/RemoveNode", UNAVAILABLE),
    ("cluster.v1.ClusterService/RotateAuthority", UNAVAILABLE),
    ("cluster.v1.ClusterService/ChangeThirdVote", UNAVAILABLE),
    ("cluster.v1.ClusterService/ContinueAlone", UNAVAILABLE),
    ("cluster.v1.ClusterService/CreateSignInLink", UNAVAILABLE),
    ("cluster.v1.ClusterService/WaitPublished", OK),
    ("cluster.v1.ClusterService/OfALaterVersion", UNKNOWN),
    ("v1.HostsService/Readiness", UNAVAILABLE),
    ("v1.HostsService/Health", UNAVAILABLE),
    ("v1.HostsService/Liveness", OK),
    ("join.v1.JoinService/Greet", UNKNOWN),
    ("v2.HostsService/AddHost", UNKNOWN),
];

/// The answers of `PeerService` to nodes. Clients may call none of its methods.
const FOR_NODES: [(&str, Answer); 17] = [
    ("Append", NO_EFFECT),
    ("Vote", NO_EFFECT),
    ("PreVote", NO_EFFECT),
    ("TransferLeader", NO_EFFECT),
    ("Snapshot", NO_EFFECT),
    ("Forward", NO_EFFECT),
    ("ReadIndex", NO_EFFECT),
    ("Prepare", NO_EFFECT),
    ("WaitPublished", NO_EFFECT),
    ("FetchSnapshot", NO_EFFECT),
    ("KeepAuthority", UNAVAILABLE),
    ("FetchAuthority", UNAVAILABLE),
    ("UseVoteFolder", NO_EFFECT),
    ("WatchChecks", NO_EFFECT),
    ("Relay", NO_EFFECT),
    ("ShareLeases", NO_EFFECT),
    ("OfALaterVersion", UNKNOWN),
];

/// Sends an empty message to `path`, and returns the code and the reason of the answer.
async fn call(channel: &Channel, path: &str) -> (Code, String) {
    let mut client = tonic::client::Grpc::new(channel.clone());
    client.ready().await.unwrap();
    let call = client.unary(Request::new(Vec::new()), path.parse().unwrap(), Bytes);
    match call.await {
        Ok(_) => (Code::Ok, String::new()),
        Err(status) => (status.code(), reason(&status)),
    }
}

/// Starts three nodes, and suspends a follower. Returns its id when it knows the leader.
async fn with_suspended_node() -> (Cluster, u64) {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    let small = cluster.others(leader)[0];
    let mut file = String::new();
    for n in 0..9000 {
        writeln!(file, "0.0.0.0 n{n}.lan").unwrap();
    }
    let file = chunks(file.as_bytes(), "strict");
    import(&mut cluster.editor(leader), file).await.unwrap();
    until(async || cluster.node(small).await.hosts == 9000).await;
    cluster.stop(small).await.unwrap();
    cluster.limit_memory(small, Some(hosts::memory::LIMIT_MIN));
    cluster.start(small);
    let mut ops = cluster.ops(small);
    until(async || ops.status(StatusRequest::default()).await.is_ok()).await;
    assert!(cluster.node(small).await.memory.unwrap().suspended);
    let mut client = cluster.editor(small);
    until(async || client.liveness(proto::v1::LivenessRequest {}).await.is_ok()).await;
    (cluster, small)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_call_gets_its_code_and_reason() {
    let (cluster, small) = with_suspended_node().await;
    let node = CallerIdentity::Node(cluster.others(small)[0]);
    let [viewer, admin] = [Role::Viewer, Role::Admin].map(CallerIdentity::Client);
    let mut wrong = Vec::new();
    for caller in [viewer, admin, node] {
        let mut calls = vec![("/grpc.health.v1.Health/Check".to_owned(), OK)];
        calls.extend(FOR_ALL.map(|(name, answer)| (format!("/router_hosts.{name}"), answer)));
        calls.extend(FOR_NODES.map(|(method, answer)| {
            let path = format!("/router_hosts.peer.v1.PeerService/{method}");
            (path, if caller == node { answer } else { DENIED })
        }));
        if caller != node {
            calls.push(("/router_hosts.peer.v1.PeerService/Status".into(), DENIED));
        }
        let channel = cluster.channel(small, caller);
        for (path, expected) in calls {
            let (code, reason) = call(&channel, &path).await;
            if (code, reason.as_str()) != expected {
                wrong.push(format!("{path} by {caller:?}: {code:?} {reason}"));
            }
        }
    }
    assert_eq!(wrong, [""; 0]);
    cluster.end().await;
}
