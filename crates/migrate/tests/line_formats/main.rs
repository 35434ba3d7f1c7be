//! Files of programs with line-based formats.

#![expect(clippy::unwrap_used, reason = "helpers of tests panic on failure")]

mod dnsmasq;
mod hostile;
mod mikrotik;
mod openwrt;
mod samples;
mod unbound;

use migrate::Program;

/// The hosts as lines of a hosts file, and what was left out as `LINE: RECORD: REASON`.
#[track_caller]
fn read(program: Program, file: impl AsRef<[u8]>) -> (Vec<String>, Vec<String>) {
    let migrated = migrate::read(program, file.as_ref()).unwrap();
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
