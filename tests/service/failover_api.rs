//! Failover names and sites through the API. The checks are of loopback addresses, which no node may probe, so there
//! are no verdicts.

use crate::support::{
    CallerIdentity, Cluster, Hosts, add, added, all, chunks, export, export_as, import, in_time,
    listed, refused, text, until, update, with_id,
};
use futures::stream;
use hosts::Role;
use proto::cluster::Verdict;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::failover::{
    ChangeFailoverResponse, DeleteFailoverRequest, DrainAddressRequest, ExplainRequest, Move, Pool,
    ResumeAddressRequest, ReturnFailoverRequest, SetFailoverRequest, ShowFailoverRequest,
};
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{Change, ListChangesRequest, WatchChangesRequest};
use proto::v1;
use proto::v1::watch_hosts_response::Payload;
use raft_store::record::FAILOVER;
use std::fmt::Write as _;
use tonic::transport::Channel;
use tonic::{Code, Streaming};

const A: &str = "127.0.0.7";
const B: &str = "127.0.0.8";
const DB: &str = "db.lan";

type Failover = FailoverServiceClient<Channel>;

fn failover(cluster: &Cluster, to: u64, role: Role) -> Failover {
    Failover::new(cluster.channel(to, CallerIdentity::Client(role)))
}

fn set(name: &str, addresses: &[&str]) -> SetFailoverRequest {
    let pools = addresses.iter().map(|address| Pool {
        addresses: vec![(*address).to_owned()],
    });
    SetFailoverRequest {
        name: name.into(),
        pools: pools.collect(),
        check: Some(check("tcp:5432", 0)),
        ..Default::default()
    }
}

fn check(probe: &str, interval_ms: u32) -> v1::Check {
    v1::Check {
        probe: probe.into(),
        interval_ms,
        ..Default::default()
    }
}

fn drain(address: &str) -> DrainAddressRequest {
    let address = address.into();
    DrainAddressRequest { address }
}

fn in_site(address: &str, name: &str, site: &str) -> v1::AddHostRequest {
    v1::AddHostRequest {
        site: site.into(),
        ..add(address, name)
    }
}

/// Waits until the leader knows that all members read policies.
async fn until_usable(cluster: &Cluster) {
    let leader = cluster.leader().await;
    until(async || cluster.status(leader).await.usable_format >= FAILOVER).await;
}

/// Starts three nodes with these sites.
async fn with_sites(sites: [&str; 3]) -> Cluster {
    let mut cluster = Cluster::planned(3).keeping_leader();
    for (id, site) in (1..).zip(sites) {
        cluster.set_site(id, site);
        cluster.start(id);
    }
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    until_usable(&cluster).await;
    cluster
}

/// The lines with hosts.
fn lines(file: &str) -> Vec<&str> {
    file.lines().filter(|line| !line.starts_with('#')).collect()
}

async fn until_published(cluster: &Cluster, id: u64, expected: &[&str]) {
    let file = cluster.hosts_file(id);
    until(async || file.exists() && lines(&text(&file)) == expected).await;
}

fn answer_of(changed: &ChangeFailoverResponse) -> (String, &str) {
    let answer = changed.names[0].answer.as_ref().unwrap();
    (answer.addresses.join(","), &answer.why)
}

async fn follow(client: &mut Hosts) -> Streaming<v1::WatchHostsResponse> {
    let first = v1::WatchHostsRequest {
        follow: true,
        status: None,
    };
    let answers = client.watch_hosts(stream::iter([first])).await;
    answers.unwrap().into_inner()
}

/// The addresses in the next set of a sink.
async fn next_set(answers: &mut Streaming<v1::WatchHostsResponse>) -> Vec<String> {
    let mut addresses = Vec::new();
    loop {
        match in_time(answers.message())
            .await
            .unwrap()
            .unwrap()
            .payload
            .unwrap()
        {
            Payload::Entry(entry) => addresses.push(entry.ip_address),
            Payload::Complete(complete) => {
                assert_eq!(usize::try_from(complete.count), Ok(addresses.len()));
                return addresses;
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_is_set_drained_returned_and_deleted_through_a_follower() {
    let cluster = with_sites(["", "", ""]).await;
    let at = cluster.followers().await[0];
    let (mut admin, mut editor) = (
        failover(&cluster, at, Role::Admin),
        failover(&cluster, at, Role::Editor),
    );
    let request = SetFailoverRequest {
        mode: v1::failover::Mode::Stay.into(),
        ..set(DB, &[A, B])
    };
    let first = admin.set_failover(with_id(request.clone(), "set")).await;
    let first = first.unwrap().into_inner();
    assert_eq!(
        (first.created, answer_of(&first)),
        (2, (A.into(), "first_choice"))
    );
    assert_eq!(first.warnings, []);
    let again = admin.set_failover(with_id(request, "set")).await;
    assert_eq!(again.unwrap().into_inner(), first);

    let drained = editor.drain_address(drain(A)).await.unwrap().into_inner();
    assert_eq!(answer_of(&drained), (B.into(), "drained"));
    for id in 1..=3 {
        until_published(&cluster, id, &["127.0.0.8 db.lan"]).await;
    }
    let last = editor.drain_address(drain(B)).await;
    refused(last, Code::FailedPrecondition, "LAST_ADDRESS", &[DB, B]);
    let shown = editor.show_failover(ShowFailoverRequest::default()).await;
    let [name] = &shown.unwrap().into_inner().names[..] else {
        panic!("not one name");
    };
    assert_eq!(name.since_revision, drained.revision);
    let candidates = name.candidates.iter();
    let candidates: Vec<_> = candidates.map(|it| (&*it.address, &*it.standing)).collect();
    assert_eq!(candidates, [(A, "drained"), (B, "answer")]);

    let resumed = editor.resume_address(ResumeAddressRequest { address: A.into() });
    assert_eq!(
        answer_of(resumed.await.unwrap().get_ref()),
        (B.into(), "stayed")
    );
    let returned = editor.return_failover(ReturnFailoverRequest { name: DB.into() });
    assert_eq!(answer_of(returned.await.unwrap().get_ref()).0, A);
    let request = DeleteFailoverRequest {
        name: DB.into(),
        site: String::new(),
    };
    let deleted = editor.delete_failover(request).await.unwrap().into_inner();
    assert_eq!(
        (deleted.deleted, answer_of(&deleted)),
        (1, (A.into(), "plain"))
    );
    let request = ShowFailoverRequest {
        name: DB.into(),
        ..Default::default()
    };
    refused(
        editor.show_failover(request).await,
        Code::NotFound,
        "NO_FAILOVER",
        &[DB],
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invalid_requests_and_callers_without_the_role_are_rejected() {
    let cluster = Cluster::of(1).await;
    let mut admin = failover(&cluster, 1, Role::Admin);
    let checked = |probe, interval_ms| SetFailoverRequest {
        check: Some(check(probe, interval_ms)),
        ..set(DB, &[A])
    };
    for (request, words) in [
        (set("db lan", &[A]), "name is not valid"),
        (set(DB, &[]), "1 to 64 addresses"),
        (set(DB, &[A, A]), "given twice"),
        (set(DB, &["db1"]), "not an IP address"),
        (checked("5432", 0), "tcp:PORT"),
        (checked("tcp:5432", 99), "from 100ms to 1min"),
        (
            SetFailoverRequest {
                mode: 9,
                ..set(DB, &[A])
            },
            "failback, stay, elected",
        ),
        (
            SetFailoverRequest {
                site: "a b".into(),
                ..set(DB, &[A])
            },
            "not a site",
        ),
    ] {
        let answer = admin.set_failover(request).await;
        refused(answer, Code::InvalidArgument, "INVALID_ARGUMENT", &[words]);
    }
    let (mut editor, mut viewer) = (
        failover(&cluster, 1, Role::Editor),
        failover(&cluster, 1, Role::Viewer),
    );
    let answer = editor.set_failover(set(DB, &[A, B])).await;
    refused(
        answer,
        Code::PermissionDenied,
        "PERMISSION_DENIED",
        &["admin role"],
    );
    let mut file = chunks(
        b"ip,name,policy_priority,policy_check\n127.0.0.7,db.lan,1,tcp:22\n",
        "skip",
    );
    file[0].format = Some("csv".into());
    let answer = import(&mut cluster.editor(1), file).await;
    refused(
        answer,
        Code::PermissionDenied,
        "PERMISSION_DENIED",
        &["admin role"],
    );
    assert_eq!(listed(&mut cluster.editor(1)).await, []);

    admin.set_failover(set(DB, &[A, B])).await.unwrap();
    let answer = viewer.drain_address(drain(A)).await;
    refused(
        answer,
        Code::PermissionDenied,
        "PERMISSION_DENIED",
        &["viewer"],
    );
    viewer
        .show_failover(ShowFailoverRequest::default())
        .await
        .unwrap();
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn files_sinks_and_exports_have_the_selection_of_their_node() {
    let mut cluster = with_sites(["berlin", "berlin", ""]).await;
    added(&mut cluster.editor(1), A, DB).await;
    let (mut local, mut other) = (
        follow(&mut cluster.editor(1)).await,
        follow(&mut cluster.editor(3)).await,
    );
    assert_eq!(
        [next_set(&mut local).await, next_set(&mut other).await],
        [[A], [A]]
    );
    let answer = cluster.editor(3).add_host(in_site(B, DB, "Berlin")).await;
    let v1::AddHostResponse { id, warnings, .. } = answer.unwrap().into_inner();
    assert_eq!(warnings, []);
    assert_eq!(next_set(&mut local).await, [B]);
    for (id, line) in (1..).zip(["127.0.0.8 db.lan", "127.0.0.8 db.lan", "127.0.0.7 db.lan"]) {
        until_published(&cluster, id, &[line]).await;
        let exported = String::from_utf8(export(&mut cluster.editor(id)).await).unwrap();
        assert_eq!(lines(&exported), [line]);
    }
    assert_eq!(text(&cluster.hosts_file(1)), text(&cluster.hosts_file(2)));
    until(async || cluster.status(3).await.verdict() == Verdict::Healthy).await;
    let json = String::from_utf8(export_as(&mut cluster.editor(3), "json").await).unwrap();
    assert!(
        json.contains(A) && json.contains(r#""policy_site":"berlin""#),
        "{json}"
    );

    // An earlier client knows no site, and its update keeps it.
    let request = v1::UpdateHostRequest {
        comment: Some("local".into()),
        ..update(&id)
    };
    let updated = cluster.editor(2).update_host(request).await.unwrap();
    assert_eq!(
        updated.into_inner().entry.unwrap().policy.unwrap().site,
        "berlin"
    );
    // The sink of the other site has got no set for these changes.
    added(&mut cluster.editor(1), "127.0.0.9", "nas.lan").await;
    assert_eq!(next_set(&mut other).await, [A, "127.0.0.9"]);
    drop((local, other));

    cluster.stop(2).await.unwrap();
    let mut viewer = failover(&cluster, 3, Role::Viewer);
    let request = |name: &str| ExplainRequest {
        records: false,
        name: name.into(),
        ..Default::default()
    };
    let explained = viewer.explain(request(DB)).await.unwrap().into_inner();
    let nodes = explained.nodes.into_iter().map(|node| {
        let answer = node
            .answer
            .map(|it| format!("{} {}", it.addresses.join(","), it.why));
        format!(
            "{}: {}",
            node.node.unwrap().site,
            answer.unwrap_or_default()
        )
    });
    let expected = ["berlin: 127.0.0.8 own_site", ": ", ": 127.0.0.7 no_site"];
    assert_eq!(nodes.collect::<Vec<_>>(), expected);
    refused(
        viewer.explain(request("no.lan")).await,
        Code::NotFound,
        "NOT_FOUND",
        &["no.lan"],
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_with_another_site_rewrites_its_file_and_runs_the_hooks() {
    let mut cluster = Cluster::planned(1);
    let copy = cluster.home(1).join("copy");
    let command = format!("cp {} {}", cluster.hosts_file(1).display(), copy.display());
    cluster.configure(&format!(
        "[[hooks.on_success]]\nname = \"copy\"\ncommand = \"{command}\"\n"
    ));
    let until_copied =
        async |line| until(async || copy.exists() && lines(&text(&copy)) == [line]).await;
    cluster.start(1);
    cluster.until_ready(1).await;
    added(&mut cluster.editor(1), A, DB).await;
    cluster
        .editor(1)
        .add_host(in_site(B, DB, "berlin"))
        .await
        .unwrap();
    let revision = cluster.node(1).await.revision;
    let header = format!("# router-hosts revision {revision} ");
    until(async || copy.exists() && text(&copy).starts_with(&header)).await;
    until_copied("127.0.0.7 db.lan").await;

    cluster.stop(1).await.unwrap();
    cluster.set_site(1, "berlin");
    cluster.start(1);
    until_copied("127.0.0.8 db.lan").await;
    assert!(text(&copy).starts_with(&header));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_suspended_node_forwards_the_calls_and_keeps_its_own_site() {
    let mut cluster = with_sites(["", "", ""]).await;
    let leader = cluster.leader().await;
    let small = cluster.others(leader)[0];
    let mut file = String::new();
    for n in 0..9000 {
        writeln!(file, "0.0.0.0 n{n}.lan").unwrap();
    }
    import(
        &mut cluster.editor(leader),
        chunks(file.as_bytes(), "strict"),
    )
    .await
    .unwrap();
    until(async || cluster.node(small).await.hosts == 9000).await;
    cluster.stop(small).await.unwrap();
    cluster.limit_memory(small, Some(hosts::memory::LIMIT_MIN));
    cluster.set_site(small, "berlin");
    cluster.start(small);

    let mut admin = failover(&cluster, small, Role::Admin);
    until(async || {
        admin
            .show_failover(ShowFailoverRequest::default())
            .await
            .is_ok()
    })
    .await;
    assert!(cluster.node(small).await.memory.unwrap().suspended);
    admin.set_failover(set(DB, &[A])).await.unwrap();
    cluster
        .editor(small)
        .add_host(in_site(B, DB, "berlin"))
        .await
        .unwrap();
    let set = next_set(&mut follow(&mut cluster.editor(small)).await).await;
    assert_eq!(set[9000..], [B]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_voters_get_a_warning_with_a_check() {
    let cluster = Cluster::of(2).await;
    until_usable(&cluster).await;
    let answer = failover(&cluster, 1, Role::Admin)
        .set_failover(set(DB, &[A, B]))
        .await;
    assert_eq!(
        answer.unwrap().into_inner().warnings[0].reason,
        "NO_THIRD_VOTE"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn lists_and_streams_of_changes_have_moves_and_can_be_limited_to_them() {
    let cluster = Cluster::of(1).await;
    let mut admin = failover(&cluster, 1, Role::Admin);
    admin.set_failover(set(DB, &[A, B])).await.unwrap();
    added(&mut cluster.editor(1), A, "box.lan").await;
    admin.set_failover(set("web.lan", &[B, A])).await.unwrap();
    admin.drain_address(drain(A)).await.unwrap();
    let host = listed(&mut cluster.editor(1))
        .await
        .into_iter()
        .find(|it| it.hostname == DB);
    let request = v1::UpdateHostRequest {
        aliases: Some(v1::AliasesUpdate {
            values: vec!["nas1.lan".into()],
        }),
        ..update(&host.unwrap().id)
    };
    let updated = cluster.editor(1).update_host(request).await.unwrap();
    assert_eq!(updated.into_inner().warnings[0].reason, "HIDDEN_ALIAS");

    let mut history =
        HistoryServiceClient::new(cluster.channel(1, CallerIdentity::Client(Role::Viewer)));
    // The drain has two messages, and only the last one has its moves.
    let moves = |changes: Vec<Change>| {
        let (earlier, last): (Vec<_>, Vec<_>) = changes.into_iter().partition(|it| it.more);
        assert!(matches!(&earlier[..], [first] if first.moves.is_empty()));
        let text = |it: &Move| format!("{} {:?} {:?}", it.name, it.before, it.after);
        let texts = last.iter().map(|it| it.moves.iter().map(text).collect());
        texts.collect::<Vec<String>>()
    };
    let newest = cluster.node(1).await.revision;
    let (db, web) = (r#"db.lan [] ["127.0.0.7"]"#, r#"web.lan [] ["127.0.0.8"]"#);
    let moved = r#"db.lan ["127.0.0.7"] ["127.0.0.8"]"#;
    for (filter, expected) in [
        (None, vec![db, "", web, moved, ""]),
        (Some(""), vec![db, web, moved]),
        (Some(DB), vec![db, moved]),
    ] {
        let failover = filter.map(str::to_owned);
        let request = ListChangesRequest {
            failover: failover.clone(),
            ..Default::default()
        };
        let list = all(history.list_changes(request).await.unwrap()).await;
        let list = list.into_iter().map(|it| it.change.unwrap());
        assert_eq!(moves(list.collect()), expected);
        let request = WatchChangesRequest {
            after: Some(0),
            failover,
            ..Default::default()
        };
        let mut answers = history.watch_changes(request).await.unwrap().into_inner();
        let (mut changes, mut through) = (Vec::new(), 0);
        while through < newest {
            let message = in_time(answers.message()).await.unwrap().unwrap();
            changes.extend(message.changes);
            through = message.through;
        }
        assert_eq!(moves(changes), expected);
    }
    cluster.end().await;
}
