//! What released versions have left on disk is opened by this one, and nothing is missing.
//!
//! Each archive here is of one release: `make.sh` has made it, and README.md says what it holds. The tests work on
//! copies, and as users do: with the command line.

#![expect(clippy::unwrap_used, clippy::panic, reason = "tests")]

mod copy;
mod shared;

use std::{
    fs::{self},
    path::Path,
    thread::sleep,
    time::{Duration, Instant},
};

use copy::{Copy, Release, answer_of, copy_all, program, releases_with};
use rustix::process::Signal;
use serde::Deserialize;
use serde_json::{Value, json};
use test_support::{LIMIT, Process, free_ports, wait_for};

#[test]
fn a_dev_directory_of_a_release_continues_with_all_it_had() {
    for release in releases() {
        let copy = Copy::of(&release.join("dev"));
        for port in 50051..=50053 {
            copy.replace(&format!("127.0.0.1:{port}"), &free_address());
        }
        // As after a restart of a router that has it in memory.
        fs::remove_file(copy.path("n2/hosts")).unwrap();
        let mut cluster = Cluster::start(&["dev", "--dir", copy.root()], &copy, "client.toml");
        cluster.answers_as_in(&release.join("dev.jsonl"));
        cluster.add_a_host();
        for node in ["n1", "n2", "n3"] {
            let published = copy.path(&format!("{node}/hosts"));
            has_one_host_more(&published, &release.join("dev/n1/hosts"));
        }
    }
}

#[test]
fn a_node_of_a_release_that_was_killed_continues_with_all_it_had() {
    for release in releases() {
        let copy = Copy::of(&release.join("box"));
        copy.take_as_root();
        let address = free_address();
        copy.replace("192.168.1.11:50051", &address);
        copy.replace("[::]:50051", &address);
        let config = copy.path("etc/router-hosts/node.toml");
        let words = ["serve", "--config", &config];
        let mut cluster = Cluster::start(&words, &copy, "etc/router-hosts/client.toml");
        cluster.answers_as_in(&release.join("box.jsonl"));
        cluster.add_a_host();
        has_one_host_more(&copy.path("etc/hosts"), &release.join("box/etc/hosts"));
    }
}

#[test]
fn nodes_that_have_joined_a_release_continue_with_their_clients() {
    for release in releases_with("joined") {
        let copy = Copy::of(&release.join("joined"));
        let _nodes = continued(&release, "joined", &copy, &["attic", "cellar", "shed"]);
        let list = |client: &str| run(&["host", "list", "--config", &copy.path(client)]);
        list("laptop/client.toml").unwrap();
        let refusal = list("stolen/client.toml").unwrap_err();
        assert!(refusal.contains("revoked"), "{refusal}");
    }
}

#[test]
fn two_nodes_of_a_release_continue_with_the_changes_of_the_holder_of_the_third_vote() {
    for release in releases_with("pair") {
        continued(&release, "pair", &pair_of(&release), &["attic", "cellar"]);
    }
}

#[test]
fn a_node_of_a_release_stays_alone_until_the_other_one_has_its_changes() {
    for release in releases_with("alone") {
        let copy = Copy::of(&release.join("alone"));
        let attic = continued(&release, "alone", &copy, &["attic"]).remove(0);

        let cellar = Cluster::of_node("cellar", &copy);
        wait_for("cellar has the change that attic has made alone", || {
            cellar.ask(&["host", "get", "alone.home.arpa", "--consistency", "local"])
        });
        wait_for("attic is no longer alone", || {
            let status = attic.ask(&["cluster", "status"])?;
            same("", &status, &json!({"verdict": "healthy", "alone": null}))
        });
    }
}

#[test]
fn a_site_of_a_release_keeps_its_own_verdict() {
    for release in releases_with("sites") {
        let copy = Copy::of(&release.join("sites"));
        // Without a probe, only the stored verdicts can select the addresses.
        copy.replace("127.0.39.0/24", "127.0.40.0/24");
        for port in [50051, 50052] {
            copy.replace(&format!("127.0.0.1:{port}"), &free_address());
        }
        // One at a time: a leader would end a verdict that no node of its site confirms.
        for (node, address) in [("attic", "127.0.39.24"), ("cellar", "127.0.39.25")] {
            let hosts = copy.path(&format!("{node}/hosts"));
            fs::remove_file(&hosts).unwrap();
            let _running = Cluster::of_node(node, &copy);
            wait_for(&format!("{node} publishes {address}"), || {
                let text = fs::read_to_string(&hosts).map_err(|error| error.to_string())?;
                if text.contains(&format!("{address} own.home.arpa\n")) {
                    return Ok(());
                }
                Err(text)
            });
        }
    }
}

#[test]
fn a_node_recognises_the_names_that_it_has_followed_with_a_release() {
    for release in releases_with("followed") {
        let copy = Copy::of(&release.join("followed"));
        let config = copy.path("attic/node.toml");
        run(&["config", "check", "--node", &config]).unwrap();

        // The test has no resolver, so the node ends following, and releases the rows that it has owned.
        let mut tables: toml::Table = fs::read_to_string(&config).unwrap().parse().unwrap();
        tables.retain(|name, _| !matches!(name, "resolver" | "follow"));
        fs::write(&config, tables.to_string()).unwrap();

        let attic = started(&release, "followed", &copy, &["attic"]).remove(0);
        wait_for("nas.home.arpa is an ordinary host", || {
            let host = attic.ask(&["host", "get", "nas.home.arpa"])?;
            same(
                "",
                &host,
                &json!({"ip_address": "192.168.7.10", "tags": []}),
            )
        });
    }
}

#[test]
fn the_row_of_a_machine_of_a_release_keeps_its_upstream_servers() {
    for release in releases_with("upstream") {
        let copy = Copy::of(&release.join("upstream"));
        continued(&release, "upstream", &copy, &["attic"]);
    }
}

#[test]
fn the_first_change_after_an_upgrade_can_be_a_new_authority() {
    for release in releases_with("pair") {
        let copy = pair_of(&release);
        let nodes = started(&release, "pair", &copy, &["attic", "cellar"]);
        // `--yes`: DNS keys get new secrets.
        let rotate = ["cluster", "rotate-ca", "--yes"];
        let rotated = nodes.first().unwrap().ask(&rotate).unwrap();
        assert_eq!(rotated.get("pending"), Some(&Value::Array(Vec::new())));
        for node in &nodes {
            node.ask(&["host", "get", "nas.home.arpa"]).unwrap();
        }
    }
}

#[test]
fn the_first_rotation_of_an_old_cluster_warns_about_programs_in_go_and_stops_no_script() {
    let oldest = releases_with("pair").into_iter().next().unwrap();
    let copy = pair_of(&oldest);
    let nodes = started(&oldest, "pair", &copy, &["attic", "cellar"]);
    let attic = nodes.first().unwrap();
    attic
        .ask(&["token", "create", "script", "--role", "viewer"])
        .unwrap();

    for is_first in [true, false] {
        let words = [
            "--config",
            &attic.client,
            "cluster",
            "rotate-ca",
            "-f",
            "json",
        ];
        let mut output = program(&words).output().unwrap();
        if is_first {
            assert_eq!(output.status.code(), Some(2), "{output:?}");
            output = program(&words).arg("--yes").output().unwrap();
        }
        let stderr = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.success(), "{stderr}");
        let warns =
            stderr.starts_with("warning: Programs in Go") && stderr.contains("viewer:script");
        assert_eq!(warns, is_first, "{stderr}");
        let rotated: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(rotated.get("go_needs_new_ca"), Some(&Value::Bool(is_first)));
    }
}

/// A copy of the two nodes of a release, with their vote folder.
fn pair_of(release: &Release) -> Copy {
    let copy = Copy::of(&release.join("pair"));
    for node in ["attic", "cellar"] {
        let file = copy.path(&format!("{node}/data/VOTE_FOLDER"));
        fs::write(file, copy.path("nas\n")).unwrap();
    }
    copy
}

#[test]
fn a_backup_of_a_release_is_verified_and_restored_with_its_key() {
    for release in releases_with("backup") {
        let copy = Copy::of(&release.join("backup"));
        let (file, key) = (copy.path("cluster.backup"), copy.path("key.json"));
        let verified = run(&["backup", "verify", &file, "--recovery-key-file", &key]).unwrap();
        let then = fs::read(copy.path("verified.json")).unwrap();
        same("", &verified, &serde_json::from_slice(&then).unwrap()).unwrap();

        // The address of the old node: at another one, the new node would keep calling it.
        let (dir, address) = (copy.path("new"), "127.0.39.1:19051");
        let restore = [
            "cluster",
            "init",
            "--restore",
            &file,
            "--recovery-key-file",
            &key,
        ];
        let place = [
            "--dir",
            &dir,
            "--name",
            "new",
            "--address",
            address,
            "--no-service",
        ];
        let restored = run(&[&restore[..], &place].concat()).unwrap();
        assert_eq!(restored.get("clients_kept"), Some(&Value::Bool(true)));
        let words = ["serve", "--config", &copy.path("new/node.toml")];
        let mut cluster = Cluster::start(&words, &copy, "new/client.toml");
        cluster.answers_as_in(&release.join("backup/answers.jsonl"));
        cluster.add_a_host();
    }
}

/// Starts these nodes of the copy of the cluster `name` on other ports, and checks their answers.
fn started(release: &Release, name: &str, copy: &Copy, nodes: &[&str]) -> Vec<Cluster> {
    for port in 50051..=50053 {
        copy.replace(&format!("127.0.0.1:{port}"), &free_address());
    }
    let start = |node: &&str| Cluster::of_node(node, copy);
    let mut running: Vec<_> = nodes.iter().map(start).collect();
    // Its client has asked the release: a request id belongs to its caller.
    let first = running.first_mut().unwrap();
    first.answers_as_in(&release.join(format!("{name}.jsonl")));
    running
}

/// As [`started`], and checks that a change reaches their files.
fn continued(release: &Release, name: &str, copy: &Copy, nodes: &[&str]) -> Vec<Cluster> {
    let running = started(release, name, copy, nodes);
    running.first().unwrap().add_a_host();
    for node in nodes {
        let published = copy.path(&format!("{node}/hosts"));
        has_one_host_more(&published, &release.join(name).join("attic/hosts"));
    }
    running
}

#[test]
fn the_configurations_of_a_release_are_taken() {
    for release in releases() {
        // The certificates that the examples name are there.
        let copy = Copy::of(&release.join("box"));
        copy_all(&release.join("deploy"), copy.path("deploy").as_ref());
        copy.replace("~/cluster/alice/cert.pem", "/etc/router-hosts/client.pem");
        copy.replace(
            "~/cluster/alice/key.pem",
            "/etc/router-hosts/client-key.pem",
        );
        copy.replace("~/cluster/", "/etc/router-hosts/");
        copy.take_as_root();
        for file in [
            "etc/router-hosts/node.toml",
            "deploy/node.toml",
            "deploy/dnsmasq/node.toml",
            "deploy/openwrt/node.toml",
        ] {
            run(&["config", "check", "--node", &copy.path(file)]).unwrap();
        }
        for file in ["etc/router-hosts/client.toml", "deploy/client.toml"] {
            run(&["config", "check", "--config", &copy.path(file)]).unwrap();
        }
    }
}

#[test]
fn the_virtual_address_of_a_release_keeps_its_settings() {
    for release in releases_with("vip") {
        let file = release.join("vip/vip.toml");
        let all = vip::read(&file).unwrap();
        let has_key = fs::read_to_string(file).unwrap().contains("no_upstream");
        assert!(all.iter().all(|vip| vip.no_upstream_check == has_key));
        let then = json!([{
            "address": "192.168.7.53", "interface": "lan", "router_id": 7, "prefer": true, "ipv6": "fd42:7a10::53",
        }]);
        same("", &serde_json::to_value(all).unwrap(), &then).unwrap();
    }
}

/// All releases with data directories.
fn releases() -> Vec<Release> {
    releases_with("dev")
}

/// An unused address.
fn free_address() -> String {
    format!("127.0.0.1:{}", free_ports())
}

/// What a command answers, or why it does not.
fn run(words: &[&str]) -> Result<Value, String> {
    answer_of(program(words))
}

/// A running `dev` or `serve`.
struct Cluster {
    process: Process,
    log: String,
    client: String,
}

/// Where the answer of `host get` lists the DHCP servers of a reservation.
const DHCP_SERVERS: &str = "/reservation/servers";

/// A line of what a release was asked.
#[derive(Deserialize)]
struct RecordedCall {
    ask: Vec<String>,
    answer: Value,
}

impl Cluster {
    fn start(words: &[&str], copy: &Copy, client: &str) -> Self {
        let log = copy.path("test.log");

        Self {
            process: Process::logged(&mut program(words), &log),
            log,
            client: copy.path(client),
        }
    }

    /// Starts the node that has its files in this folder of the copy.
    fn of_node(folder: &str, copy: &Copy) -> Self {
        let config = copy.path(&format!("{folder}/node.toml"));
        let client = format!("{folder}/client.toml");
        Self::start(&["serve", "--config", &config], copy, &client)
    }

    fn ask(&self, words: &[&str]) -> Result<Value, String> {
        run(&[&["--config", &self.client], words].concat())
    }

    /// Asks what the release was asked, and compares.
    fn answers_as_in(&mut self, file: &Path) {
        for line in fs::read_to_string(file).unwrap().lines() {
            let RecordedCall { ask, answer } = serde_json::from_str(line).unwrap();
            let words: Vec<_> = ask.iter().map(String::as_str).collect();
            if let Some(servers) = answer.pointer(DHCP_SERVERS) {
                self.until_polled(&words, servers);
            }
            let end = Instant::now() + LIMIT;
            loop {
                let found = self.ask(&words).and_then(|mut now| {
                    if words.starts_with(&["host", "list"]) {
                        remove_new_wildcards(&mut now, &answer);
                    }
                    same("", &now, &answer)
                });
                let Err(why) = found else { break };
                // The first question: until all nodes run, and have what the first one has.
                let waits = words == ["cluster", "status"] && Instant::now() < end;
                if !waits || !self.process.runs() {
                    let log = fs::read_to_string(&self.log).unwrap();
                    panic!("{}: {words:?}: {why}\n{log}", file.display());
                }
                // Each poll starts a process, which takes CPU time from the starting nodes.
                sleep(Duration::from_millis(200));
            }
        }
    }

    /// Waits until a host's DHCP servers are these. The node takes them from its last poll of the others, and its first
    /// poll can come before they listen. `cluster status` does not show that, because it asks them itself.
    fn until_polled(&self, words: &[&str], servers: &Value) {
        wait_for("the node has polled the others", || {
            let now = self.ask(words)?;
            let now = now.pointer(DHCP_SERVERS).unwrap_or(&Value::Null);
            same(DHCP_SERVERS, now, servers)
        });
    }

    fn add_a_host(&self) {
        let line = "host add --ip 192.168.7.99 --hostname new.test --wait=published";
        let words: Vec<_> = line.split(' ').collect();
        self.ask(&words).unwrap();
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if self.process.runs() {
            // `dev` stops its nodes then.
            self.process.signal(Signal::TERM);
            self.process.wait().ok();
        }
    }
}

/// Up to version 0.10.0, a list of hosts had no wildcards. `record list` compares them.
fn remove_new_wildcards(now: &mut Value, then: &Value) {
    let is_wildcard = |row: &Value| row["hostname"].as_str().unwrap().starts_with('*');
    if !then.as_array().unwrap().iter().any(is_wildcard) {
        now.as_array_mut().unwrap().retain(|row| !is_wildcard(row));
    }
}

/// Whether all that was there is there, and the same. There may be more.
fn same(key: &str, now: &Value, then: &Value) -> Result<(), String> {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => then.iter().try_for_each(|(name, then)| {
            let now = now.get(name).unwrap_or(&Value::Null);
            same(&format!("{key}.{name}"), now, then)
        }),
        (Value::Array(now), Value::Array(then)) if now.len() == then.len() => {
            let mut pairs = (0..).zip(now.iter().zip(then));
            pairs.try_for_each(|(place, (now, then)): (u32, _)| {
                same(&format!("{key}[{place}]"), now, then)
            })
        }
        _ if now == then => Ok(()),
        _ => Err(format!("`{key}` is {now}, and was {then}")),
    }
}

/// The lines of a hosts file, those of others too, are as they were; but for the one that was added.
fn has_one_host_more(now: &str, then: &Path) {
    let lines = |path: &Path| -> Vec<String> {
        let text = fs::read_to_string(path).unwrap();
        let lines = text
            .lines()
            .filter(|line| !line.starts_with("# router-hosts revision"))
            .filter(|line| !line.starts_with("# Do not edit this block"));
        lines.map(str::to_owned).collect()
    };
    let mut now = lines(now.as_ref());
    let added = now.iter().position(|line| line == "192.168.7.99 new.test");
    now.remove(added.unwrap());
    let mut then = lines(then);
    // Version 0.2 published no IPv4 address of this name, although the standby had one. The first change corrects that.
    if then
        .iter()
        .filter(|it| it.ends_with(" db.home.arpa"))
        .count()
        == 1
    {
        let next = then.iter().position(|it| it.starts_with("192.168.7.80 "));
        then.insert(next.unwrap(), "192.168.7.72 db.home.arpa".to_owned());
    }
    assert_eq!(now, then);
}
