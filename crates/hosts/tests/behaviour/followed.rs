//! A name that follows a resolver is edited there.

use hosts::failover::{Policy, Site};
use hosts::{Command, ConflictMode, HostEdit, HostFields, HostId, HostPatch, Owner, Tag, Tags};

use crate::world::{World, address, aliases, between, delete, reason, row};

const NAS: &str = "10.0.0.7 nas.lan nas";

fn with_followed_host(owner: &Owner) -> (World, HostId) {
    let mut world = World::new();
    let tags = Tags::new(vec![owner.tag()]).unwrap();
    let host = HostFields { tags, ..row(NAS) };
    world.run(&Command::AddHost(host)).unwrap();
    let id = world.hosts.hosts().next().unwrap().id;
    (world, id)
}

fn on_attic() -> (World, HostId) {
    with_followed_host(&Owner::of_resolver("attic"))
}

fn moved() -> HostPatch {
    HostPatch {
        address: Some(address("10.0.0.8")),
        ..HostPatch::default()
    }
}

fn released() -> HostPatch {
    HostPatch {
        tags: Some(Tags::default()),
        ..HostPatch::default()
    }
}

#[test]
fn no_owner_of_apply_counts_as_a_resolver() {
    let (world, id) = with_followed_host(&"resolver.attic".parse().unwrap());
    assert_eq!(world.hosts.host(id).unwrap().followed_from(), None);
    let of_resolver = Owner::of_resolver("attic").to_string();
    assert!(of_resolver.parse::<Owner>().is_err());
}

#[test]
fn every_way_to_edit_it_is_rejected() {
    for by in [
        "editor:alice",
        "admin:root",
        "admin:resolver.cellar",
        "editor:resolver.attic",
    ] {
        let (mut world, id) = on_attic();
        let other = world.add("10.0.0.9 tv.lan").id;
        world.by = by;
        let alias = HostPatch {
            aliases: Some(aliases("nas")),
            ..HostPatch::default()
        };
        let reasons = [
            reason(world.update(id, moved())),
            reason(world.run(&delete(id))),
            reason(world.run(&Command::AddHost(row("10.0.0.8 nas.lan")))),
            reason(world.run(&Command::AddHost(row("fd00::7 nas.lan")))),
            reason(world.update(other, alias)),
            reason(world.import(&["10.0.0.8 nas.lan"], ConflictMode::Move)),
            reason(world.import(&["10.0.0.9 tv.lan"], ConflictMode::Exact)),
        ];
        assert_eq!(reasons, ["FOLLOWED_NAME"; 7], "{by}");
    }
}

#[test]
fn the_rejection_names_the_home_and_the_command_that_permits_edits() {
    let (mut world, id) = on_attic();
    assert_eq!(
        world.run(&delete(id)).unwrap_err().to_string(),
        "nas.lan lives in the resolver on attic: edit it there, or add `--move` and delete its entry yourself. \
         To permit edits on any node, run `router-hosts dns follow --entries follow` on attic"
    );

    let (mut world, id) = with_followed_host(&Owner::of_router("gw"));
    let message = world.run(&delete(id)).unwrap_err().to_string();
    assert!(message.contains("lives in the router gw:"), "{message}");
    assert!(
        message.contains("--entries follow --router gw`"),
        "{message}"
    );
}

#[test]
fn its_author_edits_it_and_nobody_undoes_that() {
    let (mut world, id) = on_attic();
    world.by = "admin:resolver.attic";
    let revision = world.update(id, moved()).unwrap().version;

    world.by = "editor:alice";
    let partial = false;
    let undone = world.run(&Command::Undo { revision, partial });
    assert_eq!(reason(undone), "FOLLOWED_NAME");
}

#[test]
fn an_undo_or_a_rollback_restores_a_deleted_name_as_an_ordinary_one() {
    let (mut world, id) = on_attic();
    let snapshot = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    world.run(&snapshot).unwrap();
    let to = world.hosts.snapshots().next().unwrap().id;
    world.by = "admin:resolver.attic";
    let revision = world.run(&delete(id)).unwrap().revision;

    world.by = "editor:alice";
    let partial = false;
    for command in [
        Command::Undo { revision, partial },
        Command::RollBack { to },
    ] {
        let mut world = world.clone();
        let restored = world.run(&command).unwrap().revision;
        assert_eq!(world.lines(), [NAS]);
        assert_eq!(world.hosts.host(id).unwrap().followed_from(), None);

        // A further rollback does not give it back to the resolver.
        world.run(&Command::RollBack { to }).unwrap();
        assert_eq!(world.hosts.revision(), restored);
    }
}

#[test]
fn a_rollback_moves_each_followed_name_that_it_changes() {
    let (mut world, nas) = on_attic();
    let tags = Tags::new(vec![Owner::of_resolver("attic").tag()]).unwrap();
    let snapshot = Command::CreateSnapshot {
        name: None,
        trigger: None,
    };
    world.run(&snapshot).unwrap();
    let to = world.hosts.snapshots().next().unwrap().id;
    world.add("10.0.0.5 ordinary.lan");
    world.by = "admin:resolver.attic";
    world.update(nas, moved()).unwrap();
    for line in ["10.0.0.9 tv.lan", "fd00::9 tv.lan"] {
        let tags = tags.clone();
        let host = HostFields { tags, ..row(line) };
        world.run(&Command::AddHost(host)).unwrap();
    }

    world.by = "editor:alice";
    world.run(&Command::RollBack { to }).unwrap();
    assert_eq!(world.lines(), [NAS]);
    assert_eq!(world.hosts.host(nas).unwrap().followed_from(), None);
}

#[test]
fn taking_a_name_from_its_resolver_has_no_warning() {
    let (mut world, id) = on_attic();
    let before = world.hosts.clone();
    world.update(id, released()).unwrap();
    assert_eq!(between(&before, &world.hosts).shown, []);
}

#[test]
fn the_claim_of_a_migration_can_change_but_nothing_with_it() {
    let (mut world, id) = on_attic();
    let tagged = |further: &[&str]| {
        let mut tags = vec![Owner::of_resolver("attic").tag()];
        tags.extend(further.iter().map(|tag| Tag::parse(tag).unwrap()));
        HostPatch {
            tags: Some(Tags::new(tags).unwrap()),
            ..HostPatch::default()
        }
    };
    world.update(id, tagged(&["migrated-cellar-17"])).unwrap();

    let with_move = HostPatch {
        address: moved().address,
        ..tagged(&[])
    };
    assert_eq!(reason(world.update(id, with_move)), "FOLLOWED_NAME");
    assert_eq!(reason(world.update(id, tagged(&["mine"]))), "FOLLOWED_NAME");
    world.update(id, tagged(&[])).unwrap();
}

#[test]
fn a_released_host_is_an_ordinary_one() {
    let (mut world, id) = on_attic();
    world.update(id, released()).unwrap();
    world.update(id, moved()).unwrap();
    world.run(&delete(id)).unwrap();
}

#[test]
fn one_change_can_release_a_name_and_add_to_it() {
    let (mut world, id) = on_attic();
    let release = HostEdit::Update {
        id,
        patch: released(),
        expected: None,
    };
    let add = HostEdit::Add(row("fd00::7 nas.lan"));
    world.run(&Command::Edits(vec![add, release])).unwrap();
}

#[test]
fn a_site_can_get_an_address_of_its_own() {
    let (mut world, _) = on_attic();
    let host = HostFields {
        policy: Policy::new(Some(Site::parse("berlin").unwrap()), None),
        ..row("10.2.0.7 nas.lan")
    };
    world.run(&Command::AddHost(host)).unwrap();
}
