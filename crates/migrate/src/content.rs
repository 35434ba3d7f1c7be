//! Finds out the format of a file, and checks the file with the parser of the nodes.
//!
//! A file of another program becomes a hosts file with one host per line. Messages about its lines are translated back
//! to the lines of the original. If its aliases belong to existing hosts, which are otherwise skipped, it becomes JSON: only
//! a record with an id changes such a host.

mod format;
mod notes;

use std::path::Path;

use hosts::error_chain::chain;
use hosts::format::{
    FileFormat, Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place, Row, parse,
};
use hosts::limits::{LISTED_MAX, TEXT_BYTES_MAX};
use hosts::{Comment, ConflictMode, Host, Hostname, NewHost, Tag, Tags, edit};
use serde::Serialize;
use thiserror::Error;

use crate::{Existing, LeftOut, Program, WhyLeftOut};
pub use format::ImportFormat;
use format::{detect, json_or_csv};
use notes::Origin;
pub use notes::{Note, Notes};

/// How a file is read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Options {
    /// Its format; by default that of its content or suffix.
    pub from: Option<ImportFormat>,
    /// What happens if it has invalid lines.
    pub invalid: Invalid,
}

/// Why a file is not imported.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ContentError {
    /// It is a file of another program, and too large to be converted.
    #[error("it is larger than {TEXT_BYTES_MAX} bytes")]
    TooLarge,
    /// It has invalid lines, or cannot be read at all.
    #[error("{why}")]
    Invalid {
        /// The cause, such as `2 lines are not valid`.
        why: String,
        /// The lines.
        lines: Notes,
        /// Whether it was read as a hosts file, and is JSON or CSV.
        is_other_format: bool,
    },
}

/// The format of a file, and its content that is not imported.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Summary {
    /// The name of the format.
    pub format: &'static str,
    /// The format in words, if neither the user nor the suffix names it, or if it is that of another program.
    pub detected: Option<&'static str>,
    /// The number of hosts.
    pub hosts: usize,
    /// Invalid lines that were skipped.
    pub invalid: Notes,
    /// Records of another program that cannot be imported, or only in part.
    pub omitted: Notes,
    /// The number of lines that only concern the machine of the file, such as `127.0.0.1 localhost`.
    pub skipped_local: usize,
}

/// A file that can be sent.
#[derive(Debug)]
pub struct Content {
    /// The file as it is sent.
    pub bytes: Vec<u8>,
    /// The format of `bytes`.
    pub format: FileFormat,
    /// The original position of each sent line, if the file was converted.
    lines: Option<Vec<Place>>,
    /// The original file, if it has aliases whose targets are not in it.
    unresolved: Option<(Program, Vec<u8>)>,
    /// Whether a host has a site or failover.
    pub has_policies: bool,
    /// Whether a host has a TTL or an end.
    pub has_lifetimes: bool,
    /// Warnings about accepted lines.
    pub warnings: Notes,
    /// What the file contains.
    pub summary: Summary,
}

impl Content {
    /// Reads a file in the format that the user named, else in that of its content or suffix.
    ///
    /// # Errors
    /// It has invalid lines and they are not skipped, or it cannot be read at all.
    pub fn read(name: &str, file: Vec<u8>, options: Options) -> Result<Self, ContentError> {
        let Options { from, invalid } = options;
        let suffix = Path::new(name)
            .extension()
            .and_then(|suffix| suffix.to_str());
        let by_suffix = FileFormat::of_suffix(suffix);
        let (format, parsed) = match from {
            Some(format) => (format, None),
            // A file that fits its suffix is never taken for another.
            None => match parse(by_suffix, &file, Invalid::Reject) {
                // A file with only comments fits every format.
                Ok(parsed) if parsed == Parsed::default() => {
                    let program = crate::detect(&file).map(ImportFormat::Program);
                    (
                        program.unwrap_or(ImportFormat::File(by_suffix)),
                        Some(parsed),
                    )
                }
                Ok(parsed) => (ImportFormat::File(by_suffix), Some(parsed)),
                Err(errors) => {
                    let expected = ImportFormat::File(by_suffix);
                    let format = detect(&file, by_suffix).unwrap_or(expected);
                    let is_final =
                        matches!(invalid, Invalid::Reject) || has_too_many_hosts(&errors);
                    if format == expected && is_final {
                        // Without the file: its content is that of no other format.
                        return Err(rejected(by_suffix, b"", &errors));
                    }
                    (format, None)
                }
            },
        };
        let mut content = match format {
            ImportFormat::Program(program) => {
                Self::convert(file, program, &[], ConflictMode::Skip)?
            }
            ImportFormat::File(format) => {
                let parsed = match parsed {
                    Some(parsed) => parsed,
                    None => parse(format, &file, invalid)
                        .map_err(|errors| rejected(format, &file, &errors))?,
                };
                Self::new(file, format, &parsed)
            }
        };
        content.summary.format = format.as_str();
        let is_expected = match format {
            ImportFormat::Program(_) => false,
            ImportFormat::File(format) => from.is_some() || format == by_suffix,
        };
        content.summary.detected = (!is_expected).then(|| format.words());
        Ok(content)
    }

    fn new(bytes: Vec<u8>, format: FileFormat, parsed: &Parsed) -> Self {
        let warnings = parsed.warnings.iter().map(|warning| {
            let kind = &warning.kind;
            Note::new(warning.place, "WARNING", chain(kind))
        });
        Self {
            bytes,
            format,
            lines: None,
            unresolved: None,
            has_policies: parsed.rows.iter().any(|row| row.host.policy.is_some()),
            has_lifetimes: parsed
                .rows
                .iter()
                .any(|row| row.host.ttl.is_some() || row.host.expires.is_some()),
            warnings: Notes {
                shown: warnings.collect(),
                total: parsed.warnings_total,
            },
            summary: Summary {
                hosts: parsed.rows.len(),
                invalid: Notes::from(&parsed.invalid),
                skipped_local: parsed.skipped_local,
                ..Summary::default()
            },
        }
    }

    /// Whether it has aliases whose targets may be among the existing hosts.
    #[must_use]
    pub const fn has_unknown_targets(&self) -> bool {
        self.unresolved.is_some()
    }

    /// The same file, with the aliases of existing hosts.
    ///
    /// # Errors
    /// It has too many names with them.
    pub fn beside(mut self, existing: &[Host], mode: ConflictMode) -> Result<Self, ContentError> {
        let Some((program, file)) = self.unresolved.take() else {
            return Ok(self);
        };
        let mut content = Self::convert(file, program, existing, mode)?;
        content.summary.format = self.summary.format;
        content.summary.detected = self.summary.detected;
        Ok(content)
    }

    /// Converts a file of another program.
    fn convert(
        file: Vec<u8>,
        program: Program,
        existing: &[Host],
        mode: ConflictMode,
    ) -> Result<Self, ContentError> {
        if file.len() > TEXT_BYTES_MAX {
            return Err(ContentError::TooLarge);
        }
        let existing = Existing {
            hosts: existing,
            may_change: mode != ConflictMode::Strict,
        };
        let migrated = crate::read_beside(program, &file, existing).map_err(|(line, fault)| {
            let format = ImportFormat::Program(program).words();
            let note = Note::of_fault(Place { line, record: None }, &fault);
            invalid(format!("it cannot be read as {format}"), note.into())
        })?;
        let (by_id, by_line) = match mode {
            ConflictMode::Skip => (migrated.changed.as_slice(), [].as_slice()),
            _ => ([].as_slice(), migrated.changed.as_slice()),
        };
        let mut text = String::new();
        let mut lines = Vec::with_capacity(migrated.hosts.len());
        for row in migrated.hosts.iter().chain(by_line) {
            // A line has no tags, and keeps those of the host that it replaces.
            text.push_str(&edit::line(&NewHost {
                tags: Tags::default(),
                ..row.host.clone()
            }));
            text.push('\n');
            lines.push(row.place);
        }
        let parsed = parse(FileFormat::Hosts, text.as_bytes(), Invalid::Reject);
        let origin = Origin(&lines);
        let parsed = parsed.map_err(|errors| {
            let lines = origin.translate(Notes::from(&errors));
            invalid(count_of(&errors), lines)
        })?;
        let mut content = Self::new(text.into_bytes(), FileFormat::Hosts, &parsed);
        content.warnings = origin.translate(content.warnings);
        content.summary.omitted.shown = migrated.first_left_out(LISTED_MAX).map(omitted).collect();
        content.summary.omitted.total = migrated.left_out_total;
        if !by_id.is_empty() {
            let place = |row: &Row| origin.of(row.place.line).unwrap_or(row.place);
            let places = parsed.rows.iter().map(place);
            lines = places.chain(by_id.iter().map(|row| row.place)).collect();
            let records: String = parsed.rows.iter().chain(by_id).map(json_record).collect();
            (content.bytes, content.format) = (records.into_bytes(), FileFormat::Json);
            content.summary.hosts += by_id.len();
        }
        content.lines = Some(lines);
        content.unresolved = migrated.has_unknown_targets().then_some((program, file));
        Ok(content)
    }

    /// Translates the lines in an answer of a node to those of the original file.
    #[must_use]
    pub fn original(&self, lines: Notes) -> Notes {
        match &self.lines {
            Some(places) => Origin(places).translate(lines),
            None => lines,
        }
    }
}

/// Whether parsing stopped at the maximum of hosts, which also applies if invalid lines are skipped.
fn has_too_many_hosts(errors: &ParseErrors) -> bool {
    let last = errors.shown.last();
    last.is_some_and(|last| matches!(last.fault, ParseFault::TooManyRows))
}

/// The error for a file with invalid lines.
fn rejected(format: FileFormat, file: &[u8], errors: &ParseErrors) -> ContentError {
    let is_binary = |error: &&ParseError| matches!(error.fault, ParseFault::Nul);
    if let Some(first) = errors.shown.iter().find(is_binary) {
        // In a binary file, line numbers mean little: one error is enough.
        let first = Note::of_fault(first.place, &first.fault);
        return invalid("it is not a text file".to_owned(), first.into());
    }
    ContentError::Invalid {
        why: count_of(errors),
        lines: errors.into(),
        is_other_format: format == FileFormat::Hosts && json_or_csv(file).is_some(),
    }
}

fn count_of(errors: &ParseErrors) -> String {
    let rest = errors.unchecked_rest();
    match errors.total {
        1 => format!("1 line is not valid{rest}"),
        total => format!("{total} lines are not valid{rest}"),
    }
}

const fn invalid(why: String, lines: Notes) -> ContentError {
    ContentError::Invalid {
        why,
        lines,
        is_other_format: false,
    }
}

/// An enabled host as a record of JSON.
#[derive(Serialize)]
struct JsonRecord<'a> {
    hostname: &'a str,
    ip_address: String,
    aliases: Vec<&'a str>,
    tags: Vec<&'a str>,
    comment: Option<&'a str>,
    id: Option<String>,
}

fn json_record(Row { id, host, .. }: &Row) -> String {
    let record = serde_json::to_string(&JsonRecord {
        hostname: host.hostname.as_str(),
        ip_address: host.data.to_string(),
        aliases: host.aliases.iter().map(Hostname::as_str).collect(),
        tags: host.tags.iter().map(Tag::as_str).collect(),
        comment: host.comment.as_ref().map(Comment::as_str),
        id: id.map(|id| id.to_string()),
    });
    record.expect("the keys are strings") + "\n"
}

/// A record of another program that is not imported, or only in part.
fn omitted(LeftOut { line, record, why }: &LeftOut) -> Note {
    let reason = match why {
        WhyLeftOut::Invalid(fault) => fault.reason(),
        WhyLeftOut::Disabled => "DISABLED",
        _ => "NOT_SUPPORTED",
    };
    let place = Place {
        line: *line,
        record: None,
    };
    Note::new(place, reason, format!("`{record}`: {}", chain(why)))
}

#[cfg(test)]
mod tests {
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
        let content = read("dnsmasq.conf", DNSMASQ, None).unwrap();
        let sent = String::from_utf8(content.bytes.clone()).unwrap();
        assert_eq!(sent.lines().count(), content.summary.hosts);
        let line = |line, message: &str| {
            Note::new(Place { line, record: None }, "REPEATED", message.to_owned())
        };
        let answer = Notes {
            shown: vec![
                line(1, "10.0.0.7 nas.lan is already on line 2"),
                line(900, "no such line"),
            ],
            total: 7,
        };
        let expected = Notes {
            shown: vec![
                line(2, "10.0.0.7 nas.lan is already on line 2"),
                line(900, "no such line"),
            ],
            total: 7,
        };
        assert_eq!(content.original(answer), expected);
    }
}
