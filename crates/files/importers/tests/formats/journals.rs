//! Lease files of Kea and ISC dhcpd.

use hosts_formats::FileFormat;
use importers::{Content, ContentError, ImportFormat, Options, Program};

use crate::check;

const KEA: &str = "\
address,hwaddr,client_id,valid_lifetime,expire,subnet_id,fqdn_fwd,fqdn_rev,hostname,state,user_context
10.0.0.9,02:00:00:00:00:01,,600,1800000000,1,0,0,old,0,
10.0.0.2,02:00:00:00:00:02,,600,1800000000,1,0,0,deleted,0,
10.0.0.3,02:00:00:00:00:03,,600,1800000000,1,0,0,reclaimed,2,
10.0.0.9,02:00:00:00:00:04,,600,1800000600,1,0,0,radio.home.lan.,0,
10.0.0.2,02:00:00:00:00:02,,0,1799999400,1,0,0,deleted,0,
10.0.0.4,,,600,1800000000,1,0,0,,1,
10.0.0.5,02:00:00:00:00:05,,600,1800000000,1,0,0,,0,
10.0.0.6,02:00:00:00:00:06,,600,1800000000,1,0,0,lamp,0,
";

fn block(last: u8, state: &str, name: &str) -> String {
    format!("lease 10.0.0.{last} {{\n  binding state {state};\n  client-hostname \"{name}\";\n}}\n")
}

fn import(name: &str, text: &str, from: Option<ImportFormat>) -> Result<Content, ContentError> {
    Content::read(
        name,
        text.into(),
        Options {
            from,
            ..Options::default()
        },
    )
}

#[test]
fn only_the_last_entry_of_an_address_counts_and_only_if_it_has_not_ended() {
    let hosts = ["10.0.0.9 radio", "10.0.0.6 lamp"];
    let left_out = [
        "4: 10.0.0.3 reclaimed: the lease has ended",
        "6: 10.0.0.2 deleted: the lease has ended",
        "8: 10.0.0.5: it has no name",
        "10: lease: it cannot be read",
    ];
    check(
        Program::Kea,
        &[(&format!("{KEA}10.0.0.7,02:00"), &hosts, &left_out)],
    );
    let joined = importers::read(Program::Kea, KEA.repeat(2).as_bytes()).unwrap();
    assert_eq!((joined.hosts.len(), joined.left_out_total), (2, 3));

    let text = block(9, "active", "old")
        + &block(2, "active", "gone")
        + &block(9, "active", "radio")
        + &block(2, "free", "gone")
        + &block(6, "active", "lamp")
        + "lease 10.0.0.7 {\n";
    let left_out = [
        "13: 10.0.0.2 gone: the lease has ended",
        "21: lease: it cannot be read",
    ];
    check(Program::Dhcpd, &[(&text, &hosts, &left_out)]);
}

#[test]
fn a_journal_is_recognised_under_every_name() {
    let isc = block(9, "active", "radio") + &block(6, "active", "lamp");
    let numbered: String = KEA.lines().map(|line| format!("1,{line}\n")).collect();
    for (text, format) in [(KEA, "kea"), (&numbered, "kea"), (&isc, "dhcpd")] {
        let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        for text in [text, text.trim_end(), &windows] {
            for name in ["leases.csv", "leases.csv.1", "dhcpd.leases", "-"] {
                let content = import(name, text, None).unwrap();
                assert_eq!(
                    (content.summary.format, content.summary.hosts),
                    (format, 2),
                    "{name}"
                );
            }
        }
    }
}

#[test]
fn a_journal_that_cannot_be_read_is_not_taken_for_a_list() {
    let kea6 = "address,duid,valid_lifetime,expire,subnet_id,hostname,hwaddr,state\nfd00::5,00:01,0,1,1,gone,,0\n";
    let isc6 = "authoring-byte-order little-endian;\n\nia-na \"a\" {\n}\n";
    let spreadsheet = KEA.replace(',', ";");
    let retitled = KEA.replace("valid_lifetime", "Valid Lifetime");
    for (text, program) in [
        (kea6, "Kea"),
        (&spreadsheet, "Kea"),
        (&retitled, "Kea"),
        (isc6, "ISC dhcpd"),
    ] {
        let error = import("leases.csv", text, None).unwrap_err().to_string();
        assert_eq!(
            error,
            format!("it cannot be read as lease file of {program}")
        );
    }
    let as_list = import("-", kea6, Some(ImportFormat::File(FileFormat::Csv)));
    assert_eq!(as_list.unwrap().summary.hosts, 1);
}

#[test]
#[rustfmt::skip]
fn an_expired_lease_and_a_forbidden_name_give_no_host() {
    let options = Options { now: hosts::Timestamp::from_millis(1_800_000_300_000), ..Options::default() };
    let dnsmasq = "1800000000 1 10.0.0.1 old *\n0 2 10.0.0.2 WPAD *\n600 3 10.0.0.3 tv *\n";
    let adguard = r#"{"leases":[{"mac":"","ip":"10.0.0.1","hostname":"a","static":false,"expires":"2023-12-30T05:38:43Z"}]}"#;
    for (text, hosts) in [(dnsmasq, 1), (KEA, 1), (adguard, 0), (&block(1, "active", "wpad"), 0)] {
        let Content { summary, warnings, .. } = Content::read("-", text.into(), options).unwrap();
        assert_eq!((summary.hosts, warnings.total), (hosts, hosts), "{text}");
        assert!(summary.detected.unwrap().starts_with("lease file"));
    }
}
