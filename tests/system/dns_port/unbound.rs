//! A real Unbound as a secondary on the node's machine. It has no upstream server.

use std::fs;
use std::net::SocketAddr;
use std::path::Path;

use hickory_proto::rr::RecordType;

use crate::support::dns_port::{address, run};
use crate::support::{Cluster, Daemon, wait_for, wire};

const ZONES: [&str; 3] = ["lan", "home.example.com", "10.in-addr.arpa"];

/// The addresses of a node's DNS port and of its secondary.
pub(crate) struct Unbound {
    primary: SocketAddr,
    pub(crate) address: SocketAddr,
}

impl Unbound {
    pub(crate) fn new() -> Self {
        Self {
            primary: wire::free_port(),
            address: wire::free_port(),
        }
    }

    /// The settings of the node.
    pub(crate) fn table(&self) -> String {
        let Self { primary, address } = self;
        format!("\n[dns]\nzones = {ZONES:?}\nlisten = ['{primary}']\ntransfer = ['{address}']\n")
    }

    /// Starts Unbound, which keeps its copies of the zones in `dir`.
    pub(crate) fn start(&self, dir: &Path) -> Daemon {
        self.start_with(dir, self.primary)
    }

    fn start_with(&self, dir: &Path, primary: SocketAddr) -> Daemon {
        // The local zone `.` keeps it from asking other servers.
        let mut config = format!(
            "server:\n interface: 127.0.0.1\n port: {}\n do-ip6: no\n outgoing-interface: 127.0.0.1\n username: \"\"\n \
             chroot: \"\"\n pidfile: \"\"\n directory: {dir:?}\n use-syslog: no\n module-config: iterator\n \
             do-not-query-localhost: no\n local-zone: . refuse\n",
            self.address.port()
        );
        for zone in ZONES {
            config += &format!(
                "server:\n local-zone: {zone} transparent\nauth-zone:\n name: {zone}\n primary: 127.0.0.1@{}\n \
                 allow-notify: 127.0.0.1\n zonefile: {zone}.zone\n for-downstream: yes\n \
                 for-upstream: yes\n fallback-enabled: no\n",
                primary.port()
            );
        }
        let file = dir.join("unbound.conf");
        fs::write(&file, config).unwrap();
        Daemon::start("unbound", &["-d", "-c", file.to_str().unwrap()])
    }

    /// Asks once.
    #[track_caller]
    fn assert_answers(&self, name: &str, kind: RecordType, data: &str) {
        let answers = wire::lines(&wire::ask(self.address, name, kind).answers);
        assert_eq!(answers, [format!("{name}. 60 {kind} {data}")]);
    }
}

#[test]
fn unbound_follows_each_change_and_an_acme_order_takes_no_address_away() {
    let unbound = Unbound::new();
    let cluster = Cluster::with(1, &unbound.table());
    let port = address(&cluster, "n1");
    let _daemon = unbound.start(&cluster.node_dir("n1"));
    // The wait ends before Unbound's own refresh after 60 s, so only NOTIFY can make it succeed.
    for line in [
        "host add nas.lan 10.0.0.7",
        "record add *.home.example.com A 10.0.0.9",
        "record add *.apps.lan A 10.0.0.9",
        "record add _acme-challenge.wiki.apps.lan TXT token",
        "host update nas.lan --ip 10.0.0.8",
        "host update nas.lan --comment rack",
    ] {
        let done = cluster.via("n1").line(&format!("{line} --wait=answering"));
        assert_eq!(done.json()["published"][0]["resolver"], "right", "{done:?}");
    }
    for (name, kind, data) in [
        ("nas.lan", RecordType::A, "10.0.0.8"),
        ("tv.home.example.com", RecordType::A, "10.0.0.9"),
        ("8.0.0.10.in-addr.arpa", RecordType::PTR, "nas.lan."),
        ("wiki.apps.lan", RecordType::A, "10.0.0.9"),
        ("x.wiki.apps.lan", RecordType::A, "10.0.0.9"),
        (
            "_acme-challenge.wiki.apps.lan",
            RecordType::TXT,
            "\"token\"",
        ),
    ] {
        unbound.assert_answers(name, kind, data);
        wire::until_answers(port, name, kind, &[&format!("{name}. 60 {kind} {data}")]);
    }
    run(&cluster, "record delete *.apps.lan A --wait=answering");
    let answers = wire::ask(unbound.address, "wiki.apps.lan", RecordType::A).answers;
    assert_eq!(answers, []);
}

#[test]
fn a_local_secondary_that_is_stopped_or_behind_degrades_the_cluster() {
    let unbound = Unbound::new();
    let cluster = Cluster::with(1, &unbound.table());
    address(&cluster, "n1");
    let dir = cluster.node_dir("n1");
    let daemon = unbound.start(&dir);
    run(&cluster, "host add nas.lan 10.0.0.7 --wait=answering");
    wait_for("Unbound has saved the zones", || {
        let is_saved = |zone| dir.join(format!("{zone}.zone")).exists();
        ZONES
            .into_iter()
            .all(is_saved)
            .then_some(())
            .ok_or("not yet".to_owned())
    });
    let until_degraded = |words: &str| {
        let status = cluster
            .via("n1")
            .until_status(words, |it| it.explanation.contains(words));
        assert_eq!(status.verdict, "degraded", "{status:?}");
        assert!(status.explanation.contains("path: secondary"), "{status:?}");
        let health = format!("health names --address {}", cluster.health("n1"));
        let refusal = cluster.via("n1").line(&health).refused(1, "UNHEALTHY");
        assert!(refusal.message.contains("path: secondary"), "{refusal:?}");
    };
    drop(daemon);
    // Unbound must find its saved zone outdated.
    run(&cluster, "host update nas.lan --ip 10.0.0.8");
    until_degraded("does not respond");
    let status = cluster.via("n1").line("cluster status").json();
    let problems = status["problems"].to_string();
    assert!(
        problems.contains("restart") && !problems.contains("dns connect"),
        "{problems}"
    );

    // Unbound answers from its saved zones, but cannot reach the primary.
    let daemon = unbound.start_with(&dir, wire::free_port());
    until_degraded("keeps the old serial");
    drop(daemon);

    let _daemon = unbound.start(&dir);
    cluster.until_healthy();
    unbound.assert_answers("nas.lan", RecordType::A, "10.0.0.8");
}
