//! Tests of TLS errors: message, hint and exit status 6.

use crate::fake_server::FakeServer;
use crate::pki::{Authority, Pair, Validity};
use crate::run::{ClientDir, Finished};
use std::collections::BTreeSet;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;

use rustls_pki_types::pem::PemObject as _;
use rustls_pki_types::{CertificateDer, PrivateKeyDer};

const NAMES: [&str; 2] = ["localhost", "127.0.0.1"];

fn list(place: &ClientDir, node: &FakeServer) -> Finished {
    place.run(&[&node.address], &["host", "list", "-f", "json"])
}

#[track_caller]
fn refused(ended: &Finished, reason: &str, words: &[&str]) {
    ended.refused(6, reason);
    for word in words {
        assert!(ended.stderr.contains(word), "{word}: {}", ended.stderr);
    }
    assert!(!ended.error()["hint"].is_null());
}

#[test]
fn a_trusted_node_answers_a_trusted_client() {
    let place = ClientDir::new();
    let node = place.node();
    assert_eq!(list(&place, &node).json(), serde_json::json!([]));
}

#[test]
fn a_node_of_an_unknown_ca_is_refused() {
    let place = ClientDir::new();
    let other = Authority::new();
    let node = FakeServer::start(&other.node(&NAMES, Validity::Now), &place.authority.pem);
    refused(&list(&place, &node), "TLS_UNKNOWN_CA", &["--ca"]);
    assert!(node.calls().is_empty());
}

#[test]
fn a_node_whose_certificate_expired_is_refused_with_both_dates() {
    let place = ClientDir::new();
    let pair = place.authority.node(&NAMES, Validity::Before);
    let node = FakeServer::start(&pair, &place.authority.pem);
    refused(
        &list(&place, &node),
        "TLS_EXPIRED",
        &["2021-01-01T00:00:00.000Z", "clock shows 20"],
    );
}

#[test]
fn a_node_whose_certificate_is_not_yet_valid_is_refused() {
    let place = ClientDir::new();
    let pair = place.authority.node(&NAMES, Validity::After);
    let node = FakeServer::start(&pair, &place.authority.pem);
    refused(
        &list(&place, &node),
        "TLS_NOT_YET_VALID",
        &["2119-01-01T00:00:00.000Z", "clock"],
    );
}

#[test]
fn a_node_with_another_name_is_refused_with_its_names() {
    let place = ClientDir::new();
    let pair = place.authority.node(&["attic.lan"], Validity::Now);
    let node = FakeServer::start(&pair, &place.authority.pem);
    refused(
        &list(&place, &node),
        "TLS_WRONG_NAME",
        &["attic.lan", "127.0.0.1"],
    );
}

#[test]
fn the_names_of_a_certificate_are_shown_without_rust_notation() {
    let place = ClientDir::new();
    let uri = "router-hosts://01ARYZ6S41TSV4RRFFQ69G5FAV/node/1";
    let pair = place.authority.node_of(uri, &["attic.lan", "10.0.0.7"]);
    let node = FakeServer::start(&pair, &place.authority.pem);
    let names = format!("is for {uri}, attic.lan, 10.0.0.7");
    refused(&list(&place, &node), "TLS_WRONG_NAME", &[&names]);
}

#[test]
fn a_missing_client_certificate_has_a_hint() {
    let place = ClientDir::new();
    let node = place.node();
    let config = place.write(
        "bare.toml",
        format!("server = ['{}']\nca = 'ca.pem'\n", node.address),
    );
    let ended = crate::run::run(&config, &["host", "list", "-f", "json"], b"");
    refused(&ended, "TLS_NO_CLIENT_CERTIFICATE", &["--cert", "--key"]);
}

#[test]
fn a_client_certificate_that_expired_is_named() {
    let place = ClientDir::new();
    place.become_client(&place.authority.client(Validity::Before));
    let node = place.node();
    refused(
        &list(&place, &node),
        "TLS_EXPIRED",
        &["client.pem", "2021-01-01T00:00:00.000Z"],
    );
}

#[test]
fn a_client_certificate_that_is_not_yet_valid_is_named() {
    let place = ClientDir::new();
    place.become_client(&place.authority.client(Validity::After));
    let node = place.node();
    refused(
        &list(&place, &node),
        "TLS_NOT_YET_VALID",
        &["client.pem", "2119-01-01T00:00:00.000Z"],
    );
}

#[test]
fn a_client_certificate_of_an_unknown_ca_is_named() {
    let place = ClientDir::new();
    place.become_client(&Authority::new().client(Validity::Now));
    let node = place.node();
    refused(&list(&place, &node), "TLS_UNKNOWN_CA", &["client.pem"]);
}

/// Regression: every TLS error was reported as an unreachable server.
#[test]
fn tls_errors_differ_from_unreachable_nodes() {
    let place = ClientDir::new();
    let own = &place.authority;
    let other = Authority::new();
    let good = own.node(&NAMES, Validity::Now);
    let node = |pair: &Pair, ca: &Authority| FakeServer::start(pair, &ca.pem);
    let nodes = [
        (
            node(&other.node(&NAMES, Validity::Now), own),
            "TLS_UNKNOWN_CA",
        ),
        (
            node(&own.node(&NAMES, Validity::Before), own),
            "TLS_EXPIRED",
        ),
        (
            node(&own.node(&NAMES, Validity::After), own),
            "TLS_NOT_YET_VALID",
        ),
        (
            node(&own.node(&["attic.lan"], Validity::Now), own),
            "TLS_WRONG_NAME",
        ),
        // The node rejects the client certificate.
        (node(&good, &other), "TLS_UNKNOWN_CA"),
    ];
    let (mut messages, mut hints) = (BTreeSet::new(), BTreeSet::new());
    for (node, reason) in &nodes {
        let ended = list(&place, node);
        ended.refused(6, reason);
        let error = ended.error();
        let message = error["message"].as_str().unwrap();
        assert!(!message.contains("no node answers"), "{message}");
        messages.insert(message.replace(&node.address, ""));
        hints.insert(error["hint"].as_str().unwrap().to_owned());
    }
    assert_eq!(
        (messages.len(), hints.len()),
        (5, 5),
        "{messages:?} {hints:?}"
    );
    let down = place.run(
        &[&crate::fake_server::unused_address()],
        &["host", "list", "-f", "json"],
    );
    down.refused(5, "UNAVAILABLE");
    assert!(!down.stderr.contains("TLS"), "{}", down.stderr);
    // A TLS error takes precedence over an unreachable node.
    let (first, _) = &nodes[0];
    let both = [crate::fake_server::unused_address(), first.address.clone()];
    let ended = place.run(&[&both[0], &both[1]], &["host", "list", "-f", "json"]);
    ended.refused(6, "TLS_UNKNOWN_CA");
}

#[test]
fn a_change_refused_by_tls_is_not_an_unknown_outcome() {
    let place = ClientDir::new();
    place.become_client(&Authority::new().client(Validity::Now));
    let node = place.node();
    let add = ["host", "add", "--ip", "10.0.0.7", "--hostname", "nas.lan"];
    let ended = place.run(&[&node.address], &[&add[..], &["-f", "json"]].concat());
    refused(&ended, "TLS_UNKNOWN_CA", &[]);
    assert_eq!(node.hosts(), 0);
}

#[test]
fn a_server_that_is_no_node_differs_from_an_unreachable_node() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut hello = [0; 16];
            stream.read_exact(&mut hello).ok();
            stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").ok();
        }
    });
    let place = ClientDir::new();
    let ended = place.run(&[&address], &["host", "list", "-f", "json"]);
    refused(&ended, "TLS_FAILED", &["not a node"]);
}

#[test]
fn unusable_tls_files_are_refused_before_a_call() {
    let place = ClientDir::new();
    let node = place.node();
    place.write("client.key", place.authority.client(Validity::Now).key);
    let ended = list(&place, &node);
    ended.refused(2, "TLS_FILES");
    assert!(ended.stderr.contains("is not that of the certificate"));
    place.write("ca.pem", "nothing");
    list(&place, &node).refused(2, "TLS_FILES");
    assert!(node.calls().is_empty());
}

/// A node that is full or stops closes the connection after the handshake, and counts as unreachable.
#[test]
fn a_connection_closed_after_the_handshake_is_no_tls_error() {
    let place = ClientDir::new();
    let address = closes_after_handshake(&place);
    let add = [
        "host",
        "add",
        "--ip",
        "10.0.0.7",
        "--hostname",
        "nas.lan",
        "-f",
        "json",
    ];
    let ended = place.run(&[&address], &add);
    ended.refused(5, "UNAVAILABLE");
    assert!(
        ended.stderr.contains("without sending data"),
        "{}",
        ended.stderr
    );
    let node = place.node();
    let added = place.run(&[&address, &node.address], &add);
    assert_eq!(added.json()["hostname"], "nas.lan");
}

/// So a connection that breaks before then never leaves an unknown outcome.
#[test]
fn no_call_is_sent_before_the_first_bytes_of_a_node() {
    let place = ClientDir::new();
    let (sender, frames) = mpsc::channel();
    let address = after_handshake(&place, move |mut tls, mut stream| {
        let mut received = Vec::new();
        loop {
            // Returns `WouldBlock` when all received data is read.
            tls.reader().read_to_end(&mut received).ok();
            if !tls.read_tls(&mut stream).is_ok_and(|bytes| bytes > 0) {
                break;
            }
            tls.process_new_packets().unwrap();
        }
        sender.send(received).unwrap();
    });
    let add = ["host", "add", "--ip", "10.0.0.7", "--hostname", "nas.lan"];
    place
        .run(&[&address], &[&add[..], &["-f", "json"]].concat())
        .refused(5, "UNAVAILABLE");
    let received = frames.recv().unwrap();
    let mut frames = received
        .strip_prefix(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        .unwrap();
    while let [a, b, c, kind, _, _, _, _, _, rest @ ..] = frames {
        assert_ne!(*kind, 1, "HEADERS, which begin a call");
        frames = &rest[u32::from_be_bytes([0, *a, *b, *c]) as usize..];
    }
}

/// Starts a server that closes every connection after the TLS handshake; returns its address.
fn closes_after_handshake(place: &ClientDir) -> String {
    after_handshake(place, |_, _| {})
}

/// Starts a server that calls `then` after every TLS handshake; returns its address.
fn after_handshake(
    place: &ClientDir,
    then: impl Fn(rustls::ServerConnection, TcpStream) + Send + 'static,
) -> String {
    let pair = place.authority.node(&NAMES, Validity::Now);
    let chain = CertificateDer::from_pem_slice(pair.cert.as_bytes()).unwrap();
    let key = PrivateKeyDer::from_pem_slice(pair.key.as_bytes()).unwrap();
    let mut config = rustls::ServerConfig::builder_with_provider(identity::tls::crypto_provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![chain], key)
        .unwrap();
    config.alpn_protocols = vec![b"h2".to_vec()];
    let config = Arc::new(config);
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    thread::spawn(move || {
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut tls = rustls::ServerConnection::new(Arc::clone(&config)).unwrap();
            while tls.is_handshaking() {
                tls.complete_io(&mut stream).unwrap();
            }
            then(tls, stream);
        }
    });
    address
}
