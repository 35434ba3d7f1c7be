//! The members of a cluster change while it runs.

use crate::support::{
    Cluster, added, address, chunks, import, in_time, reason, refused, text, until,
};
use hosts::error_chain::chain;
use membership::members::MembershipError;
use node_config::Environment;
use proto::cluster::{RemoveNodeRequest, Role, Verdict};
use raft_store::disk::Work;
use raft_store::disk::memory::{InjectedError, MemoryDisk, Operation};
use raft_store::log_id::Vote;
use raft_store::raft::Member;
use raft_store::state::MemoryStates;
use raft_store::{Identity, Store, StoreOptions};
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Code, Response, Status};

/// Removes node `id` through node `via`, and returns the number of voters that are left.
async fn remove(cluster: &Cluster, via: u64, id: u64, without_spare: bool) -> Result<u32, Status> {
    let request = RemoveNodeRequest { id, without_spare };
    let answer = cluster.admin(via).remove_node(request).await;
    answer.map(|answer: Response<_>| answer.into_inner().voters)
}

/// Checks that node `id` ends by itself, because it was removed.
async fn assert_ends_as_removed(cluster: &mut Cluster, id: u64) {
    let error = cluster.ended(id).await.unwrap_err();
    let words = chain(&error);
    assert!(error.requires_intervention(), "{words}");
    assert!(words.contains("was removed from the cluster"), "{words}");
    assert!(words.contains("router-hosts join INVITATION"), "{words}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_keeps_its_hosts_file_and_never_takes_part_again() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let [gone, other] = cluster.others(leader)[..] else {
        panic!("two followers");
    };
    added(&mut cluster.editor(leader), "10.0.0.7", "nas.lan").await;
    let file = cluster.hosts_file(gone);
    until(async || fs::read_to_string(&file).is_ok_and(|text| text.contains("nas.lan"))).await;
    let before = text(&file);

    let answer = remove(&cluster, other, gone, false).await;
    let name = format!("without n{gone}");
    let words = [&*name, "both nodes"];
    refused(answer, Code::FailedPrecondition, "NO_SPARE_VOTER", &words);
    assert_eq!(remove(&cluster, other, gone, true).await.unwrap(), 2);
    assert_ends_as_removed(&mut cluster, gone).await;
    added(&mut cluster.editor(other), "10.0.0.8", "printer.lan").await;
    assert_eq!(text(&file), before);
    let again = remove(&cluster, other, gone, true).await;
    assert_eq!(again.unwrap(), 2, "a repetition has no effect");

    // The others tell it again if the marker is missing.
    for marker in [true, false] {
        if !marker {
            fs::remove_file(cluster.data(gone).join("REMOVED")).unwrap();
        }
        cluster.start(gone);
        assert_ends_as_removed(&mut cluster, gone).await;
    }
    assert_eq!(text(&file), before);

    // The configuration still names the removed node.
    for id in [leader, other] {
        cluster.stop(id).await.unwrap();
    }
    for id in [leader, other] {
        cluster.start(id);
    }
    for id in [leader, other] {
        cluster.until_ready(id).await;
        until(async || cluster.status(id).await.verdict() == Verdict::Healthy).await;
        let nodes = cluster.status(id).await.nodes;
        assert!(nodes.iter().all(|node| node.id != gone), "{nodes:?}");
    }
    added(&mut cluster.editor(other), "10.0.0.9", "tv.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_that_is_removed_hands_over_first() {
    let mut cluster = Cluster::of(3).await;
    for (left, address) in [(2, "10.0.0.7"), (1, "10.0.0.8")] {
        let leader = cluster.leader().await;
        let other = cluster.others(leader)[0];
        added(&mut cluster.editor(leader), address, "nas.lan").await;
        assert_eq!(remove(&cluster, other, leader, true).await.unwrap(), left);
        assert_ends_as_removed(&mut cluster, leader).await;
    }
    let last = cluster.leader().await;
    added(&mut cluster.editor(last), "10.0.0.9", "nas.lan").await;
    assert_eq!(cluster.node(last).await.hosts, 3);
    let answer = remove(&cluster, last, last, true).await;
    let words = ["the only voter"];
    refused(answer, Code::FailedPrecondition, "TOO_FEW_VOTERS", &words);
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_does_not_answer_is_removed_and_limits_changes_no_longer() {
    let mut cluster = Cluster::planned(3);
    cluster.limit_memory(3, Some(16 << 20));
    for id in 1..=3 {
        cluster.start(id);
    }
    for id in 1..=3 {
        cluster.until_ready(id).await;
    }
    let many = (0..4000).fold(String::new(), |mut file, n| {
        writeln!(file, "10.0.{}.{} n{n}.lan", n / 256, n % 256).unwrap();
        file
    });
    let many = many.as_bytes();
    let answer = import(&mut cluster.editor(1), chunks(many, "strict")).await;
    refused(answer, Code::ResourceExhausted, "NODE_TOO_SMALL", &["n3"]);
    cluster.stop(3).await.unwrap();

    // Without node 2, no changes would be possible.
    let answer = remove(&cluster, 1, 2, true).await;
    let words = ["n2 cannot be removed now", "n3 does not answer"];
    refused(answer, Code::FailedPrecondition, "TOO_FEW_VOTERS", &words);

    assert_eq!(remove(&cluster, 1, 3, true).await.unwrap(), 2);
    until(async || {
        let answer = import(&mut cluster.editor(1), chunks(many, "skip")).await;
        answer.is_ok()
    })
    .await;
    cluster.start(3);
    assert_ends_as_removed(&mut cluster, 3).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_dead_one_of_two_nodes_cannot_be_removed() {
    let mut cluster = Cluster::of(2).await;
    let leader = cluster.leader().await;
    let other = cluster.others(leader)[0];
    cluster.stop(other).await.unwrap();
    until(async || {
        let status = remove(&cluster, leader, other, true).await.unwrap_err();
        // Until the leader has noticed the loss, it answers itself.
        let reason = reason(&status);
        assert!(
            ["TOO_FEW_VOTERS", "NO_QUORUM"].contains(&&*reason),
            "{status:?}"
        );
        reason == "NO_QUORUM"
    })
    .await;
    cluster.start(other);
    cluster.until_ready(other).await;
    added(&mut cluster.editor(leader), "10.0.0.7", "nas.lan").await;
    cluster.end().await;
}

/// The role of each member, by id, as node `at` sees it.
async fn roles(cluster: &Cluster, at: u64) -> BTreeMap<u64, Role> {
    let nodes = cluster.status(at).await.nodes.into_iter();
    nodes.map(|node| (node.id, node.role())).collect()
}

/// Waits until this many nodes vote.
async fn until_voters(cluster: &Cluster, count: usize) {
    until(async || {
        let roles = roles(cluster, cluster.leader().await).await;
        let votes = |role: &&Role| matches!(role, Role::Leader | Role::Voter);
        roles.values().filter(votes).count() == count
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_node_gets_a_vote_by_itself_and_replaces_a_failed_one() {
    let mut cluster = Cluster::of(3).await;
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    let leader = cluster.leader().await;
    let [failed, other] = cluster.others(leader)[..] else {
        panic!("two followers");
    };
    cluster.stop(failed).await.unwrap();
    // Ids are never used again.
    cluster.add_node(41).await;
    until(async || cluster.node(41).await.hosts == 1).await;
    let status = cluster.status(leader).await;
    assert!(
        !status.explanation.contains("is still joining"),
        "it is in reserve: {status:?}"
    );
    assert_eq!(cluster.node(41).await.role(), Role::Learner);

    assert_eq!(remove(&cluster, 41, failed, true).await.unwrap(), 2);
    until_voters(&cluster, 3).await;
    // It counts for the majority, and stays a member after a restart.
    cluster.stop(other).await.unwrap();
    added(&mut cluster.editor(41), "10.0.0.8", "printer.lan").await;
    cluster.stop(41).await.unwrap();
    cluster.start(41);
    cluster.until_ready(41).await;
    added(&mut cluster.editor(41), "10.0.0.9", "tv.lan").await;

    cluster.start(other);
    cluster.until_ready(other).await;
    assert_eq!(remove(&cluster, leader, 41, true).await.unwrap(), 2);
    assert_ends_as_removed(&mut cluster, 41).await;
    cluster.end().await;
}

/// The log entry that makes two voters needs both. The second one fails before it has stored that entry.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_fails_while_it_gets_its_vote_prevents_changes_until_it_is_back() {
    let mut cluster = Cluster::of(1).await;
    let disk = MemoryDisk::default();
    let environment = |cluster: &Cluster| Environment {
        store: raft_store::Environment {
            disk: Arc::new(disk.clone()),
            states: Arc::new(MemoryStates::new()),
            work: Work::Threads,
        },
        ..cluster.environment(41)
    };
    added(&mut cluster.editor(1), "10.0.0.7", "nas.lan").await;
    cluster.admit(41).await;
    cluster.plan_joined(41);
    cluster.start_on(41, environment(&cluster));
    cluster.until_ready(41).await;
    until(async || cluster.node(41).await.hosts == 1).await;

    disk.slow_down(Duration::from_secs(5));
    until(async || roles(&cluster, 1).await.get(&41) == Some(&Role::Voter)).await;
    disk.fail(Operation::Sync, 0, InjectedError::Io);
    cluster.ended(41).await.unwrap_err();
    disk.crash(1);
    disk.slow_down(Duration::ZERO);
    until(async || {
        let status = cluster.status(1).await;
        let words = "n41 does not answer: hosts cannot be changed";
        status.verdict() == Verdict::NoQuorum && status.explanation.contains(words)
    })
    .await;

    cluster.start_on(41, environment(&cluster));
    cluster.until_ready(41).await;
    until_voters(&cluster, 2).await;
    added(&mut cluster.editor(1), "10.0.0.8", "printer.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_fourth_and_a_fifth_node_get_a_vote_together() {
    let mut cluster = Cluster::of(3).await;
    // They start together: a learner whose vote must wait for the other's has to prove itself again.
    cluster.admit(41).await;
    cluster.admit(42).await;
    for id in [41, 42] {
        cluster.join(id);
    }
    for id in [41, 42] {
        cluster.until_ready(id).await;
    }
    until_voters(&cluster, 5).await;
    // A repetition has no effect.
    cluster.admit(42).await;
    until_voters(&cluster, 5).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_moves_tells_the_others_its_address() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    for (moved, other) in [(followers[0], followers[1]), (leader, followers[0])] {
        // Only the configuration of the node itself has the new address.
        let new = format!("n{moved}.attic:50051");
        cluster.stop(moved).await.unwrap();
        cluster.move_node(moved, &new);
        cluster.start(moved);
        cluster.until_ready(moved).await;
        let logged = |at: u64| cluster.membership(at).member(moved).unwrap().address;
        until(async || logged(other) == new).await;

        // A node that was off learns it from the log.
        cluster.stop(other).await.unwrap();
        cluster.start(other);
        cluster.until_ready(other).await;
        until(async || cluster.status(other).await.verdict() == Verdict::Healthy).await;
    }
    added(&mut cluster.editor(leader), "10.0.0.7", "nas.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_returns_to_its_address_is_found_although_its_log_never_had_the_other_one() {
    let mut cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let moved = cluster.others(leader)[0];
    // The first move takes the node from its address in the configurations, which the others would try anyway.
    let (usual, other) = ("usual.attic:50051", "other.attic:50051");
    cluster.network.hold_calls_to(other);
    for address in [usual, other, usual] {
        cluster.stop(moved).await.unwrap();
        cluster.move_node(moved, address);
        cluster.start(moved);
        until(async || cluster.membership(leader).member(moved).unwrap().address == address).await;
        if address == usual {
            cluster.until_ready(moved).await;
            until(async || cluster.membership(moved).member(moved).unwrap().address == usual).await;
            until(async || cluster.status(leader).await.verdict() == Verdict::Healthy).await;
        }
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_voters_move_one_after_the_other() {
    let mut cluster = Cluster::of(2).await;
    for (moved, other) in [(2, 1), (1, 2)] {
        let new = format!("n{moved}.attic:50051");
        cluster.lead(moved).await;
        cluster.stop(other).await.unwrap();
        cluster.stop(moved).await.unwrap();
        // The node that has moved wins the election, so it has to write its own address.
        cluster.adjust(moved, |_| {});
        cluster.adjust(other, |config| {
            config.raft.election_min = Duration::from_secs(2);
            config.raft.election_max = Duration::from_secs(3);
        });
        cluster.move_node(moved, &new);
        cluster.start(other);
        cluster.start(moved);
        cluster.until_ready(moved).await;
        cluster.until_ready(other).await;
        until(async || cluster.membership(other).member(moved).unwrap().address == new).await;
    }
    added(&mut cluster.editor(2), "10.0.0.7", "nas.lan").await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_removed_before_its_first_start_ends() {
    let mut cluster = Cluster::of(3).await;
    cluster.admit(41).await;
    assert_eq!(remove(&cluster, 1, 41, false).await.unwrap(), 3);
    cluster.join(41);
    assert_ends_as_removed(&mut cluster, 41).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_initial_member_that_was_removed_before_its_first_entry_ends() {
    let mut cluster = Cluster::of(3).await;
    cluster.lose(3).await;
    // It has written its marker, and nothing else.
    fs::remove_dir_all(cluster.data(3).join("raft")).unwrap();
    cluster.remove_states();
    let identity = Identity {
        cluster: cluster.config(3).cluster.as_u128(),
        node: 3,
    };
    let (environment, options) = (cluster.environment(3).store, StoreOptions::default());
    let empty = Store::open(environment, &cluster.data(3), identity, options).unwrap();
    empty.closer.close().unwrap();
    assert_eq!(remove(&cluster, 1, 3, true).await.unwrap(), 2);
    cluster.start(3);
    assert_ends_as_removed(&mut cluster, 3).await;
    cluster.end().await;
}

/// A leader sends its vote before the first entry, which names the members.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_removed_after_its_first_vote_ends() {
    let mut cluster = Cluster::of(3).await;
    cluster.admit(41).await;
    cluster.plan_joined(41);
    let (data, environment) = (cluster.data(41), cluster.environment(41));
    let identity = Identity {
        cluster: cluster.config(41).cluster.as_u128(),
        node: 41,
    };
    let store = Store::open(environment.store, &data, identity, StoreOptions::default()).unwrap();
    let vote = Vote {
        term: 1,
        node: Some(1),
        committed: true,
    };
    store.log.log().save_vote(vote).await.unwrap();
    store.closer.close().unwrap();
    fs::copy(cluster.data(1).join("FORMED"), data.join("FORMED")).unwrap();
    assert_eq!(remove(&cluster, 1, 41, false).await.unwrap(), 3);
    cluster.start(41);
    assert_ends_as_removed(&mut cluster, 41).await;
    cluster.end().await;
}

/// The others elect another leader, which knows whether the change takes effect.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_without_a_majority_does_not_wait_for_one() {
    let cluster = Cluster::of(3).await;
    let leader = cluster.leader().await;
    let isolated = cluster.membership(leader);
    let new = Member {
        name: "n41".into(),
        address: address(41),
    };
    cluster.network.isolate(&address(leader));
    let deadline = Instant::now() + Duration::from_secs(3600);
    let answer = in_time(isolated.admit(41, new, deadline)).await;
    assert!(
        matches!(
            answer,
            Err(MembershipError::LeadershipLost | MembershipError::NotLeader)
        ),
        "{answer:?}"
    );
    cluster.network.reconnect(&address(leader));
    // A repetition finds the change, or makes it.
    cluster.admit(41).await;
    until(async || cluster.status(leader).await.nodes.len() == 4).await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_next_leader_answers_a_removal_if_the_first_one_falls_silent() {
    let cluster = Cluster::of(3).await;
    cluster.admit(41).await;
    let leader = cluster.leader().await;
    let [silent, via] = cluster.others(leader)[..] else {
        panic!("two followers");
    };
    // The leader asks all voters first, and waits a second for this one.
    cluster.network.isolate(&address(silent));
    let membership = cluster.membership(leader);
    let is_over = Cell::new(false);
    let removal = async {
        let left = remove(&cluster, via, 41, false).await;
        is_over.set(true);
        left
    };
    let loss = async {
        until(async || {
            let busy = membership.transfer_leader(Some(leader), Instant::now());
            is_over.get() || busy.await == Err(MembershipError::Busy)
        })
        .await;
        cluster.network.isolate(&address(leader));
        cluster.network.reconnect(&address(silent));
    };
    let (left, ()) = tokio::join!(removal, loss);
    assert_eq!(left.unwrap(), 3);
    cluster.network.reconnect(&address(leader));
    until(async || cluster.status(leader).await.nodes.len() == 3).await;
    cluster.end().await;
}
