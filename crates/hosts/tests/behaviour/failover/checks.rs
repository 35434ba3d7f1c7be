//! Texts and ranges of checks, sites and addresses.

use std::time::Duration;

use hosts::failover::{InvalidPolicy, Probe};

use super::*;

#[test]
fn a_probe_is_shown_in_its_canonical_form() {
    for (text, shown) in [
        ("tcp:5432", "tcp:5432"),
        ("TCP:0080", "tcp:80"),
        ("http:8008/primary", "http:8008/primary"),
        ("http:80", "http:80/"),
        ("https:65535/a?b=c:d", "https:65535/a?b=c:d"),
    ] {
        assert_eq!(Probe::parse(text).unwrap().to_string(), shown);
    }
}

#[test]
fn an_invalid_probe_is_rejected_with_the_correct_form() {
    let longest = format!("http:80/{}", "a".repeat(255));
    assert!(Probe::parse(&longest).is_ok());
    for (text, hint) in [
        ("", "tcp:PORT"),
        ("5432", "tcp:PORT"),
        ("tcp:", "tcp:PORT"),
        ("tcp:+80", "tcp:PORT"),
        ("tcp:80/", "tcp:PORT"),
        ("udp:53", "tcp:PORT"),
        ("http://10.0.0.7/health", "without an address"),
        ("tcp:10.0.0.7:80", "without an address"),
        ("tcp:0", "1 to 65535"),
        ("tcp:65536", "1 to 65535"),
        ("http:80/a b", "%20"),
        ("http:80/\r\nHost: other", "visible ASCII"),
        ("http:80/ü", "visible ASCII"),
        ("http:80/#top", "no `#`"),
        (&format!("{longest}a"), "at most 256"),
    ] {
        let error = Probe::parse(text).unwrap_err().to_string();
        assert!(error.contains(hint), "{text:?}: {error}");
    }
}

#[test]
fn the_timeout_is_the_interval_by_default_and_both_are_bounded() {
    let of = |interval, timeout| {
        let timing = Timing::from_millis(interval, timeout).ok()?;
        Some((timing.interval_ms(), timing.timeout_ms()))
    };
    assert_eq!(of(None, None), Some((1000, 1000)));
    assert_eq!(of(Some(100), None), Some((100, 100)));
    assert_eq!(of(Some(60_000), Some(10)), Some((60_000, 10)));
    for (interval, timeout) in [(99, 100), (60_001, 100), (100, 9), (100, 60_001)] {
        assert_eq!(of(Some(interval), Some(timeout)), None);
    }
    let error = Timing::new(Some(Duration::MAX), None).unwrap_err();
    assert!(error.to_string().contains("from 100ms to 1min"), "{error}");
}

#[test]
fn a_site_is_one_word_in_lower_case() {
    assert_eq!(Site::parse("Berlin-2_a").unwrap().as_str(), "berlin-2_a");
    assert!(Site::parse(&"a".repeat(63)).is_ok());
    for text in ["", "-", "-a", "=a", "a b", "a.b", "köln", &"a".repeat(64)] {
        assert!(Site::parse(text).is_err(), "{text}");
    }
}

#[test]
fn the_addresses_of_a_name_must_fit_its_mode() {
    let new =
        |pools: Vec<Vec<Address>>, mode| SetFailover::new(name(DB), None, pools, None, mode).err();
    let (a, b) = (address(A), address(B));
    let many = |count| (0..count).map(|n| vec![address(&format!("10.1.0.{n}"))]);
    assert_eq!(new(many(64).collect(), Mode::STAY), None);
    for (pools, mode, error) in [
        (vec![], Mode::Failback, InvalidPolicy::Addresses),
        (
            vec![vec![a], vec![]],
            Mode::Failback,
            InvalidPolicy::Addresses,
        ),
        (many(65).collect(), Mode::Failback, InvalidPolicy::Addresses),
        (
            vec![vec![a, b], vec![a]],
            Mode::Failback,
            InvalidPolicy::Repeated(a),
        ),
        (
            vec![vec![a, b]],
            Mode::Autonomous,
            InvalidPolicy::AutonomousWithoutCheck,
        ),
        (
            vec![vec![a]],
            Mode::Elected,
            InvalidPolicy::ElectedWithoutCheck,
        ),
    ] {
        assert_eq!(new(pools, mode), Some(error));
    }
}

#[test]
fn only_the_address_of_one_machine_is_checked() {
    let mut world = World::new();
    for ip in [
        "0.0.0.0",
        "0.1.2.3",
        "169.254.1.1",
        "::ffff:169.254.1.1",
        "224.0.0.1",
        "255.255.255.255",
        "::",
        "fe80::1",
        "ff02::1",
    ] {
        let refused = world.admin(&set(DB, "", &[A, ip], "tcp:80", Mode::Failback));
        assert_eq!(reason(refused), "INVALID_TARGET", "{ip}");
    }
    let mut world = pair(Mode::Failback);
    let patch = HostPatch {
        address: Some(address("224.0.0.1")),
        ..HostPatch::default()
    };
    let moved = world.admin(&update(world.db_at(A).id, patch));
    assert_eq!(reason(moved), "INVALID_TARGET");
}
