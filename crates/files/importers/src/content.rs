//! Finds out the format of a file, and checks the file with the parser of the nodes.
//!
//! A file of another program becomes a hosts file with one host per line. Messages about its lines are translated back
//! to the lines of the original. If its aliases belong to existing hosts, which are otherwise skipped, it becomes JSON: only
//! a record with an id changes such a host. So does a file with reservations, because a line has no MAC.

mod convert;
mod csv;
mod earlier_server;
mod error;
mod fence;
mod format;
mod json;
mod line_check;
mod markdown;
mod notes;
mod wording;

use std::borrow::Cow;
use std::path::Path;

use hosts::error_chain::chain;
use hosts::limits::FILE_BYTES_MAX;
use hosts::memory::ImportRoom;
use hosts::{Absent, ConflictMode, Host, HostFields, RecordImport, decode_text, sort};
use hosts_formats::{
    FileFormat, Invalid, ParseError, ParseErrors, ParseFault, Parsed, Place, parse_within,
};

use crate::cleanup::{Cleanup, cleanup};
use crate::sheet::{SheetOptions, SheetSummary};
use crate::{Program, adguard, archive, journals, pihole};
use entries::readers::Take;
use entries::readers::fates::{Fates, Needed};
use entries::readers::memory::FILE_COPIES;
use entries::readers::{Existing, ReservationCounts, text, zone_file};
pub use error::ContentError;
pub use format::ImportFormat;
use format::detect;
pub(crate) use json::json_object;
pub use line_check::LineCheck;
use notes::Origin;
pub use notes::{Note, Notes};
use wording::{invalid, mac_as_alias, rejected, skipped};

/// How a file is read.
#[derive(Copy, Clone, PartialEq, Eq, Debug, Default)]
pub struct Options {
    /// Its format; by default that of its content or suffix.
    pub from: Option<ImportFormat>,
    /// What happens if it has invalid lines.
    pub invalid: Invalid,
    /// What is imported of it.
    pub take: Take,
    /// The time of day: leases that have ended by then are left out.
    pub now: hosts::Timestamp,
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
    /// The number of DNS records; `None` if only hosts are imported.
    pub records: Option<usize>,
    /// Whether it has DNS records that are left out, because only hosts are imported.
    pub leaves_records: bool,
    /// Invalid lines that were skipped.
    pub invalid: Notes,
    /// Records of another program that cannot be imported, or only in part.
    pub omitted: Notes,
    /// The reservations of another program.
    pub reservations: ReservationCounts,
    /// The number of lines that only concern the machine of the file, such as `127.0.0.1 localhost`.
    pub skipped_local: usize,
    /// How a CSV file was read.
    pub sheet: SheetSummary,
}

/// A file that can be sent.
#[derive(Debug)]
pub struct Content {
    /// The file as it is sent.
    pub bytes: Vec<u8>,
    /// The format of `bytes`.
    pub format: FileFormat,
    /// The DNS records that are imported.
    pub records: Vec<HostFields>,
    /// The part of the file that is imported.
    pub take: Take,
    /// The original position of each sent line, if the file was converted.
    lines: Option<Vec<Place>>,
    /// The same for a CSV file that has got a line of titles.
    shifted_lines: Option<Vec<Place>>,
    /// The original file, if it has aliases, reverse names or MACs: what they become depends on the existing hosts and records.
    unresolved: Option<(Program, Vec<u8>, Options)>,
    /// The hosts file of the earlier server, if it is sent as JSON.
    earlier_hosts_file: Option<Vec<u8>>,
    /// The original CSV file, if its names depend on the existing hosts.
    undecided_names: Option<Box<csv::UndecidedNames>>,
    /// The number of sent rows whose host is sent again with its id. A node counts them as further, skipped hosts.
    pub doubled: usize,
    /// The program of a converted file, and what became of its lines.
    fates: Option<(Program, Fates)>,
    /// Why an exact import rejects it.
    exact_error: Option<ContentError>,
    /// The fields whose keys its records lack; `None` unless it is JSON that lists the records, possibly none.
    absent_of_records: Option<Absent>,
    /// The fields whose columns its hosts lack.
    absent: Absent,
    /// Whether a host has an id.
    pub has_ids: bool,
    /// Whether a host has a MAC address.
    pub has_macs: bool,
    /// Whether it is the file of a DHCP server, with or without reservations. After [`Self::for_mode`], only if the
    /// import is exact.
    pub lists_macs: bool,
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
        Self::read_within(name, file, options, ImportRoom::UNLIMITED)
    }

    /// As [`Content::read`], with no more memory than `room`.
    ///
    /// # Errors
    /// Also one for which [`ContentError::is_no_room`] holds.
    pub fn read_within(
        name: &str,
        file: Vec<u8>,
        options: Options,
        room: ImportRoom,
    ) -> Result<Self, ContentError> {
        Self::read_with(name, file, options, &SheetOptions::default(), room)
    }

    /// As [`Content::read_within`], with the domain and the columns of a CSV file.
    ///
    /// # Errors
    /// Also [`ContentError::NotCsv`].
    pub fn read_with(
        name: &str,
        mut file: Vec<u8>,
        mut options: Options,
        sheet: &SheetOptions,
        room: ImportRoom,
    ) -> Result<Self, ContentError> {
        if format::is_spreadsheet(&file) {
            return Err(ContentError::Spreadsheet);
        }
        if room.after_file(&file, FILE_COPIES).is_none() {
            return Err(ContentError::of_fault(Place::line(1), &ParseFault::NoRoom));
        }
        // A larger file is rejected later, and must not shrink below the limit: its end has not been read.
        if file.len() <= FILE_BYTES_MAX && !archive::is_archive(&file) {
            convert_to_utf8(&mut file);
        }
        fence::remove(&mut file);
        if options.from.is_none()
            && options.take != Take::Records
            && let Some(hosts) = earlier_server::as_hosts_file(&file)
        {
            drop(file);
            options.from = Some(ImportFormat::File(FileFormat::Hosts));
            return Self::read_unfenced(name, hosts, options, sheet, room)
                .map(Self::with_zone_warnings);
        }
        let as_csv = ImportFormat::File(FileFormat::Csv);
        // The file of another format may have a table in one of its values.
        let is_page = || {
            detect(&file, FileFormat::Hosts, room).is_none()
                && format::has_no_host(&file)
                && !csv::is_table(&file, None, options, sheet, room)
        };
        if options.from.is_none_or(|from| from == as_csv)
            && let Some(table) = markdown::only_table(&file)
            && (table.other_text.is_none() || is_page())
        {
            drop(file);
            options.from = Some(as_csv);
            let csv = table.csv.into_bytes();
            let mut content = Self::read_unfenced(name, csv, options, sheet, room)?;
            if let Some(line) = table.other_text {
                let why = "the text outside of the table is not imported".to_owned();
                let note = Note::new(Place::line(line), "WARNING", why);
                content.warnings.shown.insert(0, note);
                content.warnings.total += 1;
            }
            return Ok(content);
        }
        let has_table = markdown::has_table(&file);
        let has_fence = fence::is_in(&file);
        let configuration = format::dhcp_configuration(&file);
        Self::read_unfenced(name, file, options, sheet, room).map_err(|mut error| {
            if let Some(configuration) = configuration {
                return configuration;
            }
            if has_table && let ContentError::UnknownFormat(note) = error {
                let why = "it has a Markdown table: keep only one table, and begin each row with `|`";
                return invalid(why.to_owned(), note.into());
            }
            if has_fence && let ContentError::Invalid { why, .. } = &mut error {
                why.push_str("; it has a code fence (```) among other text: keep only the lines inside the fence");
            }
            error
        })
    }

    fn read_unfenced(
        name: &str,
        file: Vec<u8>,
        options: Options,
        sheet: &SheetOptions,
        room: ImportRoom,
    ) -> Result<Self, ContentError> {
        let unpacks =
            |room: &ImportRoom| !archive::exceeds(&file, pihole::needs, room.file_bytes_max(8));
        let Some(room) = room.after_file(&file, FILE_COPIES).filter(unpacks) else {
            return Err(ContentError::of_fault(Place::line(1), &ParseFault::NoRoom));
        };
        let may_be_json = options
            .from
            .is_none_or(|from| from == ImportFormat::File(FileFormat::Json));
        let split = if may_be_json {
            json::split(&file)?
        } else {
            None
        };
        let absent_of_records = split.as_ref().map(json::Split::absent);
        let mut content = match split {
            None => Self::read_whole(name, file, options, sheet, room)?,
            Some(json::Split {
                hosts,
                records,
                present: _,
                invalid,
            }) => {
                let Notes { shown, total } = skipped(invalid, options)?;
                drop(file);
                let from = Some(ImportFormat::File(FileFormat::Json));
                let mut content = Self::read_whole(
                    name,
                    hosts.into_bytes(),
                    Options { from, ..options },
                    sheet,
                    room,
                )?;
                match options.take {
                    Take::Hosts => content.summary.leaves_records = !records.is_empty(),
                    Take::Records | Take::All => content.records = records,
                }
                content.absent_of_records = absent_of_records;
                content.summary.invalid.shown.extend(shown);
                content.summary.invalid.total += total;
                content
            }
        };
        content.summary.records = (options.take != Take::Hosts).then_some(content.records.len());
        Ok(content.only(options.take))
    }

    fn only(mut self, take: Take) -> Self {
        self.take = take;
        if take == Take::Records {
            self.bytes.clear();
            self.warnings = Notes::default();
            self.absent = Absent::default();
            (self.has_macs, self.lists_macs) = (false, false);
            self.summary.reservations = ReservationCounts::default();
        }
        self
    }

    /// The records for the request; `None` if the import leaves records alone.
    ///
    /// An exact import of both deletes records only if the file could have some: a hosts file says nothing about them.
    pub fn record_import(&self, mode: ConflictMode) -> Option<RecordImport> {
        let lists_records = self.is_converted() || self.absent_of_records.is_some();
        let is_sent = match self.take {
            Take::Hosts => false,
            Take::Records => true,
            Take::All => !self.records.is_empty() || (mode.is_exact() && lists_records),
        };
        is_sent.then(|| RecordImport {
            rows: self.records.clone(),
            only: self.take == Take::Records,
        })
    }

    fn read_whole(
        name: &str,
        file: Vec<u8>,
        options: Options,
        sheet: &SheetOptions,
        room: ImportRoom,
    ) -> Result<Self, ContentError> {
        let Options { from, invalid, .. } = options;
        let suffix = Path::new(name)
            .extension()
            .and_then(|suffix| suffix.to_str());
        let by_suffix = FileFormat::of_suffix(suffix);
        let (format, parsed) = match from {
            Some(format) => (format, None),
            // As a spreadsheet, this journal would give the leases that have ended, too.
            None if by_suffix == FileFormat::Csv && journals::is_kea_file(&file) => {
                (ImportFormat::Program(Program::Kea), None)
            }
            // As other JSON, this file would make a reservation of each lease.
            None if adguard::leases::is_file(&file) => {
                (ImportFormat::Program(Program::AdGuardHome), None)
            }
            // As a hosts file, it would make a host of the marker.
            None if pihole::is_shared_list(&file) => (ImportFormat::Program(Program::PiHole), None),
            // Any other file that fits its suffix is never taken for another.
            None => match parse_within(by_suffix, &file, Invalid::Reject, room) {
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
                    let is_zone = || {
                        options.take != Take::Hosts
                            && text::decode(&file)
                                .is_ok_and(|text| zone_file::begins_with_record(&text))
                    };
                    let zone = || is_zone().then_some(ImportFormat::Program(Program::Zone));
                    let detected = detect(&file, by_suffix, room).or_else(zone);
                    let as_csv = ImportFormat::File(FileFormat::Csv);
                    let format = if csv::is_table(&file, detected, options, sheet, room) {
                        as_csv
                    } else {
                        detected.unwrap_or(expected)
                    };
                    // The errors of CSV may have a correction.
                    let is_final = (invalid == Invalid::Reject && format != as_csv)
                        || has_too_many_hosts(&errors);
                    if format == expected && is_final {
                        if let Some(ParseError {
                            place,
                            fault: fault @ ParseFault::Address(_),
                        }) = errors.shown.first()
                            && by_suffix == FileFormat::Hosts
                            && format::has_no_host(&file)
                        {
                            return Err(format::unknown(&file, Note::of_fault(*place, fault)));
                        }
                        // Without the file: its content is that of no other format.
                        return Err(rejected(by_suffix, b"", &errors));
                    }
                    (format, None)
                }
            },
        };
        let mut content = match format {
            ImportFormat::File(FileFormat::Csv) => {
                Self::of_csv(file, parsed, options, sheet, &[], room)?
            }
            _ if !sheet.is_empty() => return Err(ContentError::NotCsv(format)),
            ImportFormat::Program(program) => {
                Self::convert(file, program, Existing::default(), options, room)?
            }
            ImportFormat::File(format) => {
                let parsed = match parsed {
                    Some(parsed) => parsed,
                    None => parse_within(format, &file, invalid, room)
                        .map_err(|errors| rejected(format, &file, &errors))?,
                };
                let mut content = Self::new(file, format, &parsed);
                if format == FileFormat::Hosts
                    && let Some(note) = mac_as_alias(&parsed)
                {
                    content.warnings.shown.insert(0, note);
                    content.warnings.total += 1;
                }
                content
            }
        };
        content.summary.format = format.as_str();
        let is_expected = match format {
            ImportFormat::Program(_) => false,
            ImportFormat::File(format) => from.is_some() || format == by_suffix,
        };
        content.summary.detected = (!is_expected).then(|| match (format, content.lists_macs) {
            (ImportFormat::Program(Program::Dnsmasq), false) => "lease file of dnsmasq",
            (ImportFormat::Program(Program::AdGuardHome), true) => "lease file of AdGuard Home",
            _ => format.words(),
        });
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
            records: Vec::new(),
            take: Take::Hosts,
            lines: None,
            shifted_lines: None,
            unresolved: None,
            earlier_hosts_file: None,
            undecided_names: None,
            doubled: 0,
            fates: None,
            exact_error: None,
            absent_of_records: None,
            absent: parsed
                .rows
                .first()
                .map(|row| row.absent)
                .unwrap_or_default(),
            has_ids: parsed.rows.iter().any(|row| row.id.is_some()),
            has_macs: parsed.rows.iter().any(|row| row.host.mac.is_some()),
            lists_macs: false,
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
        .with_reverse_name_warning(&parsed.rows)
    }

    /// The same file, if it can be imported in this mode.
    ///
    /// # Errors
    /// The import is exact, and the file of another program has invalid entries that are not skipped: the import would delete
    /// their hosts and records. The same holds for statements that may hold names and are not understood. Or it is exact, and the file is one page of a list.
    pub fn for_mode(mut self, mode: ConflictMode) -> Result<Self, ContentError> {
        self.lists_macs &= mode.is_exact();
        // An exact import of JSON would also delete the disabled hosts.
        if !mode.is_exact() {
            self = self.with_tags_as_json()?;
        }
        if mode.is_exact() && self.format == FileFormat::Json && json::is_page(&self.bytes) {
            return Err(ContentError::OnePage);
        }
        let error = self.exact_error.take().filter(|_| mode.is_exact());
        error.map_or(Ok(self), Err)
    }

    /// The file, if the user has given a hosts file.
    pub fn hosts_file(&self) -> Option<&[u8]> {
        if self.format == FileFormat::Hosts && !self.is_converted() {
            return Some(&self.bytes);
        }
        self.earlier_hosts_file.as_deref()
    }

    /// Whether it is the file of another program.
    pub const fn is_converted(&self) -> bool {
        self.lines.is_some()
    }

    /// The mode for the request. A converted file has only the fields of lines, also if it is sent as JSON.
    pub const fn sent_mode(&self, mode: ConflictMode) -> ConflictMode {
        let is_json_for_lines = self.has_macs && self.is_converted();
        match mode {
            ConflictMode::Replace if is_json_for_lines => ConflictMode::ReplaceLine,
            ConflictMode::Exact if is_json_for_lines || self.lists_macs => ConflictMode::ExactLine,
            _ => mode,
        }
    }

    /// Whether [`Self::beside`] needs the existing hosts.
    pub fn needs_hosts(&self, mode: ConflictMode) -> bool {
        // An exact import of hosts deletes those that are not in the file.
        let keeps_hosts = self.take == Take::Records || !mode.is_exact();
        self.undecided_names.is_some() || (self.unresolved.is_some() && keeps_hosts)
    }

    /// The fields that existing hosts keep.
    pub const fn kept_fields(&self, mode: ConflictMode) -> Absent {
        match mode {
            ConflictMode::Exact | ConflictMode::ExactLine => self.absent,
            ConflictMode::Skip | ConflictMode::Move if !self.has_ids => Absent(0),
            ConflictMode::Strict => Absent(0),
            _ => Absent(self.absent.0 & !(Absent::TTL | Absent::EXPIRES)),
        }
    }

    /// Whether [`Self::beside`] needs the existing records.
    pub fn needs_records(&self, mode: ConflictMode) -> bool {
        let replaces = !mode.skips() && mode != ConflictMode::Strict;
        let lacks_keys = self.absent_of_records.is_some_and(|absent| absent.0 != 0);
        self.unresolved.is_some() || (replaces && lacks_keys && !self.records.is_empty())
    }

    /// The same file, with the aliases of existing hosts, and with the fields of existing records whose keys it lacks.
    /// An alias that exists as a CNAME record stays one. Of two columns with names, it takes the one that the hosts have.
    ///
    /// # Errors
    /// It has too many names with them, or that column has invalid names.
    pub fn beside(mut self, existing: &[Host], mode: ConflictMode) -> Result<Self, ContentError> {
        if let Some(names) = self.undecided_names.take() {
            return self.with_known_names(*names, existing, mode);
        }
        if let Some(absent) = self.absent_of_records {
            // A CNAME keeps its fields when it gets a new target.
            let key = |row: &HostFields| {
                let has_key = row.data.kind() != hosts::RecordType::CNAME;
                (row.name(), has_key.then(|| row.data.clone()))
            };
            let by_key = sort::map(existing.iter().map(|old| (key(old), old)));
            for record in &mut self.records {
                if let Some(old) = by_key.get(&key(record)) {
                    absent.fill(record, old);
                }
            }
        }
        let Some((program, file, options)) = self.unresolved.take() else {
            return Ok(self);
        };
        let mut content = Self::convert(
            file,
            program,
            Existing {
                hosts: existing,
                mode,
            },
            options,
            ImportRoom::UNLIMITED,
        )?
        .only(self.take);
        content.lists_macs = self.lists_macs;
        content.summary.format = self.summary.format;
        content.summary.detected = self.summary.detected;
        Ok(content)
    }

    /// What the user can delete in the `original` file after the import. `None` unless its hosts are imported, and a
    /// resolver of another program answers from it.
    pub fn cleanup(&self, original: &[u8], needed: Needed<'_>) -> Option<Cleanup> {
        let (program, fates) = self.fates.as_ref().filter(|_| self.take != Take::Records)?;
        let needed = Needed {
            reservations: needed.reservations || !self.has_macs,
            records: needed.records || self.take == Take::Hosts,
            ..needed
        };
        cleanup(fates, *program, original, needed)
    }

    /// Translates the lines in an answer of a node to those of the original file.
    pub fn original(&self, lines: Notes) -> Notes {
        match self.lines.as_ref().or(self.shifted_lines.as_ref()) {
            Some(places) => Origin(places).translate_answer(lines, &self.bytes, self.format),
            None => lines,
        }
    }
}

/// Converts a text to UTF-8 without a byte order mark, so that all readers and the node get the same letters.
fn convert_to_utf8(file: &mut Vec<u8>) {
    match decode_text(file) {
        Cow::Owned(text) => *file = text.into_bytes(),
        Cow::Borrowed(text) => {
            let mark_bytes = file.len() - text.len();
            file.drain(..mark_bytes);
        }
    }
}

/// Whether parsing stopped at the maximum of hosts, which also applies if invalid lines are skipped.
fn has_too_many_hosts(errors: &ParseErrors) -> bool {
    let last = errors.shown.last();
    last.is_some_and(|last| matches!(last.fault, ParseFault::TooManyRows | ParseFault::NoRoom))
}

#[cfg(test)]
mod record_tests;
#[cfg(test)]
mod tests;
