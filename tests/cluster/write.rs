//! A change through any node reaches the hosts file of every node.

use crate::support::Cluster;

#[test]
fn changes_through_each_node_are_in_every_hosts_file() {
    let cluster = Cluster::of(3);
    cluster.via("n1").add("nas.lan", "10.0.0.1");
    cluster.via("n2").add("printer.lan", "10.0.0.2");
    cluster.via("n3").add("tv.lan", "10.0.0.3");
    let revision = cluster.via("n2").update("nas.lan", "10.0.0.9");
    cluster.until_all_at(revision);
    let file = cluster.assert_same_file_everywhere();
    let lines: Vec<_> = file.lines().skip(1).collect();
    assert_eq!(
        lines,
        [
            "10.0.0.2 printer.lan",
            "10.0.0.3 tv.lan",
            "10.0.0.9 nas.lan"
        ]
    );
}

/// Regression test: earlier versions showed neither versions, nor roles, nor the expiry of certificates.
#[test]
fn regression_177_the_status_of_each_node_is_in_one_table() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.1");
    let status = cluster.until_all_at(revision);
    let one = &status.nodes[0];
    assert!(one.term > 0 && one.last_log_index >= revision, "{one:?}");
    for node in &status.nodes {
        let version = node.version.as_deref();
        assert_eq!(version, Some(env!("CARGO_PKG_VERSION")), "{node:?}");
        assert_eq!((node.term, &node.digest), (one.term, &one.digest));
        assert_eq!((node.revision, node.hosts), (revision, 1), "{node:?}");
        let expires = node.certificate_expires_at.as_deref().unwrap();
        assert!(
            expires.starts_with("20") && expires.ends_with('Z'),
            "{expires}"
        );
    }
    let leaders = status.nodes.iter().filter(|node| node.role == "leader");
    assert_eq!(leaders.count(), 1, "{status:?}");
}

#[test]
fn after_wait_published_every_hosts_file_has_the_host() {
    let cluster = Cluster::of(3);
    for (name, ip) in [
        ("a.lan", "fd00::1"),
        ("b.lan", "10.0.0.2"),
        ("c.lan", "10.0.0.3"),
    ] {
        let added = cluster.via_any().try_add(name, ip, &["--wait=published"]);
        let nodes = added.json()["published"].as_array().unwrap().len();
        assert_eq!(nodes, 3, "{added:?}");
        // The files have the line already when the command ends.
        for node in cluster.names() {
            assert!(
                cluster.file(&node).contains(&format!("{ip} {name}\n")),
                "{node}"
            );
        }
    }
}
