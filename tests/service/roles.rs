//! The methods that each role may call.

use crate::support::{CallerIdentity, Cluster, add, chunks, reason, update};
use hosts::Role;
use proto::access::access_service_client::AccessServiceClient;
use proto::access::{ChangeLoginRequest, GetWebRootRequest, ListLoginsRequest};
use proto::certificates::certificate_service_client::CertificateServiceClient;
use proto::certificates::{
    CancelInvitationRequest, CreateDnsKeyRequest, DiscoverRequest, GetDnsKeyRequest, ListRequest,
    ListSeenRequest, RenewRequest, RevokeRequest,
};
use proto::cluster::cluster_service_client::ClusterServiceClient;
use proto::cluster::{
    BackupRequest, ChangeThirdVoteRequest, CompareRequest, GetRecoveryKeyRequest, InviteRequest,
    RemoveNodeRequest, StatusRequest, TransferLeaderRequest, WaitPublishedRequest,
};
use proto::history::history_service_client::HistoryServiceClient;
use proto::history::{
    DiffSnapshotRequest, FindRevisionRequest, ListChangesRequest, ShowSnapshotRequest,
    UndoChangeRequest, WatchChangesRequest,
};
use proto::join::join_service_client::JoinServiceClient;
use proto::join::{self, EnrolRequest, GreetRequest};
use proto::leases::lease_service_client::LeaseServiceClient;
use proto::leases::{GetReservationRequest, ListLeasesRequest};
use proto::peer::peer_service_client::PeerServiceClient;
use proto::peer::{
    AuthorityKey, ComparePeer, Envelope, FetchAuthorityRequest, FetchSnapshotRequest,
    ForwardRequest, RelayRequest, ShareLeasesRequest, StatusPeer, UseVoteFolderRequest,
    WaitPublishedPeer, WatchChecksRequest,
};
use proto::session::session_service_client::SessionServiceClient;
use proto::session::{
    BreakSessionRequest, DiffSessionRequest, GetSessionRequest, ListSessionsRequest,
};
use proto::v1;
use proto::v1::hosts_service_client::HostsServiceClient;
use std::collections::BTreeMap;
use tonic::transport::Channel;
use tonic::{Code, Response, Status};
use tonic_health::pb::HealthCheckRequest;
use tonic_health::pb::health_client::HealthClient;
use tonic_reflection::pb::v1::server_reflection_client::ServerReflectionClient;
use tonic_reflection::pb::v1alpha::server_reflection_client as v1alpha;

/// Methods for reading.
const READS: [&str; 22] = [
    "preview_plan",
    "get",
    "list",
    "search",
    "watch",
    "export",
    "list_snapshots",
    "show_snapshot",
    "diff_snapshot",
    "list_changes",
    "watch_changes",
    "find_revision",
    "health",
    "status",
    "wait_published",
    "compare",
    "list_sessions",
    "renew",
    "discover",
    "get_web_root",
    "list_leases",
    "get_reservation",
];
const WRITES: [&str; 19] = [
    "undo",
    "try_undo",
    "add",
    "update",
    "delete",
    "import",
    "apply_plan",
    "bulk add",
    "compact",
    "create_snapshot",
    "rollback",
    "try_rollback",
    "delete_snapshot",
    "start_edit",
    "finish_edit",
    "cancel_edit",
    "break_session",
    "get_session",
    "diff_session",
];
const MANAGES: [&str; 21] = [
    "add_router",
    "remove_router",
    "change_setting",
    "test_destinations",
    "report_announced_dns",
    "report_backup",
    "backup",
    "get_recovery_key",
    "create_dns_key",
    "get_dns_key",
    "transfer_leader",
    "remove_node",
    "change_third_vote",
    "continue_alone",
    "rotate_authority",
    "invite",
    "revoke",
    "list access",
    "list_logins",
    "change_login",
    "cancel_invitation",
];
const PEERS: [&str; 25] = [
    "peer uninstall_router",
    "peer test_destinations",
    "peer append",
    "peer vote",
    "peer pre_vote",
    "peer transfer_leader",
    "peer snapshot",
    "peer forward",
    "peer read_index",
    "peer status",
    "peer prepare",
    "peer wait_published",
    "peer compare",
    "peer fetch_snapshot",
    "peer keep_authority",
    "peer fetch_authority",
    "peer use_vote_folder",
    "peer watch_checks",
    "peer share_leases",
    "peer relay",
    "list_seen",
    "forwarded greet",
    "forwarded enrol",
    "forwarded renew",
    "forwarded supersede",
];
const EVERYONE: [&str; 6] = [
    "liveness",
    "readiness",
    "health check",
    "health watch",
    "reflection",
    "reflection alpha",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn each_role_may_call_exactly_its_methods() {
    let cluster = Cluster::of(1).await;
    for (caller, may) in [
        (CallerIdentity::Client(Role::Viewer), READS.to_vec()),
        (
            CallerIdentity::Client(Role::Editor),
            [&READS[..], &WRITES].concat(),
        ),
        (
            CallerIdentity::Client(Role::Admin),
            [&READS[..], &WRITES, &MANAGES].concat(),
        ),
        (CallerIdentity::Node(2), [&READS[..], &PEERS].concat()),
    ] {
        let may = [&may[..], &EVERYONE].concat();
        let answers = call_all(cluster.channel(1, caller)).await;
        let lists = [&READS[..], &WRITES, &MANAGES, &PEERS, &EVERYONE];
        let methods: usize = lists.iter().map(|list| list.len()).sum();
        assert_eq!(answers.len(), methods);
        for (method, answer) in answers {
            let denied = answer.as_ref().is_err_and(|status| {
                let denied = status.code() == Code::PermissionDenied;
                if denied {
                    assert_eq!(reason(status), "PERMISSION_DENIED", "{caller:?} {method}");
                    assert!(
                        status.message().contains("role in its certificate"),
                        "{status:?}"
                    );
                }
                denied
            });
            assert_eq!(
                denied,
                !may.contains(&method),
                "{caller:?} {method}: {answer:?}"
            );
        }
    }
    cluster.end().await;
}

/// Calls every method once. The messages may be invalid, but the role is checked first.
pub(crate) async fn call_all(channel: Channel) -> BTreeMap<&'static str, Result<(), Status>> {
    let mut hosts = HostsServiceClient::new(channel.clone());
    let mut ops = ClusterServiceClient::new(channel.clone());
    let mut history = HistoryServiceClient::new(channel.clone());
    let mut sessions = SessionServiceClient::new(channel.clone());
    let mut certificates = CertificateServiceClient::new(channel.clone());
    let mut access = AccessServiceClient::new(channel.clone());
    let mut leases = LeaseServiceClient::new(channel.clone());
    let mut join = JoinServiceClient::new(channel.clone());
    let mut probes = HealthClient::new(channel.clone());
    let mut reflection = ServerReflectionClient::new(channel.clone());
    let mut reflection_alpha = v1alpha::ServerReflectionClient::new(channel.clone());
    let mut peer = PeerServiceClient::new(channel);
    let missing_id = "01JD8Q0000000000000000000A";
    let get = v1::GetHostRequest {
        id: missing_id.into(),
        ..Default::default()
    };
    let search = v1::SearchHostsRequest {
        query: "nas".into(),
        ..Default::default()
    };
    let delete = v1::DeleteHostRequest {
        id: missing_id.into(),
        ..Default::default()
    };
    let rollback = |dry_run| v1::RollbackToSnapshotRequest {
        snapshot_id: missing_id.into(),
        dry_run: Some(dry_run),
    };
    let show = ShowSnapshotRequest {
        snapshot_id: missing_id.into(),
        ..Default::default()
    };
    let diff = DiffSnapshotRequest {
        from: missing_id.into(),
        ..Default::default()
    };
    let drop_snapshot = v1::DeleteSnapshotRequest {
        snapshot_id: missing_id.into(),
    };
    let import = futures::stream::iter(chunks(b"", "skip"));
    let (no_watch, no_rows) = (futures::stream::empty(), futures::stream::empty());
    let no_plan = futures::stream::empty::<v1::ApplyPlanRequest>;
    let compact = v1::CompactAggregatesRequest::default();
    let now = WaitPublishedRequest::default();
    let transfer = TransferLeaderRequest::default();
    let one = || futures::stream::iter([Envelope::default()]);
    let forward = futures::stream::iter([ForwardRequest::default()]);
    BTreeMap::from([
        ("add", done(hosts.add_host(add("no address", "x")).await)),
        ("get", done(hosts.get_host(get).await)),
        ("update", done(hosts.update_host(update(missing_id)).await)),
        ("delete", done(hosts.delete_host(delete).await)),
        (
            "list",
            done(hosts.list_hosts(v1::ListHostsRequest::default()).await),
        ),
        ("search", done(hosts.search_hosts(search).await)),
        ("import", done(hosts.import_hosts(import).await)),
        ("apply_plan", done(hosts.apply_plan(no_plan()).await)),
        ("preview_plan", done(hosts.preview_plan(no_plan()).await)),
        ("watch", done(hosts.watch_hosts(no_watch).await)),
        ("bulk add", done(hosts.bulk_add_hosts(no_rows).await)),
        ("compact", done(hosts.compact_aggregates(compact).await)),
        (
            "export",
            done(hosts.export_hosts(v1::ExportHostsRequest::default()).await),
        ),
        (
            "create_snapshot",
            done(
                hosts
                    .create_snapshot(v1::CreateSnapshotRequest::default())
                    .await,
            ),
        ),
        (
            "list_snapshots",
            done(
                hosts
                    .list_snapshots(v1::ListSnapshotsRequest::default())
                    .await,
            ),
        ),
        (
            "rollback",
            done(hosts.rollback_to_snapshot(rollback(false)).await),
        ),
        (
            "try_rollback",
            done(hosts.rollback_to_snapshot(rollback(true)).await),
        ),
        (
            "delete_snapshot",
            done(hosts.delete_snapshot(drop_snapshot).await),
        ),
        (
            "start_edit",
            done(hosts.start_edit(v1::StartEditRequest {}).await),
        ),
        (
            "finish_edit",
            done(hosts.finish_edit(v1::FinishEditRequest::default()).await),
        ),
        (
            "cancel_edit",
            done(hosts.cancel_edit(v1::CancelEditRequest::default()).await),
        ),
        (
            "get_session",
            done(sessions.get_session(GetSessionRequest::default()).await),
        ),
        (
            "diff_session",
            done(sessions.diff_session(DiffSessionRequest::default()).await),
        ),
        (
            "list_sessions",
            done(sessions.list_sessions(ListSessionsRequest {}).await),
        ),
        (
            "break_session",
            done(sessions.break_session(BreakSessionRequest::default()).await),
        ),
        ("show_snapshot", done(history.show_snapshot(show).await)),
        ("diff_snapshot", done(history.diff_snapshot(diff).await)),
        (
            "list_changes",
            done(history.list_changes(ListChangesRequest::default()).await),
        ),
        (
            "watch_changes",
            done(history.watch_changes(WatchChangesRequest::default()).await),
        ),
        (
            "find_revision",
            done(history.find_revision(FindRevisionRequest::default()).await),
        ),
        (
            "undo",
            done(history.undo_change(UndoChangeRequest::default()).await),
        ),
        (
            "try_undo",
            done(
                history
                    .undo_change(UndoChangeRequest {
                        dry_run: true,
                        ..Default::default()
                    })
                    .await,
            ),
        ),
        (
            "liveness",
            done(hosts.liveness(v1::LivenessRequest {}).await),
        ),
        (
            "readiness",
            done(hosts.readiness(v1::ReadinessRequest {}).await),
        ),
        ("health", done(hosts.health(v1::HealthRequest {}).await)),
        ("status", done(ops.status(StatusRequest::default()).await)),
        ("wait_published", done(ops.wait_published(now).await)),
        (
            "compare",
            done(ops.compare(CompareRequest::default()).await),
        ),
        ("transfer_leader", done(ops.transfer_leader(transfer).await)),
        (
            "remove_node",
            done(ops.remove_node(RemoveNodeRequest::default()).await),
        ),
        (
            "change_third_vote",
            done(
                ops.change_third_vote(ChangeThirdVoteRequest::default())
                    .await,
            ),
        ),
        (
            "continue_alone",
            done(
                ops.continue_alone(proto::cluster::ContinueAloneRequest::default())
                    .await,
            ),
        ),
        (
            "rotate_authority",
            done(
                ops.rotate_authority(proto::cluster::RotateAuthorityRequest {
                    check_only: true,
                    generation: 0,
                })
                .await,
            ),
        ),
        ("invite", done(ops.invite(InviteRequest::default()).await)),
        (
            "revoke",
            done(certificates.revoke(RevokeRequest::default()).await),
        ),
        ("renew", done(certificates.renew(RenewRequest {}).await)),
        (
            "create_dns_key",
            done(
                certificates
                    .create_dns_key(CreateDnsKeyRequest::default())
                    .await,
            ),
        ),
        (
            "change_setting",
            done(
                ops.change_setting(proto::cluster::ChangeSettingRequest::default())
                    .await,
            ),
        ),
        (
            "test_destinations",
            done(
                ops.test_destinations(proto::cluster::TestDestinationsRequest::default())
                    .await,
            ),
        ),
        (
            "add_router",
            done(
                ops.add_router(proto::cluster::AddRouterRequest::default())
                    .await,
            ),
        ),
        (
            "remove_router",
            done(
                ops.remove_router(proto::cluster::RemoveRouterRequest::default())
                    .await,
            ),
        ),
        (
            "report_announced_dns",
            done(
                ops.report_announced_dns(proto::cluster::AnnouncedDns::default())
                    .await,
            ),
        ),
        (
            "report_backup",
            done(
                ops.report_backup(proto::cluster::ReportBackupRequest::default())
                    .await,
            ),
        ),
        ("backup", done(ops.backup(BackupRequest::default()).await)),
        (
            "get_recovery_key",
            done(ops.get_recovery_key(GetRecoveryKeyRequest {}).await),
        ),
        (
            "get_dns_key",
            done(certificates.get_dns_key(GetDnsKeyRequest::default()).await),
        ),
        (
            "get_web_root",
            done(
                access
                    .get_web_root(GetWebRootRequest { create: false })
                    .await,
            ),
        ),
        (
            "list_logins",
            done(access.list_logins(ListLoginsRequest::default()).await),
        ),
        (
            "change_login",
            done(access.change_login(ChangeLoginRequest::default()).await),
        ),
        ("list access", done(certificates.list(ListRequest {}).await)),
        (
            "cancel_invitation",
            done(
                certificates
                    .cancel_invitation(CancelInvitationRequest::default())
                    .await,
            ),
        ),
        (
            "discover",
            done(certificates.discover(DiscoverRequest {}).await),
        ),
        (
            "list_seen",
            done(certificates.list_seen(ListSeenRequest {}).await),
        ),
        (
            "health check",
            done(probes.check(HealthCheckRequest::default()).await),
        ),
        (
            "health watch",
            done(probes.watch(HealthCheckRequest::default()).await),
        ),
        (
            "reflection",
            done(
                reflection
                    .server_reflection_info(futures::stream::empty())
                    .await,
            ),
        ),
        (
            "reflection alpha",
            done(
                reflection_alpha
                    .server_reflection_info(futures::stream::empty())
                    .await,
            ),
        ),
        ("peer append", done(peer.append(one()).await)),
        ("peer vote", done(peer.vote(Envelope::default()).await)),
        (
            "peer pre_vote",
            done(peer.pre_vote(Envelope::default()).await),
        ),
        (
            "peer transfer_leader",
            done(peer.transfer_leader(Envelope::default()).await),
        ),
        ("peer snapshot", done(peer.snapshot(one()).await)),
        ("peer forward", done(peer.forward(forward).await)),
        (
            "peer read_index",
            done(peer.read_index(Envelope::default()).await),
        ),
        (
            "peer status",
            done(peer.status(StatusPeer::default()).await),
        ),
        (
            "peer prepare",
            done(peer.prepare(Envelope::default()).await),
        ),
        (
            "peer wait_published",
            done(peer.wait_published(WaitPublishedPeer::default()).await),
        ),
        (
            "peer test_destinations",
            done(
                peer.test_destinations(proto::peer::TestDestinationsPeer::default())
                    .await,
            ),
        ),
        (
            "peer uninstall_router",
            done(
                peer.uninstall_router(proto::peer::UninstallRouterPeer::default())
                    .await,
            ),
        ),
        (
            "peer compare",
            done(peer.compare(ComparePeer::default()).await),
        ),
        (
            "peer fetch_snapshot",
            done(peer.fetch_snapshot(FetchSnapshotRequest::default()).await),
        ),
        (
            "peer keep_authority",
            done(peer.keep_authority(AuthorityKey::default()).await),
        ),
        (
            "peer fetch_authority",
            done(peer.fetch_authority(FetchAuthorityRequest::default()).await),
        ),
        (
            "peer use_vote_folder",
            done(peer.use_vote_folder(UseVoteFolderRequest::default()).await),
        ),
        (
            "peer watch_checks",
            done(peer.watch_checks(WatchChecksRequest::default()).await),
        ),
        (
            "peer share_leases",
            done(peer.share_leases(ShareLeasesRequest::default()).await),
        ),
        (
            "peer relay",
            done(peer.relay(RelayRequest::default()).await),
        ),
        (
            "list_leases",
            done(leases.list_leases(ListLeasesRequest::default()).await),
        ),
        (
            "get_reservation",
            done(
                leases
                    .get_reservation(GetReservationRequest::default())
                    .await,
            ),
        ),
        ("forwarded greet", done(join.greet(GreetRequest {}).await)),
        (
            "forwarded enrol",
            done(join.enrol(EnrolRequest::default()).await),
        ),
        (
            "forwarded renew",
            done(join.renew(join::RenewRequest::default()).await),
        ),
        (
            "forwarded supersede",
            done(join.supersede(join::SupersedeRequest::default()).await),
        ),
    ])
}

fn done<T>(result: Result<Response<T>, Status>) -> Result<(), Status> {
    result.map(drop)
}
