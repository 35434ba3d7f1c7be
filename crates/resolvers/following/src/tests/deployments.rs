//! One file reaches two resolvers, in either order, and a resolver without entries gets some.

use super::resolver::Resolver;
use super::{Cluster, host};
use crate::{KeptName, Obstacles};

#[test]
fn a_changed_file_that_reaches_a_blank_resolver_first_lives_in_both() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", &format!("{NAS} {RADIO}"), &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    let changed = format!("{NEW_NAS} {RADIO}");

    y.lines = vec![NEW_NAS.to_owned(), RADIO.to_owned()];
    assert!(y.plan(&cluster).may_be_deployment);
    x.deploy(&changed, &mut cluster);
    assert!(!y.plan(&cluster).may_be_deployment);
    y.run(&mut cluster);
    assert_eq!(y.file(), changed);
    assert!(cluster.rows_named("nas.lan")[0].is_also_in(&y.owner));
}

#[test]
fn an_old_file_does_not_wait_if_a_command_has_changed_its_name() {
    let mut cluster = Cluster::default();
    Resolver::new("x", RADIO, &mut cluster);
    cluster.add(host("nas.lan", "10.0.0.17"));
    let mut y = Resolver::new("y", "", &mut cluster);
    y.lines = vec![NAS.to_owned(), RADIO.to_owned()];
    assert!(!y.plan(&cluster).may_be_deployment);
    y.run(&mut cluster);
    assert_eq!(y.file(), RADIO);
}

#[test]
fn an_older_copy_of_a_file_undoes_no_edit_although_it_has_an_earlier_mark_of_that_entry() {
    let mut cluster = Cluster::default();
    let file = format!("{NAS} {RADIO}");
    let mut x = Resolver::new("x", &file, &mut cluster);
    let mut y = Resolver::new("y", "", &mut cluster);
    y.save(NEW_NAS, &mut cluster);
    x.run(&mut cluster);
    x.comments.push(format!(
        "#{NAS} # router-hosts 1: to enable it, remove only the first #"
    ));
    x.save(&file, &mut cluster);
    y.run(&mut cluster);
    assert_eq!(cluster.rows()[0], "nas.lan 10.0.0.7 resolver=x");

    let marks_of_copy = x.marks.clone();
    y.save(NEW_NAS, &mut cluster);
    x.run(&mut cluster);
    x.marks = marks_of_copy;
    x.save(&file, &mut cluster);
    assert_eq!(cluster.rows()[0], "nas.lan 10.0.0.17 resolver=y");
    assert_eq!(x.file(), RADIO);
}

#[test]
fn lines_that_are_typed_one_by_one_without_a_quorum_are_edits() {
    let mut cluster = Cluster::default();
    cluster.add(host("nas.lan", "10.0.0.7"));
    cluster.add(host("radio.lan", "10.0.0.6"));
    let mut y = Resolver::new("y", "", &mut cluster);
    for line in [RADIO, NEW_NAS] {
        y.lines.push(line.to_owned());
        y.memory = y.plan(&cluster).interim;
    }

    y.run(&mut cluster);
    assert_eq!(cluster.rows()[0], "nas.lan 10.0.0.17 resolver=y");
}

#[test]
fn a_deployment_ends_its_cname_also_if_the_new_address_of_its_host_comes_first() {
    for (deployed, stays) in [(NEW_NAS, false), ("", true)] {
        let mut cluster = Cluster::default();
        let mut x = Resolver::new("x", NAS, &mut cluster);
        let file = format!("{NAS} cname=files.lan,nas.lan");
        let mut y = Resolver::with(Obstacles::read_only(), "y", &file, &mut cluster);
        x.deploy(NEW_NAS, &mut cluster);
        y.run(&mut cluster);

        // Deleting the whole group is the remedy for an outdated entry, and ends no name.
        y.deploy(deployed, &mut cluster);
        assert_eq!(cluster.rows_named("files.lan").len(), usize::from(stays));
    }
}

#[test]
fn a_deployment_ends_a_cname_that_has_only_begun_to_move() {
    let mut cluster = Cluster::default();
    let mut x = Resolver::new("x", NAS, &mut cluster);
    let mut y = Resolver::new("y", &format!("{NAS} cname=files.lan,nas.lan"), &mut cluster);
    x.deploy(NEW_NAS, &mut cluster);
    assert!(y.commit(&mut cluster).is_preparation);

    y.deploy(NEW_NAS, &mut cluster);
    assert_eq!(cluster.rows_named("files.lan"), []);
}

#[test]
fn a_static_lease_that_stays_is_named_once() {
    let mut cluster = Cluster::default();
    let lease = "dhcp-host=00:00:5e:00:53:01,10.0.0.11,tv.lan";
    Resolver::new("x", lease, &mut cluster);
    let mut y = Resolver::new("y", lease, &mut cluster);
    y.lines.clear();
    let kept = y.plan(&cluster).kept;
    assert_eq!(Vec::from_iter(kept.iter().map(KeptName::name)), ["tv.lan"]);
}

const NAS: &str = "host-record=nas.lan,10.0.0.7";
const NEW_NAS: &str = "host-record=nas.lan,10.0.0.17";
const RADIO: &str = "host-record=radio.lan,10.0.0.6";
