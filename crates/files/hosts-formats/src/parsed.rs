//! The result of parsing a file of any format: its hosts and warnings, or its errors.

mod fault;

use std::borrow::Cow;
use std::fmt;

use thiserror::Error;

pub use self::fault::ParseFault;
use super::columns::{Column, Columns, Present};
use super::merge_lines::{MergedLines, NameHashes, merge_lines};
use super::text::{LineCounter, decode};
use hosts::limits::{FILE_ERRORS_MAX, IMPORT_ROWS_MAX, LISTED_MAX, SKIPPED_FIELDS_LISTED};
use hosts::memory::ImportRoom;
use hosts::{
    Absent, Address, HostFields, HostId, Hostname, ImportRow, InvalidMac, InvalidText, PolicyParts,
    Revision, counted,
};

/// What happens to a file with invalid lines or records.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub enum Invalid {
    /// The file is rejected, with its first [`FILE_ERRORS_MAX`] errors.
    #[default]
    Reject,
    /// They are left out, and listed in [`Parsed::invalid`]. There may be as many as an import may have hosts.
    Skip,
}

/// The content of a file.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Parsed {
    /// Its hosts, in the order of the file.
    pub rows: Vec<Row>,
    /// The first 100 warnings.
    pub warnings: Vec<Warning>,
    /// The number of all warnings.
    pub warnings_total: usize,
    /// The invalid lines or records that were left out.
    pub invalid: ParseErrors,
    /// The number of lines with names that only concern the machine that the file is from. These names were left out.
    pub skipped_local: usize,
    /// The number of lines of a hosts file that have only names of earlier lines with the same address.
    pub repeated: usize,
    /// Whether it has the fields of `host list`, in their order. The hosts of an address are sorted by name then, so
    /// their order says nothing about the hosts file.
    pub is_list: bool,
}

/// One host of a file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Row {
    /// Its position.
    pub place: Place,
    /// The host that it was exported from; `None` if the file does not say so.
    pub id: Option<HostId>,
    /// The version that this host had; 0 if the file does not say so.
    pub version: Revision,
    pub host: HostFields,
    /// The parts of a policy that it has as empty fields.
    pub cleared: PolicyParts,
    /// The fields for which the file has no column.
    pub absent: Absent,
    /// Whether the file has a column for MAC addresses, which is empty in this row.
    pub clears_mac: bool,
}

impl Row {
    /// A row that has every field, and clears no part of a policy.
    pub fn new(place: Place, id: Option<HostId>, host: HostFields) -> Self {
        Self {
            place,
            id,
            version: Revision::default(),
            host,
            cleared: PolicyParts::default(),
            absent: Absent::default(),
            clears_mac: false,
        }
    }
}

impl From<Row> for ImportRow {
    fn from(row: Row) -> Self {
        let Row {
            place: _,
            id,
            version: _,
            host,
            cleared,
            absent,
            clears_mac,
        } = row;
        Self {
            id,
            host,
            cleared,
            absent,
            clears_mac,
        }
    }
}

/// A position in a file. Displayed as `line 4`, or `line 4 (record 3)`.
#[derive(Copy, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Place {
    /// The line, counted from 1. A JSON or CSV record may span several lines, or share a line with others.
    pub line: u32,
    /// The record, counted from 1; `None` in a hosts file, where each line is a record.
    pub record: Option<u32>,
}

impl Place {
    /// A line, without the number of a record.
    pub const fn line(line: u32) -> Self {
        Self { line, record: None }
    }
}

impl fmt::Display for Place {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { line, record } = self;
        write!(out, "line {line}")?;
        match record {
            Some(record) => write!(out, " (record {record})"),
            None => Ok(()),
        }
    }
}

/// A warning about an accepted line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Warning {
    /// The position.
    pub place: Place,
    pub kind: WarningKind,
}

/// The kinds of warnings.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum WarningKind {
    /// An invalid comment was dropped.
    #[error("the comment was dropped")]
    CommentDropped(#[source] InvalidText),
    /// Several words in a list of tags, which may be meant as one tag.
    #[error("`{0}` was read as several tags, because a tag is one word")]
    SplitTag(String),
    /// Invalid tags in a file of the earlier server, with the reason.
    #[error("the tags stay in the comment: {0}")]
    TagsInComment(String),
    /// A name or an address of the earlier server. Its operator finds a host only by the exact text.
    #[error(
        "`{written}` becomes `{stored}`: if a Kubernetes object manages this host, change the spelling there, too"
    )]
    Respelled { written: String, stored: String },
    /// Columns or keys with unknown names, or with the same meaning as another one.
    #[error("these fields are not imported: {0}")]
    SkippedFields(String),
    /// The host is imported without its MAC address.
    #[error("the MAC address is left out: {0}")]
    InvalidMac(InvalidMac),
    /// The host is imported without its MAC addresses.
    #[error("the MAC addresses are left out, because a host has only one")]
    SeveralMacs,
    /// A column without a name has content.
    #[error("a column without a name is not imported: name it in the first record")]
    UnnamedColumn,
    /// Lines above the header of a CSV file.
    #[error("the lines above the column names are not imported")]
    TitleLines,
    /// NULs at the end of the file, which were skipped. A power cut leaves them if the size of a file was saved before
    /// its content.
    #[error(
        "the file ends with NUL bytes, as after a power cut: check that its last hosts are there"
    )]
    NulsAtEnd,
    /// Names of one machine only, such as `localhost`, which were left out. One warning is for all these lines.
    #[error(
        "{lines} {} only the machine that the file is from: `localhost` and similar names were left out",
        if *lines == 1 { "line concerns" } else { "lines concern" }
    )]
    LocalLines { lines: usize },
    /// A line with an address and no name, which was left out.
    #[error("{0} has no name: the line was left out")]
    NoName(Address),
    /// The comment of a line whose names another line has, too, with another comment.
    #[error("the comment was dropped: another line with this name and address has a comment")]
    SecondComment,
    /// A name with a `_`, which systemd-resolved ignores.
    #[error("`{0}` has a `_`: some resolvers ignore the name")]
    Underscore(Hostname),
    /// `localhost` or a name without a dot, at a loopback address: it means a different machine on every node.
    #[error("`{0}` at a loopback address means a different machine on every node")]
    LoopbackName(Hostname),
}

/// The errors of a file.
#[derive(Clone, PartialEq, Eq, Debug, Default, Error)]
#[error(
    "{} cannot be read{}{}",
    counted(total, "line"),
    self.first_line(),
    self.unchecked_rest()
)]
pub struct ParseErrors {
    /// The first 100, in the order of lines.
    pub shown: Vec<ParseError>,
    /// The number of all errors, up to where parsing stopped.
    pub total: usize,
}

/// An error in a line, or in the record that begins there.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("{place} cannot be read")]
pub struct ParseError {
    /// The position.
    pub place: Place,
    /// The error.
    #[source]
    pub fault: ParseFault,
}

/// A host of a JSON or CSV file.
pub(super) struct ParsedRecord {
    /// The host that it was exported from.
    pub(super) id: Option<HostId>,
    pub(super) version: Revision,
    pub(super) host: HostFields,
    /// The addresses of further hosts with the same fields.
    pub(super) further: Vec<Address>,
    pub(super) cleared: PolicyParts,
    /// Whether it has no MAC address, not even an invalid one.
    pub(super) clears_mac: bool,
    pub(super) warnings: Vec<WarningKind>,
    /// Known fields whose content is that of another program.
    pub(super) skipped: Vec<&'static str>,
}

/// Collects hosts, warnings and errors while a file is parsed.
#[derive(Default)]
pub(super) struct Collector {
    parsed: Parsed,
    errors: ParseErrors,
    invalid: Invalid,
    /// The memory that is left for rows; `None` when it is used up.
    room: Option<ImportRoom>,
    /// The file is rejected even if invalid lines are skipped.
    rejected: bool,
    /// The first line with names that only concern one machine.
    first_local: Option<Place>,
    /// The fields that are not imported, and the first position with one.
    skipped: Vec<String>,
    skipped_at: Option<Place>,
    /// The columns of the file; `None` in a hosts file.
    present: Option<Present>,
    has_mac_column: bool,
}

impl Collector {
    /// Decodes a file, and starts to collect its hosts.
    ///
    /// # Errors
    /// It is too large, or not a text.
    pub(super) fn read(
        bytes: &[u8],
        invalid: Invalid,
        room: ImportRoom,
    ) -> Result<(Self, Cow<'_, str>), ParseErrors> {
        let mut collector = Self {
            invalid,
            room: Some(room),
            ..Self::default()
        };
        let mut text = match decode(bytes) {
            Ok(text) => text,
            Err((line, fault)) => return Err(collector.undecodable(line, fault)),
        };
        let line = |offset| LineCounter::of(text.as_bytes()).at(offset);
        let end = text.trim_end_matches('\0').len();
        match text.find('\0') {
            None => {}
            Some(nul) if nul == end && end > 0 => {
                let place = Place::line(line(end));
                collector.warn(place, WarningKind::NulsAtEnd);
                text = truncated(text, end);
            }
            Some(nul) => return Err(collector.undecodable(line(nul), ParseFault::Nul)),
        }
        let end = text.trim_end_matches(DOS_END).len();
        Ok((collector, truncated(text, end)))
    }

    fn undecodable(mut self, line: u32, fault: ParseFault) -> ParseErrors {
        self.refuse_file(Place::line(line), fault);
        self.errors
    }

    /// Whether the file already has the maximum of hosts. If so, one more host is an error, which is added.
    pub(super) fn is_full(&mut self, place: Place) -> bool {
        let full = self.parsed.rows.len() == IMPORT_ROWS_MAX;
        if full && !self.rejected {
            self.refuse_file(place, ParseFault::TooManyRows);
        }
        full
    }

    /// Adds the hosts of a record, and its warnings.
    pub(super) fn accept_record(&mut self, place: Place, record: ParsedRecord) {
        let ParsedRecord {
            id,
            version,
            host,
            further,
            cleared,
            clears_mac,
            warnings,
            skipped,
        } = record;
        let model = (!further.is_empty()).then(|| host.clone());
        let row = Row::new(place, id, host);
        self.push(Row {
            version,
            cleared,
            clears_mac,
            ..row
        });
        for (address, model) in further.into_iter().zip(model.iter().cycle()) {
            if self.rejected || self.is_full(place) {
                break;
            }
            // The id, the end and the MAC address belong to the first host.
            let host = HostFields {
                data: address.into(),
                expires: None,
                mac: None,
                ..model.clone()
            };
            let row = Row::new(place, None, host);
            self.push(Row { cleared, ..row });
        }
        for warning in warnings {
            self.warn(place, warning);
        }
        for field in skipped {
            if !self.skipped.iter().any(|known| known == field) {
                self.warn_skipped(place, &[field.to_owned()]);
            }
        }
    }

    /// Adds a host.
    pub(super) fn push(&mut self, row: Row) {
        self.check_names(row.place, &row.host);
        self.room = self.room.and_then(|room| room.after_row(&row.host));
        if self.room.is_none() && !self.rejected {
            self.errors = ParseErrors::default();
            self.refuse_file(row.place, ParseFault::NoRoom);
        }
        self.parsed.rows.push(row);
    }

    /// The hosts so far.
    pub(super) const fn rows(&mut self) -> &mut Vec<Row> {
        &mut self.parsed.rows
    }

    /// Whether the rest of the file cannot be parsed, or is not, because there are too many errors.
    pub(super) const fn is_rejected(&self) -> bool {
        self.rejected
    }

    /// Notes columns of the file. A JSON file has the keys of all its objects.
    pub(super) fn found_columns(&mut self, columns: &Columns) {
        self.present.get_or_insert_default().add(columns);
        self.has_mac_column |= columns.columns.contains(&Some(Column::Mac));
    }

    /// Notes that the file is the output of `host list`.
    pub(super) const fn found_list(&mut self) {
        self.parsed.is_list = true;
    }

    /// Counts a line with names that only concern one machine.
    pub(super) fn skip_local(&mut self, place: Place) {
        self.parsed.skipped_local += 1;
        self.first_local.get_or_insert(place);
    }

    /// Merges lines with names in common. `names` has those of all hosts.
    pub(super) fn merge_lines(&mut self, names: &NameHashes) {
        let MergedLines {
            rows,
            repeated,
            second_comments,
        } = merge_lines(std::mem::take(&mut self.parsed.rows), names);
        self.parsed.rows = rows;
        self.parsed.repeated = repeated;
        for place in second_comments {
            self.warn(place, WarningKind::SecondComment);
        }
    }

    /// Warns about names that do not work everywhere.
    fn check_names(&mut self, place: Place, host: &HostFields) {
        let names = host.names().filter(|name| name.has_underscore());
        for name in names.cloned().collect::<Vec<_>>() {
            self.warn(place, WarningKind::Underscore(name));
        }
        // Block lists use loopback addresses, too, but their names contain a dot.
        if host.address().is_some_and(|it| it.ip().is_loopback()) {
            let own = |name: &&Hostname| {
                !name.as_str().contains('.') || name.as_str().starts_with("localhost.")
            };
            for name in host.names().filter(own).cloned().collect::<Vec<_>>() {
                self.warn(place, WarningKind::LoopbackName(name));
            }
        }
    }

    pub(super) fn warn(&mut self, place: Place, kind: WarningKind) {
        self.parsed.warnings_total += 1;
        if self.parsed.warnings.len() < LISTED_MAX {
            self.parsed.warnings.push(Warning { place, kind });
        }
    }

    /// Adds names to the warning about fields that are not imported.
    pub(super) fn warn_skipped(&mut self, place: Place, names: &[String]) {
        if !names.is_empty() {
            self.skipped.extend_from_slice(names);
            let first = self.skipped_at.map_or(place, |first| first.min(place));
            self.skipped_at = Some(first);
        }
    }

    /// Adds the warning about fields that are not imported, before other warnings.
    fn list_skipped(&mut self) {
        let Some(place) = self.skipped_at else {
            return;
        };
        let names = &self.skipped;
        let listed = names.iter().take(SKIPPED_FIELDS_LISTED);
        let mut text = listed.map(|name| format!("`{name}`")).collect::<Vec<_>>();
        if names.len() > text.len() {
            text.push(format!("and {} more", names.len() - text.len()));
        }
        let kind = WarningKind::SkippedFields(text.join(", "));
        self.parsed.warnings_total += 1;
        self.parsed.warnings.insert(0, Warning { place, kind });
        self.parsed.warnings.truncate(LISTED_MAX);
    }

    /// Adds an error because of which the rest of the file cannot be parsed.
    pub(super) fn refuse_file(&mut self, place: Place, fault: ParseFault) {
        self.rejected = true;
        self.refuse(place, fault);
    }

    /// Adds the error of a line or record. After too many, the file is rejected, and not parsed further.
    pub(super) fn refuse(&mut self, place: Place, fault: ParseFault) {
        self.errors.total += 1;
        self.rejected |= match self.invalid {
            Invalid::Reject => self.errors.total >= FILE_ERRORS_MAX,
            Invalid::Skip => self.errors.total > IMPORT_ROWS_MAX,
        };
        if self.errors.shown.len() < LISTED_MAX {
            self.errors.shown.push(ParseError { place, fault });
        }
    }

    pub(super) fn finish(mut self) -> Result<Parsed, ParseErrors> {
        self.list_skipped();
        let Self {
            mut parsed,
            errors,
            invalid,
            room: _,
            rejected,
            first_local,
            skipped: _,
            skipped_at: _,
            present,
            has_mac_column,
        } = self;
        if rejected || (invalid == Invalid::Reject && errors.total > 0) {
            return Err(errors);
        }
        parsed.invalid = errors;
        let absent = present.map(Present::absent).unwrap_or_default();
        for row in &mut parsed.rows {
            row.absent = absent;
            row.clears_mac &= has_mac_column;
        }
        if let Some(place) = first_local {
            // First, because it stands for many lines.
            let lines = parsed.skipped_local;
            let kind = WarningKind::LocalLines { lines };
            parsed.warnings.insert(0, Warning { place, kind });
            parsed.warnings.truncate(LISTED_MAX);
            parsed.warnings_total += 1;
        }
        Ok(parsed)
    }
}

/// Ctrl-Z, with which DOS programs end a text.
const DOS_END: char = '\u{1a}';

/// The first `end` bytes of a text.
fn truncated(text: Cow<'_, str>, end: usize) -> Cow<'_, str> {
    match text {
        Cow::Borrowed(text) => text.get(..end).unwrap_or_default().into(),
        Cow::Owned(mut text) => {
            text.truncate(end);
            text.into()
        }
    }
}

impl ParseErrors {
    fn first_line(&self) -> String {
        let first = self.shown.first();
        first.map_or_else(String::new, |error| {
            format!(", the first is {}", error.place.line)
        })
    }

    /// The end of a message about a rejected file that has too many errors to be checked completely; else empty.
    pub const fn unchecked_rest(&self) -> &'static str {
        match self.total < FILE_ERRORS_MAX {
            true => "",
            false => "; the rest of the file was not checked",
        }
    }
}
