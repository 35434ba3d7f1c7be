//! Imports of all formats, and how the command finds out the format of a file.

use super::CSV;
use crate::run::ClientDir;
use serde_json::json;

const JSON: &str = "[{\"ip_address\":\"10.0.0.7\",\"hostname\":\"nas.lan\",\"tags\":[\"home\",\"lab\"],\"disabled\":true}]";

#[test]
fn the_format_comes_from_the_flag_or_the_suffix() {
    for (name, text, named) in [
        ("hosts.csv", CSV, None),
        ("hosts.JSON", JSON, None),
        ("hosts.jsonl", &JSON[1..JSON.len() - 1], None),
        ("hosts", CSV, Some("csv")),
        ("hosts.csv", JSON, Some("json")),
    ] {
        let place = ClientDir::new();
        let node = place.node();
        let path = place.write(name, text);
        let mut import = vec!["host", "import", path.to_str().unwrap()];
        if let Some(named) = named {
            import.extend(["--from", named]);
        }
        let summary = place.run(&[&node.address], &import).json();
        assert_eq!(summary["created"], 1, "{name}");
        let nas = place
            .run(&[&node.address], &["host", "get", "nas.lan"])
            .json();
        assert_eq!(
            (&nas["disabled"], &nas["tags"]),
            (&json!(true), &json!(["home", "lab"]))
        );
    }
}

#[test]
fn standard_input_and_files_with_a_wrong_suffix_are_read_by_their_content() {
    for (text, format) in [
        (JSON, "json"),
        (CSV, "csv"),
        ("10.0.0.7 nas.lan\n", "hosts"),
        (DNSMASQ, "dnsmasq"),
    ] {
        let place = ClientDir::new();
        let node = place.node();
        let path = place.write("home.json", text);
        for file in ["-", path.to_str().unwrap()] {
            let import = ["host", "import", file];
            let summary = place.run_with(&[&node.address], &import, text.as_bytes());
            let summary = summary.json();
            assert_eq!(summary["format"], format, "{file}");
            assert_eq!(summary["processed"], 1, "{file}");
        }
    }
    // A named format is not changed, and the error names the right one.
    let place = ClientDir::new();
    let node = place.node();
    for (text, hint) in [
        (JSON, "--from json"),
        (CSV, "--from csv"),
        ("x", "fix these lines"),
    ] {
        let import = ["host", "import", "-", "--from", "hosts"];
        let ended = place.run_with(&[&node.address], &import, text.as_bytes());
        assert_eq!(ended.status, 2);
        let words = ended.stderr.split("hint: ").nth(1).unwrap();
        assert!(words.contains(hint), "{hint}: {}", ended.stderr);
    }
}

#[test]
fn a_file_for_apply_is_rejected_with_that_command() {
    let place = ClientDir::new();
    let node = place.node();
    for text in [
        "owner: a\nhosts:\n  a.lan: 10.0.0.1\n",
        r#"{"owner": "a", "hosts": {"a.lan": "10.0.0.1"}}"#,
    ] {
        let ended = place.run_with(&[&node.address], &["import", "-"], text.as_bytes());
        assert_eq!(ended.status, 2);
        let command = "`router-hosts apply - --dry-run`";
        assert!(ended.stderr.contains(command), "{}", ended.stderr);
    }
}

/// One host, on line 2, and a record that a hosts file cannot represent.
const DNSMASQ: &str = "# LAN\nhost-record=nas.lan,10.0.0.7\n\nmx-host=lan,nas.lan,10\n";

#[test]
fn a_file_of_another_program_becomes_hosts_and_other_records_are_listed() {
    let place = ClientDir::new();
    let node = place.node();
    let path = place.write("dnsmasq.conf", DNSMASQ);
    let path = path.to_str().unwrap();
    let import = ["host", "import", path, "-f", "table"];
    let ended = place.run(&[&node.address], &import);
    assert_eq!(ended.status, 0, "{}", ended.stderr);
    let read = "read as dnsmasq configuration: 1 host, 1 record left out\n";
    assert!(ended.stdout.starts_with(read), "{}", ended.stdout);
    assert!(ended.stdout.contains("\n4     `"), "{}", ended.stdout);

    let strict = ["host", "import", path, "-f", "json", "--conflict", "strict"];
    let ended = place.run(&[&node.address], &strict);
    ended.refused(3, "IMPORT_CONFLICTS");
    // The line of the original file, and not of the one that was sent.
    assert_eq!(ended.error()["lines"][0]["line"], 2);

    let again = ["host", "import", path, "--from", "dnsmasq"];
    let summary = place.run(&[&node.address], &again).json();
    assert_eq!(summary["omitted_total"], 1);
    assert_eq!(summary["omitted"][0]["line"], 4);
}

#[test]
fn an_export_can_be_imported() {
    let place = ClientDir::new();
    let node = place.node();
    let text = "[{\"ip_address\":\"10.0.0.7\",\"hostname\":\"nas.lan\",\"aliases\":[\"f.lan\"],\
                \"tags\":[\"-a\",\"b\"],\"comment\":\"=1; \\\"x\\\", y\",\"disabled\":true},\
                {\"ip_address\":\"fd00::7\",\"hostname\":\"nas.lan\"}]";
    let path = place.write("hosts.json", text);
    place
        .run(
            &[&node.address],
            &["host", "import", path.to_str().unwrap()],
        )
        .json();
    let list = place.run(&[&node.address], &["host", "list"]).json();
    for (name, named) in [("b.json", None), ("b.csv", None), ("b", Some("csv"))] {
        let file = place.path(name);
        let file = file.to_str().unwrap();
        let mut export = vec!["host", "export", "-o", file];
        export.extend(named.iter().flat_map(|to| ["--to", to]));
        place.run(&[&node.address], &export).json();
        let again = place.node();
        let mut import = vec!["host", "import", file, "--conflict", "strict"];
        import.extend(named.iter().flat_map(|from| ["--from", from]));
        assert_eq!(place.run(&[&again.address], &import).json()["created"], 2);
        let copy = place.run(&[&again.address], &["host", "list"]).json();
        let facts = |list: &serde_json::Value| -> Vec<serde_json::Value> {
            let hosts = list.as_array().unwrap().iter().cloned();
            hosts
                .map(|mut host| {
                    for key in ["id", "version", "created_at", "updated_at"] {
                        assert!(host.as_object_mut().unwrap().remove(key).is_some());
                    }
                    host
                })
                .collect()
        };
        assert_eq!(facts(&copy), facts(&list), "{name}");
        // The output of `host list` can be imported, too.
        let shown = serde_json::to_vec(&list).unwrap();
        let import = ["host", "import", "-", "--from", "json"];
        let summary = place.run_with(&[&again.address], &import, &shown).json();
        assert_eq!(
            (&summary["skipped"], &summary["left_out_total"]),
            (&json!(2), &json!(0))
        );
    }
}

#[test]
fn a_byte_order_mark_and_mixed_line_ends_are_accepted() {
    for (format, text) in [
        (
            "hosts",
            "\u{feff}10.0.0.1 a.lan\r\n10.0.0.2 b.lan\n".to_owned(),
        ),
        (
            "csv",
            "\u{feff}ip_address,hostname\r\n10.0.0.1,a.lan\n10.0.0.2,b.lan\r".to_owned(),
        ),
        (
            "json",
            "\u{feff}{\"ip_address\":\"10.0.0.1\",\r\n\"hostname\":\"a.lan\"}\n\
             {\"ip_address\":\"10.0.0.2\",\"hostname\":\"b.lan\"}\r"
                .to_owned(),
        ),
    ] {
        let place = ClientDir::new();
        let node = place.node();
        let import = ["host", "import", "-", "--from", format];
        let summary = place.run_with(&[&node.address], &import, text.as_bytes());
        assert_eq!(summary.json()["created"], 2, "{format}");
    }
}

#[test]
fn aliases_in_a_second_file_go_to_the_existing_host() {
    let aliases = "cname=a.lan,nas.lan\ncname=b.lan,a.lan\nhost-record=tv.lan,10.0.0.8\ncname=c.lan,gone.lan\n";
    for (conflict, expected) in [
        ("skip", json!(["files.lan", "a.lan", "b.lan"])),
        ("replace", json!(["files.lan", "a.lan", "b.lan"])),
        ("strict", json!(["files.lan"])),
    ] {
        let place = ClientDir::new();
        let node = place.node();
        let import = |text: &str| {
            let import = ["host", "import", "-", "--conflict", conflict];
            place
                .run_with(&[&node.address], &import, text.as_bytes())
                .json()
        };
        let get = |name| place.run(&[&node.address], &["host", "get", name]).json();
        import("ip,name,aliases,tags,comment\n10.0.0.7,nas.lan,files.lan,home,attic\n");
        let summary = import(aliases);
        assert_eq!(summary["format"], "dnsmasq");
        assert_eq!(summary["omitted_total"], 1, "{summary}");
        assert_eq!(summary["omitted"][0]["line"], 4);
        let nas = get("nas.lan");
        assert_eq!(nas["aliases"], expected, "{conflict}");
        assert_eq!(
            (&nas["tags"], &nas["comment"]),
            (&json!(["home"]), &json!("attic"))
        );
        assert_eq!(get("b.lan")["ip_address"], "10.0.0.7");
        assert_eq!(get("tv.lan")["ip_address"], "10.0.0.8");
    }
}

#[test]
fn the_report_names_the_program_of_a_file_without_names() {
    let place = ClientDir::new();
    let node = place.node();
    let import = |text: &str| {
        let import = ["host", "import", "-", "-f", "table"];
        place.run_with(&[&node.address], &import, text.as_bytes())
    };
    let empty = import("# 2026-03-01 10:00:00 by RouterOS 7.16\n").stdout;
    assert!(
        empty.starts_with("read as MikroTik export: 0 hosts"),
        "{empty}"
    );
    let invalid = import("user_rules: [\n").stderr;
    assert!(
        invalid.contains("cannot be read as AdGuard Home"),
        "{invalid}"
    );
}

#[test]
fn a_spreadsheet_changes_the_hosts_only_at_its_first_import() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-", "--domain", "lan"];
    let sheet = b"Server,Static IP\nOffice PC,10.0.0.7\n";
    for is_first in [true, false] {
        let report = place.run_with(&[&node.address], &import, sheet).json();
        assert_eq!(report["changed"], is_first);
        assert_eq!(report["sheet"]["columns"][1]["title"], "Static IP");
    }
}

#[test]
fn options_choose_the_columns_of_a_spreadsheet() {
    let place = ClientDir::new();
    let node = place.node();
    let import = "host import - --name-column New --ip-column 4 --mac-column Wired";
    let sheet = b"Old,New,Before,After,Radio,Wired\n\
        pc.lan,desk.lan,10.0.0.7,10.0.0.8,00:00:5e:00:53:01,00:00:5e:00:53:02\n";
    let import = Vec::from_iter(import.split(' '));
    let report = place.run_with(&[&node.address], &import, sheet).json();
    let columns = report["sheet"]["columns"].as_array().unwrap();
    let titles = Vec::from_iter(columns.iter().map(|column| &column["title"]));
    assert_eq!(titles, ["New", "After", "Wired"]);
}
