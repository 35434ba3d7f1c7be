//! Failover names and sites, as the command line shows them.

mod commands;
mod database;
mod sites;

use crate::support::Cluster;
use crate::support::failover::table;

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
        (format!("import {file} --exact --yes"), ends),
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
