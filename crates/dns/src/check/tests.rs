use super::*;
use hosts::format::hosts_file;
use hosts::{Command, ConflictMode, Decision, Projection, Stamp, Timestamp, decide};

/// The names of a hosts file whose lines are separated by `;`. A host with a comment is disabled.
fn names(file: &str) -> Names {
    let rows = hosts_file::parse(file.replace(';', "\n").as_bytes())
        .unwrap()
        .rows;
    let mut hosts: Vec<_> = rows.into_iter().map(|row| row.host).collect();
    hosts
        .iter_mut()
        .for_each(|host| host.enabled = host.comment.is_none());
    let command = Command::import(hosts, ConflictMode::Skip);
    let stamp = Stamp {
        at: Timestamp::from_millis(1),
        by: "editor:alice".parse().unwrap(),
        from: None,
        request: "r1".parse().unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 1 << 64,
    };
    let mut projection = Projection::new();
    if let Decision::Commit(change) = decide(&projection, &command, stamp).unwrap() {
        projection.apply(Revision::new(1), &change).unwrap();
    }
    Names::of(&projection)
}

/// A check whose first round has ended, after further files at the revisions from 2 on.
fn after(first: &str, files: &[&str]) -> Check {
    let mut check = Check::new(Revision::new(1), names(first));
    check.end();
    for (revision, file) in (2..).zip(files) {
        check.written(Revision::new(revision), names(file));
    }
    check
}

/// The mismatch of a resolver that has this file; empty if it is right.
fn judged(check: &Check, file: &str) -> String {
    let has = names(file);
    let queries = check.queries().into_iter();
    let answers = queries.map(|query| (query.name.clone(), has.data(&query.name)));
    check
        .judge(&answers.collect())
        .err()
        .map(|wrong| wrong.to_string())
        .unwrap_or_default()
}

fn asked(check: &Check) -> Vec<String> {
    let text = |query: Ask| format!("{} {}", query.name.as_str(), query.kind);
    check.queries().into_iter().map(text).collect()
}

#[test]
fn an_answer_has_the_new_addresses_and_no_removed_one() {
    let check = after("10.0.0.7 db.lan", &["10.0.0.8 db.lan"]);
    for (resolver, mismatch) in [
        ("10.0.0.8 db.lan", ""),
        ("10.0.0.8 db.lan;10.0.0.99 db.lan", ""),
        (
            "10.0.0.7 db.lan",
            "answers db.lan with 10.0.0.7 instead of 10.0.0.8",
        ),
        (
            "10.0.0.7 db.lan;10.0.0.8 db.lan",
            "answers db.lan with 10.0.0.7, 10.0.0.8 instead of 10.0.0.8",
        ),
        (
            "10.0.0.8 other.lan",
            "answers db.lan with no address instead of 10.0.0.8",
        ),
    ] {
        assert_eq!(judged(&check, resolver), mismatch);
    }
}

#[test]
fn only_changed_names_and_their_families_are_asked() {
    let before = "10.0.0.1 same.lan;10.0.0.2 moves.lan;10.0.0.3 off.lan # off";
    let check = after(before, &["10.0.0.1 same.lan alias.lan;fd00::2 moves.lan"]);
    assert_eq!(
        asked(&check),
        ["alias.lan A", "moves.lan A", "moves.lan AAAA"]
    );
    let many: String = (1..99).map(|n| format!("10.0.0.{n} h{n}.lan;")).collect();
    assert_eq!(asked(&after("", &[&many])).len(), NAMES_MAX);
}

#[test]
fn a_change_of_no_name_needs_no_round() {
    let check = after("10.0.0.1 a.lan", &["10.0.0.1 a.lan;10.0.0.2 b.lan # off"]);
    assert_eq!(
        (check.round(), check.answered()),
        (None, Some(Revision::new(2)))
    );
}

#[test]
fn a_disabled_name_is_asked_beside_one_that_must_resolve() {
    let before = "10.0.0.1 a.lan;10.0.0.2 b.lan";
    let check = after(before, &["10.0.0.1 a.lan;10.0.0.2 b.lan # off"]);
    assert_eq!(judged(&check, "10.0.0.1 a.lan"), "");
    assert_eq!(
        judged(&check, before),
        "still answers the deleted name b.lan with 10.0.0.2"
    );
    assert!(judged(&check, "10.0.0.2 b.lan").starts_with("answers a.lan with no address"));
}

#[test]
fn a_resolver_that_follows_a_stream_of_changes_ends_each_round() {
    let (one, two, three) = ("10.0.0.1 a.lan", "10.0.0.2 a.lan", "10.0.0.3 a.lan");
    let mut check = after(one, &[two, three, two]);
    assert_ne!(judged(&check, one), "");
    assert_eq!(judged(&check, three), "");
    check.end();
    // The last write has not been answered yet.
    assert_eq!(check.answered(), Some(Revision::new(2)));
    assert_ne!(judged(&check, three), "");
    assert_eq!(judged(&check, two), "");
    check.end();
    assert_eq!(
        (check.round(), check.answered()),
        (None, Some(Revision::new(4)))
    );
}

#[test]
fn a_name_that_is_added_and_deleted_during_a_round_must_not_resolve() {
    let (base, with) = ("10.0.0.2 a.lan", "10.0.0.2 a.lan;10.0.0.3 b.lan");
    let mut check = after("10.0.0.1 a.lan", &[base, with, base]);
    check.end();
    assert!(judged(&check, with).contains("deleted name b.lan"));
}

#[test]
fn a_round_has_the_name_of_its_revision_however_many_have_waited() {
    let lines: Vec<_> = (1..=7).map(|n| format!("10.0.0.{n} h{n}.lan")).collect();
    let files: Vec<_> = (1..=7).map(|count| lines[..count].join(";")).collect();
    let later: Vec<_> = files[1..].iter().map(String::as_str).collect();
    let mut check = after(&files[0], &later);
    check.end();
    assert_eq!(check.round(), Some(Revision::new(7)));
    assert!(judged(&check, &files[5]).contains("h7.lan"));
    assert_eq!(judged(&check, &files[6]), "");
}

#[test]
fn changed_records_are_asked_if_they_reach_the_resolver() {
    let state = |rows: &str, domain: &str| {
        let projection = crate::answer::tests::projection(&format!("nas.lan A 10.0.0.7;{rows}"));
        Names::of(&projection).with_records_in([domain.to_owned()].into())
    };
    let check_of = |rows, domain| {
        let mut check = Check::new(Revision::new(1), state("", domain));
        check.end();
        check.written(Revision::new(2), state(rows, domain));
        check
    };
    let rows = "*.apps.lan CNAME nas.lan; t.example TXT hello; 7.0.0.10.in-addr.arpa PTR nas.lan";
    let wildcard = [
        "router-hosts-check.apps.lan A",
        "router-hosts-check.apps.lan CNAME",
    ];
    assert_eq!(asked(&check_of(rows, "lan")), wildcard);
    assert_eq!(
        asked(&check_of(rows, ""))[..],
        [&["t.example TXT"], &wildcard[..]].concat()
    );
    assert_eq!(check_of(rows, "home").round(), None);
    // Rebind protection removes the address.
    assert_eq!(
        judged(&check_of("*.apps.lan A 10.0.0.9", ""), "10.0.0.7 nas.lan"),
        "answers router-hosts-check.apps.lan with no address instead of 10.0.0.9"
    );
    assert!(judged(&check_of("t.lan TXT hello", ""), "").ends_with("instead of TXT \"hello\""));
}
