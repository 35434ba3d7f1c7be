//! Failover names and sites, as the command line and a resolver show them.

mod commands;
mod options;
mod sites;
mod two_sites;

use serde_json::{Value, json};

use crate::support::{Cli, Cluster, Dnsmasq, Service, free_ports, wait_for};

#[test]
fn every_resolver_answers_the_standby_after_the_primary_dies() {
    if !Dnsmasq::can_run() {
        return;
    }
    let cluster = Cluster::with(3, &Dnsmasq::hook());
    let names = cluster.names();
    let resolvers = names.iter().map(|node| Dnsmasq::start(&cluster, node));
    let resolvers: Vec<_> = resolvers.collect();
    let port = free_ports();
    let primary = Service::start(([127, 0, 0, 2], port).into());
    let _standby = Service::start(([127, 0, 0, 3], port).into());
    let client = cluster.via_any();
    // With the long timeout, only a closed port counts on a machine under load.
    let check = format!("--check tcp:{port} --interval 200ms --timeout 20s");
    let set = format!("failover set db.lan --to 127.0.0.2 --to 127.0.0.3 {check}");
    let set = client.line(&set).json();
    assert_eq!(set["warnings"], Value::Null);
    for resolver in &resolvers {
        resolver.until_answers("db.lan", &["127.0.0.2"]);
    }
    wait_for("all nodes have seen both addresses up", || {
        let shown = table(&client, "failover show db.lan");
        match shown.matches("n1, n2, n3: up").count() {
            2 => Ok(()),
            _ => Err(shown),
        }
    });

    drop(primary);
    for resolver in &resolvers {
        resolver.until_answers("db.lan", &["127.0.0.3"]);
    }

    let since = format!("log --since {}", set["revision"]);
    let log = client.line(&since).json();
    let [change] = &log.as_array().unwrap()[..] else {
        panic!("the verdict is not one entry: {log}");
    };
    assert_eq!(change["action"], "judge");
    let verdict = &change["verdicts"][0];
    assert_eq!(
        [&verdict["address"], &verdict["verdict"], &verdict["reason"]],
        ["127.0.0.2", "down", "refused"]
    );
    let moved =
        json!({"name": "db.lan", "site": null, "before": ["127.0.0.2"], "after": ["127.0.0.3"]});
    assert_eq!(change["moves"], json!([moved]));
    let line = table(&client, &since);
    for words in [
        &format!("127.0.0.2 tcp:{port} is down (n"),
        "db.lan resolves to 127.0.0.3 instead of 127.0.0.2",
    ] {
        assert!(line.contains(words), "{line}");
    }
    let shown = client.line("failover show db.lan").json();
    let name = &shown["names"][0];
    assert_eq!(name["why"], "failover");
    assert_eq!(name["since_revision"], change["revision"]);
    client
        .line("failover drain 127.0.0.3")
        .refused(3, "LAST_ADDRESS");

    // `dev` probes only loopback, so this address of the documentation is never called.
    let set = "failover set far.lan --to 192.0.2.7 --check tcp:80";
    let warnings = client.line(set).json()["warnings"].to_string();
    assert!(
        warnings.contains("no node may probe 192.0.2.7"),
        "{warnings}"
    );
}

#[test]
fn commands_warn_of_a_check_that_fails_a_drain_that_ends_and_a_name_without_an_address() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    // The port for health checks answers 404 to other paths.
    let port = cluster.health("n1").rsplit(':').next().unwrap().to_owned();
    let set = format!(
        "failover set www.lan --to 127.0.0.1 --to 127.0.0.2 --check http:{port}/helth --timeout 5s --wait"
    );
    let warnings = client.line(&set).json()["warnings"].to_string();
    assert!(
        warnings.contains("127.0.0.1 answers 404 to the check"),
        "{warnings}"
    );
    assert!(warnings.contains("127.0.0.2 fails the check"), "{warnings}");
    assert!(table(&client, "failover show www.lan").contains("n1: never up, status 404"));
    let warnings = client
        .line("failover set sql.lan --to 192.0.2.7 --check tcp:3306")
        .json()["warnings"]
        .to_string();
    assert!(warnings.contains("skip_name_resolve"), "{warnings}");

    client
        .line("failover set db.lan --to 10.0.0.7 --to 10.0.0.8")
        .json();
    let file = cluster.scratch("git.json").display().to_string();
    client.line(&format!("export -o {file}")).json();
    let snapshot = client.line("snapshot create").json()["snapshot_id"].to_string();
    let ends = "warning: the drain of 10.0.0.7 ends for db.lan";
    for (line, words) in [
        (
            format!("import {file} --exact --dry-run"),
            "db.lan  (order 1, drained)\n+ 10.0.0.7",
        ),
        (format!("import {file} --exact --dry-run"), ends),
        (format!("import {file} --exact"), ends),
        (
            format!("snapshot rollback {}", snapshot.trim_matches('"')),
            ends,
        ),
        ("failover resume 10.0.0.7".into(), ""),
        (
            "host delete db.lan@10.0.0.8".into(),
            "warning: db.lan is left without an address",
        ),
    ] {
        client.line("failover drain 10.0.0.7").json();
        let printed = client.line(&format!("{line} -f table")).stderr;
        assert!(
            printed.contains(words) && printed.is_empty() == words.is_empty(),
            "{line}: {printed}"
        );
    }
}

#[test]
fn the_example_ends_with_a_moved_name() {
    if !crate::python::can_run("http.server") {
        return;
    }
    let port = free_ports().to_string();
    let output = crate::dev::dev(&["--run", "sh", "examples/moving-name.sh", &port]);
    assert_eq!(output.status, 0, "{output:?}");
    let moved = "www.lan resolves to 127.0.0.3 instead of 127.0.0.2";
    assert!(output.stdout.contains(moved), "{output:?}");
}

/// The table of a command, which must succeed.
#[track_caller]
fn table(client: &Cli, line: &str) -> String {
    text(client, &format!("{line} -f table"))
}

#[track_caller]
fn text(client: &Cli, line: &str) -> String {
    let output = client.line(line);
    assert_eq!(output.status, 0, "{line}: {output:?}");
    output.stdout
}

/// The addresses of a name in the hosts file of a node.
fn published(cluster: &Cluster, node: &str, name: &str) -> Vec<String> {
    let file = cluster.file(node);
    let lines = file.lines().filter(|line| !line.starts_with('#'));
    let lines = lines.filter_map(|line| line.split_once(' '));
    let own = lines.filter(|(_, names)| names.split(' ').any(|other| other == name));
    own.map(|(address, _)| address.to_owned()).collect()
}
