//! Files of other programs: every name becomes a name of a host, or its line is listed.

use std::collections::BTreeSet;

use hosts::{HostFields, Hostname};
use hosts_formats::{hosts_file, plain_text};
use importers::limits::LEFT_OUT_MAX;
use importers::{Content, LineCheck, Migrated, Needed, Options, Program, Take};

use crate::round_trip::check_error;

/// Reads a file as that of each program.
pub fn run(bytes: &[u8]) {
    let source = dns_compare::Source {
        file: "-".to_owned(),
        text: String::from_utf8_lossy(bytes).into_owned(),
    };
    assert!(!dns_compare::Questions::of(&[source]).is_empty());

    // No input of the fuzzer is long enough to be refused, wherever its pieces end.
    let mut lines = LineCheck::default();
    assert!(bytes.chunks(7).all(|piece| lines.add(piece).is_ok()));

    super::entries::run(bytes);
    super::pihole_lists::run(bytes);
    if let Some(program) = importers::detect(bytes) {
        assert_eq!(program.as_str().parse(), Ok(program));
    }
    let options = Options {
        take: Take::All,
        ..Options::default()
    };
    match Content::read("-", bytes.to_vec(), options) {
        Ok(content) => {
            assert!(content.records.iter().all(HostFields::is_record));
            // An entry can go only if no part of it is listed. The entries of an archive have no such lines.
            let cleanup = content.cleanup(bytes, Needed::default());
            let deleted = cleanup.map(|it| it.lines).unwrap_or_default();
            let mut listed = content
                .summary
                .omitted
                .shown
                .iter()
                .filter(|it| it.reason != "EXISTS");
            assert!(
                listed.all(|it| !deleted.contains(&it.place.line)),
                "{deleted:?}"
            );
        }
        Err(error) => check_error(&error),
    }
    for program in Program::ALL {
        read_as(program, bytes);
    }
}

/// Reads a file as that of one program.
pub fn read_as(program: Program, bytes: &[u8]) {
    match importers::read(program, bytes) {
        Ok(migrated) => {
            check(&migrated);
            check_records(migrated.clone());
            if program == Program::Dnsmasq {
                check_host_records(bytes, &migrated);
            }
        }
        Err((line, fault)) => {
            assert!(line >= 1);
            check_error(&fault);
        }
    }
}

/// Checks that the hosts are valid lines of a hosts file, and that no two define the same name or a MAC for an address.
fn check(migrated: &Migrated) {
    let mut defined = BTreeSet::new();
    let mut reserved = BTreeSet::new();
    let mut file = String::new();
    for row in &migrated.hosts {
        if row.host.mac.is_some() {
            let address = row.host.address();
            assert!(address.is_some_and(|it| it.ip().is_ipv4()) && reserved.insert(address));
        }
        assert!(row.place.line >= 1);
        file += &row.host.data.to_string();
        for name in row.host.names() {
            assert!(defined.insert((row.host.data.clone(), name)), "{name}");
            file += &format!(" {name}");
        }
        file += "\n";
    }
    if let Ok(parsed) = hosts_file::parse(file.as_bytes()) {
        assert!(parsed.rows.len() <= migrated.hosts.len());
    }
    let total = migrated.left_out_total;
    assert!((total.min(LEFT_OUT_MAX)..=total).contains(&migrated.left_out.len()));
    for left_out in &migrated.left_out {
        assert!(left_out.line >= 1);
        assert!(!left_out.record.contains(char::is_control), "{left_out:?}");
        check_error(&left_out.why);
    }
}

/// Checks that each record takes the place of an entry that was left out, and that its text gives it again.
fn check_records(mut migrated: Migrated) {
    let before = migrated.left_out_total;
    let Ok(records) = migrated.take_records() else {
        return;
    };
    assert!(migrated.left_out_total <= before && (records.is_empty() || before > 0));
    for record in records {
        let (name, kind) = (record.name().to_string(), record.data.kind().to_string());
        let again = HostFields::parse_record(&name, &kind, &record.data.to_string());
        assert_eq!(again.unwrap().data, record.data);
    }
    check(&migrated);
}

/// Checks that no name of a `host-record` is lost.
fn check_host_records(bytes: &[u8], migrated: &Migrated) {
    let names = migrated.hosts.iter().flat_map(|row| row.host.names());
    let names: BTreeSet<_> = names.collect();
    let lines: BTreeSet<_> = migrated.left_out.iter().map(|record| record.line).collect();
    let text = plain_text(bytes).unwrap();
    for (line, text) in (1..).zip(text.lines()) {
        let plain = !text.contains(['"', '#']) && migrated.left_out_total < LEFT_OUT_MAX;
        let Some(value) = text.strip_prefix("host-record=").filter(|_| plain) else {
            continue;
        };
        for name in value
            .split(',')
            .filter_map(|word| Hostname::parse(word).ok())
        {
            assert!(
                names.contains(&name) || lines.contains(&line),
                "{name} in {text}"
            );
        }
    }
}
