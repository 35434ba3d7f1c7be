//! The commands that move names by hand. The names have no check, or one that `dev` does not probe.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;

use serde_json::{Value, json};

use crate::support::failover::{published, table, text};
use crate::support::{Cluster, binary};

#[test]
fn a_name_is_set_drained_resumed_returned_and_deleted() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    let answer = || published(&cluster, "n1", "db.lan");
    assert_eq!(table(&client, "failover show"), "no failover names\n");
    client
        .line("failover show db.lan")
        .refused(4, "NO_FAILOVER");

    let set = "failover set db.lan --to 10.0.0.7 --to 10.0.0.8 --stay --wait";
    let first = client.line(&format!("{set} --request-id first")).json();
    let revision = &first["revision"];
    assert_eq!(answer(), ["10.0.0.7"]);
    let retried = table(&client, &format!("{set} --request-id first"));
    let words = format!("db.lan resolves to 10.0.0.7 (revision {revision}). Standby: 10.0.0.8.");
    assert!(
        retried.starts_with(&format!("{words}\n  n1: published")),
        "{retried}"
    );
    let repeated = client.line(set);
    assert!(
        repeated
            .stderr
            .contains("a site can answer with the former primary"),
        "{repeated:?}"
    );
    assert_eq!(repeated.json()["changed"], false);
    let pool = client.line("failover set www.lan --to 10.0.0.7,10.0.0.9");
    assert!(!pool.stderr.contains("fencing"), "{pool:?}");
    pool.json();
    client.add("other.lan", "10.0.0.20");

    let drained = table(&client, "failover drain 10.0.0.7 --wait");
    let names = "\ndb.lan resolves to 10.0.0.8. Drained: 10.0.0.7.\nwww.lan resolves to 10.0.0.9. Drained: 10.0.0.7.\n";
    assert!(drained.contains(names), "{drained}");
    let last = || client.line("log --limit 1").json()[0].clone();
    assert_eq!(last()["drained"], serde_json::json!(["10.0.0.7"]));
    assert_eq!(answer(), ["10.0.0.8"]);
    let refused = client
        .line("failover drain 10.0.0.8")
        .refused(3, "LAST_ADDRESS");
    assert!(refused.hint.contains("failover show"), "{refused:?}");
    client.line("failover resume 10.0.0.7 --wait").json();
    assert_eq!(last()["resumed"], serde_json::json!(["10.0.0.7"]));
    assert_eq!(last().get("drained"), None);
    assert_eq!(answer(), ["10.0.0.8"]);
    let shown = table(&client, "failover show db.lan");
    assert!(
        shown.contains("stays here") && shown.contains("settings: stay"),
        "{shown}"
    );
    client.line("failover return db.lan --wait").json();
    assert_eq!(answer(), ["10.0.0.7"]);

    let count = |line| client.line(line).json().as_array().unwrap().len();
    assert_eq!(count("log --failover"), count("log") - 1);
    let log = client.line("log --failover db.lan").json();
    let changes = log.as_array().unwrap().iter();
    let answers: Vec<_> = changes.map(|it| &it["moves"][0]["after"][0]).collect();
    assert_eq!(answers, ["10.0.0.7", "10.0.0.8", "10.0.0.7"]);
    assert_eq!(log[0]["changed_from"], "127.0.0.1");
    let mut watch = binary(["watch", "--from", "0", "--failover", "db.lan", "--config"]);
    let watch = watch.arg(cluster.dir().join("client.toml"));
    let mut watch = watch.stdout(Stdio::piped()).spawn().unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines().take(3);
    let lines = lines.map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    assert_eq!(Value::from_iter(lines), log);
    assert!(watch.wait().unwrap().success());

    let deleted = client.line("failover delete db.lan --wait").json();
    assert_eq!(
        (&deleted["deleted"], answer()),
        (&json!(1), vec!["10.0.0.7".to_owned()])
    );
    assert!(!text(&client, "host get db.lan -f csv").contains("policy"));
}

#[test]
fn the_first_change_needs_no_report_of_a_silent_member() {
    let cluster = Cluster::of(3);
    let node = cluster.leader();
    cluster.kill([&node]);
    let others = cluster.via_any();
    cluster.leader();
    for line in [
        "failover set db.lan --to 10.0.0.7",
        "host add nas.lan 10.0.0.8 --site berlin",
    ] {
        others.line(line).json();
    }
}

#[test]
fn lists_have_policies_and_requests_of_earlier_clients_keep_them() {
    let cluster = Cluster::of(1);
    let client = cluster.via_any();
    client.add("tv.lan", "10.0.0.20");
    assert!(!text(&client, "host list -f csv").contains("policy"));
    let check = "--check http:80/up --interval 200ms --elected --call-timeout 1m";
    let set = format!("failover set db.lan --to 192.0.2.7 --to 192.0.2.8 {check}");
    client.line(&set).json();
    let shown = table(&client, "host get db.lan@192.0.2.8");
    assert!(
        shown.ends_with("order 2, http:80/up, every 200ms, elected\n"),
        "{shown}"
    );
    assert!(!text(&client, "host get tv.lan").contains("policy"));
    let policies = || {
        let mut hosts = client.line("host list").json();
        for host in hosts.as_array_mut().unwrap() {
            let fields = host.as_object_mut().unwrap();
            fields.retain(|key, _| key == "ip_address" || key.starts_with("policy_"));
        }
        hosts
    };
    let before = policies();
    assert_eq!(before[2]["policy_check"], "http:80/up", "{before}");

    // An earlier client sends updates without the new fields, and writes files without them.
    client
        .line("host update db.lan@192.0.2.8 --comment standby")
        .json();
    let mut hosts = client.line("host list").json();
    for host in hosts.as_array_mut().unwrap() {
        let fields = host.as_object_mut().unwrap();
        fields.retain(|key, _| !key.starts_with("policy_"));
        fields.insert("tags".to_owned(), json!(["earlier"]));
    }
    let import = |name: &str, content: String| {
        let path = cluster.scratch(name);
        fs::write(&path, content).unwrap();
        let words = ["host", "import", path.to_str().unwrap(), "--exact", "--yes"];
        client.run(&words).json()
    };
    assert_eq!(import("earlier.json", hosts.to_string())["updated"], 3);
    import("earlier.hosts", text(&client, "host export --to hosts"));
    assert_eq!(policies(), before);

    for format in ["json", "csv"] {
        let list = text(&client, &format!("host list -f {format}"));
        client.line("failover delete db.lan").json();
        assert_ne!(policies(), before);
        import(&format!("list.{format}"), list);
        assert_eq!(policies(), before, "{format}");
    }
}

#[test]
fn a_machine_is_drained_by_its_name_or_its_addresses_through_any_node() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let client = cluster.via(if leader == "n1" { "n2" } else { "n1" });
    client.add("web1.lan", "10.0.0.7");
    client.add("web1.lan", "fd00::7");
    client
        .line("failover set www.lan --to 10.0.0.7,fd00::7 --to 10.0.0.8,fd00::8")
        .json();
    let half = client.line("failover drain 10.0.0.7");
    assert!(
        half.stderr
            .contains("fd00::7 is still answered for www.lan"),
        "{half:?}"
    );
    assert!(table(&client, "failover resume web1.lan").starts_with("web1.lan is resumed"));
    let whole = client.line("failover drain 10.0.0.7 fd00::7").json();
    assert_eq!(
        (&whole["updated"], whole.get("warnings")),
        (&json!(2), None)
    );
    assert_eq!(
        whole["names"][0]["addresses"],
        json!(["10.0.0.8", "fd00::8"])
    );
    assert_eq!(whole["names"].as_array().unwrap().len(), 1);
    let unknown = client
        .line("failover drain web9.lan")
        .refused(4, "NO_FAILOVER");
    assert!(
        unknown.message.contains("web9.lan is no host"),
        "{unknown:?}"
    );
}

#[test]
fn a_terminal_asks_before_another_list_is_weakened_and_show_has_the_effective_mode() {
    let cluster = Cluster::started(1, "", &["--sites", "paris"]);
    let client = cluster.via_any();
    let set = |list: &str| format!("failover set app.lan {list} --check tcp:443");
    let (paris, others) = (
        set("--site paris --to 192.0.2.7 --to 192.0.2.8"),
        set("--to 192.0.2.8"),
    );
    let arm = || {
        for line in [&others, &paris] {
            let shown = client.on_terminal(&format!("{line} --autonomous"));
            assert!(!shown.contains("all the same?"), "{shown}");
        }
    };
    let is_armed = || {
        let is_armed = client.line("failover show").json()["names"][1]["autonomous"] == true;
        assert_eq!(
            table(&client, "failover show app.lan").contains("autonomous"),
            is_armed
        );
        is_armed
    };
    let loss = "app.lan in paris loses its autonomy";
    arm();
    for (flag, answer, status) in [("", "n\n", 130), ("", "y\n", 0), (" --yes", "", 0)] {
        let command = client.command(&format!("{others}{flag}"));
        let (shown, ended) = test_support::on_terminal(&command, answer, 0);
        assert!(
            shown.contains(loss) && !shown.contains("app.lan loses"),
            "{shown}"
        );
        assert_eq!((ended, is_armed()), (Some(status), status != 0), "{shown}");
        arm();
    }
    // Paris falls back to this address, and so needs it to be autonomous.
    let other = set("--to 192.0.2.9");
    let refusal = client.line(&other).refused(2, "INVALID_ARGUMENT");
    assert!(refusal.message.contains(loss) && is_armed(), "{refusal:?}");
    client.line(&format!("{other} --yes")).json();
    assert!(!is_armed());
}
