//! Both nodes of a pair have accepted changes alone: one saves its own, and `import --base` merges them.

use std::fs;
use std::path::Path;

use serde_json::{Value, json};

use super::{confirm, typed};
use crate::support::installed::{
    Machine, directory, first_node, join, until_in_all_files, until_voters,
};
use crate::support::{Cli, Cluster, ClusterPermit, wait_for};

#[test]
fn the_node_with_more_changes_wins_and_one_command_merges_the_others() {
    let cluster = Cluster::under_chaos(2);
    let [first, second] = ["n1", "n2"].map(|name| cluster.via(name));
    run_all(
        &first,
        &[
            "host add nas.lan 10.0.0.7",
            "host add old.lan 10.0.0.8 --expires 2h",
            "record add nas.lan TXT first",
            "failover set app.lan --to 10.0.0.1 --to 10.0.0.2 --stay",
        ],
    );

    cluster.chaos("partition", &["n1", "--from", "n2"]).json();
    first.continue_alone();
    second.continue_alone();
    run_all(
        &first,
        &[
            "host update nas.lan --ip 10.0.1.7",
            "host delete old.lan",
            "host add tv.lan 10.0.1.9 --alias telly.lan --tag a --comment b --ttl 9 --expires 1h --mac 00:00:5e:00:53:01",
            "record update nas.lan TXT second",
            "failover drain 10.0.0.2",
            "snapshot create --name lost",
        ],
    );
    let saved_rows = rows_beside_nas(&first);
    second.update("nas.lan", "10.0.2.7");
    for number in 1..8 {
        second.add(&format!("more{number}.lan"), "10.0.2.100");
    }
    cluster.chaos("heal", &[]).json();

    let merge = merge_of_saved(&second);
    let planned = second.line(&format!("{merge} --dry-run")).json();
    assert_eq!(counts(&planned), json!([1, 2, 1]), "{planned}");
    assert_eq!(planned["conflicts"][0]["reason"], "ROW_CHANGED");
    let file = merge.split(' ').nth(1).unwrap();
    assert!(Path::new(file).exists());
    let shown = typed(&second, &merge, "", 0);
    eprintln!("{shown}");
    for words in [
        "10.0.0.7 -> 10.0.1.7",
        "drained: false -> true",
        "1 deleted, 1 conflict",
        "repeat it yourself",
        "merged-hosts-",
    ] {
        assert!(shown.contains(words), "{words}: {shown}");
    }
    assert_eq!(rows_beside_nas(&second), saved_rows);
    assert_eq!(second.get("nas.lan").json()["ip_address"], "10.0.2.7");
    cluster.until_healthy();
    let again = second.line(&merge).json();
    assert_eq!(counts(&again), json!([0, 0, 0]));
    assert_eq!(again["conflicts"], planned["conflicts"]);

    // A list of hosts says nothing about records, and must not delete them.
    let partial = cluster.scratch("partial.json");
    fs::write(&partial, "[]").unwrap();
    second
        .line(&merge.replace(file, partial.to_str().unwrap()))
        .refused(2, "INVALID_FILE");

    // Now the nodes run in turns, and the other one wins.
    cluster.kill(["n2"]);
    first.continue_alone();
    run_all(&first, &["host add a.lan 10.0.1.1", "host delete tv.lan"]);
    cluster.kill(["n1"]);
    cluster.restart(["n2"]);
    second.continue_alone();
    second.add("b.lan", "10.0.2.1");
    cluster.restart(["n1"]);
    assert_eq!(
        counts(&first.line(&merge_of_saved(&first)).json()),
        json!([1, 0, 0])
    );
    cluster.until_healthy();
    cluster.until_settled();
    let file = cluster.assert_same_file_everywhere();
    assert!(
        file.contains(" a.lan") && file.contains(" b.lan") && !file.contains("tv.lan"),
        "{file}"
    );
}

#[test]
fn a_replaced_node_stops_and_names_the_file_with_its_own_changes() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let mut attic = first_node(&home);
    let [mut cellar, mut shed] = ["cellar", "shed"].map(|name| Machine::new(&home, name));
    let root = attic.client();
    join(&mut cellar, &root, &[], &[]);
    until_voters(&[&attic, &cellar]);

    attic.kill();
    cellar.client().continue_alone();
    cellar.client().add("own.lan", "10.0.0.8");
    cellar.kill();
    attic.serve();
    root.until_without_quorum();
    let shown = confirm(&root, "invite --replaces cellar");
    let invitation = shown
        .split_whitespace()
        .find(|word| word.starts_with("rh1-"));
    root.add("alone.lan", "10.0.0.9");
    shed.start(&["join", invitation.expect(&shown)]);
    until_voters(&[&attic, &shed]);
    until_in_all_files(&[&shed], "alone.lan");

    let stopped = cellar.serve_until_end();
    assert_eq!(stopped.status, 64, "{stopped:?}");
    let merge = merge_in(stopped.stderr.lines().last().unwrap());
    let status = cellar.client().line("status");
    assert!(status.stderr.contains(merge), "{status:?}");
    cellar.start(&["join", &attic.invitation(&[]), "--yes"]);
    assert_eq!(counts(&root.line(merge).json()), json!([1, 0, 0]));
    until_in_all_files(&[&cellar, &shed], "own.lan");
    until_voters(&[&attic, &cellar, &shed]);
}

#[test]
fn the_status_names_the_lost_move_of_a_name_that_stays() {
    let cluster = Cluster::under_chaos(2);
    let [first, second] = ["n1", "n2"].map(|name| cluster.via(name));
    run_all(
        &first,
        &["failover set app.lan --to 10.0.0.1 --to 10.0.0.2 --stay"],
    );
    cluster.chaos("partition", &["n1", "--from", "n2"]).json();
    first.continue_alone();
    second.continue_alone();
    // Afterwards, no row shows the move.
    run_all(
        &second,
        &["failover drain 10.0.0.1", "failover resume 10.0.0.1"],
    );
    run_all(
        &first,
        &["host add a.lan 10.0.1.1", "host add b.lan 10.0.1.2"],
    );
    cluster.chaos("heal", &[]).json();

    let merge = merge_of_saved(&first);
    wait_for("the status names the move", || {
        let text = first.poll_status()?.explanation;
        let is_named = text.contains("must be repeated: move: app.lan to 10.0.0.2");
        is_named.then_some(()).ok_or(text)
    });
    first.line(&merge).json();
    cluster.until_healthy();
}

#[track_caller]
fn run_all(client: &Cli, lines: &[&str]) {
    for line in lines {
        client.line(line).json();
    }
}

/// Waits until the status names saved hosts, and returns the arguments of their merge.
#[track_caller]
fn merge_of_saved(client: &Cli) -> String {
    let file = wait_for("the status names saved hosts", || {
        let text = client.poll_status()?.explanation;
        let file = text
            .split([' ', ',', ':'])
            .find(|word| word.contains("/saved-hosts-"));
        file.map(str::to_owned).ok_or(text)
    });
    format!(
        "import {file} --base {}",
        file.replace("saved-hosts-", "saved-base-")
    )
}

/// The arguments of the merge that `message` advises.
#[track_caller]
fn merge_in(message: &str) -> &str {
    let mut commands = message
        .split('`')
        .filter_map(|part| part.strip_prefix("router-hosts "));
    commands
        .find(|command| command.contains("--base"))
        .expect(message)
}

fn counts(report: &Value) -> Value {
    json!([report["created"], report["updated"], report["deleted"]])
}

/// The exported rows except nas.lan and the additions of the winner, without the fields that a cluster sets.
fn rows_beside_nas(client: &Cli) -> Vec<Value> {
    let mut rows: Vec<Value> = serde_json::from_value(client.line("export").json()).unwrap();
    rows.retain(|row| row["hostname"] != "nas.lan" && row["ip_address"] != "10.0.2.100");
    for row in &mut rows {
        for key in ["id", "version", "created_at", "updated_at"] {
            row.as_object_mut().unwrap().remove(key);
        }
    }
    rows
}
