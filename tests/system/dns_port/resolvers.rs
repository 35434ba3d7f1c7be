//! Real resolvers in front of the port. None of them has an upstream server.

use std::process::Command;

use crate::support::dns_port::{address, run};
use crate::support::{Cluster, Dnsmasq, LIMIT, output_within, wait_for, wire};

/// A node with a servers file, and a dnsmasq with `lines` that it checks.
fn beside_dnsmasq(lines: &str) -> (Cluster, Dnsmasq) {
    // The port is its own secondary, which permits transfers to loopback.
    let port = wire::free_port();
    let table = format!(
        "[dns]\nzones = ['lan']\nlisten = ['{port}']\nservers_file = 'servers'\ntransfer = ['{port}']\n"
    );
    let cluster = Cluster::with(1, &(Dnsmasq::hook() + &table));
    let file = cluster.node_dir("n1").join("servers");
    let lines = format!("servers-file={}\n{lines}", file.display());
    let dnsmasq = Dnsmasq::start_with(&cluster, "n1", &lines);
    cluster.add_settings("n1", &dnsmasq.table());
    cluster.kill(["n1"]);
    cluster.restart(["n1"]);
    (cluster, dnsmasq)
}

#[test]
fn records_resolve_through_dnsmasq_and_dig() {
    let (cluster, dnsmasq) = beside_dnsmasq("");
    run(&cluster, "host add nas.lan 10.0.0.7");
    run(&cluster, "record add *.apps.lan A 10.0.0.9");
    run(&cluster, "record add *.home.example.com CNAME nas.lan");
    run(&cluster, "record add _smb._tcp.lan SRV 0 0 445 nas.lan");
    run(&cluster, "record add lan MX 10 nas.lan");
    run(
        &cluster,
        &format!("record add long.lan TXT {}", "t".repeat(1500)),
    );
    // The check ends a round only after dnsmasq has answered its records.
    run(&cluster, "host add tv.lan 10.0.0.8 --wait=answering");
    // The status is that of the query for AAAA.
    dnsmasq.until_answers("git.apps.lan", &["10.0.0.9"]);
    dnsmasq.until_answers("tv.home.example.com", &["nas.lan.", "10.0.0.7", "nas.lan."]);

    let port = address(&cluster, "n1").port().to_string();
    let dig = |args: &str| {
        let mut dig = Command::new(test_support::needs::path_of("dig"));
        dig.args(["@127.0.0.1", "-p", &port]).args(args.split(' '));
        String::from_utf8(output_within(&mut dig, LIMIT).stdout).unwrap()
    };
    assert_eq!(dig("+short _smb._tcp.lan SRV"), "0 0 445 nas.lan.\n");
    let long = dig("long.lan TXT");
    assert!(
        long.contains("Truncated, retrying in TCP") && long.contains("ANSWER: 1,"),
        "{long}"
    );
    let zone = dig("lan AXFR");
    assert!(zone.contains("XFR size: 9 records"), "{zone}");

    run(&cluster, "record delete *.apps.lan A");
    run(&cluster, "record add *.apps.lan A 10.0.0.10");
    dnsmasq.until_answers("git.apps.lan", &["10.0.0.10"]);
    cluster.until_healthy();
}

#[test]
fn the_check_finds_a_record_that_rebind_protection_removes() {
    let (cluster, dnsmasq) = beside_dnsmasq("stop-dns-rebind\nrebind-domain-ok=/lan/\n");
    run(&cluster, "record add *.apps.lan A 10.0.0.9");
    dnsmasq.until_answers("git.apps.lan", &["10.0.0.9"]);
    let line = "record add *.home.example.com A 10.0.0.9 --wait=answering";
    let added = cluster.via("n1").line(line);
    let words = "answers *.home.example.com with no data instead of 10.0.0.9";
    assert!(
        added.status == 1 && added.stderr.contains(words),
        "{added:?}"
    );
    run(&cluster, "host add nas.lan 10.0.0.7 --wait=answering");
    wait_for("the status has the name", || {
        let status = cluster.status();
        let is_reported = status
            .explanation
            .contains("does not answer *.home.example.com as the cluster does");
        assert_eq!(status.verdict == "degraded", is_reported, "{status:?}");
        is_reported.then_some(()).ok_or(status.explanation)
    });
}
