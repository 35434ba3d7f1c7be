//! DNS records: rows of the hosts table that are in no list or file of hosts.

mod answers;
mod texts;
mod twins;

use std::sync::Arc;
use std::time::Duration;

use hosts::limits::RECORDS_MAX;
use hosts::{
    Command, ConflictMode, Decision, Event, Host, HostFields, HostPatch, ImportRow, Outcome,
    Projection, RecordCommand, RecordCounts, RecordImport, RecordType, Rejection, RenderOptions,
    Retention, Sessions, Timestamp, Ttl, finish,
};
use hosts_formats::{Export, FileFormat, Invalid, Rendering};

use crate::world::{World, address, aliases, delete, name, reason, row};

const OPTIONS: RenderOptions = RenderOptions {
    comments: true,
    cluster: None,
};

/// Parses `NAME TYPE DATA`; `!` in front disables the record.
fn record(line: &str) -> HostFields {
    let words: Vec<_> = line.trim_start_matches('!').splitn(3, ' ').collect();
    HostFields {
        enabled: !line.starts_with('!'),
        ..HostFields::parse_record(words[0], words[1], words[2]).unwrap()
    }
}

const fn counts(created: u32, updated: u32, deleted: u32) -> RecordCounts {
    RecordCounts {
        created,
        updated,
        deleted,
    }
}

impl World {
    pub(crate) fn record(&mut self, line: &str) -> Result<Arc<Host>, Rejection> {
        let answer = self.run(&Command::AddHost(record(line)))?;
        Ok(answer.outcome.host().unwrap().clone())
    }

    fn records(&self) -> Vec<String> {
        let line = |it: &Arc<Host>| format!("{} {} {}", it.name(), it.data.kind(), it.data);
        self.hosts.records().map(line).collect()
    }

    /// Imports records, and hosts unless they are `None`. Returns the number of new hosts, and the counts of records.
    fn import_all(
        &mut self,
        hosts: Option<&[&str]>,
        rows: Vec<HostFields>,
        mode: ConflictMode,
    ) -> Result<(u32, RecordCounts), Rejection> {
        let command = Command::ImportHosts {
            rows: hosts
                .iter()
                .copied()
                .flatten()
                .map(|line| row(line).into())
                .collect(),
            mode,
            delete_all: false,
            records: Some(RecordImport {
                rows,
                only: hosts.is_none(),
            }),
        };
        match self.run(&command)?.outcome {
            Outcome::Imported(counts) => Ok((counts.created, counts.records)),
            other => panic!("{other:?}"),
        }
    }

    fn set_level(&mut self) {
        let mut change = self.change(&Command::Withdraw);
        change.events.push(Event::FormatRaised { format: 11 });
        self.apply(&change).unwrap();
    }
}

fn of(lines: &[&str]) -> World {
    let mut world = World::new();
    for line in lines {
        world.record(line).unwrap();
    }
    world
}

fn lines_of_file(bytes: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(bytes);
    text.lines().skip(1).map(str::to_owned).collect()
}

#[test]
fn records_survive_a_restore_and_are_in_no_file_or_count_of_hosts() {
    // A block list is read by id, and an update of its rendering compares ids.
    let mut world = World::new();
    world.set_level();
    let blocked =
        (0..1100).map(|n| HostFields::new(address("0.0.0.0"), name(&format!("ad{n}.test"))));
    world
        .run(&Command::import(blocked.collect(), ConflictMode::Skip))
        .unwrap();
    let before = world.hosts.clone();
    let mut rendering = Rendering::new(&before, &OPTIONS);
    let old = rendering.text().to_vec();
    world.record("*.ads.test A 0.0.0.0").unwrap();
    world.record("ad1.test TXT blocked").unwrap();
    let hosts = &world.hosts;

    let sizes = |it: &Projection| {
        (
            it.len(),
            it.enabled_len(),
            it.hosts().count(),
            it.enabled_digest(),
        )
    };
    assert_eq!(sizes(hosts), sizes(&before));
    assert!(hosts.memory_bytes() > before.memory_bytes());
    rendering.update(hosts);
    let new = rendering.text().to_vec();
    assert_eq!(new, Rendering::new(hosts, &OPTIONS).text().to_vec());
    assert_eq!(lines_of_file(&new), lines_of_file(&old));
    assert_ne!(new, old, "the header makes hooks run");
    for format in [FileFormat::Json, FileFormat::Csv] {
        assert!(Export::new(hosts.clone(), format).eq(Export::new(before.clone(), format)));
    }
    assert_eq!(hosts.rows().count(), hosts.rows_len());
    assert_eq!(
        &Projection::restore(hosts.position(), hosts.rows()).unwrap(),
        hosts
    );
}

#[test]
fn a_cname_is_alone_at_its_name() {
    let mut world = of(&[
        "files.lan CNAME nas.lan",
        "*.apps.lan CNAME nas.lan",
        "!note.lan TXT a",
    ]);
    let nas = world.add("10.0.0.7 nas.lan disk.lan");
    for line in [
        "files.lan CNAME other.lan",
        "files.lan TXT a",
        "files.lan A 10.0.0.8",
        "nas.lan CNAME other.lan",
        "disk.lan CNAME other.lan",
        "note.lan CNAME other.lan",
        "*.apps.lan A 10.0.0.9",
    ] {
        assert_eq!(reason(world.record(line)), "CNAME_CONFLICT", "{line}");
    }
    let patch = HostPatch {
        aliases: Some(aliases("files.lan")),
        ..HostPatch::default()
    };
    assert_eq!(reason(world.update(nas.id, patch)), "CNAME_CONFLICT");
    let both = world.import_all(
        Some(&["10.0.0.8 new.lan"]),
        vec![record("new.lan CNAME nas.lan")],
        ConflictMode::Skip,
    );
    assert_eq!(reason(both), "CNAME_CONFLICT");
    assert_eq!(
        reason(world.record("files.lan CNAME NAS.lan.")),
        "DUPLICATE_RECORD"
    );
    // A wildcard is another name than its domain.
    world.record("apps.lan A 10.0.0.9").unwrap();
    world.record("*.files.lan TXT a").unwrap();

    // Both were decided before either was applied.
    let first = world.change(&Command::AddHost(record("www.lan CNAME nas.lan")));
    let second = world.change(&Command::AddHost(row("10.0.0.8 www.lan")));
    world.apply(&first).unwrap();
    assert_eq!(reason(world.apply(&second)), "CNAME_CONFLICT");
}

#[test]
fn commands_about_hosts_and_about_records_do_not_reach_each_other() {
    let mut world = of(&[
        "a.lan TXT one",
        "a.lan TXT two",
        "a.lan MX 1 b.lan",
        "*.a.lan TXT one",
    ]);
    let (nas, id) = (
        world.add("10.0.0.7 nas.lan"),
        world.record("b.lan TXT x").unwrap().id,
    );
    assert_eq!(reason(world.run(&delete(id))), "NOT_FOUND");
    assert_eq!(reason(world.update(id, HostPatch::default())), "NOT_FOUND");
    let mut update = |id, patch| {
        world.run(&Command::Record(RecordCommand::Update {
            id,
            patch,
            expected: None,
        }))
    };
    assert_eq!(
        reason(update(nas.id, HostPatch::default())),
        "RECORD_NOT_FOUND"
    );
    for patch in [
        HostPatch {
            aliases: Some(aliases("c.lan")),
            ..HostPatch::default()
        },
        HostPatch {
            hostname: Some(name("c.lan")),
            ..HostPatch::default()
        },
        HostPatch {
            site: Some("berlin".parse().ok()),
            ..HostPatch::default()
        },
    ] {
        assert_eq!(reason(update(id, patch)), "INVALID_RECORD");
    }
    let updated = update(
        id,
        HostPatch {
            ttl: Some(Ttl::new(0)),
            ..HostPatch::default()
        },
    )
    .unwrap();
    assert_eq!(updated.outcome.host().unwrap().ttl, Ttl::new(0));
    assert_eq!(world.hosts.position().rendered, updated.revision);

    let set = Command::Record(RecordCommand::DeleteSet {
        name: name("a.lan").into(),
        kind: RecordType::TXT,
        data: None,
    });
    world.run(&set).unwrap();
    assert_eq!(reason(world.run(&set)), "RECORD_NOT_FOUND");
    assert_eq!(
        world.records(),
        [
            "a.lan MX 1 b.lan.",
            "*.a.lan TXT \"one\"",
            "b.lan TXT \"x\""
        ]
    );
}

#[test]
fn an_import_changes_hosts_and_records_together_and_deletes_only_in_its_scope() {
    use ConflictMode::{Exact, Replace, Skip, Strict};
    let mut world = of(&["old.lan TXT a"]);
    let files = record("files.lan CNAME nas.lan");
    let both = world.import_all(
        Some(&["10.0.0.7 nas.lan"]),
        vec![files.clone(), files.clone()],
        Strict,
    );
    assert_eq!(both, Ok((1, counts(1, 0, 0))));
    world.import(&["10.0.0.7 nas.lan"], Exact).unwrap();
    assert_eq!(world.hosts.records_len(), 2);
    let files = || {
        vec![HostFields {
            ttl: Ttl::new(5),
            ..files.clone()
        }]
    };
    assert_eq!(
        reason(world.import_all(None, files(), Strict)),
        "DUPLICATE_RECORD"
    );
    assert_eq!(
        world.import_all(None, files(), Skip),
        Ok((0, counts(0, 0, 0)))
    );
    assert_eq!(
        world.import_all(None, files(), Replace),
        Ok((0, counts(0, 1, 0)))
    );
    assert_eq!(
        world.import_all(None, files(), Exact),
        Ok((0, counts(0, 0, 1)))
    );
    assert_eq!(
        reason(world.import_all(None, Vec::new(), Exact)),
        "DELETES_ALL"
    );
    assert_eq!((world.hosts.len(), world.hosts.records_len()), (1, 1));
}

#[test]
fn the_number_of_records_is_limited() {
    let mut world = World::new();
    let rows = (0..RECORDS_MAX).map(|n| record(&format!("r{n}.lan TXT a")));
    world
        .import_all(None, rows.collect(), ConflictMode::Skip)
        .unwrap();
    assert_eq!(reason(world.record("more.lan TXT a")), "TOO_MANY_RECORDS");
    world.add("10.0.0.7 nas.lan");
}

#[test]
fn sessions_history_and_rollbacks_count_records_apart_from_hosts() {
    let mut world = of(&["files.lan CNAME nas.lan"]);
    let files = world.hosts.records().next().unwrap().clone();
    let made = world
        .run(&Command::CreateSnapshot {
            name: None,
            trigger: None,
        })
        .unwrap();
    let Outcome::SnapshotCreated(snapshot) = made.outcome else {
        panic!()
    };
    assert_eq!(snapshot.hosts, 0);

    let stamp = world.stamp(&Command::Withdraw);
    let mut sessions = Sessions::new(1, Duration::from_secs(900));
    let token = sessions
        .start(
            &world.hosts,
            &stamp.by,
            &stamp.request,
            stamp.at,
            7,
            Duration::ZERO,
        )
        .unwrap();
    let mut session = sessions
        .session(&token, &stamp.by, Duration::ZERO)
        .unwrap()
        .clone();
    for command in [
        Command::Record(RecordCommand::Delete {
            id: files.id,
            expected: None,
        }),
        Command::AddHost(row("10.0.0.7 files.lan")),
        Command::AddHost(record("*.apps.lan A 10.0.0.9")),
    ] {
        session.stage(&command, world.stamp(&command)).unwrap();
    }
    let finished = finish(
        &world.hosts,
        Ok(&session),
        false,
        stamp,
        &Retention::default(),
    );
    let Ok(Decision::Commit(change)) = finished else {
        panic!("{finished:?}")
    };
    let Outcome::Edited(edited) = world.apply(&change).unwrap().answer.outcome else {
        panic!()
    };
    assert_eq!(
        (edited.created, edited.deleted, edited.records),
        (1, 0, counts(1, 0, 1))
    );
    assert!(
        world
            .hosts
            .as_of(made.revision)
            .unwrap()
            .records()
            .eq([&files])
    );

    let back = world.run(&Command::RollBack { to: snapshot.id }).unwrap();
    let Outcome::RolledBack(back) = back.outcome else {
        panic!()
    };
    assert_eq!(
        (back.created, back.deleted, back.records),
        (0, 1, counts(1, 0, 1))
    );
    assert_eq!(world.hosts.host(files.id).unwrap().fields, files.fields);
    assert_eq!(world.hosts.records_len(), 1);
}

#[test]
fn the_ttl_and_the_end_of_a_host_are_in_files_only_if_set_and_updates_keep_them() {
    let mut world = World::new();
    world.add("10.0.0.1 router.lan");
    let export = |world: &World, format| {
        Export::new(world.hosts.clone(), format)
            .collect::<Vec<_>>()
            .concat()
    };
    for format in [FileFormat::Json, FileFormat::Csv] {
        let text = String::from_utf8(export(&world, format)).unwrap();
        assert!(!text.contains("ttl") && !text.contains("expires"), "{text}");
    }
    let (ttl, expires) = (
        Ttl::new(300),
        Some(Timestamp::from_millis(1_800_000_000_123)),
    );
    let guest = HostFields {
        ttl,
        expires,
        ..row("10.0.0.7 guest.lan")
    };
    let added = world.run(&Command::AddHost(guest.clone())).unwrap();
    let id = added.outcome.host().unwrap().id;
    for format in [FileFormat::Json, FileFormat::Csv] {
        let rows = hosts_formats::parse(format, &export(&world, format), Invalid::Reject)
            .unwrap()
            .rows;
        let rows: Vec<_> = rows
            .into_iter()
            .map(|row| ImportRow::from(row).host)
            .collect();
        assert_eq!(rows, [row("10.0.0.1 router.lan"), guest.clone()]);
    }
    let kept = |world: &World| world.hosts.host(id).map(|host| (host.ttl, host.expires));
    world
        .update(
            id,
            HostPatch {
                aliases: Some(aliases("g.lan")),
                ..HostPatch::default()
            },
        )
        .unwrap();
    for mode in [ConflictMode::Replace, ConflictMode::ExactLine] {
        world.import(&["10.0.0.7 guest.lan # new"], mode).unwrap();
        assert_eq!(kept(&world), Some((ttl, expires)));
    }
    world
        .import(&["10.0.0.7 guest.lan"], ConflictMode::Exact)
        .unwrap();
    assert_eq!(kept(&world), Some((None, None)));

    let leases = b"ip,name,ttl,expires_at\n10.0.0.8,tv.lan,auto,2027-01-15T08:00:00.123Z\n";
    let parsed = hosts_formats::parse(FileFormat::Csv, leases, Invalid::Reject).unwrap();
    assert_eq!(parsed.rows[0].host, row("10.0.0.8 tv.lan"));
    assert!(parsed.warnings_total > 0);
}

#[test]
fn every_new_field_is_part_of_the_fingerprint() {
    let nas = row("10.0.0.7 nas.lan");
    let rows = [
        HostFields {
            ttl: Ttl::new(0),
            ..nas.clone()
        },
        HostFields {
            ttl: Ttl::new(1),
            ..nas.clone()
        },
        HostFields {
            expires: Some(Timestamp::from_millis(1)),
            ..nas.clone()
        },
        nas,
        record("*.nas.lan A 10.0.0.7"),
        record("nas.lan PTR a.lan"),
        record("nas.lan CNAME a.lan"),
        record("*.nas.lan CNAME a.lan"),
    ];
    let distinct = std::collections::BTreeSet::from(
        rows.clone().map(|row| Command::AddHost(row).fingerprint()),
    );
    assert_eq!(distinct.len(), rows.len());
}

/// The update that gives a record the data of `line`.
fn set_data(id: hosts::HostId, line: &str) -> Command {
    let patch = HostPatch {
        record: record(line).record().cloned(),
        ttl: Some(Ttl::new(300)),
        ..HostPatch::default()
    };
    let expected = None;
    Command::Record(RecordCommand::Update {
        id,
        patch,
        expected,
    })
}

#[test]
fn new_data_keeps_the_id_and_is_reversed_by_undo_and_rollback() {
    let mut world = World::new();
    let old = world.record("*.apps.lan A 10.0.0.9").unwrap();
    let (name, trigger) = (None, None);
    let made = world.run(&Command::CreateSnapshot { name, trigger });
    let Outcome::SnapshotCreated(made) = made.unwrap().outcome else {
        panic!("no snapshot");
    };
    let moved = set_data(old.id, "*.apps.lan A 10.0.0.10");
    for rolls_back in [false, true] {
        let answer = world.run(&moved).unwrap();
        let new = answer.outcome.host().unwrap();
        assert_eq!((new.id, new.created), (old.id, old.created));
        assert_eq!((new.version, new.ttl), (answer.revision, Ttl::new(300)));
        assert_eq!(world.records(), ["*.apps.lan A 10.0.0.10"]);
        assert_eq!(world.hosts.position().rendered, answer.revision);
        assert!(matches!(world.decide(&moved), Ok(Decision::Unchanged(_))));
        let restored = Projection::restore(world.hosts.position(), world.hosts.rows());
        assert_eq!(restored.unwrap(), world.hosts);

        let back = match rolls_back {
            true => Command::RollBack { to: made.id },
            false => crate::undo::undo(answer.revision),
        };
        world.run(&back).unwrap();
        assert_eq!(world.hosts.host(old.id).unwrap().fields, old.fields);
    }
}

#[test]
fn new_data_must_fit_the_record_and_differ_from_the_others() {
    let mut world = World::new();
    let id = world.record("*.apps.lan A 10.0.0.9").unwrap().id;
    world.record("*.apps.lan A 10.0.0.10").unwrap();
    let text = world.record("nas.lan TXT a").unwrap().id;
    for (id, line, expected) in [
        (id, "*.apps.lan A 10.0.0.10", "DUPLICATE_RECORD"),
        (id, "*.apps.lan AAAA fd00::9", "INVALID_RECORD"),
        (text, "*.nas.lan TXT b", "INVALID_RECORD"),
    ] {
        assert_eq!(reason(world.run(&set_data(id, line))), expected, "{line}");
    }
    let [one, other] = ["a.lan TXT b", "a.lan TXT c"].map(|it| set_data(text, it).fingerprint());
    assert_ne!(one, other);
    let patch = HostPatch {
        lifetime: hosts::Lifetime::from_seconds(60).ok(),
        ..HostPatch::default()
    };
    let expected = None;
    let end = hosts::HostEdit::Update {
        id,
        patch,
        expected,
    };
    let refused = world.run(&Command::Edits(vec![end]));
    assert_eq!(reason(refused), "INVALID_RECORD");
}
