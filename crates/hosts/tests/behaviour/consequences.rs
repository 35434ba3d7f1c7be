//! The consequences of a change, which are the same for each way of making it.

use std::cell::LazyCell;
use std::sync::Arc;

use hosts::{
    Command, ConflictMode, Consequences, Decision, Host, HostEdit, HostFields, HostPatch,
    ImportRow, ImportedFile, Outcome, Projection, RecordCommand, RecordImport, Retention,
    consequences, finish, preview,
};
use hosts_formats::{Export, FileFormat, Invalid, parse};
use proptest::prelude::*;

use crate::sessions::{Leader, alice};
use crate::world::{World, address, between, delete, name, row, update};

fn texts(found: &Consequences) -> Vec<String> {
    let texts = found.shown.iter();
    let mut texts: Vec<_> = texts
        .map(|it| format!("{} {}", it.reason, it.message))
        .collect();
    texts.sort();
    texts
}

/// A line of a hosts file, or `NAME TYPE DATA`.
fn fields(line: &str) -> HostFields {
    match line.split(' ').collect::<Vec<_>>()[..] {
        [name, kind @ ("A" | "AAAA" | "CNAME" | "TXT"), data] => {
            HostFields::parse_record(name, kind, data).unwrap()
        }
        _ => row(line),
    }
}

/// A leader with those of the rows that it accepts.
fn leader(lines: &[impl AsRef<str>]) -> Leader {
    let mut leader = Leader::new(&[]);
    leader.world.raise_level();
    for line in lines {
        drop(leader.world.run(&Command::AddHost(fields(line.as_ref()))));
    }
    leader
}

fn all_rows(hosts: &Projection) -> Vec<&Arc<Host>> {
    hosts.hosts().chain(hosts.records()).collect()
}

fn import(rows: Vec<ImportRow>, records: Vec<HostFields>, mode: ConflictMode) -> Command {
    Command::ImportHosts {
        rows,
        mode,
        delete_all: true,
        records: Some(RecordImport {
            rows: records,
            only: false,
        }),
    }
}

/// Runs a command, and takes its differences and the earlier state from the history, as a node does.
fn run(world: &mut World, command: &Command) -> Vec<String> {
    world.run(command).unwrap();
    of_last_change(&world.hosts)
}

fn of_last_change(hosts: &Projection) -> Vec<String> {
    let change = hosts.change_at(hosts.revision()).unwrap();
    let before = LazyCell::new(|| hosts.as_of(change.previous).unwrap());
    let changed = change.differences.as_deref().unwrap();
    texts(&consequences(&before, hosts, changed, &|_| false))
}

/// Makes the edit in each way, and returns the consequences, which must be the same. `None` if it changes nothing.
fn in_each_way(mut leader: Leader, edit: HostEdit) -> Option<Vec<String>> {
    let start = leader.world.clone();
    let command = match edit.clone() {
        HostEdit::Add(host) => Command::AddHost(host),
        HostEdit::AddExpiring { host, lifetime } => Command::AddExpiring { host, lifetime },
        HostEdit::Update { id, patch, .. } => update(id, patch),
        HostEdit::Delete { id, expected } if start.hosts.host(id)?.is_record() => {
            Command::Record(RecordCommand::Delete { id, expected })
        }
        HostEdit::Delete { id, .. } => delete(id),
        HostEdit::Replace { .. } => panic!("only a plan replaces a row"),
    };
    let decision = start.clone().decide(&command).ok();
    let decision = decision.filter(|it| matches!(it, Decision::Commit(_)))?;
    let mut world = start.clone();
    let expected = run(&mut world, &command);

    let tried = preview(&start.hosts, &decision).unwrap().hosts;
    assert_eq!(texts(&between(&start.hosts, &tried)), expected, "dry run");
    let edits = Command::Edits(vec![edit]);
    assert_eq!(run(&mut start.clone(), &edits), expected, "edits");

    let rows = world.hosts.hosts().map(|host| ImportRow {
        id: Some(host.id),
        ..host.fields.clone().into()
    });
    let records = world.hosts.records().map(|it| it.fields.clone()).collect();
    let file = import(rows.collect(), records, ConflictMode::Exact);
    assert_eq!(run(&mut start.clone(), &file), expected, "import");

    let token = leader.start();
    leader.stage(&token, &command).unwrap();
    let stamp = leader.world.stamp(&Command::Withdraw);
    let session = leader
        .sessions
        .session(&token, &alice(), Default::default());
    let session = session.map(|it| &*it);
    let finished = finish(&start.hosts, session, false, stamp, &Retention::default());
    let Ok(Decision::Commit(change)) = finished else {
        panic!("{finished:?}");
    };
    leader.world.apply(&change).unwrap();
    assert_eq!(of_last_change(&leader.world.hosts), expected, "session");

    let undo = |revision| Command::Undo {
        revision,
        partial: false,
    };
    let revision = world.hosts.revision();
    let (name, trigger) = (None, None);
    let made = world.run(&Command::CreateSnapshot { name, trigger });
    let Outcome::SnapshotCreated(snapshot) = made.unwrap().outcome else {
        panic!("no snapshot");
    };
    let undone = world.run(&undo(revision)).unwrap().revision;
    assert_eq!(run(&mut world.clone(), &undo(undone)), expected, "undo");
    let rollback = Command::RollBack { to: snapshot.id };
    assert_eq!(run(&mut world, &rollback), expected, "rollback");
    Some(expected)
}

#[track_caller]
fn assert_begins(found: &[String], start: &str) {
    let expected = usize::from(!start.is_empty());
    assert!(
        found.len() == expected && found.iter().all(|it| it.starts_with(start)),
        "{found:#?}, not `{start}`"
    );
}

const ROWS: [&str; 6] = [
    "10.0.0.5 nas.lan files.lan",
    "!10.0.0.6 tv.lan",
    "10.0.0.7 wiki.lan",
    "10.0.0.8 proxy.lan",
    "*.apps.lan A 10.0.0.9",
    "docs.lan CNAME wiki.lan",
];

#[test]
fn a_new_row_has_its_consequence_in_each_way() {
    for (line, expected) in [
        ("fd00::5 nas.lan", ""),
        ("10.0.0.9 tv.lan", ""),
        ("!10.0.0.4 nas.lan", ""),
        ("10.0.0.8 a.lan", ""),
        (
            "10.0.0.4 x.lan files.lan",
            "SECOND_ADDRESS files.lan has 2 IPv4 addresses now: 10.0.0.4 and 10.0.0.5",
        ),
        (
            "*.apps.lan A 10.0.0.19",
            "SECOND_ADDRESS *.apps.lan has 2 IPv4 addresses now: 10.0.0.19 and 10.0.0.9",
        ),
        ("*.apps.lan AAAA fd00::9", ""),
        ("10.0.0.19 apps.lan", ""),
        ("*.nas.lan A 10.0.0.19", ""),
        ("*.lan A 10.0.0.9", "COVERS_SEARCH_DOMAIN"),
        ("*.home.arpa CNAME proxy.lan", "COVERS_SEARCH_DOMAIN"),
        ("*.lan TXT a", ""),
        ("fe80::1 router.lan", "LINK_LOCAL fe80::1 is link-local"),
        ("169.254.3.4 router.lan", "LINK_LOCAL"),
        ("::1:2:3:4 laptop.lan", "NO_PREFIX ::1:2:3:4 is a suffix"),
        ("::1 ads.example", ""),
        (":: ads.example", ""),
        ("10.0.0.3 a.local b.local", "MULTICAST_NAME"),
        ("*.x.local A 10.0.0.3", "MULTICAST_NAME"),
        ("10.0.0.3 local.lan", ""),
    ] {
        let found = in_each_way(leader(&ROWS), HostEdit::Add(fields(line)));
        assert_begins(&found.expect(line), expected);
    }
}

#[test]
fn an_update_has_its_consequence_in_each_way() {
    let moved = |ip| HostPatch {
        address: Some(address(ip)),
        ..HostPatch::default()
    };
    let renamed = |to| HostPatch {
        hostname: Some(name(to)),
        ..HostPatch::default()
    };
    let taken =
        "REVERSE_NAME the reverse name of 10.0.0.8 is wiki.lan now, and no longer proxy.lan";
    for (host, patch, expected) in [
        ("wiki.lan", moved("10.0.0.8"), taken),
        ("proxy.lan", moved("10.0.0.7"), ""),
        ("nas.lan", moved("10.0.0.6"), ""),
        ("proxy.lan", renamed("nas.lan"), "SECOND_ADDRESS"),
        ("wiki.lan", renamed("pages.lan"), "LOST_TARGET"),
    ] {
        let leader = leader(&ROWS);
        let id = leader.world.hosts.named(&name(host))[0].id;
        let edit = HostEdit::Update {
            id,
            patch,
            expected: None,
        };
        assert_begins(&in_each_way(leader, edit).unwrap(), expected);
    }
}

const NAME: &str = "(a|b|x\\.w|w)\\.lan|a\\.local";
const ADDRESS: &str = "10\\.0\\.0\\.[123]|fe80::1|::2";

fn any_line() -> impl Strategy<Value = String> {
    prop_oneof![
        3 => ("!?", ADDRESS, NAME).prop_map(|(off, ip, name)| format!("{off}{ip} {name}")),
        1 => (ADDRESS, NAME, NAME).prop_map(|(ip, name, alias)| format!("{ip} {name} {alias}")),
        1 => "\\*\\.(w\\.)?lan A 10\\.0\\.0\\.[12]",
        1 => ("(c|d|y\\.w)\\.lan", NAME).prop_map(|(name, to)| format!("{name} CNAME {to}")),
    ]
}

proptest! {
    #![proptest_config(test_support::cases(256))]

    #[test]
    fn a_random_change_has_the_same_consequences_in_each_way(
        lines in prop::collection::vec(any_line(), 1..10),
        (kind, index) in (0..5, any::<prop::sample::Index>()),
        (line, ip, hostname) in (any_line(), ADDRESS, NAME),
    ) {
        let leader = leader(&lines);
        let old = *index.get(&all_rows(&leader.world.hosts));
        let (id, expected) = (old.id, None);
        let patch = HostPatch {
            address: (kind == 2).then(|| address(&ip)),
            hostname: (kind == 3).then(|| name(&hostname)),
            enabled: (kind == 4).then_some(!old.enabled),
            ..HostPatch::default()
        };
        let edit = match kind {
            0 => HostEdit::Add(fields(&line)),
            1 => HostEdit::Delete { id, expected },
            _ => HostEdit::Update { id, patch, expected },
        };
        in_each_way(leader, edit);
    }
}

#[test]
fn a_new_host_needs_no_earlier_state_and_a_late_retry_no_warning() {
    let mut world = leader(&["10.0.0.5 nas.lan", "10.0.0.6 nas.lan"]).world;
    let host = world.add("10.0.0.4 nas.lan");
    let found = |world: &World| {
        let change = world.hosts.change_at(host.version).unwrap();
        let before = LazyCell::<Projection>::new(|| panic!("the earlier state is read"));
        let changed = change.differences.as_deref().unwrap();
        texts(&consequences(&before, &world.hosts, changed, &|_| false))
    };
    world.add("10.0.0.9 tv.lan");
    let expected =
        "SECOND_ADDRESS nas.lan has 3 IPv4 addresses now: 10.0.0.4 and 10.0.0.5, and 1 more";
    assert_eq!(found(&world), [expected]);
    world.run(&delete(host.id)).unwrap();
    assert_begins(&found(&world), "");
}

#[test]
fn an_import_reports_each_name_once_and_only_if_it_is_new() {
    let mut world = leader(&[
        "10.0.0.5 nas.lan",
        "10.0.0.6 tv.lan x.lan",
        "10.0.0.7 x.lan",
    ])
    .world;
    let mut import = |lines: &[&str]| {
        let before = world.hosts.clone();
        world.import(lines, ConflictMode::Replace).unwrap();
        between(&before, &world.hosts)
    };
    let moved = ["10.0.0.7 nas.lan"];
    assert_begins(&texts(&import(&moved)), "SECOND_ADDRESS nas.lan has 2");
    assert_eq!(import(&moved).total(), 0);
    assert_eq!(import(&["10.0.0.6 tv.lan", "10.0.0.6 x.lan"]).total(), 0);
    assert_eq!(import(&["0.0.0.0 ads.lan", ":: ads.lan"]).total(), 0);
    let thrice = ["10.0.1.1 w.lan", "10.0.1.2 w.lan", "10.0.1.3 w.lan"];
    assert_eq!(import(&thrice).total(), 1);

    let many = (0..300).map(|n| format!("10.2.{}.1 n{}.lan", n / 150, n % 150));
    let many: Vec<_> = many.collect();
    let found = import(&many.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!((found.shown.len(), found.total()), (100, 150));
}

#[test]
fn a_second_import_moves_a_wildcard_and_gives_a_cname_its_new_target() {
    use ConflictMode::{Move, Replace, ReplaceLine, Skip};
    let [old, new, third] = ["9", "19", "29"].map(|it| format!("*.apps.lan A 10.0.0.{it}"));
    let [one, two] = ["one", "two"].map(|it| format!("wiki.lan CNAME {it}.example.org"));
    for (existing, file, mode, expected) in [
        (vec![&old], vec![&new], Move, vec![&new]),
        (vec![&old], vec![&new], Replace, vec![&old, &new]),
        (vec![&old], vec![&new], Skip, vec![&old, &new]),
        (vec![&old], vec![&new, &old], Move, vec![&old, &new]),
        (
            vec![&old, &new],
            vec![&third, &new],
            Move,
            vec![&new, &third],
        ),
        (
            vec![&old, &new],
            vec![&third],
            Move,
            vec![&old, &new, &third],
        ),
        (vec![&one], vec![&two], Move, vec![&two]),
        (vec![&one], vec![&two], Replace, vec![&two]),
        (vec![&one], vec![&two], ReplaceLine, vec![&two]),
    ] {
        let mut world = World::new();
        for line in &existing {
            world.run(&Command::AddHost(fields(line))).unwrap();
        }
        let id = world.hosts.records().next().unwrap().id;
        let parsed = |lines: &[&String]| lines.iter().map(|it| fields(it)).collect::<Vec<_>>();
        world.run(&import(Vec::new(), parsed(&file), mode)).unwrap();
        let records: Vec<_> = world.hosts.records().map(|it| it.fields.clone()).collect();
        assert_eq!(records, parsed(&expected), "{existing:?} {file:?} {mode:?}");
        assert!(world.hosts.host(id).is_some(), "a record keeps its id");
    }
}

#[test]
fn a_row_that_undoes_a_change_after_its_export_is_named() {
    for format in [FileFormat::Csv, FileFormat::Json] {
        let mut world = leader(&[""; 0]).world;
        let [nas, tv, radio] = ["10.0.0.7 nas.lan", "10.0.0.8 tv.lan", "10.0.0.9 radio.lan"]
            .map(|line| world.add(line).id);
        let export: Vec<u8> = Export::new(world.hosts.clone(), format).flatten().collect();
        // The owner of the file changes a host that nobody else has touched.
        let export = String::from_utf8(export)
            .unwrap()
            .replace("radio.lan", "music.lan");
        let parsed = parse(format, export.as_bytes(), Invalid::Reject).unwrap();
        let versions: Vec<_> = parsed.rows.iter().map(|row| row.version).collect();
        let rows: Vec<_> = parsed.rows.into_iter().map(ImportRow::from).collect();
        let moved = HostPatch {
            address: Some(address("10.0.0.17")),
            ..HostPatch::default()
        };
        world.update(nas, moved).unwrap();
        world.by = "admin:root@attic.11";
        world.run(&delete(tv)).unwrap();
        let mut named = || {
            let (before, mut found) = (world.hosts.clone(), Consequences::default());
            let command = import(rows.clone(), Vec::new(), ConflictMode::Skip);
            world.run(&command).unwrap();
            let file = ImportedFile {
                before: &before,
                after: &world.hosts,
                rows: &rows,
                versions: &versions,
                is_list: false,
            };
            file.add_to(&mut found);
            texts(&found)
        };
        let expected = [
            "OUTDATED_ROW nas.lan was changed by editor:alice at revision 5 after the export, and this row replaces the \
             address `10.0.0.17` by `10.0.0.7`. To keep that change, export again",
            "OUTDATED_ROW tv.lan was deleted by root on attic at revision 6 after the export, and this row adds it again \
             with 10.0.0.8. To keep that change, export again",
        ];
        assert_eq!(named(), expected, "{format}");
        assert_begins(&named(), "");
        assert_eq!(world.hosts.host(radio).unwrap().hostname, name("music.lan"));
    }
}
