//! Rewrites the rows of a table, and notes each correction that changes what is imported.

use hosts::limits::{FILE_BYTES_MAX, IMPORT_ROWS_MAX};
use hosts::memory::ImportRoom;
use hosts::{Host, Hostname, Mac, counted};
use hosts_formats::cells::{self, CellRow, Meaning, excerpt, is_address};
use hosts_formats::{ParseFault, Place};

use super::columns::Layout;
use super::known_names::{has_doubtful_name, literal_lines};
use super::names::{Claims, RowName, is_exported, name_cell};
use super::values::{is_no_address, is_placeholder, is_remark, mac};
use super::{SheetOptions, Table, TakenColumn};
use crate::{ContentError, Note, Notes};

/// A corrected file. The lines of its notes are those of the original.
#[derive(Default)]
pub(crate) struct Corrected {
    /// `None` if the file needs no correction.
    pub(crate) text: Option<String>,
    /// Whether `text` begins with a line of titles that the file lacks.
    pub(crate) has_new_header: bool,
    /// Whether full names have replaced the short names of another column.
    pub(crate) has_full_names: bool,
    /// Whether a row has a name such as `unknown`, which counts only if that host exists.
    pub(crate) has_doubtful_names: bool,
    pub(crate) columns: Vec<TakenColumn>,
    pub(crate) warnings: Notes,
    /// The rows that were emptied.
    pub(crate) without_address: Notes,
    /// The rows whose name was not converted, so that the parser rejects them.
    pub(crate) collisions: Notes,
}

/// Corrects a CSV file. A file without a table is left for the parser to reject.
///
/// # Errors
/// A column is in doubt, or the file exceeds a limit.
pub(crate) fn correct(
    file: &[u8],
    options: &SheetOptions,
    existing: &[Host],
    room: ImportRoom,
) -> Result<Corrected, ContentError> {
    let text = cells::decode(file).unwrap_or_default();
    let Some(table) = Table::find(&text) else {
        return Ok(Corrected::default());
    };
    let mut layout = Layout::choose(&table, options)?;
    layout.literal_lines = literal_lines(&table, &layout, options.domain.as_ref(), existing);
    let mut rows = RowCorrector {
        layout: &layout,
        domain: options.domain.as_ref(),
        claims: Claims::default(),
        has_addresses: false,
        nameless: 0,
        first_unlisted: None,
        corrected: Corrected::default(),
    };
    let room = rows.survey(&table, room)?;
    rows.note_columns(&table, options);

    let mut copy = EditedText {
        original: &text,
        separator: table.separator,
        text: String::new(),
        copied: 0,
    };
    match &table.header {
        Some(header) => copy.replace(header, &layout.titles),
        None => copy.text = cells::replacement("", &layout.titles, table.separator) + "\n",
    }
    for row in table.rows() {
        copy.replace(&row, &rows.corrected_cells(&row));
        if copy.text.len() > FILE_BYTES_MAX {
            return Err(ContentError::of_fault(row.place, &ParseFault::FileTooLarge));
        }
        // The room already allows for a copy of the original size.
        if copy.text.len().saturating_sub(text.len()) > room.file_bytes_max(2) {
            return Err(ContentError::of_fault(row.place, &ParseFault::NoRoom));
        }
    }
    rows.note_nameless();
    Ok(Corrected {
        text: copy.finish(),
        has_new_header: table.header.is_none(),
        has_full_names: layout.full_name.is_some(),
        ..rows.corrected
    })
}

struct RowCorrector<'a> {
    layout: &'a Layout,
    domain: Option<&'a Hostname>,
    claims: Claims,
    /// Whether any row has an address. If none has, the file is invalid and not merely empty.
    has_addresses: bool,
    /// The number of rows with an address and no name.
    nameless: usize,
    /// The first such row that gets no warning of its own.
    first_unlisted: Option<Place>,
    corrected: Corrected,
}

impl RowCorrector<'_> {
    /// Finds the rows that share a converted name, and returns the room that is left.
    fn survey(
        &mut self,
        table: &Table<'_>,
        mut room: ImportRoom,
    ) -> Result<ImportRoom, ContentError> {
        for (count, row) in table.rows().enumerate() {
            if count == ROWS_MAX {
                return Err(ContentError::of_fault(row.place, &ParseFault::TooManyRows));
            }
            self.corrected.has_doubtful_names |= has_doubtful_name(&row, self.layout);
            self.has_addresses |= !self.lacks_address(&row);
            if let Some(name) = RowName::of(&row, self.layout, self.domain)
                && (name.is_converted || name.is_spare)
            {
                let no_room = || ContentError::of_fault(row.place, &ParseFault::NoRoom);
                room = room.after_rows(1).ok_or_else(no_room)?;
                self.claims.watch(name.name);
            }
        }
        if self.claims.is_empty() {
            return Ok(room);
        }
        for row in table.rows() {
            let has_address = !is_remark(row.cell(self.layout.ip)) || self.has_ipv6(&row);
            if has_address && let Some(name) = RowName::of(&row, self.layout, self.domain) {
                self.claims.add(name.name, &row, self.layout);
            }
        }
        Ok(room)
    }

    fn note_columns(&mut self, table: &Table<'_>, options: &SheetOptions) {
        if self.layout.titles != table.titles || !options.is_empty() {
            self.corrected.columns = self.layout.taken(table);
        }
        let macs = self.layout.unread_macs(table);
        if !macs.is_empty() {
            let place = table
                .header
                .as_ref()
                .map_or(Place::line(1), |header| header.place);
            let message = format!(
                "the MAC addresses in column {} are not imported: for reservations, choose the MAC column (`--mac-column`)",
                table.listed(macs)
            );
            self.corrected
                .warnings
                .push(Note::new(place, "WARNING", message));
        }
    }

    fn corrected_cells(&mut self, row: &CellRow) -> Vec<String> {
        let layout = self.layout;
        let mut cells = row.cells.clone();
        let width = layout.titles.len();
        let is_cut_off = cells.len() < width && !row.has_end;
        let is_too_wide = cells.iter().skip(width).any(|cell| !cell.trim().is_empty());
        if cells.is_empty() || is_cut_off || is_too_wide {
            return cells;
        }
        if self.has_addresses && self.lacks_address(row) {
            self.note_missing_address(row);
            return vec![String::new(); width];
        }
        if self.lacks_name(row) {
            self.nameless += 1;
            if self.nameless > NAMELESS_LISTED_MAX {
                self.first_unlisted.get_or_insert(row.place);
                return vec![String::new(); width];
            }
        }

        let mut set = |column: usize, text: String| {
            cells.resize(cells.len().max(column + 1), String::new());
            if let Some(cell) = cells.get_mut(column) {
                *cell = text;
            }
        };
        if let Some(name) = self.corrected_name(row) {
            set(layout.name, name);
        }
        if let Some(column) = layout.full_name {
            set(column, String::new());
        }
        if self.has_ipv6(row) && is_no_address(row.cell(layout.ip)) {
            set(layout.ip, String::new());
        }
        for column in layout.columns(Meaning::Mac) {
            if Mac::parse(row.cell(column)).is_err()
                && let Some(mac) = mac(row.cell(column))
            {
                set(column, mac.to_string());
            }
        }
        cells
    }

    /// The new cell for the name; `None` if it stays.
    fn corrected_name(&mut self, row: &CellRow) -> Option<String> {
        let cell = name_cell(row, self.layout);
        let Some(RowName {
            name,
            is_converted,
            is_spare,
            new_cell,
        }) = RowName::of(row, self.layout, self.domain)
        else {
            return is_placeholder(cell).then(String::new);
        };
        if !is_converted && !is_spare {
            return new_cell;
        }
        let cell = excerpt(cell);
        let shown = name.unicode().unwrap_or_else(|| name.to_string());
        if let Some(line) = self.claims.rival(&name, row, self.layout) {
            let message = format!(
                "`{cell}` would become `{shown}`, which line {line} also gives: rename one of them"
            );
            if is_spare {
                // The row stays without a name, which does not make the file invalid.
                self.corrected
                    .warnings
                    .push(Note::new(row.place, "WARNING", message));
                return Some(String::new());
            }
            self.corrected
                .collisions
                .push(Note::new(row.place, "INVALID_HOSTNAME", message));
            return None;
        }
        let message = match self.layout.spare_name {
            Some(column) if is_spare => format!(
                "the row has no host name, so `{cell}` from column {} becomes `{shown}`",
                column + 1
            ),
            _ => format!("`{cell}` becomes `{shown}`"),
        };
        self.corrected
            .warnings
            .push(Note::new(row.place, "NAME_CONVERTED", message));
        new_cell
    }

    /// Whether the device has no fixed address. A row with swapped cells is a mistake instead.
    fn lacks_address(&self, row: &CellRow) -> bool {
        let has_other_separator =
            row.cells.len() == 1 && row.cell(0).split([',', ';', '\t', ' ']).any(is_address);
        is_no_address(row.cell(self.layout.ip))
            && !self.has_ipv6(row)
            && !is_address(row.cell(self.layout.name))
            && !has_other_separator
            && !is_exported(row, self.layout)
    }

    fn lacks_name(&self, row: &CellRow) -> bool {
        let layout = self.layout;
        name_cell(row, layout).is_empty()
            && is_address(row.cell(layout.ip))
            && !is_exported(row, layout)
            && layout
                .columns(Meaning::Aliases)
                .all(|column| row.cell(column).is_empty())
            && RowName::of(row, layout, self.domain).is_none()
    }

    fn note_nameless(&mut self) {
        let Some(place) = self.first_unlisted else {
            return;
        };
        let rows = counted(self.nameless - NAMELESS_LISTED_MAX, "more row");
        let message = format!("the import leaves out {rows} without a name, from this line on");
        // The note comes first, so that a full list cannot hide it.
        let warnings = &mut self.corrected.warnings;
        warnings
            .shown
            .insert(0, Note::new(place, "WARNING", message));
        warnings.total += 1;
    }

    fn has_ipv6(&self, row: &CellRow) -> bool {
        let mut columns = self.layout.columns(Meaning::Ipv6);
        columns.any(|column| row.cell(column).contains(':'))
    }

    fn note_missing_address(&mut self, row: &CellRow) {
        let name = row.cell(self.layout.name);
        let address = row.cell(self.layout.ip);
        let mut message = if is_placeholder(name) {
            "the row has no IP address".to_owned()
        } else {
            format!("`{}` has no IP address", excerpt(name))
        };
        if !is_placeholder(address) {
            message.push_str(&format!(", only `{}`", excerpt(address)));
        }
        self.corrected
            .without_address
            .push(Note::new(row.place, "NO_ADDRESS", message));
    }
}

/// A copy of a text in which rows are replaced, from the first to the last.
struct EditedText<'a> {
    original: &'a str,
    separator: u8,
    text: String,
    /// The bytes of `original` that `text` stands for.
    copied: usize,
}

impl EditedText<'_> {
    fn replace(&mut self, row: &CellRow, new_cells: &[String]) {
        if row.cells == new_cells {
            return;
        }
        let before = self.original.get(self.copied..row.span.start);
        let old = self.original.get(row.span.clone()).unwrap_or_default();
        self.text.push_str(before.unwrap_or_default());
        self.text
            .push_str(&cells::replacement(old, new_cells, self.separator));
        self.copied = row.span.end;
    }

    /// `None` if nothing was replaced.
    fn finish(self) -> Option<String> {
        if self.text.is_empty() {
            return None;
        }
        Some(self.text + self.original.get(self.copied..).unwrap_or_default())
    }
}

/// The parser warns of this many rows without a name. The plan of a subnet has one for each free address.
const NAMELESS_LISTED_MAX: usize = 3;

/// The parser accepts as many skipped rows as hosts.
const ROWS_MAX: usize = 2 * IMPORT_ROWS_MAX;
