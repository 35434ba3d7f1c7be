//! CSV files: an import, an export and a second import give the same hosts.

use hosts::memory::ImportRoom;
use hosts_formats::{FileFormat, Invalid, parse};
use importers::{Content, ImportFormat, Options, SheetOptions};

use crate::round_trip::{check_encodings, check_export, check_skipped, imported};

/// Imports a file and checks its export.
pub fn run(bytes: &[u8]) {
    check_corrected(bytes);
    match parse(FileFormat::Csv, bytes, Invalid::Reject) {
        Ok(parsed) => {
            check_encodings(bytes, FileFormat::Csv, &parsed);
            check_export(&imported(&parsed.rows), FileFormat::Csv);
        }
        Err(errors) => check_skipped(bytes, FileFormat::Csv, &errors),
    }
}

/// Checks that a node can read the corrected file, and that the domain has reached each name in it.
fn check_corrected(bytes: &[u8]) {
    let options = Options {
        from: Some(ImportFormat::File(FileFormat::Csv)),
        ..Options::default()
    };
    let sheet = SheetOptions {
        domain: SheetOptions::parse_domain("lan").ok(),
        ..SheetOptions::default()
    };
    let read = Content::read_with("-", bytes.to_vec(), options, &sheet, ImportRoom::UNLIMITED);
    if let Ok(content) = read {
        for row in parse(FileFormat::Csv, &content.bytes, Invalid::Reject)
            .unwrap()
            .rows
        {
            assert!(row.host.hostname.as_str().contains('.'), "{row:?}");
        }
    }
}
