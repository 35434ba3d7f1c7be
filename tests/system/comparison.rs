//! What users see of the comparison: the warnings after changes, `--wait=answering`, `explain` and the status.

use std::fs;

use serde_json::{Value, json};

use crate::support::{Cluster, Dnsmasq, wait_for, wire};
use crate::web::curl::Web;

/// The cause, the names and the nodes of each warning in the report of a change.
fn warnings(report: &Value) -> Value {
    let all = report["resolver_warnings"].as_array().into_iter().flatten();
    all.map(|it| json!([it["cause"], it["names"], it["nodes"]]))
        .collect()
}

#[test]
fn every_change_of_records_warns_of_nodes_without_a_dns_port() {
    let cluster = Cluster::of(2);
    let (cli, web) = (cluster.via("n1"), Web::of(&cluster, "n2"));
    let no_port = |name: &str| json!([["NO_PORT", [name], ["n1", "n2"]]]);
    let added = cli.line("record add *.apps.lan A 10.0.0.9");
    assert_eq!(warnings(&added.json()), no_port("*.apps.lan"));
    let message = added.json()["warnings"][0].as_str().unwrap().to_owned();
    assert!(message.starts_with("*.apps.lan is not served on n1, n2: "));
    assert!(message.contains("dev --dns"), "{message}");
    assert_eq!(added.stderr, format!("warning: {message}\n"));

    let run = |line: &str| cli.line(line).json();
    let snapshot = run("snapshot create")["snapshot_id"].clone();
    let deleted = run("record delete *.apps.lan A");
    assert_eq!(warnings(&deleted), json!([]));
    let undone = run(&format!("undo {}", deleted["revision"]));
    assert_eq!(warnings(&undone), no_port("*.apps.lan"));
    run("record delete *.apps.lan A");
    let rolled_back = run(&format!("snapshot rollback {}", snapshot.as_str().unwrap()));
    assert_eq!(warnings(&rolled_back), no_port("*.apps.lan"));

    let token = run("session start")["edit_token"]
        .as_str()
        .unwrap()
        .to_owned();
    let staged = run(&format!("record add a.lan TXT a --session {token}"));
    assert_eq!(warnings(&staged), json!([]));
    let finished = run(&format!("session finish --session {token}"));
    assert_eq!(warnings(&finished), no_port("a.lan"));

    let file = cluster.scratch("dnsmasq.conf");
    fs::write(&file, "txt-record=b.lan,b\nhost-record=b.lan,10.0.0.2\n").unwrap();
    let import = format!("import {}", file.display());
    assert_eq!(warnings(&run(&format!("{import} --dry-run"))), json!([]));
    assert_eq!(warnings(&run(&import)), no_port("b.lan"));
    assert_eq!(cli.line("host add nas.lan 10.0.0.7").stderr, "");

    let names = cluster.scratch("names.yaml");
    fs::write(&names, "{owner: a, records: {e.lan: {TXT: e}}}").unwrap();
    let planned = run(&format!("apply {} --dry-run", names.display()));
    let applied = run(&format!("apply {}", names.display()));
    assert_eq!(warnings(&applied), no_port("e.lan"));
    assert_eq!(
        planned["warnings"],
        json!([applied["resolver_warnings"][0]["message"]])
    );

    let upload = ["--data-binary", "txt-record=c.lan,c\n"];
    let imported = web.call("POST", "/import?from=dnsmasq", &upload);
    assert_eq!(warnings(&imported.json(200)), no_port("c.lan"));
    let record = json!({ "name": "d.lan", "type": "TXT", "data": "d" });
    let added = web.post("/records", &record).json(201);
    assert_eq!(warnings(&added), no_port("d.lan"));
    let path = format!("/records/{}", added["id"].as_str().unwrap());
    let updated = web.send("PATCH", &path, &json!({ "ttl": 5 })).json(200);
    assert_eq!(warnings(&updated), no_port("d.lan"));
}

/// One node beside a dnsmasq with rebind protection and a name of its own.
fn beside_strict_dnsmasq() -> (Cluster, Dnsmasq) {
    let table = format!(
        "[dns]\nzones = ['lan']\nlisten = ['{}']\nservers_file = 'servers'\n",
        wire::free_port()
    );
    let cluster = Cluster::with(1, &(Dnsmasq::hook() + &table));
    let servers = cluster.node_dir("n1").join("servers");
    let lines = format!(
        "servers-file={}\nstop-dns-rebind\nrebind-domain-ok=/lan/\nhost-record=old.lan,10.0.0.3\n",
        servers.display()
    );
    let dnsmasq = Dnsmasq::start_with(&cluster, "n1", &lines);
    cluster.add_settings("n1", &dnsmasq.table());
    cluster.kill(["n1"]);
    cluster.restart(["n1"]);
    (cluster, dnsmasq)
}

#[test]
fn a_deleted_name_that_the_resolver_still_answers_is_a_warning() {
    let (cluster, _dnsmasq) = beside_strict_dnsmasq();
    let cli = cluster.via("n1");
    cli.line("record add *.apps.lan A 10.0.0.9 --wait=answering")
        .json();
    cli.line("record add old.lan TXT old").json();
    let deleted = cli.line("record delete old.lan TXT");
    assert_eq!(
        warnings(&deleted.json()),
        json!([["OWN_DATA", ["old.lan"], ["n1"]]])
    );
}

#[test]
fn a_wildcard_behind_rebind_protection_fails_only_its_own_wait_and_is_explained() {
    let (cluster, _dnsmasq) = beside_strict_dnsmasq();
    let cli = cluster.via("n1");

    let lost = cli.line("record add *.apps.example.com A 10.0.0.9 --wait=answering -f table");
    assert_eq!(lost.status, 1, "{lost:?}");
    let warning = "warning: *.apps.example.com is not served on n1: ";
    assert!(lost.stderr.contains(warning), "{lost:?}");
    assert!(!lost.stdout.contains("its resolver answers"), "{lost:?}");
    for change in [
        "host add nas.lan 10.0.0.7",
        "record add *.apps.lan A 10.0.0.9",
    ] {
        let later = cli.line(&format!("{change} --wait=answering -f table"));
        assert_eq!((later.status, &*later.stderr), (0, ""));
        assert!(later.stdout.contains("its resolver answers"), "{later:?}");
    }

    let explain = |name: &str| {
        let node = cli.run(&["explain", name]).json()["nodes"][0].clone();
        assert_eq!(node["not_compared"], Value::Null);
        let (cause, a) = (
            &node["comparison"]["cause"],
            &node["comparison"]["answers"][0],
        );
        json!([cause.is_string(), a["type"], a["cluster"], a["resolver"]])
    };
    for name in ["wiki.apps.example.com", "*.apps.example.com"] {
        assert_eq!(explain(name), json!([true, "A", "10.0.0.9", "no data"]));
    }
    assert_eq!(
        explain("wiki.apps.lan"),
        json!([false, "A", "10.0.0.9", "10.0.0.9"])
    );
    assert_eq!(
        explain("nas.lan"),
        json!([false, "A", "10.0.0.7", "10.0.0.7"])
    );

    wait_for("the status has the difference", || {
        let status = cli.run(&["status"]).json();
        let name = &status["nodes"][0]["resolver"]["differences"][0]["name"];
        let has_it = status["verdict"] == "degraded" && name == "*.apps.example.com";
        has_it.then_some(()).ok_or(status.to_string())
    });
}
