//! A node in a memory control group, as on a small router.
//!
//! The tests need root and control groups of version 1.
//! `ROUTER_HOSTS_BINARY` names another program for that node, such as the one for routers.

use std::fmt::Write as _;
use std::fs::{self};
use std::os::unix::process::ExitStatusExt as _;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::thread;
use std::time::Duration;

use test_support::Process;
use test_support::size;

use crate::support::{Cluster, Load, chosen_program, wait_for};
use crate::web::curl::Web;

const MIB: u64 = 1 << 20;
const SMALL: &str = "n3";

#[test]
fn a_node_with_32_mib_and_40_hosts_survives_changes_and_starts() {
    survives_changes_and_starts(32, Some(40));
}

#[test]
fn a_node_with_32_mib_and_4000_hosts_survives_changes_and_starts() {
    survives_changes_and_starts(32, Some(4000));
}

#[test]
fn a_node_with_all_hosts_that_it_accepts_survives_changes_and_starts() {
    for limit_mib in size(vec![32], vec![64, 32]) {
        survives_changes_and_starts(limit_mib, None);
    }
}

/// The node follows, leads, and starts after `kill -9`. At the full size, these are 30,000 changes and 5 starts, and it also
/// receives a snapshot.
fn survives_changes_and_starts(limit_mib: u64, hosts: Option<u64>) {
    const EDITED: u64 = 32;
    let cluster = Cluster::with(3, "\n[raft]\nkeep_log = \"2s\"\n");
    let mut node = SmallNode::new(&cluster, limit_mib * MIB);
    node.start();
    node.until_member();
    let writers = EDITED.to_string();
    let edits = ["--writers", &writers, "--hosts", &writers];
    let load = Load::with(&cluster, &cluster.scratch("acked"), "edited", &edits);
    load.until_more(32);
    let imported = import_up_to(&cluster, hosts.map_or(u64::MAX, |hosts| hosts - EDITED));
    match hosts {
        Some(hosts) => assert_eq!(EDITED + imported, hosts),
        None => {
            assert!(imported > 14_000, "{imported}");
            let explanation = cluster.status().explanation;
            assert!(
                explanation.contains("n3 has no memory for new hosts and records: delete"),
                "{explanation}"
            );
        }
    }

    let (starts, changes) = size((4..=4, 1000), (1..=5, 6000));
    for start in starts {
        node.until_changes(changes);
        if start == 4 {
            node.lead();
            node.until_changes(changes);
        }
        node.kill();
        if start == 5 {
            until_log_is_purged(&cluster);
        }
        node.start();
        node.until_member();
    }
    node.until_changes(1000);
    drop(load);
    cluster.until_settled();
    cluster.assert_same_file_everywhere();

    // The rest is for the kernel, and for the parts of the program file that are in use.
    let peak = node.peak.load(Ordering::Relaxed);
    eprintln!("{} hosts: {} KiB", EDITED + imported, peak >> 10);
    assert!(
        peak < (limit_mib - 4) * MIB,
        "{} KiB of anonymous memory",
        peak >> 10
    );

    // A full node deletes its hosts in parts.
    for left in (0..imported.div_ceil(5900))
        .rev()
        .map(|parts| parts * 5900 + 1)
    {
        let list = host_list(&cluster, 0, left);
        let import = ["host", "import", "--exact", &list];
        cluster.via_any().run(&import).json();
    }
    node.until_member();
    node.kill();
    node.start();
    node.until_member();
}

#[test]
fn a_node_that_the_kernel_ends_at_its_start_is_suspended_until_the_hosts_fit() {
    let cluster = Cluster::of(3);
    let mut node = SmallNode::new(&cluster, 28 * MIB);
    // With this limit, the estimate does not prevent the start.
    cluster.configure(SMALL, "[node]", "[node]\nmax_memory_bytes = 134217728");
    let list = host_list(&cluster, 0, 50_000);
    cluster.via_any().run(&["host", "import", &list]).json();
    node.start();
    let ended = wait_for("the kernel ends the node", || {
        let process = node.process.as_mut().unwrap();
        process.try_wait().unwrap().ok_or("it runs".to_owned())
    });
    assert_eq!(ended.signal(), Some(9));

    node.start();
    wait_for("the node reports why it does not take part", || {
        let explanation = cluster.via(SMALL).status()?.explanation;
        let is_reported = explanation.contains("ended its last start for lack of memory");
        is_reported.then_some(()).ok_or(explanation)
    });
    let few = host_list(&cluster, 0, 40);
    let import = ["host", "import", "--exact", &few];
    cluster.via_any().run(&import).json();
    node.until_member();
    cluster.until_settled();
    cluster.assert_same_file_everywhere();
}

#[test]
fn a_node_with_32_mib_refuses_block_lists() {
    refuses_block_lists(32, 16_000);
}

#[test]
fn a_node_with_64_mib_refuses_block_lists() {
    refuses_block_lists(64, 45_000);
}

/// The node leads. `decided` is about the longest list that it decides, which needs most memory.
fn refuses_block_lists(limit_mib: u64, decided: u64) {
    let cluster = Cluster::of(3);
    let mut node = SmallNode::new(&cluster, limit_mib * MIB);
    node.start();
    node.until_member();
    node.lead();
    let web = Web::of(&cluster, SMALL);
    for names in size(vec![150_000], vec![decided, 150_000, 1_500_000]) {
        let list = host_list(&cluster, 0, names);
        // The command itself refuses more hosts than any import may have.
        let (status, reason) = match names {
            ..=200_000 => (1, "NODE_TOO_SMALL"),
            _ => (2, "INVALID_FILE"),
        };
        for (via, option) in [(SMALL, None), (SMALL, Some("--dry-run")), ("n1", None)] {
            let import: Vec<_> = ["import", &list].into_iter().chain(option).collect();
            cluster.via(via).run(&import).refused(status, reason);
            node.assert_runs();
        }
        for path in ["/import", "/import?dry_run=true", "/import?from=pihole"] {
            let answer = web.call("POST", path, &["--upload-file", &list]);
            node.assert_runs();
            answer.refused(422, "NODE_TOO_SMALL");
        }
    }
    let fits = host_list(&cluster, 0, 2000);
    web.call("POST", "/import", &["--upload-file", &fits])
        .json(200);
    node.until_member();
}

#[test]
fn a_client_does_not_carry_a_request_that_has_ended_two_nodes_to_the_third() {
    let cluster = Cluster::of(3);
    let [mut first, mut second] =
        ["n2", "n3"].map(|name| SmallNode::named(&cluster, name, 28 * MIB));
    for node in [&mut first, &mut second] {
        // With this limit, the node does not refuse the list.
        cluster.configure(node.name, "[node]", "[node]\nmax_memory_bytes = 134217728");
        node.start();
    }
    first.until_member();
    second.until_member();
    let list = host_list(&cluster, 0, 120_000);
    let client = cluster.via_all(&["n2", "n3", "n1"].map(str::to_owned));
    let output = client.run(&["host", "import", "--dry-run", &list]);
    let message = output.refused(5, "UNAVAILABLE").message;
    assert!(
        message.contains("may have ended these two nodes"),
        "{message}"
    );
    assert!(!message.contains(&cluster.address("n1")), "{message}");
}

/// Waits until the leader has purged the entries that it has now. That takes many changes, each thousand with a timeout.
fn until_log_is_purged(cluster: &Cluster) {
    let leader = || {
        let status = cluster.via_any().status()?;
        status.leader().cloned().ok_or(format!("{status:?}"))
    };
    let mut seen = wait_for("a node leads", leader);
    let last = seen.last_log_index;
    while seen.purged_index() <= last {
        let goal = seen.revision + 1000;
        seen = wait_for("changes continue", || {
            let now = leader()?;
            match now.revision >= goal {
                true => Ok(now),
                false => Err(format!("{now:?}")),
            }
        });
    }
}

/// Imports this many hosts, or as many as the cluster accepts, in ever smaller parts. Returns their number.
fn import_up_to(cluster: &Cluster, hosts: u64) -> u64 {
    let mut imported = 0;
    for part in [2000, 100, 10, 1] {
        while imported < hosts {
            let count = part.min(hosts - imported);
            let list = host_list(cluster, imported, count);
            let output = cluster.via_any().run(&["host", "import", &list]);
            if output.status != 0 {
                assert!(output.stderr.contains("NODE_TOO_SMALL"), "{output:?}");
                break;
            }
            imported += count;
        }
    }
    imported
}

/// The path of a hosts file with `count` hosts, numbered from `first`.
fn host_list(cluster: &Cluster, first: u64, count: u64) -> String {
    let mut text = String::new();
    for n in first..first + count {
        let [.., a, b, c] = n.to_be_bytes();
        writeln!(text, "11.{a}.{b}.{c} host-{n}.example.lan").unwrap();
    }
    let path = cluster.scratch("list.hosts");
    fs::write(&path, text).unwrap();
    path.to_str().unwrap().to_owned()
}

/// A node that the test runs in a control group, in place of `dev`.
struct SmallNode<'a> {
    cluster: &'a Cluster,
    name: &'static str,
    group: PathBuf,
    process: Option<Process>,
    /// The most anonymous memory that one of its processes had, in bytes.
    peak: Arc<AtomicU64>,
}

impl<'a> SmallNode<'a> {
    fn new(cluster: &'a Cluster, limit: u64) -> Self {
        Self::named(cluster, SMALL, limit)
    }

    /// Kills the node, and creates a group below that of the test.
    fn named(cluster: &'a Cluster, name: &'static str, limit: u64) -> Self {
        let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
        let own = groups.lines().find_map(|line| line.split_once(":memory:"));
        let group =
            own.map(|(_, own)| format!("/sys/fs/cgroup/memory{own}/{}-{name}", cluster.id()));
        let group = group.filter(|group| fs::create_dir(group).is_ok());
        let group = group.expect("the test needs root and a memory control group of version 1");
        let node = Self {
            cluster,
            name,
            group: group.into(),
            process: None,
            peak: Arc::default(),
        };
        fs::write(node.group.join("memory.limit_in_bytes"), limit.to_string()).unwrap();
        fs::write(node.group.join("memory.swappiness"), "0").unwrap();
        cluster.kill([name]);
        node
    }

    fn start(&mut self) {
        let program = chosen_program();
        let dir = self.cluster.node_dir(self.name);
        let mut command = Command::new("/bin/sh");
        command
            .env_clear()
            .env("ROUTER_HOSTS_NO_LAN_PROBE", "1")
            .args(["-c", r#"echo $$ >"$0" && exec "$@""#])
            .arg(self.group.join("cgroup.procs"))
            .arg(program)
            .args(["serve", "--config"])
            .arg(dir.join("config.toml"));
        let process = Process::logged(&mut command, dir.join("log"));
        let (id, peak) = (process.id(), Arc::downgrade(&self.peak));
        thread::spawn(move || while sample(id, &peak).is_some() {});
        self.process = Some(process);
    }

    #[track_caller]
    fn assert_runs(&mut self) {
        let ended = self.process.as_mut().unwrap().try_wait().unwrap();
        assert_eq!(ended, None, "the small node has ended");
    }

    #[track_caller]
    fn kill(&mut self) {
        self.assert_runs();
        self.process = None;
    }

    fn lead(&self) {
        wait_for("the small node leads", || {
            let admin = self.cluster.via_any();
            let moved = admin.run(&["cluster", "transfer-leader", self.name]);
            (moved.status == 0).then_some(()).ok_or(moved.stderr)
        });
    }

    /// Waits until the node has the changes that the cluster has now.
    #[track_caller]
    fn until_member(&mut self) {
        let nodes = self.cluster.status().nodes;
        let reachable = nodes.iter().filter(|node| node.reachable);
        self.until_revision(reachable.map(|node| node.revision).max().unwrap());
    }

    /// Waits until the node has applied this many more changes.
    #[track_caller]
    fn until_changes(&mut self, changes: u64) {
        let first = self.until_revision(0);
        for step in (1000..=changes).step_by(1000) {
            self.until_revision(first + step);
        }
    }

    /// Waits until the node takes part at this revision or a later one, which is returned.
    #[track_caller]
    fn until_revision(&mut self, revision: u64) -> u64 {
        wait_for(&format!("the small node is at revision {revision}"), || {
            self.assert_runs();
            let status = self.cluster.via(self.name).status()?;
            let node = status.node(self.name);
            match node.published().is_some() && node.revision >= revision {
                true => Ok(node.revision),
                false => Err(format!("{node:?}")),
            }
        })
    }
}

impl Drop for SmallNode<'_> {
    fn drop(&mut self) {
        // A group with a process cannot be removed.
        self.process = None;
        fs::remove_dir(&self.group).unwrap();
    }
}

/// Adds the anonymous memory of a process to `peak`, after a pause. `None` when the process or the test has ended.
fn sample(process: u32, peak: &Weak<AtomicU64>) -> Option<u64> {
    thread::sleep(Duration::from_millis(10));
    let status = fs::read_to_string(format!("/proc/{process}/status")).ok()?;
    let mut lines = status.lines();
    let anonymous = lines.find_map(|line| line.strip_prefix("RssAnon:"))?;
    let kib: u64 = anonymous.trim().strip_suffix(" kB")?.parse().ok()?;
    Some(peak.upgrade()?.fetch_max(kib << 10, Ordering::Relaxed))
}
