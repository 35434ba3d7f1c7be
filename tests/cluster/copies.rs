//! A copy of a node, such as a cloned SD card, that runs beside the original. It stops, and no change is lost.
//!
//! `ROUTER_HOSTS_COPIES=N` starts N copies of two nodes under writers, instead of one.

use std::{fs, thread};

use test_support::process::copy;

use crate::support::{Cluster, CommandOutput, Writers, free_ports, replace_in};
use crate::two_boxes::{TwoNodes, add_soon};

/// A copy of the directory of a node, with other ports.
struct NodeCopy {
    name: String,
    address: String,
}

impl NodeCopy {
    /// Copies `node` while it is stopped. If the copy `has_moved`, it tells the others its address.
    #[track_caller]
    fn of(cluster: &Cluster, node: &str, has_moved: bool) -> Self {
        let port = free_ports();
        let (name, address) = (format!("copy-{port}"), format!("127.0.0.1:{port}"));
        cluster.kill([node]);
        copy(&cluster.node_dir(node), &cluster.node_dir(&name));
        // Without this change, one of two nodes could still be taking the third vote when a later status calls it free.
        let other = cluster.via(&cluster.others(node).remove(0));
        add_soon(&other, &format!("{name}.lan"));
        cluster.restart([node]);
        let config = cluster.node_dir(&name).join("config.toml");
        let old = cluster.address(node);
        let key = if has_moved { "" } else { "listen = " };
        replace_in(
            &config,
            &format!("{key}\"{old}\""),
            &format!("{key}\"{address}\""),
        );
        replace_in(
            &config,
            &cluster.health(node),
            &format!("127.0.0.1:{}", port + 1),
        );
        Self { name, address }
    }

    /// Runs the copy, which must stop as one, while writers know only its address. Asserts that none of their
    /// changes is lost.
    #[track_caller]
    fn assert_stops(&self, cluster: &Cluster, series: u16) {
        let client = cluster.via_any().at(vec![self.address.clone()]);
        let writers = Writers::start(series, vec![client; 2]);
        let CommandOutput { status, stderr, .. } = cluster.serve(&self.name);
        let written = writers.stop();
        assert_eq!(status, 64, "{stderr}");
        for words in ["this node runs twice", "router-hosts invite"] {
            assert!(stderr.contains(words), "{stderr}");
        }
        // Until it knows, it may forward a change to the leader.
        written.assert_true_of(&cluster.via_any().list("linearizable"));
    }
}

/// The ids of the processes of all nodes.
fn processes(cluster: &Cluster) -> Vec<rustix::process::Pid> {
    let dirs = cluster
        .names()
        .into_iter()
        .map(|name| cluster.node_dir(&name));
    dirs.filter_map(|dir| crate::support::process_of(&dir))
        .collect()
}

/// Runs a copy under writers, and asserts that the cluster has not changed and has all their hosts.
#[track_caller]
fn assert_harmless(cluster: &Cluster, copy: &NodeCopy, round: u16) {
    let before = processes(cluster);
    let writers = Writers::start(2 * round, cluster.clients(2));
    writers.until_more(5);
    copy.assert_stops(cluster, 2 * round + 1);
    writers.until_more(5);
    cluster.assert_true_everywhere(&writers.stop());
    assert_eq!(processes(cluster), before);
    for name in cluster.names() {
        let log = cluster.log(&name);
        assert!(!log.contains(&copy.address), "{log}");
    }
    cluster.until_healthy();
}

#[test]
fn a_copy_of_one_of_two_nodes_stops_without_the_third_vote() {
    let rounds = test_support::number("ROUTER_HOSTS_COPIES", 1);
    let two = TwoNodes::new(Cluster::of(2));
    let cluster = &two.cluster;
    for round in 0..rounds {
        let node = ["n2", "n1"][usize::from(round % 2)];
        let copy = NodeCopy::of(cluster, node, round % 4 < 2);
        two.until_free();
        // The original is the follower, or the leader.
        if round % 3 == 2 {
            cluster
                .via_any()
                .run(&["cluster", "transfer-leader", node])
                .json();
        }
        let file = two.files();
        assert_harmless(cluster, &copy, round);
        assert_eq!(two.files(), file, "the tiebreaker was taken");
        fs::remove_dir_all(cluster.node_dir(&copy.name)).unwrap();
    }
}

#[test]
fn a_copy_leaves_the_third_vote_to_an_original_that_is_alone() {
    let two = TwoNodes::new(Cluster::of(2));
    let cluster = &two.cluster;
    let copy = NodeCopy::of(cluster, "n2", true);
    two.until_free();
    cluster.kill(["n1"]);
    add_soon(&cluster.via("n2"), "alone.lan");
    let file = two.files();
    copy.assert_stops(cluster, 0);
    assert_eq!(two.files(), file, "the tiebreaker was taken");
    cluster.via("n2").add("still-alone.lan", "10.0.0.8");
}

#[test]
fn a_copy_of_one_of_three_nodes_gets_the_address_only_when_the_original_is_gone() {
    let cluster = Cluster::of(3);
    let follower = cluster.others(&cluster.leader()).remove(0);
    let copy = NodeCopy::of(&cluster, &follower, true);
    cluster.until_healthy();
    assert_harmless(&cluster, &copy, 0);

    // Now it is an older copy that returns alone, at another address.
    cluster.kill([&follower]);
    thread::scope(|scope| {
        let moved = scope.spawn(|| cluster.serve(&copy.name));
        cluster.until_healthy();
        assert_eq!(cluster.status().node(&follower).address, copy.address);
        let late = cluster.serve(&follower);
        assert_eq!(late.status, 64, "{late:?}");
        assert!(late.stderr.contains("this node runs twice"), "{late:?}");
        let remove = ["cluster", "remove", &follower, "--yes"];
        cluster.via_any().run(&remove).json();
        let moved = moved.join().unwrap();
        assert!(moved.stderr.contains("this node was removed"), "{moved:?}");
    });
}
