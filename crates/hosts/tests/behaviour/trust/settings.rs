//! Destinations of alarms.

use hosts::limits::DESTINATIONS_MAX;
use hosts::trust::{Destination, SecretUrl, Setting, SettingChange};

use super::*;

fn add(name: &str, url: &str) -> TrustCommand {
    let destination = Destination {
        name: name.into(),
        url: SecretUrl(url.into()),
        origin: String::new(),
        after: Duration::ZERO,
        is_heartbeat: false,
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
