//! DNS keys, which are pinned keys.

use super::*;
use crate::world::{address, aliases, between, delete, row, update};
use hosts::{HostPatch, Tag, Tags, WarningCode};

fn issue(salt: &str) -> TrustCommand {
    TrustCommand::IssueKey {
        name: "k8s.lan".parse().unwrap(),
        salt: hash(salt),
    }
}

#[test]
fn an_admin_issues_a_key_again_only_after_its_revocation() {
    let issued = Cluster::without_authority().run(&issue("a"));
    assert_eq!(reason(issued), "NO_AUTHORITY");
    let mut cluster = Cluster::new();
    for salt in ["a", "b"] {
        cluster.run(&issue(salt)).unwrap();
        assert!(
            cluster
                .pinned_key("editor:tsig.k8s.lan")
                .unwrap()
                .permits(&hash(salt))
        );
        assert_eq!(reason(cluster.run(&issue("c"))), "NAME_TAKEN");
        cluster.run(&revoke("editor:tsig.k8s.lan")).unwrap();
    }
    cluster.by = actor("editor:bob");
    assert_eq!(reason(cluster.run(&issue("d"))), "PERMISSION_DENIED");
}

#[test]
fn a_retry_through_another_node_gets_the_first_key() {
    let mut cluster = Cluster::new();
    let change = cluster.change(&issue("first"));
    let first = cluster.world.apply(&change).unwrap().answer;
    let retry = Stamp {
        request: change.stamp.request,
        ..cluster.stamp(&issue("second"))
    };
    let decided = cluster.decide_stamped(&issue("second"), retry);
    assert_eq!(decided, Ok(Decision::Answered(first)));
}

#[test]
fn no_client_gets_the_name_of_a_key() {
    let mut cluster = Cluster::new();
    let named = NewInvitation {
        name: Some(name("tsig.k8s.lan")),
        ..invitation(Purpose::Editor, "s")
    };
    assert_eq!(reason(cluster.invite(named)), "RESERVED_NAME");
    cluster.invite(invitation(Purpose::Editor, "t")).unwrap();
    assert_eq!(reason(cluster.admit("t", "k", "tsig.kea")), "RESERVED_NAME");
}

#[test]
fn a_change_that_takes_a_name_from_a_valid_key_warns_once() {
    let mut cluster = Cluster::new();
    cluster.run(&issue("a")).unwrap();
    let id = cluster.world.add("10.0.0.1 app.lan").id;
    let changed = |change: fn(&mut HostPatch)| {
        let mut patch = HostPatch::default();
        change(&mut patch);
        update(id, patch)
    };
    let warnings = |world: &mut World, command: &Command| {
        let before = world.hosts.clone();
        world.run(command).unwrap();
        let mut found = between(&before, &world.hosts).shown;
        found.retain(|warning| warning.reason == WarningCode::KeyLosesName);
        Vec::from_iter(found.into_iter().map(|warning| warning.message))
    };
    let tag = changed(|patch| {
        patch.tags = Some(Tags::new(vec![Tag::parse("tsig:k8s.lan").unwrap()]).unwrap())
    });
    assert!(warnings(&mut cluster.world, &tag).is_empty());

    let alias = changed(|patch| patch.aliases = Some(aliases("www.lan")));
    let readdress = changed(|patch| patch.address = Some(address("10.0.0.2")));
    for (command, words) in [
        (alias.clone(), "with an alias"),
        (
            changed(|patch| patch.site = Some(Some("paris".parse().unwrap()))),
            "has a site",
        ),
        (
            changed(|patch| patch.tags = Some(Tags::default())),
            "key's tag",
        ),
        (Command::AddHost(row("fd00::1 app.lan")), "key's tag"),
        (
            Command::AddHost(row("10.0.0.3 nas.lan app.lan")),
            "key's tag",
        ),
    ] {
        let mut world = cluster.world.clone();
        let found = warnings(&mut world, &command);
        assert_eq!(found.len(), 1, "{command:?}");
        assert!(
            found[0].starts_with("app.lan now") && found[0].contains(words),
            "{found:?}"
        );
        assert!(warnings(&mut world, &readdress).is_empty());
    }

    for harmless in [
        readdress,
        delete(id),
        Command::AddHost(row("10.0.0.1 nas.lan")),
    ] {
        assert!(warnings(&mut cluster.world.clone(), &harmless).is_empty());
    }
    cluster.run(&revoke("editor:tsig.k8s.lan")).unwrap();
    assert!(warnings(&mut cluster.world, &alias).is_empty());
}
