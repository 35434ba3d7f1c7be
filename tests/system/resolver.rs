//! A resolver beside each node, which a hook reloads after each change, and the check of its answers.

use std::fs;
use std::io::{self, Write as _};
use std::net::TcpStream;

use crate::support::{Cluster, Dnsmasq, wait_for};

#[test]
fn the_resolver_of_every_node_answers_with_committed_hosts() {
    let cluster = Cluster::with(3, &Dnsmasq::hook());
    let names = cluster.names();
    let resolvers = names.iter().map(|node| Dnsmasq::start(&cluster, node));
    let resolvers: Vec<_> = resolvers.collect();

    cluster.via("n1").add("nas.lan", "10.0.0.7");
    cluster.via("n1").add("tv.lan", "fd00::7");
    for resolver in &resolvers {
        resolver.until_answers("nas.lan", &["10.0.0.7"]);
        resolver.until_answers("tv.lan", &["fd00::7"]);
    }
    cluster.via("n2").update("nas.lan", "10.0.0.9");
    for resolver in &resolvers {
        resolver.until_answers("nas.lan", &["10.0.0.9"]);
    }
    let deleted = cluster.via("n3").run(&["host", "delete", "nas.lan"]);
    let revision = deleted.json()["revision"].as_u64().unwrap();
    for resolver in &resolvers {
        resolver.until_unknown("nas.lan");
        resolver.until_answers("tv.lan", &["fd00::7"]);
    }
    let status = cluster.until_hooks_ran(revision);
    for node in &status.nodes {
        let hook = &node.hooks[0];
        assert_eq!(
            (hook.name.as_str(), hook.result.as_str()),
            ("reload-dnsmasq", "succeeded"),
            "{node:?}"
        );
    }
    cluster.until_healthy();
}

#[test]
fn a_missing_resolver_is_reported_and_the_others_are_reloaded() {
    let cluster = Cluster::with(3, &Dnsmasq::hook());
    let first = Dnsmasq::start(&cluster, "n1");
    let second = Dnsmasq::start(&cluster, "n2");
    let third = Dnsmasq::start(&cluster, "n3");
    drop(second);
    let added = cluster
        .via("n2")
        .try_add("nas.lan", "10.0.0.7", &["--wait=published"]);
    let revision = added.json()["revision"].as_u64().unwrap();
    first.until_answers("nas.lan", &["10.0.0.7"]);
    third.until_answers("nas.lan", &["10.0.0.7"]);
    let status = cluster.until_hooks_ran(revision);
    assert_eq!(status.verdict, "degraded", "{status:?}");
    let words = "n2: the hook `reload-dnsmasq` failed";
    assert!(status.explanation.contains(words), "{status:?}");

    // A new resolver reads the current file; the next change reloads it.
    let second = Dnsmasq::start(&cluster, "n2");
    second.until_answers("nas.lan", &["10.0.0.7"]);
    cluster.via("n1").update("nas.lan", "10.0.0.9");
    second.until_answers("nas.lan", &["10.0.0.9"]);
    cluster.until_healthy();
}

/// Starts a resolver beside each of these nodes, which then checks it.
fn checked<const N: usize>(cluster: &Cluster, nodes: [&str; N]) -> [Dnsmasq; N] {
    let resolvers = nodes.map(|node| Dnsmasq::start(cluster, node));
    for resolver in &resolvers {
        cluster.add_settings(&resolver.node, &resolver.table());
    }
    cluster.kill(nodes);
    cluster.restart(nodes);
    cluster.until_healthy();
    resolvers
}

#[test]
fn after_wait_answering_every_checked_resolver_has_the_change() {
    let cluster = Cluster::with(3, &Dnsmasq::hook());
    let _unchecked = Dnsmasq::start(&cluster, "n3");
    let (cli, wait) = (cluster.via("n1"), "--wait=answering");
    let refused = cli.try_add("tv.lan", "10.0.0.1", &[wait]);
    assert_eq!(refused.status, 1, "{}", refused.stderr);
    assert!(
        refused.stderr.contains("no reachable node reports a check"),
        "{}",
        refused.stderr
    );
    let table = |format| cli.run(&["status", "-f", format]).stdout;
    assert!(!table("table").contains("DNS") && table("csv").contains(",dns"));

    let resolvers = checked(&cluster, ["n1", "n2"]);
    for (command, addresses) in [
        ("add db.lan 10.0.0.7", &["10.0.0.7"][..]),
        ("update db.lan --ip fd00::7", &["fd00::7"]),
        ("update db.lan --add-tag lab", &["fd00::7"]),
        ("delete db.lan", &[]),
    ] {
        let command = format!("host {command} {wait} --require-all -f table");
        let done = cli.line(&command);
        assert_eq!(done.status, 0, "{command}: {}", done.stderr);
        for resolver in &resolvers {
            assert_eq!(resolver.answer("db.lan").addresses, addresses, "{command}");
        }
        assert_eq!(
            done.stdout.matches("its resolver answers").count(),
            2,
            "{}",
            done.stdout
        );
        assert!(
            done.stdout.ends_with("checks no resolver\n"),
            "{}",
            done.stdout
        );
    }
    let status = wait_for("the check of all names has ended", || {
        let status = table("table");
        if status.contains("checking") {
            Err(status)
        } else {
            Ok(status)
        }
    });
    for words in [
        "DNS",
        " right",
        "healthy",
        "n3",
        "remedy: connect the resolver",
    ] {
        assert!(status.contains(words), "{words}: {status}");
    }
    assert!(table("csv").lines().next().unwrap().ends_with(",dns"));

    cluster.kill(["n2"]);
    assert_eq!(cli.try_add("a.lan", "10.0.0.2", &[wait]).status, 0);
    let refused = cli.try_add("b.lan", "10.0.0.3", &[wait, "--require-all"]);
    assert_eq!(refused.status, 1, "{}", refused.stderr);
    assert!(
        refused.stderr.contains("n2 is unreachable"),
        "{}",
        refused.stderr
    );
}

#[test]
fn a_wrong_answer_is_a_problem_until_a_repeated_hook_corrects_it() {
    // The hook succeeds without an effect while the file `skip` exists.
    let hook = Dnsmasq::hook().replace(
        "kill -HUP",
        "test -e ${ROUTER_HOSTS_FILE%/*}/skip || kill -HUP",
    );
    let cluster = Cluster::with(1, &hook);
    let alarms = cluster.scratch("alarms");
    let command = format!(
        "echo $ROUTER_HOSTS_ALARM $ROUTER_HOSTS_ALARM_STATE >>{}",
        alarms.display()
    );
    let alarm = format!("[[hooks.on_alarm]]\nname = 'note'\nafter = '0s'\ncommand = '{command}'\n");
    cluster.add_settings("n1", &alarm);
    let [resolver] = checked(&cluster, ["n1"]);
    let (cli, skip) = (cluster.via("n1"), cluster.node_dir("n1").join("skip"));
    assert_eq!(
        cli.try_add("db.lan", "10.0.0.7", &["--wait=answering"])
            .status,
        0
    );

    fs::write(&skip, "").unwrap();
    let moved = cli.run(&[
        "host",
        "update",
        "db.lan",
        "--ip",
        "10.0.0.8",
        "--wait=answering",
        "--timeout",
        "2s",
    ]);
    assert_eq!(moved.status, 1, "{}", moved.stderr);
    assert!(
        moved.stderr.contains("not all resolvers answer it"),
        "{}",
        moved.stderr
    );
    let has_alarm = |line: &str| {
        wait_for(line, || {
            match fs::read_to_string(&alarms).unwrap_or_default() {
                text if text.contains(line) => Ok(()),
                text => Err(text),
            }
        });
    };
    has_alarm("RESOLVER_WRONG begins");
    let answer = "answers db.lan with 10.0.0.7 instead of 10.0.0.8";
    let status = cli.run(&["status", "-f", "table"]).stdout;
    for words in [
        "wrong for ",
        "degraded",
        "the resolver of n1, 127.0.0.1:",
        answer,
    ] {
        assert!(status.contains(words), "{words}: {status}");
    }
    let health = cli.run(&["health", "--address", &cluster.health("n1")]);
    assert!(
        health.status == 1 && health.stderr.contains(answer),
        "{health:?}"
    );
    let mut port = TcpStream::connect(cluster.health("n1")).unwrap();
    port.write_all(b"GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
        .unwrap();
    let metrics = io::read_to_string(port).unwrap();
    let seconds = metrics
        .lines()
        .find_map(|line| line.strip_prefix("router_hosts_resolver_wrong_seconds "));
    assert!(
        seconds.unwrap().parse::<f64>().unwrap() >= 5.0,
        "{seconds:?}"
    );

    fs::remove_file(&skip).unwrap();
    resolver.until_answers("db.lan", &["10.0.0.8"]);
    cluster.until_healthy();
    has_alarm("RESOLVER_WRONG ends");
}

#[test]
fn each_node_expects_the_addresses_of_its_site() {
    let cluster = Cluster::with(2, &Dnsmasq::hook());
    cluster.configure("n2", "[node]", "[node]\nsite = 'berlin'");
    let [anywhere, berlin] = checked(&cluster, ["n1", "n2"]);
    let file = cluster.scratch("hosts.csv");
    let rows = "ip_address,hostname,policy_site\n10.1.0.7,files.lan,\n10.2.0.7,files.lan,berlin\n";
    fs::write(&file, rows).unwrap();
    let import = ["host", "import", file.to_str().unwrap(), "--wait=answering"];
    cluster.via("n1").run(&import).json();
    assert_eq!(anywhere.answer("files.lan").addresses, ["10.1.0.7"]);
    assert_eq!(berlin.answer("files.lan").addresses, ["10.2.0.7"]);
}
