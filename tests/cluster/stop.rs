//! Clean stops and restarts.

use crate::support::{Cluster, Writers};

#[test]
fn no_write_through_a_follower_fails_when_the_leader_restarts_cleanly() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let others = cluster.others(&leader);
    // Each writer knows one node only, so a retry at another node cannot hide a failure.
    let clients = (0..6).map(|writer| cluster.via(&others[writer % 2]));
    let writers = Writers::start(0, clients.collect());
    writers.until_more(12);
    cluster.restart([&leader]);
    writers.until_more(24);
    let written = writers.stop();
    let failed = (&written.refused, &written.unknown);
    assert!(failed.0.is_empty() && failed.1.is_empty(), "{failed:?}");
    cluster.assert_true_everywhere(&written);
}

#[test]
fn a_second_dev_continues_with_the_data_of_the_first() {
    let mut cluster = Cluster::of(3);
    let first = cluster.via_any().add("nas.lan", "10.0.0.7");
    cluster.until_all_at(first);
    cluster.stop();
    cluster.start();
    let nas = cluster.via_any().get("nas.lan").json();
    assert_eq!(nas["ip_address"], "10.0.0.7");
    let second = cluster.via("n3").add("tv.lan", "10.0.0.8");
    assert!(second > first);

    // The same after `dev` was killed with a node paused: no process may keep the port or the data directory.
    cluster.chaos("pause", &["n2"]).json();
    cluster.kill_dev();
    cluster.start();
    let third = cluster.via("n2").update("tv.lan", "10.0.0.9");
    cluster.until_all_at(third);
    let file = cluster.assert_same_file_everywhere();
    assert!(
        file.ends_with("10.0.0.7 nas.lan\n10.0.0.9 tv.lan\n"),
        "{file}"
    );
}
