//! `cluster join` on a machine that has the data of a node.

use std::fs;
use std::path::PathBuf;

use rustix::process::Signal;

use super::recovery::recover;
use super::restore::Saved;
use super::{LIMIT, Machine, directory, join, until_in_all_files, until_voters};
use crate::support::{ClusterPermit, CommandOutput, binary, output_within};
use crate::two_boxes::add_soon;

/// The files with saved hosts.
fn saved_hosts(machine: &Machine) -> Vec<PathBuf> {
    let files = fs::read_dir(machine.dir.join("data")).unwrap();
    let paths = files.map(|file| file.unwrap().path());
    paths
        .filter(|path| path.to_string_lossy().contains("saved-hosts-"))
        .collect()
}

/// The key and the place of the node.
fn identity(machine: &Machine) -> [Vec<u8>; 2] {
    ["data/pki/key.pem", "data/MEMBER"].map(|file| fs::read(machine.dir.join(file)).unwrap())
}

/// Runs the `cluster join` that `message` advises. Only `--yes` is added, because there is no terminal.
#[track_caller]
fn follow(message: &str, token: &str) -> CommandOutput {
    let advised = message.split_once("`router-hosts join ");
    let (words, _) = advised.expect(message).1.split_once('`').unwrap();
    assert!(words.contains("--dir"), "{message}");
    let mut command = binary(["cluster", "join", "--yes", "-f", "json"]);
    command.args(words.replace("INVITATION", token).split(' '));
    CommandOutput::of(output_within(&mut command, LIMIT))
}

#[test]
fn nodes_that_were_off_during_a_recovery_join_again_and_save_their_changes() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, mut shed] =
        ["attic", "cellar", "shed"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    let root = attic.client();
    join(&mut cellar, &root, &[], &[]);
    join(&mut shed, &root, &[], &[]);
    until_voters(&[&attic, &cellar, &shed]);

    // The cluster would admit a stopped member at another address.
    let token = attic.invitation(&[]);
    shed.kill();
    let before = identity(&shed);
    let moved = Machine::new(&home, "shed");
    let refusal = moved.set_up(&["join", &token, "--yes"]).refused(2, "SETUP");
    assert!(refusal.message.contains("already"), "{refusal:?}");
    assert_eq!(identity(&shed), before);
    shed.serve();

    attic.kill();
    add_soon(&cellar.client(), "lost.lan");
    until_in_all_files(&[&cellar, &shed], "lost.lan");
    cellar.kill();
    shed.kill();
    recover(&attic.dir, &["--yes"]).json();
    attic.serve();
    add_soon(&root, "after.lan");

    // The node of cellar has not run since, so no file says that it was removed.
    let status = cellar.client().run(&["status"]).stderr;
    let refusal = recover(&cellar.dir, &["--yes"]).refused(3, "CANNOT_SURVIVE");
    let token = attic.invitation(&[]);
    let before = identity(&cellar);
    let question = cellar
        .set_up(&["join", &token])
        .refused(2, "INVALID_ARGUMENT");
    assert!(question.hint.contains("--yes"), "{question:?}");
    assert_ne!(follow(&refusal.message, &ended(&attic)).status, 0);
    assert_eq!(identity(&cellar), before);
    let joined = follow(&status, &token);
    assert_eq!(joined.json()["name"], "cellar");
    let [saved] = saved_hosts(&cellar).try_into().unwrap();
    let saved = saved.to_str().unwrap();
    assert!(joined.stderr.contains(saved), "{joined:?}");
    assert_eq!(root.run(&["import", saved]).json()["created"], 1);

    // Version 0.3 left no marker if the refusal came before the call.
    let stopped = shed.serve_until_end();
    assert_eq!(stopped.status, 64, "{stopped:?}");
    let marker = shed.dir.join("data/REMOVED");
    if marker.exists() {
        fs::remove_file(marker).unwrap();
    }
    follow(&stopped.stderr, &attic.invitation(&[])).json();
    assert_eq!(saved_hosts(&shed).len(), 1);
    cellar.serve();
    shed.serve();
    until_in_all_files(&[&cellar, &shed], "after.lan");
}

#[test]
fn a_node_that_stops_after_its_removal_reports_no_lost_quorum() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut cellar, mut shed] =
        ["attic", "cellar", "shed"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    for machine in [&mut cellar, &mut shed] {
        machine.start(&["join", &attic.invitation(&[])]);
    }
    until_voters(&[&attic, &cellar, &shed]);
    // After a change, a node polls the others.
    let root = attic.client();
    add_soon(&root, "nas.lan");
    until_in_all_files(&[&shed], "nas.lan");

    // A node that lacks the entry of its removal waits for a call before it stops.
    let node = shed.node.as_mut().unwrap();
    node.signal(Signal::STOP);
    root.run(&["cluster", "remove", "shed", "--yes"]).json();
    node.signal(Signal::CONT);
    assert_eq!(node.end_within(LIMIT).unwrap().code(), Some(64));
    let log = shed.log();
    let (_, stopping) = log.split_once("why=Re").unwrap();
    assert!(!stopping.contains("NO_MAJORITY"), "{log}");
}

/// An invitation that was cancelled.
fn ended(machine: &Machine) -> String {
    let token = machine.invitation(&["gone"]);
    let cancel = ["cluster", "invite", "--cancel", "gone"];
    machine.client().run(&cancel).json();
    token
}

#[test]
fn a_removed_node_and_one_that_a_backup_lacks_join_again_but_no_node_of_another_cluster() {
    let _permit = ClusterPermit::take();
    let home = directory();
    let [mut attic, mut router, mut restored] =
        ["attic", "router", "restored"].map(|name| Machine::new(&home, name));
    attic.start(&["init"]);
    let root = attic.client();
    add_soon(&root, "nas.lan");
    let backup = Saved::of(&home, &root);
    // Such a node never votes, so attic needs no other node.
    join(&mut router, &root, &[], &["--in-memory"]);
    until_in_all_files(&[&router], "nas.lan");
    router.kill();
    root.run(&["cluster", "remove", "router", "--yes"]).json();
    router.start(&["join", &attic.invitation(&[]), "--yes"]);
    assert!(saved_hosts(&router).is_empty());
    root.add("late.lan", "10.0.0.9");
    until_in_all_files(&[&router], "late.lan");
    router.kill();
    attic.kill();

    let mut other = Machine::new(&home, "other");
    other.start(&["init"]);
    let before = identity(&router);
    let refusal = router.set_up(&["join", &other.invitation(&[]), "--yes"]);
    let refusal = refusal.refused(2, "SETUP");
    assert!(refusal.message.contains("another cluster"), "{refusal:?}");
    assert_eq!(identity(&router), before);

    // The restored cluster has never had this node, so it has not revoked it.
    restored.start(&backup.with_key());
    add_soon(&restored.client(), "after.lan");
    router.start(&["join", &restored.invitation(&[]), "--yes"]);
    until_in_all_files(&[&router], "after.lan");
    let [saved] = saved_hosts(&router).try_into().unwrap();
    assert!(fs::read_to_string(saved).unwrap().contains("late.lan"));
}
