//! Reads a CSV file with the corrections of `sheet`, and recognises a table whose titles the parser does not know.

use std::mem;

use hosts::memory::ImportRoom;
use hosts::{ConflictMode, Host, counted};
use hosts_formats::{FileFormat, Invalid, ParseFault, Parsed, Place, Row, cells, parse_within};

use super::notes::Origin;
use super::wording::{invalid, rejected};
use super::{Content, ContentError, ImportFormat, Notes, Options};
use crate::Program;
use crate::sheet::{
    Corrected, SheetOptions, SheetSummary, Table, correct, options_for_short_names,
};
use entries::readers::Existing;
use entries::readers::limits::DETECTED_BYTES_MAX;

/// A file with short and full names, or with doubtful ones, and how it was read. The existing hosts decide its names.
#[derive(Debug)]
pub(super) struct UndecidedNames {
    file: Vec<u8>,
    options: Options,
    sheet: SheetOptions,
    has_doubtful_names: bool,
    room: ImportRoom,
}

impl Content {
    /// `parsed` is the result for the file as it is, if that is known.
    pub(super) fn of_csv(
        mut file: Vec<u8>,
        mut parsed: Option<Parsed>,
        options: Options,
        sheet: &SheetOptions,
        existing: &[Host],
        mut room: ImportRoom,
    ) -> Result<Self, ContentError> {
        let Corrected {
            text,
            has_new_header,
            has_full_names,
            has_doubtful_names,
            columns,
            mut warnings,
            without_address,
            collisions,
        } = correct(&file, sheet, existing, room)?;
        let mut places = Vec::new();
        let mut undecided_names = None;
        if let Some(text) = text {
            let lines = if has_new_header {
                cells::line_count(&text)
            } else {
                0
            };
            let growth = text.len().saturating_sub(file.len()) + lines * size_of::<Place>();
            let no_room = || ContentError::of_fault(Place::line(1), &ParseFault::NoRoom);
            room = room.after(growth as u64).ok_or_else(no_room)?;
            places.extend((0_u32..).take(lines).map(|line| Place::line(line.max(1))));
            let original = mem::replace(&mut file, text.into_bytes());
            if has_full_names || has_doubtful_names {
                room = room.after(original.len() as u64).ok_or_else(no_room)?;
                undecided_names = Some(Box::new(UndecidedNames {
                    file: original,
                    options,
                    sheet: sheet.clone(),
                    has_doubtful_names,
                    room,
                }));
            }
            parsed = None;
        }
        let explained =
            |errors: Notes| with_collisions(Origin(&places).translate(errors), &collisions);

        let parsed =
            match parsed {
                Some(parsed) => parsed,
                None => parse_within(FileFormat::Csv, &file, options.invalid, room).map_err(
                    |errors| match rejected(FileFormat::Csv, &file, &errors) {
                        ContentError::Invalid { why, lines, .. } => invalid(why, explained(lines)),
                        other => other,
                    },
                )?,
            };
        let mut content = Self::new(file, FileFormat::Csv, &parsed);
        content.summary.invalid = explained(content.summary.invalid);
        content.warnings = Origin(&places).translate(content.warnings);
        content.warnings.shown.append(&mut warnings.shown);
        content.warnings.total += warnings.total;

        if without_address.total > 0 && options.invalid == Invalid::Reject {
            let rows = counted(without_address.total, "row");
            let why = format!(
                "it has {rows} without an IP address, and an exact import would delete the hosts of such rows"
            );
            content.exact_error = Some(invalid(why, without_address.clone()));
        }
        content.summary.omitted = without_address;
        for note in &mut content.summary.omitted.shown {
            note.message.push_str(": it is left out");
        }

        let is_short = |row: &&Row| row.id.is_none() && !row.host.hostname.as_str().contains('.');
        let short_names = parsed.rows.iter().filter(is_short).count();
        content.summary.sheet = SheetSummary {
            columns,
            short_names,
        };
        content.shifted_lines = has_new_header.then_some(places);
        content.undecided_names = undecided_names;
        Ok(content)
    }

    /// The same file with its short or doubtful names, if the `existing` hosts have those.
    pub(super) fn with_known_names(
        self,
        UndecidedNames {
            file,
            options,
            sheet,
            has_doubtful_names,
            room,
        }: UndecidedNames,
        existing: &[Host],
        mode: ConflictMode,
    ) -> Result<Self, ContentError> {
        let sheet = match options_for_short_names(&file, &sheet, existing)? {
            Some(short) => short,
            None if has_doubtful_names => sheet,
            None => return Ok(self),
        };
        let mut content = Self::of_csv(file, None, options, &sheet, existing, room)?;
        content.undecided_names = None;
        content.summary.format = self.summary.format;
        content.summary.detected = self.summary.detected;
        content.summary.records = self.summary.records;
        content.only(self.take).for_mode(mode)
    }
}

/// Whether a file is better read as CSV than in the format that was `detected`.
pub(super) fn is_table(
    file: &[u8],
    detected: Option<ImportFormat>,
    options: Options,
    sheet: &SheetOptions,
    room: ImportRoom,
) -> bool {
    if !matches!(
        detected,
        None | Some(ImportFormat::Program(Program::NamesFirst))
    ) {
        return false;
    }
    let start = file.get(..DETECTED_BYTES_MAX).unwrap_or(file);
    let text = cells::decode(start).unwrap_or_default();
    let Some(table) = Table::find(&text) else {
        return false;
    };
    if detected.is_none() {
        let is_hosts_file = || {
            let parsed = parse_within(FileFormat::Hosts, start, Invalid::Skip, room);
            parsed.is_ok_and(|parsed| !parsed.rows.is_empty())
        };
        let may_be_table = table.is_plain_csv() || !sheet.is_empty();
        return !text.trim_start().starts_with(['[', '{'])
            && (table.has_address_title() || (may_be_table && !is_hosts_file()));
    }
    if !sheet.is_empty() {
        return true;
    }
    if !table.has_address_title() {
        return false;
    }
    // Two columns are also a list of names before addresses, whose reader leaves out `Office PC`.
    let hosts =
        |read: Result<Content, ContentError>| read.map_or(0, |content| content.summary.hosts);
    let as_table = hosts(Content::of_csv(
        file.to_vec(),
        None,
        options,
        sheet,
        &[],
        room,
    ));
    let as_list = Content::convert(
        file.to_vec(),
        Program::NamesFirst,
        Existing::default(),
        options,
        room,
    );
    as_table > hosts(as_list)
}

/// Replaces the parser's message about an invalid name where a collision has kept that name from being converted.
fn with_collisions(mut errors: Notes, collisions: &Notes) -> Notes {
    for collision in &collisions.shown {
        for error in &mut errors.shown {
            if error.place.line == collision.place.line && error.reason == collision.reason {
                error.message.clone_from(&collision.message);
            }
        }
    }
    errors
}
