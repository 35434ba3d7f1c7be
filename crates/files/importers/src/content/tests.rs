//! Tests of the formats of files, and of their hosts.

use super::*;
use hosts::limits::IMPORT_ROWS_MAX;

const CSV: &str = "ip_address,hostname\n10.0.0.7,nas.lan\n";
const JSON: &str = "[{\"ip_address\": \"10.0.0.7\", \"hostname\": \"nas.lan\"}]";
const HOSTS: &str = "10.0.0.7 nas.lan\n";
const DNSMASQ: &str = "# LAN\nhost-record=nas.lan,10.0.0.7,fd00::7\n\ncname=files.lan,nas.lan\n\
                           address=/ads.example/0.0.0.0\n";

fn read(name: &str, text: &str, from: Option<&str>) -> Result<Content, ContentError> {
    let from = from.map(|from| from.parse().unwrap());
    Content::read(
        name,
        text.into(),
        Options {
            from,
            ..Options::default()
        },
    )
}

/// Skips the invalid lines.
fn read_valid(name: &str, text: &str) -> Result<Content, ContentError> {
    let invalid = Invalid::Skip;
    Content::read(
        name,
        text.into(),
        Options {
            invalid,
            ..Options::default()
        },
    )
}

fn invalid_lines(result: Result<Content, ContentError>) -> Notes {
    match result {
        Err(ContentError::Invalid { lines, .. }) => lines,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_content_decides_about_the_format_if_the_suffix_is_wrong() {
    for (text, format) in [
        (CSV, "csv"),
        (JSON, "json"),
        (HOSTS, "hosts"),
        (DNSMASQ, "dnsmasq"),
    ] {
        for name in ["-", "a", "a.hosts", "a.txt", "a.csv", "a.json", "a.conf"] {
            let content = read(name, text, None).unwrap();
            assert_eq!(content.summary.format, format, "{name}");
            let by_suffix = FileFormat::of_suffix(name.strip_prefix("a."));
            let is_detected = content.summary.detected.is_some();
            assert_eq!(is_detected, by_suffix.as_str() != format, "{name} {format}");
        }
    }
    // A named format is never changed.
    assert!(read("a.csv", CSV, Some("hosts")).is_err());
}

#[test]
fn a_hosts_file_with_errors_stays_a_hosts_file() {
    for wrong in [
        "10.0.0.300 tv.lan",
        "[",
        "{",
        "ip_address",
        "nas.lan,10.0.0.7",
    ] {
        let lines = invalid_lines(read("-", &format!("{HOSTS}{wrong}\n{HOSTS}"), None));
        assert_eq!(lines.total, 1, "{wrong}");
        assert_eq!(lines.shown[0].place.line, 2, "{wrong}");
    }
}

#[test]
fn invalid_records_do_not_change_the_format_of_the_suffix() {
    for (name, text) in [
        ("a.csv", format!("{CSV}10.0.0.300,tv.lan\n")),
        ("a.json", JSON.replace(']', ",{\"ip\": \"10.0.0.300\"}]")),
    ] {
        let lines = invalid_lines(read(name, &text, None));
        assert_eq!(lines.total, 1, "{name}");
        let skipped = read_valid(name, &text).unwrap().summary;
        assert_eq!((skipped.hosts, skipped.invalid.total), (1, 1), "{name}");
        assert_eq!(skipped.detected, None, "{name}");
    }
}

#[test]
fn too_many_hosts_are_rejected_even_if_invalid_lines_are_skipped() {
    let text = format!("x\n{}", HOSTS.repeat(IMPORT_ROWS_MAX + 1));
    let lines = invalid_lines(read_valid("a.hosts", &text));
    let found: Vec<_> = lines.shown.iter().map(|line| &*line.reason).collect();
    assert_eq!(found, ["INVALID_ADDRESS", "TOO_MANY_ROWS"]);
}

#[test]
fn messages_about_a_converted_file_name_its_original_lines() {
    let sent = br#"[{"ip_address":"10.0.0.7","hostname":"nas.lan"},
        {"ip_address":"10.0.0.7","hostname":"files.lan","aliases":["nas.lan"]}]"#;
    let places = [Place::line(5), Place::line(9)];
    let line = |line, message: &str| {
        Note::new(Place { line, record: None }, "REPEATED", message.to_owned())
    };
    let answer = Notes {
        shown: vec![line(2, "any words about line 1"), line(900, "no such line")],
        total: 7,
    };
    let expected = Notes {
        shown: vec![
            line(9, "10.0.0.7 nas.lan is already on line 5"),
            line(900, "no such line"),
        ],
        total: 7,
    };
    assert_eq!(
        Origin(&places).translate_answer(answer, sent, FileFormat::Json),
        expected
    );
}
