//! What the DNS port looks up, and the warnings about it.

use hosts::failover::{Check, FailoverCommand, Mode, SetFailover, Timing};
use hosts::{Command, Decision, HostPatch, Lookup, Projection, consequences, decide};

use super::of;
use crate::world::{World, address, aliases, delete, name};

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
        "a.web.apps.lan TXT token",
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
        "*.apps.lan does not cover it, because a.web.apps.lan exists"
    );
    assert_eq!((why("my-apps.lan"), why("x.old.lan")), (None, None));
    let zone = world.hosts.zone_rows("apps.lan");
    let zone: Vec<_> = zone.map(|(_, row)| row.name().to_string()).collect();
    assert_eq!(
        zone,
        ["db.apps.lan", "*.apps.lan", "db.apps.lan", "a.web.apps.lan"]
    );
}

#[test]
fn underscore_labels_below_a_name_do_not_hide_the_wildcard() {
    let world = of(&[
        "*.apps.lan A 10.0.0.9",
        "_acme-challenge.wiki.apps.lan TXT token",
        "_acme-challenge.a.b.apps.lan TXT token",
        "printer._ipp._tcp.office.apps.lan TXT a",
        "_acme-challenge.db.apps.lan TXT token",
        "x.db.apps.lan TXT a",
        "_acme-challenge.tv.lan TXT token",
    ]);
    let covered = "wildcard 10.0.0.9";
    for (name, expected) in [
        ("wiki.apps.lan", covered),
        ("x.wiki.apps.lan", covered),
        ("_other.wiki.apps.lan", covered),
        ("a.b.apps.lan", covered),
        ("b.apps.lan", covered),
        ("office.apps.lan", covered),
        ("_acme-challenge.wiki.apps.lan", "rows \"token\""),
        ("x._acme-challenge.wiki.apps.lan", "absent"),
        ("_ipp._tcp.office.apps.lan", "empty"),
        ("db.apps.lan", "empty"),
        ("tv.lan", "empty"),
    ] {
        assert_eq!(found(&world, name), expected, "{name}");
    }
    for (text, cause) in [
        ("db.apps.lan", "x.db.apps.lan"),
        (
            "x._acme-challenge.wiki.apps.lan",
            "_acme-challenge.wiki.apps.lan",
        ),
    ] {
        let why = world.hosts.explain_records(&name(text)).unwrap();
        assert!(
            why.explanation.contains(&format!("because {cause} exists")),
            "{why:?}"
        );
    }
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

/// The reason and the message of each warning. A lease has the names `laptop.lan` and `phone.web.lan`.
fn warnings(before: &Projection, after: &Projection) -> Vec<String> {
    let is_leased = |name: &str| ["laptop.lan", "phone.web.lan"].contains(&name);
    let found = consequences(&before, after, &after.changed_since(before), &is_leased);
    let found = found.shown.into_iter();
    found
        .map(|it| format!("{} {}", it.reason, it.message))
        .collect()
}

#[track_caller]
fn assert_begin(found: &[String], expected: &[&str]) {
    let mut found = found.to_vec();
    found.sort();
    let begins = found
        .iter()
        .zip(expected)
        .all(|(text, start)| text.starts_with(start));
    assert!(
        begins && found.len() == expected.len(),
        "{found:#?}, not {expected:#?}"
    );
}

#[test]
fn unexpected_effects_of_a_new_row_get_a_warning() {
    let hides = "HIDES_WILDCARD web.apps.lan exists now, so *.apps.lan no longer";
    for (line, expected) in [
        ("files.lan CNAME nas.lan", ""),
        ("files.lan CNAME x.apps.lan", ""),
        ("work.lan CNAME laptop.lan", ""),
        (
            "files.lan CNAME example.net",
            "UNKNOWN_TARGET example.net is no host",
        ),
        (
            "*.web.lan CNAME proxy.web.lan",
            "CNAME_LOOP *.web.lan has no address",
        ),
        ("*.web.lan CNAME phone.web.lan", ""),
        ("b.lan CNAME a.lan", "CNAME_LOOP b.lan"),
        ("!b.lan CNAME a.lan", ""),
        ("_acme-challenge.web.apps.lan TXT token", ""),
        ("web.apps.lan TXT token", hides),
        ("a.web.apps.lan A 10.0.0.8", hides),
        ("*.web.apps.lan A 10.0.0.8", hides),
        ("web.apps.lan A 10.0.0.8", ""),
        (
            "web.apps.lan AAAA fd00::8",
            "HIDES_WILDCARD web.apps.lan exists now, so *.apps.lan no longer gives it an IPv4 address",
        ),
        ("db.apps.lan AAAA fd00::8", ""),
        ("web.apps.lan CNAME nas.lan", ""),
        ("_acme-challenge.db.apps.lan TXT token", ""),
        ("_acme-challenge.apps.lan TXT token", ""),
        ("*.apps.lan AAAA fd00::9", ""),
        ("example.com MX 10 nas.lan", ""),
        ("www.example.net TXT a", ""),
        ("a.www.example.net TXT a", "HIDES_WILDCARD www.example.net"),
        ("own.example.org TXT a", ""),
        ("www.example.org CNAME nas.lan", ""),
        ("*.example.com A 10.0.0.9", ""),
        ("*.example.net AAAA fd00::9", ""),
        ("example.com A 10.0.0.9", ""),
        ("nas.lan TXT a", ""),
    ] {
        let mut world = of(&[
            "nas.lan A 10.0.0.7",
            "*.apps.lan A 10.0.0.9",
            "db.apps.lan A 10.0.0.7",
            "own.example.org A 10.0.0.7",
            "*.example.net A 10.0.0.9",
            "a.lan CNAME b.lan",
        ]);
        let before = world.hosts.clone();
        world.record(line).unwrap();
        let found = warnings(&before, &world.hosts);
        assert_begin(
            &found,
            Some(expected).filter(|it| !it.is_empty()).as_slice(),
        );
    }
}

#[test]
fn a_chain_gets_a_warning_if_it_is_longer_than_an_answer() {
    let mut world = of(&["c0.lan A 10.0.0.7"]);
    for n in 1..=9 {
        let before = world.hosts.clone();
        world
            .record(&format!("c{n}.lan CNAME c{}.lan", n - 1))
            .unwrap();
        let found = warnings(&before, &world.hosts);
        assert_eq!(found.len(), usize::from(n == 9), "{n}: {found:?}");
    }
}

#[test]
fn a_host_that_loses_a_name_gets_a_warning_for_each_record_that_leads_to_it() {
    let lines = [
        "nas.lan A 10.0.0.5",
        "backup.lan CNAME nas.lan",
        "copy.lan CNAME backup.lan",
        "*.files.lan CNAME nas.lan",
        "_ftp._tcp.lan SRV 0 0 21 ftp.files.lan",
        "_smb._tcp.lan SRV 0 0 445 nas.lan",
        "lan MX 10 nas.lan",
        "!off.lan CNAME nas.lan",
        "9.0.0.10.in-addr.arpa PTR nas.lan",
        "deleted.lan CNAME nas.lan",
        "other.lan CNAME x.nas.lan",
        "proxy.web.lan A 10.0.0.6",
        "*.web.lan CNAME proxy.web.lan",
        "two.lan A 10.0.0.7",
        "two.lan AAAA fd00::7",
        "laptop.lan A 10.0.0.8",
        "*.apps.lan A 10.0.0.9",
        "db.apps.lan A 10.0.0.10",
        "a.lan CNAME two.lan",
        "b.lan CNAME laptop.lan",
        "c.lan CNAME db.apps.lan",
    ];
    let after = |host: &str, patch: Option<HostPatch>| {
        let mut world = of(&lines);
        let id_of = |world: &World, text: &str| world.hosts.stored_at(&text.parse().unwrap())[0].id;
        let (id, expected) = (id_of(&world, "deleted.lan"), None);
        let deletion = hosts::RecordCommand::Delete { id, expected };
        world.run(&Command::Record(deletion)).unwrap();
        let (before, id) = (world.hosts.clone(), id_of(&world, host));
        let update = |patch| Command::UpdateHost {
            id,
            patch,
            expected,
        };
        world
            .run(&patch.map_or_else(|| delete(id), update))
            .unwrap();
        warnings(&before, &world.hosts)
    };
    let renamed = HostPatch {
        hostname: Some(name("storage.lan")),
        ..HostPatch::default()
    };
    let disabled = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    for patch in [None, Some(renamed.clone()), Some(disabled)] {
        assert_begin(
            &after("nas.lan", patch),
            &[
                "LOST_TARGET the CNAME record of *.files.lan points to nas.lan, which has no address",
                "LOST_TARGET the CNAME record of backup.lan points to nas.lan",
                "LOST_TARGET the CNAME record of copy.lan points to backup.lan",
                "LOST_TARGET the MX record of lan points to nas.lan",
                "LOST_TARGET the SRV record of _ftp._tcp.lan points to ftp.files.lan",
                "LOST_TARGET the SRV record of _smb._tcp.lan points to nas.lan",
            ],
        );
    }
    // The wildcard now covers its own target.
    assert_begin(
        &after("proxy.web.lan", None),
        &["LOST_TARGET the CNAME record of *.web.lan"],
    );
    let with_alias = HostPatch {
        aliases: Some(aliases("nas.lan")),
        ..renamed
    };
    assert_begin(&after("nas.lan", Some(with_alias)), &[]);
    for still_answered in ["two.lan", "laptop.lan", "db.apps.lan"] {
        assert_begin(&after(still_answered, None), &[]);
    }
}
