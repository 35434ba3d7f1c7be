//! `--add-alias` and its siblings on real nodes: concurrent and repeated commands.

use crate::support::Cluster;
use serde_json::json;
use std::thread;

#[test]
fn concurrent_and_repeated_additions_of_aliases_are_each_applied_once() {
    let cluster = Cluster::of(3);
    let client = cluster.via_any();
    client.add("nas.lan", "10.0.0.7");
    let names: Vec<_> = (0..8).map(|n| format!("a{n}.lan")).collect();
    // Every second command counts as a retry, whose id the cluster withdraws after a conflict.
    let line = |n: usize| {
        let retry = ["", " --request-since 0"][n % 2];
        let name = &names[n];
        format!("host update nas.lan --add-alias {name} --request-id r{n}{retry}")
    };
    let run = |line: &str| client.line(line);
    let answers: Vec<_> = thread::scope(|scope| {
        let start = |n| scope.spawn(move || run(&line(n)).json());
        let started: Vec<_> = (0..names.len()).map(start).collect();
        started.into_iter().map(|it| it.join().unwrap()).collect()
    });
    let aliases = client.get("nas.lan").json()["aliases"].take();
    let mut aliases: Vec<String> = serde_json::from_value(aliases).unwrap();
    aliases.sort();
    assert_eq!(aliases, names);

    run("host update nas.lan --clear-aliases").json();
    for (n, first) in answers.iter().enumerate() {
        assert_eq!(run(&line(n)).json(), *first);
    }
    assert_eq!(client.get("nas.lan").json()["aliases"], json!([]));

    // An id that is certainly withdrawn.
    let add = "host update nas.lan --add-tag x --request-id w --request-since 0";
    run(&format!("{add} --if-version 1")).refused(3, "VERSION_MISMATCH");
    let first = run(add).json();
    assert_eq!(first["tags"], json!(["x"]));
    run("host update nas.lan --remove-tag x").json();
    assert_eq!(run(add).json(), first);
    assert_eq!(client.get("nas.lan").json()["tags"], json!([]));
}
