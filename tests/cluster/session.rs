//! Edit sessions on the command line.

use crate::support::{Cluster, Editor};

#[test]
fn the_user_of_a_lost_session_is_told_to_start_another() {
    let cluster = Cluster::of(3);
    let leader = cluster.leader();
    let editor = Editor::start(cluster.via(&cluster.others(&leader)[0]));
    editor.stage("tv.lan", "10.0.0.8");
    cluster.kill([&leader]);
    let finished = editor.run(&["session", "finish"]);
    let lost = finished.refused(3, "SESSION_LOST");
    assert!(lost.hint.contains("session start"), "{lost:?}");
}

#[test]
fn commands_with_two_calls_can_be_repeated() {
    let cluster = Cluster::of(3);
    cluster.via_any().add("nas.lan", "10.0.0.7");
    let again = ["--request-id", "twice", "--request-since", "0"];
    let editor = Editor::start(cluster.via_any());
    editor
        .run(&["session", "update", "nas.lan", "--comment", "mine"])
        .json();
    editor.stage("tv.lan", "10.0.0.8");
    let theirs = ["host", "update", "nas.lan", "--comment", "theirs"];
    cluster.via_any().run(&theirs).json();
    // The first call fails with a conflict; the command sends a second one without the conflicting change.
    let finish = [&["session", "finish", "--rebase"], &again[..]].concat();
    let done = editor.run(&finish).json();
    assert_eq!(done["created"], 1, "{done}");
    assert_eq!(editor.run(&finish).json(), done);
    // A host's name may look like an id.
    let absent = "01ARZ3NDEKTSV4RRFFQ69G5FAV";
    let delete = ["host", "delete", absent, "--request-id", "gone"];
    let delete = [&delete, &["--request-since", "0"][..]].concat();
    for _ in 0..2 {
        cluster.via_any().run(&delete).refused(4, "NOT_FOUND");
    }
    assert_eq!(cluster.via_any().list("linearizable").len(), 2);
    let named_so = "01arz3ndektsv4rrffq69g5fav";
    cluster.via_any().add(named_so, "10.0.0.9");
    let update = ["host", "update", named_so, "--comment", "mine"];
    let update = [&update[..], &["--request-id", "named"][..], &again[2..]].concat();
    let first = cluster.via_any().run(&update).json();
    cluster
        .via_any()
        .run(&["host", "delete", named_so, "--request-id", "x"])
        .json();
    assert_eq!(cluster.via_any().run(&update).json()["id"], first["id"]);
}
