//! The change log and the change stream while nodes are killed and restarted.

use std::fmt::Write as _;
use std::io::{BufRead as _, BufReader};
use std::process::Stdio;
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use serde_json::Value;

use crate::support::{Cluster, binary};

/// Longer than an election and the timeout of a lost connection.
const LIMIT: Duration = Duration::from_secs(60);

#[test]
fn a_watch_continues_after_its_node_is_killed() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let watched = cluster.others(&leader).remove(0);
    let first = cluster.via(&leader).add("nas.lan", "10.0.0.1");
    // The killed node comes first, then the others.
    let nodes = [vec![watched.clone()], cluster.others(&watched)].concat();
    let servers: Vec<String> = nodes.iter().map(|node| cluster.address(node)).collect();
    let mut watch = binary(["--config"])
        .arg(cluster.dir().join("client.toml"))
        .args(["watch", "--from", "0", "--server", &servers.join(",")])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let lines = BufReader::new(watch.stdout.take().unwrap()).lines();
    let (sender, output) = mpsc::channel();
    thread::spawn(move || {
        lines
            .map_while(Result::ok)
            .try_for_each(|line| sender.send(line))
    });
    let next = || -> Value {
        let line = output.recv_timeout(LIMIT).expect("the next change");
        serde_json::from_str(&line).unwrap()
    };
    let mut last = next();
    assert_eq!(last["revision"], first);
    for round in 0..3 {
        for number in 2..12 {
            let name = format!("h{round}-{number}.lan");
            let ip = format!("10.{round}.0.{number}");
            let revision = cluster.via(&leader).add(&name, &ip);
            if number == 6 && round == 1 {
                cluster.kill([&watched]);
            }
            let change = next();
            assert_eq!(change["revision"], revision);
            assert_eq!(change["previous"], last["revision"], "a change is missing");
            assert_eq!(change["differences"][0]["after"]["ip_address"], *ip);
            last = change;
        }
    }
    cluster.restart([&watched]);
    watch.kill().unwrap();
    watch.wait().unwrap();
    cluster.until_healthy();
}

/// A reader may pause for longer than the node waits for an answer to its pings.
#[test]
fn a_slow_reader_of_the_log_continues_on_a_new_connection() {
    let cluster = Cluster::of(1);
    let (client, file) = (cluster.via("n1"), cluster.scratch("many"));
    let mut hosts = String::new();
    for number in 0..2000 {
        let (high, low) = (number / 250, number % 250);
        writeln!(hosts, "10.1.{high}.{low} host-{number}.lan").unwrap();
    }
    fs::write(&file, hosts).unwrap();
    client
        .run(&["host", "import", file.to_str().unwrap()])
        .json();

    let mut log = binary(["--config"])
        .arg(cluster.dir().join("client.toml"))
        .args(["log", "--since", "0", "--follow"])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut output = BufReader::new(log.stdout.take().unwrap());
    // The command has begun to print, and the rest exceeds the pipe's buffer.
    assert!(!output.fill_buf().unwrap().is_empty());
    cluster.kill(["n1"]);
    cluster.restart(["n1"]);
    cluster.until_healthy();
    let mut next = || -> Value {
        let mut line = String::new();
        output.read_line(&mut line).unwrap();
        serde_json::from_str(&line).expect("a change")
    };
    assert_eq!(next()["differences"].as_array().unwrap().len(), 2000);
    let revision = client.add("nas.lan", "10.0.0.7");
    assert_eq!(next()["revision"], revision);
    log.kill().unwrap();
    log.wait().unwrap();
}
