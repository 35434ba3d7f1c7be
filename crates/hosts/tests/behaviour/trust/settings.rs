//! Destinations of alarms, and the rows of machines and routers.

use hosts::limits::{DESTINATIONS_MAX, ROUTERS_MAX};
use hosts::trust::{
    Destination, Machine, Router, RouterKey, RouterKeyChange, RouterKind, RouterLogin, SecretUrl,
    Setting, SettingChange,
};

use super::*;

fn add(name: &str, url: &str) -> TrustCommand {
    let destination = Destination {
        name: name.into(),
        url: SecretUrl(url.into()),
        origin: String::new(),
        after: Duration::ZERO,
        is_heartbeat: false,
        summary: false,
        added: Timestamp::default(),
    };
    TrustCommand::Configure(SettingChange::Put(Setting::Destination(Arc::new(
        destination,
    ))))
}

#[test]
fn a_name_keeps_its_url_also_in_a_race_and_a_removal_restores_the_digest() {
    let mut cluster = Cluster::new();
    let before = cluster.world.hosts.trust_digest();
    let late = cluster.change(&add("phone", "other"));
    cluster.run(&add("phone", "hush")).unwrap();
    assert_eq!(reason(cluster.world.apply(&late)), "DESTINATION_EXISTS");
    assert!(matches!(
        cluster.decide(&add("phone", "hush")),
        Ok(Decision::Unchanged(_))
    ));
    assert!(!format!("{:?}", cluster.world.hosts).contains("hush"));
    let remove = TrustCommand::Configure(SettingChange::Remove("phone".into()));
    cluster.run(&remove).unwrap();
    assert_eq!(cluster.world.hosts.trust_digest(), before);
    assert_eq!(reason(cluster.run(&remove)), "DESTINATION_NOT_FOUND");
}

#[test]
fn only_an_admin_adds_destinations_up_to_the_limit() {
    let mut cluster = Cluster::new();
    for n in 0..DESTINATIONS_MAX {
        cluster.run(&add(&n.to_string(), "url")).unwrap();
    }
    assert_eq!(
        reason(cluster.run(&add("more", "url"))),
        "TOO_MANY_DESTINATIONS"
    );
    cluster.by = actor("editor:bob");
    assert_eq!(reason(cluster.run(&add("0", "url"))), "PERMISSION_DENIED");
}

#[test]
fn the_row_of_a_machine_is_replaced_removed_and_kept_by_a_restore_without_the_key() {
    let mut cluster = Cluster::new();
    let before = cluster.world.hosts.trust_digest();
    let row = |site: &str| Machine {
        upstream: Vec::new(),
        node: 7,
        name: "attic".into(),
        site: hosts::failover::Site::parse(site).ok(),
        checks_resolver: false,
        addresses: Vec::new(),
    };
    let put =
        |site| TrustCommand::Configure(SettingChange::Put(Setting::Machine(row(site).into())));
    cluster.run(&put("paris")).unwrap();
    let in_paris = cluster.world.hosts.trust_digest();
    cluster.run(&put("berlin")).unwrap();
    assert_ne!(cluster.world.hosts.trust_digest(), in_paris);
    assert_eq!(cluster.world.hosts.machines(), [&Arc::new(row("berlin"))]);

    let restore = hosts::Recovery {
        kind: hosts::RecoveryKind::Restore,
        revision: Revision::new(1_000_000),
        certain: cluster.world.hosts.revision(),
        node: 1,
        now: None,
        revoked: Vec::new(),
        keeps_trust: false,
        trust_events: Vec::new(),
    };
    let restored = restore.apply_to(cluster.world.hosts.clone()).unwrap();
    assert_eq!(restored.machines(), cluster.world.hosts.machines());
    assert_eq!(restored.authorities().count(), 0);

    let remove = TrustCommand::Configure(row("").removal());
    cluster.run(&remove).unwrap();
    assert_eq!(cluster.world.hosts.trust_digest(), before);
    assert!(matches!(
        cluster.decide(&remove),
        Ok(Decision::Unchanged(_))
    ));
}

fn router(name: &str, last: u8, host_key: &str, key: u8) -> Router {
    Router {
        name: name.into(),
        address: ([192, 168, 1, last], 53).into(),
        kind: RouterKind::OpenWrt,
        site: None,
        domains: Vec::new(),
        login: Some(RouterLogin {
            port: 22,
            user: "root".into(),
            host_key: host_key.into(),
            key: RouterKey([key; 64]),
            former_keys: Vec::new(),
        }),
    }
}

fn put(router: Router) -> TrustCommand {
    TrustCommand::Configure(SettingChange::Put(Setting::Router(router.into())))
}

#[test]
fn a_router_keeps_its_key_is_never_duplicated_and_a_removal_restores_the_digest() {
    let mut cluster = Cluster::new();
    let before = cluster.world.hosts.trust_digest();
    cluster.run(&put(router("gate", 1, "", 213))).unwrap();
    cluster.run(&put(router("gate", 1, "first", 2))).unwrap();
    let stored = router("gate", 1, "first", 213);
    assert_eq!(cluster.world.hosts.routers(), [&Arc::new(stored.clone())]);
    assert!(!format!("{:?}", cluster.world.hosts).contains("213, 213"));
    let again = cluster.decide(&put(router("gate", 1, "", 3)));
    assert!(matches!(again, Ok(Decision::Unchanged(_))));
    for other in [router("gate", 2, "", 4), router("door", 1, "", 4)] {
        assert_eq!(reason(cluster.run(&put(other))), "ROUTER_EXISTS");
    }
    let abroad = Router {
        site: hosts::failover::Site::parse("paris").ok(),
        ..router("door", 1, "", 4)
    };
    cluster.run(&put(abroad.clone())).unwrap();
    for router in [abroad, stored] {
        cluster
            .run(&TrustCommand::Configure(router.removal()))
            .unwrap();
    }
    assert_eq!(cluster.world.hosts.trust_digest(), before);
}

fn key_change(key: u8, is_installed: bool) -> TrustCommand {
    TrustCommand::ChangeRouterKey(Box::new(RouterKeyChange {
        router: "gate".into(),
        key: RouterKey([key; 64]),
        is_installed,
    }))
}

/// The first byte of each key for the only router, beginning with the present key.
fn keys(cluster: &Cluster) -> Vec<u8> {
    let routers = cluster.world.hosts.routers();
    let logins = routers.iter().flat_map(|router| &router.login);
    logins
        .flat_map(RouterLogin::keys)
        .map(|key| key.0[0])
        .collect()
}

#[test]
fn the_former_keys_of_a_router_stay_until_it_has_the_newest_one() {
    let mut cluster = Cluster::new();
    cluster.run(&put(router("gate", 1, "first", 1))).unwrap();
    for key in 2..=7 {
        cluster.run(&key_change(key, false)).unwrap();
    }
    assert_eq!(keys(&cluster), [7, 1, 4, 5, 6]);

    // Neither a repair nor a late report about another key loses one.
    cluster.run(&put(router("gate", 1, "second", 9))).unwrap();
    let late = cluster.decide(&key_change(6, true));
    assert!(matches!(late, Ok(Decision::Unchanged(_))));
    assert_eq!(keys(&cluster), [7, 1, 4, 5, 6]);

    cluster.run(&key_change(7, true)).unwrap();
    assert_eq!(keys(&cluster), [7]);
    cluster.by = actor("editor:bob");
    assert_eq!(
        reason(cluster.run(&key_change(8, false))),
        "PERMISSION_DENIED"
    );
}

#[test]
fn a_concurrent_change_brings_back_neither_a_replaced_key_nor_a_removed_router() {
    let mut cluster = Cluster::new();
    let gate = router("gate", 1, "first", 1);
    cluster.run(&put(gate.clone())).unwrap();
    let Ok(Decision::Commit(repair)) = cluster.decide(&put(router("gate", 1, "second", 1))) else {
        panic!("the host key is new");
    };
    cluster.run(&key_change(2, false)).unwrap();
    assert_eq!(reason(cluster.world.apply(&repair)), "MOVED");

    let Ok(Decision::Commit(installed)) = cluster.decide(&key_change(2, true)) else {
        panic!("the key is new");
    };
    cluster
        .run(&TrustCommand::Configure(gate.removal()))
        .unwrap();
    assert_eq!(reason(cluster.world.apply(&installed)), "MOVED");
}

#[test]
fn a_state_without_secrets_has_no_key_of_a_router_and_gets_all_back() {
    let mut cluster = Cluster::new();
    cluster.run(&put(router("gate", 1, "first", 1))).unwrap();
    cluster.run(&key_change(2, false)).unwrap();
    let whole = cluster.world.hosts.clone();
    let (public, secrets) = whole.without_secrets();
    cluster.world.hosts = public.clone();
    assert_eq!(keys(&cluster), [0]);
    assert_eq!(public.with_secrets(secrets), whole);
}

#[test]
fn only_an_admin_adds_routers_up_to_the_limit() {
    let mut cluster = Cluster::new();
    let numbered = |n: usize| put(router(&n.to_string(), n.try_into().unwrap(), "", 1));
    for n in 0..ROUTERS_MAX {
        cluster.run(&numbered(n)).unwrap();
    }
    assert_eq!(
        reason(cluster.run(&numbered(ROUTERS_MAX))),
        "TOO_MANY_ROUTERS"
    );
    cluster.run(&put(router("0", 0, "repaired", 1))).unwrap();
    cluster.by = actor("editor:bob");
    assert_eq!(reason(cluster.run(&numbered(0))), "PERMISSION_DENIED");
}
