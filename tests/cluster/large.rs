//! Large imports and snapshots while a node is killed.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fs, thread};

use test_support::size;

use crate::support::{Cluster, Writers, process_of, wait_for};

#[test]
fn an_import_whose_leader_is_killed_is_complete_or_absent_and_applied_once() {
    let lines = lines();
    let cluster = Cluster::of(3);
    let file = generated(&cluster, lines);
    let first = cluster.via_any().add("first.lan", "192.168.0.1");
    cluster.until_all_at(first);
    let leader = cluster.leader();
    let followers = cluster.others(&leader);
    let import = [
        "host",
        "import",
        &file,
        "--request-id",
        "the-import",
        "--timeout",
        "60s",
    ];

    let over = AtomicBool::new(false);
    let (output, seen) = thread::scope(|scope| {
        let sent = cluster.via_all(&followers);
        let sending = scope.spawn(move || sent.run(&import));
        // Every status must show all hosts of the import or none.
        let observer = scope.spawn(|| {
            let mut seen = BTreeSet::new();
            while !over.load(Ordering::Relaxed) {
                if let Ok(status) = cluster.via_all(&followers).status() {
                    seen.extend(status.nodes.iter().filter(|n| n.reachable).map(|n| n.hosts));
                }
            }
            seen
        });
        // The first part is in the leader's log, and may or may not be replicated.
        wait_for("the import has begun", || {
            match cluster.via(&leader).status() {
                Ok(status) if status.node(&leader).last_log_index > first => Ok(()),
                other => Err(format!("{other:?}")),
            }
        });
        cluster.kill([&leader]);
        let output = sending.join().unwrap();
        over.store(true, Ordering::Relaxed);
        (output, observer.join().unwrap())
    });
    assert!(
        [0, 5, 7].contains(&output.status),
        "complete, absent or unknown: {output:?}"
    );
    let all = u64::from(lines) + 1;
    assert!(seen.is_subset(&BTreeSet::from([1, all])), "{seen:?}");

    let client = cluster.via_all(&followers);
    let again = wait_for("the import succeeds", || {
        let again = client.run(&import);
        match again.status {
            0 => Ok(again),
            5 | 7 => Err(format!("{again:?}")),
            _ => panic!("{again:?}"),
        }
    });
    assert_eq!(again.json()["created"], lines);
    let revision = again.json()["revision"].as_u64().unwrap();
    if output.status == 0 {
        assert_eq!(output.json()["revision"], revision, "applied twice");
    }
    cluster.restart([&leader]);
    let status = cluster.until_all_at(revision);
    for node in &status.nodes {
        assert_eq!(
            (node.revision, node.hosts),
            (revision, all),
            "{}",
            node.name
        );
    }
    let text = cluster.assert_same_file_everywhere();
    assert_eq!(text.lines().count() as u64, all + 1, "and a header");
    assert_bounded_memory(&cluster, lines);
}

#[test]
fn a_node_far_behind_receives_a_large_snapshot_under_load() {
    let lines = lines();
    let mut cluster = Cluster::with(3, "\n[raft]\nsnapshot_after = 100\nkeep_log = \"100ms\"\n");
    let followers = cluster.others(&cluster.leader());
    let behind = cluster.any_of(&followers);
    let present = cluster.others(&behind);
    let last = cluster.status().node(&behind).last_log_index;
    cluster.kill([&behind]);
    let file = generated(&cluster, lines);
    let imported = cluster
        .via_all(&present)
        .run(&["host", "import", &file, "--timeout", "60s"]);
    assert_eq!(imported.json()["created"], lines);
    let writers = Writers::keeping_connections(1, vec![cluster.via_all(&present); 4]);
    writers.until_more(230);
    cluster.until_purged_beyond(last);
    cluster.restart([&behind]);
    writers.until_more(20);
    let written = writers.stop();
    cluster.assert_true_everywhere(&written);
    assert!(cluster.log(&behind).contains("snapshot received"));
    assert_bounded_memory(&cluster, lines);
}

/// Asserts that no node has used more memory than a few copies of all hosts take.
fn assert_bounded_memory(cluster: &Cluster, lines: u32) {
    let bound = u64::from(lines) * 3072;
    for node in cluster.names() {
        let most = cluster
            .memory(&node)
            .saturating_sub(resident_code(cluster, &node));
        eprintln!("{node}: {} MiB at the most", most >> 20);
        assert!(most < bound, "{node}: {} MiB", most >> 20);
    }
}

/// The bytes of the binary in a node's memory. In a debug build, they exceed those of the hosts.
fn resident_code(cluster: &Cluster, node: &str) -> u64 {
    // Only Linux reports them.
    const ESTIMATE: u64 = 64 << 20;
    if !cfg!(target_os = "linux") {
        return ESTIMATE;
    }
    let process = process_of(&cluster.node_dir(node)).unwrap();
    test_support::process::memory(process.as_raw_nonzero(), "RssFile")
}

#[test]
fn an_export_of_the_most_hosts_of_one_import_is_imported_again() {
    const HOSTS_MAX: u32 = 200_000;
    let hosts = size(10_000, HOSTS_MAX);
    let first = Cluster::of(1);
    let import = |cluster: &Cluster, file: &str| {
        let imported = cluster.via_any().run(&["host", "import", file]);
        assert_eq!(imported.json()["created"], hosts);
    };
    import(&first, &generated(&first, hosts));
    let backup = first.scratch("backup.json");
    let backup = backup.to_str().unwrap();
    let export = || first.via_any().run(&["host", "export", "-o", backup]);
    assert_eq!(export().stderr, "");
    let saved = tempfile::Builder::new().suffix(".json").tempfile().unwrap();
    fs::copy(backup, &saved).unwrap();

    first.via_any().add("one-more.lan", "192.168.0.1");
    let exported = export();
    assert_eq!(exported.status, 0);
    let warning = "cannot be imported in one piece: it has more than 200000 hosts";
    assert_eq!(
        exported.stderr.contains(warning),
        hosts == HOSTS_MAX,
        "{exported:?}"
    );
    drop(first);

    import(&Cluster::of(1), saved.path().to_str().unwrap());
}

fn lines() -> u32 {
    size(10_000, 100_000)
}

/// A hosts file with this number of lines, each with its own name.
fn generated(cluster: &Cluster, lines: u32) -> String {
    let mut text = String::new();
    for line in 0..lines {
        let [_, high, middle, low] = line.to_be_bytes();
        writeln!(text, "11.{high}.{middle}.{low} h{line}.example.lan").unwrap();
    }
    let path = cluster.scratch("large.hosts");
    fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}
