//! Exact imports: afterwards the hosts equal the file.

use hosts::ConflictMode::{Exact, ExactLine};
use hosts::{
    Command, ConflictMode, HostFields, HostId, ImportCounts, ImportRow, Outcome, Rejection, Tag,
    Tags, preview,
};
use proptest::prelude::*;

use crate::world::{World, line, reason, row};

fn import(
    world: &mut World,
    lines: &[&str],
    mode: ConflictMode,
    delete_all: bool,
) -> Result<ImportCounts, Rejection> {
    let command = Command::ImportHosts {
        rows: lines.iter().map(|line| row(line).into()).collect(),
        mode,
        delete_all,
        records: None,
    };
    match world.run(&command)?.outcome {
        Outcome::Imported(counts) => Ok(counts),
        other => panic!("not imported: {other:?}"),
    }
}

#[test]
fn hosts_that_are_not_in_the_file_are_deleted() {
    for mode in [Exact, ExactLine] {
        let mut world = World::new();
        let nas = world.add("10.0.0.5 nas.lan old.lan");
        world.add("10.0.0.6 tv.lan");
        world.add("10.0.0.7 nas.lan");
        let lines = ["10.0.0.5 nas.lan new.lan", "10.0.0.8 tv.lan"];
        let counts = import(&mut world, &lines, mode, false).unwrap();
        assert_eq!(
            (counts.processed, counts.created, counts.updated),
            (2, 1, 1)
        );
        assert_eq!((counts.skipped, counts.deleted), (0, 2));
        assert_eq!(world.lines(), lines);
        assert!(world.hosts.host(nas.id).is_some());

        let revision = world.hosts.revision();
        let again = import(&mut world, &lines, mode, false).unwrap();
        assert_eq!((again.skipped, again.deleted), (2, 0));
        assert_eq!(world.hosts.revision(), revision);
    }
}

/// A hosts file cannot contain disabled hosts, so their absence means nothing. JSON and CSV contain them.
#[test]
fn an_exact_hosts_file_keeps_disabled_hosts_and_enables_those_it_lists() {
    let disabled = ["!10.0.0.5 nas.lan", "!10.0.0.6 tv.lan", "!10.0.0.7 b.lan"];
    let mut world = World::new();
    for line in disabled {
        world.add(line);
    }
    let lines = ["10.0.0.5 nas.lan", "10.0.0.7 a.lan b.lan"];
    let counts = import(&mut world, &lines, ExactLine, false).unwrap();
    assert_eq!((counts.updated, counts.deleted), (2, 0));
    assert_eq!(
        world.lines(),
        [
            "10.0.0.5 nas.lan",
            "!10.0.0.6 tv.lan",
            "10.0.0.7 a.lan b.lan"
        ]
    );
    let counts = import(&mut world, &lines, Exact, false).unwrap();
    assert_eq!(counts.deleted, 1);
    assert_eq!(world.lines(), lines);
}

#[test]
fn a_line_that_joins_hosts_replaces_the_first_and_keeps_its_tags() {
    let mut world = World::new();
    let tagged = |line: &str, tag: &str| HostFields {
        tags: Tags::new(vec![Tag::parse(tag).unwrap()]).unwrap(),
        ..row(line)
    };
    for host in [
        tagged("10.0.0.5 a.lan", "a"),
        tagged("10.0.0.5 b.lan", "b"),
        tagged("!10.0.0.5 c.lan d.lan", "c"),
    ] {
        world.run(&Command::AddHost(host)).unwrap();
    }
    let lines = ["10.0.0.5 b.lan a.lan d.lan"];
    let counts = import(&mut world, &lines, ExactLine, false).unwrap();
    assert_eq!((counts.updated, counts.deleted), (1, 2));
    assert_eq!(world.lines(), lines);
    let host = world.hosts.hosts().next().unwrap();
    assert_eq!(host.tags, tagged("10.0.0.5 b.lan", "b").tags);
}

#[test]
fn only_a_permitted_import_deletes_all_hosts() {
    let mut world = World::new();
    assert_eq!(import(&mut world, &[], Exact, false).unwrap().deleted, 0);
    world.add("10.0.0.5 nas.lan");
    assert_eq!(reason(import(&mut world, &[], Exact, false)), "DELETES_ALL");
    // A single host can be replaced by another one.
    let other = ["10.0.0.9 other.lan"];
    assert_eq!(import(&mut world, &other, Exact, false).unwrap().deleted, 1);

    for lines in [&[][..], &other] {
        let mut world = World::new();
        world.add("10.0.0.5 nas.lan");
        world.add("!10.0.0.6 tv.lan");
        let refused = import(&mut world, lines, Exact, false);
        assert_eq!(reason(refused), "DELETES_ALL");
        // The disabled host remains, and nothing is published unless there is another host.
        let refused = import(&mut world, lines, ExactLine, false);
        assert_eq!(refused.is_err(), lines.is_empty());
        if lines.is_empty() {
            import(&mut world, lines, ExactLine, true).unwrap();
        }
        assert_eq!(world.hosts.len(), 1 + lines.len());
        import(&mut world, lines, Exact, true).unwrap();
        assert_eq!(world.lines(), lines);
    }
}

#[test]
fn a_preview_lists_each_change_in_the_order_of_the_hosts_file() {
    let mut world = World::new();
    world.add("10.0.0.7 b.lan");
    world.add("10.0.0.5 nas.lan");
    world.add("10.0.0.6 tv.lan");
    let command = Command::ImportHosts {
        rows: [
            "10.0.0.9 c.lan",
            "10.0.0.6 tv.lan",
            "10.0.0.5 nas.lan x.lan",
        ]
        .map(|line| row(line).into())
        .into(),
        mode: Exact,
        delete_all: false,
        records: None,
    };
    let decision = world.decide(&command).unwrap();
    let seen = preview(&world.hosts, &decision).unwrap();
    let text = |host: &Option<std::sync::Arc<hosts::Host>>| host.as_ref().map(|host| line(host));
    let differences = seen.differences.iter();
    let differences: Vec<_> = differences
        .map(|change| (text(&change.before), text(&change.after)))
        .collect();
    let some = |line: &str| Some(line.to_owned());
    assert_eq!(
        differences,
        [
            (some("10.0.0.5 nas.lan"), some("10.0.0.5 nas.lan x.lan")),
            (some("10.0.0.7 b.lan"), None),
            (None, some("10.0.0.9 c.lan")),
        ]
    );
    world.run(&command).unwrap();
    let previewed: Vec<_> = seen.hosts.hosts().map(|host| line(host)).collect();
    assert_eq!(previewed, world.lines());
}

/// Existing hosts, and the rows of a file. Each row is a place with some of its names, and perhaps the id of a host.
fn hosts_and_rows() -> impl Strategy<Value = (Vec<HostFields>, Vec<(HostFields, usize)>)> {
    let names = proptest::sample::subsequence(vec!["a", "b", "c", "d", "e"], 1..4);
    let host = (1..4_u8, names, any::<bool>()).prop_map(|(place, names, enabled)| HostFields {
        enabled,
        ..row(&format!("10.0.0.{place} {}", names.join(" ")))
    });
    let rows = proptest::collection::vec((host.clone(), 0..12_usize), 0..8);
    (proptest::collection::vec(host, 0..8), rows)
}

proptest! {
    #![proptest_config(test_support::cases(256))]

    #[test]
    fn after_an_exact_import_the_hosts_equal_the_file((existing, rows) in hosts_and_rows()) {
        let mut world = World::new();
        for host in existing {
            // Some share a name with an earlier one.
            let _refused = world.run(&Command::AddHost(host));
        }
        let ids: Vec<HostId> = world.hosts.hosts().map(|host| host.id).collect();
        let mut taken = std::collections::BTreeSet::new();
        let mut known = std::collections::BTreeSet::new();
        let mut file: Vec<ImportRow> = Vec::new();
        for (host, id) in rows {
            let names: Vec<_> = host.names().map(|name| (host.address().unwrap(), name.clone())).collect();
            if names.iter().all(|name| !taken.contains(name)) {
                taken.extend(names);
                let id = ids.get(id).copied().filter(|id| known.insert(*id));
                file.push(ImportRow { id, ..ImportRow::from(host) });
            }
        }
        let before = world.hosts.len();
        let command = Command::ImportHosts { rows: file.clone(), mode: Exact, delete_all: true, records: None, };
        let answer = world.run(&command).expect("rows without conflicts");
        let Outcome::Imported(counts) = answer.outcome else { panic!("not an import") };
        let mut expected: Vec<HostFields> = file.iter().map(|row| row.host.clone()).collect();
        expected.sort_by_key(|host| (host.address().unwrap(), host.hostname.clone()));
        let found: Vec<HostFields> = world.hosts.hosts().map(|host| host.fields.clone()).collect();
        prop_assert_eq!(found, expected);
        for ImportRow { id, host, .. } in &file {
            if let Some(id) = id {
                prop_assert_eq!(world.hosts.owner(host.address().unwrap(), &host.hostname), Some(*id));
            }
        }
        let [created, deleted] = [counts.created, counts.deleted].map(|n| usize::try_from(n).unwrap());
        prop_assert_eq!(before + created - deleted, file.len());
    }
}
