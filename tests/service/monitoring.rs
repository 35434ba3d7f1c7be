//! Health checks and metrics: what they say while nodes, files and hooks fail.

use crate::leases;
use crate::probes::support::{PRIMARY, set};
use crate::router_check::add_router;
use crate::support::{
    Cluster, EDITOR, add, added, address, health_address, in_time, rename_last_host, text, until,
};
use cluster::network::Network as _;
use hosts::Timestamp;
use proto::cluster::change_setting_request::Change;
use proto::cluster::{ChangeSettingRequest, NewSchedule, ReportBackupRequest};
use proto::failover::MachinesRequest;
use proto::failover::failover_service_client::FailoverServiceClient;
use proto::history::WatchChangesRequest;
use proto::history::history_service_client::HistoryServiceClient;
use proto::v1;
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// Starts `cluster` with ports for health checks.
pub(crate) async fn started(mut cluster: Cluster, nodes: u64) -> Cluster {
    cluster.has_health = true;
    for id in 1..=nodes {
        cluster.start(id);
    }
    for id in 1..=nodes {
        cluster.until_ready(id).await;
        until(async || cluster.network.is_open(&health_address(id))).await;
    }
    cluster
}

/// Sends a request to the port of node `id`, and returns the status and the body of the answer.
async fn request(cluster: &Cluster, id: u64, request: &str) -> (u16, String) {
    let network = cluster.network.connect_node(None);
    let mut stream = network.connect(&health_address(id)).await.unwrap();
    stream.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    in_time(stream.read_to_string(&mut answer)).await.unwrap();
    let (head, body) = answer.split_once("\r\n\r\n").unwrap();
    let status = head.split(' ').nth(1).unwrap().parse().unwrap();
    (status, body.to_owned())
}

pub(crate) async fn get(cluster: &Cluster, id: u64, path: &str) -> (u16, String) {
    let text = format!("GET {path} HTTP/1.1\r\nHost: localhost:8054\r\n\r\n");
    request(cluster, id, &text).await
}

/// The samples of node `id`, by name and labels.
pub(crate) async fn scrape(cluster: &Cluster, id: u64) -> BTreeMap<String, String> {
    let (status, page) = get(cluster, id, "/metrics").await;
    assert_eq!(status, 200, "{page}");
    let samples = page.lines().filter(|line| !line.starts_with('#'));
    let samples = samples.map(|line| {
        let (name, value) = line.rsplit_once(' ').unwrap();
        (name.to_owned(), value.to_owned())
    });
    samples.collect()
}

/// All values of each metric that were seen.
#[derive(Debug, Default)]
struct Seen(BTreeMap<String, BTreeSet<String>>);

impl Seen {
    async fn add(&mut self, cluster: &Cluster, nodes: &[u64]) {
        for id in nodes {
            for (name, value) in scrape(cluster, *id).await {
                let (metric, _) = name.split_once('{').unwrap_or((name.as_str(), ""));
                // These two say everything by their labels.
                let is_set =
                    ["router_hosts_problem", "router_hosts_failover_answer"].contains(&metric);
                let value = if is_set { name.clone() } else { value };
                self.0.entry(metric.to_owned()).or_default().insert(value);
            }
        }
    }

    /// Waits until node `id` has this sample.
    #[expect(
        clippy::print_stderr,
        reason = "a failed test prints what it waited for"
    )]
    async fn until(&mut self, cluster: &Cluster, id: u64, name: &str, is: impl Fn(f64) -> bool) {
        eprintln!("waiting for {name} of n{id}");
        until(async || {
            let samples = scrape(cluster, id).await;
            let value = samples.get(name).map(|value| value.parse::<f64>().unwrap());
            value.is_some_and(&is)
        })
        .await;
        self.add(cluster, &[id]).await;
    }
}

/// The metrics that keep their values here: the version, and the counters of the DNS port. That port needs real sockets, so
/// `dns_port.rs` and `dns_updates.rs` in tests/cluster check its counters. `probes/sites.rs` has a node that decides alone,
/// `blocked_log.rs` in tests/cluster one that drops lines, and `disk.rs` in tests/system one with little free space.
const CONSTANT: [&str; 7] = [
    "router_hosts_build_info",
    "router_hosts_deciding_alone",
    "router_hosts_disk_space_low",
    "router_hosts_dns_queries_total",
    "router_hosts_dns_transfers_total",
    "router_hosts_dns_updates_total",
    "router_hosts_dropped_log_lines_total",
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_metric_changes_with_what_it_measures() {
    let mut cluster = Cluster::planned(3);
    cluster.mode = "block";
    cluster.set_ahead(3, Duration::from_secs(60));
    let created = cluster.created;
    cluster.created = Timestamp::from_millis(created.as_millis() - 10_000);
    cluster.certify(3, &cluster.authority, 3);
    cluster.created = created;
    let broken = cluster.home(1).join("broken");
    cluster.configure(&format!(
        "[resolver]\naddress = \"127.0.0.1:53\"\n\
         [[hooks.on_success]]\nname = \"reload\"\ncommand = \"test ! -e {}\"\n",
        broken.display()
    ));
    cluster.configure(leases::TABLE);
    for id in 1..=3 {
        fs::write(cluster.hosts_file(id), "127.0.0.1 localhost\n").unwrap();
        leases::write(&cluster, id, "");
    }
    let mut cluster = started(cluster, 3).await;
    let leader = cluster.leader().await;
    let followers = cluster.others(leader);
    let mut seen = Seen::default();
    seen.add(&cluster, &[1, 2, 3]).await;

    let devices = leases::line("phone", 101) + &leases::line("wpad", 102);
    leases::write(&cluster, leader, &devices);
    seen.until(&cluster, leader, "router_hosts_leases_skipped", |value| {
        value == 1.0
    })
    .await;

    // A target refuses its probes. The other one is outside of the allowed networks, and counts as up.
    set(&cluster, leader, &[PRIMARY, "192.0.2.1"]).await;
    let target = "router_hosts_target_up{address=\"10.0.0.7\",check=\"tcp:5432\"}";
    let refused = "router_hosts_probes_total{result=\"refused\"}";
    for (sample, expected) in [(target, 0.0), ("router_hosts_verdicts_total", 1.0)] {
        seen.until(&cluster, leader, sample, |value| value == expected)
            .await;
    }
    seen.until(&cluster, leader, refused, |value| value >= 2.0)
        .await;
    let mut failover = FailoverServiceClient::new(cluster.channel(leader, EDITOR));
    let machines = vec![PRIMARY.to_owned()];
    let request = MachinesRequest { machines };
    failover.drain_machines(request.clone()).await.unwrap();
    let drained = target.replace("target_up", "target_drained");
    seen.until(&cluster, leader, &drained, |value| value == 1.0)
        .await;
    failover.resume_machines(request).await.unwrap();
    set(&cluster, leader, &[PRIMARY]).await;
    let down = "router_hosts_names_down";
    seen.until(&cluster, leader, down, |value| value == 1.0)
        .await;
    for sample in [
        r#"router_hosts_problem{code="NAME_DOWN",subject="db.lan",severity="warning",cause=""}"#,
        r#"router_hosts_failover_answer{name="db.lan",address="10.0.0.7"}"#,
    ] {
        seen.until(&cluster, leader, sample, |value| value == 1.0)
            .await;
    }

    // Calls, an edit session and a client that watches.
    for id in 1..=3 {
        let client = &mut cluster.editor(id);
        added(client, &format!("10.0.0.{id}"), &format!("h{id}.lan")).await;
        client
            .add_host(add("10.0.0.1", "h1.lan"))
            .await
            .unwrap_err();
    }
    let client = &mut cluster.editor(leader);
    client.start_edit(v1::StartEditRequest {}).await.unwrap();
    let mut histories = HistoryServiceClient::new(cluster.channel(leader, EDITOR));
    let watch = WatchChangesRequest::default();
    let changes = histories.watch_changes(watch).await.unwrap();
    seen.add(&cluster, &[1, 2, 3]).await;
    drop(changes);

    back_up_and_fail(&cluster, leader, &mut seen).await;

    // No router listens there.
    add_router(&cluster, "hall", "10.0.0.254", "opnsense").await;
    for expected in [0.0, 1.0] {
        let failing = "router_hosts_router_failing{name=\"hall\"}";
        seen.until(&cluster, leader, failing, |value| value == expected)
            .await;
    }

    // Another program changes the node's block, and a hook fails.
    let own = followers[0];
    let file = cluster.hosts_file(own);
    until(async || text(&file).contains("h3.lan")).await;
    fs::write(&file, text(&file).replace("h3.lan", "h4.lan")).unwrap();
    fs::write(&broken, "").unwrap();
    added(&mut cluster.editor(own), "10.0.0.5", "h5.lan").await;
    let repaired = "router_hosts_file_repairs_total";
    seen.until(&cluster, own, repaired, |value| value > 0.0)
        .await;
    let failing = "router_hosts_hook_failing{hook=\"reload\"}";
    seen.until(&cluster, own, failing, |value| value == 1.0)
        .await;

    // The file cannot be written.
    let (directory, away) = (
        cluster.home(own).join("out"),
        cluster.home(own).join("away"),
    );
    fs::rename(&directory, &away).unwrap();
    added(&mut cluster.editor(own), "10.0.0.6", "h6.lan").await;
    let late = "router_hosts_file_late_seconds";
    seen.until(&cluster, own, late, |value| value > 0.0).await;
    let failures = "router_hosts_file_failures_total";
    seen.until(&cluster, own, failures, |value| value > 0.0)
        .await;
    let (status, checks) = get(&cluster, own, "/healthz?verbose&exclude=hooks").await;
    assert_eq!(status, 503, "{checks}");
    assert!(checks.starts_with("file failed: "), "{checks}");
    fs::rename(&away, &directory).unwrap();

    // The network of the test has no resolver.
    let wrong = "router_hosts_resolver_wrong_seconds";
    seen.until(&cluster, own, wrong, |value| value >= 5.0).await;

    // The leader fails.
    cluster.stop(leader).await.unwrap();
    added(&mut cluster.editor(own), "10.0.0.7", "h7.lan").await;
    let lost = format!("{{node=\"n{leader}\"}}");
    let up = format!("router_hosts_node_up{lost}");
    seen.until(&cluster, own, &up, |value| value == 0.0).await;
    let behind = format!("router_hosts_node_behind_changes{lost}");
    seen.until(&cluster, own, &behind, |value| value > 0.0)
        .await;
    let changes = "router_hosts_leader_changes_total";
    seen.until(&cluster, own, changes, |value| value > 0.0)
        .await;

    // It returns with another host name, and fails again, as does another node.
    rename_last_host(&cluster, leader, "other.lan").await;
    // It cannot save its hosts, so it keeps them.
    fs::create_dir(cluster.data(leader).join("saved-hosts.tmp")).unwrap();
    cluster.start(leader);
    cluster.until_ready(leader).await;
    let differ = "router_hosts_states_differ";
    seen.until(&cluster, own, differ, |value| value == 1.0)
        .await;
    // It stops for a moment at each attempt.
    until(async || cluster.status(own).await.explanation.contains("differ at")).await;
    cluster.stop(leader).await.unwrap();
    cluster.stop(followers[1]).await.unwrap();
    let quorum = "router_hosts_has_quorum";
    seen.until(&cluster, own, quorum, |value| value == 0.0)
        .await;

    let constant = seen.0.iter().filter(|(_, values)| values.len() < 2);
    let constant: Vec<_> = constant.map(|(name, _)| name.as_str()).collect();
    assert_eq!(constant, CONSTANT);
    assert_are_described(&seen);
    cluster.end().await;
}

/// Reports a scheduled backup, and then a failed one.
async fn back_up_and_fail(cluster: &Cluster, id: u64, seen: &mut Seen) {
    let directory = "/mnt/backups".to_owned();
    let change = Some(Change::Schedule(NewSchedule {
        directory: directory.clone(),
        ..NewSchedule::default()
    }));
    let mut admin = cluster.admin(id);
    let request = ChangeSettingRequest { change };
    admin.change_setting(request).await.unwrap();
    for (revision, error, metric) in [
        (1, "", "router_hosts_backup_timestamp_seconds"),
        (0, "the disk is full", "router_hosts_backup_missing"),
    ] {
        let report = ReportBackupRequest {
            revision,
            directory: directory.clone(),
            error: error.to_owned(),
        };
        admin.report_backup(report).await.unwrap();
        seen.until(cluster, id, metric, |value| value > 0.0).await;
    }
}

/// Asserts that alert rules and dashboard use only existing metrics, and that the manual describes all of them.
fn assert_are_described(seen: &Seen) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let is_metric = |word: &&str| word.starts_with("router_hosts_") || word.starts_with("process_");
    for file in [
        "deploy/prometheus/alerts.yml",
        "deploy/grafana/router-hosts.json",
    ] {
        let used = text(&root.join(file));
        let words = used.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let used: BTreeSet<_> = words.filter(is_metric).collect();
        assert!(used.contains("router_hosts_problem"), "{file}: {used:?}");
        for metric in used {
            assert!(seen.0.contains_key(metric), "{file}: there is no {metric}");
        }
    }
    let manual = text(&root.join("docs/operate/monitoring.md"));
    for metric in seen.0.keys() {
        let parts = ["_bucket", "_sum", "_count"];
        let base = parts.iter().find_map(|part| metric.strip_suffix(part));
        let name = base.unwrap_or(metric).trim_start_matches("router_hosts_");
        assert!(manual.contains(&format!("`{name}")), "{name}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn without_a_majority_the_names_stay_right_and_the_node_lives_but_is_not_ready() {
    let mut cluster = started(Cluster::planned(3), 3).await;
    added(&mut cluster.editor(1), "10.0.0.1", "nas.lan").await;
    until(async || text(&cluster.hosts_file(1)).contains("nas.lan")).await;
    for path in ["/livez", "/readyz", "/healthz?contact=1s"] {
        until(async || get(&cluster, 1, path).await == (200, "ok\n".to_owned())).await;
    }
    cluster.stop(2).await.unwrap();
    cluster.stop(3).await.unwrap();
    until(async || get(&cluster, 1, "/readyz").await.0 == 503).await;
    for path in ["/livez", "/healthz", "/status", "/version", "/metrics"] {
        let (status, answer) = get(&cluster, 1, path).await;
        assert_eq!(status, 200, "{path}: {answer}");
    }
    // Only who asks for it learns that the leader is lost.
    until(async || {
        let (status, answer) = get(&cluster, 1, "/healthz?contact=1s").await;
        status == 503 && answer.starts_with("contact failed: no leader for ")
    })
    .await;
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_scrape_causes_no_calls_to_other_nodes() {
    let cluster = started(Cluster::planned(3), 3).await;
    let pieces = |id| cluster.network.pieces(&address(id));
    for id in 1..=3 {
        // Heartbeats may fall into a scrape, but not into every one.
        until(async || {
            let before = pieces(id);
            scrape(&cluster, id).await;
            pieces(id) == before
        })
        .await;
    }
    // In contrast, a follower needs the leader for a consistent read.
    let follower = cluster.followers().await[0];
    for _ in 0..5 {
        let before = pieces(follower);
        let (status, _) = get(&cluster, follower, "/readyz").await;
        assert!(status == 503 || pieces(follower) > before);
    }
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_requests_for_this_node_are_answered() {
    let cluster = started(Cluster::planned(1), 1).await;
    for (line, host, expected) in [
        ("GET /livez", "n1.test:8054", 200),
        ("HEAD /livez", "n1", 200),
        ("GET /livez", "evil.example", 421),
        ("GET /metrics", "evil.example:8054", 421),
        ("POST /livez", "localhost", 405),
        ("GET /", "localhost", 404),
        ("GET /healthz?behnd=30s", "localhost", 400),
        ("GET /healthz?exclude=hook", "localhost", 400),
    ] {
        let text = format!("{line} HTTP/1.1\r\nHost: {host}\r\n\r\n");
        let (status, answer) = request(&cluster, 1, &text).await;
        assert_eq!(status, expected, "{line} {host}: {answer}");
    }
    let long = format!("GET /{} HTTP/1.1\r\n\r\n", "a".repeat(16 * 1024));
    let (status, _) = request(&cluster, 1, &long).await;
    assert!([414, 431].contains(&status), "{status}");
    cluster.end().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_port_that_is_taken_is_reported_and_opened_later() {
    let mut cluster = Cluster::planned(1);
    cluster.has_health = true;
    let other = cluster.network.connect_node(None);
    let taken = other.listen(&health_address(1)).await.unwrap();
    cluster.start(1);
    cluster.until_ready(1).await;
    added(&mut cluster.editor(1), "10.0.0.1", "nas.lan").await;
    until(async || {
        let problem = cluster.node(1).await.health_port_problem;
        problem.contains(&health_address(1)) && problem.contains("not open")
    })
    .await;
    drop(taken);
    until(async || cluster.node(1).await.health_port_problem.is_empty()).await;
    assert_eq!(get(&cluster, 1, "/livez").await.0, 200);
    cluster.end().await;
}
