//! Reads CSV as spreadsheets and programs save it: a header that names the columns, in any order, and one record per
//! host. `columns` has the accepted names. Records without text are ignored.
//!
//! Files are written by `write`; their columns are the keys of `json`.

use std::borrow::Cow;

use self::formula::unescape_formula;
use self::header::Header;
use self::records::{Record, Records};
use super::columns::{Column, Columns};
use super::host_fields::{ENABLED, FieldTexts, parse_bool};
use super::parsed::{
    Collector, Invalid, ParseErrors, ParseFault, Parsed, ParsedRecord, WarningKind,
};
use super::policy_fields::PolicyColumn;
use super::text::is_blank;
use hosts::memory::ImportRoom;

pub mod cells;
mod first_column;
mod formula;
mod header;
mod records;
mod write;

pub use formula::escape_formula;
pub(super) use write::{OptionalColumns, write, write_header};

/// Parses a CSV file.
pub(super) fn parse(
    bytes: &[u8],
    invalid: Invalid,
    room: ImportRoom,
) -> Result<Parsed, ParseErrors> {
    let (mut collector, text) = Collector::read(bytes, invalid, room)?;
    let restored = first_column::restored(&text);
    let text: &str = restored.as_deref().unwrap_or(&text);
    let header = match Header::find(text) {
        Ok(Some(header)) => header,
        Ok(None) => return collector.finish(),
        Err((place, fault)) => {
            // Without the header, the other records cannot be read.
            collector.refuse_file(place, fault);
            return collector.finish();
        }
    };
    let separator = header.separator;
    let all_records = || Records::of(text, separator).starting_at(header.begins);
    if let Some(place) = header.title {
        collector.warn(place, WarningKind::TitleLines);
    }
    if header.columns.are_of_list() {
        collector.found_list();
    }
    collector.found_columns(&header.columns);
    let mut fields = Fields {
        columns: header.columns,
        found_unnamed: false,
        is_unmarked: false,
    };
    let mut records = all_records();
    if let Some(header) = records.next() {
        collector.warn_skipped(header.place, &fields.columns.skipped);
    }
    // The rows of hosts whose field in the column `enabled` is empty.
    let mut unmarked = Vec::new();
    while !collector.is_rejected()
        && let Some(record) = records.next()
    {
        let place = record.place;
        let is_empty = |field: &&str| field.chars().all(is_blank);
        if matches!(&record.fields, Ok(fields) if fields.iter().all(is_empty)) {
            continue;
        }
        match fields.host(record) {
            Ok(_) if collector.is_full(place) => {}
            Ok(host) => {
                let first = collector.rows().len();
                collector.accept_record(place, host);
                if fields.is_unmarked {
                    unmarked.extend(first..collector.rows().len());
                }
            }
            Err(ParseFault::NoName(address)) => collector.warn(place, WarningKind::NoName(address)),
            Err(fault) => collector.refuse(place, fault),
        }
    }
    if !unmarked.is_empty()
        && !collector.is_rejected()
        && empty_is_no(&fields.columns, all_records())
    {
        for row in unmarked {
            if let Some(row) = collector.rows().get_mut(row) {
                row.host.enabled = false;
            }
        }
    }
    collector.finish()
}

/// Whether an empty field in the column `enabled` means "no": if some hosts are marked, and none has a "no".
fn empty_is_no(columns: &Columns, mut records: Records<'_>) -> bool {
    let enabled = Some(Column::Enabled);
    let Some(place) = columns.columns.iter().position(|found| *found == enabled) else {
        return false;
    };
    let mut has_marks = false;
    while let Some(record) = records.next() {
        let fields = record.fields.unwrap_or_default();
        let field = fields.get(place).copied().unwrap_or_default();
        match parse_bool(ENABLED, field) {
            Ok(Some(true)) => has_marks = true,
            Ok(Some(false)) => return false,
            Ok(None) | Err(_) => {}
        }
    }
    has_marks
}

/// Interprets the fields of records.
struct Fields {
    columns: Columns,
    /// Whether a column without a name had content, which is reported once.
    found_unnamed: bool,
    /// Whether the last record has an empty field in the column `enabled`.
    is_unmarked: bool,
}

impl Fields {
    fn host(&mut self, record: Record<'_>) -> Result<ParsedRecord, ParseFault> {
        let fields = record.fields?;
        let columns = &self.columns.columns;
        let (found, expected) = (fields.len(), columns.len());
        let mut more = fields.iter().skip(expected);
        if more.any(|field| !field.trim().is_empty()) {
            return Err(ParseFault::Fields { found, expected });
        }
        // Some programs omit empty fields at the end of a record.
        if found < expected && !record.has_end {
            return Err(ParseFault::Incomplete { found, expected });
        }
        let (mut comment, mut tags) = (Cow::default(), Cow::default());
        let mut escaped = Vec::new();
        let mut host = FieldTexts::default();
        let mut has_unnamed = false;
        self.is_unmarked = false;
        for (column, field) in columns.iter().zip(fields) {
            let field = field.trim();
            match column {
                Some(Column::Id) => host.id = field,
                Some(Column::Address) => host.address = field,
                Some(Column::Ipv6) => host.ipv6 = vec![field],
                Some(Column::Hostname) => host.hostname = field,
                Some(Column::Domain) => host.domain = field,
                Some(Column::Comment) => comment = unescape_formula(field),
                Some(Column::OtherComment(name)) => {
                    host.other_comments.push((*name, unescape_formula(field)));
                }
                Some(Column::Tags) => tags = unescape_formula(field),
                Some(Column::Aliases) if field.is_empty() => {}
                Some(Column::Aliases) => host.aliases = vec![field],
                Some(Column::Disabled) => host.disabled = field,
                Some(Column::Enabled) => {
                    host.enabled = field;
                    self.is_unmarked = field.is_empty();
                }
                Some(Column::Policy(column @ (PolicyColumn::Check | PolicyColumn::Contains))) => {
                    escaped.push((*column, unescape_formula(field)));
                }
                Some(Column::Policy(column)) => host.policy.set(*column, field),
                Some(Column::Ttl) => host.ttl = field,
                Some(Column::Expires) => host.expires = field,
                Some(Column::Version) => host.version = field,
                Some(Column::Unnamed) => has_unnamed |= !field.is_empty(),
                Some(Column::Mac) => host.macs.push(field),
                Some(Column::Ignored) | None => {}
            }
        }
        host.comment = &comment;
        for (column, text) in &escaped {
            host.policy.set(*column, text);
        }
        if !tags.is_empty() {
            host.tags = vec![&tags];
        }
        let mut host = host.parse()?;
        if has_unnamed && !self.found_unnamed {
            self.found_unnamed = true;
            host.warnings.push(WarningKind::UnnamedColumn);
        }
        Ok(host)
    }
}
