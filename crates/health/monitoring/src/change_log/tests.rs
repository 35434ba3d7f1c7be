use super::*;
use hosts::trust::MemberNames;
use hosts::{
    Address, Command, Comment, Data, Decision, Difference, Host, HostFields, HostId, Hostname,
    RecordType, RequestId, Stamp, Timestamp, decide,
};

fn host(name: &str) -> HostFields {
    HostFields::new(
        Address::parse("10.0.0.7").unwrap(),
        Hostname::parse(name).unwrap(),
    )
}

/// A state in which each of the callers has added one host.
fn added_by(callers: impl IntoIterator<Item = String>) -> Projection {
    let mut hosts = Projection::new();
    for (revision, caller) in (1_u64..).zip(callers) {
        let command = Command::AddHost(host(&format!("h{revision}.lan")));
        let stamp = Stamp {
            at: Timestamp::from_millis(1_800_000_000_000 + revision),
            clock: None,
            by: format!("editor:{caller}").parse().unwrap(),
            from: None,
            request: RequestId::parse(&revision.to_string()).unwrap(),
            since: None,
            fingerprint: command.fingerprint(),
            seed: revision.into(),
        };
        let Decision::Commit(change) = decide(&hosts, &command, stamp).unwrap() else {
            panic!("a new host needs a change");
        };
        hosts.apply(Revision::new(revision), &change).unwrap();
    }
    hosts
}

fn revisions(batch: &Batch<'_>) -> Vec<u64> {
    batch
        .changes
        .iter()
        .map(|(change, _)| change.revision.get())
        .collect()
}

/// The summary of a change with these rows, each before and after.
fn summary_of(rows: Vec<[Option<HostFields>; 2]>) -> String {
    let stored = |fields| {
        Arc::new(Host {
            id: HostId::from_u128(1),
            fields,
            version: Revision::new(1),
            created: Timestamp::default(),
            updated: Timestamp::default(),
        })
    };
    let differences = rows.into_iter().map(|[before, after]| Difference {
        before: before.map(stored),
        after: after.map(stored),
    });
    let hosts = added_by(["alice".to_owned()]);
    let (change, request) = Batch::after(Revision::new(0), &hosts).changes[0];
    let change = HistoryEntry {
        differences: Some(differences.collect()),
        ..change.clone()
    };
    summary::of_change(&change, request, &Labels::new(&hosts, MemberNames::new()))
}

#[test]
fn a_batch_has_only_the_new_changes_in_their_order() {
    let hosts = added_by(vec!["alice".to_owned(); 3]);
    for (after, expected) in [(0, &[1, 2, 3][..]), (2, &[3]), (3, &[]), (9, &[])] {
        let batch = Batch::after(Revision::new(after), &hosts);
        assert_eq!(revisions(&batch), expected);
        assert_eq!(batch.omitted(), None);
    }
}

#[test]
fn a_flood_is_counted_and_does_not_hide_another_caller() {
    let mut callers = vec!["robot".to_owned(); 201];
    callers[6] = "alice".to_owned();
    let hosts = added_by(callers);
    let batch = Batch::after(Revision::new(0), &hosts);
    assert_eq!(revisions(&batch)[..2], [7, 152]);
    assert!(batch.omitted().unwrap().contains("omits 150 changes"));

    let hosts = added_by((0..=LINES_MAX).map(|number| format!("robot{number}")));
    let batch = Batch::after(Revision::new(0), &hosts);
    assert_eq!((batch.changes.len(), batch.skipped), (LINES_MAX, 1));
}

#[test]
fn deletions_and_updates_are_named_before_additions() {
    let wildcard = HostFields {
        data: Data::parse(RecordType::A, true, "10.0.0.9").unwrap(),
        ..host("apps.lan")
    };
    let moved = HostFields {
        data: Address::parse("10.0.0.8").unwrap().into(),
        comment: Some(Comment::parse("private").unwrap()),
        ..host("nas.lan")
    };
    let mut rows = vec![[None, Some(host("a"))]; 10];
    rows.push([Some(host("nas.lan")), Some(moved)]);
    rows.push([Some(wildcard), None]);
    assert_eq!(
        summary_of(rows),
        "add by editor:alice: deleted *.apps.lan A 10.0.0.9; changed nas.lan 10.0.0.7 to 10.0.0.8 (comment); \
         added a 10.0.0.7; added a 10.0.0.7; added a 10.0.0.7; 7 more"
    );
}

#[test]
fn a_host_with_a_new_id_is_not_called_deleted() {
    let disabled = HostFields {
        enabled: false,
        ..host("b")
    };
    let rows = vec![
        [None, Some(host("a"))],
        [Some(host("a")), None],
        [Some(host("b")), None],
        [Some(host("c")), None],
        [None, Some(disabled)],
    ];
    assert_eq!(
        summary_of(rows),
        "add by editor:alice: deleted c 10.0.0.7; disabled b 10.0.0.7; recreated a 10.0.0.7"
    );
}

#[test]
fn the_text_of_a_user_stays_one_bounded_line() {
    let text = "a\r\n<3>\u{1b}[2J\u{2028}".repeat(19);
    let rdata = [&[u8::try_from(text.len()).unwrap()][..], text.as_bytes()].concat();
    let record = HostFields {
        data: Data::from_wire(RecordType::TXT, false, &rdata).unwrap(),
        ..host("note.lan")
    };
    let line = summary_of(vec![[None, Some(record)]; 1000]);
    assert!(!line.contains(hosts::breaks_a_line), "{line}");
    assert!(line.len() < 1024 && line.ends_with("995 more"), "{line}");
}
