//! Finds out the format of a file, and checks the file with the parser of the nodes.
//!
//! A file of another program becomes a hosts file with one host per line. Messages about its lines are translated back
//! to the lines of the original. If its aliases belong to existing hosts, which are otherwise skipped, it becomes JSON: only
//! a record with an id changes such a host.

use crate::args::host::InvalidLines;
use crate::args::import_format::ImportFormat;
use crate::output::FileContent;
use client::failure::{Failure, FileLine, FileLines, chain, reasons};
use client::output::json_line;
use hosts::format::{
    FileFormat, Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place, Row, parse, plain_text,
};
use hosts::limits::{LISTED_MAX, TEXT_BYTES_MAX};
use hosts::{Comment, ConflictMode, Host, Hostname, NewHost, Tag, Tags, edit};
use migrate::limits::DETECTED_BYTES_MAX;
use migrate::{Existing, LeftOut, Program, WhyLeftOut};
use serde::Serialize;
use std::path::Path;

/// A file that can be sent.
#[derive(Debug)]
pub(super) struct Content {
    /// The file as it is sent.
    pub(super) bytes: Vec<u8>,
    pub(super) format: FileFormat,
    /// The original position of each sent line, if the file was converted.
    lines: Option<Vec<Place>>,
    /// The original file, if it has aliases whose targets are not in it.
    unresolved: Option<(Program, Vec<u8>)>,
    /// Whether a host has a site or failover.
    pub(super) has_policies: bool,
    /// Warnings about accepted lines.
    pub(super) warnings: FileLines,
    pub(super) summary: FileContent,
}

impl Content {
    /// Reads a file in the format that the user named, else in that of its content or suffix.
    ///
    /// # Errors
    /// It has invalid lines and they are not skipped, or it cannot be read at all.
    pub(super) fn read(
        path: &Path,
        file: Vec<u8>,
        from: Option<ImportFormat>,
        invalid: InvalidLines,
    ) -> Result<Self, Failure> {
        let suffix = path.extension().and_then(|suffix| suffix.to_str());
        let by_suffix = FileFormat::of_suffix(suffix);
        let (format, parsed) = match from {
            Some(format) => (format, None),
            // A file that fits its suffix is never taken for another.
            None => match parse(by_suffix, &file, Invalid::Reject) {
                // A file with only comments fits every format.
                Ok(parsed) if parsed == Parsed::default() => {
                    let program = migrate::detect(&file).map(ImportFormat::Program);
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
                        matches!(invalid, InvalidLines::Reject) || has_too_many_hosts(&errors);
                    if format == expected && is_final {
                        // Without the file: its content is that of no other format.
                        return Err(rejected(path, by_suffix, b"", &errors));
                    }
                    (format, None)
                }
            },
        };
        let mut content = match format {
            ImportFormat::Program(program) => {
                Self::convert(path, file, program, &[], ConflictMode::Skip)?
            }
            ImportFormat::File(format) => {
                let parsed = match parsed {
                    Some(parsed) => parsed,
                    None => parse(format, &file, invalid.into())
                        .map_err(|errors| rejected(path, format, &file, &errors))?,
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
            FileLine::at(warning.place, "WARNING", chain(kind))
        });
        let invalid = FileLines::from(&parsed.invalid);
        Self {
            bytes,
            format,
            lines: None,
            unresolved: None,
            has_policies: parsed.rows.iter().any(|row| row.host.policy.is_some()),
            warnings: FileLines {
                shown: warnings.collect(),
                total: parsed.warnings_total,
            },
            summary: FileContent {
                hosts: parsed.rows.len(),
                invalid: invalid.shown,
                invalid_total: invalid.total,
                skipped_local: parsed.skipped_local,
                ..FileContent::default()
            },
        }
    }

    /// Whether it has aliases whose targets may be among the existing hosts.
    pub(super) const fn has_unknown_targets(&self) -> bool {
        self.unresolved.is_some()
    }

    /// The same file, with the aliases of existing hosts.
    ///
    /// # Errors
    /// It has too many names with them.
    pub(super) fn beside(
        mut self,
        path: &Path,
        existing: &[Host],
        mode: ConflictMode,
    ) -> Result<Self, Failure> {
        let Some((program, file)) = self.unresolved.take() else {
            return Ok(self);
        };
        let mut content = Self::convert(path, file, program, existing, mode)?;
        content.summary.format = self.summary.format;
        content.summary.detected = self.summary.detected;
        Ok(content)
    }

    /// Converts a file of another program.
    fn convert(
        path: &Path,
        file: Vec<u8>,
        program: Program,
        existing: &[Host],
        mode: ConflictMode,
    ) -> Result<Self, Failure> {
        if file.len() > TEXT_BYTES_MAX {
            let message = format!("{} is larger than {TEXT_BYTES_MAX} bytes", path.display());
            return Err(Failure::of(reasons::FILE_TOO_LARGE, message));
        }
        let existing = Existing {
            hosts: existing,
            may_change: mode != ConflictMode::Strict,
        };
        let migrated =
            migrate::read_beside(program, &file, existing).map_err(|(line, fault)| {
                let (path, format) = (path.display(), ImportFormat::Program(program).words());
                let message = format!("{path} is not imported: it cannot be read as {format}");
                let place = Place { line, record: None };
                Failure::of(reasons::INVALID_FILE, message).lines(FileLines {
                    shown: vec![FileLine::at(place, fault.reason(), chain(&fault))],
                    total: 1,
                })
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
            let failure = rejected(path, FileFormat::Hosts, b"", &errors);
            Failure {
                lines: origin.translate(failure.lines),
                ..failure
            }
        })?;
        let mut content = Self::new(text.into_bytes(), FileFormat::Hosts, &parsed);
        content.warnings = origin.translate(content.warnings);
        content.summary.omitted = migrated.first_left_out(LISTED_MAX).map(omitted).collect();
        content.summary.omitted_total = migrated.left_out_total;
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
    pub(super) fn original(&self, lines: FileLines) -> FileLines {
        match &self.lines {
            Some(places) => Origin(places).translate(lines),
            None => lines,
        }
    }
}

impl From<InvalidLines> for Invalid {
    fn from(typed: InvalidLines) -> Self {
        match typed {
            InvalidLines::Reject => Self::Reject,
            InvalidLines::Skip => Self::Skip,
        }
    }
}

/// The format of a file that does not fit its suffix; `None` if the content does not tell.
fn detect(file: &[u8], by_suffix: FileFormat) -> Option<ImportFormat> {
    // First, because some programs write JSON, too.
    if let Some(program) = migrate::detect(file) {
        return Some(ImportFormat::Program(program));
    }
    if let Some(format) = json_or_csv(file) {
        return Some(ImportFormat::File(format));
    }
    let is_hosts_file = || {
        let parsed = parse(FileFormat::Hosts, file, Invalid::Reject);
        parsed.is_ok_and(|parsed| !parsed.rows.is_empty())
    };
    (by_suffix != FileFormat::Hosts && is_hosts_file())
        .then_some(ImportFormat::File(FileFormat::Hosts))
}

/// The format of a file that begins like JSON, or with the column names of CSV.
fn json_or_csv(file: &[u8]) -> Option<FileFormat> {
    let text = plain_text(file.get(..DETECTED_BYTES_MAX).unwrap_or(file)).ok()?;
    let mut first = text.chars().filter(|c| !c.is_whitespace());
    if let (Some('{'), Some('"' | '}')) | (Some('['), Some('{' | ']')) =
        (first.next(), first.next())
    {
        return Some(FileFormat::Json);
    }
    // A comment in a hosts file may name its columns, too.
    let is_data = |line: &&str| !line.trim().is_empty() && !line.trim_start().starts_with('#');
    let lines = text.lines().filter(is_data).take(LINES_TO_HEADER);
    let begin: String = lines.flat_map(|line| [line, "\n"]).collect();
    let has_header = !begin.is_empty() && {
        let parsed = parse(FileFormat::Csv, begin.as_bytes(), Invalid::Skip);
        parsed.is_ok()
    };
    has_header.then_some(FileFormat::Csv)
}

/// Maximum number of lines up to the column names of a CSV file: a title, and the line `sep=;`.
const LINES_TO_HEADER: usize = 20;

/// Whether parsing stopped at the maximum of hosts, which also applies if invalid lines are skipped.
fn has_too_many_hosts(errors: &ParseErrors) -> bool {
    let last = errors.shown.last();
    last.is_some_and(|last| matches!(last.fault, ParseFault::TooManyRows))
}

/// The failure for a file with invalid lines. The reason says if the content is that of another format.
fn rejected(path: &Path, format: FileFormat, file: &[u8], errors: &ParseErrors) -> Failure {
    let is_binary = |error: &&ParseError| matches!(error.fault, ParseFault::Nul);
    if let Some(first) = errors.shown.iter().find(is_binary) {
        // In a binary file, line numbers mean little: one error is enough.
        let message = format!("{} is not imported: it is not a text file", path.display());
        let first = FileLine::at(first.place, first.fault.reason(), chain(&first.fault));
        return Failure::of(reasons::INVALID_FILE, message).lines(FileLines {
            shown: vec![first],
            total: 1,
        });
    }
    let lines = match errors.total {
        1 => "1 line is not valid".to_owned(),
        total => format!("{total} lines are not valid"),
    };
    let rest = errors.unchecked_rest();
    let message = format!("{} is not imported: {lines}{rest}", path.display());
    let row = match format == FileFormat::Hosts && json_or_csv(file).is_some() {
        true => reasons::OTHER_FORMAT,
        false => reasons::INVALID_FILE,
    };
    Failure::of(row, message).lines(FileLines::from(errors))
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
    json_line(&JsonRecord {
        hostname: host.hostname.as_str(),
        ip_address: host.address.to_string(),
        aliases: host.aliases.iter().map(Hostname::as_str).collect(),
        tags: host.tags.iter().map(Tag::as_str).collect(),
        comment: host.comment.as_ref().map(Comment::as_str),
        id: id.map(|id| id.to_string()),
    })
}

/// A record of another program that is not imported, or only in part.
fn omitted(LeftOut { line, record, why }: &LeftOut) -> FileLine {
    let reason = match why {
        WhyLeftOut::Invalid(fault) => fault.reason(),
        WhyLeftOut::Disabled => "DISABLED",
        _ => "NOT_SUPPORTED",
    };
    let place = Place {
        line: *line,
        record: None,
    };
    FileLine::at(place, reason, format!("`{record}`: {}", chain(why)))
}

/// The original position of each line of a converted file.
struct Origin<'a>(&'a [Place]);

impl Origin<'_> {
    fn of(&self, line: u32) -> Option<Place> {
        let index = usize::try_from(line).ok()?.checked_sub(1)?;
        self.0.get(index).copied()
    }

    fn translate(&self, mut lines: FileLines) -> FileLines {
        for line in &mut lines.shown {
            if let Some(place) = self.of(line.line) {
                line.line = place.line;
                line.record = place.record;
            }
            line.message = self.translate_message(&line.message);
        }
        lines
    }

    /// Replaces the numbers in `10.0.0.7 nas.lan is already on line 4`.
    fn translate_message(&self, message: &str) -> String {
        const BEFORE: &str = " on line ";
        let mut parts = message.split(BEFORE);
        let mut text = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let rest = part.trim_start_matches(|c: char| c.is_ascii_digit());
            let number = part.strip_suffix(rest).unwrap_or_default();
            match number.parse().ok().and_then(|line| self.of(line)) {
                Some(place) => text.push_str(&format!(" on {place}{rest}")),
                None => text.extend([BEFORE, part]),
            }
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::ValueEnum as _;
    use hosts::limits::IMPORT_ROWS_MAX;

    const CSV: &str = "ip_address,hostname\n10.0.0.7,nas.lan\n";
    const JSON: &str = "[{\"ip_address\": \"10.0.0.7\", \"hostname\": \"nas.lan\"}]";
    const HOSTS: &str = "10.0.0.7 nas.lan\n";
    const DNSMASQ: &str = "# LAN\nhost-record=nas.lan,10.0.0.7,fd00::7\n\ncname=files.lan,nas.lan\n\
                           address=/ads.example/0.0.0.0\n";

    fn read(name: &str, text: &str, from: Option<&str>) -> Result<Content, Failure> {
        let from = from.map(|from| ImportFormat::from_str(from, false).unwrap());
        Content::read(Path::new(name), text.into(), from, InvalidLines::Reject)
    }

    /// Skips the invalid lines.
    fn read_valid(name: &str, text: &str) -> Result<Content, Failure> {
        Content::read(Path::new(name), text.into(), None, InvalidLines::Skip)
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
            let failure = read("-", &format!("{HOSTS}{wrong}\n{HOSTS}"), None).unwrap_err();
            assert_eq!(failure.lines.total, 1, "{wrong}");
            assert_eq!(failure.lines.shown[0].line, 2, "{wrong}");
        }
    }

    #[test]
    fn invalid_records_do_not_change_the_format_of_the_suffix() {
        for (name, text) in [
            ("a.csv", format!("{CSV}10.0.0.300,tv.lan\n")),
            ("a.json", JSON.replace(']', ",{\"ip\": \"10.0.0.300\"}]")),
        ] {
            let failure = read(name, &text, None).unwrap_err();
            assert_eq!(failure.reason, "INVALID_FILE", "{name}");
            assert_eq!(failure.lines.total, 1, "{name}");
            let skipped = read_valid(name, &text).unwrap().summary;
            assert_eq!((skipped.hosts, skipped.invalid_total), (1, 1), "{name}");
            assert_eq!(skipped.detected, None, "{name}");
        }
    }

    #[test]
    fn too_many_hosts_are_rejected_even_if_invalid_lines_are_skipped() {
        let text = format!("x\n{}", HOSTS.repeat(IMPORT_ROWS_MAX + 1));
        let lines = read_valid("a.hosts", &text).unwrap_err().lines;
        let found: Vec<_> = lines.shown.iter().map(|line| &*line.reason).collect();
        assert_eq!(found, ["INVALID_ADDRESS", "TOO_MANY_ROWS"]);
    }

    #[test]
    fn messages_about_a_converted_file_name_its_original_lines() {
        let content = read("dnsmasq.conf", DNSMASQ, None).unwrap();
        let sent = String::from_utf8(content.bytes.clone()).unwrap();
        assert_eq!(sent.lines().count(), content.summary.hosts);
        let line = |line, message: &str| FileLine {
            line,
            record: None,
            reason: "REPEATED".to_owned(),
            message: message.to_owned(),
        };
        let answer = FileLines {
            shown: vec![
                line(1, "10.0.0.7 nas.lan is already on line 2"),
                line(900, "no such line"),
            ],
            total: 7,
        };
        let expected = FileLines {
            shown: vec![
                line(2, "10.0.0.7 nas.lan is already on line 2"),
                line(900, "no such line"),
            ],
            total: 7,
        };
        assert_eq!(content.original(answer), expected);
    }
}
