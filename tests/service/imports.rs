//! Imports take effect completely or not at all.

use crate::support::{
    Cluster, EDITOR, added, all, block_all_threads, chunks, export_as, import, listed, reason,
    refused, revision, runtime_with_few_blocking_threads, until,
};
use node_config::limits;
use proto::v1;
use std::time::{Duration, Instant};
use tonic::{Code, Request};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_file_adds_no_host() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);

    // Earlier clients do not mark the last chunk, but they have no edit sessions either.
    let session = client.start_edit(v1::StartEditRequest {}).await.unwrap();
    let mut broken_off = chunks(b"10.0.0.1 a.lan\n10.0.0.2 b.lan\n", "skip");
    broken_off[0].last_chunk = false;
    broken_off[0].edit_token = Some(session.into_inner().edit_token);
    let answer = import(client, broken_off).await;
    refused(
        answer,
        Code::InvalidArgument,
        "TRUNCATED",
        &["30 bytes", "nothing was imported"],
    );
    let answer = import(client, Vec::new()).await;
    refused(answer, Code::InvalidArgument, "TRUNCATED", &["0 bytes"]);

    let file = b"# ours\n10.0.0.1 a.lan\n10.0.0.300 b.lan\n\n10.0.0.4 -\n10.0.0.5 c..lan\n";
    let answer = import(client, chunks(file, "skip")).await;
    let words = ["3 ", "line 3", "10.0.0.300", "line 5", "line 6"];
    refused(answer, Code::InvalidArgument, "INVALID_FILE", &words);

    let file = b"ip_address,hostname,aliases\n10.0.0.1,a.lan,\n\n10.0.0.1,b.lan,a.lan\n";
    let answer = import(client, chunks_of("csv", file, "strict")).await;
    refused(
        answer,
        Code::AlreadyExists,
        "IMPORT_CONFLICTS",
        &["line 4 (record 3): 10.0.0.1 a.lan is already on line 2 (record 2)"],
    );

    assert_eq!(listed(client).await, []);
    assert_eq!(cluster.node(1).await.revision, 0);

    let summary = import(client, chunks_of("csv", file, "skip"))
        .await
        .unwrap()
        .into_inner();
    assert_eq!(
        (summary.processed, summary.created, summary.skipped),
        (2, 1, 1)
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_cancelled_import_adds_no_host() {
    use futures::StreamExt as _;
    let mut cluster = Cluster::of(1).await;
    for n in 0..50 {
        // HTTP/2 servers close a connection with many calls that were cancelled before they were accepted.
        let client = &mut cluster.editor(1);
        let mut half = chunks(format!("10.0.0.{n} half.lan\n").as_bytes(), "skip");
        half[0].last_chunk = false;
        let (sent, seen) = tokio::sync::oneshot::channel();
        let half = futures::stream::iter(half).chain(futures::stream::once(async move {
            sent.send(()).unwrap();
            std::future::pending().await
        }));
        tokio::select! {
            answer = client.import_hosts(half) => panic!("{:?}", answer.map(drop)),
            seen = seen => seen.unwrap(),
        }
    }
    // A clean stop waits for open calls, so all their effects are visible afterwards.
    cluster.stop(1).await.unwrap();
    cluster.start(1);
    cluster.until_ready(1).await;
    assert_eq!(listed(&mut cluster.editor(1)).await, []);
    cluster.end().await;
}

/// Earlier clients mark no last chunk, so only the framing of gRPC shows that a stream is incomplete.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_that_is_cut_inside_a_message_changes_nothing() {
    let cluster = Cluster::of(1).await;
    let first = framed_chunk(b"10.0.0.1 first.lan\n");
    let second = framed_chunk(b"10.0.0.2 second.lan\n");
    for length in 1..second.len() {
        let refusal = import_bytes(&cluster, [&first, &second[..length]].concat()).await;
        assert_eq!(listed(&mut cluster.editor(1)).await, [], "{length} bytes");
        assert_eq!(refusal, Some(Code::Internal), "{length} bytes");
    }

    assert_eq!(import_bytes(&cluster, [first, second].concat()).await, None);
    assert_eq!(listed(&mut cluster.editor(1)).await.len(), 2);
    cluster.end().await;
}

/// An `ImportHostsRequest` with only the field `chunk`, after the header of a gRPC message.
fn framed_chunk(chunk: &[u8]) -> Vec<u8> {
    let length = u8::try_from(chunk.len()).unwrap();
    [&[0, 0, 0, 0, length + 2, 0x0a, length], chunk].concat()
}

/// Sends these ASCII bytes as the body of an import, and returns the code of a refusal.
async fn import_bytes(cluster: &Cluster, body: Vec<u8>) -> Option<Code> {
    use tower::ServiceExt as _;
    let request = tonic::codegen::http::Request::post("/router_hosts.v1.HostsService/ImportHosts")
        .header("content-type", "application/grpc")
        .body(tonic::body::Body::new(String::from_utf8(body).unwrap()))
        .unwrap();
    let response = cluster.channel(1, EDITOR).oneshot(request).await.unwrap();
    tonic::Status::from_header_map(response.headers()).map(|status| status.code())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_above_the_limit_is_refused_before_its_end() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let chunk = v1::ImportHostsRequest {
        chunk: vec![b'#'; 64 * 1024].into(),
        ..Default::default()
    };
    // An endless stream: only the limit ends the call.
    let endless = futures::stream::repeat(chunk);
    let answer = client.import_hosts(endless).await;
    refused(
        answer.map(drop),
        Code::ResourceExhausted,
        "TOO_LARGE",
        &["nothing was imported"],
    );

    let rows: String = (0..200_001)
        .map(|n| format!("10.{}.{}.{} h.lan\n", n >> 16, n >> 8 & 255, n & 255))
        .collect();
    let answer = import(client, chunks(rows.as_bytes(), "skip")).await;
    assert_eq!(answer.unwrap_err().code(), Code::ResourceExhausted);
    assert_eq!(listed(client).await, []);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_log_with_a_few_large_imports_is_purged() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    for round in 0..3 {
        let comment = round.to_string().repeat(1000);
        let file: String = (0..4000)
            .map(|n| format!("10.0.{}.{} h{n}.lan # {comment}\n", n >> 8, n & 255))
            .collect();
        let answer = import(client, chunks(file.as_bytes(), "replace")).await;
        assert_eq!(answer.unwrap().into_inner().processed, 4000);
    }
    until(async || {
        let store = cluster.node(1).await.store.unwrap();
        store.purged_index > 0 && store.log_bytes < 8 << 20
    })
    .await;
    let entries = cluster.node(1).await.last_log_index;
    assert!(
        entries < 100,
        "the number of entries alone would trigger a snapshot: {entries}"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stalled_import_ends_at_its_deadline() {
    use futures::StreamExt as _;
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let mut first = chunks(b"10.0.0.1 a.lan\n", "skip");
    first[0].last_chunk = false;
    let stalled = futures::stream::iter(first).chain(futures::stream::pending());
    let mut request = Request::new(stalled);
    // The node answers when 90 % of the time has passed, before the client gives up.
    request.set_timeout(Duration::from_secs(5));
    let mut other = client.clone();
    let limited = async {
        let begun = Instant::now();
        let answer = client.import_hosts(request).await;
        (answer.map(drop), begun.elapsed())
    };
    // Without a deadline the node ends the import when no data arrives.
    let mut first = chunks(b"10.0.0.1 a.lan\n", "skip");
    first[0].last_chunk = false;
    let stalled = futures::stream::iter(first).chain(futures::stream::pending());
    let ((answer, took), unlimited) = tokio::join!(limited, other.import_hosts(stalled));
    let words = ["cut off by the deadline", "nothing was imported"];
    refused(answer, Code::InvalidArgument, "TRUNCATED", &words);
    assert!(took < Duration::from_secs(30), "{took:?}");
    let words = ["stopped arriving", "nothing was imported"];
    refused(
        unlimited.map(drop),
        Code::InvalidArgument,
        "TRUNCATED",
        &words,
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_above_the_concurrency_limit_gets_busy() {
    use futures::StreamExt as _;
    let cluster = Cluster::of(1).await;
    let mut stalled = tokio::task::JoinSet::new();
    for _ in 0..limits::IMPORTS_AT_ONCE {
        let mut client = cluster.editor(1);
        let mut first = chunks(b"10.0.0.1 a.lan\n", "skip");
        first[0].last_chunk = false;
        let stream = futures::stream::iter(first).chain(futures::stream::pending());
        stalled.spawn(async move { client.import_hosts(stream).await.map(drop) });
    }
    let client = &mut cluster.editor(1);
    let file = b"10.0.0.2 b.lan\n";
    let begun = Instant::now();
    // Repeated until the stalled imports have used up the limit.
    let answer = loop {
        let mut tried = chunks(file, "skip");
        tried[0].dry_run = Some(true);
        let mut request = Request::new(futures::stream::iter(tried));
        request.set_timeout(Duration::from_secs(2));
        let answer = client.import_hosts(request).await.map(drop);
        if answer.is_err() || begun.elapsed() > Duration::from_secs(60) {
            break answer;
        }
    };
    let words = ["busy", "nothing was imported"];
    refused(answer, Code::Unavailable, "BUSY", &words);
    assert!(stalled.try_join_next().is_none());

    // A cancelled import frees its place.
    stalled.shutdown().await;
    import(client, chunks(file, "skip")).await.unwrap();
    assert_eq!(listed(client).await.len(), 1);
    cluster.end().await;
}

#[test]
fn a_cancelled_import_keeps_its_place_until_its_file_is_parsed() {
    runtime_with_few_blocking_threads().block_on(async {
        let cluster = Cluster::of(1).await;
        let release = block_all_threads().await;
        let gone = (0..limits::IMPORTS_AT_ONCE).map(async |n| {
            let file = format!("10.0.0.{n} h{n}.lan\n");
            let mut request = Request::new(futures::stream::iter(chunks(file.as_bytes(), "skip")));
            request.set_timeout(Duration::from_secs(4));
            cluster.editor(1).import_hosts(request).await.unwrap_err()
        });
        futures::future::join_all(gone).await;

        // Only an import with a place can reach the size limit.
        let chunk = v1::ImportHostsRequest {
            chunk: vec![b'#'; 64 * 1024].into(),
            ..Default::default()
        };
        let endless = || Request::new(futures::stream::repeat(chunk.clone()));
        let mut waits = endless();
        waits.set_timeout(Duration::from_secs(4));
        let client = &mut cluster.editor(1);
        let status = client.import_hosts(waits).await.unwrap_err();
        assert_ne!(reason(&status), "TOO_LARGE", "{status:?}");

        drop(release);
        let answer = client.import_hosts(endless()).await;
        refused(
            answer.map(drop),
            Code::ResourceExhausted,
            "TOO_LARGE",
            &["nothing was imported"],
        );
        cluster.end().await;
    });
}

/// The messages of an import in this format.
fn chunks_of(format: &str, file: &[u8], mode: &str) -> Vec<v1::ImportHostsRequest> {
    let mut chunks = chunks(file, mode);
    chunks[0].format = Some(format.into());
    chunks
}

fn facts(host: v1::HostEntry) -> v1::HostEntry {
    v1::HostEntry {
        id: String::new(),
        version: String::new(),
        created_at: None,
        updated_at: None,
        ..host
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn json_and_csv_keep_all_fields() {
    let (from, to) = (Cluster::of(1).await, Cluster::of(1).await);
    let client = &mut from.editor(1);
    let json = r#"[{"ip_address": "10.0.0.7", "hostname": "nas.lan", "aliases": ["b.lan", "a.lan"],
        "tags": ["-x", "home"], "comment": "=1, \"two\"", "disabled": true},
        {"ip_address": "fd00::7", "hostname": "nas.lan"}]"#;
    let answer = import(client, chunks_of("json", json.as_bytes(), "strict"))
        .await
        .unwrap();
    assert_eq!(answer.get_ref().created, 2);
    let hosts: Vec<_> = listed(client).await.into_iter().map(facts).collect();
    assert!(hosts[0].disabled && hosts[0].tags.len() == 2 && hosts[0].aliases.len() == 2);

    let other = &mut to.editor(1);
    for format in ["json", "csv"] {
        let file = export_as(client, format).await;
        let answer = import(other, chunks_of(format, &file, "replace"))
            .await
            .unwrap();
        let again: Vec<_> = listed(other).await.into_iter().map(facts).collect();
        assert_eq!(again, hosts, "{format}");
        let skipped = if format == "json" { 0 } else { 2 };
        assert_eq!(answer.get_ref().skipped, skipped, "{format}");
    }
    // The hosts format contains only enabled hosts.
    let file = String::from_utf8(export_as(client, "hosts").await).unwrap();
    assert_eq!(
        file.lines().skip(1).collect::<Vec<_>>(),
        ["fd00::7 nas.lan"]
    );
    from.end().await;
    to.end().await;
}

/// Regression test: the earlier server refused or ignored json and csv, and built an export completely in memory.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_long_export_has_chunks_of_64_kib_from_one_state() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    for format in ["json", "csv"] {
        let chunks = export_as(client, format).await;
        let nothing = if format == "json" {
            "[]\n"
        } else {
            "id,ip_address,"
        };
        assert!(chunks.starts_with(nothing.as_bytes()), "{format}");
    }
    let rows: String = (0..3000)
        .map(|n| format!("10.0.{}.{} host-{n}.lan\n", n >> 8, n & 255))
        .collect();
    import(client, chunks(rows.as_bytes(), "skip"))
        .await
        .unwrap();
    let request = v1::ExportHostsRequest {
        format: "json".into(),
        ..Default::default()
    };
    let answer = client.export_hosts(request).await.unwrap();
    let at = revision(answer.metadata());
    let (metadata, mut stream, extensions) = answer.into_parts();
    let mut parts = vec![stream.message().await.unwrap().unwrap()];
    // The export has begun, so it must not contain this host.
    let later = added(client, "10.0.99.1", "later.lan").await;
    assert!(later.version.parse::<u64>().unwrap() > at);
    let rest = all(tonic::Response::from_parts(metadata, stream, extensions)).await;
    parts.extend(rest);
    let (last, others) = parts.split_last().unwrap();
    assert!(others.len() > 5 && others.iter().all(|one| one.chunk.len() == 64 * 1024));
    assert!(!last.chunk.is_empty());
    let file: Vec<u8> = parts.iter().flat_map(|one| one.chunk.to_vec()).collect();
    let text = String::from_utf8(file).unwrap();
    assert_eq!(text.lines().count(), 3002);
    assert!(!text.contains("later.lan"));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn open_exports_block_no_other_call() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let rows: String = (0..5000)
        .map(|n| {
            format!(
                "10.0.{}.{} host-{n}.lan # {}\n",
                n >> 8,
                n & 255,
                "x".repeat(100)
            )
        })
        .collect();
    import(client, chunks(rows.as_bytes(), "skip"))
        .await
        .unwrap();
    // More exports than the node prepares at the same time, all unread. Each has its own connection, as an unread
    // answer blocks its connection.
    let mut open = Vec::new();
    for _ in 0..5 {
        let client = &mut cluster.editor(1);
        let request = v1::ExportHostsRequest::default();
        open.push(client.export_hosts(request).await.unwrap());
    }
    assert_eq!(listed(client).await.len(), 5000);
    for stream in open {
        let parts = all(stream).await;
        let bytes: usize = parts.iter().map(|one| one.chunk.len()).sum();
        assert!(bytes > 500_000, "{bytes}");
    }
    cluster.end().await;
}

/// Regression test: on the earlier server a refused strict import kept its first rows, and errors had no line numbers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn regression_a_refused_import_names_its_lines_and_adds_no_host() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let nas = added(client, "10.0.0.7", "nas.lan").await;
    let before = cluster.node(1).await;

    let refusal = async |client: &mut crate::support::Hosts, chunks| {
        let answer = client
            .import_hosts(futures::stream::iter::<Vec<_>>(chunks))
            .await;
        let mut answers = answer.unwrap().into_inner();
        let summary = answers.message().await.unwrap().unwrap();
        (summary, answers.message().await.unwrap_err())
    };
    let file = b"ip_address,hostname\n10.0.0.1,a.lan\n10.0.0.7,nas.lan\n10.0.0.1,a.lan\n10.0.0.1,\"b.lan\"\n10.0.0.1,b.lan\n";
    let (summary, status) = refusal(client, chunks_of("csv", file, "strict")).await;
    assert_eq!(
        (status.code(), &*reason(&status)),
        (Code::AlreadyExists, "IMPORT_CONFLICTS")
    );
    assert_eq!(
        (summary.processed, summary.failed, summary.lines_total),
        (5, 1, 1)
    );
    let line = &summary.lines[0];
    assert_eq!(
        (line.line, line.record, &*line.reason),
        (3, Some(3), "TAKEN")
    );
    assert_eq!(
        line.message,
        format!("10.0.0.7 nas.lan belongs to host {}", nas.id)
    );
    assert_eq!(
        summary.validation_errors,
        [format!("line 3 (record 3): {}", line.message)]
    );

    for (errors, counted) in [(250, 250), (2000, 1000)] {
        let many = "10.0.0.300 a.lan\n".repeat(errors);
        let (summary, status) = refusal(client, chunks(many.as_bytes(), "skip")).await;
        assert_eq!(
            (status.code(), &*reason(&status)),
            (Code::InvalidArgument, "INVALID_FILE")
        );
        assert_eq!(
            (summary.lines.len(), summary.lines_total, summary.failed),
            (100, counted, counted)
        );
        assert_eq!(
            (summary.lines[99].line, &*summary.lines[99].reason),
            (100, "INVALID_ADDRESS")
        );
        let error = summary.error.unwrap();
        assert_eq!(error.contains("was not checked"), errors > 1000, "{error}");
        assert!(status.message().starts_with(&error), "{status}");
    }

    let after = cluster.node(1).await;
    assert_eq!(
        (after.revision, after.last_log_index),
        (before.revision, before.last_log_index)
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_import_names_skipped_lines_and_a_retry_gets_the_same_answer() {
    let cluster = Cluster::of(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let file =
        b"ip_address,hostname,aliases,comment\n10.0.0.7,nas.lan,,\n10.0.0.7,nas.lan,files.lan,x\n\
                 10.0.0.8,tv.lan,,\n";
    let mut summary = Vec::new();
    for node in [follower, leader, follower] {
        let mut request = Request::new(futures::stream::iter(chunks_of("csv", file, "skip")));
        let id = "r-left-out".parse().unwrap();
        request
            .metadata_mut()
            .insert(proto::metadata::REQUEST_ID, id);
        let answer = cluster.editor(node).import_hosts(request).await.unwrap();
        summary.extend(all(answer).await);
    }
    assert_eq!(
        (
            summary[0].created,
            summary[0].skipped,
            summary[0].lines_total
        ),
        (2, 1, 1)
    );
    let line = &summary[0].lines[0];
    assert_eq!(
        (line.line, line.record, &*line.reason),
        (3, Some(3), "LEFT_OUT")
    );
    assert!(
        line.message.starts_with("10.0.0.7 nas.lan with 1 alias "),
        "{line:?}"
    );
    assert_eq!(summary[0], summary[1]);
    assert_eq!(summary[0], summary[2]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_has_the_result_of_the_import_and_appends_nothing() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let (leader, follower) = (cluster.leader().await, cluster.followers().await[0]);
    let client = &mut cluster.editor(follower);
    added(client, "10.0.0.7", "nas.lan").await;
    let mut last = None;
    for (mode, file) in [
        ("skip", "10.0.0.7 nas.lan # x\n10.0.0.8 tv.lan\n"),
        (
            "replace",
            "10.0.0.7 nas.lan # x\n10.0.0.8 tv.lan\n10.0.0.9 b.lan\n",
        ),
        ("skip", "10.0.0.7 nas.lan\n"),
        ("strict", "10.0.0.7 nas.lan\n"),
    ] {
        let before = cluster.node(leader).await;
        let mut tried = chunks(file.as_bytes(), mode);
        tried[0].dry_run = Some(true);
        // The dry run must consider all acknowledged changes.
        let dry = import(client, tried).await;
        let after = cluster.node(leader).await;
        assert_eq!(
            (after.revision, after.last_log_index),
            (before.revision, before.last_log_index),
            "{mode}"
        );
        let real = import(client, chunks(file.as_bytes(), mode)).await;
        match (dry, real) {
            (Ok(dry), Ok(real)) => {
                assert_eq!(revision(dry.metadata()), before.revision);
                let (dry, real) = (dry.into_inner(), real.into_inner());
                assert!(dry.dry_run && !real.dry_run);
                assert_eq!(
                    v1::ImportHostsResponse {
                        dry_run: false,
                        ..dry
                    },
                    real
                );
            }
            (Err(dry), Err(real)) => {
                assert_eq!((dry.code(), dry.message()), (real.code(), real.message()));
                last = Some(reason(&dry));
            }
            other => panic!("{mode}: {other:?}"),
        }
    }
    assert_eq!(last.as_deref(), Some("IMPORT_CONFLICTS"));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn macs_are_left_out_of_an_import_unless_an_admin_sends_it() {
    let cluster = Cluster::of(1).await;
    // The number of changed hosts, and why their MAC addresses are left out.
    let imported = async |role| {
        let file = b"ip,name,mac\n10.0.0.7,nas.lan,00:00:5e:00:53:01\n";
        let mut client = cluster.hosts(1, crate::support::CallerIdentity::Client(role));
        let summary = import(&mut client, chunks_of("csv", file, "replace")).await;
        let summary = summary.unwrap().into_inner();
        let warnings = summary.warnings.into_iter();
        let left_out = warnings.filter(|warning| warning.reason == "MAC_LEFT_OUT");
        let why: String = left_out.map(|warning| warning.message).collect();
        (summary.created + summary.updated, why)
    };
    let why =
        "the MAC address of 1 host is left out, because only an admin may change reservations";
    assert_eq!(imported(hosts::Role::Editor).await, (1, why.to_owned()));
    assert_eq!(imported(hosts::Role::Admin).await, (1, String::new()));
    assert_eq!(imported(hosts::Role::Editor).await, (0, String::new()));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn absent_columns_are_kept_in_an_import_through_a_follower() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let client = &mut cluster.editor(cluster.followers().await[0]);
    for file in [
        &b"name,ip,aliases\ncamera.lan,10.0.0.4,cam.lan\n"[..],
        b"name,ip,notes\ncamera.lan,10.0.0.4,door\n",
    ] {
        import(client, chunks_of("csv", file, "replace"))
            .await
            .unwrap();
    }
    let hosts = listed(client).await;
    assert_eq!(hosts[0].aliases, ["cam.lan"]);
    assert_eq!(hosts[0].comment.as_deref(), Some("door"));
    cluster.end().await;
}
