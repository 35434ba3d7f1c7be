//! Edit sessions of a cluster: every node accepts their calls, the leader holds them, and they end with its term.

mod expiry;
mod forwarding;
mod tokens;

use crate::support::{
    CallerIdentity, Cluster, EDITOR, Hosts, add, added, address, all, chunks, import, in_time,
    list, listed, reason, refused, revision, until, update, with_id,
};
use hosts::Role;
use proto::history::DiffSnapshotResponse;
use proto::session::session_service_client::SessionServiceClient;
use proto::session::{BreakSessionRequest, DiffSessionRequest, ListSessionsRequest, Session};
use proto::v1;
use tokio::task::JoinSet;
use tonic::Code;
use tonic::transport::Channel;

type Sessions = SessionServiceClient<Channel>;

fn sessions(cluster: &Cluster, id: u64, from: CallerIdentity) -> Sessions {
    SessionServiceClient::new(cluster.channel(id, from))
}

async fn start(client: &mut Hosts) -> String {
    let answer = client.start_edit(v1::StartEditRequest {}).await.unwrap();
    answer.into_inner().edit_token
}

fn finish(token: &str) -> v1::FinishEditRequest {
    v1::FinishEditRequest {
        edit_token: token.into(),
        rebase: false,
    }
}

fn cancel(token: &str) -> v1::CancelEditRequest {
    let edit_token = token.into();
    v1::CancelEditRequest { edit_token }
}

fn staged(token: &str, address: &str, hostname: &str) -> v1::AddHostRequest {
    v1::AddHostRequest {
        edit_token: Some(token.into()),
        ..add(address, hostname)
    }
}

async fn stage(client: &mut Hosts, token: &str, address: &str, hostname: &str) -> v1::HostEntry {
    let answer = client.add_host(staged(token, address, hostname)).await;
    answer.unwrap().into_inner().entry.unwrap()
}

async fn seen(client: &mut Hosts, token: &str) -> Vec<String> {
    let request = v1::ListHostsRequest {
        edit_token: Some(token.into()),
        ..Default::default()
    };
    names(list(client, request).await)
}

fn names(hosts: Vec<v1::HostEntry>) -> Vec<String> {
    hosts.into_iter().map(|host| host.hostname).collect()
}

async fn open(client: &mut Sessions) -> Vec<Session> {
    let answer = client.list_sessions(ListSessionsRequest {}).await.unwrap();
    answer.into_inner().sessions
}

async fn difference(client: &mut Sessions, token: &str) -> Vec<DiffSnapshotResponse> {
    let edit_token = token.into();
    let request = DiffSessionRequest {
        edit_token,
        records: false,
    };
    all(client.diff_session(request).await.unwrap()).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_staged_through_any_node_take_effect_together() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let nas = added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    let old = added(&mut cluster.editor(1), "10.0.0.8", "old.lan").await;
    let token = start(&mut cluster.editor(2)).await;
    for id in 1..=3 {
        let (address, name) = (format!("10.0.1.{id}"), format!("n{id}.lan"));
        stage(&mut cluster.editor(id), &token, &address, &name).await;
    }
    let client = &mut cluster.editor(3);
    let by_name = v1::UpdateHostRequest {
        name: Some("n2.lan".into()),
        comment: Some("staged twice".into()),
        edit_token: Some(token.clone()),
        ..update("")
    };
    client.update_host(by_name).await.unwrap();
    let renamed = v1::UpdateHostRequest {
        hostname: Some("attic.lan".into()),
        expected_version: Some(nas.version.clone()),
        edit_token: Some(token.clone()),
        ..update(&nas.id)
    };
    client.update_host(renamed).await.unwrap();
    let gone = v1::DeleteHostRequest {
        id: old.id.clone(),
        edit_token: Some(token.clone()),
        ..Default::default()
    };
    client.delete_host(gone).await.unwrap();

    let expected = ["attic.lan", "n1.lan", "n2.lan", "n3.lan"];
    for id in 1..=3 {
        let client = &mut cluster.editor(id);
        assert_eq!(seen(client, &token).await, expected, "node {id}");
        assert_eq!(names(listed(client).await), ["nas.lan", "old.lan"]);
        let found = v1::SearchHostsRequest {
            query: "comment:twice".into(),
            edit_token: Some(token.clone()),
            ..Default::default()
        };
        let found = all(client.search_hosts(found).await.unwrap()).await;
        assert_eq!(found.len(), 1, "node {id}");
        let get = v1::GetHostRequest {
            id: nas.id.clone(),
            edit_token: Some(token.clone()),
            ..Default::default()
        };
        let got = client.get_host(get).await.unwrap().into_inner().entry;
        assert_eq!(got.unwrap().hostname, "attic.lan", "node {id}");
        let difference = difference(&mut sessions(&cluster, id, EDITOR), &token).await;
        assert_eq!(difference.len(), 5, "node {id}");
    }
    let before = cluster.node(1).await.last_log_index;
    let done = cluster.editor(1).finish_edit(finish(&token)).await.unwrap();
    let at = revision(done.metadata());
    let done = done.into_inner();
    assert_eq!(
        (done.success, done.entries_changed, done.revision),
        (true, 5, at)
    );
    assert_eq!((done.created, done.updated, done.deleted), (3, 1, 1));
    assert_eq!(at, before + 1, "one log entry");
    for id in 1..=3 {
        let hosts = listed(&mut cluster.editor(id)).await;
        let changed = at.to_string();
        assert!(
            hosts.iter().all(|host| host.version == changed),
            "node {id}"
        );
        assert_eq!(names(hosts), expected, "node {id}");
    }
    cluster.end().await;
}

/// In the first design each staged call was a commit of its own, so a session could be applied partly.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn regression_a_session_that_loses_its_leader_changes_nothing() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    let through = cluster.followers().await[0];
    let client = &mut cluster.editor(through);
    added(client, "10.0.0.7", "nas.lan").await;
    let token = start(client).await;
    stage(client, &token, "10.0.0.8", "tv.lan").await;
    cluster.stop(leader).await.unwrap();
    let answer = client.finish_edit(finish(&token)).await;
    refused(
        answer,
        Code::FailedPrecondition,
        "SESSION_LOST",
        &["nothing of it was applied"],
    );
    assert_eq!(names(listed(client).await), ["nas.lan"]);
    let late = client.add_host(staged(&token, "10.0.0.9", "x.lan")).await;
    refused(late, Code::FailedPrecondition, "SESSION_LOST", &[]);

    // The client can start a new session.
    let token = start(client).await;
    stage(client, &token, "10.0.0.8", "tv.lan").await;
    client.finish_edit(finish(&token)).await.unwrap();
    assert_eq!(names(listed(client).await), ["nas.lan", "tv.lan"]);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_deposed_leader_finishes_no_session_and_keeps_that_of_its_successor() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let deposed = cluster.leader().await;
    let others = cluster.followers().await;
    let client = &mut cluster.editor(deposed);
    let token = start(client).await;
    stage(client, &token, "10.0.0.8", "tv.lan").await;
    cluster.network.isolate(&address(deposed));
    let successor = &mut cluster.editor(others[0]);
    let newer = std::cell::RefCell::new(String::new());
    until(
        async || match successor.start_edit(v1::StartEditRequest {}).await {
            Ok(answer) => {
                newer.replace(answer.into_inner().edit_token);
                true
            }
            Err(_) => false,
        },
    )
    .await;
    let newer = newer.into_inner();
    stage(successor, &newer, "10.0.0.9", "radio.lan").await;

    for token in [&token, &newer] {
        let answer = in_time(client.finish_edit(finish(token))).await;
        let status = answer.unwrap_err();
        assert_eq!(status.code(), Code::Unavailable, "{status:?}");
    }
    cluster.network.reconnect(&address(deposed));
    let lost = std::cell::RefCell::new(None);
    until(async || {
        let answer = client.finish_edit(finish(&token)).await.unwrap_err();
        let found = reason(&answer);
        lost.replace(Some(found.clone()));
        found != "NO_QUORUM"
    })
    .await;
    assert_eq!(lost.into_inner().as_deref(), Some("SESSION_LOST"));
    client.finish_edit(finish(&newer)).await.unwrap();
    assert_eq!(names(listed(client).await), ["radio.lan"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_retry_by_name_in_a_session_has_the_same_revision() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let host = added(client, "10.0.0.7", "nas.lan").await;
    let token = start(client).await;
    for _ in 0..2 {
        let by_name = v1::UpdateHostRequest {
            name: Some("nas.lan".into()),
            edit_token: Some(token.clone()),
            ..update("")
        };
        let answer = client.update_host(with_id(by_name, "once")).await.unwrap();
        assert_eq!(revision(answer.metadata()).to_string(), host.version);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_repeated_start_names_the_revision_on_which_the_session_is_based() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let opens = || with_id(v1::StartEditRequest {}, "open");
    let first = client.start_edit(opens()).await.unwrap();
    added(client, "10.0.0.7", "nas.lan").await;
    let again = client.start_edit(opens()).await.unwrap();
    assert_eq!(revision(again.metadata()), revision(first.metadata()));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn retries_open_stage_and_finish_a_session_once() {
    let mut cluster = Cluster::with_lasting_leader(3).await;
    let leader = cluster.leader().await;
    let through = cluster.followers().await[0];
    let client = &mut cluster.editor(through);
    let opens = || with_id(v1::StartEditRequest {}, "open");
    let token = client.start_edit(opens()).await.unwrap().into_inner();
    let again = cluster.editor(leader).start_edit(opens()).await.unwrap();
    assert_eq!(again.into_inner(), token);
    let token = token.edit_token;
    let adds = || with_id(staged(&token, "10.0.0.8", "tv.lan"), "stage");
    let first = client.add_host(adds()).await.unwrap().into_inner();
    let again = client.add_host(adds()).await.unwrap().into_inner();
    assert_eq!(again, first);

    let ends = || with_id(finish(&token), "finish");
    let first = client.finish_edit(ends()).await.unwrap().into_inner();
    assert_eq!(
        client.finish_edit(ends()).await.unwrap().into_inner(),
        first
    );
    // The session has ended with its leader, and the retry still gets the first answer.
    cluster.stop(leader).await.unwrap();
    assert_eq!(
        client.finish_edit(ends()).await.unwrap().into_inner(),
        first
    );
    let other = client.finish_edit(finish(&token)).await;
    assert_eq!(
        other.unwrap().into_inner(),
        first,
        "another request gets the same answer"
    );
    let late = client.add_host(staged(&token, "10.0.0.9", "x.lan")).await;
    refused(late, Code::FailedPrecondition, "SESSION_LOST", &[]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_blocks_other_sessions_until_an_administrator_ends_it() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let follower = cluster.followers().await[0];
    let token = start(&mut cluster.editor(1)).await;
    stage(&mut cluster.editor(1), &token, "10.0.0.8", "tv.lan").await;
    let admin = CallerIdentity::Client(Role::Admin);
    let other = &mut cluster.hosts(follower, admin);
    let held = other.start_edit(v1::StartEditRequest {}).await;
    refused(
        held,
        Code::FailedPrecondition,
        "SESSION_HELD",
        &["editor:some-editor", "since"],
    );
    let stolen = other.add_host(staged(&token, "10.0.0.9", "x.lan")).await;
    refused(stolen, Code::FailedPrecondition, "SESSION_NOT_YOURS", &[]);
    // Changes outside of the session are still possible.
    added(other, "10.0.0.7", "nas.lan").await;

    let found = open(&mut sessions(
        &cluster,
        follower,
        CallerIdentity::Client(Role::Viewer),
    ))
    .await;
    assert_eq!(found.len(), 1);
    let found = &found[0];
    assert_eq!((&*found.owner, found.staged), ("editor:some-editor", 1));
    assert!(
        !token.is_empty() && !found.id.contains(&token),
        "the id contains the token"
    );
    let id = found.id.clone();
    let breaks = BreakSessionRequest { id };
    let theirs = &mut sessions(&cluster, follower, admin);
    theirs.break_session(breaks.clone()).await.unwrap();
    theirs.break_session(breaks).await.unwrap(); // a retry after a lost answer
    let id = "99-1".to_owned();
    let none = theirs.break_session(BreakSessionRequest { id }).await;
    refused(none, Code::FailedPrecondition, "SESSION_UNKNOWN", &[]);
    let answer = cluster.editor(1).finish_edit(finish(&token)).await;
    refused(
        answer,
        Code::FailedPrecondition,
        "SESSION_BROKEN",
        &["admin:some-admin"],
    );
    assert_eq!(names(listed(other).await), ["nas.lan"]);

    // An editor ends its own session without the token, but not that of another user.
    let mine = &mut sessions(&cluster, follower, EDITOR);
    for is_own in [true, false] {
        let mut owner = cluster.hosts(follower, if is_own { EDITOR } else { admin });
        owner.start_edit(v1::StartEditRequest {}).await.unwrap();
        let open = mine.list_sessions(ListSessionsRequest {}).await.unwrap();
        let id = open.into_inner().sessions.remove(0).id;
        let answer = mine.break_session(BreakSessionRequest { id }).await;
        if is_own {
            answer.unwrap();
        } else {
            refused(answer, Code::PermissionDenied, "PERMISSION_DENIED", &[]);
        }
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_session_with_conflicts_stays_open_and_can_be_rebased() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let nas = added(client, "10.0.0.7", "nas.lan").await;
    let token = start(client).await;
    let comment = |token: Option<&String>, text: &str| v1::UpdateHostRequest {
        comment: Some(text.into()),
        edit_token: token.cloned(),
        ..update(&nas.id)
    };
    client
        .update_host(comment(Some(&token), "mine"))
        .await
        .unwrap();
    stage(client, &token, "10.0.0.8", "tv.lan").await;
    client.update_host(comment(None, "theirs")).await.unwrap();
    let answer = client.finish_edit(finish(&token)).await;
    refused(
        answer,
        Code::Aborted,
        "SESSION_CONFLICTS",
        &["10.0.0.7 nas.lan", "was changed"],
    );
    let rebase = v1::FinishEditRequest {
        rebase: true,
        ..finish(&token)
    };
    let done = client.finish_edit(rebase).await.unwrap().into_inner();
    assert_eq!((done.created, done.updated, done.left_out), (1, 0, 1));
    let hosts = listed(client).await;
    assert_eq!(hosts[0].comment.as_deref(), Some("theirs"));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_and_rows_are_staged_through_a_follower_and_exported_from_the_session() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let client = &mut cluster.editor(cluster.followers().await[0]);
    let token = start(client).await;
    let lines: String = (0..2000)
        .map(|n| format!("10.1.{}.{} h{n}.lan\n", n / 250, n % 250))
        .collect();
    let mut file = chunks(lines.as_bytes(), "skip");
    file[0].edit_token = Some(token.clone());
    let tried = {
        let mut file = file.clone();
        file[0].dry_run = Some(true);
        import(client, file).await.unwrap().into_inner()
    };
    assert_eq!((tried.created, tried.dry_run), (2000, true));
    let imported = import(client, file).await.unwrap().into_inner();
    assert_eq!(imported.created, 2000);
    let row = |address: &str, hostname: &str, token: Option<&String>| v1::BulkAddHostsRequest {
        edit_token: token.cloned(),
        ip_address: address.into(),
        hostname: hostname.into(),
        ..Default::default()
    };
    let rows = [
        row("10.0.0.1", "a.lan", Some(&token)),
        row("10.1.0.0", "h0.lan", Some(&token)),
        row("10.1.0.0", "h0.lan", None),
    ];
    let answers = client.bulk_add_hosts(futures::stream::iter(rows)).await;
    let reasons: Vec<_> = all(answers.unwrap()).await;
    let reasons: Vec<_> = reasons.iter().map(|one| one.reason.as_deref()).collect();
    assert_eq!(
        reasons,
        [None, Some("DUPLICATE"), None],
        "the last is not staged"
    );
    let export = v1::ExportHostsRequest {
        format: "hosts".into(),
        edit_token: Some(token.clone()),
        ..Default::default()
    };
    let parts = all(client.export_hosts(export).await.unwrap()).await;
    let text: Vec<u8> = parts.iter().flat_map(|one| one.chunk.to_vec()).collect();
    let text = String::from_utf8(text).unwrap();
    assert_eq!(
        text.lines().filter(|line| line.starts_with("10.")).count(),
        2001
    );
    let answer = client.finish_edit(finish(&token)).await;
    refused(answer, Code::Aborted, "SESSION_CONFLICTS", &["h0.lan"]);
    client.cancel_edit(cancel(&token)).await.unwrap();
    client.cancel_edit(cancel(&token)).await.unwrap();
    assert_eq!(names(listed(client).await), ["h0.lan"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_finish_calls_make_one_change_and_get_the_same_answer() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let token = start(&mut cluster.editor(1)).await;
    stage(&mut cluster.editor(1), &token, "10.0.0.8", "tv.lan").await;
    let mut calls = JoinSet::new();
    for turn in 0..12 {
        let (mut client, token) = (cluster.editor(turn % 3 + 1), token.clone());
        calls.spawn(async move { client.finish_edit(finish(&token)).await });
    }
    let mut answers = Vec::new();
    while let Some(answer) = calls.join_next().await {
        answers.push(answer.unwrap().unwrap().into_inner());
    }
    assert!(answers.iter().all(|one| *one == answers[0]), "{answers:?}");
    assert_eq!(listed(&mut cluster.editor(2)).await.len(), 1);
    cluster.end().await;
}
