//! The change history: content, retention, and errors for removed changes. `snapshot_model` compares it with full
//! copies.

use hosts::{
    Change, ChangeSearch, Command, ConflictMode, Event, HistoryUnavailable, HostFields, HostPatch,
    Labels, Outcome, PastRow, Projection, RestoreError, Retention, Revision, Row, Timestamp,
    decide_within, limits,
};
use std::time::Instant;

use crate::world::{World, delete, name, row, update};

fn rename(to: &str) -> HostPatch {
    HostPatch {
        hostname: Some(name(to)),
        ..HostPatch::default()
    }
}

fn restored(hosts: &Projection) -> Projection {
    Projection::restore(hosts.position(), hosts.rows()).expect("its own rows")
}

/// The change as a leader without support for histories would make it.
fn earlier(mut change: Change) -> Change {
    let of_history = |event: &Event| matches!(event, Event::HistoryKept { .. });
    change.events.retain(|event| !of_history(event));
    change
}

#[test]
fn the_history_has_caller_time_and_old_values() {
    let mut world = World::new();
    let host = world.add("10.0.0.1 a.lan");
    world.update(host.id, rename("b.lan")).unwrap();
    world.run(&delete(host.id)).unwrap();
    let mut entries = Vec::new();
    for change in world.hosts.history() {
        let request = world.hosts.request_at(change.revision).unwrap();
        let difference = change.difference(host.id).unwrap();
        let names = [&difference.before, &difference.after].map(|side| {
            let host = side.as_ref();
            host.map_or(String::new(), |host| host.hostname.to_string())
        });
        entries.push((
            change.at.as_millis() - 1_795_197_600_000,
            request.by.to_string(),
            request.request.to_string(),
            request.answer.outcome.action(),
            names.join(">"),
        ));
    }
    let line = |at, request: &str, action, names: &str| {
        let by = "editor:alice".to_owned();
        (at, by, request.to_owned(), action, names.to_owned())
    };
    assert_eq!(
        entries,
        [
            line(0, "r1", "add", ">a.lan"),
            line(1000, "r2", "update", "a.lan>b.lan"),
            line(2000, "r3", "delete", "b.lan>"),
        ]
    );
}

#[test]
fn the_history_begins_with_the_first_leader_that_supports_it() {
    let mut world = World::new();
    for line in ["10.0.0.1 a.lan", "10.0.0.2 b.lan"] {
        let change = earlier(world.change(&Command::AddHost(row(line))));
        world.apply(&change).unwrap();
    }
    assert_eq!(world.hosts.history_len(), 0);
    let (requested, oldest) = (Revision::new(1), Revision::new(2));
    assert_eq!(world.hosts.history_begins(), oldest);
    assert_eq!(
        world.hosts.as_of(requested),
        Err(HistoryUnavailable::Compacted { requested, oldest })
    );

    world.add("10.0.0.3 c.lan");
    let change = earlier(world.change(&Command::AddHost(row("10.0.0.4 d.lan"))));
    world.apply(&change).unwrap();
    assert_eq!(world.hosts.history_len(), 2, "with any later leader");
    assert_eq!(world.hosts.as_of(oldest).unwrap().len(), 2);
    assert_eq!(restored(&world.hosts), world.hosts);
}

#[test]
fn a_change_of_thousands_of_hosts_keeps_only_their_number() {
    let mut world = World::new();
    let before = world.add("10.0.0.1 a.lan");
    let rows = (0..10_000u32).map(|n| row(&format!("10.1.{}.{} h{n}.lan", n >> 8, n & 0xff)));
    let rows = rows.collect();
    let mode = ConflictMode::Skip;
    world.run(&Command::import(rows, mode)).unwrap();
    world.update(before.id, rename("b.lan")).unwrap();

    let import = world.hosts.history().nth(1).unwrap();
    assert_eq!((import.hosts, &import.differences), (10_000, &None));
    let (requested, oldest) = (Revision::new(1), Revision::new(2));
    let hosts = 10_000;
    let buried = HistoryUnavailable::Buried {
        requested,
        oldest,
        hosts,
    };
    assert_eq!(world.hosts.as_of(requested), Err(buried));
    assert!(
        buried
            .to_string()
            .contains("the oldest available revision is 2")
    );
    let seen = world.hosts.as_of(oldest).unwrap();
    assert_eq!(seen.host(before.id).unwrap().hostname, name("a.lan"));
    assert_eq!(world.hosts.changes_after(requested).unwrap().count(), 2);
    let last = world.hosts.hosts().nth(5000).unwrap().id;
    let of_it: Vec<_> = world
        .hosts
        .changes_of(last)
        .iter()
        .map(|c| c.revision)
        .collect();
    assert_eq!(of_it, [oldest], "recognised by its version");
    assert_eq!(restored(&world.hosts), world.hosts);
}

#[test]
fn a_change_of_many_hosts_takes_several_rows() {
    let mut world = World::new();
    let comment = "x".repeat(1000);
    let rows = (0..200u32).map(|n| row(&format!("10.1.0.{n} h{n}.lan # {comment}")));
    let rows = rows.collect();
    let mode = ConflictMode::Skip;
    world.run(&Command::import(rows, mode)).unwrap();
    let past = |hosts: &Projection| -> Vec<PastRow> {
        let rows = hosts.rows().filter_map(|row| match row {
            Row::Past(row) => Some(row),
            _ => None,
        });
        rows.collect()
    };
    let pieces = past(&world.hosts);
    assert!(pieces.len() > 5, "{}", pieces.len());
    assert_eq!(
        pieces
            .iter()
            .map(|piece| piece.differences.len())
            .sum::<usize>(),
        200
    );
    assert_eq!(restored(&world.hosts), world.hosts);

    let others: Vec<Row> = (world.hosts.rows())
        .filter(|row| !matches!(row, Row::Past(_)))
        .collect();
    let read = |past: Vec<PastRow>| {
        let rows = others
            .iter()
            .cloned()
            .chain(past.into_iter().map(Row::Past));
        Projection::restore(world.hosts.position(), rows).map(drop)
    };
    assert_eq!(read(pieces.clone()), Ok(()));
    assert_eq!(read(pieces.iter().rev().cloned().collect()), Ok(()));
    let revision = Revision::new(1);
    let wrong = Err(RestoreError::Past { revision });
    let changed = |change: fn(&mut Vec<PastRow>)| {
        let mut pieces = pieces.clone();
        change(&mut pieces);
        read(pieces)
    };
    for change in [
        (|pieces| drop(pieces.remove(1))) as fn(&mut Vec<PastRow>),
        |pieces| drop(pieces.pop()),
        |pieces| pieces.push(pieces[0].clone()),
        |pieces| pieces[0].hosts += 1,
        |pieces| pieces[0].at = Timestamp::from_millis(u64::MAX),
        |pieces| pieces[0].previous = Revision::new(1),
        |pieces| pieces[0].previous_at = Timestamp::from_millis(u64::MAX),
        |pieces| pieces[1].differences.swap(0, 1),
        |pieces| pieces[0].differences[0].after = None,
    ] {
        assert_eq!(changed(change), wrong);
    }
}

#[test]
fn a_gap_in_the_history_is_detected() {
    let mut world = World::new();
    for n in 1..=4 {
        world.add(&format!("10.0.0.{n} a.lan"));
    }
    for gone in 2..=4 {
        let revision = Revision::new(gone);
        let rows = (world.hosts.rows())
            .filter(|row| !matches!(row, Row::Past(past) if past.revision == revision));
        let found = Projection::restore(world.hosts.position(), rows);
        assert!(matches!(found, Err(RestoreError::Past { .. })), "{gone}");
    }
}

#[test]
fn the_oldest_changes_are_removed_above_the_size_limit() {
    let mut world = World::new();
    let retention = Retention {
        changes_bytes_max: 20_000,
        ..Retention::default()
    };
    let comment = "x".repeat(1000);
    for n in 0..100 {
        let command = Command::AddHost(row(&format!("10.0.0.{n} a.lan # {comment}")));
        let stamp = world.stamp(&command);
        let decided = decide_within(&world.hosts, &command, stamp, &retention);
        let Ok(hosts::Decision::Commit(change)) = decided else {
            panic!("{decided:?}");
        };
        world.apply(&change).unwrap();
        let bytes: usize = world.hosts.history().map(|change| change.bytes()).sum();
        assert!(bytes < 20_000 + 2000, "{bytes}");
    }
    assert!((10..20).contains(&world.hosts.history_len()));
}

/// The number of rows that an update changes is constant, and so is the total in the end.
#[test]
fn many_updates_of_one_host_cost_the_same_each() {
    let mut world = World::new();
    let id = world.add("10.0.0.1 a.lan").id;
    let retention = Retention {
        changes_max: 500,
        ..Retention::default()
    };
    for n in 0..limits::REQUESTS_MAX + 1000 {
        let command = update(id, rename(["b.lan", "c.lan"][n % 2]));
        let stamp = world.stamp(&command);
        let decided = decide_within(&world.hosts, &command, stamp, &retention);
        let Ok(hosts::Decision::Commit(change)) = decided else {
            panic!("{decided:?}");
        };
        world.index += 1;
        world.clock += 1000;
        let applied = world
            .hosts
            .apply(Revision::new(world.index), &change)
            .unwrap();
        assert!(applied.rows.len() <= 5, "{:?}", applied.rows);
        assert!(matches!(applied.answer.outcome, Outcome::Updated(_)));
    }
    assert_eq!(world.hosts.history_len(), 500);
    assert_eq!(world.hosts.rows().count(), 1 + limits::REQUESTS_MAX + 500);
}

#[test]
fn earlier_states_are_available_although_the_last_change_is_old() {
    const DAY: u64 = 24 * 60 * 60 * 1000;
    let mut world = World::new();
    let host = world.add("10.0.0.1 a.lan");
    world.clock += 100 * DAY;
    let yesterday = Timestamp::from_millis(world.clock - DAY);
    world.update(host.id, rename("b.lan")).unwrap();
    assert_eq!(world.hosts.history_len(), 1, "the first is too old");

    let revision = world.hosts.revision_at(yesterday).unwrap();
    let seen = world.hosts.as_of(revision).unwrap();
    assert_eq!(seen.host(host.id), Some(&host));
    let too_early = Timestamp::from_millis(host.created.as_millis() - 1);
    assert_eq!(world.hosts.revision_at(too_early), None);
}

#[test]
fn a_deleted_host_is_found_by_its_last_name() {
    let mut world = World::new();
    let host = world.add("10.0.0.1 a.lan alias.lan");
    world.add("10.0.0.2 other.lan");
    world.update(host.id, rename("b.lan")).unwrap();
    world.run(&delete(host.id)).unwrap();
    for held in ["a.lan", "alias.lan", "b.lan"] {
        assert_eq!(world.hosts.last_named(&name(held)), Some(host.id), "{held}");
    }
    assert_eq!(world.hosts.last_named(&name("c.lan")), None);
    let of_it = world.hosts.changes_of(host.id);
    assert_eq!(
        of_it.iter().map(|c| c.revision.get()).collect::<Vec<_>>(),
        [1, 3, 4]
    );
}

/// Each add once read all hosts, so an import of n hosts took n² steps.
#[test]
#[expect(
    clippy::disallowed_methods,
    reason = "two times of one run are compared"
)]
fn an_add_takes_as_long_among_100000_hosts_as_among_1000() {
    let quickest = |hosts: u32| {
        let mut world = World::new();
        let rows = (0..hosts).map(|n| {
            let [_, high, middle, low] = n.to_be_bytes();
            row(&format!("10.{high}.{middle}.{low} h{n}.lan"))
        });
        let import = Command::import(rows.collect(), ConflictMode::Strict);
        world.run(&import).unwrap();
        let adds = (0..200).map(|n| {
            let before = Instant::now();
            world.add(&format!("192.168.0.{n} new{n}.lan"));
            before.elapsed()
        });
        adds.min().unwrap()
    };
    let (few, many) = (quickest(1000), quickest(100_000));
    // With a hundred times as many hosts, the map is about twice as deep.
    assert!(many < few * 10, "{few:?} {many:?}");
}

#[test]
fn a_search_finds_former_names_aliases_data_objects_and_authors_in_any_case() {
    let mut world = World::new();
    let cam = world.add("10.0.0.7 cam.lan laser.lan");
    world.update(cam.id, rename("küche.lan")).unwrap();
    let text = HostFields::parse_record("*.apps.lan", "TXT", "Hello").unwrap();
    world
        .run_by("admin:Carol", &Command::AddHost(text))
        .unwrap();
    world.snapshot("Übung");
    let labels = Labels::new(&world.hosts, hosts::trust::MemberNames::new());
    for (text, expected) in [
        (" CAM.lan ", &[0, 1][..]),
        ("laser", &[0, 1]),
        ("10.0.0.7", &[0, 1]),
        ("KÜCHE", &[1]),
        ("xn--", &[1]),
        ("*.apps", &[2]),
        ("hello", &[2]),
        ("carol", &[2]),
        ("übung", &[3]),
        ("printer", &[]),
    ] {
        let search = ChangeSearch::new(text);
        let changes = world.hosts.history().enumerate();
        let found = changes.filter(|(_, change)| {
            let request = world.hosts.request_at(change.revision).unwrap();
            search.finds(change, request, &labels)
        });
        let found: Vec<_> = found.map(|(place, _)| place).collect();
        assert_eq!(found, expected, "{text}");
    }
}

#[test]
fn a_withdrawal_is_not_the_change_of_its_request() {
    let mut world = World::new();
    world.add("10.0.0.7 nas.lan");
    world.run(&Command::Withdraw).unwrap();
    let is_made = world.hosts.history().map(|change| {
        let row = world.hosts.request_at(change.revision).unwrap();
        row.is_change_of(&row.request)
    });
    assert_eq!(is_made.collect::<Vec<_>>(), [true, false]);
}
