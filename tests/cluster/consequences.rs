//! The warnings of each way to change names, and a file that is imported a second time.

use std::fs;

use serde_json::{Value, json};

use crate::support::Cluster;

#[test]
fn each_way_of_a_change_gives_its_warning() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let warns = |line: &str, text: &str| {
        let done = cli.line(line);
        assert_eq!(done.json()["warnings"], json!([text]), "{line}");
        assert_eq!(done.stderr.matches(text).count(), 1, "{done:?}");
        done.json()
    };
    let started = cli.line("session start").json();
    let session = format!("--session {}", started["edit_token"].as_str().unwrap());
    cli.line(&format!("host add wiki.lan 10.0.0.20 {session}"))
        .json();
    cli.add("wiki.lan", "10.0.0.21");
    let second = "wiki.lan has 2 IPv4 addresses now: 10.0.0.20 and 10.0.0.21";
    warns(&format!("session finish {session}"), second);

    let snapshot = cli.line("snapshot create").json();
    let snapshot = snapshot["snapshot_id"].as_str().unwrap();
    for is_undo in [true, false] {
        let deleted = cli.line("host delete wiki.lan@10.0.0.20").json();
        let line = match is_undo {
            true => format!("undo {}", deleted["revision"]),
            false => format!("snapshot rollback {snapshot}"),
        };
        warns(&format!("{line} --dry-run"), second);
        warns(&line, second);
    }

    cli.line("record add docs.lan CNAME wiki.lan").json();
    cli.line("record add help.lan CNAME docs.lan").json();
    let lost = "the CNAME record of help.lan points to docs.lan, which has no address now. Add docs.lan as a host or an \
                alias, or replace the record";
    warns("record delete docs.lan CNAME", lost);

    cli.add("proxy.lan", "10.0.0.8");
    let paris = "failover set app.lan --site paris --to 10.0.0.7 --to 10.0.0.9";
    for (line, words) in [
        ("record add *.lan 10.0.0.9", "search domain lan"),
        ("record add *.lan 10.0.0.19", "*.lan has 2 IPv4 addresses"),
        ("record add *.x.local 10.0.0.9", "multicast DNS"),
        ("host add router.lan fe80::1", "link-local"),
        (
            "host update wiki.lan@10.0.0.21 --ip 10.0.0.8",
            "no longer proxy.lan",
        ),
        (paris, "no node has the site paris"),
    ] {
        let done = cli.line(line);
        assert!(
            done.json()["warnings"].to_string().contains(words),
            "{done:?}"
        );
    }
    // Outside of the wildcard, whose IPv4 addresses these names would lose with a further warning.
    let many: String = (0..12).map(|n| format!("fe80::{n} h{n}.net\n")).collect();
    let file = cluster.scratch("many.hosts");
    fs::write(&file, many).unwrap();
    let imported = cli.line(&format!("import {}", file.display())).json();
    let last = &imported["warnings"][11];
    assert_eq!(
        [&last["line"], &last["reason"]],
        [&json!(12), &json!("LINK_LOCAL")]
    );
    let undone = cli.line(&format!("undo {}", imported["revision"])).json();
    let redone = cli.line(&format!("undo {}", undone["revision"])).json();
    assert_eq!(redone["warnings"][10], "2 more warnings not listed");
}

#[test]
fn a_terminal_shows_the_letters_of_a_name_in_warnings_and_in_watch() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    cli.add("küche.lan", "10.0.0.7");
    let shown = cli.on_terminal("host add küche.lan 10.0.0.8");
    assert!(shown.contains("warning: küche.lan has 2"), "{shown}");
    let piped = cli.line("host add küche.lan 10.0.0.9 --additional").stderr;
    assert!(piped.contains("warning: xn--kche-0ra.lan has 3"), "{piped}");
    let watch = cli.command("watch --from 0");
    let shown = test_support::on_terminal_until(&watch, "10.0.0.9");
    assert!(
        shown.contains("küche.lan") && !shown.contains("xn--"),
        "{shown}"
    );
}

#[test]
fn a_terminal_asks_for_a_replaced_address_and_for_a_pasted_placeholder() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let typed = |line: &str, keys| test_support::on_terminal(&cli.command(line), keys, 40).0;
    cli.line("host add nas.lan 10.0.0.7 --alias files.lan")
        .json();
    let shown = typed("host add nas.lan 10.0.0.8 --tag media", "\n");
    assert!(shown.contains("address 10.0.0.7.\nReplace it?"), "{shown}");
    let host = cli.get("files.lan").json();
    assert_eq!(host["ip_address"], "10.0.0.8");
    assert_eq!(host["tags"], json!(["media"]));

    assert!(!typed("host add nas.lan fd00::8", "\n").contains("Replace"));
    typed("host add nas.lan 10.0.0.9", "n\n");
    assert_eq!(cli.line("host list").json().as_array().unwrap().len(), 3);

    let shown = typed("alarm add URL --summary", "http://127.0.0.1:9/hush\n");
    let destinations = cli.line("alarm list").json().to_string();
    assert!(destinations.contains("127.0.0.1:9"), "{shown}");
}

#[test]
fn a_name_with_another_address_needs_an_option_and_each_can_be_repeated() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let add = |words: &str| cli.line(&format!("host add {words}"));
    let addresses = || Vec::from_iter(cli.list("linearizable").into_iter().map(|(_, ip)| ip));
    let first = "nas.lan 10.0.0.7 --alias files.lan --request-id first";
    let revision = add(first).json()["revision"].take();

    let replace = "nas.lan 10.0.0.8 --replace --request-id second";
    let replaced = add(replace).json();
    assert_eq!(replaced["aliases"], json!(["files.lan"]));
    assert_eq!(add("nas.lan 10.0.0.8 --replace").json()["changed"], false);
    assert_eq!(add(replace).json()["revision"], replaced["revision"]);
    assert_eq!(add(first).json()["revision"], revision);
    add("files.lan 10.0.0.9 --replace").refused(3, "ALREADY_EXISTS");
    assert_eq!(addresses(), ["10.0.0.8"]);

    for is_changed in [true, false] {
        let added = add("nas.lan 10.0.0.9 --additional --if-not-exists");
        assert_eq!(added.json()["changed"], is_changed);
    }
    for option in ["", " --replace"] {
        let refusal = add(&format!("nas.lan 10.0.0.10{option}")).refused(3, "ALREADY_EXISTS");
        assert!(refusal.hint.contains("--additional"), "{refusal:?}");
    }
    add("tv.lan 10.0.0.20 --replace").json();
    assert_eq!(addresses(), ["10.0.0.8", "10.0.0.9", "10.0.0.20"]);
}

#[test]
fn a_second_import_moves_a_wildcard_and_a_cname() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    let import = |name: &str, text: &str, mode: &str| {
        let file = cluster.scratch(name);
        fs::write(&file, text).unwrap();
        cli.line(&format!("import {} --conflict {mode}", file.display()))
            .json();
    };
    let records = |field: &str| {
        let all = cli.line("record list").json();
        Value::from_iter(all.as_array().unwrap().iter().map(|it| it[field].clone()))
    };
    for ip in ["10.0.0.9", "10.0.0.19"] {
        let text = format!("customDNS:\n  mapping:\n    apps.lan: {ip}\n");
        import("blocky.yml", &text, "move");
        assert_eq!(records("data"), json!([ip]));
    }
    cli.line("record delete *.apps.lan A").json();
    cli.line("record add wiki.lan CNAME one.example.org --tag docs")
        .json();
    let json = r#"[{"name":"wiki.lan","type":"CNAME","data":"four.example.org"}]"#;
    for (name, text, mode, target) in [
        (
            "a.conf",
            "cname=wiki.lan,two.example.org\n",
            "replace",
            "two",
        ),
        (
            "a.conf",
            "cname=wiki.lan,three.example.org\n",
            "move",
            "three",
        ),
        ("a.json", json, "replace", "four"),
    ] {
        import(name, text, mode);
        let data = records("data").to_string();
        assert!(data.contains(&format!("{target}.example.org")), "{data}");
        assert_eq!(records("tags"), json!([["docs"]]), "{target}");
    }
}

#[test]
fn a_second_import_names_what_it_keeps_and_loses_and_a_page_is_never_exact() {
    let cluster = Cluster::of(1);
    let (cli, file) = (cluster.via_any(), cluster.scratch("names"));
    let import = |text: &str, flags: &str| {
        fs::write(&file, text).unwrap();
        cli.line(&format!("import {} {flags}", file.display()))
    };
    let warnings = |text: &str| import(text, "--conflict replace").json()["warnings"].clone();
    let hosts = "host-record=a.lan,10.0.0.1,fd00::1\nhost-record=b.lan,10.0.0.2\n";
    let first = "cname=www.lan,a.lan\nmx-host=lan,a.lan,10\nmx-host=lan,a.lan,20\n";
    assert_eq!(warnings(&format!("{hosts}{first}")), json!([]));
    let kept = warnings("mx-host=lan,a.lan,10\nmx-host=lan,b.lan,20\n");
    assert_eq!(kept.as_array().unwrap().len(), 1, "{kept}");
    assert!(kept.to_string().contains("'lan' MX '20 a.lan"), "{kept}");

    let moved = import(&format!("{hosts}cname=www.lan,b.lan\n"), "--conflict move").json();
    let counts = ["processed", "updated", "skipped"].map(|key| moved[key].clone());
    assert_eq!(
        (counts, &moved["warnings"]),
        ([3, 3, 0].map(Value::from), &json!([]))
    );
    let moved_back = warnings(&format!("{hosts}cname=www.lan,a.lan\n"));
    assert_eq!(moved_back, json!([]));
    let lost = warnings("10.0.0.1 a.lan\n").to_string();
    assert!(lost.contains("a.lan loses www.lan,"), "{lost}");

    let policy = r#"{"type":"A_RECORD","domain":"a.lan","ipv4Address":"10.0.0.1"}"#;
    let host = r#"{"name":"a.lan","ip":"10.0.0.1"}"#;
    for (keys, item) in [
        (r#""totalCount":2"#, policy),
        (r#""count":1,"totalCount":2"#, host),
        (r#""next":"/?page=2""#, host),
    ] {
        let page = format!(r#"{{{keys},"data":[{item}]}}"#);
        let rejected = import(&page, "--exact --invalid skip");
        assert!(rejected.stderr.contains("page of a list"), "{rejected:?}");
        assert_eq!(import(&page, "--conflict skip").json()["skipped"], 1);
    }
    let whole = format!(r#"{{"count":1,"totalCount":1,"next":null,"data":[{host}]}}"#);
    assert_eq!(import(&whole, "--exact").json()["deleted"], 2);
}

#[test]
fn an_outdated_export_is_named_and_a_terminal_asks_first() {
    let cluster = Cluster::of(1);
    let cli = cluster.via_any();
    cli.add("nas.lan", "10.0.0.7");
    cli.add("tv.lan", "10.0.0.8");
    let file = cluster.scratch("hosts.csv").display().to_string();
    cli.line(&format!("host export -o {file}")).json();
    let import = format!("import {file}");
    assert!(!cli.on_terminal(&import).contains("Import it?"));
    let address = || cli.get("nas.lan").json()["ip_address"].clone();
    for (answer, status, expected) in [("n\n", 130, "10.0.0.17"), ("y\n", 0, "10.0.0.7")] {
        cli.update("nas.lan", "10.0.0.17");
        let (shown, ended) = test_support::on_terminal(&cli.command(&import), answer, 0);
        assert!(shown.contains("`10.0.0.17` by `10.0.0.7`"), "{shown}");
        assert_eq!(
            (ended, address()),
            (Some(status), json!(expected)),
            "{shown}"
        );
    }

    cli.update("nas.lan", "10.0.0.17");
    cli.line("host delete tv.lan").json();
    // Other warnings do not displace these.
    let text = fs::read_to_string(&file).unwrap();
    let (header, rows) = text.split_once('\n').unwrap();
    let others = (0..120).map(|n| format!(",fe80::{n},h{n}.lan,,,,,,,\n"));
    fs::write(
        &file,
        format!("{header}\n{}{rows}", String::from_iter(others)),
    )
    .unwrap();
    let refused = cli.line(&import);
    refused.refused(2, "INVALID_ARGUMENT");
    assert!(
        refused.stderr.contains("tv.lan was deleted by "),
        "{refused:?}"
    );
    let report = cli.line(&format!("{import} --yes")).json();
    assert_eq!(report["warnings_total"], 122);
    let last = &report["warnings"].as_array().unwrap()[98..];
    for (warning, (line, start)) in last.iter().zip([
        (122, "nas.lan was changed by "),
        (123, "tv.lan was deleted by "),
    ]) {
        assert_eq!(
            [&warning["line"], &warning["reason"]],
            [&json!(line), &json!("OUTDATED_ROW")]
        );
        assert!(
            warning["message"].as_str().unwrap().starts_with(start),
            "{warning}"
        );
    }
    assert_eq!((last.len(), address()), (2, json!("10.0.0.7")));
}
