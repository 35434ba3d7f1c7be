//! The short forms and styles of a file mean the same as its plain form.

use hosts::HostFields;
use hosts_formats::yaml_flow::READ_AHEAD_MAX;
use proptest::prelude::*;
use saphyr_parser::Parser;

use super::{Cluster, EXAMPLE, file};
use crate::{is_apply_file, parse};

fn rows(text: &str) -> Vec<HostFields> {
    file(text).rows.into_iter().map(|row| row.fields).collect()
}

#[track_caller]
fn assert_same(short: &str, plain: &str) {
    assert_eq!(
        rows(&format!("owner: a\n{short}")),
        rows(&format!("owner: a\n{plain}")),
        "{short}"
    );
}

#[test]
fn the_domain_completes_short_names() {
    for (short, full) in [
        ("NAS", "nas.lan"),
        ("7", "7.lan"),
        ("@", "lan"),
        ("*", "*.lan"),
        ("*.apps", "*.apps.lan"),
        ("_sip._tcp", "_sip._tcp.lan"),
        ("*.lan", "*.lan"),
        ("nas.lan", "nas.lan"),
        ("nas.example", "nas.example"),
        ("nas.", "nas"),
    ] {
        assert_same(
            &format!("records: {{'{short}': {{TXT: x}}}}\ndomain: LAN."),
            &format!("records: {{'{full}': {{TXT: x}}}}"),
        );
    }
}

#[test]
fn the_domain_completes_aliases_and_targets() {
    let text = r"
hosts: {a$: {ip: 10.0.0.1, aliases: [b$, a.]}}
failover: {c$: {to: [10.0.0.2, {ip: 10.0.0.3, aliases: d$}], aliases: e$}}
records:
  f$: {CNAME: a$}
  g$: {MX: [1 a$, 0 ., '\# 3 000200'], SRV: ( 0  0 80 a$), PTR: a$, HTTPS: 1 a$ alpn=h2, TXT: a}";
    assert_same(
        &format!("domain: lan{}", text.replace('$', "")),
        &text.replace('$', ".lan"),
    );
}

#[test]
fn own_keys_win_over_merged_ones_and_earlier_mappings_over_later_ones() {
    assert_same(
        "x-a: &a {ttl: 1, tags: a}\nx-b: &b {<<: *a, ttl: 2, comment: b}\n\
         hosts: {x-box: {comment: own, <<: [*b, *a], ip: 10.0.0.1, x-rack: 2}}",
        "hosts: {X-BOX: {comment: own, ttl: 2, tags: a, ip: 10.0.0.1}}",
    );
}

#[test]
fn the_rows_have_the_order_of_the_file() {
    let rows = rows(
        "{owner: a, x-c: &c {c: '::1'}, records: {z: {AAAA: '::1'}}, hosts: {d: '::1', <<: *c, b: '::1'}}",
    );
    let names: Vec<_> = rows.iter().map(|row| row.hostname.as_str()).collect();
    assert_eq!(names, ["z", "d", "c", "b"]);
}

#[test]
fn a_section_may_be_empty() {
    assert_same(
        "records:\nhosts: {a: 10.0.0.1}\nfailover: []",
        "hosts: {a: 10.0.0.1}",
    );
}

#[test]
fn the_mac_of_a_host_with_both_families_reserves_the_ipv4_address() {
    for short in [
        "hosts: {a: {ip: ['fd00::1', 10.0.0.1], mac: 00005e005301}}",
        "hosts: {a: [{ip: 'fd00::1', mac: 00005e005301}, {ip: 10.0.0.1, mac: 00005e005301}]}",
    ] {
        assert_same(
            short,
            "hosts: {a: ['fd00::1', {ip: 10.0.0.1, mac: 00005e005301}]}",
        );
        let text = format!("owner: a\n{short}");
        assert_eq!(Cluster::with(&text).plan(&text).steps, []);
    }
}

#[test]
fn a_mac_without_an_ipv4_address_is_a_valid_file_with_a_rejected_plan() {
    let file = file("owner: a\nhosts: {a: {ip: 'fd00::1', mac: 00005e005301}}");
    let plan = crate::plan(&file, &[]).unwrap();
    assert!(crate::rehearse(&plan, Vec::new()).is_err());
}

#[test]
fn an_escaped_pair_is_one_character_only_in_double_quotes() {
    for (written, meant) in [
        (r#""\u00e9\ud83d\uDE00\\\ud83d\ude00""#, r"é😀\😀"),
        (r#""\\ud83d\\ude00""#, r"\ud83d\ude00"),
        (r#"'"\ud83d\uDE00"'"#, r#""\ud83d\uDE00""#),
        (r"\ud83d\ude00", r"\ud83d\ude00"),
    ] {
        let rows = rows(&format!(
            "owner: a\nhosts: {{a: {{ip: 10.0.0.1, comment: {written}}}}}"
        ));
        assert_eq!(rows[0].comment.as_ref().unwrap().to_string(), meant);
    }
}

#[test]
fn only_a_list_item_in_flow_style_has_a_limit_of_its_own() {
    let half = ",".repeat(READ_AHEAD_MAX / 2);
    let host = format!("{{ip: 10.0.0.1, x-a: '{half}', x-b: '{half}'}}");
    for text in [
        format!("# JSON\n\n{{owner: a, hosts: {{a: {host}}}}}"),
        format!("--- # JSON\r\n{{\r\nowner: a, hosts: {{a: {host}}}}}"),
        format!("owner: a\nhosts:\n  {{a: {host}}}"),
        format!("owner: a\n # {half}{half}\nhosts: {{a: 10.0.0.1}}"),
    ] {
        assert_eq!(file(&text).rows[0].line, 3);
    }
    let errors = parse(format!("owner: a\nhosts: {{a: [{host}]}}").as_bytes()).unwrap_err();
    assert!(
        errors[0]
            .to_string()
            .starts_with("line 2: the next value is too large")
    );
}

#[test]
fn a_file_is_recognised_by_its_owner_and_a_section() {
    for text in [EXAMPLE, r#"{"owner": "a", "hosts": {"a": "no address"}}"#] {
        assert!(is_apply_file(text.as_bytes()));
    }
    for text in [
        "10.0.0.1 owner",
        "owner: a",
        "hosts: {}",
        "{owner: a, hosts: [b]}",
    ] {
        assert!(!is_apply_file(text.as_bytes()), "{text}");
    }
}

proptest! {
    #![proptest_config(test_support::cases(300))]

    #[test]
    fn preparing_a_text_for_the_parser_adds_no_syntax_error(
        text in r#"(hosts:\n|---|a: |- |\n|\r\n| | {17}|\{a: b\}|\\ud83d\\ude00|a{17}|[\]\[{},:#"'\\|>&*?%!\té]){0,12}"#
    ) {
        let result = crate::yaml::read(&text);
        // A collection as a key is valid YAML, but is never valid in this format.
        let has_collection_key = text.replace([' ', '\t'], "").replace(']', "}").contains("}:");
        if !has_collection_key && Parser::new_from_str(&text).all(|event| event.is_ok()) {
            prop_assert!(!result.is_err_and(|error| error.message.starts_with("not valid YAML")));
        }
    }
}
