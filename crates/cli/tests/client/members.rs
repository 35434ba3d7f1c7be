//! Tests of the commands that change the leader and the members.

use crate::fake_server::Behavior;
use crate::run::{Setup, on_terminal};
use serde_json::json;
use tonic::Code;

#[test]
fn the_report_names_the_new_leader() {
    let bench = Setup::new();
    for (line, name) in [
        ("cluster transfer-leader n2", "n2"),
        ("cluster transfer-leader 2", "n2"),
        ("cluster transfer-leader", "n1"),
    ] {
        let report = bench.run(&format!("{line} -f json")).json();
        assert_eq!(report["leader"]["name"], name, "{line}");
        assert_eq!(
            bench.run(&format!("{line} -f table")).stdout,
            format!("{name} leads\n")
        );
    }
    let csv = bench.run("cluster transfer-leader n2 -f csv").stdout;
    assert_eq!(csv, "id,name\n2,n2\n");
}

#[test]
fn only_a_late_transfer_is_repeated_and_only_twice() {
    for (code, reason, exit, attempts) in [
        (Code::Aborted, "NOT_TRANSFERRED", 1, 3),
        (Code::FailedPrecondition, "CANNOT_LEAD", 3, 1),
    ] {
        let bench = Setup::new();
        bench.node.behave(Behavior::RefusesTransfers(code, reason));
        let failed = bench.run("cluster transfer-leader n2 -f json");
        failed.refused(exit, reason);
        let mut calls = bench.node.calls();
        calls.retain(|(method, _)| *method == "TransferLeader");
        assert_eq!(calls.len(), attempts, "{reason}");
    }
}

#[test]
fn a_node_that_does_not_exist_is_refused_with_the_known_names() {
    let bench = Setup::new();
    let refused = bench.run("cluster transfer-leader attic -f json");
    refused.refused(4, "NODE_NOT_FOUND");
    let message = "the cluster has no node attic: its nodes are n1, n2";
    assert_eq!(refused.error()["message"], json!(message));
}

#[test]
fn an_invitation_is_for_a_node_or_for_a_client_with_a_role() {
    let bench = Setup::new();
    for (words, token) in [
        ("", "PURPOSE_VOTER  0 16"),
        ("attic", "PURPOSE_VOTER attic 0 16"),
        ("--witness", "PURPOSE_WITNESS  0 16"),
        ("--replaces n2", "PURPOSE_VOTER  2 16"),
        ("--role viewer tv", "PURPOSE_VIEWER tv 0 16"),
        ("alice --role editor", "PURPOSE_EDITOR alice 0 16"),
        ("--role admin bob", "PURPOSE_ADMIN bob 0 16"),
    ] {
        let report = bench.run(&format!("cluster invite -f json {words}"));
        let ends_at = "1970-01-01T00:15:00.000Z";
        assert_eq!(report.json(), json!({ "token": token, "ends_at": ends_at }));
    }
    let table = bench.run("cluster invite -f table").stdout;
    assert!(table.contains("router-hosts join PURPOSE"), "{table}");
    assert!(!table.contains("--vote"), "a third node needs no folder");
    // The new node is the second one then.
    let table = bench.run("cluster invite --replaces n2 -f table").stdout;
    assert!(table.contains(" --vote /mnt/nas/home\n"), "{table}");
    let csv = bench.run("cluster invite -f csv").stdout;
    assert!(csv.starts_with("token,ends_at\nPURPOSE_VOTER"), "{csv}");
    let unknown = bench.run("cluster invite --replaces attic -f json");
    unknown.refused(4, "NODE_NOT_FOUND");
    let both = bench.run("cluster invite --role editor --witness");
    assert_eq!(both.status, 2, "{}", both.stdout);
    assert!(
        both.stderr.contains("cannot be used with"),
        "{}",
        both.stderr
    );
}

#[test]
fn a_removal_that_leaves_no_spare_voter_needs_a_confirmation() {
    let bench = Setup::new();
    let refused = bench.run("cluster remove n2 -f json");
    refused.refused(2, "NO_SPARE_VOTER");
    let message = "without n2, changes need the only node left";
    assert_eq!(refused.error()["message"], json!(message));

    let removal = bench.run("cluster remove n2 --yes -f json");
    let mut report = removal.json();
    let warning = report.as_object_mut().unwrap().remove("warnings").unwrap()[0].clone();
    let warning = warning.as_str().unwrap();
    assert!(
        warning.starts_with("the disk of n2 may still have"),
        "{warning}"
    );
    assert!(
        removal.stderr.contains("cluster rotate-ca"),
        "{}",
        removal.stderr
    );
    assert_eq!(
        report,
        json!({ "removed": { "id": 2, "name": "n2" }, "voters": 1 })
    );
    let table = bench.run("cluster remove 2 -y -f table").stdout;
    assert_eq!(
        table,
        "removed n2\nIf its machine still runs, run `router-hosts cluster leave` there.\n"
    );
    let csv = bench.run("cluster remove n2 -y -f csv").stdout;
    assert_eq!(csv, "id,name\n2,n2\n");
}

#[test]
fn on_a_terminal_the_command_asks_before_a_removal_that_leaves_no_spare_voter() {
    let bench = Setup::new();
    let address = std::slice::from_ref(&bench.node.address);
    let config = bench.place.configure(address);
    let line = "cluster remove n2";
    for (answer, outcome) in [
        ("y\n", "removed n2"),
        ("n\n", "status 130"),
        ("\n", "status 130"),
    ] {
        let seen = on_terminal(&config, line, &[], answer);
        let question = "without n2, changes need the only node left; remove it all the same? [y/N]";
        for words in [question, outcome] {
            assert!(seen.contains(words), "{words}: {seen}");
        }
        assert!(!seen.contains("again"), "{seen}");
    }
}

#[test]
fn the_third_vote_is_added_tested_and_removed() {
    let bench = Setup::new();
    let raced = "n1 and n2 have tested the folder";
    let result = "all 200 tests passed, in 14 ms on average and 31 ms at most.\n";
    for (folders, first, second) in [
        ("", "/mnt/nas/home", "/mnt/nas/home"),
        ("/nas", "/nas", "/nas"),
        ("n1=/a n2=/b", "/a", "/b"),
        ("2=/b", "/mnt/nas/home", "/b"),
    ] {
        let line = format!("cluster vote add {folders}");
        let report = json!({
            "folders": [{ "node": "n1", "path": first }, { "node": "n2", "path": second }],
            "rounds": 200,
            "average_ms": 14,
            "slowest_ms": 31,
            "changed": true,
        });
        assert_eq!(bench.run(&format!("{line} -f json")).json(), report);
    }
    let added = bench.run("cluster vote add -f table").stdout;
    assert!(
        added.starts_with(&format!(
            "{raced} /mnt/nas/home: {result}Either node may fail now."
        )),
        "{added}"
    );
    assert_eq!(
        bench.run("cluster vote check -f table").stdout,
        format!(
            "{raced} /mnt/nas/home: {result}n1 has held the tiebreaker since 1970-01-01 00:15 UTC.\n"
        )
    );
    let csv = bench.run("cluster vote check -f csv").stdout;
    assert_eq!(csv, "node,path\nn1,/mnt/nas/home\nn2,/mnt/nas/home\n");
    let removed = bench.run("cluster vote remove -f json").json();
    assert_eq!(removed, json!({ "folders": [] }));
}

#[test]
fn folders_that_no_node_could_use_are_refused() {
    let bench = Setup::new();
    for (folders, status, reason) in [
        ("nas/home", 2, "INVALID_ARGUMENT"),
        ("n1=nas", 2, "INVALID_ARGUMENT"),
        ("/a /b", 2, "INVALID_ARGUMENT"),
        ("/a n2=/b", 2, "INVALID_ARGUMENT"),
        ("attic=/a", 4, "NODE_NOT_FOUND"),
    ] {
        let refused = bench.run(&format!("cluster vote add {folders} -f json"));
        refused.refused(status, reason);
    }
    assert!(
        !bench
            .node
            .calls()
            .iter()
            .any(|call| format!("{call:?}").contains("ChangeThirdVote")),
        "nothing was changed"
    );
}
