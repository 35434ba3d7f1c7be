//! Without a majority no change is accepted, and the last state is still served.

use crate::support::{Cluster, wait_for};

#[test]
fn without_a_majority_writes_are_refused_and_the_last_state_is_still_served() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.7");
    cluster.until_all_at(revision);
    let file = cluster.assert_same_file_everywhere();
    let leader = cluster.leader();
    let followers = cluster.others(&leader);
    let (left, second) = (&followers[0], &followers[1]);
    let missing = [leader.clone(), second.clone()];
    cluster.kill(&missing);

    let what = "the remaining node reports the missing majority";
    let explanation = cluster
        .via(left)
        .until_status(what, |status| status.verdict == "no quorum")
        .explanation;
    let refused = wait_for("a write is refused", || {
        let output = cluster.via(left).try_add("tv.lan", "10.0.0.8", &[]);
        // A follower that has not noticed the loss of its leader may have tried to forward the write.
        match output.status {
            7 => Err(output.stderr),
            _ => Ok(output.refused(5, "NO_QUORUM").message),
        }
    });
    for name in &missing {
        assert!(
            explanation.contains(name),
            "{name} is missing: {explanation}"
        );
        assert!(refused.contains(name), "{name} is missing: {refused}");
    }
    // The outcome of an earlier attempt is not known, so a repeat cannot be refused as "not applied".
    let again = ["--request-id", "again", "--request-since", "1"];
    let again = cluster.via(left).try_add("tv.lan", "10.0.0.8", &again);
    again.refused(7, "OUTCOME_UNKNOWN");
    let again = cluster.via(left).run(&[
        "host",
        "delete",
        "nas.lan",
        "--request-id",
        "gone",
        "--request-since",
        "1",
    ]);
    again.refused(7, "OUTCOME_UNKNOWN");
    let read = cluster.via(left).get("nas.lan");
    read.refused(5, "NO_QUORUM");
    let there = [("nas.lan".to_owned(), "10.0.0.7".to_owned())];
    assert_eq!(cluster.via(left).list("local"), there);
    for name in cluster.names() {
        assert_eq!(cluster.file(&name), file, "{name}");
    }

    cluster.restart(&missing);
    cluster.until_healthy();
    let revision = cluster.via(left).add("tv.lan", "10.0.0.8");
    cluster.until_all_at(revision);
    assert!(cluster.assert_same_file_everywhere().contains("tv.lan"));
}

#[test]
fn the_status_of_a_degraded_cluster_names_the_node_and_the_time() {
    let cluster = Cluster::of(3);
    cluster.until_healthy();
    let down = cluster.others(&cluster.leader()).remove(0);
    cluster.kill([&down]);
    let missed = |explanation: &str| {
        let since = explanation
            .split(&format!("{down} has been unreachable since "))
            .nth(1)?;
        Some(since.split(';').next()?.to_owned())
    };
    let others = cluster.others(&down);
    let first = wait_for("the other nodes report the time", || {
        let status = cluster.via(&others[0]).status()?;
        missed(&status.explanation).ok_or(status.explanation)
    });
    assert!(first.ends_with(" UTC"), "{first}");
    // The time of the first failed poll must stay after further polls.
    let revision = cluster.via(&others[0]).add("nas.lan", "10.0.0.7");
    cluster
        .via(&others[0])
        .until_status("two nodes have published the change", |status| {
            let published = status.nodes.iter().map(|node| node.published());
            published.filter(|at| *at >= Some(revision)).count() == 2
        });
    let status = cluster.via(&others[0]).status().unwrap();
    assert_eq!(missed(&status.explanation), Some(first), "{status:?}");
    cluster.restart([&down]);
    cluster.until_healthy();
}

#[test]
fn a_terminal_shows_how_many_nodes_may_still_fail() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.7");
    cluster.until_all_at(revision);
    let shown = cluster.via_any().on_terminal("status");
    assert_eq!(shown.matches("in sync  current").count(), 3, "{shown}");
    assert!(
        shown.ends_with("\n1 host; 1 node may fail\nlast backup: none\n"),
        "{shown}"
    );
    let wide = cluster.via_any().on_terminal("status --wide");
    assert!(wide.contains("FILE SHA-256"), "{wide}");

    cluster.kill(&cluster.others(&cluster.leader())[..1]);
    let shown = wait_for("a poll finds the node silent", || {
        let shown = cluster.via_any().on_terminal("status");
        match shown.contains("no answer since ") {
            true => Ok(shown),
            false => Err(shown),
        }
    });
    assert!(shown.contains("\n1 host; 0 nodes may fail"), "{shown}");
    assert!(shown.lines().all(|line| line.len() <= 100), "{shown}");
}
