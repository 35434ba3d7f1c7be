//! Two nodes without a third vote: one continues alone after a confirmation.

use crate::support::{
    Cluster, add, added, address, chunks, import, listed, name, refused, text, until,
};
use hosts::error_chain::chain;
use proto::cluster::change_third_vote_request::Action;
use proto::cluster::{
    ChangeThirdVoteRequest, ContinueAloneRequest, ContinueAloneResponse, RemoveNodeRequest, Role,
    RotateAuthorityRequest, SavedChanges,
};
use proto::metadata::ABSENT_NODE;
use proto::v1;
use raft_store::MarkFiles;
use std::fs;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};
use tonic::{Code, Request, Response, Status};
use tonic_types::StatusExt as _;

#[tokio::test(start_paused = true)]
async fn a_confirmation_outlasts_a_restart_and_ends_when_the_other_node_has_caught_up() {
    let mut cluster = Cluster::of(2).await;
    for (survivor, absent, name) in [(1, 2, "one.lan"), (2, 1, "two.lan")] {
        cluster.lose(absent).await;
        assert_no_change(&cluster, survivor).await;
        confirm(&cluster, survivor).await;
        cluster.stop(survivor).await.unwrap();
        cluster.start(survivor);
        cluster.until_ready(survivor).await;
        added(&mut cluster.editor(survivor), "10.0.0.7", name).await;
        let alone = cluster.node(survivor).await.continues_alone.unwrap();
        assert_eq!(alone.absent, absent);

        cluster.start(absent);
        until_level(&cluster).await;
        assert!(names(&cluster, absent).await.contains(&name.to_owned()));
        assert_eq!(cluster.node(absent).await.saved_hosts, [""; 0]);
    }
    cluster.lose(1).await;
    assert_no_change(&cluster, 2).await;
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn changes_continue_if_the_other_node_stalls_or_fails_while_it_catches_up() {
    let mut cluster = Cluster::of(2).await;
    cluster.lose(2).await;
    confirm(&cluster, 1).await;
    let lines = (0..250).map(|n| format!("10.0.1.{n} a-host-with-a-long-name-{n}.lan\n"));
    let file = chunks(String::from_iter(lines).as_bytes(), "skip");
    import(&mut cluster.editor(1), file).await.unwrap();

    // It votes, but never gets the import.
    cluster.network.hold_large_pieces(&address(2));
    cluster.start(2);
    for (fails, name) in [(false, "after-a-stall.lan"), (true, "after-a-failure.lan")] {
        let served = cluster.node(1).await;
        until(async || cluster.node(1).await.last_log_index > served.last_log_index).await;
        let waiting = cluster.node(1).await;
        assert!(waiting.term > served.term && waiting.applied < waiting.last_log_index);
        if fails {
            cluster.lose(2).await;
        }
        until(async || cluster.node(1).await.applied >= waiting.last_log_index).await;
        added(&mut cluster.editor(1), "10.0.0.7", name).await;
        assert!(is_marked(&cluster, 1));
    }

    cluster.start(2);
    until_level(&cluster).await;
    assert_eq!(names(&cluster, 2).await.len(), 252);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_confirmation_needs_a_pair_whose_other_node_is_absent() {
    let mut cluster = Cluster::of(2).await;
    let both_run = ask(&cluster, 1, "", false).await;
    refused(
        both_run,
        Code::FailedPrecondition,
        "NOT_ABSENT",
        &["n1 reaches"],
    );

    cluster.lose(2).await;
    let wrong_side = ask(&cluster, 1, "n1", false).await;
    refused(
        wrong_side,
        Code::FailedPrecondition,
        "NOT_ABSENT",
        &["not without n1"],
    );
    assert_eq!(ask(&cluster, 1, "n2", true).await.unwrap().absent, "n2");
    assert!(!is_marked(&cluster, 1));
    cluster.end().await;

    for cluster in [Cluster::of(3).await, Cluster::with_third_vote().await] {
        let no_pair = ask(&cluster, 1, "", false).await;
        refused(no_pair, Code::FailedPrecondition, "NOT_TWO_NODES", &[]);
        cluster.end().await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_node_with_fewer_changes_saves_them_with_a_base_also_beyond_its_history() {
    let mut cluster = Cluster::planned(2);
    cluster.configure("[history]\nmax_changes = 1\n");
    let cluster = cluster.started().await;
    added(&mut cluster.editor(1), "10.0.0.1", "both.lan").await;
    separate(
        &cluster,
        [&["a.lan", "b.lan"], &["c.lan", "d.lan", "e.lan"]],
    )
    .await;
    let snapshot = v1::CreateSnapshotRequest {
        name: "before-move".to_owned(),
        ..Default::default()
    };
    cluster.editor(1).create_snapshot(snapshot).await.unwrap();

    cluster.reject(1, &[2], false);
    until_level(&cluster).await;
    assert_eq!(
        names(&cluster, 1).await,
        ["both.lan", "c.lan", "d.lan", "e.lan"]
    );
    let saved = saved_changes(&cluster, 1).await;
    assert_eq!(saved.changes, 2);
    assert_eq!(saved.unsaved, ["create snapshot: snapshot before-move"]);
    let base = text(saved.base.as_ref());
    assert!(
        base.contains("both.lan") && !base.contains("a.lan"),
        "{base}"
    );
    assert!(text(saved.file.as_ref()).contains("b.lan"));
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn each_host_of_an_import_counts_and_no_change_that_both_nodes_have() {
    let mut cluster = Cluster::of(2).await;
    let leader = cluster.leader().await;
    let follower = 3 - leader;
    added(&mut cluster.editor(leader), "10.0.0.1", "both.lan").await;
    // The follower has the entry, and may not know of its commit.
    cluster.reject(leader, &[follower], true);
    cluster.lose(leader).await;
    confirm(&cluster, follower).await;
    let file = chunks(b"10.0.0.2 a.lan\n10.0.0.3 b.lan\n10.0.0.4 c.lan\n", "skip");
    import(&mut cluster.editor(follower), file).await.unwrap();

    let alone = cluster.node(follower).await.continues_alone.unwrap();
    assert_eq!(alone.changes, 3);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_has_changed_nothing_alone_saves_nothing() {
    let cluster = Cluster::of(2).await;
    added(&mut cluster.editor(1), "10.0.0.1", "both.lan").await;
    separate(&cluster, [&[], &["c.lan"]]).await;

    cluster.reject(1, &[2], false);
    until_level(&cluster).await;
    assert_eq!(names(&cluster, 1).await, ["both.lan", "c.lan"]);
    assert_eq!(cluster.node(1).await.saved_hosts, [""; 0]);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn new_voters_wait_for_the_removal_of_the_absent_node_which_then_saves_its_changes() {
    let mut cluster = Cluster::of(2).await;
    separate(&cluster, [&["a.lan"], &["c.lan"]]).await;
    cluster.lose(2).await;
    let mut admin = cluster.admin(1);
    let add_vote = ChangeThirdVoteRequest {
        action: Action::Add.into(),
        folders: Vec::new(),
    };
    let vote = admin.change_third_vote(add_vote).await;
    refused(
        vote,
        Code::FailedPrecondition,
        "CONTINUES_ALONE",
        &["without n2"],
    );
    let rotation = admin
        .rotate_authority(RotateAuthorityRequest::default())
        .await;
    refused(rotation, Code::FailedPrecondition, "CONTINUES_ALONE", &[]);

    cluster.add_node(41).await;
    let promoted = || until(async || cluster.node(41).await.role() != Role::Learner);
    // A learner gets its vote after 10 s.
    assert!(timeout(Duration::from_secs(15), promoted()).await.is_err());
    let removal = RemoveNodeRequest {
        id: 2,
        without_spare: true,
    };
    admin.remove_node(removal).await.unwrap();
    promoted().await;
    assert!(!is_marked(&cluster, 1));

    cluster.reject(1, &[2], false);
    cluster.start(2);
    let message = chain(&cluster.ended(2).await.unwrap_err());
    let mut words = message.split(' ').skip_while(|word| *word != "import");
    let file = words.nth(1).unwrap_or_else(|| panic!("{message}"));
    assert!(text(file.as_ref()).contains("c.lan"));
    assert_eq!(words.next(), Some("--base"));
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn an_older_copy_with_a_mark_takes_back_no_later_change() {
    let mut cluster = Cluster::of(2).await;
    cluster.lose(2).await;
    confirm(&cluster, 1).await;
    added(&mut cluster.editor(1), "10.0.0.1", "alone.lan").await;
    cluster.stop(1).await.unwrap();
    let backup = cluster.home(1).join("backup");
    copy(&cluster.data(1), &backup);

    cluster.start(1);
    cluster.start(2);
    until_level(&cluster).await;
    added(&mut cluster.editor(1), "10.0.0.2", "later.lan").await;
    for id in [1, 2] {
        cluster.stop(id).await.unwrap();
    }
    fs::remove_dir_all(cluster.data(1)).unwrap();
    fs::rename(backup, cluster.data(1)).unwrap();
    cluster.remove_states();

    cluster.start(2);
    assert_no_change(&cluster, 2).await;
    cluster.start(1);
    until_level(&cluster).await;
    assert_eq!(names(&cluster, 1).await, ["alone.lan", "later.lan"]);
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn the_mark_of_a_tiebreaker_ends_also_while_its_folder_is_gone() {
    let mut cluster = Cluster::with_third_vote().await;
    cluster.lose(2).await;
    until(async || is_marked(&cluster, 1)).await;
    cluster.stop(1).await.unwrap();

    cluster.folder_of(1).disconnect(true);
    cluster.start(1);
    assert_no_change(&cluster, 1).await;
    assert!(is_marked(&cluster, 1));
    cluster.start(2);
    until_level(&cluster).await;
    cluster.end().await;
}

#[tokio::test(start_paused = true)]
async fn a_short_read_names_the_other_node_directly_after_a_cut() {
    for (left, absent) in [(1, 2), (2, 1)] {
        let cluster = Cluster::of(2).await;
        cluster.lead(1).await;
        until_level(&cluster).await;
        cluster.network.isolate(&address(absent));
        assert_eq!(absent_after_short_read(&cluster, left).await, name(absent));
        cluster.network.reconnect(&address(absent));
        cluster.end().await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_short_read_does_not_wait_for_a_node_that_has_been_dead_for_seconds() {
    let mut cluster = Cluster::of(2).await;
    cluster.lose(2).await;
    sleep(Duration::from_secs(4)).await;
    let began = Instant::now();
    assert_eq!(absent_after_short_read(&cluster, 1).await, name(2));
    assert!(began.elapsed() < Duration::from_millis(100));
    cluster.end().await;
}

/// Checks the quorum as a client on a terminal does.
async fn absent_after_short_read(cluster: &Cluster, id: u64) -> String {
    let mut request = Request::new(v1::ListHostsRequest::default());
    request.set_timeout(Duration::from_millis(900));
    let status = cluster.editor(id).list_hosts(request).await.unwrap_err();
    let mut known = status.get_details_error_info().unwrap().metadata;
    known.remove(ABSENT_NODE).unwrap_or_default()
}

async fn ask(
    cluster: &Cluster,
    id: u64,
    absent: &str,
    check_only: bool,
) -> Result<ContinueAloneResponse, Status> {
    let absent = absent.to_owned();
    let request = ContinueAloneRequest { absent, check_only };
    let answer = cluster.admin(id).continue_alone(request).await;
    answer.map(Response::into_inner)
}

async fn confirm(cluster: &Cluster, id: u64) {
    ask(cluster, id, "", false).await.unwrap();
}

/// Cuts the link, lets both nodes continue, and adds these hosts on each.
async fn separate(cluster: &Cluster, hosts: [&[&str]; 2]) {
    // A read waits until the node has applied all changes.
    assert_eq!(names(cluster, 1).await, names(cluster, 2).await);
    cluster.reject(1, &[2], true);
    for (id, hosts) in (1..).zip(hosts) {
        confirm(cluster, id).await;
        for name in hosts {
            added(&mut cluster.editor(id), "10.0.0.7", name).await;
        }
    }
}

async fn assert_no_change(cluster: &Cluster, id: u64) {
    let mut client = cluster.editor(id);
    until(async || {
        let answer = client.readiness(v1::ReadinessRequest {}).await;
        answer.is_ok_and(|answer| !answer.into_inner().ready)
    })
    .await;
    let answer = client.add_host(add("10.0.0.9", "refused.lan")).await;
    refused(answer, Code::Unavailable, "NO_QUORUM", &[]);
}

fn is_marked(cluster: &Cluster, id: u64) -> bool {
    MarkFiles::of(&cluster.data(id)).mark.exists()
}

async fn until_level(cluster: &Cluster) {
    until(async || !is_marked(cluster, 1) && !is_marked(cluster, 2)).await;
    for id in [1, 2] {
        let request = v1::ListHostsRequest::default;
        until(async || cluster.editor(id).list_hosts(request()).await.is_ok()).await;
    }
}

async fn names(cluster: &Cluster, id: u64) -> Vec<String> {
    let hosts = listed(&mut cluster.editor(id)).await;
    hosts.into_iter().map(|host| host.hostname).collect()
}

async fn saved_changes(cluster: &Cluster, id: u64) -> SavedChanges {
    let [saved] = cluster.node(id).await.saved_changes.try_into().unwrap();
    saved
}

fn copy(from: &Path, to: &Path) {
    let copied = Command::new("cp").arg("-Rp").args([from, to]).status();
    assert!(copied.unwrap().success());
}
