//! What an import does to existing hosts, and what it reports about them.

use crate::support::{
    Cluster, EDITOR, add, added, all, chunks, import, listed, reason, refused, revision, update,
};
use proto::session::DiffSessionRequest;
use proto::session::session_service_client::SessionServiceClient;
use proto::v1;
use std::collections::BTreeSet;
use tonic::{Code, Status};

/// The messages of an import with changed options.
fn with(
    file: &str,
    mode: &str,
    options: impl FnOnce(&mut v1::ImportHostsRequest),
) -> Vec<v1::ImportHostsRequest> {
    let mut chunks = chunks(file.as_bytes(), mode);
    options(&mut chunks[0]);
    chunks
}

fn names(hosts: &[v1::HostEntry]) -> Vec<&str> {
    hosts.iter().map(|host| &*host.hostname).collect()
}

fn messages(warnings: &[v1::ImportLine]) -> Vec<(u32, &str, &str)> {
    warnings
        .iter()
        .map(|warning| (warning.line, &*warning.reason, &*warning.message))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exact_import_leaves_no_earlier_host_that_is_not_in_the_file() {
    let cluster = Cluster::of(3).await;
    let follower = cluster.followers().await[0];
    let client = &mut cluster.editor(follower);
    let kept = added(client, "10.0.0.1", "kept.lan").await;

    // Others add hosts meanwhile, through every node.
    let mut adders = tokio::task::JoinSet::new();
    for node in 1..=3_u8 {
        let mut client = cluster.editor(node.into());
        adders.spawn(async move {
            let mut added = Vec::new();
            for n in 0..40 {
                let answer = client
                    .add_host(add(&format!("10.1.{node}.{n}"), "x.lan"))
                    .await;
                let answer = answer.unwrap();
                let at = revision(answer.metadata());
                added.push((at, answer.into_inner().id));
            }
            added
        });
    }
    let mut imports = Vec::new();
    for n in 0..5 {
        let file = format!("10.0.0.1 kept.lan\n10.0.0.2 new-{n}.lan\n");
        let answer = import(client, chunks(file.as_bytes(), "exact"))
            .await
            .unwrap();
        imports.push(revision(answer.metadata()));
    }
    let added: Vec<_> = adders.join_all().await.into_iter().flatten().collect();
    let last = *imports.last().unwrap();
    let expected: BTreeSet<_> = added
        .into_iter()
        .filter_map(|(at, id)| (at > last).then_some(id))
        .collect();
    let hosts = listed(client).await;
    let others = hosts.iter().filter(|host| host.hostname == "x.lan");
    assert_eq!(
        others.map(|host| host.id.clone()).collect::<BTreeSet<_>>(),
        expected
    );
    let kept = hosts.iter().filter(|host| host.id == kept.id);
    assert_eq!(kept.count(), 1);
    assert_eq!(hosts.len(), expected.len() + 2);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_exact_import_deletes_all_hosts_only_if_permitted() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let (nas, _) = (
        added(client, "10.0.0.1", "nas.lan").await,
        added(client, "10.0.0.2", "tv.lan").await,
    );
    for dry_run in [true, false] {
        let file = with("", "exact", |first| {
            first.conflict_mode = Some("exact".into());
            first.dry_run = Some(dry_run);
        });
        let answer = import(client, file).await;
        let words = ["would delete all 2"];
        refused(answer, Code::FailedPrecondition, "DELETES_ALL", &words);
    }
    assert_eq!(listed(client).await.len(), 2);

    // An edit session has the same rules.
    let session = client.start_edit(v1::StartEditRequest {}).await.unwrap();
    let token = session.into_inner().edit_token;
    let staged = with("10.0.0.1 nas.lan\n", "exact", |first| {
        first.edit_token = Some(token.clone());
    });
    assert_eq!(
        import(client, staged).await.unwrap().into_inner().deleted,
        1
    );
    assert_eq!(listed(client).await.len(), 2);
    let finish = v1::FinishEditRequest {
        edit_token: token,
        rebase: false,
    };
    client.finish_edit(finish).await.unwrap();
    assert_eq!(listed(client).await, [nas]);

    added(client, "10.0.0.2", "tv.lan").await;
    let file = with("", "exact", |first| {
        first.conflict_mode = Some("exact".into());
        first.delete_all = Some(true);
    });
    assert_eq!(import(client, file).await.unwrap().into_inner().deleted, 2);
    assert_eq!(listed(client).await, []);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_lists_every_changed_host_before_its_summary() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let comment = "x".repeat(400);
    let rows = |from: usize| -> String {
        let row = |n| format!("10.0.{}.{} h{n}.lan # {comment}\n", n / 250, n % 250);
        (from..from + 1000).map(row).collect()
    };
    import(client, chunks(rows(0).as_bytes(), "skip"))
        .await
        .unwrap();
    let before = cluster.node(1).await;

    let file = rows(500).replacen("h500.lan", "h500.lan new.lan", 1);
    let tried = with(&file, "exact", |first| {
        first.dry_run = Some(true);
        first.list_changes = Some(true);
    });
    let answer = client.import_hosts(futures::stream::iter(tried)).await;
    let messages = all(answer.unwrap()).await;
    let (summary, lists) = messages.split_last().unwrap();
    assert_eq!(
        (
            summary.created,
            summary.updated,
            summary.skipped,
            summary.deleted
        ),
        (500, 1, 499, 500)
    );
    assert!(summary.dry_run && summary.changes.is_empty());
    assert!(lists.len() > 5, "{}", lists.len());
    for message in lists {
        let only_changes = v1::ImportHostsResponse {
            changes: message.changes.clone(),
            ..Default::default()
        };
        assert_eq!(*message, only_changes);
    }
    let changes: Vec<_> = lists.iter().flat_map(|message| &message.changes).collect();
    assert_eq!(changes.len(), 1001);
    let (deleted, rest) = changes.split_at(500);
    assert!(
        deleted
            .iter()
            .all(|one| one.before.is_some() && one.after.is_none())
    );
    assert_eq!(rest[0].after.as_ref().unwrap().aliases, ["new.lan"]);
    assert!(rest[0].before.is_some());
    assert!(
        rest[1..]
            .iter()
            .all(|one| one.before.is_none() && one.after.is_some())
    );

    let after = cluster.node(1).await;
    assert_eq!(after.last_log_index, before.last_log_index);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn valid_lines_are_imported_and_the_others_reported_if_requested() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let file = "10.0.0.1 a.lan\n10.0.0.300 b.lan\n10.0.0.3 c.lan\n10.0.0.4 -d.lan\n";
    let answer = import(client, chunks(file.as_bytes(), "skip")).await;
    assert_eq!(reason(&answer.unwrap_err()), "INVALID_FILE");

    let skip = with(file, "skip", |first| first.skip_invalid = Some(true));
    let summary = import(client, skip).await.unwrap().into_inner();
    assert_eq!(
        (summary.processed, summary.created, summary.failed),
        (2, 2, 0)
    );
    assert_eq!((summary.error, summary.lines_total), (None, 0));
    assert_eq!(summary.warnings_total, 2);
    let lines: Vec<_> = summary
        .warnings
        .iter()
        .map(|line| (line.line, &*line.reason))
        .collect();
    assert_eq!(lines, [(2, "INVALID_ADDRESS"), (4, "INVALID_HOSTNAME")]);
    assert_eq!(names(&listed(client).await), ["a.lan", "c.lan"]);

    // An error of the whole file rejects it all the same.
    let broken = with("10.0.0.9 x.lan\n\0\n10.0.0.8 y.lan\n", "skip", |first| {
        first.skip_invalid = Some(true);
    });
    assert_eq!(
        reason(&import(client, broken).await.unwrap_err()),
        "INVALID_FILE"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_line_that_conflicts_is_skipped_with_the_invalid_ones_unless_the_import_is_strict() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    added(client, "10.0.0.1", "a.lan").await;
    added(client, "10.0.0.1", "b.lan").await;
    let file = "10.0.0.3 c.lan\n10.0.0.1 a.lan b.lan\n10.0.0.4 d.lan\n";
    let skipping = |mode| with(file, mode, |first| first.skip_invalid = Some(true));
    for rejected in [chunks(file.as_bytes(), "replace"), skipping("strict")] {
        let answer = import(client, rejected).await;
        assert_eq!(reason(&answer.unwrap_err()), "IMPORT_CONFLICTS");
    }

    let summary = import(client, skipping("replace"))
        .await
        .unwrap()
        .into_inner();
    assert_eq!((summary.created, summary.lines_total), (2, 1));
    assert_eq!(summary.lines[0].line, 2);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_name_with_a_second_address_gets_a_warning() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let client = &mut cluster.editor(leader);
    let first = client.add_host(add("10.0.0.5", "nas.lan")).await.unwrap();
    assert_eq!(first.into_inner().warnings, []);
    let moved = client
        .add_host(add("10.0.0.7", "nas.lan"))
        .await
        .unwrap()
        .into_inner();
    let warning = |message: &str| v1::Warning {
        reason: "SECOND_ADDRESS".into(),
        message: message.into(),
    };
    let expected = "nas.lan has 2 IPv4 addresses now: 10.0.0.7 and 10.0.0.5";
    assert_eq!(moved.warnings, [warning(expected)]);

    let tv = added(client, "10.0.0.6", "tv.lan").await;
    let renamed = v1::UpdateHostRequest {
        hostname: Some("nas.lan".into()),
        ..update(&tv.id)
    };
    for warnings in [1, 0] {
        let answer = client.update_host(renamed.clone()).await.unwrap();
        assert_eq!(answer.into_inner().warnings.len(), warnings);
    }

    // The example of a device that has moved: both addresses stay.
    let follower = &mut cluster.editor(cluster.followers().await[0]);
    let file = "10.0.1.1 w.lan\n10.0.1.2 v.lan\n";
    import(follower, chunks(file.as_bytes(), "skip"))
        .await
        .unwrap();
    let file = "10.0.1.2 v.lan\n10.0.1.3 w.lan\n";
    let expected = (
        2,
        "SECOND_ADDRESS",
        "w.lan has 2 IPv4 addresses now: 10.0.1.3 and 10.0.1.1",
    );
    for (dry_run, warnings) in [
        (true, vec![expected]),
        (false, vec![expected]),
        (false, vec![]),
    ] {
        let file = with(file, "replace", |first| first.dry_run = Some(dry_run));
        let summary = import(follower, file).await.unwrap().into_inner();
        assert_eq!(messages(&summary.warnings), warnings, "{dry_run}");
        assert_eq!(usize::try_from(summary.warnings_total), Ok(warnings.len()));
    }
    let exact = import(follower, chunks(file.as_bytes(), "exact"))
        .await
        .unwrap();
    assert_eq!(exact.into_inner().warnings, []);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_reverse_name_that_is_not_that_of_the_file_gets_a_warning() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let file = "10.0.0.5 nas.lan\n10.0.0.5 files.lan\n";
    let first = import(client, chunks(file.as_bytes(), "skip")).await;
    assert_eq!(first.unwrap().into_inner().warnings, []);

    let moved = "# ours\n10.0.0.5 files.lan\n10.0.0.5 nas.lan\n";
    for dry_run in [true, false] {
        let file = with(moved, "exact", |first| first.dry_run = Some(dry_run));
        let summary = import(client, file).await.unwrap().into_inner();
        assert_eq!((summary.skipped, summary.warnings_total), (2, 1));
        let (line, reason, message) = messages(&summary.warnings)[0];
        assert_eq!((line, reason), (2, "REVERSE_NAME"));
        let start = "10.0.0.5 keeps the reverse name nas.lan, although files.lan is first";
        assert!(message.starts_with(start), "{message}");
    }

    // The output of `host list` from another cluster. The second host is older.
    let list = "id,ip_address,hostname,aliases,tags,comment\n\
                01ARYZ6S41TSV4RRFFQ69G5FAW,10.0.0.7,a.lan,,,\n\
                01ARYZ6S41TSV4RRFFQ69G5FAV,10.0.0.7,b.lan,,,\n";
    for dry_run in [true, false] {
        let file = with(list, "skip", |first| {
            first.format = Some("csv".into());
            first.dry_run = Some(dry_run);
        });
        let summary = import(client, file).await.unwrap().into_inner();
        assert_eq!((summary.created, summary.warnings_total), (2, 1));
        let (line, reason, message) = messages(&summary.warnings)[0];
        assert_eq!((line, reason), (2, "REVERSE_NAME"));
        let start = "a.lan becomes the reverse name of 10.0.0.7, although b.lan is older";
        assert!(message.starts_with(start), "{message}");
    }
    cluster.end().await;
}

/// A change contains the hosts that it deletes: here, their comments have more than 64 MiB.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_dry_run_reports_a_change_that_is_too_long_for_the_log() {
    let cluster = Cluster::of(1).await;
    let client = &mut cluster.editor(1);
    let kept = "10.0.0.1 a.lan\n";
    import(client, chunks(kept.as_bytes(), "skip"))
        .await
        .unwrap();
    let request = v1::CreateSnapshotRequest {
        name: "before".into(),
        trigger: String::new(),
    };
    let snapshot = client.create_snapshot(request).await.unwrap().into_inner();
    let comment = "x".repeat(1024);
    for part in 1..=2 {
        // Names of their own: a second address of a name would need a warning.
        let row = |n: u32| {
            let (high, low) = (n / 250, n % 250);
            format!("10.{part}.{high}.{low} h{part}-{n}.lan # {comment}\n")
        };
        let file: String = (0..31_500).map(row).collect();
        import(client, chunks(file.as_bytes(), "skip"))
            .await
            .unwrap();
    }
    let before = cluster.node(1).await;

    let is_too_long = |answer: Result<(), Status>| {
        let (code, words) = (Code::ResourceExhausted, ["longer than the 67108864"]);
        refused(answer, code, "CHANGE_TOO_LARGE", &words);
    };
    for dry_run in [true, false] {
        let file = with(kept, "exact", |first| first.dry_run = Some(dry_run));
        is_too_long(import(client, file).await.map(drop));
        let back = v1::RollbackToSnapshotRequest {
            snapshot_id: snapshot.snapshot_id.clone(),
            dry_run: Some(dry_run),
        };
        is_too_long(client.rollback_to_snapshot(back).await.map(drop));
    }

    let session = client.start_edit(v1::StartEditRequest {}).await.unwrap();
    let edit_token = session.into_inner().edit_token;
    let staged = with(kept, "exact", |first| {
        first.edit_token = Some(edit_token.clone());
    });
    import(client, staged).await.unwrap();
    let diff = DiffSessionRequest {
        edit_token: edit_token.clone(),
        records: false,
    };
    let mut sessions = SessionServiceClient::new(cluster.channel(1, EDITOR));
    is_too_long(sessions.diff_session(diff).await.map(drop));
    let rebase = false;
    let finish = v1::FinishEditRequest { edit_token, rebase };
    is_too_long(client.finish_edit(finish).await.map(drop));
    assert_eq!(cluster.node(1).await.revision, before.revision);
    cluster.end().await;
}
