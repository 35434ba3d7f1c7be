//! Records with the data of DNS records, TTLs and ends.

use std::sync::Arc;

use bytes::Bytes;
use hosts::{
    Answer, Change, Command, ConflictMode, DeleteReason, EditCounts, Event, Host, HostFields,
    HostPatch, ImportCounts, Outcome, RecordCommand, RecordCounts, RecordImport, RecordName,
    RecordRejection, RecordType, Rejection, Reply, Revision, RollbackCounts, Timestamp, Ttl,
};
use raft_store::record::{self, Proposal};

use super::frozen;
use super::samples::{a_host, change, facts, id};

const END: Option<Timestamp> = Some(Timestamp::from_millis(1_795_197_600_000));
const RECORDS: RecordCounts = RecordCounts {
    created: 1,
    updated: 2,
    deleted: 3,
};

fn wildcard() -> HostFields {
    HostFields::parse_record("*.apps.lan", "SRV", "1 2 445 nas.lan").unwrap()
}

/// A record, a host with a TTL, and one with an end.
fn rows() -> [(&'static str, Arc<Host>); 3] {
    let [mut record, mut ttl, mut end] = [a_host(), a_host(), a_host()];
    record.fields.data = wildcard().data;
    record.fields.aliases = wildcard().aliases;
    ttl.fields.ttl = Ttl::new(0);
    end.fields.expires = END;
    [("record", record), ("ttl", ttl), ("end", end)].map(|(name, row)| (name, Arc::new(row)))
}

fn assert_new_format(name: &str, bytes: &Bytes, start: usize) {
    assert_eq!(bytes[start..start + 2], [8, 11], "{name}");
}

#[test]
fn every_change_and_row_with_a_record_a_ttl_or_an_end_has_the_new_format() {
    let (old, new) = (Ttl::new(0), Ttl::new(300));
    let mut events = vec![
        (
            "ttl_changed".to_owned(),
            Event::TtlChanged {
                id: id(7),
                old,
                new,
            },
        ),
        (
            "end_changed".to_owned(),
            Event::ExpiryChanged {
                id: id(7),
                old: END,
                new: None,
            },
        ),
    ];
    for (name, row) in rows() {
        frozen(
            &format!("row_host_{name}"),
            &*row,
            record::encode_host_row,
            record::decode_host_row,
        );
        let fields = row.fields.clone();
        let (id, reason) = (row.id, DeleteReason::Requested);
        events.extend([
            (format!("{name}_created"), Event::HostCreated { id, fields }),
            (
                format!("{name}_deleted"),
                Event::HostDeleted {
                    id,
                    reason,
                    old: row.clone(),
                },
            ),
            (
                format!("{name}_restored"),
                Event::HostRestored { host: row },
            ),
        ]);
    }
    for (name, event) in events {
        let change = Change {
            events: vec![event],
            reply: Reply::Updated(id(7)),
            ..change()
        };
        let (name, proposal) = (
            format!("proposal_{name}"),
            Proposal::Change { term: 3, change },
        );
        assert_new_format(&name, &record::encode_proposal(&proposal), 1);
        frozen(
            &name,
            &proposal,
            record::encode_proposal,
            record::decode_proposal,
        );
    }
}

#[test]
fn every_command_with_a_record_a_ttl_or_an_end_has_the_new_format() {
    let (id, expected) = (id(7), Some(Revision::new(41)));
    let update = |ttl, expires| Command::UpdateHost {
        id,
        patch: HostPatch {
            ttl,
            expires,
            ..HostPatch::default()
        },
        expected,
    };
    let import = |row: HostFields, records| Command::ImportHosts {
        rows: vec![row.into()],
        mode: ConflictMode::Replace,
        delete_all: false,
        records,
    };
    let patch = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    let (name, kind, data) = (
        wildcard().name(),
        RecordType::SRV,
        wildcard().record().cloned(),
    );
    for (name, command) in [
        ("add_record", Command::AddHost(wildcard())),
        ("update_ttl", update(Some(Ttl::new(300)), None)),
        ("update_no_ttl", update(Some(None), None)),
        ("update_end", update(None, Some(END))),
        (
            "import_ttl",
            import(
                HostFields {
                    ttl: Ttl::new(5),
                    ..facts()
                },
                None,
            ),
        ),
        (
            "import_records",
            import(
                facts(),
                Some(RecordImport {
                    rows: vec![wildcard()],
                    only: true,
                }),
            ),
        ),
        (
            "record_update",
            Command::Record(RecordCommand::Update {
                id,
                patch,
                expected,
            }),
        ),
        (
            "edits",
            Command::Edits(vec![
                hosts::HostEdit::Add(facts()),
                hosts::HostEdit::Update {
                    id,
                    patch: HostPatch::default(),
                    expected,
                },
                hosts::HostEdit::Delete { id, expected: None },
            ]),
        ),
        (
            "edits_if_unchanged",
            Command::IfUnchanged {
                since: Revision::new(5),
                import: Command::Edits(vec![hosts::HostEdit::Replace {
                    id,
                    fields: facts(),
                }])
                .into(),
            },
        ),
        (
            "import_if_unchanged",
            Command::IfUnchanged {
                since: Revision::new(0),
                import: import(facts(), None).into(),
            },
        ),
        (
            "record_delete",
            Command::Record(RecordCommand::Delete { id, expected }),
        ),
        (
            "record_delete_set",
            Command::Record(RecordCommand::DeleteSet { name, kind, data }),
        ),
    ] {
        let name = format!("command_{name}");
        assert_new_format(&name, &record::encode_command(&command), 0);
        frozen(
            &name,
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn every_answer_and_rejection_about_records_has_the_new_format() {
    use RecordRejection as Is;
    let records = RECORDS;
    let back = RollbackCounts {
        backup: None,
        hosts: 4,
        created: 0,
        updated: 0,
        deleted: 0,
        records,
    };
    let outcomes = [
        (
            "imported",
            Outcome::Imported(ImportCounts {
                records,
                ..ImportCounts::default()
            }),
        ),
        (
            "edited",
            Outcome::Edited(EditCounts {
                records,
                ..EditCounts::default()
            }),
        ),
        ("rolled_back", Outcome::RolledBack(back)),
    ];
    for (name, outcome) in outcomes
        .into_iter()
        .chain(rows().map(|(name, row)| (name, Outcome::Added(row))))
    {
        let (name, revision) = (format!("answer_dns_{name}"), Revision::new(42));
        let answer = Answer { revision, outcome };
        assert_new_format(&name, &record::encode_answer(&answer), 0);
        frozen(&name, &answer, record::encode_answer, record::decode_answer);
    }
    let (name, kind) = (
        || "*.apps.lan".parse::<RecordName>().unwrap(),
        RecordType::TXT,
    );
    for (file, rejection) in [
        (
            "duplicate",
            Is::Duplicate {
                name: name(),
                kind,
                existing: id(7),
            },
        ),
        ("cname", Is::CnameNotAlone { name: name() }),
        ("not_found", Is::NotFound { name: name(), kind }),
        ("unknown_id", Is::UnknownId { id: id(7) }),
        ("too_many", Is::TooMany),
        ("host_field", Is::HostField),
    ] {
        let (file, rejection) = (
            format!("rejection_record_{file}"),
            Rejection::Record(rejection),
        );
        assert_new_format(&file, &record::encode_rejection(&rejection), 0);
        frozen(
            &file,
            &rejection,
            record::encode_rejection,
            record::decode_rejection,
        );
    }
}

#[test]
fn an_update_with_a_lifetime_or_new_data_has_format_13() {
    let (id, expected) = (id(7), None);
    let patch = HostPatch {
        lifetime: hosts::Lifetime::from_seconds(60).ok(),
        ..HostPatch::default()
    };
    let edit = hosts::HostEdit::Update {
        id,
        patch: patch.clone(),
        expected,
    };
    let update = Command::UpdateHost {
        id,
        patch,
        expected,
    };
    let patch = HostPatch {
        record: wildcard().record().cloned(),
        ..HostPatch::default()
    };
    let data = RecordCommand::Update {
        id,
        patch,
        expected,
    };
    for (name, command) in [
        ("command_update_lifetime", update),
        ("command_edits_lifetime", Command::Edits(vec![edit])),
        ("command_record_data", Command::Record(data)),
    ] {
        assert_eq!(record::command_format(&command), 13, "{name}");
        frozen(
            name,
            &command,
            record::encode_command,
            record::decode_command,
        );
    }
}

#[test]
fn the_rejection_of_localhost_keeps_its_bytes() {
    let name = "localhost".parse().unwrap();
    frozen(
        "rejection_localhost",
        &Rejection::Record(RecordRejection::Localhost { name }),
        record::encode_rejection,
        record::decode_rejection,
    );
}
