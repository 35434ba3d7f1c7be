use super::*;
use hosts::{Command, ConflictMode, Decision, Projection, Stamp, Timestamp, decide};
use hosts_formats::hosts_file;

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
        clock: None,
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
    let mut check = Check::new(Revision::new(1), names(first), Scope::All, &BTreeSet::new());
    check.end();
    for (revision, file) in (2..).zip(files) {
        let changed = check.written(Revision::new(revision), names(file));
        check.choose_sample(changed, &BTreeSet::new());
    }
    check
}

/// The mismatches of a resolver that has this file, the one that concerns the file first.
fn mismatches(check: &Check, file: &str) -> Vec<Mismatch> {
    let judge = |query: &Ask| {
        let mut data = names(file).data(&query.name);
        data.retain(|it| it.kind() == query.kind);
        let (code, alias) = (Some(0), None);
        check.judge(
            query,
            &Answer {
                code,
                data,
                alias,
                is_relayed: false,
            },
        )
    };
    let mut all: Vec<_> = check.queries().iter().filter_map(judge).collect();
    all.sort_by_key(|one| !one.is_of_file);
    all
}

/// The first mismatch; empty if the resolver is right.
fn judged(check: &Check, file: &str) -> String {
    let all = mismatches(check, file);
    all.first().map(Mismatch::to_string).unwrap_or_default()
}

fn asked(check: &Check) -> Vec<String> {
    let text = |query: Ask| format!("{} {}", query.name, query.kind);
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
            "answers db.lan with no data instead of 10.0.0.8",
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
    let mut check = after(before, &["10.0.0.1 a.lan;10.0.0.2 b.lan # off"]);
    check.begin();
    assert_eq!(judged(&check, "10.0.0.1 a.lan"), "");
    assert_eq!(
        judged(&check, before),
        "still answers the deleted name b.lan with 10.0.0.2"
    );
    assert!(judged(&check, "10.0.0.2 b.lan").starts_with("answers a.lan with no data"));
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
fn a_name_that_the_resolver_overrides_is_no_fault_of_the_file() {
    let mut check = after("10.0.0.1 a.lan", &["10.0.0.1 a.lan;10.0.0.2 b.lan"]);
    let of_file = |check: &Check, file| -> Vec<_> {
        let all = mismatches(check, file).into_iter();
        all.map(|one| one.is_of_file).collect()
    };
    assert_eq!(of_file(&check, "10.0.0.1 a.lan"), [true]);
    assert_eq!(of_file(&check, "0.0.0.0 b.lan"), [false]);
    let own_line =
        ["10.0.0.2", "127.0.1.1"].map(|it| Data::parse(RecordType::A, false, it).unwrap());
    let answer = Answer {
        data: own_line.into(),
        ..Answer::default()
    };
    assert!(
        check
            .judge(&check.queries()[0], &answer)
            .is_some_and(|it| !it.is_of_file)
    );
    // As a sample, the name fails no later change.
    check.end();
    check.begin();
    assert_eq!(
        (asked(&check), judged(&check, "0.0.0.0 b.lan")),
        (vec!["b.lan A".into()], "".into())
    );
    check.end();
    check.choose_sample(Vec::new(), &[Hostname::parse("b.lan").unwrap()].into());
    check.begin();
    assert_eq!(asked(&check), ["a.lan A"]);
}

#[test]
fn the_new_address_of_a_sample_shows_that_the_file_is_read() {
    let mut check = after("10.0.0.7 db.lan", &[]);
    check.begin();
    check.written(Revision::new(2), names("10.0.0.8 db.lan"));
    let of_file = |file| mismatches(&check, file)[0].is_of_file;
    assert!(!of_file("10.0.0.7 db.lan;10.0.0.8 db.lan"));
    assert!(of_file("10.0.0.1 other.lan"));
}

#[test]
fn a_cname_of_the_resolver_is_no_fault_of_the_file() {
    let check = after("10.0.0.7 db.lan", &["10.0.0.8 db.lan"]);
    let query = &check.queries()[0];
    let of_file = |is_relayed| {
        let answer = Answer {
            code: Some(0),
            data: names("10.0.0.5 db.lan").data(&query.name),
            alias: Some(Hostname::parse("cam.lan").unwrap()),
            is_relayed,
        };
        check.judge(query, &answer).unwrap().is_of_file
    };
    assert!(!of_file(false));
    assert!(of_file(true));
}

#[test]
fn changed_records_are_asked_beside_a_host_that_only_the_file_has() {
    let check_of = |rows: &str| {
        let state = |rows| {
            let all = format!("nas.lan A 10.0.0.7; tv.lan A 10.0.0.8; tv.lan TXT x;{rows}");
            Names::of(&crate::answer::tests::projection(&all))
        };
        let mut check = Check::new(Revision::new(1), state(""), Scope::All, &BTreeSet::new());
        check.end();
        check.written(Revision::new(2), state(rows));
        check
    };
    assert_eq!(
        asked(&check_of(
            "*.apps.lan CNAME nas.lan; 7.0.0.10.in-addr.arpa PTR nas.lan"
        )),
        [
            "7.0.0.10.in-addr.arpa PTR",
            "*.apps.lan A",
            "*.apps.lan CNAME",
            "nas.lan A"
        ]
    );
    // Rebind protection removes the address.
    let filtered = mismatches(&check_of("*.apps.lan A 10.0.0.9"), "10.0.0.7 nas.lan");
    let text = "answers *.apps.lan with no data instead of 10.0.0.9".to_owned();
    assert_eq!(
        filtered,
        [Mismatch {
            text,
            is_of_file: false
        }]
    );
}

#[test]
fn each_round_at_a_router_asks_a_name_of_each_of_its_domains() {
    let domains = ["lan", "home.arpa", "internal", "empty"].map(|it| it.parse().unwrap());
    let (scope, none) = (
        Scope::Domains(Zones::new(domains.into(), true)),
        BTreeSet::new(),
    );
    let rows =
        "nas.lan A 10.0.0.5; *.apps.home.arpa A 10.0.0.6; x.internal A 10.0.0.7; a.corp A 10.0.0.8";
    let names = |rows: &str| Names::of(&crate::answer::tests::projection(rows));
    let mut check = Check::new(Revision::new(1), names(rows), scope, &none);
    let all = ["*.apps.home.arpa A", "x.internal A", "nas.lan A"];
    assert_eq!(asked(&check), all);
    let faults = mismatches(&check, "10.0.0.7 x.internal");
    assert_eq!(
        Vec::from_iter(faults.iter().map(|it| it.is_of_file)),
        [true; 2]
    );

    check.end();
    check.choose_sample(Vec::new(), &none);
    check.begin();
    assert_eq!(asked(&check), all, "an idle round");
}

#[test]
fn no_message_shows_the_name_of_a_probe() {
    let wildcard = RecordName {
        hostname: "apps.lan".parse().unwrap(),
        wildcard: true,
    };
    assert_eq!(
        shown(super::asked(&wildcard).unwrap().as_str()),
        "*.apps.lan"
    );
    let unique = format!("x1.{}", port_sample(&Zones::default()).as_str());
    assert_eq!(shown(&unique), "a test record in internal");
    assert_eq!(shown("port.lan"), "port.lan");
}
