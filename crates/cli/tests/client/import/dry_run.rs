//! Imports with `--dry-run`, which report every change and make none.

use super::{CSV, file};
use crate::fake_server::{Behavior, unused_address};
use crate::run::ClientDir;
use serde_json::json;

#[test]
fn a_dry_run_lists_every_change() {
    let place = ClientDir::new();
    let node = place.node();
    let import = |more: &[&str], file: &str| {
        let import = [&["host", "import", "-"], more].concat();
        place.run_with(&[&node.address], &import, file.as_bytes())
    };
    import(&[], "10.0.0.7 nas.lan\n10.0.0.8 tv.lan\n").json();
    let new = "10.0.0.7 nas.lan files.lan\n10.0.0.9 new.lan\n";
    let lines = "- 10.0.0.7        nas.lan\n+ 10.0.0.7        nas.lan files.lan\n\
                 - 10.0.0.8        tv.lan\n+ 10.0.0.9        new.lan\n";
    for format in ["table", "csv"] {
        let tried = import(&["--dry-run", "--exact", "-f", format], new);
        assert_eq!(tried.stderr, lines);
        let quiet = import(&["--dry-run", "--exact", "-q", "-f", format], new);
        assert_eq!((quiet.stderr.as_str(), &quiet.stdout), ("", &tried.stdout));
    }
    let tried = import(&["--dry-run", "--exact", "-f", "table"], new);
    assert_eq!(
        tried.stdout,
        "dry run at revision 1: of 2 hosts, 1 would be created, 1 updated, 1 deleted, 0 skipped\n"
    );
    let changes = &import(&["--dry-run"], new).json()["changes"];
    assert_eq!(changes.as_array().unwrap().len(), 1);
    assert_eq!(
        (&changes[0]["change"], &changes[0]["after"]["hostname"]),
        (&json!("added"), &json!("new.lan"))
    );
    // Of many changes, only the first ones are shown.
    let many = import(&["--dry-run", "-f", "table"], &file(300));
    assert_eq!(many.stderr.matches("+ 10.0.").count(), 200);
    assert!(many.stderr.ends_with("\nand 100 more hosts\n"));
    assert_eq!(node.hosts(), 2);
}

#[test]
fn a_dry_run_changes_nothing() {
    let place = ClientDir::new();
    let node = place.node();
    let path = place.write("hosts.csv", CSV);
    let path = path.to_str().unwrap();
    let summary = place
        .run(&[&node.address], &["host", "import", path, "--dry-run"])
        .json();
    assert_eq!(
        (&summary["created"], &summary["dry_run"]),
        (&json!(1), &json!(true))
    );
    assert_eq!(
        (&summary["revision"], summary.get("request_id")),
        (&json!(0), None)
    );
    assert_eq!(node.hosts(), 0);
    let table = ["host", "import", path, "--dry-run", "-f", "table"];
    let ended = place.run(&[&node.address], &table);
    assert!(
        ended.stdout.starts_with("dry run at revision "),
        "{}",
        ended.stdout
    );
    for other in ["--wait", "--request-id=r-1"] {
        let both = ["host", "import", path, "--dry-run", other];
        assert_eq!(place.run(&[&node.address], &both).status, 2);
    }
    // A node that ignores `dry_run` is an error.
    node.behave(Behavior::Older);
    let json = ["host", "import", path, "--dry-run", "-f", "json"];
    place
        .run(&[&node.address], &json)
        .refused(1, "MALFORMED_ANSWER");
}

#[test]
fn a_dry_run_is_retried_on_the_next_node() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    first.behave(Behavior::NoQuorum);
    let path = place.write("hosts.csv", CSV);
    let import = ["host", "import", path.to_str().unwrap(), "--dry-run"];
    let summary = place
        .run(
            &[&unused_address(), &first.address, &second.address],
            &import,
        )
        .json();
    assert_eq!(summary["dry_run"], true);
    assert_eq!(second.calls().len(), 1);
}

#[test]
fn a_check_fails_if_anything_would_change() {
    let place = ClientDir::new();
    let node = place.node();
    let run = |words: &[&str]| place.run_with(&[&node.address], words, b"10.0.0.7 nas.lan\n");
    for command in [&["import"][..], &["host", "import"]] {
        let checked = run(&[command, &["-", "--check"]].concat());
        assert_eq!(checked.status, 3, "{}", checked.stderr);
        assert!(
            checked.stderr.contains("would change 1 name"),
            "{}",
            checked.stderr
        );
        assert!(checked.stdout.contains("nas.lan"), "{}", checked.stdout);
    }
    assert_eq!(node.hosts(), 0);
    run(&["import", "-"]).json();
    assert_eq!(
        run(&["import", "-", "--exact", "--check"]).json()["dry_run"],
        true
    );
}
