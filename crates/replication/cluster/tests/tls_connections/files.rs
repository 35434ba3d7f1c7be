//! Certificates and keys that are refused before a port is opened, with a hint for the operator.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use cluster::tls_errors;
use hosts::{Role, Timestamp};
use identity::TlsFiles;
use identity::issue::{Authority, Issued};
use identity::tls::{Tls, TlsError};
use identity::uri_name::Caller;

use rcgen::ExtendedKeyUsagePurpose;

use crate::support::{DAY, ManualClock, NOW, TestCa, cluster_id, days_later, peer};

fn load_at(files: &TlsFiles, now: Timestamp) -> Result<Tls, TlsError> {
    Tls::load(files, ManualClock::at(now))
}

/// A CA and the files of its node 1.
fn node_1() -> (TestCa, TlsFiles) {
    let ca = TestCa::older();
    let files = ca.files(&ca.node(1), ca.authority.ca_pem());
    (ca, files)
}

#[test]
fn valid_files_give_the_identity_and_the_expiry() {
    let (_ca, files) = node_1();
    let tls = load_at(&files, NOW).unwrap();
    assert_eq!(tls.own().peer(), Some(peer(1)));
    assert_eq!(tls.not_after(), days_later(1));
    tls.check_identity(&files, peer(1)).unwrap();
}

#[test]
fn the_certificate_of_another_node_is_refused() {
    let (_ca, files) = node_1();
    let error = load_at(&files, NOW)
        .unwrap()
        .check_identity(&files, peer(2))
        .unwrap_err();
    let text = error.to_string();
    assert!(
        text.contains("cert.pem") && text.contains("/node/1") && text.contains("node 2 of"),
        "{text}"
    );
}

#[test]
fn a_missing_file_is_named() {
    let (ca, files) = node_1();
    for missing in ["cert.pem", "key.pem", "ca.pem"] {
        let moved = ca.path("moved");
        fs::rename(ca.path(missing), &moved).unwrap();
        let error = load_at(&files, NOW).unwrap_err();
        assert!(matches!(error, TlsError::Read { .. }), "{error}");
        assert!(error.to_string().ends_with(missing), "{error}");
        fs::rename(&moved, ca.path(missing)).unwrap();
    }
}

#[test]
fn a_key_that_others_can_read_is_refused() {
    let (_ca, files) = node_1();
    for mode in [0o640, 0o604, 0o644, 0o620, 0o601] {
        fs::set_permissions(&files.key, fs::Permissions::from_mode(mode)).unwrap();
        let text = load_at(&files, NOW).unwrap_err().to_string();
        let remedy = format!("chmod 600 {}", files.key.display());
        assert!(
            text.contains(&remedy) && text.contains(&format!("{mode:04o}")),
            "{text}"
        );
    }
    for mode in [0o600, 0o400] {
        fs::set_permissions(&files.key, fs::Permissions::from_mode(mode)).unwrap();
        load_at(&files, NOW).unwrap();
    }
}

#[test]
fn the_key_of_another_certificate_is_refused() {
    let ca = TestCa::new();
    let mixed = Issued {
        key_pem: ca.node(1).key_pem,
        ..ca.node(1)
    };
    let error = ca.try_load(&mixed).unwrap_err();
    assert!(matches!(error, TlsError::KeyMismatch { .. }), "{error}");
}

#[test]
fn the_validity_of_a_certificate_is_checked_to_the_second() {
    let (_ca, files) = node_1();
    let at = |millis: u64| load_at(&files, Timestamp::from_millis(millis));
    let (first, last) = (NOW.as_millis() - 3_600_000, days_later(1).as_millis());
    at(first).unwrap();
    at(last + 999).unwrap();
    let early = at(first - 1).unwrap_err().to_string();
    assert!(
        early.contains(
            "not valid before 2026-11-20T17:00:00.000Z, and it is 2026-11-20T16:59:59.999Z"
        ),
        "{early}"
    );
    let late = at(last + 1000).unwrap_err().to_string();
    assert!(
        late.contains("cert.pem expired at 2026-11-21T18:00:00.000Z"),
        "{late}"
    );
}

#[test]
fn a_certificate_that_begins_with_its_ca_is_valid_before_the_clock_is_set() {
    let ca = TestCa::new();
    let files = ca.files(&ca.node(1), ca.authority.ca_pem());
    let tls = load_at(&files, Timestamp::from_millis(0)).unwrap();
    assert_eq!(tls.now().to_string(), "2026-11-20T17:00:00.000Z");
    assert_eq!(load_at(&files, days_later(1)).unwrap().now(), days_later(1));
}

#[test]
fn a_certificate_of_another_ca_is_refused() {
    let (ca, other_ca) = (TestCa::new(), TestCa::new());
    let files = ca.files(&ca.node(1), other_ca.authority.ca_pem());
    let error = load_at(&files, NOW).unwrap_err();
    assert!(matches!(error, TlsError::Untrusted { .. }), "{error}");
}

#[test]
fn a_ca_of_the_further_file_counts_as_well() {
    let (ca, other_ca) = (TestCa::new(), TestCa::new());
    let files = ca.files(&ca.node(1), other_ca.authority.ca_pem());
    let more = files.more_cas.as_ref().unwrap();
    fs::write(more, ca.authority.ca_pem()).unwrap();
    load_at(&files, NOW).unwrap();
    fs::write(more, "").unwrap();
    let text = load_at(&files, NOW).unwrap_err().to_string();
    assert!(text.contains("more.pem"), "{text}");
}

#[test]
fn an_expired_ca_is_refused_unless_another_has_taken_over() {
    let old = TestCa::with(Authority::new(cluster_id(), NOW).unwrap());
    let then = days_later(4000);
    let new = TestCa::with(Authority::new(cluster_id(), then).unwrap());
    let issued = new
        .authority
        .issue_node(1, "attic", &[], then, DAY)
        .unwrap();

    let files = new.files(&issued, old.authority.ca_pem());
    let text = load_at(&files, then).unwrap_err().to_string();
    assert!(text.contains("ca.pem expired at 2036-11-20"), "{text}");

    let both = format!("{}{}", old.authority.ca_pem(), new.authority.ca_pem());
    load_at(&new.files(&issued, &both), then).unwrap();
}

#[test]
fn a_certificate_is_valid_until_its_ca_expires() {
    let ca = TestCa::new();
    let (names, long) = (["attic.lan".into()], 5000 * DAY);
    let issued = ca.authority.issue_node(1, "attic", &names, NOW, long);
    let tls = ca.load(&issued.unwrap());
    assert!(tls.not_after() < days_later(4000), "{}", tls.not_after());
}

#[test]
fn only_errors_of_expiry_or_clock_are_transient() {
    let (ca, files) = node_1();
    for at in [
        NOW.as_millis() - 3_600_001,
        days_later(1).as_millis() + 1000,
        0,
    ] {
        let error = load_at(&files, Timestamp::from_millis(at)).unwrap_err();
        assert!(error.is_expiry_or_clock(), "{error}");
    }
    // The right CA has expired: the error must not blame the other one.
    let ending = Authority::new(cluster_id(), NOW).unwrap();
    let then = days_later(4000);
    let issued = ending.issue_node(1, "n1", &[], then, DAY).unwrap();
    let new = Authority::new(cluster_id(), then).unwrap();
    let both = format!("{}{}", ending.ca_pem(), new.ca_pem());
    let error = load_at(&ca.files(&issued, &both), then).unwrap_err();
    assert!(error.is_expiry_or_clock(), "{error}");
    let error = load_at(&ca.files(&issued, new.ca_pem()), then).unwrap_err();
    assert!(matches!(error, TlsError::Untrusted { .. }), "{error}");
    assert!(!error.is_expiry_or_clock());

    let good = ca.files(&ca.node(1), ca.authority.ca_pem());
    let other = load_at(&good, NOW).unwrap().check_identity(&good, peer(2));
    assert!(!other.unwrap_err().is_expiry_or_clock());
    for name in ["cert.pem", "key.pem", "ca.pem"] {
        for content in [Some("nothing"), None] {
            let good = fs::read(ca.path(name)).unwrap();
            match content {
                Some(content) => fs::write(ca.path(name), content).unwrap(),
                None => fs::remove_file(ca.path(name)).unwrap(),
            }
            assert!(
                !load_at(&files, NOW).unwrap_err().is_expiry_or_clock(),
                "{name}"
            );
            fs::write(ca.path(name), good).unwrap();
            fs::set_permissions(ca.path(name), fs::Permissions::from_mode(0o600)).unwrap();
        }
    }
}

#[test]
fn a_client_certificate_is_loaded_as_such() {
    let ca = TestCa::new();
    let tls = ca.load(&ca.client(Role::Viewer, "bob"));
    assert_eq!(tls.own().actor().to_string(), "viewer:bob");
    let files = ca.files(&ca.client(Role::Viewer, "bob"), ca.authority.ca_pem());
    tls.check_identity(&files, peer(1)).unwrap_err();
}

#[test]
fn a_node_certificate_without_server_usage_is_refused() {
    let ca = TestCa::new();
    let uri = Caller::from(peer(1)).to_string();
    let only_calls = ca.odd(&[&uri], &[ExtendedKeyUsagePurpose::ClientAuth]);
    let error = ca.try_load(&only_calls).unwrap_err();
    assert!(
        matches!(
            error,
            TlsError::Purpose {
                usage: "serverAuth",
                ..
            }
        ),
        "{error}"
    );
}

#[test]
fn files_with_other_content_are_refused() {
    let (ca, files) = node_1();
    let refused = |name: &str, content: &[u8]| {
        let path = ca.path(name);
        let good = fs::read(&path).unwrap();
        fs::write(&path, content).unwrap();
        let text = tls_errors::explain(&load_at(&files, NOW).unwrap_err());
        fs::write(&path, good).unwrap();
        assert!(text.contains(name), "{text}");
        text
    };
    for name in ["cert.pem", "ca.pem"] {
        assert!(refused(name, b"").contains("no certificate in PEM"));
        assert!(refused(name, b"\xff\xfe").contains("no certificate in PEM"));
        assert!(refused(name, b"-----BEGIN CERTIFICATE-----\n").contains("not PEM"));
        assert!(
            refused(
                name,
                b"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"
            )
            .contains("certificate 1")
        );
        assert!(refused(name, &[b'\n'; 1024 * 1024 + 1]).contains("longer than 1048576 bytes"));
    }
    assert!(
        refused("key.pem", ca.node(1).cert_pem.as_bytes()).contains("no unencrypted private key")
    );
    assert!(
        refused(
            "key.pem",
            b"-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n"
        )
        .contains("no unencrypted private key")
    );
    assert!(
        refused(
            "key.pem",
            b"-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"
        )
        .contains("cannot be used")
    );
    load_at(&files, NOW).unwrap();
}
