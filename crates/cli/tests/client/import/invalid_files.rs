//! Imports of files with invalid lines, binary files and endless input.

use crate::run::{ClientDir, end, start};
use serde_json::json;
use std::io::Write as _;

#[test]
fn a_file_with_invalid_lines_is_not_sent_and_all_are_listed() {
    let place = ClientDir::new();
    let node = place.node();
    let mut text = String::from("10.0.0.7 nas.lan\n10.0.0.300 tv.lan\n");
    text.push_str(&"10.0.0.301 tv.lan\n".repeat(120));
    let import = ["host", "import", "-"];
    let ended = place.run_with(&[&node.address], &import, text.as_bytes());
    assert_eq!(ended.status, 2);
    assert!(
        ended.stderr.contains("121 lines are not valid"),
        "{}",
        ended.stderr
    );
    assert!(
        ended
            .stderr
            .contains("\n2     `10.0.0.300` is not an IP address\n"),
        "{}",
        ended.stderr
    );
    assert!(ended.stderr.contains("and 21 more"), "{}", ended.stderr);
    assert!(ended.stderr.contains("--invalid skip"), "{}", ended.stderr);
    assert!(node.calls().is_empty());
    let ended = place.run_with(
        &[&node.address],
        &["host", "import", "-", "-f", "json"],
        b"x",
    );
    ended.refused(2, "INVALID_FILE");
}

#[test]
fn a_file_with_very_many_invalid_lines_is_not_checked_completely() {
    let place = ClientDir::new();
    let node = place.node();
    let text = "10.0.0.300 tv.lan\n".repeat(5000);
    let message =
        "- is not imported: 1000 lines are not valid; the rest of the file was not checked";
    let import = ["host", "import", "-"];
    let ended = place.run_with(&[&node.address], &import, text.as_bytes());
    assert!(ended.stderr.contains(message), "{}", ended.stderr);
    assert!(ended.stderr.contains("and 900 more"), "{}", ended.stderr);
    let import = ["host", "import", "-", "-f", "json"];
    let error = place
        .run_with(&[&node.address], &import, text.as_bytes())
        .error();
    assert_eq!(error["message"], message);
    assert_eq!(error["lines_total"], 1000);
    assert!(node.calls().is_empty());
}

#[test]
fn invalid_lines_can_be_skipped_and_are_listed() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-", "--invalid"];
    let file = b"10.0.0.7 nas.lan\n10.0.0.300 tv.lan\n-x\n10.0.0.8 tv.lan\n";
    let rejected = [&import[..], &["reject", "-f", "json"]].concat();
    let ended = place.run_with(&[&node.address], &rejected, file);
    ended.refused(2, "INVALID_FILE");
    let skip = [&import[..], &["skip"]].concat();
    let ended = place.run_with(&[&node.address], &skip, file);
    let summary = ended.json();
    assert_eq!(
        (&summary["created"], &summary["invalid_total"]),
        (&json!(2), &json!(2))
    );
    let lines = [
        &summary["invalid"][0]["line"],
        &summary["invalid"][1]["line"],
    ];
    assert_eq!(lines, [&json!(2), &json!(3)]);
    assert_eq!(summary["warnings_total"], 0, "they are not listed twice");
    let listed = "\n2     `10.0.0.300` is not an IP address\n";
    assert!(ended.stderr.contains(listed), "{}", ended.stderr);
}

#[test]
fn invalid_lines_are_a_list_in_json() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-", "-f", "json"];
    let file = b"10.0.0.7 nas.lan\n10.0.0.300 tv.lan\n10.0.0.301 tv.lan\n";
    let ended = place.run_with(&[&node.address], &import, file);
    ended.refused(2, "INVALID_FILE");
    let error = ended.error();
    assert_eq!(error["message"], "- is not imported: 2 lines are not valid");
    assert_eq!(
        error["lines"],
        json!([
            {"line": 2, "reason": "INVALID_ADDRESS", "message": "`10.0.0.300` is not an IP address"},
            {"line": 3, "reason": "INVALID_ADDRESS", "message": "`10.0.0.301` is not an IP address"},
        ])
    );
    assert_eq!(error["lines_total"], 2);

    let csv = ["host", "import", "-", "-f", "json", "--from", "csv"];
    let ended = place.run_with(&[&node.address], &csv, b"ip_address,hostname\n\n,nas.lan\n");
    assert_eq!(
        ended.error()["lines"],
        json!([{"line": 3, "record": 2, "reason": "MISSING", "message": "`ip_address` is missing"}])
    );

    place
        .run_with(&[&node.address], &import, b"10.0.0.7 nas.lan\n")
        .json();
    let strict = ["host", "import", "-", "-f", "json", "--conflict", "strict"];
    let ended = place.run_with(&[&node.address], &strict, b"\n10.0.0.7 nas.lan\n");
    ended.refused(3, "IMPORT_CONFLICTS");
    let error = ended.error();
    assert_eq!(
        error["lines"],
        json!([{"line": 2, "reason": "TAKEN", "message": "taken"}])
    );
    assert!(!error["message"].as_str().unwrap().contains('\n'));
    // Other failures have no list of lines.
    let absent = ["host", "get", "absent.lan", "-f", "json"];
    assert_eq!(
        place.run(&[&node.address], &absent).error().get("lines"),
        None
    );
}

#[test]
fn a_binary_file_is_refused_with_one_line() {
    let place = ClientDir::new();
    let node = place.node();
    let import = ["host", "import", "-", "-f", "json"];
    let binary = b"10.0.0.1 ok.lan\n".repeat(2);
    let binary = [&binary[..], &b"\x7fELF\0\n".repeat(500)].concat();
    let ended = place.run_with(&[&node.address], &import, &binary);
    ended.refused(2, "INVALID_FILE");
    let error = ended.error();
    assert_eq!(error["lines"].as_array().unwrap().len(), 1, "{error}");
    assert_eq!(
        (&error["lines"][0]["line"], &error["lines"][0]["reason"]),
        (&3.into(), &"NUL".into())
    );
    assert_eq!(error["message"], "- is not imported: it is not a text file");
}

#[test]
fn a_binary_file_costs_no_call() {
    let place = ClientDir::new();
    let node = place.node();
    for (format, bytes) in [
        ("json", b"\x7fELF\x02\x01\0".as_slice()),
        ("csv", b"PK\x03\x04\xff\xff\0"),
        ("hosts", b"\xff\xfe1\x000\0"),
        ("json", b"{\"ip_address\": \"10.0.0.1\", \"hostn"),
        ("csv", b"ip_address,hostname\n10.0.0.1,\"nas.lan"),
    ] {
        let import = ["host", "import", "-", "--from", format, "-f", "json"];
        let ended = place.run_with(&[&node.address], &import, bytes);
        ended.refused(2, "INVALID_FILE");
    }
    assert!(node.calls().is_empty());
}

#[test]
fn the_size_limit_is_named_with_little_memory() {
    let place = ClientDir::new();
    let node = place.node();
    let config = place.configure(std::slice::from_ref(&node.address));
    let script = r#"ulimit -d 262144 && yes "$(printf %9999s '#')" | "$0" import - -f json"#;
    let output = std::process::Command::new("sh")
        .args(["-c", script, env!("CARGO_BIN_EXE_router-hosts")])
        .env("ROUTER_HOSTS_CONFIG", config)
        .output()
        .unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(errors.contains("FILE_TOO_LARGE"), "{errors}");
}

#[test]
fn a_line_of_100_mib_is_refused_before_its_end() {
    let place = ClientDir::new();
    let node = place.node();
    let config = place.configure(std::slice::from_ref(&node.address));
    let mut child = start(&config, &["import", "-", "-f", "json"]);
    let mut input = child.stdin.take().unwrap();
    input.write_all(b"10.0.0.7 nas.lan\n").unwrap();
    // Writing fails when the command stops reading.
    let piece = vec![b'a'; 1024 * 1024];
    let pieces = (0..100).map_while(|_| input.write_all(&piece).ok()).count();
    assert!((32..40).contains(&pieces), "{pieces}");
    drop(input);

    let ended = end(child);
    ended.refused(2, "INVALID_FILE");
    let line = &ended.error()["lines"][0];
    assert_eq!(
        (&line["line"], &line["reason"]),
        (&json!(2), &json!("TOO_LONG"))
    );
    assert!(node.calls().is_empty());
}

#[test]
fn endless_input_is_refused_at_the_size_limit() {
    let place = ClientDir::new();
    let node = place.node();
    for format in ["hosts", "json", "csv"] {
        let config = place.configure(std::slice::from_ref(&node.address));
        let import = ["host", "import", "-", "--from", format, "-f", "json"];
        let mut child = start(&config, &import);
        let mut input = child.stdin.take().unwrap();
        // Writing fails when the command stops reading.
        let mut piece = vec![b'['; 1024 * 1024];
        piece[0] = b'\n';
        let pieces = std::iter::from_fn(|| input.write_all(&piece).ok()).count();
        assert!((128..136).contains(&pieces), "{pieces}");
        drop(input);
        end(child).refused(2, "FILE_TOO_LARGE");
    }
    assert!(node.calls().is_empty());
}
