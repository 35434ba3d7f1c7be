//! Tests of `host import` and `host export`.

mod dry_run;
mod formats;
mod invalid_files;

use crate::fake_server::{Behavior, unused_address};
use crate::run::{ClientDir, Setup, on_terminal};
use serde_json::json;

fn file(hosts: usize) -> String {
    (0..hosts)
        .map(|n| format!("10.{}.{}.{} n{n}.lan\n", n >> 16, (n >> 8) & 255, n & 255))
        .collect()
}

#[test]
fn a_file_larger_than_a_chunk_is_one_change() {
    let place = ClientDir::new();
    let node = place.node();
    let text = file(20_000);
    assert!(text.len() > 4 * 64 * 1024);
    let path = place.write("hosts", &text);
    let path = path.to_str().unwrap();
    let summary = place
        .run(&[&node.address], &["host", "import", path])
        .json();
    assert_eq!(summary["processed"], 20_000);
    assert_eq!(summary["created"], 20_000);
    assert_eq!(summary["revision"], 1);
    assert_eq!(node.calls().len(), 1);

    let again = place
        .run(&[&node.address], &["host", "import", path])
        .json();
    assert_eq!(again["skipped"], 20_000);
    let strict = ["host", "import", path, "--conflict", "strict", "-f", "json"];
    place
        .run(&[&node.address], &strict)
        .refused(3, "IMPORT_CONFLICTS");
}

#[test]
fn a_file_can_come_from_standard_input() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-", "--conflict", "replace"];
    let first = b"10.0.0.7 nas.lan\n10.0.0.8 tv.lan # old\n";
    place.run_with(&[&node.address], &import, first).json();
    let second = b"10.0.0.8 tv.lan # new\n";
    let summary = place.run_with(&[&node.address], &import, second).json();
    assert_eq!(summary["updated"], 1);
    let nothing = place.run_with(&[&node.address], &import, b"").json();
    assert_eq!(nothing["processed"], 0);
}

#[test]
fn warnings_do_not_prevent_an_import() {
    let place = ClientDir::new();
    let node = place.node();
    let ended = place.run_with(
        &[&node.address],
        &["host", "import", "-"],
        b"10.0.0.7 my_nas.lan\n",
    );
    assert_eq!(ended.json()["created"], 1);
    assert!(ended.stderr.contains("my_nas.lan"), "{}", ended.stderr);
}

#[test]
fn an_import_is_sent_to_the_next_node_with_the_same_id() {
    let place = ClientDir::new();
    let (first, second) = (place.node(), place.node());
    first.behave(Behavior::Dies);
    let text = file(10_000);
    let ended = place.run_with(
        &[&unused_address(), &first.address, &second.address],
        &["host", "import", "-"],
        text.as_bytes(),
    );
    assert_eq!(ended.json()["created"], 10_000);
    assert_eq!(first.calls()[0], second.calls()[0]);
    assert_eq!(
        ended.json()["request_id"],
        *second.calls()[0].1.as_ref().unwrap()
    );
}

/// Regression: every command had a timeout of 30 s, also a large import.
#[test]
fn an_import_has_no_default_timeout() {
    let place = ClientDir::new();
    let node = place.node();
    for (name, more) in [("nas", &[][..]), ("tv", &["--timeout", "1h"])] {
        let path = place.write("home.hosts", format!("10.0.0.7 {name}.lan\n"));
        let import = ["host", "import", path.to_str().unwrap()];
        place
            .run(&[&node.address], &[&import, more].concat())
            .json();
    }
    place.run(&[&node.address], &["log"]).json();
    let limits = node.limits();
    let limited: Vec<_> = limits.iter().map(Option::is_some).collect();
    assert_eq!(limited, [false, true, true], "{limits:?}");
}

#[test]
fn a_missing_file_is_an_error() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "/nonexistent", "-f", "json"];
    place
        .run(&[&node.address], &import)
        .refused(2, "INVALID_ARGUMENT");
}

const CSV: &str = "ip_address,hostname,tags,disabled\n10.0.0.7,nas.lan,home;lab,true\n";

#[test]
fn an_exact_import_deletes_hosts_that_the_file_does_not_have() {
    let place = ClientDir::new();
    let node = place.node();
    let import = |more: &[&str], file: &str| {
        let import = [&["host", "import", "-", "-f", "json"], more].concat();
        place.run_with(&[&node.address], &import, file.as_bytes())
    };
    import(
        &[],
        "10.0.0.7 nas.lan\n10.0.0.8 tv.lan\n10.0.0.9 printer.lan\n",
    )
    .json();
    let done = import(
        &["--exact"],
        "10.0.0.7 nas.lan files.lan\n10.0.0.5 new.lan\n",
    )
    .json();
    assert_eq!(
        [&done["created"], &done["updated"], &done["deleted"]],
        [&json!(1), &json!(1), &json!(2)]
    );
    // Without a terminal, the deletion of all hosts cannot be confirmed.
    for file in ["", "10.0.0.99 other.lan\n"] {
        let ended = import(&["--exact"], file);
        ended.refused(2, "DELETES_ALL");
        for words in ["deletes all 2 hosts", "--delete-all"] {
            assert!(ended.stderr.contains(words), "{words}: {}", ended.stderr);
        }
    }
    assert_eq!(node.hosts(), 2);
    let tried = import(&["--exact", "--dry-run"], "").json();
    assert_eq!((&tried["deleted"], node.hosts()), (&json!(2), 2));
    let done = import(&["--exact", "--delete-all"], "10.0.0.99 other.lan\n").json();
    assert_eq!((&done["deleted"], node.hosts()), (&json!(2), 1));
    import(&["--exact"], "").refused(2, "DELETES_ALL");

    for more in [&["--exact", "--conflict", "skip"][..], &["--delete-all"]] {
        import(more, "").refused(2, "INVALID_ARGUMENT");
    }
}

#[test]
fn on_a_terminal_an_exact_import_asks_before_it_deletes_all_hosts() {
    let setup = Setup::new();
    setup.add("10.0.0.7", "nas.lan", "");
    setup.add("10.0.0.8", "tv.lan", "");
    let config = setup
        .place
        .configure(std::slice::from_ref(&setup.node.address));
    let path = setup.place.write("new.hosts", "10.0.0.9 new.lan\n");
    let line = format!("host import {} --exact", path.display());
    for (answers, outcome, hosts) in [("n\n", "status 130", 2), ("y\n", "2 deleted", 1)] {
        let seen = on_terminal(&config, &line, &[], answers);
        for words in [
            "This deletes all 2 hosts",
            "- 10.0.0.7 ",
            "+ 10.0.0.9 ",
            outcome,
        ] {
            assert!(seen.contains(words), "{words}: {seen}");
        }
        assert_eq!(setup.node.hosts(), hosts);
    }
}

#[test]
fn a_second_address_of_a_name_is_a_warning() {
    let setup = Setup::new();
    setup.add("10.0.0.7", "nas.lan", "");
    let added = setup.run("host add --ip 10.0.0.8 --hostname nas.lan --additional");
    let tv = setup.add("10.0.0.9", "tv.lan", "");
    let updated = setup.run(&format!("host update {tv} --hostname nas.lan"));
    let import = ["host", "import", "-"];
    let file = b"# moved\n10.0.0.10 nas.lan\n";
    let imported = setup.place.run_with(&[&setup.node.address], &import, file);
    assert_eq!(imported.json()["warnings"][0]["line"], 2);
    for ended in [&added, &updated] {
        assert_eq!(ended.json()["warnings"].as_array().unwrap().len(), 1);
    }
    for ended in [added, updated, imported] {
        assert!(ended.stderr.contains("nas.lan"), "{}", ended.stderr);
    }
}

#[test]
fn an_export_to_a_file_is_silent_with_quiet() {
    let setup = Setup::new();
    setup.add("10.0.0.7", "nas.lan", "");
    let path = setup.place.path("out.hosts");
    for (flag, silent) in [("", false), ("-q", true)] {
        let ended = setup.run(&format!("host export {flag} -o {}", path.display()));
        assert_eq!((ended.status, ended.stdout.is_empty()), (0, silent));
        assert!(std::fs::read_to_string(&path).unwrap().contains("nas.lan"));
    }
    assert!(setup.run("host export -q").stdout.contains("nas.lan"));
}

#[test]
fn skipped_lines_that_differ_from_the_host_are_listed() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-"];
    place
        .run_with(&[&node.address], &import, b"10.0.0.7 nas.lan\n")
        .json();
    let file = b"# ours\n10.0.0.7 nas.lan\n10.0.0.8 tv.lan\n10.0.0.7 nas.lan files.lan\n";
    let ended = place.run_with(&[&node.address], &import, file);
    let summary = ended.json();
    assert_eq!(
        (&summary["created"], &summary["skipped"]),
        (&json!(1), &json!(1))
    );
    // The last line adds a name to the first one.
    assert_eq!(
        summary["left_out"],
        json!([{"line": 2, "reason": "LEFT_OUT", "message": "taken"}])
    );
    assert_eq!(summary["left_out_total"], 1);

    let rows = "10.0.0.7,nas.lan,x.lan\n".repeat(101);
    let again = format!("ip_address,hostname,aliases\n{rows}");
    let table = ["host", "import", "-", "--from", "csv", "-f", "table"];
    let ended = place.run_with(&[&node.address], &table, again.as_bytes());
    assert_eq!(ended.status, 0);
    assert!(
        ended.stdout.contains("skipped: taken\n"),
        "{}",
        ended.stdout
    );
    assert!(ended.stdout.contains("\n100"), "{}", ended.stdout);
    assert!(
        ended.stdout.contains("\nand 1 more\nimported 101 hosts"),
        "{}",
        ended.stdout
    );
}

/// Regression: issue #37 of the earlier server.
#[test]
fn no_follow_symlinks_rejects_a_symbolic_link() {
    let place = ClientDir::new();
    let node = place.node();
    let path = place.write("hosts.csv", CSV);
    let link = place.path("link.csv");
    std::os::unix::fs::symlink(&path, &link).unwrap();
    let (path, link) = (path.to_str().unwrap(), link.to_str().unwrap());
    let import = ["host", "import", link, "--no-follow-symlinks", "-f", "json"];
    let ended = place.run(&[&node.address], &import);
    ended.refused(2, "INVALID_ARGUMENT");
    assert!(ended.stderr.contains("symbolic link"), "{}", ended.stderr);
    assert!(node.calls().is_empty());
    for import in [
        ["host", "import", path, "--no-follow-symlinks"].as_slice(),
        &["host", "import", link],
    ] {
        place.run(&[&node.address], import).json();
    }
}
