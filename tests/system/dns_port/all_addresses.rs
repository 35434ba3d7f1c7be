//! A port at `0.0.0.0` or `[::]`, in a network namespace of the test.

use std::net::{SocketAddr, UdpSocket};
use std::process::Command;
use std::time::Duration;

use hickory_proto::op::{Message, OpCode, ResponseCode};
use hickory_proto::rr::RecordType;
use test_support::process::run;
use test_support::{namespaces, needs};

use crate::support::{Cluster, wait_for, wire};

#[test]
fn a_response_comes_from_the_address_that_was_asked() {
    if namespaces::inside().is_none() {
        needs::namespaces(&["--net"]);
        let (mut unshare, dir) = (Command::new("unshare"), tempfile::tempdir().unwrap());
        unshare.arg("--net");
        namespaces::run_again(unshare, dir.path()).unwrap();
        return;
    }
    namespaces::dies_with_parent();
    ip("link set lo up");
    ip("link add lan0 index 7 up type veth peer name lan1 index 8");
    ip("link set lan1 up");
    ip("address add 10.9.0.1/24 dev lan0");
    ip("address add fd09::1/64 dev lan0 nodad");
    ip("address add fe80::1/64 dev lan0 nodad");
    let settings = "[dns]\nzones = ['lan']\nlisten = ['0.0.0.0:4', '[::]:6']\n";
    let _cluster = Cluster::with(1, settings);
    for server in ["127.0.0.1:4", "127.0.0.1:6"] {
        wire::ask(server.parse().unwrap(), "lan", RecordType::SOA);
    }
    // Virtual addresses, which the machine gets while the port is open.
    ip("address add 10.9.0.53/32 dev lan0");
    ip("address add fd09::53/128 dev lan0 nodad preferred_lft 0");
    ip("address add fe80::53/128 dev lan0 nodad preferred_lft 0");

    for (client, asked, expected) in [
        ("10.9.0.1:0", "10.9.0.53:4", "10.9.0.53:4"),
        ("10.9.0.1:0", "10.9.0.53:6", "10.9.0.53:6"),
        ("127.0.0.1:0", "10.9.0.53:4", "10.9.0.53:4"),
        ("[fd09::1]:0", "[fd09::53]:6", "[fd09::53]:6"),
        ("[::1]:0", "[fd09::53]:6", "[fd09::53]:6"),
        ("[fe80::1%7]:0", "[fe80::53%7]:6", "[fe80::53%7]:6"),
        ("[fd09::1]:0", "[fe80::53%7]:6", "[fe80::53%7]:6"),
        // The address of a broadcast or a group cannot be a source.
        ("10.9.0.1:0", "10.9.0.255:4", "10.9.0.1:4"),
        ("10.9.0.1:0", "10.9.0.255:6", "10.9.0.1:6"),
        ("[fd09::1]:0", "[ff02::1%7]:6", "[fd09::1]:6"),
    ] {
        // A task of its own answers an update.
        for (op_code, code) in [
            (OpCode::Query, ResponseCode::NoError),
            (OpCode::Update, ResponseCode::Refused),
        ] {
            let mut request = wire::query("lan", RecordType::SOA);
            request.metadata.op_code = op_code;
            let what = format!("{asked} responds to the {op_code} of {client}");
            let (response, from) = wait_for(&what, || {
                exchange(client, asked, &request).map_err(|error| error.to_string())
            });
            assert_eq!(from.to_string(), expected, "{what}");
            assert_eq!(response.metadata.response_code, code, "{what}");
        }
    }
}

#[track_caller]
fn ip(line: &str) {
    run(&["ip"]
        .into_iter()
        .chain(line.split(' '))
        .collect::<Vec<_>>());
}

/// Returns the first response from any address, and that address.
fn exchange(
    client: &str,
    asked: &str,
    request: &Message,
) -> std::io::Result<(Message, SocketAddr)> {
    let socket = UdpSocket::bind(client)?;
    socket.set_broadcast(true)?;
    socket.set_read_timeout(Some(Duration::from_secs(1)))?;
    socket.send_to(&request.to_vec().unwrap(), asked)?;
    let mut bytes = [0; 512];
    let (length, from) = socket.recv_from(&mut bytes)?;
    Ok((Message::from_vec(&bytes[..length]).unwrap(), from))
}
