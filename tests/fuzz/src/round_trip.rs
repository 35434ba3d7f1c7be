//! Checks that several targets share: readable errors, exports that can be read again, and other encodings.

use std::error::Error;

use hosts::limits::FILE_ERRORS_MAX;
use hosts::{
    Command, ConflictMode, Decision, HostFields, Projection, Rejection, Revision, Stamp, Timestamp,
    decide,
};
use hosts_formats::{Export, FileFormat, Invalid, ParseErrors, Parsed, Row, parse};

/// Longest message of an error: people read it, and response headers carry it.
const MESSAGE_BYTES_MAX: usize = 4 * 1024;

/// Checks that every message of an error chain is short and has no control characters, which could change a terminal.
pub(crate) fn check_error(error: &(dyn Error + 'static)) {
    let mut next = Some(error);
    while let Some(error) = next {
        let text = error.to_string();
        assert!(
            text.len() <= MESSAGE_BYTES_MAX,
            "{} bytes: {text}",
            text.len()
        );
        assert!(
            !text.contains(|c: char| c.is_control() && c != '\n'),
            "{text:?}"
        );
        next = error.source();
    }
}

/// Checks all errors of a file, and their total.
fn check_errors(errors: &ParseErrors) {
    check_error(errors);
    assert!(errors.total >= errors.shown.len().max(1));
    for error in &errors.shown {
        assert!(error.place.line >= 1);
        check_error(error);
    }
}

/// Checks that skipping invalid records reports the same errors. A rejected file may have more than are counted.
pub(crate) fn check_skipped(bytes: &[u8], format: FileFormat, errors: &ParseErrors) {
    check_errors(errors);
    let again =
        parse(format, bytes, Invalid::Skip).map_or_else(|again| again, |parsed| parsed.invalid);
    let counted = again.total.min(FILE_ERRORS_MAX);
    assert_eq!(
        (&again.shown, counted),
        (&errors.shown, errors.total),
        "{format:?}"
    );
}

/// Checks that an ASCII file gives the same result with other line ends and in UTF-16.
pub(crate) fn check_encodings(bytes: &[u8], format: FileFormat, parsed: &Parsed) {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return;
    };
    if !text.is_ascii() || text.contains(['\0', '\r']) {
        return;
    }
    let utf16 = |bytes: fn(u16) -> [u8; 2]| {
        let marked = format!("\u{feff}{text}");
        marked.encode_utf16().flat_map(bytes).collect()
    };
    for variant in [
        text.replace('\n', "\r").into_bytes(),
        text.replace('\n', "\r\r\n").into_bytes(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ] {
        assert_eq!(
            parse(format, &variant, Invalid::Reject).as_ref(),
            Ok(parsed),
            "{format:?}"
        );
    }
}

/// Imports rows into an empty projection.
pub(crate) fn imported(rows: &[Row]) -> Projection {
    let mut hosts = Projection::new();
    let rows = Vec::from_iter(rows.iter().filter(|row| !is_of_localhost(row)));
    let command = Command::import(
        rows.iter().map(|row| row.host.clone()).collect(),
        ConflictMode::Skip,
    );
    match decide(&hosts, &command, stamp(&command)) {
        Ok(Decision::Commit(change)) => {
            hosts.apply(Revision::new(7), &change).unwrap();
        }
        Ok(Decision::Unchanged(_)) => assert!(rows.is_empty(), "an import of rows changed nothing"),
        // Limits of policies, and addresses that cannot be checked.
        Err(rejection @ Rejection::Failover(_)) => check_error(&rejection),
        other => panic!("parsed rows were rejected: {other:?}"),
    }
    hosts
}

/// Checks that an export gives the same hosts when it is read. Hosts files cannot store all fields, so they are exempt.
pub(crate) fn check_export(hosts: &Projection, format: FileFormat) {
    let file = exported(hosts, format);
    let again = parse(format, &file, Invalid::Reject).unwrap_or_else(|errors| {
        panic!("{format:?}: {errors}: {}", String::from_utf8_lossy(&file))
    });
    assert_eq!(facts(&imported(&again.rows)), facts(hosts), "{format:?}");
    let ids = again.rows.iter().map(|row| row.id);
    assert!(
        ids.eq(hosts.hosts().map(|host| Some(host.id))),
        "{format:?}"
    );
}

/// The complete export.
pub(crate) fn exported(hosts: &Projection, format: FileFormat) -> Vec<u8> {
    Export::new(hosts.clone(), format).flatten().collect()
}

/// The fields of all hosts, in list order.
pub(crate) fn facts(hosts: &Projection) -> Vec<HostFields> {
    hosts.hosts().map(|host| host.fields.clone()).collect()
}

fn stamp(command: &Command) -> Stamp {
    Stamp {
        at: Timestamp::from_millis(1_795_197_600_000),
        clock: None,
        by: "admin:alice".parse().unwrap(),
        from: None,
        request: "r1".parse().unwrap(),
        since: None,
        fingerprint: command.fingerprint(),
        seed: 1 << 64,
    }
}

/// Whether the cluster refuses the row for a name. An export of an earlier version may have it.
pub(crate) fn is_of_localhost(row: &Row) -> bool {
    row.host.names().any(|name| row.host.takes_localhost(name))
}
