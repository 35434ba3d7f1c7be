//! Real resolvers in front of the port. None of them has an upstream server.

use std::fs;
use std::process::Command;

use hickory_proto::rr::RecordType;
use test_support::needs;

use super::{address, run};
use crate::support::{Cluster, Daemon, Dnsmasq, LIMIT, output_within, wait_for, wire};

/// A node with a servers file, and a dnsmasq with `lines` that it checks.
fn beside_dnsmasq(lines: &str) -> (Cluster, Dnsmasq) {
    let table = format!(
        "[dns]\nzones = ['lan']\nlisten = ['{}']\nservers_file = 'servers'\ntransfer = ['127.0.0.1:{}']\n",
        wire::free_port(),
        wire::free_port().port()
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
    if !Dnsmasq::can_run() {
        return;
    }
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
        let mut dig = Command::new("dig");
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
    if !Dnsmasq::can_run() {
        return;
    }
    let (cluster, dnsmasq) = beside_dnsmasq("stop-dns-rebind\nrebind-domain-ok=/lan/\n");
    run(&cluster, "record add *.apps.lan A 10.0.0.9");
    dnsmasq.until_answers("git.apps.lan", &["10.0.0.9"]);
    run(&cluster, "record add *.home.example.com A 10.0.0.9");
    let words = "answers router-hosts-check.home.example.com with no address instead of 10.0.0.9";
    wait_for("the status has the wrong answer", || {
        let status = cluster.status();
        let is_reported = status.verdict == "degraded" && status.explanation.contains(words);
        is_reported.then_some(()).ok_or(status.explanation)
    });
}

#[test]
fn unbound_follows_by_transfer_and_notify() {
    if !needs::programs(&["unbound"]) {
        return;
    }
    let (primary, unbound) = (wire::free_port(), wire::free_port());
    let zones = ["lan", "home.example.com", "10.in-addr.arpa"];
    let table =
        format!("[dns]\nzones = {zones:?}\nlisten = ['{primary}']\ntransfer = ['{unbound}']\n");
    let cluster = Cluster::with(1, &table);
    run(&cluster, "host add nas.lan 10.0.0.7");
    address(&cluster, "n1");
    let dir = cluster.node_dir("n1");
    // The local zone `.` keeps it from asking other servers.
    let mut config = format!(
        "server:\n interface: 127.0.0.1\n port: {}\n do-ip6: no\n outgoing-interface: 127.0.0.1\n username: \"\"\n \
         chroot: \"\"\n pidfile: \"\"\n directory: {dir:?}\n use-syslog: no\n module-config: iterator\n \
         do-not-query-localhost: no\n local-zone: . refuse\n",
        unbound.port()
    );
    for zone in zones {
        config += &format!(
            "server:\n local-zone: {zone} transparent\nauth-zone:\n name: {zone}\n primary: 127.0.0.1@{}\n \
             for-downstream: yes\n for-upstream: yes\n fallback-enabled: no\n",
            primary.port()
        );
    }
    let file = dir.join("unbound.conf");
    fs::write(&file, config).unwrap();
    let mut daemon = Daemon::start("unbound", &["-d", "-c", file.to_str().unwrap()]);
    daemon.log();
    wire::until_answers(
        unbound,
        "nas.lan",
        RecordType::A,
        &["nas.lan. 60 A 10.0.0.7"],
    );

    let began = std::time::Instant::now();
    run(&cluster, "record add *.home.example.com A 10.0.0.9");
    run(&cluster, "host update nas.lan --ip 10.0.0.8");
    for (name, kind, data) in [
        ("nas.lan", RecordType::A, "10.0.0.8"),
        ("tv.home.example.com", RecordType::A, "10.0.0.9"),
        ("8.0.0.10.in-addr.arpa", RecordType::PTR, "nas.lan."),
    ] {
        wire::until_answers(unbound, name, kind, &[&format!("{name}. 60 {kind} {data}")]);
    }
    // Without NOTIFY it would ask after the refresh time, 60 s.
    assert!(began.elapsed().as_secs() < 30, "{}", daemon.log());
}
