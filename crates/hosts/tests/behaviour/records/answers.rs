//! What the DNS port looks up, and the warnings about it.

use hosts::failover::{Check, FailoverCommand, Mode, SetFailover, Timing};
use hosts::{Command, Decision, Lookup, RecordWarning, decide};

use super::of;
use crate::world::{World, address, name};

fn found(world: &World, name: &str) -> String {
    let (word, rows) = match world.hosts.lookup(name) {
        Lookup::Rows(rows) => ("rows", rows),
        Lookup::Wildcard(rows) => ("wildcard", rows),
        Lookup::Empty => ("empty", Vec::new()),
        Lookup::Absent => ("absent", Vec::new()),
    };
    rows.iter()
        .fold(word.to_owned(), |text, row| format!("{text} {}", row.data))
}

#[test]
fn a_wildcard_covers_only_names_that_do_not_exist() {
    let world = of(&[
        "*.apps.lan A 10.0.0.9",
        "db.apps.lan A 10.0.0.7",
        "db.apps.lan TXT a",
        "_acme-challenge.web.apps.lan TXT token",
        "!x.off.apps.lan TXT a",
        "!*.old.lan A 10.0.0.9",
        "my-apps.lan A 10.0.0.8",
        "x.myapps.lan A 10.0.0.8",
    ]);
    for (name, expected) in [
        ("a.apps.lan", "wildcard 10.0.0.9"),
        ("a b.c.apps.lan", "wildcard 10.0.0.9"),
        ("*.apps.lan", "wildcard 10.0.0.9"),
        ("off.apps.lan", "wildcard 10.0.0.9"),
        ("db.apps.lan", "rows 10.0.0.7 \"a\""),
        ("web.apps.lan", "empty"),
        ("apps.lan", "empty"),
        ("lan", "empty"),
        ("", "empty"),
        ("x.web.apps.lan", "absent"),
        ("x.db.apps.lan", "absent"),
        ("x.*.apps.lan", "absent"),
        ("x.old.lan", "absent"),
        ("pps.lan", "absent"),
    ] {
        assert_eq!(found(&world, name), expected, "{name}");
    }
    let why = |text| {
        world
            .hosts
            .explain_records(&name(text))
            .map(|it| it.explanation)
    };
    assert_eq!(
        why("x.web.apps.lan").unwrap(),
        "*.apps.lan does not cover it, because _acme-challenge.web.apps.lan exists"
    );
    assert_eq!((why("my-apps.lan"), why("x.old.lan")), (None, None));
    let zone = world.hosts.zone_rows("apps.lan");
    let zone: Vec<_> = zone.map(|(_, row)| row.name().to_string()).collect();
    assert_eq!(
        zone,
        [
            "db.apps.lan",
            "*.apps.lan",
            "db.apps.lan",
            "_acme-challenge.web.apps.lan"
        ]
    );
}

#[test]
fn the_reverse_name_is_the_first_line_and_block_lists_have_none() {
    let mut world = World::new();
    world.set_level();
    for line in [
        "!10.0.0.7 off.lan",
        "10.0.0.7 nas.lan",
        "10.0.0.7 a.lan",
        "0.0.0.0 ad.test",
        "!10.0.1.1 b.lan",
    ] {
        world.add(line);
    }
    let all = world
        .hosts
        .reverse_rows(address("0.0.0.0"), address("255.255.255.255"));
    assert!(all.eq([(address("10.0.0.7"), &name("nas.lan"))]));
    assert!(
        !world
            .hosts
            .has_address_in(address("10.0.1.0"), address("10.0.1.255"))
    );
    let since = world.hosts.position().level.unwrap().since.as_millis() / 1000;
    // The last host is disabled, and changes no answer.
    assert_eq!(u64::from(world.hosts.serial()), since + world.index - 1);
}

#[test]
fn the_default_ttl_is_short_for_a_name_with_a_check_and_a_cname_to_it() {
    let mut world = of(&[
        "*.apps.lan CNAME www.lan",
        "www.lan CNAME db.lan",
        "a.lan CNAME b.lan",
        "b.lan CNAME a.lan",
    ]);
    let check = Check {
        probe: "tcp:80".parse().unwrap(),
        timing: Timing::new(None, None).unwrap(),
    };
    let set = SetFailover::new(
        name("db.lan"),
        None,
        vec![vec![address("10.0.0.7")]],
        Some(check),
        Mode::Failback,
    );
    let set = Command::Failover(FailoverCommand::Set(set.unwrap()));
    let mut stamp = world.stamp(&set);
    stamp.by = "admin:root".parse().unwrap();
    let Ok(Decision::Commit(change)) = decide(&world.hosts, &set, stamp) else {
        panic!()
    };
    world.apply(&change).unwrap();
    for (name, seconds) in [
        ("db.lan", 5),
        ("www.lan", 5),
        ("*.apps.lan", 5),
        ("a.lan", 60),
    ] {
        let row = world.hosts.stored_at(&name.parse().unwrap())[0];
        assert_eq!(world.hosts.ttl(row).seconds(), seconds, "{name}");
    }
}

#[test]
fn unexpected_effects_of_a_record_get_a_warning() {
    for (line, expected) in [
        ("files.lan CNAME nas.lan", ""),
        ("files.lan CNAME x.apps.lan", ""),
        (
            "files.lan CNAME example.net",
            "example.net is no host or record",
        ),
        (
            "_acme-challenge.web.apps.lan TXT token",
            "web.apps.lan exists now, so *.apps.lan no longer",
        ),
        ("web.apps.lan TXT token", "web.apps.lan exists now"),
        ("a.web.apps.lan A 10.0.0.8", "web.apps.lan exists now"),
        ("web.apps.lan A 10.0.0.8", ""),
        ("_acme-challenge.db.apps.lan TXT token", ""),
        ("*.apps.lan AAAA fd00::9", ""),
        (
            "example.com MX 10 nas.lan",
            "dnsmasq now asks the node for all names below example.com",
        ),
        ("example.co.uk TXT a", "dnsmasq now asks"),
        (
            "www.example.org TXT a",
            "dnsmasq now asks the node for www.example.org and",
        ),
        (
            "*.example.org TXT a",
            "dnsmasq now asks the node for all names below",
        ),
        ("own.example.org TXT a", ""),
        ("www.example.org CNAME nas.lan", ""),
        ("www.example.org PTR nas.lan", ""),
        ("_dmarc.example.org TXT a", ""),
        ("*.example.com A 10.0.0.9", ""),
        ("example.com A 10.0.0.9", ""),
        ("nas.lan TXT a", ""),
    ] {
        let mut world = of(&[
            "nas.lan A 10.0.0.7",
            "*.apps.lan A 10.0.0.9",
            "db.apps.lan A 10.0.0.7",
            "own.example.org A 10.0.0.7",
        ]);
        let before = world.hosts.clone();
        let row = world.record(line).unwrap();
        let warnings = RecordWarning::of(&world.hosts, &row);
        assert_eq!(warnings, RecordWarning::of(&before, &row), "{line}");
        assert_eq!(
            warnings.len(),
            usize::from(!expected.is_empty()),
            "{line}: {warnings:?}"
        );
        assert!(
            warnings
                .iter()
                .all(|it| it.to_string().starts_with(expected)),
            "{line}: {warnings:?}"
        );
    }
}
