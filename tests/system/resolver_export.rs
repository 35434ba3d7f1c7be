//! `export --to`, judged by the answers of the real servers. Their only upstream server is a mock on loopback.

use std::fs;
use std::net::SocketAddr;

use hickory_proto::op::{Message, ResponseCode};
use hickory_proto::rr::RecordType;
use test_support::Dnsmasq;

use crate::support::{Cluster, Daemon, wait_for, wire};

const COMMANDS: &str = r##"host add nas.lan 10.0.0.5 --alias files.lan --mac 00:00:5e:00:53:05
host add nas.lan fd00::5
host add a-later.lan 10.0.0.5
host add music.example.com 10.0.0.7 --ttl 300
host add test.apps.lan 10.0.0.10
host add shop.lan 10.0.0.11
host add same.lan 10.0.0.13
host add paris.example.com 10.1.0.1 --site paris
host add off.example.com 10.0.0.66
host update off.example.com --disable
failover set db.lan --to 10.0.0.21 --to 10.0.0.22
record add *.apps.lan A 10.0.0.9
record add *.apps.lan TXT wild
record add *.shop.lan A 10.0.0.12
record add *.same.lan A 10.0.0.13
record add *.home.example.com A 10.0.0.9
record add *.web.lan CNAME nas.lan
record add backup.lan CNAME nas.lan
record add cloud.example.com CNAME shop.lan
record add docs.lan CNAME www.example.com
record add nas.lan TXT "a\"#,\010port=1"
record add _smb._tcp.lan SRV 1 2 445 nas.lan
record add mail.lan MX 10 nas.lan
record add 99.0.0.10.in-addr.arpa PTR nas.lan"##;

/// Name, type and the data of that type, for all servers. `-` is an answer without data.
const ANSWERS: &str = r##"nas.lan A 10.0.0.5
nas.lan AAAA fd00::5
nas.lan TXT "a\"#,\nport=1"
files.lan A 10.0.0.5
files.lan AAAA -
5.0.0.10.in-addr.arpa PTR nas.lan.
99.0.0.10.in-addr.arpa PTR nas.lan.
db.lan A 10.0.0.21
music.example.com A 10.0.0.7
music.example.com AAAA -
cdn.music.example.com A 198.18.0.1
paris.example.com A 198.18.0.1
off.example.com A 198.18.0.1
wiki.apps.lan A 10.0.0.9
wiki.apps.lan AAAA -
test.apps.lan A 10.0.0.10
shop.lan A 10.0.0.11
same.lan A 10.0.0.13
x.same.lan A 10.0.0.13
wiki.home.example.com A 10.0.0.9
wiki.home.example.com AAAA -
_acme-challenge.home.example.com TXT "token"
x.web.lan AAAA fd00::5
backup.lan A 10.0.0.5
cloud.example.com A 10.0.0.11
cloud.example.com AAAA -
docs.lan CNAME www.example.com.
_smb._tcp.lan SRV 1 2 445 nas.lan.
mail.lan MX 10 nas.lan."##;

#[test]
fn dnsmasq_answers_from_its_export() {
    let home = Home::new();
    let (settings, notes) = home.export("dnsmasq");
    assert!(
        settings.contains("\ndhcp-host=00:00:5e:00:53:05,10.0.0.5\n"),
        "{settings}"
    );
    assert!(notes.contains("only addresses: *.apps.lan TXT"), "{notes}");
    home.check_dnsmasq(&settings);
}

#[test]
fn dnsmasq_answers_from_the_export_for_pi_hole() {
    let home = Home::new();
    let (text, notes) = home.export("pihole");
    assert!(
        notes.contains("without the TTL: music.example.com"),
        "{notes}"
    );

    // Pi-hole makes a line for its dnsmasq from each item.
    let tables: toml::Table = text.parse().unwrap();
    let lines = |table: &str, key: &str, prefix: &str| -> String {
        let items = tables[table][key].as_array().unwrap().iter();
        items
            .flat_map(|item| [prefix, item.as_str().unwrap(), "\n"])
            .collect()
    };
    assert_eq!(lines("dhcp", "hosts", ""), "00:00:5e:00:53:05,10.0.0.5\n");
    let settings = [
        format!(
            "addn-hosts={}\n",
            home.write("custom.list", &lines("dns", "hosts", ""))
        ),
        lines("dns", "cnameRecords", "cname="),
        lines("dhcp", "hosts", "dhcp-host="),
        lines("misc", "dnsmasq_lines", ""),
    ];
    home.check_dnsmasq(&settings.concat());
}

#[test]
fn unbound_answers_from_its_export() {
    let home = Home::new();
    let (settings, notes) = home.export("unbound");
    for loss in [
        "no DHCP: nas.lan 10.0.0.5",
        "than its domain: *.shop.lan A\n",
    ] {
        assert!(notes.contains(loss), "{notes}");
    }

    // Without `infra-cache-min-rtt`, Unbound gives up on a fast upstream server that stalls for 2 s.
    let address = wire::free_port();
    let config = format!(
        "server:\n interface: 127.0.0.1\n port: {}\n do-ip6: no\n outgoing-interface: 127.0.0.1\n username: \"\"\n \
         chroot: \"\"\n pidfile: \"\"\n use-syslog: no\n module-config: iterator\n do-not-query-localhost: no\n \
         infra-cache-min-rtt: 3000\nforward-zone:\n name: .\n forward-addr: 127.0.0.1@{}\n{settings}",
        address.port(),
        home.upstream.address.port()
    );
    let _unbound = Daemon::start(
        "unbound",
        &["-d", "-c", &home.write("unbound.conf", &config)],
    );
    assert_answers(address, ANSWERS);
    assert_answers(address, "docs.lan A 198.18.0.1\nwiki.apps.lan TXT \"wild\"");
}

#[test]
fn an_export_says_if_a_flag_or_a_suffix_suggests_another_format() {
    let cluster = Cluster::of(1);
    let stem = cluster.scratch("all");
    for (line, expected) in [
        ("host export -f csv", None),
        ("host export --to hosts -f json", Some("a hosts file")),
        ("record export -f csv", Some("a zone file")),
        ("host export --to csv -o FILE.json", Some("CSV")),
        ("record export -o FILE.csv", Some("a zone file")),
        ("export -o FILE.csv", Some("JSON")),
        ("export --to pihole -o FILE.conf", Some("TOML")),
        ("export --to unbound -o FILE.conf -f json", None),
        ("export -f json", None),
    ] {
        let done = cluster
            .via("n1")
            .line(&line.replace("FILE", stem.to_str().unwrap()));
        assert_eq!(done.status, 0, "{done:?}");
        let warning = done.stderr.split_once("warning: the export is ");
        let written = warning.and_then(|(_, rest)| rest.split(',').next());
        assert_eq!(written, expected, "{line}");
    }
}

/// A cluster after [`COMMANDS`], and the upstream server of its resolvers.
struct Home {
    cluster: Cluster,
    upstream: Dnsmasq,
}

impl Home {
    fn new() -> Self {
        let cluster = Cluster::of(1);
        for line in COMMANDS.lines() {
            cluster.via("n1").line(line).json();
        }
        let upstream = Dnsmasq::start(&[
            "--conf-file=/dev/null",
            "--pid-file=",
            "--no-hosts",
            "--local=/#/",
            "--address=/example.com/198.18.0.1",
            "--address=/example.com/2001:2::1",
            "--txt-record=_acme-challenge.home.example.com,token",
        ]);
        Self { cluster, upstream }
    }

    /// The settings, and the notes about them.
    fn export(&self, resolver: &str) -> (String, String) {
        let done = self.cluster.via("n1").run(&["export", "--to", resolver]);
        assert_eq!(done.status, 0, "{done:?}");
        for loss in [
            "disabled: off.example.com",
            "db.lan 10.0.0.22, paris.example.com",
            "without failover: db.lan 10.0.0.21",
        ] {
            assert!(done.stderr.contains(loss), "{done:?}");
        }
        (done.stdout, done.stderr)
    }

    /// Returns the path.
    fn write(&self, name: &str, text: &str) -> String {
        let path = self.cluster.scratch(name);
        fs::write(&path, text).unwrap();
        path.display().to_string()
    }

    fn check_dnsmasq(&self, settings: &str) {
        let file = format!("--conf-file={}", self.write("dnsmasq.conf", settings));
        let upstream = format!("--server=127.0.0.1#{}", self.upstream.address.port());
        let dnsmasq = Dnsmasq::start(&[&file, &upstream, "--pid-file=", "--no-hosts"]);
        assert_answers(dnsmasq.address, ANSWERS);
        assert_answers(
            dnsmasq.address,
            "x.shop.lan A 10.0.0.12\nbackup.lan CNAME nas.lan.",
        );
    }
}

#[track_caller]
fn assert_answers(server: SocketAddr, table: &str) {
    let mut wrong = Vec::new();
    for line in table.lines() {
        let cells: Vec<_> = line.splitn(3, ' ').collect();
        let found = answer(server, cells[0], cells[1].parse().unwrap());
        if found != cells[2] {
            wrong.push(format!("{line}: got {found}"));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

fn answer(server: SocketAddr, name: &str, kind: RecordType) -> String {
    let mut query = wire::query(name, kind);
    query.metadata.recursion_desired = true;
    let bytes = wait_for("the resolver responds", || {
        wire::udp(server, &query.to_vec().unwrap()).ok_or_else(|| "no response".to_owned())
    });
    let mut response = Message::from_vec(&bytes).unwrap();
    if response.metadata.response_code != ResponseCode::NoError {
        return response.metadata.response_code.to_string();
    }
    response
        .answers
        .retain(|record| record.record_type() == kind);
    if response.answers.is_empty() {
        return "-".to_owned();
    }
    let lines = wire::lines(&response.answers);
    let data = lines.iter().map(|line| line.splitn(4, ' ').last().unwrap());
    data.collect::<Vec<_>>().join(", ")
}
