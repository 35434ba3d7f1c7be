//! Messages between nodes: only to the right node of the right cluster, and only after that node was prepared.

use crate::support::{
    CallerIdentity, Cluster, Hosts, added, address, block_all_threads, forward_outcome, in_time,
    listed, reason, runtime_with_few_blocking_threads, text, until,
};
use bytes::Bytes;
use futures::{StreamExt as _, TryStreamExt as _, stream};
use hosts::{Address, Command, ConflictMode, HostFields, Hostname, Role};
use proto::cluster::{RemoveNodeRequest, StatusRequest};
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{
    AuthorityKey, ComparePeer, Envelope, FetchAuthorityRequest, FetchSnapshotRequest, ForwardHead,
    ForwardRequest, RelayRequest, Reply, Route, ShareLeasesRequest, StatusPeer,
    UseVoteFolderRequest, WaitPublishedPeer, WatchChecksRequest,
};
use raft_store::raft::{AppendEntriesRequest, AppendEntriesResponse, RaftVote};
use raft_store::record::{
    ForwardOutcome, decode_append_entries_response, encode_append_entries_request, encode_command,
};
use std::time::{Duration, Instant};
use tokio::time::sleep;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::Channel;
use tonic::{Code, Request, Response, Status};
use tonic_prost::ProstCodec;

type PeerClient = PeerServiceClient<Channel>;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_to_the_wrong_node_is_refused() {
    let cluster = Cluster::of(1).await;
    let mut client = cluster.peer(1, 2);
    let good = route(&cluster, 2, 1);
    let mut other = good.cluster.to_vec();
    other[0] ^= 1;
    for (wrong, words) in [
        (None, "has no route"),
        (
            Some(Route {
                cluster: other.into(),
                ..good.clone()
            }),
            "another cluster",
        ),
        (
            Some(Route {
                cluster: Bytes::new(),
                ..good.clone()
            }),
            "another cluster",
        ),
        (
            Some(Route {
                from: 3,
                ..good.clone()
            }),
            "names node 3 as its sender",
        ),
        (
            Some(Route {
                to: 3,
                ..good.clone()
            }),
            "is for node 3, but this is node 1",
        ),
    ] {
        for (method, answer) in call_all(&mut client, wrong.clone()).await {
            let status = answer.unwrap_err();
            assert_eq!(
                status.code(),
                Code::FailedPrecondition,
                "{method}: {status:?}"
            );
            assert_eq!(reason(&status), "WRONG_NODE", "{method}: {status:?}");
            assert!(
                status.message().contains(words),
                "{method} {words}: {status:?}"
            );
        }
    }
    for (method, answer) in call_all(&mut client, Some(good)).await {
        let lost = answer.is_err_and(|status| reason(&status) == "WRONG_NODE");
        assert!(!lost, "{method} has the right route");
    }
    cluster.end().await;
}

/// So its votes do not raise the term.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_message_of_a_removed_node_is_refused() {
    let mut cluster = Cluster::of(3).await;
    let gone = cluster.followers().await[0];
    cluster.stop(gone).await.unwrap();
    let leader = cluster.leader().await;
    let remove = RemoveNodeRequest {
        id: gone,
        without_spare: true,
    };
    cluster.admin(leader).remove_node(remove).await.unwrap();
    for at in [leader, cluster.followers().await[0]] {
        let mut client = cluster.peer(at, gone);
        let route = Route {
            member_since: Some(0),
            ..route(&cluster, gone, at)
        };
        let request = || StatusPeer {
            route: Some(route.clone()),
            ..Default::default()
        };
        // A follower learns of the removal a little later.
        until(async || client.status(request()).await.is_err()).await;
        for (method, answer) in call_all(&mut client, Some(route)).await {
            let status = answer.unwrap_err();
            assert_eq!(reason(&status), "REMOVED", "{method}: {status:?}");
        }
    }
    cluster.end().await;
}

/// Its log does not prove a removal. Such a node may have lost its data, and the other one may be right.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_has_always_been_alone_tells_no_member_of_a_removal() {
    let cluster = Cluster::of(1).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    let request = StatusPeer {
        route: Some(Route {
            member_since: Some(1),
            ..route(&cluster, 2, 1)
        }),
        ..Default::default()
    };
    cluster.peer(1, 2).status(request).await.unwrap();
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_not_prepared_refuses_raft_messages() {
    let mut cluster = Cluster::planned(3);
    cluster.start(2);
    let mut client = cluster.peer(2, 1);
    let route = route(&cluster, 1, 2);
    let envelope = || Envelope {
        route: Some(route.clone()),
        body: Bytes::new(),
    };
    let request = || StatusPeer {
        route: Some(route.clone()),
        ..Default::default()
    };
    until(async || client.status(request()).await.is_ok()).await;
    for (method, answer) in call_all(&mut client, Some(route.clone())).await {
        let raft = [
            "append",
            "vote",
            "pre_vote",
            "transfer_leader",
            "snapshot",
            "fetch_snapshot",
        ];
        let refused = answer.is_err_and(|status| status.message().contains("empty data directory"));
        // `prepare` comes last: after it the node accepts Raft messages.
        assert_eq!(refused, raft.contains(&method), "{method}");
    }
    let status = client.status(request()).await.unwrap().into_inner();
    assert!(
        status.formed && !status.initialized,
        "it was prepared: {status:?}"
    );
    let answer = appended(&mut client, [envelope()]).await;
    assert_eq!(
        answer.unwrap_err().code(),
        Code::InvalidArgument,
        "the node now decodes the message"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_status_has_the_hash_of_the_hosts_file_unless_it_is_not_needed() {
    let cluster = Cluster::of(1).await;
    let mut client = cluster.peer(1, 2);
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    until(async || text(&cluster.hosts_file(1)).contains("nas.lan")).await;
    let file = hosts::hex(&hosts::sha256(text(&cluster.hosts_file(1))));
    for (without_file_hash, expected) in [(false, &file[..]), (true, "")] {
        until(async || {
            let request = StatusPeer {
                route: Some(route(&cluster, 2, 1)),
                without_file_hash,
                ..Default::default()
            };
            let status = client.status(request).await.unwrap().into_inner();
            // The status follows the file.
            status.node.unwrap().published.unwrap().sha256 == expected
        })
        .await;
        let request = StatusRequest {
            without_file_hash,
            reads_codes: true,
        };
        let status = cluster.ops(1).status(request).await.unwrap().into_inner();
        assert_eq!(status.nodes[0].published.as_ref().unwrap().sha256, expected);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connections_to_a_missing_node_are_limited() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let gone = cluster.others(leader)[0];
    cluster.stop(gone).await.unwrap();
    let mut editor = cluster.editor(leader);
    let before = cluster.network.refused(&address(gone));
    let began = Instant::now();
    for number in 0_u16.. {
        let [high, low] = number.to_be_bytes();
        added(&mut editor, &format!("10.0.{high}.{low}"), "nas.lan").await;
        if began.elapsed() > Duration::from_secs(1) {
            break;
        }
    }
    let calls = cluster.network.refused(&address(gone)) - before;
    let seconds = began.elapsed().as_secs_f64();
    // Five heartbeats per second from the leader, and status polls of both nodes.
    assert!(
        f64::from(calls) < 50.0 * seconds,
        "{calls} calls in {seconds} s"
    );
    cluster.end().await;
}

/// Five heartbeats to each follower with their answers, status requests and a few pings.
const IDLE_PIECES_PER_SECOND: u32 = 30;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_leader_exchanges_few_messages() {
    let cluster = Cluster::of(3).await;
    let leader = address(cluster.leader().await);
    let window = Duration::from_secs(2);
    // A busy machine delays answers, and then more heartbeats are sent.
    until(async || {
        let (before, began) = (cluster.network.pieces(&leader), Instant::now());
        sleep(window).await;
        let pieces = f64::from(cluster.network.pieces(&leader) - before);
        let most = f64::from(IDLE_PIECES_PER_SECOND) * began.elapsed().as_secs_f64();
        0.0 < pieces && pieces <= most
    })
    .await;
    cluster.end().await;
}

/// Its messages name no instance.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_of_an_earlier_version_is_refused_while_the_original_answers() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let route = Some(route(&cluster, follower, leader));
    let mut copy = cluster.peer(leader, follower);
    let moved = StatusPeer {
        route: route.clone(),
        address: "copy.attic:50051".into(),
        ..Default::default()
    };
    let vote = Envelope {
        route,
        body: Bytes::new(),
    };
    let refusals = [
        copy.status(moved.clone()).await.unwrap_err(),
        copy.pre_vote(vote.clone()).await.unwrap_err(),
        copy.vote(vote.clone()).await.unwrap_err(),
        appended(&mut copy, [vote]).await.unwrap_err(),
    ];
    for status in refusals {
        assert_eq!(reason(&status), "COPY", "{status:?}");
    }
    cluster.stop(follower).await.unwrap();
    copy.status(moved).await.unwrap();
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_empty_message_repeats_the_last_heartbeat() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let mut client = cluster.peer(follower, leader);
    let heartbeat = Envelope {
        route: Some(route_of_running(&cluster, leader, follower).await),
        body: encode_append_entries_request(&AppendEntriesRequest {
            vote: RaftVote::new_committed(cluster.node(leader).await.term, leader),
            prev_log_id: None,
            entries: vec![],
            leader_commit: None,
        }),
    };
    let messages = [heartbeat, Envelope::default(), Envelope::default()];
    let answers = appended(&mut client, messages).await.unwrap();
    assert_eq!(answers, [(); 3].map(|()| AppendEntriesResponse::Success));

    let status = appended(&mut client, [Envelope::default()]).await;
    assert!(status.unwrap_err().message().contains("has no route"));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_message_of_a_stream_is_checked_and_the_first_error_ends_it() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let mut client = cluster.peer(follower, leader);
    let good = Envelope {
        route: Some(route_of_running(&cluster, leader, follower).await),
        body: encode_append_entries_request(&AppendEntriesRequest {
            vote: RaftVote::new(0, leader),
            prev_log_id: None,
            entries: vec![],
            leader_commit: None,
        }),
    };
    let astray = Envelope {
        route: Some(route(&cluster, leader, leader)),
        ..good.clone()
    };
    let garbled = Envelope {
        body: Bytes::from_static(b"?"),
        ..good.clone()
    };

    // The vote is outdated: the answer contains the current one.
    let answers = appended(&mut client, [good.clone()]).await.unwrap();
    assert!(
        matches!(answers[..], [AppendEntriesResponse::HigherVote(_)]),
        "{answers:?}"
    );
    for (bad, code) in [
        (astray, Code::FailedPrecondition),
        (garbled, Code::InvalidArgument),
    ] {
        let status = appended(&mut client, [bad, good.clone()]).await;
        assert_eq!(status.unwrap_err().code(), code);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_leader_checks_a_forwarded_command_again() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let host = HostFields::new(
        Address::parse("10.0.0.7").unwrap(),
        Hostname::parse("nas.lan").unwrap(),
    );
    let command = encode_command(&Command::AddHost(host));
    let ask = |from: u64, to: u64, actor: &str, promised: usize, id: &str| {
        let mut client = cluster.peer(to, from);
        let head = ForwardHead {
            route: Some(route(&cluster, from, to)),
            actor: actor.into(),
            from: String::new(),
            request: id.into(),
            command_bytes: promised as u64,
            ..Default::default()
        };
        let message = ForwardRequest {
            head: Some(head),
            command: command.clone(),
        };
        async move { client.forward(stream::iter([message])).await }
    };
    let len = command.len();
    for (actor, promised, id, code) in [
        ("viewer:eve", len, "a", Code::PermissionDenied),
        ("node:2", len, "a", Code::PermissionDenied),
        ("nobody", len, "a", Code::InvalidArgument),
        ("editor:bob", len, "two words", Code::InvalidArgument),
        ("editor:bob", len + 1, "a", Code::InvalidArgument),
        ("editor:bob", len - 1, "a", Code::InvalidArgument),
        ("editor:bob", usize::MAX, "a", Code::ResourceExhausted),
    ] {
        let answer = ask(follower, leader, actor, promised, id).await;
        assert_eq!(answer.unwrap_err().code(), code, "{actor} {promised} {id}");
    }
    let answer = ask(leader, follower, "editor:bob", len, "a").await.unwrap();
    let outcome = forward_outcome(answer).await;
    assert_eq!(
        outcome,
        ForwardOutcome::NotLeader,
        "a command is forwarded only once"
    );
    let client: &mut Hosts = &mut cluster.editor(follower);
    assert_eq!(listed(client).await, []);

    let answer = ask(follower, leader, "editor:bob", len, "a").await.unwrap();
    let outcome = forward_outcome(answer).await;
    assert!(
        matches!(outcome, ForwardOutcome::Answered(_)),
        "{outcome:?}"
    );
    assert_eq!(listed(client).await.len(), 1);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_command_of_a_stream_is_checked_and_an_idle_stream_ends() {
    let cluster = Cluster::of(1).await;
    let message = |(actor, name): (&str, &str)| {
        let address = Address::parse("10.0.0.7").unwrap();
        let host = HostFields::new(address, Hostname::parse(name).unwrap());
        let command = encode_command(&Command::AddHost(host));
        let head = Some(ForwardHead {
            route: Some(route(&cluster, 2, 1)),
            actor: actor.into(),
            request: name.into(),
            command_bytes: command.len() as u64,
            timeout_ms: 60_000,
            ..Default::default()
        });
        ForwardRequest { head, command }
    };
    for (second, replies) in [
        (("viewer:eve", "eve.lan"), Err(Code::PermissionDenied)),
        (("editor:bob", "bob.lan"), Ok(2)),
    ] {
        let commands = [("editor:ada", "ada.lan"), second].map(message);
        let open = stream::iter(commands).chain(stream::pending());
        let response = cluster.peer(1, 2).forward(open).await.unwrap();
        let all = in_time(response.into_inner().try_collect::<Vec<_>>()).await;
        assert_eq!(all.map(|it| it.len()).map_err(|it| it.code()), replies);
    }
    assert_eq!(listed(&mut cluster.editor(1)).await.len(), 2);
    cluster.end().await;
}

/// The decision must not wait for the threads that parse files.
#[test]
fn a_long_import_is_decided_while_all_threads_parse_files() {
    let runtime = runtime_with_few_blocking_threads();
    runtime.block_on(async {
        let cluster = Cluster::of(1).await;
        let release = block_all_threads().await;
        let host = |n: u8| {
            let address = Address::parse(&format!("10.0.{}.{n}", n / 2)).unwrap();
            HostFields::new(address, Hostname::parse(&format!("h{n}.lan")).unwrap())
        };
        let command = encode_command(&Command::import(
            (0..=u8::MAX).cycle().map(host).take(1000).collect(),
            ConflictMode::Skip,
        ));
        let head = ForwardHead {
            route: Some(route(&cluster, 2, 1)),
            actor: "editor:bob".into(),
            from: String::new(),
            request: "a".into(),
            command_bytes: command.len() as u64,
            ..Default::default()
        };
        let message = ForwardRequest {
            head: Some(head),
            command,
        };
        let mut peer = cluster.peer(1, 2);
        let answer = peer.forward(stream::iter([message])).await;
        let outcome = forward_outcome(answer.unwrap()).await;
        assert!(
            matches!(outcome, ForwardOutcome::Answered(_)),
            "{outcome:?}"
        );
        drop(release);
        cluster.end().await;
    });
}

pub(crate) fn route(cluster: &Cluster, from: u64, to: u64) -> Route {
    Route {
        cluster: cluster.lineage(to).into(),
        from,
        to,
        member_since: None,
        instance: 0,
        is_marked: false,
    }
}

/// A route that names the process in which node `from` runs.
async fn route_of_running(cluster: &Cluster, from: u64, to: u64) -> Route {
    let request = StatusPeer {
        route: Some(route(cluster, to, from)),
        ..Default::default()
    };
    let status = cluster.peer(from, to).status(request).await.unwrap();
    Route {
        instance: status.into_inner().instance,
        ..route(cluster, from, to)
    }
}

/// Calls every method with this route and an empty body. The last one changes the node.
async fn call_all(
    client: &mut PeerClient,
    route: Option<Route>,
) -> Vec<(&'static str, Result<(), Status>)> {
    let envelope = || Envelope {
        route: route.clone(),
        body: Bytes::new(),
    };
    let head = ForwardHead {
        route: route.clone(),
        actor: "editor:bob".into(),
        from: String::new(),
        request: "a".into(),
        command_bytes: 1,
        ..Default::default()
    };
    let forward = ForwardRequest {
        head: Some(head),
        command: Bytes::new(),
    };
    let wait = WaitPublishedPeer {
        route: route.clone(),
        ..Default::default()
    };
    let compare = ComparePeer {
        route: route.clone(),
        request: None,
    };
    let status = StatusPeer {
        route: route.clone(),
        ..Default::default()
    };
    let fetch = FetchSnapshotRequest {
        route: route.clone(),
        index: 0,
    };
    let key = AuthorityKey {
        route: route.clone(),
        ..Default::default()
    };
    let wanted = FetchAuthorityRequest {
        route: route.clone(),
        ..Default::default()
    };
    let folder = UseVoteFolderRequest {
        route: route.clone(),
        action: None,
    };
    let checks = WatchChecksRequest {
        route: route.clone(),
    };
    let relay = RelayRequest {
        route: route.clone(),
        ..RelayRequest::default()
    };
    let leases = ShareLeasesRequest {
        route: route.clone(),
        ..Default::default()
    };
    vec![
        ("append", appended(client, [envelope()]).await.map(drop)),
        ("vote", done(client.vote(envelope()).await)),
        ("pre_vote", done(client.pre_vote(envelope()).await)),
        (
            "transfer_leader",
            done(client.transfer_leader(envelope()).await),
        ),
        (
            "snapshot",
            done(client.snapshot(stream::iter([envelope()])).await),
        ),
        (
            "forward",
            done(client.forward(stream::iter([forward])).await),
        ),
        ("read_index", done(client.read_index(envelope()).await)),
        ("status", done(client.status(status).await)),
        ("wait_published", done(client.wait_published(wait).await)),
        ("compare", done(client.compare(compare).await)),
        (
            "test_destinations",
            done(
                client
                    .test_destinations(proto::peer::TestDestinationsPeer {
                        route: route.clone(),
                        request: None,
                    })
                    .await,
            ),
        ),
        (
            "uninstall_router",
            done(
                client
                    .uninstall_router(proto::peer::UninstallRouterPeer {
                        route: route.clone(),
                        name: String::new(),
                    })
                    .await,
            ),
        ),
        ("fetch_snapshot", done(client.fetch_snapshot(fetch).await)),
        ("keep_authority", done(client.keep_authority(key).await)),
        (
            "fetch_authority",
            done(client.fetch_authority(wanted).await),
        ),
        (
            "use_vote_folder",
            done(client.use_vote_folder(folder).await),
        ),
        ("watch_checks", done(client.watch_checks(checks).await)),
        ("relay", done(client.relay(relay).await)),
        ("share_leases", done(client.share_leases(leases).await)),
        ("prepare", done(client.prepare(envelope()).await)),
    ]
}

/// Sends these appends on one stream and returns the answers.
async fn appended<const N: usize>(
    client: &mut PeerClient,
    messages: [Envelope; N],
) -> Result<Vec<AppendEntriesResponse>, Status> {
    let answers = client.append(stream::iter(messages)).await?;
    let answers: Vec<Reply> = answers.into_inner().try_collect().await?;
    let answers = answers.iter();
    let answers = answers.map(|reply| decode_append_entries_response(&reply.body).unwrap());
    Ok(answers.collect())
}

fn done<T>(result: Result<Response<T>, Status>) -> Result<(), Status> {
    result.map(drop)
}

/// Messages of nodes may be long, so other callers must be refused before they send them.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_is_refused_before_it_sends_a_message() {
    let cluster = Cluster::of(1).await;
    let mut client = Grpc::new(cluster.channel(1, CallerIdentity::Client(Role::Viewer)));
    client.ready().await.unwrap();
    let never = stream::pending::<Envelope>();
    let path = PathAndQuery::from_static("/router_hosts.peer.v1.PeerService/Vote");
    let codec = ProstCodec::<Envelope, Reply>::default();
    let answer = in_time(client.client_streaming(Request::new(never), path, codec)).await;
    assert_eq!(answer.unwrap_err().code(), Code::PermissionDenied);
    cluster.end().await;
}
