//! Tests of `cert`, and of the renewal of the client certificate.

use crate::fake_server::FakeServer;
use crate::pki::Pair;
use crate::run::{ClientDir, Setup};
use hosts::{Role, Timestamp};
use identity::clock::{Clock as _, SystemClock};
use identity::issue::{Authority, Subject};
use identity::uri_name::{Caller, ClusterId};
use identity::x509::Certificate;
use rustls_pki_types::CertificateDer;
use rustls_pki_types::pem::PemObject as _;
use serde_json::json;
use std::fs;
use std::time::Duration;

#[test]
fn the_own_certificate_and_its_authority_are_shown_without_a_node() {
    let place = ClientDir::new();
    let shown = place.run(&["127.0.0.1:1"], &["cert", "show"]).json();
    let own = &shown["certificate"];
    assert_eq!(
        own["identity"],
        "router-hosts://01ARYZ6S41TSV4RRFFQ69G5FAV/admin/alice"
    );
    assert_eq!(own["valid_from"], "2020-01-01T00:00:00.000Z");
    assert_eq!(own["valid_until"], "2120-01-01T00:00:00.000Z");
    let authorities = shown["authorities"].as_array().unwrap();
    assert_eq!(authorities.len(), 1);
    assert_eq!(authorities[0]["sha256"].as_str().unwrap().len(), 64);
    let table = place.run(&["127.0.0.1:1"], &["cert", "show", "-f", "table"]);
    assert!(table.stdout.contains("admin/alice"), "{}", table.stdout);
}

#[test]
fn with_unknown_clients_a_name_is_revoked_in_every_role_with_a_warning() {
    let setup = Setup::new();
    let revoked = setup.run("cert revoke bob");
    let warning = &revoked.stderr;
    assert!(warning.contains("the name is not checked"), "{warning}");
    let revoked = revoked.json();
    let roles = ["admin:bob", "editor:bob", "viewer:bob"];
    assert_eq!(revoked, json!({ "revoked": roles, "revision": 3 }));
    let one = setup.run("cert revoke editor:bob").json();
    assert_eq!(one["revoked"], json!(["editor:bob"]));
    let methods: Vec<_> = setup.node.calls().iter().map(|call| call.0).collect();
    assert_eq!(methods, ["Revoke"; 4]);
}

const DAY: u64 = 24 * 60 * 60;

#[test]
fn a_certificate_that_the_cluster_has_issued_is_renewed_by_the_next_command() {
    let days_ago =
        |days: u64| Timestamp::from_millis(SystemClock.now().as_millis() - days * DAY * 1000);
    let cluster = ClusterId::from_u128(7);
    let authority = Authority::new(cluster, days_ago(300)).unwrap();
    let year = Duration::from_secs(365 * DAY);
    let node = authority.issue_node(1, "n1", &["127.0.0.1".into()], days_ago(1), year);
    let client = authority.issue_client(Role::Admin, "alice", days_ago(1), year);
    let (node, client) = (node.unwrap(), client.unwrap());
    let subject = Subject {
        identity: Caller::client(cluster, Role::Admin, "alice").unwrap(),
        addresses: Vec::new(),
    };
    let parsed = |pem: &str| {
        let der = CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        Certificate::parse(&der).unwrap()
    };
    let key = parsed(&client.cert_pem).public_key;
    let signed = |days| authority.sign(&subject, &key, days_ago(days)).unwrap();

    let place = ClientDir::new();
    place.write("ca.pem", authority.ca_pem());
    let pair = Pair {
        cert: node.cert_pem,
        key: node.key_pem,
    };
    let node = FakeServer::start(&pair, authority.ca_pem());
    let stored = || fs::read_to_string(place.path("client.pem")).unwrap();
    let list = || {
        let listed = place.run(&[&node.address], &["host", "list", "-f", "json"]);
        assert_eq!(listed.json(), json!([]));
    };

    // It has 300 of 400 days left.
    place.become_client(&Pair {
        cert: signed(100),
        key: client.key_pem.clone(),
    });
    list();
    assert!(node.calls().iter().all(|(method, _)| *method != "Renew"));

    let old = signed(250);
    place.become_client(&Pair {
        cert: old.clone(),
        key: client.key_pem.clone(),
    });
    node.renews("no certificate");
    list();
    assert_eq!(stored(), old);
    let new = signed(0);
    node.renews(&new);
    list();
    assert_eq!(stored(), new);
    list();
    let renewals = node.calls();
    let renewals = renewals.iter().filter(|(method, _)| *method == "Renew");
    assert_eq!(renewals.count(), 2);

    // On request it is renewed before it is due, and a failure is an error.
    let renew = |client| place.run(&[&node.address], &["cert", "renew", client]);
    let other = renew("viewer:sink").stderr;
    assert!(
        other.contains("of admin:alice, not of viewer:sink"),
        "{other}"
    );
    node.renews("no certificate");
    assert!(renew("admin:alice").stderr.contains("the old one stays"));
    assert_eq!(stored(), new);
    let requested = signed(1);
    node.renews(&requested);
    let shown = renew("admin:alice").json();
    assert_eq!(
        shown["certificate"]["valid_until"],
        parsed(&requested).not_after.to_string()
    );
    assert_eq!(stored(), requested);

    // Neither kind of renewal writes into a pipe.
    for (command, succeeds) in [(["cert", "renew"], false), (["host", "list"], true)] {
        let piped = [["--cert=/dev/stdin", "-v"], command].concat();
        let ended = place.run_with(&[&node.address], &piped, old.as_bytes());
        let stderr = ended.stderr;
        assert!(stderr.contains("/dev/stdin is no file"), "{stderr}");
        assert_eq!(ended.status == 0, succeeds);
    }

    // A key in the same file stays.
    let key = &client.key_pem;
    for combined in [format!("{new}{key}"), format!("{key}{new}")] {
        fs::write(place.path("client.pem"), combined).unwrap();
        renew("admin:alice").json();
        assert_eq!(stored(), format!("{requested}{key}"));
    }
}

#[test]
fn an_external_certificate_is_not_renewed() {
    let refusal = Setup::new().run("cert renew").stderr;
    assert!(refusal.contains("renew it with your CA"), "{refusal}");
}
