//! The entries that equal a name of the cluster.

use std::collections::BTreeSet;

use hosts::{FollowedEntries, HostFields, ResolverEntries, Tag, Tags};

use super::resolver::Resolver;
use super::{Cluster, DHCP, NAS, host};
use crate::Occasion::{Reading, Request, Restore};

const TV: &str = "host-record=tv.lan,10.0.0.8";
const LEASE: &str = "dhcp-host=00:00:5e:00:53:01,10.0.0.7,nas.lan";

#[test]
fn a_blank_machine_deletes_nothing_and_gets_each_name_back_with_its_entry() {
    let all = format!("{NAS} cname=files.lan,nas.lan address=/apps.lan/10.0.0.9");
    let mut cluster = Cluster::default();
    cluster.follow("a", &all, Request);
    let followed = cluster.rows();

    cluster.follow("a", TV, Restore);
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
    cluster.follow("a", "host-record=nas.lan,10.0.0.7,fd00::7", Restore);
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
fn a_comment_moves_no_name() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    cluster.edit("nas.lan", |row| {
        row.comment = Some(hosts::Comment::parse("in the attic").unwrap())
    });
    x.run(&mut cluster);
    assert_eq!(x.file(), NAS);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7 resolver=x"]);
    assert!(cluster.rows_named("nas.lan")[0].comment.is_some());
}

#[test]
fn an_equal_entry_stays_beside_another_writer_and_is_disabled_if_it_lacks_a_setting() {
    let tagged = |tag| HostFields {
        tags: Tags::new(vec![Tag::parse(tag).unwrap()]).unwrap(),
        ..host("nas.lan", "10.0.0.7")
    };
    let reserved = HostFields {
        mac: Some("00:00:5e:00:53:01".parse().unwrap()),
        ..host("nas.lan", "10.0.0.7")
    };
    for (row, file) in [
        (tagged("applied-by:git"), NAS),
        (tagged("tsig:k8s.lan"), NAS),
        (tagged("address-of-node:nas"), NAS),
        (tagged("applied-by:resolver=b"), NAS),
        (reserved, ""),
    ] {
        let mut cluster = Cluster::default();
        cluster.add(row.clone());
        assert_eq!(
            Resolver::new("a", NAS, &mut cluster).file(),
            file,
            "{row:?}"
        );
        assert_eq!(cluster.rows_named("nas.lan")[0].fields, row);
    }
}

#[test]
fn a_name_that_is_typed_in_three_resolvers_ends_with_its_last_entry() {
    let mut cluster = Cluster::default();
    let mut all = ["x", "y", "z"].map(|name| Resolver::new(name, "", &mut cluster));
    for resolver in &mut all {
        resolver.save(NAS, &mut cluster);
    }
    for (deleted, rest) in [
        &["nas.lan 10.0.0.7 resolver=y"][..],
        &["nas.lan 10.0.0.7 resolver=z"],
        &[],
    ]
    .into_iter()
    .enumerate()
    {
        all[deleted].save("", &mut cluster);
        for resolver in &mut all {
            resolver.run(&mut cluster);
        }
        assert_eq!(cluster.rows(), rest);
    }
}

#[test]
fn an_heir_whose_entry_went_while_it_was_off_ends_the_name() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.save(NAS, &mut cluster);
    x.save("", &mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.7"]);
    y.save("", &mut cluster);
    assert_eq!(cluster.rows(), [""; 0]);
}

#[test]
fn the_former_home_does_not_take_a_name_back_that_is_on_its_way_to_another_resolver() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.lines = vec!["host-record=nas.lan,10.0.0.17".to_owned()];
    assert!(y.commit(&mut cluster).is_preparation);
    assert_eq!(x.plan(&cluster).edits, []);
    y.run(&mut cluster);
    x.run(&mut cluster);
    assert_eq!(cluster.rows(), ["nas.lan 10.0.0.17 resolver=y"]);
}

#[test]
fn a_pasted_entry_counts_if_its_home_ends_the_name_before_the_tag_but_not_after_a_command() {
    for is_cut in [true, false] {
        let mut cluster = Cluster::default();
        let mut x = Resolver::new("x", NAS, &mut cluster);
        let mut y = Resolver::new("y", TV, &mut cluster);
        y.lines.push(NAS.to_owned());
        y.memory = y.plan(&cluster).memory;
        if is_cut {
            x.save("", &mut cluster);
        } else {
            cluster.delete("nas.lan");
        }
        y.run(&mut cluster);
        assert_eq!(cluster.rows_named("nas.lan").len(), usize::from(is_cut));
    }
}

#[test]
fn the_home_gets_a_name_with_an_heir_as_soon_as_its_entry_is_gone() {
    let mut cluster = Cluster::default();
    let x = Resolver::new("x", NAS, &mut cluster);
    Resolver::new("y", TV, &mut cluster).save(&format!("{TV} {NAS}"), &mut cluster);
    for (rows, published) in [(vec![host("nas.lan", "10.0.0.7")], 0), (Vec::new(), 1)] {
        let followed = FollowedEntries {
            owner: x.owner.clone(),
            rows: Some(rows),
            edited: BTreeSet::new(),
        };
        let entries = ResolverEntries {
            followed: Some(followed.into()),
            ..ResolverEntries::default()
        };
        let view = cluster.hosts.for_resolver(None, &entries);
        assert_eq!(view.stored_at(&"nas.lan".parse().unwrap()).len(), published);
    }
}

#[test]
fn a_host_moves_in_either_order_while_its_cname_stays_behind() {
    let files = "cname=files.lan,nas.lan";
    for (domain, pastes_first) in [
        ("", true),
        ("", false),
        ("domain=lan", true),
        ("domain=lan", false),
    ] {
        let mut cluster = Cluster::default();
        let mut x = Resolver::new("x", &format!("{domain} {NAS} {files}"), &mut cluster);
        let mut y = Resolver::new("y", "", &mut cluster);
        if pastes_first {
            y.save(NAS, &mut cluster);
        }
        x.save(&format!("{domain} {files}"), &mut cluster);
        x.run(&mut cluster);
        y.save(NAS, &mut cluster);
        x.run(&mut cluster);
        let expected = [
            "files.lan nas.lan. resolver=x",
            "nas.lan 10.0.0.7 resolver=y",
        ];
        assert_eq!(cluster.rows(), expected, "{domain} {pastes_first}");
    }
}

#[test]
fn an_heir_keeps_only_the_aliases_that_it_has() {
    let mut cluster = Cluster::default();
    let line = |aliases| format!("host-record=nas.lan,{aliases},10.0.0.7");
    let mut x = Resolver::new("x", &line("nas,files.lan,store.lan"), &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.save(&line("nas,files.lan"), &mut cluster);
    x.save("", &mut cluster);
    y.run(&mut cluster);
    assert_eq!(
        cluster.rows(),
        ["nas.lan nas files.lan 10.0.0.7 resolver=y"]
    );
}

#[test]
fn a_cname_that_is_deployed_to_two_resolvers_at_once_stays_in_both() {
    let deployed = format!("{NAS} cname=files.lan,tv.lan");
    for order in 0..64 {
        let mut cluster = Cluster::default();
        cluster.add(host("tv.lan", "10.0.0.8"));
        let x = Resolver::new("x", &format!("{NAS} cname=files.lan,nas.lan"), &mut cluster);
        let mut both = [x, Resolver::new("y", NAS, &mut cluster)];
        for resolver in &mut both {
            resolver.lines = deployed.split(' ').map(str::to_owned).collect();
            resolver.memory = resolver.plan(&cluster).interim;
        }
        for step in 0..6 {
            both[(order >> step) & 1].commit(&mut cluster);
        }
        for index in [0, 1, 0] {
            both[index].run(&mut cluster);
            assert_eq!(
                both[index].file(),
                deployed,
                "order {order}: {:?}",
                cluster.rows()
            );
        }
    }
}

#[test]
fn a_deletion_in_vain_names_the_home() {
    let mut cluster = Cluster::default();
    Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", NAS, &mut cluster);
    y.lines.clear();
    let kept = y.plan(&cluster).kept.remove(0);
    let home = kept.home_in(&cluster.hosts).unwrap().to_string();
    assert_eq!(
        (kept.name(), home.as_str()),
        ("nas.lan", "the resolver on x")
    );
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
    }
}

#[test]
fn an_equal_cname_to_a_public_name_is_neither_adopted_nor_deleted() {
    let mut cluster = Cluster::default();
    cluster.add(HostFields::parse_record("blog.lan", "CNAME", "example.com").unwrap());
    let planned = cluster.follow("a", "cname=blog.lan,example.com", Request);
    assert!(
        planned.edits.is_empty() && planned.outdated.entries.is_empty(),
        "{planned:?}"
    );
}

#[test]
fn a_released_static_lease_returns_without_its_cname() {
    let lease = format!("{DHCP} {LEASE}");
    let mut cluster = Cluster::default();
    cluster.follow("a", &format!("{lease} cname=files.lan,nas.lan"), Request);
    cluster.follow("a", "", Restore);
    cluster.follow("a", &lease, Reading);
    let rows = cluster.rows();
    assert_eq!(rows[0], "files.lan nas.lan.");
    assert!(
        rows[1].ends_with("10.0.0.7 00:00:5e:00:53:01 resolver=a"),
        "{rows:?}"
    );
}
