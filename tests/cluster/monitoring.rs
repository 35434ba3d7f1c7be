//! The command `health`, as containers and service managers use it.

use crate::support::{Cluster, CommandOutput, wait_for};

#[test]
fn the_exit_status_of_health_tells_what_works() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.1");
    cluster.until_all_at(revision);
    let address = cluster.health("n1");
    let health = |check: &str| -> CommandOutput {
        let command = ["health", check, "--address", &address];
        cluster.via("n1").run(&command)
    };
    for check in ["live", "ready", "names"] {
        let answer = health(check).json();
        assert_eq!(answer["healthy"], true, "{answer}");
        assert_eq!(answer["checks"][0]["problem"], serde_json::Value::Null);
    }
    cluster.kill(["n2", "n3"]);
    // Without a majority, nothing can be changed, and this machine still answers with the right names.
    let refusal = wait_for("n1 is not ready", || match health("ready") {
        ready if ready.status == 0 => Err(ready.stdout),
        refused => Ok(refused),
    });
    let refusal = refusal.refused(1, "UNHEALTHY");
    assert!(refusal.message.starts_with("read: "), "{refusal:?}");
    for check in ["live", "names"] {
        health(check).json();
    }
    cluster.kill(["n1"]);
    health("live").refused(5, "UNAVAILABLE");
}

#[test]
fn health_tells_of_a_failing_hook_a_full_disk_and_a_killed_node() {
    let cluster = Cluster::under_chaos(3);
    let leader = cluster.leader();
    let others = cluster.others(&leader);
    let [full, killed] = others.as_slice() else {
        panic!("there are three nodes")
    };
    let until = |node: &str, status: i32, words: &str| {
        let address = cluster.health(node);
        wait_for(&format!("{node} reports {words:?}"), || {
            let command = ["health", "names", "--address", &address];
            let answer = cluster.via(&leader).run(&command);
            match answer.status == status && answer.stderr.contains(words) {
                true => Ok(()),
                false => Err(format!("{answer:?}")),
            }
        });
    };
    cluster.chaos("hook-fail", &[&leader]).json();
    cluster.chaos("disk-full", &[full]).json();
    cluster.via(&leader).add("nas.lan", "10.0.0.1");
    until(&leader, 1, "hooks: chaos: ");
    // A node that cannot write its log ends.
    until(full, 5, "UNAVAILABLE");
    cluster.kill([killed]);
    until(killed, 5, "UNAVAILABLE");
}

#[test]
fn every_node_of_dev_has_a_port_of_its_own() {
    let cluster = Cluster::of(3);
    cluster.until_healthy();
    let mut ports: Vec<_> = cluster
        .names()
        .iter()
        .map(|name| cluster.health(name))
        .collect();
    ports.sort();
    ports.dedup();
    assert_eq!(ports.len(), 3);
    for address in ports {
        let live = ["health", "live", "--address", &address];
        cluster.via_any().run(&live).json();
    }
}
