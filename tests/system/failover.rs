//! Failover names with real resolvers and servers.

mod options;
mod two_sites;

use serde_json::{Value, json};

use crate::support::failover::{table, text};
use crate::support::{Cluster, Dnsmasq, Service, free_ports, wait_for};
use test_support::needs;

#[test]
fn every_resolver_answers_the_standby_after_the_primary_dies() {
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
fn the_example_ends_with_a_moved_name() {
    needs::python("python3", "http.server");
    let port = free_ports().to_string();
    let output = crate::support::dev::dev(&["--run", "sh", "examples/moving-name.sh", &port]);
    assert_eq!(output.status, 0, "{output:?}");
    let moved = "www.lan resolves to 127.0.0.3 instead of 127.0.0.2";
    assert!(output.stdout.contains(moved), "{output:?}");
}
