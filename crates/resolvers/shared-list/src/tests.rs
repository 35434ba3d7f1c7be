//! What the edits of a list do to the hosts.

mod complete_lists;
mod simulation;

use hosts::{Address, Aliases, HostEdit, HostFields, Hostname, Mac, Projection, Role, Tag, Tags};

use super::*;
use crate::plan::tried;

#[test]
fn a_new_address_keeps_the_other_fields_in_any_order() {
    let orders: [&[&[&str]]; 3] = [
        &[&["-1 nas", "+2 nas"]],
        &[&["-1 nas"], &["+2 nas"]],
        &[&["+2 nas"], &["-1 nas"]],
    ];
    for changes in orders {
        let mut hosts = cluster([tagged(host("1 nas files"), "mine")]);
        for edits in changes {
            commit(&mut hosts, edits);
        }
        assert_eq!(
            fields(&hosts),
            [tagged(host("2 nas files"), "mine")],
            "{changes:?}"
        );
    }
}

#[test]
fn a_row_with_several_names_is_one_host() {
    let mut hosts = Projection::new();
    let first_names = [(entry("1 files"), "nas".to_owned())].into();
    let added = plan(&hosts, &queue(&["+1 files", "+1 nas"]), &first_names);
    hosts = tried(&hosts, added.edits, Role::Editor).unwrap();
    assert_eq!(fields(&hosts), [host("1 nas files")]);

    commit(&mut hosts, &["-1 nas", "-1 files", "+2 nas", "+2 files"]);
    assert_eq!(fields(&hosts), [host("2 nas files")]);
    commit(&mut hosts, &["-2 nas", "-2 files"]);
    assert_eq!(fields(&hosts), []);
}

#[test]
fn the_aliases_that_end_with_their_host_are_saved() {
    let mut hosts = cluster([host("1 nas files photos")]);
    assert!(
        commit(&mut hosts, &["-1 nas", "+2 nas"])
            .suspended
            .is_empty()
    );
    let plan = commit(&mut hosts, &["-2 nas", "-2 photos"]);
    assert_eq!(plan.suspended, [entry("2 files")].into());
}

#[test]
fn a_typed_alias_does_not_revive_its_deleted_host() {
    let mut hosts = cluster([host("1 nas files")]);
    commit(&mut hosts, &["-1 nas"]);
    commit(&mut hosts, &["+1 files"]);
    assert_eq!(Vec::from_iter(listed(&hosts)), [entry("1 files")]);
}

#[test]
fn moving_a_static_lease_is_refused_as_a_whole_and_holds_back_nothing_else() {
    let mut leased = host("1 nas");
    leased.mac = Some(Mac::parse("02:00:00:00:00:01").unwrap());
    let mut hosts = cluster([leased.clone()]);
    let plan = commit(&mut hosts, &["-1 nas", "+2 nas", "+3 tv"]);
    assert_eq!(fields(&hosts), [leased, host("3 tv")]);
    assert_eq!(plan.refused(), [entry("1 nas"), entry("2 nas")].into());
    assert_eq!(
        plan.refusals[0].command,
        "router-hosts host update nas@10.0.0.1 --ip 10.0.0.2"
    );
}

#[test]
fn names_of_apply_and_of_sites_are_neither_listed_nor_changed() {
    let to_site = hosts::HostPatch {
        site: Some(Some("paris".parse().unwrap())),
        ..Default::default()
    };
    let of_site = to_site.applied_to(cluster([host("1 nas")]).hosts().next().unwrap());
    for managed in [tagged(host("1 nas"), "applied-by:git"), of_site] {
        let mut hosts = cluster([managed]);
        assert_eq!(listed(&hosts).count(), 0);
        for edit in ["+2 nas", "-1 nas"] {
            let plan = commit(&mut hosts, &[edit]);
            assert_eq!((plan.edits.len(), plan.refusals.len()), (0, 1));
        }
    }
}

#[test]
fn an_offer_counts_only_for_a_name_that_the_cluster_never_had() {
    let mut hosts = cluster([host("1 nas"), host("2 old")]);
    commit(&mut hosts, &["-2 old"]);
    let plan = commit(&mut hosts, &["?9 nas", "?2 old", "?3 new", "?4 new"]);
    assert_eq!(plan.declined, [entry("9 nas"), entry("2 old")].into());
    assert_eq!(fields(&hosts), ["1 nas", "3 new", "4 new"].map(host));
}

#[test]
fn an_offer_counts_for_a_name_that_the_undo_of_a_migration_has_removed() {
    let before = cluster([host("1 nas")]);
    let removal = plan(&before, &queue(&["-1 nas"]), &[].into());
    let command = hosts::Command::Edits(removal.edits);
    let stamp = hosts::Stamp {
        at: before.last_stamp(),
        clock: None,
        by: hosts::Actor {
            role: Role::Admin,
            name: hosts::ActorName::parse("root").unwrap(),
        },
        from: None,
        request: hosts::Origin::Migration.request_id(7),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 7,
    };
    let change = hosts::decide(&before, &command, stamp).unwrap();
    let mut hosts = hosts::preview(&before, &change).unwrap().hosts;

    commit(&mut hosts, &["?1 nas"]);
    assert_eq!(fields(&hosts), [host("1 nas")]);
}

#[test]
fn a_deletion_of_more_than_five_names_and_more_than_half_is_refused() {
    for (all, deleted, left) in [(5, 5, 0), (6, 6, 6), (11, 6, 11), (12, 6, 6)] {
        let mut hosts = cluster((0..all).map(|number| host(&format!("1 n{number}"))));
        let edits = Vec::from_iter((0..deleted).map(|number| format!("-1 n{number}")));
        commit(&mut hosts, &edits);
        assert_eq!(hosts.len(), left, "{deleted} of {all}");
    }
}

#[test]
fn a_refused_mass_deletion_takes_no_address_from_a_name_with_two() {
    let mut hosts = cluster((0..9).map(|number| host(&format!("1 n{number}"))));
    commit(&mut hosts, &["+2 n0"]);
    let edits = Vec::from_iter((0..9).map(|number| format!("-1 n{number}")));
    commit(&mut hosts, &edits);
    assert_eq!(hosts.len(), 10);
}

#[test]
fn new_addresses_for_all_names_are_no_mass_deletion() {
    let mut hosts = cluster((0..9).map(|number| host(&format!("1 n{number}"))));
    let edits = (0..9).flat_map(|number| [format!("-1 n{number}"), format!("+2 n{number}")]);
    commit(&mut hosts, &Vec::from_iter(edits));
    assert_eq!(
        Vec::from_iter(listed(&hosts).map(|entry| entry.value)),
        ["10.0.0.2"; 9]
    );
}

fn commit(hosts: &mut Projection, edits: &[impl AsRef<str>]) -> Plan {
    let plan = plan(hosts, &queue(edits), &BTreeMap::new());
    *hosts = tried(hosts, plan.edits.clone(), Role::Editor).unwrap();
    plan
}

/// `+`, `-` or `?` for an offer, before an [`entry`].
fn queue(edits: &[impl AsRef<str>]) -> Vec<Edit> {
    let edit = |text: &str| match text.split_at(1) {
        ("+", row) => Edit::new(Verb::Add, &entry(row)),
        ("-", row) => Edit::new(Verb::Delete, &entry(row)),
        (_, row) => Edit::new(Verb::Offer, &entry(row)),
    };
    edits.iter().map(AsRef::as_ref).map(edit).collect()
}

/// The last byte of the address or the target of a CNAME, and the name.
fn entry(row: &str) -> Entry {
    let (value, name) = row.split_once(' ').unwrap();
    Entry {
        name: name.to_owned(),
        value: match value.parse::<u8>() {
            Ok(byte) => format!("10.0.0.{byte}"),
            Err(_) => value.to_owned(),
        },
    }
}

fn host(row: &str) -> HostFields {
    let Entry { name, value } = entry(row);
    let mut names = name.split(' ').map(|name| Hostname::parse(name).unwrap());
    let mut host = HostFields::new(Address::parse(&value).unwrap(), names.next().unwrap());
    host.aliases = Aliases::new(names.collect()).unwrap();
    host
}

fn tagged(host: HostFields, tag: &str) -> HostFields {
    let tags = Tags::new(vec![Tag::parse(tag).unwrap()]).unwrap();
    HostFields { tags, ..host }
}

fn cluster(hosts: impl IntoIterator<Item = HostFields>) -> Projection {
    let edits = hosts.into_iter().map(HostEdit::Add).collect();
    tried(&Projection::new(), edits, Role::Admin).unwrap()
}

fn fields(hosts: &Projection) -> Vec<HostFields> {
    hosts.hosts().map(|host| host.fields.clone()).collect()
}
