//! The DNS port of a node: its answers, its status, and who may use it.

mod bad_input;

use std::io::{Read as _, Write as _};
use std::net::UdpSocket;

use hickory_proto::op::{Message, OpCode, ResponseCode};
use hickory_proto::rr::{RData, RecordType};
use serde_json::{Value, json};

use crate::support::dns_port::{address, status};
use crate::support::{Cluster, wait_for, wire};

/// The zone `lan`, on a free port.
const LAN: &str = "[dns]\nzones = ['lan']\nlisten = ['127.0.0.1:0']\n";

fn serial(message: &Message) -> u32 {
    match &message.answers[0].data {
        RData::SOA(soa) => soa.serial,
        other => panic!("{other:?}"),
    }
}

#[test]
fn every_node_answers_a_change_with_the_same_serial() {
    let cluster = Cluster::with(3, LAN);
    let servers = ["n1", "n2", "n3"].map(|node| address(&cluster, node));
    let soa = |server| serial(&wire::ask(server, "lan", RecordType::SOA));
    let before = soa(servers[0]);
    cluster.via("n2").add("nas.lan", "10.0.0.7");
    for server in servers {
        wire::until_answers(
            server,
            "nas.lan",
            RecordType::A,
            &["nas.lan. 60 A 10.0.0.7"],
        );
    }
    assert_eq!(servers.map(soa), [soa(servers[0]); 3]);
    assert!(soa(servers[0]) > before);

    wire::ask(servers[0], "example.com", RecordType::A);
    let mut health = wire::connect(cluster.health("n1").parse().unwrap());
    health
        .write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
        .unwrap();
    let mut metrics = String::new();
    health.read_to_string(&mut metrics).unwrap();
    assert!(
        metrics.contains("dns_queries_total{rcode=\"REFUSED\"} 1\n"),
        "{metrics}"
    );

    let table = || cluster.via("n1").run(&["status", "-f", "table"]).stdout;
    assert!(!table().contains("zones differ"));
    cluster.configure("n3", "zones = ['lan']", "zones = ['lan', 'home.arpa']");
    cluster.kill(["n3"]);
    cluster.restart(["n3"]);
    cluster.until_healthy();
    let warning = "the DNS zones differ (home.arpa lan on n3; lan on n1, n2)";
    assert!(table().contains(warning), "{}", table());

    // Like its hosts file, the answers of a node need no majority.
    cluster.kill(["n2", "n3"]);
    wire::until_answers(
        servers[0],
        "nas.lan",
        RecordType::A,
        &["nas.lan. 60 A 10.0.0.7"],
    );
}

#[test]
fn a_port_that_is_taken_is_reported_and_opened_later() {
    let cluster = Cluster::of(1);
    assert_eq!(status(&cluster, "n1"), Value::Null);
    let server = wire::free_port();
    let taken = UdpSocket::bind(server).unwrap();
    let table = format!("[dns]\nzones = ['lan']\nlisten = ['{server}']\npermitted = ['lan']\n");
    cluster.add_settings("n1", &table);
    cluster.kill(["n1"]);
    cluster.restart(["n1"]);
    cluster.via("n1").add("nas.lan", "10.0.0.7");
    let problem = format!("the DNS port {server} is not open: Address already in use");
    wait_for("the status has the problem", || {
        let table = cluster.via("n1").run(&["status", "-f", "table"]).stdout;
        table.contains(&problem).then_some(()).ok_or(table)
    });
    let degraded = cluster.status();
    assert_eq!(degraded.verdict, "degraded", "{degraded:?}");
    assert!(
        degraded.explanation.contains("(path: port)"),
        "{degraded:?}"
    );
    let health = cluster
        .via("n1")
        .run(&["health", "--address", &cluster.health("n1")]);
    assert!(
        health.status == 1 && health.stderr.contains("port: the DNS port"),
        "{health:?}"
    );
    drop(taken);
    assert_eq!(address(&cluster, "n1"), server);
    let expected = json!({
        "zones": ["lan"], "addresses": [server], "listening": [server], "problem": null,
        "has_servers_file": false, "has_rebind_protection": true, "permitted_domains": ["lan"],
    });
    assert_eq!(status(&cluster, "n1"), expected);
    wire::until_answers(
        server,
        "nas.lan",
        RecordType::A,
        &["nas.lan. 60 A 10.0.0.7"],
    );
}

#[test]
fn config_check_warns_of_a_port_that_cannot_serve() {
    let cluster = Cluster::of(1);
    let config = cluster.node_dir("n1").join("config.toml");
    let check = |settings| {
        cluster.add_settings("n1", settings);
        cluster
            .via("n1")
            .run(&["config", "check", "--node", config.to_str().unwrap()])
    };
    assert!(check("[dns]\n").stderr.contains("refuses every query"));
    let missing = check("servers_file = 'nowhere/servers'\n").stderr;
    assert!(
        missing.contains("nowhere is not on") && !missing.contains("refuses"),
        "{missing}"
    );
    let invalid = check("listen = ['lan']\n");
    assert!(
        invalid.status != 0 && invalid.stderr.contains("dns.listen"),
        "{}",
        invalid.stderr
    );
}

#[test]
fn notify_is_repeated_until_the_secondary_has_the_serial_and_only_secondaries_transfer() {
    let secondary = UdpSocket::bind("127.0.0.2:0").unwrap();
    secondary
        .set_read_timeout(Some(crate::support::LIMIT))
        .unwrap();
    let mut cluster = Cluster::with(
        1,
        &format!("{LAN}transfer = ['{}']\n", secondary.local_addr().unwrap()),
    );
    let server = address(&cluster, "n1");
    // The queries for the serial get no response.
    let notified = || loop {
        let mut bytes = [0; 512];
        let (length, from) = secondary.recv_from(&mut bytes).unwrap();
        let message = Message::from_vec(&bytes[..length]).unwrap();
        assert_eq!(from.ip(), server.ip());
        if message.metadata.op_code == OpCode::Notify {
            break (serial(&message), bytes[..length].to_vec(), from);
        }
    };
    notified();
    for ip in ["10.0.0.7", "10.0.0.8"] {
        cluster
            .via("n1")
            .try_add("nas.lan", ip, &["--additional"])
            .json();
        let newest = serial(&wire::ask(server, "lan", RecordType::SOA));
        while notified().0 != newest {}
        wait_for("the log has the refusal", || {
            let (repeated, mut response, from) = notified();
            assert_eq!(repeated, newest);
            response[2] |= 0x80;
            response[3] = 5;
            secondary.send_to(&response, from).unwrap();
            let log = cluster.log("n1");
            log.contains("response code 5 for the zone lan")
                .then_some(())
                .ok_or(log)
        });
    }
    for _ in 0..2 {
        let response = wire::tcp(
            server,
            &wire::query("lan", RecordType::AXFR).to_vec().unwrap(),
        );
        let response = Message::from_vec(&response).unwrap();
        assert_eq!(response.metadata.response_code, ResponseCode::Refused);
    }
    // A stop writes the lines that wait in the queue.
    cluster.stop();
    assert_eq!(
        cluster.log("n1").matches("zone transfer refused").count(),
        1
    );
}
