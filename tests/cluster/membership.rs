//! The leader and the members change under load: no acknowledged write is lost.

use std::thread;
use std::time::{Duration, Instant};

use test_support::size;

use crate::support::installed::{Machine, directory, join};
use crate::support::{Cluster, Writers};

#[test]
fn a_dead_node_a_follower_and_the_leader_are_removed_under_load() {
    let mut cluster = Cluster::of(5);
    let writers = Writers::start(0, cluster.clients(size(8, 64)));
    writers.until_more(16);
    let leader = cluster.leader();
    let followers = cluster.others(&leader);
    let (dead, follower) = (&followers[0], &followers[1]);
    cluster.kill([dead]);
    for gone in [dead, follower, &leader] {
        cluster.remove(gone);
        writers.until_more(16);
    }
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
    cluster.until_healthy();

    // They keep their last files, and never take part again. The dead one learns of its removal from the others.
    for gone in [dead, follower, &leader] {
        let file = cluster.file(gone);
        let ended = cluster.serve(gone);
        assert_eq!(ended.status, 64, "{ended:?}");
        assert!(ended.stderr.contains("was removed"), "{ended:?}");
        let kept = cluster.file(gone);
        if gone == dead {
            // It was killed, and may write the last changes in its log at this start.
            assert!(revision(&kept) >= revision(&file));
            assert!(file.lines().skip(1).all(|line| kept.contains(line)));
        } else {
            assert_eq!(kept, file);
        }
    }
    assert_eq!(cluster.status().nodes.len(), 2);

    // The configuration of the others still names the removed nodes.
    cluster.stop();
    cluster.start();
    let revision = cluster.via_any().add("nas.lan", "192.168.0.7");
    cluster.until_all_at(revision);
}

/// The revision in the first line of a hosts file.
fn revision(file: &str) -> u64 {
    let number = file.strip_prefix("# router-hosts revision ");
    let number = number.and_then(|rest| rest.split(' ').next());
    number.unwrap().parse().unwrap()
}

#[test]
fn leadership_moves_under_load_without_a_failed_write() {
    let cluster = Cluster::of(3);
    let writers = Writers::start(0, cluster.clients(size(3, 64)));
    for name in ["n1", "n2", "n3", "n1"] {
        writers.until_more(8);
        let moved = cluster.via_any().run(&["cluster", "transfer-leader", name]);
        assert_eq!(moved.json()["leader"]["name"], name);
    }
    writers.until_more(8);
    let written = writers.stop();
    let failed = (&written.refused, &written.unknown);
    assert!(failed.0.is_empty() && failed.1.is_empty(), "{failed:?}");
    cluster.assert_true_everywhere(&written);
}

/// openraft gives the successor one election timeout. After that, the old leader or the third node wins an election.
#[cfg(feature = "failpoints")]
#[test]
fn leadership_moves_to_a_node_whose_disk_stalls_once() {
    let cluster = Cluster::of(3);
    let writers = Writers::start(0, cluster.clients(3));
    writers.until_more(8);
    let next = &cluster.others(&cluster.leader())[0];
    cluster.arm(next, "log.vote=1*sleep(1000)");
    let moved = cluster.via_any().run(&["cluster", "transfer-leader", next]);
    assert_eq!(moved.json()["leader"]["name"], **next);
    assert!(cluster.log(next).contains("a failpoint caused a delay"));
    writers.until_more(8);
    let written = writers.stop();
    let failed = (&written.refused, &written.unknown);
    assert!(failed.0.is_empty() && failed.1.is_empty(), "{failed:?}");
    cluster.assert_true_everywhere(&written);
}

#[test]
fn writes_continue_if_the_next_leader_is_killed_during_the_transfer() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let next = &cluster.others(&leader)[0];
    let writers = Writers::start(0, cluster.clients(size(4, 64)));
    writers.until_more(8);
    let client = cluster.via(&leader);
    thread::scope(|scope| {
        // It may succeed before the kill, or fail.
        scope.spawn(move || client.run(&["cluster", "transfer-leader", next]));
        cluster.kill([next]);
    });
    writers.until_more(16);
    cluster.restart([next]);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
}

/// Waits until this node votes, and answers at this address.
#[track_caller]
fn until_votes(cluster: &Cluster, name: &str, address: &str) {
    cluster
        .via_any()
        .until_status(&format!("{name} votes at {address}"), |status| {
            let votes = |role: &str| ["leader", "voter"].contains(&role);
            let mut nodes = status.nodes.iter();
            nodes.any(|node| {
                node.name == name && node.address == address && node.reachable && votes(&node.role)
            })
        });
}

/// Makes each kind of change while all writers work. The longest time without an acknowledged write is compared with
/// that after a leader falls silent.
#[test]
fn no_change_of_the_members_interrupts_writes_for_longer_than_an_election() {
    let writers = size(8, 64);
    let more = 2 * writers;
    let mut cluster = Cluster::of(3);
    let writers = Writers::start(0, cluster.clients(writers));
    writers.until_more(more);
    let mut election = Duration::ZERO;
    for _ in 0..2 {
        let leader = cluster.leader();
        let begun = Instant::now();
        cluster.pause([&leader]);
        writers.until_more(more);
        election = election.max(writers.longest_gap(begun));
        cluster.resume([&leader]);
        cluster.until_healthy();
    }
    let mut gaps = Vec::new();
    let mut note = |change: &'static str, begun| {
        writers.until_more(more);
        gaps.push((writers.longest_gap(begun), change));
    };

    let begun = Instant::now();
    let next = cluster.others(&cluster.leader()).remove(0);
    let transfer = ["cluster", "transfer-leader", &next];
    cluster.via_any().run(&transfer).json();
    note("transfer-leader", begun);

    let home = directory();
    let mut shed = Machine::new(&home, "shed");
    let lost = cluster.others(&cluster.leader()).remove(0);
    let begun = Instant::now();
    cluster.kill([&lost]);
    join(&mut shed, &cluster.via_any(), &["--replaces", &lost], &[]);
    cluster.forget(&lost);
    until_votes(&cluster, "shed", shed.address());
    note("invite --replaces", begun);

    let begun = Instant::now();
    shed.relocate();
    until_votes(&cluster, "shed", shed.address());
    note("another address", begun);

    let begun = Instant::now();
    shed.lose_data();
    shed.start(&["rejoin"]);
    note("rejoin", begun);

    let begun = Instant::now();
    let leader = cluster.leader();
    cluster.remove(&leader);
    note("remove", begun);

    let written = writers.stop();
    for client in [cluster.via_any(), shed.client()] {
        written.assert_true_of(&client.list("linearizable"));
    }
    let count = written.acknowledged.len();
    eprintln!(
        "{count} writes acknowledged, none lost; longest time without one: {election:.2?} after a silent leader, \
         {gaps:.2?}"
    );
    let (longest, change) = gaps.iter().max().unwrap();
    assert!(
        *longest <= election,
        "{change}: no write was acknowledged for {longest:?}"
    );
}
