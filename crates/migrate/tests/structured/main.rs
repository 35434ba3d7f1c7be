//! Files of programs with structured formats.

#![expect(clippy::unwrap_used, reason = "helpers of tests panic on failure")]

mod adguard;
mod adguard_rules;
mod archives;
mod config_xml;
mod existing;
mod firewall_names;
mod hostile;
mod pihole;
mod recognition;
mod samples;
mod zone_file;

use migrate::{Migrated, Program};

/// The hosts as lines of a hosts file, and what was left out as `LINE: RECORD: REASON`.
fn listed(migrated: &Migrated) -> (Vec<String>, Vec<String>) {
    let hosts = migrated.hosts.iter().map(|row| {
        let host = &row.host;
        let names = [&host.hostname].into_iter().chain(&host.aliases);
        let names: Vec<_> = names.map(ToString::to_string).collect();
        let comment = host
            .comment
            .as_ref()
            .map(|text| format!(" # {}", text.as_str()));
        format!(
            "{} {}{}",
            host.data,
            names.join(" "),
            comment.unwrap_or_default()
        )
    });
    let left_out = migrated.left_out.iter();
    let left_out =
        left_out.map(|record| format!("{}: {}: {}", record.line, record.record, record.why));
    (hosts.collect(), left_out.collect())
}

#[track_caller]
fn read(program: Program, file: impl AsRef<[u8]>) -> (Vec<String>, Vec<String>) {
    listed(&migrate::read(program, file.as_ref()).unwrap())
}

/// The line and the message of the error that rejects a file.
#[track_caller]
fn rejected(program: Program, file: impl AsRef<[u8]>) -> (u32, String) {
    let (line, fault) = migrate::read(program, file.as_ref()).unwrap_err();
    (line, fault.to_string())
}
