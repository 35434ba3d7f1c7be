//! No writer can lead `localhost` elsewhere, and a row that an earlier version has stored is not published.

use hosts::{Command, ConflictMode, Event, HostFields, HostPatch};

use crate::world::{World, address, aliases, delete, line, name, reason, row};

/// Stores a row as version 0.10.0 would.
fn store(world: &mut World, stored: HostFields) {
    let mut change = world.change(&Command::AddHost(row("10.9.9.9 other.lan")));
    for event in &mut change.events {
        if let Event::HostCreated { fields, .. } = event {
            *fields = stored.clone();
        }
    }
    world.apply(&change).unwrap();
}

fn published(world: &World) -> Vec<String> {
    let view = world.hosts.visible(None);
    assert_eq!(view.records_len(), 0);
    view.hosts().map(|host| line(host)).collect()
}

#[test]
fn no_command_gives_localhost_an_address() {
    let mut world = World::new();
    for text in [
        "10.9.0.66 localhost",
        "127.0.0.1 LocalHost.",
        "!10.9.0.66 localhost",
        "10.9.0.66 nas.lan localhost.localdomain",
        "fd00::66 ip6-localhost",
        "10.9.0.66 app.localhost",
    ] {
        assert_eq!(
            reason(world.run(&Command::AddHost(row(text)))),
            "LOCALHOST",
            "{text}"
        );
        assert_eq!(
            reason(world.import(&[text], ConflictMode::Skip)),
            "LOCALHOST",
            "{text}"
        );
    }
    for text in ["localhost CNAME nas.lan", "*.localhost A 10.9.0.66"] {
        assert_eq!(reason(world.record(text)), "LOCALHOST", "{text}");
    }

    let app = world.add("127.0.0.1 app.localhost");
    world.add("10.0.0.7 localhost.example.com");
    for patch in [
        HostPatch {
            aliases: Some(aliases("localhost")),
            ..HostPatch::default()
        },
        HostPatch {
            hostname: Some(name("localhost")),
            ..HostPatch::default()
        },
        HostPatch {
            address: Some(address("10.9.0.66")),
            ..HostPatch::default()
        },
    ] {
        assert_eq!(reason(world.update(app.id, patch)), "LOCALHOST");
    }
    assert_eq!(published(&world), world.lines());
}

#[test]
fn a_stored_row_stays_readable_and_is_not_published() {
    let mut world = World::new();
    store(&mut world, row("10.9.0.66 localhost"));
    store(&mut world, row("10.9.0.67 localhost nas.lan ip6-loopback"));
    let cname = HostFields::parse_record("localhost6", "CNAME", "nas.lan");
    store(&mut world, cname.unwrap());
    assert_eq!(world.lines().len(), 2);
    assert_eq!(published(&world), ["10.9.0.67 nas.lan"]);

    let id = world.hosts.hosts().next().unwrap().id;
    let disabled = HostPatch {
        enabled: Some(false),
        ..HostPatch::default()
    };
    world.update(id, disabled).unwrap();
    let deleted = world.run(&delete(id)).unwrap();
    let undo = Command::Undo {
        revision: deleted.revision,
        partial: false,
    };
    world.run(&undo).unwrap();
    assert_eq!(world.lines().len(), 2);
}
