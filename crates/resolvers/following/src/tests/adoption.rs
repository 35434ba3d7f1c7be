//! Orphans, requests, and the entries that repeat a name of the cluster.

use hosts::{Command, HostEdit, HostFields, HostPatch, Origin, Owner, Tag, Tags};

use super::last_edit::Resolver;
use super::{Cluster, DHCP, NAS, host, plan_for};
use crate::Occasion::{NoMemory, Reading, Replacement, Request};
use crate::{Memory, Plan, release};

const TV: &str = "host-record=tv.lan,10.0.0.8";
const LEASE: &str = "dhcp-host=00:00:5e:00:53:01,10.0.0.7,nas.lan";

impl Cluster {
    /// Releases all rows with a request id that begins with `kind`.
    fn release_all(&mut self, kind: &str) {
        let rows = self.hosts.hosts().chain(self.hosts.records());
        let edits = Command::Edits(release(rows.map(|row| &**row)));
        self.commit("admin:alice".parse().unwrap(), kind, &edits)
            .unwrap();
    }
}

fn repeated(plan: &Plan) -> Vec<(&str, bool)> {
    let all = plan.repeated.iter();
    all.map(|entry| (entry.name.as_str(), entry.is_adoptable))
        .collect()
}

#[test]
fn a_blank_machine_deletes_nothing_and_gets_each_name_back_with_its_entry() {
    let all = format!("{NAS} cname=files.lan,nas.lan address=/apps.lan/10.0.0.9");
    let mut cluster = Cluster::default();
    cluster.follow("a", &all, Request);
    let followed = cluster.rows();

    cluster.follow("a", TV, Replacement);
    cluster.follow("a", &format!("{TV} {NAS}"), Reading);
    assert_eq!(
        cluster.rows(),
        [
            "*.apps.lan 10.0.0.9",
            "apps.lan 10.0.0.9",
            "files.lan nas.lan.",
            "nas.lan 10.0.0.7 resolver=a",
            "tv.lan 10.0.0.8 resolver=a"
        ]
    );
    cluster.follow("a", &all, Reading);
    assert_eq!(cluster.rows(), followed);
    cluster.follow("a", "", Reading);
    assert_eq!(cluster.rows(), [""; 0]);
}

#[test]
fn the_aliases_that_stay_behind_become_cnames_unless_they_are_short() {
    let mut cluster = Cluster::default();
    cluster.follow(
        "a",
        "host-record=nas.lan,files.lan,nas,10.0.0.7,fd00::7",
        Request,
    );
    cluster.follow("a", "host-record=nas.lan,10.0.0.7,fd00::7", Replacement);
    assert_eq!(
        cluster.rows(),
        [
            "files.lan nas.lan.",
            "nas 10.0.0.7",
            "nas fd00::7",
            "nas.lan 10.0.0.7 resolver=a",
            "nas.lan fd00::7 resolver=a"
        ]
    );
}

#[test]
fn any_resolver_adopts_an_orphan_but_no_row_that_a_person_or_version_0_9_has_released() {
    let earlier = format!("release-{:031}", 0);
    for (kind, is_adopted) in [
        (Origin::Orphaning.kind(), true),
        (Origin::Migration.kind(), false),
        (Origin::Following.kind(), false),
        (earlier.as_str(), false),
        ("cli", false),
    ] {
        let mut cluster = Cluster::default();
        cluster.follow("a", NAS, Request);
        cluster.release_all(kind);
        let planned = cluster.follow("b", NAS, Reading);
        assert_eq!(
            cluster.rows() == ["nas.lan 10.0.0.7 resolver=b"],
            is_adopted,
            "{kind}"
        );
        assert_eq!(planned.repeated.is_empty(), is_adopted, "{kind}");
    }
}

#[test]
fn an_edit_by_a_person_ends_an_orphan() {
    let mut cluster = Cluster::default();
    cluster.follow("a", NAS, Request);
    let memory = cluster.follow("a", "", Replacement).memory;
    let update = HostEdit::Update {
        id: cluster.hosts.hosts().next().unwrap().id,
        patch: HostPatch {
            tags: Some(Tags::new(vec![Tag::parse("mine").unwrap()]).unwrap()),
            ..HostPatch::default()
        },
        expected: None,
    };
    cluster.by_user(vec![update]).unwrap();

    let planned = plan_for(
        &Owner::of_resolver("a"),
        NAS,
        &cluster.hosts,
        Reading,
        &memory,
    );
    assert_eq!(planned.edits, []);
    assert_eq!(repeated(&planned), [("nas.lan", true)]);
}

#[test]
fn a_follower_remembers_an_orphan_for_longer_than_the_request_table() {
    let owner = Owner::of_resolver("a");
    let mut cluster = Cluster::default();
    cluster.follow("a", NAS, Request);
    cluster.follow("a", "", Replacement);
    let memory = cluster.follow("a", "", Reading).memory;

    // The same row at the same revision, with a request that shows no origin.
    let mut forgetful = Cluster::default();
    forgetful.follow("a", NAS, Request);
    forgetful.release_all("cli");
    let edits = |memory| {
        plan_for(&owner, NAS, &forgetful.hosts, Reading, memory)
            .edits
            .len()
    };
    let empty = Memory::default();
    assert_eq!(edits(&empty), 0);
    assert_eq!(edits(&memory), 1);
}

#[test]
fn each_request_adopts_all_equal_names_and_ends_their_warning() {
    let mut cluster = Cluster::default();
    cluster.follow("a", TV, Request);
    let mut nas = host("nas.lan", "10.0.0.7");
    nas.aliases = hosts::Aliases::new(vec!["store.lan".parse().unwrap()]).unwrap();
    cluster.add(nas);
    cluster.add(host("cam.lan", "10.0.0.6"));
    cluster.add(host("pc.lan", "10.0.0.9"));
    let options = format!(
        "{TV} {NAS} host-record=cam.lan,10.0.0.6 host-record=pc.lan,10.0.0.5 host-record=store.lan,10.0.0.4"
    );
    for occasion in [Reading, Replacement, NoMemory] {
        let planned = cluster.follow("a", &options, occasion);
        assert_eq!(repeated(&planned), [("nas.lan", true), ("cam.lan", true)]);
    }

    assert_eq!(repeated(&cluster.follow("a", &options, Request)), []);
    assert_eq!(
        cluster.rows(),
        [
            "cam.lan 10.0.0.6 resolver=a",
            "nas.lan 10.0.0.7 resolver=a",
            "pc.lan 10.0.0.9",
            "store.lan nas.lan.",
            "tv.lan 10.0.0.8 resolver=a"
        ]
    );

    // The rest of the divided row is no orphan.
    let planned = cluster.follow("b", &format!("{NAS} cname=store.lan,nas.lan"), Reading);
    assert_eq!(repeated(&planned), [("store.lan", true)]);
}

#[test]
fn switching_following_on_in_the_settings_is_a_request() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    cluster.follow("a", NAS, NoMemory);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7 resolver=a"]);
}

#[test]
fn a_row_with_another_writer_or_further_fields_stays_and_its_entry_is_reported() {
    let tagged = |tag| HostFields {
        tags: Tags::new(vec![Tag::parse(tag).unwrap()]).unwrap(),
        ..host("nas.lan", "10.0.0.7")
    };
    let reserved = HostFields {
        mac: Some("00:00:5e:00:53:01".parse().unwrap()),
        ..host("nas.lan", "10.0.0.7")
    };
    for (row, is_reported) in [
        (tagged("applied-by:git"), true),
        (tagged("tsig:k8s.lan"), true),
        (reserved, true),
        (tagged("address-of-node:nas"), false),
        (tagged("applied-by:resolver=b"), false),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(row.clone());
        let planned = cluster.follow("a", NAS, Request);
        assert_eq!(planned.edits, [], "{row:?}");
        assert_eq!(
            repeated(&planned) == [("nas.lan", false)],
            is_reported,
            "{row:?}"
        );
        assert_eq!(planned.repeated.len(), usize::from(is_reported), "{row:?}");
    }
}

#[test]
fn the_host_of_a_machine_keeps_out_another_address_but_not_the_other_family() {
    for (options, rows, skipped) in [
        ("host-record=nas.lan,fd00::7", 2, 0),
        ("host-record=nas.lan,10.0.0.7,fd00::7", 2, 0),
        ("host-record=nas.lan,10.0.0.8", 1, 1),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(HostFields {
            tags: Tags::new(vec![Tag::of_machine("nas").unwrap()]).unwrap(),
            ..host("nas.lan", "10.0.0.7")
        });
        let planned = cluster.follow("a", options, Reading);
        assert_eq!(
            (cluster.rows().len(), planned.skipped.len()),
            (rows, skipped),
            "{options}"
        );
        assert_eq!(planned.repeated, []);
    }
}

#[test]
fn an_equal_cname_to_a_public_name_is_neither_adopted_nor_deleted() {
    let mut cluster = Cluster::default();
    cluster.add(HostFields::parse_record("blog.lan", "CNAME", "example.com").unwrap());
    let planned = cluster.follow("a", "cname=blog.lan,example.com", Request);
    assert!(
        planned.edits.is_empty() && planned.repeated.is_empty(),
        "{planned:?}"
    );
}

#[test]
fn a_static_lease_that_a_migration_has_left_is_normal_and_keeps_its_cname() {
    let lease = format!("{DHCP} {LEASE}");
    for (kind, warnings) in [(Origin::Migration.kind(), 0), ("cli", 1)] {
        let mut cluster = Cluster::default();
        cluster.follow("a", &lease, Request);
        cluster.release_all(kind);
        assert_eq!(
            cluster.follow("a", &lease, Reading).repeated.len(),
            warnings,
            "{kind}"
        );
    }

    let mut cluster = Cluster::default();
    cluster.follow("a", &format!("{lease} cname=files.lan,nas.lan"), Request);
    cluster.release_all("cli");
    let rows = cluster.rows();
    assert_eq!(repeated(&cluster.follow("a", &lease, Request)), []);
    assert_eq!(cluster.rows(), rows);
}

#[test]
fn a_static_lease_that_returns_after_its_migration_is_reported() {
    for was_followed in [true, false] {
        let mut cluster = Cluster::default();
        let mut resolver = Resolver::new("a", LEASE, &mut cluster);
        cluster.release_all(Origin::Migration.kind());
        assert_eq!(repeated(&resolver.run(&mut cluster)), []);
        if was_followed {
            resolver.save("", &mut cluster);
        } else {
            resolver = Resolver::new("a", "", &mut cluster);
        }

        let rows = cluster.rows();
        let planned = resolver.save(LEASE, &mut cluster);
        assert_eq!(repeated(&planned), [("nas.lan", true)], "{was_followed}");
        assert_eq!(cluster.rows(), rows);
    }
}

#[test]
fn a_static_lease_is_reported_if_the_migration_of_another_resolver_has_taken_its_name() {
    let lease = format!("{DHCP} {LEASE}");
    let mut cluster = Cluster::default();
    cluster.follow("a", &lease, Request);
    cluster.follow("b", &lease, Request);
    cluster.release_all(Origin::Migration.kind());
    assert_eq!(cluster.follow("b", &lease, Reading).repeated.len(), 1);
}

#[test]
fn an_orphaned_static_lease_returns_without_its_cname() {
    let lease = format!("{DHCP} {LEASE}");
    let mut cluster = Cluster::default();
    cluster.follow("a", &format!("{lease} cname=files.lan,nas.lan"), Request);
    cluster.follow("a", "", Replacement);
    cluster.follow("a", &lease, Reading);
    let rows = cluster.rows();
    assert_eq!(rows[0], "files.lan nas.lan.");
    assert!(
        rows[1].ends_with("10.0.0.7 00:00:5e:00:53:01 resolver=a"),
        "{rows:?}"
    );
}
