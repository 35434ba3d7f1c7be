//! A machine that has only its settings, as after the restore of a backup of OpenWrt.

use std::fs;

use crate::support::ClusterPermit;
use crate::support::installed::{Machine, directory, until_in_all_files, until_voters};

#[test]
fn a_node_without_data_and_keys_says_how_it_joins_again_and_that_works() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut gate] = ["attic", "gate"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    gate.start(&["join", &attic.invitation(&[])]);
    until_voters(&[&attic, &gate]);
    attic.client().add("nas.lan", "10.0.0.7");

    gate.kill();
    for directory in ["data/raft", "data/pki", "client"] {
        fs::remove_dir_all(gate.dir.join(directory)).unwrap();
    }
    let stopped = gate.serve_until_end();
    assert_eq!(stopped.status, 64);
    let steps = "run `router-hosts cluster continue` and `router-hosts invite --replaces gate`; then run `router-hosts join";
    for said in [
        stopped.stderr,
        gate.set_up(&["rejoin"]).refused(2, "SETUP").hint,
        gate.client().line("status").refused(2, "SETUP").hint,
    ] {
        assert!(said.contains(steps), "{said}");
    }

    attic.client().line("cluster continue --yes").json();
    let invited = attic.client().line("invite --replaces gate");
    assert!(
        invited
            .stderr
            .contains("the disk of gate may still have the CA key"),
        "{invited:?}"
    );
    gate.start(&["join", invited.json()["token"].as_str().unwrap()]);
    until_voters(&[&attic, &gate]);
    gate.client().add("tv.lan", "10.0.0.8");
    until_in_all_files(&[&attic, &gate], "tv.lan");
    assert!(gate.hosts_file().contains("nas.lan"));
}
