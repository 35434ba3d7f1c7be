//! Rewrites of `AdGuard` Home.

use hosts::limits::FILE_LINE_BYTES_MAX;
use importers::Program;

use crate::{read, rejected};

#[test]
fn yaml_may_have_any_layout() {
    for text in [
        "dns:\n  rewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n",
        "filtering: {rewrites: [{answer: 10.0.0.5, domain: nas.lan}]}\n",
        "---\n\"filtering\":\n      'rewrites':\n        -   answer: \"10.0.0.5\"\n            domain: 'nas.lan'\n...\n",
        "rewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n",
        // Lists come before the rewrites.
        "filters:\n- name: a\nfiltering:\n  port: 1\n  rewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n",
        "filters:\n- name: rewrites\ndns:\n  rewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n",
        "[\n\t{\n\t\t\"domain\": \"nas.lan\",\n\t\t\"answer\": \"10.0.0.5\"\n\t}\n]\n",
    ] {
        assert_eq!(
            importers::detect(text.as_bytes()),
            Some(Program::AdGuardHome),
            "{text}"
        );
        assert_eq!(
            read(Program::AdGuardHome, text).0,
            ["10.0.0.5 nas.lan"],
            "{text}"
        );
    }
}

#[test]
fn the_answer_of_the_api_is_one_line_of_any_length() {
    let rewrite = "{\"domain\":\"nas.lan\",\"answer\":\"10.0.0.5\"}";
    let text = format!("[{}]", vec![rewrite; 2000].join(","));
    assert!(text.len() > FILE_LINE_BYTES_MAX);
    assert_eq!(
        importers::detect(text.as_bytes()),
        Some(Program::AdGuardHome)
    );
}

#[test]
fn a_rewrite_to_a_name_takes_precedence() {
    let text = "filtering:\n  rewrites:\n  - {domain: www.lan, answer: 10.0.0.9}\n  - {domain: WWW.lan, answer: nas.lan}\n  \
                - {domain: nas.lan, answer: 10.0.0.5}\n";
    let (hosts, left_out) = read(Program::AdGuardHome, text);
    assert_eq!(hosts, ["10.0.0.5 nas.lan www.lan"]);
    assert_eq!(
        left_out,
        ["3: www.lan 10.0.0.9: the program answers from another record of the same name"]
    );
}

#[test]
fn rewrites_that_are_switched_off_are_listed() {
    let rewrite = "filtering:\n  rewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n";
    for switch in [
        "  rewrites_enabled: false",
        "  rewrites_enabled: False",
        "    enabled: false",
        "    enabled: FALSE",
    ] {
        let (hosts, left_out) = read(Program::AdGuardHome, format!("{rewrite}{switch}\n"));
        assert!(hosts.is_empty(), "{switch}: {hosts:?}");
        assert_eq!(left_out, ["3: nas.lan 10.0.0.5: it is disabled"]);
    }
}

#[test]
fn a_tab_as_indentation_is_rejected_with_its_line() {
    for (text, expected) in [
        (
            "filtering:\n\trewrites:\n\t\t- domain: nas.lan\n\t\t  answer: 10.0.0.5\n",
            2,
        ),
        (
            "filtering:\n  rewrites:\n  - domain: nas.lan\n\tanswer: 10.0.0.5\n",
            4,
        ),
        (
            "filtering:\n  rewrites:\n    - domain: nas.lan\n    \tanswer: 10.0.0.5\n",
            4,
        ),
        (
            "# home\n\ndns:\n  port: 53\n\trewrites:\n  - domain: nas.lan\n    answer: 10.0.0.5\n",
            5,
        ),
    ] {
        assert_eq!(
            importers::detect(text.as_bytes()),
            Some(Program::AdGuardHome),
            "{text}"
        );
        let (line, message) = rejected(Program::AdGuardHome, text);
        assert_eq!(line, expected, "{text}{message}");
        assert!(message.contains("only spaces"), "{text}{message}");
    }
    // A hosts file may have tabs and these words.
    let hosts = "\t10.0.0.5\trewrites.lan domain.lan\n# answer: 42\n";
    assert_ne!(
        importers::detect(hosts.as_bytes()),
        Some(Program::AdGuardHome)
    );
}

#[test]
fn invalid_yaml_is_rejected_with_its_line() {
    let (line, message) = rejected(
        Program::AdGuardHome,
        "filtering:\n  rewrites:\n  - domain: \"nas.lan\n",
    );
    assert!(
        line >= 3 && message.starts_with("it is not valid YAML"),
        "{line}: {message}"
    );
    let text = "a: &a 10.0.0.5\nfiltering:\n  rewrites:\n  - domain: nas.lan\n    answer: *a\n";
    let (line, message) = rejected(Program::AdGuardHome, text);
    assert_eq!(line, 5);
    assert!(message.contains("references"), "{message}");
}

#[test]
fn the_marker_of_a_shared_list_is_no_host() {
    let text = r#"[{"domain": "c.1.shared-by.router-hosts.invalid", "answer": "0.0.0.0"},
        {"domain": "nas.lan", "answer": "10.0.0.5"}]"#;
    let (hosts, left_out) = read(Program::AdGuardHome, text);
    assert_eq!(hosts, ["10.0.0.5 nas.lan"]);
    assert!(left_out.is_empty(), "{left_out:?}");
}
