//! An edit of a movable followed name moves it to the cluster, in the same change.

use std::sync::Arc;

use hosts::{
    Command, Data, Decision, HostEdit, HostFields, HostId, HostPatch, Owner, RecordCommand,
    RecordType, Rejection, Tag, Tags,
};

use crate::sessions::Leader;
use crate::world::{World, address, between, delete, name, reason, row, update};

/// The rows of `host-record=nas.lan,nas,…` and `address=/apps.lan/b.lan/10.0.0.9` on attic.
fn follow(world: &mut World) {
    let hosts = [
        "10.0.0.7 nas.lan nas",
        "fd00::7 nas.lan",
        "10.0.0.9 apps.lan",
        "10.0.0.9 b.lan",
    ];
    let wildcards = ["*.apps.lan", "*.b.lan"].map(wildcard);
    for fields in hosts.map(row).into_iter().chain(wildcards) {
        add_followed(world, fields, true);
    }
}

fn followed() -> World {
    let mut world = World::new();
    follow(&mut world);
    world
}

fn wildcard(name: &str) -> HostFields {
    HostFields::parse_record(name, "A", "10.0.0.9").unwrap()
}

fn add_followed(world: &mut World, fields: HostFields, is_movable: bool) {
    let mut tags = vec![Owner::of_resolver("attic").tag()];
    tags.extend(is_movable.then(Tag::movable));
    let tags = Tags::new(tags).unwrap();
    let user = std::mem::replace(&mut world.by, "admin:resolver.attic");
    let added = world.run(&Command::AddHost(HostFields { tags, ..fields }));
    added.unwrap();
    world.by = user;
}

/// The first row with this name.
fn id_of(world: &World, name: &str) -> HostId {
    world.hosts.stored_at(&name.parse().unwrap())[0].id
}

/// The rows that follow no resolver. None of them may keep a tag of one.
fn in_cluster(world: &World) -> Vec<String> {
    let rows = world.hosts.hosts().chain(world.hosts.records());
    let ordinary = rows.filter(|row| row.followed_from().is_none());
    let mut lines = Vec::from_iter(ordinary.map(|row| {
        assert_eq!(row.tags, Tags::default());
        let off = if row.enabled { "" } else { "!" };
        format!("{off}{} {}", row.name(), row.data)
    }));
    lines.sort();
    lines
}

fn moving(command: Command) -> Command {
    Command::Moving(Arc::new(command))
}

fn to(text: &str) -> HostPatch {
    HostPatch {
        address: Some(address(text)),
        ..HostPatch::default()
    }
}

fn question(world: &mut World, command: &Command) -> Option<String> {
    match world.run(command) {
        Err(Rejection::Followed(rejection)) => rejection.question().map(str::to_owned),
        other => panic!("not rejected as followed: {other:?}"),
    }
}

#[test]
fn without_the_permission_the_rejection_has_the_question() {
    let mut world = followed();
    let [nas, apps] = ["nas.lan", "apps.lan"].map(|name| delete(id_of(&world, name)));
    assert_eq!(
        question(&mut world, &nas).unwrap(),
        "nas.lan lives in the resolver on attic. Move it to the cluster, and disable its entry there?"
    );
    assert_eq!(
        question(&mut world, &apps).unwrap(),
        "apps.lan and *.apps.lan live in the resolver on attic, and a host changes together with its wildcard. \
         Move them to the cluster, and disable their entries there?"
    );
    assert!(in_cluster(&world).is_empty());
}

#[test]
fn all_rows_of_the_name_move_with_an_update_a_deletion_or_an_addition() {
    let world = followed();
    let nas = id_of(&world, "nas.lan");
    for (command, expected) in [
        (
            update(nas, to("10.0.0.8")),
            &["nas.lan 10.0.0.8", "nas.lan fd00::7"][..],
        ),
        (delete(nas), &["nas.lan fd00::7"]),
        (
            Command::AddHost(row("10.0.0.8 nas")),
            &["nas 10.0.0.8", "nas.lan 10.0.0.7", "nas.lan fd00::7"],
        ),
    ] {
        let mut moved = world.clone();
        moved.run(&moving(command)).unwrap();
        assert_eq!(in_cluster(&moved), expected);
        let warnings = between(&world.hosts, &moved.hosts).shown;
        assert!(
            warnings
                .iter()
                .all(|warning| warning.reason.as_str() != "OWNED_NAME")
        );
    }
}

#[test]
fn a_host_and_its_wildcard_change_together_and_one_undo_restores_both_in_the_cluster() {
    let world = followed();
    let host = id_of(&world, "apps.lan");
    let below = id_of(&world, "*.apps.lan");
    let renamed = HostPatch {
        hostname: Some(name("web.lan")),
        ..HostPatch::default()
    };
    let disabled = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    let data = Data::parse(RecordType::A, true, "10.0.0.19").unwrap();
    let of_wildcard = RecordCommand::Update {
        id: below,
        patch: HostPatch {
            record: data.record().cloned(),
            ..HostPatch::default()
        },
        expected: None,
    };
    let expected = None;
    let replacement = vec![
        HostEdit::Delete { id: host, expected },
        HostEdit::Add(row("10.0.0.19 apps.lan")),
    ];
    let changed = &["*.apps.lan 10.0.0.19", "apps.lan 10.0.0.19"][..];

    for (command, lines) in [
        (update(host, to("10.0.0.19")), changed),
        (Command::Record(of_wildcard), changed),
        (Command::Edits(replacement), changed),
        (
            update(host, to("fd00::9")),
            &["*.apps.lan fd00::9", "apps.lan fd00::9"],
        ),
        (
            update(host, renamed),
            &["*.web.lan 10.0.0.9", "web.lan 10.0.0.9"],
        ),
        (
            update(host, disabled),
            &["!*.apps.lan 10.0.0.9", "!apps.lan 10.0.0.9"],
        ),
        (delete(host), &[]),
        (
            Command::Record(RecordCommand::Delete {
                id: below,
                expected,
            }),
            &[],
        ),
    ] {
        let mut world = world.clone();
        let revision = world.run(&moving(command.clone())).unwrap().revision;
        assert_eq!(in_cluster(&world), lines, "{command:?}");

        let partial = false;
        world.run(&Command::Undo { revision, partial }).unwrap();
        assert_eq!(
            in_cluster(&world),
            ["*.apps.lan 10.0.0.9", "apps.lan 10.0.0.9"],
            "{command:?}"
        );
    }
}

#[test]
fn a_host_with_further_names_outlives_its_wildcard() {
    let mut world = World::new();
    add_followed(&mut world, row("10.0.0.9 apps.lan apps"), true);
    add_followed(&mut world, wildcard("*.apps.lan"), true);
    let id = id_of(&world, "*.apps.lan");
    let deletion = RecordCommand::Delete { id, expected: None };
    world.run(&moving(Command::Record(deletion))).unwrap();
    assert_eq!(in_cluster(&world), ["apps.lan 10.0.0.9"]);
}

#[test]
fn a_second_address_leaves_the_wildcard_as_it_is() {
    let mut world = followed();
    let second = Command::AddHost(row("10.0.0.19 apps.lan"));
    world.run(&moving(second)).unwrap();
    assert_eq!(
        in_cluster(&world),
        [
            "*.apps.lan 10.0.0.9",
            "apps.lan 10.0.0.19",
            "apps.lan 10.0.0.9"
        ]
    );
}

#[test]
fn an_edit_that_fails_for_another_reason_asks_nothing_and_moves_nothing() {
    let mut world = followed();
    let reserving = HostPatch {
        mac: Some(Some("00:00:5e:00:53:01".parse().unwrap())),
        ..HostPatch::default()
    };
    let by_editor = update(id_of(&world, "nas.lan"), reserving);
    let duplicate = Command::AddHost(row("10.0.0.7 nas.lan"));
    for command in [by_editor, duplicate] {
        let without_move = reason(world.run(&command));
        assert_ne!(without_move, "FOLLOWED_NAME");
        assert_eq!(reason(world.run(&moving(command))), without_move);
    }
    assert!(in_cluster(&world).is_empty());
}

#[test]
fn one_row_that_is_not_movable_keeps_the_change_out_without_a_question() {
    let mut world = followed();
    add_followed(&mut world, row("10.0.0.5 tv.lan"), false);
    add_followed(&mut world, row("fd00::9 b.lan"), false);
    let deletions = ["nas.lan", "tv.lan"].map(|name| HostEdit::Delete {
        id: id_of(&world, name),
        expected: None,
    });
    let shares_name = delete(id_of(&world, "b.lan"));
    for command in [Command::Edits(deletions.into()), shares_name] {
        assert_eq!(question(&mut world, &command), None);
    }
    assert!(in_cluster(&world).is_empty());

    let tv = id_of(&world, "tv.lan");
    world.run(&moving(delete(tv))).unwrap();
    assert!(world.hosts.host(tv).is_none());
}

#[test]
fn a_retry_gets_the_first_answer_also_without_the_permission() {
    let mut world = followed();
    let edit = update(id_of(&world, "apps.lan"), to("10.0.0.19"));
    let change = world.change(&moving(edit.clone()));
    let answer = world.apply(&change).unwrap().answer;
    let retry = hosts::Stamp {
        fingerprint: edit.fingerprint(),
        ..change.stamp
    };
    assert_eq!(
        hosts::decide(&world.hosts, &edit, retry),
        Ok(Decision::Answered(answer))
    );
}

#[test]
fn the_undo_of_a_release_gives_no_row_back_to_a_disabled_entry() {
    let mut world = followed();
    let released = HostPatch {
        tags: Some(Tags::default()),
        ..HostPatch::default()
    };
    let revision = world.update(id_of(&world, "b.lan"), released);
    let revision = revision.unwrap().version;
    let partial = false;
    world.run(&Command::Undo { revision, partial }).unwrap();
    assert_eq!(world.hosts.revision(), revision);
}

#[test]
fn a_session_moves_its_names_when_it_is_finished() {
    let mut leader = Leader::new(&[]);
    follow(&mut leader.world);
    let token = leader.start();
    let deletion = delete(id_of(&leader.world, "apps.lan"));
    let refused = leader.stage(&token, &deletion).unwrap_err();
    assert_eq!(refused.reason(), "FOLLOWED_NAME");

    let edit = update(id_of(&leader.world, "b.lan"), to("10.0.0.19"));
    for command in [deletion, edit] {
        leader.stage(&token, &moving(command)).unwrap();
    }
    assert!(in_cluster(&leader.world).is_empty());
    leader.finish(&token, false).unwrap();
    assert_eq!(
        in_cluster(&leader.world),
        ["*.b.lan 10.0.0.19", "b.lan 10.0.0.19"]
    );
    assert_eq!(leader.world.hosts.records_len(), 1);
}
