//! Two nodes without a third vote: after an admin's confirmation, one continues without the other.

mod moves;
mod two_histories;

use std::time::Instant;
use std::{env, fs};

use test_support::{on_terminal, size};

use crate::support::installed::{Machine, directory, first_node, until_in_all_files, until_voters};
use crate::support::{Cli, Cluster, ClusterPermit, Editor, Writers, chosen_program};
use crate::two_boxes::add_soon;

#[test]
fn a_terminal_reads_without_a_quorum_and_a_change_asks_once() {
    let cluster = Cluster::of(2);
    let attic = cluster.leader();
    let cellar = cluster.others(&attic).remove(0);
    let client = cluster.via(&attic);
    client.add("nas.lan", "10.0.0.7");
    client
        .line("cluster continue --yes")
        .refused(3, "NOT_ABSENT");
    let session = Editor::start(client.clone());
    session.stage("staged.lan", "10.0.0.6");
    cluster.kill([&cellar]);
    client.until_without_quorum();

    for line in ["host add tv.lan 10.0.0.8", "host list", "invite"] {
        let hint = client.line(line).refused(5, "NO_QUORUM").hint;
        assert!(
            hint.ends_with(&format!(
                "without {cellar}: `router-hosts cluster continue`"
            )),
            "{line}: {hint}"
        );
    }
    client
        .line("cluster continue")
        .refused(2, "INVALID_ARGUMENT");

    let warning = format!("warning: {cellar} does not answer; this is the copy on {attic}");
    for line in ["host list", "host get nas.lan", "explain nas.lan", "log"] {
        let shown = typed(&client, line, "", 0);
        assert!(
            shown.contains(&warning) && shown.contains("10.0.0.7"),
            "{shown}"
        );
        assert_eq!(shown.matches("warning").count(), 1, "{shown}");
    }
    for line in ["export", "host list --consistency linearizable"] {
        assert!(!typed(&client, line, "y\n", 5).contains(QUESTION));
    }

    let [hosts, yaml] = ["home.hosts", "names.yaml"].map(|name| cluster.scratch(name));
    fs::write(&hosts, "10.0.0.8 tv.lan\n").unwrap();
    fs::write(&yaml, "{owner: a, hosts: {tv.lan: 10.0.0.8}}").unwrap();
    for line in [
        "host add tv.lan 10.0.0.8",
        "host update nas.lan --add-tag a",
        "record add tv.lan TXT a",
        &format!("import {}", hosts.display()),
        &format!("apply {}", yaml.display()),
        &format!("invite --replaces {cellar}"),
        &format!("cluster remove {cellar} --yes"),
    ] {
        let shown = typed(&client, line, "n\n", 5);
        assert_eq!(shown.matches(QUESTION).count(), 1, "{line}: {shown}");
        let error = format!("{cellar} does not answer, and {attic} waits for it");
        assert!(shown.contains(&error), "{line}: {shown}");
    }
    for (line, status) in [("status", 0), ("doctor", 1), ("export", 5)] {
        let shown = typed(&client, line, "", status);
        for word in ["vot", "quorum", "leader", "tiebreaker"] {
            assert!(!shown.contains(word), "{line}: {shown}");
        }
    }
    assert!(typed(&client, "status -v", "", 0).contains("no quorum"));

    let mut edit = client.command("edit --yes");
    edit.env("TMPDIR", hosts.parent().unwrap());
    let (shown, status) = on_terminal(edit.env("VISUAL", "sed -i s/nas.lan/tv.lan/"), "n\n", 0);
    assert_eq!(
        (shown.matches(QUESTION).count(), status),
        (1, Some(5)),
        "{shown}"
    );

    confirm(&client, "host update nas.lan --ip 10.0.0.9");
    session.run(&["session", "finish"]).json();
    assert_eq!(client.line("cluster continue").json()["was_alone"], true);
    client
        .line(&format!("cluster transfer-leader {cellar}"))
        .refused(3, "CONTINUES_ALONE");

    cluster.restart([&cellar]);
    cluster.until_healthy();
    cluster.until_settled();
    let file = cluster.assert_same_file_everywhere();
    assert!(
        file.contains("10.0.0.9 nas.lan")
            && file.contains("staged.lan")
            && !file.contains("tv.lan"),
        "{file}"
    );

    // The confirmation has ended. This change may reach the log before the leader misses its follower.
    cluster.kill(cluster.others(&cluster.leader()));
    confirm(&client, "host add tv.lan 10.0.0.8 --timeout 5s");
}

#[test]
fn the_confirmation_outlasts_restarts_and_the_former_leader_catches_up_from_a_snapshot() {
    let cluster = Cluster::with(2, "\n[raft]\nsnapshot_after = 100\nkeep_log = \"100ms\"\n");
    let cellar = cluster.leader();
    let attic = cluster.others(&cellar).remove(0);
    let client = cluster.via(&attic);
    let shared = client.add("nas.lan", "10.0.0.7");
    cluster.kill([&cellar]);
    client.until_without_quorum();
    confirm(&client, "host add tv.lan 10.0.0.8");

    let writers = Writers::keeping_connections(1, vec![client.clone(); 4]);
    writers.until_more(size(230, 330));
    let written = writers.stop();
    cluster.until_purged_beyond(shared + 10);
    cluster.restart([&attic]);
    add_soon(&client, "stopped.lan");

    // Without a second confirmation, the other node waits.
    cluster.kill([&attic]);
    cluster.restart([&cellar]);
    let shown = typed(&client, "host add refused.lan 10.0.0.9", "n\n", 5);
    assert!(
        shown.contains(&format!("If {attic} has accepted changes alone")),
        "{shown}"
    );
    cluster.pause([&cellar]);
    cluster.restart([&attic]);
    add_soon(&client, "killed.lan");

    cluster.resume([&cellar]);
    cluster.until_healthy();
    cluster.assert_true_everywhere(&written);
    let file = cluster.file(&cellar);
    for name in ["nas.lan", "tv.lan", "stopped.lan", "killed.lan"] {
        assert!(file.contains(name), "{name}: {file}");
    }
}

/// Without `ROUTER_HOSTS_RELEASED`, the binary under test stands in for the release.
#[test]
fn a_node_of_the_last_release_catches_up_and_only_an_admin_is_asked() {
    let _permit = ClusterPermit::take();
    let released = env::var_os("ROUTER_HOSTS_RELEASED").unwrap_or_else(chosen_program);
    let home = directory();
    let attic = first_node(&home);
    let mut cellar = Machine::new(&home, "cellar");
    cellar.set_up(&["join", &attic.invitation(&[])]).json();
    cellar.serve_with(&released);
    until_voters(&[&attic, &cellar]);
    let laptop = home.path().join("laptop");
    let invitation = attic.invitation(&["--role", "editor", "ann"]);
    attic
        .client()
        .run(&["join", &invitation, "--dir", laptop.to_str().unwrap()])
        .json();

    cellar.kill();
    attic.client().until_without_quorum();
    let editor = Cli::new(laptop.join("client.toml"));
    let shown = typed(&editor, "host add tv.lan 10.0.0.8", "y\n", 5);
    assert!(
        shown.contains("an admin can continue without cellar") && !shown.contains(QUESTION),
        "{shown}"
    );
    confirm(&attic.client(), "cluster continue");
    editor.add("tv.lan", "10.0.0.8");

    cellar.serve_with(&released);
    until_in_all_files(&[&cellar], "tv.lan");
    until_voters(&[&attic, &cellar]);
}

/// Runs a command on a terminal, which must exit with `status`. Returns what the terminal shows.
#[track_caller]
fn typed(client: &Cli, line: &str, keys: &str, status: i32) -> String {
    let (shown, found) = on_terminal(&client.command(line), keys, 0);
    assert_eq!(found, Some(status), "{line}: {shown}");
    shown
}

/// Runs a command that must ask the question once, and succeed after a yes.
#[track_caller]
fn confirm(client: &Cli, line: &str) -> String {
    let begun = Instant::now();
    let shown = typed(client, line, "y\n", 0);
    assert_eq!(shown.matches(QUESTION).count(), 1, "{shown}");
    eprintln!("`{line}` took {:?}, with its refusal", begun.elapsed());
    shown
}

const QUESTION: &str = "Continue without it? [y/N]";
