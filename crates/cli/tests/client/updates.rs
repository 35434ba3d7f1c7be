//! Tests of `--add-alias` and its siblings, of `NAME@ADDRESS`, and of the list of what an update has changed.

use crate::fake_server::Behavior;
use crate::run::Setup;
use serde_json::json;

#[test]
fn aliases_and_tags_are_added_and_removed_one_by_one() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "--alias a.lan --alias b.lan --tag x");
    let update = |flags: &str| bench.run(&format!("host update nas.lan {flags}"));
    let host =
        update("--add-alias c.lan --add-alias B.lan --remove-alias a.lan --add-tag y").json();
    assert_eq!(host["aliases"], json!(["b.lan", "c.lan"]));
    assert_eq!(host["tags"], json!(["x", "y"]));
    let host = update("--remove-tag x --remove-tag y --ip 10.0.0.8").json();
    assert_eq!(host["tags"], json!([]));
    assert_eq!(host["aliases"], json!(["b.lan", "c.lan"]));
    assert_eq!(host["ip_address"], "10.0.0.8");

    let same = update("--add-alias c.lan --remove-tag z");
    assert_eq!(same.json()["changed"], false);
    assert_eq!(same.stderr, "warning: nas.lan has no tag z\n");
    update("--add-tag z --if-version 1 -f json").refused(3, "VERSION_MISMATCH");
    let too_many: String = (0..63).map(|n| format!("--add-alias n{n}.lan ")).collect();
    for flags in [
        "--add-tag z --remove-tag z",
        "--add-alias d.lan --alias e.lan",
        "--remove-tag z --clear-tags",
        &too_many,
    ] {
        update(&format!("{flags} -f json")).refused(2, "INVALID_ARGUMENT");
    }
    assert_eq!(bench.run("host get nas.lan").json()["version"], "3");
}

#[test]
fn an_update_lists_what_it_has_changed() {
    let bench = Setup::new();
    let fields = "--alias files.lan --tag home --comment attic";
    let id = bench.add("10.0.0.7", "nas.lan", fields);
    let flags = "--alias jelly.lan --clear-tags --comment= --ip 10.0.0.8 --disable";
    let ended = bench.run(&format!("host update nas.lan {flags} -f table"));
    assert_eq!(
        ended.stderr,
        "removed alias files.lan\nremoved tag home\nremoved comment \"attic\"\n\
         address: 10.0.0.7 → 10.0.0.8\nstate: enabled → disabled\nadded alias jelly.lan\n"
    );
    let report = format!("updated nas.lan 10.0.0.8 ({id}) at revision 2\n");
    assert_eq!(ended.stdout, report);
    // A repeated command has not read the host before its change.
    let line = "host update nas.lan --alias tv.lan --request-id r --request-since 0";
    for _ in 0..2 {
        assert_eq!(bench.run(line).stderr, "removed alias jelly.lan\n");
    }
    let without_effect = line.replace(" r ", " s ");
    assert_eq!(bench.run(&without_effect).stderr, "");
    assert_eq!(bench.run("host update nas.lan --enable").stderr, "");
    assert_eq!(
        bench.run("host update tv.lan --clear-aliases -q").stderr,
        ""
    );
}

#[test]
fn the_error_for_a_shared_name_shows_forms_that_select_one_host() {
    let bench = Setup::new();
    let v4 = bench.add("10.0.0.7", "nas.lan", "");
    let v6 = bench.add("fd00::7", "backup.lan", "--alias nas.lan");
    for command in ["get", "delete", "update --disable", "update --add-tag x"] {
        let ended = bench.run(&format!("host {command} nas.lan -f json"));
        ended.refused(2, "AMBIGUOUS");
        let forms = "nas.lan@10.0.0.7 or nas.lan@fd00::7";
        assert!(ended.stderr.contains(forms), "{}", ended.stderr);
    }
    assert_eq!(bench.run("host get nas.lan@fd00:0::7").json()["id"], *v6);
    let moved = bench.run("host update nas.lan@10.0.0.7 --ip 10.0.0.8");
    assert_eq!(moved.json()["id"], *v4);
    let gone = bench.run("host rm nas.lan@10.0.0.7 -f json");
    gone.refused(4, "NOT_FOUND");
    assert!(gone.stderr.contains("10.0.0.8"), "{}", gone.stderr);
    let gone = bench.run("host rm nas.lan@10.0.0.7 --missing-ok");
    assert_eq!(gone.json()["deleted"], false);
    assert_eq!(bench.run("host rm nas.lan@10.0.0.8").json()["id"], *v4);
    assert_eq!(bench.run("host get nas.lan").json()["id"], *v6);
    for (named, changes) in [("nas.lan@10.0.0.8", 3), ("nas.lan@fd00::7", 1)] {
        let history = bench.run(&format!("host history {named}")).json();
        assert_eq!(history.as_array().unwrap().len(), changes, "{named}");
    }
}

#[test]
fn a_command_with_an_unknown_outcome_is_applied_once_when_repeated() {
    for (command, undo) in [
        (
            "update nas.lan --add-alias b.lan",
            "update nas.lan --remove-alias b.lan",
        ),
        (
            "update a.lan --remove-alias a.lan",
            "update nas.lan --add-tag x",
        ),
        (
            "update nas.lan@10.0.0.7 --ip 10.0.0.8",
            "update nas.lan --ip 10.0.0.7",
        ),
        ("rm nas.lan@10.0.0.7", "add nas.lan 10.0.0.7"),
    ] {
        let bench = Setup::new();
        let id = bench.add("10.0.0.7", "nas.lan", "--alias a.lan");
        bench.node.behave(Behavior::Unsure);
        let lost = bench.run(&format!("host {command} --request-id r -f json"));
        lost.refused(7, "OUTCOME_UNKNOWN");
        let flags = "--request-id r --request-since 1";
        assert!(lost.stderr.contains(flags), "{}", lost.stderr);
        bench.node.behave(Behavior::Well);
        let again = || bench.run(&format!("host {command} {flags}")).json();
        let first = again();
        assert_eq!((&first["id"], &first["revision"]), (&json!(id), &json!(2)));
        bench.run(&format!("host {undo}")).json();
        let hosts = bench.run("host list").json();
        assert_eq!(again(), first, "{command}");
        assert_eq!(bench.run("host list").json(), hosts, "{command}");
    }
}

#[test]
fn the_request_id_of_another_change_is_refused() {
    let bench = Setup::new();
    bench.add("10.0.0.7", "nas.lan", "");
    let add = |tag: &str| format!("host update nas.lan --add-tag {tag} --request-id r -f json");
    bench.run(&add("x")).json();
    bench.run(&add("y")).refused(2, "REQUEST_REUSED");
    assert_eq!(bench.run("host get nas.lan").json()["tags"], json!(["x"]));
}
