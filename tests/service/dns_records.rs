//! DNS records through the API.

use crate::support::{CallerIdentity, Cluster, added, all, import, listed, reason};

use hosts::Role;
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{
    DiffSnapshotRequest, ListChangesRequest, ShowSnapshotRequest, WatchChangesRequest,
};
use proto::records::record_service_client::RecordServiceClient;
use proto::records::{
    AddRecordRequest, DeleteRecordsRequest, ListRecordsRequest, UpdateRecordRequest,
};
use proto::v1;
use tonic::transport::Channel;

fn service(cluster: &Cluster, to: u64, role: Role) -> RecordServiceClient<Channel> {
    RecordServiceClient::new(cluster.channel(to, CallerIdentity::Client(role)))
}

fn txt(name: &str) -> v1::NewRecord {
    v1::NewRecord {
        name: name.into(),
        r#type: "TXT".into(),
        data: "a".into(),
        ..Default::default()
    }
}

fn add_txt(name: &str) -> AddRecordRequest {
    AddRecordRequest {
        record: Some(txt(name)),
        edit_token: None,
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_requests_of_earlier_clients_get_no_records() {
    let cluster = Cluster::of(1).await;
    let (mut hosts, mut records) = (cluster.editor(1), service(&cluster, 1, Role::Editor));
    let mut history =
        HistoryServiceClient::new(cluster.channel(1, CallerIdentity::Client(Role::Editor)));
    records.add_record(add_txt("kept.lan")).await.unwrap();
    let snapshot = hosts
        .create_snapshot(v1::CreateSnapshotRequest::default())
        .await;
    let snapshot_id = snapshot.unwrap().into_inner().snapshot_id;
    records.add_record(add_txt("later.lan")).await.unwrap();
    let nas = added(&mut hosts, "10.0.0.7", "nas.lan").await;
    assert_eq!(listed(&mut hosts).await, [nas]);

    for (records, [changed, different, shown]) in [(false, [1, 1, 0]), (true, [3, 2, 1])] {
        let request = ListChangesRequest {
            records,
            ..Default::default()
        };
        let changes = all(history.list_changes(request).await.unwrap()).await;
        let changes: Vec<_> = changes.into_iter().filter_map(|it| it.change).collect();
        assert_eq!(
            changes.iter().flat_map(|it| &it.differences).count(),
            changed
        );
        assert_eq!(changes.iter().map(|it| it.hosts).sum::<u32>(), 1);
        let request = WatchChangesRequest {
            after: Some(0),
            records,
            ..Default::default()
        };
        let mut watch = history.watch_changes(request).await.unwrap().into_inner();
        assert_eq!(watch.message().await.unwrap().unwrap().changes, changes);
        let request = DiffSnapshotRequest {
            from: snapshot_id.clone(),
            records,
            ..Default::default()
        };
        assert_eq!(
            all(history.diff_snapshot(request).await.unwrap())
                .await
                .len(),
            different
        );
        let request = ShowSnapshotRequest {
            snapshot_id: snapshot_id.clone(),
            records,
            ..Default::default()
        };
        assert_eq!(
            all(history.show_snapshot(request).await.unwrap())
                .await
                .len(),
            1 + shown
        );
    }
    let back = hosts.rollback_to_snapshot(v1::RollbackToSnapshotRequest {
        snapshot_id,
        dry_run: None,
    });
    let back = back.await.unwrap().into_inner();
    assert_eq!((back.deleted, back.records.unwrap().deleted), (1, 1));
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_are_imported_and_changed_through_a_follower() {
    let cluster = Cluster::with_lasting_leader(3).await;
    let (mut hosts, mut records) = (cluster.editor(2), service(&cluster, 2, Role::Editor));

    let file = |scope: &str| {
        vec![v1::ImportHostsRequest {
            chunk: "10.0.0.7 nas.lan\n".into(),
            last_chunk: true,
            records: vec![txt("a.lan"), txt("b.lan")],
            scope: scope.into(),
            ..Default::default()
        }]
    };
    for scope in ["", "records"] {
        let refused = import(&mut hosts, file(scope)).await.unwrap_err();
        assert!(refused.message().contains("scope"), "{refused:?}");
    }
    let summary = import(&mut hosts, file("all")).await.unwrap().into_inner();
    assert_eq!((summary.created, summary.records.unwrap().created), (1, 2));
    let request = ListRecordsRequest {
        name: "a.lan".into(),
        ..Default::default()
    };
    let mut found = all(records.list_records(request).await.unwrap()).await;
    let record = found.pop().unwrap().entry.unwrap();
    assert_eq!(
        (found.len(), record.version),
        (0, listed(&mut hosts).await.remove(0).version)
    );

    let update = UpdateRecordRequest {
        id: record.id.clone(),
        ttl: Some(v1::TtlUpdate { seconds: Some(0) }),
        disabled: Some(true),
        ..Default::default()
    };
    let denied = service(&cluster, 2, Role::Viewer)
        .update_record(update.clone())
        .await;
    assert_eq!(reason(&denied.unwrap_err()), "PERMISSION_DENIED");
    let updated = records
        .update_record(update)
        .await
        .unwrap()
        .into_inner()
        .entry
        .unwrap();
    assert_eq!((updated.ttl, updated.disabled), (Some(0), true));
    let delete = |version: &str| DeleteRecordsRequest {
        id: record.id.clone(),
        expected_version: Some(version.into()),
        ..Default::default()
    };
    assert_eq!(
        reason(&records.delete_records(delete("1")).await.unwrap_err()),
        "VERSION_MISMATCH"
    );
    records
        .delete_records(delete(&updated.version))
        .await
        .unwrap();
    cluster.end().await;
}
