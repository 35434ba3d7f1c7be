//! Verdicts and sticky pools through restarts, removed nodes and undos.

use super::sites::with_sites;
use super::support::{
    PRIMARY, STANDBY, Services, opinions, set, set_list, show, until_answer, verdicts,
};
use crate::support::{CallerIdentity, Cluster, reason, until};
use hosts::failover::Mode;
use hosts::{FormatLevel, Role};
use proto::cluster::RemoveNodeRequest;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::failover::{DeleteFailoverRequest, DrainAddressRequest, ReturnFailoverRequest};
use proto::history::UndoChangeRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::metadata::{revision, warnings};
use proto::v1::DeleteHostRequest;
use std::fs;
use std::os::unix::fs::MetadataExt as _;

const ADMIN: CallerIdentity = CallerIdentity::Client(Role::Admin);

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_have_lost_their_route_still_count_after_a_restart() {
    let (mut cluster, services) = Services::with_nodes(Cluster::planned(3), 3).await;
    set(&cluster, 1, &[PRIMARY, STANDBY]).await;
    let files = [1, 2].map(|id| cluster.data(id).join("REACHED"));
    // A key has 16 bytes.
    until(async || {
        files
            .iter()
            .all(|it| fs::read(it).is_ok_and(|keys| keys.len() == 32))
    })
    .await;
    let written = || {
        fs::metadata(&files[0])
            .map(|it| (it.ino(), it.modified().ok()))
            .unwrap()
    };
    let first = written();
    services.hide(PRIMARY, 1);
    services.hide(PRIMARY, 2);
    until_answer(&cluster, &[1, 2, 3], STANDBY).await;
    for id in [1, 2] {
        cluster.stop(id).await.unwrap();
        if id == 2 {
            // An earlier version has written no file: the history tells.
            fs::remove_file(&files[1]).unwrap();
        }
        services.start_node(&mut cluster, id);
        cluster.until_ready(id).await;
        let expected = "n1: down timeout, n2: down timeout, n3: up";
        until(async || opinions(&cluster, 3, PRIMARY).await == expected).await;
    }
    assert_eq!(written(), first);
    assert_eq!(verdicts(&cluster, 3).await, ["10.0.0.7 down"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_list_loses_its_verdicts_and_its_say_with_the_last_node_of_its_site() {
    let planned = Cluster::planned(3);
    let (mut cluster, services) = with_sites(planned, &["berlin", "berlin", "paris"]).await;
    let paris = ("db.lan", Some("paris"), Mode::Failback);
    for list in [("db.lan", Some("berlin"), Mode::Failback), paris] {
        set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
            .await
            .unwrap();
    }
    services.hide(STANDBY, 3);
    let is_down = async |cluster: &Cluster| {
        cluster
            .status(1)
            .await
            .explanation
            .contains("paris does not reach 10.0.0.8")
    };
    until(async || is_down(&cluster).await).await;
    let mut client = FailoverServiceClient::new(cluster.channel(1, ADMIN));
    let drain = DrainAddressRequest {
        address: PRIMARY.into(),
    };
    let delete = DeleteFailoverRequest {
        name: "db.lan".into(),
        site: "paris".into(),
    };
    let refused = client.drain_address(drain.clone()).await.unwrap_err();
    assert_eq!(reason(&refused), "LAST_ADDRESS");
    let refused = client.delete_failover(delete.clone()).await.unwrap_err();
    assert_eq!(reason(&refused), "OTHER_SITE");
    // Without the standby, only the missing node lets the drain pass.
    set_list(&cluster, 1, ("one.lan", paris.1, paris.2), &[PRIMARY])
        .await
        .unwrap();

    cluster.lead(1).await;
    cluster.lose(3).await;
    let removal = RemoveNodeRequest {
        id: 3,
        without_spare: true,
    };
    cluster.admin(1).remove_node(removal).await.unwrap();
    until(async || verdicts(&cluster, 1).await == ["10.0.0.8 down", "10.0.0.8 up"]).await;
    assert!(!is_down(&cluster).await);
    client.drain_address(drain).await.unwrap();
    let status = cluster.status(1).await.explanation;
    assert!(!status.contains("one.lan"), "{status}");
    client.delete_failover(delete).await.unwrap();
    let lists = show(&cluster, 1).await.names.into_iter();
    let lists: Vec<_> = lists
        .map(|it| format!("{} in {}", it.name, it.site))
        .collect();
    assert_eq!(lists, ["db.lan in berlin", "one.lan in paris"]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_undo_that_brings_back_the_only_failover_name_warns_of_an_unknown_sticky_pool() {
    // A level below `LASTING_STICKY_POOLS` is only in stored data. This node keeps it.
    let mut cluster = Cluster::planned(1);
    let stored = node_config::Environment {
        newest_format: FormatLevel::SITES,
        ..cluster.environment(1)
    };
    cluster.start_on(1, stored);
    cluster.until_ready(1).await;
    set_list(
        &cluster,
        1,
        ("db.lan", None, Mode::STAY),
        &[PRIMARY, STANDBY],
    )
    .await
    .unwrap();
    let delete = DeleteFailoverRequest {
        name: "db.lan".into(),
        site: String::new(),
    };
    let admin = cluster.channel(1, ADMIN);
    let deleted = FailoverServiceClient::new(admin.clone())
        .delete_failover(delete)
        .await;
    let undo = UndoChangeRequest {
        revision: deleted.unwrap().into_inner().revision,
        ..Default::default()
    };
    let undone = HistoryServiceClient::new(admin).undo_change(undo).await;
    let expected = "db.lan has --stay, and the cluster does not know where it stayed last: if 10.0.0.7 is outdated, run \
                    `router-hosts failover drain 10.0.0.7`";
    assert_eq!(warnings(undone.unwrap().metadata()), [expected]);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_deletion_of_the_standby_warns_and_its_undo_finds_the_sticky_pool() {
    let (cluster, services) = Services::with_nodes(Cluster::planned(1), 1).await;
    services.stop(PRIMARY);
    set_list(
        &cluster,
        1,
        ("db.lan", None, Mode::STAY),
        &[PRIMARY, STANDBY],
    )
    .await
    .unwrap();
    until_answer(&cluster, &[1], STANDBY).await;
    let delete = DeleteHostRequest {
        id: show(&cluster, 1).await.names[0].candidates[1]
            .host_id
            .clone(),
        ..Default::default()
    };
    let deleted = cluster.editor(1).delete_host(delete).await.unwrap();
    let expected = "db.lan moves from 10.0.0.8 to 10.0.0.7, although it was set with --stay: if 10.0.0.7 is outdated, undo \
                    this change and check `router-hosts failover show db.lan`";
    assert_eq!(warnings(deleted.metadata()), [expected]);
    let undo = UndoChangeRequest {
        revision: revision(deleted.metadata()).unwrap().get(),
        ..Default::default()
    };
    let mut client = HistoryServiceClient::new(cluster.channel(1, ADMIN));
    let undone = warnings(client.undo_change(undo).await.unwrap().metadata());
    assert!(
        matches!(&undone[..], [only] if only.starts_with("db.lan moves from 10.0.0.7 to 10.0.0.8")),
        "{undone:?}"
    );
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_return_and_the_status_name_the_wait_of_an_address_that_works_again() {
    let (cluster, services) = with_sites(Cluster::planned(3), &[""; 3]).await;
    let list = ("db.lan", None, Mode::STAY);
    set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
        .await
        .unwrap();
    services.stop(PRIMARY);
    until_answer(&cluster, &[1, 2, 3], STANDBY).await;
    let follower = cluster.followers().await[0];
    let refusal = async || {
        let mut client = FailoverServiceClient::new(cluster.channel(follower, ADMIN));
        let name = "db.lan".to_owned();
        let refused = client
            .return_failover(ReturnFailoverRequest { name })
            .await
            .unwrap_err();
        assert_eq!(reason(&refused), "STILL_DOWN");
        refused.message().to_owned()
    };
    assert!(refusal().await.contains("10.0.0.7 is down: start"));
    services.start(PRIMARY);
    let wait = "10.0.0.7 is up again, and can return in ";
    until(async || cluster.status(follower).await.explanation.contains(wait)).await;
    until(async || refusal().await.contains("counts as down for another ")).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_drain_uses_a_standby_that_only_waits() {
    let (cluster, services) = with_sites(Cluster::planned(3), &[""; 3]).await;
    let list = ("db.lan", None, Mode::Failback);
    set_list(&cluster, 1, list, &[PRIMARY, STANDBY])
        .await
        .unwrap();
    let follower = cluster.followers().await[0];
    let says = async |words: &str| cluster.status(follower).await.explanation.contains(words);
    let drain = async || {
        let mut client = FailoverServiceClient::new(cluster.channel(follower, ADMIN));
        let address = PRIMARY.to_owned();
        client.drain_address(DrainAddressRequest { address }).await
    };
    services.stop(STANDBY);
    until(async || says("10.0.0.8 is down").await).await;
    assert_eq!(reason(&drain().await.unwrap_err()), "LAST_ADDRESS");
    services.start(STANDBY);
    until(async || says("10.0.0.8 is up again").await).await;
    drain().await.unwrap();
    until_answer(&cluster, &[1, 2, 3], STANDBY).await;
    cluster.end().await;
}
