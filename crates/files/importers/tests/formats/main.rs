//! The files of each program that `migrate` reads.

#![expect(clippy::unwrap_used, reason = "helpers of tests panic on failure")]

mod adguard;
mod adguard_rules;
mod archives;
mod config_xml;
mod disabling;
mod dnsmasq;
mod earlier_server;
mod entries;
mod everyday;
mod existing;
mod exports;
mod firewall_names;
mod hostile_lines;
mod hostile_structures;
mod journals;
mod mikrotik;
mod openwrt;
mod pihole;
mod recognition;
mod reservations;
mod samples;
mod sheets;
mod unbound;
mod unknown;
mod zone_file;

use importers::{Migrated, Program};

/// The hosts as lines of a hosts file, and what was left out as `LINE: RECORD: REASON`.
fn listed(migrated: &Migrated) -> (Vec<String>, Vec<String>) {
    let hosts = migrated.hosts.iter().map(|row| {
        let names: Vec<_> = row.host.names().map(ToString::to_string).collect();
        let comment = row.host.comment.as_ref();
        let comment = comment.map(|text| format!(" # {}", text.as_str()));
        let comment = comment.unwrap_or_default();
        format!("{} {}{comment}", row.host.data, names.join(" "))
    });
    let left_out = migrated.left_out.iter();
    let left_out =
        left_out.map(|record| format!("{}: {}: {}", record.line, record.record, record.why));
    (hosts.collect(), left_out.collect())
}

#[track_caller]
fn read(program: Program, file: impl AsRef<[u8]>) -> (Vec<String>, Vec<String>) {
    listed(&importers::read(program, file.as_ref()).unwrap())
}

/// The line and the message of the error that rejects a file.
#[track_caller]
fn rejected(program: Program, file: impl AsRef<[u8]>) -> (u32, String) {
    let (line, fault) = importers::read(program, file.as_ref()).unwrap_err();
    (line, fault.to_string())
}

/// Checks the hosts of texts, and the start of each record that was left out.
#[track_caller]
fn check(program: Program, cases: &[(&str, &[&str], &[&str])]) {
    for (text, expected_hosts, expected_left_out) in cases {
        let (hosts, left_out) = read(program, text);
        assert_eq!(hosts, *expected_hosts, "{text}\n{left_out:#?}");
        let matches = |(found, expected): (&String, &&str)| found.starts_with(*expected);
        let same = left_out.len() == expected_left_out.len();
        let same = same && left_out.iter().zip(*expected_left_out).all(matches);
        assert!(same, "{text}\n{left_out:#?}");
    }
}
