//! One faulty node in a working cluster: the status names it, the other nodes work, and it recovers if it can.

use std::fs;

use crate::support::Cluster;

#[test]
fn a_hosts_file_that_cannot_be_written_is_reported_and_written_later() {
    let cluster = Cluster::of(3);
    let revision = cluster.via_any().add("nas.lan", "10.0.0.1");
    cluster.until_all_at(revision);
    cluster.configure("n2", "path = \"hosts\"", "path = \"missing/hosts\"");
    cluster.restart(["n2"]);
    cluster.leader();

    let added = cluster
        .via("n1")
        .try_add("tv.lan", "10.0.0.2", &["--wait=published"]);
    let refusal = added.refused(1, "NOT_PUBLISHED");
    for word in [
        "n2 cannot write its file",
        "n2/missing",
        "create the directory",
    ] {
        assert!(refusal.message.contains(word), "{refusal:?}");
    }
    // The change is committed nevertheless.
    assert!(cluster.file("n1").contains("tv.lan"));
    assert!(cluster.file("n3").contains("tv.lan"));
    assert_eq!(
        cluster.via("n2").get("tv.lan").json()["ip_address"],
        "10.0.0.2"
    );
    let status = cluster.status();
    assert_eq!(status.verdict, "degraded");
    assert!(
        status.explanation.contains("n2 cannot write its file"),
        "{status:?}"
    );
    let published = status.node("n2").published.clone().unwrap();
    assert!(published.error.unwrap().contains("n2/missing"));

    let missing = cluster.node_dir("n2").join("missing");
    fs::create_dir(&missing).unwrap();
    cluster.until_healthy();
    let written = fs::read_to_string(missing.join("hosts")).unwrap();
    assert_eq!(written, cluster.file("n1"));
}

#[cfg(target_os = "linux")] // /dev/full
#[test]
fn a_log_that_cannot_be_written_does_not_end_the_node() {
    let mut cluster = Cluster::of(1);
    cluster.stop();
    let log = cluster.node_dir("n1").join("log");
    fs::remove_file(&log).unwrap();
    // Each write fails, as on a full disk.
    std::os::unix::fs::symlink("/dev/full", &log).unwrap();
    cluster.start();
    let revision = cluster.via_any().add("nas.lan", "10.0.0.7");
    cluster.until_all_at(revision);
    cluster.stop();
}
